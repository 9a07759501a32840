//! Custom runbooks: dry runs that a script can rely on, missing programs, and changes that remain after an abort.

use std::{
    fmt::Write as _, fs, os::unix::fs::PermissionsExt as _, path::PathBuf, process::Command,
};

use crate::session::sim::{Healthy, Sim};
use runbook::Mode;
use ui::{abandon_text, report, undo_text};

/// One host with a dummy service and a data directory.
struct Shop {
    home: tempfile::TempDir,
}

impl Drop for Shop {
    fn drop(&mut self) {
        self.service("stop");
    }
}

impl Shop {
    fn new() -> Self {
        let shop = Self {
            home: tempfile::tempdir().unwrap(),
        };
        let script = "#!/bin/sh\ncd \"$(dirname \"$0\")\" || exit 4\nup() { [ -s pid ] && kill -0 \"$(cat pid)\" 2>/dev/null; }\n\
                      case $1 in\nstart) up || { setsid sleep 600 >/dev/null 2>&1 </dev/null & echo $! >pid; } ;;\n\
                      stop) up && kill \"$(cat pid)\"; rm -f pid ;;\nstatus) up || exit 3 ;;\nesac\nexit 0\n";
        fs::write(shop.at("search"), script).unwrap();
        fs::set_permissions(shop.at("search"), fs::Permissions::from_mode(0o755)).unwrap();
        fs::create_dir(shop.at("data")).unwrap();
        let home = shop.home.path().display();
        let inventory = format!(
            "format: 1\ncluster: {{ name: shop, practice: true }}\nservices: {{ search: {{ start: [{home}/search, start], stop: [{home}/search, \
             stop], status: [{home}/search, status], pid_file: {home}/pid }} }}\ngroups: {{ all: {{ hosts: [ {{ name: s1, reach: local, vars: {{ \
             dir: {home}/data, session_dir: {home} }} }} ] }} }}\n"
        );
        fs::write(shop.at("shop.yaml"), inventory).unwrap();
        fs::write(
            shop.at("answers.yaml"),
            "{format: 1, runbook: own, mode: recovery, plan: practice, acknowledge: {all: true}, run: {all: true}, wait: 5s}",
        )
        .unwrap();
        assert!(shop.service("start"));
        shop
    }

    fn at(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    fn service(&self, verb: &str) -> bool {
        Command::new(self.at("search"))
            .arg(verb)
            .status()
            .is_ok_and(|ended| ended.success())
    }

    fn firstlight(&self, args: &[&str]) -> (Option<i32>, String) {
        let mut command = Command::new(crate::binary());
        command
            .args(args)
            .current_dir(&self.home)
            .env("HOME", self.home.path());
        let ended = command
            .env_remove("XDG_STATE_HOME")
            .env_remove("XDG_CONFIG_HOME")
            .output()
            .unwrap();
        let said = String::from_utf8_lossy(&ended.stdout) + String::from_utf8_lossy(&ended.stderr);
        (ended.status.code(), said.into_owned())
    }

    /// Runs a runbook with these steps, each given as its `do` and further keys. `DIR` stands for the data directory.
    fn run_steps(&self, steps: &[(&str, &str)], more: &[&str]) -> (Option<i32>, String) {
        let mut text = "format: 1\nid: own\ntitle: Own\nsummary: s\nneeds: { groups: { all: { vars: [dir] } }, services: [search] }\n\
                        phases:\n  - id: work\n    title: Work\n    steps:\n"
            .to_owned();
        for (at, (action, lines)) in steps.iter().enumerate() {
            let _ = writeln!(
                text,
                "      - {{ id: s{at}, title: Step {at}, why: w, expect: e, by_hand: b, on: all, danger: changes, confirm: key, do: [{action}], {lines} }}"
            );
        }
        self.run_runbook(&text, more)
    }

    fn run_runbook(&self, text: &str, more: &[&str]) -> (Option<i32>, String) {
        fs::write(
            self.at("own.yaml"),
            text.replace("DIR", &self.at("data").display().to_string()),
        )
        .unwrap();
        let run = [
            "run",
            "./own.yaml",
            "--cluster",
            "./shop.yaml",
            "--answers",
            "answers.yaml",
            "--verbose",
        ];
        self.firstlight(&[&run, more].concat())
    }
}

const NONE: &str = "idempotent: true, undo: { none: n }";

/// Checks the dry run's prediction for the last step, given the steps before it.
#[test]
fn a_dry_run_accounts_for_earlier_steps_in_its_output_and_exit_code() {
    let shop = Shop::new();
    for (name, text) in [("data/list", "old"), ("data/new", "new")] {
        fs::write(shop.at(name), text).unwrap();
    }
    let copy = "files: { copy: { from: DIR/new, to: DIR/list } }";
    let copy_it = format!("{{ {copy} }}");
    for (before, then, code, says) in [
        // The target is renamed in the same step or an earlier one, or removed by a command that names it.
        (
            vec![],
            "{ files: { move_aside: { path: DIR/list } } }, { files: { copy: { from: DIR/new, to: DIR/list } } }",
            0,
            "would copy",
        ),
        (
            vec!["{ files: { move_aside: { path: DIR/list } } }"],
            copy_it.as_str(),
            0,
            "would copy",
        ),
        (
            vec!["{ command: { argv: [rm, DIR/list] } }"],
            &copy_it,
            0,
            "has removed",
        ),
        (
            vec!["{ command: { argv: [cat, DIR/list] } }"],
            &copy_it,
            22,
            "already exists with other content",
        ),
        (vec![], &copy_it, 22, "already exists with other content"),
        (
            vec![],
            "{ files: { copy: { from: DIR/new, to: DIR/list, rename_other: true } } }",
            0,
            "would copy",
        ),
        // A file is copied, moved or created by a command, and then needed.
        (
            vec!["{ files: { copy: { from: DIR/new, to: DIR/x } } }"],
            "{ files: { copy: { from: DIR/x, to: DIR/y } } }",
            0,
            "would copy",
        ),
        (
            vec!["{ files: { copy: { from: DIR/new, to: DIR/x } } }"],
            "{ edit: { set: { file: DIR/x, lines: { A=: '1' } } } }",
            0,
            "would edit",
        ),
        (
            vec!["{ command: { shell: 'date > DIR/x' } }"],
            "{ files: { copy: { from: DIR/x, to: DIR/y } } }",
            0,
            "has created",
        ),
        (
            vec!["{ command: { argv: [date] } }"],
            "{ files: { copy: { from: DIR/x, to: DIR/y } } }",
            16,
            "cannot tell",
        ),
        (
            vec!["{ service: { stop: search } }"],
            "{ files: { copy: { from: DIR/x, to: DIR/y } } }",
            22,
            "does not exist",
        ),
        // A file is moved away, and then needed.
        (
            vec!["{ files: { move_aside: { path: DIR/new } } }"],
            &copy_it,
            22,
            "does not exist",
        ),
        (
            vec!["{ files: { move_aside: { path: DIR } } }"],
            "{ files: { copy: { from: DIR/new, to: DIR/z } } }",
            22,
            "does not exist",
        ),
    ] {
        let mut steps: Vec<(&str, &str)> = before.iter().map(|action| (*action, NONE)).collect();
        steps.push((then, NONE));
        let (found, said) = shop.run_steps(&steps, &["--dry-run"]);
        assert!(
            found == Some(code) && said.contains(says),
            "{before:?}, {then}: {found:?}\n{said}"
        );
    }
    assert_eq!(fs::read_to_string(shop.at("data/list")).unwrap(), "old");
    assert!(shop.service("status"), "a dry run stopped it");
}

#[test]
fn a_dry_run_is_refused_by_the_guards_of_the_first_change() {
    let shop = Shop::new();
    let stop = "{ service: { stop: search } }";
    for (path, code) in [("DIR", 0), ("DIR/none", 22)] {
        let keys =
            format!("undo: inverse, guard: [ {{ files: {{ exists: {{ path: {path} }} }} }} ]");
        let (found, said) = shop.run_steps(&[(stop, &keys)], &["--dry-run"]);
        assert_eq!(found, Some(code), "{said}");
    }
    assert!(shop.service("status"), "a dry run stopped it");
}

/// A runbook that looks, and then has these steps.
fn after_a_look(look: &str, steps: &str) -> String {
    format!(
        "{{ format: 1, id: own, title: Own, needs: {{ services: [search] }}, phases: [{{ title: Work, steps: [\n\
         {{ id: look, title: Look, on: all, {look} }}, {steps}] }}] }}"
    )
}

#[test]
fn a_dry_run_fails_at_an_early_end_only_if_that_is_a_refusal() {
    let shop = Shop::new();
    for (refusal, code) in [(false, 0), (true, 22)] {
        let look = format!(
            "do: [{{ files: {{ exists: {{ path: DIR }} }} }}], ends: {{ when: {{ mode: recovery }}, outcome: no need, refusal: {refusal} }}"
        );
        let later = "{ title: Wait, do: [{ wait: { for: 1s } }] }";
        let (found, said) = shop.run_runbook(&after_a_look(&look, later), &["--dry-run"]);
        assert!(
            found == Some(code) && said.contains("would end here: no need"),
            "{said}"
        );
    }
}

#[test]
fn a_later_step_that_the_answers_skip_does_not_block_its_plan() {
    let shop = Shop::new();
    let runbook = after_a_look(
        "gates: [{ possible: { plan: {} }, say: it can run, within: 1s }]",
        "{ id: copy, title: Copy, on: all, danger: changes, confirm: key, may_skip: true, undo: inverse, do: [{ files: { copy: { from: DIR/none, to: DIR/x } } }] }",
    );
    let answers = fs::read_to_string(shop.at("answers.yaml")).unwrap();
    for (skip, is_done) in [("{}", false), ("{ copy: not needed }", true)] {
        let with_skip = answers.replace("wait: 5s", &format!("wait: 1s, skip: {skip}"));
        fs::write(shop.at("answers.yaml"), with_skip).unwrap();
        let (found, said) = shop.run_runbook(&runbook, &[]);
        assert_eq!(found == Some(0), is_done, "{said}");
        assert!(said.contains("data/none"), "{said}");
    }
}

#[test]
fn a_dry_run_takes_the_branches_of_the_run_or_says_that_a_step_may_run() {
    const FAILS: &str = "{ files: { copy: { from: DIR/none, to: DIR/x } } }";
    let shop = Shop::new();
    let read = "{ command: { argv: [echo, a], reads: true, capture: text }, register: r }";
    let stop = "{ service: { stop: search } }";
    let stop_and_read = &*format!("{stop}, {read}");
    let agreed = "inputs: [{ id: i, title: I, type: choice, choices: [a, b], default: a, agreed: { answer: b, unattended: { mode: recovery } } }]";
    let skipped = &*format!("when: {{ mode: training }}, {agreed}");
    let ends = "ends: { when: { mode: recovery }, outcome: o }";
    for (first, keys, name, comparison, code) in [
        (read, "", "outputs.r.text", "is: a", 22),
        (read, "", "outputs.r.text", "is: b", 0),
        (read, "", "outputs.r.text", "at_least: 1", 16),
        (stop_and_read, "", "outputs.r.text", "is: b", 16),
        (stop_and_read, "", "outputs.r.text", "known: true", 16),
        (read, skipped, "outputs.r.text", "known: true", 0),
        (read, agreed, "inputs.i", "is: b", 22),
        (read, agreed, "inputs.i", "is: a", 0),
        (read, skipped, "inputs.i", "is: b", 0),
        (stop, "", "session.stopped", "is: yes", 22),
        (read, "", "session.changed", "is: yes", 0),
        (read, ends, "outputs.r.text", "is: a", 0),
    ] {
        let action = FAILS.replacen(
            '{',
            &format!("{{ when: {{ text: '{{{{ {name} }}}}', {comparison} }},"),
            1,
        );
        let (found, said) = shop.run_steps(&[(first, keys), (&action, NONE)], &["--dry-run"]);
        assert_eq!(found, Some(code), "{first}, {keys}, {action}\n{said}");
    }
    let unless = &*format!("{NONE}, unless: {{ text: '{{{{ session.stopped }}}}', is: yes }}");
    let may_stop = "{ command: { argv: [echo, a], capture: text }, register: r }, \
        { when: { text: '{{ outputs.r.text }}', is: a }, service: { stop: search } }";
    for (first, code) in [(read, 22), (stop, 0), (may_stop, 16)] {
        let (found, said) = shop.run_steps(&[(first, NONE), (FAILS, unless)], &["--dry-run"]);
        assert_eq!(found, Some(code), "{said}");
    }
    // It fails only if the action before it does not run.
    let creates =
        "{ when: { text: '{{ outputs.r.text }}', is: a }, command: { shell: 'date > DIR/none' } }";
    let (code, said) = shop.run_steps(
        &[(stop_and_read, ""), (creates, NONE), (FAILS, NONE)],
        &["--dry-run"],
    );
    assert!(code == Some(16) && said.contains("may run"), "{said}");
}

/// The command ends only when its first line has reached the file that gets Firstlight's output.
#[test]
#[ignore = "long"]
fn a_long_command_shows_its_output_its_limit_and_its_lines() {
    let shop = Shop::new();
    let command = r#"{ command: { strict: true, shell: "echo early\nuntil grep -q '1 [|] early' DIR/said; do sleep 0.1; done\necho late" } }"#;
    let keys = format!(
        "{NONE}, timeout: 50s, gates: [ {{ command: {{ argv: [echo, 3], reads: true, output: {{ is: 3, at_least: 2 }} }} }} ]"
    );
    let (code, said) = shop.run_steps(&[(command, &keys)], &["--dry-run"]);
    assert_eq!(code, Some(0), "{said}");
    let with_copy = |args: &str| {
        let mut shell = Command::new("sh");
        shell.args([
            "-c",
            &format!("\"$0\" {args} --cluster ./shop.yaml | tee data/said"),
            crate::binary(),
        ]);
        shell
            .current_dir(&shop.home)
            .env("HOME", shop.home.path())
            .env_remove("XDG_STATE_HOME");
        let (_, said) = crate::driver::plain::answered(&mut shell);
        assert!(
            said.matches("s1 | early").count() == 1 && said.contains("s1 | late"),
            "{said}"
        );
        said
    };
    assert!(
        with_copy("run ./own.yaml --answers answers.yaml --verbose").contains("it printed “3”")
    );
    assert!(
        with_copy("start ./own.yaml --plain --mode recovery")
            .contains("each action is stopped after 50s")
    );
    let (_, plan) = shop.firstlight(&["plan", "./own.yaml"]);
    assert!(plan.contains("time limit: 50s"), "{plan}");
    let (_, report) = shop.firstlight(&["report", "last"]);
    assert!(report.contains("echo early\n    until"), "{report}");
}

#[test]
fn an_abort_interrupts_a_copy_but_no_command() {
    for (action, is_interrupted) in [
        ("files: { copy_dir: { from: /a/b, to: /a/c } }", true),
        ("command: { argv: [cp] }", false),
    ] {
        let runbook = format!(
            "{{ format: 1, id: own, title: t, summary: s, phases: [ {{ id: p, title: t, steps: [ {{ id: s, title: t, why: w, expect: e, \
             by_hand: b, danger: changes, confirm: key, {NONE}, do: [ {{ {action} }} ] }} ] }} ] }}"
        );
        let mut sim = Sim::new(&runbook, Mode::Recovery, Healthy);
        sim.begin();
        sim.run().unwrap();
        let abort = session::Command::Abandon {
            reason: "it takes too long".to_owned(),
        };
        let decided = session::decide(&sim.state, sim.state.last_event_at, &abort);
        assert_eq!(
            decided.ok().map(|decided| decided.effects),
            is_interrupted.then(|| vec![session::Effect::Interrupt(session::AttemptId(1))])
        );
    }
}

/// Firstlight detects a missing program before it stops anything, even if only a later check needs it. Running it again
/// continues without the program.
#[test]
fn a_missing_program_is_detected_before_anything_is_stopped() {
    let shop = Shop::new();
    let stop = ("{ service: { stop: search } }", "undo: inverse");
    for check in [
        "gates: [ { command: { argv: [no-such-tool, DIR], reads: true }, within: 2s } ]",
        "gates: [ { command: { shell: 'cat /dev/null | no-such-tool', reads: true }, within: 2s } ]",
        "guard: [ { command: { argv: [no-such-tool], reads: true } } ]",
    ] {
        let lines = format!("{NONE}, {check}");
        let steps = [
            stop,
            ("{ command: { argv: [touch, DIR/x] } }", lines.as_str()),
        ];
        let (code, said) = shop.run_steps(&steps, &["--dry-run"]);
        assert!(
            code == Some(22) && said.contains("no-such-tool, which is not installed on s1"),
            "{check}: {said}"
        );
        let (code, said) = shop.run_steps(&steps, &[]);
        assert!(
            code == Some(7) && said.contains("\u{201c}Step 1\u{201d} needs no-such-tool"),
            "{check}: {said}"
        );
        assert!(shop.service("status"), "{check}: it was stopped");
    }
    // A program that an earlier step installs does not count as missing.
    let install = "printf '#!/bin/sh\\n' > DIR/no-such-tool; chmod +x DIR/no-such-tool";
    let lines =
        format!("{NONE}, gates: [ {{ command: {{ argv: [DIR/no-such-tool], reads: true }} }} ]");
    let install = format!(
        "{{ command: {{ shell: \"{}\" }} }}",
        install.replace('\\', "\\\\")
    );
    let (code, said) = shop.run_steps(
        &[
            (install.as_str(), NONE),
            ("{ command: { argv: [touch, DIR/x] } }", &lines),
        ],
        &[],
    );
    assert_eq!(code, Some(0), "{said}");
}

/// The runbook that `new` writes can run repeatedly. `lint` warns if the `settles` line that allows this is removed.
#[test]
fn a_new_runbook_runs_twice() {
    let shop = Shop::new();
    assert_eq!(shop.firstlight(&["new", "first"]).0, Some(0));
    let answers = "{format: 1, runbook: first, mode: recovery, plan: practice, acknowledge: {all: true}, run: {all: true}, inputs: {go: go on}}";
    fs::write(shop.at("answers.yaml"), answers).unwrap();
    let inventory = fs::read_to_string(shop.at("shop.yaml"))
        .unwrap()
        .replace("groups: { all:", "groups: { servers:");
    fs::write(shop.at("shop.yaml"), inventory).unwrap();
    for _ in 0..2 {
        let (code, said) = shop.firstlight(&[
            "run",
            "first",
            "--cluster",
            "./shop.yaml",
            "--answers",
            "answers.yaml",
        ]);
        assert_eq!(code, Some(0), "{said}");
        assert!(shop.at("data/marked").exists());
    }
    let own = shop.at(".config/firstlight/runbooks/first.yaml");
    let without = fs::read_to_string(&own)
        .unwrap()
        .replace("        settles: [mark]\n", "");
    fs::write(&own, without).unwrap();
    let (_, said) = shop.firstlight(&["lint", "first"]);
    assert!(
        said.contains("warning") && said.contains("settles: [mark]"),
        "{said}"
    );
}

const BY_PERSON: &str = "
format: 1
id: pause
title: Switch over
summary: s
phases:
  - id: switch
    title: Switch
    steps:
      - id: importer
        title: Have the importer paused
        why: w
        expect: e
        by_hand: call marketing
        danger: changes
        confirm: key
        checklist: [ { id: paused, text: It is paused } ]
        undo: { none: call extension 4711 }
      - id: look
        title: Look
        why: w
        expect: e
        by_hand: b
        danger: reads
        confirm: key
        checklist: [ { id: seen, text: It was seen } ]
      - id: next
        title: Switch
        why: w
        expect: e
        by_hand: b
        danger: changes
        confirm: key
        idempotent: true
        do: [ { command: { argv: [touch, x] } } ]
        undo: { none: a switch does no harm }
";

/// Before and after an abort, every summary mentions a change that has no undo.
#[test]
fn changes_without_an_undo_are_reported_before_and_after_an_abort() {
    let mut sim = Sim::new(BY_PERSON, Mode::Recovery, Healthy);
    sim.begin();
    assert!(abandon_text(&sim.state, 100).contains("Nothing was changed"));
    for _ in 0..2 {
        sim.tick_all();
        sim.run().unwrap();
        sim.settle(10);
    }
    let told = |state: &session::State| {
        let all = [
            undo_text(state),
            report::brief(state, state.last_event_at, true),
        ];
        assert!(
            all[0].contains("4711") && (!state.is_over() || all[1].contains("4711")),
            "{all:?}"
        );
        assert!(
            !all.concat().contains("othing was changed")
                && !all.concat().contains("Nothing is left"),
            "{all:?}"
        );
        assert_eq!(
            state.irreversible_changes().len(),
            1,
            "a step that only looks changes nothing"
        );
    };
    told(&sim.state);
    let before = abandon_text(&sim.state, 100);
    assert!(
        before.contains("4711") && !before.contains("Nothing was changed"),
        "{before}"
    );
    sim.send(&session::Command::Abandon {
        reason: "too late today".to_owned(),
    })
    .unwrap();
    sim.settle(20);
    while !sim.state.is_over() {
        sim.run().unwrap();
        sim.settle(20);
    }
    told(&sim.state);
}

#[test]
fn a_completed_session_lists_no_leftover_changes() {
    let mut sim = Sim::new(BY_PERSON, Mode::Recovery, Healthy);
    sim.begin();
    for _ in 0..3 {
        sim.tick_all();
        sim.run().unwrap();
        sim.settle(10);
    }
    assert!(sim.state.is_over() && sim.state.irreversible_changes().is_empty());
}

#[test]
fn an_excluded_host_is_repaired_only_if_it_passes_the_final_checks() {
    let shop = Shop::new();
    let home = shop.home.path().display();
    let host = |name: &str, dir: &str| {
        format!(
            "{{ name: {name}, reach: local, vars: {{ dir: {home}/{dir}, session_dir: {home} }} }}"
        )
    };
    let inventory = format!(
        "{{ format: 1, cluster: {{ name: shop, practice: true }}, groups: {{ all: {{ hosts: [{}, {}] }} }} }}",
        host("s1", "data"),
        host("s2", "."),
    );
    let runbook = r#"
format: 1
id: own
title: Own
summary: s
needs: { groups: { all: { vars: [dir], remain: "1" } } }
phases:
  - id: work
    title: Work
    steps:
      - { id: make, title: Make, why: w, expect: e, by_hand: b, on: all, danger: changes, confirm: key, idempotent: true,
          do: [{ command: { argv: [touch, "{{ host.dir }}/made"] } }], undo: { unneeded: it stays }, on_return: Make it.,
          gates: [{ files: { exists: { path: "{{ host.dir }}/made" } } }] }
  - id: end
    title: End
    always: true
    serves: true
    steps:
      - { id: up, title: Up, why: w, expect: e, by_hand: b, on: all, danger: reads,
          gates: [{ files: { exists: { path: "{{ host.dir }}/made" } } }] }
"#;
    let answers = "{format: 1, runbook: own, mode: recovery, plan: practice, acknowledge: {all: true}, run: {all: true}, \
                   leave_out: {s2: it has no power}}";
    for (name, text) in [
        ("shop.yaml", &*inventory),
        ("own.yaml", runbook),
        ("answers.yaml", answers),
    ] {
        fs::write(shop.at(name), text).unwrap();
    }
    let (_, said) = shop.firstlight(&[
        "run",
        "./own.yaml",
        "--cluster",
        "./shop.yaml",
        "--answers",
        "answers.yaml",
    ]);
    assert!(shop.at("data/made").exists(), "{said}");

    let settle = ["settle", "s2", "--because", "it has power again"];
    let (code, said) = shop.firstlight(&settle);
    assert!(
        code != Some(0) && said.contains("s2 is not repaired yet"),
        "{said}"
    );
    fs::write(shop.at("made"), "").unwrap();
    let (code, said) = shop.firstlight(&settle);
    assert_eq!(code, Some(0), "{said}");
}

#[test]
fn doctor_runs_every_final_check_of_a_step() {
    let shop = Shop::new();
    let runbook = "format: 1\nid: own\ntitle: Own\nsummary: s\nneeds: { groups: { all: { vars: [dir] } }, services: [search] }\nphases:\n  \
        - id: end\n    title: End\n    always: true\n    serves: true\n    steps:\n      \
        - { id: up, title: Up, why: w, expect: e, by_hand: b, on: all, danger: reads, confirm: none, gates: [\
        { service: { running: search } }, { files: { exists: { path: '{{ host.dir }}/index' } } }] }\n";
    let own = shop.at(".config/firstlight/runbooks");
    fs::create_dir_all(&own).unwrap();
    fs::write(own.join("own.yaml"), runbook.replace("[search]", "[serch]")).unwrap();
    let (code, said) = shop.firstlight(&["doctor", "./shop.yaml"]);
    assert!(
        code == Some(16) && said.contains("firstlight lint own"),
        "{said}"
    );
    fs::write(own.join("own.yaml"), runbook).unwrap();
    let (code, said) = shop.firstlight(&["doctor", "./shop.yaml"]);
    assert!(code == Some(22) && said.contains("index"), "{said}");
    fs::write(shop.at("data/index"), "").unwrap();
    let (code, said) = shop.firstlight(&["doctor", "./shop.yaml"]);
    assert_eq!(code, Some(0), "{said}");
}

/// Runs a runbook with one step in the simulation. `phase` has further keys of its phase.
fn begin_one_step(phase: &str, step: &str) -> Sim<Healthy> {
    let runbook = format!(
        "{{ format: 1, id: own, title: Own, summary: s, needs: {{ groups: {{ schedulers: {{}} }} }}, phases: [{{ id: p, title: P, {phase} \
         steps: [{{ id: s, title: S, why: w, expect: e, by_hand: b, on: schedulers, danger: reads, confirm: none, {step} }}] }}] }}"
    );
    let mut sim = Sim::new(&runbook, Mode::Recovery, Healthy);
    sim.begin();
    sim.settle(100);
    sim
}

#[test]
fn a_final_step_whose_gates_do_not_apply_does_not_show_that_the_cluster_is_up() {
    for (mode, expected) in [
        ("recovery", session::Availability::Up),
        ("training", session::Availability::Unknown),
    ] {
        let gates = format!(
            "gates: [{{ files: {{ exists: {{ path: /x }} }}, say: x, when: {{ mode: {mode} }} }}]"
        );
        let sim = begin_one_step("serves: true,", &gates);
        assert!(sim.state.is_over());
        assert_eq!(sim.state.cluster_health().unwrap().availability, expected);
    }
}

#[test]
fn a_pick_that_is_answered_with_first_renders_as_the_value_of_that_entry() {
    let runbook = "{ format: 1, id: own, title: Own, summary: s, needs: { groups: { schedulers: {} } }, phases: [{ id: p, title: P, steps: [\
        { id: list, title: L, why: w, expect: e, by_hand: b, on: schedulers, danger: reads, confirm: none, do: [{ backups: { dir: /b }, register: all }] }, \
        { id: pick, title: K, why: w, expect: e, by_hand: b, danger: reads, confirm: key, \
          inputs: [{ id: backup, title: B, type: pick, from: all, list: backups, value: path }] }] }] }";
    let mut sim = Sim::new(runbook, Mode::Recovery, Healthy);
    sim.begin();
    sim.settle(100);
    sim.answer_input("backup", "first").unwrap();
    let rendered = session::RenderContext::local(&sim.state).render(&"{{ inputs.backup }}".into());
    assert_eq!(rendered.unwrap(), "/s3/scheduler-backup-2026-03-01-03-00");
}

#[test]
fn a_kill_is_refused_if_the_processes_cannot_be_listed() {
    let shop = Shop::new();
    let inventory = fs::read_to_string(shop.at("shop.yaml")).unwrap();
    let pid_file = format!("pid_file: {}", shop.at("pid").display());
    let unreadable = format!("pid_file: {}", shop.at("data").display());
    fs::write(
        shop.at("shop.yaml"),
        inventory.replace(&pid_file, &unreadable),
    )
    .unwrap();
    let (code, said) = shop.run_steps(&[("{ service: { kill: { service: search } } }", NONE)], &[]);
    assert!(
        code != Some(0) && said.contains("cannot be listed"),
        "{said}"
    );
    assert!(shop.service("status"));
}

#[test]
fn a_strict_shell_fails_at_any_failed_command() {
    for (line, strict, succeeds) in [
        ("false | cat", true, false),
        ("false; true", true, false),
        ("x=$(false; true)", true, false),
        ("false || true; echo {{ host.dir }} | cat", true, true),
        ("false | cat; false; true", false, true),
    ] {
        let shop = Shop::new();
        let action = format!("{{ command: {{ shell: '{line}; touch DIR/x', strict: {strict} }} }}");
        let (code, said) = shop.run_steps(&[(&action, NONE)], &[]);
        assert_eq!(
            (code == Some(0), shop.at("data/x").exists()),
            (succeeds, succeeds),
            "{line}: {said}"
        );
    }
}

#[test]
fn a_sourced_file_and_a_directory_with_a_programs_name_are_no_missing_programs() {
    let shop = Shop::new();
    fs::write(shop.at("data/functions"), "mark() { touch \"$1\"; }\n").unwrap();
    fs::create_dir(shop.at("date")).unwrap();
    let action = "{ command: { shell: 'date; . DIR/functions; mark DIR/x', strict: true } }";
    for more in [&["--dry-run"][..], &[]] {
        let (code, said) = shop.run_steps(&[(action, NONE)], more);
        assert_eq!(code, Some(0), "{said}");
    }
}

#[test]
fn a_pid_file_may_have_more_lines() {
    let shop = Shop::new();
    let pid = fs::read_to_string(shop.at("pid")).unwrap();
    let more = "/var/lib/postgresql/15/main\n1700000000\n5432\n/var/run/postgresql\nlocalhost\n  5432001  32768\nready\n";
    fs::write(shop.at("postmaster.pid"), pid + more).unwrap();
    let inventory = fs::read_to_string(shop.at("shop.yaml")).unwrap();
    fs::write(
        shop.at("shop.yaml"),
        inventory.replace("/pid ", "/postmaster.pid "),
    )
    .unwrap();
    let guard = format!("{NONE}, guard: [{{ process: {{ present: search }} }}]");
    let (code, said) = shop.run_steps(&[("{ command: { argv: [touch, DIR/x] } }", &guard)], &[]);
    assert_eq!(code, Some(0), "{said}");
}

#[test]
fn a_file_without_an_end_is_refused() {
    let shop = Shop::new();
    shop.run_steps(&[("{ command: { argv: [date] } }", NONE)], &["--dry-run"]);
    fs::File::create(shop.at("large.yaml"))
        .unwrap()
        .set_len(1 << 36)
        .unwrap();
    for file in ["/dev/zero", "./large.yaml"] {
        for args in [
            &["lint", file][..],
            &["plan", "./own.yaml", "--cluster", file],
            &[
                "run",
                "./own.yaml",
                "--cluster",
                "./shop.yaml",
                "--answers",
                file,
            ],
        ] {
            let (code, said) = shop.firstlight(args);
            assert!(
                code == Some(3) && said.contains("more than the 1048576 allowed"),
                "{args:?}: {said}"
            );
        }
    }
}

/// Runs the first two steps of a runbook like [`BY_PERSON`], and aborts.
fn abort_after_two_steps(runbook: &str) -> Sim<Healthy> {
    let mut sim = Sim::new(runbook, Mode::Recovery, Healthy);
    sim.begin();
    for _ in 0..2 {
        sim.tick_all();
        sim.run().unwrap();
        sim.settle(10);
    }
    let reason = "too late today".to_owned();
    sim.send(&session::Command::Abandon { reason }).unwrap();
    for _ in 0..5 {
        sim.settle(20);
        if !sim.state.is_over() {
            sim.run().unwrap();
        }
    }
    assert!(sim.state.is_over());
    sim
}

#[test]
fn a_check_after_an_abort_settles_nothing() {
    let with_undo = BY_PERSON.replace(
        "undo: { none: call extension 4711 }",
        "do: [{ command: { argv: [pause] } }]\n        undo: [{ command: { argv: [resume] } }]",
    );
    let last_phase = |phase: &str, step: &str| {
        format!(
            "  - {{ id: end, title: E, {phase}: true, steps: [{{ id: keep, title: K, why: w, expect: e, by_hand: b, \
             gates: [{{ files: {{ exists: {{ path: /x }} }} }}], settles: [importer], {step} }}] }}\n"
        )
    };
    for phase in ["serves", "always"] {
        let check = last_phase(phase, "danger: reads");
        let sim = abort_after_two_steps(&format!("{BY_PERSON}{check}"));
        assert!(undo_text(&sim.state).contains("4711"), "{phase}");
        let sim = abort_after_two_steps(&format!("{with_undo}{check}"));
        assert!(
            matches!(sim.state.undo[0].status, session::UndoStatus::Undone { .. }),
            "{phase}"
        );
    }
    let resumes = last_phase(
        "always",
        "danger: changes, confirm: key, do: [{ command: { argv: [resume] } }], undo: { unneeded: u }",
    );
    let sim = abort_after_two_steps(&format!("{BY_PERSON}{resumes}"));
    assert!(sim.state.irreversible_changes().is_empty());
}

#[test]
fn the_id_of_the_added_undo_is_reserved_but_no_dead_end() {
    let runbook = BY_PERSON.replace("id: look", "id: put-back-changes");
    let problems = runbook::lint::lint_source("own.yaml", runbook.as_bytes());
    assert!(
        problems.has_errors()
            && problems
                .to_string()
                .contains("`put-back-changes` is reserved")
    );
    abort_after_two_steps(&runbook);
}

#[test]
fn a_later_part_of_a_condition_decides_if_the_first_is_unknown() {
    let sim = begin_one_step("", "gates: [{ files: { exists: { path: /x } } }]");
    let evaluate = |key: &str, mode: &str| {
        let parts = serde_json::json!([{ "text": "{{ cluster.name }}", "at_least": "1" }, { "mode": mode }]);
        let condition = serde_json::from_value(serde_json::json!({ key: parts })).unwrap();
        session::RenderContext::local(&sim.state)
            .evaluate(&condition)
            .ok()
    };
    assert_eq!(
        [evaluate("any", "recovery"), evaluate("all", "training")],
        [Some(true), Some(false)]
    );
    assert_eq!(
        [evaluate("any", "training"), evaluate("all", "recovery")],
        [None, None]
    );
}
