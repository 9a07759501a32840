//! Keeps the phrase field of a decision ready, so that typed letters are never taken for commands.

use crossterm::event::KeyCode;

use crate::{
    content::pending_decision::{check_was_visible, pending_decision},
    dialog::{DialogKind, Help, Run},
    keys::{
        editor::Editor,
        handlers::{KeyPress, Situation},
        step_keys,
    },
    ui_state::UiState,
    view::{RECORD_WIDTH, question_text},
};
use runbook::model::Confirm;
use session::RenderContext;

/// Opens the field once its page was visible to the end, and renews it if the page has changed. Returns whether it did.
pub fn follow(situation: Situation<'_>, ui: &mut UiState) -> bool {
    let state = situation.state;
    let Some(pending) = pending_decision(situation, ui) else {
        return false;
    };
    let (id, Confirm::Phrase(phrase)) = (&pending.step.id, &pending.model.confirm) else {
        return false;
    };
    let was_visible = ui.visible_question.map(|(visible, _)| visible) == pending.question_id(state);
    let is_ready = was_visible
        && ui.outdated_page().is_none()
        // The command on its way may be a pause.
        && ui.awaited_reply.is_none()
        && state.seq >= ui.accepted_seq
        && situation.is_writing()
        && !state.is_paused
        && !ui.is_leaving
        && pending.model.inputs.is_empty();
    let (true, Ok(phrase)) = (is_ready, RenderContext::local(state).render_phrase(phrase)) else {
        return false;
    };
    let typed = match ui.dialog_kind() {
        None if ui.key_context(state).is_page() && ui.closed_phrase != state.position(id) => None,
        Some(DialogKind::Run(open))
            if open.seen_seq < pending.step.prompt_seq || open.step != *id =>
        {
            open.phrase.clone().filter(|(old, _)| *old == phrase)
        }
        _ => return false,
    };
    ui.open_dialog(Run {
        is_short: false,
        step: id.clone(),
        shown: question_text(state, id, RECORD_WIDTH),
        seen_seq: state.seq,
        phrase: typed.or(Some((phrase, Editor::default()))),
    });
    true
}

/// True if `?` opens the help, because it cannot be a part of the phrase.
pub fn takes_help(situation: Situation<'_>, ui: &UiState) -> bool {
    matches!(ui.dialog_kind(), Some(DialogKind::Run(Run { phrase: Some((phrase, editor)), .. }))
        if editor.text().is_empty() && !phrase.starts_with('?'))
        && pending_decision(situation, ui).is_some()
}

/// Handles the keys that belong to the page above the field. Returns false for all others.
pub fn handle_key(situation: Situation<'_>, ui: &mut UiState, pressed: KeyPress) -> bool {
    let (Some(DialogKind::Run(open)), Some(pending)) =
        (ui.dialog_kind(), pending_decision(situation, ui))
    else {
        return false;
    };
    let is_empty = open
        .phrase
        .as_ref()
        .is_none_or(|(_, editor)| editor.text().is_empty());
    let is_tick = pressed.event.code == KeyCode::Enter
        || pressed.event.code == KeyCode::Char(' ') && is_empty;
    match pressed.event.code {
        KeyCode::Esc => {
            ui.dialog = None;
            ui.closed_phrase = situation.state.position(&pending.step.id);
        }
        KeyCode::Char('?') if takes_help(situation, ui) => {
            ui.dialog = None;
            ui.open_dialog(Help::new(situation, ui).behind_field());
        }
        _ if is_tick && step_keys::is_open_box_selected(situation, ui) => {
            if check_was_visible(ui, pending.question_id(situation.state), pressed) {
                step_keys::acknowledge(situation, ui);
            }
        }
        KeyCode::Enter if is_empty && open.phrase.is_some() => {
            ui.show_message("type the phrase, then press Enter");
        }
        _ => return false,
    }
    true
}
