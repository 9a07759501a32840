//! The page of a step: why it exists, what to expect, its questions, its hosts with their checks, and its commands.

use super::Scene;
use crate::{
    content::{
        evidence_files,
        model::{self, NAMED_HOSTS_MAX, PageItem, ago},
    },
    drawing::{compose::max_chars, doc::Doc, theme::TextRole},
    flows::{exclusion, go_back::failed_choice},
};
use runbook::model::{
    Confirm, ConfirmedWith, Danger, HostName, Input, LOCAL, SUBSECTION_MARK, Step, StepId,
    UndoPolicy,
};
use session::{
    CloseReason, Finding, RecordedAnswer, RenderContext, RowStatus, State, StepDisplayStatus,
    StepRow, StepState, StepStatus, display_status, gate_view,
};
use text::compose::{only_if, prefixed};
use text::words::duration;

pub fn write_page(scene: Scene<'_>, doc: &mut Doc) {
    let state = scene.state();
    let Some((step, model)) = scene.shown_step() else {
        return;
    };
    for warning in state.forecast_warnings() {
        doc.warning("! ", warning);
    }
    write_remarks(state, doc, step);
    // The texts of a step that is not needed describe a situation that did not come.
    if !model::is_not_needed(step) {
        if model::shows_rows_first(step) {
            write_rows(scene, doc, step, model);
            doc.gap();
            write_explanation(state, doc, step, model);
        } else {
            write_explanation(state, doc, step, model);
            // A question is not asked for each host, and a person may need none.
            if !model.is_question_only() && !model::has_no_host(model) {
                write_rows(scene, doc, step, model);
            }
            doc.gap();
            super::proof::write(state, scene.situation.now, doc, &step.id);
            write_planned_checks(state, doc, model);
        }
        if !model::is_read_only(model) {
            doc.gap();
            match &model.undo {
                UndoPolicy::Inverse | UndoPolicy::Again | UndoPolicy::Actions(_)
                    if model.is_final() =>
                {
                    write_missing_undo(doc, "undo   ", &UndoPolicy::Final);
                }
                UndoPolicy::Inverse => {
                    doc.fact("undo   ", "Firstlight records each change and can undo it");
                }
                UndoPolicy::Again => {
                    doc.fact(
                        "undo   ",
                        "it runs again, once the earlier changes are undone",
                    );
                }
                UndoPolicy::Actions(_) => {
                    doc.fact("undo   ", "Firstlight can undo it once it is done");
                }
                other => write_missing_undo(doc, "undo   ", other),
            }
        }
        let files = evidence_files::for_step(state, &step.id);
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
    Doc::render_text(width, |doc| {
        if let Some(model) = state.runbook_step(id).filter(|model| !model.is_manual()) {
            doc.optional_fact(
                "why     ",
                RenderContext::local(state).display(&model.why).trim_end(),
            );
        }
        write_confirmation(state, id, doc);
    })
}

/// Lists the actions that are about to run. The dialog shows the list, and the record keeps it.
pub fn write_confirmation(state: &State, id: &StepId, doc: &mut Doc) {
    let Some((step, model)) = model::step(state, id) else {
        return;
    };
    doc.text(TextRole::Strong, &heading(state, model));
    if !model.is_only_described() {
        doc.labelled("danger  ", danger_role(model.danger), model.danger_label());
    }
    // The page of a decision already shows it.
    if model.decision.is_none() {
        write_warnings(state, model, doc);
    }
    // It can be a warning, and line mode shows only this page.
    if model.is_manual() {
        doc.optional_fact(
            "why     ",
            RenderContext::local(state).display(&model.why).trim_end(),
        );
    }
    doc.optional_fact(
        "expect  ",
        &RenderContext::local(state).display(&model.expect),
    );
    if model.danger == Danger::Reads && model.actions.is_empty() {
        doc.optional_fact(
            "undo    ",
            only_if(
                !model.is_only_described(),
                "not needed: this only records your answer",
            ),
        );
    } else if model.is_manual() && model.undo.why_not_undone() == Some(runbook::CHANGES_NOTHING) {
        doc.fact("undo    ", "by hand");
    } else {
        write_missing_undo(doc, "undo    ", &model.undo);
    }
    for input in model.inputs.iter().filter(|input| state.is_asked(input)) {
        let answer = proposed_text(state, input);
        doc.fact(
            "answer  ",
            &with_answer(input, answer.as_deref().unwrap_or("no answer")),
        );
    }
    if !model.actions.is_empty() {
        doc.fact("limit   ", &model::time_limit_text(state, step, model));
    }
    write_commands(state, doc, step, model);
    let allowed = session::steps_allowed_by(state, ConfirmedWith::Step(id.clone()));
    write_allowed_steps(state, doc, &allowed);
}

/// Lists the actions of the steps that a confirmation includes.
pub fn write_allowed_steps(state: &State, doc: &mut Doc, allowed: &[&Step]) {
    for model in allowed.iter().filter(|model| model.has_changes()) {
        let Some(step) = state.step(&model.id) else {
            continue;
        };
        let if_needed = only_if(state.will_run(model).is_none(), " if it is needed");
        doc.text(
            danger_role(model.danger),
            &format!("Then{if_needed}, without another question: {}", model.title),
        );
        write_commands(state, doc, step, model);
    }
}

/// Adds what has happened earlier in the session, and makes this step more dangerous.
pub fn write_warnings(state: &State, model: &Step, doc: &mut Doc) {
    let warnings = [
        state.absent_hosts_warning(model),
        state.overrides_warning(model),
    ];
    for warning in warnings.iter().flatten().chain(state.forecast_warnings()) {
        doc.text(TextRole::Bad, warning);
    }
}

/// Adds why a step has no undo, if it has none.
fn write_missing_undo(doc: &mut Doc, label: &str, undo: &UndoPolicy) {
    match undo {
        UndoPolicy::None(why) => doc.labelled(label, TextRole::Warn, &format!("none: {why}")),
        UndoPolicy::Unneeded(why) => doc.fact(label, &format!("not needed: {why}")),
        UndoPolicy::Final => {
            doc.labelled(
                label,
                TextRole::Warn,
                &format!("none: {}", UndoPolicy::WHY_FINAL),
            );
        }
        UndoPolicy::Inverse | UndoPolicy::Again | UndoPolicy::Actions(_) => {}
    }
}

fn with_answer(input: &Input, answer: &str) -> String {
    // A question that ends with a question mark needs no colon.
    let colon = only_if(!input.title.ends_with(['?', ':', '.', '!']), ":");
    format!("{}{colon} {answer}", input.title)
}

/// The answer that counts if nobody chooses another one. Secrets are not shown.
pub fn answer_text(state: &State, input: &Input) -> Option<String> {
    Some(match RenderContext::local(state).proposed_answer(input)? {
        RecordedAnswer::Text(value) | RecordedAnswer::Picked { value, .. } => value,
        RecordedAnswer::Secret => "(entered, not shown)".to_owned(),
    })
}

/// The name under which that answer is offered.
fn proposed_text(state: &State, input: &Input) -> Option<String> {
    let (context, answer) = (RenderContext::local(state), answer_text(state, input)?);
    let choice = context
        .offered_choices(input)
        .into_iter()
        .find(|choice| choice.value == answer);
    Some(choice.map_or(answer, |choice| context.choice_label(choice)))
}

/// Adds a question, its answer, whether a person gave it, and its explanation if that is wanted.
pub fn write_question(state: &State, doc: &mut Doc, input: &Input, with_help: bool) {
    let context = RenderContext::local(state);
    let (answer, role) = match proposed_text(state, input) {
        Some(answer) if state.answers.contains_key(&input.id) => (answer, TextRole::Plain),
        Some(answer) if context.recommended_choice(input).is_some() => {
            (answer + "  (recommended)", TextRole::Plain)
        }
        Some(answer) => (answer + "  (default)", TextRole::Plain),
        None if input.optional => ("(none)".to_owned(), TextRole::Dim),
        None => ("not answered".to_owned(), TextRole::Warn),
    };
    doc.item(
        PageItem::Question(input.id.clone()),
        TextRole::Strong,
        "? ",
        role,
        &with_answer(input, &answer),
    );
    if with_help && let Some(help) = &input.help {
        doc.labelled("    ", TextRole::Dim, &context.display(help));
    }
}

pub fn write_checklist(state: &State, doc: &mut Doc, step: &StepState, model: &Step) {
    for item in state.checklist(model) {
        doc.checkbox(
            PageItem::ChecklistItem(item.id.clone()),
            step.ticked.contains(&item.id),
            &RenderContext::local(state).display(&item.text),
        );
    }
}

/// The step's title, status and danger. This stays visible while the page is scrolled.
pub fn build_header(scene: Scene<'_>, width: u16) -> Doc {
    let (state, now) = (scene.state(), scene.situation.now);
    let mut doc = Doc::new(scene.theme, width);
    let Some((step, model)) = scene.shown_step() else {
        return doc;
    };
    doc.text(TextRole::Strong, &heading(state, model));
    if model.is_only_described() && step.status == StepStatus::Ready {
        return doc;
    }
    let (symbol, word, role) = scene.theme.condition(display_status(state, step, now));
    let confirm = match model.confirm {
        Confirm::None => "",
        Confirm::Key if model.is_manual() => ", by hand",
        Confirm::Key if !model::needs_confirmation(state, model) => ", waits for r",
        Confirm::Key => ", asks first",
        Confirm::Phrase(_) => ", asks for a phrase",
    };
    let danger = only_if(
        !model.is_only_described(),
        format!("   {}{confirm}", model.danger_label()),
    );
    doc.marked(
        role,
        &format!("{symbol} {word}"),
        danger_role(model.danger),
        &danger,
    );
    if !step.is_closed()
        && let Some(tally) = model::progress_summary(step, model, now)
    {
        doc.text(TextRole::Strong, &tally);
    }
    doc
}

/// The number and the title of a step, after the sections around its own.
fn heading(state: &State, model: &Step) -> String {
    let outer = state
        .phase_and_step(&model.id)
        .and_then(|(phase, _)| phase.title.rsplit_once(SUBSECTION_MARK));
    let outer = outer.map(|(outer, _)| format!("{outer}{SUBSECTION_MARK}"));
    format!(
        "{} {}{}",
        model::step_number(state, &model.id),
        outer.unwrap_or_default(),
        model.title
    )
}

/// Adds everything unusual that has happened to a step.
fn write_remarks(state: &State, doc: &mut Doc, step: &StepState) {
    match &step.status {
        StepStatus::Closed(CloseReason::NotNeeded { why }) => doc.fact("not needed: ", why),
        StepStatus::Closed(CloseReason::Skipped { reason }) => {
            doc.labelled("skipped: ", TextRole::Warn, reason);
        }
        _ => {}
    }
    if state.is_current(&step.id)
        && let Some(own) = state.own_stop()
    {
        doc.fact("again, because ", &own);
    } else if let Some(why) = &step.reopen_reason {
        doc.warning("again   ", why);
        doc.optional_fact("cause   ", &state.revert_cause().unwrap_or_default());
    }
    for run in state.block_runs.iter().filter(|run| run.step == step.id) {
        let finding = match run.end {
            Some(session::BlockEnd::Succeeded) => Finding::Holds,
            Some(session::BlockEnd::Failed | session::BlockEnd::NotStarted) => Finding::Fails,
            _ => Finding::Unknown,
        };
        doc.finding("", finding, &run.describe());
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
                overridden.description, overridden.host, overridden.reason, overridden.message
            ),
        );
    }
    for drift in state.relevant_drift().filter(|drift| drift.step == step.id) {
        doc.warning(
            "changed ",
            &format!("{} on {}: {}", drift.description, drift.host, drift.message),
        );
    }
    doc.gap();
}

/// Only destructive steps are red.
fn danger_role(danger: Danger) -> TextRole {
    match danger {
        Danger::Reads => TextRole::Dim,
        Danger::Changes => TextRole::Plain,
        Danger::Destroys | Danger::PointOfNoReturn => TextRole::Bad,
    }
}

/// Adds the purpose of a step, its questions and its commands.
fn write_explanation(state: &State, doc: &mut Doc, step: &StepState, model: &Step) {
    let context = RenderContext::local(state);
    doc.optional_fact("why    ", context.display(&model.why).trim_end());
    doc.optional_fact("expect ", context.display(&model.expect).trim_end());
    doc.gap();
    let has_instructions = model.instructions.is_some() && model.actions.is_empty();
    if has_instructions {
        write_manual_commands(state, doc, "", &model.id, None);
        doc.trim_end();
        doc.required_lines = doc.len();
        doc.gap();
    }
    write_checklist(state, doc, step, model);
    for input in state.questions_of(model) {
        write_question(state, doc, input, true);
    }
    doc.gap();
    if has_instructions {
        return;
    }
    // With many hosts only the commands of the selected one: the question before the start lists all.
    let hosts = model::step_hosts(state, step, model);
    let host = doc
        .selected
        .as_ref()
        .and_then(PageItem::host)
        .or(hosts.first());
    let Some(host) = host.filter(|_| hosts.len() > NAMED_HOSTS_MAX && !model.actions.is_empty())
    else {
        return write_commands(state, doc, step, model);
    };
    let lines = model::host_commands(state, model, host);
    if !lines.is_empty() {
        doc.text(
            TextRole::Dim,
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
    step.started_at.map_or("will run", |_| "commands")
}

/// Adds the commands of a step for each host.
pub fn write_commands(state: &State, doc: &mut Doc, step: &StepState, model: &Step) {
    if model.actions.is_empty() {
        return write_manual_work(state, doc, model);
    }
    let groups = model::grouped_commands(state, step, model);
    let hosts: usize = groups.iter().map(|(_, hosts)| hosts.len()).sum();
    let many = only_if(hosts > NAMED_HOSTS_MAX, format!(" on {hosts} hosts"));
    doc.text(TextRole::Dim, &format!("{}{many}", commands_heading(step)));
    for (lines, group_hosts) in &groups {
        let each = only_if(group_hosts.len() == hosts && hosts > 1, "each of ");
        doc.text(
            TextRole::Dim,
            &format!("  on {each}{}", model::host_list(group_hosts)),
        );
        if lines.is_empty() {
            doc.text(
                TextRole::Dim,
                "  nothing: not needed there; only the checks run",
            );
        }
        lines.iter().for_each(|line| doc.fact("  - ", line));
    }
    doc.gap();
}

/// Lists the tasks of the engineer in a step without actions.
pub fn write_manual_work(state: &State, doc: &mut Doc, model: &Step) {
    // The page of a decision says everything that is needed for its answer.
    let explains_answer =
        model.decision.is_none() && (!model.by_hand.0.is_empty() || model.instructions.is_some());
    if model.is_manual()
        || model.confirm != Confirm::None && (!model.is_question_only() || explains_answer)
    {
        doc.text(TextRole::Dim, "do this yourself");
        write_manual_commands(state, doc, "  ", &model.id, None);
        doc.gap();
    }
}

/// The instructions of a step that a person does, for a log. Empty for other steps.
pub fn instructions_text(state: &State, id: &StepId) -> String {
    let text = Doc::render_text(u16::MAX, |doc| {
        if state.runbook_step(id).is_some_and(Step::is_manual) {
            doc.text(TextRole::Dim, "for a person; Firstlight runs none of this:");
            write_manual_commands(state, doc, "", id, None);
        }
    });
    text.lines().map(|line| format!("   {line}\n")).collect()
}

/// Adds commands to type, each group below the names of its hosts.
pub fn write_manual_commands(
    state: &State,
    doc: &mut Doc,
    indent: &str,
    id: &StepId,
    host: Option<&HostName>,
) {
    let Some(model) = state.runbook_step(id) else {
        return;
    };
    for (lines, hosts) in &model::manual_commands(state, id, host) {
        if hosts.iter().any(|host| host.as_str() != LOCAL) {
            doc.text(
                TextRole::Dim,
                &format!("{indent}on {}", model::host_list(hosts)),
            );
        }
        if model.instructions.is_some() {
            super::markdown::write(doc, lines);
        } else if model.by_hand.0.is_empty() && model.actions.is_empty() {
            doc.labelled("  ", TextRole::Strong, lines);
        } else {
            doc.code(2, lines);
        }
    }
}

fn write_rows(scene: Scene<'_>, doc: &mut Doc, step: &StepState, model: &Step) {
    let hosts = model::hosts_in_page_order(scene.state(), step, model, scene.situation.now);
    let width = max_chars(hosts.iter().map(|host| &host.0)).min(16);
    for host in hosts {
        let (label, row) = (format!("{:<width$}  ", host.0), step.row(&host));
        let (text, role) = row.map_or(("not started".to_owned(), TextRole::Dim), |row| {
            row_text(scene, step, model, row)
        });
        doc.item(PageItem::Row(host), TextRole::Strong, &label, role, &text);
        if let Some(row) = row {
            write_gates(scene, doc, model, row);
        }
    }
}

/// The status of a host in one line, with its duration and report.
pub fn row_text(
    scene: Scene<'_>,
    step: &StepState,
    model: &Step,
    row: &StepRow,
) -> (String, TextRole) {
    let (state, now) = (scene.state(), scene.situation.now);
    let report = prefixed(": ", row.report.as_ref());
    let by_hand = prefixed(", by hand: ", row.by_hand.as_ref());
    let (condition, text) = match &row.status {
        RowStatus::Waiting => (StepDisplayStatus::Locked, format!("waiting{report}")),
        RowStatus::Running { since, .. } => {
            let actions = model.actions.len();
            let position = only_if(
                actions > 1,
                format!(" action {} of {actions}", row.next_action + 1),
            );
            (
                StepDisplayStatus::Running,
                format!("running{position} for {}", duration(now.since(*since))),
            )
        }
        RowStatus::Stopped {
            why,
            auto_retry: again,
        } => {
            let hint = match again {
                true => "Firstlight runs it again",
                false if step.needs_phrase_again() => "r asks for its phrase, then runs it again",
                false
                    if state
                        .missing_values(&step.id)
                        .iter()
                        .any(|value| value.entered.is_none()) =>
                {
                    "o lets you enter the missing value"
                }
                false
                    if exclusion::seems_dead(row)
                        && state.why_cannot_exclude(&row.host).is_none() =>
                {
                    "R runs it again, x excludes this host"
                }
                false if failed_choice(state, step, model).is_some() => {
                    "b chooses again, R runs it again"
                }
                false if state.used_secrets(model).next().is_some() => {
                    "R asks for its password and runs it again"
                }
                false if row.unknown_check().is_some() => {
                    "R checks again, o continues without this check"
                }
                false => "R runs it again",
            };
            (StepDisplayStatus::Failed, format!("FAILED: {why}; {hint}"))
        }
        RowStatus::InDoubt { why, .. } => (
            StepDisplayStatus::InDoubt,
            format!("RESULT UNKNOWN: {why}; d says whether it happened"),
        ),
        RowStatus::Verifying { .. } => {
            let views = session::row_gates(model, row, now);
            let passed_count = views.iter().filter(|view| view.has_passed).count();
            let passed = format!(
                "{passed_count} of {} checks passed{by_hand}{report}",
                views.len()
            );
            if views.iter().any(|view| view.overdue && !view.has_passed) {
                (StepDisplayStatus::Blocked, format!("BLOCKED, {passed}"))
            } else {
                (StepDisplayStatus::Verifying, format!("checking, {passed}"))
            }
        }
        RowStatus::Excluded { reason } => return (format!("- excluded: {reason}"), TextRole::Warn),
        RowStatus::Done { .. }
            if step.is_closed()
                && display_status(state, step, now) == StepDisplayStatus::Failed
                && session::worst_finding(model, row) != Finding::Holds =>
        {
            (
                StepDisplayStatus::Failed,
                "not all checks passed".to_owned(),
            )
        }
        RowStatus::Done { at } => {
            let when = only_if(!step.is_closed(), format!(" {}", ago(now, *at)));
            (
                StepDisplayStatus::Done,
                format!("done{when}{by_hand}{report}"),
            )
        }
    };
    let (symbol, _, role) = scene.theme.condition(condition);
    (format!("{symbol} {text}"), role)
}

fn write_gates(scene: Scene<'_>, doc: &mut Doc, model: &Step, row: &StepRow) {
    let (theme, now) = (scene.theme, scene.situation.now);
    let is_done = matches!(row.status, RowStatus::Done { .. });
    let is_selected = scene.ui.chosen_host() == Some(&row.host);
    let since = model::checks_started(row).unwrap_or(now);
    for (index, (gate, result)) in model.gates.iter().zip(&row.gates).enumerate() {
        let observation = result.observation.as_ref();
        let (overridden, not_needed) = (
            result.override_reason.is_some(),
            result.rendered.not_needed.is_some(),
        );
        // A completed host takes one line until it is selected.
        let is_healthy =
            observation.is_none_or(|observation| observation.finding == Finding::Holds);
        if is_done && is_healthy && !is_selected && !overridden {
            continue;
        }
        let view = gate_view(gate, result, since, now);
        let has_passed = view.has_passed || is_done && observation.is_some();
        let (mark, role) = match observation {
            _ if overridden => ('!', TextRole::Warn),
            _ if not_needed => ('-', TextRole::Dim),
            Some(observation) if has_passed || !is_healthy => theme.finding(observation.finding),
            Some(_) => (theme.symbol('○', 'o'), TextRole::Busy),
            None => (theme.symbol('○', 'o'), TextRole::Dim),
        };
        let reason = if is_done && !overridden && !not_needed {
            observation.map_or("not checked", |observation| &observation.message)
        } else {
            &view.reason
        };
        let age = prefixed(
            " (checked ",
            observation.map(|observation| ago(now, observation.checked_at) + ")"),
        );
        let text = format!("{}: {reason}{age}", result.rendered.say);
        let text_role = if has_passed { TextRole::Plain } else { role };
        doc.item(
            PageItem::Gate(row.host.clone(), index),
            role,
            &format!("    {mark} "),
            text_role,
            &text,
        );
    }
}

/// Adds the checks that the step will have to pass.
fn write_planned_checks(state: &State, doc: &mut Doc, model: &Step) {
    if model.gates.is_empty() {
        return;
    }
    doc.gap();
    doc.text(TextRole::Dim, "done when");
    let context = RenderContext::local(state);
    for gate in &model.gates {
        doc.fact(
            "  - ",
            &match &gate.say {
                Some(description) => context.display(description),
                None => runbook::plan::describe(&model::render_for_display(&context, &gate.kind)),
            },
        );
    }
}
