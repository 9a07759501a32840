//! Answers files: missing answers are found before a session starts, and the printed template can
//! be filled in.

use crate::{
    e2e::rig::{Rig, SHORT, answers_text, wait_for},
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
            lacks(mode, scenario.answers().1).certain,
            [""; 0],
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
            "  move-aside: move",
            "  move-asid: move",
            true,
            "the runbook has no step `move-asid` (did you mean `move-aside`?)",
        ),
        (
            "  kills_at_most: 7",
            "  kills_at_most: \"\"",
            true,
            "input `kills_at_most` is not answered",
        ),
        (
            "  kills_at_most: 7",
            "  kills_at_most: seven",
            true,
            "neither a whole number nor `any`",
        ),
        (
            "type:\n",
            "type:\n  commit: overwrite practice and kill 6 tasks\n",
            true,
            "only a person types the phrase of step `commit`",
        ),
        (
            "start practice",
            "start practise",
            true,
            "“start practice”, not “start practise”",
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
            "  course: backup",
            "  course: go on",
            true,
            "`go on` is not `look again`, `restore`, `adopt`, `log`,",
        ),
        (
            "  course: backup",
            "  survivor: restore",
            true,
            "the runbook has no input `survivor`",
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
            "acknowledge: { only: [reset] }",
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
            what.contains("asks for the phrase") || what.contains("`kills_at_most`")
        };
        assert!(
            certain.len() >= 3 && certain.iter().all(open),
            "{certain:?} {possible:?}\n{text}"
        );
        assert!(
            text.contains("\n  stop-schedulers: \"\"  # type \u{201c}stop practice\u{201d}"),
            "{text}"
        );
        assert!(text.lines().count() <= 50, "{text}");
        assert!(
            text.contains("\n    # - owners-told") && !text.contains("`wait`"),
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
