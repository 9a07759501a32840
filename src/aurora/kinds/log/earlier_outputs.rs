//! Reads what earlier steps found out about the log, for `verdict`, `elections` and `quorum`.
//!
//! Hosts of the same group without a result count as unknown.

use crate::{
    leaders::leadership::{LeadershipOutputs, Watched},
    outputs::{LogEnds, LogLinesOutputs, ReplicaOutputs},
};
use actions::prelude::*;
use logs::{
    logscan::{HostLogSummary, LeaderTerm},
    replog::{
        OldEnds, ReplicaSummary,
        verdict::{self, LeaderStability, ValueDigests},
    },
};

/// Returns the replica of each host that takes part, and what could not be compared. Hosts of the group without
/// a result are unknown.
pub(crate) async fn load_replicas(
    context: &Context<'_>,
    register: &str,
) -> Result<(Vec<verdict::ReplicaEvidence>, Vec<String>), String> {
    if !context.has_register(register) {
        return Err(format!("{register} has no result yet"));
    }
    let mut hosts = sorted_hosts(context, register);
    hosts.retain(|host| !context.is_excluded(host));
    let (mut replicas, mut notes, mut locks_unknown) = (Vec::new(), Vec::new(), Vec::new());
    for host in &hosts {
        let read: ReplicaOutputs = context.result_of(register, host).unwrap_or_default();
        let values = match read.saved.and_then(|saved| saved.values) {
            Some(saved) => context
                .read_evidence(Some(&saved))
                .await
                .map_err(error_text),
            None => Err("its values were not saved".to_owned()),
        };
        let values = values.and_then(|bytes| ValueDigests::from_bytes(&bytes).map_err(error_text));
        if let Err(why) = &values {
            notes.push(format!(
                "it is unknown whether {host} agrees with the others: {why}"
            ));
        }
        if let Some(why) = read.lock_unknown {
            locks_unknown.push(format!(
                "it is unknown whether a process had the log on {host} open: {why}"
            ));
        }
        let (values, live) = (values.ok(), read.lock_holder.is_some());
        replicas.push(verdict::ReplicaEvidence {
            host: host.0.clone(),
            summary: read.summary,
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
pub(crate) fn sorted_hosts(context: &Context<'_>, register: &str) -> Vec<HostName> {
    let mut hosts = context.hosts_for_register(register);
    hosts.sort();
    hosts.dedup();
    hosts
}

/// Returns the summary of a host's replica, if there is one.
pub(crate) fn replica_summary(
    context: &Context<'_>,
    register: &str,
    host: &HostName,
) -> Option<ReplicaSummary> {
    context.result_of::<ReplicaOutputs>(register, host)?.summary
}

/// Returns where the replicas of a register end, including those on excluded hosts.
pub(crate) fn old_ends(context: &Context<'_>, register: &str) -> OldEnds {
    let mut summaries = Vec::new();
    for host in sorted_hosts(context, register) {
        summaries.push((host.0.clone(), replica_summary(context, register, &host)));
    }
    OldEnds::from_replicas(
        summaries
            .iter()
            .map(|(host, summary)| (host.as_str(), summary.as_ref())),
    )
}

/// Returns the ends of the replicas as outputs, because a new log must begin after them.
pub(crate) fn end_outputs(context: &Context<'_>, register: &str) -> LogEnds {
    let old = old_ends(context, register);
    LogEnds {
        last_position: old.highest.unwrap_or(0),
        all_read: old.unread.is_empty(),
        new_begin: old.safe_position(),
        unread: old.unread,
    }
}

/// Returns the path of a host's log.
pub(crate) fn replica_path(context: &Context<'_>, replicas: &str, host: &str) -> Option<String> {
    context
        .result_of::<ReplicaOutputs>(replicas, &host.into())?
        .path
}

/// Returns a summary of each host's scheduler log.
pub(crate) fn log_summaries(context: &Context<'_>, register: &str) -> Vec<HostLogSummary> {
    context
        .results(register)
        .map(|(_, outputs)| HostLogSummary {
            elections: elections_in(context, &outputs),
            from_ms: outputs.from_ms,
            lines: outputs.read.lines,
            counts: outputs.counts,
        })
        .collect()
}

/// Returns the leaderships in a log. If this session or a recent one stopped the leader, that is no sign of trouble.
pub(crate) fn elections_in(context: &Context<'_>, outputs: &LogLinesOutputs) -> Vec<LeaderTerm> {
    let mut elections = outputs.elections.clone();
    let stops = [context.own_stops(), &context.env.earlier_stops].concat();
    logs::logscan::mark_stopped_leaders(&stops, &mut elections);
    elections
}

/// Combines the leadership in the logs with what was watched in ZooKeeper. If the logs show changes, a short
/// time with a stable leader does not disprove them.
pub(crate) fn combine_with_watched(
    by_logs: LeaderStability,
    context: &Context<'_>,
    watched: Option<&String>,
) -> LeaderStability {
    let observed = context.optional_result::<LeadershipOutputs>(watched);
    match (by_logs, observed.and_then(|observed| observed.watched)) {
        (LeaderStability::Stable | LeaderStability::Unknown, Some(Watched::Changing)) => {
            LeaderStability::Flapping
        }
        (by_logs, _) => by_logs,
    }
}
