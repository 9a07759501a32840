//! Services that this session starts and stops, and how long the cluster is down because of that.

use std::{collections::BTreeSet, sync::Arc};

use crate::{Happened, Stamp, State, UndoStatus};
use runbook::{
    kind::{Kind, Role},
    model::{HostName, Step, StepId},
};

/// A service that this session started or stopped.
#[derive(Debug, Clone, PartialEq)]
pub struct ServiceChange {
    pub step: StepId,
    pub host: HostName,
    pub service: String,
    /// True if it was started.
    pub is_start: bool,
    /// When the action started.
    pub started_at: Stamp,
    /// When the action was done.
    pub finished_at: Stamp,
    /// True if the service was already in that state.
    pub changed_nothing: bool,
    /// True if the step has to do it again.
    pub must_repeat: bool,
}

impl ServiceChange {
    /// Returns the service that a completed action has started or stopped.
    pub(crate) fn from_action(
        kind: &Kind,
        outputs: &serde_json::Value,
        step: &StepId,
        host: &HostName,
        started_at: Stamp,
        finished_at: Stamp,
    ) -> Option<Self> {
        let (service, is_start) = match kind.role() {
            Some(Role::Starts(service)) => (service, true),
            Some(Role::Stops(service)) => (service, false),
            _ => (kind.found_running(outputs)?, true),
        };
        Some(Self {
            step: step.clone(),
            host: host.clone(),
            service: service.to_string(),
            is_start,
            started_at,
            finished_at,
            changed_nothing: false,
            must_repeat: false,
        })
    }

    pub(crate) fn is_same_service(&self, other: &Self) -> bool {
        (&self.host, &self.service) == (&other.host, &other.service)
    }
}

impl State {
    /// Hosts on which a service must not start after the end of this session. On those in `unenforced_blocks`, only a
    /// file says so.
    pub fn hosts_left_blocked(&self) -> Vec<&HostName> {
        let blocking_steps = self.steps_with_models().filter(|(step, model)| {
            step.is_done()
                && model.action_kinds().any(|kind| {
                    matches!(
                        kind.role(),
                        Some(Role::Blocks {
                            outlasts_session: true,
                            ..
                        })
                    )
                })
        });
        blocking_steps
            .flat_map(|(step, _)| &step.rows)
            .filter(|row| row.has_acted)
            .map(|row| &row.host)
            .collect()
    }

    /// The hosts on which only a file said that the service must not start, each once.
    pub fn unblockable_hosts(
        &self,
        is_meant: impl Fn(&HostName, &StepId) -> bool,
    ) -> Option<String> {
        let hosts: BTreeSet<_> = self
            .unenforced_blocks
            .iter()
            .filter(|(host, step)| is_meant(host, step))
            .map(|(host, _)| host.as_str())
            .collect();
        (!hosts.is_empty()).then(|| Vec::from_iter(hosts).join(", "))
    }

    /// Warns of them until this session starts a service.
    pub fn unblocked_start_warning(&self) -> Option<String> {
        let last = self.service_changes.last()?;
        let is_stopped = !last.is_start
            && !self
                .runbook_step(&self.current_step()?.id)?
                .starts_service();
        let hosts = self
            .unblockable_hosts(|host, _| self.exclusion(host).is_none())
            .filter(|_| is_stopped)?;
        Some(format!(
            "Starts cannot be blocked on {hosts}: tell others to start no {}",
            last.service
        ))
    }

    /// The outage that this session has caused: the service, the time of the first stop, and when the cluster served
    /// again, once the session is over. If the service was already down everywhere, it counts from the start of this session.
    pub fn outage(&self) -> Option<(&str, Stamp, Option<Stamp>)> {
        let first = self
            .service_changes
            .iter()
            .find(|change| !change.is_start && !change.changed_nothing)?;
        let since = self.downtime().map_or(first.started_at, |(since, _)| since);
        let served = self.served_again_at().map(|at| self.first_seen_up(at));
        Some((&first.service, since, served))
    }

    /// Since when the cluster is down because of this session, or was found down by it; and whether it still is. A
    /// service that runs with prepared flags counts as down.
    pub fn downtime(&self) -> Option<(Stamp, bool)> {
        let service = self.main_service()?;
        let mut stops: Vec<&ServiceChange> = Vec::new();
        let mut since = None;
        let mut all_stopped = false;
        for change in self
            .service_changes
            .iter()
            .filter(|change| change.service == service)
        {
            stops.retain(|stop| stop.host != change.host);
            stops.extend((!change.is_start).then_some(change));
            let group = self.service_group(&change.host, service)?;
            all_stopped = self
                .included_hosts(group)
                .iter()
                .all(|host| stops.iter().any(|stop| &stop.host == host));
            if all_stopped && since.is_none() {
                let stop_times = stops
                    .iter()
                    .filter(|stop| !stop.changed_nothing)
                    .map(|stop| stop.started_at);
                since = Some(
                    stop_times
                        .min_by_key(|from| from.utc_ms)
                        .unwrap_or(self.session.opened_at),
                );
            }
        }
        since.map(|since| (since, all_stopped || self.has_prepared_flags()))
    }

    /// True while this session keeps the cluster down.
    pub fn keeps_down(&self) -> bool {
        !self.is_over()
            && self
                .downtime()
                .is_some_and(|(_, is_still_down)| is_still_down)
    }

    /// True if a service that this session has stopped may run again. A start with prepared flags leaves the cluster down.
    pub(crate) fn may_have_been_started(&self) -> bool {
        !self.has_prepared_flags() && self.last_stops().any(|stop| self.may_be_reversed(stop))
    }

    /// True if a service that this session has stopped has to be stopped again.
    pub(crate) fn has_outdated_stop(&self) -> bool {
        self.last_stops().any(|stop| stop.must_repeat)
    }

    /// Names the hosts on which the picture has the service running, although this session has stopped it last.
    pub(crate) fn describe_seen_running(&self) -> Option<String> {
        let service = self.main_service()?;
        let stops = self
            .last_stops()
            .filter(|stop| stop.service == service && self.is_seen_running(&stop.host));
        let hosts: BTreeSet<_> = stops.map(|stop| stop.host.as_str()).collect();
        (!hosts.is_empty()).then(|| {
            format!(
                "The {service} was found running again on {}.",
                Vec::from_iter(hosts).join(", ")
            )
        })
    }

    /// The stops that no start has followed, on the included hosts.
    fn last_stops(&self) -> impl DoubleEndedIterator<Item = &ServiceChange> + Clone {
        self.last_service_changes()
            .filter(|change| !change.is_start)
    }

    /// The last start or stop of each service, on the included hosts.
    pub(crate) fn last_service_changes(
        &self,
    ) -> impl DoubleEndedIterator<Item = &ServiceChange> + Clone {
        let changes = self.service_changes.iter().enumerate();
        changes.filter_map(|(at, change)| {
            let mut later = self.service_changes.iter().skip(at + 1);
            let is_last = !later.any(|later| later.is_same_service(change));
            (is_last && self.exclusion(&change.host).is_none()).then_some(change)
        })
    }

    /// True if a start or an undo since this stop has no clear result, or if its undo was left to a person.
    fn may_be_reversed(&self, stop: &ServiceChange) -> bool {
        let steps = self.steps_with_models();
        let mut later = steps.skip_while(|(step, _)| step.id != stop.step).skip(1);
        let has_unclear_start = later.any(|(step, model)| {
            model.starts_service()
                && step.row(&stop.host).is_some_and(|row| {
                    self.happened_on(model, row) == Happened::Maybe && !row.is_service_absent
                })
        });
        let own = (self.undo.iter())
            .filter(|entry| entry.host == stop.host && entry.kind.starts_service());
        let own: Vec<_> = own.collect();
        // A stop that has failed does not replace the one before it.
        let last_sure = own
            .iter()
            .rposition(|entry| !entry.has_failed && !entry.is_partial);
        has_unclear_start
            || (own.iter().skip(last_sure.unwrap_or(0))).any(|entry| match entry.status {
                UndoStatus::ByHand { .. } => true,
                UndoStatus::Undone { .. } => false,
                _ => entry.undo_started,
            })
    }

    /// The step that left services stopped, unless the undo list has an entry that starts them.
    pub fn step_that_left_stopped(&self) -> Option<&Step> {
        let mut lasting_stops =
            self.service_changes
                .iter()
                .enumerate()
                .rev()
                .filter(|(at, stop)| {
                    let mut later = self.service_changes.iter().skip(at + 1);
                    !stop.is_start
                        && !stop.changed_nothing
                        && self.exclusion(&stop.host).is_none()
                        && !later.any(|later| later.is_start && later.is_same_service(stop))
                });
        let model = self.runbook_step(&lasting_stops.next()?.1.step)?;
        let has_no_open_undo = !self.open_changes().any(|entry| entry.step == model.id);
        (has_no_open_undo && !self.has_later_start(&model.id)).then_some(model)
    }

    /// Names a service that this session has stopped, and the hosts on which no undo starts it.
    pub fn describe_left_stopped(&self) -> Option<String> {
        let has_undo = |stop: &ServiceChange| {
            let mut changes = self.open_changes();
            changes.any(|entry| entry.host == stop.host && entry.kind.starts_service())
        };
        let stops = self
            .last_stops()
            .filter(|stop| !has_undo(stop) && !self.is_seen_running(&stop.host));
        // A service that was down before is not the work of this session.
        let was_running = |stop: &&ServiceChange| {
            let own = self.service_changes.iter().rev();
            let own = own.filter(|change| change.is_same_service(stop));
            // An earlier try whose result was lost may have stopped it.
            own.take_while(|change| !change.is_start).any(|change| {
                let row = self.row(&change.step, &change.host);
                !change.changed_nothing || row.is_some_and(|row| row.has_acted)
            })
        };
        let service = &stops.clone().rfind(was_running)?.service;
        let hosts = |may_run: bool| {
            let own = stops.clone().filter(|stop| &stop.service == service);
            let own =
                own.filter(|stop| (stop.must_repeat || self.may_be_reversed(stop)) == may_run);
            let names: BTreeSet<_> = own.map(|stop| stop.host.as_str()).collect();
            Vec::from_iter(names).join(", ")
        };
        Some(match (hosts(false).as_str(), hosts(true).as_str()) {
            (sure, "") => format!("The {service} stays stopped on {sure}"),
            ("", unsure) => format!("The {service} may still be stopped on {unsure}"),
            (sure, unsure) => {
                format!("The {service} stays stopped on {sure}; it may also be stopped on {unsure}")
            }
        })
    }

    /// True while flags are changed by this session. A leader with such flags must not be found by others.
    pub fn has_prepared_flags(&self) -> bool {
        self.open_changes()
            .filter_map(|entry| self.runbook_step(&entry.step))
            .any(|model| model.action_kinds().any(|kind| kind.facts().hides_service))
    }

    /// True if a later step starts services. Its result may be lost after a crash, although the services run.
    fn has_later_start(&self, stop: &StepId) -> bool {
        self.steps_with_models()
            .skip_while(|(step, _)| step.id != *stop)
            .skip(1)
            .any(|(step, model)| {
                step.rows.iter().any(|row| row.next_action > 0) && model.starts_service()
            })
    }

    /// When this session had stopped a service on a host: pairs of start and end in milliseconds UTC.
    pub fn stop_times(&self) -> Vec<(i64, i64)> {
        let stops = self
            .service_changes
            .iter()
            .filter(|change| !change.is_start);
        stops
            .map(|stop| (stop.started_at.utc_ms, stop.finished_at.utc_ms))
            .collect()
    }

    /// Marks that a step has to start or stop its services again.
    pub(crate) fn mark_service_changes_for_repeat(&mut self, step: &StepId, hosts: &[HostName]) {
        for change in Arc::make_mut(&mut self.service_changes) {
            if &change.step == step && (hosts.is_empty() || hosts.contains(&change.host)) {
                change.must_repeat = true;
            }
        }
    }
}
