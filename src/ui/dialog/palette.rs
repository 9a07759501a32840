//! Finds a command by its name.

use super::{DialogContent, DialogFooter, DialogHeight, DialogOptions};
use crate::{
    content::{messages, model::PageItem},
    drawing::{doc::Doc, theme::TextRole},
    keys::{
        available_keys::is_available,
        editor::Editor,
        handlers::{self, Situation},
        keymap::{self, Binding},
        selection,
    },
    ui_state::{UiState, page_context},
    view::Scene,
};

/// Fixed height, so that the list does not move while the engineer types.
const HEIGHT: u16 = 14;

#[derive(Clone)]
pub struct Palette {
    /// The commands that were useful when the dialog opened. The list stays the same while it is open.
    offered: Vec<&'static Binding>,
    editor: Editor,
    selected: usize,
}

impl Palette {
    /// Lists the commands that are useful now.
    pub fn new(situation: Situation<'_>, ui: &UiState) -> Self {
        let selected = selection::selected_item(situation, ui);
        let all = keymap::bindings(page_context(situation.state));
        Self {
            offered: all
                .filter(|binding| is_available(situation, ui, selected.as_ref(), binding.intent))
                .collect(),
            editor: Editor::default(),
            selected: 0,
        }
    }

    /// The commands whose names contain the typed letters in this order.
    fn matches(&self) -> Vec<&'static Binding> {
        let typed = self.editor.text();
        let mut matches = self.offered.clone();
        matches.retain(|binding| is_subsequence(&typed, binding.label));
        matches.sort_by_key(|binding| !binding.label.starts_with(&typed));
        matches
    }
}

/// True if `text` contains the letters of `wanted` in this order.
fn is_subsequence(query: &str, text: &str) -> bool {
    let mut letters = text.chars().flat_map(char::to_lowercase);
    query
        .chars()
        .flat_map(char::to_lowercase)
        .filter(|letter| !letter.is_whitespace())
        .all(|letter| letters.any(|candidate| candidate == letter))
}

impl DialogContent for Palette {
    fn options(&self) -> DialogOptions {
        DialogOptions {
            height: DialogHeight::Lines(HEIGHT),
            delays_steps: false,
            has_fields: true,
            ..DialogOptions::typing("do it")
        }
    }

    fn show(&self, _: Scene<'_>, doc: &mut Doc) -> String {
        let matches = self.matches();
        let selected = self.selected.min(matches.len().saturating_sub(1));
        *doc = Doc::with_selection(doc.theme, doc.width, Some(PageItem::ListEntry(selected)));
        for (index, binding) in matches.iter().enumerate() {
            let label = format!("{:<16}{:<10}", binding.label, binding.key_name());
            doc.item(
                PageItem::ListEntry(index),
                TextRole::Strong,
                &label,
                TextRole::Dim,
                binding.help,
            );
        }
        if matches.is_empty() {
            doc.text(TextRole::Warn, "no such command at this moment");
        }
        "Commands".to_owned()
    }

    fn show_fields(&self, _: Scene<'_>, footer: &mut DialogFooter) {
        footer.field("> ", &self.editor, true);
    }

    fn editor(&mut self) -> Option<&mut Editor> {
        Some(&mut self.editor)
    }

    fn next_field(&mut self, _: &session::State) {
        let last = self.matches().len().saturating_sub(1);
        self.selected = (self.selected + 1).min(last);
    }

    fn list_selection(&mut self, _: Situation<'_>) -> Option<(&mut usize, usize)> {
        let count = self.matches().len();
        Some((&mut self.selected, count))
    }

    /// Executes the selected command.
    fn submit(&self, situation: Situation<'_>, ui: &mut UiState) {
        ui.dialog = None;
        let matches = self.matches();
        let Some(binding) = matches.get(self.selected).or(matches.last()) else {
            return;
        };
        let selected = selection::selected_item(situation, ui);
        if !is_available(situation, ui, selected.as_ref(), binding.intent) {
            // The situation has changed since the list was opened.
            return ui.show_message(&messages::not_available(binding.label));
        }
        handlers::handle_intent(situation, ui, binding.intent);
    }
}
