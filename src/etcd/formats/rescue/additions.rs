//! Gives a copy the writes that the log is certain about: in place of a wrong row, or after its last row.

use std::collections::{BTreeMap, BTreeSet};

use super::pages::Contents;
use crate::{
    database::{Database, KeyVersion, key_name},
    log_entry::{Effect, KeyWrite, Put, fates},
    log_witness::Difference,
    protobuf::{bytes_field, number_field},
    rows::{Pair, row_key, summarize},
    wal::LogPart,
};

/// The message of a row, as etcd writes it.
fn message(key: &[u8], value: &[u8], version: KeyVersion) -> Vec<u8> {
    let mut row = bytes_field(1, key);
    for (field, number) in [
        (2, version.created),
        (3, version.revision),
        (4, version.puts),
    ] {
        row.extend(number_field(field, number));
    }
    if !value.is_empty() {
        row.extend(bytes_field(5, value));
    }
    if version.lease != 0 {
        row.extend(number_field(6, version.lease));
    }
    row
}

/// Replaces each wrong row whose write is known.
pub(super) fn mend(contents: &mut Contents<'_>, differences: &[Difference<'_>]) {
    let writers: BTreeMap<_, _> = (differences.iter())
        .filter_map(|one| Some(((one.revision?, one.key.clone()), one.writer?)))
        .collect();
    let leaves = contents
        .leaves
        .iter_mut()
        .filter(|leaf| leaf.page.is_some());
    for row in leaves.flat_map(|leaf| &mut leaf.rows) {
        let writer = writers.get(&(row.change.at.0, key_name(&row.key)));
        let Some(Put {
            key,
            value: Some(value),
            lease: Some(lease),
            ..
        }) = writer
        else {
            continue;
        };
        let version = KeyVersion {
            lease: *lease,
            ..row.change.version
        };
        let (message, (offset, len)) = (message(key, value, version), row.place);
        if message.len() == len
            && let Pair::Change(change) = summarize(&row_key(row.change.at, false), &message)
        {
            (row.key, row.change) = (key.clone(), change);
            contents.mended.push((offset, message));
        }
    }
}

#[derive(Clone, Copy, Default)]
enum Logged<'a> {
    #[default]
    Unknown,
    Value(&'a [u8], u64),
    Deleted,
}

#[derive(Default)]
struct Key<'a> {
    /// The checksum of its value in the copy.
    stored: Option<u32>,
    logged: Logged<'a>,
}

/// Adds the last write of each key that the copy lacks.
pub(super) fn add(contents: &mut Contents<'_>, log: LogPart<'_>, stored: &Database) {
    let mut keys: BTreeMap<&[u8], Key<'_>> = BTreeMap::new();
    for row in contents.leaves.iter().flat_map(|leaf| &leaf.rows) {
        keys.entry(&row.key).or_default().stored = row.change.version.value_crc;
    }
    let mut revoked = BTreeSet::new();
    for one in fates(&log.entries(), stored.applied_index.unwrap_or(0), stored) {
        if let Some(Effect::Revoke(lease)) = one.entry.effect {
            revoked.insert(lease);
        }
        for (branch, write) in &one.entry.writes {
            let if_applied = |logged| {
                if one.is_certain(*branch) {
                    logged
                } else {
                    Logged::Unknown
                }
            };
            match write {
                KeyWrite::Put(put) => {
                    let written = put.value.as_deref().zip(put.lease);
                    let logged = written.map_or(Logged::Unknown, |(value, lease)| {
                        Logged::Value(value, lease)
                    });
                    keys.entry(&put.key).or_default().logged = if_applied(logged);
                }
                KeyWrite::Delete { key, .. } => {
                    let later = keys.range_mut(key.as_slice()..);
                    for (_, one) in later.take_while(|(one, _)| write.covers(one)) {
                        one.logged = if_applied(Logged::Deleted);
                    }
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
        let row = match logged {
            Logged::Value(value, lease)
                if stored != Some(crc32c::crc32c(value)) && !revoked.contains(&lease) =>
            {
                let version = KeyVersion {
                    revision,
                    created: revision,
                    puts: 1,
                    lease,
                    ..KeyVersion::default()
                };
                message(key, value, version)
            }
            Logged::Deleted if stored.is_some() => bytes_field(1, key),
            _ => continue,
        };
        place += 1;
        let is_deletion = matches!(logged, Logged::Deleted);
        (contents.added).insert(row_key((revision, place), is_deletion), row);
    }
}
