//! Shows at a terminal how much of a long file has been read.

use std::{
    io::{self, IsTerminal as _, Write as _},
    path::Path,
    time::{Duration, Instant},
};

use text::{clean, truncate, words};

/// Time before the first line, and between two updates.
const INTERVAL: Duration = Duration::from_secs(1);
/// Columns for the name.
const NAME_WIDTH: usize = 40;

/// A line on the terminal that is overwritten, and removed at the end.
pub(super) struct ReadProgress {
    name: String,
    len: u64,
    updated: Option<Instant>,
    is_shown: bool,
}

impl ReadProgress {
    /// Prints nothing if standard error is not a terminal.
    pub fn new(path: &Path, len: u64) -> Self {
        let name = path
            .file_name()
            .unwrap_or(path.as_os_str())
            .to_string_lossy();
        let name = truncate(&clean::line(&*name).to_string(), NAME_WIDTH, '…');
        Self {
            name,
            len,
            updated: io::stderr().is_terminal().then(Instant::now),
            is_shown: false,
        }
    }

    /// Updates the line. `read` is the number of bytes so far.
    pub fn update(&mut self, read: u64) {
        let Some(updated) = self.updated.filter(|updated| updated.elapsed() >= INTERVAL) else {
            return;
        };
        self.updated = Some(updated + updated.elapsed());
        self.is_shown = true;
        let (read, len) = (words::bytes(read), words::bytes(self.len));
        // If the terminal was closed, nobody is waiting.
        let _ = write!(io::stderr(), "\r\x1b[K{}: {read} of {len} read", self.name);
    }
}

impl Drop for ReadProgress {
    fn drop(&mut self) {
        if self.is_shown {
            let _ = write!(io::stderr(), "\r\x1b[K");
        }
    }
}
