//! Builds text for a terminal: lines of at most 80 columns, without control characters.

use unicode_width::UnicodeWidthStr as _;

use text::{clean, truncate, wrap_hanging};

/// Columns that every terminal has.
pub const WIDTH: usize = 80;
/// Columns of the names at the left of a field.
const LABEL_WIDTH: usize = 12;

/// Minimum width for wrapping the last cell of a row.
const LAST_CELL_MIN: usize = 20;

/// The alignment of a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ColumnAlign {
    Left,
    Right,
}

/// Text that grows line by line.
#[derive(Debug, Default)]
pub struct TextPage(String);

impl TextPage {
    pub fn text(&self) -> &str {
        &self.0
    }

    /// Adds an empty line, unless it would be the first.
    pub fn blank(&mut self) {
        if !self.0.is_empty() {
            self.0.push('\n');
        }
    }

    /// Adds one line, cut at the width.
    pub fn line(&mut self, text: &str) {
        self.push(&truncate(&clean::line(text).to_string(), WIDTH, '…'));
    }

    /// Adds a line of a file or a script, however long it is.
    pub fn code(&mut self, line: &str) {
        self.push(&clean::line(line).to_string());
    }

    /// Adds a command on its own line. It is never wrapped, so that it can be copied.
    pub fn command(&mut self, words: &[&str]) {
        self.quoted_command(&shell_command(words));
    }

    /// Adds a command that is already quoted.
    pub fn quoted_command(&mut self, command: &str) {
        self.push(&format!("      {command}"));
    }

    /// Adds wrapped text.
    pub fn paragraph(&mut self, text: &str) {
        self.hanging("", text);
    }

    /// Adds wrapped text: `lead` before the first line, as many blanks before the others.
    pub fn hanging(&mut self, lead: &str, text: &str) {
        let indent = " ".repeat(lead.width());
        for line in wrap_hanging(lead, &indent, &clean::line(text).to_string(), WIDTH) {
            self.push(&line);
        }
    }

    fn push(&mut self, line: &str) {
        self.0.push_str(line.trim_end());
        self.0.push('\n');
    }

    /// Adds a name and its value.
    pub fn field(&mut self, name: &str, text: &str) {
        self.hanging(&format!("  {name:<LABEL_WIDTH$}"), text);
    }

    /// Adds a table. The last column is cut at the end of the line.
    pub fn table(&mut self, aligns: &[ColumnAlign], rows: &[Vec<String>]) {
        for line in align_columns(aligns, rows) {
            self.push(&truncate(line.trim_end(), WIDTH, '…'));
        }
    }

    /// Adds a table whose last column is wrapped, so that nothing is cut.
    pub fn wrapped_table(&mut self, aligns: &[ColumnAlign], rows: &[Vec<String>]) {
        let (last_cells, before): (Vec<String>, Vec<Vec<String>>) = rows
            .iter()
            .filter_map(|row| row.split_last())
            .map(|(last, before)| (last.clone(), before.to_vec()))
            .unzip();
        let aligns = aligns.split_last().map_or(aligns, |(_, before)| before);
        for (lead, last_cell) in align_columns(aligns, &before).iter().zip(last_cells) {
            if lead.width() + LAST_CELL_MIN <= WIDTH {
                self.hanging(&format!("{lead}  "), &last_cell);
            } else {
                self.paragraph(lead);
                self.hanging(&" ".repeat(WIDTH - LAST_CELL_MIN * 3), &last_cell);
            }
        }
    }
}

/// Returns each row as one line, with aligned columns.
fn align_columns(aligns: &[ColumnAlign], rows: &[Vec<String>]) -> Vec<String> {
    let rows: Vec<Vec<String>> = rows
        .iter()
        .map(|row| {
            row.iter()
                .map(|line| clean::line(line).to_string())
                .collect()
        })
        .collect();
    let mut lines = vec![String::new(); rows.len()];
    for (index, align) in aligns.iter().enumerate() {
        let cells = rows.iter().filter_map(|row| row.get(index));
        let width = cells.map(|cell| cell.width()).max().unwrap_or(0);
        for (line, row) in lines.iter_mut().zip(&rows) {
            let Some(cell) = row.get(index) else {
                continue;
            };
            let pad = " ".repeat(width - cell.width());
            match align {
                ColumnAlign::Left => line.extend(["  ", cell, &pad]),
                ColumnAlign::Right => line.extend(["  ", &pad, cell]),
            }
        }
    }
    lines
}

/// Quotes a command for a shell.
pub fn shell_command(words: &[&str]) -> String {
    let quoted: Vec<_> = words
        .iter()
        .map(|word| shlex::try_quote(word).unwrap_or("''".into()))
        .collect();
    clean::line(quoted.join(" ")).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_text_fits_the_page_width_and_wrapping_loses_nothing() {
        let mut page = TextPage::default();
        let long = "x".repeat(200);
        page.field(
            "sha256",
            &format!(
                "a few words and {long} and more words than fit into what is left of the line"
            ),
        );
        page.line(&long);
        page.table(
            &[ColumnAlign::Right, ColumnAlign::Left],
            &[
                vec!["1".to_owned(), long.clone()],
                vec!["22".to_owned(), "\u{1b}[31mred".to_owned()],
            ],
        );
        assert!(
            page.text().lines().all(|line| line.width() <= WIDTH),
            "{}",
            page.text()
        );
        assert_eq!(page.text().matches('x').count(), 200 + 79 + 73);
        assert!(page.text().ends_with("  22  red\n"), "{}", page.text());
        let mut page = TextPage::default();
        let words = "a long cell keeps all its words, and continues on as many lines as it needs below itself";
        for name in ["kind", &long] {
            let before = page.text().len();
            page.wrapped_table(
                &[ColumnAlign::Left, ColumnAlign::Left],
                &[vec![name.to_owned(), words.to_owned()]],
            );
            let printed = page
                .text()
                .split_at(before)
                .1
                .split_whitespace()
                .collect::<Vec<_>>()
                .join(" ");
            assert!(printed.ends_with(words), "{printed}");
        }
        assert!(
            page.text().lines().all(|line| line.width() <= WIDTH),
            "{}",
            page.text()
        );
    }
}
