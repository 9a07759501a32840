//! Decides which commands the bottom line and the list of commands show.

use super::{
    act::Situation,
    back, evidence_files, hosts,
    keymap::{Context, Intent},
    model::{self, Item},
    on_step::failed_checks,
    pending_decision, secret,
    ui_state::{UiState, page_context},
};
use session::{RowStatus, StepCondition, StepStatus, step_condition};

/// True if a command does something at this moment.
pub fn is_useful(
    situation: Situation<'_>,
    ui: &UiState,
    selected: Option<&Item>,
    meant: Intent,
) -> bool {
    let state = situation.state;
    if meant == Intent::Note && secret::may_be_typed(state) {
        return false;
    }
    let Some((step, model)) = ui.shown_step(state) else {
        return matches!(
            meant,
            Intent::Help | Intent::Leave | Intent::Note | Intent::Palette | Intent::Run
        );
    };
    // The pages of a decision and of the progress differ from the page of the step.
    if let Some(pending) = pending_decision::pending_decision(situation, ui) {
        match meant {
            Intent::Act | Intent::Explain => return true,
            Intent::Evidence => return pending.has_evidence(),
            // Enter does the same there.
            Intent::Run | Intent::NextRow | Intent::Copy => return false,
            _ => {}
        }
    } else if pending_decision::shows_progress(situation, ui) {
        match meant {
            // The page already tells about a host that is back.
            Intent::ExcludeHost if state.runs_again().is_some() => {}
            Intent::Act
            | Intent::Retry
            | Intent::Override
            | Intent::ByHand
            | Intent::ExcludeHost
            | Intent::Copy
            | Intent::NextRow
            | Intent::Preview
            | Intent::OpenTable
            | Intent::Evidence => return false,
            _ => {}
        }
    }
    let context = page_context(state);
    let walks = context == Context::Walk;
    let current = walks && state.has_its_turn(&step.id);
    let condition = step_condition(state, step, situation.now);
    let again =
        step.asks_again() && matches!(condition, StepCondition::Failed | StepCondition::Blocked);
    let claimed = step.is_only_claimed(model) || again;
    let on_host = selected.and_then(Item::host).is_some();
    let mut rows = step.rows.iter();
    match meant {
        Intent::Explain => current && pending_decision::has_decisions(state),
        Intent::Act => {
            context == Context::Plan || on_host || current && matches!(selected, Some(Item::Ask(_)))
        }
        // Not on the first page: Enter does the same there.
        Intent::Run => current && (step.status == StepStatus::Ready || claimed),
        Intent::Acknowledge => match selected {
            Some(Item::Consequence(id)) => !state.acknowledged.contains(id),
            Some(Item::Check(_)) => current,
            _ => false,
        },
        Intent::ResolveDoubt => {
            current && rows.any(|row| matches!(row.status, RowStatus::InDoubt { .. }))
        }
        Intent::Retry if model.actions.is_empty() => current && condition == StepCondition::Blocked,
        Intent::Retry => {
            current
                && !claimed
                && rows.any(|row| model::is_stopped(row) || model::checks_since(row).is_some())
        }
        Intent::Override => current && !failed_checks(situation, &step.id).is_empty(),
        Intent::ByHand => walks && !step.is_closed(),
        Intent::Skip => current && model.may_skip,
        Intent::ExcludeHost => hosts::is_useful(situation, ui),
        Intent::GoBack => back::is_useful(state, ui),
        Intent::Drift => model::has_drifted(state),
        Intent::Copy => walks || context == Context::Over && ui.viewing.is_some(),
        Intent::NextRow => selected.is_some(),
        Intent::Preview => !step.is_closed() && !model::only_looks(model),
        Intent::Evidence => on_host,
        Intent::CurrentStep => ui.viewing.is_some(),
        Intent::UndoList => {
            !state.undo.is_empty() || state.left_stopped().is_some() || !state.stays().is_empty()
        }
        Intent::Search | Intent::Output => !situation.output.is_empty(),
        Intent::OpenTable => evidence_files::any_table(state),
        Intent::Hold | Intent::NewInventory | Intent::Abandon => walks,
        _ => true,
    }
}
