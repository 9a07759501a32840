//! The answer to every call.

use super::job::{GetQuotaResult, HostStatus, JobConfiguration, JobUpdateSummary, RoleSummary};
use super::task::ScheduledTask;
use crate::schema::{SetOf, Thrift, thrift_enum, thrift_struct};
use crate::value::{Struct, Value};

thrift_enum! {
    /// The result of a call.
    ResponseCode {
        /// The arguments are invalid.
        InvalidRequest = 0 "INVALID_REQUEST",
        /// The call succeeded.
        Ok = 1 "OK",
        /// The call failed.
        Error = 2 "ERROR",
        /// The call succeeded, with a warning.
        Warning = 3 "WARNING",
        /// The user may not make the call.
        AuthFailed = 4 "AUTH_FAILED",
        /// Another client works on the job; named `JOB_UPDATING_ERROR` from 0.19.
        LockError = 5 "LOCK_ERROR",
        /// Try again later: this scheduler does not lead, or is not ready. From 0.6.
        ErrorTransient = 6 "ERROR_TRANSIENT",
    }
}

thrift_struct! {
    /// The cluster that answered; from 0.5.
    ServerInfo {
        /// Value of `-cluster_name`.
        1 cluster_name: Option<String>,
        /// The address of the statistics.
        3 stats_url_prefix: Option<String>,
    }

    /// One line of the answer's text.
    ResponseDetail {
        /// The text. It is missing if the scheduler's exception had none.
        1 message: Option<String>,
    }

    /// The answer to any call, of any release.
    Response {
        /// The result code.
        1 code: ResponseCode,
        /// Text, up to 0.6.
        2 message: Option<String>,
        /// The result; a union by the method, see [`ResultMember`].
        3 result: Option<Struct>,
        /// Version, up to 0.6.
        4 version: Option<Struct>,
        /// The cluster; from 0.5.
        5 server_info: Option<ServerInfo>,
        /// Text, from 0.5.
        6 details: Option<Vec<ResponseDetail>>,
    }
}

/// Members of the result union by their field ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(i16)]
pub enum ResultMember {
    /// `{1: list<ScheduledTask>}`.
    ScheduleStatus = 3,
    /// `{1: set<JobConfiguration>}`.
    GetJobs = 4,
    /// See [`GetQuotaResult`].
    GetQuota = 5,
    /// `{1: set<string>}`.
    ListBackups = 6,
    /// `{1: set<ScheduledTask>}`.
    QueryRecovery = 9,
    /// `{1: set<HostStatus>}`.
    MaintenanceStatus = 10,
    /// `{1: set<RoleSummary>}`.
    RoleSummary = 17,
    /// `{1: list<JobUpdateSummary>}`.
    JobUpdateSummaries = 23,
}

impl Response {
    /// Creates an answer with a code and a cluster, for a call without a result.
    pub fn new(code: ResponseCode, cluster_name: &str) -> Self {
        let server_info = ServerInfo {
            cluster_name: Some(cluster_name.to_owned()),
            stats_url_prefix: Some(String::new()),
            ..ServerInfo::default()
        };
        Self {
            code,
            server_info: Some(server_info),
            details: Some(Vec::new()),
            ..Self::default()
        }
    }

    /// Adds a line of text.
    #[must_use]
    pub fn with_detail(mut self, text: &str) -> Self {
        let line = ResponseDetail {
            message: Some(text.to_owned()),
            other: Struct::new(),
        };
        self.details.get_or_insert_default().push(line);
        self
    }

    /// Sets the result to `{1: value}` under the member.
    #[must_use]
    pub fn with_result(mut self, member: ResultMember, value: impl Into<Value>) -> Self {
        self.result = Some(Struct::new().with(member as i16, Struct::new().with(1, value)));
        self
    }

    /// Returns the text, with one line for each detail. Early releases have it in `message`. Empty if there is none.
    pub fn text(&self) -> String {
        let lines: Vec<_> = self
            .details
            .iter()
            .flatten()
            .filter_map(|line| line.message.as_deref())
            .collect();
        if lines.is_empty() {
            self.message.clone().unwrap_or_default()
        } else {
            lines.join("\n")
        }
    }

    /// Returns the name of the cluster that answered, if the answer has it.
    pub fn cluster_name(&self) -> Option<&str> {
        self.server_info.as_ref()?.cluster_name.as_deref()
    }

    /// Returns the member of the result, if it is set.
    pub fn member(&self, member: ResultMember) -> Option<&Struct> {
        self.result.as_ref()?.get_struct(member as i16)
    }

    fn first<T: Thrift>(&self, member: ResultMember) -> Option<T> {
        T::from_value(self.member(member)?.get(1)?.clone()).ok()
    }

    fn first_set<T: Thrift>(&self, member: ResultMember) -> Option<Vec<T>> {
        self.first(member).map(|SetOf(items)| items)
    }

    /// Tasks of getTasksStatus and getTasksWithoutConfigs.
    pub fn tasks(&self) -> Option<Vec<ScheduledTask>> {
        self.first(ResultMember::ScheduleStatus)
    }

    /// Returns the tasks of queryRecovery, unsorted.
    pub fn recovery_tasks(&self) -> Option<Vec<ScheduledTask>> {
        self.first_set(ResultMember::QueryRecovery)
    }

    /// Returns the names of listBackups, unsorted. These are all files in the directory, backups or not.
    pub fn backups(&self) -> Option<Vec<String>> {
        self.first_set(ResultMember::ListBackups)
    }

    /// Roles of getRoleSummary, in no order.
    pub fn roles(&self) -> Option<Vec<RoleSummary>> {
        self.first_set(ResultMember::RoleSummary)
    }

    /// Updates of getJobUpdateSummaries.
    pub fn updates(&self) -> Option<Vec<JobUpdateSummary>> {
        self.first(ResultMember::JobUpdateSummaries)
    }

    /// Quota of getQuota.
    pub fn quota(&self) -> Option<GetQuotaResult> {
        self.member(ResultMember::GetQuota)
            .cloned()
            .map(GetQuotaResult::from_struct)
    }

    /// Returns the jobs of getJobs, unsorted. Cron jobs are the stored ones; the others are derived from their tasks.
    pub fn job_configurations(&self) -> Option<Vec<JobConfiguration>> {
        self.first_set(ResultMember::GetJobs)
    }

    /// Hosts of maintenanceStatus, in no order.
    pub fn host_statuses(&self) -> Option<Vec<HostStatus>> {
        self.first_set(ResultMember::MaintenanceStatus)
    }
}
