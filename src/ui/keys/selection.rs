//! The selected item, and scrolling. Until the engineer selects something, the first item that needs attention is
//! selected.

use crate::{
    content::{
        model::{self, PageItem},
        pending_decision::{self, PendingDecision},
    },
    keys::{handlers::Situation, keymap::Intent, secret},
    ui_state::UiState,
};
use session::{RenderContext, SessionLifecycle, State, row_gates};

/// Everything on the page that can be selected, in the order of the page.
fn selectable_items(situation: Situation<'_>, ui: &UiState) -> Vec<PageItem> {
    let state = situation.state;
    if state.lifecycle == SessionLifecycle::Opening {
        let runbook = state.runbook();
        let consequences =
            (model::has_start_item(state).then_some(PageItem::Consequences)).into_iter();
        let inputs = runbook.inputs.iter().filter(|input| state.is_asked(input));
        return consequences
            .chain(inputs.map(|input| PageItem::Question(input.id.clone())))
            .collect();
    }
    // The last page has nothing to select.
    let Some((step, model)) = ui
        .shown_step(state)
        .filter(|_| !state.is_over() || ui.viewing.is_some())
    else {
        return Vec::new();
    };
    let mut questions: Vec<_> = state
        .checklist(model)
        .map(|item| PageItem::ChecklistItem(item.id.clone()))
        .collect();
    if let Some(pending) = pending_decision::pending_decision(situation, ui) {
        return [questions, decision_items(state, pending)].concat();
    }
    questions.extend(
        state
            .questions_of(model)
            .map(|input| PageItem::Question(input.id.clone())),
    );
    if model.actions.is_empty() {
        questions.splice(
            ..0,
            (0..crate::flows::instructions::code_blocks(state, model, None).len())
                .map(PageItem::Code),
        );
    }
    // Its page has no line for this machine.
    if model.instructions.is_some() && model::has_no_host(model) {
        return questions;
    }
    let mut rows = Vec::new();
    for host in model::hosts_in_page_order(state, step, model, situation.now) {
        rows.push(PageItem::Row(host.clone()));
        let gates = step.row(&host).map_or(0, |row| row.gates.len());
        rows.extend((0..gates).map(|gate| PageItem::Gate(host.clone(), gate)));
    }
    if model::shows_rows_first(step) {
        rows.extend(questions);
        rows
    } else {
        questions.extend(rows);
        questions
    }
}

/// The numbered items of a decision: the offered answers, and the offer to correct a finding.
pub fn decision_items(state: &State, pending: PendingDecision<'_>) -> Vec<PageItem> {
    let Some((input, offers)) = pending_decision::question_with_offers(state, pending.model) else {
        return Vec::new();
    };
    let settings = crate::content::decision::settings(state, pending).into_iter();
    offers
        .iter()
        .map(|offer| offer.item(input))
        .chain(settings.map(|setting| setting.item))
        .collect()
}

/// The selected item, or the first one that needs attention.
pub fn selected_item(situation: Situation<'_>, ui: &UiState) -> Option<PageItem> {
    let items = selectable_items(situation, ui);
    if let Some(chosen) = ui.selected.as_ref().filter(|item| items.contains(item)) {
        return Some(chosen.clone());
    }
    // Typed letters go into a selected secret, so skip secrets that the engineer has left for later.
    let open = items.iter().find(|item| {
        needs_attention(situation, ui, item)
            && !matches!(item, PageItem::Question(id) if ui.secrets_postponed.contains(id))
    });
    if open.is_some() || pending_decision::is_undecided(situation, ui) {
        return open.cloned();
    }
    // If the questions need no answer, Enter has to go on with the step.
    let is_optional = |id| model::input(situation.state, id).is_some_and(|input| input.optional);
    if let Some(PageItem::Question(id)) = items.first()
        && is_optional(id)
        && let Some(row) = items.iter().find(|item| item.host().is_some())
    {
        return Some(row.clone());
    }
    items.into_iter().find(
        |item| !matches!(item, PageItem::Question(id) if secret::is_secret(situation.state, id)),
    )
}

/// True if an item still needs attention.
fn needs_attention(situation: Situation<'_>, ui: &UiState, item: &PageItem) -> bool {
    let state = situation.state;
    let Some((step, model)) = ui.shown_step(state) else {
        return false;
    };
    match item {
        PageItem::Consequences => state.acknowledged.len() < state.runbook().consequences.len(),
        PageItem::ChecklistItem(id) => !step.is_closed() && !step.ticked.contains(id),
        PageItem::Question(id) => model::input(state, id).is_some_and(|input| {
            pending_decision::must_be_answered(state, input)
                && RenderContext::local(state).proposed_answer(input).is_none()
        }),
        // The proposed answer is selected first.
        PageItem::Offer(id, value) => {
            model::input(state, id)
                .and_then(|input| pending_decision::proposed_answer(state, input))
                .as_ref()
                == Some(value)
        }
        PageItem::Correction(_) | PageItem::ListEntry(_) | PageItem::Code(_) => false,
        PageItem::Row(host) => step.row(host).is_some_and(model::is_stopped),
        PageItem::Gate(host, gate) => step.row(host).is_some_and(|row| {
            model::checks_started(row).is_some()
                && row_gates(model, row, situation.now)
                    .get(*gate)
                    .is_some_and(|view| view.overdue && !view.has_passed)
        }),
    }
}

/// Selects the next or the previous item.
pub fn move_selection(situation: Situation<'_>, ui: &mut UiState, intent: Intent) {
    let items = selectable_items(situation, ui);
    let current = selected_item(situation, ui);
    match intent {
        Intent::NextRow | Intent::PreviousRow => cycle_rows(ui, items, current.as_ref(), intent),
        _ => step_by_line(ui, &items, current.as_ref(), intent == Intent::NextItem),
    }
}

/// Selects the next host or question, and the first one after the last.
fn cycle_rows(
    ui: &mut UiState,
    mut items: Vec<PageItem>,
    current: Option<&PageItem>,
    intent: Intent,
) {
    items.retain(|item| !matches!(item, PageItem::Gate(..) | PageItem::Consequences));
    let host = current.and_then(PageItem::host);
    let index = items.iter().position(|item| Some(item) == current);
    let index = index.or_else(|| {
        items
            .iter()
            .position(|item| item.host().is_some() && item.host() == host)
    });
    let last = items.len().saturating_sub(1);
    let next = match index {
        None => 0,
        Some(index) if intent == Intent::NextRow => (index + 1) % items.len(),
        Some(index) => index.checked_sub(1).unwrap_or(last),
    };
    ui.select(items.get(next).cloned());
}

/// The first and last line of an item.
fn line_range(ui: &UiState, item: &PageItem) -> Option<(usize, usize)> {
    let mut places = ui.layout.item_lines.iter();
    let (from, to, _) = places.find(|(_, _, candidate)| candidate == item)?;
    Some((*from, *to))
}

/// Selects the next item if it is visible. Otherwise scrolls by a line, so that no text is skipped unread.
fn step_by_line(ui: &mut UiState, items: &[PageItem], current: Option<&PageItem>, down: bool) {
    let height = ui.layout.page_height;
    let start_max = ui.layout.page_lines.saturating_sub(height);
    let start = ui.scroll.min(start_max);
    let end = start + height;
    let index = current.and_then(|current| items.iter().position(|item| item == current));
    // Scroll to the end of a long selected item first.
    let selected = current.and_then(|current| line_range(ui, current));
    let is_cut_off = selected.is_some_and(|(from, to)| {
        if down {
            from < end && to >= end
        } else {
            to >= start && from < start
        }
    });
    let next = match index {
        Some(index) if down => items
            .iter()
            .skip(index + 1)
            .find(|item| line_range(ui, item).is_none_or(|(from, _)| from >= start)),
        Some(index) => items
            .iter()
            .take(index)
            .rfind(|item| line_range(ui, item).is_none_or(|(_, to)| to < end)),
        None => items.first(),
    };
    if !is_cut_off
        && next.is_some_and(|item| {
            line_range(ui, item).is_none_or(|(from, to)| from < end && to >= start)
        })
    {
        return ui.select(next.cloned());
    }
    ui.selected = current.cloned();
    ui.scroll = if down {
        start_max.min(start + 1)
    } else {
        start.saturating_sub(1)
    };
    ui.follow_selected = false;
}

/// Scrolls the page. If the page shows part of a long list of answers, this moves through the list.
pub fn scroll(situation: Situation<'_>, ui: &mut UiState, intent: Intent) {
    if ui.layout.page_lines <= ui.layout.page_height
        && let Some(answer) = page_through_answers(situation, ui, intent)
    {
        return ui.select(Some(answer));
    }
    ui.follow_selected = false;
    ui.scroll = intent
        .move_position(ui.scroll, ui.layout.page_height.saturating_sub(1))
        .unwrap_or(0);
}

/// The answer one screen further in a list that does not fit.
fn page_through_answers(
    situation: Situation<'_>,
    ui: &UiState,
    intent: Intent,
) -> Option<PageItem> {
    let mut answers = selectable_items(situation, ui);
    answers.retain(|item| matches!(item, PageItem::Offer(..)));
    let visible = ui
        .layout
        .item_lines
        .iter()
        .filter(|(_, _, item)| matches!(item, PageItem::Offer(..)))
        .count();
    let current = selected_item(situation, ui)?;
    let index = answers
        .iter()
        .position(|item| *item == current)
        .filter(|_| visible < answers.len())?;
    let last = answers.len() - 1;
    let target = match intent {
        Intent::PageDown => (index + visible).min(last),
        Intent::PageUp => index.saturating_sub(visible),
        Intent::Bottom => last,
        _ => 0,
    };
    answers.into_iter().nth(target)
}
