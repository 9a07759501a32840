//! The keys and kinds that the language no longer has. An author who writes one is told what replaces it. A journal that has
//! one still opens, but its unfinished session continues only if that cannot change what runs.
//!
//! To retire a key or a kind, delete its code and register it in the same package:
//!
//! ```text
//! runbook::kind::register! {
//!     Retired { name: "old_key", part: Part::Key { of: "steps" }, last_release: "0.9.0", instead: "delete this line" }
//! }
//! ```

use std::{collections::HashMap, sync::LazyLock};

use serde_json::Value;

/// A key or a kind that an earlier release had.
#[derive(Debug, PartialEq, Eq)]
pub struct Retired {
    pub name: &'static str,
    pub part: Part,
    /// The version of the last release that has it.
    pub last_release: &'static str,
    /// What an author does now, such as "write `say` in the condition".
    pub instead: &'static str,
}

/// `of` is the key of the map, or of the list of maps, that had the key: `steps` for a step, a kind's name for its field, and
/// empty for the runbook itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    /// A key that decides what runs.
    Key { of: &'static str },
    /// A key without which a session does exactly the same, such as a text for people.
    ShownKey { of: &'static str },
    /// A kind that only reads.
    Check,
    /// A kind that changes something.
    Action,
}

inventory_registry::collect!(Retired);

const fn since_0_10(of: &'static str, name: &'static str, instead: &'static str) -> Retired {
    Retired {
        name,
        part: Part::Key { of },
        last_release: "0.9.0",
        instead,
    }
}

inventory_registry::submit! { since_0_10("steps", "former_phrase", "delete this line, and write the step's own phrase into your answers files") }
inventory_registry::submit! { since_0_10("steps", "wider_phrases", "delete this line; a question of the type `limit` can replace it") }
inventory_registry::submit! { since_0_10("steps", "planned", "delete this line") }
inventory_registry::submit! { since_0_10("inputs", "ahead_of", "delete this line, and give the later question `preview_from` and `agreed`") }
inventory_registry::submit! { since_0_10("agreed", "ask_if", "add its opposite to the `when` of `agreed`") }
inventory_registry::submit! { Retired { part: Part::ShownKey { of: "" }, ..since_0_10("", "branches", "write `say` in each condition") } }
inventory_registry::submit! { Retired { part: Part::ShownKey { of: "choices" }, ..since_0_10("", "hidden", "delete this line, or give the question a `list` whose entry is `unlisted`") } }

impl Retired {
    pub fn key(of: &str, name: &str) -> Option<&'static Self> {
        let mut all = inventory_registry::iter::<Self>.into_iter();
        all.find(|retired| retired.name == name && retired.key_of() == Some(of))
    }

    pub fn kind(name: &str) -> Option<&'static Self> {
        let mut all = inventory_registry::iter::<Self>.into_iter();
        all.find(|retired| retired.name == name && retired.key_of().is_none())
    }

    /// Finds one verb of a kind, which is retired under a name such as `files: exists`.
    pub fn verb(kind: &str, fields: &Value) -> Option<&'static Self> {
        let mut all = inventory_registry::iter::<Self>.into_iter();
        all.find(|retired| {
            let verb = retired
                .name
                .strip_prefix(kind)
                .and_then(|rest| rest.strip_prefix(": "));
            verb.is_some_and(|verb| fields.get(verb).is_some())
        })
    }

    fn key_of(&self) -> Option<&'static str> {
        match self.part {
            Part::Key { of } | Part::ShownKey { of } => Some(of),
            Part::Check | Part::Action => None,
        }
    }

    /// True if a session that has it cannot continue without it.
    pub fn is_needed(&self) -> bool {
        !matches!(self.part, Part::ShownKey { .. })
    }

    /// Returns words such as "the kind `serverset`".
    pub fn describe(&self) -> String {
        match self.key_of() {
            Some(_) => format!("the key `{}`", self.name),
            None => format!("the kind `{}`", self.name),
        }
    }
}

/// Removes the retired keys from a stored event, such as a field of its kind.
pub fn remove_keys(event: &mut Value) {
    static KEYS: LazyLock<HashMap<&str, Vec<&str>>> = LazyLock::new(|| {
        let mut keys = HashMap::<_, Vec<_>>::new();
        for retired in inventory_registry::iter::<Retired> {
            if let Some(of) = retired.key_of() {
                keys.entry(of).or_default().push(retired.name);
            }
        }
        keys
    });
    remove_below(event, "event", &KEYS);
}

/// `above` is the key of this value, and `keys` has the retired ones by the key above them.
fn remove_below(value: &mut Value, above: &str, keys: &HashMap<&str, Vec<&str>>) {
    match value {
        Value::Array(items) => {
            for item in items {
                remove_below(item, above, keys);
            }
        }
        // These are data of a cluster, in which any name can occur.
        Value::Object(_) if ["outputs", "entry", "inventory"].contains(&above) => {}
        Value::Object(members) => {
            for name in keys.get(above).into_iter().flatten() {
                members.shift_remove(*name);
            }
            for (key, member) in members {
                remove_below(member, key, keys);
            }
        }
        _ => {}
    }
}
