//! The changes that people have made, found in a log. A restore can go back to just before each of them.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    ReplayError,
    entries::{Change, Entry, LogPayloads, decode},
    kills::{self, Kill, MassKill},
    store::Store,
    task::RawTask,
};
use crate::{
    author::Author,
    changes::TransactionWords,
    log_entry::{Op, op_id},
    types::{JobUpdateStatus, ScheduleStatus, Snapshot, locked_job},
};
use text::words::count;

/// Kills of several jobs are one change if each follows the last within this time, as those of a script do.
pub(super) const ONE_CHANGE_MS: i64 = 15_000;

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
    /// The logins that have killed its tasks. Other changes are saved without one.
    pub users: BTreeSet<String>,
    /// The jobs that it changes, and the roles of its quotas.
    pub subjects: BTreeSet<String>,
    /// True if a client held the lock of a killed job. Up to 0.10, a client can roll out an update in this way.
    pub(super) may_be_update: bool,
    /// The last known time at or before its end.
    pub(super) until_ms: Option<i64>,
    /// The first known time at or after its start.
    pub(super) from_ms: Option<i64>,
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
        match self {
            Self::Killed(jobs) => match jobs.keys().collect::<Vec<_>>()[..] {
                [job] => format!("{tasks} of {job} killed"),
                _ => format!("{tasks} of {} killed", count(jobs.len() as u64, "job")),
            },
            Self::CronJobRemoved(job) => format!("cron job {job} removed"),
            Self::Other(text) => text.clone(),
        }
    }
}

#[derive(Debug, Default)]
pub struct Moments {
    /// The oldest first.
    pub all: Vec<Moment>,
    /// The first time in the log.
    pub since_ms: Option<i64>,
    pub mass_kill: Option<MassKill>,
    pub(super) recent_kills: Vec<Kill>,
    /// The number of tasks that updates have killed, by job.
    pub(super) replaced: BTreeMap<String, u64>,
}

impl Moments {
    pub fn of(log: &LogPayloads) -> Result<Self, ReplayError> {
        let (mut moments, mut store) = (Self::default(), Store::new(Snapshot::default(), None));
        let mut all = List::default();
        let mut now_ms = None;
        let mut has_whole_state = log.has_beginning;
        for (position, entry) in decode(log) {
            let at_ms = entry.time_ms();
            (moments.since_ms, now_ms) = (moments.since_ms.or(at_ms), at_ms.or(now_ms));
            match entry {
                Entry::Snapshot(snapshot) => {
                    store = snapshot.into_store()?;
                    has_whole_state = store.is_complete;
                }
                Entry::Hole(_) => {}
                Entry::Transaction(changes) => {
                    let done = Transaction::apply(&mut store, changes)?;
                    all.add(done.moment(position, at_ms, now_ms));
                    for (job, _) in done
                        .killed
                        .into_iter()
                        .filter(|(_, author)| *author == Author::Update)
                    {
                        *moments.replaced.entry(job).or_default() += 1;
                    }
                }
            }
            let untimed = all
                .moments
                .iter_mut()
                .rev()
                .take_while(|moment| moment.from_ms.is_none());
            untimed.for_each(|moment| moment.from_ms = at_ms);
        }
        moments.recent_kills = kills::recent(&store);
        moments.mass_kill = MassKill::of(&store, &moments.recent_kills).filter(|_| has_whole_state);
        moments.all = all.moments;
        Ok(moments)
    }

    /// The mass kill, if it began before the log does.
    pub fn kill_beyond_reach(&self) -> Option<&MassKill> {
        self.mass_kill
            .as_ref()
            .filter(|kill| Some(kill.first_ms) < self.since_ms)
    }
}

#[derive(Default)]
struct List {
    moments: Vec<Moment>,
    last_kill_ms: Option<i64>,
}

impl List {
    fn add(&mut self, moment: Option<Moment>) {
        let Some(moment) = moment else { return };
        if let Deed::Killed(more) = &moment.deed {
            // A task that only waits is removed without a time.
            let is_soon = moment
                .at_ms
                .zip(self.last_kill_ms)
                .is_none_or(|(now, then)| now - then <= ONE_CHANGE_MS);
            self.last_kill_ms = moment.at_ms.or(self.last_kill_ms);
            if let Some(last) = self.moments.last_mut()
                && let Deed::Killed(jobs) = &mut last.deed
                && is_soon
            {
                for (job, tasks) in more {
                    *jobs.entry(job.clone()).or_default() += tasks;
                }
                last.may_be_update |= moment.may_be_update;
                last.users.extend(moment.users);
                last.subjects.extend(moment.subjects);
                last.until_ms = moment.at_ms.or(last.until_ms);
                return;
            }
        }
        self.moments.push(moment);
    }
}

/// What one transaction has done.
#[derive(Default)]
struct Transaction {
    /// The job of each killed task.
    killed: Vec<(String, Author)>,
    /// The tasks that a person has added, by job.
    started: BTreeMap<String, u64>,
    /// The jobs with a task that has ended. Its successor is in the same transaction.
    restarted: BTreeSet<String>,
    settings: Vec<Op>,
    may_be_update: bool,
}

impl Transaction {
    fn apply<'a>(store: &mut Store<'a>, changes: Vec<Change<'a>>) -> Result<Self, ReplayError> {
        let mut done = Self::default();
        for change in changes {
            match change {
                Change::Task(task) => {
                    done.note_task(store, &task);
                    store.save(task);
                }
                Change::Other(op) => {
                    done.note_op(store, &op);
                    store.apply(op)?;
                }
            }
        }
        // A task that only waits is removed without an event.
        for (job, author) in done
            .killed
            .iter_mut()
            .filter(|(_, author)| *author == Author::Unknown)
        {
            if is_updating(store, job) {
                *author = Author::Update;
            } else if store.has_cron_job(job) {
                *author = Author::Cron;
            }
        }
        done.started.retain(|job, _| {
            !done.restarted.contains(job) && !is_updating(store, job) && !store.has_cron_job(job)
        });
        done.may_be_update = done
            .killed
            .iter()
            .any(|(job, _)| is_locked_by_client(store, job));
        Ok(done)
    }

    fn note_task(&mut self, store: &Store<'_>, task: &RawTask<'_>) {
        match (
            store.tasks.get(&task.id).map(RawTask::is_wanted),
            task.is_wanted(),
        ) {
            (None, true) => *self.started.entry(task.job.clone()).or_default() += 1,
            (Some(true), false) if task.status == ScheduleStatus::Killing => {
                let author = task.end().map_or(Author::Unknown, |(author, _)| author);
                self.killed.push((task.job.clone(), author));
            }
            (Some(_), false)
                if !task.status.is_active()
                    && self.killed.iter().all(|(job, _)| *job != task.job) =>
            {
                self.restarted.insert(task.job.clone());
            }
            _ => {}
        }
    }

    fn note_op(&mut self, store: &Store<'_>, op: &Op) {
        match op {
            Op::RemoveTasks(ids) => {
                let wanted = ids
                    .iter()
                    .filter_map(|id| store.tasks.get(id))
                    .filter(|task| task.is_wanted());
                self.killed
                    .extend(wanted.map(|task| (task.job.clone(), Author::Unknown)));
            }
            Op::SaveQuota { .. }
            | Op::RemoveQuota(_)
            | Op::SaveCronJob(_)
            | Op::RemoveJob(_)
            | Op::Other {
                id: op_id::SAVE_JOB | op_id::SAVE_UPDATE,
                ..
            } => self.settings.push(op.clone()),
            _ => {}
        }
    }

    fn moment(&self, position: u64, at_ms: Option<i64>, until_ms: Option<i64>) -> Option<Moment> {
        let (mut killed, mut users) = (BTreeMap::<String, u64>::new(), BTreeSet::new());
        for (job, author) in self
            .killed
            .iter()
            .filter(|(_, author)| !author.is_ordinary())
        {
            *killed.entry(job.clone()).or_default() += 1;
            if let Author::Person(user) = author {
                users.insert(user.clone());
            }
        }
        let TransactionWords {
            text,
            jobs: mut subjects,
            ..
        } = TransactionWords::of(self.settings.iter().cloned());
        subjects.extend(killed.keys().chain(self.started.keys()).cloned());
        subjects.extend(self.settings.iter().filter_map(|op| match op {
            Op::SaveQuota { role, .. } | Op::RemoveQuota(role) => Some(role.clone()),
            _ => None,
        }));
        let deed = match &self.settings[..] {
            _ if !killed.is_empty() => Deed::Killed(killed),
            [Op::RemoveJob(job)] => Deed::CronJobRemoved(job.to_string()),
            [_, ..] => Deed::Other(text),
            [] => {
                let (job, tasks) = self.started.first_key_value()?;
                Deed::Other(format!("{} of {job} created", count(*tasks, "task")))
            }
        };
        Some(Moment {
            position,
            at_ms,
            deed,
            users,
            subjects,
            until_ms,
            may_be_update: self.may_be_update,
            from_ms: None,
        })
    }
}

/// A paused update kills nothing.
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

/// An update that the scheduler runs has a lock, too, and stores its token.
fn is_locked_by_client(store: &Store<'_>, job: &str) -> bool {
    let mut locks = store.rest.locks.iter().flat_map(|all| all.iter());
    locks.any(|lock| {
        locked_job(lock).as_deref() == Some(job)
            && store
                .updates
                .values()
                .all(|update| update.lock_token.as_deref() != lock.str(super::locks::TOKEN))
    })
}
