//! Reads the tables of a directory, listed or not, and estimates which positions each damage puts at risk.

use std::cmp::Reverse;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use super::bytes::Cursor;
use super::db::{FILES_MAX, FileKind, Opener, Profile, Stored, ValuePlace, is_kind};
use super::manifest::{TableMeta, Version};
use super::table::{self, BLOCK_BYTES_MAX, BlockFault, Handle, TableFault, ValueAt};
use super::window::Window;
use crate::replog::finding::{Finding, Severity};
use crate::replog::positions::{Positions, Span, describe};
use crate::replog::record::{self, Key, Record};
use text::directory::{FileEntry, Source};

/// Bytes to read ahead for all open tables together, and for one table.
const AHEAD_TOTAL: usize = 4 << 20;
const AHEAD_MIN: usize = 8 << 10;
const AHEAD_MAX: usize = 128 << 10;

/// Tables that follow each other in the order of keys: one table of level 0, all tables of a deeper level, or
/// one unlisted table. Only one table and one of its blocks are open at a time.
pub(super) type Run = VecDeque<PlannedTable>;

/// A table that is to be read.
pub(super) struct PlannedTable {
    file: FileEntry,
    meta: Option<TableMeta>,
    fate: Fate,
    range: Option<Arc<Range>>,
}

/// First and last user key of files that overlap, according to the manifest. When a replica opens the log, it
/// merges overlapping files, and reads the others one after another, even if their keys differ.
type Range = (Box<[u8]>, Box<[u8]>);

/// Joins overlapping ranges and sorts them.
fn joined(mut ranges: Vec<Range>) -> Vec<Arc<Range>> {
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
fn range(meta: &TableMeta) -> Option<Range> {
    let (first, last) = (
        internal_key(&meta.smallest)?.0,
        internal_key(&meta.largest)?.0,
    );
    (first <= last).then(|| (first.into(), last.into()))
}

/// What happens to a table when a replica opens the directory.
#[derive(Clone, Copy, PartialEq)]
enum Fate {
    Live,
    /// There is no CURRENT, so the library deletes everything.
    Doomed,
    /// The manifest does not list it, and the library deletes it. This is left over from an interrupted flush
    /// or compaction, and is no damage.
    Stray,
    /// The readable part of the manifest does not list it, but it is kept, because the log cannot be opened.
    Unlisted,
}

impl Opener<'_> {
    /// Returns one run per table of level 0 and per deeper level, then one per unlisted table.
    pub fn tables(
        &mut self,
        version: &Version,
        logs: &[Stored],
        created: bool,
        fails: bool,
    ) -> Vec<Run> {
        let mut shown = logs
            .iter()
            .filter(|entry| entry.shown)
            .map(|entry| &entry.key);
        let first = shown.next();
        let logs = first.map(|first| (first.clone(), shown.next_back().unwrap_or(first).clone()));
        let ranges = joined(
            version
                .tables
                .values()
                .filter_map(range)
                .chain(logs)
                .collect(),
        );
        let mut runs: Vec<Run> = Vec::new();
        let mut live: Vec<&TableMeta> = version.tables.values().collect();
        live.sort_by_key(|meta| (meta.level, smallest(meta), meta.number));
        let mut joined: Option<u32> = None;
        let mut used: BTreeSet<String> = BTreeSet::new();
        for meta in live {
            let Some(file) = self.table_file(meta.number) else {
                continue;
            };
            used.insert(file.name.clone());
            let own = range(meta).and_then(|own| {
                ranges
                    .iter()
                    .find(|range| range.0 <= own.0 && own.1 <= range.1)
            });
            let planned = PlannedTable {
                file,
                meta: Some(meta.clone()),
                fate: Fate::Live,
                range: own.cloned(),
            };
            match runs.last_mut() {
                Some(run) if meta.level > 0 && joined == Some(meta.level) => {
                    run.push_back(planned);
                }
                _ => runs.push(Run::from([planned])),
            }
            joined = Some(meta.level);
        }
        let fate = match (created, fails) {
            (true, _) => Fate::Doomed,
            (false, true) => Fate::Unlisted,
            (false, false) => Fate::Stray,
        };
        let stray = self
            .names
            .iter()
            .filter(|file| is_kind(&file.name, FileKind::Table) && !used.contains(&file.name));
        for file in stray.take(FILES_MAX) {
            let planned = PlannedTable {
                file: file.clone(),
                meta: None,
                fate,
                range: None,
            };
            runs.push(Run::from([planned]));
        }
        runs
    }

    fn table_file(&self, number: u64) -> Option<FileEntry> {
        let endings = if self.profile == Profile::Leveldb14 {
            ["sst", "ldb"]
        } else {
            ["ldb", "sst"]
        };
        endings.into_iter().find_map(|ending| {
            let name = format!("{number:06}.{ending}");
            self.names.iter().find(|file| file.name == name).cloned()
        })
    }

    /// LevelDB before 1.5 does not know the name `.ldb`.
    fn name_known(&self, name: &str) -> bool {
        self.profile != Profile::Leveldb14
            || name.rsplit_once('.').is_some_and(|(_, kind)| kind == "sst")
    }

    fn open_table<'s>(
        &mut self,
        source: &'s dyn Source,
        planned: &PlannedTable,
        read_ahead: usize,
    ) -> Option<OpenTable<'s>> {
        let (file, meta) = (&planned.file, planned.meta.as_ref());
        let listed = meta.and_then(meta_span);
        let mut window = Window::new(source, &file.name, read_ahead);
        let index = match table::open(&mut window, meta.map_or(file.len, |meta| meta.size)) {
            Ok(index) => index,
            Err(TableFault::Ours(BlockFault::Unread(error))) => {
                self.unread(
                    &file.name,
                    &error,
                    "table-unreadable",
                    planned.fate == Fate::Live,
                );
                return None;
            }
            Err(TableFault::Ours(_)) => {
                self.limit(&file.name, 0, listed.as_slice());
                return None;
            }
            Err(TableFault::Text(text)) => {
                if planned.fate != Fate::Stray {
                    let text = format!(
                        "the whole table is ignored without an error when a replica opens this log ({text}){}",
                        costs(listed.as_slice())
                    );
                    self.findings.push(
                        Finding::damage("table-damaged", text)
                            .in_file(&file.name)
                            .over(listed.as_slice()),
                    );
                }
                return Some(OpenTable::scanned(window, planned.fate));
            }
        };
        if !index.checksum_ok && planned.fate != Fate::Stray {
            let message = "the table's index has a wrong checksum; Mesos does not check it";
            self.findings.push(
                Finding::damage("index-checksum", message)
                    .in_file(&file.name)
                    .at(index.handle.offset)
                    .over(listed.as_slice()),
            );
        }
        let live = planned.fate == Fate::Live;
        Some(OpenTable {
            visible: live
                && (!index.snappy || self.profile.snappy())
                && self.name_known(&file.name),
            snappy: index.snappy,
            previous: listed.map(|span| span.first),
            range: planned.range.clone(),
            index_at: index.handle.offset,
            index: Some(index.entries),
            known: listed,
            ..OpenTable::scanned(window, planned.fate)
        })
    }

    fn limit(&mut self, name: &str, offset: u64, at_risk: &[Span]) {
        self.uncertain = true;
        let text = format!(
            "a block of more than {BLOCK_BYTES_MAX} bytes was not read; its content is unknown"
        );
        self.findings.push(
            Finding::warning("limit-block", text)
                .in_file(name)
                .at(offset)
                .over(at_risk),
        );
    }

    /// Reports an entry without a complete key: the library sorts it by the memory that happens to follow the
    /// key.
    fn keyless(&mut self, name: &str, offset: u64) {
        let text = "an entry of a block has no complete key: a replica that opens this log sorts it at random, and \
                    may miss any position that is in a table";
        self.findings
            .push(Finding::damage("block-key", text).in_file(name).at(offset));
    }

    fn fault(&mut self, name: &str, fate: Fate, offset: u64, fault: &BlockFault, at_risk: &[Span]) {
        let (code, what) = match fault {
            _ if fate == Fate::Stray => return,
            BlockFault::TooLarge => return self.limit(name, offset, at_risk),
            BlockFault::Unread(error) => {
                self.unread(name, error, "table-unreadable", true);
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
            BlockFault::EntryCut => (
                "block-entry",
                "an entry of a block is impossible; it and the rest of the block are ignored without an error",
            ),
            BlockFault::Checksum => (
                "block-checksum",
                "a block has a wrong checksum; Mesos does not check it, and uses the changed data",
            ),
        };
        let costs = costs(if fault.hides() { at_risk } else { &[] });
        let finding = Finding::damage(code, format!("{what}{costs}"));
        self.findings
            .push(finding.in_file(name).at(offset).over(at_risk));
    }
}

/// Returns a table's smallest key, by which a level is sorted. If it is equal, the newest comes first.
fn smallest(meta: &TableMeta) -> Option<(&[u8], Reverse<u64>)> {
    let (key, tag) = internal_key(&meta.smallest)?;
    Some((key, Reverse(tag)))
}

/// A run that is being read.
pub(super) struct Reading<'s> {
    source: &'s dyn Source,
    run: Run,
    ahead: usize,
    open: Option<OpenTable<'s>>,
}

impl<'s> Reading<'s> {
    /// Prepares all runs. They share the memory for reading ahead.
    pub fn all(source: &'s dyn Source, runs: Vec<Run>) -> Vec<Self> {
        let read_ahead = (AHEAD_TOTAL / runs.len().max(1)).clamp(AHEAD_MIN, AHEAD_MAX);
        runs.into_iter()
            .map(|run| Self {
                source,
                run,
                ahead: read_ahead,
                open: None,
            })
            .collect()
    }

    /// Returns the next entry, in the order of the files.
    pub fn next(&mut self, opener: &mut Opener<'_>) -> Option<Stored> {
        loop {
            if let Some(table) = &mut self.open {
                if let Some(entry) = table.next(opener) {
                    return Some(entry);
                }
                table.finish(opener);
                self.open = None;
            }
            let planned = self.run.pop_front()?;
            self.open = opener.open_table(self.source, &planned, self.ahead);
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
        Some(open.entries.value(ValueAt {
            at: at as usize,
            len: len as usize,
        }))
    }
}

struct OpenTable<'s> {
    window: Window<'s>,
    /// The places of the blocks. Without an index, blocks are searched from the start, and the library sees none of
    /// them.
    index: Option<table::Entries>,
    index_at: u64,
    /// The place at which to search for the next block.
    scan: u64,
    block: Option<OpenBlock>,
    fate: Fate,
    range: Option<Arc<Range>>,
    visible: bool,
    snappy: bool,
    /// First position that the next block can contain, if known.
    previous: Option<u64>,
    /// The positions of the table, according to the manifest.
    known: Option<Span>,
    /// Positions that were found, for tables that need a finding.
    positions: Positions,
}

struct OpenBlock {
    handle: Handle,
    entries: table::Entries,
    shown: bool,
    checksum_ok: bool,
    /// An entry has no complete key.
    keyless: bool,
    cost: Option<Span>,
}

impl OpenBlock {
    fn new(handle: Handle, block: table::Block, shown: bool, at_risk: Option<Span>) -> Self {
        Self {
            handle,
            entries: table::Entries::new(block.bytes),
            shown,
            checksum_ok: block.checksum_ok,
            keyless: false,
            cost: at_risk,
        }
    }
}

impl<'s> OpenTable<'s> {
    /// Prepares a table without a usable index.
    fn scanned(window: Window<'s>, fate: Fate) -> Self {
        Self {
            window,
            index: None,
            index_at: 0,
            scan: 0,
            block: None,
            fate,
            range: None,
            visible: false,
            snappy: false,
            previous: None,
            known: None,
            positions: Positions::default(),
        }
    }

    fn next(&mut self, opener: &mut Opener<'_>) -> Option<Stored> {
        loop {
            if let Some(block) = &mut self.block {
                while let Some(value) = block.entries.next_entry() {
                    let Some((key, tag)) = internal_key(&block.entries.key) else {
                        block.keyless = true;
                        continue;
                    };
                    if tag & 0xff > 1 {
                        continue;
                    }
                    if !opener.take_entry() {
                        return None;
                    }
                    let put = tag & 0xff == 1;
                    let (record, digest) = Stored::read(put.then(|| block.entries.value(value)));
                    if let Some(Ok(Record::Action(action, _))) = &record
                        && (self.fate != Fate::Live || self.snappy)
                    {
                        self.positions.add(action.position);
                    }
                    let place = ValuePlace::Table {
                        block: block.handle,
                        at: value.at as u32,
                        len: value.len as u32,
                    };
                    let sort_as = self.range.as_ref().and_then(|range| match key {
                        key if *key < *range.0 => Some(range.0.clone()),
                        key if *key > *range.1 => Some(range.1.clone()),
                        _ => None,
                    });
                    return Some(Stored {
                        key: key.into(),
                        sort_as,
                        sequence: tag >> 8,
                        shown: block.shown,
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
                    opener.fault(
                        &self.window.name,
                        self.fate,
                        block.handle.offset,
                        &fault,
                        block.cost.as_slice(),
                    );
                }
                if block.shown && block.keyless {
                    opener.keyless(&self.window.name, block.handle.offset);
                }
                // Free the block before the next one is read, so that its memory can be used again.
                self.block = None;
            }
            self.load(opener)?;
        }
    }

    /// Opens the next readable block.
    fn load(&mut self, opener: &mut Opener<'_>) -> Option<()> {
        loop {
            let Some(index) = &mut self.index else {
                let handle = table::scan_block(&mut self.window, self.scan)?;
                self.scan = handle
                    .offset
                    .checked_add(handle.size)?
                    .checked_add(table::TRAILER)?;
                let block = table::block(&mut self.window, handle).ok()?;
                self.block = Some(OpenBlock::new(handle, block, false, None));
                return Some(());
            };
            let value = index.next_entry()?;
            let handle = Handle::decode(&mut Cursor::new(index.value(value)));
            let upper = separator_position(&index.key);
            let at_risk = self.cost(upper);
            let valid_handle = handle.ok_or(BlockFault::BadHandle);
            match valid_handle
                .and_then(|handle| Ok((handle, table::block(&mut self.window, handle)?)))
            {
                // A half-written block may contain anything.
                Ok((_, block)) if self.fate == Fate::Stray && !block.checksum_ok => {}
                Ok((handle, block)) => {
                    self.snappy |= block.snappy;
                    let shown = self.visible && (!block.snappy || opener.profile.snappy());
                    self.block = Some(OpenBlock::new(handle, block, shown, at_risk));
                    return Some(());
                }
                Err(fault) => {
                    let offset = handle.map_or(self.index_at, |handle| handle.offset);
                    opener.fault(
                        &self.window.name,
                        self.fate,
                        offset,
                        &fault,
                        at_risk.as_slice(),
                    );
                    if fault == BlockFault::BadType
                        && let Some(handle) = handle
                        && let Some(block) = table::block_as_plain(&mut self.window, handle)
                    {
                        self.block = Some(OpenBlock::new(handle, block, false, at_risk));
                        return Some(());
                    }
                }
            }
        }
    }

    /// Returns the positions that a block up to this key can contain.
    fn cost(&mut self, upper: Option<u64>) -> Option<Span> {
        let last = upper?.min(self.known.unwrap_or(Span::ALL).last);
        let first = self.previous.replace(last.saturating_add(1))?;
        (first <= last).then_some(Span { first, last })
    }

    /// Adds the findings about the table as a whole.
    fn finish(&mut self, opener: &mut Opener<'_>) {
        let name = &*self.window.name;
        if self.fate != Fate::Stray
            && self
                .index
                .as_ref()
                .is_some_and(|index| index.fault.is_some())
        {
            let message = "the table's index ends early: the blocks after that place are ignored without an error";
            opener.findings.push(
                Finding::damage("index-damaged", message)
                    .in_file(name)
                    .at(self.index_at)
                    .over(self.known.as_slice()),
            );
        }
        let spans = std::mem::take(&mut self.positions).finish();
        if self.fate == Fate::Live && self.snappy && !opener.profile.snappy() {
            let text = "has blocks compressed with snappy, which Mesos's own LevelDB ignores without an error; only \
                        a Mesos that is linked to a LevelDB with snappy reads them";
            opener.findings.push(
                Finding::damage("table-snappy", text)
                    .in_file(name)
                    .over(&spans),
            );
        }
        let contents = if spans.is_empty() {
            "no positions".to_owned()
        } else {
            format!("positions {}", describe(&spans))
        };
        let (code, severity, what) = match self.fate {
            Fate::Live => return,
            Fate::Doomed => (
                "table-doomed",
                Severity::Damage,
                "a replica that opens this directory deletes it",
            ),
            Fate::Stray => (
                "table-unreferenced",
                Severity::Info,
                "the manifest does not list it, because a flush or compaction was interrupted; a replica that opens \
                 this directory deletes it",
            ),
            Fate::Unlisted => (
                "table-unlisted",
                Severity::Info,
                "no usable manifest lists it; it is not deleted as long as no replica can open the log",
            ),
        };
        let text = format!("contains {contents}; {what}");
        opener.findings.push(
            Finding::new(code, severity, text)
                .in_file(name)
                .over(&spans),
        );
    }
}

pub(super) fn costs(spans: &[Span]) -> String {
    if spans.is_empty() {
        String::new()
    } else {
        format!("; this may lose positions {}", describe(spans))
    }
}

/// User key and tag of an internal key.
fn internal_key(internal: &[u8]) -> Option<(&[u8], u64)> {
    let (key, tag) = internal.split_last_chunk()?;
    Some((key, u64::from_le_bytes(*tag)))
}

/// The positions between a table's smallest and largest key.
pub(super) fn meta_span(meta: &TableMeta) -> Option<Span> {
    let first = separator_position(&meta.smallest)?;
    let last = separator_position(&meta.largest)?;
    (first <= last).then_some(Span { first, last })
}

/// Returns the last position before a separator key. The metadata key counts as position 0, and a shortened key
/// as the first position after it.
fn separator_position(internal: &[u8]) -> Option<u64> {
    let (key, _) = internal_key(internal)?;
    match record::key(key) {
        Key::Metadata => Some(0),
        Key::Position(position) | Key::Wrapped(position) => Some(position),
        Key::Foreign if key.len() < 10 && key.iter().all(u8::is_ascii_digit) => {
            let mut padded = key.to_vec();
            padded.resize(10, b'0');
            Some(record::key(&padded).position().unwrap_or(0))
        }
        Key::Foreign => None,
    }
}
