//! The progress of all phases in one line. It replaces the list of steps on narrow screens.

use std::sync::Arc;

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr as _;

use super::Scene;
use crate::{
    canvas::{Canvas, right_of},
    model::DONE,
    theme::TextRole,
};
use runbook::model::Phase;
use session::{CloseReason, Finding, State, StepState, StepStatus};

/// Spaces between two phases.
const GAP: usize = 3;

/// How far a phase is.
pub enum PhaseProgress {
    /// With the number of its closed steps.
    Open(usize),
    NotNeeded,
    /// The session ended early. With the number of its completed steps.
    CutOff(usize),
    Done,
}

/// Each phase with its steps and its progress.
pub fn phases(state: &State) -> impl Iterator<Item = (&Phase, &[Arc<StepState>], PhaseProgress)> {
    let mut rest = state.steps.as_slice();
    state.runbook().phases.iter().filter_map(move |phase| {
        let steps = rest.split_off(..phase.steps.len())?;
        let closed = steps.iter().filter(|step| step.is_closed()).count();
        let progress = match steps.iter().filter(|step| step.status == DONE).count() {
            _ if closed < steps.len() => PhaseProgress::Open(closed),
            0 => PhaseProgress::NotNeeded,
            done if steps.iter().any(|step| was_cut_off(state, step)) => {
                PhaseProgress::CutOff(done)
            }
            _ => PhaseProgress::Done,
        };
        Some((phase, steps, progress))
    })
}

/// True if the session ended before this step could run.
fn was_cut_off(state: &State, step: &StepState) -> bool {
    matches!((&step.status, state.end_reason()), (StepStatus::Closed(CloseReason::NotNeeded { why }), Some(ending)) if ending.matches_reason(why))
}

pub fn draw(scene: Scene<'_>, area: Rect, canvas: &mut Canvas<'_>) {
    let theme = scene.theme;
    let shown = scene.shown_step().map(|(step, _)| &step.id);
    let mut parts = Vec::new();
    for (phase, steps, progress) in phases(scene.state()) {
        let (title, total) = (theme.clean_line(&phase.title), steps.len());
        parts.push(match progress {
            _ if let Some(index) = steps.iter().position(|step| Some(&step.id) == shown) => (
                format!("{} {}/{total} {title}", theme.cursor(), index + 1),
                TextRole::Strong,
            ),
            PhaseProgress::Open(_) => (title, TextRole::Dim),
            PhaseProgress::NotNeeded => (format!("- {title}"), TextRole::Dim),
            PhaseProgress::CutOff(done) => (format!("{done}/{total} {title}"), TextRole::Plain),
            PhaseProgress::Done => (
                format!("{} {title}", theme.finding(Finding::Holds).0),
                TextRole::Good,
            ),
        });
    }
    // If there is not enough space, completed phases are omitted first.
    while parts
        .iter()
        .map(|(text, _)| text.width() + GAP)
        .sum::<usize>()
        > usize::from(area.width)
        && parts
            .first()
            .is_some_and(|(_, role)| *role != TextRole::Strong)
    {
        parts.remove(0);
    }
    let mut rest = right_of(area, 1);
    for (text, role) in parts {
        rest = right_of(canvas.write(rest, role, &text), GAP);
    }
}
