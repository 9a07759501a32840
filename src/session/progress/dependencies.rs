//! Results of earlier steps that later ones rely on.

use crate::{
    RowStatus, State, StepRow, StepState, UndoEntry, UndoStatus,
    state::{DriftedGate, SessionLifecycle},
};
use runbook::{
    kind::Kind,
    model::{Danger, HostName, Step, StepId},
    template,
};

impl State {
    pub(crate) fn was_started(&self, step: &StepId) -> bool {
        self.step(step)
            .is_some_and(|step| step.started_at.is_some())
    }

    /// The step that a register comes from. If several write it, that is the last one that ran.
    pub fn step_with_register(&self, register: &str) -> Option<&runbook::model::Step> {
        let steps = || {
            self.runbook()
                .all_steps()
                .filter(|step| step.has_register(register))
        };
        steps()
            .filter(|step| self.was_started(&step.id))
            .last()
            .or_else(|| steps().next())
    }

    /// Results that have changed or are unknown, if a later step relies on them.
    pub fn relevant_drift(&self) -> impl Iterator<Item = &DriftedGate> {
        self.drift.iter().filter(|drift| {
            self.step(&drift.step)
                .is_some_and(|step| self.is_relied_on(step))
        })
    }

    /// True if a later step relies on a check of a completed one.
    pub fn relies_on_any_gate(&self) -> bool {
        self.required_gates(|step| self.is_relied_on(step))
            .next()
            .is_some()
    }

    /// The checks of completed steps on which a later step relies, with the checks on which those steps rely in turn.
    /// If one of them has to run again, its own start may be outdated, too, such as a backup that was staged in a
    /// process that has ended.
    pub(crate) fn gates_to_recheck(&self) -> impl Iterator<Item = (StepId, HostName, usize)> {
        let relied_on: Vec<&StepId> = self
            .all_steps()
            .filter(|step| self.is_relied_on(step))
            .map(|step| &step.id)
            .collect();
        self.required_gates(move |step| {
            let until = self
                .runbook_step(&step.id)
                .and_then(|model| model.holds_until.as_ref());
            self.is_relied_on(step)
                || step.is_done() && until.is_some_and(|until| relied_on.contains(&until))
        })
    }

    fn required_gates(
        &self,
        includes: impl Fn(&StepState) -> bool,
    ) -> impl Iterator<Item = (StepId, HostName, usize)> {
        self.all_steps()
            .filter(move |step| includes(step))
            .flat_map(|step| {
                let rows = step.rows.iter().filter(|row| self.is_in_place(step, row));
                rows.flat_map(move |row| {
                    let gates = row
                        .gates
                        .iter()
                        .enumerate()
                        .filter(|(_, gate)| gate.is_required());
                    gates.map(move |(index, _)| (step.id.clone(), row.host.clone(), index))
                })
            })
    }

    /// True if the host takes part and nothing has undone or replaced what the step did there.
    pub(crate) fn is_in_place(&self, step: &StepState, row: &StepRow) -> bool {
        let mut entries = self
            .undo
            .iter()
            .filter(|entry| entry.step == step.id && entry.host == row.host);
        self.exclusion(&row.host).is_none()
            && !entries.next_back().is_some_and(is_undone_or_settled)
    }

    /// True if a step can still run, or run again: it does not belong to the skipped part of an early end, and the
    /// cleanup has not started.
    pub(crate) fn may_still_run(&self, step: &StepState) -> bool {
        let mut remaining = (0..self.steps.len())
            .skip_while(|at| self.steps.get(*at).is_some_and(|step| step.is_closed()));
        self.position(&step.id)
            .is_some_and(|at| self.is_in_always_phase(at))
            || self.lifecycle == SessionLifecycle::Running
                && !remaining.all(|at| self.is_in_always_phase(at))
    }

    /// True if the step at this position also runs after an early end or an abort.
    fn is_in_always_phase(&self, position: usize) -> bool {
        self.phase_and_step_at(position)
            .is_some_and(|(phase, _)| phase.always)
    }

    /// True if a step up to `holds_until` still needs this result. A step in between counts, too, if it has to run
    /// again.
    pub(crate) fn is_relied_on(&self, step: &StepState) -> bool {
        if !step.is_done() {
            return false;
        }
        let Some(position) = self.position(&step.id) else {
            return false;
        };
        let until = self
            .phase_and_step_at(position)
            .and_then(|(_, model)| self.position(self.on_this_route(model.holds_until.as_ref()?)));
        // A later step may use up what it relies on. Once it has run on all hosts, the result no longer counts.
        until.is_some_and(|until| (position + 1..=until).any(|at| self.has_pending_action(at)))
            && self.may_still_run(step)
            && !self.is_taken_back(&step.id)
    }

    /// True if the step at this position has an action that did not run yet, or may run again.
    fn has_pending_action(&self, position: usize) -> bool {
        let Some((step, (_, model))) = self
            .steps
            .get(position)
            .zip(self.phase_and_step_at(position))
        else {
            return false;
        };
        let has_actions = !model.actions.is_empty();
        // After the point of no return, earlier results cannot be restored.
        let is_irreversible = has_actions && model.danger == Danger::PointOfNoReturn;
        let all_acted = step.rows.iter().all(|row| {
            row.status.is_over()
                || has_actions && row.status.is_verifying()
                || is_irreversible && row.next_action >= model.actions.len()
        });
        !step.is_closed() && (step.rows.is_empty() || !all_acted)
    }

    /// False if a check immediately before an action does not apply to it. Some checks only protect a start, because a
    /// service can be stopped with any data. Data is not compared with an earlier finding if this step has started the
    /// service that writes it, or if a person has overridden that finding. Before data is destroyed, it always has to
    /// be the data that was checked.
    pub(crate) fn guard_applies(
        &self,
        model: &Step,
        host: &HostName,
        guard: &Kind,
        action: &Kind,
    ) -> bool {
        if guard.facts().guards_only_starts {
            return action.starts_service();
        }
        let Some(baseline) = guard.facts().unchanged_since else {
            return true;
        };
        let names = template::names(baseline.as_str()).unwrap_or_default();
        let baseline_step = self.runbook().all_steps().find(|step| {
            let mut registers = names.iter().filter_map(|name| name.parts().get(1).copied());
            registers.any(|register| step.has_register(register))
        });
        let Some(row) = baseline_step.and_then(|step| self.row(&step.id, host)) else {
            return true;
        };
        let is_baseline_obsolete = row.by_hand.is_some()
            || matches!(row.status, RowStatus::Done { at } if self.service_changes.iter().any(|change| {
                change.is_start && change.step == model.id && &change.host == host && change.started_at.utc_ms >= at.utc_ms
            }));
        model.danger != Danger::Changes || !is_baseline_obsolete
    }
}

/// True if the result is gone on purpose: this session has undone it, or a later step has replaced it.
fn is_undone_or_settled(entry: &UndoEntry) -> bool {
    entry.undo_started || matches!(entry.status, UndoStatus::Settled { .. })
}
