//! Decides which results of earlier steps are no longer valid, and how their steps run again.
//!
//! This is the only place for that decision. `DecisionDraft::redo_outdated` turns its answer into events. Apart from
//! that, only a person's command sends the session back.

use std::collections::BTreeSet;

use crate::{
    Finding, RecordedAnswer, RenderContext, ServiceChange, State, StepState, StepStatus,
    asking::plans::DataLocations, hosts::inventory_change::first_step_to_repeat,
    values::shared_outputs::EntryName,
};
use runbook::output::Output as _;
use runbook::{
    inventory::Inventory,
    model::{ConfirmedWith, Danger, HostName, Input, InputId, InputKind, Step, StepId, Target},
    template,
};
use text::compose::JoinExt;

/// Something that has happened, and that may make results invalid.
#[derive(Debug, Clone, Copy)]
pub(crate) enum OutdatedCause<'a> {
    /// The cluster has changed: a repeated check fails, or a repeated step has stopped a service.
    Cluster,
    /// A step is completed or the session is resumed, so a step for one host may belong on another one.
    NewTargets,
    /// This question has another answer.
    NewAnswer(&'a Input),
    /// The session had this inventory before.
    NewInventory(&'a Inventory),
    Excluded(&'a HostName),
    /// This host is about to be included again, for this reason.
    Included(&'a HostName, &'a str),
    /// The watch of this step has found this.
    NewFacts(&'a Step, &'a str),
    /// This step has to run again.
    Repeated(&'a StepId),
}

/// A step whose result is no longer valid.
#[derive(Debug)]
pub(crate) struct OutdatedStep {
    pub step: StepId,
    pub why: String,
    pub redo: RedoScope,
}

/// How an outdated step runs again.
#[derive(Debug)]
pub(crate) enum RedoScope {
    /// It waits for its confirmation again: on these hosts, or on all if there are none. Later steps keep their results.
    Step(Vec<HostName>),
    /// As `Step`, and the results that depend on it (`again_from`) are outdated, too.
    StepAndFindings(Vec<HostName>),
    /// It runs again on all hosts, and asks these questions again.
    Questions(Vec<InputId>),
    /// It is still running, and begins again on these hosts.
    Rows(Vec<HostName>),
    /// It and all later steps count as not run.
    AllFromHere,
}

impl RedoScope {
    const ALL_HOSTS: Self = Self::Step(Vec::new());

    fn for_step(self, step: &StepId, why: impl Into<String>) -> OutdatedStep {
        OutdatedStep {
            step: step.clone(),
            why: why.into(),
            redo: self,
        }
    }
}

impl State {
    /// Returns the steps that have to run again, in the order in which they are reopened.
    pub(crate) fn outdated(&self, cause: OutdatedCause<'_>) -> Vec<OutdatedStep> {
        let outdated = match cause {
            OutdatedCause::Cluster => self
                .step_with_failed_recheck()
                .or_else(|| self.step_stopped_by_rerun())
                .or_else(|| self.step_unconfirmed_before_rerun()),
            OutdatedCause::NewTargets => return self.outdated_by_new_target(),
            OutdatedCause::NewAnswer(input) => self.step_with_old_answer(input),
            OutdatedCause::NewInventory(old) => first_step_to_repeat(self, old)
                .map(|step| RedoScope::AllFromHere.for_step(step, "it used the old inventory")),
            OutdatedCause::Excluded(host) => return self.outdated_by_exclusion(host),
            OutdatedCause::Included(host, reason) => self
                .first_step_without(host)
                .filter(|step| !self.is_current(&step.id))
                .map(|step| {
                    RedoScope::AllFromHere
                        .for_step(&step.id, format!("{host} is included again: {reason}"))
                }),
            OutdatedCause::NewFacts(model, seen) => self.step_without_new_facts(model, seen),
            OutdatedCause::Repeated(step) => self.step_with_dependent_findings(step),
        };
        outdated.into_iter().collect()
    }

    /// Returns the step from which everything is repeated. No confirmation survives, because it was given without these facts.
    fn step_without_new_facts(&self, model: &Step, seen: &str) -> Option<OutdatedStep> {
        let from = model
            .again_from
            .iter()
            .chain([&model.id])
            .min_by_key(|id| self.position(id))?;
        let mut since = self.all_steps().skip_while(|step| step.id != *from);
        let can_go_back = crate::why_cannot_go_back(self, &model.id).is_none()
            && !since.any(|step| step.has_acted() && !self.reruns_with(&model.id, &step.id));
        can_go_back.then(|| RedoScope::AllFromHere.for_step(from, seen))
    }

    /// Returns the first step whose checks fail now. A later step that was already started continues afterwards.
    fn step_with_failed_recheck(&self) -> Option<OutdatedStep> {
        let step = &self.first_invalidated_step()?.id;
        let mut hosts = Vec::new();
        for drift in self.failed_rechecks(step) {
            if !hosts.contains(&drift.host) {
                hosts.push(drift.host.clone());
            }
        }
        let mut reasons = self.describe_failed_rechecks(step, &hosts);
        if hosts
            .iter()
            .all(|host| self.has_started_after_stop(step, host))
        {
            let names: Vec<_> = hosts.iter().map(HostName::as_str).collect();
            reasons = vec![format!(
                "this session has started the service on {}, and a step that runs again needs it stopped",
                names.join(", ")
            )];
        }
        // A step for a single host may belong on another host now.
        if !matches!(self.runbook_step(step)?.on, Target::Group(_)) {
            hosts.clear();
        }
        Some(RedoScope::StepAndFindings(hosts).for_step(step, reasons.join("; ")))
    }

    /// Returns the step that the current one builds on, if that runs again and the earlier result is unknown. Both belong
    /// to one piece of work, so they are repeated in their order.
    fn step_unconfirmed_before_rerun(&self) -> Option<OutdatedStep> {
        let current = (self.current_step())
            .filter(|step| step.status == StepStatus::Ready && step.reopen_reason.is_some())?;
        let later = self.runbook_step(&current.id)?;
        let drift = self.relevant_drift().find(|drift| {
            self.runbook_step(&drift.step).is_some_and(|model| {
                model.holds_until.as_ref() == Some(&later.id)
                    && model.idempotent
                    && self.repeats_with(&model.id, later)
            })
        })?;
        let why = format!(
            "its result on {} could not be confirmed: {}",
            drift.host, drift.message
        );
        Some(RedoScope::ALL_HOSTS.for_step(&drift.step, why))
    }

    fn failed_rechecks<'a>(
        &'a self,
        step: &'a StepId,
    ) -> impl Iterator<Item = &'a crate::state::DriftedGate> {
        self.drift
            .iter()
            .filter(move |drift| &drift.step == step && drift.finding == Finding::Fails)
    }

    /// Hosts on which the same checks fail share one reason, with the findings of the first.
    fn describe_failed_rechecks(&self, step: &StepId, hosts: &[HostName]) -> Vec<String> {
        let on = |host| {
            self.failed_rechecks(step)
                .filter(move |drift| &drift.host == host)
        };
        let gates = |host| on(host).map(|drift| drift.gate).collect::<BTreeSet<_>>();
        let findings = |host| {
            // Several checks can fail for one cause.
            let mut messages: Vec<_> = on(host).map(|drift| drift.message.as_str()).collect();
            messages.dedup();
            messages.join("; ")
        };
        let mut reasons = Vec::new();
        for host in hosts {
            let alike: Vec<_> = hosts
                .iter()
                .filter(|other| gates(*other) == gates(host))
                .collect();
            if alike.first() != Some(&host) {
                continue;
            }
            let mut found = findings(host);
            if alike.iter().any(|other| findings(*other) != found) {
                found = format!("for example on {host}, {found}");
            }
            let names = BTreeSet::from_iter(alike).iter().joined(", ");
            reasons.push(match on(host).find_map(|drift| drift.before_rerun.as_ref()) {
                Some(rerun) => format!("its result on {names} had changed, too. Before “{}” ran again, a check had found: {found}", self.step_title(rerun)),
                None => format!("this step's result on {names} has changed: {found}"),
            });
        }
        reasons
    }

    fn has_started_after_stop(&self, step: &StepId, host: &HostName) -> bool {
        let changes = || {
            self.service_changes
                .iter()
                .filter(|change| change.host == *host)
        };
        let stop = changes()
            .rfind(|change| change.step == *step)
            .filter(|own| !own.is_start);
        let last = stop.and_then(|stop| changes().rfind(|change| change.service == stop.service));
        last.is_some_and(|last| last.is_start)
    }

    /// Returns the first step whose services were stopped by an earlier step that had to run again.
    fn step_stopped_by_rerun(&self) -> Option<OutdatedStep> {
        let lost = self.service_changes.iter().enumerate();
        let lost: Vec<_> = lost
            .filter_map(|(index, stop)| Some((self.step_undone_by_stop(index, stop)?, stop)))
            .collect();
        let (position, first) = lost.iter().min_by_key(|(position, _)| position)?;
        let same_step = lost.iter().filter(|(other, _)| other == position);
        let hosts = same_step.map(|(_, stop)| stop.host.clone()).collect();
        let step = self.steps.get(*position)?;
        let redo = match step.status {
            StepStatus::Active => RedoScope::Rows(hosts),
            _ => RedoScope::Step(hosts),
        };
        let why = format!(
            "“{}” had to run again, and stopped the service that this step had started",
            self.step_title(&first.step)
        );
        Some(redo.for_step(&step.id, why))
    }

    /// Returns the position of a later step that had started the service which this entry of `service_changes` has
    /// stopped.
    fn step_undone_by_stop(&self, index: usize, stop: &ServiceChange) -> Option<usize> {
        let mut later = self.service_changes.iter().skip(index + 1);
        if stop.is_start
            || self.exclusion(&stop.host).is_some()
            || later.any(|later| later.is_same_service(stop))
        {
            return None;
        }
        let current = self.current_position()?;
        // The change by the latest step in the runbook is the intended one.
        let (position, intended) = self
            .service_changes
            .iter()
            .filter(|change| change.is_same_service(stop) && self.is_change_current(change))
            .filter_map(|change| Some((self.position(&change.step)?, change)))
            .filter(|(position, _)| *position <= current)
            .max_by_key(|(position, _)| *position)?;
        (intended.is_start && self.position(&stop.step)? < position).then_some(position)
    }

    /// True if the step of a start or stop is active or done, did not run again since, and may run again.
    fn is_change_current(&self, change: &ServiceChange) -> bool {
        let step = self
            .step(&change.step)
            .filter(|step| !change.must_repeat && step.is_active_or_done());
        step.is_some_and(|step| self.may_still_run(step))
            && self
                .runbook_step(&change.step)
                .is_some_and(|model| model.danger != Danger::PointOfNoReturn)
    }

    /// Returns the steps whose host is no longer the right one. Their results from there do not help later steps.
    fn outdated_by_new_target(&self) -> Vec<OutdatedStep> {
        if !self.attempts.is_empty() {
            return Vec::new();
        }
        let mut outdated = Vec::new();
        for (step, from, to) in self.steps_on_wrong_host() {
            let was_refused = self
                .row(&step, &from)
                .is_some_and(|row| row.was_refused && !row.has_acted);
            let why = if was_refused {
                format!(
                    "{to} has the role of {from} now. The first try was refused, and changed nothing"
                )
            } else {
                format!(
                    "this step ran on {from}, but {to} has that role now: the work on {from} does not count"
                )
            };
            // If one of them asks a question, all steps that depend on the answer run again.
            let model = self.runbook_step(&step);
            if model.is_some_and(|model| !model.inputs.is_empty() && model.again_from.is_some()) {
                return vec![RedoScope::StepAndFindings(Vec::new()).for_step(&step, why)];
            }
            outdated.insert(0, RedoScope::ALL_HOSTS.for_step(&step, why));
        }
        outdated
    }

    /// Returns the step of a question if it is running. It has only run checks, or else the answer could not change.
    fn step_with_old_answer(&self, input: &Input) -> Option<OutdatedStep> {
        let step = self.step(&self.runbook().input(&input.id)?.0?.id)?;
        let why = format!("“{}” has a new answer", input.title);
        (step.status == StepStatus::Active).then(|| RedoScope::ALL_HOSTS.for_step(&step.id, why))
    }

    /// Returns the steps that run only on this excluded host, and then those that chose it for a later step.
    fn outdated_by_exclusion(&self, host: &HostName) -> Vec<OutdatedStep> {
        let ask_again = |model: &Step| {
            let inputs = model
                .inputs
                .iter()
                .filter(|input| self.answer_names_host(input, host));
            RedoScope::Questions(inputs.map(|input| input.id.clone()).collect())
        };
        if let Some(first) = self.step_to_repeat_without(host) {
            let why = format!("{host} is excluded, so no plan can use its data");
            return vec![RedoScope::AllFromHere.for_step(first, why)];
        }
        let mut outdated = Vec::new();
        for (step, model) in self.steps_with_models().rev() {
            if step.status == StepStatus::Active
                && step.row(host).is_some()
                && matches!(model.on, Target::Host(_))
            {
                outdated.push(
                    ask_again(model)
                        .for_step(&step.id, format!("it ran on {host}, which is excluded")),
                );
            }
        }
        let choosers = self.steps_that_chose(host);
        for (step, model) in self.steps_with_models().rev() {
            if step.is_done() && choosers.contains(&&step.id) {
                outdated.push(
                    ask_again(model)
                        .for_step(&step.id, format!("it had chosen {host}, which is excluded")),
                );
            }
        }
        outdated
    }

    /// A host that cannot start is excluded after a plan was chosen with its data. Returns the first step that has
    /// compared the plans, as long as the session can go back to it.
    pub(crate) fn step_to_repeat_without(&self, host: &HostName) -> Option<&StepId> {
        if !self.cannot_start_on(host) {
            return None;
        }
        let first = self.done_models().find(|model| {
            let by_hosts = model.registers().filter_map(|name| self.outputs.get(name));
            let mut outputs = by_hosts.flat_map(|by_host| by_host.values());
            outputs.any(|outputs| DataLocations::of_plan(outputs).is_some())
        })?;
        let can_go_back = crate::why_cannot_go_back(self, &first.id).is_none();
        can_go_back.then_some(&first.id)
    }

    /// Returns the steps whose answers or outputs send an open step to this host.
    fn steps_that_chose(&self, host: &HostName) -> Vec<&StepId> {
        let mut choosers = Vec::new();
        for (position, (step, model)) in self.steps_with_models().enumerate() {
            let Target::Host(text) = &model.on else {
                continue;
            };
            if step.is_closed()
                || self.will_run(model) == Some(false)
                || RenderContext::local(self).render(text).ok().as_deref() != Some(host.as_str())
            {
                continue;
            }
            for name in template::names(text.as_str()).unwrap_or_default() {
                let before = self.runbook().all_steps().take(position);
                let last = before.filter(|model| provides_value(model, &name)).last();
                choosers.extend(last.map(|model| &model.id));
            }
        }
        choosers
    }

    /// True if the answer names this host, or something on it.
    pub(crate) fn answer_names_host(&self, input: &Input, host: &HostName) -> bool {
        match self.answers.get(&input.id) {
            Some(RecordedAnswer::Picked { entry, .. }) => {
                EntryName::read(entry).host.as_ref() == Some(host)
            }
            Some(RecordedAnswer::Text(text)) => {
                matches!(input.kind, InputKind::Host(_)) && text == host.as_str()
            }
            Some(RecordedAnswer::Secret) | None => false,
        }
    }

    /// Returns the step with the findings that depend on a repeated one (`again_from`). If nothing was changed since
    /// those, the session goes back to them. Otherwise only that step runs again.
    fn step_with_dependent_findings(&self, repeated: &StepId) -> Option<OutdatedStep> {
        let model = self.runbook_step(repeated)?;
        let from = self.step(model.again_from.as_ref()?)?;
        let mut since = self.all_steps().skip_while(|step| step.id != from.id);
        let redo = if from.status == StepStatus::Locked {
            return None;
        } else if !since.any(|step| step.has_acted() && !self.reruns_with(repeated, &step.id)) {
            RedoScope::AllFromHere
        } else if from.is_done() {
            RedoScope::ALL_HOSTS
        } else {
            return None;
        };
        let why = format!(
            "its findings are from before “{}” had to run again",
            model.title
        );
        Some(redo.for_step(&from.id, why))
    }

    /// The first completed step before the current one that has to run again: its result has changed, and a later step
    /// relies on it.
    pub(crate) fn first_invalidated_step(&self) -> Option<&StepState> {
        if self.drift.is_empty() {
            return None;
        }
        self.all_steps()
            .take(self.current_position()?)
            .find(|step| {
                let mut drifts = self.drift.iter().filter(|drift| drift.step == step.id);
                drifts.any(|drift| drift.finding == Finding::Fails) && self.is_relied_on(step)
            })
    }

    /// True if a step was confirmed together with this one, or only puts a copy next to the data. It can then run
    /// again after a new answer.
    pub(crate) fn reruns_with(&self, question_step: &StepId, step: &StepId) -> bool {
        let model = self.runbook_step(step);
        model.is_some_and(|model| {
            model.idempotent
                && model.danger <= Danger::Changes
                && (model
                    .with
                    .contains(&ConfirmedWith::Step(question_step.clone()))
                    || model.has_changes()
                        && model.changes().all(|kind| kind.facts().only_saves_data))
        })
    }

    /// Steps that ran on a host that no longer is the right one, for example because another host leads now. Each
    /// with the old and the new host.
    pub(crate) fn steps_on_wrong_host(&self) -> Vec<(StepId, HostName, HostName)> {
        let Some(current) = self.current_position() else {
            return Vec::new();
        };
        // Steps before the point of no return do not run again.
        let from = self
            .passed_point_of_no_return()
            .and_then(|model| self.position(&model.id))
            .map_or(0, |at| at + 1);
        let mut positions = self.session.rare.on_one_host.clone();
        positions.retain(|at| (from..=current).contains(at));
        self.steps_at(&positions)
            .filter_map(|(step, model)| self.host_mismatch(step, model))
            .collect()
    }

    fn host_mismatch(
        &self,
        step: &StepState,
        model: &Step,
    ) -> Option<(StepId, HostName, HostName)> {
        let (Target::Host(text), [row]) = (&model.on, step.rows.as_slice()) else {
            return None;
        };
        if !step.is_active_or_done() || !self.may_still_run(step) {
            return None;
        }
        let target = HostName(RenderContext::local(self).render(text).ok()?);
        (target != row.host).then(|| (step.id.clone(), row.host.clone(), target))
    }
}

/// True if a step gives the value of this name: with an answer or with its outputs.
fn provides_value(model: &Step, name: &template::PlaceholderName) -> bool {
    match name.parts().as_slice() {
        ["inputs", id, ..] => model.inputs.iter().any(|input| input.id.as_str() == *id),
        ["outputs", register, ..] => model.has_register(register),
        _ => false,
    }
}
