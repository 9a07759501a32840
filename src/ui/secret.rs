//! Passwords and other secrets. While the question for a secret is selected, all typed letters go into it. No letter
//! of a password can become a command or end up in a note.

use crossterm::event::KeyCode;

use super::{
    handlers::{Pressed, Request, Situation},
    key::Key,
    model::{self, Item},
    selection::selected,
    step_keys,
    ui_state::UiState,
};
use runbook::model::{HostName, InputId, InputKind, StepId};
use session::{Command, Given, Life, State};

/// Secrets that are entered again one after the other, and the commands that follow.
#[derive(Default)]
pub struct Entering {
    inputs: Vec<InputId>,
    then: Vec<Command>,
}

pub fn is_secret(state: &State, id: &InputId) -> bool {
    model::input(state, id).is_some_and(|input| input.kind == InputKind::Secret)
}

/// True on a first page that asks for a secret. Notes are refused there: the text could be a secret in the wrong place.
pub fn may_be_typed(state: &State) -> bool {
    state.life == Life::Opening
        && state
            .runbook()
            .inputs
            .iter()
            .any(|input| input.kind == InputKind::Secret)
}

/// Opens the question for a secret again, once, if the current step needs it: secrets are lost when the process ends.
pub fn ask_for_lost(situation: Situation<'_>, ui: &mut UiState) {
    let state = situation.state;
    if ui.dialog.is_some() || !model::is_walking(state) || !situation.is_writing() {
        return;
    }
    let lost = model::current(state).and_then(|(_, model)| {
        state
            .lost_secrets(model)
            .find(|input| !ui.secrets_asked.contains(&input.id))
    });
    if let Some(input) = lost {
        ui.secrets_asked.push(input.id.clone());
        step_keys::open_answer(situation, ui, &input.id);
    }
}

/// The selected question, if it asks for a secret now.
fn selected_secret(situation: Situation<'_>, ui: &UiState) -> Option<InputId> {
    let state = situation.state;
    let Some(Item::Ask(id)) = selected(situation, ui) else {
        return None;
    };
    let is_asked = state.life == Life::Opening
        || ui
            .shown_step(state)
            .is_some_and(|(step, _)| state.has_its_turn(&step.id));
    (is_asked && is_secret(state, &id)).then_some(id)
}

/// Handles a key while a secret is selected; false if the key has its usual meaning.
pub fn key(situation: Situation<'_>, ui: &mut UiState, pressed: Pressed) -> bool {
    let Some((key, id)) = Key::from_event(pressed.event).zip(selected_secret(situation, ui)) else {
        return false;
    };
    match key.code {
        KeyCode::Esc => pass(ui, id),
        KeyCode::Char(_) if !key.ctrl => {
            step_keys::open_answer(situation, ui, &id);
            if let Some(dialog) = &mut ui.dialog
                && let Some(editor) = dialog.kind.content_mut().editor()
            {
                editor.key(key);
            }
        }
        _ => return false,
    }
    true
}

/// Opens the selected secret for pasted text.
pub fn open_selected(situation: Situation<'_>, ui: &mut UiState) {
    if let Some(id) = selected_secret(situation, ui) {
        step_keys::open_answer(situation, ui, &id);
    }
}

/// Leaves a secret for later. Keys are commands again, and the question is selected only on request.
pub fn pass(ui: &mut UiState, id: InputId) {
    ui.secrets_passed.push(id);
    ui.selected = None;
    ui.entering = None;
    ui.say("not entered; keys are commands again, and Tab returns to the question");
}

/// Runs a step again on these hosts. Asks for its secrets first, because one of them may be wrong.
pub fn retry(situation: Situation<'_>, ui: &mut UiState, step: &StepId, hosts: Vec<HostName>) {
    let Some(model) = situation.state.model(step) else {
        return;
    };
    let inputs = situation
        .state
        .used_secrets(model)
        .map(|input| input.id.clone())
        .collect();
    let commands = hosts
        .into_iter()
        .map(|host| Command::Retry {
            step: step.clone(),
            host,
        })
        .collect();
    next(
        situation,
        ui,
        Entering {
            inputs,
            then: commands,
        },
    );
}

fn next(situation: Situation<'_>, ui: &mut UiState, entering: Entering) {
    ui.dialog = None;
    if situation.takes_secrets
        && let Some(id) = entering.inputs.first()
    {
        step_keys::open_answer(situation, ui, id);
        ui.entering = Some(entering);
    } else {
        entering
            .then
            .into_iter()
            .for_each(|command| ui.ask(command));
    }
}

/// Stores a typed secret. An empty text keeps the old one.
pub fn submit(situation: Situation<'_>, ui: &mut UiState, input: InputId, typed: String) {
    if typed.is_empty() && !situation.state.answers.contains_key(&input) {
        return ui.refuse("type it, or press Esc to enter it later");
    }
    ui.selected = None;
    let mut entering = ui.entering.take().unwrap_or_default();
    entering.inputs.retain(|id| *id != input);
    if !typed.is_empty() {
        ui.requests.push(Request::Secret(input.clone(), typed));
        ui.ask(Command::Answer {
            input,
            given: Given::Secret,
        });
    }
    next(situation, ui, entering);
}
