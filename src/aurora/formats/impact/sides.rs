//! The two sides of the comparison: a backup, and the running cluster.

use std::collections::BTreeMap;

use crate::{
    brief::TaskBrief,
    interner::InternerFull,
    mesos::state::{MasterState, MesosFramework},
    snapshot::{SnapshotInfo, SnapshotSink, UnknownStores, walk_from},
    task_table::TaskTable,
    types::{
        HostAttributes, HostMaintenanceRequest, JobConfiguration, JobUpdateStatus,
        JobUpdateSummary, MaintenanceMode, QuotaConfiguration, ResourceAggregate, ScheduleStatus,
        StoredCronJob, StoredJobUpdateDetails,
    },
    value::Struct,
};

/// Why a backup cannot be compared.
#[derive(Debug, thiserror::Error)]
pub enum BackupSideError {
    /// It cannot be decoded completely.
    #[error("the backup cannot be read: {0}")]
    Unreadable(String),
    /// It has no snapshot time: a file of zeros would decode as an empty cluster.
    #[error(
        "the backup has no time inside: it is empty or damaged, and restoring it would leave an empty cluster"
    )]
    Empty,
    /// It has more data than can be stored.
    #[error(transparent)]
    Full(#[from] InternerFull),
}

/// How much is known about the tasks of a [`BackupSide`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum TaskDetail {
    /// Their states, events and configurations.
    #[default]
    Full,
    /// Only their states, so `partition_deadlines` is empty.
    StatesOnly,
}

/// The parts of a backup that are compared. First walk the file into it, then call [`BackupSide::finish`].
#[derive(Debug, Clone, Default, PartialEq)]
pub struct BackupSide {
    /// When it was taken, in milliseconds since the epoch.
    pub timestamp_ms: Option<i64>,
    pub framework_id: Option<String>,
    /// Version of the scheduler that wrote it, if known.
    pub build_version: Option<String>,
    /// Whether the commit of a staged backup wrote it.
    pub is_restored: bool,
    /// Part of the state is stored as SQL statements, which only a scheduler can run.
    pub has_sql: bool,
    pub unknown: UnknownStores,
    pub tasks: TaskTable,
    /// When Aurora replaces each PARTITIONED task, by id, in milliseconds since the epoch. Tasks that it never
    /// replaces are missing.
    pub partition_deadlines: BTreeMap<String, i64>,
    pub task_detail: TaskDetail,
    /// Cron jobs; up to 0.7 every stored job.
    pub cron_jobs: Vec<JobConfiguration>,
    pub quotas: Vec<QuotaConfiguration>,
    /// Hosts under maintenance.
    pub hosts: Vec<HostAttributes>,
    /// Unfinished job updates.
    pub updates: Vec<StoredJobUpdateDetails>,
    /// Locks, up to 0.19.
    pub locks: Vec<Struct>,
    /// Maintenance requests, from 0.21.
    pub maintenance_requests: Vec<HostMaintenanceRequest>,
    /// Set if a task could not be stored; [`Self::finish`] then returns an error.
    pub overflow: Option<InternerFull>,
}

impl BackupSide {
    /// Adds the facts about the whole file.
    pub fn finish(mut self, info: SnapshotInfo) -> Result<Self, BackupSideError> {
        if let Some(full) = self.overflow {
            return Err(full.into());
        }
        if let Some(error) = &info.error {
            return Err(BackupSideError::Unreadable(error.to_string()));
        }
        if info
            .timestamp_ms
            .is_none_or(|timestamp_ms| timestamp_ms <= 0)
            && self.tasks.is_empty()
        {
            return Err(BackupSideError::Empty);
        }
        self.timestamp_ms = info.timestamp_ms;
        self.build_version = info.build_version();
        self.is_restored = info.is_restored();
        self.framework_id = info.framework_id();
        self.has_sql = info.db_statements > 0;
        self.unknown = info.unknown_stores();
        Ok(self)
    }

    /// Reads a whole file, without holding it in memory.
    pub fn read(file: impl std::io::Read) -> Result<Self, BackupSideError> {
        let mut side = Self::default();
        let info = walk_from(file, &mut side);
        side.finish(info)
    }

    /// Returns Aurora's frameworks whose tasks a restored scheduler would not get.
    pub(super) fn other_frameworks<'a>(
        &self,
        state: &'a MasterState,
    ) -> impl Iterator<Item = &'a MesosFramework> {
        state
            .aurora_frameworks()
            .filter(|framework| self.framework_id.as_ref() != Some(&framework.id))
    }

    /// Adds a task.
    pub fn add(&mut self, task: &TaskBrief<'_>) {
        if let Err(full) = self.tasks.add(task) {
            self.overflow = Some(full);
        }
        if task.status == ScheduleStatus::Partitioned
            && let Some(deadline_ms) = task.partition_deadline_ms()
        {
            self.partition_deadlines
                .insert(task.id.to_owned(), deadline_ms);
        }
    }

    /// Returns whether Aurora marks this PARTITIONED task as LOST as soon as its storage starts.
    pub(super) fn is_partition_over(&self, id: &str, live: &LiveSide) -> bool {
        let now_ms = live.at_ms.max(self.timestamp_ms);
        self.partition_deadlines
            .get(id)
            .is_some_and(|deadline_ms| Some(*deadline_ms) <= now_ms)
    }
}

impl SnapshotSink for BackupSide {
    fn task(&mut self, task: &TaskBrief<'_>) {
        self.add(task);
    }

    fn cron_job(&mut self, job: StoredCronJob) {
        self.cron_jobs.extend(job.job_configuration);
    }

    fn quota(&mut self, quota: QuotaConfiguration) {
        self.quotas.push(quota);
    }

    fn host(&mut self, host: HostAttributes) {
        if host.mode.is_some_and(|mode| mode != MaintenanceMode::None) {
            self.hosts.push(host);
        }
    }

    fn job_update(&mut self, update: StoredJobUpdateDetails) {
        // An update without a status may be unfinished.
        if update.status().is_none_or(JobUpdateStatus::is_active) {
            self.updates.push(update);
        }
    }

    fn lock(&mut self, lock: Struct) {
        self.locks.push(lock);
    }

    fn maintenance_request(&mut self, request: HostMaintenanceRequest) {
        self.maintenance_requests.push(request);
    }
}

/// The master's answer.
#[derive(Debug, Clone, PartialEq)]
pub enum MasterAnswer {
    /// Its state.
    Answered(MasterState),
    /// No answer, and why.
    NoAnswer(String),
}

impl MasterAnswer {
    pub fn state(&self) -> Option<&MasterState> {
        match self {
            Self::Answered(state) => Some(state),
            Self::NoAnswer(_) => None,
        }
    }
}

/// Answers of a scheduler; `None` if it was not asked or did not answer.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct SchedulerSide {
    pub version: Option<String>,
    /// Its tasks, in any state.
    pub tasks: Option<TaskTable>,
    /// Its jobs and cron jobs, from getJobs.
    pub jobs: Option<Vec<JobConfiguration>>,
    /// Quotas of some roles, from getQuota.
    pub quotas: Option<BTreeMap<String, ResourceAggregate>>,
    /// Job updates, from getJobUpdateSummaries.
    pub updates: Option<Vec<JobUpdateSummary>>,
    /// Hosts under maintenance, with their mode.
    pub hosts: Option<BTreeMap<String, MaintenanceMode>>,
}

/// The running cluster.
#[derive(Debug, Clone, PartialEq)]
pub struct LiveSide {
    /// The master, which knows what really runs.
    pub master: MasterAnswer,
    /// A scheduler, if one answers.
    pub scheduler: Option<SchedulerSide>,
    /// Version of the scheduler that will restore, if known from its package or a flag.
    pub installed_version: Option<String>,
    /// When this was read, in milliseconds since the epoch.
    pub at_ms: Option<i64>,
    /// When Firstlight began to stop the schedulers: the last one was not lost before that, unless it was
    /// already down.
    pub stopped_ms: Option<i64>,
}

impl LiveSide {
    /// The tasks of this cluster that are known to have no scheduler while the schedulers use this framework.
    pub fn orphans_with(&self, id: Option<&str>) -> u64 {
        let frameworks = self
            .master
            .state()
            .into_iter()
            .flat_map(|state| state.orphaned_by(id));
        frameworks.map(MesosFramework::alive_tasks).sum()
    }

    pub fn is_usurper(&self, id: Option<&str>) -> bool {
        self.master
            .state()
            .is_some_and(|state| state.is_usurper(id))
    }

    /// Returns the tasks that a scheduler knows.
    pub(super) fn scheduler_tasks(&self) -> Option<&TaskTable> {
        self.scheduler.as_ref()?.tasks.as_ref()
    }

    pub(super) fn scheduler_version(&self) -> Option<String> {
        self.scheduler.as_ref()?.version.clone()
    }

    /// Creates a value with only the master's answer.
    pub fn from_master(state: MasterState) -> Self {
        Self {
            master: MasterAnswer::Answered(state),
            ..Self::without_answers("")
        }
    }

    /// Creates a value without answers.
    pub fn without_answers(why: impl Into<String>) -> Self {
        let master = MasterAnswer::NoAnswer(why.into());
        Self {
            master,
            scheduler: None,
            installed_version: None,
            at_ms: None,
            stopped_ms: None,
        }
    }
}
