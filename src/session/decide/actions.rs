//! Starts the actions of a step on a host, and those that undo changes.

use super::{
    DecideResult, DecisionDraft, Refusal, cannot_render, not_yet, operator::NOT_CONFIRMED,
};
use crate::{
    ActionRequest, AttemptId, EarlierOutputs, Effect, Event, Need, Outcome, RenderContext, Report,
    RowStatus, UndoEntry, UndoId, asking::questions::lost_secret_message,
};
use runbook::{
    kind::Kind,
    model::{Action, Danger, HostName, Register, Step, StepId},
};

impl DecisionDraft<'_> {
    /// Starts the next action of a host, or its checks.
    pub(super) fn start_next_action(&mut self, id: &StepId, host: &HostName) -> DecideResult {
        if self.state.is_paused {
            return Ok(());
        }
        let model = self.runbook_step(id)?;
        let lost_secret = self
            .state
            .lost_secrets(model)
            .next()
            .map(lost_secret_message);
        if let Some(why) = lost_secret {
            return self.stop_row(id, host, why);
        }
        let row = self.state.row(id, host);
        if let Some(&read) = row.and_then(|row| row.reads_left.first()) {
            return self.read_after_work_by_hand(model, host, read);
        }
        let next = row.map_or(0, |row| row.next_action);
        if self.waits_for_other_hosts(model, next)? {
            return Ok(());
        }
        let Some(action) = model.actions.get(next) else {
            return self.begin_gates(id, model, host);
        };
        match RenderContext::new(&self.state, host).action_need(action.when.as_ref()) {
            Need::Yes => {}
            Need::No(_) => return self.skip_action(id, host, next),
            Need::Expected(why) | Need::Perhaps(why) | Need::Undecidable(why) => {
                return Err(cannot_render("whether an action is needed")(why));
            }
        }
        let step = self.step(id)?;
        if step.is_unconfirmed(model) && !action.kind.is_read_only() {
            return self.stop_row(id, host, NOT_CONFIRMED);
        }
        let ends_block = self
            .state
            .absence_change_before(model, &action.kind, host)
            .is_some();
        if (ends_block || !action.kind.is_read_only()) && self.state.holds_back(model) {
            return Ok(());
        }
        // The step continues when that service is stopped.
        if !action.kind.is_read_only() && self.state.waits_for_returned_host(id) {
            return Ok(());
        }
        if (ends_block || !action.kind.is_read_only()) && self.waits_for_block(model, host)? {
            return Ok(());
        }
        if let Some(block) = self.state.absence_change_before(model, &action.kind, host) {
            // The step's guards expect that the block is gone.
            let request = self.new_request(model, host, block.kind.clone());
            self.record_start(&request, next, Some(block.id), None, None)?;
            self.push_effect(Effect::Attempt(request));
            return Ok(());
        }
        if action.kind.is_undo() {
            let newest = self.state.next_to_undo(model).cloned();
            return match newest {
                Some(entry) => self.start_undo(model, next, &entry),
                None => self.skip_action(id, host, next),
            };
        }
        if !action.kind.is_read_only() && self.look_again(model, host)? {
            return Ok(());
        }
        self.start_attempt(model, host, next, action)
    }

    /// True if an action before this one has to be done everywhere first, and is not.
    fn waits_for_other_hosts(&self, model: &Step, next: usize) -> Result<bool, Refusal> {
        let mut before = model.actions.iter().take(next);
        let Some(first) = before.rposition(|action| action.everywhere_first.is_some()) else {
            return Ok(false);
        };
        let mut rows = self.step(&model.id)?.rows.iter();
        Ok(rows.any(|row| row.next_action <= first && !row.status.has_ended_in(model)))
    }

    /// Finds the outputs that later steps use, if that is possible.
    fn read_after_work_by_hand(
        &mut self,
        model: &Step,
        host: &HostName,
        index: usize,
    ) -> DecideResult {
        let context = RenderContext::new(&self.state, host);
        let possible = model.actions.get(index).filter(|action| {
            context.applies_if_known(action.when.as_ref()) == Some(true)
                && context.render_kind(&action.kind).is_ok()
        });
        match possible {
            Some(action) => self.start_attempt(model, host, index, action),
            None => self.skip_action(&model.id, host, index),
        }
    }

    /// Runs all actions of a host again, or its checks if there are none.
    pub(super) fn restart_row(&mut self, id: &StepId, host: &HostName) -> DecideResult {
        let model = self.runbook_step(id)?;
        if model.action_kinds().next().is_some_and(Kind::is_undo) {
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

    fn skip_action(&mut self, id: &StepId, host: &HostName, action: usize) -> DecideResult {
        self.emit(Event::ActionNotNeeded {
            step: id.clone(),
            host: host.clone(),
            action,
        })
    }

    /// Starts an action of a step on a host.
    pub(crate) fn start_attempt(
        &mut self,
        model: &Step,
        host: &HostName,
        action_index: usize,
        action: &Action,
    ) -> DecideResult {
        let mut request = self.guarded_request(model, host, &action.kind);
        if request
            .as_ref()
            .is_ok_and(|request| !request.kind.is_read_only())
            && let Some(why) = self.state.refused_value(model, host, action_index)
        {
            request = Err(Box::new(Outcome::refused(why)));
        }
        let request = match request {
            Ok(request) => request,
            Err(outcome) => {
                let request = self.new_request(model, host, action.kind.clone());
                return self.refuse_attempt(request, action_index, &outcome);
            }
        };
        self.record_start(
            &request,
            action_index,
            None,
            model.inverse_of(&request.kind),
            action.register.clone(),
        )?;
        self.push_effect(Effect::Attempt(request));
        Ok(())
    }

    /// Creates the next attempt, without safety checks.
    fn new_request(&self, model: &Step, host: &HostName, kind: Kind) -> ActionRequest {
        ActionRequest {
            attempt: AttemptId(self.state.next_attempt),
            step: model.id.clone(),
            host: host.clone(),
            kind,
            guards: Vec::new(),
            waived_guards: self.waived_guards(model, host),
            awaited: Vec::new(),
            earlier_outputs: EarlierOutputs::new(),
            timeout_ms: self.state.time_limit_ms(model, host),
        }
    }

    fn waived_guards(&self, model: &Step, host: &HostName) -> Vec<Kind> {
        let rows = self
            .state
            .step(&model.id)
            .into_iter()
            .flat_map(|step| &step.rows);
        // One row undoes the changes of all hosts.
        let rows = rows.filter(|row| &row.host == host || model.runs_undo());
        rows.flat_map(|row| row.waived_guards.clone()).collect()
    }

    /// Creates the next attempt with its values filled in, its safety checks, and the outputs that they need.
    pub(crate) fn guarded_request(
        &self,
        model: &Step,
        host: &HostName,
        kind: &Kind,
    ) -> Result<ActionRequest, Box<Outcome>> {
        let step = &model.id;
        let kind = self
            .render_kind(step, host, kind)
            .map_err(|refusal| Outcome::refused(refusal.to_string()))?;
        let mut request = self.new_request(model, host, kind);
        let session = &self.state.session.opened.session;
        request
            .kind
            .assign_attempt_names(&format!("{session}-{}", request.attempt));
        if !request.kind.is_read_only() {
            request.guards.extend(self.programs_guard(step, host));
            for guard in model.guards() {
                if !self.state.guard_applies(model, host, guard, &request.kind) {
                    continue;
                }
                match self.render_kind(step, host, guard) {
                    Ok(rendered) => request.guards.push(rendered),
                    // A guard that lacks a value has no result.
                    Err(refusal) => {
                        let report = Report::unknown(refusal.to_string());
                        Outcome::from_guard(&request, guard, &report)
                            .map_or(Ok(()), |refused| Err(Box::new(refused)))?;
                    }
                }
            }
        }
        request.earlier_outputs = self.earlier_outputs_on(host, &request.kind);
        for guard in &request.guards {
            request
                .earlier_outputs
                .merge(self.state.earlier_outputs(guard));
        }
        if request.kind.starts_service() {
            self.add_explain(step, host, &mut request.earlier_outputs);
        }
        Ok(request)
    }

    /// Records an action that cannot start because a value is missing. The host can try again when the value is there.
    fn refuse_attempt(
        &mut self,
        mut request: ActionRequest,
        action_index: usize,
        outcome: &Outcome,
    ) -> DecideResult {
        request.timeout_ms = 0;
        self.record_start(&request, action_index, None, None, None)?;
        self.attempt_finished(request.attempt, outcome)
    }

    /// Undoes one change. The safety checks of the step run before it, on the host of the change.
    pub(crate) fn start_undo(
        &mut self,
        model: &Step,
        action_index: usize,
        entry: &UndoEntry,
    ) -> DecideResult {
        let mut request = self.new_request(model, &entry.host, entry.kind.clone());
        let undone = self.state.runbook_step(&entry.step);
        if let Some(step) = undone.filter(|_| entry.is_again) {
            request.timeout_ms = request.timeout_ms.max(step.timeout_ms);
            request.awaited = self.state.gates_after_undo(entry);
        }
        if undone.is_some_and(|step| !step.undo.actions().is_empty()) {
            let session = &self.state.session.opened.session;
            (request.kind).assign_attempt_names(&format!("{session}-{}", request.attempt));
        }
        for guard in model.guards() {
            request
                .guards
                .push(self.render_kind(&model.id, &entry.host, guard)?);
        }
        self.record_start(&request, action_index, Some(entry.id), None, None)?;
        request.earlier_outputs = self.earlier_outputs_on(&request.host, &request.kind);
        for guard in &request.guards {
            request
                .earlier_outputs
                .merge(self.state.earlier_outputs(guard));
        }
        self.push_effect(Effect::Attempt(request));
        Ok(())
    }

    fn record_start(
        &mut self,
        request: &ActionRequest,
        action: usize,
        undoes: Option<UndoId>,
        inverse: Option<Kind>,
        register: Option<Register>,
    ) -> DecideResult {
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
    pub(super) fn render_undo_actions(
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
        let context = RenderContext::new(&self.state, host);
        // The list of changes is undone from its end.
        for action in model.undo.actions().iter().rev() {
            let applies = action
                .when
                .as_ref()
                .map_or(Ok(true), |when| context.evaluate(when));
            if applies.map_err(cannot_render("whether it can be undone"))? {
                // The step has printed such a value itself. Its change stays on the list, for a person to undo.
                if context
                    .render_kind(&action.kind)
                    .is_err_and(|error| error.is_refused_value())
                {
                    let mut kind = action.kind.clone();
                    runbook::template::render_inexact_kind(&mut kind, &context);
                    undo.push(kind);
                } else {
                    undo.push(self.render_kind(id, host, &action.kind)?);
                }
            }
        }
        Ok(undo)
    }

    /// Adds the undo of steps that have stopped halfway to the list of changes.
    pub(super) fn register_half_done_undo(&mut self) -> DecideResult {
        let half_done = self.state.half_done_rows().map(|(model, row)| {
            let why = match &row.status {
                RowStatus::Stopped { why, .. } => why.as_str(),
                _ => "the session was aborted",
            };
            (model.id.clone(), row.host.clone(), why.to_owned())
        });
        for (step, host, why) in half_done.collect::<Vec<_>>() {
            let undo = self.render_undo_actions(&step, self.runbook_step(&step)?, &host)?;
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
    pub(crate) fn render_kind(
        &self,
        step: &StepId,
        host: &HostName,
        kind: &Kind,
    ) -> Result<Kind, Refusal> {
        let rendered = RenderContext::new(&self.state, host).render_kind(kind);
        rendered.map_err(cannot_render(format!("{} in step {step}", kind.name())))
    }
}
