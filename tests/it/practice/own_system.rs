//! Custom practice systems: failures of their scripts are handled, and nothing is left running.

use std::{fs, os::unix::fs::PermissionsExt as _, path::PathBuf};

use rustix::process::{Pid, Signal};

use crate::e2e::rig::{Rig, SHORT, wait_for};

/// A copy of the system that `new --practice` writes.
struct System {
    rig: Rig,
    dir: String,
}

impl System {
    fn new() -> Self {
        let rig = Rig::bare();
        let dir = rig.path("clocks").display().to_string();
        rig.run(&["new", "--practice", &dir]).expect(0);
        Self { rig, dir }
    }

    fn write(&self, name: &str, text: &str) {
        let path = PathBuf::from(&self.dir).join(name);
        fs::write(&path, text).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// The directory of its running copy.
    fn copy(&self) -> PathBuf {
        let copies = self.rig.state().join("firstlight/practice");
        let mut copies = fs::read_dir(copies).unwrap();
        copies.next().unwrap().unwrap().path()
    }

    fn pid(&self, file: &str) -> Pid {
        let text = fs::read_to_string(self.copy().join(file)).unwrap();
        Pid::from_raw(text.trim().parse().unwrap()).unwrap()
    }
}

/// A process that has ended and is still listed has no command line.
fn runs(pid: Pid) -> bool {
    let command = format!("/proc/{}/cmdline", pid.as_raw_nonzero());
    fs::read(command).is_ok_and(|command| !command.is_empty())
}

#[test]
#[ignore = "long"]
fn a_failed_script_is_explained_and_leaves_nothing_running() {
    let system = System::new();
    // `down` does not know this process, which also ignores SIGTERM.
    system.write(
        "up",
        "#!/bin/sh\nsetsid sh -c 'trap \"\" TERM; while :; do sleep 1; done' >/dev/null 2>&1 &\necho $! >rest\necho no \
         disk for the database\nexit 7\n",
    );
    let ran = system
        .rig
        .run(&["practice", &system.dir, "--headless"])
        .expect(3);
    for says in [
        "`up`",
        "exit status: 7",
        "no disk for the database",
        "left processes running, and Firstlight stopped them: sh (",
    ] {
        assert!(ran.err.contains(says), "{says}: {}", ran.err);
    }
    assert!(!runs(system.pid("rest")));
}

#[test]
fn a_system_without_a_session_runs_until_it_is_stopped() {
    let system = System::new();
    let up = system.rig.run(&["practice", &system.dir, "up"]).expect(0);
    assert!(up.err.contains("practice.yaml"), "{}", up.err);
    let pid = system.pid("a/pid");
    assert!(runs(pid));
    assert!(
        !system.copy().join("b/pid").exists(),
        "the first damage is that b has crashed"
    );
    system.rig.run(&["practice", &system.dir, "down"]).expect(0);
    assert!(!runs(pid));
    system
        .rig
        .run(&["practice", &system.dir, "--scenario", "quake"])
        .expect(3);
    system.rig.run(&["practice", "clokcs"]).expect(2);
    system
        .rig
        .run(&["new", "--practice", &system.dir])
        .expect(3);
}

/// Ctrl-C while `up` is still running.
#[test]
fn an_interrupted_start_is_undone() {
    let system = System::new();
    system.write("up", "#!/bin/sh\nsleep 100 &\necho $! >rest\nsleep 100\n");
    let practice = system.rig.start(&["practice", &system.dir, "--headless"]);
    let copies = system.rig.state().join("firstlight/practice");
    let pid = wait_for("the script", SHORT, || {
        let copy = fs::read_dir(&copies).ok()?.next()?.ok()?.path();
        let text = fs::read_to_string(copy.join("rest")).ok()?;
        Pid::from_raw(text.trim().parse().ok()?)
    });
    practice.signal(Signal::INT);
    let ran = practice.wait(SHORT).expect(11);
    assert!(ran.err.contains("was stopped by SIGINT"), "{}", ran.err);
    assert!(!runs(pid));
}

#[test]
fn mistakes_are_found_before_anything_starts() {
    let system = System::new();
    let inventory = fs::read_to_string(PathBuf::from(&system.dir).join("practice.yaml")).unwrap();
    // The comments at its top name the same keys.
    let inventory = &inventory[inventory.find("format: 1").unwrap()..];
    for (right, wrong, says) in [
        ("practice: true", "practice: false", "practice: true"),
        (
            "reach: local",
            "reach: { ssh: { to: root@a.example } }",
            "another machine",
        ),
        ("practice.dir", "practice.home", "practice.home"),
        ("vars: { dir:", "vars: { dri:", "dir"),
    ] {
        system.write("practice.yaml", &inventory.replacen(right, wrong, 1));
        for args in [
            &["lint", &system.dir][..],
            &["practice", &system.dir, "--headless"],
            &["drill", &system.dir, "--headless"],
        ] {
            let ran = system.rig.run(args).expect(3);
            assert!(ran.err.contains(says), "{args:?}: {}", ran.err);
        }
    }
    assert!(!system.rig.state().join("firstlight/practice").exists());
}

/// The session is killed after the repair began, the next person continues it, and another clock stops meanwhile.
#[test]
#[ignore = "long"]
fn a_drill_applies_custom_surprises() {
    let system = System::new();
    let surprises = system.rig.file(
        "monday.yaml",
        "format: 1\nsystem: clocks\nsurprises:\n  - { while: decide, event: crashed }\n  - { after: settings, event: session-killed }\n",
    );
    system.rig.run(&["lint", &surprises]).expect(0);
    system
        .rig
        .run(&["plan", &system.dir, "--outline"])
        .expect(0);
    let args = [
        "drill",
        &system.dir,
        "--headless",
        "--scenario",
        "settings",
        "--surprises",
        &surprises,
    ];
    let ran = system.rig.run(&args).expect(0);
    let (before, page) = ran.out.split_once("DEBRIEF").unwrap();
    assert!(!before.contains("were damaged"), "{before}");
    for says in [
        "The settings of b were damaged",
        "“crashed” was added",
        "The next person continued it",
        "lesson      Take the settings of a",
    ] {
        assert!(page.contains(says), "{says}: {page}");
    }
    assert!(!page.contains("lost "), "nothing is counted: {page}");
    let list = system.rig.run(&["drills", "--format", "csv"]).expect(0).out;
    assert!(list.contains("clocks,"), "{list}");
}

/// Nobody can continue a session whose cluster is gone, so `resume` must not offer it.
#[test]
fn a_new_cluster_closes_the_session_of_the_old_one() {
    let system = System::new();
    let path = PathBuf::from(&system.dir).join("answers.yaml");
    let answers = fs::read_to_string(&path).unwrap();
    system.write(
        "answers.yaml",
        &answers.replace("run: { all: true }", "run: { only: [settings] }"),
    );
    let practise = ["practice", &system.dir, "--headless", "--fresh"];
    system.rig.run(&practise).expect(4);
    system.rig.run(&practise).expect(4);
    let sessions = system.rig.run(&["sessions"]).expect(0).out;
    let closed: Vec<bool> = sessions
        .lines()
        .map(|line| line.contains("its practice cluster was replaced"))
        .collect();
    assert_eq!(closed, [false, true], "{sessions}");
}

/// The system was stopped meanwhile. Its damage is still there when it starts again.
#[test]
#[ignore = "long"]
fn resume_restarts_the_system_and_continues_the_session() {
    let system = System::new();
    let path = PathBuf::from(&system.dir).join("answers.yaml");
    let answers = fs::read_to_string(&path).unwrap();
    system.write(
        "answers.yaml",
        &answers.replace("run: { all: true }", "run: { only: [settings] }"),
    );
    system
        .rig
        .run(&["practice", &system.dir, "--headless"])
        .expect(4);
    let clock = |server: &str| system.copy().join(server).join("pid").exists();
    assert!(!clock("a") && !clock("b"));
    // A new session is refused, because it would replace the unfinished session's cluster.
    system
        .rig
        .run(&["practice", &system.dir, "--headless"])
        .expect(3);
    let good = system.rig.file("good.yaml", &answers);
    let ran = system
        .rig
        .run(&["resume", "last", "--answers", &good])
        .expect(0);
    assert!(ran.out.contains("start service clock (b)"), "{}", ran.out);
    assert!(!clock("a") && !clock("b"));
}

/// Adds steps before the clocks' own.
fn with_steps(system: &System, steps: &str) {
    let runbook = fs::read_to_string(PathBuf::from(&system.dir).join("runbook.yaml")).unwrap();
    system.write(
        "runbook.yaml",
        &runbook.replace(
            "      - id: settings\n",
            &format!("{steps}      - id: settings\n"),
        ),
    );
}

/// A step that writes a line into the file `notes`.
fn note_step(id: &str, undo: &str) -> String {
    format!(
        "      - {{ id: {id}, title: Note {id}, on: {{ host: a }}, danger: changes, confirm: key, idempotent: true, undo: {undo}, \
         do: [command: {{ shell: 'echo {id} >>{{{{ host.dir }}}}/notes' }}], gates: [command: {{ argv: ['true'], reads: true }}] }}\n"
    )
}

#[test]
fn an_abort_after_each_step_finds_a_wrong_undo_behind_a_change_that_stays() {
    let system = System::new();
    let run = |code| {
        system
            .rig
            .run(&[
                "practice",
                &system.dir,
                "--abort-everywhere",
                "--scenario",
                "settings",
            ])
            .expect(code)
            .out
    };
    let words = |out: String| out.split_whitespace().collect::<Vec<_>>().join(" ");
    assert_eq!(
        words(run(0)),
        "abort after result Repair the settings undone Start the clocks undone"
    );

    with_steps(
        &system,
        &(note_step("sent", "{ none: it is sent }")
            + &note_step("kept", "[command: { argv: [sync] }]")),
    );
    system.write("state", "#!/bin/sh\ncat notes 2>/dev/null; true\n");
    let out = words(run(14));
    assert!(
        out.contains(
            "Note sent stays, as declared: it is sent Note kept DIFFERS: it has “kept”. See"
        ),
        "{out}"
    );

    system.write("state", "#!/bin/sh\n");
    assert!(run(16).contains("`state` does not show its change"));
    fs::remove_file(PathBuf::from(&system.dir).join("state")).unwrap();
    assert!(run(0).contains("NOTHING WAS COMPARED"));
}

#[test]
fn what_reaches_beyond_the_system_is_named_and_not_repeated_unasked() {
    let system = System::new();
    let post = |url| {
        format!(
            "      - {{ title: Tell, best_effort: true, do: [http: {{ method: POST, url: '{url}' }}] }}\n"
        )
    };
    with_steps(
        &system,
        &(post("http://chat.invalid/hook/t0ken") + &post("http://127.0.0.1:1/")),
    );
    let notes = system.rig.run(&["lint", &system.dir]).expect(0).err;
    assert!(
        notes.contains("other machines: http://chat.invalid (a CHANGE)\n"),
        "{notes}"
    );
    assert!(notes.contains("outside its directory: cp, mv\n"), "{notes}");
    let refused = system
        .rig
        .run(&["practice", &system.dir, "--abort-everywhere"])
        .expect(3);
    assert!(refused.err.contains("--allow-requests"), "{}", refused.err);
    assert!(!system.rig.state().join("firstlight/practice").exists());
}
