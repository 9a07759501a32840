//! `backup to-log`: writes a backup as a replicated log, in a new or empty directory.

use std::io::Read as _;

use clap::Args;
use serde_json::json;

use super::{open, verdict};
use crate::{
    aurora_commands::log::new_log::{NewLogArgs, create_log, files_json, heading, plan},
    backup_args::parse_release,
};
use aurora::snapshot::read_backup_from;
use driver::{
    exit::{Exit, bad_input},
    output::{print, print_json},
};
use logs::replog::{
    from_backup::{BACKUP_BYTES_MAX, check_size, log_from_backup},
    verdict::describe_replica,
};

const ORDER: &str = "Stop every scheduler, and keep it stopped. Copy this log next to the old one on every host. Rename EVERY old log before you put ANY new one in its place: a new log next to two old ones can kill every task. Start the schedulers only when every host has the new log.";

#[derive(Debug, Args)]
pub struct ToLogArgs {
    /// The backup, also one from `backup replay`.
    file: String,
    /// The directory for the new log. It must be empty or not exist.
    #[arg(long, value_name = "DIR")]
    to: String,
    /// The release of Aurora that has to load it. Without it, the one that wrote it.
    #[arg(long, value_parser = parse_release)]
    release: Option<String>,
    #[command(flatten)]
    new_log: NewLogArgs,
}

pub(super) fn run(
    ToLogArgs {
        file,
        to,
        release,
        new_log,
    }: &ToLogArgs,
) -> anyhow::Result<Exit> {
    let begin = new_log.begin.position()?.ok_or_else(|| bad_input("the new log has to begin beyond the old ones, or an old replica can undo the restore. Name each old log with --beyond DIR, or a position with --begin"))?;
    let planned = plan(to, new_log)?;
    let refused = |why| bad_input(format!("{file}: {why}. Nothing was written"));
    open::size(file)
        .map_or(Ok(()), check_size)
        .map_err(refused)?;
    let (mut backup, mut read) = (Vec::new(), Ok(0));
    let report = open::read_report_with(file, |reader| {
        read = reader.take(BACKUP_BYTES_MAX + 1).read_to_end(&mut backup);
        read_backup_from(backup.as_slice())
    });
    read.map_err(|error| Exit::Unreadable.error(format!("reading {file}: {error}")))?;
    // A pipe has no size.
    check_size(backup.len() as u64).map_err(refused)?;
    verdict::ensure_opened(&report)?;
    let report = report.for_staging().for_release(release.as_deref());
    if let Some(problem) = report.problems.first() {
        return Err(verdict::exit_code(report.verdict).error(format!(
            "{file} cannot be restored: {}. Nothing was written",
            problem.message
        )));
    }
    let (files, log) = log_from_backup(backup, begin).map_err(refused)?;
    if !new_log.dry_run {
        create_log(&planned, &files, &|written| {
            written.mesos_view == log.mesos_view && written.content == log.content
        })?;
    }
    let path = planned.target.display().to_string();
    if new_log.json {
        print_json(
            &json!({ "path": path, "written": !new_log.dry_run, "log": log.summary, "files": files_json(&files), "warnings": report.warnings }),
        )?;
        return Ok(Exit::Done);
    }
    let mut page = heading(&path, new_log.dry_run, "written and checked");
    page.field("log", &describe_replica(&log));
    verdict::add_reasons(&mut page, &report);
    page.hanging(
        "",
        "Aurora kills the running tasks that are not in it. This lists them:",
    );
    page.command(&[
        "firstlight",
        "backup",
        "impact",
        file,
        "--cluster",
        "CLUSTER",
    ]);
    page.hanging("", ORDER);
    print(page.text())?;
    Ok(Exit::Done)
}
