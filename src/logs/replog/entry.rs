//! Decodes one Aurora entry from a stream, without holding a whole snapshot in memory.
//!
//! Entries are uncompressed while they are read, so neither a large cluster nor malicious data needs much
//! memory. The result distinguishes entries that a scheduler rejects from entries that exceed our limits.

use std::io::{self, BufRead as _, Read};

use flate2::read::ZlibDecoder;

use super::leveldb::Recall;
use super::loader::ActionAt;
use super::scheduler_state::State;
use aurora::log_entry::{Frame, INFLATED_BYTES_MAX, LogEntry, LogEntryError, Transaction};
use aurora::snapshot::{WalkError, WalkedEntry, walk_entry_from};

/// Maximum size of an entry that is decoded as a whole: a transaction. Aurora splits entries of more than 512
/// KB.
const WHOLE_BYTES_MAX: u64 = 64 << 20;

/// The contents of an entry.
pub(super) enum Decoded {
    Noop,
    Transaction(Transaction),
    Snapshot(Box<Snapshot>),
}

/// A snapshot entry, and the scheduler state that it contains.
pub(super) struct Snapshot {
    pub entry: WalkedEntry,

    pub state: State,
}

/// Why an entry is not used.
pub(super) enum Refusal {
    /// A scheduler rejects it too.
    Entry(LogEntryError),
    /// It exceeds our limits.
    Limit(String),
}

impl From<LogEntryError> for Refusal {
    fn from(error: LogEntryError) -> Self {
        Self::Entry(error)
    }
}

/// An entry, and whether it was deflated.
pub(super) struct ReadEntry {
    pub entry: Result<Decoded, Refusal>,
    pub deflated: bool,
}

/// The first bytes of a deflated entry, before its length.
const DEFLATED: [u8; 3] = [0x0b, 0, 5];
/// The first bytes of a snapshot and of a deduplicated snapshot.
const STATES: [[u8; 3]; 2] = [[0x0c, 0, 1], [0x0c, 0, 6]];

/// Decodes one entry from a stream.
pub(super) fn decode(reader: &mut dyn Read) -> ReadEntry {
    let mut head = [0; 3];
    let head = fill(reader, &mut head);
    let is_deflated = head == DEFLATED;
    ReadEntry {
        entry: if is_deflated {
            deflated(reader)
        } else {
            plain(head, reader, false)
        },
        deflated: is_deflated,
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

fn deflated(reader: &mut dyn Read) -> Result<Decoded, Refusal> {
    let mut len = [0; 4];
    if fill(reader, &mut len).len() < 4 {
        return Err(incomplete());
    }
    let len = u64::try_from(i32::from_be_bytes(len))
        .map_err(|_| LogEntryError::WrongType("compressed data"))?;
    let mut data = (&mut *reader).take(len);
    let mut inflating = Limited {
        read: ZlibDecoder::new(&mut data),
        left: INFLATED_BYTES_MAX,
        over: false,
    };
    let decoded = plain(fill(&mut inflating, &mut [0; 3]), &mut inflating, true);
    if inflating.over {
        return Err(Refusal::Limit(LogEntryError::InflatedTooLarge.to_string()));
    }
    let decoded = decoded?;
    // All of the data and the closing byte must be there, because a scheduler decodes the outer entry first.
    io::copy(&mut data, &mut io::sink()).map_err(|_| incomplete())?;
    if data.limit() > 0 || fill(reader, &mut [0xff]) != [0] {
        return Err(incomplete());
    }
    Ok(decoded)
}

fn incomplete() -> Refusal {
    LogEntryError::Inflate("the entry is incomplete".to_owned()).into()
}

fn plain(head: &[u8], reader: &mut dyn Read, inflated: bool) -> Result<Decoded, Refusal> {
    let mut stream = head.chain(reader);
    if STATES.iter().any(|state| state == head) {
        return state(&mut stream);
    }
    let mut bytes = Vec::new();

    stream
        .take(WHOLE_BYTES_MAX + 1)
        .read_to_end(&mut bytes)
        .map_err(|error| LogEntryError::Inflate(error.to_string()))?;
    if bytes.len() as u64 > WHOLE_BYTES_MAX {
        return Err(Refusal::Limit(format!(
            "an entry that is not a snapshot has more than {WHOLE_BYTES_MAX} bytes"
        )));
    }
    match LogEntry::decode(&bytes)? {
        LogEntry::Noop => Ok(Decoded::Noop),
        LogEntry::Transaction(transaction) => Ok(Decoded::Transaction(transaction)),
        LogEntry::Deflated(_) if inflated => Err(LogEntryError::NestedDeflate.into()),
        LogEntry::Frame(_) => Err(LogEntryError::WrongType("frame").into()),
        // The others begin with bytes that were checked above.
        _ => Err(LogEntryError::WrongType("member").into()),
    }
}

fn state(reader: &mut dyn Read) -> Result<Decoded, Refusal> {
    let mut state = State::default();
    let entry = walk_entry_from(reader, &mut state);
    match &entry.walked.error {
        None => {}
        Some(WalkError::Bytes(error)) => return Err(LogEntryError::Encoding(error.clone()).into()),
        Some(WalkError::Read { message, .. }) => {
            return Err(LogEntryError::Inflate(message.clone()).into());
        }
        Some(limit) => return Err(Refusal::Limit(limit.to_string())),
    }
    if let Some(id) = entry.missing_config() {
        return Err(LogEntryError::NoSuchConfig(id).into());
    }
    // Releases 0.13 to 0.18 store part of the state as SQL statements, which only a scheduler can run.
    state.partial |= entry.walked.db_statements > 0;
    state.framework_id = entry
        .walked
        .metadata
        .as_ref()
        .and_then(|metadata| metadata.framework_id.clone());
    Ok(Decoded::Snapshot(Box::new(Snapshot { entry, state })))
}

/// Stops after a number of bytes, and remembers that it did.
struct Limited<R> {
    read: R,
    left: u64,
    over: bool,
}

impl<R: Read> Read for Limited<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let space = usize::try_from(self.left)
            .unwrap_or(usize::MAX)
            .min(buffer.len());
        if space == 0 && !buffer.is_empty() {
            self.over = self.over || self.read.read(&mut [0])? > 0;
            return Ok(0);
        }
        let count = self
            .read
            .read(buffer.get_mut(..space).unwrap_or_default())?;
        self.left -= count as u64;
        Ok(count)
    }
}

/// The data of a frame's chunks, one chunk at a time.
pub(super) struct Chunks<'a, 's> {
    payloads: &'a mut Recall<'s>,
    rest: std::slice::Iter<'a, ActionAt>,
    data: io::Cursor<Vec<u8>>,
    /// A chunk could not be read again.
    pub unread: bool,
}

impl<'a, 's> Chunks<'a, 's> {
    pub fn new(payloads: &'a mut Recall<'s>, chunks: &'a [ActionAt]) -> Self {
        Self {
            payloads,
            rest: chunks.iter(),
            data: io::Cursor::default(),
            unread: false,
        }
    }
}

impl Read for Chunks<'_, '_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.data.fill_buf()?.is_empty() {
            let Some(stored) = self.rest.next() else {
                return Ok(0);
            };
            let Some(Ok(LogEntry::Frame(Frame::Chunk(data)))) = stored
                .payload(self.payloads)
                .as_deref()
                .map(LogEntry::decode)
            else {
                self.unread = true;
                return Ok(0);
            };
            self.data = io::Cursor::new(data);
        }
        self.data.read(buffer)
    }
}
