//! What a condition can rely on at its step's turn: in a run, and in a prediction that lacks some of its values.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::{RenderContext, State};
use runbook::{
    model::{Condition, InputId, Register},
    need::{Knowledge, Need},
    output::Output as _,
    template::{self, Lookup, LookupError, RenderError},
    text::Text,
};

/// How a predicted session differs from its state.
#[derive(Debug, Clone, PartialEq)]
pub struct Foresight {
    /// No condition can rely on these, even if the state has a guess for them.
    pub open_outputs: BTreeSet<Register>,
    pub open_inputs: BTreeSet<InputId>,
    pub ends_early: bool,
    /// The values of `session`; `None` if they depend on a step that may run.
    pub changed: Option<bool>,
    pub stopped: Option<bool>,
    pub no_way_back: Option<bool>,
}

impl Default for Foresight {
    fn default() -> Self {
        Self {
            open_outputs: BTreeSet::new(),
            open_inputs: BTreeSet::new(),
            ends_early: false,
            changed: Some(false),
            stopped: Some(false),
            no_way_back: Some(false),
        }
    }
}

impl State {
    /// A copy for predicting any of the steps that are not over.
    #[must_use]
    pub fn looking_ahead(&self) -> Self {
        let ahead = || {
            self.steps_with_models()
                .filter(|(step, _)| !step.is_closed())
                .map(|(_, model)| model)
        };
        let inputs = ahead()
            .flat_map(|model| &model.inputs)
            .filter(|input| RenderContext::local(self).answer(input).is_none());
        let foresight = Foresight {
            open_outputs: ahead()
                .flat_map(|model| model.registers().cloned())
                .collect(),
            open_inputs: inputs.map(|input| input.id.clone()).collect(),
            ends_early: false,
            changed: self.has_changed_anything().then_some(true),
            stopped: self.has_run_a_stop().then_some(true),
            no_way_back: self.passed_point_of_no_return().map(|_| true),
        };
        Self {
            foresight: Some(foresight.into()),
            ..self.clone()
        }
    }
}

impl Knowledge for RenderContext<'_> {
    fn evaluate(&self, condition: &Condition) -> Result<bool, RenderError> {
        RenderContext::evaluate(self, condition)
    }

    fn may_come(&self, missing: &RenderError) -> bool {
        missing.is_unforeseen()
    }

    fn why_false(&self, condition: &Condition) -> String {
        RenderContext::why_false(self, condition)
    }
}

impl RenderContext<'_> {
    /// For an action: every value of its condition has to exist.
    pub fn action_need(&self, when: Option<&Condition>) -> Need {
        let Some(when) = when else { return Need::Yes };
        match self.evaluate(when) {
            Ok(true) => Need::Yes,
            Ok(false) => Need::No(self.why_false(when)),
            Err(error) if error.is_unforeseen() => Need::Perhaps(error),
            Err(error) => Need::Undecidable(error),
        }
    }

    /// For a step, a gate or a question: a condition that depends on a skipped step does not apply.
    pub fn need(&self, when: Option<&Condition>) -> Need {
        Need::when(when, self)
    }

    /// True if a question or a choice with this condition cannot be answered.
    pub(crate) fn rules_out(&self, when: &Condition) -> bool {
        !self
            .evaluate(when)
            .unwrap_or_else(|error| error.is_unforeseen())
    }

    pub fn is_unforeseen(&self, text: &Text) -> bool {
        template::render(text, &Certain(*self)).is_err_and(|error| error.is_unforeseen())
    }
}

/// The values that a condition can rely on.
pub(crate) struct Certain<'a>(pub RenderContext<'a>);

impl Lookup for Certain<'_> {
    fn get(&self, path: &[&str]) -> Result<Value, LookupError> {
        let Some(foresight) = &self.0.state.foresight else {
            return self.0.get(path);
        };
        let flag = match *path {
            ["outputs", register, ..] if foresight.open_outputs.contains(&register.into()) => None,
            ["inputs", id, ..] if foresight.open_inputs.contains(&id.into()) => None,
            ["session", "ending"] if foresight.ends_early => return Ok("early".into()),
            ["session", "changed"] => foresight.changed,
            ["session", "stopped"] => foresight.stopped,
            ["session", "no_way_back"] => foresight.no_way_back,
            _ => return self.0.get(path),
        };
        flag.map(|flag| flag.to_json())
            .ok_or(LookupError::Unforeseen)
    }
}
