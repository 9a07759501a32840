//! Logs whose files were deleted under a running scheduler. `save_deleted` copies them right before the stop.

use futures_util::future::join_all;

use crate::log::{
    earlier_outputs::replica_path,
    fetched_logs::{FetchedLog, WhichLog, fetch_readable_entries},
};
use actions::{
    kinds::files::{ENTRIES_MAX, held_files},
    prelude::*,
};
use hosts::{HostError, parent_dir, without_final_slash};
use runbook::kind::file_name;

/// The included hosts of a register of `replica`, each with its log directory.
fn places<'a>(context: &Context<'a>, replicas: &str) -> Vec<(Context<'a>, String)> {
    let included = context
        .hosts_in(replicas)
        .filter(|host| !context.is_excluded(host));
    included
        .filter_map(|host| {
            let path = replica_path(context, replicas, host.as_str())?;
            Some((context.for_host(host, context.env.host(host).ok()?), path))
        })
        .collect()
}

/// The deleted files that are still open before the stop.
#[derive(Default)]
pub(crate) struct OpenFiles {
    /// True if some can be saved. The plans do not have them yet.
    pub can_be_saved: bool,
    /// Says so, or that the stop destroys some.
    pub warning: Option<String>,
}

pub(crate) async fn open_files(context: &Context<'_>, replicas: &str) -> OpenFiles {
    let places = places(context, replicas);
    let found = join_all(places.iter().map(|(there, path)| held_files(there, path))).await;
    let (mut hosts, mut warning) = (Vec::new(), None);
    for ((there, _), held) in places.iter().zip(found) {
        // `save_deleted` itself fails if it cannot list them.
        let Ok(held) = held else { continue };
        let host = there.host_name;
        if let Some(why) = held.warning {
            warning.get_or_insert(format!(
                "The stop DESTROYS a part of the log on {host}: {why}. Copy them from /proc/PID/map_files first."
            ));
        }
        if held.readable > 0 {
            hosts.push(host);
        }
    }
    if !hosts.is_empty() {
        warning.get_or_insert(format!(
            "Deleted log files are still open on {}: stop no scheduler yourself. Firstlight saves them at the stop, and compares the plans again.",
            hosts.iter().joined(", ")
        ));
    }
    OpenFiles {
        can_be_saved: !hosts.is_empty(),
        warning,
    }
}

/// Takes a host's saved copy instead of its log, if the copy has more. Both together would vote twice. Returns a line for
/// each copy that cannot be read.
pub(super) async fn add_saved(
    context: &Context<'_>,
    replicas: &str,
    logs: &mut Vec<FetchedLog>,
) -> Vec<String> {
    let mut unread = Vec::new();
    for (there, path) in places(context, replicas) {
        let host = there.host_name;
        match largest_copy(&there, without_final_slash(&path)).await {
            Ok(Some(copy))
                if logs
                    .iter()
                    .all(|log| log.host != copy.host || log.size() < copy.size()) =>
            {
                logs.retain(|log| log.host != copy.host);
                logs.push(copy);
            }
            Ok(_) => {}
            Err(why) => unread.push(format!(
                "the saved files of {host} could not be read: {why}"
            )),
        }
    }
    unread
}

/// Each attempt of the stop makes its own copy.
async fn largest_copy(context: &Context<'_>, path: &str) -> Result<Option<FetchedLog>, String> {
    let prefix = format!("{}.deleted-{}-a", file_name(path), context.session_name());
    let neighbours = match context.host.list(parent_dir(path), ENTRIES_MAX).await {
        Err(HostError::NotFound(_)) => return Ok(None),
        listed => listed?,
    };
    let mut copies = Vec::new();
    for entry in neighbours
        .iter()
        .filter(|entry| entry.name.starts_with(&prefix))
    {
        let copy = format!("{}/{}", parent_dir(path), entry.name);
        copies.extend(
            fetch_readable_entries(context, context.host_name, &copy, WhichLog::Present).await?,
        );
    }
    Ok(copies.into_iter().max_by_key(FetchedLog::size))
}
