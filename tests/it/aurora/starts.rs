//! A scheduler's own error at its start, in `log scan` and in `start_log`. The recordings are of Aurora 0.18.1.

use std::{
    fmt::Write as _,
    fs,
    io::{Read as _, Write as _},
    os::unix::fs::PermissionsExt as _,
    path::Path,
    process::Command,
    sync::Arc,
};

use serde_json::{Value, json};

use super::kinds::run_check;

use actions::{Environment, Secrets};
use logs::logscan::{StartOutput, StartStage};
use session::{Cause, EarlierOutputs, Finding, Report};
use testing::needs;

fn recorded(name: &str) -> String {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/starts");
    let packed = fs::read(dir.join(format!("{name}.log.gz"))).unwrap();
    let mut text = String::new();
    flate2::read::GzDecoder::new(packed.as_slice())
        .read_to_string(&mut text)
        .unwrap();
    text
}

/// The output of a failed start, and the words that explain it.
fn known_errors() -> Vec<(String, &'static str)> {
    let error = |rest: &str| format!("E0104 13:01:20.884 [main, {rest} \n");
    let library = "java.lang.UnsatisfiedLinkError: no mesos in java.library.path";
    let uncaught = "SchedulerMain] Uncaught exception from Thread[main,5,main]:";
    vec![
        (
            recorded("backup-dir"),
            "Backup dir /var/lib/aurora/scheduler/backups is not writable.",
        ),
        (
            recorded("unknown-flag"),
            "Unrecognized arguments: deflate_snapshots",
        ),
        (recorded("port-taken"), "0.0.0.0:8083: Address already in use"),
        (error(&format!("{uncaught}{library} {library}")), library),
        (
            error(&format!("{uncaught}java.lang.RuntimeException"))
                + "\tat a.B.c(B.java:1)\nCaused by: java.io.IOException: no tiers\n\t... 3 more\n",
            "IOException: no tiers",
        ),
        (
            error("CommandLine] Invalid value for -zk_digest_credentials=ada:hunter2"),
            "Invalid value for -zk_digest_credentials=***",
        ),
        (
            "Unrecognized VM option 'UseFoo'\nError: Could not create the Java Virtual Machine.\nError: A fatal exception has occurred. Program will exit.\n".to_owned(),
            "Unrecognized VM option 'UseFoo'",
        ),
        (
            "#\n# There is insufficient memory for the Java Runtime Environment to continue.\n# Native memory allocation (mmap) failed to map 8 bytes\n# An error report file is saved as:\n".to_owned(),
            "(mmap) failed to map 8 bytes",
        ),
    ]
}

fn scan(text: &str) -> (Option<i32>, Value) {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("s1.log");
    fs::write(&file, text).unwrap();
    let ran = Command::new(crate::binary())
        .args(["log", "scan", "--json"])
        .arg(format!("s1={}", file.display()))
        .output()
        .unwrap();
    let report: Value = serde_json::from_slice(&ran.stdout).unwrap();
    let error = report["hosts"]["s1"]["start_error"].clone();
    (ran.status.code(), error)
}

#[test]
fn every_known_error_is_shown_with_its_reason() {
    for (text, reason) in known_errors() {
        let in_journal = text.lines().fold(String::new(), |mut all, line| {
            writeln!(all, "Jan  4 13:01:20 s1 aurora[7]: {line}").unwrap();
            all
        });
        for text in [text.repeat(12), in_journal, text] {
            let (code, error) = scan(&text);
            let error = error.as_str().unwrap_or_default();
            assert!(error.ends_with(reason), "{error}: {reason}");
            assert_eq!(code, Some(22), "{reason}");
            let output = StartOutput::read(text.as_bytes());
            assert_eq!(output.stage, StartStage::Ended, "{reason}");
            assert_eq!(output.error().as_deref(), Some(error));
        }
    }
}

#[test]
fn a_later_start_and_another_thread_are_no_failure() {
    let later = recorded("slow").replace("0104 12:", "0104 14:");
    let other_thread = "E0104 14:30:00.000 [main-EventThread, SchedulerMain] Uncaught exception from Thread[main-EventThread,5,main]:java.lang.NullPointerException \n";
    let text = recorded("backup-dir") + &later + other_thread;
    assert_eq!(scan(&text), (scan(&later).0, Value::Null));
    let output = StartOutput::read(text.as_bytes());
    assert_eq!((output.stage, output.ends), (StartStage::Standing, 0));
}

#[test]
fn an_error_needs_no_pattern() {
    for (text, error) in [
        (
            "starting\n/usr/bin/aurora: line 9: exec: java: not found\n",
            Some("/usr/bin/aurora: line 9: exec: java: not found"),
        ),
        (
            "E0104 13:00:00.000 [Http, Services] Http has failed\n\tat a.B.c(B.java:1)\nCaused by: java.net.BindException: Address already in use\n\
             E0104 13:00:01.000 [main, SchedulerMain] Uncaught exception from Thread[main,5,main]:Expected to be healthy after starting\n",
            Some(
                "java.net.BindException: Address already in use; Expected to be healthy after starting",
            ),
        ),
        (
            "WARNING: this could indicate an error\nW0104 13:00:00.000 [main, Zk] failed once\n",
            None,
        ),
    ] {
        let output = StartOutput::read(text.repeat(3).as_bytes());
        assert_eq!(output.error().as_deref(), error);
    }
}

/// Three hosts without a process, whose service is stopped.
fn world(dir: &Path) -> Environment {
    let hosts = ["s1", "s2", "s3"].map(|name| json!({ "name": name, "reach": "local" }));
    let inventory = json!({
        "format": 1, "cluster": { "name": "west" }, "groups": { "schedulers": { "hosts": hosts } },
        "services": { "scheduler": {
            "start": ["true"], "stop": ["true"], "status": ["sh", "-c", "exit 3"], "pid_file": dir.join("none.pid"),
        } },
    });
    let inventory =
        runbook::inventory::load_inventory("west.yaml", inventory.to_string().as_bytes());
    Environment::with_stub(
        Arc::new(inventory.unwrap()),
        Secrets::default(),
        Some(Path::new(crate::binary())),
    )
}

async fn mark(world: &Environment, log: &Path) -> Value {
    let kind = json!({ "start_log": { "mark": { "log": log, "service": "scheduler" } } });
    run_check(world, kind, &EarlierOutputs::new()).await.outputs
}

fn append(file: &Path, text: &str) {
    let mut options = fs::OpenOptions::new();
    let mut file = options.create(true).append(true).open(file).unwrap();
    file.write_all(text.as_bytes()).unwrap();
}

async fn since_mark(log: &str, start: fn(&Path)) -> Report {
    let dir = tempfile::tempdir().unwrap();
    let world = world(dir.path());
    fs::write(dir.path().join("other.log"), "fatal: of last year\n").unwrap();
    fs::write(dir.path().join("a.log"), recorded("unknown-flag")).unwrap();
    let mark = mark(&world, &dir.path().join(log)).await;
    start(dir.path());
    let known = [("mark".into(), [("s1".into(), mark)].into())].into();
    run_check(&world, json!({ "start_log": { "since": "mark" } }), &known).await
}

#[tokio::test]
async fn only_lines_since_this_start_are_shown() {
    type Start = fn(&Path);
    const NEW: &str = "ldap: cannot connect\n";
    let starts: [(&str, Start); 7] = [
        ("a.log", |dir| append(&dir.join("a.log"), NEW)),
        ("new.log", |dir| append(&dir.join("new.log"), NEW)),
        ("", |dir| append(&dir.join("other.log"), NEW)),
        ("a.log", |dir| fs::write(dir.join("a.log"), NEW).unwrap()),
        // It is emptied, and is then longer than before.
        ("a.log", |dir| {
            fs::write(dir.join("a.log"), NEW.to_owned() + &"hello\n".repeat(999)).unwrap();
        }),
        ("a.log", |dir| {
            append(&dir.join("a.log"), NEW);
            fs::rename(dir.join("a.log"), dir.join("a.log.1")).unwrap();
            append(&dir.join("a.log"), "bye\n");
        }),
        ("a.log", |dir| {
            fs::copy(dir.join("a.log"), dir.join("a.log.1")).unwrap();
            fs::write(dir.join("a.log"), NEW).unwrap();
        }),
    ];
    for (case, (log, start)) in starts.into_iter().enumerate() {
        let report = since_mark(log, start).await;
        let expected = "it has ended: ldap: cannot connect";
        assert_eq!(report.seen, expected, "case {case}");
        assert_eq!(report.cause, Some(Cause::StartFailed { is_final: false }));
    }
    let silent = since_mark("a.log", |_| ()).await;
    assert_eq!(silent.finding, Finding::Holds, "{silent:?}");
}

#[tokio::test]
async fn a_minority_that_fails_is_named_but_ends_no_wait() {
    let dir = tempfile::tempdir().unwrap();
    let (world, log) = (world(dir.path()), dir.path().join("a.log"));
    let marks = [
        ("s1".into(), Value::Null),
        ("s2".into(), Value::Null),
        ("s3".into(), mark(&world, &log).await),
    ];
    let known = [("mark".into(), marks.into())].into();
    append(&log, &recorded("backup-dir"));
    for (quorum, cause) in [
        ("2", None),
        ("3", Some(Cause::StartFailed { is_final: false })),
    ] {
        let kind = json!({ "start_log": { "all": { "since": "mark", "quorum": quorum } } });
        let report = run_check(&world, kind, &known).await;
        assert_eq!((report.finding, report.cause), (Finding::Fails, cause));
        assert!(report.seen.starts_with("s3: ") && report.seen.ends_with("is not writable."));
    }
}

const JOURNAL_REMOTE: &str = "/lib/systemd/systemd-journal-remote";
const JOURNAL_DIR: &str = "FIRSTLIGHT_TEST_JOURNAL_DIR";

/// Lets systemd add one entry of the scheduler's unit for each line.
fn append_to_journal(dir: &Path, second: u64, text: &str) {
    let mut entries = String::new();
    for (at, line) in (second * 1_000_000..).zip(text.lines()) {
        let time = 1_795_361_000_000_000 + at;
        writeln!(entries, "__REALTIME_TIMESTAMP={time}\n__MONOTONIC_TIMESTAMP={at}\n_BOOT_ID={:032x}\n_SYSTEMD_UNIT=aurora.service\nMESSAGE={line}\n", 7).unwrap();
    }
    fs::write(dir.join("entries"), entries).unwrap();
    let mut remote = Command::new(JOURNAL_REMOTE);
    remote.arg("-o").arg(dir.join("system.journal"));
    let made = remote.arg(dir.join("entries")).output().unwrap();
    assert!(made.status.success(), "{made:?}");
}

/// It runs itself as a child, whose `journalctl` reads only the journal of this test.
#[tokio::test]
async fn only_the_journal_entries_since_this_start_are_shown() {
    if !needs::programs(&[JOURNAL_REMOTE, "journalctl"]) {
        return;
    }
    let Some(dir) = std::env::var_os(JOURNAL_DIR) else {
        let dir = tempfile::tempdir().unwrap();
        let (path, program) = (dir.path().display(), dir.path().join("journalctl"));
        let script = format!("#!/bin/sh\nexec /usr/bin/journalctl -D {path} \"$@\"\n");
        fs::write(&program, script).unwrap();
        fs::set_permissions(program, fs::Permissions::from_mode(0o755)).unwrap();
        let child = Command::new("/proc/self/exe")
            .arg("only_the_journal_entries_since_this_start_are_shown")
            .env(JOURNAL_DIR, dir.path())
            .env("PATH", format!("{path}:/usr/bin:/bin"))
            .output()
            .unwrap();
        let said = String::from_utf8_lossy(&child.stdout);
        assert!(said.contains("1 passed"), "{said}");
        return;
    };
    let dir = Path::new(&dir);
    let world = world(dir);
    append_to_journal(dir, 1, &recorded("unknown-flag"));
    let mark = mark(&world, Path::new("journal:aurora")).await;
    let known = [("mark".into(), [("s1".into(), mark)].into())].into();
    let since = json!({ "start_log": { "since": "mark" } });
    let before = run_check(&world, since.clone(), &known).await;
    assert_eq!(before.finding, Finding::Holds, "{before:?}");
    append_to_journal(dir, 2, &recorded("backup-dir"));
    // Checks within two seconds share a look.
    tokio::time::sleep(std::time::Duration::from_secs(2)).await;
    let after = run_check(&world, since, &known).await;
    assert!(after.seen.ends_with("is not writable."), "{after:?}");
    assert!(!after.seen.contains("deflate_snapshots"), "{after:?}");
}
