//! A page of text lines with items that can be selected. All text on the screen goes through here, and so through
//! [`Theme::clean`].

use ratatui::{
    buffer::Buffer,
    layout::Rect,
    style::Modifier,
    text::{Line, Span},
};
use unicode_width::UnicodeWidthStr as _;

use crate::{
    content::{decision::Fact, model::PageItem},
    drawing::theme::{TextRole, Theme},
};
use session::Finding;
use text::compose::{JoinExt, only_if};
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
    /// The first line of the last warning in Markdown.
    pub last_warning: Option<usize>,
    /// True if a terminal or a file gets the lines, which then need no breaks in code.
    pub is_text: bool,
    /// True if there is no room for empty lines.
    pub has_no_gaps: bool,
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
        let mut doc = Self {
            is_text: true,
            ..Self::new(Theme::PLAIN_TEXT, width)
        };
        write(&mut doc);
        doc.lines
            .iter()
            .map(|line| line.to_string().trim_end().to_owned())
            .joined("\n")
    }

    /// An empty page of the same form.
    pub fn like(&self) -> Self {
        Self {
            margin: self.margin,
            is_text: self.is_text,
            ..Self::new(self.theme, self.width)
        }
    }

    /// Number of lines.
    pub fn len(&self) -> usize {
        self.lines.len()
    }

    /// Removes an empty last line.
    pub fn trim_end(&mut self) {
        self.lines.pop_if(|line| line.width() == 0);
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
            self.text(TextRole::Dim, "and more: i shows all");
        }
    }

    /// Adds an empty line, unless there already is one or the page is empty.
    pub fn gap(&mut self) {
        if !self.has_no_gaps && self.lines.last().is_some_and(|line| line.width() > 0) {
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
        self.optional_fact("", text);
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

    /// Adds rows whose texts begin in one column. A label is not repeated.
    pub fn facts(&mut self, rows: &[Fact]) {
        let widest = super::compose::max_chars(rows.iter().map(|row| &row.label));
        let mut previous = "";
        for row in rows {
            let label = only_if(row.label != previous, row.label.as_str());
            self.fact(&format!("{label:<widest$}  "), &row.text);
            previous = &row.label;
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

    /// The columns after the margin.
    pub fn text_width(&self) -> usize {
        self.remaining_width(self.margin)
    }

    /// Adds one line of clean texts. Without the margin, it continues code that was broken.
    pub fn line(&mut self, has_margin: bool, parts: impl IntoIterator<Item = (TextRole, String)>) {
        let margin = Span::raw(only_if(has_margin, " ".repeat(self.margin)));
        let spans = parts
            .into_iter()
            .map(|(role, text)| Span::styled(text, self.theme.style(role)));
        self.lines
            .push(std::iter::once(margin).chain(spans).collect());
    }

    /// Adds commands. A line that is too long ends with a backslash and goes on at the left edge, as a shell reads it.
    pub fn code(&mut self, indent: usize, code: &str) {
        for line in code.split('\n') {
            if self.is_text {
                self.line(false, [(TextRole::Code, text::clean::text(line))]);
                continue;
            }
            let line = self.theme.clean(line);
            let pieces = text::break_code(
                &line,
                self.text_width().saturating_sub(indent),
                self.remaining_width(comment_mark(&line).len()),
            );
            let mut shown = String::new();
            for (index, piece) in pieces.iter().enumerate() {
                let lead = if index == 0 {
                    " ".repeat(indent)
                } else {
                    comment_mark(&shown).to_owned()
                };
                shown.push_str(piece);
                let mark = only_if(index + 1 < pieces.len(), "\\".to_owned());
                self.line(
                    index == 0,
                    [
                        (TextRole::Warn, lead),
                        (TextRole::Code, (*piece).to_owned()),
                        (TextRole::Warn, mark),
                    ],
                );
            }
        }
    }

    /// Adds work that is left to do: its sentences, and its commands.
    pub fn task(&mut self, mark: &str, task: &str) {
        use text::instruction::{Part, parts};
        let mut mark = mark.to_owned();
        for part in parts(task) {
            match part {
                Part::Prose(text) => self.marked(TextRole::Bad, &mark, TextRole::Plain, text),
                Part::Command(line) => self.code(4, line),
            }
            mark = " ".repeat(mark.len());
        }
    }

    /// Makes the lines since the last item a part of it.
    pub fn extend_item(&mut self) {
        if let Some((first, last, item)) = self.items.last_mut() {
            *last = self.lines.len() - 1;
            if self.selected.as_ref() == Some(item) {
                self.selected_lines = Some((*first, *last));
            }
        }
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
        let hang = self.margin + label.width().min(usize::from(self.width) * 2 / 3);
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

/// Returns what the next line must begin with, so that the rest of a comment does not become a command.
fn comment_mark(code: &str) -> &'static str {
    // Only in a comment does one more letter change no word.
    let words = shlex::split(code);
    only_if(
        words.is_some() && words == shlex::split(&format!("{code}x")),
        "# ",
    )
}
