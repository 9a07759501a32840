//! Checks a file of etcd's write-ahead log, as a member does when it starts.

use serde::{Deserialize, Serialize};

use crate::{
    log_entry::LogEntry,
    protobuf::Message,
    raft_state::{RaftChange, RaftState},
};

const METADATA: u64 = 1;
const ENTRY: u64 = 2;
pub(crate) const STATE: u64 = 3;
/// The first record of a file. It has the checksum of the files before.
const CHECKSUM: u64 = 4;
pub(crate) const SNAPSHOT: u64 = 5;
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

/// What a file has before its end, its first zeros, or its first damaged record.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct WalFile {
    pub name: String,
    pub is_damaged: bool,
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
    /// The checksum that the file before has to end with.
    pub earlier_crc: u32,
    /// The indexes of the raft snapshots that it records.
    pub snapshots: Vec<u64>,
    /// The last entry of each of them, as its index and its term.
    pub snapshot_ends: Vec<(u64, u64)>,
    /// The lowest index of an entry. From there on, it replaces the entries of earlier files.
    pub first_entry: Option<u64>,
    pub changes: Vec<(u64, RaftChange)>,
    pub member_id: u64,
    /// Only from a reader that keeps the writes: every entry with its index, also overwritten ones.
    pub entries: Option<Vec<(u64, LogEntry)>>,
}

/// A new leader overwrites entries that were not committed.
fn drop_from<T>(changes: &mut Vec<(u64, T)>, index: u64) {
    changes.truncate(changes.partition_point(|(at, _)| *at < index));
}

impl WalFile {
    fn add(&mut self, kind: u64, record: &Message<'_>, keeps_values: bool) {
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
                    entries.push((index, LogEntry::parse(record, keeps_values)));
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
                self.snapshot_ends
                    .push((record.number(1), record.number(2)));
                self.last_index = self.last_index.max(record.number(1));
            }
            _ => {}
        }
    }
}

/// Files of a log that follow each other without damage. Only the last one may be damaged.
#[derive(Debug, Clone, Copy)]
pub struct LogPart<'a> {
    pub files: &'a [(u64, WalFile)],
    /// True if it ends at damage, and not at the end of the log.
    pub is_cut: bool,
}

impl<'a> LogPart<'a> {
    pub fn last(self) -> Option<&'a WalFile> {
        self.files.last().map(|(_, file)| file)
    }

    pub fn end(self) -> Option<LogEnd> {
        self.files.iter().rev().find_map(|(_, file)| file.end)
    }

    pub fn committed(self) -> u64 {
        let marks = self.files.iter().map(|(_, file)| file.committed);
        marks.max().unwrap_or(0)
    }

    /// Completes "The log …".
    pub fn describe_cut(self) -> Option<String> {
        let last = self.last().filter(|_| self.is_cut)?;
        Some(format!(
            "is damaged after byte {} of {}",
            last.bytes, last.name
        ))
    }

    /// The entries after the last gap. A member that gets a whole database from its leader has one.
    pub(crate) fn entries(self) -> Vec<(u64, &'a LogEntry)> {
        let mut entries = Vec::new();
        let files = self.files.iter();
        for (index, entry) in files.flat_map(|(_, file)| file.entries.iter().flatten()) {
            drop_from(&mut entries, *index);
            if entries.last().is_some_and(|(last, _)| last + 1 != *index) {
                entries.clear();
            }
            entries.push((*index, entry));
        }
        // Such a database can also replace entries that were not committed.
        for (index, term) in self.files.iter().flat_map(|(_, file)| &file.snapshot_ends) {
            if let Ok(at) = entries.binary_search_by_key(index, |(index, _)| *index)
                && entries
                    .get(at)
                    .is_some_and(|(_, entry)| entry.term != *term)
            {
                entries.drain(..=at);
            }
        }
        entries
    }

    /// True if it has every write since the cluster was empty. A restore records a raft snapshot before the first write.
    pub(crate) fn began_empty(self) -> bool {
        let entries = self.entries();
        let recorded = self.files.iter().flat_map(|(_, file)| &file.snapshots);
        let mut writing = entries.iter().filter(|(_, entry)| !entry.writes.is_empty());
        entries.first().is_some_and(|(first, _)| *first == 1)
            && (writing.next())
                .is_some_and(|(index, _)| recorded.filter(|at| **at > 0).all(|at| at >= index))
    }

    pub(crate) fn changes(self) -> Vec<(u64, RaftChange)> {
        let mut changes = Vec::new();
        for (_, file) in self.files {
            drop_from(&mut changes, file.first_entry.unwrap_or(u64::MAX));
            changes.extend(file.changes.iter().cloned());
        }
        changes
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

    /// Every file, whatever their damage.
    pub fn whole(&self) -> LogPart<'_> {
        LogPart {
            files: &self.log,
            is_cut: self.log.iter().any(|(_, file)| file.is_damaged),
        }
    }

    /// The files around the entry with this index, between the damage before it and the damage after it.
    pub fn part_at(&self, index: u64) -> LogPart<'_> {
        let parts = || {
            self.log.chunk_by(|(_, file), (_, next)| {
                !file.is_damaged && next.cluster_id.is_some() && next.earlier_crc == file.crc
            })
        };
        let begins_in_time =
            |part: &&[(u64, WalFile)]| part.first().is_some_and(|(first, _)| *first <= index);
        let files = parts()
            .rfind(begins_in_time)
            .or_else(|| parts().next())
            .unwrap_or_default();
        let is_last = parts()
            .next_back()
            .is_none_or(|last| std::ptr::eq(last, files));
        LogPart {
            files,
            is_cut: !is_last || files.last().is_some_and(|(_, file)| file.is_damaged),
        }
    }

    /// True if etcd needs no earlier file of the log.
    pub fn reaches_start(&self) -> bool {
        self.log
            .first()
            .is_some_and(|(first, _)| *first <= self.start_index())
    }

    /// Applies the entries after the snapshot with this index.
    pub fn replay(&self, state: &mut RaftState, snapshot: u64) {
        let committed = self.whole().committed().max(self.applied.unwrap_or(0));
        let changes = self.whole().changes();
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
    /// The position in the window after the last record, once it was read. Only zeros should follow.
    end: Option<usize>,
    keeps_values: bool,
    needs_rest: bool,
}

impl WalReader {
    /// Also keeps the writes.
    pub fn for_comparison() -> Self {
        Self {
            file: WalFile {
                entries: Some(Vec::new()),
                ..WalFile::default()
            },
            ..Self::default()
        }
    }

    /// As for a comparison, and takes anything after the first zeros for damage. etcd would silently stop there.
    pub fn for_replay() -> Self {
        Self {
            needs_rest: true,
            ..Self::for_comparison()
        }
    }

    /// As for a replay, and keeps the values that a damaged database may have lost.
    pub fn for_rescue() -> Self {
        Self {
            keeps_values: true,
            ..Self::for_replay()
        }
    }

    /// Returns false if the rest of the file is not needed.
    pub fn feed(&mut self, piece: &[u8]) -> bool {
        self.window.extend_from_slice(piece);
        self.end = self.end.or_else(|| self.read_records());
        let Some(end) = self.end else { return true };
        let needs_rest = self.needs_rest;
        let zeros = [0; SECTOR_BYTES];
        self.file.is_damaged |= needs_rest
            && !self
                .window
                .split_at(end)
                .1
                .chunks(SECTOR_BYTES)
                .all(|part| zeros.starts_with(part));
        self.window.clear();
        self.end = Some(0);
        needs_rest && !self.file.is_damaged
    }

    /// Returns the end of the records, if the window has it.
    fn read_records(&mut self) -> Option<usize> {
        let mut rest = self.window.as_slice();
        while let Some((frame, after)) = rest.split_first_chunk::<8>() {
            let frame = u64::from_le_bytes(*frame);
            let (len, padding) = lengths(frame);
            // etcd fills a new file with zeros.
            if frame == 0 || len > RECORD_BYTES_MAX {
                self.file.is_damaged = frame != 0;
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
                self.file.is_damaged =
                    !is_torn(padded, self.offset + 8) || has_intact_record(padded, self.crc);
                return Some(self.window.len() - after.len());
            };
            self.crc = record.number(2) as u32;
            if self.offset == 0 {
                self.file.earlier_crc = self.crc;
            }
            if let Some(contents) = Message::parse(record.bytes(3)) {
                self.file
                    .add(record.number(1), &contents, self.keeps_values);
            }
            self.offset += 8 + padded.len();
            rest = after;
        }
        let used = self.window.len() - rest.len();
        self.window.drain(..used);
        None
    }

    pub fn finish(self) -> WalFile {
        let unfinished = self.window.get(8..).unwrap_or_default();
        WalFile {
            bytes: self.offset,
            crc: self.crc,
            is_damaged: self.file.is_damaged
                || self.file.cluster_id.is_none()
                || has_intact_record(unfinished, self.crc),
            ..self.file
        }
    }
}

/// The length of a record, and that of its padding.
fn lengths(frame: u64) -> (usize, usize) {
    ((frame << 8 >> 8) as usize, (frame >> 56 & 7) as usize)
}

/// No checksum covers the length of a record, so a wrong one can make it look unfinished. It is not, if its own data fits the
/// checksum so far, or if it contains two records of which one continues the other.
fn has_intact_record(unfinished: &[u8], crc: u32) -> bool {
    let continues = |record: &Message<'_>, crc: u32| {
        let data = record.bytes(3);
        !data.is_empty() && record.number(2) == u64::from(crc32c::crc32c_append(crc, data))
    };
    let record_at = |at: usize| {
        let (frame, rest) = unfinished.get(at..)?.split_first_chunk::<8>()?;
        let (len, padding) = lengths(u64::from_le_bytes(*frame));
        let record = rest.get(..len).filter(|record| !record.is_empty())?;
        Some((Message::parse_start(record, 3)?, at + 8 + len + padding))
    };
    let is_pair = |at| {
        let (first, next) = record_at(at)?;
        Some(continues(&record_at(next)?.0, first.number(2) as u32))
    };
    Message::parse_start(unfinished, 3).is_some_and(|own| continues(&own, crc))
        || (0..unfinished.len())
            .step_by(8)
            .any(|at| is_pair(at) == Some(true))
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
