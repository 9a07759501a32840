//! The phrases of an answers file are compared with the plan before the stop.

use serde_json::{Value, json};

use super::rig::{RECOVERY_TIMEOUT, Ran, Rig, answers_text};
use practice::Scenario;
use runbook::template::{Lookup, LookupError};
use session::Event;

struct OnlyTheName;

impl Lookup for OnlyTheName {
    fn get(&self, path: &[&str]) -> Result<Value, LookupError> {
        match path {
            ["cluster", "name"] => Ok(json!("west.1")),
            _ => Err(LookupError::NotYet),
        }
    }
}

#[test]
fn a_phrase_may_fit_only_in_a_form_that_its_step_accepts() {
    let shipped = &runbook::shipped::RUNBOOKS[0];
    let aurora = runbook::load_runbook(shipped.file, shipped.yaml().as_bytes()).unwrap();
    let step = |id: &str| {
        aurora
            .all_steps()
            .find(|step| step.id.as_str() == id)
            .unwrap()
    };
    for (end, may_fit) in [
        ("7 tasks", true),
        ("1 task", true),
        ("1 tasks", true),
        (" 7", true),
        ("at least 6\u{a0}tasks", true),
        ("an unknown number of tasks", true),
        ("unknown tasks", true),
        ("at least 6", false),
        ("seven tasks", false),
        ("7 jobs", false),
        ("N tasks", false),
        ("<outputs.doomed.total>", false),
        ("", false),
    ] {
        let typed = format!("overwrite west.1 and kill {end}");
        for id in ["commit", "set-old-aside"] {
            assert_eq!(
                aurora.phrase_may_fit(step(id), &typed, &OnlyTheName),
                may_fit,
                "{id}: {typed}"
            );
        }
    }
    for (id, typed, may_fit) in [
        ("commit", "overwrite west-1 and kill 7 tasks", false),
        ("set-lost-aside", "copy the log of s2", true),
        ("set-lost-aside", "copy log of s2", false),
        ("start-normal", " start  west.1 ", true),
        ("start-normal", "startwest.1", false),
    ] {
        assert_eq!(
            aurora.phrase_may_fit(step(id), typed, &OnlyTheName),
            may_fit,
            "{typed}"
        );
    }
    let runbook::model::Confirm::Phrase(phrase) = &step("commit").confirm else {
        panic!("the commit has no phrase");
    };
    assert_eq!(
        aurora.shown_phrase(phrase, &OnlyTheName),
        "overwrite west.1 and kill N tasks"
    );
}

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
fn a_phrase_that_cannot_fit_ends_the_run_before_the_stop() {
    for (scenario, from, to) in [
        (Scenario::WipedLog, "kill 6 tasks", "kill six tasks"),
        (Scenario::WipedLog, "start practice", "start practise"),
        (Scenario::LostQuorum, "copy the log of s1", "copy s1"),
    ] {
        let rig = Rig::up(scenario, 3);
        let ran = run_with(&rig, scenario, &[(from, to)]).expect(4);
        assert!(
            ran.err.contains("will ask for the phrase") && ran.err.contains(to),
            "{}",
            ran.err
        );
        assert!(!has_confirmed(&rig, "stop-schedulers"));
    }
}

#[test]
#[ignore = "long"]
fn a_phrase_that_the_plan_does_not_need_ends_nothing() {
    let rig = Rig::up(Scenario::LostQuorum, 3);
    run_with(
        &rig,
        Scenario::LostQuorum,
        &[("and kill", "and never kill")],
    )
    .expect(9);
}

#[test]
#[ignore = "long"]
fn a_bare_number_counts_and_another_one_gets_a_warning() {
    let rig = Rig::up(Scenario::WipedLog, 1);
    let ran = run_with(&rig, Scenario::WipedLog, &[("kill 6 tasks", "kill 6")]).expect(0);
    assert!(!ran.err.contains("the plan predicts"), "{}", ran.err);

    let rig = Rig::up(Scenario::WipedLog, 1);
    let ran = run_with(&rig, Scenario::WipedLog, &[("kill 6 tasks", "kill 0")]).expect(4);
    assert!(
        ran.err.contains("has the number 0, but the plan predicts"),
        "{}",
        ran.err
    );
    assert!(has_confirmed(&rig, "move-aside") && !has_confirmed(&rig, "commit"));
}

#[test]
#[ignore = "long"]
fn a_number_that_was_refused_without_a_master_counts_after_its_repair() {
    let rig = Rig::up(Scenario::WipedLog, 1);
    let right = std::fs::read_to_string(rig.inventory()).unwrap();
    let url = format!(
        "master_url: http://127.0.0.1:{}",
        rig.cluster().plan().master_port
    );
    let wrong = right.replace(&url, &format!("{url}/nowhere"));
    std::fs::write(rig.inventory(), wrong).unwrap();
    let ran = run_with(&rig, Scenario::WipedLog, &[]).expect(4);
    assert!(ran.err.contains("cannot be counted here"), "{}", ran.err);
    assert!(!has_confirmed(&rig, "stop-schedulers"));

    std::fs::write(rig.inventory(), right).unwrap();
    let answers = rig.path("answers.yaml").display().to_string();
    rig.start(&[
        "resume",
        &rig.id(),
        "--inventory",
        &rig.inventory(),
        "--answers",
        &answers,
    ])
    .wait(RECOVERY_TIMEOUT)
    .expect(0);
    assert!(has_confirmed(&rig, "commit"));
}
