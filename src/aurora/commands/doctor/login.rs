//! Checks that Aurora would let this machine stage and commit a backup.

use crate::doctor::{
    CHECK_TIMEOUT, CheckedHost,
    check_up::{CheckKind, CheckRow, CheckState},
    runbook_checks,
};
use aurora_kinds::AuroraLogin;
use aurora_kinds::outputs::LoginOutputs;
use runbook::output::Output as _;
use session::Finding;

/// Makes the check that a restore makes before it stops anything. A login that could not be tested does not block a
/// restore, but is unknown here.
pub(super) async fn row(target: &CheckedHost) -> CheckRow {
    let doctor = &target.doctor;
    let gate = match runbook_checks::gate::<AuroraLogin>(doctor, &target.name, "way-is-open") {
        Ok(gate) => gate,
        Err(why) => return CheckKind::Login.unknown(why),
    };
    let report = doctor
        .check(target.name.clone(), gate.into(), CHECK_TIMEOUT)
        .await;
    let is_tested = LoginOutputs::read(&report.outputs).tested;
    match report.finding {
        Finding::Holds if is_tested => CheckKind::Login.good(report.seen),
        Finding::Fails => CheckKind::Login
            .bad(report.seen)
            .with_advice("fix this now: without the login, no backup can be restored"),
        _ => CheckKind::Login
            .unknown(report.seen)
            .with_advice("check again when a scheduler answers"),
    }
}

/// Removes the rows of schedulers that could not be asked, if another one accepted the login. Before release 0.12, only
/// the leader answers.
pub(super) fn drop_untested(rows: &mut Vec<CheckRow>) {
    let has = |row: &CheckRow, state| row.check == CheckKind::Login && row.state == state;
    if rows.iter().any(|row| has(row, CheckState::Well)) {
        rows.retain(|row| !has(row, CheckState::Unknown));
    }
}
