//! Errors of the practice cluster.

use std::path::{Path, PathBuf};

/// An error of the practice cluster: what was being done, to what.
#[derive(Debug, thiserror::Error)]
pub enum PracticeError {
    /// An operation on a file failed.
    #[error("{operation} {path}: {source}")]
    Io {
        operation: &'static str,
        path: PathBuf,
        source: std::io::Error,
    },
    /// No scenario has this name.
    #[error("unknown scenario {0:?}; `firstlight practice --list` names them")]
    UnknownScenario(String),
    /// A number of schedulers outside the limits.
    #[error("{0} schedulers are not possible: choose 1 to {max}", max = crate::SCHEDULERS_MAX)]
    SchedulerCount(usize),
    /// Too few schedulers for one of them to be dead.
    #[error("this scenario has a dead host, and needs 3 schedulers or more, not {0}")]
    DeadHost(usize),
    /// The speed is outside the limits.
    #[error("a speed of {0} is not possible: choose 1 to 10000")]
    Speed(f64),
    /// A name that cannot be a directory.
    #[error("{0:?} cannot be the name of a practice cluster: use letters, digits and dashes")]
    Name(String),
    /// The files of a cluster cannot name this directory.
    #[error(
        "the path of a practice cluster cannot have `{{{{` or a control character, but it is {0:?}: choose another --dir"
    )]
    OddPath(PathBuf),
    /// A running cluster uses the directory.
    #[error(
        "{0} holds a practice cluster that still runs; leave the wizard that is open over it, or stop it with `firstlight practice down --dir {word}`", word = crate::files::quoted(.0)
    )]
    StillRunning(PathBuf),
    /// The directory contains other files.
    #[error("{0} is not empty, and is no practice cluster: choose another directory")]
    NotACluster(PathBuf),
    /// There is no cluster there.
    #[error("there is no practice cluster in {0}: start one with `firstlight practice up`")]
    NoCluster(PathBuf),
    /// A JSON file of the cluster cannot be parsed.
    #[error("cannot read {path}, the record of the practice cluster: {why}")]
    UnreadableRecord { path: PathBuf, why: String },
    /// A process did not start.
    #[error("{what} has ended, or did not start within {seconds} s: see its log, {log}")]
    StartFailed {
        what: String,
        /// How long Firstlight waited.
        seconds: u64,
        log: PathBuf,
    },
    /// The supervisor refused or could not be asked.
    #[error("supervisor of the practice cluster: {0}")]
    Control(String),
    /// A call to ZooKeeper failed.
    #[error("{operation} in the practice cluster's ZooKeeper: {why}")]
    ZooKeeper {
        operation: &'static str,
        why: String,
    },
    /// An operation on the replicated log failed.
    #[error("{operation} the replicated log {path}: {why}")]
    Log {
        operation: &'static str,
        path: PathBuf,
        /// The message of the store.
        why: String,
    },
    /// A value cannot be encoded as JSON.
    #[error("encoding {what}: {why}")]
    Encode { what: &'static str, why: String },
}

pub type Result<T, E = PracticeError> = std::result::Result<T, E>;

/// Adds the operation and its path to an error of the system.
pub trait IoContext<T> {
    fn context(self, operation: &'static str, path: impl Into<PathBuf>) -> Result<T>;
}

impl<T> IoContext<T> for std::io::Result<T> {
    fn context(self, operation: &'static str, path: impl Into<PathBuf>) -> Result<T> {
        self.map_err(|source| PracticeError::Io {
            operation,
            path: path.into(),
            source,
        })
    }
}

impl PracticeError {
    pub(crate) fn log(operation: &'static str, path: &Path, why: impl ToString) -> Self {
        Self::Log {
            operation,
            path: path.to_owned(),
            why: why.to_string(),
        }
    }
}
