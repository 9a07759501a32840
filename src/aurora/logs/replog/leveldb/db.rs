//! Calculates which entries LevelDB would return from a directory, without opening it.
//!
//! This follows the library's recovery: CURRENT, manifest, check for missing tables, replay of the write-ahead
//! logs, then one sorted iteration over all files. Each entry is marked as visible or hidden, so callers can
//! compare what Mesos sees with what is in the files.

use std::sync::Arc;

use super::manifest::{self, Manifest};
use super::merge::{EntryVisitor, compare_entries, merge};
use super::table::BlockHandle;
use super::table_runs::{describe_risk, table_positions};
use super::wal::{self, LogReader, SEQUENCE_MAX};
use crate::replog::digest::digest;
use crate::replog::finding::{FindingSeverity, Findings, LogFinding};
use crate::replog::record::{self, MesosRecord};
use text::directory::{DirError, DirSource, FileEntry};

/// Numbers that may be in use although the manifest does not show them yet: one for a log, one for a table.
const UNLISTED_FILE_NUMBERS: u64 = 2;
/// Maximum number of tables and of logs per directory.
pub(super) const FILES_MAX: usize = 100_000;
/// Maximum number of entries per directory. This limits the time, not the memory.
const ENTRIES_MAX: u64 = 50_000_000;
/// Maximum number of entries in write-ahead logs, which are in memory until they are sorted. A replica's log of
/// 4 MB has some thousands.
const WAL_ENTRIES_MAX: usize = 500_000;

/// Finding for a file that was renamed, compressed or converted after the replica wrote it. Its content is unknown.
const FILE_PACKED: &str = "file-packed";

/// Bytes of CURRENT that are read; paths on Linux are not longer.
const CURRENT_BYTES_MAX: u64 = 4096;
/// The longest name of a file on Linux.
const NAME_BYTES_MAX: usize = 255;

/// The LevelDB version to imitate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LevelDbVersion {
    /// LevelDB 1.4, part of Mesos up to 1.2; knows only `.sst`, and does not notice missing tables.
    Leveldb14,
    /// LevelDB 1.19 without snappy, bundled since Mesos 1.3.
    Leveldb119,
    /// LevelDB 1.23 of distributions, with snappy.
    Leveldb123,
}

impl LevelDbVersion {
    pub(super) fn has_snappy(self) -> bool {
        self == Self::Leveldb123
    }

    fn has_strict_eof(self) -> bool {
        self == Self::Leveldb14
    }
}

/// The place from which to read a value again.
#[derive(Debug, Clone, Copy)]
pub(crate) enum ValuePlace {
    /// In a table's block.
    Table {
        block: BlockHandle,
        at: u32,
        len: u32,
    },
    /// In a record of a write-ahead log.
    Wal { record: u64, at: u32, len: u32 },
    /// The entry deletes its key.
    Deleted,
}

/// One entry of a file.
pub(crate) struct DbEntry {
    pub key: Box<[u8]>,
    /// Sort key, if a damaged table contains a key outside its range.
    pub sort_as: Option<Box<[u8]>>,
    pub sequence: u64,
    /// Whether the library returns it; entries in damaged or unlisted places are hidden.
    pub is_live: bool,
    /// False in a table's block with a wrong checksum: any byte of it may be wrong.
    pub is_intact: bool,
    pub record: Option<Result<MesosRecord, record::BadRecord>>,
    /// Digest of an APPEND's bytes.
    pub digest: u64,
    pub place: ValuePlace,
    pub file: Arc<str>,
    pub offset: u64,
}

impl DbEntry {
    /// Returns the key by which it is sorted.
    pub fn sort_key(&self) -> &[u8] {
        self.sort_as.as_ref().unwrap_or(&self.key)
    }

    /// Returns whether the entry deletes its key.
    pub fn is_deletion(&self) -> bool {
        matches!(self.place, ValuePlace::Deleted)
    }

    /// Reads the record of a value.
    pub fn decode_value(
        value: Option<&[u8]>,
    ) -> (Option<Result<MesosRecord, record::BadRecord>>, u64) {
        let record = value.map(record::decode_record);
        let digest = match (&record, value) {
            (Some(Ok(MesosRecord::Action(_, Some(bytes)))), Some(value)) => {
                value.get(bytes.clone()).map_or(0, digest)
            }
            _ => 0,
        };
        (record, digest)
    }
}

/// The result of opening a directory.
pub(crate) struct OpenedDb {
    /// Error message if the open fails.
    pub error: Option<String>,
    /// There is no CURRENT: LevelDB would create a new database.
    pub is_new: bool,
    /// We could not read something that matters, so the result is uncertain.
    pub is_uncertain: bool,
    /// The last sequence number after the write-ahead logs.
    pub last_sequence: u64,
    /// The contents of the manifest.
    pub version: Manifest,
    pub end: EndOfFiles,
}

/// What the files show about entries after the last readable one.
#[derive(Default)]
pub(crate) struct EndOfFiles {
    /// The highest position of a table, according to the manifest.
    pub listed: Option<u64>,
    /// The highest position in the write-ahead logs.
    logged: Option<u64>,
    /// True if the write-ahead logs are missing, or damaged after that position.
    is_wal_damaged: bool,
    /// True if a write-ahead log is damaged anywhere.
    has_wal_damage: bool,
    /// False if the manifest is damaged, so that nothing shows a missing table.
    knows_tables: bool,
}

impl EndOfFiles {
    /// Returns whether entries may have been lost after `highest`, the highest intact position, beyond `listed`.
    pub fn may_be_lost(&self, highest: Option<u64>) -> bool {
        let ends_in_table = self.logged.is_none() || self.logged < highest;
        self.is_wal_damaged || ends_in_table && (self.has_wal_damage || !self.knows_tables)
    }
}

/// Reads a directory. Calls `each` for every entry of every file, in the order of keys, newest first, with its
/// visibility, and with its value if that needs no second reading.
pub(crate) fn open(
    source: &dyn DirSource,
    names: &[FileEntry],
    profile: LevelDbVersion,
    findings: &mut Findings,
    each: &mut EntryVisitor<'_>,
) -> OpenedDb {
    let mut opener = DbOpener {
        source,
        files: names,
        library: profile,
        findings,
        is_uncertain: false,
        entries_left: ENTRIES_MAX,
        end: EndOfFiles::default(),
    };
    opener.run(each)
}

pub(super) struct DbOpener<'a> {
    pub source: &'a dyn DirSource,
    pub files: &'a [FileEntry],
    pub library: LevelDbVersion,
    pub findings: &'a mut Findings,
    pub is_uncertain: bool,
    pub entries_left: u64,
    end: EndOfFiles,
}

/// Returns number and kind of a file name, as the library parses it.
pub(crate) fn parse_file_name(name: &str) -> Option<(u64, DbFileKind)> {
    if matches!(name, "CURRENT" | "LOCK" | "LOG" | "LOG.old") {
        return Some((0, DbFileKind::Other));
    }

    if let Some(rest) = name.strip_prefix("MANIFEST-") {
        return Some((record::parse_digits(rest.as_bytes())?, DbFileKind::Manifest));
    }
    let (stem, kind) = name.split_once('.')?;
    let kind = match kind {
        "log" => DbFileKind::Wal,
        "sst" | "ldb" => DbFileKind::Table,
        "dbtmp" => DbFileKind::Other,
        _ => return None,
    };
    Some((record::parse_digits(stem.as_bytes())?, kind))
}

/// True if LevelDB gives this name to one of its files.
pub fn is_database_file(name: &str) -> bool {
    parse_file_name(name).is_some()
}

pub(crate) fn is_kind(name: &str, kind: DbFileKind) -> bool {
    parse_file_name(name).is_some_and(|(_, parsed)| parsed == kind)
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum DbFileKind {
    Manifest,
    Wal,
    Table,
    Other,
}

impl DbOpener<'_> {
    fn run(&mut self, each: &mut EntryVisitor<'_>) -> OpenedDb {
        let current = self.read_current();
        // This includes a link without a target, because the library only checks whether the file exists.
        let created = current == Err(DirError::NotFound);
        let mut version = Manifest::default();
        let mut error = None;
        if created {
            self.report_missing_current();
        } else {
            error = self.read_manifest(current, &mut version).err();
        }
        self.report_foreign_files();
        let missing = self.report_missing_tables(&version);
        if self.library != LevelDbVersion::Leveldb14
            && error.is_none()
            && let Some(first) = missing.first()
        {
            error = Some(format!(
                "Corruption: {} missing files; e.g.: {}/{first:06}.ldb",
                missing.len(),
                self.source.path()
            ));
        }
        let (run, last_sequence) = self.read_wals(&version, created);
        let tables = self.plan_runs(&version, &run, created, error.is_some());
        let fails = error.is_some();
        merge(
            self,
            run,
            tables,
            last_sequence,
            &mut |entry, is_visible, value| each(entry, is_visible && !fails, value),
        );
        let listed = version.tables.values().filter_map(table_positions);
        self.end.listed = listed.map(|span| span.last).max();
        OpenedDb {
            end: std::mem::take(&mut self.end),
            error,
            is_new: created,
            is_uncertain: self.is_uncertain,
            last_sequence,
            version,
        }
    }

    fn report_missing_current(&mut self) {
        let [tables, logs] = [DbFileKind::Table, DbFileKind::Wal].map(|kind| {
            let files = self.files.iter().map(|file| file.name.as_str());
            files.filter(|name| is_kind(name, kind)).collect::<Vec<_>>()
        });
        if tables.is_empty() && logs.is_empty() {
            return;
        }
        let text = format!(
            "CURRENT is missing: a replica that opens this directory creates a new database, deletes the \
                     tables ({}), and keeps only what is in {}",
            tables.len(),
            if logs.is_empty() {
                "nothing".to_owned()
            } else {
                logs.join(", ")
            }
        );
        self.report_damage("current-missing", "CURRENT", &text);
    }

    /// Reads the manifest that CURRENT names into `version`, as far as it is valid. An error has LevelDB's own text.
    fn read_manifest(
        &mut self,
        current: Result<Vec<u8>, DirError>,
        version: &mut Manifest,
    ) -> Result<(), String> {
        let named = self.manifest_name(current)?;
        let name = up_to_zero(&named);
        let mut reader = LogReader::new(self.source, name, self.library.has_strict_eof());
        let (scanned, error) =
            manifest::scan(&mut reader, self.library == LevelDbVersion::Leveldb123);
        if reader.error == Some(DirError::NotFound) {
            self.report_damage(
                "manifest-missing",
                name,
                &format!("CURRENT names {name}, which does not exist"),
            );
            let io = format!("{}/{named}: No such file or directory", self.source.path());
            return Err(if self.library == LevelDbVersion::Leveldb123 {
                format!("Corruption: CURRENT points to a non-existent file: NotFound: {io}")
            } else {
                format!("IO error: {io}")
            });
        }
        *version = scanned;
        if let Some(error) = &reader.error {
            return Err(self.report_unreadable(name, error, "manifest-unreadable", true));
        }
        if version.has_too_many_tables {
            self.is_uncertain = true;
            let text = "lists more tables than Firstlight reads";
            self.findings
                .push(LogFinding::warning("limit-tables", text).in_file(name));
        }
        for drop in &reader.drops {
            let (code, severity) = if drop.is_torn {
                ("manifest-torn", FindingSeverity::Warning)
            } else {
                ("manifest-corrupt", FindingSeverity::Damage)
            };
            let message = format!(
                "{} bytes of the manifest are ignored: {}",
                drop.bytes, drop.reason
            );
            self.findings.push(
                LogFinding::new(code, severity, message)
                    .in_file(name)
                    .at_offset(drop.offset),
            );
        }
        let Some(text) = error else {
            self.end.knows_tables = reader.last_damage.is_none() && reader.zeros_at_end.is_none();
            return Ok(());
        };
        if reader.drops.iter().all(|drop| drop.is_torn) {
            self.report_damage(
                "manifest-corrupt",
                name,
                &format!("the manifest cannot be used: {text}"),
            );
        }
        Err(text)
    }

    /// Returns the name in CURRENT, or LevelDB's error if it cannot be the name of a file.
    fn manifest_name(&mut self, current: Result<Vec<u8>, DirError>) -> Result<String, String> {
        let current = current.map_err(|error| {
            self.report_unreadable("CURRENT", &error, "current-unreadable", true)
        })?;
        let Some(name) = current.strip_suffix(b"\n") else {
            self.report_damage(
                "current-bad",
                "CURRENT",
                "CURRENT is empty or incomplete: it names no manifest, and no replica can open this log",
            );
            return Err("Corruption: CURRENT file does not end with newline".to_owned());
        };
        let named = String::from_utf8_lossy(name).into_owned();
        let name = up_to_zero(&named);
        let path = self.source.path();
        if matches!(name, "" | "." | "..") {
            let text = "CURRENT names no file, and no replica can open this log";
            self.report_damage("current-bad", "CURRENT", text);
            return Err(format!("IO error: {path}/{named}: Is a directory"));
        }
        if name.find('/').unwrap_or(name.len()) > NAME_BYTES_MAX {
            let text = "CURRENT names a file that cannot exist";
            self.report_damage("current-bad", "CURRENT", text);
            return Err(format!("IO error: {path}/{named}: File name too long"));
        }
        if name.ends_with('\r') {
            let text = "changed when it was copied as text: copy the whole directory again, in binary mode";
            self.report_damage(FILE_PACKED, "CURRENT", text);
        }
        Ok(named)
    }

    /// Reads CURRENT. If it is longer than any name, only the beginning and the last byte matter.
    fn read_current(&self) -> Result<Vec<u8>, DirError> {
        let mut bytes = self.source.read_at("CURRENT", 0, CURRENT_BYTES_MAX)?;
        let len = self
            .files
            .iter()
            .find(|file| file.name == "CURRENT")
            .map_or(0, |file| file.len);
        if bytes.len() as u64 == CURRENT_BYTES_MAX && len > CURRENT_BYTES_MAX {
            bytes.extend(self.source.read_at("CURRENT", len - 1, 1)?);
        }
        Ok(bytes)
    }

    fn report_damage(&mut self, code: &str, file: &str, message: &str) {
        self.findings
            .push(LogFinding::damage(code, message).in_file(file));
    }

    fn report_bad_batch(&mut self, name: &str, offset: u64, reason: &str) {
        let text = format!("a write batch is damaged: {reason}; the rest of it is ignored");
        self.findings.push(
            LogFinding::damage("wal-batch", text)
                .in_file(name)
                .at_offset(offset),
        );
    }

    /// Reports a file that we could not read, and returns the error that LevelDB would give. `is_needed` says whether a
    /// replica would read it.
    pub fn report_unreadable(
        &mut self,
        name: &str,
        error: &DirError,
        code: &str,
        is_needed: bool,
    ) -> String {
        self.is_uncertain |= is_needed;
        let text = format!("{name} could not be read: {error}; its content is unknown");
        self.findings
            .push(LogFinding::warning(code, text).in_file(name));
        let reason = error.os_message();
        format!("IO error: {}/{name}: {reason}", self.source.path())
    }

    fn report_foreign_files(&mut self) {
        for file in self.files {
            if parse_file_name(&file.name).is_none() {
                self.findings.push(
                    LogFinding::info("foreign-file", "not a LevelDB file; ignored")
                        .in_file(&file.name),
                );
            }
        }
    }

    fn report_missing_tables(&mut self, version: &Manifest) -> Vec<u64> {
        let present: std::collections::BTreeSet<u64> = self
            .files
            .iter()
            .filter_map(|file| parse_file_name(&file.name))
            .map(|(number, _)| number)
            .collect();
        let mut missing: Vec<u64> = Vec::new();
        for meta in version
            .tables
            .values()
            .filter(|meta| !present.contains(&meta.number))
        {
            missing.push(meta.number);
            let name = format!("{:06}.ldb", meta.number);
            let at_risk = Vec::from_iter(table_positions(meta));
            let text = format!(
                "the manifest lists {name}, which does not exist{}",
                describe_risk(&at_risk)
            );
            self.findings.push(
                LogFinding::damage("table-missing", text)
                    .in_file(&name)
                    .with_positions(&at_risk),
            );
        }
        missing.sort_unstable();
        missing
    }

    /// Returns the entries of all write-ahead logs that LevelDB would replay, sorted, and the last sequence
    /// number.
    fn read_wals(&mut self, version: &Manifest, created: bool) -> (Vec<DbEntry>, u64) {
        let mut last_sequence = version.last_sequence;
        let mut logs: Vec<(u64, &FileEntry)> = self
            .files
            .iter()
            .filter_map(|file| match parse_file_name(&file.name)? {
                (number, DbFileKind::Wal) => Some((number, file)),
                _ => None,
            })
            .take(FILES_MAX)
            .collect();
        for file in self.files {
            if let Some(text) = misnamed_file_advice(&file.name, self.files) {
                self.report_damage(FILE_PACKED, &file.name, text);
            }
        }
        logs.sort_by_key(|(number, _)| *number);
        let mut run = Vec::new();
        let mut any_live = false;
        for (number, file) in logs {
            let is_needed = number >= version.log_number || number == version.prev_log_number;
            // The library takes only the number from the name, and then opens the standard name for that
            // number.
            let standard_name = format!("{number:06}.log");
            let live = is_needed && file.name == standard_name;
            if is_needed && !live {
                let text = format!(
                    "a replica expects the name {standard_name}, and opens the log without this file and without an error"
                );
                self.report_damage("wal-misnamed", &file.name, &text);
            }
            if live && version.next_file > 0 && number > version.next_file + UNLISTED_FILE_NUMBERS {
                let text = "this directory never used such a high number: the file may come from another one, but a \
                            replica reads it anyway";
                self.findings
                    .push(LogFinding::warning("wal-stray", text).in_file(&file.name));
            }
            any_live |= live;
            self.read_wal(file, live, &mut last_sequence, &mut run);
        }
        self.end.is_wal_damaged |= !any_live;
        if !any_live && !created {
            let text = format!(
                "no write-ahead log with number {} or higher: the last entries are lost, and a replica opens the \
                 log without an error",
                version.log_number
            );
            self.findings.push(LogFinding::damage("wal-missing", text));
        }
        run.sort_by(compare_entries);
        if last_sequence >= SEQUENCE_MAX {
            // A damaged batch has the highest possible number, so the next compaction treats all other entries
            // as older.
            run.iter_mut().for_each(|entry| entry.is_live = false);
        }
        (run, last_sequence)
    }

    fn read_wal(
        &mut self,
        file: &FileEntry,
        live: bool,
        last_sequence: &mut u64,
        run: &mut Vec<DbEntry>,
    ) {
        let name: Arc<str> = file.name.as_str().into();
        let mut reader = LogReader::new(self.source, &name, self.library.has_strict_eof());
        let (first, mut offsets) = (run.len(), Vec::new());
        while let Some(record) = reader.next_record() {
            offsets.push(record.offset);
            let Some(mut batch) = wal::parse_batch(&record.bytes) else {
                self.report_bad_batch(&name, record.offset, "log record too small");
                continue;
            };
            if !self.add_batch(&name, record.offset, &mut batch, live, run) {
                return;
            }
            if let Some(reason) = batch.error {
                self.report_bad_batch(&name, record.offset, reason);
            }
            if live {
                *last_sequence = (*last_sequence).max(batch.last_sequence);
            }
        }
        let mut damage = self.last_damage(&reader);
        if damage.is_some() {
            let mut salvage = LogReader::salvaging(self.source, &name);
            while let Some(record) = salvage.next_record() {
                if offsets.binary_search(&record.offset).is_err()
                    && let Some(mut batch) = wal::parse_batch(&record.bytes)
                    && !self.add_batch(&name, record.offset, &mut batch, false, run)
                {
                    return;
                }
            }
            damage = damage.max(self.last_damage(&salvage));
        }
        if live {
            self.note_end(run.split_at(first).1, damage);
        }
        match &reader.error {
            Some(DirError::NotFound) if live => {
                let text = "a link without a target: its content is lost, and a replica opens the log without an error";
                self.report_damage("wal-missing", &name, text);
            }
            Some(error) => drop(self.report_unreadable(&file.name, error, "wal-unreadable", live)),
            None => {}
        }
        self.report_drops(&name, live, &reader.drops);
        if live {
            self.report_zeros(&name, &reader);
        }
    }

    /// Adds the entries of a batch. Returns false if there are too many.
    fn add_batch(
        &mut self,
        name: &Arc<str>,
        offset: u64,
        batch: &mut wal::Batch<'_>,
        is_live: bool,
        run: &mut Vec<DbEntry>,
    ) -> bool {
        for op in batch {
            if run.len() >= WAL_ENTRIES_MAX || !self.try_count_entry() {
                self.report_entry_limit(name);
                return false;
            }
            let (record, digest) = DbEntry::decode_value(op.value);
            run.push(DbEntry {
                key: op.key.into(),
                sort_as: None,
                sequence: op.sequence,
                is_live,
                is_intact: true,
                record,
                digest,
                place: op
                    .value
                    .map_or(ValuePlace::Deleted, |value| ValuePlace::Wal {
                        record: offset,
                        at: op.value_offset as u32,
                        len: value.len() as u32,
                    }),
                file: Arc::clone(name),
                offset,
            });
        }
        true
    }

    /// Returns the offset of the last damage in a write-ahead log that was read to its end.
    fn last_damage(&self, reader: &LogReader<'_>) -> Option<u64> {
        let zeros = reader.zeros_at_end.filter(|_| !self.preallocates());
        let unread = reader.error.as_ref().map(|_| u64::MAX);
        reader
            .last_damage
            .max(zeros.map(|(offset, _)| offset))
            .max(unread)
    }

    /// Notes how far a write-ahead log reaches, and whether it is damaged after that. Logs come in their order.
    fn note_end(&mut self, entries: &[DbEntry], damage: Option<u64>) {
        let written = entries.iter().filter_map(|entry| match &entry.record {
            Some(Ok(MesosRecord::Action(action, _))) if action.kind.is_some() => {
                Some((action.position, entry.offset))
            }
            _ => None,
        });
        let end = &mut self.end;
        end.has_wal_damage |= damage.is_some();
        match written.max() {
            Some((position, offset)) if Some(position) >= end.logged => {
                end.logged = Some(position);
                end.is_wal_damaged = damage > Some(offset);
            }
            _ => end.is_wal_damaged |= damage.is_some(),
        }
    }

    /// LevelDB 1.4 reserves space for its log in advance, and leaves it if it is killed.
    fn preallocates(&self) -> bool {
        let [has_sst, has_ldb] =
            [".sst", ".ldb"].map(|end| self.files.iter().any(|file| file.name.ends_with(end)));
        self.library == LevelDbVersion::Leveldb14 || has_sst && !has_ldb
    }

    /// Reports zeros in place of records, which a file system may leave after a crash.
    fn report_zeros(&mut self, name: &str, reader: &LogReader<'_>) {
        for (offset, bytes) in &reader.zeros {
            let text = format!(
                "{bytes} bytes of zeros between records: the data there is lost, and a replica reports no error"
            );
            self.findings.push(
                LogFinding::damage("wal-zeros", text)
                    .in_file(name)
                    .at_offset(*offset),
            );
        }
        let Some((offset, bytes)) = reader.zeros_at_end else {
            return;
        };
        let (code, severity, text) = if self.preallocates() {
            let text = "space that Mesos up to 1.2 reserves in advance";
            ("wal-room", FindingSeverity::Info, text)
        } else {
            let text = "the last entries were lost, perhaps when the machine crashed";
            ("wal-torn", FindingSeverity::Warning, text)
        };
        let text = format!("{bytes} bytes of zeros at the end: {text}");
        self.findings.push(
            LogFinding::new(code, severity, text)
                .in_file(name)
                .at_offset(offset),
        );
    }

    fn report_drops(&mut self, name: &str, live: bool, drops: &[wal::DroppedRange]) {
        for drop in drops {
            let (code, severity) = match (drop.is_torn, live) {
                (true, true) => ("wal-torn", FindingSeverity::Warning),
                (false, true) => ("wal-corrupt", FindingSeverity::Damage),
                (_, false) => ("wal-old-damaged", FindingSeverity::Info),
            };
            let what = if live {
                "ignored without an error when a replica opens this log"
            } else {
                "damaged, but no replica reads this old log any more"
            };
            let at_risk = match (drop.is_torn, drop.positions.last()) {
                // Records after the end of the file left no trace.
                (true, Some(last)) => format!(
                    "; position {} and everything after it may be lost",
                    last.last
                ),
                (_, None) => "; the last entries may be lost".to_owned(),
                (false, Some(_)) => describe_risk(&drop.positions),
            };
            let text = format!("{} bytes are {what}: {}{at_risk}", drop.bytes, drop.reason);
            self.findings.push(
                LogFinding::new(code, severity, text)
                    .in_file(name)
                    .at_offset(drop.offset)
                    .with_positions(&drop.positions),
            );
        }
    }

    fn report_entry_limit(&mut self, name: &str) {
        self.is_uncertain = true;
        let text = format!(
            "more than {WAL_ENTRIES_MAX} entries in write-ahead logs; the rest was not read"
        );
        self.findings
            .push(LogFinding::warning("limit-entries", text).in_file(name));
    }

    pub fn try_count_entry(&mut self) -> bool {
        if self.entries_left == 0 {
            if !self.is_uncertain {
                self.findings.push(LogFinding::warning(
                    "limit-entries",
                    format!("more than {ENTRIES_MAX} entries; the rest was not read"),
                ));
            }
            self.is_uncertain = true;
            return false;
        }
        self.entries_left -= 1;
        true
    }
}

/// Returns a file name as the system reads it: up to the first zero byte.
fn up_to_zero(name: &str) -> &str {
    name.split('\0').next().unwrap_or_default()
}

/// Finds files that were renamed or compressed, so that a replica ignores them. Returns what to do.
fn misnamed_file_advice(name: &str, all: &[FileEntry]) -> Option<&'static str> {
    const RENAMED: &str = "renamed, so that replicas ignore it: restore its name in a copy of the directory, and inspect the copy";
    let packed = [".gz", ".bz2", ".xz", ".zst"]
        .iter()
        .find_map(|ending| parse_file_name(name.strip_suffix(ending)?));
    if matches!(packed, Some((_, DbFileKind::Wal | DbFileKind::Table))) {
        return Some(
            "compressed, so that replicas ignore it: uncompress it in a copy of the directory, and inspect the copy",
        );
    }
    // For example `000031 (1).ldb`, `Copy of 000031.ldb`, `000031.ldb.bak`, `.000031.ldb.aB3xYz`
    let lowercase = name.to_ascii_lowercase();
    // For example `current`, `CURRENT (1)`, `manifest-000022`: if the correct name exists too, this is only a
    // copy.
    let is_lost = ["CURRENT", "MANIFEST-"].iter().any(|prefix| {
        lowercase.starts_with(&prefix.to_ascii_lowercase())
            && !all
                .iter()
                .any(|file| file.name.starts_with(prefix) && parse_file_name(&file.name).is_some())
    });
    if is_lost {
        return Some(RENAMED);
    }
    let is_numbered = lowercase
        .split(|letter: char| !letter.is_ascii_digit())
        .any(|number| number.len() == 6);
    let is_kind = [".ldb", ".sst", ".log", "_ldb", "_sst", "_log"]
        .iter()
        .any(|kind| lowercase.contains(kind));
    (is_numbered && is_kind && parse_file_name(name).is_none()).then_some(RENAMED)
}
