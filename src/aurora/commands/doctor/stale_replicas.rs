//! Judges the replicas of all hosts together, as the diagnosis of a session does. `settle` reads the same rows, so all
//! three say the same about a replica.

use super::{START, Schedulers};
use crate::doctor::{
    Doctor,
    check_up::{CheckKind, CheckRow, CheckState, RowReason},
};
use aurora::{impact::LiveSide, mesos::state::MesosFramework};
use logs::replog::verdict::{
    LogDecision, LogVerdict, ReplicaEvidence, ReplicaVerdict, STALE_ADVICE, TriageAnswer,
    VerdictInput, find_stale_replicas, judge,
};
use runbook::model::HostName;

/// The advice for a replica that needs no repair, although it cannot vote yet.
const COPIES_ADVICE: &str =
    "do not initialize it: while its scheduler runs, it copies the log from the others";

/// Adds to the rows which logs are older than the others or differ from them, and whether a lost log can be recovered.
pub(super) fn compare(
    doctor: &Doctor,
    names: &[HostName],
    schedulers: &Schedulers,
    live: &LiveSide,
    rows: &mut Vec<CheckRow>,
) {
    let quorum = doctor.cluster_var("quorum").unwrap_or_default();
    let Ok(quorum) = quorum.trim().parse::<u32>() else {
        return withdraw_starts(rows, |_| {
            Some("the logs cannot be judged without the quorum".to_owned())
        });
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
        running_tasks: live.master.state().map(|state| {
            state
                .aurora_frameworks()
                .map(MesosFramework::alive_tasks)
                .sum()
        }),
        ..VerdictInput::default()
    });
    withdraw_starts(rows, |host| {
        let scheduler = schedulers.get(&host.into())?;
        let is_usurper = scheduler
            .framework_id()
            .is_some_and(|id| live.is_usurper(Some(id)));
        verdict
            .why_no_start(scheduler.replica.as_ref())
            .or(is_usurper.then(|| "its log has a new framework".to_owned()))
    });
    for row in rows.iter_mut().filter(|row| row.check == CheckKind::Log) {
        let replica = verdict
            .replicas
            .iter()
            .find(|replica| row.is_on_host(&replica.host));
        if let Some(replica) = replica {
            let others = verdict
                .replicas
                .iter()
                .filter(|other| other.fit == TriageAnswer::Yes);
            apply_verdict(row, replica, others.count() >= quorum as usize);
        }
        if let Some(old) = older
            .iter()
            .find(|old| !old.may_catch_up && row.is_on_host(&old.host))
        {
            *row = CheckKind::Log
                .bad(&old.description)
                .on_host(&old.host)
                .with_advice(old.advice)
                .with_reason(RowReason::StaleData);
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
        TriageAnswer::No => CheckState::NotWell,
        _ if replica.is_behind() => CheckState::Unknown,
        _ => return,
    };
    if row.state < state {
        row.state = state;
        row.seen = format!("{} (diagnosis: {})", row.seen, replica.log);
    }
    if !has_good_quorum {
        row.mend
            .get_or_insert_with(|| format!("judge all replicas with `{START}`"));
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
