//! Breaks texts into lines, by their width in columns.

use textwrap::{
    core::{Word, break_words},
    wrap_algorithms::wrap_first_fit,
};
use unicode_truncate::UnicodeTruncateStr as _;
use unicode_width::UnicodeWidthStr as _;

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
        let (fitting, _) = line.unicode_truncate(width.saturating_sub(1));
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
    let mut words = Vec::new();
    for part in text.split_inclusive(' ') {
        let width = if words.is_empty() {
            first_width
        } else {
            other_width
        };
        let word = Word::from(part);
        if word.word.width() <= width {
            words.push(word);
            continue;
        }
        // A very long path or list is broken after one of its separators.
        let pieces = part.split_inclusive(|char| BREAK_CHARS.contains(char));
        let mut pieces = break_words(pieces.map(Word::from), width);
        if let Some(first) = pieces.first_mut() {
            // A piece needs room for its penalty, so the word begins on a new line.
            first.penalty = part;
        }
        words.extend(pieces);
    }
    let mut lines = Vec::new();
    for line in wrap_first_fit(&words, &[first_width as f64, other_width as f64]) {
        let text: String = line
            .iter()
            .flat_map(|word| [word.word, word.whitespace])
            .collect();
        lines.push(text.trim_end().to_owned());
    }
    lines
}

/// Returns the start of a clean text that fits into `width`, with `ellipsis` if it was cut.
pub fn truncate(text: &str, width: usize, ellipsis: char) -> String {
    if text.width() <= width {
        return text.to_owned();
    }
    let mut out = text.unicode_truncate(width.saturating_sub(1)).0.to_owned();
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
    if width == 0 {
        return String::new();
    }
    let (kept, _) = text.unicode_truncate_start(width - 1);
    format!("{ellipsis}{kept}")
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
