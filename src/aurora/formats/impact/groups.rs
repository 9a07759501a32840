//! Counts tasks by fate, in total and for each role, environment and job.

use std::collections::BTreeMap;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{affected::AffectedTask, fate::TaskFate};
use crate::brief::job_parts;
use crate::interner::{Interner, InternerFull, Symbol, TaskResources};

/// Maximum number of listed owners per role, environment or job.
const OWNERS_MAX: usize = 12;

/// Number of tasks for each fate.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct FateCounts([u64; TaskFate::ALL.len()]);

impl FateCounts {
    /// Returns the number of tasks with this fate.
    pub fn get(&self, fate: TaskFate) -> u64 {
        self.0.get(fate as usize).copied().unwrap_or(0)
    }

    /// Adds up the fates that match.
    pub fn sum(&self, matches: impl Fn(TaskFate) -> bool) -> u64 {
        TaskFate::ALL
            .into_iter()
            .filter(|fate| matches(*fate))
            .map(|fate| self.get(fate))
            .sum()
    }

    /// Returns how many processes end because of the restore.
    pub fn kills(&self) -> u64 {
        self.sum(TaskFate::is_killed)
    }

    /// Returns how many tasks have an unknown fate.
    pub fn unknown(&self) -> u64 {
        self.sum(TaskFate::is_unknown)
    }

    fn add(&mut self, fate: TaskFate) {
        if let Some(count) = self.0.get_mut(fate as usize) {
            *count += 1;
        }
    }

    fn merge(&mut self, other: &Self) {
        for (count, more) in self.0.iter_mut().zip(other.0) {
            *count += more;
        }
    }

    /// Returns the fates that at least one task has.
    pub fn nonzero(&self) -> impl Iterator<Item = (TaskFate, u64)> {
        TaskFate::ALL
            .into_iter()
            .map(|fate| (fate, self.get(fate)))
            .filter(|(_, count)| *count > 0)
    }
}

impl Serialize for FateCounts {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(TaskFate::ALL.into_iter().map(|fate| (fate, self.get(fate))))
    }
}

/// Serializes only the fates that at least one task has.
fn only_some<S: Serializer>(counts: &FateCounts, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(counts.nonzero())
}

impl<'de> Deserialize<'de> for FateCounts {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut counts = Self::default();
        for (fate, number) in BTreeMap::<TaskFate, u64>::deserialize(deserializer)? {
            if let Some(count) = counts.0.get_mut(fate as usize) {
                *count = number;
            }
        }
        Ok(counts)
    }
}

impl JsonSchema for FateCounts {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "FateCounts".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        BTreeMap::<TaskFate, u64>::json_schema(generator)
    }
}

/// Amounts of resources.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Resources {
    /// Cores.
    pub cpus: f64,
    /// Memory in MiB.
    pub ram_mb: f64,
    /// Disk in MiB.
    pub disk_mb: f64,
}

impl Resources {
    fn add(&mut self, (cpus, ram_mb, disk_mb): TaskResources) {
        let [cpus, ram_mb, disk_mb] = [cpus, ram_mb, disk_mb]
            .map(|amount| amount.filter(|amount| amount.is_finite()).unwrap_or(0.0));
        self.cpus += cpus;
        self.ram_mb += ram_mb;
        self.disk_mb += disk_mb;
    }

    fn merge(&mut self, other: &Self) {
        self.add((Some(other.cpus), Some(other.ram_mb), Some(other.disk_mb)));
    }
}

/// Instances of a job, as `0-9,12`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct Instances(pub String);

impl Instances {
    /// Creates the list from numbers in any order.
    pub fn new(numbers: &[i32]) -> Self {
        let mut numbers = numbers.to_vec();
        numbers.sort_unstable();
        numbers.dedup();
        let runs = numbers
            .chunk_by(|number, next| number + 1 == *next)
            .map(|run| match run {
                [first, .., last] => format!("{first}-{last}"),
                single => single.iter().map(i32::to_string).collect(),
            });
        Self(runs.collect::<Vec<_>>().join(","))
    }
}

/// A role or an environment.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ImpactGroup {
    /// Name; empty for tasks with an unknown job.
    pub name: String,
    /// Number of jobs with current tasks.
    pub jobs: u64,
    /// Tasks by fate, without fates that no task has.
    #[serde(serialize_with = "only_some")]
    pub counts: FateCounts,
    /// Resources of the killed tasks.
    pub killed_resources: Resources,
    /// Resources that restarted tasks need.
    pub restarted_resources: Resources,
    /// Contact e-mails of its jobs, otherwise users.
    pub owners: Vec<String>,
    /// Number of owners that are not listed.
    pub owners_more: u64,
}

/// A job.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct JobGroup {
    /// `role/environment/name`.
    pub job: String,
    /// Tasks by fate, without fates that no task has.
    #[serde(serialize_with = "only_some")]
    pub counts: FateCounts,
    /// Instances by fate, for listed fates; instances without a known number are only counted.
    pub instances: BTreeMap<TaskFate, Instances>,
    /// Resources of the killed tasks.
    pub killed_resources: Resources,
    /// Resources that restarted tasks need.
    pub restarted_resources: Resources,
    /// Contact e-mails, otherwise users.
    pub owners: Vec<String>,
    /// The owners are those of other jobs in the role, because the owner of this job is unknown.
    pub owners_by_role: bool,
}

impl JobGroup {
    /// Returns whether something happens to one of its tasks, or may happen.
    pub fn is_affected(&self) -> bool {
        self.counts.sum(TaskFate::is_listed) > 0
    }
}

/// Totals of one or several jobs.
#[derive(Default)]
pub(super) struct Totals {
    pub counts: FateCounts,
    pub killed_resources: Resources,
    pub restarted_resources: Resources,
    instances: BTreeMap<TaskFate, Vec<i32>>,
    owners: Vec<Symbol>,
    owners_more: u64,
    jobs: u64,
}

impl Totals {
    /// Adds a job.
    fn merge(&mut self, job: &Self) {
        self.counts.merge(&job.counts);
        self.killed_resources.merge(&job.killed_resources);
        self.restarted_resources.merge(&job.restarted_resources);
        self.jobs += u64::from(job.has_current_tasks());
        for owner in &job.owners {
            self.add_owner(*owner);
        }
        self.owners_more += job.owners_more;
    }

    fn has_current_tasks(&self) -> bool {
        self.counts.sum(|fate| fate != TaskFate::History) > 0
    }

    fn add_owner(&mut self, owner: Symbol) {
        if !self.owners.contains(&owner) {
            if self.owners.len() < OWNERS_MAX {
                self.owners.push(owner);
            } else {
                self.owners_more += 1;
            }
        }
    }
}

/// Counts by job.
#[derive(Default)]
pub(super) struct FateTally {
    names: Interner,
    owners: Interner,
    totals: Vec<Totals>,
}

impl FateTally {
    pub fn add(&mut self, task: &AffectedTask<'_>, fate: TaskFate) -> Result<(), InternerFull> {
        let index = self.names.intern(&task.job)?.index();
        if index == self.totals.len() {
            self.totals.push(Totals::default());
        }
        let totals = self.totals.get_mut(index).ok_or(InternerFull)?;
        if !task.owner.is_empty() {
            totals.add_owner(self.owners.intern(&task.owner)?);
        }
        totals.counts.add(fate);
        let amount = (task.cpus, task.ram_mb, task.disk_mb);
        if fate.is_killed() {
            totals.killed_resources.add(amount);
        }
        if matches!(
            fate,
            TaskFate::Restarted | TaskFate::Replaced | TaskFate::PartitionedGone
        ) {
            totals.restarted_resources.add(amount);
        }
        if fate.is_listed()
            && let Some(instance) = task.instance
        {
            totals.instances.entry(fate).or_default().push(instance);
        }
        Ok(())
    }

    /// Returns the totals of all jobs.
    pub fn totals(&self) -> Totals {
        let mut all = Totals::default();
        for totals in &self.totals {
            all.merge(totals);
        }
        all
    }

    /// Returns the roles, the environments, and the jobs with current tasks, each sorted by name.
    pub fn groups(&self) -> (Vec<ImpactGroup>, Vec<ImpactGroup>, Vec<JobGroup>) {
        let mut roles: BTreeMap<&str, Totals> = BTreeMap::new();
        let mut environments: BTreeMap<&str, Totals> = BTreeMap::new();
        let mut current = BTreeMap::new();
        for (job, totals) in self.names.iter().zip(&self.totals) {
            let (role, environment, _) = job_parts(job);
            roles.entry(role).or_default().merge(totals);
            environments.entry(environment).or_default().merge(totals);
            if totals.has_current_tasks() {
                current.insert(job, totals);
            }
        }
        let jobs = current.into_iter().map(|(job, totals)| {
            let (role, ..) = job_parts(job);
            let role_totals = roles.get(role).filter(|role_totals| {
                totals.owners.is_empty() && !role.is_empty() && !role_totals.owners.is_empty()
            });
            JobGroup {
                job: job.to_owned(),
                counts: totals.counts,
                instances: totals
                    .instances
                    .iter()
                    .map(|(fate, numbers)| (*fate, Instances::new(numbers)))
                    .collect(),
                killed_resources: totals.killed_resources,
                restarted_resources: totals.restarted_resources,
                owners: self.owners_of(role_totals.unwrap_or(totals)),
                owners_by_role: role_totals.is_some(),
            }
        });
        (
            self.to_groups(&roles),
            self.to_groups(&environments),
            jobs.collect(),
        )
    }

    fn to_groups(&self, groups: &BTreeMap<&str, Totals>) -> Vec<ImpactGroup> {
        groups
            .iter()
            .map(|(name, totals)| ImpactGroup {
                name: (*name).to_owned(),
                jobs: totals.jobs,
                counts: totals.counts,
                killed_resources: totals.killed_resources,
                restarted_resources: totals.restarted_resources,
                owners: self.owners_of(totals),
                owners_more: totals.owners_more,
            })
            .collect()
    }

    /// Returns the sorted names of the owners.
    fn owners_of(&self, totals: &Totals) -> Vec<String> {
        let mut names: Vec<String> = totals
            .owners
            .iter()
            .map(|owner| self.owners.get(*owner).to_owned())
            .collect();
        names.sort();
        names
    }
}
