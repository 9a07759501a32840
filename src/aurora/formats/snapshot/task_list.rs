//! Lists the tasks of a backup, so that tests can compare a cluster with it.

use super::walk::{SnapshotSink, WalkError, walk_from};
use crate::brief::TaskBrief;

/// The parts of a [`TaskBrief`] that outlive the reading.
pub struct TaskRow {
    pub id: String,
    pub job: String,
    pub status: String,
    pub host: Option<String>,
}

impl SnapshotSink for Vec<TaskRow> {
    fn task(&mut self, task: &TaskBrief<'_>) {
        self.push(TaskRow {
            id: task.id.to_owned(),
            job: task.job(),
            status: task.status.to_string(),
            host: task.host.map(str::to_owned),
        });
    }
}

/// Returns all tasks of a backup, in the order of the file.
pub fn list_tasks(bytes: &[u8]) -> Result<Vec<TaskRow>, WalkError> {
    let mut rows = Vec::new();
    walk_from(bytes, &mut rows).error.map_or(Ok(rows), Err)
}
