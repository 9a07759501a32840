//! A summary of a backup.
//!
//! Every list and map has a limit, so that a summary stays small. [`NotListed`] counts everything that was left out,
//! and [`BackupCounts`] always counts everything.

use super::unusual_fields::FieldCounts;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The most jobs, roles, environments or hosts that are counted separately: several times as many as the largest
/// cluster has.
pub const GROUPS_MAX: usize = 100_000;
/// The largest size of all names in one of those maps, in bytes. It is enough for 100,000 names of a usual length.
pub const GROUP_NAME_BYTES_MAX: usize = 16 << 20;
/// Entries of each list of cron jobs, quotas, updates, hosts, locks and maintenance requests.
pub const LISTED_MAX: usize = 10_000;
/// The largest size of all texts in one of those lists, in bytes. It is enough for 10,000 entries of a usual length.
pub const LISTED_BYTES_MAX: usize = 4 << 20;

/// Tasks of one job, role, environment or host.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub struct JobCount {
    /// In an active state.
    pub active: u64,
    /// In any state.
    pub total: u64,
}

/// The number of elements of each kind. `None` if they cannot be counted, because the release stores them in SQL
/// statements that only a scheduler can run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BackupCounts {
    /// Tasks in any state.
    pub tasks: u64,
    /// Tasks in an active state.
    pub active_tasks: u64,
    /// Cron jobs.
    pub cron_jobs: u64,
    /// Quotas.
    pub quotas: Option<u64>,
    /// Hosts.
    pub host_attributes: Option<u64>,
    /// Job updates.
    pub job_updates: Option<u64>,
    /// Job updates that a restored scheduler continues, or could continue.
    pub active_job_updates: Option<u64>,
    /// Locks.
    pub locks: Option<u64>,
    /// Requests for maintenance.
    pub maintenance_requests: u64,
}

/// A cron job.
#[derive(
    Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub struct CronBrief {
    /// `role/environment/name`; empty if the configuration does not have it.
    pub job: String,
    /// The schedule; empty for a stored job that is not a cron job (releases up to 0.7).
    pub schedule: String,
    /// Instances.
    pub instances: i32,
}

/// The quota of a role.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct QuotaBrief {
    /// The role.
    pub role: String,
    /// Cores.
    pub cpus: Option<f64>,
    /// Memory in MiB.
    pub ram_mb: Option<i64>,
    /// Disk in MiB.
    pub disk_mb: Option<i64>,
}

/// A job update that a restored scheduler continues, or could continue.
#[derive(
    Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub struct UpdateBrief {
    /// `role/environment/name`; empty if the update does not have it.
    pub job: String,
    /// Id.
    pub id: String,
    /// Name of the state; `UNSET` if there is none.
    pub status: String,
    /// The user who requested it.
    pub user: String,
}

/// A host under maintenance.
#[derive(
    Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub struct HostBrief {
    /// The host.
    pub host: String,
    /// Name of the mode.
    pub mode: String,
}

/// A lock, up to 0.19.
#[derive(
    Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub struct LockBrief {
    /// `role/environment/name` of the locked job; empty if the lock does not have it.
    pub job: String,
    /// The user who took it.
    pub user: String,
    /// When, in milliseconds since the epoch.
    pub timestamp_ms: Option<i64>,
}

/// A request for maintenance, from 0.21.
#[derive(
    Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub struct MaintenanceBrief {
    /// The host.
    pub host: String,
    /// The longest time to wait, in seconds.
    pub timeout_secs: i64,
    /// The time of the request, in milliseconds since the epoch.
    pub created_ms: i64,
}

/// The number of elements that are missing in the maps and lists because of the limits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NotListed {
    /// Tasks of jobs beyond the limit.
    pub by_job: JobCount,
    /// Tasks of roles beyond the limit.
    pub by_role: JobCount,
    /// Tasks in environments beyond the limit.
    pub by_environment: JobCount,
    /// Tasks on hosts beyond the limit.
    pub by_host: JobCount,
    /// Cron jobs.
    pub cron_jobs: u64,
    /// Quotas.
    pub quotas: u64,
    /// Job updates.
    pub active_updates: u64,
    /// Hosts under maintenance.
    pub draining_hosts: u64,
    /// Locks.
    pub locks: u64,
    /// Requests for maintenance.
    pub maintenance_requests: u64,
}

/// The scheduler that wrote a backup.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BackupWriter {
    /// Version of the scheduler, if its build has one.
    pub version: Option<String>,
    /// Build properties, from release 0.10.
    pub build: BTreeMap<String, String>,
    /// True if a commit of a staged backup wrote it, which leaves no build properties.
    pub made_by_restore: bool,
}

/// The elements of a backup. Part of the JSON of `backup inspect`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct BackupLists {
    /// Tasks by name of state. Empty, as every list below, if the file could not be decoded to its end.
    pub by_status: BTreeMap<String, u64>,
    /// Tasks by role.
    pub by_role: BTreeMap<String, JobCount>,
    /// Tasks by environment, of all roles together.
    pub by_environment: BTreeMap<String, JobCount>,
    /// Tasks by `role/environment/name`.
    pub by_job: BTreeMap<String, JobCount>,
    /// Tasks by host.
    pub by_host: BTreeMap<String, JobCount>,
    /// Cron jobs.
    pub cron_jobs: Vec<CronBrief>,
    /// Quotas.
    pub quotas: Vec<QuotaBrief>,
    /// Job updates that a restored scheduler continues, or could continue.
    pub active_updates: Vec<UpdateBrief>,
    /// Hosts under maintenance.
    pub draining_hosts: Vec<HostBrief>,
    /// Locks, up to release 0.19.
    pub locks: Vec<LockBrief>,
    /// Requests for maintenance, from release 0.21.
    pub maintenance_requests: Vec<MaintenanceBrief>,
    /// The number of elements that are missing in these lists because of the limits.
    pub not_listed: NotListed,
}

/// Problems that forbid a restore.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum ProblemCode {
    /// No bytes.
    EmptyFile,
    /// The first byte ends the struct: a file of zeros. A scheduler stages it, and committing it empties the cluster.
    EmptySnapshot,
    /// The data ends too early.
    Truncated,
    /// Not the encoding of a snapshot.
    Undecodable,
    /// The file or one element of it is larger than this program reads. Says nothing of the file.
    TooLarge,
    /// Reading failed before the end. Says nothing of the file.
    ReadFailed,
    /// Bytes after the end. A scheduler stages it.
    TrailingBytes,
    /// No time, or one that is not after 1970.
    NoTimestamp,
    /// The writer is not named.
    NoMetadata,
    /// Text that is not text: bytes were changed. A scheduler stages it.
    DamagedText,
    /// A field that no release has, or of another type than declared. A scheduler ignores it.
    StrangeFields,
    /// Tasks without id, job, state or, where the state needs one, host.
    IncompleteTasks,
    /// One id twice.
    DuplicateTasks,
    /// Neither tasks, nor cron jobs, nor a framework: written by a scheduler that never held anything.
    NothingInIt,
    /// No framework id: a scheduler restored from it registers as a new framework and the running tasks are orphans.
    NoFrameworkId,
    /// No tasks: after the first reconciliation nothing is left running.
    NoTasks,
    /// Part of the state is in SQL statements that only releases 0.13 to 0.18 load.
    KeptInSql,
    /// Tasks and cron jobs are in those statements too.
    TasksInSql,
    /// Fields inside tasks that no release up to 0.27 has: a newer release, or damage.
    UnknownTaskFields,
    /// It was written by a commit of a staged backup: the build is not that of the scheduler that wrote it.
    MadeByRestore,
    /// Jobs that are not cron jobs are stored, as only releases up to 0.7 do.
    StoredJobs,
    /// Compressed with gzip: a scheduler cannot stage it so.
    Compressed,
    /// More tasks than ids are compared for.
    DuplicatesNotSought,
    /// The name is that of a file that was never finished. Seen only where the name is known.
    NeverFinished,
    /// A scheduler of the release in question fails while it loads the file.
    Unloadable,
}

/// A problem or a warning.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotProblem {
    /// What kind.
    pub code: ProblemCode,
    /// Description, with numbers and places.
    pub message: String,
}

/// Whether a backup is safe to restore.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Usability {
    /// Safe, as far as this can be checked without a scheduler.
    Usable,
    /// Unsafe, for at least one reason.
    Unusable(Vec<SnapshotProblem>),
    /// Unknown: the file could not be read to its end, for at least one reason that is not the file itself.
    Unknown(Vec<SnapshotProblem>),
}

/// The content of a backup, and whether it may be restored.
#[derive(Clone, Debug, PartialEq)]
pub struct BackupSummary {
    /// Length of the file in bytes.
    pub size: u64,
    /// When it was taken, in milliseconds since the epoch. Its age is calculated from this, not from its name.
    pub timestamp_ms: Option<i64>,
    /// Mesos framework id.
    pub framework_id: Option<String>,
    /// The scheduler that wrote it.
    pub writer: BackupWriter,
    /// SQL statements, 0.13 to 0.18.
    pub sql_statements: u64,
    /// The statements also contain tasks and cron jobs, and such a release loads them from there, not the counted ones.
    pub tasks_in_sql: bool,
    /// Number of elements of each kind; in a damaged file, only those before the damage.
    pub counts: BackupCounts,
    /// Its elements; in a damaged file, only those before the damage.
    pub lists: BackupLists,
    /// Newest change of state of any task, in milliseconds since the epoch.
    pub newest_event_ms: Option<i64>,
    /// Fields that no release up to 0.27 has.
    pub unknown_fields: FieldCounts,
    /// Fields of another type than declared.
    pub mistyped_fields: FieldCounts,
    pub usability: Usability,
    /// They do not count for `usability`, because the release decides.
    pub unloadable: Vec<super::Unloadable>,
    /// Problems that do not forbid a restore.
    pub warnings: Vec<SnapshotProblem>,
}

impl BackupSummary {
    /// Returns whether it is safe to restore.
    pub fn is_usable(&self) -> bool {
        self.usability == Usability::Usable
    }

    /// Returns the reasons against a restore.
    pub fn problems(&self) -> &[SnapshotProblem] {
        match &self.usability {
            Usability::Usable => &[],
            Usability::Unusable(problems) | Usability::Unknown(problems) => problems,
        }
    }

    /// Returns whether this is one of the problems or warnings.
    pub fn has(&self, code: ProblemCode) -> bool {
        self.problems()
            .iter()
            .chain(&self.warnings)
            .any(|problem| problem.code == code)
    }
}
