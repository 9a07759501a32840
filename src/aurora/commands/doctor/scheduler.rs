//! Checks a running scheduler, and compares it with the inventory.

use crate::{
    aurora_commands::survey::SERVICE,
    doctor::{
        CheckedHost,
        check_up::{CheckKind, CheckRow, CheckState},
        plans::{self, Plans},
        runbook_checks,
    },
};
use actions::kinds::Service;
use aurora::{
    releases::AuroraVersion,
    vars::{SchedulerLifecycle, Vars},
};
use aurora_kinds::{Flags, client::SchedulerClient};
use runbook::plan::describe_on;

/// Checks the scheduler's `/vars`, and returns them.
pub(super) async fn rows(target: &CheckedHost) -> (Vec<CheckRow>, Option<Vars>) {
    let url = match target.needed_var("api_url") {
        Ok(url) => url,
        Err(why) => return (vec![CheckKind::Scheduler.unknown(why)], None),
    };
    let request = async {
        SchedulerClient::new(&url, super::options_of(&target.doctor))?
            .vars()
            .await
    };
    match request.await {
        Ok(vars) => {
            let rows = vec![
                lifecycle(&vars),
                release_row(target, &vars).await,
                quorum_row(target).await,
            ];
            (rows, Some(vars))
        }
        Err(error) => {
            let row = CheckKind::Scheduler
                .bad(format!("no answer at {url}: {error}"))
                .with_advice_to_start("start it, and make its port reachable from this machine");
            (vec![row], None)
        }
    }
}

fn lifecycle(vars: &Vars) -> CheckRow {
    let row = match vars.lifecycle() {
        Ok(dead @ SchedulerLifecycle::Dead) => {
            CheckKind::Scheduler.bad(format!("it answers, but is {dead}: it is about to exit"))
        }
        Ok(state) => CheckKind::Scheduler.good(format!("it answers, {state}")),
        Err(why) => CheckKind::Scheduler.unknown(format!("it answers, but {why}")),
    };
    row.with_advice("find the reason in its log with `firstlight log scan`")
}

/// Runs the gate that compares the inventory with the running scheduler, after `narrow` has left one value in it.
async fn running_gate(
    target: &CheckedHost,
    check: CheckKind,
    narrow: impl Fn(&mut Flags),
) -> CheckRow {
    let pick = |gate: &Flags| {
        let mut gate = gate.clone();
        narrow(&mut gate);
        matches!(gate, Flags::Running { .. }).then_some(gate)
    };
    let row = match runbook_checks::part_of_gate(&target.doctor, &target.name, "way-is-open", pick)
    {
        Ok(gate) => target.check(check, gate.into()).await,
        Err(why) => check.unknown(why),
    };
    row.with_advice("correct the inventory, or else the scheduler's installation")
}

async fn release_row(target: &CheckedHost, vars: &Vars) -> CheckRow {
    let mut row = running_gate(target, CheckKind::Version, |gate| {
        if let Flags::Running { where_given, .. } = gate {
            where_given.clear();
        }
    })
    .await;
    let Some(expected) = target
        .var("version")
        .filter(|_| row.state == CheckState::Well)
    else {
        return row;
    };
    // The gate compares only a build's version. Old releases have none, but their jar or their flags give a hint.
    let hint = AuroraVersion::from_vars(vars);
    if vars.build_version().is_some() || hint.fits(&expected) {
        row.seen = format!("it fits the inventory's {expected}");
        return row;
    }
    let row = match vars.release() {
        Some(jar) => CheckKind::Version.bad(format!("it is {jar}, the inventory has {expected}")),
        None => CheckKind::Version.unknown(format!("not reported; probably {hint}")),
    };
    row.with_advice("check `version` in the inventory: flags and calls depend on it")
}

async fn quorum_row(target: &CheckedHost) -> CheckRow {
    let quorum = target.var("quorum").unwrap_or_default();
    let mut row = running_gate(target, CheckKind::Quorum, |gate| {
        if let Flags::Running {
            has,
            where_given,
            version,
            ..
        } = gate
        {
            *version = None;
            where_given.retain(|flag, _| flag == "native_log_quorum_size");
            // Without this flag, a scheduler uses a quorum of 1.
            if quorum != "1" {
                has.clone_from(where_given);
            }
        }
    })
    .await;
    if row.state == CheckState::Well {
        // Without the process, hosts with this result share a row.
        row.seen = format!("it fits the inventory's {quorum}");
    }
    row
}

/// Makes the checks that a restore makes before it stops anything. Returns the failed ones, or one row if all pass.
pub(super) async fn compare_with_inventory(target: &CheckedHost, plans: &[Plans]) -> Vec<CheckRow> {
    let mut rows = runbook_checks::run(target, runbook_checks::before_first_stop(target)).await;
    rows.push(isolated(target).await);
    rows.retain(|row| row.state != CheckState::Well);
    let plans = plans::rows(target, plans).await.into_iter();
    let (notes, problems): (Vec<_>, Vec<_>) = plans.partition(|row| row.state == CheckState::Well);
    rows.extend(problems);
    if rows.is_empty() {
        rows.push(CheckKind::Inventory.good("it matches everything that is running"));
    }
    rows.extend(notes);
    rows.extend(silent_log(target).await);
    rows
}

/// A session does without a log file that gets no line, so this is only a note.
async fn silent_log(target: &CheckedHost) -> Option<CheckRow> {
    let state = target.doctor.unbegun.first()?;
    let actions = state.runbook().step(&"logs".into())?.actions.iter();
    let look = actions
        .map(|action| &action.kind)
        .find(|kind| kind.get::<aurora_kinds::SchedulerDirs>().is_some())?;
    let look = session::RenderContext::new(state, &target.name)
        .render_kind(look)
        .ok()?;
    let report = target
        .doctor
        .check(target.name.clone(), look, crate::doctor::CHECK_TIMEOUT)
        .await;
    let why = aurora_kinds::SchedulerDirs::wrong_log_file(&report)?;
    Some(CheckKind::Ready.good(format!("note: {why}")))
}

/// Finds a scheduler that still runs with flags that isolate it from the master. It could win an election, and the
/// cluster would be down.
async fn isolated(target: &CheckedHost) -> CheckRow {
    let restart = Service::Restart(SERVICE.into());
    let restart = describe_on(&restart.into(), target.doctor.inventory(), &target.name);
    let row = target
        .check_gate::<Flags>(CheckKind::Flags, "all-run")
        .await;
    row.with_advice_to_start(format!(
        "correct its flags file, then restart it: {restart}"
    ))
}
