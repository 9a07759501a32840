//! Replaces the inventory during a session: lists the differences, and finds values that must not change.
//!
//! Values that no action has used yet may change. Used values name things that are now on the hosts, and the undo needs
//! the old names.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::{State, why_cannot_go_back};
use runbook::{
    inventory::{HostVars, Inventory},
    kind::Kind,
    model::{HostName, Step, StepId},
    template::{self, Lookup as _},
};

/// Longest value in a list of differences, in characters.
const VALUE_CHARS_MAX: usize = 120;

/// The differences between two inventories, as lines.
pub fn inventory_differences(old: &Inventory, new: &Inventory) -> Vec<String> {
    changed_paths(old, new)
        .into_iter()
        .map(|(path, description)| format!("{path}: {description}"))
        .collect()
}

/// The differences: path and description.
fn changed_paths(old: &Inventory, new: &Inventory) -> Vec<(String, String)> {
    let mut differences = Vec::new();
    let [old, new] =
        [old, new].map(|inventory| serde_json::to_value(inventory).unwrap_or_default());
    collect_differences("", &old, &new, &mut differences);
    differences
}

fn collect_differences(
    path: &str,
    old: &Value,
    new: &Value,
    differences: &mut Vec<(String, String)>,
) {
    match (old, new) {
        (Value::Object(old_members), Value::Object(new_members)) => {
            let keys: BTreeSet<&String> = old_members.keys().chain(new_members.keys()).collect();
            for key in keys {
                let [old, new] = [old_members, new_members]
                    .map(|members| members.get(key).unwrap_or(&Value::Null));
                collect_differences(&member_path(path, key), old, new, differences);
            }
        }
        (Value::Array(old_members), Value::Array(new_members))
            if old_members.len() == new_members.len()
                && old_members.iter().any(Value::is_object) =>
        {
            for (index, (old, new)) in old_members.iter().zip(new_members).enumerate() {
                let name = old
                    .get("name")
                    .and_then(Value::as_str)
                    .map_or_else(|| index.to_string(), str::to_owned);
                collect_differences(&member_path(path, &name), old, new, differences);
            }
        }
        _ if old == new => {}
        _ => differences.push((
            path.to_owned(),
            format!("{} becomes {}", display_value(old), display_value(new)),
        )),
    }
}

fn member_path(path: &str, key: &str) -> String {
    if path.is_empty() {
        key.to_owned()
    } else {
        format!("{path}.{key}")
    }
}

fn display_value(value: &Value) -> String {
    match value {
        Value::Null => "nothing".to_owned(),
        Value::String(text) => text.chars().take(VALUE_CHARS_MAX).collect(),
        other => other.to_string().chars().take(VALUE_CHARS_MAX).collect(),
    }
}

/// Why the session cannot use another inventory; `None` if it can.
pub(crate) fn why_cannot_replace_inventory(state: &State, new: &Inventory) -> Option<String> {
    let old = state.inventory();
    if new.cluster != old.cluster {
        return Some(format!(
            "this session is for {}, not {}",
            old.cluster, new.cluster
        ));
    }
    if new.practice != old.practice {
        return Some(
            "a session cannot switch between a practice cluster and a real one".to_owned(),
        );
    }
    let mut groups = new.groups.keys();
    if old.groups.keys().ne(new.groups.keys())
        || groups.any(|group| old.hosts_of(group) != new.hosts_of(group))
    {
        let why = "its groups have other hosts, but the session has already worked on the old ones: abort the session, which \
                   undoes its changes, and start a new one";
        return Some(why.to_owned());
    }
    state
        .changing_steps_by_host()
        .into_iter()
        .find_map(|(step, host)| why_value_is_used(step, &host, old, new))
}

/// The first step that used old values in its checks, if nothing was changed since. Its findings may be wrong.
pub(crate) fn first_step_to_repeat<'a>(state: &'a State, old: &Inventory) -> Option<&'a StepId> {
    let changed = changed_paths(old, state.inventory());
    // Only variables have names that can be compared. Other values affect every check.
    let names: Option<Vec<&str>> = changed
        .iter()
        .map(|(path, _)| Some(path.split_once("vars.")?.1))
        .collect();
    state
        .done_models()
        .filter(|model| {
            model
                .kinds()
                .any(|kind| uses_any_name(kind, names.as_deref()))
        })
        .map(|model| &model.id)
        .find(|id| why_cannot_go_back(state, id).is_none())
}

/// True if an action or a check contains one of these names, or if the names are unknown.
fn uses_any_name(kind: &Kind, names: Option<&[&str]>) -> bool {
    let json = serde_json::to_string(kind).unwrap_or_default();
    names.is_none_or(|names| {
        names
            .iter()
            .any(|name| json.contains(name) || kind.host_vars().contains(name))
    })
}

/// Why a new value is impossible: this step has used the old one for a change on this host.
fn why_value_is_used(
    step: &Step,
    host: &HostName,
    old: &Inventory,
    new: &Inventory,
) -> Option<String> {
    let difference = changed_used_value(step, host, old, new)?;
    Some(format!(
        "{difference}, but “{}” has used the old value for a change on {host}. Put the old value back. If the session \
         can still undo its changes, you can also abort it, and start a new one",
        step.title
    ))
}

/// Returns a value that the changes of a step on this host have used, if it differs now.
fn changed_used_value(
    step: &Step,
    host: &HostName,
    old: &Inventory,
    new: &Inventory,
) -> Option<String> {
    let (before, after) = (
        HostVars {
            inventory: old,
            host,
        },
        HostVars {
            inventory: new,
            host,
        },
    );
    for kind in step.changes() {
        if let Some(setting) = kind.changed_setting(old, new) {
            return Some(format!("{setting} has changed"));
        }
        // Only the values that the undo needs count; values that were only read may change.
        let mut action = kind.clone();
        action.assign_attempt_names("a1");
        action.clear_read_texts();
        for name in placeholder_names(&action.inverse().unwrap_or(action)) {
            let parts = name.parts();
            let (Ok(old_value), Ok(new_value)) = (before.get(&parts), after.get(&parts)) else {
                continue;
            };
            if old_value != new_value {
                return Some(format!(
                    "{name} changes from {} to {}",
                    display_value(&old_value),
                    display_value(&new_value)
                ));
            }
        }
    }
    None
}

fn placeholder_names(kind: &Kind) -> Vec<template::PlaceholderName> {
    let mut names = Vec::new();
    kind.clone().visit_texts(&mut |slot| {
        names.extend(template::names(slot.as_str()).unwrap_or_default());
    });
    names
}

impl State {
    /// Steps that may have changed something, each with its host.
    pub(crate) fn changing_steps_by_host(&self) -> Vec<(&Step, HostName)> {
        let from_rows = self.all_steps().flat_map(|step| {
            let acted = step.rows.iter().filter(|row| row.has_acted);
            acted.map(|row| (&step.id, &row.host))
        });
        let from_undo_entries = self
            .undo
            .iter()
            .filter(|entry| entry.status.is_open())
            .map(|entry| (&entry.step, &entry.host));
        from_rows
            .chain(from_undo_entries)
            .filter_map(|(step, host)| Some((self.runbook_step(step)?, host.clone())))
            .collect()
    }
}
