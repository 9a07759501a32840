//! What a condition can rely on at its step's turn: in a run, and in a prediction that lacks some of its values.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::{RenderContext, SessionLifecycle, State, StepStatus, values::walk::Later};
use runbook::{
    model::{Condition, Input, InputId, InputKind, Register, Step},
    need::{Knowledge, Need},
    output::Output as _,
    template::{self, Lookup, LookupError, RenderError},
    text::Text,
};

/// What a prediction relies on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Basis {
    /// The inventory, the mode and the answers, but no result.
    Answers,
    /// The session as it is. Later steps change no value, and a missing one may still come. The keys `possible` and
    /// `planned` have this meaning.
    SoFar,
    /// The session, and what each later step will do to its values.
    #[default]
    Steps,
}

/// How a predicted session differs from its state.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Foresight {
    pub basis: Basis,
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
    pub fn foreseen(&self, basis: Basis, later: Later<'_>) -> Self {
        let mut foresight = Foresight {
            basis,
            ends_early: self.end_reason().is_some(),
            changed: Some(self.has_changed_anything()),
            stopped: Some(self.has_run_a_stop()),
            no_way_back: Some(self.passed_point_of_no_return().is_some()),
            ..Foresight::default()
        };
        let mut inputs = self.inputs_of(&[StepStatus::Locked, StepStatus::Ready]);
        if basis == Basis::Answers && self.lifecycle == SessionLifecycle::Opening {
            inputs.extend(&self.runbook().inputs);
        }
        inputs.retain(|input| !self.answers.contains_key(&input.id));
        inputs.retain(|input| match later {
            Later::Unknown => true,
            Later::Plan(_) => RenderContext::local(self)
                .get(&["inputs", input.id.as_str()])
                .is_err(),
            Later::File(_) => basis == Basis::Answers,
        });
        foresight.open_inputs = inputs.iter().map(|input| input.id.clone()).collect();
        match later {
            Later::Plan(answers) if basis == Basis::SoFar => {
                for (id, text) in answers {
                    foresight.assumed.insert(id.as_str().into(), text.clone());
                }
                // A plan is predicted from its first change on.
                let mut kinds = self.runbook().all_steps().flat_map(Step::kinds);
                foresight.changed = Some(true);
                foresight.stopped = Some(kinds.any(|kind| kind.stopped_service().is_some()));
                foresight.no_way_back = None;
            }
            Later::File(file) if basis == Basis::SoFar => {
                for Input { id, .. } in self.inputs_of(&[StepStatus::Locked]) {
                    let text = file.text(id).unwrap_or_default().trim();
                    foresight.assumed.insert(id.clone(), text.to_owned());
                }
            }
            Later::Unknown | Later::Plan(_) | Later::File(_) => {}
        }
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

impl Certain<'_> {
    /// True for a value that no result of a step changes.
    fn is_settled(&self, path: &[&str]) -> bool {
        match *path {
            ["cluster" | "host" | "hosts", ..]
            | ["session", "mode"]
            | ["service", _, "runs_held"] => true,
            ["inputs", id] => self
                .0
                .state
                .runbook()
                .input(&id.into())
                .is_some_and(|(_, input)| {
                    !matches!(input.kind, InputKind::Pick { .. } | InputKind::Secret)
                }),
            _ => false,
        }
    }
}

impl Lookup for Certain<'_> {
    fn is_forecast(&self) -> bool {
        let foresight = self.0.state.foresight.as_ref();
        foresight.is_some_and(|foresight| foresight.basis == Basis::Answers)
    }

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
            _ if foresight.basis == Basis::Answers && !self.is_settled(path) => None,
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
            .ok_or(match foresight.basis {
                Basis::SoFar => LookupError::NotYet,
                Basis::Answers | Basis::Steps => LookupError::Unforeseen,
            })
    }
}
