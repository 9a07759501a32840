//! Compares a backup with the running tasks.

use super::{
    affected::{Affected, AffectedTask},
    fate::{Fate, Truth, fate},
    framework::{self, FrameworkFate, FrameworkJudged},
    groups::Tally,
    model::{BackupFacts, FORMAT, Impact, LiveFacts, Verdict},
    notes,
    prediction::Prediction,
    reverted,
    sides::{BackupSide, LiveSide},
    version,
};
use crate::mesos::state::{MasterState, TaskState};
use crate::task_table::{MasterTasks, Task, TaskTable};
use crate::types::ScheduleStatus;

/// Returns what restoring this backup would do.
pub fn assess(backup: &BackupSide, live: &LiveSide) -> Impact {
    compare(backup, live).impact
}

/// Like [`assess`], with a prediction to compare with the result later.
pub fn predict(backup: &BackupSide, live: &LiveSide) -> (Impact, Prediction) {
    let compared = compare(backup, live);
    let prediction = Prediction::of(backup, &compared);
    (compared.impact, prediction)
}

/// The comparison, with the fate of every task.
pub(super) struct Compared<'a> {
    pub impact: Impact,
    /// Fates by position in the backup.
    pub of_backup: Vec<Option<Fate>>,
    /// Source of the running tasks.
    pub truth: Source<'a>,
    /// Fates by position among the running tasks; `None` for tasks that are in the backup.
    pub of_live: Vec<Option<Fate>>,
}

/// The source of the running tasks.
#[derive(Clone, Copy)]
pub(super) enum Source<'a> {
    /// The master, for the framework of the backup.
    Master(&'a MasterState, &'a MasterTasks),
    /// The master answered, but does not have this framework: none of its tasks run.
    Nothing,
    /// The master has removed this framework: a scheduler could not register.
    Refused,
    /// A scheduler's own state.
    Scheduler(&'a TaskTable),
    /// There is no source.
    Unknown,
}

impl<'a> Source<'a> {
    fn of(live: &'a LiveSide, framework: &FrameworkJudged) -> Self {
        let Some(state) = live.master.state() else {
            return live
                .scheduler_tasks()
                .map_or(Self::Unknown, Self::Scheduler);
        };
        match framework.fate {
            FrameworkFate::NotListed | FrameworkFate::NotInBackup => Self::Nothing,
            FrameworkFate::Removed => Self::Refused,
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

    fn truth_at(self, position: usize) -> Truth {
        match self {
            Self::Master(_, tasks) => tasks
                .at(position)
                .map_or(Truth::Unknown, |task| Truth::from(task.state)),
            Self::Scheduler(tasks) => tasks
                .at(position)
                .map_or(Truth::Unknown, |task| believed(task.state)),
            _ => Truth::Unknown,
        }
    }

    /// Returns what is known about a task of the backup that is not in the list of running tasks.
    fn truth_of_absent(self, agent_id: &str) -> Truth {
        match self {
            // Its agent has not yet reported its tasks to the master.
            Self::Master(state, _)
                if state.agents_missing > 0 && state.agents.host(agent_id).is_none() =>
            {
                Truth::Unknown
            }
            Self::Unknown => Truth::Unknown,
            _ => Truth::Gone,
        }
    }

    /// Returns the running task at this position, without a fate.
    pub(super) fn at(self, position: usize) -> Option<AffectedTask<'a>> {
        match self {
            Self::Master(state, tasks) => Some(of_master(state, &tasks.at(position)?)),
            Self::Scheduler(tasks) => tasks.at(position).map(|task| AffectedTask {
                now: task.state.to_string().into(),
                ..AffectedTask::of(&task)
            }),
            _ => None,
        }
    }
}

fn of_master<'a>(state: &'a MasterState, task: &Task<'a, TaskState>) -> AffectedTask<'a> {
    // Aurora names a task after its job; another name means that it is not Aurora's.
    let job = if task.name.matches('/').count() == 2 {
        task.name
    } else {
        ""
    };
    AffectedTask {
        job: job.into(),
        instance: instance_in(task.id, job),
        now: task.state.word().into(),
        host: state.agents.host(task.agent_id).unwrap_or_default().into(),
        ..AffectedTask::of(task)
    }
}

/// Converts a task's status at a scheduler.
fn believed(status: ScheduleStatus) -> Truth {
    match status {
        ScheduleStatus::Killing => Truth::Ending,
        ScheduleStatus::Partitioned => Truth::Unreachable,
        ScheduleStatus::Other(_) => Truth::Unknown,
        _ if status.is_slave_assigned() => Truth::Runs,
        _ if status.is_terminal() => Truth::Ended,
        _ => Truth::Gone,
    }
}

/// Reads the instance from a task id: `role-environment-job-INDEX-uuid`, up to 0.12 after milliseconds and a
/// dash.
pub(super) fn instance_in(id: &str, job: &str) -> Option<i32> {
    let rest = without_job(id, job).or_else(|| {
        let (millis, rest) = id.split_once('-')?;
        without_job(rest, job).filter(|_| millis.bytes().all(|byte| byte.is_ascii_digit()))
    })?;
    rest.split_once('-')?
        .0
        .parse()
        .ok()
        .filter(|index| *index >= 0)
}

fn without_job<'i>(id: &'i str, job: &str) -> Option<&'i str> {
    let mut rest = id;
    for part in job.splitn(3, '/') {
        rest = rest.strip_prefix(part)?.strip_prefix('-')?;
    }
    Some(rest)
}

fn compare<'a>(backup: &BackupSide, live: &'a LiveSide) -> Compared<'a> {
    let framework = framework::judge(backup, live);
    let source = Source::of(live, &framework);
    let (backup_fates, live_fates) = fates(&backup.tasks, source);
    let mut collector = Collector::default();
    for (task, fate) in backup.tasks.iter().zip(&backup_fates) {
        if let Some(fate) = *fate {
            collector.add_from_backup(&task, fate, source);
        }
    }
    for (position, fate) in live_fates.iter().enumerate() {
        if let Some(fate) = *fate
            && let Some(task) = source.at(position)
        {
            collector.add_running(task, fate, live);
        }
    }
    if let Some(state) = live.master.state()
        && !matches!(source, Source::Unknown)
    {
        for task in backup
            .other_frameworks(state)
            .flat_map(|other| other.tasks.alive())
        {
            collector.add_running(of_master(state, &task), Fate::Orphaned, live);
        }
    }
    collector.affected.sort();

    let totals = collector.tally.totals();
    let (by_role, by_environment, by_job) = collector.tally.groups();
    let active = backup.tasks.iter().filter(|task| task.state.is_active());
    let mut impact = Impact {
        format: FORMAT,
        verdict: Verdict::Unknown,
        backup: BackupFacts {
            timestamp_ms: backup.timestamp_ms,
            framework_id: backup.framework_id.clone(),
            build_version: backup.build_version.clone(),
            tasks: backup.tasks.len() as u64,
            active_tasks: active.count() as u64,
        },
        live: facts(live, source),
        framework,
        version: version::judge(backup, live),
        counts: totals.counts,
        fates: Fate::ALL
            .map(|fate| (fate.name().to_owned(), fate.words().to_owned()))
            .into(),
        killed_resources: totals.killed_resources,
        restarted_resources: totals.restarted_resources,
        by_role,
        by_environment,
        by_job,
        reverted: reverted::judge(backup, live, source),
        stops: Vec::new(),
        warnings: Vec::new(),
        unknowns: Vec::new(),
        tasks: collector.affected,
    };
    notes::add_notes(&mut impact, backup, live, source);
    if collector.is_full {
        impact.unknown("too-many-tasks", "there are more tasks than can be listed");
    }
    impact.verdict = verdict(&impact, source);
    Compared {
        impact,
        of_backup: backup_fates,
        truth: source,
        of_live: live_fates,
    }
}

fn fates(backup: &TaskTable, source: Source<'_>) -> (Vec<Option<Fate>>, Vec<Option<Fate>>) {
    let mut in_backup = vec![false; source.len()];
    let mut backup_fates = Vec::with_capacity(backup.len());
    for task in backup.iter() {
        let position = source.position(task.id);
        if let Some(in_backup) = position.and_then(|position| in_backup.get_mut(position)) {
            *in_backup = true;
        }
        let live_status = position.map_or_else(
            || source.truth_of_absent(task.agent_id),
            |position| source.truth_at(position),
        );
        backup_fates.push(match fate(Some(task.state), live_status) {
            Some(fate) if fate != Fate::History && matches!(source, Source::Refused) => {
                Some(Fate::Stuck)
            }
            fate => fate,
        });
    }
    let live_fates = in_backup.iter().enumerate().map(|(position, in_backup)| {
        if *in_backup {
            None
        } else {
            fate(None, source.truth_at(position))
        }
    });
    (backup_fates, live_fates.collect())
}

/// Counts every task, and lists the affected ones.
#[derive(Default)]
struct Collector {
    tally: Tally,
    affected: Affected,
    /// A task could not be stored.
    is_full: bool,
}

impl Collector {
    fn add(&mut self, mut task: AffectedTask<'_>, fate: Fate) {
        task.fate = Some(fate);
        self.is_full |= self.tally.add(&task, fate).is_err()
            || fate.is_listed() && self.affected.add(&task).is_err();
    }

    fn add_from_backup(&mut self, task: &Task<'_, ScheduleStatus>, fate: Fate, source: Source<'_>) {
        let mut affected = AffectedTask::of(task);
        affected.in_backup = task.state.name().into();
        if fate.is_listed()
            && let Some(running) = source
                .position(task.id)
                .and_then(|position| source.at(position))
        {
            affected.now = running.now;
            if !running.host.is_empty() {
                affected.host = running.host;
            }
        }
        self.add(affected, fate);
    }

    /// Adds a task that is not in the backup. A scheduler knows more about it than the master.
    fn add_running<'a>(&mut self, mut task: AffectedTask<'a>, fate: Fate, live: &'a LiveSide) {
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

fn facts(live: &LiveSide, source: Source<'_>) -> LiveFacts {
    let state = live.master.state();
    let running = (0..source.len()).filter(|position| source.truth_at(*position).is_alive());
    let running = match source {
        Source::Unknown => None,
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

fn verdict(impact: &Impact, source: Source<'_>) -> Verdict {
    if !impact.stops.is_empty() {
        Verdict::MustNotRestore
    } else if matches!(source, Source::Unknown) {
        Verdict::Unknown
    } else if impact.kills() > 0 {
        Verdict::Kills
    } else if impact.counts.unknown() > 0 || !impact.unknowns.is_empty() {
        Verdict::Unknown
    } else {
        Verdict::KillsNone
    }
}
