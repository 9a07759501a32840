//! The command line as people write it: pasted text, options before a subcommand, the session that `last` means, servers that
//! never answer.

use std::{
    fs,
    io::{BufRead as _, BufReader},
    net::TcpListener,
    path::Path,
    process::{Command, Stdio},
};

/// A home directory with its runbooks and sessions.
pub(super) struct Home(tempfile::TempDir);

impl Home {
    pub(super) fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    pub(super) fn path(&self) -> &Path {
        self.0.path()
    }

    pub(super) fn write(&self, name: &str, text: &str) {
        fs::write(self.path().join(name), text).unwrap();
    }

    pub(super) fn program(&self, args: &[&str]) -> Command {
        let mut command = Command::new(crate::binary());
        command
            .args(args)
            .current_dir(self.path())
            .env("HOME", self.path())
            .stdin(Stdio::null());
        command
            .env_remove("XDG_STATE_HOME")
            .env_remove("XDG_CONFIG_HOME");
        command
    }

    /// Returns the exit code, stdout and stderr.
    pub(super) fn run(&self, args: &[&str]) -> (Option<i32>, String, String) {
        let ended = self.program(args).output().unwrap();
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        (
            ended.status.code(),
            text(&ended.stdout),
            text(&ended.stderr),
        )
    }

    /// A cluster of one host, which keeps copies of a session's journal.
    pub(super) fn cluster(&self, name: &str) {
        let dir = self.path().join(name);
        fs::create_dir_all(&dir).unwrap();
        let vars = format!("{{ dir: {0}, session_dir: {0} }}", dir.display());
        let hosts =
            format!("{{ all: {{ hosts: [{{ name: h-{name}, reach: local, vars: {vars} }}] }} }}");
        self.write(
            &format!("{name}.yaml"),
            &format!("format: 1\ncluster: {{ name: {name} }}\ngroups: {hosts}\n"),
        );
    }

    pub(super) fn answers(&self, runbook: &str, cluster: &str, more: &str) {
        let (code, digest, said) = self.run(&[
            "plan",
            &format!("./{runbook}.yaml"),
            "--cluster",
            &format!("./{cluster}.yaml"),
            "--digest",
        ]);
        assert_eq!(code, Some(0), "{said}");
        let text = format!(
            "format: 1\nrunbook: {runbook}\nmode: recovery\nplan: {digest}run: {{ all: true }}\n{more}"
        );
        self.write(&format!("{runbook}.answers.yaml"), &text);
    }

    pub(super) fn walk(&self, runbook: &str, cluster: &str) -> (Option<i32>, String, String) {
        let answers = format!("{runbook}.answers.yaml");
        self.run(&[
            "run",
            &format!("./{runbook}.yaml"),
            "--cluster",
            &format!("./{cluster}.yaml"),
            "--answers",
            &answers,
        ])
    }
}

/// A runbook with one step that runs a command on every host.
fn runbook(id: &str, danger: &str, command: &str, more: &str) -> String {
    format!(
        "format: 1\nid: {id}\ntitle: One step\nsummary: Runs a command.\nneeds: {{ groups: {{ all: {{ vars: [dir] }} }} }}\nphases:\n  - id: work\n    title: Work\n    steps:\n      \
         - id: it\n        title: Run it\n        why: It is needed.\n        expect: It ends well.\n        by_hand: run it\n        \
         on: all\n        danger: {danger}\n        confirm: key\n{more}        do: [{{ command: {command} }}]\n"
    )
}

#[test]
fn resume_last_picks_the_unfinished_session_or_names_its_copy() {
    let home = Home::new();
    ["shop", "post"].iter().for_each(|name| home.cluster(name));
    let change = "{ shell: 'touch {{ host.dir }}/out && [ -e {{ host.dir }}/disk ] && touch {{ host.dir }}/in' }";
    home.write(
        "drain.yaml",
        &runbook(
            "drain",
            "changes",
            change,
            "        idempotent: true\n        undo: { none: nothing }\n",
        ),
    );
    home.write(
        "look.yaml",
        &runbook("look", "reads", "{ argv: [date], reads: true }", ""),
    );
    // The answers use the plan digest that is printed when no mode is given.
    home.answers("drain", "shop", "");
    home.answers("look", "post", "");
    let (code, _, said) = home.walk("drain", "shop");
    assert_eq!(code, Some(7), "{said}");
    let (code, _, said) = home.walk("look", "post");
    assert_eq!(code, Some(0), "{said}");
    let sessions = home.path().join(".local/state/firstlight/sessions");
    let mut journals = fs::read_dir(&sessions)
        .unwrap()
        .flatten()
        .map(|entry| entry.path().join("journal.jsonl"));
    let journal = journals
        .find(|path| fs::read_to_string(path).unwrap().contains("id: drain"))
        .unwrap();
    let whole = fs::read(&journal).unwrap();
    let mut damaged = whole.clone();
    let middle = damaged.len() / 2;
    damaged[middle] ^= 1;
    fs::write(&journal, damaged).unwrap();
    let resume = ["resume", "last", "--answers", "drain.answers.yaml"];
    let (code, _, said) = home.run(&resume);
    let way_on = "firstlight resume --from h-shop --cluster ./shop.yaml --because";
    assert!(code == Some(8) && said.contains(way_on), "{code:?} {said}");
    fs::write(&journal, whole).unwrap();
    home.write("shop/disk", "");
    let (code, _, said) = home.run(&resume);
    assert!(
        code == Some(0) && home.path().join("shop/in").exists(),
        "{code:?} {said}"
    );
}

#[test]
fn invisible_characters_in_pasted_answers_are_cleaned_up() {
    let home = Home::new();
    home.cluster("shop");
    let input = "        inputs:\n          - { id: go, title: What now?, type: choice, choices: [go on, stop here] }\n";
    home.write(
        "ask.yaml",
        &runbook(
            "ask",
            "reads",
            "{ argv: [echo, \"{{ inputs.go }}\"], reads: true }",
            input,
        ),
    );
    home.answers(
        "ask",
        "shop",
        "inputs: { go: go\u{a0}on\u{200b} }\nwait: 10\u{202f}s\n",
    );
    let (code, _, said) = home.walk("ask", "shop");
    assert_eq!(code, Some(0), "{said}");
}

#[test]
fn lint_knows_a_file_by_its_keys_in_every_style_of_yaml() {
    let home = Home::new();
    home.write(
        "west.yaml",
        "\u{feff}{ format: 1, cluster: { name: west }, groups: {} }",
    );
    let (code, out, _) = home.run(&["lint", "west.yaml"]);
    assert!(
        code != Some(0) && out.contains("this is an inventory"),
        "{out}"
    );
    assert_eq!(home.run(&["new", "--drill", "more.yaml"]).0, Some(0));
    let template = fs::read_to_string(home.path().join("more.yaml")).unwrap();
    home.write(
        "more.yaml",
        &template.replace("\nsurprises:", "\n\"surprises\":"),
    );
    let (code, out, _) = home.run(&["lint", "more.yaml"]);
    assert!(code == Some(0) && out.contains("good"), "{out}");
}

#[test]
fn a_cluster_in_the_place_of_the_runbook_is_refused_with_its_option() {
    let home = Home::new();
    home.cluster("west");
    let inventories = home.path().join("config/firstlight");
    fs::create_dir_all(&inventories).unwrap();
    fs::rename(home.path().join("west.yaml"), inventories.join("west.yaml")).unwrap();
    let mut plan = home.program(&["plan", "west"]);
    let ran = plan
        .env("XDG_CONFIG_HOME", home.path().join("config"))
        .output()
        .unwrap();
    let said = String::from_utf8(ran.stderr).unwrap();
    assert_eq!(ran.status.code(), Some(3), "{said}");
    assert!(said.contains("write `--cluster west`"), "{said}");
}

#[test]
fn no_option_is_silently_ignored() {
    let home = Home::new();
    let missing = home.path().join("nowhere").display().to_string();
    let refused: [&[&str]; 11] = [
        &["resume", "last", "--json"],
        &["log", "scan", "x.log", "--lines", "3"],
        &["log", "scan", "x.log", "--for", "1s"],
        &["practice", "--dir", &missing, "--json"],
        &["practice", "--list", "--fresh"],
        &["practice", "etcd", "--dir", &missing, "--json"],
        &["practice", "etcd", "--dir", &missing, "up", "--headless"],
        &["practice", "--seed", "3", "down"],
        &["practice", "--headless", "up"],
        &["practice", "--dir", &missing, "status", "--dir", &missing],
        &["practice", "--dir", &missing, "etcd", "down"],
    ];
    for args in refused {
        let (code, _, said) = home.run(args);
        assert_eq!(code, Some(2), "{args:?}: {said}");
    }
    let answers = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/data/released/files/keys.answers.yaml"
    );
    let runbook = answers.replace(".answers", "");
    let (code, _, said) = home.run(&["run", &runbook, "--answers", answers, "--dry-run", "--json"]);
    assert_eq!(code, Some(0), "{said}");
    assert!(
        said.contains("--json has no effect with --dry-run"),
        "{said}"
    );
    for args in [
        &["practice", "--dir", &missing, "status"],
        &["practice", "status", "--dir", &missing],
    ] {
        let (code, _, said) = home.run(args);
        assert!(
            code != Some(0) && said.contains("nowhere"),
            "{args:?}: {said}"
        );
    }
}

/// The master accepts the connection and never answers.
#[test]
fn backup_impact_names_the_server_that_it_waits_for() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let master = format!("http://{}", listener.local_addr().unwrap());
    let backup = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/data/aurora/backups/scheduler-backup-2026-11-22-16-04"
    );
    let home = Home::new();
    let mut asks = home.program(&[
        "backup",
        "impact",
        backup,
        "--master",
        &master,
        "--no-scheduler",
    ]);
    let mut asks = asks
        .stderr(Stdio::piped())
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    let mut said = String::new();
    BufReader::new(asks.stderr.take().unwrap())
        .read_line(&mut said)
        .unwrap();
    asks.kill().unwrap();
    asks.wait().unwrap();
    assert!(said.contains(&format!("waiting for {master}")), "{said}");
}

#[test]
fn time_zones_work_without_the_system_zone_database() {
    let home = Home::new();
    fs::create_dir(home.path().join("zones")).unwrap();
    home.write(
        "s.log",
        "I1122 09:15:01.000 [main, L] Elected as leading scheduler!\n",
    );
    for (args, variable) in [
        (&["--zone", "Europe/Berlin"][..], "UTC"),
        (&[], "Europe/Berlin"),
    ] {
        let mut scan = home.program(&[&["log", "scan", "s.log"], args].concat());
        let said = scan
            .env("TZDIR", home.path().join("zones"))
            .env("TZ", variable)
            .output()
            .unwrap();
        let text = String::from_utf8_lossy(&said.stdout).into_owned()
            + &String::from_utf8_lossy(&said.stderr);
        assert!(text.contains("11-22 08:15:01"), "{args:?}: {text}");
    }
}

#[test]
fn every_way_in_warns_and_names_the_same_command_for_an_outage() {
    let home = Home::new();
    let mut texts = vec![include_str!("../../../README.md").to_owned()];
    for args in [&[][..], &["-h"], &["--help"], &["manual", "outage"]] {
        texts.push(home.run(args).1);
    }
    for text in texts {
        assert!(text.contains("Do not start a scheduler"), "{text}");
        assert!(text.contains(" start --host "), "{text}");
    }
}

#[test]
fn the_report_does_not_repeat_a_check_as_its_result() {
    let home = Home::new();
    home.cluster("shop");
    let gate = "        gates: [{ files: { exists: { path: / } } }]\n";
    let look = runbook("look", "reads", "{ argv: [date], reads: true }", gate);
    home.write("look.yaml", &look);
    home.answers("look", "shop", "");
    let (code, _, said) = home.walk("look", "shop");
    assert_eq!(code, Some(0), "{said}");
    let (_, report, _) = home.run(&["report", "last"]);
    assert!(report.contains("passed: / exists\n"), "{report}");
}
