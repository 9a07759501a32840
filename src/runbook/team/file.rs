//! Reads a team's file as a runbook with one phase for each point, and checks what such a file may not do.

use serde_json::{Value, json};

use super::Point;
use crate::{
    checker::Checker,
    lint::lint_source,
    locate::{YamlContent, YamlEntry, YamlNode, parse_structure},
    model::{Danger, Runbook, Step},
    names::steps_with_paths,
    problem::{DocPath, FilePosition, PathSegment, Problems, did_you_mean, one_of},
};

/// The keys of a runbook that a team's file can have, too.
pub const SHARED_KEYS: [&str; 7] = [
    "format",
    "secrets",
    "conditions",
    "defaults",
    "commands",
    "checks",
    "scripts",
];
/// These keys of a step would change the course of the recovery, or repeat a step in the middle of it.
const FORBIDDEN_KEYS: [&str; 9] = [
    "ends",
    "settles",
    "takes_back",
    "stands_for",
    "holds_until",
    "again_from",
    "watch",
    "excludes",
    "abandon",
];
/// Nobody is there to answer a step for a pause, and nothing waits for its checks.
const KEYS_ON_PAUSE: [&str; 11] = [
    "id",
    "title",
    "why",
    "expect",
    "by_hand",
    "on",
    "when",
    "do",
    "timeout",
    "danger",
    "best_effort",
];
pub(crate) const ID: &str = "firstlight-team-steps";

impl Runbook {
    pub fn is_team_file(&self) -> bool {
        self.id == ID
    }
}

fn points_in(root: &YamlNode) -> impl Iterator<Item = Point> {
    Point::ALL
        .into_iter()
        .filter(|point| root.has_key(point.key()))
}

/// Returns whether a document is a team's file.
pub fn has_points(root: &YamlNode) -> bool {
    points_in(root).next().is_some() && !root.has_key("phases")
}

/// Returns every problem of a team's file, with the paths that its author sees.
pub fn lint(name: &str, bytes: &[u8]) -> Problems {
    let root = match parse_structure(name, bytes) {
        Ok(root) => root,
        Err(problems) => return problems,
    };
    if !has_points(&root) {
        let mut checker = Checker::new(name, &root);
        let message = format!(
            "a team's file has its steps below {}",
            one_of(Point::ALL.map(Point::key))
        );
        checker.error_with_advice(&DocPath::root(), message, "see `firstlight manual team`");
        return checker.problems;
    }
    let mut problems = lint_source(name, bytes);
    for problem in &mut problems.0 {
        if let [PathSegment::Key(key), PathSegment::Index(phase), _, ..] = &problem.path.0[..]
            && &**key == "phases"
            && let Some(point) = points_in(&root).nth(*phase)
        {
            problem
                .path
                .0
                .splice(..3, [PathSegment::Key(point.key().into())]);
        }
    }
    problems
}

/// Every step keeps its place in the file.
pub(crate) fn as_runbook(
    file: &str,
    root: YamlNode,
    mut value: Value,
) -> Result<(YamlNode, Value), Problems> {
    let (YamlContent::Map(entries), Value::Object(values)) = (&root.content, &mut value) else {
        return Ok((root, value));
    };
    let known = [&Point::ALL.map(Point::key)[..], &SHARED_KEYS].concat();
    let mut checker = Checker::new(file, &root);
    for YamlEntry { key, .. } in entries
        .iter()
        .filter(|entry| !known.contains(&entry.key.as_str()))
    {
        let advice = did_you_mean(key, known.clone())
            .unwrap_or_else(|| format!("write {}", one_of(known.clone())));
        checker.error_with_advice(
            &DocPath::root().key(key),
            format!("unknown key `{key}`"),
            &advice,
        );
    }
    if checker.problems.has_errors() {
        return Err(checker.problems);
    }
    let mut entries = entries.clone();
    let mut phase_nodes = Vec::new();
    let mut phase_values = Vec::new();
    for point in Point::ALL {
        let key = point.key();
        let Some(mut steps) = entries.extract_if(.., |entry| entry.key == key).next() else {
            continue;
        };
        let position = steps.key_position;
        "steps".clone_into(&mut steps.key);
        phase_nodes.push(YamlNode {
            position,
            content: YamlContent::Map(vec![steps]),
        });
        phase_values.push(json!({ "id": key, "title": key, "serves": point == Point::LastChecks, "steps": values.remove(key) }));
    }
    entries.push(list_entry("phases", root.position, phase_nodes));
    for (key, added) in [
        ("id", json!(ID)),
        ("title", json!("A team's steps")),
        ("phases", json!(phase_values)),
    ] {
        values.insert(key.to_owned(), added);
    }
    Ok((
        YamlNode {
            position: root.position,
            content: YamlContent::Map(entries),
        },
        value,
    ))
}

fn list_entry(key: &str, position: FilePosition, items: Vec<YamlNode>) -> YamlEntry {
    YamlEntry {
        key: key.to_owned(),
        key_position: position,
        value: YamlNode {
            position,
            content: YamlContent::List(items),
        },
    }
}

impl Checker<'_> {
    fn check_pause_step(&mut self, step: &Step, path: &DocPath) {
        for key in self.keys_in_file(path) {
            let key = key.as_str();
            if !KEYS_ON_PAUSE.contains(&key) && !FORBIDDEN_KEYS.contains(&key) {
                self.error_with_advice(
                    &path.key(key),
                    format!("a step in `on_pause` cannot have `{key}`"),
                    "remove this key",
                );
            }
        }
        if !step.best_effort {
            self.error_with_advice(
                &path.key("best_effort"),
                "every step in `on_pause` has `best_effort`",
                "remove this key",
            );
        }
        if step
            .changes()
            .any(|kind| kind.min_danger().0 > Danger::Changes)
        {
            self.error_with_advice(
                &path.key("do"),
                "a step in `on_pause` cannot delete anything by itself",
                "to lift a silence, write `do: [undo: everything]`",
            );
        }
    }

    pub(crate) fn check_team_rules(&mut self, team: &Runbook) {
        if !team.is_team_file() {
            return;
        }
        for ((path, step), (phase, _)) in steps_with_paths(team).zip(team.steps_with_phases()) {
            for key in FORBIDDEN_KEYS {
                if self.has_key(&path, key) {
                    self.error_with_advice(
                        &path.key(key),
                        format!("a team's step cannot have `{key}`"),
                        "remove this key",
                    );
                }
            }
            if step.host_by_host.is_some() {
                let advice = "write `on` and `order` in each step";
                self.error_with_advice(
                    &path,
                    "a team's steps cannot go host by host as a group",
                    advice,
                );
            }
            let is_for_pause = phase.id.as_str() == Point::OnPause.key();
            if is_for_pause {
                self.check_pause_step(step, &path);
            }
            if step.runs_undo() && !is_for_pause {
                self.error(
                    &path.key("do"),
                    "a team's step cannot undo everything. Its own `undo` runs at the end",
                );
            }
            // The session would take that for the outage.
            let mut kinds = step
                .action_kinds()
                .chain(step.undo.actions().iter().map(|action| &action.kind));
            if kinds.any(|kind| kind.starts_service() || kind.stopped_service().is_some()) {
                self.error_with_advice(
                    &path,
                    "a team's step cannot start or stop a `service`",
                    "use a `command` for a service of your own",
                );
            }
            if phase.id.as_str() == Point::AtEnd.key() && step.undo.why_not_undone().is_none() {
                self.error_with_advice(
                    &path.key("undo"),
                    "nothing is undone after `at_end`",
                    "write `undo: { unneeded: … }`",
                );
            }
        }
    }
}
