//! Logs that show problems outside the replicated log: custom patterns next to the built-in ones, errors while opening the
//! log, and loopback addresses.

use std::collections::BTreeMap;

use logs::{
    logscan::{
        HostLogSummary, LogClock, LogScan, PatternTable, Scanner, diagnose_cluster,
        unusual_messages,
    },
    replog::verdict::TriageAnswer,
};
use testing::scheduler_logs::LOGS;

fn read(text: &str, table: std::sync::Arc<PatternTable>) -> LogScan {
    // 2026-11-22 23:00 UTC.
    let mut scanner = Scanner::with_patterns(LogClock::fixed(1_795_388_400_000, 0), table);
    scanner.begin_file("s.log", None);
    scanner.feed(text.as_bytes());
    scanner.finish()
}

fn scan(text: &str) -> LogScan {
    read(text, PatternTable::built_in())
}

fn scan_hosts(logs: &[String]) -> BTreeMap<String, LogScan> {
    logs.iter()
        .enumerate()
        .map(|(at, text)| (format!("s{at}"), scan(text)))
        .collect()
}

/// The codes of the bad diagnoses, per host and across hosts.
fn bad_codes(hosts: &BTreeMap<String, LogScan>) -> Vec<String> {
    let all = hosts
        .values()
        .flat_map(LogScan::diagnoses)
        .chain(diagnose_cluster(hosts));
    all.filter(|found| found.bad)
        .map(|found| found.code)
        .collect()
}

#[test]
fn custom_patterns_do_not_change_built_in_results() {
    let own = "note\town\tnormal\t-\t{}e{}\ta note\ngood\town\tgood\t-\t{}a{}\tfine\nall\town\tnormal\t-\tSchedulerLifecycle {}\tours\n";
    let table = PatternTable::with_user_patterns(own).unwrap();
    for (name, text) in LOGS.iter() {
        let (without, with) = (scan(text), read(text, table.clone()));
        assert!(with.counts.contains_key("note"), "{name}");
        let built_in = |scan: &LogScan| -> Vec<_> {
            scan.counts
                .clone()
                .into_iter()
                .filter(|(_, kind)| !kind.own)
                .collect()
        };
        assert_eq!(built_in(&with), built_in(&without), "{name}");
        let across =
            |scan: &LogScan| diagnose_cluster(&BTreeMap::from([("s".to_owned(), scan.clone())]));
        assert_eq!(
            (with.diagnoses(), across(&with)),
            (without.diagnoses(), across(&without)),
            "{name}"
        );
        assert_eq!(
            (with.elections, with.died, with.matched),
            (without.elections, without.died, without.matched),
            "{name}"
        );
    }
}

#[test]
fn io_errors_while_opening_the_log_are_not_reported_as_damage() {
    let at = "/var/lib/aurora/db";
    for (error, code, todo) in [
        (
            format!("{at}/LOCK: Permission denied"),
            "log-owner",
            "`chown -R USER /var/lib/aurora/db`",
        ),
        (
            format!("{at}/MANIFEST-000004: Permission denied"),
            "log-owner",
            "`chown -R USER /var/lib/aurora/db`",
        ),
        (
            format!("lock {at}/LOCK: Resource temporarily unavailable"),
            "log-in-use",
            "fuser /var/lib/aurora/db/LOCK",
        ),
        (
            format!("lock {at}/LOCK: already held by process"),
            "log-in-use",
            "stop it",
        ),
        (
            format!("{at}/LOCK: Read-only file system"),
            "log-read-only",
            "dmesg",
        ),
        (
            format!("{at}/000007.ldb: No space left on device"),
            "log-disk-full",
            "space",
        ),
        (
            format!("{at}/CURRENT: Too many open files"),
            "log-files-open",
            "LimitNOFILE",
        ),
        (
            format!("{at}/LOCK: Stale file handle"),
            "log-mount",
            "mount",
        ),
        (
            format!("{at}/LOCK: No such file or directory"),
            "log-path-missing",
            "-native_log_file_path",
        ),
    ] {
        // The message formats of Mesos: since 1.4, since 0.27, and before.
        for line in [
            format!(
                "E1122 15:00:00.000000 17 replica.cpp:774] EXIT with status 1: Failed to recover the log: IO error: {error}\n"
            ),
            format!("Failed to recover the log: IO error: {error}\n"),
            format!(
                "F1122 15:00:00.000000 17 replica.cpp:7] CHECK_SOME(state): IO error: {error} Failed to recover the log\n"
            ),
        ] {
            let hosts = scan_hosts(&[line.clone(), LOGS["mesos/run1-A-E.node2.log"].clone()]);
            let found = hosts["s0"].diagnoses();
            let told = found
                .iter()
                .find(|found| found.code == code)
                .unwrap_or_else(|| panic!("{line}: {found:?}"));
            assert!(
                told.bad && told.message.contains(todo),
                "{line}: {}",
                told.message
            );
            assert!(
                !bad_codes(&hosts)
                    .iter()
                    .any(|code| code.contains("damaged") || code == "survivor"),
                "{line}"
            );
            // The summary that a restore uses for its diagnosis.
            let said = unusual_messages(&[HostLogSummary::from_scan(&hosts["s0"])]);
            assert!(
                said.unusual == TriageAnswer::No && said.description.contains(code),
                "{said:?}"
            );
            let opened = "I1122 15:01:00.000000 17 replica.cpp:1] Replica recovered with log positions 0 -> 9 with 0 holes and 0 unlearned\n";
            assert!(
                !scan(&(line + opened))
                    .diagnoses()
                    .iter()
                    .any(|found| found.code == code && found.bad),
                "{error}"
            );
        }
    }
    let damaged = scan("Failed to recover the log: Corruption: checksum mismatch\n").diagnoses();
    assert!(
        damaged
            .iter()
            .any(|found| found.code == "directory-damaged" && found.bad)
    );
}

/// The log of a scheduler that sends a promise request every 10 seconds, starting at second `from`.
fn promise_requests(address: &str, from: u32, rounds: u32) -> String {
    let line = |at: u32| {
        let (minute, second) = ((from + at * 10) / 60, (from + at * 10) % 60);
        let request =
            format!("implicit promise request from __req_res__({at})@{address} with proposal {at}");
        format!(
            "I1122 15:{minute:02}:{second:02}.000000 17 replica.cpp:493] Replica received {request}\n"
        )
    };
    (1..=rounds).map(line).collect()
}

#[test]
fn schedulers_isolated_by_a_loopback_address_are_reported() {
    let loopback = |logs: &[String]| bad_codes(&scan_hosts(logs)).contains(&"loopback".to_owned());
    // Three machines, with the same address in each log.
    assert!(loopback(&[0, 1, 2].map(|from| promise_requests(
        "127.0.1.1:8083",
        from,
        9
    ))));
    // Each scheduler has its own port. Then a single scheduler.
    assert!(loopback(&[1, 2, 3].map(|port| promise_requests(
        &format!("127.0.0.1:4000{port}"),
        port,
        9
    ))));
    assert!(loopback(&[promise_requests("127.0.0.1:8083", 0, 9)]));
    // One of three uses a loopback address, so the others do not receive its requests.
    let others = promise_requests("10.0.0.2:8083", 3, 9);
    assert!(loopback(&[
        promise_requests("127.0.1.1:8083", 0, 9) + &others,
        others.clone(),
        others.clone()
    ]));
    let members = |of: &str| {
        format!("I1122 15:00:00.000000 17 network.hpp:485] ZooKeeper group PIDs: {{ {of} }}\n")
    };
    assert!(loopback(&[members(
        "log-replica(1)@127.0.1.1:8083, log-replica(1)@10.0.0.2:8083"
    )]));
    assert!(loopback(&[
        members("log-replica(1)@127.0.1.1:8083"),
        members("log-replica(1)@127.0.1.1:8083")
    ]));
    // On one machine, the schedulers reach each other even if no quorum votes. Routable addresses are fine too.
    let heard = promise_requests("127.0.0.1:8081", 0, 9);
    let ignored = heard
        .replace("received implicit", "ignoring")
        .replace(" with", " as it is in EMPTY status\n");
    assert!(!loopback(&[heard.clone(), heard, ignored]));
    assert!(!loopback(&[0, 1, 2].map(|from| promise_requests(
        "10.0.0.2:8083",
        from,
        9
    ))));
    // A cluster of one wins its election.
    let won = "I1122 15:09:00.000000 17 replica.cpp:541] Replica received write request for position 4 from __req_res__(9)@127.0.0.1:8083\n";
    assert!(!loopback(&[promise_requests("127.0.0.1:8083", 0, 9) + won]));
}

#[test]
fn loopback_is_not_reported_for_recorded_single_machine_clusters() {
    let found = |names: &[&String]| {
        let logs: Vec<String> = names.iter().map(|name| LOGS[*name].clone()).collect();
        diagnose_cluster(&scan_hosts(&logs))
            .into_iter()
            .any(|found| found.code == "loopback")
    };
    let mut runs: BTreeMap<&str, Vec<&String>> = BTreeMap::new();
    for name in LOGS.keys().filter(|name| name.starts_with("mesos/")) {
        runs.entry(name.split(".node").next().unwrap_or(name))
            .or_default()
            .push(name);
    }
    for (run, names) in runs {
        assert!(!found(&names), "{run}");
    }
}
