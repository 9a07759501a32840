//! The next question for a person, the questions of a step, and which answers can still change.

use crate::{RenderContext, State, StepState, StepStatus, state::SessionLifecycle};
use runbook::{
    kind::Kind,
    model::{ChecklistItem, Input, InputId, InputKind, Step, StepId},
    template,
};

/// What the session waits for. The wizard, line mode and answers files only differ in how they ask it.
#[derive(Debug)]
pub enum Question<'a> {
    /// Accept the consequences, answer the runbook's own questions, and begin.
    Begin {
        /// Those that are not accepted yet.
        consequences: Vec<&'a ChecklistItem>,
        inputs: Vec<OpenInput<'a>>,
    },
    Step(StepQuestion<'a>),
    /// Enter these again for a step that has begun.
    Secrets(&'a Step, Vec<&'a Input>),
}

/// Tick the items of a step, answer its questions, and confirm it.
#[derive(Debug)]
pub struct StepQuestion<'a> {
    pub step: &'a StepState,
    pub model: &'a Step,
    pub unticked: Vec<&'a ChecklistItem>,
    pub inputs: Vec<OpenInput<'a>>,
}

/// A question that nobody has answered.
#[derive(Debug, Clone, Copy)]
pub struct OpenInput<'a> {
    pub input: &'a Input,
    /// False if it is optional, or if its default counts.
    pub is_required: bool,
}

impl State {
    /// Returns what a person has to answer next; `None` while steps run. [`Self::problem`] says what blocks a step.
    pub fn question(&self) -> Option<Question<'_>> {
        if self.lifecycle == SessionLifecycle::Opening {
            let (consequences, inputs) = (
                self.runbook().consequences.iter(),
                self.runbook().inputs.iter(),
            );
            return Some(Question::Begin {
                consequences: consequences
                    .filter(|item| !self.acknowledged.contains(&item.id))
                    .collect(),
                inputs: self.open_inputs(inputs.filter(|input| self.is_asked(input))),
            });
        }
        let step = self.current_step()?;
        let model = self.runbook_step(&step.id)?;
        if step.status != StepStatus::Ready {
            let lost: Vec<_> = self.lost_secrets(model).collect();
            return (!lost.is_empty()).then_some(Question::Secrets(model, lost));
        }
        Some(Question::Step(StepQuestion {
            step,
            model,
            unticked: self
                .checklist(model)
                .filter(|item| !step.ticked.contains(&item.id))
                .collect(),
            inputs: self.open_inputs(self.questions_of(model)),
        }))
    }

    pub fn open_inputs<'a>(&self, asked: impl Iterator<Item = &'a Input>) -> Vec<OpenInput<'a>> {
        asked
            .filter(|input| !self.answers.contains_key(&input.id))
            .map(|input| OpenInput {
                input,
                is_required: !input.optional && RenderContext::local(self).answer(input).is_none(),
            })
            .collect()
    }

    /// Returns the checklist items of a step that apply. If that is unknown, an item applies.
    pub fn checklist<'a>(&'a self, model: &'a Step) -> impl Iterator<Item = &'a ChecklistItem> {
        model.checklist.iter().filter(move |item| {
            RenderContext::local(self).applies_if_known(item.when.as_ref()) != Some(false)
        })
    }

    /// The boxes that an answers file has left open in a step that has begun. A person ticks them by typing its phrase again.
    pub fn boxes_of_phrase(&self, id: &StepId) -> Vec<&ChecklistItem> {
        let step = self.step(id).filter(|step| step.needs_phrase_again());
        let Some((step, model)) = step.zip(self.runbook_step(id)) else {
            return Vec::new();
        };
        let open = self.checklist(model);
        open.filter(|item| !step.ticked.contains(&item.id))
            .collect()
    }

    /// Says what the phrase confirms besides the step.
    pub fn describe_boxes_of_phrase(&self, id: &StepId) -> Option<String> {
        let context = RenderContext::local(self);
        let boxes = self.boxes_of_phrase(id).into_iter();
        let texts: Vec<_> = boxes.map(|item| context.display(&item.text)).collect();
        (!texts.is_empty()).then(|| format!("The phrase also confirms: {}", texts.join(" ")))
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
        self.all_inputs()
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
        let inputs = self.all_inputs().map(|(_, input)| input);
        inputs.filter(|input| {
            input.kind == InputKind::Secret
                && self.answers.contains_key(&input.id)
                && self.uses_secret(model, &input.id)
        })
    }

    /// Why an answer cannot change any more; `None` if it can, because only checks have used it. Secrets and limits can
    /// always be given again.
    pub fn why_answer_is_final(&self, id: &InputId) -> Option<String> {
        let (step, input) = self.runbook().input(id)?;
        let is_final = match step.and_then(|step| self.step(&step.id)) {
            _ if matches!(input.kind, InputKind::Secret | InputKind::Limit) => false,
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
        input.kind != InputKind::Limit
            && RenderContext::local(self).applies_if_known(input.when.as_ref()) == Some(true)
    }

    /// True if an action or a check of a step uses a secret.
    pub(crate) fn uses_secret(&self, model: &Step, secret: &InputId) -> bool {
        let pending_undo = self
            .open_changes()
            .filter(|_| model.runs_undo())
            .map(|entry| &entry.kind);
        let in_doubt_checks = (model.in_doubt.iter())
            .flat_map(|rule| std::iter::once(&rule.happened).chain(&rule.did_not));
        model
            .kinds()
            .chain(model.guards())
            .chain(in_doubt_checks)
            .chain(model.undo.actions().iter().map(|action| &action.kind))
            .chain(pending_undo)
            .any(|kind| mentions_input(kind, secret))
    }
}

pub(crate) fn mentions_input(kind: &Kind, secret: &InputId) -> bool {
    let placeholder = runbook::secret_mark::of(secret.as_str());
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
pub(crate) fn lost_secret_message(secret: &Input) -> String {
    format!(
        "“{}” has to be entered again: it is never written down",
        secret.title
    )
}
