//! Shows what is skipped if a section does not apply. Inside a subsection, the engineer chooses how much.

use super::{DialogContent, DialogOptions, check_command};
use crate::{
    content::model::PageItem,
    drawing::{compose::unique, doc::Doc, theme::TextRole},
    keys::{handlers::Situation, keymap::KeyContext, step_keys},
    ui_state::UiState,
    view::Scene,
};
use runbook::model::{SUBSECTION_MARK, StepId};
use session::Command;
use text::compose::JoinExt;
use text::words::count;

#[derive(Clone)]
pub struct SkipSection {
    step: StepId,
    outwards: usize,
}

impl SkipSection {
    pub fn open(situation: Situation<'_>, ui: &mut UiState) {
        let Some((step, _)) = step_keys::require_current_step(situation.state, ui) else {
            return;
        };
        let dialog = Self {
            step: step.id.clone(),
            outwards: 0,
        };
        if check_command(situation, ui, &dialog.command()) {
            ui.open_dialog(dialog);
        }
    }

    fn command(&self) -> Command {
        Command::SkipSection {
            step: self.step.clone(),
            outwards: self.outwards,
        }
    }
}

impl DialogContent for SkipSection {
    fn options(&self) -> DialogOptions {
        DialogOptions {
            context: KeyContext::Choose,
            submit_label: "skip it",
            ..DialogOptions::READ_ONLY
        }
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        let state = scene.state();
        *doc = Doc::with_selection(
            doc.theme,
            doc.width,
            Some(PageItem::ListEntry(self.outwards)),
        );
        let sections = state.skippable_sections();
        for (index, section) in sections.iter().enumerate() {
            let text = format!(
                "{}: skips {}",
                section.title,
                count(section.steps.len() as u64, "step")
            );
            doc.item(
                PageItem::ListEntry(index),
                TextRole::Plain,
                "",
                TextRole::Strong,
                &text,
            );
        }
        if let Some(section) = sections.get(self.outwards) {
            let inner = section.steps.iter().filter_map(|step| {
                state
                    .phase_and_step(&step.id)?
                    .0
                    .title
                    .strip_prefix(section.title)?
                    .strip_prefix(SUBSECTION_MARK)
            });
            doc.optional_fact("with  ", &unique(inner).joined("; "));
            doc.fact(
                "then  ",
                section.next.map_or("the session ends", |step| &step.title),
            );
        }
        doc.text(
            TextRole::Dim,
            "To read these steps first, press Esc, then the right arrow.",
        );
        "Which section does not apply?".to_owned()
    }

    fn list_selection(&mut self, situation: Situation<'_>) -> Option<(&mut usize, usize)> {
        Some((
            &mut self.outwards,
            situation.state.skippable_sections().len(),
        ))
    }

    fn submit(&self, _: Situation<'_>, ui: &mut UiState) {
        ui.send_and_wait(self.command());
    }
}
