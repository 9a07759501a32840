//! Handles keys on the first page and on the current step: start, run, answer, tick, run again.

use crate::{
    content::{
        evidence_files, messages,
        model::{self, PageItem},
        pending_decision,
    },
    dialog::{self, Choices},
    drawing::doc::Doc,
    flows::table_viewer,
    keys::{editor::Editor, handlers::Situation, secret, selection::selected_item},
    ui_state::UiState,
    view::{self, RECORD_WIDTH},
};
use runbook::model::{Confirm, Danger, HostName, InputId, InputKind, ItemId, Step, StepId};
use session::{
    Command, GivenAnswer, RenderContext, RowStatus, SessionLifecycle, State, StepState, StepStatus,
    row_gates,
};

/// The current step, if it is on the screen; otherwise a message says that it is not.
pub fn require_current_step<'a>(
    state: &'a State,
    ui: &mut UiState,
) -> Option<(&'a StepState, &'a Step)> {
    let current = ui
        .shown_step(state)
        .filter(|(step, _)| state.is_current(&step.id));
    match current {
        // Follow the current step again.
        Some(_) => ui.viewing = None,
        None => ui.show_message("this is not the current step; c shows the current one"),
    }
    current
}

/// Runs the current step, or opens the dialog that shows what will run.
pub fn run(situation: Situation<'_>, ui: &mut UiState) {
    run_step(situation, ui, false);
}

/// The same after an answer that has chosen this step. Only a phrase is still asked for.
pub fn run_chosen(situation: Situation<'_>, ui: &mut UiState) {
    run_step(situation, ui, true);
}

fn run_step(situation: Situation<'_>, ui: &mut UiState, is_chosen: bool) {
    let state = situation.state;
    if state.lifecycle == SessionLifecycle::Opening {
        if dialog::check_command(situation, ui, &Command::Begin) {
            ui.open_dialog(dialog::Begin);
        }
        return;
    }
    let Some((step, model)) = require_current_step(state, ui) else {
        return;
    };
    let id = step.id.clone();
    let is_waiting = step.status == StepStatus::Ready;
    let is_decision = pending_decision::pending_decision(situation, ui).is_some();
    if is_waiting
        && let Some((input, _)) = pending_decision::answers_to_send(state, model)
            .iter()
            .find(|(_, answer)| answer.is_none())
    {
        // Only a decision has the answers on its page.
        let is_excluded = |input| RenderContext::local(state).must_choose(input);
        if !is_decision && model::input(state, input).is_some_and(is_excluded) {
            return open_answer(situation, ui, input);
        }
        return ui.show_message(messages::CHOOSE_AN_ANSWER);
    }
    // A decision has already shown what will run.
    let asks_first = model::needs_confirmation(state, model)
        && !((is_decision || is_chosen && !model.is_manual()) && model.confirm == Confirm::Key);
    let has_phrase = matches!(model.confirm, Confirm::Phrase(_));
    if is_waiting && (has_phrase || !asks_first) && send_proposed_answers(state, ui, model) {
        return;
    }
    let shown = if is_decision {
        view::question_text(state, &id, RECORD_WIDTH)
    } else {
        Doc::render_text(RECORD_WIDTH, |doc| {
            view::write_confirmation(state, &id, doc);
        })
    };
    let seen_seq = state.seq;
    let ready = is_waiting && session::block_reasons(state, &id, situation.now).is_empty();
    if !(ready && asks_first || step.is_unconfirmed(model) || step.needs_phrase_again()) {
        return ui.send(Command::Run {
            step: id,
            typed: None,
            shown,
            seen_seq,
            unattended: false,
        });
    }
    // The pause must end first: in the dialog, "p" would be a letter.
    if state.is_paused {
        return ui.show_message("paused: press p to continue, then confirm");
    }
    // The checks of earlier results may still choose another step.
    if ready && session::awaits_recheck(state, model) {
        return ui.show_message("Firstlight is still checking other steps: try again in a moment");
    }
    let phrase = match &model.confirm {
        Confirm::Phrase(phrase) => match RenderContext::local(state).render_phrase(phrase) {
            Ok(phrase) => Some((phrase, Editor::default())),
            Err(error) => {
                return ui.show_message(&format!(
                    "the confirmation phrase of this step is not known yet: {error}"
                ));
            }
        },
        Confirm::None | Confirm::Key => None,
    };
    ui.open_dialog(dialog::Run {
        is_short: model.is_manual()
            && model.instructions.is_some()
            && model.inputs.is_empty()
            && !has_phrase,
        step: id,
        shown,
        seen_seq,
        phrase,
    });
}

/// Records the proposed answers of a step, as far as nobody has given them yet. The step runs afterwards. Returns false
/// if there are none.
pub fn send_proposed_answers(state: &State, ui: &mut UiState, model: &Step) -> bool {
    let proposed = pending_decision::answers_to_send(state, model).into_iter();
    let given: Vec<_> = proposed
        .filter_map(|(input, answer)| Some((input, GivenAnswer::Text(answer?))))
        .collect();
    if given.is_empty() {
        return false;
    }
    pending_decision::answer_then_run(ui, &model.id, given);
    true
}

/// Handles Enter on the page of a step.
pub fn activate(situation: Situation<'_>, ui: &mut UiState) {
    if ui.selected.is_none() && dialog::ProblemPage::reopen(situation, ui) {
        return;
    }
    // Boxes and questions come after the code.
    ui.selected
        .take_if(|item| matches!(item, PageItem::Code(_)));
    match selected_item(situation, ui) {
        _ if enter_runs_step(situation, ui) => run(situation, ui),
        _ if is_open_box_selected(situation, ui) => acknowledge(situation, ui),
        Some(PageItem::Question(id)) => match evidence_files::table_for_input(situation.state, &id)
        {
            Some(file) => table_viewer::open(ui, file, Some(id)),
            None => open_answer(situation, ui, &id),
        },
        Some(PageItem::Row(_) | PageItem::Gate(..)) => {
            crate::pane::open(situation, ui, crate::pane::Tab::Checks);
        }
        _ => {}
    }
}

/// Opens the dialog of a question. Without its table, rows can still be typed.
pub fn open_answer(situation: Situation<'_>, ui: &mut UiState, id: &InputId) {
    let Some(question) = model::input(situation.state, id) else {
        return;
    };
    let (input, current_answer) = (id.clone(), view::answer_text(situation.state, question));
    match &question.kind {
        InputKind::Text(_)
        | InputKind::Rows { .. }
        | InputKind::Duration
        | InputKind::Limit
        | InputKind::Path => {
            let editor = Editor::with_text(&current_answer.unwrap_or_default());
            ui.open_dialog(dialog::Answer {
                input,
                editor,
                is_secret: false,
            });
        }
        InputKind::Secret if !situation.can_store_secrets => {
            ui.show_message("this session cannot take a secret");
        }
        InputKind::Secret => ui.open_dialog(dialog::Answer {
            input,
            editor: Editor::default(),
            is_secret: true,
        }),
        InputKind::Pick { .. } if RenderContext::local(situation.state).must_choose(question) => {
            Choices::Answer(input).open_unselected(ui);
        }
        InputKind::Choice(_)
        | InputKind::Host(_)
        | InputKind::YesNoUnsure
        | InputKind::Pick { .. } => {
            let offers = pending_decision::offers(situation.state, question);
            Choices::Answer(input).open(
                ui,
                offers
                    .into_iter()
                    .position(|offer| Some(offer.value) == current_answer),
            );
        }
    }
}

/// True if Enter runs the step, because there is nothing to open.
pub fn enter_runs_step(situation: Situation<'_>, ui: &UiState) -> bool {
    let is_ready = ui.shown_step(situation.state).is_some_and(|(step, _)| {
        step.status == StepStatus::Ready && situation.state.is_current(&step.id)
    });
    is_ready
        && selected_item(situation, ui).is_none_or(|item| {
            item.host().is_some() || matches!(item, PageItem::ChecklistItem(_) | PageItem::Code(_))
        })
        && !is_open_box_selected(situation, ui)
}

/// True if the selected item is a box of the current step that is not ticked yet.
pub fn is_open_box_selected(situation: Situation<'_>, ui: &UiState) -> bool {
    let step = situation
        .state
        .current_step()
        .filter(|_| ui.viewing.is_none());
    matches!((selected_item(situation, ui), step), (Some(PageItem::ChecklistItem(id)), Some(step)) if !step.ticked.contains(&id))
}

/// Accepts the consequences or ticks the selected item, and selects the next one that is open.
pub fn acknowledge(situation: Situation<'_>, ui: &mut UiState) {
    let state = situation.state;
    ui.select(selected_item(situation, ui));
    match ui.selected.clone() {
        Some(_) if !ui.layout.is_selection_visible => {
            ui.show_message("this item was out of sight: read it, then press space again");
        }
        Some(PageItem::Consequences) => {
            let commands = session::begin_commands(state).into_iter();
            commands
                .filter(|command| matches!(command, Command::Acknowledge { .. }))
                .for_each(|command| ui.send(command));
        }
        Some(PageItem::ChecklistItem(id)) => tick(state, ui, id),
        _ => {}
    }
}

fn tick(state: &State, ui: &mut UiState, item: ItemId) {
    let Some((step, model)) = require_current_step(state, ui) else {
        return;
    };
    let on = !step.ticked.contains(&item);
    let mut later = state
        .checklist(model)
        .skip_while(|entry| entry.id != item)
        .skip(1);
    if on && let Some(next) = later.find(|entry| !step.ticked.contains(&entry.id)) {
        ui.selected = Some(PageItem::ChecklistItem(next.id.clone()));
    }

    ui.send(Command::Tick {
        step: step.id.clone(),
        item,
        on,
    });
}

pub fn choose_failed_check(situation: Situation<'_>, ui: &mut UiState) {
    let Some((step, _)) = require_current_step(situation.state, ui) else {
        return;
    };
    let failed = failed_checks(situation, &step.id);
    if failed.is_empty() && !has_unknowns(situation.state, &step.id) {
        if !stopped_hosts(situation.state, &step.id).is_empty() {
            return ui.show_message(
                "this cannot be overridden: fix the cause and press R, or do the step by hand (h)",
            );
        }
        return ui.show_message("this step has no failed check");
    }
    let selected = failed.iter().position(|check| match &ui.selected {
        Some(PageItem::Gate(host, gate)) => check.host == *host && check.gate == *gate,
        Some(PageItem::Row(host)) => check.host == *host,
        _ => false,
    });
    Choices::FailedChecks(step.id.clone()).open(ui, selected);
}

/// True if a person can enter a value or waive a check in this step.
pub fn has_unknowns(state: &State, id: &StepId) -> bool {
    let mut rows = model::rows(state, id).iter();
    let is_stopped = rows.clone().any(model::is_stopped);
    let mut values = state.missing_values(id).into_iter();
    rows.any(|row| row.unknown_check().is_some())
        || values.any(|value| is_stopped || value.entered.is_none())
}

pub fn open_manual(state: &State, ui: &mut UiState) {
    let Some((step, model)) = ui.shown_step(state) else {
        return;
    };
    let chosen = ui.chosen_host().cloned();
    if chosen.is_some() || !model::step_hosts(state, step, model).is_empty() {
        // Before the start of a step, it can only be done by hand on all hosts: nobody has confirmed the others.
        let host = chosen.filter(|_| step.status != StepStatus::Ready);
        ui.open_dialog(dialog::Manual::new(step.id.clone(), host));
    }
}

pub fn retry(situation: Situation<'_>, ui: &mut UiState) {
    let state = situation.state;
    let Some((step, model)) = require_current_step(state, ui) else {
        return;
    };
    let stopped = stopped_hosts(state, &step.id);
    // If the step has failed on another host, the engineer means that one.
    let chosen = ui
        .chosen_host()
        .filter(|host| stopped.is_empty() || !model::is_done_on(step, host));
    // There is a choice: run the step again on one host or on all, or end the service with SIGKILL.
    if chosen.is_none() && stopped.len() > 1
        || stopped
            .iter()
            .any(|host| state.force_stop_action(&step.id, host).is_some())
    {
        return Choices::Retry(step.id.clone()).open(ui, None);
    }
    let target = chosen.or(stopped.first());
    let rows = step.rows.iter().filter(|row| match target {
        Some(host) => row.host == *host,
        // If no host is selected or has failed, checks are repeated on every host that has not passed them.
        None => {
            step.rows.len() == 1
                || model.danger == Danger::Reads && model::checks_started(row).is_some()
        }
    });
    let hosts: Vec<_> = rows.map(|row| row.host.clone()).collect();
    if hosts.is_empty() {
        return ui.show_message("nothing in this step has failed");
    }
    secret::retry(situation, ui, &step.id, hosts);
}

/// Hosts on which the action has failed or has an unknown result.
pub fn stopped_hosts(state: &State, id: &StepId) -> Vec<HostName> {
    model::rows(state, id)
        .iter()
        .filter(|row| model::is_stopped(row))
        .map(|row| row.host.clone())
        .collect()
}

/// Asks about an action with an unknown result: on the selected host if there is one.
pub fn resolve_doubt(state: &State, ui: &mut UiState) {
    let doubt = state.current_step().and_then(|step| {
        let preferred = ui.chosen_host().and_then(|host| step.row(host));
        preferred
            .into_iter()
            .chain(&step.rows)
            .find_map(|row| match row.status {
                RowStatus::InDoubt { attempt, .. } => Some(attempt),
                _ => None,
            })
    });
    match doubt {
        Some(attempt) => Choices::UnknownResult(attempt).open(ui, None),
        None => ui.show_message("no action of this step has an unknown result"),
    }
}

pub struct FailedCheck {
    pub host: HostName,
    /// Its position in the step.
    pub gate: usize,
    /// The host, the meaning of the check, and why it has failed.
    pub line: String,
}

pub fn failed_checks(situation: Situation<'_>, id: &StepId) -> Vec<FailedCheck> {
    let mut failed = Vec::new();
    let Some((step, model)) = model::step(situation.state, id) else {
        return failed;
    };
    for row in step
        .rows
        .iter()
        .filter(|row| model::checks_started(row).is_some())
    {
        for (gate, (view, result)) in row_gates(model, row, situation.now)
            .iter()
            .zip(&row.gates)
            .enumerate()
        {
            if !view.has_passed {
                let mut line = format!("{}: {}", result.rendered.say, view.reason);
                if row.host.as_str() != runbook::model::LOCAL {
                    line = format!("{}: {line}", row.host);
                }
                failed.push(FailedCheck {
                    host: row.host.clone(),
                    gate,
                    line,
                });
            }
        }
    }
    failed
}
