//! Everything that follows a command without another one: the next step starts, actions run, steps are completed, the
//! session ends.

use super::{Draft, Refusal, cannot_render, no_step};
use crate::{
    AttemptId, Context, Effect, Event, Evidence, Finding, GateOrder, Look, Order, Purpose,
    SEE_TO_IT, UndoEntry,
    gate::gate_view,
    questions::is_lost,
    state::{Life, RowStatus, StepStatus, UndoStatus},
    view::not_ready,
};
use runbook::{
    kind::Kind,
    model::{Action, Confirm, Danger, HostName, Order as RowOrder, Step, StepId, Target, Undo},
    template::RenderError,
};

use super::person::BY_HAND_ONLY;
use crate::gate::LOOK_TIMEOUT_MS;

/// The longest description of a check without a text in the runbook.
const SAY_MAX: usize = 120;

impl Draft {
    /// Continues until nothing more follows.
    pub(super) fn advance(&mut self) -> Result<(), Refusal> {
        loop {
            let before = self.events.len();
            match self.state.life {
                Life::Opening | Life::Ended { .. } => return Ok(()),
                Life::Walking | Life::Ending { .. } => self.advance_once()?,
            }
            if self.events.len() == before {
                return Ok(());
            }
        }
    }

    fn advance_once(&mut self) -> Result<(), Refusal> {
        // An earlier step waits until no action is running, no result is unknown, and all repeated checks have ended.
        let may_reopen = self.state.attempts.is_empty() && self.state.looking_back.is_empty();
        if let Some(step) = self.state.drifted().map(|step| step.id.clone()) {
            return if may_reopen {
                self.reopen_drifted(&step)
            } else {
                Ok(())
            };
        }
        if let Some((step, hosts, by)) = self.state.stopped_by_rerun() {
            return if may_reopen {
                self.restart_services(&step, hosts, &by)
            } else {
                Ok(())
            };
        }
        let Some(current) = self.state.current() else {
            return self.finish();
        };
        let id = current.id.clone();
        match current.status {
            StepStatus::Locked => self.open_step(&id),
            StepStatus::Ready => self.ready_step(&id),
            StepStatus::Active => self.active_step(&id),
            StepStatus::Closed(_) => Ok(()),
        }
    }

    /// Runs an earlier step again, because its result has changed. A later step that was already started continues
    /// afterwards.
    fn reopen_drifted(&mut self, step: &StepId) -> Result<(), Refusal> {
        let (mut why, mut hosts) = (Vec::new(), Vec::new());
        for drift in &self.state.drift {
            if &drift.step != step || drift.finding != Finding::Fails {
                continue;
            }
            if hosts.last() == Some(&drift.host) {
                why.push(drift.seen.clone());
                continue;
            }
            why.push(format!(
                "its result on {} has changed: {}",
                drift.host, drift.seen
            ));
            if !hosts.contains(&drift.host) {
                hosts.push(drift.host.clone());
            }
        }
        // A step for a single host may belong on another host now.
        let model = self.state.model(step);
        if !model.is_some_and(|model| matches!(model.on, Target::Group(_))) {
            hosts.clear();
        }
        self.reopen_with_findings(step, why.join("; "), hosts)
    }

    /// Starts services again that an earlier step has stopped, because it had to run again.
    fn restart_services(
        &mut self,
        id: &StepId,
        hosts: Vec<HostName>,
        by: &StepId,
    ) -> Result<(), Refusal> {
        let step = self.step(id)?;
        if step.status == StepStatus::Active {
            for host in hosts {
                self.emit(Event::RowRestarted {
                    step: id.clone(),
                    host,
                })?;
            }
            self.look_back();
            return Ok(());
        }
        let why = format!(
            "\u{201c}{}\u{201d} had to run again, and stopped the service that this step had started",
            self.state.title(by)
        );
        self.reopen(id, why, hosts)
    }

    /// Runs a step again, and then the step with its findings (`again_from`). If nothing was changed since those, the
    /// session goes back to them. Otherwise only their checks run again.
    fn reopen_with_findings(
        &mut self,
        id: &StepId,
        why: String,
        hosts: Vec<HostName>,
    ) -> Result<(), Refusal> {
        self.reopen(id, why, hosts)?;
        let model = self.model(id)?;
        let Some(from) = model.again_from.clone() else {
            return Ok(());
        };
        let reason = format!(
            "its findings are from before \u{201c}{}\u{201d} had to run again",
            model.title
        );
        let mut later = self.state.all_steps().skip_while(|step| step.id != from);
        let Some(first) = later
            .next()
            .filter(|step| step.status != StepStatus::Locked)
        else {
            return Ok(());
        };
        let is_done = first.is_done();
        let has_changed = std::iter::once(first)
            .chain(later)
            .any(|step| step.has_acted() && !self.state.runs_again_with(id, &step.id));
        if !has_changed {
            return self.emit(Event::WentBack { step: from, reason });
        }
        if is_done {
            self.reopen(&from, reason, Vec::new())?;
        }
        Ok(())
    }

    /// Runs steps again that ran on a host that is no longer the right one. Their results from there do not help later
    /// steps.
    pub(super) fn reopen_moved(&mut self) -> Result<(), Refusal> {
        if !self.state.attempts.is_empty() {
            return Ok(());
        }
        let moved: Vec<(StepId, String)> = self
            .state
            .moved()
            .into_iter()
            .map(|(step, from, to)| {
                let why = format!(
                    "it ran on {from}, but {to} has replaced that host: the work on {from} does not count"
                );
                (step, why)
            })
            .collect();
        // If one of them asks a question, all steps that depend on the answer run again.
        let asks = moved.iter().find(|(step, _)| {
            let model = self.state.model(step);
            model.is_some_and(|model| !model.inputs.is_empty() && model.again_from.is_some())
        });
        if let Some((step, why)) = asks {
            return self.reopen_with_findings(step, why.clone(), Vec::new());
        }
        for (step, why) in moved.iter().rev() {
            self.reopen(step, why.clone(), Vec::new())?;
        }
        Ok(())
    }

    fn finish(&mut self) -> Result<(), Refusal> {
        let open = self.state.changes();
        let mut others: Vec<&str> = self
            .state
            .left_as_found()
            .map(|entry| entry.host.as_str())
            .collect();
        others.sort_unstable();
        others.dedup();
        let ends: Vec<String> = self
            .state
            .open_ends()
            .iter()
            .map(|end| end.host.to_string())
            .collect();
        let said = [
            (open > 0).then(|| format!("{open} changes are still on the cluster")),
            (!others.is_empty()).then(|| {
                format!(
                    "not undone on {}, because someone else put something in its place",
                    others.join(", ")
                )
            }),
            (!ends.is_empty()).then(|| format!("{} {SEE_TO_IT}", ends.join(" and "))),
        ];
        let left: String = said
            .into_iter()
            .flatten()
            .map(|said| format!("; {said}"))
            .collect();
        let outcome = match &self.state.life {
            Life::Ending { why } => format!("{}{left}", why.words()),
            Life::Opening | Life::Walking | Life::Ended { .. } => {
                format!("completed{}{left}", self.state.achieved())
            }
        };
        let serves = self
            .state
            .service()
            .map(|service| format!("{}; ", service.words()))
            .unwrap_or_default();
        self.emit(Event::Ended {
            outcome: format!("{serves}{outcome}"),
        })
    }

    /// Makes a step the current one, or marks it as not needed.
    fn open_step(&mut self, id: &StepId) -> Result<(), Refusal> {
        let (phase, model) = self.state.step_model(id).ok_or_else(|| no_step(id))?;
        if let Life::Ending { why } = &self.state.life
            && !phase.always
        {
            return self.emit(Event::StepNotNeeded {
                step: id.clone(),
                why: why.words(),
            });
        }
        if let Some(when) = &model.when {
            let context = Context::here(&self.state);
            // The condition may depend on a skipped step; then it does not apply. If it will never be known, the step
            // is shown with that reason.
            let applies = context.applies(when).unwrap_or_else(|error| error.never());
            if !applies {
                let why = context.why_not(when);
                return self.emit(Event::StepNotNeeded {
                    step: id.clone(),
                    why,
                });
            }
        }
        self.emit(Event::StepReady { step: id.clone() })
    }

    /// Starts a read-only step without questions immediately.
    fn ready_step(&mut self, id: &StepId) -> Result<(), Refusal> {
        let (phase, model) = self.state.step_model(id).ok_or_else(|| no_step(id))?;
        let (always, model) = (phase.always, model.clone());
        if matches!(self.state.life, Life::Ending { .. }) && !always {
            return self.emit(Event::StepNotNeeded {
                step: id.clone(),
                why: "the session is ending".to_owned(),
            });
        }
        let step = self.step(id)?;
        let waits = model.confirm != Confirm::None
            || !model.checklist.is_empty()
            || !model.inputs.is_empty();
        if waits || self.state.held || !not_ready(&self.state, step, &model).is_empty() {
            return Ok(());
        }
        let hosts = self.hosts_to_do(&model)?;
        self.emit(Event::StepStarted {
            step: id.clone(),
            hosts,
        })
    }

    fn active_step(&mut self, id: &StepId) -> Result<(), Refusal> {
        let (phase, model) = self.state.step_model(id).ok_or_else(|| no_step(id))?;
        let (always, order) = (phase.always, model.order);
        if matches!(self.state.life, Life::Ending { .. }) && !always {
            let why = "it was interrupted when the session was ended".to_owned();
            // A stop that is still running must end first.
            let over = self.state.attempts.is_empty();
            return if over {
                self.emit(Event::StepNotNeeded {
                    step: id.clone(),
                    why,
                })
            } else {
                Ok(())
            };
        }
        let rows: Vec<(HostName, RowStatus)> = match self.state.step(id) {
            Some(step) => step
                .rows
                .iter()
                .map(|row| (row.host.clone(), row.status.clone()))
                .collect(),
            None => return Err(no_step(id)),
        };
        for (host, status) in &rows {
            match status {
                RowStatus::Waiting => self.next_action_or_stop(id, host)?,
                RowStatus::Stopped { again: true, .. } if !self.state.held => {
                    self.next_action_or_stop(id, host)?;
                }
                RowStatus::Verifying { .. } => self.finish_row_if_open(id, host)?,
                RowStatus::Running { .. }
                | RowStatus::Stopped { .. }
                | RowStatus::InDoubt { .. }
                | RowStatus::LeftOut { .. }
                | RowStatus::Done { .. } => {}
            }
            let done = self
                .state
                .row(id, host)
                .is_some_and(|row| row.status.is_over());
            if order == RowOrder::OneAtATime && !done {
                return Ok(());
            }
        }
        if !self
            .state
            .step(id)
            .is_some_and(|step| step.rows.iter().all(|row| row.status.is_over()))
        {
            return Ok(());
        }
        let model = self.state.model(id).cloned().ok_or_else(|| no_step(id))?;
        self.step_done(id, &model)
    }

    fn step_done(&mut self, id: &StepId, model: &Step) -> Result<(), Refusal> {
        // A step that did not run on a host makes nothing permanent there.
        let settled: Vec<_> = self
            .state
            .undo
            .iter()
            .filter(|entry| entry.status == UndoStatus::Open && model.settles.contains(&entry.step))
            .filter(|entry| {
                let step = self.state.step(id);
                !step.is_some_and(|step| step.is_without(&entry.host))
            })
            .map(|entry| entry.id)
            .collect();
        for entry in settled {
            self.emit(Event::UndoSettled {
                entry,
                by: id.clone(),
            })?;
        }
        let again = self
            .state
            .step(id)
            .is_some_and(|step| step.reopened.is_some());
        self.emit(Event::StepDone { step: id.clone() })?;
        if again {
            self.check_all_gates();
        }
        self.reopen_moved()?;
        self.take_in_if_chosen(model)?;
        let context = Context::here(&self.state);
        if let Some(end) = &model.ends
            && self.state.life == Life::Walking
            && context.applies(&end.when).unwrap_or(false)
        {
            let outcome = context.show(&end.outcome);
            self.emit(Event::EndedEarly {
                step: id.clone(),
                outcome,
            })?;
        }
        Ok(())
    }

    /// Like [`Self::next_action`], but a missing value stops only this host, not the session.
    fn next_action_or_stop(&mut self, id: &StepId, host: &HostName) -> Result<(), Refusal> {
        match self.next_action(id, host) {
            Err(Refusal::Render { what, why }) => {
                let why = format!("{what}: {why}");
                self.emit(Event::RowStopped {
                    step: id.clone(),
                    host: host.clone(),
                    why,
                })
            }
            other => other,
        }
    }

    /// Starts the next action of a host, or its checks.
    pub(super) fn next_action(&mut self, id: &StepId, host: &HostName) -> Result<(), Refusal> {
        if self.state.held {
            return Ok(());
        }
        let model = self.model(id)?.clone();
        let lost = self.state.lost_secrets(&model).next().map(is_lost);
        if let Some(why) = lost {
            return self.emit(Event::RowStopped {
                step: id.clone(),
                host: host.clone(),
                why,
            });
        }
        let next = self.state.row(id, host).map_or(0, |row| row.next);
        let Some(action) = model.actions.get(next) else {
            return self.begin_gates(id, &model, host);
        };
        if let Some(when) = &action.when {
            let applies = Context::new(&self.state, host)
                .applies(when)
                .map_err(cannot_render("whether an action is needed"))?;
            if !applies {
                return self.emit(Event::ActionNotNeeded {
                    step: id.clone(),
                    host: host.clone(),
                    action: next,
                });
            }
        }
        let step = self.step(id)?;
        if step.is_only_claimed(&model) && !action.kind.looks() {
            let why = BY_HAND_ONLY.to_owned();
            return self.emit(Event::RowStopped {
                step: id.clone(),
                host: host.clone(),
                why,
            });
        }
        // The step continues when that service is stopped.
        if !action.kind.looks() && self.state.waits_for_returned_host(id) {
            return Ok(());
        }
        if action.kind.undoes() {
            return self.next_undo(id, &model, host, next);
        }
        self.attempt(id, &model, host, next, action)
    }

    pub(crate) fn attempt(
        &mut self,
        id: &StepId,
        model: &Step,
        host: &HostName,
        at: usize,
        action: &Action,
    ) -> Result<(), Refusal> {
        let attempt = AttemptId(self.state.next_attempt);
        let mut kind = match self.rendered(id, host, &action.kind) {
            Ok(kind) => kind,
            Err(refusal) => return self.cannot_attempt(id, host, at, action, &refusal),
        };
        kind.settle_names(&format!("{}-{attempt}", self.state.session.opened.session));
        let mut guards = Vec::new();
        if !kind.looks() {
            guards.extend(self.programs_guard(id, host));
            for guard in model
                .guard
                .iter()
                .filter(|guard| self.state.guard_counts(model, host, guard, &kind))
            {
                match self.rendered(id, host, guard) {
                    Ok(guard) => guards.push(guard),
                    Err(refusal) => return self.cannot_attempt(id, host, at, action, &refusal),
                }
            }
        }
        let inverse = if kind.looks() { None } else { kind.inverse() };
        let mut known = self.known_on(host, &kind);
        guards
            .iter()
            .for_each(|guard| known.extend(self.known_for(guard)));
        self.emit(Event::AttemptStarted {
            attempt,
            step: id.clone(),
            host: host.clone(),
            action: at,
            undoes: None,
            kind: kind.clone(),
            guards: guards.clone(),
            inverse,
            register: action.register.clone(),
            timeout_ms: model.timeout_ms,
        })?;
        let order = Order {
            attempt,
            step: id.clone(),
            host: host.clone(),
            kind,
            guards,
            known,
            timeout_ms: model.timeout_ms,
        };
        self.effect(Effect::Attempt(order));
        Ok(())
    }

    /// Records an action that cannot start because a value is missing. The host can try again when the value is there.
    fn cannot_attempt(
        &mut self,
        id: &StepId,
        host: &HostName,
        at: usize,
        action: &Action,
        why: &Refusal,
    ) -> Result<(), Refusal> {
        let attempt = AttemptId(self.state.next_attempt);
        self.emit(Event::AttemptStarted {
            attempt,
            step: id.clone(),
            host: host.clone(),
            action: at,
            undoes: None,
            kind: action.kind.clone(),
            guards: Vec::new(),
            inverse: None,
            register: None,
            timeout_ms: 0,
        })?;
        let outcome = crate::Outcome::Refused {
            why: why.to_string(),
        };
        self.emit(Event::AttemptFinished {
            attempt,
            outcome,
            took_ms: 0,
        })?;
        self.look_back();
        Ok(())
    }

    /// Undoes the newest change that is left. The checks of the step run before each change, on its own host.
    fn next_undo(
        &mut self,
        id: &StepId,
        model: &Step,
        host: &HostName,
        at: usize,
    ) -> Result<(), Refusal> {
        let Some(entry) = self.state.still_changed().next().cloned() else {
            return self.emit(Event::ActionNotNeeded {
                step: id.clone(),
                host: host.clone(),
                action: at,
            });
        };
        self.undo_entry(id, model, at, entry)
    }

    pub(crate) fn undo_entry(
        &mut self,
        id: &StepId,
        model: &Step,
        at: usize,
        entry: UndoEntry,
    ) -> Result<(), Refusal> {
        let attempt = AttemptId(self.state.next_attempt);
        let mut guards = Vec::new();
        for guard in &model.guard {
            guards.push(self.rendered(id, &entry.host, guard)?);
        }
        self.emit(Event::AttemptStarted {
            attempt,
            step: id.clone(),
            host: entry.host.clone(),
            action: at,
            undoes: Some(entry.id),
            kind: entry.kind.clone(),
            guards: guards.clone(),
            inverse: None,
            register: None,
            timeout_ms: model.timeout_ms,
        })?;
        let (host, kind, timeout_ms) = (entry.host, entry.kind, model.timeout_ms);
        let known = self.known_on(&host, &kind);
        let order = Order {
            attempt,
            step: id.clone(),
            host,
            kind,
            guards,
            known,
            timeout_ms,
        };
        self.effect(Effect::Attempt(order));
        Ok(())
    }

    /// Runs all actions of a host again, or its checks if there are none.
    pub(super) fn start_over(&mut self, id: &StepId, host: &HostName) -> Result<(), Refusal> {
        let model = self.model(id)?.clone();
        if model
            .actions
            .first()
            .is_some_and(|action| action.kind.undoes())
        {
            return Err(Refusal::NotYet(
                "an undone change is not undone twice; Firstlight still runs the checks".to_owned(),
            ));
        }
        if model.danger == Danger::PointOfNoReturn {
            let why =
                "this step has no undo and must not run twice; Firstlight still runs the checks";
            return Err(Refusal::NotYet(why.to_owned()));
        }
        self.emit(Event::RowRestarted {
            step: id.clone(),
            host: host.clone(),
        })?;
        // The checks may fail because the result of an earlier step has changed.
        self.look_back();
        Ok(())
    }

    pub(super) fn begin_gates(
        &mut self,
        id: &StepId,
        model: &Step,
        host: &HostName,
    ) -> Result<(), Refusal> {
        let mut gates = Vec::new();
        for gate in &model.gates {
            gates.push(self.gate_order(id, host, gate)?);
        }
        let undo = self.own_undo(id, model, host)?;
        self.emit(Event::RowVerifying {
            step: id.clone(),
            host: host.clone(),
            gates,
            undo,
        })?;
        for gate in 0..model.gates.len() {
            self.check_gate(id, host, gate, 0);
        }
        Ok(())
    }

    /// The runbook's own actions to undo a step on a host.
    fn own_undo(&self, id: &StepId, model: &Step, host: &HostName) -> Result<Vec<Kind>, Refusal> {
        let mut undo = Vec::new();
        // If an action found everything done already, it is not undone: a service that was down before is not started.
        let acted = self.state.row(id, host).is_some_and(|row| row.has_acted);
        let acted = acted || model.actions.iter().all(|action| action.kind.looks());
        if let Undo::Actions(undoing) = &model.undo
            && acted
        {
            for one in undoing {
                let counts = one
                    .when
                    .as_ref()
                    .map(|when| Context::new(&self.state, host).applies(when))
                    .transpose();
                if counts.map_err(cannot_render("whether it can be undone"))? != Some(false) {
                    undo.push(self.rendered(id, host, &one.kind)?);
                }
            }
        }
        Ok(undo)
    }

    /// Adds the undo of steps that failed halfway to the list of changes.
    pub(super) fn register_half_done(&mut self) -> Result<(), Refusal> {
        let half = self
            .state
            .half_done()
            .filter_map(|(model, row)| match &row.status {
                RowStatus::Stopped { why, .. } => {
                    Some((model.clone(), row.host.clone(), why.clone()))
                }
                _ => None,
            });
        for (model, host, why) in half.collect::<Vec<_>>() {
            let (step, undo) = (model.id.clone(), self.own_undo(&model.id, &model, &host)?);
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

    fn gate_order(
        &self,
        id: &StepId,
        host: &HostName,
        gate: &runbook::model::Gate,
    ) -> Result<GateOrder, Refusal> {
        let context = Context::new(&self.state, host);
        if let Some(Err(why)) = gate
            .when
            .as_ref()
            .map(|when| context.applies(when))
            .filter(|found| found.as_ref().is_err_and(RenderError::never))
        {
            return Err(cannot_render("whether a check is needed")(why));
        }
        let not_needed = match &gate.when {
            Some(when) if !context.applies(when).unwrap_or(false) => Some(context.why_not(when)),
            Some(_) | None => None,
        };
        let by_hand = self
            .state
            .row(id, host)
            .is_some_and(|row| row.by_hand.is_some());
        let (kind, not_needed) = match (&not_needed, self.rendered(id, host, &gate.kind)) {
            (Some(_), _) => (gate.kind.clone(), not_needed),
            (None, Ok(kind)) => (kind, None),
            // The step was done by hand, so the output of its action will never be known.
            (None, Err(Refusal::Render { why, .. })) if by_hand => (
                gate.kind.clone(),
                Some(format!(
                    "the step was done by hand, so this cannot be checked ({why})"
                )),
            ),
            (None, Err(refusal)) => return Err(refusal),
        };
        let say = match &gate.say {
            Some(say) => context.show(say),
            None => runbook::plan::describe(&kind)
                .chars()
                .take(SAY_MAX)
                .collect(),
        };
        Ok(GateOrder {
            kind,
            say,
            not_needed,
        })
    }

    /// Asks for a check, unless the checks of this host are over or it is not needed.
    pub(super) fn check_gate(&mut self, id: &StepId, host: &HostName, gate: usize, after_ms: u64) {
        let Some(row) = self.state.row(id, host) else {
            return;
        };
        let Some(state) = row.gates.get(gate) else {
            return;
        };
        let idle = state.order.not_needed.is_some() || state.overridden.is_some();
        if idle || !row.status.is_verifying() {
            return;
        }
        let purpose = Purpose::Gate {
            step: id.clone(),
            host: host.clone(),
            gate,
            epoch: row.epoch,
        };
        let kind = state.order.kind.clone();
        let known = self.known_for(&kind);
        // Some checks take long, such as the digest of a large file, so the runbook can allow more time.
        let within_ms = self
            .state
            .model(id)
            .and_then(|model| Some(model.gates.get(gate)?.within_ms));
        let timeout_ms = within_ms.unwrap_or_default().max(LOOK_TIMEOUT_MS);
        let look = Look {
            purpose,
            host: host.clone(),
            kind,
            known,
            after_ms,
            timeout_ms,
        };
        self.effect(Effect::Look(look));
    }

    /// Completes a host if all its checks have passed. A step that only reports the state of the cluster is also
    /// complete if a check has failed for its full time, or if waiting is pointless.
    pub(super) fn finish_row_if_open(
        &mut self,
        id: &StepId,
        host: &HostName,
    ) -> Result<(), Refusal> {
        let (phase, model) = self.state.step_model(id).ok_or_else(|| no_step(id))?;
        let Some(step) = self.state.step(id) else {
            return Ok(());
        };
        let Some(row) = step.row(host) else {
            return Ok(());
        };
        let RowStatus::Verifying { since } = row.status else {
            return Ok(());
        };
        if self.state.waits_for_returned_host(id) {
            return Ok(());
        }
        let in_vain = phase.serves && self.state.is_waiting_useless(step);
        let looked_back = in_vain
            || phase.serves
                && self.state.looking_back.is_empty()
                && self.state.drifted().is_none()
                && (row.looked_back.is_some() || self.state.relied_on_gates().next().is_none());
        let mut evidence = Vec::new();
        for (gate, state) in model.gates.iter().zip(&row.gates) {
            let view = gate_view(gate, state, since, self.now);
            // A passed check may have to stay stable for some time.
            let fails = state
                .seen
                .as_ref()
                .is_some_and(|seen| seen.finding != Finding::Holds);
            let told = phase.serves
                && state.seen.is_some()
                && (view.overdue || in_vain && fails)
                && looked_back;
            if !view.open && !told {
                return Ok(());
            }
            let at_utc_ms = state.seen.as_ref().map_or(0, |seen| seen.last.utc_ms);
            evidence.push(Evidence {
                seen: view.reason,
                at_utc_ms,
            });
        }
        self.emit(Event::RowDone {
            step: id.clone(),
            host: host.clone(),
            evidence,
        })
    }
}
