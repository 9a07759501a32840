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
use crate::tasks::{MasterTasks, Task, TaskTable};
use crate::types::ScheduleStatus;

/// Returns what restoring this backup would do.
pub fn assess(backup: &BackupSide, live: &LiveSide) -> Impact {
    compare(backup, live).impact
}

/// Returns the same, with a prediction to compare with the result later.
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
                .map_or(Self::Unknown, |known| Self::Master(state, &known.tasks)),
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

    fn truth_at(self, at: usize) -> Truth {
        match self {
            Self::Master(_, tasks) => tasks
                .at(at)
                .map_or(Truth::Unknown, |task| Truth::from(task.state)),
            Self::Scheduler(tasks) => tasks
                .at(at)
                .map_or(Truth::Unknown, |task| believed(task.state)),
            _ => Truth::Unknown,
        }
    }

    /// Returns what is known about a task of the backup that is not in the list of running tasks.
    fn truth_of_absent(self, agent_id: &str) -> Truth {
        match self {
            // Its agent has not yet told the master what it runs.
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
    pub(super) fn at(self, at: usize) -> Option<AffectedTask<'a>> {
        match self {
            Self::Master(state, tasks) => Some(of_master(state, &tasks.at(at)?)),
            Self::Scheduler(tasks) => tasks.at(at).map(|task| AffectedTask {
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

/// Returns what a scheduler's own status says about a task.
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
    let truth = Source::of(live, &framework);
    let (of_backup, of_live) = fates(&backup.tasks, truth);
    let mut found = Collector::default();
    for (task, fate) in backup.tasks.iter().zip(&of_backup) {
        if let Some(fate) = *fate {
            found.add_from_backup(&task, fate, truth);
        }
    }
    for (at, fate) in of_live.iter().enumerate() {
        if let Some(fate) = *fate
            && let Some(task) = truth.at(at)
        {
            found.add_running(task, fate, live);
        }
    }
    if let Some(state) = live.master.state()
        && !matches!(truth, Source::Unknown)
    {
        for task in backup
            .other_frameworks(state)
            .flat_map(|other| other.tasks.alive())
        {
            found.add_running(of_master(state, &task), Fate::Orphaned, live);
        }
    }
    found.affected.sort();

    let totals = found.tally.totals();
    let (by_role, by_environment, by_job) = found.tally.groups();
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
        live: facts(live, truth),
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
        reverted: reverted::judge(backup, live, truth),
        stops: Vec::new(),
        warnings: Vec::new(),
        unknowns: Vec::new(),
        tasks: found.affected,
    };
    notes::add_notes(&mut impact, backup, live, truth);
    if found.is_full {
        impact.unknown("too-many-tasks", "there are more tasks than can be listed");
    }
    impact.verdict = verdict(&impact, truth);
    Compared {
        impact,
        of_backup,
        truth,
        of_live,
    }
}

fn fates(backup: &TaskTable, truth: Source<'_>) -> (Vec<Option<Fate>>, Vec<Option<Fate>>) {
    let mut met = vec![false; truth.len()];
    let mut of_backup = Vec::with_capacity(backup.len());
    for task in backup.iter() {
        let at = truth.position(task.id);
        if let Some(met) = at.and_then(|at| met.get_mut(at)) {
            *met = true;
        }
        let known = at.map_or_else(
            || truth.truth_of_absent(task.agent_id),
            |at| truth.truth_at(at),
        );
        of_backup.push(match fate(Some(task.state), known) {
            Some(fate) if fate != Fate::History && matches!(truth, Source::Refused) => {
                Some(Fate::Stuck)
            }
            fate => fate,
        });
    }
    let of_live = met.iter().enumerate().map(|(at, met)| {
        if *met {
            None
        } else {
            fate(None, truth.truth_at(at))
        }
    });
    (of_backup, of_live.collect())
}

/// Counts every task, and lists the affected ones.
#[derive(Default)]
struct Collector {
    tally: Tally,
    affected: Affected,
    /// A task did not fit.
    is_full: bool,
}

impl Collector {
    fn add(&mut self, mut task: AffectedTask<'_>, fate: Fate) {
        task.fate = Some(fate);
        self.is_full |= self.tally.add(&task, fate).is_err()
            || fate.is_listed() && self.affected.add(&task).is_err();
    }

    fn add_from_backup(&mut self, task: &Task<'_, ScheduleStatus>, fate: Fate, truth: Source<'_>) {
        let mut found = AffectedTask::of(task);
        found.in_backup = task.state.name().into();
        if fate.is_listed()
            && let Some(running) = truth.position(task.id).and_then(|at| truth.at(at))
        {
            found.now = running.now;
            if !running.host.is_empty() {
                found.host = running.host;
            }
        }
        self.add(found, fate);
    }

    /// Adds a task that is not in the backup. A scheduler knows more about it than the master.
    fn add_running<'a>(&mut self, mut task: AffectedTask<'a>, fate: Fate, live: &'a LiveSide) {
        if let Some(known) = live
            .scheduler_tasks()
            .and_then(|tasks| tasks.find(&task.id))
        {
            task.owner = known.owner.into();
            task.instance = Some(known.instance);
            if !known.name.is_empty() {
                task.job = known.name.into();
            }
        }
        self.add(task, fate);
    }
}

fn facts(live: &LiveSide, truth: Source<'_>) -> LiveFacts {
    let state = live.master.state();
    let running = (0..truth.len()).filter(|at| truth.truth_at(*at).is_alive());
    let running = match truth {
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

fn verdict(impact: &Impact, truth: Source<'_>) -> Verdict {
    if !impact.stops.is_empty() {
        Verdict::MustNotRestore
    } else if matches!(truth, Source::Unknown) {
        Verdict::Unknown
    } else if impact.kills() > 0 {
        Verdict::Kills
    } else if impact.counts.unknown() > 0 || !impact.unknowns.is_empty() {
        Verdict::Unknown
    } else {
        Verdict::KillsNone
    }
}
