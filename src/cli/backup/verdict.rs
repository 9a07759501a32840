//! Formats the verdict on a backup, and returns its exit code.

use crate::{
    cli::{args::EndsWith, page::Page},
    exit::Exit,
};
use ::text::words;
use aurora::backups::{BackupReport, Code, Verdict};
use runbook::inventory::scalar_text;

pub(super) fn exit_of(verdict: Verdict) -> Exit {
    match verdict {
        Verdict::Fit => Exit::Done,
        Verdict::Unfit => Exit::Unfit,
        Verdict::Unreadable => Exit::Unreadable,
    }
}

/// Begins a page with the file, the verdict and its reasons.
pub(super) fn page(report: &BackupReport) -> Page {
    let headline = match report.verdict {
        Verdict::Fit => "SAFE to restore, as far as can be checked without a scheduler",
        Verdict::Unfit => "DO NOT RESTORE this file",
        Verdict::Unreadable => "DO NOT RESTORE this file: it cannot be read completely",
    };
    let mut page = Page::default();
    page.paragraph(&report.path);
    page.paragraph(headline);
    reasons(&mut page, report);
    page
}

/// Returns an error if the file could not be opened.
pub(super) fn opened(report: &BackupReport) -> Result<(), EndsWith> {
    match report.problems.first() {
        Some(problem) if report.size.is_none() => Err(EndsWith::new(
            Exit::Unreadable,
            format!("{} ({})", problem.message, code(problem.code)),
        )),
        _ => Ok(()),
    }
}

/// Returns the verdict for a table.
pub(super) fn word(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Fit => "yes",
        Verdict::Unfit => "NO",
        Verdict::Unreadable => "unread",
    }
}

/// Returns a code as in the JSON output.
pub(super) fn code(code: Code) -> String {
    scalar_text(&serde_json::json!(code))
}

/// Adds the problems and warnings.
pub(super) fn reasons(page: &mut Page, report: &BackupReport) {
    for (lead, problems) in [("  ✗ ", &report.problems), ("  ! ", &report.warnings)] {
        for problem in problems {
            page.words(
                lead,
                &format!("{}: {}", code(problem.code), problem.message),
            );
        }
    }
}

/// Adds the time in the backup, and the time in its name.
pub(super) fn times(page: &mut Page, report: &BackupReport) {
    if let Some(ms) = report.timestamp_ms {
        let age = match report.age_ms {
            Some(0..) => format!("{} ago", words::age(report.age_ms)),
            _ => "in the future by this machine's clock".to_owned(),
        };
        page.field("taken", &format!("{}, {age}", words::moment(ms)));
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
pub(super) fn file(page: &mut Page, report: &BackupReport) {
    if let Some(size) = report.size {
        page.field("size", &words::count(size, "byte"));
    }
    if let Some(sha256) = &report.sha256 {
        page.field("sha256", sha256);
    }
}
