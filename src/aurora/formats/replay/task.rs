//! A task as its bytes, with the few fields that a replay decides on. Decoded tasks would need ten times the memory.

use std::borrow::Cow;

use crate::{
    author::{Author, OWN_MARK},
    brief::{TaskBrief, job_parts},
    cursor::ThriftCursor,
    tbinary::{TBinaryError, decode_struct, encode_struct},
    types::{ScheduleStatus, ScheduledTask, TaskEvent},
    value::TType,
};

#[derive(Clone, Default)]
pub(super) struct RawTask<'a> {
    pub bytes: Cow<'a, [u8]>,
    pub id: String,
    pub job: String,
    pub instance: i32,
    pub status: ScheduleStatus,
    pub agent: String,
    pub host: String,
    pub is_service: bool,
    /// The times of its first and its last event.
    pub events_ms: Option<(i64, i64)>,
}

/// The fields of a task with its assignment and its events, and that of the assignment with the configuration.
const ASSIGNED_FIELD: i16 = 1;
const EVENTS_FIELD: i16 = 4;
const CONFIG_FIELD: i16 = 4;

/// Reads the fields of a struct. `read` returns false for a field that it has not consumed.
pub(super) fn each_field<'a>(
    cursor: &mut ThriftCursor<'a>,
    mut read: impl FnMut(&mut ThriftCursor<'a>, i16, TType) -> Result<bool, TBinaryError>,
) -> Result<(), TBinaryError> {
    while let Some((id, ttype)) = cursor.field()? {
        if !read(cursor, id, ttype)? {
            cursor.skip(ttype, 0)?;
        }
    }
    Ok(())
}

/// Reads a set of tasks. `source` has the bytes on which the cursor began.
pub(super) fn read_tasks<'a>(
    source: &'a [u8],
    cursor: &mut ThriftCursor<'a>,
) -> Result<Vec<RawTask<'a>>, TBinaryError> {
    let (_, count) = cursor.seq_head()?;
    (0..count).map(|_| RawTask::read(source, cursor)).collect()
}

fn text<'a>(cursor: &mut ThriftCursor<'a>) -> Result<Cow<'a, str>, TBinaryError> {
    Ok(String::from_utf8_lossy(cursor.bytes()?))
}

impl<'a> RawTask<'a> {
    /// True if it runs or waits, and nobody has killed it.
    pub fn is_wanted(&self) -> bool {
        self.status.is_active() && self.status != ScheduleStatus::Killing
    }

    pub fn read(source: &'a [u8], cursor: &mut ThriftCursor<'a>) -> Result<Self, TBinaryError> {
        let (mut task, start) = (Self::default(), cursor.consumed());
        each_field(cursor, |cursor, id, ttype| {
            match (id, ttype) {
                (ASSIGNED_FIELD, TType::Struct) => task.read_assigned(cursor)?,
                (2, TType::I32) => task.status = ScheduleStatus::from_code(cursor.i32()?),
                (EVENTS_FIELD, TType::List) => {
                    (0..cursor.seq_head()?.1).try_for_each(|_| task.read_event(cursor))?;
                }
                _ => return Ok(false),
            }
            Ok(true)
        })?;
        task.bytes = source
            .get(start..cursor.consumed())
            .unwrap_or_default()
            .into();
        Ok(task)
    }

    fn read_assigned(&mut self, cursor: &mut ThriftCursor<'_>) -> Result<(), TBinaryError> {
        each_field(cursor, |cursor, id, ttype| {
            match (id, ttype) {
                (1, TType::String) => self.id = text(cursor)?.into(),
                (2, TType::String) => self.agent = text(cursor)?.into(),
                (3, TType::String) => self.host = text(cursor)?.into(),
                (CONFIG_FIELD, TType::Struct) => self.read_config(cursor)?,
                (6, TType::I32) => self.instance = cursor.i32()?,
                _ => return Ok(false),
            }
            Ok(true)
        })
    }

    fn read_config(&mut self, cursor: &mut ThriftCursor<'_>) -> Result<(), TBinaryError> {
        // Up to 0.5, the job's name is in three separate fields.
        let (mut role, mut environment, mut name) = (None, None, None);
        each_field(cursor, |cursor, id, ttype| {
            match (id, ttype) {
                (3, TType::String) => name = Some(text(cursor)?),
                (26, TType::String) => environment = Some(text(cursor)?),
                (17, TType::Struct) => each_field(cursor, |cursor, id, ttype| {
                    let is_role = (id, ttype) == (1, TType::String);
                    if is_role {
                        role = Some(text(cursor)?);
                    }
                    Ok(is_role)
                })?,
                (7, TType::Bool) => self.is_service = cursor.u8()? != 0,
                (28, TType::Struct) => {
                    let mut parts = Vec::new();
                    each_field(cursor, |cursor, _, ttype| {
                        parts.extend((ttype == TType::String).then(|| text(cursor)).transpose()?);
                        Ok(ttype == TType::String)
                    })?;
                    self.job = parts.join("/");
                }
                _ => return Ok(false),
            }
            Ok(true)
        })?;
        if let (true, Some(role), Some(environment), Some(name)) =
            (self.job.is_empty(), role, environment, name)
        {
            self.job = [role, environment, name].join("/");
        }
        Ok(())
    }

    fn read_event(&mut self, cursor: &mut ThriftCursor<'_>) -> Result<(), TBinaryError> {
        each_field(cursor, |cursor, id, ttype| {
            let is_time = (id, ttype) == (1, TType::I64);
            if is_time {
                let at = cursor.i64()?;
                self.events_ms = Some(
                    self.events_ms
                        .map_or((at, at), |(first, last)| (first, last.max(at))),
                );
            }
            Ok(is_time)
        })
    }

    /// The time of its last event, which identifies this version of the task.
    pub fn version(&self) -> Option<i64> {
        self.events_ms.map(|(_, last)| last)
    }

    /// Returns whether this version can follow from one whose last event was at this time.
    pub fn follows(&self, version: i64) -> bool {
        let (mut cursor, mut follows) = (
            ThriftCursor::new(&self.bytes, 0).without_utf8_check(),
            false,
        );
        let read = each_field(&mut cursor, |cursor, id, ttype| {
            let is_events = (id, ttype) == (EVENTS_FIELD, TType::List);
            for _ in 0..if is_events { cursor.seq_head()?.1 } else { 0 } {
                each_field(cursor, |cursor, id, ttype| {
                    follows |= match (id, ttype) {
                        (1, TType::I64) => cursor.i64()? == version,
                        // Aurora removes the events of earlier partitions.
                        (2, TType::I32) => {
                            ScheduleStatus::from_code(cursor.i32()?) == ScheduleStatus::Partitioned
                        }
                        _ => return Ok(false),
                    };
                    Ok(true)
                })?;
            }
            Ok(is_events)
        });
        follows || read.is_err()
    }

    /// Inserts the bytes of a configuration into a task of a deduplicated snapshot.
    pub fn with_config(&self, config: &[u8]) -> Result<RawTask<'static>, TBinaryError> {
        let (mut cursor, mut at) = (ThriftCursor::new(&self.bytes, 0).without_utf8_check(), 0);
        each_field(&mut cursor, |cursor, id, ttype| {
            let is_assigned = (id, ttype) == (ASSIGNED_FIELD, TType::Struct);
            if is_assigned {
                at = cursor.consumed();
                each_field(cursor, |cursor, id, ttype| {
                    cursor.skip(ttype, 0)?;
                    if id < CONFIG_FIELD {
                        at = cursor.consumed();
                    }
                    Ok(true)
                })?;
            }
            Ok(is_assigned)
        })?;
        let (before, after) = self.bytes.split_at(at);
        let head: &[u8] = &[TType::Struct.code(), 0, CONFIG_FIELD as u8];
        RawTask::from_bytes([before, head, config, after].concat())
    }

    fn from_bytes(bytes: Vec<u8>) -> Result<RawTask<'static>, TBinaryError> {
        let mut cursor = ThriftCursor::new(&bytes, 0).without_utf8_check();
        let fields = RawTask {
            bytes: Cow::default(),
            ..RawTask::read(&bytes, &mut cursor)?
        };
        let mut task = fields.into_owned();
        task.bytes = bytes.into();
        Ok(task)
    }

    pub fn brief(&self) -> TaskBrief<'_> {
        let (role, environment, name) = job_parts(&self.job);
        TaskBrief {
            id: &self.id,
            role,
            environment,
            name,
            instance: self.instance,
            status: self.status,
            host: Some(&self.host),
            agent_id: Some(&self.agent),
            newest_event_ms: self.version(),
            ..TaskBrief::default()
        }
    }

    pub fn into_owned(self) -> RawTask<'static> {
        let Self {
            bytes,
            id,
            job,
            instance,
            status,
            agent,
            host,
            is_service,
            events_ms,
        } = self;
        RawTask {
            bytes: bytes.into_owned().into(),
            id,
            job,
            instance,
            status,
            agent,
            host,
            is_service,
            events_ms,
        }
    }

    pub fn encode(task: &ScheduledTask) -> Result<RawTask<'static>, TBinaryError> {
        Self::from_bytes(encode_struct(&task.to_struct()))
    }

    pub fn end(&self) -> Option<(Author, i64)> {
        Author::of_end(&self.decode().ok()?)
    }

    pub fn decode(&self) -> Result<ScheduledTask, TBinaryError> {
        decode_struct(&self.bytes).map(ScheduledTask::from_struct)
    }
}

/// Changes the status of a task, with the event that Aurora expects for it.
pub(super) fn with_status(
    mut task: ScheduledTask,
    status: ScheduleStatus,
    at_ms: i64,
    why: &str,
) -> Result<RawTask<'static>, TBinaryError> {
    let event = TaskEvent {
        timestamp_ms: at_ms,
        status,
        message: Some(format!("{OWN_MARK}{why}")),
        ..TaskEvent::default()
    };
    task.status = status;
    task.task_events.get_or_insert_default().push(event);
    RawTask::encode(&task)
}
