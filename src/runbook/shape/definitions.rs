//! Inserts a runbook's named `conditions` and its `defaults` for kinds where they apply.
//!
//! This is part of the check of the shape, because only the schema says which value is a condition or a kind. Both
//! keys are gone afterwards, so the model and the digest are the same as if the author had written everything out.

use std::{collections::BTreeMap, ptr};

use serde_json::{Map, Value, json};

use super::{CheckedValue, Walker, clip, properties, property};
use crate::{
    kind::catalog,
    locate::{YamlContent, YamlEntry, YamlNode},
    problem::{DocPath, did_you_mean},
};

/// The most parts of one named condition. Conditions that use each other can double in size with each line.
const CONDITION_PARTS_MAX: usize = 200;
/// A reviewer must see at each command what it runs, and whether it only reads.
const NO_DEFAULT_IN_COMMAND: [&str; 5] = ["argv", "shell", "script", "use", "reads"];

#[derive(Default)]
pub(super) struct Definitions<'a> {
    /// The schema of a condition. Only runbooks have one.
    condition_schema: Option<&'a Value>,
    conditions: BTreeMap<String, Definition>,
    /// An entry of `branches` for each condition with `say`.
    branches: Vec<Value>,
    /// Each default with the schema of the maps that get it, and its key. The first one for a key counts.
    defaults: Vec<(&'a Value, String, Definition)>,
}

impl Definitions<'_> {
    pub(super) fn is_for_runbook(&self) -> bool {
        self.condition_schema.is_some()
    }
}

#[derive(Clone)]
struct Definition {
    value: Value,
    /// True if it has an error, which is then not reported again where it is used.
    is_repaired: bool,
}

/// An entry of a map, with its value and its path.
type Member<'n> = (&'n YamlEntry, Value, DocPath);

impl<'a> Walker<'a> {
    /// Checks the definitions of a runbook, and removes them from its values.
    pub(super) fn take_definitions(&mut self, document: &mut Value, node: &YamlNode) {
        let Some(schema) = (self.root).pointer("/properties/conditions/additionalProperties")
        else {
            return;
        };
        self.definitions.condition_schema = Some(self.resolve(schema));
        let [conditions, defaults] = ["conditions", "defaults"].map(|key| {
            let path = DocPath::root().key(key);
            let value = document.as_object_mut()?.shift_remove(key)?;
            Some(self.members(node.nearest(&path), &value, &path))
        });
        for (entry, value, path) in conditions.into_iter().flatten() {
            let mut definition = self.define(schema, &(entry, value, path.clone()));
            if count_maps(&definition.value) > CONDITION_PARTS_MAX {
                let message = format!("this condition has more than {CONDITION_PARTS_MAX} parts");
                self.report(entry.key_position, path, message, None);
                definition.value = json!({ "mode": "recovery" });
            }
            self.definitions
                .conditions
                .insert(entry.key.clone(), definition);
        }
        for kind in defaults.into_iter().flatten() {
            self.define_defaults(kind);
        }
    }

    pub(super) fn is_worded_condition(&self, spot: &CheckedValue<'a, '_>) -> bool {
        let schema = self.definitions.condition_schema;
        schema.is_some_and(|schema| ptr::eq(schema, spot.schema)) && spot.value.get("say").is_some()
    }

    /// Checks a condition, and moves its `say` to `branches`.
    pub(super) fn check_worded_condition(&mut self, spot: CheckedValue<'a, '_>) {
        let CheckedValue {
            schema,
            value,
            node,
            path,
        } = spot;
        let mut node = node.clone();
        let say = self.take_words(&mut node, value, &path);
        self.walk(CheckedValue {
            schema,
            value,
            node: &node,
            path,
        });
        if let Some(say) = say {
            let branch = json!({ "when": value, "say": say });
            if !self.definitions.branches.contains(&branch) {
                self.definitions.branches.push(branch);
            }
        }
    }

    /// Removes `say` from a condition.
    fn take_words(
        &mut self,
        node: &mut YamlNode,
        value: &mut Value,
        path: &DocPath,
    ) -> Option<String> {
        let YamlContent::Map(entries) = &mut node.content else {
            return None;
        };
        let say = entries
            .remove(entries.iter().position(|entry| entry.key == "say")?)
            .value;
        value.as_object_mut()?.shift_remove("say");
        match say.content {
            YamlContent::Scalar { text, .. } if !text.trim().is_empty() && !text.contains("{{") => {
                Some(text)
            }
            _ => {
                self.report(
                    say.position,
                    path.key("say"),
                    "expected words that can follow “if”, without placeholders".to_owned(),
                    None,
                );
                None
            }
        }
    }

    pub(super) fn insert_branches(&mut self, document: &mut Value) {
        if !self.definitions.branches.is_empty()
            && let Value::Object(keys) = document
        {
            let all = std::mem::take(&mut self.definitions.branches);
            keys.insert("branches".to_owned(), all.into());
        }
    }

    /// Returns the name, if this value is the name of a condition.
    pub(super) fn condition_name<'v>(&self, spot: &CheckedValue<'a, 'v>) -> Option<&'v str> {
        let YamlContent::Scalar { text, .. } = &spot.node.content else {
            return None;
        };
        (ptr::eq(self.definitions.condition_schema?, spot.schema) && !spot.value.is_null())
            .then_some(text)
    }

    pub(super) fn insert_condition(&mut self, name: &str, spot: CheckedValue<'a, '_>) {
        let known = &self.definitions.conditions;
        if let Some(definition) = known.get(name) {
            *spot.value = definition.value.clone();
            return self
                .shape
                .repaired
                .extend(definition.is_repaired.then_some(spot.path));
        }
        let advice = if DocPath::root().key("conditions").contains(&spot.path) {
            "a condition can only use those above it"
        } else {
            "add it to `conditions`, or write a comparison such as `{ text: \"{{ inputs.ID }}\", is: VALUE }`"
        };
        let advice = did_you_mean(name, known.keys().map(String::as_str))
            .unwrap_or_else(|| advice.to_owned());
        self.refuse(
            spot,
            format!("there is no condition `{}`", clip(name)),
            Some(advice),
        );
    }

    /// Adds the defaults to the keys of a kind. As with `use`, `env` is the only key that is merged.
    pub(super) fn insert_defaults(
        &mut self,
        schema: &Value,
        map: &mut Map<String, Value>,
        path: &DocPath,
    ) {
        for (target, key, default) in &self.definitions.defaults {
            // The command that `use` names already has the defaults, and only a shell line can be strict.
            if !ptr::eq(*target, schema)
                || map.contains_key("use")
                || key == "strict" && !map.contains_key("shell")
            {
                continue;
            }
            let value = map.entry(key).or_insert_with(|| default.value.clone());
            if let ("env", Value::Object(env), Value::Object(more)) =
                (key.as_str(), value, &default.value)
            {
                for (name, value) in more {
                    env.entry(name).or_insert_with(|| value.clone());
                }
            }
            self.shape
                .repaired
                .extend(default.is_repaired.then(|| path.key(key)));
        }
    }

    /// Reads the defaults of one kind. If it has verbs, a key is for every verb that has it, unless it is below one.
    fn define_defaults(&mut self, (entry, value, path): Member<'_>) {
        let kind = entry.key.as_str();
        if self.accept_retired_kind(kind, entry.key_position, &DocPath::root().key("defaults")) {
            return;
        }
        let schema = (catalog().by_name(kind))
            .and_then(|_| property(self.root.pointer("/$defs/Check")?, kind));
        let Some(schema) = schema.map(|schema| self.resolve(schema)) else {
            let suggestion = did_you_mean(kind, catalog().kinds.iter().map(|kind| kind.name))
                .unwrap_or_else(|| "`firstlight manual kinds` lists them".to_owned());
            return self.report(
                entry.key_position,
                path,
                format!("there is no kind `{kind}`"),
                Some(suggestion),
            );
        };
        let verbs: BTreeMap<&String, &Value> = (self.branches(schema).into_iter().flatten())
            .filter_map(|branch| properties(branch)?.iter().next())
            .map(|(verb, keys)| (verb, self.resolve(keys)))
            .collect();
        let mut for_all_verbs = Vec::new();
        for (entry, value, path) in self.members(&entry.value, &value, &path) {
            match verbs.get(&entry.key).filter(|_| value.is_object()) {
                Some(verb) => {
                    for member in self.members(&entry.value, &value, &path) {
                        self.define_default(&[verb], member);
                    }
                }
                None if kind == "command"
                    && NO_DEFAULT_IN_COMMAND.contains(&entry.key.as_str()) =>
                {
                    let message = format!("`{}` cannot have a default", entry.key);
                    let advice = "write it in each command, or name the command in `commands`";
                    self.report(entry.key_position, path, message, Some(advice.to_owned()));
                }
                None => for_all_verbs.push((entry, value, path)),
            }
        }
        let targets: Vec<&Value> = verbs.into_values().chain([schema]).collect();
        for member in for_all_verbs {
            self.define_default(&targets, member);
        }
    }

    fn define_default(&mut self, targets: &[&'a Value], member: Member<'_>) {
        let key = &member.0.key;
        let before = self.definitions.defaults.len();
        for target in targets {
            if let Some(schema) = property(target, key) {
                let default = self.define(schema, &member);
                self.definitions
                    .defaults
                    .push((target, key.clone(), default));
            }
        }
        let mut map = member.2.clone();
        map.0.pop();
        if self.definitions.defaults.len() == before
            && !self.accept_retired_key(key, member.0.key_position, &map)
        {
            let known = targets
                .iter()
                .copied()
                .filter_map(properties)
                .flat_map(Map::keys);
            let suggestion = did_you_mean(key, known.map(String::as_str));
            self.report(
                member.0.key_position,
                member.2,
                format!("unknown key `{key}`"),
                suggestion,
            );
        }
    }

    fn define(&mut self, schema: &'a Value, (entry, value, path): &Member<'_>) -> Definition {
        let (mut value, repairs) = (value.clone(), self.shape.repaired.len());
        self.walk(CheckedValue {
            schema,
            value: &mut value,
            node: &entry.value,
            path: path.clone(),
        });
        Definition {
            value,
            is_repaired: self.shape.repaired.len() > repairs,
        }
    }

    /// Returns the entries of a map, or reports that it is none.
    fn members<'n>(
        &mut self,
        node: &'n YamlNode,
        value: &Value,
        path: &DocPath,
    ) -> Vec<Member<'n>> {
        let YamlContent::Map(entries) = &node.content else {
            let advice = "write `NAME: VALUE` below it".to_owned();
            self.report(
                node.position,
                path.clone(),
                "expected a map".to_owned(),
                Some(advice),
            );
            return Vec::new();
        };
        (entries.iter())
            .filter_map(|entry| Some((entry, value.get(&entry.key)?.clone(), path.key(&entry.key))))
            .collect()
    }
}

fn count_maps(value: &Value) -> usize {
    match value {
        Value::Array(items) => items.iter().map(count_maps).sum(),
        Value::Object(map) => 1 + map.values().map(count_maps).sum::<usize>(),
        _ => 0,
    }
}
