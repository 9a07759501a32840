//! Checks whose result stays unknown. A person can continue without them, with a phrase and a reason.
//!
//! This never overrules a result: a waived guard still runs before each action, and still refuses it if it fails.

use crate::{
    Event, GateOverride, RowStatus, Stamp, State, StepRow,
    apply::ApplyError,
    decide::{DecideResult, DecisionDraft, Refusal, not_yet, require_reason},
};
use runbook::{
    kind::Kind,
    model::{HostName, StepId},
};
use std::sync::Arc;

/// A check that stops a row, because it has no result.
#[derive(Debug, Clone, PartialEq)]
pub enum UnknownCheck {
    /// A safety check before the next action.
    Guard(Kind),
    /// The next action itself, which only reads.
    Read(Kind),
}

impl UnknownCheck {
    fn kind(&self) -> &Kind {
        let (Self::Guard(kind) | Self::Read(kind)) = self;
        kind
    }

    /// Names the check for people.
    pub fn describe(&self) -> String {
        match self {
            Self::Guard(kind) => format!("the safety check `{}`", kind.name()),
            Self::Read(kind) => format!("the check `{}`", kind.name()),
        }
    }
}

impl StepRow {
    /// The check without a result that stops this row, and why it has none.
    pub fn unknown_check(&self) -> Option<(&UnknownCheck, &str)> {
        match &self.status {
            RowStatus::Stopped { why, .. } => Some((self.stopped_by.as_ref()?, why)),
            _ => None,
        }
    }
}

impl State {
    /// The phrase that continues without a check.
    pub fn waiver_phrase(&self) -> String {
        format!("continue unchecked on {}", self.inventory().cluster)
    }

    pub(crate) fn check_waived(&mut self, event: &Event, at: Stamp) -> Result<(), ApplyError> {
        let Event::Waived {
            step,
            host,
            check,
            seen,
            reason,
        } = event
        else {
            return Ok(());
        };
        let row = self.row_mut(step, host)?;
        row.status = RowStatus::Waiting;
        match row.stopped_by.take() {
            Some(UnknownCheck::Guard(guard)) => row.waived_guards.push(guard),
            Some(UnknownCheck::Read(_)) => {
                let action = row.next_action;
                row.pass_action(action);
                self.forget_outputs(step, host, action);
            }
            None => return Err(ApplyError::step(step, "no unknown check stops it")),
        }
        self.overrides.push(GateOverride {
            at,
            step: step.clone(),
            host: host.clone(),
            description: check.clone(),
            message: seen.clone(),
            has_failed: false,
            reason: reason.clone(),
        });
        Ok(())
    }

    /// Removes the outputs of an earlier run of a waived action, because they may be outdated.
    fn forget_outputs(&mut self, step: &StepId, host: &HostName, action: usize) {
        let register = self
            .runbook_step(step)
            .and_then(|model| model.actions.get(action)?.register.clone());
        let outputs = Arc::make_mut(&mut self.outputs);
        if let Some(by_host) = register.and_then(|register| outputs.get_mut(&register)) {
            Arc::make_mut(by_host).remove(host);
        }
    }

    /// After a resume, another person may drive the session, and decides again.
    pub(crate) fn expire_waivers(&mut self) {
        for step in &mut self.steps {
            if step.rows.iter().any(|row| !row.waived_guards.is_empty()) {
                let rows = Arc::make_mut(step).rows.iter_mut();
                rows.for_each(|row| row.waived_guards.clear());
            }
        }
    }
}

impl DecisionDraft<'_> {
    /// Continues on this host, and on all others that the same kind of check stops.
    pub(crate) fn waive(
        &mut self,
        id: &StepId,
        host: &HostName,
        typed: &str,
        reason: &str,
    ) -> DecideResult {
        let step = self.step(id)?;
        let Some((meant, _)) = step.row(host).and_then(StepRow::unknown_check) else {
            return not_yet(format!("no check with an unknown result stops {host}"));
        };
        if step.needs_phrase_again() {
            return not_yet(
                "the session was resumed since: run the step again first (r), to check again",
            );
        }
        require_reason(reason)?;
        let phrase = self.state.waiver_phrase();
        if !text::phrase::is_same(typed, &phrase) {
            return Err(Refusal::WrongPhrase { phrase });
        }
        let waived = step.rows.iter().filter_map(|row| {
            let (check, seen) = row.unknown_check()?;
            (check.kind().name() == meant.kind().name()).then(|| Event::Waived {
                step: id.clone(),
                host: row.host.clone(),
                check: check.describe(),
                seen: seen.to_owned(),
                reason: reason.to_owned(),
            })
        });
        let waived: Vec<Event> = waived.collect();
        waived.into_iter().try_for_each(|event| self.emit(event))
    }
}
