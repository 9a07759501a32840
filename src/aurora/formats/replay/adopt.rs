//! Adds running tasks that no log knows, with the configuration of another task of their job.
//!
//! The master does not show a task's command. If the job was updated, the adopted task returns to the old release when
//! it fails, so a person chooses each job.

use std::collections::BTreeMap;

use super::{
    Live, ReplayError, ReplayReport,
    store::Store,
    task::{RawTask, with_status},
};
use crate::{
    task_table::to_mesos_resources,
    types::{AssignedTask, ScheduleStatus, ScheduledTask},
};

/// The length of the UUID that ends a task's id, with its dash.
const UUID_BYTES: usize = 37;

#[derive(Debug, serde::Serialize)]
pub struct UnknownJob {
    pub job: String,
    /// Its running tasks that no log knows.
    pub tasks: u64,
    /// False if no task shows its configuration.
    pub can_adopt: bool,
    /// True if it may have been updated: one of its tasks was killed, or its resources differ.
    pub is_in_doubt: bool,
    pub is_adopted: bool,
}

pub(super) fn adopt(
    store: &mut Store<'_>,
    live: Option<Live<'_>>,
    wanted: &[String],
    report: &mut ReplayReport,
) -> Result<(), ReplayError> {
    if let Some(live) = live {
        for task in unknown_tasks(store, live, wanted, report)? {
            report
                .repairs
                .push(format!("adopted {} from the master", task.id));
            store.save(task);
        }
    }
    match wanted.iter().find(|name| {
        !report
            .unknown_jobs
            .iter()
            .any(|job| job.job == **name && job.is_adopted)
    }) {
        Some(name) => Err(ReplayError::NothingToAdopt(name.clone())),
        None => Ok(()),
    }
}

/// Lists all jobs with unknown tasks in the report, and returns the tasks of the wanted ones.
fn unknown_tasks(
    store: &Store<'_>,
    live: Live<'_>,
    wanted: &[String],
    report: &mut ReplayReport,
) -> Result<Vec<RawTask<'static>>, ReplayError> {
    // The running tasks of each job, and those in the store.
    let mut jobs: BTreeMap<&str, (Vec<_>, Vec<_>)> = BTreeMap::new();
    for task in live
        .framework
        .tasks
        .alive()
        .filter(|task| !store.tasks.contains_key(task.id))
    {
        jobs.entry(task.name).or_default().0.push(task);
    }
    for task in store.tasks.values() {
        jobs.entry(&task.job)
            .and_modify(|(_, known)| known.push(task));
    }
    let mut adopted = Vec::new();
    for (name, (running, known)) in jobs {
        let mut job = UnknownJob {
            job: name.to_owned(),
            tasks: running.len() as u64,
            can_adopt: false,
            is_in_doubt: live.framework.jobs_with_kills.contains(name),
            is_adopted: false,
        };
        for task in running {
            let instance = instance_of(task.id);
            let model = known
                .iter()
                .max_by_key(|model| (Some(model.instance) == instance, model.events_ms));
            let (Some(instance_id), Some(model), Some(host)) =
                (instance, model, live.master.agents.host(task.agent_id))
            else {
                continue;
            };
            let config = model.decode()?.assigned_task.task;
            job.can_adopt = true;
            job.is_in_doubt |= config
                .as_ref()
                .is_none_or(|config| to_mesos_resources(config.resources_flat()) != task.resources);
            job.is_adopted = wanted.contains(&job.job);
            if job.is_adopted {
                let assigned_task = AssignedTask {
                    task_id: task.id.to_owned(),
                    slave_id: Some(task.agent_id.to_owned()),
                    slave_host: Some(host.to_owned()),
                    task: config,
                    assigned_ports: Some(BTreeMap::new()),
                    instance_id,
                    ..AssignedTask::default()
                };
                let whole = ScheduledTask {
                    assigned_task,
                    ..ScheduledTask::default()
                };
                adopted.push(with_status(
                    whole,
                    ScheduleStatus::Running,
                    store.timestamp_ms,
                    "adopted from the Mesos master",
                )?);
            }
        }
        report.unknown_jobs.push(job);
    }
    Ok(adopted)
}

fn instance_of(id: &str) -> Option<i32> {
    id.get(..id.len().checked_sub(UUID_BYTES)?)?
        .rsplit('-')
        .next()?
        .parse()
        .ok()
}
