//! After a resume, checks whether what had stopped a step still does. The checks change nothing.

use super::{DecideResult, DecisionDraft, Refusal};
use crate::{
    ApplyError, Cause, CheckPurpose, Effect, Event, Finding, Report, RowStatus, State, StepRow,
    state::StoredProblem,
};
use runbook::model::{HostName, StepId};

impl State {
    pub(crate) fn mark_stored_problems(&mut self) -> Result<(), ApplyError> {
        let active = self
            .steps_with_models()
            .filter(|(step, _)| step.rows.iter().any(|row| row.status.is_stopped()));
        let steps: Vec<_> = active
            .map(|(step, model)| {
                (
                    step.id.clone(),
                    self.is_current(&step.id) && !model.guard.is_empty() && !model.runs_undo(),
                )
            })
            .collect();
        // The guards would only find the session's own stop.
        let is_as_refused = self.stopped_at_leave.is_empty();
        for (id, has_guards) in steps {
            for row in &mut self.step_mut(&id)?.rows {
                row.is_service_absent = false;
                // A silent host is asked again anyway.
                let can_check =
                    has_guards && is_as_refused && row.was_refused && row.silent_host().is_none();
                row.stored_problem = row.status.is_stopped().then_some(if can_check {
                    StoredProblem::Checking
                } else {
                    StoredProblem::Unchecked
                });
            }
        }
        Ok(())
    }
}

impl StepRow {
    pub(crate) fn is_checking_guards(&self) -> bool {
        self.status.is_stopped() && self.stored_problem == Some(StoredProblem::Checking)
    }

    pub(crate) fn guards_rechecked(&mut self, finding: Finding, seen: &str, cause: Option<Cause>) {
        self.stored_problem = match finding {
            Finding::Fails => {
                let why = self.describe_refusal(seen);
                (self.report, self.stopped_by, self.cause) = (Some(why.clone()), None, cause);
                self.status = RowStatus::Stopped {
                    why,
                    auto_retry: false,
                };
                None
            }
            // The action itself may have found any other cause.
            Finding::Holds
                if self.stopped_by.is_some()
                    || matches!(
                        self.cause,
                        None | Some(Cause::ServiceRuns { .. } | Cause::ChangedSinceGuard)
                    ) =>
            {
                (self.stopped_by, self.cause) = (None, None);
                Some(StoredProblem::GuardsPass)
            }
            Finding::Holds | Finding::Unknown => Some(StoredProblem::Unchecked),
        };
    }
}

impl DecisionDraft<'_> {
    pub(super) fn check_stored_problems(&mut self) -> DecideResult {
        let Some(step) = self
            .before
            .current_step()
            .and_then(|step| self.state.step(&step.id))
        else {
            return Ok(());
        };
        let id = step.id.clone();
        let only_reads = !self.runbook_step(&id)?.has_changes();
        // Nobody should have to sit through a time limit again without being asked.
        let reads = step.hosts_where(|row| {
            only_reads
                && row.stored_problem.is_some()
                && row.status.is_stopped()
                && row.time_outs == 0
                && row.silent_host().is_none()
        });
        for host in step.hosts_where(StepRow::is_checking_guards) {
            self.check_guard(&id, &host, 0)?;
        }
        for host in reads {
            match self.retry(&id, &host) {
                Err(Refusal::NotYet(_) | Refusal::Render { .. }) => {}
                result => result?,
            }
        }
        Ok(())
    }

    /// Runs one guard after the other, as before the action.
    fn check_guard(&mut self, step: &StepId, host: &HostName, guard: usize) -> DecideResult {
        let model = self.runbook_step(step)?;
        let action = self
            .state
            .row(step, host)
            .and_then(|row| model.actions.get(row.next_action));
        let request =
            action.and_then(|action| self.guarded_request(model, host, &action.kind).ok());
        let Some(guards) = request
            .map(|request| request.guards)
            .filter(|guards| !guards.is_empty())
        else {
            return self.record_guards(
                step,
                host,
                Report::unknown("they cannot run without the action"),
            );
        };
        let Some(kind) = guards.into_iter().nth(guard) else {
            return self.record_guards(step, host, Report::passes("all of them pass"));
        };
        let purpose = CheckPurpose::Guard {
            step: step.clone(),
            host: host.clone(),
            guard,
        };
        self.push_effect(Effect::Check(self.check_request(purpose, host, kind, 0)));
        Ok(())
    }

    pub(super) fn guard_rechecked(
        &mut self,
        step: &StepId,
        host: &HostName,
        guard: usize,
        report: &Report,
    ) -> DecideResult {
        match report.finding {
            _ if !self
                .state
                .row(step, host)
                .is_some_and(StepRow::is_checking_guards) =>
            {
                Ok(())
            }
            Finding::Holds => self.check_guard(step, host, guard + 1),
            Finding::Fails | Finding::Unknown => self.record_guards(step, host, report.clone()),
        }
    }

    fn record_guards(&mut self, step: &StepId, host: &HostName, report: Report) -> DecideResult {
        self.emit(Event::GuardsRechecked {
            step: step.clone(),
            host: host.clone(),
            finding: report.finding,
            seen: report.seen,
            cause: report.cause,
        })
    }
}
