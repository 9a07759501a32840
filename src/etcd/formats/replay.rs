//! Proves that a write-ahead log continues a base without a gap. The base is a snapshot, or the database of a member.
//!
//! etcd does not check this. It applies the entries after the snapshot's index to any database.
//!
//! Member ids prove little: a cluster gets the same ids if it is set up or restored with the same flags. The proof
//! therefore compares the log's earlier writes with the keys in the snapshot.

use thiserror::Error;

use crate::{
    database::Database,
    log_witness::compare,
    wal::{LogPart, RaftFiles},
};

/// The reason why a log cannot be replayed. "It" in each message is the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum NoReplay {
    #[error("it has a gap, or does not reach back far enough")]
    Gap,
    #[error("it belongs to another history, or that file is damaged")]
    OtherHistory,
    #[error("it lacks that file's last write, so it may belong to another history")]
    Unproven,
    #[error("it has no later change")]
    NothingLater,
}

/// The part of the log that a replay on this base uses.
pub fn part_for<'a>(files: &'a RaftFiles, base: Option<&Database>) -> LogPart<'a> {
    files.part_at(base.and_then(|base| base.applied_index).unwrap_or(0))
}

/// `files` has the whole log, from `WalReader::for_replay`. Without a base, it must have every write since the cluster was empty.
/// Of a damaged log, only [`part_for`] this base is proven.
pub fn prove(files: &RaftFiles, base: Option<&Database>) -> Result<(), NoReplay> {
    let part = part_for(files, base);
    let log = || part.files.iter().map(|(_, file)| file);
    let entries = part.entries();
    let ((first, _), (last, _)) = entries.first().zip(entries.last()).ok_or(NoReplay::Gap)?;
    if let Some(base) = base
        && !log().all(|file| {
            base.members
                .iter()
                .any(|member| member.id == file.member_id)
        })
    {
        return Err(NoReplay::OtherHistory);
    }
    let applied = base
        .map_or(Some(0), |base| base.applied_index)
        .ok_or(NoReplay::Unproven)?;
    let lacks_its_end = part.committed() > *last
        || !part.is_cut && files.snapshots.iter().any(|index| index > last);
    if first.saturating_sub(1) > applied || lacks_its_end {
        return Err(NoReplay::Gap);
    }
    let mut later = entries.iter().filter(|(index, _)| *index > applied);
    if later.all(|(_, entry)| entry.writes.is_empty()) {
        return Err(NoReplay::NothingLater);
    }
    match base {
        Some(base) => prove_past(part, applied, base),
        None => part.began_empty().then_some(()).ok_or(NoReplay::Gap),
    }
}

/// Proves that the entries up to `applied` have made the last changes of a database.
fn prove_past(log: LogPart<'_>, applied: u64, base: &Database) -> Result<(), NoReplay> {
    let found = compare(log, applied, applied, base);
    if found.differences.is_empty() {
        found.since.map(drop).ok_or(NoReplay::Unproven)
    } else {
        Err(NoReplay::OtherHistory)
    }
}
