//! Finds data that is still in the files, although no replica would load it: a new log can be built from it.

use super::judge::{VerdictBuilder, host_list};
use super::model::{EvidencePointer, LogDecision, VerdictReason};
use super::replica_state::{ReplicaState, files_missing_everywhere};
use crate::replog::positions::{
    PositionSpan, describe_counted, describe_spans, subtract_from_all, union,
};

impl VerdictBuilder<'_> {
    /// Returns all positions that can be read on any replica of this log.
    pub fn readable_positions(&self) -> Vec<PositionSpan> {
        let of_this_log = self.replica_states.iter().filter(|(_, state)| {
            !matches!(
                state,
                ReplicaState::Diverged
                    | ReplicaState::Stale
                    | ReplicaState::Blank
                    | ReplicaState::Unknown
            )
        });
        let summaries = of_this_log.filter_map(|(replica, _)| replica.summary.as_ref());
        union(
            summaries
                .flat_map(|summary| summary.salvage.learned_spans.clone())
                .collect(),
        )
    }

    /// Returns which of these positions cannot be read anywhere.
    pub fn unreadable_positions(&self, spans: &[PositionSpan]) -> Vec<PositionSpan> {
        subtract_from_all(spans, &self.readable_positions())
    }

    /// Decides to build a new log if no quorum is good, but damaged replicas still have a state. The replica
    /// with the highest end is the base.
    pub fn decide_rebuild(&mut self) -> Option<LogDecision> {
        let (damaged, salvages): (Vec<_>, Vec<_>) = self
            .replicas_in(&[ReplicaState::Damaged])
            .into_iter()
            .filter_map(|replica| Some((replica, &replica.summary.as_ref()?.salvage)))
            .filter(|(_, salvage)| salvage.has_state())
            .unzip();
        let (best, salvage) = damaged
            .iter()
            .zip(salvages)
            .max_by_key(|(_, salvage)| salvage.end)?;
        let begin = salvage.begin.unwrap_or(0);
        let range = PositionSpan::new(begin, salvage.end.unwrap_or(begin));
        let (hosts, missing) = (host_list(&damaged), self.unreadable_positions(&[range]));
        let except = if missing.is_empty() {
            String::new()
        } else {
            format!(", except {}", describe_spans(&missing))
        };
        let text = format!(
            "the data still exists: no replica can start with it, but the files on {hosts} contain positions \
             {range}{except}. Build a new log from them, and do not initialize an empty one"
        );
        self.require_backup(&damaged);
        if let Some(files) = files_missing_everywhere(self.evidence) {
            self.missing.push(format!(
                "{files}: missing in every directory. If these are copies, copy the complete directories"
            ));
        }
        self.lost_positions = missing;
        self.warn_about_excluded();
        Some(self.decide_survivor(best, text, VerdictReason::REBUILD, &[range]))
    }

    /// Returns whether a damaged replica has a complete state that begins after the end of every good one.
    pub fn has_damaged_state_after(&self, end: u64) -> bool {
        let mut salvages = self
            .summaries(ReplicaState::Damaged)
            .map(|summary| &summary.salvage);
        salvages.any(|salvage| salvage.has_state() && salvage.begin > Some(end.saturating_add(1)))
    }

    /// Returns the highest position that damaged replicas ever had.
    fn highest_damaged_position(&self) -> Option<u64> {
        let ends = self.summaries(ReplicaState::Damaged).flat_map(|summary| {
            let lost = summary
                .findings
                .iter()
                .flat_map(|finding| &finding.positions)
                .map(|span| span.last);
            lost.chain(summary.salvage.end)
        });
        ends.max()
    }

    /// Describes what the damaged replicas had after the end of the good one, and whether it can still be read.
    pub fn report_positions_after(&mut self, last: u64) -> Option<String> {
        let reached = self
            .highest_damaged_position()
            .filter(|reached| *reached > last)?;
        let lost = self.unreadable_positions(&[PositionSpan::new(last + 1, reached)]);
        let between = if lost.is_empty() {
            "the entries between can still be read on the others".to_owned()
        } else {
            format!(
                "{} cannot be read anywhere, and a backup may be newer",
                describe_counted(&lost)
            )
        };
        self.lost_positions.extend(lost);
        Some(format!(
            "The others had reached position {reached}, but this one ends at {last}: {between}"
        ))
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
