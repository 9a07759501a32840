//! Generates the JSON Schemas in `assets` from their types. The program only reads the committed files.
//!
//! For runbooks and inventories, one thing differs from the derived schema: `null` is not allowed. A key without a value is nearly always a mistake.

use std::{fs, path::Path};

use schemars::{
    JsonSchema, Schema, SchemaGenerator, generate::SchemaSettings, transform::transform_subschemas,
};
use serde_json::{Map, Value, json};

use aurora::{backups, impact};
use driver::headless::AnswersFile;
use firstlight::{aurora_commands::log, doctor::check_up::schema as check_up_schema, drills};
use runbook::{
    inventory::raw::RawInventory,
    model::Runbook,
    schema::{NEEDED_KEYWORD, TEXT_KEYWORD},
    team,
};

#[test]
fn the_committed_schemas_match_the_types() {
    for (name, schema) in [
        (
            "runbook",
            for_editors(with_team_steps(with_includes(runbook()))),
        ),
        ("inventory", for_editors(inventory())),
        ("answers", schemars::schema_for!(AnswersFile).into()),
        ("surprises", drills::surprises_schema().into()),
        ("impact", impact::schema().clone()),
        ("backup", backups::report_schema().into()),
        ("backup-list", backups::list_schema().into()),
        ("backup-diff", backups::diff_schema().into()),
        ("backup-etcd", firstlight::etcd::backup::schema().into()),
        ("doctor", check_up_schema().into()),
        ("log", log::schema().into()),
        ("log-scan", log::scan_schema().into()),
    ] {
        assert_committed(
            &format!("assets/{name}.schema.json"),
            &format!("{schema:#}\n"),
        );
    }
}

/// Compares a file of the repository with a text. With `FIRSTLIGHT_BLESS` set, writes it first.
pub fn assert_committed(file: &str, text: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(file);
    if std::env::var_os("FIRSTLIGHT_BLESS").is_some() {
        fs::write(&path, text).unwrap();
    }
    let is_same = fs::read_to_string(&path).unwrap_or_default() == text;
    assert!(is_same, "{file} is old; FIRSTLIGHT_BLESS=1 writes it");
}

pub fn runbook() -> Value {
    let mut generator = generator();
    // The model comes first, so that its types keep their names if a kind has the same.
    Runbook::json_schema(&mut generator);
    let kinds = [
        actions::kinds::schemas(&mut generator),
        aurora_kinds::schemas(&mut generator),
        etcd_kinds::schemas(&mut generator),
    ]
    .concat();
    let mut schema = generator.into_root_schema_for::<Runbook>().to_value();

    // `runbook` does not know the kinds.
    for entry in [
        "Action",
        "Gate",
        "Guard",
        "UndoAction",
        "OfferedAction",
        "Watch",
        "Check",
    ] {
        let entry = &mut schema["$defs"][entry];
        let mut properties = Map::new();
        for (name, purpose, fields) in &kinds {
            let mut kind = Map::from_iter([("description".to_owned(), json!(purpose))]);
            kind.extend(fields.as_object().unwrap().clone());
            properties.insert((*name).to_owned(), kind.into());
        }
        properties.extend(entry["properties"].as_object().cloned().unwrap_or_default());
        entry["properties"] = properties.into();
        entry["oneOf"] = kinds
            .iter()
            .map(|(name, ..)| json!({ "required": [name] }))
            .collect();
    }

    // These keys are read before the model is parsed, and are not part of it.
    let format = json!({ "type": "integer", "format": "uint64", "minimum": 0, "description": "The format of this file: 1." });
    insert_before(&mut schema, "id", "format", format);
    schema["required"]
        .as_array_mut()
        .unwrap()
        .insert(0, json!("format"));
    let checks = json!({
        "type": "object",
        "additionalProperties": { "type": "array", "items": { "$ref": "#/$defs/Gate" } },
        "description": "Gates for several steps, by name. `checks: [NAME]` in a step adds them to its own gates.",
    });
    insert_before(&mut schema, "scripts", "checks", checks);
    let checks = json!({
        "type": "array",
        "items": { "type": "string" },
        "description": "Names of the runbook's `checks`. They are added after the step's own gates.",
    });
    insert_before(&mut schema["$defs"]["Step"], "undo", "checks", checks);
    add_definitions(&mut schema);
    allow_text(&mut schema, "ChecklistItem", "The text alone.");
    for (_, _, fields) in &kinds {
        let pointer = fields.get("$ref").unwrap().as_str().unwrap();
        let kind = schema.pointer_mut(&pointer[1..]).unwrap();
        allow_defaults(kind);
        // Several verbs can share the definition of their keys.
        let verbs = kind
            .get("oneOf")
            .and_then(Value::as_array)
            .cloned()
            .unwrap_or_default();
        for keys in verbs
            .iter()
            .filter_map(|verb| verb["properties"].as_object())
            .flat_map(Map::values)
        {
            if let Some(shared) = keys["$ref"].as_str() {
                allow_defaults(schema.pointer_mut(&shared[1..]).unwrap());
            }
        }
    }

    // serde needs a form without a tag last. Messages and the manual name the usual forms first.
    for (name, position) in [("Target", 0), ("UndoPolicy", 1)] {
        schema["$defs"][name]["anyOf"].as_array_mut().unwrap()[position..].rotate_right(1);
    }
    finish(schema, "Firstlight runbook, format 1")
}

/// Editors see a runbook before its files are joined.
fn with_includes(mut schema: Value) -> Value {
    let file = json!({ "type": "string", "description": "A file with a list of steps, relative to this file." });
    let steps = json!({ "$ref": "#/$defs/Phase/properties/steps" });
    let [include, group] = [("include", file), ("steps", steps)].map(|(key, content)| {
        let mut keys = json!({ key: content });
        for shared in ["on", "order", "last", "route", "when", "unless"] {
            keys[shared] = schema["$defs"]["Step"]["properties"][shared].clone();
        }
        for named in ["conditions", "checks"] {
            keys[named] = schema["properties"][named].clone();
        }
        json!({ "type": "object", "properties": keys, "required": [key], "additionalProperties": false })
    });
    let entry = &mut schema["$defs"]["Phase"]["properties"]["steps"]["items"];
    *entry = json!({ "anyOf": [entry.take(), include, group] });
    schema
}

fn with_team_steps(mut schema: Value) -> Value {
    let mut keys = json!({});
    for key in team::file::SHARED_KEYS {
        keys[key] = json!({ "$ref": format!("#/properties/{key}") });
    }
    for point in team::Point::ALL {
        keys[point.key()] = json!({ "type": "array", "items": { "$ref": "#/$defs/Step" } });
    }
    schema["$defs"]["TeamSteps"] = json!({ "type": "object", "properties": keys, "required": ["format"], "additionalProperties": false });
    schema
}

/// An author may write a text such as `3` or `true` without quotes.
fn for_editors(mut schema: Value) -> Value {
    fn widen(schema: &mut Schema) {
        if schema.get("type") == Some(&json!("string"))
            && schema.get("const").or(schema.get("enum")).is_none()
        {
            schema.insert("type".to_owned(), json!(["string", "number", "boolean"]));
            schema.insert(TEXT_KEYWORD.to_owned(), json!(true));
        }
        transform_subschemas(&mut widen, schema);
    }
    widen((&mut schema).try_into().unwrap());
    schema
}

/// Adds `conditions` and `defaults`, which the check of the shape inserts.
fn add_definitions(schema: &mut Value) {
    schema["$defs"]["Condition"]["properties"]["say"] = json!({ "type": "string", "description": "Words that can follow “if”. `firstlight plan` prints them in its place." });
    let conditions = json!({
        "type": "object",
        "additionalProperties": { "$ref": "#/$defs/Condition" },
        "description": "Conditions by name. The name can stand for any condition, as in `when: NAME` or `not: NAME`."
    });
    insert_before(schema, "commands", "conditions", conditions);
    let defaults = json!({
        "type": "object",
        "additionalProperties": {
            "type": "object"
        },
        "description": "Keys for every action and check of a kind that leaves them out, as in `command: { strict: true }`."
    });
    insert_before(schema, "commands", "defaults", defaults);
    allow_text(schema, "Condition", "A name from `conditions`.");
}

/// Allows a text in place of a map. It is written out before the model is parsed.
fn allow_text(schema: &mut Value, name: &str, description: &str) {
    schema["$defs"][format!("{name}Keys")] = schema["$defs"][name].take();
    schema["$defs"][name] = json!({
        "anyOf": [{ "$ref": format!("#/$defs/{name}Keys") }, { "type": "string", "description": description }]
    });
}

/// Keeps editors from asking for the keys of a kind, or of its verbs.
fn allow_defaults(kind: &mut Value) {
    let keywords = kind.as_object_mut().unwrap();
    if let Some(at) = keywords.keys().position(|key| key == "required") {
        let needed = keywords.shift_remove("required").unwrap();
        keywords.shift_insert(at, NEEDED_KEYWORD.to_owned(), needed);
    }
    let verbs = kind.get_mut("oneOf").and_then(Value::as_array_mut);
    (verbs.into_iter().flatten())
        .filter_map(|verb| verb.get_mut("properties")?.as_object_mut())
        .flat_map(Map::values_mut)
        .for_each(allow_defaults);
}

pub fn inventory() -> Value {
    let mut schema = generator()
        .into_root_schema_for::<RawInventory>()
        .to_value();
    allow_text(
        &mut schema,
        "InventoryHost",
        "The name of a host that another group describes.",
    );
    finish(schema, "Firstlight inventory, format 1")
}

fn generator() -> SchemaGenerator {
    SchemaSettings::draft2020_12().into_generator()
}

fn insert_before(schema: &mut Value, next: &str, key: &str, property: Value) {
    let properties = schema["properties"].as_object_mut().unwrap();
    let at = properties.keys().position(|key| key == next).unwrap();
    properties.shift_insert(at, key.to_owned(), property);
}

fn finish(mut schema: Value, title: &str) -> Value {
    no_null((&mut schema).try_into().unwrap());
    schema["title"] = json!(title);
    schema["properties"]["format"]["const"] = json!(1);
    schema
}

fn no_null(schema: &mut Schema) {
    // The descriptions name the defaults. The generated ones are `null` for most keys.
    schema.remove("default");
    if let Some(Value::Array(types)) = schema.get_mut("type") {
        types.retain(|name| name != "null");
        if let [only] = types.as_slice() {
            let only = only.clone();
            schema.insert("type".to_owned(), only);
        }
    }
    if let Some(Value::Array(branches)) = schema.get_mut("anyOf") {
        branches.retain(|branch| branch.get("type").is_none_or(|name| name != "null"));
        if let [Value::Object(only)] = branches.as_slice() {
            let only = only.clone();
            schema.remove("anyOf");
            for (key, value) in only {
                if schema.get(&key).is_none() {
                    schema.insert(key, value);
                }
            }
        }
    }
    transform_subschemas(&mut no_null, schema);
}
