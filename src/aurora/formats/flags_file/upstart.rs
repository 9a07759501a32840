//! Reads Upstart's job files and start scripts: the command that starts the scheduler, and its variables.

use std::ops::Range;

use super::tokens::{
    Quoting, Region, assignment, detect_quoting, is_name, names_scheduler, next_line,
    shell_word_end, slice, split_words,
};

/// Stanzas that only a job file has.
const STANZAS: [&str; 4] = ["start on", "stop on", "end script", "respawn"];

/// Returns whether a text has the stanzas of a job.
pub(super) fn is_job_file(text: &str) -> bool {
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

fn parse_stanzas(text: &str) -> Vec<Stanza> {
    let mut stanzas = Vec::new();
    let mut pos = 0;
    while pos < text.len() {
        let mut next = next_line(text, pos);
        let line = slice(text, pos..next).trim_end();
        let trimmed = line.trim_start();
        let start = pos + line.len() - trimmed.len();
        if trimmed == "script" || trimmed.ends_with(" script") && !trimmed.starts_with(['#', 'e']) {
            let end = script_end(text, next);
            // `pre-start script` and similar stanzas run before or after the service itself.
            if trimmed == "script" {
                stanzas.push(Stanza::Script(next..end));
            }
            next = next_line(text, end);
        } else if trimmed.starts_with("exec ") {
            let from = start + "exec ".len();
            let end = command_end(text.as_bytes(), from, text.len());
            next = next_line(text, end);
            stanzas.push(Stanza::Exec {
                command: from..end,
                lines: pos..next,
            });
        } else if trimmed.starts_with("env ") {
            stanzas.push(Stanza::Env(start + "env ".len()..pos + line.len()));
        }
        pos = next;
    }
    stanzas
}

/// Returns the places of flags in a job: the command of `exec` or of the main `script`, and variables.
pub(super) fn regions(text: &str) -> Vec<Region> {
    let mut regions = Vec::new();
    for stanza in parse_stanzas(text) {
        match stanza {
            Stanza::Script(lines) => regions.extend(shell_regions(text, lines)),
            Stanza::Exec { command, .. } => {
                regions.push(Region::unnamed(command, Quoting::Command));
            }
            Stanza::Env(statement) => regions.extend(parse_env(text, statement)),
        }
    }
    without_idle_commands(text, regions)
}

/// Returns the job that Upstart runs: a variable or a command in the `.override` replaces that of the `.conf`.
pub fn with_override(job: &str, changes: &str) -> String {
    let subject = |text: &str, stanza: &Stanza| match stanza {
        Stanza::Env(statement) => slice(text, statement.clone())
            .split('=')
            .next()
            .map(str::to_owned),
        Stanza::Script(_) | Stanza::Exec { .. } => None,
    };
    let replaced: Vec<_> = parse_stanzas(changes)
        .iter()
        .map(|stanza| subject(changes, stanza))
        .collect();
    let mut kept = job.to_owned();
    for stanza in parse_stanzas(job)
        .iter()
        .rev()
        .filter(|stanza| replaced.contains(&subject(job, stanza)))
    {
        let line_of = |at: usize| slice(job, 0..at).rfind('\n').map_or(0, |end| end + 1);
        let lines = match stanza {
            Stanza::Script(body) => line_of(body.start - 1)..next_line(job, body.end),
            Stanza::Exec { lines, .. } => lines.clone(),
            Stanza::Env(statement) => line_of(statement.start)..next_line(job, statement.end),
        };
        kept.replace_range(lines, "");
    }
    format!("{kept}\n{changes}")
}

/// Converts a job to a start script that does the same.
pub(super) fn as_script(text: &str) -> String {
    let (mut script, mut stanzas) = (String::new(), parse_stanzas(text));
    // A variable counts wherever it stands.
    stanzas.sort_by_key(|stanza| !matches!(stanza, Stanza::Env(_)));
    for stanza in stanzas {
        match stanza {
            Stanza::Script(lines) | Stanza::Exec { lines, .. } => {
                script.push_str(slice(text, lines));
            }
            Stanza::Env(statement) => script.extend(["export ", slice(text, statement), "\n"]),
        }
    }
    script
}

/// Returns the places of flags in a start script.
pub(super) fn script_regions(text: &str) -> Vec<Region> {
    without_idle_commands(text, shell_regions(text, 0..text.len()))
}

/// Drops the commands without flags, if another one has some.
fn without_idle_commands(text: &str, mut regions: Vec<Region>) -> Vec<Region> {
    let is_command = |region: &Region| region.quoting == Quoting::Command;
    if regions
        .iter()
        .any(|region| is_command(region) && region.has_flags(text))
    {
        regions.retain(|region| !is_command(region) || region.has_flags(text));
    }
    regions
}

/// Returns the start of the line `end script`.
fn script_end(text: &str, from: usize) -> usize {
    let mut pos = from;
    for line in slice(text, from..).split_inclusive('\n') {
        if line.trim() == "end script" {
            return pos;
        }
        pos += line.len();
    }
    pos
}

/// Returns the assignments and the commands that name the scheduler in lines of a shell.
fn shell_regions(text: &str, lines: Range<usize>) -> Vec<Region> {
    let mut regions = Vec::new();
    let mut pos = lines.start;
    while pos < lines.end {
        let end = next_line(text, pos);
        if let Some(region) =
            assignment(text, pos).filter(|region| region.statement.end <= lines.end)
        {
            pos = region.statement.end;
            regions.push(region);
            continue;
        }
        let line = slice(text, pos..end);
        let trimmed = line.trim_start();
        if trimmed.is_empty() || trimmed.starts_with('#') {
            pos = end;
            continue;
        }
        let from = pos + (line.len() - trimmed.len());
        let command_end = command_end(text.as_bytes(), from, lines.end);
        let region = Region::unnamed(from..command_end, Quoting::Command);
        let starts_scheduler = split_words(text, &region)
            .iter()
            .any(|word| names_scheduler(&word.text))
            || trimmed.starts_with("exec ");
        if starts_scheduler {
            regions.push(region);
        }
        pos = next_line(text, command_end).min(lines.end).max(pos + 1);
    }
    regions
}

/// Returns the end of a command: the end of its line, with continuation lines, or the start of a list, pipe or
/// redirection.
fn command_end(bytes: &[u8], from: usize, limit: usize) -> usize {
    let mut pos = from;
    let mut end = from;
    while pos < limit {
        let byte = bytes.get(pos).copied().unwrap_or(b'\n');
        let next = bytes.get(pos + 1);
        match byte {
            b'\n' | b';' | b'|' | b'&' | b'<' | b'>' | b')' | b'#' => return end,
            b'\\' if next == Some(&b'\n') => pos += 2,
            _ if byte.is_ascii_whitespace() => pos += 1,
            b'0'..=b'9' if matches!(next, Some(b'<' | b'>')) => return end,
            _ => {
                let word_end = shell_word_end(bytes, pos, limit);
                // A separator needs no space before it. Quoted characters are not separators.
                let cut = (pos..word_end)
                    .find(|pos| bytes.get(*pos).is_none_or(|byte| b"|&<>".contains(byte)));
                let quoted = bytes
                    .get(pos..word_end)
                    .unwrap_or_default()
                    .iter()
                    .any(|byte| b"\"'\\".contains(byte));
                match cut {
                    Some(cut) if !quoted => return if cut == pos { end } else { cut },
                    _ => {
                        pos = word_end.max(pos + 1);
                        end = pos.min(limit);
                    }
                }
            }
        }
    }
    end
}

/// Reads `NAME=VALUE` in an `env` stanza.
fn parse_env(text: &str, statement: Range<usize>) -> Option<Region> {
    let (name, _) = text
        .get(statement.clone())?
        .split_once('=')
        .filter(|(name, _)| is_name(name))?;
    let value = statement.start + name.len() + 1..statement.end;
    let (inner, quote) = detect_quoting(text.as_bytes(), value.start, value.end);
    Some(Region {
        name: name.to_owned(),
        statement,
        value,
        inner,
        quoting: quote.without_shell(),
    })
}
