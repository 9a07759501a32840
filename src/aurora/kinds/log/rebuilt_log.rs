//! `rebuilt_log`: builds one log from all readable data of the stopped replicas, and checks it like a backup.
//!
//! Each host returns the readable entries of its replica; `replog` merges them. The result is saved as
//! evidence, so that every host gets the same bytes. Nothing on a host is changed.
//!
//! That file is only on the machine that built it. After a take-over, the same log is built again, from the old logs
//! under their new names if the session has renamed them.

use crate::{
    frameworks::FrameworksOutputs,
    log::{
        fetched_logs::{FetchedLog, WhichLog, fetch_logs, fetch_readable_entries},
        log_begin::{last_written_positions, parse_begin},
        restored_log::corresponding_path,
    },
    outputs::{
        KillsAtStart, LogLinesOutputs, RebuiltOutputs, ReplicaOutputs, UsedReplica, VerdictOutputs,
    },
    tasks::{impact::fetch_live_side, unknown_tasks},
};
use futures_util::future::join_all;

use actions::{evidence::EvidenceError, prelude::*};
use aurora::impact::{BackupSide, MasterAnswer};
use logs::replog::{
    FirstPosition, RebuildOutput, RebuildReport, ReplicaInspection, TaskIndex, describe_spans,
    describe_with_count, rebuild_and_verify, verdict::describe_replica,
};
use runbook::kind::file_name;
use text::digest::sha256_hex;

fields! {
    /// Builds one log from everything that can still be read in the replicas, damaged ones included. It stays in the
    /// session's directory until `new_log` writes it to the hosts. It changes nothing on a host.
    ///
    /// Outputs:
    /// - `fit`: `yes` if a scheduler can start with it, otherwise `no`; `why` has the reason
    /// - `log`: the file. `state` is a digest of what it holds
    /// - `begin`: its first position, or `none` if it keeps the positions of the old log
    /// - `end`: the last position of the old log
    /// - `from`: the hosts that contributed entries
    /// - `loses`: what no replica has. `whole` is `yes` if its files show no loss
    /// - `newer`: `yes` if an excluded host may have newer entries
    /// - `replicas`: a table with `host`, `holds` and `gives`
    /// - `starts`: the number of tasks in the log that do not run. They are started again
    /// - `kills`, `kills_text`, `spares`, `killed_jobs`, `owners_text`: as for `unknown_tasks`
    /// - `costs`: the same, with everything else to know before choosing this log
    pub struct RebuiltLog {
        /// The register with each host's `replica` outputs, read while the schedulers were stopped.
        pub replicas: String,
        /// The host whose log counts if two replicas have different ones.
        pub around: Text,
        /// The first position of the new log, from `log_begin`; `none` keeps the positions of the old log.
        pub begin: Text,
        /// Base URL of the Mesos master.
        pub master: Text,
        /// The register with each host's `log_lines` outputs. They show the last position that a leader wrote.
        pub logs: Option<String> = default,
        /// The register of an earlier `verdict`. An excluded host whose log it found empty has no newer entries.
        pub verdict: Option<String> = default,
        /// The register of `backups`. The newest one names the owners of jobs.
        pub backups: Option<String> = default,
        /// The register of `frameworks`.
        pub frameworks: Option<String> = default,
    }
}

impl Spec for RebuiltLog {
    fn outputs(&self) -> OutputType {
        OutputType::of::<RebuiltOutputs>()
    }

    fn describe(&self) -> String {
        format!(
            "build one log from all replicas; if they differ, the log of {} counts",
            self.around
        )
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<ReplicaOutputs>([&self.replicas]),
            read_as::<crate::outputs::BackupList>(&self.backups),
            read_as::<FrameworksOutputs>(&self.frameworks),
            read_as::<LogLinesOutputs>(&self.logs),
            read_as::<VerdictOutputs>(&self.verdict),
        ]
        .concat()
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        checker.check_http_url(&self.master, &path.key("master"));
    }
}

/// Name of the saved file: the write-ahead log of the new database with all entries.
const SAVED_LOG_NAME: &str = "rebuilt-log.bin";

impl Probe for RebuiltLog {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let begin = parse_begin(&self.begin)?.map(FirstPosition::new);
        let begin = begin.transpose().map_err(error_text)?;
        let (sources, mut notes) = fetch_logs(context, &self.replicas, WhichLog::Original).await;
        let around = self.around.as_str().trim().to_owned();
        let built = tokio::task::spawn_blocking(move || build_log(&sources, &around, begin)).await;
        let (built, inspection) =
            match built.map_err(|error| format!("the log could not be built: {error}"))? {
                Ok(built) => built,
                Err(why) => return Ok(unusable_report(&why, notes)),
            };
        let written = last_written_positions(context, self.logs.as_deref());
        let loses = describe_loss(&built.report, written.into_values().max());
        let (mut start, starts) = predict_impact(context, self, &inspection).await;
        let mut details = vec![
            format!("the new log: {}", describe_replica(&inspection)),
            format!("lost: {loses}"),
        ];
        details.extend(built.report.replicas.iter().map(|replica| {
            let gives = if replica.gives.is_empty() {
                "nothing more".to_owned()
            } else {
                describe_spans(&replica.gives)
            };
            let why = phrase("; NOT USED: ", &replica.refused, "");
            format!(
                "{}: has {} positions, provided {gives}{why}",
                replica.name, replica.count
            )
        }));
        details.append(&mut notes);
        let log = built
            .files
            .into_iter()
            .next()
            .map_or_default(|(_, bytes)| bytes);
        let saved = context
            .save_as_output(SAVED_LOG_NAME, log, &mut details)
            .await;
        if saved.is_none() {
            return Ok(unusable_report(
                "the log cannot be saved in the session's directory",
                details,
            ));
        }
        let unread = crate::log::verdict::unread_hosts(context, self.verdict.as_ref());
        start.costs = describe_costs(&unread, start.costs, starts);
        let message = format!("{}; loses {loses}", describe_replica(&inspection));
        let outputs = RebuiltOutputs {
            start,
            starts,
            log: saved,
            state: Some(crate::direct::state_digest(&inspection)),
            loses,
            newer: !unread.is_empty(),
            page: details.clone(),
            ..log_outputs(&built.report)
        };
        Ok(Report::passes(message)
            .with_details(details)
            .with_outputs(outputs.into()))
    }
}

fn build_log(
    sources: &[FetchedLog],
    around: &str,
    begin: Option<FirstPosition>,
) -> Result<(RebuildOutput, ReplicaInspection), String> {
    let parts: Vec<_> = sources.iter().map(FetchedLog::source).collect();
    let base = Some(around).filter(|around| parts.iter().any(|part| part.name == *around));
    rebuild_and_verify(&parts, base, begin).map_err(error_text)
}

/// Returns the log that an earlier step built, for the replica at `path`.
pub(crate) async fn recovered_log(
    context: &Context<'_>,
    register: &str,
    path: &str,
) -> Result<Vec<u8>, ActionError> {
    /// All hosts ask at the same time, and one of them builds the log for the others.
    static BUILDING: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    let outputs: RebuiltOutputs = context.first_result(register).unwrap_or_default();
    let Some(saved) = &outputs.log else {
        return refused("no log was recovered: nothing was written");
    };
    let _only_one = BUILDING.lock().await;
    match context.read_evidence(Some(saved)).await {
        Ok(log) => return Ok(log),
        Err(error @ (EvidenceError::NoSession | EvidenceError::NotNamed)) => {
            return refused(error.to_string());
        }
        Err(_) => context
            .sink
            .note("the recovered log is not on this machine: building it again from the old logs"),
    }
    let log = build_again(context, &outputs, saved.sha256.clone(), path).await.map_err(|why| {
        ActionError::Refused(format!(
            "the recovered log is not on this machine, and the same log cannot be built again: {why}. Nothing was \
             written. Run the step again when every host answers, or abort (A), which restores the old logs, and start again"
        ))
    })?;
    if let Some(store) = &context.env.evidence
        && let Err(error) = store.import(file_name(&saved.file), &log)
    {
        context.sink.note(&format!(
            "the log cannot be saved, so each host builds it again: {error}"
        ));
    }
    Ok(log)
}

/// Builds the log that these outputs describe. Only exactly that log will do, because a person has agreed to its losses,
/// and some hosts may have it already.
async fn build_again(
    context: &Context<'_>,
    outputs: &RebuiltOutputs,
    sha256: String,
    path: &str,
) -> Result<Vec<u8>, String> {
    let begin = outputs
        .begin
        .map(|begin| FirstPosition::new(begin.0))
        .transpose()
        .map_err(error_text)?;
    let mut hosts: Vec<_> = outputs
        .replicas
        .iter()
        .map(|row| row.host.clone())
        .collect();
    // The first row is the host whose log counts. The replicas were read in the order of their names.
    let around = hosts.first().map_or_default(|host| host.0.clone());
    hosts.sort();
    let results = join_all(hosts.iter().map(async |host| {
        if context.is_excluded(host) {
            return Err("it is excluded".to_owned());
        }
        let path = corresponding_path(context, host, path);
        fetch_readable_entries(context, host, &path, WhichLog::Original).await
    }))
    .await;
    let (mut sources, mut problems) = (Vec::new(), Vec::new());
    for (host, result) in hosts.into_iter().zip(results) {
        match result {
            Ok(Some(log)) => sources.push(log),
            Ok(None) => problems.push(format!("the old log of {host} was not found")),
            Err(why) => problems.push(format!("{host} could not be read: {why}")),
        }
    }
    let built = tokio::task::spawn_blocking(move || {
        let (built, _) = build_log(&sources, &around, begin).ok()?;
        let (_, log) = built.files.into_iter().next()?;
        (sha256_hex(&log) == sha256).then_some(log)
    });
    let log = built.await.map_err(error_text)?;
    log.ok_or_else(|| problems.iter().joined_or("; ", "the old logs have changed"))
}

/// Describes the entries that are missing in the new log. `written` is the last position in the schedulers' logs.
fn describe_loss(report: &RebuildReport, written: Option<u64>) -> String {
    let mut lost = Vec::new();
    if report.missing_count > 0 {
        lost.push(format!(
            "the entries at {}",
            describe_with_count(report.missing_count, &report.missing)
        ));
    }
    if let Some(last) = written.filter(|last| *last > report.end) {
        lost.push(format!(
            "the entries after position {}, if there were any: the scheduler logs mention position {last}, \
             perhaps from before a log was initialized",
            report.end
        ));
    } else if report.end_may_be_lost {
        lost.push("perhaps the last entries: the end of the log is damaged".to_owned());
    }
    lost.iter()
        .joined_or(", and ", "nothing, as far as is known")
}

/// Predicts which tasks Aurora kills and restarts if it starts with this log.
async fn predict_impact(
    context: &Context<'_>,
    check: &RebuiltLog,
    inspection: &ReplicaInspection,
) -> (KillsAtStart, Option<u64>) {
    if !inspection.content.held.knows_tasks() {
        return (
            unknown_tasks::unknown_kills("the log could not be read completely"),
            None,
        );
    }
    let live = fetch_live_side(context, check.master.as_str()).await;
    let framework = inspection.content.held.framework_id.clone();
    let tasks = inspection.tasks();
    let mut side = BackupSide::from_log(framework.clone(), &live, |id| tasks.status(id));
    side.unknown = inspection.content.held.unknown.clone();
    (
        unknown_tasks::kills_at_start(context, &side, &live, check.backups.as_deref()).await,
        count_restarts(&live.master, framework.as_deref(), tasks),
    )
}

/// Returns the number of tasks in the log that are no longer running.
fn count_restarts(
    master: &MasterAnswer,
    framework: Option<&str>,
    tasks: &TaskIndex,
) -> Option<u64> {
    let MasterAnswer::Answered(state) = master else {
        return None;
    };
    let running = state.framework(framework?)?.tasks.alive();
    Some(tasks.count_not_running(running.map(|task| task.id)))
}

fn log_outputs(report: &RebuildReport) -> RebuiltOutputs {
    let contributors = report
        .replicas
        .iter()
        .filter(|replica| !replica.gives.is_empty())
        .map(|replica| replica.name.as_str());
    let rows = report.replicas.iter().map(|replica| {
        let gives = if replica.refused.is_some() {
            "another log".to_owned()
        } else {
            describe_spans(&replica.gives)
        };
        UsedReplica {
            host: replica.name.as_str().into(),
            holds: describe_spans(&replica.holds),
            gives,
        }
    });
    RebuiltOutputs {
        fit: true,
        begin: report.begins_at.map(Digits),
        from: contributors.joined(" and "),
        replicas: rows.collect(),
        whole: Some(report.is_whole()),
        end: Some(report.end),
        ..RebuiltOutputs::default()
    }
}

/// Everything to know before choosing this log.
fn describe_costs(
    excluded: &[String],
    kills: Option<String>,
    starts: Option<u64>,
) -> Option<String> {
    let mut costs = Vec::new();
    if !excluded.is_empty() {
        let hosts = excluded.join(", ");
        costs.push(format!(
            "{hosts} is excluded AND may have newer entries than this log: power it on first, if you can. Once the \
             schedulers run with this log, entries that only {hosts} has are lost"
        ));
    }
    costs.extend(kills);
    if let Some(starts @ 1..) = starts {
        costs.push(format!(
            "{starts} tasks that have ended since then are STARTED AGAIN"
        ));
    }
    (!costs.is_empty()).then(|| costs.join(". "))
}

/// Reports that no log can be built, and why.
fn unusable_report(why: &str, notes: Vec<String>) -> Report {
    let why = why.to_owned();
    let mut details = vec![why.clone()];
    details.extend(notes);
    let mut outputs = RebuiltOutputs {
        whole: Some(false),
        why: Some(why.clone()),
        loses: "everything".to_owned(),
        page: details.clone(),
        ..RebuiltOutputs::default()
    };
    outputs.start.killed.kills_text = why.clone();
    Report::passes(format!("no log can be recovered: {why}"))
        .with_details(details)
        .with_outputs(outputs.into())
}
