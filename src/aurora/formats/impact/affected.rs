//! The affected tasks, packed, because there may be a million.

use std::{borrow::Cow, fmt};

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{
    Deserialize, Deserializer, Serialize, Serializer,
    de::{Error as _, SeqAccess, Visitor},
};

use super::fate::TaskFate;
use crate::interner::{Interner, InternerFull, ResourceInterner, Symbol};
use crate::task_table::TaskView;

/// A task that the restore affects.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct AffectedTask<'a> {
    /// Id.
    pub id: Cow<'a, str>,
    /// The fate of the task; `None` only in an unset value.
    pub fate: Option<TaskFate>,
    /// `role/environment/name`; empty if unknown, like the texts below.
    pub job: Cow<'a, str>,
    /// Index within the job.
    pub instance: Option<i32>,
    /// State in the backup.
    pub in_backup: Cow<'a, str>,
    /// State according to the master, otherwise the scheduler.
    pub now: Cow<'a, str>,
    /// Host.
    pub host: Cow<'a, str>,
    /// Contact e-mail, else user.
    pub owner: Cow<'a, str>,
    /// Cores.
    pub cpus: Option<f64>,
    /// Memory in MiB.
    pub ram_mb: Option<f64>,
    /// Disk in MiB.
    pub disk_mb: Option<f64>,
}

impl<'a> AffectedTask<'a> {
    /// Copies everything except the state. The fate is not set yet.
    pub(super) fn from_task<S>(task: &TaskView<'a, S>) -> Self {
        let (cpus, ram_mb, disk_mb) = task.resources;
        Self {
            id: task.id.into(),
            job: task.name.into(),
            instance: Some(task.instance),
            host: task.host.into(),
            owner: task.owner.into(),
            cpus,
            ram_mb,
            disk_mb,
            ..Self::default()
        }
    }
}

/// An [`AffectedTask`] with interned texts.
#[derive(Debug, Clone)]
struct PackedAffectedTask {
    id_start: u32,
    id_end: u32,
    fate: TaskFate,
    instance: Option<i32>,
    job: Symbol,
    in_backup: Symbol,
    now: Symbol,
    host: Symbol,
    owner: Symbol,
    resources: Symbol,
}

/// The tasks that the restore affects.
#[derive(Debug, Clone, Default)]
pub struct AffectedTasks {
    ids: String,
    rows: Vec<PackedAffectedTask>,
    texts: Interner,
    resources: ResourceInterner,
}

/// Compares the tasks, not how they are packed.
impl PartialEq for AffectedTasks {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl AffectedTasks {
    /// Returns the number of tasks.
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Returns whether no task is affected.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// Returns all tasks, ordered by fate, job, instance and id.
    pub fn iter(&self) -> impl Iterator<Item = AffectedTask<'_>> {
        self.rows.iter().map(|row| {
            let (cpus, ram_mb, disk_mb) = self.resources.get(row.resources);
            AffectedTask {
                id: Cow::Borrowed(self.id(row)),
                fate: Some(row.fate),
                job: self.text(row.job),
                instance: row.instance,
                in_backup: self.text(row.in_backup),
                now: self.text(row.now),
                host: self.text(row.host),
                owner: self.text(row.owner),
                cpus,
                ram_mb,
                disk_mb,
            }
        })
    }

    /// Returns the ids of tasks with this fate, ordered by job, instance and id.
    pub fn ids_with(&self, fate: TaskFate) -> impl Iterator<Item = &str> {
        self.rows
            .iter()
            .filter(move |row| row.fate == fate)
            .map(|row| self.id(row))
    }

    fn id(&self, row: &PackedAffectedTask) -> &str {
        self.ids
            .get(row.id_start as usize..row.id_end as usize)
            .unwrap_or_default()
    }

    fn text(&self, sym: Symbol) -> Cow<'_, str> {
        Cow::Borrowed(self.texts.get(sym))
    }

    /// Adds a task. Call [`Self::sort`] after the last one.
    pub(super) fn add(&mut self, task: &AffectedTask<'_>) -> Result<(), InternerFull> {
        let id_start = self.ids.len() as u32;
        let id_end = u32::try_from(self.ids.len() + task.id.len()).map_err(|_| InternerFull)?;
        self.ids.push_str(&task.id);
        let row = PackedAffectedTask {
            id_start,
            id_end,
            fate: task.fate.unwrap_or(TaskFate::Unknown),
            instance: task.instance,
            job: self.texts.intern(&task.job)?,
            in_backup: self.texts.intern(&task.in_backup)?,
            now: self.texts.intern(&task.now)?,
            host: self.texts.intern(&task.host)?,
            owner: self.texts.intern(&task.owner)?,
            resources: self
                .resources
                .intern((task.cpus, task.ram_mb, task.disk_mb))?,
        };
        self.rows.push(row);
        Ok(())
    }

    /// Sorts the tasks.
    pub(super) fn sort(&mut self) {
        // Comparing ranks is faster than comparing the names of jobs.
        let mut order: Vec<(&str, usize)> = self.texts.iter().zip(0..).collect();
        order.sort_unstable();
        let mut rank = vec![0; order.len()];
        for (position, (_, index)) in order.into_iter().enumerate() {
            if let Some(rank) = rank.get_mut(index) {
                *rank = position;
            }
        }
        let mut rows = std::mem::take(&mut self.rows);
        rows.sort_unstable_by(|a, b| {
            let (job_a, job_b) = (rank.get(a.job.index()), rank.get(b.job.index()));
            (a.fate, job_a, a.instance)
                .cmp(&(b.fate, job_b, b.instance))
                .then_with(|| self.id(a).cmp(self.id(b)))
        });
        self.rows = rows;
    }
}

impl Serialize for AffectedTasks {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.iter())
    }
}

impl<'de> Deserialize<'de> for AffectedTasks {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct TaskListVisitor;
        impl<'de> Visitor<'de> for TaskListVisitor {
            type Value = AffectedTasks;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a list of tasks")
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<AffectedTasks, A::Error> {
                let mut affected = AffectedTasks::default();
                while let Some(task) = list.next_element::<AffectedTask<'_>>()? {
                    affected.add(&task).map_err(A::Error::custom)?;
                }
                Ok(affected)
            }
        }
        deserializer.deserialize_seq(TaskListVisitor)
    }
}

impl JsonSchema for AffectedTasks {
    fn schema_name() -> Cow<'static, str> {
        "AffectedTasks".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        Vec::<AffectedTask<'static>>::json_schema(generator)
    }
}
