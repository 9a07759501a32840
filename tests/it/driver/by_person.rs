//! Small runbooks in plain and headless mode: the text shown before a question, the advice at the
//! end, and a run that survives a lost connection.

use std::{
    fs,
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use rustix::process::{Pid, Signal, kill_process};

use crate::{driver::plain::answered, ui::terminal::WorkDir};

/// Longest wait for anything.
const BOUND: Duration = Duration::from_mins(1);

/// A question, a manual step, and a step that waits for a file.
const RUNBOOK: &str = r#"
format: 1
id: keep
title: Keep one copy
summary: Three servers have a copy each.
phases:
  - id: work
    title: Work
    steps:
      - id: choose
        title: Choose the copy
        why: w
        expect: e
        by_hand: compare them
        danger: reads
        confirm: key
        inputs:
          - id: copy
            title: Which one is kept?
            type: choice
            choices:
              - { choice: oslo, means: the one of Monday }
              - { choice: turin, means: the one of Tuesday }
            default: turin
      - id: call
        title: Have the importer paused
        why: w
        expect: Marketing says that it is paused.
        by_hand: call extension 4711, and ask them to pause job 38
        danger: changes
        confirm: key
        undo: { none: marketing lets it run again }
      - id: wait
        title: Compact it
        why: w
        expect: e
        by_hand: wait
        danger: changes
        confirm: key
        do: [ { command: { shell: "touch began; until [ -e go ]; do sleep 0.1; done" } } ]
        undo: { none: it is smaller }
  - id: end
    title: Check
    serves: true
    steps:
      - id: up
        title: See whether it is up
        why: w
        expect: e
        by_hand: ls up
        danger: reads
        gates: [ { files: { exists: { path: DIRup } }, within: 1s } ]
"#;

const INVENTORY: &str = "{format: 1, cluster: {name: attic, practice: true}, groups: {}}";
const ANSWERS: &str = "{format: 1, runbook: keep, mode: recovery, plan: practice, acknowledge: {all: true}, run: {all: true}, wait: 60s}";

/// Creates a working directory with the runbook, the inventory and the answers.
fn place() -> WorkDir {
    let place = WorkDir::new();
    let dir = place.path("").display().to_string();
    let runbook = RUNBOOK
        .replace("DIR", &dir)
        .replace("touch began", &format!("cd {dir}; touch began"));
    fs::write(place.path("keep.yaml"), runbook).unwrap();
    fs::write(place.path("attic.yaml"), INVENTORY).unwrap();
    fs::write(place.path("answers.yaml"), ANSWERS).unwrap();
    place
}

fn program(place: &WorkDir, name: &str, args: &[&str]) -> Command {
    let mut command = Command::new(name);
    command
        .args(args)
        .current_dir(place.path(""))
        .env("XDG_STATE_HOME", place.path("state"));
    command
}

#[test]
fn plain_mode_shows_choices_and_instructions_before_asking() {
    let place = place();
    fs::write(place.path("go"), "").unwrap();
    fs::write(place.path("up"), "").unwrap();
    let args = ["start", "keep.yaml", "--cluster", "./attic.yaml", "--plain"];
    let (code, said) = answered(&mut program(&place, crate::binary(), &args));
    assert_eq!(code, Some(0), "{said}");
    let at = |words: &str| {
        said.find(words)
            .unwrap_or_else(|| panic!("{words:?} is not in\n{said}"))
    };
    assert!(
        at("1 oslo   the one of Monday") < at("2 turin  the one of Tuesday"),
        "{said}"
    );
    assert!(
        at("2 turin  the one of Tuesday") < at("Choose a number [2]"),
        "{said}"
    );
    let title = at("Have the importer paused");
    assert!(
        title < at("pause job 38") && said[title..].contains("Continue? [yes]"),
        "{said}"
    );
}

#[test]
fn run_under_nohup_survives_sighup_and_its_advice_works() {
    let place = place();
    let args = [
        crate::binary(),
        "run",
        "keep.yaml",
        "--cluster",
        "./attic.yaml",
        "--answers",
        "answers.yaml",
    ];
    let said = fs::File::create(place.path("said")).unwrap();
    let mut run = program(&place, "nohup", &args);
    let mut run = run
        .stdin(Stdio::null())
        .stderr(said.try_clone().unwrap())
        .stdout(said)
        .spawn()
        .unwrap();
    let end = Instant::now() + BOUND;
    while !place.path("began").exists() && Instant::now() < end && run.try_wait().unwrap().is_none()
    {
        std::thread::sleep(Duration::from_millis(50));
    }
    kill_process(Pid::from_child(&run), Signal::HUP).unwrap();
    fs::write(place.path("go"), "").unwrap();
    let code = run.wait().unwrap().code();
    let said = fs::read_to_string(place.path("said")).unwrap();
    assert!(
        !said.contains("SIGHUP") && said.contains("Compact it"),
        "{code:?}: {said}"
    );
    // The cluster is down, so the advice is a new session with the same runbook, given by its path.
    let brief = program(&place, crate::binary(), &["brief", "last"])
        .output()
        .unwrap();
    let brief = String::from_utf8(brief.stdout).unwrap();
    let advised = brief
        .lines()
        .find_map(|line| line.split_once("firstlight start ")?.1.split('`').next());
    let words: Vec<&str> = advised
        .unwrap_or_else(|| panic!("{brief}"))
        .split_whitespace()
        .collect();
    let plan = program(&place, crate::binary(), &["plan"])
        .args(&words)
        .output()
        .unwrap();
    assert!(
        String::from_utf8_lossy(&plan.stdout).contains("Keep one copy"),
        "{words:?}: {plan:?}"
    );
}
