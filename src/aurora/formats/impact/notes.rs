//! Adds notes to the numbers: reasons not to restore, warnings, and what is unknown.

use std::collections::BTreeSet;

use super::{
    assess::LiveSource,
    fate::TaskFate,
    framework::{FrameworkFate, is_vacant},
    model::RestoreImpact,
    sides::{BackupSide, LiveSide, MasterAnswer, TaskDetail},
    version::VersionCompatibility,
};
use crate::mesos::state::{MasterState, TaskState};
use text::words::{count, utc_time};

/// From this age on, a backup causes a warning: most tasks that were rescheduled since then are killed and
/// replaced.
const OLD_BACKUP_MS: i64 = 6 * HOUR_MS;
const HOUR_MS: i64 = 3600 * 1000;

pub(super) fn add_notes(
    impact: &mut RestoreImpact,
    backup: &BackupSide,
    live: &LiveSide,
    source: LiveSource<'_>,
) {
    add_framework_notes(impact, backup, live);
    add_version_notes(impact);
    add_backup_notes(impact, backup, live);
    add_cluster_notes(impact, live, source);
    add_partition_notes(impact, backup, live, source);
    let assigned = impact.counts.get(TaskFate::Assigned);
    if assigned > 0 {
        let message = format!(
            "running tasks that are ASSIGNED in the backup: {assigned}. They survive only if the first explicit \
             reconciliation comes within 5 minutes. Do not set -reconciliation_initial_delay higher than that"
        );
        impact.add_warning("assigned-runs", &message);
    }
}

/// Notes on running tasks that are PARTITIONED in the backup, and whose delay is not known to be over.
fn add_partition_notes(
    impact: &mut RestoreImpact,
    backup: &BackupSide,
    live: &LiveSide,
    source: LiveSource<'_>,
) {
    let back = impact.counts.get(TaskFate::PartitionedBack);
    if back > 0 && backup.task_detail == TaskDetail::StatesOnly {
        let message = format!(
            "running tasks that are PARTITIONED in the log: {back}. Aurora replaces them if the delay of their \
             partition policy is over"
        );
        impact.add_unknown("partition-policy-unknown", &message);
    }
    let waiting: Vec<i64> = backup
        .partition_deadlines
        .iter()
        .filter(|(id, _)| source.is_running(id) && !backup.is_partition_over(id, live))
        .map(|(_, deadline_ms)| *deadline_ms)
        .collect();
    if let Some(first_ms) = waiting.iter().min() {
        let message = format!(
            "running tasks that are PARTITIONED in the backup: {}. Aurora KILLS and replaces each one unless its \
             status arrives before the delay of its partition policy ends. The first delay ends at {}",
            waiting.len(),
            utc_time(*first_ms)
        );
        impact.add_warning("partition-delay-runs", &message);
    }
}

fn add_framework_notes(impact: &mut RestoreImpact, backup: &BackupSide, live: &LiveSide) {
    let framework = impact.framework.clone();
    let state = live.master.state();
    match framework.fate {
        fate if fate.adopts_nothing() && state.is_some_and(|state| is_vacant(backup, state)) => {
            let message = "no task of this backup is running: Aurora marks them as LOST, and starts every job again";
            impact.add_warning("every-job-starts-again", message);
        }
        FrameworkFate::Removed => impact.add_stop("framework-removed", &framework.words),
        FrameworkFate::NotListed => impact.add_stop("framework-not-known", &framework.words),
        FrameworkFate::NotInBackup => impact.add_stop("no-framework-id", &framework.words),
        FrameworkFate::Unknown => impact.add_unknown("framework-unknown", &framework.words),
        _ => {}
    }
    for other in &framework.others {
        let state = if other.is_active {
            "is registered"
        } else {
            "is known"
        };
        let message = format!(
            "another Aurora framework {state} on this master: {} with {} tasks. A restored scheduler does not get them",
            other.id, other.tasks
        );
        impact.add_warning("another-framework", &message);
    }
}

fn add_version_notes(impact: &mut RestoreImpact) {
    let code = match impact.version.fit {
        VersionCompatibility::Same => return,
        VersionCompatibility::Reads => "version-differs",
        VersionCompatibility::Breaks => "version-breaks",
        VersionCompatibility::Unknown => "version-unknown",
    };
    impact.add_warning(code, &impact.version.words.clone());
}

fn add_backup_notes(impact: &mut RestoreImpact, backup: &BackupSide, live: &LiveSide) {
    if backup.unknown.has(crate::snapshot::StoreName::Tasks) {
        let message = "the tasks and cron jobs of this backup are stored as SQL statements, and are not counted here";
        impact.add_unknown("tasks-in-sql", message);
    }
    if !backup.unknown.is_empty() {
        let message = "quotas, hosts, updates and locks of this backup may be stored as SQL statements, and are not counted here";
        impact.add_warning("kept-in-sql", message);
    }
    if impact.backup.active_tasks == 0 && impact.live.running.is_some_and(|running| running > 0) {
        impact.add_warning(
            "backup-without-tasks",
            "the backup has no active task: every running task is killed",
        );
    }
    if backup.tasks.duplicates > 0 {
        let message = format!(
            "{} task ids are in the backup more than once: it may be damaged",
            backup.tasks.duplicates
        );
        impact.add_warning("duplicate-tasks", &message);
    }
    if let (Some(now), Some(taken_ms)) = (live.at_ms, backup.timestamp_ms) {
        let age = now.saturating_sub(taken_ms);
        if age < 0 {
            impact.add_warning(
                "backup-from-the-future",
                "the backup is newer than this machine's clock",
            );
        } else if age > OLD_BACKUP_MS {
            let message = format!(
                "the backup is {} hours old: it lacks every later change",
                age / HOUR_MS
            );
            impact.add_warning("old-backup", &message);
        }
    }
}

fn add_cluster_notes(impact: &mut RestoreImpact, live: &LiveSide, source: LiveSource<'_>) {
    if let MasterAnswer::NoAnswer(message) = &live.master {
        if impact.framework.fate == FrameworkFate::NotInBackup {
            impact.add_unknown(
                "master-silent",
                &format!("the Mesos master does not answer: {message}"),
            );
        }
        if matches!(source, LiveSource::Scheduler(_)) {
            let message =
                "the list of running tasks comes from a scheduler, not from the Mesos master";
            impact.add_unknown("only-believed", message);
        }
    }
    if let LiveSource::Master(state, tasks) = source {
        if tasks.ignored > 0 {
            let message = format!(
                "{} tasks of the master have no usable id, and are not counted",
                tasks.ignored
            );
            impact.add_unknown("odd-tasks", &message);
        }
        if let Some(message) = state.missing_agents_reason() {
            impact.add_unknown("agents-missing", &message);
        }
        if let Some(message) = state.hidden_tasks_reason() {
            impact.add_unknown("tasks-hidden", &message);
        }
        if state.is_leading() == Some(false) {
            impact.add_unknown(
                "not-leading",
                "the Mesos master that answered is not the leader",
            );
        }
    }
    let unknown = impact.counts.unknown();
    if unknown > 0 {
        impact.add_unknown(
            "tasks-unknown",
            &format!("it is unknown what happens to {}", count(unknown, "task")),
        );
    }
    let unlisted = live.master.state().map_or(0, unlisted_unreachable_agents);
    if unlisted > 0 {
        let message = format!(
            "unreachable agents of which the master lists no task: {unlisted}. If such an agent returns with running \
             tasks, Aurora kills those that it does not know or has replaced"
        );
        impact.add_warning("agents-unreachable", &message);
    }
}

/// Counts the unreachable agents without a listed task. They had none, or the master has forgotten them.
fn unlisted_unreachable_agents(state: &MasterState) -> usize {
    if state.agents_unreachable == 0 {
        return 0;
    }
    let tasks = state
        .frameworks
        .iter()
        .flat_map(|framework| framework.tasks.iter());
    let listed: BTreeSet<&str> = tasks
        .filter(|task| task.state == TaskState::Unreachable)
        .map(|task| task.agent_id)
        .collect();
    (state.agents_unreachable as usize).saturating_sub(listed.len())
}
