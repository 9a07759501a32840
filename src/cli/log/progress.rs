//! Shows at a terminal how much of a long file has been read.

use std::{
    io::{self, IsTerminal as _, Write as _},
    path::Path,
    time::{Duration, Instant},
};

use text::{clean, cut, words};

/// Time before the first line, and between two updates.
const EVERY: Duration = Duration::from_secs(1);
/// Columns for the name.
const NAME: usize = 40;

/// A line on the terminal that is overwritten, and removed at the end.
pub(super) struct Progress {
    name: String,
    len: u64,
    told: Option<Instant>,
    shown: bool,
}

impl Progress {
    /// Prints nothing if standard error is not a terminal.
    pub fn of(path: &Path, len: u64) -> Self {
        let name = path
            .file_name()
            .unwrap_or(path.as_os_str())
            .to_string_lossy();
        let name = cut(&clean::line(&*name), NAME, '…');
        Self {
            name,
            len,
            told: io::stderr().is_terminal().then(Instant::now),
            shown: false,
        }
    }

    /// Updates the line. `read` is the number of bytes so far.
    pub fn at(&mut self, read: u64) {
        let Some(updated) = self.told.filter(|updated| updated.elapsed() >= EVERY) else {
            return;
        };
        self.told = Some(updated + updated.elapsed());
        self.shown = true;
        let (read, len) = (words::bytes(read), words::bytes(self.len));
        // If the terminal was closed, nobody is waiting.
        let _ = write!(io::stderr(), "\r\x1b[K{}: {read} of {len} read", self.name);
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if self.shown {
            let _ = write!(io::stderr(), "\r\x1b[K");
        }
    }
}
