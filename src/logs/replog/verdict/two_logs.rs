//! Detects replicas that belong to two different logs, so that they cannot show which state is right.

use super::judge::{Weighing, pointers};
use super::model::Reason;
use super::replica_state::ReplicaState;

/// Maximum difference between the clocks of schedulers, in milliseconds.
const CLOCKS_MS: i64 = 60_000;

impl Weighing<'_> {
    /// Detects a replica with a newer state at an earlier or equal position, which no leader writes. It belongs
    /// to another log, whose data is lost if the others win an election.
    pub fn two_logs(&mut self) -> bool {
        let good = self.replicas_in(&[ReplicaState::Good, ReplicaState::Astray]);

        let pair = good.iter().find_map(|newer| {
            let own = newer.newest_snapshot().filter(|own| own.tasks > 0)?;
            let other = good.iter().find(|other| {
                other.newest_snapshot().is_some_and(|theirs| {
                    own.restored == theirs.restored
                        && own.positions.first <= theirs.positions.first
                        && own.timestamp_ms > theirs.timestamp_ms.map(|ms| ms + CLOCKS_MS)
                })
            })?;
            Some([*newer, *other])
        });
        let Some(both) = pair else { return false };
        let [new, old] = both.map(|replica| &replica.host);
        let text = format!(
            "{new} has a newer state than {old}, but at an earlier position: these are two different logs. If the \
             others win an election, what only {new} has is lost. Back up both log directories, and find out what \
             was restored when"
        );
        self.add_decisive_reason(text, pointers(&both, Reason::DIFFER, &[]));
        self.back_up(&both);
        true
    }
}
