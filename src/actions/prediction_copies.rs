//! Copies the prediction of a restore to the hosts, next to the journal. Anyone who resumes the session after
//! the commit needs it to compare.
//!
//! If the copies are missing, the comparison says so and the session continues. Changes never wait longer for
//! them than for the journal. Other evidence is not copied.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

use tokio::time::timeout;

use super::{
    evidence::{EVIDENCE, Evidence},
    journal_copies::time_for,
    session_lock::{FoundMark, LockPlace, MarkPlaces, SessionMark},
};
use hosts::{FileKind, HostError, above};

/// Ends of the file names with the prediction and with the owners of the tasks.
const ENDS: [&str; 2] = ["prediction.json", "impact.json"];
/// Maximum size of a copied file.
const BYTES_MAX: u64 = 4 << 20;
/// Maximum number of names to read next to a copy of the journal.
const NAMES_MAX: usize = 1000;

/// The files that one host has.
#[derive(Default)]
pub(super) struct PredictionCopies {
    there: BTreeSet<PathBuf>,
}

impl PredictionCopies {
    /// Copies the newest files of a session, unless the host has them.
    pub(super) async fn renew(&mut self, journal: &Path, place: &LockPlace, owner: &SessionMark) {
        let evidence = journal.with_file_name(EVIDENCE);
        for newest in ENDS.iter().filter_map(|suffix| newest(&evidence, suffix)) {
            if !self.there.contains(&newest)
                && let Ok(bytes) = fs::read(&newest)
            {
                let name = newest.file_name().unwrap_or_default().to_string_lossy();
                let writing = written(place, owner, &name, &bytes);
                if let Ok(Ok(())) = timeout(time_for(bytes.len() as u64), writing).await {
                    self.there.insert(newest);
                }
            }
        }
    }
}

async fn written(
    place: &LockPlace,
    owner: &SessionMark,
    name: &str,
    bytes: &[u8],
) -> Result<(), HostError> {
    let journal = place.copy(owner);
    let attributes = place
        .host
        .stat(&journal)
        .await?
        .ok_or_else(|| HostError::NotFound(journal.clone()))?
        .attributes;
    place
        .host
        .write_atomic(
            &place.beside_copy(owner, name),
            &mut &*bytes,
            &attributes,
            None,
        )
        .await
        .map(drop)
}

/// Returns the newest evidence file with this end of its name.
fn newest(evidence: &Path, suffix: &str) -> Option<PathBuf> {
    fs::read_dir(evidence)
        .ok()?
        .flatten()
        // This runs with every record, and a session may have many files, so the name is tested first.
        .filter(|entry| is_plain(&entry.file_name().to_string_lossy(), suffix))
        .filter_map(|entry| {
            let metadata = entry
                .metadata()
                .ok()
                .filter(|metadata| metadata.is_file() && metadata.len() <= BYTES_MAX)?;
            Some((metadata.modified().ok()?, entry.path()))
        })
        .max()
        .map(|(_, path)| path)
}

fn is_plain(name: &str, suffix: &str) -> bool {
    name.ends_with(suffix) && !name.starts_with('.')
}

/// Copies the predictions from next to a copy of the journal to the local directory of the session.
pub async fn bring_predictions(
    places: &MarkPlaces,
    lock: &FoundMark,
    session: &Path,
) -> Result<(), String> {
    let Some(place) = places.all.iter().find(|place| place.name == lock.host) else {
        return Ok(());
    };
    let journal = place.copy(&lock.mark);
    let directory = above(&journal);
    let copied = bring(place, &lock.mark, directory, session).await;
    copied.map_err(|why| format!("the preview cannot be copied from {directory}: {why}"))
}

async fn bring(
    place: &LockPlace,
    owner: &SessionMark,
    directory: &str,
    session: &Path,
) -> Result<(), String> {
    let evidence = Evidence::in_session(session);
    for entry in place.host.list(directory, NAMES_MAX).await? {
        let is_prediction = entry.stat.kind == FileKind::File
            && ENDS.iter().any(|suffix| is_plain(&entry.name, suffix));
        if !is_prediction || session.join(EVIDENCE).join(&entry.name).exists() {
            continue;
        }
        let bytes = place
            .host
            .read_file(&place.beside_copy(owner, &entry.name), BYTES_MAX)
            .await?;
        evidence
            .take_in(&entry.name, &bytes)
            .map_err(|error| error.to_string())?;
    }
    Ok(())
}
