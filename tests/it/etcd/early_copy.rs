//! A chosen snapshot is copied before the stop, on a real etcd.

use super::{Drill, IN_SNAPSHOT, KEYS, clusters::RESTORE, installed};
use crate::screen::{Terminal, program};

/// `lines` run before each `sha256sum` of a script on the hosts.
fn cluster_with(lines: &str) -> Drill {
    let drill = Drill::up("healthy");
    drill.shell(&format!(
        "mkdir bin; cat >bin/sha256sum <<END\n#!/bin/sh\n{lines}\nexec $(command -v sha256sum)\nEND\nchmod +x bin/sha256sum"
    ));
    drill
}

fn answers(inputs: &str) -> String {
    RESTORE.replace("restore }", &format!("restore, {inputs} }}"))
}

#[test]
#[ignore = "long"]
fn the_copies_are_made_before_the_stop_and_read_once() {
    if !installed() {
        return;
    }
    let drill = cluster_with(r"readlink /proc/\$\$/fd/0 | grep /data.restore- >>$PWD/readings");
    let said = drill.complete("etcd-restore", &answers("source: nightly.db"));
    let (before, after) = said.split_once("stop service etcd").unwrap();
    assert_eq!(before.matches("nightly.db from m3").count(), 3, "{said}");
    assert!(!after.contains("nightly.db from m3"), "{said}");
    assert_eq!(
        said.matches("has every write of its log").count(),
        2,
        "{said}"
    );
    assert!(said.contains("lost: 24 keys"), "{said}");
    drill.shell("[ $(wc -l <readings) = 3 ]");
    drill.assert_keys(IN_SNAPSHOT);
}

#[test]
#[ignore = "long"]
fn the_copies_of_another_choice_are_discarded() {
    if !installed() {
        return;
    }
    let drill = cluster_with("");
    let later = drill.cluster().join("m1/snapshots/later.db");
    drill.ctl("m1", &["snapshot", "save", later.to_str().unwrap()]);
    drill.restore_until(
        "Find the most up-to-date log",
        &answers("source: nightly.db"),
    );
    drill.shell("cmp m3/snapshots/nightly.db m1/data.restore-*");
    drill.edit("answers.yaml", "nightly.db", "later.db");
    let file = drill.cluster().join("answers.yaml");
    let (code, said) = drill.run_program(&[
        "resume",
        "last",
        "--verbose",
        "--answers",
        file.to_str().unwrap(),
    ]);
    assert_eq!(code, Some(0), "{said}");
    assert_eq!(said.matches("later.db from m1").count(), 3, "{said}");
    drill.assert_keys(KEYS);
}

#[test]
#[ignore = "long"]
fn nothing_stops_if_one_copy_fails_and_an_abort_removes_the_others() {
    if !installed() {
        return;
    }
    let drill = cluster_with(r"case \$MEMBER in m2=*) echo 'a bad disk' >&2; exit 1 ;; esac");
    let (code, said) = drill.run_runbook("etcd-restore", &answers("source: nightly.db"));
    assert!(
        code != Some(0) && said.contains("failed: a bad disk"),
        "{said}"
    );
    assert!(said.contains("no member was stopped, because"), "{said}");
    assert!(drill.all_run(), "{said}");
    drill.shell("ls m1/data.restore-*");
    let mut terminal = Terminal::run(program(&["resume", "last"], &drill.state()), (24, 80));
    terminal.wait("tries to undo");
    terminal.press("A");
    terminal.wait("Type “abort”");
    terminal.press("abort\t");
    terminal.confirm("the disk is bad");
    terminal.follow_until(|text| text.contains("The session is over"));
    assert!(drill.all_run());
    drill.shell("! ls m?/data.restore-*");
}
