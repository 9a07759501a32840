//! `backup verify`: reports in a few lines whether a backup is safe to restore.

use super::{open, verdict};
use aurora::backups::BackupReport;
use driver::{exit::Exit, output::print};
use text::words;

/// Prints the verdict, its reasons and the digest.
pub(super) fn verify(file: &str) -> anyhow::Result<Exit> {
    let report = open::read_report(file);
    verdict::ensure_opened(&report)?;
    print(&(render(&report) + &describe_inconsistencies(file, &report)))?;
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

/// This check needs the whole file in memory.
const CHECKED_BYTES_MAX: u64 = 512 << 20;
const LISTED_MAX: usize = 10;

/// These do not change the verdict: a scheduler can write such a backup itself, and it may be the only one.
fn describe_inconsistencies(file: &str, report: &BackupReport) -> String {
    let mut page = driver::page::TextPage::default();
    let can_check = report.fit
        && file != "-"
        && report.size.is_some_and(|size| size <= CHECKED_BYTES_MAX)
        && std::path::Path::new(file).is_file();
    match can_check
        .then(|| aurora::replay::inconsistencies(&std::fs::read(file).ok()?).ok())
        .flatten()
    {
        Some(found) => {
            found
                .iter()
                .take(LISTED_MAX)
                .for_each(|one| page.field("WARNING", &one.to_string()));
            if found.len() > LISTED_MAX {
                page.field("WARNING", &format!("and {} more", found.len() - LISTED_MAX));
            }
        }
        None if report.fit => page.field(
            "unchecked",
            "whether tasks and updates agree: that needs an unpacked file of at most 512 MiB",
        ),
        None => {}
    }
    page.text().to_owned()
}
