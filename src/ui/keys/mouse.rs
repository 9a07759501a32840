//! Handles the mouse. A click selects an item or presses a key of the bottom line, and the wheel scrolls. Clicks take
//! the same path as keys, so they cannot confirm more than keys can.

use crossterm::event::{KeyCode, KeyEvent, MouseButton, MouseEvent, MouseEventKind};
use ratatui::layout::Position;
use std::time::Duration;

use crate::{
    content::model::PageItem,
    keys::{
        handlers::{self, KeyPress, Situation},
        step_keys,
    },
    ui_state::UiState,
};
use runbook::model::StepId;

/// Lines for one notch of the wheel.
const WHEEL_LINES: isize = 3;

/// The things that a click can hit.
#[derive(Clone)]
pub enum ClickTarget {
    /// An item of the page, or an entry of a dialog.
    Item(PageItem),
    /// A key of the bottom line.
    Key(KeyEvent),
    Tab(crate::pane::Tab),
    /// A step in the list of steps.
    Step(StepId),
    /// A row of a table, by its position.
    TableRow(usize),
}

/// Handles an event of the mouse.
pub fn handle_mouse(
    situation: Situation<'_>,
    ui: &mut UiState,
    event: MouseEvent,
    read_at: Duration,
) {
    let key = match event.kind {
        MouseEventKind::Down(MouseButton::Left) => {
            handle_click(situation, ui, Position::new(event.column, event.row))
        }
        MouseEventKind::ScrollDown => handle_wheel(situation, ui, WHEEL_LINES, KeyCode::Down),
        MouseEventKind::ScrollUp => handle_wheel(situation, ui, -WHEEL_LINES, KeyCode::Up),
        _ => None,
    };
    if let Some(event) = key {
        handlers::handle_key(
            situation,
            ui,
            KeyPress {
                event,
                read_at,
                is_held: false,
            },
        );
    }
}

/// Handles a click, or returns the key that it stands for.
fn handle_click(situation: Situation<'_>, ui: &mut UiState, at: Position) -> Option<KeyEvent> {
    let (_, target) = ui
        .layout
        .click_targets
        .iter()
        .rfind(|(area, _)| area.contains(at))?;
    match target.clone() {
        ClickTarget::Key(event) => return Some(event),
        ClickTarget::Item(PageItem::ListEntry(at)) => {
            let dialog = ui.dialog.as_mut()?;
            *dialog.kind.content_mut().list_selection(situation)?.0 = at;
            dialog.revision += 1;
        }
        ClickTarget::Item(item) => {
            ui.message = None;
            ui.select(Some(item));
            if let Some(PageItem::ChecklistItem(_) | PageItem::Consequences) = ui.selected {
                step_keys::acknowledge(situation, ui);
            }
        }
        ClickTarget::Tab(tab) => crate::pane::select(situation, ui, tab),
        ClickTarget::Step(step) => handlers::show_step(situation.state, ui, &step),
        ClickTarget::TableRow(at) => ui.table.as_mut()?.browse.move_to(at),
    }
    None
}

/// Scrolls the page. If something covers it, this returns the key for that instead.
fn handle_wheel(
    situation: Situation<'_>,
    ui: &mut UiState,
    lines: isize,
    key: KeyCode,
) -> Option<KeyEvent> {
    if !ui.key_context(situation.state).is_page() {
        return Some(key.into());
    }
    ui.follow_selected = false;
    ui.scroll = ui.scroll.saturating_add_signed(lines);
    None
}
