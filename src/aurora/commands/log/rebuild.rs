//! `log rebuild`: builds one log from all replicas, in a new or empty directory.
//!
//! The replicas are not changed. The new log is read back before it gets its name.

use std::path::Path;

use clap::Args;
use serde_json::json;

use super::{
    directory_info::read_directory_info,
    inspect::trim_end_slashes,
    new_log::{NewLogArgs, NewLogPlan, create_log, files_json, heading, plan},
};
use crate::aurora_commands::log_directories::LogDirectories;
use driver::{
    exit::{Exit, bad_input},
    output::{print, print_json},
};
use logs::replog::{
    Contribution, LockStatus, PositionSpan, ReadError, RebuildError, RebuildOutput, ReplicaSummary,
    describe_spans, describe_with_count, rebuild_and_verify, verdict::describe_replica,
};
use text::words;

#[derive(Debug, Args)]
pub struct RebuildArgs {
    /// The replicas' directories, or copies of them: good, damaged or without a MANIFEST. They are not changed.
    #[arg(required = true, value_name = "DIR")]
    dirs: Vec<String>,
    /// The directory for the new log. It must be empty or not exist.
    #[arg(long, value_name = "DIR")]
    to: String,
    #[command(flatten)]
    new_log: NewLogArgs,
}

/// Builds the log and writes it, or shows what would be written.
pub(super) fn run(args: &RebuildArgs) -> anyhow::Result<Exit> {
    let begin = args.new_log.begin.position()?;
    let planned = plan(&args.to, &args.new_log)?;
    let dirs: Vec<String> = args.dirs.iter().map(|dir| trim_end_slashes(dir)).collect();
    let replicas = LogDirectories::open(&dirs)?;
    for dir in &dirs {
        match read_directory_info(Path::new(dir), None).lock {
            LockStatus::Held { .. } => {
                return Err(bad_input(format!(
                    "a process has {dir} open: stop its scheduler first, or name a copy"
                )));
            }
            LockStatus::Unknown { why } => {
                tell!("firstlight: it is unknown whether a process has {dir} open: {why}");
            }
            _ => {}
        }
    }
    let (rebuilt, summary) =
        rebuild_and_verify(&replicas.inputs(), None, begin).map_err(|error| match error {
            RebuildError::Read(ReadError::Unread(_)) => Exit::Unreadable.error(error.to_string()),
            _ => bad_input(format!("{error}. Nothing was written")),
        })?;
    ensure_same_log(&rebuilt)?;
    if !args.new_log.dry_run {
        create_log(&planned, &rebuilt.files, &|written| {
            written.mesos_view == summary.mesos_view && written.content == summary.content
        })?;
    }
    print_report(&args.new_log, &planned, &rebuilt, &summary)?;
    Ok(Exit::Done)
}

/// Refuses replicas of different logs. The user has to choose one log.
fn ensure_same_log(rebuilt: &RebuildOutput) -> anyhow::Result<()> {
    let replicas = &rebuilt.report.replicas;
    let disputed = &rebuilt.report.disputed;
    let is_other = |replica: &&Contribution| {
        replica.refused.is_some() || !disputed.is_empty() && !replica.differs.is_empty()
    };
    let Some(other) = replicas.iter().find(is_other) else {
        return Ok(());
    };
    let first = replicas.first().map_or("", |replica| replica.name.as_str());
    let why = other.refused.clone().unwrap_or_else(|| {
        format!(
            "it has different entries at positions {}",
            describe_spans(disputed)
        )
    });
    Err(bad_input(format!(
        "{first} and {} have different logs: {why}. Name only replicas of the log that you want; `firstlight log dump` shows \
         their contents. Nothing was written",
        other.name
    )))
}

fn print_report(
    args: &NewLogArgs,
    planned: &NewLogPlan,
    rebuilt: &RebuildOutput,
    summary: &ReplicaSummary,
) -> anyhow::Result<()> {
    let path = planned.target.display().to_string();
    if args.json {
        let value = json!({
            "path": path, "written": !args.dry_run, "log": summary, "rebuilt": rebuilt.report, "files": files_json(&rebuilt.files),
        });
        return print_json(&value);
    }
    let report = &rebuilt.report;
    let mut page = heading(&path, args.dry_run, "written and checked");
    page.field("log", &describe_replica(summary));
    let range = PositionSpan::new(report.begin, report.end);
    page.field("built from", &format!("positions {range} of the old log"));
    let mut missing = Vec::new();
    if report.missing_count > 0 {
        let positions = describe_with_count(report.missing_count, &report.missing);
        missing.push(format!("{positions}: no replica has them"));
    }
    if report.end_may_be_lost {
        missing.push("perhaps the last entries: the end of the log is damaged".to_owned());
    }
    if missing.is_empty() {
        missing.push("nothing".to_owned());
    }
    page.field("missing", &missing.join("; "));
    for replica in &report.replicas {
        let gives = if replica.gives.is_empty() {
            "nothing more".to_owned()
        } else {
            describe_spans(&replica.gives)
        };
        page.hanging(
            "  ",
            &format!(
                "{}: has {}, gave {gives}",
                replica.name,
                words::count(replica.count, "position")
            ),
        );
    }
    if !report.is_whole() {
        page.hanging("", "Mesos accepts this log, but an instance may have two tasks or none. If you have a backup, prefer `firstlight backup replay`, which repairs that.");
    }
    if !args.dry_run {
        page.hanging("", "Stop every scheduler and rename each old log directory. Put this log on every host, with the same bytes, before you start one:");
        page.command(&["cp", "-a", &path, "LOG_DIRECTORY"]);
        if report.begins_at.is_none() {
            page.hanging("", "If a replica of the old log may come back from a dead host, build the log with --begin, beyond its end.");
        }
    }
    print(page.text())
}
