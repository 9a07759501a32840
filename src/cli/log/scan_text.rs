//! Prints the result of `log scan` for a terminal.

use std::cmp::Reverse;

use super::{
    inspect_text::wrapped,
    scan::{HostLog, Led, Report},
};
use crate::{
    cli::page::{Page, Side},
    exit::Exit,
};
use logs::logscan::{CURRENT, Clock, Diagnosis, End, Health, KnownLine, Sample, parse, timed};
use text::{clean, cut, words};

/// Log lines to show for each conclusion.
const EVIDENCE_SHOWN: usize = 3;
/// Longest log line to show. It is wrapped.
const EVIDENCE_COLUMNS: usize = 200;
/// Newest leaderships to show without `--all`.
const LEADERSHIPS_SHOWN: usize = 12;

/// Returns the whole text. `unmatched` are kinds in the user's own patterns that match no line.
pub(super) fn page(report: &Report, unmatched: &[&str], all: bool) -> String {
    let mut page = Page::default();
    page.words("", &headline(report));
    for failure in &report.not_read {
        page.words("not read  ", &format!("{}: {}", failure.place, failure.why));
    }
    if !unmatched.is_empty() {
        page.words(
            "",
            &format!("No line matches your own kinds {}.", unmatched.join(", ")),
        );
    }
    if !report.across.is_empty() {
        page.blank();
    }
    for conclusion in &report.across {
        diagnosis(&mut page, conclusion, true);
    }
    leaderships(
        &mut page,
        &report.leaderships,
        if all { usize::MAX } else { LEADERSHIPS_SHOWN },
    );
    for (name, log) in &report.hosts {
        page.blank();
        host(&mut page, name, log, all);
    }
    page.text().to_owned()
}

/// Returns the meaning of the exit code in one line.
fn headline(report: &Report) -> String {
    let exit = report.exit();
    // Without lines in the chosen time, nothing is known.
    let logs = report.hosts.values();
    let silent: Vec<&HostLog> = logs
        .filter(|host| host.scan.matched == 0 && host.scan.outside_known)
        .collect();
    let last = silent.iter().filter_map(|host| host.scan.last_ms).max();
    if let Some(last) = last.filter(|_| exit == Exit::NotKnown) {
        let who = if silent.len() == report.hosts.len() {
            "No log"
        } else {
            "Not every log"
        };
        return format!(
            "{who} has lines in the chosen time. The last line is from {}.",
            words::moment(last)
        );
    }
    let text = match exit {
        Exit::Done => "These logs show no problem.",
        Exit::NotTheLog if !report.is_mesos_side() => {
            "The replicated log is healthy in these logs, but something else is wrong: see BAD."
        }
        Exit::NotTheLog => {
            "Leaders do not register with Mesos. The replicated log is healthy in these logs."
        }
        Exit::OneReplica => "Only one replica is damaged or behind. Do not change the others.",
        Exit::Reinitialize => "No replica is initialized.",
        Exit::Survivor => {
            "ONLY ONE REPLICA VOTES: back up its directory, and do not initialize any replica."
        }
        Exit::NotKnown if report.is_not_told() => {
            "UNKNOWN: these lines do not show whether anything is wrong."
        }
        Exit::NotKnown => "UNKNOWN: not every file is the log of a scheduler or a replica.",
        Exit::Unreadable => "The readable lines show no problem, but not everything could be read.",
        _ => "Something is wrong: see BAD.",
    };
    text.to_owned()
}

/// Adds a conclusion with its lines. With `with_file`, each line has its file.
fn diagnosis(page: &mut Page, conclusion: &Diagnosis, with_file: bool) {
    page.words(
        if conclusion.bad { "BAD   " } else { "note  " },
        &format!("{}: {}", conclusion.code, conclusion.message),
    );
    for sample in conclusion.evidence.iter().take(EVIDENCE_SHOWN) {
        let file = if with_file {
            format!("{}:", short(&sample.file))
        } else {
            "line ".to_owned()
        };
        page.words(
            "        ",
            &cut(&(file + &numbered(sample)), EVIDENCE_COLUMNS, '…'),
        );
    }
}

/// Formats a new line of a followed log, with its meaning.
pub(super) fn live(known: &KnownLine<'_>) -> String {
    let text = time_and_message(known.time_ms, &clean::line(known.bytes));
    wrapped(
        &format!("{:<8}", sign(known.pattern.health)),
        &cut(&text, EVIDENCE_COLUMNS, '…'),
    )
}

/// Returns the time and the message of a line, without the other prefixes, which are too long for 80 columns.
fn time_and_message(time_ms: Option<i64>, line: &str) -> String {
    // The clock does not matter, because the time is known already.
    let clock = Clock::default();
    let (_, text) = timed(line, &clock);
    let message = parse(&text, &clock).message;
    match time_ms {
        Some(ms) => format!("{} {message}", brief(ms)),
        None => message.to_owned(),
    }
}

/// Returns the number of a line, its time and its message.
fn numbered(sample: &Sample) -> String {
    format!(
        "{} {}",
        sample.line,
        time_and_message(sample.time_ms, &sample.text)
    )
}

/// Formats a time in UTC without the year.
fn brief(ms: i64) -> String {
    jiff::Timestamp::from_millisecond(ms)
        .map(|at| at.strftime("%m-%d %H:%M:%S").to_string())
        .unwrap_or_default()
}

/// Returns a file's name. If all logs have the same name, adds the directories.
fn short(file: &str) -> &str {
    let name = file.rsplit('/').next().unwrap_or(file);
    let parts = if name == CURRENT || name.starts_with('@') {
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

fn leaderships(page: &mut Page, all: &[Led], shown: usize) {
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
    page.words(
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
            election.started_ms.map_or_else(|| "?".to_owned(), brief),
            lasted.map_or_else(|| "-".to_owned(), words::duration),
            format!("{}, {registered}", election.end.map_or(no_end, reason)),
            leader.host.clone(),
        ]);
    }
    page.whole_table(&[Side::Left, Side::Right, Side::Left, Side::Left], &rows);
}

fn reason(end: End) -> &'static str {
    match end {
        End::Commit => "backup committed",
        End::Quit => "stopped by a user",
        End::RegistrationTimeout => "Mesos did not answer",
        End::LostLeadership => "lost in ZooKeeper",
        End::AutomaticFailover => "automatic failover",
        End::ContentCorrupt => "content corrupt",
        End::LogFailed => "log failed",
        End::MesosError => "Mesos refused",
        End::OutOfMemory => "out of memory",
        End::Exception => "exception",
        End::Shutdown => "shut down",
        End::Unexplained => "ended without a reason",
        End::Died => "crashed",
    }
}

fn host(page: &mut Page, name: &str, log: &HostLog, all: bool) {
    let scan = &log.scan;
    let grouped = words::grouped;
    let (sources, lines) = (
        words::count(log.sources.len() as u64, "source"),
        words::count(scan.lines, "line"),
    );
    page.words(
        "",
        &format!(
            "{name}: {sources}, {lines}, {} known",
            grouped(scan.matched)
        ),
    );
    if let (Some(first), Some(last)) = (scan.first_ms, scan.last_ms) {
        page.field(
            "time",
            &format!("{} to {}", words::moment(first), words::moment(last)),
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
                short(&first.file),
                numbered(first)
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
        let (file, offset) = (short(&most.file), grouped(most.offset));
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
        diagnosis(page, conclusion, log.sources.len() > 1);
    }
    // The user's own kinds are always shown.
    let mut kinds: Vec<_> = scan
        .counts
        .iter()
        .filter(|(_, kind)| all || kind.own || kind.health != Health::Normal)
        .collect();
    kinds.sort_by_key(|(_, kind)| Reverse(kind.health));
    let rows: Vec<Vec<String>> = kinds
        .into_iter()
        .map(|(name, kind)| {
            let last = kind.last_ms.map(brief).unwrap_or_default();
            vec![
                grouped(kind.count),
                sign(kind.health).to_owned(),
                name.clone(),
                last,
                kind.meaning.clone(),
            ]
        })
        .collect();
    page.whole_table(
        &[Side::Right, Side::Left, Side::Left, Side::Left, Side::Left],
        &rows,
    );
}

fn sign(health: Health) -> &'static str {
    match health {
        Health::Good => "good",
        Health::Normal => "normal",
        Health::Change => "change",
        Health::Warn => "warn",
        Health::Bad => "BAD",
    }
}
