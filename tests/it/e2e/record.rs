//! The report next to a session's journal exists during the session, and after a crash.

use std::fs;

use rustix::process::Signal;

use super::rig::{Rig, SHORT, wait_for};

const RUNBOOK: &str = "\
format: 1
id: slow
title: Slow
summary: One quick change, one that takes its time.
phases:
  - id: only
    title: Only
    steps:
      - id: quick
        title: The quick one
        why: It is done.
        expect: Nothing.
        by_hand: do it
        danger: changes
        confirm: key
        undo: { none: nothing to take back }
        do:
          - command: { argv: [\"true\"] }
      - id: slow
        title: The slow one
        why: It takes its time.
        expect: Nothing.
        by_hand: wait
        danger: changes
        confirm: key
        undo: { none: nothing to take back }
        do:
          - command: { argv: [sleep, \"120\"] }
";

#[test]
fn the_report_is_there_after_a_crash() {
    let rig = Rig::bare();
    let runbook = rig.file("slow.yaml", RUNBOOK);
    let cluster = rig.file(
        "west.yaml",
        "format: 1\ncluster: { name: west, practice: true }\ngroups: {}\n",
    );
    let answers = rig.file(
        "answers.yaml",
        "format: 1\nrunbook: slow\nmode: recovery\nplan: practice\nrun: { all: true }\n",
    );
    let walk = rig.start(&[
        "run",
        &runbook,
        "--cluster",
        &cluster,
        "--answers",
        &answers,
    ]);
    let dir = wait_for("the report tells of the first step", SHORT, || {
        let dir = rig.sessions().pop()?;
        // The HTML report is written last.
        let text = fs::read_to_string(dir.join("report.md")).ok()?;
        (text.contains("**The quick one**: done") && dir.join("report.html").exists())
            .then_some(dir)
    });
    walk.signal(Signal::KILL);
    walk.wait(SHORT);
    for name in ["report.md", "report.html"] {
        let text = fs::read_to_string(dir.join(name)).unwrap();
        assert!(
            text.contains("The session is not over") && text.contains("The slow one"),
            "{name}: {text}"
        );
    }
    let printed = rig.run(&["report", "--html"]).expect(0).out;
    assert!(printed.starts_with("<!doctype html>") && printed.contains("The slow one"));
}
