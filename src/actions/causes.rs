//! Finds the cause of a failure that its kind has not named.

use crate::Environment;
use runbook::{
    kind::{Kind, Reference},
    model::HostName,
};
use session::{Cause, EarlierOutputs};

/// Returns the silent host among those that this kind has asked: its own, or those of a group that it names.
pub fn silent_host(
    env: &Environment,
    own: &HostName,
    kind: &Kind,
    known: &EarlierOutputs,
) -> Option<Cause> {
    let mut asked = vec![own.clone()];
    kind.visit_references(&mut |_, reference| {
        if let Reference::Group(group) = reference {
            asked.extend(env.inventory.hosts_of(&group.into()));
        }
    });
    asked.retain(|host| !known.excluded_hosts.contains_key(host));
    let host = asked
        .into_iter()
        .find(|host| env.hosts.get(host).is_some_and(|host| host.is_silent()))?;
    Some(Cause::HostUnreachable { host })
}

/// Recognises the operating system's own words, which reach us as the output of a program.
pub fn from_system_message(message: &str) -> Option<Cause> {
    [
        ("No space left on device", Cause::DiskFull),
        ("Disk quota exceeded", Cause::DiskFull),
        ("Permission denied", Cause::PermissionDenied),
        ("Operation not permitted", Cause::PermissionDenied),
    ]
    .into_iter()
    .find_map(|(words, cause)| message.contains(words).then_some(cause))
}
