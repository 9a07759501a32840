//! A session with two hundred hosts in the wizard: all run in parallel, the wizard still reacts to keys, and each host
//! has one result.

use std::{
    fs::{self, File},
    path::Path,
};

use super::rig::Rig;
use crate::{
    screen::{Terminal, program},
    ui::terminal::WorkDir,
};
use engine::journal::SessionStore;
use session::{Event, Outcome};

const HOSTS: usize = 200;
/// A low limit, because all hosts are this machine.
const AT_ONCE: usize = 6;

/// Runs before every script, and records its start with two files. `exit 0` only tests the connection.
const TURN: &str = r#"[ "$SSH_ORIGINAL_COMMAND" != "exit 0" ] || exit 0
echo + >> ~/begun; sleep 0.05; echo - >> ~/begun
eval "$SSH_ORIGINAL_COMMAND""#;

/// One step that waits for a file. It is declared as reading, so that its programs are not detached: that would need
/// too much of this machine.
const RUNBOOK: &str = r#"
format: 1
id: wide
title: Wide
summary: One thing on many hosts.
needs: { groups: { schedulers: {} } }
phases:
  - id: one
    title: One
    steps:
      - id: make
        title: Wait on every host
        why: w
        expect: e
        by_hand: touch
        on: schedulers
        danger: reads
        confirm: key
        timeout: 10min
        do:
          - command:
              shell: "echo {{ host.name }} >> ROOT/ran; flock -s ROOT/gate touch ROOT/{{ host.name }}"
              reads: true
        gates:
          - files: { exists: { path: "ROOT/{{ host.name }}" } }
            say: the file is there
"#;

fn lines(path: &Path) -> Vec<String> {
    let mut lines: Vec<String> = fs::read_to_string(path)
        .unwrap_or_default()
        .lines()
        .map(str::to_owned)
        .collect();
    lines.sort();
    lines
}

/// Returns the maximum number of scripts that were starting at the same time.
fn most_at_once(signs: &Path) -> usize {
    let (mut now, mut most) = (0, 0);
    for sign in fs::read_to_string(signs).unwrap().lines() {
        now = if sign == "+" { now + 1 } else { now - 1 };
        most = most.max(now);
    }
    most
}

#[test]
#[ignore = "long"]
fn the_wizard_stays_responsive_while_200_hosts_run() {
    let Some(rig) = Rig::start(1, "ForceCommand sh ~/turn") else {
        return;
    };
    let home = &rig.host("a").home;
    fs::write(home.join("turn"), TURN).unwrap();
    let place = WorkDir::new();
    let inventory =
        rig.wide_yaml(HOSTS)
            .replacen("ssh: {", &format!("ssh: {{ at_once: {AT_ONCE},"), 1);
    fs::write(place.path("west.yaml"), inventory).unwrap();
    let root = place.path("").display().to_string();
    fs::write(place.path("wide.yaml"), RUNBOOK.replace("ROOT/", &root)).unwrap();
    let gate = File::create(place.path("gate")).unwrap();
    gate.lock().unwrap();

    // The usual limit of open files is too low for so many hosts.
    let mut command = program(
        &["start", "./wide.yaml", "--cluster", "./west.yaml"],
        &place.path("state"),
    );
    let limited = ["sh", "-c", r#"ulimit -Sn 512; exec "$0" "$@""#].map(Into::into);
    command.get_argv_mut().splice(0..0, limited);
    command.cwd(place.path(""));
    let mut terminal = Terminal::run(command, (24, 80));
    terminal.wait("r starts the session");
    terminal.press("r");
    terminal.wait("Start the session?");
    terminal.press("\r");
    terminal.wait("r runs it");
    terminal.press("r");

    // The wizard reacts to keys and updates its clocks.
    terminal.wait("200 running");
    terminal.press("n");
    terminal.confirm("some have begun");
    terminal.until("every host has begun", |_| {
        lines(&place.path("ran")).len() >= HOSTS
    });
    terminal.press("n");
    terminal.confirm("all have begun");
    let before = terminal.until("the note is taken", |text| !text.contains("all have begun"));
    terminal.until("another frame", |text| text != before);
    assert!(
        terminal.text().contains("200 running"),
        "{}",
        terminal.text()
    );
    drop(gate);
    terminal.wait("The session is over");
    terminal.press("q");
    assert_eq!(terminal.code(), 0, "{}", terminal.text());

    let names: Vec<String> = (1..=HOSTS).map(|number| format!("h{number:03}")).collect();
    assert_eq!(lines(&place.path("ran")), names, "each host ran it once");
    let sessions = SessionStore::new(place.path("state/firstlight/sessions"));
    let (records, _) = sessions
        .open_read_only(&sessions.resolve("last").unwrap())
        .unwrap();
    let (mut begun, mut done, mut notes) = (Vec::new(), Vec::new(), Vec::new());
    for record in records {
        match record.event {
            Event::AttemptStarted { attempt, host, .. } => begun.push((attempt, host.0)),
            Event::AttemptFinished {
                attempt, outcome, ..
            } => {
                assert!(
                    matches!(outcome, Outcome::Done(_)),
                    "{attempt}: {outcome:?}"
                );
                done.push(
                    begun
                        .iter()
                        .find(|(known, _)| *known == attempt)
                        .unwrap()
                        .1
                        .clone(),
                );
            }
            Event::Noted { text, .. } => {
                assert_eq!(done, [""; 0], "it was taken while all ran");
                notes.push(text);
            }
            _ => {}
        }
    }
    assert_eq!(notes, ["some have begun", "all have begun"]);
    done.sort();
    assert_eq!(done, names, "each host has its one result");
    let most = most_at_once(&home.join("begun"));
    assert!((2..=AT_ONCE).contains(&most), "{most} began at once");
}
