//! No scheduler is stopped if the inventory contradicts the running schedulers. Each wrong value is
//! a typical human error.

use super::{
    cluster_checks::leader,
    rig::{RUNBOOK, Rig, SHORT, answers, answers_text, get, wait_for},
};
use practice::{ControlVerb, PracticeService, Scenario};

/// The start of a line, its replacement (or `+` and a suffix), and part of the expected message.
const WRONG: [(&str, &str, &str); 6] = [
    (
        "    pid_file: ",
        "    matches: \"\u{2013}native_log_file_path={{ host.log_dir }}\"",
        "\u{2013}native_log_file_path",
    ),
    (
        "    serverset_path: ",
        "    serverset_path: /aurora/schedulers",
        "correct serverset_path",
    ),
    (
        "    scheduler_user: ",
        "    scheduler_user: daemon",
        "not to daemon",
    ),
    (
        "    log_group_path: ",
        "    log_group_path: /aurora/other-log",
        "correct log_group_path",
    ),
    ("        api_url: ", "+s", "HTTP 404 (correct api_url)"),
    (
        "    mesos_master_address: ",
        "    mesos_master_address: zk://127.0.0.1:9/mesos",
        "-mesos_master_address",
    ),
];

#[test]
#[ignore = "long"]
fn a_wrong_inventory_stops_no_scheduler() {
    let rig = Rig::with_zookeeper(Scenario::Healthy, 3);
    let right = std::fs::read_to_string(rig.inventory()).unwrap();
    let answers = answers(Scenario::Healthy);
    let homes = || {
        rig.cluster()
            .plan()
            .schedulers
            .iter()
            .map(|one| rig.cluster().layout().home(&one.name))
    };
    let processes = || {
        homes()
            .map(|home| std::fs::read_to_string(home.pid_file()).unwrap())
            .collect::<Vec<_>>()
    };
    leader(&rig);
    let before = processes();
    for (value, instead, says) in WRONG {
        let lines = right.lines().map(|line| match instead.strip_prefix('+') {
            _ if !line.starts_with(value) => line.to_owned(),
            Some(more) => format!("{line}{more}"),
            None => instead.to_owned(),
        });
        let wrong = lines.collect::<Vec<_>>().join("\n") + "\n";
        assert_ne!(wrong, right.clone() + "\n", "{value}");
        let inventory = rig.file("wrong.yaml", &wrong);
        let checked = rig.run(&["doctor", &inventory, "--json"]).out;
        assert!(checked.contains(says), "{value}: {checked}");
        let earlier = rig.sessions().len();
        let mut running = rig.start(&[
            "run",
            RUNBOOK,
            "--cluster",
            &inventory,
            "--answers",
            &answers,
        ]);
        wait_for("its session", SHORT, || {
            (running.ended() || rig.sessions().len() > earlier).then_some(())
        });
        let ran = rig.stop_at_check(running, says);
        assert!(
            ran.code == Some(11) || ran.err.contains(says),
            "{value}: {}",
            ran.tail()
        );
        assert_eq!(processes(), before, "{value}: a scheduler was stopped");
        // Unlock, because an unfinished session blocks the next one.
        let session = rig.sessions().pop().unwrap();
        let id = session.file_name().unwrap().to_str().unwrap();
        rig.run(&[
            "sessions",
            "--cluster",
            &inventory,
            "--unmark",
            id,
            "--because",
            "its inventory was wrong",
        ]);
    }
}

/// A host that returned during a restore keeps running with the flags that isolate it, although its
/// file was restored.
#[test]
#[ignore = "long"]
fn doctor_compares_the_flags_with_which_a_scheduler_runs() {
    let rig = Rig::up(Scenario::Healthy, 3);
    let home = rig.cluster().layout().home("s2");
    let file = home.flags_file();
    let own = std::fs::read_to_string(&file).unwrap();
    let master = |line: &str| line.starts_with("MESOS_MASTER=");
    let isolated = own.lines().map(|line| {
        if master(line) {
            "MESOS_MASTER=zk://localhost:1111/mesos/master"
        } else {
            line
        }
    });
    std::fs::write(&file, isolated.collect::<Vec<_>>().join("\n") + "\n").unwrap();
    for verb in [ControlVerb::Stop, ControlVerb::Start] {
        rig.cluster()
            .service("s2", PracticeService::Scheduler, verb)
            .unwrap();
    }
    let at = rig.cluster().plan().schedulers[1].http_address();
    wait_for("s2 has read its flags and answers", SHORT, || {
        get(&at, "/vars")
    });
    std::fs::write(&file, own).unwrap();
    let checked = rig.run(&["doctor", &rig.inventory()]).expect(22);
    let said = checked.out.split_whitespace().collect::<Vec<_>>().join(" ");
    for wanted in [
        "s2: scheduler (process",
        "was started with -mesos_master_address=zk://localhost:1111",
        "then restart it:",
    ] {
        assert!(said.contains(wanted), "no {wanted:?}: {said}");
    }
}

/// The inventory names an exact copy of the flags file, so nothing shows the mistake before the stop. A single scheduler
/// is its own quorum.
#[test]
#[ignore = "long"]
fn a_scheduler_that_does_not_read_the_edited_flags_never_gets_a_new_log() {
    let rig = Rig::up(Scenario::WipedLog, 1);
    let layout = rig.cluster().layout();
    let home = layout.home("s1");
    std::fs::copy(home.flags_file(), home.flags_file().with_extension("old")).unwrap();
    let inventory = std::fs::read_to_string(rig.inventory()).unwrap();
    let wrong = inventory.replace("default/aurora-scheduler", "default/aurora-scheduler.old");
    std::fs::write(rig.inventory(), wrong).unwrap();
    let answers = rig.file("answers.yaml", &answers_text(Scenario::WipedLog));
    rig.stop_at_check(
        rig.start_recovery(&answers),
        "does not use the flags file of the inventory",
    );
    let state: serde_json::Value =
        serde_json::from_slice(&std::fs::read(layout.master_state()).unwrap()).unwrap();
    assert_eq!(state["frameworks"].as_object().unwrap().len(), 1);
    assert_eq!(std::fs::read_dir(home.log_dir()).unwrap().count(), 0);
}

#[test]
#[ignore = "long"]
fn a_running_scheduler_that_the_inventory_lacks_is_named_before_the_stop() {
    let rig = Rig::with_zookeeper(Scenario::Healthy, 3);
    if rig.cluster().plan().zookeeper().is_none() {
        return;
    }
    leader(&rig);
    let mut inventory: serde_yaml::Value =
        serde_yaml::from_str(&std::fs::read_to_string(rig.inventory()).unwrap()).unwrap();
    inventory["groups"]["schedulers"]["hosts"]
        .as_sequence_mut()
        .unwrap()
        .pop();
    let inventory = rig.file("two.yaml", &serde_yaml::to_string(&inventory).unwrap());
    let checked = rig.run(&["doctor", &inventory, "--json"]).expect(22).out;
    assert!(
        checked.contains("the inventory lacks is running"),
        "{checked}"
    );
    let running = rig.start(&[
        "run",
        RUNBOOK,
        "--cluster",
        &inventory,
        "--answers",
        &answers(Scenario::CorruptLog),
    ]);
    let ran = rig.stop_at_check(running, "a scheduler that the inventory lacks is running");
    assert_eq!(ran.code, Some(11), "{}", ran.tail());
    assert!(!rig.events().iter().any(|event| matches!(event, session::Event::StepReady { step } if step.as_str() == "stop-schedulers")));
}

#[test]
#[ignore = "long"]
fn doctor_advises_a_start_only_with_logs_that_survive_it() {
    let rig = Rig::up(Scenario::Healthy, 1);
    leader(&rig);
    rig.cluster()
        .service("s1", PracticeService::Scheduler, ControlVerb::Stop)
        .unwrap();
    let advice = || {
        let said = rig
            .run(&["doctor", &rig.inventory(), "--json"])
            .expect(22)
            .out;
        (
            said.contains("\"start it"),
            said.contains("DO NOT START IT: a start deletes"),
        )
    };
    assert_eq!(advice(), (true, false));
    std::fs::remove_file(rig.cluster().layout().home("s1").log_dir().join("CURRENT")).unwrap();
    assert_eq!(advice(), (false, true));
}
