//! Breaks texts into lines, by their width in columns.

use unicode_width::{UnicodeWidthChar as _, UnicodeWidthStr as _};

/// A word that is longer than a line can be broken after one of these characters.
const BREAK_CHARS: &str = "/,;:=&?_-";

/// Breaks a clean text into lines of at most `width` columns. Words are broken only if they do not fit on a line.
pub fn wrap(text: &str, width: usize) -> Vec<String> {
    text.split('\n')
        .flat_map(|paragraph| wrap_paragraph(paragraph, width, width))
        .collect()
}

/// Like [`wrap`], with one prefix for the first line and another for the others. White space is collapsed.
pub fn wrap_hanging(
    first_prefix: &str,
    other_prefix: &str,
    text: &str,
    width: usize,
) -> Vec<String> {
    let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
    let first_width = width.saturating_sub(first_prefix.width());
    let other_width = width.saturating_sub(other_prefix.width());
    let mut lines = wrap_paragraph(&words, first_width, other_width);
    for (index, line) in lines.iter_mut().enumerate() {
        line.insert_str(
            0,
            if index == 0 {
                first_prefix
            } else {
                other_prefix
            },
        );
        line.truncate(line.trim_end().len());
    }
    lines
}

/// Cuts a clean line of code into pieces that together are exactly that line. Each but the last leaves a column for a
/// mark, and does not end with a backslash, which would cancel it.
pub fn break_code(mut line: &str, first_width: usize, other_width: usize) -> Vec<&str> {
    let (mut pieces, mut width) = (Vec::new(), first_width);
    while line.width() > width {
        let fitting: String = take_fitting(line.chars(), width).into_iter().collect();
        let ends = [
            fitting
                .rfind(' ')
                .map(|at| at + 1)
                .filter(|end| end * 2 > fitting.len()),
            Some(fitting.trim_end_matches('\\').len()),
            Some(fitting.len() / 2 * 2),
            line.chars().next().map(char::len_utf8),
        ];
        let (piece, rest) = line.split_at(
            ends.into_iter()
                .flatten()
                .find(|end| *end > 0)
                .unwrap_or(line.len()),
        );
        pieces.push(piece);
        (line, width) = (rest, other_width);
    }
    pieces.push(line);
    pieces
}

/// Breaks one paragraph, with different widths for the first line and the others.
fn wrap_paragraph(text: &str, first_width: usize, other_width: usize) -> Vec<String> {
    let mut paragraph = Paragraph {
        lines: Vec::new(),
        line: String::new(),
        used: 0,
        width: first_width.max(1),
        next_width: other_width.max(1),
    };
    for part in text.split_inclusive(' ') {
        let word = part.trim_end_matches(' ');
        paragraph.break_unless_fits(word.width());
        // A very long path or list is broken after one of its separators.
        let fits = paragraph.used + word.width() <= paragraph.width;
        for piece in word.split_inclusive(|char: char| !fits && BREAK_CHARS.contains(char)) {
            paragraph.break_unless_fits(piece.width());
            for char in piece.chars() {
                let columns = char.width().unwrap_or(0);
                paragraph.break_unless_fits(columns);
                paragraph.line.push(char);
                paragraph.used += columns;
            }
        }
        let blanks = part.len() - word.len();
        paragraph.line.push_str(&" ".repeat(blanks));
        paragraph.used += blanks;
    }
    paragraph.end_line();
    paragraph.lines
}

/// A paragraph that is being broken into lines.
struct Paragraph {
    lines: Vec<String>,
    /// The current line, and how many columns it uses.
    line: String,
    used: usize,
    /// Width of the current line.
    width: usize,
    /// Width of the lines after the first.
    next_width: usize,
}

impl Paragraph {
    /// Starts a new line if this many columns do not fit on the current one.
    fn break_unless_fits(&mut self, columns: usize) {
        if self.used > 0 && self.used + columns > self.width {
            self.end_line();
        }
    }

    fn end_line(&mut self) {
        let line = std::mem::take(&mut self.line);
        self.lines.push(line.trim_end().to_owned());
        (self.width, self.used) = (self.next_width, 0);
    }
}

/// Returns the start of a clean text that fits into `width`, with `ellipsis` if it was cut.
pub fn truncate(text: &str, width: usize, ellipsis: char) -> String {
    if text.width() <= width {
        return text.to_owned();
    }
    let mut out: String = take_fitting(text.chars(), width).into_iter().collect();
    // Do not cut inside a word if the whole words before it fill half of the width.
    let in_word = !text
        .get(out.len()..)
        .is_some_and(|rest| rest.starts_with(' '));
    let word_end = out.rfind(' ').filter(|end| {
        in_word
            && out
                .get(..*end)
                .is_some_and(|kept| kept.width() * 2 >= width)
    });
    out.truncate(word_end.unwrap_or(out.len()));
    out.extend((width > 0).then_some(ellipsis));
    out
}

/// Returns the end of a clean text that fits, after `ellipsis`. For a path, the name at the end matters most.
pub fn truncate_start(text: &str, width: usize, ellipsis: char) -> String {
    if text.width() <= width {
        return text.to_owned();
    }
    let kept = take_fitting(text.chars().rev(), width);
    (width > 0)
        .then_some(ellipsis)
        .into_iter()
        .chain(kept.into_iter().rev())
        .collect()
}

/// Returns the first characters that fit and leave a column for the ellipsis.
fn take_fitting(chars: impl Iterator<Item = char>, width: usize) -> Vec<char> {
    let mut used = 1;
    chars
        .take_while(|char| {
            used += char.width().unwrap_or(0);
            used <= width
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_break_between_words() {
        for (text, width, lines) in [
            ("one two three", 7, vec!["one two", "three"]),
            ("one two three", 5, vec!["one", "two", "three"]),
            ("a\n\nb", 5, vec!["a", "", "b"]),
            ("  in two", 5, vec!["  in", "two"]),
            ("a abcdefgh b", 4, vec!["a", "abcd", "efgh", "b"]),
            ("漢字漢字 x", 5, vec!["漢字", "漢字", "x"]),
            ("at /var/log/x.log", 9, vec!["at", "/var/log/", "x.log"]),
            ("", 5, vec![""]),
            ("ab", 0, vec!["a", "b"]),
        ] {
            assert_eq!(wrap(text, width), lines, "{text}");
        }
    }

    #[test]
    fn continuation_lines_get_a_hanging_indent() {
        for (text, lines) in [
            ("one two  three", vec!["- one two", "    three"]),
            ("one", vec!["- one"]),
            ("", vec!["-"]),
            ("a abcdefgh b", vec!["- a", "    abcde", "    fgh b"]),
        ] {
            assert_eq!(wrap_hanging("- ", "    ", text, 9), lines, "{text}");
        }
    }

    #[test]
    fn truncated_text_has_an_ellipsis() {
        for (text, width, front, back) in [
            ("abcdef", 4, "abc…", "…def"),
            ("abcd", 4, "abcd", "abcd"),
            ("one two three", 10, "one two…", "…two three"),
            ("漢字漢", 4, "漢…", "…漢"),
            ("ab", 1, "…", "…"),
            ("ab", 0, "", ""),
        ] {
            assert_eq!(
                (truncate(text, width, '…'), truncate_start(text, width, '…')),
                (front.to_owned(), back.to_owned())
            );
        }
    }

    proptest::proptest! {
        #[test]
        fn wrapping_keeps_the_width_and_every_letter(text in "[a-d漢 ]{0,80}", width in 2usize..20) {
            let lines = wrap(&text, width);
            proptest::prop_assert!(lines.iter().all(|line| line.width() <= width), "{lines:?}");
            let letters = |text: &str| text.chars().filter(|char| *char != ' ').collect::<String>();
            proptest::prop_assert_eq!(letters(&lines.concat()), letters(&text));
        }
    }
}
