//! Compares a backup with the running tasks.

use super::{
    affected::{AffectedTask, AffectedTasks},
    fate::{LiveStatus, TaskFate, fate},
    framework::{self, FrameworkCheck, FrameworkFate},
    groups::FateTally,
    model::{BackupFacts, FORMAT, ImpactVerdict, LiveFacts, RestoreImpact},
    notes,
    prediction::ImpactPrediction,
    reverted,
    sides::{BackupSide, LiveSide},
    version,
};
use crate::mesos::state::{MasterState, TaskState, job_in_task_id};
use crate::task_table::{MasterTasks, TaskTable, TaskView};
use crate::types::ScheduleStatus;

/// Returns what restoring this backup would do.
pub fn assess(backup: &BackupSide, live: &LiveSide) -> RestoreImpact {
    compare(backup, live).impact
}

/// Like [`assess`], with a prediction to compare with the result later.
pub fn predict(backup: &BackupSide, live: &LiveSide) -> (RestoreImpact, ImpactPrediction) {
    let compared = compare(backup, live);
    let prediction = ImpactPrediction::new(backup, &compared);
    (compared.impact, prediction)
}

/// The comparison, with the fate of every task.
pub(super) struct Assessment<'a> {
    pub impact: RestoreImpact,
    /// Fates by position in the backup.
    pub backup_fates: Vec<Option<TaskFate>>,
    /// Source of the running tasks.
    pub source: LiveSource<'a>,
    /// Fates by position among the running tasks; `None` for tasks that are in the backup.
    pub live_fates: Vec<Option<TaskFate>>,
}

/// The source of the running tasks.
#[derive(Clone, Copy)]
pub(super) enum LiveSource<'a> {
    /// The master, for the framework of the backup.
    Master(&'a MasterState, &'a MasterTasks),
    /// The master answered, but does not have this framework: none of its tasks run.
    NoFramework,
    /// The master has removed this framework: a scheduler could not register.
    FrameworkRemoved,
    /// A scheduler's own state.
    Scheduler(&'a TaskTable),
    /// There is no source.
    Unknown,
}

impl<'a> LiveSource<'a> {
    fn new(live: &'a LiveSide, framework: &FrameworkCheck) -> Self {
        let Some(state) = live.master.state() else {
            return live
                .scheduler_tasks()
                .map_or(Self::Unknown, Self::Scheduler);
        };
        match framework.fate {
            FrameworkFate::NotListed | FrameworkFate::NotInBackup => Self::NoFramework,
            FrameworkFate::Removed => Self::FrameworkRemoved,
            FrameworkFate::Unknown => Self::Unknown,
            _ => framework
                .id
                .as_ref()
                .and_then(|id| state.framework(id))
                .map_or(Self::Unknown, |listed| Self::Master(state, &listed.tasks)),
        }
    }

    fn len(self) -> usize {
        match self {
            Self::Master(_, tasks) => tasks.len(),
            Self::Scheduler(tasks) => tasks.len(),
            _ => 0,
        }
    }

    /// Returns the position of this id among the running tasks.
    fn position(self, id: &str) -> Option<usize> {
        match self {
            Self::Master(_, tasks) => tasks.position(id),
            Self::Scheduler(tasks) => tasks.position(id),
            _ => None,
        }
    }

    fn status_at(self, position: usize) -> LiveStatus {
        match self {
            Self::Master(_, tasks) => tasks
                .get(position)
                .map_or(LiveStatus::Unknown, |task| LiveStatus::from(task.state)),
            Self::Scheduler(tasks) => tasks
                .get(position)
                .map_or(LiveStatus::Unknown, |task| from_schedule_status(task.state)),
            _ => LiveStatus::Unknown,
        }
    }

    pub(super) fn is_running(self, id: &str) -> bool {
        self.position(id)
            .is_some_and(|position| self.status_at(position) == LiveStatus::Running)
    }

    /// Returns whether the master hides some running tasks.
    fn hides_tasks(self) -> bool {
        matches!(self, Self::Master(state, _) if state.hidden_tasks() > 0)
    }

    /// Returns what is known about a task of the backup that is not in the list of running tasks.
    fn status_of_absent(self, agent_id: &str) -> LiveStatus {
        match self {
            // Its agent has not yet reported its tasks to the master.
            Self::Master(state, _)
                if state.agents_missing > 0 && state.agents.host(agent_id).is_none() =>
            {
                LiveStatus::Unknown
            }
            Self::Unknown => LiveStatus::Unknown,
            _ => LiveStatus::Gone,
        }
    }

    /// Returns the running task at this position, without a fate.
    pub(super) fn task_at(self, position: usize) -> Option<AffectedTask<'a>> {
        match self {
            Self::Master(state, tasks) => Some(from_master_task(state, &tasks.get(position)?)),
            Self::Scheduler(tasks) => tasks.get(position).map(|task| AffectedTask {
                now: task.state.to_string().into(),
                ..AffectedTask::from_task(&task)
            }),
            _ => None,
        }
    }
}

fn from_master_task<'a>(
    state: &'a MasterState,
    task: &TaskView<'a, TaskState>,
) -> AffectedTask<'a> {
    // Aurora names a task after its job; another name means that it is not Aurora's.
    let job = if task.name.matches('/').count() == 2 {
        task.name
    } else {
        ""
    };
    AffectedTask {
        job: job.into(),
        instance: instance_from_id(task.id, job),
        now: task.state.name().into(),
        host: state.agents.host(task.agent_id).unwrap_or_default().into(),
        ..AffectedTask::from_task(task)
    }
}

/// Converts a task's status at a scheduler.
fn from_schedule_status(status: ScheduleStatus) -> LiveStatus {
    match status {
        ScheduleStatus::Killing => LiveStatus::Ending,
        ScheduleStatus::Partitioned => LiveStatus::Unreachable,
        ScheduleStatus::Other(_) => LiveStatus::Unknown,
        _ if status.is_slave_assigned() => LiveStatus::Running,
        _ if status.is_terminal() => LiveStatus::Ended,
        _ => LiveStatus::Gone,
    }
}

/// Reads the instance from a task id: `role-environment-job-INDEX-uuid`, up to 0.12 after milliseconds and a
/// dash.
pub(super) fn instance_from_id(id: &str, job: &str) -> Option<i32> {
    let prefix = job_in_task_id(job) + "-";
    let rest = id.strip_prefix(&prefix).or_else(|| {
        let (millis, rest) = id.split_once('-')?;
        rest.strip_prefix(&prefix)
            .filter(|_| millis.bytes().all(|byte| byte.is_ascii_digit()))
    })?;
    rest.split_once('-')?
        .0
        .parse()
        .ok()
        .filter(|index| *index >= 0)
}

fn compare<'a>(backup: &BackupSide, live: &'a LiveSide) -> Assessment<'a> {
    let framework = framework::check(backup, live);
    let source = LiveSource::new(live, &framework);
    let (backup_fates, live_fates) = fates(backup, live, source);
    let mut collector = FateCollector::default();
    for (task, fate) in backup.tasks.iter().zip(&backup_fates) {
        if let Some(fate) = *fate {
            collector.add_from_backup(&task, fate, source);
        }
    }
    for (position, fate) in live_fates.iter().enumerate() {
        if let Some(fate) = *fate
            && let Some(task) = source.task_at(position)
        {
            collector.add_running(task, fate, live);
        }
    }
    if let Some(state) = live.master.state()
        && !matches!(source, LiveSource::Unknown)
    {
        for task in backup
            .other_frameworks(state)
            .flat_map(|other| other.tasks.alive())
        {
            collector.add_running(from_master_task(state, &task), TaskFate::Orphaned, live);
        }
    }
    collector.affected.sort();

    let totals = collector.tally.totals();
    let (by_role, by_environment, by_job) = collector.tally.groups();
    let active = backup.tasks.iter().filter(|task| task.state.is_active());
    let mut impact = RestoreImpact {
        format: FORMAT,
        verdict: ImpactVerdict::Unknown,
        backup: BackupFacts {
            timestamp_ms: backup.timestamp_ms,
            framework_id: backup.framework_id.clone(),
            build_version: backup.build_version.clone(),
            tasks: backup.tasks.len() as u64,
            active_tasks: active.count() as u64,
            unknown: backup.unknown.clone(),
        },
        live: live_facts(live, source),
        framework,
        version: version::check(backup, live),
        site_release: None,
        counts: totals.counts,
        fates: TaskFate::ALL
            .map(|fate| (fate.name().to_owned(), fate.describe().to_owned()))
            .into(),
        killed_resources: totals.killed_resources,
        restarted_resources: totals.restarted_resources,
        by_role,
        by_environment,
        by_job,
        reverted: reverted::find_reverted(backup, live, source),
        stops: Vec::new(),
        warnings: Vec::new(),
        unknowns: Vec::new(),
        tasks: collector.affected,
    };
    notes::add_notes(&mut impact, backup, live, source);
    if collector.is_full {
        impact.add_unknown("too-many-tasks", "there are more tasks than can be listed");
    }
    impact.verdict = verdict(&impact, source);
    Assessment {
        impact,
        backup_fates,
        source,
        live_fates,
    }
}

fn fates(
    backup: &BackupSide,
    live: &LiveSide,
    source: LiveSource<'_>,
) -> (Vec<Option<TaskFate>>, Vec<Option<TaskFate>>) {
    let mut in_backup = vec![false; source.len()];
    let mut backup_fates = Vec::with_capacity(backup.tasks.len());
    let hides_tasks = source.hides_tasks();
    for task in backup.tasks.iter() {
        let position = source.position(task.id);
        if let Some(in_backup) = position.and_then(|position| in_backup.get_mut(position)) {
            *in_backup = true;
        }
        let live_status = match position {
            Some(position) => source.status_at(position),
            None if hides_tasks => LiveStatus::Unknown,
            None => source.status_of_absent(task.agent_id),
        };
        backup_fates.push(match fate(Some(task.state), live_status) {
            Some(fate)
                if fate != TaskFate::History && matches!(source, LiveSource::FrameworkRemoved) =>
            {
                Some(TaskFate::Stuck)
            }
            Some(TaskFate::PartitionedBack) if backup.is_partition_over(task.id, live) => {
                Some(TaskFate::Replaced)
            }
            fate => fate,
        });
    }
    let live_fates = in_backup.iter().enumerate().map(|(position, in_backup)| {
        if *in_backup {
            None
        } else {
            fate(None, source.status_at(position))
        }
    });
    (backup_fates, live_fates.collect())
}

/// Counts every task, and lists the affected ones.
#[derive(Default)]
struct FateCollector {
    tally: FateTally,
    affected: AffectedTasks,
    /// A task could not be stored.
    is_full: bool,
}

impl FateCollector {
    fn add(&mut self, mut task: AffectedTask<'_>, fate: TaskFate) {
        task.fate = Some(fate);
        self.is_full |= self.tally.add(&task, fate).is_err()
            || fate.is_listed() && self.affected.add(&task).is_err();
    }

    fn add_from_backup(
        &mut self,
        task: &TaskView<'_, ScheduleStatus>,
        fate: TaskFate,
        source: LiveSource<'_>,
    ) {
        let mut affected = AffectedTask::from_task(task);
        affected.in_backup = task.state.name().into();
        if fate.is_listed()
            && let Some(running) = source
                .position(task.id)
                .and_then(|position| source.task_at(position))
        {
            affected.now = running.now;
            if !running.host.is_empty() {
                affected.host = running.host;
            }
        }
        self.add(affected, fate);
    }

    /// Adds a task that is not in the backup. A scheduler knows more about it than the master.
    fn add_running<'a>(&mut self, mut task: AffectedTask<'a>, fate: TaskFate, live: &'a LiveSide) {
        if let Some(scheduled) = live
            .scheduler_tasks()
            .and_then(|tasks| tasks.find(&task.id))
        {
            task.owner = scheduled.owner.into();
            task.instance = Some(scheduled.instance);
            if !scheduled.name.is_empty() {
                task.job = scheduled.name.into();
            }
        }
        self.add(task, fate);
    }
}

fn live_facts(live: &LiveSide, source: LiveSource<'_>) -> LiveFacts {
    let state = live.master.state();
    let running = (0..source.len()).filter(|position| source.status_at(*position).is_alive());
    let running = match source {
        LiveSource::Unknown => None,
        LiveSource::Master(state, _) if state.unlisted_tasks_reason().is_some() => None,
        _ => Some(running.count() as u64),
    };
    LiveFacts {
        at_ms: live.at_ms,
        master: state.is_some(),
        master_version: state.and_then(|state| state.version.clone()),
        scheduler: live.scheduler.is_some(),
        scheduler_version: live.scheduler_version(),
        running,
    }
}

fn verdict(impact: &RestoreImpact, source: LiveSource<'_>) -> ImpactVerdict {
    if !impact.stops.is_empty() {
        ImpactVerdict::MustNotRestore
    } else if matches!(source, LiveSource::Unknown) {
        ImpactVerdict::Unknown
    } else if impact.kills() > 0 {
        ImpactVerdict::Kills
    } else if impact.counts.unknown() > 0 || !impact.unknowns.is_empty() {
        ImpactVerdict::Unknown
    } else {
        ImpactVerdict::KillsNone
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn an_id_has_a_hyphen_for_each_dot_of_its_job() {
        let id = "search-prod-api-v2-1-365a4926-3da9-46b9-83d5-2b0c1f051837";
        for id in [id, &format!("1799151223669-{id}")] {
            assert_eq!(super::instance_from_id(id, "search/prod/api.v2"), Some(1));
            assert_eq!(super::instance_from_id(id, "search/prod/plain"), None);
        }
    }
}
