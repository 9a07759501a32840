//! Runs checks of files on the host itself, with a copy of Firstlight, if the host allows that.
//!
//! The same check code runs either on the host or here. In the second case, all data comes over the network. If
//! the program cannot be used on the host, the details of the result say why. Only checks of files run this
//! way, never actions.

use std::{
    collections::BTreeMap,
    fs::File,
    sync::{Arc, Mutex},
    time::Duration,
};

use serde::{Deserialize, Serialize};

use crate::{
    LogLines, Replica,
    backup_files::backups,
    log::{fetched_logs, replica},
    schedulers::{log_lines, log_source},
    tasks::unknown_tasks,
};
use actions::{Environment, Secrets, Sink, prelude::*};
use aurora::backups::BackupReport;
use hosts::{DiscardOutput, Host, LocalHost, OutputSink, StopSignal, lock};
use runbook::{
    inventory::{HostGroup, Inventory, InventoryHost as Entry, Reach},
    model::{GroupName, LOCAL},
};
use session::{AttemptId, EarlierOutputs, OutputStore, Stream};

/// Name of the file with digests of a replica's values, for comparison with other replicas.
const VALUES_FILE: &str = "replica-values.bin";
/// Longest time for one backup.
const BACKUP_MAX: Duration = Duration::from_mins(10);
/// Reason if the answer cannot be parsed.
const FORMAT_DIFFERS: &str = "the Firstlight program on the host answers in a different format";
/// Prefix of Firstlight's own lines in an output file.
const NOTE_PREFIX: &[u8] = b"# ";
/// Maximum length of an incomplete line.
const NOTE_BYTES_MAX: usize = 4096;

/// A check of files. Those that are also kinds of runbooks are serialized as such.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum FileProbe {
    Replica(Replica),
    LogLines(LogLines),
    /// Compares a backup with the next one.
    BackupChanges([String; 2]),
    /// Reads the tasks in a replica's log.
    HeldTasks {
        path: String,
    },
    /// Reads everything readable from a replica, even if it is damaged, as the write-ahead log of a new one.
    Readable {
        path: String,
    },
    /// Reads a replica and always returns digests of its values.
    Compared(Replica),
}

/// The result of a check of files.
pub(super) struct FileReport {
    pub report: Report,
    /// Data that the session saves.
    pub values: Option<Vec<u8>>,
}

impl From<Report> for FileReport {
    fn from(report: Report) -> Self {
        Self {
            report,
            values: None,
        }
    }
}

/// The request to the program on the host: one JSON text on its standard input.
#[derive(Serialize, Deserialize)]
struct HelperRequest {
    /// Both sides must have the same release, because they exchange internal types.
    version: String,
    about: HelperTask,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum HelperTask {
    /// Runs a check of a runbook.
    Look {
        host: HostName,
        /// Time zone for times without one.
        zone: Option<String>,
        timeout_ms: u64,
        kind: Box<FileProbe>,
    },
    /// Reads one complete backup.
    Backup { path: String },
}

/// The first line of the answer. Data to save follows after it.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum HelperResponse {
    Seen {
        report: Report,
        values: bool,
    },
    Backup(Box<BackupReport>),
    /// The host cannot read it, so it must be read over the network.
    Cannot(String),
}

/// Checks files on the row's host, and saves the data for later comparisons.
pub(super) async fn check(context: &Context<'_>, probe: FileProbe) -> Report {
    let FileReport { mut report, values } = read(context, probe).await;
    if let Some(bytes) = values {
        let values = context
            .save_as_output(VALUES_FILE, bytes, &mut report.details)
            .await;
        crate::outputs::SavedDigests { values }.add_to(&mut report.outputs);
    }
    report
}

/// Does the same as [`check`], but saves nothing.
pub(super) async fn read(context: &Context<'_>, probe: FileProbe) -> FileReport {
    let fallback_note = match ask_helper(context, &probe).await {
        Ok(Some(result)) => return result,
        Ok(None) => None,
        Err(why) => Some(format!(
            "read over the network, because the host cannot read it itself: {why}"
        )),
    };
    let mut result = check_here(context, &probe).await;
    result.report.details.extend(fallback_note);
    result
}

/// Runs the check on the host of the context.
async fn check_here(context: &Context<'_>, probe: &FileProbe) -> FileReport {
    let result = match probe {
        FileProbe::Replica(replica) => replica::check_on_host(context, replica).await,
        FileProbe::LogLines(lines) => log_lines::check_on_host(context, lines)
            .await
            .map(FileReport::from),
        FileProbe::BackupChanges([before, after]) => {
            Ok(Report::passes(backups::describe_changes(context, before, after).await).into())
        }
        FileProbe::HeldTasks { path } => unknown_tasks::read_tasks_on_host(context, path).await,
        FileProbe::Readable { path } => fetched_logs::read_entries_on_host(context, path).await,
        FileProbe::Compared(replica) => replica::check_with_values_on_host(context, replica).await,
    };
    result.unwrap_or_else(|why| Report::unknown(why).into())
}

/// Asks the program on the host; `None` if there is none.
async fn ask_helper(
    context: &Context<'_>,
    probe: &FileProbe,
) -> Result<Option<FileReport>, String> {
    // Only a directory service may know the users, and a static program cannot ask it.
    if matches!(probe, FileProbe::Replica(replica) if replica.owner.is_some()) {
        return Ok(None);
    }
    let task = HelperTask::Look {
        host: context.host_name.clone(),
        zone: log_source::zone_name(&context.env.inventory, context.host_name),
        timeout_ms: context.time_left().as_millis() as u64,
        kind: Box::new(probe.clone()),
    };
    let notes = NoteForwarder {
        sink: &context.sink,
        partial_line: Mutex::default(),
    };
    let timeout = match probe {
        // The step that lists the backups may take hours.
        FileProbe::BackupChanges(_) => context.time_left().min(BACKUP_MAX),
        _ => context.time_left(),
    };
    match send_request(&*context.host, task, timeout, &notes, &context.stop).await? {
        Some((HelperResponse::Seen { report, values }, rest)) => {
            // This text comes from the host, so control characters are removed.
            Ok(Some(FileReport {
                report,
                values: values.then_some(rest),
            }))
        }
        Some((HelperResponse::Cannot(why), _)) => Err(why),
        Some((HelperResponse::Backup(_), _)) => Err(FORMAT_DIFFERS.to_owned()),
        None => Ok(None),
    }
}

/// Reads a backup with the program on its host; `None` if it must be transferred instead.
pub(super) async fn backup_report(host: &dyn Host, path: &str) -> Option<BackupReport> {
    let task = HelperTask::Backup {
        path: path.to_owned(),
    };
    match send_request(host, task, BACKUP_MAX, &DiscardOutput, &StopSignal::never()).await {
        Ok(Some((HelperResponse::Backup(report), _))) => Some(*report),
        _ => None,
    }
}

async fn send_request(
    host: &dyn Host,
    task: HelperTask,
    timeout: Duration,
    output: &dyn OutputSink,
    stop: &StopSignal,
) -> Result<Option<(HelperResponse, Vec<u8>)>, String> {
    let request = HelperRequest {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        about: task,
    };
    let request = serde_json::to_vec(&request).map_err(error_text)?;
    let answer = host.ask_helper(&request, timeout, output, stop).await?;
    let Some(mut line) = answer else {
        return Ok(None);
    };
    let line_end = memchr::memchr(b'\n', &line).map_or(line.len(), |at| at + 1);
    let rest = line.split_off(line_end);
    let answer =
        serde_json::from_slice(&line).map_err(|error| format!("{FORMAT_DIFFERS}: {error}"))?;
    Ok(Some((answer, rest)))
}

/// Answers a request from another machine by checking this one. Progress messages go to `notes`.
pub async fn serve_helper_request(request: &[u8], notes: Option<File>) -> Vec<u8> {
    let (answer, values) = handle_request(request, notes)
        .await
        .unwrap_or_else(|why| (HelperResponse::Cannot(why), None));
    let mut bytes = serde_json::to_vec(&answer).unwrap_or_default();
    bytes.push(b'\n');
    bytes.extend(values.unwrap_or_default());
    bytes
}

async fn handle_request(
    request: &[u8],
    notes: Option<File>,
) -> Result<(HelperResponse, Option<Vec<u8>>), String> {
    let own_version = env!("CARGO_PKG_VERSION");
    let text: Value = serde_json::from_slice(request).map_err(error_text)?;
    let version = text
        .get("version")
        .and_then(Value::as_str)
        .unwrap_or("of unknown version");
    if version != own_version {
        return Err(format!(
            "the program there is Firstlight {own_version}, but this one is {version}"
        ));
    }
    let HelperRequest { about: task, .. } = serde_json::from_value(text).map_err(error_text)?;
    let (name, zone, timeout_ms, kind) = match task {
        HelperTask::Look {
            host,
            zone,
            timeout_ms,
            kind,
        } => (host, zone, timeout_ms, kind),
        HelperTask::Backup { path } => {
            let host = LocalHost::new(HostName::from(LOCAL), None);
            let report = backups::read_report(&host, &path).await?;
            return Ok((HelperResponse::Backup(Box::new(report)), None));
        }
    };
    if matches!(*kind, FileProbe::LogLines(_)) {
        text::units::zone::parse(
            zone.as_deref()
                .ok_or("the time zone of this machine has no name that the host would know")?,
        )?;
    }
    let FileReport { report, values } =
        check_this_machine(&name, zone, timeout_ms, &kind, notes).await;
    Ok((
        HelperResponse::Seen {
            report,
            values: values.is_some(),
        },
        values,
    ))
}

/// Runs the check with this machine as the only host.
async fn check_this_machine(
    name: &HostName,
    zone: Option<String>,
    timeout_ms: u64,
    probe: &FileProbe,
    notes: Option<File>,
) -> FileReport {
    let vars = zone
        .map(|zone| (actions::inventory_values::ZONE_VAR.to_owned(), zone.into()))
        .into_iter()
        .collect();
    let host = Entry {
        name: name.clone(),
        reach: Reach::Local,
        vars,
    };
    let group = HostGroup {
        vars: BTreeMap::new(),
        hosts: [host].into_iter().collect(),
    };
    let groups = [(GroupName::from("hosts"), group)].into();
    let env = Environment::new(
        Arc::new(Inventory {
            groups,
            ..Inventory::default()
        }),
        Secrets::default(),
    );
    let Some(host) = env.hosts.get(name) else {
        return Report::unknown("the host has no name").into();
    };
    let earlier_outputs = EarlierOutputs::default();
    let mut context = Context::new(
        &env,
        name,
        host,
        &earlier_outputs,
        Duration::from_millis(timeout_ms),
    );
    context.sink = Sink::new(
        AttemptId(0),
        name.clone(),
        OutputStore::default(),
        Secrets::default(),
        notes,
    );
    check_here(&context, probe).await
}

/// Shows the messages of the program on the host as our own.
struct NoteForwarder<'a> {
    sink: &'a Sink,
    partial_line: Mutex<Vec<u8>>,
}

impl OutputSink for NoteForwarder<'_> {
    fn receive(&self, stream: Stream, bytes: &[u8]) {
        if stream != Stream::Err {
            return;
        }
        let mut rest = lock(&self.partial_line);
        rest.extend_from_slice(bytes);
        while let Some(end) = memchr::memchr(b'\n', &rest) {
            let line: Vec<u8> = rest.drain(..=end).collect();
            self.sink.note(&String::from_utf8_lossy(
                line.strip_prefix(NOTE_PREFIX).unwrap_or(&line),
            ));
        }
        rest.truncate(NOTE_BYTES_MAX);
    }
}
