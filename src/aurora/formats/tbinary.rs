//! Decodes and encodes `TBinaryProtocol`: Aurora's backup files, log entries and (from 0.16) `/api` on request.
//!
//! All integers are big-endian; the layout is Thrift's own.
//!
//! It accepts any bytes: every length and count is compared with the remaining bytes before memory is allocated, and
//! the depth and the number of values are limited. An unknown wire type is an error here. Some Java readers skip it
//! and then read wrong data.

use super::cursor::{CursorError, CursorResult, ThriftCursor};
use super::value::{
    DEPTH_MAX, Map, MessageKind, NAME_BYTES_MAX, Seq, Struct, TType, ThriftMessage, Value,
};
use thiserror::Error;

/// The largest number of values in one decoding. A backup of 20,000 tasks has about 1.5 million. Each needs about 40
/// bytes of memory.
pub const VALUES_MAX: u64 = 50_000_000;
/// High half of the first word of a strict message.
const VERSION_1: u32 = 0x8001_0000;
const VERSION_MASK: u32 = 0xffff_0000;
/// The largest number of elements for which memory is reserved before they are read.
const RESERVE_MAX: usize = 1024;

/// The reason why bytes are not `TBinary`, with the offset of the problem.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum TBinaryError {
    /// The bytes end inside a value.
    #[error("the data ends at byte {at}, inside a value that needs {needed} more bytes")]
    Truncated {
        /// Offset of the value.
        at: usize,
        /// The smallest number of missing bytes.
        needed: usize,
    },
    /// A negative length or count.
    #[error("negative length {length} at byte {at}")]
    NegativeLength {
        /// Offset of the length.
        at: usize,
        /// The length as written.
        length: i32,
    },
    /// A length or count that is larger than the remaining bytes allow.
    #[error("length {length} at byte {at} is more than the {left} bytes left")]
    LengthBeyondEnd {
        /// Offset of the length.
        at: usize,
        /// The length as written.
        length: i32,
        /// Bytes left.
        left: usize,
    },
    /// A wire type that Thrift does not have.
    #[error("unknown wire type {code} at byte {at}")]
    UnknownType {
        /// Offset of the type.
        at: usize,
        /// The number.
        code: u8,
    },
    /// The head of a message is neither strict nor in the old form.
    #[error("not a thrift message: {what} at byte {at}")]
    BadMessage {
        /// Offset.
        at: usize,
        /// The problem.
        what: &'static str,
    },
    /// More levels than [`DEPTH_MAX`].
    #[error("nested deeper than {DEPTH_MAX} levels at byte {at}")]
    TooDeep {
        /// Offset.
        at: usize,
    },
    /// More values than the limit.
    #[error("more than {limit} values at byte {at}")]
    TooMany {
        /// Offset.
        at: usize,
        limit: u64,
    },
    /// Bytes after the closing one.
    #[error("{left} bytes follow the end of the data at byte {at}")]
    Trailing {
        /// Offset of the first.
        at: usize,
        /// How many.
        left: usize,
    },
}

impl TBinaryError {
    /// Returns the offset of the problem in the input.
    pub const fn offset(&self) -> usize {
        match self {
            Self::Truncated { at, .. }
            | Self::NegativeLength { at, .. }
            | Self::LengthBeyondEnd { at, .. }
            | Self::UnknownType { at, .. }
            | Self::BadMessage { at, .. }
            | Self::TooDeep { at }
            | Self::TooMany { at, .. }
            | Self::Trailing { at, .. } => *at,
        }
    }
}

/// Builds values from a slice.
#[derive(Debug)]
pub struct ThriftReader<'a> {
    cursor: ThriftCursor<'a>,
    values: u64,
    values_max: u64,
}

impl<'a> ThriftReader<'a> {
    /// Starts at the first byte, with the limit [`VALUES_MAX`].
    pub fn new(bytes: &'a [u8]) -> Self {
        Self::with_limit(bytes, VALUES_MAX)
    }

    /// Starts at the first byte with another limit on the number of values.
    pub fn with_limit(bytes: &'a [u8], values_max: u64) -> Self {
        Self {
            cursor: ThriftCursor::new(bytes, 0),
            values: 0,
            values_max,
        }
    }

    /// Offset of the next byte.
    pub const fn offset(&self) -> usize {
        self.cursor.offset()
    }

    /// Reads a value of this type at the top level.
    pub fn read_value(&mut self, ttype: TType) -> Result<Value, TBinaryError> {
        Ok(self.value_at(ttype, 0)?)
    }

    /// Reads a struct at the top level, up to its closing byte.
    pub fn read_struct(&mut self) -> Result<Struct, TBinaryError> {
        Ok(self.struct_at(0)?)
    }

    fn expect_end(&self) -> Result<(), TBinaryError> {
        match self.cursor.remaining() {
            0 => Ok(()),
            left => Err(TBinaryError::Trailing {
                at: self.offset(),
                left,
            }),
        }
    }

    fn value_at(&mut self, ttype: TType, depth: usize) -> CursorResult<Value> {
        self.values = self.values.saturating_add(1);
        if self.values > self.values_max {
            return Err(CursorError::Invalid(TBinaryError::TooMany {
                at: self.offset(),
                limit: self.values_max,
            }));
        }
        Ok(match ttype {
            TType::Bool => Value::Bool(self.cursor.u8()? != 0),
            TType::Byte => Value::Byte(self.cursor.u8()? as i8),
            TType::Double => Value::Double(self.cursor.f64()?),
            TType::I16 => Value::I16(self.cursor.i16()?),
            TType::I32 => Value::I32(self.cursor.i32()?),
            TType::I64 => Value::I64(self.cursor.i64()?),
            TType::String => self.string()?,
            TType::Struct => Value::Struct(self.struct_at(depth + 1)?),
            TType::Map => Value::Map(self.map_at(depth + 1)?),
            TType::Set => Value::Set(self.seq_at(depth + 1)?),
            TType::List => Value::List(self.seq_at(depth + 1)?),
        })
    }

    fn string(&mut self) -> CursorResult<Value> {
        let length = self.cursor.length()?;
        self.check_fits(length, 1)?;
        let bytes = self.cursor.read_exact(length)?;
        Ok(std::str::from_utf8(bytes).map_or_else(
            |_| Value::Binary(bytes.to_vec()),
            |text| Value::Str(text.to_owned()),
        ))
    }

    fn struct_at(&mut self, depth: usize) -> CursorResult<Struct> {
        self.cursor.check_depth(depth)?;
        let mut fields = Vec::new();
        while let Some((id, ttype)) = self.cursor.field()? {
            fields.push((id, self.value_at(ttype, depth)?));
        }
        Ok(Struct { fields })
    }

    fn seq_at(&mut self, depth: usize) -> CursorResult<Seq> {
        self.cursor.check_depth(depth)?;
        let (elem, count) = self.cursor.seq_head()?;
        self.check_fits(count, elem.size_min())?;
        let mut items = Vec::with_capacity(count.min(RESERVE_MAX));
        for _ in 0..count {
            items.push(self.value_at(elem, depth)?);
        }
        Ok(Seq { elem, items })
    }

    fn map_at(&mut self, depth: usize) -> CursorResult<Map> {
        self.cursor.check_depth(depth)?;
        let (key, value, count) = self.cursor.map_head()?;
        self.check_fits(count, key.size_min() + value.size_min())?;
        let mut entries = Vec::with_capacity(count.min(RESERVE_MAX));
        for _ in 0..count {
            entries.push((self.value_at(key, depth)?, self.value_at(value, depth)?));
        }
        Ok(Map {
            key,
            value,
            entries,
        })
    }

    /// Checks a length or count that was just read: no more bytes will come.
    fn check_fits(&self, count: usize, item_size_min: usize) -> CursorResult<()> {
        let left = self.cursor.remaining();
        if count.saturating_mul(item_size_min) <= left {
            return Ok(());
        }
        let at = self.offset().saturating_sub(size_of::<i32>());
        Err(CursorError::Invalid(TBinaryError::LengthBeyondEnd {
            at,
            length: count as i32,
            left,
        }))
    }

    fn message_head(&mut self) -> Result<(String, MessageKind, i32), TBinaryError> {
        let at = self.offset();
        let first = self.cursor.i32()?;
        let (name, kind) = if first < 0 {
            let word = first as u32;
            if word & VERSION_MASK != VERSION_1 {
                return Err(bad_message(at, "unknown protocol version"));
            }
            (self.cursor.bytes()?, (word & 0xff) as u8)
        } else {
            (self.cursor.read_exact(first as usize)?, self.cursor.u8()?)
        };
        if name.len() > NAME_BYTES_MAX {
            return Err(bad_message(at, "a method name that is too long"));
        }
        let name = std::str::from_utf8(name)
            .map_err(|_| bad_message(at, "a method name that is not text"))?;
        let kind =
            MessageKind::from_code(kind).ok_or_else(|| bad_message(at, "unknown message type"))?;
        Ok((name.to_owned(), kind, self.cursor.i32()?))
    }
}

fn bad_message(at: usize, what: &'static str) -> TBinaryError {
    TBinaryError::BadMessage { at, what }
}

/// Decodes one whole struct. There must be no bytes after it.
pub fn decode_struct(bytes: &[u8]) -> Result<Struct, TBinaryError> {
    let mut reader = ThriftReader::new(bytes);
    let fields = reader.read_struct()?;
    reader.expect_end()?;
    Ok(fields)
}

/// Decodes one message, strict or in the old form. There must be no bytes after it.
pub fn decode_message(bytes: &[u8]) -> Result<ThriftMessage, TBinaryError> {
    let mut reader = ThriftReader::new(bytes);
    let (name, kind, seqid) = reader.message_head()?;
    let body = reader.read_struct()?;
    reader.expect_end()?;
    Ok(ThriftMessage {
        name,
        kind,
        seqid,
        body,
    })
}

/// Encodes a struct with its closing byte.
pub fn encode_struct(fields: &Struct) -> Vec<u8> {
    let mut out = Vec::new();
    put_struct(&mut out, fields);
    out
}

pub(crate) fn encode_value(value: &Value) -> Vec<u8> {
    let mut out = Vec::new();
    put_value(&mut out, value);
    out
}

/// Encodes a message in the strict form.
pub fn encode_message(message: &ThriftMessage) -> Vec<u8> {
    let mut out = Vec::new();
    out.extend((VERSION_1 | u32::from(message.kind as u8)).to_be_bytes());
    put_bytes(&mut out, message.name.as_bytes());
    out.extend(message.seqid.to_be_bytes());
    put_struct(&mut out, &message.body);
    out
}

/// Appends a struct with its closing byte.
fn put_struct(out: &mut Vec<u8>, fields: &Struct) {
    for (id, value) in &fields.fields {
        out.push(value.ttype().code());
        out.extend(id.to_be_bytes());
        put_value(out, value);
    }
    out.push(0);
}

fn put_value(out: &mut Vec<u8>, value: &Value) {
    match value {
        Value::Bool(flag) => out.push(u8::from(*flag)),
        Value::Byte(number) => out.extend(number.to_be_bytes()),
        Value::Double(number) => out.extend(number.to_be_bytes()),
        Value::I16(number) => out.extend(number.to_be_bytes()),
        Value::I32(number) => out.extend(number.to_be_bytes()),
        Value::I64(number) => out.extend(number.to_be_bytes()),
        Value::Str(text) => put_bytes(out, text.as_bytes()),
        Value::Binary(bytes) => put_bytes(out, bytes),
        Value::Struct(fields) => put_struct(out, fields),
        Value::Map(map) => {
            let entries: Vec<_> = map
                .entries
                .iter()
                .filter(|(key, value)| key.ttype() == map.key && value.ttype() == map.value)
                .collect();
            out.extend([map.key.code(), map.value.code()]);
            put_count(out, entries.len());
            for (key, value) in entries {
                put_value(out, key);
                put_value(out, value);
            }
        }
        Value::Set(seq) | Value::List(seq) => {
            // An element of another type would change the meaning of all bytes after it.
            let items: Vec<_> = seq
                .items
                .iter()
                .filter(|item| item.ttype() == seq.elem)
                .collect();
            out.push(seq.elem.code());
            put_count(out, items.len());
            for item in items {
                put_value(out, item);
            }
        }
    }
}

fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    put_count(out, bytes.len());
    out.extend(bytes);
}

/// This protocol has no counts beyond `i32`. Data in memory never gets that large.
fn put_count(out: &mut Vec<u8>, count: usize) {
    out.extend(i32::try_from(count).unwrap_or(i32::MAX).to_be_bytes());
}
