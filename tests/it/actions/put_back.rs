//! Undoing a move replaces only the files that the session itself left at the original path.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use serde_json::json;

use super::predict;
use crate::typed::{Typed, typed};
use actions::{Environment, EvidenceStore, Secrets, Sink, StopSignal, attempt, kinds::Files};
use runbook::{
    inventory::Inventory,
    kind::Kind,
    model::{HostName, LOCAL, StepId},
    text::Text,
};
use session::{ActionRequest, AttemptId, EarlierOutputs, Finding, Outcome, Report};
use testing::replicas::directory;

fn world() -> Environment {
    let inventory: Inventory = serde_json::from_value(json!({
        "cluster": "west", "vars": {}, "services": {},
        "groups": { "all": { "hosts": [{ "name": "s1", "reach": "local" }] } },
    }))
    .unwrap();
    Environment::with_stub(
        Arc::new(inventory),
        Secrets::default(),
        Some(Path::new(crate::binary())),
    )
}

async fn done(world: &Environment, kind: Kind) -> Report {
    done_on(world, LOCAL, kind).await
}

/// The earlier outputs that name the action that initializes logs at this path.
fn keeper(log: &Path) -> EarlierOutputs {
    let keeper = json!({ "initialize_log": { "path": log, "with": "none", "user": "aurora" } });
    EarlierOutputs {
        path_creator: Some(serde_json::from_value(keeper).unwrap()),
        ..EarlierOutputs::new()
    }
}

async fn done_on(world: &Environment, host: &str, kind: Kind) -> Report {
    let known = match typed(&kind) {
        Typed::Files(Files::MoveBack { to, .. }) => keeper(Path::new(to.as_str())),
        _ => EarlierOutputs::new(),
    };
    let order = ActionRequest {
        attempt: AttemptId(1),
        step: StepId::from("s"),
        host: HostName::from(host),
        kind,
        guards: Vec::new(),
        waived_guards: Vec::new(),
        awaited: Vec::new(),
        earlier_outputs: known,
        timeout_ms: 20_000,
    };
    match attempt(world, &order, &Sink::none(), &StopSignal::never()).await {
        Outcome::Done(report) => report,
        other => panic!("{other:?}"),
    }
}

fn lay_out(log: &str, dir: &Path) {
    fs::create_dir_all(dir).unwrap();
    for (file, bytes) in directory(log).files() {
        fs::write(dir.join(file), bytes).unwrap();
    }
}

/// What someone does at the path of a log after a session has moved the log aside.
enum Interference {
    /// This log is written into the directory that the session left.
    Written(&'static str),
    /// The directory is replaced by another one, with this log.
    Replaced(&'static str),
    /// The directory is replaced by one with a file that is no part of a log.
    File,
}

#[tokio::test]
async fn undo_does_not_replace_a_log_that_someone_restored() {
    let world = world();
    for (since, theirs) in [
        // A session leaves an initialized log.
        (Interference::Written("replicated-log/initialized"), None),
        (Interference::Replaced("replicated-log/initialized"), None),
        (
            Interference::Written("aurora-log/aurora-restored/r1"),
            Some(" tasks of framework "),
        ),
        (
            Interference::Replaced("aurora-log/aurora-healthy/r2"),
            Some(" tasks of framework "),
        ),
        (
            Interference::Written("replicated-log/missing-current"),
            Some("positions that no replica would read"),
        ),
        (Interference::File, Some("not what this session left there")),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let (log, aside) = (dir.path().join("db"), dir.path().join("db.aside"));
        lay_out("aurora-log/aurora-bad-md5/r1", &log);
        let text = |path: &Path| Text(path.display().to_string());
        let moved = done(
            &world,
            Files::MoveAside {
                path: text(&log),
                to: Some(text(&aside)),
            }
            .into(),
        )
        .await;
        let asked: Kind = Files::MoveAside {
            path: text(&log),
            to: Some(text(&aside)),
        }
        .into();
        let back = asked.inverse_after(&moved.outputs).unwrap();
        match since {
            Interference::Written(name) => lay_out(name, &log),
            Interference::Replaced(name) => {
                // Keep the first directory, so that the second does not reuse its inode number.
                fs::rename(&log, dir.path().join("db.first")).unwrap();
                lay_out(name, &log);
            }
            Interference::File => {
                fs::rename(&log, dir.path().join("db.first")).unwrap();
                fs::create_dir(&log).unwrap();
                fs::write(log.join("notes"), "mine").unwrap();
            }
        }
        let names = |dir: &Path| {
            let mut names: Vec<_> = fs::read_dir(dir)
                .unwrap()
                .map(|entry| entry.unwrap().file_name())
                .collect();
            names.sort();
            names
        };
        let (there, old) = (names(&log), names(&aside));
        let foreseen = predict(&world, &HostName::from(LOCAL), &back, &keeper(&log), &[]).await;
        let report = done(&world, back).await;
        match theirs {
            None => {
                assert_eq!(
                    (report.finding, foreseen.possible),
                    (Finding::Holds, Finding::Holds),
                    "{}",
                    report.seen
                );
                assert_eq!(names(&log), old);
                assert_eq!(names(&dir.path().join("db.aside.replaced")), there);
            }
            Some(says) => {
                assert_eq!(
                    (report.finding, foreseen.possible),
                    (Finding::Fails, Finding::Fails),
                    "{}",
                    report.seen
                );
                assert!(report.seen.contains(says), "{}", report.seen);
                assert!(report.seen.contains(&format!(
                    "sudo mv {} {}",
                    aside.display(),
                    log.display()
                )));
                assert_eq!(
                    (names(&log), names(&aside)),
                    (there, old),
                    "both are where they were"
                );
            }
        }
    }
}

/// A cluster of three whose logs were moved aside and reinitialized.
struct Moved {
    _dir: tempfile::TempDir,
    world: Environment,
    logs: [PathBuf; 3],
    back: Vec<Kind>,
}

impl Moved {
    async fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let logs = ["s1", "s2", "s3"].map(|host| dir.path().join(host).join("db"));
        let hosts: Vec<_> = ["s1", "s2", "s3"]
            .iter()
            .zip(&logs)
            .map(
                |(name, log)| json!({ "name": name, "reach": "local", "vars": { "log_dir": log } }),
            )
            .collect();
        let inventory: Inventory = serde_json::from_value(json!({
            "cluster": "west", "vars": {}, "services": {}, "groups": { "schedulers": { "vars": {}, "hosts": hosts } },
        }))
        .unwrap();
        let stub = Path::new(crate::binary());
        let world = Environment::with_stub(Arc::new(inventory), Secrets::default(), Some(stub));
        let mut back = Vec::new();
        for (at, log) in logs.iter().enumerate() {
            lay_out("aurora-log/aurora-bad-md5/r1", log);
            let text = Text(log.display().to_string());
            let mut aside = Kind::from(Files::MoveAside {
                path: text,
                to: None,
            });
            aside.assign_attempt_names(&format!("20260301-040506-west-7k2m-a{at}"));
            let moved = done_on(&world, &format!("s{}", at + 1), aside.clone()).await;
            back.push(aside.inverse_after(&moved.outputs).unwrap());
            lay_out("replicated-log/initialized", log);
        }
        Self {
            _dir: dir,
            world,
            logs,
            back,
        }
    }

    /// Undoes all moves, newest first. Returns each host's report.
    async fn put_back(&self) -> Vec<Report> {
        let mut said = Vec::new();
        for (at, back) in self.back.iter().enumerate().rev() {
            said.insert(
                0,
                done_on(&self.world, &format!("s{}", at + 1), back.clone()).await,
            );
        }
        said
    }
}

/// Next to a restored log, old logs could win an election, and blank logs could outvote it.
#[tokio::test]
async fn undo_restores_no_old_log_if_someone_restored_any_replica() {
    for restored in [&[0][..], &[2], &[0, 1]] {
        let moved = Moved::new().await;
        for at in restored {
            fs::remove_dir_all(&moved.logs[*at]).unwrap();
            lay_out("aurora-log/aurora-restored/r1", &moved.logs[*at]);
        }
        for (at, (report, log)) in moved.put_back().await.iter().zip(&moved.logs).enumerate() {
            assert_eq!(report.finding, Finding::Fails, "{}", report.seen);
            let left = fs::read_dir(log).unwrap().count();
            if restored.contains(&at) {
                assert!(
                    report.seen.contains("was not touched") && left > 1,
                    "{}",
                    report.seen
                );
            } else {
                assert!(
                    report
                        .seen
                        .contains("stays empty: someone has restored a log"),
                    "{}",
                    report.seen
                );
                assert_eq!(left, 0, "neither the old log nor a blank one that votes");
            }
        }
    }
}

#[tokio::test]
async fn undo_restores_every_old_log_if_nobody_restored_a_replica() {
    let moved = Moved::new().await;
    let said = moved.put_back().await;
    assert!(
        said.iter().all(|report| report.finding == Finding::Holds),
        "{said:?}"
    );
}

/// A directory on a host, and a session that records which files it leaves there.
struct UndoFixture {
    dir: tempfile::TempDir,
    world: Environment,
}

impl UndoFixture {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("session")).unwrap();
        Self {
            world: world().with_evidence(EvidenceStore::in_session(dir.path().join("session"))),
            dir,
        }
    }

    fn at(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    async fn run(&self, kind: serde_json::Value) -> Report {
        let order = ActionRequest {
            attempt: AttemptId(1),
            step: StepId::from("s"),
            host: HostName::from(LOCAL),
            kind: serde_json::from_value(kind).unwrap(),
            guards: Vec::new(),
            waived_guards: Vec::new(),
            awaited: Vec::new(),
            earlier_outputs: EarlierOutputs::new(),
            timeout_ms: 20_000,
        };
        match attempt(&self.world, &order, &Sink::none(), &StopSignal::never()).await {
            Outcome::Done(report) => report,
            other => panic!("{other:?}"),
        }
    }

    async fn aside(&self) -> Report {
        self.run(json!({ "files": { "move_aside": { "path": self.at("data"), "to": self.at("data.aside") } } })).await
    }

    async fn back(&self) -> Report {
        self.run(json!({ "files": { "move_back": { "from": self.at("data.aside"), "to": self.at("data") } } })).await
    }

    async fn command(&self, shell: &str) {
        self.run(json!({ "command": { "shell": shell, "cwd": self.dir.path() } }))
            .await;
    }
}

/// The content is not read to decide who created a file, because a directory may contain anything, of any size.
#[tokio::test]
#[ignore = "long"]
async fn undo_replaces_the_sessions_files_and_keeps_those_of_others() {
    // The session's command after the move, someone else's command after that, and whether the result stays.
    for (own, others, stays) in [
        ("true", "", false),
        (
            "truncate -s 300M data/CURRENT; touch data/MANIFEST-000001",
            "",
            false,
        ),
        (
            "rmdir data && mkdir data && echo new > data/file",
            "",
            false,
        ),
        // A process that the session started may keep writing.
        ("echo new > data/file", "echo more >> data/file", false),
        (
            "echo new > data/file",
            "mv data theirs; mkdir data; echo theirs > data/file",
            true,
        ),
        ("", "echo theirs > data/file", true),
        ("", "rmdir data; echo theirs > data", true),
    ] {
        let place = UndoFixture::new();
        fs::create_dir(place.at("data")).unwrap();
        fs::write(place.at("data/old"), "old").unwrap();
        place.aside().await;
        if !own.is_empty() {
            place.command(own).await;
        }
        assert!(
            std::process::Command::new("sh")
                .args(["-c", others])
                .current_dir(place.dir.path())
                .status()
                .unwrap()
                .success()
        );
        let report = place.back().await;
        assert_eq!(
            report.finding == Finding::Fails,
            stays,
            "{own}, {others}: {}",
            report.seen
        );
        assert_eq!(
            place.at("data/old").exists(),
            !stays,
            "{own}, {others}: {}",
            report.seen
        );
        assert_eq!(place.at("data.aside/old").exists(), stays);
    }
}

#[tokio::test]
async fn moving_a_missing_path_creates_nothing_and_undo_cleans_up() {
    for (own, others, stays) in [
        ("", "", false),
        ("echo new > data", "", false),
        ("mkdir data; touch data/x", "", false),
        ("", "echo theirs > data", true),
    ] {
        let place = UndoFixture::new();
        let moved = place.aside().await;
        assert!(!place.at("data").exists(), "{}", moved.seen);
        if !own.is_empty() {
            place.command(own).await;
        }
        assert!(
            std::process::Command::new("sh")
                .args(["-c", others])
                .current_dir(place.dir.path())
                .status()
                .unwrap()
                .success()
        );
        let report = place.back().await;
        assert_eq!(
            (report.finding == Finding::Fails, place.at("data").exists()),
            (stays, stays),
            "{own}: {}",
            report.seen
        );
    }
}

/// A later action of the session does not make the file count as the session's own.
#[tokio::test]
async fn undo_keeps_a_file_that_someone_added_between_two_actions() {
    let place = UndoFixture::new();
    fs::write(place.at("data"), "old").unwrap();
    place.aside().await;
    place.command("echo new > data").await;
    fs::write(place.at("theirs"), "theirs").unwrap();
    fs::rename(place.at("theirs"), place.at("data")).unwrap();
    place.command("true").await;
    let report = place.back().await;
    assert_eq!(report.finding, Finding::Fails, "{}", report.seen);
    assert_eq!(fs::read_to_string(place.at("data")).unwrap(), "theirs");
}

#[tokio::test]
async fn undoing_a_copy_keeps_a_file_that_has_changed_since() {
    let place = UndoFixture::new();
    fs::write(place.at("new"), "new").unwrap();
    let copy = json!({ "files": { "copy": { "from": place.at("new"), "to": place.at("data") } } });
    let copied = place.run(copy.clone()).await;
    let back = serde_json::from_value::<Kind>(copy)
        .unwrap()
        .inverse_after(&copied.outputs)
        .unwrap();
    fs::write(place.at("data"), "theirs").unwrap();
    let report = place.run(json!(back)).await;
    assert_eq!(
        (
            report.finding,
            fs::read_to_string(place.at("data")).unwrap().as_str()
        ),
        (Finding::Fails, "theirs")
    );
}
