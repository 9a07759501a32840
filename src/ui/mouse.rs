//! Handles the mouse. A click selects an item or presses a key of the bottom line, and the wheel scrolls. Clicks take
//! the same path as keys, so they cannot confirm more than keys can.

use crossterm::event::{KeyCode, KeyEvent, MouseButton, MouseEvent, MouseEventKind};
use ratatui::layout::Position;
use std::time::Duration;

use super::{
    handlers::{self, Pressed, Situation},
    model::Item,
    step_keys,
    ui_state::UiState,
};
use runbook::model::StepId;

/// Lines for one notch of the wheel.
const NOTCH: isize = 3;

/// The things that a click can hit.
#[derive(Clone)]
pub enum Touched {
    /// An item of the page, or an entry of a dialog.
    Item(Item),
    /// A key of the bottom line.
    Key(KeyEvent),
    /// A step in the list of steps.
    Step(StepId),
    /// A row of a table, by its position.
    Place(usize),
}

/// Handles an event of the mouse.
pub fn mouse(situation: Situation<'_>, ui: &mut UiState, event: MouseEvent, read_at: Duration) {
    let key = match event.kind {
        MouseEventKind::Down(MouseButton::Left) => {
            click(situation, ui, Position::new(event.column, event.row))
        }
        MouseEventKind::ScrollDown => turn(situation, ui, NOTCH, KeyCode::Down),
        MouseEventKind::ScrollUp => turn(situation, ui, -NOTCH, KeyCode::Up),
        _ => None,
    };
    if let Some(event) = key {
        handlers::key(
            situation,
            ui,
            Pressed {
                event,
                read: read_at,
                held: false,
            },
        );
    }
}

/// Handles a click, or returns the key that it stands for.
fn click(situation: Situation<'_>, ui: &mut UiState, at: Position) -> Option<KeyEvent> {
    let (_, target) = ui.facts.spots.iter().rfind(|(area, _)| area.contains(at))?;
    match target.clone() {
        Touched::Key(event) => return Some(event),
        Touched::Item(Item::Entry(at)) => {
            let dialog = ui.dialog.as_mut()?;
            *dialog.kind.content_mut().list(situation)?.0 = at;
            dialog.revision += 1;
        }
        Touched::Item(item) => {
            ui.message = None;
            ui.select(Some(item));
            if let Some(Item::Check(_) | Item::Consequence(_)) = ui.selected {
                step_keys::acknowledge(situation, ui);
            }
        }
        Touched::Step(step) => handlers::look_at_step(situation.state, ui, &step),
        Touched::Place(at) => ui.table.as_mut()?.browse.move_to(at),
    }
    None
}

/// Scrolls the page. If something covers it, this returns the key for that instead.
fn turn(
    situation: Situation<'_>,
    ui: &mut UiState,
    lines: isize,
    key: KeyCode,
) -> Option<KeyEvent> {
    if !ui.context(situation.state).is_page() {
        return Some(key.into());
    }
    ui.follow_selected = false;
    ui.scroll = ui.scroll.saturating_add_signed(lines);
    None
}
