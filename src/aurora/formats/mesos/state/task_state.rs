//! The states of a task at the master.

/// State of a task, as in Mesos.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub enum TaskState {
    /// Sent to its agent.
    Staging,
    /// Being prepared by its agent.
    Starting,
    Running,
    /// Being killed; 1.0 and later.
    Killing,
    /// On an unreachable agent; 1.1 and later. Every task in `unreachable_tasks` has this state.
    Unreachable,
    /// Ended successfully.
    Finished,
    /// Ended with an error.
    Failed,
    Killed,
    Lost,
    /// Rejected.
    Error,
    /// Never reached its agent; 1.1 and later.
    Dropped,
    /// Its agent is gone for good; 1.1 and later.
    Gone,
    /// Given up by an operator; 1.1 and later.
    GoneByOperator,
    /// Unknown to the master; 1.1 and later.
    Unknown,
    /// A state that no release up to 1.6 has.
    #[default]
    Other,
}

impl TaskState {
    const NAMES: [(&'static str, Self); 14] = [
        ("TASK_STAGING", Self::Staging),
        ("TASK_STARTING", Self::Starting),
        ("TASK_RUNNING", Self::Running),
        ("TASK_KILLING", Self::Killing),
        ("TASK_UNREACHABLE", Self::Unreachable),
        ("TASK_FINISHED", Self::Finished),
        ("TASK_FAILED", Self::Failed),
        ("TASK_KILLED", Self::Killed),
        ("TASK_LOST", Self::Lost),
        ("TASK_ERROR", Self::Error),
        ("TASK_DROPPED", Self::Dropped),
        ("TASK_GONE", Self::Gone),
        ("TASK_GONE_BY_OPERATOR", Self::GoneByOperator),
        ("TASK_UNKNOWN", Self::Unknown),
    ];

    /// Parses the name of a state.
    pub fn from_name(name: &str) -> Self {
        Self::NAMES
            .iter()
            .find(|(known, _)| *known == name)
            .map_or(Self::Other, |(_, state)| *state)
    }

    /// Returns the name; empty for an unknown one.
    pub fn name(self) -> &'static str {
        Self::NAMES
            .iter()
            .find(|(_, state)| *state == self)
            .map_or("", |(name, _)| name)
    }

    /// Returns whether its process is running or starting, according to the master.
    pub fn is_alive(self) -> bool {
        matches!(
            self,
            Self::Staging | Self::Starting | Self::Running | Self::Killing | Self::Unreachable
        )
    }
}
