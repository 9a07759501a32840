//! A remote shell over a shared connection, with its input and outputs. Dropping it ends it.

use std::{
    io,
    os::fd::OwnedFd,
    sync::{Arc, Mutex},
};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use tokio::{net::unix::pipe, task::JoinSet};

use super::{
    master::{Link, Master},
    mux_client::SessionEnd,
};
use crate::{HostError, Result};

/// One session of a connection.
#[derive(Debug)]
pub(super) struct Session {
    /// The connection that currently carries it.
    pub link: Arc<Mutex<Link>>,
    /// Returns how it ended.
    pub over: JoinSet<SessionEnd>,
    pub stdin: pipe::Sender,
    pub stdout: pipe::Receiver,
    pub stderr: pipe::Receiver,
}

impl Session {
    /// Starts a session with this command. Errors of the command are only seen later.
    pub async fn open(master: &Arc<Master>, command: String) -> Result<Self> {
        let (link, socket) = master.asked().await?;
        let (stdin, stdout, stderr, ends) = pipes().map_err(|error| {
            HostError::not_reached(format!("cannot create pipes to {}: {error}", master.to()))
        })?;
        let link = Arc::new(Mutex::new(link));
        let mut over = JoinSet::new();
        // A weak reference, because the connection may hold the session.
        let (by, carrying) = (Arc::downgrade(master), Arc::clone(&link));
        over.spawn(async move { Master::carry(by, &carrying, socket, &command, ends).await });
        Ok(Self {
            link,
            over,
            stdin,
            stdout,
            stderr,
        })
    }

    /// Returns whether it is open and prints nothing.
    pub fn rests(&self) -> bool {
        let mut ends = [
            PollFd::new(&self.stdin, PollFlags::empty()),
            PollFd::new(&self.stdout, PollFlags::IN),
            PollFd::new(&self.stderr, PollFlags::IN),
        ];
        matches!(poll(&mut ends, Some(&Timespec::default())), Ok(0))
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
