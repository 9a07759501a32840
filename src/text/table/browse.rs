//! The state of a person's view of a table: filter, order, groups, marks, and the row under the cursor.

use super::{Column, Filter, Index, Table, index::Rows};

/// Rows with the same value in a column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Group {
    /// One of these rows.
    pub row: usize,
    /// The number of rows that the filter shows.
    pub shown: usize,
    /// The number of marked rows among them.
    pub marked: usize,
}

/// An entry of the list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ListEntry {
    /// A row of the table.
    Row(usize),
    /// A group, by its number in [`TableBrowser::groups`].
    Group(usize),
}

/// A view of a table. Always pass the table and index for which it was made.
#[derive(Debug, Clone, Default)]
pub struct Browse {
    typed: String,
    filter: Filter,
    hits: Rows,
    order: Vec<u32>,
    shown: Vec<u32>,
    sort: Option<(usize, bool)>,
    group: Option<usize>,
    groups: Vec<Group>,
    marks: Rows,
    cursor: usize,
    last_marked: Option<usize>,
}

impl Browse {
    /// Shows every row in the table's own order, without marks.
    pub fn of(table: &Table) -> Self {
        let rows = table.len();
        let order: Vec<u32> = (0..rows as u32).collect();
        Self {
            hits: Rows::all(rows),
            marks: Rows::none(rows),
            shown: order.clone(),
            order,
            ..Self::default()
        }
    }

    /// Returns the filter as it was typed.
    pub fn typed(&self) -> &str {
        &self.typed
    }

    pub fn filter(&self) -> &Filter {
        &self.filter
    }

    /// Returns the column by which rows are sorted, and whether the largest come first.
    pub fn sort(&self) -> Option<(usize, bool)> {
        self.sort
    }

    /// Returns the column by which rows are grouped.
    pub fn group(&self) -> Option<usize> {
        self.group
    }

    /// The groups, if rows are grouped.
    pub fn groups(&self) -> &[Group] {
        &self.groups
    }

    /// Returns the visible rows, in their order.
    pub fn shown(&self) -> &[u32] {
        &self.shown
    }

    /// Returns the number of entries in the list: rows, or groups.
    pub fn places(&self) -> usize {
        if self.group.is_some() {
            self.groups.len()
        } else {
            self.shown.len()
        }
    }

    /// Returns the entry at a position.
    pub fn place(&self, position: usize) -> Option<ListEntry> {
        if self.group.is_some() {
            return (position < self.groups.len()).then_some(ListEntry::Group(position));
        }
        self.shown
            .get(position)
            .map(|row| ListEntry::Row(*row as usize))
    }

    /// Returns the position of the cursor.
    pub fn cursor(&self) -> usize {
        self.cursor
    }

    /// Moves the cursor to a position, or to the last one.
    pub fn move_to(&mut self, position: usize) {
        self.cursor = position.min(self.places().saturating_sub(1));
    }

    /// Returns whether a row is marked.
    pub fn is_marked(&self, row: usize) -> bool {
        self.marks.has(row)
    }

    /// Returns the number of marked rows, visible or not.
    pub fn marked(&self) -> usize {
        self.marks.count()
    }

    /// Returns the number of marked rows that are visible.
    pub fn marked_shown(&self) -> usize {
        self.marks.common(&self.hits)
    }

    /// The marked rows, in the table's order.
    pub fn marked_rows(&self) -> impl Iterator<Item = usize> {
        self.marks.iter()
    }

    /// Applies a filter while it is typed. The cursor stays on its row if that row is still visible.
    pub fn type_filter(&mut self, table: &Table, index: &Index, typed: &str) {
        let filter = Filter::parse(typed, table);
        typed.clone_into(&mut self.typed);
        if filter == self.filter {
            return;
        }
        let candidates = if filter.narrows(&self.filter) {
            std::mem::take(&mut self.hits)
        } else {
            Rows::all(table.len())
        };
        self.hits = index.matching(&filter, candidates);
        self.filter = filter;
        self.list(index);
    }

    /// Sorts by a column, with the largest first if `descending`. Without a column, the table's own order is used.
    pub fn sort_by(&mut self, table: &Table, index: &Index, by: Option<(usize, bool)>) {
        self.sort = by;
        self.order = (0..table.len() as u32).collect();
        if let Some((column, descending)) = by {
            self.order.sort_by_key(|row| {
                let rank = index.rank_of(*row as usize, column);
                if descending { u32::MAX - rank } else { rank }
            });
        }
        self.list(index);
    }

    /// Groups by a column. Without a column, rows are not grouped.
    pub fn group_by(&mut self, index: &Index, column: Option<usize>) {
        self.group = column;
        self.cursor = 0;
        self.list(index);
    }

    /// Shows only one group: its value is added to the filter.
    pub fn enter_group(&mut self, table: &Table, index: &Index, group: usize) {
        let (Some(column), Some(group)) = (self.group, self.groups.get(group)) else {
            return;
        };
        let Some(Column { id, .. }) = table.columns().get(column) else {
            return;
        };
        let value = table.shown(group.row, column).replace('"', "\"\"");
        let is_plain =
            !value.is_empty() && !value.contains(|c: char| c == '"' || c.is_whitespace());
        let quote = if is_plain { "" } else { "\"" };
        let before = self.typed.trim_end().to_owned();
        let blank = if before.is_empty() { "" } else { " " };
        self.group_by(index, None);
        self.type_filter(
            table,
            index,
            &format!("{before}{blank}{id}={quote}{value}{quote}"),
        );
        self.cursor = 0;
    }

    /// Marks the row or the whole group under the cursor, or removes the mark.
    pub fn mark(&mut self, index: &Index) {
        match self.place(self.cursor) {
            Some(ListEntry::Row(row)) => {
                self.marks.set(row, !self.marks.has(row));
                self.last_marked = Some(row);
            }
            Some(ListEntry::Group(number)) => {
                let (Some(column), Some(group)) = (self.group, self.groups.get(number)) else {
                    return;
                };
                let (is_marked, rank) =
                    (group.marked < group.shown, index.rank_of(group.row, column));
                for row in self.shown.iter().map(|row| *row as usize) {
                    if index.rank_of(row, column) == rank {
                        self.marks.set(row, is_marked);
                    }
                }
                self.count(index);
            }
            None => {}
        }
    }

    /// Gives all rows between the last marked row and the cursor the same mark.
    pub fn mark_range(&mut self) {
        if self.group.is_some() {
            return;
        }
        let from = self
            .last_marked
            .and_then(|row| self.shown.iter().position(|shown| *shown as usize == row));
        let from = from.unwrap_or(self.cursor);
        let is_marked = self.last_marked.is_none_or(|row| self.marks.has(row));
        let (low, high) = (from.min(self.cursor), from.max(self.cursor));
        for row in self.shown.get(low..=high).unwrap_or_default() {
            self.marks.set(*row as usize, is_marked);
        }
        self.last_marked = self.shown.get(self.cursor).map(|row| *row as usize);
    }

    /// Marks all visible rows. If all of them are marked, removes their marks.
    pub fn mark_shown(&mut self, index: &Index) {
        if self.marked_shown() == self.hits.count() {
            self.marks.keep(&self.hits, false);
        } else {
            self.marks.join(&self.hits);
        }
        self.count(index);
    }

    /// Inverts the marks of the rows that are shown.
    pub fn invert_shown(&mut self, index: &Index) {
        for row in self.hits.iter() {
            self.marks.set(row, !self.marks.has(row));
        }
        self.count(index);
    }

    /// Removes all marks, also from rows that are not visible.
    pub fn clear_marks(&mut self, index: &Index) {
        self.marks = Rows::none(index.row_count());
        self.last_marked = None;
        self.count(index);
    }

    /// Marks the rows with these keys, and returns how many there are. Unknown keys are ignored.
    pub fn mark_keys(&mut self, table: &Table, index: &Index, keys: &[&str]) -> usize {
        let keys: std::collections::HashSet<&str> = keys.iter().copied().collect();
        let mut count = 0;
        for row in (0..table.len()).filter(|row| keys.contains(table.key(*row))) {
            self.marks.set(row, true);
            count += 1;
        }
        self.count(index);
        count
    }

    /// Returns the smallest set of columns whose values all marked rows share, and no other row has; with a row that
    /// has them. Returns `None` if there is no such set.
    pub fn common_terms(&self, index: &Index, columns: &[usize]) -> Option<(usize, Vec<usize>)> {
        let marked = self.marks.count();
        let row = self.marks.iter().next()?;
        let mut terms = columns.to_vec();
        terms.retain(|column| {
            self.marks
                .iter()
                .all(|other| is_like(index, other, row, &[*column]))
        });
        if terms.is_empty() || rows_like(index, row, &terms) != marked {
            return None;
        }
        let mut position = 0;
        while let Some(removed) = terms.get(position).copied() {
            terms.remove(position);
            if terms.is_empty() || rows_like(index, row, &terms) != marked {
                terms.insert(position, removed);
                position += 1;
            }
        }
        Some((row, terms))
    }

    fn list(&mut self, index: &Index) {
        let cursor_row = match self.place(self.cursor) {
            Some(ListEntry::Row(row)) => Some(row as u32),
            Some(ListEntry::Group(_)) | None => None,
        };
        let hits = &self.hits;
        self.shown.clear();
        self.shown
            .extend(self.order.iter().filter(|row| hits.has(**row as usize)));
        self.count(index);
        let new_position =
            cursor_row.and_then(|cursor_row| self.shown.iter().position(|row| *row == cursor_row));
        self.cursor = match (self.group, new_position) {
            (None, Some(position)) => position,
            (None, None) => 0,
            (Some(_), _) => self.cursor.min(self.groups.len().saturating_sub(1)),
        };
    }

    /// Counts the groups again. The largest comes first; equal ones keep the order of the column.
    fn count(&mut self, index: &Index) {
        self.groups.clear();
        let Some(column) = self.group else { return };
        self.groups
            .extend(index.values(column).iter().map(|row| Group {
                row: *row as usize,
                shown: 0,
                marked: 0,
            }));
        for row in self.shown.iter().map(|row| *row as usize) {
            if let Some(group) = self.groups.get_mut(index.rank_of(row, column) as usize) {
                group.shown += 1;
                group.marked += usize::from(self.marks.has(row));
            }
        }
        self.groups.retain(|group| group.shown > 0);
        self.groups
            .sort_by_key(|group| std::cmp::Reverse(group.shown));
    }
}

/// Returns the number of rows with the same values as this row in these columns.
fn rows_like(index: &Index, row: usize, columns: &[usize]) -> usize {
    (0..index.row_count())
        .filter(|other| is_like(index, *other, row, columns))
        .count()
}

fn is_like(index: &Index, row: usize, other: usize, columns: &[usize]) -> bool {
    columns
        .iter()
        .all(|column| index.rank_of(row, *column) == index.rank_of(other, *column))
}
