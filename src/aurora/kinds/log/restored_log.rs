//! Finds out whether somebody restored a replicated log where this session had moved the old one away.
//!
//! The session leaves an empty directory. Only an empty log and the data of isolated schedulers come into it,
//! without a framework id, because those never register. If a log has a framework id and other data, somebody
//! else restored, copied or wrote it, and it may be the last copy.
//!
//! One such log counts for the whole group: an old log that is moved back on another host could win the next
//! election and undo the restore.

use crate::{
    Replica,
    leaders::roster::string_var,
    outputs::ReplicaOutputs,
    remote_check::{self, FileProbe},
};

use actions::{foreign_data::DataOwner, kinds::files::ENTRIES_MAX, prelude::*};
use hosts::{Host, HostDir, HostError, PathKind};
use logs::replog::{NOT_A_LOG, ReplicaSummary, content::ReplayOutcome};
use runbook::kind::file_name;

/// Checks what is at `to` before the old log at `from` is moved back there. `named` is the inventory's path for it.
pub(crate) async fn inspect_destination(
    context: &Context<'_>,
    from: &str,
    to: &str,
    named: &str,
) -> Result<DataOwner, ActionError> {
    let stat = context.stat(to).await?;
    let mut status = DataOwner::ThisSession;
    if stat.is_some_and(|stat| stat.kind == PathKind::Directory) {
        let summary = read_log_summary(context, to).await.map_err(|why| {
            ActionError::Unreadable(format!(
                "it is unknown whether someone else has put data into {to}: {why}"
            ))
        })?;
        if summary.files > 0 && summary.has_finding(NOT_A_LOG) {
            status = DataOwner::Unknown;
        } else if let Some(state) = describe_foreign_state(&summary)
            && !is_new_framework(context, &summary, from).await
        {
            return Ok(DataOwner::SomeoneElse(state));
        }
    }
    Ok(
        match restored_on_another_host(context, from, named).await? {
            Some(others) => DataOwner::RestoredElsewhere(format!(
                "someone has restored a log, and an old log next to it could undo that: {others}. Without its old log, \
             this replica copies the restored one from a quorum"
            )),
            None => status,
        },
    )
}

/// True if a scheduler has registered with the empty log. A restore would have a snapshot, and a copy the old id.
async fn is_new_framework(context: &Context<'_>, log: &ReplicaSummary, old_log: &str) -> bool {
    log.content.replay == ReplayOutcome::TransactionsOnly
        && read_log_summary(context, old_log).await.is_ok_and(|old| {
            let ids = old
                .content
                .held
                .framework_id
                .as_ref()
                .zip(log.content.held.framework_id.as_ref());
            ids.is_some_and(|(old, new)| old != new)
        })
}

fn unknown_log_error(host: &HostName, why: String) -> ActionError {
    ActionError::Unreadable(format!(
        "it is unknown whether someone has restored a log on {host}: {why}"
    ))
}

/// Returns another host and its log, if somebody restored one there where this session had moved the old one
/// away.
async fn restored_on_another_host(
    context: &Context<'_>,
    from: &str,
    to: &str,
) -> Result<Option<String>, ActionError> {
    let name = file_name(from);
    let Some((_, session)) = name
        .rsplit_once("-a")
        .and_then(|(name, _)| name.split_once(".aside-"))
    else {
        return Ok(None);
    };
    for name in peer_hosts(context) {
        let Some(host) = context.env.hosts.get(&name) else {
            continue;
        };
        let path = corresponding_path(context, &name, to);
        let renamed = renamed_path(&*host, &path, session)
            .await
            .map_err(|error| unknown_log_error(&name, String::from(error)))?;
        let Some(renamed) = renamed else { continue };
        let there = context.for_host(&name, host);
        let log = read_log_summary(&there, &path)
            .await
            .map_err(|why| unknown_log_error(&name, why))?;
        if let Some(state) = describe_foreign_state(&log)
            && !is_new_framework(&there, &log, &renamed).await
        {
            return Ok(Some(format!("on {name} {state}")));
        }
    }
    Ok(None)
}

/// Returns the other hosts of this host's groups that take part.
fn peer_hosts(context: &Context<'_>) -> Vec<HostName> {
    let groups = &context.env.inventory.groups;
    let own_groups = groups.iter().filter(|(_, group)| {
        group
            .hosts
            .iter()
            .any(|host| &host.name == context.host_name)
    });
    let mut hosts: Vec<HostName> = own_groups
        .flat_map(|(name, _)| context.hosts_of(name.as_str()))
        .collect();
    hosts.retain(|host| host != context.host_name);
    hosts
}

/// Returns the corresponding path on another host: the same inventory variable, or else the same path.
pub(crate) fn corresponding_path(context: &Context<'_>, other: &HostName, path: &str) -> String {
    let env = context.env;
    let own = env.inventory.host(context.host_name);
    let names = own
        .into_iter()
        .flat_map(|(_, group, host)| host.vars.keys().chain(group.vars.keys()));
    names
        .filter(|name| {
            string_var(env, context.host_name, name)
                .is_some_and(|value| value.trim_end_matches('/') == path)
        })
        .find_map(|name| string_var(env, other, name))
        .map_or_else(
            || path.to_owned(),
            |path| path.trim_end_matches('/').to_owned(),
        )
}

/// Returns the first name to which a session has renamed a directory, unless it has renamed it back. For a mount point,
/// that is inside the directory.
pub(crate) async fn renamed_path(
    host: &dyn Host,
    path: &str,
    session: &str,
) -> Result<Option<String>, HostError> {
    let dir = HostDir::find(host, path).await?;
    let prefix = dir.aside_name(&format!("{session}-a"));
    for directory in dir.aside_places() {
        if host.stat(directory).await?.is_none() {
            continue;
        }
        let entries = host.list(directory, ENTRIES_MAX).await?;
        let attempts = entries
            .iter()
            .filter_map(|entry| entry.name.strip_prefix(&prefix)?.parse::<u64>().ok());
        if let Some(attempt) = attempts.min() {
            return Ok(Some(format!(
                "{}/{prefix}{attempt}",
                directory.trim_end_matches('/')
            )));
        }
    }
    Ok(None)
}

/// Reads the log in a directory with the program on the host.
pub(crate) async fn read_log_summary(
    context: &Context<'_>,
    path: &str,
) -> Result<ReplicaSummary, String> {
    let replica = Replica {
        blank: true,
        ..Replica::at(path)
    };
    let report = remote_check::check(context, FileProbe::Replica(replica)).await;
    let summary = ReplicaOutputs::read(&report.outputs)
        .summary
        .filter(|summary| summary.mesos_view.certain);
    summary.ok_or(report.seen)
}

/// Describes the state in a log, if this session cannot have written it.
pub(crate) fn describe_foreign_state(log: &ReplicaSummary) -> Option<String> {
    let held = &log.content.held;
    // A scheduler that started with an empty log also registers.
    let stored = held.tasks + held.cron_count + held.quota_count + held.update_count;
    if let Some(framework) = held
        .framework_id
        .as_deref()
        .filter(|id| !id.is_empty() && (stored > 0 || !held.complete))
    {
        return Some(format!(
            "its log has {} tasks of framework {framework}",
            held.tasks
        ));
    }
    match log.content.replay {
        ReplayOutcome::EmptyByLoss | ReplayOutcome::Fatal => {
            Some("its log has a damaged state".to_owned())
        }
        ReplayOutcome::Blank
        | ReplayOutcome::NoopsOnly
        | ReplayOutcome::FromSnapshot
        | ReplayOutcome::TransactionsOnly => (log.salvage.hidden > 0)
            .then(|| "its log has positions that no replica would read".to_owned()),
    }
}
