//! Compares the tasks of a restored leader with the staged ones, by id.
//!
//! Their numbers can differ even while the leader is isolated from Mesos. From 0.20 on it replaces tasks that have been
//! partitioned for too long, and up to 0.15 it deletes old ended tasks.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use actions::prelude::*;
use aurora::types::ScheduledTask;

/// Maximum number of ids in a message.
const SHOWN_MAX: usize = 3;

/// The ids of the staged tasks, as they are saved with the evidence.
#[derive(Serialize, Deserialize)]
pub(super) struct StagedIds {
    ids: BTreeSet<String>,
    /// Those of them that have ended.
    #[serde(default)]
    ended: BTreeSet<String>,
}

impl StagedIds {
    pub fn new(tasks: &[ScheduledTask]) -> Self {
        let id = |task: &ScheduledTask| task.id().to_owned();
        let ended = tasks.iter().filter(|task| task.status.is_terminal());
        Self {
            ids: tasks.iter().map(id).collect(),
            ended: ended.map(id).collect(),
        }
    }

    /// Reads the file that the outputs of `staged` name.
    pub async fn load(context: &Context<'_>, outputs: &Value) -> Result<Self, String> {
        let bytes = context.read_evidence(&outputs["evidence"]).await;
        let ids = bytes
            .map_err(error_text)
            .and_then(|bytes| serde_json::from_slice(&bytes).map_err(error_text));
        ids.map_err(|why| {
            format!("the tasks differ from the staged ones, whose list cannot be read here: {why}")
        })
    }

    /// Describes the changes that a leader makes by itself. Any other difference is an error.
    pub fn compare(&self, stored: &[ScheduledTask]) -> Result<String, String> {
        let stored_ids: BTreeSet<&str> = stored.iter().map(ScheduledTask::id).collect();
        let missing = self.ids.iter().map(String::as_str);
        let (deleted, lost): (Vec<_>, Vec<_>) = missing
            .filter(|id| !stored_ids.contains(id))
            .partition(|id| self.ended.contains(*id));
        let added = stored.iter().filter(|task| !self.ids.contains(task.id()));
        let (successors, others): (Vec<_>, Vec<_>) = added.partition(|task| {
            let ancestor = task.ancestor_id.as_deref();
            ancestor.is_some_and(|id| self.ids.contains(id) || stored_ids.contains(id))
        });
        let others: Vec<&str> = others.into_iter().map(ScheduledTask::id).collect();
        for (ids, what) in [(lost, "staged, but missing"), (others, "not staged")] {
            if !ids.is_empty() {
                let first = clean::line(ids.iter().take(SHOWN_MAX).joined(", "));
                return Err(format!(
                    "tasks that were {what}: {}, such as {first}",
                    ids.len()
                ));
            }
        }
        Ok(format!(
            "since the commit, Aurora has deleted {} ended ones and replaced {}",
            deleted.len(),
            successors.len()
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use aurora::types::{AssignedTask, ScheduleStatus};

    fn task(id: &str, status: ScheduleStatus, ancestor: Option<&str>) -> ScheduledTask {
        ScheduledTask {
            assigned_task: AssignedTask {
                task_id: id.to_owned(),
                ..AssignedTask::default()
            },
            status,
            ancestor_id: ancestor.map(str::to_owned),
            ..ScheduledTask::default()
        }
    }

    #[test]
    fn only_the_changes_of_an_isolated_leader_are_accepted() {
        let runs = || task("runs", ScheduleStatus::Running, None);
        let ended = || task("ended", ScheduleStatus::Finished, None);
        let new = |ancestor| task("new", ScheduleStatus::Pending, ancestor);
        let staged = StagedIds::new(&[runs(), ended()]);
        for (stored, is_accepted) in [
            (vec![runs()], true),
            (vec![runs(), ended(), new(Some("runs"))], true),
            (vec![ended()], false),
            (vec![runs(), new(None)], false),
            (vec![ended(), new(Some("runs"))], false),
        ] {
            let result = staged.compare(&stored);
            assert_eq!(result.is_ok(), is_accepted, "{result:?}");
        }
    }
}
