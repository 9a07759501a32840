//! Finds what a restore reverts other than tasks: jobs, cron jobs, quotas, updates, maintenance and locks.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    assess::LiveSource,
    sides::{BackupSide, LiveSide, SchedulerSide},
};
use crate::interner::TaskResources;
use crate::mesos::state::TaskState;
use crate::snapshot::StoreName;
use crate::task_table::{TaskTable, to_mesos_resources};
use crate::types::{
    JobConfiguration, JobUpdateStatus, MaintenanceMode, ResourceAggregate, ScheduleStatus,
    TaskConfig, locked_job,
};

/// Maximum number of listed items per kind.
const ITEMS_MAX: usize = 10_000;
/// Maximum number of different configurations per job; a job under update has two.
const CONFIGS_MAX: usize = 8;

/// The change of an item.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum RevertedChange {
    /// Created since the backup: gone after the restore.
    Vanishes,
    /// Removed since the backup: back after the restore.
    ComesBack,
    /// Changed since the backup: the old version returns.
    Changes,
    /// It resumes.
    Resumes,
    /// It waits for a pulse.
    Waits,
    /// It stays paused or under maintenance.
    Stays,
    /// It is in the backup; the current state is unknown.
    InBackup,
}

/// One reverted item.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct RevertedItem {
    /// The change.
    pub change: RevertedChange,
    /// Name of the job, role or host.
    pub name: String,
    /// Differences or details.
    pub words: String,
    /// True for an update that Firstlight has paused.
    #[serde(skip)]
    pub is_own_pause: bool,
}

/// Items of one kind.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RevertedSection {
    /// Number in the backup; `None` if they are stored as SQL statements.
    pub in_backup: Option<u64>,
    /// Whether the current state is known.
    pub compared: bool,
    /// Items that change; without a comparison, the items in the backup.
    pub items: Vec<RevertedItem>,
    /// Number of items that are not listed.
    pub more: u64,
}

/// Everything that is reverted.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Reverted {
    /// Jobs with tasks.
    pub jobs: RevertedSection,
    /// Cron jobs.
    pub cron_jobs: RevertedSection,
    /// Quotas.
    pub quotas: RevertedSection,
    /// Unfinished job updates.
    pub updates: RevertedSection,
    /// Maintenance of hosts.
    pub maintenance: RevertedSection,
    /// Locks, up to 0.19.
    pub locks: RevertedSection,
}

impl RevertedSection {
    fn new(count: usize, is_unknown: bool) -> Self {
        Self {
            in_backup: (!is_unknown).then_some(count as u64),
            ..Self::default()
        }
    }

    fn add(&mut self, change: RevertedChange, name: &str, description: String) {
        self.items.push(RevertedItem {
            change,
            name: name.to_owned(),
            words: description,
            is_own_pause: false,
        });
    }

    fn finished(mut self) -> Self {
        self.items.sort();
        self.more = self.items.len().saturating_sub(ITEMS_MAX) as u64;
        self.items.truncate(ITEMS_MAX);
        self
    }
}

pub(super) fn find_reverted(
    backup: &BackupSide,
    live: &LiveSide,
    source: LiveSource<'_>,
) -> Reverted {
    let no_answers = SchedulerSide::default();
    let scheduler = live.scheduler.as_ref().unwrap_or(&no_answers);
    Reverted {
        jobs: jobs(backup, scheduler, source).finished(),
        cron_jobs: cron_jobs(backup, scheduler).finished(),
        quotas: quotas(backup, scheduler).finished(),
        updates: updates(backup, scheduler).finished(),
        maintenance: maintenance(backup, scheduler).finished(),
        locks: locks(backup).finished(),
    }
}

/// The jobs that a restore brings back, although they were killed since the backup and have no task now. A job whose tasks
/// have failed is not among them. The master remembers only its latest ended tasks.
pub fn revived_jobs(backup: &BackupSide, live: &LiveSide) -> BTreeSet<String> {
    let id = backup.framework_id.as_deref();
    let Some(framework) = live.master.state().and_then(|state| state.framework(id?)) else {
        return BTreeSet::new();
    };
    if framework.killed_tasks.is_empty() {
        return BTreeSet::new();
    }
    let killed = backup.tasks.iter().filter(|task| {
        task.state.is_active()
            && task.state != ScheduleStatus::Killing
            && framework.killed_tasks.contains(task.id)
    });
    let mut jobs: BTreeSet<_> = killed.map(|task| task.name.to_owned()).collect();
    for task in framework.tasks.alive() {
        jobs.remove(task.name);
    }
    jobs
}

/// Configuration of a task: resources, service or not, owner.
type ConfigKey<'a> = (TaskResources, bool, &'a str);

/// Tasks of a job, for the comparison.
#[derive(Default)]
struct JobTasks<'a> {
    active: u64,
    /// How many of them are being killed, and do not return.
    killing: u64,
    configs: Vec<ConfigKey<'a>>,
}

fn by_job(tasks: &TaskTable) -> BTreeMap<&str, JobTasks<'_>> {
    let mut jobs: BTreeMap<_, JobTasks<'_>> = BTreeMap::new();
    for task in tasks
        .iter()
        .filter(|task| task.state.is_active() && !task.name.is_empty())
    {
        let job = jobs.entry(task.name).or_default();
        job.active += 1;
        job.killing += u64::from(task.state == ScheduleStatus::Killing);
        let config = (task.resources, task.is_service, task.owner);
        if !job.configs.contains(&config) && job.configs.len() < CONFIGS_MAX {
            job.configs.push(config);
        }
    }
    jobs
}

fn jobs(backup: &BackupSide, scheduler: &SchedulerSide, source: LiveSource<'_>) -> RevertedSection {
    let old = by_job(&backup.tasks);
    // A cron job also exists between its runs.
    let scheduled: BTreeSet<_> = backup
        .cron_jobs
        .iter()
        .map(JobConfiguration::name)
        .collect();
    let mut section = RevertedSection::new(old.len(), false);
    if let Some(tasks) = &scheduler.tasks {
        section.compared = true;
        let current = by_job(tasks);
        for (job, job_tasks) in &current {
            match old
                .get(job)
                .map(|before| job_differences(before, job_tasks))
            {
                None if scheduled.contains(*job) => {}
                None => section.add(
                    RevertedChange::Vanishes,
                    job,
                    format!("{} active, none in the backup", job_tasks.active),
                ),
                Some(description) if description.is_empty() => {}
                Some(description) => section.add(RevertedChange::Changes, job, description),
            }
        }
        for (job, job_tasks) in old.iter().filter(|(job, _)| !current.contains_key(*job)) {
            section.add(
                RevertedChange::ComesBack,
                job,
                format!("{} active in the backup, none now", job_tasks.active),
            );
        }
    } else if let LiveSource::Master(master, tasks) = source {
        section.compared = true;
        let mut current: BTreeMap<&str, (u64, bool)> = BTreeMap::new();
        for task in tasks.alive() {
            let (count, is_cut_off) = current.entry(task.name).or_default();
            *count += 1;
            *is_cut_off |= task.state == TaskState::Unreachable;
        }
        for (job, (count, is_cut_off)) in current
            .iter()
            .filter(|(job, _)| !old.contains_key(*job) && !scheduled.contains(**job))
        {
            let state = if *is_cut_off {
                "running or unreachable"
            } else {
                "running"
            };
            section.add(
                RevertedChange::Vanishes,
                job,
                format!("{count} {state}, none active in the backup"),
            );
        }
        // A job without a listed task may still run.
        if master.unlisted_tasks_reason().is_some() {
            section.compared = false;
            return section;
        }
        for (job, job_tasks) in &old {
            let active = job_tasks.active - job_tasks.killing;
            if active > 0 && !current.contains_key(job) {
                section.add(
                    RevertedChange::ComesBack,
                    job,
                    format!("{active} active in the backup, none running"),
                );
            }
        }
    }
    section
}

/// Joins the descriptions of those differences that exist.
fn join_differences(differences: &[(bool, &str)]) -> String {
    let descriptions: Vec<&str> = differences
        .iter()
        .filter_map(|(exists, description)| exists.then_some(*description))
        .collect();
    descriptions.join(", ")
}

fn job_differences<'a>(old: &JobTasks<'a>, current: &JobTasks<'a>) -> String {
    let instances = format!("{} instances instead of {}", old.active, current.active);
    join_differences(&[
        (old.active != current.active, &instances),
        (
            has_other_config(old, current, |config| config.0),
            "other resources",
        ),
        (
            has_other_config(old, current, |config| config.1),
            "service or not",
        ),
        (
            has_other_config(old, current, |config| config.2),
            "another owner",
        ),
    ])
}

/// Returns whether a part of some configuration in the backup is in no current one.
fn has_other_config<'a, T: PartialEq>(
    then: &JobTasks<'a>,
    current: &JobTasks<'a>,
    part: fn(&ConfigKey<'a>) -> T,
) -> bool {
    then.configs
        .iter()
        .any(|old| !current.configs.iter().any(|new| part(new) == part(old)))
}

fn cron_jobs(backup: &BackupSide, scheduler: &SchedulerSide) -> RevertedSection {
    let old: BTreeMap<_, _> = backup
        .cron_jobs
        .iter()
        .map(|job| (job.name(), job))
        .collect();
    let jobs = scheduler
        .jobs
        .iter()
        .flatten()
        .filter(|job| !job.schedule().is_empty());
    let current: BTreeMap<_, _> = jobs.map(|job| (job.name(), job)).collect();
    let mut section = RevertedSection::new(old.len(), backup.unknown.has(StoreName::Tasks));
    section.compared = scheduler.jobs.is_some();
    for (name, job) in &current {
        match old.get(name).map(|before| cron_differences(before, job)) {
            None => section.add(
                RevertedChange::Vanishes,
                name,
                format!("runs at {}", job.schedule()),
            ),
            Some(description) if description.is_empty() => {}
            Some(description) => section.add(RevertedChange::Changes, name, description),
        }
    }
    let change = if section.compared {
        RevertedChange::ComesBack
    } else {
        RevertedChange::InBackup
    };
    for (name, job) in old.iter().filter(|(name, _)| !current.contains_key(*name)) {
        section.add(change, name, format!("runs at {}", job.schedule()));
    }
    section
}

/// Describes how a cron job in the backup differs from the current one.
fn cron_differences(old: &JobConfiguration, current: &JobConfiguration) -> String {
    let schedule = format!(
        "runs at {} instead of {}",
        old.schedule(),
        current.schedule()
    );
    let instances = format!(
        "{} instances instead of {}",
        old.instance_count, current.instance_count
    );
    let mut differences = vec![
        (old.schedule() != current.schedule(), schedule.as_str()),
        (
            old.cron_collision_policy != current.cron_collision_policy,
            "another collision policy",
        ),
        (old.instance_count != current.instance_count, &instances),
    ];
    if let (Some(old), Some(current)) = (&old.task_config, &current.task_config) {
        let commands = executor_data(old).zip(executor_data(current));
        differences.extend([
            (
                old.resources_flat() != current.resources_flat(),
                "other resources",
            ),
            (
                commands.is_some_and(|(old, current)| old != current),
                "another command",
            ),
            (
                old.contact_email != current.contact_email,
                "another contact",
            ),
            (old.tier != current.tier, "another tier"),
            (old.priority != current.priority, "another priority"),
        ]);
    }
    join_differences(&differences)
}

fn executor_data(config: &TaskConfig) -> Option<&String> {
    config.executor_config.as_ref()?.data.as_ref()
}

/// Cores, memory in MiB and disk in MiB of a quota.
#[derive(Clone, Copy, Default)]
struct Quota([f64; 3]);

impl Quota {
    fn from_aggregate(quota: &ResourceAggregate) -> Self {
        let (cpus, ram, disk) = to_mesos_resources(quota.resources_flat());
        Self([cpus, ram, disk].map(Option::unwrap_or_default))
    }

    /// The API answers with zeros for a role without a quota.
    fn is_zero(self) -> bool {
        self.0.iter().all(|amount| *amount == 0.0)
    }

    fn describe(self) -> String {
        let [cpus, ram, disk] = self.0;
        format!("{cpus} CPUs, {ram} MiB RAM, {disk} MiB disk")
    }
}

fn quotas(backup: &BackupSide, scheduler: &SchedulerSide) -> RevertedSection {
    let old: BTreeMap<_, _> = backup
        .quotas
        .iter()
        .map(|config| {
            (
                &config.role,
                config.quota.as_ref().map_or_default(Quota::from_aggregate),
            )
        })
        .collect();
    let current = scheduler.quotas.as_ref();
    let mut section =
        RevertedSection::new(backup.quotas.len(), backup.unknown.has(StoreName::Quotas));
    section.compared = current.is_some() && section.in_backup.is_some();
    for (role, before) in &old {
        match current
            .and_then(|current| current.get(*role))
            .map(Quota::from_aggregate)
        {
            None => section.add(RevertedChange::InBackup, role, before.describe()),
            Some(quota) if quota.is_zero() && !before.is_zero() => {
                section.add(RevertedChange::ComesBack, role, before.describe());
            }
            Some(quota) if quota.0.map(f64::to_bits) == before.0.map(f64::to_bits) => {}
            Some(quota) => section.add(
                RevertedChange::Changes,
                role,
                format!("{} instead of {}", before.describe(), quota.describe()),
            ),
        }
    }
    for (role, quota) in current.into_iter().flatten() {
        let quota = Quota::from_aggregate(quota);
        if section.compared && !old.contains_key(role) && !quota.is_zero() {
            section.add(RevertedChange::Vanishes, role, quota.describe());
        }
    }
    section
}

fn updates(backup: &BackupSide, scheduler: &SchedulerSide) -> RevertedSection {
    let current: BTreeMap<_, _> = scheduler
        .updates
        .iter()
        .flatten()
        .map(|summary| {
            (
                summary.name(),
                summary.state.as_ref().and_then(|state| state.status),
            )
        })
        .collect();
    let mut section =
        RevertedSection::new(backup.updates.len(), backup.unknown.has(StoreName::Updates));
    section.compared = scheduler.updates.is_some() && section.in_backup.is_some();
    let mut old = BTreeSet::new();
    for update in &backup.updates {
        let Some(summary) = update.summary() else {
            continue;
        };
        let name = summary.name();
        let (change, mut description) = update_after_restore(update.status());
        if let Some(user) = &summary.user {
            description.extend([", started by ", user]);
        }
        match current.get(&name) {
            None if section.compared => description.push_str("; it does not exist now"),
            Some(Some(status)) if !status.is_active() => {
                description = format!("{description}; it is {status} now");
            }
            _ => {}
        }
        section.items.push(RevertedItem {
            change,
            name: name.clone(),
            words: description,
            is_own_pause: change == RevertedChange::Stays && crate::replay::is_own_status(update),
        });
        old.insert(name);
    }
    for (name, status) in &current {
        if let Some(status) = status
            && section.compared
            && status.is_active()
            && !old.contains(name)
        {
            let description = format!(
                "{status} now; the restored scheduler forgets it, and the instances that it has updated stay updated"
            );
            section.add(RevertedChange::Vanishes, name, description);
        }
    }
    section
}

/// Returns what a restored scheduler does with an update in this state.
fn update_after_restore(status: Option<JobUpdateStatus>) -> (RevertedChange, String) {
    let Some(status) = status else {
        return (
            RevertedChange::Resumes,
            "in an unknown state; it may resume".to_owned(),
        );
    };
    match status {
        JobUpdateStatus::RollForwardPaused | JobUpdateStatus::RollBackPaused => (
            RevertedChange::Stays,
            format!("{status} in the restored file: stays paused"),
        ),
        JobUpdateStatus::RollForwardAwaitingPulse | JobUpdateStatus::RollBackAwaitingPulse => (
            RevertedChange::Waits,
            format!("{status}: waits for a pulse, then resumes"),
        ),
        _ => (
            RevertedChange::Resumes,
            format!("{status}: resumes, and restarts or kills instances"),
        ),
    }
}

fn maintenance(backup: &BackupSide, scheduler: &SchedulerSide) -> RevertedSection {
    let old: BTreeMap<_, _> = backup
        .hosts
        .iter()
        .map(|host| (&host.host, host.mode.unwrap_or_default()))
        .collect();
    let current = scheduler.hosts.as_ref();
    let mut section =
        RevertedSection::new(backup.hosts.len(), backup.unknown.has(StoreName::Hosts));
    section.compared = current.is_some() && section.in_backup.is_some();
    for (host, mode) in &old {
        let (change, mut description) = match mode {
            MaintenanceMode::Draining => (
                RevertedChange::Resumes,
                "DRAINING: its tasks are killed and moved again".to_owned(),
            ),
            mode => (
                RevertedChange::Stays,
                format!("{mode}: under maintenance again"),
            ),
        };
        match current.map(|current| current.get(*host).unwrap_or(&MaintenanceMode::None)) {
            Some(live) if live != mode => description = format!("{description}; it is {live} now"),
            Some(_) if change == RevertedChange::Stays => continue,
            _ => {}
        }
        section.add(change, host, description);
    }
    for request in &backup.maintenance_requests {
        if !old.contains_key(&request.host) {
            let description = "the backup has a maintenance request: the host is drained";
            section.add(
                RevertedChange::Resumes,
                &request.host,
                description.to_owned(),
            );
        }
    }
    for (host, mode) in current.into_iter().flatten() {
        if section.compared && *mode != MaintenanceMode::None && !old.contains_key(host) {
            let description = format!(
                "{mode} now; the restored scheduler forgets it, and places tasks there again"
            );
            section.add(RevertedChange::Vanishes, host, description);
        }
    }
    section
}

/// Lists the locks of the backup. Schedulers are not asked for their current locks.
fn locks(backup: &BackupSide) -> RevertedSection {
    // Field 3 is the user.
    let users: BTreeMap<_, _> = backup
        .locks
        .iter()
        .map(|lock| {
            (
                locked_job(lock).unwrap_or("//".to_owned()),
                lock.str(3).unwrap_or_default(),
            )
        })
        .collect();
    let mut section =
        RevertedSection::new(backup.locks.len(), backup.unknown.has(StoreName::Locks));
    for (job, user) in users {
        section.add(RevertedChange::InBackup, &job, format!("locked by {user}"));
    }
    section
}
