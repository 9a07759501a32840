//! Draws the open table. Only visible rows are laid out, so large tables are as fast as small ones.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::Scene;
use crate::{
    content::messages,
    drawing::{
        canvas::{
            Canvas, GAP, below, last_columns, right_of, split_bottom, text_width, width_with_gaps,
        },
        compose::{max_chars, non_empty},
        doc::{Doc, scroll_to},
        theme::{TextRole, Theme},
    },
    flows::table_viewer::{LoadState, LoadedTable, TableViewer},
    keys::mouse::ClickTarget,
};
use text::compose::only_if;
use text::{
    table::{ColumnKind, ListEntry, Table, TableBrowser},
    words,
};

/// Width of the cursor and the mark.
const MARGIN: usize = 4;
/// Text columns are not made narrower than this. Numbers and times are shown in full or not at all.
const COLUMN_WIDTH_MIN: usize = 10;
/// Text columns start with at most this width.
const COLUMN_WIDTH_MAX: usize = 48;

pub fn draw(scene: Scene<'_>, viewer: &TableViewer, area: Rect, canvas: &mut Canvas<'_>) {
    if area.is_empty() {
        return;
    }
    let (role, why) = match &viewer.load {
        LoadState::Ready(loaded) => {
            let view = TableRenderer {
                theme: scene.theme,
                message: scene.ui.message.as_deref(),
                viewer,
                browse: &viewer.browse,
                table: &loaded.table,
            };
            return match viewer.detail_row {
                Some(row) => view.draw_row(row, area, canvas),
                None => view.draw_list(loaded, area, canvas),
            };
        }
        LoadState::Loading(_) => (TextRole::Busy, "reading the table…"),
        LoadState::Failed(why) => (TextRole::Bad, why.as_str()),
    };
    let inner = canvas.draw_rule(area, &format!(" {} ", scene.theme.clean(&viewer.file.name)));
    let mut doc = Doc::new(scene.theme, area.width);
    doc.fact("file  ", &viewer.file.path);
    doc.text(role, why);
    doc.draw(inner, canvas.buf, 0);
}

/// A loaded table, and how it is shown.
#[derive(Clone, Copy)]
struct TableRenderer<'a> {
    theme: Theme,
    message: Option<&'a str>,
    viewer: &'a TableViewer,
    browse: &'a TableBrowser,
    table: &'a Table,
}

/// A visible column.
struct VisibleColumn {
    index: usize,
    width: usize,
    /// The width of its widest cell.
    natural_width: usize,
    is_text: bool,
}

impl VisibleColumn {
    /// Fills a text to the width of the column. Numbers and times are on the right.
    fn aligned(&self, text: String) -> String {
        let blanks = " ".repeat(self.width.saturating_sub(text.width()));
        if self.is_text {
            text + &blanks
        } else {
            blanks + &text
        }
    }
}

fn line_width(columns: &[VisibleColumn]) -> usize {
    width_with_gaps(columns.iter().map(|column| column.width))
}

/// The visible columns, and how many more are hidden on the right. `left` are hidden after the first one.
fn visible_columns(loaded: &LoadedTable, left: usize, width: u16) -> (Vec<VisibleColumn>, usize) {
    let mut space = usize::from(width).saturating_sub(MARGIN);
    let mut visible = Vec::new();
    for (index, (column, &natural_width)) in loaded
        .table
        .columns()
        .iter()
        .zip(&loaded.widths)
        .enumerate()
    {
        if index == 0 || index > left {
            visible.push(VisibleColumn {
                index,
                width: natural_width.clamp(1, COLUMN_WIDTH_MAX),
                natural_width,
                is_text: column.kind == ColumnKind::Text,
            });
        }
    }
    // Make the widest columns narrower first, down to a useful minimum.
    while line_width(&visible) > space
        && let Some(widest) = visible
            .iter_mut()
            .filter(|column| column.is_text && column.width > COLUMN_WIDTH_MIN)
            .max_by_key(|column| column.width)
    {
        widest.width -= 1;
    }
    // Keep space for the mark of hidden columns.
    if line_width(&visible) > space {
        space = space.saturating_sub(GAP);
    }
    let mut hidden = 0;
    while visible.len() > 1 && line_width(&visible) > space {
        visible.pop();
        hidden += 1;
    }
    // Give the remaining space back to the narrowed columns.
    let mut spare = space.saturating_sub(line_width(&visible));
    for column in &mut visible {
        let more = column
            .natural_width
            .min(COLUMN_WIDTH_MAX * 2)
            .saturating_sub(column.width)
            .min(spare);
        column.width += more;
        spare -= more;
    }
    (visible, hidden)
}

impl<'a> TableRenderer<'a> {
    fn draw_list(self, loaded: &LoadedTable, area: Rect, canvas: &mut Canvas<'_>) {
        let Self {
            theme,
            viewer,
            browse,
            ..
        } = self;
        let mut rest = canvas.draw_rule(area, &self.title());
        if viewer.filter_input.is_some() || !browse.filter_text().is_empty() {
            self.draw_filter(rest, canvas);
            rest = below(rest, 1);
        }
        if rest.height > 3 {
            let (role, footer) = match self.message {
                Some(message) => (TextRole::Strong, message),
                None if viewer.filter_input.is_some() => (
                    TextRole::Dim,
                    "word, column:text, column=exact or !word; Enter keeps the filter, Esc drops it",
                ),
                None if viewer.question.is_some() => (
                    TextRole::Dim,
                    "space marks a row; t answers the question with the marked rows, and asks first",
                ),
                None => (TextRole::Dim, &*format!("file {}", viewer.file.path)),
            };
            let line;
            (rest, line) = split_bottom(rest, 1);
            canvas.write(
                line,
                role,
                &format!(" {}", theme.fit(footer, usize::from(line.width - 1))),
            );
        }
        let (columns, hidden) = visible_columns(loaded, viewer.hidden_left, rest.width);
        if rest.height > 1 {
            self.draw_heading(&columns, hidden, rest, canvas);
            rest = below(rest, 1);
        }
        let (height, cursor, entry_count) = (
            usize::from(rest.height),
            browse.cursor(),
            browse.entry_count(),
        );
        let top = scroll_to(
            viewer.top.min(entry_count.saturating_sub(height)),
            height.max(1),
            (cursor, cursor),
        )
        .min(entry_count);
        canvas.layout.table_height = height;
        canvas.layout.table_top = top;
        for (position, line) in (top..entry_count).zip(rest.rows()) {
            canvas.add_click_target(line, ClickTarget::TableRow(position));
            let Some((mark, text)) = self.line(&columns, position) else {
                continue;
            };
            let role = if mark == ' ' {
                TextRole::Plain
            } else {
                TextRole::Strong
            };
            let pointer = if position == cursor {
                theme.cursor()
            } else {
                ' '
            };
            canvas.write(
                line,
                role,
                &theme.cut(
                    &format!("{pointer} {mark} {}", text.trim_end()),
                    line.width.into(),
                ),
            );
            if position == cursor {
                canvas.buf.set_style(line, theme.style(TextRole::Selected));
            }
        }
        if entry_count == 0 {
            let none = if self.table.is_empty() {
                "the table is empty"
            } else {
                messages::NO_ROW_MATCHES
            };
            canvas.write(right_of(rest, 1), TextRole::Warn, none);
        }
    }

    fn heading(self, column: usize) -> &'a str {
        self.table
            .columns()
            .get(column)
            .map_or("", |column| &column.title)
    }

    /// The title: name, number of visible and marked rows, and order.
    fn title(self) -> String {
        let Self {
            theme,
            browse,
            table,
            ..
        } = self;
        let name = theme.clean_line(non_empty(table.title()).unwrap_or(&self.viewer.file.name));
        let (shown, marked) = (browse.shown().len(), browse.marked_count());
        let hidden = marked - browse.marked_shown_count();
        let order = match (browse.group_column(), browse.sort()) {
            (Some(column), _) => format!(
                ", {} groups by {}",
                format_count(browse.groups().len()),
                theme.clean(self.heading(column))
            ),
            (_, Some((column, descending))) => format!(
                ", sorted by {}{}",
                theme.clean(self.heading(column)),
                only_if(descending, ", descending")
            ),
            _ => String::new(),
        };
        format!(
            " {name}: {}{} rows{}{}{order} ",
            only_if(shown < table.len(), format_count(shown) + " of "),
            format_count(table.len()),
            only_if(marked > 0, format!(", {} MARKED", format_count(marked))),
            only_if(hidden > 0, format!(" ({} not shown)", format_count(hidden)))
        )
    }

    fn draw_filter(self, area: Rect, canvas: &mut Canvas<'_>) {
        const LABEL: &str = " filter > ";
        let (shown, before) = match &self.viewer.filter_input {
            Some(typing) => (typing.editor.text(), typing.editor.before_cursor()),
            None => (self.browse.filter_text().to_owned(), ""),
        };
        let before = self.theme.clean_line(before).width();
        let space = usize::from(area.width)
            .saturating_sub(LABEL.len() + 1)
            .max(1);
        let skip = before.saturating_sub(space);
        let tail: String = self.theme.clean_line(&shown).chars().skip(skip).collect();
        let rest = canvas.write(area, TextRole::Strong, LABEL);
        canvas.write(rest, TextRole::Plain, &tail);
        if self.viewer.filter_input.is_some() && !area.is_empty() {
            canvas.layout.cursor = Some((
                right_of(rest, before - skip).x.min(area.right() - 1),
                area.y,
            ));
        }
    }

    fn draw_heading(
        self,
        columns: &[VisibleColumn],
        hidden: usize,
        area: Rect,
        canvas: &mut Canvas<'_>,
    ) {
        let theme = self.theme;
        if let Some(column) = self.browse.group_column() {
            canvas.write(
                area,
                TextRole::Strong,
                &format!(
                    "         rows     marked  {}",
                    theme.clean(self.heading(column))
                ),
            );
            return;
        }
        canvas.layout.table_hidden_right = hidden;
        let mut rest = right_of(area, MARGIN);
        for column in columns {
            let mark = match self.browse.sort() {
                Some((by, true)) if by == column.index => theme.symbol("↓", "v"),
                Some((by, false)) if by == column.index => theme.symbol("↑", "^"),
                _ => "",
            };
            let title = theme.fit(
                self.heading(column.index),
                column.width.saturating_sub(mark.width()),
            );
            canvas.write(
                rest,
                TextRole::Strong,
                &column.aligned(format!("{mark}{title}")),
            );
            rest = right_of(rest, column.width + GAP);
        }
        if self.viewer.hidden_left > 0 && area.width > 8 {
            canvas.write(area, TextRole::Strong, theme.symbol("‹", "<"));
        }
        if hidden > 0 && area.width > 8 {
            canvas.write(
                last_columns(area, 1),
                TextRole::Strong,
                theme.symbol("›", ">"),
            );
        }
    }

    /// The mark and the text of a row or a group.
    fn line(self, columns: &[VisibleColumn], position: usize) -> Option<(char, String)> {
        let Self {
            theme,
            browse,
            table,
            ..
        } = self;
        Some(match browse.entry(position)? {
            ListEntry::Row(row) => {
                let cells = columns.iter().map(|column| {
                    column
                        .aligned(theme.fit(&table.formatted_cell(row, column.index), column.width))
                        + "  "
                });
                (
                    if browse.is_marked(row) { '*' } else { ' ' },
                    cells.collect(),
                )
            }
            ListEntry::Group(index) => {
                let group = browse.groups().get(index)?;
                let value =
                    theme.clean_line(&table.formatted_cell(group.row, browse.group_column()?));
                let marked = only_if(group.marked > 0, format_count(group.marked));
                let mark = match group.marked {
                    0 => ' ',
                    all if all == group.shown => '*',
                    _ => '+',
                };
                (
                    mark,
                    format!(
                        "{:>9}  {marked:>9}  {}",
                        format_count(group.shown),
                        non_empty(&value).unwrap_or("(none)")
                    ),
                )
            }
        })
    }

    /// Draws one row in full: each cell with its heading, then the details.
    fn draw_row(self, row: usize, area: Rect, canvas: &mut Canvas<'_>) {
        let Self {
            theme,
            browse,
            table,
            ..
        } = self;
        let title = format!(
            " row {} of {}: {} {}",
            format_count(browse.cursor() + 1),
            format_count(browse.shown().len()),
            theme.clean_line(table.key(row)),
            only_if(browse.is_marked(row), "MARKED ")
        );
        let inner = canvas.draw_rule(area, &title);
        let mut doc = Doc::new(theme, text_width(area));
        let width = max_chars(table.columns().iter().map(|column| &column.title)).min(24);
        for (index, column) in table.columns().iter().enumerate() {
            doc.fact(
                &format!(" {:<width$}  ", column.title),
                &table.formatted_cell(row, index),
            );
        }
        doc.gap();
        for line in table.detail(row) {
            doc.fact(" ", line);
        }
        if let Some(message) = self.message {
            doc.gap();
            doc.text(TextRole::Strong, message);
        }
        canvas.layout.table_height = inner.height.into();
        canvas.layout.row_scroll = canvas.draw_scrolled(&doc, inner, self.viewer.row_scroll);
    }
}

/// A number with thousands separators.
fn format_count(number: usize) -> String {
    words::grouped(number as u64)
}
