//! The API and the pages of one scheduler.
//!
//! Calls use TJSON with `application/x-thrift`, which every release supports, unless the binary protocol is
//! chosen. They always include the bypass header, so that only the addressed scheduler answers. Redirects are
//! not followed, no proxy is used, connections are not reused, and nothing is sent twice.
//!
//! Every error tells whether the request may have reached the scheduler ([`Sent`]). A commit has three outcomes
//! instead of an error.
//!
//! The time to connect, between two pieces of data and for the whole call is limited, and so is the size of the
//! answer. Whether to repeat a call is up to the caller.

mod task_lists;

use reqwest::{
    StatusCode, Url,
    header::{ACCEPT, CONTENT_TYPE},
};

use super::{
    admin_tool::{self, AdminTool},
    error::{ClientError, Sent},
    http::{HttpClient, NO_LEADER_PAGE, RawResponse, TakePiece, printable_start},
    options::{ClientOptions, Protocol},
};
use actions::wording::error_text;
use aurora::{
    admin::{AdminCall, AdminError, AdminReply},
    api::{
        self, ApiMethod, BYPASS_HEADER, CONTENT_TYPE_TBINARY, CONTENT_TYPE_TJSON, CommitOutcome,
    },
    releases::{AuroraVersion, Feature, Support},
    tbinary, tjson,
    types::{
        GetQuotaResult, HostStatus, Hosts, JobConfiguration, JobUpdateQuery, JobUpdateSummary,
        Response, ResponseCode, RoleSummary, ScheduledTask, ServerInfo, TaskQuery,
    },
    value::{ApplicationException, MessageKind, Struct},
    vars::Vars,
};

/// Maximum size of other pages: `/vars` of a scheduler with 100,000 jobs has about 30 MB.
const PAGE_BYTES_MAX: usize = 64 << 20;

/// A result and who returned it.
#[derive(Clone, Debug, PartialEq)]
pub struct ApiReply<T> {
    /// The result.
    pub value: T,
    /// `-cluster_name` of the scheduler that answered, from 0.5 on. Compare it with the expected cluster.
    pub cluster_name: Option<String>,
    /// Additional text; usually empty.
    pub text: String,
}

type ApiResult<T> = Result<ApiReply<T>, ClientError>;

/// Answer of `/leaderhealth`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaderHealth {
    /// 200: this scheduler leads. For some seconds after a commit, two schedulers say so.
    Leads,
    /// 503: another scheduler leads.
    Follows,
    /// 502: no scheduler is advertised, which is always so while they are isolated.
    NoLeader,
    /// 404: releases before 0.13 do not have this page.
    PageMissing,
}

/// Whether a scheduler allows the administrator's calls.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AdminAccess {
    Granted,
    /// The login is missing or wrong.
    NotLoggedIn,
    /// The login is right, but lacks the permission; with the scheduler's text.
    NotPermitted(String),
    /// The scheduler wants a ticket, which only `aurora_admin` can present.
    NeedsKerberos,
    /// `aurora_admin` cannot be run.
    ToolMissing(String),
    /// The scheduler did not process the call, for this reason.
    NotAsked(String),
}

impl From<Response> for AdminAccess {
    /// The permission is checked before a method runs, so any other error proves it.
    fn from(response: Response) -> Self {
        match response.code {
            ResponseCode::AuthFailed => {
                Self::NotPermitted(printable_start(response.text().as_bytes()))
            }
            _ => Self::Granted,
        }
    }
}

/// The client of one scheduler.
#[derive(Clone, Debug)]
pub struct SchedulerClient {
    http: HttpClient,
    options: ClientOptions,
}

impl SchedulerClient {
    /// Creates the client for the scheduler at `base_url`: `http://host:port`, or `https://host/prefix` of a
    /// proxy. A final `/api` is ignored.
    pub fn new(base_url: &str, options: ClientOptions) -> Result<Self, ClientError> {
        Ok(Self {
            http: HttpClient::new(base_url, &options)?,
            options,
        })
    }

    /// Returns the base address.
    pub fn base_url(&self) -> &str {
        self.http.base.as_str()
    }

    /// Returns the host of the address, by which `~/.netrc` is searched.
    pub fn host(&self) -> &str {
        self.http.base.host_str().unwrap_or_default()
    }

    /// Returns the user whose password is sent over HTTP.
    pub fn user(&self) -> Option<&str> {
        self.http.user()
    }

    /// Finds out whether the administrator's calls are allowed. It changes nothing, and works on every scheduler, also
    /// without a storage that is ready.
    ///
    /// Permissions can be given per method, so a login is tested with a call that a restore needs. A scheduler logs a
    /// warning for that call if nothing is staged. Without a login all calls are alike, and a quiet one is enough.
    pub async fn check_admin_access(&self) -> AdminAccess {
        if let Some(tool) = &self.options.admin_tool {
            // At a closed port it only has to show that it is installed.
            let timeout = self
                .vars_if_open()
                .await
                .map_or(std::time::Duration::from_secs(3), |_| {
                    self.options.total_timeout
                });
            return match self
                .run_admin_tool(tool, &AdminCall::PrintTasks, timeout)
                .await
            {
                Ok(reply) => reply.response.into(),
                Err(AdminError::NotAllowed(_)) => AdminAccess::NotLoggedIn,
                Err(error @ AdminError::NotRun(_)) => AdminAccess::ToolMissing(error.to_string()),
                Err(error) => AdminAccess::NotAsked(error.to_string()),
            };
        }
        let (method, args) = match self.user() {
            Some(_) => (
                ApiMethod::QueryRecovery,
                self.query_args(&TaskQuery::ids(["firstlight-checks-its-login"])),
            ),
            None => (ApiMethod::ListBackups, Struct::new()),
        };
        match self.call(method, args).await {
            Ok(response) => response.into(),
            Err(ClientError::Status { status: 401, .. }) => AdminAccess::NotLoggedIn,
            Err(error @ ClientError::Status { status: 403, .. }) => {
                AdminAccess::NotPermitted(error.to_string())
            }
            Err(ClientError::Negotiate { .. }) => AdminAccess::NeedsKerberos,
            Err(error) => AdminAccess::NotAsked(error.to_string()),
        }
    }

    /// Returns what is known about the release.
    pub const fn version(&self) -> &AuroraVersion {
        &self.options.version
    }

    /// Reads the release from `/vars` and adapts to it. The binary protocol is used if the release certainly
    /// supports it.
    pub async fn detect_version(mut self) -> Result<Self, ClientError> {
        let version = AuroraVersion::from_vars(&self.vars().await?);
        if version.supports(Feature::BinaryProtocol) == Support::Yes {
            self.options.protocol = Protocol::Binary;
        }
        self.options.version = version;
        Ok(self)
    }

    /// Returns the roles with their number of jobs. Only works when the storage is ready, so it is the cheapest
    /// check for that.
    pub async fn get_role_summary(&self) -> ApiResult<Vec<RoleSummary>> {
        self.call_with_result(ApiMethod::GetRoleSummary, Struct::new(), Response::roles)
            .await
    }

    /// Returns tasks without the data of their executors.
    pub async fn get_tasks_without_configs(
        &self,
        query: &TaskQuery,
    ) -> ApiResult<Vec<ScheduledTask>> {
        self.call_with_result(
            ApiMethod::GetTasksWithoutConfigs,
            self.query_args(query),
            Response::tasks,
        )
        .await
    }

    /// Returns complete tasks. With the data of their executors, the answer is several times larger.
    pub async fn get_tasks_status(&self, query: &TaskQuery) -> ApiResult<Vec<ScheduledTask>> {
        self.call_with_result(
            ApiMethod::GetTasksStatus,
            self.query_args(query),
            Response::tasks,
        )
        .await
    }

    /// Returns the jobs of a role, or of all: cron jobs as stored, others assembled from their tasks.
    pub async fn get_jobs(&self, role: Option<&str>) -> ApiResult<Vec<JobConfiguration>> {
        let args = role.map_or_else(Struct::new, |role| Struct::new().with(1, role));
        self.call_with_result(ApiMethod::GetJobs, args, Response::job_configurations)
            .await
    }

    /// Returns the quota of a role and its usage. Without a quota, all values are zero.
    pub async fn get_quota(&self, role: &str) -> ApiResult<GetQuotaResult> {
        self.call_with_result(
            ApiMethod::GetQuota,
            Struct::new().with(1, role),
            Response::quota,
        )
        .await
    }

    /// Returns a summary of the job updates, newest first. From 0.6 on.
    pub async fn get_job_update_summaries(
        &self,
        query: &JobUpdateQuery,
    ) -> ApiResult<Vec<JobUpdateSummary>> {
        self.call_with_result(
            ApiMethod::GetJobUpdateSummaries,
            Struct::new().with(1, query.to_struct()),
            Response::updates,
        )
        .await
    }

    /// Returns the maintenance state of these hosts, without unknown ones.
    pub async fn maintenance_status(&self, hosts: &[&str]) -> ApiResult<Vec<HostStatus>> {
        let host_names = hosts.iter().map(|host| (*host).to_owned()).collect();
        let hosts = Hosts {
            host_names,
            ..Hosts::default()
        };
        self.call_with_result(
            ApiMethod::MaintenanceStatus,
            Struct::new().with(1, hosts.to_struct()),
            Response::host_statuses,
        )
        .await
    }

    /// Returns all files in the backup directory of that host, unsorted.
    pub async fn list_backups(&self) -> ApiResult<Vec<String>> {
        self.call_with_result(ApiMethod::ListBackups, Struct::new(), Response::backups)
            .await
    }

    /// Stages a backup of that host. The name is checked here, because the scheduler does not check it.
    pub async fn stage_recovery(&self, name: &str) -> ApiResult<()> {
        if !api::is_backup_name(name) {
            return Err(ClientError::BadBackupName(name.to_owned()));
        }
        self.call_without_result(ApiMethod::StageRecovery, Struct::new().with(1, name))
            .await
    }

    /// Returns all tasks of the staged backup. The scheduler ignores offset and limit.
    pub async fn query_recovery(&self, query: &TaskQuery) -> ApiResult<Vec<ScheduledTask>> {
        self.call_with_result(
            ApiMethod::QueryRecovery,
            self.query_args(query),
            Response::recovery_tasks,
        )
        .await
    }

    /// Deletes tasks from the staged backup. Refuses a query that some release could interpret as "all tasks".
    pub async fn delete_recovery_tasks(&self, query: &TaskQuery) -> ApiResult<()> {
        if query.is_empty() || query.has_empty_set() {
            return Err(ClientError::EmptyDelete);
        }
        self.call_without_result(ApiMethod::DeleteRecoveryTasks, self.query_args(query))
            .await
    }

    /// Commits the staged backup with exactly one request.
    pub async fn commit_recovery(&self) -> CommitOutcome {
        match self.call(ApiMethod::CommitRecovery, Struct::new()).await {
            Ok(response) => api::commit_outcome(&response),
            Err(error) => commit_without_answer(&error),
        }
    }

    /// Discards the staged backup. Also succeeds if there is none.
    pub async fn unload_recovery(&self) -> ApiResult<()> {
        self.call_without_result(ApiMethod::UnloadRecovery, Struct::new())
            .await
    }

    /// Writes a backup. The answer does not show whether that failed: check `scheduler_backup_success` and the
    /// file.
    pub async fn perform_backup(&self) -> ApiResult<()> {
        self.call_without_result(ApiMethod::PerformBackup, Struct::new())
            .await
    }

    /// Pauses an update. Releases before 0.8 have no key for it, and take its job.
    pub async fn pause_job_update(
        &self,
        update: &JobUpdateSummary,
        message: &str,
    ) -> ApiResult<()> {
        let key = match (&update.key, &update.job_key) {
            (Some(key), _) => key.to_struct(),
            (None, job) => job.clone().unwrap_or_default().to_struct(),
        };
        self.call_without_result(
            ApiMethod::PauseJobUpdate,
            Struct::new().with(1, key).with(3, message),
        )
        .await
    }

    /// Writes a snapshot to the log.
    pub async fn snapshot(&self) -> ApiResult<()> {
        self.call_without_result(ApiMethod::Snapshot, Struct::new())
            .await
    }

    /// Returns the metrics from `/vars.json`, or from `/vars` if that is missing or unreadable.
    pub async fn vars(&self) -> Result<Vars, ClientError> {
        let json = self.get("/vars.json").await?;
        if json.status == StatusCode::UNAUTHORIZED {
            return Err(json.status_error());
        }
        if json.status == StatusCode::OK
            && let Ok(vars) = Vars::parse_json(&String::from_utf8_lossy(&json.body))
        {
            return Ok(vars);
        }
        let lines = self.get("/vars").await?;
        if lines.status != StatusCode::OK {
            return Err(lines.status_error());
        }
        Vars::parse_lines(&String::from_utf8_lossy(&lines.body))
            .map_err(|error| not_thrift(&lines.url, error.to_string(), &lines.body))
    }

    /// Returns whether the HTTP server is up. Says nothing about leadership or storage.
    pub async fn health(&self) -> Result<bool, ClientError> {
        let raw = self.get("/health").await?;
        Ok(raw.status == StatusCode::OK && raw.body.trim_ascii() == b"OK")
    }

    /// Returns whether it is the advertised leader.
    pub async fn leader_health(&self) -> Result<LeaderHealth, ClientError> {
        let raw = self.get("/leaderhealth").await?;
        match raw.status.as_u16() {
            200 => Ok(LeaderHealth::Leads),
            503 => Ok(LeaderHealth::Follows),
            502 => Ok(LeaderHealth::NoLeader),
            404 => Ok(LeaderHealth::PageMissing),
            _ => Err(raw.status_error()),
        }
    }

    /// Makes a call without a result.
    async fn call_without_result(&self, method: ApiMethod, args: Struct) -> ApiResult<()> {
        self.call_with_result(method, args, |_| Some(())).await
    }

    async fn call_with_result<T>(
        &self,
        method: ApiMethod,
        args: Struct,
        pick: impl FnOnce(&Response) -> Option<T>,
    ) -> ApiResult<T> {
        Self::result_of(method, &self.call(method, args).await?, pick)
    }

    fn result_of<T>(
        method: ApiMethod,
        response: &Response,
        pick: impl FnOnce(&Response) -> Option<T>,
    ) -> ApiResult<T> {
        let text = response.text();
        if !matches!(response.code, ResponseCode::Ok | ResponseCode::Warning) {
            return Err(ClientError::Api {
                code: response.code,
                text,
            });
        }
        let value = pick(response).ok_or(ClientError::NoResult {
            method: method.name(),
        })?;
        Ok(ApiReply {
            value,
            cluster_name: response.cluster_name().map(str::to_owned),
            text,
        })
    }

    /// Converts a query to the fields that the release supports.
    fn query_args(&self, query: &TaskQuery) -> Struct {
        api::query_arg(&self.options.version.adapt_query(query.clone()))
    }

    async fn call(&self, method: ApiMethod, args: Struct) -> Result<Response, ClientError> {
        let version = &self.options.version;
        if method
            .required_feature()
            .is_some_and(|feature| !version.supports(feature).is_possible())
        {
            return Err(ClientError::Unsupported {
                method: method.name(),
                version: version.to_string(),
            });
        }
        if let Some(tool) = &self.options.admin_tool
            && let Some(call) = AdminTool::convert_call(method, &args)?
        {
            let reply = self.call_admin_tool(tool, &call).await?;
            return Ok(admin_tool::to_response(
                &call,
                reply,
                &api::query_from_args(&args),
            ));
        }
        let protocol = self.options.protocol;
        Self::decode(
            method,
            protocol,
            &self.post(method, args, protocol, None).await?,
        )
    }

    async fn post(
        &self,
        method: ApiMethod,
        args: Struct,
        protocol: Protocol,
        take: Option<TakePiece<'_>>,
    ) -> Result<RawResponse, ClientError> {
        let session = self.options.legacy_session
            && self
                .options
                .version
                .supports(Feature::SessionKey)
                .is_possible();
        let message = method.call(args, session);
        let url = self.http.url(api::API_PATH);
        let (content_type, body) = match protocol {
            Protocol::Binary => (CONTENT_TYPE_TBINARY, tbinary::encode_message(&message)),
            Protocol::Json => {
                let body = tjson::encode_message(&message)
                    .map_err(|error| not_thrift(&url, error.to_string(), &[]))?;
                (CONTENT_TYPE_TJSON, body)
            }
        };
        let request = self
            .http
            .post(api::API_PATH)
            .header(CONTENT_TYPE, content_type)
            .header(ACCEPT, content_type)
            .header(BYPASS_HEADER, "true")
            .body(body);
        let raw = self
            .http
            .send(request, &url, self.options.body_bytes_max, take)
            .await?;
        if raw.status != StatusCode::OK {
            return Err(raw.status_error());
        }
        Ok(raw)
    }

    fn decode(
        method: ApiMethod,
        protocol: Protocol,
        raw: &RawResponse,
    ) -> Result<Response, ClientError> {
        let reply = match protocol {
            Protocol::Binary => tbinary::decode_message(&raw.body).map_err(error_text),
            Protocol::Json => tjson::decode_message(&raw.body).map_err(error_text),
        };
        let reply = reply.map_err(|why| not_thrift(&raw.url, why, &raw.body))?;
        let method = method.name();
        match reply.kind {
            MessageKind::Exception => {
                let ApplicationException { message, code } =
                    ApplicationException::from_body(&reply.body);
                Err(ClientError::Exception { message, code })
            }
            MessageKind::Reply if reply.name == method => {
                let response = reply.body.into_struct(0).map(Response::from_struct);
                response.ok_or(ClientError::NoResult { method })
            }
            kind => {
                let why = format!(
                    "it is not a reply to {method}, but {kind:?} {:?}",
                    reply.name
                );
                Err(not_thrift(&raw.url, why, &raw.body))
            }
        }
    }

    /// Runs one call through the command. Its output does not name the cluster, so the name is read from the
    /// scheduler's command-line flags; none if they cannot be read.
    async fn call_admin_tool(
        &self,
        tool: &AdminTool,
        call: &AdminCall,
    ) -> Result<AdminReply, ClientError> {
        let vars = self.vars_if_open().await?;
        let name = vars.and_then(|vars| Some(vars.flags()?.get("cluster_name")?.to_owned()));
        let mut reply = self
            .run_admin_tool(tool, call, self.options.total_timeout)
            .await?;
        reply.response.server_info = Some(ServerInfo {
            cluster_name: name,
            ..ServerInfo::default()
        });
        Ok(reply)
    }

    /// Fails if the port is closed, because `aurora_admin` would wait ten minutes for it.
    async fn vars_if_open(&self) -> Result<Option<Vars>, ClientError> {
        match self.vars().await {
            Err(error) if error.is_refused() => Err(error),
            vars => Ok(vars.ok()),
        }
    }

    async fn run_admin_tool(
        &self,
        tool: &AdminTool,
        call: &AdminCall,
        timeout: std::time::Duration,
    ) -> Result<AdminReply, AdminError> {
        let bypass = self
            .options
            .version
            .supports(Feature::BypassHeader)
            .is_possible();
        tool.call(&self.http.base, call, bypass, timeout).await
    }

    async fn get(&self, path: &str) -> Result<RawResponse, ClientError> {
        self.http
            .get(path, self.options.body_bytes_max.min(PAGE_BYTES_MAX))
            .await
    }
}

fn not_thrift(url: &Url, why: String, body: &[u8]) -> ClientError {
    ClientError::NotThrift {
        url: url.to_string(),
        why,
        body_start: printable_start(body),
    }
}

/// Interprets a commit without a Thrift answer. It counts as not committed only if the method certainly did not
/// run.
fn commit_without_answer(error: &ClientError) -> CommitOutcome {
    let text = error.to_string();
    let not_run = match error {
        ClientError::Status {
            status,
            body_start: start,
            ..
        } => match *status {
            300..=399 | 401 | 403 | 404 | 405 | 415 => true,
            // Only the scheduler's own page proves this: a proxy may also answer with 503 if it lost the
            // scheduler.
            503 => start == NO_LEADER_PAGE,
            _ => false,
        },
        ClientError::Exception { code, .. } => *code == ApplicationException::UNKNOWN_METHOD,
        ClientError::Negotiate { .. } => true,
        other => other.sent() == Sent::No,
    };
    if not_run {
        CommitOutcome::NotCommitted { text }
    } else {
        CommitOutcome::Unknown { why: text }
    }
}
