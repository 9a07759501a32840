//! Copies of the journal in another place. Tests use their own implementation of the trait.

use async_trait::async_trait;

use crate::journal::Head;

/// Copies the journal to a place that survives the loss of this machine. An action that changes something starts only
/// when both places have its event.
#[async_trait]
pub trait Mirror: Send + Sync + 'static {
    /// Waits until the copy has everything up to this record. After a time limit, it returns an error that
    /// says why no action may start.
    async fn holds(&self, head: Head) -> Result<(), String>;

    /// Reports that there are new records, without waiting.
    fn more(&self, head: Head);

    /// Returns the reason as soon as someone else drives the session.
    async fn taken_over(&self) -> String;
}

/// Returns as soon as someone else drives the session. Without a mirror, that cannot happen.
pub(super) async fn taken_over(mirror: Option<&dyn Mirror>) -> String {
    match mirror {
        Some(mirror) => mirror.taken_over().await,
        None => std::future::pending().await,
    }
}
