//! The rows of a table: all texts in one buffer, with the end of each.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::TableError;
use crate::words;

/// The largest number of rows: ten times the largest known cluster.
pub const ROWS_MAX: usize = 1_000_000;
/// The largest number of columns. No screen has room for more.
pub const COLUMNS_MAX: usize = 32;
/// The largest size of all keys, cells and details, in bytes. Positions then fit into 32 bits.
pub const TEXT_BYTES_MAX: usize = 1 << 30;

/// How to compare and show the cells of a column.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ColumnKind {
    /// Text, compared without regard to case.
    #[default]
    Text,
    /// A number, aligned to the right.
    Number,
    /// A number of bytes, shown as `1.2 MB`.
    Bytes,
    /// Milliseconds since 1970, shown as date and time in UTC.
    Time,
    /// A number of milliseconds, shown as `2h 14m`.
    Duration,
}

/// A column.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Column {
    /// Its name in a filter: letters, digits, `_` and `-`.
    pub id: String,
    /// Its heading.
    pub title: String,
    /// How its cells compare and are shown.
    #[serde(default)]
    pub kind: ColumnKind,
    /// True if rows may be grouped by it.
    #[serde(default)]
    pub group: bool,
}

impl Column {
    /// A column of text.
    pub fn text(id: &str, title: &str) -> Self {
        Self {
            id: id.to_owned(),
            title: title.to_owned(),
            kind: ColumnKind::Text,
            group: false,
        }
    }

    /// A column of text by which rows can be grouped.
    pub fn groupable(id: &str, title: &str) -> Self {
        Self {
            group: true,
            ..Self::text(id, title)
        }
    }

    pub fn with_kind(id: &str, title: &str, kind: ColumnKind) -> Self {
        Self {
            kind,
            ..Self::text(id, title)
        }
    }
}

/// Rows of cells. Each row has a unique key, and lines with details.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Table {
    title: String,
    columns: Vec<Column>,
    /// For each row its key, then its cells.
    text: String,
    ends: Vec<u32>,
    /// Lines of detail of all rows, each with its line end.
    detail: String,
    detail_ends: Vec<u32>,
}

impl Table {
    /// A table without rows.
    pub fn new(title: &str, columns: Vec<Column>) -> Result<Self, TableError> {
        if columns.len() > COLUMNS_MAX {
            return Err(TableError::Columns(columns.len()));
        }
        Ok(Self {
            title: title.to_owned(),
            columns,
            ..Self::default()
        })
    }

    /// Adds a row. If the table would become too long, this is an error, and the row is not added.
    pub fn push<C: AsRef<str>, D: AsRef<str>>(
        &mut self,
        key: &str,
        cells: impl IntoIterator<Item = C>,
        detail: impl IntoIterator<Item = D>,
    ) -> Result<(), TableError> {
        let row = self.len();
        if row >= ROWS_MAX {
            return Err(TableError::Rows);
        }
        let old_lengths = (self.text.len(), self.ends.len(), self.detail.len());
        let result = self.try_push(key, cells, detail);
        if result.is_err() {
            self.text.truncate(old_lengths.0);
            self.ends.truncate(old_lengths.1);
            self.detail.truncate(old_lengths.2);
        }
        result
    }

    fn try_push<C: AsRef<str>, D: AsRef<str>>(
        &mut self,
        key: &str,
        cells: impl IntoIterator<Item = C>,
        detail: impl IntoIterator<Item = D>,
    ) -> Result<(), TableError> {
        let row = self.len() + 1;
        self.push_piece(key)?;
        let mut found = 0;
        for cell in cells {
            found += 1;
            if found > COLUMNS_MAX {
                break;
            }
            self.push_piece(cell.as_ref())?;
        }
        if found != self.columns.len() {
            return Err(TableError::Cells {
                row,
                found,
                wanted: self.columns.len(),
            });
        }
        for line in detail {
            let line = line.as_ref();
            if self.detail.len() + line.len() >= TEXT_BYTES_MAX {
                return Err(TableError::Text);
            }
            self.detail.push_str(line);
            self.detail.push('\n');
        }
        self.detail_ends.push(self.detail.len() as u32);
        Ok(())
    }

    fn push_piece(&mut self, text: &str) -> Result<(), TableError> {
        if self.text.len() + text.len() > TEXT_BYTES_MAX {
            return Err(TableError::Text);
        }
        self.text.push_str(text);
        self.ends.push(self.text.len() as u32);
        Ok(())
    }

    pub fn title(&self) -> &str {
        &self.title
    }

    /// Its columns, from the left.
    pub fn columns(&self) -> &[Column] {
        &self.columns
    }

    /// The number of a column by its id.
    pub fn column_index(&self, id: &str) -> Option<usize> {
        self.columns
            .iter()
            .position(|column| column.id.eq_ignore_ascii_case(id))
    }

    /// How the cells of a column are compared and shown.
    pub(super) fn kind(&self, column: usize) -> ColumnKind {
        self.columns
            .get(column)
            .map_or_default(|column| column.kind)
    }

    /// Returns the number of rows.
    pub fn len(&self) -> usize {
        self.detail_ends.len()
    }

    /// Returns whether there is no row.
    pub fn is_empty(&self) -> bool {
        self.detail_ends.is_empty()
    }

    /// The key of a row; empty if there is no such row.
    pub fn key(&self, row: usize) -> &str {
        self.piece(row * (self.columns.len() + 1))
    }

    /// A cell without formatting; empty if there is no such cell.
    pub fn cell(&self, row: usize, column: usize) -> &str {
        if column >= self.columns.len() {
            return "";
        }
        self.piece(row * (self.columns.len() + 1) + column + 1)
    }

    /// The cells of a row without formatting.
    pub fn cells(&self, row: usize) -> Vec<&str> {
        (0..self.columns.len())
            .map(|column| self.cell(row, column))
            .collect()
    }

    /// Returns a cell, formatted for the kind of its column.
    pub fn formatted_cell(&self, row: usize, column: usize) -> String {
        let mut text = String::new();
        self.format_cell_into(row, column, &mut text);
        text
    }

    /// Appends a formatted cell to a text.
    pub(super) fn format_cell_into(&self, row: usize, column: usize, text: &mut String) {
        let cell = self.cell(row, column);
        let kind = self.kind(column);
        match kind {
            ColumnKind::Text | ColumnKind::Number => text.push_str(cell),
            _ => text.push_str(&format_cell(kind, cell)),
        }
    }

    /// The lines of detail of a row.
    pub fn detail(&self, row: usize) -> impl Iterator<Item = &str> {
        self.detail
            .get(piece_range(&self.detail_ends, row))
            .unwrap_or_default()
            .lines()
    }

    fn piece(&self, index: usize) -> &str {
        self.text
            .get(piece_range(&self.ends, index))
            .unwrap_or_default()
    }
}

/// Returns the position of a piece in a buffer, from the ends of all pieces. Empty if there is no such piece.
pub(super) fn piece_range(ends: &[u32], index: usize) -> Range<usize> {
    let start = index
        .checked_sub(1)
        .and_then(|before| ends.get(before))
        .copied()
        .unwrap_or(0);
    let end = ends.get(index).copied().unwrap_or(start);
    start as usize..end as usize
}

/// Formats a cell for a kind of column. A cell that does not fit the kind stays unchanged.
pub fn format_cell(kind: ColumnKind, cell: &str) -> String {
    match (kind, cell.parse::<i64>()) {
        (ColumnKind::Bytes, Ok(bytes)) => signed(bytes, words::bytes),
        (ColumnKind::Time, Ok(ms)) => time_text(ms),
        (ColumnKind::Duration, Ok(ms)) => signed(ms, words::duration),
        _ => cell.to_owned(),
    }
}

fn signed(number: i64, words: fn(u64) -> String) -> String {
    let sign = if number < 0 { "-" } else { "" };
    format!("{sign}{}", words(number.unsigned_abs()))
}

fn time_text(ms: i64) -> String {
    jiff::Timestamp::from_millisecond(ms).map_or_else(
        |_| ms.to_string(),
        |time| time.strftime("%Y-%m-%d %H:%M:%S").to_string(),
    )
}
