//! Fills in what an author may leave out: ids, and the danger and the confirmation of a step.
//!
//! Journals and answers files contain the ids, and a resumed session reads its runbook again. **Never change a result
//! of these rules.**

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

use super::{model::UNDO_STEP_ID, team};

/// The longest id that is made from a text, without the number that makes it unique.
const ID_CHARS_MAX: usize = 40;
/// Ids with a meaning of their own.
const RESERVED_IDS: [&str; 3] = ["begin", "abandon", UNDO_STEP_ID];
/// A step with all these keys is written out, and nothing is filled in for it if it only reads.
const LONG_FORM: [&str; 5] = ["id", "why", "expect", "by_hand", "danger"];

pub(super) fn fill_in(runbook: &mut Value) {
    fill_items(runbook, "consequences");
    fill_ids(list(runbook, "phases").collect(), "title", "phase");
    let is_of_team = runbook.get("id") == Some(&json!(team::file::ID));
    let mut steps = Vec::new();
    for phase in list(runbook, "phases") {
        let serves = phase.get("serves") == Some(&Value::Bool(true));
        let is_for_pause =
            is_of_team && phase.get("id") == Some(&json!(team::Point::OnPause.key()));
        for step in list(phase, "steps") {
            fill_items(step, "checklist");
            if let Value::Object(step) = step {
                if is_for_pause {
                    step.entry("best_effort").or_insert(true.into());
                }
                fill_best_effort(step);
                fill_danger_and_confirm(step, serves);
            }
            steps.push(step);
        }
    }
    fill_ids(steps, "title", "step");
}

fn list<'v>(map: &'v mut Value, key: &str) -> impl Iterator<Item = &'v mut Value> + use<'v> {
    map.get_mut(key)
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
}

fn fill_items(map: &mut Value, key: &str) {
    for item in list(map, key).filter(|item| item.is_string()) {
        *item = json!({ "text": item.take() });
    }
    fill_ids(list(map, key).collect(), "text", "item");
}

fn fill_best_effort(step: &mut Map<String, Value>) {
    if step.get("best_effort") == Some(&Value::Bool(true)) {
        step.entry("danger").or_insert("changes".into());
        step.entry("confirm").or_insert("none".into());
        step.entry("timeout").or_insert("10s".into());
    }
}

/// Nobody knows what a person's work does, so it counts as a change. `load` refuses actions that do more than read.
fn fill_danger_and_confirm(step: &mut Map<String, Value>, serves: bool) {
    let has = |key: &str| step.get(key).is_some_and(|value| *value != json!([]));
    let is_automatic = serves || has("do");
    let only_asks = has("decision") || has("inputs") && !has("by_hand") && !has("instructions");
    let is_change = step
        .get("danger")
        .map_or(!is_automatic && !only_asks, |danger| danger != "reads");
    let waits = is_change || !(has("gates") || has("checks") || LONG_FORM.into_iter().all(has));
    step.entry("danger")
        .or_insert(if is_change { "changes" } else { "reads" }.into());
    if waits && !is_automatic {
        step.entry("confirm").or_insert("key".into());
    }
}

/// Gives each map without an id one that is made from the text at `key`.
fn fill_ids(maps: Vec<&mut Value>, key: &str, noun: &str) {
    let written = maps.iter().filter_map(|map| map.get("id")?.as_str());
    let mut taken: BTreeSet<String> = written.chain(RESERVED_IDS).map(str::to_owned).collect();
    for (position, map) in (1..).zip(maps.into_iter().filter_map(Value::as_object_mut)) {
        if map.contains_key("id") {
            continue;
        }
        let stem = id_from(
            map.get(key).and_then(Value::as_str).unwrap_or_default(),
            noun,
        );
        let (mut id, mut number) = (stem.clone(), position);
        while !taken.insert(id.clone()) {
            id = format!("{stem}-{number}");
            number += 1;
        }
        map.insert("id".to_owned(), id.into());
    }
}

/// Joins the first words of a text with dashes. Returns `noun` if it has no Latin letters.
fn id_from(text: &str, noun: &str) -> String {
    let text = text.trim_start_matches(|char: char| !char.is_ascii_alphabetic());
    let mut id = String::new();
    for word in text
        .split(|char: char| !char.is_ascii_alphanumeric())
        .filter(|word| !word.is_empty())
    {
        if id.len() + word.len() > ID_CHARS_MAX {
            break;
        }
        id.extend([word, "-"]);
    }
    id.strip_suffix('-').unwrap_or(noun).to_ascii_lowercase()
}
