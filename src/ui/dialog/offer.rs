//! Asks whether to run the action that a waiting step offers.

use super::{DialogContent, DialogOptions};
use crate::{
    drawing::{doc::Doc, theme::TextRole},
    keys::handlers::Situation,
    ui_state::UiState,
    view::Scene,
};
use runbook::{model::StepId, plan};
use session::{Command, State};

#[derive(Clone)]
pub struct TakeOffer {
    step: StepId,
    say: String,
    action: String,
}

impl TakeOffer {
    pub fn open(state: &State, ui: &mut UiState) {
        match state.open_offer().zip(state.current_step()) {
            Some((offer, step)) => ui.open_dialog(Self {
                step: step.id.clone(),
                say: text::words::capitalized(&offer.say),
                action: format!("{}: {}", offer.host, plan::describe(&offer.kind)),
            }),
            None => ui.show_message("this step offers nothing now"),
        }
    }
}

impl DialogContent for TakeOffer {
    fn options(&self) -> DialogOptions {
        DialogOptions::confirm("do it")
    }

    fn show(&self, _: Scene<'_>, doc: &mut Doc) -> String {
        doc.text(TextRole::Strong, &self.say);
        doc.text(TextRole::Dim, &self.action);
        "While you wait".to_owned()
    }

    fn submit(&self, _: Situation<'_>, ui: &mut UiState) {
        ui.send_and_wait(Command::TakeOffer {
            step: self.step.clone(),
        });
    }
}
