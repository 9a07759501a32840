//! What the wizard says and waits for after a resume.

use crate::{
    content::model,
    keys::handlers::Situation,
    report::status::{Losses, describe_done},
    ui_state::{QuestionId, UiState},
};
use runbook::kind::loss::Topic;
use session::{SinceInterruption, State};
use text::words::minute_seen_from;

/// The news that the first page after a resume begins with.
pub struct News {
    /// When and where the session was interrupted.
    pub interrupted: String,
    /// How far it had come.
    pub done: String,
    /// What the checks of the resume have found.
    pub since: Option<&'static str>,
}

/// `None` once a person has decided anything.
pub fn news(state: &State) -> Option<News> {
    let since = state.since_interruption()?;
    let mut done = Vec::from_iter(describe_done(state));
    done.extend(state.recovered_results.iter().map(|result| {
        format!(
            "“{}” succeeded before the interruption.",
            model::title(state, &result.step)
        )
    }));
    let losses = Losses::new(state);
    if state.point_of_no_return().is_some() && losses.facts().has_owners {
        done.push(text::words::capitalized(&losses.say(Topic::Predicted)) + ".");
    }
    done.extend(state.describe_undone_at_pause());
    done.extend(state.unknown_blocks().map(|run| run.describe() + "."));
    Some(News {
        interrupted: describe_interruption(state)?,
        done: done.join(" "),
        since: match since {
            SinceInterruption::NothingToCheck | SinceInterruption::OwnStop => None,
            SinceInterruption::Checking => Some("Firstlight is checking what has changed."),
            SinceInterruption::Unchanged => Some("Checked again: what was done still holds."),
            SinceInterruption::Unknown => Some("Not everything could be checked again."),
            SinceInterruption::Changed => Some("The cluster has changed since."),
        },
    })
}

pub fn describe_interruption(state: &State) -> Option<String> {
    let interruption = state.interruption()?;
    Some(format!(
        "Resumed. Interrupted at {}, while “{}” was {}.",
        minute_seen_from(interruption.at.utc_ms, state.resumed_at?.utc_ms),
        model::title(state, &interruption.step),
        if interruption.had_begun {
            "under way"
        } else {
            "next"
        }
    ))
}

/// True until the checks of a resume have ended. Any other page could be out of date a moment later.
pub fn is_checking(situation: Situation<'_>, ui: &UiState) -> bool {
    let state = situation.state;
    ui.checked_resume != state.resumed_at
        && situation.is_writing()
        && state.awaits_key()
        && !state.steps_being_checked().is_empty()
}

/// Notes the end of those checks, so that later ones do not bring their page back.
pub fn follow(situation: Situation<'_>, ui: &mut UiState) {
    if !is_checking(situation, ui) {
        ui.checked_resume = situation.state.resumed_at;
    }
}

/// Identifies the question whether a step that had begun goes on, if it is on the screen. A problem comes first.
pub fn question_id(situation: Situation<'_>, ui: &UiState) -> Option<QuestionId> {
    let state = situation.state;
    let (step, _) = state.held_change()?;
    let is_shown = ui.viewing.is_none()
        && !ui.shows_details
        && !is_checking(situation, ui)
        && state.problem(situation.now).is_none();
    is_shown.then_some((state.position(&step.id)?, u64::MAX - 1))
}
