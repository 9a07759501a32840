//! Makes texts from hosts and files safe for terminals and reports.
//!
//! Escape sequences are removed, and tabs become spaces. Other characters that control a terminal, or hide or reorder
//! text, become visible, and so do invalid bytes.

use unicode_width::UnicodeWidthChar as _;

/// Columns between tab stops.
const TAB_WIDTH: usize = 8;

/// Sanitizes a text as one line. Line ends inside it become spaces.
pub fn line(text: impl AsRef<[u8]>) -> ShownLine {
    let bytes = trim_line_end(text.as_ref());
    let mut out = LineBuilder {
        text: String::with_capacity(bytes.len()),
        columns: 0,
    };
    for chunk in bytes.utf8_chunks() {
        out.push_text(chunk.valid());
        for byte in chunk.invalid() {
            out.push_ascii(&format!("\\x{byte:02x}"));
        }
    }
    ShownLine(out.text)
}

/// Sanitizes a text with several lines. Line ends and tabs stay.
pub fn text(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for raw_line in text.split_inclusive('\n') {
        for (index, part) in raw_line
            .trim_end_matches(['\n', '\r'])
            .split('\t')
            .enumerate()
        {
            out.extend((index > 0).then_some('\t'));
            out.push_str(&line(part).0);
        }
        out.extend(raw_line.ends_with('\n').then_some('\n'));
    }
    out
}

/// A cleaned line, for a page. It is no `str` and cannot be serialized, so it cannot be an output, a path or an argument.
/// [`exact_lines`] is for those.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShownLine(String);

impl ShownLine {
    pub fn is_blank(&self) -> bool {
        self.0.trim().is_empty()
    }

    pub fn contains(&self, words: &str) -> bool {
        self.0.contains(words)
    }

    #[must_use]
    pub fn trimmed(&self) -> Self {
        Self(self.0.trim().to_owned())
    }
}

impl std::fmt::Display for ShownLine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(&self.0)
    }
}

/// Splits a program's output into lines, and changes nothing but invalid bytes.
pub fn exact_lines(bytes: &[u8]) -> Vec<String> {
    String::from_utf8_lossy(bytes)
        .lines()
        .map(str::to_owned)
        .collect()
}

/// Sanitizes a text and splits it into lines, at most `limit`.
pub fn lines(text: impl AsRef<[u8]>, limit: usize) -> Vec<ShownLine> {
    let bytes = text.as_ref();
    if bytes.is_empty() {
        return Vec::new();
    }
    let trimmed = bytes.strip_suffix(b"\n").unwrap_or(bytes);
    trimmed
        .split(|byte| *byte == b'\n')
        .take(limit)
        .map(line)
        .collect()
}

/// Returns true for characters that are invisible, reorder text, or break lines unexpectedly.
pub fn is_hidden(char: char) -> bool {
    matches!(char,
        '\u{ad}' | '\u{34f}' | '\u{61c}' | '\u{115f}' | '\u{1160}' | '\u{17b4}' | '\u{17b5}' | '\u{180b}'..='\u{180f}'
        | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{3164}' | '\u{fe00}'..='\u{fe0f}'
        | '\u{feff}' | '\u{ffa0}' | '\u{fff0}'..='\u{fffb}' | '\u{1bca0}'..='\u{1bca3}' | '\u{1d173}'..='\u{1d17a}'
        | '\u{e0000}'..='\u{e0fff}')
}

/// Removes user and password from an address such as `zk://user:password@host`.
pub fn without_user(line: &str) -> String {
    let mut parts = line.split("://");
    let mut redacted = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let end = part.find([' ', '/', '"', '\'']).unwrap_or(part.len());
        let at = part.get(..end).and_then(|address| address.rfind('@'));
        redacted.push_str("://");
        redacted.push_str(&at.map_or_else(
            || part.to_owned(),
            |at| format!("***{}", part.get(at..).unwrap_or_default()),
        ));
    }
    redacted
}

fn trim_line_end(mut bytes: &[u8]) -> &[u8] {
    while let [before @ .., b'\n' | b'\r'] = bytes {
        bytes = before;
    }
    bytes
}

/// Builds a line, and counts its columns for the tab stops.
struct LineBuilder {
    text: String,
    columns: usize,
}

impl LineBuilder {
    fn push_text(&mut self, text: &str) {
        if text.bytes().all(|byte| matches!(byte, b' '..=b'~')) {
            return self.push_ascii(text);
        }
        let mut rest = text;
        while let Some(char) = rest.chars().next() {
            if let Some(after) = strip_escape_sequence(rest) {
                rest = after;
                continue;
            }
            rest = rest.get(char.len_utf8()..).unwrap_or_default();
            match char {
                '\t' => self.push_ascii(&" ".repeat(TAB_WIDTH - self.columns % TAB_WIDTH)),
                '\n' => self.push_ascii(" "),
                '\r' if rest.starts_with('\n') => {}
                '\0'..='\u{1f}' | '\u{7f}' => {
                    // In the usual notation: `^[` for escape, `^?` for delete.
                    let letter = char::from_u32(u32::from(char) ^ 0x40).unwrap_or('?');
                    self.push_ascii(&format!("^{letter}"));
                }
                _ if char.is_control() || is_hidden(char) => {
                    self.push_ascii(&format!("<{:04x}>", u32::from(char)));
                }
                _ => {
                    self.text.push(char);
                    self.columns += char.width().unwrap_or(0);
                }
            }
        }
    }

    /// Adds characters that are one column wide.
    fn push_ascii(&mut self, text: &str) {
        self.text.push_str(text);
        self.columns += text.len();
    }
}

/// Returns the text after the escape sequence at its start. An unfinished sequence does not count, because it would hide the
/// text after it.
fn strip_escape_sequence(text: &str) -> Option<&str> {
    let mut rest = text.chars();
    match rest.next()? {
        '\u{1b}' => {}
        '\u{9b}' => return strip_control_sequence(rest.as_str()),
        '\u{90}' | '\u{98}' | '\u{9d}' | '\u{9e}' | '\u{9f}' => {
            return strip_control_string(rest.as_str());
        }
        _ => return None,
    }
    match rest.next()? {
        '[' => strip_control_sequence(rest.as_str()),
        ']' | 'P' | 'X' | '^' | '_' => strip_control_string(rest.as_str()),
        // Two characters, some with others between them (`ESC ( B`).
        ' '..='/' => strip_char_in(
            rest.as_str()
                .trim_start_matches(|char| matches!(char, ' '..='/')),
            '0'..='~',
        ),
        '0'..='~' => Some(rest.as_str()),
        _ => None,
    }
}

/// Parameters, then one final character (ECMA-48, control sequences).
fn strip_control_sequence(text: &str) -> Option<&str> {
    strip_char_in(
        text.trim_start_matches(|char| matches!(char, ' '..='?')),
        '@'..='~',
    )
}

fn strip_char_in(text: &str, range: std::ops::RangeInclusive<char>) -> Option<&str> {
    text.strip_prefix(|char| range.contains(&char))
}

/// Ends with BEL or the string terminator. Another escape character ends it too, and starts a new sequence.
fn strip_control_string(text: &str) -> Option<&str> {
    let end = text.find(|char: char| char.is_control() && !matches!(char, '\u{8}'..='\u{d}'))?;
    let rest = text.get(end..)?;
    match rest
        .strip_prefix("\u{1b}\\")
        .or_else(|| rest.strip_prefix(['\u{7}', '\u{9c}']))
    {
        Some(after) => Some(after),
        None => rest.starts_with('\u{1b}').then_some(rest),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hostile_lines_become_plain() {
        let cases: &[(&[u8], &str)] = &[
            (b"plain\n", "plain"),
            (b"plain\r\n", "plain"),
            (b"one\ntwo\r\nthree", "one two three"),
            (b"\x1b[31mred\x1b[0m", "red"),
            (b"\x1b]0;title\x07after", "after"),
            (b"\x1b]52;c;ZXZpbA==\x1b\\after", "after"),
            (b"\x1b]0;title\x1b[31mred", "red"),
            (b"a\tb", "a       b"),
            (b"12345678\tb", "12345678        b"),
            ("漢字\tb".as_bytes(), "漢字    b"),
            (b"10%\r20%", "10%^M20%"),
            (b"bell\x07\x00\x7f", "bell^G^@^?"),
            (b"\xff\xfe!", "\\xff\\xfe!"),
            ("\u{202e}evil".as_bytes(), "<202e>evil"),
            ("ja\u{200b}va \u{e0041}".as_bytes(), "ja<200b>va <e0041>"),
            ("\u{9b}31mred".as_bytes(), "red"),
            (b"\x1b(Bascii", "ascii"),
            ("żółw 漢字 e\u{301}".as_bytes(), "żółw 漢字 e\u{301}"),
            // An unfinished sequence does not hide the text after it.
            (b"\x1b", "^["),
            (b"\x1b[999", "^[[999"),
            (b"\x1b]0;all is lost", "^[]0;all is lost"),
            ("\u{9d}all is lost".as_bytes(), "<009d>all is lost"),
        ];
        for (bytes, expected) in cases {
            assert_eq!(&line(bytes).0, expected, "{bytes:?}");
        }
        for (input, expected) in [
            ("", ""),
            ("a\n\n  b\tc\n", "a\n\n  b\tc\n"),
            ("no end", "no end"),
            ("we\u{1b}[31mst\u{202e}\r\nb\u{7}\r", "west<202e>\nb^G"),
        ] {
            assert_eq!(text(input), expected);
        }
        let lines = |text, limit| {
            lines(text, limit)
                .iter()
                .map(ShownLine::to_string)
                .collect::<Vec<_>>()
        };
        assert_eq!(lines("a\u{1b}[1m\n\nb\r\n", 9), ["a", "", "b"]);
        assert_eq!(lines("a\nb", 1), ["a"]);
        assert_eq!(lines("", 1), Vec::<String>::new());
    }

    proptest::proptest! {
        #[test]
        fn no_control_character_is_left(bytes in proptest::collection::vec(proptest::num::u8::ANY, 0..200)) {
            proptest::prop_assert!(!line(&bytes).0.chars().any(|char| char.is_control() || is_hidden(char)));
        }

        #[test]
        fn no_part_of_an_escape_sequence_is_left(text in "[\u{1b}\u{9b}\u{9d}\u{9c}\u{7}\\\\\\[\\]0-9;mA \u{202e}\u{feff}]{0,60}") {
            let clean = line(&text).0;
            proptest::prop_assert!(!clean.chars().any(|char| char.is_control() || is_hidden(char)));
            proptest::prop_assert_eq!(line(&clean).0, clean.clone());
        }
    }
}
