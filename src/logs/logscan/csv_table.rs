//! Reads a table with separated cells, and extracts the log line of each row.

use csv::{ByteRecord, ReaderBuilder};
use memchr::memchr2;

use super::{
    file_format::Output,
    line::{Head, head, line_starts},
    log_store::{Entry, HOSTS, SOURCE, TEXTS, TIMES, may_be_host, parse_time, shared_zone},
    time::Clock,
};

/// The largest row in bytes. Anything longer is not a line.
const ROW_BYTES: usize = 1 << 20;
/// The separators of a table's cells.
const SEPARATORS: [u8; 3] = [b',', b';', b'\t'];

/// A table, row by row.
#[derive(Default)]
pub(super) struct CsvTable {
    separator: u8,
    /// The column with the lines.
    text: usize,
    time: Option<usize>,
    /// The time of day, if the date has a separate column.
    time_of_day: Option<usize>,
    host: Option<usize>,
    /// True if the lines are the last column. Separators in an unquoted line then belong to the line.
    is_last: bool,
    /// The incomplete row, and whether it has an open quote.
    row: Vec<u8>,
    quoted: bool,
}

impl CsvTable {
    /// Returns the table that begins with this row. Either its head names the lines, or it has no head and a cell
    /// contains a line.
    pub fn detect(first: &[u8]) -> Option<Self> {
        // A line with commas is not a table.
        if matches!(head(first), Head::Levelled(_)) {
            return None;
        }
        SEPARATORS.into_iter().find_map(|separator| {
            let cells = cells(first, separator)?;
            Self::with_head(&cells, separator)
                .or_else(|| Self::without_head(first, &cells, separator))
        })
    }

    /// Returns the table if this row is its head: it names the lines, and their times or hosts.
    pub fn detect_head(row: &[u8]) -> Option<Self> {
        let row = row.trim_ascii_end();
        if matches!(head(row), Head::Levelled(_)) {
            return None;
        }
        SEPARATORS.into_iter().find_map(|separator| {
            let cells = cells(row, separator).filter(|_| row.contains(&separator))?;
            let is_head = cells.iter().all(|cell| std::str::from_utf8(cell).is_ok())
                && (named(&cells, &TIMES).is_some() || named(&cells, &HOSTS).is_some());
            Self::with_head(&cells, separator).filter(|_| is_head)
        })
    }

    fn with_head(cells: &ByteRecord, separator: u8) -> Option<Self> {
        let text = named(cells, &TEXTS)?;
        let (time, time_of_day) = match (named(cells, &["date"]), named(cells, &["time"])) {
            (Some(date), Some(time)) => (Some(date), Some(time)),
            _ => (named(cells, &TIMES), None),
        };
        Some(Self {
            separator,
            text,
            time,
            time_of_day,
            host: named(cells, &HOSTS).or_else(|| named(cells, &[SOURCE])),
            is_last: text + 1 == cells.len(),
            ..Self::default()
        })
    }

    fn without_head(first: &[u8], cells: &ByteRecord, separator: u8) -> Option<Self> {
        let clock = Clock::fixed(0, 0);
        let time = column(cells, |cell| parse_time(cell, &clock).is_some());
        // A time and a tab before each line are not a table. They are read together with the line.
        let is_timed = time.is_some() && (separator != b'\t' || cells.len() > 2);
        let levelled = cells.iter().position(|cell| {
            matches!(head(cell), Head::Levelled(_)) && is_quoted(cell, first)
                || is_timed && is_line_start(cell)
        });
        // After its time, a line may lack its level.
        let text =
            levelled.or_else(|| longest_words(cells, separator, time).filter(|_| is_timed))?;
        Some(Self {
            separator,
            text,
            time,
            host: cells.iter().enumerate().position(|(index, cell)| {
                Some(index) != time && index != text && is_host_name(cell)
            }),
            is_last: cells.get(text).is_some_and(|cell| {
                !is_quoted(cell, first) && (is_line_start(cell) || text + 1 == cells.len())
            }),
            ..Self::default()
        })
    }

    pub fn feed(&mut self, bytes: &[u8], out: &mut Output<'_>) {
        let mut rest = bytes;
        while let Some(index) = memchr2(b'"', b'\n', rest) {
            let (row, after) = rest.split_at(index + 1);
            self.row.extend_from_slice(row);
            rest = after;
            if row.ends_with(b"\"") {
                self.quoted = !self.quoted;
            } else if !self.quoted || self.row.len() > ROW_BYTES {
                self.end_row(out);
            }
        }
        self.row.extend_from_slice(rest);
    }

    /// Reads the complete row.
    pub fn end_row(&mut self, out: &mut Output<'_>) {
        let row = std::mem::take(&mut self.row);
        self.quoted = false;
        if row.trim_ascii().is_empty() {
            return;
        }
        let cells = cells(&row, self.separator).unwrap_or_default();
        let text = if self.is_last && !row.contains(&b'"') {
            row.splitn(self.text + 1, |byte| *byte == self.separator)
                .nth(self.text)
                .map(|rest| String::from_utf8_lossy(rest.trim_ascii_end()).into_owned())
        } else {
            cell_text(&cells, Some(self.text))
        };
        let Some(text) = text else {
            return (out.lines)(&row);
        };
        // This is a head, or a title above it.
        if is_one_of(&text, &TEXTS) || text.trim().is_empty() {
            return;
        }
        let time_of_day = cell_text(&cells, self.time_of_day).unwrap_or_default();
        let time = cell_text(&cells, self.time)
            .filter(|time| !time.trim().is_empty())
            .map(|time| {
                format!("{time} {}", time_of_day.trim())
                    .trim_end()
                    .to_owned()
            });
        let time_ms = time.as_deref().and_then(|time| parse_time(time, out.clock));
        out.entries.push(Entry {
            time_ms,
            host: cell_text(&cells, self.host)
                .map(|host| host.trim().to_owned())
                .filter(|host| may_be_host(host)),
            // People type a space after a comma.
            text: Some(text.trim_start_matches(' ').to_owned()),
            number: 0,
            zone: time
                .as_deref()
                .and_then(|time| shared_zone(time, out.clock)),
            odd_time: time.filter(|_| time_ms.is_none()),
        });
    }
}

fn cells(row: &[u8], separator: u8) -> Option<ByteRecord> {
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
fn column(cells: &ByteRecord, predicate: impl Fn(&str) -> bool) -> Option<usize> {
    cells
        .iter()
        .position(|cell| std::str::from_utf8(cell).is_ok_and(&predicate))
}

/// Returns the column with the longest cell of several words, which may be a line without a level.
fn longest_words(cells: &ByteRecord, separator: u8, time: Option<usize>) -> Option<usize> {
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
fn named(cells: &ByteRecord, names: &[&str]) -> Option<usize> {
    column(cells, |cell| is_one_of(cell, names))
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
