//! Reads the backups and the logs, and builds the state of each plan from them.

use std::{
    collections::BTreeSet,
    io::Read as _,
    sync::{Arc, Mutex},
};

use super::{
    Way, backup_soundness, best_backup, costs::Costs, file::PlanFile, lists_every_task,
    parked::Parked,
};
use crate::{
    backup_files::{
        backup_cache::{self, Proof},
        backups::decode_file,
    },
    log::fetched_logs::{FetchedLog, read_together},
    outputs::{BackupEntry, BackupList, SavedLog},
};
use actions::prelude::*;
use aurora::{
    impact::{BackupSide, LiveSide, MasterAnswer},
    mesos::state::{FrameworkStatus, MasterState},
    replay::{self, AppliedLog, LogPayloads, Moments, ReplayError, ReplayReport, Setback, Wanted},
};
use hosts::{known_digests::sha256_of_bytes, lock};
use logs::replog::Losses;
use text::words::{count, utc_time};

/// A larger backup is not read into memory.
const BACKUP_BYTES_MAX: u64 = 512 << 20;
const SUPPORTED_TASKS: u64 = 500_000;

/// Says which limit a backup is beyond.
pub fn size_warning(bytes: Option<u64>, tasks: Option<u64>) -> Option<&'static str> {
    if tasks > Some(SUPPORTED_TASKS) {
        Some(
            "The backup has more than the supported 500,000 tasks: see `firstlight manual reference limits`.",
        )
    } else {
        (bytes > Some(BACKUP_BYTES_MAX)).then_some("The backup has more than 512 MiB, so only `firstlight backup replay` can add later changes.")
    }
}

/// Why there is no replay.
#[derive(Debug, thiserror::Error)]
pub(super) enum Obstacle {
    /// The files allow none.
    #[error(transparent)]
    Files(#[from] ReplayError),
    /// It may work at another time or on another machine.
    #[error("{0}")]
    Here(String),
}

/// A backup with the log's transactions, before the repairs. These depend on the running tasks.
pub(super) struct Applied {
    /// The digest of the backup, the quorum, and the identity of each log.
    inputs: (Option<String>, usize, Vec<(String, String, Losses)>),
    log: AppliedLog,
    state: Parked,
    plain: BackupSide,
}

/// A session compares before the stop and after it, mostly with the same files.
type LastApplied = Mutex<Option<Arc<Applied>>>;

#[derive(Clone)]
pub(super) struct Sources {
    pub live: Arc<LiveSide>,
    /// The tasks that ran both before and after the logs were read. A replay is compared with these.
    lasting: Arc<LiveSide>,
    pub logs: Arc<Vec<FetchedLog>>,
    quorum: usize,
    applied: Option<Arc<Applied>>,
}

impl Sources {
    pub fn new(
        context: &Context<'_>,
        replicas: &str,
        mut logs: Vec<FetchedLog>,
        live: LiveSide,
    ) -> Self {
        let included = context
            .hosts_in(replicas)
            .filter(|host| !context.is_excluded(host));
        logs.sort_by(|one, other| one.host.cmp(&other.host));
        let group = included.count() + context.excluded_hosts().len();
        let live = Arc::new(live);
        Self {
            lasting: live.clone(),
            live,
            logs: logs.into(),
            quorum: group / 2 + 1,
            applied: None,
        }
    }

    /// True if a scheduler starts and ends tasks.
    pub fn is_served(&self) -> bool {
        let mut frameworks = self
            .master()
            .into_iter()
            .flat_map(MasterState::aurora_frameworks);
        frameworks.any(|framework| framework.status == FrameworkStatus::Active)
    }

    /// Adds the master's answer from after the logs were read. If a task has started or ended since the first answer,
    /// the logs will know that by the stop, so a replay does not kill it.
    pub fn add_later_answer(&mut self, later: LiveSide) {
        self.live = later.into();
        if lists_every_task(&self.live)
            && let MasterAnswer::Answered(later) = &self.live.master
            && let MasterAnswer::Answered(earlier) = &mut Arc::make_mut(&mut self.lasting).master
        {
            earlier.end_tasks_as_in(later);
        } else {
            self.lasting = self.live.clone();
        }
    }

    /// Does long work without blocking other tasks, and leaves time to report that it takes too long.
    pub async fn compute<T: Send + 'static>(
        &self,
        context: &Context<'_>,
        work: impl FnOnce(Self) -> Result<T, Obstacle> + Send + 'static,
    ) -> Result<T, Obstacle> {
        let sources = self.clone();
        let done = tokio::time::timeout(
            context.time_left().mul_f32(0.8),
            tokio::task::spawn_blocking(move || work(sources)),
        )
        .await;
        let done = done.map_err(|_| {
            Obstacle::Here("it takes too long. `firstlight backup replay` has no limit".to_owned())
        })?;
        done.map_err(|error| Obstacle::Here(error.to_string()))?
    }

    /// The current history comes first.
    pub fn histories(&self) -> Result<Vec<LogPayloads>, Obstacle> {
        read_together(&self.logs, self.quorum)
            .and_then(|mut reading| reading.payloads().map_err(error_text))
            .map_err(Obstacle::Here)
    }

    fn master(&self) -> Option<&MasterState> {
        self.lasting.master.state()
    }

    /// Applies the logs to the backup of this entry. From then on, the costs of a plan include its setbacks.
    pub async fn apply_logs(
        &mut self,
        context: &Context<'_>,
        base: &BackupEntry,
    ) -> Result<(), Obstacle> {
        let inputs = (
            base.sha256.clone(),
            self.quorum,
            self.logs.iter().map(FetchedLog::identity).collect(),
        );
        let cache = context.env.caches.of::<LastApplied>();
        self.applied = lock(&cache).take().filter(|last| last.inputs == inputs);
        if self.applied.is_none() {
            let backup = read_backup(context, base).await.map_err(Obstacle::Here)?;
            let dir = context
                .env
                .evidence
                .as_ref()
                .map(|store| store.session_dir().to_owned());
            let applied = self.compute(context, move |sources| {
                let (log, state) = AppliedLog::new(&backup, &sources.histories()?)?;
                Ok(Applied {
                    inputs,
                    log,
                    state: Parked::new(state, dir.as_deref()),
                    plain: side_of(&backup)?,
                })
            });
            self.applied = Some(applied.await?.into());
        }
        lock(&cache).clone_from(&self.applied);
        Ok(())
    }

    fn setbacks_of(&self, backup: &[u8]) -> BTreeSet<Setback> {
        let both = Wanted::read(backup).ok().zip(self.applied.as_ref());
        both.map_or_default(|(own, newest)| own.setbacks(&newest.log.wanted))
    }

    /// The costs of a listed backup as it is.
    pub async fn plain(
        &self,
        context: &Context<'_>,
        way: Way,
        entry: &BackupEntry,
    ) -> Result<Costs, Obstacle> {
        let mut costs = self.known_costs(context, way, entry).await?;
        let has_log = self
            .applied
            .as_ref()
            .is_some_and(|applied| applied.log.has_log());
        costs.offer.is_uncompared = !has_log;
        Ok(costs)
    }

    async fn known_costs(
        &self,
        context: &Context<'_>,
        way: Way,
        entry: &BackupEntry,
    ) -> Result<Costs, Obstacle> {
        let what = phrase("of ", entry.timestamp_ms.map(short_time), "");
        if let Some(applied) = self
            .applied
            .clone()
            .filter(|applied| applied.inputs.0 == entry.sha256)
        {
            let setbacks = applied.log.setbacks.iter().cloned().collect();
            return self
                .compute(context, move |sources| {
                    Ok(Costs::of(
                        way,
                        what,
                        &applied.plain,
                        setbacks,
                        &sources.live,
                    ))
                })
                .await;
        }

        let there = context.for_host(
            &entry.host,
            context.env.host(&entry.host).map_err(Obstacle::Here)?,
        );
        let side = backup_cache::side(&there, &entry.path, entry.sha256.as_deref(), Proof::Digest)
            .await
            .map_err(Obstacle::Here)?;
        let bytes = if self.applied.is_some() {
            read_backup(context, entry).await.ok()
        } else {
            None
        };
        self.compute(context, move |sources| {
            let setbacks = bytes.map_or_default(|bytes| sources.setbacks_of(&bytes));
            Ok(Costs::of(way, what, &side, setbacks, &sources.live))
        })
        .await
    }

    pub fn replay(&self, mut adopt: Vec<String>) -> Result<PlanFile, Obstacle> {
        let applied = self.applied.as_ref().ok_or_else(|| {
            Obstacle::Here("the logs could not be applied to the backup".to_owned())
        })?;
        let mut problems = Vec::new();
        // A job whose tasks have ended since must not cost the whole replay.
        let (bytes, report) = loop {
            let state = applied
                .state
                .read()
                .map_err(|error| Obstacle::Here(error.to_string()))?;
            match applied.log.complete(&state, self.master(), &adopt) {
                Err(ReplayError::NothingToAdopt(job)) => {
                    adopt.retain(|other| *other != job);
                    let why = self.master().map_or(
                        "does not answer",
                        |_| "shows no task of it that can be adopted",
                    );
                    problems.push(format!("{job} is NOT adopted: the master {why}"));
                }
                result => break result?,
            }
        };
        let way = if adopt.is_empty() {
            Way::Replay
        } else {
            Way::Adopt
        };
        let mut costs = Costs::of(
            way,
            describe_replay(&report, adopt.len()),
            &side_of(&bytes)?,
            BTreeSet::new(),
            &self.lasting,
        );
        (costs.offer.has_holes, costs.offer.adopts) = (report.has_holes(), adopt);
        costs.offer.holes_from_ms = report.holes_from_ms();
        costs.offer.is_uncompared = !applied.log.has_log();
        costs.offer.paused_by_repair = report.paused_updates.len() as u64;
        let doubts = report
            .unknown_jobs
            .iter()
            .filter(|job| job.is_adopted && job.is_in_doubt);
        costs.offer.doubts = doubts.map(|job| job.job.clone()).collect();
        Ok(PlanFile {
            bytes,
            report,
            costs,
            problems,
        })
    }

    /// The state just before a position of the log.
    pub async fn rewind(
        &self,
        context: &Context<'_>,
        base: &BackupEntry,
        position: u64,
        what: String,
    ) -> Result<PlanFile, Obstacle> {
        let backup = read_backup(context, base).await.map_err(Obstacle::Here)?;
        self.compute(context, move |sources| {
            let histories = sources.histories()?;
            let log = histories.first().ok_or(ReplayError::Truncated)?;
            let moments = Moments::of(log)?;
            let (bytes, report) =
                replay::rewind(&backup, log, position, sources.live.master.state())?;
            let mut costs = Costs::of(
                Way::Moment,
                what,
                &side_of(&bytes)?,
                sources.setbacks_of(&bytes),
                &sources.live,
            );
            costs
                .offer
                .set_undo(moments.undo(position, &Wanted::read(&bytes)?));
            Ok(PlanFile {
                bytes,
                report,
                costs,
                problems: Vec::new(),
            })
        })
        .await
    }
}

fn side_of(backup: &[u8]) -> Result<BackupSide, Obstacle> {
    BackupSide::read(backup).map_err(|error| Obstacle::Here(error.to_string()))
}

/// Leaves out today's date.
pub(super) fn short_time(at_ms: i64) -> String {
    let (then, now) = (
        utc_time(at_ms),
        utc_time(jiff::Timestamp::now().as_millisecond()),
    );
    then.split_once(' ')
        .filter(|(date, _)| now.starts_with(date))
        .map_or(then.as_str(), |(_, time)| time)
        .to_owned()
}

fn describe_replay(report: &ReplayReport, adopted: usize) -> String {
    // A transaction can have several changes, so their number would not match the losses of other plans.
    let changes = if report.is_other_history {
        Some("the state of the old log instead")
    } else if report.snapshot.is_some() || !report.applied.is_empty() {
        Some("later changes")
    } else {
        None
    };
    let jobs = (adopted > 0).then(|| count(adopted as u64, "adopted job"));
    format!(
        "with {}",
        changes
            .map(str::to_owned)
            .into_iter()
            .chain(jobs)
            .joined_or(", ", "no later change")
    )
}

/// The usable backups of the included hosts, from a register of `backups`.
pub(crate) fn listed_backups(context: &Context<'_>, register: &str) -> Vec<BackupEntry> {
    let lists = context
        .results::<BackupList>(register)
        .filter(|(host, _)| !context.is_excluded(host));
    lists
        .flat_map(|(_, list)| list.backups)
        .filter(|entry| entry.fit)
        .collect()
}

pub(crate) fn best_listed_backup(
    context: &Context<'_>,
    register: &str,
    live: &LiveSide,
) -> Option<BackupEntry> {
    best_of(&listed_backups(context, register), live).cloned()
}

pub(super) fn best_of<'a>(entries: &'a [BackupEntry], live: &LiveSide) -> Option<&'a BackupEntry> {
    let judged: Vec<_> = entries
        .iter()
        .map(|entry| {
            (
                backup_soundness(entry.framework_id.as_deref(), entry.tasks, live),
                entry.timestamp_ms,
            )
        })
        .collect();
    entries.get(best_backup(&judged)?)
}

/// An earlier moment of the log needs a backup of the log's own framework, even if that has orphaned most tasks.
pub(super) fn of_logs_framework(
    context: &Context<'_>,
    replicas: &str,
    mut entries: Vec<BackupEntry>,
) -> Vec<BackupEntry> {
    let ids = crate::tasks::frameworks::ids_in_logs(context, replicas);
    let is_own = |entry: &BackupEntry| {
        entry
            .framework_id
            .as_ref()
            .is_some_and(|id| ids.contains(id))
    };
    if entries.iter().any(is_own) {
        entries.retain(is_own);
    }
    entries
}

/// The logs that an earlier comparison has saved, of these hosts.
pub(super) async fn saved_logs(
    context: &Context<'_>,
    earlier: Option<&[SavedLog]>,
    is_wanted: impl Fn(&HostName) -> bool,
) -> Vec<FetchedLog> {
    let mut logs = Vec::new();
    for saved in earlier.unwrap_or_default() {
        if is_wanted(&saved.host) {
            logs.extend(FetchedLog::load(context, saved).await);
        }
    }
    logs
}

pub(crate) async fn read_backup(
    context: &Context<'_>,
    entry: &BackupEntry,
) -> Result<Vec<u8>, String> {
    if entry.bytes.is_none_or(|bytes| bytes > BACKUP_BYTES_MAX) {
        return Err("the backup has more than 512 MiB. Use `firstlight backup replay`".to_owned());
    }
    let host = context.env.host(&entry.host)?;
    let read = decode_file(&*host, &entry.path, |file| {
        let mut bytes = Vec::new();
        file.take(BACKUP_BYTES_MAX)
            .read_to_end(&mut bytes)
            .map(|_| bytes)
    });
    let bytes = read.await?.map_err(error_text)?;
    if entry.sha256 != Some(sha256_of_bytes(&bytes)) {
        return Err("the backup has changed since it was listed".to_owned());
    }
    Ok(bytes)
}
