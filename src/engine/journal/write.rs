//! Writes records.

use std::{fs::File, sync::Arc};

use super::{
    FILE_BYTES_MAX, FileDisk, JournalDisk, JournalError, LineHash, SessionDir, encode,
    lock::JournalLock, lost_file::JournalFile,
};
use session::Event;
use text::units::Stamp;

/// The end of a journal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct JournalHead {
    /// Number of the newest record; 0 if there is none.
    pub seq: u64,
    /// Hash of its line.
    pub hash: LineHash,
    /// Length of the file in bytes.
    pub bytes: u64,
}

impl JournalHead {
    /// The end of an empty journal.
    pub const EMPTY: Self = Self {
        seq: 0,
        hash: LineHash::NONE,
        bytes: 0,
    };
}

/// A journal that is open for writing. It holds the lock of its session.
#[derive(Debug)]
pub struct Journal {
    disk: Box<dyn JournalDisk>,
    head: JournalHead,
    closed: Option<String>,
    file: Option<Arc<JournalFile>>,
    _lock: Option<JournalLock>,
}

impl Journal {
    /// A journal that continues after `head`, without a directory and a lock.
    pub fn new(disk: Box<dyn JournalDisk>, head: JournalHead) -> Self {
        Self {
            disk,
            head,
            closed: None,
            file: None,
            _lock: None,
        }
    }

    pub(super) fn in_dir(
        file: File,
        head: JournalHead,
        journal_file: JournalFile,
        lock: JournalLock,
    ) -> Self {
        Self {
            file: Some(Arc::new(journal_file)),
            _lock: Some(lock),
            ..Self::new(Box::new(FileDisk(file)), head)
        }
    }

    /// Writes the events of a decision with one write and one sync. Afterwards they are on the disk. After an
    /// error, it is unknown whether they are, and the journal accepts no more events.
    pub fn append(&mut self, at: Stamp, events: &[Event]) -> Result<(), JournalError> {
        if let Some(why) = &self.closed {
            return Err(JournalError::Poisoned(why.clone()));
        }
        self.try_append(at, events)
            .inspect_err(|error| self.closed = Some(error.to_string()))
    }

    /// The end of the journal on the disk.
    pub fn head(&self) -> JournalHead {
        self.head
    }

    /// Why it accepts no more events, if it does not.
    pub fn closed_reason(&self) -> Option<&str> {
        self.closed.as_deref()
    }

    /// The directory of the session; `None` after [`Journal::new`].
    pub fn dir(&self) -> Option<&SessionDir> {
        self.file.as_ref().map(|journal_file| journal_file.dir())
    }

    /// The open file, to check whether it is still at its path; `None` after [`Journal::new`].
    pub fn file(&self) -> Option<Arc<JournalFile>> {
        self.file.clone()
    }

    fn try_append(&mut self, at: Stamp, events: &[Event]) -> Result<(), JournalError> {
        if events.is_empty() {
            return Ok(());
        }
        let first = self.head.seq + 1;
        let mut head = self.head;
        let mut batch = Vec::new();
        for event in events {
            head.seq += 1;
            let line = encode(head.seq, at, head.hash, event)
                .map_err(|why| JournalError::Refused { seq: head.seq, why })?;
            head.hash = LineHash::from_line(&line);
            batch.extend_from_slice(&line);
        }
        head.bytes += batch.len() as u64;
        if head.bytes > FILE_BYTES_MAX {
            return Err(JournalError::Refused {
                seq: first,
                why: format!("the journal would pass {FILE_BYTES_MAX} bytes"),
            });
        }
        self.write_all(&batch)
            .map_err(|source| JournalError::Disk {
                doing: "writing",
                seq: first,
                source,
            })?;
        self.disk.sync().map_err(|source| JournalError::Disk {
            doing: "syncing",
            seq: first,
            source,
        })?;
        // The directory gets its name after the first record.
        if let Some(journal_file) = self.file.as_ref().filter(|_| first > 1) {
            journal_file.check()?;
        }
        self.head = head;
        Ok(())
    }

    fn write_all(&mut self, mut bytes: &[u8]) -> std::io::Result<()> {
        while !bytes.is_empty() {
            // If the disk is full, the first write is short and the next one fails.
            match self.disk.append(bytes)? {
                0 => return Err(std::io::ErrorKind::WriteZero.into()),
                written => bytes = bytes.get(written..).unwrap_or_default(),
            }
        }
        Ok(())
    }
}
