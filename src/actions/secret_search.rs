//! Finds a secret in the output of programs, in every form: as it is, URL-encoded, quoted for JSON or a shell,
//! in Base64, and split over two lines.
//!
//! The text is decoded while it is compared: each character of the secret may be written in any of these ways.
//! So mixtures and double encodings are found too.

use std::borrow::Cow;

use super::secret_notations::{Decoded, match_notations, match_skippable};

/// Replacement for a secret.
pub const REDACTED: &str = "***";
/// Shorter secrets are not removed: they would match everywhere and make the journal useless.
const CHARS_MIN: usize = 3;
/// Shorter secrets are only removed if they are separate words.
const ANYWHERE_CHARS_MIN: usize = 4;
/// If a secret has several lines, single lines with at least this many characters are also removed.
const LINE_CHARS_MIN: usize = 12;
/// Minimum number of characters between two line breaks inside a secret. Shorter lines are a list, not wrapped
/// text.
const WRAP_WIDTH_MIN: usize = 16;
/// Shorter forms are only searched within one line, because short words often match by chance.
const WRAPPED_CHARS_MIN: usize = 6;
/// Number of matching characters at the end of a line from which on the line is held back, until the next one
/// shows whether the secret continues.
const CHARS_BEFORE_WRAP_MIN: usize = 2;
/// Minimum number of characters that count as the rest of a secret whose beginning is missing.
const REST_MIN: usize = 4;

/// One character of a pattern.
#[derive(Clone, Copy, PartialEq)]
enum PatternChar {
    /// This character in any notation.
    Char(char),
    /// A Base64 character with these bits where the mask is set. The other bits belong to text next to the
    /// secret.
    Base64 { mask: u8, bits: u8 },
}

impl PatternChar {
    fn matches(self, char: char) -> bool {
        match self {
            Self::Char(expected) => char == expected,
            Self::Base64 { mask, bits } => {
                base64_bits(char).is_some_and(|value| value & mask == bits)
            }
        }
    }
}

/// Returns the value of a Base64 character, in the standard or the URL alphabet.
fn base64_bits(char: char) -> Option<u8> {
    let byte = u8::try_from(char).ok()?;
    Some(match byte {
        b'A'..=b'Z' => byte - b'A',
        b'a'..=b'z' => byte - b'a' + 26,
        b'0'..=b'9' => byte - b'0' + 52,
        b'+' | b'-' => 62,
        b'/' | b'_' => 63,
        _ => return None,
    })
}

/// A secret as text, or in one of its three Base64 forms.
#[derive(Clone, PartialEq)]
struct SecretPattern {
    units: Vec<PatternChar>,
    /// Whether it only matches without letters or digits next to it.
    whole_word_only: bool,
}

/// All patterns to search for.
#[derive(Clone, Default)]
pub struct SecretMatcher {
    patterns: Vec<SecretPattern>,
    /// For every pair of bytes, whether a match can begin with it. Most of a text is skipped this way.
    pairs: Vec<bool>,
}

/// Returns whether a byte may begin an encoded character or may be skipped.
fn is_special(byte: u8) -> bool {
    matches!(
        byte,
        b'%' | b'\\' | b'&' | b'+' | b'\'' | b'\r' | b'\n' | 0x1b
    )
}

impl SecretMatcher {
    /// Returns the text without secrets, or `None` if it has none.
    pub fn redact_text(&self, text: &str) -> Option<String> {
        match self.redact(text.as_bytes(), false, true).text {
            Cow::Owned(bytes) => Some(String::from_utf8_lossy(&bytes).into_owned()),
            Cow::Borrowed(_) => None,
        }
    }

    /// Adds a secret; earlier ones remain.
    pub fn add(&mut self, secret: &str) {
        if secret.chars().count() < CHARS_MIN {
            return;
        }
        // A shell removes spaces around the output of a command.
        if secret.trim() != secret {
            self.add(secret.trim());
        }
        self.insert(SecretPattern::plain(secret));
        for before in 0..3 {
            self.insert(SecretPattern {
                units: base64_pattern(secret.as_bytes(), before),
                whole_word_only: false,
            });
        }
        for line in secret
            .lines()
            .filter(|line| *line != secret && line.chars().count() >= LINE_CHARS_MIN)
        {
            self.insert(SecretPattern::plain(line));
        }
    }

    fn insert(&mut self, pattern: SecretPattern) {
        if self.patterns.contains(&pattern) {
            return;
        }
        self.pairs.resize(1 << 16, false);
        for first in (0..=u8::MAX).filter(|first| may_begin(pattern.units.first(), *first)) {
            let is_plain = first.is_ascii() && !is_special(first);
            for second in
                (0..=u8::MAX).filter(|second| !is_plain || may_begin(pattern.units.get(1), *second))
            {
                if let Some(may_begin) = self.pairs.get_mut(pair_index(first, second)) {
                    *may_begin = true;
                }
            }
        }
        self.patterns.push(pattern);
    }

    /// Removes secrets from a text. Unless the text `is_last`, a possible beginning of a secret is left for
    /// the next call.
    pub fn redact<'a>(&self, text: &'a [u8], in_line: bool, is_last: bool) -> Redacted<'a> {
        let mut out: Option<Vec<u8>> = None;
        let (mut from, mut at) = (0, 0);
        let mut pending_from = text.len();
        while at < text.len() && !self.patterns.is_empty() {
            let begins_line = at
                .checked_sub(1)
                .map_or(!in_line, |before| text.get(before) == Some(&b'\n'));
            let result = if begins_line || self.may_begin(text, at) {
                self.match_at(text, at, begins_line)
            } else {
                NO_MATCH
            };
            match result {
                SecretMatch {
                    is_incomplete: true,
                    ..
                } if !is_last => {
                    pending_from = at;
                    break;
                }
                SecretMatch { end: Some(end), .. } => {
                    let out = out.get_or_insert_default();
                    out.extend_from_slice(text.get(from..at).unwrap_or_default());
                    out.extend_from_slice(REDACTED.as_bytes());
                    (from, at) = (end, end);
                }
                SecretMatch { end: None, .. } => at += 1,
            }
        }
        let rest = text.get(from..pending_from).unwrap_or_default();
        let text = match out {
            Some(mut out) => {
                out.extend_from_slice(rest);
                Cow::Owned(out)
            }
            None => Cow::Borrowed(rest),
        };
        Redacted { text, pending_from }
    }

    fn may_begin(&self, text: &[u8], at: usize) -> bool {
        match text.get(at..) {
            Some([first, second, ..]) => self
                .pairs
                .get(pair_index(*first, *second))
                .copied()
                .unwrap_or(true),
            _ => true,
        }
    }

    fn match_at(&self, text: &[u8], at: usize, begins_line: bool) -> SecretMatch {
        let mut result = NO_MATCH;
        for pattern in &self.patterns {
            let full = pattern.match_all(text, at);
            let rest = if begins_line {
                pattern.match_after_wrap(text, at)
            } else {
                NO_MATCH
            };
            result = SecretMatch {
                end: result.end.max(full.end).max(rest.end),
                is_incomplete: result.is_incomplete || full.is_incomplete || rest.is_incomplete,
            };
        }
        result
    }

    /// Returns where the text continues after a secret whose beginning was cut off.
    pub fn truncated_secret_end(&self, text: &[u8]) -> usize {
        let ends = self.patterns.iter().flat_map(|pattern| {
            let skipped = 1..pattern.units.len().saturating_sub(REST_MIN);
            skipped.filter_map(|skipped| pattern.match_from(text, 0, skipped).end)
        });
        ends.max().unwrap_or(0)
    }
}

/// Returns the index of a pair of bytes.
fn pair_index(first: u8, second: u8) -> usize {
    (usize::from(first) << 8) | usize::from(second)
}

fn is_letter(text: &[u8], at: usize) -> bool {
    text.get(at)
        .is_some_and(|byte| byte.is_ascii_alphanumeric() || !byte.is_ascii())
}

/// Returns whether this byte may be the first one of a character, or of another notation of it.
fn may_begin(unit: Option<&PatternChar>, byte: u8) -> bool {
    is_special(byte)
        || match unit {
            Some(PatternChar::Char(char)) => {
                char.encode_utf8(&mut [0; 4]).as_bytes().first() == Some(&byte)
            }
            Some(base64) => base64.matches(char::from(byte)),
            None => true,
        }
}

/// Returns the Base64 form of a secret that begins `before` bytes (modulo 3) after the start of the encoded
/// text.
fn base64_pattern(secret: &[u8], before: usize) -> Vec<PatternChar> {
    let bits = std::iter::repeat_n(None, before * 8).chain(
        secret
            .iter()
            .flat_map(|byte| (0..8).rev().map(move |at| Some((byte >> at) & 1))),
    );
    let bits: Vec<Option<u8>> = bits.collect();
    let all = bits.chunks(6).map(|six| {
        let (mut mask, mut value) = (0, 0);
        for at in 0..6 {
            let bit = six.get(at).copied().flatten();
            mask = (mask << 1) | u8::from(bit.is_some());
            value = (value << 1) | bit.unwrap_or(0);
        }
        PatternChar::Base64 { mask, bits: value }
    });
    all.skip_while(|unit| matches!(unit, PatternChar::Base64 { mask: 0, .. }))
        .collect()
}

/// The result of a comparison at one position.
#[derive(Clone, Copy)]
struct SecretMatch {
    /// End of the match, if there is one.
    end: Option<usize>,
    /// Whether the text ends too early to decide.
    is_incomplete: bool,
}

const NO_MATCH: SecretMatch = SecretMatch {
    end: None,
    is_incomplete: false,
};

/// A position in a text, and the number of the pattern's character at the last skipped line break.
type Position = (usize, Option<usize>);

fn add_position(positions: &mut Vec<Position>, position: Position) {
    if !positions.iter().any(|(known, _)| *known == position.0) {
        positions.push(position);
    }
}

impl SecretPattern {
    fn plain(text: &str) -> Self {
        Self {
            units: text.chars().map(PatternChar::Char).collect(),
            whole_word_only: text.chars().count() < ANYWHERE_CHARS_MIN,
        }
    }

    fn may_wrap(&self) -> bool {
        self.units.len() >= WRAPPED_CHARS_MIN
    }

    /// Compares the pattern without its first `skipped` characters at a position.
    fn match_from(&self, text: &[u8], start: usize, skipped: usize) -> SecretMatch {
        let mut result = NO_MATCH;
        let mut positions: Vec<Position> = vec![(start, None)];
        for (number, unit) in self.units.iter().enumerate().skip(skipped) {
            let mut next = Vec::new();
            let may_break = self.may_wrap() && number - skipped >= CHARS_BEFORE_WRAP_MIN;
            let mut at = 0;
            while let Some((position, broken)) = positions.get(at).copied() {
                at += 1;
                result.is_incomplete |=
                    match_notations(text, position, &|char| unit.matches(char), &mut |end| {
                        add_position(&mut next, (end, broken));
                    });
                match match_skippable(text, position) {
                    _ if number == skipped => {}
                    Decoded::Value(false, end) => add_position(&mut positions, (end, broken)),
                    Decoded::Value(true, end)
                        if may_break
                            && broken.is_none_or(|last| number - last >= WRAP_WIDTH_MIN) =>
                    {
                        add_position(&mut positions, (end, Some(number)));
                    }
                    Decoded::Incomplete => result.is_incomplete = true,
                    Decoded::Value(true, _) | Decoded::NoMatch => {}
                }
            }
            if next.is_empty() {
                return result;
            }
            positions = next;
        }
        result.end = positions.into_iter().map(|(end, _)| end).max();
        result
    }

    /// Compares the whole pattern at a position.
    fn match_all(&self, text: &[u8], start: usize) -> SecretMatch {
        let result = self.match_from(text, start, 0);
        if !self.whole_word_only {
            return result;
        }
        if start
            .checked_sub(1)
            .is_some_and(|before| is_letter(text, before))
        {
            return NO_MATCH;
        }
        let is_incomplete = result.is_incomplete || result.end == Some(text.len());
        SecretMatch {
            end: result.end.filter(|end| !is_letter(text, *end)),
            is_incomplete,
        }
    }

    /// Compares at the beginning of a line, if only the first character is on the line before.
    fn match_after_wrap(&self, text: &[u8], start: usize) -> SecretMatch {
        if self.may_wrap() {
            self.match_from(text, start, CHARS_BEFORE_WRAP_MIN - 1)
        } else {
            NO_MATCH
        }
    }
}

/// The result of removing secrets from a text.
pub struct Redacted<'a> {
    /// The text without secrets.
    pub text: Cow<'a, [u8]>,
    /// The start of a possible beginning of a secret; otherwise the length of the text.
    pub pending_from: usize,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn known(secrets: &[&str]) -> SecretMatcher {
        let mut known = SecretMatcher::default();
        secrets.iter().for_each(|secret| known.add(secret));
        known
    }

    fn shown(secret: &str, text: &str) -> String {
        String::from_utf8(
            known(&[secret])
                .redact(text.as_bytes(), false, true)
                .text
                .into_owned(),
        )
        .unwrap()
    }

    #[test]
    fn escaped_and_wrapped_secrets_are_redacted() {
        let at = "open@sesame/4711";
        let quote = r#"it's "a" \ $1"#;
        let accent = "caf\u{e9} \u{1f511}";
        for (secret, written) in [
            (at, at),
            (at, "open%40sesame%2F4711"),
            (at, "open%40sesame%2f4711"),
            (at, "open%40sesame/4711"),
            (at, "%6fpen%40%73esame%2F4711"),
            (at, "open%2540sesame%252F4711"),
            (at, r"open@sesame\/4711"),
            (at, r"open\@sesame\/4711"),
            (at, r"open\u0040sesame\u002f4711"),
            (at, r"open\x40sesame\x2F4711"),
            (at, r"open\100sesame\0574711"),
            (at, "open&#64;sesame&#x2f;4711"),
            (at, "open@ses\u{1b}[1;31mame/4711"),
            (at, "open@ses\name/4711"),
            (at, "op\nen@sesame/4711"),
            (at, "open@ses\r\n    ame/4711"),
            ("correct horse", "correct+horse"),
            ("correct horse", "correct%20horse"),
            ("correct horse", r"correct\ horse"),
            ("correct horse", "correct\n  horse"),
            (quote, r#"it's \"a\" \\ $1"#),
            (quote, r#"it's \\\"a\\\" \\\\ $1"#),
            (quote, r#"it'\''s "a" \ $1"#),
            (quote, r#"it'"'"'s "a" \ $1"#),
            (quote, r#"it\'s\ \"a\"\ \\\ \$1"#),
            (quote, r#"it''s "a" \ $1"#),
            (quote, r#"it's ""a"" \ $1"#),
            (quote, r"it&apos;s &quot;a&quot; \ $1"),
            (quote, "it%27s+%22a%22+%5C+%241"),
            (accent, accent),
            (accent, "caf%C3%A9%20%F0%9F%94%91"),
            (accent, r"caf\u00e9 \ud83d\udd11"),
            (accent, r"caf\u{e9} \u{1f511}"),
            (accent, r"caf\303\251\ \360\237\224\221"),
            ("one line\nand another", "one line\r\n  and another"),
            ("one line\nand another", r"one line\nand another"),
            (
                "a first line of it\nand the second of it",
                "and the second of it",
            ),
        ] {
            assert_eq!(
                shown(secret, &format!("<{written}> stays")),
                "<***> stays",
                "{secret}: {written}"
            );
        }
    }

    /// Encodes as base64, in lines of `width` characters.
    fn encoded(text: &str, is_for_urls: bool, width: usize) -> String {
        let alphabet: Vec<char> = ('A'..='Z').chain('a'..='z').chain('0'..='9').collect();
        let other = if is_for_urls { ['-', '_'] } else { ['+', '/'] };
        let mut out = String::new();
        for three in text.as_bytes().chunks(3) {
            let bits = three
                .iter()
                .fold(0_usize, |bits, byte| bits << 8 | usize::from(*byte))
                << (8 * (3 - three.len()));
            for at in 0..4 {
                let six = bits >> (18 - 6 * at) & 63;
                out.push(if at > three.len() {
                    '='
                } else {
                    alphabet
                        .get(six)
                        .copied()
                        .unwrap_or_else(|| other[six - 62])
                });
            }
        }
        let chars: Vec<char> = out.chars().collect();
        chars
            .chunks(width)
            .map(|line| line.iter().collect::<String>())
            .collect::<Vec<_>>()
            .join("\n")
    }

    #[test]
    fn a_secret_in_base64_is_redacted_at_any_offset() {
        for secret in [
            "hunter2",
            "open@sesame/4711",
            "\u{fb}\u{ff}\u{fe}?>~~",
            "pa55",
        ] {
            for user in [
                "",
                "a:",
                "ab:",
                "abc:",
                "someone.with.a.long.name@example.org:",
            ] {
                for after in ["", "\n", "@q", " and more"] {
                    for is_for_urls in [false, true] {
                        let whole = encoded(&format!("{user}{secret}{after}"), is_for_urls, 999);
                        let cleaned = shown(secret, &format!("Basic {whole}"));
                        assert!(
                            cleaned.contains(REDACTED),
                            "{secret} {user} {after}: {cleaned}"
                        );
                        let kept = cleaned.len() - "Basic ***".len();
                        let most = (user.len() + after.len()).div_ceil(3) * 4 + 4;
                        assert!(kept <= most, "{secret} {user} {after}: {cleaned}");
                    }
                }
            }
        }
        // A line break may be at any position.
        for width in WRAP_WIDTH_MIN..40 {
            let text = encoded("me:open@sesame/4711", false, width);
            let cleaned = shown("open@sesame/4711", &text);
            let left: String = cleaned.split(REDACTED).collect();
            assert!(left.len() < 12, "{width}: {text}: {cleaned}");
        }
    }

    #[test]
    fn text_that_only_resembles_a_secret_is_not_redacted() {
        for (secret, text) in [
            ("1", "exit code 1, 11 of 1"),
            ("ok", "ok, ok"),
            ("cat", "concatenated, bobcat, cat5"),
            ("hunter2", "hunter, Hunter2, hunter 2, hunter%"),
            ("1234", "12\n34\n"),
            ("12345678", "1\n2\n3\n4\n5\n6\n7\n8\n"),
            ("hunter2", "\\\\%%&&&&''\"\"++\u{1b}[\u{1b}\n\n"),
        ] {
            assert_eq!(shown(secret, text), text);
        }
        assert_eq!(shown("cat", "the cat, \"cat\""), "the ***, \"***\"");
    }

    /// No part of a secret leaks, at any chunk size.
    #[test]
    fn a_secret_is_redacted_across_buffer_boundaries() {
        let known = known(&["open@sesame/4711", "open", "7"]);
        let text = "a open%40sesame%2F4711 b\nb3BlbkBzZXNhbWUvNDcxMQ== o\npen@sesame/4711 open@ses\\u0061me/47119 c op";
        let whole = known.redact(text.as_bytes(), false, true).text.into_owned();
        assert_eq!(
            String::from_utf8_lossy(&whole),
            "a *** b\n***== o\n*** ***9 c op"
        );
        for size in 1..text.len() {
            let (mut out, mut open) = (Vec::new(), Vec::new());
            for part in text.as_bytes().chunks(size) {
                open.extend_from_slice(part);
                let cleaned = known.redact(&open, !matches!(out.last(), None | Some(b'\n')), false);
                out.extend_from_slice(&cleaned.text);
                open = open[cleaned.pending_from..].to_vec();
            }
            out.extend_from_slice(&known.redact(&open, true, true).text);
            assert_eq!(
                String::from_utf8_lossy(&out),
                String::from_utf8_lossy(&whole),
                "{size}"
            );
        }
    }
}
