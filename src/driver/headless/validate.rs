//! Finds missing and wrong answers before a session starts. Without this check, the session would stop in the middle,
//! and leave the cluster as it is at that step.

use std::collections::BTreeMap;

use serde_json::Value;

use super::AnswersFile;
use runbook::{
    model::{Condition, Confirm, Input, InputId, InputKind, Runbook, Step},
    need::{Knowledge, Need},
    problem::did_you_mean,
    template::{self, Lookup, LookupError, RenderError},
};
use session::{
    Command, RecordedAnswer, RenderContext, SessionLifecycle, State, StepStatus, decide,
    normalize_answer,
};

/// Descriptions of missing and wrong answers.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct AnswerProblems {
    /// These will certainly stop the session.
    pub certain: Vec<String>,
    /// These stop the session if a certain step is needed, which is not known yet.
    pub possible: Vec<String>,
}

impl AnswerProblems {
    fn add(&mut self, is_needed: Option<bool>, problem: String) {
        match is_needed {
            Some(true) => self.certain.push(problem),
            Some(false) => {}
            None => self.possible.push(problem),
        }
    }
}

/// Compares the answers with the rest of a session.
pub fn validate_answers(state: &State, answers: &AnswersFile) -> AnswerProblems {
    let mut gaps = AnswerProblems::default();
    if state.is_over() {
        return gaps;
    }
    let (runbook, answers) = (state.runbook(), &*answers.for_session(state));
    gaps.certain = invalid_entries(runbook, answers);
    gaps.certain.extend(exclusion_refusal(state, answers));
    gaps.certain
        .extend(super::validate_selections::invalid_selections(
            runbook, answers,
        ));
    let mut known = KnownAtStart::new(state);
    let is_opening = state.lifecycle == SessionLifecycle::Opening;
    for item in &runbook.consequences {
        if is_opening
            && !state.acknowledged.contains(&item.id)
            && !answers.acknowledge.contains(&item.id.0)
        {
            let text = template::render_known(&item.text, &known);
            gaps.certain
                .push(format!("consequence `{}` is not accepted: {text}", item.id));
        }
    }
    for input in &runbook.inputs {
        known.add_answer(input, Some(true), is_opening, answers, &mut gaps);
    }
    // True if an answer in the file ends the session early. Only the phases that always run come after it.
    let mut ends_early = false;
    for (phase, step) in runbook.steps_with_phases() {
        let step_state = state.step(&step.id);
        let is_waiting = step_state.is_some_and(|step_state| {
            matches!(step_state.status, StepStatus::Locked | StepStatus::Ready)
        });
        let is_ahead = is_waiting && (phase.always || state.end_reason().is_none());
        let mut is_needed = if ends_early && !phase.always {
            Some(false)
        } else {
            known.is_needed(step)
        };
        if is_ahead && answers.skip.contains_key(&step.id) {
            if !step.may_skip {
                gaps.add(
                    is_needed,
                    format!("step `{}` may not be skipped: {}", step.id, step.title),
                );
            }
            is_needed = Some(false);
        }
        for input in &step.inputs {
            known.add_answer(input, is_needed, is_ahead, answers, &mut gaps);
            let has_rows = matches!(input.kind, InputKind::Rows { .. })
                && answers
                    .inputs
                    .get(&input.id)
                    .is_some_and(|rows| !rows.is_empty());
            if has_rows && is_opening && known.is_off_route(step) {
                gaps.certain.push(format!("input `{}` would have no effect, because this route leaves out “{}”: remove it, or take the other route", input.id, step.title));
            }
        }
        let ends = step
            .ends
            .as_ref()
            .and_then(|ends| known.applies(Some(&ends.when)));
        ends_early |= is_needed == Some(true) && ends == Some(true);
        if is_ahead {
            for item in step.checklist.iter().filter(|item| !item.in_person) {
                if step_state.is_some_and(|step_state| step_state.ticked.contains(&item.id))
                    || answers.tick.contains(&item.id.0)
                {
                    continue;
                }
                let is_needed = match known.applies(item.when.as_ref()) {
                    Some(true) => is_needed,
                    _ if is_needed == Some(false) => is_needed,
                    other => other,
                };
                gaps.add(
                    is_needed,
                    format!(
                        "checklist item `{}` of step `{}` is not ticked",
                        item.id, step.id
                    ),
                );
            }
            if let Some(problem) = missing_confirmation(step, answers, &known) {
                // A phrase with open values has always been accepted here, also for a step that the plan leaves out.
                let is_open = matches!(&step.confirm, Confirm::Phrase(phrase) if template::render(phrase, &known).is_err());
                if is_open
                    && answers.phrases.contains_key(&step.id)
                    && runbook.need(step, &known) != Need::Yes
                {
                    is_needed = is_needed.filter(|is_needed| !is_needed);
                }
                gaps.add(is_needed, problem);
            }
        }
    }
    gaps
}

/// Why the dead hosts in the answers cannot be excluded together.
fn exclusion_refusal(state: &State, answers: &AnswersFile) -> Option<String> {
    let mut next = state.clone();
    // A running action there must end first.
    let to_exclude = answers.hosts_to_exclude(state).filter(|(host, _)| {
        let mut attempts = state.attempts.values();
        state.exclusion(host).is_none() && !attempts.any(|attempt| &attempt.host == *host)
    });
    for (host, reason) in to_exclude {
        let command = Command::ExcludeHost {
            host: host.clone(),
            reason: reason.clone(),
        };
        match decide(&next, next.last_event_at, &command) {
            Ok(decision) => next = decision.next,
            Err(refusal) => return Some(format!("{host} cannot be excluded: {refusal}")),
        }
    }
    None
}

/// Answers that come too late, because the session has already used others.
pub fn late_answers(state: &State, answers: &AnswersFile) -> Vec<String> {
    let late = answers.inputs.iter().filter_map(|(id, text)| {
        let given = recorded_answer(state, id)?;
        let (_, input) = state.runbook().input(id)?;
        let why = state
            .why_answer_is_final(id)
            .filter(|_| !state.is_over() && is_different(input, text, given))?;
        Some(format!("input `{id}` stays `{given}`: {why}"))
    });
    late.collect()
}

/// Returns the answer that the session has, unless it is a secret.
pub(super) fn recorded_answer<'a>(state: &'a State, id: &InputId) -> Option<&'a str> {
    match state.answers.get(id)? {
        RecordedAnswer::Text(given) | RecordedAnswer::Picked { value: given, .. } => Some(given),
        RecordedAnswer::Secret => None,
    }
}

/// True if the file has another answer than the session. Different spellings of the same value do not count.
pub(super) fn is_different(input: &Input, text: &str, given: &str) -> bool {
    normalize_answer(&input.kind, text).map_or(true, |text| text != given)
}

/// Why a step would not be allowed to run.
fn missing_confirmation(
    step: &Step,
    answers: &AnswersFile,
    known: &KnownAtStart<'_>,
) -> Option<String> {
    let (id, title) = (&step.id, &step.title);
    match &step.confirm {
        Confirm::None => None,
        Confirm::Phrase(_) if step.excludes.is_some() => None,
        Confirm::Key if answers.run.contains(&id.0) => None,
        Confirm::Key => Some(format!(
            "step `{id}` is not allowed to run (`run:`): {title}"
        )),
        Confirm::Phrase(phrase) => {
            let runbook = known.state.runbook();
            let shown = runbook.shown_phrase(phrase, known);
            let message = format!("step `{id}` asks for the phrase \u{201c}{shown}\u{201d}");
            match answers.phrases.get(id) {
                None => Some(format!("{message}: {title}")),
                Some(typed) => (!runbook.phrase_may_fit(step, typed, known, None))
                    .then(|| format!("{message}, not \u{201c}{typed}\u{201d}")),
            }
        }
    }
}

/// Finds ids that the runbook does not have, and answers that a question does not offer.
fn invalid_entries(runbook: &Runbook, answers: &AnswersFile) -> Vec<String> {
    let consequences = runbook.consequences.iter().map(|item| item.id.as_str());
    let checklists = runbook
        .all_steps()
        .flat_map(|step| &step.checklist)
        .map(|item| item.id.as_str());
    let inputs = runbook.all_inputs().map(|(_, input)| input.id.as_str());
    let answered = answers.inputs.keys().chain(answers.secrets.keys());
    let steps: Vec<_> = runbook.all_steps().map(|step| step.id.as_str()).collect();
    let mut problems = [
        unknown_ids(
            "acknowledge",
            "consequence",
            answers.acknowledge.listed_ids(),
            consequences.collect(),
        ),
        unknown_ids(
            "tick",
            "checklist item",
            answers.tick.listed_ids(),
            checklists.collect(),
        ),
        unknown_ids("inputs", "input", answered, inputs.collect()),
        unknown_ids("run", "step", answers.run.listed_ids(), steps.clone()),
        unknown_ids("type", "step", answers.phrases.keys(), steps.clone()),
        unknown_ids("skip", "step", answers.skip.keys(), steps.clone()),
        unknown_ids("override", "step", answers.overrides.keys(), steps),
    ]
    .concat();
    for (_, input) in runbook.all_inputs() {
        let given = answers.inputs.get(&input.id);
        if let Some(why) = given.and_then(|text| normalize_answer(&input.kind, text).err()) {
            problems.push(format!("input `{}`: {why}", input.id));
        }
    }
    problems
}

/// Describes each id below a key of the file that the runbook does not have.
fn unknown_ids(
    key: &str,
    what: &str,
    named: impl Iterator<Item: ToString>,
    known: Vec<&str>,
) -> Vec<String> {
    let names = named
        .map(|name| name.to_string())
        .filter(|name| !known.contains(&name.as_str()));
    let problems = names.map(|name| {
        let suggestion = did_you_mean(&name, known.iter().copied());
        let suggestion = suggestion
            .map(|suggestion| format!(" ({suggestion})"))
            .unwrap_or_default();
        format!("{key}: the runbook has no {what} `{name}`{suggestion}")
    });
    problems.collect()
}

/// The facts that are known before the first step: the cluster, the mode, and answers to questions that certainly
/// come.
pub(super) struct KnownAtStart<'a> {
    state: &'a State,
    inputs: BTreeMap<&'a str, String>,
}

impl<'a> KnownAtStart<'a> {
    /// Without any answer.
    pub(super) fn new(state: &'a State) -> Self {
        Self {
            state,
            inputs: BTreeMap::new(),
        }
    }

    fn is_off_route(&self, step: &Step) -> bool {
        self.state.runbook().need_on_route(step, self).is_no()
    }

    /// Whether the file has to be ready for a step, if that is known.
    pub(super) fn is_needed(&self, step: &Step) -> Option<bool> {
        self.state.runbook().need(step, self).expectation()
    }

    /// Whether a condition applies, if that is known.
    pub(super) fn applies(&self, when: Option<&Condition>) -> Option<bool> {
        Need::when(when, self).expectation()
    }

    /// Adds the answer to a question. `is_needed` is about its step. `is_open` is true if it can still be answered.
    fn add_answer(
        &mut self,
        input: &'a Input,
        is_needed: Option<bool>,
        is_open: bool,
        answers: &AnswersFile,
        gaps: &mut AnswerProblems,
    ) {
        let is_asked = match (is_needed, self.applies(input.when.as_ref())) {
            (Some(false), _) | (_, Some(false)) => Some(false),
            (Some(true), Some(true)) => Some(true),
            _ => None,
        };
        let is_corrected = self.state.why_answer_is_final(&input.id).is_none()
            && answers.inputs.contains_key(&input.id);
        let given = match self.state.answers.get(&input.id).filter(|_| !is_corrected) {
            Some(RecordedAnswer::Text(text)) => Some(text.clone()),
            // Conditions cannot depend on these answers before the session.
            Some(RecordedAnswer::Picked { .. } | RecordedAnswer::Secret) => return,
            None => {
                let text = answers
                    .inputs
                    .get(&input.id)
                    .filter(|_| is_open || is_corrected);
                text.and_then(|text| normalize_answer(&input.kind, text).ok())
            }
        };
        if input.kind == InputKind::Secret && answers.secrets.contains_key(&input.id) {
            return;
        }
        if given.is_none()
            && is_asked != Some(false)
            && let Some(agreed) = input
                .agreed
                .as_ref()
                .filter(|agreed| agreed.unattended.is_some())
            && let applies @ (None | Some(true)) = self.applies(agreed.unattended.as_ref())
        {
            // The agreed answer replaces the default.
            if applies == Some(true)
                && is_asked == Some(true)
                && matches!(input.kind, InputKind::Choice(_))
                && let Ok(answer) = template::render(&agreed.answer, self)
            {
                self.inputs.insert(input.id.as_str(), answer);
            }
            return;
        }
        if is_open && given.is_none() && !input.optional && input.default.is_none() {
            gaps.add(
                is_asked,
                format!("input `{}` is not answered: {}", input.id, input.title),
            );
        }
        if matches!(input.kind, InputKind::Pick { .. } | InputKind::Secret) {
            return;
        }
        let default = input
            .default
            .as_ref()
            .and_then(|text| template::render(text, self).ok());
        let fallback = default.or_else(|| input.optional.then(String::new));
        let value = match is_asked {
            Some(true) => given.or(fallback),
            Some(false) => fallback,
            None => fallback.filter(|fallback| given.is_none_or(|given| given == *fallback)),
        };
        self.inputs
            .extend(value.map(|value| (input.id.as_str(), value)));
    }
}

impl Knowledge for KnownAtStart<'_> {
    fn evaluate(&self, condition: &Condition) -> Result<bool, RenderError> {
        template::evaluate(condition, self.state.session.opened.mode, self)
    }
}

impl Lookup for KnownAtStart<'_> {
    fn is_forecast(&self) -> bool {
        true
    }

    fn get(&self, path: &[&str]) -> Result<Value, LookupError> {
        match path {
            ["cluster", _] | ["session", "mode"] | ["service", _, "runs_held"] => {
                RenderContext::local(self.state).get(path)
            }
            ["inputs", id] => self
                .inputs
                .get(id)
                .cloned()
                .map(Value::String)
                .ok_or(LookupError::NotYet),
            _ => Err(LookupError::NotYet),
        }
    }
}
