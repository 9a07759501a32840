//! Ensures that only one process writes a journal, with a lock on a file that names the process.
//!
//! The lock ends with the process, even if it is killed. The text in the file may stay, but means nothing without the
//! lock.

use std::{
    fs::{File, TryLockError},
    io::{self, Read, Seek, Write},
    path::Path,
    time::Duration,
};

use super::{
    JournalError, SessionDir,
    store::{io_error, private_file_options},
    utc_text,
};
use text::units::Stamp;

/// Other processes take the lock for a moment when they list sessions, so a writer tries this often.
const TRIES: u32 = 5;
const PAUSE: Duration = Duration::from_millis(20);

/// In an isolated practice: the process that the user sees.
pub const PID_VARIABLE: &str = "FIRSTLIGHT_OUTER_PID";

/// Longest text in a lock file, in bytes.
const TEXT_BYTES_MAX: u64 = 4096;

/// The process that drives a session.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JournalHolder {
    pub pid: u32,
    /// The person who started it.
    pub operator: String,
    pub machine: String,
    /// When it took the lock, in UTC.
    pub since: String,
}

impl JournalHolder {
    pub fn this_process(operator: &str, machine: &str, since: Stamp) -> Self {
        let outside = std::env::var(PID_VARIABLE)
            .ok()
            .and_then(|pid| pid.parse().ok());
        Self {
            pid: outside.unwrap_or_else(std::process::id),
            operator: operator.to_owned(),
            machine: machine.to_owned(),
            since: utc_text(since.utc_ms),
        }
    }

    fn to_file_text(&self) -> String {
        let [operator, machine] =
            [&self.operator, &self.machine].map(|text| text.replace(char::is_control, " "));
        format!(
            "pid {}\noperator {operator}\nmachine {machine}\nsince {}\n",
            self.pid, self.since
        )
    }

    fn parse(text: &str) -> Self {
        let find = |key: &str| {
            let value = text
                .lines()
                .find_map(|line| line.strip_prefix(key)?.strip_prefix(' '));
            value
                .unwrap_or("unknown")
                .chars()
                .filter(|c| !c.is_control())
                .collect::<String>()
        };
        Self {
            pid: find("pid").parse().unwrap_or(0),
            operator: find("operator"),
            machine: find("machine"),
            since: find("since"),
        }
    }
}

impl std::fmt::Display for JournalHolder {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "{} on {}, process {}, since {}",
            self.operator, self.machine, self.pid, self.since
        )
    }
}

/// The lock. It is released when this is dropped.
#[derive(Debug)]
pub(super) struct JournalLock {
    _file: File,
}

/// Locks a session's directory, and writes the holder into the lock file. `session` is for the error.
pub(super) fn acquire(
    dir: &SessionDir,
    session: &str,
    holder: &JournalHolder,
) -> Result<JournalLock, JournalError> {
    let path = &dir.lock_file();
    let mut file = private_file_options()
        .read(true)
        .write(true)
        .create(true)
        .truncate(false)
        .open(path)
        .map_err(io_error("locking", path))?;
    for attempt in 1..=TRIES {
        match file.try_lock() {
            Ok(()) => {
                write_holder(&mut file, holder).map_err(io_error("locking", path))?;
                return Ok(JournalLock { _file: file });
            }
            Err(TryLockError::WouldBlock) if attempt < TRIES => std::thread::sleep(PAUSE),
            Err(TryLockError::WouldBlock) => {}
            Err(TryLockError::Error(source)) => return Err(io_error("locking", path)(source)),
        }
    }
    Err(JournalError::Locked {
        session: session.to_owned(),
        by: read_holder(&mut file).map_err(io_error("locking", path))?,
    })
}

/// The holder of the lock, if there is one. A missing file is not locked.
pub(super) fn current_holder(path: &Path) -> io::Result<Option<JournalHolder>> {
    let mut file = match File::open(path) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    match file.try_lock_shared() {
        Ok(()) => Ok(None),
        Err(TryLockError::WouldBlock) => read_holder(&mut file).map(Some),
        Err(TryLockError::Error(error)) => Err(error),
    }
}

fn write_holder(file: &mut File, holder: &JournalHolder) -> io::Result<()> {
    file.set_len(0)?;
    file.rewind()?;
    file.write_all(holder.to_file_text().as_bytes())
}

fn read_holder(file: &mut File) -> io::Result<JournalHolder> {
    let mut bytes = Vec::new();
    file.rewind()?;
    file.take(TEXT_BYTES_MAX).read_to_end(&mut bytes)?;
    Ok(JournalHolder::parse(&String::from_utf8_lossy(&bytes)))
}
