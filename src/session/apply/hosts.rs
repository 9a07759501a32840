//! Events about excluded hosts.

use std::sync::Arc;

use super::{Applied, ApplyError};
use crate::{
    Finding, LeftOut, Stamp,
    excluded_hosts::REPAIR_IT,
    state::{Life, Row, RowStatus, State, UndoStatus},
};
use runbook::model::{HostName, StepId, Target};

impl State {
    /// Excludes a host, so that no step waits for it any more. Its running actions are remembered for its return.
    pub(super) fn host_left_out(&mut self, host: &HostName, reason: &str, at: Stamp) -> Applied {
        if self.is_left_out(host).is_some() {
            return Err(ApplyError::Host {
                host: host.clone(),
                what: "it is left out a second time",
            });
        }
        let on_host = self
            .attempts
            .extract_if(.., |_, attempt| &attempt.host == host);
        let in_doubt: Vec<_> = on_host.map(|(_, attempt)| attempt).collect();
        for attempt in &in_doubt {
            if attempt.undoes.is_some() {
                // An undo may run on another host than its step. The step then continues with the next change.
                self.row_mut(&attempt.step, &attempt.row)?.status = RowStatus::Waiting;
            } else {
                self.register_undo(attempt, true);
                self.row_mut(&attempt.step, &attempt.row)?.has_acted |= !attempt.kind.looks();
            }
        }
        self.rechecking.retain(|(_, row, _)| row != host);
        self.drift.retain(|drift| &drift.host != host);
        self.left_out.push(LeftOut {
            host: host.clone(),
            reason: reason.to_owned(),
            at,
            in_doubt,
            back: None,
            seen_to: None,
        });
        let open_steps: Vec<StepId> = self
            .all_steps()
            .filter(|step| !step.is_closed())
            .map(|step| step.id.clone())
            .collect();
        open_steps
            .iter()
            .try_for_each(|step| self.leave_rows_out(step))
    }

    /// Marks the rows of excluded hosts in a started step.
    pub(super) fn leave_rows_out(&mut self, id: &StepId) -> Applied {
        let Some(Target::Group(group)) = self.model(id).map(|model| &model.on) else {
            return Ok(());
        };
        let group_hosts = self.inventory().hosts_of(group);
        let exclusions: Vec<(HostName, String)> = self
            .left_out
            .iter()
            .filter(|excluded| group_hosts.contains(&excluded.host))
            .map(|excluded| (excluded.host.clone(), excluded.reason.clone()))
            .collect();
        if exclusions.is_empty() || self.step(id).is_none_or(|step| step.rows.is_empty()) {
            return Ok(());
        }
        let step = self.step_mut(id)?;
        for (host, reason) in exclusions {
            let report = Some(format!("excluded: {reason}"));
            let status = RowStatus::LeftOut { reason };
            match step.rows.iter_mut().find(|row| row.host == host) {
                // Completed rows stay completed.
                Some(row) if row.status.is_done() => {}
                Some(row) => (row.status, row.report) = (status, report),
                None => step.rows.push(Row {
                    status,
                    report,
                    ..Row::new(host)
                }),
            }
        }
        step.rows
            .sort_by_key(|row| group_hosts.iter().position(|host| host == &row.host));
        Ok(())
    }

    fn left_out_mut(&mut self, host: &HostName) -> Result<&mut LeftOut, ApplyError> {
        let mut exclusions = self.left_out.iter_mut();
        exclusions
            .find(|excluded| &excluded.host == host)
            .ok_or_else(|| ApplyError::Host {
                host: host.clone(),
                what: "it was not left out",
            })
    }

    /// Includes a host again, from the current step on.
    pub(super) fn host_taken_in(&mut self, host: &HostName) -> Applied {
        self.left_out_mut(host)?;
        self.left_out.retain(|excluded| &excluded.host != host);
        for step in &mut self.steps {
            if !step.is_closed() && step.is_without(host) {
                let rows = &mut Arc::make_mut(step).rows;
                rows.iter_mut()
                    .filter(|row| &row.host == host)
                    .for_each(Row::reset);
            }
        }
        Ok(())
    }

    pub(super) fn host_back(&mut self, host: &HostName, finding: Finding, seen: &str) -> Applied {
        self.left_out_mut(host)?.back = Some((finding, seen.to_owned()));
        Ok(())
    }

    /// Marks an excluded host as repaired, and its open changes as undone by hand.
    pub(super) fn host_seen_to(&mut self, host: &HostName, how: &str) -> Applied {
        self.left_out_mut(host)?.seen_to = Some(how.to_owned());
        let open_entries = Arc::make_mut(&mut self.undo)
            .iter_mut()
            .filter(|entry| &entry.host == host && entry.status == UndoStatus::Open);
        open_entries.for_each(|entry| {
            entry.status = UndoStatus::ByHand {
                reason: how.to_owned(),
            }
        });
        // The outcome ends with the note that this repair is missing.
        let all_repaired = self.open_ends().is_empty();
        if let Life::Ended { outcome, .. } = &mut self.life
            && all_repaired
            && outcome.ends_with(REPAIR_IT)
        {
            outcome.truncate(outcome.rfind("; ").unwrap_or(outcome.len()));
        }
        Ok(())
    }
}
