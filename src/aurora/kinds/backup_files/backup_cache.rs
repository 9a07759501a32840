//! Keeps decoded backups, so that they are not decoded again during the outage.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::{Arc, Mutex},
    time::Instant,
};

use crate::backup_files::backups::{decode_file, read_report, read_with_digest};
use actions::prelude::*;
use aurora::{backups::BackupReport, impact::BackupSide};
use hosts::{HostError, Stat, lock};

/// The tasks of the backups that were used last are kept up to this number, and always those of one. Each needs about
/// 150 bytes.
const KEPT_TASKS_MAX: usize = 600_000;

/// Size, time and inode.
pub(crate) type FileVersion = (u64, i64, u64);

pub(crate) fn version(stat: &Stat) -> FileVersion {
    (stat.len, stat.modified_ms, stat.inode)
}

#[derive(Default)]
pub(crate) struct Decoded {
    reports: BTreeMap<(HostName, String), (FileVersion, Instant, BackupReport)>,
    /// By digest, the last used first.
    sides: VecDeque<(String, Arc<BackupSide>)>,
    /// By the digests of two backups.
    pub changes: BTreeMap<[Option<String>; 2], String>,
}

pub(crate) fn with<T>(context: &Context<'_>, work: impl FnOnce(&mut Decoded) -> T) -> T {
    work(&mut lock(&context.env.caches.of::<Mutex<Decoded>>()))
}

/// How to know that a file is the one that was decoded.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Proof {
    /// Enough for a list.
    Version,
    /// Its host reads every byte again.
    Digest,
}

/// Also returns whether the file was known.
pub(crate) async fn report(
    context: &Context<'_>,
    path: &str,
    version: FileVersion,
    proof: Proof,
) -> Result<(BackupReport, bool), HostError> {
    let key = (context.host_name.clone(), path.to_owned());
    if let Some((known, read_at, mut report)) = with(context, |all| all.reports.get(&key).cloned())
        && known == version
        && report.sha256.is_some()
        && (proof == Proof::Version || report.sha256 == context.host.sha256(path).await.ok())
    {
        report.age_ms = report
            .age_ms
            .map(|age| age.saturating_add(read_at.elapsed().as_millis() as i64));
        return Ok((report, true));
    }
    let report = read_report(&*context.host, path).await?;
    with(context, |all| {
        all.reports
            .insert(key, (version, Instant::now(), report.clone()))
    });
    Ok((report, false))
}

/// Reads the backup on this host for a prediction, and checks its digest.
pub(crate) async fn side(
    context: &Context<'_>,
    path: &str,
    sha256: Option<&str>,
    proof: Proof,
) -> Result<Arc<BackupSide>, String> {
    let known = with(context, |all| {
        all.sides
            .iter()
            .find(|(digest, _)| Some(digest.as_str()) == sha256)
            .cloned()
    });
    let (actual, side) = match known {
        Some((_, side)) if proof == Proof::Digest => (context.host.sha256(path).await?, side),
        Some(known) => known,
        None => {
            let read = decode_file(&*context.host, path, |pieces| {
                read_with_digest(pieces, |reader| BackupSide::read(reader))
            });
            let (side, actual) = read.await?;
            let side = side.map_err(|error| format!("{path}: {error}"))?;
            (
                actual.ok_or_else(|| format!("{path} could not be read completely"))?,
                side.into(),
            )
        }
    };
    if let Some(expected) = sha256.filter(|expected| !actual.eq_ignore_ascii_case(expected)) {
        return Err(format!("the SHA-256 of {path} is {actual}, not {expected}"));
    }
    with(context, |all| {
        let mut tasks = side.tasks.len();
        all.sides.retain(|(digest, _)| *digest != actual);
        all.sides.retain(|(_, other)| {
            tasks += other.tasks.len();
            tasks <= KEPT_TASKS_MAX
        });
        all.sides.push_front((actual, side.clone()));
    });
    Ok(side)
}
