//! Finds missing and wrong answers before a session starts. Without this check, the session would stop in the middle,
//! and leave the cluster as it is at that step.

use super::AnswersFile;
use runbook::{
    kind::ValueFormat,
    model::{ChecklistItem, Confirm, Input, InputId, InputKind, NO_LIMIT, Runbook, Step},
    problem::did_you_mean,
    template,
};
use session::{
    Asked, Command, Later, Need, RecordedAnswer, RenderContext, SessionLifecycle, State,
    StepStatus, Turn, Walk, decide, normalize_answer,
};

use text::{compose::JoinExt as _, phrase};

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
        // Several steps can need the same limit.
        if self.certain.contains(&problem) {
            return;
        }
        self.possible.retain(|other| *other != problem);
        match is_needed {
            Some(true) => self.certain.push(problem),
            Some(false) => {}
            None => self.possible.push(problem),
        }
    }

    /// Adds the questions that nothing answers. `is_needed` is about their step.
    fn add_questions(
        &mut self,
        state: &State,
        questions: &[Asked<'_>],
        is_needed: Option<bool>,
        answers: &AnswersFile,
    ) {
        for Asked {
            input, is_certain, ..
        } in questions
        {
            let Input { id, title, .. } = input;
            let has_answer = answers.inputs.contains_key(id)
                || state.answers.contains_key(id)
                || input.optional
                || input.default.is_some()
                || state.may_recommend(input);
            if !has_answer {
                let is_asked = if *is_certain { is_needed } else { None };
                self.add(is_asked, format!("input `{id}` is not answered: {title}"));
            }
        }
    }

    /// Adds the ticks and the confirmation that a later step lacks. `state` is the session at that step.
    pub fn add_confirmations(&mut self, state: &State, turn: &Turn<'_>, answers: &AnswersFile) {
        let (step, context) = (turn.step, RenderContext::local(state));
        for item in step.checklist.iter().filter(|item| !item.in_person) {
            let is_ticked = state
                .step(&step.id)
                .is_some_and(|step| step.ticked.contains(&item.id));
            if !is_ticked && !answers.tick.contains(&item.id.0) {
                let need = turn.need.clone().and(|| context.need(item.when.as_ref()));
                let problem = describe_unticked(state, step, item);
                self.add(need.expectation(), problem);
            }
        }
        if let Some(problem) = missing_confirmation(state, step, answers) {
            let is_needed = match turn.need {
                // A file for a resume may take the session only as far as a step of its route.
                Need::Yes if state.has_run_a_stop() && !step.route.is_empty() => None,
                _ => turn.need.expectation(),
            };
            self.add(is_needed, problem);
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
    gaps.certain.extend(phrases_of_persons(state, answers));
    gaps.certain.extend(exclusion_refusal(state, answers));
    gaps.certain
        .extend(answers_of_excluded_hosts(state, answers));
    let mut walk = Walk::new(state, Later::File(answers));
    let is_opening = state.lifecycle == SessionLifecycle::Opening;
    for item in &runbook.consequences {
        if is_opening
            && !state.acknowledged.contains(&item.id)
            && !answers.acknowledge.contains(&item.id.0)
        {
            let known = RenderContext::local(walk.state()).certain();
            let text = template::render_known(&item.text, &known);
            gaps.certain
                .push(format!("consequence `{}` is not accepted: {text}", item.id));
        }
    }
    let questions = walk.begin();
    gaps.add_questions(walk.state(), &questions, Some(true), answers);
    while let Some(turn) = walk.next() {
        let (ahead, step, is_needed) = (walk.state(), turn.step, turn.need.expectation());
        for input in &step.inputs {
            let has_rows = matches!(input.kind, InputKind::Rows { .. })
                && answers.inputs.contains_key(&input.id);
            if has_rows && is_opening && ahead.is_off_route(step) {
                gaps.certain.push(format!("input `{}` would have no effect, because this route leaves out “{}”: remove it, or take the other route", input.id, step.title));
            }
        }
        if !turn.is_skipped && !turn.need.is_no() {
            gaps.certain
                .extend(unreadable_answers(ahead, step, answers));
        }
        if state
            .step(&step.id)
            .is_some_and(|step| step.status == StepStatus::Active)
        {
            continue;
        }
        if !turn.is_skipped {
            gaps.add_questions(ahead, &turn.questions, is_needed, answers);
            gaps.add_confirmations(ahead, &turn, answers);
        } else if !step.may_skip {
            gaps.add(
                is_needed,
                format!("step `{}` may not be skipped: {}", step.id, step.title),
            );
        }
    }
    gaps
}

/// Says why a run would end later, by what the session has found so far.
pub(super) fn foreseen_end(state: &State, answers: &AnswersFile) -> Option<String> {
    let mut gaps = AnswerProblems::default();
    let mut walk = Walk::new(state, Later::File(answers));
    while let Some(turn) = walk.next() {
        let is_later = state
            .step(&turn.step.id)
            .is_some_and(|step| step.status == StepStatus::Locked);
        // The walk follows a run that does not end early, but this one may. So the results so far have to agree.
        if !is_later
            || turn.is_skipped
            || !turn.need.is_expected()
            || state.need_so_far(turn.step).is_no()
        {
            continue;
        }
        let is_overridden = answers.overrides.contains_key(&turn.step.id);
        for input in turn
            .step
            .inputs
            .iter()
            .filter(|input| state.is_asked(input))
        {
            gaps.certain.extend(state.foreseen_refusal(
                &turn.step.id,
                input,
                answers,
                is_overridden,
            ));
        }
        gaps.add_confirmations(walk.state(), &turn, answers);
    }
    (!gaps.certain.is_empty()).then(|| gaps.certain.join("\n  "))
}

/// Finds the phrases that a limit replaces.
fn phrases_of_persons(state: &State, answers: &AnswersFile) -> Vec<String> {
    let problems = answers.phrases.keys().filter_map(|id| {
        let limit = state.limit_of(state.runbook_step(id)?)?;
        Some(format!("only a person types the phrase of step `{id}`. Delete it, and write `{}: NUMBER` under `inputs:`", limit.id))
    });
    problems.collect()
}

pub(super) fn why_limit_is_missing(
    state: &State,
    step: &Step,
    answers: &AnswersFile,
) -> Option<String> {
    let limit = state.limit_of(step)?;
    (!answers.inputs.contains_key(&limit.id)).then(|| {
        format!(
            "input `{}` is not answered: {}. Write a number, or `{NO_LIMIT}`. `firstlight start --dry-run` shows what to expect",
            limit.id, limit.title
        )
    })
}

pub(super) fn describe_unticked(state: &State, step: &Step, item: &ChecklistItem) -> String {
    let text = template::render_known(&item.text, &RenderContext::local(state).certain());
    format!(
        "checklist item `{0}` of step `{1}` is not ticked: \u{201c}{text}\u{201d} If that is true, add `{0}` to `only` under `tick:`",
        item.id, step.id
    )
}

/// Describes each answer that an action of this step could not read, such as a selection of tasks. The session records it
/// as a text, and only that action knows the syntax.
fn unreadable_answers(state: &State, step: &Step, answers: &AnswersFile) -> Vec<String> {
    let formats = step.action_kinds().flat_map(|kind| kind.formats());
    let problems = formats.filter_map(|(text, format)| {
        let ValueFormat::Parsed(problem) = format else {
            return None;
        };
        let mut inputs = Vec::new();
        for name in template::names(text.as_str()).ok()? {
            let ["inputs", id] = name.parts()[..] else {
                return None;
            };
            let id = InputId::from(id);
            // An empty answer selects nothing.
            if !answers.inputs.contains_key(&id) || recorded_answer(state, &id)?.is_empty() {
                return None;
            }
            inputs.push(id);
        }
        let input = inputs.first()?;
        let why = problem(&RenderContext::local(state).render(text).ok()?)?;
        Some(format!("input `{input}`: {why}"))
    });
    problems.collect()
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

/// The questions for a host that the file answers with one of its dead hosts, although a step has to run there.
fn answers_of_excluded_hosts(state: &State, answers: &AnswersFile) -> Vec<String> {
    let inputs = state.all_inputs().map(|(_, input)| input);
    let for_hosts = inputs.filter(|input| matches!(input.kind, InputKind::Host(_)));
    let problems = for_hosts.filter_map(|input| {
        let host = answers.inputs.get(&input.id)?.trim();
        answers.leave_out.get(&host.into())?;
        let step = state.step_on_answer(input).filter(|step| {
            !answers.skip.contains_key(&step.id) && !state.answers.contains_key(&input.id)
        })?;
        Some(format!(
            "input `{}`: {host} is in `leave_out`, and step `{}` would have to run there",
            input.id, step.id
        ))
    });
    problems.collect()
}

/// Answers that come too late, because the session has already used others.
pub fn late_answers(state: &State, answers: &AnswersFile) -> Vec<String> {
    let late = answers.inputs.keys().filter_map(|id| {
        let given = recorded_answer(state, id)?;
        let (_, input) = state.runbook().input(id)?;
        let text = state.written_answer(input, answers)?;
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
    if matches!(input.kind, InputKind::Pick { .. }) {
        return !phrase::is_same(text, given);
    }
    normalize_answer(&input.kind, text).map_or(true, |text| text != given)
}

/// Why a step would not be allowed to run.
fn missing_confirmation(state: &State, step: &Step, answers: &AnswersFile) -> Option<String> {
    let phrase = match &step.confirm {
        _ if state.limit_of(step).is_some() => return why_limit_is_missing(state, step, answers),
        Confirm::Key => return answers.why_not_allowed(state, step),
        Confirm::Phrase(phrase) if step.excludes.is_none() && !answers.is_preview => phrase,
        Confirm::None | Confirm::Phrase(_) => return None,
    };
    let known = RenderContext::local(state).certain();
    let shown = template::render_known(phrase, &known);
    let message = format!(
        "step `{}` asks for the phrase \u{201c}{shown}\u{201d}",
        step.id
    );
    let Some(typed) = answers.phrases.get(&step.id) else {
        return Some(format!("{message}: {}", step.title));
    };
    let may_fit = match template::render(phrase, &known) {
        Ok(whole) => phrase::is_same(typed, &whole),
        // Only the words before the first unknown value can be compared.
        Err(_) => {
            let start = shown.split('<').next().unwrap_or_default();
            let count = start
                .split_whitespace()
                .count()
                .saturating_sub(usize::from(!start.ends_with(' ')));
            let words = |text: &str| text.split_whitespace().take(count).joined(" ");
            phrase::is_same(&words(typed), &words(start))
        }
    };
    (!may_fit).then(|| format!("{message}, not \u{201c}{typed}\u{201d}"))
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
        unknown_ids(
            "abort_after",
            "step",
            answers.abort_after.iter(),
            steps.clone(),
        ),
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
        let suggestion = suggestion.map_or_default(|suggestion| format!(" ({suggestion})"));
        format!("{key}: the runbook has no {what} `{name}`{suggestion}")
    });
    problems.collect()
}
