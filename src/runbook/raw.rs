//! Reads and writes YAML values, and has the parts of a runbook whose written form differs from the `model`. Only this
//! file uses `serde_yaml`.
//!
//! Every document is checked against its schema before serde reads it, so users do not see serde's own errors. The
//! conversions here never fail: `load` reports what is wrong. Users read the doc comments of `JsonSchema` types.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, de::IgnoredAny};
use serde_json::{Map, Value};
use serde_yaml::Value as Yaml;

use super::{
    Mode,
    kind::Kind,
    locate::{YamlContent, YamlNode},
    model::{
        AnswerPattern, Choice, CompareOp, Condition, ConfirmedWith, GroupName, InputKind, Register,
        RouteId, StepId,
    },
    problem::FilePosition,
    text::Text,
};

/// The format that this version reads.
pub(crate) const FORMAT: u64 = 1;

/// Only `actions` knows the schemas of the kinds. The test that writes the schema file adds them.
impl JsonSchema for Kind {
    fn schema_name() -> Cow<'static, str> {
        "Check".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "object",
            "additionalProperties": false,
            "description": "One check: exactly one kind.",
        })
    }
}

pub(crate) fn one() -> usize {
    1
}

/// Skips a time such as `90s`. `load` reads it, because it can report a wrong one with its place.
pub(crate) fn time<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    IgnoredAny::deserialize(deserializer).map(|_| 0)
}

/// The earlier confirmations that include a step.
#[derive(Deserialize, JsonSchema)]
#[serde(untagged)]
pub(crate) enum Together {
    /// One step.
    One(StepId),
    /// Any of these.
    Any(Vec<StepId>),
}

pub(crate) fn with<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<ConfirmedWith>, D::Error> {
    let ids = match Together::deserialize(deserializer)? {
        Together::One(id) => vec![id],
        Together::Any(ids) => ids,
    };
    let with = ids.into_iter().map(|id| match id.as_str() {
        "begin" => ConfirmedWith::Begin,
        "abandon" => ConfirmedWith::Abandon,
        _ => ConfirmedWith::Step(id),
    });
    Ok(with.collect())
}

/// The routes that have a step.
#[derive(Deserialize, JsonSchema)]
#[serde(untagged)]
pub(crate) enum OnRoutes {
    /// One route.
    One(RouteId),
    /// Each of these.
    Several(Vec<RouteId>),
}

pub(crate) fn routes<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<RouteId>, D::Error> {
    Ok(match OnRoutes::deserialize(deserializer)? {
        OnRoutes::One(id) => vec![id],
        OnRoutes::Several(ids) => ids,
    })
}

/// The results of an earlier step.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Evidence {
    /// The step.
    step: StepId,
    /// The label in front of them.
    r#as: String,
}

pub(crate) fn evidence<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<(String, StepId)>, D::Error> {
    let list = Vec::<Evidence>::deserialize(deserializer)?;
    Ok(list
        .into_iter()
        .map(|entry| (entry.r#as, entry.step))
        .collect())
}

/// The type of an answer.
#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum InputType {
    /// Any text.
    Text,
    /// One of `choices`.
    Choice,
    /// One entry of the list `list` that `from` found.
    Pick,
    /// Rows of the table `table` that `from` saved: their keys, separated by commas, or a query over its columns, such
    /// as `role=www host=h1`.
    Rows,
    /// A duration, such as `2h`.
    Duration,
    /// A whole number, or `any`, which only an answers file states. For a person it is empty. If a guard of a step uses
    /// it, the file needs it in place of that step's phrase.
    Limit,
    /// A path.
    Path,
    /// A host of `group`.
    Host,
    /// A secret, which is never written to disk.
    Secret,
    /// `yes`, `no` or `unsure`.
    YesNoUnsure,
}

#[derive(Deserialize, JsonSchema)]
pub(crate) struct InputKeys {
    /// The type of the answer.
    r#type: InputType,
    /// For `text`: a regular expression that the whole answer must match.
    pattern: Option<String>,
    /// For `choice`: the answers.
    choices: Option<Vec<ChoiceForm>>,
    /// For `pick` and `rows`: the register. For `choice`: a register whose `list` says which answers are offered, in
    /// which words, and which one is recommended.
    from: Option<Register>,
    /// For `pick`: a second register with such a list. An entry whose member `advised` is true is selected first.
    also_from: Option<Register>,
    /// For `pick` and `choice`: the output that is the list.
    list: Option<String>,
    /// For `pick`: the member that identifies an entry. With `list: lines`, leave it out: each line is an entry.
    value: Option<String>,
    /// For `pick`: the members to show.
    show: Option<Vec<String>>,
    /// For `pick`: true if an entry whose member `fit` is `no` cannot be chosen. Its `problems` are shown as the
    /// reason.
    only_fit: Option<bool>,
    /// For `pick`: true if an entry disappears once the host in its member `host` is excluded. The list of
    /// `etcd_sources` does that anyway.
    drop_excluded: Option<bool>,
    /// For `pick`: a register that has the list earlier. If an answers file can choose nothing from it, the run stops
    /// before its first change. The register's output `later` may list entries that are still to come. If this question
    /// has `agreed`, and an earlier one offers that list, the file's answer counts there.
    preview_from: Option<Register>,
    /// For `rows`: the output that names the saved table.
    table: Option<String>,
    /// For `host`: the group.
    group: Option<GroupName>,
}

/// One answer of a choice.
#[derive(Deserialize, JsonSchema)]
#[serde(untagged)]
enum ChoiceForm {
    /// The answer alone.
    Word(String),
    /// The answer with details.
    Whole(Box<Choice>),
}

impl From<InputKeys> for InputKind {
    fn from(keys: InputKeys) -> Self {
        let found_in = keys.from.clone().zip(keys.list.clone());
        let from = keys.from.unwrap_or_default();
        let value = keys.value.unwrap_or_else(|| "line".to_owned());
        match keys.r#type {
            InputType::Text => Self::Text(keys.pattern.map(AnswerPattern)),
            InputType::Choice => {
                let choices = keys.choices.into_iter().flatten().map(|form| {
                    let mut choice = match form {
                        ChoiceForm::Word(word) => word.as_str().into(),
                        ChoiceForm::Whole(choice) => *choice,
                    };
                    // These two are about the session's hosts, which change while the question is open.
                    if !choice.waits && !choice.takes_in {
                        choice.found_in.clone_from(&found_in);
                    }
                    choice
                });
                Self::Choice(choices.collect())
            }
            InputType::Pick => Self::Pick {
                from,
                also_from: keys.also_from,
                list: keys.list.unwrap_or_default(),
                show: keys.show.unwrap_or_else(|| vec![value.clone()]),
                value,
                only_fit: keys.only_fit == Some(true),
                drop_excluded: keys.drop_excluded == Some(true),
                preview_from: keys.preview_from,
            },
            InputType::Rows => Self::Rows {
                from,
                table: keys.table.unwrap_or_default(),
            },
            InputType::Duration => Self::Duration,
            InputType::Limit => Self::Limit,
            InputType::Path => Self::Path,
            InputType::Host => Self::Host(keys.group.unwrap_or_default()),
            InputType::Secret => Self::Secret,
            InputType::YesNoUnsure => Self::YesNoUnsure,
        }
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
// Exactly one of these sets of keys is needed. The first key of a set is in no other one.
#[schemars(extend("oneOf" = [
        { "required": ["mode"] },
        { "required": ["is", "text"] },
        { "required": ["at_least", "text"] },
        { "required": ["at_most", "text"] },
        { "required": ["more_than", "text"] },
        { "required": ["less_than", "text"] },
        { "required": ["known", "text"] },
        { "required": ["all"] },
        { "required": ["any"] },
        { "required": ["not"] },
    ]))]
pub(crate) struct ConditionKeys {
    /// The session's mode.
    mode: Option<Mode>,
    /// The text to compare.
    text: Option<Text>,
    /// The values that `text` may have.
    is: Option<Values>,
    /// `text` is this or more. Numbers, versions and times can be compared. With anything else, the session stops.
    /// Write a version with three numbers (`10.6.0`), and a decimal number with its sign (`+0.75`).
    at_least: Option<Text>,
    /// `text` is this or less.
    at_most: Option<Text>,
    /// `text` is more than this.
    more_than: Option<Text>,
    /// `text` is less than this.
    less_than: Option<Text>,
    /// `true` if `text` has a value. `false` if it has none, because a question was not asked, a step was skipped, or a
    /// command did not print it.
    known: Option<bool>,
    /// All of these are true.
    all: Option<Vec<Condition>>,
    /// At least one of these is true.
    any: Option<Vec<Condition>>,
    /// This is not true.
    not: Option<Box<Condition>>,
}

/// One value or several.
#[derive(Deserialize, JsonSchema)]
#[serde(untagged)]
enum Values {
    /// One.
    One(Text),
    /// Several.
    Several(Vec<Text>),
}

impl From<ConditionKeys> for Condition {
    fn from(keys: ConditionKeys) -> Self {
        let without_text = (keys.all.map(Self::All))
            .or(keys.any.map(Self::Any))
            .or(keys.not.map(Self::Not))
            .or(keys.mode.map(Self::Mode));
        if let Some(condition) = without_text {
            return condition;
        }
        let text = keys.text.unwrap_or_default();
        for (how, than) in [
            (CompareOp::AtLeast, keys.at_least),
            (CompareOp::AtMost, keys.at_most),
            (CompareOp::MoreThan, keys.more_than),
            (CompareOp::LessThan, keys.less_than),
        ] {
            if let Some(than) = than {
                return Self::Compare { text, how, than };
            }
        }
        let values = match (keys.known, keys.is) {
            (Some(true), _) => return Self::Known(text),
            (Some(false), _) => return Self::Not(Box::new(Self::Known(text))),
            (None, Some(Values::One(value))) => vec![value],
            (None, Some(Values::Several(values))) => values,
            (None, None) => Vec::new(),
        };
        Self::Is { text, values }
    }
}

/// Returns the values of a document whose structure is known, or else the place and the reason.
///
/// Two YAML readers are used: one for the structure, one for the values. If they disagree about a file, it is refused.
pub(crate) fn parse_values(text: &str, node: &YamlNode) -> Result<Value, (FilePosition, String)> {
    let yaml = serde_yaml::from_str(text).map_err(|error| {
        let place = error.location().map_or(node.position, |at| FilePosition {
            line: at.line(),
            column: at.column(),
        });
        (place, format!("not valid YAML: {error}"))
    })?;
    let message = "two YAML readers understand this differently: write it in a simpler form";
    to_json(yaml, node).map_err(|place| (place, message.to_owned()))
}

/// The error is the place where the two readers disagree.
fn to_json(yaml: Yaml, node: &YamlNode) -> Result<Value, FilePosition> {
    match (yaml, &node.content) {
        (Yaml::Sequence(values), YamlContent::List(nodes)) if values.len() == nodes.len() => {
            let items = values.into_iter().zip(nodes);
            items.map(|(value, node)| to_json(value, node)).collect()
        }
        (Yaml::Mapping(values), YamlContent::Map(entries)) if values.len() == entries.len() => {
            let mut map = Map::new();
            for ((key, value), entry) in values.into_iter().zip(entries) {
                if key.as_str().is_some_and(|key| key != entry.key) {
                    return Err(node.position);
                }
                map.insert(entry.key.clone(), to_json(value, &entry.value)?);
            }
            Ok(map.into())
        }
        (Yaml::Null, YamlContent::Scalar { .. }) => Ok(Value::Null),
        (Yaml::Bool(value), YamlContent::Scalar { .. }) => Ok(value.into()),
        (Yaml::String(value), YamlContent::Scalar { text, .. }) if &value == text => {
            Ok(value.into())
        }
        // JSON cannot hold values such as `.nan` and `.inf`, so they stay as the author wrote them.
        (Yaml::Number(number), YamlContent::Scalar { text, .. }) => {
            Ok(match serde_json::to_value(number) {
                Ok(number @ Value::Number(_)) => number,
                _ => text.as_str().into(),
            })
        }
        _ => Err(node.position),
    }
}

/// Writes a value as YAML, for files that Firstlight creates. YAML can express every JSON value.
pub fn to_yaml(value: &Value) -> String {
    serde_yaml::to_string(value).unwrap_or_default()
}
