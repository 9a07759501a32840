//! Asks whether the plans of the shipped runbooks can run on a host, as a session does before its first change.

use futures_util::future::join_all;

use super::{
    CheckedHost,
    check_up::{CheckKind, CheckRow, CheckState},
};
use runbook::{
    Mode,
    inventory::{Inventory, check_needs},
    kind::Possible,
    model::{Runbook, Target},
};
use session::{RenderContext, SessionStart, State};

pub const ADVICE: &str = "repair this, or correct the inventory; no restore starts before";

/// Returns a session that has not begun, for each runbook that can use the inventory.
pub fn unbegun_sessions(runbooks: &[Runbook], inventory: &Inventory) -> Vec<State> {
    let usable = runbooks
        .iter()
        .filter(|runbook| check_needs("", runbook, inventory).is_ok());
    let sessions = usable.map(|runbook| {
        let opened = SessionStart {
            session: "doctor".to_owned(),
            mode: Mode::Recovery,
            operator: String::new(),
            machine: String::new(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            runbook_name: runbook.id.clone(),
            runbook: String::new(),
            runbook_sha256: String::new(),
            inventory_name: inventory.cluster.clone(),
            inventory: inventory.clone(),
        };
        State::with_runbook(opened, runbook.clone(), engine::system_clock())
    });
    sessions.collect()
}

/// Returns a row for each runbook with a plan that cannot run. It is only a note if another plan can.
pub async fn rows(target: &CheckedHost) -> Vec<CheckRow> {
    let mut rows = Vec::new();
    for state in &target.doctor.unbegun {
        let context = RenderContext::new(state, &target.name);
        let plans = (state.runbook().all_steps())
            .filter(|step| matches!(step.on, Target::Group(_)))
            .flat_map(|step| &step.gates)
            .filter(|gate| {
                gate.kind
                    .get()
                    .is_some_and(|check: &Possible| check.plan.is_some())
            })
            .filter_map(|gate| context.render_kind(&gate.kind).ok());
        let found = join_all(plans.map(|plan| target.check(CheckKind::Inventory, plan))).await;
        rows.extend(judge(found));
    }
    rows
}

/// The best plan decides.
fn judge(plans: Vec<CheckRow>) -> Option<CheckRow> {
    let best = plans.iter().map(|plan| plan.state).min()?;
    if best == CheckState::Well {
        let closed = plans
            .into_iter()
            .find(|plan| plan.state != CheckState::Well)?;
        return Some(CheckKind::Ready.good(format!(
            "note: a restore can run, but not by every route; {}",
            closed.seen
        )));
    }
    let row = plans.into_iter().find(|plan| plan.state == best)?;
    Some(row.with_advice(ADVICE))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_problem_of_every_plan_fails() {
        use CheckState::{NotWell, Unknown, Well};
        for (plans, expected) in [
            ([Well, Well], None),
            ([NotWell, Well], Some(Well)),
            ([NotWell, Unknown], Some(Unknown)),
            ([NotWell, NotWell], Some(NotWell)),
        ] {
            let rows = plans.map(|state| CheckKind::Inventory.row(state, String::new()));
            assert_eq!(
                judge(rows.into()).map(|row| row.state),
                expected,
                "{plans:?}"
            );
        }
    }
}
