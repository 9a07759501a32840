//! Lists the tasks of a snapshot, with the main facts about each.

use super::walk::{BriefSink, WalkError, walk_from};
use crate::brief::TaskBrief;
use serde::{Deserialize, Serialize};
use std::io::Read;

/// Main facts about a task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskRow {
    pub id: String,
    /// `role/environment/name`; empty if the configuration does not contain it.
    pub job: String,
    /// Name of the state.
    pub status: String,
    /// Host, once assigned.
    pub host: Option<String>,
    /// Index within the job.
    pub instance: i32,
}

impl TaskRow {
    /// Copies the main facts about a task.
    pub fn of(task: &TaskBrief<'_>) -> Self {
        Self {
            id: task.id.to_owned(),
            job: task.job(),
            status: task.status.to_string(),
            host: task.host.map(str::to_owned),
            instance: task.instance,
        }
    }
}

#[derive(Default)]
struct Rows(Vec<TaskRow>);

impl BriefSink for Rows {
    fn task(&mut self, task: &TaskBrief<'_>) {
        self.0.push(TaskRow::of(task));
    }
}

/// Returns all tasks of a snapshot, in the order of the file. Memory grows with their number.
pub fn list_tasks_from(read: impl Read) -> Result<Vec<TaskRow>, WalkError> {
    let mut rows = Rows::default();
    match walk_from(read, &mut rows).error {
        None => Ok(rows.0),
        Some(error) => Err(error),
    }
}

/// As [`list_tasks_from`], for bytes in memory.
pub fn list_tasks(bytes: &[u8]) -> Result<Vec<TaskRow>, WalkError> {
    list_tasks_from(bytes)
}
