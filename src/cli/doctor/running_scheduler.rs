//! Compares the inventory with the running scheduler, with the checks that a restore makes before it stops anything.

use std::collections::BTreeMap;

use super::Doctor;
use crate::discovery::{Checked, Row, State};
use actions::kinds::{Service, Typed, typed};
use runbook::{
    Mode,
    kind::{Kind, LaterCheck},
    load_runbook,
    model::{HostName, Runbook},
    plan::{HostLookup, describe_on},
    shipped::RUNBOOKS,
    text::Text,
};

/// The flag that isolates a scheduler from the real master during a restore.
const MASTER: &str = "mesos_master_address";

/// Returns the failed checks of a host, or one row if all pass.
pub(super) async fn rows(doctor: &Doctor, name: &HostName) -> Vec<Row> {
    let mut rows = Vec::new();
    for kind in before_the_first_stop(doctor, name) {
        rows.push(
            doctor
                .by_look(
                    Checked::Inventory,
                    name,
                    kind,
                    "correct the inventory; no restore starts before",
                )
                .await,
        );
    }
    rows.push(isolated(doctor, name).await);
    rows.retain(|row| row.state != State::Well);
    if rows.is_empty() {
        let seen = "it matches everything that is running";
        rows.push(doctor.row(Checked::Inventory, name, State::Well, seen));
    }
    rows
}

/// Returns the checks that the restore makes before the first stop, as far as they are known without a session.
fn before_the_first_stop(doctor: &Doctor, name: &HostName) -> Vec<Kind> {
    let names = HostLookup {
        inventory: doctor.inventory(),
        host: Some(name),
    };
    let runbooks = RUNBOOKS
        .iter()
        .filter_map(|shipped| load_runbook(shipped.file, &shipped.whole()).ok());
    let mut found = Vec::new();
    for runbook in
        runbooks.filter(|runbook| runbook.needs.groups.contains_key(&super::GROUP.into()))
    {
        let ahead = runbook.steps().map(|(_, step)| step).filter(|step| {
            step.gates
                .iter()
                .any(|gate| matches!(typed(&gate.kind), Typed::Possible(_)))
        });
        for check in ahead.flat_map(|step| LaterCheck::of(step, Mode::Recovery, &names)) {
            found.push(match typed(&check.kind) {
                Typed::Possible(possible) => {
                    let checks = later(&runbook, &possible.steps, &names);
                    Kind::from(runbook::kind::Possible {
                        checks,
                        ..possible.clone()
                    })
                }
                _ => check.kind,
            });
        }
    }
    found
}

fn later(runbook: &Runbook, ids: &[String], names: &HostLookup<'_>) -> Vec<LaterCheck> {
    let steps = runbook
        .steps()
        .map(|(_, step)| step)
        .filter(|step| ids.iter().any(|id| id == step.id.as_str()));
    steps
        .flat_map(|step| LaterCheck::of(step, Mode::Recovery, names))
        .collect()
}

/// Finds a scheduler that still runs with flags that isolate it from the master. It could win an election, and the
/// cluster would be down.
async fn isolated(doctor: &Doctor, name: &HostName) -> Row {
    let (real, url) = (
        doctor.var(name, MASTER).map(Text),
        doctor.var(name, "api_url").map(Text),
    );
    let service = Text::from("scheduler");
    let look = actions::kinds::Flags::Running {
        service: service.clone(),
        log: None,
        url,
        has: BTreeMap::new(),
        where_known: BTreeMap::new(),
        where_given: real
            .into_iter()
            .map(|real| (MASTER.to_owned(), real))
            .collect(),
        has_not: Vec::new(),
        version: None,
    };
    let restart = describe_on(
        &Kind::from(Service::Restart(service)),
        doctor.inventory(),
        name,
    );
    let mend = format!("correct its flags file, then restart it: {restart}");
    doctor
        .by_look(Checked::Flags, name, Kind::from(look), &mend)
        .await
}
