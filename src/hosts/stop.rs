//! Signals an action to stop.

use tokio::sync::watch;

/// Receives the stop request. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Stop {
    heard: watch::Receiver<bool>,
}

/// Sends the stop request. If it is dropped without a request, nothing stops.
#[derive(Debug)]
pub struct Stopper {
    say: watch::Sender<bool>,
}

impl Stop {
    /// Creates a connected sender and receiver.
    pub fn pair() -> (Stopper, Self) {
        let (sender, receiver) = watch::channel(false);
        (Stopper { say: sender }, Self { heard: receiver })
    }

    /// Creates a receiver that never gets a request.
    pub fn never() -> Self {
        Self::pair().1
    }

    /// Returns whether a stop was requested.
    pub fn is_stopped(&self) -> bool {
        *self.heard.borrow()
    }

    /// Waits for the stop request, possibly for ever.
    pub async fn stopped(&self) {
        let mut receiver = self.heard.clone();
        if receiver.wait_for(|stopped| *stopped).await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

impl Stopper {
    /// Requests the stop. Repeating it has no effect.
    pub fn stop(&self) {
        self.say.send_replace(true);
    }

    /// Returns another receiver.
    pub fn subscribe(&self) -> Stop {
        Stop {
            heard: self.say.subscribe(),
        }
    }
}
