//! The page between two decisions: which steps are done, which one is running, and what comes next.

use super::{Scene, excluded_hosts};
use crate::{
    compose::only_if,
    doc::{Doc, centred_start},
    model,
    theme::TextRole,
};
use engine::LeaderPhase;
use runbook::model::{Confirm, Step};
use session::{RenderContext, StepDisplayStatus, StepState, StepStatus, display_status, row_gates};
use text::{units::Stamp, words::duration};
use unicode_width::UnicodeWidthStr as _;

/// The frames of the spinner.
const SPINNER: [char; 4] = ['◐', '◓', '◑', '◒'];
const SPINNER_ASCII: [char; 4] = ['|', '/', '-', '\\'];
/// Time between two frames, in milliseconds.
const SPINNER_FRAME_MS: i64 = 250;
/// How many coming steps are listed.
const UPCOMING_STEPS_MAX: usize = 2;
/// After this time a step says what it is waiting for, in milliseconds.
const SLOW_MS: u64 = 3_000;

pub fn write_page(scene: Scene<'_>, doc: &mut Doc, height: usize) {
    let state = scene.state();
    let steps: Vec<_> = model::steps(state).collect();
    let Some(index) = steps.iter().position(|(step, _)| !step.is_closed()) else {
        return;
    };
    let (so_far, later) = steps.split_at(index + 1);
    // The steps from the last decision to the next one.
    let mut shown = so_far.to_vec();
    shown.retain(|(step, _)| step.status != StepStatus::Locked && !model::is_not_needed(step));
    shown.drain(
        ..shown
            .iter()
            .rposition(|(_, model)| needs_engineer(model))
            .unwrap_or(0),
    );
    let current = shown.len().saturating_sub(1);
    let mut text = "Please wait".to_owned();
    for &(step, model) in later {
        // A step may still come if that is not known yet.
        let will_run = RenderContext::local(state).applies_if_known(model.when.as_ref());
        if needs_engineer(model) && will_run != Some(false) {
            if will_run.is_some() {
                text = format!("Next decision: {}", model.title);
            }
            break;
        }
        if !model::is_not_needed(step)
            && (step.status != StepStatus::Locked || will_run == Some(true))
        {
            shown.push((step, model));
        }
    }
    if !excluded_hosts::write_repairs(state, doc, true)
        && let Some(text) = state.returned_host_warning()
    {
        doc.text(TextRole::Bad, &text);
        doc.gap();
    }
    if let Some((phase, _)) = state
        .current_step()
        .and_then(|step| state.phase_and_step(&step.id))
    {
        doc.text(TextRole::Strong, &phase.title);
        doc.gap();
    }
    let space = height.saturating_sub(6 + doc.len()).max(3);
    let first = centred_start(current, space, shown.len());
    if first > 0 {
        doc.text(TextRole::Dim, &format!("{first} earlier steps are done"));
    }
    // Later steps are listed when they come nearer.
    for (step, model) in shown
        .into_iter()
        .take(current + 1 + UPCOMING_STEPS_MAX)
        .skip(first)
        .take(space)
    {
        write_step_line(scene, doc, step, model);
        if state.is_current(&step.id)
            && let Some(text) = awaited_check(step, model, scene.situation.now)
        {
            doc.labelled("    ", TextRole::Dim, &text);
        }
    }
    doc.gap();
    // The remaining waits concern only the engineer.
    let leads = scene
        .situation
        .leader
        .is_some_and(|leader| leader.phase == LeaderPhase::Leading);
    if leads && matches!(state.downtime(), Some((_, false))) {
        doc.text(
            TextRole::Good,
            &format!("{} is up again: users can work", state.inventory().cluster),
        );
    }
    doc.text(TextRole::Dim, &text);
}

fn write_step_line(scene: Scene<'_>, doc: &mut Doc, step: &StepState, model: &Step) {
    let (state, theme, now) = (scene.state(), scene.theme, scene.situation.now);
    let condition = display_status(state, step, now);
    let (mut sign, _, mut role) = theme.condition(condition);
    let (mut right, mut text_role) = (String::new(), TextRole::Plain);
    if let StepDisplayStatus::Running | StepDisplayStatus::Verifying | StepDisplayStatus::Ready =
        condition
    {
        let frame = now.utc_ms.div_euclid(SPINNER_FRAME_MS).rem_euclid(4) as usize;
        sign = *theme
            .symbol(SPINNER, SPINNER_ASCII)
            .get(frame)
            .unwrap_or(&'*');
        (role, text_role) = (TextRole::Busy, TextRole::Strong);
        let done = step
            .rows
            .iter()
            .filter(|row| matches!(row.status, session::RowStatus::Done { .. }));
        right = only_if(
            step.rows.len() > 1,
            format!("{} of {} hosts", done.count(), step.rows.len()),
        );
        if let Some(since) = step.started_at.and(model::waiting_since(state, step)) {
            right = format!(
                "{right}  {:>6}",
                model::duration_in_seconds(now.since(since))
            );
        }
    }
    let space = doc.remaining_width(right.width() + 5);
    let title = theme.fit(&model.title, space);
    let blanks = " ".repeat(space.saturating_sub(title.width()));
    doc.marked(
        role,
        &format!("{sign} "),
        text_role,
        &format!("{title}{blanks}{right}"),
    );
}

/// The check that a slow step is waiting for, and how long that may take.
pub fn awaited_check(step: &StepState, model: &Step, now: Stamp) -> Option<String> {
    step.started_at
        .filter(|since| now.since(*since) >= SLOW_MS)?;
    step.rows.iter().find_map(|row| {
        let index = row_gates(model, row, now)
            .iter()
            .position(|view| !view.has_passed)?;
        Some(format!(
            "waits for: {} (at most {})",
            row.gates.get(index)?.rendered.say,
            duration(model.gates.get(index)?.within_ms)
        ))
    })
}

/// True if the engineer has to confirm or answer something.
fn needs_engineer(model: &Step) -> bool {
    model.with.is_empty() && (model.confirm != Confirm::None || !model.inputs.is_empty())
}
