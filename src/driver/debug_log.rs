//! The log for debugging: `debug.log` in the session's directory, if `FIRSTLIGHT_LOG` is set. It never touches the screen.

use std::{
    fs::{File, OpenOptions},
    io::{self, Write},
    os::unix::fs::OpenOptionsExt as _,
    path::Path,
    sync::Mutex,
};

use tracing::Level;
use tracing_subscriber::{filter::Targets, fmt, prelude::*};

use hosts::lock;

/// Libraries are left out, because they may log what they send.
const PACKAGES: [&str; 3] = ["actions", "aurora_kinds", "hosts"];
const EARLY_BYTES_MAX: usize = 1 << 20;

enum Output {
    /// The hosts are connected before the session has a directory.
    Early(Vec<u8>),
    File(File),
}

static OUTPUT: Mutex<Output> = Mutex::new(Output::Early(Vec::new()));

struct Lines;

impl Write for Lines {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        match &mut *lock(&OUTPUT) {
            Output::Early(lines) if lines.len() < EARLY_BYTES_MAX => lines.write(line),
            Output::Early(_) => Ok(line.len()),
            Output::File(file) => file.write(line),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Keeps the lines from now on. Returns false if no log is wanted.
pub fn collect() -> bool {
    let is_wanted =
        std::env::var_os("FIRSTLIGHT_LOG").is_some_and(|value| !value.is_empty() && value != "0");
    if is_wanted {
        let lines = fmt::layer()
            .with_writer(|| Lines)
            .with_target(false)
            .log_internal_errors(false);
        let ours = Targets::new().with_targets(PACKAGES.map(|package| (package, Level::DEBUG)));
        // Only the first call has an effect.
        drop(tracing::subscriber::set_global_default(
            tracing_subscriber::registry().with(lines).with(ours),
        ));
    }
    is_wanted
}

pub fn start(session_dir: &Path) {
    let path = session_dir.join("debug.log");
    if collect()
        && let Err(error) = write_to(&path)
    {
        tell!("firstlight: cannot write {}: {error}", path.display());
    }
}

fn write_to(path: &Path) -> io::Result<()> {
    let mut file = OpenOptions::new()
        .create(true)
        .append(true)
        .mode(0o600)
        .open(path)?;
    let mut output = lock(&OUTPUT);
    if let Output::Early(lines) = &*output {
        file.write_all(lines)?;
    }
    *output = Output::File(file);
    Ok(())
}
