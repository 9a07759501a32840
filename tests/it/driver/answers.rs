//! Answers files: missing answers are found before a session starts, and the printed template can
//! be filled in.

use crate::{
    e2e::rig::{RECOVERY_TIMEOUT, Rig, SHORT, answers_text, wait_for},
    session::sim::{Healthy, INVENTORY, Sim},
};
use driver::headless::{AnswerProblems, answers_template, load_answers, validate_answers};
use practice::Scenario;
use runbook::{Mode, shipped::RUNBOOKS};
use session::State;

/// A session of the shipped runbook that has not begun.
fn begins(mode: Mode) -> State {
    let inventory = INVENTORY.replace("name: west", "name: practice");
    Sim::over(&inventory, RUNBOOKS[0].yaml(), mode, Healthy).state
}

fn lacks(mode: Mode, text: &str) -> AnswerProblems {
    validate_answers(
        &begins(mode),
        &load_answers("answers.yaml", text.as_bytes())
            .unwrap_or_else(|why| panic!("{why}\n{text}")),
    )
}

#[test]
fn shipped_answers_are_complete() {
    for scenario in Scenario::ALL {
        let mode = if scenario == Scenario::Healthy {
            Mode::Training
        } else {
            Mode::Recovery
        };
        assert_eq!(
            lacks(mode, &answers_text(scenario)),
            AnswerProblems::default(),
            "{scenario:?}"
        );
    }
}

#[test]
fn a_selection_of_tasks_that_cannot_be_read_is_refused_before_the_start() {
    for (selection, problem) in [
        ("role = media env=test", Some("is an id next to a query")),
        ("owner=media", Some("there is no term")),
        ("status=RUNING", Some("is not a status")),
        ("instance=9-1", Some("is not an instance")),
        (",", Some("it selects no task")),
        ("role=media env=test", None),
        ("task-1, task-2", None),
        ("none", None),
        ("", None),
    ] {
        let line = format!("inputs:\n  delete_tasks: \"{selection}\"\n");
        let text = answers_text(Scenario::CorruptLog).replace("inputs:\n", &line);
        let found = lacks(Mode::Recovery, &text).certain;
        let is_right = match (problem, found.as_slice()) {
            (Some(problem), [only]) => only.contains("`delete_tasks`") && only.contains(problem),
            (problem, found) => problem.is_none() && found.is_empty(),
        };
        assert!(is_right, "{selection}: {found:?}");
    }
}

#[test]
fn gaps_in_answers_are_classified_as_certain_or_possible() {
    let whole = answers_text(Scenario::CorruptLog);
    // The change to the answers, whether the gap is certain or only in a step that may run, and the
    // message.
    let table = [
        (
            "  commit: overwrite",
            "  comit: overwrite",
            true,
            "the runbook has no step `comit` (did you mean `commit`?)",
        ),
        (
            "  commit: overwrite practice and kill 6 tasks",
            "  commit: \"\"",
            true,
            "step `commit` asks for the phrase",
        ),
        (
            "  old-backup: restore an old backup of practice\n",
            "",
            false,
            "step `old-backup` asks for the phrase",
        ),
        (
            "stop-schedulers: stop practice",
            "stop-schedulers: stop west",
            true,
            "“stop practice”, not “stop west”",
        ),
        (
            "  course: ",
            "  cours: ",
            true,
            "no input `cours` (did you mean `course`?)",
        ),
        (
            "  course: restore",
            "  course: go on",
            true,
            "`go on` is not `look again`, `restore`, `adopt`, `log`,",
        ),
        (
            "  survivor: restore\n",
            "",
            false,
            "input `survivor` is not answered",
        ),
        (
            "run: { all: true }",
            "run: { only: [judge] }",
            true,
            "step `set-flags` is not allowed to run",
        ),
        (
            "tick: { all: true }",
            "tick: { only: [] }",
            false,
            "checklist item `meant` of step `still-serves`",
        ),
        (
            "tick: { all: true }",
            "tick: { only: [ment] }",
            true,
            "no checklist item `ment` (did you mean `meant`?)",
        ),
        (
            "acknowledge: { all: true }",
            "acknowledge: { only: [age] }",
            true,
            "consequence `outage` is not accepted",
        ),
        (
            "type:\n",
            "skip: { commit: not today }\ntype:\n",
            true,
            "step `commit` may not be skipped",
        ),
    ];
    for (from, to, certain, said) in table {
        assert!(whole.contains(from), "{from}");
        let gaps = lacks(Mode::Recovery, &whole.replace(from, to));
        let (there, other) = if certain {
            (&gaps.certain, &gaps.possible)
        } else {
            (&gaps.possible, &gaps.certain)
        };
        assert!(
            there.iter().any(|what| what.contains(said)),
            "{to}: {gaps:?}"
        );
        assert!(
            !other.iter().any(|what| what.contains(said)),
            "{to}: {gaps:?}"
        );
    }
}

#[test]
fn the_printed_answers_can_be_filled_in() {
    for mode in [Mode::Recovery, Mode::Training] {
        let text = answers_template(&begins(mode), &"0".repeat(64));
        let AnswerProblems { certain, possible } = lacks(mode, &text);
        // The only gaps left are those that need a person's decision.
        let open = |what: &String| {
            what.contains("asks for the phrase") || what.contains("is not answered")
        };
        assert!(
            !certain.is_empty() && certain.iter().chain(&possible).all(open),
            "{certain:?} {possible:?}\n{text}"
        );
        assert!(
            text.contains("Stop every scheduler: type \u{201c}stop practice\u{201d}\n  stop-schedulers: \"\"\n"),
            "{text}"
        );
        assert!(
            text.lines().all(|line| line.chars().count() <= 120),
            "{text}"
        );
    }
}

/// The action may not be repeated blindly. A check finds that it did not happen.
#[test]
#[ignore = "long"]
fn the_first_resume_runs_an_interrupted_action_without_retries() {
    let rig = Rig::bare();
    let dir = rig.path("").display().to_string();
    let runbook = "\
format: 1
id: switch
title: Switch
summary: One step.
phases:
  - id: change
    title: Change
    steps:
      - id: switch
        title: Switch
        why: w
        expect: e
        by_hand: b
        danger: changes
        confirm: key
        in_doubt: { happened: { files: { exists: { path: DIR/list } } } }
        undo: { none: there is none }
        do:
          - command: { shell: 'cd DIR; [ -e begun ] || { touch begun; exec sleep 600; }; echo new >> list' }
";
    let runbook = rig.file(
        "switch.yaml",
        &runbook.replace("DIR", dir.trim_end_matches('/')),
    );
    let inventory = "format: 1\ncluster: { name: shop, practice: true }\ngroups: { all: { hosts: [{ name: a, reach: local }] } }";
    let inventory = rig.file("shop.yaml", inventory);
    let answers = "format: 1\nrunbook: switch\nmode: recovery\nplan: practice\nrun: { all: true }\nretries: 0";
    let answers = rig.file("answers.yaml", answers);
    let first = rig.start(&[
        "run",
        &runbook,
        "--cluster",
        &inventory,
        "--answers",
        &answers,
    ]);
    wait_for("the action begins", SHORT, || {
        rig.path("begun").exists().then_some(())
    });
    first.signal(rustix::process::Signal::KILL);
    first.wait(SHORT);
    rig.run(&["resume", "last", "--answers", &answers])
        .expect(0);
    assert_eq!(std::fs::read_to_string(rig.path("list")).unwrap(), "new\n");
}

#[test]
#[ignore = "long"]
fn a_dry_run_ends_with_its_findings_and_only_warns_of_an_unlikely_question() {
    for (scenario, line, code, finding) in [
        (
            Scenario::WipedLog,
            "  other_restore: keep it\n",
            0,
            "warning: the session stops if this is asked: input `other_restore`",
        ),
        // This log can be recovered, so the run will ask.
        (
            Scenario::LostQuorum,
            "  survivor: copy\n",
            16,
            "might fail: input `survivor` is not answered",
        ),
    ] {
        let rig = Rig::up(scenario, 3);
        let whole = answers_text(scenario);
        assert!(whole.contains(line), "{line}");
        let (answers, inventory) = (
            rig.file("answers.yaml", &whole.replace(line, "")),
            rig.inventory(),
        );
        let args = [
            "run",
            RUNBOOKS[0].name,
            "--cluster",
            &inventory,
            "--answers",
            &answers,
            "--dry-run",
        ];
        let ran = rig.start(&args).wait(RECOVERY_TIMEOUT).expect(code);
        let (_, last) = ran.err.split_once("the dry run has found:").unwrap();
        assert!(
            last.contains(finding) && last.lines().count() < 10,
            "{last}"
        );
    }
}

#[test]
fn the_template_explains_answers_and_counts() {
    let text = answers_template(&begins(Mode::Recovery), &"0".repeat(64));
    let words: Vec<_> = text
        .split_whitespace()
        .filter(|word| *word != "#")
        .collect();
    for said in [
        "`copy`: recover the log.",
        "or `recommended` for the best one",
        "If your number differs from the prediction",
    ] {
        assert!(words.join(" ").contains(said), "{said}: {text}");
    }
    assert!(!text.contains("`wait`"), "no file can give that answer");
}
