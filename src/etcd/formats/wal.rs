//! Checks a file of etcd's write-ahead log, as a member does when it starts.

use serde::{Deserialize, Serialize};

use crate::{
    protobuf::{self, Message},
    raft_state::{RaftChange, RaftState},
    replay::KeyWrite,
};

const METADATA: u64 = 1;
const ENTRY: u64 = 2;
const STATE: u64 = 3;
/// The first record of a file. It has the checksum of the files before.
const CHECKSUM: u64 = 4;
const SNAPSHOT: u64 = 5;
const RECORD_BYTES_MAX: usize = 256 << 20;
const SECTOR_BYTES: usize = 512;

/// The last entry of a log. An election prefers the higher one: by its term, and then by its index.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LogEnd {
    pub term: u64,
    pub index: u64,
    pub cluster_id: u64,
}

impl LogEnd {
    /// True if this log has every confirmed write of the other one.
    pub fn covers(self, other: Self) -> bool {
        self.cluster_id == other.cluster_id && self >= other
    }

    /// True if a later leader may have replaced the entries after this log's commit mark.
    pub fn is_overruled_by(self, other: Self) -> bool {
        self.cluster_id == other.cluster_id && other.term > self.term
    }
}

/// What a file has before its end, or before its first zeros.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct WalFile {
    pub cluster_id: Option<u64>,
    /// The highest index of an entry or a snapshot.
    pub last_index: u64,
    pub committed: u64,
    /// The member's last recorded term.
    pub term: u64,
    pub end: Option<LogEnd>,
    /// The length of its intact records, and their checksum.
    pub bytes: usize,
    pub crc: u32,
    /// The indexes of the raft snapshots that it records.
    pub snapshots: Vec<u64>,
    /// The lowest index of an entry. From there on, it replaces the entries of earlier files.
    pub first_entry: Option<u64>,
    pub changes: Vec<(u64, RaftChange)>,
    pub member_id: u64,
    /// Only from [`WalReader::for_replay`]: the index and the writes of every entry, also of overwritten ones.
    pub entries: Option<Vec<(u64, Vec<KeyWrite>)>>,
}

/// A new leader overwrites entries that were not committed.
pub(crate) fn drop_from<T>(changes: &mut Vec<(u64, T)>, index: u64) {
    changes.truncate(changes.partition_point(|(at, _)| *at < index));
}

impl WalFile {
    fn add(&mut self, kind: u64, record: &Message<'_>) {
        match kind {
            METADATA => {
                (self.member_id, self.cluster_id) = (record.number(1), Some(record.number(2)));
            }
            ENTRY => {
                let index = record.number(3);
                self.end = self.cluster_id.map(|cluster_id| LogEnd {
                    term: record.number(2),
                    index,
                    cluster_id,
                });
                self.last_index = self.last_index.max(index);
                self.first_entry = Some(self.first_entry.unwrap_or(index).min(index));
                if let Some(entries) = &mut self.entries {
                    entries.push((index, KeyWrite::of_entry(record)));
                }
                drop_from(&mut self.changes, index);
                self.changes
                    .extend(RaftChange::of_entry(record).map(|change| (index, change)));
            }
            STATE => {
                self.term = record.number(1);
                self.committed = record.number(3);
            }
            SNAPSHOT => {
                self.snapshots.push(record.number(1));
                self.last_index = self.last_index.max(record.number(1));
            }
            _ => {}
        }
    }
}

/// The files of a member, with indexes of the raft log.
#[derive(Debug, Default)]
pub struct RaftFiles {
    /// The last entry in its database.
    pub applied: Option<u64>,
    /// Those of its files `.snap`, and of its files `.snap.db`.
    pub snapshots: Vec<u64>,
    pub databases: Vec<u64>,
    /// The last files of its log in order, each with its first index.
    pub log: Vec<(u64, WalFile)>,
}

impl RaftFiles {
    /// The snapshot from which etcd starts. One that the log does not record is left over from a crash.
    pub fn start_index(&self) -> u64 {
        let files = || self.log.iter().map(|(_, file)| file);
        let committed = files().map(|file| file.committed).max();
        let recorded = files().flat_map(|file| &file.snapshots);
        recorded
            .filter(|index| Some(**index) <= committed && self.snapshots.contains(index))
            .max()
            .copied()
            .unwrap_or(0)
    }

    pub fn end(&self) -> Option<LogEnd> {
        self.log.iter().rev().find_map(|(_, file)| file.end)
    }

    /// A record that marks every entry as committed, and its offset in the last file. `None` if the log has such a mark.
    ///
    /// etcd confirms a write before the mark for it is on disk, and `--force-new-cluster` drops all entries after the mark.
    pub fn commit_record(&self) -> Option<(usize, Vec<u8>)> {
        let end = self.end()?;
        let (_, last) = self.log.last()?;
        if self.log.iter().any(|(_, file)| file.committed >= end.index) {
            return None;
        }
        let state = [
            protobuf::number_field(1, last.term.max(end.term)),
            protobuf::number_field(3, end.index),
        ]
        .concat();
        let crc = crc32c::crc32c_append(last.crc, &state);
        let record = [
            protobuf::number_field(1, STATE),
            protobuf::number_field(2, crc.into()),
            protobuf::bytes_field(3, &state),
        ]
        .concat();
        let padding = record.len().next_multiple_of(8) - record.len();
        let mut frame = record.len() as u64;
        if padding > 0 {
            frame |= (0x80 | padding as u64) << 56;
        }
        Some((
            last.bytes,
            [frame.to_le_bytes().to_vec(), record, vec![0; padding]].concat(),
        ))
    }

    /// True if etcd needs no earlier file of the log.
    pub fn reaches_start(&self) -> bool {
        self.log
            .first()
            .is_some_and(|(first, _)| *first <= self.start_index())
    }

    /// Applies the entries after the snapshot with this index.
    pub fn replay(&self, state: &mut RaftState, snapshot: u64) {
        let (mut changes, mut committed) = (Vec::new(), self.applied.unwrap_or(0));
        for (_, file) in &self.log {
            drop_from(&mut changes, file.first_entry.unwrap_or(u64::MAX));
            changes.extend(file.changes.iter().cloned());
            committed = committed.max(file.committed);
        }
        for (index, change) in changes.into_iter().filter(|(index, _)| *index > snapshot) {
            state.apply(change, index <= committed);
        }
    }

    /// Returns why the member cannot work with these files.
    pub fn damage(&self) -> Option<&'static str> {
        let start = self.start_index();
        let end = self
            .log
            .iter()
            .try_fold(None, |end: Option<u64>, (first, file)| {
                let before = first.saturating_sub(1);
                end.is_none_or(|end| end >= before)
                    .then_some(end.max(Some(before.max(file.last_index))))
            });
        // etcd takes zeros for the end, and cuts its log there. It then starts, but skips new writes as already applied.
        if !self.log.is_empty() && end.is_none_or(|end| end < self.applied) {
            Some("its write-ahead log has lost entries")
        } else if !self.reaches_start() {
            Some("its write-ahead log is missing")
        } else if self.applied.is_some_and(|applied| applied < start)
            && !self.databases.contains(&start)
        {
            Some("its database is older than its last raft snapshot")
        } else {
            None
        }
    }
}

/// Reads a file that arrives in pieces of any size.
#[derive(Default)]
pub struct WalReader {
    /// The bytes from `offset` on.
    window: Vec<u8>,
    offset: usize,
    crc: u32,
    file: WalFile,
    is_damaged: bool,
    /// The position in the window after the last record, once it was read. Only zeros should follow.
    end: Option<usize>,
}

impl WalReader {
    /// Also keeps the writes, and takes anything after the first zeros for damage. etcd would silently stop there.
    pub fn for_replay() -> Self {
        Self {
            file: WalFile {
                entries: Some(Vec::new()),
                ..WalFile::default()
            },
            ..Self::default()
        }
    }

    /// Returns false if the rest of the file is not needed.
    pub fn feed(&mut self, piece: &[u8]) -> bool {
        self.window.extend_from_slice(piece);
        self.end = self.end.or_else(|| self.read_records());
        let Some(end) = self.end else { return true };
        let needs_rest = self.file.entries.is_some();
        let zeros = [0; SECTOR_BYTES];
        self.is_damaged |= needs_rest
            && !self
                .window
                .split_at(end)
                .1
                .chunks(SECTOR_BYTES)
                .all(|part| zeros.starts_with(part));
        self.window.clear();
        self.end = Some(0);
        needs_rest && !self.is_damaged
    }

    /// Returns the end of the records, if the window has it.
    fn read_records(&mut self) -> Option<usize> {
        let mut rest = self.window.as_slice();
        while let Some((frame, after)) = rest.split_first_chunk::<8>() {
            let frame = u64::from_le_bytes(*frame);
            let (len, padding) = ((frame << 8 >> 8) as usize, (frame >> 56 & 7) as usize);
            // etcd fills a new file with zeros.
            if frame == 0 || len > RECORD_BYTES_MAX {
                self.is_damaged = frame != 0;
                return Some(self.window.len() - after.len());
            }
            let Some((padded, after)) = after.split_at_checked(len + padding) else {
                break;
            };
            let record = Message::parse(padded.split_at(len).0).filter(|record| {
                record.number(1) == CHECKSUM
                    || record.number(2)
                        == u64::from(crc32c::crc32c_append(self.crc, record.bytes(3)))
            });
            let Some(record) = record else {
                self.is_damaged = !is_torn(padded, self.offset + 8);
                return Some(self.window.len() - after.len());
            };
            self.crc = record.number(2) as u32;
            if let Some(contents) = Message::parse(record.bytes(3)) {
                self.file.add(record.number(1), &contents);
            }
            self.offset += 8 + padded.len();
            rest = after;
        }
        let used = self.window.len() - rest.len();
        self.window.drain(..used);
        None
    }

    /// The error is the offset of the damage.
    pub fn finish(self) -> Result<WalFile, usize> {
        Some(WalFile {
            bytes: self.offset,
            crc: self.crc,
            ..self.file
        })
        .filter(|file| file.cluster_id.is_some() && !self.is_damaged)
        .ok_or(self.offset)
    }
}

/// True if a sector of the record was never written. etcd discards such a record when it starts.
fn is_torn(record: &[u8], offset: usize) -> bool {
    let (first, rest) = record.split_at(record.len().min(SECTOR_BYTES - offset % SECTOR_BYTES));
    [first]
        .into_iter()
        .chain(rest.chunks(SECTOR_BYTES))
        .any(|part| part.iter().all(|byte| *byte == 0))
}

/// Returns the index of the raft log in a name such as `TERM-INDEX.snap`, `INDEX.snap.db` or `NUMBER-INDEX.wal`.
pub fn index_in_name(name: &str, ending: &str) -> Option<u64> {
    u64::from_str_radix(name.strip_suffix(ending)?.rsplit('-').next()?, 16).ok()
}
