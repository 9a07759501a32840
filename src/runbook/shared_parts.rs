//! Inserts shared commands, gates and scripts into the steps that name them.
//!
//! This happens before all other checks, so that the model and the journal have the whole command at each place. The
//! name is kept: a long script is shown once, and by its name after that.

use serde_json::{Map, Value};

use super::{
    checker::Checker,
    problem::{DocPath, did_you_mean},
    scripts,
};

/// The shared parts of a runbook.
struct SharedParts<'a, 'c> {
    checks: Map<String, Value>,
    commands: Map<String, Value>,
    scripts: Map<String, Value>,
    checker: &'a mut Checker<'c>,
}

/// Inserts the runbook's `checks`, `commands` and `scripts` into the steps that name them.
pub(super) fn insert_shared(runbook: &mut Value, checker: &mut Checker<'_>) {
    let [checks, commands, scripts] = ["checks", "commands", "scripts"].map(|key| {
        runbook
            .get(key)
            .and_then(Value::as_object)
            .cloned()
            .unwrap_or_default()
    });
    let root = DocPath::root();
    for (name, command) in &commands {
        if command.get("use").is_some() {
            checker.error(
                &root.key("commands").key(name).key("use"),
                "a shared command cannot use another one",
            );
        }
    }
    let mut shared = SharedParts {
        checks,
        commands,
        scripts,
        checker,
    };
    for (path, phase) in entries(runbook, &root, "phases") {
        for (path, step) in entries(phase, &path, "steps") {
            if let Value::Object(step) = step {
                shared.insert_gates(step, &path);
            }
            shared.walk(step, &path);
        }
    }
}

/// Returns the entries of the list at `key`, each with its path.
fn entries<'v>(map: &'v mut Value, path: &DocPath, key: &str) -> Vec<(DocPath, &'v mut Value)> {
    let list = map.get_mut(key).and_then(Value::as_array_mut);
    path.list(key, list.into_iter().flatten())
}

impl SharedParts<'_, '_> {
    fn walk(&mut self, value: &mut Value, path: &DocPath) {
        match value {
            Value::Array(items) => {
                for (index, item) in items.iter_mut().enumerate() {
                    self.walk(item, &path.index(index));
                }
            }
            Value::Object(map) => {
                for (key, value) in map {
                    let path = path.key(key);
                    match value {
                        Value::Object(command) if key == "command" => {
                            self.insert_command(command, &path);
                            scripts::expand_script(command, &path, &self.scripts, self.checker);
                        }
                        _ => self.walk(value, &path),
                    }
                }
            }
            _ => {}
        }
    }

    /// Adds the shared gates that a step names to its own gates.
    fn insert_gates(&mut self, step: &mut Map<String, Value>, path: &DocPath) {
        let Some(Value::Array(names)) = step.remove("checks") else {
            return;
        };
        let mut gates = match step.remove("gates") {
            Some(Value::Array(gates)) => gates,
            _ => Vec::new(),
        };
        for (path, name) in path.list("checks", &names) {
            let Some(name) = name.as_str() else { continue };
            match self.checks.get(name).and_then(Value::as_array) {
                Some(shared_gates) => gates.extend_from_slice(shared_gates),
                None => {
                    let suggestion = did_you_mean(name, self.checks.keys().map(String::as_str));
                    self.checker
                        .report(&path, format!("`{name}` is not in `checks`"), suggestion);
                }
            }
        }
        step.insert("gates".to_owned(), gates.into());
    }

    /// Inserts the named command, changed by the keys next to its name. `env` is the only key that is merged.
    fn insert_command(&mut self, command: &mut Map<String, Value>, path: &DocPath) {
        let Some(Value::String(name)) = command.get("use").cloned() else {
            return;
        };
        let Some(Value::Object(shared)) = self.commands.get(&name).cloned() else {
            let suggestion = did_you_mean(&name, self.commands.keys().map(String::as_str));
            // The command is unknown, so no other problem about it is reported.
            command.insert("reads".to_owned(), true.into());
            return self.checker.report(
                &path.key("use"),
                format!("`{name}` is not in `commands`"),
                suggestion,
            );
        };
        for (key, overriding) in std::mem::replace(command, shared) {
            match (command.get_mut(&key), overriding) {
                (Some(Value::Object(env)), Value::Object(overriding)) if key == "env" => {
                    env.extend(overriding);
                }
                (_, overriding) => drop(command.insert(key, overriding)),
            }
        }
    }
}
