//! Services that ignore their stop command. A person can have them ended with SIGKILL.

use super::{
    Event, RowStatus, State, UndoEntry,
    decide::{Decided, Draft, not_yet, require_reason},
};
use runbook::{
    kind::Kind,
    model::{Action, HostName, StepId},
};

/// Marks the result of a stop command that the service ignored.
pub const IGNORES_STOP: &str = "ignores its stop command";

impl State {
    /// The action that would end the service with SIGKILL; `None` if no service ignores its stop command.
    pub fn ignores_stop(&self, step: &StepId, host: &HostName) -> Option<Kind> {
        let row = self.row(step, host)?;
        let RowStatus::Stopped { why, .. } = &row.status else {
            return None;
        };
        let model = self.model(step).filter(|_| why.contains(IGNORES_STOP))?;
        let action = &model.actions.get(row.next)?.kind;
        if action.undoes() {
            // An abort stops again what the session had started.
            return self.still_changed().next()?.kind.forced();
        }
        action.forced()
    }
}

impl Draft<'_> {
    pub(super) fn kill(&mut self, id: &StepId, host: &HostName, reason: &str) -> Decided {
        let Some(kind) = self.state.ignores_stop(id, host) else {
            return not_yet(format!("nothing on {host} {IGNORES_STOP}"));
        };
        require_reason(reason)?;
        let model = self.model(id)?;
        let next = self.state.row(id, host).map_or(0, |row| row.next);
        let Some(action) = model.actions.get(next) else {
            return Ok(());
        };
        self.emit(Event::Noted {
            text: format!("SIGKILL on {host}: {reason}"),
        })?;
        if action.kind.undoes() {
            let entry = self.state.still_changed().next().cloned();
            return entry.map_or(Ok(()), |entry| {
                self.undo_entry(model, next, UndoEntry { kind, ..entry })
            });
        }
        self.attempt(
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
