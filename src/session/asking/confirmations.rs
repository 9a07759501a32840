//! Finds later steps that need no question, because the runbook confirms several steps together. The confirmation
//! belongs to the open view, not to the record: after a resume, the engineer is asked again.

use crate::{
    Command, EndReason, GivenAnswer, RecordedAnswer, RenderContext, State, StepState, StepStatus,
    block_reasons,
};
use runbook::model::{Confirm, ConfirmedWith, Danger, Step, StepId, Target};
use text::units::Stamp;

/// The confirmations since a view of the session was opened.
#[derive(Debug, Clone, Default)]
pub struct Confirmations(Vec<ConfirmedWith>);

impl Confirmations {
    /// The confirmations that cover one step, which runs again with another answer.
    pub fn for_step(model: &Step) -> Self {
        Self(model.with.clone())
    }

    /// Returns the confirmation that a command gives, if it gives one.
    pub fn confirmed_by(command: &Command) -> Option<ConfirmedWith> {
        match command {
            Command::Begin => Some(ConfirmedWith::Begin),
            Command::Abandon { .. } => Some(ConfirmedWith::Abandon),
            Command::Run { step, .. } => Some(ConfirmedWith::Step(step.clone())),
            _ => None,
        }
    }

    pub fn push(&mut self, confirmation: ConfirmedWith) {
        self.0.push(confirmation);
    }

    /// True if a step was confirmed with an earlier step or command that is complete.
    pub fn covers(&self, state: &State, model: &Step) -> bool {
        self.covering_confirmation(state, model).is_some()
    }

    /// As [`Self::covers`]. A step that runs again needs a new confirmation: its own, or that of the step before it.
    pub fn runs_unasked(&self, state: &State, step: &StepState, model: &Step) -> bool {
        let is_renewed = || {
            matches!(self.0.last(), Some(with @ ConfirmedWith::Step(last))
            if is_complete(state, with) && state.repeats_with(last, model))
        };
        (step.reopen_reason.is_none() || is_renewed() || self.repetition(state, model).is_some())
            && self.covers(state, model)
    }

    /// After a resume, the confirmation of the first outdated step also covers the later ones that are safe to repeat.
    fn repetition(&self, state: &State, model: &Step) -> Option<&ConfirmedWith> {
        let repetition = state.repetition.as_ref()?;
        let first = ConfirmedWith::Step(repetition.confirmed.clone());
        let follows = state.step(&model.id)?.reopen_reason.is_some()
            && state.position(&repetition.confirmed) < state.position(&model.id)
            && !repetition.repeated.contains(&model.id);
        if !follows || !is_safe_to_repeat(model) || !is_complete(state, &first) {
            return None;
        }
        self.0.iter().find(|confirmed| **confirmed == first)
    }

    fn covering_confirmation<'m>(
        &'m self,
        state: &State,
        model: &'m Step,
    ) -> Option<&'m ConfirmedWith> {
        let context = RenderContext::local(state);
        if model
            .inputs
            .iter()
            .any(|input| context.is_preset_excluded(input) && state.is_asked(input))
        {
            return None;
        }
        model
            .with
            .iter()
            .find(|with| {
                is_complete(state, with)
                    && (self.0.contains(with) || self.covers_series(state, with))
            })
            .or_else(|| self.same_phrase(state, model))
            .or_else(|| self.repetition(state, model))
            .filter(|_| !state.must_ask_again(model))
    }

    /// The step at which the phrase of this one was typed. An abort withdraws it.
    fn same_phrase(&self, state: &State, model: &Step) -> Option<&ConfirmedWith> {
        self.0.iter().find(|with| matches!(with, ConfirmedWith::Step(id) if state.runbook_step(id).is_some_and(|earlier| earlier.has_phrase_of(model))) && is_complete(state, with) && state.end_reason().is_none())
    }

    /// True if a confirmed step has the same `with`: after a resume, one question is enough for the rest of the steps.
    fn covers_series(&self, state: &State, with: &ConfirmedWith) -> bool {
        self.0.iter().any(|confirmed| match confirmed {
            ConfirmedWith::Step(id) => state
                .runbook_step(id)
                .is_some_and(|step| step.with.contains(with) && !step.may_be_agreed()),
            ConfirmedWith::Begin | ConfirmedWith::Abandon => false,
        })
    }

    /// The command for the current step, if it was confirmed before and is the expected one.
    pub fn next_command(&self, state: &State, now: Stamp) -> Option<Command> {
        let step = state
            .current_step()
            .filter(|step| step.status == StepStatus::Ready)?;
        let model = state
            .runbook_step(&step.id)
            .filter(|model| self.runs_unasked(state, step, model))?;
        let with = self.covering_confirmation(state, model)?;
        let mut open = state
            .questions_of(model)
            .filter(|input| !state.answers.contains_key(&input.id));
        if let Some(answer) = open.find_map(|input| state.agreed_command(input)) {
            return Some(answer);
        }
        if state.is_paused
            || state.awaits_forecast(model)
            || !block_reasons(state, &step.id, now).is_empty()
        {
            return None;
        }
        let shown = match with {
            ConfirmedWith::Step(id) => {
                format!("confirmed together with “{}”", state.step_title(id))
            }
            ConfirmedWith::Begin => "confirmed at the start of the session".to_owned(),
            ConfirmedWith::Abandon => "confirmed with the abort".to_owned(),
        };
        Some(Command::Run {
            step: step.id.clone(),
            typed: match &model.confirm {
                Confirm::Phrase(phrase) => RenderContext::local(state).render_phrase(phrase).ok(),
                Confirm::None | Confirm::Key => None,
            },
            shown,
            seen_seq: state.seq,
            unattended: false,
        })
    }
}

impl State {
    /// True if both steps are one piece of work on one host, such as the leader, and the later one can safely run twice.
    pub(crate) fn repeats_with(&self, earlier: &StepId, later: &Step) -> bool {
        is_safe_to_repeat(later)
            && matches!(later.on, Target::Host(_))
            && self.position(earlier) < self.position(&later.id)
            && self
                .runbook_step(earlier)
                .is_some_and(|earlier| earlier.on == later.on && earlier.with == later.with)
    }
}

/// The later steps that may run without a question after this confirmation.
pub fn steps_allowed_by(state: &State, confirmation: ConfirmedWith) -> Vec<&Step> {
    let own = match &confirmation {
        ConfirmedWith::Step(id) => state.runbook_step(id),
        ConfirmedWith::Begin | ConfirmedWith::Abandon => None,
    };
    let shared = own.into_iter().flat_map(|step| &step.with);
    let mut given: Vec<_> = shared
        .filter(|with| is_complete(state, with))
        .cloned()
        .collect();
    given.push(confirmation);
    let first = own
        .and_then(|step| state.position(&step.id))
        .map_or(0, |at| at + 1);
    let mut allowed = Vec::new();
    for (step, model) in state.steps_with_models().skip(first) {
        if model.with.iter().any(|with| given.contains(with))
            && !step.is_closed()
            && state.will_run(model) != Some(false)
        {
            given.push(ConfirmedWith::Step(model.id.clone()));
            allowed.push(model);
        }
    }
    allowed
}

/// Titles of later steps that will run without a question after this one.
pub fn steps_confirmed_with<'a>(state: &'a State, step: &Step) -> Vec<&'a str> {
    let shared: Vec<&ConfirmedWith> = step
        .with
        .iter()
        .filter(|with| matches!(with, ConfirmedWith::Step(_)) && is_complete(state, with))
        .collect();
    state
        .runbook()
        .all_steps()
        .skip_while(|later| later.id != step.id)
        .skip(1)
        .filter(|later| {
            is_step_open(state, &later.id)
                && !state.runbook().is_branch(later)
                && !state.is_off_route(later)
                && !later.may_be_agreed()
        })
        .filter(|later| later.with.iter().any(|with| shared.contains(&with)))
        // Steps that another open step confirms wait for that one.
        .filter(|later| {
            !later
                .with
                .iter()
                .any(|with| matches!(with, ConfirmedWith::Step(id) if is_step_open(state, id)))
        })
        .map(|later| &*later.title)
        .collect()
}

/// True for a step that destroys nothing, can run twice, and has no confirmation of its own.
pub(crate) fn is_safe_to_repeat(step: &Step) -> bool {
    step.idempotent && step.danger <= Danger::Changes && !step.with.is_empty()
}

pub(crate) fn is_complete(state: &State, with: &ConfirmedWith) -> bool {
    match with {
        ConfirmedWith::Begin => true,
        ConfirmedWith::Abandon => matches!(state.end_reason(), Some(EndReason::Abandoned { .. })),
        ConfirmedWith::Step(id) => state.step(id).is_some_and(StepState::is_done),
    }
}

fn is_step_open(state: &State, id: &StepId) -> bool {
    state.step(id).is_some_and(|step| !step.is_closed())
}

/// The commands that accept the consequences, record the proposed answers and start the session.
pub fn begin_commands(state: &State) -> Vec<Command> {
    let context = RenderContext::local(state);
    let unaccepted = state
        .runbook()
        .consequences
        .iter()
        .filter(|item| !state.acknowledged.contains(&item.id));
    let acknowledge = unaccepted.map(|item| Command::Acknowledge {
        item: item.id.clone(),
        shown: context.display(&item.text),
    });
    let inputs = state
        .runbook()
        .inputs
        .iter()
        .filter(|input| state.is_asked(input));
    let proposed = inputs.filter_map(|input| match context.proposed_answer(input)? {
        RecordedAnswer::Text(text)
            if context.answer(input) != Some(RecordedAnswer::Text(text.clone())) =>
        {
            Some(Command::Answer {
                input: input.id.clone(),
                given: GivenAnswer::Text(text),
            })
        }
        RecordedAnswer::Text(_) | RecordedAnswer::Picked { .. } | RecordedAnswer::Secret => None,
    });
    acknowledge
        .chain(proposed)
        .chain([Command::Begin])
        .collect()
}

/// The last completed step before this one that a person answered. People mostly go back to change an answer.
pub fn last_answered_step(state: &State, step: &StepId) -> Option<StepId> {
    let earlier = state.steps_with_models().take(state.position(step)?);
    let answered = earlier.filter(|(step, model)| {
        step.is_done() && !step.id.is_of_team() && has_operator_answer(state, model)
    });
    answered.last().map(|(step, _)| step.id.clone())
}

/// True if a person was asked. A step that was confirmed with another one may still have a person's answer.
fn has_operator_answer(state: &State, model: &Step) -> bool {
    let mut inputs = model.inputs.iter();
    !model.inputs.is_empty()
        && (model.with.is_empty() || inputs.any(|input| state.answers.contains_key(&input.id)))
}
