//! An undo that fails on one host still runs on the other hosts of its step. Earlier steps wait for a person, because
//! undoing them could be harmful.

use std::sync::Arc;

use crate::{ApplyError, Cause, RowStatus, State, UndoEntry, state::Attempt};
use runbook::model::{HostName, LOCAL, Step};
use text::compose::JoinExt as _;

impl State {
    /// The next change that this step undoes. Those of a team's steps wait for the end point.
    pub(crate) fn next_to_undo(&self, by: &Step) -> Option<&UndoEntry> {
        let mut open =
            (self.open_changes()).filter(|entry| entry.step.is_of_team() == by.id.is_of_team());
        let first = open.next()?;
        // A second restart would take a second server down.
        if first.failure.is_none() || self.step_that_takes_turns(first).is_some() {
            return Some(first);
        }
        let mut waiting = vec![&first.host];
        for entry in open {
            if entry.step == first.step
                && entry.failure.is_none()
                && !waiting.contains(&&entry.host)
            {
                return Some(entry);
            }
            waiting.push(&entry.host);
        }
        Some(first)
    }

    fn undoing_step(&self) -> Option<&Step> {
        let model = self.runbook_step(&self.current_step()?.id)?;
        model.runs_undo().then_some(model)
    }

    /// The change whose failed undo keeps the others waiting.
    pub fn blocking_undo(&self) -> Option<&UndoEntry> {
        (self.next_to_undo(self.undoing_step()?)).filter(|entry| entry.failure.is_some())
    }

    /// True if an undo has failed on this host, or has no result there.
    pub fn holds_up_undo(&self, host: &HostName) -> bool {
        let is_in_doubt = |attempt: &Attempt| {
            attempt.host == *host && attempt.undoes.is_some() && attempt.doubt.is_some()
        };
        self.undoing_step().is_some()
            && (self.attempts.values().any(is_in_doubt)
                || (self.open_changes())
                    .any(|entry| entry.host == *host && entry.failure.is_some()))
    }

    /// Lists the changes that stay if the undo goes on without the host that holds it up.
    pub(crate) fn describe_what_would_stay(&self) -> Option<String> {
        let in_doubt = self.attempts.values().map(|attempt| &attempt.host);
        let mut hosts = in_doubt.chain(self.blocking_undo().map(|entry| &entry.host));
        let host = hosts.find(|host| host.as_str() != LOCAL && self.holds_up_undo(host))?;
        let changes = self.open_changes().filter(|entry| entry.host == *host);
        let mut titles: Vec<_> = changes.map(|entry| self.step_title(&entry.step)).collect();
        titles.dedup();
        let titles = titles.iter().map(|title| format!("“{title}”")).joined(", ");
        Some(format!("Without {host}, this stays there: {titles}."))
    }

    /// Notes why the row of an undo has just stopped. A guard that refuses would do so on every host.
    pub(crate) fn note_failed_undo(&mut self, attempt: &Attempt) -> Result<(), ApplyError> {
        let row = self.row(&attempt.step, &attempt.row_host);
        let (Some(entry), Some(row), Some(model)) = (attempt.undoes, row, self.undoing_step())
        else {
            return Ok(());
        };
        let is_silent = row.cause.as_ref().and_then(Cause::silent_host) == Some(&attempt.host);
        if let RowStatus::Stopped {
            why,
            auto_retry: false,
        } = &row.status
            && (!row.was_refused || model.guard.is_empty() || is_silent)
        {
            let failure = (why.clone(), row.cause.clone());
            self.undo_mut(entry)?.failure = Some(failure);
            self.follow_undo_failures()?;
        }
        Ok(())
    }

    /// Another try counts for all hosts.
    pub(crate) fn forget_undo_failures(&mut self) {
        for entry in Arc::make_mut(&mut self.undo) {
            entry.failure = None;
        }
    }

    /// Stops the undo if only failed changes are left of their step, and lets it go on otherwise.
    pub(crate) fn follow_undo_failures(&mut self) -> Result<(), ApplyError> {
        let has_failures = self.undo.iter().any(|entry| entry.failure.is_some());
        let Some(step) = self
            .undoing_step()
            .filter(|_| has_failures)
            .map(|model| model.id.clone())
        else {
            return Ok(());
        };
        let failure = self.blocking_undo().and_then(|entry| entry.failure.clone());
        let Some(row) = self.step_mut(&step)?.rows.first_mut() else {
            return Ok(());
        };
        if row.status.is_stopped() || row.status == RowStatus::Waiting {
            (row.status, row.cause) = match failure {
                Some((why, cause)) => (
                    RowStatus::Stopped {
                        why,
                        auto_retry: false,
                    },
                    cause,
                ),
                None => (RowStatus::Waiting, None),
            };
        }
        Ok(())
    }
}
