//! Scrolls and searches the full-screen output. Lines are numbered from the first one ever written, so a position stays
//! valid when old lines are dropped.

use unicode_width::UnicodeWidthStr as _;

use crate::{
    keys::{handlers::Situation, keymap::Intent},
    ui_state::{OutputView, UiState},
};
use session::OutputLineRef;

/// Columns for one step to the side.
const SCROLL_COLUMNS: usize = 20;

/// Columns of a line that every terminal shows.
const ALWAYS_VISIBLE_COLUMNS: usize = 50;

/// Handles a command in the output; false if the output is closed, or if the command does nothing there.
pub fn handle_intent(situation: Situation<'_>, ui: &mut UiState, intent: Intent) -> bool {
    let (Some(view), layout) = (&mut ui.output, &ui.layout) else {
        return false;
    };
    let intent = if intent == Intent::Follow {
        Intent::Bottom
    } else {
        intent
    };
    let (count, dropped) = situation.output.len();
    let from = layout.output_top as usize;
    match intent {
        _ if let Some(line) =
            intent.move_position(from, layout.output_height.saturating_sub(1)) =>
        {
            // Beyond the last page, the output follows the newest line.
            let last_page = dropped + count.saturating_sub(layout.output_height) as u64;
            view.top = Some(line as u64)
                .filter(|line| *line < last_page)
                .map(|line| line.max(dropped));
            view.matched_line = None;
        }
        Intent::ColumnsRight => {
            view.hidden_left = layout
                .output_left_max
                .min(view.hidden_left + SCROLL_COLUMNS);
        }
        Intent::ColumnsLeft => {
            view.hidden_left = layout
                .output_left_max
                .min(view.hidden_left.saturating_sub(SCROLL_COLUMNS));
        }
        Intent::Close | Intent::Output | Intent::Leave => ui.output = None,
        Intent::NextMatch | Intent::PreviousMatch => find_match(situation, ui, intent),
        _ => return false,
    }
    true
}

/// Goes to the next match. From the newest line, the search goes up.
pub fn find_match(situation: Situation<'_>, ui: &mut UiState, intent: Intent) {
    if ui.query.is_empty() {
        return;
    }
    let (count, dropped) = situation.output.len();
    let view = ui.output.unwrap_or_default();
    let line = view.matched_line.unwrap_or(ui.layout.output_top);
    let current = view
        .top
        .map_or(count, |_| line.saturating_sub(dropped) as usize);
    let query = ui.query.to_lowercase();
    let hit = situation.output.with_lines(|lines| {
        let index = if intent == Intent::NextMatch {
            (current + 1..lines.len())
                .find(|index| lines.get(*index).is_some_and(|line| is_match(line, &query)))
        } else {
            (0..current.min(lines.len()))
                .rfind(|index| lines.get(*index).is_some_and(|line| is_match(line, &query)))
        }?;
        let text = lines.get(index)?.text.to_lowercase();
        Some((index, text.split_once(&query)?.0.width()))
    });
    let Some((index, column)) = hit else {
        return ui.show_message(&format!(
            "\u{201c}{}\u{201d}: not found in the output",
            ui.query
        ));
    };
    let line = Some(dropped + index as u64);
    // Scroll right if the match is far to the right.
    let left = if column < ALWAYS_VISIBLE_COLUMNS {
        0
    } else {
        column - SCROLL_COLUMNS
    };
    ui.output = Some(OutputView {
        top: line,
        matched_line: line,
        hidden_left: left,
    });
}

/// True if a line contains this text, which must be in lower case.
pub fn is_match(line: OutputLineRef<'_>, query: &str) -> bool {
    !query.is_empty() && line.text.to_lowercase().contains(query)
}
