//! The protocol between a command and the supervisor: one line of JSON each way, over a unix socket in the cluster's
//! directory.
//!
//! The socket is reached through an open descriptor of its directory, because a socket's path may
//! have only about a hundred bytes and a cluster's directory may be deeper than that.

use std::{
    fmt::Display,
    fs::File,
    io::{BufRead as _, BufReader, Write as _},
    os::{fd::AsRawFd as _, unix::net::UnixStream},
    path::PathBuf,
    time::Duration,
};

use serde::{Deserialize, Serialize};

use super::{
    error::{IoContext as _, PracticeError, Result},
    layout::Layout,
};

/// Stopping may wait for a scheduler's orderly end and then for the kernel.
const REPLY_TIMEOUT: Duration = Duration::from_secs(30);

/// A request to the supervisor.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "ask")]
pub enum ControlRequest {
    /// Asks whether all services have been started.
    Ready,
    /// Controls one service of a scheduler's host.
    Service {
        host: String,
        service: PracticeService,
        verb: ControlVerb,
    },
}

/// The services that a scheduler's host has.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum PracticeService {
    /// The scheduler.
    Scheduler,
    /// The scheduler's port, as the network outside sees it: stopped means blocked.
    #[value(skip)]
    OutsideTraffic,
    /// The whole machine: stopped means switched off.
    #[value(skip)]
    Machine,
}

/// An operation on a service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum ControlVerb {
    /// Starts it, and restarts it whenever it ends.
    Start,
    /// Stops it and keeps it stopped.
    Stop,
    /// Returns whether it runs.
    Status,
}

/// The supervisor's reply.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "is")]
pub enum ControlReply {
    /// It runs, under this id if it is a process.
    Running { pid: Option<i32> },
    /// It does not run.
    Stopped { detail: String },
    /// It could not be done.
    Refused { why: String },
}

impl ControlReply {
    pub(crate) fn refused(why: impl Display) -> Self {
        Self::Refused {
            why: why.to_string(),
        }
    }

    pub(crate) fn stopped(detail: &str) -> Self {
        Self::Stopped {
            detail: detail.to_owned(),
        }
    }
}

/// Returns a short path of the socket. It is valid while `dir` is open.
pub fn short_path(dir: &File) -> PathBuf {
    PathBuf::from(format!("/proc/self/fd/{}/control", dir.as_raw_fd()))
}

/// Asks the supervisor and waits for its reply.
pub fn send_request(layout: &Layout, request: &ControlRequest) -> Result<ControlReply> {
    let dir = File::open(layout.dir()).context("opening", layout.dir())?;
    let stream = UnixStream::connect(short_path(&dir))
        .map_err(|error| control_error("it does not run", error))?;
    stream
        .set_read_timeout(Some(REPLY_TIMEOUT))
        .map_err(|error| control_error("setting a limit", error))?;
    let mut line = serde_json::to_vec(request).map_err(|error| control_error("encoding", error))?;
    line.push(b'\n');
    (&stream)
        .write_all(&line)
        .map_err(|error| control_error("writing", error))?;
    let mut reply = String::new();
    BufReader::new(&stream)
        .read_line(&mut reply)
        .map_err(|error| control_error("waiting for its reply", error))?;
    serde_json::from_str(&reply).map_err(|error| control_error("cannot read its reply", error))
}

fn control_error(operation: &str, why: impl Display) -> PracticeError {
    PracticeError::Control(format!("{operation}: {why}"))
}
