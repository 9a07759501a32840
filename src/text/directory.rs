//! Interface to the bytes of a directory, for parsers that do no I/O themselves.
//!
//! The caller provides a [`DirSource`] for a local directory, a copy or another host. If a program writes to the
//! directory, two reads may give different results.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// One name in the directory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileEntry {
    /// Bare file name, without any separator.
    pub name: String,
    /// Length in bytes when it was listed.
    pub len: u64,
    /// Changes when the file is written or replaced; constant if the source cannot tell.
    #[serde(default)]
    pub stamp: u64,
}

/// Why a directory or a file could not be read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum DirError {
    /// The directory or file does not exist.
    #[error("no such file or directory")]
    NotFound,
    /// Neither the directory nor its parent exists.
    #[error("neither the directory nor its parent exists")]
    NoParent,
    /// This user is not allowed to read it; another user may be.
    #[error("permission denied")]
    Denied,
    /// The path is not a directory.
    #[error("not a directory")]
    NotADirectory,
    /// A name in the directory is not a regular file.
    #[error("not a regular file")]
    NotAFile,
    /// Longer than the given limit.
    #[error("{len} bytes; the limit is {limit}")]
    TooLarge {
        /// Length in bytes.
        len: u64,
        /// The limit in bytes.
        limit: u64,
    },
    /// The file changed or disappeared while it was read.
    #[error("changed while it was being read")]
    Changed,
    /// Any other error of the system.
    #[error("{0}")]
    Io(String),
}

impl DirError {
    /// Returns the text of the system error that the real program would get.
    pub fn os_message(&self) -> String {
        let message = match self {
            Self::NotFound | Self::NoParent => "No such file or directory",
            Self::Denied => "Permission denied",
            Self::NotADirectory => "Not a directory",
            Self::NotAFile => "Is a directory",
            Self::TooLarge { .. } | Self::Changed => "Input/output error",
            Self::Io(text) => text
                .split_once(" (os error")
                .map_or(text.as_str(), |(message, _)| message),
        };
        message.to_owned()
    }
}

/// A directory as bytes.
pub trait DirSource {
    /// The directory, as the real program would print it in errors.
    fn path(&self) -> &str;
    /// Returns all names in the directory. If it does not exist: [`DirError::NotFound`].
    fn list(&self) -> Result<Vec<FileEntry>, DirError>;
    /// Reads `len` bytes of a file from `offset`, or fewer at its end. Never allocates more than the file has.
    fn read_at(&self, name: &str, offset: u64, len: u64) -> Result<Vec<u8>, DirError>;
    /// Like [`Self::read_at`], but reads into an existing buffer, whose content is replaced even after an error.
    fn read_into(
        &self,
        name: &str,
        offset: u64,
        len: u64,
        buffer: &mut Vec<u8>,
    ) -> Result<(), DirError> {
        buffer.clear();
        *buffer = self.read_at(name, offset, len)?;
        Ok(())
    }
    /// Returns the next offset from `offset` on that is not in a hole. Returns `offset` if the source cannot
    /// tell, and the file's length if only a hole follows.
    fn next_data_offset(&self, _name: &str, offset: u64) -> u64 {
        offset
    }
    /// Reads a whole file of at most `limit` bytes.
    fn read(&self, name: &str, limit: u64) -> Result<Vec<u8>, DirError> {
        let bytes = self.read_at(name, 0, limit.saturating_add(1))?;
        let len = bytes.len() as u64;
        if len > limit {
            Err(DirError::TooLarge { len, limit })
        } else {
            Ok(bytes)
        }
    }
}

/// A directory in memory.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MemoryDir {
    path: String,
    by_name: BTreeMap<String, Vec<u8>>,
    is_missing: bool,
}

impl MemoryDir {
    /// Creates a directory at `path` with these files.
    pub fn new(path: impl Into<String>, files: BTreeMap<String, Vec<u8>>) -> Self {
        Self {
            path: path.into(),
            by_name: files,
            is_missing: false,
        }
    }

    /// Creates a directory that does not exist.
    pub fn missing(path: impl Into<String>) -> Self {
        Self {
            is_missing: true,
            ..Self::new(path, BTreeMap::new())
        }
    }

    /// Returns the bytes of one file, to change them.
    pub fn get_mut(&mut self, name: &str) -> Option<&mut Vec<u8>> {
        self.by_name.get_mut(name)
    }

    /// All files by name.
    pub fn files(&self) -> &BTreeMap<String, Vec<u8>> {
        &self.by_name
    }
}

impl DirSource for MemoryDir {
    fn path(&self) -> &str {
        &self.path
    }

    fn list(&self) -> Result<Vec<FileEntry>, DirError> {
        if self.is_missing {
            return Err(DirError::NotFound);
        }
        Ok(self
            .by_name
            .iter()
            .map(|(name, bytes)| FileEntry {
                name: name.clone(),
                len: bytes.len() as u64,
                stamp: 0,
            })
            .collect())
    }

    fn read_at(&self, name: &str, offset: u64, len: u64) -> Result<Vec<u8>, DirError> {
        let bytes = self.by_name.get(name).ok_or(DirError::NotFound)?;
        let start = usize::try_from(offset)
            .unwrap_or(usize::MAX)
            .min(bytes.len());
        let end = start
            .saturating_add(usize::try_from(len).unwrap_or(usize::MAX))
            .min(bytes.len());
        Ok(bytes.get(start..end).unwrap_or_default().to_vec())
    }
}
