//! Advances the session after each command: unlocks steps, starts actions, completes steps, ends the session.

use super::{Decided, Draft, Refusal, changes_are};
use crate::{
    Context, Event, SEE_TO_IT,
    outdated::Cause,
    state::{Life, RowStatus, StepStatus, UndoStatus},
    step_status::not_ready,
};
use runbook::model::{Confirm, Order, Step};

impl Draft<'_> {
    /// Advances until no more events follow.
    pub(super) fn advance(&mut self) -> Decided {
        loop {
            let event_count = self.events.len();
            match self.state.life {
                Life::Opening | Life::Ended { .. } => return Ok(()),
                Life::Walking | Life::Ending { .. } => self.advance_once()?,
            }
            if self.events.len() == event_count {
                return Ok(());
            }
        }
    }

    fn advance_once(&mut self) -> Decided {
        if !self.state.outdated(Cause::Cluster).is_empty() {
            // An earlier step waits until no action is running, no result is unknown, and all repeated checks have ended.
            if self.state.attempts.is_empty() && self.state.rechecking.is_empty() {
                self.redo_outdated(Cause::Cluster)?;
            }
            return Ok(());
        }
        let Some(current) = self.state.current() else {
            return self.finish();
        };
        let (phase, model) = self.step_model(&current.id)?;
        if let Life::Ending { why } = &self.state.life
            && !phase.always
        {
            let why = match current.status {
                StepStatus::Locked => why.words(),
                StepStatus::Ready => "the session is ending".to_owned(),
                // A stop that is still running must end first.
                _ if !self.state.attempts.is_empty() => return Ok(()),
                _ => "it was interrupted when the session was ended".to_owned(),
            };
            return self.emit(Event::StepNotNeeded {
                step: model.id.clone(),
                why,
            });
        }
        match current.status {
            StepStatus::Locked => self.open_step(model),
            StepStatus::Ready => self.start_if_unasked(model),
            StepStatus::Active => self.continue_step(model),
            StepStatus::Closed(_) => Ok(()),
        }
    }

    /// Makes a step the current one, or marks it as not needed.
    fn open_step(&mut self, model: &Step) -> Decided {
        let (step, context) = (model.id.clone(), Context::here(&self.state));
        // The condition may depend on a skipped step; then it does not apply. If it will never be known, the step
        // is shown with that reason.
        if let Some(when) = &model.when
            && !context.applies(when).unwrap_or_else(|error| error.never())
        {
            let why = context.why_not(when);
            return self.emit(Event::StepNotNeeded { step, why });
        }
        self.emit(Event::StepReady { step })
    }

    /// Starts a step immediately if it has no confirmation, checklist or question.
    fn start_if_unasked(&mut self, model: &Step) -> Decided {
        let needs_operator = model.confirm != Confirm::None
            || !model.checklist.is_empty()
            || !model.inputs.is_empty();
        if needs_operator
            || self.state.held
            || !not_ready(&self.state, self.step(&model.id)?, model).is_empty()
        {
            return Ok(());
        }
        self.emit(Event::StepStarted {
            step: model.id.clone(),
            hosts: self.hosts_to_do(model)?,
        })
    }

    fn continue_step(&mut self, model: &Step) -> Decided {
        let id = &model.id;
        let rows = self.step(id)?.rows.iter();
        let rows: Vec<_> = rows
            .map(|row| (row.host.clone(), row.status.clone()))
            .collect();
        for (host, status) in &rows {
            match status {
                RowStatus::Waiting | RowStatus::Stopped { again: true, .. } => {
                    match self.next_action(id, host) {
                        // A missing value stops only this host, not the session.
                        Err(refusal @ Refusal::Render { .. }) => {
                            self.stop_row(id, host, refusal.to_string())?;
                        }
                        other => other?,
                    }
                }
                RowStatus::Verifying { .. } => self.finish_row_if_open(id, host)?,
                _ => {}
            }
            let is_over = self
                .state
                .row(id, host)
                .is_some_and(|row| row.status.is_over());
            if model.order == Order::OneAtATime && !is_over {
                return Ok(());
            }
        }
        if self.step(id)?.rows.iter().all(|row| row.status.is_over()) {
            self.step_done(model)?;
        }
        Ok(())
    }

    fn finish(&mut self) -> Decided {
        let change_count = self.state.changes();
        let mut not_undone: Vec<&str> = self
            .state
            .left_as_found()
            .map(|entry| entry.host.as_str())
            .collect();
        not_undone.sort_unstable();
        not_undone.dedup();
        let to_repair: Vec<String> = self
            .state
            .open_ends()
            .iter()
            .map(|follow_up| follow_up.host.to_string())
            .collect();
        let remarks = [
            (change_count > 0)
                .then(|| format!("{} still on the cluster", changes_are(change_count))),
            (!not_undone.is_empty()).then(|| {
                format!(
                    "not undone on {}, because someone else put something in its place",
                    not_undone.join(", ")
                )
            }),
            (!to_repair.is_empty()).then(|| format!("{} {SEE_TO_IT}", to_repair.join(" and "))),
        ];
        let suffix: String = remarks
            .into_iter()
            .flatten()
            .map(|remark| format!("; {remark}"))
            .collect();
        let outcome = match &self.state.life {
            Life::Ending { why } => format!("{}{suffix}", why.words()),
            Life::Opening | Life::Walking | Life::Ended { .. } => {
                format!("completed{}{suffix}", self.state.achieved())
            }
        };
        let headline = self
            .state
            .service()
            .map(|health| format!("{}; ", health.words()))
            .unwrap_or_default();
        self.emit(Event::Ended {
            outcome: format!("{headline}{outcome}"),
        })
    }

    fn step_done(&mut self, model: &Step) -> Decided {
        let id = &model.id;
        // A step that did not run on a host makes nothing permanent there.
        let settled: Vec<_> = self
            .state
            .undo
            .iter()
            .filter(|entry| entry.status == UndoStatus::Open && model.settles.contains(&entry.step))
            .filter(|entry| {
                let step = self.state.step(id);
                !step.is_some_and(|step| step.is_without(&entry.host))
            })
            .map(|entry| entry.id)
            .collect();
        for entry in settled {
            self.emit(Event::UndoSettled {
                entry,
                by: id.clone(),
            })?;
        }
        let was_reopened = self
            .state
            .step(id)
            .is_some_and(|step| step.reopened.is_some());
        self.emit(Event::StepDone { step: id.clone() })?;
        if was_reopened {
            self.check_all_gates();
        }
        self.redo_outdated(Cause::NewTargets)?;
        self.include_if_chosen(model)?;
        let context = Context::here(&self.state);
        if let Some(end) = &model.ends
            && self.state.life == Life::Walking
            && context.is_true(&end.when)
        {
            let outcome = context.show(&end.outcome);
            self.emit(Event::EndedEarly {
                step: id.clone(),
                outcome,
            })?;
        }
        Ok(())
    }
}
