//! The state of the screen that is not part of the session: the selection, the scroll position, the open dialog and
//! the text that was typed into it.
//!
//! The same session state and the same `UiState` always give the same frame. No part of the session is kept here, so
//! this state can be lost at any time.

use std::time::Duration;

use crate::{
    content::{
        model::{self, PageItem},
        pending_decision::ConfirmationTracker,
    },
    dialog::{Dialog, DialogKind},
    flows::{held_page::HeldPage, table_viewer::TableViewer},
    keys::{handlers::UiRequest, keymap::KeyContext, mouse::ClickTarget, secret::SecretQueue},
    pane::Tab,
};
use ratatui::layout::Rect;
use runbook::model::{HostName, InputId, Step, StepId};
use session::{Command, SessionLifecycle, State, StepState};

/// The state of the wizard's screen.
#[derive(Default)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each is a fact of its own about the screen"
)]
pub struct UiState {
    /// The last current step whose instructions were visible to their end.
    pub read_step: Option<StepId>,
    /// The step that the engineer chose to see; `None` shows the current one.
    pub viewing: Option<StepId>,
    /// The current step when the session state was last received.
    pub last_current_step: Option<StepId>,
    /// Confirmations that also cover later steps.
    pub confirmations: ConfirmationTracker,
    /// The position of the step whose phrase field the engineer has closed, to use other keys.
    pub closed_phrase: Option<usize>,
    /// The record of the last accepted command. Its reply can arrive before the state that includes it.
    pub accepted_seq: u64,
    /// The debrief, once a drill is over.
    pub debrief: Option<Vec<crate::DebriefLine>>,
    /// True while the page of the step is shown instead of its decision.
    pub shows_details: bool,
    /// The question that was last visible to its end, and since when. Keys pressed before that were not meant for it.
    pub visible_question: Option<(QuestionId, Duration)>,
    /// When the page of `read_step` was first visible to its end.
    pub read_since: Duration,
    /// When the newest frame was on the screen.
    pub drawn_at: Duration,
    /// The decision that the engineer is reading.
    pub held: Option<HeldPage>,
    /// The last command, until the engine has replied.
    pub awaited_reply: Option<u64>,
    /// The tab that the engineer has chosen for the pane. Without one, it depends on the page.
    pub tab: Option<Tab>,
    /// The selected item of the page.
    pub selected: Option<PageItem>,
    /// First visible line of the page.
    pub scroll: usize,
    /// True while the page scrolls along with the selection.
    pub follow_selected: bool,
    /// The full-screen output, if it is open.
    pub output: Option<OutputView>,
    /// The last search in the output.
    pub query: String,
    /// The table that was opened last.
    pub table: Option<TableViewer>,
    /// The open dialog.
    pub dialog: Option<Dialog>,
    /// The message in response to the last key.
    pub message: Option<String>,
    /// True once the engineer has asked to leave when no action runs.
    pub is_leaving: bool,
    /// True if the caller has to stop and block the service after the wizard has ended.
    pub secures_first: bool,
    /// True once a corrected inventory is accepted: the caller resumes the session with it after the wizard has ended.
    pub has_new_inventory: bool,

    /// The time of the resume whose checks have ended.
    pub checked_resume: Option<session::Stamp>,
    /// How many changed results were already listed in a dialog.
    pub drift_shown: usize,
    /// The problem whose page the engineer has closed.
    pub dismissed_problem: Option<session::ProblemKind>,
    /// Secrets for which the wizard has opened the question again.
    pub secrets_asked: Vec<InputId>,
    /// Secrets that the engineer will enter later.
    pub secrets_postponed: Vec<InputId>,
    /// The secrets that are being entered again.
    pub secret_queue: Option<SecretQueue>,
    /// True while the terminal handles the mouse itself.
    pub is_mouse_released: bool,
    /// The id of the next request.
    pub next_request_id: u64,
    /// Requests that the main loop has not executed yet.
    pub requests: Vec<UiRequest>,
    /// Sizes and positions in the newest frame.
    pub layout: FrameLayout,
}

/// The state of the full-screen output.
#[derive(Clone, Copy, Default)]
pub struct OutputView {
    /// First visible line, counted from the first line ever written; `None` follows the newest line.
    pub top: Option<u64>,
    /// The line that the last search found.
    pub matched_line: Option<u64>,
    /// Columns hidden on the left.
    pub hidden_left: usize,
}

/// A question on a page: the position of its step, and the newest event that changed its contents.
pub type QuestionId = (usize, u64);
/// The first page, before any step.
pub const PLAN_QUESTION: QuestionId = (usize::MAX, 0);

/// Sizes and positions in a frame. The next key needs them, for example to scroll by a page.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct FrameLayout {
    /// The tab that the pane shows, or would show.
    pub tab: Tab,
    /// True if the page has left room for the pane.
    pub has_pane: bool,
    /// False if the page needs the key Tab for its own items.
    pub pane_takes_tab: bool,
    /// The step whose page shows the end of its instructions.
    pub read_step: Option<StepId>,
    /// Areas that react to a click.
    pub click_targets: Vec<(Rect, ClickTarget)>,
    /// Visible lines of the page.
    pub page_height: usize,
    /// First visible line of the page.
    pub page_scroll: usize,
    /// Lines of the whole page.
    pub page_lines: usize,
    /// First and last line of each item that can be selected.
    pub item_lines: Vec<(usize, usize, PageItem)>,
    /// The question of the page, if everything that matters for it is visible.
    pub visible_question: Option<QuestionId>,
    /// True if the first line of the selected item is visible.
    pub is_selection_visible: bool,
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
    pub table_hidden_right: usize,
    /// First visible line of the row that is shown in full.
    pub row_scroll: usize,
    /// Visible lines of the dialog.
    pub dialog_height: usize,
    /// First visible line of the dialog.
    pub dialog_scroll: usize,
    /// True if the dialog is large enough to be read.
    pub is_dialog_readable: bool,
    /// The position of the text cursor.
    pub cursor: Option<(u16, u16)>,
}

impl UiState {
    /// Returns the context that decides what keys mean now.
    pub fn key_context(&self, state: &State) -> KeyContext {
        match (&self.dialog, self.open_table(), self.output) {
            (Some(dialog), ..) => dialog.options().context,
            (_, Some(table), _) => table.context(),
            (.., Some(_)) => KeyContext::Output,
            _ => page_context(state),
        }
    }

    pub fn outdated_page(&self) -> Option<&HeldPage> {
        self.held.as_ref().filter(|held| held.news.is_some())
    }

    pub fn open_table(&self) -> Option<&TableViewer> {
        self.table.as_ref().filter(|table| table.is_open)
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
    pub fn select(&mut self, item: Option<PageItem>) {
        self.selected = item;
        self.follow_selected = true;
    }

    /// Opens a dialog.
    pub fn open_dialog(&mut self, content: impl Into<DialogKind>) {
        self.dialog = Some(Dialog::new(content.into()));
    }

    pub fn dialog_kind(&self) -> Option<&DialogKind> {
        Some(&self.dialog.as_ref()?.kind)
    }

    /// True while the dialog for the confirmation of a step is open.
    pub fn is_confirming_run(&self) -> bool {
        matches!(self.dialog_kind(), Some(DialogKind::Run(_)))
    }

    /// Shows a message until the next key.
    pub fn show_message(&mut self, message: &str) {
        self.message = Some(message.to_owned());
    }

    pub fn is_showing(&self, message: &str) -> bool {
        self.message.as_deref() == Some(message)
    }

    /// Shows why something is not possible: in the open dialog, or else as a message.
    pub fn refuse(&mut self, why: &str) {
        match &mut self.dialog {
            Some(dialog) => dialog.refusal = Some(why.to_owned()),
            None => self.show_message(why),
        }
    }

    /// Copies a text to the clipboard.
    pub fn copy(&mut self, text: String) {
        self.show_message("copied to the clipboard");
        self.requests.push(UiRequest::Copy(text));
    }

    /// Allocates the id of a request.
    pub fn new_request_id(&mut self) -> u64 {
        self.next_request_id += 1;
        self.next_request_id - 1
    }

    /// Sends a command to the engine.
    pub fn send(&mut self, command: Command) {
        let request_id = self.new_request_id();
        // What follows from the engineer's own command is no news.
        self.held.take_if(|held| held.news.is_none());
        self.awaited_reply = Some(request_id);
        self.confirmations.record_command(request_id, &command);
        self.requests.push(UiRequest::Send(request_id, command));
    }

    /// Sends the command of a dialog, which stays open until the engine accepts it.
    pub fn send_and_wait(&mut self, command: Command) {
        if let Some(dialog) = &mut self.dialog {
            dialog.pending_request = Some(self.next_request_id);
            dialog.refusal = None;
        }
        self.send(command);
    }

    /// Stores the layout of a frame. `at` is when it was on the screen.
    pub fn record_frame(&mut self, layout: FrameLayout, at: Duration) {
        self.drawn_at = at;
        if layout.read_step.is_some() && layout.read_step != self.read_step {
            self.read_since = at;
        }
        if let Some(held) = self
            .held
            .as_mut()
            .filter(|held| held.news.is_some() && self.dialog.is_none())
        {
            held.banner_at.get_or_insert(at);
        }
        self.read_step = layout.read_step.clone().or(self.read_step.take());
        self.scroll = layout.page_scroll;
        if let Some(question) = layout.visible_question.filter(|question| {
            self.visible_question
                .is_none_or(|(visible, _)| visible != *question)
        }) {
            self.visible_question = Some((question, at));
        }
        if let Some(table) = self.table.as_mut().filter(|table| table.is_open) {
            table.top = layout.table_top;
            if table.detail_row.is_some() {
                table.row_scroll = layout.row_scroll;
            }
        }
        if let Some(dialog) = &mut self.dialog
            && layout.is_dialog_readable
            && dialog
                .drawn
                .is_none_or(|(revision, _)| revision != dialog.revision)
        {
            dialog.drawn = Some((dialog.revision, at));
            dialog.first_drawn.get_or_insert(at);
        }
        self.layout = layout;
    }
}

/// Returns the key context of the page, whatever covers it.
pub fn page_context(state: &State) -> KeyContext {
    match state.lifecycle {
        SessionLifecycle::Opening => KeyContext::Plan,
        SessionLifecycle::Running | SessionLifecycle::Ending { .. } => KeyContext::Running,
        SessionLifecycle::Ended { .. } => KeyContext::Over,
    }
}
