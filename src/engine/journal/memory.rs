//! A disk in memory with errors on request, for tests.
//!
//! It can return every state that a crash may leave behind.

use std::{
    io,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use super::JournalDisk;

/// The error to simulate, and its time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum DiskFault {
    #[default]
    None,
    /// The disk is full after this many bytes.
    FullAfter(usize),
    /// Every write accepts at most this many bytes.
    ShortWrites(usize),
    /// The n-th sync fails, counted from 1. Later ones claim to succeed.
    SyncFails(usize),
    /// From the n-th sync on, nothing reaches the disk, and every call fails.
    FreezeAtSync(usize),
}

#[derive(Debug, Default)]
struct DiskState {
    bytes: Vec<u8>,
    synced: usize,
    syncs: usize,
    appends: usize,
    fault: DiskFault,
    frozen: bool,
}

/// A disk in memory. Clones share it.
#[derive(Debug, Clone, Default)]
pub struct MemoryDisk(Arc<Mutex<DiskState>>);

impl MemoryDisk {
    /// An empty disk with an error.
    pub fn with_fault(fault: DiskFault) -> Self {
        let disk = Self::default();
        disk.lock().fault = fault;
        disk
    }

    /// Everything that was written.
    pub fn written(&self) -> Vec<u8> {
        self.lock().bytes.clone()
    }

    /// Number of bytes that the last sync has saved.
    pub fn synced(&self) -> usize {
        self.lock().synced
    }

    /// Number of successful syncs.
    pub fn syncs(&self) -> usize {
        self.lock().syncs
    }

    /// Number of writes.
    pub fn appends(&self) -> usize {
        self.lock().appends
    }

    fn lock(&self) -> MutexGuard<'_, DiskState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl JournalDisk for MemoryDisk {
    fn append(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut inner = self.lock();
        if inner.frozen {
            return Err(io::Error::other("the disk is gone"));
        }
        inner.appends += 1;
        let accepted = match inner.fault {
            DiskFault::FullAfter(limit) => bytes.len().min(limit.saturating_sub(inner.bytes.len())),
            DiskFault::ShortWrites(limit) => bytes.len().min(limit),
            DiskFault::None | DiskFault::SyncFails(_) | DiskFault::FreezeAtSync(_) => bytes.len(),
        };
        if accepted == 0 && !bytes.is_empty() {
            return Err(io::Error::from(io::ErrorKind::StorageFull));
        }
        inner.bytes.extend(bytes.iter().take(accepted));
        Ok(accepted)
    }

    fn sync(&mut self) -> io::Result<()> {
        let mut inner = self.lock();
        let nth = inner.syncs + 1;
        match inner.fault {
            _ if inner.frozen => return Err(io::Error::other("the disk is gone")),
            DiskFault::FreezeAtSync(at) if nth >= at => {
                inner.frozen = true;
                return Err(io::Error::other("the disk is gone"));
            }
            DiskFault::SyncFails(at) if nth == at => {
                inner.fault = DiskFault::None;
                return Err(io::Error::other("input/output error"));
            }
            _ => {}
        }
        inner.syncs = nth;
        inner.synced = inner.bytes.len();
        Ok(())
    }
}
