//! Continues past a check that fails or has no result: asks for a reason, and then for the phrase.

use super::{DialogContent, DialogFooter, DialogOptions, check_command};
use crate::{
    drawing::{doc::Doc, theme::TextRole},
    keys::{editor::Editor, handlers::Situation, step_keys},
    ui_state::UiState,
    view::Scene,
};
use runbook::model::StepId;
use session::{Command, Finding, RemedyAction, State, StepRow};

#[derive(Clone)]
pub struct PassCheck {
    step: StepId,
    /// An override or a waiver.
    action: RemedyAction,
    /// `None` while it is being typed.
    reason: Option<String>,
    editor: Editor,
}

impl PassCheck {
    /// Opens the dialog, unless the session would refuse anyway.
    pub fn open(situation: Situation<'_>, ui: &mut UiState, step: StepId, action: RemedyAction) {
        let dialog = Self {
            step,
            action,
            reason: None,
            editor: Editor::default(),
        };
        if dialog.accepts(situation, ui, "any reason") {
            ui.open_dialog(dialog);
        }
    }

    fn phrase(&self, state: &State) -> String {
        self.action.phrase(state, &self.step).unwrap_or_default()
    }

    fn command(&self, typed: &str, reason: &str) -> Option<Command> {
        self.action.commands(&self.step, reason, typed).pop()
    }

    fn accepts(&self, situation: Situation<'_>, ui: &mut UiState, reason: &str) -> bool {
        let command = self.command(&self.phrase(situation.state), reason);
        command.is_some_and(|command| check_command(situation, ui, &command))
    }

    /// The result of the check, and whether it fails.
    fn found(&self, situation: Situation<'_>) -> Option<(String, bool)> {
        match &self.action {
            RemedyAction::Override(host, gate) => {
                let mut checks = step_keys::failed_checks(situation, &self.step).into_iter();
                let check = checks.find(|check| (&check.host, check.gate) == (host, *gate))?;
                let gate = situation.state.row(&self.step, host)?.gates.get(*gate)?;
                Some((check.line, gate.finding() == Some(Finding::Fails)))
            }
            RemedyAction::Waive(host) => {
                let row = situation.state.row(&self.step, host);
                Some((row.and_then(StepRow::unknown_check)?.1.to_owned(), false))
            }
            _ => None,
        }
    }
}

impl DialogContent for PassCheck {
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
        let (found, fails) = self.found(scene.situation).unwrap_or_default();
        let (title, role, question) = if fails {
            (
                "Override a check that FAILS",
                TextRole::Bad,
                "Later steps rely on it. Why is it safe to continue? The report shows your reason.",
            )
        } else {
            (
                "Continue without this check",
                TextRole::Warn,
                "Check this yourself. Why is it safe to continue? The report shows your reason.",
            )
        };
        doc.labelled("found  ", role, &found);
        match &self.reason {
            Some(reason) => doc.fact("reason ", reason),
            None => doc.text(TextRole::Plain, question),
        }
        title.to_owned()
    }

    fn show_fields(&self, scene: Scene<'_>, footer: &mut DialogFooter) {
        if self.reason.is_some() {
            let phrase = self.phrase(scene.state());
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
            if let Some(command) = self.command(&text, reason) {
                ui.send_and_wait(command);
            }
        } else if self.accepts(situation, ui, &text) {
            ui.open_dialog(Self {
                reason: Some(text),
                editor: Editor::default(),
                ..self.clone()
            });
        }
    }
}
