//! Reads what earlier steps found out about the log, for `verdict`, `elections` and `quorum`.
//!
//! Hosts of the same group without a result count as unknown.

use serde::{Deserialize as _, de::DeserializeOwned};

use actions::prelude::*;
use logs::{
    logscan::{HostLogSummary, LeaderTerm},
    replog::{
        OldEnds, ReplicaSummary,
        verdict::{self, LeaderStability, ValueDigests},
    },
};
use session::OWN_STOPS_REGISTER;

/// Returns the replica of each host that takes part, and what could not be compared. Hosts of the group without
/// a result are unknown.
pub(super) async fn load_replicas(
    context: &Context<'_>,
    register: &str,
) -> Result<(Vec<verdict::ReplicaEvidence>, Vec<String>), String> {
    if context.register(register).is_none() {
        return Err(format!("{register} has no result yet"));
    }
    let mut hosts = sorted_hosts(context, register);
    hosts.retain(|host| !context.is_excluded(host));
    let (mut replicas, mut notes, mut locks_unknown) = (Vec::new(), Vec::new(), Vec::new());
    for host in &hosts {
        let summary = replica_summary(context, register, host)?;
        let [holder, saved] = ["lock_holder", "values"].map(|name| {
            context
                .output_of(register, host, name)
                .filter(|value| !value.is_null())
        });
        let values = match saved {
            Some(saved) => context.read_evidence(saved).await.map_err(error_text),
            None => Err("its values were not saved".to_owned()),
        };
        let values = values.and_then(|bytes| ValueDigests::from_bytes(&bytes).map_err(error_text));
        if let Err(why) = &values {
            notes.push(format!(
                "it is unknown whether {host} agrees with the others: {why}"
            ));
        }
        if let Some(why) = context.output_of(register, host, "lock_unknown") {
            let why = why.as_str().unwrap_or_default();
            locks_unknown.push(format!(
                "it is unknown whether a process had the log on {host} open: {why}"
            ));
        }
        let (values, live) = (values.ok(), holder.is_some());
        replicas.push(verdict::ReplicaEvidence {
            host: host.0.clone(),
            summary,
            digests: values,
            is_running: live,
        });
    }
    if replicas.iter().all(|replica| replica.digests.is_none()) {
        notes.truncate(1);
    }
    notes.append(&mut locks_unknown);
    Ok((replicas, notes))
}

/// Returns the hosts of a register and all other hosts of their groups.
pub(super) fn sorted_hosts(context: &Context<'_>, register: &str) -> Vec<HostName> {
    let mut hosts = context.hosts_for_register(register);
    hosts.sort();
    hosts.dedup();
    hosts
}

/// Returns the summary of a host's replica, if there is one.
pub(super) fn replica_summary(
    context: &Context<'_>,
    register: &str,
    host: &HostName,
) -> Result<Option<ReplicaSummary>, String> {
    let summary = context.output_of(register, host, "summary");
    summary
        .map(ReplicaSummary::deserialize)
        .transpose()
        .map_err(|error| {
            format!("the earlier result for the replica on {host} cannot be read: {error}")
        })
}

/// Returns where the replicas of a register end, including those on excluded hosts.
pub(super) fn old_ends(context: &Context<'_>, register: &str) -> Result<OldEnds, String> {
    let mut summaries = Vec::new();
    for host in sorted_hosts(context, register) {
        summaries.push((host.0.clone(), replica_summary(context, register, &host)?));
    }
    Ok(OldEnds::from_replicas(
        summaries
            .iter()
            .map(|(host, summary)| (host.as_str(), summary.as_ref())),
    ))
}

/// Returns the ends of the replicas as outputs, because a new log must begin after them.
pub(super) fn end_outputs(context: &Context<'_>, register: &str) -> Result<LogEndOutputs, String> {
    let old = old_ends(context, register)?;
    Ok(LogEndOutputs {
        last_position: old.highest.unwrap_or(0),
        all_read: old.unread.is_empty(),
        new_begin: json!(old.safe_position()),
        unread: json!(old.unread),
    })
}

outputs! {
    pub(super) struct LogEndOutputs {
        last_position: u64,
        all_read: bool,
        unread: Value,
        new_begin: Value,
    }
}

/// Returns the path of a host's log.
pub(super) fn replica_path<'a>(
    context: &Context<'a>,
    replicas: &str,
    host: &str,
) -> Option<&'a str> {
    context.output_of(replicas, &host.into(), "path")?.as_str()
}

/// Returns a summary of each host's scheduler log.
pub(super) fn log_summaries(context: &Context<'_>, register: &str) -> Vec<HostLogSummary> {
    context
        .results(register)
        .map(|(_, outputs)| HostLogSummary {
            elections: elections_in(context, outputs),
            from_ms: output_or_default(outputs, "from_ms"),
            lines: output_or_default(outputs, "lines"),
            counts: output_or_default(outputs, "counts"),
        })
        .collect()
}

/// Returns the leaderships in a log. If this session stopped the leader, that is no sign of trouble.
pub(super) fn elections_in(context: &Context<'_>, outputs: &Value) -> Vec<LeaderTerm> {
    let mut elections: Vec<LeaderTerm> = output_or_default(outputs, "elections");
    logs::logscan::mark_stopped_leaders(&own_stops(context), &mut elections);
    elections
}

/// Returns when this session stopped schedulers: begin and end in milliseconds since the epoch.
pub(super) fn own_stops(context: &Context<'_>) -> Vec<(i64, i64)> {
    context
        .results(OWN_STOPS_REGISTER)
        .filter_map(|(_, times)| Vec::deserialize(times).ok())
        .flatten()
        .collect()
}

/// Reads an output of `log_lines`; the default if it is missing.
fn output_or_default<T: DeserializeOwned + Default>(outputs: &Value, name: &str) -> T {
    outputs
        .get(name)
        .and_then(|value| T::deserialize(value).ok())
        .unwrap_or_default()
}

/// Combines the leadership in the logs with what was watched in ZooKeeper. If the logs show changes, a short
/// time with a stable leader does not disprove them.
pub(super) fn combine_with_watched(
    by_logs: LeaderStability,
    context: &Context<'_>,
    watched: Option<&str>,
) -> LeaderStability {
    let observed = watched_output(context, watched, "watched");
    match (by_logs, observed.as_str()) {
        (LeaderStability::Stable | LeaderStability::Unknown, "changing") => {
            LeaderStability::Flapping
        }
        (by_logs, _) => by_logs,
    }
}

/// Reads an output of `leadership`; empty if nobody watched.
pub(super) fn watched_output(context: &Context<'_>, register: Option<&str>, name: &str) -> String {
    let output = register.and_then(|register| {
        context
            .results(register)
            .find_map(|(_, outputs)| outputs.get(name)?.as_str())
    });
    output.unwrap_or_default().to_owned()
}
