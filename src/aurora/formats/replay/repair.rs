//! Finds and repairs what missing transactions leave behind.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    Live, ReplayReport,
    instances::{assign, schedule_lost},
    locks,
    store::Store,
    task::with_status,
};
use crate::{
    consistency::{ConsistencyCheck, Inconsistency},
    schema::SetOf,
    tbinary::TBinaryError,
    types::{
        Attribute, HostAttributes, JobUpdateEvent, JobUpdateStatus, MaintenanceMode, ScheduleStatus,
    },
};

const LOST_ENTRIES: &str = "entries of the replicated log were lost";

fn find(store: &Store<'_>) -> Vec<Inconsistency> {
    let mut check = ConsistencyCheck::default();
    store
        .tasks
        .values()
        .for_each(|task| check.add_task(&task.brief()));
    store.hosts.values().for_each(|host| check.add_host(host));
    store
        .updates
        .values()
        .for_each(|update| check.add_update(update));
    check.finish(true)
}

pub(super) fn repair(
    store: &mut Store<'_>,
    live: Option<Live<'_>>,
    report: &mut ReplayReport,
) -> Result<(), TBinaryError> {
    if let Some(live) = live {
        follow_master(store, live, report)?;
    }
    if let Some(since_ms) = report.since_ms.filter(|_| report.has_holes()) {
        schedule_lost(store, live, since_ms, report)?;
    }
    let (mut crowded, mut dropped_tokens) = (BTreeMap::new(), BTreeSet::new());
    for inconsistency in find(store) {
        match inconsistency {
            Inconsistency::SeveralTasks { job, instance, .. } => {
                crowded.insert((job, instance), Vec::new());
            }
            Inconsistency::SeveralUpdates { mut updates, .. } => {
                updates.pop();
                for name in updates {
                    set_update_status(store, &name, JobUpdateStatus::Aborted, LOST_ENTRIES);
                    report.repairs.push(format!(
                        "aborted the update {name}: its job has a newer one"
                    ));
                }
            }
            Inconsistency::HostWithoutAttributes { host, agent } => {
                add_host(store, live, host, agent, report);
            }
            Inconsistency::UpdateWithoutEvent(name) => {
                dropped_tokens.extend(
                    store
                        .updates
                        .remove(&name)
                        .and_then(|update| update.lock_token),
                );
                report
                    .repairs
                    .push(format!("dropped the update {name}: it has no event"));
            }
            Inconsistency::TaskWithoutEvent(_) | Inconsistency::TaskWithoutAgent(_) => {}
        }
    }
    keep_one_task(store, live, crowded, report)?;
    // A missing entry may have been the abort or the pause of an update.
    if report.has_holes() {
        pause_updates(store, report, LOST_ENTRIES);
    }
    locks::repair(store, dropped_tokens, report);
    Ok(())
}

/// Keeps the task of each instance that the master runs, otherwise the newest.
fn keep_one_task(
    store: &mut Store<'_>,
    live: Option<Live<'_>>,
    mut crowded: BTreeMap<(String, i32), Vec<String>>,
    report: &mut ReplayReport,
) -> Result<(), TBinaryError> {
    if crowded.is_empty() {
        return Ok(());
    }
    for task in store.tasks.values().filter(|task| task.status.is_active()) {
        if let Some(ids) = crowded.get_mut(&(task.job.clone(), task.instance)) {
            ids.push(task.id.clone());
        }
    }
    for ((job, instance), mut ids) in crowded {
        ids.sort_by_key(|id| {
            let task = store.tasks.get(id);
            let stays = task.is_some_and(|task| task.status != ScheduleStatus::Killing);
            (
                stays && live.is_some_and(|live| live.runs(id)),
                task.map(|task| task.events_ms),
            )
        });
        let kept = ids.pop().unwrap_or_default();
        for id in ids {
            if let Some(task) = store.tasks.get(&id) {
                let why = "another task has its instance";
                store.save(with_status(
                    task.decode()?,
                    ScheduleStatus::Lost,
                    store.timestamp_ms,
                    why,
                )?);
            }
            report.repairs.push(format!(
                "marked {id} LOST: {kept} is the task of {job}/{instance}"
            ));
        }
    }
    Ok(())
}

fn add_host(
    store: &mut Store<'_>,
    live: Option<Live<'_>>,
    host: String,
    agent: String,
    report: &mut ReplayReport,
) {
    let known = live.and_then(|live| live.master.agents.0.get(&agent));
    report.repairs.push(match known {
        Some(_) => format!("added the host {host}, with the attributes that the master shows"),
        None => format!("added the host {host}; its next offer brings its attributes"),
    });
    let attributes = known
        .iter()
        .flat_map(|agent| &agent.attributes)
        .map(|(name, value)| Attribute {
            name: name.clone(),
            values: Some(SetOf(value.iter().cloned().collect())),
            ..Attribute::default()
        });
    let record = HostAttributes {
        host: host.clone(),
        attributes: Some(attributes.collect()),
        mode: Some(MaintenanceMode::None),
        slave_id: Some(agent),
        ..HostAttributes::default()
    };
    // Up to 0.18, two hosts cannot have one agent.
    store
        .hosts
        .retain(|_, other| other.slave_id != record.slave_id);
    store.hosts.insert(host, record);
}

impl Live<'_> {
    fn runs(self, id: &str) -> bool {
        self.framework
            .tasks
            .find(id)
            .is_some_and(|task| task.state.is_alive())
    }
}

/// Aurora would launch a waiting task again although it runs, and then kill it.
fn follow_master(
    store: &mut Store<'_>,
    live: Live<'_>,
    report: &mut ReplayReport,
) -> Result<(), TBinaryError> {
    let lists_all = live.master.unlisted_tasks_reason().is_none();
    for task in store
        .tasks
        .values_mut()
        .filter(|task| task.status.is_active())
    {
        match live
            .framework
            .tasks
            .find(&task.id)
            .filter(|running| running.state.is_alive())
        {
            Some(running)
                if !task.status.is_slave_assigned()
                    && let Some(host) = live.master.agents.host(running.agent_id) =>
            {
                report.repairs.push(format!(
                    "marked {} RUNNING: the master runs it on {host}",
                    task.id
                ));
                let mut whole = task.decode()?;
                report
                    .warnings
                    .extend(assign(&mut whole.assigned_task, &running, host));
                *task = with_status(
                    whole,
                    ScheduleStatus::Running,
                    store.timestamp_ms,
                    "the Mesos master runs it",
                )?;
            }
            None if lists_all && !task.is_service && task.status.is_slave_assigned() => {
                report.warnings.push(format!(
                    "the one-off task {} does not run: if it has finished, Aurora runs it again",
                    task.id
                ));
            }
            _ => {}
        }
    }
    Ok(())
}

pub(super) fn pause_updates(store: &mut Store<'_>, report: &mut ReplayReport, why: &str) {
    use JobUpdateStatus as Status;
    let rolling = store
        .updates
        .iter()
        .filter_map(|(name, update)| match update.status()? {
            Status::RollingForward | Status::RollForwardAwaitingPulse => {
                Some((name.clone(), Status::RollForwardPaused))
            }
            Status::RollingBack | Status::RollBackAwaitingPulse => {
                Some((name.clone(), Status::RollBackPaused))
            }
            _ => None,
        });
    for (name, paused) in rolling.collect::<Vec<_>>() {
        set_update_status(store, &name, paused, why);
        report.paused_updates.push(name.clone());
        report.repairs.push(format!(
            "paused the update {name}: its owner has to resume it"
        ));
    }
}

/// Begins the message of each event that Firstlight adds to an update.
const OWN_EVENT: &str = "Firstlight: ";

/// True if Firstlight has given an update its present status.
pub(crate) fn is_own_status(update: &crate::types::StoredJobUpdateDetails) -> bool {
    let events = (update.details.as_ref()).and_then(|details| details.update_events.as_ref());
    let message = events.and_then(|events| events.last()?.message.as_deref());
    message.is_some_and(|message| message.starts_with(OWN_EVENT))
}

fn set_update_status(store: &mut Store<'_>, name: &str, status: JobUpdateStatus, why: &str) {
    let last = store
        .updates
        .get(name)
        .and_then(|update| update.details.as_ref()?.update_events.as_ref()?.last());
    let timestamp_ms = last
        .map_or(0, |event| event.timestamp_ms.saturating_add(1))
        .max(store.timestamp_ms);
    let message = Some(format!("{OWN_EVENT}{why}"));
    store.add_update_event(
        name,
        JobUpdateEvent {
            status,
            timestamp_ms,
            message,
            ..JobUpdateEvent::default()
        },
    );
}
