//! Goes back to an earlier step. The session decides whether that is possible.

use crate::{
    content::model,
    dialog::{ReasonFor, ask_reason},
    flows::correction,
    keys::{handlers::Situation, step_keys},
    ui_state::UiState,
};
use runbook::model::{Input, InputKind, Step, StepId};
use session::{RowStatus, State, StepState, last_answered_step, why_cannot_go_back};

/// The step to go back to: the earlier step on the screen, otherwise the last one with a question, because most people
/// want to change an answer.
fn target_step(state: &State, ui: &UiState) -> Option<StepId> {
    let (step, _) = ui.shown_step(state)?;
    if step.is_closed() {
        return Some(step.id.clone());
    }
    last_answered_step(state, &step.id)
}

/// The choice of the current step, if the step failed with it. Another answer may be better than another try.
pub fn failed_choice<'a>(state: &State, step: &StepState, model: &'a Step) -> Option<&'a Input> {
    let failed = step
        .rows
        .iter()
        .any(|row| matches!(row.status, RowStatus::Stopped { .. }));
    model.inputs.iter().find(|input| {
        failed
            && matches!(input.kind, InputKind::Pick { .. } | InputKind::Choice(_))
            && state.answers.contains_key(&input.id)
    })
}

fn current_failed_choice<'a>(state: &'a State, ui: &UiState) -> Option<&'a Input> {
    let (step, model) = model::current(state).filter(|_| ui.viewing.is_none())?;
    failed_choice(state, step, model)
}

/// True if there is something to go back to.
pub fn can_go_back(state: &State, ui: &UiState) -> bool {
    current_failed_choice(state, ui).is_some()
        || target_step(state, ui).is_some_and(|step| why_cannot_go_back(state, &step).is_none())
}

/// Opens the dialog for the reason, or for another answer if the current one has failed.
pub fn go_back(situation: Situation<'_>, ui: &mut UiState) {
    let state = situation.state;
    if let Some(input) = current_failed_choice(state, ui) {
        return step_keys::open_answer(situation, ui, &input.id);
    }
    let Some(step) = target_step(state, ui) else {
        return ui.show_message("this is the first decision; show an earlier step with [ and press b there to restart from it");
    };
    match why_cannot_go_back(state, &step) {
        Some(why) => ui.show_message(&format!("cannot go back: {why}")),
        // The page of such a step would show none of its findings.
        None if ui.viewing.is_none() && correction::has_findings(state, &step) => {
            correction::open_dialog(state, ui, step);
        }
        None if state.is_untouched() => {
            ui.viewing = None;
            ui.send(session::Command::GoBack {
                step,
                reason: crate::NO_REASON_NEEDED.to_owned(),
            });
        }
        None => ask_reason(situation, ui, ReasonFor::GoBack(step)),
    }
}
