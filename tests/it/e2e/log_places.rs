//! Whole recoveries of logs that are behind a link, or that only a process still has.

use std::{fs, os::unix::fs::symlink};

use super::{
    rig::{RECOVERY_TIMEOUT, Rig, answers_text},
    scenarios::outputs,
};
use practice::Scenario;

const HOSTS: [&str; 3] = ["s1", "s2", "s3"];

fn recover(rig: &Rig, answers: &str, code: i32) {
    let answers = rig.file("answers.yaml", answers);
    rig.start_recovery(&answers)
        .wait(RECOVERY_TIMEOUT)
        .expect(code);
}

#[test]
#[ignore = "long"]
fn a_linked_log_with_a_final_slash_is_replaced_on_every_route() {
    for (scenario, from, to, code) in [
        (Scenario::CorruptLog, "", "", 0),
        (
            Scenario::CorruptLog,
            "inputs:\n",
            "inputs:\n  route: direct\n",
            0,
        ),
        (Scenario::LostQuorum, "course: restore", "course: log", 9),
    ] {
        let rig = Rig::created(scenario, 3);
        let logs = HOSTS.map(|host| rig.cluster().layout().home(host).log_dir());
        let mut inventory = fs::read_to_string(rig.inventory()).unwrap();
        for (host, log) in HOSTS.iter().zip(&logs) {
            fs::create_dir_all(log).unwrap();
            fs::rename(log, rig.path(host)).unwrap();
            symlink(rig.path(host), log).unwrap();
            let named = log.to_str().unwrap();
            assert!(inventory.contains(named));
            inventory = inventory.replace(named, &format!("{named}/"));
        }
        fs::write(rig.inventory(), inventory).unwrap();
        let rig = rig.started();
        recover(&rig, &answers_text(scenario).replacen(from, to, 1), code);
        for log in logs {
            assert!(log.is_symlink() && log.join("CURRENT").exists());
        }
    }
}

#[test]
#[ignore = "long"]
fn a_deleted_log_adds_its_changes_and_ends_a_run_that_names_the_backup() {
    for (answer, code) in [("course: restore", 0), ("course: backup", 4)] {
        let rig = Rig::created(Scenario::CorruptLog, 3);
        let mut held = Vec::new();
        for host in HOSTS {
            let log = rig.cluster().layout().home(host).log_dir();
            for file in fs::read_dir(log).into_iter().flatten() {
                let path = file.unwrap().path();
                held.push(fs::File::open(&path).unwrap());
                fs::remove_file(path).unwrap();
            }
        }
        let rig = rig.started();
        let answers = answers_text(Scenario::WipedLog).replace("course: backup", answer);
        let ran = rig
            .start_recovery(&rig.file("answers.yaml", &answers))
            .wait(RECOVERY_TIMEOUT)
            .expect(code);
        assert_eq!(
            ran.err.contains("Now the best plan is"),
            code == 4,
            "{}",
            ran.err
        );
        let before = outputs(&rig, "plans");
        assert_eq!(before["best"], "backup");
        let diagnosis = outputs(&rig, "verdict")["diagnosis"].to_string();
        assert!(diagnosis.contains("still open"), "{diagnosis}");
        assert!(before["warning"].to_string().contains("Deleted log files"));
        let after = outputs(&rig, "replayed");
        let awaits = |plans: &serde_json::Value| {
            plans["first"]["costs"]
                .to_string()
                .contains("read after the stop")
        };
        assert!(awaits(&before) && !awaits(&after), "{before} {after}");
        assert_eq!(after["best"], "replay");
        assert!(rig.report().contains("Saved from deletion"));
    }
}

#[test]
#[ignore = "long"]
fn a_replaced_file_that_is_still_open_does_not_make_a_deleted_log() {
    let rig = Rig::created(Scenario::Flapping, 3);
    let replaced = rig
        .cluster()
        .layout()
        .home("s1")
        .log_dir()
        .join("000001.log");
    let _held = fs::File::create_new(&replaced).unwrap();
    fs::remove_file(replaced).unwrap();
    let rig = rig.started();
    let answers = rig.file("answers.yaml", &answers_text(Scenario::Flapping));
    rig.stop_after(rig.start_recovery(&answers), "judge");
    assert_eq!(
        outputs(&rig, "verdict")["diagnosis"],
        "The replicated log cannot be replayed"
    );
}
