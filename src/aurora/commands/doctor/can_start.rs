//! Asks whether the schedulers can start, as a session does before the stop.

use crate::doctor::{
    Doctor,
    check_up::{CheckKind, CheckRow, CheckState, RowReason},
    runbook_checks,
};
use aurora_kinds::{CanStart, StartOutputs};
use runbook::{model::LOCAL, output::Output as _};

const ADVICE: &str =
    "repair this first. If the scheduler still runs, it would not come back after a stop";

/// Adds the faults and the warnings of the hosts that answer. Other rows report an incomplete inventory.
pub(super) async fn add_rows(doctor: &Doctor, rows: &mut Vec<CheckRow>) {
    let Ok(check) = runbook_checks::gate::<CanStart>(doctor, &LOCAL.into(), "can-start") else {
        return;
    };
    let report = doctor.check_here(check.into()).await;
    for start in StartOutputs::read(&report.outputs).hosts {
        let host = start.host.as_str();
        let mut own = rows.iter().filter(|row| row.is_on_host(host));
        if !own.any(|row| row.check == CheckKind::Reach && row.state == CheckState::Well) {
            continue;
        }
        if let Some(why) = start.fault {
            // No route is open on this host.
            rows.retain(|row| {
                !(row.is_on_host(host) && row.reason == Some(RowReason::RouteClosed))
            });
            let row = CheckKind::Ready.bad(format!("it cannot start: {why}"));
            rows.push(row.with_advice(ADVICE).on_host(host));
        }
        if let Some(why) = start.warning {
            let row = CheckKind::Ready.good(format!("warning: {why}"));
            rows.push(row.with_remark(RowReason::Warning).on_host(host));
        }
    }
}
