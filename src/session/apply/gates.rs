//! Events about gates.

use std::sync::Arc;

use super::Applied;
use crate::{
    Event, Finding, GateOrder, Stamp,
    state::{Drift, GateState, Override, RowStatus, Seen, State},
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
        gates: &[GateOrder],
        undo: &[Kind],
        at: Stamp,
    ) -> Applied {
        for kind in undo {
            self.push_undo(step, host, kind.clone(), false);
        }
        let epoch = self.new_epoch();
        let row = self.row_mut(step, host)?;
        row.epoch = epoch;
        row.looked_back = None;
        row.gates = gates
            .iter()
            .map(|rendered| GateState {
                order: Arc::new(rendered.clone()),
                seen: None,
                overridden: None,
            })
            .collect();
        row.status = RowStatus::Verifying { since: at };
        Ok(())
    }

    pub(super) fn observed(&mut self, event: &Event, at: Stamp) -> Applied {
        let Event::Observed {
            step,
            host,
            gate,
            finding,
            seen,
            details,
            outputs,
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
        let since = match &gate_state.seen {
            Some(previous) if previous.finding == *finding => previous.since,
            _ => at,
        };
        gate_state.seen = Some(Seen {
            finding: *finding,
            text: seen.clone(),
            details: details.clone(),
            since,
            last: at,
        });
        Ok(())
    }

    pub(super) fn overridden(
        &mut self,
        step: &StepId,
        host: &HostName,
        gate: usize,
        reason: &str,
        seen: &str,
        at: Stamp,
    ) -> Applied {
        let gate_state = self.gate_mut(step, host, gate)?;
        gate_state.overridden = Some(reason.to_owned());
        let description = gate_state.order.say.clone();
        self.overrides.push(Override {
            at,
            step: step.clone(),
            host: host.clone(),
            gate: description,
            seen: seen.to_owned(),
            reason: reason.to_owned(),
        });
        Ok(())
    }

    pub(super) fn looked_back(
        &mut self,
        step: &StepId,
        host: &HostName,
        gate: usize,
        finding: Finding,
        seen: &str,
    ) -> Applied {
        self.rechecking.remove(&(step.clone(), host.clone(), gate));
        self.drift
            .retain(|drift| &drift.step != step || &drift.host != host || drift.gate != gate);
        if finding == Finding::Holds {
            return Ok(());
        }
        let description = self.gate_mut(step, host, gate)?.order.say.clone();
        let drift = Drift {
            step: step.clone(),
            host: host.clone(),
            gate,
            say: description,
            finding,
            seen: seen.to_owned(),
        };
        self.drift.push(drift);
        Ok(())
    }

    /// Marks the gates of earlier steps as being rechecked. The same decision also requests these checks.
    pub(super) fn begin_recheck(&mut self) {
        self.rechecking = self.gates_to_recheck().collect();
    }

    /// Old findings do not count after a gap: all running checks start again, with their full time.
    pub(super) fn verify_anew(&mut self, at: Stamp) {
        let epoch = self.new_epoch();
        for step in &mut self.steps {
            if !step.rows.iter().any(|row| row.status.is_verifying()) {
                continue;
            }
            for row in &mut Arc::make_mut(step).rows {
                if row.status.is_verifying() {
                    row.epoch = epoch;
                    row.looked_back = None;
                    row.status = RowStatus::Verifying { since: at };
                    row.gates.iter_mut().for_each(|gate| gate.seen = None);
                }
            }
        }
    }

    pub(super) fn new_epoch(&mut self) -> u32 {
        self.next_epoch = self.next_epoch.wrapping_add(1);
        self.next_epoch
    }
}
