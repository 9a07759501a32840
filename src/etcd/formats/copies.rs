//! Compares two copies of a cluster's data, in the revisions that both have.

use crate::database::{Database, KeyVersion};

/// What an older and a newer copy say about each other.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Copies<'a> {
    /// The keys in which they differ, each with the revision of its change. Empty for two histories.
    pub damaged: Vec<(&'a str, u64)>,
    /// The keys that are the same in both.
    pub same: Vec<&'a str>,
}

impl<'a> Copies<'a> {
    /// Two histories part at one revision, and differ from there on. Damage has agreeing changes after it, or is in a single one.
    pub fn compare(one: &'a Database, other: &'a Database) -> Self {
        let (older, newer) = if one.revision <= other.revision {
            (one, other)
        } else {
            (other, one)
        };
        let (mut copies, mut newest_same, mut is_similar) = (Self::default(), 0, true);
        for (key, version) in newer
            .keys
            .iter()
            .filter(|(_, one)| one.revision <= older.revision)
        {
            match older.keys.get(key) {
                Some(own) if own.is_same(*version) => {
                    newest_same = newest_same.max(version.revision);
                    if own.value_crc.is_some() && version.value_crc.is_some() {
                        copies.same.push(key);
                    }
                }
                own => {
                    is_similar &= own.is_none_or(|own| has_shape_of(own, version));
                    copies.damaged.push((key, version.revision));
                }
            }
        }
        // Only a compaction removes the trace of a deletion. A running member does not list those.
        let has_deletions = !newer.sha256.is_empty() && newer.compacted <= older.revision;
        let gone = older.keys.iter().filter(|(key, _)| {
            has_deletions && !newer.keys.contains_key(*key) && !newer.deleted.contains_key(*key)
        });
        (copies.damaged).extend(gone.map(|(key, version)| (&**key, version.revision)));
        let mut after = copies.damaged.iter().filter(|(_, at)| *at > newest_same);
        let is_one_history = after.next().is_none_or(|(_, first)| {
            newest_same > 0 && is_similar && after.all(|(_, at)| at == first)
        });
        if is_one_history {
            copies
        } else {
            Self::default()
        }
    }
}

fn has_shape_of(one: &KeyVersion, other: &KeyVersion) -> bool {
    (one.revision, one.value_bytes) == (other.revision, other.value_bytes)
}
