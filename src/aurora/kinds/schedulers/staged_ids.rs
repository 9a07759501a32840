//! Compares the tasks of a restored leader with the staged ones, by id.
//!
//! Their numbers can differ even while the leader is isolated from Mesos. From 0.20 on it replaces tasks that have been
//! partitioned for too long, and up to 0.15 it deletes old ended tasks.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::tasks::task_list::TaskList;
use actions::prelude::*;

/// Maximum number of ids in a message.
const SHOWN_MAX: usize = 3;

/// The ids of the staged tasks, as they are saved with the evidence.
#[derive(Serialize, Deserialize)]
pub(crate) struct StagedIds {
    ids: BTreeSet<String>,
    /// Those of them that have ended.
    #[serde(default)]
    ended: BTreeSet<String>,
    /// True if ended tasks were not listed.
    #[serde(default)]
    lacks_ended: bool,
}

impl StagedIds {
    pub fn new(list: &TaskList) -> Self {
        let tasks = || list.side.tasks.iter();
        Self {
            ids: tasks().map(|task| task.id.to_owned()).collect(),
            ended: tasks()
                .filter(|task| task.state.is_terminal())
                .map(|task| task.id.to_owned())
                .collect(),
            lacks_ended: list.lacks_ended,
        }
    }

    /// Reads the file that the outputs of `staged` name.
    pub async fn load(context: &Context<'_>, file: Option<&EvidenceFile>) -> Result<Self, String> {
        let bytes = context.read_evidence(file).await;
        let ids = bytes
            .map_err(error_text)
            .and_then(|bytes| serde_json::from_slice(&bytes).map_err(error_text));
        ids.map_err(|why| {
            format!("the tasks differ from the staged ones, whose list cannot be read here: {why}")
        })
    }

    /// Describes the changes that a leader makes by itself. Any other difference is an error.
    pub fn compare(&self, stored: &TaskList) -> Result<String, String> {
        let missing = self.ids.iter().map(String::as_str);
        let (deleted, lost): (Vec<_>, Vec<_>) = missing
            .filter(|id| !stored.has(id))
            .partition(|id| self.ended.contains(*id));
        let added = stored.side.tasks.iter().filter(|task| {
            !(self.ids.contains(task.id) || self.lacks_ended && !task.state.is_active())
        });
        let (successors, others): (Vec<_>, Vec<_>) = added.partition(|task| {
            let ancestor = stored.ancestors.get(task.id);
            ancestor.is_some_and(|id| self.ids.contains(id) || stored.has(id))
        });
        let others: Vec<&str> = others.into_iter().map(|task| task.id).collect();
        for (ids, what) in [(lost, "staged, but missing"), (others, "not staged")] {
            if !ids.is_empty() {
                let first = ids.iter().take(SHOWN_MAX).joined(", ");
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
    use aurora::types::{AssignedTask, ScheduleStatus, ScheduledTask};

    fn list(tasks: &[ScheduledTask]) -> TaskList {
        let mut list = TaskList::default();
        tasks.iter().for_each(|task| list.add(task));
        list
    }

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
        let staged = StagedIds::new(&list(&[runs(), ended()]));
        for (stored, is_accepted) in [
            (vec![runs()], true),
            (vec![runs(), ended(), new(Some("runs"))], true),
            (vec![ended()], false),
            (vec![runs(), new(None)], false),
            (vec![ended(), new(Some("runs"))], false),
        ] {
            let result = staged.compare(&list(&stored));
            assert_eq!(result.is_ok(), is_accepted, "{result:?}");
        }
    }
}
