//! Reads a file through a moving window, which turns many small reads into few large ones.

use std::ops::Deref;
use std::sync::Arc;

use text::directory::{Source, SourceError};

/// Reads ranges of one file. Bytes after the end of the file are missing from the result.
pub(crate) struct Window<'s> {
    source: &'s dyn Source,
    pub name: Arc<str>,
    /// Bytes read ahead.
    ahead: usize,
    start: u64,
    bytes: Arc<Vec<u8>>,
}

/// Bytes that stay valid when the window moves.
pub(crate) struct Piece {
    whole: Arc<Vec<u8>>,
    from: usize,
    to: usize,
}

impl Deref for Piece {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        self.whole.get(self.from..self.to).unwrap_or_default()
    }
}

impl From<Vec<u8>> for Piece {
    fn from(bytes: Vec<u8>) -> Self {
        Self {
            from: 0,
            to: bytes.len(),
            whole: Arc::new(bytes),
        }
    }
}

impl<'s> Window<'s> {
    pub fn new(source: &'s dyn Source, name: &str, read_ahead: usize) -> Self {
        Self {
            source,
            name: name.into(),
            ahead: read_ahead,
            start: 0,
            bytes: Arc::default(),
        }
    }

    /// Returns `len` bytes at `offset`, or fewer at the end of the file. The caller has checked `len` against a
    /// limit.
    pub fn get(&mut self, offset: u64, len: usize) -> Result<&[u8], SourceError> {
        let (from, to) = self.range(offset, len)?;
        Ok(self.bytes.get(from..to).unwrap_or_default())
    }

    /// Returns the same bytes as a [`SharedBytes`]. While it exists, the window uses other memory.
    pub fn piece(&mut self, offset: u64, len: usize) -> Result<Piece, SourceError> {
        let (from, to) = self.range(offset, len)?;
        Ok(Piece {
            whole: Arc::clone(&self.bytes),
            from,
            to,
        })
    }

    /// Returns the next offset that is not in a hole.
    pub fn data_from(&self, offset: u64) -> u64 {
        self.source.data_from(&self.name, offset).max(offset)
    }

    /// Returns the place of these bytes in the window. Moves the window if necessary.
    fn range(&mut self, offset: u64, len: usize) -> Result<(usize, usize), SourceError> {
        let skipped = offset
            .checked_sub(self.start)
            .and_then(|skip| usize::try_from(skip).ok());
        if let Some(skip) = skipped
            && let Some(end) = skip.checked_add(len)
            && end <= self.bytes.len()
        {
            return Ok((skip, end));
        }
        self.fill(offset, len.max(self.ahead))?;
        Ok((0, len.min(self.bytes.len())))
    }

    fn fill(&mut self, offset: u64, len: usize) -> Result<(), SourceError> {
        if Arc::get_mut(&mut self.bytes).is_none() {
            self.bytes = Arc::default();
        }
        let bytes = Arc::make_mut(&mut self.bytes);
        self.source
            .read_into(&self.name, offset, len as u64, bytes)?;
        // Free the memory that one long block needed.
        bytes.shrink_to(self.ahead.saturating_mul(2));
        self.start = offset;
        Ok(())
    }
}
