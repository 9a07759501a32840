//! Compares an inventory with the needs of a runbook.

use std::collections::BTreeSet;

use super::Inventory;
use crate::{
    checker::Checker,
    kind::Kind,
    model::{GroupName, Runbook, Target},
    problem::{DocPath, Problems, did_you_mean},
    template,
};

/// Compares an inventory with the needs of a runbook. The problems are about the inventory, and have no line numbers.
/// `file` is the beginning of each of them.
///
/// # Errors
/// Everything that is missing.
pub fn check_needs(file: &str, runbook: &Runbook, inventory: &Inventory) -> Result<(), Problems> {
    let mut checker = Checker::without_positions(file);
    let (root, id) = (DocPath::root(), &runbook.id);
    let missing = format!("it is missing; `{id}` needs it");
    for var in &runbook.needs.cluster {
        if inventory.cluster_var(var).is_none() {
            let suggestion = did_you_mean(var, inventory.vars.keys().map(String::as_str));
            checker.report(
                &root.key("cluster").key("vars").key(var),
                &missing,
                suggestion,
            );
        }
    }
    for (name, needs) in &runbook.needs.groups {
        let path = root.key("groups").key(&name.0);
        let Some(group) = inventory.groups.get(name) else {
            let suggestion = did_you_mean(&name.0, inventory.groups.keys().map(GroupName::as_str));
            checker.report(&path, &missing, suggestion);
            continue;
        };
        let (count, minimum) = (group.hosts.len(), needs.hosts_min);
        if count < minimum {
            checker.error(
                &path.key("hosts"),
                format!("{count} hosts, but `{id}` needs at least {minimum}"),
            );
        }
        for (path, host) in path.list("hosts", group.hosts.iter()) {
            for var in &needs.vars {
                if inventory.host_var(&host.name, var).is_none() {
                    let known = host
                        .vars
                        .keys()
                        .chain(group.vars.keys())
                        .chain(inventory.vars.keys());
                    let message = format!("it is missing; `{id}` on host `{}` needs it", host.name);
                    checker.report(
                        &path.key("vars").key(var),
                        message,
                        did_you_mean(var, known.map(String::as_str)),
                    );
                }
            }
        }
    }
    for var in &runbook.needs.on_some_host {
        if inventory
            .all_hosts()
            .all(|host| inventory.host_var(&host.name, var).is_none())
        {
            checker.error(
                &root.key("groups"),
                format!("no host has the variable `{var}`; `{id}` needs it"),
            );
        }
    }
    let services: Vec<&str> = inventory.services.keys().map(String::as_str).collect();
    for service in &runbook.needs.services {
        checker.require_known(
            service,
            &services,
            &root.key("services").key(service),
            &missing,
        );
    }
    check_service_vars(&mut checker, runbook, inventory);
    let mut problems = checker.problems;
    problems.0.dedup();
    if problems.0.is_empty() {
        Ok(())
    } else {
        Err(problems)
    }
}

/// Checks the variables in the commands of a service, on every host on which a step uses the service.
fn check_service_vars(checker: &mut Checker<'_>, runbook: &Runbook, inventory: &Inventory) {
    let mut used = BTreeSet::new();
    for step in runbook.all_steps() {
        if let Target::Group(group) = &step.on {
            let services = step.kinds().chain(step.guards()).flat_map(Kind::services);
            used.extend(services.map(|service| (group, service)));
        }
    }
    let root = DocPath::root();
    for (group, name) in used {
        let Some(service) = inventory.services.get(&name) else {
            continue;
        };
        let mut vars = BTreeSet::new();
        for (_, text) in service.texts(&root) {
            for name in template::names(&text.0).unwrap_or_default() {
                if let ["host", var] = *name.parts() {
                    vars.insert(var.to_owned());
                }
            }
        }
        for (path, host) in root
            .key("groups")
            .key(&group.0)
            .list("hosts", inventory.hosts_of(group))
        {
            for var in vars
                .iter()
                .filter(|var| inventory.host_var(&host, var).is_none())
            {
                checker.error(
                    &path.key("vars").key(var),
                    format!("it is missing; service `{name}` on host `{host}` needs it"),
                );
            }
        }
    }
}
