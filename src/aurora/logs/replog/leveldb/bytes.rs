//! The integers of LevelDB and protobuf, little-endian and base 128, read from a slice that may end anywhere.

/// Reads from a slice. Every method consumes its value, or returns `None`.
#[derive(Clone, Copy)]
pub(crate) struct ByteCursor<'a> {
    pub rest: &'a [u8],
}

impl<'a> ByteCursor<'a> {
    pub fn new(rest: &'a [u8]) -> Self {
        Self { rest }
    }

    pub fn is_empty(&self) -> bool {
        self.rest.is_empty()
    }

    pub fn byte(&mut self) -> Option<u8> {
        self.rest.split_off_first().copied()
    }

    pub fn take(&mut self, n: usize) -> Option<&'a [u8]> {
        self.rest.split_off(..n)
    }

    pub fn fixed32(&mut self) -> Option<u32> {
        self.take(4)?.try_into().ok().map(u32::from_le_bytes)
    }

    pub fn fixed64(&mut self) -> Option<u64> {
        self.take(8)?.try_into().ok().map(u64::from_le_bytes)
    }

    /// At most five bytes; bits above 32 are dropped, as the library does.
    pub fn varint32(&mut self) -> Option<u32> {
        self.varint(5).map(|value| value as u32)
    }

    /// At most ten bytes; bits above 64 are dropped, as the library does.
    pub fn varint64(&mut self) -> Option<u64> {
        self.varint(10)
    }

    #[inline]
    fn varint(&mut self, bytes_max: usize) -> Option<u64> {
        // Most numbers are one byte long.
        if let [byte @ 0..0x80, rest @ ..] = self.rest {
            self.rest = rest;
            return Some(u64::from(*byte));
        }
        let last = self
            .rest
            .iter()
            .take(bytes_max)
            .position(|byte| *byte < 0x80)?;
        let digits = self.take(last + 1)?.iter().rev();
        Some(digits.fold(0, |value, byte| value << 7 | u64::from(byte & 0x7f)))
    }

    /// Reads a length, and then that many bytes.
    pub fn length_prefixed(&mut self) -> Option<&'a [u8]> {
        let mut probe = *self;
        let len = probe.varint32()?;
        let bytes = probe.take(len as usize)?;
        self.rest = probe.rest;
        Some(bytes)
    }
}
