//! Decides which results of earlier steps are no longer valid, and how their steps run again.
//!
//! This is the only place for that decision. `DecisionDraft::redo_outdated` turns its answer into events. Apart from
//! that, only a person's command sends the session back.

use super::{
    Answer, Context, Finding, State, StepState, StepStatus, Switched,
    inventory_change::first_step_to_repeat,
};
use runbook::{
    inventory::Inventory,
    model::{Danger, HostName, Input, InputId, InputKind, Step, StepId, Target, With},
    template,
};

/// Something that has happened, and that may make results invalid.
#[derive(Debug, Clone, Copy)]
pub(super) enum Cause<'a> {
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
    /// This step has to run again.
    Repeated(&'a StepId),
}

/// A step whose result is no longer valid.
#[derive(Debug)]
pub(super) struct Outdated {
    pub step: StepId,
    pub why: String,
    pub redo: Redo,
}

/// How an outdated step runs again.
#[derive(Debug)]
pub(super) enum Redo {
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

impl Redo {
    const WHOLE_STEP: Self = Self::Step(Vec::new());

    fn of(self, step: &StepId, why: impl Into<String>) -> Outdated {
        Outdated {
            step: step.clone(),
            why: why.into(),
            redo: self,
        }
    }
}

impl State {
    /// Returns the steps that have to run again, in the order in which they are reopened.
    pub(super) fn outdated(&self, cause: Cause<'_>) -> Vec<Outdated> {
        let outdated = match cause {
            Cause::Cluster => self.failed_again().or_else(|| self.stopped_again()),
            Cause::NewTargets => return self.on_wrong_host(),
            Cause::NewAnswer(input) => self.begun_with_old_answer(input),
            Cause::NewInventory(old) => first_step_to_repeat(self, old)
                .map(|step| Redo::AllFromHere.of(step, "it used the old inventory")),
            Cause::Excluded(host) => return self.needing(host),
            Cause::Included(host, reason) => self
                .first_step_without(host)
                .filter(|step| !self.has_its_turn(&step.id))
                .map(|step| {
                    Redo::AllFromHere.of(&step.id, format!("{host} is included again: {reason}"))
                }),
            Cause::Repeated(step) => self.findings_after(step),
        };
        outdated.into_iter().collect()
    }

    /// Returns the first step whose checks fail now. A later step that was already started continues afterwards.
    fn failed_again(&self) -> Option<Outdated> {
        let step = &self.drifted()?.id;
        let (mut reasons, mut hosts) = (Vec::new(), Vec::new());
        for drift in &self.drift {
            if &drift.step != step || drift.finding != Finding::Fails {
                continue;
            }
            if hosts.last() == Some(&drift.host) {
                reasons.push(drift.seen.clone());
                continue;
            }
            reasons.push(format!(
                "its result on {} has changed: {}",
                drift.host, drift.seen
            ));
            if !hosts.contains(&drift.host) {
                hosts.push(drift.host.clone());
            }
        }
        // A step for a single host may belong on another host now.
        if !matches!(self.model(step)?.on, Target::Group(_)) {
            hosts.clear();
        }
        Some(Redo::StepAndFindings(hosts).of(step, reasons.join("; ")))
    }

    /// Returns the first step whose services were stopped by an earlier step that had to run again.
    fn stopped_again(&self) -> Option<Outdated> {
        let lost = self.switched.iter().enumerate();
        let lost: Vec<_> = lost
            .filter_map(|(index, stop)| Some((self.start_lost_by(index, stop)?, stop)))
            .collect();
        let (position, first) = lost.iter().min_by_key(|(position, _)| position)?;
        let same_step = lost.iter().filter(|(other, _)| other == position);
        let hosts = same_step.map(|(_, stop)| stop.host.clone()).collect();
        let step = self.steps.get(*position)?;
        let redo = match step.status {
            StepStatus::Active => Redo::Rows(hosts),
            _ => Redo::Step(hosts),
        };
        let why = format!(
            "“{}” had to run again, and stopped the service that this step had started",
            self.title(&first.step)
        );
        Some(redo.of(&step.id, why))
    }

    /// Returns the position of a later step that had started the service which this entry of `service_changes` has
    /// stopped.
    fn start_lost_by(&self, index: usize, stop: &Switched) -> Option<usize> {
        let mut later = self.switched.iter().skip(index + 1);
        if stop.on
            || self.is_left_out(&stop.host).is_some()
            || later.any(|later| later.is_same_service(stop))
        {
            return None;
        }
        let current = self.current_position()?;
        // The change by the latest step in the runbook is the intended one.
        let (position, intended) = self
            .switched
            .iter()
            .filter(|change| change.is_same_service(stop) && self.still_counts(change))
            .filter_map(|change| Some((self.position(&change.step)?, change)))
            .filter(|(position, _)| *position <= current)
            .max_by_key(|(position, _)| *position)?;
        (intended.on && self.position(&stop.step)? < position).then_some(position)
    }

    /// True if the step of a start or stop is active or done, did not run again since, and may run again.
    fn still_counts(&self, change: &Switched) -> bool {
        let step = self
            .step(&change.step)
            .filter(|step| !change.again && step.is_active_or_done());
        step.is_some_and(|step| self.may_still_run(step))
            && self
                .model(&change.step)
                .is_some_and(|model| model.danger != Danger::PointOfNoReturn)
    }

    /// Returns the steps whose host is no longer the right one. Their results from there do not help later steps.
    fn on_wrong_host(&self) -> Vec<Outdated> {
        if !self.attempts.is_empty() {
            return Vec::new();
        }
        let mut outdated = Vec::new();
        for (step, from, to) in self.moved() {
            let why = format!(
                "it ran on {from}, but {to} has replaced that host: the work on {from} does not count"
            );
            // If one of them asks a question, all steps that depend on the answer run again.
            let model = self.model(&step);
            if model.is_some_and(|model| !model.inputs.is_empty() && model.again_from.is_some()) {
                return vec![Redo::StepAndFindings(Vec::new()).of(&step, why)];
            }
            outdated.insert(0, Redo::WHOLE_STEP.of(&step, why));
        }
        outdated
    }

    /// Returns the step of a question if it is running. It has only run checks, or else the answer could not change.
    fn begun_with_old_answer(&self, input: &Input) -> Option<Outdated> {
        let step = self.step(&self.runbook().input(&input.id)?.0?.id)?;
        let why = format!("“{}” has a new answer", input.title);
        (step.status == StepStatus::Active).then(|| Redo::WHOLE_STEP.of(&step.id, why))
    }

    /// Returns the steps that run only on this excluded host, and then those that chose it for a later step.
    fn needing(&self, host: &HostName) -> Vec<Outdated> {
        let mut outdated = Vec::new();
        for (step, model) in self.steps_with_models().rev() {
            if step.status == StepStatus::Active
                && step.row(host).is_some()
                && matches!(model.on, Target::Host(_))
            {
                outdated.push(
                    Redo::WHOLE_STEP.of(&step.id, format!("it ran on {host}, which is excluded")),
                );
            }
        }
        let choosers = self.steps_that_chose(host);
        for (step, model) in self.steps_with_models().rev() {
            if step.is_done() && choosers.contains(&&step.id) {
                let inputs = model
                    .inputs
                    .iter()
                    .filter(|input| self.is_answered_with(input, host));
                let redo = Redo::Questions(inputs.map(|input| input.id.clone()).collect());
                outdated
                    .push(redo.of(&step.id, format!("it had chosen {host}, which is excluded")));
            }
        }
        outdated
    }

    /// Returns the steps whose answers or outputs send an open step to this host.
    fn steps_that_chose(&self, host: &HostName) -> Vec<&StepId> {
        let mut choosers = Vec::new();
        for (position, (step, model)) in self.steps_with_models().enumerate() {
            let Target::Host(text) = &model.on else {
                continue;
            };
            if step.is_closed()
                || Context::here(self).text(text).ok().as_deref() != Some(host.as_str())
            {
                continue;
            }
            for name in template::names(text.as_str()).unwrap_or_default() {
                let before = self.runbook().all_steps().take(position);
                let last = before.filter(|model| gives_value(model, &name)).last();
                choosers.extend(last.map(|model| &model.id));
            }
        }
        choosers
    }

    /// True if the answer names this host, or something on it.
    fn is_answered_with(&self, input: &Input, host: &HostName) -> bool {
        match self.answers.get(&input.id) {
            Some(Answer::Picked { entry, .. }) => {
                entry.get("host").is_some_and(|name| name == host.as_str())
            }
            Some(Answer::Text(text)) => {
                matches!(input.kind, InputKind::Host(_)) && text == host.as_str()
            }
            Some(Answer::Secret) | None => false,
        }
    }

    /// Returns the step with the findings that depend on a repeated one (`again_from`). If nothing was changed since
    /// those, the session goes back to them. Otherwise only that step runs again.
    fn findings_after(&self, repeated: &StepId) -> Option<Outdated> {
        let model = self.model(repeated)?;
        let from = self.step(model.again_from.as_ref()?)?;
        let mut since = self.all_steps().skip_while(|step| step.id != from.id);
        let redo = if from.status == StepStatus::Locked {
            return None;
        } else if !since.any(|step| step.has_acted() && !self.runs_again_with(repeated, &step.id)) {
            Redo::AllFromHere
        } else if from.is_done() {
            Redo::WHOLE_STEP
        } else {
            return None;
        };
        let why = format!(
            "its findings are from before “{}” had to run again",
            model.title
        );
        Some(redo.of(&from.id, why))
    }

    /// The first completed step before the current one that has to run again: its result has changed, and a later step
    /// relies on it.
    pub(super) fn drifted(&self) -> Option<&StepState> {
        self.all_steps()
            .take(self.current_position()?)
            .find(|step| {
                let mut drifts = self.drift.iter().filter(|drift| drift.step == step.id);
                drifts.any(|drift| drift.finding == Finding::Fails) && self.is_relied_on(step)
            })
    }

    /// True if a step was confirmed together with this one, and can run again with it after a new answer.
    pub(super) fn runs_again_with(&self, question_step: &StepId, step: &StepId) -> bool {
        let model = self.model(step);
        model.is_some_and(|model| {
            model.idempotent
                && model.danger <= Danger::Changes
                && model.with.contains(&With::Step(question_step.clone()))
        })
    }

    /// Steps that ran on a host that no longer is the right one, for example because another host leads now. Each
    /// with the old and the new host.
    pub(super) fn moved(&self) -> Vec<(StepId, HostName, HostName)> {
        let Some(current) = self.current_position() else {
            return Vec::new();
        };
        // Steps before the point of no return do not run again.
        let from = self
            .past_return()
            .and_then(|model| self.position(&model.id))
            .map_or(0, |at| at + 1);
        let steps = self.all_steps().take(current + 1).skip(from);
        steps.filter_map(|step| self.moved_step(step)).collect()
    }

    fn moved_step(&self, step: &StepState) -> Option<(StepId, HostName, HostName)> {
        let [row] = step.rows.as_slice() else {
            return None;
        };
        let Target::Host(text) = &self.model(&step.id)?.on else {
            return None;
        };
        if !step.is_active_or_done() || !self.may_still_run(step) {
            return None;
        }
        let target = HostName(Context::here(self).text(text).ok()?);
        (target != row.host).then(|| (step.id.clone(), row.host.clone(), target))
    }
}

/// True if a step gives the value of this name: with an answer or with its outputs.
fn gives_value(model: &Step, name: &template::Name) -> bool {
    match name.parts().as_slice() {
        ["inputs", id, ..] => model.inputs.iter().any(|input| input.id.as_str() == *id),
        ["outputs", register, ..] => model.has_register(register),
        _ => false,
    }
}
