//! The decisions of a session, each with what was known at that moment.

use super::{
    entries::{DecisionEntry, DecisionFact},
    sentence::{question_title, title},
};
use crate::{
    content::model::{self, on_host},
    drawing::compose::non_empty,
};
use engine::journal::JournalRecord;
use runbook::{
    model::{Danger, Input, InputKind, LOCAL, Step, StepId},
    plan::describe_on,
};
use session::{Event, RecordedAnswer, RenderContext, State, StepState};
use text::compose::JoinExt;
use text::{units::Stamp, words::duration};

/// Lists the decisions. This rebuilds the state event by event, because a text may have had other values when the
/// decision was made.
pub fn gather(records: &[JournalRecord], last: &State) -> Vec<DecisionEntry> {
    let mut decisions = Vec::new();
    let [
        JournalRecord {
            at,
            event: Event::Opened(opened),
            ..
        },
        rest @ ..,
    ] = records
    else {
        return decisions;
    };
    let mut state = last.rewound((**opened).clone());
    let mut driver = &opened.operator;
    let mut last_driven = *at;
    // A resume ends all earlier confirmations, so the next step is asked for.
    let mut is_just_resumed = false;
    let mut covers_nothing = false;
    let mut follows_own_note = false;
    let mut own_stops = std::collections::BTreeSet::new();
    let mut listed_stops = std::collections::BTreeSet::new();
    for JournalRecord { at, event, .. } in rest {
        if let Event::SideActionStarted {
            host,
            watch,
            renews,
            ..
        } = event
            && (follows_own_note || watch.is_some() || *renews)
        {
            own_stops.insert(host);
        }
        follows_own_note = matches!(
            event,
            Event::Noted {
                automatic: true,
                ..
            }
        );
        let is_automatic = follows_own_note
            || matches!(event, Event::PauseActionFinished { .. })
            || matches!(event, Event::SideActionFinished { host, .. } if own_stops.remove(host));
        if let Event::Resumed { operator, .. } | Event::InventoryReplaced { operator, .. } = event {
            driver = operator;
        }
        is_just_resumed |= matches!(event, Event::Resumed { .. });
        covers_nothing |= is_just_resumed;
        let decision = match event {
            // A watch repeats its stop for as long as its check fails.
            Event::SideActionFinished { host, seen, .. }
                if is_automatic
                    && !listed_stops.insert((host, seen, state.service_changes.len())) =>
            {
                None
            }
            Event::Confirmed { step, typed, .. } => {
                let was_asked = std::mem::take(&mut is_just_resumed);
                let continued = continuation(&state, step, &mut covers_nothing)
                    .filter(|_| !event.is_unattended());
                decision_for_confirmation(&state, step, typed.clone(), was_asked).or(continued)
            }
            _ => decision_for_event(&state, event, at.since(last_driven)),
        };
        if let Some(decision) = decision {
            decisions.push(DecisionEntry {
                at: (*at).into(),
                by: if is_automatic {
                    "Firstlight".to_owned()
                } else {
                    driver.clone()
                },
                is_interlude: decision.is_interlude || matches!(event, Event::Resumed { .. }),
                ..decision
            });
        }
        if !event.is_takeover() {
            last_driven = *at;
        }
        if let Event::StepDone { step } = event
            && let Some(model) = state.runbook_step(step)
        {
            if model.danger > Danger::Reads {
                add_done(&mut decisions, &state, model, *at);
            } else if let Some(own) = decisions
                .iter_mut()
                .rfind(|decision| decision.what == model.title)
            {
                own.only_asked = true;
            }
        }
        // The caller has already applied the same events successfully.
        if state.apply(*at, event).is_err() {
            break;
        }
    }
    decisions
}

/// The Enter for a step that usually needs none: it runs again, or a resume has ended the confirmation that covered it.
fn continuation(state: &State, id: &StepId, covers_nothing: &mut bool) -> Option<DecisionEntry> {
    let (step, model) = model::step(state, id)?;
    if model.with.is_empty() {
        let this = runbook::model::ConfirmedWith::Step(id.clone());
        let mut steps = state.runbook().all_steps();
        *covers_nothing = *covers_nothing && steps.all(|later| !later.with.contains(&this));
        return None;
    }
    let verb = match (std::mem::take(covers_nothing), &step.reopen_reason) {
        (_, Some(_)) => "Repeated",
        (true, None) => "Continued with",
        (false, None) => return None,
    };
    Some(DecisionEntry {
        what: format!("{verb} “{}”", model.title),
        because: why_repeated(state, step),
        ..DecisionEntry::default()
    })
}

fn why_repeated(state: &State, step: &StepState) -> Option<String> {
    match &step.reopened_before {
        Some(rerun) => Some(format!(
            "it was outdated, as was “{}”",
            state.step_title(rerun)
        )),
        None => step
            .reopen_reason
            .as_ref()
            .or_else(|| state.why_revisited(state.runbook_step(&step.id)?))
            .cloned(),
    }
}

/// The title of a completed step. It must not claim a block that the service manager lacks.
fn done_title(state: &State, model: &runbook::model::Step) -> String {
    match state.unblockable_hosts(|_, step| *step == model.id) {
        Some(hosts) => format!(
            "{} (starts could NOT be blocked on {hosts}: only a note asked people not to start it)",
            model.title
        ),
        None => model.title.clone(),
    }
}

/// Adds a completed step to the last decision. If a step's own phrase was typed before a resume, it belongs to that.
fn add_done(
    decisions: &mut [DecisionEntry],
    state: &State,
    model: &runbook::model::Step,
    at: Stamp,
) {
    let title = &done_title(state, model);
    let before = decisions
        .iter_mut()
        .rfind(|decision| !decision.is_interlude);
    let cause = match before {
        Some(decision)
            if decision.typed.is_some()
                && decision.done_at.is_none()
                && title.starts_with(&decision.what) =>
        {
            Some(decision)
        }
        _ => decisions.last_mut(),
    };
    let Some(cause) = cause else { return };
    if !cause.done.contains(title) && state.failures_of(&model.id).is_empty() {
        cause.done.push(title.clone());
    }
    cause.had_nothing_to_do =
        model.runs_undo() && cause.done.len() == 1 && !state.has_changed_anything();
    cause.done_at = Some(at.into());
}

/// The decision behind an event, without its time and its author. Nobody drove the session for `away_ms` before it.
fn decision_for_event(state: &State, event: &Event, away_ms: u64) -> Option<DecisionEntry> {
    let mut decision = DecisionEntry::default();
    let (what, because): (String, &str) = match event {
        Event::Began => {
            let inputs = state.runbook().inputs.iter();
            let answered = inputs.filter(|input| state.answers.contains_key(&input.id));
            decision.answers = answered
                .filter_map(|input| titled_answer(state, input))
                .collect();
            (format!("Started: {}", state.runbook().title), "")
        }
        // Someone who only reads a finished session does not drive it.
        Event::Resumed { machine, .. } if !state.is_over() => (
            format!("Resumed the session on {machine}"),
            &format!("nobody had driven it for {}", duration(away_ms)),
        ),
        Event::Answered {
            input,
            answer: Some(RecordedAnswer::Secret),
        } if state.entered_secrets.contains(input) => (
            format!(
                "Entered \u{201c}{}\u{201d} again",
                question_title(state, input)
            ),
            "",
        ),
        Event::Waived {
            step,
            host,
            check,
            seen,
            reason,
        } => {
            decision.on = vec![new_fact("found", seen.clone())];
            let (title, host) = (title(state, step), on_host(host));
            (format!("Continued without {check}, {title}{host}"), reason)
        }
        Event::ValueEntered { name, value, .. } => (format!("Entered {value} as `{name}`"), ""),
        Event::Overridden {
            step,
            host,
            gate,
            reason,
            seen,
        } => {
            let gate = state.row(step, host).and_then(|row| row.gates.get(*gate));
            let description = gate.map_or("a gate", |gate| &gate.rendered.say);
            decision.on = vec![new_fact("found", seen.clone())];
            let (title, host) = (title(state, step), on_host(host));
            let what = format!("Overrode the check \u{201c}{description}\u{201d}, {title}{host}");
            (what, reason)
        }
        Event::RowByHand { step, host, reason } => {
            let (title, host) = (title(state, step), on_host(host));
            (format!("Did \u{201c}{title}\u{201d} by hand{host}"), reason)
        }
        Event::StepSkipped { step, reason } => (
            format!("Skipped \u{201c}{}\u{201d}", title(state, step)),
            reason,
        ),
        // This is no decision, but later ones rely on it.
        Event::DoubtSettled {
            attempt,
            happened: true,
            by_person: false,
            how,
            ..
        } => {
            decision.is_interlude = true;
            let attempt = state.attempts.get(attempt)?;
            (
                format!(
                    "Found out that \u{201c}{}\u{201d} had happened{}",
                    title(state, &attempt.step),
                    on_host(&attempt.host)
                ),
                &format!("its result was lost, so Firstlight checked: {how}"),
            )
        }
        Event::WentBack {
            step,
            reason,
            automatic: false,
        } => (
            format!("Went back to \u{201c}{}\u{201d}", title(state, step)),
            reason,
        ),
        Event::UndoByHand { entry, reason } => {
            let entry = state.undo.iter().find(|other| &other.id == entry)?;
            let undo = describe_on(&entry.kind, state.inventory(), &entry.host);
            (
                format!(
                    "Undid by hand, or left as it is{}: {undo}",
                    on_host(&entry.host)
                ),
                reason,
            )
        }
        Event::Abandoned { reason } => ("Aborted the session".to_owned(), reason),
        Event::HostExcluded { host, reason } => (format!("Excluded {host}"), reason),
        Event::HostIncluded { host, reason } => (format!("Included {host} again"), reason),
        Event::HostRepaired { host, how } => (format!("Repaired {host}"), how),
        Event::InventoryReplaced { name, differs, .. } => (
            format!("Switched to the inventory {name}"),
            &differs.join("; "),
        ),
        Event::Noted { text, .. } => ("Noted".to_owned(), text),
        _ => (describe_side_action(state, event)?, ""),
    };
    Some(DecisionEntry {
        what,
        because: non_empty(because).map(str::to_owned),
        ..decision
    })
}

fn describe_side_action(state: &State, event: &Event) -> Option<String> {
    match event {
        Event::PauseActionFinished { what, report } => {
            Some(state.describe_pause_result(what, report))
        }
        Event::BlockStarted { host, text, .. } => Some(format!(
            "Asked to run{}: {}",
            on_host(host),
            text.replace('\n', " ↵ ")
        )),
        Event::BlockFinished { seen, .. } => Some(format!(
            "Result of {}: {seen}",
            state.running_block()?.name()
        )),
        Event::SideActionStarted { kind, .. } => {
            let favour = state.favours().find(|favour| favour.kind == *kind)?;
            Some(format!("Asked a colleague {}", favour.say))
        }
        Event::SideActionFinished {
            host,
            succeeded,
            seen,
        } if !(*succeeded && state.inventory().practice && host.as_str() == LOCAL) => {
            let verb = if *succeeded { "Ran" } else { "Tried" };
            Some(format!("{verb} an action{}: {seen}", on_host(host)))
        }
        _ => None,
    }
}

/// The decision behind a confirmed step; `None` if an earlier confirmation covers it, or if there was nothing to
/// decide.
fn decision_for_confirmation(
    state: &State,
    id: &StepId,
    typed: Option<String>,
    was_asked: bool,
) -> Option<DecisionEntry> {
    let (step, model) = model::step(state, id)?;
    let inputs: Vec<_> = state
        .questions_of(model)
        .filter(|input| !input.switch || state.answers.contains_key(&input.id))
        .collect();
    let is_anew = state.is_decided_anew(model) || was_asked && model.decision.is_some();
    if (!model.with.is_empty() || model::has_typed_phrase_of(state, model)) && !is_anew
        || model.decision.is_none()
            && inputs.is_empty()
            && model.checklist.is_empty()
            && typed.is_none()
    {
        return None;
    }
    // A single question needs no title, because the step is about it.
    let describe = if inputs.len() == 1 {
        describe_answer
    } else {
        titled_answer
    };
    Some(DecisionEntry {
        what: model.title.clone(),
        answers: inputs
            .iter()
            .filter_map(|input| describe(state, input))
            .collect(),
        typed,
        because: why_repeated(state, step),
        on: known_facts(state, model, step),
        ..DecisionEntry::default()
    })
}

fn titled_answer(state: &State, input: &Input) -> Option<String> {
    Some(format!(
        "{} {}",
        input.title,
        describe_answer(state, input)?
    ))
}

/// An answer in words.
fn describe_answer(state: &State, input: &Input) -> Option<String> {
    Some(match RenderContext::local(state).answer(input)? {
        RecordedAnswer::Text(text) if text.is_empty() => return None,
        RecordedAnswer::Text(text) => choice_label(state, input, text),
        RecordedAnswer::Picked { value, entry } => {
            let InputKind::Pick { show, .. } = &input.kind else {
                return Some(value);
            };
            let members = show.iter().filter_map(|name| {
                let (member, name) = (entry.get(name)?, name.replace('_', " "));
                Some(match member {
                    serde_json::Value::String(text) if text.is_empty() => return None,
                    serde_json::Value::String(text) if name == "name" => text.clone(),
                    serde_json::Value::String(text) => format!("{name} {text}"),
                    other => format!("{name} {other}"),
                })
            });
            non_empty(&members.joined(", ")).map_or(value, str::to_owned)
        }
        RecordedAnswer::Secret => "a secret, which is written down nowhere".to_owned(),
    })
}

/// The name under which an answer was offered.
fn choice_label(state: &State, input: &Input, text: String) -> String {
    let InputKind::Choice(choices) = &input.kind else {
        return text;
    };
    let Some(choice) = choices.iter().find(|choice| choice.value == text) else {
        return text;
    };
    RenderContext::local(state).choice_label(choice)
}

fn new_fact(about: &str, seen: String) -> DecisionFact {
    DecisionFact {
        about: about.to_owned(),
        seen,
    }
}

/// Returns the contents of the screen on which a step was confirmed.
fn known_facts(state: &State, model: &Step, step: &StepState) -> Vec<DecisionFact> {
    let context = RenderContext::local(state);
    let mut facts = Vec::new();
    if let Some(decision) = &model.decision {
        let texts = [
            // Some headlines only repeat the step's title.
            Some(context.headline(decision)).filter(|text| !text.starts_with(&model.title)),
            decision.means.as_ref().map(|means| context.display(means)),
            context.render_known_lines(decision.costs.as_ref()),
        ];
        facts.extend(
            texts
                .into_iter()
                .flatten()
                .filter(|text| !text.trim().is_empty())
                .map(|text| new_fact("", text)),
        );
        for fact in crate::content::decision::facts(state, decision) {
            facts.push(new_fact(&fact.label, fact.text));
        }
        for (label, id) in &decision.evidence {
            for (report, hosts) in state.step(id).map_or_default(model::grouped_reports) {
                let seen = match hosts.as_slice() {
                    [host] if host.as_str() == LOCAL => report.clone(),
                    _ => format!("{}: {report}", hosts.iter().joined(", ")),
                };
                facts.push(new_fact(label, seen));
            }
        }
    } else if !model.why.0.is_empty() {
        facts.push(new_fact("", context.display(&model.why)));
    }
    for item in &model.checklist {
        if step.ticked.contains(&item.id) {
            facts.push(new_fact("ticked", context.display(&item.text)));
        }
    }
    facts
}
