//! Counts how often a failure was answered, so that an answer that does not help is not recommended for ever.

use std::sync::Arc;

use crate::{
    Attempt, Cause, Finding, GateState, ProblemKind, RowStatus, Stamp, State, StepRow, StepState,
    problems::problem::on,
};
use runbook::{
    model::{HostName, Step, StepId},
    plan::describe_on,
};

/// After this many answers that led to the same failure, none is recommended.
const FAILED_ANSWERS_MAX: usize = 2;
/// A gate is waited for at least this much longer than its time, in milliseconds.
const EXTRA_WAIT_MS: u64 = 60_000;

/// What was wrong when a step was tried again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Failure {
    /// An action with this number has stopped, with these words.
    Action(HostName, usize, String),
    Gate(HostName, usize),
    /// The result of the step has changed, with these words.
    Outdated(String),
    ServiceRuns(HostName),
    /// A check could not tell whether an action has happened.
    Doubt(crate::AttemptId),
}

impl Failure {
    pub(crate) fn outdated(why: &str) -> Self {
        Self::Outdated(without_numbers(why))
    }

    /// What keeps a row from going on.
    pub(crate) fn of_row(row: &StepRow) -> Option<Self> {
        let host = row.host.clone();
        match &row.status {
            // Waiting for a host is no failure.
            _ if row.silent_host().is_some() => None,
            RowStatus::Stopped {
                why,
                auto_retry: false,
            } => Some(Self::Action(host, row.next_action, without_numbers(why))),
            RowStatus::Verifying { .. } => {
                let has_not_passed = |gate: &GateState| {
                    gate.is_required() && gate.finding().is_some_and(|is| is != Finding::Holds)
                };
                Some(Self::Gate(host, row.gates.iter().position(has_not_passed)?))
            }
            _ => None,
        }
    }
}

/// Times, process ids and ports differ between two failures that are the same.
fn without_numbers(message: &str) -> String {
    let words = message.split_whitespace();
    words
        .filter(|word| !word.contains(|char: char| char.is_ascii_digit()))
        .collect()
}

impl State {
    pub(crate) fn count_answer(&mut self, step: &StepId, failure: Option<Failure>) {
        if let Some(failure) = failure {
            Arc::make_mut(&mut self.answered_failures).push((step.clone(), failure));
        }
    }

    pub(crate) fn count_retry(&mut self, step: &StepId, host: &HostName) {
        self.count_answer(step, self.row(step, host).and_then(Failure::of_row));
    }

    /// Going back answers what has stopped the current step.
    pub(crate) fn count_going_back(&mut self) {
        if let Some(step) = self.current_step() {
            let (id, failure) = (step.id.clone(), step.rows.iter().find_map(Failure::of_row));
            self.count_answer(&id, failure);
        }
    }

    /// The steps with `if_reverted` that have to run again.
    fn reverted_steps(&self) -> impl Iterator<Item = &Step> {
        self.steps_with_models()
            .filter(|(step, model)| {
                model.if_reverted.is_some() && step.reopen_reason.is_some() && !step.is_closed()
            })
            .map(|(_, model)| model)
    }

    /// The runbook's explanation, while a reverted change blocks the session.
    pub fn revert_cause(&self) -> Option<String> {
        let is_started =
            self.unwanted_service().is_some() && self.running_excluded_host().is_none();
        let stops = self.done_models().filter(|model| {
            is_started
                && model
                    .action_kinds()
                    .any(|kind| kind.stopped_service().is_some())
        });
        let context = crate::RenderContext::local(self);
        self.reverted_steps()
            .chain(stops)
            .find_map(|model| context.render_if_known(model.if_reverted.as_ref()))
    }

    /// Each time can have another host and other words.
    fn is_reverted_again(&self) -> bool {
        self.reverted_steps().any(|model| {
            let answered = self.answered_failures.iter();
            answered
                .filter(|(id, failure)| *id == model.id && matches!(failure, Failure::Outdated(_)))
                .count()
                > 1
        })
    }

    /// Names the check that shows whether an attempt has happened, or else its action.
    fn describe_doubt(&self, model: &Step, attempt: &Attempt) -> String {
        let rule = model.in_doubt.as_ref().filter(|_| attempt.undoes.is_none());
        let context = crate::RenderContext::new(self, &attempt.host);
        let check = rule
            .and_then(|rule| context.render_kind(&rule.happened).ok())
            .or_else(|| attempt.kind.happened_check());
        let describe = |kind| describe_on(kind, self.inventory(), &attempt.host);
        match &check {
            Some(check) => format!("Check: {}", describe(check)),
            None => format!("The action was: {}", describe(&attempt.kind)),
        }
    }

    /// Says what to find out, if the usual answer to a problem has failed twice in the same way.
    pub(crate) fn advice_after_failed_answers(
        &self,
        step: &StepState,
        model: &Step,
        kind: &ProblemKind,
        now: Stamp,
    ) -> Option<String> {
        let of_row = |host| step.row(host).and_then(Failure::of_row);
        // The first reopening, and the first check of a doubt, are counted although they answer nothing.
        let (failure, not_answers, question) = match kind {
            ProblemKind::SilentHost(_)
            | ProblemKind::MissingValue(_)
            | ProblemKind::Gate {
                cause: Some(Cause::StillStarting),
                ..
            } => return None,
            ProblemKind::Stopped(host, _) | ProblemKind::UnknownCheck(host) => (
                of_row(host)?,
                0,
                format!("why: run the step's commands by hand{}", on(host)),
            ),
            ProblemKind::Gate {
                host,
                gate,
                finding,
                cause,
            } => {
                let question = format!("why the check does not pass{}: read the logs", on(host));
                let can_rerun =
                    model.idempotent && model.has_changes() && *finding == Finding::Fails;
                let within_ms = model.gates.get(*gate)?.within_ms;
                if !can_rerun
                    && *cause != Some(Cause::UnusableFile)
                    && has_waited_in_vain(step.row(host)?, within_ms, now)
                {
                    return Some(format!(
                        "Waiting has not helped, so no answer is recommended. Find out {question}."
                    ));
                }
                (of_row(host)?, 0, question)
            }
            ProblemKind::Outdated if self.is_reverted_again() => {
                return Some("This has happened before, so no answer is recommended. Remove the cause, and then repeat the step.".to_owned());
            }
            ProblemKind::Outdated => (
                Failure::outdated(step.reopen_reason.as_deref()?),
                1,
                "what keeps changing the result of this step".to_owned(),
            ),
            ProblemKind::ServiceRuns { host, service } => (
                Failure::ServiceRuns(host.clone()),
                0,
                format!("what keeps the {service} on {host} running, such as a supervisor"),
            ),
            ProblemKind::InDoubt(_, attempt) if self.attempts.get(attempt)?.is_host_silent => {
                return None;
            }
            ProblemKind::InDoubt(host, attempt) => (
                Failure::Doubt(*attempt),
                1,
                format!(
                    "by hand whether it has happened{}. {}",
                    on(host),
                    self.describe_doubt(model, self.attempts.get(attempt)?)
                ),
            ),
        };
        let answered = self.answered_failures.iter();
        let same = answered.filter(|(id, other)| *id == step.id && *other == failure);
        (same.count() >= FAILED_ANSWERS_MAX + not_answers).then(|| {
            format!(
                "Trying again has failed twice in the same way, so no answer is recommended. Find out {question}."
            )
        })
    }
}

/// True if a gate has had its time twice more.
fn has_waited_in_vain(row: &StepRow, within_ms: u64, now: Stamp) -> bool {
    let extra = within_ms.saturating_mul(2).max(EXTRA_WAIT_MS);
    matches!(row.status, RowStatus::Verifying { since } if now.since(since) > within_ms.saturating_add(extra))
}
