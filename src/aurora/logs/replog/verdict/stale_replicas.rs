//! Finds replicas that were down during a restore of the others, and says what they can do and how to repair them.

use super::ReplicaEvidence;
use super::replica_state::ReplicaState;
use crate::replog::ReplicaSummary;
use crate::replog::stale::{Staleness, staleness};

/// A replica that is, or may be, older than the restore.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StaleReplicaInfo {
    pub host: String,
    /// The situation, and what the replica can do.
    pub description: String,
    /// The repair.
    pub advice: &'static str,
    /// True if it may only have been down for a while. It then catches up once its scheduler runs.
    pub may_catch_up: bool,
    pub has_too_many_holes: bool,
}

/// The repair of a replica that is older than a restore.
pub const STALE_ADVICE: &str = "Stop its scheduler, rename its log directory, do not initialize a new log, and start the scheduler: it copies the log from the others";

/// Returns the replicas that were down when the others were restored. This needs the whole group; one replica does not
/// show it.
pub(super) fn stale_replicas(
    replica_states: &[(&ReplicaEvidence, ReplicaState)],
    quorum: usize,
) -> Vec<StaleReplicaInfo> {
    let mut stale = Vec::new();
    for (index, (replica, state)) in replica_states.iter().enumerate() {
        let others: Vec<&ReplicaSummary> = replica_states
            .iter()
            .enumerate()
            .filter(|(other_index, (_, other))| {
                *other_index != index && *other == ReplicaState::Good
            })
            .filter_map(|(_, (other, _))| other.summary.as_ref())
            .collect();
        let readable = matches!(
            state,
            ReplicaState::Good | ReplicaState::Damaged | ReplicaState::CatchingUp
        );
        let Some(summary) = replica
            .summary
            .as_ref()
            .filter(|_| *state != ReplicaState::Unknown)
        else {
            continue;
        };
        let Some(age) = staleness(summary, &others, quorum) else {
            continue;
        };
        let has_too_many_holes = matches!(age, Staleness::Holes(_));
        if !(readable || has_too_many_holes) {
            continue;
        }
        let may_catch_up =
            age == Staleness::Unclear || replica.is_running && age == Staleness::Harmless;
        let (host, end) = (
            replica.host.clone(),
            summary.mesos_view.end.unwrap_or_default(),
        );
        let description = match age {
            Staleness::Dangerous => format!(
                "{host} is older than the restore, and does not have the restored state. At the next election, its old state can replace theirs, and Aurora then kills all tasks that were started since"
            ),
            Staleness::Behind => format!(
                "{host} ends at position {end}, long before the others begin: its log is from before a restore, or it was down for a long time. If it is elected, it fills the positions between them one by one, and Aurora is down meanwhile"
            ),
            Staleness::Holes(holes) => format!(
                "{host} is older than the restore, or was down for long: it lacks {}. If it is elected, it fills them one by one, and Aurora is down meanwhile",
                text::words::count(holes, "position")
            ),
            Staleness::Unclear => format!("{host} ends at position {end}, before the others begin"),
            Staleness::Harmless => format!(
                "{host} is older than the restore, and cannot bring its state back: it ends at position {end}, before the others begin"
            ),
        };
        stale.push(StaleReplicaInfo {
            host,
            description,
            advice: STALE_ADVICE,
            may_catch_up,
            has_too_many_holes,
        });
    }
    stale
}
