//! Reads the tables of a directory, listed or not, and estimates which positions each damage puts at risk.

use std::cmp::Reverse;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use super::bytes::ByteCursor;
use super::db::{DbEntry, DbFileKind, DbOpener, FILES_MAX, LevelDbVersion, ValuePlace, is_kind};
use super::manifest::{Manifest, TableMeta};
use super::table::{self, BLOCK_BYTES_MAX, BlockFault, BlockHandle, TableFault, ValueRange};
use super::window::FileWindow;
use crate::replog::finding::{FindingSeverity, LogFinding};
use crate::replog::positions::{PositionSet, PositionSpan, describe_spans};
use crate::replog::record::{self, MesosRecord, RecordKey};
use text::directory::{DirSource, FileEntry};

/// Bytes to read ahead for all open tables together, and for one table.
const READ_AHEAD_TOTAL: usize = 4 << 20;
const READ_AHEAD_MIN: usize = 8 << 10;
const READ_AHEAD_MAX: usize = 128 << 10;

/// Tables that follow each other in the order of keys: one table of level 0, all tables of a deeper level, or
/// one unlisted table. Only one table and one of its blocks are open at a time.
pub(super) type TableRun = VecDeque<PlannedTable>;

/// A table that is to be read.
pub(super) struct PlannedTable {
    file: FileEntry,
    meta: Option<TableMeta>,
    fate: TableFate,
    range: Option<Arc<KeyRange>>,
}

/// First and last user key of files that overlap, according to the manifest. When a replica opens the log, it
/// merges overlapping files, and reads the others one after another, even if their keys differ.
type KeyRange = (Box<[u8]>, Box<[u8]>);

/// Joins overlapping ranges and sorts them.
fn merge_ranges(mut ranges: Vec<KeyRange>) -> Vec<Arc<KeyRange>> {
    ranges.sort_unstable();
    ranges.dedup_by(|next, before| {
        let overlaps = next.0 <= before.1;
        if overlaps && next.1 > before.1 {
            before.1.clone_from(&next.1);
        }
        overlaps
    });
    ranges.into_iter().map(Arc::new).collect()
}

/// Returns the range of a table's keys, according to the manifest.
fn key_range(meta: &TableMeta) -> Option<KeyRange> {
    let (first, last) = (
        split_internal_key(&meta.smallest)?.0,
        split_internal_key(&meta.largest)?.0,
    );
    (first <= last).then(|| (first.into(), last.into()))
}

/// What happens to a table when a replica opens the directory.
#[derive(Clone, Copy, PartialEq)]
enum TableFate {
    Live,
    /// There is no CURRENT, so the library deletes everything.
    Doomed,
    /// The manifest does not list it, and the library deletes it. This is left over from an interrupted flush
    /// or compaction, and is no damage.
    Stray,
    /// The readable part of the manifest does not list it, but it is kept, because the log cannot be opened.
    Unlisted,
}

impl DbOpener<'_> {
    /// Returns one run per table of level 0 and per deeper level, then one per unlisted table.
    pub fn plan_runs(
        &mut self,
        version: &Manifest,
        logs: &[DbEntry],
        created: bool,
        fails: bool,
    ) -> Vec<TableRun> {
        let mut shown = logs
            .iter()
            .filter(|entry| entry.is_live)
            .map(|entry| &entry.key);
        let first = shown.next();
        let logs = first.map(|first| (first.clone(), shown.next_back().unwrap_or(first).clone()));
        let ranges = merge_ranges(
            version
                .tables
                .values()
                .filter_map(key_range)
                .chain(logs)
                .collect(),
        );
        let mut runs: Vec<TableRun> = Vec::new();
        let mut live: Vec<&TableMeta> = version.tables.values().collect();
        live.sort_by_key(|meta| (meta.level, smallest_key(meta), meta.number));
        let mut joined: Option<u32> = None;
        let mut used: BTreeSet<String> = BTreeSet::new();
        for meta in live {
            let Some(file) = self.table_file(meta.number) else {
                continue;
            };
            used.insert(file.name.clone());
            let own = key_range(meta).and_then(|own| {
                ranges
                    .iter()
                    .find(|range| range.0 <= own.0 && own.1 <= range.1)
            });
            let planned = PlannedTable {
                file,
                meta: Some(meta.clone()),
                fate: TableFate::Live,
                range: own.cloned(),
            };
            match runs.last_mut() {
                Some(run) if meta.level > 0 && joined == Some(meta.level) => {
                    run.push_back(planned);
                }
                _ => runs.push(TableRun::from([planned])),
            }
            joined = Some(meta.level);
        }
        let fate = match (created, fails) {
            (true, _) => TableFate::Doomed,
            (false, true) => TableFate::Unlisted,
            (false, false) => TableFate::Stray,
        };
        let stray = self
            .files
            .iter()
            .filter(|file| is_kind(&file.name, DbFileKind::Table) && !used.contains(&file.name));
        for file in stray.take(FILES_MAX) {
            let planned = PlannedTable {
                file: file.clone(),
                meta: None,
                fate,
                range: None,
            };
            runs.push(TableRun::from([planned]));
        }
        runs
    }

    fn table_file(&self, number: u64) -> Option<FileEntry> {
        let endings = if self.library == LevelDbVersion::Leveldb14 {
            ["sst", "ldb"]
        } else {
            ["ldb", "sst"]
        };
        endings.into_iter().find_map(|ending| {
            let name = format!("{number:06}.{ending}");
            self.files.iter().find(|file| file.name == name).cloned()
        })
    }

    /// LevelDB before 1.5 does not know the name `.ldb`.
    fn knows_extension(&self, name: &str) -> bool {
        self.library != LevelDbVersion::Leveldb14
            || name.rsplit_once('.').is_some_and(|(_, kind)| kind == "sst")
    }

    fn open_table<'s>(
        &mut self,
        source: &'s dyn DirSource,
        planned: &PlannedTable,
        read_ahead: usize,
    ) -> Option<TableReader<'s>> {
        let (file, meta) = (&planned.file, planned.meta.as_ref());
        let listed = meta.and_then(table_positions);
        let mut window = FileWindow::new(source, &file.name, read_ahead);
        let index = match table::open(&mut window, meta.map_or(file.len, |meta| meta.size)) {
            Ok(index) => index,
            Err(TableFault::Unread(BlockFault::Unread(error))) => {
                self.report_unreadable(
                    &file.name,
                    &error,
                    "table-unreadable",
                    planned.fate == TableFate::Live,
                );
                return None;
            }
            Err(TableFault::Unread(_)) => {
                self.report_block_limit(&file.name, 0, listed.as_slice());
                return None;
            }
            Err(TableFault::Library(text)) => {
                if planned.fate != TableFate::Stray {
                    let text = format!(
                        "the whole table is ignored without an error when a replica opens this log ({text}){}",
                        describe_risk(listed.as_slice())
                    );
                    self.findings.push(
                        LogFinding::damage("table-damaged", text)
                            .in_file(&file.name)
                            .with_positions(listed.as_slice()),
                    );
                }
                return Some(TableReader::without_index(window, planned.fate));
            }
        };
        if !index.checksum_ok && planned.fate != TableFate::Stray {
            let message = "the table's index has a wrong checksum; Mesos does not check it";
            self.findings.push(
                LogFinding::damage("index-checksum", message)
                    .in_file(&file.name)
                    .at_offset(index.handle.offset)
                    .with_positions(listed.as_slice()),
            );
        }
        let live = planned.fate == TableFate::Live;
        Some(TableReader {
            is_visible: live
                && (!index.is_snappy || self.library.has_snappy())
                && self.knows_extension(&file.name),
            has_snappy: index.is_snappy,
            next_position: listed.map(|span| span.first),
            range: planned.range.clone(),
            index_offset: index.handle.offset,
            has_bad_index: !index.checksum_ok,
            index: Some(index.entries),
            listed_positions: listed,
            ..TableReader::without_index(window, planned.fate)
        })
    }

    fn report_block_limit(&mut self, name: &str, offset: u64, at_risk: &[PositionSpan]) {
        self.is_uncertain = true;
        let text = format!(
            "a block of more than {BLOCK_BYTES_MAX} bytes was not read; its content is unknown"
        );
        self.findings.push(
            LogFinding::warning("limit-block", text)
                .in_file(name)
                .at_offset(offset)
                .with_positions(at_risk),
        );
    }

    /// Reports an entry without a complete key: the library sorts it by the memory that happens to follow the
    /// key.
    fn report_keyless_entry(&mut self, name: &str, offset: u64) {
        let text = "an entry of a block has no complete key: a replica that opens this log sorts it at random, and \
                    may miss any position that is in a table";
        self.findings.push(
            LogFinding::damage("block-key", text)
                .in_file(name)
                .at_offset(offset),
        );
    }

    fn report_fault(
        &mut self,
        name: &str,
        fate: TableFate,
        offset: u64,
        fault: &BlockFault,
        at_risk: &[PositionSpan],
    ) {
        let (code, what) = match fault {
            _ if fate == TableFate::Stray => return,
            BlockFault::TooLarge => return self.report_block_limit(name, offset, at_risk),
            BlockFault::Unread(error) => {
                self.report_unreadable(name, error, "table-unreadable", true);
                return;
            }
            BlockFault::BadHandle => (
                "block-handle",
                "an index entry does not say where its block is; the block is ignored without an error",
            ),
            BlockFault::Truncated => (
                "block-outside",
                "a block lies outside the file; it is ignored without an error",
            ),
            BlockFault::BadType => (
                "block-type",
                "a block with unknown compression is ignored without an error",
            ),
            BlockFault::BadSnappy => (
                "block-snappy",
                "a block cannot be uncompressed; it is ignored without an error",
            ),
            BlockFault::BadContents => (
                "block-contents",
                "a block has impossible restart points; it is ignored without an error",
            ),
            BlockFault::TruncatedEntry => (
                "block-entry",
                "an entry of a block is impossible; it and the rest of the block are ignored without an error",
            ),
            BlockFault::Checksum => (
                "block-checksum",
                "a block has a wrong checksum; Mesos does not check it, and uses the changed data",
            ),
        };
        let costs = describe_risk(if fault.hides_data() { at_risk } else { &[] });
        let finding = LogFinding::damage(code, format!("{what}{costs}"));
        self.findings.push(
            finding
                .in_file(name)
                .at_offset(offset)
                .with_positions(at_risk),
        );
    }
}

/// Returns a table's smallest key, by which a level is sorted. If it is equal, the newest comes first.
fn smallest_key(meta: &TableMeta) -> Option<(&[u8], Reverse<u64>)> {
    let (key, tag) = split_internal_key(&meta.smallest)?;
    Some((key, Reverse(tag)))
}

/// A run that is being read.
pub(super) struct RunReader<'s> {
    source: &'s dyn DirSource,
    run: TableRun,
    read_ahead: usize,
    open: Option<TableReader<'s>>,
}

impl<'s> RunReader<'s> {
    /// Prepares all runs. They share the memory for reading ahead.
    pub fn for_runs(source: &'s dyn DirSource, runs: Vec<TableRun>) -> Vec<Self> {
        let read_ahead =
            (READ_AHEAD_TOTAL / runs.len().max(1)).clamp(READ_AHEAD_MIN, READ_AHEAD_MAX);
        runs.into_iter()
            .map(|run| Self {
                source,
                run,
                read_ahead,
                open: None,
            })
            .collect()
    }

    /// Returns the next entry, in the order of the files.
    pub fn next(&mut self, opener: &mut DbOpener<'_>) -> Option<DbEntry> {
        loop {
            if let Some(table) = &mut self.open {
                if let Some(entry) = table.next(opener) {
                    return Some(entry);
                }
                table.finish(opener);
            }
            if let Some(table) = self.open.take().filter(|table| table.has_bad_index) {
                // Intact blocks that the index no longer names are found without it.
                self.open = Some(TableReader::without_index(table.window, TableFate::Live));
                continue;
            }
            let planned = self.run.pop_front()?;
            self.open = opener.open_table(self.source, &planned, self.read_ahead);
        }
    }

    /// Returns the value at a place in the current block.
    pub fn value(&self, place: ValuePlace) -> Option<&[u8]> {
        let ValuePlace::Table { block, at, len } = place else {
            return None;
        };
        let open = self
            .open
            .as_ref()?
            .block
            .as_ref()
            .filter(|open| open.handle == block)?;
        Some(open.entries.value(ValueRange {
            offset: at as usize,
            len: len as usize,
        }))
    }
}

struct TableReader<'s> {
    window: FileWindow<'s>,
    /// The places of the blocks. Without an index, blocks are searched from the start, and the library sees none of
    /// them.
    index: Option<table::BlockEntries>,
    index_offset: u64,
    has_bad_index: bool,
    /// The place at which to search for the next block.
    scan_offset: u64,
    block: Option<OpenBlock>,
    fate: TableFate,
    range: Option<Arc<KeyRange>>,
    is_visible: bool,
    has_snappy: bool,
    /// First position that the next block can contain, if known.
    next_position: Option<u64>,
    /// The positions of the table, according to the manifest.
    listed_positions: Option<PositionSpan>,
    /// Positions that were found, for tables that need a finding.
    positions: PositionSet,
}

struct OpenBlock {
    handle: BlockHandle,
    entries: table::BlockEntries,
    is_live: bool,
    checksum_ok: bool,
    /// An entry has no complete key.
    has_keyless_entry: bool,
    at_risk: Option<PositionSpan>,
}

impl OpenBlock {
    fn new(
        handle: BlockHandle,
        block: table::TableBlock,
        shown: bool,
        at_risk: Option<PositionSpan>,
    ) -> Self {
        Self {
            handle,
            entries: table::BlockEntries::new(block.bytes),
            is_live: shown,
            checksum_ok: block.checksum_ok,
            has_keyless_entry: false,
            at_risk,
        }
    }
}

impl<'s> TableReader<'s> {
    /// Prepares a table without a usable index.
    fn without_index(window: FileWindow<'s>, fate: TableFate) -> Self {
        Self {
            window,
            index: None,
            index_offset: 0,
            has_bad_index: false,
            scan_offset: 0,
            block: None,
            fate,
            range: None,
            is_visible: false,
            has_snappy: false,
            next_position: None,
            listed_positions: None,
            positions: PositionSet::default(),
        }
    }

    fn next(&mut self, opener: &mut DbOpener<'_>) -> Option<DbEntry> {
        loop {
            if let Some(block) = &mut self.block {
                while let Some(value) = block.entries.next_entry() {
                    let Some((key, tag)) = split_internal_key(&block.entries.key) else {
                        block.has_keyless_entry = true;
                        continue;
                    };
                    if tag & 0xff > 1 {
                        continue;
                    }
                    if !opener.try_count_entry() {
                        return None;
                    }
                    let put = tag & 0xff == 1;
                    let (record, digest) =
                        DbEntry::decode_value(put.then(|| block.entries.value(value)));
                    if let Some(Ok(MesosRecord::Action(action, _))) = &record
                        && (self.fate != TableFate::Live || self.has_snappy)
                    {
                        self.positions.add(action.position);
                    }
                    let place = ValuePlace::Table {
                        block: block.handle,
                        at: value.offset as u32,
                        len: value.len as u32,
                    };
                    let sort_as = self.range.as_ref().and_then(|range| match key {
                        key if *key < *range.0 => Some(range.0.clone()),
                        key if *key > *range.1 => Some(range.1.clone()),
                        _ => None,
                    });
                    return Some(DbEntry {
                        key: key.into(),
                        sort_as,
                        sequence: tag >> 8,
                        is_live: block.is_live,
                        is_intact: block.checksum_ok,
                        record,
                        digest,
                        place: if put { place } else { ValuePlace::Deleted },
                        file: Arc::clone(&self.window.name),
                        offset: block.handle.offset,
                    });
                }
                let fault = block.entries.fault.clone();
                let fault = fault.or_else(|| (!block.checksum_ok).then_some(BlockFault::Checksum));
                if let Some(fault) = fault {
                    opener.report_fault(
                        &self.window.name,
                        self.fate,
                        block.handle.offset,
                        &fault,
                        block.at_risk.as_slice(),
                    );
                }
                if block.is_live && block.has_keyless_entry {
                    opener.report_keyless_entry(&self.window.name, block.handle.offset);
                }
                // Free the block before the next one is read, so that its memory can be used again.
                self.block = None;
            }
            self.open_next_block(opener)?;
        }
    }

    /// Opens the next readable block.
    fn open_next_block(&mut self, opener: &mut DbOpener<'_>) -> Option<()> {
        loop {
            let Some(index) = &mut self.index else {
                let handle = table::scan_block(&mut self.window, self.scan_offset)?;
                self.scan_offset = handle
                    .offset
                    .checked_add(handle.size)?
                    .checked_add(table::TRAILER_BYTES)?;
                let block = table::read_block(&mut self.window, handle).ok()?;
                self.block = Some(OpenBlock::new(handle, block, false, None));
                return Some(());
            };
            let value = index.next_entry()?;
            let handle = BlockHandle::decode(&mut ByteCursor::new(index.value(value)));
            let upper = separator_position(&index.key);
            let at_risk = self.next_block_positions(upper);
            let valid_handle = handle.ok_or(BlockFault::BadHandle);
            match valid_handle
                .and_then(|handle| Ok((handle, table::read_block(&mut self.window, handle)?)))
            {
                // A half-written block may contain anything.
                Ok((_, block)) if self.fate == TableFate::Stray && !block.checksum_ok => {}
                Ok((handle, block)) => {
                    self.has_snappy |= block.is_snappy;
                    let shown =
                        self.is_visible && (!block.is_snappy || opener.library.has_snappy());
                    self.block = Some(OpenBlock::new(handle, block, shown, at_risk));
                    return Some(());
                }
                Err(fault) => {
                    let offset = handle.map_or(self.index_offset, |handle| handle.offset);
                    opener.report_fault(
                        &self.window.name,
                        self.fate,
                        offset,
                        &fault,
                        at_risk.as_slice(),
                    );
                    if fault == BlockFault::BadType
                        && let Some(handle) = handle
                        && let Some(block) = table::read_block_as_plain(&mut self.window, handle)
                    {
                        self.block = Some(OpenBlock::new(handle, block, false, at_risk));
                        return Some(());
                    }
                }
            }
        }
    }

    /// Returns the positions that a block up to this key can contain.
    fn next_block_positions(&mut self, upper: Option<u64>) -> Option<PositionSpan> {
        let last = upper?.min(self.listed_positions.unwrap_or(PositionSpan::ALL).last);
        let first = self.next_position.replace(last.saturating_add(1))?;
        (first <= last).then_some(PositionSpan { first, last })
    }

    /// Adds the findings about the table as a whole.
    fn finish(&mut self, opener: &mut DbOpener<'_>) {
        let name = &*self.window.name;
        if self.fate != TableFate::Stray
            && self
                .index
                .as_ref()
                .is_some_and(|index| index.fault.is_some())
        {
            let message = "the table's index ends early: the blocks after that place are ignored without an error";
            opener.findings.push(
                LogFinding::damage("index-damaged", message)
                    .in_file(name)
                    .at_offset(self.index_offset)
                    .with_positions(self.listed_positions.as_slice()),
            );
        }
        let spans = std::mem::take(&mut self.positions).finish();
        if self.fate == TableFate::Live && self.has_snappy && !opener.library.has_snappy() {
            let text = "has blocks compressed with snappy, which Mesos's own LevelDB ignores without an error; only \
                        a Mesos that is linked to a LevelDB with snappy reads them";
            opener.findings.push(
                LogFinding::damage("table-snappy", text)
                    .in_file(name)
                    .with_positions(&spans),
            );
        }
        let contents = if spans.is_empty() {
            "no positions".to_owned()
        } else {
            format!("positions {}", describe_spans(&spans))
        };
        let (code, severity, what) = match self.fate {
            TableFate::Live => return,
            TableFate::Doomed => (
                "table-doomed",
                FindingSeverity::Damage,
                "a replica that opens this directory deletes it",
            ),
            TableFate::Stray => (
                "table-unreferenced",
                FindingSeverity::Info,
                "the manifest does not list it, because a flush or compaction was interrupted; a replica that opens \
                 this directory deletes it",
            ),
            TableFate::Unlisted => (
                "table-unlisted",
                FindingSeverity::Info,
                "no usable manifest lists it; it is not deleted as long as no replica can open the log",
            ),
        };
        let text = format!("contains {contents}; {what}");
        opener.findings.push(
            LogFinding::new(code, severity, text)
                .in_file(name)
                .with_positions(&spans),
        );
    }
}

pub(super) fn describe_risk(spans: &[PositionSpan]) -> String {
    if spans.is_empty() {
        String::new()
    } else {
        format!("; this may lose positions {}", describe_spans(spans))
    }
}

/// User key and tag of an internal key.
fn split_internal_key(internal: &[u8]) -> Option<(&[u8], u64)> {
    let (key, tag) = internal.split_last_chunk()?;
    Some((key, u64::from_le_bytes(*tag)))
}

/// The positions between a table's smallest and largest key.
pub(super) fn table_positions(meta: &TableMeta) -> Option<PositionSpan> {
    let first = separator_position(&meta.smallest)?;
    let last = separator_position(&meta.largest)?;
    (first <= last).then_some(PositionSpan { first, last })
}

/// Returns the last position before a separator key. The metadata key counts as position 0, and a shortened key
/// as the first position after it.
fn separator_position(internal: &[u8]) -> Option<u64> {
    let (key, _) = split_internal_key(internal)?;
    match record::parse_key(key) {
        RecordKey::Metadata => Some(0),
        RecordKey::Position(position) | RecordKey::Wrapped(position) => Some(position),
        RecordKey::Foreign if key.len() < 10 && key.iter().all(u8::is_ascii_digit) => {
            let mut padded = key.to_vec();
            padded.resize(10, b'0');
            Some(record::parse_key(&padded).position().unwrap_or(0))
        }
        RecordKey::Foreign => None,
    }
}
