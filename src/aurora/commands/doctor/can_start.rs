//! Asks whether the schedulers can start, as a session does before the stop.

use crate::doctor::{
    Doctor,
    check_up::{CheckKind, CheckRow, CheckState},
    runbook_checks,
};
use aurora_kinds::{CanStart, StartOutputs};
use runbook::{model::LOCAL, output::Output as _};

const ADVICE: &str =
    "repair this before the scheduler is stopped or restarted: it would not come back";

/// Returns the faults and the warnings of the hosts that answer. Other rows report an incomplete inventory.
pub(super) async fn rows(doctor: &Doctor, of_hosts: &[CheckRow]) -> Vec<CheckRow> {
    let Ok(check) = runbook_checks::gate::<CanStart>(doctor, &LOCAL.into(), "can-start") else {
        return Vec::new();
    };
    let report = doctor.check_here(check.into()).await;
    let mut rows = Vec::new();
    for start in StartOutputs::read(&report.outputs).hosts {
        let mut own = of_hosts.iter().filter(|row| row.is_on_host(&start.host.0));
        if !own.any(|row| row.check == CheckKind::Reach && row.state == CheckState::Well) {
            continue;
        }
        let fault = start.fault.map(|why| {
            let row = CheckKind::Ready.bad(format!("it cannot start: {why}"));
            row.with_advice(ADVICE)
        });
        let warning = (start.warning).map(|why| CheckKind::Ready.good(format!("warning: {why}")));
        rows.extend(fault.into_iter().chain(warning).map(|row| CheckRow {
            host: Some(start.host.to_string()),
            ..row
        }));
    }
    rows
}
