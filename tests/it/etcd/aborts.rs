//! The restore is aborted after each of its changing steps.

use super::{Drill, clusters::RESTORE, installed};
use crate::e2e::aborts::{Excused, Trial, assert_every_abort_puts_the_files_back};

#[test]
#[ignore = "long"]
fn the_restore_can_be_aborted_after_each_change() {
    if !installed() {
        return;
    }
    let run = |line: &str| {
        let drill = Drill::up("lost-quorum");
        // A member that runs writes to its own files.
        assert!(drill.service("stop", "m1"));
        Trial::of(&drill.cluster(), ["m1", "m2", "m3"], &drill.state(), || {
            let (code, said) = drill.run_runbook("etcd-restore", &format!("{RESTORE}{line}"));
            eprintln!("{line}{code:?} {}", said.lines().next().unwrap_or_default());
        })
    };
    let excused = Excused {
        data: "/data",
        volatile: &["/log", "/pid", "/stopped"],
        added: &[".replaced", ".session/"],
    };
    assert_every_abort_puts_the_files_back(run, &excused);
}
