//! Whether it is worth waiting for the gates after a start.

use crate::{Cause, State, StepRow};
use runbook::model::StepId;

impl StepRow {
    /// True while a gate waits for a start that makes progress.
    pub fn is_still_starting(&self) -> bool {
        self.has_gate_with(&Cause::StillStarting)
    }

    /// True while a gate finds that a start would fail. Only a person changes that.
    pub fn cannot_start(&self) -> bool {
        let mut causes = self.gates.iter().filter_map(crate::GateState::cause);
        causes.any(|cause| matches!(cause, Cause::CannotStart { .. }))
    }

    fn has_gate_with(&self, cause: &Cause) -> bool {
        let mut gates = self.gates.iter();
        gates.any(|gate| gate.is_required() && gate.cause() == Some(cause))
    }
}

impl State {
    /// True if the last checks have found that a service ends at its start.
    pub fn ends_with_failed_start(&self) -> bool {
        let all = self.runbook().steps_with_phases().zip(&self.steps);
        let last_checks = all.filter(|((phase, _), _)| phase.serves);
        last_checks
            .flat_map(|(_, step)| &step.rows)
            .flat_map(|row| &row.gates)
            .any(|gate| matches!(gate.cause(), Some(Cause::StartFailed { .. })))
    }

    /// True if a gate waits for a start that has failed for good. The last checks only report that, and a check of earlier
    /// steps may still lead to another start.
    pub fn waits_in_vain(&self, step: &StepId, row: &StepRow) -> bool {
        row.has_gate_with(&Cause::StartFailed { is_final: true })
            && !self.is_rechecking()
            && self
                .phase_and_step(step)
                .is_some_and(|(phase, _)| !phase.serves)
    }
}
