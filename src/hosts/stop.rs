//! Signals an action to stop.

use tokio::sync::watch;

/// Receives the stop request. Cheap to clone.
#[derive(Debug, Clone)]
pub struct StopSignal {
    receiver: watch::Receiver<bool>,
}

/// Sends the stop request. If it is dropped without a request, nothing stops.
#[derive(Debug)]
pub struct Stopper {
    sender: watch::Sender<bool>,
}

impl StopSignal {
    /// Creates a connected sender and receiver.
    pub fn pair() -> (Stopper, Self) {
        let (sender, receiver) = watch::channel(false);
        (Stopper { sender }, Self { receiver })
    }

    /// Creates a receiver that never gets a request.
    pub fn never() -> Self {
        Self::pair().1
    }

    /// Returns whether a stop was requested.
    pub fn is_stopped(&self) -> bool {
        *self.receiver.borrow()
    }

    /// Waits for the stop request, possibly for ever.
    pub async fn stopped(&self) {
        let mut receiver = self.receiver.clone();
        if receiver.wait_for(|stopped| *stopped).await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

impl Stopper {
    /// Requests the stop. Repeating it has no effect.
    pub fn stop(&self) {
        self.sender.send_replace(true);
    }

    /// Returns another receiver.
    pub fn subscribe(&self) -> StopSignal {
        StopSignal {
            receiver: self.sender.subscribe(),
        }
    }
}
