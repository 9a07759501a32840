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
    protobuf::{Message, repeated},
    wal::{LogPart, RaftFiles},
};

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum KeyWrite {
    /// The log does not say which branch of a transaction ran.
    Put {
        key: Vec<u8>,
        value_crc: u32,
        is_certain: bool,
    },
    /// A deletion, or a lease that can expire. `end` is as in etcd's ranges.
    MayRemove { key: Vec<u8>, end: Vec<u8> },
}

impl KeyWrite {
    pub(crate) fn of_entry(entry: &Message<'_>) -> Vec<Self> {
        // A put, a deletion and a transaction have consecutive fields, in a request and in a branch.
        const IN_REQUEST: usize = 4;
        const IN_BRANCH: usize = 2;
        let (mut writes, mut requests) = (Vec::new(), vec![(entry.bytes(4), IN_REQUEST)]);
        while let Some((request, first)) = requests.pop() {
            let (request, is_certain) = (
                Message::parse(request).unwrap_or_default(),
                first == IN_REQUEST,
            );
            // A change of the members, or a request of the v2 API.
            if entry.number(1) != 0 || is_certain && !request.bytes(2).is_empty() {
                break;
            }
            let part = |field| {
                Message::parse(request.bytes(field)).filter(|part| !part.bytes(1).is_empty())
            };
            if let Some(put) = part(first) {
                let key = || put.bytes(1).to_vec();
                let (keeps_value, has_lease) =
                    (put.number(5) != 0, put.number(3) != 0 || put.number(6) != 0);
                writes.extend((!keeps_value).then(|| Self::Put {
                    key: key(),
                    value_crc: crc32c::crc32c(put.bytes(2)),
                    is_certain,
                }));
                writes.extend(has_lease.then(|| Self::MayRemove {
                    key: key(),
                    end: Vec::new(),
                }));
            }
            writes.extend(part(first + 1).map(|range| Self::MayRemove {
                key: range.bytes(1).to_vec(),
                end: range.bytes(2).to_vec(),
            }));
            requests.extend(
                repeated(request.bytes(first + 2), &[2, 3]).map(|branch| (branch, IN_BRANCH)),
            );
        }
        writes
    }
}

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
    compare(
        writing()
            .take_while(|(index, _)| *index <= applied)
            .flat_map(|(_, entry)| &entry.writes),
        base,
        began_empty,
    )
}

/// The possible states of a key, according to the log.
#[derive(Default)]
struct Expected {
    values: BTreeSet<u32>,
    is_certain: bool,
    may_be_gone: bool,
}

fn compare<'a>(
    writes: impl Iterator<Item = &'a KeyWrite>,
    snapshot: &Database,
    began_empty: bool,
) -> Result<(), NoReplay> {
    let mut keys: BTreeMap<&[u8], Expected> = BTreeMap::new();
    for write in writes {
        match write {
            KeyWrite::Put {
                key,
                value_crc,
                is_certain,
            } => {
                let expected = keys.entry(key).or_default();
                if *is_certain {
                    *expected = Expected {
                        is_certain: true,
                        ..Expected::default()
                    };
                }
                expected.values.insert(*value_crc);
            }
            KeyWrite::MayRemove { key, end } => {
                let range = keys.range_mut(key.as_slice()..).take_while(|(one, _)| {
                    **one == key.as_slice() || **one < end.as_slice() || *end == [0]
                });
                range.for_each(|(_, expected)| expected.may_be_gone = true);
            }
        }
    }
    let (mut agreeing, mut differing, mut newest) = (0, 0, None);
    for (key, expected) in keys {
        match snapshot.keys.get(&key_name(key)) {
            Some(found)
                if found
                    .value_crc
                    .is_some_and(|crc| expected.values.contains(&crc)) =>
            {
                agreeing += 1;
                newest = newest.max(Some(found.revision));
            }
            None if expected.may_be_gone => {}
            _ if expected.is_certain => return Err(NoReplay::OtherHistory),
            _ => differing += 1,
        }
    }
    if differing > agreeing || began_empty && agreeing < snapshot.keys.len() {
        Err(NoReplay::OtherHistory)
    } else if newest.is_none() || newest < snapshot.keys.values().map(|key| key.revision).max() {
        Err(NoReplay::Unproven)
    } else {
        Ok(())
    }
}
