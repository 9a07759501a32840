//! `/api`: Thrift calls in TJSON and `TBinary`, with the answers of the real scheduler.
//!
//! It supports reads, the administrator's calls that a recovery needs, and others that are easy to implement. All
//! other calls are refused as an invalid request.

use aurora::{
    tbinary, tjson,
    value::{ApplicationException, MessageKind, Struct, TType, ThriftMessage, Value},
};

use super::{
    auth::{AccessDecision, ClientIdentity, JOB_METHODS},
    changes,
    core::{Core, DriverRequest},
    log_output::{log_info, log_warn},
    recovery::{self, CallError},
    state::{SchedulerStore, job_key, status, task_id, without_data},
    summaries,
    thrift::{field, i32_of, list, set, set_of, string_map, struct_of, structs, with_field},
};

/// The error of a message that ends too early.
pub const TRANSPORT_EXCEPTION: &str = "org.apache.thrift.transport.TTransportException";

/// `ResponseCode`
mod code {
    pub const INVALID_REQUEST: i32 = 0;
    pub const OK: i32 = 1;
    pub const ERROR: i32 = 2;
    pub const AUTH_FAILED: i32 = 4;
    pub const TRANSIENT: i32 = 6;
}

/// The encoding of a message.
#[derive(Clone, Copy)]
pub enum ThriftProtocol {
    Json,
    Binary,
}

/// The reason why there is no Thrift answer.
pub enum ApiHttpError {
    /// The request is not a message. The text is the exception's class and its message.
    Malformed(String),
    /// The client must send credentials.
    Challenge,
    /// A status without a body.
    Status(hyper::StatusCode),
}

/// Answers one request.
pub async fn call(
    core: &Core,
    caller: &ClientIdentity,
    body: &[u8],
    request_protocol: ThriftProtocol,
    response_protocol: ThriftProtocol,
) -> Result<Vec<u8>, ApiHttpError> {
    let message = match request_protocol {
        ThriftProtocol::Json => {
            tjson::decode_message(body).map_err(|_| ApiHttpError::Malformed(json_error(body)))?
        }
        ThriftProtocol::Binary => tbinary::decode_message(body)
            .map_err(|_| ApiHttpError::Malformed(TRANSPORT_EXCEPTION.to_owned()))?,
    };
    let reply = match caller.authorize(&message) {
        AccessDecision::Granted => reply_to(core, &message).await?,
        AccessDecision::Challenge => return Err(ApiHttpError::Challenge),
        AccessDecision::Denied(why) => {
            let response = field(1, code::AUTH_FAILED).with(6, list(vec![field(1, why)]));
            ThriftMessage::reply(&message.name, message.seqid, response)
        }
    };
    match response_protocol {
        ThriftProtocol::Binary => Ok(tbinary::encode_message(&reply)),
        ThriftProtocol::Json => tjson::encode_message(&reply)
            .map_err(|_| ApiHttpError::Status(hyper::StatusCode::INTERNAL_SERVER_ERROR)),
    }
}

/// Returns the real scheduler's error for a text that is not a message.
fn json_error(body: &[u8]) -> String {
    match body.first() {
        None => TRANSPORT_EXCEPTION.to_owned(),
        Some(b'[') => "org.apache.thrift.protocol.TProtocolException".to_owned(),
        Some(first) => {
            format!(
                "org.apache.thrift.protocol.TProtocolException: Unexpected character:{}",
                char::from(*first)
            )
        }
    }
}

async fn reply_to(core: &Core, message: &ThriftMessage) -> Result<ThriftMessage, ApiHttpError> {
    let name = message.name.as_str();
    let is_known =
        METHODS.contains(&name) || REFUSED.contains(&name) || JOB_METHODS.contains(&name);
    let is_old = core.plan.release.is_old();
    if message.kind != MessageKind::Call || !is_known || is_old && NEWER_THAN_OLD.contains(&name) {
        let exception = ApplicationException {
            message: format!("Invalid method name: '{name}'"),
            code: ApplicationException::UNKNOWN_METHOD,
        };
        return Ok(ThriftMessage::exception(name, message.seqid, &exception));
    }
    let mut arguments = vec![format_arguments(name, &message.body)];
    arguments
        .extend((is_old && has_session(&message.body)).then(|| "SessionKey(UNSECURE)".to_owned()));
    arguments.retain(|argument| !argument.is_empty());
    let call_text = format!("{name}({})", arguments.join(", "));
    log_info("qtp-api", "LoggingInterceptor", &call_text);
    let outcome = perform(core, name, &message.body).await;
    let (code, result, details) = match outcome {
        Ok(result) => (code::OK, result, Vec::new()),
        Err(CallError::Http(status)) => return Err(ApiHttpError::Status(status)),
        Err(CallError::Invalid(text)) => (code::INVALID_REQUEST, None, vec![field(1, text)]),
        Err(CallError::Transient(text)) => {
            let class = "org.apache.aurora.scheduler.storage.Storage$TransientStorageException";
            let line =
                format!("Uncaught transient exception while handling {call_text} {class}: {text}");
            log_warn("qtp-api", "LoggingInterceptor", &line);
            (code::TRANSIENT, None, vec![field(1, text)])
        }
        Err(CallError::Thrown(class, text)) => {
            let suffix = text.as_deref().map_or_default(|text| format!(": {text}"));
            let line = format!("Uncaught exception while handling {call_text} {class}{suffix}");
            log_warn("qtp-api", "LoggingInterceptor", &line);
            let detail = text.map_or_else(Struct::new, |text| field(1, text));
            (code::ERROR, None, vec![detail])
        }
    };
    let counter = match code {
        code::OK => "scheduler_thrift_response_OK",
        code::TRANSIENT => "scheduler_thrift_response_ERROR_TRANSIENT",
        _ => "scheduler_thrift_response_ERROR",
    };
    core.count(counter, 1);
    let mut response = field(1, code);
    if let Some(result) = result {
        response = response.with(3, result);
    }
    let mut server = field(1, core.flags.text("cluster_name"));
    if is_old {
        // The version of its API.
        server = server.with(2, 3);
    }
    let server = server.with(3, "");
    Ok(ThriftMessage::reply(
        name,
        message.seqid,
        response.with(5, server).with(6, list(details)),
    ))
}

/// The last argument of an administrator's call in 0.8. A call without it works, too.
fn has_session(args: &Struct) -> bool {
    let last = args.fields.last().and_then(|(_, value)| value.as_struct());
    last.is_some_and(|session| session.str(4).is_some())
}

/// Calls that 0.8 does not have.
const NEWER_THAN_OLD: [&str; 6] = [
    "triggerExplicitTaskReconciliation",
    "triggerImplicitTaskReconciliation",
    "getTierConfigs",
    "getJobUpdateDiff",
    "pruneTasks",
    "slaDrainHosts",
];
/// Calls that this scheduler answers.
const METHODS: [&str; 25] = [
    "pauseJobUpdate",
    "stageRecovery",
    "queryRecovery",
    "deleteRecoveryTasks",
    "commitRecovery",
    "unloadRecovery",
    "listBackups",
    "performBackup",
    "snapshot",
    "triggerExplicitTaskReconciliation",
    "triggerImplicitTaskReconciliation",
    "maintenanceStatus",
    "getRoleSummary",
    "getJobSummary",
    "getTasksStatus",
    "getTasksWithoutConfigs",
    "getPendingReason",
    "getConfigSummary",
    "getJobs",
    "getQuota",
    "getJobUpdateSummaries",
    "getJobUpdateDetails",
    "getTierConfigs",
    "setQuota",
    "createJob",
];
/// Calls that it knows, but refuses. It also refuses those of [`JOB_METHODS`] that it does not answer.
const REFUSED: [&str; 8] = [
    "pruneTasks",
    "forceTaskState",
    "startMaintenance",
    "drainHosts",
    "slaDrainHosts",
    "endMaintenance",
    "populateJobConfig",
    "getJobUpdateDiff",
];

/// Performs a call. Returns the `Result` union, if the call has a result.
async fn perform(core: &Core, name: &str, args: &Struct) -> Result<Option<Struct>, CallError> {
    let query = struct_of(args, 1);
    match name {
        "stageRecovery" => recovery::stage(core, args.str(1))?,
        "queryRecovery" => {
            let tasks = recovery::staged(core)?.query(&query);
            return Ok(Some(field(9, wrap_set(tasks))));
        }
        "deleteRecoveryTasks" => {
            let mut state = recovery::staged(core)?;
            for task in state.query(&query) {
                state.tasks.remove(&task_id(&task));
            }
        }
        "commitRecovery" => recovery::commit(core).await?,
        "unloadRecovery" => *core.staged.borrow_mut() = None,
        "listBackups" => {
            let names = recovery::list(core).into_iter().map(Value::from).collect();
            return Ok(Some(field(6, field(1, set_of(TType::String, names)))));
        }
        "performBackup" => recovery::backup_now(core)?,
        "snapshot" => recovery::snapshot(core).await?,
        "triggerExplicitTaskReconciliation" => core
            .check_ready()
            .map(|()| core.send_to_driver(DriverRequest::ReconcileExplicitly))?,
        "triggerImplicitTaskReconciliation" => core
            .check_ready()
            .map(|()| core.send_to_driver(DriverRequest::ReconcileImplicitly))?,
        "pauseJobUpdate" => changes::pause_update(core, args).await?,
        "setQuota" => changes::set_quota(core, args).await?,
        "createJob" => changes::create_job(core, args).await?,
        "getTierConfigs" => return Ok(Some(field(27, tiers()))),
        _ => {
            core.check_ready()?;
            if !METHODS.contains(&name) {
                return Err(CallError::Invalid(format!(
                    "A practice cluster has no {name}."
                )));
            }
            return Ok(Some(read(&core.state.borrow(), name, args)));
        }
    }
    Ok(None)
}

fn wrap_set(items: Vec<Struct>) -> Struct {
    field(1, set(items))
}

fn read(state: &SchedulerStore, name: &str, args: &Struct) -> Struct {
    let query = struct_of(args, 1);
    let role = args.str(1).filter(|role| !role.is_empty());
    match name {
        "getTasksStatus" => field(3, paged(state.query(&query), &query)),
        "getTasksWithoutConfigs" => {
            let tasks = state
                .query(&query)
                .into_iter()
                .map(|task| without_data(&task).unwrap_or(task));
            field(3, paged(tasks.collect(), &query))
        }
        "getPendingReason" => {
            let statuses = set_of(TType::I32, vec![status::PENDING.into()]);
            let pending = state.query(&with_field(&query, 5, statuses));
            let reasons = pending
                .iter()
                .map(|task| field(1, task_id(task)).with(2, "No matching hosts."));
            field(21, wrap_set(reasons.collect()))
        }
        "getRoleSummary" => field(17, wrap_set(summaries::roles(state))),
        "getJobSummary" => field(18, wrap_set(summaries::jobs(state, role))),
        "getJobs" => field(4, wrap_set(summaries::configurations(state, role))),
        "getQuota" => field(5, summaries::quota(state, role.unwrap_or_default())),
        "getConfigSummary" => field(
            20,
            field(1, summaries::configs(state, &job_key(Some(&query)))),
        ),
        "maintenanceStatus" => field(10, wrap_set(summaries::maintenance(state, &query))),
        "getJobUpdateSummaries" => {
            let updates = summaries::updates(
                state,
                query.str(2),
                query.get_struct(3).map(|key| job_key(Some(key))),
            );
            let updates = updates.iter().filter_map(summaries::update_summary);
            field(23, field(1, list(updates.collect())))
        }
        _ => {
            let job = args.get_struct(1).map(|key| job_key(key.get_struct(1)));
            field(24, field(2, list(summaries::updates(state, None, job))))
        }
    }
}

fn paged(tasks: Vec<Struct>, query: &Struct) -> Struct {
    let [offset, limit] = [12, 13].map(|id| usize::try_from(i32_of(query, id)?).ok());
    let offset = offset.unwrap_or(0);
    let limit = limit.filter(|limit| *limit > 0).unwrap_or(usize::MAX);
    field(
        1,
        list(tasks.into_iter().skip(offset).take(limit).collect()),
    )
}

fn tiers() -> Struct {
    let all = [
        ("preferred", "false", "false"),
        ("preemptible", "true", "false"),
        ("revocable", "true", "true"),
    ]
    .map(|(name, preemptible, revocable)| {
        let settings = string_map(&[("preemptible", preemptible), ("revocable", revocable)]);
        field(1, name).with(2, settings)
    });
    field(1, "preemptible").with(2, set(all.to_vec()))
}

/// Formats arguments as the scheduler's log shows them.
fn format_arguments(name: &str, args: &Struct) -> String {
    match name {
        "stageRecovery" | "getJobSummary" | "getJobs" | "getQuota" => {
            args.str(1).unwrap_or("null").to_owned()
        }
        "queryRecovery"
        | "deleteRecoveryTasks"
        | "getTasksStatus"
        | "getTasksWithoutConfigs"
        | "getPendingReason" => {
            format!("TaskQuery({})", format_task_query(&struct_of(args, 1)))
        }
        "getJobUpdateSummaries" => format_update_query(&struct_of(args, 1)),
        // The arguments of other calls do not matter in a practice cluster.
        _ => String::new(),
    }
}

fn format_update_query(query: &Struct) -> String {
    let [role, user] = [2, 4].map(|id| query.str(id).unwrap_or("null"));
    let [offset, limit] = [6, 7].map(|id| i32_of(query, id).unwrap_or(0));
    format!(
        "JobUpdateQuery(role:{role}, key:null, jobKey:null, user:{user}, updateStatuses:null, offset:{offset}, limit:{limit})"
    )
}

fn format_task_query(query: &Struct) -> String {
    let mut parts = Vec::new();
    for (id, label) in [(14, "role"), (9, "environment"), (2, "jobName")] {
        parts.extend(query.str(id).map(|text| format!("{label}:{text}")));
    }
    for (id, label) in [
        (4, "taskIds"),
        (5, "statuses"),
        (10, "slaveHosts"),
        (7, "instanceIds"),
    ] {
        let Some(items) = query.get(id).and_then(Value::as_items) else {
            continue;
        };
        let items = items.iter().map(|item| match item {
            Value::I32(number) if id == 5 => status::name(*number).to_owned(),
            Value::I32(number) => number.to_string(),
            other => other.as_str().unwrap_or("?").to_owned(),
        });
        parts.push(format!(
            "{label}:[{}]",
            items.collect::<Vec<_>>().join(", ")
        ));
    }
    let keys: Vec<String> = structs(query, 11)
        .map(|key| job_key(Some(key)))
        .map(|(role, environment, name)| {
            format!("JobKey(role:{role}, environment:{environment}, name:{name})")
        })
        .collect();
    if !keys.is_empty() {
        parts.push(format!("jobKeys:[{}]", keys.join(", ")));
    }
    for (id, label) in [(12, "offset"), (13, "limit")] {
        parts.extend(i32_of(query, id).map(|number| format!("{label}:{number}")));
    }
    parts.join(", ")
}
