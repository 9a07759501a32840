//! Errors in an inventory are found before a session starts. Errors that show up later can be fixed
//! during the session.

use std::fs;

use super::rig::Rig;
use crate::{
    screen::{Terminal, program},
    session::sim::INVENTORY,
};
use actions::find_invalid_values;
use runbook::{Mode, inventory::load_inventory, load_runbook, shipped::RUNBOOKS};
use session::Event;

#[test]
fn invalid_values_are_found_before_a_session_starts() {
    let runbook = load_runbook("shipped", RUNBOOKS[0].yaml().as_bytes()).unwrap();
    let zone = "    vars:\n      http_at";
    let s2 = "{ name: s2, reach: local";
    // The original text, its replacement, the path of the error, and its message.
    for (from, to, path, says) in [
        (
            "quorum: 2",
            "quorum: two",
            "cluster.vars.quorum",
            "`two` is not a number",
        ),
        (
            "\"127.0.0.1:2181\"",
            "zk://10.0.0.1:2181",
            "cluster.vars.zookeeper",
            "begins with zk://: write host:port",
        ),
        (
            "\"0.22.0\"",
            "twenty-two",
            "cluster.vars.version",
            "enter it like 0.22.0",
        ),
        (
            "\"0.22.0\"",
            "v0.22.0",
            "cluster.vars.version",
            "enter 0.22.0",
        ),
        ("\"0.22.0\"", "0.22.0-1", "", ""),
        (
            "\"0.22.0\"",
            "0.22.O",
            "cluster.vars.version",
            "enter it like 0.22.0",
        ),
        (
            "\"0.22.0\"",
            "0.70.0",
            "cluster.vars.version",
            "enter it like 0.22.0",
        ),
        (
            "quorum: 2",
            "quorum: 5",
            "cluster.vars.quorum",
            "is not possible with 3 schedulers",
        ),
        (
            "quorum: 2",
            "quorum: 1",
            "cluster.vars.quorum",
            "enter 2, as in -native_log_quorum_size",
        ),
        (
            "log_dir: /var/lib/aurora/scheduler/db",
            "log_dir: \"\u{201c}/var/lib/x/db\u{201d}\"",
            "groups.schedulers.vars.log_dir",
            "quotation marks",
        ),
        (
            "log_dir: /var/lib/aurora/scheduler/db",
            "log_dir: /var/lib/*/db",
            "groups.schedulers.vars.log_dir",
            "a pattern",
        ),
        ("\"127.0.0.1:2181\"", "none", "", ""),
        (
            "status: [status]",
            "status: [\"true\"]",
            "services.scheduler.status",
            "exits with 0 whether scheduler runs or not",
        ),
        (
            zone,
            "    vars:\n      timezone: UTC+1\n      http_at",
            "groups.schedulers.vars.timezone",
            "+1 if the zone is ahead",
        ),
        (
            "log_dir: /var/lib",
            "log_dir: var/lib",
            "groups.schedulers.vars.log_dir",
            "enter the complete path",
        ),
        (
            "log_dir: /var/lib/aurora/scheduler/db",
            "log_dir: /",
            "groups.schedulers.vars.log_dir",
            "contains only the log",
        ),
        (
            "log_dir: /var/lib/aurora/scheduler/db",
            "log_dir: \"/var/lib/x/db\\u00a0\"",
            "groups.schedulers.vars.log_dir",
            "invisible",
        ),
        (
            "log_dir: /var/lib/aurora/scheduler/db",
            "log_dir: /var/lib/aurora/scheduler",
            "groups.schedulers.vars.backup_dir",
            "renamed before",
        ),
        (
            "http://127.0.0.1:5050",
            "http://127.0.0.1:5050/state",
            "cluster.vars.master_url",
            "remove /state",
        ),
        (
            s2,
            "{ name: s2, reach: local, vars: { http_at: s2 }",
            "groups.schedulers.hosts[1].vars.http_at",
            "with a port",
        ),
        (
            "{ name: s1, reach: local }\n      - { name: s2, reach: local }",
            "{ name: s1, reach: local, vars: { http_at: \"a:1\" } }\n      - { name: s2, reach: local, vars: { http_at: \"a:1\" } }",
            "groups.schedulers.hosts[1].vars.http_at",
            "also the address of s1",
        ),
        (
            "zk://localhost:1111/mesos/master",
            "zk://127.0.0.1:2181/mesos",
            "cluster.vars.prepared_master_address",
            "is the real Mesos master",
        ),
        (
            "http://127.0.0.1:5050",
            "127.0.0.1:5050",
            "cluster.vars.master_url",
            "http://s1:8081",
        ),
        (
            "zk://127.0.0.1:2181/mesos\n",
            "zk://127.0.0.1:2181\n",
            "cluster.vars.mesos_master_address",
            "",
        ),
        (
            "  vars:\n    quorum",
            "  api: { user: me, password: { file: ~/no-such-file } }\n  vars:\n    quorum",
            "cluster.api.password",
            "no-such-file",
        ),
    ] {
        assert!(INVENTORY.contains(from), "{from}");
        let inventory = load_inventory("west", INVENTORY.replacen(from, to, 1).as_bytes()).unwrap();
        let found = find_invalid_values(&runbook, &inventory, Mode::Recovery);
        let paths: Vec<String> = found.iter().map(|one| one.path.to_string()).collect();
        let wanted: Vec<&str> = Some(path)
            .filter(|path| !path.is_empty())
            .into_iter()
            .collect();
        assert_eq!(paths, wanted, "{to}: {found:?}");
        assert!(
            found.iter().all(|one| one.why.contains(says)),
            "{to}: {found:?}"
        );
    }
}

#[test]
fn doctor_reports_invalid_inventory_values() {
    let rig = Rig::bare();
    let wrong = INVENTORY.replacen("quorum: 2", "quorum: two", 1).replacen(
        "  vars:\n",
        "  api: { user: me, password: { file: ~/no-such-file } }\n  vars:\n",
        1,
    );
    let line = 1 + wrong
        .lines()
        .position(|line| line.contains("quorum: two"))
        .unwrap();
    let file = rig.file("wrong.yaml", &wrong);
    let checked = rig.run(&["doctor", &file, "--json"]).expect(22);
    let found: serde_json::Value = serde_json::from_str(&checked.out).unwrap();
    let rows: Vec<&serde_json::Value> = found["rows"].as_array().unwrap().iter().take(2).collect();
    let says = |at: usize, key: &str| rows[at][key].as_str().unwrap();
    assert!(
        says(0, "seen").starts_with("cluster.api.password: "),
        "{rows:#?}"
    );
    assert!(
        says(1, "seen").starts_with("cluster.vars.quorum: `two` is not a number"),
        "{rows:#?}"
    );
    assert!(
        says(1, "mend").contains(&format!(
            "wrong.yaml, line {line}; no session starts before"
        )),
        "{rows:#?}"
    );
}

const RUNBOOK: &str = "\
format: 1
id: small
title: Small
summary: One look, one change.
needs: { groups: { all: { vars: [seen, made] } } }
phases:
  - id: only
    title: Only
    steps:
      - id: make
        title: Make
        why: It is made.
        expect: It is there.
        by_hand: touch it
        on: all
        danger: changes
        confirm: key
        idempotent: true
        undo: { none: nothing to take back }
        inputs:
          - { id: make, title: Make it?, type: choice, choices: [make it, leave it] }
        do:
          - command: { argv: [touch, \"{{ host.made }}\"] }
      - id: see
        title: See
        why: It is looked at.
        expect: It is there.
        by_hand: ls
        on: all
        danger: reads
        confirm: none
        gates:
          - files: { exists: { path: \"{{ host.seen }}\" } }
            every: 200ms
            within: 500ms
";

const ANSWERS: &str = "\
format: 1
runbook: small
mode: recovery
plan: practice
run: { all: true }
inputs: { make: Make It }
wait: 1s
";

const ONE: &str = "{ name: s1, reach: local }";

fn inventory(rig: &Rig, name: &str, hosts: &str, seen: &str, made: &str) -> String {
    let text = format!(
        "format: 1\ncluster: {{ name: west, practice: true }}\ngroups:\n  all:\n    vars: {{ log_dir: none, seen: {seen}, made: {} }}\n    \
         hosts: [{hosts}]\n",
        rig.path(made).display()
    );
    rig.file(name, &text)
}

#[test]
fn wizard_continues_with_a_fixed_inventory() {
    let rig = Rig::bare();
    let (runbook, answers) = (
        rig.file("small.yaml", RUNBOOK),
        rig.file("answers.yaml", ANSWERS),
    );
    let wrong = inventory(&rig, "west.yaml", ONE, "/no/such/file", "made");
    rig.run(&["run", &runbook, "--cluster", &wrong, "--answers", &answers])
        .expect(5);
    let mut terminal = Terminal::run(program(&["resume", "last"], rig.state()), (30, 120));
    terminal.wait("/no/such/file does not exist");
    terminal.press("I");
    terminal.wait("the session already uses this inventory");
    terminal.press("\u{1b}");
    inventory(&rig, "west.yaml", ONE, &rig.file("there", ""), "made");
    terminal.press("I");
    terminal.wait("seen: /no/such/file becomes");
    terminal.press("\r");
    terminal.wait("The session is over");
    terminal.press("q");
    assert_eq!(terminal.code(), 0, "{}", terminal.text());
    assert!(rig.report().contains("Switched to the inventory"));
}

#[test]
fn read_only_step_reruns_if_its_inventory_value_changes() {
    let rig = Rig::bare();
    let last = "      - id: last
        title: Last
        why: It is looked at.
        expect: It is there.
        by_hand: ls
        danger: reads
        confirm: none
        gates:
          - files: { exists: { path: \"{{ cluster.last }}\" } }
            every: 200ms
            within: 500ms
";
    // The first step is read-only here, and records what it found.
    let runbook = RUNBOOK
        .replace("needs: {", "needs: { cluster: [last],")
        .replace("danger: changes", "danger: reads")
        .replace("argv: [touch, ", "reads: true, argv: [cat, ");
    let runbook = rig.file("small.yaml", &(runbook + last));
    let answers = rig.file("answers.yaml", ANSWERS);
    rig.file("seen", "");
    let there = rig.file("there", "");
    let with = |made: &str, last: &str| {
        let file = inventory(&rig, "west.yaml", ONE, &there, made);
        let text = fs::read_to_string(&file).unwrap().replace(
            "practice: true",
            &format!("practice: true, vars: {{ last: {last} }}"),
        );
        fs::write(&file, text).unwrap();
        file
    };
    rig.run(&[
        "run",
        &runbook,
        "--cluster",
        &with("seen", "/no/such/file"),
        "--answers",
        &answers,
    ])
    .expect(5);
    let resume =
        |file: &str| rig.run(&["resume", "last", "--inventory", file, "--answers", &answers]);
    let looks = || {
        rig.events()
            .iter()
            .filter(|event| matches!(event, Event::StepDone { step } if step.as_str() == "make"))
            .count()
    };
    // Changing a value that no finished step has used reruns nothing.
    resume(&with("seen", "/nor/this")).expect(5);
    assert_eq!(looks(), 1);
    resume(&with("there", &there)).expect(0);
    assert_eq!(looks(), 2);
}

#[test]
fn resume_continues_with_a_fixed_inventory() {
    let rig = Rig::bare();
    let (runbook, answers) = (
        rig.file("small.yaml", RUNBOOK),
        rig.file("answers.yaml", ANSWERS),
    );
    let there = rig.file("there", "");
    let wrong = inventory(&rig, "wrong.yaml", ONE, "/no/such/file", "made");
    // An answer whose letter case differs from the stored form is given only once.
    let ran = rig
        .run(&["run", &runbook, "--cluster", &wrong, "--answers", &answers])
        .expect(5);
    assert!(ran.err.contains("/no/such/file"), "{}", ran.err);
    assert!(rig.seq() < 40, "{} records", rig.seq());
    let resume = |file: &str, code| {
        rig.run(&["resume", "last", "--inventory", file, "--answers", &answers])
            .expect(code)
    };
    let two = inventory(
        &rig,
        "two.yaml",
        "{ name: s1, reach: local }, { name: s2, reach: local }",
        &there,
        "made",
    );
    assert!(resume(&two, 3).err.contains("its groups have other hosts"));
    let moved = inventory(&rig, "moved.yaml", ONE, &there, "elsewhere");
    let refused = resume(&moved, 3);
    assert!(
        refused.err.contains("host.made changes from")
            && refused
                .err
                .contains("“Make” has used the old value for a change on s1")
    );
    let before = rig.seq();
    let mended = inventory(&rig, "mended.yaml", ONE, &there, "made");
    let ran = resume(&mended, 0);
    assert!(
        ran.err
            .contains(&format!("seen: /no/such/file becomes {there}")),
        "{}",
        ran.err
    );
    assert!(rig.seq() > before);
    rig.verify();
    let report = rig.report();
    assert!(
        report.contains("Switched to the inventory") && report.contains("mended.yaml"),
        "{report}"
    );
    assert!(fs::exists(rig.path("made")).unwrap() && !fs::exists(rig.path("elsewhere")).unwrap());
}
