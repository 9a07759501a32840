//! What the packages with kinds tell the reader of journals (`session::Upgrader`) about earlier releases.

use serde_json::{Map, Value};

use crate::kind::Kind;

/// A system's function that adds the members which an earlier release did not write to the outputs of a kind. It also gets
/// the outputs of the last prediction of a loss. It must leave today's outputs as they are.
pub struct OldOutputs(pub fn(&Kind, &mut Value, Option<&Value>));

inventory_registry::collect!(OldOutputs);

/// The member that lists the added ones.
const ADDED: &str = "added_on_reading";

impl OldOutputs {
    pub fn complete_all(kind: &Kind, outputs: &mut Value, prediction: Option<&Value>) {
        let Some(recorded) = outputs.as_object().map(Map::len) else {
            return;
        };
        for Self(complete) in inventory_registry::iter::<Self> {
            complete(kind, outputs, prediction);
        }
        if let Value::Object(members) = outputs
            && members.len() > recorded
        {
            let added = members.keys().skip(recorded).cloned().collect();
            members.insert(ADDED.to_owned(), added);
        }
    }
}

/// Returns outputs as their kind has written them, for a report that gives them as evidence.
pub fn as_recorded(outputs: &Value) -> Value {
    let mut recorded = outputs.clone();
    if let Value::Object(members) = &mut recorded
        && let Some(Value::Array(added)) = members.shift_remove(ADDED)
    {
        members.retain(|name, _| !added.iter().any(|other| other == name));
    }
    recorded
}
