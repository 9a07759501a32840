//! The result of `firstlight doctor`: one row for each check.

use schemars::{JsonSchema, Schema, schema_for};
use serde::Serialize;

use session::Finding;
use text::words;

/// The version of the JSON format.
const FORMAT: u32 = 1;

/// The result of a check. Unknown never counts as good or bad.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum CheckState {
    /// Good.
    Well,
    /// It could not be checked.
    Unknown,
    /// Bad: it has to be fixed.
    NotWell,
}

impl From<Finding> for CheckState {
    fn from(finding: Finding) -> Self {
        match finding {
            Finding::Holds => Self::Well,
            Finding::Unknown => Self::Unknown,
            Finding::Fails => Self::NotWell,
        }
    }
}

/// The checks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum CheckKind {
    /// The host answers, and is the expected machine and user.
    Reach,
    /// One ssh connection carries several commands at once.
    SshLimits,
    /// That user may change everything that a restore changes, without a password.
    User,
    /// Its clock agrees with this machine's.
    Clock,
    /// Its service manager knows the scheduler.
    Service,
    /// The flags file can be read and edited, and has the real master address.
    Flags,
    /// The replicated log is in the inventory's directory, belongs to the scheduler's user, and can be renamed.
    LogDir,
    /// The replica in that directory votes, and is not damaged.
    Log,
    /// The disk has room for a new log next to the old one.
    Room,
    /// The programs that the procedure runs are installed.
    Tools,
    /// The master address for isolated schedulers does not answer.
    PreparedMaster,
    /// The scheduler answers.
    Scheduler,
    /// It has the inventory's release.
    Version,
    /// It runs with the inventory's quorum.
    Quorum,
    /// The running scheduler has the inventory's directories and address.
    Inventory,
    /// The inventory and ZooKeeper have as many schedulers as the quorum needs.
    Replicas,
    /// One scheduler leads and is advertised.
    Leader,
    /// A recent backup can be restored.
    Backups,
    /// The Mesos master answers.
    Master,
    /// No session is in progress on the cluster.
    Session,
    /// Its runbooks can begin, by their first checks.
    Ready,
    /// The cluster is up, by the final checks of its runbooks.
    Serves,
    /// The scheduler lets this machine stage and commit a backup.
    Login,
    /// No instance has several active tasks, and no job several active updates.
    Tasks,
}

impl CheckKind {
    /// Creates its row, without a host and without advice.
    pub fn row(self, state: CheckState, message: String) -> CheckRow {
        CheckRow {
            check: self,
            host: None,
            state,
            seen: message,
            mend: None,
            reason: None,
            is_explained: false,
        }
    }

    pub fn good(self, message: impl Into<String>) -> CheckRow {
        self.row(CheckState::Well, message.into())
    }

    pub fn unknown(self, message: impl Into<String>) -> CheckRow {
        self.row(CheckState::Unknown, message.into())
    }

    pub fn bad(self, message: impl Into<String>) -> CheckRow {
        self.row(CheckState::NotWell, message.into())
    }

    pub fn good_if(self, is_good: bool, message: String) -> CheckRow {
        if is_good {
            self.good(message)
        } else {
            self.bad(message)
        }
    }

    /// Its name in a table.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Reach => "reached",
            Self::SshLimits => "ssh limits",
            Self::User => "user",
            Self::Clock => "clock",
            Self::Service => "service",
            Self::Flags => "flags file",
            Self::LogDir => "log directory",
            Self::Log => "the log",
            Self::Room => "free space",
            Self::Tools => "tools",
            Self::PreparedMaster => "isolation",
            Self::Scheduler => "scheduler",
            Self::Version => "release",
            Self::Quorum => "quorum",
            Self::Inventory => "inventory",
            Self::Replicas => "replicas",
            Self::Leader => "leader",
            Self::Backups => "backups",
            Self::Master => "master",
            Self::Session => "session",
            Self::Ready => "ready",
            Self::Serves => "is up",
            Self::Login => "login",
            Self::Tasks => "tasks",
        }
    }
}

/// Why a row does not pass, where code decides on that.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RowReason {
    /// The advice is to start or restart the host's service. The judgement of all hosts can withdraw it.
    NeedsStart,
    /// The host's data has to be renamed, so that it is copied from the others.
    StaleData,
    /// The host's data needs no repair: it is being copied from the others.
    CopiesData,
    /// The host's data is deleted, and exists only as long as a process has it open.
    DataOnlyOpen,
    /// A later step of a recovery would be refused.
    PlanRefused,
    /// A recovery can run, but not by every route.
    RouteClosed,
    /// The check passes, but somebody should look at what it has found.
    Warning,
    /// No leader serves the clients.
    NotServing,
}

/// One check.
#[derive(Clone, Serialize, JsonSchema)]
pub struct CheckRow {
    /// What.
    pub check: CheckKind,
    /// The host; none for the cluster.
    pub host: Option<String>,
    /// Its result.
    pub state: CheckState,
    /// The finding in words.
    pub seen: String,
    /// How to fix it; none if there is nothing to fix.
    pub mend: Option<String>,
    #[serde(skip)]
    pub reason: Option<RowReason>,
    /// True if a row about a session explains it. The text then only names it.
    #[serde(skip)]
    pub is_explained: bool,
}

impl CheckRow {
    /// Adds why it does not pass, unless the check is good.
    #[must_use]
    pub fn with_reason(mut self, reason: RowReason) -> Self {
        if self.state != CheckState::Well {
            self.reason = Some(reason);
        }
        self
    }

    /// Adds why a check that passes is worth reading.
    #[must_use]
    pub fn with_remark(self, reason: RowReason) -> Self {
        let reason = Some(reason);
        Self { reason, ..self }
    }

    /// Adds an advice that starts or restarts the host's service.
    #[must_use]
    pub fn with_advice_to_start(self, advice: impl Into<String>) -> Self {
        self.with_advice(advice).with_reason(RowReason::NeedsStart)
    }

    /// Adds how to fix it, unless the check is good.
    #[must_use]
    pub fn with_advice(mut self, advice: impl Into<String>) -> Self {
        self.mend = (self.state != CheckState::Well).then(|| advice.into());
        self
    }

    #[must_use]
    pub fn on_host(mut self, host: &str) -> Self {
        self.host = Some(host.to_owned());
        self
    }

    pub fn is_on_host(&self, host: &str) -> bool {
        self.host.as_deref() == Some(host)
    }
}

/// The cost of losing the replicated log now, and the length of a restore.
#[derive(Default, Serialize, JsonSchema)]
pub struct Readiness {
    /// The newest backup that is safe to restore; none if none was found.
    pub backup: Option<UsableBackup>,
    /// The effect of restoring it now; none if it is unknown.
    pub loss: Option<PredictedLoss>,
    /// Why the effect is unknown. Together with `loss`: why its numbers are only lower limits.
    pub unknown: Option<String>,
    /// Earlier sessions of this machine's user that stopped this cluster and started it again.
    pub restores: OutageHistory,
}

/// A backup that is safe to restore.
#[derive(Serialize, JsonSchema)]
pub struct UsableBackup {
    /// For the metrics, if the system's backups are not hourly.
    #[serde(skip)]
    pub age_limit_seconds: Option<u64>,
    /// The host that has it.
    pub host: String,
    /// Its path there.
    pub path: String,
    /// When it was made, in milliseconds since 1970 UTC.
    pub utc_ms: Option<i64>,
}

/// The effect of restoring a backup on the running tasks.
#[derive(Serialize, JsonSchema)]
pub struct PredictedLoss {
    /// Running tasks that Aurora would kill, because the backup does not have them.
    pub kills: u64,
    /// Running tasks with an unknown fate.
    pub unknown: u64,
    /// Jobs that are newer than the backup, and would have to be created again.
    pub new_jobs: u64,
    /// The owners of the killed tasks, with the number of their jobs.
    pub owners: Vec<OwnerLoss>,
    /// Jobs that lose tasks, and whose owner is unknown.
    pub jobs_without_owner: u64,
}

/// The jobs of one owner that lose tasks.
#[derive(Serialize, JsonSchema)]
pub struct OwnerLoss {
    /// The owner.
    pub owner: String,
    /// The number of jobs.
    pub jobs: u64,
}

/// The length of earlier outages.
#[derive(Default, Serialize, JsonSchema)]
pub struct OutageHistory {
    /// The number of sessions.
    pub sessions: u64,
    /// The median outage in milliseconds; none without a session.
    pub median_ms: Option<u64>,
    /// The longest outage in milliseconds; none without a session.
    pub longest_ms: Option<u64>,
}

impl OutageHistory {
    /// Summarises these outages, in milliseconds.
    pub fn from_outages(mut outages: Vec<u64>) -> Self {
        outages.sort_unstable();
        let lower = outages.get(outages.len().saturating_sub(1) / 2);
        let upper = outages.get(outages.len() / 2);
        Self {
            sessions: outages.len() as u64,
            median_ms: lower
                .zip(upper)
                .map(|(lower, upper)| lower.midpoint(*upper)),
            longest_ms: outages.last().copied(),
        }
    }

    /// Describes how long earlier outages were.
    pub fn describe(&self) -> String {
        match (self.median_ms, self.longest_ms) {
            (Some(only), _) if self.sessions == 1 => format!(
                "The cluster was stopped for {} in the only earlier session.",
                words::duration(only)
            ),
            (Some(median), Some(longest)) => format!(
                "The cluster was stopped for {} (median) in {}, at most {}.",
                words::duration(median),
                words::count(self.sessions, "earlier session"),
                words::duration(longest)
            ),
            _ => "No session has restored this cluster yet, so the length of the outage is \
                  unknown. `firstlight drill` measures one on a practice cluster."
                .to_owned(),
        }
    }
}

/// The result of all checks.
#[derive(Serialize, JsonSchema)]
pub struct CheckUp {
    /// The version of this shape: 1.
    pub format: u32,
    /// The cluster's name.
    pub cluster: String,
    /// The worst result of all rows: bad, else unknown, else good.
    pub state: CheckState,
    /// The rows, those of the cluster first.
    pub rows: Vec<CheckRow>,
    /// The cost of losing the log now; none for other systems than Aurora.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub readiness: Option<Readiness>,
    /// For etcd: the newest snapshot that can be restored. Aurora's is in `readiness`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<UsableBackup>,
}

impl CheckUp {
    /// Creates the result of these rows. Without a row it is unknown.
    pub fn new(cluster: &str, rows: Vec<CheckRow>) -> Self {
        let state = rows
            .iter()
            .map(|row| row.state)
            .max()
            .unwrap_or(CheckState::Unknown);
        Self {
            format: FORMAT,
            cluster: cluster.to_owned(),
            state,
            rows,
            readiness: None,
            backup: None,
        }
    }

    /// Counts the rows with this result.
    pub fn count(&self, state: CheckState) -> usize {
        self.rows.iter().filter(|row| row.state == state).count()
    }
}

/// Returns the JSON Schema of the result.
pub fn schema() -> Schema {
    schema_for!(CheckUp)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn worst_row_counts_and_no_rows_are_unknown() {
        let row = |state| CheckKind::Reach.row(state, String::new());
        for (states, expected) in [
            (vec![], CheckState::Unknown),
            (vec![CheckState::Well, CheckState::Well], CheckState::Well),
            (
                vec![CheckState::Well, CheckState::Unknown],
                CheckState::Unknown,
            ),
            (
                vec![CheckState::NotWell, CheckState::Unknown, CheckState::Well],
                CheckState::NotWell,
            ),
        ] {
            assert_eq!(
                CheckUp::new("west", states.iter().copied().map(row).collect()).state,
                expected,
                "{states:?}"
            );
        }
    }

    #[test]
    fn the_median_of_an_even_count_averages_the_middle_outages() {
        let median = |outages: &[u64]| OutageHistory::from_outages(outages.to_vec()).median_ms;
        assert_eq!(median(&[]), None);
        assert_eq!(median(&[30, 10]), Some(20));
        assert_eq!(median(&[30, 10, 11]), Some(11));
    }
}
