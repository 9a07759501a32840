//! The preview of an action, and the forecast of all actions.

use crate::{Cause, Finding, SessionLifecycle, State};
use runbook::model::{Danger, Step};

/// The prediction of all later actions before the first change. It only warns.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Forecast {
    None,
    Expected,
    /// The actions that may fail.
    Made(Vec<String>),
}

impl State {
    /// A runbook with `possible` decides itself what is predicted.
    pub fn needs_forecast(&self) -> bool {
        let steps = || self.runbook().all_steps();
        !self.is_over()
            && !self.has_changed_anything()
            && steps().any(Step::has_changes)
            && !steps()
                .flat_map(Step::kinds)
                .any(|kind| kind.predicts_steps() || kind.looks_ahead())
    }

    pub fn awaits_forecast(&self, model: &Step) -> bool {
        self.forecast == Forecast::Expected
            && model.danger > Danger::Reads
            && self.lifecycle == SessionLifecycle::Running
    }

    /// Empty after the first change, which may have removed their cause.
    pub fn forecast_warnings(&self) -> &[String] {
        match &self.forecast {
            Forecast::Made(warnings) if !self.has_changed_anything() => warnings,
            _ => &[],
        }
    }
}

/// The preview of an action. Making it changes nothing.
#[derive(Debug, Clone, PartialEq)]
pub struct ActionPrediction {
    /// The expected result, in one sentence.
    pub summary: String,
    /// Further lines: a diff, paths or commands.
    pub details: Vec<String>,
    /// Whether the action is possible now.
    pub possible: Finding,
    /// Why it is not possible, if code can act on that.
    pub cause: Option<Cause>,
}

impl ActionPrediction {
    /// Creates a preview. The summary starts with the word “would”.
    pub fn new(possible: Finding, summary: impl Into<String>) -> Self {
        Self {
            summary: summary.into(),
            details: Vec::new(),
            possible,
            cause: None,
        }
    }

    #[must_use]
    pub fn with_details(mut self, details: Vec<String>) -> Self {
        self.details = details;
        self
    }
}
