//! Checks a running scheduler, and compares it with the inventory.

use crate::{
    aurora_commands::survey::{SERVICE, normalize_release},
    doctor::{
        CheckedHost,
        check_up::{CheckKind, CheckRow, CheckState},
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
                version(target, &vars),
                quorum(target, &vars),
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

fn version(target: &CheckedHost, vars: &Vars) -> CheckRow {
    let running = vars.release().as_deref().and_then(normalize_release);
    let guessed = AuroraVersion::from_vars(vars);
    match (running, target.var("version")) {
        (running, None) => CheckKind::Version
            .unknown(format!(
                "it is {}, and the inventory has no version",
                running.unwrap_or(guessed.to_string())
            ))
            .with_advice("write `version` into the inventory: flags and calls depend on it"),
        (None, Some(expected)) if guessed.fits(&expected) => CheckKind::Version.good(format!(
            "not reported; the inventory's {expected} fits {guessed}"
        )),
        (None, _) => CheckKind::Version.unknown(format!("not reported; probably {guessed}")),
        (Some(running), Some(expected))
            if normalize_release(&expected).as_ref() == Some(&running) =>
        {
            CheckKind::Version.good(running)
        }
        (Some(running), Some(expected)) => {
            let advice = "correct `version` in the inventory. If the hosts have different versions, finish the upgrade first";
            CheckKind::Version
                .bad(format!("it is {running}, the inventory has {expected}"))
                .with_advice(advice)
        }
    }
}

fn quorum(target: &CheckedHost, vars: &Vars) -> CheckRow {
    let Some(flags) = vars.flags() else {
        return CheckKind::Quorum.unknown("it does not show its command line");
    };
    let quorum = flags.get("native_log_quorum_size").unwrap_or("1");
    let summary = format!("it runs with a quorum of {quorum}");
    match target.var("quorum") {
        Some(expected) if quorum == expected => CheckKind::Quorum.good(summary),
        Some(expected) => CheckKind::Quorum
            .bad(format!("{summary}, the inventory has {expected}"))
            .with_advice(
                "set -native_log_quorum_size on every scheduler to the majority of all schedulers",
            ),
        None => CheckKind::Quorum
            .unknown(format!("{summary}, the inventory has none"))
            .with_advice("write `quorum` into the inventory: the majority of all schedulers"),
    }
}

/// Makes the checks that a restore makes before it stops anything. Returns the failed ones, or one row if all pass.
pub(super) async fn compare_with_inventory(target: &CheckedHost) -> Vec<CheckRow> {
    let mut rows = runbook_checks::run(target, runbook_checks::before_first_stop(target)).await;
    rows.push(isolated(target).await);
    rows.retain(|row| row.state != CheckState::Well);
    let plans = crate::doctor::plans::rows(target).await.into_iter();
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
