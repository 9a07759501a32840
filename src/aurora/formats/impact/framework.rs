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
    /// Unknown to the master, as after a power cut. It accepts the id, and every job starts again. No running task
    /// is adopted.
    NotListed,
    /// The backup has no framework id: a restored scheduler registers as a new framework and adopts nothing.
    NotInBackup,
    /// The master did not answer.
    Unknown,
}

impl FrameworkFate {
    /// Returns whether a restored scheduler registers, but gets no running task.
    pub fn adopts_nothing(self) -> bool {
        matches!(self, Self::NotListed | Self::NotInBackup)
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
pub struct FrameworkCheck {
    /// Id in the backup.
    pub id: Option<String>,
    /// Its state.
    pub fate: FrameworkFate,
    /// Description.
    pub words: String,
    /// When the master removes it if no scheduler returns, in milliseconds since the epoch. Known only if it is
    /// known when the last scheduler was stopped. It is earlier if none was registered then.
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
        (None, _) if state.is_some_and(|state| is_vacant(backup, state)) => (
            FrameworkFate::NotInBackup,
            "the backup has no framework id: a restored scheduler registers as a new framework, and starts every job \
             again"
                .to_owned(),
        ),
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
            (None, _) => check_absent(id, backup, state),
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
    let removed_at_ms = live
        .stopped_ms
        .and_then(|ms| listed_framework?.removal(Some(ms))?.earliest_ms);
    // A broken cluster has lost its last scheduler before the stop.
    let deadline = listed_framework.and_then(|framework| framework.removal(None));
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
                 restored from this backup (\"Framework has been removed\"), and the scheduler exits each time. A \
                 master forgets this when it restarts: restart the leading Mesos master, and try again"
            ),
        ),
    }
}

/// A master keeps no frameworks on disk, and accepts an id that it does not know.
fn check_absent(id: &str, backup: &BackupSide, state: &MasterState) -> (FrameworkFate, String) {
    if let Some(why) = incomplete_list_reason(state) {
        return (
            FrameworkFate::Unknown,
            format!("it is unknown whether the master knows framework {id}: {why}"),
        );
    }
    let description = match backup
        .other_frameworks(state)
        .find(|other| other.runs_tasks())
    {
        Some(other) => format!(
            "the master does NOT know framework {id}, and Aurora runs tasks as framework {0}. A restored scheduler \
             would adopt none of them, and start every job a second time. Choose a backup of {0}, or end that \
             framework and its tasks with the master's /teardown",
            other.id
        ),
        None => format!(
            "the master does not know framework {id}, as after a restart of all machines. It accepts this id, and a \
             restored scheduler starts every job again"
        ),
    };
    (FrameworkFate::NotListed, description)
}

/// Returns why a framework with tasks may be missing in this answer.
fn incomplete_list_reason(state: &MasterState) -> Option<String> {
    if state.is_leading() == Some(false) {
        return Some("the one that answered is not the leader".to_owned());
    }
    // Agents report their used resources to every user.
    if state.counters.is_none() && state.agents_idle {
        return state.missing_agents_reason();
    }
    state.unlisted_tasks_reason().or_else(|| {
        (state.hidden_frameworks() > 0)
            .then(|| "the master does not show all frameworks to this user".to_owned())
    })
}

/// Returns whether it is certain that no other Aurora framework runs a task.
pub(super) fn is_vacant(backup: &BackupSide, state: &MasterState) -> bool {
    incomplete_list_reason(state).is_none()
        && !backup
            .other_frameworks(state)
            .any(MesosFramework::runs_tasks)
}
