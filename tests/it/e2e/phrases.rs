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
                aurora.phrase_may_fit(step(id), &typed, &OnlyTheName, None),
                may_fit,
                "{id}: {typed}"
            );
        }
    }
    for (form, fitting) in [
        ("N", ["7 tasks", "7"]),
        ("at least N", ["at least 7 tasks", "at least 1 task"]),
        ("an unknown number of", ["an unknown number of tasks"; 2]),
    ] {
        for end in [
            "7 tasks",
            "7",
            "at least 7 tasks",
            "at least 1 task",
            "an unknown number of tasks",
            "unknown tasks",
        ] {
            let (typed, forms) = (
                format!("overwrite west.1 and kill {end}"),
                [form.to_owned()],
            );
            assert_eq!(
                aurora.phrase_may_fit(step("commit"), &typed, &OnlyTheName, Some(&forms)),
                fitting.contains(&end),
                "{form}: {typed}"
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
            aurora.phrase_may_fit(step(id), typed, &OnlyTheName, None),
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
fn a_vague_count_is_refused_while_the_master_can_count() {
    let rig = Rig::up(Scenario::WipedLog, 1);
    for (count, route) in [
        ("an unknown number of", "official"),
        ("at least 6", "direct"),
    ] {
        let text = answers_text(Scenario::WipedLog)
            .replace("kill 6", &format!("kill {count}"))
            .replace("inputs:\n", &format!("inputs:\n  route: {route}\n"));
        let (answers, inventory) = (rig.file("answers.yaml", &text), rig.inventory());
        let run = [
            "run",
            "aurora-restore-from-backup",
            "--cluster",
            &inventory,
            "--answers",
            &answers,
        ];
        let ran = rig
            .start(&[&run[..], &["--dry-run"]].concat())
            .wait(RECOVERY_TIMEOUT)
            .expect(4);
        assert!(
            ran.err.contains("“overwrite practice and kill 7 tasks”"),
            "{}",
            ran.err
        );
    }
    let vague = [("kill 6", "kill an unknown number of")];
    let ran = run_with(&rig, Scenario::WipedLog, &vague).expect(4);
    assert!(
        ran.err.contains("“overwrite practice and kill 7 tasks”"),
        "{}",
        ran.err
    );
    assert!(!has_confirmed(&rig, "stop-schedulers"));
    let printed = answers_text(Scenario::WipedLog).replace("kill 6", "kill 7");
    let answers = rig.file("answers.yaml", &printed);
    rig.start(&["resume", &rig.id(), "--answers", &answers])
        .wait(RECOVERY_TIMEOUT)
        .expect(0);
}

#[test]
#[ignore = "long"]
fn every_resume_counts_again_before_the_stop() {
    let rig = Rig::up(Scenario::WipedLog, 1);
    let right = std::fs::read_to_string(rig.inventory()).unwrap();
    let url = format!(
        "master_url: http://127.0.0.1:{}",
        rig.cluster().plan().master_port
    );
    let wrong = right.replace(&url, &format!("{url}/nowhere"));
    std::fs::write(rig.inventory(), wrong).unwrap();
    let first = run_with(&rig, Scenario::WipedLog, &[]).expect(4);
    let answers = rig.path("answers.yaml").display().to_string();
    let resume = || {
        let args = [
            "resume",
            &rig.id(),
            "--inventory",
            &rig.inventory(),
            "--answers",
            &answers,
        ];
        rig.start(&args).wait(RECOVERY_TIMEOUT)
    };
    for ran in [first, resume().expect(4)] {
        assert!(ran.err.contains("cannot be counted here"), "{}", ran.err);
    }
    assert!(!has_confirmed(&rig, "stop-schedulers"));

    std::fs::write(rig.inventory(), right).unwrap();
    resume().expect(0);
    assert!(has_confirmed(&rig, "commit"));
}
