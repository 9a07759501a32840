//! Reads a file through a moving window, which turns many small reads into few large ones.

use std::ops::Deref;
use std::sync::Arc;

use text::directory::{DirError, DirSource};

/// Reads ranges of one file. Bytes after the end of the file are missing from the result.
pub(crate) struct FileWindow<'s> {
    source: &'s dyn DirSource,
    pub name: Arc<str>,
    /// Bytes read ahead.
    read_ahead: usize,
    start: u64,
    bytes: Arc<Vec<u8>>,
}

/// Bytes that stay valid when the window moves.
pub(crate) struct SharedBytes {
    buffer: Arc<Vec<u8>>,
    from: usize,
    to: usize,
}

impl Deref for SharedBytes {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        self.buffer.get(self.from..self.to).unwrap_or_default()
    }
}

impl From<Vec<u8>> for SharedBytes {
    fn from(bytes: Vec<u8>) -> Self {
        Self {
            from: 0,
            to: bytes.len(),
            buffer: Arc::new(bytes),
        }
    }
}

impl<'s> FileWindow<'s> {
    pub fn new(source: &'s dyn DirSource, name: &str, read_ahead: usize) -> Self {
        Self {
            source,
            name: name.into(),
            read_ahead,
            start: 0,
            bytes: Arc::default(),
        }
    }

    /// Returns `len` bytes at `offset`, or fewer at the end of the file. The caller has checked `len` against a
    /// limit.
    pub fn get(&mut self, offset: u64, len: usize) -> Result<&[u8], DirError> {
        let (from, to) = self.range(offset, len)?;
        Ok(self.bytes.get(from..to).unwrap_or_default())
    }

    /// Returns the same bytes as a [`SharedBytes`]. While it exists, the window uses other memory.
    pub fn get_shared(&mut self, offset: u64, len: usize) -> Result<SharedBytes, DirError> {
        let (from, to) = self.range(offset, len)?;
        Ok(SharedBytes {
            buffer: Arc::clone(&self.bytes),
            from,
            to,
        })
    }

    /// Returns the next offset that is not in a hole.
    pub fn data_from(&self, offset: u64) -> u64 {
        self.source.next_data_offset(&self.name, offset).max(offset)
    }

    /// Returns the place of these bytes in the window. Moves the window if necessary.
    fn range(&mut self, offset: u64, len: usize) -> Result<(usize, usize), DirError> {
        let skipped = offset
            .checked_sub(self.start)
            .and_then(|skip| usize::try_from(skip).ok());
        if let Some(skip) = skipped
            && let Some(end) = skip.checked_add(len)
            && end <= self.bytes.len()
        {
            return Ok((skip, end));
        }
        self.fill(offset, len.max(self.read_ahead))?;
        Ok((0, len.min(self.bytes.len())))
    }

    fn fill(&mut self, offset: u64, len: usize) -> Result<(), DirError> {
        if Arc::get_mut(&mut self.bytes).is_none() {
            self.bytes = Arc::default();
        }
        let bytes = Arc::make_mut(&mut self.bytes);
        self.source
            .read_into(&self.name, offset, len as u64, bytes)?;
        // Free the memory that one long block needed.
        bytes.shrink_to(self.read_ahead.saturating_mul(2));
        self.start = offset;
        Ok(())
    }
}
