//! Services that a watch has stopped. They would do harm, so only a step starts them again, and no undo.
//!
//! These stops are not among the `service_changes`: a stop there makes a later step repeat its start without asking.

use crate::{IrreversibleChange, State, UndoEntry};
use runbook::{
    kind::{Kind, Role},
    model::{HostName, Step, StepId},
};

#[derive(Debug, Clone, PartialEq)]
pub struct WatchStop {
    step: StepId,
    host: HostName,
    service: String,
    /// The number of `service_changes` before it.
    position: usize,
    /// False while it runs, and if it has failed or its result is lost.
    pub has_worked: bool,
}

impl State {
    /// The stops that no start has followed, by an action or by hand.
    fn lasting_watch_stops(&self) -> impl Iterator<Item = &WatchStop> {
        self.watch_stops.iter().filter(|stop| {
            let mut later = self.service_changes.iter().skip(stop.position);
            !later.any(|later| {
                later.is_start && later.host == stop.host && later.service == stop.service
            })
        })
    }

    /// For the page of a session that goes on.
    pub fn watch_stop_notice(&self) -> Option<String> {
        let stops: Vec<_> = self
            .lasting_watch_stops()
            .filter(|stop| stop.has_worked && !self.is_over())
            .collect();
        let hosts: Vec<_> = stops.iter().map(|stop| stop.host.as_str()).collect();
        Some(format!(
            "A watch of this session has stopped the {} on {}",
            stops.first()?.service,
            hosts.join(", ")
        ))
    }

    pub fn watch_stop(&self, host: &HostName, service: &str) -> Option<&WatchStop> {
        self.lasting_watch_stops()
            .find(|stop| &stop.host == host && stop.service == service)
    }

    /// The step whose watch has stopped the service that this undo would start.
    pub(crate) fn watch_that_forbids(&self, undo: &UndoEntry) -> Option<&Step> {
        let Role::Starts(service) = undo.kind.role()? else {
            return None;
        };
        self.runbook_step(&self.watch_stop(&undo.host, service.as_str())?.step)
    }

    pub(crate) fn changes_by_watches(&self) -> impl Iterator<Item = IrreversibleChange> {
        // The repair of an excluded host has its own list.
        let stops = self
            .lasting_watch_stops()
            .filter(|stop| self.exclusion(&stop.host).is_none());
        stops.map(|stop| IrreversibleChange {
            title: format!("Stop the {}", stop.service),
            hosts: vec![stop.host.clone()],
            extent: crate::Extent::Whole,
            advice: if stop.has_worked {
                "a watch has STOPPED it, and no undo starts it".to_owned()
            } else {
                "a watch has tried that, but it MAY STILL RUN".to_owned()
            },
        })
    }

    /// Records the stop when it begins, because its result may be lost.
    pub(crate) fn watch_stop_started(
        &mut self,
        watch: Option<&StepId>,
        host: &HostName,
        kind: &Kind,
    ) {
        if let Some((step, service)) = watch.zip(kind.stopped_service())
            && self.watch_stop(host, service.as_str()).is_none()
        {
            self.watch_stops.push(WatchStop {
                step: step.clone(),
                host: host.clone(),
                service: service.to_string(),
                position: self.service_changes.len(),
                has_worked: false,
            });
        }
    }

    /// Takes the result of any action. The last stop of such a service counts, whoever has asked for it.
    pub(crate) fn note_stop_result(&mut self, host: &HostName, kind: &Kind, succeeded: bool) {
        for stop in &mut self.watch_stops {
            if &stop.host == host
                && kind
                    .stopped_service()
                    .is_some_and(|service| service.0 == stop.service)
            {
                stop.has_worked = succeeded;
            }
        }
    }
}
