//! The state of a person's view of a table: filter, order, groups, marks, and the row under the cursor.

use super::{Column, Filter, Table, TableIndex, index::RowSet};

/// Rows with the same value in a column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RowGroup {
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
pub struct TableBrowser {
    filter_text: String,
    filter: Filter,
    hits: RowSet,
    order: Vec<u32>,
    shown: Vec<u32>,
    sort: Option<(usize, bool)>,
    group_column: Option<usize>,
    groups: Vec<RowGroup>,
    marks: RowSet,
    cursor: usize,
    last_marked: Option<usize>,
}

impl TableBrowser {
    /// Shows every row in the table's own order, without marks.
    pub fn new(table: &Table) -> Self {
        let rows = table.len();
        let order: Vec<u32> = (0..rows as u32).collect();
        Self {
            hits: RowSet::all(rows),
            marks: RowSet::empty(rows),
            shown: order.clone(),
            order,
            ..Self::default()
        }
    }

    /// Returns the filter as it was typed.
    pub fn filter_text(&self) -> &str {
        &self.filter_text
    }

    pub fn filter(&self) -> &Filter {
        &self.filter
    }

    /// Returns the column by which rows are sorted, and whether the largest come first.
    pub fn sort(&self) -> Option<(usize, bool)> {
        self.sort
    }

    /// Returns the column by which rows are grouped.
    pub fn group_column(&self) -> Option<usize> {
        self.group_column
    }

    /// The groups, if rows are grouped.
    pub fn groups(&self) -> &[RowGroup] {
        &self.groups
    }

    /// Returns the visible rows, in their order.
    pub fn shown(&self) -> &[u32] {
        &self.shown
    }

    /// Returns the number of entries in the list: rows, or groups.
    pub fn entry_count(&self) -> usize {
        if self.group_column.is_some() {
            self.groups.len()
        } else {
            self.shown.len()
        }
    }

    /// Returns the entry at a position.
    pub fn entry(&self, position: usize) -> Option<ListEntry> {
        if self.group_column.is_some() {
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
        self.cursor = position.min(self.entry_count().saturating_sub(1));
    }

    /// Returns whether a row is marked.
    pub fn is_marked(&self, row: usize) -> bool {
        self.marks.contains(row)
    }

    /// Returns the number of marked rows, visible or not.
    pub fn marked_count(&self) -> usize {
        self.marks.count()
    }

    /// Returns the number of marked rows that are visible.
    pub fn marked_shown_count(&self) -> usize {
        self.marks.count_common(&self.hits)
    }

    /// The marked rows, in the table's order.
    pub fn marked_rows(&self) -> impl Iterator<Item = usize> {
        self.marks.iter()
    }

    /// Applies a filter while it is typed. The cursor stays on its row if that row is still visible.
    pub fn set_filter(&mut self, table: &Table, index: &TableIndex, typed: &str) {
        let filter = Filter::parse(typed, table);
        typed.clone_into(&mut self.filter_text);
        if filter == self.filter {
            return;
        }
        let candidates = if filter.narrows(&self.filter) {
            std::mem::take(&mut self.hits)
        } else {
            RowSet::all(table.len())
        };
        self.hits = index.matching(&filter, candidates);
        self.filter = filter;
        self.refresh(index);
    }

    /// Sorts by a column, with the largest first if `descending`. Without a column, the table's own order is used.
    pub fn sort_by(&mut self, table: &Table, index: &TableIndex, by: Option<(usize, bool)>) {
        self.sort = by;
        self.order = (0..table.len() as u32).collect();
        if let Some((column, descending)) = by {
            self.order.sort_by_key(|row| {
                let rank = index.rank_of(*row as usize, column);
                if descending { u32::MAX - rank } else { rank }
            });
        }
        self.refresh(index);
    }

    /// Groups by a column. Without a column, rows are not grouped.
    pub fn group_by(&mut self, index: &TableIndex, column: Option<usize>) {
        self.group_column = column;
        self.cursor = 0;
        self.refresh(index);
    }

    /// Shows only one group: its value is added to the filter.
    pub fn enter_group(&mut self, table: &Table, index: &TableIndex, group: usize) {
        let (Some(column), Some(group)) = (self.group_column, self.groups.get(group)) else {
            return;
        };
        let Some(Column { id, .. }) = table.columns().get(column) else {
            return;
        };
        let value = table.formatted_cell(group.row, column).replace('"', "\"\"");
        let is_plain =
            !value.is_empty() && !value.contains(|c: char| c == '"' || c.is_whitespace());
        let quote = if is_plain { "" } else { "\"" };
        let before = self.filter_text.trim_end().to_owned();
        let blank = if before.is_empty() { "" } else { " " };
        self.group_by(index, None);
        self.set_filter(
            table,
            index,
            &format!("{before}{blank}{id}={quote}{value}{quote}"),
        );
        self.cursor = 0;
    }

    /// Marks the row or the whole group under the cursor, or removes the mark.
    pub fn toggle_mark(&mut self, index: &TableIndex) {
        match self.entry(self.cursor) {
            Some(ListEntry::Row(row)) => {
                self.marks.set(row, !self.marks.contains(row));
                self.last_marked = Some(row);
            }
            Some(ListEntry::Group(number)) => {
                let (Some(column), Some(group)) = (self.group_column, self.groups.get(number))
                else {
                    return;
                };
                let (is_marked, rank) =
                    (group.marked < group.shown, index.rank_of(group.row, column));
                for row in self.shown.iter().map(|row| *row as usize) {
                    if index.rank_of(row, column) == rank {
                        self.marks.set(row, is_marked);
                    }
                }
                self.count_groups(index);
            }
            None => {}
        }
    }

    /// Gives all rows between the last marked row and the cursor the same mark.
    pub fn mark_range(&mut self) {
        if self.group_column.is_some() {
            return;
        }
        let from = self
            .last_marked
            .and_then(|row| self.shown.iter().position(|shown| *shown as usize == row));
        let from = from.unwrap_or(self.cursor);
        let is_marked = self.last_marked.is_none_or(|row| self.marks.contains(row));
        let (low, high) = (from.min(self.cursor), from.max(self.cursor));
        for row in self.shown.get(low..=high).unwrap_or_default() {
            self.marks.set(*row as usize, is_marked);
        }
        self.last_marked = self.shown.get(self.cursor).map(|row| *row as usize);
    }

    /// Marks all visible rows. If all of them are marked, removes their marks.
    pub fn toggle_shown(&mut self, index: &TableIndex) {
        if self.marked_shown_count() == self.hits.count() {
            self.marks.retain(&self.hits, false);
        } else {
            self.marks.union_with(&self.hits);
        }
        self.count_groups(index);
    }

    /// Inverts the marks of the rows that are shown.
    pub fn invert_shown(&mut self, index: &TableIndex) {
        for row in self.hits.iter() {
            self.marks.set(row, !self.marks.contains(row));
        }
        self.count_groups(index);
    }

    /// Removes all marks, also from rows that are not visible.
    pub fn clear_marks(&mut self, index: &TableIndex) {
        self.marks = RowSet::empty(index.row_count());
        self.last_marked = None;
        self.count_groups(index);
    }

    /// Marks the rows with these keys, and returns how many there are. Unknown keys are ignored.
    pub fn mark_keys(&mut self, table: &Table, index: &TableIndex, keys: &[&str]) -> usize {
        let keys: std::collections::HashSet<&str> = keys.iter().copied().collect();
        let mut count = 0;
        for row in (0..table.len()).filter(|row| keys.contains(table.key(*row))) {
            self.marks.set(row, true);
            count += 1;
        }
        self.count_groups(index);
        count
    }

    /// Returns the smallest set of columns whose values all marked rows share, and no other row has; with a row that
    /// has them. Returns `None` if there is no such set.
    pub fn identifying_columns(
        &self,
        index: &TableIndex,
        columns: &[usize],
    ) -> Option<(usize, Vec<usize>)> {
        let marked = self.marks.count();
        let row = self.marks.iter().next()?;
        let mut terms = columns.to_vec();
        terms.retain(|column| {
            self.marks
                .iter()
                .all(|other| has_equal_cells(index, other, row, &[*column]))
        });
        if terms.is_empty() || count_equal_rows(index, row, &terms) != marked {
            return None;
        }
        let mut position = 0;
        while let Some(removed) = terms.get(position).copied() {
            terms.remove(position);
            if terms.is_empty() || count_equal_rows(index, row, &terms) != marked {
                terms.insert(position, removed);
                position += 1;
            }
        }
        Some((row, terms))
    }

    fn refresh(&mut self, index: &TableIndex) {
        let cursor_row = match self.entry(self.cursor) {
            Some(ListEntry::Row(row)) => Some(row as u32),
            Some(ListEntry::Group(_)) | None => None,
        };
        let hits = &self.hits;
        self.shown.clear();
        self.shown.extend(
            self.order
                .iter()
                .filter(|row| hits.contains(**row as usize)),
        );
        self.count_groups(index);
        let new_position =
            cursor_row.and_then(|cursor_row| self.shown.iter().position(|row| *row == cursor_row));
        self.cursor = match (self.group_column, new_position) {
            (None, Some(position)) => position,
            (None, None) => 0,
            (Some(_), _) => self.cursor.min(self.groups.len().saturating_sub(1)),
        };
    }

    /// Counts the groups again. The largest comes first; equal ones keep the order of the column.
    fn count_groups(&mut self, index: &TableIndex) {
        self.groups.clear();
        let Some(column) = self.group_column else {
            return;
        };
        self.groups
            .extend(index.row_per_value(column).iter().map(|row| RowGroup {
                row: *row as usize,
                shown: 0,
                marked: 0,
            }));
        for row in self.shown.iter().map(|row| *row as usize) {
            if let Some(group) = self.groups.get_mut(index.rank_of(row, column) as usize) {
                group.shown += 1;
                group.marked += usize::from(self.marks.contains(row));
            }
        }
        self.groups.retain(|group| group.shown > 0);
        self.groups
            .sort_by_key(|group| std::cmp::Reverse(group.shown));
    }
}

/// Returns the number of rows with the same values as this row in these columns.
fn count_equal_rows(index: &TableIndex, row: usize, columns: &[usize]) -> usize {
    (0..index.row_count())
        .filter(|other| has_equal_cells(index, *other, row, columns))
        .count()
}

fn has_equal_cells(index: &TableIndex, row: usize, other: usize, columns: &[usize]) -> bool {
    columns
        .iter()
        .all(|column| index.rank_of(row, *column) == index.rank_of(other, *column))
}
