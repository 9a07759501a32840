//! Reads a stream through a window that moves over it.
//!
//! The buffer holds at least one element, and only grows when bytes really arrive, so a large length in the data needs
//! no memory. Reads can have any size, be interrupted or fail. The bytes before a failure are still returned.

use super::unpack::Decompressor;
use super::walk::WalkError;
use crate::tbinary::TBinaryError;
use std::io::{ErrorKind, Read};

/// The first size of the buffer, in bytes. It holds a hundred tasks in a part of the processor's second cache. Larger
/// buffers are slower, because they replace the counted names in the cache.
const BUFFER_BYTES: usize = 128 << 10;
/// The largest element (a task, a job update), in bytes. The largest real ones, updates of jobs with thousands of
/// instances, need a few megabytes.
pub const ELEMENT_BYTES_MAX: usize = 64 << 20;
/// The largest stream, in bytes: seventy times a backup of a million tasks. This also stops at a device that never
/// ends.
pub const STREAM_BYTES_MAX: u64 = 64 << 30;

pub(super) struct StreamWindow<'r> {
    reader: Decompressor<&'r mut dyn Read>,
    buffer: Vec<u8>,
    start: usize,
    end: usize,
    /// Offset of `start` in the stream.
    offset: u64,
    is_at_end: bool,
    error: Option<WalkError>,
}

impl<'r> StreamWindow<'r> {
    pub(super) fn new(reader: &'r mut dyn Read) -> Self {
        Self {
            reader: Decompressor::New(reader),
            buffer: vec![0; BUFFER_BYTES],
            start: 0,
            end: 0,
            offset: 0,
            is_at_end: false,
            error: None,
        }
    }

    /// Returns the offset of the window's first byte in the stream.
    pub(super) const fn offset(&self) -> u64 {
        self.offset
    }

    /// Whether the stream is compressed.
    pub(super) const fn is_compressed(&self) -> bool {
        self.reader.is_compressed()
    }

    /// Returns the bytes that were read already.
    pub(super) fn bytes(&self) -> &[u8] {
        self.buffer.get(self.start..self.end).unwrap_or_default()
    }

    /// Moves the window forward by this many bytes.
    pub(super) fn consume(&mut self, count: usize) {
        let count = count.min(self.end - self.start);
        self.start += count;
        self.offset += count as u64;
    }

    /// Extends the window by the next bytes. Returns false at the end of the stream.
    pub(super) fn read_more(&mut self) -> Result<bool, WalkError> {
        if let Some(error) = &self.error {
            return Err(error.clone());
        }
        if self.is_at_end {
            return Ok(false);
        }
        if self.start > 0 {
            self.buffer.copy_within(self.start..self.end, 0);
            self.end -= self.start;
            self.start = 0;
        }
        if self.end == self.buffer.len() {
            if self.end >= ELEMENT_BYTES_MAX {
                return Err(WalkError::ElementTooLarge {
                    at: self.offset,
                    limit: ELEMENT_BYTES_MAX as u64,
                });
            }
            self.buffer.resize((self.end * 2).min(ELEMENT_BYTES_MAX), 0);
        }
        self.fill()
    }

    /// Reads until the buffer is full, so that an element is not read again after each small read.
    fn fill(&mut self) -> Result<bool, WalkError> {
        let old_end = self.end;
        while let Some(free) = self
            .buffer
            .get_mut(self.end..)
            .filter(|free| !free.is_empty())
        {
            let free_bytes = free.len();
            match self.reader.read(free) {
                Ok(0) => {
                    self.is_at_end = true;
                    break;
                }
                Ok(count) => self.end += count.min(free_bytes),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => {
                    self.error = Some(WalkError::Read {
                        at: self.read_so_far(),
                        message: error.to_string(),
                    });
                    break;
                }
            }
        }
        if self.read_so_far() > STREAM_BYTES_MAX {
            self.error = Some(WalkError::TooLong {
                limit: STREAM_BYTES_MAX,
            });
        }
        match &self.error {
            Some(failed) if self.end == old_end => Err(failed.clone()),
            _ => Ok(self.end > old_end),
        }
    }

    const fn read_so_far(&self) -> u64 {
        self.offset + (self.end - self.start) as u64
    }

    /// Extends the window to this many bytes.
    pub(super) fn require(&mut self, count: usize) -> Result<&[u8], WalkError> {
        while self.end - self.start < count {
            if !self.read_more()? {
                let at = usize::try_from(self.offset).unwrap_or(usize::MAX);
                return Err(TBinaryError::Truncated {
                    at,
                    needed: count - (self.end - self.start),
                }
                .into());
            }
        }
        Ok(self.bytes().get(..count).unwrap_or_default())
    }

    /// Reads a small, fixed number of bytes.
    pub(super) fn read_array<const N: usize>(&mut self) -> Result<[u8; N], WalkError> {
        let mut bytes = [0; N];
        bytes.copy_from_slice(self.require(N)?);
        self.consume(N);
        Ok(bytes)
    }

    /// Takes the stream for ended, once it is known whether any byte follows. Returns true if some may be unread.
    pub(super) fn give_up_rest(&mut self) -> bool {
        self.require(1).is_ok() && !std::mem::replace(&mut self.is_at_end, true)
    }

    /// Reads to the end of the stream, and returns its length.
    pub(super) fn drain(&mut self) -> Result<u64, WalkError> {
        loop {
            self.consume(self.end - self.start);
            if !self.read_more()? {
                return Ok(self.offset);
            }
        }
    }
}
