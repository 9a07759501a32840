//! Replicas of a real Aurora 0.23. `new` begins at position 1,000,001. `old` has missed that restore, and has two of the
//! later writes, which were copied in.

use crate::e2e::rig::Rig;
use hosts::LocalDirectory;
use logs::replog::{
    inspect,
    verdict::{ReplicaEvidence, TriageAnswer, VerdictInput, judge},
};

fn unpacked() -> Rig {
    let rig = Rig::bare();
    let archive = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/data/replog/holes.tar.gz"
    );
    let status = std::process::Command::new("sh")
        .args(["-c", "tar xzf \"$0\" && cp -r new twin", archive])
        .current_dir(rig.path(""))
        .status();
    assert!(status.unwrap().success());
    rig
}

#[test]
fn holes_forbid_a_start_only_beside_a_healthy_quorum() {
    let rig = unpacked();
    for (second, is_bad) in [("twin", true), ("missing", false)] {
        let replicas = ["new", second, "old"].map(|name| ReplicaEvidence {
            is_running: true,
            ..ReplicaEvidence::new(
                name.to_owned(),
                Some(inspect(&LocalDirectory::new(&rig.path(name))).summary),
            )
        });
        let verdict = judge(&VerdictInput {
            replicas: replicas.to_vec(),
            quorum: 2,
            ..VerdictInput::default()
        });
        assert_eq!(verdict.replicas[2].fit == TriageAnswer::No, is_bad);
        let why = verdict.why_no_start(Some(&replicas[2]));
        assert_eq!(why.is_some_and(|why| why.contains("holes")), is_bad);
    }
}

#[test]
fn log_inspect_finds_the_holes_beside_two_equal_logs() {
    let rig = unpacked();
    let [new, twin, old] = ["new", "twin", "old"].map(|name| rig.path(name).display().to_string());
    rig.run(&["log", "inspect", &new, &twin, &old]).expect(20);
}
