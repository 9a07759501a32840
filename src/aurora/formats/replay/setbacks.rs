//! The jobs, releases, quotas and cron jobs that a cluster loses if it returns to an earlier state.

use std::collections::{BTreeMap, BTreeSet};

use super::{place::Settings, store::Store, task::RawTask};
use crate::{author::Author, tbinary::TBinaryError};
use text::digest::sha256_hex;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub enum Setback {
    Job(String),
    /// A job that was killed, or has ended, runs again.
    RevivedJob(String),
    Release(String),
    Instances(String),
    Quota(String),
    CronJob(String),
}

impl Setback {
    /// The job, or the role of the quota.
    pub fn subject(&self) -> &str {
        let (Self::Job(name)
        | Self::RevivedJob(name)
        | Self::Release(name)
        | Self::Instances(name)
        | Self::Quota(name)
        | Self::CronJob(name)) = self;
        name
    }
}

/// How a cluster differs from an earlier state, after it has run for a while.
#[derive(Debug, Default)]
pub struct Differences {
    /// The number of tasks that are gone, although nothing explains it.
    pub lost_tasks: u64,
    /// The other differences that nothing explains.
    pub setbacks: BTreeSet<Setback>,
    /// The number of tasks that each author has ended.
    pub ended: BTreeMap<Author, u64>,
}

impl std::fmt::Display for Setback {
    /// Follows “loses” or “saves”.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Job(job) => write!(f, "the job {job}"),
            Self::RevivedJob(job) => write!(f, "the end of {job}"),
            Self::Release(job) => write!(f, "the release of {job}"),
            Self::Instances(job) => write!(f, "the number of instances of {job}"),
            Self::Quota(role) => write!(f, "the quota of {role}"),
            Self::CronJob(job) => write!(f, "the change of the cron job {job}"),
        }
    }
}

/// The parts of a state that its users have set.
#[derive(serde::Serialize, serde::Deserialize)]
pub struct Wanted {
    at_ms: Option<i64>,
    /// The ids of the tasks. Cron removes a waiting run without a trace, so its tasks are left out.
    tasks: BTreeSet<String>,
    /// The number of instances of each job, and a digest of the command of its newest task.
    jobs: BTreeMap<String, (usize, String)>,
    settings: Settings,
}

impl Wanted {
    pub fn read(backup: &[u8]) -> Result<Self, super::ReplayError> {
        Ok(Self::of(&complete_store(backup)?)?)
    }

    /// True if it has an active task or a schedule.
    pub fn has_job(&self, job: &str) -> bool {
        self.jobs.contains_key(job) || self.settings.cron_jobs.contains_key(job)
    }

    /// Compares it with a later backup, and also returns the state of that.
    pub fn differences(&self, later: &[u8]) -> Result<(Self, Differences), super::ReplayError> {
        let store = complete_store(later)?;
        let (now, mut found, mut explained) =
            (Self::of(&store)?, Differences::default(), BTreeSet::new());
        for id in self.tasks.difference(&now.tasks) {
            match store
                .tasks
                .get(id)
                .and_then(|task| Some((task, task.end()?.0)))
            {
                Some((task, author)) if author.explains_end() => {
                    explained.insert(task.job.as_str());
                    *found.ended.entry(author).or_default() += 1;
                }
                _ => found.lost_tasks += 1,
            }
        }
        // A task that a restore revives has an ancestor. One without it comes from a person or an update.
        for task in now
            .tasks
            .difference(&self.tasks)
            .filter_map(|id| store.tasks.get(id))
        {
            let is_new = task
                .events_ms
                .zip(self.at_ms)
                .is_some_and(|((first, _), then)| first > then);
            if is_new && task.decode()?.ancestor_id.is_none() {
                explained.insert(&task.job);
            }
        }
        found.setbacks = now.setbacks(self);
        found.setbacks.retain(|setback| {
            matches!(setback, Setback::CronJob(_)) || !explained.contains(setback.subject())
        });
        Ok((now, found))
    }

    pub fn describe(&self) -> String {
        let tasks = self.jobs.values().map(|(instances, _)| instances).sum();
        let [jobs, tasks, quotas, cron_jobs] = [
            (
                self.jobs
                    .keys()
                    .chain(self.settings.cron_jobs.keys())
                    .collect::<BTreeSet<_>>()
                    .len(),
                "job",
            ),
            (tasks, "task"),
            (self.settings.quotas.len(), "quota"),
            (self.settings.cron_jobs.len(), "cron job"),
        ]
        .map(|(number, noun)| text::words::count(number as u64, noun));
        format!("{jobs} with {cron_jobs} among them, {tasks} and {quotas}")
    }

    pub(super) fn of(store: &Store<'_>) -> Result<Self, TBinaryError> {
        let mut active: BTreeMap<&str, (BTreeSet<i32>, &RawTask<'_>)> = BTreeMap::new();
        for task in store.tasks.values() {
            if task.is_wanted() {
                let (instances, newest) =
                    active.entry(&task.job).or_insert((BTreeSet::new(), task));
                instances.insert(task.instance);
                if task.events_ms > newest.events_ms {
                    *newest = task;
                }
            }
        }
        let mut jobs = BTreeMap::new();
        for (job, (instances, newest)) in active {
            let config = newest.decode()?.assigned_task.task.unwrap_or_default();
            let command = config.executor_config.and_then(|executor| executor.data);
            jobs.insert(
                job.to_owned(),
                (instances.len(), sha256_hex(command.unwrap_or_default())),
            );
        }
        let settings = Settings::of(store);
        Ok(Self {
            at_ms: Some(store.timestamp_ms),
            tasks: store
                .tasks
                .values()
                .filter(|task| task.is_wanted() && !settings.cron_jobs.contains_key(&task.job))
                .map(|task| task.id.clone())
                .collect(),
            jobs,
            settings,
        })
    }

    /// Returns what is lost if this state replaces a later one, the worst first.
    pub fn setbacks(&self, later: &Self) -> BTreeSet<Setback> {
        let (own, theirs) = (&self.settings, &later.settings);
        let mut all: BTreeSet<_> = differing(&own.quotas, &theirs.quotas)
            .map(Setback::Quota)
            .collect();
        all.extend(differing(&own.cron_jobs, &theirs.cron_jobs).map(Setback::CronJob));
        // The tasks of a cron job come and go.
        for job in
            differing(&self.jobs, &later.jobs).filter(|job| !theirs.cron_jobs.contains_key(job))
        {
            all.insert(match (self.jobs.get(&job), later.jobs.get(&job)) {
                (None, _) => Setback::Job(job),
                (_, None) => Setback::RevivedJob(job),
                (Some((_, old)), Some((_, new))) if old != new => Setback::Release(job),
                _ => Setback::Instances(job),
            });
        }
        all
    }
}

fn complete_store(backup: &[u8]) -> Result<Store<'_>, super::ReplayError> {
    Some(Store::read(backup)?)
        .filter(|store| store.is_complete)
        .ok_or(super::ReplayError::OnlyInSql)
}

fn differing<'a, T: PartialEq>(
    one: &'a BTreeMap<String, T>,
    other: &'a BTreeMap<String, T>,
) -> impl Iterator<Item = String> {
    let names = one.keys().chain(other.keys());
    names
        .filter(|name| one.get(*name) != other.get(*name))
        .cloned()
}
