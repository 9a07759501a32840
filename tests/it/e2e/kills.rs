//! The program is killed repeatedly during a recovery, and resumed each time. The recovery ends as
//! usual, and no destructive action runs twice.

use std::{
    collections::BTreeSet,
    fs::File,
    io::{Read as _, Seek as _, SeekFrom},
    path::Path,
    time::Duration,
};

use rustix::process::Signal;

use super::{
    cluster_checks::{Before, log_lines},
    dead_host::apply_command,
    rig::{RECOVERY_TIMEOUT, Ran, Rig, Running, answers_text, without_commit},
};
use crate::typed::{Typed, typed};
use practice::Scenario;
use runbook::kind::Kind;
use session::{Command, Event, Outcome};

/// Events that show progress. Checks that a resume repeats do not count.
const PROGRESS: [&str; 5] = [
    "{\"attempt_started\"",
    "{\"attempt_finished\"",
    "{\"row_done\"",
    "{\"step_done\"",
    "{\"confirmed\"",
];
/// The most progress events between two kills.
const STRIDE: usize = 19;
/// The minimum number of kills in one recovery.
const KILLS_MIN: usize = 20;
const BEFORE_THE_COMMIT: [&str; 5] = [
    "stop-schedulers",
    "set-flags",
    "move-aside",
    "initialize",
    "stage",
];
const FROM_THE_COMMIT: [&str; 7] = [
    "commit",
    "restart-committed",
    "stop-for-cleanup",
    "put-back",
    "logs-at-rest",
    "log-is-meant",
    "start-normal",
];

/// Reads a session's journal incrementally, because it is long and is polled every few
/// milliseconds.
struct JournalTail<'r> {
    rig: &'r Rig,
    read: u64,
}

impl<'r> JournalTail<'r> {
    fn by(rig: &'r Rig) -> Self {
        Self { rig, read: 0 }
    }

    /// Returns the complete lines that were added since the last call.
    fn more(&mut self) -> Vec<String> {
        let read = || -> std::io::Result<Vec<u8>> {
            let Some(dir) = self.rig.sessions().pop() else {
                return Ok(Vec::new());
            };
            let mut file = File::open(dir.join("journal.jsonl"))?;
            file.seek(SeekFrom::Start(self.read))?;
            let mut bytes = Vec::new();
            file.read_to_end(&mut bytes).map(|_| bytes)
        };
        let mut bytes = read().unwrap_or_default();
        bytes.truncate(
            bytes
                .iter()
                .rposition(|byte| *byte == b'\n')
                .map_or(0, |end| end + 1),
        );
        self.read += bytes.len() as u64;
        String::from_utf8_lossy(&bytes)
            .lines()
            .map(str::to_owned)
            .collect()
    }

    /// Kills the program at the first line for which `now` is true. Returns its output if it exited
    /// before that.
    fn kill_at(&mut self, mut walk: Running, mut now: impl FnMut(&str) -> bool) -> Option<Ran> {
        let until = std::time::Instant::now() + RECOVERY_TIMEOUT;
        loop {
            if walk.ended() || std::time::Instant::now() > until {
                return Some(walk.wait(Duration::from_secs(1)));
            }
            if self.more().iter().filter(|line| now(line)).count() > 0 {
                walk.signal(Signal::KILL);
                let ran = walk.wait(Duration::from_secs(10));
                // Also pass on the lines that were written before the signal arrived.
                self.more().iter().for_each(|line| _ = now(line));
                // The program may have exited at that very moment.
                return (ran.signal.is_none()).then_some(ran);
            }
            std::thread::sleep(Duration::from_millis(3));
        }
    }
}

/// Parses a started action: its step, its host, its number and what it undoes.
fn action_begun(line: &str) -> Option<[String; 4]> {
    if !line.contains("{\"attempt_started\"") {
        return None;
    }
    let record: serde_json::Value = serde_json::from_str(line).ok()?;
    let started = record["event"].get("attempt_started")?;
    let named = |name| {
        started[name]
            .as_str()
            .map_or_else(|| started[name].to_string(), str::to_owned)
    };
    Some(["step", "host", "action", "undoes"].map(named))
}

/// Runs to the end, and kills the program at each line of the journal for which `is_due` is true.
fn killed_whenever(rig: &Rig, answers: &str, mut is_due: impl FnMut(&str) -> bool) -> (usize, Ran) {
    let (mut kills, mut written) = (0, JournalTail::by(rig));
    loop {
        match written.kill_at(start_or_resume(rig, answers), &mut is_due) {
            None => kills += 1,
            Some(ran) => return (kills, ran),
        }
    }
}

/// True for the line with which an action of these steps starts for the first time.
fn new_action_of(steps: &[&str]) -> impl FnMut(&str) -> bool {
    let mut begun = BTreeSet::new();
    move |line| {
        action_begun(line)
            .is_some_and(|action| steps.contains(&action[0].as_str()) && begun.insert(action))
    }
}

fn setting() -> (Rig, Before, String) {
    let rig = Rig::up(Scenario::CorruptLog, 3);
    let before = Before::of(&rig);
    // The old logs stay, so that they can be counted.
    let text =
        answers_text(Scenario::CorruptLog).replace("keep_old_log: \"no\"", "keep_old_log: \"yes\"");
    let answers = rig.file("answers.yaml", &text);
    (rig, before, answers)
}

fn start_or_resume(rig: &Rig, answers: &str) -> Running {
    if rig.sessions().is_empty() {
        return rig.start_recovery(answers);
    }
    rig.verify();
    rig.start(&["resume", &rig.id(), "--answers", answers])
}

#[track_caller]
fn assert_recovered_once(rig: &Rig, before: &Before) {
    before.assert_recovered(rig);
    rig.verify();
    // After a kill between two starts, one replica runs alone and raises its promise. If it then misses the election, it
    // rejects the leader's next write, and the commit has to be repeated.
    let rejected = log_lines(
        rig,
        "commitRecovery() org.apache.aurora.scheduler.storage.Storage$StorageException: Exclusive write promise lost",
    );
    let commits = log_lines(rig, "] commitRecovery(");
    assert!(
        (1..=1 + rejected).contains(&commits),
        "{commits} commits, {rejected} rejected"
    );
    for scheduler in &rig.cluster().plan().schedulers {
        let log = rig.cluster().layout().home(&scheduler.name).log_dir();
        assert_eq!(asides(&log), 1, "logs moved aside on {}", scheduler.name);
    }
    assert_eq!(
        done(
            rig,
            |kind| matches!(typed(kind), Typed::Aurora(_)),
            "commit"
        ),
        1
    );
    assert_eq!(
        done(
            rig,
            |kind| matches!(typed(kind), Typed::InitializeLog(_)),
            "initialize"
        ),
        3
    );
    assert_eq!(
        done(
            rig,
            |kind| matches!(typed(kind), Typed::Files(_)),
            "move-aside"
        ),
        3
    );
}

/// Counts the old logs that were moved aside next to a log.
fn asides(log: &Path) -> usize {
    let name = format!(
        "{}.aside-",
        log.file_name()
            .map_or_default(|name| name.to_string_lossy())
    );
    let Some(Ok(entries)) = log.parent().map(std::fs::read_dir) else {
        return 0;
    };
    entries
        .flatten()
        .filter(|one| one.path().is_dir() && one.file_name().to_string_lossy().starts_with(&name))
        .count()
}

/// Counts a step's actions that happened: those that succeeded, and those later found to have
/// happened.
fn done(rig: &Rig, is: impl Fn(&Kind) -> bool, step: &str) -> usize {
    let events = rig.events();
    let ours = |event: &Event| match event {
        Event::AttemptStarted {
            attempt,
            step: of,
            kind,
            undoes: None,
            ..
        } if of.0 == step && is(kind) => Some(*attempt),
        _ => None,
    };
    let attempts: Vec<_> = events.iter().filter_map(ours).collect();
    let happened = |event: &&Event| match event {
        Event::AttemptFinished {
            attempt,
            outcome: Outcome::Done(_),
            ..
        }
        | Event::DoubtSettled {
            attempt,
            happened: true,
            ..
        } => attempts.contains(attempt),
        _ => false,
    };
    events.iter().filter(happened).count()
}

/// Once in each destructive step, from the commit on at each action, and at intervals in between. Hosts run in parallel,
/// so one kill may hit several actions.
#[test]
#[ignore = "long"]
fn recovery_survives_a_kill_in_each_destructive_step_and_between_them() {
    let (rig, before, answers) = setting();
    let (mut steps, mut is_new_action) = (BTreeSet::new(), new_action_of(&FROM_THE_COMMIT));
    let mut progress = 0;
    let (kills, ran) = killed_whenever(&rig, &answers, |line| {
        progress += usize::from(PROGRESS.iter().any(|word| line.contains(word)));
        let is_new_step = action_begun(line).is_some_and(|[step, ..]| {
            BEFORE_THE_COMMIT.contains(&step.as_str()) && steps.insert(step)
        });
        // The last kill comes before the locks are removed.
        let is_last = line.contains(r#"{"step_done":{"step":"no-orphans""#);
        let is_due = is_new_action(line) || is_new_step || is_last || progress >= STRIDE;
        if is_due {
            progress = 0;
        }
        is_due
    });
    ran.expect(0);
    assert_eq!(steps.len(), BEFORE_THE_COMMIT.len(), "{steps:?}");
    assert!(kills >= KILLS_MIN, "only {kills} kills");
    assert_recovered_once(&rig, &before);
}

/// The session is abandoned right before the commit. The cleanup restores the old logs, however
/// often it is killed.
#[test]
#[ignore = "long"]
fn abandon_survives_a_kill_at_each_cleanup_action() {
    let rig = Rig::up(Scenario::Healthy, 3);
    let before = Before::of(&rig);
    let text = answers_text(Scenario::Healthy).replace("keep_log: \"yes\"", "keep_log: \"no\"");
    let wrong = without_commit(&text);
    assert_ne!(
        rig.start_recovery(&rig.file("wrong.yaml", &wrong))
            .wait(RECOVERY_TIMEOUT)
            .code,
        Some(0)
    );
    apply_command(
        &rig,
        &Command::Abandon {
            reason: "not today".to_owned(),
        },
    );
    let steps = ["stop-for-cleanup", "put-back", "start-normal"];
    let (kills, ran) = killed_whenever(
        &rig,
        &rig.file("answers.yaml", &text),
        new_action_of(&steps),
    );
    assert!(
        kills >= steps.len() && ran.err.contains("practice is UP"),
        "{kills} kills: {}",
        ran.tail()
    );
    before.assert_nothing_lost(&rig);
    rig.verify();
}
