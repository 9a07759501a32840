//! A scheduler's state while operations are applied to it. Fields that no operation touches stay as they were.

use std::collections::BTreeMap;

use super::{
    ReplayError,
    task::{RawTask, each_field, read_tasks},
};
use crate::{
    cursor::ThriftCursor,
    log_entry::Op,
    schema::SetOf,
    tbinary::{TBinaryError, decode_struct, encode_struct},
    types::{
        HostAttributes, JobConfiguration, JobUpdate, JobUpdateDetails, JobUpdateEvent,
        JobUpdateKey, JobUpdateState, JobUpdateSummary, QuotaConfiguration, Snapshot,
        StoredCronJob, StoredJobUpdateDetails,
    },
    value::{Struct, TType, Value},
};

const TASKS_FIELD: i16 = 4;
// The operations that `Op` leaves untyped.
const REWRITE_TASK: i16 = 11;
const REMOVE_LOCK: i16 = 13;
const SAVE_UPDATE: i16 = 14;
pub(super) const SAVE_UPDATE_EVENT: i16 = 15;
pub(super) const SAVE_INSTANCE_EVENT: i16 = 16;
const PRUNE_UPDATES: i16 = 17;
const REMOVE_UPDATES: i16 = 18;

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
}

impl<'a> Store<'a> {
    pub fn read(bytes: &'a [u8]) -> Result<Self, TBinaryError> {
        let (mut tasks, mut rest) = (Vec::new(), Vec::new());
        let mut start = 0;
        each_field(
            &mut ThriftCursor::new(bytes, 0).without_utf8_check(),
            |cursor, id, ttype| {
                if (id, ttype) == (TASKS_FIELD, TType::Set) {
                    tasks = read_tasks(bytes, cursor)?;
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

    pub fn new(mut rest: Snapshot, tasks: Vec<RawTask<'a>>) -> Self {
        let hosts = rest
            .host_attributes
            .take()
            .unwrap_or_default()
            .0
            .into_iter();
        let updates = rest.job_updates.take().unwrap_or_default().0.into_iter();
        Self {
            timestamp_ms: rest.timestamp_ms,
            tasks: tasks
                .into_iter()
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

    pub fn framework_id(&self) -> Option<&str> {
        self.rest.metadata.as_ref()?.framework_id.as_deref()
    }

    pub fn save(&mut self, task: RawTask<'a>) {
        self.tasks.insert(task.id.clone(), task);
    }

    pub fn apply(&mut self, op: Op) -> Result<(), ReplayError> {
        let rest = &mut self.rest;
        let cron_name =
            |cron: &StoredCronJob| cron.job_configuration.as_ref().map(JobConfiguration::name);
        match op {
            Op::SaveFrameworkId(id) => {
                rest.metadata.get_or_insert_default().framework_id = Some(id);
            }
            Op::SaveCronJob(job) => {
                let cron = StoredCronJob {
                    job_configuration: Some(*job),
                    ..StoredCronJob::default()
                };
                without(&mut rest.cron_jobs, |old| {
                    cron_name(old) == cron_name(&cron)
                })
                .push(cron);
            }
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

    fn apply_untyped(&mut self, id: i16, fields: &Struct) -> Result<(), ReplayError> {
        let first = fields.get_struct(1).cloned().unwrap_or_default();
        let name = key_name(fields.get_struct(3));
        match id {
            REWRITE_TASK..=REMOVE_LOCK => return Err(ReplayError::OldRelease),
            // Field 2 is the token of its lock.
            SAVE_UPDATE if fields.get(2).is_some() => return Err(ReplayError::OldRelease),
            SAVE_UPDATE => {
                let details = JobUpdateDetails {
                    update: Some(JobUpdate::from_struct(first)),
                    update_events: Some(Vec::new()),
                    instance_events: Some(Vec::new()),
                    other: Struct::new(),
                };
                let update = StoredJobUpdateDetails {
                    details: Some(details),
                    ..StoredJobUpdateDetails::default()
                };
                self.updates.insert(update_name(&update), update);
            }
            SAVE_UPDATE_EVENT => self.add_update_event(&name, JobUpdateEvent::from_struct(first)),
            SAVE_INSTANCE_EVENT => self.change_update(&name, |details| {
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

fn update_name(update: &StoredJobUpdateDetails) -> String {
    update
        .summary()
        .map(JobUpdateSummary::name)
        .unwrap_or_default()
}

fn key_name(key: Option<&Struct>) -> String {
    JobUpdateSummary {
        key: key.cloned().map(JobUpdateKey::from_struct),
        ..JobUpdateSummary::default()
    }
    .name()
}
