//! Advances the session after each command: unlocks steps, starts actions, completes steps, ends the session.

use super::{DecideResult, DecisionDraft, Refusal, changes_are};
use crate::{
    Event, Need, OutcomeParts, RenderContext,
    progress::{outdated::OutdatedCause, step_status::not_ready_reasons},
    state::{RowStatus, SessionLifecycle, StepStatus, UndoStatus},
};
use runbook::model::{Confirm, RowOrder, Step};

impl crate::State {
    /// True while the session waits for the abort of an answers file.
    pub fn is_halted(&self) -> bool {
        let step = self.halts_after.as_ref().and_then(|id| self.step(id));
        self.lifecycle == SessionLifecycle::Running
            && self.attempts.is_empty()
            && step.is_some_and(crate::StepState::is_closed)
    }
}

impl DecisionDraft<'_> {
    /// Advances until no more events follow.
    pub(super) fn advance(&mut self) -> DecideResult {
        loop {
            let event_count = self.events.len();
            match self.state.lifecycle {
                SessionLifecycle::Opening | SessionLifecycle::Ended { .. } => return Ok(()),
                SessionLifecycle::Running | SessionLifecycle::Ending { .. } => {
                    self.advance_once()?;
                }
            }
            if self.events.len() == event_count {
                return Ok(());
            }
        }
    }

    fn advance_once(&mut self) -> DecideResult {
        // Nobody sees the session while a block has the terminal.
        if self.state.is_halted() || self.state.running_block().is_some() {
            return Ok(());
        }
        if !self.state.outdated(OutdatedCause::Cluster).is_empty() {
            // An earlier step waits until no action is running, no result is unknown, and all repeated checks have ended.
            if self.state.attempts.is_empty() && self.state.rechecking.is_empty() {
                self.redo_outdated(OutdatedCause::Cluster)?;
            }
            return Ok(());
        }
        self.renew_doubted_blocks()?;
        let Some(current) = self.state.current_step() else {
            return self.end_session();
        };
        let (phase, model) = self.phase_and_step(&current.id)?;
        if let SessionLifecycle::Ending { why } = &self.state.lifecycle
            && !phase.always
        {
            let why = match current.status {
                StepStatus::Locked => why.describe(),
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
        if let Some((group, last)) = self.state.new_last_host(model) {
            return self.emit(Event::TurnsOrdered { group, last });
        }
        if let Some(why) = self.state.why_turn_is_left_out(model) {
            let step = model.id.clone();
            return self.emit(Event::StepNotNeeded { step, why });
        }
        match current.status {
            StepStatus::Locked => self.unlock_step(model),
            StepStatus::Ready => self.start_if_automatic(model),
            StepStatus::Active => self.continue_step(model),
            StepStatus::Closed(_) => Ok(()),
        }
    }

    /// Makes a step the current one, or marks it as not needed.
    fn unlock_step(&mut self, model: &Step) -> DecideResult {
        let step = model.id.clone();
        if step.is_of_team() && model.runs_undo() && self.state.next_to_undo(model).is_none() {
            let why = "there is nothing to undo".to_owned();
            return self.emit(Event::StepNotNeeded { step, why });
        }
        if let Some(why) = self.state.why_look_is_needless(model) {
            return self.emit(Event::StepNotNeeded { step, why });
        }
        // If it will never be known, the step is shown with that reason.
        if let Need::No(why) = self.state.step_need(model) {
            return self.emit(Event::StepNotNeeded { step, why });
        }
        self.emit(Event::StepReady { step })
    }

    /// Starts a step immediately if it has no confirmation, checklist or question.
    fn start_if_automatic(&mut self, model: &Step) -> DecideResult {
        let needs_operator = model.confirm != Confirm::None && !self.state.blocks_unasked(model)
            || !model.checklist.is_empty()
            || !model.inputs.is_empty();
        if needs_operator
            || self.state.is_paused
            || !not_ready_reasons(&self.state, self.step(&model.id)?, model).is_empty()
        {
            return Ok(());
        }
        self.emit(Event::StepStarted {
            step: model.id.clone(),
            hosts: self.pending_hosts(model)?,
        })
    }

    fn continue_step(&mut self, model: &Step) -> DecideResult {
        let id = &model.id;
        let has_ended = |status: &RowStatus| status.has_ended_in(model);
        let rows = self.step(id)?.rows.iter();
        let rows: Vec<_> = rows
            .map(|row| (row.host.clone(), row.status.clone()))
            .collect();
        for (host, status) in &rows {
            match status {
                RowStatus::Waiting
                | RowStatus::Stopped {
                    auto_retry: true, ..
                } => {
                    match self.start_next_action(id, host) {
                        // A missing value stops only this host, not the session.
                        Err(refusal @ Refusal::Render { .. }) => {
                            self.stop_row(id, host, refusal.to_string())?;
                        }
                        other => other?,
                    }
                }
                RowStatus::Verifying { .. } => self.complete_row_if_passed(id, host)?,
                _ => {}
            }
            let is_over = self
                .state
                .row(id, host)
                .is_some_and(|row| has_ended(&row.status));
            if model.order == RowOrder::OneAtATime && !is_over {
                return Ok(());
            }
        }
        if self.step(id)?.rows.iter().all(|row| has_ended(&row.status)) {
            self.complete_step(model)?;
        }
        Ok(())
    }

    fn end_session(&mut self) -> DecideResult {
        let change_count = self.state.open_change_count();
        let mut not_undone: Vec<&str> = self
            .state
            .changes_left_as_found()
            .map(|entry| entry.host.as_str())
            .collect();
        not_undone.sort_unstable();
        not_undone.dedup();
        let remarks = [
            (change_count > 0)
                .then(|| format!("{} still on the cluster", changes_are(change_count))),
            (!not_undone.is_empty()).then(|| {
                format!(
                    "not undone on {}, because someone else put something in its place",
                    not_undone.join(", ")
                )
            }),
        ];
        let suffix: String = remarks
            .into_iter()
            .flatten()
            .map(|remark| format!("; {remark}"))
            .collect();
        let result = match &self.state.lifecycle {
            SessionLifecycle::Ending { why } => format!("{}{suffix}", why.describe()),
            SessionLifecycle::Opening
            | SessionLifecycle::Running
            | SessionLifecycle::Ended { .. } => {
                format!("completed{}{suffix}", self.state.describe_achievements())
            }
        };
        // A runbook's own `outcome` may have the same text.
        let mut aftermath = self.state.describe_aftermath();
        aftermath.retain(|text| !result.contains(text));
        let follow_ups = self.state.follow_ups();
        let parts = OutcomeParts {
            health: self.state.cluster_health().map(|health| health.summary()),
            result,
            aftermath,
            to_repair: follow_ups
                .iter()
                .map(|follow_up| follow_up.host.clone())
                .collect(),
        };
        self.emit(Event::Ended {
            outcome: parts.describe(),
            parts,
        })
    }

    fn complete_step(&mut self, model: &Step) -> DecideResult {
        let id = &model.id;
        // A step that did not run on a host makes nothing permanent there.
        let settled: Vec<_> = self
            .state
            .undo
            .iter()
            .filter(|entry| entry.status == UndoStatus::Open && !entry.is_temporary)
            .filter(|entry| {
                self.state.settles(model, self.state.deciding_step(entry))
                    || entry.step == *id && self.state.own_point_of_no_return(entry).is_some()
            })
            .filter(|entry| {
                let step = self.state.step(id);
                // Nobody has lifted the block on an excluded host.
                let is_block =
                    matches!(entry.kind.role(), Some(runbook::kind::Role::Blocks { .. }));
                !(step.is_some_and(|step| step.excludes_host(&entry.host))
                    || is_block && self.state.exclusion(&entry.host).is_some())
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
            .is_some_and(|step| step.reopen_reason.is_some());
        self.emit(Event::StepDone { step: id.clone() })?;
        if was_reopened {
            self.check_all_gates();
        }
        self.redo_outdated(OutdatedCause::NewTargets)?;
        if was_reopened {
            self.recheck_after_reruns()?;
            self.continue_after_rerun(id)?;
        }
        self.include_if_chosen(model)?;
        let context = RenderContext::local(&self.state);
        if let Some(end) = &model.ends
            && self.state.lifecycle == SessionLifecycle::Running
            && context.is_true(&end.when)
        {
            let outcome = context.display(&end.outcome);
            self.emit(Event::EndedEarly {
                step: id.clone(),
                outcome,
            })?;
        }
        Ok(())
    }
}
