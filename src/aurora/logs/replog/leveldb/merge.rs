//! Merges sorted runs in LevelDB's order, with one entry of each run in memory.

use std::cmp::Ordering;
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;

use super::db::{DbEntry, DbOpener, ValuePlace};
use super::table_runs::{RunReader, TableRun};

/// Order of internal keys: user key ascending, sequence descending.
pub(super) fn compare_entries(a: &DbEntry, b: &DbEntry) -> Ordering {
    a.sort_key()
        .cmp(b.sort_key())
        .then(b.sequence.cmp(&a.sequence))
        .then(a.is_deletion().cmp(&b.is_deletion()))
}

/// First entry of a run. The heap returns the smallest first, and the first run if two are equal.
struct RunHead {
    entry: DbEntry,
    run: usize,
}

impl PartialEq for RunHead {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for RunHead {}

impl PartialOrd for RunHead {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for RunHead {
    fn cmp(&self, other: &Self) -> Ordering {
        compare_entries(&other.entry, &self.entry).then(other.run.cmp(&self.run))
    }
}

/// Callback for each entry, with whether LevelDB would return it, and with its value if that is still in memory.
pub(crate) type EntryVisitor<'f> = dyn FnMut(&DbEntry, bool, Option<&[u8]>) + 'f;

/// The runs to merge: first the entries of the write-ahead logs, then one run per group of tables.
struct Runs<'s> {
    wal_entries: std::vec::IntoIter<DbEntry>,
    tables: Vec<RunReader<'s>>,
}

impl Runs<'_> {
    fn next(&mut self, run: usize, opener: &mut DbOpener<'_>) -> Option<DbEntry> {
        match run.checked_sub(1) {
            None => self.wal_entries.next(),
            Some(table) => self.tables.get_mut(table)?.next(opener),
        }
    }

    /// Returns the value of the last entry of a run, if it is still in memory.
    fn value(&self, run: usize, place: ValuePlace) -> Option<&[u8]> {
        self.tables.get(run.checked_sub(1)?)?.value(place)
    }
}

/// Passes every entry of every run to `each`. Like the library, it hides a key that does not sort after the
/// previous one, which happens in damaged tables.
pub(super) fn merge(
    opener: &mut DbOpener<'_>,
    logs: Vec<DbEntry>,
    tables: Vec<TableRun>,
    last_sequence: u64,
    each: &mut EntryVisitor<'_>,
) {
    let count = tables.len();
    let tables = RunReader::for_runs(opener.source, tables);
    let mut runs = Runs {
        wal_entries: logs.into_iter(),
        tables,
    };
    let mut heap = BinaryHeap::new();
    for run in 0..=count {
        heap.extend(runs.next(run, opener).map(|entry| RunHead { entry, run }));
    }
    let mut hidden_up_to: Option<Box<[u8]>> = None;
    while let Some(mut head) = heap.peek_mut() {
        let RunHead { entry, run } = &mut *head;
        let mut is_visible = false;
        if entry.is_live && entry.sequence <= last_sequence {
            let deleted = entry.is_deletion();
            is_visible = !deleted
                && hidden_up_to
                    .as_ref()
                    .is_none_or(|hidden| entry.key > *hidden);
            if deleted || is_visible {
                hidden_up_to.get_or_insert_default().clone_from(&entry.key);
            }
        }
        // This must come before the run continues and frees the block.
        each(entry, is_visible, runs.value(*run, entry.place));
        match runs.next(*run, opener) {
            Some(next) => *entry = next,
            None => drop(PeekMut::pop(head)),
        }
    }
}
