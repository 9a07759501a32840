//! Finds data that is still in the files, although no replica would load it: a new log can be built from it.

use std::cmp::Reverse;

use super::ReplicaEvidence;
use super::judge::{VerdictBuilder, host_list};
use super::model::{EvidencePointer, LogDecision, TriageAnswer, VerdictReason, explained};
use super::replica_state::{ReplicaState, files_missing_everywhere};
use crate::replog::HistorySummary;
use crate::replog::positions::{PositionSpan, describe_counted};

impl<'e> VerdictBuilder<'e> {
    /// Returns the history of a replica, if it was read.
    fn history_of(&self, replica: &ReplicaEvidence) -> Option<&'e HistorySummary> {
        self.evidence.histories.get(self.recency(replica)?.0)
    }

    /// Greater for a later history, and equal within one; `None` if it was not read.
    pub fn recency(&self, replica: &ReplicaEvidence) -> Option<Reverse<usize>> {
        let mut histories = self.evidence.histories.iter();
        histories
            .position(|history| history.replicas.contains(&replica.host))
            .map(Reverse)
    }

    /// Returns whether a replica has a later log than another one. Without their histories, only a log that begins after
    /// the other's end counts.
    pub fn is_later(&self, replica: &ReplicaEvidence, other: &ReplicaEvidence) -> bool {
        match self.recency(replica).zip(self.recency(other)) {
            Some((own, theirs)) => own > theirs,
            None => {
                let begin = replica.summary.as_ref().and_then(|own| own.salvage.begin);
                let end = other.summary.as_ref().and_then(|theirs| theirs.salvage.end);
                begin > Some(end.unwrap_or(0).saturating_add(1))
            }
        }
    }

    /// Returns the damaged replicas whose files still have a whole state.
    pub fn rebuildable_replicas(&self) -> Vec<&'e ReplicaEvidence> {
        let mut damaged = self.replicas_in(&[ReplicaState::Damaged]);
        damaged.retain(|replica| {
            let summary = replica.summary.as_ref();
            summary.is_some_and(|summary| summary.salvage.has_state())
        });
        damaged
    }

    /// Decides to build a new log if no quorum is good, but damaged replicas still have a state. The base is the
    /// replica with the highest end in the latest history.
    pub fn decide_rebuild(&mut self) -> Option<LogDecision> {
        let damaged = self.rebuildable_replicas();
        let (best, salvage) = damaged
            .iter()
            .filter_map(|replica| Some((*replica, &replica.summary.as_ref()?.salvage)))
            .max_by_key(|(replica, salvage)| (self.recency(replica), salvage.end))?;
        let begin = salvage.begin.unwrap_or(0);
        let range = PositionSpan::new(begin, salvage.end.unwrap_or(begin));
        let mut current = damaged.clone();
        current.retain(|replica| !self.is_later(best, replica));
        let text = explained(
            format!(
                "the data still exists: no replica can start with it, but the files on {} contain entries of \
                 positions {range}",
                host_list(&current)
            ),
            "Build a new log from them, and do not initialize an empty one",
        );
        self.require_backup(&damaged);
        if let Some(files) = files_missing_everywhere(self.evidence) {
            self.missing.push(format!(
                "{files}: missing in every directory. If these are copies, copy the complete directories"
            ));
        }
        self.warn_about_excluded();
        Some(self.decide_survivor(best, text, VerdictReason::REBUILD, &[range]))
    }

    /// Notes what a log lacks that is built around this replica.
    pub fn report_losses(&mut self, survivor: &ReplicaEvidence) {
        let (host, history) = (&survivor.host, self.history_of(survivor));
        let lost = history.map_or_default(HistorySummary::lost);
        if !lost.is_empty() {
            let text = format!(
                "no replica has {}: this data is lost, and a backup may be newer",
                describe_counted(&lost)
            );
            self.add_reason(text, vec![EvidencePointer::on_host(host, "holes", &lost)]);
        }
        self.lost_positions = lost;
        let mut later = self.replicas_in(&[ReplicaState::Damaged, ReplicaState::Unreplayable]);
        later.retain(|replica| self.is_later(replica, survivor));
        if !later.is_empty() {
            self.add_remark(explained(
                format!("the log on {host} is outdated"),
                format!(
                    "What is left on {} is newer, and so may a backup be",
                    host_list(&later)
                ),
            ));
            self.lacks_end = TriageAnswer::Yes;
        } else if history.is_none_or(|history| history.end_may_be_lost) {
            self.lacks_end = TriageAnswer::Unsure;
        }
    }

    /// Warns about excluded hosts that may have newer entries.
    fn warn_about_excluded(&mut self) {
        let excluded = self.evidence.excluded.join(", ");
        if !excluded.is_empty() {
            let text = format!(
                "{excluded} is excluded, and may have newer entries: power it on first, if you can"
            );
            self.add_reason(text, vec![EvidencePointer::new("left-out")]);
        }
    }
}
