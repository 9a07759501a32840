//! Amends a backup with the transactions that the replicated log has from after it.
//!
//! Aurora stages and commits inconsistent files, and fails later. So [`amend`] repairs what missing transactions leave
//! behind, and returns no file that `backup verify` would refuse or warn about.

mod adopt;
mod entries;
mod history;
mod instances;
mod kills;
mod locks;
mod moments;
mod place;
mod repair;
mod series;
mod setbacks;
mod store;
mod task;

pub use adopt::UnknownJob;
pub use entries::LogPayloads;
pub use history::Until;
pub use kills::MassKill;
pub use moments::{Deed, Moment, Moments};
pub use place::HistoryAge;
pub(crate) use repair::is_own_status;
pub use series::{Series, UndoEffects};
pub use setbacks::{Differences, Setback, Wanted};

use crate::{
    consistency::Inconsistency,
    mesos::state::{MasterState, MesosFramework},
    snapshot::read_and_check_backup,
    tbinary::TBinaryError,
};
use store::Store;
use text::words::{count, utc_time};

#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    #[error("the backup cannot be read: {0}")]
    Backup(#[from] TBinaryError),
    #[error(
        "a part of the state is only in an SQL script, which a replay cannot change. 0.17 and 0.18 write such snapshots at a restore, and if -snapshot_hydrate_stores is narrowed"
    )]
    OnlyInSql,
    #[error("the log has the operation {0}, which no known release of Aurora writes")]
    UnknownOperation(i16),
    #[error("the log belongs to the framework {log}, and the backup to {backup}")]
    OtherFramework { log: String, backup: String },
    #[error(
        "the log names no task, agent or framework of the backup, so it may be that of another cluster"
    )]
    Unrelated,
    #[error(
        "the backup has changes that this log never had: a restore has separated their histories. Use a backup from after that restore, or the one that it restored"
    )]
    OtherHistory,
    #[error(
        "the backup is newer than the point at which the replay should stop: use an older backup"
    )]
    BackupTooNew,
    #[error("the log no longer reaches back to that change")]
    Truncated,
    #[error("the master runs no task of {0} that could be adopted")]
    NothingToAdopt(String),
    #[error("the result would be inconsistent: {0}")]
    Inconsistent(Inconsistency),
    #[error("the result could not be restored: {0}")]
    Unfit(String),
}

#[derive(Default)]
pub struct ReplayOptions<'a> {
    pub until: Option<Until>,
    pub master: Option<&'a MasterState>,
    /// Jobs whose running tasks are added if no log knows them.
    pub adopt: &'a [String],
}

/// What a replay did, and what it could not do.
#[derive(Debug, Clone, Default, serde::Serialize)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each is a member of the JSON output"
)]
pub struct ReplayReport {
    /// The position of the log's snapshot, if it replaced the backup.
    pub snapshot: Option<u64>,
    /// True if the backup was not used, because it is from before a restore.
    pub is_other_history: bool,
    /// The number of the backup's tasks that were deleted when it was restored before.
    pub deleted_by_restore: u64,
    /// Replicas that were not used, because they have another or an outdated log.
    pub left_out: Vec<String>,
    /// The positions of the applied transactions.
    pub applied: Vec<u64>,
    /// First and last position of each run of later entries that are lost or damaged.
    pub missing: Vec<(u64, u64)>,
    /// For each of these runs, the last known time before it and the first one after it.
    pub missing_between_ms: Vec<(i64, Option<i64>)>,
    /// True if one of the next two is.
    pub may_have_gap: bool,
    /// True if nothing shows that the readable log reaches back to the backup.
    pub start_may_be_lost: bool,
    /// True if the log may have had entries after the last known position.
    pub end_may_be_lost: bool,
    /// Entries that were not applied, because they may be later than the time at which the replay should stop.
    pub unplaced: Vec<UnplacedEntry>,
    pub repairs: Vec<String>,
    /// Updates that a repair has paused. Their owners have to resume them.
    pub paused_updates: Vec<String>,
    pub warnings: Vec<String>,
    /// Jobs with running tasks that neither the backup nor the log knows.
    pub unknown_jobs: Vec<UnknownJob>,
    /// The time of the result: that of its newest event.
    pub timestamp_ms: i64,
    /// True if the backup has changes from after the end of the log.
    #[serde(skip)]
    pub is_log_behind: bool,
    /// The time of the state to which a log was applied; `None` without a log.
    #[serde(skip)]
    since_ms: Option<i64>,
}

#[derive(Debug, Clone, serde::Serialize)]
pub struct UnplacedEntry {
    pub position: u64,
    pub change: String,
}

impl ReplayReport {
    fn add_missing(&mut self, first: u64, last: u64, after_ms: i64) {
        match self.missing.last_mut() {
            Some((_, end)) if *end + 1 >= first => *end = last,
            _ => {
                self.missing.push((first, last));
                self.missing_between_ms.push((after_ms, None));
            }
        }
    }

    /// Notes that all holes so far are older than this.
    fn end_holes(&mut self, at_ms: Option<i64>) {
        let holes = self.missing_between_ms.iter_mut().rev();
        let open = holes.take_while(|(_, before_ms)| before_ms.is_none());
        open.for_each(|(after_ms, before_ms)| *before_ms = at_ms.filter(|at| at >= after_ms));
    }

    /// The time after which changes may be missing.
    pub fn holes_from_ms(&self) -> Option<i64> {
        let first_hole = self
            .missing_between_ms
            .first()
            .map(|(after_ms, _)| *after_ms);
        self.since_ms.filter(|_| self.may_have_gap).or(first_hole)
    }

    pub fn has_holes(&self) -> bool {
        self.may_have_gap || !self.missing.is_empty()
    }
}

/// What the master knows of the backup's framework.
#[derive(Clone, Copy)]
struct Live<'a> {
    master: &'a MasterState,
    framework: &'a MesosFramework,
}

/// Returns an ordinary backup file. The same inputs always give the same bytes. `histories` has the current one first.
pub fn amend(
    backup: &[u8],
    histories: &[LogPayloads],
    options: &ReplayOptions<'_>,
) -> Result<(Vec<u8>, ReplayReport), ReplayError> {
    let (store, report) = checked(history::replay(
        Store::read(backup)?,
        histories,
        options.until,
    )?)?;
    complete(store, report, options.master, options.adopt)
}

/// As [`amend`], for the state just before a position of the log.
pub fn rewind(
    backup: &[u8],
    log: &LogPayloads,
    position: u64,
    master: Option<&MasterState>,
) -> Result<(Vec<u8>, ReplayReport), ReplayError> {
    let (store, report) = checked(history::rewind(Store::read(backup)?, log, position)?)?;
    complete(store, report, master, &[])
}

/// Returns a backup with its rolling updates paused, and adds them to the report.
pub fn pause_updates(backup: &[u8], report: &mut ReplayReport) -> Result<Vec<u8>, ReplayError> {
    let mut store = Store::read(backup)?;
    if !store.is_complete {
        return Err(ReplayError::OnlyInSql);
    }
    // The time identifies a snapshot.
    store.timestamp_ms = store.timestamp_ms.saturating_add(1);
    repair::pause_updates(&mut store, report, "paused for a restore");
    Ok(store.encode())
}

/// The part of [`amend`] that depends only on files. It can be completed again whenever the master's tasks change.
pub struct AppliedLog {
    /// What the backup alone loses, the worst first.
    pub setbacks: Vec<Setback>,
    /// The newest known state.
    pub wanted: Wanted,
    report: ReplayReport,
}

impl AppliedLog {
    /// Also returns the state for [`Self::complete`]. It is as large as the backup, so the caller decides where it waits.
    pub fn new(backup: &[u8], histories: &[LogPayloads]) -> Result<(Self, Vec<u8>), ReplayError> {
        let backup = Store::read(backup)?;
        let before = Wanted::of(&backup)?;
        let (store, report) = checked(history::replay(backup, histories, None)?)?;
        let wanted = Wanted::of(&store)?;
        let setbacks = before.setbacks(&wanted).into_iter().collect();
        let state = store.encode();
        Ok((
            Self {
                setbacks,
                wanted,
                report,
            },
            state,
        ))
    }

    /// Without a log, `setbacks` is unknown.
    pub fn has_log(&self) -> bool {
        self.report.since_ms.is_some()
    }

    pub fn complete(
        &self,
        state: &[u8],
        master: Option<&MasterState>,
        adopt: &[String],
    ) -> Result<(Vec<u8>, ReplayReport), ReplayError> {
        complete(Store::read(state)?, self.report.clone(), master, adopt)
    }
}

fn checked(
    (store, mut report): (Store<'_>, ReplayReport),
) -> Result<(Store<'_>, ReplayReport), ReplayError> {
    if !store.is_complete {
        return Err(ReplayError::OnlyInSql);
    }
    for (update, events) in &store.orphan_events {
        report.repairs.push(format!(
            "dropped {} of the unknown update {update}",
            count(*events, "event")
        ));
    }
    Ok((store, report))
}

fn complete(
    mut store: Store<'_>,
    mut report: ReplayReport,
    master: Option<&MasterState>,
    adopt: &[String],
) -> Result<(Vec<u8>, ReplayReport), ReplayError> {
    let live = master.and_then(|master| {
        Some(Live {
            master,
            framework: master.framework(store.framework_id()?)?,
        })
    });
    adopt::adopt(&mut store, live, adopt, &mut report)?;
    repair::repair(&mut store, live, &mut report)?;
    report.timestamp_ms = store.timestamp_ms;
    let bytes = store.encode();
    let (summary, left) = read_and_check_backup(bytes.as_slice());
    if let Some(problem) = summary.problems().first() {
        return Err(ReplayError::Unfit(problem.message.clone()));
    }
    match left.into_iter().next() {
        Some(left) => Err(ReplayError::Inconsistent(left)),
        None => Ok((bytes, report)),
    }
}

impl ReplayReport {
    fn describe_start(&self) -> Option<String> {
        let start = match self.snapshot {
            Some(at) => format!("the log's snapshot at position {at}"),
            None if self.is_other_history => "the beginning of the log".to_owned(),
            None => return None,
        };
        Some(match self.deleted_by_restore {
            _ if self.is_other_history => {
                format!("{start}. The backup is NOT USED: it is from before a restore")
            }
            0 => format!("{start}, which is newer than the backup"),
            deleted => format!(
                "{start}: an earlier restore of this backup, without {} of it",
                count(deleted, "task")
            ),
        })
    }

    /// Labels and sentences for people.
    pub fn describe(&self) -> Vec<(&'static str, String)> {
        let span = |(first, last): (u64, u64)| {
            if first == last {
                first.to_string()
            } else {
                format!("{first} to {last}")
            }
        };
        let mut lines = Vec::from_iter(self.describe_start().map(|start| ("start", start)));
        if !self.left_out.is_empty() {
            lines.push((
                "left out",
                format!("{}: another or an outdated log", self.left_out.join(", ")),
            ));
        }
        lines.push((
            "applied",
            match self.applied.first().zip(self.applied.last()) {
                Some((first, last)) => format!(
                    "{}, {}",
                    count(self.applied.len() as u64, "transaction"),
                    if self.missing.is_empty() {
                        format!("at {}", span((*first, *last)))
                    } else {
                        format!("the last at position {last}")
                    }
                ),
                None => "no transaction".to_owned(),
            },
        ));
        let mut missing: Vec<String> = self
            .missing
            .iter()
            .zip(&self.missing_between_ms)
            .map(|(positions, (after_ms, before_ms))| {
                let (positions, after) = (
                    format!(
                        "what was written at position {}, now damaged or gone",
                        span(*positions)
                    ),
                    utc_time(*after_ms),
                );
                match before_ms.map(utc_time) {
                    Some(before) if before == after => format!("{positions} (at {after})"),
                    Some(before) => format!("{positions} (between {after} and {before})"),
                    None => format!("{positions} (after {after})"),
                }
            })
            .collect();
        missing.extend(self.start_may_be_lost.then(|| match self.since_ms {
            Some(_) => "perhaps changes right after the backup, which no log has".to_owned(),
            None => "every change after the backup: there is no log to apply".to_owned(),
        }));
        missing.extend(
            self.end_may_be_lost
                .then(|| "perhaps the last changes: the end of the log is damaged".to_owned()),
        );
        lines.push((
            "missing",
            if missing.is_empty() {
                "nothing, as far as these logs reach".to_owned()
            } else {
                missing.join("; ")
            },
        ));
        lines.extend(
            self.unplaced
                .iter()
                .map(|UnplacedEntry { position, change }| {
                    (
                        "not placed",
                        format!("{change}. It has no time; `--until {position}` includes it"),
                    )
                }),
        );
        lines.extend(self.repairs.iter().map(|repair| ("repair", repair.clone())));
        lines.extend(
            self.warnings
                .iter()
                .map(|warning| ("warning", warning.clone())),
        );
        lines.extend(self.unknown_jobs.iter().map(|unknown| {
            let (job, tasks) = (&unknown.job, count(unknown.tasks, "task"));
            let doubt = if unknown.is_in_doubt { ". in doubt: the job may have been updated" } else { "" };
            match (unknown.is_adopted, unknown.can_adopt) {
                (true, _) => ("adopted", format!("{tasks} of {job}: deploy this job again{doubt}")),
                (_, true) => ("unknown", format!("{tasks} of {job}: Aurora kills them, unless they are adopted (in the list of plans, or with `backup replay --adopt {job}`){doubt}")),
                _ => ("unknown", format!("{tasks} of {job}: Aurora kills them; no log has their configuration")),
            }
        }));
        lines
    }
}
