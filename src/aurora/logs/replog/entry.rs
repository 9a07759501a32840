//! Decodes one Aurora entry from a stream, without holding a whole snapshot in memory.
//!
//! Entries are uncompressed while they are read, so neither a large cluster nor malicious data needs much
//! memory. The result distinguishes entries that a scheduler rejects from entries that exceed our limits.

use std::io::{self, BufRead as _, Read};

use flate2::read::ZlibDecoder;

use super::leveldb::ValueReader;
use super::loader::StoredAction;
use super::scheduler_state::ReplayedState;
use aurora::log_entry::{INFLATED_BYTES_MAX, LogEntry, LogEntryError, LogFrame, Transaction};
use aurora::snapshot::{SnapshotEntryInfo, StoreName, WalkError, walk_entry_from};

/// Maximum size of an entry that is decoded as a whole: a transaction. Aurora splits entries of more than 512
/// KB.
const BUFFERED_BYTES_MAX: u64 = 64 << 20;

/// The contents of an entry.
pub(super) enum EntryBody {
    Noop,
    Transaction(Transaction),
    Snapshot(Box<DecodedSnapshot>),
}

/// A snapshot entry, and the scheduler state that it contains.
pub(super) struct DecodedSnapshot {
    pub entry: SnapshotEntryInfo,

    pub state: ReplayedState,
}

/// Why an entry is not used.
pub(super) enum EntryError {
    /// A scheduler rejects it too.
    Invalid(LogEntryError),
    /// It exceeds our limits.
    Limit(String),
}

impl From<LogEntryError> for EntryError {
    fn from(error: LogEntryError) -> Self {
        Self::Invalid(error)
    }
}

/// An entry, and whether it was deflated.
pub(super) struct DecodeResult {
    pub entry: Result<EntryBody, EntryError>,
    pub is_deflated: bool,
}

/// The first bytes of a deflated entry, before its length.
const DEFLATED_PREFIX: [u8; 3] = [0x0b, 0, 5];
/// The first bytes of a snapshot and of a deduplicated snapshot.
const SNAPSHOT_PREFIXES: [[u8; 3]; 2] = [[0x0c, 0, 1], [0x0c, 0, 6]];

/// Decodes one entry from a stream.
pub(super) fn decode(reader: &mut dyn Read) -> DecodeResult {
    let mut head = [0; 3];
    let head = fill(reader, &mut head);
    let is_deflated = head == DEFLATED_PREFIX;
    DecodeResult {
        entry: if is_deflated {
            decode_deflated(reader)
        } else {
            decode_plain(head, reader, false)
        },
        is_deflated,
    }
}

/// Fills the buffer as far as possible, and returns the filled part.
fn fill<'b>(reader: &mut dyn Read, buffer: &'b mut [u8]) -> &'b [u8] {
    let mut filled = 0;
    while let Some(rest) = buffer.get_mut(filled..).filter(|rest| !rest.is_empty()) {
        match reader.read(rest) {
            Ok(0) | Err(_) => break,
            Ok(count) => filled += count,
        }
    }
    buffer.split_at(filled).0
}

fn decode_deflated(reader: &mut dyn Read) -> Result<EntryBody, EntryError> {
    let mut len = [0; 4];
    if fill(reader, &mut len).len() < 4 {
        return Err(incomplete_error());
    }
    let len = u64::try_from(i32::from_be_bytes(len))
        .map_err(|_| LogEntryError::WrongType("compressed data"))?;
    let mut data = (&mut *reader).take(len);
    let mut inflating = LimitedReader {
        inner: ZlibDecoder::new(&mut data),
        remaining: INFLATED_BYTES_MAX,
        is_exceeded: false,
    };
    let decoded = decode_plain(fill(&mut inflating, &mut [0; 3]), &mut inflating, true);
    if inflating.is_exceeded {
        return Err(EntryError::Limit(
            LogEntryError::InflatedTooLarge.to_string(),
        ));
    }
    let decoded = decoded?;
    // All of the data and the closing byte must be there, because a scheduler decodes the outer entry first.
    io::copy(&mut data, &mut io::sink()).map_err(|_| incomplete_error())?;
    if data.limit() > 0 || fill(reader, &mut [0xff]) != [0] {
        return Err(incomplete_error());
    }
    Ok(decoded)
}

fn incomplete_error() -> EntryError {
    LogEntryError::Inflate("the entry is incomplete".to_owned()).into()
}

fn decode_plain(
    head: &[u8],
    reader: &mut dyn Read,
    inflated: bool,
) -> Result<EntryBody, EntryError> {
    let mut stream = head.chain(reader);
    if SNAPSHOT_PREFIXES.iter().any(|state| state == head) {
        return decode_snapshot(&mut stream);
    }
    let mut bytes = Vec::new();

    stream
        .take(BUFFERED_BYTES_MAX + 1)
        .read_to_end(&mut bytes)
        .map_err(|error| LogEntryError::Inflate(error.to_string()))?;
    if bytes.len() as u64 > BUFFERED_BYTES_MAX {
        return Err(EntryError::Limit(format!(
            "an entry that is not a snapshot has more than {BUFFERED_BYTES_MAX} bytes"
        )));
    }
    match LogEntry::decode(&bytes)? {
        LogEntry::Noop => Ok(EntryBody::Noop),
        LogEntry::Transaction(transaction) => Ok(EntryBody::Transaction(transaction)),
        LogEntry::Deflated(_) if inflated => Err(LogEntryError::NestedDeflate.into()),
        LogEntry::Frame(_) => Err(LogEntryError::WrongType("frame").into()),
        // The others begin with bytes that were checked above.
        _ => Err(LogEntryError::WrongType("member").into()),
    }
}

fn decode_snapshot(reader: &mut dyn Read) -> Result<EntryBody, EntryError> {
    let mut state = ReplayedState::default();
    let entry = walk_entry_from(reader, &mut state);
    match &entry.info.error {
        None => {}
        Some(WalkError::Bytes(error)) => return Err(LogEntryError::Encoding(error.clone()).into()),
        Some(WalkError::Read { message, .. }) => {
            return Err(LogEntryError::Inflate(message.clone()).into());
        }
        Some(limit) => return Err(EntryError::Limit(limit.to_string())),
    }
    if let Some(id) = entry.missing_config() {
        return Err(LogEntryError::NoSuchConfig(id).into());
    }
    state.framework_id = entry
        .info
        .metadata
        .as_ref()
        .and_then(|metadata| metadata.framework_id.clone());
    state.unknown = entry.info.unknown_stores();
    // If the framework's id is only in the statements, nobody can say whose tasks these are.
    if entry.info.db_statements > 0 && state.framework_id.is_none() {
        state.unknown.add(StoreName::Tasks);
    }
    Ok(EntryBody::Snapshot(Box::new(DecodedSnapshot {
        entry,
        state,
    })))
}

/// Stops after a number of bytes, and remembers that it did.
struct LimitedReader<R> {
    inner: R,
    remaining: u64,
    is_exceeded: bool,
}

impl<R: Read> Read for LimitedReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let space = usize::try_from(self.remaining)
            .unwrap_or(usize::MAX)
            .min(buffer.len());
        if space == 0 && !buffer.is_empty() {
            self.is_exceeded = self.is_exceeded || self.inner.read(&mut [0])? > 0;
            return Ok(0);
        }
        let count = self
            .inner
            .read(buffer.get_mut(..space).unwrap_or_default())?;
        self.remaining -= count as u64;
        Ok(count)
    }
}

/// The data of a frame's chunks, one chunk at a time.
pub(super) struct ChunkReader<'a, 's> {
    value_reader: &'a mut ValueReader<'s>,
    rest: std::slice::Iter<'a, StoredAction>,
    data: io::Cursor<Vec<u8>>,
    /// A chunk could not be read again.
    pub has_failed: bool,
}

impl<'a, 's> ChunkReader<'a, 's> {
    pub fn new(payloads: &'a mut ValueReader<'s>, chunks: &'a [StoredAction]) -> Self {
        Self {
            value_reader: payloads,
            rest: chunks.iter(),
            data: io::Cursor::default(),
            has_failed: false,
        }
    }
}

impl Read for ChunkReader<'_, '_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.data.fill_buf()?.is_empty() {
            let Some(stored) = self.rest.next() else {
                return Ok(0);
            };
            let Some(Ok(LogEntry::Frame(LogFrame::Chunk(data)))) = stored
                .payload(self.value_reader)
                .as_deref()
                .map(LogEntry::decode)
            else {
                self.has_failed = true;
                return Ok(0);
            };
            self.data = io::Cursor::new(data);
        }
        self.data.read(buffer)
    }
}
