//! Scrolls and searches the full-screen output. Lines are numbered from the first one ever written, so a position stays
//! valid when old lines are dropped.

use unicode_width::UnicodeWidthStr as _;

use super::{
    act::Situation,
    keymap::Intent,
    ui_state::{OutputUi, UiState},
};
use session::KeptLine;

/// Columns for one step to the side.
const SIDEWAYS: usize = 20;

/// Columns of a line that every terminal shows.
const SEEN: usize = 50;

/// Handles a command in the output; false if the output is closed, or if the command does nothing there.
pub fn intent(situation: Situation<'_>, ui: &mut UiState, meant: Intent) -> bool {
    let (Some(shown), facts) = (&mut ui.output, &ui.facts) else {
        return false;
    };
    let meant = if meant == Intent::Follow {
        Intent::Bottom
    } else {
        meant
    };
    let (count, dropped) = situation.output.len();
    let from = facts.output_top as usize;
    match meant {
        _ if let Some(line) = meant.moved(from, facts.output_height.saturating_sub(1)) => {
            // Beyond the last page, the output follows the newest line.
            let last_page = dropped + count.saturating_sub(facts.output_height) as u64;
            shown.top = Some(line as u64)
                .filter(|line| *line < last_page)
                .map(|line| line.max(dropped));
            shown.found = None;
        }
        Intent::ColumnsRight => shown.left = facts.output_left_max.min(shown.left + SIDEWAYS),
        Intent::ColumnsLeft => {
            shown.left = facts
                .output_left_max
                .min(shown.left.saturating_sub(SIDEWAYS));
        }
        Intent::Close | Intent::Output | Intent::Leave => ui.output = None,
        Intent::NextMatch | Intent::PreviousMatch => find(situation, ui, meant),
        _ => return false,
    }
    true
}

/// Goes to the next match. From the newest line, the search goes up.
pub fn find(situation: Situation<'_>, ui: &mut UiState, meant: Intent) {
    if ui.query.is_empty() {
        return;
    }
    let (count, dropped) = situation.output.len();
    let shown = ui.output.unwrap_or_default();
    let line = shown.found.unwrap_or(ui.facts.output_top);
    let here = shown
        .top
        .map_or(count, |_| line.saturating_sub(dropped) as usize);
    let query = ui.query.to_lowercase();
    let found = situation.output.with(|lines| {
        let at = if meant == Intent::NextMatch {
            (here + 1..lines.len())
                .find(|at| lines.get(*at).is_some_and(|line| matches(line, &query)))
        } else {
            (0..here.min(lines.len()))
                .rfind(|at| lines.get(*at).is_some_and(|line| matches(line, &query)))
        }?;
        let text = lines.get(at)?.text.to_lowercase();
        Some((at, text.split_once(&query)?.0.width()))
    });
    let Some((at, column)) = found else {
        return ui.say(&format!(
            "\u{201c}{}\u{201d}: not found in the output",
            ui.query
        ));
    };
    let line = Some(dropped + at as u64);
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
