//! The title of the terminal's window. It shows from outside whether the session needs attention.

use crate::{
    content::{messages, model, pending_decision},
    keys::handlers::Situation,
    ui_state::UiState,
};

/// The cluster comes first, because a narrow tab shows only the beginning.
pub fn title(situation: Situation<'_>, ui: &UiState) -> String {
    let state = situation.state;
    let opened = &state.session.opened;
    let cluster = &state.inventory().cluster;
    let mode = messages::mode_label(opened.mode, opened.inventory.practice);
    let status = match model::current(state).or_else(|| model::steps(state).last()) {
        _ if state.is_over() => state
            .cluster_health()
            .map_or("over".to_owned(), |service| service.summary()),
        Some((_, step)) if pending_decision::shows_progress(situation, ui) => step.title.clone(),
        Some((_, step)) => format!("? {}", step.title),
        None => String::new(),
    };
    format!("{cluster} {mode}: {status}")
}
