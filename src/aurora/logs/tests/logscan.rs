//! Scans recorded logs of schedulers and replicas, and checks the diagnoses.

use std::collections::BTreeMap;

use proptest::prelude::*;

use logs::{
    logscan::{
        HostLogSummary, INCONCLUSIVE, LeaderEnd, LineHealth, LogClock, LogScan, PatternTable,
        Scanner, diagnose_cluster, judge_leadership, unusual_messages,
    },
    replog::verdict::{LeaderStability, TriageAnswer},
};
use testing::scheduler_logs::LOGS;

/// 2026-11-22 23:00 UTC, after all recordings.
fn clock() -> LogClock {
    LogClock::fixed(1_795_388_400_000, 0)
}

fn scan(name: &str) -> LogScan {
    let mut scanner = Scanner::new(clock());
    LOGS[name].lines().for_each(|line| scanner.feed_line(line));
    scanner.finish()
}

#[test]
fn scheduler_logs_show_each_leadership_and_why_it_ended() {
    // For each leadership: whether it registered, how it ended, and whether its state was empty.
    let check = |name: &str, want: &[(bool, Option<LeaderEnd>, bool)]| {
        let scan = scan(&format!("aurora/{name}"));
        let got: Vec<_> = scan
            .elections
            .iter()
            .map(|e| (e.registered, e.end, e.empty_state))
            .collect();
        assert_eq!(
            got,
            want,
            "{name}: {:#?} {:#?}",
            scan.elections,
            scan.diagnoses()
        );
        assert!(scan.last_ms > scan.first_ms && scan.matched > 0, "{name}");
    };
    check(
        "01-s0-empty-cluster.log",
        &[(true, Some(LeaderEnd::Shutdown), true)],
    );
    check(
        "02-s1-leader-populate-and-recordings.log",
        &[(true, None, true)],
    );
    check(
        "03-s1-commit-bin.log",
        &[(true, Some(LeaderEnd::Commit), true)],
    );
    check(
        "04-s2-standby-then-leader-then-commit-json.log",
        &[(true, Some(LeaderEnd::Commit), false)],
    );
    check(
        "05-s3-aurora_admin-and-commit.log",
        &[(true, Some(LeaderEnd::Commit), false)],
    );
    check("06-s2-standby-bypass-commit.log", &[]);
    check("07-s2-takes-over-after-sigkill.log", &[(true, None, false)]);
    check(
        "08-s2-quitquitquit.log",
        &[(true, Some(LeaderEnd::Quit), false)],
    );
    check(
        "09-s1-abortabortabort.log",
        &[(true, Some(LeaderEnd::Died), false)],
    );
    check(
        "10-s2-commits-empty-backup.log",
        &[(true, Some(LeaderEnd::Commit), false)],
    );
    check(
        "12-s1-registration-timeout.log",
        &[(false, Some(LeaderEnd::RegistrationTimeout), false)],
    );
    check(
        "14-s1-20k-commit.log",
        &[(true, Some(LeaderEnd::Commit), true)],
    );
    check(
        "16-s1-dr-procedure.log",
        &[(false, Some(LeaderEnd::Commit), true)],
    );
}

#[test]
fn leaderships_have_times_and_frequent_ones_count_as_flapping() {
    let scan = scan("aurora/12-s1-registration-timeout.log");
    let election = &scan.elections[0];
    assert_eq!(
        election.snapshot.as_deref(),
        Some("Sun Nov 22 16:04:53 UTC 2026")
    );
    assert_eq!(
        election.ended_ms.unwrap() - election.started_ms.unwrap(),
        15_196
    );
    assert_eq!(leadership_of(&[&scan]), LeaderStability::NotRegistering);
    let once = &LOGS["aurora/07-s2-takes-over-after-sigkill.log"];
    let text = [0, 1, 2]
        .map(|ten| once.replace(" 16:0", &format!(" 16:{ten}")))
        .concat();
    let mut scanner = Scanner::new(clock());
    text.lines().for_each(|line| scanner.feed_line(line));
    let scan = scanner.finish();
    assert_eq!(leadership_of(&[&scan]), LeaderStability::Flapping);
    assert_eq!(scan.elections[0].end, Some(LeaderEnd::Died));
}

fn leadership_of(scans: &[&LogScan]) -> LeaderStability {
    judge_leadership(
        &scans
            .iter()
            .map(|scan| HostLogSummary::from_scan(scan))
            .collect::<Vec<_>>(),
    )
    .0
}

/// Scans a log whose lines are one second apart.
fn log(messages: &[&str]) -> LogScan {
    timed(
        &messages
            .iter()
            .enumerate()
            .map(|(at, message)| (at, *message))
            .collect::<Vec<_>>(),
    )
}

/// Scans a log. Each message has its time in seconds after 15:00.
fn timed(messages: &[(usize, &str)]) -> LogScan {
    let mut scanner = Scanner::new(clock());
    scanner.begin_file("s.log", None);
    for (at, message) in messages {
        // A prefix of `E ` or `F ` sets the level, and `= ` marks a complete line.
        let prefix = format!(
            "1122 {:02}:{:02}:{:02}.000",
            15 + at / 3600,
            at / 60 % 60,
            at % 60
        );
        scanner.feed_line(&match message.split_at_checked(2) {
            Some(("E ", rest)) => format!("E{prefix}000 17 log.cpp:7] {rest}"),
            Some(("F ", rest)) => format!("F{prefix}000 17 log.cpp:7] {rest}"),
            Some(("= ", rest)) => rest.to_owned(),
            _ => format!("I{prefix} [main, L] {message}"),
        });
    }
    scanner.finish()
}

const START: &str = "SchedulerLifecycle state machine transition IDLE -> PREPARING_STORAGE";
const DEAD: &str =
    "SchedulerLifecycle state machine transition LEADER_AWAITING_REGISTRATION -> DEAD";
const ELECTED: &str = "Elected as leading scheduler!";
const REGISTERED: &str = "Registered with ID x";
const TOO_LATE: &str = "Framework has not been registered within the tolerated delay.";

#[test]
fn all_commands_use_one_rule_for_leaders_that_do_not_register() {
    let says = |logs: &[&[&str]]| {
        let scans: BTreeMap<String, LogScan> = logs
            .iter()
            .enumerate()
            .map(|(at, messages)| (format!("h{at}"), log(messages)))
            .collect();
        let leads = leadership_of(&scans.values().collect::<Vec<_>>());
        let mesos = diagnose_cluster(&scans)
            .iter()
            .any(|found| found.code == "mesos-side");
        assert_eq!(mesos, leads == LeaderStability::NotRegistering, "{logs:?}");
        leads
    };
    let late: &[&str] = &[ELECTED, TOO_LATE, DEAD];
    let refused: &[&str] = &[
        ELECTED,
        "Received error message: Framework has been removed",
        DEAD,
    ];
    assert_eq!(says(&[late]), LeaderStability::NotRegistering);
    assert_eq!(says(&[late, refused]), LeaderStability::NotRegistering);
    // The next leader is still waiting for its registration.
    assert_eq!(
        says(&[late, &["", "", "", ELECTED]]),
        LeaderStability::NotRegistering
    );
    // A leader that was stopped before it registered does not change the result.
    assert_eq!(
        says(&[
            late,
            &["", "", "", ELECTED, "Notifying quit listener.", DEAD]
        ]),
        LeaderStability::NotRegistering
    );
    // A scheduler on another host has registered since, and leads.
    assert_eq!(
        says(&[late, &["", "", "", ELECTED, REGISTERED]]),
        LeaderStability::Stable
    );
    let no_log: &[&str] = &[ELECTED, "Timeout performing log append", DEAD];
    assert_eq!(says(&[no_log, late]), LeaderStability::Unknown);
    // A newly elected leader may still fail like the previous one. A registered leader has read the whole log.
    assert_eq!(
        says(&[no_log, &["", "", "", ELECTED]]),
        LeaderStability::Unknown
    );
    assert_eq!(
        says(&[no_log, &["", "", "", ELECTED, REGISTERED]]),
        LeaderStability::Stable
    );
}

#[test]
fn a_dead_process_is_reported_with_its_fatal_line() {
    let led: &[&str] = &[START, ELECTED, REGISTERED];
    let check = |then: &[&str], died: Option<&str>| {
        let scan = log(&[led, then].concat());
        assert_eq!(
            scan.died.as_ref().map(|sample| sample.text.as_str()),
            died,
            "{then:?}"
        );
        let found = scan
            .diagnoses()
            .into_iter()
            .find(|found| found.code == "process-died");
        assert_eq!(
            found.map(|found| found.evidence[0].text.clone()).as_deref(),
            died,
            "{then:?}"
        );
        assert_eq!(scan.elections[0].end.is_none(), then.is_empty(), "{then:?}");
    };
    check(&[], None);
    let fatal = "F1122 15:00:03.000000 17 log.cpp:7] Nobody foresaw this";
    check(
        &[
            "F Nobody foresaw this",
            "= *** Check failure stack trace: ***",
        ],
        Some(fatal),
    );
    let banner = "# A fatal error has been detected by the Java Runtime Environment:";
    check(
        &[
            "= #",
            &format!("= {banner}"),
            "= #  SIGSEGV (0xb) at pc=0x00007f, pid=1, tid=2",
        ],
        Some(banner),
    );
    let signal = "*** Aborted at 1795361734 (unix time) try \"date -d @1795361734\" if you are using GNU date ***";
    check(&[&format!("= {signal}")], Some(signal));
    let aborted = "I1122 15:00:03.000 [main, L] ABORTING PROCESS IMMEDIATELY!";
    check(&["ABORTING PROCESS IMMEDIATELY!"], Some(aborted));
    // The process shut down cleanly, or runs again.
    check(
        &[
            DEAD,
            "= aurora.service: Main process exited, code=exited, status=1/FAILURE",
        ],
        None,
    );
    check(&["ABORTING PROCESS IMMEDIATELY!", START], None);
    let crashed = scan("mesos/run3-H.node1.log");
    assert!(
        crashed
            .died
            .unwrap()
            .text
            .contains("Check failed: proposal <= response.proposal()")
    );
}

#[test]
fn recorded_replica_logs_get_the_right_diagnoses() {
    let check = |name: &str, status: Option<&str>, codes: &[&str]| {
        let scan = scan(&format!("mesos/{name}"));
        let diagnoses = scan.diagnoses();
        let got: Vec<&str> = diagnoses
            .iter()
            .map(|diagnosis| diagnosis.code.as_str())
            .collect();
        assert_eq!(
            (scan.last_status.as_deref(), got.as_slice()),
            (status, codes),
            "{name}: {diagnoses:#?}"
        );
        scan
    };
    let first = check("run1-A-E.node1.log", Some("VOTING"), &[]);
    assert!(first.count("joined") > 0);
    check("run1-F.node1.log", Some("VOTING"), &["quorum-lost"]);
    let uninitialized = check(
        "run1-G.node2.log",
        Some("EMPTY"),
        &["replica-stuck", "not-initialized"],
    );
    assert_eq!(uninitialized.count("not-initialized"), 18);
    let crashed = check(
        "run3-H.node1.log",
        Some("VOTING"),
        &["process-died", "quorum-lost"],
    );
    assert_eq!(crashed.count("coordinator-crash"), 1);
    check("run3-I.node1.log", Some("VOTING"), &["others-not-voting"]);
    let survivor = check("run3-I.node2.log", Some("EMPTY"), &["replica-stuck"]);
    assert_eq!(survivor.count_status("recover-response", "VOTING"), 19);
    assert!(
        survivor.diagnoses()[0]
            .message
            .contains("do not initialize")
    );
    let refused = check("run2-zk.node3.init-refused.log", None, &[]);
    assert_eq!(refused.count("log-not-empty"), 1);
    let verbose = check("single-node-GLOG_v2.log", Some("VOTING"), &[]);
    assert!(verbose.count("leveldb-timing") > 10);
}

#[test]
fn every_recording_is_read_to_its_end() {
    for (name, text) in &*LOGS {
        let scan = scan(name);
        assert_eq!(scan.lines, text.lines().count() as u64, "{name}");
        assert!(
            serde_json::to_string(&scan).unwrap().len() < 200_000,
            "{name}"
        );
    }
}

proptest! {
    #[test]
    fn arbitrary_text_does_not_panic_the_scanner(lines in proptest::collection::vec(".{0,80}", 0..20), cut in 0_usize..4000, name in 0_usize..30) {
        let mut scanner = Scanner::new(clock());
        for line in &lines {
            scanner.feed_line(line);
        }
        let text = LOGS.values().nth(name % LOGS.len()).unwrap();
        for line in text.lines().take(50) {
            scanner.feed_line(&line.chars().skip(cut % 40).collect::<String>());
            scanner.feed_line(&line.chars().take(cut % 60).collect::<String>());
        }
        scanner.finish().diagnoses();
    }
}

#[test]
fn the_messages_of_every_mesos_release_are_recognized() {
    let table = PatternTable::built_in();
    let rows = include_str!("../../../../tests/data/logscan/mesos-lines.tsv");
    for row in rows.lines().skip(1) {
        let text = row.split('\t').nth(3).unwrap();
        // A message of several lines is matched by its first meaningful line.
        let mut text = text
            .split(" / ")
            .find(|line| line.contains("initialized"))
            .unwrap_or(text)
            .to_owned();
        for before in [
            "is in ",
            "status to ",
            "status from ",
            "Replica in ",
            "as it is in ",
            "a replica in ",
            " to ",
        ] {
            text = text.replace(&format!("{before}{{}}"), &format!("{before}VOTING"));
        }
        let text = text.replace("{}", "7");
        assert!(table.find(text.as_bytes(), true).is_some(), "{row}");
    }
}

#[test]
fn chunk_size_and_line_endings_do_not_change_the_result() {
    let text = &LOGS["mesos/run3-I.node2.log"];
    let want = scan("mesos/run3-I.node2.log");
    for size in [1, 7, 100, 4096] {
        let mut scanner = Scanner::new(clock());
        text.as_bytes()
            .chunks(size)
            .for_each(|portion| scanner.feed(portion));
        assert_eq!(scanner.finish(), want, "{size}");
    }
    let mut scanner = Scanner::new(clock());
    scanner.feed(text.replace('\n', "\r\n").as_bytes());
    let got = scanner.finish();
    assert_eq!(
        (got.lines, got.matched, got.elections, got.last_status),
        (want.lines, want.matched, want.elections, want.last_status)
    );
}

#[test]
fn syslog_and_container_prefixes_do_not_change_the_result() {
    let text = &LOGS["aurora/12-s1-registration-timeout.log"];
    let want = scan("aurora/12-s1-registration-timeout.log");
    let short = |line: &str| format!("Nov 22 16:10:00 h1 aurora[17]: {line}");
    let iso = |line: &str| format!("2026-11-22T16:10:00+0000 h1 aurora[17]: {line}");
    let json = |line: &str| {
        serde_json::json!({ "__REALTIME_TIMESTAMP": "1795363800000000", "_HOSTNAME": "h1", "MESSAGE": line })
            .to_string()
    };
    let modern = |line: &str| format!("<14>1 2026-11-22T16:10:00.5Z h1 aurora 17 - - {line}");
    let ways: [&dyn Fn(&str) -> String; 4] = [&short, &iso, &json, &modern];
    for way in ways {
        let mut scanner = Scanner::new(clock());
        text.lines().for_each(|line| scanner.feed_line(&way(line)));
        let got = scanner.finish();
        assert_eq!(
            (got.matched, leadership_of(&[&got])),
            (want.matched, leadership_of(&[&want])),
            "{}",
            way("x")
        );
        assert_eq!(got.elections[0].ended_ms, want.elections[0].ended_ms);
        assert_eq!(got.counts["elected"].hosts["h1"], 1);
    }
    // Containers name no host.
    let docker = |line: &str| {
        serde_json::json!({ "log": format!("{line}\r\n"), "stream": "stderr", "time": "2026-11-22T16:10:00.1234567Z" })
            .to_string()
    };
    let runtime = |line: &str| format!("2026-11-22T16:10:00.123456789Z stderr F {line}\r");
    let named = |line: &str| format!("scheduler-1  | {line}");
    let ways: [&dyn Fn(&str) -> String; 3] = [&docker, &runtime, &named];
    for way in ways {
        let mut scanner = Scanner::new(clock());
        text.lines().for_each(|line| scanner.feed_line(&way(line)));
        let got = scanner.finish();
        assert_eq!(
            (got.matched, leadership_of(&[&got])),
            (want.matched, leadership_of(&[&want])),
            "{}",
            way("x")
        );
        assert_eq!(got.elections[0].ended_ms, want.elections[0].ended_ms);
    }
}

/// A crash leaves zeros in the unwritten end of a file. A log that was truncated while open begins with zeros.
#[test]
fn nul_bytes_do_not_hide_lines() {
    let line = |second: u32, text: &str| format!("I1122 15:35:{second:02}.000 [main, L] {text}\n");
    let zeros = "\0".repeat(300_000);
    let torn = "I1122 15:35:01.000 [main, L] Framework discon";
    let text = [
        &zeros,
        &line(0, ELECTED),
        torn,
        &zeros,
        &line(2, REGISTERED),
        &zeros,
        &line(3, "Framework disconnected."),
        &zeros,
    ];
    let text = text.map(String::from).concat();
    for size in [1000, 4096, text.len()] {
        let mut scanner = Scanner::new(clock());
        text.as_bytes()
            .chunks(size)
            .for_each(|portion| scanner.feed(portion));
        let scan = scanner.finish();
        assert_eq!((scan.matched, scan.cut), (3, 0), "{size}");
        // Line numbers match those in an editor.
        assert_eq!(scan.counts["disconnected"].samples[0].line, 3, "{size}");
    }
}

/// A log that spans New Year, read in January.
#[test]
fn a_log_without_years_can_span_new_year() {
    let mut scanner = Scanner::new(LogClock::fixed(1_799_000_000_000, 0));
    scanner.begin_file("s.log", Some(1_798_900_000_000));
    scanner.feed_line("I1231 23:59:59.000 [main, L] Elected as leading scheduler!");
    scanner.feed_line(
        "I0101 00:00:01.000 [main, L] SchedulerLifecycle state machine transition ACTIVE -> DEAD",
    );
    let led = scanner.finish().elections.remove(0);
    assert_eq!(led.ended_ms.unwrap() - led.started_ms.unwrap(), 2000);
}

#[test]
fn long_lines_and_invalid_bytes_do_not_affect_other_lines() {
    let mut scanner = Scanner::new(clock());
    let mut bytes =
        b"I1122 15:35:34.175158 1 recover.cpp:1] Replica is in VOTING status\n".to_vec();
    bytes.extend(vec![b'x'; 3 << 20]);
    bytes.extend(
        b"\nI1122 15:35:35.175158 1 recover.cpp:1] Replica is in EMPTY status \xff\xfe\n\0\0\n",
    );
    bytes.extend(b"I1122 15:35:36.175158 1 recover.cpp:1] Replica is in EMPTY status");
    bytes
        .chunks(1 << 16)
        .for_each(|portion| scanner.feed(portion));
    let scan = scanner.finish();
    assert_eq!((scan.lines, scan.matched, scan.cut), (5, 2, 1));
    assert_eq!(scan.last_status.as_deref(), Some("EMPTY"));
    assert_eq!(scan.counts["replica-status"].samples[1].line, 5);
    assert_eq!(scan.last_ms.unwrap() - scan.first_ms.unwrap(), 2000);
}

#[test]
fn only_lines_in_the_time_range_are_counted() {
    let whole = scan("aurora/12-s1-registration-timeout.log");
    let middle = whole.elections[0].started_ms.unwrap();
    let part = |from, to| {
        let mut scanner = Scanner::new(clock());
        scanner.set_period(from, to);
        scanner.feed(LOGS["aurora/12-s1-registration-timeout.log"].as_bytes());
        scanner.finish()
    };
    let (before, after) = (part(None, Some(middle - 1)), part(Some(middle), None));
    assert_eq!(before.matched + after.matched, whole.matched);
    assert_eq!((before.elections.len(), after.elections.len()), (0, 1));
    assert_eq!(before.outside + after.outside, whole.lines);
    let kind = &whole.counts["elected"];
    assert_eq!((kind.health, kind.minutes.len()), (LineHealth::Change, 1));
}

fn hosts(names: &[(&str, &str)]) -> BTreeMap<String, LogScan> {
    names
        .iter()
        .map(|(host, name)| ((*host).to_owned(), scan(&format!("mesos/{name}"))))
        .collect()
}

#[test]
fn logs_of_several_hosts_give_a_combined_diagnosis() {
    let check = |names: &[(&str, &str)], want: &[&str]| {
        let found = diagnose_cluster(&hosts(names));
        let codes: Vec<&str> = found.iter().map(|one| one.code.as_str()).collect();
        assert_eq!(codes, want, "{names:?}: {found:#?}");
        assert!(
            found.iter().all(|one| !one.evidence.is_empty()),
            "{found:#?}"
        );
    };
    check(
        &[
            ("1", "run1-A-E.node1.log"),
            ("2", "run1-A-E.node2.log"),
            ("3", "run1-A-E.node3.log"),
        ],
        &["all-voting"],
    );
    check(
        &[
            ("1", "run1-G.node1.log"),
            ("2", "run1-G.node2.log"),
            ("3", "run1-G.node3.log"),
        ],
        &["all-uninitialized"],
    );
    check(
        &[
            ("1", "run3-I.node1.log"),
            ("2", "run3-I.node2.log"),
            ("3", "run3-I.node3.log"),
        ],
        &["survivor"],
    );
}

/// For each recorded run of three nodes: the diagnosis across hosts. For each node: its last status, the positions at its
/// last start, and how often it joined, started a writer and crashed.
#[test]
fn each_recorded_run_gets_the_right_diagnosis_and_counts() {
    type Node = (&'static str, Option<&'static str>, &'static str, [u64; 3]);
    type Run = (&'static str, &'static str, [Node; 3]);
    let (blank, voting, empty) = (
        "0 -> 0 with 1 holes and 0 unlearned",
        Some("VOTING"),
        Some("EMPTY"),
    );
    let runs: [Run; 6] = [
        // Initialized automatically. Node 2 was wiped, was killed during its catch-up, and finally joined. Two writers.
        (
            "run1-A-E",
            "all-voting",
            [
                ("node1", voting, blank, [1, 2, 0]),
                (
                    "node2",
                    voting,
                    "0 -> 60 with 0 holes and 0 unlearned",
                    [2, 0, 0],
                ),
                (
                    "node3",
                    voting,
                    "0 -> 105 with 40 holes and 0 unlearned",
                    [1, 0, 0],
                ),
            ],
        ),
        // Two of three wiped: node 1 tries to lead, and nobody promises.
        (
            "run1-F",
            "survivor",
            [
                (
                    "node1",
                    voting,
                    "300 -> 512 with 0 holes and 0 unlearned",
                    [0, 0, 0],
                ),
                ("node2", empty, blank, [0, 0, 0]),
                ("node3", empty, blank, [0, 0, 0]),
            ],
        ),
        // No replica was initialized, and automatic initialization is off.
        (
            "run1-G",
            "all-uninitialized",
            [
                ("node1", empty, blank, [0, 0, 0]),
                ("node2", empty, blank, [0, 0, 0]),
                ("node3", empty, blank, [0, 0, 0]),
            ],
        ),
        // With ZooKeeper: all initialized by hand, node 3 leads.
        (
            "run2-zk",
            "all-voting",
            [
                ("node1", voting, blank, [0, 0, 0]),
                ("node2", voting, blank, [0, 0, 0]),
                ("node3", voting, blank, [0, 1, 0]),
            ],
        ),
        // A quorum stops voting, and the leader crashes in its next write.
        (
            "run3-H",
            "survivor",
            [
                ("node1", voting, blank, [0, 1, 1]),
                ("node2", empty, blank, [0, 0, 0]),
                ("node3", empty, blank, [0, 0, 0]),
            ],
        ),
        // One voting and two empty replicas query each other forever.
        (
            "run3-I",
            "survivor",
            [
                (
                    "node1",
                    voting,
                    "0 -> 21 with 0 holes and 1 unlearned",
                    [0, 0, 0],
                ),
                ("node2", empty, blank, [0, 0, 0]),
                ("node3", empty, blank, [0, 0, 0]),
            ],
        ),
    ];
    for (run, code, nodes) in runs {
        let mut hosts = BTreeMap::new();
        for (node, status, positions, counts) in nodes {
            let scan = scan(&format!("mesos/{run}.{node}.log"));
            let last = scan.last_positions.as_ref().unwrap();
            assert!(
                last.text.ends_with(positions),
                "{run} {node}: {}",
                last.text
            );
            let got =
                ["joined", "writer-started", "coordinator-crash"].map(|kind| scan.count(kind));
            assert_eq!(
                (scan.last_status.as_deref(), got),
                (status, counts),
                "{run} {node}"
            );
            hosts.insert(node.to_owned(), scan);
        }
        let found = diagnose_cluster(&hosts);
        let got: Vec<&str> = found.iter().map(|one| one.code.as_str()).collect();
        assert_eq!(got, [code], "{run}: {found:#?}");
    }
    // A wiped replica catches up from the two voting ones. Initializing a directory that is in use is refused.
    let wiped = scan("mesos/run2-zk.node2.wiped.log");
    assert_eq!(
        (
            wiped.count("joined"),
            wiped.count("catchup-started"),
            wiped.diagnoses().len()
        ),
        (1, 1, 0)
    );
    let again = scan("mesos/run2-zk.node3.b.log");
    assert!(
        again
            .last_positions
            .unwrap()
            .text
            .ends_with("0 -> 100 with 0 holes and 0 unlearned")
    );
}

#[test]
fn each_kind_of_damage_is_reported_with_its_lines() {
    let check = |logs: &[&[&str]], want: &[&str]| {
        let hosts = logs
            .iter()
            .enumerate()
            .map(|(at, messages)| (format!("h{at}"), log(messages)))
            .collect();
        let found = diagnose_cluster(&hosts);
        let codes: Vec<&str> = found.iter().map(|one| one.code.as_str()).collect();
        assert_eq!(codes, want, "{found:#?}");
        assert!(
            found
                .iter()
                .flat_map(|one| &one.evidence)
                .all(|one| one.file == "s.log" && one.line > 0)
        );
    };
    let (voting, empty) = ("Replica is in VOTING status", "Replica is in EMPTY status");
    let recovered = |end: u64| {
        format!("Replica recovered with log positions 1 -> {end} with 0 holes and 0 unlearned")
    };
    check(
        &[
            &[
                voting,
                ELECTED,
                REGISTERED,
                "Writer started with ending position 7",
            ],
            &[voting],
        ],
        &["all-voting", "stable-leader"],
    );
    let refused: &[&str] = &[
        ELECTED,
        "Could not start the writer, but can be retried",
        "Timeout performing log append",
        DEAD,
    ];
    check(&[refused, refused, refused], &["no-quorum-rotation"]);
    let corrupt: &[&str] = &[
        ELECTED,
        "Applying snapshot taken on Sun Nov 22 16:04:53 UTC 2026",
        "Read back a framed log entry that failed its checksum",
        DEAD,
    ];
    check(&[corrupt, corrupt], &["dies-on-content"]);
    let alone: &[&str] = &[ELECTED, TOO_LATE, DEAD];
    check(&[alone, alone, &[START]], &["mesos-side"]);
    check(&[&[voting], &[voting], &[empty]], &["one-behind"]);
    check(&[&[voting], &[empty], &[empty]], &["survivor"]);
    check(
        &[
            &[empty, "Replicated log has not been initialized. Did you"],
            &[empty],
        ],
        &["all-uninitialized"],
    );
    check(
        &[&[empty], &["Replica is in RECOVERING status"]],
        &["none-voting"],
    );
    check(
        &[&[voting], &["Failed to recover the log: Corruption"]],
        &["one-damaged"],
    );
    check(
        &[&[&recovered(9000)], &[&recovered(20)]],
        &["positions-differ"],
    );
    check(&[&[&recovered(9000)], &[&recovered(8990)]], &[]);
    // An empty state is a diagnosis of a single host.
    let found =
        log(&["Did not find a persisted framework ID, connecting as a new framework."]).diagnoses();
    assert_eq!(found[0].code, "state-empty");
}

/// Leaders that take turns on three hosts. Each is elected `every` seconds after the previous one, and logs each message of
/// `says` the given number of seconds after its election.
fn rotating_leaders(
    every: usize,
    leaders: usize,
    says: &[(usize, &str)],
) -> BTreeMap<String, LogScan> {
    let mut logs = vec![Vec::new(); 3];
    for turn in 0..leaders {
        logs[turn % 3].push((turn * every, ELECTED));
        logs[turn % 3].extend(
            says.iter()
                .map(|(after, message)| (turn * every + after, *message)),
        );
    }
    logs.iter()
        .enumerate()
        .map(|(at, lines)| (format!("h{at}"), timed(lines)))
        .collect()
}

/// The code, and the messages of the lines that support it.
fn only_diagnosis(hosts: &BTreeMap<String, LogScan>) -> (String, Vec<String>) {
    let found = diagnose_cluster(hosts);
    assert_eq!(found.len(), 1, "{found:#?}");
    let lines = found[0]
        .evidence
        .iter()
        .map(|line| line.text.split_once("] ").unwrap().1.to_owned())
        .collect();
    (found[0].code.clone(), lines)
}

#[test]
fn rotating_leaders_are_diagnosed_by_the_step_that_failed() {
    const EXITED: &str = "Application run() exited.";
    const REFUSED: &str = "Could not start the writer, but can be retried";
    const FAILED: &str =
        "Caught unchecked exception: org.apache.mesos.Log$WriterFailedException: Could not start";
    const REPLAY: &str =
        "Caught unchecked exception: a.b.LogStorage$RecoveryFailedException: unknown field";
    const SNAPSHOT: &str = "Applying snapshot taken on Sun Nov 22 16:04:53 UTC 2026";
    let check = |every: usize, says: &[(usize, &str)], want: &str, line: &str| {
        for leaders in [3, 12, 40] {
            let hosts = rotating_leaders(every, leaders, says);
            let (code, lines) = only_diagnosis(&hosts);
            assert_eq!(code, want, "{says:?}");
            assert!(lines.iter().all(|text| text == line), "{says:?}: {lines:?}");
            let unrest = if want == "mesos-side" {
                LeaderStability::NotRegistering
            } else {
                LeaderStability::Flapping
            };
            assert_eq!(
                leadership_of(&hosts.values().collect::<Vec<_>>()),
                unrest,
                "{says:?}"
            );
        }
    };
    // No quorum: no leader can write. With fewer lines there is less evidence, but the diagnosis is the same.
    let ends = [(298, DEAD), (299, EXITED)];
    let quorum = "no-quorum-rotation";
    let retries: Vec<(usize, &str)> = (1..20).map(|at| (at * 14, REFUSED)).collect();
    check(300, &[&retries[..], &ends].concat(), quorum, REFUSED);
    check(
        300,
        &[&retries[..], &[(297, FAILED)], &ends].concat(),
        quorum,
        REFUSED,
    );
    check(
        300,
        &[&[(20, REFUSED)], &ends[..]].concat(),
        quorum,
        REFUSED,
    );
    check(300, &[&[(297, FAILED)], &ends[..]].concat(), quorum, FAILED);
    check(300, &ends, quorum, DEAD);
    check(300, &ends[1..], quorum, EXITED);
    // Corrupt content: each leader dies as soon as it reads the log.
    let ends = [(5, DEAD), (6, EXITED)];
    check(
        40,
        &[&[(2, SNAPSHOT), (3, REPLAY)], &ends[..]].concat(),
        "dies-on-content",
        REPLAY,
    );
    check(
        40,
        &[&[(3, REPLAY)], &ends[..]].concat(),
        "dies-on-content",
        REPLAY,
    );
    check(
        40,
        &[&[(2, SNAPSHOT)], &ends[..]].concat(),
        "dies-on-content",
        DEAD,
    );
    // The leaders cannot register with Mesos.
    check(
        90,
        &[(2, SNAPSHOT), (62, TOO_LATE), (63, DEAD)],
        "mesos-side",
        TOO_LATE,
    );
    // An error after the writer has started is not a quorum problem.
    let started = [
        (1, REFUSED),
        (9, "Writer started with ending position 7"),
        (10, REPLAY),
        (11, DEAD),
    ];
    check(40, &started, "dies-on-content", REPLAY);
    // Leaders that were stopped by hand are not failures, whether they had registered or not.
    let stopped = [
        (20, "Stopping scheduler services."),
        (21, DEAD),
        (22, EXITED),
    ];
    let told: Vec<String> = diagnose_cluster(&rotating_leaders(300, 12, &stopped))
        .into_iter()
        .map(|found| found.code)
        .collect();
    assert_eq!(
        told,
        [INCONCLUSIVE],
        "nor does a line say that any of them worked"
    );
    assert_eq!(
        diagnose_cluster(&rotating_leaders(
            300,
            12,
            &[(2, REGISTERED), (21, DEAD), (22, EXITED)]
        )),
        []
    );
}

/// A long healthy history does not hide the failures of the last hour.
#[test]
fn the_last_hour_decides_the_diagnosis() {
    let mut lines = Vec::new();
    for day in 0..60 {
        lines.extend([
            (day * 60, ELECTED),
            (day * 60 + 1, REGISTERED),
            (day * 60 + 50, "Notifying quit listener."),
        ]);
        lines.push((day * 60 + 51, DEAD));
    }
    for turn in 0..4 {
        let at = 7200 + turn * 300;
        lines.extend([
            (at, ELECTED),
            (at + 20, "Could not start the writer, but can be retried"),
            (at + 290, DEAD),
        ]);
    }
    let hosts = BTreeMap::from([("h".to_owned(), timed(&lines))]);
    assert_eq!(only_diagnosis(&hosts).0, "no-quorum-rotation");
}

/// The codes of the diagnoses across these hosts.
fn codes(hosts: &[LogScan]) -> Vec<String> {
    let hosts = hosts
        .iter()
        .enumerate()
        .map(|(at, scan)| (format!("h{at}"), scan.clone()))
        .collect();
    let found = diagnose_cluster(&hosts);
    assert!(
        found.iter().all(|one| !one.evidence.is_empty()),
        "{found:#?}"
    );
    found.into_iter().map(|one| one.code).collect()
}

const VOTING: &str = "Replica is in VOTING status";
const EMPTY: &str = "Replica is in EMPTY status";

/// A log still shows a replica's status if the lines from its start are gone.
#[test]
fn replica_status_is_inferred_from_any_line_that_shows_it() {
    let asked = |status: &str| {
        log(&[&format!(
            "Replica in {status} status received a broadcasted recover request"
        )])
    };
    let ignores =
        log(&["Replica ignoring write request from r@10.0.0.1:1 as it is in EMPTY status"]);
    let promises = log(&["Persisted promised to 7"]);
    assert_eq!(
        codes(&[asked("VOTING"), promises.clone(), ignores.clone()]),
        ["one-behind"]
    );
    assert_eq!(codes(&[promises.clone(), promises.clone()]), ["all-voting"]);
    assert_eq!(codes(&[promises, asked("EMPTY"), ignores]), ["survivor"]);
    // The log of the voting replica is not among the scanned logs.
    let answer =
        |status: &str| format!("Received a recover response from a replica in {status} status");
    let block = "Replicated log has not been initialized. Did you";
    let asks = log(&[block, EMPTY, &answer("EMPTY"), &answer("VOTING")]);
    assert_eq!(codes(&[asks.clone(), asks]), ["survivor"]);
    let asks = log(&[EMPTY, &answer("EMPTY"), block]);
    assert_eq!(codes(&[asks.clone(), asks]), ["all-uninitialized"]);
}

#[test]
fn damaged_replicas_do_not_count_as_voting_until_repaired() {
    let broken: &[&str] = &["E EXIT with status 1: Failed to recover the log: Corruption"];
    let (voting, empty, damaged) = (log(&[VOTING]), log(&[EMPTY]), log(broken));
    assert_eq!(
        codes(&[voting.clone(), voting.clone(), damaged.clone()]),
        ["one-damaged"]
    );
    assert_eq!(
        codes(&[voting.clone(), empty, damaged.clone()]),
        ["survivor", "one-damaged"]
    );
    assert_eq!(
        codes(&[voting.clone(), damaged.clone(), damaged]),
        ["survivor", "some-damaged"]
    );
    // The replica was wiped and initialized since, and votes again.
    let positions = "Replica recovered with log positions 0 -> 0 with 1 holes and 0 unlearned";
    let block = "Replicated log has not been initialized. Did you";
    let mended = log(&[broken, &[positions, block, VOTING]].concat());
    assert!(
        mended.diagnoses().iter().all(|found| !found.bad),
        "{:#?}",
        mended.diagnoses()
    );
    assert_eq!(codes(&[voting, mended]), ["all-voting"]);
}

/// Each replica logs its positions only at its start, and advances from there.
#[test]
fn positions_are_compared_with_regard_to_their_time() {
    let at = |second: usize, end: u64| {
        timed(&[(
            second,
            &format!(
                "Replica recovered with log positions 1 -> {end} with 0 holes and 0 unlearned"
            ),
        )])
    };
    assert_eq!(codes(&[at(0, 20), at(60, 9000)]), ["positions-differ"]);
    assert_eq!(codes(&[at(0, 20), at(7200, 9000)]), [""; 0]);
    assert_eq!(codes(&[at(0, 9000), at(7200, 20)]), ["positions-differ"]);
    let positions = "Replica recovered with log positions 0 -> 0 with 1 holes and 0 unlearned";
    let joined = log(&[positions, "Successfully joined the Paxos group"]);
    assert_eq!(codes(&[at(0, 9000), joined]), [""; 0]);
}

#[test]
fn non_voting_replicas_count_as_unusual_messages() {
    // A single line with that status is enough.
    assert_eq!(
        scan("mesos/run1-F.node2.log").diagnoses()[0].code,
        "replica-not-voting"
    );
    let says = |scans: &[LogScan]| {
        unusual_messages(
            &scans
                .iter()
                .map(HostLogSummary::from_scan)
                .collect::<Vec<_>>(),
        )
    };
    assert_eq!(
        says(&[log(&[VOTING]), log(&[EMPTY]), log(&[EMPTY])]).unusual,
        TriageAnswer::Yes
    );
    assert_eq!(
        says(&[log(&[EMPTY, VOTING]), log(&[VOTING])]).unusual,
        TriageAnswer::No
    );
    let refused = "Could not start the writer, but can be retried";
    assert_eq!(says(&[log(&[VOTING, refused])]).unusual, TriageAnswer::No);
    assert_eq!(
        says(&[log(&[VOTING, refused, refused, refused])]).unusual,
        TriageAnswer::Yes
    );
}

/// The cause of an exception may be on its first line, wrapped in other exceptions, or in its stack trace.
#[test]
fn exceptions_are_classified_by_their_cause() {
    let first = "Caught unchecked exception: a.StorageException: b.LogStorage$RecoveryFailedException: boom";
    let trace: &[&str] = &[
        "Caught unchecked exception: a.StorageException: failed",
        "= Caused by: b.LogStorage$RecoveryFailedException: boom",
    ];
    let timeout: &[&str] = &[
        first,
        "= Caused by: c.Log$TimeoutException: Timeout reading from log.",
    ];
    for (says, end) in [
        (&[first][..], LeaderEnd::ContentCorrupt),
        (trace, LeaderEnd::ContentCorrupt),
        (timeout, LeaderEnd::LogFailed),
    ] {
        let scan = log(&[&[ELECTED], says, &[DEAD]].concat());
        assert_eq!(scan.elections[0].end, Some(end), "{says:?}");
    }
    // Running out of memory is not caused by the log's content.
    let memory = [
        (2, "Applying snapshot taken on x"),
        (3, "= java.lang.OutOfMemoryError: Java heap space"),
        (4, DEAD),
    ];
    assert_eq!(
        diagnose_cluster(&rotating_leaders(40, 9, &memory))[0].code,
        "flapping"
    );
}

#[test]
fn nul_bytes_are_counted_whether_read_or_skipped() {
    let line = "I1122 15:35:00.000 [main, L] Elected as leading scheduler!\n";
    let mut read = Scanner::new(clock());
    let mut skipped = Scanner::new(clock());
    for scanner in [&mut read, &mut skipped] {
        scanner.begin_file("s.log", None);
        scanner.feed(line.as_bytes());
        scanner.feed(b"\0\0\0torn");
    }
    vec![0; 5000].chunks(999).for_each(|zeros| read.feed(zeros));
    skipped.feed(&[0; 10]);
    skipped.skip_zeros(4990);
    for mut scanner in [read, skipped] {
        scanner.feed(line.as_bytes());
        let scan = scanner.finish();
        let most = scan.zeros_most.unwrap();
        assert_eq!(
            (scan.zeros, most.offset, most.bytes, most.file.as_str()),
            (5003, line.len() as u64 + 7, 5000, "s.log")
        );
        assert_eq!(scan.counts["elected"].count, 2);
    }
}

/// The JVM may have its own time zone. Here it is two hours ahead of the replicated log's lines.
#[test]
fn one_process_with_two_time_zones_is_not_a_mixed_log() {
    let line = |at: usize| match at % 2 {
        0 => format!("= I1122 17:00:{at:02}.000 [main, L] Said so"),
        _ => format!("= I1122 15:00:{at:02}.000000 17 replica.cpp:1] Replica is in VOTING status"),
    };
    let lines: Vec<String> = (0..20).map(line).collect();
    let scan = log(&lines.iter().map(String::as_str).collect::<Vec<_>>());
    assert_eq!(
        (scan.mixed, scan.last_status.as_deref()),
        (None, Some("VOTING"))
    );
}

#[test]
fn an_archive_counts_as_unread_after_a_file_outside_the_period() {
    let mut scanner = Scanner::new(clock());
    scanner.set_period(Some(i64::MAX), None);
    scanner.feed_line("I1122 15:35:34.175 [main, L] Elected as leading scheduler!");
    scanner.begin_file("s.log.zip", None);
    scanner.feed(b"PK\x03\x04 and the rest");
    assert_eq!(scanner.finish().unread, 1);
}
