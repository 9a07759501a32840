//! Compares the prediction with what happened.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    assess::instance_in,
    fate::Fate,
    lost_jobs::{Gone, JobInstance, LostJob, job_instance},
    model::FORMAT,
    prediction::Prediction,
    sides::{LiveSide, Master},
};
use crate::mesos::state::{Framework, MasterState, Standing};
use crate::task_table::MasterTasks;
use crate::types::ScheduleStatus;

/// Maximum number of listed ids per list; the counts are always complete.
pub const IDS_MAX: usize = 1000;

/// A number of tasks, and the first of them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Seen {
    /// How many.
    pub count: u64,
    /// The first ids, by job.
    pub ids: Vec<String>,
}

impl Seen {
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
pub enum FrameworkSeen {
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
pub struct Outcome {
    /// Format of this value.
    pub format: u32,
    /// When it was seen, in milliseconds since the epoch.
    pub at_ms: Option<i64>,
    /// Why nothing is known about the tasks, if so.
    pub unknown: Option<String>,
    /// The framework.
    pub framework: FrameworkSeen,
    /// Predicted to be killed, and gone.
    pub killed: Seen,
    /// Also gone: tasks that were PENDING or ASSIGNED in the backup, which the prediction counts separately.
    #[serde(default)]
    pub killed_besides: Seen,
    /// How many of them were ASSIGNED in the backup: the scheduler killed them because their status came too
    /// late.
    #[serde(default)]
    pub killed_assigned: u64,
    /// PENDING in the backup, and still running: a later reconciliation kills them.
    #[serde(default)]
    pub killed_later: Seen,
    /// Predicted to be killed, but still running.
    pub still_alive: Seen,
    /// Predicted to be kept, and still running.
    pub kept: u64,
    /// Tasks that should have been kept, but ended without a kill, according to a scheduler.
    pub ended: u64,
    /// Predicted to be kept, but gone.
    pub gone_unpredicted: Seen,
    /// Predicted to be restarted, and a new task of the same job and instance is running.
    pub restarted: Seen,
    /// Predicted to be restarted, but no new task is running yet.
    pub not_restarted: Seen,
    /// Running now, but neither running before nor predicted.
    pub new: Seen,
    /// Running, without a prediction.
    pub unpredicted_alive: u64,
    /// All gone tasks by job, and what runs in their place.
    #[serde(default)]
    pub lost_jobs: Vec<LostJob>,
}

impl Outcome {
    /// Returns whether nothing differs from the prediction.
    pub fn is_as_predicted(&self) -> bool {
        self.unknown.is_none()
            && self.framework == FrameworkSeen::AsPredicted
            && self.still_alive.count == 0
            && self.gone_unpredicted.count == 0
            && self.not_restarted.count == 0
    }
}

/// Compares the prediction with the running tasks.
pub fn compare(prediction: &Prediction, live: &LiveSide) -> Outcome {
    let mut outcome = Outcome {
        format: FORMAT,
        at_ms: live.at_ms,
        ..Outcome::default()
    };
    let state = match &live.master {
        Master::Answered(state) if state.is_leading() != Some(false) => state,
        Master::Answered(_) => {
            outcome.unknown = Some("the Mesos master that answered is not the leader".to_owned());
            return outcome;
        }
        Master::Silent(why) => {
            outcome.unknown = Some(why.clone());
            return outcome;
        }
    };
    if let Some(hidden) = state.hides() {
        outcome.unknown = Some(hidden);
        return outcome;
    }
    let own_framework = prediction
        .framework_id
        .as_deref()
        .and_then(|id| state.framework(id));
    outcome.framework = framework(own_framework, state);
    let no_tasks = MasterTasks::default();
    let tasks = own_framework.map_or(&no_tasks, |framework| &framework.tasks);
    let mut new = new_tasks(prediction, tasks);
    let mut gone = Gone::default();
    prediction.each(|job, id, fate| {
        let is_alive = tasks.find(id).is_some_and(|task| task.state.is_alive());
        match (fate, is_alive) {
            (_, true) if fate.kills() => outcome.still_alive.add(id),
            (_, true) if fate.keeps() => outcome.kept += 1,
            (Fate::PendingRuns, true) => outcome.killed_later.add(id),
            (_, true) => outcome.unpredicted_alive += 1,
            (_, false) if fate.kills() => {
                gone.add(job, id);
                outcome.killed.add(id);
            }
            (Fate::PendingRuns | Fate::Assigned, false) => {
                gone.add(job, id);
                outcome.killed_besides.add(id);
                outcome.killed_assigned += u64::from(fate == Fate::Assigned);
                // The prediction also includes the task that replaces it.
                if take_successor(&mut new, job, id) {
                    outcome.restarted.add(id);
                }
            }
            // A waiting task that was running disappears after its new launch was rejected: first LOST, then
            // killed.
            (_, false) if fate.keeps() && ended_by_itself(live, id) => outcome.ended += 1,
            (_, false) if fate.keeps() => {
                gone.add(job, id);
                outcome.gone_unpredicted.add(id);
            }
            (_, false) => {}
        }
        if matches!(fate, Fate::Restarted | Fate::Replaced) {
            if take_successor(&mut new, job, id) {
                outcome.restarted.add(id);
            } else {
                outcome.not_restarted.add(id);
            }
        }
    });
    // After a failover, the master does not list the tasks of an agent until it is back.
    if state.agents_missing > 0 && outcome.lost() > 0 {
        return Outcome {
            format: FORMAT,
            at_ms: live.at_ms,
            unknown: Some(format!(
                "{} agents have not reconnected to the Mesos master yet, and missing tasks may run there",
                state.agents_missing
            )),
            ..Outcome::default()
        };
    }
    for id in new.into_values().flatten() {
        outcome.new.add(&id);
    }
    outcome.lost_jobs = gone.by_job(prediction, tasks);
    outcome
}

fn framework(own_framework: Option<&Framework>, state: &MasterState) -> FrameworkSeen {
    if own_framework.is_some_and(|framework| framework.standing == Standing::Active) {
        FrameworkSeen::AsPredicted
    } else if state
        .aurora()
        .any(|framework| framework.standing == Standing::Active)
    {
        FrameworkSeen::Another
    } else {
        FrameworkSeen::NotYet
    }
}

/// Ids of running tasks without a prediction, by job and instance (-1 if unknown).
type NewTasks = BTreeMap<JobInstance, Vec<String>>;

/// Removes the new tasks of the same instance as this one, and returns whether there were any.
fn take_successor(new: &mut NewTasks, job: &str, id: &str) -> bool {
    job_instance(job, id).is_some_and(|instance| new.remove(&instance).is_some())
}

fn new_tasks(prediction: &Prediction, tasks: &MasterTasks) -> NewTasks {
    let mut new = NewTasks::new();
    for (task, is_predicted) in tasks.iter().zip(prediction.marks(tasks, |_| true)) {
        if !is_predicted && task.state.is_alive() {
            let instance = instance_in(task.id, task.name).unwrap_or(-1);
            new.entry((task.name.to_owned(), instance))
                .or_default()
                .push(task.id.to_owned());
        }
    }
    new
}

fn ended_by_itself(live: &LiveSide, id: &str) -> bool {
    let task = live.scheduler_tasks().and_then(|tasks| tasks.find(id));
    task.is_some_and(|task| {
        matches!(
            task.state,
            ScheduleStatus::Finished | ScheduleStatus::Failed
        )
    })
}

impl Outcome {
    /// Returns how many tasks are gone.
    pub fn lost(&self) -> u64 {
        self.killed.count + self.killed_besides.count + self.gone_unpredicted.count
    }

    /// Describes the gone tasks, grouped as in the prediction; empty if there are none.
    pub fn lost_in_words(&self) -> String {
        let later = self
            .killed_besides
            .count
            .saturating_sub(self.killed_assigned);
        let parts = [
            (
                self.killed.count,
                "killed at the first reconciliation, as confirmed",
            ),
            (later, "more, as predicted"),
            (
                self.killed_assigned,
                "killed because their status came too late (ASSIGNED in the backup)",
            ),
            (
                self.gone_unpredicted.count,
                "GONE that should have been kept",
            ),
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
    pub fn words(&self) -> Vec<String> {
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
                "should have been kept, but ended by itself",
                "should have been kept, but ended by themselves",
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
                FrameworkSeen::AsPredicted => "A scheduler is registered with the framework of the backup.",
                FrameworkSeen::NotYet => "No scheduler is registered with the framework of the backup yet.",
                FrameworkSeen::Another => {
                    "A scheduler is registered with ANOTHER framework, not with the one of the backup."
                }
                FrameworkSeen::Unknown => "It is unknown which framework is registered.",
            }
            .to_owned(),
        );
        sentences
    }
}
