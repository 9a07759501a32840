//! The selected item, and scrolling. Until the engineer selects something, the first item that needs attention is
//! selected.

use super::{
    correction,
    handlers::Situation,
    keymap::Intent,
    model::{self, Item},
    pending_decision::{self, PendingDecision},
    secret,
    ui_state::UiState,
};
use session::{Context, Life, State, row_gates};

/// Everything on the page that can be selected, in the order of the page.
fn items(situation: Situation<'_>, ui: &UiState) -> Vec<Item> {
    let state = situation.state;
    if state.life == Life::Opening {
        let runbook = state.runbook();
        let consequences = runbook
            .consequences
            .iter()
            .map(|item| Item::Consequence(item.id.clone()));
        let inputs = runbook.inputs.iter().filter(|input| state.is_asked(input));
        return consequences
            .chain(inputs.map(|input| Item::Ask(input.id.clone())))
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
        .map(|item| Item::Check(item.id.clone()))
        .collect();
    if let Some(pending) = pending_decision::pending_decision(situation, ui) {
        return [questions, answers(state, pending)].concat();
    }
    questions.extend(
        state
            .asked_by(model)
            .map(|input| Item::Ask(input.id.clone())),
    );
    let mut rows = Vec::new();
    for host in model::listed(state, step, model, situation.now) {
        rows.push(Item::Row(host.clone()));
        let gates = step.row(&host).map_or(0, |row| row.gates.len());
        rows.extend((0..gates).map(|gate| Item::Gate(host.clone(), gate)));
    }
    if model::rows_first(step) {
        rows.extend(questions);
        rows
    } else {
        questions.extend(rows);
        questions
    }
}

/// The numbered items of a decision: the offered answers, and the offer to correct a finding.
pub fn answers(state: &State, pending: PendingDecision<'_>) -> Vec<Item> {
    let Some((input, offers)) = pending_decision::asked(state, pending.model) else {
        return Vec::new();
    };
    let correct =
        correction::rests_on(state, pending.decision).map(|step| Item::Correct(step.id.clone()));
    offers
        .iter()
        .map(|offer| offer.item(input))
        .chain(correct)
        .collect()
}

/// The selected item, or the first one that needs attention.
pub fn selected(situation: Situation<'_>, ui: &UiState) -> Option<Item> {
    let items = items(situation, ui);
    if let Some(chosen) = ui.selected.as_ref().filter(|item| items.contains(item)) {
        return Some(chosen.clone());
    }
    // Typed letters go into a selected secret, so skip secrets that the engineer has left for later.
    let open = items.iter().find(|item| {
        is_open(situation, ui, item)
            && !matches!(item, Item::Ask(id) if ui.secrets_passed.contains(id))
    });
    if open.is_some() || pending_decision::is_undecided(situation, ui) {
        return open.cloned();
    }
    items
        .into_iter()
        .find(|item| !matches!(item, Item::Ask(id) if secret::is_secret(situation.state, id)))
}

/// True if an item still needs attention.
fn is_open(situation: Situation<'_>, ui: &UiState, item: &Item) -> bool {
    let state = situation.state;
    let Some((step, model)) = ui.shown_step(state) else {
        return false;
    };
    match item {
        Item::Consequence(id) => !state.acknowledged.contains(id),
        Item::Check(id) => !step.is_closed() && !step.ticked.contains(id),
        Item::Ask(id) => model::input(state, id)
            .is_some_and(|input| !input.optional && Context::here(state).proposed(input).is_none()),
        // The proposed answer is selected first.
        Item::Offer(id, value) => {
            model::input(state, id)
                .and_then(|input| pending_decision::proposed(state, input))
                .as_ref()
                == Some(value)
        }
        Item::Correct(_) | Item::Entry(_) => false,
        Item::Row(host) => step.row(host).is_some_and(model::is_stopped),
        Item::Gate(host, gate) => step.row(host).is_some_and(|row| {
            model::checks_since(row).is_some()
                && row_gates(model, row, situation.now)
                    .get(*gate)
                    .is_some_and(|view| view.overdue && !view.open)
        }),
    }
}

/// Selects the next or the previous item.
pub fn select(situation: Situation<'_>, ui: &mut UiState, intent: Intent) {
    let items = items(situation, ui);
    let current = selected(situation, ui);
    match intent {
        Intent::NextRow | Intent::PreviousRow => turn_row(ui, items, current.as_ref(), intent),
        _ => step_by_line(ui, &items, current.as_ref(), intent == Intent::NextItem),
    }
}

/// Selects the next host or question, and the first one after the last.
fn turn_row(ui: &mut UiState, mut items: Vec<Item>, current: Option<&Item>, intent: Intent) {
    items.retain(|item| !matches!(item, Item::Gate(..) | Item::Consequence(_)));
    let host = current.and_then(Item::host);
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
fn lines_of(ui: &UiState, item: &Item) -> Option<(usize, usize)> {
    let mut places = ui.facts.places.iter();
    let (from, to, _) = places.find(|(_, _, candidate)| candidate == item)?;
    Some((*from, *to))
}

/// Selects the next item if it is visible. Otherwise scrolls by a line, so that no text is skipped unread.
fn step_by_line(ui: &mut UiState, items: &[Item], current: Option<&Item>, down: bool) {
    let height = ui.facts.page_height;
    let start_max = ui.facts.page_lines.saturating_sub(height);
    let start = ui.scroll.min(start_max);
    let end = start + height;
    let index = current.and_then(|current| items.iter().position(|item| item == current));
    // Scroll to the end of a long selected item first.
    let selected = current.and_then(|current| lines_of(ui, current));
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
            .find(|item| lines_of(ui, item).is_none_or(|(from, _)| from >= start)),
        Some(index) => items
            .iter()
            .take(index)
            .rfind(|item| lines_of(ui, item).is_none_or(|(_, to)| to < end)),
        None => items.first(),
    };
    if !is_cut_off
        && next.is_some_and(|item| {
            lines_of(ui, item).is_none_or(|(from, to)| from < end && to >= start)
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
    if ui.facts.page_lines <= ui.facts.page_height
        && let Some(answer) = turn_list(situation, ui, intent)
    {
        return ui.select(Some(answer));
    }
    ui.follow_selected = false;
    ui.scroll = intent
        .moved(ui.scroll, ui.facts.page_height.saturating_sub(1))
        .unwrap_or(0);
}

/// The answer one screen further in a list that does not fit.
fn turn_list(situation: Situation<'_>, ui: &UiState, intent: Intent) -> Option<Item> {
    let mut answers = items(situation, ui);
    answers.retain(|item| matches!(item, Item::Offer(..)));
    let visible = ui
        .facts
        .places
        .iter()
        .filter(|(_, _, item)| matches!(item, Item::Offer(..)))
        .count();
    let current = selected(situation, ui)?;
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
