//! Logs collected from a whole site: clock skew, directories named after dates, dangling links, and time zone
//! abbreviations.

use std::{
    fs,
    os::unix::fs::symlink,
    path::Path,
    process::{Command, Stdio},
};

use serde_json::{Value, json};

fn run(args: &[&str], zone: &str) -> (Option<i32>, String, String) {
    let mut command = Command::new(crate::binary());
    let output = command
        .args(["log", "scan"])
        .args(args)
        .env("TZ", zone)
        .stdin(Stdio::null())
        .output()
        .unwrap();
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
    (
        output.status.code(),
        text(output.stdout),
        text(output.stderr),
    )
}

fn scan(args: &[&str]) -> (Option<i32>, Value) {
    let (code, out, error) = run(&[&["--zone", "UTC", "--json"], args].concat(), "UTC");
    (
        code,
        serde_json::from_str(&out).unwrap_or_else(|bad| panic!("{bad}: {error}")),
    )
}

fn write_file(dir: &Path, name: &str, text: impl AsRef<[u8]>) -> String {
    let path = dir.join(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(&path, text).unwrap();
    path.display().to_string()
}

fn hosts(value: &Value) -> Vec<&str> {
    value["hosts"]
        .as_object()
        .unwrap()
        .keys()
        .map(String::as_str)
        .collect()
}

/// Each leader's host, and its start in UTC.
fn leaderships(value: &Value) -> Vec<String> {
    let one = |led: &Value| {
        let at = jiff::Timestamp::from_millisecond(led["started_ms"].as_i64().unwrap()).unwrap();
        format!(
            "{} {}",
            led["host"].as_str().unwrap(),
            at.strftime("%d %H:%M")
        )
    };
    value["leaderships"]
        .as_array()
        .unwrap()
        .iter()
        .map(one)
        .collect()
}

fn messages_with_code<'v>(value: &'v Value, code: &str) -> Vec<&'v str> {
    let hosts = value["hosts"]
        .as_object()
        .unwrap()
        .values()
        .flat_map(|host| host["diagnoses"].as_array().unwrap());
    let all = value["across"].as_array().unwrap().iter().chain(hosts);
    all.filter(|one| one["code"] == code)
        .map(|one| one["message"].as_str().unwrap())
        .collect()
}

/// A log line, `minute` minutes after midnight.
fn at(minute: u32, thread: &str, message: &str) -> String {
    format!(
        "I20261122 {:02}:{:02}:07.175 [{thread}, L] {message}\n",
        minute / 60,
        minute % 60
    )
}

const ELECTED: &str = "Elected as leading scheduler!";
const REGISTERED: &str = "Registered with ID x";
const DEAD: &str = "SchedulerLifecycle state machine transition ACTIVE -> DEAD";

/// The logs of three hosts that lead in turn, one hour each. With `shared`, every host logs the same write requests.
fn site(ahead: [u32; 3], shared: bool) -> [String; 3] {
    let mut logs = [const { String::new() }; 3];
    for minute in 600..780 {
        for (host, (log, ahead)) in logs.iter_mut().zip(ahead).enumerate() {
            let own = minute as usize / 60 - 10 == host;
            // No two logs begin alike.
            let mut say =
                |message: &str| log.push_str(&at(minute + ahead, &format!("main-{host}"), message));
            match minute % 60 {
                0 if own => say(ELECTED),
                1 if own => say(REGISTERED),
                59 if own && host < 2 => say(DEAD),
                _ if shared => say(&format!(
                    "Replica received write request for position {minute} from __req_res__({minute})@10.0.0.1:8083"
                )),
                _ => say("something else"),
            }
        }
    }
    // A real log that spans hours always has a warning.
    for (log, ahead) in logs.iter_mut().zip(ahead) {
        log.push_str(&at(779 + ahead, "main", "a warning").replacen('I', "W", 1));
    }
    logs
}

#[test]
fn clock_skew_is_reported_and_does_not_reorder_the_leaders() {
    let dir = tempfile::tempdir().unwrap();
    let story = ["s1 22 10:00", "s2 22 11:00", "s3 22 12:00"];
    let scanned = |logs: &[String]| {
        let paths: Vec<String> = logs
            .iter()
            .enumerate()
            .map(|(host, log)| write_file(dir.path(), &format!("s{}.log", host + 1), log))
            .collect();
        scan(&paths.iter().map(String::as_str).collect::<Vec<_>>())
    };
    let (code, value) = scanned(&site([0, 0, 0], true));
    assert_eq!(
        (code, leaderships(&value)),
        (Some(0), story.map(str::to_owned).to_vec())
    );
    assert!(
        messages_with_code(&value, "clocks-apart").is_empty()
            && messages_with_code(&value, "clocks-unsure").is_empty(),
        "{value}"
    );
    for (ahead, said) in [
        ([0, 60, 0], "the clock of s2 is 1h ahead of that of s1"),
        ([0, 0, 7], "the clock of s3 is 7m ahead of that of s1"),
        ([60, 60, 0], "the clock of s3 is 1h behind that of s1"),
    ] {
        let (code, value) = scanned(&site(ahead, true));
        let found = messages_with_code(&value, "clocks-apart");
        assert!(
            found.len() == 1 && found[0].starts_with(said),
            "{ahead:?}: {found:?}"
        );
        assert_eq!(code, Some(0));
        let by = if ahead[0] == 60 { "11:00" } else { "10:00" };
        assert_eq!(leaderships(&value)[0], format!("s1 22 {by}"), "{ahead:?}");
        assert_eq!(
            leaderships(&value)
                .iter()
                .map(|led| &led[..2])
                .collect::<Vec<_>>(),
            ["s1", "s2", "s3"],
            "{ahead:?}"
        );
    }
    // With two hosts it is unknown which clock is right, but the order is still correct.
    let (_, value) = scanned(&site([90, 0, 0], true)[..2]);
    assert_eq!(leaderships(&value), story[..2]);
    assert_eq!(value["hosts"]["s1"]["clock_ahead_ms"], json!(5_400_000));
    // The logs share no event. Only the overlap of two leaders shows that a clock is wrong.
    let (_, value) = scanned(&site([30, 0, 0], false));
    let found = messages_with_code(&value, "clocks-unsure");
    assert!(
        found.len() == 1 && found[0].starts_with("s1 and s2 led at the same time for 29m"),
        "{found:?}"
    );
}

#[test]
fn directories_that_follow_each_other_need_the_names_of_their_hosts() {
    let [one, two, _] = site([0, 0, 0], true);
    let dir = tempfile::tempdir().unwrap();
    let path = |name: &str| dir.path().join(name).display().to_string();
    let mut named = Vec::new();
    // The names sort in another order than the days.
    for (day, date) in [("day2", "20261122"), ("day10", "20261201")] {
        for (host, log) in [("aurora1", &one), ("aurora2", &two)] {
            for file in [
                format!("all/{day}/{host}/scheduler.log"),
                format!("flat/{day}/{host}.log"),
                format!("sv/{host}/{day}/current"),
                format!("deep/2026/11/{day}/{host}/scheduler.log"),
            ] {
                write_file(dir.path(), &file, log.replace("20261122", date));
            }
            named.push(format!("{host}={}", path(&format!("all/{day}/{host}"))));
        }
    }
    for layout in ["all", "flat", "sv", "deep"] {
        let (code, page, error) = run(&[&path(layout)], "UTC");
        assert_eq!((code, page.as_str()), (Some(13), ""), "{layout}: {error}");
        assert!(error.contains("as HOST=DIR"), "{layout}: {error}");
    }
    let (_, value) = scan(&named.iter().map(String::as_str).collect::<Vec<_>>());
    assert_eq!(
        leaderships(&value),
        [
            "aurora1 22 10:00",
            "aurora2 22 11:00",
            "aurora1 01 10:00",
            "aurora2 01 11:00"
        ]
    );
    // A directory that is too deep does not count as healthy next to one that was read.
    write_file(dir.path(), "deep/aurora3/scheduler.log", &one);
    let (code, value) = scan(&[&path("deep")]);
    assert_eq!((code, hosts(&value).len()), (Some(13), 1), "{value}");
    // These logs cover the same time, so the directories are hosts despite their names.
    let dir = tempfile::tempdir().unwrap();
    write_file(dir.path(), "day1/current", &one);
    write_file(dir.path(), "day2/current", &two);
    assert_eq!(
        hosts(&scan(&[&dir.path().display().to_string()]).1),
        ["day1", "day2"]
    );
}

#[test]
fn dangling_links_are_reported_as_not_read() {
    let dir = tempfile::tempdir().unwrap();
    let [one, two, _] = site([0, 0, 0], true);
    write_file(dir.path(), "flat/aurora1.log", &one);
    symlink("/nowhere/aurora2.log", dir.path().join("flat/aurora2.log")).unwrap();
    write_file(dir.path(), "deep/aurora1/log/current", &one);
    write_file(dir.path(), "deep/aurora2/log/lock", "");
    symlink("gone", dir.path().join("deep/aurora2/log/current")).unwrap();
    for name in ["flat", "deep"] {
        let path = dir.path().join(name).display().to_string();
        let (code, value) = scan(&[&path]);
        assert_eq!((code, hosts(&value)), (Some(13), vec!["aurora1"]), "{name}");
        let left = &value["not_read"][0];
        assert!(
            left["place"].as_str().unwrap().contains("aurora2"),
            "{left}"
        );
        assert!(
            left["why"]
                .as_str()
                .unwrap()
                .contains("which does not exist"),
            "{left}"
        );
        let (_, page, _) = run(&[&path], "UTC");
        assert!(
            page.starts_with(
                "The readable lines show no problem, but not everything could be read."
            ),
            "{page}"
        );
        assert!(
            page.contains("not read  ") && page.contains("aurora2"),
            "{page}"
        );
    }
    // If the dangling link is the only argument, there is no result.
    let (code, page, error) = run(
        &[&dir.path().join("flat/aurora2.log").display().to_string()],
        "UTC",
    );
    assert_eq!((code, page.as_str()), (Some(13), ""));
    assert!(
        error.contains("a link to /nowhere/aurora2.log, which does not exist"),
        "{error}"
    );
    // A link to a directory is followed.
    write_file(dir.path(), "elsewhere/current", &two);
    symlink("../elsewhere", dir.path().join("deep/aurora3")).unwrap();
    fs::remove_file(dir.path().join("deep/aurora2/log/current")).unwrap();
    let (code, value) = scan(&[&dir.path().join("deep").display().to_string()]);
    assert_eq!((code, hosts(&value)), (Some(0), vec!["aurora1", "aurora3"]));
}

/// The error names the command that reads such a file.
#[test]
fn scan_refuses_replicas_and_backups() {
    let dir = tempfile::tempdir().unwrap();
    let at = |name: &str| dir.path().join(name).display().to_string();
    let made = Command::new(crate::binary())
        .args(["log", "init", &at("db")])
        .output()
        .unwrap();
    assert!(made.status.success(), "{made:?}");
    let backup = write_file(
        dir.path(),
        "scheduler-backup-2026-11-22-16-04",
        b"\x0a\0\x01\0\0\x01\x9a\xac\0\0\0\0",
    );
    for (path, reads) in [
        (at("db"), "log inspect"),
        (at("db/CURRENT"), "log inspect"),
        (backup, "backup inspect"),
    ] {
        let (code, page, error) = run(&[&path], "UTC");
        assert_eq!((code, page.as_str()), (Some(13), ""), "{path}");
        assert!(error.contains(&format!("`firstlight {reads}")), "{error}");
    }
    // Next to a log, the replica's files are skipped.
    let [one, ..] = site([0, 0, 0], true);
    write_file(dir.path(), "db/aurora1.log", one);
    let (code, value) = scan(&[&at("db")]);
    assert_eq!((code, hosts(&value)), (Some(0), vec!["aurora1"]));
}

/// `CST` is one zone in Chicago and another one in Shanghai.
#[test]
fn an_ambiguous_time_zone_is_not_guessed() {
    let dir = tempfile::tempdir().unwrap();
    let lines = |zone: &str| {
        let line = |(minute, said): (usize, &str)| {
            format!(
                "2026-11-22 10:0{minute}:00,175 {zone} INFO [LeaderSelector-0] SchedulerLifecycle - {said}\n"
            )
        };
        [ELECTED, REGISTERED, "x"]
            .into_iter()
            .enumerate()
            .map(line)
            .collect::<String>()
    };
    let started = |out: &str| leaderships(&serde_json::from_str(out).unwrap())[0].clone();
    let log = write_file(dir.path(), "s.log", lines("CST"));
    let (code, out, _) = run(&["--json", "--zone", "UTC", &log], "UTC");
    let value: Value = serde_json::from_str(&out).unwrap();
    let said = messages_with_code(&value, "zone-unclear");
    assert_eq!((code, said.len()), (Some(13), 1));
    assert!(
        said[0].contains("Asia/Shanghai (+08:00)") && said[0].contains("--zone America/Chicago"),
        "{said:?}"
    );
    assert_eq!(
        value["hosts"]["s"]["zone_word"],
        json!({ "word": "CST", "settled": false })
    );
    for (zone, machine, wanted) in [
        (Some("America/Chicago"), "UTC", "s 22 16:00"),
        (Some("Asia/Shanghai"), "America/Chicago", "s 22 02:00"),
        (Some("+08:00"), "UTC", "s 22 02:00"),
        (Some("-06:00"), "UTC", "s 22 16:00"),
        (None, "Asia/Shanghai", "s 22 02:00"),
    ] {
        let named = zone.map_or_default(|zone| vec!["--zone", zone]);
        let (code, out, error) = run(&[&["--json"], &named[..], &[&log]].concat(), machine);
        assert_eq!(
            (code, started(&out).as_str()),
            (Some(0), wanted),
            "{zone:?} {machine}: {error}"
        );
        // The output says so if this machine's time zone was used.
        assert_eq!(
            out.contains("CST was read as this machine's time zone"),
            zone.is_none(),
            "{out}"
        );
    }
    for (word, wanted) in [
        ("UTC", "s 22 10:00"),
        ("JST", "s 22 01:00"),
        ("EST", "s 22 15:00"),
        ("[main]", "s 22 10:00"),
    ] {
        let log = write_file(dir.path(), "s.log", lines(word));
        let (code, out, _) = run(&["--json", "--zone", "UTC", &log], "UTC");
        assert_eq!((code, started(&out).as_str()), (Some(0), wanted), "{word}");
    }
    // The abbreviation is in a CSV column, or in a prefix before lines that have their own time.
    let own = [at(600, "main", ELECTED), at(601, "main", REGISTERED)];
    let table = own
        .each_ref()
        .map(|line| format!("2026-11-22 10:00:07 IST,s1.test,\"{}\"\n", line.trim_end()))
        .concat();
    let behind = own
        .each_ref()
        .map(|line| format!("Sun 2026-11-22 10:00:07 IST s1.test aurora[17]: {line}"))
        .concat();
    for text in [format!("time,host,message\n{table}"), behind] {
        let log = write_file(dir.path(), "s.log", &text);
        let (code, value) = scan(&[&log]);
        assert_eq!(
            (code, messages_with_code(&value, "zone-unclear").len()),
            (Some(13), 1),
            "{text}"
        );
        let (code, out, _) = run(&["--json", "--zone", "Asia/Kolkata", &log], "UTC");
        assert_eq!(
            (code, started(&out).ends_with(" 22 04:30")),
            (Some(0), true),
            "{text}"
        );
    }
    assert_eq!(run(&["--zone", "CST", &log], "UTC").0, Some(2));
}

/// No line records when a process died. It was dead at the latest when another host became the leader.
#[test]
fn a_dead_leaders_term_ends_when_the_next_leader_is_elected() {
    let dir = tempfile::tempdir().unwrap();
    let starts = "SchedulerLifecycle state machine transition IDLE -> PREPARING_STORAGE";
    let died = [
        at(600, "main", ELECTED),
        at(601, "main", REGISTERED),
        at(660, "main", starts),
    ]
    .concat();
    let next = [at(605, "main", ELECTED), at(606, "main", REGISTERED)].concat();
    let (_, found) = scan(&[
        &write_file(dir.path(), "s1.log", died),
        &write_file(dir.path(), "s2.log", next),
    ]);
    assert_eq!(leaderships(&found), ["s1 22 10:00", "s2 22 10:05"]);
    assert_eq!(
        found["leaderships"][0]["lasted_ms"],
        5 * 60_000,
        "{found:#}"
    );
}
