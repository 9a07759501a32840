//! The state of a master: its leader, frameworks and agents.

use std::collections::BTreeMap;

use crate::task_table::MasterTasks;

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
    /// Host names by agent id.
    pub agents: Agents,
    /// Number of agents that have not reconnected after a failover of the master.
    pub agents_missing: u32,
    /// Whether anything runs on the agents, in any framework.
    pub agents_busy: bool,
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
    /// When it first registered, in milliseconds since the epoch.
    pub registered_ms: Option<i64>,
    /// When it last registered again.
    pub reregistered_ms: Option<i64>,
    /// Its failover timeout, in seconds.
    pub failover_timeout_secs: Option<f64>,
    /// Its tasks, including ended ones that nobody has acknowledged.
    pub tasks: MasterTasks,
    /// Number of ended tasks that the master remembers.
    pub completed_tasks: u64,
    /// Whether one of them has a name like Aurora's tasks.
    pub has_completed_aurora_task: bool,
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
    /// Returns whether it is Aurora's, by its name or its task names; `None` if both are unclear.
    pub fn is_aurora(&self) -> Option<bool> {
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

/// Returns whether Aurora created this task: it is named after its job, and its id begins with
/// `role-environment-job-`, up to 0.12 after a time.
pub(super) fn is_named_by_aurora(id: &str, name: &str) -> bool {
    name.matches('/').count() == 2 && id.contains(&format!("{}-", name.replace('/', "-")))
}

/// Host names by agent id.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Agents(pub BTreeMap<String, String>);

impl Agents {
    /// Returns the host name of this agent.
    pub fn host(&self, agent_id: &str) -> Option<&str> {
        self.0.get(agent_id).map(String::as_str)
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

    /// Returns whether the counters could show more than this answer, because it has no Aurora framework or no
    /// running task.
    pub fn needs_counters(&self) -> bool {
        !self.shows_aurora() || !self.shows_tasks()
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
        self.frameworks
            .iter()
            .any(|framework| framework.tasks.alive().next().is_some())
    }

    /// Returns whether the answer lists all frameworks with a scheduler.
    pub fn shows_all_active(&self) -> bool {
        let shown = self.count_frameworks(|standing| standing == FrameworkStatus::Active);
        self.counters
            .is_some_and(|counters| counters.active <= shown)
    }

    /// Returns why the master may have more of Aurora than this answer shows. Since 1.0, a master can hide data
    /// from some users, and then answers as if it did not exist.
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
            None if self.version.as_deref().is_some_and(|version| version.starts_with("0.")) => None,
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
