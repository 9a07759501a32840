//! Reads the operations of a transaction. Tasks are shortened to [`TaskBrief`], because most bytes of a log are tasks
//! that are saved again.

use super::task;
use super::unusual_fields::UnusualFields;
use crate::brief::TaskBrief;
use crate::cursor::{CursorError, CursorResult, ThriftCursor};
use crate::log_entry::Op;
use crate::tbinary::ThriftReader;
use crate::value::TType;

/// Maximum number of elements for which memory is reserved before they are read. Usually there is one.
const RESERVE_MAX: usize = 16;

/// One operation.
pub enum BriefOp<'a> {
    /// Tasks are saved.
    Tasks(Vec<TaskBrief<'a>>),
    /// Any other operation; `None` if it is not a union of a struct.
    Other(Option<Op>),
}

/// Returns the operations of an entry that contains only a transaction. `None` for other entries, and if the whole
/// entry must be decoded to understand it.
pub fn brief_operations(entry: &[u8]) -> Option<Vec<BriefOp<'_>>> {
    let mut cursor = ThriftCursor::new(entry, 0).without_utf8_check();
    let ops = read_transaction(&mut cursor, &mut UnusualFields::default())
        .ok()
        .flatten()?;
    (cursor.consumed() == entry.len()).then_some(ops)
}

/// Reads a transaction with the two fields of every release, in their order. `None` for any other form.
fn read_transaction<'a>(
    cursor: &mut ThriftCursor<'a>,
    unusual: &mut UnusualFields,
) -> CursorResult<Option<Vec<BriefOp<'a>>>> {
    let Some(ops) = read_structs(cursor, unusual, 2, TType::List, read_operation)? else {
        return Ok(None);
    };
    if cursor.field()? != Some((2, TType::I32)) {
        return Ok(None);
    }
    cursor.i32()?;
    Ok(read_two_ends(cursor)?.then_some(ops))
}

/// Reads the start of a union whose `member` has a list or set of structs as field 1. `None` for any other form.
fn read_structs<'a, T>(
    cursor: &mut ThriftCursor<'a>,
    unusual: &mut UnusualFields,
    member: i16,
    container: TType,
    read: impl Fn(&mut ThriftCursor<'a>, &mut UnusualFields) -> CursorResult<T>,
) -> CursorResult<Option<Vec<T>>> {
    if cursor.field()? != Some((member, TType::Struct)) || cursor.field()? != Some((1, container)) {
        return Ok(None);
    }
    let (TType::Struct, count) = cursor.seq_head()? else {
        return Ok(None);
    };
    let mut items = Vec::with_capacity(count.min(RESERVE_MAX));
    for _ in 0..count {
        items.push(read(cursor, unusual)?);
    }
    Ok(Some(items))
}

/// Returns whether the member and its union end here.
fn read_two_ends(cursor: &mut ThriftCursor<'_>) -> CursorResult<bool> {
    Ok(cursor.field()?.is_none() && cursor.field()?.is_none())
}

fn read_operation<'a>(
    cursor: &mut ThriftCursor<'a>,
    unusual: &mut UnusualFields,
) -> CursorResult<BriefOp<'a>> {
    let start = cursor.clone();
    if let Some(tasks) = read_structs(cursor, unusual, 6, TType::Set, task::read_task)?
        && read_two_ends(cursor)?
    {
        return Ok(BriefOp::Tasks(tasks));
    }
    // It does more than save tasks, or something else.
    *cursor = start;
    let fields = ThriftReader::new(cursor.struct_bytes(0)?)
        .read_struct()
        .map_err(CursorError::Invalid)?;
    Ok(BriefOp::Other(Op::from_union(fields)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log_entry::{LogEntry, Transaction};
    use crate::types::{ScheduledTask, TaskEvent};

    fn entry() -> Vec<u8> {
        let task = |n: i64| {
            let mut task = ScheduledTask::default();
            task.assigned_task.task_id = format!("task-{n}");
            task.task_events = Some(vec![TaskEvent {
                timestamp_ms: n,
                ..TaskEvent::default()
            }]);
            task
        };
        let ops = [
            Op::SaveTasks(vec![task(1), task(2)]),
            Op::RemoveQuota("www".to_owned()),
            Op::SaveTasks(Vec::new()),
            Op::RemoveTasks(vec!["task-1".to_owned()]),
        ];
        LogEntry::Transaction(Transaction::from_ops(&ops)).encode()
    }

    #[test]
    fn brief_operations_match_the_full_decoder() {
        let entry = entry();
        // Change each byte. The result is either `None`, or the same as the decoder's.
        for at in 0..=entry.len() {
            let mut changed = entry.clone();
            changed
                .get_mut(at)
                .into_iter()
                .for_each(|byte| *byte ^= 0x05);
            let Some(brief) = brief_operations(&changed) else {
                assert!(at < entry.len(), "the entry itself has a brief");
                continue;
            };
            let Ok(LogEntry::Transaction(decoded)) = LogEntry::decode(&changed) else {
                panic!("byte {at}")
            };
            let decoded: Vec<_> = decoded.into_operations().collect();
            assert_eq!(brief.len(), decoded.len(), "byte {at}");
            for (brief, decoded) in brief.into_iter().zip(decoded) {
                match (brief, decoded) {
                    (BriefOp::Tasks(briefs), Some(Op::SaveTasks(tasks))) => {
                        assert_eq!(
                            briefs,
                            tasks.iter().map(TaskBrief::from_task).collect::<Vec<_>>(),
                            "byte {at}"
                        );
                    }
                    (BriefOp::Other(other), decoded) => assert_eq!(other, decoded, "byte {at}"),
                    (BriefOp::Tasks(_), decoded) => panic!("byte {at}: {decoded:?}"),
                }
            }
        }
        for len in 0..entry.len() {
            assert!(brief_operations(&entry[..len]).is_none(), "{len} bytes");
        }
    }
}
