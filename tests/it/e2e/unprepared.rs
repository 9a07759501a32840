//! Sites with a problem that blocks a later step, with an old release, or with containers.

use std::{fs, io::Write as _, os::unix::fs::PermissionsExt as _, process::Command};

use serde_json::{Value, json};

use super::{
    cluster_checks::Before,
    rig::{RECOVERY_TIMEOUT, RUNBOOK, Rig, answers_text},
};
use crate::{actions::services::script, driver::plain::answered_seeing};
use practice::Scenario;

pub(super) fn edit_inventory(rig: &Rig, edit: impl FnOnce(&mut Value)) {
    let mut inventory = serde_yaml::from_slice(&fs::read(rig.inventory()).unwrap()).unwrap();
    edit(&mut inventory);
    fs::write(rig.inventory(), inventory.to_string()).unwrap();
}

fn direct_answers() -> String {
    answers_text(Scenario::WipedLog).replace("inputs:\n", "inputs:\n  route: direct\n")
}

#[test]
#[ignore = "long"]
fn a_later_problem_comes_with_the_diagnosis_and_blocks_the_stop() {
    let rig = Rig::up(Scenario::WipedLog, 1);
    edit_inventory(&rig, |inventory| {
        inventory["services"]["scheduler"]["stop"] = json!(["no-such-program"]);
    });
    let mut command = Command::new(crate::binary());
    command
        .args(["start", "--plain", "--cluster", &rig.inventory()])
        .env("XDG_STATE_HOME", rig.state());
    let (_, said) = answered_seeing(&mut command, |said| {
        said.contains("Repair the host").then_some(":quit")
    });
    let (_, diagnosis) = said.split_once("The replicated log is lost").expect(&said);
    assert!(
        diagnosis.contains("To repair before the stop") && diagnosis.contains("no-such-program"),
        "{said}"
    );
    assert!(
        !said.contains("Wait longer") && !said.contains("Type: stop"),
        "{said}"
    );
}

#[test]
#[ignore = "long"]
fn an_old_release_ends_well_while_its_unknown_tasks_still_run() {
    let rig = Rig::up(Scenario::WipedLog, 3);
    edit_inventory(&rig, |inventory| {
        inventory["cluster"]["vars"]["version"] = json!("0.7.0");
    });
    let plan = rig
        .run(&["plan", "--cluster", &rig.inventory()])
        .expect(0)
        .out;
    assert!(
        plan.contains("scheduler_commit_recovery isolated")
            && !plan.contains("--bypass")
            && !plan.contains("aurora update")
    );
    for host in ["s1", "s2", "s3"] {
        let file = rig.cluster().layout().home(host).flags_file();
        fs::write(&file, fs::read_to_string(&file).unwrap() + "EXTRA_SCHEDULER_ARGS=\"$EXTRA_SCHEDULER_ARGS -reconciliation_initial_delay=300days\"\n").unwrap();
    }
    let before = Before::of(&rig);
    let answers = rig.file(
        "old.yaml",
        &(direct_answers() + "override: { inventory-fits: it stands in for 0.7, way-is-open: it stands in for 0.7 }\n"),
    );
    rig.start_recovery(&answers)
        .wait(RECOVERY_TIMEOUT)
        .expect(0);
    let (unknown, lost) = (before.newer_than_backup(), before.lost(&rig));
    assert!(unknown.iter().any(|id| !lost.contains(id)), "{lost:?}");
    let report = rig.report();
    assert!(
        report.contains("Later, run \\`firstlight doctor practice")
            && report.contains("by the GC executor"),
        "{report}"
    );
    assert!(!report.contains("`aurora update"), "{report}");
    let at_start = super::scenarios::outputs(&rig, "unknown")["costs"].to_string();
    assert!(at_start.contains("by the GC executor"), "{at_start}");
}

/// `docker` is a stand-in that controls a practice scheduler.
#[test]
#[ignore = "long"]
fn the_manual_s_inventory_restores_a_container() {
    let rig = Rig::up(Scenario::WipedLog, 1);
    let (before, home) = (Before::of(&rig), rig.cluster().layout().home("s1"));
    let manual = include_str!("../../../assets/manual/setup.md")
        .split_once("## Containers")
        .unwrap()
        .1;
    let example = manual
        .split("```")
        .find_map(|block| block.strip_prefix("yaml"))
        .unwrap();
    let (docker, pid_file) = (rig.path("docker"), home.pid_file());
    let service = format!(
        "{} practice service $verb s1 --dir {}",
        crate::binary(),
        rig.cluster().layout().dir().display()
    );
    script(
        &docker,
        &format!(
            "#!/bin/sh\nverb=$1 log={}\n[ $1 != start ] || : > $log\ncase $1 in\nstart | stop) {service} ;;\n\
         inspect) verb=status; {service} > /dev/null && echo true || echo false ;;\n\
         logs) exec tail -n +1 --pid={} -f $log ;;\nesac\n",
            home.log_file().display(),
            std::process::id()
        ),
    );
    let mut example: Value =
        serde_yaml::from_str(&example.replace("docker ", &format!("{} ", docker.display())))
            .unwrap();
    edit_inventory(&rig, |own| {
        example["cluster"] = own["cluster"].take();
        // Other tests run schedulers on this machine.
        let scheduler = example["services"]["scheduler"].as_object_mut().unwrap();
        scheduler.remove("matches");
        scheduler.insert("pid_file".to_owned(), json!(pid_file));
        let vars = &own["groups"]["schedulers"]["hosts"][0]["vars"];
        let mut vars: Value = ["http_at", "outside_at", "api_url", "log_dir", "backup_dir"]
            .into_iter()
            .map(|name| (name, vars[name].clone()))
            .collect();
        vars["log_file"] = json!(rig.file(
            "container.log",
            &fs::read_to_string(home.log_file()).unwrap()
        ));
        example["groups"]["schedulers"]["hosts"] =
            json!([{ "name": "s1", "reach": "local", "vars": vars }]);
        *own = example;
    });
    rig.start_recovery(&rig.file("direct.yaml", &direct_answers()))
        .wait(RECOVERY_TIMEOUT)
        .expect(0);
    before.assert_has_the_backup(&rig);
}

#[test]
fn the_scheduler_s_user_gets_new_directories_and_must_read_the_backup() {
    if !testing::needs::root() {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    fs::set_permissions(&dir, fs::Permissions::from_mode(0o755)).unwrap();
    let [log, backups, file] = ["state/db", "state/backups", "state/backups/one"]
        .map(|name| dir.path().join(name).display().to_string());
    let run = |mode| {
        let ran = Command::new("sh")
            .args([
                "-c",
                concat!(
                    include_str!("../../../src/aurora/kinds/schedulers/as_user.sh"),
                    include_str!("../../../src/aurora/kinds/schedulers/scheduler_dirs.sh")
                ),
                "sh",
                mode,
                "daemon",
                &log,
                &backups,
                &file,
            ])
            .output()
            .unwrap();
        assert!(ran.status.success(), "{ran:?}");
        String::from_utf8(ran.stdout).unwrap()
    };
    assert_eq!(run("look"), format!("{log}\n{backups}\n"));
    assert_eq!(run("create").lines().count(), 3);
    assert_eq!(["look", "create", "readable"].map(run), [""; 3]);
    fs::write(&file, "").unwrap();
    fs::set_permissions(&file, fs::Permissions::from_mode(0o640)).unwrap();
    std::os::unix::fs::chown(&backups, Some(0), Some(0)).unwrap();
    assert_eq!(run("readable"), format!("{file}\n"));
    fs::set_permissions(&backups, fs::Permissions::from_mode(0o700)).unwrap();
    assert_eq!(run("readable"), format!("{backups}\n{file}\n"));
}

#[test]
#[ignore = "long"]
fn a_removed_framework_comes_with_the_diagnosis_and_blocks_the_stop() {
    let rig = Rig::up(Scenario::WipedLog, 1);
    let master = format!("127.0.0.1:{}", rig.cluster().plan().master_port);
    let state: Value =
        serde_json::from_slice(&super::rig::get(&master, "/state").unwrap().1).unwrap();
    let body = format!(
        "frameworkId={}",
        state["frameworks"][0]["id"].as_str().unwrap()
    );
    let mut stream = std::net::TcpStream::connect(master).unwrap();
    write!(stream, "POST /teardown HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}", body.len()).unwrap();
    assert!(std::io::read_to_string(stream).unwrap().contains(" 200 "));
    let mut command = Command::new(crate::binary());
    command
        .args(["start", "--plain", "--cluster", &rig.inventory()])
        .env("XDG_STATE_HOME", rig.state());
    let (_, said) = answered_seeing(&mut command, |said| {
        // After one more try, the question comes again.
        (said.matches(" Abort  ").count() > 1).then_some(":quit")
    });
    let (_, rest) = said
        .split_once("To repair before the stop: no backup can be restored")
        .expect(&said);
    assert!(
        rest.contains("master accepts a backup") && !said.contains("Type: stop"),
        "{said}"
    );
}

#[test]
#[ignore = "long"]
fn a_sudo_that_wants_a_password_is_named() {
    if !testing::needs::root() {
        return;
    }
    let login = "ForceCommand setpriv --reuid daemon --regid daemon --clear-groups sh -c \"$SSH_ORIGINAL_COMMAND\"";
    let Some(ssh) = crate::hosts::ssh::rig::Rig::start(1, login) else {
        return;
    };
    fs::set_permissions(&ssh.dir, fs::Permissions::from_mode(0o755)).unwrap();
    script(
        &ssh.hosts[0].bin.join("sudo"),
        "#!/bin/sh\necho sudo: a password is required >&2; exit 1\n",
    );
    let rig = Rig::up(Scenario::WipedLog, 1);
    edit_inventory(&rig, |inventory| {
        inventory["ssh"] = json!({ "config": ssh.config });
        inventory["groups"]["schedulers"]["hosts"][0]["reach"] = json!({ "ssh": { "to": "a" } });
    });
    let ran = rig.run(&[
        "run",
        "aurora-restore-from-backup",
        "--cluster",
        &rig.inventory(),
        "--dry-run",
        "--answers",
        &super::rig::answers(Scenario::WipedLog),
    ]);
    assert!(
        ran.out.contains("daemon ALL=(root) NOPASSWD"),
        "{}",
        ran.tail()
    );
}

#[test]
#[ignore = "long"]
fn a_flag_that_is_given_twice_blocks_both_routes() {
    let rig = Rig::up(Scenario::WipedLog, 1);
    let file = rig.cluster().layout().home("s1").flags_file();
    fs::write(
        &file,
        fs::read_to_string(&file).unwrap() + "EXTRA_SCHEDULER_ARGS=-ip=127.0.0.1\n",
    )
    .unwrap();
    let mut command = Command::new(crate::binary());
    command
        .args(["start", "--plain", "--cluster", &rig.inventory()])
        .env("XDG_STATE_HOME", rig.state());
    let (_, said) = answered_seeing(&mut command, |said| {
        (said.contains("Repair the host") || said.contains("Type: stop")).then_some(":quit")
    });
    assert!(
        said.contains("To repair before the stop") && !said.contains("Type: stop"),
        "{said}"
    );
}

#[test]
#[ignore = "long"]
fn doctor_fails_if_the_scheduler_s_user_cannot_write_backups() {
    if !testing::needs::root() {
        return;
    }
    let rig = Rig::up(Scenario::Healthy, 1);
    edit_inventory(&rig, |inventory| {
        inventory["cluster"]["vars"]["scheduler_user"] = json!("nobody");
    });
    let said = rig
        .run(&["doctor", &rig.inventory(), "--json"])
        .expect(22)
        .out;
    assert!(
        said.contains("backups belongs to root, not to nobody, who cannot write it"),
        "{said}"
    );
}

#[test]
#[ignore = "long"]
fn a_flags_file_that_is_a_mount_point_is_found_before_the_stop() {
    if !testing::needs::mounts() {
        return;
    }
    let rig = Rig::up(Scenario::WipedLog, 1);
    let text = answers_text(Scenario::WipedLog).replace("wait: 3min", "wait: 10s");
    let ran = Command::new("unshare")
        .args([
            "--mount",
            "sh",
            "-c",
            r#"mount --bind "$0" "$0" && exec "$@" 2>&1"#,
        ])
        .arg(rig.cluster().layout().home("s1").flags_file())
        .args([
            crate::binary(),
            "run",
            RUNBOOK,
            "--cluster",
            &rig.inventory(),
        ])
        .args(["--answers", &rig.file("answers.yaml", &text)])
        .env("XDG_STATE_HOME", rig.state())
        .output()
        .unwrap();
    let said = String::from_utf8_lossy(&ran.stdout);
    assert!(
        said.contains("is a mount point") && !said.contains("== Stop every scheduler"),
        "{said}"
    );
}

#[test]
#[ignore = "long"]
fn the_first_page_tries_a_repaired_sudo_again() {
    if !testing::needs::root() {
        return;
    }
    let login = "ForceCommand setpriv --reuid daemon --regid daemon --clear-groups sh -c \"$SSH_ORIGINAL_COMMAND\"";
    let Some(ssh) = crate::hosts::ssh::rig::Rig::start(1, login) else {
        return;
    };
    fs::set_permissions(&ssh.dir, fs::Permissions::from_mode(0o755)).unwrap();
    let sudo = ssh.hosts[0].bin.join("sudo");
    script(
        &sudo,
        "#!/bin/sh\necho sudo: sorry, you must have a tty to run sudo >&2; exit 1\n",
    );
    let place = crate::ui::terminal::WorkDir::new();
    let mut terminal = place.open(
        &[
            "start",
            "aurora-restore-from-backup",
            "--host",
            "a:1",
            "--ssh-config",
            ssh.config.to_str().unwrap(),
        ],
        &[("XDG_CONFIG_HOME", place.path("config").to_str().unwrap())],
    );
    terminal.wait("!requiretty");
    script(
        &sudo,
        "#!/bin/sh\nwhile [ \"$1\" != -- ]; do shift; done\nshift\nexec \"$@\"\n",
    );
    terminal.press("\r");
    terminal.wait("typed    root");
    assert!(
        !terminal.text().contains("requiretty"),
        "{}",
        terminal.text()
    );
}
