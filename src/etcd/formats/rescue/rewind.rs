//! Finds the entry of the log that wrote one of the last rows before the first gap.
//!
//! The log has no revisions, and a row has no index. Only a key and its value connect the two.

use std::collections::{BTreeSet, HashMap};

use super::pages::{APPLIED_INDEX, Contents, IntactPages};
use crate::{
    log_entry::{Effect, KeyWrite, LogEntry, fates},
    protobuf::number_field,
    replay::compare,
    wal::LogPart,
};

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
        let rows = pages.rows().take_while(|(_, change)| change.at.0 < end);
        let mut written: Vec<_> = rows
            .filter_map(|(key, change)| {
                let index = (*writers.get(&(&key[..], change.value_crc?))?)?;
                (index <= applied).then_some((change.at.0, index))
            })
            .collect();
        written.dedup_by_key(|(revision, _)| *revision);
        // A single match can be a transaction that tried to write an older value again, and failed.
        let [.., (_, earlier), (revision, index)] = written[..] else {
            return None;
        };
        let later = entries
            .iter()
            .filter(|(at, _)| (index + 1..=applied).contains(at));
        // The copy has the users and the alarms of its last entry, and earlier writes met other ones.
        let changes_rules = later.clone().any(|(_, entry)| {
            matches!(
                entry.effect,
                Some(Effect::Alarm { .. } | Effect::Auth { .. } | Effect::Users)
            )
        });
        if earlier >= index || revision < stored.compacted || changes_rules {
            return None;
        }
        let (_, entry) = entries.iter().find(|(at, _)| *at == index)?;
        let rewind = Self {
            revision,
            index,
            term: entry.term,
            leases: revoked_leases(&entries, index, applied),
        };
        let state = rewind.contents(pages).database()?;
        compare(&fates(&entries, index, &state), &state, false).ok()?;
        Some(rewind)
    }

    pub fn contents<'a>(&self, pages: &'a IntactPages) -> Contents<'a> {
        let mut contents = pages.up_to(self.revision);
        let meta = contents.buckets.entry(b"meta".into()).or_default();
        meta.insert(APPLIED_INDEX.into(), self.index.to_be_bytes().into());
        if let Some(term) = meta.get_mut(&b"term"[..]) {
            *term = self.term.to_be_bytes().into();
        }
        let leases = contents.buckets.entry(b"lease".into()).or_default();
        for id in &self.leases {
            let lease = [number_field(1, *id), number_field(2, LEASE_SECONDS)].concat();
            leases.entry(id.to_be_bytes().into()).or_insert(lease);
        }
        contents
    }
}

/// The index of the entry that puts a key and a value; `None` if there are several.
fn writers<'a>(entries: &[(u64, &'a LogEntry)]) -> HashMap<(&'a [u8], u32), Option<u64>> {
    let mut writers = HashMap::new();
    for (index, entry) in entries {
        for write in &entry.writes {
            if let KeyWrite::Put { key, value_crc, .. } = write {
                let known = writers
                    .entry((&key[..], *value_crc))
                    .or_insert(Some(*index));
                known.take_if(|known| known != index);
            }
        }
    }
    writers
}

fn revoked_leases(entries: &[(u64, &LogEntry)], after: u64, last: u64) -> BTreeSet<u64> {
    let (mut absent, mut revoked) = (BTreeSet::new(), BTreeSet::new());
    for (index, entry) in entries.iter().take_while(|(index, _)| *index <= last) {
        match (entry.effect, *index > after) {
            (Some(Effect::Grant(id)), false) => _ = absent.remove(&id),
            (Some(Effect::Revoke(id)), false) | (Some(Effect::Grant(id)), true) => {
                absent.insert(id);
            }
            (Some(Effect::Revoke(id)), true) if !absent.contains(&id) => _ = revoked.insert(id),
            _ => {}
        }
    }
    revoked
}
