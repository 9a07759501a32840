//! A restart loads the changes before it. So it is undone by running it again, after those are undone.

use std::cmp::Reverse;

use crate::{AwaitedGate, RenderContext, State, UndoEntry, UndoStatus, state::Attempt};
use runbook::{
    kind::{Kind, Role, catalog},
    model::{RowOrder, Step},
};

/// A service that rejects its settings usually ends right after its start.
const SERVICE_STABLE_FOR_MS: u64 = 1_000;
const SERVICE_EVERY_MS: u64 = 500;
const SERVICE_WITHIN_MS: u64 = 30_000;

impl State {
    /// Newest first, except for the actions that run again.
    pub(crate) fn changes_in_undo_order(&self) -> impl Iterator<Item = &UndoEntry> {
        let mut entries: Vec<&UndoEntry> = self.undo.iter().rev().collect();
        if entries.iter().any(|entry| entry.is_again) {
            entries.sort_by_cached_key(|entry| {
                // The host that was changed last is the likeliest to be down.
                let again = entry.is_again.then(|| {
                    let first = self.oldest_on_host(entry, |other| other.is_again);
                    (Reverse(first.id), entry.id)
                });
                (Reverse(self.undone_with(entry).id), again)
            });
        }
        entries.into_iter()
    }

    /// An action runs again once the first step that has changed its host is undone on all hosts.
    fn undone_with<'a>(&'a self, entry: &'a UndoEntry) -> &'a UndoEntry {
        if !entry.is_again {
            return entry;
        }
        let step = &self.oldest_on_host(entry, |_| true).step;
        let mut entries = self.undo.iter();
        entries.find(|other| other.step == *step).unwrap_or(entry)
    }

    fn oldest_on_host<'a>(
        &'a self,
        entry: &'a UndoEntry,
        counts: fn(&UndoEntry) -> bool,
    ) -> &'a UndoEntry {
        let mut entries = self.undo.iter().filter(|other| {
            other.host == entry.host && !matches!(other.status, UndoStatus::Settled { .. })
        });
        entries.find(|other| counts(other)).unwrap_or(entry)
    }

    /// Returns the undo of an action, but none that starts a service which did not run before the session.
    pub(super) fn keeping_stopped(&self, attempt: &Attempt, inverse: Kind) -> Option<Kind> {
        let (Some(Role::Starts(service) | Role::Stops(service)), true) =
            (attempt.kind.role(), inverse == attempt.kind)
        else {
            return Some(inverse);
        };
        let stops = |is_again| {
            self.undo.iter().any(|entry| {
                (&entry.host, &entry.status, entry.is_again)
                    == (&attempt.host, &UndoStatus::Open, is_again)
                    && entry.kind.role() == Some(Role::Stops(service))
            })
        };
        if stops(false) {
            None
        } else if attempt.kind.starts_service() && !stops(true) {
            // A start without a stop has its stop as its inverse, and a restart has itself.
            attempt.kind.inverse()
        } else {
            Some(inverse)
        }
    }

    /// The step of an action that runs again, if that takes one host after the other.
    pub(crate) fn step_that_takes_turns(&self, entry: &UndoEntry) -> Option<&Step> {
        self.runbook_step(&entry.step).filter(|model| {
            entry.is_again && (model.order == RowOrder::OneAtATime || model.host_by_host.is_some())
        })
    }

    /// The checks that have to pass after this undo. Those of its step can be about the new settings, so only another
    /// host's turn waits for them.
    pub(crate) fn gates_after_undo(&self, entry: &UndoEntry) -> Vec<AwaitedGate> {
        let runs = match entry.kind.role() {
            Some(Role::Starts(service)) => Some(AwaitedGate {
                kind: (catalog().built_in.service_runs)(service.clone()),
                every_ms: SERVICE_EVERY_MS,
                within_ms: SERVICE_WITHIN_MS,
                stable_for_ms: SERVICE_STABLE_FOR_MS,
            }),
            _ => None,
        };
        let mut others = self.open_changes().filter(|other| {
            other.is_again && other.id != entry.id && other.step.written() == entry.step.written()
        });
        let precedes_other_host = others.next().is_some_and(|next| next.host != entry.host);
        let model = (self.step_that_takes_turns(entry)).filter(|_| precedes_other_host);
        let context = RenderContext::new(self, &entry.host);
        let gates = (model.into_iter().flat_map(|model| &model.gates))
            .filter(|gate| context.applies_if_known(gate.when.as_ref()) == Some(true));
        let awaited = gates.filter_map(|gate| {
            // A gate about the outputs of an action that has failed was never checked.
            let kind = context.render_kind(&gate.kind).ok()?;
            Some(AwaitedGate {
                kind,
                every_ms: gate.every_ms,
                within_ms: gate.within_ms,
                stable_for_ms: gate.stable_for_ms,
            })
        });
        runs.into_iter().chain(awaited).collect()
    }
}
