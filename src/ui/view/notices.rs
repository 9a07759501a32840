//! The lines below the page: the message after the last key, what blocks the step, and what comes next. They stay visible
//! while the page is scrolled.

use super::{Scene, screen::Page};
use crate::{
    compose::{Joined, grouped},
    doc::Doc,
    messages,
    model::{self, FEW, HostProgress, Item},
    theme::Role,
};
use engine::Health;
use runbook::model::{Danger, HostName, Step, StepId};
use session::{
    Context, Ending, Life, RowStatus, State, StepCondition, StepState, StepStatus, blocks,
    goes_on_with, step_condition,
};
use text::words::{count, duration};

/// Most reasons that are shown if the step has many hosts.
const REASONS_MAX: usize = 3;
const NEXT: &str = "next  ";
/// After a claim that the step was done by hand, while its checks fail.
const NOT_BY_HAND: &str = "if it was not done by hand, r runs it";

pub fn notices(scene: Scene<'_>, page: Page<'_>, width: u16) -> Doc {
    let mut doc = Doc::new(scene.theme, width);
    if let Some(message) = &scene.ui.message {
        doc.message(message);
    }
    if let Health::ReadOnly(why) = scene.situation.health {
        doc.marked(Role::Bad, "read-only: ", Role::Bad, why);
    }
    match &scene.state().life {
        Life::Opening => doc.labelled(NEXT, Role::Strong, &how_to_start(scene)),
        Life::Walking => walking(scene, page, &mut doc),
        Life::Ending { why } => {
            doc.text(
                Role::Warn,
                &match why {
                    Ending::Abandoned { reason } => {
                        format!("aborted: {reason}. The remaining steps clean up.")
                    }
                    Ending::Early { outcome } => {
                        format!("No other step is needed: {outcome}. Next, Firstlight cleans up.")
                    }
                },
            );
            walking(scene, page, &mut doc);
        }
        Life::Ended { .. } => {}
    }
    doc
}

fn how_to_start(scene: Scene<'_>) -> String {
    let runbook = scene.state().runbook();
    let unaccepted = runbook
        .consequences
        .len()
        .saturating_sub(scene.state().acknowledged.len());
    match runbook.inputs.len() {
        _ if matches!(scene.selected(), Some(Item::Ask(_))) => {
            "Enter changes this answer; to start, go up to the consequences, then Enter"
        }
        _ if unaccepted > 0 => {
            return format!(
                "Enter accepts {} and starts the session",
                count(unaccepted as u64, "consequence")
            );
        }
        0 => "r starts the session",
        1 => "r starts the session; the question below keeps its default",
        _ => "r starts the session; the questions below keep their defaults",
    }
    .to_owned()
}

fn walking(scene: Scene<'_>, page: Page<'_>, doc: &mut Doc) {
    let state = scene.state();
    if scene.ui.leaving {
        leaving(scene, doc);
    } else if state.held {
        doc.warning("paused: ", "nothing new is started; p continues");
    }
    let drift = state.drift_that_counts().count() as u64;
    if drift > 0 {
        doc.warning(
            "! ",
            &(count(drift, "result") + " of earlier steps may have changed; D lists them"),
        );
    }
    let Some((step, model)) = scene.shown_step() else {
        return;
    };
    who_is_back(scene, page, doc, &step.id);
    found_out(state, doc);
    // The other pages already say what comes next.
    if !matches!(page, Page::Step) {
        return;
    }
    if !step.is_closed() {
        let is_free = obstacles(scene, doc, step, model);
        if is_free || step.status == StepStatus::Active {
            next(scene, doc, step, model);
        }
    } else if state.current().is_some() {
        doc.fact(NEXT, "c shows the current step");
    }
}

/// Adds what blocks a step, and what it waits for. Returns true if there is nothing.
fn obstacles(scene: Scene<'_>, doc: &mut Doc, step: &StepState, model: &Step) -> bool {
    let (state, now) = (scene.state(), scene.situation.now);
    let blockers = blocks(state, &step.id, now);
    let is_free = blockers.is_empty();
    let all_wait = step_condition(state, step, now) == StepCondition::Verifying;
    let with_progress = blockers.into_iter().map(|(host, why)| {
        let row = host.as_ref().and_then(|host| step.row(host));
        (row.map(|row| HostProgress::of(model, row, now)), why, host)
    });
    // A check that still has time to pass does not block the step yet.
    let (waits, mut reasons): (Vec<_>, Vec<_>) = with_progress
        .partition(|(progress, ..)| all_wait || *progress >= Some(HostProgress::Checking));
    let mut max_reasons = usize::MAX;
    if step.rows.len() > FEW {
        reasons.sort_by_key(|(progress, ..)| *progress);
        max_reasons = REASONS_MAX;
    }
    let reasons = grouped(reasons.into_iter().map(|(_, why, host)| (why, host)));
    let label = if step.status == StepStatus::Ready {
        "first "
    } else {
        "blocked: "
    };
    for (why, hosts) in reasons.iter().take(max_reasons) {
        let hosts: Vec<_> = hosts.iter().flatten().collect();
        doc.marked(
            Role::Bad,
            label,
            Role::Strong,
            &match hosts.len() {
                0 => why.clone(),
                1..=FEW => format!("{}: {why}", model::names(&hosts)),
                count => format!("{count} hosts: {why}"),
            },
        );
    }
    if reasons.len() > max_reasons {
        doc.text(
            Role::Bad,
            &format!(
                "and {} other reasons; Tab selects the next host",
                reasons.len() - max_reasons
            ),
        );
    }
    if !waits.is_empty() {
        let hint = match all_wait {
            false => "",
            true if step.is_only_claimed(model) => &format!("; {NOT_BY_HAND}"),
            true => "; nothing to do for you",
        };
        doc.labelled(
            "waits ",
            Role::Busy,
            &format!("for {} to pass{hint}", count(waits.len() as u64, "check")),
        );
    }
    is_free
}

/// Adds what the wizard waits for before it leaves.
fn leaving(scene: Scene<'_>, doc: &mut Doc) {
    if !scene.ui.says(messages::LEAVING) {
        doc.text(Role::Warn, messages::LEAVING);
    }
    let attempts = scene
        .state()
        .attempts
        .values()
        .filter(|attempt| attempt.doubt.is_none());
    for (step, runs) in grouped(attempts.map(|attempt| {
        (
            &attempt.step,
            (&attempt.host, scene.situation.now.since(attempt.since)),
        )
    })) {
        if let Some(model) = scene.state().model(step) {
            let text = format!(
                "\u{201c}{}\u{201d} on {} (at most {})",
                model.title,
                running(&runs),
                duration(model.timeout_ms)
            );
            doc.labelled("waits for ", Role::Busy, &text);
        }
    }
}

/// After a crash the engineer must read that the interrupted action has happened.
pub fn found_out(state: &State, doc: &mut Doc) {
    for text in state.says_what_was_found_out() {
        doc.message(&text);
    }
}

/// Warns if an excluded host runs again, unless the page already does.
fn who_is_back(scene: Scene<'_>, page: Page<'_>, doc: &mut Doc, id: &StepId) {
    let state = scene.state();
    let Some((returned, text)) = state.runs_again().zip(state.says_who_runs_again()) else {
        return;
    };
    let is_shown = match page {
        Page::Progress => true,
        Page::Decision(pending) => {
            let costs = Context::here(state).known(pending.decision.costs.as_ref());
            costs.is_some_and(|costs| costs.contains(returned.host.as_str()))
        }
        _ => blocks(state, id, scene.situation.now)
            .iter()
            .any(|(_, why)| *why == text),
    };
    if !is_shown {
        doc.marked(Role::Bad, "! ", Role::Bad, &text);
    }
}

fn next(scene: Scene<'_>, doc: &mut Doc, step: &StepState, model: &Step) {
    let (state, now) = (scene.state(), scene.situation.now);
    match step.status {
        StepStatus::Ready if model.danger > Danger::Reads => {
            doc.labelled(NEXT, Role::Strong, "r shows what will run, then asks");
            let covered = goes_on_with(state, model);
            if !covered.is_empty() {
                doc.fact(
                    "then  ",
                    &format!("without asking, if needed: {}", covered.join(" \u{b7} ")),
                );
            }
        }
        StepStatus::Ready => doc.labelled(NEXT, Role::Strong, "r runs it; it changes nothing"),
        StepStatus::Active => {
            let runs = step.rows.iter().filter_map(|row| match row.status {
                RowStatus::Running { since, .. } => Some((&row.host, now.since(since))),
                _ => None,
            });
            let runs: Vec<_> = runs.collect();
            let is_blocked = step_condition(state, step, now) == StepCondition::Blocked;
            if !runs.is_empty() {
                doc.labelled("runs  ", Role::Busy, &running(&runs));
            } else if is_blocked && step.is_only_claimed(model) {
                doc.labelled(NEXT, Role::Strong, NOT_BY_HAND);
            } else if is_blocked && model.actions.is_empty() && state.has_its_turn(&step.id) {
                doc.labelled(NEXT, Role::Strong, "R checks earlier results again, and offers to rerun the steps whose results changed");
            }
        }
        _ => {}
    }
}

/// Shows the hosts on which actions run, and for how long. For many hosts: their number, and the one that takes
/// longest.
fn running(runs: &[(&HostName, u64)]) -> String {
    match runs.iter().rev().max_by_key(|(_, ms)| ms) {
        Some((host, ms)) if runs.len() > FEW => format!(
            "on {} hosts, the longest on {host} for {}",
            runs.len(),
            duration(*ms)
        ),
        _ => runs
            .iter()
            .map(|(host, ms)| format!("{host} for {}", duration(*ms)))
            .joined(", "),
    }
}
