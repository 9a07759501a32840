//! Calls a scheduler through `aurora_admin`, for clusters that require Kerberos.
//!
//! Only administrator calls use it; reading calls and pages use HTTP, which schedulers allow without
//! authentication. A `clusters.json` in a temporary directory points the command at one scheduler. It is
//! started once per call and never repeated. A list of staged tasks only contains the active ones, because the
//! command prints no others.

use std::{
    fs::{self, DirBuilder, OpenOptions},
    io::{self, Write as _},
    os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _},
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use reqwest::Url;

use super::{
    error::{ClientError, Sent},
    http::path_prefix,
};
use actions::wait_message::with_wait_message;
use aurora::{
    admin::{self, AdminCall, AdminError, AdminOutput, AdminReply, CLUSTER},
    api::{self, ApiMethod},
    schema::{SetOf, Thrift as _},
    types::{Response, ResultMember, TaskQuery},
    value::Struct,
};
use hosts::{DiscardOutput, Host, ProgramEnd, Run, StopSignal};

/// Maximum size of the output of `aurora_admin`: 100,000 staged tasks need about 12 MB.
const STDOUT_BYTES_MAX: usize = 256 << 20;

/// The command and how to run it.
#[derive(Clone, Debug)]
pub struct AdminTool {
    /// Program and first arguments; empty for `aurora_admin`.
    pub program: Vec<String>,
    /// Its `auth_mechanism`, for example `KERBEROS`.
    pub auth_mechanism: Option<String>,
    /// The machine that runs the program.
    pub host: Arc<dyn Host>,
}

impl AdminTool {
    /// Converts an API call to a call of the command; `None` if the command does not support it, so that HTTP is used.
    pub(super) fn convert_call(
        method: ApiMethod,
        args: &Struct,
    ) -> Result<Option<AdminCall>, ClientError> {
        Ok(Some(match method {
            ApiMethod::ListBackups => AdminCall::ListBackups,
            ApiMethod::StageRecovery => {
                AdminCall::Stage(args.str(1).unwrap_or_default().to_owned())
            }
            ApiMethod::QueryRecovery => AdminCall::PrintTasks,
            ApiMethod::CommitRecovery => AdminCall::Commit,
            ApiMethod::UnloadRecovery => AdminCall::Unload,
            ApiMethod::PerformBackup => AdminCall::BackupNow,
            ApiMethod::Snapshot => AdminCall::Snapshot,
            ApiMethod::DeleteRecoveryTasks => {
                let query = api::query_from_args(args);
                let ids = query.task_ids.clone().unwrap_or_default().0;
                if ids.is_empty() || query != TaskQuery::ids(ids.iter().map(String::as_str)) {
                    return Err(not_sent_error("aurora_admin can only delete tasks by id"));
                }
                if ids
                    .iter()
                    .any(|id| id.is_empty() || id.starts_with('-') || id.contains([',', '\0']))
                {
                    return Err(not_sent_error(
                        "an id is empty, begins with a dash or contains a comma",
                    ));
                }
                if ids.iter().map(|id| id.len() + 1).sum::<usize>() > admin::IDS_BYTES_MAX {
                    return Err(not_sent_error(
                        "these are too many ids for one command line; delete fewer at once",
                    ));
                }
                AdminCall::DeleteTasks(ids)
            }
            _ => return Ok(None),
        }))
    }

    /// Runs one call against the scheduler at this address. It is never stopped early, because then its result would be
    /// unknown.
    pub(super) async fn call(
        &self,
        base: &Url,
        call: &AdminCall,
        bypass: bool,
        timeout: Duration,
    ) -> Result<AdminReply, AdminError> {
        let config = TempConfig::write(base, self.auth_mechanism.as_deref())
            .map_err(|error| AdminError::NotRun(format!("its clusters.json: {error}")))?;
        // Standard error is added to standard output, because only the end of standard error would be kept.
        let shell = ["/bin/sh", "-c", "exec \"$@\" 2>&1", "sh"].map(str::to_owned);
        let mut run = Run::new(
            [shell.to_vec(), call.argv(&self.program, bypass)].concat(),
            timeout,
        );
        run.env.insert(
            "AURORA_CONFIG_ROOT".to_owned(),
            config.0.display().to_string(),
        );
        run.stdout_limit = STDOUT_BYTES_MAX;
        let ran = with_wait_message(
            &format!("aurora_admin at {base}"),
            timeout,
            self.host.exec(&run, &DiscardOutput, &StopSignal::never()),
        )
        .await
        .map_err(|error| AdminError::NotRun(error.into()))?;
        let ran = AdminOutput {
            exit_code: match ran.end {
                ProgramEnd::Exited(code) if !ran.stdout_truncated => Some(code),
                _ => None,
            },
            stdout: String::from_utf8_lossy(&ran.stdout).into_owned(),
            stderr: String::from_utf8_lossy(&ran.stderr).into_owned(),
        };
        admin::parse_output(call, &ran)
    }
}

fn not_sent_error(why: &str) -> ClientError {
    ClientError::Command {
        why: why.to_owned(),
        sent: Sent::No,
    }
}

/// Converts the output to the form of an HTTP answer.
pub(super) fn to_response(call: &AdminCall, reply: AdminReply, query: &TaskQuery) -> Response {
    match call {
        AdminCall::ListBackups => reply
            .response
            .with_result(ResultMember::ListBackups, SetOf(reply.names).to_value()),
        AdminCall::PrintTasks => {
            let tasks: SetOf<_> = reply
                .tasks
                .into_iter()
                .filter(|task| query.matches(task))
                .collect();
            reply
                .response
                .with_result(ResultMember::QueryRecovery, tasks.to_value())
        }
        _ => reply.response,
    }
}

impl From<AdminError> for ClientError {
    fn from(error: AdminError) -> Self {
        let sent = match &error {
            AdminError::NotReached(_) | AdminError::NotAllowed(_) | AdminError::NotRun(_) => {
                Sent::No
            }
            AdminError::Status { .. } | AdminError::NoResult(_) => Sent::Maybe,
        };
        Self::Command {
            why: error.to_string(),
            sent,
        }
    }
}

/// A private directory with a `clusters.json`, which is removed when this is dropped.
struct TempConfig(PathBuf);

impl TempConfig {
    fn write(base: &Url, auth_mechanism: Option<&str>) -> io::Result<Self> {
        static MADE: AtomicU64 = AtomicU64::new(0);
        let number = MADE.fetch_add(1, Ordering::Relaxed);
        let path = std::env::temp_dir().join(format!("{CLUSTER}-{}-{number}", std::process::id()));
        DirBuilder::new().mode(0o700).create(&path)?;
        let config = Self(path);
        let uri = base.origin().ascii_serialization() + path_prefix(base);
        OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(config.0.join("clusters.json"))?
            .write_all(admin::clusters_json(&uri, auth_mechanism).as_bytes())?;
        Ok(config)
    }
}

impl Drop for TempConfig {
    fn drop(&mut self) {
        drop(fs::remove_dir_all(&self.0));
    }
}
