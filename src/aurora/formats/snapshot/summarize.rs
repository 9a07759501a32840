//! Counts the elements of a snapshot, and builds its summary.

use super::duplicate_ids::DuplicateIds;
use super::problems;
use super::stores::{StoreName, UnknownStores};
use super::summary::{
    BackupCounts, BackupLists, BackupSummary, BackupWriter, CronBrief, HostBrief, JobCount,
    LISTED_BYTES_MAX, LISTED_MAX, LockBrief, MaintenanceBrief, NotListed, QuotaBrief, UpdateBrief,
};
use super::task_counts::CountsByName;
use super::walk::{SnapshotInfo, SnapshotSink, walk_from, walk_until_fault};
use crate::brief::{TaskBrief, job_name};
use crate::consistency::{ConsistencyCheck, Inconsistency};
use crate::types::{
    HostAttributes, HostMaintenanceRequest, MaintenanceMode, QuotaConfiguration, ScheduleStatus,
    StoredCronJob, StoredJobUpdateDetails, locked_job,
};
use crate::value::{Struct, Value};
use std::collections::BTreeMap;
use std::io::Read;

/// Reads a backup file from a stream and judges it.
pub fn read_backup_from(reader: impl Read) -> BackupSummary {
    summarize(reader, SnapshotTally::default(), |bits, sink| {
        walk_from(bits, sink)
    })
}

/// Does the same, but stops where decoding ends. The size of a file that is no backup is then unknown.
pub fn read_backup_until_fault(reader: impl Read) -> BackupSummary {
    summarize(reader, SnapshotTally::default(), |bits, sink| {
        walk_until_fault(bits, sink)
    })
}

/// Does the same, and checks in the same pass whether its tasks, hosts and updates agree.
pub fn read_and_check_backup(reader: impl Read) -> (BackupSummary, Vec<Inconsistency>) {
    let mut check = ConsistencyCheck::default();
    let tally = SnapshotTally {
        check: Some(&mut check),
        ..SnapshotTally::default()
    };
    let summary = summarize(reader, tally, |bits, sink| walk_from(bits, sink));
    // With an SQL script, the hosts may be only there.
    let found = check.finish(summary.sql_statements == 0);
    (summary, found)
}

fn summarize(
    reader: impl Read,
    mut tally: SnapshotTally<'_>,
    walk: fn(&mut dyn Read, &mut dyn SnapshotSink) -> SnapshotInfo,
) -> BackupSummary {
    let mut bits = BitRecorder { reader, seen: 0 };
    let info = walk(&mut bits, &mut tally);
    tally.finish();
    let fit = problems::usability(&info, &tally, bits.seen);
    let warnings = problems::warnings(&info, &tally);
    let (unknown, tasks_in_sql) = (info.unknown_stores(), info.has_tasks_in_sql());
    let metadata = info.metadata.unwrap_or_default();
    BackupSummary {
        size: info.size,
        timestamp_ms: info.timestamp_ms,
        writer: BackupWriter {
            version: metadata.build_version().map(str::to_owned),
            made_by_restore: metadata.is_restored(),
            build: metadata.details.unwrap_or_default(),
        },
        framework_id: metadata.framework_id,
        sql_statements: info.db_statements,
        tasks_in_sql,
        counts: tally.counts(&unknown),
        newest_event_ms: tally.newest_event_ms,
        unloadable: std::mem::take(&mut tally.loader.0),
        lists: tally.lists(),
        unknown_fields: info.unknown_fields,
        mistyped_fields: info.mistyped_fields,
        usability: fit,
        warnings,
    }
}

/// Remembers which bits were set in any byte that was read.
struct BitRecorder<R> {
    reader: R,
    seen: u8,
}

impl<R: Read> Read for BitRecorder<R> {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        let count = self.reader.read(buffer)?;
        // A build for size does not vectorize a loop over single bytes.
        let (words, rest) = buffer.get(..count).unwrap_or_default().as_chunks();
        let word = words
            .iter()
            .fold(0, |seen, word| seen | u128::from_ne_bytes(*word));
        for byte in word.to_ne_bytes().iter().chain(rest) {
            self.seen |= byte;
        }
        Ok(count)
    }
}

/// As [`read_backup_from`], for bytes in memory.
pub fn read_backup(bytes: &[u8]) -> BackupSummary {
    read_backup_from(bytes)
}

/// The first entries of a list, and the number of the others.
#[derive(Default)]
struct LimitedList<T> {
    items: Vec<T>,
    bytes: usize,
    not_listed: u64,
}

impl<T> LimitedList<T> {
    /// Adds an entry. `text_bytes` is the size of its texts.
    fn add(&mut self, item: T, text_bytes: usize) {
        let bytes = self.bytes.saturating_add(text_bytes);
        if self.items.len() < LISTED_MAX && bytes <= LISTED_BYTES_MAX {
            self.bytes = bytes;
            self.items.push(item);
        } else {
            self.not_listed += 1;
        }
    }

    /// Returns the number of all entries, listed or not.
    fn count(&self) -> u64 {
        self.items.len() as u64 + self.not_listed
    }
}

impl<T: Ord> LimitedList<T> {
    fn sorted(mut self) -> Vec<T> {
        self.items.sort_unstable();
        self.items
    }
}

#[derive(Default)]
pub(super) struct SnapshotTally<'c> {
    check: Option<&'c mut ConsistencyCheck>,
    pub(super) tasks: u64,
    active_tasks: u64,
    pub(super) cron_jobs: u64,
    /// Stored jobs that have no schedule.
    pub(super) jobs_not_cron: u64,
    hosts: u64,
    updates: u64,
    /// There are few states, so a list is fast enough.
    by_status: Vec<(ScheduleStatus, u64)>,
    other_statuses: u64,
    by_job: CountsByName,
    by_role: CountsByName,
    by_environment: CountsByName,
    by_host: CountsByName,
    cron_list: LimitedList<CronBrief>,
    quota_list: LimitedList<QuotaBrief>,
    update_list: LimitedList<UpdateBrief>,
    host_list: LimitedList<HostBrief>,
    lock_list: LimitedList<LockBrief>,
    maintenance_list: LimitedList<MaintenanceBrief>,
    newest_event_ms: Option<i64>,
    ids: DuplicateIds,
    loader: super::LoaderCheck,
    pub(super) duplicates: u64,
    pub(super) unchecked_ids: u64,
    pub(super) incomplete: u64,
    pub(super) first_incomplete: Option<String>,
}

impl SnapshotSink for SnapshotTally<'_> {
    fn task(&mut self, task: &TaskBrief<'_>) {
        if let Some(check) = &mut self.check {
            check.add_task(task);
        }
        let active = task.status.is_active();
        self.tasks += 1;
        self.active_tasks += u64::from(active);
        self.count_status(task.status);
        if let Some(missing) = missing_part(task) {
            self.incomplete += 1;
            self.first_incomplete
                .get_or_insert_with(|| format!("{:?} has no {missing}", truncate_id(task.id)));
        }
        let count = JobCount {
            active: u64::from(active),
            total: 1,
        };
        if !self
            .by_job
            .add((task.role, task.environment, task.name), count)
        {
            self.by_role.add(("", "", task.role), count);
            self.by_environment.add(("", "", task.environment), count);
        }
        if let Some(host) = task.host {
            self.by_host.add(("", "", host), count);
        }
        self.newest_event_ms = self.newest_event_ms.max(task.newest_event_ms);
        // Tasks without an id are reported as incomplete.
        if !task.id.is_empty() {
            self.ids.add(task.id);
        }
    }

    fn cron_job(&mut self, job: StoredCronJob) {
        self.loader.cron_job(&job);
        self.cron_jobs += 1;
        let config = job.job_configuration.unwrap_or_default();
        let (job, schedule) = (config.name(), config.schedule().to_owned());
        self.jobs_not_cron += u64::from(schedule.is_empty());
        let bytes = job.len() + schedule.len();
        self.cron_list.add(
            CronBrief {
                job,
                schedule,
                instances: config.instance_count,
            },
            bytes,
        );
    }

    fn quota(&mut self, quota: QuotaConfiguration) {
        self.loader.quota(&quota);
        let amounts = quota.quota.unwrap_or_default();
        let (cpus, ram_mb, disk_mb) = amounts.resources_flat();
        let bytes = quota.role.len();
        let brief = QuotaBrief {
            role: quota.role,
            cpus,
            ram_mb,
            disk_mb,
        };
        self.quota_list.add(brief, bytes);
    }

    fn host(&mut self, host: HostAttributes) {
        self.loader.host(&host);
        if let Some(check) = &mut self.check {
            check.add_host(&host);
        }
        self.hosts += 1;
        if let Some(mode) = host.mode.filter(|mode| *mode != MaintenanceMode::None) {
            let bytes = host.host.len();
            self.host_list.add(
                HostBrief {
                    host: host.host,
                    mode: mode.to_string(),
                },
                bytes,
            );
        }
    }

    fn job_update(&mut self, update: StoredJobUpdateDetails) {
        self.loader.job_update(&update);
        if let Some(check) = &mut self.check {
            check.add_update(&update);
        }
        self.updates += 1;
        let Some(status) = update.status().filter(|status| status.is_active()) else {
            return;
        };
        let summary = update.summary().cloned().unwrap_or_default();
        let brief = UpdateBrief {
            job: summary.job().map_or_default(ToString::to_string),
            id: summary.id().unwrap_or_default().to_owned(),
            status: status.to_string(),
            user: summary.user.unwrap_or_default(),
        };
        let bytes = brief.job.len() + brief.id.len() + brief.user.len();
        self.update_list.add(brief, bytes);
    }

    fn lock(&mut self, lock: Struct) {
        let job = locked_job(&lock).unwrap_or_default();
        let user = lock.str(3).unwrap_or_default().to_owned();
        let bytes = job.len() + user.len();
        self.lock_list.add(
            LockBrief {
                job,
                user,
                timestamp_ms: lock.get(4).and_then(Value::as_i64),
            },
            bytes,
        );
    }

    fn maintenance_request(&mut self, request: HostMaintenanceRequest) {
        let bytes = request.host.len();
        let brief = MaintenanceBrief {
            host: request.host,
            timeout_secs: request.timeout_secs,
            created_ms: request.created_timestamp_ms,
        };
        self.maintenance_list.add(brief, bytes);
    }
}

/// The most states that are counted separately. Eighteen exist, but a damaged file may have more.
const STATUSES_MAX: usize = 64;

impl SnapshotTally<'_> {
    #[inline]
    fn count_status(&mut self, status: ScheduleStatus) {
        let has_space = self.by_status.len() < STATUSES_MAX;
        match self
            .by_status
            .iter_mut()
            .find(|(counted, _)| *counted == status)
        {
            Some((_, count)) => *count += 1,
            None if has_space => self.by_status.push((status, 1)),
            None => self.other_statuses += 1,
        }
    }

    /// Does the work that has to wait until the last task was read.
    fn finish(&mut self) {
        let ids = std::mem::take(&mut self.ids);
        self.unchecked_ids = ids.unchecked;
        self.duplicates = ids.count();
        for ((role, environment, _), count) in self.by_job.iter() {
            self.by_role.add(("", "", role), count);
            self.by_environment.add(("", "", environment), count);
        }
    }

    fn counts(&self, unknown: &UnknownStores) -> BackupCounts {
        let known = |store, count| (!unknown.has(store)).then_some(count);
        BackupCounts {
            tasks: self.tasks,
            active_tasks: self.active_tasks,
            cron_jobs: self.cron_jobs,
            quotas: known(StoreName::Quotas, self.quota_list.count()),
            host_attributes: known(StoreName::Hosts, self.hosts),
            job_updates: known(StoreName::Updates, self.updates),
            active_job_updates: known(StoreName::Updates, self.update_list.count()),
            locks: known(StoreName::Locks, self.lock_list.count()),
            maintenance_requests: self.maintenance_list.count(),
        }
    }

    fn lists(mut self) -> BackupLists {
        self.quota_list.items.sort_by(|a, b| a.role.cmp(&b.role));
        let mut by_status: BTreeMap<_, _> = self
            .by_status
            .into_iter()
            .map(|(status, count)| (status.to_string(), count))
            .collect();
        if self.other_statuses > 0 {
            by_status.insert("UNKNOWN".to_owned(), self.other_statuses);
        }
        BackupLists {
            not_listed: NotListed {
                by_job: self.by_job.not_listed,
                by_role: self.by_role.not_listed,
                by_environment: self.by_environment.not_listed,
                by_host: self.by_host.not_listed,
                cron_jobs: self.cron_list.not_listed,
                quotas: self.quota_list.not_listed,
                active_updates: self.update_list.not_listed,
                draining_hosts: self.host_list.not_listed,
                locks: self.lock_list.not_listed,
                maintenance_requests: self.maintenance_list.not_listed,
            },
            by_status,
            by_role: self.by_role.counts(last_part),
            by_environment: self.by_environment.counts(last_part),
            by_job: self
                .by_job
                .counts(|(role, environment, name)| job_name(role, environment, name)),
            by_host: self.by_host.counts(last_part),
            cron_jobs: self.cron_list.sorted(),
            quotas: self.quota_list.items,
            active_updates: self.update_list.sorted(),
            draining_hosts: self.host_list.sorted(),
            locks: self.lock_list.sorted(),
            maintenance_requests: self.maintenance_list.sorted(),
        }
    }
}

fn last_part((_, _, name): (&str, &str, &str)) -> String {
    name.to_owned()
}

fn missing_part(task: &TaskBrief<'_>) -> Option<&'static str> {
    if task.id.is_empty() {
        Some("id")
    } else if matches!(task.status, ScheduleStatus::Other(_)) {
        Some("known state")
    } else if task.role.is_empty() || task.environment.is_empty() || task.name.is_empty() {
        Some("job")
    } else if task.status.is_slave_assigned() && task.host.is_none() {
        Some("host")
    } else {
        None
    }
}

/// Shortens an id for a message, because a damaged one may be very long.
fn truncate_id(id: &str) -> &str {
    const QUOTED_BYTES_MAX: usize = 200;
    id.get(..id.floor_char_boundary(QUOTED_BYTES_MAX))
        .unwrap_or_default()
}
