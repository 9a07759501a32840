//! Keeps a decision on the screen when the session changes by itself. A banner says what has changed, and nothing on the
//! old page can be confirmed. The session is not held up, so its safety stops stay immediate.

use std::time::Duration;

use crossterm::event::{KeyCode, KeyModifiers};

use crate::{
    content::{model, pending_decision::pending_decision},
    keys::handlers::{KeyPress, READING_TIME, Situation},
    ui_state::UiState,
    view::{RECORD_WIDTH, question_text},
};
use runbook::model::StepId;
use session::State;

pub struct HeldPage {
    pub state: State,
    step: StepId,
    text: String,
    /// What has changed, once the page is outdated.
    pub news: Option<String>,
    /// When the banner was first on the screen.
    pub banner_at: Option<Duration>,
    /// True if letters may be the rest of a phrase.
    was_typing: bool,
}

/// Remembers a decision that has been on the screen long enough to be read, and notices when it is outdated.
pub fn follow(situation: Situation<'_>, ui: &mut UiState) {
    let state = situation.state;
    if !situation.is_writing() || ui.viewing.is_some() || ui.shows_details {
        ui.held = None;
        return;
    }
    if ui
        .held
        .as_ref()
        .is_some_and(|held| held.state.seq == state.seq)
    {
        return;
    }
    let problem = state.problem(situation.now);
    let pending = pending_decision(situation, ui).filter(|_| problem.is_none());
    let text = |step| question_text(state, step, RECORD_WIDTH);
    let was_typing = ui.is_confirming_run();
    match (&mut ui.held, pending) {
        (Some(held), Some(now))
            if held.news.is_none()
                && held.step == now.step.id
                && held.text == text(&now.step.id) =>
        {
            held.state = state.clone();
        }
        (Some(held), _) => {
            held.news = problem
                .map(|problem| problem.headline)
                .or_else(|| describe_change(&held.state, state))
                .or(held.news.take())
                .or_else(|| Some("Firstlight has new findings".to_owned()));
            held.was_typing |= was_typing;
            ui.dialog.take_if(|_| was_typing);
        }
        (None, Some(now)) => {
            let is_read = ui.visible_question.is_some_and(|(id, since)| {
                Some(id) == now.question_id(state) && ui.drawn_at >= since + READING_TIME
            });
            let is_quiet = ui.awaited_reply.is_none()
                && state.seq >= ui.accepted_seq
                && !state.is_rechecking();
            ui.held = ((is_read
                || was_typing && ui.dialog.as_ref().is_some_and(|field| field.revision > 0))
                && is_quiet)
                .then(|| HeldPage {
                    state: state.clone(),
                    step: now.step.id.clone(),
                    text: text(&now.step.id),
                    news: None,
                    banner_at: None,
                    was_typing: false,
                });
        }
        (None, None) => {}
    }
}

fn describe_change(before: &State, now: &State) -> Option<String> {
    let mut hosts = now.excluded_hosts.iter().filter(|host| {
        before
            .exclusion(&host.host)
            .is_some_and(|then| !then.has_returned())
    });
    now.watch_stop_notice()
        .or_else(|| hosts.find_map(|host| host.describe_return(now.main_service())))
        .or_else(|| {
            let (step, model) = model::current(now)?;
            let why = step.reopen_reason.as_ref()?;
            Some(format!("“{}” has to run again: {why}", model.title))
        })
        .or_else(|| {
            now.runbook()
                .all_steps()
                .find_map(|model| now.why_revisited(model))
                .cloned()
        })
        .or_else(|| {
            let mut drift = now.relevant_drift();
            let new = drift.find(|one| !before.drift.contains(one))?;
            Some(format!("{}: {}", new.host, new.message))
        })
        .or_else(|| {
            let change = now.picture.first_change(&before.picture)?;
            Some(crate::report::describe_sighting(now, &change))
        })
}

/// Handles a key on an outdated page. Returns false if the key is for something else.
pub fn handle_key(situation: Situation<'_>, ui: &mut UiState, pressed: KeyPress) -> bool {
    let Some(held) = ui
        .outdated_page()
        .filter(|_| ui.key_context(situation.state).is_page())
    else {
        return false;
    };
    let was_typing = held.was_typing;
    match pressed.event.code {
        _ if pressed.event.modifiers.contains(KeyModifiers::CONTROL) => return false,
        KeyCode::Char('q' | '?') if !was_typing => return false,
        KeyCode::Enter | KeyCode::Esc
            if held
                .banner_at
                .is_some_and(|at| !pressed.is_too_soon_after(at)) =>
        {
            (ui.held, ui.visible_question, ui.selected) = (None, None, None);
            if was_typing {
                ui.show_message("the last page was outdated: you have confirmed nothing there");
            }
        }
        _ => {}
    }
    true
}
