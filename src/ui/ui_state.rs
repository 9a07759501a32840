//! The state of the screen that is not part of the session: the selection, the scroll position, the open dialog and
//! the text that was typed into it.
//!
//! The same session state and the same `UiState` always give the same frame. No part of the session is kept here, so
//! this state can be lost at any time.

use std::time::Duration;

use super::{
    dialog::{Dialog, DialogKind},
    handlers::Request,
    keymap::KeyContext,
    model::{self, Item},
    mouse::Touched,
    pending_decision::Agreed,
    secret::Entering,
    table_viewer::TableUi,
};
use ratatui::layout::Rect;
use runbook::model::{HostName, InputId, Step, StepId};
use session::{Command, Life, State, StepState};

/// The state of the wizard's screen.
#[derive(Default)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each is a fact of its own about the screen"
)]
pub struct UiState {
    /// The step that the engineer chose to see; `None` shows the current one.
    pub viewing: Option<StepId>,
    /// The current step when the session state was last received.
    pub turn: Option<StepId>,
    /// Confirmations that also cover later steps.
    pub agreed: Agreed,
    /// The decision that the engineer has just made, until the next page is on the screen.
    pub decided: Option<StepId>,
    /// True while the page of the step is shown instead of its decision.
    pub long: bool,
    /// The question that was last visible to its end, and since when. Keys pressed before that were not meant for it.
    pub read: Option<(Asked, Duration)>,
    /// The selected item of the page.
    pub selected: Option<Item>,
    /// First visible line of the page.
    pub scroll: usize,
    /// True while the page scrolls along with the selection.
    pub follow_selected: bool,
    /// The full-screen output, if it is open.
    pub output: Option<OutputUi>,
    /// The last search in the output.
    pub query: String,
    /// The table that was opened last.
    pub table: Option<TableUi>,
    /// The open dialog.
    pub dialog: Option<Dialog>,
    /// The message in response to the last key.
    pub message: Option<String>,
    /// True once the engineer has asked to leave when no action runs.
    pub leaving: bool,
    /// True once a corrected inventory is accepted: the caller resumes the session with it after the wizard has ended.
    pub take_over: bool,
    /// True while the results of earlier steps are checked after a resume.
    pub looked_back: bool,
    /// How many changed results were already listed in a dialog.
    pub drift_shown: usize,
    /// Secrets for which the wizard has opened the question again.
    pub secrets_asked: Vec<InputId>,
    /// Secrets that the engineer will enter later.
    pub secrets_passed: Vec<InputId>,
    /// The secrets that are being entered again.
    pub entering: Option<Entering>,
    /// True while the terminal handles the mouse itself.
    pub mouse_left: bool,
    /// The id of the next request.
    pub next_number: u64,
    /// Requests that the main loop has not executed yet.
    pub requests: Vec<Request>,
    /// Sizes and positions in the newest frame.
    pub facts: Facts,
}

/// The state of the full-screen output.
#[derive(Clone, Copy, Default)]
pub struct OutputUi {
    /// First visible line, counted from the first line ever written; `None` follows the newest line.
    pub top: Option<u64>,
    /// The line that the last search found.
    pub found: Option<u64>,
    /// Columns hidden on the left.
    pub left: usize,
}

/// A question on a page: the position of its step, and the newest event that changed its contents.
pub type Asked = (usize, u64);
/// The first page, before any step.
pub const PLAN: Asked = (usize::MAX, 0);

/// Sizes and positions in a frame. The next key needs them, for example to scroll by a page.
#[derive(Default)]
pub struct Facts {
    /// Areas that react to a click.
    pub spots: Vec<(Rect, Touched)>,
    /// Visible lines of the page.
    pub page_height: usize,
    /// First visible line of the page.
    pub page_scroll: usize,
    /// The end of the page's text: its first column, and the row below its last line.
    pub page_end: (u16, u16),
    /// Lines of the whole page.
    pub page_lines: usize,
    /// First and last line of each item that can be selected.
    pub places: Vec<(usize, usize, Item)>,
    /// The question of the page, if everything that matters for it is visible.
    pub asks: Option<Asked>,
    /// True if the first line of the selected item is visible.
    pub selected_seen: bool,
    /// Visible lines of output.
    pub output_height: usize,
    /// First visible line of output.
    pub output_top: u64,
    /// How far the output must scroll right until the end of every line is visible.
    pub output_left_max: usize,
    /// Visible rows of the table.
    pub table_height: usize,
    /// Position of the first visible row.
    pub table_top: usize,
    /// Columns of the table that are hidden on the right.
    pub table_right: usize,
    /// First visible line of the row that is shown in full.
    pub row_scroll: usize,
    /// Visible lines of the dialog.
    pub dialog_height: usize,
    /// First visible line of the dialog.
    pub dialog_scroll: usize,
    /// True if the dialog is large enough to be read.
    pub dialog_read: bool,
    /// The position of the text cursor.
    pub cursor: Option<(u16, u16)>,
}

impl UiState {
    /// Returns the context that decides what keys mean now.
    pub fn context(&self, state: &State) -> KeyContext {
        match (&self.dialog, self.open_table(), self.output) {
            (Some(dialog), ..) => dialog.form().context,
            (_, Some(table), _) => table.context(),
            (.., Some(_)) => KeyContext::Output,
            _ => page_context(state),
        }
    }

    pub fn open_table(&self) -> Option<&TableUi> {
        self.table.as_ref().filter(|table| table.open)
    }

    /// The step to show: the chosen one, else the current one, else the last one.
    pub fn shown_step<'a>(&self, state: &'a State) -> Option<(&'a StepState, &'a Step)> {
        let chosen = self.viewing.as_ref().and_then(|id| model::step(state, id));
        chosen
            .or_else(|| model::current(state))
            .or_else(|| model::steps(state).last())
    }

    /// The host that the engineer has selected. One that is only selected by default does not count.
    pub fn chosen_host(&self) -> Option<&HostName> {
        self.selected.as_ref()?.host()
    }

    /// Selects an item, and scrolls to it.
    pub fn select(&mut self, item: Option<Item>) {
        self.selected = item;
        self.follow_selected = true;
    }

    /// Opens a dialog.
    pub fn open(&mut self, content: impl Into<DialogKind>) {
        self.dialog = Some(Dialog::new(content.into()));
    }

    pub fn dialog_kind(&self) -> Option<&DialogKind> {
        Some(&self.dialog.as_ref()?.kind)
    }

    /// True while the dialog for the confirmation of a step is open.
    pub fn asks_to_run(&self) -> bool {
        matches!(self.dialog_kind(), Some(DialogKind::Run(_)))
    }

    /// Shows a message until the next key.
    pub fn say(&mut self, message: &str) {
        self.message = Some(message.to_owned());
    }

    pub fn says(&self, message: &str) -> bool {
        self.message.as_deref() == Some(message)
    }

    /// Shows why something is not possible: in the open dialog, or else as a message.
    pub fn refuse(&mut self, why: &str) {
        match &mut self.dialog {
            Some(dialog) => dialog.refusal = Some(why.to_owned()),
            None => self.say(why),
        }
    }

    /// Copies a text to the clipboard.
    pub fn copy(&mut self, text: String) {
        self.say("copied to the clipboard");
        self.requests.push(Request::Copy(text));
    }

    /// Allocates the id of a request.
    pub fn number(&mut self) -> u64 {
        self.next_number += 1;
        self.next_number - 1
    }

    /// Sends a command to the engine.
    pub fn ask(&mut self, command: Command) {
        let request_id = self.number();
        self.agreed.asks(request_id, &command);
        self.requests.push(Request::Ask(request_id, command));
    }

    /// Sends the command of a dialog, which stays open until the engine accepts it.
    pub fn ask_and_wait(&mut self, command: Command) {
        if let Some(dialog) = &mut self.dialog {
            dialog.waiting = Some(self.next_number);
            dialog.refusal = None;
        }
        self.ask(command);
    }

    /// Stores the layout of a frame. `at` is when it was on the screen.
    pub fn drawn(&mut self, layout: Facts, at: Duration) {
        self.scroll = layout.page_scroll;
        if let Some(question) = layout
            .asks
            .filter(|question| self.read.is_none_or(|(visible, _)| visible != *question))
        {
            self.read = Some((question, at));
        }
        if let Some(table) = self.table.as_mut().filter(|table| table.open) {
            table.top = layout.table_top;
            if table.row.is_some() {
                table.row_scroll = layout.row_scroll;
            }
        }
        if let Some(dialog) = &mut self.dialog
            && layout.dialog_read
            && dialog
                .drawn
                .is_none_or(|(revision, _)| revision != dialog.revision)
        {
            dialog.drawn = Some((dialog.revision, at));
            dialog.first_drawn.get_or_insert(at);
        }
        self.facts = layout;
    }
}

/// Returns the key context of the page, whatever covers it.
pub fn page_context(state: &State) -> KeyContext {
    match state.life {
        Life::Opening => KeyContext::Plan,
        Life::Walking | Life::Ending { .. } => KeyContext::Running,
        Life::Ended { .. } => KeyContext::Over,
    }
}
