//! The digest of a plan. An answers file names it, so that its phrases count only for what their author has read.
//!
//! For a team's runbook, it covers what runs: the runbook as its author wrote it, without the texts for people, and the
//! values of the inventory that it uses. Nothing in it comes from Firstlight itself, so neither new wording nor a new key
//! of the language changes it. A new key counts as soon as a runbook has it, unless it is listed here as a text for people.
//!
//! A shipped runbook changes with every release, so its id and its revision stand for its text.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use crate::{
    Mode,
    inventory::{HostVars, Inventory},
    load::read_runbook_values,
    model::{HostName, LOCAL, Needs, Runbook, Target},
    template,
};

/// Keys of a runbook that are only shown. `*` stands for each entry of a list or a map.
const SHOWN_IN_RUNBOOK: &str = "title summary abandon clocks outline branches reword host_columns consequences/*/text checks/*/*/say phases/*/title";
/// The same for a step.
const SHOWN_IN_STEP: &str = "title why expect by_hand instructions on_paper by_hand_when decision on_return abandon outcome ends/outcome \
                             checklist/*/text gates/*/say guard/*/say meanwhile offer/say undo/none undo/unneeded \
                             watch/on_leave/risk warning reminder if_reverted leaves";
/// The same for a question.
const SHOWN_IN_INPUT: &str = "title help show preview_from choices/*/shown choices/*/means choices/*/details columns choices/*/cells choices/*/because choices/*/does";

/// Returns the digest of a team's runbook, in lower-case hex. `runbook` was loaded from `source`.
pub fn plan_digest(
    source: &[u8],
    runbook: &Runbook,
    inventory: Option<&Inventory>,
    mode: Option<Mode>,
) -> String {
    let mut written = without_shown_keys(source);
    match (&runbook.team_steps, written.get_mut("team_steps")) {
        (Some(team), Some(value)) => *value = without_shown_keys(team.text.as_bytes()),
        _ => remove(&mut written, "points"),
    }
    let mut names = UsedNames::default();
    names.collect(&written);
    let cluster = inventory.map(|inventory| used_values(names, runbook, inventory));
    digest_of(&written, cluster, mode)
}

/// Returns the digest of a shipped runbook with its team's steps, in lower-case hex.
pub fn shipped_digest(
    revision: u32,
    runbook: &Runbook,
    inventory: Option<&Inventory>,
    mode: Option<Mode>,
) -> String {
    let team = runbook.team_steps.as_ref();
    let team = team.map(|team| without_shown_keys(team.text.as_bytes()));
    let shipped = json!({ "shipped": runbook.id, "revision": revision, "team_steps": team });
    let mut names = UsedNames::of(&runbook.needs);
    names.collect(&shipped);
    let cluster = inventory.map(|inventory| used_values(names, runbook, inventory));
    digest_of(&shipped, cluster, mode)
}

fn digest_of(runbook: &Value, cluster: Option<Value>, mode: Option<Mode>) -> String {
    let mut all = json!({ "runbook": runbook, "cluster": cluster, "mode": mode });
    all.sort_all_objects();
    text::digest::sha256_hex(all.to_string())
}

fn without_shown_keys(source: &[u8]) -> Value {
    let Some(mut written) = read_runbook_values(source) else {
        unreachable!("a runbook was loaded from this text");
    };
    for (place, keys) in [
        ("", SHOWN_IN_RUNBOOK),
        ("inputs/*/", SHOWN_IN_INPUT),
        ("phases/*/steps/*/", SHOWN_IN_STEP),
        ("phases/*/steps/*/inputs/*/", SHOWN_IN_INPUT),
    ] {
        for key in keys.split(' ') {
            remove(&mut written, &format!("{place}{key}"));
        }
    }
    written
}

fn remove(value: &mut Value, path: &str) {
    match (path.split_once('/'), value) {
        (None, Value::Object(members)) => drop(members.remove(path)),
        (Some(("*", rest)), Value::Array(items)) => {
            items.iter_mut().for_each(|item| remove(item, rest));
        }
        (Some((key, rest)), Value::Object(members)) => members
            .iter_mut()
            .filter(|(name, _)| key == "*" || *name == key)
            .for_each(|(_, member)| remove(member, rest)),
        _ => {}
    }
}

/// Returns the parts of the inventory that the runbook uses: its hosts and services, these variables, and those that its
/// kinds read. How the hosts are reached is not among them, because it differs from one account to the next.
fn used_values(mut names: UsedNames, runbook: &Runbook, inventory: &Inventory) -> Value {
    let services: BTreeMap<_, _> = inventory
        .services
        .iter()
        .filter(|(name, _)| runbook.needs.services.contains(name))
        .map(|(name, service)| (name, service.to_value()))
        .collect();
    let mut kinds = runbook
        .all_steps()
        .flat_map(|step| step.kinds().chain(step.guards()));
    let firewall = kinds.any(|kind| kind.name() == "firewall").then(|| {
        inventory
            .firewall
            .as_ref()
            .map(crate::inventory::FirewallConfig::to_value)
    });
    names.collect(&json!(services));
    names.collect(&json!(firewall));
    let kinds = runbook
        .all_steps()
        .flat_map(|step| step.kinds().chain(step.guards()));
    names.of_hosts.extend(
        kinds
            .flat_map(|kind| kind.host_vars())
            .map(ToString::to_string),
    );
    let groups = runbook.needs.groups.keys();
    let groups: BTreeMap<_, _> = groups
        .map(|group| (group, inventory.hosts_of(group)))
        .collect();
    let local = HostName::from(LOCAL);
    let single = runbook.all_steps().filter_map(|step| match &step.on {
        Target::Host(name) => {
            let vars = HostVars {
                inventory,
                host: &local,
            };
            template::render(name, &vars).ok().map(HostName)
        }
        Target::Local | Target::Group(_) => None,
    });
    let mut values = BTreeMap::new();
    for host in groups.values().flatten().cloned().chain(single) {
        for name in &names.of_hosts {
            values.extend(
                inventory
                    .host_text(&host, name)
                    .map(|value| (format!("{host} {name}"), value)),
            );
        }
    }
    for name in names.of_cluster {
        let value = inventory.cluster_var(&name);
        values.extend(value.map(|value| (name, crate::inventory::scalar_text(&value))));
    }
    json!({
        "name": inventory.cluster, "practice": inventory.practice, "groups": groups, "values": values,
        "services": services, "firewall": firewall,
    })
}

/// The variables of the inventory that a runbook names.
#[derive(Default)]
struct UsedNames {
    of_cluster: BTreeSet<String>,
    of_hosts: BTreeSet<String>,
}

impl UsedNames {
    fn of(needs: &Needs) -> Self {
        let groups = needs.groups.values();
        let of_hosts = groups.flat_map(|group| group.vars.iter().chain(&group.optional));
        Self {
            of_cluster: needs.cluster.iter().cloned().collect(),
            of_hosts: of_hosts.cloned().collect(),
        }
    }

    fn collect(&mut self, value: &Value) {
        match value {
            Value::String(text) => {
                for name in template::names(text).unwrap_or_default() {
                    match *name.parts() {
                        ["cluster", var] => self.of_cluster.insert(var.to_owned()),
                        ["host", var] | ["hosts" | "remaining", _, var] => {
                            self.of_hosts.insert(var.to_owned())
                        }
                        _ => false,
                    };
                }
            }
            Value::Array(items) => items.iter().for_each(|item| self.collect(item)),
            Value::Object(members) => {
                for (key, member) in members {
                    // Keys such as `url_var` name a variable without braces.
                    let var = member.as_str().filter(|_| key.ends_with("_var"));
                    self.of_hosts.extend(var.map(str::to_owned));
                    self.collect(member);
                }
            }
            _ => {}
        }
    }
}
