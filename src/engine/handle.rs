//! The connection between a view and the engine.

use std::sync::Arc;

use tokio::sync::{broadcast, mpsc, oneshot, watch};

use super::LeaderBoard;
use session::{Command, Event, OutputStore, Refusal, State};
use text::units::Stamp;

/// Whether the session can change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Health {
    Writing,
    /// It can only be watched, for this reason: another process drives it, or its journal cannot be written.
    ReadOnly(String),
}

/// The session at one moment.
#[derive(Debug, Clone)]
pub struct Snapshot {
    pub state: Arc<State>,
    pub health: Health,
}

/// A command with a channel for the answer.
#[derive(Debug)]
pub struct Ask {
    pub command: Command,
    /// Receives the new sequence number, or why the command was refused.
    pub reply: Option<oneshot::Sender<Result<u64, Refusal>>>,
}

/// An event with its number and time. It is already in the journal.
pub type Numbered = Arc<(u64, Stamp, Event)>;

/// The connection of a view to the engine.
#[derive(Debug, Clone)]
pub struct Handle {
    /// The newest state; changes with every event.
    pub snapshots: watch::Receiver<Snapshot>,
    /// Sends commands. If this channel is full, the engine is waiting for its disk.
    pub asks: mpsc::Sender<Ask>,
    /// New events. A slow view may miss some; the journal has all of them.
    pub events: broadcast::Sender<Numbered>,
    /// The newest output of the actions; the files have all of it.
    pub output: OutputStore,
    /// The current leader, if the session watches it.
    pub leader: LeaderBoard,
}

impl Handle {
    /// Sends a command from a thread outside of the async runtime, and waits for the answer.
    pub fn ask_blocking(&self, command: Command) -> Result<u64, Refusal> {
        let (reply, answer) = oneshot::channel();
        self.asks
            .blocking_send(Ask {
                command,
                reply: Some(reply),
            })
            .map_err(|_| is_ending())?;
        answer.blocking_recv().map_err(|_| is_ending())?
    }

    /// Sends a command from an async task, and waits for the answer.
    pub async fn ask(&self, command: Command) -> Result<u64, Refusal> {
        let (reply, answer) = oneshot::channel();
        self.asks
            .send(Ask {
                command,
                reply: Some(reply),
            })
            .await
            .map_err(|_| is_ending())?;
        answer.await.map_err(|_| is_ending())?
    }
}

fn is_ending() -> Refusal {
    Refusal::NotYet("Firstlight is ending".to_owned())
}
