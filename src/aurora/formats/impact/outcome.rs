//! Compares the prediction with what happened.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    assess::instance_from_id,
    fate::TaskFate,
    lost_jobs::{JobInstance, LostJob, LostTasks, job_instance},
    model::FORMAT,
    prediction::ImpactPrediction,
    sides::{LiveSide, MasterAnswer},
};
use crate::author::Author;
use crate::mesos::state::{FrameworkStatus, MasterState, MesosFramework, TaskState};
use crate::task_table::MasterTasks;

/// Maximum number of listed ids per list; the counts are always complete.
pub const IDS_MAX: usize = 1000;

/// A number of tasks, and the first of them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TaskSample {
    /// How many.
    pub count: u64,
    /// The first ids, by job.
    pub ids: Vec<String>,
}

impl TaskSample {
    fn add(&mut self, id: &str) {
        self.count += 1;
        if self.ids.len() < IDS_MAX {
            self.ids.push(id.to_owned());
        }
    }
}

/// State of the framework after the restore.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum FrameworkOutcome {
    /// The scheduler registered with the framework of the backup.
    AsPredicted,
    /// No scheduler is registered with it yet.
    NotYet,
    /// A scheduler is registered with another framework.
    Another,
    /// Unknown.
    #[default]
    Unknown,
}

/// The real effect, compared with the prediction.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RestoreOutcome {
    /// Format of this value.
    pub format: u32,
    /// When it was seen, in milliseconds since the epoch.
    pub at_ms: Option<i64>,
    /// Why nothing is known about the tasks, if so.
    pub unknown: Option<String>,
    /// The framework.
    pub framework: FrameworkOutcome,
    /// Predicted to be killed, and gone.
    pub killed: TaskSample,
    /// Also gone: tasks that were PENDING or ASSIGNED in the backup, which the prediction counts separately.
    #[serde(default)]
    pub killed_besides: TaskSample,
    /// How many of them were ASSIGNED in the backup: the scheduler killed them because their status came too
    /// late.
    #[serde(default)]
    pub killed_assigned: u64,
    /// PENDING in the backup, and still running: a later reconciliation kills them.
    #[serde(default)]
    pub killed_later: TaskSample,
    /// Predicted to be killed, but still running.
    pub still_alive: TaskSample,
    /// Predicted to be kept, and still running.
    pub kept: u64,
    /// Predicted to be kept, but on an unreachable agent: it is unknown whether they run.
    #[serde(default)]
    pub unreachable: TaskSample,
    /// Tasks that Aurora's ordinary work or a person has ended, according to a scheduler.
    pub ended: u64,
    /// Predicted to be kept, but gone.
    pub gone_unpredicted: TaskSample,
    /// Predicted to be restarted, and a new task of the same job and instance is running.
    pub restarted: TaskSample,
    /// Predicted to be restarted, but no new task is running yet.
    pub not_restarted: TaskSample,
    /// Running now, but neither running before nor predicted.
    pub new: TaskSample,
    /// Running, without a prediction.
    pub unpredicted_alive: u64,
    /// All gone tasks by job, and what runs in their place.
    #[serde(default)]
    pub lost_jobs: Vec<LostJob>,
}

impl RestoreOutcome {
    /// Returns whether nothing differs from the prediction.
    pub fn is_as_predicted(&self) -> bool {
        self.unknown.is_none()
            && self.framework == FrameworkOutcome::AsPredicted
            && self.still_alive.count == 0
            && self.gone_unpredicted.count == 0
            && self.not_restarted.count == 0
    }
}

/// Compares the prediction with the running tasks.
pub fn compare(prediction: &ImpactPrediction, live: &LiveSide) -> RestoreOutcome {
    compare_with_authors(prediction, live, &BTreeMap::new())
}

/// Returns the tasks that no longer run, and that something other than the restore may have ended.
pub fn ends_to_explain(prediction: &ImpactPrediction, live: &LiveSide) -> Vec<String> {
    let mut ids = Vec::new();
    let own = prediction
        .framework_id
        .as_deref()
        .and_then(|id| live.master.state()?.framework(id));
    if let Some(framework) = own {
        prediction.for_each_task(|_, id, fate| {
            if may_end_otherwise(fate)
                && !framework
                    .tasks
                    .find(id)
                    .is_some_and(|task| task.state.is_alive())
            {
                ids.push(id.to_owned());
            }
        });
    }
    ids
}

fn may_end_otherwise(fate: TaskFate) -> bool {
    fate.is_kept()
        || fate.is_killed_early()
        || matches!(fate, TaskFate::Assigned | TaskFate::Restarted)
}

/// As [`compare`]. `authors` says who has ended tasks, by their ids.
pub fn compare_with_authors(
    prediction: &ImpactPrediction,
    live: &LiveSide,
    authors: &BTreeMap<String, Author>,
) -> RestoreOutcome {
    let mut outcome = RestoreOutcome {
        format: FORMAT,
        at_ms: live.at_ms,
        ..RestoreOutcome::default()
    };
    let state = match &live.master {
        MasterAnswer::Answered(state) if state.is_leading() != Some(false) => state,
        MasterAnswer::Answered(_) => {
            outcome.unknown = Some("the Mesos master that answered is not the leader".to_owned());
            return outcome;
        }
        MasterAnswer::NoAnswer(why) => {
            outcome.unknown = Some(why.clone());
            return outcome;
        }
    };
    if let Some(hidden) = state.hidden_data_reason() {
        outcome.unknown = Some(hidden);
        return outcome;
    }
    let own_framework = prediction
        .framework_id
        .as_deref()
        .and_then(|id| state.framework(id));
    outcome.framework = framework_outcome(own_framework, state);
    let no_tasks = MasterTasks::default();
    let tasks = own_framework.map_or(&no_tasks, |framework| &framework.tasks);
    let mut new = new_tasks(prediction, tasks);
    let mut gone = LostTasks::default();
    prediction.for_each_task(|job, id, fate| {
        let now = tasks.find(id).map(|task| task.state);
        match (fate, now.is_some_and(TaskState::is_alive)) {
            _ if fate.is_kept() && now == Some(TaskState::Unreachable) => {
                outcome.unreachable.add(id);
            }
            (_, true) if fate.is_killed() => outcome.still_alive.add(id),
            (_, true) if fate.is_kept() => outcome.kept += 1,
            (TaskFate::PendingRuns, true) => outcome.killed_later.add(id),
            (_, true) => outcome.unpredicted_alive += 1,
            (_, false)
                if may_end_otherwise(fate) && authors.get(id).is_some_and(Author::explains_end) =>
            {
                outcome.ended += 1;
                remove_successor(&mut new, job, id);
                return;
            }
            (_, false) if fate.is_killed() => {
                gone.add(job, id);
                outcome.killed.add(id);
            }
            (TaskFate::PendingRuns | TaskFate::Assigned, false) => {
                gone.add(job, id);
                outcome.killed_besides.add(id);
                outcome.killed_assigned += u64::from(fate == TaskFate::Assigned);
                // The prediction also includes the task that replaces it.
                if remove_successor(&mut new, job, id) {
                    outcome.restarted.add(id);
                }
            }
            (_, false) if fate.is_kept() => {
                gone.add(job, id);
                outcome.gone_unpredicted.add(id);
            }
            (_, false) => {}
        }
        if matches!(fate, TaskFate::Restarted | TaskFate::Replaced) {
            if remove_successor(&mut new, job, id) {
                outcome.restarted.add(id);
            } else {
                outcome.not_restarted.add(id);
            }
        }
    });
    // A task that the master does not list may be hidden, or on an agent that is not back.
    if let Some(why) = state.unlisted_tasks_reason().filter(|_| outcome.lost() > 0) {
        return RestoreOutcome {
            format: FORMAT,
            at_ms: live.at_ms,
            unknown: Some(why),
            ..RestoreOutcome::default()
        };
    }
    for id in new.into_values().flatten() {
        outcome.new.add(&id);
    }
    outcome.lost_jobs = gone.by_job(prediction, tasks);
    outcome
}

fn framework_outcome(
    own_framework: Option<&MesosFramework>,
    state: &MasterState,
) -> FrameworkOutcome {
    if own_framework.is_some_and(|framework| framework.status == FrameworkStatus::Active) {
        FrameworkOutcome::AsPredicted
    } else if state
        .aurora_frameworks()
        .any(|framework| framework.status == FrameworkStatus::Active)
    {
        FrameworkOutcome::Another
    } else {
        FrameworkOutcome::NotYet
    }
}

/// Ids of running tasks without a prediction, by job and instance (-1 if unknown).
type NewTasks = BTreeMap<JobInstance, Vec<String>>;

/// Removes the new tasks of the same instance as this one, and returns whether there were any.
fn remove_successor(new: &mut NewTasks, job: &str, id: &str) -> bool {
    job_instance(job, id).is_some_and(|instance| new.remove(&instance).is_some())
}

fn new_tasks(prediction: &ImpactPrediction, tasks: &MasterTasks) -> NewTasks {
    let mut new = NewTasks::new();
    for (task, is_predicted) in tasks.iter().zip(prediction.mask(tasks, |_| true)) {
        if !is_predicted && task.state.is_alive() {
            let instance = instance_from_id(task.id, task.name).unwrap_or(-1);
            new.entry((task.name.to_owned(), instance))
                .or_default()
                .push(task.id.to_owned());
        }
    }
    new
}

impl RestoreOutcome {
    /// Returns how many tasks are gone.
    pub fn lost(&self) -> u64 {
        self.killed.count + self.killed_besides.count + self.gone_unpredicted.count
    }

    /// Describes the gone tasks, grouped as in the prediction; empty if there are none.
    pub fn describe_lost(&self) -> String {
        let later = self
            .killed_besides
            .count
            .saturating_sub(self.killed_assigned);
        let parts = [
            (self.killed.count, "killed at the first reconciliation"),
            (later, "killed later"),
            (
                self.killed_assigned,
                "killed because their status came too late (ASSIGNED in the backup)",
            ),
            (self.gone_unpredicted.count, "lost UNEXPECTEDLY"),
        ];
        let parts = parts.iter().filter(|(count, _)| *count > 0);
        let parts: Vec<String> = parts
            .map(|(count, what)| format!("{count} {what}"))
            .collect();
        parts.join(", ")
    }

    /// Adds up one number of all jobs with gone tasks.
    pub fn lost_sum(&self, count: impl Fn(&LostJob) -> u64) -> u64 {
        self.lost_jobs.iter().map(count).sum()
    }

    /// Describes the result, one sentence per line; differences come first.
    pub fn describe(&self) -> Vec<String> {
        if let Some(why) = &self.unknown {
            return vec![format!("It is unknown what happened to the tasks: {why}.")];
        }
        let counts = [
            (
                self.gone_unpredicted.count,
                "should have been kept, but is GONE",
                "should have been kept, but are GONE",
            ),
            (
                self.still_alive.count,
                "should have been killed, but still runs",
                "should have been killed, but still run",
            ),
            (
                self.not_restarted.count,
                "should have been restarted, but no new task runs in its place",
                "should have been restarted, but no new tasks run in their place",
            ),
            (
                self.unreachable.count,
                "should have been kept, but its agent is unreachable",
                "should have been kept, but their agents are unreachable",
            ),
            (
                self.new.count,
                "is new and was not predicted",
                "are new and were not predicted",
            ),
            (
                self.killed.count,
                "was killed as predicted",
                "were killed as predicted",
            ),
            (
                self.killed_besides.count,
                "more was killed, as predicted: it was PENDING or ASSIGNED in the backup",
                "more were killed, as predicted: they were PENDING or ASSIGNED in the backup",
            ),
            (
                self.killed_later.count,
                "will be killed later, as predicted: it was PENDING in the backup",
                "will be killed later, as predicted: they were PENDING in the backup",
            ),
            (
                self.restarted.count,
                "was restarted as predicted",
                "were restarted as predicted",
            ),
            (self.kept, "was kept as predicted", "were kept as predicted"),
            (
                self.ended,
                "was ended by Aurora's ordinary work or by a person",
                "were ended by Aurora's ordinary work or by people",
            ),
        ];
        let mut sentences: Vec<String> = counts
            .iter()
            .filter_map(|(count, singular, plural)| match count {
                0 => None,
                1 => Some(format!("1 task {singular}.")),
                _ => Some(format!("{count} tasks {plural}.")),
            })
            .collect();
        sentences.push(
            match self.framework {
                FrameworkOutcome::AsPredicted => "A scheduler is registered with the framework of the backup.",
                FrameworkOutcome::NotYet => "No scheduler is registered with the framework of the backup yet.",
                FrameworkOutcome::Another => {
                    "A scheduler is registered with ANOTHER framework, not with the one of the backup."
                }
                FrameworkOutcome::Unknown => "It is unknown which framework is registered.",
            }
            .to_owned(),
        );
        sentences
    }
}
