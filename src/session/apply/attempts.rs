//! Events about attempts to run actions: their results, and the changes to undo.

use std::sync::Arc;

use crate::{
    AttemptId, Cause, Event, Finding, Outcome, Report, ServiceChange, Stamp, UnknownCheck,
    problems::failed_answers::Failure,
    state::{Attempt, RowStatus, State, UndoStatus},
    values::shared_outputs::{Enforcement, Undone},
};
use runbook::output::Output as _;
use serde_json::Value;

use super::{ApplyError, ApplyResult};
use runbook::model::{HostName, Register, Step, StepId};

impl State {
    pub(super) fn attempt_started(&mut self, event: &Event, at: Stamp) -> ApplyResult {
        let Event::AttemptStarted {
            attempt,
            step,
            host,
            action,
            undoes,
            kind,
            inverse,
            register,
            ..
        } = event
        else {
            return Ok(());
        };
        if attempt.0 != self.next_attempt {
            return Err(ApplyError::Attempt(*attempt));
        }
        let row_host = match undoes {
            Some(_) if self.runbook_step(step).is_none_or(Step::runs_undo) => {
                self.first_row_host(step)?
            }
            _ => host.clone(),
        };
        self.block_may_end(host, kind);
        self.count_retry(step, &row_host);
        if undoes.is_some() && self.blocking_undo().is_some() {
            self.forget_undo_failures();
        }
        let row = self.row_mut(step, &row_host)?;
        if !matches!(row.status, RowStatus::Waiting | RowStatus::Stopped { .. }) {
            return Err(ApplyError::step(
                step,
                "a row starts an action while another is open",
            ));
        }
        (row.stopped_by, row.cause) = (None, None);
        (row.was_refused, row.stored_problem) = (false, None);
        row.is_service_absent = false;
        row.status = RowStatus::Running {
            attempt: *attempt,
            since: at,
        };
        self.next_attempt += 1;
        if let Some(entry) = undoes {
            self.undo_mut(*entry)?.undo_started = true;
        }
        self.attempts.insert(
            *attempt,
            Attempt {
                step: step.clone(),
                row_host,
                host: host.clone(),
                action: *action,
                undoes: *undoes,
                kind: kind.clone(),
                inverse: inverse.clone(),
                register: register.clone(),
                started_at: at,
                doubt: None,
                is_host_silent: false,
                updated_at: at,
                host_was_asked: false,
                was_checked: false,
            },
        );
        Ok(())
    }

    fn first_row_host(&self, step: &StepId) -> Result<HostName, ApplyError> {
        let row = self.step(step).and_then(|step| step.rows.first());
        let row = row.ok_or_else(|| ApplyError::step(step, "it has no row"))?;
        Ok(row.host.clone())
    }

    pub(super) fn attempt_finished(
        &mut self,
        id: AttemptId,
        outcome: &Outcome,
        at: Stamp,
    ) -> ApplyResult {
        self.count_time_out(id, outcome, at)?;
        if let Outcome::InDoubt { why } = outcome {
            return self.attempt_doubted(id, why, false, false, at);
        }
        let attempt = self.attempts.remove(&id).ok_or(ApplyError::Attempt(id))?;
        match outcome {
            Outcome::Done(report) => return self.attempt_done(attempt, report, at),
            Outcome::Refused {
                why,
                unknown_guard,
                cause,
            } => {
                self.begin_recheck();
                let row = self.row_mut(&attempt.step, &attempt.row_host)?;
                let why_stopped = row.describe_refusal(why);
                self.stop_row(&attempt, why_stopped, false)?;
                let row = self.row_mut(&attempt.step, &attempt.row_host)?;
                row.was_refused = true;
                row.stopped_by = unknown_guard.clone().map(UnknownCheck::Guard);
                row.cause = cause.clone();
            }
            Outcome::Failed { why, cause } => {
                self.mark_acted(&attempt, &Value::Null)?;
                // A failed action may have made a part of its change.
                let known = self.undo.len();
                if *cause != Some(Cause::WasStopped) {
                    self.register_undo(&attempt, false);
                }
                if let Some(entry) = Arc::make_mut(&mut self.undo).get_mut(known) {
                    entry.has_failed = true;
                }
                self.begin_recheck();
                self.stop_row(&attempt, why.clone(), false)?;
                let row = self.row_mut(&attempt.step, &attempt.row_host)?;
                row.cause = cause.clone();
                if attempt.kind.is_read_only()
                    && attempt.undoes.is_none()
                    && row.cause.as_ref().is_some_and(Cause::leaves_unknown)
                {
                    row.stopped_by = Some(UnknownCheck::Read(attempt.kind.clone()));
                }
            }
            Outcome::Cancelled { why } => {
                self.stop_row(&attempt, format!("not started: {why}"), true)?;
            }
            Outcome::InDoubt { .. } => {}
        }
        self.note_failed_undo(&attempt)
    }

    /// An action that is repeated without a question keeps its time limit.
    fn count_time_out(&mut self, id: AttemptId, outcome: &Outcome, at: Stamp) -> ApplyResult {
        let attempt = self.attempts.get(&id).ok_or(ApplyError::Attempt(id))?;
        let ran_out = match outcome {
            Outcome::Failed { cause, .. } => matches!(cause, Some(Cause::TimeLimit { .. })),
            Outcome::InDoubt { .. } => {
                let has_repeated = self
                    .row(&attempt.step, &attempt.row_host)
                    .is_some_and(|row| row.doubt_count >= crate::state::REPEATS_MAX);
                let limit = self
                    .runbook_step(&attempt.step)
                    .map(|model| self.time_limit_ms(model, &attempt.row_host));
                (has_repeated || !self.is_idempotent(attempt))
                    && limit.is_some_and(|ms| at.since(attempt.started_at) >= ms)
            }
            _ => false,
        };
        if ran_out {
            let row = self.row_mut(&attempt.step.clone(), &attempt.row_host.clone())?;
            row.time_outs = row.time_outs.saturating_add(1);
        }
        Ok(())
    }

    fn mark_acted(&mut self, attempt: &Attempt, outputs: &Value) -> ApplyResult {
        let acted = !attempt.kind.is_read_only() && !attempt.kind.changed_nothing(outputs);
        self.row_mut(&attempt.step, &attempt.row_host)?.has_acted |= acted;
        Ok(())
    }

    fn attempt_done(&mut self, mut attempt: Attempt, report: &Report, at: Stamp) -> ApplyResult {
        if report.finding != Finding::Holds && self.is_best_effort(&attempt.step) {
            return self.give_up(&attempt, report);
        }
        self.mark_acted(&attempt, &report.outputs)?;
        if report.finding != Finding::Holds && attempt.undoes.is_none() {
            let label = if report.finding == Finding::Fails {
                "does not hold"
            } else {
                "unknown"
            };
            return self.stop_row(&attempt, format!("{label}: {}", report.seen), false);
        }
        if let Some(register) = &attempt.register {
            self.set_outputs(register, &attempt.host, &report.outputs);
        }
        for path in attempt.kind.saved_paths(&report.outputs) {
            self.saved_paths.push((attempt.host.clone(), path));
        }
        self.note_block(&attempt.host, &attempt.kind);
        if attempt.kind.stopped_service().is_some()
            && (self.step(&attempt.step)).is_some_and(|step| step.reopen_reason.is_some())
        {
            self.doubt_block(&attempt.host);
        }
        // A later block does not clear this, because its result may be lost.
        if let Some(runbook::kind::Role::Blocks { .. }) = attempt.kind.role()
            && Enforcement::read(&report.outputs).enforced == Some(false)
        {
            self.unenforced_blocks
                .push((attempt.host.clone(), attempt.step.clone()));
        }
        if let Some(serves) = attempt.kind.finds_serving(&report.outputs) {
            *self.was_seen_serving.get_or_insert(false) |= serves;
        }
        if attempt.kind.starts_service() || attempt.kind.stopped_service().is_some() {
            self.serving_since = None;
        }
        self.note_stop_result(&attempt.host, &attempt.kind, true);
        let service_change = ServiceChange::from_action(
            &attempt.kind,
            &report.outputs,
            &attempt.step,
            &attempt.host,
            attempt.started_at,
            at,
        );
        if attempt.kind.starts_service() {
            self.stopped_at_leave.remove(&attempt.host);
        }
        let changed_nothing =
            attempt.kind.changed_nothing(&report.outputs) || attempt.kind.is_read_only();
        Arc::make_mut(&mut self.service_changes).extend(service_change.map(|service_change| {
            ServiceChange {
                changed_nothing,
                ..service_change
            }
        }));
        if let Some(entry) = attempt.undoes {
            let seen = report.seen.clone();
            self.undo_mut(entry)?.status = match report.finding {
                Finding::Holds => {
                    let replaced = Undone::read(&report.outputs).replaced;
                    UndoStatus::Undone {
                        at,
                        message: seen,
                        replaced,
                    }
                }
                Finding::Fails | Finding::Unknown => UndoStatus::LeftAsFound { at, message: seen },
            };
        } else if !changed_nothing {
            let keeps_inverse =
                attempt.inverse.as_ref() == Some(&attempt.kind) && !attempt.kind.starts_service();
            let exact = attempt
                .kind
                .inverse_after(&report.outputs)
                .filter(|_| !keeps_inverse);
            attempt.inverse = exact.or(attempt.inverse);
            self.register_undo(&attempt, false);
        }
        let row = self.row_mut(&attempt.step, &attempt.row_host)?;
        row.status = RowStatus::Waiting;
        row.report = Some(report.seen.clone());
        if attempt.undoes.is_none() {
            row.pass_action(attempt.action);
        }
        self.follow_undo_failures()
    }

    pub(crate) fn set_outputs(&mut self, register: &Register, host: &HostName, outputs: &Value) {
        let by_host = Arc::make_mut(&mut self.outputs)
            .entry(register.clone())
            .or_default();
        Arc::make_mut(by_host).insert(host.clone(), outputs.clone());
    }

    fn stop_row(&mut self, attempt: &Attempt, why: String, auto_retry: bool) -> ApplyResult {
        let row = self.row_mut(&attempt.step, &attempt.row_host)?;
        row.report = Some(why.clone());
        (row.stopped_by, row.cause) = (None, None);
        row.status = if row.reads_left.contains(&attempt.action) {
            // The work was done by hand, so a read that fails only leaves its outputs unknown.
            if !auto_retry {
                row.pass_action(attempt.action);
            }
            RowStatus::Waiting
        } else {
            RowStatus::Stopped { why, auto_retry }
        };
        Ok(())
    }

    pub(super) fn attempt_doubted(
        &mut self,
        id: AttemptId,
        why: &str,
        host_was_asked: bool,
        is_host_silent: bool,
        at: Stamp,
    ) -> ApplyResult {
        let attempt = self.attempts.get_mut(&id).ok_or(ApplyError::Attempt(id))?;
        let is_new = attempt.doubt.is_none();
        attempt.doubt = Some(why.to_owned());
        attempt.host_was_asked = host_was_asked;
        (attempt.is_host_silent, attempt.updated_at) = (is_host_silent, at);
        attempt.was_checked = !is_new;
        let attempt = attempt.clone();
        let was_checked = !(is_new || host_was_asked || is_host_silent);
        self.count_answer(&attempt.step, was_checked.then_some(Failure::Doubt(id)));
        let row = self.row_mut(&attempt.step, &attempt.row_host)?;
        row.doubt_count = row.doubt_count.saturating_add(u8::from(is_new));
        row.status = RowStatus::InDoubt {
            attempt: id,
            why: why.to_owned(),
        };
        Ok(())
    }

    pub(super) fn doubt_settled(
        &mut self,
        id: AttemptId,
        happened: bool,
        (explanation, by_person): (&str, bool),
        outputs: &Value,
        at: Stamp,
    ) -> ApplyResult {
        let attempt = self.attempts.remove(&id).ok_or(ApplyError::Attempt(id))?;
        if happened {
            if !by_person {
                self.record_recovered_result(&attempt, explanation);
            }
            let outputs = if outputs.is_null() {
                attempt.kind.predicted_outputs()
            } else {
                outputs.clone()
            };
            let report =
                Report::passes(format!("it had happened: {explanation}")).with_outputs(outputs);
            return self.attempt_done(attempt, &report, at);
        }
        // If nobody could check, it may still have happened.
        let has_in_doubt_check = self
            .runbook_step(&attempt.step)
            .is_some_and(|step| step.in_doubt.is_some());
        let was_checked =
            attempt.kind.happened_check().is_some() || has_in_doubt_check && !by_person;
        let may_have_happened =
            !attempt.kind.is_read_only() && attempt.undoes.is_none() && !was_checked;
        if attempt.kind.may_leave_partial() || may_have_happened {
            self.register_undo(&attempt, true);
            self.row_mut(&attempt.step, &attempt.row_host)?.has_acted |= may_have_happened;
        }
        let auto_retry = self.may_repeat(&attempt);
        let why = match (may_have_happened, by_person) {
            (false, _) => format!("it had not happened: {explanation}"),
            (true, false) => format!("it may have happened: {explanation}"),
            (true, true) => {
                "You said that it did not happen. Firstlight could not check it".to_owned()
            }
        };
        self.stop_row(&attempt, why, auto_retry)?;
        self.row_mut(&attempt.step, &attempt.row_host)?.cause =
            (was_checked && !by_person).then_some(Cause::Interrupted);
        Ok(())
    }

    pub(super) fn row_done_by_hand(
        &mut self,
        step: &StepId,
        host: &HostName,
        reason: &str,
        at: Stamp,
    ) -> ApplyResult {
        let actions = self
            .runbook_step(step)
            .map_or_default(|model| model.actions.as_slice());
        let action_count = actions.len();
        // What is read before a change cannot be read afterwards.
        let last_reads = actions
            .iter()
            .enumerate()
            .rev()
            .take_while(|(_, action)| action.kind.is_read_only());
        let mut reads: Vec<usize> = last_reads
            .filter_map(|(index, action)| action.register.is_some().then_some(index))
            .collect();
        reads.reverse();
        let service_changes = actions.iter().filter_map(|action| {
            ServiceChange::from_action(&action.kind, &serde_json::Value::Null, step, host, at, at)
        });
        let service_changes: Vec<ServiceChange> = service_changes.collect();
        Arc::make_mut(&mut self.service_changes).extend(service_changes);
        let undone = (self.complete_changes(step, host))
            .filter(|entry| entry.status.is_taken_back())
            .count();
        let row = self.row_mut(step, host)?;
        row.undone_before_hand = undone;
        let in_doubt = match &row.status {
            RowStatus::InDoubt { attempt, .. } => Some(*attempt),
            _ => None,
        };
        let first_untried = row.next_action + usize::from(row.status != RowStatus::Waiting);
        reads.retain(|read| *read >= first_untried);
        row.reads_left = reads;
        row.by_hand = Some(reason.to_owned());
        row.has_acted = true;
        row.next_action = action_count;
        row.status = RowStatus::Waiting;
        if let Some(attempt) = in_doubt.and_then(|id| self.attempts.remove(&id)) {
            self.register_undo(&attempt, false);
        }
        Ok(())
    }
}
