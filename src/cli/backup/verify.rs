//! `backup verify`: reports in a few lines whether a backup is safe to restore.

use super::{open, verdict};
use crate::{cli::output::print, exit::Exit};
use ::text::words;
use aurora::backups::BackupReport;

/// Prints the verdict, its reasons and the digest.
pub(super) fn verify(file: &str) -> anyhow::Result<Exit> {
    let report = open::report(file);
    verdict::opened(&report)?;
    print(&text(&report))?;
    Ok(verdict::exit_of(report.verdict))
}

fn text(report: &BackupReport) -> String {
    let mut page = verdict::page(report);
    verdict::times(&mut page, report);
    if let (Some(tasks), Some(active)) = (report.counts.tasks, report.counts.active_tasks) {
        page.field(
            "contains",
            &format!(
                "{}, {} active",
                words::count(tasks, "task"),
                words::grouped(active)
            ),
        );
    }
    verdict::file(&mut page, report);
    page.text().to_owned()
}
