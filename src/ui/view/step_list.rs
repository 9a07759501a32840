//! The list of steps on the left: all phases, and the steps of the phases that matter now.

use ratatui::{
    layout::Rect,
    style::{Color, Style},
};
use unicode_width::UnicodeWidthStr;

use super::{
    Scene,
    phases::{PhaseProgress, phases},
};
use crate::{
    canvas::{Canvas, last_columns},
    doc::centred_start,
    model,
    mouse::ClickTarget,
    theme::TextRole,
};
use session::{StepDisplayStatus, display_status};

pub fn draw(scene: Scene<'_>, area: Rect, canvas: &mut Canvas<'_>) {
    let (state, theme, height) = (scene.state(), scene.theme, usize::from(area.height));
    let shown = scene.shown_step().map(|(step, _)| &step.id);
    let all_fit = state.runbook().phases.len() + state.steps.len() <= height;
    // The step of each line, its left and its right text, and their role.
    let mut lines = Vec::new();
    for (number, (phase, steps, progress)) in (1..).zip(phases(state)) {
        let total = steps.len();
        let count = match progress {
            PhaseProgress::Open(closed) => format!("{closed}/{total} done"),
            PhaseProgress::NotNeeded => "not needed".to_owned(),
            PhaseProgress::CutOff(done) => format!("{done}/{total}, ended"),
            PhaseProgress::Done => format!("{total}/{total} done"),
        };
        lines.push((
            None,
            theme.clean_line(&phase.title),
            count,
            TextRole::Strong,
        ));
        if !all_fit
            && !steps
                .iter()
                .any(|step| Some(&step.id) == shown || state.is_current(&step.id))
        {
            continue;
        }
        for (step_number, step) in (1..).zip(steps) {
            let condition = display_status(state, step, scene.situation.now);
            let (symbol, word, role) = theme.condition(condition);
            // Usual conditions need no word: the symbol shows them.
            let word = match condition {
                StepDisplayStatus::Locked => "",
                _ if state
                    .overrides
                    .iter()
                    .any(|overridden| overridden.step == step.id) =>
                {
                    "override"
                }
                StepDisplayStatus::Done => "",
                _ => word,
            };
            let title = theme.clean_line(model::title(state, &step.id));
            lines.push((
                Some(&step.id),
                format!(" {symbol} {number}.{step_number} {title}"),
                word.to_owned(),
                role,
            ));
        }
    }
    let index = lines
        .iter()
        .position(|(step, ..)| *step == shown)
        .unwrap_or(0);
    let from = centred_start(index, height, lines.len());
    for ((step, left, right, role), line) in lines.into_iter().skip(from).zip(area.rows()) {
        let mut space = usize::from(area.width);
        if !right.is_empty() && right.width() + 8 <= space {
            space -= right.width() + 1;
            canvas.write(last_columns(line, right.width()), role, &right);
        }
        canvas.write(
            Rect {
                width: space as u16,
                ..line
            },
            role,
            &theme.cut(&left, space),
        );
        if let Some(id) = step {
            canvas.add_click_target(line, ClickTarget::Step(id.clone()));
            if step == shown {
                canvas.buf.set_style(
                    line,
                    Style::default()
                        .fg(Color::Reset)
                        .patch(theme.style(TextRole::Selected)),
                );
            }
        }
    }
}
