//! Conditions that must still be met at the moment of a change.
//!
//! Time passes between a check and a change that depends on it: the service manager may restart the service, or
//! another tool may write the file. So the command that changes something tests the conditions again. It only
//! tests what was already checked, and undoes nothing.

use std::fmt::{self, Display, Formatter};

/// Maximum size of a pid file. Some servers write their directory or command line after the id.
pub const PID_FILE_BYTES_MAX: u64 = 16 * 1024;

/// One condition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Precondition {
    /// No process has this text in its command line, with spaces between arguments.
    NoProcessWith(String),
    /// The process in this pid file has ended, or the file does not exist.
    ProcessEnded(String),
    /// This file has this SHA-256, in hex.
    HasDigest(String, String),
    /// This path exists.
    Exists(String),
    /// This path does not exist.
    Absent(String),
}

impl Display for Precondition {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoProcessWith(text) => {
                write!(f, "a process with {text} in its command line is running")
            }
            Self::ProcessEnded(path) => write!(f, "the process whose id is in {path} is running"),
            Self::HasDigest(path, _) => write!(f, "{path} has changed"),
            Self::Exists(path) => write!(f, "{path} no longer exists"),
            Self::Absent(path) => write!(f, "{path} exists"),
        }
    }
}
