//! What follows from the keys of a step.

use crate::{
    kind::Kind,
    model::{Confirm, Danger, Register, Step, UndoPolicy},
};

/// What the result of a step counts for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CountsFor {
    /// Later steps need it, or it says whether the cluster is up.
    Cluster,
    /// It is about a team's own service. A person can skip it, and it never says that the cluster is down or unknown.
    Team,
    /// A failure is a warning, and blocks no other step.
    Warning,
}

impl Step {
    /// The longest time for the action at this place.
    pub fn timeout_ms_of(&self, action: usize) -> u64 {
        let first = (self.actions.get(action)).and_then(|action| action.everywhere_first.as_ref());
        match first {
            Some(first) if first.timeout_ms > 0 => first.timeout_ms,
            _ => self.timeout_ms,
        }
    }

    pub fn counts_for(&self) -> CountsFor {
        if self.best_effort {
            CountsFor::Warning
        } else if self.id.is_of_team() {
            CountsFor::Team
        } else {
            CountsFor::Cluster
        }
    }

    /// False for a step that reaches other services. No plan needs it, and no prediction runs any part of it.
    pub fn is_for_cluster(&self) -> bool {
        self.counts_for() == CountsFor::Cluster
    }

    /// True if one phrase confirms this step, and the one that it stands for.
    pub fn has_phrase_of(&self, other: &Self) -> bool {
        matches!(self.confirm, crate::model::Confirm::Phrase(_))
            && self.confirm == other.confirm
            && self.stands_for.contains(&other.id)
    }

    /// True if this register can have a `problem` instead of the outputs of its kind.
    pub(crate) fn may_fail_in(&self, register: &Register) -> bool {
        self.actions
            .iter()
            .any(|action| action.may_fail && action.register.as_ref() == Some(register))
    }

    /// Returns what the step does to the cluster, in a few words.
    pub fn danger_label(&self) -> &'static str {
        match self.danger {
            Danger::Reads if self.is_only_described() => "text",
            Danger::Reads => "read-only",
            Danger::Changes => "CHANGES",
            // Nothing is deleted if an undo restores it.
            Danger::Destroys if self.undo.why_not_undone().is_none() => {
                "REPLACES DATA, keeps the old"
            }
            Danger::Destroys => "DELETES DATA",
            Danger::PointOfNoReturn if self.is_final() => "NO UNDO",
            Danger::PointOfNoReturn => "CRITICAL CHANGE",
        }
    }

    /// True for a point of no return whose own change stays after an abort. One with a written undo is reversed.
    pub fn is_final(&self) -> bool {
        self.danger == Danger::PointOfNoReturn
            && (matches!(self.undo, UndoPolicy::Final | UndoPolicy::None(_))
                || self.settles.contains(&self.id))
    }

    /// True if only its `instructions` know how dangerous it is. A label could make an imported order look harmless.
    pub fn is_only_described(&self) -> bool {
        self.instructions.is_some() && self.is_manual() && self.danger <= Danger::Changes
    }

    /// True if it only asks a question, and does nothing else.
    pub fn is_question_only(&self) -> bool {
        self.actions.is_empty() && self.gates.is_empty() && !self.inputs.is_empty()
    }

    /// True if an earlier decision may answer one of its questions.
    pub fn may_be_agreed(&self) -> bool {
        self.inputs.iter().any(|input| input.agreed.is_some())
    }

    /// True if a person does its work, and then confirms that.
    pub fn is_manual(&self) -> bool {
        let asks_or_checks = self.decision.is_some()
            || self.ends.is_some()
            || !self.inputs.is_empty()
            || !self.gates.is_empty();
        self.actions.is_empty()
            && self.confirm != Confirm::None
            && (self.danger > Danger::Reads || !asks_or_checks)
    }

    /// True if its `undo` is a list with the same changes as its `do`.
    pub(crate) fn undo_repeats_actions(&self) -> bool {
        let done = self.actions.iter().map(|one| (&one.kind, &one.when));
        let undone = self.undo.actions().iter().map(|one| (&one.kind, &one.when));
        self.has_changes()
            && (done.filter(|(kind, _)| !kind.is_read_only()))
                .eq(undone.filter(|(kind, _)| !kind.is_read_only()))
    }

    /// The action that undoes one of its own, as far as that is known before it runs.
    pub fn inverse_of(&self, action: &Kind) -> Option<Kind> {
        match self.undo {
            UndoPolicy::Again if !action.is_read_only() => Some(action.clone()),
            _ => action.inverse(),
        }
    }

    /// True if it undoes the changes of other steps.
    pub fn runs_undo(&self) -> bool {
        self.action_kinds().any(Kind::is_undo)
    }

    /// True if one of its actions starts a service.
    pub fn starts_service(&self) -> bool {
        self.action_kinds().any(Kind::starts_service)
    }

    /// True if one of its actions may change something.
    pub fn has_changes(&self) -> bool {
        self.changes().next().is_some()
    }

    /// Returns the actions that may change something.
    pub fn changes(&self) -> impl Iterator<Item = &Kind> {
        self.action_kinds().filter(|kind| !kind.is_read_only())
    }

    pub fn guards(&self) -> impl Iterator<Item = &Kind> {
        self.guard.iter().map(|guard| &guard.kind)
    }

    pub fn action_kinds(&self) -> impl Iterator<Item = &Kind> {
        self.actions.iter().map(|action| &action.kind)
    }

    /// Returns its actions and checks.
    pub fn kinds(&self) -> impl Iterator<Item = &Kind> {
        self.action_kinds()
            .chain(self.gates.iter().map(|gate| &gate.kind))
    }

    /// True if it stores outputs under this name.
    pub fn has_register(&self, name: &str) -> bool {
        self.registers().any(|register| register.as_str() == name)
    }

    /// Returns the names under which it stores outputs.
    pub fn registers(&self) -> impl Iterator<Item = &Register> {
        let actions = self
            .actions
            .iter()
            .filter_map(|action| action.register.as_ref());
        actions.chain(self.gates.iter().filter_map(|gate| gate.register.as_ref()))
    }

    /// Returns each register that it writes, with the action or check that does so.
    pub fn writers(&self) -> impl Iterator<Item = (&Register, &Kind)> {
        let actions = self.actions.iter().map(|action| &action.register);
        let registers = actions.chain(self.gates.iter().map(|gate| &gate.register));
        registers
            .zip(self.kinds())
            .filter_map(|(register, kind)| Some((register.as_ref()?, kind)))
    }
}
