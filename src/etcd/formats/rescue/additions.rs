//! Adds the last write of a key to a copy with gaps, if the log is certain about it and the copy lacks it.

use std::collections::BTreeMap;

use super::pages::{Contents, row_key};
use crate::{
    database::Database,
    log_entry::{Fate, KeyWrite, fates, is_in_range},
    protobuf::{bytes_field, number_field},
    wal::LogPart,
};

#[derive(Clone, Copy, Default)]
enum Logged<'a> {
    #[default]
    Unknown,
    Value(&'a [u8]),
    Deleted,
}

#[derive(Default)]
struct Key<'a> {
    /// The checksum of its value in the copy.
    stored: Option<u32>,
    logged: Logged<'a>,
}

pub(super) fn add(contents: &mut Contents<'_>, log: LogPart<'_>, stored: &Database) {
    let mut keys: BTreeMap<&[u8], Key<'_>> = BTreeMap::new();
    for (key, change) in contents.leaves.iter().flat_map(|leaf| &leaf.rows) {
        keys.entry(key).or_default().stored = change.value_crc;
    }
    for (write, fate) in fates(&log.entries(), stored.applied_index.unwrap_or(0), stored) {
        let if_applied = |logged| match fate {
            Fate::Applied => logged,
            Fate::MayBeRefused | Fate::InBranch => Logged::Unknown,
        };
        match write {
            KeyWrite::Put { key, value, .. } => {
                let logged = value.as_deref().map_or(Logged::Unknown, Logged::Value);
                keys.entry(key).or_default().logged = if_applied(logged);
            }
            KeyWrite::MayExpire(key) => keys.entry(key).or_default().logged = Logged::Unknown,
            KeyWrite::Delete { key, end } => {
                let later = keys.range_mut(key.as_slice()..);
                for (_, one) in later.take_while(|(one, _)| is_in_range(one, key, end)) {
                    one.logged = if_applied(Logged::Deleted);
                }
            }
        }
    }
    // They join the last transaction, so that the later entries get the revisions that they had.
    let (revision, mut place) = contents
        .leaves
        .last()
        .map_or((2, 0), super::pages::Leaf::last);
    for (key, Key { stored, logged }) in keys {
        let mut row = bytes_field(1, key);
        match logged {
            Logged::Value(value) if stored != Some(crc32c::crc32c(value)) => {
                row.extend(
                    [(2, revision), (3, revision), (4, 1)]
                        .into_iter()
                        .flat_map(|(field, number)| number_field(field, number)),
                );
                row.extend(bytes_field(5, value));
            }
            Logged::Deleted if stored.is_some() => {}
            _ => continue,
        }
        place += 1;
        let is_deletion = matches!(logged, Logged::Deleted);
        (contents.added).insert(row_key((revision, place), is_deletion), row);
    }
}
