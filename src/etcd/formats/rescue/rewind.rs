//! Finds the entry of the log that wrote one of the last rows before the first damage.
//!
//! The log has no revisions, and a row has no index. Only a key and its value connect the two.

use std::collections::{BTreeSet, HashMap};

use super::pages::{Contents, IntactPages, add_lease};
use crate::{
    database::ReadError,
    log_entry::{Effect, LogEntry},
    log_witness::compare,
    rows::APPLIED_INDEX,
    wal::LogPart,
};

/// Each try can uncover a wrong row that a later write has hidden.
const TRIES_MAX: usize = 8;
/// The replay ends such a lease, so it only has to outlast that.
const LEASE_SECONDS: u64 = 3_600;

/// A state that the database has had.
pub(super) struct Rewind {
    revision: u64,
    index: u64,
    term: u64,
    /// The leases that it had then, and that a later entry revokes.
    leases: BTreeSet<u64>,
}

impl Rewind {
    pub fn find(pages: &IntactPages, log: LogPart<'_>) -> Option<Self> {
        let (stored, entries) = (pages.settings(), log.entries());
        let applied = stored.applied_index?;
        // The transaction next to a gap may go on in it.
        let end = pages.gaps().first().map_or(u64::MAX, |gap| gap.after.0);
        let writers = writers(&entries);
        let rows = pages.rows().take_while(|row| row.change.at.0 < end);
        let mut written: Vec<_> = rows
            .filter_map(|row| {
                let index = (*writers.get(&(&row.key[..], row.change.version.value_crc?))?)?;
                (index <= applied).then_some((row.change.at.0, index))
            })
            .collect();
        written.dedup_by_key(|(revision, _)| *revision);
        for _ in 0..TRIES_MAX {
            // A single match can be a transaction that tried to write an older value again, and failed.
            let after_earlier =
                |pair: &[(u64, u64)]| matches!(pair, [(_, earlier), (_, index)] if earlier < index);
            let (revision, index) = *written
                .windows(2)
                .rfind(|pair| after_earlier(pair))?
                .last()?;
            let mut later = entries.iter().filter(|(at, _)| *at > index);
            // The copy has the users of the last entry, and earlier writes met other ones.
            if revision < stored.compacted
                || later.any(|(_, entry)| {
                    matches!(entry.effect, Some(Effect::Auth { .. } | Effect::Users))
                })
            {
                return None;
            }
            let rewind = Self {
                revision,
                index,
                term: entries.iter().find(|(at, _)| *at == index)?.1.term,
                leases: revoked_leases(&entries, index),
            };
            let (state, fault) = rewind.contents(pages).database();
            let differences = compare(log, index, index, &state).differences;
            let first_revision = match fault {
                None if differences.is_empty() => return Some(rewind),
                Some(ReadError::Sequence(at)) => at,
                _ => revision,
            };
            let first_revision =
                (differences.iter().filter_map(|one| one.revision)).fold(first_revision, u64::min);
            let first_index =
                (differences.iter().filter_map(|one| one.index)).fold(index, u64::min);
            written.retain(|(revision, index)| *revision < first_revision && *index < first_index);
        }
        None
    }

    pub fn contents<'a>(&self, pages: &'a IntactPages) -> Contents<'a> {
        let mut contents = pages.up_to(self.revision);
        // etcd has accepted the entry's put, so there was no alarm then.
        contents.buckets.insert(b"alarm".into(), [].into());
        contents.set_meta(APPLIED_INDEX, self.index.to_be_bytes().into());
        let meta = contents.buckets.entry(b"meta".into()).or_default();
        if let Some(term) = meta.get_mut(&b"term"[..]) {
            *term = self.term.to_be_bytes().into();
        }
        for id in &self.leases {
            add_lease(&mut contents.buckets, *id, LEASE_SECONDS);
        }
        contents
    }
}

/// The index of the entry that puts a key and a value; `None` if there are several.
pub(super) fn writers<'a>(
    entries: &[(u64, &'a LogEntry)],
) -> HashMap<(&'a [u8], u32), Option<u64>> {
    let mut writers = HashMap::new();
    for (index, entry) in entries {
        for put in entry.puts() {
            if let Some(crc) = put.value_crc {
                let known = writers.entry((&put.key[..], crc)).or_insert(Some(*index));
                known.take_if(|known| known != index);
            }
        }
    }
    writers
}

fn revoked_leases(entries: &[(u64, &LogEntry)], after: u64) -> BTreeSet<u64> {
    let (mut absent, mut revoked) = (BTreeSet::new(), BTreeSet::new());
    for (index, entry) in entries {
        match (entry.effect, *index > after) {
            (Some(Effect::Grant { lease: id, .. }), false) => _ = absent.remove(&id),
            (Some(Effect::Revoke(id)), false) | (Some(Effect::Grant { lease: id, .. }), true) => {
                absent.insert(id);
            }
            (Some(Effect::Revoke(id)), true) if !absent.contains(&id) => _ = revoked.insert(id),
            _ => {}
        }
    }
    revoked
}
