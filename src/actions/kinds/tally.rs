//! `tally`: compares the results of an earlier step on all hosts, without reading anything again.

use std::{cmp::Ordering, collections::BTreeMap};

use crate::prelude::*;
use runbook::compare;
use text::units::meaning;

fields! {
    /// Compares the results of an earlier step on all hosts: counts them, and finds the host with the highest value.
    ///
    /// Outputs:
    /// - `hosts`: the number of hosts in the group, excluded ones included; `majority` is more than half of them
    /// - `silent`: the hosts without a result
    /// - `rows`: an entry for each host, with `host` and the results
    /// - `NAME`, `NAME_on`: for each name in `count`, the number of hosts and their names
    /// - `best`, `most`, `tied`: with `most`, the host with the highest value (or `none`), the value, and `yes` if another
    ///   host has the same
    pub struct Tally {
        /// The register.
        pub found: String,
        /// The hosts to count, by name: those on which each of these outputs has this value.
        pub count: BTreeMap<String, BTreeMap<String, Text>> = default,
        /// The output to compare: a number, a version or a time. The highest wins.
        pub most: Option<String> = default,
    }
}

/// Outputs that always exist.
const FIXED_OUTPUTS: [&str; 4] = ["hosts", "majority", "silent", "rows"];
/// Outputs that exist with `most`.
const HIGHEST_OUTPUTS: [&str; 3] = ["best", "most", "tied"];

impl Spec for Tally {
    fn outputs(&self) -> Option<Vec<String>> {
        let fixed = FIXED_OUTPUTS
            .iter()
            .chain(HIGHEST_OUTPUTS.iter().filter(|_| self.most.is_some()));
        let counted = self
            .count
            .keys()
            .flat_map(|name| [name.clone(), format!("{name}_on")]);
        Some(fixed.map(ToString::to_string).chain(counted).collect())
    }

    fn describe(&self) -> String {
        let most = self.most.as_ref().map(|most| format!("the highest {most}"));
        let what = self.count.keys().chain(&most).joined_or(", ", "hosts");
        format!("compare `{}` on all hosts: {what}", self.found)
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        for (name, expected) in &self.count {
            let path = path.key("count").key(name);
            checker.check_id(name, &path);
            if FIXED_OUTPUTS
                .iter()
                .chain(&HIGHEST_OUTPUTS)
                .any(|reserved| reserved == name)
            {
                checker.error(
                    &path,
                    format!("`{name}` is already the name of an output of `tally`"),
                );
            }
            if expected.is_empty() {
                checker.error(
                    &path,
                    "there is nothing to count: add an output and its value",
                );
            }
        }
    }

    fn needed_registers(&self) -> Vec<&str> {
        vec![&self.found]
    }
}

#[async_trait]
impl Probe for Tally {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let Some(by_host) = context.register(&self.found) else {
            return Err(format!("{} has no result yet", self.found));
        };
        let hosts = context.hosts_for_register(&self.found);
        let results: Vec<_> = hosts.iter().map(|host| (host, by_host.get(host))).collect();
        let silent = results
            .iter()
            .filter(|(_, outputs)| outputs.is_none())
            .count();
        let mut outputs = Map::new();
        let mut parts = Vec::new();
        for (name, expected) in &self.count {
            let matching = results.iter().filter(|(_, outputs)| {
                outputs.is_some_and(|outputs| has_values(outputs, expected))
            });
            let matching: Vec<&str> = matching.map(|(host, _)| host.as_str()).collect();
            let names = text_if(!matching.is_empty(), format!(" ({})", matching.join(", ")));
            parts.push(format!(
                "{} of {} {}{names}",
                matching.len(),
                hosts.len(),
                name.replace('_', " ")
            ));
            outputs.insert(name.clone(), matching.len().into());
            outputs.insert(format!("{name}_on"), matching.join(", ").into());
        }
        if let Some(member) = &self.most {
            let best = find_highest(&results, member);
            parts.extend(
                (best.host != NOBODY)
                    .then(|| format!("{} has the highest {member}: {}", best.host, best.value)),
            );
            outputs.insert("best".to_owned(), best.host.into());
            outputs.insert("most".to_owned(), best.value.into());
            outputs.insert("tied".to_owned(), yes_no(best.is_tied).into());
        }
        if silent > 0 {
            parts.push(format!("{silent} gave no result"));
        }
        let rows: Vec<Value> = results
            .iter()
            .map(|(host, outputs)| host_row(host, *outputs))
            .collect();
        outputs.insert("hosts".to_owned(), hosts.len().into());
        outputs.insert("majority".to_owned(), (hosts.len() / 2 + 1).into());
        outputs.insert("silent".to_owned(), silent.into());
        outputs.insert("rows".to_owned(), rows.into());
        if parts.is_empty() {
            parts.push(format!("{} hosts", hosts.len()));
        }
        Ok(Report::passes(clean::line(parts.join("; "))).with_outputs(Value::Object(outputs)))
    }
}

/// Value if no host has a result.
const NOBODY: &str = "none";

struct Highest {
    host: String,
    value: String,
    is_tied: bool,
}

/// Returns the host with the highest value of an output. Values without an order, such as `unknown`, are
/// skipped.
fn find_highest(results: &[(&HostName, Option<&Value>)], member: &str) -> Highest {
    let mut best = Highest {
        host: NOBODY.to_owned(),
        value: NOBODY.to_owned(),
        is_tied: false,
    };
    for (host, outputs) in results {
        let Some(value) = outputs.and_then(|outputs| output_text(outputs, member)) else {
            continue;
        };
        // Comparing a value with itself shows whether it has an order.
        if compare::compare_values(&value, &value).is_none() {
            continue;
        }
        let order = if best.host == NOBODY {
            Some(Ordering::Greater)
        } else {
            compare::compare_values(&value, &best.value)
        };
        match order {
            Some(Ordering::Greater) => {
                best = Highest {
                    host: host.0.clone(),
                    value,
                    is_tied: false,
                }
            }
            Some(Ordering::Equal) => best.is_tied = true,
            Some(Ordering::Less) | None => {}
        }
    }
    best
}

fn has_values(outputs: &Value, expected: &BTreeMap<String, Text>) -> bool {
    expected.iter().all(|(member, value)| {
        output_text(outputs, member).is_some_and(|actual| meaning::is_same(&actual, value.as_str()))
    })
}

fn output_text(outputs: &Value, member: &str) -> Option<String> {
    match outputs.get(member)? {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        Value::Bool(value) => Some(value.to_string()),
        _ => None,
    }
}

fn host_row(host: &HostName, outputs: Option<&Value>) -> Value {
    let mut row = outputs
        .and_then(Value::as_object)
        .cloned()
        .unwrap_or_default();
    row.insert("host".to_owned(), json!(host.as_str()));
    Value::Object(row)
}
