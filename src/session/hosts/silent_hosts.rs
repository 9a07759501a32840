//! Steps that are stopped by a host that does not answer. They continue when it answers again, or is excluded.

use crate::{
    Cause, CheckPurpose, CheckRequest, EarlierOutputs, Effect, Finding, Refusal, Report, State,
    StepRow,
    decide::{DecideResult, DecisionDraft},
    progress::gate::CHECK_TIMEOUT_MS,
};
use runbook::{kind::catalog, model::HostName};

/// The time between two checks of a host.
const POLL_INTERVAL_MS: u64 = 5_000;

impl StepRow {
    /// The cause of the failed action that stops this row.
    pub fn stop_cause(&self) -> Option<&Cause> {
        self.cause.as_ref().filter(|_| self.status.is_stopped())
    }

    /// The host that does not answer this row's action or one of its checks.
    pub fn silent_host(&self) -> Option<&HostName> {
        let gates = self
            .gates
            .iter()
            .filter(|gate| self.status.is_verifying() && gate.is_required());
        let of_gates = gates.filter_map(|gate| gate.observation.as_ref()?.cause.as_ref());
        self.stop_cause()
            .into_iter()
            .chain(of_gates)
            .find_map(Cause::silent_host)
    }
}

impl State {
    /// The hosts whose silence has stopped an action. Its step may wait for an earlier one that runs again.
    pub(crate) fn silent_hosts(&self) -> Vec<HostName> {
        let rows = self
            .all_steps()
            .filter(|step| step.status == crate::StepStatus::Active)
            .flat_map(|step| &step.rows);
        let mut hosts: Vec<HostName> = rows
            .filter_map(|row| row.stop_cause()?.silent_host().cloned())
            .collect();
        hosts.sort();
        hosts.dedup();
        hosts
            .retain(|host| self.exclusion(host).is_none() && self.inventory().host(host).is_some());
        hosts
    }
}

impl DecisionDraft<'_> {
    pub(crate) fn poll_silent_hosts(&mut self, polled: &[HostName]) {
        for host in self
            .state
            .silent_hosts()
            .into_iter()
            .filter(|host| !polled.contains(host))
        {
            let is_resumed = self.state.resumed_at == Some(self.now);
            self.poll_silent_host(host, if is_resumed { 0 } else { POLL_INTERVAL_MS });
        }
    }

    fn poll_silent_host(&mut self, host: HostName, delay_ms: u64) {
        self.push_effect(Effect::Check(CheckRequest {
            purpose: CheckPurpose::HostAnswers { host: host.clone() },
            host,
            kind: (catalog().built_in.host_answers)(),
            earlier_outputs: EarlierOutputs::new(),
            delay_ms,
            timeout_ms: CHECK_TIMEOUT_MS,
        }));
    }

    pub(crate) fn silent_host_checked(&mut self, host: &HostName, report: &Report) -> DecideResult {
        if !self.state.silent_hosts().contains(host) {
            return Ok(());
        }
        // A host that was off may have started its services: the earlier steps are checked first.
        let is_checked = self.state.rechecking.is_empty()
            && self.state.relevant_drift().all(|drift| &drift.host != host);
        // After a resume that asks first, this only takes the old failure off the page.
        let may_go_on = is_checked || self.state.holds_back_current();
        if report.finding != Finding::Unknown && may_go_on && !self.state.is_paused {
            self.continue_after_silence(host)?;
        }
        if self.state.silent_hosts().contains(host) {
            self.poll_silent_host(host.clone(), POLL_INTERVAL_MS);
        }
        Ok(())
    }

    pub(crate) fn continue_after_silence(&mut self, host: &HostName) -> DecideResult {
        self.continue_after(&Cause::HostUnreachable { host: host.clone() })
    }

    /// The steps that ran again may have stopped the service, or reached the host, that a refusal names. Its guards decide anew.
    pub(crate) fn continue_after_rerun(&mut self, rerun: &runbook::model::StepId) -> DecideResult {
        let was_reached = |host| {
            self.state
                .row(rerun, host)
                .is_some_and(|row| matches!(row.status, crate::RowStatus::Done { .. }))
        };
        let rows = self
            .state
            .current_step()
            .into_iter()
            .flat_map(|step| &step.rows);
        let causes = rows.filter_map(StepRow::stop_cause).filter(|cause| {
            **cause == Cause::ChangedSinceGuard || matches!(
                cause,
                Cause::ServiceRuns { host, .. } | Cause::HostUnreachable { host } if was_reached(host)
            )
        });
        let causes: Vec<_> = causes.cloned().collect();
        causes
            .iter()
            .try_for_each(|cause| self.continue_after(cause))
    }

    /// Runs the actions again that a cause has stopped, now that it is gone. An old confirmation starts nothing.
    pub(crate) fn continue_after(&mut self, cause: &Cause) -> DecideResult {
        let Some(step) = self.state.current_step() else {
            return Ok(());
        };
        let id = step.id.clone();
        let must_ask = step
            .started_at
            .is_some_and(|at| self.is_phrase_expired(&id, at))
            || self.state.first_invalidated_step().is_some()
            || self.state.holds_back_current();
        for host in step.hosts_where(|row| row.stop_cause() == Some(cause)) {
            match if must_ask {
                None
            } else {
                Some(self.retry(&id, &host))
            } {
                None | Some(Err(Refusal::NotYet(_) | Refusal::Render { .. })) => {
                    self.stop_row(
                        &id,
                        &host,
                        "the cause is gone, so it can run again now".to_owned(),
                    )?;
                }
                Some(result) => result?,
            }
        }
        Ok(())
    }
}
