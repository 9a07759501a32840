//! Reads an entry of the log that contains a state: a snapshot, or one whose tasks share configurations.

use super::task;
use super::unusual_fields::UnusualFields;
use super::walk::{SnapshotInfo, SnapshotSink, SnapshotWalker, WalkError};

use crate::cursor::{CursorResult, ThriftCursor};
use crate::value::TType;
use std::io::Read;

/// Facts about an entry, without its elements.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SnapshotEntryInfo {
    /// The facts about the state, and the reason if reading ended early.
    pub info: SnapshotInfo,
    /// The number of the union's member in the entry: 1 is a snapshot, 6 is one with shared configurations. Other
    /// entries are not read.
    pub member: i16,
    /// Configurations that tasks share.
    pub configs: u64,
    /// The lowest and the highest configuration that a task names.
    pub config_id_range: Option<(i32, i32)>,
}

impl SnapshotEntryInfo {
    /// Returns a missing configuration that a task names.
    pub fn missing_config(&self) -> Option<i32> {
        let (lowest, highest) = self.config_id_range?;
        if lowest < 0 {
            return Some(lowest);
        }
        u64::try_from(highest)
            .is_ok_and(|highest| highest >= self.configs)
            .then_some(highest)
    }
}

/// Reads an inflated entry to its end or to the first byte that cannot be decoded, and then the rest of the stream.
pub fn walk_entry_from(mut reader: impl Read, sink: &mut dyn SnapshotSink) -> SnapshotEntryInfo {
    let mut walker = SnapshotWalker::new(&mut reader, sink);
    let mut entry = SnapshotEntryInfo::default();
    let error = walk_union(&mut walker, &mut entry).err();
    entry.info = walker.finish(error);
    entry
}

fn walk_union(
    walker: &mut SnapshotWalker<'_>,
    entry: &mut SnapshotEntryInfo,
) -> Result<(), WalkError> {
    let Some((member, ttype)) = walker.field()? else {
        return Ok(());
    };
    entry.member = member;
    match (member, ttype) {
        (1, TType::Struct) => walker.read_fields()?,
        (6, TType::Struct) => walk_deduplicated(walker, entry)?,
        _ => return walker.skip(ttype),
    }
    // A union has only one member.
    match walker.field()? {
        None => Ok(()),
        Some((_, ttype)) => walker.skip(ttype),
    }
}

fn walk_deduplicated(
    walker: &mut SnapshotWalker<'_>,
    entry: &mut SnapshotEntryInfo,
) -> Result<(), WalkError> {
    while let Some((id, ttype)) = walker.field()? {
        match (id, ttype) {
            (1, TType::Struct) => walker.read_fields()?,
            (2, TType::List) => {
                for _ in 0..walker.read_item_count(id, TType::Struct)? {
                    let config = walker.read_element(partial_task)?;
                    let (lowest, highest) = entry.config_id_range.unwrap_or((config, config));
                    entry.config_id_range = Some((lowest.min(config), highest.max(config)));
                }
            }
            (3, TType::List) => entry.configs += walker.skip_list(id, TType::Struct)?,
            _ => walker.skip(ttype)?,
        }
    }
    Ok(())
}

/// Passes the task on, and returns the configuration that it names.
fn partial_task(
    cursor: &mut ThriftCursor<'_>,
    unusual: &mut UnusualFields,
    sink: &mut dyn SnapshotSink,
) -> CursorResult<i32> {
    let (mut brief, mut config) = (None, 0);
    while let Some(field) = cursor.field()? {
        match field {
            (1, TType::Struct) => brief = Some(task::read_task(cursor, unusual)?),
            (2, TType::I32) => config = cursor.i32()?,
            (_, ttype) => cursor.skip(ttype, 1)?,
        }
    }
    if let Some(task) = &brief {
        sink.task(task);
    }
    Ok(config)
}
