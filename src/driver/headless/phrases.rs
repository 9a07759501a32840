//! Compares the phrases of an answers file with the chosen plan, while the cluster is still as it was.

use super::{
    AnswersFile,
    counts::{Counts, earlier_counts},
};
use runbook::{
    kind::Kind,
    model::{Confirm, PlannedPhrase, Step},
    output::Output as _,
    phrase_forms::DIGITS,
    template,
};
use session::{
    Basis, Later, Need, RenderContext, State, StepStatus, Turn, Walk, shared_outputs::Counted,
};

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
    // A result that a phrase names may be read again.
    let settled = state.foreseen(Basis::Answers, Later::Unknown);
    let (runbook, settled) = (state.runbook(), RenderContext::local(&settled).certain());
    later_phrases(state, answers).into_iter().find_map(|later| {
        let LaterPhrase { model, written, .. } = later;
        let Confirm::Phrase(phrase) = &model.confirm else {
            return None;
        };
        let report = later.count.as_ref().and_then(|count| counts.report(count));
        let counted = report.and_then(|report| Counted::from_json(&report.outputs));
        let forms = counted.as_ref().map(|counted| &counted.forms[..]);
        let reason = report.map(|report| format!(": {}", report.seen.trim_end_matches('.')));
        let (id, reason) = (&model.id, reason.unwrap_or_default());
        let is_uncountable = later.is_uncountable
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
            expected_count(forms, counted.as_ref(), &later.predicted)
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
    let mut kinds = Vec::new();
    for LaterPhrase { model, count, .. } in later_phrases(state, answers) {
        // Such a plan is chosen by the result of an earlier count, which may be outdated.
        if model.planned.iter().any(has_no_number) {
            kinds.extend(earlier_counts(state).map(|(_, kind)| kind));
        }
        kinds.extend(count);
    }
    kinds
}

fn has_no_number(plan: &PlannedPhrase) -> bool {
    let numbers = plan.numbers.as_ref();
    numbers.is_some_and(|text| text.as_str() == NO_NUMBER)
}

/// Says that a later phrase ends with a number that the plan does not predict.
pub(super) fn warning(state: &State, answers: &AnswersFile) -> Option<String> {
    later_phrases(state, answers).into_iter().find_map(|later| {
        let (best, number) = (later.predicted.first()?, numbers(later.written).last()?);
        if later.predicted.contains(&number) {
            return None;
        }
        Some(format!(
            "the phrase of step `{}` has the number {number}, but the plan predicts {best}. If it differs then, the run stops at that step",
            later.model.id
        ))
    })
}

fn numbers(text: &str) -> impl Iterator<Item = u64> {
    text.split_whitespace().filter_map(|word| word.parse().ok())
}

/// The file's phrase for a later step that the run gets to.
struct LaterPhrase<'a> {
    model: &'a Step,
    written: &'a str,
    /// True if the chosen plan found nothing to count with.
    is_uncountable: bool,
    predicted: Vec<u64>,
    count: Option<Kind>,
}

/// It ends where the file has no phrase.
fn later_phrases<'a>(state: &'a State, answers: &'a AnswersFile) -> Vec<LaterPhrase<'a>> {
    let mut phrases = Vec::new();
    if answers.copies_phrases {
        return phrases;
    }
    let mut walk = Walk::new(state, Basis::Steps, Later::File(answers));
    while let Some(turn) = walk.next() {
        let (model, plan) = (turn.step, turn.plan);
        if !matches!(model.confirm, Confirm::Phrase(_)) || model.excludes.is_some() {
            continue;
        }
        let need = sure_need(state, &turn);
        if need.is_no() || plan.is_none() && need != Need::Yes {
            continue;
        }
        let Some(written) = answers.phrases.get(&model.id) else {
            break;
        };
        let known = walk.planned().certain();
        let predicted = plan.and_then(|plan| template::render(plan.numbers.as_ref()?, &known).ok());
        let count = plan.and_then(|plan| {
            let mut kind = plan.count.clone()?;
            template::render_kind(&mut kind, &known).ok()?;
            Some(kind)
        });
        phrases.push(LaterPhrase {
            model,
            written,
            is_uncountable: plan.is_some_and(has_no_number),
            predicted: numbers(&predicted.unwrap_or_default()).collect(),
            count,
        });
    }
    phrases
}

/// Whether a step after the current one runs. The walk follows a run that does not end early, but this one may. So the
/// results so far have to agree.
pub(super) fn sure_need(state: &State, turn: &Turn<'_>) -> Need {
    let is_later = state
        .step(&turn.step.id)
        .is_some_and(|step| step.status == StepStatus::Locked);
    if !is_later || turn.is_skipped {
        return Need::No(String::new());
    }
    turn.need.clone().and(|| state.need_so_far(turn.step))
}
