//! Finds data that is still in the files, although no replica would load it: a new log can be built from it.

use super::judge::{Weighing, host_list};
use super::model::{Decision, Pointer, Reason};
use super::replica_state::{ReplicaState, lacking};
use crate::replog::positions::{Span, counted, describe, subtract_from_all, union};

impl Weighing<'_> {
    /// Returns all positions that can be read on any replica of this log.
    pub fn readable(&self) -> Vec<Span> {
        let of_this_log = self.replica_states.iter().filter(|(_, state)| {
            !matches!(
                state,
                ReplicaState::Astray
                    | ReplicaState::Old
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
    pub fn unreadable(&self, spans: &[Span]) -> Vec<Span> {
        subtract_from_all(spans, &self.readable())
    }

    /// Decides to build a new log if no quorum is good, but damaged replicas still have a state. The replica
    /// with the highest end is the base.
    pub fn rebuildable(&mut self) -> Option<Decision> {
        let (damaged, salvages): (Vec<_>, Vec<_>) = self
            .replicas_in(&[ReplicaState::Damaged])
            .into_iter()
            .filter_map(|replica| Some((replica, &replica.summary.as_ref()?.salvage)))
            .filter(|(_, salvage)| salvage.holds_state())
            .unzip();
        let (best, salvage) = damaged
            .iter()
            .zip(salvages)
            .max_by_key(|(_, salvage)| salvage.end)?;
        let begin = salvage.begin.unwrap_or(0);
        let range = Span::new(begin, salvage.end.unwrap_or(begin));
        let (hosts, missing) = (host_list(&damaged), self.unreadable(&[range]));
        let except = if missing.is_empty() {
            String::new()
        } else {
            format!(", except {}", describe(&missing))
        };
        let text = format!(
            "the data still exists: no replica can start with it, but the files on {hosts} contain positions \
             {range}{except}. Build a new log from them, and do not initialize an empty one"
        );
        self.back_up(&damaged);
        if let Some(files) = lacking(self.evidence) {
            self.missing.push(format!(
                "{files}: missing in every directory. If these are copies, copy the complete directories"
            ));
        }
        self.lacks = missing;
        self.may_be_elsewhere();
        Some(self.keep_copy(best, text, Reason::REBUILD, &[range]))
    }

    /// Returns whether a damaged replica has a complete state that begins after the end of every good one.
    pub fn is_newer_damaged(&self, end: u64) -> bool {
        let mut salvages = self
            .summaries(ReplicaState::Damaged)
            .map(|summary| &summary.salvage);
        salvages.any(|salvage| salvage.holds_state() && salvage.begin > Some(end.saturating_add(1)))
    }

    /// Returns the highest position that damaged replicas ever had.
    fn reached(&self) -> Option<u64> {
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
    pub fn beyond(&mut self, last: u64) -> Option<String> {
        let reached = self.reached().filter(|reached| *reached > last)?;
        let lost = self.unreadable(&[Span::new(last + 1, reached)]);
        let between = if lost.is_empty() {
            "the entries between can still be read on the others".to_owned()
        } else {
            format!(
                "{} cannot be read anywhere, and a backup may be newer",
                counted(&lost)
            )
        };
        self.lacks.extend(lost);
        Some(format!(
            "The others had reached position {reached}, but this one ends at {last}: {between}"
        ))
    }

    /// Warns about excluded hosts that may have newer entries.
    fn may_be_elsewhere(&mut self) {
        let excluded = self.evidence.left_out.join(", ");
        if !excluded.is_empty() {
            let text = format!(
                "{excluded} is excluded, and may have newer entries: power it on first, if you can"
            );
            self.add_reason(text, vec![Pointer::of("left-out")]);
        }
    }
}
