//! Judges one replica without the others, and describes it in one line.

use super::{Answer, Evidence, Judged, Pointer, Reason, Replica};
use crate::replog::content::Replay;
use crate::replog::{Finding, NOT_A_LOG, Status, Summary};

/// State of one replica.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum ReplicaState {
    /// Votes, opens, and can be replayed.
    Good,
    /// Good, but with other values than the rest.
    Astray,
    /// Good, but it was down when the others were restored.
    Old,
    /// Votes and opens, but has no entries of Aurora.
    Blank,
    /// Votes and opens, but its entries crash every leader, or their state is lost.
    Poisoned,
    /// It stopped while it copied from a quorum, and continues when it starts.
    CatchesUp,
    /// Opens, but does not vote, and has no entries.
    Idle,
    /// Does not open, or loses data when it opens.
    Damaged,
    /// It could not be read, or not completely.
    Unknown,
}

impl ReplicaState {
    /// Returns the replica as a table row.
    pub fn judged(self, replica: &Replica) -> Judged {
        Judged {
            host: replica.host.clone(),
            log: self.word().to_owned(),
            holds: replica
                .summary
                .as_ref()
                .map_or_else(|| "not read".to_owned(), holds_in_short),
            fit: match self {
                Self::Good => Answer::Yes,
                Self::Unknown => Answer::Unsure,
                _ => Answer::No,
            },
        }
    }

    fn word(self) -> &'static str {
        match self {
            Self::Good => "good",
            Self::Astray => "differs from the others",
            Self::Old => "older than the restore",
            Self::Blank => "blank",
            Self::Poisoned => POISONED,
            Self::Idle => "empty",
            Self::Damaged => "damaged",
            Self::CatchesUp => "half copied, cannot vote",
            Self::Unknown => "unknown",
        }
    }
}

/// Shown for a log that crashes every leader, or that lost its state.
pub(super) const POISONED: &str = "cannot be replayed";
/// Findings that are damage on disk, but do not change the replayed state.
const HARMLESS: [&str; 3] = ["frame-aborted", "table-unreferenced", "wal-torn"];
/// Findings about Aurora's entries, which are judged separately.
const CONTENT: [&str; 5] = [
    "frame-md5",
    "entry-undecodable",
    "operation-unreadable",
    "snapshot-incomplete",
    SNAPSHOT_MISSING,
];
/// Finding for a log without the snapshot that its beginning requires.
const SNAPSHOT_MISSING: &str = "snapshot-missing";
/// Finding for a renamed or compressed file, which was not read.
pub(super) const PACKED: &str = "file-packed";
/// Findings that only mean that there is nothing.
const ABSENT: [&str; 2] = ["directory-missing", "directory-empty"];

fn on_disk(finding: &Finding) -> bool {
    let code = finding.code.as_str();
    finding.is_damage()
        && !HARMLESS.contains(&code)
        && !CONTENT.contains(&code)
        && !ABSENT.contains(&code)
}

pub(super) fn state_of(replica: &Replica) -> ReplicaState {
    let Some(summary) = &replica.summary else {
        return ReplicaState::Unknown;
    };
    let view = &summary.mesos_view;
    if !view.certain || summary.content.unread > 0 || no_directory(summary) || summary.has(PACKED) {
        return ReplicaState::Unknown;
    }
    if !view.opens || summary.findings.iter().any(on_disk) {
        return ReplicaState::Damaged;
    }
    let holds = match summary.content.replay {
        _ if summary.has(SNAPSHOT_MISSING) => ReplicaState::Poisoned,
        Replay::Blank | Replay::NoopsOnly => ReplicaState::Blank,
        Replay::Fatal | Replay::EmptyByLoss => ReplicaState::Poisoned,
        Replay::FromSnapshot | Replay::TransactionsOnly => ReplicaState::Good,
    };
    match view.status {
        Some(Status::Voting) if no_log(summary).is_some() => ReplicaState::Unknown,
        Some(Status::Voting) => holds,
        Some(Status::Recovering) => ReplicaState::CatchesUp,
        _ if view.written() == 0 => ReplicaState::Idle,
        _ => ReplicaState::Damaged,
    }
}

/// Judges each replica without the others. If a complete log has no task although tasks are running, schedulers
/// started with an empty log: it counts as blank, with a reason.
pub(super) fn replica_states(evidence: &Evidence) -> (Vec<(&Replica, ReplicaState)>, Vec<Reason>) {
    let is_incomplete = not_copied(evidence).is_some();
    let (mut replica_states, mut reasons) = (Vec::new(), Vec::new());
    for replica in &evidence.replicas {
        let mut state = if is_incomplete {
            ReplicaState::Unknown
        } else {
            state_of(replica)
        };
        if state == ReplicaState::Good
            && let Some(running @ 1..) = evidence.running
            && let Some(summary) = &replica.summary
            && summary.content.held.complete
            && summary.content.held.tasks == 0
        {
            let text = format!(
                "{} has no task in its log, but {running} are running: its log was lost and started empty",
                replica.host
            );
            reasons.push(Reason {
                text,
                evidence: vec![Pointer::on(&replica.host, "mesos-view", &[])],
            });
            state = ReplicaState::Blank;
        }
        replica_states.push((replica, state));
    }
    (replica_states, reasons)
}

/// Findings that an incomplete copy causes, and the files that it lacks.
const NOT_COPIED: [(&str, &str); 4] = [
    ("current-missing", "CURRENT"),
    ("manifest-missing", "MANIFEST-*"),
    ("wal-missing", "*.log"),
    ("table-missing", "*.ldb"),
];

/// Returns the files that every replica lacks, if nothing can be judged without them.
pub(super) fn not_copied(evidence: &Evidence) -> Option<&'static str> {
    // If the state can be read anyway, the files that list the tables are not needed.
    let is_readable = evidence
        .replicas
        .iter()
        .filter_map(|replica| replica.summary.as_ref())
        .any(|summary| summary.salvage.holds_state());
    lacking(evidence).filter(|files| !(is_readable && ["CURRENT", "MANIFEST-*"].contains(files)))
}

/// Returns the files that every replica lacks. Several hosts do not lose the same files at once, so the copies
/// are incomplete.
pub(super) fn lacking(evidence: &Evidence) -> Option<&'static str> {
    if evidence.replicas.len() < 2 {
        return None;
    }
    let missing = NOT_COPIED.into_iter().find(|(code, _)| {
        evidence
            .replicas
            .iter()
            .all(|replica| replica.finding(code).is_some())
    });
    missing.map(|(_, files)| files)
}

/// Returns whether the path is wrong: that does not mean that the log was wiped.
fn no_directory(summary: &Summary) -> bool {
    summary.has("directory-unreadable") || summary.has(NOT_A_LOG)
}

/// Returns why this is not a log of Aurora. The log of another program is not blank.
pub(super) fn no_log(summary: &Summary) -> Option<&'static str> {
    let mut findings = summary.findings.iter();
    if no_directory(summary) {
        Some("the log directory: this path is no directory, cannot be listed, or has no log files")
    } else if findings.any(|finding| finding.code == "entry-unknown" && !finding.is_damage()) {
        Some("Aurora's log: this one belongs to another program, such as a Mesos master")
    } else {
        None
    }
}

/// Describes what Aurora finds in the log.
fn holds(replay: Replay) -> &'static str {
    match replay {
        Replay::Blank => "no Aurora entries",
        Replay::NoopsOnly => "only noops",
        Replay::FromSnapshot => "a snapshot",
        Replay::TransactionsOnly => "transactions without a snapshot",
        Replay::EmptyByLoss => "only an incomplete snapshot",
        Replay::Fatal => "an entry that crashes every scheduler",
    }
}

/// Describes the positions for a table.
fn holds_in_short(summary: &Summary) -> String {
    let view = &summary.mesos_view;
    if let Some(error) = &view.error {
        return error.clone();
    }
    match (view.begin, view.end) {
        _ if !summary.exists => "no directory".to_owned(),
        (Some(begin), Some(end)) if view.written() > 0 => format!("positions {begin} to {end}"),
        _ => "nothing".to_owned(),
    }
}

/// Describes a replica in one line.
pub fn one_line(summary: &Summary) -> String {
    let view = &summary.mesos_view;
    if !summary.exists {
        return "has no log directory".to_owned();
    }
    if let Some(error) = &view.error {
        let what = if view.certain {
            "does not open"
        } else {
            "could not be read"
        };
        return format!("{what}: {error}");
    }
    let status = view
        .status
        .map_or_else(|| "unknown status".to_owned(), |status| status.to_string());
    let holds = match summary.content.replay {
        Replay::EmptyByLoss if !view.certain => "parts of a snapshot",
        Replay::Blank if view.written() == 0 => "blank",
        replay => holds(replay),
    };
    let (begin, end) = (view.begin.unwrap_or_default(), view.end.unwrap_or_default());
    let line = match view.begun_at {
        Some(at) if view.written() == 0 => format!("{status}, begins at position {at}, {holds}"),
        _ => format!("{status}, positions {begin} to {end}, {holds}"),
    };
    let Some(Finding { code, file, .. }) = summary.damage() else {
        return line;
    };
    match file {
        Some(file) => format!("{line}; {code} in {file}"),
        None => format!("{line}; {code}"),
    }
}
