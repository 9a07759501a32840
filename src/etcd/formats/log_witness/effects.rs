//! Finds the entries of a log that etcd has applied, and whose writes a database lacks.
//!
//! It goes back from the last entry. A key that no later entry can have written was then as it is in the database. So the
//! database shows which branches of a transaction are possible, and an entry without a possible outcome is a difference.

use std::collections::{BTreeMap, HashMap, HashSet};

use super::{Difference, Keys};
use crate::{
    database::{Database, KeyVersion, key_name},
    log_entry::{Branch, Effect, KeyWrite, Logged},
};

/// `compaction` is the index of the log's last one. It has removed the traces of earlier deletions.
pub(super) fn missed<'a>(
    logged: &[Logged<'a>],
    keys: &Keys<'_>,
    database: &Database,
    compaction: Option<u64>,
) -> Vec<Difference<'a>> {
    let mut leased = HashMap::<_, Vec<_>>::new();
    for (key, version) in keys.iter().filter(|(_, version)| version.lease != 0) {
        leased.entry(version.lease).or_default().push(&**key);
    }
    let mut state = State {
        database,
        unchanged: keys.iter().map(|(key, one)| (&**key, *one)).collect(),
        changed: HashSet::new(),
        deleted: Ranges::default(),
        has_hidden_expiry: false,
    };
    let mut differences = Vec::new();
    for one in logged.iter().rev() {
        let mut wrong = state.step_back(one);
        if let Some(Effect::Revoke(lease)) = one.entry.effect {
            state.has_hidden_expiry |= Some(one.index) < compaction;
            let attached = leased.get(&lease).filter(|_| !one.may_be_refused);
            let mut attached = attached.into_iter().flatten().copied();
            wrong = attached.find(|key| state.unchanged.contains_key(key));
        }
        differences.extend(wrong.map(|key| Difference {
            key: key_name(key),
            revision: None,
            index: Some(one.index),
            writer: None,
        }));
    }
    differences
}

/// What is known about the keys right after an entry.
struct State<'a> {
    database: &'a Database,
    /// The keys of the database that no later entry can have written.
    unchanged: BTreeMap<&'a [u8], &'a KeyVersion>,
    changed: HashSet<&'a [u8]>,
    deleted: Ranges<'a>,
    /// True if the end of a lease may have deleted any key since.
    has_hidden_expiry: bool,
}

impl<'a> State<'a> {
    /// Returns a key that contradicts the entry, if it has no possible outcome.
    fn step_back(&mut self, logged: &Logged<'a>) -> Option<&'a [u8]> {
        let writes = |wanted: Branch| {
            let all = logged.entry.writes.iter();
            all.filter(move |(branch, _)| *branch == wanted)
                .map(|(_, write)| write)
        };
        for write in writes(Branch::Inner) {
            self.forget(write);
        }
        let conflict = |branch| writes(branch).find_map(|write| self.conflict(write));
        let is_possible = |branch| {
            let results = logged.entry.conditions.iter().map(|condition| {
                let key = &condition.key[..];
                match self.unchanged.get(key) {
                    _ if writes(branch).any(|write| write.covers(key)) => None,
                    None if !self.was_absent(key) => None,
                    version => condition.holds_for(version.copied()),
                }
            });
            let results: Vec<_> = results.collect();
            let may_be_taken = match branch {
                Branch::Else => results.iter().any(|holds| *holds != Some(true)),
                _ => !results.contains(&Some(false)),
            };
            may_be_taken && conflict(branch).is_none()
        };
        let branches = [Branch::Then, Branch::Else].map(|branch| (branch, is_possible(branch)));
        let is_explained = logged.may_be_refused || branches.iter().any(|(_, may)| *may);
        let wrong = (!is_explained).then(|| conflict(Branch::Then).or(conflict(Branch::Else)));
        for (branch, is_possible) in branches {
            if is_possible || !is_explained {
                writes(branch).for_each(|write| self.forget(write));
            }
        }
        wrong.flatten()
    }

    /// For a key that is not among the unchanged ones.
    fn is_unchanged_absent(&self, key: &[u8]) -> bool {
        !self.changed.contains(key) && !self.deleted.contains(key)
    }

    fn was_absent(&self, key: &[u8]) -> bool {
        self.is_unchanged_absent(key)
            && !self.has_hidden_expiry
            && self.database.deleted.get(&key_name(key)) != Some(&true)
    }

    /// A key that shows that this write was not made.
    fn conflict(&self, write: &'a KeyWrite) -> Option<&'a [u8]> {
        match write {
            KeyWrite::Put(put) => match self.unchanged.get(&put.key[..]) {
                Some(version) => !put.gives(version),
                None => put.lease == Some(0) && self.is_unchanged_absent(&put.key),
            }
            .then_some(&put.key),
            KeyWrite::Delete { key, .. } => {
                let (first, _) = self.unchanged.range(&key[..]..).next()?;
                write.covers(first).then_some(first)
            }
        }
    }

    /// Before this write, its keys may have had any state.
    fn forget(&mut self, write: &'a KeyWrite) {
        let key = match write {
            KeyWrite::Put(put) => &put.key,
            KeyWrite::Delete { key, end } => {
                if !end.is_empty() {
                    self.deleted.insert(key, end);
                }
                key
            }
        };
        self.changed.insert(key);
        while let Some((first, _)) = self.unchanged.range(&key[..]..).next()
            && write.covers(first)
        {
            let first = *first;
            self.unchanged.remove(first);
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum End<'a> {
    Before(&'a [u8]),
    Open,
}

/// Ranges of keys that do not overlap, by their first keys.
#[derive(Default)]
struct Ranges<'a>(BTreeMap<&'a [u8], End<'a>>);

impl<'a> Ranges<'a> {
    fn around(&self, key: &[u8]) -> Option<(&'a [u8], End<'a>)> {
        let up_to = (std::ops::Bound::Unbounded, std::ops::Bound::Included(key));
        let (start, end) = self.0.range::<[u8], _>(up_to).next_back()?;
        (End::Before(key) < *end).then_some((start, *end))
    }

    fn contains(&self, key: &[u8]) -> bool {
        self.around(key).is_some()
    }

    fn insert(&mut self, start: &'a [u8], end: &'a [u8]) {
        let mut end = if end == [0] {
            End::Open
        } else {
            End::Before(end)
        };
        let start = self.around(start).map_or(start, |(earlier, _)| earlier);
        while let Some((next, next_end)) = self.0.range(start..).next()
            && (*next == start || End::Before(next) <= end)
        {
            let next = *next;
            end = end.max(*next_end);
            self.0.remove(next);
        }
        self.0.insert(start, end);
    }
}
