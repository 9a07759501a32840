//! Compares the replicas of all hosts: finds one that is older than a restore of the others, and one with data that all
//! others lost.

use super::{Doctor, START, Schedulers};
use crate::discovery::{CheckKind, CheckRow, CheckState};
use logs::replog::verdict::{
    LogDecision, LogVerdict, ReplicaEvidence, STALE_ADVICE, VerdictInput, find_stale_replicas,
    judge,
};
use runbook::model::HostName;

/// Shown for a log that may still catch up, or may be older than a restore. This cannot be told apart.
pub(super) const BEHIND: &str = "; it ends before the others begin";

/// Adds to the rows which logs are older than the others or differ from them, and whether a lost log can be recovered.
pub(super) fn compare(
    doctor: &Doctor,
    names: &[HostName],
    schedulers: &Schedulers,
    rows: &mut Vec<CheckRow>,
) {
    let quorum = doctor.cluster_var("quorum").unwrap_or_default();
    let Ok(quorum) = quorum.trim().parse::<u32>() else {
        return;
    };
    let (mut read, mut replicas) = (Vec::new(), Vec::new());
    for name in names {
        let replica = schedulers
            .get(name)
            .and_then(|scheduler| scheduler.replica.clone());
        read.extend(replica.clone());
        // A replica that was not read is unknown.
        replicas.push(replica.unwrap_or_else(|| ReplicaEvidence::new(name.0.clone(), None)));
    }
    let older = find_stale_replicas(&read, quorum as usize);
    let verdict = judge(&VerdictInput {
        replicas,
        quorum,
        ..VerdictInput::default()
    });
    for row in rows.iter_mut().filter(|row| row.check == CheckKind::Log) {
        for old in &older {
            if !row.is_on_host(&old.host) {
                continue;
            }
            if old.may_catch_up {
                row.seen.push_str(BEHIND);
                row.state = row.state.max(CheckState::Unknown);
            } else {
                *row = CheckKind::Log
                    .bad(&old.description)
                    .on_host(&old.host)
                    .with_advice(old.advice);
            }
        }
        explain_difference(row, &verdict);
    }
    if let LogDecision::DoNotTouchSurvivor { .. } = verdict.decision {
        let advice = format!("do not initialize or delete any log. Recover it with `{START}`");
        rows.insert(
            0,
            CheckKind::Log.bad(verdict.diagnosis()).with_advice(advice),
        );
    }
}

/// Tells in the row of a log that the replicas have different values at the same positions.
fn explain_difference(row: &mut CheckRow, verdict: &LogVerdict) {
    let (Some(why), Some(host)) = (verdict.difference_reason(), row.host.as_deref()) else {
        return;
    };
    if verdict.conflicting_hosts().contains(&host) {
        let summary = format!(
            "the log on {host} differs from the others: {why}. After an election it could replace them"
        );
        *row = CheckKind::Log
            .bad(summary)
            .on_host(host)
            .with_advice(STALE_ADVICE);
    } else if !verdict.allows_start() {
        row.state = CheckState::NotWell;
        row.seen = format!("the replicas have different logs: {why}");
    }
}
