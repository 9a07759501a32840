//! Repeats the checks of earlier steps, and runs the steps again whose results are outdated.

use super::{DecideResult, DecisionDraft, Refusal, result::HOST_POLL_MS};
use crate::{
    CheckPurpose, Effect, Event, Finding, Report, RowStatus,
    progress::outdated::{OutdatedCause, OutdatedStep, RedoScope},
    row_gates,
};
use runbook::model::{HostName, StepId};

/// A service that crashes and restarts is easy to miss, so the intervals grow slowly once they are long.
fn recheck_interval_ms(waited_ms: u64) -> u64 {
    (waited_ms / 5).max(waited_ms.min(8_000))
}

impl DecisionDraft<'_> {
    /// Runs everything again that this cause has made invalid. Returns false if there is nothing.
    pub(crate) fn redo_outdated(&mut self, cause: OutdatedCause<'_>) -> Result<bool, Refusal> {
        let outdated = self.state.outdated(cause);
        let has_any = !outdated.is_empty();
        for OutdatedStep { step, why, redo } in outdated {
            match redo {
                RedoScope::Step(hosts) => self.reopen(&step, why, hosts)?,
                RedoScope::StepAndFindings(hosts) => {
                    self.reopen(&step, why, hosts)?;
                    self.redo_outdated(OutdatedCause::Repeated(&step))?;
                }
                RedoScope::Questions(inputs) => {
                    for input in inputs {
                        self.emit(Event::Answered {
                            input,
                            answer: None,
                        })?;
                    }
                    self.reopen(&step, why, Vec::new())?;
                }
                RedoScope::Rows(hosts) => self.restart_rows(&step, hosts)?,
                RedoScope::AllFromHere => self.emit(Event::WentBack {
                    step,
                    reason: why,
                    automatic: true,
                })?,
            }
        }
        Ok(has_any)
    }

    pub(crate) fn reopen(
        &mut self,
        step: &StepId,
        why: String,
        hosts: Vec<HostName>,
    ) -> DecideResult {
        let step = step.clone();
        self.emit(Event::StepReopened { step, why, hosts })
    }

    /// Runs the actions of these hosts again, and rechecks earlier results, which may be the reason why they had no
    /// effect.
    pub(crate) fn restart_rows(&mut self, id: &StepId, hosts: Vec<HostName>) -> DecideResult {
        for host in hosts {
            self.emit(Event::RowRestarted {
                step: id.clone(),
                host,
            })?;
        }
        self.recheck();
        Ok(())
    }

    /// Checks earlier results again if a check does not pass in time, because they may have changed. Repeats that with
    /// growing intervals.
    pub(super) fn recheck_if_overdue(
        &mut self,
        id: &StepId,
        host: &HostName,
        gate: usize,
    ) -> DecideResult {
        let Some(row) = self.state.row(id, host) else {
            return Ok(());
        };
        let RowStatus::Verifying { since } = row.status else {
            return Ok(());
        };
        let views = row_gates(self.runbook_step(id)?, row, self.now);
        let is_due = views
            .get(gate)
            .is_some_and(|view| view.overdue && !view.may_pass_soon)
            && row
                .rechecked_at
                .is_none_or(|at| self.now.since(at) > recheck_interval_ms(at.since(since)))
            && self.state.rechecking.is_empty()
            && self.state.relies_on_any_gate();
        if !is_due {
            return Ok(());
        }
        self.emit(Event::RecheckStarted {
            step: id.clone(),
            host: host.clone(),
        })?;
        self.recheck();
        self.poll_failed_host(id, host, 0);
        Ok(())
    }

    /// Once nothing else has to run again, repeats the checks that had no result before. The steps that ran again may have
    /// brought back the service that they ask.
    pub(super) fn recheck_after_reruns(&mut self) -> DecideResult {
        let unknown = (self.state.relevant_drift()).find(|drift| drift.finding == Finding::Unknown);
        let Some((step, host)) = unknown.map(|drift| (drift.step.clone(), drift.host.clone()))
        else {
            return Ok(());
        };
        if self.state.first_invalidated_step().is_none() && self.state.rechecking.is_empty() {
            self.emit(Event::RecheckStarted { step, host })?;
            self.recheck();
        }
        Ok(())
    }

    pub(super) fn gate_rechecked(
        &mut self,
        step: &StepId,
        host: &HostName,
        gate: usize,
        report: &Report,
    ) -> DecideResult {
        let was_requested =
            self.state
                .rechecking
                .contains(&crate::Recheck::Gate(step.clone(), host.clone(), gate));
        let was_unknown = self.state.relevant_drift().any(|drift| {
            (&drift.step, &drift.host, drift.gate, drift.finding)
                == (step, host, gate, Finding::Unknown)
        });
        if !(was_requested || was_unknown) {
            // The result is a duplicate, or from before a resume.
            return Ok(());
        }
        // Repeat the check until its result is known. Only one such series runs at a time.
        if report.finding == Finding::Unknown && !(was_requested && was_unknown) {
            self.recheck_gate(step, host, gate, HOST_POLL_MS);
        }
        if report.finding == Finding::Unknown && !was_requested {
            return Ok(());
        }
        let (mut finding, mut seen) = (report.finding, report.seen.clone());
        if finding == Finding::Holds
            && let Some((moved, from, to)) = self.step_that_would_move(step, host, gate, report)
        {
            finding = Finding::Fails;
            seen = format!("{seen}; {moved} ran on {from}, but belongs on {to} now");
        }
        self.emit(Event::Rechecked {
            step: step.clone(),
            host: host.clone(),
            gate,
            finding,
            seen,
        })
    }

    /// Checks the results of earlier steps again, if later ones rely on them.
    pub(crate) fn recheck(&mut self) {
        let gates: Vec<_> = self.state.gates_to_recheck().collect();
        for (step, host, gate) in gates {
            self.recheck_gate(&step, &host, gate, 0);
        }
        for step in self.state.warning_checks() {
            self.check_warning(&step, 0);
        }
    }

    /// The first step that would now belong on another host than the one on which it ran.
    fn step_that_would_move(
        &self,
        step: &StepId,
        host: &HostName,
        gate: usize,
        report: &Report,
    ) -> Option<(StepId, HostName, HostName)> {
        let register = self.state.gate_register(step, gate)?;
        let mut updated = self.state.clone();
        updated.set_outputs(register, host, &report.outputs);
        updated.steps_on_wrong_host().into_iter().next()
    }

    fn recheck_gate(&mut self, step: &StepId, host: &HostName, gate: usize, after_ms: u64) {
        if let Some((_, gate_state)) = self.state.gate(step, host, gate) {
            let purpose = CheckPurpose::Recheck {
                step: step.clone(),
                host: host.clone(),
                gate,
            };
            let mut check =
                self.check_request(purpose, host, gate_state.rendered.kind.clone(), after_ms);
            self.add_explain(step, host, &mut check.earlier_outputs);
            self.push_effect(Effect::Check(check));
        }
    }
}
