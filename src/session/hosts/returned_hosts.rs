//! Keeps checking excluded hosts that may come back. A service that runs there again works with the other hosts,
//! although nobody has judged its data.

use crate::{
    CheckPurpose, CheckRequest, EarlierOutputs, Effect, Event, Exclusion, Finding, Report, State,
    decide::{DecideResult, DecisionDraft},
};
use runbook::{
    describe::HostLookup,
    kind::{Role, catalog},
    model::{Danger, HostName, Step, StepId},
};

/// The time between two checks of an excluded host.
const POLL_INTERVAL_MS: u64 = 10_000;
/// The number of checks in a row that must find no service. A service that crashes and restarts is absent for moments.
const ABSENT_CHECKS_MIN: u8 = 3;
/// The longest time for one check.
const TIMEOUT_MS: u64 = 8_000;

impl Exclusion {
    /// Returns whether its service runs, as the last check found: it does not (`Holds`), it does (`Fails`), or the
    /// host does not answer (`Unknown`).
    pub fn last_finding(&self) -> Finding {
        self.last_check
            .as_ref()
            .map_or(Finding::Unknown, |(finding, _)| *finding)
    }

    /// True if the host answers again, and nobody has confirmed its repair yet. For a host that has never left, only a
    /// running service is news.
    pub fn has_returned(&self) -> bool {
        self.repair_note.is_none()
            && match self.last_finding() {
                Finding::Holds => !self.has_stayed,
                Finding::Fails => !self.still_runs(),
                Finding::Unknown => false,
            }
    }

    /// True if the host has never left, and its service has run ever since it was excluded.
    pub fn still_runs(&self) -> bool {
        self.has_stayed && !self.was_stopped && self.last_finding() == Finding::Fails
    }

    /// Says that the host has returned, and what the last check found there. If the runbook has no
    /// service, that check only asks whether the host answers.
    pub fn describe_return(&self, main_service: Option<&str>) -> Option<String> {
        let service = match main_service {
            None => "",
            Some(_) if self.last_finding() == Finding::Holds => ", and its service is stopped",
            Some(_) => ", and its service RUNS",
        };
        self.has_returned()
            .then(|| format!("{} is back{service}", self.host))
    }
}

impl State {
    /// Returns an excluded host whose service runs again, if nobody has confirmed its repair yet. It only matters once
    /// the session has changed something: until then, the service does the same as the others.
    pub fn running_excluded_host(&self) -> Option<&Exclusion> {
        let mut running = self.excluded_hosts.iter().filter(|excluded| {
            excluded.repair_note.is_none() && excluded.last_finding() == Finding::Fails
        });
        running.next().filter(|_| self.has_changed_anything())
    }

    /// Warns of an excluded host whose service runs again, and says what to do.
    pub fn returned_host_warning(&self) -> Option<String> {
        let excluded = self.running_excluded_host()?;
        let (host, message) = (
            &excluded.host,
            excluded
                .last_check
                .as_ref()
                .map_or("", |(_, message)| message.as_str()),
        );
        let stop_command = self
            .main_service()
            .and_then(|name| self.inventory().services.get(name))
            .map(|service| {
                HostLookup {
                    inventory: self.inventory(),
                    host: Some(host),
                }
                .command_line(&service.stop)
            });
        let stop_command = stop_command.unwrap_or_default();
        // Do not offer an abort during an abort: the engineer already knows, and another session can read the log. Do
        // not offer one after a change that cannot be undone either, because it would lead to the same question.
        let may_abort = self.may_have_best_data(host)
            && self.end_reason().is_none()
            && self.passed_point_of_no_return().is_none();
        let abort = if may_abort {
            "If it may have the good log, abort: another session reads it. Else stop"
        } else {
            "Stop"
        };
        let runs = if excluded.still_runs() {
            "is excluded, and its service still runs"
        } else {
            "is back: it was excluded, and its service runs again"
        };
        Some(format!(
            "{host} {runs} ({message}). {abort} it now, and the session continues within \
             half a minute: {stop_command}"
        ))
    }

    /// Warns of excluded hosts that have not come back, before a step destroys data. Only the engineer knows
    /// whether one of them has the only good copy. After a change that cannot be undone, the warning comes too late.
    pub fn absent_hosts_warning(&self, model: &Step) -> Option<String> {
        let away = self.excluded_hosts.iter().filter(|excluded| {
            excluded.repair_note.is_none()
                && !(excluded.has_returned() || excluded.has_stayed)
                && self.may_have_best_data(&excluded.host)
        });
        let away: Vec<&str> = away.map(|excluded| excluded.host.as_str()).collect();
        let warns = model.danger >= Danger::Destroys
            && !away.is_empty()
            && self.passed_point_of_no_return().is_none();
        let (verb, pronoun) = if away.len() == 1 {
            ("is", "it")
        } else {
            ("are", "them")
        };
        warns.then(|| {
            format!(
                "{} {verb} excluded, and may have the only good copy. To wait for {pronoun}, abort.",
                away.join(" and ")
            )
        })
    }

    /// True if a step waits until the service on a returned host is stopped. Steps that undo changes wait only if they
    /// start the service, or if their safety check wants it stopped everywhere.
    pub(crate) fn waits_for_returned_host(&self, id: &StepId) -> bool {
        let Some((phase, model)) = self
            .phase_and_step(id)
            .filter(|_| self.running_excluded_host().is_some())
        else {
            return false;
        };
        let only_asks = model.actions.is_empty() && model.gates.is_empty();
        !(phase.serves || only_asks)
            && (!phase.always || model.starts_service() || requires_all_stopped(model))
    }

    pub fn main_service(&self) -> Option<&str> {
        self.runbook().needs.services.first().map(String::as_str)
    }
}

fn requires_all_stopped(model: &Step) -> bool {
    model
        .guards()
        .any(|check| check.role() == Some(Role::ExpectsAllStopped))
}

impl DecisionDraft<'_> {
    pub(crate) fn poll_excluded_hosts(&mut self) {
        let hosts: Vec<HostName> = self
            .state
            .excluded_hosts
            .iter()
            .map(|excluded| excluded.host.clone())
            .collect();
        hosts
            .iter()
            .for_each(|host| self.poll_excluded_host(host, 0, 0));
    }

    pub(crate) fn poll_excluded_host(&mut self, host: &HostName, absent_count: u8, after_ms: u64) {
        if self
            .state
            .exclusion(host)
            .is_none_or(|excluded| excluded.repair_note.is_some())
        {
            return;
        }
        // A host that only the undo has left behind may keep its service running.
        if !self.state.has_quorum_rule(host) {
            return;
        }
        let kind = match self.state.main_service() {
            Some(service) => (catalog().built_in.has_no_process)(service.into()),
            None => (catalog().built_in.host_answers)(),
        };
        self.push_effect(Effect::Check(CheckRequest {
            purpose: CheckPurpose::HostReturned {
                host: host.clone(),
                absent_count,
            },
            host: host.clone(),
            kind,
            earlier_outputs: EarlierOutputs::new(),
            delay_ms: after_ms,
            timeout_ms: TIMEOUT_MS,
        }));
    }

    pub(crate) fn excluded_host_checked(
        &mut self,
        host: &HostName,
        absent_count: u8,
        report: &Report,
    ) -> DecideResult {
        let Some(excluded) = self
            .state
            .exclusion(host)
            .filter(|excluded| excluded.repair_note.is_none())
        else {
            return Ok(());
        };
        let absent_count = if report.finding == Finding::Holds {
            absent_count.saturating_add(1)
        } else {
            0
        };
        let may_restart = excluded.last_finding() == Finding::Fails
            && (1..ABSENT_CHECKS_MIN).contains(&absent_count);
        if excluded.last_finding() != report.finding && !may_restart {
            let (finding, message) = (report.finding, report.seen.clone());
            self.emit(Event::ExcludedHostObserved {
                host: host.clone(),
                finding,
                seen: message,
            })?;
        }
        self.poll_excluded_host(
            host,
            absent_count,
            POLL_INTERVAL_MS / u64::from(self.state.inventory().speedup()),
        );
        Ok(())
    }
}
