//! Reads facts from the sentences of journals whose events have no members for them. Never change these sentences.

use crate::{Cause, Event, OutcomeParts, State};
use runbook::model::HostName;

/// True for the releases that wrote such journals. They all had this version.
pub fn is_old(version: &str) -> bool {
    version == "0.1.0"
}

/// True for the first event of such a journal.
pub fn begins_with(event: &Event) -> bool {
    matches!(event, Event::Opened(opened) if is_old(&opened.version))
}

/// The cause of a failure or an unknown result on this host.
pub fn cause_in(message: &str, host: &HostName) -> Option<Cause> {
    let says = |words: &str| message.contains(words);
    Some(if says("ignores its stop command") {
        Cause::IgnoresStop
    } else if says("programs that later steps need are missing") {
        Cause::MissingPrograms
    } else if says("nothing was done there") || says("nothing was asked of it") {
        Cause::HostUnreachable {
            host: silent_host_in(message).unwrap_or_else(|| host.clone()),
        }
    } else if message.starts_with("unknown: ") {
        Cause::NoResult
    } else {
        return None;
    })
}

/// A check of all hosts wrote "s2: s2 does not answer".
fn silent_host_in(message: &str) -> Option<HostName> {
    let (_, after) = message.split_once("(process) is unknown: ")?;
    let (host, _) = after.split_once(": ")?;
    (!host.contains(' ')).then(|| host.into())
}

/// True if a person, not a check, said whether an action had happened.
pub fn is_said_by_person(how: &str) -> bool {
    how.starts_with("the engineer says: ")
}

/// The new path of what an undo found in its way.
pub(crate) fn replaced_path_in(message: &str) -> Option<&str> {
    let (_, path) = message.split_once("what stood there is at ")?;
    path.split(';').next()
}

/// Takes apart "west is UP (reasons); completed; s3 has to be seen to on its return".
pub(crate) fn parts_of(outcome: &str) -> OutcomeParts {
    let repairs = outcome.strip_suffix(" has to be seen to on its return");
    let (rest, hosts) = repairs
        .and_then(|rest| rest.rsplit_once("; "))
        .unwrap_or((outcome, ""));
    let mut depth = 0;
    let end = rest.find(|char| {
        depth += i32::from(char == '(') - i32::from(char == ')');
        depth == 0 && char == ';'
    });
    let (health, result) = end
        .map(|end| rest.split_at(end))
        .filter(|(first, _)| is_health(first))
        .unzip();
    OutcomeParts {
        health: health.map(str::to_owned),
        result: result
            .map_or(rest, |result| result.trim_start_matches("; "))
            .to_owned(),
        aftermath: Vec::new(),
        to_repair: hosts
            .split_terminator(" and ")
            .map(HostName::from)
            .collect(),
    }
}

fn is_health(text: &str) -> bool {
    let words = text.split_once(' ').map_or("", |(_cluster, words)| words);
    [
        "is UP",
        "is up, but",
        "is DOWN",
        "SERVES",
        "serves, ",
        "DOES NOT SERVE",
    ]
    .iter()
    .any(|state| words.starts_with(state))
        || ["whether ", "UNKNOWN whether "]
            .iter()
            .any(|unknown| text.starts_with(unknown))
}

/// True if another person takes the session over. `is_old` is about the process that drove it until then.
pub fn is_takeover(event: &Event, is_old: bool) -> bool {
    matches!(event, Event::Noted { text, takes_over, .. } if *takes_over || is_old && text.starts_with("taken over from "))
}

/// True if a message names this host or this file.
pub fn names(message: &str, name: &str) -> bool {
    let is_in_word = |char: char| char.is_alphanumeric() || char == '-';
    message.match_indices(name).any(|(at, _)| {
        !message.split_at(at).0.ends_with(is_in_word)
            && !message.split_at(at + name.len()).1.starts_with(is_in_word)
    })
}

impl State {
    /// True if this next event is a confirmation by an answers file.
    pub fn is_unattended(&self, event: &Event) -> bool {
        let Event::Confirmed {
            step,
            shown,
            unattended,
            ..
        } = event
        else {
            return false;
        };
        *unattended
            || self.has_old_writer && shown.starts_with(&format!("{}: ", self.step_title(step)))
    }
}

pub(crate) fn is_unenforced_block(report: &str) -> bool {
    report.ends_with("cannot block a start: tell everyone who could start it")
}

/// Runbooks up to release 0.4.0 put this warning into their outcome. Today's pages have a line of their own for it.
pub fn without_warning(outcome: &str, warning: &str) -> String {
    if warning.is_empty() {
        return outcome.to_owned();
    }
    outcome
        .replacen(&format!(", {warning}"), "", 1)
        .replacen(warning, "", 1)
}
