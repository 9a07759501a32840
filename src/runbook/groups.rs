//! Dissolves groups of steps: entries of `steps` that have `steps` themselves.
//!
//! Each step gets the group's `on`, `route`, `when` and `unless`, and the group's named parts join those of the runbook. This
//! happens before every check, so the model and the digest are the same as if the author had written that out. An
//! `include` with a condition is a group once the files are joined. The steps of a group that goes host by host get its
//! number, by which `host_by_host` finds them again.

use serde_json::{Value, json};

use crate::{
    locate::{YamlContent, YamlEntry, YamlNode},
    problem::{DocPath, FilePosition, Problem, Problems, did_you_mean, one_of},
};

const KEYS: [&str; 9] = [
    "on",
    "order",
    "last",
    "route",
    "when",
    "unless",
    "conditions",
    "checks",
    "steps",
];

/// Returns the structure and the values of a runbook without groups.
pub(crate) fn dissolve(
    file: &str,
    node: YamlNode,
    value: Value,
) -> Result<(YamlNode, Value), Problems> {
    let mut groups = Groups {
        file,
        runbook: Part { node, value },
        problems: Problems::default(),
        by_host_count: 0,
    };
    if let Some(phases) = groups.runbook.take("phases") {
        let phases = phases.replace_items(|mut phase| {
            if let Some(steps) = phase.take("steps") {
                phase.add("steps", steps.replace_items(|entry| groups.steps_of(entry)));
            }
            vec![phase]
        });
        groups.runbook.add("phases", phases);
    }
    if groups.problems.0.is_empty() {
        Ok((groups.runbook.node, groups.runbook.value))
    } else {
        Err(groups.problems)
    }
}

struct Groups<'a> {
    file: &'a str,
    runbook: Part,
    problems: Problems,
    by_host_count: u64,
}

impl Groups<'_> {
    /// Returns the steps that an entry of `steps` stands for.
    fn steps_of(&mut self, mut entry: Part) -> Vec<Part> {
        let Some(list) = entry.take("steps") else {
            return vec![entry];
        };
        for (key, place) in entry.keys() {
            if !KEYS.contains(&key.as_str()) {
                let advice = did_you_mean(&key, KEYS)
                    .unwrap_or_else(|| format!("it can have {}", one_of(KEYS)));
                self.refuse(
                    place,
                    format!("an `include` or a group of steps cannot have `{key}`"),
                    &advice,
                );
            }
        }
        for key in ["conditions", "checks"] {
            if let Some(named) = entry.take(key) {
                self.define(key, named);
            }
        }
        let place = list.node.position;
        let mut steps: Vec<Part> = list
            .into_items()
            .flat_map(|item| self.steps_of(item))
            .collect();
        if steps.is_empty() {
            self.refuse(
                place,
                "expected a list of steps".to_owned(),
                "begin each step with `- `",
            );
        }
        for (key, combination) in [("when", "all"), ("unless", "any")] {
            let Some(shared) = entry.take(key) else {
                continue;
            };
            for step in &mut steps {
                let condition = match step.take(key) {
                    Some(own) => Part::map(
                        combination,
                        Part::list(own.node.position, vec![shared.clone(), own]),
                    ),
                    None => shared.clone(),
                };
                step.add(key, condition);
            }
        }
        if let Some(route) = entry.take("route") {
            for step in &mut steps {
                self.put_on_route(step, &route);
            }
        }
        self.put_on_hosts(&mut steps, entry.take("on"), entry.take("order"));
        if let Some((first, last)) = steps.first_mut().zip(entry.take("last")) {
            first.add("last", last);
        }
        steps
    }

    fn put_on_hosts(&mut self, steps: &mut [Part], on: Option<Part>, order: Option<Part>) {
        let mut number = order.filter(|order| order.value != "parallel");
        if let Some(order) = &mut number {
            let is_on_group = on.as_ref().is_some_and(|on| on.value.is_string());
            if order.value != "one_at_a_time" || !is_on_group {
                return self.refuse(
                    order.node.position,
                    "this group of steps cannot go host by host".to_owned(),
                    "write `on: GROUP` and `order: one_at_a_time` next to its `steps`",
                );
            }
            self.by_host_count += 1;
            order.value = self.by_host_count.into();
            // A quoted value is read again from its text.
            order.node.content = YamlContent::Scalar {
                text: self.by_host_count.to_string(),
                plain: true,
            };
        }
        let Some(on) = on else { return };
        for step in steps {
            if let Some(own) = step.take("on") {
                self.refuse(
                    own.node.position,
                    "the group around this step already says where it runs".to_owned(),
                    "remove this `on`. The step can still reach another machine, with `http` or a command",
                );
            }
            step.add("on", on.clone());
            if let Some(number) = &number {
                step.add(crate::host_by_host::KEY, number.clone());
            }
        }
    }

    /// A step can keep to some of its group's routes.
    fn put_on_route(&mut self, step: &mut Part, shared: &Part) {
        let route = step.take("route").unwrap_or_else(|| shared.clone());
        if let Some(other) = route
            .as_list()
            .iter()
            .find(|id| !shared.as_list().contains(id))
        {
            let message =
                format!("the `include` or the group around this step is not on the route {other}");
            self.refuse(
                route.node.position,
                message,
                "add the route there, or move the step",
            );
        }
        step.add("route", route);
    }

    /// Adds a group's named parts below those of the runbook.
    fn define(&mut self, key: &str, mut named: Part) {
        if !named.value.is_object() {
            return self.refuse(
                named.node.position,
                "expected a map".to_owned(),
                "write `NAME: VALUE` below it",
            );
        }
        let Some(mut all) = self.runbook.take(key) else {
            return self.runbook.add(key, named);
        };
        for (name, place) in named.keys() {
            if all.value.get(&name).is_some() {
                self.refuse(
                    place,
                    format!("`{name}` is already in the `{key}` of this runbook"),
                    "choose another name",
                );
            } else if let Some(part) = named.take(&name) {
                all.add(&name, part);
            }
        }
        self.runbook.add(key, all);
    }

    fn refuse(&mut self, place: FilePosition, message: String, advice: &str) {
        let problem = Problem::new(self.file, Some(place), &DocPath::root(), message);
        self.problems
            .0
            .push(problem.with_suggestion(Some(advice.to_owned())));
    }
}

/// A part of the document. Its node moves with its value, so that a problem keeps the place where it was written.
///
/// A part of the wrong type stays as it is. The check of the shape reports it.
#[derive(Clone)]
struct Part {
    node: YamlNode,
    value: Value,
}

impl Part {
    fn list(position: FilePosition, items: Vec<Self>) -> Self {
        let (nodes, values) = items
            .into_iter()
            .map(|item| (item.node, item.value))
            .unzip();
        Self {
            node: YamlNode {
                position,
                content: YamlContent::List(nodes),
            },
            value: Value::Array(values),
        }
    }

    fn map(key: &str, member: Self) -> Self {
        let node = YamlNode {
            position: member.node.position,
            content: YamlContent::Map(Vec::new()),
        };
        let mut map = Self {
            node,
            value: json!({}),
        };
        map.add(key, member);
        map
    }

    fn keys(&self) -> Vec<(String, FilePosition)> {
        let YamlContent::Map(entries) = &self.node.content else {
            return Vec::new();
        };
        entries
            .iter()
            .map(|entry| (entry.key.clone(), entry.key_position))
            .collect()
    }

    fn take(&mut self, key: &str) -> Option<Self> {
        let YamlContent::Map(entries) = &mut self.node.content else {
            return None;
        };
        let node = entries
            .remove(entries.iter().position(|entry| entry.key == key)?)
            .value;
        let value = self.value.as_object_mut()?.shift_remove(key)?;
        Some(Self { node, value })
    }

    fn add(&mut self, key: &str, member: Self) {
        if let (YamlContent::Map(entries), Value::Object(values)) =
            (&mut self.node.content, &mut self.value)
        {
            entries.push(YamlEntry {
                key: key.to_owned(),
                key_position: member.node.position,
                value: member.node,
            });
            values.insert(key.to_owned(), member.value);
        }
    }

    /// A single value counts as a list of one.
    fn as_list(&self) -> &[Value] {
        match &self.value {
            Value::Array(values) => values,
            value => std::slice::from_ref(value),
        }
    }

    fn into_items(self) -> impl Iterator<Item = Self> {
        let (nodes, values) = match (self.node.content, self.value) {
            (YamlContent::List(nodes), Value::Array(values)) => (nodes, values),
            _ => (Vec::new(), Vec::new()),
        };
        nodes
            .into_iter()
            .zip(values)
            .map(|(node, value)| Self { node, value })
    }

    fn replace_items(self, replace: impl FnMut(Self) -> Vec<Self>) -> Self {
        if !self.value.is_array() {
            return self;
        }
        Self::list(
            self.node.position,
            self.into_items().flat_map(replace).collect(),
        )
    }
}
