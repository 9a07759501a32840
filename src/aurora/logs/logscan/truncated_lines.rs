//! Finds lines that were cut off at the width of a terminal or a column.

use super::scanner::Scanner;

/// The number of different letters at the ends of cut lines. Complete words end with fewer letters.
const DISTINCT_ENDINGS_MIN: u32 = 10;
/// The marks that `journalctl`, `systemctl` and tables put at a cut, and how many lines must have one.
const LINE_CUT_MARKS: [&[u8]; 3] = [b">", b"...", "\u{2026}".as_bytes()];
const CELL_CUT_MARKS: [&[u8]; 2] = [b"...", "\u{2026}".as_bytes()];
const MARKED_MIN: u64 = 3;
/// If lines were cut, at least one in so many is as wide as the widest.
const WIDEST_ONE_IN: u64 = 20;

/// The widest lines so far.
#[derive(Default)]
pub(super) struct WidestLines {
    width: usize,
    count: u64,
    /// The number of lines of this width that end with a pager's mark for a cut.
    marked: u64,
    /// The letters at the end of lines of this width, with one bit for each.
    last_letters: u32,
    /// The first line of this width, also outside the period.
    text: Option<Vec<u8>>,
    /// The number of lines of this width between `--since` and `--until`, and the first of them.
    in_period: u64,
    first: Option<(u64, Vec<u8>)>,
}

impl WidestLines {
    /// Checks a complete line that no pattern matches. `number` is its line number, or `None` outside the period.
    pub fn add(&mut self, line: &[u8], number: Option<u64>) {
        self.add_with_marks(line, number, &LINE_CUT_MARKS);
    }

    /// Checks a line from a table that no pattern matches. The same text may be in many rows.
    pub fn add_cell(&mut self, line: &[u8], number: Option<u64>) {
        if self.text.as_deref() != Some(line) {
            self.add_with_marks(line, number, &CELL_CUT_MARKS);
        }
    }

    fn add_with_marks(&mut self, line: &[u8], number: Option<u64>, marks: &[&[u8]]) {
        self.note_width(line.len());
        if line.len() == self.width {
            self.count += 1;
            if let Some(end @ b'a'..=b'z') = line.last().map(u8::to_ascii_lowercase) {
                self.last_letters |= 1 << (end - b'a');
            }
            self.marked += u64::from(marks.iter().any(|mark| line.ends_with(mark)));
            self.text.get_or_insert_with(|| line.to_vec());
            if let Some(number) = number {
                self.in_period += 1;
                self.first.get_or_insert_with(|| (number, line.to_vec()));
            }
        }
    }

    /// Notes the width of a line. A wider line than all before resets the counts.
    pub fn note_width(&mut self, width: usize) {
        if width > self.width {
            *self = Self {
                width,
                ..Self::default()
            };
        }
    }
}

impl Scanner {
    /// Ends a file, and counts lines that were cut off as unread.
    pub(super) fn count_truncated(&mut self) {
        let widest_lines = std::mem::take(&mut self.widest_lines);
        let Some((number, line)) = widest_lines.first else {
            return;
        };
        let by_ends = widest_lines.last_letters.count_ones() >= DISTINCT_ENDINGS_MIN
            && widest_lines.count * WIDEST_ONE_IN >= self.line_number;
        if by_ends || widest_lines.marked >= MARKED_MIN {
            let current = std::mem::replace(&mut self.line_number, number);
            self.add_unread(&line, widest_lines.in_period);
            self.line_number = current;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::WidestLines;

    #[test]
    fn a_repeated_cell_counts_once_also_outside_the_period() {
        let mut widest = WidestLines::default();
        for _ in 0..3 {
            widest.add_cell(b"Waiting...", None);
        }
        assert_eq!(widest.marked, 1);
    }
}
