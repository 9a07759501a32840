//! Finds what a scheduler accepts in its state, and fails on later.
//!
//! The check takes one element after another, and keeps 8 bytes for each active task.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    brief::{TaskBrief, instance_of, job_parts},
    interner::{Interner, Symbol},
    mesos::state::MesosFramework,
    types::{
        HostAttributes, JobKey, JobUpdateStatus, JobUpdateSummary, ScheduleStatus,
        StoredJobUpdateDetails,
    },
};

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Inconsistency {
    #[error(
        "{job}/{instance} has {tasks} active tasks: it runs more than once, and an update that reaches it stops the scheduler"
    )]
    SeveralTasks {
        job: String,
        instance: i32,
        tasks: usize,
    },
    /// The oldest update comes first.
    #[error("{job} has {} active updates: the scheduler would stop at their next change", .updates.len())]
    SeveralUpdates { job: String, updates: Vec<String> },
    #[error(
        "the host {host} has tasks but no attributes: jobs with a limit cannot be placed until it makes an offer"
    )]
    HostWithoutAttributes { host: String, agent: String },
    #[error("the task {0} has no event: the scheduler cannot start")]
    TaskWithoutEvent(String),
    #[error("the task {0} runs on no agent: the explicit reconciliation would fail")]
    TaskWithoutAgent(String),
    #[error("the update {0} has no event, and so no state")]
    UpdateWithoutEvent(String),
}

#[derive(Default)]
pub struct ConsistencyCheck {
    jobs: Interner,
    /// The job and the instance of each active task.
    instances: Vec<(u32, i32)>,
    /// Hosts with tasks, and the agent of each.
    used_hosts: Interner,
    agents: Vec<String>,
    known_hosts: BTreeSet<String>,
    /// The start and the name of each job's active updates.
    updates: BTreeMap<String, BTreeSet<(Option<i64>, String)>>,
    found: Vec<Inconsistency>,
    /// Memory for the name of a job.
    name: String,
}

impl ConsistencyCheck {
    pub fn add_task(&mut self, task: &TaskBrief<'_>) {
        if !task.status.is_active() {
            return;
        }
        self.name.clear();
        self.name
            .extend([task.role, "/", task.environment, "/", task.name]);
        if !task.name.is_empty()
            && let Ok(Symbol(job)) = self.jobs.intern(&self.name)
        {
            self.instances.push((job, task.instance));
        }
        if task.newest_event_ms.is_none() {
            self.found
                .push(Inconsistency::TaskWithoutEvent(task.id.to_owned()));
        }
        let agent = task.agent_id.unwrap_or_default();
        if task.status == ScheduleStatus::Running && agent.is_empty() {
            self.found
                .push(Inconsistency::TaskWithoutAgent(task.id.to_owned()));
        }
        if let Some(host) = task.host.filter(|host| !host.is_empty())
            && self
                .used_hosts
                .intern(host)
                .is_ok_and(|host| host.index() == self.agents.len())
        {
            self.agents.push(agent.to_owned());
        }
    }

    pub fn add_host(&mut self, host: &HostAttributes) {
        self.known_hosts.insert(host.host.clone());
    }

    pub fn add_update(&mut self, update: &StoredJobUpdateDetails) {
        let details = update.details.as_ref();
        let began = details.and_then(|details| details.update_events.as_ref()?.first());
        let summary = update.summary();
        match (began, summary) {
            (None, _) => {
                let name = summary.map_or_default(JobUpdateSummary::name);
                self.found.push(Inconsistency::UpdateWithoutEvent(name));
            }
            (Some(began), Some(summary))
                if update.status().is_some_and(JobUpdateStatus::is_active) =>
            {
                self.add_active_update(summary, Some(began.timestamp_ms));
            }
            _ => {}
        }
    }

    pub fn add_active_update(&mut self, update: &JobUpdateSummary, began_ms: Option<i64>) {
        if let Some(job) = update.job() {
            let of_job = self.updates.entry(job.to_string()).or_default();
            of_job.insert((began_ms, update.name()));
        }
    }

    /// `has_all_hosts` is false if the source does not list the hosts.
    pub fn finish(mut self, has_all_hosts: bool) -> Vec<Inconsistency> {
        self.instances.sort_unstable();
        let several = self
            .instances
            .chunk_by(PartialEq::eq)
            .filter_map(|tasks| match tasks {
                [(job, instance), _, ..] => Some(Inconsistency::SeveralTasks {
                    job: self.jobs.get(Symbol(*job)).to_owned(),
                    instance: *instance,
                    tasks: tasks.len(),
                }),
                _ => None,
            });
        let mut found: Vec<_> = several.collect();
        found.append(&mut self.found);
        for (host, agent) in self.used_hosts.iter().zip(self.agents) {
            if has_all_hosts && !self.known_hosts.contains(host) {
                let host = host.to_owned();
                found.push(Inconsistency::HostWithoutAttributes { host, agent });
            }
        }
        for (job, updates) in self.updates {
            if updates.len() > 1 {
                let updates = updates.into_iter().map(|(_, name)| name).collect();
                found.push(Inconsistency::SeveralUpdates { job, updates });
            }
        }
        found
    }
}

/// Returns the jobs of which the master runs an instance more than once.
pub fn jobs_that_run_twice(framework: &MesosFramework) -> Vec<JobKey> {
    let running = framework.tasks.alive();
    let mut instances: Vec<_> = running
        .filter_map(|task| Some((task.name, instance_of(task.id)?)))
        .collect();
    instances.sort_unstable();
    let twice = instances
        .array_windows()
        .filter(|[one, other]| one == other);
    let names: BTreeSet<_> = twice.map(|[(job, _), _]| job_parts(job)).collect();
    names
        .into_iter()
        .map(|(role, environment, name)| JobKey::new(role, environment, name))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mesos::state::MasterState;

    #[test]
    fn the_master_shows_which_jobs_run_an_instance_twice() {
        let task = |job: &str, instance: u8, uuid: &str| {
            let id = format!("a-prod-{job}-{instance}-{}", uuid.repeat(36));
            format!(r#"{{"id":"{id}","name":"a/prod/{job}","state":"TASK_RUNNING"}}"#)
        };
        let tasks = [
            task("x", 0, "1"),
            task("x", 1, "2"),
            task("y", 0, "3"),
            task("y", 0, "4"),
        ];
        let state = format!(r#"{{"frameworks":[{{"tasks":[{}]}}]}}"#, tasks.join(","));
        let state = MasterState::from_slice(state.as_bytes()).unwrap();
        let found: Vec<_> = state
            .frameworks
            .iter()
            .flat_map(jobs_that_run_twice)
            .collect();
        assert_eq!(found, [JobKey::new("a", "prod", "y")]);
    }
}
