//! Passwords and other secrets. While the question for a secret is selected, all typed letters go into it. No letter
//! of a password can become a command or end up in a note.

use crossterm::event::KeyCode;

use crate::{
    content::model::{self, PageItem},
    keys::{
        handlers::{KeyPress, Situation, UiRequest},
        key::KeyCombo,
        selection::selected_item,
        step_keys,
    },
    ui_state::UiState,
};
use runbook::model::{HostName, InputId, InputKind, StepId};
use session::{Command, GivenAnswer, SessionLifecycle, State};

/// Secrets that are entered again one after the other, and the commands that follow.
#[derive(Default)]
pub struct SecretQueue {
    inputs: Vec<InputId>,
    commands: Vec<Command>,
}

pub fn is_secret(state: &State, id: &InputId) -> bool {
    model::input(state, id).is_some_and(|input| input.kind == InputKind::Secret)
}

/// True on a first page that asks for a secret. Notes are refused there: the text could be a secret in the wrong place.
pub fn may_be_typed(state: &State) -> bool {
    state.lifecycle == SessionLifecycle::Opening
        && state
            .runbook()
            .inputs
            .iter()
            .any(|input| input.kind == InputKind::Secret)
}

/// Opens the question for a secret again, once, if the current step needs it: secrets are lost when the process ends.
pub fn ask_for_lost(situation: Situation<'_>, ui: &mut UiState) {
    let state = situation.state;
    if ui.dialog.is_some() || !model::is_in_progress(state) || !situation.is_writing() {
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
    let Some(PageItem::Question(id)) = selected_item(situation, ui) else {
        return None;
    };
    let is_asked = state.lifecycle == SessionLifecycle::Opening
        || ui
            .shown_step(state)
            .is_some_and(|(step, _)| state.is_current(&step.id));
    (is_asked && is_secret(state, &id)).then_some(id)
}

/// Handles a key while a secret is selected; false if the key has its usual meaning.
pub fn handle_key(situation: Situation<'_>, ui: &mut UiState, pressed: KeyPress) -> bool {
    let Some((key, id)) = KeyCombo::from_event(pressed.event).zip(selected_secret(situation, ui))
    else {
        return false;
    };
    match key.code {
        KeyCode::Esc => postpone(ui, id),
        KeyCode::Char(_) if !key.ctrl => {
            step_keys::open_answer(situation, ui, &id);
            if let Some(dialog) = &mut ui.dialog
                && let Some(editor) = dialog.kind.content_mut().editor()
            {
                editor.handle_key(key);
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
pub fn postpone(ui: &mut UiState, id: InputId) {
    ui.secrets_postponed.push(id);
    ui.selected = None;
    ui.secret_queue = None;
    ui.show_message("not entered; keys are commands again, and Tab returns to the question");
}

/// Runs a step again on these hosts. Asks for its secrets first, because one of them may be wrong.
pub fn retry(situation: Situation<'_>, ui: &mut UiState, step: &StepId, hosts: Vec<HostName>) {
    let Some(model) = situation.state.runbook_step(step) else {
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
    ask_next(situation, ui, SecretQueue { inputs, commands });
}

fn ask_next(situation: Situation<'_>, ui: &mut UiState, entering: SecretQueue) {
    ui.dialog = None;
    if situation.can_store_secrets
        && let Some(id) = entering.inputs.first()
    {
        step_keys::open_answer(situation, ui, id);
        ui.secret_queue = Some(entering);
    } else {
        entering
            .commands
            .into_iter()
            .for_each(|command| ui.send(command));
    }
}

/// Stores a typed secret. An empty text keeps the old one.
pub fn submit(situation: Situation<'_>, ui: &mut UiState, input: InputId, typed: String) {
    if typed.is_empty() && !situation.state.answers.contains_key(&input) {
        return ui.refuse("type it, or press Esc to enter it later");
    }
    ui.selected = None;
    let mut entering = ui.secret_queue.take().unwrap_or_default();
    entering.inputs.retain(|id| *id != input);
    if !typed.is_empty() {
        ui.requests
            .push(UiRequest::StoreSecret(input.clone(), typed));
        ui.send(Command::Answer {
            input,
            given: GivenAnswer::Secret,
        });
    }
    ask_next(situation, ui, entering);
}
