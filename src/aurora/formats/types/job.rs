//! Jobs, quotas, hosts and updates.

use super::task::{FlatAmounts, Identity, JobKey, Metadata, Resource, TaskConfig, flat_amounts};
use crate::schema::{SetOf, thrift_enum, thrift_struct};
use crate::value::Struct;

thrift_enum! {
    /// Aurora's action if a cron job is due while its last run has not ended.
    CronCollisionPolicy {
        /// It kills the old run.
        KillExisting = 0 "KILL_EXISTING",
        /// It skips the new run.
        CancelNew = 1 "CANCEL_NEW",
        /// It runs both.
        RunOverlap = 2 "RUN_OVERLAP",
    }

    /// State of a host under maintenance.
    MaintenanceMode {
        /// Not under maintenance.
        None = 1 "NONE",
        /// It will be drained.
        Scheduled = 2 "SCHEDULED",
        /// It is being drained.
        Draining = 3 "DRAINING",
        /// It has no tasks left.
        Drained = 4 "DRAINED",
    }

    /// State of a job update.
    JobUpdateStatus {
        /// It rolls forward.
        RollingForward = 0 "ROLLING_FORWARD",
        /// It rolls back.
        RollingBack = 1 "ROLLING_BACK",
        /// It was paused while it rolled forward.
        RollForwardPaused = 2 "ROLL_FORWARD_PAUSED",
        /// It was paused while it rolled back.
        RollBackPaused = 3 "ROLL_BACK_PAUSED",
        /// It is complete.
        RolledForward = 4 "ROLLED_FORWARD",
        /// It was rolled back completely.
        RolledBack = 5 "ROLLED_BACK",
        /// A person aborted it.
        Aborted = 6 "ABORTED",
        /// The scheduler aborted it.
        Error = 7 "ERROR",
        /// It failed, and was not rolled back.
        Failed = 8 "FAILED",
        /// It waits for a pulse while it rolls forward; from 0.8.
        RollForwardAwaitingPulse = 9 "ROLL_FORWARD_AWAITING_PULSE",
        /// It waits for a pulse while it rolls back; from 0.8.
        RollBackAwaitingPulse = 10 "ROLL_BACK_AWAITING_PULSE",
    }
}

impl JobUpdateStatus {
    /// Updates that a restored scheduler continues, or could continue.
    pub const ACTIVE: &'static [Self] = &[
        Self::RollingForward,
        Self::RollingBack,
        Self::RollForwardPaused,
        Self::RollBackPaused,
        Self::RollForwardAwaitingPulse,
        Self::RollBackAwaitingPulse,
    ];

    /// Returns whether this is one of [`Self::ACTIVE`].
    pub fn is_active(self) -> bool {
        Self::ACTIVE.contains(&self)
    }
}

thrift_struct! {
    /// The requested configuration of a job. Cron jobs are stored in this form.
    JobConfiguration {
        /// When a cron job runs.
        4 cron_schedule: Option<String>,
        /// The action if runs overlap.
        5 cron_collision_policy: Option<CronCollisionPolicy>,
        /// The configuration of each instance.
        6 task_config: Option<TaskConfig>,
        /// Owner.
        7 owner: Option<Identity>,
        /// Instances.
        8 instance_count: i32,
        /// Name.
        9 key: Option<JobKey>,
    }

    /// A role that has jobs.
    RoleSummary {
        /// The role.
        1 role: String,
    }

    /// Amounts of resources.
    ResourceAggregate {
        /// Cores, up to 0.20.
        1 num_cpus: Option<f64>,
        /// Memory in MiB, up to 0.20.
        2 ram_mb: Option<i64>,
        /// Disk in MiB, up to 0.20.
        3 disk_mb: Option<i64>,
        /// Resources, from 0.14.
        4 resources: Option<SetOf<Resource>>,
    }

    /// The quota of a role.
    QuotaConfiguration {
        /// The role.
        1 role: String,
        /// Its quota.
        2 quota: Option<ResourceAggregate>,
    }

    /// Answer of getQuota.
    GetQuotaResult {
        /// The quota.
        1 quota: Option<ResourceAggregate>,
        /// Used by production jobs on shared hosts.
        2 prod_shared_consumption: Option<ResourceAggregate>,
        /// Used by other jobs on shared hosts.
        3 non_prod_shared_consumption: Option<ResourceAggregate>,
        /// Used by production jobs on dedicated hosts, from 0.10.
        4 prod_dedicated_consumption: Option<ResourceAggregate>,
        /// Used by other jobs on dedicated hosts, from 0.10.
        5 non_prod_dedicated_consumption: Option<ResourceAggregate>,
    }

    /// A host and its maintenance.
    HostStatus {
        /// The host.
        1 host: String,
        /// Maintenance.
        2 mode: Option<MaintenanceMode>,
    }

    /// Names of hosts.
    Hosts {
        /// The names.
        1 host_names: SetOf<String>,
    }

    /// A query for updates; unset terms do not restrict it.
    JobUpdateQuery {
        /// Id, 0.6 and 0.7.
        1 update_id: Option<String>,
        /// Owner.
        2 role: Option<String>,
        /// Job.
        3 job_key: Option<JobKey>,
        /// The user who requested it.
        4 user: Option<String>,
        /// States.
        5 update_statuses: Option<SetOf<JobUpdateStatus>>,
        /// The number of updates to skip at the start.
        6 offset: Option<i32>,
        /// The largest number of updates to return.
        7 limit: Option<i32>,
        /// Name, from 0.8.
        8 key: Option<JobUpdateKey>,
    }

    /// One attribute of a host.
    Attribute {
        /// `host`, `rack`, …
        1 name: String,
        /// Its values.
        2 values: Option<SetOf<String>>,
    }

    HostAttributes {
        /// The host.
        1 host: String,
        /// Its attributes.
        2 attributes: Option<SetOf<Attribute>>,
        /// Maintenance.
        3 mode: Option<MaintenanceMode>,
        /// Mesos agent id. Without one the record is dropped on restore.
        4 slave_id: Option<String>,
    }

    /// A request for maintenance, from 0.21.
    HostMaintenanceRequest {
        /// The host.
        1 host: String,
        /// The guarantees for tasks during the maintenance.
        2 default_sla_policy: Option<Struct>,
        /// The longest time to wait, in seconds.
        3 timeout_secs: i64,
        /// The time of the request, in milliseconds since the epoch.
        4 created_timestamp_ms: i64,
    }

    /// Name of an update, from 0.8.
    JobUpdateKey {
        /// The job.
        1 job: Option<JobKey>,
        /// Id within it.
        2 id: String,
    }

    JobUpdateState {
        /// State.
        1 status: Option<JobUpdateStatus>,
        /// Milliseconds since the epoch.
        2 created_timestamp_ms: Option<i64>,
        /// Milliseconds since the epoch.
        3 last_modified_timestamp_ms: Option<i64>,
    }

    JobUpdateSummary {
        /// Id, 0.6 to 0.8.
        1 update_id: Option<String>,
        /// Job, 0.6 to 0.8.
        2 job_key: Option<JobKey>,
        /// The user who requested it.
        3 user: Option<String>,
        /// Its state; may be unset within a snapshot.
        4 state: Option<JobUpdateState>,
        /// Name, from 0.8.
        5 key: Option<JobUpdateKey>,
        /// Labels, from 0.16.
        6 metadata: Option<SetOf<Metadata>>,
    }

    JobUpdate {
        /// The summary.
        1 summary: Option<JobUpdateSummary>,
        /// The old and the new configuration, and the settings.
        2 instructions: Option<Struct>,
    }

    /// A change of state of an update.
    JobUpdateEvent {
        /// State entered.
        1 status: JobUpdateStatus,
        /// Milliseconds since the epoch.
        2 timestamp_ms: i64,
        /// The user who did it.
        3 user: Option<String>,
        /// The reason, from 0.8.
        4 message: Option<String>,
    }

    /// An update with its history.
    JobUpdateDetails {
        /// The update.
        1 update: Option<JobUpdate>,
        /// Changes of state.
        2 update_events: Option<Vec<JobUpdateEvent>>,
        /// Events of single instances.
        3 instance_events: Option<Vec<Struct>>,
    }
}

impl JobUpdateQuery {
    /// Returns a query for updates that a restored scheduler continues, or could continue.
    pub fn active() -> Self {
        Self {
            update_statuses: Some(SetOf(JobUpdateStatus::ACTIVE.to_vec())),
            ..Self::default()
        }
    }
}

impl ResourceAggregate {
    /// Returns cores, memory in MiB and disk in MiB, from the fields that the release used. `None` if they are
    /// missing.
    pub fn resources_flat(&self) -> FlatAmounts {
        let legacy = (self.num_cpus, self.ram_mb, self.disk_mb);
        flat_amounts(self.resources.as_ref(), legacy)
    }
}

impl JobConfiguration {
    /// Returns the name of the job, from the job itself or from the configuration of its tasks.
    pub fn job_key(&self) -> Option<JobKey> {
        self.key
            .clone()
            .or_else(|| self.task_config.as_ref()?.job_key())
    }

    /// Returns `role/environment/name`; empty if it is unknown.
    pub(crate) fn name(&self) -> String {
        self.job_key().map_or_default(|key| key.to_string())
    }

    /// Returns when it runs; empty if it is not a cron job.
    pub(crate) fn schedule(&self) -> &str {
        self.cron_schedule.as_deref().unwrap_or_default()
    }
}

impl JobUpdateSummary {
    /// Returns the job and the id, separated by a space.
    pub fn name(&self) -> String {
        let job = self.job().map_or_default(ToString::to_string);
        format!("{job} {}", self.id().unwrap_or_default())
    }

    /// Returns the name of the job, from the fields that the release used.
    pub fn job(&self) -> Option<&JobKey> {
        self.key
            .as_ref()
            .and_then(|key| key.job.as_ref())
            .or(self.job_key.as_ref())
    }

    /// Returns the id of the update, from the fields that the release used.
    pub fn id(&self) -> Option<&str> {
        self.key
            .as_ref()
            .map(|key| key.id.as_str())
            .or(self.update_id.as_deref())
    }
}

impl JobUpdateDetails {
    /// Returns the state by the newest event, because the summary in a snapshot may have none.
    pub fn status(&self) -> Option<JobUpdateStatus> {
        let by_event = self
            .update_events
            .as_ref()
            .and_then(|events| events.last())
            .map(|event| event.status);
        by_event.or_else(|| self.summary()?.state.as_ref()?.status)
    }

    pub(crate) fn summary(&self) -> Option<&JobUpdateSummary> {
        self.update.as_ref()?.summary.as_ref()
    }
}
