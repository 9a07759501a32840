//! Writes logs as a replica does: the files after an open, and the bytes that it appends.
//!
//! Used for new logs and for practice, never for a log that someone wants to keep. A healthy directory is
//! merged into one table and a new write-ahead log, as Mesos does. If a table is damaged, the listed tables
//! stay unchanged, as after a failed compaction. This code does not write files itself.

use super::finding::Findings;
use super::first_position::FirstPosition;
use super::leveldb::{self, LevelDbVersion, Memtable, TableMeta, ValueReader};
use super::record::{
    ActionKind, LogAction, METADATA_KEY, VotingStatus, encode_action, encode_key, encode_metadata,
};
use text::directory::DirSource;

/// The name and the bytes of a file of a new log.
pub type NewFile = (&'static str, Vec<u8>);

/// Returns the files of a log that `mesos-log initialize` has just created, without LevelDB's text log. The
/// write-ahead log has the same 40 bytes every time.
pub fn initialized_files() -> Vec<NewFile> {
    LogBuilder::voting(0).finish_wal_last()
}

/// Returns the files of a log that begins after older ones: its first position is a truncation to itself.
pub fn files_beginning_at(begin: FirstPosition) -> Vec<NewFile> {
    files_with_first_position(begin.position(), begin.promised())
}

fn files_with_first_position(position: u64, promised: u64) -> Vec<NewFile> {
    LogBuilder::beginning_at(position, promised).finish_wal_last()
}

/// The write-ahead log of a new database.
const FIRST_WAL: &str = "000004.log";
/// Returns the files of a new database with this write-ahead log, which comes first.
pub fn files_with_wal(log: Vec<u8>) -> Vec<NewFile> {
    let mut files = vec![(FIRST_WAL, log)];
    files.extend(blank_files());
    files
}

/// Maximum size of a batch, because LevelDB holds each one in memory.
const BATCH_BYTES: usize = 256 << 10;

/// Creates a database record by record. Everything is in its write-ahead log; the first replica that opens it
/// creates the tables.
#[derive(Default)]
pub struct LogBuilder {
    wal: Vec<u8>,
    sequence: u64,
    batch: Vec<(Vec<u8>, Vec<u8>)>,
    batch_bytes: usize,
}

impl LogBuilder {
    /// Starts the log of a voting replica with this promise.
    pub fn voting(promised: u64) -> Self {
        let mut files = Self {
            sequence: 1,
            ..Self::default()
        };
        files.put(
            METADATA_KEY.to_vec(),
            encode_metadata(VotingStatus::Voting, promised),
        );
        files
    }

    /// Starts a log whose first action truncates everything before its own position.
    pub fn beginning_at(position: u64, promised: u64) -> Self {
        let mut files = Self::voting(promised);
        files.add(
            &LogAction::learned(position, promised, ActionKind::Truncate { to: position }),
            &[],
        );
        files
    }

    /// Adds an action. `bytes` are those of an APPEND.
    pub fn add(&mut self, action: &LogAction, bytes: &[u8]) {
        self.put(encode_key(action.position), encode_action(action, bytes));
    }

    fn put(&mut self, key: Vec<u8>, value: Vec<u8>) {
        self.batch_bytes += key.len() + value.len();
        self.batch.push((key, value));
        if self.batch_bytes >= BATCH_BYTES {
            self.end_batch();
        }
    }

    fn end_batch(&mut self) {
        let batch = std::mem::take(&mut self.batch);
        let records: Vec<(&[u8], Option<&[u8]>)> = batch
            .iter()
            .map(|(key, value)| (key.as_slice(), Some(value.as_slice())))
            .collect();
        let record = leveldb::encode_log_record(
            self.wal.len() as u64,
            &leveldb::encode_batch(self.sequence, &records),
        );
        self.wal.extend(record);
        self.sequence += records.len() as u64;
        self.batch_bytes = 0;
    }

    /// Returns all files, `CURRENT` last: without it, LevelDB still reads the write-ahead log.
    pub fn finish(mut self) -> Vec<NewFile> {
        if !self.batch.is_empty() {
            self.end_batch();
        }
        files_with_wal(self.wal)
    }

    /// Returns all files in the order in which `mesos-log initialize` completes them.
    fn finish_wal_last(self) -> Vec<NewFile> {
        let mut files = self.finish();
        files.rotate_left(1);
        files
    }
}

/// Returns a new database as LevelDB leaves it after its first open and Mesos's first compaction.
fn blank_files() -> Vec<NewFile> {
    // Three edits: the comparator, the first log number, and the number after the first compaction.
    let mut manifest = Vec::new();
    for edit in [
        b"\x01\x1aleveldb.BytewiseComparator".as_slice(),
        &[2, 3, 9, 0, 3, 4, 4, 0],
        &[2, 4, 9, 0, 3, 6, 4, 0],
    ] {
        manifest.extend(leveldb::encode_log_record(manifest.len() as u64, edit));
    }
    vec![
        ("LOCK", Vec::new()),
        ("MANIFEST-000002", manifest),
        ("CURRENT", b"MANIFEST-000002\n".to_vec()),
    ]
}

/// A database that is open for writing: numbers, sequence, and entries that are not in a table yet.
#[derive(Debug, Default)]
pub struct DbWriter {
    wal: u64,
    wal_len: u64,
    manifest: u64,
    next_file: u64,
    sequence: u64,
    tables: Vec<TableMeta>,
    unflushed: Memtable,
}

/// Files to write, in this order, then names to delete.
#[derive(Debug, Default)]
pub struct FileChanges {
    /// Whole files.
    pub write: Vec<(String, Vec<u8>)>,
    /// Files that are no longer listed.
    pub delete: Vec<String>,
}

/// The values of an open directory by key.
pub type DbValues = std::collections::BTreeMap<Vec<u8>, Vec<u8>>;

/// The target size of a table: LevelDB's default.
const TABLE_BYTES: usize = 2 << 20;
/// A write-ahead log is turned into a table at this size: LevelDB's default.
const WAL_BYTES: u64 = 4 << 20;

fn is_table(name: &str) -> bool {
    name.rsplit_once('.')
        .is_some_and(|(_, kind)| kind == "ldb" || kind == "sst")
}

impl DbWriter {
    /// Opens a database. Errors have the text of the real program.
    pub fn open(source: &dyn DirSource) -> Result<(Self, DbValues, FileChanges), String> {
        let listing = source
            .list()
            .map_err(|error| format!("IO error: {}/LOCK: {error}", source.path()))?;
        let mut findings = Findings::default();
        let (mut visible, mut logged) = (Memtable::new(), Memtable::new());
        let mut value_reader = ValueReader::new(source);
        let mut has_changed = false;
        let db = leveldb::open(
            source,
            &listing,
            LevelDbVersion::Leveldb119,
            &mut findings,
            &mut |stored, is_visible, value| {
                let in_log = stored.is_live && !is_table(&stored.file);
                if !is_visible && !in_log {
                    return;
                }
                let value = value
                    .or_else(|| value_reader.value(&stored.file, stored.place))
                    .map(<[u8]>::to_vec);
                has_changed |= value.is_none() && stored.record.is_some();
                if in_log {
                    // The newest value of a key comes first.
                    logged
                        .entry(stored.key.to_vec())
                        .or_insert_with(|| (stored.sequence, value.clone()));
                }
                if is_visible {
                    visible.insert(stored.key.to_vec(), (stored.sequence, value));
                }
            },
        );
        if let Some(error) = db.error {
            return Err(error);
        }
        if has_changed {
            return Err("IO error: the directory changed while it was read".to_owned());
        }
        let damaged = findings
            .finish()
            .iter()
            .any(|finding| finding.is_damage() && finding.file.as_deref().is_some_and(is_table));
        let values: DbValues = visible
            .iter()
            .filter_map(|(key, (_, value))| Some((key.clone(), value.clone()?)))
            .collect();
        // If a table is damaged, all tables stay, so a newer table must contain the deletions.
        let flush = if damaged { logged } else { visible };
        let highest = listing
            .iter()
            .filter_map(|file| leveldb::parse_file_name(&file.name))
            .map(|(number, _)| number)
            .max()
            .unwrap_or(0);
        let mut writer = Self {
            next_file: highest.saturating_add(1),
            sequence: db.last_sequence,
            tables: if damaged && !db.is_new {
                db.version.tables.into_values().collect()
            } else {
                Vec::new()
            },
            unflushed: flush,
            ..Self::default()
        };
        let mut changes = if highest == 0 {
            writer.create_database()
        } else {
            writer.flush_to_level(u32::from(!damaged))
        };
        let live: Vec<&String> = changes.write.iter().map(|(name, _)| name).collect();
        let delete = listing.iter().map(|file| &file.name).filter(|name| {
            let is_unlisted = leveldb::parse_file_name(name).is_some_and(|(number, _)| {
                number > 0 && writer.tables.iter().all(|table| table.number != number)
            });
            is_unlisted && !live.contains(name)
        });
        changes.delete = delete.cloned().collect();
        Ok((writer, values, changes))
    }

    fn create_database(&mut self) -> FileChanges {
        (self.wal, self.manifest, self.next_file) = (4, 2, 6);
        let mut write: Vec<_> = blank_files()
            .into_iter()
            .map(|(name, bytes)| (name.to_owned(), bytes))
            .collect();
        write.push((FIRST_WAL.to_owned(), Vec::new()));
        FileChanges {
            write,
            delete: Vec::new(),
        }
    }

    /// Writes the unsaved entries to tables of this level, and starts a new write-ahead log and manifest. For a level
    /// other than 0, their keys must be higher than all existing ones.
    pub fn flush_to_level(&mut self, level: u32) -> FileChanges {
        let mut changes = FileChanges::default();
        let mut part = Memtable::new();
        let mut size = 0;
        for (key, entry) in std::mem::take(&mut self.unflushed) {
            size += key.len() + entry.1.as_ref().map_or(0, Vec::len);
            part.insert(key, entry);
            if size >= TABLE_BYTES {
                self.add_table(level, &std::mem::take(&mut part), &mut changes);
                size = 0;
            }
        }
        self.add_table(level, &part, &mut changes);
        let (old_wal, old_manifest) = (self.wal, self.manifest);
        self.wal = self.next_file_number();
        self.wal_len = 0;
        self.manifest = self.next_file_number();
        let name = format!("MANIFEST-{:06}", self.manifest);
        let current = format!("{name}\n").into_bytes();
        let manifest =
            leveldb::encode_manifest(self.wal, self.next_file, self.sequence, self.tables.iter());
        changes.write.extend([
            (format!("{:06}.log", self.wal), Vec::new()),
            (name, manifest),
            ("CURRENT".to_owned(), current),
        ]);
        if old_wal > 0 {
            changes.delete = vec![
                format!("{old_wal:06}.log"),
                format!("MANIFEST-{old_manifest:06}"),
            ];
        }
        changes
    }

    fn next_file_number(&mut self) -> u64 {
        self.next_file += 1;
        self.next_file - 1
    }

    fn add_table(&mut self, level: u32, entries: &Memtable, changes: &mut FileChanges) {
        let Some((bytes, smallest, largest)) = leveldb::encode_table(entries) else {
            return;
        };
        let number = self.next_file_number();
        self.tables.push(TableMeta {
            level,
            number,
            size: bytes.len() as u64,
            smallest,
            largest,
        });
        changes.write.push((format!("{number:06}.ldb"), bytes));
    }

    /// Returns the name of the write-ahead log and the bytes to append to it; `None` deletes a key.
    pub fn append(&mut self, ops: &[(&[u8], Option<&[u8]>)]) -> (String, Vec<u8>) {
        let batch = leveldb::encode_batch(self.sequence + 1, ops);
        let bytes = leveldb::encode_log_record(self.wal_len, &batch);
        self.wal_len += bytes.len() as u64;
        for (key, value) in ops {
            self.sequence += 1;
            self.unflushed
                .insert(key.to_vec(), (self.sequence, value.map(<[u8]>::to_vec)));
        }
        (format!("{:06}.log", self.wal), bytes)
    }

    /// Returns whether the write-ahead log is large enough to become a table.
    pub fn is_full(&self) -> bool {
        self.wal_len >= WAL_BYTES
    }

    /// Turns the write-ahead log into a table.
    pub fn flush(&mut self) -> FileChanges {
        self.flush_to_level(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A real replica opened this log as `log positions 201 -> 201 with 0 holes and 0 unlearned`.
    #[test]
    fn a_log_that_begins_later_matches_bytes_that_mesos_accepted() {
        let accepted = concat!(
            "cbbcea70420001010000000000000002000000010a30303030303030303030080803220408011003010a30303030",
            "3030303230321408021a1008c9011003180320012803420308c901",
        );
        let files = files_with_first_position(201, 3);
        let (name, bytes) = files.last().unwrap();
        let written: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!((*name, written.as_str()), ("000004.log", accepted));
        let rest = |files: &[(&'static str, Vec<u8>)]| files.split_last().unwrap().1.to_vec();
        assert_eq!(rest(&files), rest(&initialized_files()));
    }
}
