//! What was moved aside comes back over what its session left in the place, and over nothing else.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use serde_json::json;

use crate::replog::directory;
use firstlight::{
    actions::{
        Evidence, Secrets, Sink, Stop, World, attempt,
        kinds::{Files, Typed, typed},
        predict,
    },
    inventory::Inventory,
    runbook::{
        kind::Kind,
        model::{HostName, LOCAL, Register, StepId},
        text::Text,
    },
    session::{ActionRequest, AttemptId, EarlierOutputs, Finding, KEEPER, Outcome, Report},
};

fn world() -> World {
    let inventory: Inventory = serde_json::from_value(json!({
        "cluster": "west", "vars": {}, "services": {},
        "groups": { "all": { "hosts": [{ "name": "s1", "reach": "local" }] } },
    }))
    .unwrap();
    World::with_stub(
        Arc::new(inventory),
        Secrets::default(),
        Some(Path::new(env!("CARGO_BIN_EXE_firstlight"))),
    )
}

async fn done(world: &World, kind: Kind) -> Report {
    done_on(world, LOCAL, kind).await
}

/// What the session tells of the action that makes logs in this place.
fn keeper(host: &str, log: &Path) -> EarlierOutputs {
    let keeper = json!({ "initialize_log": { "path": log, "with": "none", "user": "aurora" } });
    [(
        Register::from(KEEPER),
        [(HostName::from(host), keeper)].into(),
    )]
    .into()
}

async fn done_on(world: &World, host: &str, kind: Kind) -> Report {
    let known = match typed(&kind) {
        Typed::Files(Files::MoveBack { to, .. }) => keeper(host, Path::new(to.as_str())),
        _ => EarlierOutputs::new(),
    };
    let order = ActionRequest {
        attempt: AttemptId(1),
        step: StepId::from("s"),
        host: HostName::from(host),
        kind,
        guards: Vec::new(),
        known,
        timeout_ms: 20_000,
    };
    match attempt(world, &order, &Sink::none(), &Stop::never()).await {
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

/// What somebody does in the place of a log that a session moved aside.
enum Since {
    /// This log is written into the directory that the session left.
    Written(&'static str),
    /// The directory is replaced by another one, with this log.
    Replaced(&'static str),
    /// The directory is replaced by one with a file that is no part of a log.
    File,
}

#[tokio::test]
async fn a_log_that_somebody_restored_is_not_replaced_by_the_old_one() {
    let world = world();
    for (since, theirs) in [
        // What a session leaves.
        (Since::Written("replicated-log/initialized"), None),
        (Since::Replaced("replicated-log/initialized"), None),
        (
            Since::Written("aurora-log/aurora-restored/r1"),
            Some(" tasks of framework "),
        ),
        (
            Since::Replaced("aurora-log/aurora-healthy/r2"),
            Some(" tasks of framework "),
        ),
        (
            Since::Written("replicated-log/missing-current"),
            Some("positions that no replica would read"),
        ),
        (Since::File, Some("not what this session left there")),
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
            Since::Written(name) => lay_out(name, &log),
            Since::Replaced(name) => {
                // The first one stays, so that its number is not given to the second.
                fs::rename(&log, dir.path().join("db.first")).unwrap();
                lay_out(name, &log);
            }
            Since::File => {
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
        let foreseen = predict(
            &world,
            &HostName::from(LOCAL),
            &back,
            &keeper(LOCAL, &log),
            &[],
        )
        .await;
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

/// A cluster of three whose logs were moved aside, and initialized anew.
struct Moved {
    _dir: tempfile::TempDir,
    world: World,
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
        let stub = Path::new(env!("CARGO_BIN_EXE_firstlight"));
        let world = World::with_stub(Arc::new(inventory), Secrets::default(), Some(stub));
        let mut back = Vec::new();
        for (at, log) in logs.iter().enumerate() {
            lay_out("aurora-log/aurora-bad-md5/r1", log);
            let text = Text(log.display().to_string());
            let mut aside = Kind::from(Files::MoveAside {
                path: text,
                to: None,
            });
            aside.settle_names(&format!("20260301-040506-west-7k2m-a{at}"));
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

    /// Takes everything back, newest first; what each host says.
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

/// Old logs beside one that was restored could win an election, and blank ones outvote it.
#[tokio::test]
async fn beside_a_log_that_somebody_restored_nothing_old_is_put_back() {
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
async fn where_nobody_restored_anything_every_old_log_comes_back() {
    let moved = Moved::new().await;
    let said = moved.put_back().await;
    assert!(
        said.iter().all(|report| report.finding == Finding::Holds),
        "{said:?}"
    );
}

/// A place on a host, in a session that notes what it leaves there.
struct Place {
    dir: tempfile::TempDir,
    world: World,
}

impl Place {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("session")).unwrap();
        Self {
            world: world().keeping(Evidence::in_session(dir.path().join("session"))),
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
            known: EarlierOutputs::new(),
            timeout_ms: 20_000,
        };
        match attempt(&self.world, &order, &Sink::none(), &Stop::never()).await {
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

/// No content is read to tell whose it is: a directory may hold anything, and as much as it likes.
#[tokio::test]
async fn what_the_session_made_in_a_place_gives_way_and_what_somebody_else_put_there_stays() {
    // What the session does after the move, what somebody else does then, and whether that stays.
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
        // What it has started may go on writing.
        ("echo new > data/file", "echo more >> data/file", false),
        (
            "echo new > data/file",
            "mv data theirs; mkdir data; echo theirs > data/file",
            true,
        ),
        ("", "echo theirs > data/file", true),
        ("", "rmdir data; echo theirs > data", true),
    ] {
        let place = Place::new();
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
async fn where_nothing_was_nothing_is_made_and_nothing_is_left() {
    for (own, others, stays) in [
        ("", "", false),
        ("echo new > data", "", false),
        ("mkdir data; touch data/x", "", false),
        ("", "echo theirs > data", true),
    ] {
        let place = Place::new();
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

/// What the session does afterwards does not make it its own.
#[tokio::test]
async fn what_somebody_put_there_between_two_actions_stays() {
    let place = Place::new();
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

/// A file that somebody has changed since it was copied is not removed with the copy.
#[tokio::test]
async fn only_what_was_copied_is_removed() {
    let place = Place::new();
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
