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
    session_mark::{FoundMark, LockPlace, MarkPlaces, SessionMark},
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
    pub(super) async fn renew(&mut self, journal: &Path, place: &LockPlace, mark: &SessionMark) {
        let evidence = journal.with_file_name(EVIDENCE);
        for newest in ENDS.iter().filter_map(|ends| newest(&evidence, ends)) {
            if !self.there.contains(&newest)
                && let Ok(bytes) = fs::read(&newest)
            {
                let name = newest.file_name().unwrap_or_default().to_string_lossy();
                let writing = written(place, mark, &name, &bytes);
                if let Ok(Ok(())) = timeout(time_for(bytes.len() as u64), writing).await {
                    self.there.insert(newest);
                }
            }
        }
    }
}

async fn written(
    place: &LockPlace,
    mark: &SessionMark,
    name: &str,
    bytes: &[u8],
) -> Result<(), HostError> {
    let journal = place.copy(mark);
    let like = place
        .host
        .stat(&journal)
        .await?
        .ok_or_else(|| HostError::NotFound(journal.clone()))?
        .attributes;
    place
        .host
        .write_atomic(&place.beside_copy(mark, name), &mut &*bytes, &like, None)
        .await
        .map(drop)
}

/// Returns the newest evidence file with this end of its name.
fn newest(evidence: &Path, ends: &str) -> Option<PathBuf> {
    fs::read_dir(evidence)
        .ok()?
        .flatten()
        // This runs with every record, and a session may have many files, so the name is tested first.
        .filter(|entry| is_plain(&entry.file_name().to_string_lossy(), ends))
        .filter_map(|entry| {
            let found = entry
                .metadata()
                .ok()
                .filter(|found| found.is_file() && found.len() <= BYTES_MAX)?;
            Some((found.modified().ok()?, entry.path()))
        })
        .max()
        .map(|(_, path)| path)
}

fn is_plain(name: &str, ends: &str) -> bool {
    name.ends_with(ends) && !name.starts_with('.')
}

/// Copies the predictions from next to a copy of the journal to the local directory of the session.
pub async fn bring_predictions(
    places: &MarkPlaces,
    found: &FoundMark,
    session: &Path,
) -> Result<(), String> {
    let Some(place) = places.all.iter().find(|place| place.name == found.host) else {
        return Ok(());
    };
    let journal = place.copy(&found.mark);
    let beside = above(&journal);
    let copied = bring(place, &found.mark, beside, session).await;
    copied.map_err(|why| format!("the preview cannot be copied from {beside}: {why}"))
}

async fn bring(
    place: &LockPlace,
    mark: &SessionMark,
    beside: &str,
    session: &Path,
) -> Result<(), String> {
    let evidence = Evidence::in_session(session);
    for entry in place.host.list(beside, NAMES_MAX).await? {
        let is_one = entry.stat.kind == FileKind::File
            && ENDS.iter().any(|ends| is_plain(&entry.name, ends));
        if !is_one || session.join(EVIDENCE).join(&entry.name).exists() {
            continue;
        }
        let bytes = place
            .host
            .read_file(&place.beside_copy(mark, &entry.name), BYTES_MAX)
            .await?;
        evidence
            .take_in(&entry.name, &bytes)
            .map_err(|error| error.to_string())?;
    }
    Ok(())
}
