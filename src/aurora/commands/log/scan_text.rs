//! Prints the result of `log scan` for a terminal.

use std::cmp::Reverse;

use super::{
    inspect_text::wrapped,
    scan::{HostLeaderTerm, HostLog, ScanReport},
};
use driver::{
    exit::Exit,
    page::{ColumnAlign, TextPage},
};
use logs::logscan::{
    Diagnosis, KnownVoters, LeaderEnd, LineHealth, LogClock, MatchedLine, SVLOGD_CURRENT,
    SampleLine, parse, unwrap_line,
};
use text::{clean, truncate, words};

/// Log lines to show for each conclusion.
const EVIDENCE_SHOWN: usize = 3;
/// Longest log line to show. It is wrapped.
const EVIDENCE_COLUMNS: usize = 200;
/// Newest leaderships to show without `--all`.
const LEADERSHIPS_SHOWN: usize = 12;

/// Returns the whole text. `unmatched` are kinds in the user's own patterns that match no line.
pub(super) fn page(report: &ScanReport, unmatched: &[&str], all: bool) -> String {
    let mut page = TextPage::default();
    page.hanging("", &headline(report));
    for failure in &report.not_read {
        page.hanging("not read  ", &format!("{}: {}", failure.place, failure.why));
    }
    if !unmatched.is_empty() {
        page.hanging(
            "",
            &format!("No line matches your own kinds {}.", unmatched.join(", ")),
        );
    }
    if !report.across.is_empty() {
        page.blank();
    }
    for conclusion in &report.across {
        add_diagnosis(&mut page, conclusion, true);
    }
    add_leaderships(
        &mut page,
        &report.leaderships,
        if all { usize::MAX } else { LEADERSHIPS_SHOWN },
    );
    for (name, log) in &report.hosts {
        page.blank();
        add_host(&mut page, name, log, all);
    }
    page.text().to_owned()
}

/// Returns the meaning of the exit code in one line.
fn headline(report: &ScanReport) -> String {
    let exit = report.exit();
    // Without lines in the chosen time, nothing is known.
    let logs = report.hosts.values();
    let silent: Vec<&HostLog> = logs
        .filter(|host| host.scan.matched == 0 && host.scan.outside_known)
        .collect();
    let last = silent.iter().filter_map(|host| host.scan.last_ms).max();
    if let Some(last) = last.filter(|_| exit == Exit::Unknown) {
        let who = if silent.len() == report.hosts.len() {
            "No log"
        } else {
            "Not every log"
        };
        return format!(
            "{who} has lines in the chosen time. The last line is from {}.",
            words::utc_time(last)
        );
    }
    let text = match exit {
        Exit::Done => "These logs show no problem.",
        Exit::LogHealthy if !report.is_mesos_side() => {
            "The replicated log is healthy in these logs, but something else is wrong: see BAD."
        }
        Exit::LogHealthy => {
            "Leaders do not register with Mesos. The replicated log is healthy in these logs."
        }
        Exit::Unhealthy => {
            "A scheduler does not start: see BAD. That alone is no reason for a restore."
        }
        Exit::QuorumIntact => "Only one replica is damaged or behind. Do not change the others.",
        Exit::Reinitialize => "No replica is initialized.",
        Exit::Survivor => match report.across.iter().find_map(|diagnosis| diagnosis.voters) {
            Some(KnownVoters::OnlyOne) => {
                "ONLY ONE REPLICA VOTES: back up its directory, and do not initialize any replica."
            }
            Some(KnownVoters::AtLeastOne) => {
                "ONLY ONE REPLICA IS KNOWN TO VOTE: back up its directory, and do not initialize any replica."
            }
            Some(KnownVoters::Nobody) | None => {
                "NO REPLICA IN THESE LOGS IS KNOWN TO VOTE: back up every log directory, and do not initialize any replica."
            }
        },
        Exit::Unknown if report.is_inconclusive() => {
            "UNKNOWN: these lines do not show whether anything is wrong."
        }
        Exit::Unknown => "UNKNOWN: not every file is the log of a scheduler or a replica.",
        Exit::Unreadable if report.shows_problem() => {
            "Something is wrong: see BAD. There is no verdict until every file can be read: correct the file below, or leave it out."
        }
        Exit::Unreadable => "The readable lines show no problem, but not everything could be read.",
        _ => "Something is wrong: see BAD.",
    };
    text.to_owned()
}

/// Adds a conclusion with its lines. With `with_file`, each line has its file.
fn add_diagnosis(page: &mut TextPage, conclusion: &Diagnosis, with_file: bool) {
    page.hanging(
        if conclusion.bad { "BAD   " } else { "note  " },
        &format!("{}: {}", conclusion.code, conclusion.message),
    );
    for sample in conclusion.evidence.iter().take(EVIDENCE_SHOWN) {
        let file = if with_file {
            format!("{}:", short_file_name(&sample.file))
        } else {
            "line ".to_owned()
        };
        page.hanging(
            "        ",
            &truncate(&(file + &format_sample(sample)), EVIDENCE_COLUMNS, '…'),
        );
    }
}

/// Formats a new line of a followed log, with its meaning.
pub(super) fn format_live_line(known: &MatchedLine<'_>) -> String {
    let text = time_and_message(known.time_ms, &clean::line(known.bytes).to_string());
    wrapped(
        &format!("{:<8}", health_label(known.pattern.health)),
        &truncate(&text, EVIDENCE_COLUMNS, '…'),
    )
}

/// Returns the time and the message of a line, without the other prefixes, which are too long for 80 columns.
fn time_and_message(time_ms: Option<i64>, line: &str) -> String {
    // The clock does not matter, because the time is known already.
    let clock = LogClock::default();
    let (_, text) = unwrap_line(line, &clock);
    let message = parse(&text, &clock).message;
    match time_ms {
        Some(ms) => format!("{} {message}", format_time(ms)),
        None => message.to_owned(),
    }
}

/// Returns the number of a line, its time and its message.
fn format_sample(sample: &SampleLine) -> String {
    format!(
        "{} {}",
        sample.line,
        time_and_message(sample.time_ms, &sample.text)
    )
}

/// Formats a time in UTC without the year.
fn format_time(ms: i64) -> String {
    jiff::Timestamp::from_millisecond(ms)
        .map_or_default(|at| at.strftime("%m-%d %H:%M:%S").to_string())
}

/// Returns a file's name. If all logs have the same name, adds the directories.
fn short_file_name(file: &str) -> &str {
    let name = file.rsplit('/').next().unwrap_or(file);
    let parts = if name == SVLOGD_CURRENT || name.starts_with('@') {
        3
    } else {
        1
    };
    let from = file
        .rmatch_indices('/')
        .nth(parts - 1)
        .map_or(0, |(at, _)| at + 1);
    file.get(from..).unwrap_or(name)
}

fn add_leaderships(page: &mut TextPage, all: &[HostLeaderTerm], shown: usize) {
    if all.is_empty() {
        return;
    }
    page.blank();
    let hidden = all.len().saturating_sub(shown);
    let more = if hidden > 0 {
        format!(" (the newest {shown}; --all shows them)")
    } else {
        String::new()
    };
    page.hanging(
        "",
        &format!(
            "{}, times in UTC{more}",
            words::count(all.len() as u64, "leadership")
        ),
    );
    let newest = all
        .iter()
        .filter_map(|leader| leader.election.started_ms)
        .max();
    let mut rows = Vec::new();
    for leader in all.iter().skip(hidden) {
        let election = &leader.election;
        // Only the newest one may still be leading.
        let no_end = if election.started_ms < newest {
            "end unknown"
        } else {
            "not ended"
        };
        let lasted = leader.lasted_ms.and_then(|ms| u64::try_from(ms).ok());
        let registered = if election.registered {
            "registered"
        } else {
            "not registered"
        };
        rows.push(vec![
            election
                .started_ms
                .map_or_else(|| "?".to_owned(), format_time),
            lasted.map_or_else(|| "-".to_owned(), words::duration),
            format!(
                "{}, {registered}",
                election.end.map_or(no_end, describe_end)
            ),
            leader.host.clone(),
        ]);
    }
    page.wrapped_table(
        &[
            ColumnAlign::Left,
            ColumnAlign::Right,
            ColumnAlign::Left,
            ColumnAlign::Left,
        ],
        &rows,
    );
}

fn describe_end(end: LeaderEnd) -> &'static str {
    match end {
        LeaderEnd::Commit => "backup committed",
        LeaderEnd::Quit => "stopped by a user",
        LeaderEnd::RegistrationTimeout => "Mesos did not answer",
        LeaderEnd::LostLeadership => "lost in ZooKeeper",
        LeaderEnd::AutomaticFailover => "automatic failover",
        LeaderEnd::ContentCorrupt => "content corrupt",
        LeaderEnd::LogFailed => "log failed",
        LeaderEnd::MesosError => "Mesos refused",
        LeaderEnd::OutOfMemory => "out of memory",
        LeaderEnd::Exception => "exception",
        LeaderEnd::Shutdown => "shut down",
        LeaderEnd::Unexplained => "ended without a reason",
        LeaderEnd::Died => "crashed",
    }
}

fn add_host(page: &mut TextPage, name: &str, log: &HostLog, all: bool) {
    let scan = &log.scan;
    let grouped = words::grouped;
    let (sources, lines) = (
        words::count(log.sources.len() as u64, "source"),
        words::count(scan.lines, "line"),
    );
    page.hanging(
        "",
        &format!(
            "{name}: {sources}, {lines}, {} known",
            grouped(scan.matched)
        ),
    );
    if let (Some(first), Some(last)) = (scan.first_ms, scan.last_ms) {
        page.field(
            "time",
            &format!("{} to {}", words::utc_time(first), words::utc_time(last)),
        );
    }
    if scan.outside > 0 {
        page.field(
            "skipped",
            &format!(
                "{} outside the chosen time",
                words::count(scan.outside, "line")
            ),
        );
    } else if scan.lines == 0 {
        page.field("unknown", "it is empty");
    } else if scan.matched == 0 {
        page.field("unknown", "no known line of a scheduler or a replica");
    }
    if let Some(first) = &scan.unread_first {
        let unread = words::count(scan.unread, "line");
        let what = "in an unknown format, or shortened by the export; the first one";
        page.field(
            "not read",
            &format!(
                "{unread} {what}: {}:{}",
                short_file_name(&first.file),
                format_sample(first)
            ),
        );
    }
    if let Some(status) = &scan.last_status {
        let again = match scan.last_status_repeats {
            ..=1 => String::new(),
            times => format!(", {} times in a row", grouped(times)),
        };
        page.field("replica", &format!("last status {status}{again}"));
    }
    if let Some(positions) = &scan.last_positions {
        let text = positions
            .text
            .trim_start_matches("Replica recovered with log positions ");
        page.field("positions", &text.replace(" 1 holes", " 1 hole"));
    }
    if let Some(most) = &scan.zeros_most {
        let is_only_run = most.bytes == scan.zeros;
        let most_of = if is_only_run {
            String::new()
        } else {
            format!(", {} of them", words::bytes(most.bytes))
        };
        let (file, offset) = (short_file_name(&most.file), grouped(most.offset));
        let lost = "lines were lost in a crash, or the file was truncated while it was written";
        page.field(
            "zeros",
            &format!(
                "{}{most_of} from byte {offset} of {file} on: {lost}",
                words::bytes(scan.zeros)
            ),
        );
    }
    for note in &log.notes {
        page.field("note", note);
    }
    for conclusion in &log.diagnoses {
        add_diagnosis(page, conclusion, log.sources.len() > 1);
    }
    // The user's own kinds are always shown.
    let mut kinds: Vec<_> = scan
        .counts
        .iter()
        .filter(|(_, kind)| all || kind.own || kind.health != LineHealth::Normal)
        .collect();
    kinds.sort_by_key(|(_, kind)| Reverse(kind.health));
    let rows: Vec<Vec<String>> = kinds
        .into_iter()
        .map(|(name, kind)| {
            let last = kind.last_ms.map_or_default(format_time);
            vec![
                grouped(kind.count),
                health_label(kind.health).to_owned(),
                name.clone(),
                last,
                kind.meaning.clone(),
            ]
        })
        .collect();
    page.wrapped_table(
        &[
            ColumnAlign::Right,
            ColumnAlign::Left,
            ColumnAlign::Left,
            ColumnAlign::Left,
            ColumnAlign::Left,
        ],
        &rows,
    );
}

fn health_label(health: LineHealth) -> &'static str {
    match health {
        LineHealth::Good => "good",
        LineHealth::Normal => "normal",
        LineHealth::Change => "change",
        LineHealth::Warn => "warn",
        LineHealth::Bad => "BAD",
    }
}
