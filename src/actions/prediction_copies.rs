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
    evidence::{EVIDENCE_DIR, EvidenceStore},
    journal_copies::transfer_timeout,
    session_lock::{FoundLock, LockLocation, LockLocations, LockOwner},
};
use hosts::{HostError, PathKind, parent_dir};

/// Ends of the file names with the prediction and with the owners of the tasks.
const SUFFIXES: [&str; 2] = ["prediction.json", "impact.json"];
/// Maximum size of a copied file.
const BYTES_MAX: u64 = 4 << 20;
/// Maximum number of names to read next to a copy of the journal.
const NAMES_MAX: usize = 1000;

/// The files that one host has.
#[derive(Default)]
pub struct PredictionCopies {
    copied: BTreeSet<PathBuf>,
}

impl PredictionCopies {
    /// Copies the newest files of a session, unless the host has them.
    pub async fn update(&mut self, journal: &Path, place: &LockLocation, owner: &LockOwner) {
        let evidence = journal.with_file_name(EVIDENCE_DIR);
        for newest in SUFFIXES
            .iter()
            .filter_map(|suffix| newest_file(&evidence, suffix))
        {
            if !self.copied.contains(&newest)
                && let Ok(bytes) = fs::read(&newest)
            {
                let name = newest.file_name().unwrap_or_default().to_string_lossy();
                let writing = upload(place, owner, &name, &bytes);
                if let Ok(Ok(())) = timeout(transfer_timeout(bytes.len() as u64), writing).await {
                    self.copied.insert(newest);
                }
            }
        }
    }
}

async fn upload(
    place: &LockLocation,
    owner: &LockOwner,
    name: &str,
    bytes: &[u8],
) -> Result<(), HostError> {
    let journal = place.journal_path(owner);
    let attributes = place
        .host
        .stat(&journal)
        .await?
        .ok_or_else(|| HostError::NotFound(journal.clone()))?
        .attributes;
    place
        .host
        .write_atomic(
            &place.file_path(owner, name),
            &mut &*bytes,
            &attributes,
            None,
        )
        .await
        .map(drop)
}

/// Returns the newest evidence file with this end of its name.
fn newest_file(evidence: &Path, suffix: &str) -> Option<PathBuf> {
    fs::read_dir(evidence)
        .ok()?
        .flatten()
        // This runs with every record, and a session may have many files, so the name is tested first.
        .filter(|entry| is_visible_with_suffix(&entry.file_name().to_string_lossy(), suffix))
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

fn is_visible_with_suffix(name: &str, suffix: &str) -> bool {
    name.ends_with(suffix) && !name.starts_with('.')
}

/// Copies the predictions from next to a copy of the journal to the local directory of the session.
pub async fn fetch_predictions(
    places: &LockLocations,
    lock: &FoundLock,
    session: &Path,
) -> Result<(), String> {
    let Some(place) = places.all.iter().find(|place| place.name == lock.host) else {
        return Ok(());
    };
    let journal = place.journal_path(&lock.owner);
    let directory = parent_dir(&journal);
    let copied = download(place, &lock.owner, directory, session).await;
    copied.map_err(|why| format!("the preview cannot be copied from {directory}: {why}"))
}

async fn download(
    place: &LockLocation,
    owner: &LockOwner,
    directory: &str,
    session: &Path,
) -> Result<(), String> {
    let evidence = EvidenceStore::in_session(session);
    for entry in place.host.list(directory, NAMES_MAX).await? {
        let is_prediction = entry.stat.kind == PathKind::File
            && SUFFIXES
                .iter()
                .any(|suffix| is_visible_with_suffix(&entry.name, suffix));
        if !is_prediction || session.join(EVIDENCE_DIR).join(&entry.name).exists() {
            continue;
        }
        let bytes = place
            .host
            .read_file(&place.file_path(owner, &entry.name), BYTES_MAX)
            .await?;
        evidence
            .import(&entry.name, &bytes)
            .map_err(|error| error.to_string())?;
    }
    Ok(())
}
