//! A task as its bytes, with the few fields that a replay decides on. Decoded tasks would need ten times the memory.

use std::borrow::Cow;

use crate::{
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
    fn read(source: &'a [u8], cursor: &mut ThriftCursor<'a>) -> Result<Self, TBinaryError> {
        let (mut task, start) = (Self::default(), cursor.consumed());
        each_field(cursor, |cursor, id, ttype| {
            match (id, ttype) {
                (1, TType::Struct) => task.read_assigned(cursor)?,
                (2, TType::I32) => task.status = ScheduleStatus::from_code(cursor.i32()?),
                (4, TType::List) => {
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
                (4, TType::Struct) => self.read_config(cursor)?,
                (6, TType::I32) => self.instance = cursor.i32()?,
                _ => return Ok(false),
            }
            Ok(true)
        })
    }

    fn read_config(&mut self, cursor: &mut ThriftCursor<'_>) -> Result<(), TBinaryError> {
        each_field(cursor, |cursor, id, ttype| {
            match (id, ttype) {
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
        })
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
        let bytes = encode_struct(&task.to_struct());
        Ok(RawTask::read(&bytes, &mut ThriftCursor::new(&bytes, 0))?.into_owned())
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
        message: Some(format!("Firstlight: {why}")),
        ..TaskEvent::default()
    };
    task.status = status;
    task.task_events.get_or_insert_default().push(event);
    RawTask::encode(&task)
}
