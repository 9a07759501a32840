//! Evidence from the schedulers' logs for the verdict on their replicas: leaders and unusual messages.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    open_errors::is_open_error,
    summary::{EndCause, LeaderEnd, LeaderTerm, LogScan, WRITER_RETRIES_MIN, plural},
};
use crate::replog::verdict::{LeaderStability, TriageAnswer, UnusualMessages};

/// Elections of all hosts within the window that count as flapping.
const FLAPPING_ELECTIONS: u64 = 3;
/// The period before the newest line in which leadership is judged, in milliseconds. It is long enough for leaders
/// that change every few minutes, and too short to include yesterday's upgrade.
const WINDOW_MS: i64 = 60 * 60 * 1000;
/// The count of a host whose replica does not vote by its last status.
const NOT_VOTING: &str = "not-voting";
/// Kinds of lines that only occur if replicas do not vote or do not answer.
const UNUSUAL_KINDS: [&str; 19] = [
    NOT_VOTING,
    "recover-request",
    "recover-response",
    "recover-unfinished",
    "recover-failed",
    "catchup-stuck",
    "not-initialized",
    "promise-ignored",
    "write-ignored",
    "quorum-ignored",
    "coordinator-crash",
    "writer-retry",
    "writer-timeout",
    "writer-failed",
    "noop-failed",
    "log-read-timeout",
    "log-append-timeout",
    "log-timeout",
    "append-failed",
];

/// A summary of one host's log.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HostLogSummary {
    /// Its leaderships, ascending.
    pub elections: Vec<LeaderTerm>,
    /// The start of the period in which leadership is judged.
    pub from_ms: Option<i64>,
    /// Lines that were read.
    pub lines: u64,
    /// Known lines by kind, and how often the last status of the replica was not VOTING.
    pub counts: BTreeMap<String, u64>,
}

impl HostLogSummary {
    /// Creates the summary from the scan of a log.
    pub fn from_scan(scan: &LogScan) -> Self {
        let mut counts: BTreeMap<String, u64> = scan
            .counts
            .iter()
            .map(|(kind, lines)| (kind.clone(), lines.count))
            .collect();
        if scan.status_if_not_voting().is_some() {
            counts.insert(NOT_VOTING.to_owned(), scan.last_status_repeats);
        }
        // Schedulers that start one after another wait for each other, and then continue.
        if !scan.is_writer_refused() {
            counts.remove("writer-retry");
        }
        Self {
            elections: scan.elections.clone(),
            from_ms: scan.last_ms.map(|last| last - WINDOW_MS),
            lines: scan.lines,
            counts,
        }
    }
}

/// The largest difference between the clocks of hosts, and between an end and its line in the log, in milliseconds.
const TOLERANCE_MS: i64 = 5_000;

/// Marks leaders as stopped on purpose if they ended while someone stopped the schedulers, from and to in milliseconds.
/// While several are being stopped, one may become leader for a moment, without a quorum. A corrupt log still counts as
/// the reason.
pub fn mark_stopped_leaders(stops: &[(i64, i64)], elections: &mut [LeaderTerm]) {
    for election in elections
        .iter_mut()
        .filter(|election| election.end != Some(LeaderEnd::ContentCorrupt))
    {
        let (time_ms, after_ms) = match election.end {
            // A killed process does not log its end.
            None => (election.started_ms, 0),
            Some(_) => (election.ended_ms, TOLERANCE_MS),
        };
        let stop = stops.iter().find(|(from, to)| {
            time_ms.is_some_and(|at| (from - TOLERANCE_MS..=to + after_ms).contains(&at))
        });
        if let Some((_, to)) = stop {
            election.end = Some(LeaderEnd::Quit);
            election.ended_ms.get_or_insert(*to);
        }
    }
}

/// Judges the leadership by the logs of all hosts, and returns the reason.
pub fn judge_leadership(hosts: &[HostLogSummary]) -> (LeaderStability, String) {
    let recent = count_recent_elections(hosts);
    let window = format!(
        "{} within the last hour of the logs, not counting leaders that were stopped",
        plural(recent, "election")
    );
    let within = elections_in_window(hosts);
    let all = hosts.iter().flat_map(|host| &host.elections);
    let timed = all.filter(|election| election.started_ms.is_some());
    let newest = within
        .last()
        .copied()
        .or_else(|| timed.max_by_key(|election| election.started_ms));
    let leading = newest.filter(|election| election.end.is_none());
    if is_not_registering(&within) {
        let description = format!("leaders end because they do not register with Mesos ({window})");
        (LeaderStability::NotRegistering, description)
    } else if recent >= FLAPPING_ELECTIONS {
        let description = match dominant_cause(&within) {
            Some(EndCause::Quorum) => {
                "leaders end because they cannot read or write the replicated log"
            }
            Some(EndCause::Content(_)) => "leaders end as soon as they read the replicated log",
            _ => "the leader keeps changing",
        };
        (
            LeaderStability::Flapping,
            format!("{description} ({window})"),
        )
    } else if leading.is_some_and(|election| !election.registered) {
        // A leader that has not registered yet may still end.
        (
            LeaderStability::Unknown,
            format!("the newest leader has not registered yet ({window})"),
        )
    } else if leading.is_some() {
        (
            LeaderStability::Stable,
            format!("one leader stays ({window})"),
        )
    } else {
        (LeaderStability::Unknown, String::new())
    }
}

/// Counts the recent elections that are a sign of trouble.
pub fn count_recent_elections(hosts: &[HostLogSummary]) -> u64 {
    elections_in_window(hosts)
        .iter()
        .filter(|election| !ended_normally(election))
        .count() as u64
}

/// Returns whether a leader ended normally: someone stopped it, or it committed a backup.
fn ended_normally(election: &LeaderTerm) -> bool {
    election.cause() == Some(EndCause::Normal)
}

/// Returns the recent leaders of all hosts, oldest first.
pub(super) fn elections_in_window(hosts: &[HostLogSummary]) -> Vec<&LeaderTerm> {
    let from_ms = hosts.iter().filter_map(|host| host.from_ms).max();
    // Without times the order of several hosts is unknown.
    if from_ms.is_none()
        && hosts
            .iter()
            .filter(|host| !host.elections.is_empty())
            .count()
            > 1
    {
        return Vec::new();
    }
    let all = hosts.iter().flat_map(|host| &host.elections);
    let mut recent: Vec<&LeaderTerm> = all
        .filter(|election| election.started_ms >= from_ms)
        .collect();
    recent.sort_by_key(|election| election.started_ms);
    recent
}

/// Returns why most of these leaders ended, if the replicated log is the cause. Without a line that says so, several
/// must have ended in the same way.
pub(super) fn dominant_cause(recent: &[&LeaderTerm]) -> Option<EndCause> {
    let ended: Vec<EndCause> = recent
        .iter()
        .filter_map(|election| election.cause())
        .filter(|cause| *cause != EndCause::Normal)
        .collect();
    let is_frequent = ended.len() as u64 >= FLAPPING_ELECTIONS;
    let content = ended
        .iter()
        .filter(|cause| matches!(cause, EndCause::Content(_)))
        .count();
    let is_logged = ended.contains(&EndCause::Content(true));
    if content > 0 && content * 2 >= ended.len() && (is_frequent || is_logged) {
        return Some(EndCause::Content(is_logged));
    }
    let quorum = ended
        .iter()
        .filter(|cause| **cause == EndCause::Quorum)
        .count();
    (is_frequent && quorum * 2 > ended.len()).then_some(EndCause::Quorum)
}

/// Returns whether most of these leaders ended because Mesos refused them or did not answer, and none has registered
/// since. Leaders that were stopped before, or still wait, do not count.
fn is_not_registering(recent: &[&LeaderTerm]) -> bool {
    let conclusive = recent.iter().filter(|election| {
        election.registered || election.end.is_some() && !ended_normally(election)
    });
    let refused = recent
        .iter()
        .filter(|election| election.cause() == Some(EndCause::Mesos));
    let has_registered_since = recent
        .iter()
        .rev()
        .take_while(|election| election.cause() != Some(EndCause::Mesos))
        .any(|election| election.registered);
    refused.count() * 2 > conclusive.count() && !has_registered_since
}

/// Finds unusual messages of replicas in the logs of all hosts.
pub fn unusual_messages(hosts: &[HostLogSummary]) -> UnusualMessages {
    let lines: u64 = hosts.iter().map(|host| host.lines).sum();
    let mut parts: Vec<String> = Vec::new();
    for kind in UNUSUAL_KINDS {
        let count: u64 = hosts.iter().filter_map(|host| host.counts.get(kind)).sum();
        let unusual = if kind == "writer-retry" {
            WRITER_RETRIES_MIN
        } else {
            1
        };
        parts.extend((count >= unusual).then(|| format!("{count} {kind}")));
    }
    if !parts.is_empty() {
        return UnusualMessages {
            unusual: TriageAnswer::Yes,
            description: parts.join(", "),
        };
    }
    if lines == 0 {
        return UnusualMessages::default();
    }

    // These errors stop a scheduler from starting, but do not mean that the replicas are bad.
    let obstacles: BTreeSet<&str> = hosts
        .iter()
        .flat_map(|host| host.counts.keys())
        .map(String::as_str)
        .filter(|kind| is_open_error(kind))
        .collect();
    let open_errors = if obstacles.is_empty() {
        String::new()
    } else {
        let kinds = Vec::from_iter(obstacles).join(", ");
        format!("; a scheduler could not open its log, which looks healthy ({kinds})")
    };
    UnusualMessages {
        unusual: TriageAnswer::No,
        description: format!("none in {}{open_errors}", plural(lines, "line")),
    }
}
