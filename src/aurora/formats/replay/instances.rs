//! Rebuilds tasks that a log has lost, from what the master and the job's updates show.

use std::collections::{BTreeMap, BTreeSet};

use md5::{Digest as _, Md5};

use super::{
    Live, ReplayReport,
    store::Store,
    task::{RawTask, with_status},
};
use crate::{
    brief::instance_of,
    mesos::state::TaskState,
    task_table::TaskView,
    tbinary::TBinaryError,
    types::{
        AssignedTask, JobUpdateStatus, ScheduleStatus, ScheduledTask, StoredJobUpdateDetails,
        TaskConfig,
    },
    value::{Struct, Value},
};

/// The actions of an instance's events during a rollback.
const ROLLBACK_ACTIONS: [i32; 3] = [2, 4, 6];

/// Gives a task the agent and the ports that the master shows. Returns a warning if its ports cannot be named.
pub(super) fn assign(
    task: &mut AssignedTask,
    running: &TaskView<'_, TaskState>,
    host: &str,
) -> Option<String> {
    let names = task.task.as_ref().map_or_default(TaskConfig::port_names);
    let only_name = names
        .first()
        .copied()
        .filter(|_| names.len() == 1 && !running.ports.contains(' '));
    let ports = running.ports.split_whitespace().filter_map(|port| {
        let (name, number) = port
            .rsplit_once('=')
            .or(only_name.map(|name| (name, port)))?;
        Some((name.to_owned(), number.parse().ok()?))
    });
    let ports: BTreeMap<String, i32> = ports.collect();
    let warning = (ports.len() < names.len()).then(|| {
        format!(
            "{} keeps its ports, but Aurora will not show them: the master does not say which has which name",
            task.task_id
        )
    });
    task.assigned_ports = Some(ports);
    task.slave_id = Some(running.agent_id.to_owned());
    task.slave_host = Some(host.to_owned());
    warning
}

/// Returns the last known configuration of an instance: that of its newest task, or of another instance if it has
/// none, unless an update came later. `tasks` are those of the job.
pub(super) fn last_config(
    store: &Store<'_>,
    job: &str,
    instance: i32,
    tasks: &[&RawTask<'_>],
) -> Result<Option<TaskConfig>, TBinaryError> {
    let model = tasks
        .iter()
        .max_by_key(|task| (task.instance == instance, task.events_ms));
    let created_ms = model
        .and_then(|task| task.events_ms)
        .map(|(first, _)| first);
    let updates = updates_of(store, job).filter(|update| update.last_event_ms() >= created_ms);
    let configs = updates
        .filter_map(|update| Some((update.last_event_ms(), config_after(update, instance)?)));
    match (configs.max_by_key(|(at_ms, _)| *at_ms), model) {
        (Some((_, config)), _) => Ok(Some(TaskConfig::from_struct(config.clone()))),
        (None, Some(model)) => Ok(model.decode()?.assigned_task.task),
        (None, None) => Ok(None),
    }
}

fn updates_of<'s>(
    store: &'s Store<'_>,
    job: &str,
) -> impl Iterator<Item = &'s StoredJobUpdateDetails> {
    let names = format!("{job} ")..format!("{job}!");
    store.updates.range(names).map(|(_, update)| update)
}

/// Returns the configuration that an update has given to an instance, if it has reached it and kept it.
fn config_after(update: &StoredJobUpdateDetails, instance: i32) -> Option<&Struct> {
    let details = update.details.as_ref()?;
    let number = |fields: &Struct, id| fields.get(id).and_then(Value::as_i32);
    let mut events = details.instance_events.iter().flatten();
    let is_rolled_back = match (
        events.rfind(|event| number(event, 1) == Some(instance)),
        update.status()?,
    ) {
        (_, JobUpdateStatus::RolledBack) => true,
        (Some(event), _) => ROLLBACK_ACTIONS.contains(&number(event, 3)?),
        (None, JobUpdateStatus::RolledForward) => false,
        (None, _) => return None,
    };
    // Field 1 has the old configurations and field 2 the new one, each with ranges of instances.
    let instructions = details.update.as_ref()?.instructions.as_ref()?;
    let groups = if is_rolled_back {
        instructions.get(1)?.as_items()?
    } else {
        std::slice::from_ref(instructions.get(2)?)
    };
    let has_instance = |group: &&Struct| {
        let ranges = group.get(2).and_then(Value::as_items).unwrap_or_default();
        let mut ranges = ranges.iter().filter_map(Value::as_struct);
        ranges.any(|range| (number(range, 1)..=number(range, 2)).contains(&Some(instance)))
    };
    groups
        .iter()
        .filter_map(Value::as_struct)
        .find(has_instance)?
        .get_struct(1)
}

/// An update kills a task and adds its successor in two transactions, and Aurora never replaces a killed task. If
/// only the successor is lost, the instance would stay away.
pub(super) fn schedule_lost(
    store: &mut Store<'_>,
    live: Option<Live<'_>>,
    since_ms: i64,
    report: &mut ReplayReport,
) -> Result<(), TBinaryError> {
    let mut jobs: BTreeMap<&str, Vec<&RawTask<'_>>> = BTreeMap::new();
    for task in store.tasks.values() {
        jobs.entry(&task.job).or_default().push(task);
    }
    let running = live.iter().flat_map(|live| live.framework.tasks.alive());
    let unknown = running.filter(|task| !store.tasks.contains_key(task.id));
    let mut lost: BTreeSet<(&str, i32)> = unknown
        .filter_map(|task| Some((task.name, instance_of(task.id)?)))
        .collect();
    for (job, tasks) in &jobs {
        lost.extend(
            killed_by_updates(store, job, tasks, since_ms).map(|instance| (*job, instance)),
        );
    }
    let mut added = Vec::new();
    for (job, instance) in lost {
        let tasks = jobs.get(job).map_or(&[][..], Vec::as_slice);
        let stays = |task: &&RawTask<'_>| {
            task.instance == instance
                && task.status.is_active()
                && task.status != ScheduleStatus::Killing
        };
        if tasks.iter().any(stays) {
            continue;
        }
        // A one-off task must not run a second time.
        let config = last_config(store, job, instance, tasks)?;
        let Some(config) = config.filter(|config| config.is_service == Some(true)) else {
            continue;
        };
        let assigned_task = AssignedTask {
            task_id: new_task_id(job, instance, store.timestamp_ms),
            task: Some(config),
            instance_id: instance,
            ..AssignedTask::default()
        };
        let task = ScheduledTask {
            assigned_task,
            ..ScheduledTask::default()
        };
        let why = "the log has lost the task of this instance";
        added.push(with_status(
            task,
            ScheduleStatus::Pending,
            store.timestamp_ms,
            why,
        )?);
        report.repairs.push(format!(
            "scheduled {job}/{instance} again: the log has lost its newest task"
        ));
    }
    added.into_iter().for_each(|task| store.save(task));
    Ok(())
}

/// Returns the instances whose last task was killed during an update that has finished since, and has kept them.
fn killed_by_updates(
    store: &Store<'_>,
    job: &str,
    tasks: &[&RawTask<'_>],
    since_ms: i64,
) -> impl Iterator<Item = i32> + use<> {
    let finished = updates_of(store, job).filter(|update| {
        let is_done = matches!(
            update.status(),
            Some(JobUpdateStatus::RolledForward | JobUpdateStatus::RolledBack)
        );
        is_done && update.last_event_ms() > Some(since_ms)
    });
    let mut instances = BTreeSet::new();
    if let Some(update) = finished.max_by_key(|update| update.last_event_ms()) {
        let began = update
            .details
            .as_ref()
            .and_then(|details| details.update_events.as_ref()?.first());
        let during = began.map(|event| event.timestamp_ms)..=update.last_event_ms();
        let mut by_age = tasks.to_vec();
        by_age.sort_by_key(|task| task.events_ms);
        let newest: BTreeMap<i32, _> = by_age
            .into_iter()
            .map(|task| (task.instance, task))
            .collect();
        instances.extend(newest.into_iter().filter_map(|(instance, task)| {
            let is_killed = matches!(
                task.status,
                ScheduleStatus::Killing | ScheduleStatus::Killed
            );
            (is_killed
                && during.contains(&task.version())
                && config_after(update, instance).is_some())
            .then_some(instance)
        }));
    }
    instances.into_iter()
}

/// Returns an id in Aurora's form. The same input gives the same id.
fn new_task_id(job: &str, instance: i32, at_ms: i64) -> String {
    let name = format!("{job}-{instance}").replace(
        |letter: char| !letter.is_ascii_alphanumeric() && letter != '_',
        "-",
    );
    let mut uuid = text::digest::hex(Md5::digest(format!("{job} {instance} {at_ms}")));
    [20, 16, 12, 8]
        .into_iter()
        .for_each(|at| uuid.insert(at, '-'));
    format!("{name}-{uuid}")
}
