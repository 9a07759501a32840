//! Gives a team's steps, registers, questions and secrets a prefix, so that no later release can take one of their names.

use std::collections::BTreeSet;

use regex_lite::Regex;
use serde_json::Value;

use crate::model::{ConfirmedWith, Step, StepId};

/// No id that an author writes has a dot.
const OF_STEP: &str = "team.";
/// A dot would divide the name in a placeholder. No shipped runbook has a name that begins like this.
const OF_VALUE: &str = "team-";
/// The keys of general kinds and of questions that name a register.
const REGISTER_KEYS: [&str; 6] = [
    "register",
    "found",
    "from",
    "also_from",
    "preview_from",
    "timeline",
];
/// The author chooses the keys below these.
const FREE_MAPS: [&str; 4] = ["json", "query", "headers", "env"];

impl StepId {
    pub(super) fn of_team(id: &str) -> Self {
        Self(format!("{OF_STEP}{id}"))
    }

    pub fn is_of_team(&self) -> bool {
        self.0.starts_with(OF_STEP)
    }
}

pub(super) fn prefix_ids(step: &mut Step) {
    let mut ids = vec![&mut step.id];
    for with in &mut step.with {
        if let ConfirmedWith::Step(id) = with {
            ids.push(id);
        }
    }
    if let Some(decision) = &mut step.decision {
        ids.extend(
            decision
                .evidence
                .iter_mut()
                .chain(&mut decision.proof)
                .map(|(_, id)| id),
        );
    }
    for id in ids {
        *id = StepId::of_team(id.as_str());
    }
}

pub(super) fn prefix_values(file: &mut Value) {
    let mut renamer = Renamer {
        placeholder: crate::markdown::regex(
            r"\\?\{\{\s*(remaining\.[\w-]+\.outputs|outputs|inputs|secrets)\.",
        ),
        registers: BTreeSet::new(),
    };
    if let Some(phases) = file.get_mut("phases") {
        renamer.walk(phases, "phases", true);
    }
    if let Some(Value::Object(secrets)) = file.get_mut("secrets") {
        *secrets = std::mem::take(secrets)
            .into_iter()
            .map(|(name, place)| (format!("{OF_VALUE}{name}"), place))
            .collect();
    }
}

struct Renamer {
    /// The part of a placeholder before the team's name.
    placeholder: Regex,
    /// Those that were written so far.
    registers: BTreeSet<String>,
}

impl Renamer {
    /// `is_ours` is true if `key` is a key of the language.
    fn walk(&mut self, value: &mut Value, key: &str, is_ours: bool) {
        match value {
            Value::String(text) => {
                if is_ours && key == "register" {
                    self.registers.insert(text.clone());
                }
                if is_ours && REGISTER_KEYS.contains(&key) && self.registers.contains(text) {
                    text.insert_str(0, OF_VALUE);
                }
                let unescaped = self
                    .placeholder
                    .find_iter(text)
                    .filter(|found| !found.as_str().starts_with('\\'));
                let ends: Vec<_> = unescaped.map(|found| found.end()).collect();
                ends.into_iter()
                    .rev()
                    .for_each(|end| text.insert_str(end, OF_VALUE));
            }
            Value::Array(items) => items
                .iter_mut()
                .for_each(|item| self.walk(item, key, is_ours)),
            Value::Object(members) => {
                if is_ours
                    && key == "inputs"
                    && let Some(Value::String(id)) = members.get_mut("id")
                {
                    id.insert_str(0, OF_VALUE);
                }
                for (inner, member) in members {
                    self.walk(member, inner, is_ours && !FREE_MAPS.contains(&key));
                }
            }
            _ => {}
        }
    }
}
