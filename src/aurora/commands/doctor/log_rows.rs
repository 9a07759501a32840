//! Prints the verdict of the diagnosis in the rows of the logs. `settle` reads the same rows.

use super::{START, Schedulers};
use crate::doctor::check_up::{CheckKind, CheckRow, CheckState, RowReason};
use aurora::impact::LiveSide;
use aurora_kinds::outputs::{Decision, VerdictOutputs};
use logs::replog::verdict::{LogVerdict, ReplicaVerdict, STALE_ADVICE, TriageAnswer};

/// The advice for a replica that needs no repair, although it cannot vote yet.
const COPIES_ADVICE: &str =
    "do not initialize it: while its scheduler runs, it copies the log from the others";

/// Gives each row of a log its state, and says first if the log has to be recovered.
pub(super) fn apply(
    diagnosed: &Result<VerdictOutputs, String>,
    quorum: usize,
    schedulers: &Schedulers,
    live: &LiveSide,
    rows: &mut Vec<CheckRow>,
) {
    let (outputs, verdict) = match diagnosed {
        Ok(outputs) if let Some(verdict) = &outputs.verdict => (outputs, verdict),
        other => {
            let why = format!(
                "the logs cannot be judged{}",
                text::compose::phrase(": ", other.as_ref().err(), "")
            );
            withdraw_starts(rows, |_| Some(why.clone()));
            for row in rows.iter_mut().filter(|row| row.check == CheckKind::Log) {
                row.state = row.state.max(CheckState::Unknown);
            }
            rows.push(CheckKind::Log.unknown(why));
            return;
        }
    };
    withdraw_starts(rows, |host| {
        let replica = schedulers.get(&host.into())?.replica(host);
        let summary = replica
            .as_ref()
            .and_then(|replica| replica.summary.as_ref());
        let framework = summary.and_then(|summary| summary.content.held.framework_id.as_deref());
        let is_usurper = framework.is_some() && live.is_usurper(framework);
        verdict
            .why_no_start(replica.as_ref())
            .or(is_usurper.then(|| "its log has a new framework".to_owned()))
    });
    let good = verdict
        .replicas
        .iter()
        .filter(|replica| replica.fit == TriageAnswer::Yes);
    let has_good_quorum = good.count() >= quorum;
    for row in rows.iter_mut().filter(|row| row.check == CheckKind::Log) {
        let mut replicas = verdict.replicas.iter();
        let Some(replica) = replicas.find(|replica| row.is_on_host(&replica.host)) else {
            continue;
        };
        apply_verdict(row, replica, has_good_quorum);
        if let Some(why) = verdict.why_older(&replica.host) {
            *row = CheckKind::Log
                .bad(why)
                .on_host(&replica.host)
                .with_advice(STALE_ADVICE)
                .with_reason(RowReason::StaleData);
        }
        explain_difference(row, verdict);
    }
    if matches!(
        outputs.decision,
        Decision::Survivor | Decision::Reinitialize
    ) {
        put_diagnosis_first(outputs, rows);
    }
}

/// Its advice is the only one for the logs and for the leader.
fn put_diagnosis_first(outputs: &VerdictOutputs, rows: &mut Vec<CheckRow>) {
    for row in rows.iter_mut().filter(|row| row.mend.is_some()) {
        if row.check == CheckKind::Log && row.reason.is_none() {
            row.mend = None;
        } else if row.check == CheckKind::Leader {
            row.mend = Some("no leader can serve until the log is recovered".to_owned());
        }
    }
    let advice = format!(
        "do not initialize or delete any log. Recover it with `{START}`, which may kill fewer tasks than the backup alone"
    );
    let headline = format!("{}: {}", outputs.diagnosis, outputs.because);
    rows.insert(0, CheckKind::Log.bad(headline).with_advice(advice));
}

/// Replaces each advice to start a scheduler that a session would not start.
fn withdraw_starts(rows: &mut [CheckRow], why_not: impl Fn(&str) -> Option<String>) {
    for row in rows
        .iter_mut()
        .filter(|row| row.reason == Some(RowReason::NeedsStart))
    {
        if let Some(why) = row.host.as_deref().and_then(&why_not) {
            row.mend = Some(format!(
                "DO NOT START IT: {why}. `{START}` shows the way on"
            ));
        }
    }
}

/// Gives the row of a log the verdict on its replica. A log may only be renamed if a quorum of others is good.
fn apply_verdict(row: &mut CheckRow, replica: &ReplicaVerdict, has_good_quorum: bool) {
    let state = match replica.fit {
        TriageAnswer::Yes => return,
        TriageAnswer::No => CheckState::NotWell,
        TriageAnswer::Unsure => CheckState::Unknown,
    };
    if row.state < state {
        row.state = state;
        row.seen = format!("{} (diagnosis: {})", row.seen, replica.log);
    }
    let is_unread = state == CheckState::Unknown && !replica.is_behind();
    if is_unread || !has_good_quorum {
        row.mend = Some(format!("judge all replicas with `{START}`"));
        return;
    }
    let (reason, advice) = if replica.copies_from_others() {
        (RowReason::CopiesData, COPIES_ADVICE)
    } else {
        (RowReason::StaleData, STALE_ADVICE)
    };
    row.reason = Some(reason);
    row.mend = Some(advice.to_owned());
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
            .with_advice(STALE_ADVICE)
            .with_reason(RowReason::StaleData);
    } else if !verdict.allows_start() {
        row.state = CheckState::NotWell;
        row.seen = format!("the replicas have different logs: {why}");
    }
}
