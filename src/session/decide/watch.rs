//! Checks that go on after their step: they stop a service that would do harm, or notice new facts.
//!
//! A watch writes no events until it fails, so a resume starts it again. It includes excluded hosts, because their services
//! still take part in the cluster.

use super::{DecideResult, DecisionDraft};
use crate::{
    CheckPurpose, Effect, Event, Finding, RenderContext, Report, State, outdated::OutdatedCause,
};
use runbook::{
    kind::catalog,
    model::{HostName, Step, StepId, Target, Watch},
};

/// Time between two checks, in milliseconds.
const WATCH_EVERY_MS: u64 = 2_000;

impl State {
    /// The watch of a step, from its first end until the step that the watch names is over.
    pub(crate) fn open_watch<'a>(&self, model: &'a Step) -> Option<&'a Watch> {
        let (watch, step) = (model.watch.as_ref()?, self.step(&model.id)?);
        let has_begun = step.is_done() || step.reopen_reason.is_some();
        (has_begun
            && !self.step(&watch.until)?.is_closed()
            && RenderContext::local(self).applies_if_known(watch.when.as_ref())?)
        .then_some(watch)
    }
}

impl DecisionDraft<'_> {
    pub(super) fn resume_watches(&mut self) {
        for model in self.before.runbook().all_steps() {
            self.start_watch(model);
        }
    }

    pub(super) fn start_watch(&mut self, model: &Step) {
        let hosts = match (&model.watch, &model.on, self.state.step(&model.id)) {
            (Some(_), Target::Group(group), _) => self.state.inventory().hosts_of(group),
            (Some(_), _, Some(step)) => step.hosts_where(|_| true),
            _ => return,
        };
        for host in hosts {
            self.request_watch(model, &host, 0);
        }
    }

    fn request_watch(&mut self, model: &Step, host: &HostName, after_ms: u64) {
        if let Some(watch) = self.state.open_watch(model)
            && let Ok(kind) = self.render_kind(&model.id, host, &watch.kind)
        {
            let purpose = CheckPurpose::Watch {
                step: model.id.clone(),
                host: host.clone(),
            };
            let check = self.check_request(purpose, host, kind, after_ms);
            self.push_effect(Effect::Check(check));
        }
    }

    /// After a watch has stopped a service, the page must not go on showing results that are gone.
    pub(crate) fn recheck_after_watch(&mut self, host: &HostName) -> DecideResult {
        let watching = self.before.runbook().all_steps().find(|model| {
            self.state
                .open_watch(model)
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
            .open_watch(model)
            .filter(|_| report.finding == Finding::Fails);
        match failed.map(|watch| watch.stops.as_deref()) {
            Some(None) => _ = self.redo_outdated(OutdatedCause::NewFacts(model, &report.seen))?,
            Some(Some(service)) if !is_starting && !self.state.runs_side_action_on(host) => {
                self.emit(Event::Noted {
                    text: format!(
                        "Firstlight began to stop the {service} on {host}, when it found: {}",
                        report.seen
                    ),
                    takes_over: false,
                    automatic: true,
                })?;
                self.start_side_action(host, (catalog().built_in.stop_service)(service.into()))?;
            }
            _ => {}
        }
        self.request_watch(model, host, WATCH_EVERY_MS);
        Ok(())
    }
}
