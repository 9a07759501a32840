//! Checks that go on after their step. Users read these doc comments.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    kind::Kind,
    model::{Condition, StepId},
    overview::OnLeave,
};

/// A check that runs every two seconds on each host of its step, from the end of that step: exactly one kind. If it
/// fails, Firstlight acts at once and without asking. An unknown result does nothing.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
pub struct Watch {
    #[serde(flatten)]
    #[schemars(skip)]
    pub kind: Kind,
    /// The service to stop on that host. Without it, the session goes back to this step, or to its `again_from` if that
    /// is earlier. It goes back only over changes that were confirmed with this step and are `idempotent`.
    pub stops: Option<String>,
    /// It watches only while this is true. It can use the results of later steps.
    pub when: Option<Condition>,
    /// The id of a later step. The watch ends when that step is over, or after an abort.
    pub until: StepId,
    /// With `stops`: what replaces the watch if the engineer leaves.
    pub on_leave: Option<OnLeave>,
}
