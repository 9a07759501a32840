//! Summary of the state that a scheduler has after it replayed a log.
//!
//! A snapshot replaces the state, and the operations of transactions change it, in the order of positions. For
//! tasks, it stores only id digests and status; for jobs, quotas and updates, their names and main values. It
//! skips operations that current releases ignore (locks, pruning, rewriting). Backup files have the complete
//! tasks.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{digest::digest, task_index::TaskIndex};
use aurora::brief::TaskBrief;
use aurora::log_entry::{Op, Transaction};
use aurora::schema::{SetOf, Thrift};
use aurora::snapshot::{BriefOp, SnapshotSink, StoreName, UnknownStores};
use aurora::types::{
    HostAttributes, HostMaintenanceRequest, JobConfiguration, JobUpdateDetails, JobUpdateEvent,
    JobUpdateKey, QuotaConfiguration, ResourceAggregate, ScheduleStatus, StoredCronJob,
    StoredJobUpdateDetails,
};
use aurora::value::{Struct, Value};

/// Maximum number of tasks: four times the largest known cluster.
const TASKS_MAX: usize = 4_000_000;
/// Maximum number of cron jobs, quotas, updates and hosts, each.
const NAMED_MAX: usize = 100_000;
/// Bytes of all those names together.
const NAMED_BYTES_MAX: usize = 16 << 20;
/// Entries of each list in a report.
const LISTED_MAX: usize = 500;

/// A role's quota.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct QuotaSummary {
    /// Whose.
    pub role: String,
    /// Cores.
    pub cpus: Option<f64>,
    /// Memory in MiB.
    pub ram_mb: Option<i64>,
    /// Disk in MiB.
    pub disk_mb: Option<i64>,
}

/// A job update.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct JobUpdateInfo {
    /// `role/environment/name`.
    pub job: String,
    /// Its id.
    pub id: String,
    /// Its status.
    pub status: String,
}

/// The state of a scheduler after it replayed the log.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct StateSummary {
    /// Tasks, ended ones too.
    pub tasks: u64,
    /// Tasks by status.
    pub by_status: BTreeMap<String, u64>,
    /// Cron jobs as `role/environment/name`; at most 500.
    pub cron_jobs: Vec<String>,
    /// How many cron jobs.
    pub cron_count: u64,
    /// Quotas; at most 500.
    pub quotas: Vec<QuotaSummary>,
    /// How many quotas.
    pub quota_count: u64,
    /// Job updates; at most 500.
    pub updates: Vec<JobUpdateInfo>,
    /// How many job updates.
    pub update_count: u64,
    /// Hosts with attributes.
    pub hosts: u64,
    /// Hosts that are to be maintained.
    pub maintenance: u64,
    /// Framework id.
    pub framework_id: Option<String>,
    /// Newest change of a task or update, milliseconds since the epoch.
    pub newest_event_ms: Option<i64>,
    /// Whether all of it was understood and counted.
    pub complete: bool,
    /// The stores that are not complete.
    #[serde(default, skip_serializing_if = "UnknownStores::is_empty")]
    pub unknown: UnknownStores,
}

impl StateSummary {
    pub fn knows_tasks(&self) -> bool {
        !self.unknown.has(StoreName::Tasks)
    }
}

// `StateSummary` contains floating-point numbers, which are only compared as they are.
impl Eq for StateSummary {}

/// The state while it is replayed.
#[derive(Default)]
pub(super) struct ReplayedState {
    /// By a digest of their ids.
    tasks: HashMap<u64, ScheduleStatus>,
    crons: BTreeSet<String>,
    quotas: BTreeMap<String, QuotaSummary>,
    updates: BTreeMap<(String, String), String>,
    hosts: BTreeSet<String>,
    maintenance: BTreeSet<String>,
    pub framework_id: Option<String>,
    newest_event_ms: Option<i64>,
    /// How many tasks were read, including those with the same id.
    pub tasks_read: u64,
    /// Total bytes of all names so far.
    name_bytes: usize,
    /// Something was not counted.
    pub is_partial: bool,
    pub unknown: UnknownStores,
    pub loader: aurora::snapshot::LoaderCheck,
}

/// Why an operation cannot be applied.
pub(super) enum BadOp {
    /// It is not a union with one struct, or its fields have other types than declared.
    Unreadable,
    /// No release up to 0.27 has this operation.
    Unknown(i16),
}

impl ReplayedState {
    /// Reserves space for one more entry with a name of `bytes` bytes. Returns false if a limit is reached.
    fn reserve(&mut self, count: usize, max: usize, bytes: usize) -> bool {
        self.name_bytes = self.name_bytes.saturating_add(bytes);
        let has_space = count < max && self.name_bytes <= NAMED_BYTES_MAX;
        self.is_partial |= !has_space;
        has_space
    }

    fn set_task(&mut self, id: &str, status: ScheduleStatus, event_ms: Option<i64>) {
        self.newest_event_ms = self.newest_event_ms.max(event_ms);
        let id = digest(id.as_bytes());
        if let Some(current) = self.tasks.get_mut(&id) {
            *current = status;
        } else if self.reserve(self.tasks.len(), TASKS_MAX, 0) {
            self.tasks.insert(id, status);
        }
    }

    fn set_quota(&mut self, role: String, amounts: ResourceAggregate) {
        let resources = amounts.resources.map_or_default(|set| set.0);
        let quota = QuotaSummary {
            role: role.clone(),
            cpus: resources
                .iter()
                .find_map(|resource| resource.num_cpus)
                .or(amounts.num_cpus),
            ram_mb: resources
                .iter()
                .find_map(|resource| resource.ram_mb)
                .or(amounts.ram_mb),
            disk_mb: resources
                .iter()
                .find_map(|resource| resource.disk_mb)
                .or(amounts.disk_mb),
        };
        if self.quotas.contains_key(&role) || self.reserve(self.quotas.len(), NAMED_MAX, role.len())
        {
            self.quotas.insert(role, quota);
        }
    }

    fn set_update(&mut self, key: (String, String), status: String) {
        if self.updates.contains_key(&key)
            || self.reserve(self.updates.len(), NAMED_MAX, key.0.len() + key.1.len())
        {
            self.updates.insert(key, status);
        }
    }

    fn add_update(&mut self, details: &JobUpdateDetails) {
        let summary = details
            .update
            .as_ref()
            .and_then(|update| update.summary.as_ref());
        let job = text_of(summary.and_then(|summary| summary.job()));
        let id = text_of(summary.and_then(|summary| summary.id()));
        self.set_update((job, id), text_of(details.status()));
    }

    /// Applies the operations of a transaction, up to the first invalid one.
    pub fn apply(&mut self, transaction: Transaction) -> Result<(), BadOp> {
        transaction
            .into_operations()
            .try_for_each(|op| self.apply_op(op.ok_or(BadOp::Unreadable)?))
    }

    /// Does the same for short forms of the tasks.
    pub fn apply_briefs(&mut self, operations: Vec<BriefOp<'_>>) -> Result<(), BadOp> {
        operations.into_iter().try_for_each(|op| match op {
            BriefOp::Tasks(tasks) => {
                tasks.iter().for_each(|task| self.task(task));
                Ok(())
            }
            BriefOp::Other(op) => self.apply_op(op.ok_or(BadOp::Unreadable)?),
        })
    }

    fn apply_op(&mut self, op: Op) -> Result<(), BadOp> {
        match op {
            Op::SaveFrameworkId(id) => self.framework_id = Some(id),
            Op::SaveCronJob(job) => self.add_cron(&job),
            Op::RemoveJob(key) => {
                self.crons.remove(&key.to_string());
            }
            Op::SaveTasks(tasks) => {
                for task in &tasks {
                    self.set_task(
                        &task.assigned_task.task_id,
                        task.status,
                        task.last_event_ms(),
                    );
                }
            }
            Op::RemoveTasks(ids) => {
                for id in ids {
                    self.tasks.remove(&digest(id.as_bytes()));
                }
            }
            Op::SaveQuota { role, quota } => self.set_quota(role, *quota),
            Op::RemoveQuota(role) => {
                self.quotas.remove(&role);
            }
            Op::SaveHostAttributes(host) => self.host(*host),
            Op::SaveHostMaintenanceRequest(request) => self.maintenance_request(*request),
            Op::RemoveHostMaintenanceRequest(host) => {
                self.maintenance.remove(&host);
            }
            Op::Other { id, fields } => self.apply_other_op(id, &fields)?,
        }
        Ok(())
    }

    fn add_cron(&mut self, config: &JobConfiguration) {
        let key = config
            .key
            .clone()
            .or_else(|| config.task_config.as_ref()?.job_key());
        let job = text_of(key);
        if !self.crons.contains(&job) && self.reserve(self.crons.len(), NAMED_MAX, job.len()) {
            self.crons.insert(job);
        }
    }

    fn apply_other_op(&mut self, id: i16, fields: &Struct) -> Result<(), BadOp> {
        match id {
            14 => {
                let summary = fields
                    .get_struct(1)
                    .and_then(|update| update.get_struct(1))
                    .cloned()
                    .unwrap_or_default();
                let details = Struct::new().with(1, Struct::new().with(1, summary));
                self.add_update(&JobUpdateDetails::from_struct(details));
            }
            15 => {
                let event = fields.get_struct(1).ok_or(BadOp::Unreadable)?;
                let event = JobUpdateEvent::from_struct(event.clone());
                self.newest_event_ms = self.newest_event_ms.max(Some(event.timestamp_ms));
                let key = fields
                    .get_struct(3)
                    .map(|key| update_key(&JobUpdateKey::from_struct(key.clone())));
                // Up to 0.8, the id alone identified the update.
                let id = fields.str(2).unwrap_or_default();
                let key =
                    key.or_else(|| self.updates.keys().find(|(_, known)| known == id).cloned());
                self.set_update(key.unwrap_or_default(), event.status.to_string());
            }
            16 => {
                let event_ms = fields
                    .get_struct(1)
                    .and_then(|event| event.get(2))
                    .and_then(Value::as_i64);
                self.newest_event_ms = self.newest_event_ms.max(event_ms);
            }
            18 => {
                let keys = fields
                    .get(1)
                    .cloned()
                    .and_then(|keys| SetOf::<JobUpdateKey>::from_value(keys).ok());
                for key in keys.ok_or(BadOp::Unreadable)?.0 {
                    self.updates.remove(&update_key(&key));
                }
            }
            // Locks, pruning and rewriting, which current releases do not apply. Operation 11 also accepted
            // cron jobs up to 0.7.
            11 | 12 | 13 | 17 => {}
            // Up to 0.7, field 1 names the job's manager.
            2 => {
                let job = fields.get_struct(2).ok_or(BadOp::Unreadable)?;
                self.add_cron(&JobConfiguration::from_struct(job.clone()));
            }
            known if Op::name_for_id(known).is_some() => return Err(BadOp::Unreadable),
            unknown => return Err(BadOp::Unknown(unknown)),
        }
        Ok(())
    }

    /// Returns the tasks, to look them up by id.
    pub fn task_index(&self) -> TaskIndex {
        TaskIndex::new(self.tasks.iter().map(|(id, status)| (*id, *status)))
    }

    /// Returns the state as numbers and names.
    pub fn summary(&self) -> StateSummary {
        let mut by_status: BTreeMap<String, u64> = BTreeMap::new();
        for status in self.tasks.values() {
            *by_status.entry(status.to_string()).or_default() += 1;
        }
        let updates = self.updates.iter().take(LISTED_MAX);
        let unknown = if self.is_partial {
            UnknownStores::all()
        } else {
            self.unknown.clone()
        };
        StateSummary {
            tasks: self.tasks.len() as u64,
            by_status,
            cron_jobs: self.crons.iter().take(LISTED_MAX).cloned().collect(),
            cron_count: self.crons.len() as u64,
            quotas: self.quotas.values().take(LISTED_MAX).cloned().collect(),
            quota_count: self.quotas.len() as u64,
            updates: updates
                .map(|((job, id), status)| JobUpdateInfo {
                    job: job.clone(),
                    id: id.clone(),
                    status: status.clone(),
                })
                .collect(),
            update_count: self.updates.len() as u64,
            hosts: self.hosts.len() as u64,
            maintenance: self.maintenance.len() as u64,
            framework_id: self.framework_id.clone(),
            newest_event_ms: self.newest_event_ms,
            complete: unknown.is_empty(),
            unknown,
        }
    }
}

fn update_key(key: &JobUpdateKey) -> (String, String) {
    (text_of(key.job.as_ref()), key.id.clone())
}

/// Returns a value as text, which is empty if the value is absent.
fn text_of(value: Option<impl ToString>) -> String {
    value.map_or_default(|value| value.to_string())
}

impl SnapshotSink for ReplayedState {
    fn task(&mut self, task: &TaskBrief<'_>) {
        self.tasks_read += 1;
        self.set_task(task.id, task.status, task.newest_event_ms);
    }

    fn cron_job(&mut self, job: StoredCronJob) {
        self.loader.cron_job(&job);
        self.add_cron(&job.job_configuration.unwrap_or_default());
    }

    fn quota(&mut self, quota: QuotaConfiguration) {
        self.loader.quota(&quota);
        self.set_quota(quota.role, quota.quota.unwrap_or_default());
    }

    fn host(&mut self, host: HostAttributes) {
        self.loader.host(&host);
        if !self.hosts.contains(&host.host)
            && self.reserve(self.hosts.len(), NAMED_MAX, host.host.len())
        {
            self.hosts.insert(host.host);
        }
    }

    fn job_update(&mut self, update: StoredJobUpdateDetails) {
        self.loader.job_update(&update);
        let details = update.details.unwrap_or_default();
        let events = details
            .update_events
            .iter()
            .flatten()
            .map(|event| event.timestamp_ms)
            .max();
        self.newest_event_ms = self.newest_event_ms.max(events);
        self.add_update(&details);
    }

    fn maintenance_request(&mut self, request: HostMaintenanceRequest) {
        let host = request.host;
        if !self.maintenance.contains(&host)
            && self.reserve(self.maintenance.len(), NAMED_MAX, host.len())
        {
            self.maintenance.insert(host);
        }
    }
}
