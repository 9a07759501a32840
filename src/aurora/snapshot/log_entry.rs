//! Reads an entry of the log that contains a state: a snapshot, or one whose tasks share configurations.

use super::task;
use super::unusual_fields::UnusualFields;
use super::walk::{BriefSink, Walk, WalkError, Walked};

use crate::cursor::{Cursor, Skimmed};
use crate::value::TType;
use std::io::Read;

/// Facts about an entry, without its elements.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct WalkedEntry {
    /// The facts about the state, and the reason if reading ended early.
    pub walked: Walked,
    /// The number of the union's member in the entry: 1 is a snapshot, 6 is one with shared configurations. Other
    /// entries are not read.
    pub member: i16,
    /// Configurations that tasks share.
    pub configs: u64,
    /// The lowest and the highest configuration that a task names.
    pub named_configs: Option<(i32, i32)>,
}

impl WalkedEntry {
    /// Returns a missing configuration that a task names.
    pub fn missing_config(&self) -> Option<i32> {
        let (lowest, highest) = self.named_configs?;
        if lowest < 0 {
            return Some(lowest);
        }
        u64::try_from(highest)
            .is_ok_and(|highest| highest >= self.configs)
            .then_some(highest)
    }
}

/// Reads an inflated entry to its end or to the first byte that cannot be decoded, and then the rest of the stream.
pub fn walk_entry_from(mut reader: impl Read, sink: &mut dyn BriefSink) -> WalkedEntry {
    let mut walker = Walk::new(&mut reader, sink);
    let mut entry = WalkedEntry::default();
    let error = union(&mut walker, &mut entry).err();
    entry.walked = walker.finish(error);
    entry
}

fn union(walker: &mut Walk<'_>, entry: &mut WalkedEntry) -> Result<(), WalkError> {
    let Some((member, ttype)) = walker.field()? else {
        return Ok(());
    };
    entry.member = member;
    match (member, ttype) {
        (1, TType::Struct) => walker.fields()?,
        (6, TType::Struct) => deduplicated(walker, entry)?,
        _ => return walker.skip(ttype),
    }
    // A union has only one member.
    match walker.field()? {
        None => Ok(()),
        Some((_, ttype)) => walker.skip(ttype),
    }
}

fn deduplicated(walker: &mut Walk<'_>, entry: &mut WalkedEntry) -> Result<(), WalkError> {
    while let Some((id, ttype)) = walker.field()? {
        match (id, ttype) {
            (1, TType::Struct) => walker.fields()?,
            (2, TType::List) => {
                for _ in 0..walker.head(id, TType::Struct)? {
                    let config = walker.element(partial_task)?;
                    let (lowest, highest) = entry.named_configs.unwrap_or((config, config));
                    entry.named_configs = Some((lowest.min(config), highest.max(config)));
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
    cursor: &mut Cursor<'_>,
    unusual: &mut UnusualFields,
    sink: &mut dyn BriefSink,
) -> Skimmed<i32> {
    let (mut brief, mut config) = (None, 0);
    while let Some(field) = cursor.field()? {
        match field {
            (1, TType::Struct) => brief = Some(task::task(cursor, unusual)?),
            (2, TType::I32) => config = cursor.i32()?,
            (_, ttype) => cursor.skip(ttype, 1)?,
        }
    }
    if let Some(task) = &brief {
        sink.task(task);
    }
    Ok(config)
}
