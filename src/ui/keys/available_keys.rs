//! Decides which commands the bottom line and the list of commands show.

use crate::{
    content::{
        evidence_files,
        model::{self, PageItem},
        pending_decision, resume,
    },
    flows::{exclusion, go_back},
    keys::{
        handlers::Situation,
        keymap::{Intent, IntentGroup, KeyContext},
        secret,
        step_keys::{failed_checks, has_unknowns},
    },
    ui_state::{UiState, page_context},
};
use runbook::model::StepId;
use session::{RowStatus, StepDisplayStatus, StepStatus, display_status};

/// True if a command does something at this moment.
pub fn is_available(
    situation: Situation<'_>,
    ui: &UiState,
    selected: Option<&PageItem>,
    intent: Intent,
) -> bool {
    let state = situation.state;
    if resume::is_checking(situation, ui) {
        return intent.needs_no_page();
    }
    if intent == Intent::TakeOver {
        return *situation.health == engine::WriteAccess::Vacant;
    }
    let acts = matches!(intent.group(), IntentGroup::Continue | IntentGroup::Trouble)
        || matches!(
            intent,
            Intent::Abandon | Intent::GoBack | Intent::Pause | Intent::Note
        );
    if acts && !situation.is_writing() {
        return false;
    }
    let pause = pending_decision::lesson_id(state, ui).or(resume::question_id(situation, ui));
    if acts && pause.is_some() {
        return matches!(intent, Intent::Activate | Intent::Abandon);
    }
    if intent == Intent::Note && secret::may_be_typed(state) {
        return false;
    }
    let Some((step, model)) = ui.shown_step(state) else {
        return matches!(
            intent,
            Intent::Help | Intent::Leave | Intent::Note | Intent::Palette | Intent::Run
        );
    };
    if let Some(is_available) = on_short_page(situation, ui, &step.id, intent) {
        return is_available;
    }
    let context = page_context(state);
    let in_steps = context == KeyContext::Running;
    let is_current = in_steps && state.is_current(&step.id);
    let condition = display_status(state, step, situation.now);
    let asks_again = step.needs_phrase_again()
        && matches!(
            condition,
            StepDisplayStatus::Failed | StepDisplayStatus::Blocked
        );
    let can_run_again = step.is_unconfirmed(model) || asks_again;
    let on_host = selected.and_then(PageItem::host).is_some();
    let mut rows = step.rows.iter();
    match intent {
        Intent::ToggleDetails => is_current && pending_decision::has_decisions(state),
        Intent::Activate => {
            context == KeyContext::Plan
                || ui.debrief.is_some()
                || crate::keys::step_keys::enter_runs_step(situation, ui)
                || crate::flows::instructions::has_unread(state, ui)
                || on_host
                || is_current && matches!(selected, Some(PageItem::Question(_)))
        }
        // Not on the first page: Enter does the same there.
        Intent::Run => is_current && (step.status == StepStatus::Ready || can_run_again),
        Intent::Acknowledge => match selected {
            Some(PageItem::Consequences) => !state.runbook().consequences.is_empty(),
            Some(PageItem::ChecklistItem(_)) => is_current,
            _ => false,
        },
        Intent::ResolveDoubt => {
            is_current && rows.any(|row| matches!(row.status, RowStatus::InDoubt { .. }))
        }
        Intent::Retry if model.actions.is_empty() => {
            is_current && condition == StepDisplayStatus::Blocked
        }
        Intent::Retry => {
            is_current
                && !can_run_again
                && rows.any(|row| model::is_stopped(row) || model::checks_started(row).is_some())
        }
        Intent::Override => {
            is_current
                && (!failed_checks(situation, &step.id).is_empty() || has_unknowns(state, &step.id))
        }
        Intent::AskColleague => state.favours().next().is_some(),
        Intent::RunBlock => is_current && state.offers_block(),
        Intent::TakeOffer => state.open_offer().is_some(),
        Intent::Owners => !crate::dialog::owner_messages(state).is_empty(),
        Intent::ByHand => in_steps && !step.is_closed(),
        Intent::Skip => is_current && model.may_skip,
        Intent::SkipSection => is_current && !state.skippable_sections().is_empty(),
        Intent::Copy
            if model.actions.is_empty()
                && model.by_hand.0.is_empty()
                && crate::flows::instructions::code_blocks(state, model, None).is_empty() =>
        {
            false
        }
        Intent::ExcludeHost => exclusion::is_available(situation, ui),
        Intent::GoBack => go_back::can_go_back(state, ui),
        Intent::SelectExit => false,
        Intent::Drift => model::has_drifted(state),
        Intent::Copy => in_steps || context == KeyContext::Over && ui.viewing.is_some(),
        Intent::NextRow => selected.is_some(),
        Intent::Preview => !step.is_closed() && !model::is_read_only(model),
        Intent::Evidence => on_host,
        Intent::CurrentStep => ui.viewing.is_some(),
        Intent::UndoList => {
            !state.undo.is_empty()
                || state.step_that_left_stopped().is_some()
                || !state.irreversible_changes().is_empty()
        }
        Intent::Search | Intent::Output => !situation.output.is_empty(),
        Intent::OpenTable => evidence_files::has_any_table(state),
        Intent::Pause | Intent::ReloadInventory | Intent::Abandon => in_steps,
        _ => true,
    }
}

/// The pages of a decision and of the progress differ from the page of the step. `None` if they do not for this command.
fn on_short_page(
    situation: Situation<'_>,
    ui: &UiState,
    step: &StepId,
    intent: Intent,
) -> Option<bool> {
    let state = situation.state;
    if let Some(pending) = pending_decision::pending_decision(situation, ui) {
        match intent {
            Intent::Activate | Intent::ToggleDetails => return Some(true),
            Intent::Evidence => return Some(pending.has_evidence()),
            Intent::SelectExit => return Some(pending.exit(state).is_some()),
            // Enter does the same there.
            Intent::Run | Intent::NextRow | Intent::Copy => return Some(false),
            _ => {}
        }
    } else if pending_decision::shows_progress(situation, ui) {
        match intent {
            // The page already reports a host that has returned.
            Intent::ExcludeHost if state.running_excluded_host().is_some() => {}
            Intent::Override if has_unknowns(state, step) => {}
            Intent::Activate
            | Intent::Acknowledge
            | Intent::Retry
            | Intent::Override
            | Intent::ByHand
            | Intent::ExcludeHost
            | Intent::Copy
            | Intent::NextRow
            | Intent::Preview
            | Intent::OpenTable
            | Intent::Evidence => return Some(false),
            _ => {}
        }
    }
    None
}
