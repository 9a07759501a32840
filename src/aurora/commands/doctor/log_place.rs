//! Shows what the plans predict for the log's directory, in the rows of the user, the directory and the free space.

use crate::doctor::{
    CheckedHost,
    check_up::{CheckKind, CheckRow, RowReason},
    plans::Plans,
};
use actions::kinds::Files;
use aurora_kinds::NewLog;
use runbook::kind::{Kind, LaterAction};
use session::{ActionPrediction, Cause, Finding};

/// Each row with its text if it passes, and its advice otherwise.
const ROWS: [(CheckKind, &str, &str); 3] = [
    (
        CheckKind::User,
        "it may replace the log",
        "write `sudo: root` next to `to` in the inventory, and allow sudo without a password. On the host itself, start Firstlight with sudo",
    ),
    (
        CheckKind::LogDir,
        "a restore can replace it",
        "compare log_dir and scheduler_user in the inventory with the host",
    ),
    (
        CheckKind::Room,
        "a new log fits next to the old one",
        "free some space: a restore keeps the old log",
    ),
];

pub(super) async fn rows(target: &CheckedHost, plans: &[Plans], is_missing: bool) -> Vec<CheckRow> {
    let mut actions: Vec<&Kind> = Vec::new();
    let later = plans.iter().flat_map(|plans| &plans.0);
    for kind in later
        .flat_map(|plan| &plan.actions)
        .filter_map(LaterAction::kind)
    {
        let changes_log = matches!(kind.get(), Some(Files::MoveAside { .. }))
            || matches!(kind.get(), Some(NewLog::Stage(_)));
        if changes_log && !actions.contains(&kind) {
            actions.push(kind);
        }
    }
    let mut predictions = Vec::new();
    for kind in actions {
        predictions.push(target.doctor.predict(&target.name, kind).await);
    }
    // A restore needs no old log, so no plan refuses this. It is still a finding.
    if is_missing && let Some(dir) = target.var("log_dir") {
        let why = format!("{dir} does not exist");
        predictions.push(ActionPrediction::new(Finding::Fails, why));
    }
    present(&predictions)
}

/// A prediction ends at its first obstacle, so it says nothing about the other rows.
fn present(predictions: &[ActionPrediction]) -> Vec<CheckRow> {
    let obstacles: Vec<&ActionPrediction> = predictions
        .iter()
        .filter(|prediction| prediction.possible != Finding::Holds)
        .collect();
    let row = |(check, good, advice): (CheckKind, &str, &str)| {
        let row = match obstacles.iter().find(|found| row_of(found) == check) {
            Some(found) => check
                .row(found.possible.into(), found.summary.clone())
                .with_advice(advice),
            None if predictions.is_empty() => check
                .unknown("not checked, because the inventory lacks values that a restore needs"),
            None if obstacles.is_empty() => check.good(good),
            None => {
                check.unknown("not checked, because of another problem with the log's directory")
            }
        };
        row.with_reason(RowReason::PlanRefused)
    };
    ROWS.map(row).into()
}

fn row_of(obstacle: &ActionPrediction) -> CheckKind {
    match obstacle.cause {
        Some(Cause::PermissionDenied) => CheckKind::User,
        Some(Cause::DiskFull) => CheckKind::Room,
        _ => CheckKind::LogDir,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_obstacle_fails_its_own_row_and_leaves_the_others_unknown() {
        use crate::doctor::check_up::CheckState::{NotWell, Unknown, Well};
        let passes = || ActionPrediction::new(Finding::Holds, "");
        let fails = |cause| ActionPrediction {
            cause,
            ..ActionPrediction::new(Finding::Fails, "")
        };
        for (predictions, expected) in [
            (vec![], [Unknown; 3]),
            (vec![passes()], [Well; 3]),
            (vec![passes(), fails(None)], [Unknown, NotWell, Unknown]),
            (
                vec![fails(Some(Cause::PermissionDenied))],
                [NotWell, Unknown, Unknown],
            ),
            (
                vec![fails(Some(Cause::DiskFull)), fails(None)],
                [Unknown, NotWell, NotWell],
            ),
        ] {
            let states: Vec<_> = present(&predictions).iter().map(|row| row.state).collect();
            assert_eq!(states, expected, "{predictions:?}");
        }
    }
}
