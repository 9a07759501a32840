//! Finds and repairs what missing transactions leave behind.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    Live, ReplayReport,
    store::Store,
    task::{RawTask, with_status},
};
use crate::{
    schema::SetOf,
    tbinary::TBinaryError,
    types::{
        Attribute, HostAttributes, JobUpdateEvent, JobUpdateStatus, MaintenanceMode, ScheduleStatus,
    },
};
use text::words::count;

/// Something that a scheduler accepts in a backup, and fails on later. Lists have the oldest first.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Inconsistency {
    #[error("{instance} has {} active tasks: it would run twice, and an update that reaches it stops the scheduler", .tasks.len())]
    SeveralTasks {
        instance: String,
        tasks: Vec<String>,
    },
    #[error("{job} has {} active updates: the scheduler would stop at their next change", .updates.len())]
    SeveralUpdates { job: String, updates: Vec<String> },
    #[error(
        "the host {host} has tasks but no attributes: jobs with a limit cannot be placed until it makes an offer"
    )]
    HostWithoutAttributes { host: String, agent: String },
    #[error("the task {0} has no event: the scheduler cannot start")]
    TaskWithoutEvent(String),
    #[error("the task {0} runs on no agent: the explicit reconciliation would fail")]
    TaskWithoutAgent(String),
    #[error("the update {0} has no event, and so no state")]
    UpdateWithoutEvent(String),
}

pub(super) fn find(store: &Store<'_>) -> Vec<Inconsistency> {
    let mut found = Vec::new();
    let mut active: Vec<&RawTask<'_>> = store
        .tasks
        .values()
        .filter(|task| task.status.is_active())
        .collect();
    active.sort_by_key(|task| (&task.job, task.instance, task.events_ms));
    for tasks in
        active.chunk_by(|one, other| (&one.job, one.instance) == (&other.job, other.instance))
    {
        if let [first, _, ..] = tasks
            && !first.job.is_empty()
        {
            found.push(Inconsistency::SeveralTasks {
                instance: format!("{}/{}", first.job, first.instance),
                tasks: tasks.iter().map(|task| task.id.clone()).collect(),
            });
        }
    }
    let mut hosts = BTreeSet::new();
    for task in active {
        found.extend(
            task.events_ms
                .is_none()
                .then(|| Inconsistency::TaskWithoutEvent(task.id.clone())),
        );
        if task.status == ScheduleStatus::Running && task.agent.is_empty() {
            found.push(Inconsistency::TaskWithoutAgent(task.id.clone()));
        }
        // With an SQL script, the hosts may be only there.
        if !task.host.is_empty()
            && store.rest.db_script.is_none()
            && !store.hosts.contains_key(&task.host)
            && hosts.insert(&task.host)
        {
            found.push(Inconsistency::HostWithoutAttributes {
                host: task.host.clone(),
                agent: task.agent.clone(),
            });
        }
    }
    let mut by_job: BTreeMap<String, BTreeSet<_>> = BTreeMap::new();
    for (name, update) in &store.updates {
        let began = update
            .details
            .as_ref()
            .and_then(|details| details.update_events.as_ref()?.first());
        match (began, update.summary().and_then(|summary| summary.job())) {
            (None, _) => found.push(Inconsistency::UpdateWithoutEvent(name.clone())),
            (Some(began), Some(job)) if update.status().is_some_and(JobUpdateStatus::is_active) => {
                _ = by_job
                    .entry(job.to_string())
                    .or_default()
                    .insert((began.timestamp_ms, name));
            }
            _ => {}
        }
    }
    by_job.retain(|_, updates| updates.len() > 1);
    found.extend(
        by_job
            .into_iter()
            .map(|(job, updates)| Inconsistency::SeveralUpdates {
                job,
                updates: updates.into_iter().map(|(_, name)| name.clone()).collect(),
            }),
    );
    found
}

pub(super) fn repair(
    store: &mut Store<'_>,
    live: Option<Live<'_>>,
    report: &mut ReplayReport,
) -> Result<(), TBinaryError> {
    for (update, events) in &store.orphan_events {
        report.repairs.push(format!(
            "dropped {} of the unknown update {update}",
            count(*events, "event")
        ));
    }
    if let Some(live) = live {
        follow_master(store, live, report)?;
    }
    for inconsistency in find(store) {
        match inconsistency {
            Inconsistency::SeveralTasks {
                instance,
                mut tasks,
            } => {
                tasks.sort_by_key(|id| live.is_some_and(|live| live.runs(id)));
                let kept = tasks.pop().unwrap_or_default();
                for id in tasks {
                    if let Some(task) = store.tasks.get(&id) {
                        store.save(with_status(
                            task.decode()?,
                            ScheduleStatus::Lost,
                            store.timestamp_ms,
                            "another task has its instance",
                        )?);
                    }
                    report.repairs.push(format!(
                        "marked {id} LOST: {kept} is the task of {instance}"
                    ));
                }
            }
            Inconsistency::SeveralUpdates { mut updates, .. } => {
                updates.pop();
                for name in updates {
                    set_update_status(store, &name, JobUpdateStatus::Aborted);
                    report.repairs.push(format!(
                        "aborted the update {name}: its job has a newer one"
                    ));
                }
            }
            Inconsistency::HostWithoutAttributes { host, agent } => {
                report.repairs.push(format!(
                    "added the host {host}; its next offer brings its other attributes"
                ));
                let name = Attribute {
                    name: "host".to_owned(),
                    values: Some(SetOf(vec![host.clone()])),
                    ..Attribute::default()
                };
                store.hosts.insert(
                    host.clone(),
                    HostAttributes {
                        host,
                        attributes: Some(SetOf(vec![name])),
                        mode: Some(MaintenanceMode::None),
                        slave_id: Some(agent),
                        ..HostAttributes::default()
                    },
                );
            }
            Inconsistency::UpdateWithoutEvent(name) => {
                store.updates.remove(&name);
                report
                    .repairs
                    .push(format!("dropped the update {name}: it has no event"));
            }
            Inconsistency::TaskWithoutEvent(_) | Inconsistency::TaskWithoutAgent(_) => {}
        }
    }
    if report.has_holes() {
        pause_updates(store, report);
    }
    Ok(())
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
                whole.assigned_task.slave_id = Some(running.agent_id.to_owned());
                whole.assigned_task.slave_host = Some(host.to_owned());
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

/// A missing entry may have been the abort or the pause of an update.
fn pause_updates(store: &mut Store<'_>, report: &mut ReplayReport) {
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
        set_update_status(store, &name, paused);
        report.paused_updates.push(name.clone());
        report.repairs.push(format!(
            "paused the update {name}: its owner continues it with `aurora update resume`"
        ));
    }
}

fn set_update_status(store: &mut Store<'_>, name: &str, status: JobUpdateStatus) {
    let last = store
        .updates
        .get(name)
        .and_then(|update| update.details.as_ref()?.update_events.as_ref()?.last());
    let timestamp_ms = last
        .map_or(0, |event| event.timestamp_ms.saturating_add(1))
        .max(store.timestamp_ms);
    let message = Some("Firstlight: entries of the replicated log were lost".to_owned());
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
