//! Compares the phrases of an answers file with the chosen plan, while the cluster is still as it was.

use serde_json::Value;

use super::{
    AnswersFile,
    counts::{Counts, earlier_counts},
};
use runbook::{
    kind::Kind,
    model::{Confirm, InputId, PlannedPhrase, Step},
    output::Output as _,
    phrase_forms::DIGITS,
    template::{self, Lookup, LookupError},
};
use session::{Need, RenderContext, State, StepStatus, shared_outputs::Counted};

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

/// Says why the run would certainly end at a later phrase.
pub(super) fn refusal(state: &State, answers: &AnswersFile, counts: &Counts) -> Option<String> {
    let state = &counts.update(state);
    let known = WithLaterAnswers { state, answers };
    known.needed_phrases().into_iter().find_map(|(model, written, plan)| {
        let Confirm::Phrase(phrase) = &model.confirm else {
            return None;
        };
        let (runbook, settled) = (state.runbook(), Settled(RenderContext::local(state)));
        let report = known.count_of(plan).and_then(|count| counts.report(&count));
        let counted = report.and_then(|report| Counted::from_json(&report.outputs));
        let forms = counted.as_ref().map(|counted| &counted.forms[..]);
        let reason = report.map(|report| format!(": {}", report.seen.trim_end_matches('.')));
        let (id, reason) = (&model.id, reason.unwrap_or_default());
        let is_uncountable = plan.is_some_and(has_no_number)
            || forms.is_some_and(|forms| forms.iter().all(|form| !form.contains(DIGITS)));
        if is_uncountable && numbers(written).next().is_some() {
            let right = runbook.phrase_with_count(phrase, &settled, |forms| {
                Some((*forms.iter().find(|form| !form.contains(DIGITS))?).to_owned())
            });
            return Some(format!(
                "step `{id}` will not accept \u{201c}{written}\u{201d}, because that number cannot be counted here{reason}. Repair the cause, which `firstlight doctor` names, or write \u{201c}{right}\u{201d} below `type:`"
            ));
        }
        if runbook.phrase_may_fit(model, written, &settled, forms) {
            return None;
        }
        let right = runbook.phrase_with_count(phrase, &settled, |forms| {
            expected_count(forms, counted.as_ref(), &known.numbers_of(plan))
        });
        Some(format!(
            "step `{id}` will ask for the phrase \u{201c}{right}\u{201d}, not \u{201c}{written}\u{201d}{reason}. Correct it below `type:`"
        ))
    })
}

/// The count that a phrase will probably have. `N` stays if nobody knows the number.
fn expected_count(forms: &[&str], counted: Option<&Counted>, predicted: &[u64]) -> Option<String> {
    if let Some(total) = counted.and_then(|counted| counted.total.clone()) {
        return Some(total);
    }
    let start = counted.and_then(|counted| counted.forms.first());
    let mut forms = forms.iter();
    let form = forms.find(|form| start.is_none_or(|start| form.starts_with(start.as_str())))?;
    Some(match predicted.first() {
        Some(number) => form.replace(DIGITS, &number.to_string()),
        None => (*form).to_owned(),
    })
}

/// The checks that say which counts the later phrases can have.
pub(super) fn needed_counts(state: &State, answers: &AnswersFile) -> Vec<Kind> {
    let known = WithLaterAnswers { state, answers };
    let mut kinds = Vec::new();
    for (model, _, plan) in known.needed_phrases() {
        // Such a plan is chosen by the result of an earlier count, which may be outdated.
        if model.planned.iter().any(has_no_number) {
            kinds.extend(earlier_counts(state).map(|(_, kind)| kind));
        }
        kinds.extend(known.count_of(plan));
    }
    kinds
}

fn has_no_number(plan: &PlannedPhrase) -> bool {
    let numbers = plan.numbers.as_ref();
    numbers.is_some_and(|text| text.as_str() == NO_NUMBER)
}

/// Says that a later phrase ends with a number that the plan does not predict.
pub(super) fn warning(state: &State, answers: &AnswersFile) -> Option<String> {
    let known = WithLaterAnswers { state, answers };
    known.needed_phrases().into_iter().find_map(|(model, written, plan)| {
        let predicted = known.numbers_of(plan);
        let (best, number) = (predicted.first()?, numbers(written).last()?);
        (!predicted.contains(&number)).then(|| {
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

    fn count_of(&self, plan: Option<&PlannedPhrase>) -> Option<Kind> {
        let mut kind = plan?.count.clone()?;
        template::render_kind(&mut kind, self).ok()?;
        Some(kind)
    }

    fn numbers_of(&self, plan: Option<&PlannedPhrase>) -> Vec<u64> {
        let text = plan.and_then(|plan| template::render(plan.numbers.as_ref()?, self).ok());
        numbers(&text.unwrap_or_default()).collect()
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
