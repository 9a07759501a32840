//! Interruptions of the normal course: a resume, a corrected inventory, and a jump of the clock.

use super::{Decided, Draft, not_yet};
use crate::{
    AttemptId, Event, Outcome, RowStatus, Stamp, StepStatus,
    inventory_change::{inventory_differences, why_not_inventory},
    outdated::Cause,
};
use runbook::{
    inventory::Inventory,
    model::{Confirm, HostName, StepId},
};

/// After this time, a typed phrase no longer starts anything, in milliseconds.
const PHRASE_MS_MAX: u64 = 10 * 60 * 1_000;
pub(super) const OLD_PHRASE: &str = "its phrase was typed more than 10 minutes ago, so Firstlight does not start it: check, then run it again";

impl Draft<'_> {
    pub(super) fn resume(
        &mut self,
        operator: &str,
        machine: &str,
        version: &str,
        pid: u32,
    ) -> Decided {
        self.emit(Event::Resumed {
            operator: operator.to_owned(),
            machine: machine.to_owned(),
            version: version.to_owned(),
            pid,
        })?;
        if self.state.is_over() {
            self.watch_excluded_hosts();
            return Ok(());
        }
        let open_attempts: Vec<AttemptId> = self.state.attempts.keys().copied().collect();
        for id in open_attempts {
            self.continue_attempt(id)?;
        }
        self.ask_again_for_old_phrases()?;
        self.redo_outdated(Cause::NewTargets)?;
        self.check_all_gates();
        self.recheck();
        self.watch_excluded_hosts();
        Ok(())
    }

    fn continue_attempt(&mut self, id: AttemptId) -> Decided {
        let Some(attempt) = self.state.attempts.get(&id) else {
            return Ok(());
        };
        let why = "the process that ran it has ended without a result".to_owned();
        if attempt.kind.looks() {
            let outcome = Outcome::Cancelled {
                why: format!("{why}; it changes nothing"),
            };
            return self.emit(Event::AttemptFinished {
                attempt: id,
                outcome,
                took_ms: 0,
            });
        }
        if self.state.is_kept(attempt) {
            self.ask_host_for_result(id);
            return Ok(());
        }
        if attempt.doubt.is_none() {
            self.doubt(id, why)?;
        }
        self.find_out_result(id)
    }

    /// Stops hosts that have not started yet, if the phrase of their step is old: after a resume, the engineer decides
    /// again.
    fn ask_again_for_old_phrases(&mut self) -> Decided {
        let rows: Vec<(StepId, HostName)> = self
            .state
            .steps
            .iter()
            .filter(|step| {
                step.started
                    .is_some_and(|started| self.is_old_phrase(&step.id, started))
            })
            .flat_map(|step| step.rows.iter().map(|row| (step.id.clone(), row)))
            .filter(|(_, row)| {
                matches!(
                    row.status,
                    RowStatus::Waiting | RowStatus::Stopped { again: true, .. }
                )
            })
            .map(|(step, row)| (step, row.host.clone()))
            .collect();
        for (step, host) in rows {
            self.stop_row(&step, &host, OLD_PHRASE)?;
        }
        Ok(())
    }

    /// True if the phrase of a step is too old to start anything.
    pub(super) fn is_old_phrase(&self, step: &StepId, typed_at: Stamp) -> bool {
        let has_phrase = self
            .state
            .model(step)
            .is_some_and(|model| matches!(model.confirm, Confirm::Phrase(_)));
        has_phrase && self.now.since(typed_at) > PHRASE_MS_MAX
    }

    /// Switches to a corrected inventory. Checks that used old values run again.
    pub(super) fn take_inventory(
        &mut self,
        operator: &str,
        name: &str,
        new: &Inventory,
    ) -> Decided {
        if let Some(why) = why_not_inventory(&self.state, new) {
            return not_yet(why);
        }
        let differences = inventory_differences(self.state.inventory(), new);
        if differences.is_empty() {
            return Ok(());
        }
        let old = self.state.inventory().clone();
        self.emit(Event::InventoryTaken {
            operator: operator.to_owned(),
            name: name.to_owned(),
            inventory: Box::new(new.clone()),
            differs: differences,
        })?;
        if self.redo_outdated(Cause::NewInventory(&old))? {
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
            self.begin_gates(&step, self.model(&step)?, &host)?;
        }
        Ok(())
    }

    pub(super) fn clock_jumped(&mut self, by_ms: i64) -> Decided {
        self.emit(Event::ClockJumped { by_ms })?;
        self.check_all_gates();
        Ok(())
    }
}
