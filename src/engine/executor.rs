//! Runs actions and checks. Tests use their own implementation of the trait.

use async_trait::async_trait;

use session::{ActionRequest, AttemptId, CheckRequest, Outcome, OutputStore, Report};

/// Runs what a session asks for.
#[async_trait]
pub trait Executor: Send + Sync + 'static {
    /// Runs an action after its guards, and returns within the request's timeout; after that the result is
    /// unknown. If it panics, the engine treats the result as unknown.
    async fn attempt(&self, request: ActionRequest, output: OutputStore) -> Outcome;

    /// Asks for the result of an action that an earlier process may have started, and never starts it. Returns within
    /// the request's timeout. If the host knows nothing about it, the result is unknown.
    async fn reattach(&self, request: ActionRequest, output: OutputStore) -> Outcome;

    /// Runs a check, and returns within its time; after that the finding is unknown.
    async fn check(&self, check: CheckRequest) -> Report;

    /// Returns a text without the secrets that it knows.
    fn redact(&self, text: &str) -> String {
        text.to_owned()
    }

    /// Stops one action early, also if it has not begun yet. An executor that cannot do so lets it finish.
    fn interrupt(&self, _attempt: AttemptId) {}

    /// Stops running actions as soon as that is possible, and starts no others.
    fn stop(&self);
}
