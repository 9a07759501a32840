//! No shipped runbook changes, or claims to have restored, data that its inventory does not name.

use super::{
    Drill, KEYS,
    clusters::{REPLACE, RESTORE},
    installed,
};
use crate::e2e::{
    cluster_checks::{Before, leader},
    rig::{RECOVERY_TIMEOUT, Rig, answers},
};
use crate::screen::{Terminal, program};
use practice::Scenario;

#[test]
#[ignore = "long"]
fn each_shipped_runbook_leaves_healthy_data_in_another_directory_alone() {
    if !installed() {
        return;
    }
    for runbook in runbook::shipped::RUNBOOKS.iter() {
        let (code, said) = match runbook.name {
            "aurora-restore-from-backup" => run_aurora(),
            "etcd-restore" => run_etcd(runbook.name, RESTORE),
            "etcd-replace-member" => run_etcd(runbook.name, REPLACE),
            other => panic!("add {other} to this test"),
        };
        assert!(
            code != Some(0) && !said.contains("restored from") && !said.contains("== Stop"),
            "{said}"
        );
        assert!(
            said.contains("/wrong") && said.contains("correct "),
            "{said}"
        );
    }
}

fn run_aurora() -> (Option<i32>, String) {
    let rig = Rig::up(Scenario::Healthy, 1);
    leader(&rig);
    let before = Before::of(&rig);
    let home = rig.cluster().layout().home("s1");
    let process = std::fs::read(home.pid_file()).unwrap();
    // The flags file agrees with the inventory, as if Firstlight had misread it.
    for file in [rig.inventory().into(), home.flags_file()] {
        let text = std::fs::read_to_string(&file).unwrap();
        std::fs::write(file, text.replace("scheduler/db", "scheduler/wrong")).unwrap();
    }
    let ran = rig
        .start_recovery(&answers(Scenario::WipedLog))
        .wait(RECOVERY_TIMEOUT);
    assert_eq!(std::fs::read(home.pid_file()).unwrap(), process);
    assert!(before.lost(&rig).is_empty() && home.log_dir().join("CURRENT").exists());
    (ran.code, ran.out + &ran.err)
}

fn run_etcd(runbook: &str, answers: &str) -> (Option<i32>, String) {
    let drill = Drill::up("healthy");
    let members = drill.ctl("m1", &["member", "list"]);
    drill.shell("sed -i '/data_dir/s,/data,/wrong,' practice.yaml");
    let ran = drill.run_runbook(runbook, answers);
    assert_eq!(
        (drill.keys("m1"), drill.ctl("m1", &["member", "list"])),
        (KEYS, members)
    );
    ran
}

#[test]
#[ignore = "long"]
fn the_last_start_of_a_stopped_member_is_evidence_and_data_nearby_is_a_hint() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.shell("./member stop m1; sed -i '/data_dir/s,m1/data,m1/wrong,' practice.yaml; mv m1/log m1/aside");
    let (_, said) = drill.run_runbook(
        "etcd-restore",
        &(RESTORE.replace("course: restore", "course: leave it") + "wait: 1s\n"),
    );
    let journal = drill.firstlight(&["journal", "show", "last", "--json"]);
    assert!(
        said.contains("stopped by you")
            && journal.contains("there is some in")
            && journal.contains("m1/data."),
        "{said}"
    );
    drill.shell("mv m1/aside m1/log");
    let (code, said) = drill.run_runbook("etcd-restore", RESTORE);
    assert!(
        code != Some(0) && said.contains("last start used"),
        "{said}"
    );
}

#[test]
#[ignore = "long"]
fn old_data_at_the_right_path_does_not_pass_for_the_restored_data() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.edit(
        "member",
        "    setsid etcd",
        r#"    rm -r "$dir/data"; cp -a "$dir"/data.aside-*/ "$dir/data"; setsid etcd"#,
    );
    let (code, said) = drill.run_runbook("etcd-restore", &format!("{RESTORE}wait: 15s\n"));
    assert!(
        code != Some(0) && said.contains("it has OTHER DATA") && !said.contains("restored from"),
        "{said}"
    );
}

#[test]
#[ignore = "long"]
fn the_wizard_goes_on_with_the_corrected_directories() {
    if !installed() {
        return;
    }
    let drill = Drill::up("healthy");
    drill.shell("sed -i.right '/data_dir/s,/data,/wrong,' practice.yaml");
    let start = program(
        &["start", "etcd-restore", "--cluster", &drill.inventory()],
        &drill.state(),
    );
    let mut terminal = Terminal::run(start, (24, 80));
    terminal.wait("Enter accepts 3 consequences");
    terminal.press("\r");
    terminal.wait("each of m1, m2, m3");
    terminal.wait("3 of 3 members serve");
    drill.shell("mv practice.yaml.right practice.yaml");
    terminal.press("I");
    terminal.wait("use the new inventory");
    terminal.press("\r");
    terminal.wait("Every member is up");
}
