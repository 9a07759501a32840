//! `backup verify`: reports in a few lines whether a backup is safe to restore.

use super::{open, verdict};
use aurora::{backups::BackupReport, consistency::Inconsistency, snapshot::read_and_check_backup};
use driver::{exit::Exit, output::print};
use text::words;

/// Prints the verdict, its reasons and the digest.
pub(super) fn verify(file: &str, release: Option<&str>) -> anyhow::Result<Exit> {
    let mut found = Vec::new();
    let report = open::read_report_with(file, |reader| {
        let summary;
        (summary, found) = read_and_check_backup(reader);
        summary
    })
    .for_release(release);
    verdict::ensure_opened(&report)?;
    if !report.fit {
        found.clear();
    }
    print(&(render(&report) + &describe_inconsistencies(&found)))?;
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

const LISTED_MAX: usize = 10;

/// These do not change the verdict: a scheduler can write such a backup itself, and it may be the only one.
fn describe_inconsistencies(found: &[Inconsistency]) -> String {
    let mut page = driver::page::TextPage::default();
    for one in found.iter().take(LISTED_MAX) {
        page.field("WARNING", &one.to_string());
    }
    if found.len() > LISTED_MAX {
        page.field("WARNING", &format!("and {} more", found.len() - LISTED_MAX));
    }
    page.text().to_owned()
}
