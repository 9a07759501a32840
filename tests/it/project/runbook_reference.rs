//! Writes the manual's pages with every key of a runbook, of an inventory and of each kind. Their texts are the comments of the types, from the
//! schema.

use std::fmt::Write as _;

use serde_json::{Map, Value};

use crate::project::schemas::{assert_committed, inventory, runbook};
use runbook::{
    kind::{KindType, catalog},
    schema::NEEDED_KEYWORD,
};

/// The parts that every runbook has, each with the keys that the author's first page teaches.
const USUAL: [(&str, &str, &str); 3] = [
    (
        "",
        "A runbook",
        "format id title summary consequences phases",
    ),
    ("Phase", "A phase (`phases`)", "id title steps"),
    (
        "Step",
        "A step (`steps`)",
        "id title why by_hand on when danger confirm do gates undo idempotent settles",
    ),
];
/// The other parts, in the order in which readers see them, by the names of their types.
const PARTS: &[(&str, &str)] = &[
    ("Route", "A route (`routes`, advanced)"),
    ("Input", "A question (`inputs`, advanced)"),
    ("Choice", "An answer of a choice (`choices`, advanced)"),
    (
        "AgreedAnswer",
        "An answer that was already agreed (`agreed`, advanced)",
    ),
    ("DecisionScreen", "A decision (`decision`, advanced)"),
    ("DecisionFact", "A row of a decision (`facts`, advanced)"),
    (
        "Evidence",
        "Earlier results in a decision (`proof`, `evidence`, advanced)",
    ),
    ("ConditionKeys", "A condition (`when`)"),
    (
        "GroupNeeds",
        "A group that the inventory must have (`needs.groups`, advanced)",
    ),
    ("EarlyEnd", "An early end (`ends`, advanced)"),
    ("InDoubtRule", "An unknown result (`in_doubt`, advanced)"),
    (
        "OutlineItem",
        "An item of the checklist (`outline`, advanced)",
    ),
    ("RunbookClock", "A clock (`clocks`, advanced)"),
    (
        "HostColumn",
        "A column of the hosts (`host_columns`, advanced)",
    ),
    ("OnLeave", "Leaving during a watch (`on_leave`, advanced)"),
];
/// The keys next to the kind in an entry of `do` and of `gates`.
const ENTRIES: &[(&str, &str)] = &[
    ("Action", "An entry of `do`"),
    ("Guard", "An entry of `guard`"),
    ("Gate", "An entry of `gates`"),
    ("Watch", "A check that goes on (`watch`, advanced)"),
    (
        "OfferedAction",
        "An action for the key P (`offer`, advanced)",
    ),
];
/// The parts of an inventory below its top level.
const INVENTORY: &[(&str, &str)] = &[
    ("RawCluster", "cluster"),
    ("ApiConfig", "cluster: api"),
    ("SshConfig", "ssh"),
    ("RawService", "services"),
    ("FlagCommands", "services: flags"),
    ("RawFirewall", "firewall (inventory)"),
    ("HostGroup", "groups"),
    ("InventoryHostKeys", "groups: hosts"),
    ("SshReach", "groups: hosts: reach: ssh"),
];

const HEAD: &str = "# Kinds: every key of a runbook and of an inventory

`firstlight manual runbooks` shows how to write a runbook. `firstlight schema` prints this reference for editors. A key is \
                    optional unless it is marked *needed*. The kinds of Aurora and etcd have [their own page](kinds-systems.md).
";

const SYSTEMS_HEAD: &str = "# The kinds of Aurora and etcd

The shipped runbooks use these kinds. **They can change with any release,** so build your own runbook from [the general \
                            ones](kinds.md#kinds). After an upgrade, print your copy of a shipped runbook again.
";

#[test]
fn the_committed_kinds_of_the_systems_match_the_types() {
    let schema = runbook();
    let mut page = Page {
        root: &schema,
        text: SYSTEMS_HEAD.to_owned(),
    };
    let by_system = catalog().kinds.chunk_by(|a, b| a.system == b.system);
    for kinds in by_system.filter(|kinds| kinds[0].system.is_some()) {
        page.kinds(kinds);
    }
    let text = page.text.replace("\n\n\n", "\n\n");
    assert_committed("assets/manual/kinds-systems.md", &text);
}

#[test]
fn the_committed_reference_matches_the_types() {
    let text = page(&runbook()) + &inventory_part(&inventory());
    assert_committed("assets/manual/kinds.md", &text.replace("\n\n\n", "\n\n"));
}

fn inventory_part(schema: &Value) -> String {
    let mut page = Page {
        root: schema,
        text: String::new(),
    };
    page.part("An inventory", schema, &|_| true);
    for (name, title) in INVENTORY {
        page.heading(title, &description(page.definition(name)));
        page.keys(page.definition(name), &|_| true);
    }
    page.text
}

fn page(schema: &Value) -> String {
    let mut page = Page {
        root: schema,
        text: HEAD.to_owned(),
    };
    for (name, title, usual) in USUAL {
        let part = if name.is_empty() {
            schema
        } else {
            page.definition(name)
        };
        let is_usual = |key: &str| usual.split(' ').any(|one| one == key);
        page.part(title, part, &is_usual);
        page.line("\nAdvanced keys:\n");
        page.keys(part, &|key| !is_usual(key));
    }
    for (name, title) in PARTS {
        page.part(title, page.definition(name), &|_| true);
    }
    for (name, title) in ENTRIES {
        let entry = page.definition(name);
        page.line(&format!("\n## {title}\n\n{}\n", description(entry)));
        page.keys(entry, &|key| catalog().by_name(key).is_none());
    }
    let all = catalog().kinds.iter().copied();
    page.kinds(&all.filter(|kind| kind.system.is_none()).collect::<Vec<_>>());
    page.text
}

struct Page<'a> {
    root: &'a Value,
    text: String,
}

impl<'a> Page<'a> {
    fn definition(&self, name: &str) -> &'a Value {
        self.root
            .get("$defs")
            .and_then(|defs| defs.get(name))
            .unwrap_or(&Value::Null)
    }

    fn resolved(&self, schema: &'a Value) -> &'a Value {
        let name = schema
            .get("$ref")
            .and_then(Value::as_str)
            .and_then(|path| path.strip_prefix("#/$defs/"));
        name.map_or(schema, |name| self.definition(name))
    }

    fn line(&mut self, line: &str) {
        // Writing to a string cannot fail.
        let _ = writeln!(self.text, "{line}");
    }

    fn part(&mut self, title: &str, schema: &'a Value, wanted: &dyn Fn(&str) -> bool) {
        self.line(&format!("\n## {title}\n"));
        self.keys(schema, wanted);
    }

    fn kinds(&mut self, kinds: &[&KindType]) {
        match kinds.first().and_then(|kind| kind.system) {
            Some(system) => self.line(&format!("\n## Kinds for {system}")),
            None => self.line("\n## Kinds"),
        }
        let action = properties(self.definition("Action"));
        for KindType { name, .. } in kinds {
            let Some(schema) = action.and_then(|kinds| kinds.get(*name)) else {
                continue;
            };
            let whole = self.resolved(schema);
            let about = Some(description(whole))
                .filter(|about| !about.is_empty())
                .unwrap_or_else(|| description(schema));
            self.heading(name, &about);
            match alternatives(whole) {
                Some(verbs) => self.verbs(name, verbs),
                None => self.keys(whole, &|_| true),
            }
        }
    }

    fn heading(&mut self, title: &str, about: &str) {
        self.line(&format!("\n### {title}\n\n{about}"));
        self.line(if about.contains("\n- ") {
            "\nKeys:\n"
        } else {
            ""
        });
    }

    /// Writes what a kind can do: first a list of the entries without keys, then each other entry with its keys.
    fn verbs(&mut self, kind: &str, verbs: &'a [Value]) {
        let mut with_keys = Vec::new();
        for verb in verbs {
            if let Some(word) = verb.get("const").and_then(Value::as_str) {
                self.line(&format!("- `{word}`: {}", one_line_description(verb)));
            }
            for (name, schema) in properties(verb).into_iter().flatten() {
                let inner = self.resolved(schema);
                match properties(inner) {
                    Some(_) => with_keys.push((name, verb, inner)),
                    None => self.line(&format!("- `{name}`: {}", one_line_description(verb))),
                }
            }
        }
        for &(name, verb, keys) in &with_keys {
            self.heading(&format!("{kind}: {name}"), &description(verb));
            let is_long = properties(keys).is_some_and(|keys| keys.len() > 2);
            match with_keys.iter().find(|(.., other)| *other == keys) {
                Some((first, ..)) if is_long && *first != name => {
                    self.line(&format!("It has the keys of `{kind}: {first}`."));
                }
                _ => self.keys(keys, &|_| true),
            }
        }
    }

    fn keys(&mut self, schema: &'a Value, wanted: &dyn Fn(&str) -> bool) {
        let needed = schema
            .get("required")
            .or(schema.get(NEEDED_KEYWORD))
            .and_then(Value::as_array);
        for (key, schema) in properties(schema)
            .into_iter()
            .flatten()
            .filter(|(key, _)| wanted(key))
        {
            let needed = needed.is_some_and(|needed| needed.iter().any(|one| one == key));
            let needed = if needed { ", *needed*" } else { "" };
            let about = self.about(schema);
            self.line(&format!("- `{key}`{needed}: {about}"));
        }
    }

    /// Returns the description of a key, with the words that it can have.
    fn about(&self, schema: &'a Value) -> String {
        let whole = self.resolved(schema);
        let mut about = Some(one_line_description(schema))
            .filter(|about| !about.is_empty())
            .unwrap_or_else(|| one_line_description(whole));
        // Conditions have their own section.
        if whole != self.definition("Condition") && whole != self.definition("JsonBody") {
            about.push_str(&self.shapes(whole));
        }
        about
    }

    /// Returns the words and forms that a value can have, each with its description.
    fn shapes(&self, schema: &'a Value) -> String {
        let any = schema.get("anyOf").and_then(Value::as_array);
        alternatives(schema)
            .or(any)
            .into_iter()
            .flatten()
            .map(|one| self.shape(one))
            .collect()
    }

    fn shape(&self, one: &'a Value) -> String {
        let inner = self.resolved(one);
        if let Some(word) = inner.get("const").and_then(Value::as_str) {
            return format!(" `{word}`: {}", one_line_description(one));
        }
        if alternatives(inner).is_some() {
            return self.shapes(inner);
        }
        let shape = match (properties(inner), inner.get("type").and_then(Value::as_str)) {
            (Some(keys), _) => format!(
                "`{{ {}: … }}`",
                keys.keys().next().map_or("", String::as_str)
            ),
            (None, Some("array")) => "A list".to_owned(),
            (None, _) => "A text".to_owned(),
        };
        format!(" {shape}: {}", one_line_description(one))
    }
}

fn properties(schema: &Value) -> Option<&Map<String, Value>> {
    schema.get("properties").and_then(Value::as_object)
}

/// Returns the forms that a value can have. `None` if the schema only says which keys exclude each other.
fn alternatives(schema: &Value) -> Option<&Vec<Value>> {
    schema
        .get("oneOf")
        .filter(|_| properties(schema).is_none())
        .and_then(Value::as_array)
}

/// Returns the description in one line.
fn one_line_description(schema: &Value) -> String {
    description(schema)
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
}

/// Returns the description, with each paragraph and each entry of a list on its own line.
fn description(schema: &Value) -> String {
    let text = schema
        .get("description")
        .and_then(Value::as_str)
        .unwrap_or_default();
    let mut out = String::new();
    let mut goes_on = false;
    for line in text.lines().map(str::trim) {
        let is_entry = line.starts_with("- ");
        if goes_on && !is_entry && !line.is_empty() {
            out.push(' ');
        } else if !out.is_empty() {
            out.push('\n');
        }
        out.push_str(line);
        goes_on = !line.is_empty();
    }
    out
}
