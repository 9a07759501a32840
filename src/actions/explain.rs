//! Runs a step's `explain` after a gate has not passed, or a start has failed. It never changes the finding.

use std::time::Duration;

use tokio::time::timeout;

use crate::{kinds::check_once, prelude::*};
use session::Outcome;

const EXPLAIN_MAX: Duration = Duration::from_secs(10);

/// Adds the explanation to the result of a check.
pub(crate) async fn report(context: &Context<'_>, mut report: Report) -> Report {
    let is_silent = report.cause.as_ref().and_then(Cause::silent_host).is_some();
    if report.finding == Finding::Holds || is_silent {
        return report;
    }
    let Some(found) = find(context).await else {
        return report;
    };
    if matches!(found.cause, Some(Cause::StartFailed { .. })) {
        report.details.insert(0, report.seen);
        (report.seen, report.cause) = (found.seen, found.cause);
    } else {
        report.seen = format!("{}; {}", found.seen, report.seen);
        report.cause = report.cause.or(found.cause);
    }
    report
}

/// Adds the service's own error to a start that has failed.
pub(crate) async fn outcome(context: &Context<'_>, mut outcome: Outcome) -> Outcome {
    if let Outcome::Failed { why, cause } = &mut outcome
        && cause.as_ref().and_then(Cause::silent_host).is_none()
        && let Some(found) = find(context).await
        && matches!(found.cause, Some(Cause::StartFailed { .. }))
    {
        *why = format!("{}\n{why}", found.seen);
        *cause = found.cause;
    }
    outcome
}

/// It has its own time, because the request may have used up all of its.
async fn find(context: &Context<'_>) -> Option<Report> {
    let kind = context.earlier_outputs.explain.as_ref()?;
    let context = Context::new(
        context.env,
        context.host_name,
        context.host.clone(),
        context.earlier_outputs,
        EXPLAIN_MAX,
    );
    let found = timeout(EXPLAIN_MAX, check_once(&context, kind)).await;
    found.ok().filter(|found| found.finding == Finding::Fails)
}
