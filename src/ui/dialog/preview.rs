//! Shows the preview of a step: what it would change on the hosts.

use super::{DialogContent, DialogKind, DialogOptions};
use crate::{
    content::model,
    drawing::{doc::Doc, theme::TextRole},
    keys::handlers::UiRequest,
    pane::Tab,
    ui_state::UiState,
    view::Scene,
};
use runbook::model::StepId;
use session::State;

#[derive(Clone)]
pub struct Preview {
    step: StepId,
    /// The id of the request for the preview.
    request_id: u64,
    /// The preview, once it has arrived.
    lines: Option<Vec<String>>,
}

impl Preview {
    /// Asks for the preview of the step on the screen.
    pub fn open(state: &State, ui: &mut UiState) {
        let Some((step, model)) = ui.shown_step(state) else {
            return;
        };
        if model::is_read_only(model) {
            return ui.show_message("this step changes nothing");
        }
        let request_id = ui.new_request_id();
        ui.open_dialog(Self {
            step: step.id.clone(),
            request_id,
            lines: None,
        });
        ui.requests
            .push(UiRequest::Preview(request_id, step.id.clone()));
    }

    /// Shows the preview, unless its dialog was closed meanwhile.
    pub fn handle_result(ui: &mut UiState, request_id: u64, lines: Vec<String>) {
        if let Some(dialog) = &mut ui.dialog
            && let DialogKind::Preview(preview) = &mut dialog.kind
            && preview.request_id == request_id
        {
            preview.lines = Some(lines);
            dialog.revision += 1;
        }
    }
}

impl DialogContent for Preview {
    fn tab(&self) -> Option<Tab> {
        Some(Tab::Commands)
    }

    fn options(&self) -> DialogOptions {
        DialogOptions::FULL_SCREEN
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        if self.lines.is_none() {
            doc.text(TextRole::Busy, "checking the hosts…");
        }
        for line in self.lines.iter().flatten() {
            // Indent the rest of a long line of a diff, so that it does not look like a mark.
            let spaces = line.len() - line.trim_start().len();
            let marked = usize::from(line.trim_start().starts_with(['+', '-']));
            let (indent, line) = line.split_at(spaces + marked);
            let role = match indent.trim_start() {
                "+" => TextRole::Good,
                "-" => TextRole::Bad,
                _ => TextRole::Plain,
            };
            let gap = " ".repeat(marked);
            doc.marked(role, &format!("{indent}{gap}"), role, line);
        }
        let number = model::step_number(scene.state(), &self.step);
        format!("Preview of step {number}")
    }
}
