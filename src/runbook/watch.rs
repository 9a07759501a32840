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
    /// The id of a later step. The watch ends when that step is over, or after an abort. Without it, the watch
    /// lasts as long as the session.
    pub until: Option<StepId>,
    /// With `stops`: what replaces the watch if the engineer leaves.
    pub on_leave: Option<OnLeave>,
    /// What a failure does instead of a stop or of going back.
    pub then: Option<WatchReaction>,
}

/// What a failed watch does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum WatchReaction {
    /// Check the gates again that later steps rely on (`holds_until`). One of them should be the same check.
    Recheck,
    /// Show its message on every page. Such a watch runs on this machine, and only when earlier results are checked
    /// again, such as after a resume. It ends with the outage.
    Warn,
}

impl Watch {
    /// Completes “if not, …”.
    pub fn describe_reaction(&self) -> String {
        match (&self.stops, self.then) {
            (Some(service), _) => format!("stops {service}"),
            (None, Some(WatchReaction::Recheck)) => "checks earlier results again".to_owned(),
            (None, Some(WatchReaction::Warn)) => "warns".to_owned(),
            (None, None) => "goes back".to_owned(),
        }
    }

    pub fn describe_end(&self) -> String {
        self.until
            .as_ref()
            .map_or("the end".to_owned(), |id| format!("step {id}"))
    }
}
