//! Why an action failed, or a check did not pass. The session and the views decide on this, never on a message.

use serde::{Deserialize, Serialize};

use runbook::{kind::WayPast, model::HostName};

/// A cause that somebody can act on. Other failures have only their message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// This host does not answer, so nothing was done. It need not be the host of the action: a guard can ask all hosts.
    HostUnreachable {
        host: HostName,
    },
    /// A service runs that has to be stopped.
    ServiceRuns {
        host: HostName,
        service: String,
    },
    /// The action was cut off, and a check has shown that it has not happened.
    Interrupted,
    /// What a guard had checked was no longer true at the moment of the change, so nothing was done.
    ChangedSinceGuard,
    IgnoresStop,
    /// Programs that later steps need are not installed.
    MissingPrograms,
    /// Later steps would fail, but each of them has a way past it.
    LaterSteps {
        ways: Vec<WayPast>,
    },
    /// The service would not start on these hosts.
    CannotStart {
        service: String,
        hosts: Vec<HostName>,
        /// True if the cluster works without them.
        others_suffice: bool,
    },
    /// The answers file's limit does not allow it.
    AboveLimit,
    LoginRefused,
    DiskFull,
    PermissionDenied,
    /// A file that was chosen, such as a backup, cannot be used.
    UnusableFile,
    /// The program uses another directory than the inventory names.
    WrongDirectory,
    /// There was no answer within this time.
    TimeLimit {
        ms: u64,
    },
    /// A service has ended at its start. The message has its own error.
    StartFailed {
        /// False while its supervisor may still bring it up.
        is_final: bool,
    },
    /// A restart has failed for a service that did not run before.
    WasStopped,
    /// An undo has run, but a gate of its step has not passed afterwards.
    NotBackAfterUndo,
    /// A service is not up yet, but its start makes progress.
    StillStarting,
    /// A check had no result, for another reason.
    NoResult,
}

impl Cause {
    /// True if nothing is known about what the check asked.
    pub fn leaves_unknown(&self) -> bool {
        matches!(
            self,
            Self::HostUnreachable { .. } | Self::TimeLimit { .. } | Self::NoResult
        )
    }

    /// The hosts that the session can do without, as a way past this cause.
    pub fn dispensable_hosts(&self) -> &[HostName] {
        match self {
            Self::CannotStart {
                hosts,
                others_suffice: true,
                ..
            } => hosts,
            _ => &[],
        }
    }

    pub fn silent_host(&self) -> Option<&HostName> {
        match self {
            Self::HostUnreachable { host } => Some(host),
            _ => None,
        }
    }
}
