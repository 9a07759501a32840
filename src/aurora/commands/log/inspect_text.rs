//! Prints the result of `log inspect` for a terminal.

use super::inspect_report::{InspectReport, InspectVerdict, InspectedDirectory};
use driver::page::{ColumnAlign, TextPage};
use logs::replog::{
    DirectoryInfo, FindingSeverity, HistorySummary, LockStatus, LogFinding, ReplicaComparison,
    RestartOutcome,
    content::{LogContent, ReplayOutcome},
    describe_spans,
    verdict::{EvidencePointer, describe_replica},
};
use text::{truncate_start, words};

/// Findings to show per directory without `--all`.
const FINDINGS_SHOWN: usize = 8;
/// Columns of a directory's name in the comparison.
const NAME_WIDTH: usize = 26;

/// Describes how long ago a time was.
fn describe_age(ms: i64) -> String {
    words::age(Some(
        jiff::Timestamp::now().as_millisecond().saturating_sub(ms),
    ))
}

/// Returns one paragraph, wrapped below its lead.
pub(super) fn wrapped(lead: &str, text: &str) -> String {
    let mut page = TextPage::default();
    page.hanging(lead, text);
    page.text().to_owned()
}

pub(super) fn page(report: &InspectReport, all: bool) -> String {
    let mut page = TextPage::default();
    let shown = if all { usize::MAX } else { FINDINGS_SHOWN };
    if let Some(verdict) = &report.verdict {
        page.hanging("", &verdict.headline);
        add_reasons(&mut page, verdict);
    }
    for directory in &report.directories {
        page.blank();
        add_directory(&mut page, directory, shown);
    }
    if let Some(comparison) = &report.comparison {
        page.blank();
        add_comparison(&mut page, comparison);
    }
    let mut directories = report.directories.iter();
    if report.histories.len() > 1
        || directories
            .any(|directory| !directory.is_healthy() || directory.summary.has_finding("wal-torn"))
    {
        for (index, history) in report.histories.iter().enumerate() {
            page.blank();
            add_history(&mut page, history, index == 0);
        }
        if !report.histories.is_empty() && report.lacks_quorum() {
            page.hanging(
                "  → ",
                "add these entries to the newest backup, and repair what is missing: `firstlight backup replay BACKUP \
                 --log DIR --log DIR … --to NEW`",
            );
        }
    }
    page.blank();
    add_assumptions(&mut page, report);
    page.text().to_owned()
}

fn add_assumptions(page: &mut TextPage, report: &InspectReport) {
    let mut text = format!("LevelDB {}", report.assumed.leveldb);
    if report.comparison.is_some() {
        let given = if report.assumed.quorum_given {
            "as given"
        } else {
            "the majority of the directories"
        };
        text = format!("quorum {} ({given}); {text}", report.assumed.quorum);
    }
    let user = match &report.assumed.user {
        Some(user) => format!("the scheduler runs as {user}"),
        None => "owners are checked only with --user".to_owned(),
    };
    page.hanging("Assumed: ", &format!("{text}; {user}"));
}

fn headline(directory: &InspectedDirectory) -> &'static str {
    if !directory.summary.exists {
        "NO LOG HERE"
    } else if directory.is_unreadable() {
        "NOT READABLE"
    } else if !directory.summary.mesos_view.certain {
        "UNKNOWN, because not everything could be read"
    } else if directory.only_hindered {
        "GOOD, but a replica cannot use it"
    } else if directory.summary.first_damage().is_some() {
        "DAMAGED, or a replica would lose data by opening it"
    } else if directory.is_healthy() && directory.summary.has_finding("wal-torn") {
        "GOOD, except for an incomplete last write"
    } else if directory.is_healthy() {
        "GOOD"
    } else {
        "does not vote"
    }
}

fn add_directory(page: &mut TextPage, directory: &InspectedDirectory, shown: usize) {
    let summary = &directory.summary;
    let view = &summary.mesos_view;
    page.hanging("", &summary.path);
    page.hanging(
        "",
        &format!("{}: {}", headline(directory), describe_replica(summary)),
    );
    if summary.exists && view.opens {
        page.field(
            "promised",
            &view.promised.map_or_else(|| "?".to_owned(), words::grouped),
        );
        for (name, count, spans) in [
            ("holes", view.holes, &view.hole_spans),
            ("unlearned", view.unlearned, &view.unlearned_spans),
        ] {
            let text = match count {
                Some(0) => "0".to_owned(),
                Some(count) => format!("{} ({})", words::grouped(count), describe_spans(spans)),
                None => "?".to_owned(),
            };
            page.field(name, &text);
        }
    }
    if summary.salvage.hidden > 0 {
        let salvage = &summary.salvage;
        page.field(
            "hidden",
            &format!(
                "{} ({})",
                words::grouped(salvage.hidden),
                describe_spans(&salvage.hidden_spans)
            ),
        );
    }
    if summary.exists && !directory.is_unreadable() {
        let content = match summary.content.replay {
            ReplayOutcome::EmptyByLoss if !view.certain => {
                "parts of a snapshot; the rest is unknown".to_owned()
            }
            _ if !view.certain => format!(
                "{}; the unreadable rest is unknown",
                describe_content(&summary.content)
            ),
            _ if !view.opens && summary.salvage.learned > 0 => format!(
                "{} can still be read from its files",
                words::count(summary.salvage.learned, "position")
            ),
            _ => describe_content(&summary.content),
        };
        page.field("content", &content);
    }
    add_directory_info(page, summary.files, &directory.surroundings);
    for finding in summary.findings.iter().take(shown) {
        add_finding(page, finding);
    }
    let more = summary.findings.len().saturating_sub(shown);
    if more > 0 {
        page.line(&format!("  … {more} more findings; --all shows them"));
    }
    add_advice(page, directory);
}

fn add_finding(page: &mut TextPage, finding: &LogFinding) {
    let sign = match finding.severity {
        FindingSeverity::Damage => "✗",
        FindingSeverity::Warning => "!",
        FindingSeverity::Info => "·",
    };
    page.hanging(&format!("  {sign} "), &finding.describe());
}

/// Adds what to do about a directory with a problem.
fn add_advice(page: &mut TextPage, directory: &InspectedDirectory) {
    let summary = &directory.summary;
    let path = &summary.path;
    if let Some(advice) = how_to_read(directory) {
        page.hanging("  → ", advice);
    } else if directory.only_hindered {
        if let Some(user) = &directory.surroundings.expected_user
            && directory.has_wrong_owner()
        {
            page.hanging("  → ", "change its owner:");
            page.command(&["chown", "-R", user, path]);
        }
    } else if summary.first_damage().is_some() && summary.salvage.learned > 0 {
        // `cp` would copy a link, not its target.
        let real_path = std::fs::canonicalize(path)
            .map_or_else(|_| path.clone(), |path| path.display().to_string());
        page.hanging("  → ", "back it up before anything opens it:");
        page.command(&["cp", "-a", &real_path, &format!("{real_path}.copy")]);
    }
}

/// Returns what to do if a directory could not be read completely.
fn how_to_read(directory: &InspectedDirectory) -> Option<&'static str> {
    let summary = &directory.summary;
    Some(if !summary.exists {
        "check the path (-native_log_file_path) and the host"
    } else if directory.is_unreadable() {
        "name the directory itself, and run as the scheduler's user or with sudo"
    } else if summary.has_finding("directory-changing") {
        "a replica keeps writing to it: try again, or stop its scheduler first"
    } else if !summary.mesos_view.certain {
        "run as the scheduler's user or with sudo"
    } else {
        return None;
    })
}

fn describe_content(content: &LogContent) -> String {
    let since = match content.transactions_since_snapshot {
        0 => "nothing since".to_owned(),
        count => format!("{} since", words::count(count, "transaction")),
    };
    match (content.replay, content.snapshots.last()) {
        (ReplayOutcome::Blank, _) => "no data of Aurora".to_owned(),
        (ReplayOutcome::NoopsOnly, _) => format!("only {}", words::count(content.noops, "noop")),
        (ReplayOutcome::FromSnapshot, Some(snapshot)) => {
            let taken = match snapshot.timestamp_ms {
                Some(ms) => format!("of {} ({} ago)", words::utc_time(ms), describe_age(ms)),
                None => "of an unknown time".to_owned(),
            };
            format!(
                "a snapshot {taken}, {}, {since}",
                words::count(snapshot.tasks, "task")
            )
        }
        (ReplayOutcome::FromSnapshot, None) => "a snapshot".to_owned(),
        (ReplayOutcome::TransactionsOnly, _) => format!(
            "no snapshot, {}",
            words::count(content.transactions, "transaction")
        ),
        (ReplayOutcome::EmptyByLoss, _) => {
            "a scheduler would start EMPTY, because the only snapshot is incomplete".to_owned()
        }
        (ReplayOutcome::Fatal, _) => match content.fatal_at {
            Some(position) => format!("every scheduler crashes on it at position {position}"),
            None => "every scheduler crashes on it".to_owned(),
        },
    }
}

fn add_directory_info(page: &mut TextPage, files: u64, info: &DirectoryInfo) {
    let Some(directory) = &info.directory else {
        return;
    };
    let written = info
        .newest_write
        .as_ref()
        .map(|(name, ms)| format!("; {name} written {} ago", describe_age(*ms)));
    page.field(
        "files",
        &format!(
            "{}, {}{}",
            words::count(files, "file"),
            words::bytes(info.size_bytes),
            written.unwrap_or_default()
        ),
    );
    let free = info.free_bytes.map_or_else(|| "?".to_owned(), words::bytes);
    page.field(
        "owner",
        &format!(
            "{}, mode {:04o}; {free} free",
            directory.owner, directory.mode
        ),
    );
    let lock = match &info.lock {
        LockStatus::Held {
            pid: Some(pid),
            program: Some(name),
        } => format!("in use by process {pid} ({name})"),
        LockStatus::Held { pid: Some(pid), .. } => format!("in use by process {pid}"),
        LockStatus::Held { .. } => "in use by a process that cannot be seen from here".to_owned(),
        LockStatus::Free => "not in use".to_owned(),
        LockStatus::NoFile => "no such file".to_owned(),
        LockStatus::NotLooked => "not checked".to_owned(),
        LockStatus::Unknown { why } => format!("unknown: {why}"),
    };
    page.field("LOCK", &lock);
}

fn add_comparison(page: &mut TextPage, comparison: &ReplicaComparison) {
    let head = [
        "directory",
        "status",
        "begin",
        "end",
        "only here",
        "after a restart",
    ];
    let mut table = vec![head.map(str::to_owned).to_vec()];
    for member in &comparison.members {
        let status = match (member.known, member.status) {
            (false, _) => "unknown".to_owned(),
            (true, None) => "-".to_owned(),
            (true, Some(status)) => status.to_string(),
        };
        let [begin, end] = [member.begin, member.end]
            .map(|at| at.map_or_else(|| "?".to_owned(), |at| at.to_string()));
        table.push(vec![
            truncate_start(&member.name, NAME_WIDTH, '…'),
            status,
            begin,
            end,
            member.only_here_count.to_string(),
            describe_restart(member.restart).to_owned(),
        ]);
    }
    page.line(&format!(
        "Compared: {} of {} vote, {} unknown, quorum {}",
        comparison.voting,
        comparison.members.len(),
        comparison.unknown,
        comparison.quorum
    ));
    page.table(
        &[
            ColumnAlign::Left,
            ColumnAlign::Left,
            ColumnAlign::Right,
            ColumnAlign::Right,
            ColumnAlign::Right,
            ColumnAlign::Left,
        ],
        &table,
    );
    for finding in &comparison.findings {
        add_finding(page, finding);
    }
}

fn add_history(page: &mut TextPage, history: &HistorySummary, is_current: bool) {
    let lead = if is_current {
        "Readable in"
    } else {
        "Another or an outdated log in"
    };
    page.hanging("", &format!("{lead} {}", history.replicas.join(", ")));
    for (label, spans) in [
        ("trusted", &history.trusted),
        ("damaged", &history.damaged),
        ("disputed", &history.disputed),
        ("missing", &history.missing),
    ] {
        if !spans.is_empty() {
            page.field(label, &describe_spans(spans));
        }
    }
    if history.end_may_be_lost {
        page.field("end", "damaged: later entries may be lost");
    }
}

fn describe_restart(restart: RestartOutcome) -> &'static str {
    match restart {
        RestartOutcome::Votes => "votes",
        RestartOutcome::CatchesUp => "copies",
        RestartOutcome::InitializesItself => "initializes itself",
        RestartOutcome::WaitsForInitialize => "waits forever",
        RestartOutcome::StuckForEver => "hangs forever",
        RestartOutcome::DoesNotStart => "does not start",
        RestartOutcome::Unknown => "unknown",
    }
}

fn add_reasons(page: &mut TextPage, verdict: &InspectVerdict) {
    for reason in &verdict.reasons {
        let places: Vec<String> = reason
            .evidence
            .iter()
            .filter_map(describe_pointer)
            .collect();
        let places = if places.is_empty() {
            String::new()
        } else {
            format!(" [{}]", places.join("; "))
        };
        page.hanging("  - ", &format!("{}{places}", reason.text));
    }
    for answer in &verdict.answers {
        let sign = if answer.contradicts {
            " CONTRADICTS THE EVIDENCE"
        } else {
            ""
        };
        let text = format!(
            "{:?} {}? you: {}{sign}; evidence: {} ({})",
            answer.question,
            answer.asked,
            answer.answered.as_str(),
            answer.evidence.as_str(),
            answer.says
        );
        page.hanging("  ? ", &text);
    }
    for missing in &verdict.missing {
        page.hanging("  … unknown: ", missing);
    }
    if !verdict.copy_first.is_empty() {
        page.hanging("  → back up first: ", &verdict.copy_first.join(", "));
    }
}

/// Returns the place of a reason's evidence, if it is in a file.
fn describe_pointer(pointer: &EvidencePointer) -> Option<String> {
    let file = pointer.file.as_ref()?;
    let at = pointer
        .offset
        .map_or_default(|offset| format!(" at {offset}"));
    let positions = match pointer.positions.as_slice() {
        [] => String::new(),
        spans => format!(", positions {}", describe_spans(spans)),
    };
    Some(format!("{} in {file}{at}{positions}", pointer.code))
}
