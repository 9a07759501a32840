//! Asks for the confirmation of a step, with Enter or a typed phrase.

use super::{DialogContent, DialogFooter, DialogHeight, DialogOptions};
use crate::{
    content::model,
    drawing::{doc::Doc, theme::TextRole},
    keys::{editor::Editor, handlers::Situation, keymap::KeyContext, step_keys},
    ui_state::UiState,
    view::{Scene, write_confirmation},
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
    /// True if the page behind it has shown all instructions.
    pub is_short: bool,
}

impl DialogContent for Run {
    fn options(&self) -> DialogOptions {
        let has_phrase = self.phrase.is_some();
        DialogOptions {
            context: if has_phrase {
                KeyContext::Type
            } else {
                KeyContext::Confirm
            },
            height: if self.is_short {
                DialogHeight::Text
            } else {
                DialogHeight::Screen
            },
            allows_fast_typing: has_phrase,
            ..DialogOptions::confirm("run it")
        }
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        let state = scene.state();
        if scene.decision().is_some() {
            // The decision above says what will run.
            return model::title(state, &self.step).to_owned();
        }
        if self.is_short {
            doc.text(TextRole::Strong, model::title(state, &self.step));
            state
                .forecast_warnings()
                .iter()
                .for_each(|warning| doc.warning("! ", warning));
        } else {
            write_confirmation(state, &self.step, doc);
            crate::view::proof::write(state, scene.situation.now, doc, &self.step);
        }
        match state.runbook_step(&self.step) {
            Some(model) if model.is_manual() => "Have you done this step?",
            _ => "Run this step?",
        }
        .to_owned()
    }

    fn show_fields(&self, scene: Scene<'_>, footer: &mut DialogFooter) {
        if let Some(boxes) = scene.state().describe_boxes_of_phrase(&self.step) {
            footer.doc.warning("! ", &boxes);
        }
        if let Some((phrase, editor)) = &self.phrase {
            const LABEL: &str = "type to confirm: ";
            // A phrase is easier to copy from one line.
            if LABEL.len() + phrase.chars().count() <= footer.doc.text_width() {
                footer.doc.labelled(LABEL, TextRole::Strong, phrase);
            } else {
                footer.doc.text(TextRole::Dim, LABEL);
                footer.doc.labelled("  ", TextRole::Strong, phrase);
            }
            footer.field("> ", editor, true);
        }
    }

    fn editor(&mut self) -> Option<&mut Editor> {
        self.phrase.as_mut().map(|(_, editor)| editor)
    }

    /// Runs the step. The proposed answers are recorded first.
    fn submit(&self, situation: Situation<'_>, ui: &mut UiState) {
        let model = situation.state.runbook_step(&self.step);
        if model.is_some_and(|model| step_keys::send_proposed_answers(situation.state, ui, model)) {
            ui.dialog = None;
            return;
        }
        ui.send_and_wait(Command::Run {
            step: self.step.clone(),
            typed: self.phrase.as_ref().map(|(_, editor)| editor.text()),
            shown: self.shown.clone(),
            seen_seq: self.seen_seq,
            unattended: false,
        });
    }
}
