//! Compares two backups.
//!
//! The first is read into tables. The second is only streamed: of its tasks, only those that are missing in the
//! first are kept, up to the limits. Two backups of one state can have different bytes, because sets have no
//! order, so tasks are compared by id and everything else by name. A million tasks of the first backup need
//! about 150 MB.

use std::{collections::BTreeMap, io::Read};

use schemars::JsonSchema;
use serde::Serialize;

use super::items::{BackupItems, ItemChanges, ItemCollector, ItemKind};
use super::report::FORMAT;
use crate::{
    brief::{TaskBrief, job_parts},
    snapshot::{GROUPS_MAX, walk_from},
    task_table::{TaskTable, TaskView},
    types::ScheduleStatus,
};
use text::words::grouped;

/// Maximum number of listed ids per side.
const IDS_MAX: usize = 1_000;
/// Maximum number of listed jobs; all are counted.
const JOBS_MAX: usize = 10_000;

/// Why two backups cannot be compared.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DiffError {
    /// One of them cannot be decoded completely.
    #[error("it cannot be read completely: {0}")]
    Unreadable(String),
    /// One of them has more than can be compared.
    #[error("it has more {0} than can be compared")]
    TooMany(&'static str),
}

/// One of the two backups.
#[derive(Clone, Debug, Default, PartialEq, Serialize, JsonSchema)]
pub struct DiffSide {
    /// When it was taken, in milliseconds since the epoch.
    pub timestamp_ms: Option<i64>,
    /// Mesos framework id.
    pub framework_id: Option<String>,
    /// Version of the scheduler that wrote it.
    pub version: Option<String>,
    /// Length in bytes.
    pub size: u64,
    /// Tasks.
    pub tasks: u64,
    /// Tasks in an active state.
    pub active_tasks: u64,
    /// SQL statements, whose content is not compared.
    pub sql_statements: u64,
}

/// Tasks that only one backup has.
#[derive(Debug, Default, PartialEq, Serialize, JsonSchema)]
pub struct OneSidedTasks {
    /// How many.
    pub count: u64,
    /// How many of them are in an active state.
    pub active: u64,
    /// The first 1,000 ids.
    pub ids: Vec<String>,
}

impl OneSidedTasks {
    fn add(&mut self, id: &str, active: bool) {
        self.count += 1;
        self.active += u64::from(active);
        if self.ids.len() < IDS_MAX {
            self.ids.push(id.to_owned());
        }
    }
}

/// Tasks that changed from one state to another.
#[derive(Debug, PartialEq, Serialize, JsonSchema)]
pub struct Transition {
    /// State in the first.
    pub from: String,
    /// State in the second.
    pub to: String,
    /// How many.
    pub count: u64,
}

/// Differences between the tasks.
#[derive(Debug, Default, PartialEq, Serialize, JsonSchema)]
pub struct TaskChanges {
    /// Only in the second.
    pub added: OneSidedTasks,
    /// Only in the first.
    pub removed: OneSidedTasks,
    /// In both, but in another state.
    pub status_changed: u64,
    /// These, by states.
    pub transitions: Vec<Transition>,
    /// In both, but on another host or agent.
    pub moved: u64,
    /// In both, but with another job, instance, owner or resources. A scheduler never changes those.
    pub otherwise: u64,
}

impl TaskChanges {
    /// Returns whether something differs.
    pub fn has_changes(&self) -> bool {
        self.added.count + self.removed.count + self.status_changed + self.moved + self.otherwise
            > 0
    }
}

/// Differences within a job.
#[derive(Debug, Default, PartialEq, Serialize, JsonSchema)]
pub struct JobChange {
    /// `role/environment/name`.
    pub job: String,
    /// Active tasks in the first.
    pub active_before: u64,
    /// Active tasks in the second.
    pub active_after: u64,
    /// Tasks in any state in the first.
    pub tasks_before: u64,
    /// Tasks in any state in the second.
    pub tasks_after: u64,
    /// Tasks only in the second.
    pub added: u64,
    /// Tasks only in the first.
    pub removed: u64,
    /// Changed tasks that are in both.
    pub changed: u64,
}

/// Differences between the jobs, according to their tasks.
#[derive(Debug, Default, PartialEq, Serialize, JsonSchema)]
pub struct JobChanges {
    /// Jobs with tasks only in the second.
    pub added: u64,
    /// Jobs with tasks only in the first.
    pub removed: u64,
    /// Jobs of both with different tasks.
    pub changed: u64,
    /// All of these by name, the first 10,000.
    pub list: Vec<JobChange>,
    /// How many are not listed.
    pub more: u64,
}

/// Differences between the second backup and the first.
#[derive(Debug, PartialEq, Serialize, JsonSchema)]
pub struct BackupDiff {
    /// Version of this form: 1.
    pub format: u32,
    /// The first.
    pub before: DiffSide,
    /// The second.
    pub after: DiffSide,
    /// Whether only the time, the version and the order of bytes differ.
    pub equal: bool,
    /// Milliseconds from the first to the second; negative if the first is the newer one.
    pub apart_ms: Option<i64>,
    /// Whether they belong to different frameworks: another cluster, or one that was started from nothing.
    pub framework_changed: bool,
    /// Tasks.
    pub tasks: TaskChanges,
    /// Jobs.
    pub jobs: JobChanges,
    /// Cron jobs.
    pub cron_jobs: ItemChanges,
    /// Quotas.
    pub quotas: ItemChanges,
    /// Job updates.
    pub job_updates: ItemChanges,
    /// Hosts, with their maintenance and attributes.
    pub hosts: ItemChanges,
    /// Locks.
    pub locks: ItemChanges,
    /// Maintenance requests.
    pub maintenance_requests: ItemChanges,
}

impl BackupDiff {
    /// Returns the differences of one kind.
    pub fn items(&self, kind: ItemKind) -> &ItemChanges {
        match kind {
            ItemKind::CronJob => &self.cron_jobs,
            ItemKind::Quota => &self.quotas,
            ItemKind::JobUpdate => &self.job_updates,
            ItemKind::Host => &self.hosts,
            ItemKind::Lock => &self.locks,
            ItemKind::MaintenanceRequest => &self.maintenance_requests,
        }
    }

    /// Returns a summary for one table cell, for example `+3 -1 tasks, +1 job`.
    pub fn headline(&self) -> String {
        if self.equal {
            return "nothing changed".to_owned();
        }
        let tasks = &self.tasks;
        let kinds = [
            (ItemKind::CronJob, "cron job"),
            (ItemKind::Quota, "quota"),
            (ItemKind::JobUpdate, "update"),
            (ItemKind::Host, "host"),
            (ItemKind::MaintenanceRequest, "maintenance request"),
        ];
        let items = kinds.map(|(kind, label)| {
            let items = self.items(kind);
            format_changes([items.added, items.removed, items.changed], label)
        });
        let changed = [tasks.added.count, tasks.removed.count, tasks.status_changed];
        let mut parts: Vec<String> = format_changes(changed, "task")
            .into_iter()
            .chain(format_changes(
                [self.jobs.added, self.jobs.removed, 0],
                "job",
            ))
            .chain(items.into_iter().flatten())
            .collect();
        if self.framework_changed {
            parts.push("another framework".to_owned());
        }
        if parts.is_empty() {
            "details changed".to_owned()
        } else {
            parts.join(", ")
        }
    }
}

/// Formats the numbers of added, removed and changed things, for example `3 more and 1 fewer tasks`. `None` if all are 0.
fn format_changes(counts: [u64; 3], noun: &str) -> Option<String> {
    let parts: Vec<String> = ["more", "fewer", "changed"]
        .iter()
        .zip(counts)
        .filter(|(_, count)| *count > 0)
        .map(|(change, count)| format!("{} {change}", grouped(count)))
        .collect();
    let plural = if counts.iter().sum::<u64>() == 1 {
        ""
    } else {
        "s"
    };
    (!parts.is_empty()).then(|| format!("{} {noun}{plural}", parts.join(" and ")))
}

/// The first backup of a comparison, in memory.
pub struct DiffBase {
    side: DiffSide,
    tasks: TaskTable,
    items: BackupItems,
}

impl DiffBase {
    /// Reads a file.
    pub fn read(mut file: impl Read) -> Result<Self, DiffError> {
        let (mut tasks, mut is_full) = (TaskTable::default(), false);
        let read = read_side(&mut file, &mut |task| is_full |= tasks.add(task).is_err());
        if is_full {
            return Err(DiffError::TooMany("tasks"));
        }
        let (side, items) = read?;
        Ok(Self { side, tasks, items })
    }
}

/// Reads a backup, and passes each task on.
fn read_side(
    file: &mut dyn Read,
    on_task: &mut dyn FnMut(&TaskBrief<'_>),
) -> Result<(DiffSide, BackupItems), DiffError> {
    let (mut tasks, mut active_tasks) = (0, 0);
    let mut collector = ItemCollector {
        items: BackupItems::default(),
        on_task: &mut |task| {
            tasks += 1;
            active_tasks += u64::from(task.status.is_active());
            on_task(task);
        },
    };
    let info = walk_from(file, &mut collector);
    let items = collector.items;
    if let Some(error) = info.error {
        return Err(DiffError::Unreadable(error.to_string()));
    }
    if items.too_many {
        return Err(DiffError::TooMany("entries of one kind"));
    }
    let side = DiffSide {
        timestamp_ms: info.timestamp_ms,
        framework_id: info.framework_id(),
        version: info.build_version(),
        size: info.size,
        tasks,
        active_tasks,
        sql_statements: info.db_statements,
    };
    Ok((side, items))
}

/// The differences between the tasks, while the second backup is read.
#[derive(Default)]
struct TaskDiffer {
    /// For each task of the first backup, whether the second has it.
    is_in_both: Vec<bool>,
    tasks: TaskChanges,
    transitions: BTreeMap<(ScheduleStatus, ScheduleStatus), u64>,
    jobs: BTreeMap<String, JobChange>,
    too_many_jobs: bool,
}

impl TaskDiffer {
    fn job(&mut self, name: String) -> Option<&mut JobChange> {
        if self.jobs.len() >= GROUPS_MAX && !self.jobs.contains_key(&name) {
            self.too_many_jobs = true;
            return None;
        }
        Some(self.jobs.entry(name).or_default())
    }

    /// Compares a task that is in both, and returns whether it changed.
    fn compare(&mut self, old: TaskView<'_, ScheduleStatus>, brief: &TaskBrief<'_>) -> bool {
        let new = TaskView::from_brief(brief, "");
        let status_changed = old.state != new.state;
        if status_changed {
            self.tasks.status_changed += 1;
            *self.transitions.entry((old.state, new.state)).or_default() += 1;
        }
        let moved = old.host != new.host || old.agent_id != new.agent_id;
        self.tasks.moved += u64::from(moved);
        let is_same_config = job_parts(old.name) == (brief.role, brief.environment, brief.name)
            && old.instance == new.instance
            && old.is_service == new.is_service
            && old.resources == new.resources
            && old.owner == new.owner;
        self.tasks.otherwise += u64::from(!is_same_config);
        status_changed || moved || !is_same_config
    }

    /// Adds a task of the second backup.
    fn add_after(&mut self, before: &TaskTable, task: &TaskBrief<'_>) {
        let active = task.status.is_active();
        let position = before.position(task.id);
        let changed = position
            .and_then(|position| before.get(position))
            .is_some_and(|old| self.compare(old, task));
        match position.and_then(|position| self.is_in_both.get_mut(position)) {
            Some(seen) => *seen = true,
            None => self.tasks.added.add(task.id, active),
        }
        if let Some(job) = self.job(task.job()) {
            job.tasks_after += 1;
            job.active_after += u64::from(active);
            job.added += u64::from(position.is_none());
            job.changed += u64::from(changed);
        }
    }

    /// Adds the tasks of the first backup, after all of the second.
    fn finish(mut self, before: &TaskTable) -> Result<(TaskChanges, JobChanges), DiffError> {
        for (old, is_in_both) in before.iter().zip(std::mem::take(&mut self.is_in_both)) {
            let active = old.state.is_active();
            if !is_in_both {
                self.tasks.removed.add(old.id, active);
            }
            if let Some(job) = self.job(old.name.to_owned()) {
                job.tasks_before += 1;
                job.active_before += u64::from(active);
                job.removed += u64::from(!is_in_both);
            }
        }
        if self.too_many_jobs {
            return Err(DiffError::TooMany("jobs"));
        }
        let mut tasks = self.tasks;
        for ((from, to), count) in self.transitions {
            tasks.transitions.push(Transition {
                from: from.to_string(),
                to: to.to_string(),
                count,
            });
        }
        tasks
            .transitions
            .sort_by(|a, b| (b.count, &a.from, &a.to).cmp(&(a.count, &b.from, &b.to)));
        tasks.added.ids.sort_unstable();
        tasks.removed.ids.sort_unstable();
        Ok((tasks, job_changes(self.jobs)))
    }
}

/// Compares the second backup with the first.
pub fn diff(before: &DiffBase, mut after: impl Read) -> Result<BackupDiff, DiffError> {
    let mut comparison = TaskDiffer {
        is_in_both: vec![false; before.tasks.len()],
        ..TaskDiffer::default()
    };
    let (side, items) = read_side(&mut after, &mut |task| {
        comparison.add_after(&before.tasks, task);
    })?;
    let (tasks, jobs) = comparison.finish(&before.tasks)?;
    // SQL statements may contain what the lists lack, so different lists mean nothing.
    let in_sql = before.side.sql_statements > 0 || side.sql_statements > 0;
    let changes = ItemKind::ALL.map(|kind| {
        if in_sql && !matches!(kind, ItemKind::CronJob | ItemKind::MaintenanceRequest) {
            return ItemChanges::default();
        }
        before.items.diff(&items, kind)
    });
    let framework_changed = before.side.framework_id != side.framework_id;
    let equal = !tasks.has_changes()
        && !changes.iter().any(ItemChanges::has_changes)
        && !framework_changed
        && before.side.tasks == side.tasks
        && before.side.sql_statements == side.sql_statements;
    let [
        cron_jobs,
        quotas,
        job_updates,
        hosts,
        locks,
        maintenance_requests,
    ] = changes;
    Ok(BackupDiff {
        format: FORMAT,
        apart_ms: side
            .timestamp_ms
            .and_then(|after| after.checked_sub(before.side.timestamp_ms?)),
        before: before.side.clone(),
        after: side,
        equal,
        framework_changed,
        tasks,
        jobs,
        cron_jobs,
        quotas,
        job_updates,
        hosts,
        locks,
        maintenance_requests,
    })
}

fn job_changes(by_name: BTreeMap<String, JobChange>) -> JobChanges {
    let mut changes = JobChanges::default();
    for (name, job) in by_name {
        match (job.tasks_before, job.tasks_after) {
            (0, _) => changes.added += 1,
            (_, 0) => changes.removed += 1,
            _ if job.added + job.removed + job.changed > 0 => changes.changed += 1,
            _ => continue,
        }
        if changes.list.len() < JOBS_MAX {
            changes.list.push(JobChange { job: name, ..job });
        } else {
            changes.more += 1;
        }
    }
    changes
}
