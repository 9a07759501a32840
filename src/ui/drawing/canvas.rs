//! The frame that is being drawn, and functions that divide its area.

use ratatui::{
    buffer::Buffer,
    layout::{Margin, Rect},
    symbols::border,
    widgets::{Block, Widget as _},
};

use crate::{
    drawing::{
        doc::Doc,
        theme::{TextRole, Theme},
    },
    keys::mouse::ClickTarget,
    ui_state::FrameLayout,
};

/// Narrower areas have no scroll marks.
const SCROLL_MARKS_WIDTH_MIN: u16 = 12;

pub struct Canvas<'a> {
    pub theme: Theme,
    pub buf: &'a mut Buffer,
    /// The sizes and positions of everything that was drawn so far.
    pub layout: FrameLayout,
}

impl Canvas<'_> {
    /// Writes as much of a clean text as fits into the first line of an area. Returns the area to the right of it.
    pub fn write(&mut self, area: Rect, role: TextRole, text: &str) -> Rect {
        if area.is_empty() {
            return area;
        }
        let (end, _) = self.buf.set_stringn(
            area.x,
            area.y,
            text,
            area.width.into(),
            self.theme.style(role),
        );
        right_of(area, (end - area.x).into())
    }

    /// Draws a horizontal line with a title at the top of an area. Returns the area below it.
    pub fn draw_rule(&mut self, area: Rect, title: &str) -> Rect {
        let width = usize::from(area.width);
        self.write(
            area,
            TextRole::Dim,
            &self.theme.horizontal_bar().repeat(width),
        );
        self.write(
            right_of(area, 1),
            TextRole::Dim,
            &self.theme.cut(title, width.saturating_sub(2)),
        );
        below(area, 1)
    }

    /// Draws a border with a title. Returns the area for the contents.
    pub fn draw_panel(&mut self, area: Rect, title: &str) -> Rect {
        let theme = self.theme;
        let [top_left, top_right, bottom_left, bottom_right] =
            theme.symbol(["╭", "╮", "╰", "╯"], ["+"; 4]);
        let (vertical, horizontal) = (theme.vertical_bar(), theme.horizontal_bar());
        let border = border::Set {
            top_left,
            top_right,
            bottom_left,
            bottom_right,
            vertical_left: vertical,
            vertical_right: vertical,
            horizontal_top: horizontal,
            horizontal_bottom: horizontal,
        };
        Block::bordered()
            .border_set(border)
            .border_style(theme.style(TextRole::Dim))
            .render(area, self.buf);
        let title = theme.fit(title, area.width.saturating_sub(4).into());
        self.write(right_of(area, 1), TextRole::Dim, &format!(" {title} "));
        area.inner(Margin::new(2, 1))
    }

    /// Draws a page like [`Doc::draw`], with marks at the right edge if there is more text above or below. Its
    /// visible items react to a click.
    pub fn draw_scrolled(&mut self, doc: &Doc, area: Rect, scroll: usize) -> usize {
        let scroll = doc.draw(area, self.buf, scroll);
        let until = scroll + usize::from(area.height);
        for (first, last, item) in &doc.items {
            if *last >= scroll && *first < until {
                let (top, end) = (first.saturating_sub(scroll), until.min(last + 1) - scroll);
                let lines = Rect {
                    y: area.y + top as u16,
                    height: (end - top) as u16,
                    ..area
                };
                self.add_click_target(lines, ClickTarget::Item(item.clone()));
            }
        }
        if area.width >= SCROLL_MARKS_WIDTH_MIN && area.height >= 2 {
            let edge = last_columns(area, 1);
            if scroll > 0 {
                self.write(edge, TextRole::Strong, self.theme.symbol("↑", "^"));
            }
            if scroll + usize::from(area.height) < doc.len() {
                self.write(
                    split_bottom(edge, 1).1,
                    TextRole::Strong,
                    self.theme.symbol("↓", "v"),
                );
            }
        }
        scroll
    }

    /// Lets an area react to a click.
    pub fn add_click_target(&mut self, area: Rect, target: ClickTarget) {
        self.layout.click_targets.push((area, target));
    }
}

/// Width of the text in this area. The last column is for the marks of [`Canvas::draw_scrolled`].
pub fn text_width(area: Rect) -> u16 {
    area.width - u16::from(area.width >= SCROLL_MARKS_WIDTH_MIN)
}

/// An area without its first rows.
pub fn below(area: Rect, rows: u16) -> Rect {
    split_top(area, rows).1
}

/// An area without its first columns.
pub fn right_of(area: Rect, columns: usize) -> Rect {
    last_columns(area, usize::from(area.width).saturating_sub(columns))
}

pub fn last_columns(area: Rect, columns: usize) -> Rect {
    let width = columns.min(area.width.into()) as u16;
    Rect {
        x: area.right() - width,
        width,
        ..area
    }
}

/// The first rows of an area, and the rest.
pub fn split_top(area: Rect, rows: u16) -> (Rect, Rect) {
    let height = rows.min(area.height);
    (
        Rect { height, ..area },
        Rect {
            y: area.y + height,
            height: area.height - height,
            ..area
        },
    )
}

/// The rest of an area, and its last rows.
pub fn split_bottom(area: Rect, rows: u16) -> (Rect, Rect) {
    split_top(area, area.height.saturating_sub(rows))
}

/// The width of a line with parts of these widths, and two spaces between them.
pub fn width_with_gaps(widths: impl Iterator<Item = usize>) -> usize {
    widths
        .map(|width| width + GAP)
        .sum::<usize>()
        .saturating_sub(GAP)
}

/// Spaces between two columns, clocks or keys.
pub const GAP: usize = 2;
