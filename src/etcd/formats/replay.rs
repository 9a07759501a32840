//! Proves that a write-ahead log continues a base without a gap. The base is a snapshot, or the database of a member.
//!
//! etcd does not check this. It applies the entries after the snapshot's index to any database.
//!
//! Member ids prove little: a cluster gets the same ids if it is set up or restored with the same flags. The proof
//! therefore compares the log's earlier writes with the keys in the snapshot.

use std::collections::{BTreeMap, BTreeSet};

use thiserror::Error;

use crate::{
    database::{Database, key_name},
    log_entry::{Fate, KeyWrite, fates, is_in_range},
    wal::{LogPart, RaftFiles},
};

/// The reason why a log cannot be replayed. "It" in each message is the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum NoReplay {
    #[error("it has a gap, or does not reach back far enough")]
    Gap,
    #[error("it belongs to another history")]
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
    let writing = || entries.iter().filter(|(_, entry)| !entry.writes.is_empty());
    if !writing().any(|(index, _)| *index > applied) {
        return Err(NoReplay::NothingLater);
    }
    // A restore records a raft snapshot before the first write.
    let recorded = || log().flat_map(|file| &file.snapshots).filter(|at| **at > 0);
    let began_empty = *first == 1
        && writing()
            .next()
            .is_some_and(|(index, _)| recorded().all(|at| at >= index));
    let Some(base) = base else {
        return began_empty.then_some(()).ok_or(NoReplay::Gap);
    };
    compare(&fates(&entries, applied, base), base, began_empty)
}

/// The possible states of a key, according to the log.
#[derive(Default)]
struct Expected {
    values: BTreeSet<u32>,
    is_certain: bool,
    may_be_gone: bool,
    /// True if etcd may have refused one of its puts.
    has_excuse: bool,
}

fn expected_keys<'a>(writes: &[(&'a KeyWrite, Fate)]) -> BTreeMap<&'a [u8], Expected> {
    let mut keys: BTreeMap<&[u8], Expected> = BTreeMap::new();
    for (write, fate) in writes {
        match write {
            KeyWrite::Put { key, value_crc, .. } => {
                let expected = keys.entry(key).or_default();
                if *fate == Fate::Applied {
                    *expected = Expected {
                        is_certain: true,
                        ..Expected::default()
                    };
                }
                expected.has_excuse |= *fate == Fate::MayBeRefused;
                expected.values.insert(*value_crc);
            }
            KeyWrite::Delete { key, end } => {
                let later = keys.range_mut(key.as_slice()..);
                for (_, expected) in later.take_while(|(one, _)| is_in_range(one, key, end)) {
                    expected.may_be_gone = true;
                }
            }
            KeyWrite::MayExpire(key) => {
                if let Some(expected) = keys.get_mut(key.as_slice()) {
                    expected.may_be_gone = true;
                }
            }
        }
    }
    keys
}

/// Proves that these writes are the last ones of a database.
pub(crate) fn compare(
    writes: &[(&KeyWrite, Fate)],
    snapshot: &Database,
    began_empty: bool,
) -> Result<(), NoReplay> {
    let (mut agreeing, mut differing, mut excused) = (Vec::new(), 0, Vec::new());
    for (key, expected) in expected_keys(writes) {
        let is_logged = |crc| expected.values.contains(&crc);
        match snapshot.keys.get(&key_name(key)) {
            Some(found) if found.value_crc.is_some_and(is_logged) => agreeing.push(found.revision),
            None if expected.may_be_gone => {}
            _ if expected.is_certain => return Err(NoReplay::OtherHistory),
            found if expected.has_excuse => excused.extend(found.map(|found| found.revision)),
            _ => differing += 1,
        }
    }
    let (oldest, newest) = (agreeing.iter().min(), agreeing.iter().max().copied());
    // A refused put leaves the value from before the log.
    differing += excused.iter().filter(|at| Some(*at) > oldest).count();
    let agreeing = agreeing.len();
    if differing > agreeing || began_empty && agreeing < snapshot.keys.len() {
        Err(NoReplay::OtherHistory)
    } else if newest.is_none() || newest < snapshot.keys.values().map(|key| key.revision).max() {
        Err(NoReplay::Unproven)
    } else {
        Ok(())
    }
}
