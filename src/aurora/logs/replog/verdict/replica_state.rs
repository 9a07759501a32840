//! Judges one replica without the others, and describes it in one line.

use super::{
    EvidencePointer, ReplicaEvidence, ReplicaVerdict, TriageAnswer, VerdictInput, VerdictReason,
};
use crate::replog::content::ReplayOutcome;
use crate::replog::{LogFinding, NOT_A_LOG, ReplicaSummary, VotingStatus};

/// State of one replica.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum ReplicaState {
    /// Votes, opens, and can be replayed.
    Good,
    /// Good, but with other values than the rest.
    Diverged,
    /// Good, but it was down when the others were restored.
    Stale,
    /// Votes and opens, but has no entries of Aurora.
    Blank,
    /// Votes and opens, but its entries crash every leader, or their state is lost.
    Unreplayable,
    /// It stopped while it copied from a quorum, and continues when it starts.
    CatchingUp,
    /// Opens, but does not vote, and has no entries.
    Empty,
    /// Does not open, or loses data when it opens.
    Damaged,
    /// It could not be read, or not completely.
    Unknown,
}

impl ReplicaState {
    /// Returns the replica as a table row.
    pub fn to_row(self, replica: &ReplicaEvidence) -> ReplicaVerdict {
        ReplicaVerdict {
            host: replica.host.clone(),
            log: self.label().to_owned(),
            holds: replica
                .summary
                .as_ref()
                .map_or_else(|| "not read".to_owned(), describe_range),
            fit: match self {
                Self::Good => TriageAnswer::Yes,
                Self::Unknown => TriageAnswer::Unsure,
                _ => TriageAnswer::No,
            },
        }
    }

    fn label(self) -> &'static str {
        match self {
            Self::Good => "good",
            Self::Diverged => "differs from the others",
            Self::Stale => "older than the restore",
            Self::Blank => "blank",
            Self::Unreplayable => UNREPLAYABLE,
            Self::Empty => "empty",
            Self::Damaged => "damaged",
            Self::CatchingUp => "half copied, cannot vote",
            Self::Unknown => "unknown",
        }
    }
}

impl ReplicaVerdict {
    /// True if it has nothing that could do harm, and copies the log from a quorum once its scheduler runs.
    pub fn copies_from_others(&self) -> bool {
        [ReplicaState::Empty, ReplicaState::CatchingUp]
            .iter()
            .any(|state| self.log == state.label())
    }

    /// True if it was read completely, does not vote, and has no entries.
    pub fn is_empty(&self) -> bool {
        self.log == ReplicaState::Empty.label()
    }

    /// True if it is intact, but ends before the others begin. It may be from before a restore, or may catch up.
    pub fn is_behind(&self) -> bool {
        self.log == BEHIND
    }

    /// Says that a good replica ends before the others begin. It still counts for the quorum.
    pub(super) fn mark_behind(&mut self) {
        if self.fit == TriageAnswer::Yes {
            (self.log, self.fit) = (BEHIND.to_owned(), TriageAnswer::Unsure);
        }
    }
}

const BEHIND: &str = "ends before the others begin";
/// Shown for a log that crashes every leader, or that lost its state.
pub(super) const UNREPLAYABLE: &str = "cannot be replayed";
/// Findings that are damage on disk, but do not change the replayed state.
const HARMLESS_CODES: [&str; 3] = ["frame-aborted", "table-unreferenced", "wal-torn"];
/// Findings about Aurora's entries, which are judged separately.
const CONTENT_CODES: [&str; 5] = [
    "frame-md5",
    "entry-undecodable",
    "operation-unreadable",
    "snapshot-incomplete",
    SNAPSHOT_MISSING,
];
/// Finding for a log without the snapshot that its beginning requires.
const SNAPSHOT_MISSING: &str = "snapshot-missing";
/// Finding for a renamed or compressed file, which was not read.
pub(super) const FILE_PACKED: &str = "file-packed";
/// Findings that only mean that there is nothing.
const ABSENT_CODES: [&str; 2] = ["directory-missing", "directory-empty"];

fn is_disk_damage(finding: &LogFinding) -> bool {
    let code = finding.code.as_str();
    finding.is_damage()
        && !HARMLESS_CODES.contains(&code)
        && !CONTENT_CODES.contains(&code)
        && !ABSENT_CODES.contains(&code)
}

pub(super) fn state_of(replica: &ReplicaEvidence) -> ReplicaState {
    let Some(summary) = &replica.summary else {
        return ReplicaState::Unknown;
    };
    let view = &summary.mesos_view;
    if !view.certain
        || summary.content.unread > 0
        || is_wrong_path(summary)
        || summary.has_finding(FILE_PACKED)
    {
        return ReplicaState::Unknown;
    }
    if !view.opens || summary.findings.iter().any(is_disk_damage) {
        return ReplicaState::Damaged;
    }
    let holds = match summary.content.replay {
        _ if summary.has_finding(SNAPSHOT_MISSING) => ReplicaState::Unreplayable,
        ReplayOutcome::Blank | ReplayOutcome::NoopsOnly => ReplicaState::Blank,
        ReplayOutcome::Fatal | ReplayOutcome::EmptyByLoss => ReplicaState::Unreplayable,
        ReplayOutcome::FromSnapshot | ReplayOutcome::TransactionsOnly => ReplicaState::Good,
    };
    match view.status {
        Some(VotingStatus::Voting) if not_aurora_log_reason(summary).is_some() => {
            ReplicaState::Unknown
        }
        Some(VotingStatus::Voting) => holds,
        Some(VotingStatus::Recovering) => ReplicaState::CatchingUp,
        _ if view.written_actions() == 0 => ReplicaState::Empty,
        _ => ReplicaState::Damaged,
    }
}

/// Judges each replica without the others. If a complete log has no task although tasks are running, schedulers
/// started with an empty log: it counts as blank, with a reason.
pub(super) fn replica_states(
    evidence: &VerdictInput,
) -> (Vec<(&ReplicaEvidence, ReplicaState)>, Vec<VerdictReason>) {
    let is_incomplete = essential_missing_files(evidence).is_some();
    let (mut replica_states, mut reasons) = (Vec::new(), Vec::new());
    for replica in &evidence.replicas {
        let mut state = if is_incomplete {
            ReplicaState::Unknown
        } else {
            state_of(replica)
        };
        if state == ReplicaState::Good
            && let Some(running @ 1..) = evidence.running_tasks
            && let Some(summary) = &replica.summary
            && let Some(sign) = sign_of_empty_start(summary, evidence)
        {
            let text = format!(
                "{} has {sign} in its log, but {running} are running: its log was lost and started empty",
                replica.host
            );
            reasons.push(VerdictReason {
                evidence: vec![EvidencePointer::on_host(&replica.host, "mesos-view", &[])],
                ..text.into()
            });
            state = ReplicaState::Blank;
        }
        replica_states.push((replica, state));
    }
    (replica_states, reasons)
}

fn sign_of_empty_start(summary: &ReplicaSummary, evidence: &VerdictInput) -> Option<&'static str> {
    let (content, known) = (&summary.content, &evidence.known_frameworks);
    let is_new = content
        .held
        .framework_id
        .as_ref()
        .is_some_and(|id| !known.is_empty() && !known.contains(id));
    if content.held.knows_tasks() && content.held.tasks == 0 {
        Some("no task")
    } else {
        (is_new && !content.snapshots.iter().any(|one| one.restored))
            .then_some("a new framework and none of the old tasks")
    }
}

/// Findings that an incomplete copy causes, and the files that it lacks.
const NOT_COPIED: [(&str, &str); 4] = [
    ("current-missing", "CURRENT"),
    ("manifest-missing", "MANIFEST-*"),
    ("wal-missing", "*.log"),
    ("table-missing", "*.ldb"),
];

/// Returns the files that every replica lacks, if nothing can be judged without them.
pub(super) fn essential_missing_files(evidence: &VerdictInput) -> Option<&'static str> {
    // If the state can be read anyway, the files that list the tables are not needed.
    let is_readable = evidence
        .replicas
        .iter()
        .filter_map(|replica| replica.summary.as_ref())
        .any(|summary| summary.salvage.has_state());
    files_missing_everywhere(evidence)
        .filter(|files| !(is_readable && ["CURRENT", "MANIFEST-*"].contains(files)))
}

/// Returns the files that every replica lacks. Several hosts do not lose the same files at once, so the copies
/// are incomplete.
pub(super) fn files_missing_everywhere(evidence: &VerdictInput) -> Option<&'static str> {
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
fn is_wrong_path(summary: &ReplicaSummary) -> bool {
    summary.has_finding("directory-unreadable") || summary.has_finding(NOT_A_LOG)
}

/// Returns why this is not a log of Aurora. The log of another program is not blank.
pub(super) fn not_aurora_log_reason(summary: &ReplicaSummary) -> Option<&'static str> {
    let mut findings = summary.findings.iter();
    if is_wrong_path(summary) {
        Some("the log directory: this path is no directory, cannot be listed, or has no log files")
    } else if findings.any(|finding| finding.code == "entry-unknown" && !finding.is_damage()) {
        Some("Aurora's log: this one belongs to another program, such as a Mesos master")
    } else {
        None
    }
}

/// Describes what Aurora finds in the log.
fn describe_replay(replay: ReplayOutcome) -> &'static str {
    match replay {
        ReplayOutcome::Blank => "no Aurora entries",
        ReplayOutcome::NoopsOnly => "only noops",
        ReplayOutcome::FromSnapshot => "a snapshot",
        ReplayOutcome::TransactionsOnly => "transactions without a snapshot",
        ReplayOutcome::EmptyByLoss => "only an incomplete snapshot",
        ReplayOutcome::Fatal => "an entry that crashes every scheduler",
    }
}

/// Describes the positions for a table.
fn describe_range(summary: &ReplicaSummary) -> String {
    let view = &summary.mesos_view;
    if let Some(error) = &view.error {
        return error.clone();
    }
    match (view.begin, view.end) {
        _ if !summary.exists => "no directory".to_owned(),
        (Some(begin), Some(end)) if view.written_actions() > 0 => {
            format!("positions {begin} to {end}")
        }
        _ if summary.salvage.learned > 0 => "nothing that Mesos can read".to_owned(),
        _ => "nothing".to_owned(),
    }
}

/// Describes a replica in one line.
pub fn describe_replica(summary: &ReplicaSummary) -> String {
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
        ReplayOutcome::EmptyByLoss if !view.certain => "parts of a snapshot",
        ReplayOutcome::Blank
            if view.written_actions() == 0
                && summary.salvage.learned > 0
                && summary.first_damage().is_some() =>
        {
            "no entry that Mesos can read"
        }
        ReplayOutcome::Blank if view.written_actions() == 0 => "blank",
        replay => describe_replay(replay),
    };
    let (begin, end) = (view.begin.unwrap_or_default(), view.end.unwrap_or_default());
    let line = match view.begun_at {
        Some(at) if view.written_actions() == 0 => {
            format!("{status}, begins at position {at}, {holds}")
        }
        _ => format!("{status}, positions {begin} to {end}, {holds}"),
    };
    let Some(LogFinding { code, file, .. }) = summary.first_damage() else {
        return line;
    };
    match file {
        Some(file) => format!("{line}; {code} in {file}"),
        None => format!("{line}; {code}"),
    }
}
