//! Everything that can be done on a host.

use std::{
    fmt::{Debug, Display},
    sync::Arc,
    time::Duration,
};

use async_trait::async_trait;
use runbook::model::HostName;
use thiserror::Error;
use tokio::io::AsyncRead;

use crate::{
    Attributes, DiscardOutput, FileContent, HostIdentity, LockDir, OutputSink, Precondition,
    ProcessInfo, Run, RunResult, Stat, StopSignal, TreeEntry, WrittenFile, bytes::parse_number,
};

/// Reason why a file is not read.
pub(super) const NOT_A_FILE: &str = "not a regular file";
/// Reason why processes are not listed.
pub(super) const PROCESSES_HIDDEN: &str = "processes of other users are hidden from this user";

pub(crate) type Result<T, E = HostError> = std::result::Result<T, E>;

/// Why something could not be done on a host. Each message contains the path.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum HostError {
    /// The path does not exist.
    #[error("{0} does not exist")]
    NotFound(String),
    /// The user lacks the permission.
    #[error("cannot {operation} {path}: permission denied for this user ({why})")]
    Denied {
        operation: &'static str,
        path: String,
        /// The message of the host, which says what was denied.
        why: String,
    },
    /// The file is longer than the limit.
    #[error("{path} has {len} bytes; the limit is {limit}")]
    TooLarge {
        path: String,
        /// Size in bytes.
        len: u64,
        /// The limit in bytes.
        limit: u64,
    },
    /// A rename is only possible within one file system.
    #[error("{from} and {to} are not on the same file system")]
    OtherFileSystem {
        /// The old path.
        from: String,
        /// The new path.
        to: String,
    },
    /// The path exists and would be overwritten.
    #[error("{0} already exists")]
    AlreadyExists(String),
    /// This path must never be changed.
    #[error("refused to use {path:?}: {why}")]
    Refused { path: String, why: &'static str },
    /// The digest is wrong.
    #[error("{path} has SHA-256 {actual}, not {expected}")]
    DigestMismatch {
        path: String,
        expected: String,
        actual: String,
    },
    /// Somebody has changed it since it was read.
    #[error("someone else has just changed {0}, so it was not touched")]
    Changed(String),
    /// A condition of the change is no longer met.
    #[error("the safety check no longer passes: {0}")]
    PreconditionFailed(String),
    /// The host cannot be reached; nothing was requested.
    #[error("{why}{}", HostError::NOTHING_DONE)]
    Unreachable {
        /// The reason, and what to do about it.
        why: String,
    },
    /// The connection was lost before the answer: it is unknown whether it happened.
    #[error("{operation} {path}: {why}")]
    ConnectionLost {
        operation: &'static str,
        path: String,
        why: String,
    },
    /// Any other system error.
    #[error("cannot {operation} {path}: {why}")]
    Io {
        operation: &'static str,
        path: String,
        /// The message of the system.
        why: String,
    },
}

/// The result of an attempt to connect to a port.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PortState {
    /// The connection was accepted.
    Open,
    /// The connection was refused: nothing listens there.
    Refused,
    /// There was no answer, or the route is blocked.
    NoResponse(String),
    /// The attempt was not possible, so nothing is known.
    Unknown(String),
}

/// New content of a file.
#[derive(Debug, Clone, Copy)]
pub struct Replacement<'a> {
    /// The content that was read and must still be there; `None` if there was no file.
    pub old_content: Option<&'a [u8]>,
    pub new_content: &'a [u8],
    /// Owner and mode.
    pub attributes: &'a Attributes,
    /// Path for a copy of the old content.
    pub backup_path: Option<&'a str>,
}

/// The state of both paths before something is renamed.
#[derive(Debug, Clone)]
pub struct RenameSurvey {
    /// The file at the path; `None` if it does not exist.
    pub stat: Option<Stat>,
    /// Everything below it, or the file itself, as in [`Host::tree`].
    pub entries: Vec<TreeEntry>,
    /// The file at the destination.
    pub target: Option<Stat>,
    /// The entries next to the path; empty if they cannot be listed.
    pub siblings: Vec<TreeEntry>,
    /// Whether the path is a mount point, which cannot be renamed.
    pub is_mount_point: bool,
}

/// Describes where a file or directory is moved aside to.
#[derive(Debug, Clone, Copy)]
pub struct AsidePlan<'a> {
    /// The new path. For a mount point, this is a directory inside it: it receives all contents except what was
    /// moved there before.
    pub destination: &'a str,
    /// Path of the manifest, which is written before anything is moved.
    pub manifest_path: &'a str,
    pub manifest_text: &'a str,
    /// Owner and mode of the moved directory. Only its owner can read the manifest.
    pub attributes: &'a Attributes,
}

impl HostError {
    /// Ends the message of a request that never reached its host.
    pub const NOTHING_DONE: &str = "; nothing was done there";

    pub(crate) fn io(operation: &'static str, path: impl Display, why: impl Display) -> Self {
        Self::Io {
            operation,
            path: path.to_string(),
            why: why.to_string(),
        }
    }

    pub(crate) fn connection_lost(operation: &'static str, path: &str, why: impl Display) -> Self {
        Self::ConnectionLost {
            operation,
            path: path.to_owned(),
            why: why.to_string(),
        }
    }

    pub(crate) fn refused(path: &str, why: &'static str) -> Self {
        Self::Refused {
            path: path.to_owned(),
            why,
        }
    }

    pub(crate) fn unreachable(why: impl Display) -> Self {
        Self::Unreachable {
            why: why.to_string(),
        }
    }

    pub(crate) fn too_many_entries(path: impl Display, limit: usize) -> Self {
        Self::io("list", path, format!("more than {limit} names"))
    }
}

impl From<HostError> for String {
    /// Checks report the reason for an unknown result as text.
    fn from(error: HostError) -> Self {
        error.to_string()
    }
}

/// A machine. Every method has a limit, and none retries.
#[async_trait]
pub trait Host: Debug + Send + Sync {
    /// Returns the host's name in the inventory.
    fn name(&self) -> &HostName;

    /// True if the last attempt to reach it has failed. Sends nothing.
    fn is_silent(&self) -> bool {
        false
    }

    /// Returns which machine answers, and as which user.
    async fn identity(&self) -> Result<HostIdentity>;

    /// Returns the same host with conditions. The command of the first change tests them again, and changes
    /// nothing if one is no longer met. Later changes do not test them, because a partial action would be
    /// worse. `None` if this is not supported.
    fn with_guard(&self, _preconditions: Vec<Precondition>) -> Option<Arc<dyn Host>> {
        None
    }

    /// Returns the shell that streams whole directories, if this host has one.
    fn archiver(&self) -> Option<&crate::shell::ShellHost> {
        None
    }

    /// Returns the program on this machine that runs a script on the host, in this process's terminal.
    async fn terminal_program(&self, _script: &str) -> Result<Vec<String>> {
        Err(crate::transport::no_terminal())
    }

    /// Runs a program without a terminal in its own session, and passes its output to `output` while it runs.
    async fn exec(
        &self,
        run: &Run,
        output: &dyn OutputSink,
        stop: &StopSignal,
    ) -> Result<RunResult>;

    /// Returns the time on the host's clock in milliseconds, if it answers within this time.
    async fn now_ms(&self, time_limit: Duration) -> Option<i64> {
        let run = Run::from_args(&["date", "+%s"], time_limit);
        let result = self
            .exec(&run, &DiscardOutput, &StopSignal::never())
            .await
            .ok()?;
        parse_number::<i64>(&result.stdout)?.checked_mul(1000)
    }

    /// Sends a request to the copy of Firstlight on the host, to avoid transferring large files. `None` if no
    /// copy is used, and on this machine. Its progress messages go to `output`.
    async fn ask_helper(
        &self,
        _request: &[u8],
        _time_limit: Duration,
        _output: &dyn OutputSink,
        _stop: &StopSignal,
    ) -> Result<Option<Vec<u8>>> {
        Ok(None)
    }

    /// Reads a complete file of at most `limit` bytes.
    async fn read_file(&self, path: &str, limit: u64) -> Result<Vec<u8>>;

    /// Reads the last `limit` bytes of a file, starting at the beginning of a line; the whole file if it is
    /// shorter.
    async fn read_tail(&self, path: &str, limit: u64) -> Result<Vec<u8>>;

    /// Returns the file as a stream.
    async fn reader(&self, path: &str) -> Result<Box<dyn AsyncRead + Send + Unpin>>;

    /// Writes a file atomically: temporary name, sync, digest check, rename, and sync of the directory. `attributes`
    /// sets owner and mode. For a link, the target file is replaced.
    async fn write_atomic(
        &self,
        path: &str,
        source: &mut (dyn AsyncRead + Send + Unpin),
        attributes: &Attributes,
        sha256: Option<&str>,
    ) -> Result<WrittenFile>;

    /// Reads several files of at most `limit` bytes each, with their metadata, in one round trip; `None` for
    /// missing ones. Links are followed.
    async fn read_files(&self, paths: &[&str], limit: u64) -> Result<Vec<Option<FileContent>>>;

    /// Replaces a file's content like [`Host::write_atomic`], but only if it is still as it was read. Saves the
    /// old content first if requested, and reads the new content back.
    async fn replace(&self, path: &str, replacement: &Replacement<'_>) -> Result<()>;

    /// Returns the metadata of a path without following links; `None` if it does not exist.
    async fn stat(&self, path: &str) -> Result<Option<Stat>>;

    /// Lists a directory, sorted by name. More than `limit` entries are an error.
    async fn list(&self, path: &str, limit: usize) -> Result<Vec<TreeEntry>>;

    /// Lists all files below a path, sorted by relative path. Includes SHA-256 if all files together have at
    /// most `digest_limit` bytes; 0 turns that off. More than `limit` entries are an error.
    async fn tree(&self, path: &str, limit: usize, digest_limit: u64) -> Result<Vec<TreeEntry>>;

    /// Renames within one file system; never overwrites.
    async fn rename(&self, from: &str, to: &str) -> Result<()>;

    /// Removes a file, or a directory with its contents; returns false if there was nothing. Links are not
    /// followed. Also removes the temporary file of an interrupted [`Host::write_atomic`]. A directory that is
    /// in use is not removed, as in [`Host::set_aside`].
    async fn remove(&self, path: &str) -> Result<bool>;

    /// Creates one directory with this owner and mode; its parent must exist.
    async fn make_dir(&self, path: &str, attributes: &Attributes) -> Result<()>;

    /// Examines two paths in one round trip; `limit` and `digest_limit` are those of [`Host::tree`].
    async fn survey(
        &self,
        path: &str,
        to: &str,
        limit: usize,
        digest_limit: u64,
    ) -> Result<RenameSurvey> {
        let stat = self.stat(path).await?;
        let entries = if stat.is_some() {
            self.tree(path, limit, digest_limit).await?
        } else {
            Vec::new()
        };
        let (target, is_mount_point) = (self.stat(to).await?, self.is_mount_point(path).await?);
        let siblings = self.list(parent_dir(path), limit).await.unwrap_or_default();
        Ok(RenameSurvey {
            stat,
            entries,
            target,
            siblings,
            is_mount_point,
        })
    }

    /// Returns whether a path is a mount point, without following links. Such a path cannot be renamed.
    async fn is_mount_point(&self, path: &str) -> Result<bool>;

    /// Writes the manifest and renames the path; a directory is replaced by an empty one with the same owner
    /// and mode. Either everything happens or nothing, even if the connection is lost. A directory is refused
    /// if a process has locked its file `LOCK`.
    async fn set_aside(&self, path: &str, aside: &AsidePlan<'_>) -> Result<()>;

    /// Undoes [`Host::set_aside`]. A file at the destination is renamed to `aside` first; an empty directory is
    /// removed. Either everything happens or nothing. A directory that is in use is refused, as in
    /// [`Host::set_aside`]. The manifest is removed. Returns whether there is something at `aside` now.
    async fn restore_aside(
        &self,
        from: &str,
        to: &str,
        aside: &str,
        manifest: &str,
    ) -> Result<bool>;

    /// Creates a lock directory with these small files (name and text) in one step, so that only one of several
    /// attempts succeeds. [`HostError::AlreadyExists`] if it has an owner. It gets the owner and the write permissions
    /// of its parent directory, but refuses if everybody can write there.
    async fn acquire_lock(&self, lock_dir: &LockDir, files: &[(String, String)]) -> Result<()>;

    /// Removes a lock directory with all files of the owner; false if somebody else owns it now. A takeover renames the
    /// owner's directory.
    async fn release_lock(&self, lock_dir: &LockDir) -> Result<bool>;

    /// Appends to a file of exactly this length and syncs it; [`HostError::Changed`] if the length differs.
    /// [`HostError::NotFound`] also if the file was renamed in the meantime. Updates the file's time even if
    /// there are no bytes to append.
    async fn append(&self, path: &str, expected_len: u64, bytes: &[u8]) -> Result<()>;

    /// Returns the SHA-256 of a file, in hex.
    async fn sha256(&self, path: &str) -> Result<String>;

    /// Returns the free space for this user on the file system of `path`, in bytes.
    async fn free_bytes(&self, path: &str) -> Result<u64>;

    /// Returns the visible processes; an error if this user cannot see those of others.
    async fn processes(&self) -> Result<Vec<ProcessInfo>>;

    /// Returns the process that has a POSIX lock on a file, if there is one. Does not try to lock the file.
    async fn lock_holder(&self, path: &str) -> Result<Option<i32>>;

    /// Connects to `address:port` from this host, and disconnects.
    async fn probe_port(&self, address: &str, time_limit: Duration) -> PortState;

    /// Returns a directory for readers that need random access to its files.
    fn open_directory(&self, path: &str) -> Box<dyn text::directory::DirSource + Send>;
}

/// Returns the parent directory of an absolute path.
pub fn parent_dir(path: &str) -> &str {
    match path.trim_end_matches('/').rsplit_once('/') {
        Some((directory, _)) if !directory.is_empty() => directory,
        _ => "/",
    }
}

#[cfg(test)]
mod tests {
    use super::parent_dir;

    #[test]
    fn parent_dir_handles_the_root_and_trailing_slashes() {
        for (path, directory) in [
            ("/a/b", "/a"),
            ("/a/b/", "/a"),
            ("/a", "/"),
            ("/a/", "/"),
            ("/", "/"),
        ] {
            assert_eq!(parent_dir(path), directory, "{path}");
        }
    }
}
