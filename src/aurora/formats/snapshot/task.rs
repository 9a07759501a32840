//! Reads the main fields of a task without allocating memory: texts are borrowed from the bytes.
//!
//! The result is the same as from decoding the whole task: the last of repeated fields counts, and a field with another
//! type than declared counts as missing.

use super::unusual_fields::UnusualFields;
use crate::brief::{PARTITION_POLICY_FIELD, PartitionPolicy, TaskBrief};
use crate::cursor::{CursorResult, ThriftCursor};
use crate::types::{
    AssignedTask, FlatAmounts, JobKey, Resource, ScheduleStatus, ScheduledTask, TaskConfig,
    TaskEvent,
};
use crate::value::TType;

/// Fields of the configuration that Firstlight does not declare: constraints, links, Mesos fetcher and others.
pub(super) const TASK_CONFIG_UNMODELLED: &[i16] = &[20, 22, 24, 29, 33, 34, 35];

/// Depth of the structs of a task.
const TASK_DEPTH: usize = 1;
const ASSIGNED_DEPTH: usize = 2;
const CONFIG_DEPTH: usize = 3;
const INNER_DEPTH: usize = 4;

/// Places of the structs of a task, for unusual fields.
const IN_ASSIGNED: &str = "tasks/assignedTask";
const IN_CONFIG: &str = "tasks/assignedTask/task";
const IN_JOB: &str = "tasks/assignedTask/task/job";
const IN_OWNER: &str = "tasks/assignedTask/task/owner";
const IN_RESOURCE: &str = "tasks/assignedTask/task/resources";
const IN_EXECUTOR: &str = "tasks/assignedTask/task/executorConfig";
const IN_LABEL: &str = "tasks/assignedTask/task/metadata";

/// Reads one task up to its closing byte.
pub(super) fn read_task<'a>(
    cursor: &mut ThriftCursor<'a>,
    unusual: &mut UnusualFields,
) -> CursorResult<TaskBrief<'a>> {
    let mut task = TaskBrief::default();
    let (mut status, mut newest_event_ms) = (ScheduleStatus::default(), None);
    while let Some(field) = cursor.field()? {
        match field {
            (1, TType::Struct) => task = read_assigned(cursor, unusual)?,
            (2, TType::I32) => status = ScheduleStatus::from_code(cursor.i32()?),
            (3 | 6, TType::I32) => cursor.skip(TType::I32, TASK_DEPTH)?,
            (4, TType::List) => read_events(cursor, unusual, &mut newest_event_ms)?,
            (5, TType::String) => cursor.skip_text()?,
            _ => unusual.skip(cursor, "tasks", ScheduledTask::IDS, field, TASK_DEPTH)?,
        }
    }
    Ok(TaskBrief {
        status,
        newest_event_ms,
        ..task
    })
}

fn read_assigned<'a>(
    cursor: &mut ThriftCursor<'a>,
    unusual: &mut UnusualFields,
) -> CursorResult<TaskBrief<'a>> {
    let mut task = TaskBrief::default();
    let (mut id, mut agent_id, mut host, mut instance) = ("", None, None, 0);
    while let Some(field) = cursor.field()? {
        match field {
            (1, TType::String) => id = cursor.text()?.unwrap_or(id),
            (2, TType::String) => agent_id = cursor.text()?.or(agent_id),
            (3, TType::String) => host = cursor.text()?.or(host),
            (4, TType::Struct) => task = read_config(cursor, unusual)?,
            (5, TType::Map) => skip_ports(cursor, unusual)?,
            (6, TType::I32) => instance = cursor.i32()?,
            _ => unusual.skip(
                cursor,
                IN_ASSIGNED,
                AssignedTask::IDS,
                field,
                ASSIGNED_DEPTH,
            )?,
        }
    }
    Ok(TaskBrief {
        id,
        instance,
        host,
        agent_id,
        ..task
    })
}

fn skip_ports(cursor: &mut ThriftCursor<'_>, unusual: &mut UnusualFields) -> CursorResult<()> {
    let (key, value, count) = cursor.map_head()?;
    if count > 0 && (key, value) != (TType::String, TType::I32) {
        unusual.mistyped.add(IN_ASSIGNED, 5);
    }
    for _ in 0..count {
        cursor.skip(key, CONFIG_DEPTH)?;
        cursor.skip(value, CONFIG_DEPTH)?;
    }
    Ok(())
}

fn read_config<'a>(
    cursor: &mut ThriftCursor<'a>,
    unusual: &mut UnusualFields,
) -> CursorResult<TaskBrief<'a>> {
    let mut task = TaskBrief::default();
    // Older releases have separate fields for the job and for the amounts. The newer fields take precedence.
    let (mut job, mut role, mut environment, mut name) = (None, None, None, None);
    let mut amounts = FlatAmounts::default();
    while let Some(field) = cursor.field()? {
        match field {
            (3, TType::String) => name = cursor.text()?.or(name),
            (7, TType::Bool) => task.is_service = cursor.u8()? != 0,
            (8, TType::Double) => task.cpus = Some(cursor.f64()?),
            (9, TType::I64) => task.ram_mb = Some(cursor.i64()?),
            (10, TType::I64) => task.disk_mb = Some(cursor.i64()?),
            (PARTITION_POLICY_FIELD, TType::Struct) => {
                task.partition_policy = Some(read_partition_policy(cursor)?);
            }
            (11 | 13, TType::I32) | (18, TType::Bool) | (20 | 22 | 24 | 29 | 33..=35, _) => {
                cursor.skip(field.1, CONFIG_DEPTH)?;
            }
            (17, TType::Struct) => (role, task.user) = read_owner(cursor, unusual)?,
            (21, TType::Set) => {
                let count =
                    read_item_count(cursor, unusual, TType::String, (IN_CONFIG, 21), INNER_DEPTH)?;
                cursor.skip_items(TType::String, count.unwrap_or(0), INNER_DEPTH)?;
            }
            (23, TType::String) => task.contact_email = cursor.text()?.or(task.contact_email),
            (25, TType::Struct) => skip_two_texts(cursor, unusual, IN_EXECUTOR)?,
            (26, TType::String) => environment = cursor.text()?.or(environment),
            (27, TType::Set) => {
                for _ in 0..read_item_count(
                    cursor,
                    unusual,
                    TType::Struct,
                    (IN_CONFIG, 27),
                    INNER_DEPTH,
                )?
                .unwrap_or(0)
                {
                    skip_two_texts(cursor, unusual, IN_LABEL)?;
                }
            }
            (28, TType::Struct) => job = Some(read_job_key(cursor, unusual)?),
            (30, TType::String) => cursor.skip_text()?,
            (32, TType::Set) => amounts = read_resources(cursor, unusual)?.unwrap_or(amounts),
            _ => unusual.skip(cursor, IN_CONFIG, TaskConfig::IDS, field, CONFIG_DEPTH)?,
        }
    }
    [task.role, task.environment, task.name] = job
        .or_else(|| Some([role?, environment?, name?]))
        .unwrap_or_default();
    task.cpus = amounts.0.or(task.cpus);
    task.ram_mb = amounts.1.or(task.ram_mb);
    task.disk_mb = amounts.2.or(task.disk_mb);
    Ok(task)
}

/// Reads the head of a list or set, and returns the number of its elements. If they have another type than `expected`,
/// it counts the field as mistyped, skips the elements, and returns `None`.
#[inline]
fn read_item_count(
    cursor: &mut ThriftCursor<'_>,
    unusual: &mut UnusualFields,
    expected: TType,
    (place, id): (&'static str, i16),
    depth: usize,
) -> CursorResult<Option<usize>> {
    let (elem, count) = cursor.seq_head()?;
    if count == 0 || elem == expected {
        return Ok(Some(count));
    }
    unusual.mistyped.add(place, id);
    cursor.skip_items(elem, count, depth)?;
    Ok(None)
}

fn read_partition_policy(cursor: &mut ThriftCursor<'_>) -> CursorResult<PartitionPolicy> {
    let mut policy = PartitionPolicy::default();
    while let Some(field) = cursor.field()? {
        match field {
            (1, TType::Bool) => policy.reschedule = cursor.u8()? != 0,
            (2, TType::I64) => policy.delay_secs = cursor.i64()?,
            (_, ttype) => cursor.skip(ttype, INNER_DEPTH)?,
        }
    }
    Ok(policy)
}

/// Returns role and user.
fn read_owner<'a>(
    cursor: &mut ThriftCursor<'a>,
    unusual: &mut UnusualFields,
) -> CursorResult<(Option<&'a str>, Option<&'a str>)> {
    let (mut role, mut user) = (None, None);
    while let Some(field) = cursor.field()? {
        match field {
            (1, TType::String) => role = cursor.text()?.or(role),
            (2, TType::String) => user = cursor.text()?.or(user),
            _ => unusual.skip(cursor, IN_OWNER, &[1, 2], field, INNER_DEPTH)?,
        }
    }
    Ok((role, user))
}

fn read_job_key<'a>(
    cursor: &mut ThriftCursor<'a>,
    unusual: &mut UnusualFields,
) -> CursorResult<[&'a str; 3]> {
    let [mut role, mut environment, mut name] = [""; 3];
    while let Some(field) = cursor.field()? {
        match field {
            (1, TType::String) => role = cursor.text()?.unwrap_or(role),
            (2, TType::String) => environment = cursor.text()?.unwrap_or(environment),
            (3, TType::String) => name = cursor.text()?.unwrap_or(name),
            _ => unusual.skip(cursor, IN_JOB, JobKey::IDS, field, INNER_DEPTH)?,
        }
    }
    Ok([role, environment, name])
}

/// Skips a struct whose declared fields are the texts 1 and 2.
fn skip_two_texts(
    cursor: &mut ThriftCursor<'_>,
    unusual: &mut UnusualFields,
    place: &'static str,
) -> CursorResult<()> {
    while let Some(field) = cursor.field()? {
        match field {
            (1 | 2, TType::String) => cursor.skip_text()?,
            _ => unusual.skip(cursor, place, &[1, 2], field, INNER_DEPTH)?,
        }
    }
    Ok(())
}

/// Returns the first amount of each kind in a set of resources. `None` if it is not a set of structs.
fn read_resources(
    cursor: &mut ThriftCursor<'_>,
    unusual: &mut UnusualFields,
) -> CursorResult<Option<FlatAmounts>> {
    let Some(count) =
        read_item_count(cursor, unusual, TType::Struct, (IN_CONFIG, 32), INNER_DEPTH)?
    else {
        return Ok(None);
    };
    let mut first = FlatAmounts::default();
    for _ in 0..count {
        let (mut cpus, mut ram_mb, mut disk_mb) = (None, None, None);
        while let Some(field) = cursor.field()? {
            match field {
                (1, TType::Double) => cpus = Some(cursor.f64()?),
                (2, TType::I64) => ram_mb = Some(cursor.i64()?),
                (3, TType::I64) => disk_mb = Some(cursor.i64()?),
                (4, TType::String) => cursor.skip_text()?,
                (5 | 6, TType::I64) => cursor.skip(TType::I64, INNER_DEPTH)?,
                _ => unusual.skip(cursor, IN_RESOURCE, Resource::IDS, field, INNER_DEPTH)?,
            }
        }
        first = (first.0.or(cpus), first.1.or(ram_mb), first.2.or(disk_mb));
    }
    Ok(Some(first))
}

/// Sets the time of the newest event, if this is a list of events.
fn read_events(
    cursor: &mut ThriftCursor<'_>,
    unusual: &mut UnusualFields,
    newest: &mut Option<i64>,
) -> CursorResult<()> {
    let Some(count) =
        read_item_count(cursor, unusual, TType::Struct, ("tasks", 4), ASSIGNED_DEPTH)?
    else {
        return Ok(());
    };
    *newest = None;
    for _ in 0..count {
        *newest = (*newest).max(Some(read_event_time(cursor, unusual)?));
    }
    Ok(())
}

fn read_event_time(
    cursor: &mut ThriftCursor<'_>,
    unusual: &mut UnusualFields,
) -> CursorResult<i64> {
    let mut timestamp_ms = 0;
    while let Some(field) = cursor.field()? {
        match field {
            (1, TType::I64) => timestamp_ms = cursor.i64()?,
            (2, TType::I32) => cursor.skip(TType::I32, CONFIG_DEPTH)?,
            (3 | 4, TType::String) => cursor.skip_text()?,
            _ => unusual.skip(
                cursor,
                "tasks/taskEvents",
                TaskEvent::IDS,
                field,
                CONFIG_DEPTH,
            )?,
        }
    }
    Ok(timestamp_ms)
}
