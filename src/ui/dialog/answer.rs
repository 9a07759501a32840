//! Asks a question that is answered with a text or a secret.

use super::{DialogContent, DialogFooter, DialogOptions};
use crate::{
    content::model,
    drawing::{doc::Doc, theme::TextRole},
    keys::{editor::Editor, handlers::Situation, secret},
    ui_state::UiState,
    view::Scene,
};
use runbook::model::InputId;
use session::{Command, GivenAnswer, RenderContext};

#[derive(Clone)]
pub struct Answer {
    pub input: InputId,
    pub editor: Editor,
    pub is_secret: bool,
}

impl DialogContent for Answer {
    fn options(&self) -> DialogOptions {
        DialogOptions {
            allows_fast_typing: true,
            ..DialogOptions::typing("answer")
        }
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        let state = scene.state();
        let Some(input) = model::input(state, &self.input) else {
            return String::new();
        };
        if let Some(help) = &input.help {
            doc.text(TextRole::Plain, &RenderContext::local(state).display(help));
        }
        input.title.clone()
    }

    fn show_fields(&self, scene: Scene<'_>, footer: &mut DialogFooter) {
        if !self.is_secret {
            return footer.field("> ", &self.editor, true);
        }
        let hint = if scene.state().answers.contains_key(&self.input) {
            "What you type is not shown. Enter alone keeps what you entered before."
        } else {
            "What you type is not shown, and never written down."
        };
        footer.doc.text(TextRole::Dim, hint);
        let stars = "*".repeat(self.editor.text().chars().count());
        footer.field_with_text(
            "> ",
            &stars,
            self.editor.before_cursor().chars().count(),
            true,
        );
    }

    fn editor(&mut self) -> Option<&mut Editor> {
        Some(&mut self.editor)
    }

    fn submit(&self, situation: Situation<'_>, ui: &mut UiState) {
        let (input, typed) = (self.input.clone(), self.editor.text());
        if self.is_secret {
            return secret::submit(situation, ui, input, typed);
        }
        let given = if typed.trim().is_empty() {
            GivenAnswer::Withdrawn
        } else {
            GivenAnswer::Text(typed.trim().to_owned())
        };
        ui.send_and_wait(Command::Answer { input, given });
    }

    fn on_cancelled(&self, ui: &mut UiState) {
        if self.is_secret {
            secret::postpone(ui, self.input.clone());
        }
    }
}
