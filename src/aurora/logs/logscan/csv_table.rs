//! Reads a table with separated cells, and extracts the log line of each row.

use csv::{ByteRecord, ReaderBuilder};
use memchr::memchr2;

use super::{
    file_format::FormatOutput,
    line::{LinePrefix, classify_prefix, line_starts},
    log_store::{
        HOST_KEYS, SOURCE_KEY, StoreEntry, TEXT_KEYS, TIME_KEYS, ambiguous_zone, may_be_host,
        parse_time,
    },
    time::LogClock,
};

/// The largest row in bytes. Anything longer is not a line.
const ROW_BYTES_MAX: usize = 1 << 20;
/// The separators of a table's cells.
const SEPARATORS: [u8; 3] = *b",;\t";

/// A table, row by row.
#[derive(Default)]
pub(super) struct CsvTable {
    separator: u8,
    /// The column with the lines.
    text_column: usize,
    time_column: Option<usize>,
    /// The time of day, if the date has a separate column.
    time_of_day_column: Option<usize>,
    host_column: Option<usize>,
    /// True if the lines are the last column. Separators in an unquoted line then belong to the line.
    is_text_last: bool,
    /// The incomplete row, and whether it has an open quote.
    row: Vec<u8>,
    in_quotes: bool,
}

impl CsvTable {
    /// Returns the table that begins with this row. Either its head names the lines, or it has no head and a cell
    /// contains a line.
    pub fn detect(first: &[u8]) -> Option<Self> {
        // A line with commas is not a table.
        if matches!(classify_prefix(first), LinePrefix::Levelled(_)) {
            return None;
        }
        SEPARATORS.into_iter().find_map(|separator| {
            let cells = parse_row(first, separator)?;
            Self::with_header(&cells, separator)
                .or_else(|| Self::without_header(first, &cells, separator))
        })
    }

    /// Returns the table if this row is its head: it names the lines, and their times or hosts.
    pub fn detect_header(row: &[u8]) -> Option<Self> {
        let row = row.trim_ascii_end();
        if matches!(classify_prefix(row), LinePrefix::Levelled(_)) {
            return None;
        }
        SEPARATORS.into_iter().find_map(|separator| {
            let cells = parse_row(row, separator).filter(|_| row.contains(&separator))?;
            let is_head = cells.iter().all(|cell| std::str::from_utf8(cell).is_ok())
                && (column_named(&cells, &TIME_KEYS).is_some()
                    || column_named(&cells, &HOST_KEYS).is_some());
            Self::with_header(&cells, separator).filter(|_| is_head)
        })
    }

    fn with_header(cells: &ByteRecord, separator: u8) -> Option<Self> {
        let text = column_named(cells, &TEXT_KEYS)?;
        let (time, time_of_day) = match (
            column_named(cells, &["date"]),
            column_named(cells, &["time"]),
        ) {
            (Some(date), Some(time)) => (Some(date), Some(time)),
            _ => (column_named(cells, &TIME_KEYS), None),
        };
        Some(Self {
            separator,
            text_column: text,
            time_column: time,
            time_of_day_column: time_of_day,
            host_column: column_named(cells, &HOST_KEYS)
                .or_else(|| column_named(cells, &[SOURCE_KEY])),
            is_text_last: text + 1 == cells.len(),
            ..Self::default()
        })
    }

    fn without_header(first: &[u8], cells: &ByteRecord, separator: u8) -> Option<Self> {
        let clock = LogClock::fixed(0, 0);
        let time = find_column(cells, |cell| parse_time(cell, &clock).is_some());
        // A time and a tab before each line are not a table. They are read together with the line.
        let is_timed = time.is_some() && (separator != b'\t' || cells.len() > 2);
        let levelled = cells.iter().position(|cell| {
            matches!(classify_prefix(cell), LinePrefix::Levelled(_)) && is_quoted(cell, first)
                || is_timed && is_line_start(cell)
        });
        // After its time, a line may lack its level.
        let text = levelled
            .or_else(|| longest_text_column(cells, separator, time).filter(|_| is_timed))?;
        Some(Self {
            separator,
            text_column: text,
            time_column: time,
            host_column: cells.iter().enumerate().position(|(index, cell)| {
                Some(index) != time && index != text && is_host_name(cell)
            }),
            is_text_last: cells.get(text).is_some_and(|cell| {
                !is_quoted(cell, first) && (is_line_start(cell) || text + 1 == cells.len())
            }),
            ..Self::default()
        })
    }

    pub fn feed(&mut self, bytes: &[u8], out: &mut FormatOutput<'_>) {
        let mut rest = bytes;
        while let Some(index) = memchr2(b'"', b'\n', rest) {
            let (row, after) = rest.split_at(index + 1);
            self.row.extend_from_slice(row);
            rest = after;
            if row.ends_with(b"\"") {
                self.in_quotes = !self.in_quotes;
            } else if !self.in_quotes || self.row.len() > ROW_BYTES_MAX {
                self.end_row(out);
            }
        }
        self.row.extend_from_slice(rest);
    }

    /// Reads the complete row.
    pub fn end_row(&mut self, out: &mut FormatOutput<'_>) {
        let row = std::mem::take(&mut self.row);
        self.in_quotes = false;
        if row.trim_ascii().is_empty() {
            return;
        }
        let cells = parse_row(&row, self.separator).unwrap_or_default();
        let text = if self.is_text_last && !row.contains(&b'"') {
            row.splitn(self.text_column + 1, |byte| *byte == self.separator)
                .nth(self.text_column)
                .map(|rest| String::from_utf8_lossy(rest.trim_ascii_end()).into_owned())
        } else {
            cell_text(&cells, Some(self.text_column))
        };
        let Some(text) = text else {
            return (out.lines)(&row);
        };
        // This is a head, or a title above it.
        if is_one_of(&text, &TEXT_KEYS) || text.trim().is_empty() {
            return;
        }
        let time_of_day = cell_text(&cells, self.time_of_day_column).unwrap_or_default();
        let time = cell_text(&cells, self.time_column)
            .filter(|time| !time.trim().is_empty())
            .map(|time| {
                format!("{time} {}", time_of_day.trim())
                    .trim_end()
                    .to_owned()
            });
        let time_ms = time.as_deref().and_then(|time| parse_time(time, out.clock));
        out.entries.push(StoreEntry {
            time_ms,
            host: cell_text(&cells, self.host_column)
                .map(|host| host.trim().to_owned())
                .filter(|host| may_be_host(host)),
            // People type a space after a comma.
            text: Some(text.trim_start_matches(' ').to_owned()),
            line_number: 0,
            zone: time
                .as_deref()
                .and_then(|time| ambiguous_zone(time, out.clock)),
            unparsed_time: time.filter(|_| time_ms.is_none()),
        });
    }
}

fn parse_row(row: &[u8], separator: u8) -> Option<ByteRecord> {
    let mut reader = ReaderBuilder::new()
        .has_headers(false)
        .flexible(true)
        .delimiter(separator)
        .from_reader(row);
    let mut record = ByteRecord::new();
    reader.read_byte_record(&mut record).ok()?.then_some(record)
}

fn cell_text(cells: &ByteRecord, column: Option<usize>) -> Option<String> {
    Some(String::from_utf8_lossy(cells.get(column?)?).into_owned())
}

/// Returns the first column whose cell is such a text.
fn find_column(cells: &ByteRecord, predicate: impl Fn(&str) -> bool) -> Option<usize> {
    cells
        .iter()
        .position(|cell| std::str::from_utf8(cell).is_ok_and(&predicate))
}

/// Returns the column with the longest cell of several words, which may be a line without a level.
fn longest_text_column(cells: &ByteRecord, separator: u8, time: Option<usize>) -> Option<usize> {
    let others = cells.iter().enumerate().filter(|(index, cell)| {
        Some(*index) != time
            && cell.contains(&b' ')
            && !(separator == b',' && is_milliseconds(cell))
    });
    others
        .max_by_key(|(_, cell)| cell.len())
        .map(|(index, _)| index)
}

/// Returns whether a cell begins with milliseconds. After a comma, they belong to the time before them.
fn is_milliseconds(cell: &[u8]) -> bool {
    cell.iter().take(3).all(u8::is_ascii_digit) && cell.get(3) == Some(&b' ')
}

/// Returns the first column whose cell has one of these names.
fn column_named(cells: &ByteRecord, names: &[&str]) -> Option<usize> {
    find_column(cells, |cell| is_one_of(cell, names))
}

fn is_one_of(cell: &str, names: &[&str]) -> bool {
    names.contains(&cell.trim().to_lowercase().as_str())
}

/// Returns whether a cell can be the name of a host. A level is none: `ERROR` has neither a digit nor a dot.
fn is_host_name(cell: &[u8]) -> bool {
    cell.iter()
        .all(|byte| byte.is_ascii_alphanumeric() || b".-_/".contains(byte))
        && cell
            .iter()
            .any(|byte| byte.is_ascii_digit() || *byte == b'.')
        && cell.iter().any(u8::is_ascii_alphabetic)
}

/// Returns whether a cell has quotes in its row.
fn is_quoted(cell: &[u8], row: &[u8]) -> bool {
    row.windows(cell.len() + 1)
        .any(|window| window.first() == Some(&b'"') && window.ends_with(cell))
}

/// Returns whether a line with a level begins in a cell. The cell may end before the line.
fn is_line_start(cell: &[u8]) -> bool {
    line_starts(cell).next() == Some(0)
}
