//! Looks up the step, row or gate that an event is about.

use std::sync::Arc;

use super::ApplyError;
use crate::state::{GateState, RowStatus, State, StepRow, StepState};
use runbook::model::{HostName, StepId};

impl State {
    pub(crate) fn step_mut(&mut self, id: &StepId) -> Result<&mut StepState, ApplyError> {
        let step = self.position(id).and_then(|at| self.steps.get_mut(at));
        step.map(Arc::make_mut).ok_or_else(|| unknown_step(id))
    }

    pub(crate) fn row_mut(
        &mut self,
        step: &StepId,
        host: &HostName,
    ) -> Result<&mut StepRow, ApplyError> {
        let missing = ApplyError::Row {
            step: step.clone(),
            host: host.clone(),
        };
        self.step_mut(step)?
            .rows
            .iter_mut()
            .find(|row| &row.host == host)
            .ok_or(missing)
    }

    pub(super) fn gate_mut(
        &mut self,
        step: &StepId,
        host: &HostName,
        gate: usize,
    ) -> Result<&mut GateState, ApplyError> {
        let gate = self.row_mut(step, host)?.gates.get_mut(gate);
        gate.ok_or_else(|| ApplyError::step(step, "it has no such gate"))
    }
}

pub(super) fn unknown_step(id: &StepId) -> ApplyError {
    ApplyError::step(id, "it is not in the runbook")
}

impl StepRow {
    pub fn new(host: HostName) -> Self {
        Self {
            host,
            status: RowStatus::Waiting,
            next_action: 0,
            report: None,
            gates: Vec::new(),
            epoch: 0,
            rechecked_at: None,
            by_hand: None,
            reads_left: Vec::new(),
            undone_before_hand: 0,
            stopped_by: None,
            cause: None,
            waived_guards: Vec::new(),
            has_acted: false,
            doubt_count: 0,
            time_outs: 0,
            was_refused: false,
            stored_problem: None,
            is_service_absent: false,
        }
    }

    /// A refused action does nothing, but an earlier one of this step may have.
    pub(crate) fn describe_refusal(&self, why: &str) -> String {
        if self.has_acted {
            format!("the step has begun, and its next action was refused: {why}")
        } else {
            format!("refused, nothing was done: {why}")
        }
    }

    /// Continues after this action.
    pub(crate) fn pass_action(&mut self, action: usize) {
        self.next_action = self.next_action.max(action + 1);
        self.reads_left.retain(|read| *read > action);
    }

    pub(super) fn reset(&mut self) {
        *self = Self::new(self.host.clone());
    }
}
