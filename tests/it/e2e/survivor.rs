//! One good copy of the log is left, and is copied to the other replicas.

use std::path::{Path, PathBuf};

use super::{
    cluster_checks::Before,
    dead_host::{apply_command, force_election, remove_locks},
    rig::{RECOVERY_TIMEOUT, Ran, Rig, answers, answers_text, wait_for, without_commit},
    scenarios::outputs,
};
use logs::replog::inspect;
use practice::{
    ControlVerb, PracticeService, Scenario, damage,
    replica_store::{Directory, ReplicaStore},
};
use session::{Command, Event};

/// The first machine is lost when only some logs are renamed, and the second one before the recovered log is written.
#[test]
#[ignore = "long"]
fn a_takeover_builds_the_recovered_log_from_the_renamed_ones() {
    let mut rig = Rig::up(Scenario::LostQuorum, 3);
    let before = Before::of(&rig);
    let whole = answers_text(Scenario::LostQuorum).replace("retries: 2", "retries: 0");
    // This answer is not offered, so the run ends at its question.
    let asked = rig.file(
        "asked.yaml",
        &whole.replace("inputs:", "inputs:\n  plan_at_rest: repair"),
    );
    rig.start_recovery(&asked).wait(RECOVERY_TIMEOUT).expect(4);
    // Every command that lists the session shows that the cluster is down.
    for command in [&["sessions"][..], &["brief", "last"]] {
        let told = rig.run(command).expect(0).out;
        let told = told.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(told.contains("practice was DOWN, since"), "{told}");
    }
    // The guard refuses to rename the log of s2.
    let log = rig.cluster().layout().home("s2").log_dir();
    let away = log.with_extension("away");
    std::fs::rename(&log, &away).unwrap();
    let all = rig.file("all.yaml", &whole);
    rig.run(&["resume", "last", "--answers", &all]).expect(7);
    std::fs::rename(&away, &log).unwrap();
    let renamed = |event: &Event| matches!(event, Event::RowVerifying { step, host, .. } if (step.as_str(), host.as_str()) == ("set-lost-aside", "s1"));
    assert!(rig.events().iter().any(renamed));

    let runbook =
        runbook::load_runbook("", runbook::shipped::RUNBOOKS[0].yaml().as_bytes()).unwrap();
    let steps = runbook
        .all_steps()
        .map(|step| step.id.as_str())
        .filter(|id| *id != "copy-log");
    let only = format!(
        "run: {{ only: [{}] }}",
        steps.collect::<Vec<_>>().join(", ")
    );
    let not_written = rig.file("only.yaml", &whole.replace("run: { all: true }", &only));
    for (machine, answers, code) in [("second", &not_written, 4), ("third", &all, 9)] {
        std::fs::remove_dir_all(rig.session()).unwrap();
        rig.state_at(&rig.path(machine));
        let from = ["resume", "--from", "s2", "--cluster", &rig.inventory()];
        let ran = rig
            .run(&[&from[..], &["--answers", answers, "--because", "lost"]].concat())
            .expect(code);
        assert!(
            code == 9 || ran.err.contains("`copy-log` is not allowed to run"),
            "{}",
            ran.tail()
        );
    }
    before.assert_nothing_lost(&rig);
}

/// The recommended way: the session copies the log of the last good replica, and no task is lost.
#[test]
#[ignore = "long"]
fn a_surviving_log_is_copied_to_the_others() {
    let rig = Rig::up(Scenario::LostQuorum, 3);
    let before = Before::of(&rig);
    rig.start_recovery(&answers(Scenario::LostQuorum))
        .wait(RECOVERY_TIMEOUT)
        .expect(9);
    before.assert_nothing_lost(&rig);
    let home = |name: &str| rig.cluster().layout().home(name).log_dir();
    let aside = |name: &str| {
        let dir = std::fs::read_dir(home(name).parent().unwrap()).unwrap();
        dir.filter(|entry| {
            entry
                .as_ref()
                .unwrap()
                .file_name()
                .to_string_lossy()
                .starts_with("db.aside-")
        })
        .count()
    };
    // The old logs are kept, each with its manifest.
    assert_eq!(["s1", "s2", "s3"].map(aside), [2, 2, 2]);
    // The session does not wait for the first reconciliation. It reports when that comes and what
    // it kills.
    assert_eq!(outputs(&rig, "unknown")["kills"], 0);
    let report = rig.report();
    assert!(
        report.contains("No running task will be killed.** The reconciliation comes at"),
        "{report}"
    );
    rig.verify();
}

/// Removes one position from a scheduler's log, as if that write had reached a quorum without this
/// replica.
fn miss_a_position(rig: &Rig, host: &str) {
    rig.cluster()
        .service(host, PracticeService::Scheduler, ControlVerb::Stop)
        .unwrap();
    let log = rig.cluster().layout().home(host).log_dir();
    let (store, restored) = ReplicaStore::open(&log).unwrap();
    let actions = store.read(restored.begin..=restored.end);
    drop(store);
    std::fs::remove_dir_all(&log).unwrap();
    let (mut store, _) = ReplicaStore::open(&log).unwrap();
    store
        .set_metadata(restored.status, restored.promised)
        .unwrap();
    let kept = actions
        .iter()
        .filter(|(action, _)| action.position != restored.end - 1);
    kept.for_each(|(action, bytes)| store.write_action(action, bytes).unwrap());
    drop(store);
    rig.cluster()
        .service(host, PracticeService::Scheduler, ControlVerb::Start)
        .unwrap();
}

/// The replicas that had the missing position are gone. The rest of the log is still the best
/// available.
#[test]
#[ignore = "long"]
fn surviving_log_with_a_gap_is_recovered() {
    let rig = Rig::up(Scenario::LostQuorum, 3);
    miss_a_position(&rig, "s1");
    let text = answers_text(Scenario::LostQuorum).replace("course: restore", "course: log");
    recover(&rig, &text).expect(9);
    assert!(
        rig.report().contains("Lost: the entries at 1 position"),
        "{}",
        rig.report()
    );
    rig.verify();
}

/// Recovers the log, with the answers of any scenario.
pub fn recover(rig: &Rig, text: &str) -> Ran {
    let text = text.replace("course: backup", "course: log");
    rig.start_recovery(&rig.file("log.yaml", &text))
        .wait(RECOVERY_TIMEOUT)
}

/// Truncates the manifest, as a crash of the host can.
fn cut_manifest(rig: &Rig, host: &str) {
    for file in std::fs::read_dir(rig.cluster().layout().home(host).log_dir()).unwrap() {
        let path = file.unwrap().path();
        if path
            .file_name()
            .unwrap()
            .to_string_lossy()
            .starts_with("MANIFEST-")
        {
            std::fs::OpenOptions::new()
                .write(true)
                .open(path)
                .unwrap()
                .set_len(20)
                .unwrap();
        }
    }
}

/// Two replicas are left. One opens but lacks a position. The other has that position but does not
/// open.
#[test]
#[ignore = "long"]
fn missing_position_is_taken_from_a_damaged_replica() {
    let rig = Rig::up(Scenario::Healthy, 3);
    let before = Before::of(&rig);
    let switch = |name: &str, verb| {
        rig.cluster()
            .service(name, PracticeService::Scheduler, verb)
            .unwrap()
    };
    ["s1", "s2", "s3"]
        .iter()
        .for_each(|name| drop(switch(name, ControlVerb::Stop)));
    miss_a_position(&rig, "s1");
    std::fs::remove_dir_all(rig.cluster().layout().home("s2").log_dir()).unwrap();
    cut_manifest(&rig, "s3");
    ["s2", "s3"]
        .iter()
        .for_each(|name| drop(switch(name, ControlVerb::Start)));
    recover(&rig, &answers_text(Scenario::LostQuorum)).expect(9);
    let rebuilt = outputs(&rig, "rebuilt");
    assert_eq!(
        (&rebuilt["from"], &rebuilt["loses"]),
        (&"s1 and s3".into(), &"nothing, as far as is known".into())
    );
    before.assert_nothing_lost(&rig);
}

/// A dead host may have newer entries. The session reports that, and the host's return does not
/// undo the recovery.
#[test]
#[ignore = "long"]
fn a_log_is_recovered_beyond_the_end_of_a_dead_host() {
    let rig = Rig::up(Scenario::Healthy, 3);
    let before = Before::of(&rig);
    let home = |name: &str| rig.cluster().layout().home(name).log_dir();
    rig.cluster()
        .service("s3", PracticeService::Machine, ControlVerb::Stop)
        .unwrap();
    rig.cluster()
        .service("s2", PracticeService::Scheduler, ControlVerb::Stop)
        .unwrap();
    std::fs::remove_dir_all(home("s2")).unwrap();
    rig.cluster()
        .service("s2", PracticeService::Scheduler, ControlVerb::Start)
        .unwrap();
    let text = answers_text(Scenario::DeadHost);
    recover(&rig, &text).expect(9);
    assert_eq!(outputs(&rig, "rebuilt")["newer"], "yes");
    assert!(
        outputs(&rig, "rebuilt")["costs"]
            .as_str()
            .unwrap()
            .contains("s3 is excluded")
    );
    let view = |name: &str| inspect(&Directory::new(&home(name))).summary.mesos_view;
    let end = view("s3").end;
    assert!(view("s1").begin > end && view("s2").begin > end, "{end:?}");
    remove_locks(&rig);
    before.assert_nothing_lost(&rig);
    rig.cluster()
        .service("s3", PracticeService::Machine, ControlVerb::Start)
        .unwrap();
    force_election(&rig);
    assert_eq!(before.lost(&rig), Vec::<String>::new());
}

/// If CURRENT is missing, a starting replica deletes every table. So the log is moved aside, and
/// the replica copies from the others.
#[test]
#[ignore = "long"]
fn a_start_does_not_delete_what_is_left_of_a_log() {
    let rig = Rig::up(Scenario::Healthy, 3);
    let before = Before::of(&rig);
    rig.cluster()
        .service("s3", PracticeService::Scheduler, ControlVerb::Stop)
        .unwrap();
    let log = rig.cluster().layout().home("s3").log_dir();
    damage::remove_current(&log).unwrap();
    let text = answers_text(Scenario::CorruptLog);
    let asked = without_commit(&text);
    rig.start_recovery(&rig.file("asked.yaml", &asked))
        .wait(RECOVERY_TIMEOUT)
        .expect(4);
    apply_command(
        &rig,
        &Command::Abandon {
            reason: "one log is damaged, and two are good".to_owned(),
        },
    );
    let ran = rig
        .start(&[
            "resume",
            &rig.id(),
            "--answers",
            &rig.file("answers.yaml", &text),
        ])
        .wait(RECOVERY_TIMEOUT);
    assert!(ran.err.contains("practice is UP"), "{}", ran.tail());
    before.assert_nothing_lost(&rig);
    let entries = |dir: &Path| {
        std::fs::read_dir(dir)
            .unwrap()
            .map(|entry| entry.unwrap().path())
            .collect::<Vec<_>>()
    };
    let is_aside = |path: &PathBuf| path.is_dir() && path.to_string_lossy().contains("db.aside-");
    let kept = entries(log.parent().unwrap())
        .into_iter()
        .find(is_aside)
        .unwrap();
    assert!(
        entries(&kept)
            .iter()
            .any(|file| file.extension().is_some_and(|kind| kind == "ldb")),
        "{kept:?}"
    );
}

/// A user who starts the schedulers on an unhealthy log still has a copy of that log.
#[test]
#[ignore = "long"]
fn unhealthy_log_is_backed_up_before_a_forced_start() {
    let rig = Rig::up(Scenario::LostQuorum, 3);
    let text = answers_text(Scenario::LostQuorum).replace(
        "course: restore",
        "course: backup\n  start_anyway: start them all the same",
    );
    let answers = rig.file("anyway.yaml", &text);
    rig.stop_after(rig.start_recovery(&answers), "bring-back");
    apply_command(
        &rig,
        &Command::Abandon {
            reason: "not today".to_owned(),
        },
    );
    let log = rig.cluster().layout().home("s1").log_dir();
    let copy = PathBuf::from(format!("{}.copy-{}", log.display(), rig.id()));
    let end = |log: &Path| inspect(&Directory::new(log)).summary.mesos_view.end;
    let before = end(&log);
    let _walk = rig.start(&["resume", &rig.id(), "--answers", &answers]);
    let started = |event: &Event| matches!(event, Event::AttemptStarted { step, .. } if step.0 == "start-normal");
    wait_for("the schedulers are started", RECOVERY_TIMEOUT, || {
        rig.events().iter().any(started).then_some(())
    });
    assert!(
        before.is_some() && end(&copy) == before,
        "{before:?}, {:?}",
        end(&copy)
    );
}
