//! Detects replicas that belong to two different logs, so that they cannot show which state is right.

use super::judge::{VerdictBuilder, pointers};
use super::model::{VerdictReason, explained};
use super::replica_state::ReplicaState;

/// Maximum difference between the clocks of schedulers, in milliseconds.
const CLOCK_SKEW_MS_MAX: i64 = 60_000;

impl VerdictBuilder<'_> {
    /// Detects a replica with a newer state at an earlier or equal position, which no leader writes. It belongs
    /// to another log, whose data is lost if the others win an election.
    pub fn detect_two_logs(&mut self) -> bool {
        let good = self.replicas_in(&[ReplicaState::Good, ReplicaState::Diverged]);

        let pair = good.iter().find_map(|newer| {
            let own = newer.newest_snapshot().filter(|own| own.tasks > 0)?;
            let other = good.iter().find(|other| {
                other.newest_snapshot().is_some_and(|theirs| {
                    own.restored == theirs.restored
                        && own.positions.first <= theirs.positions.first
                        && own.timestamp_ms > theirs.timestamp_ms.map(|ms| ms + CLOCK_SKEW_MS_MAX)
                })
            })?;
            Some([*newer, *other])
        });
        let Some(both) = pair else { return false };
        let [new, old] = both.map(|replica| &replica.host);
        let text = explained(
            format!(
                "{new} has a newer state than {old}, but at an earlier position: these are two different logs"
            ),
            format!(
                "If the others win an election, what only {new} has is lost. Back up both log directories, and find \
                 out what was restored when"
            ),
        );
        self.add_decisive_reason(text, pointers(&both, VerdictReason::VALUES_DIFFER, &[]));
        self.require_backup(&both);
        true
    }
}
