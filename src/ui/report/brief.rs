//! The status of a session in about ten lines, for the incident channel or for the next person who drives it.
//!
//! Each line answers one question: what was found, what was done, what is running, what is unknown, what is decided
//! next, what is at risk, how to take over.

use std::collections::BTreeMap;

use super::{decided::as_shown, next, radius, standing::point_of_no_return};
use ::text::units::Stamp;
use runbook::{
    Mode,
    inventory::Reach,
    kind::Told,
    model::{Confirm, Danger, Input, Step},
};
use session::{
    Closing, Context, Ending, Finding, Life, Row, Serves, State, StepState, StepStatus, UndoStatus,
    blocks, clocks, to_come,
};
use text::{
    clean,
    words::{duration, moment},
};

/// Most decisions and steps that are listed, the newest last.
const NEWEST: usize = 4;
/// Most blocks and unknown facts that are listed.
const NAMED: usize = 3;
/// Columns of the label that each line begins with.
pub const BRIEF_LABEL: usize = 11;
/// Longest line, in characters.
const LINE_MAX: usize = 300;

/// The status as text. `driven` is false if nobody drives the session, although it is not over.
pub fn brief(state: &State, now: Stamp, driven: bool) -> String {
    let opened = &state.session.opened;
    let mode = match (opened.inventory.practice, opened.mode) {
        (true, _) => "PRACTICE, not a real cluster",
        (false, Mode::Recovery) => "recovery",
        (false, Mode::Training) => "training",
    };
    let ends = if let Life::Ended { at, .. } = &state.life {
        *at
    } else {
        now
    };
    let took = duration(ends.since(state.session.at) / 1_000 * 1_000);
    let took = match (state.is_over(), driven) {
        (true, _) => format!("{took}, driven"),
        (false, true) => format!("{took} so far, driven"),
        (false, false) => format!("{took} so far, driven by nobody now, last"),
    };
    let cluster = format!("{}:", state.inventory().cluster);
    let what = format!(
        "{}; {mode}; {took} by {}",
        state.runbook().title,
        state.driver
    );
    let mut lines = vec![(cluster.as_str(), what)];
    lines.extend(how_it_ends(state));
    if let Some(down) = state.says_down() {
        let until = "until this session continues; what is already running keeps running";
        lines.push(("now", format!("{down}, {until}")));
    }
    // After the point of no return only the headline of the diagnosis still matters.
    let mut found = found(state);
    if point_of_no_return(state).is_some() {
        found.truncate(found.find(": ").unwrap_or(found.len()));
    }
    lines.extend([
        ("found", found),
        ("decided", decided(state)),
        ("done", done(state)),
        ("runs", runs(state, now)),
        ("lost", lost(state, now)),
        ("to tell", told(state)),
        ("to create", next::to_create(state).join(", ")),
        ("unknown", not_known(state, driven)),
    ]);
    for (label, text) in coming(state, now) {
        lines.push(if label == "runs now" && !driven && !state.is_over() {
            let nobody = "Nobody drives the session, so nothing continues";
            ("stopped at", format!("{text}. {nobody}"))
        } else {
            (label, text)
        });
    }
    let service = state.service().filter(|_| state.is_over());
    if service.is_some_and(|service| service.serves != Serves::Yes) {
        lines.push(("next", next::next(state).words()));
    }
    lines.push(("at risk", at_risk(state, now)));
    for end in state.open_ends() {
        let host = &end.host;
        for (at, todo) in end.todo.iter().enumerate() {
            lines.push(("to do", format!("when {host} returns ({}): {todo}", at + 1)));
        }
        let session = &opened.session;
        lines.push((
            "",
            format!("then: firstlight settle {host} --session {session} --because HOW"),
        ));
    }
    if !state.is_over() {
        lines.push(("take over", take_over(state, driven)));
    }
    lines.push(("record", format!("firstlight report {}", opened.session)));
    lines
        .iter()
        .map(|(label, text)| line(label, text))
        .collect()
}

/// A line of the status; nothing without a text. Instructions are never cut.
fn line(label: &str, text: &str) -> String {
    let mut text = clean::line(text);
    if !matches!(label, "to do" | "next")
        && let Some((end, _)) = text.char_indices().nth(LINE_MAX)
    {
        text.truncate(end);
        text.truncate(text.rfind(' ').unwrap_or(end));
        text.push('…');
    }
    if text.is_empty() {
        return text;
    }
    // A long label still has a space after it.
    format!("{:<BRIEF_LABEL$}{text}\n", format!("{label} "))
}

/// How the session ended, or why it is ending.
fn how_it_ends(state: &State) -> Option<(&'static str, String)> {
    Some(match (&state.life, state.ending()) {
        (Life::Ended { outcome, .. }, _) => {
            // The line "runs" has the reasons.
            let short = state
                .service()
                .and_then(|service| Some((service.headline(), service.besides(outcome)?)));
            (
                "ended",
                short.map_or_else(
                    || outcome.clone(),
                    |(headline, rest)| format!("{headline}; {rest}"),
                ),
            )
        }
        (_, Some(Ending::Abandoned { reason })) => {
            let stays = stays(state)
                .map(|stays| format!(", but not this: {stays}"))
                .unwrap_or_default();
            (
                "aborted",
                format!("{reason}; Firstlight is undoing its changes{stays}"),
            )
        }
        (_, Some(Ending::Early { outcome })) => (
            "ends early",
            format!("{outcome}; Firstlight is undoing its changes"),
        ),
        (_, None) => return None,
    })
}

/// Describes the changes that cannot be undone, although the session was aborted.
pub fn stays(state: &State) -> Option<String> {
    let model = state
        .past_return()
        .filter(|_| state.ending().is_some() || state.is_over())?;
    let outcome = model
        .outcome
        .as_ref()
        .map(|text| Context::here(state).show(text));
    Some(outcome.unwrap_or_else(|| format!("\u{201c}{}\u{201d} was done", model.title)))
}

fn steps(state: &State) -> impl Iterator<Item = (&StepState, &Step)> {
    state
        .steps
        .iter()
        .filter_map(|step| Some((step.as_ref(), state.step_model(&step.id)?.1)))
}

fn newest(all: Vec<String>) -> String {
    let before = all.len().saturating_sub(NEWEST);
    let shown = all.into_iter().skip(before).collect::<Vec<_>>().join("; ");
    if before > 0 {
        format!("{shown}; and {before} earlier ones")
    } else {
        shown
    }
}

/// The last diagnosis: a decision that has evidence and changes nothing itself.
fn diagnosis(state: &State) -> Option<(&StepState, &Step)> {
    let put = steps(state).filter(|(step, model)| {
        let is_put = !matches!(
            step.status,
            StepStatus::Locked | StepStatus::Closed(Closing::NotNeeded { .. })
        );
        is_put && model.danger == Danger::Reads
    });
    put.filter(|(_, model)| {
        model.decision.as_ref().is_some_and(|decision| {
            // A headline whose finding no longer counts cannot be rendered.
            !decision.evidence.is_empty() && Context::here(state).text(&decision.headline).is_ok()
        })
    })
    .last()
}

/// The last diagnosis, in the words that the engineer read.
pub fn found(state: &State) -> String {
    let context = Context::here(state);
    let last = diagnosis(state).and_then(|(step, model)| Some((step, model.decision.as_ref()?)));
    let Some((step, decision)) = last else {
        return String::new();
    };
    let headline = context.show(&decision.headline);
    // The explanation was true only until the decision.
    match decision.means.as_ref().filter(|_| !step.is_closed()) {
        Some(means) => format!("{headline}. {}", context.show(means)),
        None => headline,
    }
}

/// The newest decisions, with their answers.
fn decided(state: &State) -> String {
    let context = Context::here(state);
    let asked = steps(state)
        .filter(|(step, model)| step.confirmed && step.started.is_some() && model.with.is_empty());
    let told = asked.filter_map(|(_, model)| {
        let answers = state
            .asked_by(model)
            .filter_map(|input| match context.answer(input)? {
                session::Answer::Picked { value, .. } => {
                    value.rsplit('/').next().map(str::to_owned)
                }
                session::Answer::Text(text) => {
                    Some(as_shown(state, input, text)).filter(|text| !text.is_empty())
                }
                session::Answer::Secret => None,
            });
        let answers: Vec<String> = answers.collect();
        // A confirmation without an answer is in the line "done".
        (!answers.is_empty()).then(|| format!("{}: {}", model.title, answers.join(", ")))
    });
    newest(told.collect())
}

/// True if a step changed something on this host.
fn changed_by(state: &State, model: &Step, row: &Row) -> bool {
    let context = Context::new(state, &row.host);
    let mut actions = model.actions.iter().filter(|one| !one.kind.looks());
    row.by_hand.is_some()
        || row.has_acted && actions.any(|one| context.comes(one.when.as_ref()) != Some(false))
}

fn done(state: &State) -> String {
    let mut titles = Vec::new();
    for (step, model) in steps(state) {
        // After an early end, undone steps do not count.
        let mut own = state
            .undo
            .iter()
            .filter(|one| one.step == step.id)
            .peekable();
        let is_undone = state.ending().is_some()
            && own.peek().is_some()
            && own.all(|one| matches!(one.status, UndoStatus::Undone { .. }));
        if step.status == StepStatus::Closed(Closing::Done)
            && model.danger > Danger::Reads
            && !is_undone
            && step.rows.iter().any(|row| changed_by(state, model, row))
        {
            titles.push(model.title.clone());
        }
    }
    if titles.is_empty() && !state.has_changed_anything() {
        "no changes yet".to_owned()
    } else {
        newest(titles)
    }
}

/// The hosts on which this session has started a service, or stopped it, and not the opposite since.
fn switched(state: &State, service: &str, on: bool) -> String {
    let mut last = BTreeMap::new();
    for one in state.switched.iter().filter(|one| one.service == service) {
        last.insert(one.host.as_str(), one);
    }
    last.retain(|_, one| one.on == on && state.is_left_out(&one.host).is_none());
    last.into_keys().collect::<Vec<_>>().join(", ")
}

/// Describes the services that were running at the last check, and those that this session has stopped or started.
fn runs(state: &State, now: Stamp) -> String {
    if let Some(service) = state.service().filter(|_| state.is_over()) {
        let mut said: Vec<(String, &str)> = Vec::new();
        for look in service.looks.iter().filter(|look| look.host.is_none()) {
            // If the same was checked twice, the later result counts.
            let words = look.seen.replace(|one: char| one.is_ascii_digit(), "");
            said.retain(|(known, _)| *known != words);
            said.push((words, &look.seen));
        }
        let said: Vec<&str> = said.into_iter().map(|(_, seen)| seen).collect();
        return said.join("; ");
    }
    let mut told = Vec::new();
    if let Some(last) = state.switched.last() {
        for (on, how) in [(false, "is kept STOPPED"), (true, "was started")] {
            let hosts = switched(state, &last.service, on);
            if !hosts.is_empty() {
                told.push(format!("{} {how} by this session on {hosts}", last.service));
            }
        }
    }
    if let Some((at, seen)) = counted(state) {
        told.push(format!(
            "{seen} ({} ago)",
            duration(now.since(at) / 1_000 * 1_000)
        ));
    }
    told.join("; ")
}

/// The last answer of the Mesos master.
fn counted(state: &State) -> Option<(Stamp, &str)> {
    let mut all: Vec<(Stamp, &str)> = Vec::new();
    for (step, model) in steps(state) {
        let asked = model
            .actions
            .iter()
            .any(|action| action.kind.told() == Some(Told::Running));
        for row in &step.rows {
            let at = step.closed.or(step.started).filter(|_| asked);
            all.extend(at.zip(row.report.as_deref()));
            let gates = model
                .gates
                .iter()
                .zip(&row.gates)
                .filter(|(gate, _)| gate.kind.told() == Some(Told::Running));
            let seen = gates
                .filter_map(|(_, gate)| gate.seen.as_ref())
                .filter(|seen| seen.finding != Finding::Unknown);
            all.extend(seen.map(|seen| (seen.last, seen.text.as_str())));
        }
    }
    all.into_iter().max_by_key(|(at, _)| at.utc_ms)
}

/// Describes the tasks that the commit has killed, or will kill.
fn lost(state: &State, now: Stamp) -> String {
    let all = radius::gather(state);
    match radius::last(&all, "happened") {
        Some(happened) => {
            let back = radius::back(&happened.found)
                .map(|back| format!("; {back}"))
                .unwrap_or_default();
            format!("{}{back}", radius::gone(&happened.found))
        }
        None if state.is_over() && point_of_no_return(state).is_none() => {
            let ahead = to_come(state, now)
                .into_iter()
                .find_map(|clock| Some((clock.means?, clock.title, clock.at_ms)));
            ahead
                .map(|(means, title, at_ms)| {
                    format!("{means}; the {title} comes at {}", moment(at_ms))
                })
                .unwrap_or_default()
        }
        None if state.is_over() => {
            let clocks = to_come(state, state.session.at);
            let ahead = clocks.iter().find(|clock| clock.at_ms > now.utc_ms);
            let Some(clock) = ahead.or(clocks.first()) else {
                return "unknown: nobody has checked since the commit".to_owned();
            };
            let tasks = radius::last(&all, "predicted")
                .map(|one| radius::still_to_kill(&one.found))
                .unwrap_or_default();
            let (title, at) = (&clock.title, moment(clock.at_ms));
            if ahead.is_some() {
                format!("nothing yet. {tasks}; the {title} comes at {at}")
            } else {
                format!(
                    "unknown: the {title} came at {at}, and nobody has checked since. Prediction: {tasks}"
                )
            }
        }
        None => String::new(),
    }
}

/// The owners to tell, and their jobs.
fn told(state: &State) -> String {
    let told = radius::to_tell(state);
    let spared = radius::spared(state);
    if !spared.is_empty() {
        return format!(
            "{}: these tasks will not be killed after all",
            radius::by_owner(&spared)
        );
    }
    if told.is_empty() {
        String::new()
    } else {
        format!("{}: {}", radius::by_owner(&told), radius::by_job(&told))
    }
}

fn not_known(state: &State, driven: bool) -> String {
    let all = super::not_known::not_known(state, driven);
    let more = all.len().saturating_sub(NAMED);
    let shown = all.into_iter().take(NAMED).collect::<Vec<_>>().join("; ");
    if more > 0 {
        format!("{shown}; and {more} more")
    } else {
        shown
    }
}

/// Describes the running or blocked steps, and the next decision.
fn coming(state: &State, now: Stamp) -> Vec<(&'static str, String)> {
    let context = Context::here(state);
    let Some((step, model)) = state
        .current()
        .and_then(|step| Some((step, state.step_model(&step.id)?.1)))
    else {
        return Vec::new();
    };
    if state.life == Life::Opening {
        return vec![(
            "to decide",
            "whether to start: someone is reading the consequences".to_owned(),
        )];
    }
    let stuck = blocks(state, &step.id, now)
        .into_iter()
        .map(|(host, why)| match host {
            Some(host) => format!("{host}: {why}"),
            None => why,
        });
    let stuck: Vec<String> = stuck.take(NAMED).collect();
    let mut told = match &step.status {
        StepStatus::Ready if model.confirm != Confirm::None => {
            return vec![("to decide", asks(state, &context, model))];
        }
        _ if stuck.is_empty() => vec![("runs now", model.title.clone())],
        _ => vec![("waits", format!("{}: {}", model.title, stuck.join("; ")))],
    };
    let later = steps(state)
        .skip_while(|(one, _)| one.id != step.id)
        .skip(1);
    let asked = later.filter(|(_, model)| model.confirm != Confirm::None && model.with.is_empty());
    let mut asked = asked.map(|(_, model)| (model, context.comes(model.when.as_ref())));
    // If it is unknown whether the next one comes, none is named.
    let next = asked
        .find(|(_, comes)| *comes != Some(false))
        .filter(|(_, comes)| comes.is_some());
    told.extend(next.map(|(model, _)| ("then", format!("decision: {}", model.title))));
    told
}

/// The next decision and its consequences.
fn asks(state: &State, context: &Context<'_>, model: &Step) -> String {
    let typed = if matches!(model.confirm, Confirm::Phrase(_)) {
        " (asks for a phrase)"
    } else {
        ""
    };
    let title = &model.title;
    // The line "found" already has the headline.
    let is_said = diagnosis(state).is_some_and(|(_, one)| one.id == model.id);
    let (Some(decision), false) = (&model.decision, is_said) else {
        let offered: Vec<String> = state
            .asked_by(model)
            .flat_map(|input| offers(context, input))
            .collect();
        let offered = if offered.is_empty() {
            String::new()
        } else {
            format!(": {}", offered.join(", or "))
        };
        return format!("{title}{typed}{offered}");
    };
    let headline = context.show(&decision.headline);
    // A headline that begins with the same verb says what the title says.
    let headline = if headline.split(' ').next() == title.split(' ').next() {
        headline
    } else {
        format!("{title}: {headline}")
    };
    let means = decision
        .means
        .as_ref()
        .map(|means| format!(": {}", context.show(means)))
        .unwrap_or_default();
    let costs = context
        .known(decision.costs.as_ref())
        .map(|costs| format!(" {costs}"))
        .unwrap_or_default();
    format!("{}{typed}{means}{costs}", headline.trim_end_matches('.'))
}

fn offers(context: &Context<'_>, input: &Input) -> Vec<String> {
    let advised = context.advised(input).map(|one| &one.value);
    let mut offers = Vec::new();
    for choice in context.offered(input) {
        let is_advised = advised == Some(&choice.value);
        let mark = if is_advised { " (recommended)" } else { "" };
        offers.push(format!("{}{mark}", context.shown(choice)));
    }
    offers
}

/// Describes what will be lost, and what stays changed, if the session continues or stops here.
fn at_risk(state: &State, now: Stamp) -> String {
    let mut told = Vec::new();
    let all = radius::gather(state);
    let predicted = radius::last(&all, "predicted");
    let is_doomed = radius::last(&all, "happened").is_none()
        && !state.is_over()
        && !radius::to_tell(state).is_empty();
    let doomed = predicted.filter(|_| is_doomed);
    if let Some((title, doomed)) = point_of_no_return(state).zip(doomed) {
        told.push(format!(
            "{}, since \u{201c}{title}\u{201d} was done",
            radius::still_to_kill(&doomed.found)
        ));
    }
    let predicted = predicted.filter(|_| {
        point_of_no_return(state).is_none() && state.ending().is_none() && !state.is_over()
    });
    let undecided = state.undecided().map(|(model, _)| &model.title);
    if let Some(headline) = predicted.and_then(|one| one.found.get("headline")?.as_str()) {
        let headline = headline.trim_end_matches('.');
        told.push(match undecided {
            Some(title) => {
                format!("if \u{201c}{title}\u{201d} has happened, {headline}; undo nothing before this is known")
            }
            None => format!("with the commit {headline}"),
        });
    }
    for clock in clocks(state)
        .into_iter()
        .filter(|clock| clock.at_ms > now.utc_ms)
    {
        let left = u64::try_from(clock.at_ms.saturating_sub(now.utc_ms)).unwrap_or_default();
        told.push(format!("{} in {}", clock.title, duration(left)));
    }
    if state.left_stopped().is_some() {
        let until = if state.is_over() {
            ": do not start them until the problem above is fixed"
        } else {
            " until this session continues or is aborted"
        };
        told.push(format!("the stopped services stay stopped{until}"));
    }
    if state.ending().is_some() {
        told.extend(
            state
                .stays()
                .iter()
                .map(|stays| format!("still in place, not undone by Firstlight: {stays}")),
        );
    }
    match state.changes() {
        0 => {}
        1 => told.push("1 change stays on the cluster until this session undoes it".to_owned()),
        count => told.push(format!(
            "{count} changes stay on the cluster until this session undoes them"
        )),
    }
    told.join("; ")
}

fn take_over(state: &State, driven: bool) -> String {
    let opened = &state.session.opened;
    let mut hosts = opened
        .inventory
        .groups
        .values()
        .flat_map(|group| &group.hosts);
    let far = hosts.find_map(|host| match &host.reach {
        Reach::Ssh(reach) => Some(&reach.to),
        Reach::Local => None,
    });
    let lost = far.map(|to| format!("; if that machine is lost: firstlight resume --from {to}"));
    let leaves = if driven {
        format!("{} presses q; then, on that machine", state.driver)
    } else {
        format!("as {}", state.driver)
    };
    format!(
        "{leaves}: firstlight resume {}{}",
        opened.session,
        lost.unwrap_or_default()
    )
}
