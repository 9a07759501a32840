//! Asks for a text to search for in the output.

use super::{DialogContent, DialogFooter, DialogOptions};
use crate::{
    drawing::{doc::Doc, theme::TextRole},
    keys::{editor::Editor, handlers::Situation, keymap::Intent, output_search},
    ui_state::UiState,
    view::Scene,
};

#[derive(Clone, Default)]
pub struct Search {
    editor: Editor,
}

impl DialogContent for Search {
    fn options(&self) -> DialogOptions {
        DialogOptions {
            delays_steps: false,
            ..DialogOptions::typing("search")
        }
    }

    fn show(&self, _: Scene<'_>, doc: &mut Doc) -> String {
        doc.text(
            TextRole::Dim,
            "The search goes up from the newest line; N goes further up, n down again.",
        );
        "Search the output".to_owned()
    }

    fn show_fields(&self, _: Scene<'_>, footer: &mut DialogFooter) {
        footer.field("> ", &self.editor, true);
    }

    fn editor(&mut self) -> Option<&mut Editor> {
        Some(&mut self.editor)
    }

    fn submit(&self, situation: Situation<'_>, ui: &mut UiState) {
        ui.dialog = None;
        ui.query = self.editor.text();
        output_search::find_match(situation, ui, Intent::PreviousMatch);
    }

    fn on_cancelled(&self, ui: &mut UiState) {
        ui.query.clear();
    }
}
