//! The page of a step: why it exists, what to expect, its questions, its hosts with their checks, and its commands.

use super::Scene;
use crate::{
    compose::{longest, only_if, prefixed},
    doc::Doc,
    evidence_files, exclusion,
    go_back::failed_choice,
    model::{self, FEW, Item, ago},
    theme::Role,
};
use runbook::model::{Confirm, Danger, HostName, Input, LOCAL, Step, StepId, Undo};
use session::{
    Answer, Closing, Context, Finding, Row, RowStatus, State, StepCondition, StepState, StepStatus,
    gate_view, step_condition,
};
use text::words::duration;

pub fn page(scene: Scene<'_>, doc: &mut Doc) {
    let state = scene.state();
    let Some((step, model)) = scene.shown_step() else {
        return;
    };
    remarks(state, doc, step);
    // The texts of a step that is not needed describe a situation that did not come.
    if !model::is_not_needed(step) {
        if model::rows_first(step) {
            rows(scene, doc, step, model);
            doc.gap();
            explain(state, doc, step, model);
        } else {
            explain(state, doc, step, model);
            // A question is not asked for each host.
            if !model.only_asks() {
                rows(scene, doc, step, model);
            }
            wanted_checks(state, doc, model);
        }
        if !model::only_looks(model) {
            doc.gap();
            match &model.undo {
                Undo::Inverse => {
                    doc.fact("undo   ", "Firstlight records each change and can undo it");
                }
                Undo::Actions(_) => doc.fact("undo   ", "Firstlight can undo it once it is done"),
                other => no_undo(doc, "undo   ", other),
            }
        }
        let files = evidence_files::of_step(state, &step.id);
        if !files.is_empty() {
            doc.gap();
        }
        for file in files {
            let opens = only_if(file.is_table(), ", t opens it");
            doc.fact("file   ", &format!("{}{opens}: {}", file.name, file.path));
        }
    }
    for note in &state.notes {
        if note.step.as_ref() == Some(&step.id) {
            doc.fact(
                "note   ",
                &format!("{} ({})", note.text, ago(scene.situation.now, note.at)),
            );
        }
    }
}

/// A whole step as text of this width: why, what to expect, and every command.
pub fn page_text(state: &State, id: &StepId, width: u16) -> String {
    Doc::record(width, |doc| {
        if let Some(model) = state.model(id) {
            doc.fact("why     ", Context::here(state).show(&model.why).trim_end());
        }
        confirm_body(state, id, doc);
    })
}

/// Lists the actions that are about to run. The dialog shows the list, and the record keeps it.
pub fn confirm_body(state: &State, id: &StepId, doc: &mut Doc) {
    let Some((step, model)) = model::step(state, id) else {
        return;
    };
    doc.text(
        Role::Strong,
        &format!("{} {}", model::number(state, id), model.title),
    );
    doc.labelled("danger  ", danger_role(model.danger), model.danger_label());
    // The page of a decision already shows it.
    if model.decision.is_none()
        && let Some(away) = state.says_who_is_away(model)
    {
        doc.text(Role::Bad, &away);
    }
    doc.fact("expect  ", &Context::here(state).show(&model.expect));
    if model.danger == Danger::Reads && model.actions.is_empty() {
        doc.fact("undo    ", "not needed: this only records your answer");
    } else {
        no_undo(doc, "undo    ", &model.undo);
    }
    for input in model.inputs.iter().filter(|input| state.is_asked(input)) {
        let answer = proposed_text(state, input);
        doc.fact(
            "answer  ",
            &with_answer(input, answer.as_deref().unwrap_or("no answer")),
        );
    }
    commands(state, doc, step, model);
}

/// Adds why a step has no undo, if it has none.
fn no_undo(doc: &mut Doc, label: &str, undo: &Undo) {
    match undo {
        Undo::None(why) => doc.labelled(label, Role::Warn, &format!("none: {why}")),
        Undo::Unneeded(why) => doc.fact(label, &format!("not needed: {why}")),
        Undo::Inverse | Undo::Actions(_) => {}
    }
}

fn with_answer(input: &Input, answer: &str) -> String {
    // A question that ends with a question mark needs no colon.
    let colon = only_if(!input.title.ends_with(['?', ':', '.', '!']), ":");
    format!("{}{colon} {answer}", input.title)
}

/// The answer that counts if nobody chooses another one. Secrets are not shown.
pub fn answer_text(state: &State, input: &Input) -> Option<String> {
    Some(match Context::here(state).proposed(input)? {
        Answer::Text(value) | Answer::Picked { value, .. } => value,
        Answer::Secret => "(entered, not shown)".to_owned(),
    })
}

/// The name under which that answer is offered.
fn proposed_text(state: &State, input: &Input) -> Option<String> {
    let (context, answer) = (Context::here(state), answer_text(state, input)?);
    let choice = context
        .offered(input)
        .into_iter()
        .find(|choice| choice.value == answer);
    Some(choice.map_or(answer, |choice| context.shown(choice)))
}

/// Adds a question, its answer, whether a person gave it, and its explanation if that is wanted.
pub fn question(state: &State, doc: &mut Doc, input: &Input, with_help: bool) {
    let context = Context::here(state);
    let (answer, role) = match proposed_text(state, input) {
        Some(answer) if state.answers.contains_key(&input.id) => (answer, Role::Plain),
        Some(answer) if context.advised(input).is_some() => {
            (answer + "  (recommended)", Role::Plain)
        }
        Some(answer) => (answer + "  (default)", Role::Plain),
        None if input.optional => ("(none)".to_owned(), Role::Dim),
        None => ("not answered".to_owned(), Role::Warn),
    };
    doc.item(
        Item::Ask(input.id.clone()),
        Role::Strong,
        "? ",
        role,
        &with_answer(input, &answer),
    );
    if with_help && let Some(help) = &input.help {
        doc.labelled("    ", Role::Dim, &context.show(help));
    }
}

pub fn checklist(state: &State, doc: &mut Doc, step: &StepState, model: &Step) {
    for item in state.checklist(model) {
        doc.checkbox(
            Item::Check(item.id.clone()),
            step.ticked.contains(&item.id),
            &Context::here(state).show(&item.text),
        );
    }
}

/// The step's title, status and danger. This stays visible while the page is scrolled.
pub fn head(scene: Scene<'_>, width: u16) -> Doc {
    let (state, now) = (scene.state(), scene.situation.now);
    let mut doc = Doc::new(scene.theme, width);
    let Some((step, model)) = scene.shown_step() else {
        return doc;
    };
    doc.text(
        Role::Strong,
        &format!("{} {}", model::number(state, &step.id), model.title),
    );
    let (symbol, word, role) = scene.theme.condition(step_condition(state, step, now));
    let confirm = match model.confirm {
        Confirm::None => "",
        Confirm::Key if !model::asks_first(state, model) => ", waits for r",
        Confirm::Key => ", asks first",
        Confirm::Phrase(_) => ", asks for a phrase",
    };
    let danger = format!("   {}{confirm}", model.danger_label());
    doc.marked(
        role,
        &format!("{symbol} {word}"),
        danger_role(model.danger),
        &danger,
    );
    if !step.is_closed()
        && let Some(tally) = model::tally(step, model, now)
    {
        doc.text(Role::Strong, &tally);
    }
    doc
}

/// Adds everything unusual that has happened to a step.
fn remarks(state: &State, doc: &mut Doc, step: &StepState) {
    match &step.status {
        StepStatus::Closed(Closing::NotNeeded { why }) => doc.fact("not needed: ", why),
        StepStatus::Closed(Closing::Skipped { reason }) => {
            doc.labelled("skipped: ", Role::Warn, reason);
        }
        _ => {}
    }
    if let Some(why) = &step.reopened {
        doc.warning("again   ", why);
    }
    for overridden in state
        .overrides
        .iter()
        .filter(|overridden| overridden.step == step.id)
    {
        doc.warning(
            "override ",
            &format!(
                "{} on {}: {} (found: {})",
                overridden.gate, overridden.host, overridden.reason, overridden.seen
            ),
        );
    }
    for drift in state
        .drift_that_counts()
        .filter(|drift| drift.step == step.id)
    {
        doc.warning(
            "changed ",
            &format!("{} on {}: {}", drift.say, drift.host, drift.seen),
        );
    }
    doc.gap();
}

/// Only destructive steps are red.
fn danger_role(danger: Danger) -> Role {
    match danger {
        Danger::Reads => Role::Dim,
        Danger::Changes => Role::Plain,
        Danger::Destroys | Danger::PointOfNoReturn => Role::Bad,
    }
}

/// Adds the purpose of a step, its questions and its commands.
fn explain(state: &State, doc: &mut Doc, step: &StepState, model: &Step) {
    let context = Context::here(state);
    doc.fact("why    ", context.show(&model.why).trim_end());
    doc.fact("expect ", context.show(&model.expect).trim_end());
    doc.gap();
    checklist(state, doc, step, model);
    for input in state.asked_by(model) {
        question(state, doc, input, true);
    }
    doc.gap();
    // With many hosts only the commands of the selected one: the question before the start lists all.
    let hosts = model::hosts(state, step, model);
    let host = doc.selected.as_ref().and_then(Item::host).or(hosts.first());
    let Some(host) = host.filter(|_| hosts.len() > FEW && !model.actions.is_empty()) else {
        return commands(state, doc, step, model);
    };
    let lines = model::host_commands(state, model, host);
    if !lines.is_empty() {
        doc.text(
            Role::Dim,
            &format!(
                "{} on {} hosts; on {host}",
                commands_heading(step),
                hosts.len()
            ),
        );
        lines.iter().for_each(|line| doc.fact("  - ", line));
        doc.gap();
    }
}

fn commands_heading(step: &StepState) -> &'static str {
    step.started.map_or("will run", |_| "commands")
}

/// Adds the commands of a step for each host.
fn commands(state: &State, doc: &mut Doc, step: &StepState, model: &Step) {
    if model.actions.is_empty() {
        return by_person(state, doc, model);
    }
    let groups = model::commands(state, step, model);
    let hosts: usize = groups.iter().map(|(_, hosts)| hosts.len()).sum();
    let many = only_if(hosts > FEW, format!(" on {hosts} hosts"));
    doc.text(Role::Dim, &format!("{}{many}", commands_heading(step)));
    for (lines, group_hosts) in &groups {
        let each = only_if(group_hosts.len() == hosts && hosts > 1, "each of ");
        doc.text(
            Role::Dim,
            &format!("  on {each}{}", model::names(group_hosts)),
        );
        if lines.is_empty() {
            doc.text(
                Role::Dim,
                "  nothing: not needed there; only the checks run",
            );
        }
        lines.iter().for_each(|line| doc.fact("  - ", line));
    }
    doc.gap();
}

/// Lists the tasks of the engineer in a step without actions.
pub fn by_person(state: &State, doc: &mut Doc, model: &Step) {
    if !model.only_asks() && model.confirm != Confirm::None {
        doc.text(Role::Dim, "do this yourself");
        by_hand_commands(doc, "  ", &model::typed_by_hand(state, &model.id, None));
        doc.gap();
    }
}

/// Adds commands to type, each group below the names of its hosts.
pub fn by_hand_commands(doc: &mut Doc, indent: &str, groups: &[(String, Vec<HostName>)]) {
    for (lines, hosts) in groups {
        if hosts.iter().any(|host| host.as_str() != LOCAL) {
            doc.text(Role::Dim, &format!("{indent}on {}", model::names(hosts)));
        }
        lines
            .lines()
            .for_each(|line| doc.labelled("  ", Role::Strong, line));
    }
}

fn rows(scene: Scene<'_>, doc: &mut Doc, step: &StepState, model: &Step) {
    let hosts = model::listed(scene.state(), step, model, scene.situation.now);
    let width = longest(hosts.iter().map(|host| &host.0)).min(16);
    for host in hosts {
        let (label, row) = (format!("{:<width$}  ", host.0), step.row(&host));
        let (text, role) = row.map_or(("not started".to_owned(), Role::Dim), |row| {
            row_text(scene, step, model, row)
        });
        doc.item(Item::Row(host), Role::Strong, &label, role, &text);
        if let Some(row) = row {
            gates(scene, doc, model, row);
        }
    }
}

/// The status of a host in one line, with its duration and report.
pub fn row_text(scene: Scene<'_>, step: &StepState, model: &Step, row: &Row) -> (String, Role) {
    let (state, now) = (scene.state(), scene.situation.now);
    let report = prefixed(": ", row.report.as_ref());
    let by_hand = prefixed(", by hand: ", row.by_hand.as_ref());
    let (condition, text) = match &row.status {
        RowStatus::Waiting => (StepCondition::Locked, format!("waiting{report}")),
        RowStatus::Running { since, .. } => {
            let actions = model.actions.len();
            let position = only_if(
                actions > 1,
                format!(" action {} of {actions}", row.next + 1),
            );
            (
                StepCondition::Running,
                format!("running{position} for {}", duration(now.since(*since))),
            )
        }
        RowStatus::Stopped { why, again } => {
            let hint = match again {
                true => "Firstlight runs it again",
                false if step.asks_again() => "r asks for its phrase, then runs it again",
                false if exclusion::seems_dead(row) && state.keeps_in(&row.host).is_none() => {
                    "R runs it again, x excludes this host"
                }
                false if failed_choice(state, step, model).is_some() => {
                    "b chooses again, R runs it again"
                }
                false if state.used_secrets(model).next().is_some() => {
                    "R asks for its password and runs it again"
                }
                false => "R runs it again",
            };
            (StepCondition::Failed, format!("FAILED: {why}; {hint}"))
        }
        RowStatus::InDoubt { why, .. } => (
            StepCondition::InDoubt,
            format!("RESULT UNKNOWN: {why}; d says whether it happened"),
        ),
        RowStatus::Verifying { .. } => {
            let views = session::row_gates(model, row, now);
            let passed_count = views.iter().filter(|view| view.open).count();
            let passed = format!(
                "{passed_count} of {} checks passed{by_hand}{report}",
                views.len()
            );
            if views.iter().any(|view| view.overdue && !view.open) {
                (StepCondition::Blocked, format!("BLOCKED, {passed}"))
            } else {
                (StepCondition::Verifying, format!("checking, {passed}"))
            }
        }
        RowStatus::LeftOut { reason } => return (format!("- excluded: {reason}"), Role::Warn),
        RowStatus::Done { .. }
            if step.is_closed()
                && step_condition(state, step, now) == StepCondition::Failed
                && session::worst_of(model, row) != Finding::Holds =>
        {
            (StepCondition::Failed, "not all checks passed".to_owned())
        }
        RowStatus::Done { at } => {
            let when = only_if(!step.is_closed(), format!(" {}", ago(now, *at)));
            (StepCondition::Done, format!("done{when}{by_hand}{report}"))
        }
    };
    let (symbol, _, role) = scene.theme.condition(condition);
    (format!("{symbol} {text}"), role)
}

fn gates(scene: Scene<'_>, doc: &mut Doc, model: &Step, row: &Row) {
    let (theme, now) = (scene.theme, scene.situation.now);
    let is_done = matches!(row.status, RowStatus::Done { .. });
    let is_selected = scene.ui.chosen_host() == Some(&row.host);
    let since = model::checks_since(row).unwrap_or(now);
    for (index, (gate, result)) in model.gates.iter().zip(&row.gates).enumerate() {
        let observation = result.seen.as_ref();
        let (overridden, not_needed) = (
            result.overridden.is_some(),
            result.order.not_needed.is_some(),
        );
        // A completed host takes one line until it is selected.
        let is_healthy =
            observation.is_none_or(|observation| observation.finding == Finding::Holds);
        if is_done && is_healthy && !is_selected && !overridden {
            continue;
        }
        let view = gate_view(gate, result, since, now);
        let has_passed = view.open || is_done && observation.is_some();
        let (mark, role) = match observation {
            _ if overridden => ('!', Role::Warn),
            _ if not_needed => ('-', Role::Dim),
            Some(observation) if has_passed || !is_healthy => theme.finding(observation.finding),
            Some(_) => (theme.sign('○', 'o'), Role::Busy),
            None => (theme.sign('○', 'o'), Role::Dim),
        };
        let reason = if is_done && !overridden && !not_needed {
            observation.map_or("not checked", |observation| &observation.text)
        } else {
            &view.reason
        };
        let age = prefixed(
            " (checked ",
            observation.map(|observation| ago(now, observation.last) + ")"),
        );
        let text = format!("{}: {reason}{age}", result.order.say);
        let text_role = if has_passed { Role::Plain } else { role };
        doc.item(
            Item::Gate(row.host.clone(), index),
            role,
            &format!("    {mark} "),
            text_role,
            &text,
        );
    }
}

/// Adds the checks that the step will have to pass.
fn wanted_checks(state: &State, doc: &mut Doc, model: &Step) {
    if model.gates.is_empty() {
        return;
    }
    doc.gap();
    doc.text(Role::Dim, "done when");
    let context = Context::here(state);
    for gate in &model.gates {
        doc.fact(
            "  - ",
            &match &gate.say {
                Some(description) => context.show(description),
                None => runbook::plan::describe(&model::shown_kind(&context, &gate.kind)),
            },
        );
    }
}
