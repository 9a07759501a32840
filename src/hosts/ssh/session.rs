//! A remote shell over a shared connection, with its input and outputs. Dropping it ends it.

use std::{
    io,
    os::fd::OwnedFd,
    sync::{Arc, Mutex},
};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use tokio::{net::unix::pipe, task::JoinSet};

use super::{
    master::{SshLink, SshMaster},
    mux_client::SessionEnd,
};
use crate::{HostError, Result};

/// One session of a connection.
#[derive(Debug)]
pub(super) struct SshSession {
    /// The connection that currently carries it.
    pub link: Arc<Mutex<SshLink>>,
    /// Returns how it ended.
    pub task: JoinSet<SessionEnd>,
    pub stdin: pipe::Sender,
    pub stdout: pipe::Receiver,
    pub stderr: pipe::Receiver,
}

impl SshSession {
    /// Starts a session with this command. Errors of the command are only seen later.
    pub async fn open(master: &Arc<SshMaster>, command: String) -> Result<Self> {
        let (link, socket) = master.connect_socket().await?;
        let (stdin, stdout, stderr, pipe_ends) = pipes().map_err(|error| {
            HostError::unreachable(format!("cannot create pipes to {}: {error}", master.to()))
        })?;
        let link = Arc::new(Mutex::new(link));
        let mut task = JoinSet::new();
        // A weak reference, because the connection may hold the session.
        let (weak_master, task_link) = (Arc::downgrade(master), Arc::clone(&link));
        task.spawn(async move {
            SshMaster::run_command(weak_master, &task_link, socket, &command, pipe_ends).await
        });
        Ok(Self {
            link,
            task,
            stdin,
            stdout,
            stderr,
        })
    }

    /// Returns whether it is open and prints nothing.
    pub fn is_idle(&self) -> bool {
        let mut pipe_ends = [
            PollFd::new(&self.stdin, PollFlags::empty()),
            PollFd::new(&self.stdout, PollFlags::IN),
            PollFd::new(&self.stderr, PollFlags::IN),
        ];
        matches!(poll(&mut pipe_ends, Some(&Timespec::default())), Ok(0))
    }
}

/// Creates three pipes. Returns our ends, then the other ends.
fn pipes() -> io::Result<(pipe::Sender, pipe::Receiver, pipe::Receiver, [OwnedFd; 3])> {
    let ((stdin, read), (out, stdout), (err, stderr)) =
        (pipe::pipe()?, pipe::pipe()?, pipe::pipe()?);
    Ok((
        stdin,
        stdout,
        stderr,
        [
            read.into_blocking_fd()?,
            out.into_blocking_fd()?,
            err.into_blocking_fd()?,
        ],
    ))
}
