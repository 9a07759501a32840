//! Compares the phrases of an answers file with the chosen plan, while the cluster is still as it was.

use serde_json::Value;

use super::AnswersFile;
use runbook::{
    model::{Confirm, Danger, InputId, PlannedPhrase, Step},
    template::{self, Lookup, LookupError},
};
use session::{Need, RenderContext, State, StepStatus};

const NO_NUMBER: &str = "none";

/// Returns the file's phrase for a step that waits. A bare number gets the unit of its count.
pub(super) fn typed(state: &State, model: &Step, written: &str) -> String {
    let longer = state
        .runbook()
        .spelled_out(model, written, &RenderContext::local(state));
    let accepted = longer
        .into_iter()
        .find(|phrase| state.accepts_phrase(model, phrase, true));
    accepted.unwrap_or_else(|| written.to_owned())
}

/// True for the first change, and for the first stop. A training makes its backup before the plan is known.
pub(super) fn is_last_chance(state: &State, model: &Step) -> bool {
    let stops = model.kinds().any(|kind| kind.stopped_service().is_some());
    model.danger > Danger::Reads && !state.has_changed_anything()
        || stops && !state.has_run_a_stop()
}

/// Says why the run would certainly end at a later phrase.
pub(super) fn refusal(state: &State, answers: &AnswersFile) -> Option<String> {
    let known = WithLaterAnswers { state, answers };
    known.needed_phrases().into_iter().find_map(|(model, written, plan)| {
        let Confirm::Phrase(phrase) = &model.confirm else {
            return None;
        };
        let (runbook, context) = (state.runbook(), RenderContext::local(state));
        // The count was tried at the session's start. Before a resume, someone may have repaired the cause.
        if is_uncountable(written, plan) && state.resumed_at.is_none() {
            return Some(format!(
                "step `{}` will not accept \u{201c}{written}\u{201d}, because that number cannot be counted here. Repair the cause, which `firstlight doctor` names, or write \u{201c}{}\u{201d} below `type:`",
                model.id,
                runbook.phrase_without_count(phrase, &Settled(context))
            ));
        }
        (!runbook.phrase_may_fit(model, written, &Settled(context))).then(|| {
            format!(
                "step `{}` will ask for the phrase \u{201c}{}\u{201d}, not \u{201c}{written}\u{201d}. Correct it below `type:`",
                model.id,
                runbook.shown_phrase(phrase, &Settled(context))
            )
        })
    })
}

/// True if the phrase has a number, although the plan found nothing to count with.
fn is_uncountable(written: &str, plan: Option<&PlannedPhrase>) -> bool {
    let expected = plan.and_then(|plan| plan.numbers.as_ref());
    expected.is_some_and(|text| text.as_str() == NO_NUMBER) && numbers(written).next().is_some()
}

/// Says that a later phrase ends with a number that the plan does not predict.
pub(super) fn warning(state: &State, answers: &AnswersFile) -> Option<String> {
    let known = WithLaterAnswers { state, answers };
    known.needed_phrases().into_iter().find_map(|(model, written, plan)| {
        if is_uncountable(written, plan) {
            return Some(format!(
                "the phrase of step `{}` has a number that could not be counted when the session began. If it still cannot, the run stops at that step",
                model.id
            ));
        }
        let predicted = template::render(plan?.numbers.as_ref()?, &known).ok()?;
        let (best, number) = (numbers(&predicted).next()?, numbers(written).last()?);
        numbers(&predicted).all(|other| other != number).then(|| {
            format!(
                "the phrase of step `{}` has the number {number}, but the plan predicts {best}. If it differs then, the run stops at that step",
                model.id
            )
        })
    })
}

/// False if a step names its plans, and the file does not certainly choose one of them.
pub(super) fn is_planned(state: &State, answers: &AnswersFile, model: &Step) -> bool {
    model.planned.is_empty() || WithLaterAnswers { state, answers }.plan_of(model).is_some()
}

fn numbers(text: &str) -> impl Iterator<Item = u64> {
    text.split_whitespace().filter_map(|word| word.parse().ok())
}

/// The values that no later step can change.
struct Settled<'a>(RenderContext<'a>);

impl Lookup for Settled<'_> {
    fn get(&self, path: &[&str]) -> Result<Value, LookupError> {
        match path {
            ["cluster", _] | ["session", "mode"] => self.0.get(path),
            _ => Err(LookupError::NotYet),
        }
    }
}

/// The session's values, and the file's answers to the questions of later steps.
struct WithLaterAnswers<'a> {
    state: &'a State,
    answers: &'a AnswersFile,
}

impl<'a> WithLaterAnswers<'a> {
    fn is_ahead(&self, model: &Step) -> bool {
        self.state
            .step(&model.id)
            .is_some_and(|step| step.status == StepStatus::Locked)
    }

    fn plan_of(&self, model: &'a Step) -> Option<&'a PlannedPhrase> {
        let mode = self.state.session.opened.mode;
        let mut plans = model.planned.iter();
        plans.find(|plan| template::evaluate(&plan.when, mode, self) == Ok(true))
    }

    /// The later steps that the run gets to, each with its phrase in the file. It ends where the file has none.
    fn needed_phrases(&self) -> Vec<(&'a Step, &'a str, Option<&'a PlannedPhrase>)> {
        let Self { state, answers } = *self;
        let mut needed = Vec::new();
        if answers.copies_phrases {
            return needed;
        }
        for model in state.runbook().all_steps() {
            let has_phrase =
                matches!(model.confirm, Confirm::Phrase(_)) && model.excludes.is_none();
            if !has_phrase || !self.is_ahead(model) || answers.skip.contains_key(&model.id) {
                continue;
            }
            let need = state.need_so_far(model);
            let plan = self.plan_of(model);
            if need.is_no() || plan.is_none() && need != Need::Yes {
                continue;
            }
            let Some(written) = answers.phrases.get(&model.id) else {
                break;
            };
            needed.push((model, written.as_str(), plan));
        }
        needed
    }
}

impl Lookup for WithLaterAnswers<'_> {
    fn get(&self, path: &[&str]) -> Result<Value, LookupError> {
        if let ["inputs", id] = *path
            && let id = InputId::from(id)
            && let Some((Some(model), _)) = self.state.runbook().input(&id)
            && self.is_ahead(model)
        {
            let written = self.answers.inputs.get(&id).map_or("", |text| text.trim());
            return Ok(written.into());
        }
        RenderContext::local(self.state).get(path)
    }
}
