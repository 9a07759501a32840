//! Copies of the journal in another place. Tests use their own implementation of the trait.

use async_trait::async_trait;

use crate::journal::JournalHead;

/// Copies the journal to a place that survives the loss of this machine. An action that changes something starts only
/// when both places have its event.
#[async_trait]
pub trait Mirror: Send + Sync + 'static {
    /// Waits until the copy has everything up to this record. After a time limit, it returns an error that
    /// says why no action may start.
    async fn wait_until_copied(&self, head: JournalHead) -> Result<(), String>;

    /// Reports that there are new records, without waiting.
    fn notify_appended(&self, head: JournalHead);

    /// Returns the reason as soon as someone else drives the session.
    async fn wait_for_takeover(&self) -> String;
}

/// Returns as soon as someone else drives the session. Without a mirror, that cannot happen.
pub(super) async fn wait_for_takeover(mirror: Option<&dyn Mirror>) -> String {
    match mirror {
        Some(mirror) => mirror.wait_for_takeover().await,
        None => std::future::pending().await,
    }
}
