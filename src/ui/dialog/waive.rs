//! Continues without a check whose result stays unknown: asks for a reason, and then for the phrase.

use super::{DialogContent, DialogFooter, DialogOptions};
use crate::{
    doc::Doc, editor::Editor, handlers::Situation, theme::TextRole, ui_state::UiState, view::Scene,
};
use runbook::model::{HostName, StepId};
use session::{Command, Refusal, StepRow, decide};

#[derive(Clone)]
pub struct Waive {
    step: StepId,
    host: HostName,
    /// `None` while it is being typed.
    reason: Option<String>,
    editor: Editor,
}

impl Waive {
    pub fn new(step: StepId, host: HostName) -> Self {
        Self {
            step,
            host,
            reason: None,
            editor: Editor::default(),
        }
    }

    fn command(&self, typed: String, reason: String) -> Command {
        Command::Waive {
            step: self.step.clone(),
            host: self.host.clone(),
            typed,
            reason,
        }
    }
}

impl DialogContent for Waive {
    fn options(&self) -> DialogOptions {
        let label = if self.reason.is_some() {
            "continue"
        } else {
            "next"
        };
        DialogOptions {
            allows_fast_typing: true,
            refuses_paste: self.reason.is_some(),
            ..DialogOptions::typing(label)
        }
    }

    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String {
        let row = scene.state().row(&self.step, &self.host);
        if let Some((_, why)) = row.and_then(StepRow::unknown_check) {
            doc.labelled("found  ", TextRole::Warn, why);
        }
        match &self.reason {
            Some(reason) => doc.fact("reason ", reason),
            None => doc.text(
                TextRole::Plain,
                "Check this yourself. Why is it safe to continue? The report shows your reason.",
            ),
        }
        "Continue without this check".to_owned()
    }

    fn show_fields(&self, scene: Scene<'_>, footer: &mut DialogFooter) {
        if self.reason.is_some() {
            let phrase = scene.state().waiver_phrase();
            footer
                .doc
                .labelled("type to confirm: ", TextRole::Bad, &phrase);
        }
        footer.field("> ", &self.editor, true);
    }

    fn editor(&mut self) -> Option<&mut Editor> {
        Some(&mut self.editor)
    }

    fn submit(&self, situation: Situation<'_>, ui: &mut UiState) {
        let text = self.editor.text();
        if let Some(reason) = &self.reason {
            return ui.send_and_wait(self.command(text, reason.clone()));
        }
        let without_phrase = self.command(String::new(), text.clone());
        match decide(situation.state, situation.now, &without_phrase) {
            Ok(_) | Err(Refusal::WrongPhrase { .. }) => ui.open_dialog(Self {
                reason: Some(text),
                ..Self::new(self.step.clone(), self.host.clone())
            }),
            Err(refusal) => ui.refuse(&refusal.to_string()),
        }
    }
}
