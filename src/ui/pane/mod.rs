//! The pane of details. It follows the selection in the space that the page leaves, and a key opens it on the whole screen.

mod contents;
mod draw;

pub use contents::{Subject, write};
pub use draw::{draw_docked, draw_tabs};

use crossterm::event::KeyCode;

use crate::{
    content::{evidence_files, model::PageItem},
    dialog::{self, DialogKind},
    flows::table_viewer,
    keys::{
        handlers::{self, KeyPress, Situation},
        keymap::{self, Intent, KeyContext},
        step_keys,
    },
    ui_state::{OutputView, UiState, page_context},
};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Tab {
    #[default]
    Why,
    Checks,
    Affected,
    Commands,
    Output,
}

impl Tab {
    const ALL: [(Self, &str); 5] = [
        (Self::Why, "Why"),
        (Self::Checks, "Checks"),
        (Self::Affected, "Affected"),
        (Self::Commands, "Commands"),
        (Self::Output, "Output"),
    ];

    /// The tab that this key leads to.
    fn after(self, key: KeyCode) -> Option<Self> {
        let offset = match key {
            KeyCode::Tab => 1,
            KeyCode::BackTab => Self::ALL.len() - 1,
            _ => return None,
        };
        Some(Self::ALL.get((self as usize + offset) % Self::ALL.len())?.0)
    }
}

/// The tab that has the whole screen. A table in which the engineer marks an answer is none.
pub fn open_tab(ui: &UiState) -> Option<Tab> {
    ui.dialog_kind()
        .and_then(|dialog| dialog.content().tab())
        .or_else(|| {
            ui.open_table()
                .filter(|table| table.question.is_none())
                .map(|_| Tab::Affected)
        })
        .or(ui.output.map(|_| Tab::Output))
}

fn close(ui: &mut UiState) {
    (ui.dialog, ui.output) = (None, None);
    if let Some(table) = &mut ui.table {
        table.is_open = false;
    }
}

/// Shows a tab on the whole screen. It stays with its step, also if the session goes on.
pub fn open(situation: Situation<'_>, ui: &mut UiState, tab: Tab) {
    close(ui);
    match tab {
        Tab::Output if !situation.output.is_empty() => ui.output = Some(OutputView::default()),
        Tab::Commands if page_context(situation.state) == KeyContext::Running => {
            step_keys::open_manual(situation.state, ui);
        }
        _ => {}
    }
    if open_tab(ui).is_none()
        && let Some(subject) = Subject::of(situation, ui)
    {
        ui.open_dialog(dialog::Details { tab, subject });
    }
}

/// Shows a tab where the pane is.
pub fn select(situation: Situation<'_>, ui: &mut UiState, tab: Tab) {
    if ui.layout.has_pane && open_tab(ui).is_none() {
        ui.tab = Some(tab);
    } else {
        open(situation, ui, tab);
    }
}

/// Shows what the selected answer affects, or else a saved table.
pub fn open_affected(situation: Situation<'_>, ui: &mut UiState) {
    let is_answer = matches!(
        crate::keys::selection::selected_item(situation, ui),
        Some(PageItem::Offer(..))
    );
    if is_answer || !evidence_files::has_any_table(situation.state) {
        open(situation, ui, Tab::Affected);
    } else {
        table_viewer::open_any(situation.state, ui);
    }
}

/// Handles the keys that change the tab. Returns false for all others.
pub fn handle_key(situation: Situation<'_>, ui: &mut UiState, pressed: KeyPress) -> bool {
    let Some(tab) = open_tab(ui) else {
        let is_page = ui.open_table().is_none()
            && matches!(
                ui.dialog_kind(),
                None | Some(DialogKind::ProblemPage(_) | DialogKind::Run(_))
            );
        let Some(next) = ui
            .layout
            .tab
            .after(pressed.event.code)
            .filter(|_| is_page && ui.layout.pane_takes_tab)
        else {
            return false;
        };
        select(
            situation,
            ui,
            if ui.layout.has_pane {
                next
            } else {
                ui.layout.tab
            },
        );
        return true;
    };
    let context = ui.key_context(situation.state);
    if matches!(context, KeyContext::Type | KeyContext::Filter) {
        return false;
    }
    if let Some(next) = tab.after(pressed.event.code) {
        open(situation, ui, next);
        return true;
    }
    match keymap::intent_for(page_context(situation.state), pressed.event)
        .filter(|_| ui.dialog.is_some())
    {
        Some(Intent::Pane) => close(ui),
        Some(Intent::ToggleDetails) if tab == Tab::Why => {
            close(ui);
            handlers::toggle_details(situation, ui);
        }
        Some(Intent::OpenTable) if tab == Tab::Affected => {
            table_viewer::open_any(situation.state, ui);
        }
        // There, the key says that the step was done by hand.
        Some(Intent::ByHand) if matches!(ui.dialog_kind(), Some(DialogKind::Manual(_))) => {
            return false;
        }
        Some(
            intent @ (Intent::ToggleDetails
            | Intent::Evidence
            | Intent::OpenTable
            | Intent::Owners
            | Intent::ByHand
            | Intent::Preview
            | Intent::UndoList
            | Intent::Output),
        ) => {
            close(ui);
            handlers::handle_intent(situation, ui, intent);
        }
        _ => return false,
    }
    true
}
