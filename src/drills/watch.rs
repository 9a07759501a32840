//! Triggers the surprises of a drill: follows the session's journal, and acts on the practice cluster.
//!
//! It acts only through the cluster's own services and on files below the cluster's directory.

use std::{
    fs::File,
    io::{Read as _, Seek as _, SeekFrom},
    os::unix::process::CommandExt as _,
    process::Command,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use anyhow::Context as _;
use serde_json::Value;

use super::{
    record::DrillRecord,
    surprise::{SurpriseKind, SurpriseTrigger, TriggeredSurprise},
};
use crate::practice_clusters::PracticeCluster;
use engine::{
    journal::{SessionDir, SessionStore},
    system_clock,
};

/// Time between two reads of the journal.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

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
    cluster: Box<dyn PracticeCluster>,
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
    cluster: Box<dyn PracticeCluster>,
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
            let target = surprise.damage.as_deref().or(surprise.host.as_deref());
            let (file, failed) = match self
                .cluster
                .trigger(surprise.what, target.unwrap_or_default())
            {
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
}
