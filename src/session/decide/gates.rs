//! The gates of a row: starts them, records their results, and completes the row.

use serde_json::Value;

use super::{DecideResult, DecisionDraft, Refusal, cannot_render};
use crate::{
    CheckPurpose, Effect, Event, Finding, GateEvidence, Need, RenderContext, RenderedGate, Report,
    RowStatus, gate_view, progress::resting_gates,
};
use runbook::model::{Gate, HostName, Step, StepId};

/// The longest description of a check without a text in the runbook.
const DESCRIPTION_CHARS_MAX: usize = 120;
/// Most gates pass within this time, in milliseconds, and need no explanation.
const EXPLAIN_AFTER_MS: u64 = 1_000;

impl DecisionDraft<'_> {
    pub(super) fn begin_gates(
        &mut self,
        id: &StepId,
        model: &Step,
        host: &HostName,
    ) -> DecideResult {
        let gates = match self.state.look(id) {
            Some(look) => (self
                .state
                .gates_of_look(look, host)
                .into_iter()
                .zip(&model.gates))
            .map(|(passed, gate)| {
                passed.cloned().unwrap_or_else(|| RenderedGate {
                    kind: gate.kind.clone(),
                    say: gate.kind.describe(),
                    not_needed: Some("it is for other hosts".to_owned()),
                })
            })
            .collect(),
            None => (model.gates.iter())
                .map(|gate| self.render_gate(id, host, gate))
                .collect::<Result<_, _>>()?,
        };
        let undo = self.render_undo_actions(id, model, host)?;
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

    fn render_gate(
        &self,
        id: &StepId,
        host: &HostName,
        gate: &Gate,
    ) -> Result<RenderedGate, Refusal> {
        let context = RenderContext::new(&self.state, host);
        let mut not_needed = match context.need(gate.when.as_ref()) {
            Need::Yes => None,
            Need::No(why) => Some(why),
            Need::Expected(why) | Need::Perhaps(why) | Need::Undecidable(why) => {
                return Err(cannot_render("whether a check is needed")(why));
            }
        };
        let by_hand = self
            .state
            .row(id, host)
            .is_some_and(|row| row.by_hand.is_some());
        let mut kind = gate.kind.clone();
        if not_needed.is_none() {
            match self.render_kind(id, host, &kind) {
                Ok(rendered) => kind = rendered,
                // The step was done by hand, so the output of its action will never be known.
                Err(Refusal::Render { why, .. }) if by_hand => {
                    not_needed = Some(format!(
                        "the step was done by hand, so this cannot be checked ({why})"
                    ));
                }
                Err(refusal) => return Err(refusal),
            }
        }
        let description = match &gate.say {
            Some(description) => context.display(description),
            None => kind
                .describe()
                .chars()
                .take(DESCRIPTION_CHARS_MAX)
                .collect(),
        };
        Ok(RenderedGate {
            kind,
            say: description,
            not_needed,
        })
    }

    /// Requests the check of a gate, unless its row is no longer verifying or the gate is not required.
    pub(super) fn check_gate(&mut self, id: &StepId, host: &HostName, gate: usize, after_ms: u64) {
        let Some((row, gate_state)) = self.state.gate(id, host, gate) else {
            return;
        };
        if !gate_state.is_required() || !row.status.is_verifying() {
            return;
        }
        let purpose = CheckPurpose::Gate {
            step: id.clone(),
            host: host.clone(),
            gate,
            epoch: row.epoch,
        };
        let mut check =
            self.check_request(purpose, host, gate_state.rendered.kind.clone(), after_ms);
        // Some checks take long, such as the digest of a large file, so the runbook can allow more time.
        if let Some(gate) = self.state.runbook_gate(id, gate) {
            check.timeout_ms = check.timeout_ms.max(gate.within_ms);
        }
        if let RowStatus::Verifying { since } = row.status
            && self.now.since(since) >= EXPLAIN_AFTER_MS
        {
            self.add_explain(id, host, &mut check.earlier_outputs);
        }
        self.push_effect(Effect::Check(check));
    }

    /// Completes a row if all its gates have passed. A step that only reports the state of the cluster is also complete
    /// if a check has failed for its full time, or if waiting is pointless.
    pub(super) fn complete_row_if_passed(&mut self, id: &StepId, host: &HostName) -> DecideResult {
        let (phase, model) = self.phase_and_step(id)?;
        let Some(step) = self.state.step(id) else {
            return Ok(());
        };
        let Some(row) = step.row(host) else {
            return Ok(());
        };
        let RowStatus::Verifying { since } = row.status else {
            return Ok(());
        };
        // After a resume, the last check could otherwise end the session with results from before the interruption.
        let awaits_rechecks = phase.serves && !self.state.rechecking.is_empty();
        if awaits_rechecks
            || self.state.waits_for_returned_host(id)
            || !resting_gates::overslept(model, row).is_empty()
        {
            return Ok(());
        }
        let is_waiting_useless = phase.serves && self.state.is_waiting_useless(step);
        let was_rechecked = is_waiting_useless
            || phase.serves
                && self.state.first_invalidated_step().is_none()
                && (row.rechecked_at.is_some() || !self.state.relies_on_any_gate());
        let mut evidence = Vec::new();
        for (gate, gate_state) in model.gates.iter().zip(&row.gates) {
            let view = gate_view(gate, gate_state, since, self.now);
            // A passed check may have to stay stable for some time.
            let fails = gate_state
                .observation
                .as_ref()
                .is_some_and(|seen| seen.finding != Finding::Holds);
            let is_final_result = phase.serves
                && gate_state.observation.is_some()
                && (view.overdue && !view.may_pass_soon || is_waiting_useless && fails)
                && was_rechecked;
            if !view.has_passed && !is_final_result {
                return Ok(());
            }
            let at_utc_ms = gate_state
                .observation
                .as_ref()
                .map_or(0, |seen| seen.checked_at.utc_ms);
            evidence.push(GateEvidence {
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

    pub(super) fn gate_checked(
        &mut self,
        step: &StepId,
        host: &HostName,
        gate: usize,
        epoch: u32,
        report: &Report,
    ) -> DecideResult {
        let Some((row, gate_state)) = self.state.gate(step, host, gate) else {
            return Ok(());
        };
        if row.epoch != epoch || !row.status.is_verifying() {
            return Ok(());
        }
        let register = self.state.gate_register(step, gate);
        // Only outputs that the runbook uses are kept, so that the journal stays small.
        let outputs = match register {
            Some(_) if report.finding == Finding::Holds => report.outputs.clone(),
            Some(_) | None => Value::Null,
        };
        let stored_outputs =
            register.and_then(|register| self.state.outputs.get(register)?.get(host));
        let unchanged = gate_state
            .observation
            .as_ref()
            .is_some_and(|seen| (seen.finding, &seen.cause) == (report.finding, &report.cause));
        if unchanged && (outputs.is_null() || stored_outputs == Some(&outputs)) {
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
                cause: report.cause.clone(),
                outputs,
            })?;
        }
        let (model, row) = (self.runbook_step(step)?, self.state.row(step, host));
        let interval_ms = row
            .and_then(|row| resting_gates::interval_ms(model, row, gate))
            .unwrap_or(1_000);
        if !unchanged && report.finding == Finding::Holds {
            for other in row.map_or_default(|row| resting_gates::overslept(model, row)) {
                self.check_gate(step, host, other, 0);
            }
        }
        if self.state.is_current(step) {
            self.recheck_if_overdue(step, host, gate)?;
            self.complete_row_if_passed(step, host)?;
        }
        self.check_gate(step, host, gate, interval_ms);
        Ok(())
    }
}
