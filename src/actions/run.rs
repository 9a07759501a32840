//! Executes the requests of a session: start an action, take over a running one, check, and predict.

use std::{sync::Arc, time::Duration};

use futures_util::future::pending;
use tokio::time::{Instant, sleep, timeout_at};

use super::{
    Secrets, Sink, Tag, World, ahead::Before, context::Programs, left_behind, slow::late_commands,
};
use crate::{
    kinds::{action_of, check_once},
    prelude::*,
};
use hosts::{Host, Stop};
use runbook::text::Slot;
use session::{ActionRequest, CheckRequest, EarlierOutputs, Outcome, Purpose};

/// Longest time for one safety check, because it runs right before the action.
const GUARD_MAX: Duration = Duration::from_secs(30);
/// Longest time for a prediction.
const PREDICT_MAX: Duration = Duration::from_secs(20);
const NOT_STARTED: &str = "stopped before it started";
/// Part of a prediction's time that is reserved for reporting.
const SAYING: Duration = Duration::from_millis(300);
/// Time after the deadline in which an action can end its child processes.
const ENDING: Duration = Duration::from_secs(8);

/// Runs an action once, after its safety checks. Takes at most the given time and the time to end its child
/// processes.
pub async fn attempt(world: &World, order: &ActionRequest, sink: &Sink, stop: &Stop) -> Outcome {
    finished(world, sink, guarded(world, order, sink, stop).await)
}

/// Takes over an action that an earlier process may have started. Follows the same steps as [`attempt`], but
/// only finds the programs on the host and never starts one that changes something. So the outcome is the same
/// as without the interruption. Safety checks are not repeated, because the action has already happened or
/// never will. Only for kinds that support this.
pub async fn reattach(world: &World, order: &ActionRequest, sink: &Sink, stop: &Stop) -> Outcome {
    let Some(host) = world
        .hosts
        .get(&order.host)
        .filter(|_| order.kind.can_reattach())
    else {
        return finished(world, sink, in_doubt("nothing recorded its result"));
    };
    sink.note("started by a process that has ended. This is the output that its host has kept, from the first line");
    let result = act_on(world, order, host, Programs::begun_before(), sink, stop).await;
    finished(world, sink, result)
}

fn finished(world: &World, sink: &Sink, result: ActionResult) -> Outcome {
    if let Err(error) = &result {
        sink.note(&String::from(error.clone()));
    }
    sink.flush();
    world
        .secrets
        .redact_outcome(result.map_or_else(Outcome::from, Outcome::Done))
}

async fn guarded(world: &World, order: &ActionRequest, sink: &Sink, stop: &Stop) -> ActionResult {
    check_secrets(&order.kind).map_err(ActionError::Failed)?;
    let host = world.host(&order.host).map_err(ActionError::Failed)?;
    let within = Duration::from_millis(order.timeout_ms).min(GUARD_MAX);
    let mut preconditions = Vec::new();
    for guard in &order.guards {
        let mut context = Context::new(world, &order.host, host.clone(), &order.known, within);
        context.stop = stop.clone();
        context.cancel_if_stopped(NOT_STARTED)?;
        let report = check_within(&context, guard).await;
        match report.finding {
            Finding::Holds => {
                preconditions.extend(action_of(guard).preconditions(&context, &report));
            }
            Finding::Fails => return refused(report.seen),
            Finding::Unknown => {
                return refused(format!(
                    "the result of its safety check ({}) is unknown: {}",
                    guard.name(),
                    report.seen
                ));
            }
        }
    }
    if stop.is_stopped() {
        return Err(ActionError::Cancelled(NOT_STARTED.to_owned()));
    }
    if let Some(record) = world.record.as_ref().filter(|_| !order.kind.looks())
        && let Err(error) = record.check()
    {
        return refused(error.to_string());
    }
    let host = host.guarded(preconditions).unwrap_or(host);
    act_on(world, order, host, Programs::default(), sink, stop).await
}

async fn act_on(
    world: &World,
    order: &ActionRequest,
    host: Arc<dyn Host>,
    programs: Programs,
    sink: &Sink,
    stop: &Stop,
) -> ActionResult {
    let (kind, within) = (&order.kind, Duration::from_millis(order.timeout_ms));
    let context = Context {
        sink: sink.clone(),
        stop: stop.clone(),
        tag: Some(Tag::Attempt(order.attempt.to_string())),
        programs,
        ..Context::new(world, &order.host, host, &order.known, within)
    };
    if kind.looks() {
        return from_look(&context, kind).await;
    }
    left_behind::before(&context, kind).await;
    let result = timeout_at(context.deadline + ENDING, action_of(kind).act(&context)).await;
    left_behind::after(&context, kind).await;
    match result {
        // The host has the result, but it was not read.
        Ok(Err(error)) if context.programs.begun && context.programs.count() == 0 => in_doubt(
            format!("its result cannot be looked up: {}", String::from(error)),
        ),
        Ok(result) => result,
        Err(_) => in_doubt(format!(
            "no result within {}; it may have happened",
            time_text(within)
        )),
    }
}

/// Runs a check as an action. Its result is never unknown, because it changes nothing.
async fn from_look(context: &Context<'_>, kind: &Kind) -> ActionResult {
    let report = tokio::select! {
        report = check_within(context, kind) => report,
        () = context.stop.stopped() => {
            return Err(ActionError::Cancelled("stopped; it only reads, so nothing was changed".to_owned()));
        }
    };
    for line in &report.details {
        context.sink.note(line);
    }
    match report.finding {
        Finding::Holds => Ok(report),
        Finding::Fails => failed(report.seen),
        Finding::Unknown => failed(format!("unknown: {}", report.seen)),
    }
}

/// Checks once. If the time is over, the result is unknown.
pub async fn check(world: &World, request: &CheckRequest) -> Report {
    let host = match world.host(&request.host) {
        Ok(host) => host,
        Err(why) => return Report::unknown(why),
    };
    let within = Duration::from_millis(request.timeout_ms);
    let mut context = Context::new(world, &request.host, host, &request.known, within);
    // Only the checks of steps save evidence; the others just ask whether something is true.
    if let Purpose::Gate {
        step, host, gate, ..
    } = &request.purpose
    {
        context.tag = Some(Tag::Check(format!("{step}-{host}-g{gate}")));
    }
    world
        .secrets
        .redact_report(check_within(&context, &request.kind).await)
}

async fn check_within(context: &Context<'_>, kind: &Kind) -> Report {
    // Kinds that change something are never run as a check.
    if !kind.looks() {
        return not_a_check().unwrap_or_else(Report::unknown);
    }
    if let Err(why) = check_secrets(kind) {
        return Report::unknown(why);
    }
    let longest = time_text(context.time_left());
    // A check that takes long may only wait for a slow host. This is measured while it runs, and costs no more time.
    let mut late = None;
    let measure = async {
        sleep(context.time_left() / 2).await;
        late = late_commands(&*context.host).await;
        pending().await
    };
    let looked = tokio::select! {
        looked = timeout_at(context.deadline, check_once(context, kind)) => looked,
        never = measure => never,
    };
    let late = phrase(". ", late, "");
    looked.unwrap_or_else(|_| Report::unknown(format!("no answer within {longest}{late}")))
}

/// Predicts what an action would do after the earlier ones, each given with its host. Only reads.
pub async fn predict(
    world: &World,
    host: &HostName,
    kind: &Kind,
    known: &EarlierOutputs,
    before: &[(HostName, Kind)],
) -> Prediction {
    predict_within(world, host, kind, known, before, PREDICT_MAX).await
}

/// Predicts with a given time limit, because a check needs as much time as in the session.
pub async fn predict_within(
    world: &World,
    host: &HostName,
    kind: &Kind,
    known: &EarlierOutputs,
    before: &[(HostName, Kind)],
    within: Duration,
) -> Prediction {
    let before = Before::new(&world.hosts, before.to_vec());
    let mut context = match before.host(host) {
        Ok(found) => Context::new(world, host, found, known, within),
        Err(why) => return Prediction::new(Finding::Fails, why),
    };
    context.before = Some(&before);
    let mut prediction = prediction_of(&context, kind).await;
    prediction.would = world.secrets.redact(&prediction.would);
    world.secrets.redact_lines(&mut prediction.details);
    prediction
}

/// Predicts what an action would do. Ends shortly before the time is over, so that the result can still be
/// reported.
pub(super) async fn prediction_of(context: &Context<'_>, kind: &Kind) -> Prediction {
    if let Err(why) = check_secrets(kind) {
        return Prediction::new(Finding::Fails, why);
    }
    let deadline = Instant::now() + context.time_left().saturating_sub(SAYING);
    match (
        timeout_at(deadline, predicted(context, kind)).await,
        context.before,
    ) {
        (Ok(prediction), Some(before)) => before.judge(kind, prediction),
        (Ok(prediction), None) => prediction,
        (Err(_), _) => Prediction::new(
            Finding::Unknown,
            format!("{}: no answer in time", kind.name()),
        ),
    }
}

async fn predicted(context: &Context<'_>, kind: &Kind) -> Prediction {
    if let Some(predicted) = action_of(kind).predict(context).await.transpose() {
        return predicted.unwrap_or_else(ActionError::into_prediction);
    }
    if !kind.looks() {
        return Prediction::new(
            Finding::Unknown,
            format!("it is unknown what {} would do", kind.name()),
        );
    }
    let report = check_once(context, kind).await;
    let would = format!("would check ({}); now: {}", kind.name(), report.seen);
    Prediction::new(report.finding, would).with(report.details)
}

/// Secrets are only allowed in the headers and body of a request and in the environment of a program. Elsewhere
/// they would appear in process lists, logs or on the screen.
fn check_secrets(kind: &Kind) -> Result<(), String> {
    let mut misplaced = false;
    kind.clone().texts(&mut |slot| {
        misplaced |= !matches!(slot, Slot::Private(_)) && Secrets::marked(slot.as_str());
    });
    if misplaced {
        return Err(format!(
            "{}: a secret is only allowed in the environment of a command, and in the headers or body of a request",
            kind.name()
        ));
    }
    Ok(())
}
