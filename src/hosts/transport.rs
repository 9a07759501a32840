//! Runs a single script on a machine, with streams for input and output.
//!
//! The caller sets time limits, retries, and interprets the result.

use std::{
    fmt::Debug,
    os::unix::process::ExitStatusExt as _,
    path::{Path, PathBuf},
    pin::Pin,
    process::Stdio,
};

use async_trait::async_trait;
use tokio::io::{AsyncRead, AsyncWrite};

use crate::{HostError, Result, Run, child, local};

/// The script's input.
pub type ScriptWriter = Box<dyn AsyncWrite + Send + Unpin>;
/// The script's output.
pub type ScriptReader = Box<dyn AsyncRead + Send + Unpin>;
/// Returns how a script ended.
pub type ScriptEndFuture = Pin<Box<dyn Future<Output = ScriptEnd> + Send>>;

/// Runs scripts on one machine. Cheap to share; scripts can run in parallel.
#[async_trait]
pub trait Transport: Debug + Send + Sync {
    /// True if the last attempt to connect has failed.
    fn is_silent(&self) -> bool {
        false
    }

    /// Starts a POSIX sh script without a terminal, in its own shell and with `LC_ALL=C`. Returns as soon as it
    /// is on its way.
    async fn start(&self, script: &str) -> Result<RunningScript>;

    /// Starts a script that reads no input and starts nothing that keeps its outputs open. Such
    /// scripts can share one shell.
    async fn start_without_input(&self, script: &str) -> Result<RunningScript> {
        self.start(script).await
    }

    /// See [`crate::Host::terminal_program`].
    async fn terminal_program(&self, _script: &str) -> Result<Vec<String>> {
        Err(no_terminal())
    }
}

pub(crate) fn no_terminal() -> HostError {
    HostError::refused("", "this host cannot use the terminal")
}

/// A running script.
///
/// Read both outputs while waiting for `ended`, because a full pipe blocks the script. Output that was written
/// before the end can still be read after it, but the stream may never end if another process keeps it open.
/// The input ends when it is dropped. Dropping `ended` early cancels the script: on this machine it is killed,
/// on another one its result is unknown.
pub struct RunningScript {
    pub stdin: ScriptWriter,
    /// Its standard output, without any other text.
    pub stdout: ScriptReader,
    /// Its standard error. If the connection is lost, its error messages may be added.
    pub stderr: ScriptReader,
    /// Returns how it ended.
    pub ended: ScriptEndFuture,
}

/// How a script ended, as far as known.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ScriptEnd {
    /// With this exit code, reported by the machine itself.
    Exited(i32),
    /// By this signal.
    Signalled(i32),
    /// It certainly did not start.
    NotStarted {
        /// The reason, and what to do about it.
        why: String,
    },
    /// The connection was lost: it is unknown whether it started, still runs or has ended.
    Lost { why: String },
}

/// This machine, through `sh -c`.
#[derive(Debug, Clone)]
pub struct LocalTransport {
    stub: PathBuf,
}

impl LocalTransport {
    /// Creates the transport; `stub` is the program that knows [`super::EXEC_STUB`], by default the running one.
    pub fn new(stub: Option<&Path>) -> Self {
        Self {
            stub: local::stub_path(stub),
        }
    }
}

#[async_trait]
impl Transport for LocalTransport {
    async fn start(&self, script: &str) -> Result<RunningScript> {
        // The caller has its own time limit.
        let run = Run::from_args(&["sh", "-c", script], std::time::Duration::MAX);
        let mut child = child::spawn(&self.stub, &run, Stdio::piped())?;
        let (Some(stdin), Some(stdout), Some(stderr)) =
            (child.stdin.take(), child.stdout.take(), child.stderr.take())
        else {
            return Err(HostError::io("run", "sh", "it has no pipes"));
        };
        let tracked = child::TrackedChild::new(&child);
        let ended = async move {
            let status = child.wait().await;
            if let Some(tracked) = tracked {
                tracked.mark_ended();
            }
            match status {
                Ok(status) => status.code().map_or_else(
                    || ScriptEnd::Signalled(status.signal().unwrap_or(0)),
                    ScriptEnd::Exited,
                ),
                Err(error) => ScriptEnd::Lost {
                    why: error.to_string(),
                },
            }
        };
        Ok(RunningScript {
            stdin: Box::new(stdin),
            stdout: Box::new(stdout),
            stderr: Box::new(stderr),
            ended: Box::pin(ended),
        })
    }
}
