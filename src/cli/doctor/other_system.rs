//! Checks a cluster of another system than Aurora: its hosts, its services, and the final checks of its procedures, which
//! show whether the cluster is up.

use std::collections::BTreeMap;

use serde_json::Value;
use tokio::task::JoinSet;

use super::{Doctor, active_session, host, row};
use crate::{
    cli::{locate, own_runbooks},
    discovery::{CheckUp, Checked, Row, State},
};
use actions::kinds::{Files, Service};
use runbook::{
    inventory::{Inventory, Reach, check_against},
    kind::Kind,
    load_runbook,
    model::{Danger, GroupName, HostName, LOCAL, Runbook, Target},
    plan::HostLookup,
    template::{self, Lookup, LookupError},
    text::Text,
};
use session::Finding;

/// Runs all checks.
pub(super) async fn check_up(doctor: &Doctor, file: &str, mut rows: Vec<Row>) -> CheckUp {
    let runbooks = matching_runbooks(doctor, file, &mut rows);
    rows.extend(active_session::rows(doctor).await.0);
    let mut looking = JoinSet::new();
    let groups = doctor.inventory().groups.iter();
    let names = groups
        .flat_map(|(group, members)| members.hosts.iter().map(move |host| (group, &host.name)));
    for (at, (group, name)) in names.enumerate() {
        let (doctor, group, name) = (doctor.clone(), group.clone(), name.clone());
        let (looks, paths) = (
            looks(&doctor, &runbooks, &group, &name),
            paths(&doctor, &runbooks, &group, &name),
        );
        looking.spawn(async move { (at, on_host(&doctor, &name, looks, paths).await) });
    }
    let mut by_host: Vec<(usize, Vec<Row>)> = Vec::new();
    while let Some(ended) = looking.join_next().await {
        by_host.extend(ended);
    }
    by_host.sort_by_key(|(at, _)| *at);
    rows.extend(by_host.into_iter().flat_map(|(_, rows)| rows));
    CheckUp::of(&doctor.inventory().cluster, rows)
}

/// Returns the runbooks for the groups of this inventory. Adds a row for each, with the values that it misses.
fn matching_runbooks(doctor: &Doctor, file: &str, rows: &mut Vec<Row>) -> Vec<Runbook> {
    let inventory = doctor.inventory();
    let mut found = Vec::new();
    for name in own_runbooks::names() {
        let Ok(source) = locate::runbook(&name) else {
            continue;
        };
        let Ok(runbook) = load_runbook(&source.name, &source.bytes) else {
            continue;
        };
        let groups = &runbook.needs.groups;
        if groups.is_empty()
            || !groups
                .keys()
                .all(|group| inventory.groups.contains_key(group))
        {
            continue;
        }
        match check_against(file, &runbook, inventory) {
            Ok(()) => {
                rows.push(row(
                    Checked::Inventory,
                    State::Well,
                    format!("it has what `{name}` needs"),
                ));
                found.push(runbook);
            }
            Err(problems) => {
                let seen = format!("`{name}` cannot use it: {problems}");
                rows.push(
                    row(Checked::Inventory, State::NotWell, seen)
                        .mending(&format!("correct it in {file}")),
                );
            }
        }
    }
    if found.is_empty() {
        rows.push(row(
            Checked::Inventory,
            State::Unknown,
            "no runbook is for its groups; to list all, run `firstlight runbooks`",
        ));
    }
    found
}

/// Returns the checks that procedures make on a host before their first change and at their end. Leaves out checks that need
/// results of other steps.
fn looks(doctor: &Doctor, runbooks: &[Runbook], group: &GroupName, name: &HostName) -> Vec<Look> {
    let mut found: Vec<Look> = Vec::new();
    for runbook in runbooks {
        let lookup = Variables {
            runbook,
            inventory: doctor.inventory(),
            host: name,
        };
        let first = runbook
            .steps()
            .take_while(|(_, step)| step.danger == Danger::Reads);
        let last = runbook.steps().filter(|(phase, _)| phase.serves);
        let steps = first
            .map(|(_, step)| (Checked::Ready, step))
            .chain(last.map(|(_, step)| (Checked::Serves, step)));
        for (check, step) in
            steps.filter(|(_, step)| matches!(&step.on, Target::Group(of) if of == group))
        {
            for gate in step.gates.iter().filter(|gate| gate.when.is_none()) {
                let mut kind = gate.kind.clone();
                // The procedures for one system end with the same check.
                let is_new = found.iter().all(|look| look.title != step.title);
                if is_new && template::render_kind(&mut kind, &lookup).is_ok() {
                    found.push(Look {
                        check,
                        title: step.title.clone(),
                        kind,
                    });
                }
            }
        }
    }
    found
}

/// A check that a procedure makes on a host.
struct Look {
    check: Checked,
    /// The title of its step.
    title: String,
    kind: Kind,
}

/// The variables of a host as a runbook sees them.
struct Variables<'a> {
    runbook: &'a Runbook,
    inventory: &'a Inventory,
    host: &'a HostName,
}

impl Lookup for Variables<'_> {
    fn get(&self, path: &[&str]) -> Result<Value, LookupError> {
        match path {
            ["host", var] => self
                .runbook
                .host_var(self.inventory, self.host, var)
                .ok_or(LookupError::Undefined),
            _ => HostLookup {
                inventory: self.inventory,
                host: Some(self.host),
            }
            .get(path),
        }
    }
}

/// Returns the variables of a host that procedures need and that are paths.
fn paths(
    doctor: &Doctor,
    runbooks: &[Runbook],
    group: &GroupName,
    name: &HostName,
) -> BTreeMap<String, String> {
    let needed = runbooks
        .iter()
        .filter_map(|runbook| runbook.needs.groups.get(group))
        .flat_map(|needs| needs.vars.iter().chain(&needs.optional));
    let values = needed.filter_map(|var| Some((var.clone(), doctor.var(name, var)?)));
    values.filter(|(_, value)| value.starts_with('/')).collect()
}

async fn on_host(
    doctor: &Doctor,
    name: &HostName,
    looks: Vec<Look>,
    paths: BTreeMap<String, String>,
) -> Vec<Row> {
    let Some(host) = doctor.world.hosts.get(name) else {
        return vec![doctor.row(
            Checked::Reach,
            name,
            State::Unknown,
            "the inventory does not say how it is reached",
        )];
    };
    let reach = doctor
        .inventory()
        .host(name)
        .map(|(_, _, entry)| &entry.reach);
    let far = matches!(reach, Some(Reach::Ssh(_))) && name.as_str() != LOCAL;
    let mut rows = match host.identity().await {
        Ok(identity) => vec![doctor.row(
            Checked::Reach,
            name,
            State::Well,
            format!("as {}", identity.user),
        )],
        Err(error) => return vec![host::not_reached(doctor, name, None, &error.to_string())],
    };
    rows.push(host::clock_row(doctor, name, &*host).await);
    rows.push(host::tools(doctor, name, &*host, far).await);
    for service in doctor.inventory().services.keys() {
        let kind = Kind::from(Service::Running(Text::from(service.as_str())));
        rows.push(
            doctor
                .by_look(Checked::Service, name, kind, "look at its log")
                .await,
        );
    }
    for (var, path) in paths {
        let report = doctor
            .look(
                name,
                Kind::from(Files::Exists {
                    path: Text::from(path.as_str()),
                }),
            )
            .await;
        if report.finding != Finding::Holds {
            let mut row = doctor.by_report(
                Checked::Inventory,
                name,
                &report,
                "correct it in the inventory, or make it",
            );
            row.seen = format!("{var}: {}", row.seen);
            rows.push(row);
        }
    }
    for Look { check, title, kind } in looks {
        let report = doctor.look(name, kind).await;
        let mut row = doctor.by_report(check, name, &report, "");
        row.mend = (row.state != State::Well).then(|| {
            format!(
                "\u{201c}{title}\u{201d} failed. To list the procedures that can repair it, run `firstlight runbooks`"
            )
        });
        rows.push(row);
    }
    rows
}
