//! Draws the pane below the page, and the line with its tabs.

use ratatui::layout::Rect;

use super::{Subject, Tab, write};
use crate::{
    drawing::{
        canvas::{Canvas, last_columns, right_of},
        doc::Doc,
        theme::TextRole,
    },
    keys::mouse::ClickTarget,
    view::{Scene, output},
};

/// Draws the names of the tabs into the first line of an area, and a hint if there is room.
pub fn draw_tabs(active: Tab, hint: &str, area: Rect, canvas: &mut Canvas<'_>) {
    let mut rest = Rect {
        height: area.height.min(1),
        ..right_of(area, 1)
    };
    for (tab, name) in Tab::ALL {
        let after = if tab == active {
            canvas.write(rest, TextRole::Strong, &format!("[{name}]"))
        } else {
            canvas.write(rest, TextRole::Dim, &format!(" {name} "))
        };
        canvas.add_click_target(
            Rect {
                width: after.x - rest.x,
                ..rest
            },
            ClickTarget::Tab(tab),
        );
        rest = after;
    }
    if usize::from(rest.width) > hint.len() + 3 {
        canvas.write(
            last_columns(rest, hint.len() + 3),
            TextRole::Dim,
            &format!(" {hint} "),
        );
    }
}

pub fn draw_docked(scene: Scene<'_>, area: Rect, canvas: &mut Canvas<'_>) {
    if area.is_empty() {
        return;
    }
    let tab = canvas.layout.tab;
    canvas.layout.has_pane = true;
    let inner = canvas.draw_panel(area, "");
    draw_tabs(
        tab,
        if canvas.layout.pane_takes_tab {
            "Tab: next"
        } else {
            "i opens it"
        },
        area,
        canvas,
    );
    draw_contents(scene, tab, inner, canvas);
}

fn draw_contents(scene: Scene<'_>, tab: Tab, area: Rect, canvas: &mut Canvas<'_>) {
    if tab == Tab::Output && !scene.situation.output.is_empty() {
        return output::draw_newest(scene, area, canvas);
    }
    let Some(subject) = Subject::of(scene.situation, scene.ui) else {
        return;
    };
    let mut doc = Doc::new(scene.theme, area.width);
    write(scene, &mut doc, tab, &subject);
    doc.trim_end();
    doc.draw(area, canvas.buf, 0);
    if let more @ 1.. = doc.len().saturating_sub(area.height.into()) {
        let key = if scene.ui.is_confirming_run() {
            "Esc, then i"
        } else {
            "i"
        };
        let border = Rect {
            y: area.bottom(),
            height: 1,
            ..area
        };
        canvas.write(
            border,
            TextRole::Dim,
            &format!(" {}: {key} ", text::words::count(more as u64, "more line")),
        );
    }
}
