//! Reads Upstart's job files and start scripts: the command that starts the scheduler, and its variables.

use std::ops::Range;

use super::{
    FlagsFileError,
    tokens::{
        Quote, Region, assignment, is_name, names_scheduler, next_line, part, quoting,
        shell_word_end, words,
    },
};

/// Stanzas that only a job file has.
const STANZAS: [&str; 4] = ["start on", "stop on", "end script", "respawn"];

/// Returns whether a text has the stanzas of a job.
pub(super) fn looks_like(text: &str) -> bool {
    text.lines().any(|line| {
        STANZAS
            .iter()
            .filter_map(|stanza| line.strip_prefix(stanza))
            .any(|rest| rest.is_empty() || rest.starts_with(' '))
    })
}

/// A stanza that matters for the flags.
enum Stanza {
    /// The lines of the main `script`.
    Script(Range<usize>),
    /// `exec`, with its command and its whole lines.
    Exec {
        command: Range<usize>,
        lines: Range<usize>,
    },
    /// `NAME=VALUE` after `env`.
    Env(Range<usize>),
}

fn stanzas(text: &str) -> Vec<Stanza> {
    let mut found = Vec::new();
    let mut at = 0;
    while at < text.len() {
        let mut next = next_line(text, at);
        let line = part(text, at..next).trim_end();
        let trimmed = line.trim_start();
        let start = at + line.len() - trimmed.len();
        if trimmed == "script" || trimmed.ends_with(" script") && !trimmed.starts_with(['#', 'e']) {
            let end = script_end(text, next);
            // `pre-start script` and its like run before or after the service itself.
            if trimmed == "script" {
                found.push(Stanza::Script(next..end));
            }
            next = next_line(text, end);
        } else if trimmed.starts_with("exec ") {
            let from = start + "exec ".len();
            let end = command_end(text.as_bytes(), from, text.len());
            next = next_line(text, end);
            found.push(Stanza::Exec {
                command: from..end,
                lines: at..next,
            });
        } else if trimmed.starts_with("env ") {
            found.push(Stanza::Env(start + "env ".len()..at + line.len()));
        }
        at = next;
    }
    found
}

/// Returns the places of flags in a job: the command of `exec` or of the main `script`, and variables.
pub(super) fn regions(text: &str) -> Result<Vec<Region>, FlagsFileError> {
    let mut found = Vec::new();
    for stanza in stanzas(text) {
        match stanza {
            Stanza::Script(lines) => found.extend(in_shell(text, lines)),
            Stanza::Exec { command, .. } => found.push(Region::of(command, Quote::Command)),
            Stanza::Env(statement) => found.extend(variable(text, statement)),
        }
    }
    one_command(text, found)
}

/// Converts a job to a start script that does the same.
pub(super) fn as_script(text: &str) -> String {
    let mut script = String::new();
    for stanza in stanzas(text) {
        match stanza {
            Stanza::Script(lines) | Stanza::Exec { lines, .. } => {
                script.push_str(part(text, lines));
            }
            Stanza::Env(statement) => script.extend(["export ", part(text, statement), "\n"]),
        }
    }
    script
}

/// Returns the places of flags in a start script.
pub(super) fn script_regions(text: &str) -> Result<Vec<Region>, FlagsFileError> {
    one_command(text, in_shell(text, 0..text.len()))
}

fn one_command(text: &str, mut found: Vec<Region>) -> Result<Vec<Region>, FlagsFileError> {
    let several = found
        .iter()
        .filter(|region| region.quote == Quote::Command && region.has_flags(text))
        .count();
    if several > 1 {
        return Err(FlagsFileError::Unsafe(format!(
            "{several} of its commands have flags"
        )));
    }
    if several == 1 {
        found.retain(|region| region.quote != Quote::Command || region.has_flags(text));
    }
    Ok(found)
}

/// Returns the start of the line `end script`.
fn script_end(text: &str, from: usize) -> usize {
    let mut at = from;
    for line in part(text, from..).split_inclusive('\n') {
        if line.trim() == "end script" {
            return at;
        }
        at += line.len();
    }
    at
}

/// Returns the assignments and the commands that name the scheduler in lines of a shell.
fn in_shell(text: &str, lines: Range<usize>) -> Vec<Region> {
    let mut found = Vec::new();
    let mut at = lines.start;
    while at < lines.end {
        let end = next_line(text, at);
        if let Some(region) =
            assignment(text, at).filter(|region| region.statement.end <= lines.end)
        {
            at = region.statement.end;
            found.push(region);
            continue;
        }
        let line = part(text, at..end);
        let trimmed = line.trim_start();
        if trimmed.is_empty() || trimmed.starts_with('#') {
            at = end;
            continue;
        }
        let from = at + (line.len() - trimmed.len());
        let command_end = command_end(text.as_bytes(), from, lines.end);
        let region = Region::of(from..command_end, Quote::Command);
        let starts_it = words(text, &region)
            .iter()
            .any(|word| names_scheduler(&word.text))
            || trimmed.starts_with("exec ");
        if starts_it {
            found.push(region);
        }
        at = next_line(text, command_end).min(lines.end).max(at + 1);
    }
    found
}

/// Returns the end of a command: the end of its line, with continuation lines, or the start of a list, pipe or
/// redirection.
fn command_end(bytes: &[u8], from: usize, limit: usize) -> usize {
    let mut at = from;
    let mut end = from;
    while at < limit {
        let byte = bytes.get(at).copied().unwrap_or(b'\n');
        let next = bytes.get(at + 1);
        match byte {
            b'\n' | b';' | b'|' | b'&' | b'<' | b'>' | b')' | b'#' => return end,
            b'\\' if next == Some(&b'\n') => at += 2,
            _ if byte.is_ascii_whitespace() => at += 1,
            b'0'..=b'9' if matches!(next, Some(b'<' | b'>')) => return end,
            _ => {
                let word_end = shell_word_end(bytes, at, limit);
                // A separator needs no space before it. Quoted characters are not separators.
                let cut = (at..word_end)
                    .find(|at| bytes.get(*at).is_none_or(|byte| b"|&<>".contains(byte)));
                let quoted = bytes
                    .get(at..word_end)
                    .unwrap_or_default()
                    .iter()
                    .any(|byte| b"\"'\\".contains(byte));
                match cut {
                    Some(cut) if !quoted => return if cut == at { end } else { cut },
                    _ => {
                        at = word_end.max(at + 1);
                        end = at.min(limit);
                    }
                }
            }
        }
    }
    end
}

/// Reads `NAME=VALUE` in an `env` stanza.
fn variable(text: &str, statement: Range<usize>) -> Option<Region> {
    let (name, _) = text
        .get(statement.clone())?
        .split_once('=')
        .filter(|(name, _)| is_name(name))?;
    let value = statement.start + name.len() + 1..statement.end;
    let (inner, quote) = quoting(text.as_bytes(), value.start, value.end);
    Some(Region {
        name: name.to_owned(),
        statement,
        value,
        inner,
        quote: quote.without_shell(),
    })
}
