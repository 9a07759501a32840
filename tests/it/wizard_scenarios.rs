//! Runs the other practice scenarios with the recommended answers, in the wizard and in plain mode, and then checks the
//! cluster.

use std::process::Command;

use crate::{
    plain::answered_with,
    screen::PROGRAM,
    wizard::{Home, begin},
};

/// Counts the commits of a backup in the schedulers' log files.
fn commits(home: &Home) -> usize {
    home.logs()
        .map(|log| {
            log.lines()
                .filter(|line| line.contains(" commitRecovery("))
                .count()
        })
        .sum()
}

/// Runs a scenario with the recommended answers, and checks the exit code and the number of committed backups.
fn walk(scenario: &str, code: i32, committed: usize) {
    let home = Home::new();
    let mut terminal = home.practise(scenario, (24, 80));
    begin(&mut terminal);
    let flags = home.flags();
    if scenario == "dead-host" {
        terminal.wait("x excludes this host");
        terminal.press("x");
        terminal.wait("Why is it dead?");
        terminal.confirm("its power is gone");
    }
    let last = terminal.follow_until(|text| text.contains("The session is over"));
    assert!(last.contains("practice is UP"), "{last}");
    terminal.press("q");
    assert_eq!(terminal.code(), code.cast_unsigned(), "{}", terminal.text());
    assert_eq!((home.flags(), commits(&home)), (flags, committed));
    assert!(
        home.firstlight(&["journal", "verify", "last"])
            .starts_with("complete")
    );

    let home = Home::new();
    let dir = home.cluster().display().to_string();
    let args = [
        "practice",
        "--plain",
        "--scenario",
        scenario,
        "--speed",
        "300",
        "--dir",
        &dir,
    ];
    let mut program = Command::new(PROGRAM);
    let (ended, said) = answered_with(
        program.args(args).env("XDG_STATE_HOME", home.state()),
        |asked| {
            asked
                .starts_with("Fix the problem, then :retry")
                .then_some(":x s3 its power is gone")
        },
    );
    assert_eq!((ended, commits(&home)), (Some(code), committed), "{said}");
    assert!(said.contains("Nothing is left to undo"), "{said}");
}

#[test]
#[ignore = "long"]
fn a_lost_quorum_is_recovered_without_a_backup() {
    // The surviving log is copied, so no backup is needed.
    walk("lost-quorum", 9, 0);
}

#[test]
#[ignore = "long"]
fn a_flapping_cluster_is_restored() {
    walk("flapping", 0, 1);
}

#[test]
#[ignore = "long"]
fn a_wiped_log_is_restored() {
    walk("wiped-log", 0, 1);
}

#[test]
#[ignore = "long"]
fn a_cluster_with_a_stale_backup_is_restored() {
    walk("stale-backup", 0, 1);
}

#[test]
#[ignore = "long"]
fn a_cluster_with_a_dead_host_is_restored() {
    walk("dead-host", 0, 1);
}

#[test]
#[ignore = "long"]
fn a_training_restores_a_healthy_cluster() {
    walk("healthy", 0, 1);
}
