//! Reads records of LevelDB's log format (write-ahead logs and manifests), and write batches.
//!
//! This follows the library's recovery, including its silent losses: after a wrong checksum it ignores the rest
//! of the 32 KiB block, and a record at the end of the file may be incomplete. The places of ignored records
//! are returned. A salvaging reader goes on at the next valid record instead. One block and one record are in memory
//! at a time.

use std::ops::Range;

use super::bytes::ByteCursor;
use super::table::crc_masked;
use super::window::FileWindow;
use crate::replog::positions::{PositionSpan, spans_of};
use crate::replog::record;
use text::directory::{DirError, DirSource};

/// The block size of the log format.
pub(super) const BLOCK_BYTES: usize = 32 * 1024;
/// The size of a record's header: checksum, length and type.
pub(super) const HEADER_BYTES: usize = 7;
/// Bytes read ahead.
const READ_AHEAD: usize = 8 * BLOCK_BYTES;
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

/// Bytes that the library ignores.
pub(crate) struct DroppedRange {
    pub offset: u64,
    pub bytes: u64,
    pub reason: String,
    /// The file ends inside a record, which the library does not report.
    pub is_torn: bool,
    /// Positions of records that begin there, if they can be recognized.
    pub positions: Vec<PositionSpan>,
}

/// A record, and where it starts.
pub(crate) struct LogRecord {
    pub offset: u64,
    pub bytes: Vec<u8>,
}

/// One step of reading; ranges refer to the current block.
enum ReadStep {
    /// A physical record with a correct checksum: its type and its data.
    Fragment(u8, Range<usize>),
    Bad,
    Eof,
}

/// Reads records of one file.
pub(crate) struct LogReader<'s> {
    window: FileWindow<'s>,
    /// The start of the next block.
    next_block: u64,
    /// Bytes read so far.
    bytes_read: u64,
    /// The current block, its unread part, and the file offset of that part.
    block: Vec<u8>,
    block_offset: usize,
    file_offset: u64,
    eof: bool,
    /// LevelDB before 1.6 reports an incomplete record at the end of the file.
    strict_eof: bool,
    is_salvaging: bool,
    /// The offset of the last damage. Zeros at the end of the file do not count.
    pub last_damage: Option<u64>,
    pub drops: Vec<DroppedRange>,
    /// Offset and length of zeros in place of records, which the library skips silently.
    pub zeros: Vec<(u64, u64)>,
    /// The same, up to the end of the file.
    pub zeros_at_end: Option<(u64, u64)>,
    zeros_from: Option<u64>,
    /// Why not everything was read.
    pub error: Option<DirError>,
}

impl<'s> LogReader<'s> {
    pub fn new(source: &'s dyn DirSource, name: &str, strict_eof: bool) -> Self {
        Self::with_window(FileWindow::new(source, name, READ_AHEAD), strict_eof)
    }

    /// Returns a reader of every complete record with a correct checksum, also of those that the library ignores.
    pub fn salvaging(source: &'s dyn DirSource, name: &str) -> Self {
        Self {
            is_salvaging: true,
            ..Self::new(source, name, false)
        }
    }

    fn with_window(window: FileWindow<'s>, strict_eof: bool) -> Self {
        Self {
            window,
            next_block: 0,
            bytes_read: 0,
            block: Vec::new(),
            block_offset: 0,
            file_offset: 0,
            eof: false,
            strict_eof,
            is_salvaging: false,
            last_damage: None,
            drops: Vec::new(),
            zeros: Vec::new(),
            zeros_at_end: None,
            zeros_from: None,
            error: None,
        }
    }

    /// Returns the record at a known offset, and the window.
    pub fn record_at(window: FileWindow<'s>, offset: u64) -> (Option<LogRecord>, FileWindow<'s>) {
        let mut reader = Self::with_window(window, false);
        reader.next_block = offset - offset % BLOCK_BYTES as u64;
        reader.read_block();
        reader.block_offset = ((offset % BLOCK_BYTES as u64) as usize).min(reader.block.len());
        reader.file_offset = offset;
        let record = reader
            .next_record()
            .filter(|record| record.offset == offset);
        (record, reader.window)
    }

    pub fn next_record(&mut self) -> Option<LogRecord> {
        // The fragments of an incomplete record, joined.
        let mut incomplete: Option<LogRecord> = None;
        loop {
            let (offset, step) = self.read_physical();
            match step {
                ReadStep::Fragment(kind @ (FULL | FIRST), range) => {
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
                    });
                    if kind == FULL {
                        return incomplete;
                    }
                }
                ReadStep::Fragment(kind @ (MIDDLE | LAST), range) => match &mut incomplete {
                    Some(partial) => {
                        partial.bytes.extend_from_slice(self.bytes(range));
                        if kind == LAST {
                            return incomplete;
                        }
                    }
                    None => {
                        let place = if kind == MIDDLE { 1 } else { 2 };
                        let reason = format!("missing start of fragmented record({place})");
                        self.report_drop(offset, range.len(), &reason, &[]);
                    }
                },
                ReadStep::Fragment(kind, range) => {
                    let (offset, data) =
                        incomplete.take().map_or((offset, Vec::new()), |partial| {
                            (partial.offset, partial.bytes)
                        });
                    // The library reads it as a signed byte, and prints it as a long unsigned number.
                    let kind = i32::from(kind.cast_signed()).cast_unsigned();
                    let reason = format!("unknown record type {kind}");
                    self.report_drop(offset, range.len() + data.len(), &reason, &data);
                }
                ReadStep::Bad => {
                    if let Some(partial) = incomplete.take() {
                        self.report_partial(&partial, "error in middle of record");
                    }
                }
                ReadStep::Eof => {
                    if let Some(LogRecord { offset, bytes, .. }) = incomplete {
                        self.report_torn(
                            offset,
                            bytes.len(),
                            "partial record without end(3)",
                            &bytes,
                        );
                    }
                    return None;
                }
            }
            if let Some(partial) = &incomplete
                && partial.bytes.len() > RECORD_BYTES_MAX
            {
                self.error = Some(DirError::TooLarge {
                    len: partial.bytes.len() as u64,
                    limit: RECORD_BYTES_MAX as u64,
                });
                return None;
            }
        }
    }

    fn report_partial(&mut self, record: &LogRecord, reason: &str) {
        self.report_drop(record.offset, record.bytes.len(), reason, &record.bytes);
    }

    fn bytes(&self, range: Range<usize>) -> &[u8] {
        self.block.get(range).unwrap_or_default()
    }

    /// Reads the next block of the file.
    fn read_block(&mut self) {
        self.file_offset = self.next_block;
        self.block_offset = 0;
        self.block.clear();
        if self.bytes_read >= LOG_BYTES_MAX {
            self.error = Some(DirError::TooLarge {
                len: self.bytes_read,
                limit: LOG_BYTES_MAX,
            });
        } else {
            match self.window.get(self.next_block, BLOCK_BYTES) {
                Ok(bytes) => self.block.extend_from_slice(bytes),
                Err(error) => self.error = Some(error),
            }
        }
        self.eof = self.block.len() < BLOCK_BYTES;
        self.next_block += self.block.len() as u64;
        self.bytes_read += self.block.len() as u64;
    }

    fn read_physical(&mut self) -> (u64, ReadStep) {
        while self.block.len() - self.block_offset < HEADER_BYTES {
            if self.eof {
                let left = self.block.len() - self.block_offset;
                if let Some(from) = self.zeros_from.take() {
                    self.zeros_at_end = Some((from, self.next_block.saturating_sub(from)));
                } else if left > 0 {
                    self.report_torn(
                        self.file_offset,
                        left,
                        "truncated record at end of file",
                        &[],
                    );
                }
                self.block_offset = self.block.len();
                return (self.file_offset, ReadStep::Eof);
            }
            self.read_block();
        }
        let (offset, from) = (self.file_offset, self.block_offset);
        let remaining = self.block.len() - from;
        let Some(head) = RecordHeader::parse(&self.block, from) else {
            return (offset, ReadStep::Eof);
        };
        let is_valid = head.has_valid_checksum(&self.block);
        let next = (!is_valid).then(|| self.next_valid_record(from)).flatten();
        if let Some(next) = next.filter(|_| self.is_salvaging) {
            self.last_damage = Some(offset);
            self.block_offset = next;
            self.file_offset += (next - from) as u64;
            return (offset, ReadStep::Bad);
        }
        if head.data.end > self.block.len() {
            self.block_offset = self.block.len();
            let fragment = self.bytes(head.data.start..self.block.len()).to_vec();
            if !self.eof || self.strict_eof {
                self.report_drop(offset, remaining, "bad record length", &fragment);
                return (offset, ReadStep::Bad);
            }
            self.report_torn(
                offset,
                remaining,
                "record longer than the file",
                if head.begins_record() { &fragment } else { &[] },
            );
            return (offset, ReadStep::Eof);
        }
        if head.kind == 0 && head.data.is_empty() {
            // Reserved space that was never written; a hole in the file looks the same.
            self.zeros_from.get_or_insert(offset);
            if let Some(next) = next {
                self.end_zeros(offset + (next - from) as u64);
            }
            self.block_offset = self.block.len();
            if !self.eof {
                let data = self.window.data_from(self.next_block);
                self.next_block = data - data % BLOCK_BYTES as u64;
            }
            return (offset, ReadStep::Bad);
        }
        self.end_zeros(offset);
        if !is_valid {
            self.block_offset = self.block.len();
            let positions = self.positions_from(head);
            self.push_drop(offset, remaining, "checksum mismatch", false, positions);
            return (offset, ReadStep::Bad);
        }
        self.block_offset = head.data.end;
        self.file_offset += (head.data.end - from) as u64;
        let step = match head.kind {
            // The library uses these numbers for the end and for a bad record, and also accepts them from a
            // file.
            5 => ReadStep::Eof,
            6 => ReadStep::Bad,
            kind => ReadStep::Fragment(kind, head.data),
        };
        (offset, step)
    }

    /// Notes that zeros are followed by something else.
    fn end_zeros(&mut self, offset: u64) {
        if let Some(from) = self.zeros_from.take() {
            self.last_damage = self.last_damage.max(Some(from));
            if self.zeros.len() < DROPS_MAX {
                self.zeros.push((from, offset.saturating_sub(from)));
            }
        }
    }

    /// Searches the rest of the block for the beginning of a record with a correct checksum.
    fn next_valid_record(&self, after: usize) -> Option<usize> {
        let kinds = self.block.get(after + HEADER_BYTES..)?;
        memchr::memchr2_iter(FULL, FIRST, kinds)
            .map(|index| after + 1 + index)
            .find(|from| {
                RecordHeader::parse(&self.block, *from).is_some_and(|head| {
                    (head.kind == FULL || head.data.end == BLOCK_BYTES)
                        && head.has_valid_checksum(&self.block)
                })
            })
    }

    /// Returns the positions of all records that begin in the rest of the block. Lengths are trusted only while
    /// plausible records follow.
    fn positions_from(&self, bad: RecordHeader) -> Vec<PositionSpan> {
        let mut positions = Vec::new();
        let mut next = Some(bad);
        while let Some(head) = next.take().filter(|head| head.data.end <= self.block.len()) {
            if head.begins_record() {
                positions.extend(positions_in_batch(self.bytes(head.data.clone())));
            }
            next = RecordHeader::parse(&self.block, head.data.end)
                .filter(|head| (FULL..=LAST).contains(&head.kind));
        }
        positions.sort_unstable();
        spans_of(positions)
    }

    /// Notes an incomplete record at the end of the file.
    fn report_torn(&mut self, offset: u64, bytes: usize, reason: &str, data: &[u8]) {
        self.push_drop(
            offset,
            bytes,
            reason,
            !self.strict_eof,
            spans_of(positions_in_batch(data)),
        );
    }

    /// Notes bytes that the library reports and ignores.
    fn report_drop(&mut self, offset: u64, bytes: usize, reason: &str, data: &[u8]) {
        self.push_drop(
            offset,
            bytes,
            reason,
            false,
            spans_of(positions_in_batch(data)),
        );
    }

    fn push_drop(
        &mut self,
        offset: u64,
        bytes: usize,
        reason: &str,
        torn: bool,
        positions: Vec<PositionSpan>,
    ) {
        self.last_damage = self.last_damage.max(Some(offset));
        if self.drops.len() < DROPS_MAX {
            self.drops.push(DroppedRange {
                offset,
                bytes: bytes as u64,
                reason: reason.to_owned(),
                is_torn: torn,
                positions,
            });
        }
    }
}

/// Header of a physical record, and the place of its data in the block.
struct RecordHeader {
    crc: u32,
    kind: u8,
    data: Range<usize>,
}

impl RecordHeader {
    fn parse(block: &[u8], from: usize) -> Option<Self> {
        let mut head = ByteCursor::new(block.get(from..)?);
        let crc = head.fixed32()?;
        let len = usize::from(head.byte()?) | usize::from(head.byte()?) << 8;
        let kind = head.byte()?;
        let start = from + HEADER_BYTES;
        Some(Self {
            crc,
            kind,
            data: start..start + len,
        })
    }

    fn begins_record(&self) -> bool {
        matches!(self.kind, FULL | FIRST)
    }

    fn has_valid_checksum(&self, block: &[u8]) -> bool {
        block
            .get(self.data.clone())
            .is_some_and(|data| self.crc == crc_masked(&[&[self.kind], data]))
    }
}

/// Returns the positions that a batch writes, or the readable beginning of it; ascending.
fn positions_in_batch(data: &[u8]) -> Vec<u64> {
    let mut cursor = ByteCursor::new(data.get(BATCH_HEADER..).unwrap_or_default());
    let mut positions = Vec::new();
    while let Some(1) = cursor.byte() {
        let Some(key) = cursor.length_prefixed() else {
            break;
        };
        positions.extend(record::parse_key(key).position());
        if cursor.length_prefixed().is_none() {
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
    pub value_offset: usize,
}

/// Readable operations of a batch, and the error that ended them.
pub(crate) struct Batch<'a> {
    record: &'a [u8],
    cursor: ByteCursor<'a>,
    first_sequence: u64,
    expected_count: u32,
    count: u32,
    /// Sequence number after the last operation, according to the header.
    pub last_sequence: u64,
    pub error: Option<&'static str>,
}

/// Sequence (8), count (4).
const BATCH_HEADER: usize = 12;

/// Reads a batch as the library's recovery does: operations before an error count, the rest is lost. `None` if
/// it is too small.
pub(crate) fn parse_batch(record: &[u8]) -> Option<Batch<'_>> {
    let mut cursor = ByteCursor::new(record);
    let (first, announced) = (cursor.fixed64()?, cursor.fixed32()?);
    // The library treats the count as a signed number.
    let last_sequence = first
        .wrapping_add_signed(i64::from(announced.cast_signed()))
        .wrapping_sub(1);
    Some(Batch {
        record,
        cursor,
        first_sequence: first,
        expected_count: announced,
        count: 0,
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
            self.error =
                (self.count != self.expected_count).then_some("WriteBatch has wrong count");
            return None;
        }
        // Sequence numbers above 56 bits overlap with the type byte, in the library too.
        let sequence = self.first_sequence.wrapping_add(u64::from(self.count)) & SEQUENCE_MAX;
        let (op, problem) = match self.cursor.byte() {
            Some(1) => (
                self.cursor
                    .length_prefixed()
                    .zip(self.cursor.length_prefixed().map(Some)),
                "bad WriteBatch Put",
            ),
            Some(0) => (
                self.cursor.length_prefixed().map(|key| (key, None)),
                "bad WriteBatch Delete",
            ),
            _ => (None, "unknown WriteBatch tag"),
        };
        let Some((key, value)) = op else {
            self.error = Some(problem);
            return None;
        };
        self.count = self.count.wrapping_add(1);
        let at = (self.record.len() - self.cursor.rest.len())
            .saturating_sub(value.map_or(0, <[u8]>::len));
        Some(BatchOp {
            sequence,
            key,
            value,
            value_offset: at,
        })
    }
}
