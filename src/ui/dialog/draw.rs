//! Draws the open dialog over the page: its text, the text fields, and the reason of a refusal.

use ratatui::{
    layout::Rect,
    widgets::{Clear, Widget},
};
use unicode_width::UnicodeWidthStr;

use super::{Dialog, DialogHeight, choose::DETAILS_MAX};
use crate::{
    drawing::{
        canvas::{Canvas, split_bottom, text_width},
        doc::{Doc, scroll_to},
        theme::TextRole,
    },
    keys::editor::Editor,
    view::Scene,
};

/// In a smaller area nobody can read a dialog, so it cannot be confirmed.
const READABLE_SIZE_MIN: (u16, u16) = (20, 5);
/// Height of the smallest dialog.
const HEIGHT_MIN: u16 = 6;

/// Draws the open dialog.
pub fn draw(scene: Scene<'_>, dialog: &Dialog, area: Rect, canvas: &mut Canvas<'_>) {
    if area.is_empty() {
        return;
    }
    let mut doc = Doc::new(scene.theme, text_width(area));
    let title = dialog.kind.content().show(scene, &mut doc);
    let footer = DialogFooter::new(scene, dialog, area);
    // Keep a line free for a refusal, so that nothing moves when it appears.
    let refused = dialog.refusal.is_some() || scene.ui.message.is_some();
    let text_height =
        u16::try_from(doc.len() + footer.doc.len() + 1 + usize::from(!refused)).unwrap_or(u16::MAX);
    let height = match dialog.options().height {
        _ if dialog.kind.content().tab().is_some() => area.height,
        DialogHeight::Text => text_height,
        DialogHeight::WithDetails => text_height
            .max(area.height * 2 / 3)
            .min(text_height + DETAILS_MAX),
        DialogHeight::Lines(lines) => lines,
        DialogHeight::Screen => area.height,
    };
    // Short dialogs are at the bottom of the screen, so that the page above stays visible.
    let (_, area) = split_bottom(area, height.max(HEIGHT_MIN));
    Clear.render(area, canvas.buf);
    let inner = canvas.draw_rule(area, &format!(" {} ", scene.theme.clean(&title)));
    draw_contents(dialog, &doc, &footer, (area, inner), canvas);
}

/// Draws a dialog in the place of the page, without its title.
pub fn draw_as_page(scene: Scene<'_>, dialog: &Dialog, area: Rect, canvas: &mut Canvas<'_>) {
    let mut doc = Doc::new(scene.theme, text_width(area));
    let footer = DialogFooter::new(scene, dialog, area);
    doc.height = Some(usize::from(area.height).saturating_sub(footer.doc.len()));
    dialog.kind.content().show(scene, &mut doc);
    draw_contents(dialog, &doc, &footer, (area, area), canvas);
}

fn draw_contents(
    dialog: &Dialog,
    doc: &Doc,
    footer: &DialogFooter,
    (area, inner): (Rect, Rect),
    canvas: &mut Canvas<'_>,
) {
    let (upper, lower) = split_bottom(inner, footer.doc.len() as u16);
    let height = usize::from(upper.height);
    let scroll = match doc.selected_lines {
        Some(range) if height > 0 => scroll_to(dialog.scroll, height, range),
        _ => dialog.scroll,
    };
    canvas.layout.dialog_scroll = canvas.draw_scrolled(doc, upper, scroll);
    canvas.layout.dialog_height = height;
    footer.draw(lower, area, canvas);
    canvas.layout.is_dialog_readable &= height > 0;
}

/// The last lines of a dialog: a refusal and the text fields. If they do not fit, nothing can be confirmed.
pub struct DialogFooter {
    pub doc: Doc,
    /// Column and line of the text cursor.
    cursor: Option<(u16, u16)>,
}

impl DialogFooter {
    /// Draws it at the top of an area. `whole` is the area of everything that it confirms.
    pub fn draw(&self, area: Rect, whole: Rect, canvas: &mut Canvas<'_>) {
        self.doc.draw(area, canvas.buf, usize::MAX);
        let fits = usize::from(area.height) >= self.doc.len();
        canvas.layout.is_dialog_readable =
            fits && whole.width >= READABLE_SIZE_MIN.0 && whole.height >= READABLE_SIZE_MIN.1;
        if fits
            && !area.is_empty()
            && let Some((column, line)) = self.cursor
        {
            canvas.layout.cursor = Some(((area.x + column).min(area.right() - 1), area.y + line));
        }
    }

    pub fn new(scene: Scene<'_>, dialog: &Dialog, area: Rect) -> Self {
        let mut doc = Doc::new(scene.theme, area.width);
        let content = dialog.kind.content();
        content.show_details(scene, &mut doc, area.height);
        if let Some(refusal) = &dialog.refusal {
            doc.marked(TextRole::Warn, "! ", TextRole::Bad, refusal);
        } else if let Some(message) = &scene.ui.message {
            doc.message(message);
        }
        if dialog.pending_request.is_some() {
            doc.text(TextRole::Busy, "saving…");
        }
        let mut footer = Self { doc, cursor: None };
        content.show_fields(scene, &mut footer);
        footer
    }

    /// Adds a text field. The cursor is in the active one.
    pub fn field(&mut self, label: &str, editor: &Editor, is_active: bool) {
        let theme = self.doc.theme;
        let shown = theme.clean_line(&editor.text());
        let before = theme.clean(editor.before_cursor()).chars().count();
        self.field_with_text(label, &shown, before, is_active);
    }

    /// Adds a text field that shows this text. `before` is the number of characters before the cursor.
    pub fn field_with_text(&mut self, label: &str, shown: &str, before: usize, is_active: bool) {
        let space = self.doc.remaining_width(label.width() + 1).max(1);
        // Show the end of a long text, where the cursor is.
        let skip = before.saturating_sub(space);
        let tail: String = shown.chars().skip(skip).take(space).collect();
        self.doc
            .marked(TextRole::Strong, label, TextRole::Plain, &tail);
        if is_active {
            let column = (label.width() + before - skip) as u16;
            self.cursor = Some((column, self.doc.len() as u16 - 1));
        }
    }
}
