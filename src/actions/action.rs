//! Traits of actions and checks.

use futures_util::future::BoxFuture;

use super::{
    context::{ActionError, ActionResult, CheckResult, Context, failed},
    foreign_data::DataOwner,
};
use hosts::Precondition;
use session::{ActionPrediction, Report};

/// Refuses to run a change as a check.
pub fn not_a_check() -> CheckResult {
    Err("this kind changes something and cannot be used as a check".to_owned())
}

/// Refuses to run a check as a change.
pub fn not_an_action() -> ActionResult {
    failed("this kind only checks and cannot be used as an action")
}

/// Implements a kind that can change something. The `Kind` knows whether it is read-only.
pub trait ActionImpl: Sync {
    /// Checks once.
    fn check(&self, _: &Context<'_>) -> impl Future<Output = CheckResult> + Send {
        async { not_a_check() }
    }

    /// `Some` if `possible` can run this check ahead of its step.
    fn early_check(&self) -> Option<EarlyCheck> {
        None
    }

    /// Makes the change.
    fn act(&self, context: &Context<'_>) -> impl Future<Output = ActionResult> + Send;

    /// Predicts what it would do, without changing anything. `None` for kinds that only check: a preview runs the
    /// check itself.
    fn predict(
        &self,
        context: &Context<'_>,
    ) -> impl Future<Output = Result<Option<ActionPrediction>, ActionError>> + Send;

    /// After this passed as a safety check: conditions that the host tests again in the command that changes
    /// something. Empty if a short shell command cannot test them, for example who leads or what a log contains.
    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        Vec::new()
    }

    /// Reports who owns the data at `to`, from which something was moved to `from`. For actions that know what they create
    /// there.
    fn data_owner(
        &self,
        _: &Context<'_>,
        _from: &str,
        _to: &str,
    ) -> impl Future<Output = Result<DataOwner, ActionError>> + Send {
        async { Ok(DataOwner::Unknown) }
    }
}

/// Implements a kind that only checks.
pub trait Probe: Sync {
    /// See [`ActionImpl::check`].
    fn check(&self, context: &Context<'_>) -> impl Future<Output = CheckResult> + Send;

    /// See [`ActionImpl::preconditions`].
    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        Vec::new()
    }

    /// See [`ActionImpl::early_check`].
    fn early_check(&self) -> Option<EarlyCheck> {
        None
    }

    /// The text of a preview, if the check itself would only take time.
    fn predict(&self) -> Option<ActionPrediction> {
        None
    }
}

impl<P: Probe> ActionImpl for P {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        Probe::check(self, context).await
    }

    fn early_check(&self) -> Option<EarlyCheck> {
        Probe::early_check(self)
    }

    async fn act(&self, _: &Context<'_>) -> ActionResult {
        not_an_action()
    }

    async fn predict(&self, _: &Context<'_>) -> Result<Option<ActionPrediction>, ActionError> {
        Ok(Probe::predict(self))
    }

    fn preconditions(&self, context: &Context<'_>, report: &Report) -> Vec<Precondition> {
        Probe::preconditions(self, context, report)
    }
}

/// [`ActionImpl`] as a trait object. With `async_trait` on each kind, the compiler needs much longer to prove `Send`.
pub trait DynAction: Sync {
    fn check<'a>(&'a self, context: &'a Context<'_>) -> BoxFuture<'a, CheckResult>;
    fn early_check(&self) -> Option<EarlyCheck>;
    fn act<'a>(&'a self, context: &'a Context<'_>) -> BoxFuture<'a, ActionResult>;
    fn predict<'a>(
        &'a self,
        context: &'a Context<'_>,
    ) -> BoxFuture<'a, Result<Option<ActionPrediction>, ActionError>>;
    fn preconditions(&self, context: &Context<'_>, report: &Report) -> Vec<Precondition>;
    fn data_owner<'a>(
        &'a self,
        context: &'a Context<'_>,
        from: &'a str,
        to: &'a str,
    ) -> BoxFuture<'a, Result<DataOwner, ActionError>>;
}

impl<A: ActionImpl> DynAction for A {
    fn check<'a>(&'a self, context: &'a Context<'_>) -> BoxFuture<'a, CheckResult> {
        Box::pin(ActionImpl::check(self, context))
    }

    fn early_check(&self) -> Option<EarlyCheck> {
        ActionImpl::early_check(self)
    }

    fn act<'a>(&'a self, context: &'a Context<'_>) -> BoxFuture<'a, ActionResult> {
        Box::pin(ActionImpl::act(self, context))
    }

    fn predict<'a>(
        &'a self,
        context: &'a Context<'_>,
    ) -> BoxFuture<'a, Result<Option<ActionPrediction>, ActionError>> {
        Box::pin(ActionImpl::predict(self, context))
    }

    fn preconditions(&self, context: &Context<'_>, report: &Report) -> Vec<Precondition> {
        ActionImpl::preconditions(self, context, report)
    }

    fn data_owner<'a>(
        &'a self,
        context: &'a Context<'_>,
        from: &'a str,
        to: &'a str,
    ) -> BoxFuture<'a, Result<DataOwner, ActionError>> {
        Box::pin(ActionImpl::data_owner(self, context, from, to))
    }
}

/// What a check has to show before the outage, if its result does not depend on the steps before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EarlyCheck {
    MustPass,
    /// It may fail now, but must not be unknown.
    MustAnswer,
}
