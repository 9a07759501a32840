//! `firstlight log scan`, run as the real program.

use std::fs::{self, OpenOptions};
use std::io::{BufRead as _, BufReader, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::Path;
use std::process::{Command, Output, Stdio};

use flate2::{Compression, write::GzEncoder};
use serde_json::Value;
use unicode_width::UnicodeWidthStr as _;

use testing::needs;
use testing::scheduler_logs::LOGS;

fn scan(args: &[&str]) -> Output {
    let args = [&["log", "scan", "--zone", "UTC"], args].concat();
    Command::new(crate::binary())
        .args(args)
        .stdin(Stdio::null())
        .output()
        .unwrap()
}

fn json(args: &[&str]) -> (Option<i32>, Value) {
    let output = scan(&[args, &["--json"]].concat());
    let value = serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|error| panic!("{error}: {}", String::from_utf8_lossy(&output.stderr)));
    (output.status.code(), value)
}

fn write_log(dir: &Path, log: &str, name: &str) -> String {
    let path = dir.join(name);
    fs::write(&path, &LOGS[log]).unwrap();
    path.display().to_string()
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

#[test]
fn exit_codes_and_output_formats_are_right_for_recorded_logs() {
    let dir = tempfile::tempdir().unwrap();
    let cases: [(&[&str], i32); 6] = [
        (
            &[
                "mesos/run1-A-E.node1.log",
                "mesos/run1-A-E.node2.log",
                "mesos/run1-A-E.node3.log",
            ],
            0,
        ),
        (
            &[
                "mesos/run1-G.node1.log",
                "mesos/run1-G.node2.log",
                "mesos/run1-G.node3.log",
            ],
            18,
        ),
        (
            &[
                "mesos/run3-I.node1.log",
                "mesos/run3-I.node2.log",
                "mesos/run3-I.node3.log",
            ],
            19,
        ),
        (&["aurora/12-s1-registration-timeout.log"], 21),
        (&["aurora/08-s2-quitquitquit.log"], 0),
        (&["aurora/06-s2-standby-bypass-commit.log"], 0),
    ];
    let committed: Value =
        serde_json::from_str(include_str!("../../../../assets/log-scan.schema.json")).unwrap();
    for (logs, want) in cases {
        let paths: Vec<String> = logs
            .iter()
            .map(|log| write_log(dir.path(), log, &log.replace('/', "-")))
            .collect();
        let paths: Vec<&str> = paths.iter().map(String::as_str).collect();
        let output = scan(&paths);
        let text = String::from_utf8(output.stdout).unwrap();
        assert_eq!(output.status.code(), Some(want), "{logs:?}: {text}");
        assert!(text.lines().all(|line| line.width() <= 80), "{text}");
        let (code, value) = json(&paths);
        assert_eq!(code, Some(want));
        crate::aurora::backup_cli::assert_matches_schema(&committed, &value, "log-scan");
    }
    let printed = Command::new(crate::binary())
        .args(["schema", "log-scan"])
        .output()
        .unwrap();
    let printed: Value = serde_json::from_slice(&printed.stdout).unwrap();
    assert_eq!(printed, committed);
}

#[test]
fn the_headline_names_a_single_voter_only_if_the_logs_prove_it() {
    let (voting, empty) = ("Replica is in VOTING status", "Replica is in EMPTY status");
    let silent = "Elected as leading scheduler!";
    for (lines, headline) in [
        (&[voting, empty, empty] as &[_], "ONLY ONE REPLICA VOTES"),
        (
            &[voting, empty, empty, silent],
            "ONLY ONE REPLICA IS KNOWN TO VOTE",
        ),
        (
            &[empty, empty, silent],
            "NO REPLICA IN THESE LOGS IS KNOWN TO VOTE",
        ),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let files = lines.iter().enumerate().map(|(at, line)| {
            let path = dir.path().join(format!("{at}.log"));
            let text = format!("I1122 16:00:0{at}.000000 1 recover.cpp:1] {line}\n");
            fs::write(&path, text).unwrap();
            format!("s{at}={}", path.display())
        });
        let files: Vec<String> = files.collect();
        let output = scan(&files.iter().map(String::as_str).collect::<Vec<_>>());
        let text = String::from_utf8(output.stdout).unwrap();
        assert!(
            output.status.code() == Some(19) && text.contains(headline),
            "{text}"
        );
    }
}

/// Each log of a group is a separate file. Its lines are one second apart.
#[test]
fn the_worst_finding_decides_the_exit_code() {
    const LEADS: [&str; 3] = [
        "Elected as leading scheduler!",
        "Registered with ID x",
        "Writer started with ending position 7",
    ];
    const TOO_LATE: &str = "Framework has not been registered within the tolerated delay.";
    let (voting, empty) = ("Replica is in VOTING status", "Replica is in EMPTY status");
    let check = |logs: &[&[&str]], want: i32| {
        let dir = tempfile::tempdir().unwrap();
        for (at, messages) in logs.iter().enumerate() {
            let lines = messages.iter().enumerate().map(|(second, message)| {
                format!("I1122 15:35:{second:02}.000 [main, L] {message}\n")
            });
            fs::write(
                dir.path().join(format!("h{at}.log")),
                lines.collect::<String>(),
            )
            .unwrap();
        }
        let output = scan(&[&dir.path().display().to_string()]);
        assert_eq!(
            output.status.code(),
            Some(want),
            "{logs:?}: {}",
            String::from_utf8_lossy(&output.stdout)
        );
    };
    check(&[&LEADS], 0);
    for bad in [
        "Error writing to log: IO error",
        "Failed to encode backup b: disk full",
        "ZooKeeper session expired",
    ] {
        check(&[&[&LEADS[..], &[bad]].concat()], 17);
    }
    check(&[&[&LEADS[..], &[TOO_LATE]].concat()], 21);
    check(
        &[&[&LEADS[..], &[TOO_LATE, "Error writing to log: IO error"]].concat()],
        17,
    );
    check(&[&[voting], &[voting], &[empty]], 20);
    check(
        &[
            &[voting],
            &[voting, "Error writing to log: IO error"],
            &[empty],
        ],
        17,
    );
    check(&[&[voting, TOO_LATE], &[empty], &[empty]], 19);
    // One host's log has no known line.
    check(&[&LEADS, &["who knows"]], 16);
}

/// The output with its line wrapping removed.
fn unwrapped_stdout(output: &Output) -> String {
    let text = String::from_utf8(output.stdout.clone()).unwrap();
    assert!(text.lines().all(|line| line.width() <= 80), "{text}");
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn problem_messages_are_printed_in_full() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("scheduler-1.example.com.log");
    let line = |text: &str| {
        format!(
            "W1122 16:03:40.678 [SchedulerDriverService STARTING, SchedulerDriverService] {text}\n"
        )
    };
    let empty = "Did not find a persisted framework ID, connecting as a new framework.";
    fs::write(&path, line("Elected as leading scheduler!") + &line(empty)).unwrap();
    let path = path.display().to_string();
    for more in [&[][..], &["--all"]] {
        let text = unwrapped_stdout(&scan(&[&[path.as_str()], more].concat()));
        assert!(
            text.contains("the state is EMPTY: every running task would be orphaned"),
            "{text}"
        );
        assert!(
            text.contains("2 lines, 2 known") && text.contains("1 leadership,"),
            "{text}"
        );
    }
    let text = unwrapped_stdout(&scan(&[&path, "--follow", "--for", "100ms"]));
    assert!(
        text.contains(&format!("BAD 11-22 16:03:40 {empty}")),
        "{text}"
    );
}

#[test]
fn a_count_of_one_uses_the_singular() {
    let dir = tempfile::tempdir().unwrap();
    let line = |text: &str| format!("I1122 15:35:34.175158 1 recover.cpp:1] {text}\n");
    let positions = "Replica recovered with log positions 0 -> 0 with 1 holes and 1 unlearned";
    for text in [
        "Replica is in VOTING status",
        positions,
        "Error writing to log: IO error",
        "ZooKeeper session expired",
    ] {
        fs::write(dir.path().join("s.log"), line(text)).unwrap();
        let text = unwrapped_stdout(&scan(&[&dir.path().display().to_string()]));
        let many = [
            "lines",
            "times",
            "holes",
            "positions",
            "hosts",
            "sources",
            "bytes",
            "elections",
        ];
        assert!(
            !many.iter().any(|many| text.contains(&format!(" 1 {many}"))),
            "{text}"
        );
    }
}

/// A log has holes if it is truncated while open for writing, or if a crash loses a part. These are larger than any disk.
#[test]
fn holes_in_sparse_files_are_skipped_and_reported() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("s.log");
    let line = |text: &str| format!("I1122 15:35:34.175 [main, L] {text}\n").into_bytes();
    let mut file = fs::File::create(&path).unwrap();
    file.set_len(100 << 30).unwrap();
    let path = path.display().to_string();
    let output = scan(&[&path]);
    let text = unwrapped_stdout(&output);
    assert!(
        output.status.code() == Some(16) && text.contains("zeros 107.4 GB from byte 0 of s.log on"),
        "{text}"
    );
    file.seek(SeekFrom::Start(50 << 30)).unwrap();
    file.write_all(&line("Elected as leading scheduler!"))
        .unwrap();
    file.seek(SeekFrom::End(0)).unwrap();
    file.write_all(&line("Notifying quit listener.")).unwrap();
    let (_, value) = json(&[&path]);
    let host = &value["hosts"]["s"];
    assert_eq!(
        (&host["matched"], &host["leaderships"]),
        (&2.into(), &Value::Null),
        "{host}"
    );
    assert!(host["zeros"].as_u64().unwrap() > 99 << 30, "{host}");
}

/// One log that is given for two hosts would count as two votes.
#[test]
fn the_same_log_for_two_hosts_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let [one, copy, other] = [("1", "a"), ("1", "b"), ("3", "c")]
        .map(|(node, name)| write_log(dir.path(), &format!("mesos/run3-I.node{node}.log"), name));
    for second in [&one, &copy] {
        let output = scan(&[
            &format!("s1={one}"),
            &format!("s2={second}"),
            &format!("s3={other}"),
        ]);
        let said = String::from_utf8(output.stderr).unwrap();
        assert!(
            output.status.code() == Some(13) && said.contains("s1 and s2 have the same log"),
            "{said}"
        );
    }
}

/// The event ids of a log store are long numbers, like timestamps.
#[test]
fn long_event_ids_do_not_crash_the_scan() {
    let dir = tempfile::tempdir().unwrap();
    let lines = LOGS["aurora/12-s1-registration-timeout.log"]
        .lines()
        .enumerate();
    let event = |(at, line): (usize, &str)| {
        format!("EVENTS\t37{at:030}\t1795361734175\ts1\t{line}\t1795361734900\n")
    };
    let path = dir.path().join("events.txt");
    fs::write(&path, lines.map(event).collect::<String>()).unwrap();
    let output = scan(&[&path.display().to_string()]);
    assert!(
        output.status.code().is_some_and(|code| code != 101),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
}

#[test]
fn rotated_files_are_read_in_order_as_one_log() {
    let dir = tempfile::tempdir().unwrap();
    let text = &LOGS["aurora/12-s1-registration-timeout.log"];
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    let part =
        |from: usize, to: usize| lines[from * lines.len() / 4..to * lines.len() / 4].concat();
    fs::write(
        dir.path().join("s.log-20261121.gz"),
        gzip(part(0, 1).as_bytes()),
    )
    .unwrap();
    fs::write(dir.path().join("s.log.10"), part(1, 2)).unwrap();
    fs::write(dir.path().join("s.log.2.gz"), gzip(part(2, 3).as_bytes())).unwrap();
    fs::write(dir.path().join("s.log"), part(3, 4)).unwrap();
    let whole = write_log(dir.path(), "aurora/12-s1-registration-timeout.log", "whole");
    let (_, want) = json(&[&whole]);
    fs::remove_file(&whole).unwrap();
    let (code, got) = json(&[&dir.path().display().to_string()]);
    assert_eq!(code, Some(21));
    assert_eq!(
        got["hosts"]["s"]["matched"],
        want["hosts"]["whole"]["matched"]
    );
    assert_eq!(got["hosts"]["s"]["sources"].as_array().unwrap().len(), 4);
    let (got, want) = (&got["leaderships"][0], &want["leaderships"][0]);
    for field in ["lasted_ms", "end", "registered", "started_ms"] {
        assert_eq!(got[field], want[field], "{field}");
    }
}

#[test]
fn unreadable_input_and_bad_options_are_reported() {
    let dir = tempfile::tempdir().unwrap();
    let at = |name: &str| dir.path().join(name).display().to_string();
    let code = |args: &[&str]| scan(args).status.code();
    assert_eq!(code(&[&at("none")]), Some(13));
    assert_eq!(code(&["/dev/null"]), Some(13));
    fs::create_dir(at("empty")).unwrap();
    assert_eq!(code(&[&at("empty")]), Some(13));
    fs::write(at("nothing.log"), "").unwrap();
    assert_eq!(code(&[&at("nothing.log")]), Some(16));
    fs::write(at("own.tsv"), "one\ttwo\n").unwrap();
    assert_eq!(
        code(&[&at("nothing.log"), "--patterns", &at("own.tsv")]),
        Some(3)
    );
    for bad in [["--since", "yesterday-ish"], ["--zone", "Atlantis/Deep"]] {
        assert_eq!(
            code(&[&[at("nothing.log").as_str()][..], &bad].concat()),
            Some(2),
            "{bad:?}"
        );
    }
    // Reading stops at a compression ratio that no log reaches. A truncated file is read up to the cut.
    let bomb: Vec<u8> = std::iter::repeat_with(|| gzip(&vec![b'x'; 8 << 20]))
        .take(24)
        .flatten()
        .collect();
    fs::write(at("bomb.log.gz"), bomb).unwrap();
    let (_, value) = json(&[&at("bomb.log.gz")]);
    assert!(
        value["hosts"]["bomb"]["notes"][0]
            .as_str()
            .unwrap()
            .contains("no log is compressed so well")
    );
    let mut cut = gzip(LOGS["aurora/12-s1-registration-timeout.log"].as_bytes());
    cut.truncate(cut.len() / 2);
    fs::write(at("cut.log.gz"), cut).unwrap();
    let (_, value) = json(&[&at("cut.log.gz")]);
    assert!(
        value["hosts"]["cut"]["notes"][0]
            .as_str()
            .unwrap()
            .contains("damaged")
    );
    // The known lines begin in the second half, so only the number of lines is checked.
    assert!(value["hosts"]["cut"]["lines"].as_u64().unwrap() > 100);
    // A log that shows no problem up to its damage does not count as healthy.
    let mut cut = gzip(LOGS["aurora/06-s2-standby-bypass-commit.log"].as_bytes());
    cut.truncate(cut.len() - 20);
    fs::write(at("well.log.gz"), cut).unwrap();
    assert_eq!(code(&[&at("well.log.gz")]), Some(13));
}

/// The formats that `logrotate` can be configured to compress with.
#[test]
fn xz_bzip2_and_zstd_logs_are_read_with_external_programs() {
    let dir = tempfile::tempdir().unwrap();
    let plain = write_log(
        dir.path(),
        "aurora/12-s1-registration-timeout.log",
        "plain.log",
    );
    let (_, want) = json(&[&plain]);
    for (program, end) in [("xz", "xz"), ("bzip2", "bz2"), ("zstd", "zst")] {
        if !needs::programs(&[program]) {
            continue;
        }
        let packed = Command::new(program).args(["-c", &plain]).output().unwrap();
        let path = dir.path().join(format!("s-{program}.log.1.{end}"));
        fs::write(&path, &packed.stdout).unwrap();
        let path = path.display().to_string();
        let (code, got) = json(&[&path]);
        let host = &got["hosts"][format!("s-{program}")];
        assert_eq!(
            (code, &host["matched"]),
            (Some(21), &want["hosts"]["plain"]["matched"]),
            "{got}"
        );
        assert_eq!(host["notes"], serde_json::json!([]));
        // A truncated file is reported as incomplete.
        fs::write(&path, packed.stdout.get(..packed.stdout.len() / 2).unwrap()).unwrap();
        let (_, got) = json(&[&path]);
        let host = &got["hosts"][format!("s-{program}")];
        assert!(
            host["notes"][0]
                .as_str()
                .unwrap()
                .contains("not read to its end")
                && host["incomplete"] == true,
            "{got}"
        );
    }
}

#[test]
fn a_log_that_cannot_be_decompressed_is_reported() {
    let dir = tempfile::tempdir().unwrap();
    for program in ["sh", "head"] {
        let found = ["/bin", "/usr/bin"].map(|bin| Path::new(bin).join(program));
        let found = found.iter().find(|path| path.exists()).unwrap();
        std::os::unix::fs::symlink(found, dir.path().join(program)).unwrap();
    }
    let path = dir.path().join("s.log.1.xz");
    fs::write(&path, b"\xfd7zXZ\0 and the rest").unwrap();
    let run = |arg: &Path, input: Stdio| {
        let mut command = Command::new(crate::binary());
        command
            .args(["log", "scan"])
            .arg(arg)
            .env("PATH", dir.path())
            .stdin(input)
            .output()
            .unwrap()
    };
    let piped = Stdio::from(fs::File::open(&path).unwrap());
    for (output, wanted) in [
        (run(&path, Stdio::null()), "not found"),
        (run(Path::new("-"), piped), "xz -dc"),
    ] {
        let text = String::from_utf8(output.stdout)
            .unwrap()
            .split_whitespace()
            .collect::<Vec<_>>()
            .join(" ");
        assert!(
            output.status.code() == Some(16) && text.contains(wanted),
            "{text}"
        );
    }
}

#[test]
fn scan_accepts_custom_patterns_stdin_and_the_systemd_journal() {
    let dir = tempfile::tempdir().unwrap();
    let own = dir.path().join("own.tsv");
    fs::write(
        &own,
        "disk-full\town\tbad\t-\t{}No space left on device{}\tthe disk is full\n",
    )
    .unwrap();
    let run = |command: &mut Command| {
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let line = "I1122 15:35:34.175158 1 a.cpp:1] write: No space left on device\n";
        child
            .stdin
            .take()
            .unwrap()
            .write_all(line.as_bytes())
            .unwrap();
        let mut text = String::new();
        child
            .stdout
            .take()
            .unwrap()
            .read_to_string(&mut text)
            .unwrap();
        child.wait().unwrap();
        serde_json::from_str::<Value>(&text).unwrap()
    };
    let program = || Command::new(crate::binary());
    let mut piped = program();
    piped
        .args(["log", "scan", "h1=-", "--json", "--patterns"])
        .arg(&own);
    let value = run(&mut piped);
    assert_eq!(value["hosts"]["h1"]["counts"]["disk-full"]["count"], 1);
    // A fake `journalctl` supplies the journal.
    let fake = dir.path().join("journalctl");
    let said = r#"{"__REALTIME_TIMESTAMP":"1795361734175000","_HOSTNAME":"h7","MESSAGE":"Elected as leading scheduler!"}"#;
    fs::write(&fake, format!("#!/bin/sh\necho '{said}'\n")).unwrap();
    fs::set_permissions(&fake, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    let mut journal = program();
    journal
        .args(["log", "scan", "--journal", "aurora", "--json"])
        .env("PATH", format!("{}:/usr/bin:/bin", dir.path().display()));
    let value = run(&mut journal);
    assert_eq!(
        value["hosts"]["aurora"]["counts"]["elected"]["hosts"]["h7"],
        1
    );
    assert_eq!(value["leaderships"][0]["started_ms"], 1_795_361_734_175_i64);
}

/// The real `journalctl` reads a journal that systemd wrote. The counts must equal those from the file.
#[test]
fn a_real_systemd_journal_gives_the_same_counts_as_a_file() {
    const REMOTE: &str = "/lib/systemd/systemd-journal-remote";
    if !needs::programs(&[REMOTE, "journalctl"]) {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let log = LOGS
        .keys()
        .find(|name| name.contains("empty-cluster"))
        .unwrap();
    let file = write_log(dir.path(), log, "scheduler.log");
    // The journal export format: one field per line, or a field's length and bytes.
    let mut entries = Vec::new();
    for (at, line) in LOGS[log]
        .as_bytes()
        .split(|byte| *byte == b'\n')
        .enumerate()
    {
        let time = 1_795_361_000_000_000 + at as u64;
        write!(entries, "__REALTIME_TIMESTAMP={time}\n__MONOTONIC_TIMESTAMP={at}\n_BOOT_ID={:032x}\n_HOSTNAME=h7\n", 7)
            .unwrap();
        entries.extend(b"_SYSTEMD_UNIT=aurora-scheduler.service\nMESSAGE\n");
        entries.extend((line.len() as u64).to_le_bytes());
        entries.extend([line, b"\n\n"].concat());
    }
    fs::write(dir.path().join("entries"), entries).unwrap();
    let made = Command::new(REMOTE)
        .arg("-o")
        .arg(dir.path().join("system.journal"))
        .arg(dir.path().join("entries"))
        .output();
    assert!(made.unwrap().status.success());
    // The wrapper keeps the test away from the machine's own journal.
    let program = dir.path().join("journalctl");
    fs::write(
        &program,
        format!(
            "#!/bin/sh\nexec /usr/bin/journalctl -D {} \"$@\"\n",
            dir.path().display()
        ),
    )
    .unwrap();
    fs::set_permissions(
        &program,
        std::os::unix::fs::PermissionsExt::from_mode(0o755),
    )
    .unwrap();
    let ran = Command::new(crate::binary())
        .args([
            "log",
            "scan",
            "--zone",
            "UTC",
            "--journal",
            "aurora-scheduler",
            "--json",
        ])
        .env("PATH", format!("{}:/usr/bin:/bin", dir.path().display()))
        .output()
        .unwrap();
    let journal: Value = serde_json::from_slice(&ran.stdout).unwrap();
    let (code, beside) = json(&[&file]);
    assert_eq!(ran.status.code(), code);
    let counts = |value: &Value| -> Vec<(String, Value)> {
        let hosts = value["hosts"].as_object().unwrap();
        let kinds = hosts.values().next().unwrap()["counts"]
            .as_object()
            .unwrap();
        kinds
            .iter()
            .map(|(kind, found)| (kind.clone(), found["count"].clone()))
            .collect()
    };
    assert!(counts(&beside).len() > 5);
    assert_eq!(counts(&journal), counts(&beside));
}

#[test]
fn follow_survives_rotation_and_truncation_and_stops_at_its_limit() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("s.log");
    let line = |text: &str| format!("I1122 15:35:34.175 [main, L] {text}\n");
    fs::write(&path, line("Elected as leading scheduler!")).unwrap();
    let mut child = Command::new(crate::binary())
        .args([
            "log", "scan", "--zone", "UTC", "--follow", "--for", "60s", "--lines", "4",
        ])
        .arg(&path)
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut out = BufReader::new(child.stdout.take().unwrap());
    let mut until = |wanted: &str| {
        let mut text = String::new();
        while !text.contains(wanted) {
            text.clear();
            assert!(
                out.read_line(&mut text).unwrap() > 0,
                "ended before {wanted}"
            );
        }
    };
    until("Elected");
    let mut old = OpenOptions::new().append(true).open(&path).unwrap();
    fs::rename(&path, dir.path().join("s.log.1")).unwrap();
    old.write_all(line("Triggering automatic failover.").as_bytes())
        .unwrap();
    fs::write(&path, line("Framework disconnected. And not known")).unwrap();
    until("Triggering");
    let mut writer = OpenOptions::new().append(true).open(&path).unwrap();
    writer
        .write_all(line("Framework disconnected.").as_bytes())
        .unwrap();
    until("disconnected.");
    // The file is copied and truncated while open. Its writer immediately writes more than the old length.
    fs::copy(&path, dir.path().join("s.log.2")).unwrap();
    writer.set_len(0).unwrap();
    let more = line("Nobody knows this line.").repeat(20) + &line("Notifying quit listener.");
    writer.write_all(more.as_bytes()).unwrap();
    until("Notifying");
    until("rotated while");
    until("truncated while");
    until("until 4 known lines");
    assert_eq!(child.wait().unwrap().code(), Some(0));
}

/// Files collected from a site: one directory per host, with the replica's files next to the logs.
#[test]
fn a_directory_with_one_subdirectory_per_host_is_scanned() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("README.md"), "what this is").unwrap();
    for (host, log) in [
        ("aurora1", "mesos/run1-A-E.node1.log"),
        ("aurora2", "mesos/run1-A-E.node2.log"),
    ] {
        let (logs, replica) = (
            dir.path().join(host).join("log"),
            dir.path().join(host).join("scheduler/db"),
        );
        fs::create_dir_all(&logs).unwrap();
        fs::create_dir_all(&replica).unwrap();
        write_log(&logs, log, "current");
        write_log(&replica, log, "000011.log");
        fs::write(replica.join("MANIFEST-000010"), "").unwrap();
    }
    let (code, value) = json(&[&dir.path().display().to_string()]);
    let hosts: Vec<&str> = value["hosts"]
        .as_object()
        .unwrap()
        .keys()
        .map(String::as_str)
        .collect();
    assert_eq!((code, hosts), (Some(0), vec!["aurora1", "aurora2"]));
    let sources = value["hosts"]["aurora1"]["sources"].as_array().unwrap();
    assert_eq!(sources.len(), 1, "{sources:?}");
}

#[test]
fn a_file_that_was_not_read_counts_neither_as_healthy_nor_as_empty() {
    let empty = [
        "mesos/run1-G.node1.log",
        "mesos/run1-G.node2.log",
        "mesos/run1-G.node3.log",
    ];
    for (logs, code_without) in [
        (&["aurora/12-s1-registration-timeout.log"][..], 21),
        (&empty, 18),
    ] {
        let dir = tempfile::tempdir().unwrap();
        for log in logs {
            write_log(dir.path(), log, &log.replace('/', "-"));
        }
        let all = [dir.path().to_str().unwrap()];
        assert_eq!(scan(&all).status.code(), Some(code_without));
        std::os::unix::fs::symlink("gone", dir.path().join("other.log")).unwrap();
        let output = scan(&all);
        let page = String::from_utf8(output.stdout).unwrap();
        assert_eq!(output.status.code(), Some(13), "{page}");
        assert!(
            page.starts_with("Something is wrong: see BAD. There is no verdict"),
            "{page}"
        );
        assert!(page.contains("other.log"), "{page}");
    }
}
