//! Decides what happens to one task, according to Aurora's rules.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::mesos::state::TaskState;
use crate::types::ScheduleStatus;

/// The fate of a task after a restore.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Fate {
    /// Running, but not in the backup: killed.
    Killed,
    /// Running, but ended in the backup: killed.
    EndedInBackup,
    /// Running, but KILLING in the backup: killed and not restarted.
    Killing,
    /// Running, but RESTARTING, PREEMPTING or DRAINING in the backup: killed and restarted.
    Replaced,
    /// Running, but ASSIGNED in the backup: kept if its status arrives in time.
    Assigned,
    /// Running in the backup, but gone: lost, and restarted as a new task.
    Restarted,
    /// PARTITIONED in the backup, and gone: restarted if its policy says so.
    PartitionedGone,
    /// Ended while no scheduler was there.
    EndedMeanwhile,
    /// Running, but waiting in the backup: continues as an orphan until a later reconciliation kills it.
    PendingRuns,
    /// Waiting in the backup, and not running: will be scheduled.
    Pending,
    /// Running in a framework that the restored scheduler does not have.
    Orphaned,
    /// In the backup, but the scheduler could not register: nothing happens.
    Stuck,
    /// Already being killed.
    Ending,
    /// KILLING in the backup, and gone: marked as LOST, not restarted.
    KillingGone,
    /// On an unreachable agent.
    Unreachable,
    /// Unknown.
    Unknown,
    /// STARTING in the backup, and running: kept.
    Starting,
    /// PARTITIONED in the backup, and running: kept.
    PartitionedBack,
    /// In the backup, and running: kept.
    Kept,
    /// Ended in the backup, and not running.
    History,
}

impl Fate {
    /// Every fate, in the order of the declaration, which is also the display order.
    pub const ALL: [Self; 20] = [
        Self::Killed,
        Self::EndedInBackup,
        Self::Killing,
        Self::Replaced,
        Self::Assigned,
        Self::Restarted,
        Self::PartitionedGone,
        Self::EndedMeanwhile,
        Self::PendingRuns,
        Self::Pending,
        Self::Orphaned,
        Self::Stuck,
        Self::Ending,
        Self::KillingGone,
        Self::Unreachable,
        Self::Unknown,
        Self::Starting,
        Self::PartitionedBack,
        Self::Kept,
        Self::History,
    ];

    /// Returns its name in exports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Killed => "killed",
            Self::EndedInBackup => "ended-in-backup",
            Self::Killing => "killing",
            Self::Replaced => "replaced",
            Self::Assigned => "assigned",
            Self::Restarted => "restarted",
            Self::PartitionedGone => "partitioned-gone",
            Self::EndedMeanwhile => "ended-meanwhile",
            Self::PendingRuns => "pending-runs",
            Self::Pending => "pending",
            Self::Orphaned => "orphaned",
            Self::Stuck => "stuck",
            Self::Ending => "ending",
            Self::KillingGone => "killing-gone",
            Self::Unreachable => "unreachable",
            Self::Unknown => "unknown",
            Self::Starting => "starting",
            Self::PartitionedBack => "partitioned-back",
            Self::Kept => "kept",
            Self::History => "history",
        }
    }

    /// Describes the fate, to follow a number of tasks.
    pub fn words(self) -> &'static str {
        match self {
            Self::Killed => "running, but not in the backup: will be KILLED",
            Self::EndedInBackup => "running, but ended in the backup: will be KILLED",
            Self::Killing => "running, but KILLING in the backup: will be KILLED and not restarted",
            Self::Replaced => {
                "running, but RESTARTING, PREEMPTING or DRAINING in the backup: after 5 minutes marked as LOST, \
                 KILLED, and replaced by a new task"
            }
            Self::Assigned => {
                "running, but ASSIGNED in the backup: kept if their status arrives within 5 minutes of the start \
                 (the first explicit reconciliation asks after 1 minute), otherwise marked as LOST, KILLED and \
                 restarted"
            }
            Self::Restarted => {
                "running in the backup, but gone: marked as LOST, and restarted as new tasks"
            }
            Self::PartitionedGone => {
                "PARTITIONED in the backup, and gone: restarted if their partition policy says so"
            }
            Self::EndedMeanwhile => {
                "ended while no scheduler was there: the scheduler notices it, and restarts services"
            }
            Self::PendingRuns => {
                "running, but waiting in the backup: the scheduler starts each one again, Mesos refuses the \
                 duplicate id, and the scheduler starts a new task. The old one runs until a later reconciliation, \
                 and is then KILLED"
            }
            Self::Pending => "waiting in the backup, and not running: will be scheduled",
            Self::Orphaned => {
                "running in a framework that the restored scheduler does not have: continue without a scheduler"
            }
            Self::Stuck => {
                "in the backup, but a restored scheduler could not register: nothing happens to them"
            }
            Self::Ending => "already being killed",
            Self::KillingGone => "KILLING in the backup, and gone: marked as LOST, not restarted",
            Self::Unreachable => "on unreachable agents: unknown until the agents are back",
            Self::Unknown => "unknown",
            Self::Starting => "STARTING in the backup, and running: kept",
            Self::PartitionedBack => "PARTITIONED in the backup, and running: kept",
            Self::Kept => "in the backup, and running: kept",
            Self::History => "ended in the backup, and not running",
        }
    }

    /// Returns whether a running process ends because of the restore.
    pub fn kills(self) -> bool {
        matches!(
            self,
            Self::Killed | Self::EndedInBackup | Self::Killing | Self::Replaced
        )
    }

    /// Returns whether a new task starts because of the restore.
    pub fn starts(self) -> bool {
        matches!(self, Self::Replaced | Self::Restarted | Self::Pending)
    }

    /// Returns whether the task continues, and the scheduler manages it.
    pub fn keeps(self) -> bool {
        matches!(self, Self::Starting | Self::PartitionedBack | Self::Kept)
    }

    /// Returns whether the fate is unknown.
    pub fn is_unknown(self) -> bool {
        matches!(self, Self::Unreachable | Self::Unknown)
    }

    /// Returns whether exports list such tasks one by one: something happens to them, or their fate is unknown.
    pub fn is_listed(self) -> bool {
        !self.keeps() && self != Self::History
    }
}

/// Whether a task is running, according to the live side.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Truth {
    /// Running, or starting.
    Runs,
    /// Being killed.
    Ending,
    /// On an unreachable agent.
    Unreachable,
    /// Ended, but no scheduler has acknowledged it.
    Ended,
    Gone,
    Unknown,
}

impl Truth {
    /// Returns whether its process may be running.
    pub(super) fn is_alive(self) -> bool {
        matches!(self, Self::Runs | Self::Ending | Self::Unreachable)
    }
}

impl From<TaskState> for Truth {
    fn from(state: TaskState) -> Self {
        match state {
            TaskState::Staging | TaskState::Starting | TaskState::Running => Self::Runs,
            TaskState::Killing => Self::Ending,
            TaskState::Unreachable => Self::Unreachable,
            TaskState::Unknown | TaskState::Other => Self::Unknown,
            _ => Self::Ended,
        }
    }
}

/// Returns what happens to a task, from its state in the backup (`None`: not in it) and from whether it runs.
/// Assumes that the restored scheduler has the task's framework. `None` if there is no such task.
pub fn fate(in_backup: Option<ScheduleStatus>, live: Truth) -> Option<Fate> {
    let Some(status) = in_backup else {
        return match live {
            Truth::Runs => Some(Fate::Killed),
            Truth::Ending => Some(Fate::Ending),
            Truth::Unreachable => Some(Fate::Unreachable),
            Truth::Unknown => Some(Fate::Unknown),
            Truth::Ended | Truth::Gone => None,
        };
    };
    Some(match live {
        Truth::Runs => runs(status),
        Truth::Gone => gone(status),
        Truth::Ended if status.is_terminal() => Fate::History,
        Truth::Ended => match gone(status) {
            // The end matters only if the scheduler believes that the task was launched.
            fate @ (Fate::Pending | Fate::KillingGone | Fate::Unknown) => fate,
            _ => Fate::EndedMeanwhile,
        },
        Truth::Ending => Fate::Ending,
        Truth::Unreachable => Fate::Unreachable,
        Truth::Unknown if status.is_terminal() => Fate::History,
        Truth::Unknown => Fate::Unknown,
    })
}

fn runs(status: ScheduleStatus) -> Fate {
    match status {
        ScheduleStatus::Running => Fate::Kept,
        ScheduleStatus::Starting => Fate::Starting,
        ScheduleStatus::Partitioned => Fate::PartitionedBack,
        ScheduleStatus::Assigned => Fate::Assigned,
        ScheduleStatus::Restarting | ScheduleStatus::Preempting | ScheduleStatus::Draining => {
            Fate::Replaced
        }
        ScheduleStatus::Killing => Fate::Killing,
        ScheduleStatus::Init | ScheduleStatus::Pending | ScheduleStatus::Throttled => {
            Fate::PendingRuns
        }
        _ if status.is_terminal() => Fate::EndedInBackup,
        _ => Fate::Unknown,
    }
}

fn gone(status: ScheduleStatus) -> Fate {
    match status {
        ScheduleStatus::Partitioned => Fate::PartitionedGone,
        ScheduleStatus::Killing => Fate::KillingGone,
        ScheduleStatus::Init | ScheduleStatus::Pending | ScheduleStatus::Throttled => Fate::Pending,
        _ if status.is_slave_assigned() => Fate::Restarted,
        _ if status.is_terminal() => Fate::History,
        _ => Fate::Unknown,
    }
}
