//! Finds the part of a log that comes after a backup, and applies it.
//!
//! A periodic backup is a snapshot of the log, with the same time. A backup on request leaves no mark there, and a
//! transaction has no time of its own: only the events inside it tell whether it is older than the backup.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    ReplayError, ReplayReport,
    store::{SAVE_INSTANCE_EVENT, SAVE_UPDATE_EVENT, Store, event_ms},
    task::{RawTask, each_field, read_tasks},
};
use crate::{
    cursor::ThriftCursor,
    log_entry::{LogEntry, LogEntryError, Op, Reassembler},
    tbinary::{TBinaryError, decode_struct},
    types::{SchedulerMetadata, Snapshot},
    value::TType,
};

/// The bytes at each position that can be trusted. Those of the log's own entries, such as a truncation, are empty.
#[derive(Debug, Clone, Default)]
pub struct LogPayloads {
    pub entries: BTreeMap<u64, Vec<u8>>,
    /// The last position that any replica has, trusted or not.
    pub end: u64,
}

/// The last point of the log to apply.
#[derive(Debug, Clone, Copy)]
pub enum Until {
    Position(u64),
    TimeMs(i64),
}

/// The first bytes of an entry with a transaction, and of an operation that saves tasks.
const TRANSACTION: &[u8] = &[12, 0, 2];
const SAVE_TASKS: &[u8] = &[12, 0, 6, 14, 0, 1];

enum Change<'a> {
    Task(RawTask<'a>),
    Other(Op),
}

enum Entry<'a> {
    Snapshot(Box<Store<'a>>),
    Transaction(Vec<Change<'a>>),
    /// Lost or damaged, from this position on.
    Hole(u64),
}

impl Entry<'_> {
    fn time_ms(&self) -> Option<i64> {
        match self {
            Self::Snapshot(store) => Some(store.timestamp_ms),
            Self::Hole(_) => None,
            Self::Transaction(changes) => changes
                .iter()
                .filter_map(|change| match change {
                    Change::Task(task) => Some(task.events_ms?.1),
                    Change::Other(Op::Other {
                        id: SAVE_UPDATE_EVENT | SAVE_INSTANCE_EVENT,
                        fields,
                    }) => event_ms(fields.get_struct(1)?),
                    Change::Other(_) => None,
                })
                .max(),
        }
    }
}

pub(super) fn replay<'a>(
    mut store: Store<'a>,
    log: &'a LogPayloads,
    until: Option<Until>,
    report: &mut ReplayReport,
) -> Result<Store<'a>, ReplayError> {
    check_release(&store.rest)?;
    if log.entries.is_empty() && log.end == 0 {
        report.may_have_gap = true;
        store.timestamp_ms = store.timestamp_ms.saturating_add(1);
        return Ok(store);
    }
    let mut entries = decode(log, store.timestamp_ms);
    check_origin(&store, &entries)?;
    let start = first_after(&store, &entries);
    let end = entries.iter().position(|(position, entry)| match until {
        Some(Until::Position(last)) => *position > last,
        Some(Until::TimeMs(last)) => entry.time_ms() > Some(last),
        None => false,
    });
    let mut end = end.unwrap_or(entries.len());
    if end < start || matches!(until, Some(Until::TimeMs(last)) if last < store.timestamp_ms) {
        return Err(ReplayError::BackupTooNew);
    }
    // An entry without a time, such as the removal of a cron job, may already be too late.
    if matches!(until, Some(Until::TimeMs(_))) {
        end = entries
            .iter()
            .take(end)
            .rposition(|(_, entry)| entry.time_ms().is_some())
            .map_or(0, |last| last + 1)
            .max(start);
    }
    report.may_have_gap = start == 0;
    if start == entries.len() {
        report
            .warnings
            .push("the log has nothing newer than the backup. Is it the right copy?".to_owned());
    }
    for (position, entry) in entries.drain(start..end) {
        let at_ms = entry.time_ms().unwrap_or(0);
        match entry {
            Entry::Hole(first) => match report.missing.last_mut() {
                Some((_, last)) if *last + 1 >= first => *last = position,
                _ => report.missing.push((first, position)),
            },
            Entry::Snapshot(snapshot) => {
                check_release(&snapshot.rest)?;
                store = *snapshot;
                *report = ReplayReport {
                    snapshot: Some(position),
                    ..ReplayReport::default()
                };
            }
            Entry::Transaction(changes) => {
                for change in changes {
                    match change {
                        Change::Task(task) => store.save(task),
                        Change::Other(op) => store.apply(op)?,
                    }
                }
                // The time identifies a snapshot, so it must differ from that of the backup.
                store.timestamp_ms = at_ms
                    .max(store.timestamp_ms)
                    .max(store.rest.timestamp_ms.saturating_add(1));
                report.applied.push(position);
            }
        }
    }
    Ok(store)
}

fn check_release(snapshot: &Snapshot) -> Result<(), ReplayError> {
    if snapshot.db_script.is_some()
        || snapshot
            .locks
            .as_ref()
            .is_some_and(|locks| !locks.is_empty())
    {
        return Err(ReplayError::OldRelease);
    }
    Ok(())
}

/// The index of the first entry that the backup does not have.
fn first_after(backup: &Store<'_>, entries: &[(u64, Entry<'_>)]) -> usize {
    let times: Vec<Option<i64>> = entries.iter().map(|(_, entry)| entry.time_ms()).collect();
    let at = Some(backup.timestamp_ms);
    if let Some(own) = entries
        .iter()
        .rposition(|(_, entry)| matches!(entry, Entry::Snapshot(_)) && entry.time_ms() == at)
    {
        return own + 1;
    }
    let later = times.iter().position(|time| *time > at);
    let newest_event = backup
        .tasks
        .values()
        .filter_map(|task| Some(task.events_ms?.1))
        .max();
    // A log that ends before the backup would only undo what the backup knows.
    if later.is_none() && times.iter().flatten().max().copied() < newest_event {
        return entries.len();
    }
    times
        .iter()
        .take(later.unwrap_or(times.len()))
        .rposition(Option::is_some)
        .map_or(0, |last| last + 1)
}

/// Checks that the log and the backup tell the same story.
fn check_origin(backup: &Store<'_>, entries: &[(u64, Entry<'_>)]) -> Result<(), ReplayError> {
    let agents: BTreeSet<&str> = backup
        .hosts
        .values()
        .filter_map(|host| host.slave_id.as_deref())
        .collect();
    let (mut frameworks, mut is_related, mut is_forked) = (Vec::new(), false, false);
    for (_, entry) in entries {
        match entry {
            Entry::Snapshot(snapshot) => {
                frameworks.extend(snapshot.framework_id());
                is_forked = snapshot.timestamp_ms < backup.timestamp_ms
                    && snapshot
                        .rest
                        .metadata
                        .as_ref()
                        .is_some_and(SchedulerMetadata::is_restored);
            }
            Entry::Transaction(changes) => {
                // The backup was made after the restore if a change came between them.
                is_forked &= entry.time_ms().is_none_or(|at| at > backup.timestamp_ms);
                for change in changes {
                    match change {
                        Change::Task(task) => {
                            is_related = is_related
                                || backup.tasks.contains_key(&task.id)
                                || agents.contains(task.agent.as_str());
                        }
                        Change::Other(Op::SaveFrameworkId(id)) => frameworks.push(id),
                        Change::Other(_) => {}
                    }
                }
            }
            Entry::Hole(_) => {}
        }
    }
    let own = backup.framework_id().unwrap_or("none");
    match frameworks.iter().find(|id| **id != own) {
        Some(other) => Err(ReplayError::OtherFramework {
            log: (*other).to_owned(),
            backup: own.to_owned(),
        }),
        None if is_forked => Err(ReplayError::OtherHistory),
        None if frameworks.is_empty() && !is_related => Err(ReplayError::Unrelated),
        None => Ok(()),
    }
}

/// Returns each entry with its last position.
fn decode(log: &LogPayloads, backup_ms: i64) -> Vec<(u64, Entry<'_>)> {
    let (mut entries, mut frames) = (Vec::new(), Reassembler::new());
    // The first position that no entry has accounted for.
    let mut open = log.entries.keys().next().copied().unwrap_or(0);
    let (mut first, mut previous) = (open, None);
    for (&position, bytes) in &log.entries {
        let is_chunk = bytes.starts_with(&[12, 0, 4, 12, 0, 2]);
        if previous.replace(position) != position.checked_sub(1) || !is_chunk {
            frames.finish();
            first = position;
        }
        let entry = if bytes.is_empty() {
            Ok(None)
        } else if bytes.starts_with(TRANSACTION) {
            read_changes(bytes)
                .map(|changes| Some(Entry::Transaction(changes)))
                .map_err(LogEntryError::from)
        } else {
            match frames.push(bytes).map(|whole| whole.entry) {
                Ok(Some(whole)) => from_whole(whole, backup_ms),
                Ok(None) | Err(_) => continue,
            }
        };
        let Ok(entry) = entry else { continue };
        entries.extend((open < first).then(|| (first - 1, Entry::Hole(open))));
        entries.extend(entry.map(|entry| (position, entry)));
        open = position.saturating_add(1);
    }
    entries.extend((open <= log.end).then_some((log.end, Entry::Hole(open))));
    entries
}

fn read_changes(bytes: &[u8]) -> Result<Vec<Change<'_>>, TBinaryError> {
    let mut changes = Vec::new();
    let mut cursor = ThriftCursor::new(bytes, 0).without_utf8_check();
    cursor.field()?;
    each_field(&mut cursor, |cursor, id, ttype| {
        if (id, ttype) != (1, TType::List) {
            return Ok(false);
        }
        for _ in 0..cursor.seq_head()?.1 {
            let op = cursor.struct_bytes(0)?;
            match op.strip_prefix(SAVE_TASKS) {
                Some(set) => changes.extend(
                    read_tasks(set, &mut ThriftCursor::new(set, 0).without_utf8_check())?
                        .into_iter()
                        .map(Change::Task),
                ),
                None => changes.extend(Op::from_union(decode_struct(op)?).map(Change::Other)),
            }
        }
        Ok(true)
    })?;
    changes.shrink_to_fit();
    Ok(changes)
}

/// Of a snapshot that is no newer than the backup, only the time and the origin matter.
fn from_whole(entry: LogEntry, backup_ms: i64) -> Result<Option<Entry<'static>>, LogEntryError> {
    let snapshot = match entry.inflate()? {
        transaction @ LogEntry::Transaction(_) => {
            let bytes = transaction.encode();
            let changes = read_changes(&bytes)?
                .into_iter()
                .map(|change| match change {
                    Change::Task(task) => Change::Task(task.into_owned()),
                    Change::Other(op) => Change::Other(op),
                });
            return Ok(Some(Entry::Transaction(changes.collect())));
        }
        LogEntry::Deduplicated(parts)
            if parts
                .partial_snapshot
                .as_ref()
                .is_some_and(|rest| rest.timestamp_ms <= backup_ms) =>
        {
            parts.partial_snapshot
        }
        other => other.into_snapshot()?,
    };
    let Some(mut snapshot) = snapshot else {
        return Ok(None);
    };
    let tasks = snapshot
        .tasks
        .take()
        .unwrap_or_default()
        .0
        .into_iter()
        .map(|task| RawTask::encode(&task));
    Ok(Some(Entry::Snapshot(Box::new(Store::new(
        snapshot,
        tasks.collect::<Result<_, _>>()?,
    )))))
}
