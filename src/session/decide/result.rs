//! Records the results of actions and checks, and recovers the result of an action that is in doubt.

use serde_json::Value;

use super::{DecideResult, DecisionDraft, Refusal, not_yet, resume::PHRASE_EXPIRED};
use crate::{
    ActionRequest, Attempt, AttemptId, CheckPurpose, CheckRequest, EarlierOutputs, Effect, Event,
    Finding, Outcome, Report, progress::gate::CHECK_TIMEOUT_MS,
};
use runbook::{
    kind::{Kind, catalog},
    model::InDoubtRule,
};

/// Time between two checks whether a host answers again, in milliseconds.
pub(super) const HOST_POLL_MS: u64 = 10_000;

/// Delay before the check whether an action has happened, in milliseconds.
const DOUBT_CHECK_DELAY_MS: u64 = 2_000;

impl DecisionDraft<'_> {
    /// The failure of a check with `may_fail` is its result.
    fn tolerate(&self, attempt: &crate::state::Attempt, outcome: &Outcome) -> Option<Outcome> {
        if self.state.is_best_effort(&attempt.step) {
            return crate::changes::best_effort::as_result(outcome);
        }
        let Outcome::Failed { why, cause } = outcome else {
            return None;
        };
        let action = self
            .state
            .runbook_step(&attempt.step)?
            .actions
            .get(attempt.action)?;
        let is_silent = matches!(cause, Some(crate::Cause::HostUnreachable { .. }));
        let outputs = crate::shared_outputs::Tolerated {
            problem: Some(why.clone()),
            no_result: cause
                .as_ref()
                .is_some_and(crate::Cause::leaves_unknown)
                .then_some(true),
        };
        (action.may_fail && attempt.undoes.is_none() && !is_silent)
            .then(|| Outcome::Done(Report::passes(why).with_outputs(outputs.into())))
    }

    pub(super) fn attempt_finished(&mut self, id: AttemptId, outcome: &Outcome) -> DecideResult {
        let Some(attempt) = self.state.attempts.get(&id) else {
            // Only the first result of an attempt counts.
            return (self.finish_block(id, outcome))
                .unwrap_or_else(|| self.finish_side_action(id, outcome));
        };
        let tolerated = self.tolerate(attempt, outcome);
        let outcome = tolerated.as_ref().unwrap_or(outcome);
        let polled = self.state.silent_hosts();
        let (step, host) = (attempt.step.clone(), attempt.host.clone());
        let (took_ms, host_was_asked) =
            (self.now.since(attempt.started_at), attempt.host_was_asked);
        self.emit(Event::AttemptFinished {
            attempt: id,
            outcome: outcome.clone(),
            took_ms,
        })?;
        match outcome {
            Outcome::InDoubt { .. } if host_was_asked => self.run_again_if_allowed(id),
            Outcome::InDoubt { .. } => self.recover_result(id),
            // The cause may be a changed result of an earlier step.
            Outcome::Refused { .. } | Outcome::Failed { .. } => {
                self.recheck();
                self.poll_silent_hosts(&polled);
                self.poll_failed_host(&step, &host, 0);
                Ok(())
            }
            // An undo can now stop at a host that was silent before.
            Outcome::Done(_) | Outcome::Cancelled { .. } => {
                self.poll_silent_hosts(&polled);
                Ok(())
            }
        }
    }

    pub(super) fn check_finished(
        &mut self,
        purpose: &CheckPurpose,
        report: &Report,
    ) -> DecideResult {
        match purpose {
            CheckPurpose::Gate {
                step,
                host,
                gate,
                epoch,
            } => self.gate_checked(step, host, *gate, *epoch, report),
            CheckPurpose::Happened { attempt } => self.happened_checked(*attempt, report),
            CheckPurpose::DidNotHappen { attempt } => self.did_not_happen_checked(*attempt, report),
            CheckPurpose::HostReachable { attempt } => self.reachability_checked(*attempt, report),
            CheckPurpose::HostAnswers { host } => self.silent_host_checked(host, report),
            CheckPurpose::HostReturned {
                host,
                absent_count: missed,
            } => self.excluded_host_checked(host, *missed, report),
            CheckPurpose::FailedHost { step, host, tries } => {
                self.failed_host_checked((step, host), *tries, report)
            }
            CheckPurpose::Guard { step, host, guard } => {
                self.guard_rechecked(step, host, *guard, report)
            }
            CheckPurpose::Watch { step, host } => self.watch_checked(step, host, report),
            CheckPurpose::Warning { step } => self.warning_checked(step, report),
            CheckPurpose::Recheck { step, host, gate } => {
                self.gate_rechecked(step, host, *gate, report)
            }
        }
    }

    fn happened_checked(&mut self, id: AttemptId, report: &Report) -> DecideResult {
        let Some(attempt) = self.state.attempts.get(&id) else {
            return Ok(());
        };
        let rule = self.in_doubt_rule(attempt);
        let has_did_not_check = rule.as_ref().is_some_and(|rule| rule.did_not.is_some());
        match report.finding {
            Finding::Holds => {
                let outputs = match attempt.kind.role() {
                    // They say whether the block is enforced.
                    Some(runbook::kind::Role::Blocks { .. }) => Some(report.outputs.clone()),
                    _ => attempt.kind.observed_outputs(&report.outputs),
                };
                let outputs = outputs.filter(|_| rule.is_none()).unwrap_or_default();
                self.emit(Event::DoubtSettled {
                    attempt: id,
                    happened: true,
                    by_person: false,
                    how: report.seen.clone(),
                    outputs,
                })
            }
            Finding::Fails if !has_did_not_check => {
                self.settle_as_not_happened(id, report.seen.clone())
            }
            Finding::Fails | Finding::Unknown => {
                if let Some(kind) = rule.and_then(|rule| rule.did_not) {
                    return self.check_unknown_result(
                        id,
                        CheckPurpose::DidNotHappen { attempt: id },
                        kind,
                        0,
                    );
                }
                self.stays_in_doubt(id, "checked", report)
            }
        }
    }

    fn did_not_happen_checked(&mut self, id: AttemptId, report: &Report) -> DecideResult {
        if !self.state.attempts.contains_key(&id) {
            return Ok(());
        }
        if report.finding == Finding::Holds {
            return self.settle_as_not_happened(id, report.seen.clone());
        }
        self.stays_in_doubt(id, "checked both ways", report)
    }

    fn stays_in_doubt(&mut self, attempt: AttemptId, how: &str, report: &Report) -> DecideResult {
        let silent = report.cause.as_ref().and_then(crate::Cause::silent_host);
        let open = self.state.attempts.get(&attempt);
        self.emit(Event::AttemptDoubted {
            attempt,
            why: format!(
                "{how}, but could not tell: {}",
                silent.map_or(report.seen.clone(), |host| format!(
                    "{host} does not answer"
                ))
            ),
            asked: false,
            silent: open.is_some_and(|open| silent == Some(&open.row_host)),
        })
    }

    pub(super) fn mark_in_doubt(&mut self, attempt: AttemptId, why: String) -> DecideResult {
        self.emit(Event::AttemptDoubted {
            attempt,
            why,
            asked: false,
            silent: false,
        })
    }

    /// Asks a host that answers again for the result of an action; otherwise checks again later.
    fn reachability_checked(&mut self, id: AttemptId, report: &Report) -> DecideResult {
        let attempt = self.state.attempts.get(&id);
        if !attempt.is_some_and(|attempt| attempt.doubt.is_some() && !attempt.host_was_asked) {
            return Ok(());
        }
        if report.finding == Finding::Unknown {
            self.check_reachability(id, HOST_POLL_MS);
            return Ok(());
        }
        let why = "its host answers again, and Firstlight is asking it for the result".to_owned();
        self.emit(Event::AttemptDoubted {
            attempt: id,
            why,
            asked: true,
            silent: false,
        })?;
        self.ask_host_for_result(id);
        Ok(())
    }

    fn check_reachability(&mut self, id: AttemptId, after_ms: u64) {
        let Some(attempt) = self.state.attempts.get(&id) else {
            return;
        };
        self.push_effect(Effect::Check(CheckRequest {
            purpose: CheckPurpose::HostReachable { attempt: id },
            host: attempt.host.clone(),
            kind: (catalog().built_in.host_answers)(),
            earlier_outputs: EarlierOutputs::new(),
            delay_ms: after_ms,
            timeout_ms: CHECK_TIMEOUT_MS,
        }));
    }

    /// Records that an action in doubt has not happened. It only runs again automatically while its phrase is fresh.
    fn settle_as_not_happened(&mut self, id: AttemptId, explanation: String) -> DecideResult {
        let attempt = self
            .state
            .attempts
            .get(&id)
            .filter(|attempt| attempt.undoes.is_none());
        let expired =
            attempt.filter(|attempt| self.is_phrase_expired(&attempt.step, attempt.started_at));
        let row = expired.map(|attempt| (attempt.step.clone(), attempt.host.clone()));
        let outputs = Value::Null;
        self.emit(Event::DoubtSettled {
            attempt: id,
            happened: false,
            by_person: false,
            how: explanation.clone(),
            outputs,
        })?;
        match row {
            Some((step, host)) => self.stop_row(
                &step,
                &host,
                format!("counts as not done: {explanation}; {PHRASE_EXPIRED}"),
            ),
            None => Ok(()),
        }
    }

    /// The action counts as running until its host has answered.
    pub(super) fn ask_host_for_result(&mut self, id: AttemptId) {
        let Some(attempt) = self.state.attempts.get(&id) else {
            return;
        };
        let timeout_ms = self
            .state
            .runbook_step(&attempt.step)
            .map_or(CHECK_TIMEOUT_MS, |step| {
                self.state.time_limit_ms(step, &attempt.row_host)
            });
        let request = ActionRequest {
            attempt: id,
            step: attempt.step.clone(),
            host: attempt.host.clone(),
            kind: attempt.kind.clone(),
            guards: Vec::new(),
            waived_guards: Vec::new(),
            awaited: Vec::new(),
            earlier_outputs: self.earlier_outputs_on(&attempt.host, &attempt.kind),
            timeout_ms,
        };
        self.push_effect(Effect::Reattach(request));
    }

    /// Finds out whether an action has happened. If its host may have a saved result, that is asked first, before
    /// anything else is sent there. An action that the runbook calls idempotent runs again; any other waits for the
    /// engineer.
    pub(super) fn recover_result(&mut self, id: AttemptId) -> DecideResult {
        let Some(attempt) = self.state.attempts.get(&id) else {
            return Ok(());
        };
        let rule = self.in_doubt_rule(attempt);
        if rule.is_some() || attempt.kind.happened_check().is_some() {
            return self.check_if_it_happened(id);
        }
        if self.may_run_again(attempt) && self.state.host_saves_result(attempt) {
            self.check_reachability(id, 0);
            return Ok(());
        }
        self.run_again_if_allowed(id)
    }

    fn may_run_again(&self, attempt: &Attempt) -> bool {
        attempt.undoes.is_some() || self.state.may_repeat(attempt)
    }

    fn run_again_if_allowed(&mut self, id: AttemptId) -> DecideResult {
        let Some(attempt) = self.state.attempts.get(&id) else {
            return Ok(());
        };
        if self.may_run_again(attempt) {
            let explanation =
                "its result is unknown, and the runbook allows another run".to_owned();
            return self.settle_as_not_happened(id, explanation);
        }
        Ok(())
    }

    pub(crate) fn check_if_it_happened(&mut self, id: AttemptId) -> DecideResult {
        let Some(attempt) = self.state.attempts.get(&id) else {
            return Err(Refusal::NoSuch(format!(
                "action {id} with an unknown result"
            )));
        };
        if attempt.doubt.is_none() {
            return not_yet("it is still running");
        }
        let runbook_check = self.in_doubt_rule(attempt).map(|rule| rule.happened);
        let Some(kind) = runbook_check.or_else(|| attempt.kind.happened_check()) else {
            if attempt.host_was_asked {
                return Ok(());
            }
            if self.state.host_saves_result(attempt) {
                self.check_reachability(id, 0);
                return self.mark_in_doubt(
                    id,
                    "Firstlight is asking its host for the result".to_owned(),
                );
            }
            return not_yet("only you can say whether it happened, with a reason");
        };
        self.check_unknown_result(
            id,
            CheckPurpose::Happened { attempt: id },
            kind,
            DOUBT_CHECK_DELAY_MS,
        )
    }

    fn check_unknown_result(
        &mut self,
        id: AttemptId,
        purpose: CheckPurpose,
        kind: Kind,
        after_ms: u64,
    ) -> DecideResult {
        let Some(attempt) = self.state.attempts.get(&id) else {
            return Ok(());
        };
        let (host, step) = (attempt.host.clone(), attempt.step.clone());
        match self.render_kind(&step, &host, &kind) {
            Ok(kind) => {
                self.push_effect(Effect::Check(
                    self.check_request(purpose, &host, kind, after_ms),
                ));
                Ok(())
            }
            Err(refusal) => self.mark_in_doubt(id, format!("cannot check: {refusal}")),
        }
    }

    /// Returns the runbook's rule for an unknown result. It describes the step's own actions, not an undo.
    fn in_doubt_rule(&self, attempt: &Attempt) -> Option<InDoubtRule> {
        let model = self.state.runbook_step(&attempt.step)?;
        model.in_doubt.clone().filter(|_| attempt.undoes.is_none())
    }
}
