//! Runbooks that take their steps from other files.

use std::{fs, process::Command};

const HEAD: &str = "format: 1\nid: split\ntitle: Split\nphases:\n  - title: Work\n    steps:\n";
const STEP: &str = "- title: First\n  confirm: key\n  by_hand: |\n    one\n\n      two\n";

struct Folder(tempfile::TempDir);

impl Folder {
    /// Has `book/r.yaml` with this entry of `steps` on line 7, and files next to it.
    fn new(entry: &str, files: &[(&str, &str)]) -> Self {
        let folder = Self(tempfile::tempdir().unwrap());
        folder.write("book/r.yaml", &format!("{HEAD}      {entry}\n"));
        for (path, text) in files {
            folder.write(&format!("book/{path}"), text);
        }
        folder
    }

    fn write(&self, path: &str, text: &str) {
        let path = self.0.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    /// Returns the output, and as an error also the messages.
    fn run(&self, line: &str) -> Result<String, String> {
        let mut command = Command::new(crate::binary());
        command
            .args(line.split(' '))
            .current_dir(&self.0)
            .env("FIRSTLIGHT_RUNBOOKS", "book");
        command.envs(["XDG_STATE_HOME", "XDG_CONFIG_HOME"].map(|name| (name, self.0.path())));
        let ran = command.output().unwrap();
        let [out, messages] =
            [ran.stdout, ran.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
        if ran.status.success() {
            Ok(out)
        } else {
            Err(out + &messages)
        }
    }
}

#[test]
fn a_split_runbook_has_the_plan_and_the_digest_of_the_whole_one() {
    let whole = Folder::new(&STEP.replace('\n', "\n      "), &[])
        .run("plan r")
        .unwrap();
    for step in [
        STEP.to_owned(),
        format!("\u{feff}---\n# Why.\n{STEP}...\n").replace('\n', "\r\n"),
        format!("# Why.\n{STEP}").replace('\n', "\n         "),
    ] {
        let files = [
            ("parts/a.yaml", "- { include: ../b.yaml }"),
            ("b.yaml", &step),
        ];
        let folder = Folder::new("- include: parts/a.yaml # all", &files);
        assert_eq!(folder.run("plan r").unwrap(), whole);
        assert!(!folder.run("runbooks").unwrap().contains("does not load"));
        folder.write("alone.yaml", &folder.run("runbooks r").unwrap());
        assert_eq!(folder.run("plan alone.yaml").unwrap(), whole);
    }
}

#[test]
fn errors_name_the_file_and_the_line() {
    let include = "- include: a.yaml";
    for (entry, part, place, words) in [
        (
            include,
            "# Why.\n- title: A\n  danger: raeds\n",
            "a.yaml:3:11",
            "`reads`",
        ),
        (
            include,
            "- title: A\n  title: B\n",
            "a.yaml:2:3",
            "in line 1",
        ),
        (include, "title: A\n", "a.yaml:1", "a list of steps"),
        (include, "- include: a.yaml\n", "a.yaml:1", "circle"),
        (include, "- include: r.yaml\n", "a.yaml:1", "circle"),
        (
            "- include: a.yaml\n      - { title: B, danger: raeds }",
            STEP,
            "r.yaml:8",
            "`reads`",
        ),
        ("- include: b.yaml", STEP, "r.yaml:7", "does not exist"),
        ("- include: ../out.yaml", STEP, "r.yaml:7", "outside"),
        ("- include: /a.yaml", STEP, "r.yaml:7", "outside"),
        ("- include: link.yaml", STEP, "r.yaml:7", "outside"),
        (
            "- { include: a.yaml, when: x }",
            STEP,
            "r.yaml:7",
            "on the next line",
        ),
        (
            "- include: a.yaml\n        when: x",
            STEP,
            "r.yaml:8",
            "no condition `x`",
        ),
        (
            "- include: a.yaml\n        rout: x",
            STEP,
            "r.yaml:8",
            "did you mean `route`",
        ),
        (
            "- include: a.yaml\n        route: x",
            "- { title: A, route: y }",
            "a.yaml:1",
            "not on the route",
        ),
        (
            include,
            "conditions:\n  x: { mode: trainig }\nsteps:\n- title: A\n",
            "a.yaml:2:14",
            "`training`",
        ),
        (
            "- include: a.yaml\nconditions: { x: { mode: training } }",
            "conditions: { x: { mode: recovery } }\nsteps:\n- title: A\n",
            "a.yaml:1",
            "already",
        ),
        (
            "[{ include: a.yaml }, { title: B }]",
            STEP,
            "r.yaml:7",
            "a line of its own",
        ),
    ] {
        let folder = Folder::new(entry, &[("a.yaml", part), ("../out.yaml", STEP)]);
        std::os::unix::fs::symlink("../out.yaml", folder.0.path().join("book/link.yaml")).unwrap();
        for command in ["lint r", "plan r"] {
            let error = folder.run(command).unwrap_err();
            assert!(
                error.contains(&format!("book/{place}:")) && error.contains(words),
                "{entry}: {error}"
            );
        }
    }
}

#[test]
fn a_session_resumes_without_the_files() {
    let step = "- title: Wait\n  do:\n    - command: { script: ready.sh, reads: true }\n";
    let folder = Folder::new("- include: parts/a.yaml", &[("parts/a.yaml", step)]);
    let ready = folder.0.path().join("ready");
    folder.write("book/ready.sh", &format!("test -e {}", ready.display()));
    folder.write(
        "answers.yaml",
        &folder.run("plan r --answers --mode recovery").unwrap(),
    );
    folder.run("run r --answers answers.yaml").unwrap_err();
    fs::rename(folder.0.path().join("book"), ready).unwrap();
    folder.run("resume last --answers answers.yaml").unwrap();
}

#[test]
fn the_condition_of_an_include_counts_for_each_of_its_steps() {
    let whole = "- { title: A, when: { mode: recovery } }\n      \
        - { title: B, when: { all: [{ mode: recovery }, { say: it is real, not: { mode: training } }] } }\n      \
        - { title: C }";
    let whole = Folder::new(whole, &[]).run("plan r").unwrap();
    assert!(
        whole.contains("the mode is recovery and it is real"),
        "{whole}"
    );
    let entry = "- include: a.yaml\n        when:\n# Why.\n\n          mode: recovery\n      # Last.\n      - title: C";
    let own = "conditions:\n  real: { say: it is real, not: { mode: training } }\n\
        steps:\n- title: A\n- include: b.yaml\n  when: real\n";
    let folder = Folder::new(entry, &[("a.yaml", own), ("b.yaml", "- title: B")]);
    assert_eq!(folder.run("plan r").unwrap(), whole);
    assert!(!folder.run("runbooks").unwrap().contains("does not load"));
    folder.write("alone.yaml", &folder.run("runbooks r").unwrap());
    assert_eq!(folder.run("plan alone.yaml").unwrap(), whole);
}

#[test]
fn a_wrong_condition_of_a_group_is_reported_once() {
    let group = "- { when: x, steps: [{ title: A }, { title: B }] }";
    let error = Folder::new(group, &[]).run("lint r").unwrap_err();
    assert_eq!(error.matches("no condition `x`").count(), 1, "{error}");
}
