//! Runbooks as authors write them, in format 1. Only this file uses `serde_yaml`.
//!
//! The JSON Schema is generated from these types. Every document is checked against that schema before serde reads it,
//! so users never see serde's own errors. Other files check the meaning of values, and whether names are defined.

use std::{borrow::Cow, collections::BTreeMap};

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Deserializer, de::DeserializeOwned, de::Error as _};
use serde_json::{Map, Value, json};

use super::{
    kind::{Command, Kind, catalog},
    locate::{Content, Node},
    model::{Danger, Order},
    problem::Place,
    text::Text,
};
pub use super::{
    raw_condition::{RawCondition, RawValues},
    raw_input::{RawChoice, RawInput, RawInputType, RawWholeChoice},
};

/// The format that this version reads.
pub const FORMAT: u64 = 1;

/// A runbook.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawRunbook {
    /// The format of this file: 1.
    #[schemars(with = "u64")]
    pub format: u64,
    /// Stable name: lower-case letters, digits, `-` and `_`.
    pub id: String,
    /// One line.
    pub title: String,
    /// A description for someone who has never seen the procedure.
    pub summary: String,
    /// Consequences to acknowledge before the first step.
    #[serde(default)]
    pub consequences: Vec<RawItem>,
    /// Requirements for the inventory.
    #[serde(default)]
    pub needs: RawNeeds,
    /// Questions before the first step.
    #[serde(default)]
    pub inputs: Vec<RawInput>,
    /// Commands for several steps, by name. `command: { use: NAME }` runs one, and can add keys to it.
    #[serde(default)]
    pub commands: BTreeMap<String, Command>,
    /// Gates for several steps, by name. `checks: [NAME]` in a step adds them to its own gates.
    #[serde(default)]
    pub checks: BTreeMap<String, Vec<RawEntry<RawGate>>>,
    /// Scripts for `command: { script: NAME }`, by name. Without this key, a session reads them from the runbook's
    /// directory when it begins, and keeps them.
    #[serde(default)]
    pub scripts: BTreeMap<String, String>,
    /// Future events with a countdown on the screen.
    #[serde(default)]
    pub clocks: Vec<RawClock>,
    /// The state of the cluster after an abort, in one sentence. It is shown before someone aborts.
    pub abandon: Option<Text>,
    /// The parts of the procedure, in order.
    pub phases: Vec<RawPhase>,
}

/// A future event. Every page shows the time that is left until then.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawClock {
    /// Its id, unique among the clocks.
    pub id: String,
    /// The event, in a word or two.
    pub title: String,
    /// The time in milliseconds since 1970 UTC, usually an output of an earlier step. The countdown appears
    /// once it is known.
    pub at: Text,
    /// The consequences, once they are known. The last page shows them if the event is still to come.
    pub means: Option<Text>,
    /// The countdown disappears when this step is over.
    pub until: Option<String>,
}

/// Requirements for the inventory.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawNeeds {
    /// Variables of the cluster.
    #[serde(default)]
    pub cluster: Vec<String>,
    /// Groups of hosts.
    #[serde(default)]
    pub groups: BTreeMap<String, RawGroupNeeds>,
    /// Services.
    #[serde(default)]
    pub services: Vec<String>,
}

/// Requirements for one group of the inventory.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawGroupNeeds {
    /// Variables that every host must have. It can also inherit them from its group or the cluster.
    #[serde(default)]
    pub vars: Vec<String>,
    /// Variables that a host may have. On other hosts they are empty.
    #[serde(default)]
    pub optional: Vec<String>,
    /// The smallest number of hosts. Without it, 1.
    pub hosts_min: Option<u16>,
    /// The number of hosts that a session needs until its end, such as `{{ cluster.quorum }}`, or `majority`. If the
    /// others cannot be reached, they can be excluded with a reason. Without it, no host can be excluded.
    pub remain: Option<Text>,
}

/// Something to acknowledge or tick.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawItem {
    /// Its id.
    pub id: String,
    /// The text.
    pub text: Text,
    /// The item of a checklist is left out unless this is true. A consequence always applies.
    pub when: Option<RawCondition>,
}

/// A part of the procedure.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawPhase {
    /// Its id.
    pub id: String,
    /// One line.
    pub title: String,
    /// True if it also runs after the procedure ended early or was aborted.
    #[serde(default)]
    pub always: bool,
    /// True for a last phase that only checks whether the system is up. It runs however the session ends, and its
    /// result comes first in the report. A gate that does not pass in time is a result, and does not block the phase.
    #[serde(default)]
    pub serves: bool,
    /// Its steps, in order.
    pub steps: Vec<RawStep>,
}

/// A step.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawStep {
    /// Its id, unique in the runbook.
    pub id: String,
    /// One line.
    pub title: String,
    /// The reason for the step.
    pub why: Text,
    /// The result to expect, and what can go wrong.
    pub expect: Text,
    /// How to do the same by hand. `{{ service.NAME.start }}` is the command that starts a service on the host; also
    /// `stop`, `hold` and `release`.
    pub by_hand: Text,
    /// The hosts on which something has to be done by hand, if not all. The condition can use `host`.
    pub by_hand_when: Option<RawCondition>,
    /// The hosts on which it runs: a group (one row for each host) or one host. Without it, your own machine.
    pub on: Option<RawTarget>,
    /// The order of its rows. Without it, `parallel`.
    pub order: Option<Order>,
    /// The step is skipped unless this is true.
    pub when: Option<RawCondition>,
    /// The danger for the cluster.
    pub danger: Danger,
    /// Items that a person ticks before it runs.
    #[serde(default)]
    pub checklist: Vec<RawItem>,
    /// Questions before it runs.
    #[serde(default)]
    pub inputs: Vec<RawInput>,
    /// Checks right before each action. If one does not pass, the action is refused.
    #[serde(default)]
    pub guard: Vec<RawEntry<RawProbe>>,
    /// How the engineer confirms the step. Needed unless it only reads.
    pub confirm: Option<RawConfirm>,
    /// An earlier confirmation that includes this step: the id of an earlier step, `begin` for the beginning of the
    /// session, or `abandon` for an abort. The engineer is not asked again if everything goes as expected. With a
    /// list, any one of them is enough. Only for steps with `confirm: key`.
    pub with: Option<RawTogether>,
    /// Shows one decision screen instead of the step's own page.
    pub decision: Option<RawDecision>,
    /// The actions on each row, in order.
    #[serde(default)]
    pub r#do: Vec<RawEntry<RawAction>>,
    /// Checks that must pass before the step is complete.
    #[serde(default)]
    pub gates: Vec<RawEntry<RawGate>>,
    /// Names of the runbook's `checks`. They are added after the step's own gates.
    #[serde(default)]
    pub checks: Vec<String>,
    /// How it is undone. Without it, `inverse`, if every action that changes something has an inverse.
    pub undo: Option<RawUndo>,
    /// True if an action without a result may be repeated without asking.
    #[serde(default)]
    pub idempotent: bool,
    /// How to tell whether an action without a result has happened.
    pub in_doubt: Option<RawInDoubt>,
    /// The longest time for one action, such as `90s`. Without it, `60s`.
    pub timeout: Option<String>,
    /// The id of a later step. Until that step is done, the steps between need this step's gates.
    pub holds_until: Option<String>,
    /// The id of a later step. If this step runs again, the results from that later step on no longer count, and the
    /// session continues there. For a step that asks, it can also be an earlier step. It has no effect if anything was
    /// changed since then, unless that was confirmed together with this step and is `idempotent`.
    pub again_from: Option<String>,
    /// The ids of steps whose changes become final when this step is done. They are not undone any more.
    #[serde(default)]
    pub settles: Vec<String>,
    /// Instructions for a host that was excluded from this step, once it returns. They stay on the session's list of
    /// follow-up tasks.
    pub on_return: Option<Text>,
    /// The result for the whole procedure, in a few words, such as `restored from SNAPSHOT`. It is shown with the end
    /// of the session.
    pub outcome: Option<Text>,
    /// Ends the procedure early if its condition is true when the step is done.
    pub ends: Option<RawEnd>,
    /// True if it may be skipped with a reason.
    #[serde(default)]
    pub may_skip: bool,
}

/// The hosts on which a step runs.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum RawTarget {
    /// Every host of this group.
    Group(String),
    /// One host.
    Host(RawHost),
}

/// One host, by name.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawHost {
    /// Its name. It can come from an output or an input.
    pub host: Text,
}

/// How the engineer confirms a step.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum RawConfirm {
    /// One word.
    Word(RawConfirmWord),
    /// A phrase to be typed.
    Phrase(RawPhrase),
}

/// The earlier confirmations that include a step.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum RawTogether {
    /// One step.
    One(String),
    /// Any of these.
    Any(Vec<String>),
}

/// A confirmation without a phrase.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RawConfirmWord {
    /// The step runs when its turn comes, without a confirmation.
    None,
    /// One key.
    Key,
}

/// A confirmation by typing.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawPhrase {
    /// The phrase.
    pub r#type: Text,
}

/// The screen on which the engineer decides whether a step runs.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawDecision {
    /// The situation in one line.
    pub headline: Text,
    /// True if the headline is bad news, although the step itself changes nothing.
    #[serde(default)]
    pub warns: bool,
    /// The consequences if the engineer continues, in a sentence or two.
    pub means: Option<Text>,
    /// The costs of continuing. Hidden while one of its values is unknown.
    pub costs: Option<Text>,
    /// Earlier steps whose results are shown below it, with one line for each host.
    #[serde(default)]
    pub evidence: Vec<RawEvidence>,
    /// A list that an earlier step found, shown as a table.
    pub table: Option<RawShown>,
}

/// The results of an earlier step.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawEvidence {
    /// The step.
    pub step: String,
    /// The label in front of them.
    pub r#as: String,
}

/// A list that an earlier step found, shown as a table.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawShown {
    /// The register.
    pub from: String,
    /// The output that is the list.
    pub list: String,
    /// The members of each entry to show.
    pub show: Vec<String>,
}

/// How a step is undone.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum RawUndo {
    /// Each of its actions is undone by its inverse.
    Word(RawInverse),
    /// These actions undo it.
    Actions(Vec<RawEntry<RawUndoing>>),
    /// It is not undone: the change stays after an abort.
    None(RawNoUndo),
    /// There is nothing left to undo: a later step, or the undo of an earlier one, removes the change.
    Unneeded(RawUnneededUndo),
}

/// The word for the inverse of each action.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RawInverse {
    /// The inverse of each action.
    Inverse,
}

/// The reason why a step is not undone.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawNoUndo {
    /// The reason.
    pub none: String,
}

/// The reason why nothing is left to undo.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawUnneededUndo {
    /// The reason.
    pub unneeded: String,
}

/// How to tell whether an action without a result has happened.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawInDoubt {
    /// If this check passes, the action happened.
    pub happened: RawEntry<RawProbe>,
    /// If this check passes, the action did not happen. Without it, that is the case if `happened` fails.
    pub did_not: Option<RawEntry<RawProbe>>,
}

/// Ends the procedure early.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawEnd {
    /// The condition.
    pub when: RawCondition,
    /// How the session ended.
    pub outcome: Text,
}

/// An entry of a step: a map with exactly one kind, and the keys that the step adds to it.
#[derive(Debug)]
pub struct RawEntry<With> {
    pub kind: Kind,
    /// The other keys.
    pub with: With,
}

impl<'de, With: DeserializeOwned> Deserialize<'de> for RawEntry<With> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let entries = Map::deserialize(from)?;
        let (kind, with): (Map<_, _>, Map<_, _>) = entries
            .into_iter()
            .partition(|(key, _)| catalog().named(key).is_some());
        Ok(Self {
            kind: serde_json::from_value(Value::Object(kind)).map_err(D::Error::custom)?,
            with: serde_json::from_value(Value::Object(with)).map_err(D::Error::custom)?,
        })
    }
}

impl<With: JsonSchema> JsonSchema for RawEntry<With> {
    fn schema_name() -> Cow<'static, str> {
        With::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let mut properties = catalog().schemas(generator);
        let mut schema = With::json_schema(generator);
        if let Some(Value::Object(own)) = schema.remove("properties") {
            properties.extend(own);
        }
        let description = schema.remove("description").unwrap_or_default();
        let one_kind = catalog()
            .kinds
            .iter()
            .map(|kind| json!({ "required": [kind.name] }))
            .collect();
        schema.insert("properties".to_owned(), Value::Object(properties));
        schema.insert("description".to_owned(), description);
        schema.insert("oneOf".to_owned(), Value::Array(one_kind));
        schema
    }
}

/// One action that undoes a step: exactly one kind.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawUndoing {
    /// Skipped unless this was true when the row's actions were done.
    pub when: Option<RawCondition>,
}

/// One check: exactly one kind.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawProbe {}

/// One action: exactly one kind, with the keys that the step adds to it.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawAction {
    /// The name under which later steps find its outputs.
    pub register: Option<String>,
    /// Skipped unless this is true.
    pub when: Option<RawCondition>,
}

/// One check that must pass: exactly one kind, with the keys that the step adds to it.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RawGate {
    /// The name under which later steps find its outputs.
    pub register: Option<String>,
    /// Not needed unless this is true.
    pub when: Option<RawCondition>,
    /// The meaning of a passed check, in words, such as `it has prices`.
    pub say: Option<Text>,
    /// The time between two checks. Without it, `1s`.
    pub every: Option<String>,
    /// If it does not pass within this time, the step is shown as blocked. Without it, `60s`.
    pub within: Option<String>,
    /// It must pass without a break for this time. Without it, `0s`.
    pub stable_for: Option<String>,
    /// A result older than this does not count. Without it, `60s`.
    pub valid_for: Option<String>,
}

/// The reason why a document has a structure, but no values.
#[derive(Debug)]
pub struct NoValue {
    /// Where.
    pub place: Place,
    /// Why.
    pub message: String,
}

/// Returns the values of a document whose structure is known.
///
/// Two YAML readers are used: one for the structure, one for the values. If they disagree about a file, it is refused.
pub fn values(text: &str, node: &Node) -> Result<Value, NoValue> {
    let yaml: serde_yaml::Value = serde_yaml::from_str(text).map_err(|error| {
        let place = error.location().map_or(node.place, |at| Place {
            line: at.line(),
            column: at.column(),
        });
        NoValue {
            place,
            message: format!("not valid YAML: {error}"),
        }
    })?;
    join(yaml, node)
}

fn join(yaml: serde_yaml::Value, node: &Node) -> Result<Value, NoValue> {
    let differs = || NoValue {
        place: node.place,
        message: "two YAML readers understand this differently: write it in a simpler form"
            .to_owned(),
    };
    match (yaml, &node.content) {
        (serde_yaml::Value::Sequence(values), Content::List(nodes))
            if values.len() == nodes.len() =>
        {
            let items: Result<Vec<Value>, NoValue> = values
                .into_iter()
                .zip(nodes)
                .map(|(value, node)| join(value, node))
                .collect();
            Ok(Value::Array(items?))
        }
        (serde_yaml::Value::Mapping(values), Content::Map(entries))
            if values.len() == entries.len() =>
        {
            let mut map = Map::new();
            for ((key, value), entry) in values.into_iter().zip(entries) {
                if key.as_str().is_some_and(|key| key != entry.key) {
                    return Err(differs());
                }
                map.insert(entry.key.clone(), join(value, &entry.value)?);
            }
            Ok(Value::Object(map))
        }
        (serde_yaml::Value::Null, Content::Scalar { .. }) => Ok(Value::Null),
        (serde_yaml::Value::Bool(value), Content::Scalar { .. }) => Ok(Value::Bool(value)),
        (serde_yaml::Value::String(value), Content::Scalar { text, .. }) if &value == text => {
            Ok(Value::String(value))
        }
        (serde_yaml::Value::Number(number), Content::Scalar { text, .. }) => {
            let exact = number
                .as_i64()
                .map(Value::from)
                .or_else(|| number.as_u64().map(Value::from));
            // JSON cannot hold values such as `.nan` and `.inf`, so they stay as the author wrote them.
            Ok(exact
                .or_else(|| serde_json::Number::from_f64(number.as_f64()?).map(Value::Number))
                .unwrap_or_else(|| Value::String(text.clone())))
        }
        _ => Err(differs()),
    }
}

/// Writes a value as YAML, for files that Firstlight creates. YAML can express every JSON value.
pub fn to_yaml(value: &Value) -> String {
    serde_yaml::to_string(value).unwrap_or_default()
}
