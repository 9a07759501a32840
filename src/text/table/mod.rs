//! Large tables in which an engineer searches: staged tasks, backups, the tasks that a restore will kill.
//!
//! This package has the rows in memory and on disk, filters, sorting, groups, marks, and the position of the reader.
//! It is fast with a hundred thousand rows: all texts are in one buffer, the lower-case copy for searches is made
//! once, a filter that becomes longer only searches the rows that it showed before, and sorting compares ranks that
//! are calculated once.
//!
//! If a file was cut off, is not a table, or is larger than the limits, the error names the line. This package does
//! not open files, and knows neither the terminal nor the meaning of a row.

mod browse;
mod error;
mod filter;
mod format;
mod index;
mod model;

#[cfg(test)]
mod tests;

/// The ending of the names of table files.
pub const FILE_SUFFIX: &str = ".table.jsonl";

pub use browse::{ListEntry, RowGroup, TableBrowser};
pub use error::TableError;
pub use filter::{Filter, FilterTerm};
pub use format::{LINE_BYTES_MAX, read, write};
pub use index::TableIndex;
pub use model::{COLUMNS_MAX, Column, ColumnKind, ROWS_MAX, TEXT_BYTES_MAX, Table, format_cell};
