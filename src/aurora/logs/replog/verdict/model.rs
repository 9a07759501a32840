//! Input and result of the verdict.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{ValueDigests, replica_state::UNREPLAYABLE};
use crate::replog::content::LogSnapshot;
use crate::replog::{
    HistorySummary, LogFinding, PositionSpan, ReplicaSummary, group_size,
    positions::describe_counted,
};

/// An answer of the engineer, or of the evidence.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum TriageAnswer {
    /// Yes.
    Yes,
    /// No.
    No,
    /// Unknown, or not asked.
    #[default]
    Unsure,
}

impl TriageAnswer {
    /// Returns the answer as one word.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Yes => "yes",
            Self::No => "no",
            Self::Unsure => "unsure",
        }
    }
}

/// The engineer's three answers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TriageAnswers {
    /// Does the scheduler keep failing over?
    pub failing_over: TriageAnswer,
    /// Do the logs show unusual replica messages?
    pub unusual_messages: TriageAnswer,
    /// Is the log missing or corrupt on any replica?
    pub log_corrupt: TriageAnswer,
}

/// The leadership, according to logs and ZooKeeper.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LeaderStability {
    /// One stable leader.
    Stable,
    /// The leader keeps changing, and Mesos is not the cause.
    Flapping,
    /// Leaders stop because they cannot register with Mesos.
    NotRegistering,
    /// Unknown.
    #[default]
    Unknown,
}

/// Unusual replica messages in the scheduler logs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UnusualMessages {
    /// Whether there are such messages; unsure if no log was read.
    pub unusual: TriageAnswer,
    /// How many of which kind, as text.
    pub description: String,
}

/// Purpose of the verdict.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum VerdictMode {
    /// Something is wrong: is it the log?
    #[default]
    Damage,
    /// You want to roll back to a backup, so the last copy may be given up.
    Rollback,
}

/// One replica.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ReplicaEvidence {
    pub host: String,
    /// The contents of its directory; `None` if it could not be read.
    pub summary: Option<ReplicaSummary>,
    /// Digests of its values, if known. Without them, replicas cannot be compared position by position.
    pub digests: Option<ValueDigests>,
    /// A process held its lock while it was read, so its end may have moved.
    pub is_running: bool,
}

impl ReplicaEvidence {
    /// Creates a replica of which only the summary is known.
    pub fn new(host: impl Into<String>, summary: Option<ReplicaSummary>) -> Self {
        Self {
            host: host.into(),
            summary,
            digests: None,
            is_running: false,
        }
    }

    /// Returns whether any entry can still be read from its files.
    pub(super) fn has_entries(&self) -> bool {
        self.summary
            .as_ref()
            .is_some_and(|summary| summary.salvage.learned > 0 || summary.mesos_view.actions > 0)
    }

    /// Returns its findings; none if it could not be read.
    pub(super) fn findings(&self) -> impl Iterator<Item = &LogFinding> {
        self.summary.iter().flat_map(|summary| &summary.findings)
    }

    /// Returns its first finding with this code.
    pub(super) fn finding(&self, code: &str) -> Option<&LogFinding> {
        self.summary.as_ref()?.finding(code)
    }

    /// Returns the first position after truncation.
    pub(super) fn begin(&self) -> Option<u64> {
        self.summary.as_ref()?.mesos_view.begin
    }

    /// Returns the highest position.
    pub(super) fn end(&self) -> Option<u64> {
        self.summary.as_ref()?.mesos_view.end
    }

    /// Returns the newest complete snapshot.
    pub(super) fn newest_snapshot(&self) -> Option<&LogSnapshot> {
        self.summary.as_ref()?.content.newest_snapshot()
    }
}

/// The recommended action.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", tag = "decision")]
pub enum LogDecision {
    /// The log is healthy.
    Healthy,
    /// Initialize a new log on all replicas, and restore a backup into it.
    Reinitialize,
    /// One good copy is left: back it up first, and initialize nothing.
    DoNotTouchSurvivor {
        /// Its host.
        host: String,
    },
    /// One replica is bad, and the others are a quorum: rename its log directory, do not initialize a new one,
    /// and start its scheduler.
    OneReplicaOnly {
        /// Its host; the first one if there are several.
        host: String,
        /// The other bad replicas, to be repaired one after another.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        then: Vec<String>,
    },
    /// The log is healthy; check Mesos and ZooKeeper.
    NotTheLog,
    /// Not enough is known.
    CannotTell,
}

impl LogDecision {
    /// Returns the decision as one word, the same in runbooks and in JSON.
    pub fn as_str(&self) -> &'static str {
        match self {
            Self::Healthy => "healthy",
            Self::Reinitialize => "reinitialize",
            Self::DoNotTouchSurvivor { .. } => "survivor",
            Self::OneReplicaOnly { .. } => "one_replica",
            Self::NotTheLog => "not_the_log",
            Self::CannotTell => "cannot_tell",
        }
    }

    /// Returns the host that the decision is about.
    pub fn host(&self) -> Option<&str> {
        match self {
            Self::DoNotTouchSurvivor { host } | Self::OneReplicaOnly { host, .. } => Some(host),
            _ => None,
        }
    }

    /// Returns what to do, in one line.
    pub fn headline(&self) -> String {
        match self {
            Self::Healthy => "the log is healthy".to_owned(),
            Self::Reinitialize => {
                "rename the old logs, initialize new ones on every host, and restore a backup"
                    .to_owned()
            }
            Self::DoNotTouchSurvivor { host } => {
                format!(
                    "{host} has the only good copy of the log: initialize no replica, and back up its log directory first"
                )
            }
            Self::OneReplicaOnly { host, then } if then.is_empty() => {
                format!(
                    "only {host} is bad: rename its log directory, do not initialize a new one, start its scheduler"
                )
            }
            Self::OneReplicaOnly { host, then } => format!(
                "{host}, {0} are bad, and the others are a quorum: rename the log directory on {host}, do not initialize a new one, start \
                 its scheduler and wait until it votes; then {0}",
                then.join(", ")
            ),
            Self::NotTheLog => {
                "the log is healthy: check Mesos, the registration and ZooKeeper".to_owned()
            }
            Self::CannotTell => "not enough is known to judge the log".to_owned(),
        }
    }
}

/// The place at which to see a reason.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EvidencePointer {
    /// The replica; absent for the scheduler logs.
    pub replica: Option<String>,
    /// Code of the finding, or type of evidence.
    pub code: String,
    /// The file in the replica's directory.
    pub file: Option<String>,
    /// Byte offset in that file.
    pub offset: Option<u64>,
    /// The positions.
    pub positions: Vec<PositionSpan>,
}

impl EvidencePointer {
    /// Maximum number of spans: this only shows where to look, and the finding has all of them.
    const SPANS_MAX: usize = 4;

    pub(super) fn to_finding(host: &str, finding: &LogFinding) -> Self {
        Self {
            file: finding.file.clone(),
            offset: finding.offset,
            ..Self::on_host(host, &finding.code, &finding.positions)
        }
    }

    pub(super) fn new(code: &str) -> Self {
        Self {
            code: code.to_owned(),
            ..Self::default()
        }
    }

    pub(super) fn on_host(host: &str, code: &str, spans: &[PositionSpan]) -> Self {
        let positions = spans.iter().copied().take(Self::SPANS_MAX).collect();
        Self {
            replica: Some(host.to_owned()),
            positions,
            ..Self::new(code)
        }
    }
}

/// A sentence and its evidence.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct VerdictReason {
    /// The sentence.
    pub text: String,
    /// The places at which to see it.
    pub evidence: Vec<EvidencePointer>,
    /// The text without its explanation and advice, for a headline.
    #[serde(skip)]
    pub finding: String,
}

impl From<String> for VerdictReason {
    fn from(finding: String) -> Self {
        Self {
            text: finding.clone(),
            evidence: Vec::new(),
            finding,
        }
    }
}

impl From<&str> for VerdictReason {
    fn from(finding: &str) -> Self {
        finding.to_owned().into()
    }
}

/// A finding, followed by its explanation or by advice.
pub(super) fn explained(finding: impl Into<String>, more: impl std::fmt::Display) -> VerdictReason {
    let finding = finding.into();
    VerdictReason {
        text: format!("{finding}. {more}"),
        evidence: Vec::new(),
        finding,
    }
}

impl VerdictReason {
    /// Evidence code for a replica that was down when the others were restored.
    pub(super) const OLDER_THAN_RESTORE: &str = "older-than-restore";

    /// Evidence code for such a replica that would take too long to fill its holes.
    pub(super) const TOO_MANY_HOLES: &str = "too-many-holes";

    /// Evidence code for replicas with other values than the rest.
    pub(super) const VALUES_DIFFER: &str = "values-differ";

    /// Evidence code for a replica that stopped while it copied from the others.
    pub(super) const CATCHES_UP: &str = "catches-up";

    /// Evidence code for data that can still be read, although no replica would load it.
    pub(super) const REBUILD: &str = "rebuild";
}

/// One of the three questions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum TriageQuestion {
    /// Does the scheduler keep failing over?
    A1,
    /// Do the logs show unusual replica messages?
    A2,
    /// Is the log missing or corrupt on any replica?
    A3,
}

impl TriageQuestion {
    /// Returns the finding that the question asks about, to follow "Seen:" or "no".
    pub fn label(self) -> &'static str {
        match self {
            Self::A1 => "changing leaders",
            Self::A2 => "unusual replica messages",
            Self::A3 => "lost or damaged logs",
        }
    }

    /// Returns the complete question.
    pub fn text(self) -> &'static str {
        match self {
            Self::A1 => "does the leader keep changing",
            Self::A2 => "do the logs show unusual replica messages",
            Self::A3 => "is the log missing or corrupt on any replica",
        }
    }
}

/// The engineer's answer and the evidence for one question.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AnswerCheck {
    /// The question.
    pub question: TriageQuestion,
    /// Its text.
    pub asked: String,
    /// The engineer's answer.
    pub answered: TriageAnswer,
    /// The answer of the evidence.
    pub evidence: TriageAnswer,
    /// The evidence in words.
    pub says: String,
    /// One is yes and the other no.
    pub contradicts: bool,
}

/// Input of the verdict.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct VerdictInput {
    /// One per scheduler.
    pub replicas: Vec<ReplicaEvidence>,
    /// `-native_log_quorum_size`.
    pub quorum: u32,
    /// The engineer's answers.
    pub answers: TriageAnswers,
    /// The leadership, according to logs and ZooKeeper.
    pub leadership: LeaderStability,
    /// The reason for that, as text.
    pub leadership_description: String,
    /// Unusual replica messages in the scheduler logs.
    pub messages: UnusualMessages,
    /// Purpose of the verdict.
    pub mode: VerdictMode,
    /// Excluded schedulers, whose replicas are not read.
    pub excluded: Vec<String>,
    /// Number of running tasks, according to the Mesos master; `None` if it was not asked.
    pub running_tasks: Option<u64>,
    /// The framework ids that existed when these tasks were counted; empty if they are unknown.
    pub known_frameworks: std::collections::BTreeSet<String>,
    /// Positions that a recovered log lacks knowingly: they count as no damage.
    pub accepted_losses: Vec<PositionSpan>,
    /// The replicas' [`Reading`](crate::replog::Reading), the current history first. If it is empty, the losses of a
    /// recovered log are unknown.
    pub histories: Vec<HistorySummary>,
    /// Replicas that count as unread because they are only copies, each with its original.
    pub originals: std::collections::BTreeMap<String, String>,
}

impl VerdictInput {
    /// Returns how many replicas belong to the quorum, but are not listed here.
    pub fn unlisted_replicas(&self) -> usize {
        group_size(self.quorum as usize).saturating_sub(self.replicas.len() + self.excluded.len())
    }
}

/// One replica, judged, as a table row.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReplicaVerdict {
    /// Its host.
    pub host: String,
    /// State of its log, in a few words.
    pub log: String,
    /// Its positions.
    pub holds: String,
    /// Whether a cluster can use it.
    pub fit: TriageAnswer,
}

/// The decision and its reasons.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LogVerdict {
    /// The recommended action.
    pub decision: LogDecision,
    /// Reasons: first the decisive one, then one per replica.
    pub reasons: Vec<VerdictReason>,
    /// Missing information that would make the verdict better.
    pub missing: Vec<String>,
    /// The engineer's answers, compared with the evidence.
    pub answers: Vec<AnswerCheck>,
    /// Hosts whose log directory must be backed up first.
    pub copy_first: Vec<String>,
    /// All replicas.
    pub replicas: Vec<ReplicaVerdict>,
    /// Positions that were written, but that the last good copy lacks. They are lost.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lacks: Vec<PositionSpan>,
    /// Whether it also lacks entries after these.
    #[serde(default)]
    pub lacks_end: TriageAnswer,
}

impl LogVerdict {
    /// Returns the reasons that have evidence with this code.
    fn reasons_with(&self, code: &'static str) -> impl Iterator<Item = &VerdictReason> {
        self.reasons
            .iter()
            .filter(move |reason| reason.evidence.iter().any(|pointer| pointer.code == code))
    }

    fn has_reason(&self, code: &'static str) -> bool {
        self.reasons_with(code).next().is_some()
    }

    /// True if every replica has a log that Mesos can read, but Aurora cannot.
    pub fn is_unreplayable(&self) -> bool {
        self.replicas
            .iter()
            .all(|replica| replica.log == UNREPLAYABLE)
    }

    /// Returns what is wrong, in a few words; the headline says what to do.
    pub fn diagnosis(&self) -> String {
        let any_good = self
            .replicas
            .iter()
            .any(|replica| replica.fit == TriageAnswer::Yes);
        match &self.decision {
            LogDecision::Healthy => "The replicated log is healthy".to_owned(),
            LogDecision::Reinitialize if any_good => {
                "The replicated log cannot be trusted".to_owned()
            }
            LogDecision::Reinitialize if self.is_unreplayable() => {
                "The replicated log cannot be replayed".to_owned()
            }
            LogDecision::Reinitialize => "The replicated log is lost".to_owned(),
            LogDecision::DoNotTouchSurvivor { .. } if self.needs_rebuild() => {
                "The replicated log is damaged, but can be rebuilt".to_owned()
            }
            LogDecision::DoNotTouchSurvivor { host } if self.copy_first.len() < 2 => {
                format!("{host} has the only good copy of the log")
            }
            LogDecision::DoNotTouchSurvivor { .. } => {
                format!("{} have good copies of the log", self.copy_first.join(", "))
            }
            LogDecision::OneReplicaOnly { host, then } if then.is_empty() => {
                format!("Only the log of {host} is bad")
            }
            LogDecision::OneReplicaOnly { host, then } => {
                format!("The logs of {host}, {} are bad", then.join(", "))
            }
            LogDecision::NotTheLog => "The replicated log is not the problem".to_owned(),
            LogDecision::CannotTell => "The state of the replicated log is UNKNOWN".to_owned(),
        }
    }

    /// Returns what to do, in one line, with all good copies.
    pub fn headline(&self) -> String {
        match (&self.decision, self.copy_first.as_slice()) {
            (LogDecision::DoNotTouchSurvivor { .. }, several) if self.needs_rebuild() => format!(
                "the log can be rebuilt from what is left on {}: initialize no replica, and back up these log directories first",
                several.join(", ")
            ),
            (LogDecision::DoNotTouchSurvivor { .. }, several @ [_, _, ..]) => format!(
                "{} have good copies of the log: initialize no replica, and back up their log directories first",
                several.join(", ")
            ),
            (LogDecision::OneReplicaOnly { host, then }, _)
                if then.is_empty() && self.has_reason(VerdictReason::OLDER_THAN_RESTORE) =>
            {
                format!(
                    "{host} is OLDER THAN THE RESTORE: rename its log directory, do not initialize a new one, start its scheduler"
                )
            }
            (LogDecision::Healthy, _) if self.has_reason(VerdictReason::CATCHES_UP) => {
                let hosts: Vec<&str> = self
                    .reasons_with(VerdictReason::CATCHES_UP)
                    .flat_map(|reason| &reason.evidence)
                    .filter_map(|pointer| pointer.replica.as_deref())
                    .collect();
                format!(
                    "{}. Start {}: the missing entries are copied from the other schedulers",
                    self.decision.headline(),
                    hosts.join(" and ")
                )
            }
            (decision, _) => decision.headline(),
        }
    }

    /// Returns how the state can be restored, and what that costs.
    pub fn describe_recovery(&self) -> String {
        match &self.decision {
            LogDecision::DoNotTouchSurvivor { host } => {
                let from = if self.needs_rebuild() {
                    "what is left"
                } else {
                    host
                };
                format!("from {from}; loses {}", self.describe_copy_loss())
            }
            _ => "kills tasks that no backup or log has".to_owned(),
        }
    }

    /// Returns whether no replica can start, but a new log can be built from the files.
    pub fn needs_rebuild(&self) -> bool {
        self.has_reason(VerdictReason::REBUILD)
    }

    /// Returns what is lost if the last good copy is used on every host.
    pub fn describe_copy_loss(&self) -> String {
        let entries = || format!("the entries at {}", describe_counted(&self.lacks));
        match (self.lacks.is_empty(), self.lacks_end) {
            (true, TriageAnswer::No) => "nothing, as far as is known".to_owned(),
            (true, TriageAnswer::Unsure) => "perhaps some entries".to_owned(),
            (true, TriageAnswer::Yes) => "all later changes".to_owned(),
            (false, TriageAnswer::No) => entries(),
            (false, TriageAnswer::Unsure) => format!("{}, and perhaps later ones", entries()),
            (false, TriageAnswer::Yes) => format!("{}, and all later changes", entries()),
        }
    }

    /// Returns what happens to the cluster if the session is aborted.
    pub fn describe_abort(&self, can_block_starts: bool) -> String {
        const RISK: &str =
            "with this log, its schedulers could lose the rest of the data, or orphan every task";
        if self.allows_start() {
            "can start again with the log that it had".to_owned()
        } else if can_block_starts {
            format!(
                "STAYS DOWN: {RISK}. After the undo, no scheduler that this session has stopped can start"
            )
        } else {
            format!(
                "STAYS DOWN: {RISK}. Their start cannot be blocked here, so others CAN STILL START them"
            )
        }
    }

    /// Returns hosts outside a good quorum whose log has another state and votes. With an election it could
    /// replace the quorum's state, so their schedulers must not start.
    pub fn conflicting_hosts(&self) -> Vec<&str> {
        let LogDecision::OneReplicaOnly { host, then } = &self.decision else {
            return Vec::new();
        };
        let hosts = std::iter::once(host).chain(then).map(String::as_str);
        hosts
            .filter(|host| {
                self.conflict_evidence()
                    .any(|pointer| pointer.replica.as_deref() == Some(host))
            })
            .collect()
    }

    /// Describes a replica that was down when the others were restored.
    pub fn why_older(&self, host: &str) -> Option<&str> {
        let mut reasons = self.reasons_with(VerdictReason::OLDER_THAN_RESTORE);
        let reason = reasons.find(|reason| {
            let mut pointers = reason.evidence.iter();
            pointers.any(|pointer| pointer.replica.as_deref() == Some(host))
        })?;
        let finding = reason.text.trim_end_matches(super::STALE_ADVICE);
        Some(finding.trim_end_matches([' ', '.']))
    }

    pub fn has_too_many_holes(&self, host: &str) -> bool {
        self.reasons_with(VerdictReason::TOO_MANY_HOLES)
            .flat_map(|reason| &reason.evidence)
            .any(|pointer| pointer.replica.as_deref() == Some(host))
    }

    /// Returns the reason if replicas have different values.
    pub fn difference_reason(&self) -> Option<&str> {
        Some(&self.reasons_with(VerdictReason::VALUES_DIFFER).next()?.text)
    }

    /// Returns the evidence for more than one state.
    fn conflict_evidence(&self) -> impl Iterator<Item = &EvidencePointer> {
        let pointers = self.reasons.iter().flat_map(|reason| &reason.evidence);
        pointers.filter(|pointer| {
            [
                VerdictReason::OLDER_THAN_RESTORE,
                VerdictReason::VALUES_DIFFER,
            ]
            .contains(&pointer.code.as_str())
        })
    }

    /// Returns whether the replicas have more than one state.
    pub fn has_conflicting_states(&self) -> bool {
        self.conflict_evidence().next().is_some()
    }

    /// Returns whether schedulers may start, except on the hosts in [`Self::conflicting_hosts`]: a quorum has one
    /// state.
    pub fn allows_start(&self) -> bool {
        matches!(
            self.decision,
            LogDecision::Healthy | LogDecision::NotTheLog | LogDecision::OneReplicaOnly { .. }
        )
    }

    /// Says why a scheduler must not start with this replica as it is. A session first renames such a log, or starts nothing.
    pub fn why_no_start(&self, replica: Option<&ReplicaEvidence>) -> Option<String> {
        let why = match replica
            .and_then(|replica| Some((replica.host.as_str(), replica.summary.as_ref()?)))
        {
            None => "its log was not read",
            Some((_, summary)) if summary.start_loses_data() => {
                "a start deletes what is left of its log"
            }
            Some(_) if !self.allows_start() => "no quorum of the logs is known to be good",
            Some((host, _)) if self.has_too_many_holes(host) => "its log has too many holes",
            Some((host, _)) if self.conflicting_hosts().contains(&host) => {
                "its log could replace that of the others"
            }
            Some(_) => return None,
        };
        Some(why.to_owned())
    }

    /// Returns the answers that the evidence contradicts.
    pub fn contradicted_answers(&self) -> impl Iterator<Item = &AnswerCheck> {
        self.answers.iter().filter(|answer| answer.contradicts)
    }
}
