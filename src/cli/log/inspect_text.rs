//! Prints the result of `log inspect` for a terminal.

use super::inspect_report::{Directory, Judged, Report};
use crate::cli::page::{Page, Side};
use logs::replog::{
    Comparison, Finding, Lock, Restart, Severity, Surroundings,
    content::{Content, Replay},
    describe,
    verdict::{Pointer, one_line},
};
use text::{cut_front, words};

/// Findings to show per directory without `--all`.
const FINDINGS_SHOWN: usize = 8;
/// Columns of a directory's name in the comparison.
const NAME_WIDTH: usize = 26;

/// Describes how long ago a time was.
fn age(ms: i64) -> String {
    words::age(Some(
        jiff::Timestamp::now().as_millisecond().saturating_sub(ms),
    ))
}

/// Returns one paragraph, wrapped below its lead.
pub(super) fn wrapped(lead: &str, text: &str) -> String {
    let mut page = Page::default();
    page.words(lead, text);
    page.text().to_owned()
}

pub(super) fn page(report: &Report, all: bool) -> String {
    let mut page = Page::default();
    let shown = if all { usize::MAX } else { FINDINGS_SHOWN };
    if let Some(verdict) = &report.verdict {
        page.words("", &verdict.headline);
        add_reasons(&mut page, verdict);
    }
    for directory in &report.directories {
        page.blank();
        add_directory(&mut page, directory, shown);
    }
    if let Some(comparison) = &report.comparison {
        page.blank();
        comparison_table(&mut page, comparison);
    }
    page.blank();
    assumed(&mut page, report);
    page.text().to_owned()
}

fn assumed(page: &mut Page, report: &Report) {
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
    page.words("Assumed: ", &format!("{text}; {user}"));
}

fn headline(directory: &Directory) -> &'static str {
    if !directory.summary.exists {
        "NO LOG HERE"
    } else if directory.unread() {
        "NOT READABLE"
    } else if !directory.summary.mesos_view.certain {
        "UNKNOWN, because not everything could be read"
    } else if directory.only_hindered {
        "GOOD, but a replica cannot use it"
    } else if directory.summary.damage().is_some() {
        "DAMAGED, or a replica would lose data by opening it"
    } else if directory.sound() && directory.summary.has("wal-torn") {
        "GOOD, except for an incomplete last write"
    } else if directory.sound() {
        "GOOD"
    } else {
        "does not vote"
    }
}

fn add_directory(page: &mut Page, directory: &Directory, shown: usize) {
    let summary = &directory.summary;
    let view = &summary.mesos_view;
    page.words("", &summary.path);
    page.words(
        "",
        &format!("{}: {}", headline(directory), one_line(summary)),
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
                Some(count) => format!("{} ({})", words::grouped(count), describe(spans)),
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
                describe(&salvage.hidden_spans)
            ),
        );
    }
    if summary.exists && !directory.unread() {
        let content = match summary.content.replay {
            Replay::EmptyByLoss if !view.certain => {
                "parts of a snapshot; the rest is unknown".to_owned()
            }
            _ if !view.certain => format!(
                "{}; the unreadable rest is unknown",
                content(&summary.content)
            ),
            _ => content(&summary.content),
        };
        page.field("content", &content);
    }
    surroundings(page, summary.files, &directory.surroundings);
    for finding in summary.findings.iter().take(shown) {
        add_finding(page, finding);
    }
    let more = summary.findings.len().saturating_sub(shown);
    if more > 0 {
        page.line(&format!("  … {more} more findings; --all shows them"));
    }
    add_advice(page, directory);
}

fn add_finding(page: &mut Page, finding: &Finding) {
    let sign = match finding.severity {
        Severity::Damage => "✗",
        Severity::Warning => "!",
        Severity::Info => "·",
    };
    page.words(&format!("  {sign} "), &finding.in_words());
}

/// Adds what to do about a directory with a problem.
fn add_advice(page: &mut Page, directory: &Directory) {
    let summary = &directory.summary;
    let path = &summary.path;
    if let Some(advice) = how_to_read(directory) {
        page.words("  → ", advice);
    } else if directory.only_hindered {
        if let Some(user) = &directory.surroundings.expected_user
            && directory.foreign_owner()
        {
            page.words("  → ", "change its owner:");
            page.command(&["chown", "-R", user, path]);
        }
    } else if summary.damage().is_some() && summary.salvage.learned > 0 {
        // `cp` would copy a link, not its target.
        let real_path = std::fs::canonicalize(path)
            .map_or_else(|_| path.clone(), |path| path.display().to_string());
        page.words("  → ", "back it up before anything opens it:");
        page.command(&["cp", "-a", &real_path, &format!("{real_path}.copy")]);
    }
}

/// Returns what to do if a directory could not be read completely.
fn how_to_read(directory: &Directory) -> Option<&'static str> {
    let summary = &directory.summary;
    Some(if !summary.exists {
        "check the path (-native_log_file_path) and the host"
    } else if directory.unread() {
        "name the directory itself, and run as the scheduler's user or with sudo"
    } else if summary.has("directory-changing") {
        "a replica keeps writing to it: try again, or stop its scheduler first"
    } else if !summary.mesos_view.certain {
        "run as the scheduler's user or with sudo"
    } else {
        return None;
    })
}

fn content(content: &Content) -> String {
    let since = match content.transactions_since_snapshot {
        0 => "nothing since".to_owned(),
        count => format!("{} since", words::count(count, "transaction")),
    };
    match (content.replay, content.snapshots.last()) {
        (Replay::Blank, _) => "no data of Aurora".to_owned(),
        (Replay::NoopsOnly, _) => format!("only {}", words::count(content.noops, "noop")),
        (Replay::FromSnapshot, Some(snapshot)) => {
            let taken = match snapshot.timestamp_ms {
                Some(ms) => format!("of {} ({} ago)", words::moment(ms), age(ms)),
                None => "of an unknown time".to_owned(),
            };
            format!(
                "a snapshot {taken}, {}, {since}",
                words::count(snapshot.tasks, "task")
            )
        }
        (Replay::FromSnapshot, None) => "a snapshot".to_owned(),
        (Replay::TransactionsOnly, _) => format!(
            "no snapshot, {}",
            words::count(content.transactions, "transaction")
        ),
        (Replay::EmptyByLoss, _) => {
            "a scheduler would start EMPTY, because the only snapshot is incomplete".to_owned()
        }
        (Replay::Fatal, _) => match content.fatal_at {
            Some(position) => format!("every scheduler crashes on it at position {position}"),
            None => "every scheduler crashes on it".to_owned(),
        },
    }
}

fn surroundings(page: &mut Page, files: u64, info: &Surroundings) {
    let Some(directory) = &info.directory else {
        return;
    };
    let written = info
        .newest_write
        .as_ref()
        .map(|(name, ms)| format!("; {name} written {} ago", age(*ms)));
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
        Lock::Held {
            pid: Some(pid),
            program: Some(name),
        } => format!("in use by process {pid} ({name})"),
        Lock::Held { pid: Some(pid), .. } => format!("in use by process {pid}"),
        Lock::Held { .. } => "in use by a process that cannot be seen from here".to_owned(),
        Lock::Free => "not in use".to_owned(),
        Lock::NoFile => "no such file".to_owned(),
        Lock::NotLooked => "not checked".to_owned(),
        Lock::Unknown { why } => format!("unknown: {why}"),
    };
    page.field("LOCK", &lock);
}

fn comparison_table(page: &mut Page, comparison: &Comparison) {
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
            cut_front(&member.name, NAME_WIDTH, '…'),
            status,
            begin,
            end,
            member.only_here_count.to_string(),
            restart(member.restart).to_owned(),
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
            Side::Left,
            Side::Left,
            Side::Right,
            Side::Right,
            Side::Right,
            Side::Left,
        ],
        &table,
    );
    for finding in &comparison.findings {
        add_finding(page, finding);
    }
}

fn restart(restart: Restart) -> &'static str {
    match restart {
        Restart::Votes => "votes",
        Restart::CatchesUp => "copies",
        Restart::InitializesItself => "initializes itself",
        Restart::WaitsForInitialize => "waits forever",
        Restart::StuckForEver => "hangs forever",
        Restart::DoesNotStart => "does not start",
        Restart::Unknown => "unknown",
    }
}

fn add_reasons(page: &mut Page, verdict: &Judged) {
    for reason in &verdict.reasons {
        let places: Vec<String> = reason.evidence.iter().filter_map(place).collect();
        let places = if places.is_empty() {
            String::new()
        } else {
            format!(" [{}]", places.join("; "))
        };
        page.words("  - ", &format!("{}{places}", reason.text));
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
            answer.answered.word(),
            answer.evidence.word(),
            answer.says
        );
        page.words("  ? ", &text);
    }
    for missing in &verdict.missing {
        page.words("  … unknown: ", missing);
    }
    if !verdict.copy_first.is_empty() {
        page.words("  → back up first: ", &verdict.copy_first.join(", "));
    }
}

/// Returns the place of a reason's evidence, if it is in a file.
fn place(pointer: &Pointer) -> Option<String> {
    let file = pointer.file.as_ref()?;
    let at = pointer
        .offset
        .map(|offset| format!(" at {offset}"))
        .unwrap_or_default();
    let positions = match pointer.positions.as_slice() {
        [] => String::new(),
        spans => format!(", positions {}", describe(spans)),
    };
    Some(format!("{} in {file}{at}{positions}", pointer.code))
}
