//! Asks whether the plans of the shipped runbooks can run on a host, as a session does before its first change.

use super::{
    CheckedHost,
    check_up::{CheckKind, CheckRow, CheckState, RowReason},
};
use runbook::{
    Mode,
    inventory::{Inventory, check_needs},
    kind::{LaterCheck, Possible},
    model::{Runbook, Target},
};
use session::{RenderContext, SessionStart, State};

const ADVICE: &str = "repair this, or correct the inventory; no restore starts before";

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
            revision: 1,
            inventory_name: inventory.cluster.clone(),
            inventory: inventory.clone(),
        };
        State::with_runbook(opened, runbook.clone(), engine::system_clock())
    });
    sessions.collect()
}

/// The plans of one runbook on a host, each with its later steps.
pub struct Plans(pub Vec<Possible>);

/// Returns the plans of each runbook that can use the inventory.
pub fn of_host(target: &CheckedHost) -> Vec<Plans> {
    let of_runbook = |state: &State| {
        let context = RenderContext::new(state, &target.name);
        let plans = (state.runbook().all_steps())
            .filter(|step| matches!(step.on, Target::Group(_)))
            .flat_map(|step| &step.gates)
            .filter(|gate| {
                gate.kind
                    .get()
                    .is_some_and(|check: &Possible| check.plan.is_some())
            })
            .filter_map(|gate| context.render_kind(&gate.kind).ok()?.get().cloned());
        Plans(plans.collect())
    };
    target.doctor.unbegun.iter().map(of_runbook).collect()
}

/// Returns a row for each runbook with a plan that cannot run. It is only a note if another plan can.
pub async fn rows(target: &CheckedHost, runbooks: &[Plans]) -> Vec<CheckRow> {
    let mut rows = Vec::new();
    for Plans(plans) in runbooks {
        let (mut found, mut passed) = (Vec::new(), Vec::new());
        for plan in plans {
            let mut rest = plan.clone();
            for other in passed.iter().copied() {
                skip_shared(&mut rest, other);
            }
            let row = target.check(CheckKind::Inventory, rest.into()).await;
            if row.state == CheckState::Well {
                passed.push(plan);
            }
            found.push(row);
        }
        rows.extend(judge(found));
    }
    rows
}

/// Plans share most of their steps, and each prediction starts programs on the host. This leaves out what has passed
/// in another plan. A mistake here could only lose a note, because one plan that passes is enough.
fn skip_shared(plan: &mut Possible, passed: &Possible) {
    for action in &mut plan.actions {
        action.unasked |= passed
            .actions
            .iter()
            .any(|other| other.known == action.known);
    }
    plan.programs.retain(|needed| {
        let mut others = passed.programs.iter();
        !others.any(|other| other.host == needed.host && other.program == needed.program)
    });
    // The checks of a step are compared with each other, so they stay together.
    let is_new = |check: &&LaterCheck| !passed.checks.contains(check);
    let new_steps: Vec<String> = (plan.checks.iter().filter(is_new))
        .map(|check| check.step.clone())
        .collect();
    plan.checks.retain(|check| new_steps.contains(&check.step));
}

/// The best plan decides.
fn judge(plans: Vec<CheckRow>) -> Option<CheckRow> {
    let best = plans.iter().map(|plan| plan.state).min()?;
    if best == CheckState::Well {
        let closed = plans
            .into_iter()
            .find(|plan| plan.state != CheckState::Well)?;
        return Some(
            CheckKind::Ready
                .good(format!(
                    "note: a restore can run, but not by every route; {}",
                    closed.seen
                ))
                .with_remark(RowReason::RouteClosed),
        );
    }
    let row = plans.into_iter().find(|plan| plan.state == best)?;
    Some(row.with_advice(ADVICE).with_reason(RowReason::PlanRefused))
}

#[cfg(test)]
mod tests {
    use super::*;
    use actions::kinds::Files;
    use runbook::{
        kind::{Kind, LaterAction, PlannedAction},
        text::Text,
    };

    #[test]
    fn a_plan_skips_only_what_another_has_passed() {
        let plan = |steps: &[(&str, &str)]| {
            let mut plan = Possible::default();
            for (step, path) in steps {
                let kind: Kind = Files::Exists {
                    path: Text((*path).to_owned()),
                }
                .into();
                plan.actions.push(LaterAction {
                    step: (*step).to_owned(),
                    perhaps: false,
                    unasked: false,
                    known: PlannedAction::Whole(Box::new(kind.clone())),
                    way_past: None,
                });
                plan.checks.push(LaterCheck {
                    step: (*step).to_owned(),
                    kind,
                    is_local: false,
                    way_past: None,
                });
            }
            plan
        };
        let mut rest = plan(&[("stop", "/a"), ("start", "/b"), ("start", "/c")]);
        skip_shared(&mut rest, &plan(&[("stop", "/a"), ("start", "/b")]));
        let skipped: Vec<bool> = rest.actions.iter().map(|action| action.unasked).collect();
        assert_eq!(skipped, [true, true, false]);
        assert_eq!(
            rest.checks,
            plan(&[("start", "/b"), ("start", "/c")]).checks
        );
    }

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
