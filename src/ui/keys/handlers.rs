//! Turns keys into requests. These functions do no I/O themselves: they collect [`UiRequest`]s in the [`UiState`], and the
//! loop of the wizard executes them.

use std::time::Duration;

use crossterm::event::{KeyEvent, KeyEventKind};

use crate::{
    content::{
        evidence_files::SavedFile,
        messages,
        model::{self, PageItem},
        pending_decision, resume,
    },
    dialog::{self, Choices, DialogKind, ReasonFor},
    flows::{exclusion, go_back, held_page, table_viewer},
    keys::{
        keymap::{self, Intent, KeyContext},
        output_search, secret,
        selection::{move_selection, scroll, selected_item},
        step_keys,
    },
    pane::{self, Tab},
    report,
    ui_state::{PLAN_QUESTION, UiState},
};
use engine::{LeaderDisplay, WriteAccess};
use runbook::model::{InputId, StepId};
use session::{Command, OutputStore, Refusal, State};
use text::units::Stamp;

/// The id of the request whose reply ends the wizard.
pub const LEAVE_REQUEST_ID: u64 = u64::MAX;

/// The read-only inputs of a key handler or a frame.
#[derive(Clone, Copy)]
pub struct Situation<'a> {
    pub state: &'a State,
    pub health: &'a WriteAccess,
    pub output: &'a OutputStore,
    /// The current leader, if the runbook watches it.
    pub leader: Option<&'a LeaderDisplay>,
    pub now: Stamp,
    /// True if the wizard can store secrets.
    pub can_store_secrets: bool,
}

impl Situation<'_> {
    /// False if the session can only be watched.
    pub fn is_writing(self) -> bool {
        matches!(self.health, WriteAccess::Writable)
    }
}

/// A side effect for the main loop to execute.
#[derive(Debug, Clone, PartialEq)]
pub enum UiRequest {
    /// Send a command to the engine. The reply has this request id.
    Send(u64, Command),
    /// Store a secret, then tell the engine that it was entered.
    StoreSecret(InputId, String),
    Copy(String),
    /// Read a table. The result has this request id.
    LoadTable(u64, SavedFile),
    /// Make the preview of a step. The result has this request id.
    Preview(u64, StepId),
    /// Read the inventory again.
    ReloadInventory(u64),
    /// Let the wizard or the terminal handle the mouse.
    CaptureMouse(bool),
    Redraw,
    Suspend,
    /// Hand the terminal over to a block, with this command.
    /// With the lines that are left to copy.
    RunBlock(Command, String),
    /// Hand it over to the engineer's editor.
    EditBlock(String),
    /// End the wizard, and drive the session that it has watched.
    TakeOver,
    /// End the wizard.
    Exit,
}

/// A key, and when it was pressed.
#[derive(Clone, Copy)]
pub struct KeyPress {
    pub event: KeyEvent,
    pub read_at: Duration,
    /// True if the key is repeated so fast that somebody must be holding it.
    pub is_held: bool,
}

/// Nobody reads a new question in less time, so an earlier Enter was meant for the last one.
pub const READING_TIME: Duration = Duration::from_millis(700);

impl KeyPress {
    pub fn is_too_soon_after(self, shown_at: Duration) -> bool {
        self.read_at < shown_at + READING_TIME
    }
}

/// Brings the screen state up to date for a frame. A check that runs out of time causes no event.
pub fn prepare_frame(situation: Situation<'_>, ui: &mut UiState) {
    resume::follow(situation, ui);
    held_page::follow(situation, ui);
    dialog::ProblemPage::follow(situation, ui);
}

/// Handles a key.
pub fn handle_key(situation: Situation<'_>, ui: &mut UiState, pressed: KeyPress) {
    if pressed.event.kind == KeyEventKind::Release {
        return;
    }
    ui.message = None;
    if waits_for_checks(situation, ui, pressed) {
        return ui.show_message(messages::CHECKING);
    }
    if held_page::handle_key(situation, ui, pressed)
        || pane::handle_key(situation, ui, pressed)
        || dialog::ProblemPage::handle_key(situation, ui, pressed)
        || crate::keys::phrase_field::handle_key(situation, ui, pressed)
    {
        return;
    }
    let context = ui.key_context(situation.state);
    match keymap::intent_for(context, pressed.event) {
        Some(Intent::Interrupt) => handle_interrupt(situation, ui, pressed.read_at),
        Some(Intent::Redraw) => ui.requests.push(UiRequest::Redraw),
        Some(Intent::Suspend) if situation.state.is_busy() => {
            ui.show_message(
                "an action is running: suspending would stop its clock. Wait until it has ended",
            );
        }
        Some(Intent::Suspend) => ui.requests.push(UiRequest::Suspend),
        key_intent if ui.dialog.is_some() => {
            dialog::handle_key(situation, ui, pressed, key_intent);
            // Confirmed steps have waited until the dialog is closed.
            if ui.requests.is_empty() {
                pending_decision::run_confirmed(situation, ui);
            }
        }
        key_intent if ui.open_table().is_some() => {
            table_viewer::handle_key(situation, ui, pressed, key_intent);
        }
        _ if context.is_page() && secret::handle_key(situation, ui, pressed) => {}
        None => {
            ui.message = keymap::step_page_binding(pressed.event)
                .map(|binding| messages::not_available(binding.label))
                .or_else(|| {
                    Some(format!(
                        "{} does nothing here; ? lists the keys",
                        pressed.event.code.as_char().filter(
                            |_| context.is_page() && !secret::may_be_typed(situation.state)
                        )?
                    ))
                });
        }
        Some(Intent::Run | Intent::Activate)
            if let Some(lesson) = pending_decision::lesson_id(situation.state, ui) =>
        {
            if pending_decision::check_was_visible(ui, Some(lesson), pressed) {
                ui.scroll = 0;
                ui.send(Command::Continue);
            }
        }
        Some(Intent::Run | Intent::Activate)
            if let Some(question) = resume::question_id(situation, ui) =>
        {
            if pending_decision::check_was_visible(ui, Some(question), pressed) {
                pending_decision::go_on(situation.state, ui);
            }
        }
        Some(Intent::SelectNumber) => {
            pending_decision::select_number(situation, ui, pressed.event.code);
        }
        Some(Intent::Run | Intent::Activate)
            if let Some(pending) = pending_decision::pending_decision(situation, ui) =>
        {
            if pending_decision::check_was_visible(
                ui,
                pending.question_id(situation.state),
                pressed,
            ) {
                pending_decision::accept_answer(situation, ui, pending);
            }
        }
        // Accepts the consequences and starts the session, unless a question is selected.
        Some(Intent::Activate)
            if context == KeyContext::Plan
                && !matches!(selected_item(situation, ui), Some(PageItem::Question(_))) =>
        {
            if pending_decision::check_was_visible(ui, Some(PLAN_QUESTION), pressed) {
                session::begin_commands(situation.state)
                    .into_iter()
                    .for_each(|command| ui.send(command));
            }
        }
        Some(Intent::Activate)
            if step_keys::enter_runs_step(situation, ui)
                && pressed.is_too_soon_after(ui.read_since) =>
        {
            ui.show_message(messages::TOO_SOON);
        }
        Some(key_intent) => handle_intent(situation, ui, key_intent),
    }
}

/// True for a key that does nothing until the checks of a resume have ended.
fn waits_for_checks(situation: Situation<'_>, ui: &UiState, pressed: KeyPress) -> bool {
    let context = ui.key_context(situation.state);
    context.is_page()
        && resume::is_checking(situation, ui)
        && !keymap::intent_for(context, pressed.event).is_some_and(Intent::needs_no_page)
}

/// Handles pasted text.
pub fn handle_paste(situation: Situation<'_>, ui: &mut UiState, pasted: &str) {
    ui.message = None;
    if ui.key_context(situation.state).is_page() && !resume::is_checking(situation, ui) {
        secret::open_selected(situation, ui);
    }
    if let Some(dialog) = &mut ui.dialog {
        if dialog.options().refuses_paste {
            ui.refuse(messages::NO_PASTE);
        } else if let Some(editor) = dialog.kind.content_mut().editor() {
            editor.paste(pasted);
            dialog.revision += 1;
        }
    } else if let Some(table) = ui.table.as_mut().filter(|table| table.is_open) {
        table.paste(pasted);
    }
}

/// Handles the engine's reply to a command.
pub fn handle_reply(ui: &mut UiState, request_id: u64, answer: Result<u64, Refusal>) {
    ui.confirmations.record_reply(request_id, answer.is_ok());
    ui.awaited_reply.take_if(|id| *id == request_id);
    if let Ok(seq) = answer {
        ui.accepted_seq = seq;
    }
    match (
        answer,
        ui.dialog
            .take_if(|dialog| dialog.pending_request == Some(request_id)),
    ) {
        (Ok(_), Some(dialog)) => dialog.kind.content().on_accepted(ui),
        (Ok(_), None) => {}
        (Err(refusal), Some(mut dialog)) => {
            dialog.pending_request = None;
            dialog.revision += 1;
            dialog.refusal = Some(refusal.to_string());
            ui.dialog = Some(dialog);
        }
        (Err(refusal), None) => ui.show_message(&refusal.to_string()),
    }
}

/// Handles a new session state. Shows changed results after a resume once, and leaves if the engineer is waiting for
/// that.
pub fn handle_state_change(situation: Situation<'_>, ui: &mut UiState) {
    let state = situation.state;
    resume::follow(situation, ui);
    let is_checking = resume::is_checking(situation, ui);
    if ui.is_showing(messages::CHECKING) && !is_checking {
        ui.message = None;
    }
    held_page::follow(situation, ui);
    if ui.is_showing(messages::WORKING) && !pending_decision::shows_progress(situation, ui) {
        ui.message = None;
    }
    // Show a new step from its first line.
    let current_step = state.current_step().map(|step| step.id.clone());
    if ui.last_current_step != current_step {
        let is_first_frame = std::mem::replace(&mut ui.last_current_step, current_step).is_none();
        (ui.closed_phrase, ui.dismissed_problem) = (None, None);
        ui.dialog.take_if(|dialog| {
            matches!(&dialog.kind, DialogKind::Run(open) if !state.is_current(&open.step))
                && dialog.pending_request.is_none()
        });
        // A refusal on the last step does not apply to the new one.
        ui.message.take_if(|_| !is_first_frame);
        if ui.viewing.is_none() {
            show_page(ui, None);
        }
    }
    let drift_count = state.relevant_drift().count();
    ui.drift_shown = ui.drift_shown.min(drift_count);
    // A result that is only unknown has its line below the page.
    let has_changed = state
        .relevant_drift()
        .any(|drift| drift.finding == session::Finding::Fails);
    // With decisions, the page of the problem says the same.
    if has_changed
        && !is_checking
        && !pending_decision::has_decisions(state)
        && drift_count > ui.drift_shown
        && ui.dialog.is_none()
        && model::is_in_progress(state)
    {
        ui.drift_shown = drift_count;
        ui.open_dialog(dialog::Drift);
    }
    if !model::has_drifted(state) && matches!(ui.dialog_kind(), Some(DialogKind::Drift(_))) {
        ui.dialog = None;
    }
    if !is_checking {
        secret::ask_for_lost(situation, ui);
    }
    dialog::ProblemPage::follow(situation, ui);
    if ui.is_showing(messages::CHOOSE_AN_ANSWER) && !pending_decision::is_undecided(situation, ui) {
        ui.message = None;
    }
    if ui.is_leaving && !state.is_busy() {
        leave_when_idle(situation, ui);
    } else {
        pending_decision::run_confirmed(situation, ui);
    }
}

/// Executes a command of the keymap while no dialog is open.
pub fn handle_intent(situation: Situation<'_>, ui: &mut UiState, intent: Intent) {
    if output_search::handle_intent(situation, ui, intent) {
        return;
    }
    let state = situation.state;
    match intent {
        Intent::NextItem | Intent::PreviousItem | Intent::NextRow | Intent::PreviousRow => move_selection(situation, ui, intent),
        Intent::PageDown | Intent::PageUp | Intent::Top | Intent::Bottom => scroll(situation, ui, intent),
        Intent::NextStep => show_adjacent_step(state, ui, 1),
        Intent::PreviousStep => show_adjacent_step(state, ui, -1),
        // Otherwise Esc keeps the selection.
        Intent::CurrentStep if ui.viewing.is_some() || ui.shows_details => show_page(ui, None),
        Intent::Pane => pane::open(situation, ui, ui.layout.tab),
        Intent::TakeOver if *situation.health == WriteAccess::Vacant => ui.requests.push(UiRequest::TakeOver),
        Intent::TakeOver => ui.show_message(&messages::not_available("take over")),
        Intent::ToggleDetails if ui.layout.pane_takes_tab => pane::open(situation, ui, Tab::Why),
        Intent::ToggleDetails => toggle_details(situation, ui),
        Intent::Search if situation.output.is_empty() => ui.show_message("no action has written any output yet"),
        Intent::Output => pane::open(situation, ui, Tab::Output),
        Intent::Search => {
            ui.output.get_or_insert_default();
            ui.open_dialog(dialog::Search::default());
        }
        Intent::SelectExit => match pending_decision::pending_decision(situation, ui).and_then(|pending| pending.exit(state)) {
            None => ui.show_message(&messages::not_available("end")),
            exit => ui.select(exit),
        },
        Intent::Checklist => ui.open_dialog(dialog::Checklist::new(situation)),
        Intent::Owners => dialog::OwnerMessages::open(state, ui),
        Intent::AskColleague => ask_colleague(state, ui),
        Intent::RunBlock => dialog::RunBlock::open(situation, ui),
        Intent::TakeOffer => dialog::TakeOffer::open(state, ui),
        Intent::Activate if ui.debrief.is_some() && ui.viewing.is_none() => (ui.shows_details, ui.scroll) = (!ui.shows_details, 0),
        Intent::Activate if pending_decision::shows_progress(situation, ui) => ui.show_message(messages::WORKING),
        Intent::Palette => ui.open_dialog(dialog::Palette::new(situation, ui)),
        Intent::Help => ui.open_dialog(dialog::Help::new(situation, ui)),
        Intent::Brief => ui.open_dialog(dialog::Brief(report::brief(state, situation.now, true))),
        Intent::Note if secret::may_be_typed(state) => ui.show_message(messages::NO_NOTES_YET),
        Intent::Note => dialog::ask_reason(situation, ui, ReasonFor::Note),
        Intent::Evidence => pane::open(situation, ui, Tab::Checks),
        Intent::Preview => dialog::Preview::open(state, ui),
        Intent::ReloadInventory => dialog::NewInventory::open(ui),
        Intent::OpenTable => pane::open_affected(situation, ui),
        Intent::UndoList if state.undo.is_empty() && messages::unlisted_changes(state).is_empty() => ui.show_message(messages::NOTHING_CHANGED),
        Intent::UndoList => Choices::Changes.open(ui, None),
        Intent::Drift if model::has_drifted(state) => ui.open_dialog(dialog::Drift),
        Intent::Drift => ui.show_message("no result of an earlier step has changed"),
        Intent::Copy => crate::flows::instructions::copy(situation, ui),
        Intent::SkipSection => dialog::SkipSection::open(situation, ui),
        Intent::Leave if state.is_over() => ui.requests.push(UiRequest::Exit),
        Intent::Leave => ui.open_dialog(dialog::Leave::new(situation)),
        Intent::Run | Intent::Activate if crate::flows::instructions::read_on(situation, ui) => {}
        Intent::Run => step_keys::run(situation, ui),
        Intent::Activate => step_keys::activate(situation, ui),
        Intent::Acknowledge => step_keys::acknowledge(situation, ui),
        Intent::Override => step_keys::choose_failed_check(situation, ui),
        Intent::ByHand => step_keys::open_manual(state, ui),
        Intent::Retry => step_keys::retry(situation, ui),
        Intent::ResolveDoubt => step_keys::resolve_doubt(state, ui),
        Intent::Skip => {
            if let Some((step, _)) = step_keys::require_current_step(state, ui) {
                dialog::ask_reason(situation, ui, ReasonFor::Skip(step.id.clone()));
            }
        }
        Intent::GoBack => go_back::go_back(situation, ui),
        Intent::ExcludeHost => match exclusion::host_action(situation, ui) {
            Some(reason) => dialog::ask_reason(situation, ui, reason),
            None => ui.show_message("no host is selected that you could exclude, and no excluded host is waiting for repair"),
        },
        Intent::Pause if state.is_paused => ui.send(Command::Continue),
        Intent::Pause => ui.send(Command::Pause),
        Intent::Abandon if state.end_reason().is_some() => ui.show_message("the session is already ending: it undoes what is not final, and asks before it starts anything"),
        Intent::Abandon => ui.open_dialog(dialog::Abandon::new(state)),
        Intent::ToggleMouse => {
            ui.requests.push(UiRequest::CaptureMouse(ui.is_mouse_released));
            ui.is_mouse_released = !ui.is_mouse_released;
            ui.show_message(if ui.is_mouse_released {
                "the mouse selects text, as in any terminal; M gives it back to Firstlight"
            } else {
                "a click selects, the wheel scrolls; hold Shift to select text"
            });
        }
        // The commands of dialogs, tables and the output.
        _ => {}
    }
}

pub fn ask_colleague(state: &State, ui: &mut UiState) {
    let Some(favour) = state.favours().next() else {
        return ui.show_message(&messages::not_available("colleague"));
    };
    ui.show_message(&format!("you have asked a colleague {}", favour.say));
    ui.send(Command::AskColleague { host: favour.host });
}

/// Leaves at once if no action is running, else as soon as none is.
pub fn leave_when_idle(situation: Situation<'_>, ui: &mut UiState) {
    ui.is_leaving = situation.state.is_busy();
    if ui.is_leaving {
        ui.dialog = None;
        ui.show_message(messages::LEAVING);
        ui.send(Command::Pause);
    } else if situation.state.is_over() || !situation.is_writing() || ui.secures_first {
        ui.requests.push(UiRequest::Exit);
    } else {
        let why = "the engineer left".to_owned();
        ui.requests
            .push(UiRequest::Send(LEAVE_REQUEST_ID, Command::Leave { why }));
    }
}

fn handle_interrupt(situation: Situation<'_>, ui: &mut UiState, read_at: Duration) {
    match &ui.dialog {
        _ if ui.is_leaving => ui.show_message(messages::LEAVING),
        Some(dialog) if matches!(dialog.kind, DialogKind::Leave(_)) => {
            if dialog.matches_frame(read_at) {
                leave_when_idle(situation, ui);
            }
        }
        _ => {
            ui.output = None;
            ui.open_dialog(dialog::Leave::new(situation));
        }
    }
}

/// Switches between the page of a step and its decision or the progress.
pub fn toggle_details(situation: Situation<'_>, ui: &mut UiState) {
    if ui.dismissed_problem.is_some() && dialog::ProblemPage::reopen(situation, ui) {
        return;
    }
    let shows_details = !ui.shows_details;
    if shows_details
        && ui.viewing.is_none()
        && pending_decision::pending_decision(situation, ui).is_none()
        && !pending_decision::shows_progress(situation, ui)
    {
        return ui.show_message("these are the step's details; PgDn shows more");
    }
    let is_choosing = pending_decision::pending_decision(situation, ui).is_some();
    let selected = ui
        .selected
        .take()
        .filter(|item| item.host().is_none() && (is_choosing || !shows_details));
    show_page(ui, None);
    (ui.shows_details, ui.selected) = (shows_details, selected);
}

fn show_adjacent_step(state: &State, ui: &mut UiState, offset: isize) {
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
        Some(step) => show_step(state, ui, &step.id),
        None if state.is_over() => show_page(ui, None),
        None => {}
    }
}

/// Shows a step.
pub fn show_step(state: &State, ui: &mut UiState, step: &StepId) {
    show_page(ui, (!state.is_current(step)).then(|| step.clone()));
}

fn show_page(ui: &mut UiState, step: Option<StepId>) {
    ui.viewing = step;
    ui.shows_details = false;
    ui.selected = None;
    ui.follow_selected = false;
    ui.scroll = 0;
}
