//! Shows the keys of the page first, then the others by topic. The list of commands has those that few people need.

use super::{DialogContent, DialogOptions};
use crate::{
    content::model::PageItem,
    drawing::{doc::Doc, theme::TextRole},
    keys::{
        available_keys::is_available,
        handlers::Situation,
        keymap::{self, Binding, HelpSection, Intent},
        selection::selected_item,
    },
    ui_state::UiState,
    view::Scene,
};

/// Width of the column with the keys.
const KEYS_WIDTH: usize = 12;

#[derive(Clone)]
pub struct Help {
    here: Vec<&'static Binding>,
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
            _ if intent.section() == HelpSection::Screen || RARE.contains(&intent) => false,
            _ => {
                !context.is_page()
                    || intent.section() != HelpSection::Move
                        && is_available(situation, ui, selected.as_ref(), intent)
            }
        };
        Self {
            here: keymap::bindings(context)
                .filter(|binding| is_useful(binding.intent))
                .collect(),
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
        doc.text(TextRole::Strong, "On this page");
        for binding in &self.here {
            show_keys(doc, binding);
        }
        let is_listed = |binding: &Binding| {
            RARE.contains(&binding.intent)
                || self.here.iter().any(|shown| shown.help == binding.help)
        };
        let (on_pages, elsewhere): (Vec<&Binding>, Vec<&Binding>) = keymap::BINDINGS
            .iter()
            .filter(|binding| !is_listed(binding))
            .partition(|binding| binding.contexts.iter().any(|context| context.is_page()));
        for section in HelpSection::ALL {
            let mut bindings = on_pages
                .iter()
                .filter(|binding| binding.intent.section() == *section)
                .peekable();
            if bindings.peek().is_some() {
                doc.gap();
                doc.text(TextRole::Strong, section.title());
            }
            bindings.for_each(|binding| show_keys(doc, binding));
        }
        doc.gap();
        doc.text(TextRole::Strong, "In tables, output and dialogs");
        for binding in elsewhere {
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
