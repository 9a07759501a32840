//! Writes the report next to a session's journal, as Markdown and HTML, after each step and each decision. It exists
//! after a crash, too.
//!
//! It must never slow the session down. It reads the journal from the disk in its own thread, pauses between two
//! reports, and writes nothing if the disk is nearly full, because the journal needs the space.

use std::{
    fs::OpenOptions,
    io::Write as _,
    os::unix::fs::OpenOptionsExt as _,
    path::Path,
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use anyhow::Context as _;
use tokio::{sync::watch, task::JoinHandle};

use super::sessions::load;
use crate::Hooks;
use engine::{
    SessionSnapshot,
    journal::{SessionDir, SessionStore},
};
use session::{State, StepStatus};

/// Shortest time between two reports of a running session.
const PAUSE_MIN: Duration = Duration::from_secs(1);
/// The pause after a report is this many times longer than writing it took.
const PAUSE_FACTOR: u32 = 20;
/// Longest pause.
const PAUSE_MAX: Duration = Duration::from_secs(10);
/// Free bytes on the disk below which no report is written.
const FREE_BYTES_MIN: u64 = 64 << 20;
/// Longest wait for the last report.
const FINISH_TIMEOUT: Duration = Duration::from_secs(5);

/// The report of a running session.
#[derive(Clone)]
pub struct ReportWriter {
    sessions: SessionStore,
    id: String,
    dir: SessionDir,
    hooks: &'static Hooks,
    /// Only one thread writes at a time.
    write_lock: Arc<Mutex<()>>,
}

impl ReportWriter {
    pub fn new(sessions: &SessionStore, id: &str, dir: &SessionDir, hooks: &'static Hooks) -> Self {
        Self {
            hooks,
            sessions: sessions.clone(),
            id: id.to_owned(),
            dir: dir.clone(),
            write_lock: Arc::default(),
        }
    }

    /// Keeps the report up to date until the task is aborted.
    pub fn follow(&self, mut snapshots: watch::Receiver<SessionSnapshot>) -> JoinHandle<()> {
        let report = self.clone();
        tokio::spawn(async move {
            let mut last_written = None;
            loop {
                tokio::time::sleep(PAUSE_MIN).await;
                let progress = progress_counts(&snapshots.borrow_and_update().state);
                if last_written != Some(progress) {
                    last_written = Some(progress);
                    let (began, report) = (Instant::now(), report.clone());
                    let written = tokio::task::spawn_blocking(move || {
                        // Only the last report prints its error.
                        if free_bytes(report.dir.path()) >= FREE_BYTES_MIN {
                            drop(report.write());
                        }
                    });
                    drop(written.await);
                    tokio::time::sleep((began.elapsed() * PAUSE_FACTOR).min(PAUSE_MAX)).await;
                }
                if snapshots.changed().await.is_err() {
                    return;
                }
            }
        })
    }

    /// Writes the last report.
    pub async fn finish(&self) {
        let report = self.clone();
        let written = tokio::time::timeout(
            FINISH_TIMEOUT,
            tokio::task::spawn_blocking(move || report.write()),
        )
        .await;
        let why = match written {
            Ok(Ok(Ok(()))) => return,
            Ok(Ok(Err(error))) => format!("{error:#}"),
            Ok(Err(error)) => error.to_string(),
            Err(_) => {
                tell!(
                    "firstlight: writing the report takes more than {}, so its files may be out of date. `firstlight report {}` prints the current one.",
                    text::words::std_duration(FINISH_TIMEOUT),
                    self.id
                );
                return;
            }
        };
        warn_not_written(&self.id, &why);
    }

    fn write(&self) -> anyhow::Result<()> {
        let _turn = self
            .write_lock
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let (records, state) = load(self.sessions.root(), &self.id)?;
        let story = (self.hooks.build_report)(self.sessions.root(), &records, &state);
        for (name, text) in [
            ("report.md", ui::report::markdown(&story)),
            ("report.html", ui::report::html(&story)),
        ] {
            replace_file(&self.dir.path().join(name), &text, 0o600)?;
        }
        Ok(())
    }
}

/// Writes the report of a session that is not running.
pub fn rewrite(sessions: &SessionStore, id: &str, hooks: &'static Hooks) {
    let dir = sessions.dir(id).map_err(anyhow::Error::from);
    if let Err(error) = dir.and_then(|dir| ReportWriter::new(sessions, id, &dir, hooks).write()) {
        warn_not_written(id, &format!("{error:#}"));
    }
}

fn warn_not_written(id: &str, why: &str) {
    tell!("firstlight: could not write the report: {why}. `firstlight report {id}` prints it.");
}

/// Describes where the report is.
pub fn describe_paths(dir: &SessionDir) -> String {
    format!(
        "{}, and report.html next to it",
        dir.path().join("report.md").display()
    )
}

/// Counts the things that require a new report: finished steps, decisions, notes, the end.
fn progress_counts(state: &State) -> [usize; 7] {
    let steps = state.steps.iter();
    [
        steps
            .clone()
            .filter(|step| matches!(step.status, StepStatus::Closed(_)))
            .count(),
        steps.filter(|step| step.confirmed).count(),
        state.answers.len(),
        state.overrides.len() + state.notes.len() + state.excluded_hosts.len(),
        state
            .attempts
            .values()
            .filter(|attempt| attempt.doubt.is_some())
            .count(),
        usize::from(state.end_reason().is_some()),
        usize::from(state.is_over()),
    ]
}

/// Replaces a file completely or not at all. The mode counts for a new file.
pub fn replace_file(path: &Path, text: &str, mode: u32) -> anyhow::Result<()> {
    let temporary = path.with_extension("new");
    let written = OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(true)
        .mode(mode)
        .open(&temporary)
        .and_then(|mut file| file.write_all(text.as_bytes()))
        .and_then(|()| std::fs::rename(&temporary, path));
    if written.is_err() {
        // An incomplete file on a full disk only takes space.
        drop(std::fs::remove_file(&temporary));
    }
    written.with_context(|| format!("writing {}", path.display()))
}

fn free_bytes(dir: &Path) -> u64 {
    rustix::fs::statvfs(dir).map_or(0, |disk| disk.f_bavail.saturating_mul(disk.f_frsize))
}
