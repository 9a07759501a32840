//! `wait`: waits for some time. A stop request ends it immediately.

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    action::Probe,
    context::{Context, time_text},
};
use hosts::Precondition;
use runbook::{
    checker::Checker,
    kind::{Change, Spec},
    problem::DocPath,
    text::{Slot, Text},
};
use session::{Finding, Prediction, Report};
use text::units::duration;

/// Waits.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Wait {
    /// How long, such as `30s`.
    pub r#for: Text,
}

impl Spec for Wait {
    fn texts<'a>(&'a mut self, give: &mut dyn FnMut(Slot<'a>)) {
        give(Slot::Plain(&mut self.r#for));
    }

    fn change(&self) -> Option<Change> {
        None
    }

    fn outputs(&self) -> Option<&'static [&'static str]> {
        None
    }

    fn describe(&self) -> String {
        format!("wait {}", self.r#for)
    }

    fn check(&self, checker: &mut Checker<'_>, path: &DocPath) {
        checker.literal_time(&self.r#for, &path.key("for"));
    }
}

#[async_trait]
impl Probe for Wait {
    async fn look(&self, context: &Context<'_>) -> Result<Report, String> {
        let time = duration::read(self.r#for.as_str())?;
        tokio::select! {
            () = tokio::time::sleep(time) => Ok(Report::holds(format!("waited {}", time_text(time)))),
            () = context.stop.stopped() => Err("stopped while waiting".to_owned()),
        }
    }

    fn predict(&self) -> Option<Prediction> {
        Some(Prediction::new(
            Finding::Holds,
            format!("would wait {}", self.r#for),
        ))
    }

    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        Vec::new()
    }
}
