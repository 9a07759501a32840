//! Input and result of the verdict.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Values, replica_state::POISONED};
use crate::replog::content::SnapshotAt;
use crate::replog::{Finding, Span, Summary, group_size, positions::counted};

/// An answer of the engineer, or of the evidence.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Answer {
    /// Yes.
    Yes,
    /// No.
    No,
    /// Unknown, or not asked.
    #[default]
    Unsure,
}

impl Answer {
    /// Returns the answer as one word.
    pub fn word(self) -> &'static str {
        match self {
            Self::Yes => "yes",
            Self::No => "no",
            Self::Unsure => "unsure",
        }
    }
}

/// The engineer's three answers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Answers {
    /// Does the scheduler keep failing over?
    pub failing_over: Answer,
    /// Do the logs show unusual replica messages?
    pub unusual_messages: Answer,
    /// Is the log missing or corrupt on any replica?
    pub log_corrupt: Answer,
}

/// The leadership, according to logs and ZooKeeper.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Leadership {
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
pub struct Messages {
    /// Whether there are such messages; unsure if no log was read.
    pub unusual: Answer,
    /// How many of which kind, as text.
    pub says: String,
}

/// Purpose of the verdict.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Mode {
    /// Something is wrong: is it the log?
    #[default]
    Damage,
    /// You want to roll back to a backup, so the last copy may be given up.
    Rollback,
}

/// One replica.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Replica {
    pub host: String,
    /// The contents of its directory; `None` if it could not be read.
    pub summary: Option<Summary>,
    /// Digests of its values, if known. Without them, replicas cannot be compared position by position.
    pub values: Option<Values>,
    /// A process held its lock while it was read, so its end may have moved.
    pub live: bool,
}

impl Replica {
    /// Creates a replica of which only the summary is known.
    pub fn new(host: impl Into<String>, summary: Option<Summary>) -> Self {
        Self {
            host: host.into(),
            summary,
            values: None,
            live: false,
        }
    }

    /// Returns whether any entry can still be read from its files.
    pub(super) fn has_entries(&self) -> bool {
        self.summary
            .as_ref()
            .is_some_and(|summary| summary.salvage.learned > 0 || summary.mesos_view.actions > 0)
    }

    /// Returns its findings; none if it could not be read.
    pub(super) fn findings(&self) -> impl Iterator<Item = &Finding> {
        self.summary.iter().flat_map(|summary| &summary.findings)
    }

    /// Returns its first finding with this code.
    pub(super) fn finding(&self, code: &str) -> Option<&Finding> {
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
    pub(super) fn newest_snapshot(&self) -> Option<&SnapshotAt> {
        self.summary.as_ref()?.content.newest_snapshot()
    }
}

/// The recommended action.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", tag = "decision")]
pub enum Decision {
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

impl Decision {
    /// Returns the decision as one word, the same in runbooks and in JSON.
    pub fn word(&self) -> &'static str {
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
pub struct Pointer {
    /// The replica; absent for the scheduler logs.
    pub replica: Option<String>,
    /// Code of the finding, or type of evidence.
    pub code: String,
    /// The file in the replica's directory.
    pub file: Option<String>,
    /// Byte offset in that file.
    pub offset: Option<u64>,
    /// The positions.
    pub positions: Vec<Span>,
}

impl Pointer {
    /// Maximum number of spans: this only shows where to look, and the finding has all of them.
    const SPANS: usize = 4;

    pub(super) fn finding(host: &str, finding: &Finding) -> Self {
        Self {
            file: finding.file.clone(),
            offset: finding.offset,
            ..Self::on(host, &finding.code, &finding.positions)
        }
    }

    pub(super) fn of(code: &str) -> Self {
        Self {
            code: code.to_owned(),
            ..Self::default()
        }
    }

    pub(super) fn on(host: &str, code: &str, spans: &[Span]) -> Self {
        let positions = spans.iter().copied().take(Self::SPANS).collect();
        Self {
            replica: Some(host.to_owned()),
            positions,
            ..Self::of(code)
        }
    }
}

/// A sentence and its evidence.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Reason {
    /// The sentence.
    pub text: String,
    /// The places at which to see it.
    pub evidence: Vec<Pointer>,
}

impl Reason {
    /// Evidence code for a replica that was down when the others were restored.
    pub(super) const OLDER: &str = "older-than-restore";

    /// Evidence code for replicas with other values than the rest.
    pub(super) const DIFFER: &str = "values-differ";

    /// Evidence code for a replica that stopped while it copied from the others.
    pub(super) const CATCHES_UP: &str = "catches-up";

    /// Evidence code for data that can still be read, although no replica would load it.
    pub(super) const REBUILD: &str = "rebuild";
}

/// One of the three questions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Question {
    /// Does the scheduler keep failing over?
    A1,
    /// Do the logs show unusual replica messages?
    A2,
    /// Is the log missing or corrupt on any replica?
    A3,
}

impl Question {
    /// Returns the finding that the question asks about, to follow "Seen:" or "no".
    pub fn short(self) -> &'static str {
        match self {
            Self::A1 => "changing leaders",
            Self::A2 => "unusual messages",
            Self::A3 => "damaged replicas",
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
// Programs may refer to this name in the schema of `log inspect --json`.
#[schemars(rename = "Beside")]
pub struct AnswerCheck {
    /// The question.
    pub question: Question,
    /// Its text.
    pub asked: String,
    /// The engineer's answer.
    pub answered: Answer,
    /// The answer of the evidence.
    pub evidence: Answer,
    /// The evidence in words.
    pub says: String,
    /// One is yes and the other no.
    pub contradicts: bool,
}

/// Input of the verdict.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Evidence {
    /// One per scheduler.
    pub replicas: Vec<Replica>,
    /// `-native_log_quorum_size`.
    pub quorum: u32,
    /// The engineer's answers.
    pub answers: Answers,
    /// The leadership, according to logs and ZooKeeper.
    pub leadership: Leadership,
    /// The reason for that, as text.
    pub leading: String,
    /// Unusual replica messages in the scheduler logs.
    pub messages: Messages,
    /// Purpose of the verdict.
    pub mode: Mode,
    /// Excluded schedulers, whose replicas are not read.
    pub left_out: Vec<String>,
    /// Number of running tasks, according to the Mesos master; `None` if it was not asked.
    pub running: Option<u64>,
    /// Positions that a recovered log lacks knowingly: they count as no damage.
    pub given_up: Vec<Span>,
}

impl Evidence {
    /// Returns how many replicas belong to the quorum, but are not listed here.
    pub fn unnamed(&self) -> usize {
        group_size(self.quorum as usize).saturating_sub(self.replicas.len() + self.left_out.len())
    }
}

/// One replica, judged, as a table row.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Judged {
    /// Its host.
    pub host: String,
    /// State of its log, in a few words.
    pub log: String,
    /// Its positions.
    pub holds: String,
    /// Whether a cluster can use it.
    pub fit: Answer,
}

/// The decision and its reasons.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Verdict {
    /// The recommended action.
    pub decision: Decision,
    /// Reasons: first the decisive one, then one per replica.
    pub reasons: Vec<Reason>,
    /// Missing information that would make the verdict better.
    pub missing: Vec<String>,
    /// The engineer's answers, compared with the evidence.
    pub answers: Vec<AnswerCheck>,
    /// Hosts whose log directory must be backed up first.
    pub copy_first: Vec<String>,
    /// All replicas.
    pub replicas: Vec<Judged>,
    /// Positions that were written, but that the last good copy lacks. They are lost.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lacks: Vec<Span>,
}

impl Verdict {
    /// Returns the reasons that have evidence with this code.
    fn reasons_with(&self, code: &'static str) -> impl Iterator<Item = &Reason> {
        self.reasons
            .iter()
            .filter(move |reason| reason.evidence.iter().any(|pointer| pointer.code == code))
    }

    fn has_reason(&self, code: &'static str) -> bool {
        self.reasons_with(code).next().is_some()
    }

    /// Returns what is wrong, in a few words; the headline says what to do.
    pub fn diagnosis(&self) -> String {
        let any_good = self
            .replicas
            .iter()
            .any(|replica| replica.fit == Answer::Yes);
        match &self.decision {
            Decision::Healthy => "The replicated log is healthy".to_owned(),
            Decision::Reinitialize if any_good => "The replicated log cannot be trusted".to_owned(),
            Decision::Reinitialize
                if self.replicas.iter().all(|replica| replica.log == POISONED) =>
            {
                "The replicated log cannot be replayed".to_owned()
            }
            Decision::Reinitialize => "The replicated log is lost".to_owned(),
            Decision::DoNotTouchSurvivor { .. } if self.is_rebuilt() => {
                "The replicated log is damaged, but can be rebuilt".to_owned()
            }
            Decision::DoNotTouchSurvivor { host } if self.copy_first.len() < 2 => {
                format!("{host} HAS THE ONLY GOOD COPY OF THE LOG")
            }
            Decision::DoNotTouchSurvivor { .. } => {
                format!("{} HAVE GOOD COPIES OF THE LOG", self.copy_first.join(", "))
            }
            Decision::OneReplicaOnly { host, then } if then.is_empty() => {
                format!("Only the log of {host} is bad")
            }
            Decision::OneReplicaOnly { host, then } => {
                format!("The logs of {host}, {} are bad", then.join(", "))
            }
            Decision::NotTheLog => "The replicated log is not the problem".to_owned(),
            Decision::CannotTell => "The state of the replicated log is UNKNOWN".to_owned(),
        }
    }

    /// Returns what to do, in one line, with all good copies.
    pub fn headline(&self) -> String {
        match (&self.decision, self.copy_first.as_slice()) {
            (Decision::DoNotTouchSurvivor { .. }, several) if self.is_rebuilt() => format!(
                "the log can be rebuilt from what is left on {}: initialize no replica, and back up these log directories first",
                several.join(", ")
            ),
            (Decision::DoNotTouchSurvivor { .. }, several @ [_, _, ..]) => format!(
                "{} have good copies of the log: initialize no replica, and back up their log directories first",
                several.join(", ")
            ),
            (Decision::OneReplicaOnly { host, then }, _)
                if then.is_empty() && self.has_reason(Reason::OLDER) =>
            {
                format!(
                    "{host} is OLDER THAN THE RESTORE: rename its log directory, do not initialize a new one, start its scheduler"
                )
            }
            (Decision::Healthy, _) if self.has_reason(Reason::CATCHES_UP) => {
                let hosts: Vec<&str> = self
                    .reasons_with(Reason::CATCHES_UP)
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
    pub fn way_back(&self) -> String {
        match &self.decision {
            Decision::DoNotTouchSurvivor { host } => {
                let from = if self.is_rebuilt() {
                    "what is left"
                } else {
                    host
                };
                format!("from {from}; loses {}", self.copy_loses())
            }
            _ => "kills tasks started after the backup".to_owned(),
        }
    }

    /// Returns whether no replica can start, but a new log can be built from the files.
    pub fn is_rebuilt(&self) -> bool {
        self.has_reason(Reason::REBUILD)
    }

    /// Returns what is lost if the last good copy is used on every host.
    pub fn copy_loses(&self) -> String {
        if self.lacks.is_empty() {
            return "nothing, as far as is known".to_owned();
        }
        format!("the entries at {}", counted(&self.lacks))
    }

    /// Returns what happens to the cluster if the session is aborted.
    pub fn if_left(&self) -> &'static str {
        if self.lets_start() {
            "is started again with the log that it had"
        } else {
            "STAYS DOWN: with this log, its schedulers could lose the rest of the data, or orphan every task. If \
                 this session has stopped them, it blocks their start after the undo"
        }
    }

    /// Returns hosts outside a good quorum whose log has another state and votes. With an election it could
    /// replace the quorum's state, so their schedulers must not start.
    pub fn contrary(&self) -> Vec<&str> {
        let Decision::OneReplicaOnly { host, then } = &self.decision else {
            return Vec::new();
        };
        let hosts = std::iter::once(host).chain(then).map(String::as_str);
        hosts
            .filter(|host| {
                self.other_states()
                    .any(|pointer| pointer.replica.as_deref() == Some(host))
            })
            .collect()
    }

    /// Returns the reason if replicas have different values.
    pub fn differs(&self) -> Option<&str> {
        Some(&self.reasons_with(Reason::DIFFER).next()?.text)
    }

    /// Returns the evidence for more than one state.
    fn other_states(&self) -> impl Iterator<Item = &Pointer> {
        let pointers = self.reasons.iter().flat_map(|reason| &reason.evidence);
        pointers.filter(|pointer| [Reason::OLDER, Reason::DIFFER].contains(&pointer.code.as_str()))
    }

    /// Returns whether the replicas have more than one state.
    pub fn tells_states_apart(&self) -> bool {
        self.other_states().next().is_some()
    }

    /// Returns whether schedulers may start, except on the hosts in [`Self::conflicting_hosts`]: a quorum has one
    /// state.
    pub fn lets_start(&self) -> bool {
        matches!(
            self.decision,
            Decision::Healthy | Decision::NotTheLog | Decision::OneReplicaOnly { .. }
        )
    }

    /// Returns the answers that the evidence contradicts.
    pub fn contradicted(&self) -> impl Iterator<Item = &AnswerCheck> {
        self.answers.iter().filter(|answer| answer.contradicts)
    }
}
