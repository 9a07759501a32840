//! Checks that go on after their step: they stop a service that would do harm, or notice new facts.
//!
//! A watch writes no events until it fails, so a resume starts it again. It includes excluded hosts, because their services
//! still take part in the cluster.

use super::{DecideResult, DecisionDraft};
use crate::{
    CheckPurpose, Command, Effect, Event, Finding, RenderContext, Report, State,
    progress::outdated::OutdatedCause,
};
use runbook::{
    kind::catalog,
    model::{HostName, Step, StepId, Target, Watch, WatchReaction},
};

/// Time between two checks, in milliseconds.
const WATCH_EVERY_MS: u64 = 2_000;

impl State {
    /// The watch of a step, from its first end until the step that the watch names is over.
    pub(crate) fn open_watch<'a>(&self, model: &'a Step, host: &HostName) -> Option<&'a Watch> {
        let (watch, step) = (model.watch.as_ref()?, self.step(&model.id)?);
        let has_begun = step.is_done() || step.reopen_reason.is_some();
        let has_ended = match &watch.until {
            Some(until) => self.step(self.on_this_route(until))?.is_closed(),
            None => self.is_over(),
        };
        (has_begun
            && !has_ended
            && RenderContext::new(self, host).applies_if_known(watch.when.as_ref())?)
        .then_some(watch)
    }
}

impl DecisionDraft<'_> {
    /// Keeps one check under way for each open watch. Any command can open one, by making its `when` true.
    pub(super) fn continue_watches(&mut self, command: &Command) {
        let ends_watch_check = matches!(
            command,
            Command::Checked {
                purpose: CheckPurpose::Watch { .. },
                ..
            }
        );
        // Most checks find what they found before. Without an event, no watch opens.
        if self.events.is_empty() && !ends_watch_check {
            return;
        }
        let before = self.before;
        for (_, model) in before.steps_at(&before.session.rare.with_watch) {
            let Some(watch) = model
                .watch
                .as_ref()
                .filter(|watch| watch.then != Some(WatchReaction::Warn))
            else {
                continue;
            };
            let hosts = match (&model.on, self.state.step(&model.id)) {
                (_, None) => continue,
                (_, Some(step)) if step.started_at.is_none() && step.reopen_reason.is_none() => {
                    continue;
                }
                (Target::Group(group), _) => self.state.inventory().hosts_of(group),
                (_, Some(step)) => step.hosts_where(|_| true),
            };
            for host in hosts.into_iter().filter(|host| model.may_run_on(host)) {
                let purpose = CheckPurpose::Watch {
                    step: model.id.clone(),
                    host: host.clone(),
                };
                let has_ended =
                    matches!(command, Command::Checked { purpose: ended, .. } if *ended == purpose);
                if self.events.is_empty() && !has_ended
                    || self.state.open_watch(model, &host).is_none()
                {
                    continue;
                }
                let after_ms = match command {
                    _ if has_ended => WATCH_EVERY_MS,
                    Command::Resume { .. } => 0,
                    _ if self.before.open_watch(model, &host).is_none() => 0,
                    _ => continue,
                };
                if let Ok(kind) = self.render_kind(&model.id, &host, &watch.kind) {
                    let check = self.check_request(purpose, &host, kind, after_ms);
                    self.push_effect(Effect::Check(check));
                }
            }
        }
    }

    /// After a watch has stopped a service, the page must not go on showing results that are gone.
    pub(crate) fn recheck_after_watch(&mut self, host: &HostName) -> DecideResult {
        let watching = self.before.runbook().all_steps().find(|model| {
            self.state
                .open_watch(model, host)
                .is_some_and(|watch| watch.stops.is_some())
                && self.state.row(&model.id, host).is_some()
        });
        if let Some(model) = watching.filter(|_| {
            !(self.state.is_paused || self.state.runs_side_action())
                && self.state.rechecking.is_empty()
        }) {
            self.emit(Event::RecheckStarted {
                step: model.id.clone(),
                host: host.clone(),
            })?;
            self.recheck();
        }
        Ok(())
    }

    /// Does nothing if the session already knows that something has changed, or a person has accepted it.
    fn recheck_for_watch(&mut self, id: &StepId, host: &HostName) -> DecideResult {
        let (state, step) = (&self.state, self.step(id)?);
        let is_trusted = step.row(host).is_some_and(|row| {
            state.is_in_place(step, row)
                && row.gates.iter().all(|gate| gate.override_reason.is_none())
        });
        let is_quiet = state.attempts.is_empty()
            && state.rechecking.is_empty()
            && !(state.is_paused || state.runs_side_action())
            && state.current_position() > state.position(id);
        if is_trusted && is_quiet && state.is_relied_on(step) {
            self.emit(Event::RecheckStarted {
                step: id.clone(),
                host: host.clone(),
            })?;
            self.recheck();
        }
        Ok(())
    }

    pub(super) fn watch_checked(
        &mut self,
        step: &StepId,
        host: &HostName,
        report: &Report,
    ) -> DecideResult {
        let model = self.runbook_step(step)?;
        // A stop in the middle of a start could come too early, and would take the result from an action that examines
        // the service.
        let mut attempts = self.state.attempts.values();
        let is_starting = attempts.any(|attempt| {
            &attempt.host == host && attempt.doubt.is_none() && attempt.kind.starts_service()
        });
        let failed = self
            .state
            .open_watch(model, host)
            .filter(|_| report.finding == Finding::Fails);
        if failed.is_some_and(|watch| watch.then == Some(WatchReaction::Recheck)) {
            return self.recheck_for_watch(step, host);
        }
        match failed.map(|watch| watch.stops.as_deref()) {
            Some(None) => _ = self.redo_outdated(OutdatedCause::NewFacts(model, &report.seen))?,
            Some(Some(service)) if !is_starting && !self.state.runs_side_action_on(host) => {
                let text = format!(
                    "Firstlight began to stop the {service} on {host}, when it found: {}",
                    report.seen
                );
                // A check may go on failing while the service is down.
                let is_known = self.state.watch_stop(host, service).is_some()
                    && self.state.notes.iter().any(|note| note.text == text);
                self.emit_unless(
                    is_known,
                    Event::Noted {
                        text,
                        takes_over: false,
                        automatic: true,
                    },
                )?;
                let stop = (catalog().built_in.stop_service)(service.into());
                self.start_side_action_for(Some(step.clone()), host, stop)?;
            }
            _ => {}
        }

        Ok(())
    }
}
