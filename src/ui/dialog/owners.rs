//! A message for each owner, ready to paste. Any action can write them, as its output `messages`.

use super::{DialogContent, DialogOptions};
use crate::{
    content::model::PageItem,
    drawing::{
        compose::non_empty,
        doc::Doc,
        theme::{TextRole, Theme},
    },
    keys::{handlers::Situation, keymap::KeyContext},
    pane::Tab,
    ui_state::UiState,
    view::Scene,
};
use session::{
    State,
    shared_outputs::{Message, Messages},
};
use text::compose::JoinExt;

const NONE: &str = "no step has written messages to owners";

/// Recipients and texts, from the last step that has such an output.
pub fn owner_messages(state: &State) -> Vec<Message> {
    // They would announce a restore that has not happened.
    if matches!(
        state.end_reason(),
        Some(session::EndReason::Abandoned { .. })
    ) && state.passed_point_of_no_return().is_none()
    {
        return Vec::new();
    }
    let lists = state
        .all_results()
        .filter_map(|found: Messages| found.messages);
    let mut last = lists.last().unwrap_or_default();
    last.retain(|message| !message.to.is_empty() && !message.text.is_empty());
    last
}

fn describe_file(state: &State) -> Option<String> {
    let path = crate::report::status::Losses::new(state)
        .predicted()?
        .loss
        .messages_file()?;
    Some(format!("All messages are in {path}"))
}

/// All of them, for line mode.
pub fn messages_text(state: &State) -> String {
    let all = owner_messages(state)
        .into_iter()
        .map(|Message { to, text }| Theme::PLAIN_TEXT.clean(&format!("To {to}:\n{text}")));
    non_empty(&all.chain(describe_file(state)).joined("\n\n"))
        .unwrap_or(NONE)
        .to_owned()
}

#[derive(Clone)]
pub struct OwnerMessages {
    selected: usize,
}

impl OwnerMessages {
    pub fn open(state: &State, ui: &mut UiState) {
        if owner_messages(state).is_empty() {
            ui.show_message(NONE);
        } else {
            ui.open_dialog(Self { selected: 0 });
        }
    }
}

impl DialogContent for OwnerMessages {
    fn tab(&self) -> Option<Tab> {
        Some(Tab::Affected)
    }

    fn options(&self) -> DialogOptions {
        DialogOptions {
            context: KeyContext::Choose,
            submit_label: "copy this message",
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
        let losses = crate::report::status::Losses::new(scene.state());
        if losses.facts().is_as_predicted == Some(false) {
            doc.text(
                TextRole::Warn,
                "These messages come from the prediction. The result differs: see the report.",
            );
        }
        if let Some(file) = describe_file(scene.state()) {
            doc.text(TextRole::Dim, &file);
            doc.gap();
        }
        for (index, Message { to, text }) in owner_messages(scene.state()).iter().enumerate() {
            doc.item(
                PageItem::ListEntry(index),
                TextRole::Dim,
                "To ",
                TextRole::Strong,
                to,
            );
            doc.text(TextRole::Plain, text);
            if index == self.selected {
                doc.selected_lines = doc.selected_lines.map(|(first, _)| (first, doc.len() - 1));
            }
            doc.gap();
        }
        "A message for each owner".to_owned()
    }

    fn list_selection(&mut self, situation: Situation<'_>) -> Option<(&mut usize, usize)> {
        Some((&mut self.selected, owner_messages(situation.state).len()))
    }

    fn submit(&self, situation: Situation<'_>, ui: &mut UiState) {
        if let Some(Message { text, .. }) = owner_messages(situation.state).get(self.selected) {
            ui.copy(Theme::PLAIN_TEXT.clean(text));
        }
    }
}
