//! The table of exit codes. Scripts rely on it: a number, once given, keeps its meaning.

/// How a command ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exit {
    /// Success.
    Done = 0,
    /// A bug in Firstlight, or an error without a code of its own.
    Bug = 1,
    /// The command line is wrong.
    Usage = 2,
    /// A runbook, an inventory, an answers file or another input is wrong.
    BadInput = 3,
    /// An answer or a confirmation is missing, or does not fit.
    MissingAnswer = 4,
    /// A check did not pass within its time.
    Blocked = 5,
    /// The result of an action is unknown.
    InDoubt = 6,
    /// An action failed.
    Failed = 7,
    /// The session's journal is damaged, in use by another process, or cannot be written.
    Journal = 8,
    /// The procedure ended early, by decision.
    EndedEarly = 9,
    /// The session was aborted, and its changes were undone.
    Abandoned = 10,
    /// You left before the end; the session can be resumed.
    Left = 11,
    /// A backup can be read, but must not be restored.
    UnusableBackup = 12,
    /// A backup or log cannot be read completely.
    Unreadable = 13,
    /// Two things that were compared differ.
    Differs = 14,
    /// Restoring the backup would kill running tasks.
    KillsTasks = 15,
    /// The answer is unknown.
    Unknown = 16,
    /// A replica's log is damaged, does not open, or does not vote.
    BadReplica = 17,
    /// The replicated log is lost and has to be reinitialized on all replicas.
    Reinitialize = 18,
    /// Too few replicas are good, but the log can be recovered.
    Survivor = 19,
    /// A quorum of replicas is good, and one or more others are bad.
    QuorumIntact = 20,
    /// The replicated log is healthy, and something else is wrong.
    LogHealthy = 21,
    /// A health check or a dry run found something to fix.
    Unhealthy = 22,
    /// The session is over, but its cluster is not fully up.
    NotServing = 23,
}

impl Exit {
    /// Every code in order, with its meaning in at most 74 characters.
    pub const ALL: [(Self, &str); 24] = [
        (Self::Done, "done"),
        (
            Self::Bug,
            "a bug in Firstlight, or an error without its own code",
        ),
        (Self::Usage, "the command line is wrong"),
        (
            Self::BadInput,
            "a runbook, an inventory, an answers file or another input is wrong",
        ),
        (
            Self::MissingAnswer,
            "an answer or a confirmation is missing, or does not fit",
        ),
        (Self::Blocked, "a check did not pass within its time"),
        (Self::InDoubt, "the result of an action is unknown"),
        (Self::Failed, "an action failed"),
        (
            Self::Journal,
            "the journal is damaged, in use by another process, or cannot be written",
        ),
        (
            Self::EndedEarly,
            "ended without a restore: you stopped, or the log was recovered",
        ),
        (
            Self::Abandoned,
            "the session was aborted, and its changes were undone",
        ),
        (
            Self::Left,
            "you left before the end: `firstlight resume` continues",
        ),
        (
            Self::UnusableBackup,
            "a backup can be read, but must not be restored",
        ),
        (
            Self::Unreadable,
            "a file is cut off, missing or not readable, or is no backup or log",
        ),
        (Self::Differs, "the compared things differ"),
        (
            Self::KillsTasks,
            "restoring the backup would kill running tasks",
        ),
        (
            Self::Unknown,
            "unknown: a server does not answer, or a file cannot be read",
        ),
        (
            Self::BadReplica,
            "a replica's log is damaged, does not open, or does not vote",
        ),
        (
            Self::Reinitialize,
            "the replicated log is lost: reinitialize it on all replicas",
        ),
        (
            Self::Survivor,
            "the log can be recovered from what is left: initialize no replica",
        ),
        (
            Self::QuorumIntact,
            "a quorum is good: rename the bad replica's log directory, initialize none",
        ),
        (
            Self::LogHealthy,
            "the log is healthy: check Mesos, the registration and ZooKeeper",
        ),
        (
            Self::Unhealthy,
            "a health check or a dry run found something to fix",
        ),
        (
            Self::NotServing,
            "the session is over, but the cluster is not fully up",
        ),
    ];

    pub fn code(self) -> u8 {
        self as u8
    }

    pub fn meaning(self) -> &'static str {
        Self::ALL
            .get(self as usize)
            .map_or("", |(_, meaning)| meaning)
    }

    /// Lists codes and their meanings for `--help`, one per line.
    pub fn help_table(codes: &[(Self, &str)]) -> String {
        let lines = codes
            .iter()
            .map(|(exit, meaning)| format!("  {:>2}  {meaning}\n", exit.code()));
        format!("Exit codes:\n{}", lines.collect::<String>())
    }
}

/// An error with its own exit code.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub struct ExitError {
    /// The exit code.
    pub exit: Exit,
    /// The problem, and what to do next.
    pub message: String,
}

impl ExitError {
    pub fn new(exit: Exit, why: impl Into<String>) -> Self {
        Self {
            exit,
            message: why.into(),
        }
    }
}

impl Exit {
    /// Returns an error that ends the program with this code.
    pub fn error(self, why: impl Into<String>) -> anyhow::Error {
        ExitError::new(self, why).into()
    }
}

/// An error in a file or a value that the user gave.
pub fn bad_input(why: impl Into<String>) -> anyhow::Error {
    Exit::BadInput.error(why)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_is_in_the_order_of_the_codes() {
        for (index, (exit, _)) in Exit::ALL.into_iter().enumerate() {
            assert_eq!(usize::from(exit.code()), index);
        }
    }
}
