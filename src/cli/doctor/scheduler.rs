//! Checks a running scheduler, and compares it with the inventory.

use std::collections::BTreeMap;

use super::{CheckedHost, runbook_checks};
use crate::discovery::{Checked, Row, SERVICE, State, release};
use actions::{
    client::Client,
    kinds::{Flags, Service},
};
use aurora::{
    vars::{Lifecycle, Vars},
    version::AuroraVersion,
};
use runbook::{plan::describe_on, text::Text};

/// The flag that isolates a scheduler from the real master during a restore.
const MASTER: &str = "mesos_master_address";

/// Checks the scheduler's `/vars`, and returns them.
pub(super) async fn rows(on: &CheckedHost) -> (Vec<Row>, Option<Vars>) {
    let url = match on.needed_var("api_url") {
        Ok(url) => url,
        Err(why) => return (vec![Checked::Scheduler.unknown(why)], None),
    };
    let asked = async { Client::new(&url, on.doctor.options.clone())?.vars().await };
    match asked.await {
        Ok(vars) => {
            let rows = vec![lifecycle(&vars), version(on, &vars), quorum(on, &vars)];
            (rows, Some(vars))
        }
        Err(error) => {
            let row = Checked::Scheduler
                .bad(format!("no answer at {url}: {error}"))
                .mending("start it, and make its port reachable from this machine");
            (vec![row], None)
        }
    }
}

fn lifecycle(vars: &Vars) -> Row {
    let row = match vars.lifecycle() {
        Ok(dead @ Lifecycle::Dead) => {
            Checked::Scheduler.bad(format!("it answers, but is {dead}: it is about to exit"))
        }
        Ok(state) => Checked::Scheduler.good(format!("it answers, {state}")),
        Err(why) => Checked::Scheduler.unknown(format!("it answers, but {why}")),
    };
    row.mending("find the reason in its log with `firstlight log scan`")
}

fn version(on: &CheckedHost, vars: &Vars) -> Row {
    let found = vars.build_version().as_deref().and_then(release);
    let guessed = AuroraVersion::of(vars).to_string();
    match (found, on.var("version")) {
        (found, None) => Checked::Version
            .unknown(format!(
                "it is {}, and the inventory has no version",
                found.unwrap_or(guessed)
            ))
            .mending("write `version` into the inventory: flags and calls depend on it"),
        (None, _) => Checked::Version.unknown(format!("not reported; probably {guessed}")),
        (Some(found), Some(wanted)) if release(&wanted).as_ref() == Some(&found) => {
            Checked::Version.good(found)
        }
        (Some(found), Some(wanted)) => {
            let mend = "correct `version` in the inventory. If the hosts have different versions, finish the upgrade first";
            Checked::Version
                .bad(format!("it is {found}, the inventory has {wanted}"))
                .mending(mend)
        }
    }
}

fn quorum(on: &CheckedHost, vars: &Vars) -> Row {
    let Some(flags) = vars.flags() else {
        return Checked::Quorum.unknown("it does not show its command line");
    };
    let quorum = flags.get("native_log_quorum_size").unwrap_or("1");
    let seen = format!("it runs with a quorum of {quorum}");
    match on.var("quorum") {
        Some(wanted) if quorum == wanted => Checked::Quorum.good(seen),
        Some(wanted) => Checked::Quorum
            .bad(format!("{seen}, the inventory has {wanted}"))
            .mending(
                "set -native_log_quorum_size on every scheduler to the majority of all schedulers",
            ),
        None => Checked::Quorum
            .unknown(format!("{seen}, the inventory has none"))
            .mending("write `quorum` into the inventory: the majority of all schedulers"),
    }
}

/// Makes the checks that a restore makes before it stops anything. Returns the failed ones, or one row if all pass.
pub(super) async fn compare_with_inventory(on: &CheckedHost) -> Vec<Row> {
    let mut rows = runbook_checks::run(on, runbook_checks::before_first_stop(on)).await;
    rows.push(isolated(on).await);
    rows.retain(|row| row.state != State::Well);
    if rows.is_empty() {
        rows.push(Checked::Inventory.good("it matches everything that is running"));
    }
    rows
}

/// Finds a scheduler that still runs with flags that isolate it from the master. It could win an election, and the
/// cluster would be down.
async fn isolated(on: &CheckedHost) -> Row {
    let real = on.var(MASTER).map(|real| (MASTER.to_owned(), Text(real)));
    let running = Flags::Running {
        service: SERVICE.into(),
        log: None,
        url: on.var("api_url").map(Text),
        has: BTreeMap::new(),
        where_known: BTreeMap::new(),
        where_given: BTreeMap::from_iter(real),
        has_not: Vec::new(),
        version: None,
    };
    let restart = Service::Restart(SERVICE.into());
    let restart = describe_on(&restart.into(), on.doctor.inventory(), &on.name);
    let row = on.check(Checked::Flags, running.into()).await;
    row.mending(format!(
        "correct its flags file, then restart it: {restart}"
    ))
}
