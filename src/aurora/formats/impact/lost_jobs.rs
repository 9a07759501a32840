//! Finds out which lost tasks Aurora has restarted under a new id, and which are gone for good.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{assess::instance_from_id, fate::TaskFate, prediction::ImpactPrediction};
use crate::task_table::MasterTasks;

/// Lost tasks of one job.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LostJob {
    /// `role/environment/name`; empty if unknown.
    pub job: String,
    /// Number of lost tasks.
    pub tasks: u64,
    /// How many of their instances run again, under a new id.
    pub again: u64,
    /// When the last of these started, in milliseconds since the epoch, according to the master.
    pub since_ms: Option<i64>,
    /// How many of their instances Aurora will restart.
    pub awaited: u64,
    /// How many may or may not run again.
    pub unknown: u64,
}

impl LostJob {
    /// Returns how many are gone for good: only their owners can start them again.
    pub fn lost_for_good(&self) -> u64 {
        self.tasks
            .saturating_sub(self.again + self.awaited + self.unknown)
    }
}

/// An instance of a job.
pub(super) type JobInstance = (String, i32);

/// Returns the instance that a task belongs to, if its id says so.
pub(super) fn job_instance(job: &str, id: &str) -> Option<JobInstance> {
    instance_from_id(id, job).map(|instance| (job.to_owned(), instance))
}

/// Collects the lost tasks.
#[derive(Default)]
pub(super) struct LostTasks {
    by_instance: BTreeMap<JobInstance, u64>,
    /// Tasks whose id does not contain the instance, by job.
    without_instance: BTreeMap<String, u64>,
}

impl LostTasks {
    pub fn add(&mut self, job: &str, id: &str) {
        match job_instance(job, id) {
            Some(instance) => *self.by_instance.entry(instance).or_default() += 1,
            None => *self.without_instance.entry(job.to_owned()).or_default() += 1,
        }
    }

    /// Returns the jobs, those with most lost tasks first.
    pub fn by_job(self, prediction: &ImpactPrediction, tasks: &MasterTasks) -> Vec<LostJob> {
        let running = self.running(prediction, tasks);
        let to_start = self.awaiting_restart(prediction);
        let mut jobs: BTreeMap<String, LostJob> = BTreeMap::new();
        for (instance, count) in self.by_instance {
            let lost = jobs.entry(instance.0.clone()).or_default();
            lost.tasks += count;
            if let Some(since_ms) = running.get(&instance) {
                lost.again += count;
                lost.since_ms = lost.since_ms.max(*since_ms);
            } else if to_start.contains(&instance) {
                lost.awaited += count;
            }
        }
        for (job, count) in self.without_instance {
            let lost = jobs.entry(job).or_default();
            lost.tasks += count;
            lost.unknown += count;
        }
        let mut jobs: Vec<LostJob> = jobs
            .into_iter()
            .map(|(job, lost)| LostJob { job, ..lost })
            .collect();
        // Jobs with equal numbers stay in the order of their names.
        jobs.sort_by_key(|job| Reverse(job.tasks));
        jobs
    }

    /// Returns which of these instances run, with the time of their newest status.
    fn running(
        &self,
        prediction: &ImpactPrediction,
        tasks: &MasterTasks,
    ) -> BTreeMap<JobInstance, Option<i64>> {
        // A task that will still be killed does not count.
        let is_doomed = prediction.mask(tasks, |fate| {
            fate.is_killed() || fate == TaskFate::PendingRuns
        });
        let mut running = BTreeMap::new();
        for (task, is_doomed) in tasks.iter().zip(is_doomed) {
            if !is_doomed
                && task.state.is_alive()
                && let Some(instance) = self.lost_instance(task.name, task.id)
            {
                running.insert(instance, task.newest_status_ms);
            }
        }
        running
    }

    /// Returns the instance of a task, if it is one of the lost ones.
    fn lost_instance(&self, job: &str, id: &str) -> Option<JobInstance> {
        job_instance(job, id).filter(|instance| self.by_instance.contains_key(instance))
    }

    /// Returns which of these instances the scheduler will restart, once it notices that they are gone.
    fn awaiting_restart(&self, prediction: &ImpactPrediction) -> BTreeSet<JobInstance> {
        let mut instances = BTreeSet::new();
        prediction.for_each_task(|job, id, fate| {
            let starts = fate.starts_new_task()
                || fate.is_kept()
                || matches!(
                    fate,
                    TaskFate::PendingRuns
                        | TaskFate::Assigned
                        | TaskFate::PartitionedGone
                        | TaskFate::EndedMeanwhile
                );
            if starts {
                instances.extend(self.lost_instance(job, id));
            }
        });
        instances
    }
}
