//! Locks in a directory for all users, and sessions without a lock.

use std::{
    fs,
    io::{BufRead as _, BufReader},
    os::unix::fs::{PermissionsExt as _, chown},
    path::PathBuf,
    process::{Command, Stdio},
};

use testing::needs;

/// It stops at its second step, and then keeps its lock.
const RUNBOOK: &str = r#"
format: 1
id: change
title: Change
phases:
  - title: Work
    steps:
      - title: Write
        on: servers
        danger: changes
        confirm: key
        do:
          - edit: { write: { file: "{{ host.dir }}/file", text: new } }
      - title: Check
        danger: reads
        gates:
          - files: { exists: { path: /no/such } }
"#;
const ANSWERS: &str =
    "format: 1\nrunbook: change\nmode: recovery\nplan: practice\nrun: { all: true }\nwait: 1s\n";

struct Site(tempfile::TempDir);

impl Site {
    /// The directory for the lock has this mode.
    fn new(mode: u32) -> Self {
        let site = Self(tempfile::tempdir().unwrap());
        let dir = site.0.path().display();
        let inventory = format!(
            "format: 1\ncluster: {{ name: shop, practice: true, vars: {{ session_dir: {dir}/locks }} }}\n\
             groups: {{ servers: {{ hosts: [{{ name: a, reach: local, vars: {{ dir: {dir} }} }}] }} }}\n"
        );
        for (name, text) in [
            ("shop.yaml", &*inventory),
            ("change.yaml", RUNBOOK),
            ("answers.yaml", ANSWERS),
        ] {
            fs::write(site.path(name), text).unwrap();
        }
        fs::create_dir(site.path("locks")).unwrap();
        fs::set_permissions(site.path("locks"), fs::Permissions::from_mode(mode)).unwrap();
        site
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn command(&self, machine: &str, args: &str) -> Command {
        let mut command = Command::new(crate::binary());
        command
            .args(args.split(' '))
            .current_dir(self.0.path())
            .env("XDG_STATE_HOME", self.path(machine))
            .env("XDG_CONFIG_HOME", self.path(machine));
        command
    }

    /// Runs the program on an engineer's machine, and returns its output in one line.
    fn firstlight(&self, machine: &str, args: &str) -> String {
        let ran = self.command(machine, args).output().unwrap();
        let said = String::from_utf8([ran.stderr, ran.stdout].concat()).unwrap();
        said.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    fn run(&self, machine: &str) -> String {
        self.firstlight(
            machine,
            "run ./change.yaml --cluster ./shop.yaml --answers answers.yaml",
        )
    }
}

#[test]
fn a_sticky_directory_keeps_a_second_session_out() {
    let site = Site::new(0o1777);
    let first = site.run("first");
    assert!(
        first.contains("lock stays on the cluster's hosts"),
        "{first}"
    );
    let second = site.run("second");
    assert!(second.contains("ANOTHER SESSION is at work"), "{second}");
    let mode = fs::metadata(site.path("locks/shop.session"))
        .unwrap()
        .permissions()
        .mode();
    assert_eq!(mode & 0o777, 0o700);
}

#[test]
fn a_run_that_waits_says_why_and_nobody_is_told_to_resume_it() {
    let site = Site::new(0o1777);
    let gate = format!(
        "{} }} }}\n            within: 1s",
        site.path("late").display()
    );
    let runbook = RUNBOOK.replace("/no/such } }", &gate);
    fs::write(site.path("change.yaml"), runbook).unwrap();
    fs::write(site.path("answers.yaml"), ANSWERS.replace("1s", "2min")).unwrap();
    let args = "run ./change.yaml --cluster ./shop.yaml --answers answers.yaml";
    let mut command = site.command("first", args);
    command.stdout(Stdio::null()).stderr(Stdio::piped());
    let mut first = command.spawn().unwrap();
    let mut lines = BufReader::new(first.stderr.take().unwrap()).lines();
    let notice = lines.find(|line| line.as_ref().unwrap().contains("waiting: "));
    let second = site.firstlight("first", &format!("{args} --beside"));
    fs::write(site.path("late"), "").unwrap();
    assert!(first.wait().unwrap().success());
    let notice = notice.unwrap().unwrap();
    assert!(
        notice.contains("has not passed") && notice.contains("late"),
        "{notice}"
    );
    assert!(second.contains("It is driven by"), "{second}");
}

#[test]
fn an_old_record_on_a_host_is_not_told_as_the_state_of_its_session() {
    let site = Site::new(0o1777);
    site.run("first");
    let mut sessions = fs::read_dir(site.path("first/firstlight/sessions")).unwrap();
    let earlier = sessions.next().unwrap().unwrap().file_name();
    fs::remove_file(site.path("file")).unwrap();
    let answers = "--answers answers.yaml";
    site.firstlight(
        "first",
        &format!("run ./change.yaml --cluster ./shop.yaml {answers} --beside"),
    );
    let claims = fs::read_dir(site.path("locks/shop.session")).unwrap();
    let mut copies = claims.map(|claim| claim.unwrap().path().join("journal.jsonl"));
    let copy = copies.find(|path| path.exists()).unwrap();
    let whole = fs::read_to_string(&copy).unwrap();
    let lines = whole.split_inclusive('\n');
    let old: String = lines
        .take_while(|line| !line.contains("step_done"))
        .collect();
    fs::write(copy, old).unwrap();
    let said = site.firstlight("first", &format!("resume {} {answers}", earlier.display()));
    let (_, refusal) = said.split_once("ANOTHER SESSION").expect(&said);
    assert!(refusal.contains("not finished, at “Check”"), "{said}");
}

#[test]
fn the_lock_of_another_user_is_not_read_there() {
    if !needs::that(rustix::process::geteuid().is_root(), "needs root") {
        return;
    }
    let site = Site::new(0o1777);
    site.run("first");
    chown(site.path("locks/shop.session"), Some(65534), None).unwrap();
    let second = site.run("second");
    assert!(second.contains("someone whose lock belongs to"), "{second}");
    site.firstlight(
        "second",
        "resume --from a --cluster ./shop.yaml --because lost --answers answers.yaml",
    );
    assert!(!site.firstlight("second", "sessions").contains("shop"));
}

#[test]
fn a_missing_lock_shows_in_doctor_on_the_first_page_and_in_the_report() {
    let site = Site::new(0o777);
    let first_page = "start ./change.yaml --cluster ./shop.yaml --mode recovery --plain";
    site.run("first");
    for (machine, args, words) in [
        ("first", "report last", "could have run at the same time"),
        ("second", "doctor ./shop.yaml", "NO LOCK"),
        ("second", first_page, "NO LOCK"),
    ] {
        let said = site.firstlight(machine, args);
        assert!(
            said.contains(words) && said.contains("everybody can write"),
            "{said}"
        );
    }
    let said = Site::new(0o1777).firstlight("first", "doctor ./shop.yaml");
    assert!(!said.contains("NO LOCK"), "{said}");
}

#[test]
fn answers_for_another_plan_take_no_session_over() {
    let site = Site::new(0o1777);
    site.run("first");
    let other_plan = ANSWERS.replace("practice", &"a".repeat(64));
    fs::write(site.path("other.yaml"), other_plan).unwrap();
    let resume = "resume --from a --cluster ./shop.yaml --because lost --answers";

    let refused = site.firstlight("second", &format!("{resume} other.yaml"));
    assert!(refused.contains("another plan"), "{refused}");
    assert!(!site.firstlight("second", "sessions").contains("shop"));

    let taken = site.firstlight("second", &format!("{resume} answers.yaml"));
    let sessions = site.firstlight("second", "sessions");
    assert!(sessions.contains("shop"), "{taken}");
}
