//! Outputs that no step has found, because a person did that step by hand, skipped it, or overrode its check. If a later
//! step cannot run without such a value, a person can enter it.

use std::sync::Arc;

use crate::{
    Event, GateOverride, RenderContext, Stamp, State, StepRow, StepStatus,
    decide::{DecideResult, DecisionDraft, Refusal, not_yet},
    progress::outdated::OutdatedCause,
};
use runbook::{
    kind::Kind,
    model::{HostName, LOCAL, Step, StepId, Target},
    template::{self, PlaceholderName, RenderError},
};

/// Longest value in bytes, which is that of the longest path.
const VALUE_BYTES_MAX: usize = 4_096;

/// A value that the current step needs, and that no step has found.
#[derive(Debug, Clone, PartialEq)]
pub struct MissingValue {
    /// Its name in the runbook, such as `outputs.leader.name`.
    pub name: String,
    /// The host whose value it is, or `local` if all hosts use the same one.
    pub host: HostName,
    /// The title of the step that should have found it.
    pub source: String,
    /// What a person has entered so far.
    pub entered: Option<String>,
}

impl MissingValue {
    /// Names the value for people.
    pub fn describe(&self) -> String {
        let member = self.name.trim_start_matches("outputs.");
        let on = match self.host.as_str() {
            LOCAL => String::new(),
            host => format!(" on {host}"),
        };
        format!("`{member}`{on}, which “{}” did not find", self.source)
    }
}

impl State {
    /// The values without which a step cannot continue. Those that a person has entered come last, to correct them.
    pub fn missing_values(&self, id: &StepId) -> Vec<MissingValue> {
        let (Some(step), Some(model)) = (self.step(id), self.runbook_step(id)) else {
            return Vec::new();
        };
        let local = HostName::from(LOCAL);
        let mut needed: Vec<(PlaceholderName, &HostName)> = Vec::new();
        let stopped = step.rows.iter().filter(|row| row.status.is_stopped());
        let can_move = step.status == StepStatus::Ready
            || step.status == StepStatus::Active && !step.has_acted();
        let host = match &model.on {
            Target::Host(text) => Some(text),
            _ => self.open_last(model).map(|(_, last)| last),
        };
        if let Some(text) = host.filter(|_| can_move) {
            let names = template::names(text.as_str()).unwrap_or_default();
            needed.extend(names.into_iter().map(|name| (name, &local)));
        }
        for row in stopped.filter(|_| step.status == StepStatus::Active) {
            let names = self.next_kinds(model, row).into_iter().flat_map(names_in);
            needed.extend(
                names
                    .chain(self.undecided_by(model, row))
                    .map(|name| (name, &row.host)),
            );
        }
        let mut missing = Vec::new();
        for (name, host) in needed {
            let value = self.missing_value(id, &name, host);
            missing.extend(value.filter(|value| !missing.contains(value)));
        }
        missing.sort_by_key(|value| value.entered.is_some());
        missing
    }

    /// The name without which it is unknown whether a row needs its next action.
    fn undecided_by(&self, model: &Step, row: &StepRow) -> Option<PlaceholderName> {
        let when = model.actions.get(row.next_action)?.when.as_ref()?;
        let RenderError::NoValue { name, .. } =
            RenderContext::new(self, &row.host).evaluate(when).err()?
        else {
            return None;
        };
        template::names(&format!("{{{{{name}}}}}")).ok()?.pop()
    }

    /// The action that a row runs next, with its guards, or else its gates.
    fn next_kinds<'a>(&self, model: &'a Step, row: &StepRow) -> Vec<&'a Kind> {
        let context = RenderContext::new(self, &row.host);
        match model.actions.get(row.next_action) {
            Some(action) if action.kind.is_read_only() => vec![&action.kind],
            Some(action) => [&action.kind].into_iter().chain(model.guards()).collect(),
            None => {
                let gates = model.gates.iter();
                let needed =
                    gates.filter(|gate| context.applies_if_known(gate.when.as_ref()) == Some(true));
                needed.map(|gate| &gate.kind).collect()
            }
        }
    }

    fn missing_value(
        &self,
        step: &StepId,
        name: &PlaceholderName,
        host: &HostName,
    ) -> Option<MissingValue> {
        let parts = name.parts();
        let ["outputs", register, rest @ ..] = parts.as_slice() else {
            return None;
        };
        let context = RenderContext::new(self, host);
        context.found_output(register, rest).err()?;
        let earlier = self.runbook().all_steps().take(self.position(step)? + 1);
        let source = earlier
            .filter(|model| model.has_register(register))
            .last()?;
        let key = context.entered_key(register, rest);
        Some(MissingValue {
            entered: self.entered_values.get(&key).cloned(),
            source: source.title.clone(),
            name: key.0,
            host: key.1,
        })
    }

    pub(crate) fn value_entered(&mut self, event: &Event, at: Stamp) {
        let Event::ValueEntered {
            step,
            host,
            name,
            value,
        } = event
        else {
            return;
        };
        Arc::make_mut(&mut self.entered_values).insert((name.clone(), host.clone()), value.clone());
        self.overrides.push(GateOverride {
            at,
            step: step.clone(),
            host: host.clone(),
            description: format!("the value of `{name}`"),
            message: "no value".to_owned(),
            has_failed: false,
            reason: format!("entered by hand as {value}"),
        });
    }

    /// A step that starts again finds its values anew.
    pub(crate) fn forget_entered_values(&mut self, id: &StepId) {
        let runbook = self.session.runbook.clone();
        if !self.entered_values.is_empty()
            && let Some(model) = runbook.step(id)
        {
            Arc::make_mut(&mut self.entered_values).retain(|(name, _), _| {
                !name
                    .split('.')
                    .nth(1)
                    .is_some_and(|register| model.has_register(register))
            });
        }
    }
}

pub(super) fn names_in(kind: &Kind) -> Vec<PlaceholderName> {
    let mut names = Vec::new();
    kind.clone()
        .visit_texts(&mut |slot| names.extend(template::names(slot.as_str()).unwrap_or_default()));
    names
}

impl DecisionDraft<'_> {
    pub(crate) fn enter_value(
        &mut self,
        id: &StepId,
        host: &HostName,
        name: &str,
        value: &str,
    ) -> DecideResult {
        let missing = self.state.missing_values(id);
        if !missing
            .iter()
            .any(|missing| missing.name == name && &missing.host == host)
        {
            return not_yet(format!("this step does not lack `{name}`"));
        }
        let value = value.trim();
        if value.is_empty() || value.len() > VALUE_BYTES_MAX || value.contains(char::is_control) {
            return Err(Refusal::BadAnswer {
                input: name.to_owned(),
                why: "enter one line of text".to_owned(),
            });
        }
        self.emit(Event::ValueEntered {
            step: id.clone(),
            host: host.clone(),
            name: name.to_owned(),
            value: value.to_owned(),
        })?;
        let missing = self.state.missing_values(id);
        if missing.iter().any(|missing| missing.entered.is_none()) {
            return Ok(());
        }
        // Refuses a host that is not in the inventory, or is excluded.
        self.pending_hosts(self.runbook_step(id)?)?;
        // Before a change, the person first sees the commands with this value, and then runs the step again.
        if self.redo_outdated(OutdatedCause::NewTargets)? || self.runbook_step(id)?.has_changes() {
            return Ok(());
        }
        for host in self.step(id)?.hosts_where(|row| row.status.is_stopped()) {
            match self.retry(id, &host) {
                // Something else blocks this host; its status says so.
                Ok(()) | Err(Refusal::NotYet(_) | Refusal::Render { .. }) => {}
                Err(refusal) => return Err(refusal),
            }
        }
        Ok(())
    }
}
