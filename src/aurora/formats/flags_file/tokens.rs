//! Finds the parts of a file that contain flags, and splits them into words by the rules of the program that reads the
//! file.

use std::{ops::Range, slice::SliceIndex};

/// Programs that start another program. Flags after them belong to them, until the scheduler is named.
const WRAPPER_PROGRAMS: [&str; 14] = [
    "sh",
    "bash",
    "dash",
    "env",
    "su",
    "sudo",
    "runuser",
    "nice",
    "java",
    "chpst",
    "setuidgid",
    "setpriv",
    "daemon",
    "start-stop-daemon",
];

/// How the words of a region are quoted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Quoting {
    /// A shell value without quotes: one word.
    None,
    /// The whole value is in one pair of quotes. White space separates the words.
    Whole,
    /// A bash array.
    Array,
    /// One value with several kinds of quotes.
    Mixed,
    /// The whole file is a list of words.
    File,
    /// A command line of a shell, which can have several lines.
    Command,
    /// A command line of systemd, which can have several lines.
    Unit,
}

impl Quoting {
    /// For files without a shell: a value without quotes is one word, so another word cannot be added.
    pub(super) fn without_shell(self) -> Self {
        if self == Self::None {
            Self::Mixed
        } else {
            self
        }
    }

    /// A command, whose first words name the program.
    pub(super) fn is_command(self) -> bool {
        matches!(self, Self::Command | Self::Unit)
    }
}

/// A part of the text that may contain flags: the value of a variable, a command, or the whole file.
#[derive(Debug, Clone)]
pub(super) struct Region {
    /// The variable's name. Empty for a command or a whole file.
    pub name: String,
    /// The complete assignment.
    pub statement: Range<usize>,
    /// The value with its quotes or parentheses.
    pub value: Range<usize>,
    /// The value without them.
    pub inner: Range<usize>,
    pub quoting: Quoting,
}

impl Region {
    pub(super) fn unnamed(span: Range<usize>, quote: Quoting) -> Self {
        Self {
            name: String::new(),
            statement: span.clone(),
            value: span.clone(),
            inner: span,
            quoting: quote,
        }
    }

    /// Returns the text of the value, without its quotes.
    pub(super) fn content<'t>(&self, text: &'t str) -> &'t str {
        slice(text, self.inner.clone())
    }

    pub(super) fn flags(&self, text: &str) -> Vec<WrittenFlag> {
        if is_for_java(&self.name) {
            return Vec::new();
        }
        let words = split_words(text, self);
        let texts = texts(&words);
        let from = if self.quoting.is_command() {
            scheduler_arguments(&texts)
        } else {
            Some(after_scheduler_name(&texts).unwrap_or(0))
        };
        let Some(from) = from else { return Vec::new() };
        parse_flags(words.get(from..).unwrap_or_default())
    }

    pub(super) fn has_flags(&self, text: &str) -> bool {
        !self.flags(text).is_empty()
    }
}

pub(super) struct Word {
    pub span: Range<usize>,
    pub text: String,
}

/// A flag with its position in the file.
pub(super) struct WrittenFlag {
    pub name: String,
    /// Its value; `None` if it has none.
    pub value: Option<String>,
    pub span: Range<usize>,
}

/// Returns a part of a text; empty if the range is not in it.
pub(super) fn slice(text: &str, range: impl SliceIndex<str, Output = str>) -> &str {
    text.get(range).unwrap_or_default()
}

/// Returns the start of the next line, or the end of the text.
pub(super) fn next_line(text: &str, from: usize) -> usize {
    slice(text, from..)
        .find('\n')
        .map_or(text.len(), |pos| from + pos + 1)
}

pub(super) fn texts(words: &[Word]) -> Vec<&str> {
    words.iter().map(|word| word.text.as_str()).collect()
}

/// Returns true for a variable with Java options, which look like flags of the scheduler.
pub(super) fn is_for_java(variable: &str) -> bool {
    let name = variable.to_ascii_uppercase();
    name.contains("JAVA") || name.contains("JVM")
}

/// Returns the last part of a path.
fn base_name(word: &str) -> &str {
    word.rsplit('/').next().unwrap_or_default()
}

/// Returns whether a word is the scheduler's class or program.
pub(super) fn names_scheduler(word: &str) -> bool {
    let is_plain = !word.starts_with('-') && !word.contains([' ', '=']);
    is_plain && (word.ends_with("SchedulerMain") || base_name(word).starts_with("aurora-scheduler"))
}

/// Returns the position after the last word that names the scheduler.
fn after_scheduler_name(words: &[&str]) -> Option<usize> {
    words
        .iter()
        .rposition(|word| names_scheduler(word))
        .map(|pos| pos + 1)
}

/// Returns the start of the scheduler's own arguments in a command line: after its class or its program. `None` if the
/// command does not name the scheduler, and begins with a program that starts others.
pub(super) fn scheduler_arguments(words: &[&str]) -> Option<usize> {
    if let Some(from) = after_scheduler_name(words) {
        return Some(from);
    }
    let first = usize::from(words.first() == Some(&"exec"));
    // Characters that systemd allows before the path of a program.
    let program = base_name(
        words
            .get(first)?
            .trim_start_matches(['@', '-', ':', '+', '!', '|']),
    );
    let starts_others =
        WRAPPER_PROGRAMS.contains(&program) || program.starts_with('-') || program.is_empty();
    (!starts_others).then_some(first + 1)
}

pub(super) fn is_flag(word: &str) -> bool {
    let name = word.trim_start_matches('-');
    (1..=2).contains(&(word.len() - name.len()))
        && name.starts_with(|c: char| c.is_ascii_alphabetic())
}

/// Flags among words: `-name=value`, `-name value`, or `-name` alone.
fn parse_flags(words: &[Word]) -> Vec<WrittenFlag> {
    let mut flags = Vec::new();
    let mut rest = words.iter().peekable();
    while let Some(word) = rest.next() {
        if !is_flag(&word.text) {
            continue;
        }
        let text = word.text.trim_start_matches('-');
        let (name, value, end) = match text.split_once('=') {
            Some((name, value)) => (name, Some(value.to_owned()), word.span.end),
            None => match rest.next_if(|next| !is_flag(&next.text)) {
                Some(next) => (text, Some(next.text.clone()), next.span.end),
                None => (text, None, word.span.end),
            },
        };
        flags.push(WrittenFlag {
            name: name.to_owned(),
            value,
            span: word.span.start..end,
        });
    }
    flags
}

/// Splits a region into words. Within one pair of quotes only white space separates them, as when a shell splits the
/// variable. In a list or a command, words can be quoted, and `#` starts a comment if the file's reader knows
/// comments.
pub(super) fn split_words(text: &str, region: &Region) -> Vec<Word> {
    let bytes = text.as_bytes();
    let limit = region.inner.end;
    let mut words = Vec::new();
    let mut pos = region.inner.start;
    while pos < limit {
        let byte = bytes.get(pos).copied().unwrap_or(b' ');
        let is_continuation = byte == b'\\' && bytes.get(pos + 1) == Some(&b'\n');
        let line_start = pos > region.inner.start && line_is_blank_before(bytes, pos);
        let is_comment = match region.quoting {
            Quoting::Array | Quoting::File | Quoting::Command => byte == b'#',
            Quoting::Unit => line_start && matches!(byte, b'#' | b';'),
            _ => false,
        };
        if byte.is_ascii_whitespace() || is_continuation {
            pos += 1;
        } else if is_comment {
            pos = bytes
                .iter()
                .skip(pos)
                .position(|byte| *byte == b'\n')
                .map_or(limit, |next| pos + next);
        } else {
            let word = word_at(text, pos..limit, region.quoting);
            pos = word.span.end;
            words.push(word);
        }
    }
    words
}

/// Reads the first word in a range.
fn word_at(text: &str, Range { start, end: limit }: Range<usize>, quote: Quoting) -> Word {
    let bytes = text.as_bytes();
    let (end, unquote): (usize, fn(&str) -> String) = match quote {
        Quoting::Array | Quoting::File | Quoting::Command => {
            (shell_word_end(bytes, start, limit), unquoted)
        }
        Quoting::Unit => (unit_word_end(bytes, start, limit), unit_unquoted),
        _ => (
            (start..limit)
                .find(|pos| bytes.get(*pos).is_some_and(u8::is_ascii_whitespace))
                .unwrap_or(limit),
            str::to_owned,
        ),
    };
    Word {
        span: start..end,
        text: unquote(slice(text, start..end)),
    }
}

fn line_is_blank_before(bytes: &[u8], pos: usize) -> bool {
    let before = bytes.get(..pos).unwrap_or_default().iter().rev();
    before
        .take_while(|byte| **byte != b'\n')
        .all(u8::is_ascii_whitespace)
}

/// Returns the end of a shell word: the first white space, `;` or `)` outside of quotes, commands and variables.
pub(super) fn shell_word_end(bytes: &[u8], from: usize, limit: usize) -> usize {
    let mut pos = from;
    // The open quotes, `$(` and `${`, with the innermost last.
    let mut open: Vec<u8> = Vec::new();
    while pos < limit {
        let byte = bytes.get(pos).copied().unwrap_or(b' ');
        match (open.last(), byte) {
            (Some(b'\''), b'\'')
            | (Some(b'`'), b'`')
            | (Some(b'"'), b'"')
            | (Some(b'('), b')')
            | (Some(b'{'), b'}') => {
                open.pop();
            }
            (Some(b'\''), _) => {}
            (_, b'\\') => pos += 1,
            (Some(b'`'), _) => {}
            (_, b'$') if matches!(bytes.get(pos + 1), Some(b'(' | b'{')) => {
                open.extend(bytes.get(pos + 1));
                pos += 1;
            }
            (_, b'"' | b'`') => open.push(byte),
            (Some(b'"'), _) => {}
            (_, b'\'') | (Some(b'('), b'(') => open.push(byte),
            (None, b';' | b')') => return pos.max(from + 1).min(limit),
            (None, _) if byte.is_ascii_whitespace() => return pos,
            _ => {}
        }
        pos += 1;
    }
    limit
}

/// Returns the end of a word in a unit's command: the first white space that is neither quoted nor escaped.
pub(super) fn unit_word_end(bytes: &[u8], from: usize, limit: usize) -> usize {
    let mut pos = from;
    let mut quote = None;
    while pos < limit {
        let byte = bytes.get(pos).copied().unwrap_or(b' ');
        match (quote, byte) {
            (None, b'\\') if bytes.get(pos + 1) == Some(&b'\n') => return pos,
            (_, b'\\') => pos += 1,
            (Some(open), _) if open == byte => quote = None,
            (None, b'"' | b'\'') => quote = Some(byte),
            (None, _) if byte.is_ascii_whitespace() => return pos,
            _ => {}
        }
        pos += 1;
    }
    limit
}

fn unquoted(raw: &str) -> String {
    match shlex::split(raw) {
        Some(parts) => parts.concat(),
        None => raw.to_owned(),
    }
}

/// Returns a word as systemd reads it: without quotes, with its escapes and doubled `%` and `$` resolved.
fn unit_unquoted(raw: &str) -> String {
    let mut out = String::with_capacity(raw.len());
    let mut rest = raw.chars().peekable();
    let mut quote = None;
    while let Some(c) = rest.next() {
        match (quote, c) {
            (Some(open), _) if open == c => quote = None,
            (None, '"' | '\'') => quote = Some(c),
            (_, '\\') => match rest.next() {
                Some('s' | '\n') => out.push(' '),
                Some(other @ ('\\' | '"' | '\'')) => out.push(other),
                Some(other) => out.extend(['\\', other]),
                None => out.push('\\'),
            },
            (_, '%' | '$') => {
                rest.next_if_eq(&c);
                out.push(c);
            }
            (_, c) => out.push(c),
        }
    }
    out
}

/// Returns the assignments in a shell file. Other lines are ignored.
pub(super) fn assignments(text: &str) -> Vec<Region> {
    let mut regions = Vec::new();
    let mut pos = 0;
    while pos < text.len() {
        match assignment(text, pos) {
            Some(region) => {
                pos = region.statement.end;
                regions.push(region);
            }
            None => pos = next_line(text, pos),
        }
    }
    regions
}

pub(super) fn assignment(text: &str, start: usize) -> Option<Region> {
    let line = text.get(start..)?;
    let trimmed = line.trim_start_matches([' ', '\t']);
    let statement = strip_declaration(trimmed);
    let (name, _) = statement.split_once('=')?;
    let bare = name.strip_suffix('+').unwrap_or(name);
    // One element of an array.
    let bare = bare
        .strip_suffix(']')
        .and_then(|bare| bare.split_once('['))
        .map_or(bare, |(array, _)| array);
    if !is_name(bare) {
        return None;
    }
    let from = start + (line.len() - statement.len()) + name.len() + 1;
    let bytes = text.as_bytes();
    let (value, inner, quote) = if bytes.get(from) == Some(&b'(') {
        let end = array_end(bytes, from + 1)?;
        (from..end + 1, from + 1..end, Quoting::Array)
    } else {
        // `shell_word_end` never returns an empty word at a separator.
        let end = match bytes.get(from) {
            Some(byte) if !byte.is_ascii_whitespace() && *byte != b';' => {
                shell_word_end(bytes, from, text.len())
            }
            _ => from,
        };
        let (inner, quote) = detect_quoting(bytes, from, end);
        (from..end, inner, quote)
    };
    let end = next_line(text, value.end);
    Some(Region {
        name: bare.to_owned(),
        statement: start..end,
        value,
        inner,
        quoting: quote,
    })
}

/// Returns the assignment in a line, without `declare` and similar words, and their options.
fn strip_declaration(line: &str) -> &str {
    let blank = [' ', '\t'];
    let Some((word, rest)) = line.split_once(blank) else {
        return line;
    };
    if !["export", "readonly", "declare", "typeset", "local"].contains(&word) {
        return line;
    }
    let mut rest = rest.trim_start_matches(blank);
    while let Some((_, after)) = rest
        .split_once(blank)
        .filter(|(option, _)| option.starts_with('-'))
    {
        rest = after.trim_start_matches(blank);
    }
    rest
}

pub(super) fn is_blank(text: &str) -> bool {
    text.chars().all(|c| c == ' ' || c == '\t')
}

pub(super) fn is_name(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_') && split_name(text).1.is_empty()
}

/// Splits a text after the first characters that can be in a variable's name.
pub(super) fn split_name(text: &str) -> (&str, &str) {
    text.split_at(
        text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_')
            .unwrap_or(text.len()),
    )
}

/// Returns the position of the `)` that ends an array.
fn array_end(bytes: &[u8], from: usize) -> Option<usize> {
    let mut pos = from;
    loop {
        match *bytes.get(pos)? {
            b')' => return Some(pos),
            b'#' => pos += bytes.get(pos..)?.iter().position(|byte| *byte == b'\n')?,
            byte if byte.is_ascii_whitespace() => pos += 1,
            _ => pos = shell_word_end(bytes, pos, bytes.len()),
        }
    }
}

pub(super) fn detect_quoting(bytes: &[u8], from: usize, end: usize) -> (Range<usize>, Quoting) {
    let value = bytes.get(from..end).unwrap_or_default();
    match value {
        [open @ (b'"' | b'\''), inner @ .., close] if open == close => {
            let clean = !inner.contains(open)
                && !inner
                    .windows(2)
                    .any(|pair| pair.first() == Some(&b'\\') && pair != b"\\\n");
            (
                from + 1..end - 1,
                if clean {
                    Quoting::Whole
                } else {
                    Quoting::Mixed
                },
            )
        }
        _ if value.iter().any(|byte| br#"'"\"#.contains(byte)) => (from..end, Quoting::Mixed),
        _ => (from..end, Quoting::None),
    }
}
