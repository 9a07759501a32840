//! Stops a service that must not run, outside of the steps: somebody has started it, or its excluded host is back.
//!
//! The cleanup starts the services of included hosts, and the repairs of an excluded host end with its start. So this
//! stop has no undo. If its result is lost, the checks that asked for it still tell whether the service runs.

use super::{
    ActionRequest, ApplyError, AttemptId, Cause, EarlierOutputs, Effect, Event, Outcome, State,
    decide::{DecideResult, DecisionDraft, not_yet},
};
use runbook::{kind::catalog, model::HostName};

const STOP_TIMEOUT_MS: u64 = 120_000;

#[derive(Debug, Clone, PartialEq)]
pub struct ServiceStop {
    pub attempt: AttemptId,
    pub host: HostName,
    /// Why it has failed; `None` while it runs.
    pub failure: Option<String>,
}

impl State {
    /// A host and a service that runs there, although the current step needs it stopped.
    pub fn unwanted_service(&self) -> Option<(&HostName, &str)> {
        let step = self.current_step()?;
        if let Some(excluded) = self
            .running_excluded_host()
            .filter(|_| self.waits_for_returned_host(&step.id))
        {
            return Some((&excluded.host, self.main_service()?));
        }
        step.rows.iter().find_map(|row| match row.stop_cause()? {
            Cause::ServiceRuns { host, service } => Some((host, service.as_str())),
            _ => None,
        })
    }

    pub(super) fn is_stopping_service(&self) -> bool {
        self.service_stop
            .as_ref()
            .is_some_and(|stop| stop.failure.is_none())
    }

    pub(super) fn stop_requested(
        &mut self,
        attempt: AttemptId,
        host: &HostName,
    ) -> Result<(), ApplyError> {
        if attempt.0 != self.next_attempt {
            return Err(ApplyError::Attempt(attempt));
        }
        self.next_attempt += 1;
        self.service_stop = Some(ServiceStop {
            attempt,
            host: host.clone(),
            failure: None,
        });
        Ok(())
    }

    pub(super) fn stop_finished(&mut self, failure: Option<&String>) {
        let stop = self.service_stop.take().zip(failure.cloned());
        self.service_stop = stop.map(|(stop, why)| ServiceStop {
            failure: Some(why),
            ..stop
        });
    }
}

impl DecisionDraft<'_> {
    pub(super) fn stop_service(&mut self, host: &HostName, service: &str) -> DecideResult {
        let step = self
            .state
            .current_step()
            .filter(|_| self.state.unwanted_service() == Some((host, service)));
        let Some(step) = step.map(|step| step.id.clone()) else {
            return not_yet(format!("{service} on {host} does not block this step"));
        };
        if self.state.is_stopping_service() {
            return not_yet("a service is being stopped: wait for it");
        }
        let (attempt, kind) = (
            AttemptId(self.state.next_attempt),
            (catalog().built_in.stop_service)(service.into()),
        );
        self.emit(Event::StopRequested {
            attempt,
            host: host.clone(),
            kind: kind.clone(),
        })?;
        self.push_effect(Effect::Attempt(ActionRequest {
            attempt,
            step,
            host: host.clone(),
            kind,
            guards: Vec::new(),
            waived_guards: Vec::new(),
            earlier_outputs: EarlierOutputs::new(),
            timeout_ms: STOP_TIMEOUT_MS,
        }));
        Ok(())
    }

    pub(super) fn finish_stop(&mut self, id: AttemptId, outcome: &Outcome) -> DecideResult {
        let running = self
            .state
            .service_stop
            .as_ref()
            .filter(|stop| stop.attempt == id && stop.failure.is_none());
        let Some(host) = running.map(|stop| stop.host.clone()) else {
            return Ok(());
        };
        let (failure, stopped) = match outcome {
            Outcome::Done(report) => (None, Some(report.seen.clone())),
            Outcome::Refused { why, .. }
            | Outcome::Failed { why, .. }
            | Outcome::InDoubt { why }
            | Outcome::Cancelled { why } => (Some(why.clone()), None),
        };
        self.emit(Event::StopFinished {
            host: host.clone(),
            failure,
        })?;
        let (Some(seen), Some(step)) = (stopped, self.state.current_step()) else {
            return Ok(());
        };
        let id = step.id.clone();
        let refused = step.hosts_where(|row| matches!(row.stop_cause(), Some(Cause::ServiceRuns { host: on, .. }) if *on == host));
        if self.state.exclusion(&host).is_some() {
            // The stop has waited for the end of the process, and a service manager does not restart what it stopped.
            self.emit(Event::ExcludedHostObserved {
                host: host.clone(),
                finding: super::Finding::Holds,
                seen,
            })?;
        }
        refused.iter().try_for_each(|row| {
            self.stop_row(
                &id,
                row,
                format!("the service on {host} is stopped, so it can run again now"),
            )
        })
    }
}
