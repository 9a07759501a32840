//! The result: what a restore would do, to save, show and send.

use std::{collections::BTreeMap, sync::LazyLock};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{
    affected::AffectedTasks,
    framework::FrameworkCheck,
    groups::{FateCounts, ImpactGroup, JobGroup, Resources},
    reverted::Reverted,
    version::VersionCheck,
};
use crate::snapshot::UnknownStores;

/// Version of the JSON format.
pub const FORMAT: u32 = 1;

/// The result as one word.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ImpactVerdict {
    /// No running task would be killed.
    KillsNone,
    /// Running tasks would be killed.
    Kills,
    /// It must not be restored: the master refuses its framework, or Aurora's running tasks belong to another one.
    MustNotRestore,
    /// Unknown.
    Unknown,
}

/// A message with a code for scripts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ImpactNote {
    /// Code, in lower case with dashes.
    pub code: String,
    /// Text.
    pub message: String,
}

/// Main facts of the backup.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BackupFacts {
    /// When it was taken, in milliseconds since the epoch.
    pub timestamp_ms: Option<i64>,
    /// Framework id.
    pub framework_id: Option<String>,
    /// Version of the scheduler that wrote it.
    pub build_version: Option<String>,
    /// Tasks in any state.
    pub tasks: u64,
    /// Tasks in an active state.
    pub active_tasks: u64,
    /// Stores that cannot be read, because they are only in SQL statements.
    #[serde(default, skip_serializing_if = "UnknownStores::is_empty")]
    pub unknown: UnknownStores,
}

/// Main facts of the running cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LiveFacts {
    /// When it was seen, in milliseconds since the epoch.
    pub at_ms: Option<i64>,
    /// Whether the master answered.
    pub master: bool,
    /// Its version.
    pub master_version: Option<String>,
    /// Whether a scheduler answered.
    pub scheduler: bool,
    /// Its version.
    pub scheduler_version: Option<String>,
    /// Number of running and starting tasks; `None` if unknown.
    pub running: Option<u64>,
}

/// The effect of a restore.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RestoreImpact {
    /// Format of this value.
    pub format: u32,
    /// The result as one word.
    pub verdict: ImpactVerdict,
    /// The backup.
    pub backup: BackupFacts,
    /// The running cluster.
    pub live: LiveFacts,
    /// Whether the running tasks can be adopted.
    pub framework: FrameworkCheck,
    /// Whether the scheduler can read the backup.
    pub version: VersionCheck,
    /// The release in the inventory. It only chooses words.
    #[serde(skip)]
    pub site_release: Option<String>,
    /// Tasks by fate.
    pub counts: FateCounts,
    /// The meaning of each fate.
    pub fates: BTreeMap<String, String>,
    /// Resources of the killed tasks.
    pub killed_resources: Resources,
    /// Resources that restarted tasks need.
    pub restarted_resources: Resources,
    /// By role.
    pub by_role: Vec<ImpactGroup>,
    /// By environment.
    pub by_environment: Vec<ImpactGroup>,
    /// By job.
    pub by_job: Vec<JobGroup>,
    /// Everything else that the restore reverts.
    pub reverted: Reverted,
    /// Reasons why it must not be restored.
    pub stops: Vec<ImpactNote>,
    /// Warnings.
    pub warnings: Vec<ImpactNote>,
    /// The unknown facts, with the reason.
    pub unknowns: Vec<ImpactNote>,
    /// Every task that is affected, or may be.
    pub tasks: AffectedTasks,
}

impl RestoreImpact {
    /// Returns how many running tasks would be killed.
    pub fn kills(&self) -> u64 {
        self.counts.kills()
    }

    /// Returns whether the numbers are exact. Otherwise more tasks may be killed, and `unknowns` says why.
    pub fn is_complete(&self) -> bool {
        self.unknowns.is_empty()
    }

    /// Returns whether the restore is allowed although no task of the backup runs, as after a power cut.
    pub fn starts_every_job_again(&self) -> bool {
        self.framework.fate.adopts_nothing() && self.verdict != ImpactVerdict::MustNotRestore
    }

    /// Adds a reason not to restore, for example damage of the file.
    pub fn add_stop(&mut self, code: &str, message: &str) {
        self.stops.push(note(code, message));
        self.verdict = ImpactVerdict::MustNotRestore;
    }

    pub(super) fn add_warning(&mut self, code: &str, message: &str) {
        self.warnings.push(note(code, message));
    }

    pub(super) fn add_unknown(&mut self, code: &str, message: &str) {
        self.unknowns.push(note(code, message));
    }

    /// Returns the jobs with affected tasks.
    pub fn affected_jobs(&self) -> impl Iterator<Item = &JobGroup> {
        self.by_job.iter().filter(|job| job.is_affected())
    }
}

fn note(code: &str, message: &str) -> ImpactNote {
    ImpactNote {
        code: code.to_owned(),
        message: message.to_owned(),
    }
}

static SCHEMA: LazyLock<Value> = LazyLock::new(|| {
    let mut schema = schemars::schema_for!(RestoreImpact);
    schema.insert(
        "title".to_owned(),
        Value::from(format!("What restoring a backup would do, format {FORMAT}")),
    );
    schema.to_value()
});

/// The JSON Schema of [`RestoreImpact`].
pub fn schema() -> &'static Value {
    &SCHEMA
}
