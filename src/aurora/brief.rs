//! A short view of a task, for comparing and counting.
//!
//! A reader of a file with a million tasks creates one of these for each task, without building the whole struct. The
//! same view can be made from a whole [`ScheduledTask`]. It only has the parts of the configuration that show the
//! owner and the size.

use super::types::{ScheduleStatus, ScheduledTask, TaskConfig};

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
}

impl<'a> TaskBrief<'a> {
    /// Creates the view of a whole task.
    pub fn from_task(task: &'a ScheduledTask) -> Self {
        let assigned = &task.assigned_task;
        let config = assigned.task.as_ref();
        let (role, environment, name) = config.and_then(TaskConfig::job_parts).unwrap_or_default();
        let (cpus, ram_mb, disk_mb) = config.map(TaskConfig::resources_flat).unwrap_or_default();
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
        }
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
