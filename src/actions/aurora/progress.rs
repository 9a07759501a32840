//! Reports the progress while a large directory is read.

use std::{
    cell::Cell,
    time::{Duration, Instant},
};

use crate::{Sink, context::Context};
use logs::replog::{FileEntry, Source, SourceError};

/// Time between two messages.
const EVERY: Duration = Duration::from_secs(5);

/// Reads a replica's directory on the step's host, in a separate thread.
pub(super) async fn read_replica<T: Send + 'static>(
    context: &Context<'_>,
    path: &str,
    read: impl FnOnce(&dyn Source) -> T + Send + 'static,
) -> Result<T, String> {
    let source = WithProgress {
        inner: context.host.log_source(path),
        sink: context.sink.clone(),
        all: Cell::new(0),
        read: Cell::new(0),
        said: Cell::new(Instant::now()),
    };
    let read = tokio::task::spawn_blocking(move || read(&source)).await;
    read.map_err(|error| format!("could not read {path}: {error}"))
}

/// A replica's directory that reports how much of it was read.
struct WithProgress {
    inner: Box<dyn Source + Send>,
    sink: Sink,
    /// Total size of the files.
    all: Cell<u64>,
    read: Cell<u64>,
    said: Cell<Instant>,
}

impl WithProgress {
    fn tell(&self, bytes: usize) {
        let read = self.read.get() + bytes as u64;
        self.read.set(read);
        if self.said.get().elapsed() >= EVERY {
            self.said.set(Instant::now());
            // Some files are read twice, so the message gives no percentage.
            let (read, all) = (read >> 20, self.all.get() >> 20);
            self.sink
                .note(&format!("{}: {read} of {all} MiB read", self.inner.path()));
        }
    }
}

impl Source for WithProgress {
    fn path(&self) -> &str {
        self.inner.path()
    }

    fn list(&self) -> Result<Vec<FileEntry>, SourceError> {
        let entries = self.inner.list()?;
        self.all.set(entries.iter().map(|entry| entry.len).sum());
        Ok(entries)
    }

    fn read_at(&self, name: &str, offset: u64, len: u64) -> Result<Vec<u8>, SourceError> {
        let bytes = self.inner.read_at(name, offset, len)?;
        self.tell(bytes.len());
        Ok(bytes)
    }

    fn data_from(&self, name: &str, offset: u64) -> u64 {
        self.inner.data_from(name, offset)
    }

    fn read_into(
        &self,
        name: &str,
        offset: u64,
        len: u64,
        buffer: &mut Vec<u8>,
    ) -> Result<(), SourceError> {
        self.inner.read_into(name, offset, len, buffer)?;
        self.tell(buffer.len());
        Ok(())
    }
}
