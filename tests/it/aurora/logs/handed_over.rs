//! Logs as people hand them over: exported from a log store, pasted into a ticket, saved on Windows, or in svlogd's
//! directories.

use std::{
    fs,
    path::Path,
    process::{Command, Stdio},
};

use serde_json::{Value, json};

/// Two leaders, on two hosts: host, time of the day, level and thread, message.
const LINES: [(&str, &str, &str, &str); 6] = [
    ("s1", "15:35:33", "I", "Elected as leading scheduler!"),
    ("s1", "15:35:34", "I", "Registered with ID x"),
    (
        "s1",
        "15:40:00",
        "E",
        "Lost leadership, committing suicide.",
    ),
    (
        "s1",
        "15:40:01",
        "I",
        "SchedulerLifecycle state machine transition ACTIVE -> DEAD",
    ),
    ("s2", "15:40:02", "I", "Elected as leading scheduler!"),
    ("s2", "15:40:03", "I", "Registered with ID x"),
];

fn line((_, time, level, message): (&str, &str, &str, &str)) -> String {
    format!("{level}1122 {time}.175 [LeaderSelector-0, SchedulerLifecycle] {message}")
}

fn log(host: &str) -> String {
    LINES
        .into_iter()
        .filter(|of| of.0 == host)
        .map(|of| line(of) + "\n")
        .collect()
}

fn scan(args: &[&str]) -> (Option<i32>, Value) {
    let args = [&["log", "scan", "--zone", "UTC", "--json"], args].concat();
    let output = Command::new(crate::binary())
        .args(args)
        .stdin(Stdio::null())
        .output()
        .unwrap();
    let said = String::from_utf8_lossy(&output.stderr).into_owned();
    (
        output.status.code(),
        serde_json::from_slice(&output.stdout).unwrap_or_else(|error| panic!("{error}: {said}")),
    )
}

fn write_file(dir: &Path, name: &str, bytes: impl AsRef<[u8]>) -> String {
    let path = dir.join(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(&path, bytes).unwrap();
    path.display().to_string()
}

/// Each leadership: its host, its start, and why it ended.
fn leaderships(value: &Value) -> Vec<(String, i64, Value)> {
    let each = value["leaderships"].as_array().unwrap().iter();
    each.map(|led| {
        (
            led["host"].as_str().unwrap().to_owned(),
            led["started_ms"].as_i64().unwrap(),
            led["end"].clone(),
        )
    })
    .collect()
}

#[test]
fn exports_of_log_stores_are_split_by_host_and_sorted_by_time() {
    let dir = tempfile::tempdir().unwrap();
    let newest_first = || LINES.into_iter().rev();
    let at = |time: &str| format!("2026-11-22T{time}.175Z");
    let hits: Vec<Value> = newest_first()
        .map(|of| json!({ "_source": { "@timestamp": at(of.1), "host": { "name": of.0 }, "message": line(of) } }))
        .collect();
    let search = serde_json::to_string_pretty(&json!({ "hits": { "hits": hits } })).unwrap();
    let splunk: String = newest_first()
        .map(|of| {
            json!({ "result": { "_time": at(of.1), "host": of.0, "_raw": line(of) } }).to_string()
                + "\n"
        })
        .collect();
    let rows = newest_first().map(|of| format!("\"{}\",{},\"{}\"\r\n", at(of.1), of.0, line(of)));
    let table = "\"@timestamp\",host,message\r\n".to_owned() + &rows.collect::<String>();
    let syslog: String = LINES
        .into_iter()
        .map(|of| format!("Nov 22 {} {} aurora[17]: {}\n", of.1, of.0, line(of)))
        .collect();
    let (one, other) = (1_795_361_733_175_i64, 1_795_362_002_175_i64);
    let wanted = [
        ("s1".to_owned(), one, json!("lost_leadership")),
        ("s2".to_owned(), other, Value::Null),
    ];
    let tail = ["s1", "s2"]
        .map(|host| format!("==> {host} <==\n{}\n", log(host)))
        .concat();
    let grep = LINES.map(|of| format!("{}:{}\n", of.0, line(of))).concat();
    for (name, text) in [
        ("a.json", search),
        ("b.json", splunk),
        ("c.csv", table),
        ("d.log", syslog),
        ("e.log", tail),
        ("f.log", grep),
    ] {
        let (code, value) = scan(&[&write_file(dir.path(), name, &text)]);
        assert_eq!(
            (code, leaderships(&value)),
            (Some(17), wanted.to_vec()),
            "{name}: {value}"
        );
    }
    // A host name on the command line overrides the names in the file.
    let (_, value) = scan(&[&format!("west={}", dir.path().join("a.json").display())]);
    assert!(
        leaderships(&value).iter().all(|(host, ..)| host == "west"),
        "{value}"
    );
}

#[test]
fn lines_of_several_unnamed_hosts_are_reported_as_mixed() {
    const STEPS: [(&str, &str); 7] = [
        (
            "15:00:00",
            "STORAGE_PREPARED -> LEADER_AWAITING_REGISTRATION",
        ),
        ("15:00:01", "LEADER_AWAITING_REGISTRATION -> ACTIVE"),
        // Another scheduler is restarted, and then the first one is stopped.
        ("15:10:00", "IDLE -> PREPARING_STORAGE"),
        ("15:10:01", "PREPARING_STORAGE -> STORAGE_PREPARED"),
        ("15:20:00", "ACTIVE -> DEAD"),
        (
            "15:20:05",
            "STORAGE_PREPARED -> LEADER_AWAITING_REGISTRATION",
        ),
        ("15:20:06", "LEADER_AWAITING_REGISTRATION -> ACTIVE"),
    ];
    let dir = tempfile::tempdir().unwrap();
    let step = |(time, step): (&str, &str)| {
        let elected = if step.ends_with("REGISTRATION") {
            "Elected as leading scheduler!"
        } else {
            "Registered with ID x"
        };
        let message = format!("SchedulerLifecycle state machine transition {step}");
        [message.as_str(), elected]
            .map(|message| line(("", time, "I", message)) + "\n")
            .concat()
    };
    let (_, value) = scan(&[&write_file(dir.path(), "all.log", STEPS.map(step).concat())]);
    assert_eq!(leaderships(&value), [], "{value}");
    let codes: Vec<&str> = value["hosts"]["all"]["diagnoses"]
        .as_array()
        .unwrap()
        .iter()
        .map(|one| one["code"].as_str().unwrap())
        .collect();
    assert!(codes.contains(&"mixed"), "{value}");
    assert!(
        value["hosts"]["all"]["mixed"]["text"]
            .as_str()
            .unwrap()
            .contains("ACTIVE -> DEAD"),
        "{value}"
    );
}

#[test]
fn a_log_without_scheduler_lines_is_not_reported_as_healthy() {
    let dir = tempfile::tempdir().unwrap();
    let line =
        |origin: &str, message: &str| format!("I1122 15:35:33.175000 17 {origin}:1] {message}\n");
    let votes = line("recover.cpp", "Replica is in VOTING status");
    let master = line("main.cpp", "Starting Mesos master") + &votes;
    let (code, value) = scan(&[&write_file(dir.path(), "master.log", &master)]);
    assert_eq!(
        (
            code,
            value["hosts"]["master"]["diagnoses"][0]["code"].as_str()
        ),
        (Some(16), Some("not-a-scheduler"))
    );
    // Lines that a pager cut off at the edge of its window, and then an archive.
    let cut: String = (36..59)
        .map(|at| {
            format!(
                "I1122 15:{at}:33.175 [main, L] Nobody can tell any more what would have come b>\n"
            )
        })
        .collect();
    let cut = write_file(dir.path(), "cut.log", votes + &cut);
    assert_eq!(scan(&[&cut]).0, Some(13));
    // The lines have no year, so it comes from the file's time.
    let written = std::time::UNIX_EPOCH + std::time::Duration::from_secs(1_795_400_000);
    fs::File::open(&cut).unwrap().set_modified(written).unwrap();
    let (_, value) = scan(&[&cut, "--until", "2026-11-22T15:40:00Z"]);
    assert_eq!(value["hosts"]["cut"]["unread"], 4, "{value}");
    let mut tar = vec![0; 1024];
    tar[257..262].copy_from_slice(b"ustar");
    let (code, value) = scan(&[&write_file(
        dir.path(),
        "all.tar",
        [tar, master.into_bytes()].concat(),
    )]);
    assert_eq!(code, Some(16));
    assert!(
        value["hosts"]["all.tar"]["unread_first"]["text"]
            .as_str()
            .unwrap()
            .contains("tar xf"),
        "{value}"
    );
}

#[test]
fn quoting_wrapping_and_encoding_do_not_change_the_result() {
    let dir = tempfile::tempdir().unwrap();
    let plain = log("s1");
    let each = |make: &dyn Fn(&str) -> String| {
        plain
            .lines()
            .map(|line| make(line) + "\n")
            .collect::<String>()
    };
    let wrapped = |width: usize| {
        let pieces = |line: &str| {
            line.as_bytes()
                .chunks(width)
                .map(|part| String::from_utf8_lossy(part).into_owned())
                .collect::<Vec<_>>()
        };
        each(&|line| pieces(line).join("\n"))
    };
    let utf16: Vec<u8> = [0xfeff]
        .into_iter()
        .chain(plain.encode_utf16())
        .flat_map(u16::to_le_bytes)
        .collect();
    let (_, wanted) = scan(&[&write_file(dir.path(), "s.log", &plain)]);
    assert_eq!(wanted["hosts"]["s"]["matched"], 4);
    let forms = [
        ("indented", each(&|line| format!("    {line}")).into_bytes()),
        (
            "quoted in a mail",
            each(&|line| format!("> {line}")).into_bytes(),
        ),
        (
            "coloured",
            each(&|line| format!("\u{1b}[36maurora_1  |\u{1b}[0m \u{1b}[31m{line}\u{1b}[0m"))
                .into_bytes(),
        ),
        (
            "through syslog on Windows",
            each(&|line| format!("{line}#015")).into_bytes(),
        ),
        (
            "with the other columns empty",
            each(&|line| format!("{line},,")).into_bytes(),
        ),
        (
            "with a character that nobody sees",
            each(&|line| format!("{line}\u{200b}")).into_bytes(),
        ),
        (
            "with colours that lost their beginning",
            each(&|line| format!("[31m{line}[0m")).into_bytes(),
        ),
        (
            "in backticks",
            each(&|line| format!("`{line}`")).into_bytes(),
        ),
        (
            "of a web page",
            each(&|line| format!("11/22/2026 3:35:33 PM{line}")).into_bytes(),
        ),
        (
            "with blanks of a web page",
            plain.replace(' ', "\u{a0}").into_bytes(),
        ),
        ("of an old machine", plain.replace('\n', "\r").into_bytes()),
        (
            "in cells",
            each(&|line| format!("<td>{line}</td>")).into_bytes(),
        ),
        ("by tail", format!("==> a/s.log <==\n{plain}").into_bytes()),
        (
            "with a column for the level",
            LINES
                .iter()
                .take(4)
                .fold("timestamp,severity,message\n".to_owned(), |all, of| {
                    format!(
                        "{all}2026-11-22T{}.175Z,INFO,\"[x, SchedulerLifecycle] {}\"\n",
                        of.1, of.3
                    )
                })
                .into_bytes(),
        ),
        ("broken at 70", wrapped(70).into_bytes()),
        ("broken at 50", wrapped(50).into_bytes()),
        ("by a shell on Windows", utf16),
        (
            "of an editor on Windows",
            format!("\u{feff}{}", plain.replace('\n', "\r\n")).into_bytes(),
        ),
        (
            "by another pattern of logback",
            LINES
                .iter()
                .take(4)
                .map(|of| format!("2026-11-22 {},175 WARN  [main] a.b.C - {}\n", of.1, of.3))
                .collect::<String>()
                .into_bytes(),
        ),
    ];
    for (name, text) in forms {
        let (code, value) = scan(&[&write_file(dir.path(), "s.log", text)]);
        let host = &value["hosts"]["s"];
        assert_eq!(
            (code, &host["matched"], &host["unread"]),
            (Some(17), &json!(4), &Value::Null),
            "{name}: {value}"
        );
        assert_eq!(leaderships(&value), leaderships(&wanted), "{name}");
    }
}

/// Asserts that both commands refuse these bytes as the newest file of a healthy log, with this cause.
fn assert_refused(bytes: &[u8], cause: &str) {
    let dir = tempfile::tempdir().unwrap();
    write_file(dir.path(), "logs/s.log.1", log("s2"));
    let altered = write_file(dir.path(), "logs/s.log", bytes);
    for command in [
        &["log", "scan", "logs"][..],
        &["log", "inspect", "db", "--logs", "logs"],
    ] {
        let output = Command::new(crate::binary())
            .args(command)
            .current_dir(dir.path())
            .output()
            .unwrap();
        let said = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(13), "{altered}: {said}");
        assert!(
            said.contains("logs/s.log: ") && said.contains(cause),
            "{said}"
        );
        assert!(output.stdout.is_empty(), "{said}");
    }
}

#[test]
fn a_log_with_altered_line_ends_gets_no_verdict() {
    let plain = log("s1");
    let mail = plain.replace("Lifecycle] ", "Lifecycle] =\r\n");
    let header = format!("Subject: {}\n\n", "log ".repeat(30));
    for (text, cause) in [
        (plain.replace('\n', " "), "line ends are missing"),
        (plain.replace('\n', "\\n"), "line ends are missing"),
        (plain.replace('\n', "$\n"), "cat -A"),
        (header + &mail, "quoted-printable"),
        (mail, "quoted-printable"),
    ] {
        assert_refused(text.as_bytes(), cause);
    }
}

#[test]
fn a_log_in_utf16_without_a_mark_gets_no_verdict() {
    let plain = log("s1");
    let little: Vec<u8> = plain.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let big: Vec<u8> = plain.encode_utf16().flat_map(u16::to_be_bytes).collect();
    assert_refused(&little, "iconv -f UTF-16LE");
    assert_refused(&big, "iconv -f UTF-16BE");
}

#[test]
fn unreadable_scheduler_lines_are_reported() {
    let dir = tempfile::tempdir().unwrap();
    let well = log("s2");
    assert_eq!(scan(&[&write_file(dir.path(), "s.log", &well)]).0, Some(0));
    for more in [
        "who knows what: Lost leadership, committing suicide. (as I remember it)\n",
        "{\"__REALTIME_TIMESTAMP\":\"1795361734175000\",\"MESSAGE\":null}\n",
    ] {
        let path = write_file(dir.path(), "s.log", well.clone() + more);
        let (code, value) = scan(&[&path]);
        assert_eq!(
            (code, &value["hosts"]["s"]["unread"]),
            (Some(13), &json!(1)),
            "{more}: {value}"
        );
        let page = Command::new(crate::binary())
            .args(["log", "scan", &path])
            .output()
            .unwrap();
        let page = String::from_utf8(page.stdout).unwrap();
        assert!(
            !page.contains("These logs show no problem") && page.contains("not read"),
            "{page}"
        );
    }
}

#[test]
fn an_svlogd_directory_is_read_as_one_log_named_after_its_service() {
    let dir = tempfile::tempdir().unwrap();
    let all = log("s1");
    let (old, new) = all.split_at(all.find("E1122").unwrap());
    write_file(dir.path(), "aurora1/log/@400000006b27e34026c8a854.s", old);
    write_file(dir.path(), "aurora1/log/current", new);
    write_file(dir.path(), "aurora1/log/lock", "");
    write_file(dir.path(), "aurora2/log/current", log("s2"));
    let at = |name: &str| dir.path().join(name).display().to_string();
    let (_, value) = scan(&[&at("aurora1/log"), &at("aurora2/log")]);
    let hosts: Vec<&String> = value["hosts"].as_object().unwrap().keys().collect();
    assert_eq!(hosts, ["aurora1", "aurora2"]);
    assert_eq!(
        (leaderships(&value)[0].2.clone(), leaderships(&value).len()),
        (json!("lost_leadership"), 2),
        "{value}"
    );
}

/// Aurora stages and commits an empty backup without a warning.
#[test]
fn the_commit_of_an_empty_backup_is_reported() {
    let dir = tempfile::tempdir().unwrap();
    for (log, code, told) in [
        ("aurora/10-s2-commits-empty-backup.log", Some(17), true),
        (
            "aurora/04-s2-standby-then-leader-then-commit-json.log",
            Some(0),
            false,
        ),
    ] {
        let (found, value) = scan(&[&write_file(
            dir.path(),
            "s.log",
            &testing::scheduler_logs::LOGS[log],
        )]);
        let nothing = value["hosts"]["s"]["diagnoses"]
            .as_array()
            .unwrap()
            .iter()
            .any(|one| one["code"] == "nothing-committed");
        assert_eq!((found, nothing), (code, told), "{log}: {value}");
    }
}

/// An old replica that returns can undo a restore. No single host's log shows this.
#[test]
fn a_state_that_reverts_to_an_older_snapshot_is_reported() {
    let dir = tempfile::tempdir().unwrap();
    let told = |second: &str, third: &str| {
        let say = |time: &str, message: &str| line(("", time, "I", message)) + "\n";
        let led = |from: &str, taken: &str| {
            say(&format!("15:{from}:00"), "Elected as leading scheduler!")
                + &say(
                    &format!("15:{from}:01"),
                    &format!("Applying snapshot taken on Sun Nov 22 {taken}:00 UTC 2026"),
                )
        };
        let dead = say(
            "15:10:31",
            "SchedulerLifecycle state machine transition ACTIVE -> DEAD",
        );
        let one = write_file(dir.path(), "s1.log", led("10", "14:18") + second + &dead);
        let other = write_file(dir.path(), "s2.log", led("20", third));
        let (code, value) = scan(&[&one, &other]);
        let found = value["across"]
            .as_array()
            .unwrap()
            .iter()
            .find(|found| found["code"] == "state-went-back")
            .cloned();
        (
            code,
            found.map(|found| found["message"].as_str().unwrap().to_owned()),
        )
    };
    let quit = line(("", "15:10:20", "I", "Notifying quit listener.")) + "\n";
    let (code, message) = told(&quit, "14:15");
    assert_eq!(code, Some(17));
    let message = message.unwrap();
    let went_back =
        "the state went back: s2 read a snapshot of Sun Nov 22 14:15:00 UTC 2026, although s1";
    assert!(message.starts_with(went_back), "{message}");
    assert_eq!(told(&quit, "14:18"), (Some(0), None));
    assert_eq!(told(&quit, "14:30"), (Some(0), None));
    // After a commit, an older snapshot is expected.
    let commit = line(("", "15:10:20", "I", "commitRecovery()")) + "\n";
    assert_eq!(told(&commit, "14:15"), (Some(0), None));
}

/// An excerpt without errors does not count as healthy if it lacks the lines that would show them.
#[test]
fn incomplete_excerpts_are_not_reported_as_healthy() {
    let dir = tempfile::tempdir().unwrap();
    let say = |at: u32, level: &str, message: &str| {
        let time = format!("15:{:02}:{:02}", at / 60, at % 60);
        line(("", &time, level, message)) + "\n"
    };
    // Each line ends in a different letter, as in real text.
    let text = "abcdefghijklmnopqrstuvwxyz".repeat(9);
    let bad = "Read back a framed log entry that failed its checksum, and no scheduler goes on from there";
    let whole: String = (0..400)
        .map(|at| match at {
            300 => say(at, "I", "Elected as leading scheduler!"),
            320 => say(at, "E", bad),
            321 => say(
                at,
                "I",
                "SchedulerLifecycle state machine transition LEADER_AWAITING_REGISTRATION -> DEAD",
            ),
            _ => say(at, "I", &text[at as usize % 26..][..50 + at as usize % 60]),
        })
        .collect();
    let rows = |width: usize| -> String {
        let row = |line: &str| {
            let message = line.split_once("] ").unwrap().1;
            format!(
                "2026-11-22T{}Z,s1,\"{}\"\n",
                &line[6..18],
                message.get(..width).unwrap_or(message)
            )
        };
        "time,host,message\n".to_owned() + &whole.lines().map(row).collect::<String>()
    };
    let ordinary: String = whole
        .lines()
        .filter(|line| line.starts_with('I'))
        .map(|line| format!("{line}\n"))
        .collect();
    let last: String = whole
        .lines()
        .skip(380)
        .map(|line| format!("{line}\n"))
        .collect();
    let only = say(1, "I", "Attempting to join replica to ZooKeeper group");
    for (name, text, code) in [
        ("whole.log", whole.clone(), 17),
        ("whole.csv", rows(500), 17),
        ("ordinary.log", ordinary, 16),
        ("last.log", last, 16),
        ("only.log", only, 16),
        ("cut.csv", rows(40), 13),
    ] {
        let (found, value) = scan(&[&write_file(dir.path(), name, text)]);
        assert_eq!(found, Some(code), "{name}: {:?}", value["across"]);
    }
}
