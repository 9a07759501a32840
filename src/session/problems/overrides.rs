//! Gates that a person overrides. A gate that fails has its own phrase, and later destructive steps repeat it.

use crate::{
    Cause, Event, Finding, GateOverride, GateState, State,
    changes::irreversible::on_hosts,
    decide::{DecideResult, DecisionDraft, Refusal, no_such_row, not_yet, require_reason},
    problems::problem::on,
    row_gates,
};
use runbook::model::{Confirm, Danger, HostName, Step, StepId};

impl GateState {
    /// The result of its newest check.
    pub fn finding(&self) -> Option<Finding> {
        self.observation.as_ref().map(|seen| seen.finding)
    }

    /// Why its newest check has not passed, if that is known.
    pub fn cause(&self) -> Option<&Cause> {
        self.observation.as_ref()?.cause.as_ref()
    }
}

impl GateOverride {
    /// The check, its result, and the reason, in one line.
    pub fn describe(&self) -> String {
        format!(
            "{}{}: {} (reason: {})",
            self.description,
            on(&self.host),
            self.message,
            self.reason
        )
    }
}

impl State {
    /// The phrase that overrides a gate as it is now. A phrase for an unknown result does not count once it fails.
    pub fn override_phrase(&self, step: &StepId, host: &HostName, gate: usize) -> String {
        match self
            .gate(step, host, gate)
            .and_then(|(_, gate)| gate.finding())
        {
            Some(Finding::Fails) => {
                format!("override a failed check on {}", self.inventory().cluster)
            }
            _ => self.waiver_phrase(),
        }
    }

    pub fn failed_overrides(&self) -> impl Iterator<Item = &GateOverride> {
        self.overrides.iter().filter(|entry| entry.has_failed)
    }

    /// Repeats the failed gates that were overridden, if this step destroys something or needs a phrase.
    pub fn overrides_warning(&self, model: &Step) -> Option<String> {
        let is_serious =
            model.danger >= Danger::Destroys || matches!(model.confirm, Confirm::Phrase(_));
        // One check on several hosts is one entry.
        let mut checks: Vec<(&GateOverride, Vec<HostName>)> = Vec::new();
        for entry in self.failed_overrides().filter(|_| is_serious) {
            let mut known = checks.iter_mut();
            match known.find(|(other, _)| other.description == entry.description) {
                Some((_, hosts)) => hosts.push(entry.host.clone()),
                None => checks.push((entry, vec![entry.host.clone()])),
            }
        }
        let checks = checks.iter().map(|(entry, hosts)| {
            let (check, reason) = (&entry.description, &entry.reason);
            format!("“{check}”{} ({reason})", on_hosts(hosts))
        });
        let checks: Vec<String> = checks.collect();
        (!checks.is_empty()).then(|| format!("FAILED and overridden: {}.", checks.join("; ")))
    }
}

impl DecisionDraft<'_> {
    pub(crate) fn override_gate(
        &mut self,
        id: &StepId,
        host: &HostName,
        gate: usize,
        typed: &str,
        reason: &str,
    ) -> DecideResult {
        let model = self.runbook_step(id)?;
        let row = self.step(id)?.row(host);
        let row = row.ok_or_else(|| no_such_row(id, host))?;
        if !row.status.is_verifying() {
            return not_yet(format!("the checks of {host} have not started yet"));
        }
        let views = row_gates(model, row, self.now).into_iter();
        let Some(((view, gate_state), written)) = views.zip(&row.gates).zip(&model.gates).nth(gate)
        else {
            return Err(Refusal::NoSuch(format!("check {gate} in step {id}")));
        };
        if view.has_passed {
            return not_yet("that check has passed");
        }
        if !written.allows_override() && gate_state.finding() != Some(Finding::Unknown) {
            return not_yet(
                "the runbook allows no override of this check: remove the cause, or abort",
            );
        }
        require_reason(reason)?;
        let phrase = self.state.override_phrase(id, host, gate);
        if !text::phrase::is_same(typed, &phrase) {
            return Err(Refusal::WrongPhrase { phrase });
        }
        self.emit(Event::Overridden {
            step: id.clone(),
            host: host.clone(),
            gate,
            reason: reason.to_owned(),
            seen: view.reason,
        })
    }
}
