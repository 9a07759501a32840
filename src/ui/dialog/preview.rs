//! Shows the preview of a step: what it would change on the hosts.

use super::{Content, DialogKind, Form};
use crate::{doc::Doc, handlers::Request, model, theme::Role, ui_state::UiState, view::Scene};
use runbook::model::StepId;
use session::State;

#[derive(Clone)]
pub struct Preview {
    step: StepId,
    /// The id of the request for the preview.
    number: u64,
    /// The preview, once it has arrived.
    lines: Option<Vec<String>>,
}

impl Preview {
    /// Asks for the preview of the step on the screen.
    pub fn ask(state: &State, ui: &mut UiState) {
        let Some((step, model)) = ui.shown_step(state) else {
            return;
        };
        if model::only_looks(model) {
            return ui.say("this step changes nothing");
        }
        let request_id = ui.number();
        ui.open(Self {
            step: step.id.clone(),
            number: request_id,
            lines: None,
        });
        ui.requests
            .push(Request::Preview(request_id, step.id.clone()));
    }

    /// Shows the preview, unless its dialog was closed meanwhile.
    pub fn arrived(ui: &mut UiState, request_id: u64, lines: Vec<String>) {
        if let Some(dialog) = &mut ui.dialog
            && let DialogKind::Preview(preview) = &mut dialog.kind
            && preview.number == request_id
        {
            preview.lines = Some(lines);
            dialog.revision += 1;
        }
    }
}

impl Content for Preview {
    fn form(&self) -> Form {
        Form::FULL_SCREEN
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        if self.lines.is_none() {
            doc.text(Role::Busy, "checking the hosts…");
        }
        for line in self.lines.iter().flatten() {
            // Indent the rest of a long line of a diff, so that it does not look like a mark.
            let spaces = line.len() - line.trim_start().len();
            let marked = usize::from(line.trim_start().starts_with(['+', '-']));
            let (indent, line) = line.split_at(spaces + marked);
            let role = match indent.trim_start() {
                "+" => Role::Good,
                "-" => Role::Bad,
                _ => Role::Plain,
            };
            let gap = " ".repeat(marked);
            doc.marked(role, &format!("{indent}{gap}"), role, line);
        }
        let number = model::number(scene.state(), &self.step);
        format!("Preview of step {number}")
    }
}
