//! Decodes Mesos's records: keys, and the protobuf message `Record` (proto2).
//!
//! This accepts and rejects the same input as protobuf's own parser: it skips unknown fields and unknown enum
//! values, and requires the required fields. Payload bytes are not copied. The format is in
//! `src/messages/log.proto` of Mesos.

use std::ops::Range;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::leveldb::ByteCursor;

// The order is that of Mesos, which numbers them from 1.
/// Status of a replica, stored in its metadata.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "UPPERCASE")]
pub enum VotingStatus {
    /// It votes.
    Voting,
    /// It is copying positions from a quorum of voting replicas.
    Recovering,
    /// First phase of auto-initialization.
    Starting,
    /// Never initialized, or the metadata is lost.
    Empty,
}

impl std::fmt::Display for VotingStatus {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Voting => "VOTING",
            Self::Recovering => "RECOVERING",
            Self::Starting => "STARTING",
            Self::Empty => "EMPTY",
        })
    }
}

/// The effect of an action.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ActionKind {
    /// Fills a position; with a tombstone it also drops all positions before it.
    Nop {
        /// Whether the tombstone is set.
        tombstone: bool,
    },
    /// Carries bytes.
    Append {
        /// Length of the bytes.
        len: u64,
    },
    /// Drops positions below `to`.
    Truncate {
        /// First position that is kept.
        to: u64,
    },
}

/// One action without its bytes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogAction {
    /// The position, from the record and not from its key.
    pub position: u64,
    /// The proposal that was promised for the position.
    pub promised: u64,
    /// The proposal under which it was written; absent for a promise only.
    pub performed: Option<u64>,
    /// Present and true once it is decided.
    pub learned: Option<bool>,
    /// Its effect; absent for a promise only.
    pub kind: Option<ActionKind>,
}

impl LogAction {
    /// Creates an action that was written and learned under one proposal.
    pub(crate) fn learned(position: u64, proposal: u64, kind: ActionKind) -> Self {
        Self {
            position,
            promised: proposal,
            performed: Some(proposal),
            learned: Some(true),
            kind: Some(kind),
        }
    }

    pub(crate) fn is_learned(&self) -> bool {
        self.learned == Some(true)
    }

    pub(crate) fn is_append(&self) -> bool {
        matches!(self.kind, Some(ActionKind::Append { .. }))
    }
}

/// A decoded record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MesosRecord {
    /// Status and promise of the whole replica.
    Metadata {
        status: VotingStatus,
        /// Highest promised proposal.
        promised: u64,
    },
    /// Promise of releases up to 0.16, which counts as VOTING.
    Promise {
        /// Promised proposal.
        proposal: u64,
    },
    /// An action at a position, and the range of an APPEND's bytes in the value.
    Action(LogAction, Option<Range<usize>>),
    /// The record lacks the part that its type requires; a real replica aborts on it.
    PartMissing(&'static str),
}

/// Why a value is not a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("Failed to deserialize record")]
pub struct BadRecord;

/// Maximum nesting of unknown groups, the same as in protobuf.
const DEPTH_MAX: u32 = 100;

/// The content of a field.
enum ProtoField<'v> {
    Varint(u64),
    Bytes(&'v [u8]),
    Other,
}

/// Reads the number and the wire type of a field.
fn read_tag(cursor: &mut ByteCursor<'_>) -> Option<(u32, u32)> {
    let tag = u32::try_from(cursor.varint64()?).ok()?;
    Some((tag >> 3, tag & 7))
}

/// Reads the content of the field with this tag. Groups are skipped.
fn read_field<'v>(
    cursor: &mut ByteCursor<'v>,
    (number, wire_type): (u32, u32),
    depth: u32,
) -> Option<ProtoField<'v>> {
    match wire_type {
        _ if number == 0 => None,
        0 => cursor.varint64().map(ProtoField::Varint),
        1 => cursor.take(8).map(|_| ProtoField::Other),
        2 => {
            let len = cursor.varint64()?.try_into().ok()?;
            cursor.take(len).map(ProtoField::Bytes)
        }
        3 if depth < DEPTH_MAX => loop {
            match read_tag(cursor)? {
                (end, 4) => break (end == number).then_some(ProtoField::Other),
                inner => read_field(cursor, inner, depth + 1)?,
            };
        },
        5 => cursor.take(4).map(|_| ProtoField::Other),
        _ => None,
    }
}

/// Calls `each` with every field of a message and its number. Returns `None` if the message is invalid.
fn for_each_field<'v>(
    bytes: &'v [u8],
    mut each: impl FnMut(u32, ProtoField<'v>) -> Option<()>,
) -> Option<()> {
    let mut cursor = ByteCursor::new(bytes);
    while !cursor.is_empty() {
        let tag = read_tag(&mut cursor)?;
        each(tag.0, read_field(&mut cursor, tag, 0)?)?;
    }
    Some(())
}

/// Reads a message whose only field is a number. `value` stays unchanged if the field is absent.
fn read_number_message(bytes: &[u8], value: &mut Option<u64>) -> Option<()> {
    for_each_field(bytes, |number, field| {
        if let (1, ProtoField::Varint(n)) = (number, field) {
            *value = Some(n);
        }
        Some(())
    })
}

/// The fields of an action that were found so far.
#[derive(Default)]
struct RawAction<'v> {
    position: Option<u64>,
    promised: Option<u64>,
    performed: Option<u64>,
    learned: Option<bool>,
    kind: Option<u64>,
    tombstone: Option<u64>,
    has_append: bool,
    bytes: Option<&'v [u8]>,
    has_truncate: bool,
    to: Option<u64>,
}

impl<'v> RawAction<'v> {
    fn set_field(&mut self, number: u32, field: ProtoField<'v>) -> Option<()> {
        match (number, field) {
            (1, ProtoField::Varint(n)) => self.position = Some(n),
            (2, ProtoField::Varint(n)) => self.promised = Some(n),
            (3, ProtoField::Varint(n)) => self.performed = Some(n),
            (4, ProtoField::Varint(n)) => self.learned = Some(n != 0),
            (5, ProtoField::Varint(n)) => self.kind = enum_value(n, 3).or(self.kind),
            (6, ProtoField::Bytes(nop)) => read_number_message(nop, &mut self.tombstone)?,
            (7, ProtoField::Bytes(append)) => {
                self.has_append = true;
                for_each_field(append, |number, field| {
                    if let (1, ProtoField::Bytes(bytes)) = (number, field) {
                        self.bytes = Some(bytes);
                    }
                    Some(())
                })?;
            }
            (8, ProtoField::Bytes(truncate)) => {
                self.has_truncate = true;
                read_number_message(truncate, &mut self.to)?;
            }
            _ => {}
        }
        Some(())
    }

    /// Returns the record, if it has its required fields. `value` is the whole value that was read.
    fn finish(self, value: &[u8]) -> Option<MesosRecord> {
        if self.has_append && self.bytes.is_none() || self.has_truncate && self.to.is_none() {
            return None;
        }
        let kind = self.kind.map(|kind| match kind {
            1 => ActionKind::Nop {
                tombstone: self.tombstone.unwrap_or(0) != 0,
            },
            2 => ActionKind::Append {
                len: self.bytes.unwrap_or_default().len() as u64,
            },
            _ => ActionKind::Truncate {
                to: self.to.unwrap_or(0),
            },
        });
        let action = LogAction {
            position: self.position?,
            promised: self.promised?,
            performed: self.performed,
            learned: self.learned,
            kind,
        };
        let range = self.bytes.filter(|_| action.is_append()).map(|bytes| {
            // The bytes are a part of the value.
            let start = bytes.as_ptr().addr() - value.as_ptr().addr();
            start..start + bytes.len()
        });
        Some(MesosRecord::Action(action, range))
    }
}

/// Enums use the low 32 bits of a varint; an unknown value counts as absent.
fn enum_value(n: u64, max: u64) -> Option<u64> {
    let n = u64::from(n as u32);
    (1..=max).contains(&n).then_some(n)
}

/// Decodes a value.
pub fn decode_record(value: &[u8]) -> Result<MesosRecord, BadRecord> {
    parse_record(value).ok_or(BadRecord)
}

fn parse_record(value: &[u8]) -> Option<MesosRecord> {
    let mut kind = None;
    let (mut proposal, mut has_promise) = (None, false);
    let mut action: Option<RawAction<'_>> = None;
    let (mut status, mut promised, mut has_metadata) = (None, None, false);
    for_each_field(value, |number, field| {
        match (number, field) {
            (1, ProtoField::Varint(n)) => kind = enum_value(n, 3).or(kind),
            (2, ProtoField::Bytes(bytes)) => {
                has_promise = true;
                read_number_message(bytes, &mut proposal)?;
            }
            (3, ProtoField::Bytes(bytes)) => {
                let action = action.get_or_insert_default();
                for_each_field(bytes, |number, field| action.set_field(number, field))?;
            }
            (4, ProtoField::Bytes(bytes)) => {
                has_metadata = true;
                for_each_field(bytes, |number, field| {
                    match (number, field) {
                        (1, ProtoField::Varint(n)) => status = enum_value(n, 4).or(status),
                        (2, ProtoField::Varint(n)) => promised = Some(n),
                        _ => {}
                    }
                    Some(())
                })?;
            }
            _ => {}
        }
        Some(())
    })?;
    // Every part that exists must have its required fields, even if the type does not need the part.
    let promise = if has_promise {
        MesosRecord::Promise {
            proposal: proposal?,
        }
    } else {
        MesosRecord::PartMissing("promise")
    };
    let metadata = if has_metadata {
        MesosRecord::Metadata {
            status: status_from_number(status?),
            promised: promised?,
        }
    } else {
        MesosRecord::PartMissing("metadata")
    };
    let action = match action {
        Some(action) => action.finish(value)?,
        None => MesosRecord::PartMissing("action"),
    };
    Some(match kind? {
        1 => promise,
        2 => action,
        _ => metadata,
    })
}

fn status_from_number(n: u64) -> VotingStatus {
    match n {
        1 => VotingStatus::Voting,
        2 => VotingStatus::Recovering,
        3 => VotingStatus::Starting,
        _ => VotingStatus::Empty,
    }
}

/// Meaning of a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RecordKey {
    /// `0000000000`.
    Metadata,
    /// A position in the normal form: ten digits, or `A` and twenty digits.
    Position(u64),
    /// A negative number, which releases up to 1.11 write for positions from 2^31-1 on; with the position that
    /// it means.
    Wrapped(u64),
    /// Not a key of Mesos.
    Foreign,
}

impl RecordKey {
    /// Returns the position that the key means, in either form.
    pub(crate) fn position(self) -> Option<u64> {
        match self {
            Self::Position(position) | Self::Wrapped(position) => Some(position),
            _ => None,
        }
    }
}

/// Reads a key.
pub fn parse_key(key: &[u8]) -> RecordKey {
    match key {
        [b'A', rest @ ..] if rest.len() == 20 => match parse_digits(rest) {
            Some(n) if n > 0 => RecordKey::Position(n - 1),
            _ => RecordKey::Foreign,
        },
        [b'-', rest @ ..] if (1..=10).contains(&rest.len()) => match parse_digits(rest) {
            Some(n) if (1..=1 << 31).contains(&n) => RecordKey::Wrapped((1_u64 << 32) - n - 1),
            _ => RecordKey::Foreign,
        },
        _ if key.len() == 10 => match parse_digits(key) {
            Some(0) => RecordKey::Metadata,
            Some(n) => RecordKey::Position(n - 1),
            None => RecordKey::Foreign,
        },
        _ => RecordKey::Foreign,
    }
}

/// Parses a number that consists only of digits.
#[inline]
pub(crate) fn parse_digits(digits: &[u8]) -> Option<u64> {
    if digits.is_empty() {
        return None;
    }
    digits.iter().try_fold(0_u64, |number, digit| {
        let digit = digit.is_ascii_digit().then(|| digit - b'0')?;
        number.checked_mul(10)?.checked_add(u64::from(digit))
    })
}

/// Returns the key of a position, in the form without overflow.
pub fn encode_key(position: u64) -> Vec<u8> {
    let n = u128::from(position) + 1;
    if n > 9_999_999_999 {
        format!("A{n:020}").into_bytes()
    } else {
        format!("{n:010}").into_bytes()
    }
}

/// The key of the metadata.
pub const METADATA_KEY: &[u8] = b"0000000000";

/// Appends a number in base 128, as protobuf and LevelDB write it.
pub(crate) fn put_varint(out: &mut Vec<u8>, mut n: u64) {
    while n >= 0x80 {
        out.push(n as u8 | 0x80);
        n >>= 7;
    }
    out.push(n as u8);
}

/// Appends bytes after their length.
pub(crate) fn put_prefixed(out: &mut Vec<u8>, bytes: &[u8]) {
    put_varint(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}

fn put_field(out: &mut Vec<u8>, tag: u8, n: u64) {
    out.push(tag);
    put_varint(out, n);
}

fn put_bytes(out: &mut Vec<u8>, tag: u8, bytes: &[u8]) {
    out.push(tag);
    put_prefixed(out, bytes);
}

/// Encodes a metadata record, byte for byte as Mesos does.
pub fn encode_metadata(status: VotingStatus, promised: u64) -> Vec<u8> {
    let status = status as u64 + 1;
    let mut metadata = Vec::new();
    put_field(&mut metadata, 0x08, status);
    put_field(&mut metadata, 0x10, promised);
    let mut record = vec![0x08, 3];
    put_bytes(&mut record, 0x22, &metadata);
    record
}

/// Encodes an action record, byte for byte as Mesos does. `bytes` are those of an APPEND.
pub fn encode_action(action: &LogAction, bytes: &[u8]) -> Vec<u8> {
    let mut body = Vec::new();
    put_field(&mut body, 0x08, action.position);
    put_field(&mut body, 0x10, action.promised);
    if let Some(performed) = action.performed {
        put_field(&mut body, 0x18, performed);
    }
    if let Some(learned) = action.learned {
        put_field(&mut body, 0x20, u64::from(learned));
    }
    match action.kind {
        Some(ActionKind::Nop { tombstone }) => {
            put_field(&mut body, 0x28, 1);
            put_bytes(&mut body, 0x32, if tombstone { &[0x08, 1] } else { &[] });
        }
        Some(ActionKind::Append { .. }) => {
            put_field(&mut body, 0x28, 2);
            let mut append = Vec::new();
            put_bytes(&mut append, 0x0a, bytes);
            put_bytes(&mut body, 0x3a, &append);
        }
        Some(ActionKind::Truncate { to }) => {
            put_field(&mut body, 0x28, 3);
            let mut truncate = Vec::new();
            put_field(&mut truncate, 0x08, to);
            put_bytes(&mut body, 0x42, &truncate);
        }
        None => {}
    }
    let mut record = vec![0x08, 2];
    put_bytes(&mut record, 0x1a, &body);
    record
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hex(text: &str) -> Vec<u8> {
        (0..text.len())
            .step_by(2)
            .map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap())
            .collect()
    }

    #[test]
    fn records_encode_to_and_decode_from_known_bytes() {
        for (status, text) in [
            (VotingStatus::Voting, "0803220408011000"),
            (VotingStatus::Starting, "0803220408031000"),
            (VotingStatus::Recovering, "0803220408021000"),
        ] {
            assert_eq!(encode_metadata(status, 0), hex(text));
            assert_eq!(
                decode_record(&hex(text)),
                Ok(MesosRecord::Metadata {
                    status,
                    promised: 0
                })
            );
        }
        let nop = |learned| LogAction {
            position: 0,
            promised: 2,
            performed: Some(2),
            learned,
            kind: Some(ActionKind::Nop { tombstone: false }),
        };
        assert_eq!(
            encode_action(&nop(None), &[]),
            hex("08021a0a08001002180228013200")
        );
        assert_eq!(
            encode_action(&nop(Some(true)), &[]),
            hex("08021a0c080010021802200128013200")
        );
        assert_eq!(
            decode_record(&hex("08021a0c080010021802200128013200")),
            Ok(MesosRecord::Action(nop(Some(true)), None))
        );
        let promise = decode_record(&hex("08021a0408001002")).unwrap();
        let MesosRecord::Action(promise, None) = promise else {
            panic!("{promise:?}")
        };
        assert_eq!(
            (
                promise.position,
                promise.promised,
                promise.performed,
                promise.kind
            ),
            (0, 2, None, None)
        );
        assert_eq!(
            decode_record(&hex("0802")),
            Ok(MesosRecord::PartMissing("action"))
        );
        for bad in [
            "",
            "0809",
            "0f",
            "0802 1a02 0800".replace(' ', "").as_str(),
            "080222020801",
            "0c",
            "00",
        ] {
            assert_eq!(decode_record(&hex(bad)), Err(BadRecord), "{bad}");
        }
    }

    #[test]
    fn keys_are_parsed_and_round_trip() {
        for (text, meaning) in [
            ("0000000000", RecordKey::Metadata),
            ("0000000001", RecordKey::Position(0)),
            ("A00000000010000000000", RecordKey::Position(9_999_999_999)),
            ("-2147483648", RecordKey::Wrapped(2_147_483_647)),
            ("-1", RecordKey::Wrapped(4_294_967_294)),
            ("hello", RecordKey::Foreign),
            ("", RecordKey::Foreign),
            ("-", RecordKey::Foreign),
            ("000000000x", RecordKey::Foreign),
        ] {
            assert_eq!(parse_key(text.as_bytes()), meaning, "{text}");
        }
        for position in [0, 41, 9_999_999_998, 9_999_999_999, u64::MAX - 1] {
            assert_eq!(
                parse_key(&encode_key(position)),
                RecordKey::Position(position)
            );
        }
    }
}
