//! A page of text lines with items that can be selected. All text on the screen goes through here, and so through
//! [`Theme::clean`].

use ratatui::{
    buffer::Buffer,
    layout::Rect,
    style::Modifier,
    text::{Line, Span},
};
use unicode_width::UnicodeWidthStr as _;

use super::{
    compose::{JoinDisplay, only_if},
    model::PageItem,
    theme::{TextRole, Theme},
};
use session::Finding;
use text::wrap;

/// Longer pages are cut, with a note at the end.
const LINES_MAX: usize = 5_000;

#[derive(Default)]
pub struct Doc {
    pub theme: Theme,
    pub width: u16,
    /// The lines that are visible, if the page should adapt to them.
    pub height: Option<usize>,
    /// The key to press before a letter, while a text field takes the letters.
    pub key_prefix: &'static str,
    /// Columns for the mark of the selection.
    margin: usize,
    pub selected: Option<PageItem>,
    lines: Vec<Line<'static>>,
    /// First and last line of the selected item.
    pub selected_lines: Option<(usize, usize)>,
    /// First and last line of each item.
    pub items: Vec<(usize, usize, PageItem)>,
    /// The number of lines that must have been visible before anything on the page can be confirmed.
    pub required_lines: usize,
}

impl Doc {
    /// A page on which nothing can be selected.
    pub fn new(theme: Theme, width: u16) -> Self {
        Self {
            theme,
            width,
            ..Self::default()
        }
    }

    /// A page with items to select.
    pub fn with_selection(theme: Theme, width: u16, selected: Option<PageItem>) -> Self {
        Self {
            margin: 2,
            selected,
            ..Self::new(theme, width)
        }
    }

    /// Returns the page that `write` fills as plain text, for the record or for the line mode.
    pub fn render_text(width: u16, write: impl FnOnce(&mut Self)) -> String {
        let mut doc = Self::new(Theme::PLAIN_TEXT, width);
        write(&mut doc);
        doc.lines
            .iter()
            .map(|line| line.to_string().trim_end().to_owned())
            .joined("\n")
    }

    /// Number of lines.
    pub fn len(&self) -> usize {
        self.lines.len()
    }

    pub fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    /// The columns that remain if `used` are occupied.
    pub fn remaining_width(&self, used: usize) -> usize {
        usize::from(self.width).saturating_sub(used)
    }

    /// Appends the first lines of another page, with a note if it has more.
    pub fn append(&mut self, other: Self, max_lines: usize) {
        let has_more = other.len() > max_lines;
        self.lines.extend(
            other
                .lines
                .into_iter()
                .take(max_lines.saturating_sub(has_more.into())),
        );
        if has_more {
            self.text(TextRole::Dim, "and more, in the evidence of the step");
        }
    }

    /// Adds an empty line, unless there already is one or the page is empty.
    pub fn gap(&mut self) {
        if self.lines.last().is_some_and(|line| line.width() > 0) {
            self.lines.push(Line::default());
        }
    }

    /// Adds a paragraph.
    pub fn text(&mut self, role: TextRole, text: &str) {
        self.marked(TextRole::Plain, "", role, text);
    }

    /// Adds the first lines of a paragraph, with a note how to see the rest.
    pub fn truncated_text(&mut self, text: &str, max_lines: usize) {
        let before = self.len();
        self.text(TextRole::Plain, text);
        if self.len() - before > max_lines {
            self.lines.truncate(before + max_lines);
            self.text(
                TextRole::Dim,
                &format!("\u{2026} {}m shows the rest", self.key_prefix),
            );
        }
    }

    /// Adds a plain paragraph after a dim label.
    pub fn fact(&mut self, label: &str, text: &str) {
        self.labelled(label, TextRole::Plain, text);
    }

    /// As [`Self::fact`], but adds nothing for an empty text.
    pub fn optional_fact(&mut self, label: &str, text: &str) {
        if !text.is_empty() {
            self.fact(label, text);
        }
    }

    /// Adds a paragraph after a dim label.
    pub fn labelled(&mut self, label: &str, role: TextRole, text: &str) {
        self.marked(TextRole::Dim, label, role, text);
    }

    /// Adds a paragraph after a label, both as a warning.
    pub fn warning(&mut self, label: &str, text: &str) {
        self.marked(TextRole::Warn, label, TextRole::Warn, text);
    }

    /// Adds a message that needs attention.
    pub fn message(&mut self, text: &str) {
        self.marked(TextRole::Warn, "! ", TextRole::Strong, text);
    }

    /// Adds a paragraph after the symbol of a finding.
    pub fn finding(&mut self, indent: &str, finding: Finding, text: &str) {
        let (symbol, role) = self.theme.finding(finding);
        self.marked(role, &format!("{indent}{symbol} "), TextRole::Plain, text);
    }

    /// Adds a paragraph after a mark, such as a symbol, with its own role.
    pub fn marked(&mut self, mark_role: TextRole, mark: &str, role: TextRole, text: &str) {
        self.push_paragraph(None, mark_role, mark, role, text);
    }

    /// Adds a paragraph after a mark, as an item that can be selected.
    pub fn item(
        &mut self,
        item: PageItem,
        mark_role: TextRole,
        mark: &str,
        role: TextRole,
        text: &str,
    ) {
        self.push_paragraph(Some(item), mark_role, mark, role, text);
    }

    /// Adds an item with a box to tick.
    pub fn checkbox(&mut self, item: PageItem, is_ticked: bool, text: &str) {
        let (role, mark) = if is_ticked {
            (TextRole::Good, "[x] ")
        } else {
            (TextRole::Strong, "[ ] ")
        };
        self.item(item, role, mark, TextRole::Plain, text.trim_end());
    }

    fn push_paragraph(
        &mut self,
        item: Option<PageItem>,
        mark_role: TextRole,
        mark: &str,
        role: TextRole,
        text: &str,
    ) {
        let (theme, first) = (self.theme, self.len());
        if first >= LINES_MAX {
            return;
        }
        let selected = item.is_some() && item == self.selected;
        let label = theme.clean_line(mark);
        let hang = self.margin + label.width().min(usize::from(self.width / 2));
        for piece in wrap(&theme.clean(text), self.remaining_width(hang).max(1)) {
            let mut line = Line::default();
            if self.len() > first {
                line.push_span(" ".repeat(hang));
            } else {
                line.push_span(if selected {
                    Span::styled(
                        format!("{} ", theme.cursor()),
                        theme.style(TextRole::Strong),
                    )
                } else {
                    Span::raw(only_if(self.margin > 0, "  "))
                });
                line.push_span(Span::styled(label.clone(), theme.style(mark_role)));
            }
            line.push_span(Span::styled(piece, theme.style(role)));
            if selected {
                // The selection is a bar over the whole width, in one colour.
                line.push_span(" ".repeat(self.remaining_width(line.width())));
                for span in &mut line.spans {
                    let strong = span.style.add_modifier & Modifier::BOLD;
                    span.style = theme.style(TextRole::Selected).add_modifier(strong);
                }
            }
            self.lines.push(line);
        }
        let last = self.len().saturating_sub(1);
        if selected {
            self.selected_lines = Some((first, last));
        }
        self.items.extend(item.map(|item| (first, last, item)));
    }

    /// Draws the page from this line on, or from an earlier one if the page is shorter. Returns the first line.
    pub fn draw(&self, area: Rect, buf: &mut Buffer, scroll: usize) -> usize {
        let scroll = scroll.min(self.len().saturating_sub(area.height.into()));
        for (line, y) in self.lines.iter().skip(scroll).zip(area.y..area.bottom()) {
            buf.set_line(area.x, y, line, area.width);
        }
        scroll
    }
}

/// The first visible line, so that a range of lines is visible.
pub fn scroll_to(scroll: usize, height: usize, (first, last): (usize, usize)) -> usize {
    scroll.max((last + 1).saturating_sub(height)).min(first)
}

/// The first visible entry of a list, so that the one at `index` is in the middle.
pub fn centred_start(index: usize, height: usize, count: usize) -> usize {
    index
        .saturating_sub(height / 2)
        .min(count.saturating_sub(height))
}
