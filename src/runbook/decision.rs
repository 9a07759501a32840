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
    /// The costs as rows with labels.
    #[serde(default)]
    pub facts: Vec<DecisionFact>,
    /// The rows of the grid of checks. Steps with the same `as` share a row. With it, the wizard leaves the `table`, the
    /// `evidence` of single hosts and the titles of the following steps to the pane.
    #[serde(default, deserialize_with = "raw::evidence")]
    #[schemars(with = "Vec<raw::Evidence>")]
    pub proof: Vec<(String, StepId)>,
    /// A register with the output `timeline`. The wizard draws it if there is room.
    pub timeline: Option<Register>,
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
pub struct DecisionTable {
    /// The register.
    pub from: Register,
    /// The output that is the list.
    pub list: String,
    /// The members of each entry to show.
    pub show: Vec<String>,
}

/// One row of a decision's costs.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DecisionFact {
    /// One word, such as `Kills`.
    #[serde(rename = "as")]
    pub label: String,
    /// Hidden while it is empty, or one of its values is unknown.
    pub text: Text,
}
