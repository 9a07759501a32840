//! The answers that a `choice` offers, with their words: from the runbook, or from the list of an earlier step.

use serde_json::Value;

use crate::{RenderContext, shared_outputs::FoundChoice};
use runbook::{
    model::{Choice, Input, InputKind},
    output::Output as _,
    outputs,
    text::Text,
};

outputs! {
    /// Finds an entry without copying the long texts of the others.
    struct ChoiceName {
        choice: String,
    }
}

impl RenderContext<'_> {
    /// Returns the answers that a choice offers now.
    pub fn offered_choices<'b>(&self, input: &'b Input) -> Vec<&'b Choice> {
        let InputKind::Choice(choices) = &input.kind else {
            return Vec::new();
        };
        let is_offered = |choice: &&Choice| {
            self.applies_if_known(choice.when.as_ref()) == Some(true)
                && !self.list_lacks(choice)
                && !self
                    .found_choice(choice)
                    .is_some_and(|found| found.unlisted)
        };
        choices.iter().filter(is_offered).collect()
    }

    /// Returns the first offered answer that is recommended now.
    pub fn recommended_choice<'b>(&self, input: &'b Input) -> Option<&'b Choice> {
        self.offered_choices(input).into_iter().find(|choice| {
            choice.advised.iter().any(|advised| self.is_true(advised))
                || self.found_choice(choice).is_some_and(|found| found.advised)
        })
    }

    /// Returns the text under which a choice is offered.
    pub fn choice_label(&self, choice: &Choice) -> String {
        let shown = self.choice_words(choice).shown;
        shown.unwrap_or_else(|| choice.value.clone())
    }

    /// A text of the runbook is missing while one of its values is unknown.
    pub fn choice_words(&self, choice: &Choice) -> FoundChoice {
        let mut words = self.found_choice(choice).unwrap_or_default();
        let fill = |found: &mut Option<String>, written: &Option<Text>| {
            if found.is_none() {
                *found = self.render_if_known(written.as_ref());
            }
        };
        fill(&mut words.shown, &choice.shown);
        fill(&mut words.means, &choice.means);
        fill(&mut words.does, &choice.does);
        fill(&mut words.details, &choice.details);
        fill(&mut words.because, &choice.because);
        if words.cells.is_none() && !choice.cells.is_empty() {
            let cells = choice.cells.iter().map(|cell| self.render(cell).ok());
            words.cells = Some(cells.collect::<Option<_>>().unwrap_or_default());
        }
        words
    }

    /// Says why nobody can give this answer, not even an answers file.
    pub(crate) fn why_ruled_out(&self, choice: &Choice) -> Option<String> {
        if let Some(when) = &choice.when
            && self.rules_out(when)
        {
            return Some(self.why_false(when));
        }
        if !self.list_lacks(choice) {
            return None;
        }
        let (register, _) = choice.found_in.as_ref()?;
        let step = self.state.step_with_register(register.as_str())?;
        Some(format!("“{}” did not find it", step.title))
    }

    /// Without a result, for example after the step was done by hand, the list rules nothing out.
    fn list_lacks(&self, choice: &Choice) -> bool {
        self.list_of(choice).is_some() && self.found_choice(choice).is_none()
    }

    fn found_choice(&self, choice: &Choice) -> Option<FoundChoice> {
        let mut entries = self.list_of(choice)?.iter();
        let entry = entries.find(|entry| ChoiceName::read(entry).choice == choice.value)?;
        Some(FoundChoice::read(entry))
    }

    fn list_of(&self, choice: &Choice) -> Option<&Vec<Value>> {
        let (register, list) = choice.found_in.as_ref()?;
        if let Some(foresight) = &self.state.foresight
            && foresight.open_outputs.contains(register)
        {
            return None;
        }
        let outputs = self.state.outputs.get(register)?.values().next()?;
        outputs.get(list)?.as_array()
    }
}
