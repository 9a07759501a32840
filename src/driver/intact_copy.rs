//! Helps with a session whose journal is damaged on this machine: finds a copy on the cluster's hosts.

use anyhow::Context as _;

use super::{cluster_locks, connect};
use crate::exit::Exit;
use actions::LockLocations;
use engine::journal::{JournalError, LineDamage, SessionStore};
use session::Event;
use text::shell::shell_quote;

/// Adds the command that continues the session from a copy, if a host has one.
pub fn suggest_copy(sessions: &SessionStore, id: &str, error: JournalError) -> anyhow::Error {
    match &error {
        // A newer version can read it.
        JournalError::Damaged {
            what: LineDamage::Version(_) | LineDamage::UnknownEvent(_),
            ..
        } => return error.into(),
        JournalError::Damaged { .. } | JournalError::Empty(_) => {}
        _ => return error.into(),
    }
    let advice = how_to_continue(sessions, id).unwrap_or_else(|why| {
        format!(
            "The hosts of its cluster may have a copy, but could not be asked ({why:#}). To continue from the copy on a host: \
             `firstlight resume --from HOST`"
        )
    });
    Exit::Journal.error(format!("{error}.\n{advice}"))
}

fn how_to_continue(sessions: &SessionStore, id: &str) -> anyhow::Result<String> {
    let (records, _) = sessions.salvage(id)?;
    let opened = records.into_iter().find_map(|record| match record.event {
        Event::Opened(opened) => Some(opened),
        _ => None,
    });
    let opened = opened.context("its first record is damaged, too")?;
    let inventory = &opened.inventory;
    let (mut locks, unknown) = connect::with_hosts(inventory, async |hosts| {
        LockLocations::from_inventory(inventory, hosts)
            .await
            .find_locks()
            .await
    })?;
    locks.retain(|lock| lock.owner.session == id && cluster_locks::state_from_copy(lock).is_ok());
    let cluster = shell_quote(&opened.inventory_name);
    Ok(match cluster_locks::with_newest_copy(&locks) {
        Some(newest) => format!(
            "{host} has a complete copy. To continue the session from that copy:\n  firstlight resume --from {host} --cluster {cluster} \
             --because 'the journal is damaged'",
            host = newest.host
        ),
        None if unknown.is_empty() => "No host of its cluster has a complete copy".to_owned(),
        None => format!(
            "No reachable host has a complete copy. When the others answer again, continue from the copy on one of them: \
             `firstlight resume --from HOST --cluster {cluster}` ({})",
            unknown.join("; ")
        ),
    })
}
