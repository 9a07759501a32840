//! Compares the data of a member with the other copies of its history: those of other members, and snapshots.

use std::collections::HashSet;

use crate::ranking::{JudgedSource, RestoreSource};
use etcd_formats::{copies::Copies, member::EtcdMemberFacts, origin::Origin};
use session::plans::Soundness;
use text::words::{count, grouped};

/// An older snapshot has few keys that these lack.
const SNAPSHOTS_MAX: usize = 3;

/// Its log has the last write of every key from this revision on.
fn logged_since(source: &RestoreSource, members: &[EtcdMemberFacts]) -> Option<u64> {
    let member = members.iter().find(|member| member.host == source.host);
    member?.logged_since.filter(|_| !source.is_snapshot())
}

/// The copies that can speak about a source. `all` has the newest first.
fn witnesses<'a>(
    source: &'a RestoreSource,
    all: impl Iterator<Item = &'a RestoreSource>,
) -> impl Iterator<Item = &'a RestoreSource> {
    let mut snapshots = 0;
    all.filter(move |other| {
        let is_witness = other.has_values() && !std::ptr::eq(*other, source);
        snapshots += usize::from(is_witness && other.is_snapshot());
        is_witness && !(other.is_snapshot() && snapshots > SNAPSHOTS_MAX)
    })
}

/// Copies that differ in revisions that both have.
pub struct CopyDoubt {
    pub text: String,
    pub is_among_members: bool,
}

/// Marks the sources that differ from another copy. Returns the first difference that leaves the choice to a person.
pub(crate) fn mark(
    judged: &mut [JudgedSource<'_>],
    members: &[EtcdMemberFacts],
) -> Option<CopyDoubt> {
    let own = judged.iter().filter(|one| one.origin == Origin::Own);
    let mut own: Vec<_> = own.map(|one| one.source).collect();
    own.sort_by_key(|one| std::cmp::Reverse(one.database.revision));
    // What differs from the newest data at the same revision is no change.
    let (mut doubt, newest) = (
        None,
        own.iter()
            .find(|one| !one.is_snapshot())
            .map(|one| one.database.revision),
    );
    for (place, source) in own.iter().copied().enumerate() {
        if source.is_snapshot() || !source.has_values() {
            continue;
        }
        for other in witnesses(source, own.iter().copied()) {
            if !other.is_snapshot() && own.iter().take(place).any(|one| std::ptr::eq(*one, other)) {
                continue;
            }
            let damaged = Copies::compare(&source.database, &other.database).damaged;
            let Some((key, oldest)) = damaged.iter().min_by_key(|(_, revision)| *revision) else {
                continue;
            };
            let keys = match (text::truncate(key, 60, '…'), damaged.len() as u64 - 1) {
                (key, 0) => format!("the key {key}"),
                (key, more) => format!("{key} and {}", count(more, "other key")),
            };
            let is_proven = |one| logged_since(one, members).is_some_and(|since| since <= *oldest);
            let (wrong, right) = match (is_proven(source), is_proven(other)) {
                // Each has its own log.
                (true, true) => continue,
                (true, false) => (vec![other], Some(source)),
                (false, true) => (vec![source], Some(other)),
                (false, false) => (vec![source, other], None),
            };
            let text = match (right, wrong.first()) {
                (Some(right), Some(wrong)) => format!(
                    "{} differs from the log of {} in {keys}",
                    wrong.name, right.host
                ),
                _ => format!(
                    "{} and {} DIFFER in {keys}, and no log says which is right",
                    source.name, other.name
                ),
            };
            let is_wrong = |one: &&mut JudgedSource<'_>| {
                wrong.iter().any(|own| std::ptr::eq(*own, one.source))
            };
            for one in judged.iter_mut().filter(is_wrong) {
                one.warnings.insert(0, text.clone());
                (one.may_be_default, one.lacks) = (false, None);
                one.loss.doubted.get_or_insert(keys.clone());
                if let Some(differences) = &mut one.differences
                    && Some(one.source.database.revision) == newest
                {
                    differences.0.clear();
                }
                // A copy with later writes stays a choice.
                if right
                    .is_some_and(|right| right.database.revision >= one.source.database.revision)
                {
                    one.soundness = Soundness::Unsound;
                } else {
                    doubt.get_or_insert(CopyDoubt {
                        text: format!("{text}."),
                        is_among_members: !other.is_snapshot(),
                    });
                }
            }
        }
    }
    doubt
}

/// Completes "no witness …", with the number of keys that neither a log nor another copy has. `None` for a file with a checksum, or without known values.
pub(crate) fn describe<'a>(
    source: &'a RestoreSource,
    others: impl Iterator<Item = &'a RestoreSource>,
    members: &[EtcdMemberFacts],
) -> Option<String> {
    if source.database.has_checksum || !source.has_values() {
        return None;
    }
    let since = logged_since(source, members).unwrap_or(u64::MAX);
    let keys = &source.database.keys;
    let older = keys.iter().filter(|(_, version)| version.revision < since);
    let mut unproven: HashSet<_> = older.map(|(key, _)| key.as_str()).collect();
    for other in witnesses(source, others) {
        if !unproven.is_empty() {
            for key in Copies::compare(&source.database, &other.database).same {
                unproven.remove(key);
            }
        }
    }
    let all = count(keys.len() as u64, "key");
    Some(match unproven.len() as u64 {
        0 => format!("for 0 of {all}"),
        some => format!(
            "for {} of {all}: no log or other copy has them",
            grouped(some)
        ),
    })
}
