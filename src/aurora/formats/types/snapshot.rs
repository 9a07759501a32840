//! The stored state of a scheduler, in backups and in the replicated log.

use super::job::{
    HostAttributes, HostMaintenanceRequest, JobConfiguration, JobUpdateDetails, JobUpdateStatus,
    JobUpdateSummary, QuotaConfiguration,
};
use super::task::{ScheduledTask, TaskConfig};
use crate::schema::{SetOf, thrift_struct};
use crate::value::Struct;
use std::collections::BTreeMap;

thrift_struct! {
    /// The scheduler that wrote a snapshot.
    SchedulerMetadata {
        /// Mesos framework id; unset when the scheduler never registered.
        1 framework_id: Option<String>,
        /// Build, up to 0.9.
        2 revision: Option<String>,
        /// Build, up to 0.9.
        3 tag: Option<String>,
        /// Build, up to 0.9.
        4 timestamp: Option<String>,
        /// Build, up to 0.9.
        5 user: Option<String>,
        /// Build, up to 0.9.
        6 machine: Option<String>,
        /// API version, up to 0.10.
        7 version: Option<Struct>,
        /// Build properties, from 0.10.
        8 details: Option<BTreeMap<String, String>>,
    }

    /// A cron job. Releases up to 0.7 stored other jobs in the same form.
    StoredCronJob {
        /// Up to 0.7: `CRON` in practice.
        1 job_manager_id: Option<String>,
        /// The job.
        3 job_configuration: Option<JobConfiguration>,
    }

    /// A job update with its lock.
    StoredJobUpdateDetails {
        /// The update.
        1 details: Option<JobUpdateDetails>,
        /// Up to 0.19.
        2 lock_token: Option<String>,
    }

    /// Everything that a scheduler stores. A backup file is exactly one of these in `TBinary`.
    Snapshot {
        /// When it was taken, in milliseconds since the epoch.
        1 timestamp_ms: i64,
        /// Hosts.
        3 host_attributes: Option<SetOf<HostAttributes>>,
        /// Tasks, including ended ones.
        4 tasks: Option<SetOf<ScheduledTask>>,
        /// Cron jobs.
        5 cron_jobs: Option<SetOf<StoredCronJob>>,
        /// The scheduler that wrote it.
        6 metadata: Option<SchedulerMetadata>,
        /// Quotas.
        8 quotas: Option<SetOf<QuotaConfiguration>>,
        /// Locks, up to 0.19.
        9 locks: Option<SetOf<Struct>>,
        /// Job updates, from 0.6.
        10 job_updates: Option<SetOf<StoredJobUpdateDetails>>,
        /// Statements for an H2 database, 0.13 to 0.18.
        11 db_script: Option<Vec<String>>,
        /// Tasks and cron jobs are in those statements too, 0.13 to 0.18.
        12 experimental_task_store: Option<bool>,
        /// Requests for maintenance, from 0.21.
        13 maintenance_requests: Option<SetOf<HostMaintenanceRequest>>,
    }

    /// A task without its configuration.
    DeduplicatedScheduledTask {
        /// The task, its configuration unset.
        1 partial_task: Option<ScheduledTask>,
        /// Index of its configuration.
        2 task_config_id: i32,
    }

    /// A snapshot in which tasks share configurations; the form of the log from 0.12, optional from 0.6.
    DeduplicatedSnapshot {
        /// Everything except the tasks.
        1 partial_snapshot: Option<Snapshot>,
        /// The tasks.
        2 partial_tasks: Option<Vec<DeduplicatedScheduledTask>>,
        /// The configurations.
        3 task_configs: Option<Vec<TaskConfig>>,
    }
}

impl StoredJobUpdateDetails {
    pub(crate) fn status(&self) -> Option<JobUpdateStatus> {
        self.details.as_ref()?.status()
    }

    /// The time of the last event of the update, or of one of its instances.
    pub(crate) fn last_event_ms(&self) -> Option<i64> {
        let details = self.details.as_ref()?;
        let own = details
            .update_events
            .iter()
            .flatten()
            .map(|event| event.timestamp_ms);
        let of_instances = details.instance_events.iter().flatten();
        own.chain(of_instances.filter_map(|event| event.get(2)?.as_i64()))
            .max()
    }

    pub(crate) fn summary(&self) -> Option<&JobUpdateSummary> {
        self.details.as_ref()?.summary()
    }
}

impl SchedulerMetadata {
    /// The name and value of each build property in a snapshot that comes from a committed backup.
    pub const RESTORED_DETAILS: &'static [&'static str] = &["DATE", "GIT_REVISION", "GIT_TAG"];

    /// Returns true for the mark that a committed backup leaves in the log, from 0.10.
    pub fn is_restored(&self) -> bool {
        self.details.as_ref().is_some_and(|details| {
            !details.is_empty()
                && details.iter().all(|(key, value)| {
                    key == value && Self::RESTORED_DETAILS.contains(&key.as_str())
                })
        })
    }

    /// Returns the version of the scheduler that wrote the snapshot, if its build has one.
    pub fn build_version(&self) -> Option<&str> {
        let details = self.details.as_ref()?;
        ["build.version", "version"]
            .iter()
            .find_map(|key| details.get(*key))
            .map(String::as_str)
    }
}

/// Returns the `role/environment/name` that a lock is for. Field 1 of a lock is its key, a union with the job as
/// field 1.
pub fn locked_job(lock: &Struct) -> Option<String> {
    let job = lock.get_struct(1)?.get_struct(1)?;
    let parts = [1, 2, 3].map(|id| job.str(id).unwrap_or_default());
    Some(parts.join("/"))
}
