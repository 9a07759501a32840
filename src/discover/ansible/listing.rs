//! Reads the JSON of `ansible-inventory --list`, also with `--export`: groups, their hosts, and the hosts' variables.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::Value;

use runbook::inventory::{model::InventoryVars, scalar_text};

/// The most variables that are looked up for one value. Variables can name each other in a circle.
const LOOKUPS_MAX: usize = 32;
/// Each group lists all hosts below it, so the work grows with the square of the depth.
pub const DEPTH_MAX: usize = 32;

#[derive(Deserialize)]
pub struct Listing {
    #[serde(rename = "_meta")]
    meta: Meta,
    #[serde(flatten)]
    groups: BTreeMap<String, Group>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Meta {
    hostvars: BTreeMap<String, InventoryVars>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Group {
    hosts: Vec<String>,
    children: Vec<String>,
    vars: InventoryVars,
}

impl Listing {
    pub fn parse(json: &[u8]) -> serde_json::Result<Self> {
        let mut value = serde_json::from_slice(json)?;
        unwrap_texts(&mut value);
        serde_json::from_value(value)
    }

    /// Returns a group with more than [`DEPTH_MAX`] groups above it. Groups in a circle have no end.
    pub fn too_deep(&self) -> Option<&str> {
        let mut level: BTreeSet<&String> = self.groups.keys().collect();
        for _ in 0..=DEPTH_MAX {
            level = level
                .iter()
                .filter_map(|name| self.groups.get(*name))
                .flat_map(|group| &group.children)
                .collect();
        }
        level.first().map(|name| name.as_str())
    }

    /// Returns every group that has hosts, with its own hosts and those of its children.
    pub fn members(&self) -> BTreeMap<&str, Vec<&str>> {
        let groups = self.groups.keys().map(|name| {
            let mut seen = BTreeSet::new();
            let hosts = self
                .family(name)
                .into_iter()
                .flat_map(|group| &group.hosts)
                .map(String::as_str);
            (
                name.as_str(),
                hosts.filter(|host| seen.insert(*host)).collect::<Vec<_>>(),
            )
        });
        groups.filter(|(_, hosts)| !hosts.is_empty()).collect()
    }

    /// Returns a group and all groups below it.
    fn family<'a>(&'a self, name: &'a str) -> Vec<&'a Group> {
        let (mut open, mut seen, mut family) = (vec![name], BTreeSet::new(), Vec::new());
        while let Some(name) = open.pop() {
            if let Some(group) = self.groups.get(name).filter(|_| seen.insert(name)) {
                family.push(group);
                open.extend(group.children.iter().rev().map(String::as_str));
            }
        }
        family
    }

    /// Returns the variables of each host. As in Ansible, a deeper group wins, then a higher priority, then a later
    /// name, and the host wins over all.
    pub fn host_vars(&self) -> BTreeMap<&str, InventoryVars> {
        let (mut depths, mut level) = (BTreeMap::new(), BTreeSet::from(["all"]));
        for depth in 0..self.groups.len() {
            depths.extend(level.iter().map(|name| (*name, depth)));
            let groups = level.iter().filter_map(|name| self.groups.get(*name));
            level = groups
                .flat_map(|group| &group.children)
                .map(String::as_str)
                .collect();
        }
        let mut groups: Vec<_> = self.groups.iter().collect();
        groups.sort_by_key(|(name, group)| {
            let priority = group
                .vars
                .get("ansible_group_priority")
                .and_then(Value::as_i64);
            (depths.get(name.as_str()), priority.unwrap_or(1))
        });
        let (members, mut all) = (self.members(), BTreeMap::<&str, InventoryVars>::new());
        for (name, group) in groups {
            for host in members.get(name.as_str()).into_iter().flatten() {
                all.entry(host).or_default().extend(group.vars.clone());
            }
        }
        for (host, vars) in &mut all {
            vars.extend(self.meta.hostvars.get(*host).cloned().unwrap_or_default());
            vars.insert("inventory_hostname".to_owned(), (*host).into());
            vars.insert(
                "inventory_hostname_short".to_owned(),
                host.split('.').next().into(),
            );
        }
        all
    }
}

/// Ansible wraps the texts that come from a plugin.
fn unwrap_texts(value: &mut Value) {
    match value {
        Value::Object(map) => match map.remove("__ansible_unsafe") {
            Some(text) => *value = text,
            None => map.values_mut().for_each(unwrap_texts),
        },
        Value::Array(items) => items.iter_mut().for_each(unwrap_texts),
        _ => {}
    }
}

/// The reason why a variable has no value for an inventory.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Omission {
    Secret,
    NotScalar,
    Template,
    Name,
}

/// Returns the value of a variable, with the other variables that it names in double braces.
pub fn value_of(name: &str, vars: &InventoryVars) -> Result<Value, Omission> {
    let value = written_value(name, vars)?;
    let Value::String(mut text) = value else {
        return Ok(value);
    };
    for _ in 0..LOOKUPS_MAX {
        let Some((before, rest)) = text.split_once("{{") else {
            return Ok(text.into());
        };
        let (other, after) = rest.split_once("}}").ok_or(Omission::Template)?;
        text = format!(
            "{before}{}{after}",
            scalar_text(&written_value(other.trim(), vars)?)
        );
    }
    Err(Omission::Template)
}

fn written_value(name: &str, vars: &InventoryVars) -> Result<Value, Omission> {
    match vars.get(name).ok_or(Omission::Template)? {
        value if may_be_secret(name, value) => Err(Omission::Secret),
        Value::Null | Value::Array(_) | Value::Object(_) => Err(Omission::NotScalar),
        Value::String(text) if text.contains("{%") => Err(Omission::Template),
        value => Ok(value.clone()),
    }
}

/// `ansible-inventory` prints the contents of encrypted files like any other variable.
fn may_be_secret(name: &str, value: &Value) -> bool {
    const IN_VALUES: [&str; 5] = ["password", "pwd=", "token=", "secret=", "private key"];
    let text = value.as_str().unwrap_or_default().to_lowercase();
    text::mask::is_secret_name(name)
        || IN_VALUES.iter().any(|part| text.contains(part))
        || text::clean::without_user(&text) != text
        || value.get("__ansible_vault").is_some()
}
