//! Two engineers work from two machines: one runs the session, and the other one takes it over.

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::Path,
    process::{Command, Stdio},
};

use rustix::process::Signal;

use super::{
    kept::{A_WHILE, Waiting, start_runbook},
    rig::{Rig, until},
};
use crate::e2e::rig as program;
use session::Event;
use testing::needs;

/// Exit code if another session has the lock, or has taken it over.
const HELD: i32 = 8;

/// The first change waits for a file; the second one follows.
const RUNBOOK: &str = r#"
format: 1
id: small
title: Small
summary: One step.
needs:
  groups: { schedulers: {} }
phases:
  - id: one
    title: One
    steps:
      - id: change
        title: Change
        why: w
        expect: e
        by_hand: b
        on: { host: a }
        danger: changes
        confirm: key
        undo: { none: "there is none" }
        do:
          - command:
              shell: |
                LINE
          - command:
              shell: |
                echo "$PPID" >> DIR/second
"#;

struct Setting {
    rig: Rig,
    waiting: Waiting,
    runbook: String,
}

impl Setting {
    fn new(hosts: usize, more: &str) -> Option<Self> {
        let rig = Rig::start(hosts, more)?;
        let waiting = Waiting::new(&rig);
        let runbook = RUNBOOK
            .replace("LINE", &waiting.line())
            .replace("DIR", &rig.dir.path().display().to_string());
        Some(Self {
            rig,
            waiting,
            runbook,
        })
    }

    /// Returns an inventory with a separate log for each host. The engineers share only these hosts.
    fn inventory(&self, cluster: &str) -> String {
        let text = self
            .rig
            .inventory_yaml("")
            .replace("name: west", &format!("name: {cluster}"));
        self.rig.hosts.iter().fold(text, |text, host| {
            let own = format!(
                "name: {}, vars: {{ log_dir: {}/db }},",
                host.name,
                host.home.display()
            );
            text.replace(&format!("name: {},", host.name), &own)
        })
    }

    fn begin(&self, who: &program::Rig) -> (String, program::Running) {
        start_runbook(who, &self.inventory("west"), &self.runbook)
    }

    fn lock_dir(&self, host: &str) -> std::path::PathBuf {
        self.rig.host(host).home.join("db.session")
    }

    /// Returns how often the second change was made.
    fn second_change_count(&self) -> usize {
        fs::read_to_string(self.rig.dir.path().join("second"))
            .unwrap_or_default()
            .lines()
            .count()
    }
}

fn west(who: &program::Rig) -> String {
    who.path("west.yaml").display().to_string()
}

/// Returns the host's copy of the journal, whoever owns the lock.
fn copy(mark: &Path) -> String {
    let Ok(mut own) = fs::read_dir(mark) else {
        return String::new();
    };
    let Some(Ok(own)) = own.next() else {
        return String::new();
    };
    fs::read_to_string(own.path().join("journal.jsonl")).unwrap_or_default()
}

#[test]
#[ignore = "long"]
fn the_old_process_changes_nothing_after_a_takeover() {
    let Some(setting) = Setting::new(2, "") else {
        return;
    };
    let (ada, ben) = (program::Rig::bare(), program::Rig::bare());
    let (_, first) = setting.begin(&ada);
    until("it runs", || setting.waiting.runs() == 1);
    // Each host had the record before the change.
    for host in ["a", "b"] {
        assert!(
            copy(&setting.lock_dir(host)).contains("attempt_started"),
            "{host}"
        );
    }
    let (answers, second) = setting.begin(&ben);
    let refused = second.wait(A_WHILE).expect(HELD);
    assert!(
        refused
            .err
            .contains("ANOTHER SESSION is at work on west: tester on "),
        "{}",
        refused.tail()
    );
    assert!(ben.sessions().is_empty());
    let file = west(&ben);
    let taken = ben.start(&[
        "resume",
        "--from",
        "b",
        "--cluster",
        &file,
        "--because",
        "tea",
        "--answers",
        &answers,
    ]);
    until("it is taken over", || {
        ben.sessions().len() == 1 && ben.events().len() > ada.events().len()
    });
    setting.waiting.go();
    let stopped = first.wait(A_WHILE).expect(HELD);
    assert!(
        stopped.err.contains("took over this session"),
        "{}",
        stopped.tail()
    );
    let listed = ada.run(&["sessions"]).expect(0).out;
    assert!(
        listed.contains("not finished on this machine: ")
            && listed.contains("took over this session"),
        "{listed}"
    );
    taken.wait(A_WHILE).expect(0);
    assert_eq!(
        (setting.waiting.runs(), setting.second_change_count()),
        (1, 1)
    );
    let told = |event: &Event| matches!(event, Event::Noted {text, .. } if text.contains("taken over from tester") && text.ends_with("tea"));
    assert!(ben.events().iter().any(told));
    ben.verify();
    assert!(!setting.lock_dir("a").exists() && !setting.lock_dir("b").exists());
}

/// The second machine has only the ssh configuration for one of the hosts.
#[test]
fn a_session_is_taken_over_with_only_an_ssh_destination() {
    let Some(setting) = Setting::new(1, "ForceCommand wrapped") else {
        return;
    };
    let home = setting.rig.host("a").home.display().to_string();
    // The log is in one of the usual directories of the host.
    let wrap = format!(
        "exec unshare --mount sh -c 'mount --bind {home} /mnt; eval \"$SSH_ORIGINAL_COMMAND\"'\n"
    );
    setting
        .rig
        .host("a")
        .program("wrapped", &format!("#!/bin/sh\n{wrap}"));
    if !needs::mounts() {
        return;
    }
    let (ada, ben) = (program::Rig::bare(), program::Rig::bare());
    let (answers, first) = setting.begin(&ada);
    until("it runs", || setting.waiting.runs() == 1);
    first.signal(Signal::KILL);
    first.wait(A_WHILE);
    setting.waiting.go();
    // The engineer's own ssh configuration.
    let own = setting.rig.dir.path().join("ssh");
    let config = setting.rig.config.display();
    fs::write(
        &own,
        format!("#!/bin/sh\nexec /usr/bin/ssh -F {config} \"$@\"\n"),
    )
    .unwrap();
    fs::set_permissions(&own, fs::Permissions::from_mode(0o755)).unwrap();
    let path = format!(
        "{}:{}",
        setting.rig.dir.path().display(),
        std::env::var("PATH").unwrap()
    );
    let taken = Command::new(crate::binary())
        .args([
            "resume",
            "--from",
            "a",
            "--because",
            "lost",
            "--answers",
            &answers,
        ])
        .envs([
            ("PATH", path.as_str()),
            ("XDG_STATE_HOME", ben.state().to_str().unwrap()),
            ("USER", "ben"),
        ])
        .env("XDG_CONFIG_HOME", ben.path("config"))
        .stdin(Stdio::null())
        .output()
        .unwrap();
    assert_eq!(
        taken.status.code(),
        Some(0),
        "{}",
        String::from_utf8_lossy(&taken.stderr)
    );
    assert_eq!(
        (
            setting.waiting.runs(),
            setting.second_change_count(),
            ben.id()
        ),
        (1, 1, ada.id())
    );
    assert!(!setting.lock_dir("a").exists());
}

/// The ssh configuration of the first engineer is lost with her machine.
#[test]
fn a_session_is_taken_over_with_the_logins_of_the_new_account() {
    let Some(setting) = Setting::new(2, "") else {
        return;
    };
    let (ada, ben) = (program::Rig::bare(), program::Rig::bare());
    let (shared, hers) = (&setting.rig.config, ada.path("ssh_config"));
    fs::copy(shared, &hers).unwrap();
    let inventory = setting.inventory("west");
    let her_inventory = inventory.replace(shared.to_str().unwrap(), hers.to_str().unwrap());
    assert_ne!(her_inventory, inventory);
    let (answers, first) = start_runbook(&ada, &her_inventory, &setting.runbook);
    until("it runs", || setting.waiting.runs() == 1);
    first.signal(Signal::KILL);
    first.wait(A_WHILE);
    fs::remove_file(hers).unwrap();
    setting.waiting.go();
    let file = ben.file("west.yaml", &inventory);
    let from = ["resume", "--from", "a", "--cluster", &file];
    let ran = ben.run(&[&from[..], &["--because", "lost", "--answers", &answers]].concat());
    assert!(ran.expect(0).err.contains("with your logins: ssh.config"));
    let debug = fs::read_to_string(ada.session().join("debug.log")).unwrap();
    assert!(
        debug.contains("ssh connection") && debug.contains("script"),
        "{debug}"
    );
    assert_eq!(
        (setting.waiting.runs(), setting.second_change_count()),
        (1, 1)
    );
    assert!(!setting.lock_dir("a").exists() && !setting.lock_dir("b").exists());
}

#[test]
#[ignore = "long"]
fn a_session_of_a_lost_machine_is_resumed_on_another() {
    let Some(mut setting) = Setting::new(2, "") else {
        return;
    };
    let (ada, ben) = (program::Rig::bare(), program::Rig::bare());
    let (_, first) = setting.begin(&ada);
    until("it runs", || setting.waiting.runs() == 1);
    first.signal(Signal::KILL);
    first.wait(A_WHILE);
    // One of the hosts is lost as well.
    setting.rig.hosts[1].stop();
    fs::write(ben.path("west.yaml"), setting.inventory("west")).unwrap();
    let answers = fs::read_to_string(ada.path("answers.yaml")).unwrap();
    let (answers, file) = (ben.file("answers.yaml", &answers), west(&ben));
    let taken = ben.start(&[
        "resume",
        "--from",
        "a",
        "--cluster",
        &file,
        "--because",
        "lost",
        "--answers",
        &answers,
    ]);
    until("it is taken over", || {
        ben.sessions().len() == 1 && ben.events().len() > ada.events().len()
    });
    setting.waiting.go();
    let ran = taken.wait(A_WHILE).expect(0);
    assert!(
        ran.err.contains("not taken over on this host"),
        "{}",
        ran.tail()
    );
    assert_eq!(
        (setting.waiting.runs(), setting.second_change_count()),
        (1, 1)
    );
    // The host returns with the old lock. The other hosts know that the session has ended, so the next one can start.
    assert!(copy(&setting.lock_dir("a")).contains("\"ended\""));
    setting.rig.hosts[1].restart();
    assert!(!copy(&setting.lock_dir("b")).contains("\"ended\""));
    let cleo = program::Rig::bare();
    let next = setting.begin(&cleo).1.wait(A_WHILE).expect(0);
    assert!(
        next.err.contains("is over; removing its lock"),
        "{}",
        next.tail()
    );
    assert_eq!(setting.second_change_count(), 2);
    assert!(!setting.lock_dir("a").exists() && !setting.lock_dir("b").exists());
}
