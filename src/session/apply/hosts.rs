//! Events about excluded hosts.

use std::sync::Arc;

use super::{ApplyError, ApplyResult};
use crate::{
    Exclusion, Finding, Stamp,
    state::{RowStatus, SessionLifecycle, State, StepRow, UndoStatus},
};
use runbook::model::{HostName, StepId, Target};

impl State {
    /// Excludes a host, so that no step waits for it any more. Its running actions are remembered for its return.
    pub(super) fn host_excluded(
        &mut self,
        host: &HostName,
        reason: &str,
        at: Stamp,
    ) -> ApplyResult {
        if self.exclusion(host).is_some() {
            return Err(ApplyError::Host {
                host: host.clone(),
                what: "it is left out a second time",
            });
        }
        let was_stopped =
            (self.current_step()).is_some_and(|step| self.can_leave_behind(&step.id, host));
        let has_failed_undo = self.blocking_undo().is_some_and(|entry| {
            let cause = entry.failure.as_ref().and_then(|(_, cause)| cause.as_ref());
            entry.host == *host && cause.and_then(crate::Cause::silent_host).is_none()
        });
        let has_stayed = was_stopped || has_failed_undo || self.cannot_start_on(host);
        let on_host = self
            .attempts
            .extract_if(.., |_, attempt| &attempt.host == host);
        let in_doubt: Vec<_> = on_host.map(|(_, attempt)| attempt).collect();
        for attempt in &in_doubt {
            if attempt.undoes.is_some() {
                // An undo may run on another host than its step. The step then continues with the next change.
                self.row_mut(&attempt.step, &attempt.row_host)?.status = RowStatus::Waiting;
            } else {
                self.register_undo(attempt, true);
                self.row_mut(&attempt.step, &attempt.row_host)?.has_acted |=
                    !attempt.kind.is_read_only();
            }
        }
        self.rechecking
            .retain(|check| !matches!(check, crate::Recheck::Gate(_, row, _) if row == host));
        self.drift.retain(|drift| &drift.host != host);
        self.excluded_hosts.push(Exclusion {
            host: host.clone(),
            reason: reason.to_owned(),
            at,
            in_doubt,
            has_stayed,
            was_stopped,
            last_check: None,
            repair_note: None,
        });
        let open_steps: Vec<StepId> = self
            .all_steps()
            .filter(|step| !step.is_closed())
            .map(|step| step.id.clone())
            .collect();
        open_steps
            .iter()
            .try_for_each(|step| self.mark_excluded_rows(step))?;
        self.follow_undo_failures()
    }

    /// Marks the rows of excluded hosts in a started step.
    pub(super) fn mark_excluded_rows(&mut self, id: &StepId) -> ApplyResult {
        let Some(Target::Group(group)) = self.runbook_step(id).map(|model| &model.on) else {
            return Ok(());
        };
        let group_hosts = self.inventory().hosts_of(group);
        let exclusions: Vec<(HostName, String)> = self
            .excluded_hosts
            .iter()
            .filter(|excluded| group_hosts.contains(&excluded.host))
            .filter(|excluded| id.host_of_turn().is_none_or(|own| own == excluded.host))
            .map(|excluded| (excluded.host.clone(), excluded.reason.clone()))
            .collect();
        if exclusions.is_empty() || self.step(id).is_none_or(|step| step.rows.is_empty()) {
            return Ok(());
        }
        let step = self.step_mut(id)?;
        for (host, reason) in exclusions {
            let report = Some(format!("was excluded: {reason}"));
            let status = RowStatus::Excluded { reason };
            match step.rows.iter_mut().find(|row| row.host == host) {
                // Completed rows stay completed.
                Some(row) if row.status.is_done() => {}
                Some(row) => (row.status, row.report) = (status, report),
                None => step.rows.push(StepRow {
                    status,
                    report,
                    ..StepRow::new(host)
                }),
            }
        }
        step.rows
            .sort_by_key(|row| group_hosts.iter().position(|host| host == &row.host));
        Ok(())
    }

    fn exclusion_mut(&mut self, host: &HostName) -> Result<&mut Exclusion, ApplyError> {
        let mut exclusions = self.excluded_hosts.iter_mut();
        exclusions
            .find(|excluded| &excluded.host == host)
            .ok_or_else(|| ApplyError::Host {
                host: host.clone(),
                what: "it was not left out",
            })
    }

    /// Includes a host again, from the current step on.
    pub(super) fn host_included(&mut self, host: &HostName) -> ApplyResult {
        self.exclusion_mut(host)?;
        self.excluded_hosts
            .retain(|excluded| &excluded.host != host);
        for step in &mut self.steps {
            if !step.is_closed() && step.excludes_host(host) {
                let rows = &mut Arc::make_mut(step).rows;
                rows.iter_mut()
                    .filter(|row| &row.host == host)
                    .for_each(StepRow::reset);
            }
        }
        Ok(())
    }

    pub(super) fn host_returned(
        &mut self,
        host: &HostName,
        finding: Finding,
        seen: &str,
    ) -> ApplyResult {
        let excluded = self.exclusion_mut(host)?;
        excluded.was_stopped |= finding == Finding::Holds;
        excluded.last_check = Some((finding, seen.to_owned()));
        Ok(())
    }

    /// Marks an excluded host as repaired, and its open changes as undone by hand.
    pub(super) fn host_repaired(&mut self, host: &HostName, how: &str) -> ApplyResult {
        self.exclusion_mut(host)?.repair_note = Some(how.to_owned());
        let open_entries = Arc::make_mut(&mut self.undo)
            .iter_mut()
            .filter(|entry| &entry.host == host && entry.status == UndoStatus::Open);
        open_entries.for_each(|entry| {
            entry.status = UndoStatus::ByHand {
                reason: how.to_owned(),
            }
        });
        // The outcome ends with the note that this repair is missing.
        let all_repaired = self.follow_ups().is_empty();
        if let SessionLifecycle::Ended { outcome, .. } = &mut self.lifecycle
            && all_repaired
            && let Some(parts) = &mut self.outcome_parts
        {
            parts.to_repair.clear();
            *outcome = parts.describe();
        }
        Ok(())
    }
}
