//! A resume first looks, and then asks: where the session was interrupted, which checks are still under way, and which
//! change waits for a key. Checks, watches and their stops never wait.

use crate::{
    ApplyError, Event, Happened, Recheck, SessionLifecycle, Stamp, State, StepRow, StepStatus,
    asking::confirmations::is_complete, awaits_recheck,
};
use runbook::{
    kind::Kind,
    model::{Confirm, HostName, RowOrder, Step, StepId},
};

/// When and where the session was before its last resume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Interruption {
    /// The time of the last record of the process that drove it.
    pub at: Stamp,
    pub step: StepId,
    /// False if the step was waiting for its confirmation, or was refused before its first change.
    pub had_begun: bool,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Resumption {
    last_driven_at: Option<Stamp>,
    interruption: Option<Interruption>,
    key: Key,
}

/// The key that changes wait for after a resume.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Key {
    #[default]
    NotNeeded,
    Awaited,
    Pressed,
}

impl State {
    pub fn interruption(&self) -> Option<&Interruption> {
        self.resumption.interruption.as_ref()
    }

    /// When a process last drove the session.
    pub fn last_driven_at(&self) -> Stamp {
        (self.resumption.last_driven_at).unwrap_or(self.session.opened_at)
    }

    /// True from a resume that asks first until the person's first decision.
    pub fn awaits_key(&self) -> bool {
        self.resumption.key == Key::Awaited && !self.is_over()
    }

    /// The steps whose results a resume is still checking, in their order.
    pub fn steps_being_checked(&self) -> Vec<&Step> {
        let is_checked = |id: &StepId| {
            let mut rechecks = self.rechecking.iter();
            // A host that keeps the result may still be running the action, which is ordinary progress.
            let mut attempts = self.attempts.values();
            rechecks.any(|(Recheck::Gate(step, ..) | Recheck::Warning(step))| step == id)
                || self.is_checking_doubt()
                    && attempts.any(|open| open.step == *id && !self.host_saves_result(open))
        };
        let steps = self.steps_with_models().filter(|(step, _)| {
            is_checked(&step.id)
                || self.is_current(&step.id) && step.rows.iter().any(StepRow::is_checking_guards)
        });
        steps.map(|(_, model)| model).collect()
    }

    /// The step whose next change only waits for a key, and the hosts that it has not finished.
    pub fn held_change(&self) -> Option<(&Step, Vec<HostName>)> {
        let step = self
            .current_step()
            .filter(|step| step.status == StepStatus::Active && !self.is_paused)?;
        let model = self
            .runbook_step(&step.id)
            .filter(|_| self.holds_back_current())?;
        let mut open = (step.rows.iter()).filter(|row| !row.status.has_ended_in(model));
        let is_due = if model.order == RowOrder::OneAtATime {
            open.next().is_some_and(|row| row.status.is_due())
        } else {
            open.any(|row| row.status.is_due())
        };
        (is_due && self.first_invalidated_step().is_none())
            .then(|| (model, step.hosts_where(|row| row.status.is_due())))
    }

    /// True if the changes of this step wait for a key.
    pub(crate) fn holds_back(&self, model: &Step) -> bool {
        self.awaits_key() && !self.is_block_after_stop(model)
    }

    pub(crate) fn holds_back_current(&self) -> bool {
        (self.current_step())
            .and_then(|step| self.runbook_step(&step.id))
            .is_some_and(|model| model.has_changes() && self.holds_back(model))
    }

    /// True for a start block that was confirmed with the stop. Without it, anything could start the service while
    /// the question waits.
    pub(crate) fn blocks_unasked(&self, model: &Step) -> bool {
        self.awaits_key()
            && model.confirm == Confirm::Key
            && model.with.iter().any(|with| is_complete(self, with))
            && (self.step(&model.id)).is_some_and(|step| step.reopen_reason.is_none())
            && self.is_block_after_stop(model)
            && !awaits_recheck(self, model)
    }

    fn is_block_after_stop(&self, model: &Step) -> bool {
        model.action_kinds().any(Kind::blocks_start)
            && (model.action_kinds()).all(|kind| kind.blocks_start() || kind.is_read_only())
            && (self.service_changes.last()).is_some_and(|last| !last.is_start)
    }

    pub(crate) fn follow_resumption(&mut self, at: Stamp, event: &Event) -> Result<(), ApplyError> {
        match event {
            // The process that resumes the session writes these before `Resumed`.
            Event::ForecastExpected
            | Event::LockMissing { .. }
            | Event::InventoryReplaced { .. } => return Ok(()),
            _ if !event.is_durable() || event.is_takeover() => {
                return Ok(());
            }
            Event::Resumed { asks_first, .. } => {
                let has_begun = self.lifecycle != SessionLifecycle::Opening;
                self.resumption.interruption =
                    (self.current_step().filter(|_| has_begun)).map(|step| Interruption {
                        at: self.last_driven_at(),
                        step: step.id.clone(),
                        had_begun: step.status == StepStatus::Active
                            && (self.happened(&step.id) != Happened::No
                                || !step.rows.iter().all(|row| row.was_refused)),
                    });
                self.resumption.key = if *asks_first && has_begun {
                    Key::Awaited
                } else {
                    Key::NotNeeded
                };
            }
            Event::Continued if self.awaits_key() => self.resumption.key = Key::Pressed,
            // Only the session starts a step now, and only one whose confirmation still counts.
            Event::StepStarted { step, .. } if self.awaits_key() && !self.is_paused => {
                self.step_mut(step)?.confirmed = true;
            }
            Event::AttemptStarted { kind, .. } if self.resumption.key == Key::Pressed => {
                self.is_just_resumed &= kind.is_read_only();
            }
            _ => {}
        }
        self.resumption.last_driven_at = Some(at);
        Ok(())
    }
}
