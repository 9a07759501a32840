//! Checks a cluster of another system than Aurora: its hosts, its services, and the final checks of its procedures, which
//! show whether the cluster is up.

use std::{collections::BTreeSet, sync::Arc};

use super::{
    CheckedHost, Doctor, active_session,
    check_up::{CheckKind, CheckRow, CheckState, CheckUp},
    host, runbook_checks,
};
use actions::kinds::Files;
use driver::{locate, own_runbooks};
use runbook::{
    inventory::{Inventory, check_needs},
    load_runbook,
    model::{HostName, Runbook},
    text::Text,
};
use session::{SessionStart, State};

/// Runs all checks, and adds their rows to `rows`.
pub async fn check_up(doctor: &Arc<Doctor>, file: &str, mut rows: Vec<CheckRow>) -> CheckUp {
    let inventory = doctor.inventory();
    let runbooks = matching_runbooks(inventory, file, &mut rows);
    let unbegun = Arc::new(super::plans::unbegun_sessions(&runbooks, inventory));
    let (of_sessions, has_begun) = active_session::rows(doctor).await;
    rows.extend(of_sessions);
    let names: Vec<_> = inventory
        .all_hosts()
        .map(|host| host.name.clone())
        .collect();
    let (of_hosts, _) = host::check_each(doctor, &names, |target| {
        let unbegun = unbegun.clone();
        async move { (check_host(&target, &unbegun).await, ()) }
    })
    .await;
    rows.extend(runbook_checks::missing_hosts(doctor).await);
    rows.extend(of_hosts);
    if has_begun {
        active_session::explain(&mut rows, |row| {
            matches!(
                row.check,
                CheckKind::Service | CheckKind::Ready | CheckKind::Serves
            )
        });
    }
    CheckUp::new(&inventory.cluster, rows)
}

/// Returns the reasons why a host that a session has excluded is not repaired. It has to answer. After a completed
/// procedure, it also has to pass that procedure's final checks.
pub async fn unrepaired(doctor: &Arc<Doctor>, state: &State, name: &HostName) -> Vec<String> {
    let target = CheckedHost {
        doctor: doctor.clone(),
        name: name.clone(),
    };
    let is_completed = state.is_over() && state.end_reason().is_none();
    let unbegun = state.rewound(SessionStart {
        inventory: doctor.inventory().clone(),
        ..state.session.opened.clone()
    });
    let rows = check_host(&target, &[unbegun]).await;
    rows.iter()
        .filter(|row| {
            row.check == CheckKind::Reach || row.check == CheckKind::Serves && is_completed
        })
        .filter(|row| row.state != CheckState::Well)
        .map(|row| format!("{}: {}", row.check.label(), row.seen))
        .collect()
}

/// Returns the runbooks for the groups of this inventory. Adds a row for each, with the values that it misses.
fn matching_runbooks(inventory: &Inventory, file: &str, rows: &mut Vec<CheckRow>) -> Vec<Runbook> {
    let (mut matching, mut unreadable) = (Vec::new(), Vec::new());
    for name in own_runbooks::names() {
        let source = locate::runbook(&name).ok();
        let Some(runbook) =
            source.and_then(|source| load_runbook(&source.name, &source.bytes).ok())
        else {
            unreadable.push(name);
            continue;
        };
        if !runbook.needs.groups.is_empty() && runbook_checks::fits(&runbook, inventory) {
            rows.push(match check_needs(file, &runbook, inventory) {
                Ok(()) => {
                    matching.push(runbook);
                    CheckKind::Inventory.good(format!("it has what `{name}` needs"))
                }
                Err(problems) => CheckKind::Inventory
                    .bad(format!("`{name}` cannot use it: {problems}"))
                    .with_advice(format!("correct it in {file}")),
            });
        }
    }
    // A list of hosts promises nothing more. With services, a group's name is probably wrong.
    if matching.is_empty() && unreadable.is_empty() && inventory.services.is_empty() {
        rows.push(
            CheckKind::Inventory.good("no runbook can use it yet, so only its hosts are checked"),
        );
    } else if matching.is_empty() {
        let summary = "no runbook is for its groups; to list all, run `firstlight runbooks`";
        rows.push(CheckKind::Inventory.unknown(summary));
        for name in unreadable {
            let row = CheckKind::Inventory.unknown(format!("the runbook `{name}` cannot be read"));
            rows.push(row.with_advice(format!("find its mistakes with `firstlight lint {name}`")));
        }
    }
    matching
}

async fn check_host(target: &CheckedHost, unbegun: &[State]) -> Vec<CheckRow> {
    let inventory = target.doctor.inventory();
    let (host, user) = match target.connect(None).await {
        Ok(connected) => connected,
        Err(row) => return vec![row],
    };
    let mut rows = vec![
        CheckKind::Reach.good(format!("as {user}")),
        host::compare_clock(&*host).await,
        target.tools(&*host).await,
    ];
    for service in inventory.services.keys() {
        rows.push(target.service(service).await.with_advice("look at its log"));
    }
    let groups: Vec<_> = inventory.groups_of(&target.name).collect();
    let needed: BTreeSet<&String> = unbegun
        .iter()
        .map(State::runbook)
        .flat_map(|runbook| {
            groups
                .iter()
                .filter_map(|group| runbook.needs.groups.get(group))
        })
        .flat_map(|needs| needs.vars.iter().chain(&needs.optional))
        .collect();
    for var in needed {
        if let Some(path) = target.var(var).filter(|value| value.starts_with('/')) {
            let exists = Files::Exists { path: Text(path) };
            let mut row = target.check(CheckKind::Inventory, exists.into()).await;
            if row.state != CheckState::Well {
                row.seen = format!("{var}: {}", row.seen);
                rows.push(row.with_advice("correct it in the inventory, or make it"));
            }
        }
    }
    let checks = groups
        .iter()
        .flat_map(|group| runbook_checks::first_and_last(target, unbegun, group))
        .collect();
    rows.extend(runbook_checks::run(target, checks).await);
    rows.extend(super::plans::rows(target, &super::plans::of_host(target)).await);
    for check in &target.doctor.side_checks {
        let row = target.check(CheckKind::Ready, check.clone()).await;
        if row.state == CheckState::NotWell {
            rows.push(row.with_advice("repair this now; it blocks no recovery"));
        }
    }
    rows
}
