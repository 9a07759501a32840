//! Reads journals.

use std::{
    fs::File,
    io::{self, BufRead, BufReader, Read, Seek as _, SeekFrom},
    path::Path,
};

use super::{
    JournalError, JournalRecord, LINE_BYTES_MAX, LineDamage, LineHash, decode,
    format::{decode_next, decode_unchained},
    store::io_error,
};
use session::{Event, Upgrader};
use text::units::Stamp;

/// Largest journal in bytes. A whole recovery needs a few megabytes.
pub const FILE_BYTES_MAX: u64 = 1 << 30;

/// The last records are almost always within this many bytes.
const TAIL_BYTES: u64 = 16 << 10;

/// The end of a journal if it is not a complete record, after an interrupted write. Its action did not start.
/// Firstlight still reports it, because a disk could also have damaged a complete record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TornTail {
    /// Its start in bytes, which is the length of the complete part.
    pub offset: u64,
    pub bytes: Vec<u8>,
    /// Why it is not a record.
    pub damage: LineDamage,
}

/// The result of a complete check.
#[derive(Debug, Clone, PartialEq)]
pub struct VerifiedJournal {
    /// Number of records.
    pub records: u64,
    /// Time of the first record.
    pub first: Stamp,
    /// Time of the last record.
    pub last: Stamp,
    /// Hash of the last line, which covers all lines.
    pub head: LineHash,
    /// The incomplete end, if there is one.
    pub torn: Option<TornTail>,
}

/// Reads all records, and the incomplete end if there is one. `path` is for messages.
pub fn read(
    input: impl Read,
    path: &Path,
) -> Result<(Vec<JournalRecord>, Option<TornTail>), JournalError> {
    let mut records = Vec::new();
    let torn = scan(input, path, &mut |record| records.push(record))?;
    Ok((records, torn))
}

/// Checks a journal without keeping its records. `path` is the file or the session's directory.
pub fn verify(path: &Path) -> Result<VerifiedJournal, JournalError> {
    let file = if path.is_dir() {
        path.join(super::store::JOURNAL)
    } else {
        path.to_owned()
    };
    let (mut records, mut first, mut last, mut head) = (0, None, Stamp::default(), LineHash::NONE);
    let torn = scan(open(&file)?, &file, &mut |record| {
        records += 1;
        first.get_or_insert(record.at);
        last = record.at;
        head = record.hash;
    })?;
    let first = first.ok_or(JournalError::Empty(file))?;
    Ok(VerifiedJournal {
        records,
        first,
        last,
        head,
        torn,
    })
}

/// Opens a journal up to its present end. Without that limit, a record that is written meanwhile could look like
/// damage.
pub(super) fn open(path: &Path) -> Result<io::Take<File>, JournalError> {
    let file = File::open(path).map_err(io_error("opening", path))?;
    let metadata = file.metadata().map_err(io_error("opening", path))?;
    Ok(file.take(metadata.len()))
}

/// The first record, if it can be read.
pub(super) fn first_record(path: &Path) -> Option<JournalRecord> {
    let mut line = Vec::new();
    let file = File::open(path).ok()?.take(LINE_BYTES_MAX as u64);
    BufReader::new(file).read_until(b'\n', &mut line).ok()?;
    decode(&line, 1, LineHash::NONE).ok()
}

/// The JSON of the events in these many lines, which the caller knows to be intact.
pub(super) fn stored_events(path: &Path, count: usize) -> io::Result<Vec<serde_json::Value>> {
    #[derive(serde::Deserialize)]
    struct Line {
        event: serde_json::Value,
    }
    let lines = BufReader::new(File::open(path)?).lines().take(count);
    lines
        .map(|line| Ok(serde_json::from_str::<Line>(&line?)?.event))
        .collect()
}

/// The end of a finished session.
pub(super) struct RecordedEnd {
    pub outcome: session::OutcomeParts,
    /// The last record. Notes may follow the end.
    pub last: JournalRecord,
}

/// The end of a session, if its last records have it. Earlier records are not checked.
pub(super) fn read_session_end(path: &Path) -> Option<RecordedEnd> {
    let mut file = File::open(path).ok()?;
    let length = file.metadata().ok()?.len();
    let mut tail_bytes = TAIL_BYTES;
    loop {
        let from = length.saturating_sub(tail_bytes);
        file.seek(SeekFrom::Start(from)).ok()?;
        let mut end = Vec::new();
        (&mut file).take(tail_bytes).read_to_end(&mut end).ok()?;
        // The first line may be incomplete.
        let lines: Vec<&[u8]> = end
            .split_inclusive(|byte| *byte == b'\n')
            .skip(usize::from(from > 0))
            .collect();
        let mut last = None;
        for line in lines.into_iter().rev() {
            let record = decode_unchained(line).ok()?;
            match &record.event {
                Event::Ended { parts, .. } => {
                    return Some(RecordedEnd {
                        outcome: parts.clone(),
                        last: last.unwrap_or(record),
                    });
                }
                event if event.is_allowed_after_end() => {
                    last.get_or_insert(record);
                }
                _ => return None,
            }
        }
        if from == 0 {
            return None;
        }
        tail_bytes = tail_bytes.saturating_mul(8);
    }
}

/// Passes on each record in order.
pub(super) fn scan(
    input: impl Read,
    path: &Path,
    on_record: &mut dyn FnMut(JournalRecord),
) -> Result<Option<TornTail>, JournalError> {
    let mut input = BufReader::with_capacity(1 << 16, input.take(FILE_BYTES_MAX + 1));
    let (mut line, mut seq, mut offset, mut prev) = (Vec::new(), 0, 0_u64, LineHash::NONE);
    let mut upgrader = Upgrader::default();
    loop {
        line.clear();
        (&mut input)
            .take(LINE_BYTES_MAX as u64 + 1)
            .read_until(b'\n', &mut line)
            .map_err(io_error("reading", path))?;
        if line.is_empty() {
            return Ok(None);
        }
        if offset + line.len() as u64 > FILE_BYTES_MAX {
            return Err(JournalError::TooLarge {
                path: path.to_owned(),
            });
        }
        let decoded = if line.len() > LINE_BYTES_MAX {
            Err(LineDamage::TooLong)
        } else {
            decode_next(&line, seq + 1, prev, &mut upgrader)
        };
        match decoded {
            Ok(record) => {
                seq += 1;
                offset += line.len() as u64;
                prev = record.hash;
                on_record(record);
            }
            Err(damage)
                if damage.may_be_torn()
                    && input
                        .fill_buf()
                        .map_err(io_error("reading", path))?
                        .is_empty() =>
            {
                return Ok(Some(TornTail {
                    offset,
                    bytes: line,
                    damage,
                }));
            }
            Err(damage) => {
                return Err(JournalError::Damaged {
                    path: path.to_owned(),
                    line: seq + 1,
                    offset,
                    what: damage,
                });
            }
        }
    }
}
