//! Compares the keys of a database with the writes in a log, whose records have checksums.
//!
//! etcd logs a request before it decides about it, and the log has no revisions. So a difference counts only if nothing
//! that etcd can have done explains it. Two comparisons look for one: `effects` from each entry, and this file from each key.

mod effects;

use std::{
    borrow::Cow,
    collections::{BTreeMap, HashMap},
};

use text::words::count;

use crate::{
    database::{Database, KeyVersion, key_bytes, key_name},
    log_entry::{Effect, KeyWrite, LogEntry, Logged, Put, fates},
    wal::LogPart,
};

/// Keys that may be older than the log are searched for up to this number.
const SUSPECTS_MAX: usize = 1_000;

/// A transaction that fails can repeat an old write. With a value that many keys have, it takes this many in a row to rule that out.
const RUN_MIN: usize = 4;

type Keys<'a> = BTreeMap<Cow<'a, [u8]>, &'a KeyVersion>;

/// A key that is not as the log has left it.
#[derive(Debug)]
pub struct Difference<'a> {
    pub key: String,
    /// The revision of its row, if that is wrong.
    pub(crate) revision: Option<u64>,
    /// The entry whose write the database lacks.
    pub(crate) index: Option<u64>,
    /// The only write that the wrong row can be.
    pub(crate) writer: Option<&'a Put>,
}

#[derive(Debug, Default)]
pub struct Comparison<'a> {
    pub differences: Vec<Difference<'a>>,
    /// The log has the last write of every key from this revision on. `None` if it lacks that of the newest key.
    pub since: Option<u64>,
}

impl<'a> Comparison<'a> {
    /// Compares a database with the entries that it has applied. Of a log that lacks the last of them, nothing counts.
    pub fn of(log: LogPart<'a>, database: &Database) -> Self {
        let entries = log.entries();
        let has = |applied: &u64| entries.iter().any(|(index, _)| index == applied);
        let applied = database.applied_index.filter(has);
        applied.map_or_else(Self::default, |applied| {
            compare(log, applied, applied, database)
        })
    }

    /// For the result of a replay up to the entry `last`. Its base may have had later entries already.
    pub fn of_replay(log: LogPart<'a>, last: u64, result: &Database) -> Self {
        // After a gap at its end, the member got a whole database from its leader.
        if log
            .files
            .iter()
            .any(|(_, file)| Some(file.last_index) > log.end().map(|end| end.index))
        {
            return Self::default();
        }
        compare(log, last, u64::MAX, result)
    }

    /// Completes "Its database …". `None` if there is no difference.
    pub fn describe(&self) -> Option<String> {
        let mut keys: Vec<_> = self.differences.iter().map(|one| &*one.key).collect();
        keys.sort_unstable();
        keys.dedup();
        let first = text::truncate(keys.first()?, 60, '…');
        Some(match keys.len() as u64 - 1 {
            0 => format!("differs from its log in the key {first}"),
            more => format!(
                "differs from its log in {first} and {}",
                count(more, "other key")
            ),
        })
    }
}

/// etcd has applied the entries up to `certain`, and perhaps those up to `last`.
pub(crate) fn compare<'a>(
    log: LogPart<'a>,
    certain: u64,
    last: u64,
    database: &Database,
) -> Comparison<'a> {
    let entries = log.entries();
    let mut logged = fates(&entries, last, database);
    for one in &mut logged {
        one.may_be_refused |= one.index > certain;
    }
    let keys = database.keys.iter();
    let keys: Keys<'_> = keys.map(|(name, one)| (key_bytes(name), one)).collect();
    let is_compaction = |entry: &LogEntry| entry.effect == Some(Effect::Compaction);
    let compaction = entries.iter().rfind(|(_, entry)| is_compaction(entry));
    let missed = effects::missed(&logged, &keys, database, compaction.map(|(at, _)| *at));
    let mut comparison = Writes::new(&logged).compare(&keys, log.began_empty());
    comparison.differences.extend(missed);
    comparison
        .differences
        .extend(lost_leases(&logged, database));
    comparison
}

/// The keys whose lease the log has granted, and the database lacks. They would never expire.
fn lost_leases<'a>(logged: &[Logged<'a>], database: &Database) -> Vec<Difference<'a>> {
    let granted = logged.iter().filter_map(|one| match one.entry.effect {
        Some(Effect::Grant { lease, .. }) => Some((lease, one.index)),
        _ => None,
    });
    let granted: HashMap<_, _> = granted
        .filter(|(lease, _)| !database.leases.contains(lease))
        .collect();
    let orphans = database.keys.iter().filter_map(|(key, version)| {
        Some(Difference {
            index: Some(*granted.get(&version.lease)?),
            key: key.clone(),
            revision: None,
            writer: None,
        })
    });
    orphans.collect()
}

#[derive(Clone, Copy)]
struct Write<'a> {
    index: u64,
    put: &'a Put,
    is_certain: bool,
}

/// The puts of a log, in its order.
#[derive(Default)]
struct Writes<'a> {
    by_key: HashMap<&'a [u8], Vec<Write<'a>>>,
    by_value: HashMap<Option<u32>, Vec<Write<'a>>>,
    /// The indexes of the entries that can make a revision.
    changing: Vec<u64>,
}

/// A key whose value the log has.
#[derive(Clone, Copy)]
struct Anchor {
    revision: u64,
    /// The first entry that can have written it.
    index: u64,
}

impl<'a> Writes<'a> {
    fn new(logged: &[Logged<'a>]) -> Self {
        let mut all = Self::default();
        for one in logged {
            if !one.entry.writes.is_empty() || matches!(one.entry.effect, Some(Effect::Revoke(_))) {
                all.changing.push(one.index);
            }
            for (branch, write) in &one.entry.writes {
                let KeyWrite::Put(put) = write else { continue };
                let write = Write {
                    index: one.index,
                    put,
                    is_certain: one.is_certain(*branch),
                };
                all.by_key.entry(&put.key).or_default().push(write);
                all.by_value.entry(put.value_crc).or_default().push(write);
            }
        }
        all
    }

    fn of_key(&self, key: &[u8]) -> &[Write<'a>] {
        self.by_key.get(key).map_or(&[], Vec::as_slice)
    }

    fn is_only_key_with(&self, key: &[u8], version: &KeyVersion) -> bool {
        let writes = self.by_value.get(&version.value_crc);
        writes.is_some_and(|writes| writes.iter().all(|one| one.put.key == key))
    }

    /// A put can keep the value of its key. That explains a value without a put only if the key is older than the log.
    /// `log_from` is a revision from which the log has every write.
    fn can_have_value(&self, key: &[u8], version: &KeyVersion, log_from: Option<u64>) -> bool {
        let mut with_value = (self.of_key(key).iter()).filter(|one| one.put.value_crc.is_some());
        let may_be_older = version.puts > 1
            && log_from.is_none_or(|from| version.created < from)
            && !with_value.clone().any(|one| one.is_certain);
        may_be_older || with_value.any(|one| one.put.value_crc == version.value_crc)
    }

    fn compare(&self, keys: &Keys<'_>, began_empty: bool) -> Comparison<'a> {
        let with_index = keys.iter().map(|(key, version)| {
            let first = self.of_key(key).iter().find(|one| one.put.gives(version));
            (&**key, *version, first.map(|one| one.index))
        });
        let mut rows: Vec<_> = with_index.collect();
        // Within a transaction, the keys that the log has come first.
        rows.sort_by_key(|(_, version, index)| (version.revision, index.is_none()));
        let newest = rows.last().map_or(0, |(_, version, _)| version.revision);
        let (mut found, mut older, mut suspects) = (Comparison::default(), None, 0);
        let (mut log_from, mut run) = (began_empty.then_some(0), (0, 0));
        for (key, version, index) in rows {
            let revision = version.revision;
            let mut differs = |writer| {
                found.differences.push(Difference {
                    key: key_name(key),
                    revision: Some(revision),
                    index: None,
                    writer,
                });
            };
            if let Some(index) = index
                && self.can_have_value(key, version, log_from)
            {
                if version.is_garbled {
                    let mut puts = self.of_key(key).iter().map(|one| one.put);
                    differs(puts.find(|put| put.gives(version)));
                }
                if self.of_key(key).iter().any(|one| one.is_certain) {
                    log_from.get_or_insert(revision);
                }
                let (length, last) = run;
                let mut writes = self.of_key(key).iter();
                run = match writes.find(|one| one.index >= last && one.put.gives(version)) {
                    Some(next) => (length + 1, next.index),
                    None => (1, index),
                };
                if log_from.is_some() || run.0 >= RUN_MIN || self.is_only_key_with(key, version) {
                    older = Some(Anchor { revision, index });
                }
                found.since.get_or_insert(revision);
                continue;
            }
            let has_certain_put = self.of_key(key).iter().any(|one| one.is_certain);
            let is_wrong = log_from.is_some() || has_certain_put || version.is_garbled;
            if (is_wrong || older.is_some()) && suspects < SUSPECTS_MAX {
                suspects += 1;
                let near = self.near_misses(key, version, keys, older, newest);
                if is_wrong || !near.is_empty() {
                    differs(only_writer(&near, version));
                    continue;
                }
            } else if is_wrong {
                differs(None);
                continue;
            }
            (found.since, run) = (None, (0, 0));
        }
        found
    }

    /// The puts that would be this row but for its damage: they have its key, or its value and all but one byte of its key.
    ///
    /// A transaction that has failed looks the same, so they also have to be in the row's place among the other revisions.
    fn near_misses(
        &self,
        key: &[u8],
        version: &KeyVersion,
        keys: &Keys<'_>,
        older: Option<Anchor>,
        newest: u64,
    ) -> Vec<Write<'a>> {
        let changes_up_to = |index: u64| self.changing.partition_point(|at| *at <= index) as u64;
        let fits = |write: &&Write<'a>| {
            let before = changes_up_to(write.index);
            self.changing.len() as u64 - before >= newest - version.revision
                && older.is_none_or(|older| {
                    before >= changes_up_to(older.index) + (version.revision - older.revision)
                })
        };
        let has_similar_key = |write: &&Write<'a>| {
            let other = &write.put.key;
            other.len() == key.len()
                && other
                    .iter()
                    .zip(key)
                    .filter(|(one, two)| one != two)
                    .count()
                    == 1
                && !keys.get(&other[..]).is_some_and(|own| write.put.gives(own))
        };
        let with_value = self.by_value.get(&version.value_crc).into_iter().flatten();
        let all = self
            .of_key(key)
            .iter()
            .chain(with_value.filter(has_similar_key));
        all.filter(fits).copied().collect()
    }
}

/// Damage leaves the length of a value as it is.
fn only_writer<'a>(near: &[Write<'a>], version: &KeyVersion) -> Option<&'a Put> {
    let mut puts =
        (near.iter().map(|one| one.put)).filter(|put| put.value_bytes == version.value_bytes);
    let first = puts.next()?;
    puts.all(|other| other == first).then_some(first)
}
