//! Starts the actions of a step on a host, and those that undo changes.

use super::{Decided, Draft, Refusal, cannot_render, not_yet, operator::BY_HAND_ONLY};
use crate::{
    ActionRequest, AttemptId, Context, EarlierOutputs, Effect, Event, Outcome, RowStatus,
    UndoEntry, UndoId, questions::is_lost,
};
use runbook::{
    kind::Kind,
    model::{Action, Danger, HostName, Register, Step, StepId},
};

impl Draft<'_> {
    /// Starts the next action of a host, or its checks.
    pub(super) fn next_action(&mut self, id: &StepId, host: &HostName) -> Decided {
        if self.state.held {
            return Ok(());
        }
        let model = self.model(id)?;
        let lost_secret = self.state.lost_secrets(model).next().map(is_lost);
        if let Some(why) = lost_secret {
            return self.stop_row(id, host, why);
        }
        let next = self.state.row(id, host).map_or(0, |row| row.next);
        let Some(action) = model.actions.get(next) else {
            return self.begin_gates(id, model, host);
        };
        if let Some(when) = &action.when {
            let applies = Context::new(&self.state, host)
                .applies(when)
                .map_err(cannot_render("whether an action is needed"))?;
            if !applies {
                return self.skip_action(id, host, next);
            }
        }
        let step = self.step(id)?;
        if step.is_only_claimed(model) && !action.kind.looks() {
            return self.stop_row(id, host, BY_HAND_ONLY);
        }
        // The step continues when that service is stopped.
        if !action.kind.looks() && self.state.waits_for_returned_host(id) {
            return Ok(());
        }
        if action.kind.undoes() {
            let newest = self.state.still_changed().next().cloned();
            return match newest {
                Some(entry) => self.undo_entry(model, next, entry),
                None => self.skip_action(id, host, next),
            };
        }
        self.attempt(model, host, next, action)
    }

    /// Runs all actions of a host again, or its checks if there are none.
    pub(super) fn start_over(&mut self, id: &StepId, host: &HostName) -> Decided {
        let model = self.model(id)?;
        if model.action_kinds().next().is_some_and(Kind::undoes) {
            return not_yet(
                "an undone change is not undone twice; Firstlight still runs the checks",
            );
        }
        if model.danger == Danger::PointOfNoReturn {
            let why =
                "this step has no undo and must not run twice; Firstlight still runs the checks";
            return not_yet(why);
        }
        self.restart_rows(id, vec![host.clone()])
    }

    fn skip_action(&mut self, id: &StepId, host: &HostName, action: usize) -> Decided {
        self.emit(Event::ActionNotNeeded {
            step: id.clone(),
            host: host.clone(),
            action,
        })
    }

    /// Starts an action of a step on a host.
    pub(crate) fn attempt(
        &mut self,
        model: &Step,
        host: &HostName,
        action_index: usize,
        action: &Action,
    ) -> Decided {
        let request = match self.render_order(model, host, &action.kind) {
            Ok(request) => request,
            Err(refusal) => {
                return self.refuse_attempt(
                    self.order(model, host, action.kind.clone()),
                    action_index,
                    &refusal,
                );
            }
        };
        self.record_start(
            &request,
            action_index,
            None,
            request.kind.inverse(),
            action.register.clone(),
        )?;
        self.effect(Effect::Attempt(request));
        Ok(())
    }

    /// Creates the next attempt, without safety checks.
    fn order(&self, model: &Step, host: &HostName, kind: Kind) -> ActionRequest {
        ActionRequest {
            attempt: AttemptId(self.state.next_attempt),
            step: model.id.clone(),
            host: host.clone(),
            kind,
            guards: Vec::new(),
            known: EarlierOutputs::new(),
            timeout_ms: model.timeout_ms,
        }
    }

    /// Creates the next attempt with its values filled in, its safety checks, and the outputs that they need.
    fn render_order(
        &self,
        model: &Step,
        host: &HostName,
        kind: &Kind,
    ) -> Result<ActionRequest, Refusal> {
        let step = &model.id;
        let mut request = self.order(model, host, self.rendered(step, host, kind)?);
        let session = &self.state.session.opened.session;
        request
            .kind
            .settle_names(&format!("{session}-{}", request.attempt));
        if !request.kind.looks() {
            request.guards.extend(self.programs_guard(step, host));
            for guard in &model.guard {
                if self.state.guard_counts(model, host, guard, &request.kind) {
                    request.guards.push(self.rendered(step, host, guard)?);
                }
            }
        }
        request.known = self.known_on(host, &request.kind);
        for guard in &request.guards {
            request.known.extend(self.known_for(guard));
        }
        Ok(request)
    }

    /// Records an action that cannot start because a value is missing. The host can try again when the value is there.
    fn refuse_attempt(
        &mut self,
        mut request: ActionRequest,
        action_index: usize,
        refusal: &Refusal,
    ) -> Decided {
        request.timeout_ms = 0;
        self.record_start(&request, action_index, None, None, None)?;
        self.finished(
            request.attempt,
            &Outcome::Refused {
                why: refusal.to_string(),
            },
        )
    }

    /// Undoes one change. The safety checks of the step run before it, on the host of the change.
    pub(crate) fn undo_entry(
        &mut self,
        model: &Step,
        action_index: usize,
        entry: UndoEntry,
    ) -> Decided {
        let mut request = self.order(model, &entry.host, entry.kind);
        for guard in &model.guard {
            request
                .guards
                .push(self.rendered(&model.id, &entry.host, guard)?);
        }
        self.record_start(&request, action_index, Some(entry.id), None, None)?;
        request.known = self.known_on(&request.host, &request.kind);
        for guard in &request.guards {
            request.known.extend(self.known_for(guard));
        }
        self.effect(Effect::Attempt(request));
        Ok(())
    }

    fn record_start(
        &mut self,
        request: &ActionRequest,
        action: usize,
        undoes: Option<UndoId>,
        inverse: Option<Kind>,
        register: Option<Register>,
    ) -> Decided {
        self.emit(Event::AttemptStarted {
            attempt: request.attempt,
            step: request.step.clone(),
            host: request.host.clone(),
            action,
            undoes,
            kind: request.kind.clone(),
            guards: request.guards.clone(),
            inverse,
            register,
            timeout_ms: request.timeout_ms,
        })
    }

    /// Renders the runbook's own actions that undo a step on a host.
    pub(super) fn own_undo(
        &self,
        id: &StepId,
        model: &Step,
        host: &HostName,
    ) -> Result<Vec<Kind>, Refusal> {
        let mut undo = Vec::new();
        // If an action found everything done already, it is not undone: a service that was down before is not started.
        let acted = self.state.row(id, host).is_some_and(|row| row.has_acted);
        if !acted && model.has_changes() {
            return Ok(undo);
        }
        let context = Context::new(&self.state, host);
        for action in model.undo.actions() {
            let applies = action
                .when
                .as_ref()
                .map_or(Ok(true), |when| context.applies(when));
            if applies.map_err(cannot_render("whether it can be undone"))? {
                undo.push(self.rendered(id, host, &action.kind)?);
            }
        }
        Ok(undo)
    }

    /// Adds the undo of steps that failed halfway to the list of changes.
    pub(super) fn register_half_done(&mut self) -> Decided {
        let half_done = self
            .state
            .half_done()
            .filter_map(|(model, row)| match &row.status {
                RowStatus::Stopped { why, .. } => {
                    Some((model.id.clone(), row.host.clone(), why.clone()))
                }
                _ => None,
            });
        for (step, host, why) in half_done.collect::<Vec<_>>() {
            let undo = self.own_undo(&step, self.model(&step)?, &host)?;
            self.emit(Event::RowVerifying {
                step: step.clone(),
                host: host.clone(),
                gates: Vec::new(),
                undo,
            })?;
            self.emit(Event::RowStopped { step, host, why })?;
        }
        Ok(())
    }

    /// Renders an action or a check for a host. A missing value is a refusal that names the step.
    pub(super) fn rendered(
        &self,
        step: &StepId,
        host: &HostName,
        kind: &Kind,
    ) -> Result<Kind, Refusal> {
        let rendered = Context::new(&self.state, host).kind(kind);
        rendered.map_err(cannot_render(format!("{} in step {step}", kind.name())))
    }
}
