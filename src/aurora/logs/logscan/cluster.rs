//! Diagnoses that need the logs of several hosts.

use super::{
    evidence::{HostLogSummary, dominant_cause, elections_in_window, judge_leadership},
    java_date::JavaDate,
    loopback::loopback_diagnosis,
    patterns::LineHealth,
    summary::{
        Diagnosis, EndCause, HostScans, KnownVoters, LeaderEnd, LeaderTerm, LogScan, plural,
    },
};
use crate::replog::verdict::LeaderStability;
use text::words::duration;

/// The number of positions by which a replica may be behind at its start, as after an ordinary crash.
const LAG_MAX: u64 = 1000;
/// Replicas that started within this time can be compared by the positions with which they started. An earlier one had
/// fewer positions.
const START_WINDOW_MS: i64 = 10 * 60 * 1000;
/// Logs of hosts that run end within this time of each other, in milliseconds.
const END_GAP_MS_MAX: i64 = 12 * 3_600_000;
/// The largest number of samples for one diagnosis.
const SAMPLES_MAX: usize = 12;
/// The code of the diagnosis that explains why logs without a bad line do not prove that the cluster is healthy.
pub const INCONCLUSIVE: &str = "not-told";
/// Pieces of one log have so many lines each, and follow each other within this time, in milliseconds.
const PIECE_LINES_MIN: u64 = 100;
const PIECE_GAP_MS_MAX: i64 = 5_000;
/// A leader writes more often than this, in milliseconds.
const SILENT_MS: i64 = 30 * 60_000;
/// Ordinary lines that prove that a replica or a scheduler works.
const HEALTHY_KINDS: [&str; 13] = [
    "append",
    "backup-saving",
    "candidate-waiting",
    "coordinator-write",
    "learned-action",
    "learned-notice",
    "persisted-action",
    "recovered-positions",
    "snapshot-applied",
    "snapshot-complete",
    "storage-prepared",
    "truncate",
    "write-request",
];

/// Kinds of lines of which every running replica has written at least one.
const REPLICA_KINDS: [&str; 10] = [
    "coordinator-write",
    "learned-notice",
    "leveldb-timing",
    "persisted-action",
    "promised",
    "recover-request",
    "recovered-positions",
    "replica-status",
    "status-persisted",
    "write-request",
];

/// Returns the diagnoses of all hosts together. Each host has one scan.
pub fn diagnose_cluster(hosts: &HostScans) -> Vec<Diagnosis> {
    if hosts.values().any(|scan| scan.only_notes) {
        let known = hosts.iter().filter(|(_, scan)| !scan.only_notes);
        return diagnose_cluster(
            &known
                .map(|(host, scan)| (host.clone(), scan.clone()))
                .collect(),
        );
    }
    let pieces = pieces_of_one_log(hosts);
    let positions = lost_positions(hosts).filter(|_| pieces.is_none());
    let independent = [
        loopback_diagnosis(hosts),
        recent_leaders(hosts),
        state_went_back(hosts),
        positions,
        logs_that_end_early(hosts),
    ];
    // The last lines of each log show which replica votes, and which directory has opened since.
    let by_last_lines = match incomplete_logs(hosts).or(pieces) {
        Some(unclear) => [Some(unclear), None],
        None => [voting_replicas(hosts), damaged_directories(hosts)],
    };
    let mut diagnoses: Vec<Diagnosis> = by_last_lines
        .into_iter()
        .chain(independent)
        .flatten()
        .collect();
    if !diagnoses.iter().any(|diagnosis| diagnosis.bad) {
        diagnoses.extend(explain_uncertainty(hosts));
    }
    diagnoses
}

/// A leadership, with its host and the scan of that host.
type HostElection<'h> = (&'h String, &'h LogScan, &'h LeaderTerm);

fn leaders(hosts: &HostScans) -> impl Iterator<Item = HostElection<'_>> {
    hosts.iter().flat_map(|(host, scan)| {
        scan.elections
            .iter()
            .map(move |election| (host, scan, election))
    })
}

fn newest_leader(hosts: &HostScans) -> Option<HostElection<'_>> {
    let has_several = hosts_where(hosts, |scan| !scan.elections.is_empty()).len() > 1;
    leaders(hosts)
        .filter(|(.., election)| election.started_ms.is_some() || !has_several)
        .max_by_key(|(.., election)| election.started_ms)
}

/// Explains why these logs do not prove that the cluster is healthy, although they have no bad line.
fn explain_uncertainty(hosts: &HostScans) -> Option<Diagnosis> {
    // The reason why a scheduler does not start is more important.
    if hosts
        .values()
        .any(|scan| scan.blocked.is_some() || scan.start_error.is_some())
    {
        return None;
    }
    let (message, ended_at) = if let Some((message, leader)) = explain_leader(hosts) {
        (message, leader.ended_at.as_ref())
    } else if hosts.values().any(|scan| scan.matched > 0) && !hosts.values().any(shows_health) {
        let message = "these lines do not show whether a scheduler leads, or whether a replica votes and writes";
        (message.to_owned(), None)
    } else {
        return None;
    };
    let message = format!("{message}. Scan the complete logs, beginning before the trouble");
    Some(Diagnosis::new(INCONCLUSIVE, false, &message).with_samples(&[], ended_at))
}

/// Returns the newest leader, and why it is unknown what became of it.
fn explain_leader(hosts: &HostScans) -> Option<(String, &LeaderTerm)> {
    let (host, scan, leader) = newest_leader(hosts)?;
    let has_replica = hosts
        .values()
        .any(|scan| REPLICA_KINDS.iter().any(|kind| scan.has_kind(kind)));
    let early_ms = ended_early_by_ms(hosts, scan);
    let message = match leader.end {
        Some(LeaderEnd::Unexplained | LeaderEnd::Died) if !leader.registered => format!(
            "the newest leader, {host}, ended before it had registered, and this log does not say why"
        ),
        Some(LeaderEnd::Shutdown | LeaderEnd::Unexplained | LeaderEnd::Died)
            if scan.ordinary_only && !leader.was_signalled() =>
        {
            format!(
                "the newest leader, {host}, has ended, but this log has no warnings or errors, which would say why"
            )
        }
        Some(_) if !leader.registered && !has_replica => format!(
            "the newest leader, {host}, ended before it had registered, and nobody leads since. But the replicated log's own lines are missing: they may go to another file than Java's"
        ),
        None if early_ms > SILENT_MS => format!(
            "{host} led when its log ended, {} before the others. It is unknown who leads now",
            duration(early_ms.unsigned_abs())
        ),
        _ => return None,
    };
    Some((message, leader))
}

/// Returns whether a log shows that its scheduler or its replica works.
fn shows_health(scan: &LogScan) -> bool {
    // If no line shows who led, the last line of a process counts.
    let ended = if scan.elections.is_empty() {
        scan.last_time_of(&["dead", "run-exited"])
    } else {
        None
    };
    let good = scan.counts.values().any(|kind| {
        kind.health == LineHealth::Good && !kind.own && (ended.is_none() || kind.last_ms > ended)
    });
    good || scan.is_voting() || HEALTHY_KINDS.iter().any(|kind| scan.has_kind(kind))
}

/// Reports logs with too many missing lines.
fn incomplete_logs(hosts: &HostScans) -> Option<Diagnosis> {
    let names = hosts_where(hosts, LogScan::is_incomplete);
    let message = format!(
        "too much of the log of {} is missing or cannot be read, so it is unknown which replica votes and which is damaged. Scan the complete logs",
        names.join(", ")
    );
    (!names.is_empty()).then(|| Diagnosis::new("extract", true, &message))
}

/// Recognises pieces of one log: long logs that each begin a moment after another one ends. Their last lines are not of
/// the same time.
fn pieces_of_one_log(hosts: &HostScans) -> Option<Diagnosis> {
    let mut spans: Vec<(i64, i64, &String)> = hosts
        .iter()
        .filter_map(|(host, scan)| Some((scan.first_ms?, scan.last_ms?, host)))
        .collect();
    spans.sort();
    let are_long = hosts.values().all(|scan| scan.lines >= PIECE_LINES_MIN);
    let follow_each_other = spans
        .array_windows()
        .all(|[previous, next]| (0..=PIECE_GAP_MS_MAX).contains(&(next.0 - previous.1)));
    if spans.len() < 2 || spans.len() < hosts.len() || !are_long || !follow_each_other {
        return None;
    }
    let names: Vec<&str> = spans.iter().map(|(_, _, host)| host.as_str()).collect();
    let (first, next) = (names.first()?, names.get(1)?);
    let message = format!(
        "{} follow each other without a gap. If they are pieces of one host's log, give them its name: `host={first} host={next}`",
        names.join(", ")
    );
    Some(Diagnosis::new("pieces", false, &message))
}

/// Returns how long before the newest line of all hosts a log ends, in milliseconds; 0 if its times are unknown.
fn ended_early_by_ms(hosts: &HostScans, scan: &LogScan) -> i64 {
    let newest = hosts.values().filter_map(|scan| scan.last_ms).max();
    newest
        .zip(scan.last_ms)
        .map_or(0, |(newest, last)| newest - last)
}

/// Reports logs that end long before the others.
fn logs_that_end_early(hosts: &HostScans) -> Option<Diagnosis> {
    let gap = hosts
        .iter()
        .map(|(host, scan)| (host, ended_early_by_ms(hosts, scan)));
    let early = gap.filter(|(_, gap)| *gap > END_GAP_MS_MAX);
    let early: Vec<String> = early
        .map(|(host, gap)| format!("{host} {}", duration(gap.unsigned_abs())))
        .collect();
    let message = format!(
        "these logs end long before the others: {}. The host may be dead since then, or the file is an old copy",
        early.join(", ")
    );
    (!early.is_empty()).then(|| Diagnosis::new("ends-apart", false, &message))
}

/// Creates a bad diagnosis, with the lines of one kind in several logs as evidence.
fn diagnosis_with_samples(code: &str, message: &str, scans: &[&LogScan], kind: &str) -> Diagnosis {
    let mut diagnosis = Diagnosis::new(code, true, message);
    for scan in scans {
        diagnosis = diagnosis.with_kinds_of(scan, &[kind]);
    }
    diagnosis.kinds.dedup();
    diagnosis.evidence.truncate(SAMPLES_MAX);
    diagnosis
}

/// Reports which replicas vote.
fn voting_replicas(hosts: &HostScans) -> Option<Diagnosis> {
    let known: Vec<&LogScan> = hosts
        .values()
        .filter(|scan| votes(scan).is_some())
        .collect();
    if known.len() < 2 {
        return None;
    }
    let voting = hosts_where(hosts, |scan| votes(scan) == Some(true));
    let others = hosts_where(hosts, |scan| votes(scan) == Some(false));
    let unknown = hosts_where(hosts, |scan| votes(scan).is_none());
    let stuck = known.iter().any(|scan| scan.is_stuck());
    let voters = match (voting.is_empty(), unknown.is_empty()) {
        (true, _) => KnownVoters::Nobody,
        (false, true) => KnownVoters::OnlyOne,
        (false, false) => KnownVoters::AtLeastOne,
    };
    let (code, bad, message) = match (voting.as_slice(), others.as_slice()) {
        ([], _) if known.iter().any(|scan| scan.has_answer_from_voter()) => {
            let message = "no replica in these logs is known to vote, but another one answers that it does. It may have the last copy of the data: back it up before you initialize any replica";
            return Some(Diagnosis {
                voters: Some(voters),
                ..diagnosis_with_samples("survivor", message, &known, "recover-response")
            });
        }
        ([], _) if known.iter().any(|scan| scan.has_kind("not-initialized")) => (
            "all-uninitialized",
            true,
            "no replica is initialized: initialize all of them (if there is data, it is elsewhere)"
                .to_owned(),
        ),
        ([], _) if !unknown.is_empty() => (
            "survivor",
            true,
            format!(
                "{} do not vote, and the log of {} does not say whether it does. It may have the last copy of the data: back it up before you initialize any replica",
                others.join(", "),
                unknown.join(", ")
            ),
        ),
        ([], _) => ("none-voting", true, "no replica votes".to_owned()),
        ([host], [_, ..]) if stuck || known.len() > 2 => (
            "survivor",
            true,
            if voters == KnownVoters::OnlyOne {
                format!(
                    "only {host} votes, and has the last copy of the data: back it up before you initialize any replica"
                )
            } else {
                format!(
                    "only {host} is known to vote, and the log of {} does not say whether it does. {host} may have the last copy of the data: back it up before you initialize any replica",
                    unknown.join(", ")
                )
            },
        ),
        ([_, ..], []) if known.iter().any(|scan| scan.has_kind("quorum-ignored")) => return None,
        ([_, ..], []) => (
            "all-voting",
            false,
            "every replica whose log was read votes, by its last status: do not initialize any"
                .to_owned(),
        ),
        // It is reported as damaged.
        (_, [host]) if hosts.get(*host).is_some_and(|scan| scan.unopened.is_some()) => return None,
        (_, [host]) if !unknown.is_empty() => (
            INCONCLUSIVE,
            false,
            format!(
                "{host} does not vote, and the log of {} does not say whether it does. Scan the complete logs",
                unknown.join(", ")
            ),
        ),
        (_, [host]) => (
            "one-behind",
            false,
            format!(
                "{host} does not vote, but the others do. Leave it alone: it copies the log from them"
            ),
        ),
        _ => (
            "some-behind",
            true,
            format!("{} do not vote", others.join(", ")),
        ),
    };
    let evidence = known
        .iter()
        .filter_map(|scan| scan.unopened.as_ref().or_else(|| scan.last_status_line()));
    Some(Diagnosis {
        voters: (code == "survivor").then_some(voters),
        ..Diagnosis::new(code, bad, &message)
            .with_samples(&["replica-status", "status-persisted"], evidence)
    })
}

/// Returns the hosts whose scans fulfil a condition.
fn hosts_where(hosts: &HostScans, predicate: fn(&LogScan) -> bool) -> Vec<&str> {
    hosts
        .iter()
        .filter(|(_, scan)| predicate(scan))
        .map(|(host, _)| host.as_str())
        .collect()
}

/// Returns whether a replica votes; `None` if its log does not say.
fn votes(scan: &LogScan) -> Option<bool> {
    if scan.unopened.is_some() {
        return Some(false);
    }
    scan.last_status.is_some().then(|| scan.is_voting())
}

/// Reports the recent leaders of all hosts, and why they ended.
fn recent_leaders(hosts: &HostScans) -> Option<Diagnosis> {
    let summaries: Vec<HostLogSummary> = hosts.values().map(HostLogSummary::from_scan).collect();
    let recent = elections_in_window(&summaries);
    let (leadership, message) = judge_leadership(&summaries);
    let trouble = dominant_cause(&recent);
    if let Some(EndCause::Content(is_logged)) = trouble {
        // Without a line that says so, someone may have stopped them.
        let (message, unless) = if is_logged {
            ("crashed on an entry of the log", "")
        } else {
            (
                "ended as soon as they had read the snapshot",
                "unless someone stopped them, ",
            )
        };
        let message = format!(
            "{} {message}: {unless}the log's content is corrupt, and its quorum is fine",
            describe_leader_count(&recent, &CONTENT_CAUSES)
        );
        return Some(ended_leaders_diagnosis(
            "dies-on-content",
            &message,
            &recent,
            &CONTENT_CAUSES,
        ));
    }
    if leadership == LeaderStability::NotRegistering {
        let message =
            "leaders end because they do not register with Mesos: check Mesos, not the log";
        return Some(ended_leaders_diagnosis(
            "mesos-side",
            message,
            &recent,
            &[EndCause::Mesos],
        ));
    }
    if trouble == Some(EndCause::Quorum) {
        let led = hosts.values().filter(|scan| {
            scan.elections
                .iter()
                .any(|election| recent.contains(&election))
        });
        let causes = [EndCause::Quorum];
        let message = format!(
            "{} ended because they could not read or write the log: no quorum votes, or the leader's own replica does not ({} led)",
            describe_leader_count(&recent, &causes),
            plural(led.count() as u64, "host")
        );
        return Some(ended_leaders_diagnosis(
            "no-quorum-rotation",
            &message,
            &recent,
            &causes,
        ));
    }
    if leadership == LeaderStability::Flapping {
        let causes = [
            CONTENT_CAUSES.as_slice(),
            &[EndCause::Quorum, EndCause::Mesos, EndCause::Other],
        ]
        .concat();
        return Some(ended_leaders_diagnosis(
            "flapping", &message, &recent, &causes,
        ));
    }
    stable_leader(hosts)
}

/// The log's content as the cause, whether or not a line says so.
const CONTENT_CAUSES: [EndCause; 2] = [EndCause::Content(false), EndCause::Content(true)];

/// Creates the diagnosis of leaders that ended for one of these causes. The newest ones show the current state.
fn ended_leaders_diagnosis(
    code: &str,
    message: &str,
    recent: &[&LeaderTerm],
    causes: &[EndCause],
) -> Diagnosis {
    let lines = recent
        .iter()
        .rev()
        .filter(|election| election.cause().is_none_or(|cause| causes.contains(&cause)))
        .filter_map(|election| election.ended_at.as_ref());
    Diagnosis::new(code, true, message).with_samples(&["elected"], lines.take(SAMPLES_MAX))
}

/// Describes how many of the recent leaders ended for one of these causes.
fn describe_leader_count(recent: &[&LeaderTerm], causes: &[EndCause]) -> String {
    if recent.len() == 1 {
        return "the last leader".to_owned();
    }
    let ended = recent.iter().filter(|election| {
        election
            .cause()
            .is_some_and(|cause| causes.contains(&cause))
    });
    format!("{} of the last {} leaders", ended.count(), recent.len())
}

/// Reports the newest leader, if it still leads and has registered.
fn stable_leader(hosts: &HostScans) -> Option<Diagnosis> {
    let (host, scan, newest) = newest_leader(hosts)?;
    if newest.end.is_some() || !newest.registered || ended_early_by_ms(hosts, scan) > SILENT_MS {
        return None;
    }
    let writes = scan.has_kind("writer-started") || scan.has_kind("coordinator-write");
    let message = format!("{host} leads{}", if writes { " and writes" } else { "" });
    let kinds = [
        "elected",
        "registered",
        "reregistered",
        "active",
        "writer-started",
        "coordinator-write",
    ];
    let mut diagnosis = scan.diagnosis("stable-leader", false, &kinds, &message);
    diagnosis
        .evidence
        .retain(|line| line.time_ms >= newest.started_ms);
    Some(diagnosis)
}

/// Reports a leader that read an older state than the leaders before it. Either an old replica replaced the newer
/// state, or someone restored a backup.
fn state_went_back(hosts: &HostScans) -> Option<Diagnosis> {
    let mut all: Vec<_> = leaders(hosts)
        .filter(|(.., election)| election.started_ms.is_some())
        .collect();
    all.sort_by_key(|(.., election)| election.started_ms);
    let (mut before, mut regression) = (None, None);
    for (host, scan, election) in all {
        if let Some(text) = &election.snapshot
            && let Some(date) = JavaDate::parse(text)
        {
            let text = text.trim();
            let newer = before.filter(|(_, _, _, newer)| date.is_before(newer) == Some(true));
            regression = newer
                .map(|newer| (newer, (host, scan, text)))
                .or(regression);
            before = Some((host, scan, text, date));
        }
        // A committed backup is older, as expected.
        if election.end == Some(LeaderEnd::Commit) {
            (before, regression) = (None, None);
        }
    }
    let ((newer_host, newer, newer_date, _), (older_host, older, older_date)) = regression?;
    let message = format!(
        "the state went back: {older_host} read a snapshot of {older_date}, although {newer_host} had read one of {newer_date} before. Unless someone committed a backup in between, all changes since then are lost, and tasks that were started since then are killed"
    );
    let mut diagnosis = diagnosis_with_samples(
        "state-went-back",
        &message,
        &[newer, older],
        "snapshot-applied",
    );
    diagnosis
        .evidence
        .retain(|line| line.text.contains(newer_date) || line.text.contains(older_date));
    Some(diagnosis)
}

/// The end of a replica's log at its last start.
struct LogEnd<'h> {
    host: &'h String,
    scan: &'h LogScan,
    position: u64,
    time_ms: Option<i64>,
}

impl<'h> LogEnd<'h> {
    fn from_scan(host: &'h String, scan: &'h LogScan) -> Option<Self> {
        let last = scan.last_positions.as_ref()?;
        let (_, after) = last.text.split_once(" -> ")?;
        Some(Self {
            host,
            scan,
            position: after.split(' ').next()?.parse().ok()?,
            time_ms: last.time_ms,
        })
    }

    /// Returns whether this replica had lost positions, compared with the one that had the most.
    fn is_behind(&self, most: &Self) -> bool {
        let has_caught_up = self
            .scan
            .counts
            .get("joined")
            .is_some_and(|joined| joined.last_ms >= self.time_ms);
        let is_earlier = most
            .time_ms
            .zip(self.time_ms)
            .is_some_and(|(most, own)| own + START_WINDOW_MS < most);
        most.position - self.position > LAG_MAX && !has_caught_up && !is_earlier
    }
}

/// Compares the positions of the replicas at their last start.
fn lost_positions(hosts: &HostScans) -> Option<Diagnosis> {
    let ends: Vec<LogEnd<'_>> = hosts
        .iter()
        .filter_map(|(host, scan)| LogEnd::from_scan(host, scan))
        .collect();
    let last = ends.iter().max_by_key(|end| end.position)?;
    let first = ends
        .iter()
        .filter(|end| end.is_behind(last))
        .min_by_key(|end| end.position)?;
    let message = format!(
        "{} ended at {}, {} at {}: the ones that are behind must not form a quorum alone",
        first.host, first.position, last.host, last.position
    );
    Some(diagnosis_with_samples(
        "positions-differ",
        &message,
        &[first.scan, last.scan],
        "recovered-positions",
    ))
}

/// Reports damaged directories.
fn damaged_directories(hosts: &HostScans) -> Option<Diagnosis> {
    let broken = hosts_where(hosts, |scan| scan.unopened.is_some());
    let names = broken.join(", ");
    let (code, message) = match broken.as_slice() {
        [_] if hosts.len() > 1 && hosts.values().any(|scan| scan.matched == 0) => (
            "some-damaged",
            format!(
                "the log directory of {names} does not open, and too little is known about the others: do not delete any log"
            ),
        ),
        [_] if hosts.len() > 1 => (
            "one-damaged",
            format!(
                "the log of {names} does not open: if the others form a quorum, rename its log directory, do not initialize a new one, and start its scheduler"
            ),
        ),
        [_, _, ..] => (
            "some-damaged",
            format!(
                "the logs of {names} do not open: back up their directories, and do not delete any before a quorum votes"
            ),
        ),
        _ => return None,
    };
    let lines = hosts.values().filter_map(|scan| scan.unopened.as_ref());
    Some(Diagnosis::new(code, true, &message).with_samples(
        &["recover-failed", "record-corrupt"],
        lines.take(SAMPLES_MAX),
    ))
}
