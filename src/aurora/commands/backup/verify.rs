//! `backup verify`: reports in a few lines whether a backup is safe to restore.

use super::{open, verdict};
use aurora::backups::BackupReport;
use driver::{exit::Exit, output::print};
use text::words;

/// Prints the verdict, its reasons and the digest.
pub(super) fn verify(file: &str) -> anyhow::Result<Exit> {
    let report = open::read_report(file);
    verdict::ensure_opened(&report)?;
    print(&render(&report))?;
    Ok(verdict::exit_code(report.verdict))
}

fn render(report: &BackupReport) -> String {
    let mut page = verdict::start_page(report);
    verdict::add_times(&mut page, report);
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
    verdict::add_size_and_digest(&mut page, report);
    page.text().to_owned()
}
