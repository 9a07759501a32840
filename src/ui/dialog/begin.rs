//! Asks whether to start the session.

use super::{DialogContent, DialogOptions};
use crate::{
    content::messages,
    drawing::{doc::Doc, theme::TextRole},
    keys::handlers::Situation,
    ui_state::UiState,
    view::Scene,
};
use session::Command;

#[derive(Clone)]
pub struct Begin;

impl DialogContent for Begin {
    fn options(&self) -> DialogOptions {
        DialogOptions::confirm("start")
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        let state = scene.state();
        let mode = messages::mode_sentence(state);
        doc.text(TextRole::Strong, &state.runbook().title);
        doc.labelled("cluster  ", TextRole::Strong, &state.inventory().cluster);
        doc.labelled("mode     ", TextRole::Strong, mode);
        "Start the session?".to_owned()
    }

    /// Records the proposed answers and starts the session.
    fn submit(&self, situation: Situation<'_>, ui: &mut UiState) {
        for command in session::begin_commands(situation.state) {
            if command != Command::Begin {
                ui.send(command);
            }
        }
        ui.send_and_wait(Command::Begin);
    }
}
