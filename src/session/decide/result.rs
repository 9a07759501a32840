//! Results of actions and checks, and two events that interrupt the normal course: a resume, and a jump of the clock.

use std::sync::Arc;

use super::{Draft, Refusal};
use crate::{
    Attempt, AttemptId, Context, Effect, Event, Finding, Known, Look, Order, Outcome, Purpose,
    Report, StepStatus,
    gate::LOOK_TIMEOUT_MS,
    inventory_change::{differences, first_step_to_repeat, why_not_inventory},
    state::RowStatus,
    view::row_gates,
};
use runbook::{
    inventory::Inventory,
    kind::catalog,
    model::{Confirm, HostName, StepId},
};
use text::units::Stamp;

/// After this time, a typed phrase no longer starts anything, in milliseconds.
const PHRASE_MS_MAX: u64 = 10 * 60 * 1_000;
const OLD_PHRASE: &str = "its phrase was typed more than 10 minutes ago, so Firstlight does not start it: check, then run it again";

/// Time between two checks whether a host answers again, in milliseconds.
const HOST_AGAIN_MS: u64 = 10_000;

/// Time between two checks whether an action has happened, in milliseconds.
const LOOK_AGAIN_MS: u64 = 2_000;

impl Draft {
    pub(super) fn clock_jumped(&mut self, by_ms: i64) -> Result<(), Refusal> {
        self.emit(Event::ClockJumped { by_ms })?;
        self.check_all_gates();
        Ok(())
    }

    pub(super) fn finished(&mut self, id: AttemptId, outcome: &Outcome) -> Result<(), Refusal> {
        let Some(attempt) = self.state.attempts.get(&id) else {
            // Only the first result of an attempt counts.
            return Ok(());
        };
        let (took_ms, asked) = (self.now.since(attempt.since), attempt.asked);
        self.emit(Event::AttemptFinished {
            attempt: id,
            outcome: outcome.clone(),
            took_ms,
        })?;
        match outcome {
            Outcome::InDoubt { .. } if asked => self.run_again_if_allowed(id),
            Outcome::InDoubt { .. } => self.find_out_result(id),
            // The cause may be a changed result of an earlier step.
            Outcome::Refused { .. } | Outcome::Failed { .. } => {
                self.look_back();
                Ok(())
            }
            Outcome::Done(_) | Outcome::Cancelled { .. } => Ok(()),
        }
    }

    pub(super) fn looked(&mut self, purpose: &Purpose, report: &Report) -> Result<(), Refusal> {
        match purpose {
            Purpose::Gate {
                step,
                host,
                gate,
                epoch,
            } => self.gate_checked(step, host, *gate, *epoch, report),
            Purpose::Happened { attempt } => self.happened_checked(*attempt, report),
            Purpose::DidNot { attempt } => self.did_not_happen_checked(*attempt, report),
            Purpose::Answers { attempt } => self.answers_checked(*attempt, report),
            Purpose::Back { host, missed } => self.back_checked(host, *missed, report),
            Purpose::StillSo { step, host, gate } => self.looked_back(step, host, *gate, report),
        }
    }

    fn gate_checked(
        &mut self,
        step: &StepId,
        host: &HostName,
        gate: usize,
        epoch: u32,
        report: &Report,
    ) -> Result<(), Refusal> {
        let Some(row) = self.state.row(step, host) else {
            return Ok(());
        };
        if row.epoch != epoch || !row.status.is_verifying() {
            return Ok(());
        }
        let Some(state) = row.gates.get(gate) else {
            return Ok(());
        };
        let outputs = self.gate_outputs(step, gate, report);
        let known = self
            .gate_register(step, gate)
            .and_then(|register| self.state.outputs.get(&register)?.get(host));
        let unchanged = state
            .seen
            .as_ref()
            .is_some_and(|seen| seen.finding == report.finding);
        if unchanged && (outputs.is_null() || known == Some(&outputs)) {
            let seen = report.seen.clone();
            self.emit(Event::Refreshed {
                step: step.clone(),
                host: host.clone(),
                gate,
                seen,
            })?;
        } else {
            self.emit(Event::Observed {
                step: step.clone(),
                host: host.clone(),
                gate,
                finding: report.finding,
                seen: report.seen.clone(),
                details: report.details.clone(),
                outputs,
            })?;
        }
        let every = self
            .state
            .model(step)
            .and_then(|model| model.gates.get(gate))
            .map_or(1_000, |gate| gate.every_ms);
        if self.state.has_its_turn(step) {
            self.look_back_if_overdue(step, host, gate)?;
            self.finish_row_if_open(step, host)?;
        }
        self.check_gate(step, host, gate, every);
        Ok(())
    }

    /// Checks earlier results again if a check does not pass in time, because they may have changed. Repeats that with
    /// growing intervals.
    fn look_back_if_overdue(
        &mut self,
        id: &StepId,
        host: &HostName,
        gate: usize,
    ) -> Result<(), Refusal> {
        let Some((_, model)) = self.state.step_model(id) else {
            return Ok(());
        };
        let Some(row) = self.state.row(id, host) else {
            return Ok(());
        };
        let views = row_gates(model, row, self.now);
        let (RowStatus::Verifying { since }, Some(shut)) = (&row.status, views.get(gate)) else {
            return Ok(());
        };
        let again = row
            .looked_back
            .is_none_or(|at| self.now.since(*since) > 2 * at.since(*since));
        let rests =
            self.state.looking_back.is_empty() && self.state.relied_on_gates().next().is_some();
        if shut.open || !shut.overdue || !again || !rests {
            return Ok(());
        }
        self.emit(Event::LooksBack {
            step: id.clone(),
            host: host.clone(),
        })?;
        self.look_back();
        Ok(())
    }

    fn gate_register(&self, step: &StepId, gate: usize) -> Option<runbook::model::Register> {
        self.state.model(step)?.gates.get(gate)?.register.clone()
    }

    /// Keeps only the outputs of a check that the runbook uses, so that the journal stays small.
    fn gate_outputs(&self, step: &StepId, gate: usize, report: &Report) -> serde_json::Value {
        match self.gate_register(step, gate) {
            Some(_) if report.finding == Finding::Holds => report.outputs.clone(),
            Some(_) | None => serde_json::Value::Null,
        }
    }

    fn happened_checked(&mut self, id: AttemptId, report: &Report) -> Result<(), Refusal> {
        let Some(attempt) = self.state.attempts.get(&id) else {
            return Ok(());
        };
        let told = self.in_doubt_rule(&attempt.step.clone());
        let has_other_side = told.as_ref().is_some_and(|rule| rule.did_not.is_some());
        match report.finding {
            Finding::Holds => {
                let outputs = attempt
                    .kind
                    .found(&report.outputs)
                    .filter(|_| told.is_none())
                    .unwrap_or_default();
                self.emit(Event::DoubtSettled {
                    attempt: id,
                    happened: true,
                    how: report.seen.clone(),
                    outputs,
                })
            }
            Finding::Fails if !has_other_side => self.had_not_happened(id, report.seen.clone()),
            Finding::Fails | Finding::Unknown => {
                if let Some(kind) = told.and_then(|rule| rule.did_not) {
                    return self.check_unknown_result(id, Purpose::DidNot { attempt: id }, kind, 0);
                }
                self.doubt(id, format!("checked, but could not tell: {}", report.seen))
            }
        }
    }

    fn did_not_happen_checked(&mut self, id: AttemptId, report: &Report) -> Result<(), Refusal> {
        if !self.state.attempts.contains_key(&id) {
            return Ok(());
        }
        if report.finding == Finding::Holds {
            return self.had_not_happened(id, report.seen.clone());
        }
        self.doubt(
            id,
            format!("checked both ways, but could not tell: {}", report.seen),
        )
    }

    fn doubt(&mut self, attempt: AttemptId, why: String) -> Result<(), Refusal> {
        self.emit(Event::AttemptDoubted {
            attempt,
            why,
            asked: false,
        })
    }

    /// Asks a host that answers again for the result of an action; otherwise checks again later.
    fn answers_checked(&mut self, id: AttemptId, report: &Report) -> Result<(), Refusal> {
        let attempt = self.state.attempts.get(&id);
        if !attempt.is_some_and(|attempt| attempt.doubt.is_some() && !attempt.asked) {
            return Ok(());
        }
        if report.finding == Finding::Unknown {
            self.check_if_host_answers(id, HOST_AGAIN_MS);
            return Ok(());
        }
        let why = "its host answers again, and Firstlight is asking it for the result".to_owned();
        self.emit(Event::AttemptDoubted {
            attempt: id,
            why,
            asked: true,
        })?;
        self.ask_host_for_result(id);
        Ok(())
    }

    fn check_if_host_answers(&mut self, id: AttemptId, after_ms: u64) {
        let Some(attempt) = self.state.attempts.get(&id) else {
            return;
        };
        self.effect(Effect::Look(Look {
            purpose: Purpose::Answers { attempt: id },
            host: attempt.host.clone(),
            kind: (catalog().host_answers)(),
            known: Known::new(),
            after_ms,
            timeout_ms: LOOK_TIMEOUT_MS,
        }));
    }

    fn looked_back(
        &mut self,
        step: &StepId,
        host: &HostName,
        gate: usize,
        report: &Report,
    ) -> Result<(), Refusal> {
        let asked = self
            .state
            .looking_back
            .contains(&(step.clone(), host.clone(), gate));
        let unseen = self.state.drift_that_counts().any(|drift| {
            (&drift.step, &drift.host, drift.gate, drift.finding)
                == (step, host, gate, Finding::Unknown)
        });
        if !(asked || unseen) {
            // An answer from before a later resume, or a second one.
            return Ok(());
        }
        // Repeat the check until it can tell. Only one such series runs at a time.
        if report.finding == Finding::Unknown && !(asked && unseen) {
            self.look_back_at(step, host, gate, HOST_AGAIN_MS);
        }
        if report.finding == Finding::Unknown && !asked {
            return Ok(());
        }
        let (mut finding, mut seen) = (report.finding, report.seen.clone());
        if finding == Finding::Holds
            && let Some((moved, from, to)) = self.would_move(step, host, gate, report)
        {
            finding = Finding::Fails;
            seen = format!("{seen}; {moved} ran on {from}, but belongs on {to} now");
        }
        self.emit(Event::LookedBack {
            step: step.clone(),
            host: host.clone(),
            gate,
            finding,
            seen,
        })
    }

    /// The first step that would now belong on another host than the one on which it ran.
    fn would_move(
        &self,
        step: &StepId,
        host: &HostName,
        gate: usize,
        report: &Report,
    ) -> Option<(StepId, HostName, HostName)> {
        let register = self.gate_register(step, gate)?;
        let mut then = self.state.clone();
        Arc::make_mut(
            Arc::make_mut(&mut then.outputs)
                .entry(register)
                .or_default(),
        )
        .insert(host.clone(), report.outputs.clone());
        then.moved().into_iter().next()
    }

    pub(super) fn resume(
        &mut self,
        operator: &str,
        machine: &str,
        version: &str,
        pid: u32,
    ) -> Result<(), Refusal> {
        self.emit(Event::Resumed {
            operator: operator.to_owned(),
            machine: machine.to_owned(),
            version: version.to_owned(),
            pid,
        })?;
        if self.state.is_over() {
            self.watch_excluded_hosts();
            return Ok(());
        }
        let open: Vec<AttemptId> = self.state.attempts.keys().copied().collect();
        for id in open {
            self.continue_attempt(id)?;
        }
        self.ask_again_for_old_phrases()?;
        self.reopen_moved()?;
        self.check_all_gates();
        self.look_back();
        self.watch_excluded_hosts();
        Ok(())
    }

    /// Stops hosts that have not started yet, if the phrase of their step is old: after a resume, the engineer decides
    /// again.
    fn ask_again_for_old_phrases(&mut self) -> Result<(), Refusal> {
        let rows: Vec<(StepId, HostName)> = self
            .state
            .steps
            .iter()
            .filter(|step| {
                step.started
                    .is_some_and(|started| self.is_old_phrase(&step.id, started))
            })
            .flat_map(|step| step.rows.iter().map(|row| (step.id.clone(), row)))
            .filter(|(_, row)| {
                matches!(
                    row.status,
                    RowStatus::Waiting | RowStatus::Stopped { again: true, .. }
                )
            })
            .map(|(step, row)| (step, row.host.clone()))
            .collect();
        for (step, host) in rows {
            self.emit(Event::RowStopped {
                step,
                host,
                why: OLD_PHRASE.to_owned(),
            })?;
        }
        Ok(())
    }

    /// True if the phrase of a step is too old to start anything.
    fn is_old_phrase(&self, step: &StepId, typed: Stamp) -> bool {
        let asks = self
            .state
            .model(step)
            .is_some_and(|model| matches!(model.confirm, Confirm::Phrase(_)));
        asks && self.now.since(typed) > PHRASE_MS_MAX
    }

    /// An action with an unknown result has not happened. It only runs again automatically while its phrase is fresh.
    fn had_not_happened(&mut self, id: AttemptId, how: String) -> Result<(), Refusal> {
        let attempt = self
            .state
            .attempts
            .get(&id)
            .filter(|attempt| attempt.undoes.is_none());
        let old = attempt.filter(|attempt| self.is_old_phrase(&attempt.step, attempt.since));
        let row = old.map(|attempt| (attempt.step.clone(), attempt.host.clone()));
        let outputs = serde_json::Value::Null;
        self.emit(Event::DoubtSettled {
            attempt: id,
            happened: false,
            how: how.clone(),
            outputs,
        })?;
        match row {
            Some((step, host)) => self.emit(Event::RowStopped {
                step,
                host,
                why: format!("counts as not done: {how}; {OLD_PHRASE}"),
            }),
            None => Ok(()),
        }
    }

    /// Switches to a corrected inventory. Checks that used old values run again.
    pub(super) fn take_inventory(
        &mut self,
        operator: &str,
        name: &str,
        new: &Inventory,
    ) -> Result<(), Refusal> {
        if let Some(why) = why_not_inventory(&self.state, new) {
            return Err(Refusal::NotYet(why));
        }
        let differs = differences(self.state.inventory(), new);
        if differs.is_empty() {
            return Ok(());
        }
        let again = first_step_to_repeat(&self.state, new);
        let (operator, name) = (operator.to_owned(), name.to_owned());
        self.emit(Event::InventoryTaken {
            operator,
            name,
            inventory: Box::new(new.clone()),
            differs,
        })?;
        if let Some(step) = again {
            return self.emit(Event::WentBack {
                step,
                reason: "it used the old inventory".to_owned(),
            });
        }
        let active = self
            .state
            .steps
            .iter()
            .filter(|step| step.status == StepStatus::Active);
        let rows = active.flat_map(|step| {
            let hosts = step.hosts_where(|row| row.status.is_verifying());
            hosts.into_iter().map(|host| (step.id.clone(), host))
        });
        for (step, host) in rows.collect::<Vec<_>>() {
            if let Some((_, model)) = self.state.step_model(&step) {
                let model = model.clone();
                self.begin_gates(&step, &model, &host)?;
            }
        }
        Ok(())
    }

    fn continue_attempt(&mut self, id: AttemptId) -> Result<(), Refusal> {
        let Some(attempt) = self.state.attempts.get(&id) else {
            return Ok(());
        };
        let why = "the process that ran it has ended without a result".to_owned();
        if attempt.kind.looks() {
            let outcome = Outcome::Cancelled {
                why: format!("{why}; it changes nothing"),
            };
            return self.emit(Event::AttemptFinished {
                attempt: id,
                outcome,
                took_ms: 0,
            });
        }
        if self.state.is_kept(attempt) {
            self.ask_host_for_result(id);
            return Ok(());
        }
        if attempt.doubt.is_none() {
            self.doubt(id, why)?;
        }
        self.find_out_result(id)
    }

    /// The action counts as running until its host has answered.
    fn ask_host_for_result(&mut self, id: AttemptId) {
        let Some(attempt) = self.state.attempts.get(&id) else {
            return;
        };
        let timeout_ms = self
            .state
            .model(&attempt.step)
            .map_or(LOOK_TIMEOUT_MS, |step| step.timeout_ms);
        let (step, host, kind) = (
            attempt.step.clone(),
            attempt.host.clone(),
            attempt.kind.clone(),
        );
        let known = self.known_on(&host, &kind);
        let order = Order {
            attempt: id,
            step,
            host,
            kind,
            guards: Vec::new(),
            known,
            timeout_ms,
        };
        self.effect(Effect::TakeUp(order));
    }

    /// Finds out whether an action has happened. If its host may have a saved result, that is asked first, before
    /// anything else is sent there. An action that the runbook calls idempotent runs again; any other waits for the
    /// engineer.
    fn find_out_result(&mut self, id: AttemptId) -> Result<(), Refusal> {
        let Some(attempt) = self.state.attempts.get(&id) else {
            return Ok(());
        };
        let rule = self.in_doubt_rule(&attempt.step);
        if rule.is_some() || attempt.kind.did_it_happen().is_some() {
            return self.check_if_it_happened(id);
        }
        if self.may_run_again(attempt) && self.state.is_kept(attempt) {
            self.check_if_host_answers(id, 0);
            return Ok(());
        }
        self.run_again_if_allowed(id)
    }

    fn may_run_again(&self, attempt: &Attempt) -> bool {
        attempt.undoes.is_some() || self.state.may_repeat(attempt)
    }

    fn run_again_if_allowed(&mut self, id: AttemptId) -> Result<(), Refusal> {
        let Some(attempt) = self.state.attempts.get(&id) else {
            return Ok(());
        };
        if self.may_run_again(attempt) {
            let how = "its result is unknown, and the runbook allows another run".to_owned();
            return self.had_not_happened(id, how);
        }
        Ok(())
    }

    pub(super) fn check_if_it_happened(&mut self, id: AttemptId) -> Result<(), Refusal> {
        let Some(attempt) = self.state.attempts.get(&id) else {
            return Err(Refusal::NoSuch(format!(
                "action {id} with an unknown result"
            )));
        };
        if attempt.doubt.is_none() {
            return Err(Refusal::NotYet("it is still running".to_owned()));
        }
        let ruled = if attempt.undoes.is_some() {
            None
        } else {
            self.in_doubt_rule(&attempt.step).map(|rule| rule.happened)
        };
        let Some(kind) = attempt
            .kind
            .did_it_happen()
            .filter(|_| ruled.is_none())
            .or(ruled)
        else {
            if attempt.asked {
                return Ok(());
            }
            if self.state.is_kept(attempt) {
                self.check_if_host_answers(id, 0);
                return self.doubt(
                    id,
                    "Firstlight is asking its host for the result".to_owned(),
                );
            }
            return Err(Refusal::NotYet(
                "only you can say whether it happened, with a reason".to_owned(),
            ));
        };
        self.check_unknown_result(id, Purpose::Happened { attempt: id }, kind, LOOK_AGAIN_MS)
    }

    fn check_unknown_result(
        &mut self,
        id: AttemptId,
        purpose: Purpose,
        kind: runbook::kind::Kind,
        after_ms: u64,
    ) -> Result<(), Refusal> {
        let Some(attempt) = self.state.attempts.get(&id) else {
            return Ok(());
        };
        let (host, step) = (attempt.host.clone(), attempt.step.clone());
        match self.rendered(&step, &host, &kind) {
            Ok(kind) => {
                let known = self.known_for(&kind);
                self.effect(Effect::Look(Look {
                    purpose,
                    host,
                    kind,
                    known,
                    after_ms,
                    timeout_ms: LOOK_TIMEOUT_MS,
                }));
                Ok(())
            }
            Err(refusal) => self.doubt(id, format!("cannot check: {refusal}")),
        }
    }

    fn in_doubt_rule(&self, step: &StepId) -> Option<runbook::model::InDoubt> {
        self.state
            .model(step)
            .and_then(|model| model.in_doubt.clone())
    }

    /// Checks the results of earlier steps again, if later ones rely on them.
    pub(super) fn look_back(&mut self) {
        let relied_on = self.state.gates_to_look_back_at();
        let gates: Vec<_> = relied_on
            .map(|(step, row, gate, _)| (step.id.clone(), row.host.clone(), gate))
            .collect();
        for (step, host, gate) in gates {
            self.look_back_at(&step, &host, gate, 0);
        }
    }

    fn look_back_at(&mut self, step: &StepId, host: &HostName, gate: usize, after_ms: u64) {
        let row = self
            .state
            .step(step)
            .and_then(|known| known.rows.iter().find(|row| &row.host == host));
        let Some(state) = row.and_then(|row| row.gates.get(gate)) else {
            return;
        };
        let kind = state.order.kind.clone();
        let (purpose, known) = (
            Purpose::StillSo {
                step: step.clone(),
                host: host.clone(),
                gate,
            },
            self.known_for(&kind),
        );
        let host = host.clone();
        self.effect(Effect::Look(Look {
            purpose,
            host,
            kind,
            known,
            after_ms,
            timeout_ms: LOOK_TIMEOUT_MS,
        }));
    }

    pub(super) fn check_all_gates(&mut self) {
        let rows: Vec<(StepId, HostName, usize)> = self
            .state
            .steps
            .iter()
            .flat_map(|step| step.rows.iter().map(move |row| (step, row)))
            .filter(|(_, row)| row.status.is_verifying())
            .flat_map(|(step, row)| {
                (0..row.gates.len()).map(move |gate| (step.id.clone(), row.host.clone(), gate))
            })
            .collect();
        for (step, host, gate) in rows {
            self.check_gate(&step, &host, gate, 0);
        }
    }

    /// Fills in the values of an action or a check that does not belong to the hosts of its step.
    pub(super) fn rendered(
        &self,
        step: &StepId,
        host: &HostName,
        kind: &runbook::kind::Kind,
    ) -> Result<runbook::kind::Kind, Refusal> {
        let rendered = Context::new(&self.state, host).kind(kind);
        rendered.map_err(super::cannot_render(format!(
            "{} in step {step}",
            kind.name()
        )))
    }
}
