//! `tally`: compares the results of an earlier step on all hosts, without reading anything again.

use std::{cmp::Ordering, collections::BTreeMap};

use crate::prelude::*;
use runbook::compare::{self, Comparison, Operand};
use runbook::output::Shape;
use serde_json::{Map, json};
use text::units::meaning;

fields! {
    /// Compares the results of an earlier step on all hosts: counts them, and finds the host with the highest value.
    ///
    /// Outputs:
    /// - `hosts`: the number of hosts in the group, excluded ones included; `majority` is more than half of them
    /// - `silent`: the number of hosts without a result, and of those whose value for `most` is `unknown`
    /// - `rows`: an entry for each host, with `host` and the results
    /// - `NAME`, `NAME_on`: for each name in `count`, the number of hosts and their names
    /// - `best`, `most`, `tied`: with `most`, the host with the highest value (or `none`), the value, and `yes` if another
    ///   host has the same. If a host's value is `unknown`, so are `best` and `tied`, and `most` is the highest known value
    pub struct Tally {
        /// The register.
        pub found: String,
        /// The hosts to count, by name: those on which each of these outputs has this value.
        pub count: BTreeMap<String, BTreeMap<String, Text>> = default,
        /// The output to compare: a number, a version or a time. The highest wins. A host without such a value prints
        /// `none`, and one that cannot tell prints `unknown`. With any other value, also an empty one, the step stops.
        pub most: Option<String> = default,
    }
}

/// The longest part of an unreadable value in a message.
const SHOWN_CHARS_MAX: usize = 40;
/// Outputs that always exist.
const FIXED_OUTPUTS: [&str; 4] = ["hosts", "majority", "silent", "rows"];
/// Outputs that exist with `most`.
const HIGHEST_OUTPUTS: [&str; 3] = ["best", "most", "tied"];

impl Spec for Tally {
    fn outputs(&self) -> OutputType {
        let fixed = FIXED_OUTPUTS
            .iter()
            .chain(HIGHEST_OUTPUTS.iter().filter(|_| self.most.is_some()));
        let counted = self.count.keys().flat_map(|name| {
            [
                (name.clone(), Shape::NUMBER),
                (format!("{name}_on"), Shape::Text),
            ]
        });
        let shape = |name: &str| match name {
            "tied" => bool::shape().or([UNKNOWN]),
            "best" | "most" => Shape::Text,
            "rows" => Vec::<Value>::shape(),
            _ => Shape::NUMBER,
        };
        let fixed = fixed.map(|name| ((*name).to_owned(), shape(name)));
        OutputType {
            shape: Shape::Map(fixed.chain(counted).collect()),
            is_strict: true,
        }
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

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        read_as::<Value>([&self.found])
    }
}

impl Probe for Tally {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let Some(by_host) = context.register(&self.found) else {
            return Err(format!("{} has no result yet", self.found));
        };
        let hosts = context.hosts_for_register(&self.found);
        let results: Vec<_> = hosts.iter().map(|host| (host, by_host.get(host))).collect();
        let mut silent = results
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
        if silent > 0 {
            parts.push(format!("{silent} gave no result"));
        }
        if let Some(member) = &self.most {
            let highest = find_highest(&results, member)
                .map_err(|why| format!("the highest {member} is unknown: {why}"))?;
            parts.extend(highest.describe(member));
            silent += highest.unknown_on.len();
            let (host, value) = highest.best.unwrap_or((NONE, NONE.into()));
            let (host, tied) = if highest.unknown_on.is_empty() {
                (host, yes_no(highest.is_tied))
            } else {
                (UNKNOWN, UNKNOWN)
            };
            outputs.insert("best".to_owned(), host.into());
            // Later comparisons must not take a decimal number for a version.
            let decimal = serde_json::from_str(&value.text).ok();
            let decimal = decimal.filter(|number: &Value| value.is_number && number.is_f64());
            outputs.insert("most".to_owned(), decimal.unwrap_or(value.text.into()));
            outputs.insert("tied".to_owned(), tied.into());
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
        Ok(Report::passes(parts.join("; ")).with_outputs(Value::Object(outputs)))
    }
}

/// The value of a host that has none, on purpose, and the result if no host has one.
const NONE: &str = "none";
/// The value of a host that says that it cannot tell.
const UNKNOWN: &str = "unknown";

struct Highest<'a> {
    /// The first host with the highest known value, and that value.
    best: Option<(&'a str, Operand)>,
    is_tied: bool,
    /// The hosts that may have a higher value.
    unknown_on: Vec<&'a str>,
}

impl Highest<'_> {
    fn describe(&self, member: &str) -> Vec<String> {
        let known = text_if(!self.unknown_on.is_empty(), "known ");
        let best = (self.best.iter())
            .map(|(host, value)| format!("{host} has the highest {known}{member}: {}", value.text));
        let unknown = (!self.unknown_on.is_empty())
            .then(|| format!("the {member} of {} is unknown", self.unknown_on.join(", ")));
        best.chain(unknown).collect()
    }
}

/// Finds the host with the highest value of an output. A value that cannot be compared is an error, because it may be
/// the highest one.
fn find_highest<'a>(
    results: &[(&'a HostName, Option<&Value>)],
    member: &str,
) -> Result<Highest<'a>, String> {
    let (mut values, mut unknown_on, mut unreadable) = (Vec::new(), Vec::new(), Vec::new());
    for (host, outputs) in results {
        let Some(outputs) = outputs else { continue };
        let value = Operand {
            text: output_text(outputs, member).unwrap_or_default(),
            is_number: outputs[member].is_number(),
        };
        match value.text.trim() {
            word if word.eq_ignore_ascii_case(NONE) => {}
            word if word.eq_ignore_ascii_case(UNKNOWN) => unknown_on.push(host.as_str()),
            "" => unreadable.push(format!("{host} gave no value")),
            word if value.compare(&value) == Comparison::Unordered => {
                unreadable.push(format!(
                    "{host} gave `{}`, which is no number, version or time",
                    text::truncate(word, SHOWN_CHARS_MAX, '…')
                ));
            }
            _ => values.push((host.as_str(), value)),
        }
    }
    if !unreadable.is_empty() {
        return Err(format!(
            "{}. Find out why, then go back and run the step that reads it again. A command prints `{NONE}` for a host \
             that has no {member}",
            unreadable.join("; ")
        ));
    }
    let best = values.iter().find(|(_, value)| {
        values.iter().all(|(_, other)| {
            matches!(value.compare(other), Comparison::Ordered(order) if order.is_ge())
        })
    });
    if best.is_none()
        && let Some(why) = why_unordered(&values)
    {
        return Err(why);
    }
    let equal = values.iter().filter(|(_, other)| {
        best.is_some_and(|(_, value)| value.compare(other) == Comparison::Ordered(Ordering::Equal))
    });
    Ok(Highest {
        is_tied: equal.count() > 1,
        best: best.cloned(),
        unknown_on,
    })
}

/// Explains why none of these values is the highest. Returns `None` if there are no values.
fn why_unordered(values: &[(&str, Operand)]) -> Option<String> {
    let mut pairs = (values.iter()).flat_map(|left| values.iter().map(move |right| (left, right)));
    let why = pairs.find_map(|((host, value), (other_host, other))| {
        let why = match value.compare(other) {
            Comparison::Ordered(_) => return None,
            Comparison::Unordered => "cannot be compared".to_owned(),
            Comparison::Ambiguous { .. } => format!(
                "have one order as decimal numbers and another as versions. In the command's output, {}",
                compare::disambiguation_advice(&value.text)
            ),
        };
        Some(format!("`{}` of {host} and `{}` of {other_host} {why}", value.text, other.text))
    });
    why.or_else(|| {
        (!values.is_empty()).then(|| "decimal numbers and versions are mixed".to_owned())
    })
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
