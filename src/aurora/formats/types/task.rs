//! Tasks, with their configurations, hosts and states.

use crate::schema::{SetOf, thrift_enum, thrift_struct};
use crate::value::Struct;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

thrift_enum! {
    /// State of a task.
    ScheduleStatus {
        /// Not yet stored.
        Init = 11 "INIT",
        /// Waits for an offer.
        Pending = 0 "PENDING",
        /// Waits for the end of a penalty.
        Throttled = 16 "THROTTLED",
        /// Assigned to a host.
        Assigned = 9 "ASSIGNED",
        /// The executor prepares it.
        Starting = 1 "STARTING",
        /// Runs.
        Running = 2 "RUNNING",
        /// Ended successfully.
        Finished = 3 "FINISHED",
        /// Ended with an error.
        Failed = 4 "FAILED",
        /// Ended on request.
        Killed = 5 "KILLED",
        /// Ending on request.
        Killing = 6 "KILLING",
        /// Its state is unknown.
        Lost = 7 "LOST",
        /// Early releases only.
        SandboxDeleted = 10 "SANDBOX_DELETED",
        /// Ending, to start again.
        Restarting = 12 "RESTARTING",
        /// Ending to make room for a more important task.
        Preempting = 13 "PREEMPTING",
        /// Ending because its host is being emptied; 0.5 and later.
        Draining = 17 "DRAINING",
        /// Its agent is out of reach; 0.20 and later.
        Partitioned = 18 "PARTITIONED",
    }
}

impl ScheduleStatus {
    /// The states of active tasks.
    pub const ACTIVE: &'static [Self] = &[
        Self::Pending,
        Self::Throttled,
        Self::Assigned,
        Self::Starting,
        Self::Running,
        Self::Restarting,
        Self::Preempting,
        Self::Draining,
        Self::Partitioned,
        Self::Killing,
    ];
    /// The final states.
    pub const TERMINAL: &'static [Self] = &[
        Self::Finished,
        Self::Failed,
        Self::Killed,
        Self::Lost,
        Self::SandboxDeleted,
    ];

    /// Returns whether this is one of [`Self::ACTIVE`].
    pub fn is_active(self) -> bool {
        Self::ACTIVE.contains(&self)
    }

    /// Returns whether a task in this state occupies a host.
    pub fn is_slave_assigned(self) -> bool {
        self.is_active() && !matches!(self, Self::Pending | Self::Throttled)
    }

    /// Returns whether this is one of [`Self::TERMINAL`].
    pub fn is_terminal(self) -> bool {
        Self::TERMINAL.contains(&self)
    }
}

thrift_struct! {
    /// Name of a job.
    JobKey {
        /// Owner.
        1 role: String,
        /// `prod`, `devel`, …
        2 environment: String,
        /// Name within both.
        3 name: String,
    }

    /// The owner. The role is not here from 0.13 on.
    Identity {
        /// Owner, up to 0.12.
        1 role: Option<String>,
        /// The user who requested it.
        2 user: Option<String>,
    }

    /// One resource; a union.
    Resource {
        /// Cores.
        1 num_cpus: Option<f64>,
        /// Memory in MiB.
        2 ram_mb: Option<i64>,
        /// Disk in MiB.
        3 disk_mb: Option<i64>,
        /// Name of a port to be given.
        4 named_port: Option<String>,
        /// Graphics processors.
        5 num_gpus: Option<i64>,
        /// IP addresses, after 0.22.
        6 ip_addr: Option<i64>,
    }

    /// How a task is run.
    ExecutorConfig {
        /// `AuroraExecutor` for Thermos.
        1 name: Option<String>,
        /// JSON text for Thermos. Absent in answers of getTasksWithoutConfigs.
        2 data: Option<String>,
    }

    /// A label.
    Metadata {
        /// Key.
        1 key: String,
        /// Value.
        2 value: String,
    }

    /// The configuration of a task.
    TaskConfig {
        /// Name of the job, up to 0.12.
        3 job_name: Option<String>,
        /// True if it should run permanently.
        7 is_service: Option<bool>,
        /// Cores, up to 0.19.
        8 num_cpus: Option<f64>,
        /// Memory in MiB, up to 0.19.
        9 ram_mb: Option<i64>,
        /// Disk in MiB, up to 0.19.
        10 disk_mb: Option<i64>,
        /// Priority within the role.
        11 priority: Option<i32>,
        /// The number of failures after which it is not restarted; -1 for no limit.
        13 max_task_failures: Option<i32>,
        /// Owner.
        17 owner: Option<Identity>,
        /// May preempt others.
        18 production: Option<bool>,
        /// Names of ports, up to 0.19.
        21 requested_ports: Option<SetOf<String>>,
        /// The contact of the owner.
        23 contact_email: Option<String>,
        /// How it is run.
        25 executor_config: Option<ExecutorConfig>,
        /// Environment, up to 0.12.
        26 environment: Option<String>,
        /// Labels, from 0.5.
        27 metadata: Option<SetOf<Metadata>>,
        /// Name of the job, from 0.6.
        28 job: Option<JobKey>,
        /// Tier, from 0.10.
        30 tier: Option<String>,
        /// Resources, from 0.14.
        32 resources: Option<SetOf<Resource>>,
    }

    /// A task with a place.
    AssignedTask {
        /// The id, which is never used again.
        1 task_id: String,
        /// Mesos agent id, once assigned.
        2 slave_id: Option<String>,
        /// Host, once assigned.
        3 slave_host: Option<String>,
        /// Its configuration; unset within a deduplicated snapshot.
        4 task: Option<TaskConfig>,
        /// Ports by name, once assigned.
        5 assigned_ports: Option<BTreeMap<String, i32>>,
        /// Index within the job.
        6 instance_id: i32,
    }

    /// One change of state.
    TaskEvent {
        /// Milliseconds since the epoch.
        1 timestamp_ms: i64,
        /// State entered.
        2 status: ScheduleStatus,
        /// The reason.
        3 message: Option<String>,
        /// Host of the scheduler that recorded it.
        4 scheduler: Option<String>,
    }

    /// A task in the form in which the scheduler stores it.
    ScheduledTask {
        /// Its configuration and host.
        1 assigned_task: AssignedTask,
        /// State.
        2 status: ScheduleStatus,
        /// Failures so far.
        3 failure_count: i32,
        /// Its history, oldest first.
        4 task_events: Option<Vec<TaskEvent>>,
        /// The task that this one replaces.
        5 ancestor_id: Option<String>,
        /// The number of times its agent was unreachable, from 0.20.
        6 times_partitioned: Option<i32>,
    }

    /// A query for tasks. Unset terms do not restrict it, set terms are combined with "and".
    TaskQuery {
        /// Name of the job.
        2 job_name: Option<String>,
        /// Ids of tasks.
        4 task_ids: Option<SetOf<String>>,
        /// States.
        5 statuses: Option<SetOf<ScheduleStatus>>,
        /// Host, up to 0.3.
        6 slave_host: Option<String>,
        /// Indexes within the job.
        7 instance_ids: Option<SetOf<i32>>,
        /// Owner, up to 0.12.
        8 owner: Option<Identity>,
        /// Environment.
        9 environment: Option<String>,
        /// Hosts, from 0.5.
        10 slave_hosts: Option<SetOf<String>>,
        /// Names of jobs, from 0.5.
        11 job_keys: Option<SetOf<JobKey>>,
        /// The number of tasks to skip at the start; getTasks* only.
        12 offset: Option<i32>,
        /// The largest number of tasks to return; getTasks* only. The calls about a staged backup ignore it.
        13 limit: Option<i32>,
        /// Owner, from 0.6.
        14 role: Option<String>,
    }
}

impl JobKey {
    /// Creates a key.
    pub fn new(role: &str, environment: &str, name: &str) -> Self {
        Self {
            role: role.to_owned(),
            environment: environment.to_owned(),
            name: name.to_owned(),
            other: Struct::new(),
        }
    }
}

impl fmt::Display for JobKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.role, self.environment, self.name)
    }
}

impl TaskConfig {
    /// Returns the name of the job: field 28, or the three fields of releases up to 0.5. `None` if it is incomplete.
    pub fn job_key(&self) -> Option<JobKey> {
        self.job.clone().or_else(|| {
            let (role, environment, name) = self.job_parts()?;
            Some(JobKey::new(role, environment, name))
        })
    }

    /// Returns role, environment and name of [`Self::job_key`] without copying them.
    pub(crate) fn job_parts(&self) -> Option<(&str, &str, &str)> {
        if let Some(job) = &self.job {
            return Some((&job.role, &job.environment, &job.name));
        }
        let role = self.owner.as_ref()?.role.as_deref()?;
        Some((
            role,
            self.environment.as_deref()?,
            self.job_name.as_deref()?,
        ))
    }

    /// Returns the names of the ports that it asks for, from the fields that the release used.
    pub(crate) fn port_names(&self) -> BTreeSet<&str> {
        let resources = self.resources.iter().flat_map(|set| set.iter());
        let named = resources.filter_map(|resource| resource.named_port.as_ref());
        let requested = self.requested_ports.iter().flat_map(|set| set.iter());
        named.chain(requested).map(String::as_str).collect()
    }

    /// Returns cores, memory in MiB and disk in MiB, from the fields that the release used. `None` if they are
    /// missing.
    pub fn resources_flat(&self) -> FlatAmounts {
        let legacy = (self.num_cpus, self.ram_mb, self.disk_mb);
        flat_amounts(self.resources.as_ref(), legacy)
    }
}

/// Cores, memory in MiB and disk in MiB.
pub type FlatAmounts = (Option<f64>, Option<i64>, Option<i64>);

/// Returns the first amount of each kind among the resources, otherwise the one from the fields of older releases.
pub(super) fn flat_amounts(
    resources: Option<&SetOf<Resource>>,
    (cpus, ram_mb, disk_mb): FlatAmounts,
) -> FlatAmounts {
    let all = resources.map_or(&[][..], |set| set.as_slice());
    (
        all.iter().find_map(|resource| resource.num_cpus).or(cpus),
        all.iter().find_map(|resource| resource.ram_mb).or(ram_mb),
        all.iter().find_map(|resource| resource.disk_mb).or(disk_mb),
    )
}

impl ScheduledTask {
    pub fn id(&self) -> &str {
        &self.assigned_task.task_id
    }

    /// Name of its job, if its configuration says it.
    pub fn job_key(&self) -> Option<JobKey> {
        self.assigned_task.task.as_ref()?.job_key()
    }

    /// Newest change of state, in milliseconds since the epoch.
    pub fn last_event_ms(&self) -> Option<i64> {
        self.task_events
            .as_ref()?
            .iter()
            .map(|event| event.timestamp_ms)
            .max()
    }
}

impl TaskQuery {
    /// Returns a query for all active tasks, as in `aurora_admin scheduler_print_recovery_tasks`.
    pub fn active() -> Self {
        Self {
            statuses: Some(SetOf(ScheduleStatus::ACTIVE.to_vec())),
            ..Self::default()
        }
    }

    /// Returns a query for these tasks.
    pub fn ids<'a>(ids: impl IntoIterator<Item = &'a str>) -> Self {
        Self {
            task_ids: Some(ids.into_iter().map(str::to_owned).collect()),
            ..Self::default()
        }
    }

    /// Returns whether some server would read the query as "everything": if no term is set, if every set term counts
    /// as missing in some release (a blank text, an empty set, an owner without a role), or if only offset and limit
    /// are set. `slave_host` does not count as a term, because releases since 0.5 ignore it.
    pub fn is_empty(&self) -> bool {
        !self.terms().contains(&Some(true))
    }

    /// Returns whether a term is set but empty: an empty set, or a blank text. Some releases read that as "nothing",
    /// others as "everything", so a call that changes state must never have one, even together with other terms.
    pub fn has_empty_set(&self) -> bool {
        self.terms().contains(&Some(false))
    }

    /// Returns for each term whether it has content; `None` if it is not set.
    fn terms(&self) -> [Option<bool>; 9] {
        [
            has_text(self.job_name.as_deref()),
            has_text(self.environment.as_deref()),
            has_text(self.role.as_deref()),
            has_text(self.owner_role()),
            has_items(self.task_ids.as_ref()),
            has_items(self.statuses.as_ref()),
            has_items(self.instance_ids.as_ref()),
            has_items(self.slave_hosts.as_ref()),
            has_items(self.job_keys.as_ref()),
        ]
    }

    pub(crate) fn owner_role(&self) -> Option<&str> {
        self.owner.as_ref()?.role.as_deref()
    }

    /// Returns whether the task matches the query, by the rules of 0.9 and later: an empty set or a blank role does
    /// not count as a term.
    pub fn matches(&self, task: &ScheduledTask) -> bool {
        let job = task.job_key();
        let job = job.as_ref();
        let role = self.role.as_deref().or(self.owner_role());
        let assigned = &task.assigned_task;
        let host = assigned.slave_host.as_ref();
        text_term_matches(role, job.map(|job| &job.role))
            && text_term_matches(self.environment.as_deref(), job.map(|job| &job.environment))
            && text_term_matches(self.job_name.as_deref(), job.map(|job| &job.name))
            && text_term_matches(self.slave_host.as_deref(), host)
            && set_term_matches(self.task_ids.as_ref(), Some(&assigned.task_id))
            && set_term_matches(self.statuses.as_ref(), Some(&task.status))
            && set_term_matches(self.instance_ids.as_ref(), Some(&assigned.instance_id))
            && set_term_matches(self.slave_hosts.as_ref(), host)
            && set_term_matches(self.job_keys.as_ref(), job)
    }
}

fn has_text(text: Option<&str>) -> Option<bool> {
    Some(!text?.trim().is_empty())
}

fn has_items<T>(set: Option<&SetOf<T>>) -> Option<bool> {
    Some(!set?.is_empty())
}

fn set_term_matches<T: PartialEq>(term: Option<&SetOf<T>>, value: Option<&T>) -> bool {
    term.is_none_or(|set| set.is_empty() || value.is_some_and(|value| set.contains(value)))
}

fn text_term_matches(term: Option<&str>, value: Option<&String>) -> bool {
    term.is_none_or(|text| text.trim().is_empty() || value.is_some_and(|value| value == text))
}
