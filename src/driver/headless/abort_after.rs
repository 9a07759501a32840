//! Aborts a session after the step that the answers file names.

use super::{AnswersFile, drive::DriverMove};
use session::{Command, State};

impl AnswersFile {
    /// The session first has to wait there. Otherwise a step without a confirmation would begin, and could make the
    /// changes final.
    pub(super) fn planned_abort(&self, state: &State) -> Option<DriverMove> {
        let step = state.step(self.abort_after.as_ref()?)?;
        if state.end_reason().is_some() {
            return None;
        }
        if state.halts_after.as_ref() != Some(&step.id) {
            let step = step.id.clone();
            return Some(DriverMove::Send(Command::HaltAfter { step }));
        }
        let reason = format!(
            "the answers file aborts after “{}”",
            state.step_title(&step.id)
        );
        state
            .is_halted()
            .then_some(DriverMove::Send(Command::Abandon { reason }))
    }
}
