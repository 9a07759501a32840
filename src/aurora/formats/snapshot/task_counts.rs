//! Counts tasks by name. Each task needs one look-up at one place in memory, and the number of names is limited.
//!
//! A name is recognised by a fingerprint of 128 bits. Two names with the same fingerprint would be counted as one.
//! Among 100,000 names, this is less likely than a memory error. The fingerprints are the same in every run, so
//! someone could construct a file that is counted wrong. But a user who can write backups can do worse.

use super::summary::{GROUP_NAME_BYTES_MAX, GROUPS_MAX, JobCount};
use foldhash::fast::FixedState;
use hashbrown::HashTable;
use std::collections::BTreeMap;
use std::hash::BuildHasher;

const HIGH: FixedState = FixedState::with_seed(0x6772_6f75_7031);
const LOW: FixedState = FixedState::with_seed(0x6772_6f75_7032);

/// Tasks by a name of up to three parts.
#[derive(Default)]
pub(super) struct CountsByName {
    table: HashTable<CountEntry>,
    names: Vec<JoinedName>,
    name_bytes: usize,
    pub(super) not_listed: JobCount,
}

/// It has 32 bytes, so that two fit into a line of the processor's cache.
struct CountEntry {
    low: u64,
    count: JobCount,
    /// Index into the names.
    name: u32,
}

/// A name, with its parts joined.
struct JoinedName {
    text: Box<str>,
    /// The size of each part except the last, in bytes.
    first_len: usize,
    second_len: usize,
}

type Parts<'a> = (&'a str, &'a str, &'a str);

impl JoinedName {
    fn parts(&self) -> Option<Parts<'_>> {
        let (first, rest) = self.text.split_at_checked(self.first_len)?;
        let (second, third) = rest.split_at_checked(self.second_len)?;
        Some((first, second, third))
    }
}

impl JobCount {
    fn add(&mut self, other: Self) {
        self.total += other.total;
        self.active += other.active;
    }
}

impl CountsByName {
    /// Counts tasks for a name. Returns false if there are too many names to add this one.
    #[inline]
    pub(super) fn add(&mut self, parts: Parts<'_>, count: JobCount) -> bool {
        // The hash of a text includes its end, so moving text from one part to the next changes it.
        let (high, low) = (HIGH.hash_one(parts), LOW.hash_one(parts));
        match self.table.find_mut(high, |group| group.low == low) {
            Some(group) => group.count.add(count),
            None => return self.insert(high, low, parts, count),
        }
        true
    }

    #[cold]
    fn insert(&mut self, high: u64, low: u64, parts: Parts<'_>, count: JobCount) -> bool {
        let (first, second, third) = parts;
        let bytes = self.name_bytes + first.len() + second.len() + third.len();
        if self.names.len() >= GROUPS_MAX || bytes > GROUP_NAME_BYTES_MAX {
            self.not_listed.add(count);
            return false;
        }
        let name = self.names.len() as u32;
        let text = [first, second, third].concat().into_boxed_str();
        self.name_bytes = bytes;
        self.names.push(JoinedName {
            text,
            first_len: first.len(),
            second_len: second.len(),
        });
        let names = &self.names;
        let group = CountEntry { low, count, name };
        self.table.insert_unique(high, group, |group| {
            names
                .get(group.name as usize)
                .and_then(JoinedName::parts)
                .map_or(0, |name_parts| HIGH.hash_one(name_parts))
        });
        true
    }

    /// Returns the parts and counts of every name.
    pub(super) fn iter(&self) -> impl Iterator<Item = (Parts<'_>, JobCount)> {
        self.table
            .iter()
            .filter_map(|group| Some((self.names.get(group.name as usize)?.parts()?, group.count)))
    }

    /// Returns the counts by the name that `join` makes of the parts.
    pub(super) fn counts(&self, join: fn(Parts<'_>) -> String) -> BTreeMap<String, JobCount> {
        let mut counts = BTreeMap::<String, JobCount>::new();
        for (parts, count) in self.iter() {
            counts.entry(join(parts)).or_default().add(count);
        }
        counts
    }
}
