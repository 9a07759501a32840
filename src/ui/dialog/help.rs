//! Shows all keys of the keymap by topic. Keys of tables, output and dialogs come last.

use super::{DialogContent, DialogOptions};
use crate::{
    doc::Doc,
    keymap::{self, Binding, HelpSection},
    theme::TextRole,
    view::Scene,
};

/// Width of the column with the keys.
const KEYS_WIDTH: usize = 12;

#[derive(Clone)]
pub struct Help;

impl DialogContent for Help {
    fn options(&self) -> DialogOptions {
        DialogOptions {
            delays_steps: false,
            ..DialogOptions::FULL_SCREEN
        }
    }

    fn show(&self, _: Scene<'_>, doc: &mut Doc) -> String {
        let (on_pages, elsewhere): (Vec<&Binding>, Vec<&Binding>) = keymap::BINDINGS
            .iter()
            .partition(|binding| binding.contexts.iter().any(|context| context.is_page()));
        for section in HelpSection::ALL {
            doc.gap();
            doc.text(TextRole::Strong, section.title());
            for binding in &on_pages {
                if binding.intent.section() == *section {
                    show_keys(doc, binding);
                }
            }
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
