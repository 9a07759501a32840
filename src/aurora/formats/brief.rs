//! A short view of a task, for comparing and counting.
//!
//! A reader of a file with a million tasks creates one of these for each task, without building the whole struct. The
//! same view can be made from a whole [`ScheduledTask`]. It only has the parts of the configuration that show the
//! owner and the size.

use super::types::{ScheduleStatus, ScheduledTask, TaskConfig};
use super::value::{Struct, Value};

/// The field of a task's configuration with its [`PartitionPolicy`].
pub(crate) const PARTITION_POLICY_FIELD: i16 = 34;

/// What Aurora does with a task on an unreachable agent, from 0.20.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PartitionPolicy {
    /// Whether it replaces the task.
    pub reschedule: bool,
    /// How long it waits before that, in seconds.
    pub delay_secs: i64,
}

impl PartitionPolicy {
    /// Aurora's rule for a task without a policy.
    const IMPLICIT: Self = Self {
        reschedule: true,
        delay_secs: 0,
    };

    fn from_struct(policy: &Struct) -> Self {
        Self {
            reschedule: matches!(policy.get(1), Some(Value::Bool(true))),
            delay_secs: match policy.get(2) {
                Some(Value::I64(secs)) => *secs,
                _ => 0,
            },
        }
    }
}

/// The important fields of a task.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct TaskBrief<'a> {
    pub id: &'a str,
    /// Role of its job. Empty if the configuration does not have it, as for the next two.
    pub role: &'a str,
    /// Environment of its job.
    pub environment: &'a str,
    /// Name of its job.
    pub name: &'a str,
    /// Index within the job.
    pub instance: i32,
    /// State; the number on the wire.
    pub status: ScheduleStatus,
    /// Host, once assigned.
    pub host: Option<&'a str>,
    /// Agent, once assigned.
    pub agent_id: Option<&'a str>,
    /// The contact, as the job's owner wrote it.
    pub contact_email: Option<&'a str>,
    /// The user who created the job.
    pub user: Option<&'a str>,
    /// True for a task that should run permanently.
    pub is_service: bool,
    /// Cores.
    pub cpus: Option<f64>,
    /// Memory in MiB.
    pub ram_mb: Option<i64>,
    /// Disk in MiB.
    pub disk_mb: Option<i64>,
    /// Newest change of state, in milliseconds since the epoch.
    pub newest_event_ms: Option<i64>,
    pub partition_policy: Option<PartitionPolicy>,
}

impl<'a> TaskBrief<'a> {
    /// Creates the view of a whole task.
    pub fn from_task(task: &'a ScheduledTask) -> Self {
        let assigned = &task.assigned_task;
        let config = assigned.task.as_ref();
        let (role, environment, name) = config.and_then(TaskConfig::job_parts).unwrap_or_default();
        let (cpus, ram_mb, disk_mb) = config.map_or_default(TaskConfig::resources_flat);
        Self {
            id: &assigned.task_id,
            role,
            environment,
            name,
            instance: assigned.instance_id,
            status: task.status,
            host: assigned.slave_host.as_deref(),
            agent_id: assigned.slave_id.as_deref(),
            contact_email: config.and_then(|config| config.contact_email.as_deref()),
            user: config.and_then(|config| config.owner.as_ref()?.user.as_deref()),
            is_service: config.and_then(|config| config.is_service).unwrap_or(false),
            cpus,
            ram_mb,
            disk_mb,
            newest_event_ms: task.last_event_ms(),
            partition_policy: config
                .and_then(|config| config.other.get_struct(PARTITION_POLICY_FIELD))
                .map(PartitionPolicy::from_struct),
        }
    }

    /// Returns when Aurora replaces this task if it is PARTITIONED, in milliseconds since the epoch. The delay counts
    /// from the newest event, also after a restore. `None` if Aurora never replaces it.
    pub fn partition_deadline_ms(&self) -> Option<i64> {
        let policy = self.partition_policy.unwrap_or(PartitionPolicy::IMPLICIT);
        let since_ms = self.newest_event_ms.filter(|_| policy.reschedule)?;
        Some(since_ms.saturating_add(policy.delay_secs.saturating_mul(1000)))
    }

    /// Returns the contact, otherwise the user who created the job. Empty if both are unknown.
    pub fn owner(&self) -> &'a str {
        self.contact_email
            .filter(|text| !text.is_empty())
            .or(self.user)
            .unwrap_or_default()
    }

    /// Returns the name of the job; empty if the configuration does not contain it.
    pub fn job(&self) -> String {
        job_name(self.role, self.environment, self.name)
    }
}

/// Returns `role/environment/name`, or an empty text if all parts are empty.
pub(crate) fn job_name(role: &str, environment: &str, name: &str) -> String {
    match (role, environment, name) {
        ("", "", "") => String::new(),
        _ => [role, environment, name].join("/"),
    }
}

/// Splits `role/environment/name`.
pub(crate) fn job_parts(job: &str) -> (&str, &str, &str) {
    let (role, rest) = job.split_once('/').unwrap_or((job, ""));
    let (environment, name) = rest.split_once('/').unwrap_or((rest, ""));
    (role, environment, name)
}

/// Returns the instance that a task's id names, before its UUID.
pub(crate) fn instance_of(id: &str) -> Option<i32> {
    const UUID_BYTES: usize = 37;
    id.get(..id.len().checked_sub(UUID_BYTES)?)?
        .rsplit('-')
        .next()?
        .parse()
        .ok()
}
