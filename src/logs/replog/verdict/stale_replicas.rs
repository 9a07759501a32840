//! Finds replicas that were down during a restore of the others, and says what they can do and how to repair them.

use super::Replica;
use super::replica_state::{ReplicaState, state_of};
use crate::replog::Summary;
use crate::replog::stale::{Older, older};

/// A replica that is, or may be, older than the restore.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OldReplica {
    pub host: String,
    /// The situation, and what the replica can do.
    pub is: String,
    /// The repair.
    pub remedy: &'static str,
    /// True if it may only have been down for a while. It then catches up once its scheduler runs.
    pub may_catch_up: bool,
}

/// The repair of a replica that is older than a restore.
pub const OLD_REMEDY: &str = "Stop its scheduler, rename its log directory, do not initialize a new log, and start the scheduler: it copies the log from the others";

/// Returns the replicas that were down when the others were restored. This needs the whole group; one replica does not
/// show it.
pub fn older_than_restore(replicas: &[Replica], quorum: usize) -> Vec<OldReplica> {
    let replica_states: Vec<_> = replicas
        .iter()
        .map(|replica| (replica, state_of(replica)))
        .collect();
    aged(&replica_states, quorum)
}

pub(super) fn aged(replica_states: &[(&Replica, ReplicaState)], quorum: usize) -> Vec<OldReplica> {
    let mut stale = Vec::new();
    for (index, (replica, state)) in replica_states.iter().enumerate() {
        let others: Vec<&Summary> = replica_states
            .iter()
            .enumerate()
            .filter(|(other_index, (_, other))| {
                *other_index != index && *other == ReplicaState::Good
            })
            .filter_map(|(_, (other, _))| other.summary.as_ref())
            .collect();
        let readable = matches!(
            state,
            ReplicaState::Good | ReplicaState::Damaged | ReplicaState::CatchesUp
        );
        let Some(summary) = replica.summary.as_ref().filter(|_| readable) else {
            continue;
        };
        let Some(age) = older(summary, &others, quorum) else {
            continue;
        };
        let may_catch_up = age == Older::Unclear || replica.live && age == Older::Harmless;
        let (host, end) = (
            replica.host.clone(),
            summary.mesos_view.end.unwrap_or_default(),
        );
        let description = match age {
            Older::Dangerous => format!(
                "{host} is older than the restore, and does not have the restored state. At the next election, its old state can replace theirs, and Aurora then kills all tasks that were started since"
            ),
            Older::Behind => format!(
                "{host} ends at position {end}, long before the others begin: its log is from before a restore, or it was down for a long time. If it is elected, it fills the positions between them one by one, and Aurora is down meanwhile"
            ),
            Older::Unclear => format!("{host} ends at position {end}, before the others begin"),
            Older::Harmless => format!(
                "{host} is older than the restore, and cannot bring its state back: it ends at position {end}, before the others begin"
            ),
        };
        stale.push(OldReplica {
            host,
            is: description,
            remedy: OLD_REMEDY,
            may_catch_up,
        });
    }
    stale
}
