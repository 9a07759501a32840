//! The prediction in a compact form, to compare it with the result later.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    assess::Assessment,
    fate::TaskFate,
    model::{FORMAT, ImpactVerdict},
    sides::BackupSide,
};
use crate::task_table::MasterTasks;

/// Predicted fates of a job's tasks.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PredictedJob {
    /// Common beginning of all its task ids.
    pub prefix: String,
    /// The rest of each id, by fate, one per line.
    pub tasks: BTreeMap<TaskFate, String>,
}

/// The prediction of an earlier step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ImpactPrediction {
    /// Format of this value.
    pub format: u32,
    /// The result as one word.
    pub verdict: ImpactVerdict,
    /// When the backup was taken, in milliseconds since the epoch.
    pub backup_timestamp_ms: Option<i64>,
    /// When the running tasks were read, in milliseconds since the epoch.
    pub at_ms: Option<i64>,
    /// Framework of a restored scheduler.
    pub framework_id: Option<String>,
    /// Number of processes that end because of the restore.
    pub kills: u64,
    /// Number of tasks whose id cannot be stored.
    pub unnamed: u64,
    /// Tasks by `role/environment/name`, without ended ones.
    pub jobs: BTreeMap<String, PredictedJob>,
}

impl ImpactPrediction {
    /// Creates the prediction from the comparison.
    pub(super) fn new(backup: &BackupSide, compared: &Assessment<'_>) -> Self {
        let mut jobs: BTreeMap<String, PredictedJob> = BTreeMap::new();
        let mut unnamed = 0;
        for_each_task(backup, compared, |job, id, _| {
            // Ids are stored one per line, and Aurora's ids contain no line breaks.
            if id.contains('\n') {
                unnamed += 1;
                return;
            }
            if let Some(predicted) = jobs.get_mut(job) {
                keep_common_prefix(&mut predicted.prefix, id);
            } else {
                jobs.entry(job.to_owned()).or_default().prefix = id.to_owned();
            }
        });
        for_each_task(backup, compared, |job, id, fate| {
            if let Some(predicted) = jobs.get_mut(job)
                && let Some(suffix) = id
                    .strip_prefix(predicted.prefix.as_str())
                    .filter(|suffix| !suffix.contains('\n'))
            {
                let suffixes = predicted.tasks.entry(fate).or_default();
                suffixes.push_str(suffix);
                suffixes.push('\n');
            }
        });
        Self {
            format: FORMAT,
            verdict: compared.impact.verdict,
            backup_timestamp_ms: backup.timestamp_ms,
            at_ms: compared.impact.live.at_ms,
            framework_id: backup.framework_id.clone(),
            kills: compared.impact.kills(),
            unnamed,
            jobs,
        }
    }

    /// Returns the ids of the running tasks that Aurora kills, at its first reconciliation or later.
    pub fn killed_ids(&self) -> std::collections::BTreeSet<String> {
        let mut ids = std::collections::BTreeSet::new();
        self.for_each_task(|_, id, fate| {
            if fate.is_killed() || fate == TaskFate::PendingRuns {
                ids.insert(id.to_owned());
            }
        });
        ids
    }

    /// Returns how many tasks have this fate.
    pub fn count(&self, fate: TaskFate) -> u64 {
        self.jobs
            .values()
            .filter_map(|job| job.tasks.get(&fate))
            .map(|suffixes| suffixes.split_terminator('\n').count() as u64)
            .sum()
    }

    /// Returns for each of the master's tasks whether it is predicted with a fate that `is_wanted`.
    pub(super) fn mask(&self, tasks: &MasterTasks, is_wanted: fn(TaskFate) -> bool) -> Vec<bool> {
        let mut marks = vec![false; tasks.len()];
        self.for_each_task(|_, id, fate| {
            if is_wanted(fate)
                && let Some(mark) = tasks
                    .position(id)
                    .and_then(|position| marks.get_mut(position))
            {
                *mark = true;
            }
        });
        marks
    }

    /// Calls `visit` for every task, with job, id and fate.
    pub fn for_each_task(&self, mut visit: impl FnMut(&str, &str, TaskFate)) {
        let mut id = String::new();
        for (job, predicted) in &self.jobs {
            for (fate, suffixes) in &predicted.tasks {
                for suffix in suffixes.split_terminator('\n') {
                    id.clear();
                    id.extend([predicted.prefix.as_str(), suffix]);
                    visit(job, &id, *fate);
                }
            }
        }
    }
}

/// Calls `visit` for every task that had not ended before, with job, id and fate.
fn for_each_task(
    backup: &BackupSide,
    compared: &Assessment<'_>,
    mut visit: impl FnMut(&str, &str, TaskFate),
) {
    for (task, fate) in backup.tasks.iter().zip(&compared.backup_fates) {
        if let Some(fate) = fate.filter(|fate| *fate != TaskFate::History) {
            visit(task.name, task.id, fate);
        }
    }
    for (position, fate) in compared.live_fates.iter().enumerate() {
        if let Some(fate) = fate
            && let Some(task) = compared.source.task_at(position)
        {
            visit(&task.job, &task.id, *fate);
        }
    }
}

/// Shortens `prefix` to the common beginning.
fn keep_common_prefix(prefix: &mut String, id: &str) {
    if id.starts_with(prefix.as_str()) {
        return;
    }
    let common = prefix
        .bytes()
        .zip(id.bytes())
        .take_while(|(a, b)| a == b)
        .count();
    prefix.truncate(prefix.floor_char_boundary(common));
}
