//! Events about steps: they become current, start, end, or run again.

use std::sync::Arc;

use super::{ApplyError, ApplyResult, lookup::unknown_step};
use crate::{
    Recheck, Stamp,
    changes::irreversible::has_row_changed,
    problems::failed_answers::Failure,
    state::{CloseReason, State, StepRow, StepState, StepStatus},
};
use runbook::model::{Confirm, Danger, HostName, Register, Step, StepId, Target};

impl State {
    pub(super) fn step_ready(&mut self, id: &StepId, at: Stamp) -> ApplyResult {
        let seq = self.seq + 1;
        let step = self.step_mut(id)?;
        if step.status != StepStatus::Locked {
            return Err(ApplyError::step(id, "its turn comes a second time"));
        }
        step.status = StepStatus::Ready;
        step.ready_at = Some(at);
        step.prompt_seq = seq;
        Ok(())
    }

    pub(super) fn step_started(
        &mut self,
        id: &StepId,
        hosts: &[HostName],
        at: Stamp,
    ) -> ApplyResult {
        let step = self.step_mut(id)?;
        if step.status != StepStatus::Ready {
            return Err(ApplyError::step(id, "it is started without being ready"));
        }
        step.status = StepStatus::Active;
        step.started_at = Some(at);
        // If only some hosts have to run it again, the others keep their state.
        for host in hosts {
            match step.rows.iter_mut().find(|row| &row.host == host) {
                Some(row) => *row = StepRow::new(host.clone()),
                None => step.rows.push(StepRow::new(host.clone())),
            }
        }
        self.mark_excluded_rows(id)?;
        self.forget_entered_values(id);
        // Findings on the old host no longer count.
        let model = self
            .runbook_step(id)
            .filter(|model| matches!(model.on, Target::Host(_)));
        let registers: Vec<Register> = model
            .into_iter()
            .flat_map(Step::registers)
            .cloned()
            .collect();
        for register in &registers {
            if let Some(by_host) = Arc::make_mut(&mut self.outputs).get_mut(register) {
                Arc::make_mut(by_host).retain(|host, _| hosts.contains(host));
            }
        }
        Ok(())
    }

    pub(super) fn step_reopened(
        &mut self,
        id: &StepId,
        why: &str,
        hosts: &[HostName],
    ) -> ApplyResult {
        let reopened = self.position(id).ok_or_else(|| unknown_step(id))?;
        let seq = self.seq + 1;
        for (position, step) in self.steps.iter_mut().enumerate() {
            if position == reopened {
                let step = Arc::make_mut(step);
                step.was_done |= step.is_done();
                step.acted_before_reopening |= step.has_acted();
                step.status = StepStatus::Ready;
                match hosts {
                    [] => step.rows.clear(),
                    only_hosts => step
                        .rows
                        .iter_mut()
                        .filter(|row| only_hosts.contains(&row.host))
                        .for_each(StepRow::reset),
                }
                step.closed_at = None;
                (step.confirmed, step.phrase_predates_resume) = (false, false);
                (step.reopen_reason, step.reopened_before) = (Some(why.to_owned()), None);
                step.prompt_seq = seq;
            } else if position > reopened && matches!(step.status, StepStatus::Ready) {
                Arc::make_mut(step).status = StepStatus::Locked;
            }
        }
        self.count_answer(id, Some(Failure::outdated(why)));
        self.serving_since = None;
        self.drift.retain(|drift| &drift.step != id);
        self.rechecking
            .retain(|(Recheck::Gate(step, ..) | Recheck::Warning(step))| step != id);
        self.mark_service_changes_for_repeat(id, hosts);
        self.reset_settling_rows(id, hosts);
        Ok(())
    }

    /// Findings from before a step ran again must not read as its new result.
    pub(super) fn date_older_findings(&mut self, rerun: &StepId) {
        for drift in &mut self.drift {
            drift.before_rerun = Some(rerun.clone());
        }
        // A step that only reads is repeated without a page, so nobody has seen the reason yet.
        let has_changes = self.runbook_step(rerun).is_some_and(Step::has_changes);
        for step in &mut self.steps {
            if has_changes && step.reopen_reason.is_some() && !step.is_closed() {
                Arc::make_mut(step).reopened_before = Some(rerun.clone());
            }
        }
    }

    /// Resets the finished rows of active steps that settle a reopened step, so that they run again after it. A point
    /// of no return never runs twice.
    fn reset_settling_rows(&mut self, id: &StepId, hosts: &[HostName]) {
        let runbook = self.session.runbook.clone();
        for (model, step) in runbook.all_steps().zip(&mut self.steps) {
            if step.status != StepStatus::Active
                || !model.settles.contains(id)
                || model.danger == Danger::PointOfNoReturn
            {
                continue;
            }
            for row in &mut Arc::make_mut(step).rows {
                let is_affected = hosts.is_empty() || hosts.contains(&row.host);
                if is_affected && (row.status.is_done() || row.status.is_verifying()) {
                    row.reset();
                }
            }
        }
    }

    /// Forgets the answers and findings of later steps. They stay in the record, but may not fit the new answers.
    /// What the steps have changed is not forgotten.
    pub(super) fn went_back(&mut self, id: &StepId) -> ApplyResult {
        let position = self.position(id).ok_or_else(|| unknown_step(id))?;
        self.count_going_back();
        self.went_back_to = Some(id.clone());
        self.needed_before = self.needed_hosts();
        let runbook = self.session.runbook.clone();
        // An earlier step may have an output of the same name, which counts again.
        let earlier_registers: Vec<&Register> = runbook
            .all_steps()
            .take(position)
            .flat_map(Step::registers)
            .collect();
        // A team has been told once, whatever plan follows.
        let stays = |step: &StepState| step.id.is_of_team() && step.is_done() && step.id != *id;
        for (step, state) in runbook.all_steps().zip(&self.steps).skip(position) {
            if stays(state) {
                continue;
            }
            step.inputs
                .iter()
                .for_each(|input| drop(Arc::make_mut(&mut self.answers).remove(&input.id)));
            if step.may_be_agreed() && state.ready_at.is_some() {
                self.revisited.push(step.id.clone());
            }
            // A step that was not started has no outputs.
            if state.started_at.is_some() {
                let registers = step
                    .registers()
                    .filter(|register| !earlier_registers.contains(register));
                registers
                    .for_each(|register| drop(Arc::make_mut(&mut self.outputs).remove(register)));
            }
        }
        for step in runbook.all_steps().skip(position) {
            self.forget_entered_values(&step.id);
        }
        let steps = runbook.steps_with_phases().zip(&mut self.steps);
        for ((phase, model), step) in steps.skip(position).filter(|(_, step)| !stays(step)) {
            let mut fresh = StepState::new(step.id.clone());
            // The steps of the cleanup are made to run more than once.
            if !phase.always {
                let rows = step.telling_rows();
                let changed = rows.filter(|row| has_row_changed(model, row));
                fresh.earlier_rows = changed.cloned().collect();
            }
            *step = Arc::new(fresh);
        }
        Ok(())
    }

    /// Forgets the results of the last checks. A check that a person has skipped stays skipped. Later steps, such as a
    /// team's messages, keep what they have done, and wait.
    pub(super) fn last_checks_restarted(&mut self) {
        let runbook = self.session.runbook.clone();
        // An earlier step may have an output of the same name.
        let earlier = runbook.steps_with_phases();
        let earlier = earlier.take_while(|(phase, _)| !phase.serves);
        let shared: Vec<&Register> = earlier.flat_map(|(_, model)| model.registers()).collect();
        let steps = runbook.steps_with_phases().zip(&mut self.steps);
        for ((phase, model), step) in steps.skip_while(|((phase, _), _)| !phase.serves) {
            let is_skipped = matches!(step.status, StepStatus::Closed(CloseReason::Skipped { .. }));
            if phase.serves && !is_skipped {
                for register in model.registers().filter(|name| !shared.contains(name)) {
                    Arc::make_mut(&mut self.outputs).remove(register);
                }
                *step = Arc::new(StepState::new(step.id.clone()));
            } else if step.status == StepStatus::Ready {
                Arc::make_mut(step).status = StepStatus::Locked;
            }
        }
        self.begin_recheck();
    }

    pub(super) fn close_step(
        &mut self,
        id: &StepId,
        at: Stamp,
        reason: CloseReason,
    ) -> ApplyResult {
        let step = self.step_mut(id)?;
        if step.is_closed() {
            return Err(ApplyError::step(id, "it is closed a second time"));
        }
        step.status = StepStatus::Closed(reason);
        step.closed_at = Some(at);
        Ok(())
    }

    /// After a resume, another person may drive the session, so phrases are typed again.
    pub(super) fn expire_phrases(&mut self) {
        let runbook = self.session.runbook.clone();
        for (model, step) in runbook.all_steps().zip(&mut self.steps) {
            if step.status == StepStatus::Active
                && step.confirmed
                && matches!(model.confirm, Confirm::Phrase(_))
            {
                Arc::make_mut(step).phrase_predates_resume = true;
            }
        }
    }

    /// Unknown results after a crash say nothing about how long an action takes.
    pub(super) fn reset_doubt_counts(&mut self) {
        for step in self
            .steps
            .iter_mut()
            .filter(|step| step.rows.iter().any(|row| row.doubt_count > 0))
        {
            Arc::make_mut(step)
                .rows
                .iter_mut()
                .for_each(|row| row.doubt_count = 0);
        }
    }
}
