//! Traits of actions and checks.

use async_trait::async_trait;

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
#[async_trait]
pub trait ActionImpl: Sync {
    /// Checks once.
    async fn check(&self, _: &Context<'_>) -> CheckResult {
        not_a_check()
    }

    /// `Some` if `possible` can run this check ahead of its step.
    fn early_check(&self) -> Option<EarlyCheck> {
        None
    }

    /// Makes the change.
    async fn act(&self, context: &Context<'_>) -> ActionResult;

    /// Predicts what it would do, without changing anything. `None` for kinds that only check: a preview runs the
    /// check itself.
    async fn predict(&self, context: &Context<'_>)
    -> Result<Option<ActionPrediction>, ActionError>;

    /// After this passed as a safety check: conditions that the host tests again in the command that changes
    /// something. Empty if a short shell command cannot test them, for example who leads or what a log contains.
    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        Vec::new()
    }

    /// Reports who owns the data at `to`, from which something was moved to `from`. For actions that know what they create
    /// there.
    async fn data_owner(
        &self,
        _: &Context<'_>,
        _from: &str,
        _to: &str,
    ) -> Result<DataOwner, ActionError> {
        Ok(DataOwner::Unknown)
    }
}

/// Implements a kind that only checks.
#[async_trait]
pub trait Probe: Sync {
    /// See [`ActionImpl::check`].
    async fn check(&self, context: &Context<'_>) -> CheckResult;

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

#[async_trait]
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

/// What a check has to show before the outage, if its result does not depend on the steps before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EarlyCheck {
    MustPass,
    /// It may fail now, but must not be unknown.
    MustAnswer,
}
