//! Follows a session that another process drives, or whose journal cannot be continued. It never writes.

use std::{sync::Arc, time::Duration};

use tokio::sync::{broadcast, mpsc, watch};

use super::{
    CommandRequest, EngineHandle, SessionSnapshot, SharedLeader, WriteAccess, system_clock,
};
use session::{Command, OutputStore, Refusal, State};

/// How often the journal is read again.
const READ_EVERY: Duration = Duration::from_secs(2);

/// Reads the journal and its lock again, and updates the snapshot. Returns whether it has changed.
pub type RereadState = Box<dyn FnMut(&mut SessionSnapshot) -> bool + Send>;

/// Follows a session.
pub struct Observer {
    published: watch::Sender<SessionSnapshot>,
    requests: mpsc::Receiver<CommandRequest>,
    reread: RereadState,
}

impl Observer {
    /// An observer, and the connection for its views. `why` says why they can only watch.
    pub fn new(state: State, why: String, reread: RereadState) -> (Self, EngineHandle) {
        let (sender, requests) = mpsc::channel(16);
        let snapshot = SessionSnapshot {
            state: Arc::new(state),
            access: WriteAccess::ReadOnly(why),
        };
        let (published, snapshots) = watch::channel(snapshot);
        let handle = EngineHandle {
            snapshots,
            requests: sender,
            events: broadcast::Sender::new(1),
            output: OutputStore::default(),
            leader: SharedLeader::default(),
        };
        (
            Self {
                published,
                requests,
                reread,
            },
            handle,
        )
    }

    /// Follows the session until a view leaves.
    pub async fn run(mut self) {
        let mut ticks = tokio::time::interval(READ_EVERY);
        let mut has_looked = false;
        loop {
            tokio::select! {
                request = self.requests.recv() => {
                    let Some(request) = request else { return };
                    if let Command::Saw { sighting, .. } = &request.command {
                        has_looked = true;
                        self.published.send_modify(|now| Arc::make_mut(&mut now.state).glimpse(sighting, system_clock()));
                    }
                    let has_left = matches!(request.command, Command::Leave { .. });
                    if let Some(reply) = request.reply {
                        let why = self.published.borrow().access.why_read_only().unwrap_or_default().to_owned();
                        // The view may be gone.
                        drop(reply.send(Err(Refusal::NotYet(why))));
                    }
                    if has_left {
                        return;
                    }
                }
                _ = ticks.tick() => {
                    let mut snapshot = self.published.borrow().clone();
                    let own = snapshot.state.picture.clone();
                    if (self.reread)(&mut snapshot) {
                        if has_looked {
                            Arc::make_mut(&mut Arc::make_mut(&mut snapshot.state).picture).take_serving_from(&own);
                        }
                        self.published.send_replace(snapshot);
                    }
                }
            }
        }
    }
}
