//! Adds running tasks that no log knows, with the configuration of another task of their job.
//!
//! The master does not show a task's command. If the job was updated, the adopted task returns to the old release when
//! it fails, so a person chooses each job.

use std::collections::BTreeMap;

use super::{
    Live, ReplayError, ReplayReport,
    instances::{assign, last_config},
    store::Store,
    task::{RawTask, with_status},
};
use crate::{
    brief::instance_of,
    interner::TaskResources,
    task_table::to_mesos_resources,
    types::{AssignedTask, ScheduleStatus, ScheduledTask, TaskConfig},
};

#[derive(Debug, Clone, serde::Serialize)]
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
    let (mut adopted, overhead) = (Vec::new(), overhead(store, live)?);
    for (name, (running, known)) in jobs {
        let mut job = UnknownJob {
            job: name.to_owned(),
            tasks: running.len() as u64,
            can_adopt: false,
            is_in_doubt: live.framework.jobs_with_kills.contains(name),
            is_adopted: false,
        };
        for task in running {
            let (Some(instance_id), Some(host)) =
                (instance_of(task.id), live.master.agents.host(task.agent_id))
            else {
                continue;
            };
            let Some(config) = last_config(store, name, instance_id, &known)? else {
                continue;
            };
            job.can_adopt = true;
            job.is_in_doubt |= extra(task.resources, &config) != overhead;
            job.is_adopted = wanted.contains(&job.job);
            if job.is_adopted {
                let mut assigned_task = AssignedTask {
                    task_id: task.id.to_owned(),
                    task: Some(config),
                    instance_id,
                    ..AssignedTask::default()
                };
                report
                    .warnings
                    .extend(assign(&mut assigned_task, &task, host));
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

/// Returns what the master counts for a task beyond its configuration, in thousandths.
fn extra(at_master: TaskResources, config: &TaskConfig) -> [Option<i64>; 3] {
    let asked = to_mesos_resources(config.resources_flat());
    [
        at_master.0.zip(asked.0),
        at_master.1.zip(asked.1),
        at_master.2.zip(asked.2),
    ]
    .map(|both| both.map(|(counted, asked)| ((counted - asked) * 1000.0).round() as i64))
}

/// 0.7 and 0.8 add the executor's resources to every task. A task that both sides know shows how many.
fn overhead(store: &Store<'_>, live: Live<'_>) -> Result<[Option<i64>; 3], ReplayError> {
    let mut running = live.framework.tasks.alive();
    let Some((running, known)) = running.find_map(|task| Some((task, store.tasks.get(task.id)?)))
    else {
        return Ok([Some(0); 3]);
    };
    let config = known.decode()?.assigned_task.task.unwrap_or_default();
    Ok(extra(running.resources, &config))
}
