//! Asks for the confirmation of a step, with Enter or a typed phrase.

use super::{Content, Foot, Form, Height};
use crate::{
    doc::Doc,
    editor::Editor,
    handlers::Situation,
    keymap::KeyContext,
    model, step_keys,
    theme::Role,
    ui_state::UiState,
    view::{Scene, confirm_body},
};
use runbook::model::StepId;
use session::Command;

#[derive(Clone)]
pub struct Run {
    pub step: StepId,
    /// The text of the dialog; the record keeps it.
    pub shown: String,
    /// Sequence number of the session state behind that text.
    pub seen_seq: u64,
    /// The phrase, and what was typed so far.
    pub phrase: Option<(String, Editor)>,
}

impl Content for Run {
    fn form(&self) -> Form {
        let has_phrase = self.phrase.is_some();
        Form {
            context: if has_phrase {
                KeyContext::Type
            } else {
                KeyContext::Confirm
            },
            height: Height::Screen,
            takes_fast_typing: has_phrase,
            ..Form::confirm("run it")
        }
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        let state = scene.state();
        if scene.decision().is_some() {
            // The decision above says what will run.
            return model::title(state, &self.step).to_owned();
        }
        confirm_body(state, &self.step, doc);
        "Run this step?".to_owned()
    }

    fn show_fields(&self, _: Scene<'_>, footer: &mut Foot) {
        if let Some((phrase, editor)) = &self.phrase {
            footer.doc.labelled("type to confirm: ", Role::Bad, phrase);
            footer.field("> ", editor, true);
        }
    }

    fn editor(&mut self) -> Option<&mut Editor> {
        self.phrase.as_mut().map(|(_, editor)| editor)
    }

    /// Runs the step. The proposed answers are recorded first.
    fn submit(&self, situation: Situation<'_>, ui: &mut UiState) {
        let model = situation.state.model(&self.step);
        if model.is_some_and(|model| step_keys::answer_proposed(situation.state, ui, model)) {
            ui.dialog = None;
            return;
        }
        ui.ask_and_wait(Command::Run {
            step: self.step.clone(),
            typed: self.phrase.as_ref().map(|(_, editor)| editor.text()),
            shown: self.shown.clone(),
            seen_seq: self.seen_seq,
        });
    }
}
