//! Reads records of LevelDB's log format (write-ahead logs and manifests), and write batches.
//!
//! This follows the library's recovery, including its silent losses: after a wrong checksum it ignores the rest
//! of the 32 KiB block, and a record at the end of the file may be incomplete. The places of ignored records
//! are returned, and readable records in them are marked as hidden. One block and one record are in memory at a
//! time.

use std::ops::Range;

use super::bytes::Cursor;
use super::table::crc_masked;
use super::window::Window;
use crate::replog::positions::{Span, spans_of};
use crate::replog::record;
use text::directory::{Source, SourceError};

/// The block size of the log format.
pub(super) const BLOCK: usize = 32 * 1024;
/// The size of a record's header: checksum, length and type.
pub(super) const HEADER: usize = 7;
/// Bytes read ahead.
const AHEAD: usize = 8 * BLOCK;
/// Maximum number of bytes of one log. LevelDB turns a write-ahead log into a table at 4 MB, and a manifest has
/// about a hundred bytes per table. Holes do not count.
pub(crate) const LOG_BYTES_MAX: u64 = 1 << 30;
/// Maximum size of one record: a batch with one Aurora value.
const RECORD_BYTES_MAX: usize = 64 << 20;
/// The types of physical records: a whole record, or its first, a middle or its last part.
pub(super) const FULL: u8 = 1;
pub(super) const FIRST: u8 = 2;
pub(super) const MIDDLE: u8 = 3;
pub(super) const LAST: u8 = 4;
/// The highest sequence number that the library can store.
pub(super) const SEQUENCE_MAX: u64 = (1 << 56) - 1;
/// Maximum number of dropped ranges that are kept per file.
const DROPS_MAX: usize = 1_000;
/// Maximum number of readable records in ignored places that wait to be returned.
const HIDDEN_MAX: usize = 10_000;

/// Bytes that the library ignores.
pub(crate) struct Drop {
    pub offset: u64,
    pub bytes: u64,
    pub reason: String,
    /// The file ends inside a record, which the library does not report.
    pub torn: bool,
    /// Positions of records that begin there, if they can be recognized.
    pub positions: Vec<Span>,
}

/// A record, and where it starts.
pub(crate) struct LogRecord {
    pub offset: u64,
    pub bytes: Vec<u8>,
    /// The library ignores it, together with its neighbours.
    pub hidden: bool,
}

/// One step of reading; ranges refer to the current block.
enum Step {
    /// A physical record with a correct checksum: its type and its data.
    Fragment(u8, Range<usize>),
    Bad,
    Eof,
}

/// Reads records of one file.
pub(crate) struct LogReader<'s> {
    window: Window<'s>,
    /// The start of the next block.
    next_block: u64,
    /// Bytes read so far.
    read: u64,
    /// The current block, its unread part, and the file offset of that part.
    block: Vec<u8>,
    rest: usize,
    at: u64,
    eof: bool,
    /// LevelDB before 1.6 reports an incomplete record at the end of the file.
    strict_eof: bool,
    hidden: Vec<LogRecord>,
    pub drops: Vec<Drop>,
    /// Offset and length of zeros in place of records, which the library skips silently.
    pub zeros: Vec<(u64, u64)>,
    /// The same, up to the end of the file.
    pub zeros_at_end: Option<(u64, u64)>,
    zeros_from: Option<u64>,
    /// Why not everything was read.
    pub failed: Option<SourceError>,
}

impl<'s> LogReader<'s> {
    pub fn new(source: &'s dyn Source, name: &str, strict_eof: bool) -> Self {
        Self::over(Window::new(source, name, AHEAD), strict_eof)
    }

    fn over(window: Window<'s>, strict_eof: bool) -> Self {
        Self {
            window,
            next_block: 0,
            read: 0,
            block: Vec::new(),
            rest: 0,
            at: 0,
            eof: false,
            strict_eof,
            hidden: Vec::new(),
            drops: Vec::new(),
            zeros: Vec::new(),
            zeros_at_end: None,
            zeros_from: None,
            failed: None,
        }
    }

    /// Returns the record at a known offset, and the window.
    pub fn record_at(window: Window<'s>, offset: u64) -> (Option<LogRecord>, Window<'s>) {
        let mut reader = Self::over(window, false);
        reader.next_block = offset - offset % BLOCK as u64;
        reader.fill();
        reader.rest = ((offset % BLOCK as u64) as usize).min(reader.block.len());
        reader.at = offset;
        let record = reader
            .next_record()
            .filter(|record| record.offset == offset);
        (record, reader.window)
    }

    pub fn next_record(&mut self) -> Option<LogRecord> {
        if let Some(hidden) = self.hidden.pop() {
            return Some(hidden);
        }
        // The fragments of an incomplete record, joined.
        let mut incomplete: Option<LogRecord> = None;
        loop {
            let (offset, step) = self.physical();
            match step {
                Step::Fragment(kind @ (FULL | FIRST), range) => {
                    // Old writers sometimes write an empty first fragment, which is no loss.
                    if let Some(partial) = incomplete.take()
                        && !partial.bytes.is_empty()
                    {
                        self.report_partial(
                            &partial,
                            &format!("partial record without end({kind})"),
                        );
                    }
                    incomplete = Some(LogRecord {
                        offset,
                        bytes: self.bytes(range).to_vec(),
                        hidden: false,
                    });
                    if kind == FULL {
                        return incomplete;
                    }
                }
                Step::Fragment(kind @ (MIDDLE | LAST), range) => match &mut incomplete {
                    Some(partial) => {
                        partial.bytes.extend_from_slice(self.bytes(range));
                        if kind == LAST {
                            return incomplete;
                        }
                    }
                    None => {
                        let place = if kind == MIDDLE { 1 } else { 2 };
                        let reason = format!("missing start of fragmented record({place})");
                        self.report(offset, range.len(), &reason, &[]);
                    }
                },
                Step::Fragment(kind, range) => {
                    let (offset, data) =
                        incomplete.take().map_or((offset, Vec::new()), |partial| {
                            (partial.offset, partial.bytes)
                        });
                    // The library reads it as a signed byte, and prints it as a long unsigned number.
                    let kind = i32::from(kind.cast_signed()).cast_unsigned();
                    let reason = format!("unknown record type {kind}");
                    self.report(offset, range.len() + data.len(), &reason, &data);
                }
                Step::Bad => {
                    if let Some(partial) = incomplete.take() {
                        self.report_partial(&partial, "error in middle of record");
                    }
                    if let Some(hidden) = self.hidden.pop() {
                        return Some(hidden);
                    }
                }
                Step::Eof => {
                    if let Some(LogRecord { offset, bytes, .. }) = incomplete {
                        self.torn(offset, bytes.len(), "partial record without end(3)", &bytes);
                    }
                    return None;
                }
            }
            if let Some(partial) = &incomplete
                && partial.bytes.len() > RECORD_BYTES_MAX
            {
                self.failed = Some(SourceError::TooLarge {
                    len: partial.bytes.len() as u64,
                    limit: RECORD_BYTES_MAX as u64,
                });
                return None;
            }
        }
    }

    fn report_partial(&mut self, record: &LogRecord, reason: &str) {
        self.report(record.offset, record.bytes.len(), reason, &record.bytes);
    }

    fn bytes(&self, range: Range<usize>) -> &[u8] {
        self.block.get(range).unwrap_or_default()
    }

    /// Reads the next block of the file.
    fn fill(&mut self) {
        self.at = self.next_block;
        self.rest = 0;
        self.block.clear();
        if self.read >= LOG_BYTES_MAX {
            self.failed = Some(SourceError::TooLarge {
                len: self.read,
                limit: LOG_BYTES_MAX,
            });
        } else {
            match self.window.get(self.next_block, BLOCK) {
                Ok(bytes) => self.block.extend_from_slice(bytes),
                Err(error) => self.failed = Some(error),
            }
        }
        self.eof = self.block.len() < BLOCK;
        self.next_block += self.block.len() as u64;
        self.read += self.block.len() as u64;
    }

    fn physical(&mut self) -> (u64, Step) {
        while self.block.len() - self.rest < HEADER {
            if self.eof {
                let left = self.block.len() - self.rest;
                if let Some(from) = self.zeros_from.take() {
                    self.zeros_at_end = Some((from, self.next_block.saturating_sub(from)));
                } else if left > 0 {
                    self.torn(self.at, left, "truncated record at end of file", &[]);
                }
                self.rest = self.block.len();
                return (self.at, Step::Eof);
            }
            self.fill();
        }
        let (offset, from) = (self.at, self.rest);
        let remaining = self.block.len() - from;
        let Some(head) = Physical::of(&self.block, from) else {
            return (offset, Step::Eof);
        };
        if head.data.end > self.block.len() {
            self.rest = self.block.len();
            let fragment = self.bytes(head.data.start..self.block.len()).to_vec();
            if !self.eof || self.strict_eof {
                self.report(offset, remaining, "bad record length", &fragment);
                return (offset, Step::Bad);
            }
            self.torn(
                offset,
                remaining,
                "record longer than the file",
                if head.begins() { &fragment } else { &[] },
            );
            return (offset, Step::Eof);
        }
        if head.kind == 0 && head.data.is_empty() {
            // Reserved space that was never written; a hole in the file looks the same.
            self.zeros_from.get_or_insert(offset);
            self.rest = self.block.len();
            if !self.eof {
                let data = self.window.data_from(self.next_block);
                self.next_block = data - data % BLOCK as u64;
            }
            return (offset, Step::Bad);
        }
        if let Some(from) = self.zeros_from.take()
            && self.zeros.len() < DROPS_MAX
        {
            self.zeros.push((from, offset.saturating_sub(from)));
        }
        if !head.sound(&self.block) {
            self.rest = self.block.len();
            let positions = self.salvage(offset, head);
            self.push(offset, remaining, "checksum mismatch", false, positions);
            return (offset, Step::Bad);
        }
        self.rest = head.data.end;
        self.at += (head.data.end - from) as u64;
        let step = match head.kind {
            // The library uses these numbers for the end and for a bad record, and also accepts them from a
            // file.
            5 => Step::Eof,
            6 => Step::Bad,
            kind => Step::Fragment(kind, head.data),
        };
        (offset, step)
    }

    /// Searches the rest of a block after a wrong checksum. Complete records there are returned as hidden, with
    /// the positions of all records that begin there. Lengths are trusted only while valid records follow.
    fn salvage(&mut self, offset: u64, bad: Physical) -> Vec<Span> {
        let base = bad.data.start;
        let mut positions = Vec::new();
        let mut next = Some(bad);
        while let Some(head) = next.take().filter(|head| head.data.end <= self.block.len()) {
            if head.begins() {
                let data = self.bytes(head.data.clone()).to_vec();
                positions.extend(peek(&data));
                if head.kind == FULL && head.sound(&self.block) && self.hidden.len() < HIDDEN_MAX {
                    let at = offset + (head.data.start - base) as u64;
                    self.hidden.push(LogRecord {
                        offset: at,
                        bytes: data,
                        hidden: true,
                    });
                }
            }
            next = Physical::of(&self.block, head.data.end)
                .filter(|head| (FULL..=LAST).contains(&head.kind));
        }
        positions.sort_unstable();
        spans_of(positions)
    }

    /// Notes an incomplete record at the end of the file.
    fn torn(&mut self, offset: u64, bytes: usize, reason: &str, data: &[u8]) {
        self.push(
            offset,
            bytes,
            reason,
            !self.strict_eof,
            spans_of(peek(data)),
        );
    }

    /// Notes bytes that the library reports and ignores.
    fn report(&mut self, offset: u64, bytes: usize, reason: &str, data: &[u8]) {
        self.push(offset, bytes, reason, false, spans_of(peek(data)));
    }

    fn push(&mut self, offset: u64, bytes: usize, reason: &str, torn: bool, positions: Vec<Span>) {
        if self.drops.len() < DROPS_MAX {
            self.drops.push(Drop {
                offset,
                bytes: bytes as u64,
                reason: reason.to_owned(),
                torn,
                positions,
            });
        }
    }
}

/// Header of a physical record, and the place of its data in the block.
struct Physical {
    crc: u32,
    kind: u8,
    data: Range<usize>,
}

impl Physical {
    fn of(block: &[u8], from: usize) -> Option<Self> {
        let mut head = Cursor::new(block.get(from..)?);
        let crc = head.fixed32()?;
        let len = usize::from(head.byte()?) | usize::from(head.byte()?) << 8;
        let kind = head.byte()?;
        let start = from + HEADER;
        Some(Self {
            crc,
            kind,
            data: start..start + len,
        })
    }

    fn begins(&self) -> bool {
        matches!(self.kind, FULL | FIRST)
    }

    fn sound(&self, block: &[u8]) -> bool {
        block
            .get(self.data.clone())
            .is_some_and(|data| self.crc == crc_masked(&[&[self.kind], data]))
    }
}

/// Returns the positions that a batch writes, or the readable beginning of it; ascending.
fn peek(data: &[u8]) -> Vec<u64> {
    let mut cursor = Cursor::new(data.get(BATCH_HEADER..).unwrap_or_default());
    let mut positions = Vec::new();
    while let Some(1) = cursor.byte() {
        let Some(key) = cursor.prefixed() else { break };
        positions.extend(record::key(key).position());
        if cursor.prefixed().is_none() {
            break;
        }
    }
    positions.sort_unstable();
    positions
}

/// One operation of a write batch; `None` as value deletes the key.
pub(crate) struct BatchOp<'a> {
    pub sequence: u64,
    pub key: &'a [u8],
    pub value: Option<&'a [u8]>,
    /// Offset of the value in the record.
    pub at: usize,
}

/// Readable operations of a batch, and the error that ended them.
pub(crate) struct Batch<'a> {
    record: &'a [u8],
    cursor: Cursor<'a>,
    first: u64,
    announced: u32,
    found: u32,
    /// Sequence number after the last operation, according to the header.
    pub last_sequence: u64,
    pub error: Option<&'static str>,
}

/// Sequence (8), count (4).
const BATCH_HEADER: usize = 12;

/// Reads a batch as the library's recovery does: operations before an error count, the rest is lost. `None` if
/// it is too small.
pub(crate) fn batch(record: &[u8]) -> Option<Batch<'_>> {
    let mut cursor = Cursor::new(record);
    let (first, announced) = (cursor.fixed64()?, cursor.fixed32()?);
    // The library treats the count as a signed number.
    let last_sequence = first
        .wrapping_add_signed(i64::from(announced.cast_signed()))
        .wrapping_sub(1);
    Some(Batch {
        record,
        cursor,
        first,
        announced,
        found: 0,
        last_sequence,
        error: None,
    })
}

impl<'a> Iterator for Batch<'a> {
    type Item = BatchOp<'a>;

    fn next(&mut self) -> Option<BatchOp<'a>> {
        if self.error.is_some() {
            return None;
        }
        if self.cursor.is_empty() {
            self.error = (self.found != self.announced).then_some("WriteBatch has wrong count");
            return None;
        }
        // Sequence numbers above 56 bits overlap with the type byte, in the library too.
        let sequence = self.first.wrapping_add(u64::from(self.found)) & SEQUENCE_MAX;
        let (op, problem) = match self.cursor.byte() {
            Some(1) => (
                self.cursor.prefixed().zip(self.cursor.prefixed().map(Some)),
                "bad WriteBatch Put",
            ),
            Some(0) => (
                self.cursor.prefixed().map(|key| (key, None)),
                "bad WriteBatch Delete",
            ),
            _ => (None, "unknown WriteBatch tag"),
        };
        let Some((key, value)) = op else {
            self.error = Some(problem);
            return None;
        };
        self.found = self.found.wrapping_add(1);
        let at = (self.record.len() - self.cursor.rest.len())
            .saturating_sub(value.map_or(0, <[u8]>::len));
        Some(BatchOp {
            sequence,
            key,
            value,
            at,
        })
    }
}
