//! Scrolls and searches the full-screen output. Lines are numbered from the first one ever written, so a position stays
//! valid when old lines are dropped.

use unicode_width::UnicodeWidthStr as _;

use super::{
    handlers::Situation,
    keymap::Intent,
    ui_state::{OutputUi, UiState},
};
use session::KeptLine;

/// Columns for one step to the side.
const SIDEWAYS: usize = 20;

/// Columns of a line that every terminal shows.
const SEEN: usize = 50;

/// Handles a command in the output; false if the output is closed, or if the command does nothing there.
pub fn intent(situation: Situation<'_>, ui: &mut UiState, intent: Intent) -> bool {
    let (Some(view), layout) = (&mut ui.output, &ui.facts) else {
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
        _ if let Some(line) = intent.moved(from, layout.output_height.saturating_sub(1)) => {
            // Beyond the last page, the output follows the newest line.
            let last_page = dropped + count.saturating_sub(layout.output_height) as u64;
            view.top = Some(line as u64)
                .filter(|line| *line < last_page)
                .map(|line| line.max(dropped));
            view.found = None;
        }
        Intent::ColumnsRight => view.left = layout.output_left_max.min(view.left + SIDEWAYS),
        Intent::ColumnsLeft => {
            view.left = layout
                .output_left_max
                .min(view.left.saturating_sub(SIDEWAYS));
        }
        Intent::Close | Intent::Output | Intent::Leave => ui.output = None,
        Intent::NextMatch | Intent::PreviousMatch => find(situation, ui, intent),
        _ => return false,
    }
    true
}

/// Goes to the next match. From the newest line, the search goes up.
pub fn find(situation: Situation<'_>, ui: &mut UiState, intent: Intent) {
    if ui.query.is_empty() {
        return;
    }
    let (count, dropped) = situation.output.len();
    let view = ui.output.unwrap_or_default();
    let line = view.found.unwrap_or(ui.facts.output_top);
    let current = view
        .top
        .map_or(count, |_| line.saturating_sub(dropped) as usize);
    let query = ui.query.to_lowercase();
    let hit = situation.output.with(|lines| {
        let index = if intent == Intent::NextMatch {
            (current + 1..lines.len())
                .find(|index| lines.get(*index).is_some_and(|line| matches(line, &query)))
        } else {
            (0..current.min(lines.len()))
                .rfind(|index| lines.get(*index).is_some_and(|line| matches(line, &query)))
        }?;
        let text = lines.get(index)?.text.to_lowercase();
        Some((index, text.split_once(&query)?.0.width()))
    });
    let Some((index, column)) = hit else {
        return ui.say(&format!(
            "\u{201c}{}\u{201d}: not found in the output",
            ui.query
        ));
    };
    let line = Some(dropped + index as u64);
    // Scroll right if the match is far to the right.
    let left = if column < SEEN { 0 } else { column - SIDEWAYS };
    ui.output = Some(OutputUi {
        top: line,
        found: line,
        left,
    });
}

/// True if a line contains this text, which must be in lower case.
pub fn matches(line: KeptLine<'_>, query: &str) -> bool {
    !query.is_empty() && line.text.to_lowercase().contains(query)
}
