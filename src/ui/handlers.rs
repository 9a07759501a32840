//! Turns keys into requests. These functions do no I/O themselves: they collect [`Request`]s in the [`UiState`], and the
//! loop of the wizard executes them.

use std::time::Duration;

use crossterm::event::{KeyEvent, KeyEventKind};

use super::{
    compose::prefixed,
    dialog::{self, Choices, DialogKind, Reason},
    evidence_files::SavedFile,
    exclusion, go_back,
    keymap::{self, Intent, KeyContext},
    messages,
    model::{self, Item},
    output_search, pending_decision, report, secret,
    selection::{scroll, select, selected},
    step_keys, table_viewer,
    ui_state::{OutputUi, PLAN, UiState},
};
use engine::{Health, LeaderSeen};
use runbook::model::{InputId, StepId};
use session::{Command, OutputStore, Refusal, State};
use text::units::Stamp;

/// The id of the request whose reply ends the wizard.
pub const LEAVE_ASK: u64 = u64::MAX;

/// The read-only inputs of a key handler or a frame.
#[derive(Clone, Copy)]
pub struct Situation<'a> {
    pub state: &'a State,
    pub health: &'a Health,
    pub output: &'a OutputStore,
    /// The current leader, if the runbook watches it.
    pub leader: Option<&'a LeaderSeen>,
    pub now: Stamp,
    /// True if the wizard can store secrets.
    pub takes_secrets: bool,
}

impl Situation<'_> {
    /// False if the session can only be watched.
    pub fn is_writing(self) -> bool {
        matches!(self.health, Health::Writing)
    }
}

/// A side effect for the main loop to execute.
#[derive(Debug, Clone, PartialEq)]
pub enum Request {
    /// Send a command to the engine. The reply has this request id.
    Ask(u64, Command),
    /// Store a secret, then tell the engine that it was entered.
    Secret(InputId, String),
    Copy(String),
    /// Read a table. The result has this request id.
    Load(u64, SavedFile),
    /// Make the preview of a step. The result has this request id.
    Preview(u64, StepId),
    /// Read the inventory again.
    Reread(u64),
    /// Let the wizard or the terminal handle the mouse.
    Mouse(bool),
    Redraw,
    Suspend,
    /// End the wizard.
    End,
}

/// A key, and when it was pressed.
#[derive(Clone, Copy)]
pub struct Pressed {
    pub event: KeyEvent,
    pub read: Duration,
    /// True if the key is repeated so fast that somebody must be holding it.
    pub held: bool,
}

/// Handles a key.
pub fn key(situation: Situation<'_>, ui: &mut UiState, pressed: Pressed) {
    if pressed.event.kind == KeyEventKind::Release {
        return;
    }
    ui.message = None;
    ui.decided = None;
    let context = ui.context(situation.state);
    match keymap::intent(context, pressed.event) {
        Some(Intent::Interrupt) => interrupt(situation, ui, pressed.read),
        Some(Intent::Redraw) => ui.requests.push(Request::Redraw),
        Some(Intent::Suspend) if situation.state.is_busy() => {
            ui.say(
                "an action is running: suspending would stop its clock. Wait until it has ended",
            );
        }
        Some(Intent::Suspend) => ui.requests.push(Request::Suspend),
        key_intent if ui.dialog.is_some() => {
            dialog::key(situation, ui, pressed, key_intent);
            // Confirmed steps have waited until the dialog is closed.
            if ui.requests.is_empty() {
                pending_decision::run_confirmed(situation, ui);
            }
        }
        key_intent if ui.open_table().is_some() => {
            table_viewer::key(situation, ui, pressed, key_intent);
        }
        _ if context.is_page() && secret::key(situation, ui, pressed) => {}
        None => {
            ui.message =
                keymap::elsewhere(pressed.event).map(|binding| messages::not_here(binding.label));
        }
        Some(Intent::SelectNumber) => {
            pending_decision::select_number(situation, ui, pressed.event.code);
        }
        Some(Intent::Run | Intent::Activate)
            if let Some(pending) = pending_decision::pending_decision(situation, ui) =>
        {
            if pending_decision::was_read(ui, pending.asked(situation.state), pressed) {
                pending_decision::accept_answer(situation, ui, pending);
            }
        }
        // Accepts the consequences and starts the session, unless a question is selected.
        Some(Intent::Activate)
            if context == KeyContext::Plan
                && !matches!(selected(situation, ui), Some(Item::Ask(_))) =>
        {
            if pending_decision::was_read(ui, Some(PLAN), pressed) {
                session::begin(situation.state)
                    .into_iter()
                    .for_each(|command| ui.ask(command));
            }
        }
        Some(key_intent) => intent(situation, ui, key_intent),
    }
}

/// Handles pasted text.
pub fn paste(situation: Situation<'_>, ui: &mut UiState, pasted: &str) {
    ui.message = None;
    if ui.context(situation.state).is_page() {
        secret::open_selected(situation, ui);
    }
    if let Some(dialog) = &mut ui.dialog {
        if dialog.form().refuses_paste {
            ui.refuse(messages::NO_PASTE);
        } else if let Some(editor) = dialog.kind.content_mut().editor() {
            editor.paste(pasted);
            dialog.revision += 1;
        }
    } else if let Some(table) = ui.table.as_mut().filter(|table| table.open) {
        table.paste(pasted);
    }
}

/// Handles the engine's reply to a command.
pub fn answered(ui: &mut UiState, request_id: u64, answer: Result<u64, Refusal>) {
    ui.agreed.is_taken(request_id, answer.is_ok());
    match (
        answer,
        ui.dialog
            .take_if(|dialog| dialog.waiting == Some(request_id)),
    ) {
        (Ok(_), Some(dialog)) => dialog.kind.content().accepted(ui),
        (Ok(_), None) => {}
        (Err(refusal), Some(mut dialog)) => {
            dialog.waiting = None;
            dialog.revision += 1;
            dialog.refusal = Some(refusal.to_string());
            ui.dialog = Some(dialog);
        }
        (Err(refusal), None) => ui.say(&refusal.to_string()),
    }
}

/// Handles a new session state. Shows changed results after a resume once, and leaves if the engineer is waiting for
/// that.
pub fn changed(situation: Situation<'_>, ui: &mut UiState) {
    let state = situation.state;
    // Show a new step from its first line.
    let current_step = state.current().map(|step| step.id.clone());
    if ui.turn != current_step {
        ui.turn = current_step;
        // A refusal on the last step does not apply to the new one.
        ui.message.take_if(|message| message != messages::RESUMED);
        if ui.viewing.is_none() {
            look_at(ui, None);
        }
    }
    let drift_count = state.drift_that_counts().count();
    ui.drift_shown = ui.drift_shown.min(drift_count);
    if drift_count > ui.drift_shown && ui.dialog.is_none() && model::is_walking(state) {
        ui.drift_shown = drift_count;
        ui.open(dialog::Drift);
    }
    if !model::has_drifted(state) && matches!(ui.dialog_kind(), Some(DialogKind::Drift(_))) {
        ui.dialog = None;
    }
    secret::ask_for_lost(situation, ui);
    let is_rechecking = !state.rechecking.is_empty();
    if ui.looked_back && !is_rechecking && ui.says(messages::RESUMED) {
        let is_reopened = state.current().is_some_and(|step| step.reopened.is_some());
        let down = prefixed(". ", state.says_down());
        ui.message = (drift_count == 0 && !is_reopened)
            .then(|| format!("resumed: the results of earlier steps are unchanged{down}"));
    }
    ui.looked_back = is_rechecking;
    if ui.says(messages::CHOOSE) && !pending_decision::is_undecided(situation, ui) {
        ui.message = None;
    }
    if ui.leaving && !state.is_busy() {
        leave_when_idle(situation, ui);
    } else {
        pending_decision::run_confirmed(situation, ui);
    }
}

/// Executes a command of the keymap while no dialog is open.
pub fn intent(situation: Situation<'_>, ui: &mut UiState, intent: Intent) {
    if output_search::intent(situation, ui, intent) {
        return;
    }
    let state = situation.state;
    match intent {
        Intent::NextItem | Intent::PreviousItem | Intent::NextRow | Intent::PreviousRow => select(situation, ui, intent),
        Intent::PageDown | Intent::PageUp | Intent::Top | Intent::Bottom => scroll(situation, ui, intent),
        Intent::NextStep => step_by(state, ui, 1),
        Intent::PreviousStep => step_by(state, ui, -1),
        // Otherwise Esc keeps the selection.
        Intent::CurrentStep if ui.viewing.is_some() || ui.long => look_at(ui, None),
        Intent::ToggleDetails => explain(situation, ui),
        Intent::Output | Intent::Search if situation.output.is_empty() => ui.say("no action has written any output yet"),
        Intent::Output => ui.output = Some(OutputUi::default()),
        Intent::Search => {
            ui.output.get_or_insert_default();
            ui.open(dialog::Search::default());
        }
        Intent::Palette => ui.open(dialog::Palette::new(situation, ui)),
        Intent::Help => ui.open(dialog::Help),
        Intent::Brief => ui.open(dialog::Brief(report::brief(state, situation.now, true))),
        Intent::Note if secret::may_be_typed(state) => ui.say(messages::NO_NOTES_YET),
        Intent::Note => dialog::ask_reason(situation, ui, Reason::Note),
        Intent::Evidence => evidence(situation, ui),
        Intent::Preview => dialog::Preview::ask(state, ui),
        Intent::ReloadInventory => dialog::NewInventory::ask(ui),
        Intent::OpenTable => table_viewer::open_any(state, ui),
        Intent::UndoList if state.undo.is_empty() && messages::not_listed(state).is_empty() => ui.say(messages::NOTHING_CHANGED),
        Intent::UndoList => Choices::Changes.open(ui, None),
        Intent::Drift if model::has_drifted(state) => ui.open(dialog::Drift),
        Intent::Drift => ui.say("no result of an earlier step has changed"),
        Intent::Copy => copy_commands(state, ui),
        Intent::Leave if state.is_over() => ui.requests.push(Request::End),
        Intent::Leave => ui.open(dialog::Leave),
        Intent::Run => step_keys::run(situation, ui),
        Intent::Activate => step_keys::act(situation, ui),
        Intent::Acknowledge => step_keys::acknowledge(situation, ui),
        Intent::Override => step_keys::choose_failed_check(situation, ui),
        Intent::ByHand => step_keys::by_hand(state, ui),
        Intent::Retry => step_keys::retry(situation, ui),
        Intent::ResolveDoubt => step_keys::settle(state, ui),
        Intent::Skip => {
            if let Some((step, _)) = step_keys::current(state, ui) {
                dialog::ask_reason(situation, ui, Reason::Skip(step.id.clone()));
            }
        }
        Intent::GoBack => go_back::go_back(situation, ui),
        Intent::ExcludeHost => match exclusion::meant(situation, ui) {
            Some(reason) => dialog::ask_reason(situation, ui, reason),
            None => ui.say("no host is selected that you could exclude, and no excluded host is waiting for repair"),
        },
        Intent::Pause if state.held => ui.ask(Command::Continue),
        Intent::Pause => ui.ask(Command::Pause),
        Intent::Abandon if state.ending().is_some() => ui.say("the session is already ending: it undoes its changes, and asks before it starts anything"),
        Intent::Abandon => ui.open(dialog::Abandon::default()),
        Intent::ToggleMouse => {
            ui.requests.push(Request::Mouse(ui.mouse_left));
            ui.mouse_left = !ui.mouse_left;
            ui.say(if ui.mouse_left {
                "the mouse selects text, as in any terminal; M gives it back to Firstlight"
            } else {
                "a click selects, the wheel scrolls; hold Shift to select text"
            });
        }
        // The commands of dialogs, tables and the output.
        _ => {}
    }
}

/// Leaves at once if no action is running, else as soon as none is.
pub fn leave_when_idle(situation: Situation<'_>, ui: &mut UiState) {
    ui.leaving = situation.state.is_busy();
    if ui.leaving {
        ui.dialog = None;
        ui.say(messages::LEAVING);
        ui.ask(Command::Pause);
    } else if situation.state.is_over() || !situation.is_writing() {
        ui.requests.push(Request::End);
    } else {
        let why = "the engineer left".to_owned();
        ui.requests
            .push(Request::Ask(LEAVE_ASK, Command::Leave { why }));
    }
}

fn interrupt(situation: Situation<'_>, ui: &mut UiState, read_at: Duration) {
    match &ui.dialog {
        _ if ui.leaving => ui.say(messages::LEAVING),
        Some(dialog) if matches!(dialog.kind, DialogKind::Leave(_)) => {
            if dialog.answers_frame(read_at) {
                leave_when_idle(situation, ui);
            }
        }
        _ => {
            ui.output = None;
            ui.open(dialog::Leave);
        }
    }
}

/// Switches between the page of a step and its decision or the progress.
fn explain(situation: Situation<'_>, ui: &mut UiState) {
    let shows_details = !ui.long;
    if shows_details
        && ui.viewing.is_none()
        && pending_decision::pending_decision(situation, ui).is_none()
        && !pending_decision::shows_progress(situation, ui)
    {
        return ui.say("these are the step's details; PgDn shows more");
    }
    look_at(ui, None);
    ui.long = shows_details;
}

fn step_by(state: &State, ui: &mut UiState, offset: isize) {
    let Some(mut index) = ui
        .shown_step(state)
        .and_then(|(step, _)| state.position(&step.id))
    else {
        return;
    };
    // The last page comes after the last step.
    if state.is_over() && ui.viewing.is_none() {
        index = state.steps.len();
    }
    match state.steps.get(index.saturating_add_signed(offset)) {
        Some(step) => look_at_step(state, ui, &step.id),
        None if state.is_over() => look_at(ui, None),
        None => {}
    }
}

/// Shows a step.
pub fn look_at_step(state: &State, ui: &mut UiState, step: &StepId) {
    look_at(ui, (!state.has_its_turn(step)).then(|| step.clone()));
}

fn look_at(ui: &mut UiState, step: Option<StepId>) {
    ui.viewing = step;
    ui.long = false;
    ui.selected = None;
    ui.follow_selected = false;
    ui.scroll = 0;
}

pub fn evidence(situation: Situation<'_>, ui: &mut UiState) {
    let Some((step, _)) = ui.shown_step(situation.state) else {
        return;
    };
    let pending = pending_decision::pending_decision(situation, ui);
    let host_item = selected(situation, ui).filter(|item| item.host().is_some());
    let item = match host_item.or_else(|| Some(Item::Row(step.rows.first()?.host.clone()))) {
        _ if pending.is_some_and(|pending| pending.has_evidence()) => None,
        None if pending.is_some() => return ui.say(messages::ALL_SHOWN),
        None => return ui.say("nothing is selected: select something with Tab or the arrows"),
        item => item,
    };
    ui.open(dialog::Evidence {
        step: step.id.clone(),
        item,
    });
}

fn copy_commands(state: &State, ui: &mut UiState) {
    if let Some((step, model)) = ui.shown_step(state)
        && let Some(host) = ui
            .chosen_host()
            .or(model::hosts(state, step, model).first())
    {
        ui.copy(model::host_commands(state, model, host).join("\n"));
    }
}
