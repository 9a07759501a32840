//! `log_lines`: counts the known kinds of lines in a log: a file with its rotated files, a directory, or a unit
//! of the journal.
//!
//! Outputs: `count`, `lines`, `counts`, `samples`, `elections`, `from_ms` (from when leadership is judged),
//! `bad_lines`, `diagnoses`, `page`.
//!
//! A time without a year belongs to the year in which the file was last written, a time without a zone to the
//! zone of the host. The result says which parts were not read.

use std::time::Duration;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::log_source::{self, LogSource, LogSources};
use crate::{
    action::Probe,
    context::{Context, finding},
    remote_look::{self, FileProbe},
};
use aurora::backups::words;
use hosts::{Host, Precondition, clean};
use logs::logscan::{
    Clock, Health, HostLogSummary, JavaDate, SNAPSHOT_APPLIED, Sample, Scan, Scanner, timed,
};
use runbook::{
    checker::Checker,
    kind::{Change, Format, Spec},
    problem::DocPath,
    text::{Slot, Text},
};
use session::Report;

/// Counts lines of a log.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LogLines {
    /// The log on the host: a file (its rotated files are read, too, also compressed ones), a directory, or
    /// `journal:UNIT` for the systemd journal. The host's variable `timezone` applies to times without a zone, such as
    /// `Europe/Berlin` or `+02:00`. Without it, this machine's time zone applies.
    pub file: Text,
    /// Only lines that contain this text. Without it, all known patterns are counted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub contains: Option<Text>,
    /// Only lines since this time (RFC 3339), such as the start of an earlier step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<Text>,
    /// The check fails if fewer lines match.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_least: Option<u64>,
    /// The check fails if more lines match.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_most: Option<u64>,
    /// The time (in milliseconds since 1970 UTC) that the newest line `Applying snapshot taken on …` must name. It is
    /// compared in whole seconds, in the scheduler's time zone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot: Option<Text>,
}

impl Spec for LogLines {
    fn texts<'a>(&'a mut self, give: &mut dyn FnMut(Slot<'a>)) {
        give(Slot::Plain(&mut self.file));
        self.contains
            .iter_mut()
            .for_each(|text| give(Slot::Plain(text)));
        self.since
            .iter_mut()
            .chain(&mut self.snapshot)
            .for_each(|text| give(Slot::Plain(text)));
    }

    fn change(&self) -> Option<Change> {
        None
    }

    fn outputs(&self) -> Option<&'static [&'static str]> {
        None
    }

    fn formats<'a>(&'a self, give: &mut dyn FnMut(&'a Text, Format<'a>)) {
        give(&self.file, Format::Log);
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
        let since = self
            .since
            .as_ref()
            .map(|since| format!(" since {since}"))
            .unwrap_or_default();
        let bounds = match (self.at_least, self.at_most) {
            (None, None) => String::new(),
            (Some(least), None) => format!(", at least {least}"),
            (None, Some(most)) => format!(", at most {most}"),
            (Some(least), Some(most)) => format!(", {least} to {most}"),
        };
        format!("count {what} of {}{since}{bounds}", self.file)
    }

    fn check(&self, checker: &mut Checker<'_>, path: &DocPath) {
        if let (Some(least), Some(most)) = (self.at_least, self.at_most)
            && least > most
        {
            checker.report(
                path,
                format!("`at_least` {least} is more than `at_most` {most}"),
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
const SAMPLES: usize = 3;
/// Maximum number of elections in outputs.
const ELECTIONS: usize = 50;
/// Maximum number of kept lines that contain the text.
const MATCHES: usize = 20;
#[async_trait]
impl Probe for LogLines {
    async fn look(&self, context: &Context<'_>) -> Result<Report, String> {
        Ok(remote_look::look(context, FileProbe::LogLines(self.clone())).await)
    }

    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        Vec::new()
    }
}

/// Reads the log on the host of the context.
pub(crate) async fn look_here(context: &Context<'_>, lines: &LogLines) -> Result<Report, String> {
    let since_ms = match &lines.since {
        Some(text) => {
            let at: jiff::Timestamp = text
                .as_str()
                .parse()
                .map_err(|error| format!("{:?} is not a time: {error}", text.as_str()))?;
            Some(at.as_millisecond())
        }
        None => None,
    };
    let clock = clock(log_source::zone_of(&context.world.inventory, context.name)?);
    let LogSources { sources, mut notes } =
        log_source::sources(&*context.host, lines.file.as_str()).await?;
    if lines.contains.is_none() && lines.snapshot.is_none() {
        let mut scanner = Scanner::new(clock);
        scanner.within(since_ms, None);
        for place in &sources {
            let written = if let LogSource::File { written_ms, .. } = place {
                *written_ms
            } else {
                None
            };
            scanner.file(&place.name(), written);
            let note = log_source::read(context, place, since_ms, &mut |bytes| scanner.feed(bytes))
                .await?;
            notes.extend(note.map(|note| format!("{}: {note}", place.name())));
        }
        return Ok(counted(lines, &scanner.finish(), since_ms, &notes));
    }
    let contains = lines.contains.as_ref().map(|text| text.0.clone());
    let mut finder = Finder {
        clock,
        contains,
        since_ms,
        time_ms: None,
        carry: Vec::new(),
        lines: 0,
        matched: 0,
        matches: Vec::new(),
        snapshot: None,
    };
    for place in &sources {
        let note =
            log_source::read(context, place, since_ms, &mut |bytes| finder.feed(bytes)).await?;
        notes.extend(note.map(|note| format!("{}: {note}", place.name())));
        finder.flush();
    }
    match &lines.snapshot {
        Some(wanted) => snapshot(wanted.as_str(), finder.snapshot.as_deref()),
        None => Ok(contained(lines, finder, &notes)),
    }
}

fn clock(zone: jiff::tz::TimeZone) -> Clock {
    Clock {
        now_ms: jiff::Timestamp::now().as_millisecond(),
        zone,
    }
}

/// Scans the end of a log.
pub(super) async fn scan_end(
    host: &dyn Host,
    named: &str,
    zone: jiff::tz::TimeZone,
    bytes: u64,
    within: Duration,
) -> Result<Scan, String> {
    let tail = log_source::end(host, named, bytes, within).await?;
    let mut scanner = Scanner::new(clock(zone));
    scanner.feed(&tail);
    Ok(scanner.finish())
}

/// Searches for a text and for the last applied snapshot.
struct Finder {
    clock: Clock,
    contains: Option<String>,
    since_ms: Option<i64>,
    time_ms: Option<i64>,
    /// The beginning of an incomplete line.
    carry: Vec<u8>,
    lines: u64,
    matched: u64,
    matches: Vec<String>,
    /// The date of the last applied snapshot, as written in the log.
    snapshot: Option<String>,
}

impl Finder {
    fn feed(&mut self, bytes: &[u8]) {
        let mut rest = bytes;
        while let Some(end) = memchr::memchr(b'\n', rest) {
            let (line, after) = rest.split_at(end);
            if self.carry.is_empty() {
                self.line(line);
            } else {
                self.carry_on(line);
                self.flush();
            }
            rest = after.get(1..).unwrap_or_default();
        }
        self.carry_on(rest);
    }

    /// The beginning of a line is enough to recognize it.
    fn carry_on(&mut self, bytes: &[u8]) {
        let room = LINE_BYTES_MAX.saturating_sub(self.carry.len());
        self.carry
            .extend_from_slice(bytes.get(..bytes.len().min(room)).unwrap_or_default());
    }

    /// Ends a source.
    fn flush(&mut self) {
        if !self.carry.is_empty() {
            let line = std::mem::take(&mut self.carry);
            self.line(&line);
        }
    }

    fn line(&mut self, bytes: &[u8]) {
        let whole = String::from_utf8_lossy(bytes);
        let (time_ms, text) = timed(&whole, &self.clock);
        // A line without a time has the time of the line before it.
        self.time_ms = time_ms.or(self.time_ms);
        if self.since_ms.is_some() && self.time_ms < self.since_ms {
            return;
        }
        self.lines += 1;
        if let Some((_, date)) = text.split_once(SNAPSHOT_APPLIED) {
            self.snapshot = Some(clean::line(date.trim()));
        }
        if self
            .contains
            .as_ref()
            .is_some_and(|wanted| text.contains(wanted.as_str()))
        {
            self.matched += 1;
            if self.matches.len() == MATCHES {
                self.matches.remove(0);
            }
            self.matches.push(clean::line(&*text));
        }
    }
}

fn within(lines: &LogLines, count: u64) -> bool {
    lines.at_least.is_none_or(|least| count >= least)
        && lines.at_most.is_none_or(|most| count <= most)
}

fn with_notes(words: String, notes: &[String]) -> String {
    if notes.is_empty() {
        words
    } else {
        clean::line(format!("{words}; {}", notes.join("; ")))
    }
}

/// Reports the number of known lines and what they mean.
fn counted(lines: &LogLines, scan: &Scan, since_ms: Option<i64>, notes: &[String]) -> Report {
    let from_ms = since_ms.or(HostLogSummary::of(scan).from_ms);
    let words = with_notes(story(scan), notes);
    let report =
        Report::new(finding(within(lines, scan.matched)), words).with_details(details(scan));
    report.with_outputs(outputs(scan.matched, scan, from_ms))
}

/// Reports how many lines contain the text.
fn contained(lines: &LogLines, found: Finder, notes: &[String]) -> Report {
    let wanted = lines
        .contains
        .as_ref()
        .map(|text| text.0.clone())
        .unwrap_or_default();
    let words = with_notes(
        format!(
            "{} of {} lines contain {wanted:?}",
            found.matched, found.lines
        ),
        notes,
    );
    let outputs = json!({ "count": found.matched, "lines": found.lines });
    Report::new(finding(within(lines, found.matched)), words)
        .with_details(found.matches)
        .with_outputs(outputs)
}

/// Compares the date of the last applied snapshot with the expected time.
fn snapshot(wanted: &str, applied: Option<&str>) -> Result<Report, String> {
    let at_ms: i64 = wanted
        .trim()
        .parse()
        .map_err(|_| format!("{wanted:?} is not a number of milliseconds"))?;
    let at = jiff::Timestamp::from_millisecond(at_ms).map_err(|error| error.to_string())?;
    let Some(date) = applied else {
        return Ok(Report::fails("no line shows that a snapshot was applied"));
    };
    let read = JavaDate::parse(date).ok_or_else(|| format!("{date:?} is not a date"))?;
    let so = read.may_be(at_ms);
    let words = if so { "which is" } else { "which is NOT" };
    Ok(Report::new(
        finding(so),
        format!("the newest snapshot that was applied is of {date}, {words} {at}"),
    ))
}

fn story(scan: &Scan) -> String {
    let elections = words::count(scan.elections.len() as u64, "time");
    let (lines, bad) = (words::count(scan.lines, "line"), scan.bad_lines());
    let status = scan
        .last_status
        .as_ref()
        .map(|status| format!(", replica last {status}"))
        .unwrap_or_default();
    format!(
        "{lines}, {} known: elected {elections}, {bad} bad{status}",
        scan.matched
    )
}

fn details(scan: &Scan) -> Vec<String> {
    let mut lines: Vec<String> = scan
        .diagnoses()
        .into_iter()
        .map(|found| found.message)
        .collect();
    lines.extend(
        scan.counts
            .iter()
            .map(|(kind, found)| format!("{} {kind}: {}", found.count, found.meaning)),
    );
    lines.iter().map(clean::line).collect()
}

fn sample_line(sample: &Sample) -> String {
    let file = sample.file.rsplit('/').next().unwrap_or_default();
    format!("  {file}:{} {}", sample.line, sample.text)
}

/// Returns what to read first: diagnoses with their lines, then the kinds of lines with the last examples.
fn page(scan: &Scan) -> Vec<String> {
    let mut lines = Vec::new();
    for found in scan.diagnoses() {
        let sign = if found.bad { "BAD" } else { "note" };
        lines.push(format!("{sign} {}: {}", found.code, found.message));
        lines.extend(found.evidence.iter().take(SAMPLES).map(sample_line));
    }
    let mut kinds: Vec<_> = scan
        .counts
        .iter()
        .filter(|(_, kind)| kind.health != Health::Normal)
        .collect();
    kinds.sort_by_key(|(_, kind)| match kind.health {
        Health::Bad => 0,
        Health::Warn => 1,
        Health::Change => 2,
        Health::Good => 3,
        Health::Normal => 4,
    });
    for (name, kind) in kinds {
        lines.push(format!("{} {name}: {}", kind.count, kind.meaning));
        let from = kind.samples.len().saturating_sub(SAMPLES);
        lines.extend(kind.samples.iter().skip(from).map(sample_line));
    }
    if lines.is_empty() {
        lines.push(format!(
            "{}, none of them notable",
            words::count(scan.lines, "line")
        ));
    }
    lines.iter().map(clean::line).collect()
}

fn outputs(count: u64, scan: &Scan, from_ms: Option<i64>) -> Value {
    let samples: serde_json::Map<String, Value> = scan
        .counts
        .iter()
        .map(|(kind, found)| {
            let from = found.samples.len().saturating_sub(SAMPLES);
            let last = found
                .samples
                .iter()
                .skip(from)
                .map(|sample| clean::line(&sample.text));
            (kind.clone(), last.collect())
        })
        .collect();
    let from = scan.elections.len().saturating_sub(ELECTIONS);
    json!({
        "count": count,
        "lines": scan.lines,
        "counts": HostLogSummary::of(scan).counts,
        "samples": samples,
        "elections": scan.elections.get(from..).unwrap_or_default(),
        "from_ms": from_ms,
        "bad_lines": scan.bad_lines(),
        "diagnoses": scan.diagnoses(),
        "page": page(scan),
    })
}
