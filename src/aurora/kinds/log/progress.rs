//! Reports the progress while a large directory is read.

use std::{
    cell::Cell,
    time::{Duration, Instant},
};

use actions::{Sink, context::Context};
use logs::replog::{DirError, DirSource, FileEntry};

/// Time between two messages.
const MESSAGE_INTERVAL: Duration = Duration::from_secs(5);

/// Reads a replica's directory on the step's host, in a separate thread.
pub(crate) async fn read_replica<T: Send + 'static>(
    context: &Context<'_>,
    path: &str,
    read: impl FnOnce(&dyn DirSource) -> T + Send + 'static,
) -> Result<T, String> {
    let source = ProgressSource {
        inner: context.host.open_directory(path),
        sink: context.sink.clone(),
        total_bytes: Cell::new(0),
        read_bytes: Cell::new(0),
        last_message: Cell::new(Instant::now()),
    };
    let read = tokio::task::spawn_blocking(move || read(&source)).await;
    read.map_err(|error| format!("could not read {path}: {error}"))
}

/// A replica's directory that reports how much of it was read.
struct ProgressSource {
    inner: Box<dyn DirSource + Send>,
    sink: Sink,
    /// Total size of the files.
    total_bytes: Cell<u64>,
    read_bytes: Cell<u64>,
    last_message: Cell<Instant>,
}

impl ProgressSource {
    fn report_progress(&self, bytes: usize) {
        let read = self.read_bytes.get() + bytes as u64;
        self.read_bytes.set(read);
        if self.last_message.get().elapsed() >= MESSAGE_INTERVAL {
            self.last_message.set(Instant::now());
            // Some files are read twice, so the message gives no percentage.
            let (read, all) = (read >> 20, self.total_bytes.get() >> 20);
            self.sink
                .note(&format!("{}: {read} of {all} MiB read", self.inner.path()));
        }
    }
}

impl DirSource for ProgressSource {
    fn path(&self) -> &str {
        self.inner.path()
    }

    fn list(&self) -> Result<Vec<FileEntry>, DirError> {
        let entries = self.inner.list()?;
        self.total_bytes
            .set(entries.iter().map(|entry| entry.len).sum());
        Ok(entries)
    }

    fn read_at(&self, name: &str, offset: u64, len: u64) -> Result<Vec<u8>, DirError> {
        let bytes = self.inner.read_at(name, offset, len)?;
        self.report_progress(bytes.len());
        Ok(bytes)
    }

    fn next_data_offset(&self, name: &str, offset: u64) -> u64 {
        self.inner.next_data_offset(name, offset)
    }

    fn read_into(
        &self,
        name: &str,
        offset: u64,
        len: u64,
        buffer: &mut Vec<u8>,
    ) -> Result<(), DirError> {
        self.inner.read_into(name, offset, len, buffer)?;
        self.report_progress(buffer.len());
        Ok(())
    }
}
