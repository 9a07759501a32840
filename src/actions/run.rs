//! Executes the requests of a session: start an action, take over a running one, check, and predict.

use std::{sync::Arc, time::Duration};

use futures_util::future::pending;
use tokio::time::{Instant, sleep, timeout_at};

use super::{
    Environment, EvidenceTag, Sink, context::AttemptPrograms, foreign_data,
    slow_host::slow_start_warning,
};
use crate::{
    causes, explain,
    kinds::{action_of, check_once},
    prelude::*,
    recorded,
};
use hosts::{Host, StopSignal};
use session::{ActionRequest, CheckPurpose, CheckRequest, Outcome};

/// A safety check is short, because it runs right before the action.
const GUARD_MAX: Duration = Duration::from_secs(30);
const NOT_STARTED: &str = "stopped before it started";
/// Part of a prediction's time that is reserved for reporting.
const REPORT_MARGIN: Duration = Duration::from_millis(300);
/// Time after the deadline in which an action can end its child processes.
const CLEANUP_GRACE: Duration = Duration::from_secs(8);

/// Runs an action once, after its safety checks. Takes at most the given time and the time to end its child
/// processes.
pub async fn attempt(
    env: &Environment,
    request: &ActionRequest,
    sink: &Sink,
    stop: &StopSignal,
) -> Outcome {
    let started = Instant::now();
    let mut outcome = match check_guards(env, request, sink, stop).await {
        Ok(host) => run_action(env, request, host, AttemptPrograms::default(), sink, stop).await,
        Err(refused) => *refused,
    };
    if matches!(outcome, Outcome::Done(_))
        && let Err(why) = await_gates(env, request, sink, stop).await
    {
        outcome = Outcome::failed(why).with_cause(Some(Cause::NotBackAfterUndo));
    }
    let (attempt, step, host) = (request.attempt, &request.step, &request.host);
    let is_done = matches!(outcome, Outcome::Done(_));
    tracing::debug!(%attempt, %step, %host, kind = request.kind.name(), is_done, took = ?started.elapsed(), "action");
    finish_attempt(env, request, sink, outcome)
}

/// Checks each gate until it has passed for long enough, or its time is over.
async fn await_gates(
    env: &Environment,
    request: &ActionRequest,
    sink: &Sink,
    stop: &StopSignal,
) -> Result<(), String> {
    for gate in &request.awaited {
        sink.note(&format!("waits for this check: {}", gate.kind.describe()));
        let [every, within, stable_for] =
            [gate.every_ms, gate.within_ms, gate.stable_for_ms].map(Duration::from_millis);
        let (began, mut passing_since) = (Instant::now(), None);
        loop {
            let host = env.host(&request.host)?;
            let context = Context::new(
                env,
                &request.host,
                host,
                &request.earlier_outputs,
                GUARD_MAX,
            );
            let report = check_until_deadline(&context, &gate.kind).await;
            passing_since = (report.finding == Finding::Holds)
                .then(|| passing_since.unwrap_or_else(Instant::now));
            if passing_since.is_some_and(|since| since.elapsed() >= stable_for) {
                break;
            }
            if stop.is_stopped() || passing_since.is_none() && began.elapsed() > within {
                return Err(format!(
                    "it ran again, but the check “{}” does not pass: {}",
                    gate.kind.describe(),
                    report.seen
                ));
            }
            sleep(every).await;
        }
    }
    Ok(())
}

/// Takes over an action that an earlier process may have started. Follows the same steps as [`attempt`], but
/// only finds the programs on the host and never starts one that changes something. So the outcome is the same
/// as without the interruption. Safety checks are not repeated, because the action has already happened or
/// never will. Only for kinds that support this.
pub async fn reattach(
    env: &Environment,
    request: &ActionRequest,
    sink: &Sink,
    stop: &StopSignal,
) -> Outcome {
    let Some(host) = env
        .hosts
        .get(&request.host)
        .filter(|_| request.kind.can_reattach())
    else {
        return finish_attempt(
            env,
            request,
            sink,
            Outcome::InDoubt {
                why: "nothing recorded its result".to_owned(),
            },
        );
    };
    sink.note("started by a process that has ended. This is the output that its host has kept, from the first line");
    let result = run_action(
        env,
        request,
        host,
        AttemptPrograms::reattached(),
        sink,
        stop,
    )
    .await;
    finish_attempt(env, request, sink, result)
}

/// Runs only the safety checks of an action.
pub async fn refusal_by_guards(env: &Environment, request: &ActionRequest) -> Option<Outcome> {
    let sink = Sink::new(
        request.attempt,
        request.host.clone(),
        session::OutputStore::default(),
        env.secrets.clone(),
        None,
    );
    let (_stopper, stop) = StopSignal::pair();
    let refused = check_guards(env, request, &sink, &stop).await.err()?;
    Some(recorded::outcome(env, &request.kind, *refused))
}

fn finish_attempt(
    env: &Environment,
    request: &ActionRequest,
    sink: &Sink,
    outcome: Outcome,
) -> Outcome {
    if let Outcome::Refused { why, .. }
    | Outcome::Failed { why, .. }
    | Outcome::InDoubt { why }
    | Outcome::Cancelled { why } = &outcome
    {
        sink.note(why);
    }
    sink.flush();
    recorded::outcome(env, &request.kind, outcome)
}

/// Returns the host of an action that may start. It checks the guards' preconditions again with each change.
async fn check_guards(
    env: &Environment,
    request: &ActionRequest,
    sink: &Sink,
    stop: &StopSignal,
) -> Result<Arc<dyn Host>, Box<Outcome>> {
    let host = env.host(&request.host).map_err(ActionError::Failed)?;
    let mut is_inexact = false;
    (request.kind.clone())
        .visit_texts(&mut |slot| is_inexact |= runbook::value::has_mark(slot.as_str()));
    if is_inexact {
        let why =
            "it needs a result that no action may get, such as one with a secret: do it by hand";
        return Err(ActionError::Refused(why.to_owned()).into());
    }
    let timeout = match request.kind.get::<runbook::kind::Command>() {
        // A block has no time limit, but its guards have.
        Some(command) if command.block.is_some() => GUARD_MAX,
        _ => guard_time(Duration::from_millis(request.timeout_ms)),
    };
    let mut preconditions = Vec::new();
    for guard in &request.guards {
        let mut context = Context::new(
            env,
            &request.host,
            host.clone(),
            &request.earlier_outputs,
            timeout,
        );
        context.stop = stop.clone();
        context.cancel_if_stopped(NOT_STARTED)?;
        let report = check_until_deadline(&context, guard).await;
        if let Some(refused) = Outcome::from_guard(request, guard, &report) {
            return Err(Box::new(refused));
        }
        if report.finding == Finding::Unknown {
            sink.note(&format!("continues without this check: {}", report.seen));
        }
        // Even without a result, the host checks its own part.
        preconditions.extend(action_of(guard).preconditions(&context, &report));
    }
    if stop.is_stopped() {
        return Err(ActionError::Cancelled(NOT_STARTED.to_owned()).into());
    }
    if let Some(journal) = env
        .journal
        .as_ref()
        .filter(|_| !request.kind.is_read_only())
        && let Err(error) = journal.check()
    {
        return Err(ActionError::Refused(error.to_string()).into());
    }
    Ok(host.with_guard(preconditions).unwrap_or(host))
}

async fn run_action(
    env: &Environment,
    request: &ActionRequest,
    host: Arc<dyn Host>,
    programs: AttemptPrograms,
    sink: &Sink,
    stop: &StopSignal,
) -> Outcome {
    let (kind, timeout) = (&request.kind, Duration::from_millis(request.timeout_ms));
    let context = Context {
        sink: sink.clone(),
        stop: stop.clone(),
        evidence_tag: Some(EvidenceTag::Attempt(request.attempt.to_string())),
        programs,
        ..Context::new(env, &request.host, host, &request.earlier_outputs, timeout)
    };
    if kind.is_read_only() {
        return run_check_as_action(&context, kind).await;
    }
    if let Err(why) = context.require_registers(kind) {
        return ActionError::Refused(why).into();
    }
    foreign_data::before_action(&context, kind).await;
    let result = timeout_at(
        context.deadline + CLEANUP_GRACE,
        action_of(kind).act(&context),
    )
    .await;
    foreign_data::after_action(&context, kind).await;
    let result = match result {
        // The host has the result, but it was not read.
        Ok(Err(error)) if context.programs.is_reattached && context.programs.count() == 0 => {
            in_doubt(format!(
                "its result cannot be looked up: {}",
                String::from(error)
            ))
        }
        Ok(result) => result,
        Err(_) => in_doubt(format!(
            "no result within {}; it may have happened",
            time_text(timeout)
        )),
    };
    let cause = result.as_ref().err().and_then(|error| {
        causes::silent_host(env, &request.host, kind, &request.earlier_outputs)
            // After a part of the action, the host's return must not start it again by itself.
            .filter(|_| {
                matches!(error, ActionError::Unreadable(_) | ActionError::Refused(_))
                    || context.programs.count() <= 1
            })
            .or_else(|| causes::from_system_message(&String::from(error.clone())))
    });
    let outcome = result.map_or_else(Outcome::from, Outcome::Done);
    explain::outcome(&context, outcome.with_cause(cause)).await
}

/// Runs a check as an action. Its result is never unknown, because it changes nothing.
async fn run_check_as_action(context: &Context<'_>, kind: &Kind) -> Outcome {
    let report = tokio::select! {
        report = check_until_deadline(context, kind) => report,
        () = context.stop.stopped() => {
            return Outcome::Cancelled { why: "stopped; it only reads, so nothing was changed".to_owned() };
        }
    };
    for line in &report.details {
        context.sink.note(line);
    }
    Outcome::from_read(report)
}

/// Checks once. If the time is over, the result is unknown.
pub async fn check(env: &Environment, request: &CheckRequest) -> Report {
    let host = match env.host(&request.host) {
        Ok(host) => host,
        Err(why) => return Report::unknown(why),
    };
    // A check is repeated because the host may have changed.
    if request.delay_ms > 0 && request.kind.predicts_steps() {
        env.answers().forget();
    }
    let timeout = Duration::from_millis(request.timeout_ms);
    let mut context = Context::new(env, &request.host, host, &request.earlier_outputs, timeout);
    // Only the checks of steps save evidence; the others just ask whether something is true.
    if let CheckPurpose::Gate {
        step, host, gate, ..
    } = &request.purpose
    {
        context.evidence_tag = Some(EvidenceTag::Check(format!("{step}-{host}-g{gate}")));
    }
    let report = check_until_deadline(&context, &request.kind).await;
    recorded::report(env, &request.kind, explain::report(&context, report).await)
}

async fn check_until_deadline(context: &Context<'_>, kind: &Kind) -> Report {
    // Kinds that change something are never run as a check.
    if !kind.is_read_only() {
        return not_a_check().unwrap_or_else(Report::unknown);
    }
    let (started, limit) = (Instant::now(), context.time_left());
    let time_limit = time_text(limit);
    // A slow host may be the only reason for a timeout. Its delay is measured while the check runs, at no extra cost.
    let mut slow_note = None;
    let measure = async {
        sleep(context.time_left() / 2).await;
        slow_note = slow_start_warning(&*context.host).await;
        pending().await
    };
    let result = tokio::select! {
        result = timeout_at(context.deadline, check_once(context, kind)) => result,
        never = measure => never,
    };
    let slow_note = phrase(". ", slow_note, "");
    let mut report = result.unwrap_or_else(|_| {
        let ms = limit.as_secs_f64().round() as u64 * 1_000;
        Report::unknown(format!("no answer within {time_limit}{slow_note}"))
            .with_cause(Cause::TimeLimit { ms })
    });
    if report.finding == Finding::Unknown {
        let silent = causes::silent_host(
            context.env,
            context.host_name,
            kind,
            context.earlier_outputs,
        );
        report.cause = silent
            .or(report.cause)
            .or_else(|| causes::from_system_message(&report.seen));
    }
    tracing::debug!(host = %context.host_name, kind = kind.name(), finding = ?report.finding, took = ?started.elapsed(), "check");
    report
}

/// Predicts what an action would do. Ends shortly before the time is over, so that the result can still be
/// reported.
pub async fn predict_until_deadline(context: &Context<'_>, kind: &Kind) -> ActionPrediction {
    let deadline = Instant::now() + context.time_left().saturating_sub(REPORT_MARGIN);
    match (
        timeout_at(deadline, predict_or_check(context, kind)).await,
        context.earlier_actions,
    ) {
        (Ok(prediction), Some(before)) => before.adjust_prediction(kind, prediction),
        (Ok(prediction), None) => prediction,
        (Err(_), _) => ActionPrediction::new(
            Finding::Unknown,
            format!("{}: no answer in time", kind.name()),
        ),
    }
}

async fn predict_or_check(context: &Context<'_>, kind: &Kind) -> ActionPrediction {
    if let Some(predicted) = action_of(kind).predict(context).await.transpose() {
        return predicted.unwrap_or_else(ActionError::into_prediction);
    }
    if !kind.is_read_only() {
        return ActionPrediction::new(
            Finding::Unknown,
            format!("it is unknown what {} would do", kind.name()),
        );
    }
    let report = check_once(context, kind).await;
    let would = format!("would check ({}); now: {}", kind.name(), report.seen);
    ActionPrediction::new(report.finding, would).with_details(report.details)
}

impl From<ActionError> for Box<Outcome> {
    fn from(error: ActionError) -> Self {
        Self::new(error.into())
    }
}

/// An action with a long limit has much to check, such as every task of a large cluster.
fn guard_time(action: Duration) -> Duration {
    action.min(GUARD_MAX).max(action / 10)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_guard_gets_more_time_only_before_a_long_action() {
        let times =
            [5, 60, 300, 3000].map(|limit| guard_time(Duration::from_secs(limit)).as_secs());
        assert_eq!(times, [5, 30, 30, 300]);
    }
}
