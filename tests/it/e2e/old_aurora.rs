//! Whole recoveries of a practice cluster that plays Aurora 0.8.

use std::{fs, process::Command};

use super::{
    cluster_checks::{Before, leader},
    rig::{RECOVERY_TIMEOUT, Ran, Rig, add_flags, answers_text, get, wait_for},
};
use practice::Scenario;
use testing::needs;

fn recover(rig: &Rig, scenario: Scenario, from: &str, to: &str) -> Ran {
    let answers = rig.file("answers.yaml", &answers_text(scenario).replace(from, to));
    rig.start_recovery(&answers)
        .wait(RECOVERY_TIMEOUT)
        .expect(0)
}

#[test]
#[ignore = "long"]
fn the_official_route_recovers_the_old_release() {
    let rig = Rig::old(Scenario::CorruptLog, true);
    let before = Before::of(&rig);
    recover(&rig, Scenario::CorruptLog, "", "");
    let leader = leader(&rig);
    wait_for("the GC executor has run", RECOVERY_TIMEOUT, || {
        let (_, vars) = get(&leader, "/vars")?;
        String::from_utf8_lossy(&vars)
            .contains("scheduler_gc_tasks_created")
            .then_some(())
    });
    before.assert_has_the_backup(&rig);
    let report = rig.report();
    assert!(
        report.contains("so far") && report.contains("firstlight doctor practice"),
        "{report}"
    );
    rig.run(&["doctor", &rig.inventory()]).expect(0);
}

#[test]
#[ignore = "long"]
fn after_the_direct_route_doctor_names_what_the_gc_executor_has_yet_to_kill() {
    let rig = Rig::old(Scenario::WipedLog, false);
    add_flags(rig.cluster(), "-executor_gc_interval=100days");
    let before = Before::of(&rig);
    let ran = recover(
        &rig,
        Scenario::WipedLog,
        "inputs:\n",
        "inputs:\n  route: direct\n",
    );
    assert!(
        !ran.err.contains("never run with this release"),
        "{}",
        ran.err
    );
    let checked = rig
        .run(&["doctor", &rig.inventory(), "--json"])
        .expect(0)
        .out;
    let unknown = before.newer_than_backup().len();
    assert!(
        checked.contains(&format!(
            "note: the leader does not know {unknown} running tasks"
        )),
        "{checked}"
    );
}

#[test]
#[ignore = "long"]
fn a_training_on_the_old_release_loses_nothing() {
    let rig = Rig::old(Scenario::Healthy, false);
    leader(&rig);
    let before = Before::of(&rig);
    rig.run(&["doctor", &rig.inventory()]).expect(0);
    let answers = answers_text(Scenario::Healthy)
        .replace("keep_log: \"yes\"", "keep_log: \"no\"")
        .replace("course: backup", "course: restore");
    rig.start_recovery(&rig.file("new.yaml", &answers))
        .wait(RECOVERY_TIMEOUT)
        .expect(0);
    before.assert_nothing_lost(&rig);
}

/// A command line of exactly 4,096 bytes looks like a cut one. Other tests must not see that process.
#[test]
#[ignore = "long"]
fn a_scheduler_with_a_cut_command_line_is_found_by_its_lock() {
    const SCRIPT: &str = r#"set -e
"$1" practice up --aurora 0.8 --scenario wiped-log --schedulers 1 --speed 300 --no-zookeeper --dir cluster > up.log 2>&1 &
for _ in $(seq 600); do "$1" practice service status s1 --dir cluster > /dev/null 2>&1 && break; sleep 0.1; done
cat > java <<'END'
#!/bin/bash
exec -a "$(printf "%$((4095 - $(printf '%s\0' "${@:2}" | wc -c)))s" java)" "$@"
END
chmod +x java
sed -i "s,^exec ,exec $PWD/java ," cluster/s1/usr/lib/aurora/bin/aurora-scheduler
sed -i 's,^\( *\)pid_file: .*,\1matches: beyond-the-cut,' cluster/inventory.yaml
"$1" practice service stop s1 --dir cluster || true
"$1" practice service start s1 --dir cluster
"$1" run aurora-restore-from-backup --cluster cluster/inventory.yaml --answers answers.yaml
wc -c < "/proc/$(cat cluster/s1/run/aurora-scheduler.pid)/cmdline"
"#;
    if !needs::mounts() {
        return;
    }
    let rig = Rig::bare();
    fs::write(rig.path("answers.yaml"), answers_text(Scenario::WipedLog)).unwrap();
    rig.file("trial.sh", SCRIPT);
    let ran = Command::new("unshare")
        .args([
            "--pid",
            "--fork",
            "--kill-child",
            "--mount-proc",
            "bash",
            "trial.sh",
            crate::binary(),
        ])
        .current_dir(rig.path(""))
        .env("XDG_STATE_HOME", rig.state())
        .output()
        .unwrap();
    let said = String::from_utf8_lossy(&ran.stdout) + String::from_utf8_lossy(&ran.stderr);
    assert!(
        ran.status.success() && ran.stdout.ends_with(b"\n4096\n"),
        "{said}"
    );
}
