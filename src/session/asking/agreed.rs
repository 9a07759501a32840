//! Answers that follow from an earlier decision, so that the engineer chooses only once.

use crate::{
    Command, GivenAnswer, RecordedAnswer, RenderContext, State, asking::picks,
    shared_outputs::EntryName,
};
use runbook::model::{Input, InputKind, Step};
use runbook::output::Output as _;

impl State {
    /// Returns the agreed answer, if the question offers it now.
    pub(crate) fn agreed_answer(&self, input: &Input) -> Option<RecordedAnswer> {
        let context = RenderContext::local(self);
        let agreed = input.agreed.as_ref()?;
        let text = context.render(&agreed.answer).ok()?;
        if let InputKind::Pick { .. } = input.kind {
            let all = context.pick_entries(input);
            let sha256 = context.render_if_known(agreed.sha256.as_ref());
            let mut entries = all.clone();
            entries.retain(|entry| {
                crate::is_usable(entry)
                    && (sha256.is_none() || EntryName::read(entry).sha256 == sha256)
            });
            let mut answer = picks::choose(input, &entries, &text).ok()?;
            if let (Some(_), RecordedAnswer::Picked { value, entry }) = (sha256, &mut answer) {
                *value = crate::exact_answer(input, &all, entry)?;
            }
            return Some(answer);
        }
        let is_offered = context
            .offered_choices(input)
            .iter()
            .any(|choice| choice.value == text);
        is_offered.then_some(RecordedAnswer::Text(text))
    }

    /// Returns the command that gives the agreed answer, if that still stands.
    pub fn agreed_command(&self, input: &Input) -> Option<Command> {
        let stands =
            RenderContext::local(self).applies_if_known(input.agreed.as_ref()?.when.as_ref())?;
        let given = match self.agreed_answer(input).filter(|_| stands)? {
            RecordedAnswer::Text(text) => GivenAnswer::Text(text),
            RecordedAnswer::Picked { value, .. } => GivenAnswer::Pick(value),
            RecordedAnswer::Secret => return None,
        };
        Some(Command::Answer {
            input: input.id.clone(),
            given,
        })
    }

    /// True if the engineer was asked again, or has given another answer than the agreed one.
    pub fn is_decided_anew(&self, model: &Step) -> bool {
        let mut agreed = model.inputs.iter().filter(|input| input.agreed.is_some());
        model.decision.is_some()
            && (self.must_ask_again(model)
                || agreed.any(|input| {
                    RenderContext::local(self).answer(input) != self.agreed_answer(input)
                }))
    }

    /// True if an earlier decision has answered the step, and nothing has changed since.
    pub fn has_standing_agreement(&self, model: &Step) -> bool {
        let mut agreed = model
            .inputs
            .iter()
            .filter_map(|input| input.agreed.as_ref());
        agreed.any(|agreed| agreed.when.is_some())
            && !model.with.is_empty()
            && !self.must_ask_again(model)
    }

    /// Why Firstlight has gone back over this question.
    pub fn why_revisited(&self, model: &Step) -> Option<&String> {
        self.went_back_because
            .as_ref()
            .filter(|_| self.revisited.contains(&model.id))
    }

    /// True if an earlier decision does not answer the step after all. After going back, the engineer may want another answer.
    pub(crate) fn must_ask_again(&self, model: &Step) -> bool {
        let mut agreed = model.inputs.iter().filter(|input| input.agreed.is_some());
        agreed
            .any(|input| self.revisited.contains(&model.id) || self.agreed_command(input).is_none())
    }
}
