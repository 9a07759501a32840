//! The program is killed again and again while it recovers, and taken up each time. The recovery ends
//! as if nothing had happened, and nothing that destroys happens twice.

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
    dead_host::say,
    rig::{Ran, Rig, Running, WALK, answers_text},
};
use firstlight::{
    actions::kinds::{Typed, typed},
    practice::Scenario,
    runbook::kind::Kind,
    session::{Command, Event, Outcome},
};

/// Events that say that something got further; what a resume looks at again does not count.
const PROGRESS: [&str; 5] = [
    "{\"attempt_started\"",
    "{\"attempt_finished\"",
    "{\"row_done\"",
    "{\"step_done\"",
    "{\"confirmed\"",
];
/// A kill after so many of them: more than twenty over a whole recovery.
const STRIDE: usize = 11;
/// How often a walk has to be killed in its course.
const KILLS_MIN: usize = 20;
/// Steps of which every action may happen once only.
const DESTRUCTIVE: [&str; 8] = [
    "stop-schedulers",
    "set-flags",
    "move-aside",
    "initialize",
    "stage",
    "commit",
    "put-back",
    "start-normal",
];

/// The journal of a rig's session as it grows: it is long, and looked at every few milliseconds.
struct Written<'r> {
    rig: &'r Rig,
    read: u64,
}

impl<'r> Written<'r> {
    fn by(rig: &'r Rig) -> Self {
        Self { rig, read: 0 }
    }

    /// Whole lines that came since the last look.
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

    /// Kills the walk at a line for which it is time to; what it left if it ended before.
    fn kill_at(&mut self, mut walk: Running, mut now: impl FnMut(&str) -> bool) -> Option<Ran> {
        let until = std::time::Instant::now() + WALK;
        loop {
            if walk.ended() || std::time::Instant::now() > until {
                return Some(walk.wait(Duration::from_secs(1)));
            }
            if self.more().iter().filter(|line| now(line)).count() > 0 {
                walk.signal(Signal::KILL);
                let ran = walk.wait(Duration::from_secs(10));
                // What came before the signal did is known then, too.
                self.more().iter().for_each(|line| _ = now(line));
                // It may have ended by itself in that very moment.
                return (ran.signal.is_none()).then_some(ran);
            }
            std::thread::sleep(Duration::from_millis(3));
        }
    }
}

/// An action that was begun: its step, its host, its number and what it takes back.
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

/// Walks to the end, and kills the walk each time that something is begun which was not before. `of` says what counts.
fn killed_at_each<T: Ord>(
    rig: &Rig,
    answers: &str,
    of: impl Fn([String; 4]) -> Option<T>,
) -> (usize, Ran) {
    let (mut kills, mut begun, mut written) = (0, BTreeSet::new(), Written::by(rig));
    loop {
        let is_new = |line: &str| {
            action_begun(line)
                .and_then(&of)
                .is_some_and(|one| begun.insert(one))
        };
        match written.kill_at(next_leg(rig, answers), is_new) {
            None => kills += 1,
            Some(ran) => return (kills, ran),
        }
    }
}

/// Every action of some steps.
fn actions_of(steps: &[&str]) -> impl Fn([String; 4]) -> Option<[String; 4]> {
    |action| steps.contains(&action[0].as_str()).then_some(action)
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

fn next_leg(rig: &Rig, answers: &str) -> Running {
    if rig.sessions().is_empty() {
        return rig.walk(answers);
    }
    rig.verify();
    rig.start(&["resume", &rig.id(), "--answers", answers])
}

#[track_caller]
fn ends_as_ever(rig: &Rig, before: &Before) {
    before.is_whole(rig);
    rig.verify();
    assert_eq!(
        log_lines(rig, "] commitRecovery("),
        1,
        "commits that reached a scheduler"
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

/// Directories of old logs beside a log.
fn asides(log: &Path) -> usize {
    let name = format!(
        "{}.aside-",
        log.file_name()
            .map(|name| name.to_string_lossy())
            .unwrap_or_default()
    );
    let Some(Ok(entries)) = log.parent().map(std::fs::read_dir) else {
        return 0;
    };
    entries
        .flatten()
        .filter(|one| one.path().is_dir() && one.file_name().to_string_lossy().starts_with(&name))
        .count()
}

/// Actions of a step that happened: those with a good result, and those that were found to have happened.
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

#[test]
#[ignore = "long"]
fn twenty_kills_spread_over_a_recovery() {
    let (rig, before, answers) = setting();
    let (mut kills, mut written) = (0, Written::by(&rig));
    loop {
        let mut further = 0;
        let goes_on = |line: &str| {
            further += usize::from(PROGRESS.iter().any(|word| line.contains(word)));
            further >= STRIDE
        };
        match written.kill_at(next_leg(&rig, &answers), goes_on) {
            None => kills += 1,
            Some(ran) => {
                ran.expect(0);
                break;
            }
        }
    }
    assert!(kills >= KILLS_MIN, "only {kills} kills");
    ends_as_ever(&rig, &before);
}

#[test]
#[ignore = "long"]
fn killed_the_moment_that_each_destructive_action_is_on_record() {
    let (rig, before, answers) = setting();
    let step = |[step, ..]: [String; 4]| DESTRUCTIVE.contains(&step.as_str()).then_some(step);
    let (kills, ran) = killed_at_each(&rig, &answers, step);
    ran.expect(0);
    assert_eq!(kills, DESTRUCTIVE.len());
    ends_as_ever(&rig, &before);
}

/// Hosts go on side by side, so that one kill may strike several of their actions.
#[test]
#[ignore = "long"]
fn killed_at_each_action_of_the_commit_and_of_the_clean_up() {
    let (rig, before, answers) = setting();
    let steps = [
        "commit",
        "restart-committed",
        "stop-for-cleanup",
        "put-back",
        "logs-at-rest",
        "log-is-meant",
        "start-normal",
    ];
    let (kills, ran) = killed_at_each(&rig, &answers, actions_of(&steps));
    ran.expect(0);
    assert!(kills >= steps.len(), "only {kills} kills");
    ends_as_ever(&rig, &before);
}

/// Given up right before the commit: the clean-up puts the old logs back, however often it is killed.
#[test]
#[ignore = "long"]
fn killed_at_each_action_of_the_clean_up_after_an_abandon() {
    let rig = Rig::up(Scenario::Healthy, 3);
    let before = Before::of(&rig);
    let text = answers_text(Scenario::Healthy).replace("keep_log: \"yes\"", "keep_log: \"no\"");
    let wrong = text.replace("overwrite ", "do not overwrite ");
    assert_ne!(
        rig.walk(&rig.file("wrong.yaml", &wrong)).wait(WALK).code,
        Some(0)
    );
    say(
        &rig,
        &Command::Abandon {
            reason: "not today".to_owned(),
        },
    );
    let steps = ["stop-for-cleanup", "put-back", "start-normal"];
    let (kills, ran) = killed_at_each(&rig, &rig.file("answers.yaml", &text), actions_of(&steps));
    assert!(
        kills >= steps.len() && ran.err.contains("practice is UP"),
        "{kills} kills: {}",
        ran.tail()
    );
    before.lost_nothing(&rig);
    rig.verify();
}

/// The leader dies with a backup staged on it. The restore follows whoever leads then, and commits there what it stages there.
#[test]
#[ignore = "long"]
fn a_leader_that_dies_before_the_commit_is_followed() {
    let (rig, before, answers) = setting();
    // With another phrase the walk ends right before the commit.
    let wrong = std::fs::read_to_string(&answers)
        .unwrap()
        .replace("overwrite ", "do not overwrite ");
    let walked = rig.walk(&rig.file("wrong.yaml", &wrong)).wait(WALK);
    let staged_on = || -> Vec<String> {
        let on = |event: &Event| match event {
            Event::RowDone { step, host, .. } if step.0 == "stage" => Some(host.0.clone()),
            _ => None,
        };
        rig.events().iter().filter_map(on).collect()
    };
    let [leader] = staged_on()
        .try_into()
        .unwrap_or_else(|staged| panic!("{staged:?}: {}", walked.tail()));
    let pid_file = rig.cluster().layout().home(&leader).pid_file();
    let pid: i32 = std::fs::read_to_string(pid_file)
        .unwrap()
        .trim()
        .parse()
        .unwrap();
    rustix::process::kill_process(rustix::process::Pid::from_raw(pid).unwrap(), Signal::KILL)
        .unwrap();
    next_leg(&rig, &answers).wait(WALK).expect(0);
    assert_eq!(staged_on().len(), 2, "staged anew");
    ends_as_ever(&rig, &before);
}
