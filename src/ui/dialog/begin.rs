//! Asks whether to start the session.

use super::{Content, Form};
use crate::{doc::Doc, handlers::Situation, messages, theme::Role, ui_state::UiState, view::Scene};
use session::Command;

#[derive(Clone)]
pub struct Begin;

impl Content for Begin {
    fn form(&self) -> Form {
        Form::confirm("start")
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        let state = scene.state();
        let opened = &state.session.opened;
        let mode = messages::mode_sentence(opened.mode, opened.inventory.practice);
        doc.text(Role::Strong, &state.runbook().title);
        doc.labelled("cluster  ", Role::Strong, &state.inventory().cluster);
        doc.labelled("mode     ", Role::Strong, mode);
        "Start the session?".to_owned()
    }

    /// Records the proposed answers and starts the session.
    fn submit(&self, situation: Situation<'_>, ui: &mut UiState) {
        for command in session::begin(situation.state) {
            if command != Command::Begin {
                ui.ask(command);
            }
        }
        ui.ask_and_wait(Command::Begin);
    }
}
