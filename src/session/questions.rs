//! The questions of a step, and which answers can still change.

use super::{
    RenderContext, State, StepStatus, context::secret_placeholder, state::SessionLifecycle,
};
use runbook::{
    kind::Kind,
    model::{ChecklistItem, Input, InputId, InputKind, Step},
    template,
};

impl State {
    /// Returns the checklist items of a step that apply. If that is unknown, an item applies.
    pub fn checklist<'a>(&'a self, model: &'a Step) -> impl Iterator<Item = &'a ChecklistItem> {
        model.checklist.iter().filter(move |item| {
            RenderContext::local(self).applies_if_known(item.when.as_ref()) != Some(false)
        })
    }

    /// Returns the current questions of a step: its own questions, and secrets that it needs again.
    pub fn questions_of<'a>(&'a self, model: &'a Step) -> impl Iterator<Item = &'a Input> {
        model
            .inputs
            .iter()
            .filter(|input| self.is_asked(input))
            .chain(self.lost_secrets(model))
    }

    /// Returns secrets that a step needs again. They are never written down, so they are lost when the process ends.
    pub fn lost_secrets<'a>(&'a self, model: &'a Step) -> impl Iterator<Item = &'a Input> {
        // Before a step starts, it asks its own questions anyway.
        let has_begun = self
            .step(&model.id)
            .is_some_and(|step| step.status == StepStatus::Active);
        self.runbook()
            .all_inputs()
            .filter(move |(step, input)| {
                input.kind == InputKind::Secret
                    && (has_begun || step.is_none_or(|step| step.id != model.id))
                    && !self.answers.contains_key(&input.id)
                    && (!input.optional || self.entered_secrets.contains(&input.id))
                    && self.is_asked(input)
                    && self.uses_secret(model, &input.id)
            })
            .map(|(_, input)| input)
    }

    /// Secrets that a step uses. If the step fails, one of them may be wrong.
    pub fn used_secrets<'a>(&'a self, model: &'a Step) -> impl Iterator<Item = &'a Input> {
        let inputs = self.runbook().all_inputs().map(|(_, input)| input);
        inputs.filter(|input| {
            input.kind == InputKind::Secret
                && self.answers.contains_key(&input.id)
                && self.uses_secret(model, &input.id)
        })
    }

    /// Why an answer cannot change any more; `None` if it can, because only checks have used it. Secrets can always be
    /// entered again.
    pub fn why_answer_is_final(&self, id: &InputId) -> Option<String> {
        let (step, input) = self.runbook().input(id)?;
        let is_final = match step.and_then(|step| self.step(&step.id)) {
            _ if input.kind == InputKind::Secret => false,
            None => self.lifecycle != SessionLifecycle::Opening,
            Some(step) => match step.status {
                StepStatus::Locked | StepStatus::Ready => false,
                StepStatus::Active => step
                    .rows
                    .iter()
                    .any(|row| row.has_acted || row.status.has_open_attempt()),
                StepStatus::Closed(_) => true,
            },
        };
        is_final.then(|| format!("Firstlight has already acted on “{}”", input.title))
    }

    /// True if a question is open now.
    pub fn is_asked(&self, input: &Input) -> bool {
        RenderContext::local(self).applies_if_known(input.when.as_ref()) == Some(true)
    }

    /// True if an action or a check of a step uses a secret.
    pub(super) fn uses_secret(&self, model: &Step, secret: &InputId) -> bool {
        let pending_undo = self
            .open_changes()
            .filter(|_| model.runs_undo())
            .map(|entry| &entry.kind);
        let in_doubt_checks = (model.in_doubt.iter())
            .flat_map(|rule| std::iter::once(&rule.happened).chain(&rule.did_not));
        model
            .kinds()
            .chain(&model.guard)
            .chain(in_doubt_checks)
            .chain(model.undo.actions().iter().map(|action| &action.kind))
            .chain(pending_undo)
            .any(|kind| mentions_secret(kind, secret))
    }
}

fn mentions_secret(kind: &Kind, secret: &InputId) -> bool {
    let placeholder = secret_placeholder(secret.as_str());
    let mut is_used = false;
    kind.clone().visit_texts(&mut |slot| {
        let text = slot.as_str();
        let names = template::names(text).unwrap_or_default();
        is_used |= text.contains(&placeholder)
            || names
                .iter()
                .any(|name| name.parts() == ["inputs", secret.as_str()]);
    });
    is_used
}

/// Why a step cannot continue without a secret.
pub(super) fn lost_secret_message(secret: &Input) -> String {
    format!(
        "“{}” has to be entered again: it is never written down",
        secret.title
    )
}
