//! Reads `TBinary` from the start of a slice: scalars, texts and heads of containers. Everything else is skipped
//! without building it.
//!
//! Missing bytes are not an error here, but [`CursorError::NeedsMore`]: the reader of a stream makes its window larger and reads
//! the element again. If all bytes are already there, the data is cut off. A length is only trusted as far as there
//! are bytes, and values are read only down to [`DEPTH_MAX`]. All texts that are not UTF-8 are counted, also skipped
//! ones: no release writes them, so the file is damaged.

use super::tbinary::TBinaryError;
use super::value::{DEPTH_MAX, TType};

/// The reason why the cursor cannot continue.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum CursorError {
    /// The available bytes end within a value.
    NeedsMore {
        /// Offset of the value.
        at: usize,
        /// The smallest number of missing bytes.
        needed: usize,
    },
    /// These bytes are not a value.
    Invalid(TBinaryError),
}

impl From<CursorError> for TBinaryError {
    /// There are no more bytes.
    fn from(stop: CursorError) -> Self {
        match stop {
            CursorError::NeedsMore { at, needed } => Self::Truncated { at, needed },
            CursorError::Invalid(error) => error,
        }
    }
}

pub(crate) type CursorResult<T> = Result<T, CursorError>;

/// Reads from the start of `rest`.
#[derive(Clone, Debug)]
pub(crate) struct ThriftCursor<'a> {
    rest: &'a [u8],
    /// The number of available bytes at the start.
    initial_len: usize,
    /// Offset of the first of them in the stream.
    base: usize,
    invalid_texts: u64,
    /// True if skipped texts are also checked.
    checks_skipped_text: bool,
}

impl<'a> ThriftCursor<'a> {
    pub fn new(bytes: &'a [u8], base: u64) -> Self {
        let base = usize::try_from(base).unwrap_or(usize::MAX);
        Self {
            rest: bytes,
            initial_len: bytes.len(),
            base,
            invalid_texts: 0,
            checks_skipped_text: true,
        }
    }

    /// As [`Self::new`], but skipped texts are not checked.
    pub const fn without_utf8_check(mut self) -> Self {
        self.checks_skipped_text = false;
        self
    }

    /// Returns the number of bytes that were read.
    pub const fn consumed(&self) -> usize {
        self.initial_len - self.rest.len()
    }

    /// Returns the available bytes that were not read.
    pub const fn remaining(&self) -> usize {
        self.rest.len()
    }

    /// Returns the offset of the next byte in the stream.
    pub const fn offset(&self) -> usize {
        self.base.saturating_add(self.consumed())
    }

    /// Returns the number of texts so far that are not UTF-8.
    pub const fn invalid_texts(&self) -> u64 {
        self.invalid_texts
    }

    #[cold]
    const fn needs_more(&self, count: usize) -> CursorError {
        CursorError::NeedsMore {
            at: self.offset(),
            needed: count.saturating_sub(self.rest.len()),
        }
    }

    #[inline]
    fn array<const N: usize>(&mut self) -> CursorResult<[u8; N]> {
        match self.rest.split_first_chunk::<N>() {
            Some((head, rest)) => {
                self.rest = rest;
                Ok(*head)
            }
            None => Err(self.needs_more(N)),
        }
    }

    #[inline]
    pub fn u8(&mut self) -> CursorResult<u8> {
        self.array().map(u8::from_be_bytes)
    }

    #[inline]
    pub fn i16(&mut self) -> CursorResult<i16> {
        self.array().map(i16::from_be_bytes)
    }

    #[inline]
    pub fn i32(&mut self) -> CursorResult<i32> {
        self.array().map(i32::from_be_bytes)
    }

    #[inline]
    pub fn i64(&mut self) -> CursorResult<i64> {
        self.array().map(i64::from_be_bytes)
    }

    #[inline]
    pub fn f64(&mut self) -> CursorResult<f64> {
        self.array().map(f64::from_be_bytes)
    }

    /// Head of the next field, or `None` at the end of the struct.
    #[inline]
    pub fn field(&mut self) -> CursorResult<Option<(i16, TType)>> {
        if let Some(([code, high, low], rest)) = self.rest.split_first_chunk::<3>()
            && let Some(ttype) = TType::from_code(*code)
        {
            self.rest = rest;
            return Ok(Some((i16::from_be_bytes([*high, *low]), ttype)));
        }
        match self.rest.split_first() {
            Some((0, rest)) => {
                self.rest = rest;
                Ok(None)
            }
            Some((code, _)) if TType::from_code(*code).is_none() => Err(self.unknown_type(*code)),
            _ => Err(self.needs_more(3)),
        }
    }

    #[cold]
    const fn unknown_type(&self, code: u8) -> CursorError {
        CursorError::Invalid(TBinaryError::UnknownType {
            at: self.offset(),
            code,
        })
    }

    /// Reads the length of the next value.
    #[inline]
    pub fn length(&mut self) -> CursorResult<usize> {
        let length = self.i32()?;
        self.check_length(length)
    }

    /// Checks a length or count that was just read.
    #[inline]
    fn check_length(&self, length: i32) -> CursorResult<usize> {
        usize::try_from(length).map_err(|_| self.negative_length(length))
    }

    #[cold]
    const fn negative_length(&self, length: i32) -> CursorError {
        CursorError::Invalid(TBinaryError::NegativeLength {
            at: self.offset().saturating_sub(size_of::<i32>()),
            length,
        })
    }

    /// Head of a list or set: type and number of the elements. An empty one may have no type.
    #[inline]
    pub fn seq_head(&mut self) -> CursorResult<(TType, usize)> {
        let [code, count @ ..] = self.array::<5>()?;
        let count = i32::from_be_bytes(count);
        let elem = self.elem_type(code, count)?;
        Ok((elem, self.check_length(count)?))
    }

    fn elem_type(&self, code: u8, count: i32) -> CursorResult<TType> {
        match TType::from_code(code) {
            Some(elem) => Ok(elem),
            None if count == 0 => Ok(TType::Byte),
            None => Err(self.unknown_type(code)),
        }
    }

    /// Head of a map: types and number of the pairs.
    pub fn map_head(&mut self) -> CursorResult<(TType, TType, usize)> {
        let [key, value, count @ ..] = self.array::<6>()?;
        let count = i32::from_be_bytes(count);
        let (key, value) = (self.elem_type(key, count)?, self.elem_type(value, count)?);
        Ok((key, value, self.check_length(count)?))
    }

    /// Reads this many bytes.
    #[inline]
    pub fn read_exact(&mut self, count: usize) -> CursorResult<&'a [u8]> {
        match self.rest.split_at_checked(count) {
            Some((bytes, rest)) => {
                self.rest = rest;
                Ok(bytes)
            }
            None => Err(self.needs_more(count)),
        }
    }

    /// Reads bytes with their length before them.
    #[inline]
    pub fn bytes(&mut self) -> CursorResult<&'a [u8]> {
        let length = self.length()?;
        self.read_exact(length)
    }

    /// Reads a text. Returns `None` if it is not UTF-8.
    #[inline]
    pub fn text(&mut self) -> CursorResult<Option<&'a str>> {
        let text = std::str::from_utf8(self.bytes()?).ok();
        self.invalid_texts += u64::from(text.is_none());
        Ok(text)
    }

    #[inline]
    pub fn skip_text(&mut self) -> CursorResult<()> {
        let bytes = self.bytes()?;
        if self.checks_skipped_text && !bytes.is_ascii() && std::str::from_utf8(bytes).is_err() {
            self.invalid_texts += 1;
        }
        Ok(())
    }

    #[inline]
    fn skip_bytes(&mut self, count: usize) -> CursorResult<()> {
        self.read_exact(count)?;
        Ok(())
    }

    /// Skips a value. `depth` is that of its container.
    #[inline]
    pub fn skip(&mut self, ttype: TType, depth: usize) -> CursorResult<()> {
        match ttype {
            TType::Bool | TType::Byte => self.skip_bytes(1),
            TType::I16 => self.skip_bytes(2),
            TType::I32 => self.skip_bytes(4),
            TType::I64 | TType::Double => self.skip_bytes(8),
            TType::String => self.skip_text(),
            TType::Struct => self.skip_struct(depth + 1),
            TType::Set | TType::List => {
                self.check_depth(depth + 1)?;
                let (elem, count) = self.seq_head()?;
                self.skip_items(elem, count, depth + 1)
            }
            TType::Map => {
                self.check_depth(depth + 1)?;
                let (key, value, count) = self.map_head()?;
                for _ in 0..count {
                    self.skip(key, depth + 1)?;
                    self.skip(value, depth + 1)?;
                }
                Ok(())
            }
        }
    }

    /// Reads the bytes of a struct at that depth, with its closing byte.
    pub fn struct_bytes(&mut self, depth: usize) -> CursorResult<&'a [u8]> {
        let before = self.rest;
        self.skip_struct(depth)?;
        Ok(before
            .get(..before.len() - self.rest.len())
            .unwrap_or_default())
    }

    /// Skips the rest of a struct.
    pub fn skip_struct(&mut self, depth: usize) -> CursorResult<()> {
        self.check_depth(depth)?;
        while let Some((_, ttype)) = self.field()? {
            self.skip(ttype, depth)?;
        }
        Ok(())
    }

    /// Skips elements.
    pub fn skip_items(&mut self, elem: TType, count: usize, depth: usize) -> CursorResult<()> {
        match elem {
            TType::Bool | TType::Byte | TType::I16 | TType::I32 | TType::I64 | TType::Double => {
                self.skip_bytes(count.saturating_mul(elem.size_min()))
            }
            _ => (0..count).try_for_each(|_| self.skip(elem, depth)),
        }
    }

    pub fn check_depth(&self, depth: usize) -> CursorResult<()> {
        if depth > DEPTH_MAX {
            Err(CursorError::Invalid(TBinaryError::TooDeep {
                at: self.offset(),
            }))
        } else {
            Ok(())
        }
    }
}
