//! The phrases and the limit of an answers file are compared with the plan before the stop.

use super::rig::{RECOVERY_TIMEOUT, Ran, Rig, answers_text};
use practice::Scenario;
use session::Event;

fn run_with(rig: &Rig, scenario: Scenario, changes: &[(&str, &str)]) -> Ran {
    let mut answers = answers_text(scenario);
    for (from, to) in changes {
        assert!(answers.contains(from), "{from}");
        answers = answers.replace(from, to);
    }
    rig.start_recovery(&rig.file("answers.yaml", &answers))
        .wait(RECOVERY_TIMEOUT)
}

fn has_confirmed(rig: &Rig, id: &str) -> bool {
    let events = rig.events();
    events
        .iter()
        .any(|event| matches!(event, Event::Confirmed { step, .. } if step.as_str() == id))
}

#[test]
#[ignore = "long"]
fn a_limit_counts_every_kill_and_ends_the_run_before_the_stop() {
    let rig = Rig::up(Scenario::WipedLog, 1);
    // Six tasks die at the first reconciliation, and one later.
    let ran = run_with(&rig, Scenario::WipedLog, &[("at_most: 7", "at_most: 6")]).expect(4);
    assert!(ran.err.contains("write `kills_at_most: 7`"), "{}", ran.err);
    assert!(!has_confirmed(&rig, "stop-schedulers"));
    let answers = rig.file("answers.yaml", &answers_text(Scenario::WipedLog));
    let ran = rig
        .run(&["resume", &rig.id(), "--answers", &answers])
        .expect(0);
    assert!(ran.err.contains("7 tasks"), "{}", ran.err);
    assert!(
        ran.out.contains("[x] Commit it") && ran.out.lines().count() < 120,
        "{}",
        ran.out
    );
}

#[test]
#[ignore = "long"]
fn kills_that_cannot_be_counted_need_any() {
    let rig = Rig::up(Scenario::WipedLog, 1);
    let right = std::fs::read_to_string(rig.inventory()).unwrap();
    let url = format!(
        "master_url: http://127.0.0.1:{}",
        rig.cluster().plan().master_port
    );
    std::fs::write(
        rig.inventory(),
        right.replace(&url, &format!("{url}/nowhere")),
    )
    .unwrap();
    let first = run_with(&rig, Scenario::WipedLog, &[]).expect(4);
    let answers = rig.path("answers.yaml").display().to_string();
    let resume = || {
        rig.run(&[
            "resume",
            &rig.id(),
            "--inventory",
            &rig.inventory(),
            "--answers",
            &answers,
        ])
    };
    for ran in [first, resume().expect(4)] {
        assert!(ran.err.contains("`kills_at_most: any`"), "{}", ran.err);
    }
    assert!(!has_confirmed(&rig, "stop-schedulers"));

    std::fs::write(rig.inventory(), right).unwrap();
    resume().expect(0);
    assert!(has_confirmed(&rig, "commit"));
}

#[test]
#[ignore = "long"]
fn the_phrase_for_an_old_backup_is_missed_before_the_stop() {
    let rig = Rig::up(Scenario::StaleBackup, 1);
    let ran = run_with(
        &rig,
        Scenario::StaleBackup,
        &[("  old-backup:", "  # old-backup:")],
    )
    .expect(4);
    assert!(
        ran.err.contains("“restore an old backup of practice”"),
        "{}",
        ran.err
    );
    assert!(!has_confirmed(&rig, "stop-schedulers"));
}

#[test]
#[ignore = "long"]
fn a_named_backup_is_looked_up_before_the_stop() {
    let rig = Rig::up(Scenario::WipedLog, 1);
    let ran = run_with(
        &rig,
        Scenario::WipedLog,
        &[("course: backup", "backup: /nowhere")],
    )
    .expect(4);
    assert!(
        ran.err.contains("there is no entry /nowhere"),
        "{}",
        ran.err
    );
    assert!(!has_confirmed(&rig, "stop-schedulers"));
    std::fs::remove_dir_all(rig.sessions().pop().unwrap()).unwrap();
    let dir = rig.cluster().layout().home("s1").backup_dir();
    let oldest = std::fs::read_dir(dir)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .min()
        .unwrap();
    let named = format!("backup: s1:{}", oldest.display());
    run_with(
        &rig,
        Scenario::WipedLog,
        &[("course: backup", &named), ("at_most: 7", "at_most: any")],
    )
    .expect(0);
    let name = oldest.file_name().unwrap().to_string_lossy();
    let outcome =
        |event: &Event| matches!(event, Event::Ended { outcome, .. } if outcome.contains(&*name));
    assert!(rig.events().iter().any(outcome));
}
