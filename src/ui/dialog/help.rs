//! Shows the keys of the page. The list of commands has the others.

use super::{DialogContent, DialogOptions};
use crate::{
    content::model::PageItem,
    drawing::{doc::Doc, theme::TextRole},
    keys::{
        available_keys::is_available,
        handlers::Situation,
        keymap::{self, Binding, Intent, IntentGroup},
        selection::selected_item,
    },
    ui_state::UiState,
    view::Scene,
};

/// Width of the column with the keys.
const KEYS_WIDTH: usize = 10;

#[derive(Clone)]
pub struct Help {
    here: Vec<&'static Binding>,
    is_behind_field: bool,
}

/// The pages offer these commands as answers.
const RARE: [Intent; 7] = [
    Intent::Run,
    Intent::Retry,
    Intent::ResolveDoubt,
    Intent::Override,
    Intent::ReloadInventory,
    Intent::Drift,
    Intent::Preview,
];

impl Help {
    pub fn new(situation: Situation<'_>, ui: &UiState) -> Self {
        let context = ui.key_context(situation.state);
        let selected = selected_item(situation, ui);
        let is_useful = |intent: Intent| match intent {
            Intent::Palette => true,
            Intent::Interrupt => false,
            Intent::SelectNumber => {
                matches!(selected, Some(PageItem::Offer(..)))
                    || situation.state.problem(situation.now).is_some()
            }
            _ if intent.group() == IntentGroup::Screen || RARE.contains(&intent) => false,
            _ => {
                !context.is_page()
                    || intent.group() != IntentGroup::Move
                        && is_available(situation, ui, selected.as_ref(), intent)
            }
        };
        Self {
            here: keymap::bindings(context)
                .filter(|binding| is_useful(binding.intent))
                .collect(),
            is_behind_field: false,
        }
    }

    /// For a page whose phrase field takes the letters.
    pub fn behind_field(self) -> Self {
        Self {
            is_behind_field: true,
            ..self
        }
    }
}

impl DialogContent for Help {
    fn options(&self) -> DialogOptions {
        DialogOptions {
            delays_steps: false,
            ..DialogOptions::FULL_SCREEN
        }
    }

    fn show(&self, _: Scene<'_>, doc: &mut Doc) -> String {
        if self.is_behind_field {
            let text =
                "Letters go into the phrase's field. Press Esc there, and then one of these keys.";
            doc.text(TextRole::Plain, text);
        }
        for binding in &self.here {
            show_keys(doc, binding);
        }
        "Keys".to_owned()
    }
}

fn show_keys(doc: &mut Doc, binding: &Binding) {
    let mut keys: Vec<String> = binding.keys.iter().map(|key| key.name()).collect();
    // A long series of keys is shown as `1 to 9`.
    if let [first, _, _, .., last] = keys.as_slice() {
        keys = vec![format!("{first} to {last}")];
    }
    let keys = format!("  {:<KEYS_WIDTH$}", keys.join(" "));
    doc.marked(TextRole::Strong, &keys, TextRole::Plain, binding.help);
}
