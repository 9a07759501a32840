//! Services that ignore their stop command. A person can have them ended with SIGKILL.

use crate::{
    Cause, Event, State, UndoEntry,
    decide::{DecideResult, DecisionDraft, not_yet, require_reason},
};
use runbook::{
    kind::Kind,
    model::{Action, HostName, StepId},
};

impl State {
    /// The action that would end the service with SIGKILL; `None` if no service ignores its stop command.
    pub fn force_stop_action(&self, step: &StepId, host: &HostName) -> Option<Kind> {
        let row = self.row(step, host)?;
        let model = self
            .runbook_step(step)
            .filter(|_| row.stop_cause() == Some(&Cause::IgnoresStop))?;
        let action = &model.actions.get(row.next_action)?.kind;
        if action.is_undo() {
            // An abort stops again what the session had started.
            return self.next_to_undo(model)?.kind.forced_variant();
        }
        action.forced_variant()
    }
}

impl DecisionDraft<'_> {
    pub(crate) fn kill(&mut self, id: &StepId, host: &HostName, reason: &str) -> DecideResult {
        let Some(kind) = self.state.force_stop_action(id, host) else {
            return not_yet(format!("nothing on {host} ignores its stop command"));
        };
        require_reason(reason)?;
        let model = self.runbook_step(id)?;
        let next = self.state.row(id, host).map_or(0, |row| row.next_action);
        let Some(action) = model.actions.get(next) else {
            return Ok(());
        };
        self.emit(Event::note(format!("SIGKILL on {host}: {reason}")))?;
        if action.kind.is_undo() {
            let entry = self.state.next_to_undo(model).cloned();
            return entry.map_or(Ok(()), |entry| {
                self.start_undo(model, next, &UndoEntry { kind, ..entry })
            });
        }
        self.start_attempt(
            model,
            host,
            next,
            &Action {
                kind,
                ..action.clone()
            },
        )
    }
}
