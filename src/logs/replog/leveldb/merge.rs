//! Merges sorted runs in LevelDB's order, with one entry of each run in memory.

use std::cmp::Ordering;
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;

use super::db::{Opener, Stored, ValuePlace};
use super::table_runs::{Reading, Run};

/// Order of internal keys: user key ascending, sequence descending.
pub(super) fn compare(a: &Stored, b: &Stored) -> Ordering {
    a.sort_key()
        .cmp(b.sort_key())
        .then(b.sequence.cmp(&a.sequence))
        .then(a.is_deletion().cmp(&b.is_deletion()))
}

/// First entry of a run. The heap returns the smallest first, and the first run if two are equal.
struct Head {
    stored: Stored,
    run: usize,
}

impl PartialEq for Head {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Head {}

impl PartialOrd for Head {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Head {
    fn cmp(&self, other: &Self) -> Ordering {
        compare(&other.stored, &self.stored).then(other.run.cmp(&self.run))
    }
}

/// Callback for each entry, with whether LevelDB would return it, and with its value if that is still in memory.
pub(crate) type Each<'f> = dyn FnMut(&Stored, bool, Option<&[u8]>) + 'f;

/// The runs to merge: first the entries of the write-ahead logs, then one run per group of tables.
struct Runs<'s> {
    logs: std::vec::IntoIter<Stored>,
    tables: Vec<Reading<'s>>,
}

impl Runs<'_> {
    fn next(&mut self, run: usize, opener: &mut Opener<'_>) -> Option<Stored> {
        match run.checked_sub(1) {
            None => self.logs.next(),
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
    opener: &mut Opener<'_>,
    logs: Vec<Stored>,
    tables: Vec<Run>,
    last_sequence: u64,
    each: &mut Each<'_>,
) {
    let count = tables.len();
    let tables = Reading::all(opener.source, tables);
    let mut runs = Runs {
        logs: logs.into_iter(),
        tables,
    };
    let mut heap = BinaryHeap::new();
    for run in 0..=count {
        heap.extend(
            runs.next(run, opener)
                .map(|entry| Head { stored: entry, run }),
        );
    }
    let mut hidden_up_to: Option<Box<[u8]>> = None;
    while let Some(mut head) = heap.peek_mut() {
        let Head { stored: entry, run } = &mut *head;
        let mut is_visible = false;
        if entry.shown && entry.sequence <= last_sequence {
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
