//! `firstlight log …`: runs the real program on recorded directories, intact and damaged, and on paths that are not logs.

use std::{
    collections::BTreeMap,
    fs,
    os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink},
    path::{Path, PathBuf},
    process::{Command, Output, Stdio},
};

use serde_json::{Value, json};
use unicode_width::UnicodeWidthStr as _;

use hosts::LocalDirectory;
use logs::replog::{
    ActionKind, DbWriter, FileChanges, LogAction, encode_action, encode_key, inspect,
};
use testing::replicas::{directory, names};

fn run(args: &[&str]) -> Output {
    Command::new(crate::binary())
        .args(args)
        .stdin(Stdio::null())
        .output()
        .unwrap()
}

fn log(args: &[&str]) -> Output {
    run(&[&["log"], args].concat())
}

fn code(output: &Output) -> i32 {
    output.status.code().unwrap()
}

fn stdout(output: &Output) -> String {
    String::from_utf8(output.stdout.clone()).unwrap()
}

fn stderr(output: &Output) -> String {
    String::from_utf8(output.stderr.clone()).unwrap()
}

fn json_of(output: &Output) -> Value {
    serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|error| panic!("{error}: {}", stderr(output)))
}

/// Writes a recorded directory to disk, and returns its path.
fn write_replica(below: &Path, name: &str) -> String {
    let path = below.join(name.replace('/', "-"));
    fs::create_dir(&path).unwrap();
    for (file, bytes) in directory(name).files() {
        fs::write(path.join(file), bytes).unwrap();
    }
    path.display().to_string()
}

/// Names, bytes, times and modes of everything in a directory.
fn state(path: &str) -> BTreeMap<PathBuf, (Vec<u8>, i64, i64, u32)> {
    let files = fs::read_dir(path)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let one = |file: PathBuf| {
        let found = fs::metadata(&file).unwrap();
        let times = (
            found.mtime_nsec() ^ found.mtime(),
            found.ctime_nsec() ^ found.ctime(),
        );
        (
            file.clone(),
            (fs::read(&file).unwrap(), times.0, times.1, found.mode()),
        )
    };
    files.map(one).collect()
}

fn assert_fits_80_columns(output: &Output, what: &str) {
    let text = stdout(output);
    // A command is never wrapped, so that the user can copy it.
    let fits = |line: &str| line.width() <= 80 || line.starts_with("      cp -a ");
    assert!(text.lines().all(fits), "{what}: {text}");
}

#[test]
#[ignore = "long"]
fn inspect_agrees_with_a_real_replica_on_every_recorded_directory() {
    let below = tempfile::tempdir().unwrap();
    let expected: Vec<Value> =
        serde_json::from_str(include_str!("../../../data/replog/expected.json")).unwrap();
    assert_eq!(expected.len(), names().len());
    for row in &expected {
        let name = row["dir"].as_str().unwrap();
        let path = write_replica(below.path(), name);
        let before = state(&path);
        let output = log(&["inspect", &path, "--json"]);
        let found = json_of(&output);
        let view = &found["directories"][0]["mesos_view"];
        let error = row["error"]
            .as_str()
            .map(|error| error.replace("@DIR@", &path));
        assert_eq!(view["error"].as_str().map(str::to_owned), error, "{name}");
        assert_eq!(view["opens"], json!(error.is_none()), "{name}");
        for member in ["status", "promised", "begin", "end", "holes", "unlearned"] {
            assert_eq!(
                view[member],
                row.get(member).cloned().unwrap_or_default(),
                "{name}: {member}"
            );
        }
        let damage = |finding: &Value| finding["severity"] == "damage";
        let findings = found["directories"][0]["findings"].as_array().unwrap();
        let sound = view["status"] == "VOTING" && !findings.iter().any(damage);
        assert_eq!(code(&output), if sound { 0 } else { 17 }, "{name}");
        assert_eq!(
            (&found["comparison"], &found["verdict"]),
            (&Value::Null, &Value::Null)
        );
        for args in [
            &["inspect", &path][..],
            &["inspect", &path, "--all"],
            &["dump", &path],
        ] {
            let output = log(args);
            assert_fits_80_columns(&output, name);
            assert!(stdout(&output).contains(&path), "{name}");
        }
        assert!(state(&path) == before, "{name} was touched");
    }
}

#[test]
fn inspect_compares_several_directories_and_gives_a_verdict() {
    let below = tempfile::tempdir().unwrap();
    let at = |name: &str| {
        below
            .path()
            .join(name.replace('/', "-"))
            .display()
            .to_string()
    };
    let good = [
        "aurora-log/aurora-healthy/r1",
        "aurora-log/aurora-healthy/r2",
        "aurora-log/aurora-healthy/r3",
    ];
    let (empty, blank) = ("replicated-log/empty-dir", "replicated-log/initialized");
    let (no_current, bad_md5) = (
        "replicated-log/missing-current",
        "aurora-log/aurora-bad-md5/r1",
    );
    good.iter()
        .chain(&[empty, blank, no_current, bad_md5])
        .for_each(|name| drop(write_replica(below.path(), name)));
    for (dirs, exit, decision, directory) in [
        (good, 0, "healthy", None),
        ([good[0], good[1], empty], 20, "one_replica", Some(empty)),
        // This replica belongs to another log, and is ahead of the others.
        (
            [good[0], no_current, good[2]],
            19,
            "survivor",
            Some(no_current),
        ),
        ([empty, good[1], blank], 19, "survivor", Some(good[1])),
        ([blank, empty, good[2]], 19, "survivor", Some(good[2])),
        ([empty, blank, no_current], 18, "reinitialize", None),
        ([bad_md5, blank, empty], 18, "reinitialize", None),
    ] {
        let dirs = dirs.map(at);
        let [one, two, three] = &dirs;
        let output = log(&["inspect", one, two, three, "--json"]);
        let found = json_of(&output);
        assert_eq!(
            (code(&output), found["verdict"]["decision"].as_str()),
            (exit, Some(decision)),
            "{dirs:?}"
        );
        let meant = directory.map_or(Value::Null, |name| json!(at(name)));
        assert_eq!(found["verdict"]["directory"], meant, "{dirs:?}");
        let reasons = found["verdict"]["reasons"].as_array().unwrap();
        assert!(
            reasons
                .iter()
                .all(|reason| reason["text"].is_string() && reason["evidence"].is_array())
        );
        for dir in &dirs {
            assert!(
                reasons
                    .iter()
                    .any(|reason| reason["text"].as_str().unwrap().starts_with(dir.as_str())),
                "{dirs:?}"
            );
        }
        assert_eq!(found["comparison"]["members"].as_array().unwrap().len(), 3);
        assert_eq!(found["assumed"]["quorum"], 2);
        let output = log(&["inspect", one, two, three]);
        assert_eq!(code(&output), exit);
        assert_fits_80_columns(&output, decision);
        assert!(
            stdout(&output).starts_with(
                found["verdict"]["headline"]
                    .as_str()
                    .unwrap()
                    .get(..12)
                    .unwrap()
            )
        );
    }
}

#[test]
fn answers_that_contradict_the_evidence_are_reported() {
    let below = tempfile::tempdir().unwrap();
    let dirs: Vec<String> = (1..=3)
        .map(|n| write_replica(below.path(), &format!("aurora-log/aurora-healthy/r{n}")))
        .collect();
    let mut args: Vec<&str> = vec!["inspect", "--log-corrupt", "yes"];
    args.extend(dirs.iter().map(String::as_str));
    let text = stdout(&log(&args))
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    assert!(
        text.contains("CONTRADICTS THE EVIDENCE") && text.contains("you answered yes to"),
        "{text}"
    );
    args.push("--json");
    let found = json_of(&log(&args));
    let third = &found["verdict"]["answers"][2];
    assert_eq!(
        (&third["question"], &third["contradicts"]),
        (&json!("A3"), &json!(true))
    );
}

#[test]
fn a_registration_timeout_is_not_blamed_on_the_log() {
    let temp = tempfile::tempdir().unwrap();
    let dirs = ["r1", "r2", "r3"]
        .map(|r| write_replica(temp.path(), &format!("aurora-log/aurora-healthy/{r}")));
    let file = temp.path().join("aurora.log");
    fs::write(
        &file,
        testing::scheduler_logs::LOGS["aurora/12-s1-registration-timeout.log"].as_bytes(),
    )
    .unwrap();
    let logs = format!("s1={}", file.display());
    let mut args = vec!["inspect"];
    args.extend(dirs.iter().map(String::as_str));
    args.extend(["--logs", &logs, "--zone", "UTC"]);
    let output = log(&args);
    assert_eq!(code(&output), 21, "{}", stdout(&output));
    assert!(
        stdout(&output).starts_with("the log is healthy: check Mesos"),
        "{}",
        stdout(&output)
    );
    assert_fits_80_columns(&output, "the log is healthy");
    args.push("--json");
    let verdict = json_of(&log(&args))["verdict"].clone();
    assert_eq!(verdict["decision"], "not_the_log");
    assert_eq!(
        (
            &verdict["answers"][0]["evidence"],
            &verdict["answers"][1]["evidence"]
        ),
        (&"yes".into(), &"no".into())
    );
    // Without the schedulers' logs the same directories are healthy, and the verdict lists what was not checked.
    let output = log(&["inspect", &dirs[0], &dirs[1], &dirs[2], "--json"]);
    let verdict = json_of(&output)["verdict"].clone();
    assert_eq!(
        (code(&output), &verdict["decision"]),
        (0, &"healthy".into())
    );
    assert!(
        verdict["missing"][0]
            .as_str()
            .unwrap()
            .contains("whether the leader keeps changing"),
        "{verdict}"
    );
    let output = log(&["inspect", &dirs[0], &dirs[1], "--logs", "/no/such/log"]);
    assert!(
        code(&output) == 13 && stderr(&output).contains("/no/such/log"),
        "{}",
        stderr(&output)
    );
}

/// The replica opens and votes, but the output must not imply that nothing is lost.
#[test]
fn an_incomplete_last_write_is_reported_with_the_status() {
    let below = tempfile::tempdir().unwrap();
    let output = log(&[
        "inspect",
        &write_replica(below.path(), "replicated-log/truncated-wal"),
    ]);
    assert!(
        stdout(&output).contains("GOOD, except for an incomplete last write"),
        "{}",
        stdout(&output)
    );
}

#[test]
fn healthy_replicas_show_no_differing_values() {
    let below = tempfile::tempdir().unwrap();
    let same: Vec<String> = (1..=3)
        .map(|n| {
            write_replica(
                below.path(),
                &format!("replicated-log/ensemble-healthy/r{n}"),
            )
        })
        .collect();
    let found = json_of(&log(&["inspect", &same[0], &same[1], &same[2], "--json"]));
    assert_eq!(found["comparison"]["different_count"], 0);
    for directory in found["directories"].as_array().unwrap() {
        assert_eq!(directory["mesos_view"]["opens"], true);
    }
}

#[test]
fn inspect_accepts_quorum_and_user_options() {
    let below = tempfile::tempdir().unwrap();
    let one = write_replica(below.path(), "aurora-log/aurora-healthy/r1");
    let two = write_replica(below.path(), "aurora-log/aurora-healthy/r2");
    let found = json_of(&log(&["inspect", &one, &two, "--quorum", "1", "--json"]));
    assert_eq!(found["assumed"]["quorum"], 1);
    assert_eq!(found["assumed"]["quorum_given"], true);
    let found = json_of(&log(&[
        "inspect",
        &one,
        "--user",
        "no-such-user-here",
        "--json",
    ]));
    assert_eq!(found["assumed"]["user"], "no-such-user-here");
    let codes = found["directories"][0]["findings"]
        .as_array()
        .unwrap()
        .iter()
        .map(|finding| &finding["code"]);
    assert!(
        codes.into_iter().any(|code| code == "user-unknown"),
        "{found}"
    );
    assert_eq!(code(&log(&["inspect", &one, "--quorum", "0"])), 2);
    assert_eq!(code(&log(&["inspect"])), 2);
}

#[test]
fn a_path_that_is_not_a_log_fails_quickly_and_is_named() {
    let below = tempfile::tempdir().unwrap();
    let at = |name: &str| below.path().join(name).display().to_string();
    fs::write(at("file"), "not a log").unwrap();
    let made = Command::new("mkfifo").arg(at("fifo")).status().unwrap();
    assert!(made.success());
    symlink(at("loop"), at("loop")).unwrap();
    fs::create_dir(at("pipes")).unwrap();
    assert!(
        Command::new("mkfifo")
            .arg(at("pipes/CURRENT"))
            .status()
            .unwrap()
            .success()
    );
    fs::create_dir(at("sparse")).unwrap();
    for file in ["000005.log", "000007.ldb", "MANIFEST-000002"] {
        fs::File::create(at(&format!("sparse/{file}")))
            .unwrap()
            .set_len(100 << 30)
            .unwrap();
    }
    fs::write(at("sparse/CURRENT"), "MANIFEST-000002\n").unwrap();
    fs::write(at("sparse/LOCK"), "").unwrap();
    for (name, exit) in [
        ("file", 13),
        ("fifo", 13),
        ("loop", 13),
        ("file/below", 13),
        ("none", 13),
        ("pipes", 13),
        ("sparse", 17),
    ] {
        let path = at(name);
        let output = log(&["inspect", &path]);
        assert_eq!(
            code(&output),
            exit,
            "{name}: {}{}",
            stdout(&output),
            stderr(&output)
        );
        assert_fits_80_columns(&output, name);
        assert!(stdout(&output).contains(&path), "{name}");
        let found = json_of(&log(&["inspect", &path, "--json"]));
        let directory = &found["directories"][0];
        assert_eq!(directory["path"], json!(path), "{name}");
        assert!(
            !directory["findings"].as_array().unwrap().is_empty(),
            "{name}"
        );
        if !["pipes", "sparse"].contains(&name) {
            let dumped = log(&["dump", &path]);
            assert_eq!(code(&dumped), 13, "{name}");
            assert!(stderr(&dumped).contains(&path), "{name}");
        }
    }
}

#[test]
fn a_wrong_directory_is_refused_with_the_cause() {
    let site = tempfile::tempdir().unwrap();
    let at = |name: &str| site.path().join(name).display().to_string();
    fs::create_dir_all(at("s1/scheduler/backups")).unwrap();
    fs::create_dir_all(at("s1/log")).unwrap();
    assert_eq!(code(&log(&["init", &at("s1/scheduler/db")])), 0);
    fs::write(
        at("s1/scheduler/backups/s1-scheduler-backup-2026-11-22-16-04"),
        "",
    )
    .unwrap();
    fs::write(
        at("s1/log/current"),
        "I1122 15:35:34.175 [main, L] Elected as leading scheduler!\n",
    )
    .unwrap();
    for (command, place, says) in [
        ("log inspect", "s1", "is the path right?"),
        ("log inspect", "s1/log", "is the path right?"),
        ("log inspect", "s1/scheduler/backups", "is the path right?"),
        ("log scan", "s1/scheduler/db", "firstlight log inspect"),
        ("backup list", "s1/log", "no backups"),
        ("backup list", "s1/scheduler/db", "no backups"),
    ] {
        let output = run(&command
            .split(' ')
            .chain([at(place).as_str()])
            .collect::<Vec<_>>());
        let said = stdout(&output) + &stderr(&output);
        assert_ne!(code(&output), 0, "{command} {place}: {said}");
        assert!(said.contains(says), "{command} {place}: {said}");
    }
    // Backups are found in subdirectories, even if they were renamed when collected. Each is listed once.
    let listed = run(&[
        "backup",
        "list",
        "--json",
        &at(""),
        &at("s1/scheduler"),
        &at("s1/scheduler/backups"),
    ]);
    assert_eq!(json_of(&listed)["backups"].as_array().unwrap().len(), 1);
}

/// Each of these cases could cost the cluster its state: only the damaged directory has the newest positions; one directory
/// counts as two votes; a wrong path counts as a wiped replica; a log that lost its snapshot counts as healthy.
#[test]
fn no_verdict_discards_the_only_copy_of_the_state() {
    let below = tempfile::tempdir().unwrap();
    let [newest, two, three] = ["aborted-frame/r1", "framed/r1", "framed/r1"].map(|name| {
        let place = tempfile::tempdir_in(below.path()).unwrap().keep();
        write_replica(&place, &format!("aurora-log/aurora-{name}"))
    });
    let verdict = |dirs: &[&str]| {
        let output = log(&[&["inspect", "--json"], dirs].concat());
        (
            code(&output),
            if code(&output) == 3 {
                json!(null)
            } else {
                json_of(&output)["verdict"].clone()
            },
        )
    };
    // Every directory opens, but the answer that the log is corrupt is right: two have lost positions that the first has.
    let (whole, said) = verdict(&[&newest, &two, &three, "--log-corrupt", "yes"]);
    let corrupt = &said["answers"][2];
    assert_eq!(
        (whole, &corrupt["evidence"], &corrupt["contradicts"]),
        (19, &json!("yes"), &json!(false)),
        "{said}"
    );
    fs::remove_file(format!("{newest}/CURRENT")).unwrap();
    let (damaged, said) = verdict(&[&newest, &two, &three]);
    assert_eq!(
        (damaged, &said["copy_first"]),
        (19, &json!([newest])),
        "{said}"
    );

    // Two copies of one replica do not outvote a third host, even if LevelDB's `LOG` files differ.
    fs::write(format!("{three}/LOG"), "another host's notes").unwrap();
    let empty = below.path().join("empty").display().to_string();
    fs::create_dir(&empty).unwrap();
    let (copied, said) = verdict(&[&two, &three, &empty]);
    assert_eq!(
        (copied, &said["decision"]),
        (16, &json!("cannot_tell")),
        "{said}"
    );

    let other = below.path().join("other").display().to_string();
    symlink(&two, &other).unwrap();
    assert_eq!(
        verdict(&[&two, &other, &three]).0,
        3,
        "one directory votes once"
    );
    let parent = below.path().display().to_string();
    assert_eq!(verdict(&[&two, &three, &parent]).0, 16);
    let none = |name: &str| below.path().join(name).display().to_string();
    assert_eq!(
        code(&log(&["inspect", &none("x"), &none("y"), &none("z")])),
        13
    );
    assert_eq!(verdict(&[&two, &three, "--quorum", "5"]).0, 16);
    // Another program's log does not count as an empty Aurora log.
    let foreign = ["r1", "r2", "r3"].map(|name| {
        write_replica(
            below.path(),
            &format!("replicated-log/ensemble-healthy/{name}"),
        )
    });
    assert_eq!(verdict(&foreign.each_ref().map(String::as_str)).0, 16);
}

#[test]
fn dump_shows_holes_and_stays_within_its_range() {
    let below = tempfile::tempdir().unwrap();
    let path = write_replica(below.path(), "replicated-log/voting-with-holes");
    let found = json_of(&log(&["inspect", &path, "--json"]));
    let view = &found["directories"][0]["mesos_view"];
    let output = log(&["dump", &path, "--json"]);
    let rows: Vec<Value> = stdout(&output)
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    let missing = |row: &&Value| row["state"] == "hole";
    let length =
        |row: &Value| row["last"].as_u64().unwrap() - row["position"].as_u64().unwrap() + 1;
    let holes: u64 = rows.iter().filter(missing).map(length).sum();
    assert_eq!(json!(holes), view["holes"]);
    let begin = view["begin"].as_u64().unwrap();
    let held = rows
        .iter()
        .filter(|row| row["state"] != "hole" && row["position"].as_u64().unwrap() >= begin)
        .count();
    let end = view["end"].as_u64().unwrap();
    assert_eq!(held as u64 + holes, end - begin + 1);
    let (from, to) = ((begin + 1).to_string(), (begin + 3).to_string());
    let few = stdout(&log(&[
        "dump", &path, "--json", "--from", &from, "--to", &to,
    ]));
    let inside = |line: &str| {
        (begin + 1..=begin + 3).contains(
            &serde_json::from_str::<Value>(line).unwrap()["position"]
                .as_u64()
                .unwrap(),
        )
    };
    assert!(few.lines().count() > 0 && few.lines().all(inside), "{few}");
    // The dump says what each transaction did.
    let aurora = write_replica(below.path(), "aurora-log/aurora-healthy/r1");
    let output = log(&["dump", &aurora]);
    assert_fits_80_columns(&output, "dump");
    let text = stdout(&output)
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    for part in [
        "149 learned append 62 cron job",
        "37 tasks: taken 2026-11-22 16:52:01 UTC",
        "noop",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    // Unreadable positions are not holes.
    let unread = write_replica(below.path(), "replicated-log/small-healthy");
    fs::remove_file(format!("{unread}/000020.ldb")).unwrap();
    assert!(
        Command::new("mkfifo")
            .arg(format!("{unread}/000020.ldb"))
            .status()
            .unwrap()
            .success()
    );
    let text = stdout(&log(&["dump", &unread]))
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    assert!(
        text.contains("unknown: not everything could be read") && !text.contains("HOLE"),
        "{text}"
    );
    assert!(stdout(&log(&["dump", &unread, "--json"])).contains(r#""state":"unknown""#));
    let wrong = log(&["dump", &path, "--from", "9", "--to", "3"]);
    assert_eq!(code(&wrong), 3);
    assert!(
        stderr(&wrong).contains("there are no positions from 9 to 3"),
        "{}",
        stderr(&wrong)
    );
}

/// The dump shows recoverable entries, even if no replica could open the log.
#[test]
fn dump_shows_entries_that_are_hidden_from_replicas() {
    let below = tempfile::tempdir().unwrap();
    let rows = |path: &str| -> Vec<Value> {
        let output = log(&["dump", path, "--json"]);
        stdout(&output)
            .lines()
            .map(|line| serde_json::from_str(line).unwrap())
            .collect()
    };
    let whole = write_replica(below.path(), "aurora-log/aurora-healthy/r1");
    let seen = rows(&whole);
    assert!(seen.len() > 10 && seen.iter().all(|row| row["hidden"] == false));
    let cut = write_replica(below.path(), "aurora-log/aurora-healthy/r2");
    fs::write(format!("{cut}/CURRENT"), "").unwrap();
    let hidden = rows(&cut);
    let said = |rows: &[Value]| {
        rows.iter()
            .map(|row| (row["position"].clone(), row["holds"].clone()))
            .collect::<Vec<_>>()
    };
    assert_eq!(said(&hidden), said(&seen));
    assert!(hidden.iter().all(|row| row["hidden"] == true));
    let output = log(&["dump", &cut]);
    assert_eq!(code(&output), 17);
    assert_fits_80_columns(&output, "dump");
    let text = stdout(&output);
    assert!(
        text.contains("cron job") && !text.contains("HOLE"),
        "{text}"
    );
    // A replica that opens this directory starts a new log next to the old files.
    fs::remove_file(format!("{whole}/CURRENT")).unwrap();
    let text = stdout(&log(&["dump", &whole]));
    assert!(
        text.contains("hidden from a replica that opens this directory")
            && text.contains("snapshot"),
        "{text}"
    );
}

/// Copying a symbolic link, or `.` into itself, would not back up the log.
#[test]
fn the_recommended_copy_command_uses_the_canonical_path() {
    let below = tempfile::tempdir().unwrap();
    let path = fs::canonicalize(write_replica(
        below.path(),
        "replicated-log/missing-current",
    ))
    .unwrap();
    let link = below.path().join("link");
    symlink(&path, &link).unwrap();
    let advised = format!("cp -a {0} {0}.copy", path.display());
    for (dir, from) in [
        (link.to_str().unwrap(), below.path()),
        (".", path.as_path()),
    ] {
        let mut command = Command::new(crate::binary());
        let output = command
            .args(["log", "inspect", dir])
            .current_dir(from)
            .output()
            .unwrap();
        assert!(
            stdout(&output).lines().any(|line| line.trim() == advised),
            "{}",
            stdout(&output)
        );
    }
}

/// If the scheduler cannot access a healthy log, the verdict is neither "damaged" nor plainly "healthy".
#[test]
fn a_wrong_owner_is_not_reported_as_damage() {
    let below = tempfile::tempdir().unwrap();
    let all =
        [1, 2, 3].map(|n| write_replica(below.path(), &format!("aurora-log/aurora-healthy/r{n}")));
    let output = log(&["inspect", &all[0], &all[1], &all[2], "--user", "65534"]);
    let text = stdout(&output);
    assert_eq!(code(&output), 17, "{text}");
    assert!(
        text.starts_with("the log is healthy, but NOT EVERY REPLICA CAN USE IT"),
        "{text}"
    );
    assert!(
        text.contains("GOOD, but a replica cannot use it") && text.contains("chown -R 65534"),
        "{text}"
    );
    assert!(
        !text.contains("DAMAGED") && !text.contains("cp -a"),
        "{text}"
    );
}

#[test]
fn init_only_writes_to_a_new_or_empty_directory() {
    let below = tempfile::tempdir().unwrap();
    let at = |name: &str| below.path().join(name).display().to_string();
    let dry = log(&["init", &at("new"), "--dry-run"]);
    assert_eq!(code(&dry), 0, "{}", stderr(&dry));
    assert!(!Path::new(&at("new")).exists());
    // An existing directory is kept, because it may be a mount point. A new file system already contains `lost+found`.
    fs::create_dir_all(at("empty/lost+found")).unwrap();
    fs::set_permissions(at("empty"), fs::Permissions::from_mode(0o2750)).unwrap();
    let place = fs::metadata(at("empty")).unwrap().ino();
    // A new directory inherits the setgid bit of its parent.
    fs::create_dir(at("shared")).unwrap();
    fs::set_permissions(at("shared"), fs::Permissions::from_mode(0o2770)).unwrap();
    for (name, mode) in [("new", 0o755), ("empty", 0o2750), ("shared/log", 0o2755)] {
        let output = log(&["init", &at(name), "--json"]);
        assert_eq!(code(&output), 0, "{name}: {}", stderr(&output));
        assert_eq!(json_of(&output)["written"], true);
        assert_eq!(
            fs::metadata(at(name)).unwrap().mode() & 0o7777,
            mode,
            "{name}"
        );
        // The files are identical to those of the real program, except for LevelDB's text file `LOG`.
        for (file, bytes) in directory("replicated-log/initialized").files() {
            if file != "LOG" {
                assert_eq!(
                    &fs::read(Path::new(&at(name)).join(file)).unwrap(),
                    bytes,
                    "{name}/{file}"
                );
            }
        }
        let found = json_of(&log(&["inspect", &at(name), "--json"]));
        let view = &found["directories"][0]["mesos_view"];
        assert_eq!(
            (&view["status"], &view["actions"], &view["holes"]),
            (&json!("VOTING"), &json!(0), &json!(1))
        );
    }
    assert_eq!(fs::metadata(at("empty")).unwrap().ino(), place);
    fs::write(at("file"), "").unwrap();
    symlink(at("new"), at("link")).unwrap();
    fs::create_dir(at("full")).unwrap();
    fs::write(at("full/LOG"), "").unwrap();
    for (name, says) in [
        ("new", "is not empty"),
        ("full", "is not empty"),
        ("file", "is not a directory"),
        ("link", "symbolic link"),
        ("no/where", "create it first"),
        ("file/below", "file/below"),
    ] {
        for more in [&[][..], &["--dry-run"]] {
            let output = log(&[&["init", &at(name)], more].concat());
            assert_eq!(code(&output), 3, "{name}: {}", stderr(&output));
            assert!(
                stderr(&output).contains(says),
                "{name}: {}",
                stderr(&output)
            );
        }
    }
    // Suggested commands are on one line, and quoted for a shell.
    let spaced = write_replica(below.path(), "replicated-log/missing-current");
    let odd = at("it's a log");
    fs::rename(&spaced, &odd).unwrap();
    let quoted = shlex::try_quote(&odd).unwrap().into_owned();
    assert!(
        stderr(&log(&["init", &odd]))
            .lines()
            .any(|line| line.trim() == format!("firstlight log inspect {quoted}"))
    );
    assert!(
        stdout(&log(&["inspect", &odd]))
            .lines()
            .any(|line| line.trim().starts_with(&format!("cp -a {quoted} ")))
    );
    assert_eq!(
        code(&log(&["init", &at("other"), "--user", "no-such-user-here"])),
        3
    );
    assert_eq!(code(&log(&["init", &at("other"), "--mode", "4444"])), 2);
    let left: Vec<String> = fs::read_dir(below.path())
        .unwrap()
        .map(|entry| entry.unwrap().file_name().to_string_lossy().into_owned())
        .filter(|name| name.starts_with('.'))
        .collect();
    assert!(left.is_empty(), "{left:?}");
}

#[test]
fn init_can_begin_a_log_beyond_the_positions_of_an_old_one() {
    let below = tempfile::tempdir().unwrap();
    let at = |name: &str| below.path().join(name).display().to_string();
    // The old log ends at position 97, and has made no promise.
    let old = write_replica(below.path(), "returning/old");
    let printed = at("old.json");
    fs::write(&printed, log(&["inspect", &old, "--json"]).stdout).unwrap();
    for (name, options, begin) in [
        ("dir", &["--beyond", &old][..], 1_098),
        ("file", &["--beyond", &printed], 1_098),
        ("both", &["--beyond", &old, "--begin", "98"], 98),
        ("position", &["--begin", "5000"], 5_000),
    ] {
        let output = log(&[&["init", &at(name), "--json"], options].concat());
        assert_eq!(code(&output), 0, "{name}: {}", stderr(&output));
        assert_eq!(json_of(&output)["begin"], begin, "{name}");
        let found = &json_of(&log(&["inspect", &at(name), "--json"]))["directories"][0];
        let view = &found["mesos_view"];
        let said = ["status", "begin", "end", "begun_at", "holes", "unlearned"]
            .map(|member| view[member].clone());
        assert_eq!(
            said,
            [
                json!("VOTING"),
                json!(begin),
                json!(begin),
                json!(begin),
                json!(0),
                json!(0)
            ],
            "{name}"
        );
        assert_eq!(view["promised"], begin * 1_000, "{name}");
    }
    let other = log(&["init", &at("told"), "--beyond", &old]);
    assert!(stdout(&other).ends_with(&format!(
        "      firstlight log init {} --begin 1098\n",
        at("told")
    )));
    let text = stdout(&log(&["inspect", &at("told")]));
    assert!(
        text.contains("GOOD: VOTING, begins at position 1098, blank")
            && text.contains("begun-anew"),
        "{text}"
    );
    let empty = write_replica(below.path(), "replicated-log/empty-dir");
    fs::write(at("no.json"), "{}").unwrap();
    for (options, says) in [
        (
            &["--beyond", &old, "--begin", "97"][..],
            "begin at 1098 or later",
        ),
        (&["--begin", "0"], "cannot begin at position 0"),
        (&["--begin", "2147483647"], "Mesos up to 1.11"),
        (&["--beyond", &empty], "the old replicas have no positions"),
        (
            &["--beyond", &at("no.json")],
            "is not output of `log inspect --json`",
        ),
        (&["--beyond", &at("nowhere")], "No such file"),
    ] {
        let output = log(&[&["init", &at("refused")], options].concat());
        assert_eq!(code(&output), 3, "{options:?}: {}", stderr(&output));
        assert!(
            stderr(&output).contains(says),
            "{options:?}: {}",
            stderr(&output)
        );
        assert!(!Path::new(&at("refused")).exists());
    }
}

#[test]
fn the_json_of_inspect_matches_its_schema() {
    let printed = stdout(&run(&["schema", "log"]));
    let schema: Value = serde_json::from_str(&printed).unwrap();
    let below = tempfile::tempdir().unwrap();
    let good = write_replica(below.path(), "aurora-log/aurora-healthy/r1");
    let bad = write_replica(below.path(), "replicated-log/missing-current");
    let missing = below.path().join("none").display().to_string();
    for dirs in [
        &[good.as_str()][..],
        &[&bad],
        &[&missing],
        &[&good, &bad, &missing],
    ] {
        let found = json_of(&log(&[&["inspect", "--json"], dirs].concat()));
        crate::aurora::backup_cli::assert_matches_schema(&schema, &found, "log");
    }
}

/// The third replica may have the log that the other two have lost.
#[test]
fn a_log_is_not_declared_lost_until_every_replica_is_read() {
    let below = tempfile::tempdir().unwrap();
    let dirs = ["r1", "r2", "r3"].map(|name| below.path().join(name).display().to_string());
    dirs.iter().for_each(|dir| fs::create_dir(dir).unwrap());
    let [one, two, three] = &dirs;
    let some = log(&["inspect", one, two]);
    assert_eq!(code(&some), 16);
    assert!(
        stdout(&some).contains("1 more may have it"),
        "{}",
        stdout(&some)
    );
    assert_eq!(code(&log(&["inspect", one, two, three])), 18);
}

#[test]
fn a_missing_path_is_reported_before_any_advice() {
    let below = tempfile::tempdir().unwrap();
    let good = write_replica(below.path(), "aurora-log/aurora-healthy/r1");
    let output = log(&["inspect", "/nosuch", &good, "/none"]);
    assert!(
        stdout(&output).starts_with("/nosuch or /none does not exist. If this path is right:"),
        "{}",
        stdout(&output)
    );
    assert_fits_80_columns(&output, "mistyped");
}

/// Copies of good replicas, all changed in the same way. Nothing is lost, and the output must say so before any advice.
#[test]
fn damage_from_copying_is_not_reported_as_a_lost_log() {
    let each = |change: &dyn Fn(&Path)| {
        let below = tempfile::tempdir().unwrap();
        let dirs = ["r1", "r2", "r3"]
            .map(|name| write_replica(below.path(), &format!("aurora-log/aurora-healthy/{name}")));
        dirs.iter().for_each(|dir| change(Path::new(dir)));
        let output = log(&["inspect", &dirs[0], &dirs[1], &dirs[2]]);
        (
            code(&output),
            stdout(&output)
                .split_whitespace()
                .collect::<Vec<_>>()
                .join(" "),
        )
    };
    assert_eq!(each(&|_| ()).0, 0);
    let as_text = |dir: &Path| {
        let name = fs::read_to_string(dir.join("CURRENT")).unwrap();
        fs::write(dir.join("CURRENT"), name.replace('\n', "\r\n")).unwrap();
    };
    let in_small_letters =
        |dir: &Path| fs::rename(dir.join("CURRENT"), dir.join("current")).unwrap();
    let without_logs = |dir: &Path| {
        let files = fs::read_dir(dir).unwrap().map(|file| file.unwrap().path());
        files
            .filter(|file| file.extension().is_some_and(|kind| kind == "log"))
            .for_each(|file| {
                fs::remove_file(file).unwrap();
            });
    };
    let without_current = |dir: &Path| {
        ["CURRENT", "LOCK"]
            .iter()
            .for_each(|name| drop(fs::remove_file(dir.join(name))));
    };
    for (wanted, told, (code, said)) in [
        (16, "copied as text", each(&as_text)),
        (
            16,
            "renamed, so that replicas ignore it",
            each(&in_small_letters),
        ),
        (16, "*.log: missing in every directory", each(&without_logs)),
        // The state can be read without `CURRENT`.
        (
            19,
            "CURRENT: missing in every directory",
            each(&without_current),
        ),
    ] {
        assert!(
            code == wanted && said.contains(told),
            "{told}: {code}: {said}"
        );
    }
}

#[test]
fn rebuild_refuses_a_directory_that_does_not_exist() {
    let below = tempfile::tempdir().unwrap();
    let replica = write_replica(below.path(), "aurora-log/aurora-healthy/r1");
    let (mistyped, to) = (format!("{replica}x"), format!("{replica}-new"));
    let refused = log(&["rebuild", &replica, &mistyped, "--to", &to]);
    assert!(stderr(&refused).contains("does not exist"));
    assert!(code(&refused) != 0 && !Path::new(&to).exists());
    let rebuilt = log(&["rebuild", &replica, "--to", &to]);
    assert_eq!(code(&rebuilt), 0, "{}", stderr(&rebuilt));
}

/// Returns the key and the record of a learned action.
fn learned(position: u64, kind: ActionKind) -> (Vec<u8>, Vec<u8>) {
    let action = LogAction {
        position,
        promised: 0,
        performed: Some(0),
        learned: Some(true),
        kind: Some(kind),
    };
    (encode_key(position), encode_action(&action, &[]))
}

#[test]
#[ignore = "long"]
fn values_are_compared_in_a_log_with_more_than_a_million_positions() {
    const HEALTHY: &str = "aurora-log/aurora-healthy/r1";
    let end = inspect(&directory(HEALTHY)).summary.mesos_view.end.unwrap();
    let new_end = end + 1_000_001;
    let home = tempfile::tempdir().unwrap();
    let nop = ActionKind::Nop { tombstone: false };
    let mut records: Vec<_> = (end + 1..=new_end)
        .map(|position| learned(position, nop))
        .collect();
    let dirs = [("a", nop), ("b", ActionKind::Truncate { to: 0 })].map(|(name, last)| {
        let dir = home.path().join(name);
        fs::create_dir(&dir).unwrap();
        for (file, bytes) in directory(HEALTHY).files() {
            fs::write(dir.join(file), bytes).unwrap();
        }
        let apply = |changes: FileChanges| {
            for (file, bytes) in changes.write {
                fs::write(dir.join(file), bytes).unwrap();
            }
            for file in changes.delete {
                // The write-ahead logs are never written: all records go to tables.
                let _ = fs::remove_file(dir.join(file));
            }
        };
        let (mut db, _, changes) = DbWriter::open(&LocalDirectory::new(&dir)).unwrap();
        apply(changes);
        *records.last_mut().unwrap() = learned(new_end, last);
        for batch in records.chunks(300_000) {
            let puts = batch
                .iter()
                .map(|(key, value)| (key.as_slice(), Some(value.as_slice())));
            db.append(&puts.collect::<Vec<_>>());
            apply(db.flush());
        }
        dir.display().to_string()
    });
    let [a, b] = dirs.each_ref().map(String::as_str);
    let output = log(&["inspect", "--json", a, b]);
    let verdict = json_of(&output).get("verdict").unwrap().to_string();
    assert!(
        code(&output) != 0 && verdict.contains("the log has split"),
        "{verdict}"
    );
}

#[test]
fn scan_shows_the_error_of_a_start_until_another_start_works() {
    let step = |minute: u32, change: &str| {
        format!(
            "I0102 10:{minute:02}:00.100 [main, StateMachine] SchedulerLifecycle state machine transition {change} \n"
        )
    };
    let start = |minute| {
        step(minute, "IDLE -> PREPARING_STORAGE")
            + &step(minute, "PREPARING_STORAGE -> STORAGE_PREPARED")
    };
    let error = "Exception in thread \"main\" java.lang.UnsatisfiedLinkError: no mesos in java.library.path\n";
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("s1.log");
    for (text, expected) in [
        (error.repeat(3), 22),
        (start(1) + error, 22),
        (start(1) + error + &start(5), 0),
    ] {
        fs::write(&path, &text).unwrap();
        let output = log(&["scan", path.to_str().unwrap()]);
        assert_eq!(code(&output), expected, "{text}{}", stdout(&output));
        assert!(
            stdout(&output).contains("UnsatisfiedLinkError"),
            "{}",
            stdout(&output)
        );
    }
}
