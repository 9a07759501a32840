//! Finds positions that every replica has lost.

use super::judge::{VerdictBuilder, pointers};
use super::model::{LogDecision, explained};
use super::replica_state::ReplicaState;
use crate::replog::positions::{PositionSpan, describe_counted, subtract_from_all, union};

/// No leader writes position 0.
const NEVER_WRITTEN: PositionSpan = PositionSpan::single(0);

impl VerdictBuilder<'_> {
    /// Returns positions that no replica has, although all have later ones. A leader writes positions in order,
    /// each to a quorum, so these were written and then lost.
    pub fn positions_lost_everywhere(&self) -> Vec<PositionSpan> {
        if self.count(ReplicaState::Unknown) > 0 {
            return Vec::new();
        }
        let mut holes = self
            .summaries(ReplicaState::Good)
            .map(|summary| &summary.mesos_view.hole_spans);
        let Some(mut common) = holes.next().cloned() else {
            return Vec::new();
        };
        for other in holes {
            common = subtract_from_all(&common, &subtract_from_all(&common, other));
        }
        let mut not_lost = vec![NEVER_WRITTEN];
        not_lost.extend(&self.evidence.accepted_losses);
        for summary in self
            .evidence
            .replicas
            .iter()
            .flat_map(|replica| &replica.summary)
        {
            not_lost.extend(&summary.salvage.learned_spans);
        }
        subtract_from_all(&common, &union(not_lost))
    }

    /// Decides what to do if every replica opens, but all lost the same positions.
    pub fn decide_lost_everywhere(&mut self, lost: &[PositionSpan]) -> LogDecision {
        let text = explained(
            format!(
                "{} missing on every replica, although all have later ones: this data is lost",
                describe_counted(lost)
            ),
            "A scheduler starts without it and reports no error. Back up the log directories first: the rest may \
                 be newer than the backup",
        );
        let good = self.good_replicas();
        self.add_decisive_reason(text, pointers(&good, "holes", lost));
        self.require_backup(&good);
        LogDecision::Reinitialize
    }
}
