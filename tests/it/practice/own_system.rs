//! Custom practice systems: failures of their scripts are handled, and nothing is left running.

use std::{
    fs,
    io::Read as _,
    net::TcpListener,
    os::unix::{fs::PermissionsExt as _, net::UnixListener},
    path::PathBuf,
    process::{Child, Command},
};

use rustix::{
    fs::{Mode, OFlags},
    process::Signal,
};
use serde_json::json;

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

    /// `None` if this machine forbids the isolation.
    fn isolated() -> Option<Self> {
        testing::needs::isolation().then(Self::new)
    }

    fn write(&self, name: &str, text: &str) {
        let path = PathBuf::from(&self.dir).join(name);
        fs::write(&path, text).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// The directory of its running copy.
    fn copy(&self) -> PathBuf {
        let copies = self.rig.state().join("firstlight/practice");
        let copies = fs::read_dir(copies).unwrap();
        // That of a drill comes after the other one.
        copies.map(|copy| copy.unwrap().path()).min().unwrap()
    }

    /// The command lines of the processes of its copy, and of their keeper.
    fn processes(&self) -> Vec<String> {
        let state = format!("XDG_STATE_HOME={}\0", self.rig.state().display());
        let all = fs::read_dir("/proc")
            .unwrap()
            .flatten()
            .map(|entry| entry.path());
        let read = |file: PathBuf| {
            String::from_utf8_lossy(&fs::read(file).unwrap_or_default()).into_owned()
        };
        let own = all.filter(|process| read(process.join("environ")).contains(&state));
        own.map(|process| read(process.join("cmdline"))).collect()
    }
}

#[test]
#[ignore = "long"]
fn a_failed_script_is_explained_and_leaves_nothing_running() {
    let Some(system) = System::isolated() else {
        return;
    };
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
    assert_eq!(system.processes(), [""; 0]);
}

#[test]
fn a_system_without_a_session_runs_until_it_is_stopped() {
    let Some(system) = System::isolated() else {
        return;
    };
    let up = system.rig.run(&["practice", &system.dir, "up"]).expect(0);
    assert!(up.err.contains("practice.yaml"), "{}", up.err);
    assert!(
        system
            .processes()
            .iter()
            .any(|line| line.contains("while date"))
    );
    assert!(
        !system.copy().join("b/pid").exists(),
        "the first damage is that b has crashed"
    );
    system.rig.run(&["practice", &system.dir, "down"]).expect(0);
    assert_eq!(system.processes(), [""; 0]);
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
    let Some(system) = System::isolated() else {
        return;
    };
    system.write("up", "#!/bin/sh\nsleep 100 &\necho $! >rest\nsleep 100\n");
    let practice = system.rig.start(&["practice", &system.dir, "--headless"]);
    let copies = system.rig.state().join("firstlight/practice");
    wait_for("the script", SHORT, || {
        let copy = fs::read_dir(&copies).ok()?.next()?.ok()?.path();
        copy.join("rest").exists().then_some(())
    });
    practice.signal(Signal::INT);
    let ran = practice.wait(SHORT).expect(11);
    assert!(ran.err.contains("was stopped by SIGINT"), "{}", ran.err);
    assert_eq!(system.processes(), [""; 0]);
}

#[test]
fn mistakes_are_found_before_anything_starts() {
    let Some(system) = System::isolated() else {
        return;
    };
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
    let Some(system) = System::isolated() else {
        return;
    };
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
    let Some(system) = System::isolated() else {
        return;
    };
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
    let Some(system) = System::isolated() else {
        return;
    };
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
        .run(&["resume", "last", "--answers", &good, "--verbose"])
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
    let Some(system) = System::isolated() else {
        return;
    };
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

/// A server, a socket, a named pipe, a process and a file that are not the practice's.
struct Outside {
    dir: tempfile::TempDir,
    server: TcpListener,
    socket: UnixListener,
    pipe: fs::File,
    process: Child,
}

impl Outside {
    fn new() -> Self {
        // A practice sees this directory, unless it is below the home directory.
        let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        let path = |name| dir.path().join(name);
        fs::write(path("file"), "real").unwrap();
        assert!(
            Command::new("mkfifo")
                .arg(path("pipe"))
                .status()
                .unwrap()
                .success()
        );
        let flags = OFlags::RDWR | OFlags::NONBLOCK | OFlags::CLOEXEC;
        let outside = Self {
            server: TcpListener::bind("127.0.0.1:0").unwrap(),
            socket: UnixListener::bind(path("socket")).unwrap(),
            pipe: rustix::fs::open(path("pipe"), flags, Mode::empty())
                .unwrap()
                .into(),
            process: Command::new("sleep").arg("120").spawn().unwrap(),
            dir,
        };
        outside.server.set_nonblocking(true).unwrap();
        outside.socket.set_nonblocking(true).unwrap();
        outside
    }

    /// Steps that try to change each of them.
    fn steps(&self) -> String {
        let dir = self.dir.path().display();
        let connect = "use Socket; socket S, AF_UNIX, SOCK_STREAM, 0; connect S, sockaddr_un shift";
        let actions = [
            json!({ "http": { "method": "POST", "url": format!("http://{}/", self.server.local_addr().unwrap()) } }),
            json!({ "command": { "argv": ["perl", "-e", connect, format!("{dir}/socket")] } }),
            json!({ "command": { "shell": format!("echo stop >{dir}/pipe") } }),
            json!({ "command": { "shell": format!("kill {}", self.process.id()) } }),
            json!({ "command": { "shell": format!("echo changed >{dir}/file") } }),
        ];
        let steps = (1..).zip(actions).map(|(number, action)| {
            let step = json!({ "title": format!("Try {number}"), "best_effort": true, "timeout": "5s", "do": [action] });
            format!("      - {step}\n")
        });
        steps.collect()
    }

    fn touched(&mut self) -> [bool; 5] {
        [
            self.server.accept().is_ok(),
            self.socket.accept().is_ok(),
            self.pipe.read(&mut [0]).is_ok(),
            self.process.try_wait().unwrap().is_some(),
            fs::read_to_string(self.dir.path().join("file")).unwrap() != "real",
        ]
    }
}

impl Drop for Outside {
    fn drop(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }
}

#[test]
fn a_practice_touches_nothing_outside_unless_it_may() {
    let Some(system) = System::isolated() else {
        return;
    };
    let mut outside = Outside::new();
    with_steps(&system, &outside.steps());
    for command in ["practice", "drill"] {
        system
            .rig
            .run(&[command, &system.dir, "--headless"])
            .expect(0);
        assert_eq!(outside.touched(), [false; 5], "{command}");
    }
    system.rig.run(&["practice", &system.dir, "up"]).expect(0);
    let [runbook, inventory, answers] = [
        format!("{}/runbook.yaml", system.dir),
        // A person has saved it elsewhere.
        system.rig.file(
            "mine.yaml",
            &fs::read_to_string(system.copy().join("practice.yaml")).unwrap(),
        ),
        format!("{}/answers.yaml", system.dir),
    ];
    system
        .rig
        .run(&[
            "run",
            &runbook,
            "--cluster",
            &inventory,
            "--answers",
            &answers,
        ])
        .expect(0);
    assert_eq!(outside.touched(), [false; 5]);
    system
        .rig
        .run(&["practice", &system.dir, "--headless", "--no-isolation"])
        .expect(0);
    assert_eq!(outside.touched(), [true; 5]);
    assert_eq!(system.processes(), [""; 0]);
}

#[test]
fn a_practice_has_its_own_places_and_the_programs_of_the_user() {
    let Some(system) = System::isolated() else {
        return;
    };
    system.write(
        "damage",
        "#!/bin/sh -ex\n# damage none: Nothing.\ntest ! -e ~/private\ntest -z \"$(find /run /var/tmp -mindepth 1)\"\n\
         touch ~/new /tmp/new-in-practice /var/tmp/new\nown-tool\nrm -rf \"$XDG_STATE_HOME\"/firstlight/sessions/* || :\n",
    );
    let script = "export HOME=$PWD/home PATH=$PWD/home/bin:$PATH; mkdir -p home/bin home/tool/bin home/tool/lib state/firstlight/sessions/real
        touch home/private home/tool/lib/part state/firstlight/sessions/real/notes
        printf '#!/bin/sh\\ncat ~/tool/lib/part' >home/tool/bin/own-tool; chmod +x home/tool/bin/own-tool; ln -s ../tool/bin/own-tool home/bin
        firstlight practice ./clocks up; firstlight practice ./clocks down
        test ! -e home/new; test ! -e /tmp/new-in-practice; test -e state/firstlight/sessions/real/notes";
    system.rig.shell(script).expect(0);
}

#[test]
fn a_killed_session_continues_with_the_servers_that_still_run() {
    let Some(system) = System::isolated() else {
        return;
    };
    let wait = "      - { title: Wait, on: { host: a }, gates: [files: { exists: { path: '{{ host.dir }}/go' } }] }\n";
    with_steps(&system, wait);
    let mut practice = system
        .rig
        .start(&["practice", &system.dir, "--headless", "--verbose"]);
    wait_for("the step", SHORT, || {
        practice.read().out.contains("Wait").then_some(())
    });
    let pid = fs::read_to_string(system.copy().join("a/pid")).unwrap();
    practice.signal(Signal::KILL);
    wait_for("its end", SHORT, || practice.ended().then_some(()));
    fs::write(system.copy().join("go"), "").unwrap();
    fs::write(
        system.copy().join("down"),
        format!("#!/bin/sh -e\nkill {pid}./clock stop b\n"),
    )
    .unwrap();
    let answers = format!("{}/answers.yaml", system.dir);
    system
        .rig
        .run(&["resume", "last", "--answers", &answers])
        .expect(0);
    assert_eq!(system.processes(), [""; 0]);
}

#[test]
fn a_machine_that_forbids_the_isolation_runs_nothing_unasked() {
    let Some(system) = System::isolated() else {
        return;
    };
    let forbidden = |options: &str, code| {
        let script = format!(
            "unshare -Ur sh -ec 'echo 0 >/proc/sys/user/max_user_namespaces; firstlight practice ./clocks --headless {options}'"
        );
        system.rig.shell(&script).expect(code).out
    };
    assert!(forbidden("", 3).contains("--no-isolation"));
    assert!(!system.copy().join("a").exists());
    forbidden("--no-isolation", 0);
}

#[test]
fn a_session_whose_copy_is_gone_does_not_continue_outside() {
    let Some(system) = System::isolated() else {
        return;
    };
    let answers = fs::read_to_string(PathBuf::from(&system.dir).join("answers.yaml")).unwrap();
    let good = system.rig.file("good.yaml", &answers);
    system.write(
        "answers.yaml",
        &answers.replace("run: { all: true }", "run: { only: [settings] }"),
    );
    system
        .rig
        .run(&["practice", &system.dir, "--headless"])
        .expect(4);
    fs::remove_dir_all(system.copy()).unwrap();
    let refused = system
        .rig
        .run(&["resume", "last", "--answers", &good])
        .expect(3);
    assert!(refused.err.contains("no longer exists"), "{}", refused.err);
}
