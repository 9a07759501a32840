//! What a person needs to know after a resume: how far the session had come, and what has changed since. One
//! confirmation then repeats the outdated steps that are safe to repeat.

use crate::{Event, Finding, Happened, RenderContext, State, StepState};
use runbook::model::{Confirm, Danger, Step, StepId};

/// The result of checking the earlier steps again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SinceInterruption {
    /// No later step relies on an earlier one.
    NothingToCheck,
    Checking,
    Unchanged,
    Unknown,
    Changed,
    /// The engineer has stopped the service before leaving.
    OwnStop,
}

/// Outdated steps that run again after one confirmation.
#[derive(Debug, Clone)]
pub(crate) struct Repetition {
    pub confirmed: StepId,
    /// A step that is outdated a second time asks again.
    pub repeated: Vec<StepId>,
}

impl State {
    /// `None` once a person has decided anything after the last resume.
    pub fn since_interruption(&self) -> Option<SinceInterruption> {
        if !self.is_just_resumed || self.is_over() {
            return None;
        }
        let is_reopened = (self.current_step()).is_some_and(|step| step.reopen_reason.is_some());
        let mut findings = self.relevant_drift().map(|drift| drift.finding).peekable();
        Some(if self.own_stop().is_some() {
            SinceInterruption::OwnStop
        } else if self.is_rechecking() {
            SinceInterruption::Checking
        } else if findings.peek().is_none() && !is_reopened {
            if self.relies_on_any_gate() {
                SinceInterruption::Unchanged
            } else {
                SinceInterruption::NothingToCheck
            }
        } else if is_reopened || findings.any(|finding| finding == Finding::Fails) {
            SinceInterruption::Changed
        } else {
            SinceInterruption::Unknown
        })
    }

    /// Says how far the changes have come, by the `leaves` of the last step that has one, and of the step without an undo.
    /// A step that has begun may have made the last `leaves` untrue. So may an undo, or a start by someone else.
    /// After the stop before leaving, only the steps before the start count.
    pub fn describe_progress(&self) -> Option<String> {
        let context = RenderContext::local(self);
        let ended = self.starts_ended_at_leave();
        let stopped = ended.first().map(|first| {
            let hosts: Vec<_> = ended.iter().map(|start| start.host.as_str()).collect();
            format!("The {} is stopped on {}.", first.service, hosts.join(", "))
        });
        let end = ended
            .iter()
            .filter_map(|start| self.position(&start.step))
            .min();
        let running = self.describe_seen_running();
        let reached = self.steps_with_models().filter(|(step, _)| {
            (step.is_done() || step.was_done && !step.is_closed())
                && end.is_none_or(|end| self.position(&step.id) < Some(end))
        });
        let (last, text) = reached.rev().find_map(|(_, model)| {
            Some((model, context.render_if_known(model.leaves.as_ref())?))
        })?;
        let mut later = self
            .steps_with_models()
            .skip_while(|(step, _)| step.id != last.id);
        let holds = !self.has_begun_undo(&last.id)
            && !self.has_outdated_stop()
            && running.is_none()
            && !later.any(|(step, model)| {
                model.leaves.is_some()
                    && (self.is_half_done(step) || self.outlives_going_back(step))
            });
        let point = self.point_of_no_return();
        let permanent = point.and_then(|(model, happened)| match happened {
            Happened::Yes if model.id == last.id && holds => None,
            Happened::Yes => context.render_if_known(model.leaves.as_ref()),
            _ => Some(self.describe_incomplete(model) + "."),
        });
        let begun = self.current_step().filter(|step| {
            let is_told =
                permanent.is_some() && point.is_some_and(|(model, _)| model.id == step.id);
            self.is_half_done(step) && !is_told
        });
        let begun = begun.map(|step| format!("“{}” has begun.", self.step_title(&step.id)));
        let parts = [permanent, holds.then_some(text), stopped, running, begun];
        let parts: Vec<_> = parts.into_iter().flatten().collect();
        (!parts.is_empty()).then(|| parts.join(" "))
    }

    /// True for a step on the cluster that is not completed, but may already have changed something.
    fn is_half_done(&self, step: &StepState) -> bool {
        !step.is_done()
            && !step.was_done
            && !step.id.is_of_team()
            && self.happened(&step.id) != Happened::No
    }

    /// True if a step counts as not run, although a service still runs because of it.
    fn outlives_going_back(&self, step: &StepState) -> bool {
        let mut changes = self.last_service_changes();
        step.started_at.is_none() && changes.any(|change| change.is_start && change.step == step.id)
    }

    /// The steps with changes that are known to be outdated, in their order.
    pub(crate) fn outdated_changes(&self) -> impl Iterator<Item = &Step> {
        self.steps_with_models().filter_map(|(step, model)| {
            let has_failed = (self.drift.iter())
                .any(|drift| drift.step == step.id && drift.finding == Finding::Fails);
            let is_outdated = step.reopen_reason.is_some() && !step.is_closed()
                || has_failed && self.may_still_run(step);
            (is_outdated && model.has_changes()).then_some(model)
        })
    }

    pub(crate) fn follow_interruption(&mut self, event: &Event) {
        match event {
            Event::Resumed { .. } => {
                self.is_just_resumed = self.lifecycle != crate::SessionLifecycle::Opening;
                self.repetition = None;
            }
            Event::Confirmed { step, .. } => {
                let is_outdated = self
                    .step(step)
                    .is_some_and(|own| own.reopen_reason.is_some());
                if is_outdated && (self.is_just_resumed || self.own_stop().is_some()) {
                    self.repetition = Some(Repetition {
                        confirmed: step.clone(),
                        repeated: Vec::new(),
                    });
                } else if let Some(repetition) = &mut self.repetition {
                    repetition.repeated.push(step.clone());
                }
                self.is_just_resumed = false;
            }
            Event::StepReady { step } if self.repetition.is_some() => {
                let asks = self.runbook_step(step).is_some_and(|model| {
                    model.decision.is_some()
                        || model.with.is_empty() && model.confirm != Confirm::None
                });
                self.repetition.take_if(|_| asks);
            }
            Event::HostExcluded { .. }
            | Event::Abandoned { .. }
            | Event::StepSkipped { .. }
            | Event::Overridden { .. }
            | Event::RowByHand { .. } => self.is_just_resumed = false,
            // A person has tried a failed action again.
            Event::AttemptStarted { step, host, .. } => {
                let is_retry = self.row(step, host).is_some_and(|row| {
                    matches!(
                        row.status,
                        crate::RowStatus::Stopped {
                            auto_retry: false,
                            ..
                        }
                    )
                });
                let changes = self
                    .runbook_step(step)
                    .is_some_and(|model| model.danger > Danger::Reads);
                self.is_just_resumed &= !(is_retry && changes);
            }
            _ => {}
        }
    }
}
