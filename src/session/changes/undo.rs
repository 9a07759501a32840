//! The list of changes, and a step that undoes them if the runbook has none.

use std::sync::Arc;

use crate::{
    ApplyError, UndoId,
    changes::irreversible::has_row_changed,
    state::{Attempt, EndReason, State, UndoEntry, UndoStatus},
};
use runbook::{
    kind::{Kind, Role},
    model::{
        Action, Condition, Confirm, ConfirmedWith, Danger, HostName, Phase, PhaseId, RowOrder,
        Runbook, Step, StepId, Target, UNDO_STEP_ID, UndoPolicy,
    },
    text::Text,
};

/// The id of the added step if the runbook uses [`UNDO_STEP_ID`] itself. No runbook can have this one.
const SPARE_UNDO_STEP_ID: &str = "_put-back-changes";
/// Longest time for undoing one change, in milliseconds.
const TIMEOUT_MS: u64 = 120_000;

impl State {
    /// True if a step, once it is complete, makes the changes of another one final.
    ///
    /// The last phases also run after an abort. Their checks then say nothing about the work that was aborted, so its
    /// changes stay on the list. Only a step that changes something itself can have replaced them.
    pub(crate) fn settles(&self, step: &Step, changed_by: &StepId) -> bool {
        let runs_always = |id: &StepId| {
            let mut steps = self.runbook().steps_with_phases();
            steps.any(|(phase, step)| phase.always && &step.id == id)
        };
        let is_aborted = matches!(self.end_reason(), Some(EndReason::Abandoned { .. }));
        let replaces_nothing = step.danger == Danger::Reads || step.runs_undo();
        step.settles.contains(changed_by)
            && !(is_aborted
                && replaces_nothing
                && runs_always(&step.id)
                && !runs_always(changed_by))
    }

    /// The step whose change decides whether this one is final. The undo of an interrupted change would replace what a
    /// later step has put in the same place, so the two become final together.
    pub fn deciding_step<'a>(&'a self, entry: &'a UndoEntry) -> &'a StepId {
        if !entry.is_partial {
            return &entry.step;
        }
        let mut later = self.undo.iter().rev().take_while(|own| own.id != entry.id);
        let replacing = later.find(|other| {
            let is_same_place = matches!(
                (other.kind.role(), entry.kind.role()),
                (Some(Role::Restores { to, .. }), Some(Role::Restores { to: own, .. })) if to == own
            );
            is_same_place
                && other.host == entry.host
                && !other.is_partial
                && !other.status.is_taken_back()
        });
        &replacing.unwrap_or(entry).step
    }

    /// True if the change of this step stays after an abort. Releases up to 0.8.0 have reversed some such steps; an undo
    /// that one of them has begun goes on.
    pub fn is_final(&self, model: &Step) -> bool {
        let is_reversed = |entry: &UndoEntry| {
            entry.step == model.id
                && !entry.is_partial
                && (entry.undo_started || matches!(entry.status, UndoStatus::Undone { .. }))
        };
        model.is_final() && !self.is_taken_back(&model.id) && !self.undo.iter().any(is_reversed)
    }

    /// The step of a change, if that is a point of no return without an undo, and has acted on this host.
    pub(crate) fn own_point_of_no_return(&self, entry: &UndoEntry) -> Option<&Step> {
        let model = self.runbook_step(&entry.step)?;
        let stays = !entry.is_temporary
            && model.is_final()
            && has_row_changed(model, self.row(&entry.step, &entry.host)?)
            && self.is_final(model);
        stays.then_some(model)
    }

    /// True for a failed try of a change that a later entry names, too. Both are undone, but people see only one.
    pub fn was_tried_again(&self, entry: &UndoEntry) -> bool {
        let describe = runbook::plan::describe;
        let mut later = self
            .undo
            .iter()
            .rev()
            .take_while(|other| other.id != entry.id);
        entry.has_failed
            && later.any(|other| {
                other.host == entry.host
                    && other.status == entry.status
                    && describe(&other.kind) == describe(&entry.kind)
            })
    }

    pub(crate) fn register_undo(&mut self, attempt: &Attempt, is_partial: bool) {
        let uses_inverse = self.runbook_step(&attempt.step).is_some_and(|step| {
            matches!(
                step.undo,
                UndoPolicy::Inverse | UndoPolicy::Again | UndoPolicy::Final
            )
        });
        let inverse = attempt.inverse.clone().filter(|_| uses_inverse);
        let Some(kind) = inverse.and_then(|kind| self.keeping_stopped(attempt, kind)) else {
            return;
        };
        let is_again = kind == attempt.kind;
        if let Some(entry) = self.push_undo(&attempt.step, &attempt.host, kind) {
            entry.is_again = is_again;
            entry.is_partial = is_partial;
            entry.is_temporary = attempt.kind.change().is_some_and(|made| made.is_temporary);
        }
    }

    /// Returns the new entry, or `None` if the same change is on the list already.
    pub(crate) fn push_undo(
        &mut self,
        step: &StepId,
        host: &HostName,
        kind: Kind,
    ) -> Option<&mut UndoEntry> {
        if self.undo.iter().any(|entry| {
            &entry.host == host && entry.kind == kind && entry.status == UndoStatus::Open
        }) {
            return None;
        }
        let id = UndoId(self.undo.len() as u64 + 1);
        let entries = Arc::make_mut(&mut self.undo);
        entries.push(UndoEntry {
            id,
            step: step.clone(),
            host: host.clone(),
            kind,
            is_partial: false,
            is_temporary: false,
            ends_at_start: false,
            undo_started: false,
            has_failed: false,
            is_again: false,
            failure: None,
            status: UndoStatus::Open,
        });
        entries.last_mut()
    }

    pub(crate) fn undo_mut(&mut self, id: UndoId) -> Result<&mut UndoEntry, ApplyError> {
        Arc::make_mut(&mut self.undo)
            .iter_mut()
            .find(|entry| entry.id == id && entry.status.is_open())
            .ok_or(ApplyError::Undo(id))
    }
}

impl UndoEntry {
    /// Where the data from before the change is, if the action has kept it.
    pub fn old_data(&self) -> Option<&Text> {
        match self.kind.role() {
            Some(runbook::kind::Role::Restores { from, .. }) => from,
            _ => self.kind.facts().original,
        }
    }

    /// How a person undoes it: a command, if there is one.
    pub fn by_hand(&self, state: &State) -> String {
        self.command(state) + &self.condition("  # ")
    }

    fn command(&self, state: &State) -> String {
        self.kind.undo_command().unwrap_or_else(|| {
            runbook::plan::describe_on(&self.kind, state.inventory(), &self.host)
        })
    }

    fn condition(&self, separator: &str) -> String {
        if self.is_partial || self.has_failed {
            format!("{separator}only if the failed step has left it")
        } else {
            String::new()
        }
    }

    /// [`Self::by_hand`] after some words. A command gets its own line, so that no view wraps it like a sentence.
    pub fn instruction(&self, lead: &str, state: &State) -> String {
        let is_command = self.kind.undo_command().is_some()
            || matches!(self.kind.role(), Some(runbook::kind::Role::Blocks { .. }));
        let gap = if is_command { '\n' } else { ' ' };
        // The rest of a wrapped comment would be pasted as a command.
        format!(
            "{lead}{}:{gap}{}",
            self.condition(", "),
            self.command(state)
        )
    }
}

impl UndoStatus {
    /// True if Firstlight has undone it, or a person has taken it off the list.
    pub(crate) fn is_taken_back(&self) -> bool {
        matches!(self, Self::Undone { .. } | Self::ByHand { .. })
    }

    /// True if it can still be undone.
    pub fn is_open(&self) -> bool {
        matches!(self, Self::Open | Self::LeftAsFound { .. })
    }
}

/// Adds a phase that undoes everything after an abort, if the runbook has none.
pub(crate) fn with_undo_phase(mut runbook: Runbook) -> Runbook {
    if runbook.cleanup_step().is_some() {
        return runbook;
    }
    // `lint` objects to such a runbook, but its sessions must be able to end.
    let id = match runbook.step(&StepId::from(UNDO_STEP_ID)) {
        Some(_) => SPARE_UNDO_STEP_ID,
        None => UNDO_STEP_ID,
    };
    let undo_phase = Phase {
        id: PhaseId::from("put-back"),
        title: "Undo".to_owned(),
        always: true,
        serves: false,
        steps: vec![undo_step(id)],
    };
    // Before the phase that checks whether the cluster is up.
    let position = runbook
        .phases
        .iter()
        .position(|phase| phase.serves)
        .unwrap_or(runbook.phases.len());
    runbook.phases.insert(position, undo_phase);
    runbook
}

/// True for the step that [`with_undo_phase`] adds.
pub(crate) fn is_added_undo_step(step: &Step) -> bool {
    step.runs_undo() && [UNDO_STEP_ID, SPARE_UNDO_STEP_ID].contains(&step.id.as_str())
}

pub(crate) fn undo_step(id: &str) -> Step {
    Step {
        id: StepId::from(id),
        title: "Undo the changes of this session".to_owned(),
        why: Text::from("The session was aborted: Firstlight undoes its changes, newest first."),
        expect: Text::from("Each change is undone and checked. The list of changes is empty."),
        by_hand: Text::from(
            "Open the list of changes (u). Undo each one that is still in place, newest first, and confirm it there.",
        ),
        by_hand_when: None,
        instructions: None,
        on_paper: None,

        meanwhile: None,
        offer: None,
        watch: None,
        explain: None,
        abandon: None,
        on: Target::Local,
        order: RowOrder::Parallel,
        host_by_host: None,
        last: None,
        when: Some(Condition::Is {
            text: Text::from("{{ session.ending }}"),
            values: vec![Text::from("abandoned")],
        }),
        danger: Danger::Changes,
        checklist: Vec::new(),
        inputs: Vec::new(),
        guard: Vec::new(),
        confirm: Confirm::Key,
        with: vec![ConfirmedWith::Abandon],
        decision: None,
        actions: vec![Action {
            kind: Kind::undo_everything(),
            register: None,
            may_fail: false,
            everywhere_first: None,
            when: None,
        }],
        gates: Vec::new(),
        undo: UndoPolicy::None("this step is the undo".to_owned()),
        idempotent: true,
        in_doubt: None,
        timeout_ms: TIMEOUT_MS,
        holds_until: None,
        again_from: None,
        settles: Vec::new(),
        takes_back: Vec::new(),
        unless: None,
        stands_for: Vec::new(),
        route: Vec::new(),
        on_return: None,
        outcome: None,
        excludes: None,
        degrades: false,
        warning: None,
        reminder: None,
        if_reverted: None,
        leaves: None,
        ends: None,
        best_effort: false,
        may_skip: false,
    }
}
