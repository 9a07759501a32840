//! Draws the open table. Only visible rows are laid out, so large tables are as fast as small ones.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::Scene;
use crate::{
    canvas::{
        Canvas, GAP, below, beside_marks, last_columns, right_of, split_bottom, width_with_gaps,
    },
    compose::{longest, non_empty, only_if},
    doc::{Doc, scroll_to},
    messages,
    mouse::Touched,
    table_viewer::{Load, Loaded, TableUi},
    theme::{Role, Theme},
};
use text::{
    table::{Browse, ColumnKind, ListEntry, Table},
    words,
};

/// Width of the cursor and the mark.
const MARGIN: usize = 4;
/// Text columns are not made narrower than this. Numbers and times are shown in full or not at all.
const NARROWEST: usize = 10;
/// Text columns start with at most this width.
const WIDEST: usize = 48;

pub fn draw(scene: Scene<'_>, viewer: &TableUi, area: Rect, canvas: &mut Canvas<'_>) {
    if area.is_empty() {
        return;
    }
    let (role, why) = match &viewer.load {
        Load::Ready(loaded) => {
            let view = View {
                theme: scene.theme,
                message: scene.ui.message.as_deref(),
                open: viewer,
                browse: &viewer.browse,
                table: &loaded.table,
            };
            return match viewer.row {
                Some(row) => view.draw_row(row, area, canvas),
                None => view.draw_list(loaded, area, canvas),
            };
        }
        Load::Waiting(_) => (Role::Busy, "reading the table…"),
        Load::Failed(why) => (Role::Bad, why.as_str()),
    };
    let inner = canvas.rule(area, &format!(" {} ", scene.theme.clean(&viewer.kept.name)));
    let mut doc = Doc::new(scene.theme, area.width);
    doc.fact("file  ", &viewer.kept.path);
    doc.text(role, why);
    doc.draw(inner, canvas.buf, 0);
}

/// A loaded table, and how it is shown.
#[derive(Clone, Copy)]
struct View<'a> {
    theme: Theme,
    message: Option<&'a str>,
    open: &'a TableUi,
    browse: &'a Browse,
    table: &'a Table,
}

/// A visible column.
struct Column {
    at: usize,
    width: usize,
    /// The width of its widest cell.
    whole: usize,
    is_text: bool,
}

impl Column {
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

fn width_of(columns: &[Column]) -> usize {
    width_with_gaps(columns.iter().map(|column| column.width))
}

/// The visible columns, and how many more are hidden on the right. `left` are hidden after the first one.
fn columns(loaded: &Loaded, left: usize, width: u16) -> (Vec<Column>, usize) {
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
            visible.push(Column {
                at: index,
                width: natural_width.clamp(1, WIDEST),
                whole: natural_width,
                is_text: column.kind == ColumnKind::Text,
            });
        }
    }
    // Make the widest columns narrower first, down to a useful minimum.
    while width_of(&visible) > space
        && let Some(widest) = visible
            .iter_mut()
            .filter(|column| column.is_text && column.width > NARROWEST)
            .max_by_key(|column| column.width)
    {
        widest.width -= 1;
    }
    // Keep space for the mark of hidden columns.
    if width_of(&visible) > space {
        space = space.saturating_sub(GAP);
    }
    let mut hidden = 0;
    while visible.len() > 1 && width_of(&visible) > space {
        visible.pop();
        hidden += 1;
    }
    // Give the remaining space back to the narrowed columns.
    let mut spare = space.saturating_sub(width_of(&visible));
    for column in &mut visible {
        let more = column
            .whole
            .min(WIDEST * 2)
            .saturating_sub(column.width)
            .min(spare);
        column.width += more;
        spare -= more;
    }
    (visible, hidden)
}

impl<'a> View<'a> {
    fn draw_list(self, loaded: &Loaded, area: Rect, canvas: &mut Canvas<'_>) {
        let Self {
            theme,
            open: viewer,
            browse,
            ..
        } = self;
        let mut rest = canvas.rule(area, &self.title());
        if viewer.typing.is_some() || !browse.typed().is_empty() {
            self.draw_filter(rest, canvas);
            rest = below(rest, 1);
        }
        if rest.height > 3 {
            let (role, footer) = match self.message {
                Some(message) => (Role::Strong, message),
                None if viewer.typing.is_some() => (
                    Role::Dim,
                    "word, column:text, column=exact or !word; Enter keeps the filter, Esc drops it",
                ),
                None if viewer.answers.is_some() => (
                    Role::Dim,
                    "space marks a row; t answers the question with the marked rows, and asks first",
                ),
                None => (Role::Dim, &*format!("file {}", viewer.kept.path)),
            };
            let line;
            (rest, line) = split_bottom(rest, 1);
            canvas.write(
                line,
                role,
                &format!(" {}", theme.fit(footer, usize::from(line.width - 1))),
            );
        }
        let (columns, hidden) = columns(loaded, viewer.left, rest.width);
        if rest.height > 1 {
            self.draw_heading(&columns, hidden, rest, canvas);
            rest = below(rest, 1);
        }
        let (height, cursor, entry_count) =
            (usize::from(rest.height), browse.cursor(), browse.places());
        let top = scroll_to(
            viewer.top.min(entry_count.saturating_sub(height)),
            height.max(1),
            (cursor, cursor),
        )
        .min(entry_count);
        canvas.facts.table_height = height;
        canvas.facts.table_top = top;
        for (position, line) in (top..entry_count).zip(rest.rows()) {
            canvas.spot(line, Touched::Place(position));
            let Some((mark, text)) = self.line(&columns, position) else {
                continue;
            };
            let role = if mark == ' ' {
                Role::Plain
            } else {
                Role::Strong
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
                canvas.buf.set_style(line, theme.style(Role::Selected));
            }
        }
        if entry_count == 0 {
            let none = if self.table.is_empty() {
                "the table is empty"
            } else {
                messages::NONE_SHOWN
            };
            canvas.write(right_of(rest, 1), Role::Warn, none);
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
        let name = theme.clean_line(non_empty(table.title()).unwrap_or(&self.open.kept.name));
        let (shown, marked) = (browse.shown().len(), browse.marked());
        let hidden = marked - browse.marked_shown();
        let order = match (browse.group(), browse.sort()) {
            (Some(column), _) => format!(
                ", {} groups by {}",
                count(browse.groups().len()),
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
            only_if(shown < table.len(), count(shown) + " of "),
            count(table.len()),
            only_if(marked > 0, format!(", {} MARKED", count(marked))),
            only_if(hidden > 0, format!(" ({} not shown)", count(hidden)))
        )
    }

    fn draw_filter(self, area: Rect, canvas: &mut Canvas<'_>) {
        const LABEL: &str = " filter > ";
        let (shown, before) = match &self.open.typing {
            Some(typing) => (typing.editor.text(), typing.editor.before()),
            None => (self.browse.typed().to_owned(), ""),
        };
        let before = self.theme.clean_line(before).width();
        let space = usize::from(area.width)
            .saturating_sub(LABEL.len() + 1)
            .max(1);
        let skip = before.saturating_sub(space);
        let tail: String = self.theme.clean_line(&shown).chars().skip(skip).collect();
        let rest = canvas.write(area, Role::Strong, LABEL);
        canvas.write(rest, Role::Plain, &tail);
        if self.open.typing.is_some() && !area.is_empty() {
            canvas.facts.cursor = Some((
                right_of(rest, before - skip).x.min(area.right() - 1),
                area.y,
            ));
        }
    }

    fn draw_heading(self, columns: &[Column], hidden: usize, area: Rect, canvas: &mut Canvas<'_>) {
        let theme = self.theme;
        if let Some(column) = self.browse.group() {
            canvas.write(
                area,
                Role::Strong,
                &format!(
                    "         rows     marked  {}",
                    theme.clean(self.heading(column))
                ),
            );
            return;
        }
        canvas.facts.table_right = hidden;
        let mut rest = right_of(area, MARGIN);
        for column in columns {
            let mark = match self.browse.sort() {
                Some((by, true)) if by == column.at => theme.sign("↓", "v"),
                Some((by, false)) if by == column.at => theme.sign("↑", "^"),
                _ => "",
            };
            let title = theme.fit(
                self.heading(column.at),
                column.width.saturating_sub(mark.width()),
            );
            canvas.write(
                rest,
                Role::Strong,
                &column.aligned(format!("{mark}{title}")),
            );
            rest = right_of(rest, column.width + GAP);
        }
        if self.open.left > 0 && area.width > 8 {
            canvas.write(area, Role::Strong, theme.sign("‹", "<"));
        }
        if hidden > 0 && area.width > 8 {
            canvas.write(last_columns(area, 1), Role::Strong, theme.sign("›", ">"));
        }
    }

    /// The mark and the text of a row or a group.
    fn line(self, columns: &[Column], position: usize) -> Option<(char, String)> {
        let Self {
            theme,
            browse,
            table,
            ..
        } = self;
        Some(match browse.place(position)? {
            ListEntry::Row(row) => {
                let cells = columns.iter().map(|column| {
                    column.aligned(theme.fit(&table.shown(row, column.at), column.width)) + "  "
                });
                (
                    if browse.is_marked(row) { '*' } else { ' ' },
                    cells.collect(),
                )
            }
            ListEntry::Group(index) => {
                let group = browse.groups().get(index)?;
                let value = theme.clean_line(&table.shown(group.row, browse.group()?));
                let marked = only_if(group.marked > 0, count(group.marked));
                let mark = match group.marked {
                    0 => ' ',
                    all if all == group.shown => '*',
                    _ => '+',
                };
                (
                    mark,
                    format!(
                        "{:>9}  {marked:>9}  {}",
                        count(group.shown),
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
            count(browse.cursor() + 1),
            count(browse.shown().len()),
            theme.clean_line(table.key(row)),
            only_if(browse.is_marked(row), "MARKED ")
        );
        let inner = canvas.rule(area, &title);
        let mut doc = Doc::new(theme, beside_marks(area));
        let width = longest(table.columns().iter().map(|column| &column.title)).min(24);
        for (index, column) in table.columns().iter().enumerate() {
            doc.fact(
                &format!(" {:<width$}  ", column.title),
                &table.shown(row, index),
            );
        }
        doc.gap();
        for line in table.detail(row) {
            doc.fact(" ", line);
        }
        if let Some(message) = self.message {
            doc.gap();
            doc.text(Role::Strong, message);
        }
        canvas.facts.table_height = inner.height.into();
        canvas.facts.row_scroll = canvas.scrolled(&doc, inner, self.open.row_scroll);
    }
}

/// A number with thousands separators.
fn count(number: usize) -> String {
    words::grouped(number as u64)
}
