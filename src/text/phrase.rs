//! Reads what people type or paste: answers and phrases.

use std::borrow::Cow;

use super::clean::is_hidden;

/// Replaces characters that only web pages and word processors use: every space becomes a normal one, and invisible
/// characters are removed. Tabs and line ends stay.
pub fn normalize(text: &str) -> Cow<'_, str> {
    if !text.chars().any(is_unusual) {
        return Cow::Borrowed(text);
    }
    Cow::Owned(text.chars().filter_map(keyboard_char).collect())
}

fn keyboard_char(char: char) -> Option<char> {
    match char {
        NO_BREAK_HYPHEN => Some('-'),
        _ if is_hidden(char) => None,
        _ if is_unusual(char) => Some(' '),
        _ => Some(char),
    }
}

const NO_BREAK_HYPHEN: char = '\u{2011}';

fn is_unusual(char: char) -> bool {
    !char.is_ascii() && (char == NO_BREAK_HYPHEN || is_hidden(char) || char.is_whitespace())
}

/// Returns whether two phrases look the same. All kinds of spaces are equal, and invisible characters are ignored.
/// Upper and lower case are different.
pub fn is_same(typed: &str, expected: &str) -> bool {
    comparable(typed) == comparable(expected)
}

fn comparable(text: &str) -> String {
    normalize(text)
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pasted_text_is_normalized() {
        assert_eq!(normalize("go\u{a0}on\u{200b}\n\tü"), "go on\n\tü");
    }

    #[test]
    fn phrases_that_look_the_same_are_equal() {
        for (typed, same) in [
            ("stop west-1", true),
            ("stop\u{a0}west-1", true),
            (" stop \t west-1\r\n", true),
            ("stop\u{202f}west\u{2011}1\u{200b}", true),
            ("Stop west-1", false),
            ("stopwest-1", false),
            ("stop west-2", false),
            ("", false),
        ] {
            assert_eq!(is_same(typed, "stop west-1"), same, "{typed:?}");
        }
    }
}
