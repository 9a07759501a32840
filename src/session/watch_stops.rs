//! Services that a watch has stopped. They would do harm, so only a step starts them again, and no undo.

use std::sync::Arc;

use crate::{
    IrreversibleChange, ServiceChange, Stamp, State, UndoEntry, service_changes::ChangedBy,
};
use runbook::{
    kind::{Kind, Role},
    model::{HostName, Step, StepId},
};

impl State {
    /// The stops that no start has followed, by an action or by hand.
    fn watch_stops(&self) -> impl Iterator<Item = &ServiceChange> {
        let all = self.service_changes.iter().enumerate();
        all.filter(|(at, stop)| {
            let mut later = self.service_changes.iter().skip(at + 1);
            stop.by == ChangedBy::Watch
                && !later.any(|later| later.is_start && later.is_same_service(stop))
                && !self.was_started_by_hand(stop)
        })
        .map(|(_, stop)| stop)
    }

    fn was_started_by_hand(&self, stop: &ServiceChange) -> bool {
        self.steps_with_models().any(|(step, model)| {
            step.closed_at
                .is_some_and(|at| at.utc_ms > stop.finished_at.utc_ms)
                && step
                    .row(&stop.host)
                    .is_some_and(|row| row.by_hand.is_some())
                && model
                    .action_kinds()
                    .any(|kind| started_service(kind) == Some(&stop.service))
        })
    }

    pub(crate) fn watch_stop(&self, host: &HostName, service: &str) -> Option<&ServiceChange> {
        self.watch_stops()
            .find(|stop| &stop.host == host && stop.service == service)
    }

    /// The step whose watch has stopped the service that this undo would start.
    pub(crate) fn watch_that_forbids(&self, undo: &UndoEntry) -> Option<&Step> {
        self.runbook_step(
            &self
                .watch_stop(&undo.host, started_service(&undo.kind)?)?
                .step,
        )
    }

    pub(crate) fn changes_by_watches(&self) -> impl Iterator<Item = IrreversibleChange> {
        // The repair of an excluded host has its own list.
        let stops = self
            .watch_stops()
            .filter(|stop| self.exclusion(&stop.host).is_none());
        stops.map(|stop| IrreversibleChange {
            title: self.step_title(&stop.step).to_owned(),
            hosts: vec![stop.host.clone()],
            advice: if stop.must_repeat {
                format!(
                    "its watch has tried to stop {}, which MAY STILL RUN",
                    stop.service
                )
            } else {
                format!(
                    "its watch has STOPPED {}, and no undo starts it",
                    stop.service
                )
            },
        })
    }

    /// Records the stop when it begins, because its result may be lost.
    pub(crate) fn watch_stop_started(
        &mut self,
        watch: Option<&StepId>,
        host: &HostName,
        kind: &Kind,
        at: Stamp,
    ) {
        if let Some(stop) =
            watch.and_then(|step| ServiceChange::from_action(kind, step, host, at, at))
            && self.watch_stop(host, &stop.service).is_none()
        {
            Arc::make_mut(&mut self.service_changes).push(ServiceChange {
                by: ChangedBy::Watch,
                must_repeat: true,
                ..stop
            });
        }
    }

    pub(crate) fn watch_stop_finished(&mut self, host: &HostName, service: &str, at: Stamp) {
        for stop in Arc::make_mut(&mut self.service_changes) {
            if stop.by == ChangedBy::Watch
                && stop.must_repeat
                && &stop.host == host
                && stop.service == service
            {
                (stop.must_repeat, stop.finished_at) = (false, at);
            }
        }
    }
}

fn started_service(kind: &Kind) -> Option<&str> {
    match kind.role()? {
        Role::Starts(service) => Some(service.as_str()),
        _ => None,
    }
}
