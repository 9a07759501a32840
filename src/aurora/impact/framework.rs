//! Checks whether the master would give a restored scheduler its tasks.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::sides::{BackupSide, LiveSide, MasterAnswer};
use crate::mesos::state::{FrameworkRemoval, FrameworkStatus, MasterState, MesosFramework};
use text::words::{duration, utc_time};

/// State of the backup's framework at the master.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum FrameworkFate {
    /// A scheduler is registered with this id.
    Active,
    /// Known, without a scheduler: a restored one takes it over.
    Disconnected,
    /// Known from its agents after a failover of the master: a restored scheduler takes it over.
    Recovered,
    /// Removed by the master: a restored scheduler is rejected, and exits each time.
    Removed,
    /// Unknown to the master: no running task can be adopted.
    NotListed,
    /// The backup has no framework id: a restored scheduler registers as a new framework and adopts nothing.
    NotInBackup,
    /// The master did not answer.
    Unknown,
}

impl FrameworkFate {
    /// Returns whether a restore would adopt no task.
    pub fn forbids_restore(self) -> bool {
        matches!(self, Self::Removed | Self::NotListed | Self::NotInBackup)
    }
}

/// Another Aurora framework on the same master.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OtherFramework {
    /// Id.
    pub id: String,
    /// Name; empty if the master does not know it yet.
    pub name: String,
    /// Whether a scheduler is registered with it.
    pub is_active: bool,
    /// Number of its running tasks.
    pub tasks: u64,
    /// When it first registered, in milliseconds since the epoch.
    pub registered_ms: Option<i64>,
}

/// The judgement about the framework.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "FrameworkJudged")]
pub struct FrameworkCheck {
    /// Id in the backup.
    pub id: Option<String>,
    /// Its state.
    pub fate: FrameworkFate,
    /// Description.
    pub words: String,
    /// When the master removes it if no scheduler returns, in milliseconds since the epoch. Known only if it is
    /// known when the last scheduler was stopped.
    pub removed_at_ms: Option<i64>,
    /// Description of the removal; `null` while a scheduler is registered.
    #[serde(default)]
    pub removal: Option<String>,
    /// Other Aurora frameworks.
    pub others: Vec<OtherFramework>,
}

/// Maximum number of other frameworks in the list.
const OTHERS_MAX: usize = 20;

/// Checks the backup's framework against the master's answer.
pub(super) fn check(backup: &BackupSide, live: &LiveSide) -> FrameworkCheck {
    let id = backup.framework_id.clone();
    let state = live.master.state();
    let listed_framework = id.as_deref().and_then(|id| state?.framework(id));
    let (fate, description) = match (&id, &live.master) {
        (None, _) => (
            FrameworkFate::NotInBackup,
            "the backup has no framework id: a restored scheduler registers as a new framework, adopts no running \
             task, and starts every job again. The running tasks continue without a scheduler"
                .to_owned(),
        ),
        (Some(id), MasterAnswer::NoAnswer(why)) => (
            FrameworkFate::Unknown,
            format!("it is unknown whether the master still knows framework {id}: {why}"),
        ),
        (Some(id), MasterAnswer::Answered(state)) => match (listed_framework, state.hidden_data_reason()) {
            (None, _) => check_absent(id, state),
            // Otherwise its tasks would count as gone.
            (Some(framework), Some(hidden)) if framework.status != FrameworkStatus::Removed => (
                FrameworkFate::Unknown,
                format!("the master knows framework {id}, but its running tasks are unknown: {hidden}"),
            ),
            (Some(framework), _) => check_listed(framework),
        },
    };
    let others = state
        .into_iter()
        .flat_map(|state| backup.other_frameworks(state))
        .take(OTHERS_MAX)
        .map(|other| OtherFramework {
            id: other.id.clone(),
            name: other.name.clone(),
            is_active: other.status == FrameworkStatus::Active,
            tasks: other.tasks.alive().count() as u64,
            registered_ms: other.registered_ms,
        })
        .collect();
    let deadline = listed_framework.and_then(|framework| framework.removal(live.stopped_ms));
    let removed_at_ms = live
        .stopped_ms
        .and(deadline)
        .and_then(|deadline| deadline.earliest_ms);
    let awaits_scheduler = matches!(fate, FrameworkFate::Disconnected | FrameworkFate::Recovered);
    let removal = awaits_scheduler.then(|| describe_removal(deadline, live.at_ms));
    FrameworkCheck {
        id,
        fate,
        words: description,
        removed_at_ms,
        removal,
        others,
    }
}

/// Describes when all tasks are killed if no scheduler returns. The master does not say when the last scheduler
/// was lost.
fn describe_removal(deadline: Option<FrameworkRemoval>, now_ms: Option<i64>) -> String {
    let Some(FrameworkRemoval {
        after_ms,
        earliest_ms,
    }) = deadline
    else {
        return "it is unknown when the master removes the framework and kills its tasks"
            .to_owned();
    };
    let after = duration(after_ms);
    let warning = format!(
        "if no scheduler registers, the master removes the framework {after} after it lost the last one, and kills \
         its tasks"
    );
    match earliest_ms.filter(|ms| now_ms.is_none_or(|now| *ms > now)) {
        Some(ms) => format!("{warning}: not before {}", utc_time(ms)),
        None => format!("{warning}. The master does not say when that was, so it may be soon"),
    }
}

fn check_listed(framework: &MesosFramework) -> (FrameworkFate, String) {
    let id = &framework.id;
    match framework.status {
        FrameworkStatus::Active | FrameworkStatus::Inactive => (
            FrameworkFate::Active,
            format!("the master knows framework {id}, and a scheduler is registered with it"),
        ),
        FrameworkStatus::Disconnected => (
            FrameworkFate::Disconnected,
            format!(
                "the master knows framework {id}. It has no scheduler now: a restored one takes it over"
            ),
        ),
        FrameworkStatus::Recovered => (
            FrameworkFate::Recovered,
            format!(
                "the master knows framework {id} from its agents: a restored scheduler takes it over"
            ),
        ),
        FrameworkStatus::Removed => (
            FrameworkFate::Removed,
            format!(
                "the master has REMOVED framework {id}, and its tasks are gone. It refuses every scheduler that is \
                 restored from this backup (\"Framework has been removed\"), and the scheduler exits each time"
            ),
        ),
    }
}

fn check_absent(id: &str, state: &MasterState) -> (FrameworkFate, String) {
    let why = if state.is_leading() == Some(false) {
        "the one that answered is not the leader".to_owned()
    } else if let Some(hidden) = state.hidden_data_reason() {
        hidden
    } else if state.agents_missing > 0 {
        format!(
            "{} agents have not reconnected to it yet",
            state.agents_missing
        )
    } else {
        let description =
            format!("the master does NOT know framework {id}: no running task can be adopted");
        return (FrameworkFate::NotListed, description);
    };
    (
        FrameworkFate::Unknown,
        format!("it is unknown whether the master knows framework {id}: {why}"),
    )
}
