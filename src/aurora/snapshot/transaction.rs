//! Reads the operations of a transaction. Tasks are shortened to [`TaskBrief`], because most bytes of a log are tasks
//! that are saved again.

use super::task;
use super::unusual_fields::UnusualFields;
use crate::brief::TaskBrief;
use crate::cursor::{Cursor, Skimmed, Stop};
use crate::log_entry::Op;
use crate::tbinary::Reader;
use crate::value::TType;

/// Maximum number of elements for which memory is reserved before they are read. Usually there is one.
const AT_ONCE: usize = 16;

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
    let mut cursor = Cursor::new(entry, 0).unjudged();
    let ops = transaction(&mut cursor, &mut UnusualFields::default())
        .ok()
        .flatten()?;
    (cursor.used() == entry.len()).then_some(ops)
}

/// Reads a transaction with the two fields of every release, in their order. `None` for any other form.
fn transaction<'a>(
    cursor: &mut Cursor<'a>,
    unusual: &mut UnusualFields,
) -> Skimmed<Option<Vec<BriefOp<'a>>>> {
    let Some(ops) = structs(cursor, unusual, 2, TType::List, operation)? else {
        return Ok(None);
    };
    if cursor.field()? != Some((2, TType::I32)) {
        return Ok(None);
    }
    cursor.i32()?;
    Ok(ends_twice(cursor)?.then_some(ops))
}

/// Reads the start of a union whose `member` has a list or set of structs as field 1. `None` for any other form.
fn structs<'a, T>(
    cursor: &mut Cursor<'a>,
    unusual: &mut UnusualFields,
    member: i16,
    container: TType,
    read: impl Fn(&mut Cursor<'a>, &mut UnusualFields) -> Skimmed<T>,
) -> Skimmed<Option<Vec<T>>> {
    if cursor.field()? != Some((member, TType::Struct)) || cursor.field()? != Some((1, container)) {
        return Ok(None);
    }
    let (TType::Struct, count) = cursor.seq_head()? else {
        return Ok(None);
    };
    let mut items = Vec::with_capacity(count.min(AT_ONCE));
    for _ in 0..count {
        items.push(read(cursor, unusual)?);
    }
    Ok(Some(items))
}

/// Returns whether the member and its union end here.
fn ends_twice(cursor: &mut Cursor<'_>) -> Skimmed<bool> {
    Ok(cursor.field()?.is_none() && cursor.field()?.is_none())
}

fn operation<'a>(cursor: &mut Cursor<'a>, unusual: &mut UnusualFields) -> Skimmed<BriefOp<'a>> {
    let start = cursor.clone();
    if let Some(tasks) = structs(cursor, unusual, 6, TType::Set, task::task)?
        && ends_twice(cursor)?
    {
        return Ok(BriefOp::Tasks(tasks));
    }
    // It does more than save tasks, or something else.
    *cursor = start;
    let fields = Reader::new(cursor.of_struct(0)?)
        .structure()
        .map_err(Stop::Bad)?;
    Ok(BriefOp::Other(Op::of(fields)))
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
        LogEntry::Transaction(Transaction::of(&ops)).encode()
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
                            tasks.iter().map(TaskBrief::of).collect::<Vec<_>>(),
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
