//! Compares the replicas of all hosts: finds one that is older than a restore of the others, and one with data that all
//! others lost.

use super::{Doctor, START, Schedulers};
use crate::discovery::{Checked, Row, State};
use logs::replog::verdict::{
    Decision, Evidence, OLD_REMEDY, Replica, Values, Verdict, judge, older_than_restore,
};
use runbook::model::HostName;
use session::Report;

/// Shown for a log that may still catch up, or may be older than a restore. This cannot be told apart.
pub(super) const BEHIND: &str = "; it ends before the others begin";

/// Converts the result of a check for the comparison.
pub(super) fn replica(
    host: &HostName,
    report: &Report,
    values: Option<Vec<u8>>,
) -> Option<Replica> {
    let summary = serde_json::from_value(report.outputs.get("summary")?.clone()).ok()?;
    let live = report
        .outputs
        .get("lock_holder")
        .is_some_and(|holder| !holder.is_null());
    let values = values.and_then(|bytes| Values::from_bytes(&bytes).ok());
    Some(Replica {
        live,
        values,
        ..Replica::new(host.0.clone(), Some(summary))
    })
}

/// Adds to the rows which logs are older than the others or differ from them, and whether a lost log can be recovered.
pub(super) fn compare(
    doctor: &Doctor,
    names: &[HostName],
    schedulers: &Schedulers,
    rows: &mut Vec<Row>,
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
        replicas.push(replica.unwrap_or_else(|| Replica::new(name.0.clone(), None)));
    }
    let older = older_than_restore(&read, quorum as usize);
    let verdict = judge(&Evidence {
        replicas,
        quorum,
        ..Evidence::default()
    });
    for row in rows.iter_mut().filter(|row| row.check == Checked::Log) {
        for old in &older {
            if !row.is_on(&old.host) {
                continue;
            }
            if old.may_catch_up {
                row.seen.push_str(BEHIND);
                row.state = row.state.max(State::Unknown);
            } else {
                *row = Checked::Log.bad(&old.is).on(&old.host).mending(old.remedy);
            }
        }
        explain_difference(row, &verdict);
    }
    if let Decision::DoNotTouchSurvivor { .. } = verdict.decision {
        let advice = format!("do not initialize or delete any log. Recover it with `{START}`");
        rows.insert(0, Checked::Log.bad(verdict.diagnosis()).mending(advice));
    }
}

/// Tells in the row of a log that the replicas have different values at the same positions.
fn explain_difference(row: &mut Row, verdict: &Verdict) {
    let (Some(why), Some(host)) = (verdict.differs(), row.host.as_deref()) else {
        return;
    };
    if verdict.contrary().contains(&host) {
        let summary = format!(
            "the log on {host} differs from the others: {why}. After an election it could replace them"
        );
        *row = Checked::Log.bad(summary).on(host).mending(OLD_REMEDY);
    } else if !verdict.lets_start() {
        row.state = State::NotWell;
        row.seen = format!("the replicas have different logs: {why}");
    }
}
