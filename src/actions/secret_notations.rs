//! Decodes the notations in which programs write a character: plain, in URLs, in HTML, and with backslashes.
//! Also skips what they put between two characters.

/// The result of decoding at a position of a text.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Part<T> {
    /// A value, and where it ends.
    Is(T, usize),
    /// The text ends too early to decide.
    Open,
    /// Something else.
    Other,
}

impl<T> Part<T> {
    /// Continues with the value and its end.
    fn then<U>(self, next: impl FnOnce(T, usize) -> Part<U>) -> Part<U> {
        match self {
            Self::Is(value, end) => next(value, end),
            Self::Open => Part::Open,
            Self::Other => Part::Other,
        }
    }

    /// Returns a decoded value; `None` means that the text is something else.
    fn of(value: Option<T>, end: usize) -> Self {
        value.map_or(Self::Other, |value| Self::Is(value, end))
    }
}

/// Calls `on_match` with the end of every notation of an accepted character at this position. Returns whether the text
/// ends too early to decide.
pub(super) fn written(
    text: &[u8],
    at: usize,
    accepts: &dyn Fn(char) -> bool,
    on_match: &mut dyn FnMut(usize),
) -> bool {
    let Some(first) = text.get(at).copied() else {
        return true;
    };
    let mut is_incomplete = false;
    let mut emit = |part: Part<char>| match part {
        Part::Is(char, end) if accepts(char) => on_match(end),
        Part::Is(..) | Part::Other => {}
        Part::Open => is_incomplete = true,
    };
    if first.is_ascii() {
        emit(Part::Is(char::from(first), at + 1));
    } else {
        emit(char_of(at, &|at| byte(text, at)));
    }
    // A line may be wrapped at a space, and the next one may be indented.
    if let Part::Is(true, end) = passed_over(text, at) {
        emit(Part::Is(' ', end));
        emit(Part::Is('\n', end));
    }
    match first {
        b'+' => emit(Part::Is(' ', at + 1)),
        b'%' => (0..3).for_each(|depth| emit(char_of(at, &|at| percent(text, at, depth)))),
        b'&' => emit(entity(text, at)),
        b'\\' => backslashed(text, at, &mut emit),
        b'\'' | b'"' | b'$' if accepts(char::from(first)) => {
            // Quotes within a shell's single quotes, in SQL, YAML and CSV, and in Compose files.
            for quoted in [
                &[b'\'', b'\\', b'\'', b'\''][..],
                b"'\"'\"'",
                &[first, first],
            ] {
                emit(same(text, at, quoted, char::from(first)));
            }
        }
        _ => {}
    }
    is_incomplete
}

/// Matches a character that is written as these bytes.
fn same(text: &[u8], at: usize, bytes: &[u8], char: char) -> Part<char> {
    let rest = text.get(at..).unwrap_or_default();
    if rest.starts_with(bytes) {
        Part::Is(char, at + bytes.len())
    } else if bytes.starts_with(rest) {
        Part::Open
    } else {
        Part::Other
    }
}

/// Decodes a character whose bytes are all written in the same notation.
fn char_of(start: usize, byte: &dyn Fn(usize) -> Part<u8>) -> Part<char> {
    let (mut bytes, mut at) = (Vec::with_capacity(4), start);
    loop {
        match byte(at) {
            Part::Is(byte, end) => {
                bytes.push(byte);
                at = end;
            }
            Part::Open => return Part::Open,
            Part::Other => return Part::Other,
        }
        match std::str::from_utf8(&bytes) {
            Ok(text) => {
                return Part::of(text.chars().next(), at);
            }
            Err(error) if error.error_len().is_none() => {}
            Err(_) => return Part::Other,
        }
    }
}

fn byte(text: &[u8], at: usize) -> Part<u8> {
    text.get(at)
        .map_or(Part::Open, |byte| Part::Is(*byte, at + 1))
}

/// Parses a number with exactly this many digits.
fn number(text: &[u8], at: usize, digits: usize, radix: u32) -> Part<u32> {
    let rest = text.get(at..).unwrap_or_default();
    let candidate = rest.get(..digits).unwrap_or(rest);
    match std::str::from_utf8(candidate) {
        Ok(text)
            if candidate
                .iter()
                .all(|byte| char::from(*byte).is_digit(radix)) =>
        {
            match u32::from_str_radix(text, radix) {
                Ok(number) if candidate.len() == digits => Part::Is(number, at + digits),
                _ => Part::Open,
            }
        }
        _ => Part::Other,
    }
}

/// Decodes a byte that is written as a number after this prefix.
fn numbered_byte(text: &[u8], at: usize, prefix: &[u8], digits: usize, radix: u32) -> Part<u8> {
    same(text, at, prefix, ' ')
        .then(|_, end| number(text, end, digits, radix))
        .then(|number, end| Part::of(u8::try_from(number).ok(), end))
}

/// Decodes a byte in a URL, whose percent sign was encoded again `depth` times.
fn percent(text: &[u8], at: usize, depth: usize) -> Part<u8> {
    let sign = [&b"%"[..], &b"25".repeat(depth)].concat();
    numbered_byte(text, at, &sign, 2, 16)
}

/// Decodes a character of HTML or XML.
fn entity(text: &[u8], at: usize) -> Part<char> {
    const LONGEST: usize = 9;
    let rest = text.get(at..).unwrap_or_default();
    let rest = rest.get(..LONGEST).unwrap_or(rest);
    let Some(end) = rest.iter().position(|byte| *byte == b';') else {
        return if rest.len() < LONGEST {
            Part::Open
        } else {
            Part::Other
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
    Part::of(char, at + end + 1)
}

/// Decodes a character after backslashes, as in JSON, shells and programming languages. Nested texts have
/// several backslashes.
fn backslashed(text: &[u8], at: usize, emit: &mut dyn FnMut(Part<char>)) {
    let count = text
        .get(at..)
        .unwrap_or_default()
        .iter()
        .take_while(|byte| **byte == b'\\')
        .count();
    for length in [2, 4] {
        if count >= length {
            emit(Part::Is('\\', at + length));
        }
    }
    let after = at + count;
    let Some(letter) = text.get(after).copied() else {
        return emit(Part::Open);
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
        b'u' => emit(unicode(text, after + 1, slashes)),
        b'x' => emit(decode_numbers(text, at, &[slashes, b"x"].concat(), 2, 16)),
        b'0'..=b'7' => emit(decode_numbers(text, at, slashes, 3, 8)),
        b' '..=b'~' if !letter.is_ascii_alphanumeric() => {
            emit(Part::Is(char::from(letter), after + 1));
        }
        _ => emit(Part::of(control, after + 1)),
    }
}

/// Decodes the part after `\u`: four digits, a pair of them for characters beyond that range, or digits in
/// braces.
fn unicode(text: &[u8], at: usize, slashes: &[u8]) -> Part<char> {
    const LONGEST: usize = 8;
    if text.get(at) == Some(&b'{') {
        let rest = text.get(at + 1..).unwrap_or_default();
        let digits = rest
            .iter()
            .take(LONGEST)
            .take_while(|byte| byte.is_ascii_hexdigit())
            .count();
        return match number(text, at + 1, digits, 16) {
            Part::Is(number, end) if text.get(end) == Some(&b'}') => {
                Part::of(char::from_u32(number), end + 1)
            }
            _ if digits == rest.len() => Part::Open,
            _ => Part::Other,
        };
    }
    number(text, at, 4, 16).then(|first, end| {
        if let Some(char) = char::from_u32(first) {
            return Part::Is(char, end);
        }
        let second = same(text, end, &[slashes, b"u"].concat(), '\\')
            .then(|_, end| number(text, end, 4, 16));
        second.then(|second, end| {
            let mut chars = char::decode_utf16([first as u16, second as u16]);
            Part::of(chars.next().and_then(Result::ok), end)
        })
    })
}

/// Decodes a character whose bytes are numbers, each after this prefix.
fn decode_numbers(text: &[u8], at: usize, prefix: &[u8], digits: usize, radix: u32) -> Part<char> {
    char_of(at, &|at| numbered_byte(text, at, prefix, digits, radix))
}

/// Returns the end of the indentation after a line break.
fn skip_indent(text: &[u8], end: usize) -> Part<bool> {
    let after = text.get(end..).unwrap_or_default();
    let indent = after
        .iter()
        .take_while(|byte| matches!(byte, b' ' | b'\t'))
        .count();
    Part::Is(true, end + indent)
}

/// Matches what programs put between characters: colour codes, and line breaks with the indentation of the next
/// line. The value is true for a line break.
pub(super) fn passed_over(text: &[u8], at: usize) -> Part<bool> {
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
                Part::Is(false, at + 3 + length)
            } else {
                Part::Open
            }
        }
        [] | [b'\r' | b'\\' | 0x1b] => Part::Open,
        _ => Part::Other,
    }
}
