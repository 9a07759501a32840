//! Errors of the journal. Each message says where the problem is and what to do.

use std::{io, path::PathBuf};

use thiserror::Error;

use super::JournalHolder;

/// The problem with a line.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum LineDamage {
    /// Its end is missing.
    #[error("it is cut off")]
    CutOff,
    /// It has NUL bytes.
    #[error("it contains NUL bytes, which a disk leaves after a lost write")]
    Nul,
    /// Its checksum is wrong.
    #[error("its checksum does not match its bytes")]
    Checksum,
    /// It does not continue the previous line.
    #[error(
        "its `prev` is not the hash of the previous line: a line was changed, removed or inserted"
    )]
    Chain,
    /// A number is missing or repeated.
    #[error("its number is {found} instead of {expected}: a line was removed or inserted")]
    Sequence {
        /// The expected number.
        expected: u64,
        /// The number in the line.
        found: u64,
    },
    /// `at` and `utc_ms` differ.
    #[error("its `at` and its `utc_ms` are different times")]
    Time,
    /// Another version has written it.
    #[error("it has format {0}, this version reads format {format}: use the version that wrote it", format = super::FORMAT)]
    Version(u64),
    /// This version does not know its event, or a part of it.
    #[error("this version does not know its event: {0}")]
    UnknownEvent(String),
    /// It does not have the form of a record.
    #[error("it is not a record: {0}")]
    Shape(String),
    #[error("it is longer than {max} bytes", max = super::LINE_BYTES_MAX)]
    TooLong,
}

impl LineDamage {
    /// True if an interrupted write can leave such a last line.
    pub(super) fn may_be_torn(&self) -> bool {
        matches!(self, Self::CutOff | Self::Nul | Self::Checksum)
    }
}

/// An error of the journal.
#[derive(Debug, Error)]
pub enum JournalError {
    /// A line before the last one is damaged or unknown.
    #[error(
        "journal {path}, line {line} (byte {offset}): {what}. Firstlight cannot continue the session from it. \
         Keep the directory as evidence; `firstlight journal show` prints the lines before the damage"
    )]
    Damaged {
        path: PathBuf,
        /// Number of the line, counted from 1.
        line: u64,
        /// Start of the line in bytes.
        offset: u64,
        what: LineDamage,
    },
    /// There is no complete record.
    #[error("journal {0} has no complete record: the session did nothing yet, so start a new one")]
    Empty(PathBuf),
    #[error("journal {path} is longer than {bytes_max} bytes: Firstlight does not read it", bytes_max = super::FILE_BYTES_MAX)]
    TooLarge { path: PathBuf },
    /// Another process writes it.
    #[error("session {session} is driven by {by}; you can only watch it")]
    Locked {
        session: String,
        /// That process.
        by: JournalHolder,
    },
    /// There is no such session.
    #[error("there is no session {word} in {root}; `firstlight sessions` lists them")]
    NoSuchSession {
        /// The requested id.
        word: String,
        /// The directory of the sessions.
        root: PathBuf,
    },
    /// Several ids start like that.
    #[error("{} sessions begin with {word}: {}", ids.len(), ids.join(", "))]
    Ambiguous {
        /// The requested id.
        word: String,
        ids: Vec<String>,
    },
    /// The id is not allowed as the name of a directory.
    #[error("{0:?} cannot be a session's id: lower-case letters, digits and dashes, at most {max}", max = super::id::ID_CHARS_MAX)]
    BadId(String),
    /// The session already exists.
    #[error("session {0} already exists")]
    Exists(String),
    /// An error with a file or directory.
    #[error("{doing} {path}: {source}")]
    Io {
        /// What failed.
        doing: &'static str,
        /// The file or directory.
        path: PathBuf,
        source: io::Error,
    },
    /// An event cannot be written.
    #[error("event {seq} cannot be written: {why}")]
    Refused {
        /// Its number.
        seq: u64,
        why: String,
    },
    /// Writing to the disk failed, so it is unknown whether the record is there.
    #[error(
        "{doing} record {seq}: {source}. Nothing more is written. Free or repair the disk, then resume the session"
    )]
    Disk {
        /// Writing or syncing.
        doing: &'static str,
        /// Number of the first record.
        seq: u64,
        source: io::Error,
    },
    /// Someone removed or replaced the file during the session.
    #[error("someone removed or replaced the journal {path} during the session; {then}")]
    Vanished {
        path: PathBuf,
        /// The next thing to do.
        then: &'static str,
    },
    /// The journal accepts no more records after an earlier error.
    #[error("the journal was closed after an error: {0}")]
    Poisoned(String),
}
