//! Limits. A phrase with a number agrees to a loss that its reader has just seen. An answers file is written earlier, so it
//! states the most that it accepts, and the step's guard compares that.

use super::questions::mentions_input;
use crate::{Event, State};
use runbook::model::{Input, InputKind, Step};

impl State {
    pub fn limits(&self) -> impl Iterator<Item = &Input> {
        let inputs = self.all_inputs().map(|(_, input)| input);
        inputs.filter(|input| input.kind == InputKind::Limit)
    }

    /// The limit that an answers file states in place of this step's phrase.
    pub fn limit_of(&self, model: &Step) -> Option<&Input> {
        self.limits()
            .find(|limit| model.guards().any(|guard| mentions_input(guard, &limit.id)))
    }

    pub(crate) fn has_limit_for(&self, model: &Step) -> bool {
        self.limit_of(model)
            .is_some_and(|limit| self.answers.contains_key(&limit.id))
    }

    /// A person who continues the session of an answers file confirms each loss, and is not bound by its limits.
    pub(crate) fn withdrawals_of_limits(&self) -> Vec<Event> {
        let stated = self
            .limits()
            .filter(|limit| self.answers.contains_key(&limit.id));
        stated
            .map(|limit| Event::Answered {
                input: limit.id.clone(),
                answer: None,
            })
            .collect()
    }
}
