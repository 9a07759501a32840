//! The log for debugging: `debug.log` in the session's directory, if `FIRSTLIGHT_LOG` is set. It never touches the screen.

use std::{fs::OpenOptions, os::unix::fs::OpenOptionsExt as _, path::Path, sync::Mutex};

use tracing::Level;
use tracing_subscriber::{filter::Targets, fmt, prelude::*};

/// Libraries are left out, because they may log what they send.
const PACKAGES: [&str; 2] = ["actions", "aurora_kinds"];

pub fn start(session_dir: &Path) {
    if std::env::var_os("FIRSTLIGHT_LOG").is_none_or(|value| value.is_empty() || value == "0") {
        return;
    }
    let path = session_dir.join("debug.log");
    match OpenOptions::new()
        .create(true)
        .append(true)
        .mode(0o600)
        .open(&path)
    {
        Ok(file) => {
            let lines = fmt::layer()
                .with_writer(Mutex::new(file))
                .with_target(false)
                .log_internal_errors(false);
            let ours = Targets::new().with_targets(PACKAGES.map(|package| (package, Level::DEBUG)));
            // A process that resumes its own session has the log already.
            drop(tracing::subscriber::set_global_default(
                tracing_subscriber::registry().with(lines).with(ours),
            ));
        }
        Err(error) => tell!("firstlight: cannot write {}: {error}", path.display()),
    }
}
