//! `tally`: compares the results of an earlier step on all hosts, without reading anything again.

use std::{cmp::Ordering, collections::BTreeMap};

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::{action::Probe, context::Context};
use hosts::{Precondition, clean};
use runbook::{
    checker::Checker,
    compare,
    kind::{Change, Spec},
    model::{HostName, Register},
    problem::DocPath,
    text::{Slot, Text},
};
use session::Report;
use text::units::meaning;

/// Compares the results of an earlier step on all hosts: counts them, and finds the host with the highest value.
///
/// Outputs:
/// - `hosts`: the number of hosts in the group, excluded ones included; `majority` is more than half of them
/// - `silent`: the hosts without a result
/// - `rows`: an entry for each host, with `host` and the results
/// - `NAME`, `NAME_on`: for each name in `count`, the number of hosts and their names
/// - `best`, `most`, `tied`: with `most`, the host with the highest value (or `none`), the value, and `yes` if another
///   host has the same
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Tally {
    /// The register.
    pub found: String,
    /// The hosts to count, by name: those on which each of these outputs has this value.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub count: BTreeMap<String, BTreeMap<String, Text>>,
    /// The output to compare: a number, a version or a time. The highest wins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub most: Option<String>,
}

/// Outputs that always exist.
const ALWAYS: [&str; 4] = ["hosts", "majority", "silent", "rows"];
/// Outputs that exist with `most`.
const WITH_MOST: [&str; 3] = ["best", "most", "tied"];

impl Spec for Tally {
    fn texts<'a>(&'a mut self, give: &mut dyn FnMut(Slot<'a>)) {
        self.count
            .values_mut()
            .flat_map(BTreeMap::values_mut)
            .for_each(|text| give(Slot::Plain(text)));
    }

    fn change(&self) -> Option<Change> {
        None
    }

    fn outputs(&self) -> Option<&'static [&'static str]> {
        Some(&ALWAYS)
    }

    fn declared(&self) -> Option<Vec<String>> {
        let with_most = if self.most.is_some() {
            WITH_MOST.as_slice()
        } else {
            &[]
        };
        let fixed = ALWAYS
            .iter()
            .chain(with_most)
            .map(|name| (*name).to_owned());
        Some(
            fixed
                .chain(
                    self.count
                        .keys()
                        .flat_map(|name| [name.clone(), format!("{name}_on")]),
                )
                .collect(),
        )
    }

    fn describe(&self) -> String {
        let counted: Vec<&str> = self.count.keys().map(String::as_str).collect();
        let most = self.most.as_ref().map(|most| format!("the highest {most}"));
        let what: Vec<&str> = counted.into_iter().chain(most.as_deref()).collect();
        let what = if what.is_empty() {
            "hosts".to_owned()
        } else {
            what.join(", ")
        };
        format!("compare `{}` on all hosts: {what}", self.found)
    }

    fn check(&self, checker: &mut Checker<'_>, path: &DocPath) {
        for (name, wanted) in &self.count {
            let path = path.key("count").key(name);
            checker.id(name, &path);
            if ALWAYS.iter().chain(&WITH_MOST).any(|taken| taken == name) {
                checker.report(
                    &path,
                    format!("`{name}` is already the name of an output of `tally`"),
                    None,
                );
            }
            if wanted.is_empty() {
                checker.report(
                    &path,
                    "there is nothing to count: add an output and its value",
                    None,
                );
            }
        }
    }

    fn registers(&self) -> Vec<&str> {
        vec![&self.found]
    }
}

#[async_trait]
impl Probe for Tally {
    async fn look(&self, context: &Context<'_>) -> Result<Report, String> {
        let hosts = hosts(context, &self.found)?;
        let known = context.known.get(&Register::from(self.found.as_str()));
        let found: Vec<(&HostName, Option<&Value>)> = hosts
            .iter()
            .map(|host| (host, known.and_then(|known| known.get(host))))
            .collect();
        let silent = found
            .iter()
            .filter(|(_, outputs)| outputs.is_none())
            .count();
        let mut outputs = Map::new();
        let mut words = Vec::new();
        for (name, wanted) in &self.count {
            let on = found.iter().filter(|(_, outputs)| {
                outputs.is_some_and(|outputs| {
                    wanted.iter().all(|(member, value)| {
                        text_of(outputs, member)
                            .is_some_and(|found| meaning::is_same(&found, value.as_str()))
                    })
                })
            });
            let on: Vec<&str> = on.map(|(host, _)| host.as_str()).collect();
            let who = if on.is_empty() {
                String::new()
            } else {
                format!(" ({})", on.join(", "))
            };
            words.push(format!(
                "{} of {} {}{who}",
                on.len(),
                hosts.len(),
                name.replace('_', " ")
            ));
            outputs.insert(name.clone(), on.len().into());
            outputs.insert(format!("{name}_on"), on.join(", ").into());
        }
        if let Some(member) = &self.most {
            let best = best(&found, member);
            words.extend(
                (best.host != NOBODY)
                    .then(|| format!("{} has the highest {member}: {}", best.host, best.most)),
            );
            outputs.insert("best".to_owned(), best.host.into());
            outputs.insert("most".to_owned(), best.most.into());
            outputs.insert(
                "tied".to_owned(),
                if best.tied { "yes" } else { "no" }.into(),
            );
        }
        if silent > 0 {
            words.push(format!("{silent} gave no result"));
        }
        let rows: Vec<Value> = found
            .iter()
            .map(|(host, outputs)| row(host, *outputs))
            .collect();
        outputs.insert("hosts".to_owned(), hosts.len().into());
        outputs.insert("majority".to_owned(), (hosts.len() / 2 + 1).into());
        outputs.insert("silent".to_owned(), silent.into());
        outputs.insert("rows".to_owned(), rows.into());
        if words.is_empty() {
            words.push(format!("{} hosts", hosts.len()));
        }
        Ok(Report::holds(clean::line(words.join("; "))).with_outputs(Value::Object(outputs)))
    }

    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        Vec::new()
    }
}

/// Value if no host has a result.
const NOBODY: &str = "none";

struct Best {
    host: String,
    most: String,
    tied: bool,
}

/// Returns the host with the highest value of an output. Values without an order, such as `unknown`, are
/// skipped.
fn best(found: &[(&HostName, Option<&Value>)], member: &str) -> Best {
    let mut best = Best {
        host: NOBODY.to_owned(),
        most: NOBODY.to_owned(),
        tied: false,
    };
    for (host, outputs) in found {
        let Some(value) = outputs.and_then(|outputs| text_of(outputs, member)) else {
            continue;
        };
        // Comparing a value with itself shows whether it has an order.
        if compare::order(&value, &value).is_none() {
            continue;
        }
        let order = if best.host == NOBODY {
            Some(Ordering::Greater)
        } else {
            compare::order(&value, &best.most)
        };
        match order {
            Some(Ordering::Greater) => {
                best = Best {
                    host: host.0.clone(),
                    most: value,
                    tied: false,
                }
            }
            Some(Ordering::Equal) => best.tied = true,
            Some(Ordering::Less) | None => {}
        }
    }
    best
}

/// Returns every host of the groups with results, in the order of the inventory.
fn hosts(context: &Context<'_>, register: &str) -> Result<Vec<HostName>, String> {
    let known = context.known.get(&Register::from(register));
    let known = known.ok_or_else(|| format!("{register} has no result yet"))?;
    let groups = context.world.inventory.groups.values();
    let groups = groups.filter(|group| {
        group
            .hosts
            .iter()
            .any(|host| known.contains_key(&host.name))
    });
    let mut hosts: Vec<HostName> = groups
        .flat_map(|group| group.hosts.iter().map(|host| host.name.clone()))
        .collect();
    let others: Vec<HostName> = known
        .keys()
        .filter(|host| !hosts.contains(host))
        .cloned()
        .collect();
    hosts.extend(others);
    Ok(hosts)
}

fn text_of(outputs: &Value, member: &str) -> Option<String> {
    match outputs.get(member)? {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        Value::Bool(value) => Some(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

fn row(host: &HostName, outputs: Option<&Value>) -> Value {
    let mut row = outputs
        .and_then(Value::as_object)
        .cloned()
        .unwrap_or_default();
    row.insert("host".to_owned(), json!(host.as_str()));
    Value::Object(row)
}
