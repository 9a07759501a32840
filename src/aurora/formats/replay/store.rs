//! A scheduler's state while operations are applied to it. Fields that no operation touches stay as they were.

use std::collections::BTreeMap;

use super::{
    ReplayError,
    task::{RawTask, each_field, read_tasks},
};
use crate::{
    cursor::ThriftCursor,
    log_entry::{
        Op,
        op_id::{
            PRUNE_UPDATES, REMOVE_LOCK, REMOVE_UPDATES, REWRITE_TASK, SAVE_INSTANCE_EVENT,
            SAVE_JOB, SAVE_LOCK, SAVE_UPDATE, SAVE_UPDATE_EVENT,
        },
    },
    schema::SetOf,
    snapshot::{StoreName, UnknownStores},
    tbinary::{TBinaryError, decode_struct, encode_struct},
    types::{
        HostAttributes, JobConfiguration, JobUpdate, JobUpdateDetails, JobUpdateEvent,
        JobUpdateKey, JobUpdateState, JobUpdateSummary, QuotaConfiguration, Snapshot,
        StoredCronJob, StoredJobUpdateDetails, TaskConfig, locked_job,
    },
    value::{Struct, TType, Value},
};

const TASKS_FIELD: i16 = 4;

pub(super) struct Store<'a> {
    pub timestamp_ms: i64,
    pub tasks: BTreeMap<String, RawTask<'a>>,
    pub hosts: BTreeMap<String, HostAttributes>,
    /// By job and id.
    pub updates: BTreeMap<String, StoredJobUpdateDetails>,
    /// The number of dropped events, by the update that they name.
    pub orphan_events: BTreeMap<String, u64>,
    /// Everything else.
    pub rest: Snapshot,
    /// False if a part of the state is only in an SQL script.
    pub is_complete: bool,
}

impl<'a> Store<'a> {
    pub fn read(bytes: &'a [u8]) -> Result<Self, TBinaryError> {
        let (mut tasks, mut rest) = (None, Vec::new());
        let mut start = 0;
        each_field(
            &mut ThriftCursor::new(bytes, 0).without_utf8_check(),
            |cursor, id, ttype| {
                if (id, ttype) == (TASKS_FIELD, TType::Set) {
                    tasks = Some(read_tasks(bytes, cursor)?);
                } else {
                    cursor.skip(ttype, 0)?;
                    rest.extend_from_slice(bytes.get(start..cursor.consumed()).unwrap_or_default());
                }
                start = cursor.consumed();
                Ok(true)
            },
        )?;
        rest.push(0);
        Ok(Self::new(
            Snapshot::from_struct(decode_struct(&rest)?),
            tasks,
        ))
    }

    /// Drops the SQL script of 0.13 to 0.18, because a scheduler would prefer it to the changed fields.
    pub fn new(mut rest: Snapshot, tasks: Option<Vec<RawTask<'a>>>) -> Self {
        let has_tasks = rest.experimental_task_store.take() != Some(true)
            || tasks.is_some() && rest.cron_jobs.is_some();
        let unknown = UnknownStores::beside_sql(|store| match store {
            StoreName::Tasks => has_tasks,
            StoreName::Hosts => rest.host_attributes.is_some(),
            StoreName::Quotas => rest.quotas.is_some(),
            StoreName::Locks => rest.locks.is_some(),
            StoreName::Updates => rest.job_updates.is_some(),
        });
        let is_complete = rest.db_script.take().is_none() || unknown.is_empty();
        let hosts = rest
            .host_attributes
            .take()
            .unwrap_or_default()
            .0
            .into_iter();
        let updates = rest.job_updates.take().unwrap_or_default().0.into_iter();
        Self {
            timestamp_ms: rest.timestamp_ms,
            is_complete,
            tasks: tasks
                .into_iter()
                .flatten()
                .map(|task| (task.id.clone(), task))
                .collect(),
            hosts: hosts.map(|host| (host.host.clone(), host)).collect(),
            updates: updates
                .map(|update| (update_name(&update), update))
                .collect(),
            orphan_events: BTreeMap::new(),
            rest,
        }
    }

    pub fn into_owned(self) -> Store<'static> {
        let tasks = self.tasks.into_iter();
        Store {
            timestamp_ms: self.timestamp_ms,
            tasks: tasks.map(|(id, task)| (id, task.into_owned())).collect(),
            hosts: self.hosts,
            updates: self.updates,
            orphan_events: self.orphan_events,
            rest: self.rest,
            is_complete: self.is_complete,
        }
    }

    pub fn framework_id(&self) -> Option<&str> {
        self.rest.metadata.as_ref()?.framework_id.as_deref()
    }

    pub fn save(&mut self, task: RawTask<'a>) {
        self.tasks.insert(task.id.clone(), task);
    }

    pub fn apply(&mut self, op: Op) -> Result<(), ReplayError> {
        let rest = &mut self.rest;
        match op {
            Op::SaveFrameworkId(id) => {
                rest.metadata.get_or_insert_default().framework_id = Some(id);
            }
            Op::SaveCronJob(job) => self.save_cron_job(*job, None),
            Op::RemoveJob(job) => {
                _ = without(&mut rest.cron_jobs, |old| {
                    cron_name(old) == Some(job.to_string())
                });
            }
            Op::SaveTasks(tasks) => {
                for task in &tasks {
                    self.save(RawTask::encode(task)?);
                }
            }
            Op::RemoveTasks(ids) => ids.iter().for_each(|id| drop(self.tasks.remove(id))),
            Op::SaveQuota { role, quota } => without(&mut rest.quotas, |old| old.role == role)
                .push(QuotaConfiguration {
                    role,
                    quota: Some(*quota),
                    other: Struct::new(),
                }),
            Op::RemoveQuota(role) => _ = without(&mut rest.quotas, |old| old.role == role),
            // A scheduler drops it, too.
            Op::SaveHostAttributes(host) if host.slave_id.is_none() => {}
            Op::SaveHostAttributes(mut host) => {
                // An offer does not know the mode of maintenance.
                host.mode = host
                    .mode
                    .or(self.hosts.get(&host.host).and_then(|old| old.mode))
                    .or(Some(crate::types::MaintenanceMode::None));
                self.hosts.insert(host.host.clone(), *host);
            }
            Op::SaveHostMaintenanceRequest(request) => {
                without(&mut rest.maintenance_requests, |old| {
                    old.host == request.host
                })
                .push(*request);
            }
            Op::RemoveHostMaintenanceRequest(host) => {
                _ = without(&mut rest.maintenance_requests, |old| old.host == host);
            }
            Op::Other { id, fields } => return self.apply_untyped(id, &fields),
        }
        Ok(())
    }

    pub fn has_cron_job(&self, job: &str) -> bool {
        self.rest
            .cron_jobs
            .iter()
            .flat_map(|all| all.iter())
            .any(|cron| cron_name(cron).as_deref() == Some(job))
    }

    fn save_cron_job(&mut self, job: JobConfiguration, manager: Option<&str>) {
        let cron = StoredCronJob {
            job_manager_id: manager.map(str::to_owned),
            job_configuration: Some(job),
            other: Struct::new(),
        };
        without(&mut self.rest.cron_jobs, |old| {
            cron_name(old) == cron_name(&cron)
        })
        .push(cron);
    }

    /// A job has one lock at most.
    pub fn save_lock(&mut self, lock: Struct) {
        without(&mut self.rest.locks, |old| {
            locked_job(old) == locked_job(&lock)
        })
        .push(lock);
    }

    /// Removes the lock with this key, and its token from the updates.
    pub fn remove_lock(&mut self, key: &Struct) {
        let locks = &mut self.rest.locks.get_or_insert_default().0;
        for lock in locks.extract_if(.., |lock| lock.get_struct(1) == Some(key)) {
            for update in self.updates.values_mut() {
                update
                    .lock_token
                    .take_if(|token| Some(token.as_str()) == lock.str(2));
            }
        }
    }

    /// Returns the name of the update that an event's operation names: by its key, or up to 0.8 by its id.
    pub fn update_of(&self, fields: &Struct) -> String {
        match (fields.get_struct(3), fields.str(2)) {
            (None, Some(id)) => {
                let mut names = self.updates.keys();
                let known =
                    names.find(|name| name.split_once(' ').is_some_and(|(_, own)| own == id));
                known.map_or(id, String::as_str).to_owned()
            }
            (key, _) => key_name(key),
        }
    }

    fn apply_untyped(&mut self, id: i16, fields: &Struct) -> Result<(), ReplayError> {
        let first = fields.get_struct(1).cloned().unwrap_or_default();
        let second = || fields.get_struct(2).cloned().unwrap_or_default();
        match id {
            SAVE_JOB => self.save_cron_job(JobConfiguration::from_struct(second()), fields.str(1)),
            REWRITE_TASK => {
                if let Some(task) = fields.str(1).and_then(|id| self.tasks.get(id)) {
                    let mut whole = task.decode()?;
                    whole.assigned_task.task = Some(TaskConfig::from_struct(second()));
                    self.save(RawTask::encode(&whole)?);
                }
            }
            SAVE_LOCK => self.save_lock(first),
            REMOVE_LOCK => self.remove_lock(&first),
            SAVE_UPDATE => {
                let details = JobUpdateDetails {
                    update: Some(JobUpdate::from_struct(first)),
                    update_events: Some(Vec::new()),
                    instance_events: Some(Vec::new()),
                    other: Struct::new(),
                };
                let update = StoredJobUpdateDetails {
                    details: Some(details),
                    lock_token: fields.str(2).map(str::to_owned),
                    other: Struct::new(),
                };
                self.updates.insert(update_name(&update), update);
            }
            SAVE_UPDATE_EVENT => {
                self.add_update_event(&self.update_of(fields), JobUpdateEvent::from_struct(first));
            }
            SAVE_INSTANCE_EVENT => self.change_update(&self.update_of(fields), |details| {
                add_event(&mut details.instance_events, first, event_ms);
            }),
            REMOVE_UPDATES => {
                for key in fields.get(1).and_then(Value::as_items).unwrap_or_default() {
                    self.updates.remove(&key_name(key.as_struct()));
                }
            }
            // The restored scheduler prunes old updates again.
            PRUNE_UPDATES => {}
            _ => return Err(ReplayError::UnknownOperation(id)),
        }
        Ok(())
    }

    pub fn add_update_event(&mut self, name: &str, event: JobUpdateEvent) {
        self.change_update(name, |details| {
            add_event(&mut details.update_events, event, |event| {
                Some(event.timestamp_ms)
            });
        });
    }

    /// The state of an update follows from its events.
    fn change_update(&mut self, name: &str, change: impl FnOnce(&mut JobUpdateDetails)) {
        let Some(details) = self
            .updates
            .get_mut(name)
            .and_then(|update| update.details.as_mut())
        else {
            *self.orphan_events.entry(name.to_owned()).or_default() += 1;
            return;
        };
        change(details);
        let events = details.update_events.as_deref().unwrap_or_default();
        let of_instance = details
            .instance_events
            .iter()
            .flatten()
            .next_back()
            .and_then(event_ms);
        if let Some(summary) = details
            .update
            .as_mut()
            .and_then(|update| update.summary.as_mut())
        {
            summary.state = Some(JobUpdateState {
                status: events.last().map(|event| event.status),
                created_timestamp_ms: events.first().map(|event| event.timestamp_ms),
                last_modified_timestamp_ms: events
                    .last()
                    .map(|event| event.timestamp_ms)
                    .max(of_instance),
                other: Struct::new(),
            });
        }
    }

    pub fn encode(self) -> Vec<u8> {
        let snapshot = Snapshot {
            timestamp_ms: self.timestamp_ms,
            host_attributes: Some(self.hosts.into_values().collect()),
            job_updates: Some(self.updates.into_values().collect()),
            ..self.rest
        };
        let (before, after) = snapshot
            .to_struct()
            .fields
            .into_iter()
            .partition(|(id, _)| *id < TASKS_FIELD);
        let (mut bytes, end) = (
            encode_struct(&Struct { fields: before }),
            encode_struct(&Struct { fields: after }),
        );
        // The tasks take the place of the byte that ends a struct.
        bytes.pop();
        bytes.push(TType::Set.code());
        bytes.extend(TASKS_FIELD.to_be_bytes());
        bytes.push(TType::Struct.code());
        bytes.extend((self.tasks.len() as i32).to_be_bytes());
        bytes.reserve_exact(
            end.len()
                + self
                    .tasks
                    .values()
                    .map(|task| task.bytes.len())
                    .sum::<usize>(),
        );
        self.tasks
            .values()
            .for_each(|task| bytes.extend_from_slice(&task.bytes));
        bytes.extend(end);
        bytes
    }
}

/// The time of an event of an update, or of one of its instances.
pub(super) fn event_ms(event: &Struct) -> Option<i64> {
    event.get(2)?.as_i64()
}

/// Keeps the events in the order of their times, and adds none twice.
fn add_event<T: PartialEq>(
    events: &mut Option<Vec<T>>,
    event: T,
    time: impl Fn(&T) -> Option<i64>,
) {
    let events = events.get_or_insert_default();
    let at = events.partition_point(|old| time(old) <= time(&event));
    if !events
        .iter()
        .take(at)
        .rev()
        .take_while(|old| time(old) == time(&event))
        .any(|old| *old == event)
    {
        events.insert(at, event);
    }
}

fn without<T>(set: &mut Option<SetOf<T>>, is_gone: impl Fn(&T) -> bool) -> &mut Vec<T> {
    let items = &mut set.get_or_insert(SetOf(Vec::new())).0;
    items.retain(|item| !is_gone(item));
    items
}

fn cron_name(cron: &StoredCronJob) -> Option<String> {
    cron.job_configuration.as_ref().map(JobConfiguration::name)
}

fn update_name(update: &StoredJobUpdateDetails) -> String {
    update.summary().map_or_default(JobUpdateSummary::name)
}

fn key_name(key: Option<&Struct>) -> String {
    JobUpdateSummary {
        key: key.cloned().map(JobUpdateKey::from_struct),
        ..JobUpdateSummary::default()
    }
    .name()
}
