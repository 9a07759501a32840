//! The live output: a few lines in the pane, or full screen with a search. Hosts could send control characters, so
//! each line is cleaned again before it is drawn.

use ratatui::layout::Rect;
use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

use super::Scene;
use crate::{
    drawing::{canvas::Canvas, theme::TextRole},
    keys::output_search,
    ui_state::OutputView,
};
use session::{OutputLineRef, Stream};

/// Longer host names are cut.
const HOST_COLUMNS: usize = 12;

pub fn draw_newest(scene: Scene<'_>, area: Rect, canvas: &mut Canvas<'_>) {
    scene.situation.output.with_lines(|lines| {
        let from = lines.len().saturating_sub(area.height.into());
        for (line, row) in lines.iter_from(from).zip(area.rows()) {
            draw_line(line, "", 0, row, canvas);
        }
    });
}

pub fn draw_full_screen(scene: Scene<'_>, view: OutputView, area: Rect, canvas: &mut Canvas<'_>) {
    if area.is_empty() {
        return;
    }
    let Scene {
        situation,
        ui,
        theme,
        ..
    } = scene;
    let (count, dropped) = situation.output.len();
    let height = usize::from(area.height) - 1;
    let last = count.saturating_sub(height);
    let (top, hint) = match view.top {
        Some(top) => (
            last.min(top.saturating_sub(dropped) as usize),
            "f follows the newest line",
        ),
        None => (last, "newest line below"),
    };
    canvas.layout.output_height = height;
    canvas.layout.output_top = dropped + top as u64;
    let mut title = vec![format!(
        " output, lines {}-{} of {count}; {hint}",
        top + 1,
        count.min(top + height)
    )];
    if dropped > 0 {
        title.push(format!("{dropped} older lines are only in the log files"));
    }
    if !ui.query.is_empty() {
        title.push(format!("search: {}", theme.clean(&ui.query)));
    }
    title.extend(ui.message.iter().map(|message| theme.clean(message)));
    let area = canvas.draw_rule(area, &(title.join("; ") + " "));
    let query = ui.query.to_lowercase();
    situation.output.with_lines(|lines| {
        for (line, row) in lines.iter_from(top.min(lines.len())).zip(area.rows()) {
            let overflow = draw_line(line, &query, view.hidden_left, row, canvas);
            canvas.layout.output_left_max = canvas.layout.output_left_max.max(overflow);
        }
    });
}

/// Draws a line without its first `left` columns. Returns how many must be hidden until its end is visible.
fn draw_line(
    line: OutputLineRef<'_>,
    query: &str,
    left: usize,
    area: Rect,
    canvas: &mut Canvas<'_>,
) -> usize {
    let theme = canvas.theme;
    let (mark, role) = match line.stream {
        Stream::Out => (theme.vertical_bar(), TextRole::Plain),
        Stream::Err => ("!", TextRole::Warn),
        Stream::Note => ("-", TextRole::Dim),
    };
    let label = format!(" {} {mark} ", theme.fit(line.host.as_str(), HOST_COLUMNS));
    let space = usize::from(area.width).saturating_sub(label.width());
    let full_text = theme.clean_line(line.text);
    let mut text = theme.cut(skip_columns(&full_text, left), space);
    if left > 0 && !full_text.is_empty() {
        text = format!("{}{}", theme.ellipsis(), skip_columns(&text, 1));
    }
    let role = if output_search::is_match(line, query) {
        TextRole::Selected
    } else {
        role
    };
    let rest = canvas.write(area, TextRole::Dim, &label);
    canvas.write(
        Rect {
            width: rest.width.min(space as u16),
            ..rest
        },
        role,
        &text,
    );
    full_text.width().saturating_sub(space)
}

/// Removes the first columns of a text.
fn skip_columns(text: &str, columns: usize) -> &str {
    let mut removed = 0;
    text.trim_start_matches(|char: char| {
        let is_removed = removed < columns;
        removed += char.width().unwrap_or(0);
        is_removed
    })
}
