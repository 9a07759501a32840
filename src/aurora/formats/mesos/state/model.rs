//! The state of a master: its leader, frameworks and agents.

use std::collections::BTreeMap;

use super::{Belonging, SchedulerAddress, task_state::TaskState};
use crate::task_table::MasterTasks;
use text::words::count;

/// Aurora's framework names: the first up to 0.15, the second since. `-framework_name`, since 0.14, can set any
/// name.
const AURORA_NAMES: [&str; 2] = ["TwitterScheduler", "Aurora"];
/// Names of other common frameworks, in lower case.
const OTHER_NAMES: [&str; 3] = ["marathon", "chronos", "singularity"];

/// Answer of a master.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct MasterState {
    /// Version of Mesos.
    pub version: Option<String>,
    /// Id of this run of the master.
    pub id: Option<String>,
    /// Its address, as `master@IP:PORT`.
    pub pid: Option<String>,
    /// Address of the leading master.
    pub leader: Option<String>,
    /// When it was elected, in milliseconds since the epoch; absent if it is not the leader.
    pub elected_ms: Option<i64>,
    /// The connected agents.
    pub agents: Agents,
    /// Number of agents that have not reconnected after a failover of the master.
    pub agents_missing: u32,
    /// Whether anything runs on the agents, in any framework.
    pub agents_busy: bool,
    /// Whether every connected agent says that nothing runs on it.
    pub agents_idle: bool,
    /// Number of agents that the master has lost. It remembers them for two weeks, but their tasks only until its
    /// next failover.
    pub agents_unreachable: u32,
    /// Frameworks in the order of the answer, then the removed ones.
    pub frameworks: Vec<MesosFramework>,
    /// The master's counters, if they were read. They include what this user is not allowed to see.
    pub counters: Option<MasterCounters>,
}

/// Counters of a master.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MasterCounters {
    /// Frameworks that are not removed.
    pub frameworks: u64,
    /// Frameworks with a scheduler.
    pub active: u64,
    /// Running tasks.
    pub running: u64,
}

/// State of a framework at the master.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum FrameworkStatus {
    /// A scheduler is registered.
    Active,
    /// A scheduler is connected but takes no offers.
    Inactive,
    /// It has no scheduler; its tasks keep running until the failover timeout is over.
    Disconnected,
    /// Known from its agents after a failover of the master; its scheduler has not returned.
    #[default]
    Recovered,
    /// Removed for good: shut down, or without a scheduler for longer than its failover timeout.
    Removed,
}

/// A framework.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct MesosFramework {
    pub id: String,
    pub name: String,
    pub status: FrameworkStatus,
    pub scheduler: SchedulerAddress,
    pub belonging: Belonging,
    /// When it first registered, in milliseconds since the epoch.
    pub registered_ms: Option<i64>,
    /// When it last registered again.
    pub reregistered_ms: Option<i64>,
    /// Its failover timeout, in seconds.
    pub failover_timeout_secs: Option<f64>,
    /// Its tasks, including ended ones that nobody has acknowledged.
    pub tasks: MasterTasks,
    /// Whether its listed tasks and executors account for all cores that it uses.
    pub lists_all_tasks: bool,
    /// Number of ended tasks that the master remembers.
    pub completed_tasks: u64,
    /// Whether one of them has a name like Aurora's tasks.
    pub has_completed_aurora_task: bool,
    /// The jobs of its completed tasks that were killed.
    pub jobs_with_kills: std::collections::BTreeSet<String>,
    /// The ids of those tasks.
    pub killed_tasks: std::collections::BTreeSet<String>,
}

/// When the master removes a framework without a scheduler, and kills its tasks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FrameworkRemoval {
    /// Time after its scheduler was lost, in milliseconds.
    pub after_ms: u64,
    /// Earliest time, in milliseconds since the epoch.
    pub earliest_ms: Option<i64>,
}

impl MesosFramework {
    /// Returns how many of its tasks are on unreachable agents. They may be running.
    pub fn unreachable_tasks(&self) -> u64 {
        self.count_tasks(TaskState::Unreachable)
    }

    /// Returns whether a task runs or starts on an agent that the master can reach.
    pub fn runs_tasks(&self) -> bool {
        self.tasks
            .alive()
            .any(|task| task.state != TaskState::Unreachable)
    }

    fn count_tasks(&self, state: TaskState) -> u64 {
        self.tasks.iter().filter(|task| task.state == state).count() as u64
    }

    /// Returns whether it is Aurora's, by its name or its task names; `None` if both are unclear. The framework of another
    /// cluster does not count.
    pub fn is_aurora(&self) -> Option<bool> {
        if self.belonging != Belonging::Unknown {
            return Some(self.belonging == Belonging::Own);
        }
        if AURORA_NAMES.contains(&self.name.as_str())
            || self.has_completed_aurora_task
            || self
                .tasks
                .iter()
                .any(|task| is_named_by_aurora(task.id, task.name))
        {
            return Some(true);
        }

        let has_other_name = OTHER_NAMES
            .iter()
            .any(|name| self.name.to_lowercase().starts_with(name));
        (has_other_name || !self.tasks.is_empty() || self.completed_tasks > 0).then_some(false)
    }

    /// Returns when the master removes it if no scheduler returns. `lost_ms` is when the scheduler was lost, if
    /// known. `None` if it has one, or if the timeout is unknown.
    pub fn removal(&self, lost_ms: Option<i64>) -> Option<FrameworkRemoval> {
        if self.status != FrameworkStatus::Disconnected {
            return None;
        }
        let secs = self
            .failover_timeout_secs
            .filter(|secs| secs.is_finite() && *secs >= 0.0)?;
        let after_ms = (secs * 1000.0) as u64;
        // The scheduler was connected when it last registered.
        let connected_ms = self.reregistered_ms.max(self.registered_ms).max(lost_ms);
        let earliest_ms =
            connected_ms.map(|ms| ms.saturating_add(i64::try_from(after_ms).unwrap_or(i64::MAX)));
        Some(FrameworkRemoval {
            after_ms,
            earliest_ms,
        })
    }
}

/// Returns a job's key as the ids of its tasks have it, with a hyphen for each slash and each dot.
pub fn job_in_task_id(job: &str) -> String {
    job.replace(['/', '.'], "-")
}

/// Returns whether Aurora created this task: it is named after its job, and its id begins with
/// `role-environment-job-`, up to 0.12 after a time.
pub(super) fn is_named_by_aurora(id: &str, name: &str) -> bool {
    name.matches('/').count() == 2 && id.contains(&(job_in_task_id(name) + "-"))
}

/// Agents by their ids.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Agents(pub BTreeMap<String, Agent>);

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Agent {
    pub host: String,
    /// Names with the values that Aurora would store.
    pub attributes: Vec<(String, Option<String>)>,
}

impl Agents {
    /// Returns the host name of this agent.
    pub fn host(&self, agent_id: &str) -> Option<&str> {
        self.0.get(agent_id).map(|agent| agent.host.as_str())
    }
}

impl MasterState {
    /// Returns whether the master is the leader, if it says so.
    pub fn is_leading(&self) -> Option<bool> {
        match (&self.leader, &self.pid) {
            (Some(leader), Some(pid)) => Some(leader == pid),
            _ => self.elected_ms.map(|_| true),
        }
    }

    /// Returns the framework with this id.
    pub fn framework(&self, id: &str) -> Option<&MesosFramework> {
        self.frameworks.iter().find(|framework| framework.id == id)
    }

    /// Returns Aurora's frameworks that are not removed.
    pub fn aurora_frameworks(&self) -> impl Iterator<Item = &MesosFramework> {
        self.frameworks.iter().filter(|framework| {
            framework.is_aurora() == Some(true) && framework.status != FrameworkStatus::Removed
        })
    }

    /// Ends the tasks that no longer run in a later answer. The others have run for the whole time between the two.
    pub fn end_tasks_as_in(&mut self, later: &Self) {
        for framework in &mut self.frameworks {
            let Some(later) = later.framework(&framework.id) else {
                continue;
            };
            let ended = framework.tasks.end_as_in(&later.tasks);
            if let Some(counters) = &mut self.counters {
                counters.running = counters.running.saturating_sub(ended);
            }
        }
    }

    /// Returns whether the counters could show more than this answer.
    pub fn needs_counters(&self) -> bool {
        self.can_hide() || !self.shows_aurora() || !self.shows_tasks()
    }

    /// Returns whether this release has ACLs for its state.
    fn can_hide(&self) -> bool {
        self.version
            .as_deref()
            .is_none_or(|version| !version.starts_with("0."))
    }

    /// Returns how many frameworks the counters have, but this answer does not.
    pub fn hidden_frameworks(&self) -> u64 {
        let shown = self.count_frameworks(|standing| standing != FrameworkStatus::Removed);
        self.counters
            .map_or(0, |counters| counters.frameworks.saturating_sub(shown))
    }

    /// Returns how many running tasks the counters have, but this answer does not. It is 0 if they all belong to
    /// other frameworks than Aurora's.
    pub fn hidden_tasks(&self) -> u64 {
        let Some(counters) = self.counters.filter(|_| self.can_hide()) else {
            return 0;
        };
        let aurora = self.aurora_frameworks().count() as u64;
        if (1..counters.frameworks).contains(&aurora)
            && self
                .aurora_frameworks()
                .all(|framework| framework.lists_all_tasks)
        {
            return 0;
        }
        let shown = self.frameworks.iter().map(|framework| {
            framework.count_tasks(TaskState::Running)
                + framework.tasks.ignored
                + framework.tasks.gc_runs
        });
        counters.running.saturating_sub(shown.sum())
    }

    /// Returns why more of Aurora's tasks may run than this answer lists. A count of the listed tasks is then only a
    /// lower limit.
    pub fn unlisted_tasks_reason(&self) -> Option<String> {
        self.missing_agents_reason()
            .or_else(|| self.hidden_data_reason())
            .or_else(|| self.hidden_tasks_reason())
    }

    pub(crate) fn missing_agents_reason(&self) -> Option<String> {
        let have = if self.agents_missing == 1 {
            "has"
        } else {
            "have"
        };
        (self.agents_missing > 0).then(|| {
            format!(
                "{} {have} not reconnected to the Mesos master yet, and the tasks there are unknown",
                count(self.agents_missing.into(), "agent")
            )
        })
    }

    pub(crate) fn hidden_tasks_reason(&self) -> Option<String> {
        let hidden = self.hidden_tasks();
        (hidden > 0).then(|| {
            format!(
                "the Mesos master hides {} from this user. Log in as a user whom its ACL view_tasks allows to see all",
                count(hidden, "running task")
            )
        })
    }

    fn count_frameworks(&self, is_counted: fn(FrameworkStatus) -> bool) -> u64 {
        self.frameworks
            .iter()
            .filter(|framework| is_counted(framework.status))
            .count() as u64
    }

    fn shows_aurora(&self) -> bool {
        self.frameworks
            .iter()
            .any(|framework| framework.is_aurora() == Some(true))
    }

    fn shows_tasks(&self) -> bool {
        self.frameworks.iter().any(MesosFramework::runs_tasks)
    }

    /// Returns whether the answer lists all frameworks with a scheduler.
    pub fn shows_all_active(&self) -> bool {
        let shown = self.count_frameworks(|standing| standing == FrameworkStatus::Active);
        self.counters
            .is_some_and(|counters| counters.active <= shown)
    }

    /// Returns why the master may have more of Aurora than this answer shows. Since 1.0, a master can hide data
    /// from some users, and then answers as if it did not exist. If it hides only some tasks, this is `None`: see
    /// [`Self::unlisted_tasks_reason`].
    pub fn hidden_data_reason(&self) -> Option<String> {
        let shown = self.count_frameworks(|standing| standing != FrameworkStatus::Removed);
        match self.counters {
            Some(counters) if !self.shows_aurora() && counters.frameworks > shown => Some(format!(
                "the master has {} frameworks, but shows only {shown} to this user: a hidden one may be Aurora's",
                counters.frameworks
            )),
            Some(counters) if !self.shows_tasks() && counters.running > 0 => {
                Some(format!("{} tasks are running, but the master shows none of them to this user", counters.running))
            }
            Some(_) => None,
            None if !self.can_hide() => None,
            None if !self.shows_aurora() => Some(
                "the master shows no Aurora framework to this user, and does not say how many frameworks it has"
                    .to_owned(),
            ),
            None if !self.shows_tasks() && self.agents_busy => {
                Some("something is running on the agents, but the master shows no task to this user".to_owned())
            }
            None => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_task_of_a_job_with_dots_is_auroras() {
        let id = "www-eu-prod-api-v2-0-dbd2ca9c";
        assert!(is_named_by_aurora(id, "www.eu/prod/api.v2"));
        assert!(!is_named_by_aurora(id, "www.eu/prod/api.v"));
    }
}
