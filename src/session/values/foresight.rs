//! What a condition can rely on at its step's turn: in a run, and in a prediction that lacks some of its values.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::{RenderContext, SessionLifecycle, State, StepStatus, values::walk::Later};
use runbook::{
    model::{Condition, Input, InputId, Register},
    need::{Knowledge, Need},
    output::Output as _,
    template::{self, Lookup, LookupError, RenderError},
    text::Text,
};

/// How a predicted session differs from its state.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Foresight {
    /// These answers count as they are written, whether or not the run gets to their questions.
    pub assumed: BTreeMap<InputId, String>,
    /// No condition can rely on these, even if the state has a guess for them.
    pub open_outputs: BTreeSet<Register>,
    pub open_inputs: BTreeSet<InputId>,
    pub ends_early: bool,
    /// The values of `session`; `None` if they depend on a step that may run.
    pub changed: Option<bool>,
    pub stopped: Option<bool>,
    pub no_way_back: Option<bool>,
}

impl State {
    /// A copy for predicting the next step.
    #[must_use]
    pub fn foreseen(&self, later: Later<'_>) -> Self {
        let mut inputs = self.inputs_of(&[StepStatus::Locked, StepStatus::Ready]);
        if self.lifecycle == SessionLifecycle::Opening {
            inputs.extend(&self.runbook().inputs);
        }
        inputs.retain(|input| match later {
            Later::Unknown => !self.answers.contains_key(&input.id),
            Later::Person => RenderContext::local(self)
                .get(&["inputs", input.id.as_str()])
                .is_err(),
            Later::File(_) => false,
        });
        let foresight = Foresight {
            open_inputs: inputs.iter().map(|input| input.id.clone()).collect(),
            ends_early: self.end_reason().is_some(),
            changed: Some(self.has_changed_anything()),
            stopped: Some(self.has_run_a_stop()),
            no_way_back: Some(self.passed_point_of_no_return().is_some()),
            ..Foresight::default()
        };
        Self {
            foresight: Some(foresight.into()),
            ..self.clone()
        }
    }

    fn inputs_of(&self, statuses: &[StepStatus]) -> Vec<&Input> {
        let steps = self
            .steps_with_models()
            .filter(|(step, _)| statuses.contains(&step.status));
        steps.flat_map(|(_, model)| &model.inputs).collect()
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

impl<'a> RenderContext<'a> {
    /// The values that a prediction can rely on.
    pub fn certain(self) -> impl Lookup + 'a {
        Certain(self)
    }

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
    fn is_data_directory(&self, var: &str) -> bool {
        self.0.is_data_directory(var)
    }

    fn get(&self, path: &[&str]) -> Result<Value, LookupError> {
        let Some(foresight) = &self.0.state.foresight else {
            return self.0.get(path);
        };
        if let ["inputs", id, ..] = *path
            && let Some(text) = foresight.assumed.get(&id.into())
        {
            return Ok(text.as_str().into());
        }
        let flag = match *path {
            ["outputs", register, ..] if foresight.open_outputs.contains(&register.into()) => None,
            ["inputs", id, ..] if foresight.open_inputs.contains(&id.into()) => None,
            ["session", "ending"]
                if foresight.ends_early && self.0.state.end_reason().is_none() =>
            {
                return Ok("early".into());
            }
            ["session", "changed"] => foresight.changed,
            ["session", "stopped"] => foresight.stopped,
            ["session", "no_way_back"] => foresight.no_way_back,
            _ => return self.0.get(path),
        };
        flag.map(|flag| flag.to_json())
            .ok_or(LookupError::Unforeseen)
    }
}
