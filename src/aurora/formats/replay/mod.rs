//! Amends a backup with the transactions that the replicated log has from after it.
//!
//! Aurora stages and commits inconsistent files, and fails later. So [`amend`] repairs what missing transactions leave
//! behind, and returns no file that fails [`inconsistencies`].

mod adopt;
mod history;
mod repair;
mod store;
mod task;

pub use adopt::UnknownJob;
pub use history::{LogPayloads, Until};
pub use repair::Inconsistency;

use crate::{
    mesos::state::{MasterState, MesosFramework},
    tbinary::TBinaryError,
};
use store::Store;
use text::words::count;

#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    #[error("the backup cannot be read: {0}")]
    Backup(#[from] TBinaryError),
    #[error(
        "a release before 0.20 wrote this, with an SQL script or locks of jobs, which a replay cannot keep consistent"
    )]
    OldRelease,
    #[error("the log has the operation {0}, which no known release of Aurora writes")]
    UnknownOperation(i16),
    #[error("the log belongs to the framework {log}, and the backup to {backup}")]
    OtherFramework { log: String, backup: String },
    #[error(
        "the log names no task, agent or framework of the backup, so it may be that of another cluster"
    )]
    Unrelated,
    #[error(
        "the log begins with the restore of another backup, so this backup belongs to another history"
    )]
    OtherHistory,
    #[error(
        "the backup is newer than the point at which the replay should stop: use an older backup"
    )]
    BackupTooNew,
    #[error("the master runs no task of {0} that could be adopted")]
    NothingToAdopt(String),
    #[error("the result would be inconsistent: {0}")]
    Inconsistent(Inconsistency),
}

#[derive(Default)]
pub struct ReplayOptions<'a> {
    pub until: Option<Until>,
    pub master: Option<&'a MasterState>,
    /// Jobs whose running tasks are added if no log knows them.
    pub adopt: &'a [String],
}

/// What a replay did, and what it could not do.
#[derive(Debug, Default, serde::Serialize)]
pub struct ReplayReport {
    /// The position of the log's snapshot, if it replaced the backup.
    pub snapshot: Option<u64>,
    /// The positions of the applied transactions.
    pub applied: Vec<u64>,
    /// First and last position of each run of later entries that are lost or damaged.
    pub missing: Vec<(u64, u64)>,
    /// True if nothing shows that the readable log reaches back to the backup.
    pub may_have_gap: bool,
    pub repairs: Vec<String>,
    /// Updates that a repair has paused. Their owners have to resume them.
    pub paused_updates: Vec<String>,
    pub warnings: Vec<String>,
    /// Jobs with running tasks that neither the backup nor the log knows.
    pub unknown_jobs: Vec<UnknownJob>,
    /// The time of the result: that of its newest event.
    pub timestamp_ms: i64,
}

impl ReplayReport {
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

/// Returns an ordinary backup file. The same inputs always give the same bytes.
pub fn amend(
    backup: &[u8],
    log: &LogPayloads,
    options: &ReplayOptions<'_>,
) -> Result<(Vec<u8>, ReplayReport), ReplayError> {
    let mut report = ReplayReport::default();
    let mut store = history::replay(Store::read(backup)?, log, options.until, &mut report)?;
    let live = options.master.and_then(|master| {
        Some(Live {
            master,
            framework: master.framework(store.framework_id()?)?,
        })
    });
    adopt::adopt(&mut store, live, options.adopt, &mut report)?;
    repair::repair(&mut store, live, &mut report)?;
    if let Some(left) = repair::find(&store).into_iter().next() {
        return Err(ReplayError::Inconsistent(left));
    }
    report.timestamp_ms = store.timestamp_ms;
    Ok((store.encode(), report))
}

/// Finds what a scheduler would accept in a backup, and fail on later.
pub fn inconsistencies(backup: &[u8]) -> Result<Vec<Inconsistency>, TBinaryError> {
    Ok(repair::find(&Store::read(backup)?))
}

impl ReplayReport {
    /// Labels and sentences for people.
    pub fn describe(&self) -> Vec<(&'static str, String)> {
        let span = |(first, last): (u64, u64)| {
            if first == last {
                first.to_string()
            } else {
                format!("{first} to {last}")
            }
        };
        let mut lines = Vec::from_iter(self.snapshot.map(|at| {
            (
                "start",
                format!("the log's snapshot at position {at}, which is newer than the backup"),
            )
        }));
        lines.push((
            "applied",
            match self.applied.first().zip(self.applied.last()) {
                Some((first, last)) => format!(
                    "{}, at {}",
                    count(self.applied.len() as u64, "transaction"),
                    span((*first, *last))
                ),
                None => "no transaction".to_owned(),
            },
        ));
        let mut missing: Vec<String> = self
            .missing
            .iter()
            .map(|positions| format!("position {}", span(*positions)))
            .collect();
        missing.extend(
            self.may_have_gap
                .then(|| "perhaps changes between the backup and the readable log".to_owned()),
        );
        lines.push((
            "missing",
            if missing.is_empty() {
                "nothing, as far as these logs reach".to_owned()
            } else {
                missing.join("; ")
            },
        ));
        lines.extend(self.repairs.iter().map(|repair| ("repair", repair.clone())));
        lines.extend(
            self.warnings
                .iter()
                .map(|warning| ("warning", warning.clone())),
        );
        lines.extend(self.unknown_jobs.iter().map(|unknown| {
            let (job, tasks) = (&unknown.job, count(unknown.tasks, "task"));
            let doubt = if unknown.is_in_doubt { ". IN DOUBT: the job may have been updated" } else { "" };
            match (unknown.is_adopted, unknown.can_adopt) {
                (true, _) => ("adopted", format!("{tasks} of {job}: deploy this job again{doubt}")),
                (_, true) => ("unknown", format!("{tasks} of {job}: Aurora kills them, unless you use `backup replay --adopt {job}`{doubt}")),
                _ => ("unknown", format!("{tasks} of {job}: Aurora kills them; no log has their configuration")),
            }
        }));
        lines
    }
}
