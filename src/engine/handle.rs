//! The connection between a view and the engine.

use std::sync::Arc;

use tokio::sync::{broadcast, mpsc, oneshot, watch};

use super::SharedLeader;
use session::{Command, Event, OutputStore, Refusal, Sighting, State};
use text::units::Stamp;

/// Whether the session can change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum WriteAccess {
    Writable,
    /// It can only be watched, for this reason: another process drives it, or its journal cannot be written.
    ReadOnly(String),
    /// It was watched, and the process that drove it has ended.
    Vacant,
}

impl WriteAccess {
    pub fn why_read_only(&self) -> Option<&str> {
        match self {
            Self::Writable => None,
            Self::ReadOnly(why) => Some(why),
            Self::Vacant => Some("NOBODY DRIVES this session any more"),
        }
    }
}

/// The session at one moment.
#[derive(Debug, Clone)]
pub struct SessionSnapshot {
    pub state: Arc<State>,
    pub access: WriteAccess,
}

/// A command with a channel for the answer.
#[derive(Debug)]
pub struct CommandRequest {
    pub command: Command,
    /// Receives the new sequence number, or why the command was refused.
    pub reply: Option<oneshot::Sender<Result<u64, Refusal>>>,
}

/// An event with its number and time. It is already in the journal.
pub type NumberedEvent = Arc<(u64, Stamp, Event)>;

/// The connection of a view to the engine.
#[derive(Debug, Clone)]
pub struct EngineHandle {
    /// The newest state; changes with every event.
    pub snapshots: watch::Receiver<SessionSnapshot>,
    /// Sends commands. If this channel is full, the engine is waiting for its disk.
    pub requests: mpsc::Sender<CommandRequest>,
    /// New events. A slow view may miss some; the journal has all of them.
    pub events: broadcast::Sender<NumberedEvent>,
    /// The newest output of the actions; the files have all of it.
    pub output: OutputStore,
    /// The current leader, if the session watches it.
    pub leader: SharedLeader,
}

impl EngineHandle {
    /// Sends a command from a thread outside of the async runtime, and waits for the answer.
    pub fn send_blocking(&self, command: Command) -> Result<u64, Refusal> {
        let (reply, answer) = oneshot::channel();
        self.requests
            .blocking_send(CommandRequest {
                command,
                reply: Some(reply),
            })
            .map_err(|_| shutdown_refusal())?;
        answer.blocking_recv().map_err(|_| shutdown_refusal())?
    }

    /// Reports a look at the cluster. A busy engine loses it, and gets the next one.
    pub fn report(&self, sighting: Sighting, asked_at: Stamp) {
        drop(self.requests.try_send(CommandRequest {
            command: Command::Saw { sighting, asked_at },
            reply: None,
        }));
    }

    /// Reports whether the cluster serves now.
    pub fn report_serving(&self, is_up: Option<bool>) {
        self.report(Sighting::Cluster { is_up }, crate::system_clock());
    }

    /// Sends a command from an async task, and waits for the answer.
    pub async fn send(&self, command: Command) -> Result<u64, Refusal> {
        let (reply, answer) = oneshot::channel();
        self.requests
            .send(CommandRequest {
                command,
                reply: Some(reply),
            })
            .await
            .map_err(|_| shutdown_refusal())?;
        answer.await.map_err(|_| shutdown_refusal())?
    }
}

fn shutdown_refusal() -> Refusal {
    Refusal::NotYet("Firstlight is ending".to_owned())
}
