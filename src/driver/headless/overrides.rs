//! Decides whether an answers file goes on without a check.

use super::AnswersFile;
use runbook::{kind::WayPast, model::StepId};
use session::{Cause, GateState};

impl AnswersFile {
    /// Returns the file's reason to go on without a gate. If the gate only predicts that later steps fail, a reason for
    /// each of those steps counts, too.
    pub(super) fn override_reason(&self, step: &StepId, gate: &GateState) -> Option<&String> {
        if let Some(reason) = self.overrides.get(step) {
            return Some(reason);
        }
        let Cause::LaterSteps { ways } = gate.cause()? else {
            return None;
        };
        let reasons = ways.iter().map(|way| match way {
            WayPast::Skip(step) => self.skip.get(step),
            WayPast::Override(step) => self.overrides.get(step).or(self.skip.get(step)),
        });
        reasons.collect::<Option<Vec<_>>>()?.pop()
    }
}
