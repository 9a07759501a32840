//! Draws the pane below the page, and the line with its tabs.

use ratatui::layout::Rect;

use super::{Subject, Tab, contents::write_tab, write};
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
    canvas.layout.has_pane = true;
    let inner = canvas.draw_panel(area, "");
    let mut doc = Doc::new(scene.theme, inner.width);
    let shows_output = canvas.layout.tab == Tab::Output && !scene.situation.output.is_empty();
    if !shows_output && let Some(subject) = Subject::of(scene.situation, scene.ui) {
        write_tab(scene, &mut doc, canvas.layout.tab, &subject);
        if doc.is_empty() {
            // Hiding the pane would make the page jump from step to step.
            canvas.layout.tab = scene.ui.tab.unwrap_or(Tab::Why);
            write(scene, &mut doc, canvas.layout.tab, &subject);
        }
    }
    draw_tabs(
        canvas.layout.tab,
        if canvas.layout.pane_takes_tab {
            "Tab: next"
        } else {
            "i opens it"
        },
        area,
        canvas,
    );
    if shows_output {
        output::draw_newest(scene, inner, canvas);
    } else {
        draw_contents(scene, doc, inner, canvas);
    }
}

fn draw_contents(scene: Scene<'_>, mut doc: Doc, area: Rect, canvas: &mut Canvas<'_>) {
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
