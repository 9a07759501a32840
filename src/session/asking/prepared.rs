//! Answers that were written down before the session. A run and its prediction read them in the same way.
//!
//! A question that the file leaves open gets what the wizard selects. If the wizard selects nothing, the run ends.

use super::picks::{self, FIRST, RECOMMENDED};
use crate::{
    Command, GivenAnswer, OpenInput, RecordedAnswer, RenderContext, State, is_advised,
    shared_outputs::Advice,
};
use runbook::{
    model::{Choice, Input, InputId, InputKind, Step, StepId},
    shipped,
};

/// An answers file.
pub trait PreparedAnswers: Sync {
    fn text(&self, input: &InputId) -> Option<&str>;
    fn has_secret(&self, input: &InputId) -> bool;
    fn skips(&self, step: &StepId) -> bool;
    fn aborts_after(&self, step: &StepId) -> bool;
    /// True for a dry run without a file. Where a run would end at a question, it takes the first answer that goes on.
    fn is_preview(&self) -> bool;
}

type Prepared = Result<Option<GivenAnswer>, String>;

impl State {
    pub fn has_shipped_runbook(&self) -> bool {
        shipped::by_file(&self.session.opened.runbook_name).is_some()
    }

    /// Returns what the file answers to an open question; `None` if it needs no answer. The error says how to go on.
    pub fn prepared_answer(&self, open: OpenInput<'_>, file: &dyn PreparedAnswers) -> Prepared {
        let input = open.input;
        if file.has_secret(&input.id) {
            return Ok(Some(GivenAnswer::Secret));
        }
        if let Some(text) = self.written_answer(input, file) {
            let context = RenderContext::local(self);
            if choice_of(input, text).is_some_and(|choice| context.why_ruled_out(choice).is_some())
            {
                let why = format!("is `{}`, which is not offered now", text.trim());
                return self.way_on(input, &why, file);
            }
            return Ok(Some(GivenAnswer::Text(text.to_owned())));
        }
        if let Some((later, text)) = self.answer_for_later(input, file) {
            return self.answer_ahead(input, later, text);
        }
        if self.may_recommend(input) {
            return self.recommended_answer(input, file);
        }
        if !open.is_required {
            if file.is_preview() && self.ends_with_answer(input) {
                return self.way_on(input, "ends the run", file);
            }
            return Ok(None);
        }
        if input.kind.has_list() {
            return self.way_on(input, "is not answered", file);
        }
        Err(format!(
            "input `{}` is not answered: {}",
            input.id, input.title
        ))
    }

    /// True if the answer or the default of a question ends the run before any change, and another answer would go on.
    pub fn ends_with_answer(&self, input: &Input) -> bool {
        let Some(RecordedAnswer::Text(text)) = RenderContext::local(self).answer(input) else {
            return false;
        };
        let choice = choice_of(input, &text);
        choice.is_some_and(|choice| !self.goes_on_with(input, choice)) && self.has_way_on(input)
    }

    /// Returns the file's own answer to a question, unless an earlier question has taken it.
    pub fn written_answer<'a>(
        &self,
        input: &Input,
        file: &'a dyn PreparedAnswers,
    ) -> Option<&'a str> {
        let text = file.text(&input.id)?;
        let means_agreed = input.agreed.is_some()
            && matches!(input.kind, InputKind::Pick { .. })
            && text.trim() == RECOMMENDED;
        let is_taken = self
            .earlier_answer(input)
            .is_some_and(|taken| text::phrase::is_same(taken, text));
        (!means_agreed && (!is_taken || self.was_refused_before_resume(input))).then_some(text)
    }

    /// True if an earlier process has ended at this question. Whoever resumes the session knows why.
    fn was_refused_before_resume(&self, input: &Input) -> bool {
        let InputKind::Pick {
            from, also_from, ..
        } = &input.kind
        else {
            return false;
        };
        let mut lists = also_from.iter().chain([from]);
        !self.answers.contains_key(&input.id)
            && self.outputs.contains_key(from)
            && self.agreed_command(input).is_none()
            && lists.all(|list| self.resumed_outputs.get(list) == self.outputs.get(list))
    }

    /// The answer to an earlier question that offers the preview of this one's list.
    pub(super) fn earlier_answer(&self, later: &Input) -> Option<&str> {
        let inputs = self.all_inputs().map(|(_, input)| input);
        let mut earlier = inputs.filter(|input| is_preview_of(input, later));
        earlier.find_map(|input| match self.answers.get(&input.id)? {
            RecordedAnswer::Picked { value, .. } => Some(value.as_str()),
            RecordedAnswer::Text(_) | RecordedAnswer::Secret => None,
        })
    }

    /// The later question for which this one chooses.
    pub(super) fn later_question(&self, earlier: &Input) -> Option<&Input> {
        let mut inputs = self.all_inputs().map(|(_, input)| input);
        inputs.find(|later| is_preview_of(earlier, later))
    }

    fn answer_for_later<'a>(
        &self,
        input: &Input,
        file: &'a dyn PreparedAnswers,
    ) -> Option<(&Input, &'a str)> {
        let later = self.later_question(input)?;
        let text = file.text(&later.id)?.trim();
        (text != RECOMMENDED).then_some((later, text))
    }

    /// An entry that only the later list will have is chosen there.
    fn answer_ahead(&self, input: &Input, later: &Input, text: &str) -> Prepared {
        let entries = RenderContext::local(self).pick_entries(input);
        // The later question also takes an entry that is not usable.
        let is_listed = picks::choose(later, &entries, text).is_ok();
        match picks::choose(input, &entries, text) {
            Ok(_) => Ok(Some(GivenAnswer::Text(text.to_owned()))),
            Err(_) if input.optional && !is_listed && self.will_list(later, text) => Ok(None),
            Err(why) => Err(format!(
                "input `{0}`: {why}. Write an entry as `{0}` under `inputs:`, or bring a file with --backup",
                later.id
            )),
        }
    }

    /// False for a question that never recommends anything.
    pub fn may_recommend(&self, input: &Input) -> bool {
        input.agreed.is_some()
            || match &input.kind {
                InputKind::Choice(choices) => choices.iter().any(Choice::may_be_advised),
                InputKind::Pick { .. } => RenderContext::local(self)
                    .pick_entries(input)
                    .iter()
                    .any(is_advised),
                _ => false,
            }
    }

    fn recommended_answer(&self, input: &Input, file: &dyn PreparedAnswers) -> Prepared {
        let context = RenderContext::local(self);
        let answer = if let Some(Command::Answer { .. }) = self.agreed_command(input) {
            self.agreed_answer(input)
        } else if let Some(differs) = self.why_earlier_choice_ends_the_run(input) {
            return self.way_on(
                input,
                &format!("no longer follows from the plan. {differs}"),
                file,
            );
        } else if self.has_earlier_choice(input) || input.agreed.is_none() {
            context.proposed_answer(input)
        } else {
            context.advised_answer(input)
        };
        let text = match answer {
            Some(RecordedAnswer::Text(text) | RecordedAnswer::Picked { value: text, .. }) => text,
            _ if input.optional && self.later_question(input).is_none() => return Ok(None),
            _ => return self.way_on(input, "is not answered, and nothing is recommended", file),
        };
        if let Some(choice) = context
            .offered_choices(input)
            .into_iter()
            .find(|choice| choice.value == text)
            && !self.goes_on_with(input, choice)
            && (choice.takes_in || self.has_way_on(input))
        {
            let why = format!(
                "is not answered, and the recommendation is “{}”",
                context.choice_label(choice)
            );
            return self.way_on(input, &why, file);
        }
        if let Some(RecordedAnswer::Text(default) | RecordedAnswer::Picked { value: default, .. }) =
            context.answer(input)
            && default != text
            && !self.has_shipped_runbook()
            && !input
                .agreed
                .iter()
                .flat_map(|agreed| &agreed.unattended)
                .any(|when| context.is_true(when))
            && !file.is_preview()
        {
            return Err(format!(
                "input `{0}` is not answered: its default is `{default}`, but `{text}` is recommended. Write `{0}: {text}` or `{0}: {default}` under `inputs:`",
                input.id
            ));
        }
        // The record then shows that the file has not named it.
        if self.later_question(input).is_some() && self.means_entry(input, RECOMMENDED, &text) {
            return Ok(Some(GivenAnswer::Text(RECOMMENDED.to_owned())));
        }
        Ok(Some(GivenAnswer::Text(text)))
    }

    fn means_entry(&self, input: &Input, word: &str, value: &str) -> bool {
        let entries = RenderContext::local(self).pick_entries(input);
        let entry = |text| match picks::choose(input, &entries, text) {
            Ok(RecordedAnswer::Picked { entry, .. }) => Some(entry),
            _ => None,
        };
        entry(word).is_some_and(|meant| Some(meant) == entry(value))
    }

    /// The last comparison that has found an earlier choice outdated.
    fn outdated_choice(&self, input: &Input) -> Option<Advice> {
        input.agreed.as_ref()?.when.as_ref()?;
        let all = self.all_results::<Advice>();
        all.filter(|advice| advice.differs.is_some()).last()
    }

    fn has_earlier_choice(&self, input: &Input) -> bool {
        self.outdated_choice(input).is_some()
    }

    /// A file that has named no plan follows a better one.
    fn why_earlier_choice_ends_the_run(&self, input: &Input) -> Option<String> {
        let advice = self.outdated_choice(input)?;
        let is_named = self
            .earlier_answer(input)
            .is_some_and(|text| ![FIRST, RECOMMENDED].contains(&text));
        advice.differs.filter(|_| is_named || !advice.better)
    }

    pub(super) fn step_that_asks(&self, input: &Input) -> Option<&Step> {
        self.runbook().input(&input.id)?.0
    }
}

fn choice_of<'a>(input: &'a Input, text: &str) -> Option<&'a Choice> {
    let InputKind::Choice(choices) = &input.kind else {
        return None;
    };
    choices.iter().find(|choice| choice.value == text.trim())
}

fn is_preview_of(earlier: &Input, later: &Input) -> bool {
    match (&earlier.kind, &later.kind) {
        (
            InputKind::Pick { from, list, .. },
            InputKind::Pick {
                preview_from,
                list: later_list,
                ..
            },
        ) => {
            later.agreed.is_some()
                && earlier.id != later.id
                && preview_from.as_ref() == Some(from)
                && list == later_list
        }
        _ => false,
    }
}
