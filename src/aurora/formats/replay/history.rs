//! Applies the part of a log that comes after a backup.

use super::{
    ReplayError, ReplayReport, UnplacedEntry,
    entries::{Change, Entry, LogPayloads, decode},
    place::{Base, Place, Start, place},
    store::Store,
};
use crate::{schema::SetOf, types::Snapshot};
use text::words::count;

/// The last point of the log to apply.
#[derive(Debug, Clone, Copy)]
pub enum Until {
    Position(u64),
    TimeMs(i64),
}

/// `histories` has the current one first. A later one counts if those before it are of another cluster, as after a
/// start with empty logs.
pub(super) fn replay<'a>(
    mut backup: Store<'a>,
    histories: &'a [LogPayloads],
    until: Option<Until>,
) -> Result<(Store<'a>, ReplayReport), ReplayError> {
    let mut refusal = None;
    let mut needed = 0;
    for (index, log) in histories.iter().enumerate() {
        if log.replicas.len() < needed {
            continue;
        }
        let entries = decode(log);
        match place(&backup, log, &entries) {
            Ok(place) => {
                let (store, mut report) = apply(backup, log, entries, &place, until)?;
                let others = histories
                    .iter()
                    .enumerate()
                    .filter(|(other, _)| *other != index);
                for (_, other) in others.clone().filter(|(_, other)| other.may_be_current) {
                    report.warnings.push(format!(
                        "a backup was restored on {}. If {} missed that restore, this result undoes it: then replay only the restored logs",
                        other.replicas.join(", "),
                        log.replicas.join(", ")
                    ));
                }
                report.left_out = others
                    .flat_map(|(_, other)| other.replicas.clone())
                    .collect();
                return Ok((store, report));
            }
            Err(error) => {
                // Fewer replicas never win against a restore.
                if matches!(error, ReplayError::OtherHistory) {
                    needed = log.replicas.len();
                }
                refusal.get_or_insert(error);
            }
        }
    }
    if let Some(error) = refusal {
        return Err(error);
    }
    let report = ReplayReport {
        may_have_gap: true,
        start_may_be_lost: true,
        ..ReplayReport::default()
    };
    backup.timestamp_ms = backup.timestamp_ms.saturating_add(1);
    Ok((backup, report))
}

/// Returns the state just before a position. It comes from the log alone, because the backup may have the mistake already.
pub(super) fn rewind<'a>(
    mut backup: Store<'a>,
    log: &'a LogPayloads,
    position: u64,
) -> Result<(Store<'a>, ReplayReport), ReplayError> {
    let entries = decode(log);
    let until = Some(Until::Position(position.saturating_sub(1)));
    let earlier = entries
        .iter()
        .take_while(|(at, _)| *at < position)
        .enumerate();
    let (start, start_ms) = match earlier
        .filter_map(|(index, (_, entry))| Some((index, &entry.as_snapshot()?.store)))
        .last()
    {
        Some((index, store)) if store.is_complete => (Start::Snapshot(index), store.timestamp_ms),
        Some(_) => return replay(backup, std::slice::from_ref(log), until),
        None if log.has_beginning => (
            Start::Empty,
            entries
                .iter()
                .find_map(|(_, entry)| entry.time_ms())
                .unwrap_or(0),
        ),
        None => return Err(ReplayError::Truncated),
    };
    (backup.timestamp_ms, backup.rest.timestamp_ms) = (start_ms, start_ms);
    apply(
        backup,
        log,
        entries,
        &Place::new(Base::Log(start), start.next()),
        until,
    )
}

fn apply<'a>(
    backup: Store<'a>,
    log: &LogPayloads,
    mut entries: Vec<(u64, Entry<'a>)>,
    place: &Place,
    until: Option<Until>,
) -> Result<(Store<'a>, ReplayReport), ReplayError> {
    let backup_ms = backup.timestamp_ms;
    let mut report = ReplayReport {
        since_ms: Some(backup_ms),
        is_log_behind: place.is_behind,
        ..ReplayReport::default()
    };
    let length = entries.len();
    let (end, late) = find_end(&entries, place.after, until);
    let is_used = !matches!(place.base, Base::OtherHistory(_));
    if late < place.after
        || is_used && matches!(until, Some(Until::TimeMs(last)) if last < backup_ms)
    {
        return Err(ReplayError::BackupTooNew);
    }
    let doubtful: Vec<_> = entries.drain(end..).take(late - end).collect();
    let mut later = entries.into_iter().enumerate();
    let mut store = match place.base {
        Base::Backup => {
            later.by_ref().take(place.after).for_each(drop);
            report.start_may_be_lost = place.after == 0 && !log.has_beginning;
            backup
        }
        Base::Committed(index) => {
            with_committed_tasks(backup, later.nth(index).map(|(_, at)| at), &mut report)?
        }
        Base::Log(start) | Base::OtherHistory(start) => {
            let first = match start {
                Start::Empty => None,
                Start::Snapshot(index) => later.nth(index).map(|(_, at)| at),
            };
            report.snapshot = first
                .as_ref()
                .map(|(position, _)| *position)
                .filter(|_| !is_used);
            report.is_other_history = !is_used;
            own_state(backup, first.map(|(_, entry)| entry))?
        }
    };
    for (index, (position, entry)) in later {
        let at_ms = entry.time_ms();
        report.end_holes(at_ms);
        match entry {
            Entry::Hole(first) => report.add_missing(first, position, store.timestamp_ms),
            Entry::Snapshot(snapshot) => {
                store = snapshot.into_store()?;
                report = ReplayReport {
                    snapshot: Some(position),
                    since_ms: Some(store.timestamp_ms),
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
                let after_ms = store.rest.timestamp_ms.saturating_add(1);
                store.timestamp_ms = at_ms.unwrap_or(0).max(store.timestamp_ms).max(after_ms);
                report
                    .applied
                    .extend((index >= place.after).then_some(position));
            }
        }
    }
    for (position, entry) in doubtful {
        match entry {
            Entry::Hole(first) => report.add_missing(first, position, store.timestamp_ms),
            _ => report.unplaced.push(UnplacedEntry {
                position,
                change: entry.describe(),
            }),
        }
    }
    let reaches_end =
        late == length && !matches!(until, Some(Until::Position(last)) if last <= log.end);
    report.end_may_be_lost = log.end_may_be_lost && reaches_end;
    report.may_have_gap = report.start_may_be_lost || report.end_may_be_lost;
    add_warnings(&mut report, log, place, reaches_end);
    Ok((store, report))
}

/// Returns the index after the last entry to apply, and that of the first one that is too late. Entries between them
/// have no time.
fn find_end(entries: &[(u64, Entry<'_>)], after: usize, until: Option<Until>) -> (usize, usize) {
    let late = entries.iter().position(|(position, entry)| match until {
        Some(Until::Position(last)) => *position > last,
        Some(Until::TimeMs(last)) => entry.time_ms() > Some(last),
        None => false,
    });
    let late = late.unwrap_or(entries.len());
    if !matches!(until, Some(Until::TimeMs(_))) {
        return (late, late);
    }
    let timed = entries
        .iter()
        .take(late)
        .rposition(|(_, entry)| entry.time_ms().is_some());
    (timed.map_or(0, |last| last + 1).max(after), late)
}

/// A snapshot that a commit wrote can lack everything but its tasks, so the rest comes from its backup.
fn with_committed_tasks<'a>(
    mut backup: Store<'a>,
    snapshot: Option<(u64, Entry<'a>)>,
    report: &mut ReplayReport,
) -> Result<Store<'a>, ReplayError> {
    if let Some((position, Entry::Snapshot(snapshot))) = snapshot
        && !snapshot.store.tasks.keys().eq(backup.tasks.keys())
        && (snapshot.store.is_complete || !snapshot.store.tasks.is_empty())
    {
        let deleted = backup
            .tasks
            .keys()
            .filter(|id| !snapshot.store.tasks.contains_key(*id));
        report.deleted_by_restore = deleted.count() as u64;
        report.snapshot = Some(position);
        backup.tasks = snapshot.into_store()?.tasks;
        backup.timestamp_ms = backup.timestamp_ms.saturating_add(1);
    }
    Ok(backup)
}

/// Returns the state at the log's start. It keeps the backup's writer, because that of a restore is a placeholder.
fn own_state(
    backup: Store<'_>,
    snapshot: Option<Entry<'_>>,
) -> Result<Store<'static>, ReplayError> {
    let empty = Snapshot {
        cron_jobs: Some(SetOf::default()),
        quotas: Some(SetOf::default()),
        locks: backup.rest.locks.as_ref().map(|_| SetOf::default()),
        maintenance_requests: backup
            .rest
            .maintenance_requests
            .as_ref()
            .map(|_| SetOf::default()),
        ..Snapshot::default()
    };
    let Store { rest, .. } = backup;
    let mut store = match snapshot {
        Some(Entry::Snapshot(snapshot)) => snapshot.into_store()?,
        _ => Store::new(empty, None),
    };
    (store.rest.metadata, store.rest.timestamp_ms) = (rest.metadata, rest.timestamp_ms);
    store.timestamp_ms = rest.timestamp_ms.saturating_add(1);
    Ok(store)
}

fn add_warnings(report: &mut ReplayReport, log: &LogPayloads, place: &Place, reaches_end: bool) {
    let is_unchanged =
        report.applied.is_empty() && report.snapshot.is_none() && report.missing.is_empty();
    if is_unchanged && report.unplaced.is_empty() && reaches_end {
        let text = "the log has nothing newer than the backup. Is it the right copy?";
        report.warnings.push(text.to_owned());
    }
    if place.is_in_doubt && !report.applied.is_empty() {
        report.warnings.push(format!(
            "nothing shows that the last {} came after the backup: check the quotas and the cron jobs",
            count(report.applied.len() as u64, "transaction")
        ));
    }
    if log.is_end_unconfirmed && reaches_end && !report.end_may_be_lost {
        report.warnings.push(format!(
            "most replicas have lost their end. Changes after position {} may be missing if the others were behind",
            log.end
        ));
    }
}
