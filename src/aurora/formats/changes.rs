//! Says in a user's words what a transaction of the replicated log did.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    log_entry::{Op, op_id},
    types::{
        JobKey, JobUpdate, JobUpdateEvent, JobUpdateKey, ResourceAggregate, ScheduledTask,
        locked_job,
    },
    value::{Struct, Value},
};
use text::words::count;

/// The most changes, and the most instances of one, that are named.
const NAMED_MAX: usize = 6;
/// What happened to an instance, by the number of its action from 1 on.
const INSTANCE_ACTIONS: [&str; 6] = [
    "updated",
    "rolled back",
    "updating",
    "rolling back",
    "failed to update",
    "failed to roll back",
];

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TransactionWords {
    pub text: String,
    /// The jobs that it names.
    pub jobs: BTreeSet<String>,
    /// The time of its newest event. Only tasks and updates have events.
    pub time_ms: Option<i64>,
}

/// The changes in their order. Equal changes of a job's instances are one.
#[derive(Default)]
struct Collector {
    changes: Vec<(String, BTreeSet<i32>)>,
    index: BTreeMap<String, usize>,
    words: TransactionWords,
}

impl TransactionWords {
    pub fn of(ops: impl Iterator<Item = Op>) -> Self {
        let mut all = Collector::default();
        ops.for_each(|op| all.add_op(&op));
        let named = all.changes.iter().take(NAMED_MAX).map(|(text, instances)| {
            let numbers: Vec<_> = instances
                .iter()
                .take(NAMED_MAX)
                .map(ToString::to_string)
                .collect();
            match instances.len() {
                0 => text.clone(),
                1 => format!("{text} instance {}", numbers.concat()),
                2..=NAMED_MAX => format!("{text} instances {}", numbers.join(", ")),
                many => format!("{text} {many} instances"),
            }
        });
        let more = all.changes.len().saturating_sub(NAMED_MAX) as u64;
        let parts: Vec<_> = named
            .chain((more > 0).then(|| format!("and {}", count(more, "more change"))))
            .collect();
        Self {
            text: parts.join("; "),
            ..all.words
        }
    }
}

impl Collector {
    fn add(&mut self, text: String, instance: Option<i32>) {
        let index = *self.index.entry(text.clone()).or_insert(self.changes.len());
        if index == self.changes.len() {
            self.changes.push((text, BTreeSet::new()));
        }
        if let Some((_, instances)) = self.changes.get_mut(index) {
            instances.extend(instance);
        }
    }

    fn job(&mut self, name: Option<String>) -> String {
        self.words.jobs.extend(name.clone());
        name.unwrap_or_else(|| "an unnamed job".to_owned())
    }

    fn saw(&mut self, at_ms: Option<i64>) {
        self.words.time_ms = self.words.time_ms.max(at_ms);
    }

    fn add_op(&mut self, op: &Op) {
        let text = match op {
            Op::SaveTasks(tasks) => return tasks.iter().for_each(|task| self.add_task(task)),
            Op::SaveFrameworkId(id) => format!("registered as the framework {id}"),
            Op::RemoveJob(job) => format!("cron job {} removed", self.job(Some(job.to_string()))),
            Op::RemoveTasks(ids) => match ids.as_slice() {
                [id] => format!("task {id} removed"),
                ids => format!("{} removed", count(ids.len() as u64, "task")),
            },
            Op::SaveQuota { role, quota } => format!("quota of {role} set to {}", amounts(quota)),
            Op::RemoveQuota(role) => format!("quota of {role} removed"),
            Op::SaveHostAttributes(host) => match host.mode {
                Some(mode) => format!("host {} saved, maintenance {mode}", host.host),
                None => format!("host {} saved", host.host),
            },
            Op::SaveHostMaintenanceRequest(request) => {
                format!("maintenance of {} requested", request.host)
            }
            Op::RemoveHostMaintenanceRequest(host) => {
                format!("maintenance request for {host} removed")
            }
            Op::Other { id, fields } if *id != op_id::SAVE_JOB => {
                return self.add_untyped(*id, fields);
            }
            Op::SaveCronJob(_) | Op::Other { .. } => {
                let job = op.saved_job().unwrap_or_default();
                let name = self.job(job.job_key().as_ref().map(JobKey::to_string));
                format!("cron job {name} scheduled at {}", job.schedule())
            }
        };
        self.add(text, None);
    }

    fn add_task(&mut self, task: &ScheduledTask) {
        let job = self.job(task.job_key().as_ref().map(JobKey::to_string));
        self.saw(task.last_event_ms());
        self.add(
            format!("{job}: {}", task.status),
            Some(task.assigned_task.instance_id),
        );
    }

    fn add_untyped(&mut self, id: i16, fields: &Struct) {
        let first = fields.get_struct(1).cloned().unwrap_or_default();
        let number = |id| first.get(id).and_then(Value::as_i32);
        let text = match id {
            op_id::REWRITE_TASK => format!(
                "configuration of the task {} rewritten",
                fields.str(1).unwrap_or_default()
            ),
            op_id::SAVE_LOCK => format!("{} locked", self.job(locked_job(&first))),
            op_id::REMOVE_LOCK => format!("{} unlocked", self.job(locked_job(fields))),
            op_id::SAVE_UPDATE => {
                let summary = JobUpdate::from_struct(first).summary.unwrap_or_default();
                let job = self.job(summary.job().map(JobKey::to_string));
                format!(
                    "update of {job} started by {}",
                    summary.user.as_deref().unwrap_or("an unknown user")
                )
            }
            op_id::SAVE_UPDATE_EVENT => {
                let event = JobUpdateEvent::from_struct(first);
                self.saw(Some(event.timestamp_ms));
                format!("{}: {}", self.update(fields), event.status)
            }
            op_id::SAVE_INSTANCE_EVENT => {
                self.saw(first.get(2).and_then(Value::as_i64));
                let action = number(3).and_then(|action| {
                    INSTANCE_ACTIONS.get(usize::try_from(action).ok()?.checked_sub(1)?)
                });
                let text = format!("{}: {}", self.update(fields), action.unwrap_or(&"changed"));
                return self.add(text, number(1));
            }
            op_id::PRUNE_UPDATES | op_id::REMOVE_UPDATES => "old updates removed".to_owned(),
            _ => format!("unknown operation {id}"),
        };
        self.add(text, None);
    }

    /// Names the update of an event. Up to 0.7, only its id is known.
    fn update(&mut self, fields: &Struct) -> String {
        let key = fields.get_struct(3).cloned().map(JobUpdateKey::from_struct);
        match key.and_then(|key| key.job) {
            Some(job) => format!("update of {}", self.job(Some(job.to_string()))),
            None => format!("update {}", fields.str(2).unwrap_or_default()),
        }
    }
}

fn amounts(quota: &ResourceAggregate) -> String {
    let (cpus, ram_mb, disk_mb) = quota.resources_flat();
    format!(
        "{} CPUs, {} MiB RAM, {} MiB disk",
        cpus.unwrap_or(0.0),
        ram_mb.unwrap_or(0),
        disk_mb.unwrap_or(0)
    )
}
