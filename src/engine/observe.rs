//! Follows a session that another process drives, or whose journal cannot be continued. It never writes.

use std::{sync::Arc, time::Duration};

use tokio::sync::{broadcast, mpsc, watch};

use super::{Ask, Handle, Health, LeaderBoard, Snapshot};
use session::{Command, OutputStore, Refusal, State};

/// How often the journal is read again.
const READ_EVERY: Duration = Duration::from_secs(2);

/// Reads the journal again; `None` if it has not changed or cannot be read now.
pub type Reread = Box<dyn FnMut() -> Option<State> + Send>;

/// Follows a session.
pub struct Observer {
    published: watch::Sender<Snapshot>,
    asks: mpsc::Receiver<Ask>,
    reread: Reread,
    why: String,
}

impl Observer {
    /// An observer, and the connection for its views. `why` says why they can only watch.
    pub fn new(state: State, why: String, reread: Reread) -> (Self, Handle) {
        let (sender, requests) = mpsc::channel(16);
        let snapshot = Snapshot {
            state: Arc::new(state),
            health: Health::ReadOnly(why.clone()),
        };
        let (published, snapshots) = watch::channel(snapshot);
        let handle = Handle {
            snapshots,
            asks: sender,
            events: broadcast::Sender::new(1),
            output: OutputStore::default(),
            leader: LeaderBoard::default(),
        };
        (
            Self {
                published,
                asks: requests,
                reread,
                why,
            },
            handle,
        )
    }

    /// Follows the session until a view leaves.
    pub async fn run(mut self) {
        let mut ticks = tokio::time::interval(READ_EVERY);
        loop {
            tokio::select! {
                request = self.asks.recv() => {
                    let Some(request) = request else { return };
                    let has_left = matches!(request.command, Command::Leave { .. });
                    if let Some(reply) = request.reply {
                        // The view may be gone.
                        drop(reply.send(Err(Refusal::NotYet(self.why.clone()))));
                    }
                    if has_left {
                        return;
                    }
                }
                _ = ticks.tick() => {
                    if let Some(state) = (self.reread)() {
                        let health = Health::ReadOnly(self.why.clone());
                        self.published.send_replace(Snapshot { state: Arc::new(state), health });
                    }
                }
            }
        }
    }
}
