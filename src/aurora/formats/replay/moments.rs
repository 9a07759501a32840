//! The changes that people have made, found in a log. A restore can go back to just before each of them.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    ReplayError,
    entries::{Change, Entry, LogPayloads, decode},
    store::Store,
    task::RawTask,
};
use crate::{
    changes::TransactionWords,
    log_entry::{Op, op_id},
    types::{JobUpdateStatus, ScheduleStatus, Snapshot},
};
use text::{clean, words::count};

/// Kills of several jobs are one change if each follows the last within this time, as those of a script do.
const SERIES_GAP_MS: i64 = 15_000;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Deed {
    /// The number of killed tasks of each job.
    Killed(BTreeMap<String, u64>),
    CronJobRemoved(String),
    Other(String),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Moment {
    /// The position of its first transaction.
    pub position: u64,
    /// Quotas and cron jobs are saved without a time.
    pub at_ms: Option<i64>,
    pub deed: Deed,
}

impl Deed {
    pub fn kills(&self) -> u64 {
        match self {
            Self::Killed(jobs) => jobs.values().sum(),
            Self::CronJobRemoved(_) | Self::Other(_) => 0,
        }
    }

    pub fn describe(&self) -> String {
        let tasks = count(self.kills(), "task");
        clean::line(match self {
            Self::Killed(jobs) => match jobs.keys().collect::<Vec<_>>()[..] {
                [job] => format!("{tasks} of {job} killed"),
                _ => format!("{tasks} of {} killed", count(jobs.len() as u64, "job")),
            },
            Self::CronJobRemoved(job) => format!("cron job {job} removed"),
            Self::Other(text) => text.clone(),
        })
    }
}

#[derive(Debug, Default)]
pub struct Moments {
    /// The oldest first.
    pub all: Vec<Moment>,
    /// The first time in the log.
    pub since_ms: Option<i64>,
    last_kill_ms: Option<i64>,
}

impl Moments {
    pub fn of(log: &LogPayloads) -> Result<Self, ReplayError> {
        let (mut moments, mut store) = (Self::default(), Store::new(Snapshot::default(), None));
        for (position, entry) in decode(log) {
            let at_ms = entry.time_ms();
            moments.since_ms = moments.since_ms.or(at_ms);
            match entry {
                Entry::Snapshot(snapshot) => store = snapshot.store,
                Entry::Hole(_) => {}
                Entry::Transaction(changes) => {
                    if let Some(deed) = apply(&mut store, changes)? {
                        moments.add(Moment {
                            position,
                            at_ms,
                            deed,
                        });
                    }
                }
            }
        }
        Ok(moments)
    }

    /// Returns the change that killed the most, or else the last one, and the position at which it probably began. Cron jobs
    /// are removed without a time, so those right before a kill count as a part of it.
    pub fn suspect(&self) -> Option<(&Moment, u64)> {
        let largest = self.all.iter().max_by_key(|moment| moment.deed.kills())?;
        let before = self
            .all
            .iter()
            .rev()
            .skip_while(|moment| moment.position >= largest.position);
        let first = before
            .take_while(|moment| {
                largest.deed.kills() > 0 && matches!(moment.deed, Deed::CronJobRemoved(_))
            })
            .last();
        Some((largest, first.unwrap_or(largest).position))
    }

    fn add(&mut self, moment: Moment) {
        if let Deed::Killed(more) = &moment.deed {
            // A task that only waits is removed without a time.
            let is_soon = moment
                .at_ms
                .zip(self.last_kill_ms)
                .is_none_or(|(now, then)| now - then <= SERIES_GAP_MS);
            self.last_kill_ms = moment.at_ms.or(self.last_kill_ms);
            if let Some(Moment {
                deed: Deed::Killed(jobs),
                ..
            }) = self.all.last_mut()
                && is_soon
            {
                for (job, tasks) in more {
                    *jobs.entry(job.clone()).or_default() += tasks;
                }
                return;
            }
        }
        self.all.push(moment);
    }
}

/// Applies a transaction. Returns `None` if it is the scheduler's own work, such as a restart or a step of an update.
fn apply<'a>(store: &mut Store<'a>, changes: Vec<Change<'a>>) -> Result<Option<Deed>, ReplayError> {
    let (mut killed, mut started) = (
        BTreeMap::<String, u64>::new(),
        BTreeMap::<String, u64>::new(),
    );
    let (mut settings, mut automatic) = (Vec::new(), BTreeSet::new());
    for change in changes {
        match change {
            Change::Task(task) => {
                match (
                    store.tasks.get(&task.id).map(RawTask::is_wanted),
                    task.is_wanted(),
                ) {
                    (None, true) => *started.entry(task.job.clone()).or_default() += 1,
                    (Some(true), false) if task.status == ScheduleStatus::Killing => {
                        *killed.entry(task.job.clone()).or_default() += 1;
                    }
                    // Its successor is in the same transaction.
                    (Some(_), false)
                        if !task.status.is_active() && !killed.contains_key(&task.job) =>
                    {
                        automatic.insert(task.job.clone());
                    }
                    _ => {}
                }
                store.save(task);
            }
            Change::Other(op) => {
                match &op {
                    Op::RemoveTasks(ids) => {
                        for task in ids
                            .iter()
                            .filter_map(|id| store.tasks.get(id))
                            .filter(|task| task.is_wanted())
                        {
                            *killed.entry(task.job.clone()).or_default() += 1;
                        }
                    }
                    Op::SaveQuota { .. }
                    | Op::RemoveQuota(_)
                    | Op::SaveCronJob(_)
                    | Op::RemoveJob(_)
                    | Op::Other {
                        id: op_id::SAVE_JOB | op_id::SAVE_UPDATE,
                        ..
                    } => settings.push(op.clone()),
                    _ => {}
                }
                store.apply(op)?;
            }
        }
    }
    for jobs in [&mut killed, &mut started] {
        jobs.retain(|job, _| !automatic.contains(job) && !is_updating(store, job));
    }
    started.retain(|job, _| !store.has_cron_job(job));
    Ok(if !killed.is_empty() {
        Some(Deed::Killed(killed))
    } else if let [Op::RemoveJob(job)] = &settings[..] {
        Some(Deed::CronJobRemoved(job.to_string()))
    } else if !settings.is_empty() {
        Some(Deed::Other(TransactionWords::of(settings.into_iter()).text))
    } else {
        started
            .pop_first()
            .map(|(job, tasks)| Deed::Other(format!("{} of {job} created", count(tasks, "task"))))
    })
}

/// A paused update kills nothing, so a kill is a person's then.
fn is_updating(store: &Store<'_>, job: &str) -> bool {
    let prefix = format!("{job} ");
    let mut updates = store
        .updates
        .range(prefix.clone()..)
        .take_while(|(name, _)| name.starts_with(&prefix));
    updates.any(|(_, update)| {
        matches!(
            update.status(),
            Some(JobUpdateStatus::RollingForward | JobUpdateStatus::RollingBack)
        )
    })
}
