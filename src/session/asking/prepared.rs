//! Answers that were written down before the session. A run and its prediction read them in the same way.

use crate::{Command, GivenAnswer, OpenInput, RecordedAnswer, RenderContext, State};
use runbook::model::{Input, InputId, InputKind, StepId};

/// An answers file.
pub trait PreparedAnswers: Sync {
    fn text(&self, input: &InputId) -> Option<&str>;
    fn has_secret(&self, input: &InputId) -> bool;
    fn skips(&self, step: &StepId) -> bool;
    fn aborts_after(&self, step: &StepId) -> bool;
}

impl State {
    /// Returns what the file answers to an open question; `None` if it needs no answer. `of_step` names its step in the error.
    pub fn prepared_answer(
        &self,
        OpenInput { input, is_required }: OpenInput<'_>,
        file: &dyn PreparedAnswers,
        of_step: &str,
    ) -> Result<Option<GivenAnswer>, String> {
        let Input { id, title, .. } = input;
        if file.has_secret(id) {
            return Ok(Some(GivenAnswer::Secret));
        }
        if let Some(text) = input.ahead_of.as_ref().and_then(|later| file.text(later)) {
            return Ok(self
                .entry_meant_by(input, text.trim())
                .map(GivenAnswer::Text));
        }
        if let Some(text) = file.text(id) {
            return Ok(Some(GivenAnswer::Text(text.to_owned())));
        }
        if self.is_agreed_unattended(input) {
            let Some(Command::Answer { given, .. }) = self.agreed_command(input) else {
                return Err(format!(
                    "input `{id}`{of_step} is not answered, and the earlier choice no longer answers it: {title} `firstlight resume` shows what has changed"
                ));
            };
            return Ok(Some(given));
        }
        if !is_required {
            return Ok(None);
        }
        match self.default_of_pick(input) {
            // The session accepts a last resort as an answer, but not as a default. Otherwise it says why not.
            Some(default) => Ok(Some(GivenAnswer::Text(default))),
            None => Err(format!("input `{id}`{of_step} is not answered: {title}")),
        }
    }

    fn entry_meant_by(&self, input: &Input, text: &str) -> Option<String> {
        let InputKind::Pick { value, .. } = &input.kind else {
            return None;
        };
        let entries = RenderContext::local(self).pick_entries(input);
        match super::picks::choose(input, &entries, text).ok()? {
            RecordedAnswer::Picked { entry, .. } => Some(entry.get(value)?.as_str()?.to_owned()),
            RecordedAnswer::Text(_) | RecordedAnswer::Secret => None,
        }
    }

    pub fn default_of_pick(&self, input: &Input) -> Option<String> {
        if !matches!(input.kind, InputKind::Pick { .. }) {
            return None;
        }
        RenderContext::local(self).render_if_known(input.default.as_ref())
    }
}
