//! Whether the change of a step has happened, for everything that Firstlight says about it.
//!
//! Safety rules do not use this. They ask `has_acted`, which is also true if the change may have happened.

use crate::{
    Finding, RowStatus, State, StepRow, StepState, UndoEntry, UndoStatus,
    changes::irreversible::{has_row_changed, on_hosts},
};
use runbook::model::{Step, StepId};
use text::compose::JoinExt as _;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Happened {
    No,
    /// An action is running, has failed or has lost its result, or only a part of the work is done.
    Maybe,
    Yes,
}

/// How much of a step's change is known to be on one host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    Whole,
    /// One of its actions has succeeded, and a later one has not.
    Part,
    Unknown,
}

impl Extent {
    pub(super) const ALL: [Self; 3] = [Self::Whole, Self::Part, Self::Unknown];
}

impl StepState {
    /// For each host, the row that tells what the step has changed there. After going back, that is the earlier row,
    /// until the step has acted again.
    pub(crate) fn telling_rows(&self) -> impl Iterator<Item = &StepRow> + Clone {
        let earlier = self.earlier_rows.iter().filter(|earlier| {
            let present = self.row(&earlier.host);
            !present.is_some_and(|row| row.has_acted)
        });
        let replaced = earlier.clone();
        let present = (self.rows.iter())
            .filter(move |row| !replaced.clone().any(|earlier| earlier.host == row.host));
        earlier.chain(present)
    }
}

impl State {
    /// A step has happened once it has on all of its included hosts.
    pub fn happened(&self, id: &StepId) -> Happened {
        let Some((step, model)) = self.step(id).zip(self.runbook_step(id)) else {
            return Happened::No;
        };
        let of = |row| self.happened_on(model, row);
        let mut rows = step.telling_rows();
        if rows.clone().all(|row| of(row) == Happened::No) {
            return Happened::No;
        }
        // A host on which there was nothing to change is complete, too.
        let is_complete = |row| match of(row) {
            Happened::No => has_run_all_changes(model, row),
            other => other == Happened::Yes,
        };
        let mut included = rows.clone().filter(|row| !row.status.is_excluded());
        let is_anywhere = rows.any(|row| of(row) == Happened::Yes);
        if included.all(is_complete) && (is_anywhere || step.is_done()) {
            Happened::Yes
        } else {
            Happened::Maybe
        }
    }

    pub(crate) fn happened_on(&self, model: &Step, row: &StepRow) -> Happened {
        let is_acting = self.attempts.values().any(|open| {
            open.step == model.id && open.row_host == row.host && !open.kind.is_read_only()
        });
        if is_acting {
            return Happened::Maybe;
        }
        if !has_row_changed(model, row) {
            return Happened::No;
        }
        let is_contradicted = (row.gates.iter())
            .any(|gate| gate.is_required() && gate.finding() == Some(Finding::Fails));
        let has_given_up = self.given_up.iter().any(|(step, _)| *step == model.id);
        // A person confirms a step once, for all hosts. Its checks may go host by host.
        let awaits_person = !row.has_acted && row.status == RowStatus::Waiting;
        if has_run_all_changes(model, row) && !is_contradicted && !has_given_up && !awaits_person {
            Happened::Yes
        } else {
            Happened::Maybe
        }
    }

    /// The last step on the cluster that has no undo, and that has or may have happened.
    pub fn point_of_no_return(&self) -> Option<(&Step, Happened)> {
        let steps = self.runbook().all_steps();
        let passed = steps
            .filter(|model| !model.id.is_of_team() && self.is_final(model))
            .map(|model| (model, self.happened(&model.id)))
            .filter(|(_, happened)| *happened != Happened::No);
        passed
            .last()
            .or_else(|| Some((self.point_passed_by_others()?, Happened::Yes)))
    }

    /// `None` if the step has changed nothing on this host.
    pub(super) fn extent_on(&self, model: &Step, row: &StepRow) -> Option<Extent> {
        let has_part = self.undo.iter().any(|entry| {
            entry.step == model.id
                && entry.host == row.host
                && !entry.is_partial
                && !entry.has_failed
        });
        match self.happened_on(model, row) {
            Happened::No => None,
            Happened::Yes => Some(Extent::Whole),
            Happened::Maybe if has_part && !has_run_all_changes(model, row) => Some(Extent::Part),
            Happened::Maybe => Some(Extent::Unknown),
        }
    }

    /// True if at least a part of a step's change is known to have happened.
    pub fn has_known_change(&self, step: &StepState) -> bool {
        self.runbook_step(&step.id).is_some_and(|model| {
            let mut extents = step
                .telling_rows()
                .filter_map(|row| self.extent_on(model, row));
            extents.any(|extent| extent != Extent::Unknown)
        })
    }

    /// Says on which hosts an incomplete step has happened, and on which it may have.
    pub fn describe_incomplete(&self, model: &Step) -> String {
        let step = self.step(&model.id);
        let found: Vec<_> = (Extent::ALL.into_iter())
            .filter_map(|extent| {
                let rows = step?.telling_rows();
                let rows = rows.filter(|row| self.extent_on(model, row) == Some(extent));
                let hosts: Vec<_> = rows.map(|row| row.host.clone()).collect();
                (!hosts.is_empty()).then_some((extent, hosts))
            })
            .collect();
        let parts = found.iter().map(|(extent, hosts)| {
            let verb = match extent {
                Extent::Whole if found.len() == 1 => "has happened only",
                Extent::Whole => "has happened",
                Extent::Part => "has happened in part",
                Extent::Unknown => "may have happened",
            };
            format!("{verb}{}", on_hosts(hosts))
        });
        format!("“{}” {}", model.title, parts.joined(", and "))
    }

    /// True if a step has made changes, and Firstlight or a person has taken all of them back.
    pub fn is_undone(&self, step: &StepState) -> bool {
        let mut changes = self.undo.iter().filter(|entry| entry.step == step.id);
        let is_recorded = |row: &StepRow| {
            self.runbook_step(&step.id).is_some_and(|model| {
                !self.lacks_undo(model, row)
                    && (!row.has_acted || self.has_undo(&step.id, &row.host))
            })
        };
        changes.clone().next().is_some()
            && changes.all(|entry| entry.status.is_taken_back())
            && step.telling_rows().all(is_recorded)
    }

    /// True if the undo of this change has failed, or has lost its result, in a step with `best_effort`. That takes it
    /// off the list, and leaves it to a person.
    pub fn is_given_up(&self, entry: &UndoEntry) -> bool {
        matches!(&entry.status, UndoStatus::Settled { by } if entry.undo_started && self.is_best_effort(by))
    }

    /// True once the undo of a step has begun on any host.
    pub fn has_begun_undo(&self, step: &StepId) -> bool {
        let mut changes = self.undo.iter().filter(|entry| entry.step == *step);
        changes.any(|entry| entry.undo_started || entry.status.is_taken_back())
    }
}

fn has_run_all_changes(model: &Step, row: &StepRow) -> bool {
    let mut left = model.action_kinds().skip(row.next_action);
    left.all(runbook::kind::Kind::is_read_only)
}
