//! `log scan`: reads the schedulers' log files: who led, why it ended, and signs of a damaged replicated log.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::PathBuf,
    sync::Arc,
    time::Duration,
};

use anyhow::Context as _;
use clap::Args;
use jiff::{Timestamp, civil::DateTime, tz::TimeZone};
use schemars::{JsonSchema, Schema, schema_for};
use serde::Serialize;

use super::{
    inspect_text::wrapped,
    log_files::{
        LocationsByHost, LogLocation, UnreadFile, follow, modified_ms, read_location,
        resolve_sources,
    },
    scan_text,
};
use driver::{
    exit::{Exit, bad_input},
    locate,
    output::{print, print_json},
};
use logs::logscan::{
    Diagnosis, HostLogSummary, INCONCLUSIVE, LeaderEnd, LeaderTerm, LineHealth, LogClock, LogScan,
    MatchedLine, PatternTable, Scanner, align_clocks, diagnose_cluster, is_open_error,
};
use text::{
    units::{duration, zone},
    words,
};

/// Largest file with patterns.
const PATTERNS_BYTES_MAX: u64 = 4 << 20;
const HOUR_MS: i64 = 3_600_000;

/// Exit codes from good to worst. The worst ones can lead to the loss of the last copy.
const EXITS_BY_SEVERITY: [Exit; 7] = [
    Exit::Done,
    Exit::Unhealthy,
    Exit::LogHealthy,
    Exit::QuorumIntact,
    Exit::BadReplica,
    Exit::Reinitialize,
    Exit::Survivor,
];

#[derive(Debug, Args)]
pub struct ScanArgs {
    /// Log files, plain or compressed, directories, or `-` for standard input. `HOST=FILE` names the host. Without it,
    /// the files of one rotated set belong to one host.
    #[arg(required_unless_present = "journal", value_name = "[HOST=]FILE")]
    files: Vec<String>,
    /// Read the systemd journal of this unit.
    #[arg(long, value_name = "UNIT")]
    journal: Vec<String>,
    /// The host of all files for which none is named.
    #[arg(long)]
    host: Option<String>,
    /// Only lines since this time: `2026-11-22T16:00:00Z`, `2026-11-22 16:00` (in `--zone`), or `2h` for two hours ago.
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// Only lines until this time.
    #[arg(long, value_name = "TIME")]
    until: Option<String>,
    /// The time zone of times that have none or an ambiguous one (`CST`), as `Europe/Berlin` or `+02:00`. Without it,
    /// this machine's.
    #[arg(long, allow_hyphen_values = true)]
    zone: Option<String>,
    /// A file with additional patterns, in the format of `assets/log-patterns.tsv`.
    #[arg(long, value_name = "FILE")]
    patterns: Option<PathBuf>,
    /// Show known lines as they are written, also across rotation, and the summary at the end.
    #[arg(long, short)]
    follow: bool,
    /// With --follow: stop after this time.
    #[arg(long = "for", value_name = "TIME", default_value = "1h", value_parser = duration::parse, requires = "follow")]
    lasts: Duration,
    /// With --follow: stop after this number of known lines.
    #[arg(long, value_name = "N", default_value_t = 100_000, requires = "follow")]
    lines: u64,
    /// Print JSON; `firstlight schema log-scan` prints its schema.
    #[arg(long)]
    json: bool,
    /// Print every kind of line and every leadership.
    #[arg(long, conflicts_with = "json")]
    all: bool,
}

/// The logs of one host.
#[derive(Serialize, JsonSchema)]
pub(super) struct HostLog {
    /// The files that were read, oldest first.
    pub sources: Vec<String>,
    /// Parts that were not read, with the reason, and what happened to a followed file.
    pub notes: Vec<String>,
    /// Whether a part was not read.
    pub incomplete: bool,
    /// The contents of the lines.
    #[serde(flatten)]
    pub scan: LogScan,
    /// The conclusions.
    pub diagnoses: Vec<Diagnosis>,
}

impl HostLog {
    fn new(scan: LogScan, sources: Vec<String>, notes: Vec<String>) -> Self {
        Self {
            diagnoses: scan.diagnoses(),
            sources,
            notes,
            incomplete: false,
            scan,
        }
    }

    /// Returns whether every line was read, and has a certain time.
    fn is_complete(&self) -> bool {
        let scan = &self.scan;
        // Without times, the last event is unknown.
        let is_timed = scan.matched == 0 || scan.last_ms.is_some();
        let is_zone_certain = scan.zone_word.as_ref().is_none_or(|zone| zone.settled);
        !self.incomplete && scan.unread == 0 && is_timed && is_zone_certain
    }
}

/// A leadership.
#[derive(Serialize, JsonSchema)]
pub(super) struct HostLeaderTerm {
    /// The leader.
    pub host: String,
    /// How long it lasted, in milliseconds; `null` if it has not ended, or if times are missing.
    pub lasted_ms: Option<i64>,
    /// When it began, and why it ended.
    #[serde(flatten)]
    pub election: LeaderTerm,
}

/// The output of `log scan --json`.
#[derive(Serialize, JsonSchema)]
pub(super) struct ScanReport {
    /// The logs of each host.
    pub hosts: BTreeMap<String, HostLog>,
    /// The leaderships on all hosts, in order.
    pub leaderships: Vec<HostLeaderTerm>,
    /// The conclusions from the logs of all hosts.
    pub across: Vec<Diagnosis>,
    /// Files that could not be read.
    pub not_read: Vec<UnreadFile>,
}

pub fn scan_schema() -> Schema {
    schema_for!(ScanReport)
}

impl ScanReport {
    fn new(mut hosts: BTreeMap<String, HostLog>, not_read: Vec<UnreadFile>) -> Self {
        let mut scans: BTreeMap<String, LogScan> = hosts
            .iter()
            .map(|(host, log)| (host.clone(), log.scan.clone()))
            .collect();
        let mut diagnoses = align_clocks(&mut scans);
        for (log, scan) in hosts.values_mut().zip(scans.values()) {
            if scan.clock_ahead_ms.is_some() {
                (log.diagnoses, log.scan) = (scan.diagnoses(), scan.clone());
            }
        }
        diagnoses.extend(diagnose_cluster(&scans));
        Self {
            across: diagnoses,
            leaderships: leaderships(&scans),
            hosts,
            not_read,
        }
    }

    /// Returns all conclusions, of each host and of all together.
    fn diagnoses(&self) -> impl Iterator<Item = &Diagnosis> {
        let of_hosts = self.hosts.values().flat_map(|host| &host.diagnoses);
        self.across.iter().chain(of_hosts)
    }

    /// Adds a note if the clock of a host is wrong, because `--since` and `--until` use that clock.
    fn add_clock_notes(&mut self) {
        for log in self.hosts.values_mut() {
            if log.scan.clock_ahead_ms.is_some() {
                log.notes
                    .push("--since and --until were compared with its own clock".to_owned());
            }
        }
    }

    /// Returns the exit code for the worst conclusion.
    pub fn exit(&self) -> Exit {
        // A line that only the user's own patterns know does not show a scheduler's log.
        let mut hosts = self.hosts.values().filter(|host| !host.scan.only_notes);
        let worst = self
            .diagnoses()
            .map(|diagnosis| self.exit_for(diagnosis))
            .max_by_key(|exit| EXITS_BY_SEVERITY.iter().position(|rank| rank == exit));
        match worst.unwrap_or(Exit::Done) {
            Exit::Done if hosts.clone().any(|host| host.scan.matched == 0) => Exit::Unknown,
            Exit::Done if !self.not_read.is_empty() || !hosts.all(HostLog::is_complete) => {
                Exit::Unreadable
            }
            Exit::Done if self.is_inconclusive() => Exit::Unknown,
            // Each of these says something about every replica, also about one whose log was not read.
            Exit::LogHealthy | Exit::QuorumIntact | Exit::Reinitialize
                if !self.not_read.is_empty() =>
            {
                Exit::Unreadable
            }
            worst => worst,
        }
    }

    pub fn shows_problem(&self) -> bool {
        self.diagnoses()
            .any(|diagnosis| diagnosis.bad && self.exit_for(diagnosis) != Exit::Done)
    }

    /// Returns whether the lines are missing that would prove a healthy log.
    pub fn is_inconclusive(&self) -> bool {
        self.has_cluster_diagnosis(INCONCLUSIVE) || self.has_cluster_diagnosis("extract")
    }

    /// Returns whether the logs of all hosts together lead to this conclusion.
    fn has_cluster_diagnosis(&self, code: &str) -> bool {
        self.across.iter().any(|diagnosis| diagnosis.code == code)
    }

    /// Returns whether the only problem is that leaders do not register with Mesos.
    pub fn is_mesos_side(&self) -> bool {
        self.diagnoses()
            .filter(|diagnosis| diagnosis.bad)
            .all(|diagnosis| ["mesos-side", "not-registering"].contains(&diagnosis.code.as_str()))
    }

    /// Returns the exit code for one conclusion.
    fn exit_for(&self, diagnosis: &Diagnosis) -> Exit {
        // Messages of one replica about itself mean only that one, unless two have them.
        let is_one_replica =
            self.has_cluster_diagnosis("one-damaged") != self.has_cluster_diagnosis("one-behind");
        match diagnosis.code.as_str() {
            "survivor" => Exit::Survivor,
            "all-uninitialized" => Exit::Reinitialize,
            "one-damaged" | "one-behind" => Exit::QuorumIntact,
            "replica-stuck" | "replica-not-voting" | "others-not-voting" | "directory-damaged"
                if is_one_replica =>
            {
                Exit::QuorumIntact
            }
            "mesos-side" | "not-registering" | "loopback" if diagnosis.bad => Exit::LogHealthy,
            code if diagnosis.bad && is_open_error(code) => Exit::LogHealthy,
            logs::logscan::START_FAILED if diagnosis.bad => Exit::Unhealthy,
            // Unread lines have their own exit code.
            "extract" => Exit::Done,
            _ if diagnosis.bad => Exit::BadReplica,
            _ => Exit::Done,
        }
    }
}

/// Returns the leaderships on all hosts, in order.
fn leaderships(scans: &BTreeMap<String, LogScan>) -> Vec<HostLeaderTerm> {
    let mut all = Vec::new();
    for (host, scan) in scans {
        all.extend(scan.elections.iter().map(|election| HostLeaderTerm {
            host: host.clone(),
            lasted_ms: election.lasted_ms(),
            election: election.clone(),
        }));
    }
    all.sort_by_key(|leader| leader.election.started_ms);
    let starts: Vec<(i64, String)> = all
        .iter()
        .filter_map(|leader| Some((leader.election.started_ms?, leader.host.clone())))
        .collect();
    // A crash leaves no time. It was before the scheduler's next start, and before the next leader.
    for leader in &mut all {
        let Some(start) = leader.election.started_ms else {
            continue;
        };
        if leader.election.end == Some(LeaderEnd::Died)
            && let Some((next, _)) = starts
                .iter()
                .find(|(at, host)| *at > start && *host != leader.host)
        {
            let lasted = next - start;
            leader.lasted_ms = Some(leader.lasted_ms.map_or(lasted, |ms| ms.min(lasted)));
        }
    }
    all
}

/// Reads all files, or follows one, and prints the conclusions.
pub(super) fn scan(args: &ScanArgs) -> anyhow::Result<Exit> {
    let zone = resolve_zone(args.zone.as_deref())?;
    let now = Timestamp::now();
    let from = parse_time_option(args.since.as_deref(), &zone, now)?;
    let to = parse_time_option(args.until.as_deref(), &zone, now)?;
    let table = load_patterns(args)?;
    let (found, mut not_read) =
        resolve_sources(&args.files, args.host.as_deref(), &args.journal).map_err(unreadable)?;
    let clock = LogClock {
        now_ms: now.as_millisecond(),
        zone,
    };
    let scanner = ScannerOptions {
        clock,
        table: &table,
        from,
        to,
        // With a named host, all lines are from that host.
        by_host: args.host.is_none() && !args.files.iter().any(|file| file.contains('=')),
    };
    let hosts = if args.follow {
        let mut all = found
            .iter()
            .map(|(host, sources)| (host, sources.places.as_slice()));
        let (Some((host, [LogLocation::File(path)])), None) = (all.next(), all.next()) else {
            return Err(Exit::Usage.error("--follow needs exactly one file"));
        };
        BTreeMap::from([(
            host.clone(),
            follow_file(args, path, scanner.new_scanner())?,
        )])
    } else {
        scan_hosts(&found, &scanner, args.zone.is_none(), &mut not_read)?
    };
    if let Some(first) = not_read.first().filter(|_| hosts.is_empty()) {
        return Err(unreadable(format!("{}: {}", first.place, first.why)));
    }
    let mut report = ScanReport::new(hosts, not_read);
    if args.follow {
        // A followed log is always incomplete.
        report.across.retain(|found| found.code != INCONCLUSIVE);
    }
    if from.or(to).is_some() {
        report.add_clock_notes();
    }
    if args.json {
        print_json(&report)?;
    } else {
        if args.follow {
            print("\n")?;
        }
        let found: BTreeSet<&String> = report
            .hosts
            .values()
            .flat_map(|host| host.scan.counts.keys())
            .collect();
        let mut unmatched: Vec<&str> = table
            .user_patterns()
            .iter()
            .filter(|own| !found.contains(&own.kind))
            .map(|own| own.kind.as_str())
            .collect();
        unmatched.dedup();
        print(&scan_text::page(&report, &unmatched, args.all))?;
    }
    Ok(report.exit())
}

/// The settings that the scanners of all hosts share.
struct ScannerOptions<'t> {
    clock: LogClock,
    table: &'t Arc<PatternTable>,
    from: Option<i64>,
    to: Option<i64>,
    by_host: bool,
}

impl ScannerOptions<'_> {
    fn new_scanner(&self) -> Scanner {
        let mut scanner = Scanner::with_patterns(self.clock.clone(), self.table.clone());
        scanner.set_period(self.from, self.to);
        if self.by_host {
            scanner.split_by_host();
        }
        scanner
    }
}

fn unreadable(why: String) -> anyhow::Error {
    Exit::Unreadable.error(why)
}

/// Reads the logs of all hosts. `guesses_zone` is true if the user named no time zone.
fn scan_hosts(
    by_host: &LocationsByHost,
    scanner: &ScannerOptions<'_>,
    guesses_zone: bool,
    not_read: &mut Vec<UnreadFile>,
) -> anyhow::Result<BTreeMap<String, HostLog>> {
    let mut hosts = BTreeMap::new();
    let mut periods = Vec::new();
    for (name, sources) in by_host {
        for (host, mut log) in
            scan_locations(&sources.places, scanner.new_scanner(), not_read).map_err(unreadable)?
        {
            if let (Some(set_name), Some(first_ms), Some(last_ms), Some(file)) = (
                &sources.set_name,
                log.scan.first_ms,
                log.scan.last_ms,
                log.sources.first(),
            ) {
                periods.push(LogPeriod {
                    set_name,
                    host: host.clone(),
                    file: file.clone(),
                    first_ms,
                    last_ms,
                });
            }
            if let Some(zone) = &log.scan.zone_word
                && zone.settled
                && guesses_zone
            {
                log.notes.push(format!(
                    "{} was read as this machine's time zone, {}. If that is wrong, use --zone",
                    zone.word,
                    local_zone_name()
                ));
            }
            let host = host.unwrap_or_else(|| name.clone());
            let host = if hosts.contains_key(&host) {
                format!("{host} ({name})")
            } else {
                host
            };
            hosts.insert(host, log);
        }
    }
    check_hosts_are_distinct(&periods).map_err(unreadable)?;
    Ok(hosts)
}

/// The times of a log whose host the user did not name.
struct LogPeriod<'s> {
    /// The common name of its files.
    set_name: &'s str,
    /// The host that its lines name, if its files have several.
    host: Option<String>,
    /// Its oldest file.
    file: String,
    first_ms: i64,
    last_ms: i64,
}

/// Refuses logs with the same name that follow each other, as in a directory for each day or hour. One host could count
/// as several, each with an old status.
fn check_hosts_are_distinct(periods: &[LogPeriod<'_>]) -> Result<(), String> {
    for earlier in periods {
        for later in periods {
            let is_alike = earlier.set_name == later.set_name && earlier.host == later.host;
            let begins_in_later_hour = earlier.first_ms / HOUR_MS < later.first_ms / HOUR_MS;
            if !is_alike || !begins_in_later_hour || earlier.last_ms > later.first_ms {
                continue;
            }
            let advice = if earlier.host.is_some() {
                "Join the files with `cat`, and scan the result"
            } else {
                "Name the host of each directory or file, as HOST=DIR; a host can have several"
            };
            return Err(format!(
                "the log in {} ends before the one in {} begins, so it is unknown whether they belong to one host or to two. {advice}",
                earlier.file, later.file
            ));
        }
    }
    Ok(())
}

/// Reads the log files of several hosts for the verdict on their replicas.
pub(super) fn summarize_logs(
    logs: &[String],
    named_zone: Option<&str>,
) -> anyhow::Result<Vec<HostLogSummary>> {
    let clock = LogClock {
        zone: resolve_zone(named_zone)?,
        now_ms: Timestamp::now().as_millisecond(),
    };
    let (by_host, mut not_read) = resolve_sources(logs, None, &[]).map_err(unreadable)?;
    let scanner = ScannerOptions {
        clock,
        table: &PatternTable::built_in(),
        from: None,
        to: None,
        by_host: false,
    };
    let hosts = scan_hosts(&by_host, &scanner, false, &mut not_read)?;
    let mut scans = hosts
        .into_iter()
        .map(|(host, log)| (host, log.scan))
        .collect();
    for failure in not_read {
        tell!(
            "firstlight: could not read {}: {}",
            failure.place,
            failure.why
        );
    }
    align_clocks(&mut scans);
    Ok(scans.values().map(HostLogSummary::from_scan).collect())
}

fn location_name(place: &LogLocation) -> String {
    match place {
        LogLocation::File(path) => path.display().to_string(),
        LogLocation::Stdin => "-".to_owned(),
        LogLocation::Journal(unit) => format!("journal of {unit}"),
    }
}

/// Reads the logs in these places. If their lines name several hosts, returns one log for each.
fn scan_locations(
    places: &[LogLocation],
    mut scanner: Scanner,
    not_read: &mut Vec<UnreadFile>,
) -> Result<Vec<(Option<String>, HostLog)>, String> {
    let (mut notes, mut names) = (Vec::new(), Vec::new());
    for place in places {
        let name = location_name(place);
        scanner.begin_file(&name, place.file().and_then(modified_ms));
        match (read_location(place, &mut scanner), place) {
            (Ok(note), _) => notes.extend(note.map(|note| format!("{name}: {note}"))),
            // The other files are still useful.
            (Err(why), LogLocation::File(_)) => {
                not_read.push(UnreadFile { place: name, why });
                continue;
            }
            (Err(why), LogLocation::Stdin | LogLocation::Journal(_)) => return Err(why),
        }
        // A verdict without this file could be wrong.
        if let Some(why) = scanner.end_file() {
            return Err(format!("{name}: {why}"));
        }
        names.push(name);
    }
    if names.is_empty() {
        return Ok(Vec::new());
    }
    let logs = scanner.finish_per_host().into_iter().map(|(host, scan)| {
        let mut log = HostLog::new(scan, names.clone(), notes.clone());
        log.incomplete = !notes.is_empty();
        (host, log)
    });
    Ok(logs.collect())
}

fn follow_file(
    args: &ScanArgs,
    path: &std::path::Path,
    mut scanner: Scanner,
) -> anyhow::Result<HostLog> {
    let name = path.display().to_string();
    scanner.follow();
    scanner.begin_file(&name, None);
    let mut known = 0;
    let mut failed = None;
    let duration_text = words::std_duration(args.lasts);
    if !args.json {
        let text = format!(
            "Following {name} for {duration_text}, or until {} known lines.",
            args.lines
        );
        print(&wrapped("", &text))?;
    }
    let mut notes = follow(path, args.lasts, &mut |bytes| {
        let mut out = String::new();
        scanner.feed_with(bytes, &mut |line: MatchedLine<'_>| {
            known += 1;
            if line.pattern.health != LineHealth::Normal && !args.json {
                out.push_str(&scan_text::format_live_line(&line));
            }
        });
        failed = print(&out).err();
        failed.is_none() && known < args.lines
    })
    .with_context(|| format!("following {name}"))?;
    if let Some(error) = failed {
        return Err(error);
    }
    notes.push(if known < args.lines {
        format!("followed for {duration_text} (--for)")
    } else {
        format!("followed until {known} known lines (--lines)")
    });
    Ok(HostLog::new(scanner.finish(), vec![name], notes))
}

fn load_patterns(args: &ScanArgs) -> anyhow::Result<Arc<PatternTable>> {
    let Some(path) = &args.patterns else {
        return Ok(PatternTable::built_in());
    };
    let name = path.display();
    let metadata = fs::metadata(path).with_context(|| format!("reading {name}"))?;
    if !metadata.is_file() || metadata.len() > PATTERNS_BYTES_MAX {
        return Err(bad_input(format!(
            "{name} is not a file, or has more than {PATTERNS_BYTES_MAX} bytes"
        )));
    }
    let bytes = fs::read(path).with_context(|| format!("reading {name}"))?;
    let text = text::from_bytes(&bytes).map_err(|why| bad_input(format!("{name}: {why}")))?;
    PatternTable::with_user_patterns(&text).map_err(|error| bad_input(format!("{name}: {error}")))
}

fn resolve_zone(text: Option<&str>) -> anyhow::Result<TimeZone> {
    let Some(text) = text else {
        return Ok(locate::time_zone());
    };
    zone::parse(text).map_err(|why| Exit::Usage.error(why))
}

fn local_zone_name() -> String {
    let zone = locate::time_zone();
    match zone.iana_name() {
        Some(name) => name.to_owned(),
        None => zone.to_offset(Timestamp::now()).to_string(),
    }
}

/// Reads a time of the command line, as milliseconds since 1970.
fn parse_time_option(
    text: Option<&str>,
    zone: &TimeZone,
    now: Timestamp,
) -> anyhow::Result<Option<i64>> {
    let read = text.map(|text| parse_time(text, zone, now)).transpose();
    read.map_err(|why| Exit::Usage.error(why))
}

fn parse_time(text: &str, zone: &TimeZone, now: Timestamp) -> Result<i64, String> {
    if let Ok(at) = text.parse::<Timestamp>() {
        return Ok(at.as_millisecond());
    }
    if let Ok(ago) = duration::parse(text) {
        let ago = i64::try_from(ago.as_millis()).map_err(|error| format!("{text}: {error}"))?;
        return Ok(now.as_millisecond().saturating_sub(ago));
    }
    let wall = text
        .parse::<DateTime>()
        .or_else(|_| format!("{text}:00").parse::<DateTime>());
    let wall = wall.map_err(|_| {
        format!("{text:?} is not a time: write 2026-11-22T16:00:00Z, 2026-11-22 16:00 or 2h")
    })?;
    Ok(zone
        .to_timestamp(wall)
        .map_err(|error| format!("{text}: {error}"))?
        .as_millisecond())
}
