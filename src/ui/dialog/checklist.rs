//! The checklist as a list: Enter opens the steps of an item.

use super::{DialogContent, DialogOptions};
use crate::{
    content::{
        checklist::{Item, sections},
        model::PageItem,
    },
    drawing::{doc::Doc, theme::TextRole},
    keys::{
        handlers::{self, Situation},
        keymap::KeyContext,
    },
    ui_state::UiState,
    view::{Scene, item_mark},
};
use text::compose::only_if;

#[derive(Clone)]
pub struct Checklist {
    selected: usize,
}

fn items(situation: Situation<'_>) -> impl Iterator<Item = Item<'_>> {
    sections(situation.state, situation.now)
        .into_iter()
        .flat_map(|section| section.items)
}

impl Checklist {
    pub fn new(situation: Situation<'_>) -> Self {
        Self {
            selected: items(situation)
                .position(|item| item.is_current)
                .unwrap_or(0),
        }
    }
}

impl DialogContent for Checklist {
    fn options(&self) -> DialogOptions {
        DialogOptions {
            context: KeyContext::Choose,
            submit_label: "show its steps",
            delays_steps: false,
            ..DialogOptions::FULL_SCREEN
        }
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        *doc = Doc::with_selection(
            doc.theme,
            doc.width,
            Some(PageItem::ListEntry(self.selected)),
        );
        for section in sections(scene.state(), scene.situation.now) {
            doc.text(TextRole::Strong, &section.heading());
            for item in section.items {
                let (symbol, role) = item_mark(doc.theme, &item);
                let time = item.took_ms.map_or_default(text::words::clock);
                let line = format!(
                    "{:<28} {time:<5}  {}",
                    item.title,
                    only_if(item.has_no_undo, "NO UNDO")
                );
                doc.item(
                    PageItem::ListEntry(doc.items.len()),
                    role,
                    &format!("{symbol} "),
                    TextRole::Plain,
                    line.trim_end(),
                );
            }
        }
        "Checklist".to_owned()
    }

    fn list_selection(&mut self, situation: Situation<'_>) -> Option<(&mut usize, usize)> {
        Some((&mut self.selected, items(situation).count()))
    }

    fn submit(&self, situation: Situation<'_>, ui: &mut UiState) {
        ui.dialog = None;
        if let Some(item) = items(situation).nth(self.selected)
            && situation.state.lifecycle != session::SessionLifecycle::Opening
        {
            handlers::show_step(situation.state, ui, item.step);
            ui.shows_details = item.is_current;
        }
    }
}
