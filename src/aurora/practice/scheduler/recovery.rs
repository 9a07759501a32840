//! Creates, lists and deletes backups, and stages and commits them.
//!
//! Errors have the messages of the real scheduler. A commit gives up the leadership before it answers, so for a moment
//! two schedulers report that they lead.

use std::{
    cell::RefMut,
    fs,
    path::Path,
    time::{Duration, Instant},
};

use aurora::{
    tbinary::{TBinaryError, ThriftReader, encode_struct},
    value::{Struct, TType},
};
use hyper::StatusCode;

use super::{
    core::{Core, ExitReason, SchedulerLifecycle, StorageError, StorageState},
    driver::log_exit,
    lifecycle::log_shutdown,
    log_output::{log_error, log_info, log_raw, log_warn},
    state::{BuildInfo, SchedulerStore},
    thrift::items_of,
};
use crate::{layout::check_space, plan::now_ms};

/// A length that no Java array can have. The real scheduler runs out of memory because of it.
const LENGTH_TOO_LONG: i32 = i32::MAX;
/// The delay of the answer to a commit. Real ones took 0.05 to 5.6 seconds.
const COMMIT_RESPONSE_DELAY: Duration = Duration::from_millis(900);
/// The class in front of a recovery's own errors, in the log.
const CLASS: &str = "org.apache.aurora.scheduler.storage.backup.Recovery$RecoveryException";

const TRUNCATED: &str = "Failed to decode backup org.apache.thrift.transport.TTransportException";
const BACKUP_LOGGER: &str = "StorageBackup$StorageBackupImpl";

/// The reason why a call fails.
pub enum CallError {
    /// An exception of this class with this message.
    Thrown(&'static str, Option<String>),
    /// The storage is not ready, or has lost its log.
    Transient(String),
    /// The request is invalid.
    Invalid(String),
    /// There is no Thrift answer.
    Http(StatusCode),
}

impl From<StorageError> for CallError {
    fn from(error: StorageError) -> Self {
        match error {
            StorageError::NotReady => Self::Transient(error.to_string()),
            StorageError::Log(error) => Self::Thrown(
                "org.apache.aurora.scheduler.storage.Storage$StorageException",
                Some(error.to_string()),
            ),
        }
    }
}

fn recovery_exception(text: impl Into<String>) -> CallError {
    CallError::Thrown(CLASS, Some(text.into()))
}

/// The directory of the backups.
fn dir(core: &Core) -> &Path {
    Path::new(core.flags.text("backup_dir"))
}

/// Returns every name in the directory, unsorted.
pub fn list(core: &Core) -> Vec<String> {
    let entries = fs::read_dir(dir(core)).into_iter().flatten().flatten();
    entries
        .map(|entry| entry.file_name().to_string_lossy().into_owned())
        .collect()
}

/// Stages a backup: loads it into memory, next to the current state.
pub fn stage(core: &Core, name: Option<&str>) -> Result<(), CallError> {
    let Some(name) = name else {
        return Err(CallError::Thrown("java.lang.NullPointerException", None));
    };
    let path = dir(core).join(name);
    if !path.exists() {
        return Err(recovery_exception(format!(
            "Backup {} does not exist.",
            path.display()
        )));
    }
    let shown = path.display().to_string();
    let shown = shown.trim_end_matches('/');
    let bytes = fs::read(&path).map_err(|error| {
        let why = if path.is_dir() {
            "Is a directory".to_owned()
        } else {
            error.to_string()
        };
        recovery_exception(format!(
            "Failed to read backup java.io.FileNotFoundException: {shown} ({why})"
        ))
    })?;
    let snapshot = decode(&bytes)?;
    log_info("qtp-api", "SnapshotterImpl", "Restoring snapshot.");
    let state = SchedulerStore::from_snapshot(&snapshot);
    let mut staged = core.staged.borrow_mut();
    if staged.is_some() {
        return Err(recovery_exception("Another backup is already loaded."));
    }
    *staged = Some(state);
    Ok(())
}

/// Reads a backup like the real decoder, which skips unknown fields and stops at the first end.
fn decode(bytes: &[u8]) -> Result<Struct, CallError> {
    match ThriftReader::new(bytes).read_struct() {
        Ok(snapshot) => Ok(snapshot),
        Err(TBinaryError::UnknownType { .. }) => skip_unknown(bytes),
        Err(error) => Err(decode_error(&error)),
    }
}

fn decode_error(error: &TBinaryError) -> CallError {
    match error {
        TBinaryError::NegativeLength { length, .. } => recovery_exception(format!(
            "Failed to decode backup org.apache.thrift.protocol.TProtocolException: Negative length: {length}"
        )),
        TBinaryError::LengthBeyondEnd {
            length: LENGTH_TOO_LONG,
            ..
        } => CallError::Http(StatusCode::INTERNAL_SERVER_ERROR),
        _ => recovery_exception(TRUNCATED),
    }
}

/// For the real decoder, a field of an unknown type has no length: it continues right after the field's head.
fn skip_unknown(bytes: &[u8]) -> Result<Struct, CallError> {
    let mut snapshot = Struct::new();
    let mut rest = bytes;
    loop {
        match rest {
            [0, ..] => return Ok(snapshot),
            [kind, high, low, after @ ..] => {
                rest = after;
                if let Some(kind) = TType::from_code(*kind) {
                    let mut reader = ThriftReader::new(after);
                    let value = reader
                        .read_value(kind)
                        .map_err(|error| decode_error(&error))?;
                    snapshot
                        .fields
                        .push((i16::from_be_bytes([*high, *low]), value));
                    rest = after.get(reader.offset()..).unwrap_or_default();
                }
            }
            _ => return Err(recovery_exception(TRUNCATED)),
        }
    }
}

/// Returns the staged state.
pub fn staged(core: &Core) -> Result<RefMut<'_, SchedulerStore>, CallError> {
    RefMut::filter_map(core.staged.borrow_mut(), Option::as_mut)
        .map_err(|_| recovery_exception("No backup loaded."))
}

/// Replaces the log's content by the staged state, and ends this scheduler.
pub async fn commit(core: &Core) -> Result<(), CallError> {
    let snapshot =
        staged(core).map(|state| state.to_snapshot(state.timestamp, BuildInfo::Restored))?;
    let snapshot = core.plan.release.own_snapshot(snapshot);
    let _writing = core.write_lock.lock().await;
    core.check_ready()?;
    log_deduplication(&snapshot);
    core.write_snapshot(&snapshot).await?;
    let thread = "qtp-api";
    log_shutdown(thread);
    if let Some(election) = core.election.get() {
        election.leave().await;
    }
    log_info(thread, "ZooKeeper", "Session: 0x1000015398f0042 closed");
    let was_active = core.lifecycle.get() == SchedulerLifecycle::Active;
    core.set_lifecycle(thread, SchedulerLifecycle::Dead);
    if was_active {
        log_leave_failure(thread);
        log_exit();
        core.set_lifecycle("BlockingDriverJoin", SchedulerLifecycle::Dead);
        log_info(
            "BlockingDriverJoin",
            "SchedulerLifecycle",
            "Shutdown already invoked, ignoring extra call.",
        );
    }
    core.set_storage_state(thread, StorageState::Stopped);
    log_info(
        "SlaManager STOPPING",
        "SlaManager",
        "Shutting down SlaManager async http client.",
    );
    log_info(
        "CronLifecycle STOPPING",
        "CronLifecycle",
        "Shutting down Quartz cron scheduler.",
    );
    // Another scheduler already leads, but this one still answers that it does.
    tokio::time::sleep(COMMIT_RESPONSE_DELAY).await;
    log_info("main", "SchedulerMain", "Stopping scheduler services.");
    core.request_exit(ExitReason::Committed { was_active });
    Ok(())
}

/// Logs the harmless error that every leader logs after a commit.
fn log_leave_failure(thread: &str) {
    let text = "Failed to leave leadership: org.apache.aurora.common.zookeeper.SingletonService$LeaveException: \
                Failed to abdicate leadership of group at /aurora/scheduler";
    log_warn(thread, "SchedulerLifecycle", text);
    for frame in [
        "scheduler.discovery.CuratorSingletonService$1$1.leave(CuratorSingletonService.java:172)",
        "scheduler.SchedulerLifecycle$6.accept(SchedulerLifecycle.java:285)",
        "common.application.Lifecycle.shutdown(Lifecycle.java:85)",
        "scheduler.storage.backup.Recovery$RecoveryImpl$PendingRecovery.lambda$commit$0(Recovery.java:186)",
    ] {
        log_raw(&format!("\tat org.apache.aurora.{frame}"));
    }
    log_raw(
        "Caused by: java.io.IOException: java.lang.IllegalStateException: instance must be started before calling this method",
    );
    log_raw("");
    log_info(
        "main-EventThread",
        "ClientCnxn",
        "EventThread shut down for session: 0x1000015398f0042",
    );
}

/// Logs the lines that the real scheduler logs about a snapshot.
fn log_deduplication(snapshot: &Struct) {
    let tasks = items_of(snapshot, 4).len();
    let logger = "SnapshotDeduplicator$SnapshotDeduplicatorImpl";
    log_info(
        "qtp-api",
        logger,
        &format!("Starting deduplication of a snapshot with {tasks} tasks."),
    );
    // The practice log has no deduplication, so the ratio is 100.
    let ratio = if tasks == 0 { "NaN" } else { "100" };
    let text = format!(
        "Finished deduplicating snapshot. Deduplication ratio: {tasks}/{tasks} = {ratio}%."
    );
    log_info("qtp-api", logger, &text);
}

/// Writes a snapshot into the log, and a backup if one is due or requested.
pub async fn snapshot(core: &Core) -> Result<(), CallError> {
    let _writing = core.write_lock.lock().await;
    core.check_ready()?;
    log_info("SnapshotService", "SnapshotService", "Creating snapshot");
    let snapshot = core
        .plan
        .release
        .own_snapshot(core.state.borrow().to_snapshot(now_ms(), BuildInfo::Own));
    log_deduplication(&snapshot);
    core.write_snapshot(&snapshot).await?;
    {
        let state = core.state.borrow();
        let text = format!(
            "Snapshot complete. host attrs: {}, cron jobs: {}, quota confs: {}, tasks: {}, updates: {}",
            state.hosts.len(),
            state.crons.len(),
            state.quotas.len(),
            state.tasks.len(),
            state.updates.len()
        );
        log_info("SnapshotService", "SnapshotService", &text);
    }
    let interval = core.saving_interval(core.flags.time("backup_interval"));
    if core.last_backup.get().elapsed() >= interval {
        save(core, &snapshot);
    }
    Ok(())
}

/// Makes a backup of the state at once. A failure is only logged, as in the real one.
pub fn backup_now(core: &Core) -> Result<(), CallError> {
    core.check_ready()?;
    let snapshot = core
        .plan
        .release
        .own_snapshot(core.state.borrow().to_snapshot(now_ms(), BuildInfo::Own));
    save(core, &snapshot);
    Ok(())
}

fn save(core: &Core, snapshot: &Struct) {
    core.last_backup.set(Instant::now());
    // The name is in the zone of the host, to the minute. A second backup in the same minute replaces the first.
    let name = file_name(&jiff::ZonedDateTime::now());
    let temp = dir(core).join(format!("temp_{name}"));
    log_info(
        "qtp-api",
        BACKUP_LOGGER,
        &format!("Saving backup to {}", temp.display()),
    );
    let saved = check_space(dir(core))
        .and_then(|()| fs::write(&temp, encode_struct(snapshot)))
        .and_then(|()| fs::rename(&temp, dir(core).join(&name)));
    match saved {
        Ok(()) => core.count("scheduler_backup_success", 1),
        Err(error) => {
            core.count("scheduler_backup_failed", 1);
            log_error(
                "qtp-api",
                BACKUP_LOGGER,
                &format!("Failed to prepare backup {name}: {error}"),
            );
        }
    }
    prune(core);
}

/// Returns the name of a backup that is made at this time.
pub fn file_name(at: &jiff::ZonedDateTime) -> String {
    at.strftime("scheduler-backup-%Y-%m-%d-%H-%M").to_string()
}

fn prune(core: &Core) {
    let mut names = list(core);
    names.retain(|name| name.starts_with("scheduler-backup-"));
    names.sort();
    let keep = core.flags.int("max_saved_backups");
    let outdated = names.len().saturating_sub(keep);
    let old: Vec<String> = names
        .iter()
        .take(outdated)
        .map(|name| dir(core).join(name).display().to_string())
        .collect();
    if old.is_empty() {
        return;
    }
    let text = format!(
        "Deleting {} outdated backups: [{}]",
        old.len(),
        old.join(", ")
    );
    log_info("qtp-api", BACKUP_LOGGER, &text);
    for path in old {
        // The next backup tries to delete it again.
        let _ = fs::remove_file(path);
    }
}
