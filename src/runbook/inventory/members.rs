//! Writes out the hosts of an inventory: those that are in several groups, and variables with placeholders.
//!
//! Afterwards each group has a complete copy of its hosts, and a variable of a host has one value in all its groups.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{
    HostVars, Inventory, InventoryHost, ManagedService, ServiceManager, model::InventoryVars,
    service::RUNIT_DIR,
};
use crate::{
    checker::Checker,
    problem::{DocPath, did_you_mean},
    template,
    text::Text,
};

impl Checker<'_> {
    /// Replaces each name in a list of hosts with the host that another group describes.
    pub(super) fn insert_named_hosts(&mut self, inventory: &mut Value) {
        let groups = inventory.get_mut("groups").and_then(Value::as_object_mut);
        let mut hosts = Vec::new();
        for (name, group) in groups.into_iter().flatten() {
            let list = group.get_mut("hosts").and_then(Value::as_array_mut);
            hosts.extend(
                DocPath::root()
                    .key("groups")
                    .key(name)
                    .list("hosts", list.into_iter().flatten()),
            );
        }
        let described: BTreeMap<String, Value> = (hosts.iter())
            .filter_map(|(_, host)| {
                Some((host.get("name")?.as_str()?.to_owned(), Value::clone(host)))
            })
            .collect();
        for (path, host) in hosts {
            let Some(name) = host.as_str() else { continue };
            *host = described.get(name).cloned().unwrap_or_else(|| {
                let advice = did_you_mean(name, described.keys().map(String::as_str))
                    .unwrap_or_else(|| format!("write `{{ name: {name}, reach: {{ ssh: {{ to: {name} }} }} }}` in one group"));
                self.error_with_advice(&path, format!("no group describes the host `{name}`"), &advice);
                json!({ "name": name, "reach": "local" })
            });
        }
    }

    /// Gives each host the values that the entry of a single group cannot give it.
    pub(super) fn resolve_host_vars(&mut self, inventory: &mut Inventory) {
        update_hosts(inventory, |inventory, host| {
            self.inherited_vars(inventory, host)
        });
        update_hosts(inventory, |inventory, host| {
            self.rendered_vars(inventory, host)
        });
        for group in inventory.groups.values_mut() {
            group.vars.retain(|_, value| as_template(value).is_none());
        }
    }

    fn inherited_vars(&mut self, inventory: &Inventory, host: &InventoryHost) -> InventoryVars {
        let names: BTreeSet<_> = inventory.groups_of(&host.name).collect();
        let mut inherited = BTreeMap::new();
        for (name, group) in inventory
            .groups
            .iter()
            .filter(|(name, _)| names.contains(name))
        {
            for (var, value) in group
                .vars
                .iter()
                .filter(|(var, _)| !host.vars.contains_key(*var))
            {
                let (first, other) = *inherited.entry(var).or_insert((name, value));
                if other != value {
                    self.error_with_advice(
                        &DocPath::root()
                            .key("groups")
                            .key(&name.0)
                            .key("vars")
                            .key(var),
                        format!(
                            "host `{}` is also in group `{first}`, where `{var}` has another value",
                            host.name
                        ),
                        "rename one of the variables, or give the host its own value",
                    );
                }
            }
        }
        (inherited.into_iter())
            .filter(|(_, (_, value))| names.len() > 1 || as_template(value).is_some())
            .map(|(var, (_, value))| (var.clone(), value.clone()))
            .collect()
    }

    fn rendered_vars(&mut self, inventory: &Inventory, host: &InventoryHost) -> InventoryVars {
        let mut rendered = InventoryVars::new();
        for (var, value) in &host.vars {
            let Some(text) = as_template(value) else {
                continue;
            };
            let why = match template::render(
                &text.into(),
                &HostVars {
                    inventory,
                    host: &host.name,
                },
            ) {
                Ok(value) if value.contains("{{") => {
                    "its value would still have double braces".to_owned()
                }
                Ok(value) => {
                    rendered.insert(var.clone(), value.into());
                    continue;
                }
                Err(error) => error.to_string(),
            };
            self.error_with_advice(
                &self.path_of(text, &DocPath::root().key("groups")),
                format!("for host `{}`, {why}", host.name),
                "a variable can use `host.name`, and any `host.NAME` or `cluster.NAME` without placeholders",
            );
        }
        rendered
    }
}

/// A `unit` of runit is a name or a path. If a variable has a path on some hosts, each host gets its directory and its
/// name as variables, so that one command fits all of them.
pub(super) fn split_runit_units(inventory: &mut Inventory) {
    for (name, service) in inventory.services.clone() {
        let Some(managed) = service.managed.clone() else {
            continue;
        };
        let render = |inventory: &Inventory, host: &InventoryHost, text: &Text| {
            let host = &host.name;
            template::render(text, &HostVars { inventory, host }).ok()
        };
        let has_path = inventory.all_hosts().any(|host| {
            render(inventory, host, &managed.unit).is_some_and(|unit| unit.starts_with('/'))
        });
        if managed.manager != ServiceManager::Runit
            || !has_path
            || managed.unit.as_str().starts_with('/')
        {
            continue;
        }
        let [dir_var, unit_var] = ["dir", "unit"].map(|part| format!("runit_{name}_{part}"));
        let usual_dir = managed.dir.clone().unwrap_or_else(|| RUNIT_DIR.into());
        update_hosts(inventory, |inventory, host| {
            let parts = render(inventory, host, &managed.unit).and_then(|unit| {
                match unit.trim_end_matches('/').rsplit_once('/') {
                    Some((dir, base)) if unit.starts_with('/') => Some([dir.into(), base.into()]),
                    _ => Some([render(inventory, host, &usual_dir)?, unit]),
                }
            });
            let values = parts.into_iter().flatten().map(Value::from);
            [dir_var.clone(), unit_var.clone()]
                .into_iter()
                .zip(values)
                .collect()
        });
        let of_host = |var: &str| Text(format!("{{{{ host.{var} }}}}"));
        let split = ManagedService {
            unit: of_host(&unit_var),
            dir: Some(of_host(&dir_var)),
            ..managed
        };
        inventory.services.insert(name, service.with_manager(split));
    }
}

/// Adds variables to every copy of each host.
fn update_hosts(
    inventory: &mut Inventory,
    mut vars: impl FnMut(&Inventory, &InventoryHost) -> InventoryVars,
) {
    let added: BTreeMap<_, _> = inventory
        .all_hosts()
        .map(|host| (host.name.clone(), vars(inventory, host)))
        .collect();
    for host in inventory
        .groups
        .values_mut()
        .flat_map(|group| group.hosts.iter_mut())
    {
        host.vars
            .extend(added.get(&host.name).cloned().unwrap_or_default());
    }
}

pub(super) fn as_template(value: &Value) -> Option<&str> {
    value.as_str().filter(|text| text.contains("{{"))
}
