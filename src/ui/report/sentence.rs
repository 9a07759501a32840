//! Describes each event in a sentence, for the report's timeline and for the line mode.

use crate::content::model;
use runbook::{
    model::{HostName, InputId, StepId},
    plan::describe,
};
use session::{Event, Finding, Outcome, RecordedAnswer, State, StepDisplayStatus, UndoId};
use text::compose::{only_if, prefixed};

/// How sentences name steps, hosts and checks. That depends on the text around them.
pub trait EventNames {
    /// The session.
    fn state(&self) -> &State;
    /// The person who drives it.
    fn operator(&self) -> &str;
    /// A step on one of its hosts.
    fn row(&self, step: &StepId, host: &HostName) -> String;
    /// A check, by its number in the step.
    fn gate(&self, step: &StepId, host: &HostName, gate: usize) -> String;
    /// How long an action took.
    fn format_duration(&self, ms: u64) -> String;
}

/// The sentence for an event.
pub fn describe_event(names: &impl EventNames, event: &Event) -> String {
    describe_step_event(names, event)
        .or_else(|| describe_row_event(names, event))
        .unwrap_or_else(|| describe_session_event(names, event))
}

/// The sentence for an event about a whole step.
fn describe_step_event(names: &dyn EventNames, event: &Event) -> Option<String> {
    let operator = names.operator();
    // The words before and after the title of the step.
    let (before, step, after): (&str, _, &str) = match event {
        Event::Ticked { step, item, on } => (
            &format!("{operator} {}ticked {item} of ", only_if(!on, "un")),
            step,
            "",
        ),
        Event::StepReady { step } => ("", step, " is next"),
        Event::StepNotNeeded { step, why } => ("", step, &format!(" is not needed: {why}")),
        Event::Confirmed { step, typed, .. } => {
            let typed = typed.as_ref().map(|typed| format!("{typed:?}"));
            (
                &format!("{operator} confirmed "),
                step,
                &prefixed(", typing ", typed),
            )
        }
        Event::StepStarted { step, .. } => ("", step, " started"),
        Event::StepDone { step } => ("", step, " is done"),
        Event::StepSkipped { step, reason } => (
            &format!("{operator} skipped "),
            step,
            &format!(": {reason}"),
        ),
        Event::WentBack {
            step,
            reason,
            automatic: false,
        } => (
            &format!("{operator} went back to "),
            step,
            &format!(": {reason}"),
        ),
        Event::StepReopened { step, why, .. }
        | Event::WentBack {
            step,
            reason: why,
            automatic: true,
        } => ("", step, &format!(" has to run again: {why}")),
        Event::UndoSettled { entry, by: step } => (
            "permanent since ",
            step,
            &format!(": {}", describe_undo(names.state(), *entry)),
        ),
        Event::EndedEarly { step, outcome } => {
            ("", step, &format!(" ended the procedure: {outcome}"))
        }
        _ => return None,
    };
    Some(format!(
        "{before}\u{201c}{}\u{201d}{after}",
        title(names.state(), step)
    ))
}

/// The sentence for an event about a step on one host.
fn describe_row_event(names: &dyn EventNames, event: &Event) -> Option<String> {
    let operator = names.operator();
    Some(match event {
        Event::AttemptStarted {
            attempt,
            step,
            host,
            kind,
            undoes,
            ..
        } => {
            let undo = only_if(undoes.is_some(), "undo, ");
            format!(
                "{attempt}: {undo}{} ({})",
                describe(kind),
                names.row(step, host)
            )
        }
        Event::ActionNotNeeded { step, host, action } => format!(
            "action {} of {} is not needed",
            action + 1,
            names.row(step, host)
        ),
        Event::AttemptFinished {
            attempt,
            outcome,
            took_ms,
        } => {
            let word = status_word(outcome_word(outcome));
            format!(
                "{attempt}: {word} after {}: {}",
                names.format_duration(*took_ms),
                outcome_message(outcome)
            )
        }
        Event::AttemptDoubted { attempt, why, .. } => {
            format!("{attempt}: unknown whether it happened: {why}")
        }
        Event::DoubtSettled {
            attempt,
            happened,
            how,
            ..
        } => {
            let result = if *happened {
                "it had happened"
            } else {
                "counts as not done"
            };
            format!("{attempt}: {result}: {how}")
        }
        Event::RowVerifying { step, host, .. } => format!("checking {}", names.row(step, host)),
        Event::Observed {
            step,
            host,
            gate,
            finding,
            seen,
            ..
        }
        | Event::Rechecked {
            step,
            host,
            gate,
            finding,
            seen,
        } => format!(
            "{}{}: {}: {}: {seen}",
            only_if(matches!(event, Event::Rechecked { .. }), "checked again: "),
            names.row(step, host),
            names.gate(step, host, *gate),
            finding_word(*finding)
        ),
        Event::Refreshed { step, host, .. } => names.row(step, host) + " was checked again",
        Event::Overridden {
            step,
            host,
            gate,
            reason,
            ..
        } => {
            format!(
                "{operator} overrode \u{201c}{}\u{201d} of {}: {reason}",
                names.gate(step, host, *gate),
                names.row(step, host)
            )
        }
        Event::Waived {
            step,
            host,
            check,
            reason,
            ..
        } => format!(
            "{operator} continued {} without {check}: {reason}",
            names.row(step, host)
        ),
        Event::ValueEntered { name, value, .. } => {
            format!("{operator} entered {value} as `{name}`")
        }
        Event::RowByHand { step, host, reason } => {
            format!("{operator} did {} by hand: {reason}", names.row(step, host))
        }
        Event::RowRestarted { step, host } => {
            format!("{operator} ran {} again", names.row(step, host))
        }
        Event::RowStopped { step, host, why } => {
            format!("{} cannot continue: {why}", names.row(step, host))
        }
        Event::GuardsRechecked {
            step, host, seen, ..
        } => format!(
            "{}: its safety checks after the resume: {seen}",
            names.row(step, host)
        ),
        Event::RowDone { step, host, .. } => names.row(step, host) + " is done",
        Event::RecheckStarted { step, host } => {
            names.row(step, host)
                + ": a check does not pass, so Firstlight checks earlier results again"
        }
        _ => return None,
    })
}

/// The sentence for an event about the whole session.
fn describe_session_event(names: &dyn EventNames, event: &Event) -> String {
    let by = names.operator();
    match event {
        Event::Opened(opened) => format!(
            "{} opened the session on {} with version {}",
            opened.operator, opened.machine, opened.version
        ),
        Event::Acknowledged { item, .. } => format!("{by} accepted a consequence ({item})"),
        Event::Answered { input, answer } => {
            let question = question_title(names.state(), input);
            match answer {
                None => format!("{by} withdrew the answer to \u{201c}{question}\u{201d}"),
                Some(RecordedAnswer::Text(value) | RecordedAnswer::Picked { value, .. }) => {
                    format!("{by} answered \u{201c}{question}\u{201d}: {value}")
                }
                Some(RecordedAnswer::Secret) => {
                    format!("{by} entered a secret for \u{201c}{question}\u{201d}")
                }
            }
        }
        Event::Began => format!("{by} started the procedure"),
        Event::Learning => format!("{by} asked for a pause before each item"),
        Event::Watched {
            warning: Some(warning),
            ..
        } => format!("warning: {warning}"),
        Event::Watched { step, .. } => format!(
            "the watch of “{}” has no warning",
            names.state().step_title(step)
        ),
        Event::Seen { sighting, .. } | Event::Glimpsed { sighting, .. } => {
            describe_sighting(names.state(), sighting)
        }
        Event::ForecastExpected => {
            "the actions will be predicted before the first change".to_owned()
        }
        Event::Forecast { warnings } if warnings.is_empty() => {
            "no later action is known to fail".to_owned()
        }
        Event::Forecast { warnings } => format!("warning: {}", warnings.join(". ")),
        Event::LockMissing { why } => format!("no lock keeps other sessions out: {why}"),
        Event::Noted {
            text,
            automatic: true,
            ..
        } => text.clone(),
        Event::Noted { text, .. } => format!("{by} noted: {text}"),
        Event::UndoByHand { entry, reason } => format!(
            "{by} undid by hand, or left as it is: {}: {reason}",
            describe_undo(names.state(), *entry)
        ),
        Event::Abandoned { reason } => format!("{by} aborted the session: {reason}"),
        Event::Ended { outcome, .. } => format!("the session ended: {outcome}"),
        Event::HostExcluded { host, reason } => format!("{by} excluded {host}: {reason}"),
        Event::HostIncluded { host, reason } => format!("{by} included {host} again: {reason}"),
        Event::ExcludedHostObserved {
            host,
            finding: Finding::Unknown,
            seen,
        } => format!("{host}, which is excluded, no longer answers: {seen}"),
        Event::ExcludedHostObserved { host, seen, .. } => {
            format!("{host}, which is excluded, is back: {seen}")
        }
        Event::FailedHostObserved { host, seen, .. } => {
            format!("after the failure on {host}: {seen}")
        }
        Event::HostRepaired { host, how } => {
            format!("{by} confirmed that {host} is repaired: {how}")
        }
        Event::SideActionStarted { host, kind, .. } => {
            format!("started on {host}: {}", kind.describe())
        }
        Event::SideActionFinished {
            host,
            succeeded: true,
            seen,
        } => format!("{host}: {seen}"),
        Event::SideActionFinished { host, seen, .. } => {
            format!("{host}: it did not succeed: {seen}")
        }
        Event::PauseActionStarted { what, kind, .. } => {
            format!("started on {}: {}", what.host, kind.describe())
        }
        Event::PauseActionFinished { what, report } => {
            names.state().describe_pause_result(what, report)
        }
        Event::BlockStarted { host, text, .. } => {
            format!("{by} ran on {host}: {}", text.replace('\n', " ↵ "))
        }
        Event::BlockLeft(_) => "the block has left its terminal".to_owned(),
        Event::BlockFinished { end, seen } => match end {
            session::BlockEnd::NotStarted => format!("the block was not run: {seen}"),
            session::BlockEnd::Unknown => format!("the result of the block is unknown: {seen}"),
            _ => format!("the block has ended with {seen}"),
        },
        Event::TurnsOrdered { last, .. } => format!("the turn of {last} comes last"),
        Event::HaltPlanned { step } => format!(
            "an abort is planned after “{}”",
            names.state().step_title(step)
        ),
        Event::Paused => format!("{by} paused: nothing new is started"),
        Event::Continued => format!("{by} continued"),
        Event::Left { why } => format!("{by} left: {why}"),
        Event::Resumed {
            operator,
            machine,
            version,
            pid,
            ..
        } => format!("{operator} resumed on {machine} with version {version} (process {pid})"),
        Event::InventoryReplaced {
            operator,
            name,
            differs,
            ..
        } => format!(
            "{operator} switched to the inventory {name}: {}",
            differs.join("; ")
        ),
        Event::LastChecksRestarted => "the last checks begin again".to_owned(),
        Event::ClockJumped { by_ms } => {
            format!("the clock jumped by {by_ms} ms; all checks run again")
        }
        _ => String::new(),
    }
}

fn describe_undo(state: &State, id: UndoId) -> String {
    match state.undo.iter().find(|entry| entry.id == id) {
        Some(entry) => format!("{} on {}", describe(&entry.kind), entry.host),
        None => format!("entry {}", id.0),
    }
}

/// The title of a step.
pub fn title(state: &State, step: &StepId) -> String {
    state
        .runbook_step(step)
        .map_or(&step.0, |model| &model.title)
        .clone()
}

/// The title of a question.
pub fn question_title(state: &State, id: &InputId) -> String {
    model::input(state, id)
        .map_or(&id.0, |input| &input.title)
        .clone()
}

/// A finding in words.
pub fn finding_word(finding: Finding) -> &'static str {
    match finding {
        Finding::Holds => "holds",
        Finding::Fails => "does not hold",
        Finding::Unknown => "unknown",
    }
}

/// The condition of a step in the JSON report.
pub(super) fn condition_word(condition: StepDisplayStatus) -> &'static str {
    match condition {
        StepDisplayStatus::Locked => "not reached",
        StepDisplayStatus::Ready => "ready, not started",
        StepDisplayStatus::Running => "running",
        StepDisplayStatus::Verifying => "being verified",
        StepDisplayStatus::Blocked => "blocked",
        StepDisplayStatus::InDoubt => "in doubt",
        StepDisplayStatus::Failed => "failed",
        StepDisplayStatus::Done => "done",
        StepDisplayStatus::NotNeeded => "not needed",
        StepDisplayStatus::Skipped => "skipped",
        StepDisplayStatus::Incomplete => "done in part",
        StepDisplayStatus::Undone => "undone",
    }
}

/// The result of an action in the JSON report.
pub(super) fn outcome_word(outcome: &Outcome) -> &'static str {
    match outcome {
        Outcome::Done(report) if report.finding == Finding::Holds => "done",
        Outcome::Done(report) => finding_word(report.finding),
        Outcome::Refused { .. } => "refused",
        Outcome::Failed { .. } => "failed",
        Outcome::InDoubt { .. } => "in doubt",
        Outcome::Cancelled { .. } => "not begun",
    }
}

/// The status of a step or an action as people read it. The JSON report keeps its own words.
pub(super) fn status_word(status: &str) -> &str {
    match status {
        "in doubt" => "result unknown",
        "being verified" => "checking",
        "not begun" => "not started",
        other => other,
    }
}

pub fn outcome_message(outcome: &Outcome) -> &str {
    match outcome {
        Outcome::Done(report) => &report.seen,
        Outcome::Refused { why, .. }
        | Outcome::Failed { why, .. }
        | Outcome::InDoubt { why }
        | Outcome::Cancelled { why } => why,
    }
}

pub(crate) fn describe_sighting(state: &State, sighting: &session::Sighting) -> String {
    use session::Sighting::{BeforeStart, Cluster, Host};
    let cluster = &state.inventory().cluster;
    match sighting {
        Cluster { is_up: Some(true) } => format!("{cluster} is seen up"),
        Cluster { is_up: Some(false) } => format!("{cluster} is seen down"),
        Cluster { is_up: None } => format!("it is unknown whether {cluster} is up"),
        BeforeStart { host, seen } => format!("before the start on {host}: {seen}"),
        Host { host, facts } => {
            let service = state.main_service().unwrap_or("service");
            let mut parts = vec![match (facts.answers, facts.runs) {
                (_, Some(true)) => format!("the {service} runs"),
                (_, Some(false)) => format!("the {service} does not run"),
                (Some(true), None) => "it answers".to_owned(),
                (Some(false), None) => "it does not answer".to_owned(),
                (None, None) => "its state is unknown".to_owned(),
            }];
            parts.extend(
                facts
                    .cells
                    .iter()
                    .map(|(title, text)| format!("{title}: {text}")),
            );
            format!("seen on {host}: {}", parts.join("; "))
        }
    }
}
