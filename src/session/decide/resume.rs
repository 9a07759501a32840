//! Interruptions of the normal course: a resume, a corrected inventory, and a jump of the clock.

use super::{DecideResult, DecisionDraft, not_yet};
use crate::{
    AttemptId, Command, Event, Outcome, RowStatus, Stamp, StepStatus,
    hosts::inventory_change::{inventory_differences, why_cannot_replace_inventory},
    progress::outdated::OutdatedCause,
};
use runbook::{
    inventory::Inventory,
    model::{Confirm, HostName, StepId},
};

/// After this time, a typed phrase no longer starts anything, in milliseconds.
const PHRASE_AGE_MS_MAX: u64 = 10 * 60 * 1_000;
pub(super) const PHRASE_EXPIRED: &str = "its phrase was typed more than 10 minutes ago, so Firstlight does not start it: check, then run it again";

impl DecisionDraft<'_> {
    pub(super) fn resume(
        &mut self,
        operator: &str,
        machine: &str,
        version: &str,
        pid: u32,
        asks_first: bool,
    ) -> DecideResult {
        self.emit(Event::Resumed {
            operator: operator.to_owned(),
            machine: machine.to_owned(),
            version: version.to_owned(),
            pid,
            asks_first,
        })?;
        if self.state.is_over() {
            self.poll_excluded_hosts();
            return Ok(());
        }
        if asks_first {
            self.withdraw_limits()?;
        }
        let open_attempts: Vec<AttemptId> = self.state.attempts.keys().copied().collect();
        for id in open_attempts {
            self.continue_attempt(id)?;
        }
        if (self.state.health_steps()).any(|(_, step)| step.started_at.is_some()) {
            self.emit(Event::LastChecksRestarted)?;
        }
        self.stop_rows_with_expired_phrase()?;
        self.redo_outdated(OutdatedCause::NewTargets)?;
        self.check_all_gates();
        self.recheck();
        self.poll_excluded_hosts();
        self.poll_silent_hosts(&[]);
        self.poll_failed_hosts();
        self.check_stored_problems()
    }

    /// After a resume that asks first, the person's first decision lets changes begin. A pause stays.
    pub(super) fn allow_changes(&mut self, command: &Command) -> DecideResult {
        if !(self.state.awaits_key() && command.is_decision()) {
            return Ok(());
        }
        self.stop_rows_with_expired_phrase()?;
        self.emit_unless(self.state.is_paused, Event::Continued)
    }

    fn continue_attempt(&mut self, id: AttemptId) -> DecideResult {
        let Some(attempt) = self.state.attempts.get(&id) else {
            return Ok(());
        };
        let why = "the process that ran it has ended without a result".to_owned();
        if attempt.kind.is_read_only() {
            let outcome = Outcome::Cancelled {
                why: format!("{why}; it changes nothing"),
            };
            return self.emit(Event::AttemptFinished {
                attempt: id,
                outcome,
                took_ms: 0,
            });
        }
        // A message is not sent twice.
        if self.state.is_best_effort(&attempt.step) && !self.state.is_idempotent(attempt) {
            return self.attempt_finished(id, &Outcome::InDoubt { why });
        }
        if self.state.host_saves_result(attempt) {
            self.ask_host_for_result(id);
            return Ok(());
        }
        if attempt.doubt.is_none() {
            self.mark_in_doubt(id, why)?;
        }
        self.recover_result(id)
    }

    /// Stops hosts that have not started yet, if the phrase of their step is old: after a resume, the engineer decides
    /// again.
    fn stop_rows_with_expired_phrase(&mut self) -> DecideResult {
        let rows: Vec<(StepId, HostName)> = self
            .state
            .steps
            .iter()
            .filter(|step| {
                step.started_at
                    .is_some_and(|started| self.is_phrase_expired(&step.id, started))
            })
            .flat_map(|step| step.rows.iter().map(|row| (step.id.clone(), row)))
            .filter(|(_, row)| row.status.is_due())
            .map(|(step, row)| (step, row.host.clone()))
            .collect();
        for (step, host) in rows {
            self.stop_row(&step, &host, PHRASE_EXPIRED)?;
        }
        Ok(())
    }

    /// True if the phrase of a step is too old to start anything.
    pub(crate) fn is_phrase_expired(&self, step: &StepId, typed_at: Stamp) -> bool {
        let has_phrase = self
            .state
            .runbook_step(step)
            .is_some_and(|model| matches!(model.confirm, Confirm::Phrase(_)));
        has_phrase && self.now.since(typed_at) > PHRASE_AGE_MS_MAX
    }

    /// Switches to a corrected inventory. Checks that used old values run again.
    pub(super) fn replace_inventory(
        &mut self,
        operator: &str,
        name: &str,
        new: &Inventory,
    ) -> DecideResult {
        if let Some(why) = why_cannot_replace_inventory(&self.state, new) {
            return not_yet(why);
        }
        let differences = inventory_differences(self.state.inventory(), new);
        if differences.is_empty() {
            return Ok(());
        }
        let old = self.state.inventory().clone();
        self.emit(Event::InventoryReplaced {
            operator: operator.to_owned(),
            name: name.to_owned(),
            inventory: Box::new(new.clone()),
            differs: differences,
        })?;
        if self.redo_outdated(OutdatedCause::NewInventory(&old))? {
            return Ok(());
        }
        let active = self
            .state
            .steps
            .iter()
            .filter(|step| step.status == StepStatus::Active);
        let rows = active.flat_map(|step| {
            let hosts = step.hosts_where(|row| row.status.is_verifying());
            hosts.into_iter().map(|host| (step.id.clone(), host))
        });
        for (step, host) in rows.collect::<Vec<_>>() {
            self.begin_gates(&step, self.runbook_step(&step)?, &host)?;
        }
        if let Some(problem) = self.state.problem(self.now)
            && let crate::ProblemKind::Stopped(_, Some(crate::Cause::WrongDirectory)) = problem.kind
        {
            let stopped = self
                .step(&problem.step)?
                .hosts_where(|row| matches!(row.status, RowStatus::Stopped { .. }));
            for host in stopped {
                self.retry(&problem.step, &host)?;
            }
        }
        Ok(())
    }

    pub(super) fn clock_jumped(&mut self, by_ms: i64) -> DecideResult {
        self.emit(Event::ClockJumped { by_ms })?;
        self.check_all_gates();
        Ok(())
    }
}
