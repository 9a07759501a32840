//! The JSON Schemas of runbooks and inventories. Editors use them, and every document is checked against them.
//!
//! The program only reads the files in `assets`, so that it needs no code that generates schemas.
//! `tests/it/project/schemas.rs` generates them from the types: after a change, run it with `FIRSTLIGHT_BLESS=1`.

use std::sync::LazyLock;

use serde_json::Value;

/// Stands for `required` in the keys of a kind. Editors ignore it, because such a key can come from `defaults`.
pub const NEEDED_KEYWORD: &str = "x-needed";

/// Marks a text. Its `type` also has numbers and booleans, because editors would refuse `remain: 1`.
pub const TEXT_KEYWORD: &str = "x-text";

/// The schema of a runbook, format 1, after its files are joined.
pub fn runbook_schema() -> &'static Value {
    static SCHEMA: LazyLock<Value> = LazyLock::new(|| {
        let mut schema = parse(include_str!("assets/runbook.schema.json"));
        // The other forms of an entry are `include` and a group.
        if let Some(entry) = schema.pointer_mut("/$defs/Phase/properties/steps/items") {
            *entry = serde_json::json!({ "$ref": "#/$defs/Step" });
        }
        schema
    });
    &SCHEMA
}

/// The schema of an inventory, format 1.
pub fn inventory_schema() -> &'static Value {
    static SCHEMA: LazyLock<Value> =
        LazyLock::new(|| parse(include_str!("assets/inventory.schema.json")));
    &SCHEMA
}

/// Parses a schema from `assets`.
pub fn parse(file: &str) -> Value {
    serde_json::from_str(file)
        .unwrap_or_else(|error| unreachable!("a schema in `assets` is not JSON: {error}"))
}
