//! The keys on the instructions of a step: copying one block of code, and reading to the end before confirming.

use crate::{
    content::model::{self, PageItem},
    keys::{handlers::Situation, selection::selected_item},
    ui_state::UiState,
};
use runbook::{
    markdown,
    model::{HostName, Step, Target},
};
use session::{State, StepStatus};
use text::compose::only_if;

/// The blocks of code in the order of the page. A step without `instructions` has none.
pub fn code_blocks(state: &State, model: &Step, host: Option<&HostName>) -> Vec<String> {
    let groups = model
        .instructions
        .iter()
        .flat_map(|_| model::manual_commands(state, &model.id, host));
    let blocks: Vec<_> = groups
        .flat_map(|(text, _)| markdown::parse(&text))
        .collect();
    markdown::code_blocks(&blocks).map(str::to_owned).collect()
}

/// True if the current step has instructions whose end is below the screen, and has never been on it.
pub fn has_unread(state: &State, ui: &UiState) -> bool {
    ui.shown_step(state).is_some_and(|(step, model)| {
        step.status == StepStatus::Ready
            && model.is_manual()
            && model.instructions.is_some()
            && ui.read_step.as_ref() != Some(&step.id)
    })
}

/// Turns the page if there is more to read, and returns true then.
pub fn read_on(situation: Situation<'_>, ui: &mut UiState) -> bool {
    let has_more = has_unread(situation.state, ui);
    if has_more {
        crate::keys::selection::scroll(situation, ui, crate::keys::keymap::Intent::PageDown);
    }
    has_more
}

/// Handles `y` on the page of a step.
pub fn copy(situation: Situation<'_>, ui: &mut UiState) {
    let state = situation.state;
    let Some((step, model)) = ui.shown_step(state) else {
        return;
    };
    let hosts = model::step_hosts(state, step, model);
    let Some(host) = ui.chosen_host().or(hosts.first()).cloned() else {
        return;
    };
    if !model.actions.is_empty() {
        return ui.copy(model::host_commands(state, model, &host).join("\n"));
    }
    if !model.by_hand.0.is_empty()
        && let Some((commands, hosts)) = model::manual_commands(state, &step.id, ui.chosen_host())
            .into_iter()
            .next()
    {
        ui.copy(commands);
        return ui.show_message(&format!(
            "copied to the clipboard{}",
            only_if(
                model.on != Target::Local,
                format!(", for {}", model::host_list(&hosts))
            )
        ));
    }
    let blocks = code_blocks(state, model, None);
    let Some((index, code)) =
        visible_code(situation, ui).and_then(|index| Some((index, blocks.get(index)?)))
    else {
        return ui.show_message(if blocks.is_empty() {
            "this step has no block of code"
        } else {
            "no code is on the screen: Tab goes to it"
        });
    };
    ui.copy(code.clone());
    (ui.selected, ui.follow_selected) = (Some(PageItem::Code(index)), false);
    let hint = if has_unread(state, ui) {
        "; read on before you run it"
    } else {
        only_if(blocks.len() > 1, "; Tab selects another")
    };
    ui.show_message(&format!(
        "copied code {} of {}{hint}",
        index + 1,
        blocks.len()
    ));
}

/// The selected block if it is on the screen, or else the first one there.
pub fn visible_code(situation: Situation<'_>, ui: &UiState) -> Option<usize> {
    let (layout, selected) = (&ui.layout, selected_item(situation, ui));
    let visible = layout
        .item_lines
        .iter()
        .filter_map(|(first, last, item)| match item {
            PageItem::Code(index)
                if *last >= layout.page_scroll
                    && *first < layout.page_scroll + layout.page_height =>
            {
                Some(*index)
            }
            // The next frame scrolls to it.
            PageItem::Code(index) if ui.follow_selected && selected.as_ref() == Some(item) => {
                Some(*index)
            }
            _ => None,
        });
    visible.min_by_key(|index| selected != Some(PageItem::Code(*index)))
}
