//! Decodes the notations in which programs write a character: plain, in URLs, in HTML, and with backslashes.
//! Also skips what they put between two characters.

/// The result of decoding at a position of a text.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Decoded<T> {
    /// A value, and where it ends.
    Value(T, usize),
    /// The text ends too early to decide.
    Incomplete,
    /// Something else.
    NoMatch,
}

impl<T> Decoded<T> {
    /// Continues with the value and its end.
    fn and_then<U>(self, next: impl FnOnce(T, usize) -> Decoded<U>) -> Decoded<U> {
        match self {
            Self::Value(value, end) => next(value, end),
            Self::Incomplete => Decoded::Incomplete,
            Self::NoMatch => Decoded::NoMatch,
        }
    }

    /// Returns a decoded value; `None` means that the text is something else.
    fn from_option(value: Option<T>, end: usize) -> Self {
        value.map_or(Self::NoMatch, |value| Self::Value(value, end))
    }
}

/// Calls `on_match` with the end of every notation of an accepted character at this position. Returns whether the text
/// ends too early to decide.
pub fn match_notations(
    text: &[u8],
    at: usize,
    accepts: &dyn Fn(char) -> bool,
    on_match: &mut dyn FnMut(usize),
) -> bool {
    let Some(first) = text.get(at).copied() else {
        return true;
    };
    let mut is_incomplete = false;
    let mut emit = |part: Decoded<char>| match part {
        Decoded::Value(char, end) if accepts(char) => on_match(end),
        Decoded::Value(..) | Decoded::NoMatch => {}
        Decoded::Incomplete => is_incomplete = true,
    };
    if first.is_ascii() {
        emit(Decoded::Value(char::from(first), at + 1));
    } else {
        emit(decode_char(at, &|at| raw_byte(text, at)));
    }
    // A line may be wrapped at a space, and the next one may be indented.
    if let Decoded::Value(true, end) = match_skippable(text, at) {
        emit(Decoded::Value(' ', end));
        emit(Decoded::Value('\n', end));
    }
    match first {
        b'+' => emit(Decoded::Value(' ', at + 1)),
        b'%' => {
            (0..3).for_each(|depth| emit(decode_char(at, &|at| decode_percent(text, at, depth))));
        }
        b'&' => emit(decode_entity(text, at)),
        b'\\' => decode_backslash(text, at, &mut emit),
        b'\'' | b'"' | b'$' if accepts(char::from(first)) => {
            // Quotes within a shell's single quotes, in SQL, YAML and CSV, and in Compose files.
            for quoted in [&br"'\''"[..], b"'\"'\"'", &[first, first]] {
                emit(match_bytes(text, at, quoted, char::from(first)));
            }
        }
        _ => {}
    }
    is_incomplete
}

/// Matches a character that is written as these bytes.
fn match_bytes(text: &[u8], at: usize, bytes: &[u8], char: char) -> Decoded<char> {
    let rest = text.get(at..).unwrap_or_default();
    if rest.starts_with(bytes) {
        Decoded::Value(char, at + bytes.len())
    } else if bytes.starts_with(rest) {
        Decoded::Incomplete
    } else {
        Decoded::NoMatch
    }
}

/// Decodes a character whose bytes are all written in the same notation.
fn decode_char(start: usize, byte: &dyn Fn(usize) -> Decoded<u8>) -> Decoded<char> {
    let (mut bytes, mut at) = (Vec::with_capacity(4), start);
    loop {
        match byte(at) {
            Decoded::Value(byte, end) => {
                bytes.push(byte);
                at = end;
            }
            Decoded::Incomplete => return Decoded::Incomplete,
            Decoded::NoMatch => return Decoded::NoMatch,
        }
        match std::str::from_utf8(&bytes) {
            Ok(text) => {
                return Decoded::from_option(text.chars().next(), at);
            }
            Err(error) if error.error_len().is_none() => {}
            Err(_) => return Decoded::NoMatch,
        }
    }
}

fn raw_byte(text: &[u8], at: usize) -> Decoded<u8> {
    text.get(at)
        .map_or(Decoded::Incomplete, |byte| Decoded::Value(*byte, at + 1))
}

/// Parses a number with exactly this many digits.
fn parse_digits(text: &[u8], at: usize, digits: usize, radix: u32) -> Decoded<u32> {
    let rest = text.get(at..).unwrap_or_default();
    let candidate = rest.get(..digits).unwrap_or(rest);
    match std::str::from_utf8(candidate) {
        Ok(text)
            if candidate
                .iter()
                .all(|byte| char::from(*byte).is_digit(radix)) =>
        {
            match u32::from_str_radix(text, radix) {
                Ok(number) if candidate.len() == digits => Decoded::Value(number, at + digits),
                _ => Decoded::Incomplete,
            }
        }
        _ => Decoded::NoMatch,
    }
}

/// Decodes a byte that is written as a number after this prefix.
fn decode_numbered_byte(
    text: &[u8],
    at: usize,
    prefix: &[u8],
    digits: usize,
    radix: u32,
) -> Decoded<u8> {
    match_bytes(text, at, prefix, ' ')
        .and_then(|_, end| parse_digits(text, end, digits, radix))
        .and_then(|number, end| Decoded::from_option(u8::try_from(number).ok(), end))
}

/// Decodes a byte in a URL, whose percent sign was encoded again `depth` times.
fn decode_percent(text: &[u8], at: usize, depth: usize) -> Decoded<u8> {
    let sign = [&b"%"[..], &b"25".repeat(depth)].concat();
    decode_numbered_byte(text, at, &sign, 2, 16)
}

/// Decodes a character of HTML or XML.
fn decode_entity(text: &[u8], at: usize) -> Decoded<char> {
    const LONGEST: usize = 9;
    let rest = text.get(at..).unwrap_or_default();
    let rest = rest.get(..LONGEST).unwrap_or(rest);
    let Some(end) = rest.iter().position(|byte| *byte == b';') else {
        return if rest.len() < LONGEST {
            Decoded::Incomplete
        } else {
            Decoded::NoMatch
        };
    };
    let name = rest
        .get(1..end)
        .and_then(|name| std::str::from_utf8(name).ok())
        .unwrap_or_default();
    let char = match name {
        "amp" => Some('&'),
        "lt" => Some('<'),
        "gt" => Some('>'),
        "quot" => Some('"'),
        "apos" => Some('\''),
        _ => {
            let hex = name.strip_prefix("#x").or_else(|| name.strip_prefix("#X"));
            let number = hex.map(|hex| u32::from_str_radix(hex, 16).ok());
            number
                .unwrap_or_else(|| name.strip_prefix('#')?.parse().ok())
                .and_then(char::from_u32)
        }
    };
    Decoded::from_option(char, at + end + 1)
}

/// Decodes a character after backslashes, as in JSON, shells and programming languages. Nested texts have
/// several backslashes.
fn decode_backslash(text: &[u8], at: usize, emit: &mut dyn FnMut(Decoded<char>)) {
    let count = text
        .get(at..)
        .unwrap_or_default()
        .iter()
        .take_while(|byte| **byte == b'\\')
        .count();
    for length in [2, 4] {
        if count >= length {
            emit(Decoded::Value('\\', at + length));
        }
    }
    let after = at + count;
    let Some(letter) = text.get(after).copied() else {
        return emit(Decoded::Incomplete);
    };
    let slashes = text.get(at..after).unwrap_or_default();
    let control = match letter {
        b'n' => Some('\n'),
        b'r' => Some('\r'),
        b't' => Some('\t'),
        b'e' | b'E' => Some('\u{1b}'),
        _ => None,
    };
    match letter {
        b'u' => emit(decode_unicode(text, after + 1, slashes)),
        b'x' => emit(decode_numbers(text, at, &[slashes, b"x"].concat(), 2, 16)),
        b'0'..=b'7' => emit(decode_numbers(text, at, slashes, 3, 8)),
        b' '..=b'~' if !letter.is_ascii_alphanumeric() => {
            emit(Decoded::Value(char::from(letter), after + 1));
        }
        _ => emit(Decoded::from_option(control, after + 1)),
    }
}

/// Decodes the part after `\u`: four digits, a pair of them for characters beyond that range, or digits in
/// braces.
fn decode_unicode(text: &[u8], at: usize, slashes: &[u8]) -> Decoded<char> {
    const LONGEST: usize = 8;
    if text.get(at) == Some(&b'{') {
        let rest = text.get(at + 1..).unwrap_or_default();
        let digits = rest
            .iter()
            .take(LONGEST)
            .take_while(|byte| byte.is_ascii_hexdigit())
            .count();
        return match parse_digits(text, at + 1, digits, 16) {
            Decoded::Value(number, end) if text.get(end) == Some(&b'}') => {
                Decoded::from_option(char::from_u32(number), end + 1)
            }
            _ if digits == rest.len() => Decoded::Incomplete,
            _ => Decoded::NoMatch,
        };
    }
    parse_digits(text, at, 4, 16).and_then(|first, end| {
        if let Some(char) = char::from_u32(first) {
            return Decoded::Value(char, end);
        }
        let second = match_bytes(text, end, &[slashes, b"u"].concat(), '\\')
            .and_then(|_, end| parse_digits(text, end, 4, 16));
        second.and_then(|second, end| {
            let mut chars = char::decode_utf16([first as u16, second as u16]);
            Decoded::from_option(chars.next().and_then(Result::ok), end)
        })
    })
}

/// Decodes a character whose bytes are numbers, each after this prefix.
fn decode_numbers(
    text: &[u8],
    at: usize,
    prefix: &[u8],
    digits: usize,
    radix: u32,
) -> Decoded<char> {
    decode_char(at, &|at| {
        decode_numbered_byte(text, at, prefix, digits, radix)
    })
}

/// Returns the end of the indentation after a line break.
fn skip_indent(text: &[u8], end: usize) -> Decoded<bool> {
    let after = text.get(end..).unwrap_or_default();
    let indent = after
        .iter()
        .take_while(|byte| matches!(byte, b' ' | b'\t'))
        .count();
    Decoded::Value(true, end + indent)
}

/// Matches what programs put between characters: colour codes, and line breaks with the indentation of the next
/// line. The value is true for a line break.
pub fn match_skippable(text: &[u8], at: usize) -> Decoded<bool> {
    let rest = text.get(at..).unwrap_or_default();
    match rest {
        [b'\n', ..] => skip_indent(text, at + 1),
        [b'\r', b'\n', ..] => skip_indent(text, at + 2),
        // A line continuation of a shell, or an escaped line break in JSON.
        [b'\\', b'\n' | b'n', ..] => skip_indent(text, at + 2),
        [b'\\', b'r', b'\\', b'n', ..] => skip_indent(text, at + 4),
        [0x1b, b'[', sequence @ ..] => {
            let length = sequence
                .iter()
                .take_while(|byte| matches!(byte, b' '..=b'?'))
                .count();
            if length < sequence.len() {
                Decoded::Value(false, at + 3 + length)
            } else {
                Decoded::Incomplete
            }
        }
        [] | [b'\r' | b'\\' | 0x1b] => Decoded::Incomplete,
        _ => Decoded::NoMatch,
    }
}
