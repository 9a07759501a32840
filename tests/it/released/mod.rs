//! What release 0.9.0 offers must keep working, and the records of every release must open.

mod digests;
pub mod recorded_sessions;
mod retired;
pub mod sessions;
mod stored;
mod team_files;
mod upgrade;

use std::collections::BTreeSet;

use serde_json::Value;

use crate::e2e::rig::Rig;

/// Each line has a command and its options.
const OPTIONS: &str = include_str!("../../data/released/options.txt");

#[test]
#[ignore = "long"]
fn released_options_are_still_accepted() {
    let rig = Rig::bare();
    // An unknown option is refused before the help is printed.
    let refuses = |command: &str, option: &str| {
        let mut words: Vec<&str> = command.split_whitespace().collect();
        words.extend([option, "--help"]);
        rig.run(&words).err.contains("unexpected argument")
    };
    assert!(refuses("plan", "--no-such-option"));
    for line in OPTIONS.lines() {
        let (command, options) = line.split_once(':').unwrap();
        for option in options.split_whitespace() {
            assert!(!refuses(command, option), "{command} {option}");
        }
    }
}

/// Each line has a schema and the names of all its members.
const MEMBERS: &str = include_str!("../../data/released/members.txt");

fn members(schema: &Value, found: &mut BTreeSet<String>) {
    if let Some(named) = schema.get("properties").and_then(Value::as_object) {
        found.extend(named.keys().cloned());
    }
    match schema {
        Value::Object(all) => all.values().for_each(|value| members(value, found)),
        Value::Array(all) => all.iter().for_each(|value| members(value, found)),
        _ => {}
    }
}

/// The changelog has an upgrade step for these keys of a runbook.
const RETIRED_MEMBERS: [&str; 23] = [
    "ahead_of",
    "ask_if",
    "branches",
    "chosen_plan",
    "elections",
    "empty",
    "former_phrase",
    "hidden",
    "inventory",
    "kill_forecast",
    "numbers",
    "overridden_with",
    "phrase",
    "planned",
    "preview",
    "recovery_memory",
    "replayed_backup",
    "restore_routes",
    "started_by",
    "usable",
    "wider_phrases",
    "writable",
    "write_risks",
];

#[test]
fn schemas_still_have_all_released_members() {
    let rig = Rig::bare();
    for line in MEMBERS.lines() {
        let (schema, names) = line.split_once(':').unwrap();
        let today = rig.run(&["schema", schema]).expect(0).out;
        let mut found = BTreeSet::new();
        members(&serde_json::from_str(&today).unwrap(), &mut found);
        let missing: Vec<&str> = names
            .split_whitespace()
            .filter(|name| {
                !found.contains(*name) && (schema != "runbook" || !RETIRED_MEMBERS.contains(name))
            })
            .collect();
        assert!(missing.is_empty(), "{schema}: {missing:?}");
    }
}
