//! Calls a scheduler through `aurora_admin`, for clusters that require Kerberos.
//!
//! Only administrator calls use it; reading calls and pages use HTTP, which schedulers allow without
//! authentication. A `clusters.json` in a temporary directory points the command at one scheduler. It is
//! started once per call and never repeated. A list of staged tasks only contains the active ones, because the
//! command prints no others.

use super::{
    error::{ClientError, Sent},
    waits::with_wait_message,
};
use async_trait::async_trait;
use aurora::admin::{self, AdminCall, AdminError, AdminRan, AdminReply, CLUSTER};
use aurora::api::{self, Method};
use aurora::schema::{SetOf, Thrift as _};
use aurora::types::{Response, ResultMember, TaskQuery};
use aurora::value::Struct;
use reqwest::Url;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Runs a program on this machine.
#[async_trait]
pub trait RunCommand: Debug + Send + Sync {
    /// Runs the program and kills it after this time. The error means that it was not started.
    async fn run(
        &self,
        argv: Vec<String>,
        env: BTreeMap<String, String>,
        within: Duration,
    ) -> Result<AdminRan, String>;
}

/// The command and how to run it.
#[derive(Clone, Debug)]
pub struct AdminTool {
    /// Program and first arguments; empty for `aurora_admin`.
    pub program: Vec<String>,
    /// Its `auth_mechanism`, for example `KERBEROS`.
    pub auth_mechanism: Option<String>,
    /// Runs the program.
    pub runner: Arc<dyn RunCommand>,
}

impl AdminTool {
    /// Converts a call of this method; none if the command does not support it and HTTP is used.
    pub(super) fn takes(method: Method, args: &Struct) -> Result<Option<AdminCall>, ClientError> {
        Ok(Some(match method {
            Method::ListBackups => AdminCall::ListBackups,
            Method::StageRecovery => AdminCall::Stage(args.str(1).unwrap_or_default().to_owned()),
            Method::QueryRecovery => AdminCall::PrintTasks,
            Method::CommitRecovery => AdminCall::Commit,
            Method::UnloadRecovery => AdminCall::Unload,
            Method::PerformBackup => AdminCall::BackupNow,
            Method::Snapshot => AdminCall::Snapshot,
            Method::DeleteRecoveryTasks => {
                let query = api::query_of(args);
                let ids = query.task_ids.clone().unwrap_or_default().0;
                if ids.is_empty() || query != TaskQuery::ids(ids.iter().map(String::as_str)) {
                    return Err(refused("aurora_admin can only delete tasks by id"));
                }
                if ids
                    .iter()
                    .any(|id| id.is_empty() || id.starts_with('-') || id.contains([',', '\0']))
                {
                    return Err(refused(
                        "an id is empty, begins with a dash or contains a comma",
                    ));
                }
                if ids.iter().map(|id| id.len() + 1).sum::<usize>() > admin::IDS_BYTES_MAX {
                    return Err(refused(
                        "these are too many ids for one command line; delete fewer at once",
                    ));
                }
                AdminCall::DeleteTasks(ids)
            }
            _ => return Ok(None),
        }))
    }

    /// Runs one call against the scheduler at this address.
    pub(super) async fn call(
        &self,
        base: &Url,
        call: &AdminCall,
        bypass: bool,
        within: Duration,
    ) -> Result<AdminReply, AdminError> {
        let own = OwnConfig::write(base, self.auth_mechanism.as_deref())
            .map_err(|error| AdminError::NotRun(format!("its clusters.json: {error}")))?;
        let env = BTreeMap::from([(
            "AURORA_CONFIG_ROOT".to_owned(),
            own.path().display().to_string(),
        )]);
        let run = self
            .runner
            .run(call.argv(&self.program, bypass), env, within);
        let ran = with_wait_message(&format!("aurora_admin at {base}"), within, run).await;
        admin::read(call, &ran.map_err(AdminError::NotRun)?)
    }
}

fn refused(why: &str) -> ClientError {
    ClientError::Command {
        why: why.to_owned(),
        sent: Sent::No,
    }
}

/// Converts the output to the form of an HTTP answer.
pub(super) fn response(call: &AdminCall, reply: AdminReply, query: &TaskQuery) -> Response {
    let AdminReply {
        response,
        names,
        tasks,
    } = reply;
    match call {
        AdminCall::ListBackups => {
            response.with_result(ResultMember::ListBackups, SetOf(names).to_value())
        }
        AdminCall::PrintTasks => {
            let tasks: SetOf<_> = tasks
                .into_iter()
                .filter(|task| query.matches(task))
                .collect();
            response.with_result(ResultMember::QueryRecovery, tasks.to_value())
        }
        _ => response,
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
struct OwnConfig(PathBuf);

impl OwnConfig {
    fn write(base: &Url, auth_mechanism: Option<&str>) -> std::io::Result<Self> {
        static MADE: AtomicU64 = AtomicU64::new(0);
        let at = MADE.fetch_add(1, Ordering::Relaxed);
        let path = std::env::temp_dir().join(format!("{CLUSTER}-{}-{at}", std::process::id()));
        std::fs::DirBuilder::new().mode(0o700).create(&path)?;
        let own = Self(path);
        let prefix = base.path().trim_end_matches('/');
        let prefix = prefix.strip_suffix("/api").unwrap_or(prefix);
        // Only `scheme://host:port` is used.
        let uri = format!("{}{prefix}", base.origin().ascii_serialization());
        let mut file = std::fs::OpenOptions::new();
        let mut file = file
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(own.0.join("clusters.json"))?;
        std::io::Write::write_all(
            &mut file,
            admin::clusters_json(&uri, auth_mechanism).as_bytes(),
        )?;
        Ok(own)
    }

    fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for OwnConfig {
    fn drop(&mut self) {
        drop(std::fs::remove_dir_all(&self.0));
    }
}
