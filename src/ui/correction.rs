//! Corrects a finding that a decision depends on. The engineer answers a question of an earlier step; the session goes
//! back to that step and then returns to the decision automatically.

use super::{
    compose::Joined, dialog::Choices, model::is_done, pending_decision::answer_now,
    ui_state::UiState,
};
use runbook::model::{Decision, HostName, Input, InputId, LOCAL, Step, StepId};
use session::{Answer, Command, Given, State, no_way_back};

/// True if a step was completed, and the session can go back to it.
fn can_run_again(state: &State, step: &Step) -> bool {
    is_done(state, &step.id) && no_way_back(state, &step.id).is_none()
}

/// The step whose findings a decision uses, if they can still be corrected.
pub fn rests_on<'a>(state: &'a State, decision: &Decision) -> Option<&'a Step> {
    let from = &decision.table.as_ref()?.from;
    state.runbook().all_steps().find(|step| {
        step.registers().any(|register| register == from)
            && state.asked_by(step).any(has_offers)
            && can_run_again(state, step)
    })
}

fn has_offers(input: &Input) -> bool {
    !input.kind.offers().is_empty()
}

/// The completed step that a question belongs to, if it can run again with another answer.
pub fn answered_before<'a>(state: &'a State, id: &InputId) -> Option<&'a Step> {
    let (step, _) = state.runbook().input(id)?;
    step.filter(|step| can_run_again(state, step))
}

/// The answer that the step detected itself: its output with the same name as the question.
fn found<'a>(state: &'a State, step: &Step, input: &Input) -> Option<&'a str> {
    let local = HostName::from(LOCAL);
    let answers = step.registers().filter_map(|register| {
        state
            .outputs
            .get(register)?
            .get(&local)?
            .get(input.id.as_str())?
            .as_str()
    });
    answers.last()
}

/// The answer that a person gave.
fn said(state: &State, input: &Input) -> Option<String> {
    state.answers.get(&input.id)?;
    answer_now(state, input)
}

/// True if the evidence has answered the questions of this step, and no decision shows them.
pub fn has_findings(state: &State, id: &StepId) -> bool {
    state.model(id).is_some_and(|model| {
        model.decision.is_none()
            && model
                .inputs
                .iter()
                .any(|input| found(state, model, input).is_some())
    })
}

/// The questions of a step, each with its current answer.
pub fn questions<'a>(state: &'a State, step: &'a Step) -> Vec<(&'a Input, String)> {
    let questions = state
        .asked_by(step)
        .filter(|input| has_offers(input))
        .map(|input| {
            let found = found(state, step, input).map(|finding| format!("found: {finding}"));
            let given = said(state, input).map(|given| format!("your answer: {given}"));
            (input, found.iter().chain(&given).joined(", "))
        });
    questions.collect()
}

/// The commands that change an answer: go back to its step, then answer. Empty if that is not possible.
pub fn commands(state: &State, step: &Step, id: &InputId, value: &str) -> Vec<Command> {
    let Some(input) = step.inputs.iter().find(|input| &input.id == id) else {
        return Vec::new();
    };
    let reason = format!("new answer to \u{201c}{}\u{201d}: {value}", input.title);
    let mut commands = vec![Command::GoBack {
        step: step.id.clone(),
        reason,
    }];
    for other in step.inputs.iter().filter(|other| &other.id != id) {
        let given = match state.answers.get(&other.id) {
            Some(Answer::Text(text)) => Given::Text(text.clone()),
            Some(Answer::Picked { value, .. }) => Given::Pick(value.clone()),
            Some(Answer::Secret) | None => continue,
        };
        commands.push(Command::Answer {
            input: other.id.clone(),
            given,
        });
    }
    commands.push(Command::Answer {
        input: id.clone(),
        given: Given::Text(value.to_owned()),
    });
    commands
}

/// Handles the chosen answer.
pub fn take(state: &State, ui: &mut UiState, step: &StepId, input: &InputId, value: &str) {
    ui.dialog = None;
    let Some(model) = state.model(step) else {
        return;
    };
    for command in commands(state, model, input, value) {
        ui.ask(command);
    }
    ui.agreed.corrects(model, input, value);
}

/// Opens the list of questions, at the first answer that differs from the evidence.
pub fn open(state: &State, ui: &mut UiState, step: StepId) {
    let first_differing = state.model(&step).and_then(|model| {
        let questions = questions(state, model);
        questions.iter().position(|(input, _)| {
            said(state, input).is_some_and(|given| found(state, model, input) != Some(&given))
        })
    });
    Choices::Correct(step).open(ui, first_differing);
}
