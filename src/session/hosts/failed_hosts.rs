//! A host that answers, but on which a step fails. The others can go on without it, once its service is proved stopped.

use crate::{
    Cause, CheckPurpose, Effect, Event, Finding, Report, State, StepRow, StepStatus,
    decide::{DecideResult, DecisionDraft},
};
use runbook::{
    kind::catalog,
    model::{HostName, StepId, Target},
};

/// The time between two checks of such a host, in milliseconds.
const POLL_INTERVAL_MS: u64 = 5_000;

impl StepRow {
    /// True if an action has failed here, or a check fails after the actions.
    fn has_failed(&self) -> bool {
        let fails =
            |gate: &crate::GateState| gate.is_required() && gate.finding() == Some(Finding::Fails);
        self.silent_host().is_none()
            && (self.status.is_stopped()
                || self.status.is_verifying() && self.gates.iter().any(fails))
    }
}

impl State {
    /// True if the current step changes a group, and has failed on this host, but not on most of them.
    fn is_failed_host(&self, id: &StepId, host: &HostName) -> bool {
        let Some((step, model)) = self.step(id).zip(self.runbook_step(id)) else {
            return false;
        };
        let failed = step.hosts_where(StepRow::has_failed);
        step.status == StepStatus::Active
            && matches!(model.on, Target::Group(_))
            && model.has_changes()
            && !model.best_effort
            && failed.contains(host)
            && failed.len() * 2 < step.rows.len()
    }

    /// True if a check of the current step has found that the service would not start on this host.
    pub fn cannot_start_on(&self, host: &HostName) -> bool {
        let rows = self.current_step().into_iter().flat_map(|step| &step.rows);
        let gates = rows.flat_map(|row| &row.gates);
        let mut causes = gates.filter_map(crate::GateState::cause);
        causes
            .any(|cause| matches!(cause, Cause::CannotStart { hosts, .. } if hosts.contains(host)))
    }

    /// True if the step has failed there, and the last check has found no process of the service.
    pub fn can_leave_behind(&self, step: &StepId, host: &HostName) -> bool {
        self.is_failed_host(step, host)
            && self
                .row(step, host)
                .is_some_and(|row| row.is_service_absent)
    }
}

impl DecisionDraft<'_> {
    /// Begins to check the service on a host where a step has just failed.
    pub(crate) fn poll_failed_host(&mut self, step: &StepId, host: &HostName, delay_ms: u64) {
        let Some(service) = self.state.main_service() else {
            return;
        };
        let has_failed = self.state.row(step, host).is_some_and(StepRow::has_failed);
        let changes_group = (self.state.runbook_step(step))
            .is_some_and(|model| matches!(model.on, Target::Group(_)) && model.has_changes());
        if !has_failed || !changes_group || self.state.why_cannot_exclude(host).is_some() {
            return;
        }
        let kind = (catalog().built_in.has_no_process)(service.into());
        let purpose = CheckPurpose::FailedHost {
            step: step.clone(),
            host: host.clone(),
            tries: self.state.answered_failures.len(),
        };
        self.push_effect(Effect::Check(
            self.check_request(purpose, host, kind, delay_ms),
        ));
    }

    pub(crate) fn poll_failed_hosts(&mut self) {
        let Some(step) = self.state.current_step() else {
            return;
        };
        let id = step.id.clone();
        for host in step.hosts_where(|row| row.status.is_stopped()) {
            self.poll_failed_host(&id, &host, 0);
        }
    }

    /// A result from before the last try is dropped, and ends its series of checks.
    pub(crate) fn failed_host_checked(
        &mut self,
        (step, host): (&StepId, &HostName),
        tries: usize,
        report: &Report,
    ) -> DecideResult {
        let is_current = tries == self.state.answered_failures.len() && self.state.is_current(step);
        let Some(row) = self
            .state
            .row(step, host)
            .filter(|row| is_current && row.has_failed())
        else {
            return Ok(());
        };
        let (is_absent, is_stopped) = (report.finding == Finding::Holds, row.status.is_stopped());
        if row.is_service_absent != is_absent {
            self.emit(Event::FailedHostObserved {
                step: step.clone(),
                host: host.clone(),
                is_absent,
                seen: report.seen.clone(),
            })?;
        }
        // An overdue gate asks again by itself.
        if is_stopped && is_absent {
            self.poll_failed_host(step, host, POLL_INTERVAL_MS);
        }
        Ok(())
    }
}
