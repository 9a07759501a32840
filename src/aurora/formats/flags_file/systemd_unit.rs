//! Finds the command and the variables of a service in systemd's unit files and drop-ins.
//!
//! This follows systemd.service(5) and systemd.syntax(7): sections, lines that continue after a backslash, comments
//! between them, and an empty `ExecStart=`, which deletes the commands before it.

use std::ops::Range;

use super::{
    FlagsFileError, cannot_edit,
    tokens::{Quoting, Region, detect_quoting, is_name, slice, split_words, unit_word_end},
};

/// A setting: its name, and the place of its value.
struct UnitSetting {
    name: String,
    value: Range<usize>,
}

/// Returns whether a text has the sections of a unit file.
pub(super) fn is_unit_file(text: &str) -> bool {
    text.lines()
        .any(|line| matches!(line.trim(), "[Service]" | "[Unit]" | "[Install]"))
}

/// Returns the places of flags: the command that starts the service, and its variables.
pub(super) fn regions(text: &str) -> Result<Vec<Region>, FlagsFileError> {
    let mut commands: Vec<Region> = Vec::new();
    let mut variables: Vec<Region> = Vec::new();
    for setting in service_settings(text) {
        let is_empty = slice(text, setting.value.clone()).trim().is_empty();
        match setting.name.as_str() {
            "ExecStart" if is_empty => commands.clear(),
            "ExecStart" => commands.push(Region::unnamed(setting.value, Quoting::Unit)),
            "Environment" if is_empty => variables.clear(),
            "Environment" => {
                // If a variable is set twice, the last value counts.
                let new = variables_in(text, &setting.value);
                variables.retain(|old| new.iter().all(|variable| variable.name != old.name));
                variables.extend(new);
            }
            _ => {}
        }
    }
    let has_several_commands = commands.len() > 1
        || commands.iter().any(|region| {
            split_words(text, region)
                .iter()
                .any(|word| word.text == ";")
        });
    if has_several_commands {
        return Err(cannot_edit("it starts several commands"));
    }
    variables.append(&mut commands);
    Ok(variables)
}

/// Returns the files from which the service reads variables.
pub(super) fn environment_files(text: &str) -> Vec<String> {
    service_settings(text)
        .into_iter()
        .filter(|setting| setting.name == "EnvironmentFile")
        .map(|setting| {
            let path = slice(text, setting.value);
            path.trim().trim_start_matches('-').to_owned()
        })
        .filter(|path| !path.is_empty())
        .collect()
}

/// Returns the settings of `[Service]`, in order.
fn service_settings(text: &str) -> Vec<UnitSetting> {
    let mut settings = Vec::new();
    let mut is_in_service = false;
    let mut pos = 0;
    while pos < text.len() {
        let end = setting_end(text, pos);
        let raw = slice(text, pos..end);
        let trimmed = raw.trim();
        if trimmed.starts_with(['#', ';']) {
            // A comment ends with its line, even after a backslash.
            pos += raw.find('\n').map_or(raw.len(), |end| end + 1);
            continue;
        }
        if trimmed.starts_with('[') {
            is_in_service = trimmed == "[Service]";
        } else if let Some((name, value)) = raw.split_once('=')
            && is_in_service
        {
            let from = pos + name.len() + 1;
            let to = from + value.trim_end_matches(['\n', '\r']).len();
            settings.push(UnitSetting {
                name: name.trim().to_owned(),
                value: from..to,
            });
        }
        pos = end;
    }
    settings
}

/// Returns the end of a setting: after the first line without a continuation.
fn setting_end(text: &str, from: usize) -> usize {
    let mut pos = from;
    let mut is_continued = false;
    for line in slice(text, from..).split_inclusive('\n') {
        let bare = line.trim_end_matches(['\n', '\r']);
        let is_comment = is_continued && bare.trim_start().starts_with(['#', ';']);
        pos += line.len();
        if !is_comment {
            is_continued = bare.ends_with('\\');
        }
        if !is_continued {
            return pos;
        }
    }
    pos
}

/// Returns the variables that one `Environment=` sets.
fn variables_in(text: &str, value: &Range<usize>) -> Vec<Region> {
    let list = Region::unnamed(value.clone(), Quoting::Unit);
    let bytes = text.as_bytes();
    let mut variables = Vec::new();
    for word in split_words(text, &list) {
        let raw = slice(text, word.span.clone());
        let quoted = raw
            .strip_prefix(['"', '\''])
            .and_then(|rest| rest.strip_suffix(['"', '\'']));
        let (bare, offset) = quoted.map_or((raw, 0), |bare| (bare, 1));
        let Some((name, inner)) = bare.split_once('=').filter(|(name, _)| is_name(name)) else {
            continue;
        };
        let from = word.span.start + offset + name.len() + 1;
        let (inner, quote) = match quoted {
            Some(_) if inner.contains(['"', '\'', '\\']) => {
                (from..from + inner.len(), Quoting::Mixed)
            }
            Some(_) => (from..from + inner.len(), Quoting::Whole),
            None => detect_quoting(bytes, from, unit_word_end(bytes, from, word.span.end)),
        };
        variables.push(Region {
            name: name.to_owned(),
            statement: word.span.clone(),
            value: word.span,
            inner,
            quoting: quote.without_shell(),
        });
    }
    variables
}
