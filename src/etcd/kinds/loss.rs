//! Describes the loss of a restore, including losses that a comparison of keys does not show.

use crate::ranking::{JudgedSource, RestoreSource};
use actions::prelude::*;
use etcd_formats::diff::{KeyChange, KeyDifferences};
use session::plans::NamedLosses;

pub(crate) struct SourceLoss<'a> {
    pub extent: Extent<'a>,
    /// True if the members disagree, so that one side's writes are lost.
    pub has_other_side: bool,
    pub has_v2_keys: bool,
    /// The hosts whose logs may have later writes.
    pub unused_logs: String,
    /// True if the source is the replay of one of them, up to its damage.
    pub ends_at_damage: bool,
    /// The keys in which another copy differs.
    pub doubted: Option<String>,
}

/// How far the differences of a source are its whole loss.
pub(crate) enum Extent<'a> {
    /// They are, as far as this data shows. The `uncompared` hosts may have had later changes.
    Complete {
        reference: &'a RestoreSource,
        uncompared: String,
    },
    /// Nothing is known after this newer snapshot.
    UpToSnapshot(&'a RestoreSource),
    /// The writes after this revision were not read.
    UpToRevision(u64),
    Uncompared,
    /// It lacks the changes on unreadable pages.
    Gaps,
    /// It has every write in the log of its host.
    EndOfLog,
    /// It may be of another cluster, and no member has data.
    PerhapsForeign,
    /// It may be of another cluster, and replaces the data of this one, with this many keys.
    Everything(Option<u64>),
}

impl JudgedSource<'_> {
    /// The objects or keys that it removes or sets back, if they were compared.
    pub(crate) fn lost_keys(&self) -> Option<NamedLosses> {
        let (all, mut names) = (self.differences.as_ref()?, NamedLosses::new());
        for key in all
            .notable(KeyChange::Created)
            .chain(all.notable(KeyChange::Changed))
        {
            *names
                .entry(
                    phrase("", &key.resource, " ") + &phrase("", &key.namespace, "/") + &key.name,
                )
                .or_default() += 1;
        }
        Some(names)
    }

    /// A cell of the list. With an unused log, finding no difference does not prove that there is none.
    pub(crate) fn brief_count(&self, change: KeyChange) -> Option<String> {
        let all = self.differences.as_ref()?;
        let is_known = self.loss.unused_logs.is_empty() || all.notable(change).next().is_some();
        is_known.then(|| all.brief(change))
    }

    /// Completes "You lose …".
    pub fn describe_loss(&self) -> String {
        let (source, revision) = (self.source, self.source.database.revision);
        let known = self.differences.iter().flat_map(describe_differences);
        let keys = match &self.loss.extent {
            Extent::Complete { .. } | Extent::EndOfLog | Extent::UpToRevision(_)
                if !self.loss.unused_logs.is_empty() =>
            {
                format!(
                    "{}any {} in the log of {}",
                    phrase("", known, " and "),
                    if self.loss.ends_at_damage {
                        "write after the damage"
                    } else {
                        "later write"
                    },
                    self.loss.unused_logs
                )
            }
            Extent::Complete {
                reference,
                uncompared,
            } => {
                known.joined_or(" and ", &format!("nothing that {} has", reference.host))
                    + &text_if(
                        !uncompared.is_empty(),
                        format!(" ({uncompared} could not be compared)"),
                    )
            }
            Extent::UpToSnapshot(newer) => format!(
                "{}all that happened after this file; what came after {} is unknown",
                phrase("", known, " and "),
                newer.name
            ),
            Extent::UpToRevision(last) => format!(
                "{}perhaps writes after revision {last}, which were not read",
                phrase("", known, " and ")
            ),
            Extent::Uncompared => format!(
                "every change after revision {revision}{}{}; it is unknown what they were",
                text_if(
                    source.is_snapshot(),
                    phrase(
                        " (file of ",
                        source.written_ms.map(text::words::utc_time),
                        ")"
                    )
                ),
                text_if(
                    !self.loss.unused_logs.is_empty(),
                    format!(", also those in the log of {}", self.loss.unused_logs)
                )
            ),
            Extent::Gaps => {
                "an unknown part: keys can be missing, outdated, or back after their deletion"
                    .to_owned()
            }
            Extent::PerhapsForeign => format!(
                "every change after revision {revision}; and the snapshot may be of another cluster"
            ),
            Extent::EndOfLog => format!(
                "no write that the log of {} has; it is unknown whether there were others",
                source.host
            ),
            Extent::Everything(keys) => format!(
                "the {} that these members had before the restore, and every change after the snapshot",
                keys.map_or("keys".to_owned(), |keys| text::words::count(keys, "key"))
            ),
        };
        text_if(self.loss.has_v2_keys, "ALL v2 KEYS; of the v3 keys, ")
            + &keys
            + &phrase("; and perhaps the right value of ", &self.loss.doubted, "")
            + &text_if(
                self.loss.has_other_side,
                "; and what only the other side of the cluster has",
            )
    }
}

fn describe_differences(differences: &KeyDifferences) -> Vec<String> {
    let changed = differences
        .describe(KeyChange::Changed)
        .map(|keys| format!("the changes to {keys}"));
    let mut parts: Vec<_> = differences
        .describe(KeyChange::Created)
        .into_iter()
        .chain(changed)
        .collect();
    if parts.is_empty() && differences.routine_count() > 0 {
        parts.push("changes to events, leases and what controllers create again".to_owned());
    }
    parts
}
