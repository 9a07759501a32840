//! Keeps checking excluded hosts that may come back. A service that runs there again works with the other hosts,
//! although nobody has judged its data.

use super::{
    CheckRequest, EarlierOutputs, Effect, Event, Finding, LeftOut, Purpose, Report, State,
    decide::{Decided, Draft},
};
use runbook::{
    describe::HostLookup,
    kind::{Role, catalog},
    model::{Danger, HostName, Step, StepId},
};

/// The time between two checks of an excluded host.
const AGAIN_MS: u64 = 10_000;
/// The number of checks in a row that must find no service. A service that crashes and restarts is absent for moments.
const STOPPED_AFTER: u8 = 3;
/// The longest time for one check.
const TIMEOUT_MS: u64 = 8_000;

impl LeftOut {
    /// Returns whether its service runs, as the last check found: it does not (`Holds`), it does (`Fails`), or the
    /// host does not answer (`Unknown`).
    pub fn is_back(&self) -> Finding {
        self.back
            .as_ref()
            .map_or(Finding::Unknown, |(finding, _)| *finding)
    }

    /// True if the host answers, and nobody has confirmed its repair yet.
    pub fn answers_again(&self) -> bool {
        self.seen_to.is_none() && self.is_back() != Finding::Unknown
    }
}

impl State {
    /// Returns an excluded host whose service runs again, if nobody has confirmed its repair yet. It only matters once
    /// the session has changed something: until then, the service does the same as the others.
    pub fn runs_again(&self) -> Option<&LeftOut> {
        let mut running = self
            .left_out
            .iter()
            .filter(|excluded| excluded.seen_to.is_none() && excluded.is_back() == Finding::Fails);
        running.next().filter(|_| self.has_changed_anything())
    }

    /// Warns of an excluded host whose service runs again, and says what to do.
    pub fn says_who_runs_again(&self) -> Option<String> {
        let excluded = self.runs_again()?;
        let (host, message) = (
            &excluded.host,
            excluded
                .back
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
        let may_abort = self.ending().is_none() && self.past_return().is_none();
        let abort = if may_abort {
            "If it may have the good log, press A to abort: another session reads it. Else stop"
        } else {
            "Stop"
        };
        Some(format!(
            "{host} IS BACK: it was excluded, and its service runs again ({message}). {abort} it now, and the session continues within \
             half a minute: {stop_command}"
        ))
    }

    /// Warns of excluded hosts that have not come back, before a step destroys data. Only the engineer knows
    /// whether one of them has the only good copy. After a change that cannot be undone, the warning comes too late.
    pub fn says_who_is_away(&self, model: &Step) -> Option<String> {
        let away = self
            .left_out
            .iter()
            .filter(|excluded| excluded.seen_to.is_none() && !excluded.answers_again());
        let away: Vec<&str> = away.map(|excluded| excluded.host.as_str()).collect();
        let warns =
            model.danger >= Danger::Destroys && !away.is_empty() && self.past_return().is_none();
        let (verb, pronoun) = if away.len() == 1 {
            ("IS", "it")
        } else {
            ("ARE", "them")
        };
        warns.then(|| {
            format!(
                "{} {verb} EXCLUDED and not back, and may have the only good copy. To recover with {pronoun}, press A to \
                 abort, and start again when you have {pronoun} back.",
                away.join(" and ")
            )
        })
    }

    /// True if a step waits until the service on a returned host is stopped. Steps that undo changes wait only if they
    /// start the service, or if their safety check wants it stopped everywhere.
    pub(super) fn waits_for_returned_host(&self, id: &StepId) -> bool {
        let Some((phase, model)) = self.step_model(id).filter(|_| self.runs_again().is_some())
        else {
            return false;
        };
        let only_asks = model.actions.is_empty() && model.gates.is_empty();
        !(phase.serves || only_asks)
            && (!phase.always || model.starts_service() || wants_all_stopped(model))
    }

    pub(super) fn main_service(&self) -> Option<&str> {
        self.runbook().needs.services.first().map(String::as_str)
    }
}

fn wants_all_stopped(model: &Step) -> bool {
    model
        .guard
        .iter()
        .any(|check| check.role() == Some(Role::ExpectsAllStopped))
}

impl Draft<'_> {
    pub(super) fn watch_excluded_hosts(&mut self) {
        let hosts: Vec<HostName> = self
            .state
            .left_out
            .iter()
            .map(|excluded| excluded.host.clone())
            .collect();
        hosts.iter().for_each(|host| self.check_if_back(host, 0, 0));
    }

    pub(super) fn check_if_back(&mut self, host: &HostName, absent_count: u8, after_ms: u64) {
        if self
            .state
            .is_left_out(host)
            .is_none_or(|excluded| excluded.seen_to.is_some())
        {
            return;
        }
        let kind = match self.state.main_service() {
            Some(service) => (catalog().has_no_process)(service.into()),
            None => (catalog().host_answers)(),
        };
        self.effect(Effect::Check(CheckRequest {
            purpose: Purpose::Back {
                host: host.clone(),
                missed: absent_count,
            },
            host: host.clone(),
            kind,
            known: EarlierOutputs::new(),
            after_ms,
            timeout_ms: TIMEOUT_MS,
        }));
    }

    pub(super) fn back_checked(
        &mut self,
        host: &HostName,
        absent_count: u8,
        report: &Report,
    ) -> Decided {
        let Some(excluded) = self
            .state
            .is_left_out(host)
            .filter(|excluded| excluded.seen_to.is_none())
        else {
            return Ok(());
        };
        let absent_count = if report.finding == Finding::Holds {
            absent_count.saturating_add(1)
        } else {
            0
        };
        let may_restart =
            excluded.is_back() == Finding::Fails && (1..STOPPED_AFTER).contains(&absent_count);
        if excluded.is_back() != report.finding && !may_restart {
            let (finding, message) = (report.finding, report.seen.clone());
            self.emit(Event::HostBack {
                host: host.clone(),
                finding,
                seen: message,
            })?;
        }
        self.check_if_back(
            host,
            absent_count,
            AGAIN_MS / u64::from(self.state.inventory().pace()),
        );
        Ok(())
    }
}
