//! Executes the requests of a session: start an action, take over a running one, check, and predict.

use std::{sync::Arc, time::Duration};

use futures_util::future::pending;
use tokio::time::{Instant, sleep, timeout_at};

use super::{
    Secrets, Sink, Tag, World,
    action::NOT_A_LOOK,
    ahead::Before,
    context::{Context, Programs, time_text},
    left_behind,
    slow::late_commands,
};
use crate::kinds::action_of;
use hosts::{Host, Stop};
use runbook::{kind::Kind, model::HostName, text::Slot};
use session::{Finding, Known, Look, Order, Outcome, Prediction, Purpose, Report};

/// Longest time for one safety check in milliseconds, because it runs right before the action.
const GUARD_MS_MAX: u64 = 30_000;
/// Longest time for a prediction, in milliseconds.
const PREDICT_MS_MAX: u64 = 20_000;
/// Part of a prediction's time that is reserved for reporting.
const SAYING: Duration = Duration::from_millis(300);
/// Time after the deadline in which an action can end its child processes.
const ENDING: Duration = Duration::from_secs(8);

/// Runs an action once, after its safety checks. Takes at most the given time and the time to end its child
/// processes.
pub async fn attempt(world: &World, order: &Order, sink: &Sink, stop: &Stop) -> Outcome {
    finished(world, sink, guarded(world, order, sink, stop).await)
}

/// Takes over an action that an earlier process may have started. Follows the same steps as [`attempt`], but
/// only finds the programs on the host and never starts one that changes something. So the outcome is the same
/// as without the interruption. Safety checks are not repeated, because the action has already happened or
/// never will. Only for kinds that support this.
pub async fn reattach(world: &World, order: &Order, sink: &Sink, stop: &Stop) -> Outcome {
    let Some(host) = world
        .hosts
        .get(&order.host)
        .filter(|_| order.kind.can_reattach())
    else {
        return finished(
            world,
            sink,
            Outcome::InDoubt {
                why: "nothing recorded its result".to_owned(),
            },
        );
    };
    sink.note("started by a process that has ended. This is the output that its host has kept, from the first line");
    let outcome = act_on(world, order, host, Programs::begun_before(), sink, stop).await;
    finished(world, sink, outcome)
}

fn finished(world: &World, sink: &Sink, outcome: Outcome) -> Outcome {
    if let Outcome::Refused { why }
    | Outcome::Failed { why }
    | Outcome::InDoubt { why }
    | Outcome::Cancelled { why } = &outcome
    {
        sink.note(why);
    }
    sink.flush();
    world.secrets.redact_outcome(outcome)
}

async fn guarded(world: &World, order: &Order, sink: &Sink, stop: &Stop) -> Outcome {
    if let Some(why) = misplaced_secret(&order.kind) {
        return Outcome::Failed { why };
    }
    let Some(host) = world.hosts.get(&order.host) else {
        return Outcome::Failed {
            why: format!("the inventory has no host {}", order.host),
        };
    };
    let mut preconditions = Vec::new();
    for guard in &order.guards {
        if stop.is_stopped() {
            return Outcome::Cancelled {
                why: "stopped before it started".to_owned(),
            };
        }
        let deadline = Instant::now() + Duration::from_millis(order.timeout_ms.min(GUARD_MS_MAX));
        let none = Sink::none();
        let context = Context {
            world,
            name: &order.host,
            host: host.clone(),
            known: &order.known,
            sink: &none,
            stop,
            deadline,
            tag: None,
            programs: Programs::default(),
            before: None,
        };
        let report = look_within(&context, guard).await;
        let why = match report.finding {
            Finding::Holds => {
                preconditions.extend(action_of(guard).preconditions(&context, &report));
                continue;
            }
            Finding::Fails => report.seen,
            Finding::Unknown => {
                format!(
                    "the result of its safety check ({}) is unknown: {}",
                    guard.name(),
                    report.seen
                )
            }
        };
        return Outcome::Refused { why };
    }
    if stop.is_stopped() {
        return Outcome::Cancelled {
            why: "stopped before it started".to_owned(),
        };
    }
    if let Some(record) = world.record.as_ref().filter(|_| !order.kind.looks())
        && let Err(error) = record.check()
    {
        return Outcome::Refused {
            why: error.to_string(),
        };
    }
    let host = host.guarded(preconditions).unwrap_or(host);
    act_on(world, order, host, Programs::default(), sink, stop).await
}

async fn act_on(
    world: &World,
    order: &Order,
    host: Arc<dyn Host>,
    programs: Programs,
    sink: &Sink,
    stop: &Stop,
) -> Outcome {
    let deadline = Instant::now() + Duration::from_millis(order.timeout_ms);
    let tag = Some(Tag::Attempt(order.attempt.to_string()));
    let (name, known) = (&order.host, &order.known);
    let context = Context {
        world,
        name,
        host,
        known,
        sink,
        stop,
        deadline,
        tag,
        programs,
        before: None,
    };
    if order.kind.looks() {
        return from_look(&context, &order.kind).await;
    }
    let longest = time_text(Duration::from_millis(order.timeout_ms));
    left_behind::before(&context, &order.kind).await;
    let ended = timeout_at(deadline + ENDING, action_of(&order.kind).act(&context)).await;
    left_behind::after(&context, &order.kind).await;
    match ended {
        Ok(Ok(report)) => Outcome::Done(report),
        // The host has the result, but it was not read.
        Ok(Err(error)) if context.programs.begun && context.programs.count() == 0 => {
            Outcome::InDoubt {
                why: format!("its result cannot be looked up: {}", String::from(error)),
            }
        }
        Ok(Err(error)) => error.into(),
        Err(_) => Outcome::InDoubt {
            why: format!("no result within {longest}; it may have happened"),
        },
    }
}

/// Runs a check as an action. Its result is never unknown, because it changes nothing.
async fn from_look(context: &Context<'_>, kind: &Kind) -> Outcome {
    let report = tokio::select! {
        report = look_within(context, kind) => report,
        () = context.stop.stopped() => {
            return Outcome::Cancelled { why: "stopped; it only reads, so nothing was changed".to_owned() };
        }
    };
    for line in &report.details {
        context.sink.note(line);
    }
    match report.finding {
        Finding::Holds => Outcome::Done(report),
        Finding::Fails => Outcome::Failed { why: report.seen },
        Finding::Unknown => Outcome::Failed {
            why: format!("unknown: {}", report.seen),
        },
    }
}

/// Checks once. If the time is over, the result is unknown.
pub async fn look(world: &World, look: &Look) -> Report {
    let Some(host) = world.hosts.get(&look.host) else {
        return Report::unknown(format!("the inventory has no host {}", look.host));
    };
    let deadline = Instant::now() + Duration::from_millis(look.timeout_ms);
    let (sink, stop) = (Sink::none(), Stop::never());
    let tag = tag_of(&look.purpose);
    let programs = Programs::default();
    let context = Context {
        world,
        name: &look.host,
        host,
        known: &look.known,
        sink: &sink,
        stop: &stop,
        deadline,
        tag,
        programs,
        before: None,
    };
    world
        .secrets
        .redact_report(look_within(&context, &look.kind).await)
}

/// Only steps' checks save evidence; the others just ask whether something is true.
fn tag_of(purpose: &Purpose) -> Option<Tag> {
    match purpose {
        Purpose::Gate {
            step, host, gate, ..
        } => Some(Tag::Look(format!("{step}-{host}-g{gate}"))),
        Purpose::Happened { .. }
        | Purpose::DidNot { .. }
        | Purpose::Answers { .. }
        | Purpose::Back { .. }
        | Purpose::StillSo { .. } => None,
    }
}

async fn look_within(context: &Context<'_>, kind: &Kind) -> Report {
    // Kinds that change something are never run as a check.
    if !kind.looks() {
        return Report::unknown(NOT_A_LOOK);
    }
    if let Some(why) = misplaced_secret(kind) {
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
        looked = timeout_at(context.deadline, action_of(kind).look(context)) => looked,
        never = measure => never,
    };
    match (looked, late) {
        (Ok(report), _) => report.unwrap_or_else(Report::unknown),
        (Err(_), Some(late)) => Report::unknown(format!("no answer within {longest}. {late}")),
        (Err(_), None) => Report::unknown(format!("no answer within {longest}")),
    }
}

/// Predicts what an action would do after the earlier ones, each given with its host. Only reads.
pub async fn predict(
    world: &World,
    host: &HostName,
    kind: &Kind,
    known: &Known,
    before: &[(HostName, Kind)],
) -> Prediction {
    predict_within(
        world,
        host,
        kind,
        known,
        before,
        Duration::from_millis(PREDICT_MS_MAX),
    )
    .await
}

/// Predicts with a given time limit, because a check needs as much time as in the session.
pub async fn predict_within(
    world: &World,
    host: &HostName,
    kind: &Kind,
    known: &Known,
    before: &[(HostName, Kind)],
    within: Duration,
) -> Prediction {
    let before = Before::new(&world.hosts, before.to_vec());
    let Some(found) = before.host(host) else {
        return Prediction::new(Finding::Fails, format!("the inventory has no host {host}"));
    };
    let deadline = Instant::now() + within;
    let (sink, stop) = (Sink::none(), Stop::never());
    let programs = Programs::default();
    let (name, host, sink, stop, tag) = (host, found, &sink, &stop, None);
    let context = Context {
        world,
        name,
        host,
        known,
        sink,
        stop,
        deadline,
        tag,
        programs,
        before: Some(&before),
    };
    let mut prediction = prediction_of(&context, kind).await;
    prediction.would = world.secrets.redact(&prediction.would);
    world.secrets.redact_lines(&mut prediction.details);
    prediction
}

/// Predicts what an action would do. Ends shortly before the time is over, so that the result can still be
/// reported.
pub(super) async fn prediction_of(context: &Context<'_>, kind: &Kind) -> Prediction {
    if let Some(why) = misplaced_secret(kind) {
        return Prediction::new(Finding::Fails, why);
    }
    let deadline = Instant::now() + context.time_left().saturating_sub(SAYING);
    let prediction = timeout_at(deadline, predicted(context, kind)).await;
    let prediction = prediction.map(|prediction| match context.before {
        Some(before) => before.judge(kind, prediction),
        None => prediction,
    });
    prediction.unwrap_or_else(|_| {
        Prediction::new(
            Finding::Unknown,
            format!("{}: no answer in time", kind.name()),
        )
    })
}

async fn predicted(context: &Context<'_>, kind: &Kind) -> Prediction {
    let action = action_of(kind);
    if let Some(prediction) = action.predict(context).await {
        return prediction;
    }
    if !kind.looks() {
        return Prediction::new(
            Finding::Unknown,
            format!("it is unknown what {} would do", kind.name()),
        );
    }
    let report = action.look(context).await.unwrap_or_else(Report::unknown);
    let would = format!("would check ({}); now: {}", kind.name(), report.seen);
    Prediction::new(report.finding, would).with(report.details)
}

/// Secrets are only allowed in the headers and body of a request and in the environment of a program. Elsewhere
/// they would appear in process lists, logs or on the screen.
fn misplaced_secret(kind: &Kind) -> Option<String> {
    let mut misplaced = false;
    kind.clone().texts(&mut |slot| {
        misplaced |= match slot {
            Slot::Plain(text) => Secrets::marked(text.as_str()),
            Slot::Shell(text) => Secrets::marked(text.as_str()),
            Slot::Private(_) => false,
        };
    });
    misplaced.then(|| {
        format!(
            "{}: a secret is only allowed in the environment of a command, and in the headers or body of a request",
            kind.name()
        )
    })
}
