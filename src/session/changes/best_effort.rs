//! Steps with `best_effort`, such as a message. A failed action is their result: it is recorded, and blocks nothing.

use crate::{
    ApplyError, Finding, Outcome, Report,
    state::{Attempt, RowStatus, State, StepState, UndoStatus},
};
use runbook::model::StepId;

/// Returns the result that the journal gets in place of a failure.
pub(crate) fn as_result(outcome: &Outcome) -> Option<Outcome> {
    match outcome {
        Outcome::Failed { why, .. } | Outcome::Refused { why, .. } => {
            Some(Outcome::Done(Report::fails(why)))
        }
        Outcome::InDoubt { why } => Some(Outcome::Done(Report::unknown(why))),
        Outcome::Done(_) | Outcome::Cancelled { .. } => None,
    }
}

impl State {
    pub(crate) fn is_best_effort(&self, step: &StepId) -> bool {
        self.runbook_step(step)
            .is_some_and(|model| model.best_effort)
    }

    /// Goes on with the next action. A failed undo leaves the list of changes, so that it blocks no later session.
    pub(crate) fn give_up(&mut self, attempt: &Attempt, report: &Report) -> Result<(), ApplyError> {
        let may_have_happened = report.finding == Finding::Unknown;
        let warning = if let Some(entry) = attempt.undoes {
            let entry = self.undo_mut(entry)?;
            entry.status = UndoStatus::Settled {
                by: attempt.step.clone(),
            };
            let undone = entry.step.clone();
            format!(
                "Undo “{}” by hand: {}",
                self.step_title(&undone),
                report.seen
            )
        } else {
            let verb = if may_have_happened {
                "may have failed"
            } else {
                "has failed"
            };
            format!(
                "“{}” {verb}: {}",
                self.step_title(&attempt.step),
                report.seen
            )
        };
        self.given_up.push((attempt.step.clone(), warning));
        let row = self.row_mut(&attempt.step, &attempt.row_host)?;
        row.has_acted |= may_have_happened;
        row.status = RowStatus::Waiting;
        row.report = Some(report.seen.clone());
        if attempt.undoes.is_none() {
            row.pass_action(attempt.action);
        }
        Ok(())
    }

    /// True if such a step may have changed something, but lacks the answer that its undo needs.
    pub(crate) fn has_lost_undo(&self, step: &StepState) -> bool {
        let mut rows = step.rows.iter();
        self.is_best_effort(&step.id)
            && rows.any(|row| row.has_acted && matches!(row.status, RowStatus::Stopped { .. }))
    }

    /// The warnings about one such step. A row stops if a value is missing, for example for its undo.
    pub fn failures_of(&self, id: &StepId) -> Vec<String> {
        let Some(step) = self.step(id).filter(|_| self.is_best_effort(id)) else {
            return Vec::new();
        };
        let failed = self.given_up.iter().filter(|(step, _)| step == id);
        let mut warnings: Vec<_> = failed.map(|(_, warning)| warning.clone()).collect();
        let is_cause_told = !warnings.is_empty();
        let check = format!(
            "Check “{}” by hand, and undo it if needed",
            self.step_title(id)
        );
        for row in &step.rows {
            match &row.status {
                RowStatus::Stopped { .. } if is_cause_told => warnings.push(format!("{check}.")),
                RowStatus::Stopped { why, .. } => warnings.push(format!("{check}: {why}")),
                _ => {}
            }
        }
        warnings
    }

    /// The same for all steps.
    pub fn best_effort_failures(&self) -> impl Iterator<Item = String> {
        self.done_models()
            .filter(|model| model.best_effort)
            .flat_map(|model| self.failures_of(&model.id))
    }
}
