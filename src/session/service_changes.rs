//! Services that this session starts and stops, and how long the cluster is down because of that.

use std::{collections::BTreeMap, sync::Arc};

use serde_json::{Value, json};

use super::{Stamp, State};
use ::text::words::moment;
use runbook::{
    kind::{Kind, Role},
    model::{HostName, Step, StepId},
};

/// A service that this session started or stopped.
#[derive(Debug, Clone, PartialEq)]
pub struct Switched {
    pub step: StepId,
    pub host: HostName,
    pub service: String,
    /// True if it was started.
    pub on: bool,
    /// When the action started.
    pub from: Stamp,
    /// When the action was done.
    pub to: Stamp,
    /// True if the service already was in that state.
    pub idle: bool,
    /// True if the step has to do it again.
    pub again: bool,
}

impl Switched {
    /// Returns the service that a completed action has started or stopped.
    pub(super) fn by(
        kind: &Kind,
        step: &StepId,
        host: &HostName,
        from: Stamp,
        to: Stamp,
    ) -> Option<Self> {
        let (service, on) = match kind.role()? {
            Role::Starts(service) => (service, true),
            Role::Stops(service) => (service, false),
            _ => return None,
        };
        Some(Self {
            step: step.clone(),
            host: host.clone(),
            service: service.to_string(),
            on,
            from,
            to,
            idle: false,
            again: false,
        })
    }

    pub(super) fn is_same_service(&self, other: &Self) -> bool {
        (&self.host, &self.service) == (&other.host, &other.service)
    }
}

impl State {
    /// Hosts on which a service stays blocked after the end of this session, until another session unblocks it.
    pub fn stays_held(&self) -> Vec<&HostName> {
        let held = self.steps_with_models().filter(|(step, model)| {
            step.is_done()
                && model
                    .action_kinds()
                    .any(|kind| matches!(kind.role(), Some(Role::Blocks { stays: true, .. })))
        });
        held.flat_map(|(step, _)| &step.rows)
            .filter(|row| row.has_acted)
            .map(|row| &row.host)
            .collect()
    }

    /// How long this session has stopped a service: its name, the time of the first stop, and the time of the last
    /// start once the session is over. If the service was already down everywhere, the time counts from the start of
    /// this session.
    pub fn outage(&self) -> Option<(&str, Stamp, Option<Stamp>)> {
        let first = self.switched.iter().find(|one| !one.on && !one.idle)?;
        let since = self.down().map_or(first.from, |(since, _)| since);
        let last = self
            .switched
            .last()
            .filter(|last| last.on && self.is_over());
        Some((&first.service, since, last.map(|last| last.to)))
    }

    /// Since when the cluster is down because of this session, or was found down by it; and whether it still is. A
    /// service that runs with prepared flags counts as down.
    pub fn down(&self) -> Option<(Stamp, bool)> {
        let service = self.main_service()?;
        let mut off: Vec<&Switched> = Vec::new();
        let mut since = None;
        let mut all_off = false;
        for one in self.switched.iter().filter(|one| one.service == service) {
            off.retain(|known| known.host != one.host);
            off.extend((!one.on).then_some(one));
            let (group, ..) = self.inventory().host(&one.host)?;
            all_off = self
                .hosts_of(group)
                .iter()
                .all(|host| off.iter().any(|known| &known.host == host));
            if all_off && since.is_none() {
                let stopped = off
                    .iter()
                    .filter(|known| !known.idle)
                    .map(|known| known.from);
                since = Some(
                    stopped
                        .min_by_key(|from| from.utc_ms)
                        .unwrap_or(self.session.at),
                );
            }
        }
        since.map(|since| (since, all_off || self.has_prepared()))
    }

    /// A text that the cluster is down and since when, while this session keeps it down.
    pub fn says_down(&self) -> Option<String> {
        let (since, _) = self.down().filter(|(_, still)| *still && !self.is_over())?;
        // An earlier session, or somebody else, had stopped it.
        let before = if since == self.session.at {
            "before "
        } else {
            ""
        };
        Some(format!(
            "{} is DOWN since {before}{}",
            self.inventory().cluster,
            moment(since.utc_ms)
        ))
    }

    /// The step that left services stopped, unless the undo list has an entry that starts them.
    pub fn left_stopped(&self) -> Option<&Step> {
        let mut down = self.switched.iter().enumerate().rev().filter(|(at, stop)| {
            let mut later = self.switched.iter().skip(at + 1);
            !stop.on
                && !stop.idle
                && self.is_left_out(&stop.host).is_none()
                && !later.any(|later| later.on && later.is_same_service(stop))
        });
        let model = self.model(&down.next()?.1.step)?;
        let is_put_back = !self.still_changed().any(|entry| entry.step == model.id);
        (is_put_back && !self.started_after(&model.id)).then_some(model)
    }

    /// True while flags are changed by this session. A leader with such flags must not be found by others.
    pub fn has_prepared(&self) -> bool {
        self.still_changed()
            .filter_map(|entry| self.model(&entry.step))
            .any(|model| model.action_kinds().any(|kind| kind.hides_service()))
    }

    /// True if a later step starts services. Its result may be lost after a crash, although the services run.
    fn started_after(&self, stop: &StepId) -> bool {
        self.steps_with_models()
            .skip_while(|(step, _)| step.id != *stop)
            .skip(1)
            .any(|(step, model)| step.rows.iter().any(|row| row.next > 0) && model.starts_service())
    }

    /// When this session had stopped a service on each host: pairs of start and end in milliseconds UTC.
    pub(super) fn own_stops(&self) -> BTreeMap<HostName, Value> {
        let mut stops: BTreeMap<HostName, Vec<(i64, i64)>> = BTreeMap::new();
        for stop in self.switched.iter().filter(|one| !one.on) {
            stops
                .entry(stop.host.clone())
                .or_default()
                .push((stop.from.utc_ms, stop.to.utc_ms));
        }
        stops
            .into_iter()
            .map(|(host, times)| (host, json!(times)))
            .collect()
    }

    /// Marks that a step has to start or stop its services again.
    pub(super) fn switch_again(&mut self, step: &StepId, hosts: &[HostName]) {
        for one in Arc::make_mut(&mut self.switched) {
            if &one.step == step && (hosts.is_empty() || hosts.contains(&one.host)) {
                one.again = true;
            }
        }
    }
}
