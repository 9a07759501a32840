//! A trait for the file of the journal, and the real file.

use std::{
    fs::File,
    io::{self, Write},
};

/// A file that only grows.
pub trait JournalDisk: Send + std::fmt::Debug {
    /// Writes at the end, and returns the number of written bytes.
    fn append(&mut self, bytes: &[u8]) -> io::Result<usize>;

    /// Returns when everything is on the disk.
    fn sync(&mut self) -> io::Result<()>;
}

/// A real file, opened for appending.
#[derive(Debug)]
pub struct FileDisk(pub File);

impl JournalDisk for FileDisk {
    fn append(&mut self, bytes: &[u8]) -> io::Result<usize> {
        loop {
            match self.0.write(bytes) {
                // A signal came before anything was written.
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                other => return other,
            }
        }
    }

    fn sync(&mut self) -> io::Result<()> {
        self.0.sync_data()
    }
}
