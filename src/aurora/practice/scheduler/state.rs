//! The scheduler's state: the contents of a snapshot, changed by the operations of the log.
//!
//! Values stay Thrift trees, so that a restore also brings back fields that the practice cluster does not use.

use std::collections::BTreeMap;

use aurora::value::{Struct, Value};

use super::{
    election::uuid,
    thrift::{
        field, i32_of, i64_of, items_of, list, set, string_map, struct_of, structs, text,
        with_field,
    },
};

/// A job's key: role, environment, name.
pub type JobKey = (String, String, String);

/// The numbers of `ScheduleStatus` that the cluster uses.
pub mod status {
    pub const PENDING: i32 = 0;
    pub const STARTING: i32 = 1;
    pub const RUNNING: i32 = 2;
    pub const FINISHED: i32 = 3;
    pub const FAILED: i32 = 4;
    pub const LOST: i32 = 7;
    pub const KILLED: i32 = 5;
    pub const KILLING: i32 = 6;
    pub const ASSIGNED: i32 = 9;
    pub const DRAINING: i32 = 17;
    /// Transient states. A task that stays in one of them for too long counts as lost.
    pub const TRANSIENT: [i32; 5] = [9, 13, 12, 6, 17];
    /// Every active state, in the clients' order.
    pub const ACTIVE: [i32; 10] = [0, 16, 9, 1, 2, 12, 13, 17, 18, 6];
    /// States with a process on an agent.
    pub const ON_AGENT: [i32; 8] = [9, 1, 2, 12, 13, 17, 18, 6];
    /// Names by number.
    pub const NAMES: [(i32, &str); 16] = [
        (11, "INIT"),
        (0, "PENDING"),
        (16, "THROTTLED"),
        (9, "ASSIGNED"),
        (1, "STARTING"),
        (2, "RUNNING"),
        (12, "RESTARTING"),
        (13, "PREEMPTING"),
        (17, "DRAINING"),
        (18, "PARTITIONED"),
        (6, "KILLING"),
        (3, "FINISHED"),
        (4, "FAILED"),
        (5, "KILLED"),
        (7, "LOST"),
        (10, "SANDBOX_DELETED"),
    ];

    /// A status by its name in the log.
    pub fn name(status: i32) -> &'static str {
        NAMES
            .iter()
            .find(|(number, _)| *number == status)
            .map_or("UNKNOWN", |(_, name)| name)
    }
}

/// The numbers of `MaintenanceMode`.
pub mod mode {
    pub const NONE: i32 = 1;
    pub const SCHEDULED: i32 = 2;
    pub const DRAINING: i32 = 3;
    pub const DRAINED: i32 = 4;
}

/// Build properties in a snapshot's metadata.
pub enum BuildInfo {
    /// The scheduler's own.
    Own,
    /// The placeholder in a snapshot that came from a backup.
    Restored,
}

/// Everything the scheduler stores.
#[derive(Debug, Default, PartialEq)]
pub struct SchedulerStore {
    /// The time of the snapshot from which this state began, in milliseconds since the epoch.
    pub timestamp: i64,
    /// The framework's id, once registered.
    pub framework_id: Option<String>,
    /// Tasks by id.
    pub tasks: BTreeMap<String, Struct>,
    /// Cron jobs' configurations.
    pub crons: BTreeMap<JobKey, Struct>,
    /// Quotas by role.
    pub quotas: BTreeMap<String, Struct>,
    /// Attributes of hosts by name.
    pub hosts: BTreeMap<String, Struct>,
    /// Stored job updates with their details.
    pub updates: Vec<Struct>,
    /// Hosts with a request for maintenance, by name.
    pub maintenance: BTreeMap<String, Struct>,
}

impl SchedulerStore {
    /// Fails like the real loader if a quota has other resources than CPUs, RAM and disk.
    pub fn check_quotas(snapshot: &Struct) -> Result<(), String> {
        for quota in structs(snapshot, 8).filter_map(|quota| quota.get_struct(2)) {
            let mut kinds: Vec<_> = structs(quota, 4)
                .filter_map(|resource| Some(resource.fields.first()?.0))
                .collect();
            kinds.sort_unstable();
            if !kinds.is_empty() && kinds != [1, 2, 3] {
                return Err("java.lang.IllegalArgumentException: Quota resources must be exactly: [CPUS, RAM_MB, DISK_MB]".to_owned());
            }
        }
        Ok(())
    }

    /// Reads the state from a snapshot. A missing field is empty, as in the real scheduler.
    pub fn from_snapshot(snapshot: &Struct) -> Self {
        let mut state = Self {
            timestamp: i64_of(snapshot, 1),
            ..Self::default()
        };
        state.framework_id = snapshot
            .get_struct(6)
            .and_then(|meta| meta.str(1))
            .map(str::to_owned);
        for host in structs(snapshot, 3) {
            state.hosts.insert(text(host, 1), host.clone());
        }
        for task in structs(snapshot, 4) {
            state.save_task(task);
        }
        for job in structs(snapshot, 5).filter_map(|stored| stored.get_struct(3)) {
            state.crons.insert(job_key(job.get_struct(9)), job.clone());
        }
        for quota in structs(snapshot, 8) {
            state.quotas.insert(text(quota, 1), struct_of(quota, 2));
        }
        state.updates = structs(snapshot, 10).cloned().collect();
        for request in structs(snapshot, 13) {
            state.maintenance.insert(text(request, 1), request.clone());
        }
        state
    }

    pub fn to_snapshot(&self, timestamp: i64, build: BuildInfo) -> Struct {
        let details: &[(&str, &str)] = match build {
            BuildInfo::Own => &[
                ("build.version", crate::Release::V0_22.version()),
                ("build.git.revision", "practice"),
                ("build.user.name", "firstlight"),
            ],
            BuildInfo::Restored => &[
                ("DATE", "DATE"),
                ("GIT_REVISION", "GIT_REVISION"),
                ("GIT_TAG", "GIT_TAG"),
            ],
        };

        let mut meta = Struct::new();
        if let Some(id) = &self.framework_id {
            meta = meta.with(1, id.as_str());
        }
        let meta = meta.with(8, string_map(details));
        let crons = self
            .crons
            .values()
            .map(|job| field(3, job.clone()))
            .collect();
        let quotas = self
            .quotas
            .iter()
            .map(|(role, quota)| field(1, role.as_str()).with(2, quota.clone()));
        field(1, timestamp)
            .with(3, set(self.hosts.values().cloned().collect()))
            .with(4, set(self.tasks.values().cloned().collect()))
            .with(5, set(crons))
            .with(6, meta)
            .with(8, set(quotas.collect()))
            .with(10, set(self.updates.clone()))
            .with(13, set(self.maintenance.values().cloned().collect()))
    }

    /// Applies one operation of the log. An unknown operation is fatal, as in the real scheduler.
    pub fn apply(&mut self, op: &Struct) -> Result<(), String> {
        let Some((id, value)) = op.fields.first() else {
            return Err("an operation without a member".to_owned());
        };
        let Some(body) = value.as_struct() else {
            return Err(format!("operation {id} is no struct"));
        };
        match id {
            1 => self.framework_id = body.str(1).map(str::to_owned),
            2 => {
                if let Some(job) = body.get_struct(2) {
                    self.crons.insert(job_key(job.get_struct(9)), job.clone());
                }
            }
            5 => {
                self.crons.remove(&job_key(body.get_struct(2)));
            }
            6 => structs(body, 1).for_each(|task| self.save_task(task)),
            7 => {
                for id in items_of(body, 1).iter().filter_map(Value::as_str) {
                    self.tasks.remove(id);
                }
            }
            8 => {
                self.quotas.insert(text(body, 1), struct_of(body, 2));
            }
            9 => {
                self.quotas.remove(&text(body, 1));
            }
            10 => {
                if let Some(host) = body.get_struct(1) {
                    self.hosts.insert(text(host, 1), host.clone());
                }
            }
            14 => self.save_update(body),
            15 => self.add_to_update(body, 2),
            16 => self.add_to_update(body, 3),
            18 => {
                let removed: Vec<&Struct> = structs(body, 1).collect();
                self.updates
                    .retain(|stored| update_key(stored).is_none_or(|key| !removed.contains(&key)));
            }
            // Since 0.20, locks and the pruning of updates are read, but have no effect.
            12 | 13 | 17 => {}
            19 => {
                if let Some(request) = body.get_struct(1) {
                    self.maintenance.insert(text(request, 1), request.clone());
                }
            }
            20 => {
                self.maintenance.remove(&text(body, 1));
            }
            other => return Err(format!("Unknown transaction op: {other}")),
        }
        Ok(())
    }

    fn save_update(&mut self, body: &Struct) {
        let Some(update) = body.get_struct(1) else {
            return;
        };
        let details = field(1, update.clone())
            .with(2, list(Vec::new()))
            .with(3, list(Vec::new()));
        let stored = field(1, details);
        let key = update_key(&stored).cloned();
        self.updates
            .retain(|known| update_key(known) != key.as_ref());
        self.updates.push(stored);
    }

    /// Adds an event to the list with this id in an update's details.
    fn add_to_update(&mut self, body: &Struct, list_id: i16) {
        let (Some(event), Some(key)) = (body.get_struct(1), body.get_struct(3)) else {
            return;
        };
        let Some(stored) = self
            .updates
            .iter_mut()
            .find(|stored| update_key(stored) == Some(key))
        else {
            return;
        };
        let details = struct_of(stored, 1);
        *stored = with_field(stored, 1, appended(&details, list_id, event.clone()));
    }

    /// Returns the keys and states of updates that are in progress or wait.
    pub fn active_updates(&self) -> Vec<(Struct, i32)> {
        /// From `ROLLING_FORWARD` to `ROLL_BACK_PAUSED`, and those that wait for a pulse.
        const ACTIVE: [i32; 6] = [0, 1, 2, 3, 9, 10];
        let updates = self.updates.iter().filter_map(|stored| {
            let last = i32_of(structs(stored.get_struct(1)?, 2).last()?, 1)?;
            ACTIVE
                .contains(&last)
                .then_some((update_key(stored)?.clone(), last))
        });
        updates.collect()
    }

    /// Returns the tasks that have a process on this host.
    pub fn tasks_on(&self, host: &str) -> impl Iterator<Item = &Struct> {
        self.tasks.values().filter(move |task| {
            is_on_agent(task)
                && task
                    .get_struct(1)
                    .is_some_and(|assigned| text(assigned, 3) == host)
        })
    }

    pub fn tasks_in(&self, status: i32) -> impl Iterator<Item = &Struct> {
        self.tasks
            .values()
            .filter(move |task| task_status(task) == status)
    }

    pub fn hosts_in(&self, mode: i32) -> impl Iterator<Item = &Struct> {
        self.hosts
            .values()
            .filter(move |host| host_mode(host) == mode)
    }

    fn save_task(&mut self, task: &Struct) {
        self.tasks.insert(task_id(task), task.clone());
    }

    /// Returns the tasks that match a `TaskQuery`, without its offset and limit.
    pub fn query(&self, query: &Struct) -> Vec<Struct> {
        self.tasks
            .values()
            .filter(|task| matches_query(task, query))
            .cloned()
            .collect()
    }
}

/// Returns whether a task matches a `TaskQuery`: every given term must match. Blank roles and empty sets count as
/// missing.
fn matches_query(task: &Struct, query: &Struct) -> bool {
    let job = task_job(task);
    let assigned = struct_of(task, 1);
    matches_text(query, 14, &job.0)
        && matches_text(&struct_of(query, 8), 1, &job.0)
        && matches_text(query, 9, &job.1)
        && matches_text(query, 2, &job.2)
        && matches_any(query, 4, |id| id.as_str() == Some(&task_id(task)))
        && matches_any(query, 5, |status| {
            status.as_i32() == Some(task_status(task))
        })
        && matches_any(query, 7, |instance| {
            instance.as_i32() == i32_of(&assigned, 6)
        })
        && matches_any(query, 10, |host| host.as_str() == assigned.str(3))
        && matches_any(query, 11, |key| job_key(key.as_struct()) == job)
}

fn matches_text(query: &Struct, id: i16, value: &str) -> bool {
    query
        .str(id)
        .is_none_or(|wanted| wanted.is_empty() || wanted == value)
}

fn matches_any(query: &Struct, id: i16, matches: impl Fn(&Value) -> bool) -> bool {
    let wanted = items_of(query, id);
    wanted.is_empty() || wanted.iter().any(matches)
}

/// Returns a struct with one more item in a list of structs.
fn appended(record: &Struct, id: i16, item: Struct) -> Struct {
    with_field(
        record,
        id,
        list(structs(record, id).cloned().chain([item]).collect()),
    )
}

/// The key of a stored update.
pub fn update_key(stored: &Struct) -> Option<&Struct> {
    stored
        .get_struct(1)?
        .get_struct(1)?
        .get_struct(1)?
        .get_struct(5)
}

pub fn task_id(task: &Struct) -> String {
    task.get_struct(1)
        .map_or_default(|assigned| text(assigned, 1))
}

pub fn task_status(task: &Struct) -> i32 {
    i32_of(task, 2).unwrap_or(0)
}

pub fn task_config(task: &Struct) -> Option<&Struct> {
    task.get_struct(1)?.get_struct(4)
}

pub fn task_job(task: &Struct) -> JobKey {
    job_key(task_config(task).and_then(|config| config.get_struct(28)))
}

/// Returns a task with another status, and with an event for it.
pub fn with_status(task: &Struct, status: i32, now: i64, message: Option<&str>) -> Struct {
    let mut event = field(1, now).with(2, status);
    if let Some(message) = message {
        event = event.with(3, message);
    }
    appended(
        &with_field(task, 2, status),
        4,
        event.with(4, super::HOSTNAME),
    )
}

/// Returns a task without its executor's data, as 0.22 lists it without configuration; `None` if it has no executor.
pub fn without_data(task: &Struct) -> Option<Struct> {
    let config = task_config(task)?;
    let mut executor = config.get_struct(25)?.clone();
    executor.fields.retain(|(id, _)| *id != 2);
    let assigned = with_field(task.get_struct(1)?, 4, with_field(config, 25, executor));
    Some(with_field(task, 1, assigned))
}

pub fn is_active(task: &Struct) -> bool {
    status::ACTIVE.contains(&task_status(task))
}

pub fn is_on_agent(task: &Struct) -> bool {
    status::ON_AGENT.contains(&task_status(task))
}

pub fn task_instance(task: &Struct) -> i32 {
    task.get_struct(1)
        .and_then(|assigned| i32_of(assigned, 6))
        .unwrap_or(0)
}

/// Creates a task without events from its `AssignedTask`.
pub fn pending_task(assigned: Struct) -> Struct {
    field(1, assigned)
        .with(2, status::PENDING)
        .with(3, 0)
        .with(4, list(Vec::new()))
}

/// Creates a task of an instance, with a new id and without events.
pub fn new_task((role, environment, name): &JobKey, instance: i32, config: Struct) -> Struct {
    let job = aurora::mesos::state::job_in_task_id(&format!("{role}/{environment}/{name}"));
    let id = format!("{job}-{instance}-{}", uuid());
    pending_task(field(1, id).with(4, config).with(6, instance))
}

/// Returns a task that is assigned to an agent.
pub fn assign_to_agent(task: &Struct, host: &str, agent: &str) -> Struct {
    let assigned = with_field(&struct_of(task, 1), 2, agent);
    with_field(task, 1, with_field(&assigned, 3, host))
}

pub fn host_mode(host: &Struct) -> i32 {
    i32_of(host, 3).unwrap_or(mode::NONE)
}

/// Returns `role/environment/name`.
pub fn job_path((role, environment, name): &JobKey) -> String {
    format!("{role}/{environment}/{name}")
}

/// Creates a set of `Resource` as 0.14 and later write it.
pub fn resources(cpus: f64, ram_mb: i64, disk_mb: i64) -> Value {
    set(vec![
        field(2, ram_mb),
        field(3, disk_mb),
        field(1, Value::Double(cpus)),
    ])
}

// Operations of the log, for `SchedulerStore::apply`.

pub fn save_tasks(tasks: Vec<Struct>) -> Struct {
    field(6, field(1, set(tasks)))
}

pub fn save_quota(role: &str, quota: Struct) -> Struct {
    field(8, field(1, role).with(2, quota))
}

pub fn save_host(attributes: Struct) -> Struct {
    field(10, field(1, attributes))
}

pub fn save_update_event(key: Struct, event: Struct) -> Struct {
    field(15, field(1, event).with(3, key))
}

/// A `JobKey` struct.
pub fn job_key_struct(key: &JobKey) -> Struct {
    field(1, key.0.as_str())
        .with(2, key.1.as_str())
        .with(3, key.2.as_str())
}

/// Returns the fields of a `JobKey`; blank if there is none.
pub fn job_key(key: Option<&Struct>) -> JobKey {
    key.map_or_default(|key| (text(key, 1), text(key, 2), text(key, 3)))
}
