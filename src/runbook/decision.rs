//! The page of a decision, as a runbook describes it. Users read these doc comments.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    ids::{Register, StepId},
    raw,
    text::Text,
};

/// The screen on which the engineer decides whether a step runs.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Decision")]
pub struct DecisionScreen {
    /// The situation in one line.
    pub headline: Text,
    /// Bad news that takes the place of the headline, if all its values are known.
    pub alert: Option<Text>,
    /// True if the headline is bad news, although the step itself changes nothing.
    #[serde(default)]
    pub warns: bool,
    /// The consequences if the engineer continues, in a sentence or two.
    pub means: Option<Text>,
    /// The costs of continuing. Hidden while one of its values is unknown.
    pub costs: Option<Text>,
    /// Earlier steps whose results are shown below it, with one line for each host.
    #[serde(default, deserialize_with = "raw::evidence")]
    #[schemars(with = "Vec<raw::Evidence>")]
    pub evidence: Vec<(String, StepId)>,
    /// A list that an earlier step found, shown as a table.
    pub table: Option<DecisionTable>,
}

/// A list that an earlier step found, shown as a table.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Shown")]
pub struct DecisionTable {
    /// The register.
    pub from: Register,
    /// The output that is the list.
    pub list: String,
    /// The members of each entry to show.
    pub show: Vec<String>,
}
