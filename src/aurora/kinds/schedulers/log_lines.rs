//! `log_lines`: counts the known kinds of lines in a log: a file with its rotated files, a directory, or a unit
//! of the journal.
//!
//! Outputs: `count`, `lines`, `counts`, `samples`, `elections`, `from_ms` (from when leadership is judged),
//! `bad_lines`, `start_error`, `diagnoses`, `page`.
//!
//! A time without a year belongs to the year in which the file was last written, a time without a zone to the
//! zone of the host. The result says which parts were not read.

use std::time::Duration;

use crate::{
    outputs::{LineCounts, LogLinesOutputs},
    remote_check::{self, FileProbe},
    schedulers::log_source::{self, LogSources},
};
use actions::prelude::*;
use aurora::backups::words;
use hosts::Host;
use logs::logscan::{
    HostLogSummary, JavaDate, LineHealth, LogClock, LogScan, SNAPSHOT_APPLIED, SampleLine, Scanner,
    unwrap_line,
};
use runbook::kind::file_name;

fields! {
    /// Counts lines of a log.
    pub struct LogLines {
        /// The log on the host: a file (its rotated files are read, too, also compressed ones), a directory, or
        /// `journal:UNIT` for the systemd journal. The host's variable `timezone` applies to times without a zone, such as
        /// `Europe/Berlin` or `+02:00`. Without it, this machine's time zone applies.
        pub file: Text,
        /// Only lines that contain this text. Without it, all known patterns are counted.
        pub contains: Option<Text> = default,
        /// Only lines since this time (RFC 3339), such as the start of an earlier step.
        pub since: Option<Text> = default,
        /// The check fails if fewer lines match.
        pub at_least: Option<u64> = default,
        /// The check fails if more lines match.
        pub at_most: Option<u64> = default,
        /// The time (in milliseconds since 1970 UTC) that the newest line `Applying snapshot taken on …` must name. It is
        /// compared in whole seconds, in the scheduler's time zone.
        pub snapshot: Option<Text> = default,
    }
}

impl Spec for LogLines {
    fn outputs(&self) -> OutputType {
        OutputType::lenient::<LogLinesOutputs>()
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.file, ValueFormat::Log)]
    }

    fn describe(&self) -> String {
        if let Some(snapshot) = &self.snapshot {
            return format!(
                "the newest snapshot applied, as {} says, is that of {snapshot} ms",
                self.file
            );
        }
        let what = match &self.contains {
            Some(text) => format!("lines with \"{text}\""),
            None => "known lines".to_owned(),
        };
        let since = phrase(" since ", &self.since, "");
        let bounds = match (self.at_least, self.at_most) {
            (None, None) => String::new(),
            (Some(min), None) => format!(", at least {min}"),
            (None, Some(max)) => format!(", at most {max}"),
            (Some(min), Some(max)) => format!(", {min} to {max}"),
        };
        format!("count {what} of {}{since}{bounds}", self.file)
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        if let (Some(min), Some(max)) = (self.at_least, self.at_most)
            && min > max
        {
            checker.report(
                path,
                format!("`at_least` {min} is more than `at_most` {max}"),
                None,
            );
        }
        if let Some(since) = &self.since
            && !since.as_str().contains("{{")
            && since.as_str().parse::<jiff::Timestamp>().is_err()
        {
            let message = format!("`{since}` is not a time such as `2026-01-31T04:05:06Z`");
            checker.report(&path.key("since"), message, None);
        }
    }
}

/// Maximum length of a line that is kept until its end arrives.
const LINE_BYTES_MAX: usize = 64 * 1024;
/// Maximum number of examples per kind in outputs.
const SAMPLES_MAX: usize = 3;
/// Maximum number of elections in outputs.
const ELECTIONS_MAX: usize = 50;
/// Maximum number of kept lines that contain the text.
const MATCHES_MAX: usize = 20;
impl Probe for LogLines {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        Ok(remote_check::check(context, FileProbe::LogLines(self.clone())).await)
    }
}

/// Reads the log on the host of the context.
pub(crate) async fn check_on_host(context: &Context<'_>, check: &LogLines) -> CheckResult {
    let since_ms = match &check.since {
        Some(text) => {
            let time = text.0.parse::<jiff::Timestamp>();
            let time = time.map_err(|error| format!("{:?} is not a time: {error}", text.0))?;
            Some(time.as_millisecond())
        }
        None => None,
    };
    let clock = current_clock(log_source::host_zone(
        &context.env.inventory,
        context.host_name,
    )?);
    let LogSources { sources, mut notes } =
        log_source::find_sources(&*context.host, check.file.as_str()).await?;
    if check.contains.is_none() && check.snapshot.is_none() {
        let mut scanner = Scanner::new(clock);
        scanner.set_period(since_ms, None);
        for source in &sources {
            scanner.begin_file(&source.name(), source.written_ms());
            notes.extend(
                log_source::read(context, source, since_ms, &mut |bytes| scanner.feed(bytes))
                    .await?,
            );
            if let Some(why) = scanner.end_file() {
                return Err(format!("{}: {why}", source.name()));
            }
        }
        return Ok(scan_report(check, &scanner.finish(), since_ms, &notes));
    }
    let contains = check.contains.as_ref().map(|text| text.0.clone());
    let mut finder = LineFinder {
        clock,
        contains,
        since_ms,
        time_ms: None,
        partial_line: Vec::new(),
        lines: 0,
        matched: 0,
        matches: Vec::new(),
        snapshot: None,
    };
    for source in &sources {
        notes.extend(
            log_source::read(context, source, since_ms, &mut |bytes| finder.feed(bytes)).await?,
        );
        finder.flush();
    }
    match &check.snapshot {
        Some(expected) => check_snapshot(expected.as_str(), finder.snapshot.as_deref()),
        None => Ok(search_report(check, finder, &notes)),
    }
}

fn current_clock(zone: jiff::tz::TimeZone) -> LogClock {
    LogClock {
        now_ms: jiff::Timestamp::now().as_millisecond(),
        zone,
    }
}

/// Scans the end of a log.
pub(crate) async fn scan_tail(
    host: &dyn Host,
    log_name: &str,
    zone: jiff::tz::TimeZone,
    bytes: u64,
    timeout: Duration,
) -> Result<LogScan, String> {
    let tail = log_source::read_tail(host, log_name, bytes, timeout).await?;
    let mut scanner = Scanner::new(current_clock(zone));
    scanner.feed(&tail);
    Ok(scanner.finish())
}

/// Returns the error with which the scheduler ends at its start, if the end of its log shows one.
pub async fn start_error(host: &dyn Host, log_name: &str, timeout: Duration) -> Option<String> {
    let scan = scan_tail(host, log_name, jiff::tz::TimeZone::UTC, 256 << 10, timeout).await;
    scan.ok()?.start_error
}

/// Searches for a text and for the last applied snapshot.
struct LineFinder {
    clock: LogClock,
    contains: Option<String>,
    since_ms: Option<i64>,
    time_ms: Option<i64>,
    /// The beginning of an incomplete line.
    partial_line: Vec<u8>,
    lines: u64,
    matched: u64,
    matches: Vec<String>,
    /// The date of the last applied snapshot, as written in the log.
    snapshot: Option<String>,
}

impl LineFinder {
    fn feed(&mut self, bytes: &[u8]) {
        let mut rest = bytes;
        while let Some(end) = memchr::memchr(b'\n', rest) {
            let (line, after) = rest.split_at(end);
            if self.partial_line.is_empty() {
                self.process_line(line);
            } else {
                self.extend_partial_line(line);
                self.flush();
            }
            rest = after.get(1..).unwrap_or_default();
        }
        self.extend_partial_line(rest);
    }

    /// Keeps at most [`LINE_BYTES_MAX`] bytes: the beginning of a line is enough to recognize it.
    fn extend_partial_line(&mut self, bytes: &[u8]) {
        let space = LINE_BYTES_MAX.saturating_sub(self.partial_line.len());
        self.partial_line
            .extend_from_slice(bytes.get(..bytes.len().min(space)).unwrap_or_default());
    }

    /// Processes the incomplete line, if there is one.
    fn flush(&mut self) {
        if !self.partial_line.is_empty() {
            let line = std::mem::take(&mut self.partial_line);
            self.process_line(&line);
        }
    }

    fn process_line(&mut self, bytes: &[u8]) {
        let line = String::from_utf8_lossy(bytes);
        let (time_ms, text) = unwrap_line(&line, &self.clock);
        // A line without a time has the time of the line before it.
        self.time_ms = time_ms.or(self.time_ms);
        if self.since_ms.is_some() && self.time_ms < self.since_ms {
            return;
        }
        self.lines += 1;
        if let Some((_, date)) = text.split_once(SNAPSHOT_APPLIED) {
            self.snapshot = Some(date.trim().to_owned());
        }
        if self
            .contains
            .as_ref()
            .is_some_and(|needle| text.contains(needle.as_str()))
        {
            self.matched += 1;
            if self.matches.len() == MATCHES_MAX {
                self.matches.remove(0);
            }
            self.matches.push(text.to_string());
        }
    }
}

fn is_within_bounds(check: &LogLines, count: u64) -> bool {
    check.at_least.is_none_or(|min| count >= min) && check.at_most.is_none_or(|max| count <= max)
}

fn with_notes(message: String, notes: &[String]) -> String {
    if notes.is_empty() {
        message
    } else {
        format!("{message}; {}", notes.join("; "))
    }
}

/// Reports the number of known lines and what they mean.
fn scan_report(
    check: &LogLines,
    scan: &LogScan,
    since_ms: Option<i64>,
    notes: &[String],
) -> Report {
    let from_ms = since_ms.or(HostLogSummary::from_scan(scan).from_ms);
    let message = with_notes(describe_scan(scan), notes);
    let report =
        passes_if(is_within_bounds(check, scan.matched), message).with_details(detail_lines(scan));
    report.with_outputs(build_outputs(scan, from_ms).into())
}

/// Reports how many lines contain the text.
fn search_report(check: &LogLines, finder: LineFinder, notes: &[String]) -> Report {
    let needle = finder.contains.unwrap_or_default();
    let message = with_notes(
        format!(
            "{} of {} lines contain {needle:?}",
            finder.matched, finder.lines
        ),
        notes,
    );
    let outputs = LineCounts {
        count: finder.matched,
        lines: finder.lines,
    }
    .into();
    passes_if(is_within_bounds(check, finder.matched), message)
        .with_details(finder.matches)
        .with_outputs(outputs)
}

/// Compares the date of the last applied snapshot with the expected time.
fn check_snapshot(expected: &str, applied: Option<&str>) -> CheckResult {
    let at_ms = parse_number(expected, "a number of milliseconds")?;
    let at = jiff::Timestamp::from_millisecond(at_ms).map_err(error_text)?;
    let Some(date) = applied else {
        return Ok(Report::fails("no line shows that a snapshot was applied"));
    };
    let parsed = JavaDate::parse(date).ok_or_else(|| format!("{date:?} is not a date"))?;
    let is_expected = parsed.may_denote(at_ms);
    let relation = if is_expected {
        "which is"
    } else {
        "which is NOT"
    };
    Ok(passes_if(
        is_expected,
        format!("the newest snapshot that was applied is of {date}, {relation} {at}"),
    ))
}

fn describe_scan(scan: &LogScan) -> String {
    let elections = words::count(scan.elections.len() as u64, "time");
    let (lines, bad) = (words::count(scan.lines, "line"), scan.count_bad_lines());
    let status = phrase(", replica last ", &scan.last_status, "");
    format!(
        "{lines}, {} known: elected {elections}, {bad} bad{status}",
        scan.matched
    )
}

fn detail_lines(scan: &LogScan) -> Vec<String> {
    let diagnoses = scan.diagnoses().into_iter().map(|item| item.message);
    let counts = scan
        .counts
        .iter()
        .map(|(kind, item)| format!("{} {kind}: {}", item.count, item.meaning));
    diagnoses.chain(counts).collect()
}

fn last_items<T>(items: &[T], count: usize) -> &[T] {
    items.split_at(items.len().saturating_sub(count)).1
}

fn sample_line(sample: &SampleLine) -> String {
    let file = file_name(&sample.file);
    format!("  {file}:{} {}", sample.line, sample.text)
}

/// Returns what to read first: diagnoses with their lines, then the kinds of lines with the last examples.
fn page_lines(scan: &LogScan) -> Vec<String> {
    let mut lines = Vec::new();
    for diagnosis in scan.diagnoses() {
        let sign = if diagnosis.bad { "BAD" } else { "note" };
        lines.push(format!("{sign} {}: {}", diagnosis.code, diagnosis.message));
        lines.extend(diagnosis.evidence.iter().take(SAMPLES_MAX).map(sample_line));
    }
    let mut kinds: Vec<_> = scan
        .counts
        .iter()
        .filter(|(_, kind)| kind.health != LineHealth::Normal)
        .collect();
    kinds.sort_by_key(|(_, kind)| match kind.health {
        LineHealth::Bad => 0,
        LineHealth::Warn => 1,
        LineHealth::Change => 2,
        LineHealth::Good => 3,
        LineHealth::Normal => 4,
    });
    for (name, kind) in kinds {
        lines.push(format!("{} {name}: {}", kind.count, kind.meaning));
        lines.extend(
            last_items(&kind.samples, SAMPLES_MAX)
                .iter()
                .map(sample_line),
        );
    }
    if lines.is_empty() {
        lines.push(format!(
            "{}, none of them notable",
            words::count(scan.lines, "line")
        ));
    }
    lines
}

fn build_outputs(scan: &LogScan, from_ms: Option<i64>) -> LogLinesOutputs {
    let samples = scan
        .counts
        .iter()
        .map(|(kind, count)| {
            let lines = last_items(&count.samples, SAMPLES_MAX).iter();
            (
                kind.clone(),
                lines.map(|sample| sample.text.clone()).collect(),
            )
        })
        .collect();

    LogLinesOutputs {
        read: LineCounts {
            count: scan.matched,
            lines: scan.lines,
        },
        counts: HostLogSummary::from_scan(scan).counts,
        samples,
        elections: last_items(&scan.elections, ELECTIONS_MAX).to_vec(),
        from_ms,
        bad_lines: scan.count_bad_lines(),
        start_error: scan.start_error.clone(),
        diagnoses: serde_json::json!(scan.diagnoses()),
        page: page_lines(scan),
    }
}
