//! Corrects a finding that a decision depends on. The engineer answers a question of an earlier step; the session goes
//! back to that step and then returns to the decision automatically.

use crate::{
    content::{evidence_files::table_for_input, model::is_done, pending_decision::current_answer},
    dialog::Choices,
    ui_state::UiState,
};
use runbook::model::{DecisionScreen, HostName, Input, InputId, InputKind, LOCAL, Step, StepId};
use session::{Command, GivenAnswer, RecordedAnswer, State, why_cannot_go_back};
use text::compose::JoinExt;

/// True if a step was completed, and the session can go back to it.
fn can_run_again(state: &State, step: &Step) -> bool {
    is_done(state, &step.id) && why_cannot_go_back(state, &step.id).is_none()
}

/// The step whose findings a decision uses, if they can still be corrected.
pub fn correctable_step<'a>(state: &'a State, decision: &DecisionScreen) -> Option<&'a Step> {
    let from = &decision.table.as_ref()?.from;
    state.runbook().all_steps().find(|step| {
        step.registers().any(|register| register == from)
            && state.questions_of(step).any(has_offers)
            && can_run_again(state, step)
    })
}

/// An optional question that changes the list of a decision: the step that added entries asks it, and has rows to choose.
pub fn refining_question<'a>(state: &'a State, model: &'a Step) -> Option<&'a Input> {
    let InputKind::Pick {
        also_from: Some(register),
        ..
    } = &crate::decision_question(state, model)?.kind
    else {
        return None;
    };
    let steps = state
        .runbook()
        .all_steps()
        .filter(|step| step.has_register(register.as_str()) && can_run_again(state, step));
    steps
        .flat_map(|step| state.questions_of(step))
        .find(|input| input.optional && table_for_input(state, &input.id).is_some())
}

fn has_offers(input: &Input) -> bool {
    !input.kind.choice_values().is_empty()
}

/// The completed step that a question belongs to, if it can run again with another answer.
pub fn correctable_step_of_input<'a>(state: &'a State, id: &InputId) -> Option<&'a Step> {
    let (step, _) = state.runbook().input(id)?;
    step.filter(|step| can_run_again(state, step))
}

/// The answer that the step detected itself: its output with the same name as the question.
fn detected_answer<'a>(state: &'a State, step: &Step, input: &Input) -> Option<&'a str> {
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
fn given_answer(state: &State, input: &Input) -> Option<String> {
    state.answers.get(&input.id)?;
    current_answer(state, input)
}

/// True if the evidence has answered the questions of this step, and no decision shows them.
pub fn has_findings(state: &State, id: &StepId) -> bool {
    state.runbook_step(id).is_some_and(|model| {
        model.decision.is_none()
            && model
                .inputs
                .iter()
                .any(|input| detected_answer(state, model, input).is_some())
    })
}

/// The questions of a step, each with its current answer.
pub fn correctable_questions<'a>(state: &'a State, step: &'a Step) -> Vec<(&'a Input, String)> {
    let questions = state
        .questions_of(step)
        .filter(|input| has_offers(input))
        .map(|input| {
            let found =
                detected_answer(state, step, input).map(|finding| format!("found: {finding}"));
            let given = given_answer(state, input).map(|given| format!("your answer: {given}"));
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
            Some(RecordedAnswer::Text(text)) => GivenAnswer::Text(text.clone()),
            Some(RecordedAnswer::Picked { value, .. }) => GivenAnswer::Pick(value.clone()),
            Some(RecordedAnswer::Secret) | None => continue,
        };
        commands.push(Command::Answer {
            input: other.id.clone(),
            given,
        });
    }
    commands.push(Command::Answer {
        input: id.clone(),
        given: GivenAnswer::Text(value.to_owned()),
    });
    commands
}

/// Handles the chosen answer.
pub fn apply(state: &State, ui: &mut UiState, step: &StepId, input: &InputId, value: &str) {
    ui.dialog = None;
    let Some(model) = state.runbook_step(step) else {
        return;
    };
    for command in commands(state, model, input, value) {
        ui.send(command);
    }
    ui.confirmations.record_correction(model, input, value);
}

/// Opens the list of questions, at the first answer that differs from the evidence.
pub fn open_dialog(state: &State, ui: &mut UiState, step: StepId) {
    let first_differing = state.runbook_step(&step).and_then(|model| {
        let questions = correctable_questions(state, model);
        questions.iter().position(|(input, _)| {
            given_answer(state, input)
                .is_some_and(|given| detected_answer(state, model, input) != Some(&given))
        })
    });
    Choices::Correct(step).open(ui, first_differing);
}
