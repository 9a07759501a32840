//! Triggers the surprises of a drill: follows the session's journal, and acts on the practice cluster.
//!
//! It acts only through the cluster's own services and on files below the cluster's directory.

use std::{
    fs::{self, File},
    io::{Read as _, Seek as _, SeekFrom},
    os::unix::process::CommandExt as _,
    path::{Path, PathBuf},
    process::Command,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use anyhow::{Context as _, bail};
use serde_json::Value;

use super::{
    record::DrillRecord,
    surprise::{Surprise, SurpriseKind, SurpriseTrigger, TriggeredSurprise},
};
use crate::practice_clusters::scripted::RunningSystem;
use engine::{
    journal::{SessionDir, SessionStore},
    system_clock,
};
use practice::{ControlReply, ControlVerb, PracticeService};
use session::SessionStart;

/// Time between two reads of the journal.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The practice cluster of a drill.
pub enum DrillCluster {
    Aurora(Box<practice::Cluster>),
    /// etcd, or the user's own system.
    Scripts(RunningSystem),
}

impl DrillCluster {
    /// Opens the practice cluster of a session. Returns `None` for any other cluster.
    pub fn for_session(opened: &SessionStart) -> Option<Self> {
        if let Some(system) = RunningSystem::for_session(opened) {
            return Some(Self::Scripts(system));
        }
        let dir = opened.inventory.practice_directory()?;
        let cluster = practice::Cluster::open(Path::new(dir)).ok()?;
        Some(Self::Aurora(Box::new(cluster)))
    }

    pub fn dir(&self) -> &Path {
        match self {
            Self::Aurora(cluster) => cluster.dir(),
            Self::Scripts(cluster) => cluster.dir(),
        }
    }

    /// Starts it, unless it runs.
    pub fn start(&self) -> anyhow::Result<()> {
        match self {
            Self::Aurora(cluster) => Ok(cluster.start()?),
            Self::Scripts(cluster) => cluster.start(),
        }
    }

    pub fn stop(&self) -> anyhow::Result<()> {
        match self {
            Self::Aurora(cluster) => Ok(cluster.down()?),
            Self::Scripts(cluster) => cluster.stop(),
        }
    }

    /// Triggers an event. Returns the name of a damaged file.
    fn trigger(&self, surprise: &Surprise) -> anyhow::Result<Option<String>> {
        let host = surprise.host.as_deref().unwrap_or_default();
        match (self, surprise.what) {
            // `Watcher` kills the session itself.
            (_, SurpriseKind::SessionKilled) => Ok(None),
            (Self::Scripts(system), SurpriseKind::Damage) => {
                let damage = surprise.damage.as_deref().unwrap_or_default();
                system.damage(&[damage]).map(|_| None)
            }
            (Self::Scripts(system), what) => {
                let printed = system.damage(&[&what.name(), host])?;
                Ok((what == SurpriseKind::NewestBackupDamaged).then_some(printed))
            }
            (Self::Aurora(cluster), SurpriseKind::NewestBackupDamaged) => {
                let schedulers = cluster.plan().schedulers.iter();
                let backups: Vec<PathBuf> = schedulers
                    .map(|scheduler| cluster.layout().home(&scheduler.name).backup_dir())
                    .collect();
                truncate_newest(&backups).map(Some)
            }
            (Self::Aurora(cluster), SurpriseKind::DiskFills) => {
                cluster.fill_disk(host)?;
                Ok(None)
            }
            (Self::Aurora(cluster), what) => {
                let (service, verb) = match what {
                    SurpriseKind::HostDies => (PracticeService::Machine, ControlVerb::Stop),
                    SurpriseKind::HostReturns => (PracticeService::Machine, ControlVerb::Start),
                    _ => (PracticeService::Scheduler, ControlVerb::Start),
                };
                match cluster.service(host, service, verb)? {
                    ControlReply::Refused { why } => bail!(why),
                    ControlReply::Running { .. } | ControlReply::Stopped { .. } => Ok(None),
                }
            }
        }
    }
}

/// Cuts the newest file in the middle, and returns its name.
fn truncate_newest(dirs: &[PathBuf]) -> anyhow::Result<String> {
    let files = dirs
        .iter()
        .filter_map(|dir| fs::read_dir(dir).ok())
        .flatten()
        .flatten()
        .filter(|entry| entry.path().is_file());
    // Names of Aurora's backups contain their time. All files of a new cluster are equally old.
    let newest = files
        .max_by_key(|entry| {
            (
                entry.file_name(),
                entry
                    .metadata()
                    .and_then(|metadata| metadata.modified())
                    .ok(),
            )
        })
        .context("there is no backup")?;
    let path = newest.path();
    let file = File::options().write(true).open(&path)?;
    let length = file.metadata()?.len();
    file.set_len(length / 2)
        .with_context(|| format!("cutting {}", path.display()))?;
    Ok(newest.file_name().to_string_lossy().into_owned())
}

/// The thread that triggers the surprises. Dropping this stops it.
pub struct SurpriseThread {
    stop: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Drop for SurpriseThread {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            drop(thread.join());
        }
    }
}

/// Starts to watch a session, if its drill has surprises left.
pub fn spawn_watcher(
    cluster: DrillCluster,
    sessions: &SessionStore,
    id: &str,
    began_ms: i64,
) -> anyhow::Result<Option<SurpriseThread>> {
    let dir = sessions.dir(id)?;
    let record = DrillRecord::read(dir.path())?.unwrap_or_default();
    if record.surprises.len() <= record.happened.len() {
        return Ok(None);
    }
    let stop = Arc::new(AtomicBool::new(false));
    let mut watcher = Watcher {
        cluster,
        dir,
        record,
        began_ms,
        offset: 0,
        steps: StepProgress::default(),
    };
    let stopped = Arc::clone(&stop);
    let thread = thread::Builder::new()
        .name("surprises".to_owned())
        .spawn(move || {
            while !stopped.load(Ordering::Relaxed) {
                watcher.poll();
                thread::sleep(POLL_INTERVAL);
            }
        })
        .context("starting the surprises")?;
    Ok(Some(SurpriseThread {
        stop,
        thread: Some(thread),
    }))
}

/// Ends the session as SIGKILL does, without a record in its journal, and replaces it with the next person's.
fn kill_session(dir: &SessionDir) {
    let Some(id) = dir.path().file_name() else {
        return;
    };
    drop(ui::restore_terminal());
    let options = std::env::args_os().filter(|word| word == "--plain" || word == "--headless");
    if let Ok(program) = std::env::current_exe() {
        // It returns only if it fails. Then the drill goes on without this event.
        let error = Command::new(program)
            .args(["drill", "--take-over"])
            .arg(id)
            .args(options)
            .exec();
        tell!("firstlight: the session could not be killed: {error}");
    }
}

struct Watcher {
    cluster: DrillCluster,
    dir: SessionDir,
    record: DrillRecord,
    began_ms: i64,
    /// Bytes of the journal that were read.
    offset: u64,
    steps: StepProgress,
}

/// The steps that the journal has shown so far.
#[derive(Default)]
struct StepProgress {
    waiting: Vec<String>,
    done: Vec<String>,
    /// True once the session is over. Then nothing more happens.
    is_over: bool,
}

impl StepProgress {
    fn push_line(&mut self, line: &[u8]) {
        let Ok(record) = serde_json::from_slice::<Value>(line) else {
            return;
        };
        let [ready, done] = ["/event/step_ready/step", "/event/step_done/step"]
            .map(|step| record.pointer(step)?.as_str().map(str::to_owned));
        self.waiting.extend(ready);
        self.done.extend(done);
        self.is_over |= record.pointer("/event/ended").is_some();
    }

    fn is_due(&self, when: &SurpriseTrigger, since_ms: i64) -> bool {
        match when {
            _ if self.is_over => false,
            SurpriseTrigger::After(step) => self.done.contains(step),
            SurpriseTrigger::While(step) => self.waiting.contains(step),
            SurpriseTrigger::At(ms) => since_ms >= i64::try_from(*ms).unwrap_or(i64::MAX),
        }
    }
}

impl Watcher {
    fn poll(&mut self) {
        // The next call reads what this one could not.
        drop(self.read_new_lines());
        let now = system_clock().utc_ms;
        for (number, surprise) in self.record.surprises.clone().into_iter().enumerate() {
            let mut happened = self.record.happened.iter();
            if happened.any(|past| past.number == number)
                || !self.steps.is_due(&surprise.when, now - self.began_ms)
            {
                continue;
            }
            let (file, failed) = match self.cluster.trigger(&surprise) {
                Ok(file) => (file, None),
                Err(error) => (None, Some(format!("{error:#}"))),
            };
            self.record.happened.push(TriggeredSurprise {
                number,
                at_ms: now,
                what: surprise.what,
                host: surprise.host,
                damage: surprise.damage,
                file,
                failed,
            });
            // If this fails, the debrief lacks the event, and the drill goes on.
            let written = self.record.write(self.dir.path());
            // Without the record, the next process would kill the session again.
            if surprise.what == SurpriseKind::SessionKilled && written.is_ok() {
                kill_session(&self.dir);
            }
        }
    }

    /// Reads the complete new lines of the journal.
    fn read_new_lines(&mut self) -> std::io::Result<()> {
        let mut file = File::open(self.dir.journal())?;
        file.seek(SeekFrom::Start(self.offset))?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;
        for line in bytes.split_inclusive(|byte| *byte == b'\n') {
            if line.ends_with(b"\n") {
                self.offset += line.len() as u64;
                self.steps.push_line(line);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_surprise_is_due_at_its_step_or_time() {
        let mut steps = StepProgress::default();
        steps.push_line(br#"{"event":{"step_ready":{"step":"commit"}}}"#);
        steps.push_line(br#"{"event":{"step_done":{"step":"stop-schedulers"}}}"#);
        steps.push_line(br#"{"event":"began"}"#);
        steps.push_line(b"half a li");
        for (when, has_come) in [
            (SurpriseTrigger::After("stop-schedulers".to_owned()), true),
            (SurpriseTrigger::After("commit".to_owned()), false),
            (SurpriseTrigger::While("commit".to_owned()), true),
            (SurpriseTrigger::At(5_000), true),
            (SurpriseTrigger::At(5_001), false),
        ] {
            assert_eq!(steps.is_due(&when, 5_000), has_come, "{when:?}");
        }
        steps.push_line(br#"{"event":{"ended":{"outcome":"practice is UP"}}}"#);
        assert!(!steps.is_due(&SurpriseTrigger::At(0), 5_000));
    }

    #[test]
    fn only_the_newest_backup_is_truncated() {
        let dir = tempfile::tempdir().unwrap();
        for (name, text) in [("backup-1", "older"), ("backup-2", "newest")] {
            fs::write(dir.path().join(name), text).unwrap();
        }
        assert_eq!(
            truncate_newest(&[dir.path().to_owned()]).unwrap(),
            "backup-2"
        );
        assert_eq!(fs::read(dir.path().join("backup-1")).unwrap(), b"older");
        assert_eq!(fs::read(dir.path().join("backup-2")).unwrap(), b"new");
        assert!(truncate_newest(&[dir.path().join("none")]).is_err());
    }
}
