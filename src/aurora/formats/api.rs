//! The API calls of a recovery: their names and arguments, and the meaning of the answer to a commit.
//!
//! The client and the practice cluster's server both use this code.

use super::releases::Feature;
use super::types::{Response, ResponseCode, TaskQuery};
use super::value::{Struct, ThriftMessage, Value};

/// Path of the API.
pub const API_PATH: &str = "/api";
/// TJSON, with the name that every release accepts and returns.
pub const CONTENT_TYPE_TJSON: &str = "application/x-thrift";
/// `TBinary`, from 0.16.
pub const CONTENT_TYPE_TBINARY: &str = "application/vnd.apache.thrift.binary";
/// Presence of this header keeps a scheduler (0.12 and later) from sending the call elsewhere.
pub const BYPASS_HEADER: &str = "Bypass-Leader-Redirect";
/// The longest name of a backup that is sent to a scheduler.
const BACKUP_NAME_MAX: usize = 255;

/// The methods that a recovery calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ApiMethod {
    /// Reads a backup of this host into the memory of this process.
    StageRecovery,
    /// Returns the tasks of the staged backup.
    QueryRecovery,
    /// Removes tasks from the staged backup.
    DeleteRecoveryTasks,
    /// Replaces the state by the staged backup. The scheduler ends.
    CommitRecovery,
    /// Discards the staged backup.
    UnloadRecovery,
    /// Names in the backup directory of this host.
    ListBackups,
    /// Writes a backup.
    PerformBackup,
    /// Writes a snapshot into the log.
    Snapshot,
    /// Roles and how many jobs they have.
    GetRoleSummary,
    /// Tasks without the data of their executors.
    GetTasksWithoutConfigs,
    /// Tasks with their complete configurations.
    GetTasksStatus,
    /// Jobs as they would be created.
    GetJobs,
    /// Quota of a role and what of it is used.
    GetQuota,
    /// Summaries of job updates. From 0.6.
    GetJobUpdateSummaries,
    /// Maintenance of hosts.
    MaintenanceStatus,
    /// Pauses a job update. From 0.6.
    PauseJobUpdate,
}

impl ApiMethod {
    /// Every method.
    pub const ALL: [Self; 16] = [
        Self::StageRecovery,
        Self::QueryRecovery,
        Self::DeleteRecoveryTasks,
        Self::CommitRecovery,
        Self::UnloadRecovery,
        Self::ListBackups,
        Self::PerformBackup,
        Self::Snapshot,
        Self::GetRoleSummary,
        Self::GetTasksWithoutConfigs,
        Self::GetTasksStatus,
        Self::GetJobs,
        Self::GetQuota,
        Self::GetJobUpdateSummaries,
        Self::MaintenanceStatus,
        Self::PauseJobUpdate,
    ];

    /// Name in messages.
    pub const fn name(self) -> &'static str {
        match self {
            Self::StageRecovery => "stageRecovery",
            Self::QueryRecovery => "queryRecovery",
            Self::DeleteRecoveryTasks => "deleteRecoveryTasks",
            Self::CommitRecovery => "commitRecovery",
            Self::UnloadRecovery => "unloadRecovery",
            Self::ListBackups => "listBackups",
            Self::PerformBackup => "performBackup",
            Self::Snapshot => "snapshot",
            Self::GetRoleSummary => "getRoleSummary",
            Self::GetTasksWithoutConfigs => "getTasksWithoutConfigs",
            Self::GetTasksStatus => "getTasksStatus",
            Self::GetJobs => "getJobs",
            Self::GetQuota => "getQuota",
            Self::GetJobUpdateSummaries => "getJobUpdateSummaries",
            Self::MaintenanceStatus => "maintenanceStatus",
            Self::PauseJobUpdate => "pauseJobUpdate",
        }
    }

    /// Returns the method with this name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|method| method.name() == name)
    }

    /// Returns the argument with the session up to 0.10; `None` for calls that never had one.
    pub const fn session_arg(self) -> Option<i16> {
        match self {
            Self::StageRecovery
            | Self::QueryRecovery
            | Self::DeleteRecoveryTasks
            | Self::PauseJobUpdate
            | Self::MaintenanceStatus => Some(2),
            Self::CommitRecovery
            | Self::UnloadRecovery
            | Self::ListBackups
            | Self::PerformBackup
            | Self::Snapshot => Some(1),
            _ => None,
        }
    }

    /// Returns the feature that a release needs for this call; `None` if all releases have it.
    pub const fn required_feature(self) -> Option<Feature> {
        match self {
            Self::PauseJobUpdate | Self::GetJobUpdateSummaries => Some(Feature::JobUpdates),
            _ => None,
        }
    }

    /// Returns the request. With `legacy_session`, it includes the argument of releases up to 0.10, which later ones
    /// ignore.
    pub fn call(self, args: Struct, legacy_session: bool) -> ThriftMessage {
        let args = match self.session_arg() {
            Some(id) if legacy_session => args.with(id, legacy_session_key()),
            _ => args,
        };
        ThriftMessage::call(self.name(), 0, args)
    }

    /// Returns the answer of a server.
    pub fn reply(self, seqid: i32, response: &Response) -> ThriftMessage {
        ThriftMessage::reply(self.name(), seqid, response.to_struct())
    }
}

/// Returns the session of a client without authentication, as releases up to 0.9 need it.
fn legacy_session_key() -> Struct {
    Struct::new()
        .with(4, "UNAUTHENTICATED")
        .with(5, Value::Binary(b"UNAUTHENTICATED".to_vec()))
}

/// Returns the arguments of a call that takes only a query.
pub fn query_arg(query: &TaskQuery) -> Struct {
    Struct::new().with(1, query.to_struct())
}

/// Returns the query in argument 1 of a request, or an empty one if it is missing.
pub fn query_from_args(args: &Struct) -> TaskQuery {
    args.get_struct(1)
        .cloned()
        .map_or_default(TaskQuery::from_struct)
}

/// Returns whether a name may be staged. A scheduler accepts any path that starts at its backup directory, `../`
/// included, so only names that it writes itself are allowed.
pub fn is_backup_name(name: &str) -> bool {
    let rest = name
        .strip_prefix(super::snapshot::BACKUP_NAME_PREFIX)
        .unwrap_or_default();
    !rest.is_empty()
        && name.len() <= BACKUP_NAME_MAX
        && rest
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"_.:-".contains(&byte))
}

/// The outcome of a commit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CommitOutcome {
    /// The scheduler confirmed the commit, and is ending now.
    Committed,
    /// The log has not changed.
    NotCommitted {
        /// The error message of the scheduler or the connection.
        text: String,
    },
    /// It may have been committed, and usually it was. Check before any other step. A second commit would only answer
    /// that there is no staged backup.
    Unknown {
        /// What happened instead of a clear answer.
        why: String,
    },
}

/// Texts of an error after which the log is certainly untouched.
const NOT_COMMITTED_MESSAGES: &[&str] = &[
    "No backup loaded.",
    "Failed to encode snapshot.",
    "Storage is not READY",
];

/// Interprets the answer to a commit. After an error while the log was written, it has a complete snapshot, a partial
/// one that readers skip, or nothing.
pub fn commit_outcome(response: &Response) -> CommitOutcome {
    let text = response.text();
    match response.code {
        ResponseCode::Ok => CommitOutcome::Committed,
        ResponseCode::AuthFailed | ResponseCode::InvalidRequest => CommitOutcome::NotCommitted {
            text: format!("{}: {text}", response.code),
        },
        ResponseCode::Error | ResponseCode::ErrorTransient
            if NOT_COMMITTED_MESSAGES.contains(&text.trim()) =>
        {
            CommitOutcome::NotCommitted { text }
        }
        _ => CommitOutcome::Unknown {
            why: format!("the scheduler answered {}: {text}", response.code),
        },
    }
}
