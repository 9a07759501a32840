//! Entries of the replicated log: one `LogEntry` in `TBinary` for each position. Large ones are split into frames.
//!
//! This file converts entries and operations in both directions, inflates and deduplicates snapshots, and joins frames
//! by Aurora's rules. It can also recognise the kind of an entry from its first bytes.
//!
//! It accepts any bytes: the size of inflated data and of frame sets is limited, and memory is never allocated from a
//! count in the data. An operation with an unknown number is kept unchanged, and the caller decides; a scheduler stops
//! if it finds one.
//!
//! Mesos's actions and positions, LevelDB, and the application of operations to a state are in other places.

use super::schema::{SetOf, Thrift, thrift_struct, to_seq};
use super::tbinary::{self, TBinaryError};
use super::types::{
    DeduplicatedScheduledTask, DeduplicatedSnapshot, HostAttributes, HostMaintenanceRequest,
    JobConfiguration, JobKey, ResourceAggregate, ScheduledTask, Snapshot, TaskConfig,
};
use super::value::{Struct, Value};
use flate2::Compression;
use flate2::read::{ZlibDecoder, ZlibEncoder};
use md5::{Digest, Md5};
use std::io::Read;
use thiserror::Error;

/// The largest inflated entry, in bytes. This is fifty times the recorded snapshot of 20,000 tasks, which deflates to
/// a fourteenth of its size.
pub const INFLATED_BYTES_MAX: u64 = 1 << 30;
/// The largest frame set, in bytes.
pub const FRAMED_BYTES_MAX: usize = 1 << 28;
/// `Transaction.schemaVersion` of every release.
pub const SCHEMA_VERSION: i32 = 1;
/// The level that gives the zlib header (78 5e) of Aurora's entries.
const DEFLATE_LEVEL: u32 = 3;

/// The reason why an entry cannot be read. Each of these is fatal for a scheduler.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum LogEntryError {
    /// Not `TBinary`.
    #[error("the log entry cannot be decoded: {0}")]
    Encoding(#[from] TBinaryError),
    /// Not one of the known entries.
    #[error("the log entry is of an unknown kind (field {0:?})")]
    UnknownKind(Option<i16>),
    /// A member of another type than declared.
    #[error("the log entry's {0} has the wrong type")]
    WrongType(&'static str),
    /// Bad zlib data.
    #[error("the compressed log entry cannot be unpacked: {0}")]
    Inflate(String),
    /// More than [`INFLATED_BYTES_MAX`].
    #[error("the compressed log entry has more than {INFLATED_BYTES_MAX} bytes")]
    InflatedTooLarge,
    /// A deflated entry within a deflated entry.
    #[error("the compressed log entry contains another compressed entry")]
    NestedDeflate,
    /// A frame set that gathers more than [`FRAMED_BYTES_MAX`].
    #[error("the framed log entry has more than {FRAMED_BYTES_MAX} bytes")]
    FramedTooLarge,
    /// The digest of a frame set does not match.
    #[error("the framed log entry failed its checksum")]
    Checksum,
    /// A task in a deduplicated snapshot names a missing configuration.
    #[error("a task of the deduplicated snapshot uses configuration {0}, which is missing")]
    NoSuchConfig(i32),
}

thrift_struct! {
    /// Operations that are applied together.
    Transaction {
        /// Each is a union with one member; see [`Op`].
        1 ops: Vec<Struct>,
        /// [`SCHEMA_VERSION`].
        2 schema_version: i32,
    }
}

/// One entry.
#[derive(Clone, Debug, PartialEq)]
pub enum LogEntry {
    /// The whole state.
    Snapshot(Box<Snapshot>),
    /// Changes.
    Transaction(Transaction),
    /// An empty entry that every leader writes before it reads the log.
    Noop,
    /// Part of a larger entry.
    Frame(LogFrame),
    /// zlib data of another entry.
    Deflated(Vec<u8>),
    /// The whole state, with shared configurations.
    Deduplicated(Box<DeduplicatedSnapshot>),
}

/// A part of an entry that was too long.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LogFrame {
    /// The beginning.
    Header {
        /// Chunks that follow.
        chunk_count: i32,
        /// MD5 of the joined chunks.
        checksum: Vec<u8>,
    },
    /// Data.
    Chunk(Vec<u8>),
}

/// One change of the stored state.
#[derive(Clone, Debug, PartialEq)]
pub enum Op {
    /// 1.
    SaveFrameworkId(String),
    /// 2.
    SaveCronJob(Box<JobConfiguration>),
    /// 5.
    RemoveJob(JobKey),
    /// 6.
    SaveTasks(Vec<ScheduledTask>),
    /// 7.
    RemoveTasks(Vec<String>),
    /// 8.
    SaveQuota {
        role: String,
        quota: Box<ResourceAggregate>,
    },
    /// 9.
    RemoveQuota(String),
    /// 10.
    SaveHostAttributes(Box<HostAttributes>),
    /// 19, from 0.21.
    SaveHostMaintenanceRequest(Box<HostMaintenanceRequest>),
    /// 20, from 0.21.
    RemoveHostMaintenanceRequest(String),
    /// Any other operation, known to a release or not, and the ones above if their fields have other types than
    /// declared.
    Other {
        /// Number of the member.
        id: i16,
        /// Its struct.
        fields: Struct,
    },
}

/// The numbers of the operations that [`Op`] leaves untyped.
pub(crate) mod op_id {
    /// Up to 0.7, with the name of the job's manager.
    pub const SAVE_JOB: i16 = 2;
    pub const REWRITE_TASK: i16 = 11;
    pub const SAVE_LOCK: i16 = 12;
    pub const REMOVE_LOCK: i16 = 13;
    pub const SAVE_UPDATE: i16 = 14;
    pub const SAVE_UPDATE_EVENT: i16 = 15;
    pub const SAVE_INSTANCE_EVENT: i16 = 16;
    pub const PRUNE_UPDATES: i16 = 17;
    pub const REMOVE_UPDATES: i16 = 18;
}

impl Op {
    /// Aurora's name of the operation with this number, if a release up to 0.27 has one.
    pub const fn name_for_id(id: i16) -> Option<&'static str> {
        Some(match id {
            1 => "saveFrameworkId",
            2 => "saveCronJob",
            5 => "removeJob",
            6 => "saveTasks",
            7 => "removeTasks",
            8 => "saveQuota",
            9 => "removeQuota",
            10 => "saveHostAttributes",
            11 => "rewriteTask",
            12 => "saveLock",
            13 => "removeLock",
            14 => "saveJobUpdate",
            15 => "saveJobUpdateEvent",
            16 => "saveJobInstanceUpdateEvent",
            17 => "pruneJobUpdateHistory",
            18 => "removeJobUpdate",
            19 => "saveHostMaintenanceRequest",
            20 => "removeHostMaintenanceRequest",
            _ => return None,
        })
    }

    /// Number of the union's member.
    pub const fn id(&self) -> i16 {
        match self {
            Self::SaveFrameworkId(_) => 1,
            Self::SaveCronJob(_) => 2,
            Self::RemoveJob(_) => 5,
            Self::SaveTasks(_) => 6,
            Self::RemoveTasks(_) => 7,
            Self::SaveQuota { .. } => 8,
            Self::RemoveQuota(_) => 9,
            Self::SaveHostAttributes(_) => 10,
            Self::SaveHostMaintenanceRequest(_) => 19,
            Self::RemoveHostMaintenanceRequest(_) => 20,
            Self::Other { id, .. } => *id,
        }
    }

    /// Returns the cron job that it saves, in the form of any release.
    pub(crate) fn saved_job(&self) -> Option<JobConfiguration> {
        match self {
            Self::SaveCronJob(job) => Some((**job).clone()),
            Self::Other {
                id: op_id::SAVE_JOB,
                fields,
            } => fields
                .get_struct(2)
                .cloned()
                .map(JobConfiguration::from_struct),
            _ => None,
        }
    }

    /// Reads the union. Returns `None` if it has no member, or one that is not a struct.
    pub fn from_union(union: Struct) -> Option<Self> {
        let (id, value) = union.fields.into_iter().next()?;
        let Value::Struct(mut fields) = value else {
            return None;
        };
        Some(Self::extract_typed(id, &mut fields).unwrap_or(Self::Other { id, fields }))
    }

    /// Moves the declared fields out of the struct. If one of them has another type, all fields stay unchanged.
    fn extract_typed(id: i16, fields: &mut Struct) -> Option<Self> {
        fn field<T: Thrift>(fields: &mut Struct, id: i16) -> Option<T> {
            let (_, slot) = fields
                .fields
                .iter_mut()
                .rfind(|(field_id, _)| *field_id == id)?;
            let converted = T::from_value(std::mem::replace(slot, Value::Bool(false)));
            converted.map_err(|value| *slot = value).ok()
        }
        Some(match id {
            1 => Self::SaveFrameworkId(field(fields, 1)?),
            // Releases up to 0.7 also stored the manager's name.
            2 if fields.get(1).is_none() => Self::SaveCronJob(Box::new(field(fields, 2)?)),
            5 => Self::RemoveJob(field(fields, 2)?),
            6 => Self::SaveTasks(field::<SetOf<_>>(fields, 1)?.0),
            7 => Self::RemoveTasks(field::<SetOf<_>>(fields, 1)?.0),
            // The name is checked first, so that nothing can fail after the quota was taken.
            8 if fields.str(1).is_some() => Self::SaveQuota {
                quota: Box::new(field(fields, 2)?),
                role: field(fields, 1)?,
            },
            9 => Self::RemoveQuota(field(fields, 1)?),
            10 => Self::SaveHostAttributes(Box::new(field(fields, 1)?)),
            19 => Self::SaveHostMaintenanceRequest(Box::new(field(fields, 1)?)),
            20 => Self::RemoveHostMaintenanceRequest(field(fields, 1)?),
            _ => return None,
        })
    }

    /// Writes the union.
    pub fn to_struct(&self) -> Struct {
        let fields = Struct::new();
        let fields = match self {
            Self::SaveFrameworkId(text)
            | Self::RemoveQuota(text)
            | Self::RemoveHostMaintenanceRequest(text) => fields.with(1, text.as_str()),
            Self::SaveCronJob(job) => fields.with(2, job.to_struct()),
            Self::RemoveJob(key) => fields.with(2, key.to_struct()),
            Self::SaveTasks(tasks) => fields.with(1, Value::Set(to_seq(tasks))),
            Self::RemoveTasks(ids) => fields.with(1, Value::Set(to_seq(ids))),
            Self::SaveQuota { role, quota } => {
                fields.with(1, role.as_str()).with(2, quota.to_struct())
            }
            Self::SaveHostAttributes(host) => fields.with(1, host.to_struct()),
            Self::SaveHostMaintenanceRequest(request) => fields.with(1, request.to_struct()),
            Self::Other { fields, .. } => fields.clone(),
        };
        Struct::new().with(self.id(), fields)
    }
}

impl Transaction {
    pub fn from_ops(ops: &[Op]) -> Self {
        Self {
            ops: ops.iter().map(Op::to_struct).collect(),
            schema_version: SCHEMA_VERSION,
            other: Struct::new(),
        }
    }

    /// Returns the operations in order. `None` stands for an operation that is not a union of a struct.
    pub fn operations(&self) -> impl Iterator<Item = Option<Op>> {
        self.ops.iter().cloned().map(Op::from_union)
    }

    /// As [`Self::operations`], without copying.
    pub fn into_operations(self) -> impl Iterator<Item = Option<Op>> {
        self.ops.into_iter().map(Op::from_union)
    }
}

impl LogEntry {
    /// Decodes one entry without changing it: a frame stays a frame, and a deflated entry stays deflated.
    pub fn decode(bytes: &[u8]) -> Result<Self, LogEntryError> {
        let mut union = tbinary::decode_struct(bytes)?;
        if union.fields.len() != 1 {
            return Err(LogEntryError::UnknownKind(
                union.fields.get(1).map(|(id, _)| *id),
            ));
        }
        match union.fields.pop() {
            Some((1, Value::Struct(fields))) => {
                Ok(Self::Snapshot(Box::new(Snapshot::from_struct(fields))))
            }
            Some((2, Value::Struct(fields))) => {
                Ok(Self::Transaction(Transaction::from_struct(fields)))
            }
            Some((3, Value::Bool(_))) => Ok(Self::Noop),
            Some((4, Value::Struct(fields))) => LogFrame::from_union(fields).map(Self::Frame),
            Some((5, value)) => into_bytes(value)
                .map(Self::Deflated)
                .ok_or(LogEntryError::WrongType("deflated data")),
            Some((6, Value::Struct(fields))) => Ok(Self::Deduplicated(Box::new(
                DeduplicatedSnapshot::from_struct(fields),
            ))),
            Some((1..=6, _)) => Err(LogEntryError::WrongType("member")),
            other => Err(LogEntryError::UnknownKind(other.map(|(id, _)| id))),
        }
    }

    /// Encodes the entry, even if it becomes too long for one position; see [`split_into_frames`].
    pub fn encode(&self) -> Vec<u8> {
        let (id, value) = match self {
            Self::Snapshot(snapshot) => (1, snapshot.to_value()),
            Self::Transaction(transaction) => (2, transaction.to_value()),
            Self::Noop => (3, Value::Bool(true)),
            Self::Frame(frame) => (4, frame.to_union().into()),
            Self::Deflated(data) => (5, Value::Binary(data.clone())),
            Self::Deduplicated(snapshot) => (6, snapshot.to_value()),
        };
        tbinary::encode_struct(&Struct::new().with(id, value))
    }

    /// Encodes and deflates the entry.
    #[must_use]
    pub fn deflate(&self) -> Self {
        let plain = self.encode();
        let mut data = Vec::new();
        // Reading from memory and writing to memory cannot fail.
        let _ = ZlibEncoder::new(plain.as_slice(), Compression::new(DEFLATE_LEVEL))
            .read_to_end(&mut data);
        Self::Deflated(data)
    }

    /// Encodes a snapshot as releases from 0.12 do: deduplicated, then deflated.
    pub fn from_snapshot(snapshot: &Snapshot) -> Self {
        Self::Deduplicated(Box::new(deduplicate(snapshot))).deflate()
    }

    /// Inflates a deflated entry. Other entries stay unchanged.
    pub fn inflate(self) -> Result<Self, LogEntryError> {
        let Self::Deflated(data) = self else {
            return Ok(self);
        };
        match Self::decode(&inflate(&data)?)? {
            Self::Deflated(_) => Err(LogEntryError::NestedDeflate),
            entry => Ok(entry),
        }
    }

    /// Returns the whole state if this entry contains it in any form, otherwise `None`.
    pub fn into_snapshot(self) -> Result<Option<Snapshot>, LogEntryError> {
        match self.inflate()? {
            Self::Snapshot(snapshot) => Ok(Some(*snapshot)),
            Self::Deduplicated(snapshot) => reduplicate(*snapshot).map(Some),
            _ => Ok(None),
        }
    }
}

impl LogFrame {
    fn from_union(union: Struct) -> Result<Self, LogEntryError> {
        let (id, fields) = match union.fields.into_iter().next() {
            Some((id, Value::Struct(fields))) => (id, fields),
            other => return Err(LogEntryError::UnknownKind(other.map(|(id, _)| id))),
        };
        // Both kinds of frames have their bytes in field 2.
        let data = fields
            .get(2)
            .cloned()
            .and_then(into_bytes)
            .ok_or(LogEntryError::WrongType("frame data"));
        match id {
            1 => Ok(Self::Header {
                chunk_count: fields
                    .get(1)
                    .and_then(Value::as_i32)
                    .ok_or(LogEntryError::WrongType("chunk count"))?,
                checksum: data?,
            }),
            2 => Ok(Self::Chunk(data?)),
            other => Err(LogEntryError::UnknownKind(Some(other))),
        }
    }

    fn to_union(&self) -> Struct {
        let (id, fields, bytes) = match self {
            Self::Header {
                chunk_count,
                checksum,
            } => (1, Struct::new().with(1, *chunk_count), checksum),
            Self::Chunk(data) => (2, Struct::new(), data),
        };
        Struct::new().with(id, fields.with(2, Value::Binary(bytes.clone())))
    }
}

fn into_bytes(value: Value) -> Option<Vec<u8>> {
    match value {
        Value::Str(text) => Some(text.into_bytes()),
        Value::Binary(bytes) => Some(bytes),
        _ => None,
    }
}

pub(crate) fn inflate(data: &[u8]) -> Result<Vec<u8>, LogEntryError> {
    let mut plain = Vec::new();
    let mut limited = ZlibDecoder::new(data).take(INFLATED_BYTES_MAX + 1);
    limited
        .read_to_end(&mut plain)
        .map_err(|error| LogEntryError::Inflate(error.to_string()))?;
    if plain.len() as u64 > INFLATED_BYTES_MAX {
        Err(LogEntryError::InflatedTooLarge)
    } else {
        Ok(plain)
    }
}

/// Moves the configurations out of the tasks. Each is stored once, in the order of first use.
pub fn deduplicate(snapshot: &Snapshot) -> DeduplicatedSnapshot {
    let mut configs: Vec<TaskConfig> = Vec::new();
    let mut config_ids = std::collections::BTreeMap::new();
    let mut partial_tasks = Vec::new();
    for task in snapshot.tasks.iter().flat_map(|tasks| tasks.iter()) {
        let mut partial = task.clone();
        let config = partial.assigned_task.task.take().unwrap_or_default();
        let key = tbinary::encode_struct(&config.to_struct().canonical());
        let id = *config_ids.entry(key).or_insert_with(|| {
            configs.push(config);
            configs.len() - 1
        });
        partial_tasks.push(DeduplicatedScheduledTask {
            partial_task: Some(partial),
            task_config_id: i32::try_from(id).unwrap_or(i32::MAX),
            other: Struct::new(),
        });
    }
    let partial_snapshot = Snapshot {
        tasks: None,
        ..snapshot.clone()
    };
    DeduplicatedSnapshot {
        partial_snapshot: Some(partial_snapshot),
        partial_tasks: Some(partial_tasks),
        task_configs: Some(configs),
        other: Struct::new(),
    }
}

/// Moves the configurations back into the tasks.
pub fn reduplicate(dedup: DeduplicatedSnapshot) -> Result<Snapshot, LogEntryError> {
    let configs = dedup.task_configs.unwrap_or_default();
    let mut snapshot = dedup.partial_snapshot.unwrap_or_default();
    let mut tasks = SetOf::default();
    for entry in dedup.partial_tasks.unwrap_or_default() {
        let config = usize::try_from(entry.task_config_id)
            .ok()
            .and_then(|id| configs.get(id));
        let config = config.ok_or(LogEntryError::NoSuchConfig(entry.task_config_id))?;
        let mut task = entry.partial_task.unwrap_or_default();
        task.assigned_task.task = Some(config.clone());
        tasks.push(task);
    }
    snapshot.tasks = Some(tasks);
    Ok(snapshot)
}

/// Splits an encoded entry that is longer than `entry_bytes_max` into a header and chunks, one for each position. A
/// shorter one stays as it is.
pub fn split_into_frames(entry: &[u8], entry_bytes_max: usize) -> Vec<Vec<u8>> {
    let chunk_bytes = entry_bytes_max.max(1);
    if entry.len() <= chunk_bytes {
        return vec![entry.to_vec()];
    }
    let chunks = entry.chunks(chunk_bytes);
    let header = LogFrame::Header {
        chunk_count: i32::try_from(chunks.len()).unwrap_or(i32::MAX),
        checksum: Md5::digest(entry).to_vec(),
    };
    std::iter::once(header)
        .chain(chunks.map(|data| LogFrame::Chunk(data.to_vec())))
        .map(|frame| LogEntry::Frame(frame).encode())
        .collect()
}

/// Turns a backup into an entry without decoding it. Every release reads this form.
pub fn entry_of_backup(mut backup: Vec<u8>) -> Vec<u8> {
    backup.reserve_exact(4);
    backup.splice(..0, [0x0c, 0, 1]);
    backup.push(0);
    backup
}

/// Frames that were ignored. A scheduler ignores them, too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SkippedFrames {
    /// A set that another entry, a new header or the end of the log cut short. If it held the only snapshot, a
    /// scheduler starts empty without any error.
    Aborted {
        /// Chunks announced.
        required: i32,
        /// Chunks found.
        found: i32,
    },
    /// A chunk with no header before it.
    ChunkWithoutHeader,
}

/// The result of one more payload.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Reassembled {
    /// A whole entry, from this payload alone or with the ones before it; still deflated, if it was.
    pub entry: Option<LogEntry>,
    /// The ignored frames.
    pub skipped: Option<SkippedFrames>,
}

/// Joins frames. Push only the payloads of APPEND actions: Mesos's own NOP and TRUNCATE do not interrupt a set.
#[derive(Debug, Default)]
pub struct Reassembler {
    open: Option<OpenFrames>,
}

#[derive(Debug)]
struct OpenFrames {
    required: i32,
    found: i32,
    checksum: Vec<u8>,
    data: Vec<u8>,
}

impl Reassembler {
    /// Creates a reassembler without open frames.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds the next payload. After an error the open frames are lost, and the next payload begins a new set.
    pub fn push(&mut self, payload: &[u8]) -> Result<Reassembled, LogEntryError> {
        match LogEntry::decode(payload).inspect_err(|_| self.open = None)? {
            LogEntry::Frame(LogFrame::Chunk(data)) => self.push_chunk(&data),
            LogEntry::Frame(LogFrame::Header {
                chunk_count,
                checksum,
            }) => {
                let skipped = self.finish();
                self.open = Some(OpenFrames {
                    required: chunk_count,
                    found: 0,
                    checksum,
                    data: Vec::new(),
                });
                Ok(Reassembled {
                    entry: None,
                    skipped,
                })
            }
            entry => Ok(Reassembled {
                entry: Some(entry),
                skipped: self.finish(),
            }),
        }
    }

    /// Ends the log. An open frame set is then incomplete.
    pub fn finish(&mut self) -> Option<SkippedFrames> {
        let open = self.open.take()?;
        Some(SkippedFrames::Aborted {
            required: open.required,
            found: open.found,
        })
    }

    fn push_chunk(&mut self, data: &[u8]) -> Result<Reassembled, LogEntryError> {
        let Some(mut open) = self.open.take() else {
            return Ok(Reassembled {
                entry: None,
                skipped: Some(SkippedFrames::ChunkWithoutHeader),
            });
        };
        if open.data.len().saturating_add(data.len()) > FRAMED_BYTES_MAX {
            return Err(LogEntryError::FramedTooLarge);
        }
        open.data.extend_from_slice(data);
        open.found = open.found.saturating_add(1);
        if open.found < open.required {
            self.open = Some(open);
            return Ok(Reassembled::default());
        }
        if Md5::digest(&open.data).as_slice() != open.checksum.as_slice() {
            return Err(LogEntryError::Checksum);
        }
        Ok(Reassembled {
            entry: Some(LogEntry::decode(&open.data)?),
            skipped: None,
        })
    }
}

/// The kind of a payload, from its first bytes. The rest may still be damaged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EntryClass {
    /// The entry that every leader writes before it reads the log.
    Noop,
    /// Changes.
    Transaction {
        /// Operations announced.
        ops: i32,
    },
    /// The whole state.
    Snapshot {
        /// When it was taken, in milliseconds since the epoch.
        timestamp_ms: i64,
    },
    /// zlib data.
    Deflated {
        /// Its bytes.
        len: i32,
    },
    /// The whole state, with shared configurations.
    Deduplicated,
    /// Start of a frame set.
    FrameHeader {
        /// Chunks announced.
        chunks: i32,
    },
    /// Part of a frame set.
    FrameChunk {
        /// Its bytes.
        len: i32,
    },
    /// None of these.
    Unknown,
}

/// Recognises the kind from the first bytes only.
pub fn classify(payload: &[u8]) -> EntryClass {
    if payload == [0x02, 0, 3, 1, 0] {
        EntryClass::Noop
    } else if let Some(ops) = number_after(payload, &[0x0c, 0, 2, 0x0f, 0, 1, 0x0c]) {
        EntryClass::Transaction { ops }
    } else if let Some(rest) = payload.strip_prefix(&[0x0c, 0, 1, 0x0a, 0, 1]) {
        rest.first_chunk::<8>()
            .map_or(EntryClass::Unknown, |word| EntryClass::Snapshot {
                timestamp_ms: i64::from_be_bytes(*word),
            })
    } else if let Some(len) = number_after(payload, &[0x0b, 0, 5]) {
        EntryClass::Deflated { len }
    } else if payload.starts_with(&[0x0c, 0, 6]) {
        EntryClass::Deduplicated
    } else if let Some(chunks) = number_after(payload, &[0x0c, 0, 4, 0x0c, 0, 1, 8, 0, 1]) {
        EntryClass::FrameHeader { chunks }
    } else if let Some(len) = number_after(payload, &[0x0c, 0, 4, 0x0c, 0, 2, 0x0b, 0, 2]) {
        EntryClass::FrameChunk { len }
    } else {
        EntryClass::Unknown
    }
}

fn number_after(payload: &[u8], prefix: &[u8]) -> Option<i32> {
    let number = payload.strip_prefix(prefix)?.first_chunk::<4>()?;
    Some(i32::from_be_bytes(*number))
}
