//! Formats the verdict on a backup, and returns its exit code.

use aurora::backups::{BackupProblemCode, BackupReport, BackupVerdict};
use driver::{
    exit::{Exit, ExitError},
    page::TextPage,
};
use runbook::inventory::scalar_text;
use text::words;

pub(super) fn exit_code(verdict: BackupVerdict) -> Exit {
    match verdict {
        BackupVerdict::Fit => Exit::Done,
        BackupVerdict::Unfit => Exit::UnusableBackup,
        BackupVerdict::Unreadable => Exit::Unreadable,
    }
}

/// Begins a page with the file, the verdict and its reasons.
pub(super) fn start_page(report: &BackupReport) -> TextPage {
    let headline = match report.verdict {
        BackupVerdict::Fit => "SAFE to restore, as far as can be checked without a scheduler",
        BackupVerdict::Unfit => "DO NOT RESTORE this file",
        BackupVerdict::Unreadable => "DO NOT RESTORE this file: it cannot be read completely",
    };
    let mut page = TextPage::default();
    page.paragraph(&report.path);
    page.paragraph(headline);
    add_reasons(&mut page, report);
    page
}

/// Returns an error if the file could not be opened.
pub(super) fn ensure_opened(report: &BackupReport) -> Result<(), ExitError> {
    match report.problems.first() {
        Some(problem) if report.size.is_none() => Err(ExitError::new(
            Exit::Unreadable,
            format!("{} ({})", problem.message, code_name(problem.code)),
        )),
        _ => Ok(()),
    }
}

/// Returns the verdict for a table.
pub(super) fn table_cell(verdict: BackupVerdict) -> &'static str {
    match verdict {
        BackupVerdict::Fit => "yes",
        BackupVerdict::Unfit => "NO",
        BackupVerdict::Unreadable => "unread",
    }
}

/// Returns a code as in the JSON output.
pub(super) fn code_name(code: BackupProblemCode) -> String {
    scalar_text(&serde_json::json!(code))
}

/// Adds the problems and warnings.
pub(super) fn add_reasons(page: &mut TextPage, report: &BackupReport) {
    for (lead, problems) in [("  ✗ ", &report.problems), ("  ! ", &report.warnings)] {
        for problem in problems {
            page.hanging(
                lead,
                &format!("{}: {}", code_name(problem.code), problem.message),
            );
        }
    }
}

/// Adds the time in the backup, and the time in its name.
pub(super) fn add_times(page: &mut TextPage, report: &BackupReport) {
    if let Some(ms) = report.timestamp_ms {
        let age = match report.age_ms {
            Some(0..) => format!("{} ago", words::age(report.age_ms)),
            _ => "in the future by this machine's clock".to_owned(),
        };
        page.field("taken", &format!("{}, {age}", words::utc_time(ms)));
    }
    if let Some(name) = &report.name {
        let zone = match (name.zone(), name.later_by_minutes) {
            (Some(zone), _) => format!("its host's time zone is {zone}"),
            (None, Some(_)) => "which does not match the time inside in any time zone".to_owned(),
            (None, None) => "in its host's time zone".to_owned(),
        };
        page.field("name says", &format!("{}, {zone}", name.minute));
    }
}

/// Adds the size and the digest.
pub(super) fn add_size_and_digest(page: &mut TextPage, report: &BackupReport) {
    if let Some(size) = report.size {
        page.field("size", &words::count(size, "byte"));
    }
    if let Some(sha256) = &report.sha256 {
        page.field("sha256", sha256);
    }
}
