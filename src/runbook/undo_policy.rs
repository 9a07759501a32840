//! The key `undo` of a step. As in `model`, users read these doc comments.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::{kind::Kind, model::Condition};

/// How a step is undone.
#[derive(Debug, Clone, PartialEq, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum UndoPolicy {
    /// The inverse of each action.
    #[default]
    Inverse,
    /// Its actions run once more, after the earlier changes on that host are undone. This is for a restart or a reload. A
    /// list that only repeats `do` means the same.
    Again,
    /// It is not undone: the change stays after an abort.
    None(
        /// The reason.
        String,
    ),
    /// There is nothing left to undo: a later step, or the undo of an earlier one, removes the change.
    Unneeded(
        /// The reason.
        String,
    ),
    /// A point of no return without the key `undo`. Its inverses only say where the old data is.
    #[serde(skip)]
    Final,
    /// These actions undo it, in this order.
    // They run on the row's host, and are registered when the row's actions are done.
    #[serde(untagged)]
    Actions(Vec<UndoAction>),
}

impl UndoPolicy {
    pub const WHY_FINAL: &str = "it is a point of no return";

    /// Returns the runbook's own actions that undo the step.
    pub fn actions(&self) -> &[UndoAction] {
        match self {
            Self::Actions(actions) => actions,
            Self::Inverse | Self::Again | Self::None(_) | Self::Unneeded(_) | Self::Final => &[],
        }
    }

    /// Returns the reason why the step itself is not undone.
    pub fn why_not_undone(&self) -> Option<&str> {
        match self {
            Self::None(why) | Self::Unneeded(why) => Some(why),
            Self::Final => Some(Self::WHY_FINAL),
            Self::Inverse | Self::Again | Self::Actions(_) => None,
        }
    }
}

/// One action that undoes a step: exactly one kind.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
pub struct UndoAction {
    #[serde(flatten)]
    #[schemars(skip)]
    pub kind: Kind,
    /// Skipped unless this was true when the row's actions were done.
    pub when: Option<Condition>,
}
