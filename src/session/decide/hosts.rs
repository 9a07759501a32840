//! Commands about dead hosts: exclude them, include them again, mark them as repaired.

use super::{DecideResult, DecisionDraft, Refusal, not_yet, require_reason};
use crate::{Event, RecordedAnswer, progress::outdated::OutdatedCause};
use runbook::model::{Danger, HostName, InputKind, Step};

impl DecisionDraft<'_> {
    pub(super) fn exclude_host(&mut self, host: &HostName, reason: &str) -> DecideResult {
        self.state
            .why_cannot_exclude(host)
            .map_or(Ok(()), not_yet)?;
        require_reason(reason)?;
        let polled = self.state.silent_hosts();
        self.emit(Event::HostExcluded {
            host: host.clone(),
            reason: reason.to_owned(),
        })?;
        self.redo_outdated(OutdatedCause::Excluded(host))?;
        // Checks of a whole group may have other results without this host.
        self.check_all_gates();
        self.recheck();
        self.poll_excluded_host(host, 0, 0);
        self.poll_silent_hosts(&polled);
        self.continue_after_silence(host)
    }

    pub(super) fn include_host(&mut self, host: &HostName, reason: &str) -> DecideResult {
        self.state
            .why_cannot_include(host)
            .map_or(Ok(()), not_yet)?;
        require_reason(reason)?;
        self.redo_outdated(OutdatedCause::Included(host, reason))?;
        self.emit(Event::HostIncluded {
            host: host.clone(),
            reason: reason.to_owned(),
        })
    }

    /// Includes hosts that are back, if the answer to a question asks for that.
    pub(super) fn include_if_chosen(&mut self, model: &Step) -> DecideResult {
        let is_chosen = model.inputs.iter().any(|input| {
            let answer = self.state.answers.get(&input.id);
            matches!((&input.kind, answer), (InputKind::Choice(choices), Some(RecordedAnswer::Text(text)))
                if choices.iter().any(|choice| choice.takes_in && &choice.value == text))
        });
        if !is_chosen {
            return Ok(());
        }
        let returned = self
            .state
            .excluded_hosts
            .iter()
            .filter(|excluded| excluded.has_returned());
        let returned: Vec<HostName> = returned.map(|excluded| excluded.host.clone()).collect();
        returned
            .iter()
            .try_for_each(|host| self.include_host(host, "it answers again"))
    }

    pub(super) fn mark_repaired(&mut self, host: &HostName, how: &str) -> DecideResult {
        match self.state.exclusion(host) {
            None => return Err(Refusal::NoSuch(format!("excluded host {host}"))),
            Some(excluded) if excluded.repair_note.is_some() => {
                return not_yet(format!("{host} is already repaired"));
            }
            Some(_) => {}
        }
        require_reason(how)?;
        let service_runs = self
            .state
            .running_excluded_host()
            .is_some_and(|excluded| &excluded.host == host);
        // Before the first destructive step, the host does not need any repair.
        let has_destroyed = self
            .state
            .changing_steps_by_host()
            .iter()
            .any(|(model, _)| model.danger >= Danger::Destroys);
        if service_runs && !self.state.is_over() && !has_destroyed {
            let why = "its service runs with data that nobody has checked: stop it first, or abort so that another session checks it";
            return not_yet(format!("{host}: {why}"));
        }
        self.emit(Event::HostRepaired {
            host: host.clone(),
            how: how.to_owned(),
        })
    }
}
