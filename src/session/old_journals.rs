//! Reads facts from the sentences of journals whose events have no members for them. Never change these sentences.

use super::Cause;
use runbook::model::HostName;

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
