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
pub enum TaskFate {
    /// Running, but not in the backup: killed.
    Killed,
    /// Running, but ended in the backup: killed.
    EndedInBackup,
    /// Running, but KILLING in the backup: killed and not restarted.
    Killing,
    /// Running, but RESTARTING, PREEMPTING, DRAINING or for too long PARTITIONED in the backup: killed and
    /// restarted.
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

impl TaskFate {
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
    pub fn describe(self) -> &'static str {
        match self {
            Self::Killed => "running, but not in the backup: will be KILLED",
            Self::EndedInBackup => "running, but ended in the backup: will be KILLED",
            Self::Killing => {
                "running, but KILLING in the backup: will be KILLED about 15 seconds after the start, and not restarted"
            }
            Self::Replaced => {
                "running, but RESTARTING, PREEMPTING, DRAINING or for too long PARTITIONED in the backup: KILLED at the \
                 first explicit reconciliation (by default 1 minute after the start), and replaced by a new task"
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
            Self::Unreachable => {
                "on unreachable agents: may still run. When an agent is back, Aurora kills those that it does not \
                 know or has replaced"
            }
            Self::Unknown => "unknown",
            Self::Starting => "STARTING in the backup, and running: kept",
            Self::PartitionedBack => "PARTITIONED in the backup, and running: kept",
            Self::Kept => "in the backup, and running: kept",
            Self::History => "ended in the backup, and not running",
        }
    }

    /// Returns whether a running process ends because of the restore.
    pub fn is_killed(self) -> bool {
        matches!(
            self,
            Self::Killed | Self::EndedInBackup | Self::Killing | Self::Replaced
        )
    }

    /// Returns whether it is killed soon after the start, without waiting for an implicit reconciliation.
    pub fn is_killed_early(self) -> bool {
        matches!(self, Self::Killing | Self::Replaced)
    }

    /// Returns whether a new task starts because of the restore.
    pub fn starts_new_task(self) -> bool {
        matches!(self, Self::Replaced | Self::Restarted | Self::Pending)
    }

    /// Returns whether the task continues, and the scheduler manages it.
    pub fn is_kept(self) -> bool {
        matches!(self, Self::Starting | Self::PartitionedBack | Self::Kept)
    }

    /// Returns whether the fate is unknown.
    pub fn is_unknown(self) -> bool {
        matches!(self, Self::Unreachable | Self::Unknown)
    }

    /// Returns whether exports list such tasks one by one: something happens to them, or their fate is unknown.
    pub fn is_listed(self) -> bool {
        !self.is_kept() && self != Self::History
    }
}

/// Whether a task is running, according to the live side.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LiveStatus {
    /// Running, or starting.
    Running,
    /// Being killed.
    Ending,
    /// On an unreachable agent.
    Unreachable,
    /// Ended, but no scheduler has acknowledged it.
    Ended,
    Gone,
    Unknown,
}

impl LiveStatus {
    /// Returns whether its process may be running.
    pub(super) fn is_alive(self) -> bool {
        matches!(self, Self::Running | Self::Ending | Self::Unreachable)
    }
}

impl From<TaskState> for LiveStatus {
    fn from(state: TaskState) -> Self {
        match state {
            TaskState::Staging | TaskState::Starting | TaskState::Running => Self::Running,
            TaskState::Killing => Self::Ending,
            TaskState::Unreachable => Self::Unreachable,
            TaskState::Unknown | TaskState::Other => Self::Unknown,
            _ => Self::Ended,
        }
    }
}

/// Returns what happens to a task, from its state in the backup (`None`: not in it) and from whether it runs.
/// Assumes that the restored scheduler has the task's framework. `None` if there is no such task.
pub fn fate(in_backup: Option<ScheduleStatus>, live: LiveStatus) -> Option<TaskFate> {
    let Some(status) = in_backup else {
        return match live {
            LiveStatus::Running => Some(TaskFate::Killed),
            LiveStatus::Ending => Some(TaskFate::Ending),
            LiveStatus::Unreachable => Some(TaskFate::Unreachable),
            LiveStatus::Unknown => Some(TaskFate::Unknown),
            LiveStatus::Ended | LiveStatus::Gone => None,
        };
    };
    Some(match live {
        LiveStatus::Running => fate_if_running(status),
        LiveStatus::Gone => fate_if_gone(status),
        LiveStatus::Ended if status.is_terminal() => TaskFate::History,
        LiveStatus::Ended => match fate_if_gone(status) {
            // The end matters only if the scheduler believes that the task was launched.
            fate @ (TaskFate::Pending | TaskFate::KillingGone | TaskFate::Unknown) => fate,
            _ => TaskFate::EndedMeanwhile,
        },
        LiveStatus::Ending => TaskFate::Ending,
        LiveStatus::Unreachable => TaskFate::Unreachable,
        LiveStatus::Unknown if status.is_terminal() => TaskFate::History,
        LiveStatus::Unknown => TaskFate::Unknown,
    })
}

fn fate_if_running(status: ScheduleStatus) -> TaskFate {
    match status {
        ScheduleStatus::Running => TaskFate::Kept,
        ScheduleStatus::Starting => TaskFate::Starting,
        ScheduleStatus::Partitioned => TaskFate::PartitionedBack,
        ScheduleStatus::Assigned => TaskFate::Assigned,
        ScheduleStatus::Restarting | ScheduleStatus::Preempting | ScheduleStatus::Draining => {
            TaskFate::Replaced
        }
        ScheduleStatus::Killing => TaskFate::Killing,
        ScheduleStatus::Init | ScheduleStatus::Pending | ScheduleStatus::Throttled => {
            TaskFate::PendingRuns
        }
        _ if status.is_terminal() => TaskFate::EndedInBackup,
        _ => TaskFate::Unknown,
    }
}

fn fate_if_gone(status: ScheduleStatus) -> TaskFate {
    match status {
        ScheduleStatus::Partitioned => TaskFate::PartitionedGone,
        ScheduleStatus::Killing => TaskFate::KillingGone,
        ScheduleStatus::Init | ScheduleStatus::Pending | ScheduleStatus::Throttled => {
            TaskFate::Pending
        }
        _ if status.is_slave_assigned() => TaskFate::Restarted,
        _ if status.is_terminal() => TaskFate::History,
        _ => TaskFate::Unknown,
    }
}
