//! Decodes the positions of a log into snapshots, transactions and holes.

use std::collections::BTreeMap;

use super::{
    store::{Store, event_ms},
    task::{RawTask, each_field, read_tasks},
};
use crate::{
    changes::TransactionWords,
    cursor::ThriftCursor,
    log_entry::{
        EntryClass, LogEntry, LogEntryError, Op, Reassembler, SkippedFrames, classify, inflate,
        op_id::{SAVE_INSTANCE_EVENT, SAVE_UPDATE_EVENT},
    },
    tbinary::{TBinaryError, decode_struct},
    types::{SchedulerMetadata, Snapshot},
    value::{Struct, TType},
};

/// What replicas with the same log have together.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct LogPayloads {
    pub replicas: Vec<String>,
    /// The bytes at each position that can be trusted. Those of the log's own entries, such as a truncation, are empty.
    pub entries: BTreeMap<u64, Vec<u8>>,
    /// True if the log never had an entry before these.
    pub has_beginning: bool,
    /// The last position that any replica had, trusted or not.
    pub end: u64,
    pub end_may_be_lost: bool,
    /// True if it ends with a restore that the first history may have missed.
    pub may_be_current: bool,
    /// True if a quorum of replicas has lost its end, so that nothing proves that the others were up to date.
    pub is_end_unconfirmed: bool,
}

/// The first bytes of the entries that matter here, and of an operation that saves tasks.
const SNAPSHOT: &[u8] = &[12, 0, 1];
const TRANSACTION: &[u8] = &[12, 0, 2];
const DEDUPLICATED: &[u8] = &[12, 0, 6];
const SAVE_TASKS: &[u8] = &[12, 0, 6, 14, 0, 1];

pub(super) enum Change<'a> {
    Task(RawTask<'a>),
    Other(Op),
}

pub(super) enum Entry<'a> {
    Snapshot(Box<LogSnapshot>),
    Transaction(Vec<Change<'a>>),
    /// Lost or damaged, from this position on.
    Hole(u64),
}

/// A snapshot whose tasks get their configurations only if it is used.
pub(super) struct LogSnapshot {
    pub store: Store<'static>,
    configs: Vec<Vec<u8>>,
    /// The index of each task's configuration.
    config_of: Vec<(String, usize)>,
}

impl LogSnapshot {
    /// Returns whether the commit of a backup wrote it, by its mark.
    pub fn is_restored(&self) -> bool {
        self.store
            .rest
            .metadata
            .as_ref()
            .is_some_and(SchedulerMetadata::is_restored)
    }

    pub fn into_store(mut self) -> Result<Store<'static>, TBinaryError> {
        for (id, index) in &self.config_of {
            if let Some((task, config)) = self.store.tasks.get_mut(id).zip(self.configs.get(*index))
            {
                *task = task.with_config(config)?;
            }
        }
        Ok(self.store)
    }

    fn read_deduplicated(bytes: &[u8]) -> Result<Self, LogEntryError> {
        let (mut rest, mut tasks) = (None, Vec::new());
        let (mut configs, mut config_of) = (Vec::new(), Vec::new());
        let mut cursor = ThriftCursor::new(bytes, 0).without_utf8_check();
        each_field(&mut cursor, |cursor, id, ttype| {
            match (id, ttype) {
                (1, TType::Struct) => rest = Some(cursor.struct_bytes(0)?),
                (2, TType::List) => {
                    for _ in 0..cursor.seq_head()?.1 {
                        let (mut task, mut config) = (RawTask::default(), 0);
                        each_field(cursor, |cursor, id, ttype| {
                            match (id, ttype) {
                                (1, TType::Struct) => task = RawTask::read(bytes, cursor)?,
                                (2, TType::I32) => config = cursor.i32()?,
                                _ => return Ok(false),
                            }
                            Ok(true)
                        })?;
                        config_of.push((task.id.clone(), config as usize));
                        tasks.push(task.into_owned());
                    }
                }
                (3, TType::List) => {
                    for _ in 0..cursor.seq_head()?.1 {
                        configs.push(cursor.struct_bytes(0)?.to_vec());
                    }
                }
                _ => return Ok(false),
            }
            Ok(true)
        })?;
        if let Some((_, index)) = config_of.iter().find(|(_, index)| *index >= configs.len()) {
            return Err(LogEntryError::NoSuchConfig(*index as i32));
        }
        let rest = decode_struct(rest.ok_or(LogEntryError::WrongType("snapshot"))?)?;
        Ok(Self {
            store: Store::new(Snapshot::from_struct(rest), Some(tasks)),
            configs,
            config_of,
        })
    }
}

impl Change<'_> {
    /// Returns the event of an update or of one of its instances, and all fields of its operation.
    pub fn update_event(&self) -> Option<(&Struct, &Struct)> {
        match self {
            Self::Other(Op::Other {
                id: SAVE_UPDATE_EVENT | SAVE_INSTANCE_EVENT,
                fields,
            }) => Some((fields.get_struct(1)?, fields)),
            _ => None,
        }
    }
}

impl<'a> Entry<'a> {
    /// A transaction has no time of its own: only the events inside it have one.
    pub fn time_ms(&self) -> Option<i64> {
        let times = self.changes().iter().filter_map(|change| match change {
            Change::Task(task) => task.version(),
            Change::Other(_) => event_ms(change.update_event()?.0),
        });
        match self {
            Self::Snapshot(snapshot) => Some(snapshot.store.timestamp_ms),
            _ => times.max(),
        }
    }

    pub fn changes(&self) -> &[Change<'a>] {
        match self {
            Self::Transaction(changes) => changes,
            _ => &[],
        }
    }

    /// The tasks that it saves.
    pub fn tasks(&self) -> impl Iterator<Item = &RawTask<'a>> {
        let saved = self.changes().iter().filter_map(|change| match change {
            Change::Task(task) => Some(task),
            Change::Other(_) => None,
        });
        let stored = self.as_snapshot().into_iter();
        saved.chain(stored.flat_map(|snapshot| {
            snapshot
                .store
                .tasks
                .values()
                .map(|task| -> &RawTask<'a> { task })
        }))
    }

    pub fn as_snapshot(&self) -> Option<&LogSnapshot> {
        match self {
            Self::Snapshot(snapshot) => Some(snapshot),
            _ => None,
        }
    }

    pub const fn is_hole(&self) -> bool {
        matches!(self, Self::Hole(_))
    }

    /// Says what a transaction without a time did.
    pub fn describe(&self) -> String {
        let ops = self.changes().iter().filter_map(|change| match change {
            Change::Other(op) => Some(op.clone()),
            Change::Task(_) => None,
        });
        TransactionWords::of(ops).text
    }
}

/// Returns each entry with its last position. As for a scheduler, a frame that a leader did not finish is no loss.
pub(super) fn decode(log: &LogPayloads) -> Vec<(u64, Entry<'_>)> {
    let (mut entries, mut frames) = (Vec::new(), Reassembler::new());
    let mut next = log.entries.keys().next().copied().unwrap_or(0);
    // The position of the header whose chunks are being joined.
    let mut header = None;
    for (&position, bytes) in &log.entries {
        if position > next {
            frames.finish();
            entries.push((position - 1, Entry::Hole(header.take().unwrap_or(next))));
        }
        next = position.saturating_add(1);
        let class = classify(bytes);
        let first = match class {
            _ if bytes.is_empty() => continue,
            EntryClass::FrameChunk { .. } => header.take().unwrap_or(position),
            _ => {
                (header, _) = (None, frames.finish());
                position
            }
        };
        let entry = match class {
            EntryClass::FrameHeader { .. } | EntryClass::FrameChunk { .. } => {
                match frames.push(bytes) {
                    Ok(joined) if joined.skipped == Some(SkippedFrames::ChunkWithoutHeader) => {
                        Ok(Some(Entry::Hole(first)))
                    }
                    Ok(joined) => {
                        header = joined.entry.is_none().then_some(first);
                        joined
                            .entry
                            .map_or(Ok(None), |whole| read_owned(&whole.encode()))
                    }
                    Err(error) => Err(error),
                }
            }
            _ if bytes.starts_with(TRANSACTION) => read_changes(bytes)
                .map(|changes| Some(Entry::Transaction(changes)))
                .map_err(LogEntryError::from),
            _ => read_owned(bytes),
        };
        let entry = entry.unwrap_or(Some(Entry::Hole(first)));
        entries.extend(entry.map(|entry| (position, entry)));
    }
    if next <= log.end && log.end > 0 {
        entries.push((log.end, Entry::Hole(header.unwrap_or(next))));
    }
    entries
}

fn read_changes(bytes: &[u8]) -> Result<Vec<Change<'_>>, TBinaryError> {
    let mut changes = Vec::new();
    let mut cursor = ThriftCursor::new(bytes, 0).without_utf8_check();
    cursor.field()?;
    each_field(&mut cursor, |cursor, id, ttype| {
        if (id, ttype) != (1, TType::List) {
            return Ok(false);
        }
        for _ in 0..cursor.seq_head()?.1 {
            let op = cursor.struct_bytes(0)?;
            match op.strip_prefix(SAVE_TASKS) {
                Some(set) => changes.extend(
                    read_tasks(set, &mut ThriftCursor::new(set, 0).without_utf8_check())?
                        .into_iter()
                        .map(Change::Task),
                ),
                None => changes.extend(Op::from_union(decode_struct(op)?).map(Change::Other)),
            }
        }
        Ok(true)
    })?;
    changes.shrink_to_fit();
    Ok(changes)
}

/// Reads a whole entry in any form. Returns `None` for a noop.
fn read_owned(bytes: &[u8]) -> Result<Option<Entry<'static>>, LogEntryError> {
    let inflated;
    let mut bytes = bytes;
    if matches!(classify(bytes), EntryClass::Deflated { .. })
        && let LogEntry::Deflated(data) = LogEntry::decode(bytes)?
    {
        inflated = inflate(&data)?;
        bytes = &inflated;
    }
    let snapshot = match bytes.split_at_checked(SNAPSHOT.len()) {
        Some((TRANSACTION, _)) => {
            let changes = read_changes(bytes)?.into_iter().map(|change| match change {
                Change::Task(task) => Change::Task(task.into_owned()),
                Change::Other(op) => Change::Other(op),
            });
            return Ok(Some(Entry::Transaction(changes.collect())));
        }
        Some((DEDUPLICATED, body)) => LogSnapshot::read_deduplicated(body)?,
        Some((SNAPSHOT, body)) => LogSnapshot {
            store: Store::read(body)?.into_owned(),
            configs: Vec::new(),
            config_of: Vec::new(),
        },
        _ if classify(bytes) == EntryClass::Noop => return Ok(None),
        _ => return Err(LogEntryError::UnknownKind(None)),
    };
    Ok(Some(Entry::Snapshot(Box::new(snapshot))))
}
