//! Reads facts from the sentences of the versions before 0.5.0, whose events have no members for them. Never change these sentences.

use crate::{Cause, OutcomeParts};
use runbook::model::HostName;

/// The cause of a failure or an unknown result on this host.
pub(super) fn cause_in(message: &str, host: &HostName) -> Option<Cause> {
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
pub(super) fn is_said_by_person(how: &str) -> bool {
    how.starts_with("the engineer says: ")
}

/// The new path of what an undo found in its way.
pub(super) fn replaced_path_in(message: &str) -> Option<&str> {
    let (_, path) = message.split_once("what stood there is at ")?;
    path.split(';').next()
}

/// Takes apart "west is UP (reasons); completed; s3 has to be seen to on its return".
pub(super) fn parts_of(outcome: &str) -> OutcomeParts {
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

/// The service whose process has kept an action from running. A check of all hosts wrote "s2: scheduler is process 7".
pub(super) fn running_service_in(refusal: &str, host: &HostName) -> Option<Cause> {
    let (before, _) = refusal.split_once(" is process ")?;
    let mut parts = before.rsplit(": ");
    let service = parts.next()?.to_owned();
    let named = parts.next().filter(|name| !name.contains(' '));
    Some(Cause::ServiceRuns {
        host: named.map_or_else(|| host.clone(), HostName::from),
        service,
    })
}

/// True if a note says that another person takes the session over.
pub(super) fn is_takeover(note: &str) -> bool {
    note.starts_with("taken over from ")
}

/// True if an answers file, and no person, was shown this text for the step with this title.
pub(super) fn is_unattended(shown: &str, title: &str) -> bool {
    shown.starts_with(&format!("{title}: "))
}

pub(super) fn is_unenforced_block(report: &str) -> bool {
    report.ends_with("cannot block a start: tell everyone who could start it")
}
