//! Finds the place of a backup in a log, by what both contain.
//!
//! A periodic backup is a snapshot of the log, with the same time. A backup on request leaves no mark, and a restore
//! keeps the time of its backup. But every version of a task has the times of its events: a backup of this history has
//! only versions that the log has had, and it lacks those that came after it.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use super::{
    ReplayError,
    entries::{Change, Entry, LogPayloads, decode},
    store::{Store, event_ms},
    task::RawTask,
};
use crate::{
    log_entry::Op,
    types::{FlatAmounts, JobConfiguration, ResourceAggregate},
};

type Entries<'e, 'a> = &'e [(u64, Entry<'a>)];

/// Where a log has a whole state.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Start {
    /// It has every transaction since the cluster was empty.
    Empty,
    /// The index of a snapshot.
    Snapshot(usize),
}

impl Start {
    /// The index of the first entry after it.
    pub const fn next(self) -> usize {
        match self {
            Self::Empty => 0,
            Self::Snapshot(index) => index + 1,
        }
    }
}

/// The state to which the entries are applied.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Base {
    Backup,
    /// The backup with the tasks of this snapshot of it: some may have been deleted before a commit.
    Committed(usize),
    /// The log has everything, and leads through the state of the backup.
    Log(Start),
    /// The log has everything, and the backup is from before a restore.
    OtherHistory(Start),
}

pub(super) struct Place {
    pub base: Base,
    /// The index of the first entry that the backup may not have.
    pub after: usize,
    /// True if the log ends with entries that may as well be older than the backup.
    pub is_in_doubt: bool,
    /// True if the log ends before the backup.
    pub is_behind: bool,
}

impl Place {
    pub const fn new(base: Base, after: usize) -> Self {
        Self {
            base,
            after,
            is_in_doubt: false,
            is_behind: false,
        }
    }
}

/// What shows which of several histories is the current one.
#[derive(Debug, Clone, Copy)]
pub struct HistoryAge {
    /// The first time in its entries.
    pub oldest_ms: Option<i64>,
    /// The time of its last entry with a task.
    pub newest_task_ms: Option<i64>,
    /// True if that entry is a restore. It then has the time of the backup, and is newer than it seems.
    pub is_unused_restore: bool,
}

impl HistoryAge {
    pub fn of(log: &LogPayloads) -> Self {
        let entries = decode(log);
        let last = last_task_entry(&entries);
        Self {
            oldest_ms: entries.iter().find_map(|(_, entry)| entry.time_ms()),
            newest_task_ms: last.and_then(|last| entries.get(last)?.1.time_ms()),
            is_unused_restore: last.is_some() && last == last_restore(log, &entries),
        }
    }
}

/// Returns the index of the entry with the tasks of the last restore. Aurora's `recovery-tool` leaves no mark, but
/// the first tasks in its log already have a past.
fn last_restore(log: &LogPayloads, entries: Entries<'_, '_>) -> Option<usize> {
    let mut all = entries.iter().map(|(_, entry)| entry).enumerate();
    match all
        .clone()
        .rev()
        .find_map(|(index, entry)| Some((index, entry.as_snapshot()?)))
    {
        Some((index, snapshot)) => snapshot.is_restored().then_some(index),
        None => {
            let (index, first) =
                all.find(|(_, entry)| entry.is_hole() || entry.tasks().next().is_some())?;
            let mut tasks = first.tasks().filter_map(|task| task.events_ms);
            (log.has_beginning && tasks.any(|(first, last)| first < last)).then_some(index)
        }
    }
}

pub(super) fn place(
    backup: &Store<'_>,
    log: &LogPayloads,
    entries: Entries<'_, '_>,
) -> Result<Place, ReplayError> {
    let saves_framework = check_cluster(backup, entries)?;
    let is_snapshot = |(_, entry): &(u64, Entry<'_>)| entry.as_snapshot().is_some();
    let own = entries
        .iter()
        .rposition(|at| is_snapshot(at) && at.1.time_ms() == Some(backup.timestamp_ms));
    if let Some(own) = own {
        return Ok(Place::new(Base::Committed(own), own + 1));
    }
    let relations: Vec<_> = entries
        .iter()
        .map(|(_, entry)| is_in_backup(backup, entry))
        .collect();
    let first_new = relations.iter().position(|is_in| *is_in == Some(false));
    let (older, newer) = entries.split_at(first_new.unwrap_or(entries.len()));
    let last_known = relations
        .iter()
        .take(older.len())
        .rposition(Option::is_some);
    let after = last_known.map_or(0, |last| last + 1);
    if newer.iter().any(is_snapshot) {
        return Ok(Place::new(Base::Backup, after));
    }
    let start = older.iter().rposition(is_snapshot).map(Start::Snapshot);
    let start = start.or((log.has_beginning && saves_framework).then_some(Start::Empty));
    let restore = last_restore(log, entries);
    if restore.is_some() && restore == first_new && last_known.is_none() {
        return Ok(Place::new(Base::OtherHistory(Start::Empty), 0));
    }
    let whole = start.filter(|start| {
        let has_fields = snapshot_at(entries, *start).is_none_or(|store| store.is_complete);
        has_fields
            && !entries
                .iter()
                .skip(start.next())
                .any(|(_, entry)| entry.is_hole())
    });
    if !is_on_history(backup, entries, start, older.len()) {
        let goes_on = newer
            .iter()
            .any(|(_, entry)| entry.time_ms() > Some(backup.timestamp_ms));
        let is_cut = log.end_may_be_lost;
        return match whole.filter(|_| goes_on) {
            Some(start) => Ok(Place::new(Base::OtherHistory(start), start.next())),
            // The log only ends before the backup.
            None if newer.is_empty()
                && (is_cut || restore.is_none() || restore < last_task_entry(older)) =>
            {
                Ok(Place {
                    is_behind: true,
                    ..Place::new(Base::Backup, entries.len())
                })
            }
            None => Err(ReplayError::OtherHistory),
        };
    }
    Ok(match whole.filter(|_| !newer.is_empty()) {
        Some(start) => Place::new(Base::Log(start), after),
        None => narrow(backup, older, start, after, newer.is_empty()),
    })
}

fn last_task_entry(entries: Entries<'_, '_>) -> Option<usize> {
    entries
        .iter()
        .rposition(|(_, entry)| entry.tasks().next().is_some())
}

fn snapshot_at<'e>(entries: Entries<'e, '_>, start: Start) -> Option<&'e Store<'static>> {
    match start {
        Start::Empty => None,
        Start::Snapshot(index) => Some(&entries.get(index)?.1.as_snapshot()?.store),
    }
}

/// Returns whether the backup has this entry; `None` if nothing in it tells.
fn is_in_backup(backup: &Store<'_>, entry: &Entry<'_>) -> Option<bool> {
    if let Some(snapshot) = entry.as_snapshot() {
        return Some(snapshot.store.timestamp_ms < backup.timestamp_ms);
    }
    // Ended tasks and updates are pruned, so an old one proves nothing if the backup lacks it.
    let if_unknown = |at_ms: Option<i64>| (at_ms > Some(backup.timestamp_ms)).then_some(false);
    let answers = entry.changes().iter().filter_map(|change| match change {
        Change::Task(task) => match backup.tasks.get(&task.id) {
            Some(own) => Some(own.version() >= task.version()),
            None => if_unknown(task.version()),
        },
        Change::Other(_) => {
            let (event, fields) = change.update_event()?;
            match backup.updates.get(&backup.update_of(fields)) {
                Some(own) => Some(own.last_event_ms() >= event_ms(event)),
                None => if_unknown(event_ms(event)),
            }
        }
    });
    answers.min()
}

/// Returns false if the backup has a version of a task that this log never had. The backup was made before the entry
/// with the index `first_new`.
fn is_on_history(
    backup: &Store<'_>,
    entries: Entries<'_, '_>,
    start: Option<Start>,
    first_new: usize,
) -> bool {
    let since_start = entries
        .iter()
        .skip(start.map_or(0, |start| start.next().saturating_sub(1)));
    let tasks = since_start.flat_map(|(_, entry)| entry.tasks());
    let diverges = |task: &RawTask<'_>| {
        backup.tasks.get(&task.id).is_some_and(|own| {
            let (old, new) = if own.version() < task.version() {
                (own, task)
            } else {
                (task, own)
            };
            old.version() != new.version()
                && old.version().is_some_and(|version| !new.follows(version))
        })
    };
    let mut versions = HashSet::new();
    for task in tasks {
        if diverges(task) {
            return false;
        }
        versions.insert((task.id.as_str(), task.version()));
    }
    // The log has every version since the last hole.
    let older = entries.split_at(first_new).0;
    let unbroken = older
        .iter()
        .rposition(|(_, entry)| entry.is_hole())
        .map_or(0, |hole| hole + 1);
    let since_ms = match start {
        Some(start) if unbroken <= start.next() => Some(i64::MIN),
        _ => older
            .iter()
            .skip(unbroken)
            .find_map(|(_, entry)| entry.time_ms()),
    };
    let mut later = backup
        .tasks
        .values()
        .filter(|task| since_ms.is_some() && task.version() > since_ms);
    later.all(|task| versions.contains(&(task.id.as_str(), task.version())))
}

/// Entries without a time may be older or newer than the backup. Applying one again does no harm, unless its successor
/// is lost: so those before a hole or the end are skipped if the backup shows that it is newer.
fn narrow(
    backup: &Store<'_>,
    older: Entries<'_, '_>,
    start: Option<Start>,
    after: usize,
    is_end: bool,
) -> Place {
    let hole = (after..older.len())
        .find(|index| older.get(*index).is_some_and(|(_, entry)| entry.is_hole()));
    let Some(lost) = hole.or(is_end.then_some(older.len())).filter(|_| after > 0) else {
        return Place::new(Base::Backup, after);
    };
    let before = older.split_at(lost).0;
    let newest_event = backup.tasks.values().filter_map(RawTask::version).max();
    let is_newer = if newest_event > before.iter().filter_map(|(_, entry)| entry.time_ms()).max() {
        Some(true)
    } else {
        start.and_then(|start| Some(!had_settings(backup, before, start, after)?))
    };
    Place {
        base: Base::Backup,
        after: if is_newer == Some(true) { lost } else { after },
        is_behind: false,
        is_in_doubt: is_newer.is_none() && hole.is_none() && after < lost,
    }
}

/// Returns whether the log had the backup's quotas and cron jobs at the index `from` or later; `None` if a hole hides it.
fn had_settings(
    backup: &Store<'_>,
    entries: Entries<'_, '_>,
    start: Start,
    from: usize,
) -> Option<bool> {
    let wanted = Settings::of(backup);
    let mut settings = match snapshot_at(entries, start) {
        Some(store) => store.is_complete.then(|| Settings::of(store))?,
        None => Settings::default(),
    };
    for (index, (_, entry)) in entries.iter().enumerate().skip(start.next()) {
        if index >= from && settings == wanted {
            return Some(true);
        }
        if entry.is_hole() {
            return None;
        }
        for change in entry.changes() {
            if let Change::Other(op) = change {
                settings.apply(op);
            }
        }
    }
    Some(settings == wanted)
}

/// Quotas and cron jobs, in a form that no release changes when it loads them.
#[derive(Default, PartialEq, serde::Serialize, serde::Deserialize)]
pub(super) struct Settings {
    pub quotas: BTreeMap<String, FlatAmounts>,
    pub cron_jobs: BTreeMap<String, (String, i32, Option<String>)>,
}

impl Settings {
    pub fn of(store: &Store<'_>) -> Self {
        let mut settings = Self::default();
        for quota in store.rest.quotas.iter().flat_map(|set| set.iter()) {
            let amounts = quota.quota.as_ref().map(ResourceAggregate::resources_flat);
            settings
                .quotas
                .insert(quota.role.clone(), amounts.unwrap_or_default());
        }
        let cron_jobs = store.rest.cron_jobs.iter().flat_map(|set| set.iter());
        for job in cron_jobs.filter_map(|cron| cron.job_configuration.as_ref()) {
            settings.save(job);
        }
        settings
    }

    fn save(&mut self, job: &JobConfiguration) {
        let task = job.task_config.as_ref();
        let command = task.and_then(|task| task.executor_config.as_ref()?.data.clone());
        self.cron_jobs.insert(
            job.name(),
            (job.schedule().to_owned(), job.instance_count, command),
        );
    }

    fn apply(&mut self, op: &Op) {
        match op {
            Op::SaveQuota { role, quota } => {
                self.quotas.insert(role.clone(), quota.resources_flat());
            }
            Op::RemoveQuota(role) => _ = self.quotas.remove(role),
            Op::RemoveJob(job) => _ = self.cron_jobs.remove(&job.to_string()),
            other => other.saved_job().iter().for_each(|job| self.save(job)),
        }
    }
}

/// Checks that the log and the backup are of one cluster. Returns whether the log names its framework.
fn check_cluster(backup: &Store<'_>, entries: Entries<'_, '_>) -> Result<bool, ReplayError> {
    let mut frameworks = Vec::new();
    for (_, entry) in entries {
        frameworks.extend(
            entry
                .as_snapshot()
                .and_then(|snapshot| snapshot.store.framework_id()),
        );
        for change in entry.changes() {
            if let Change::Other(Op::SaveFrameworkId(id)) = change {
                frameworks.push(id);
            }
        }
    }
    let own = backup.framework_id().unwrap_or("none");
    if let Some(other) = frameworks.iter().find(|id| **id != own) {
        return Err(ReplayError::OtherFramework {
            log: (*other).to_owned(),
            backup: own.to_owned(),
        });
    }
    let agents: BTreeSet<&str> = backup
        .hosts
        .values()
        .filter_map(|host| host.slave_id.as_deref())
        .collect();
    let mut tasks = entries.iter().flat_map(|(_, entry)| entry.tasks());
    if frameworks.is_empty()
        && !tasks
            .any(|task| backup.tasks.contains_key(&task.id) || agents.contains(task.agent.as_str()))
    {
        return Err(ReplayError::Unrelated);
    }
    Ok(!frameworks.is_empty())
}
