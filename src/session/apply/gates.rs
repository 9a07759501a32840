//! Events about gates.

use std::sync::Arc;

use super::ApplyResult;
use crate::{
    Event, Finding, Recheck, RenderedGate, Stamp,
    state::{DriftedGate, GateObservation, GateOverride, GateState, RowStatus, State},
};
use runbook::{
    kind::Kind,
    model::{HostName, StepId},
};

impl State {
    pub(super) fn row_verifying(
        &mut self,
        step: &StepId,
        host: &HostName,
        gates: &[RenderedGate],
        undo: &[Kind],
        at: Stamp,
    ) -> ApplyResult {
        for kind in undo {
            self.push_undo(step, host, kind.clone());
        }
        let epoch = self.new_epoch();
        let row = self.row_mut(step, host)?;
        row.epoch = epoch;
        row.reads_left.clear();
        row.rechecked_at = None;
        row.gates = gates
            .iter()
            .map(|rendered| GateState {
                rendered: Arc::new(rendered.clone()),
                observation: None,
                override_reason: None,
            })
            .collect();
        row.status = RowStatus::Verifying { since: at };
        Ok(())
    }

    pub(super) fn gate_observed(&mut self, event: &Event, at: Stamp) -> ApplyResult {
        let Event::Observed {
            step,
            host,
            gate,
            finding,
            seen,
            details,
            outputs,
            cause,
        } = event
        else {
            return Ok(());
        };
        if let Some(register) = self.gate_register(step, *gate).cloned()
            && *finding == Finding::Holds
        {
            self.set_outputs(&register, host, outputs);
        }
        let gate_state = self.gate_mut(step, host, *gate)?;
        let since = match &gate_state.observation {
            Some(previous) if previous.finding == *finding => previous.since,
            _ => at,
        };
        gate_state.observation = Some(GateObservation {
            finding: *finding,
            message: seen.clone(),
            details: details.clone(),
            cause: cause.clone(),
            since,
            checked_at: at,
        });
        match (finding, gate_state.rendered.kind.finds_serving(outputs)) {
            (Finding::Holds, Some(serves)) => {
                self.gate_saw_serving_at = serves.then_some(at);
                self.serving_since = self.serving_since.or(Some(at)).filter(|_| serves);
            }
            (Finding::Fails, Some(_)) => self.serving_since = None,
            _ => {}
        }
        Ok(())
    }

    pub(super) fn gate_overridden(
        &mut self,
        step: &StepId,
        host: &HostName,
        gate: usize,
        reason: &str,
        seen: &str,
        at: Stamp,
    ) -> ApplyResult {
        let gate_state = self.gate_mut(step, host, gate)?;
        gate_state.override_reason = Some(reason.to_owned());
        let description = gate_state.rendered.say.clone();
        let has_failed = gate_state.finding() == Some(Finding::Fails);
        self.overrides.push(GateOverride {
            at,
            step: step.clone(),
            host: host.clone(),
            description,
            message: seen.to_owned(),
            has_failed,
            reason: reason.to_owned(),
        });
        Ok(())
    }

    pub(super) fn gate_rechecked(
        &mut self,
        step: &StepId,
        host: &HostName,
        gate: usize,
        finding: Finding,
        seen: &str,
        at: Stamp,
    ) -> ApplyResult {
        self.rechecking
            .remove(&Recheck::Gate(step.clone(), host.clone(), gate));
        self.drift
            .retain(|drift| &drift.step != step || &drift.host != host || drift.gate != gate);
        if finding == Finding::Holds {
            Arc::make_mut(&mut self.repassed_at).insert((step.clone(), host.clone(), gate), at);
            return Ok(());
        }
        let description = self.gate_mut(step, host, gate)?.rendered.say.clone();
        let drift = DriftedGate {
            step: step.clone(),
            host: host.clone(),
            gate,
            description,
            finding,
            message: seen.to_owned(),
            before_rerun: None,
        };
        self.drift.push(drift);
        Ok(())
    }

    /// Marks the gates of earlier steps as being rechecked. The same decision also requests these checks.
    pub(super) fn begin_recheck(&mut self) {
        self.rechecking = self
            .gates_to_recheck()
            .map(|(step, host, gate)| Recheck::Gate(step, host, gate))
            .chain(self.warning_checks().into_iter().map(Recheck::Warning))
            .collect();
    }

    /// Old findings do not count after a gap: all running checks start again, with their full time.
    pub(super) fn restart_gates(&mut self, at: Stamp) {
        let epoch = self.new_epoch();
        for step in &mut self.steps {
            if !step.rows.iter().any(|row| row.status.is_verifying()) {
                continue;
            }
            for row in &mut Arc::make_mut(step).rows {
                if row.status.is_verifying() {
                    row.epoch = epoch;
                    row.rechecked_at = None;
                    row.status = RowStatus::Verifying { since: at };
                    row.gates
                        .iter_mut()
                        .for_each(|gate| gate.observation = None);
                }
            }
        }
    }

    pub(super) fn new_epoch(&mut self) -> u32 {
        self.next_epoch = self.next_epoch.wrapping_add(1);
        self.next_epoch
    }
}
