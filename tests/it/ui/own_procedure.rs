//! A team's own procedure in the wizard, on hosts whose inventory names no place for a lock.

use std::{fs, path::Path};

use crate::screen::{Terminal, flowed, program};

const RUNBOOK: &str = r#"
format: 1
id: own
title: Own
inputs: [{ id: ticket, title: Which ticket?, type: text }]
phases:
  - title: Work
    steps:
      - { title: List, do: [{ command: { argv: [printf, 'monday\n\nsunday night\n'], reads: true, capture: lines }, register: dumps }] }
      - { title: Choose, inputs: [{ id: dump, title: Which dump?, type: pick, from: dumps, list: lines, default: sunday night }] }
      - id: edit
        title: Edit it
        on: servers
        danger: changes
        confirm: key
        idempotent: true
        do: [command: { argv: [echo, "{{ inputs.dump }}"] }]
        undo: { unneeded: it only prints }
        gates: [service: { running: web }]
      - id: restart
        title: Restart it
        on: servers
        danger: changes
        confirm: key
        with: edit
        idempotent: true
        do: [service: { restart: web }]
        gates: [service: { running: web }]
        settles: [restart]
"#;

fn start(dir: &Path, state: &str) -> Terminal {
    let mut command = program(
        &["start", "./own.yaml", "--cluster", "./cluster.yaml"],
        &dir.join(state),
    );
    command.cwd(dir);
    Terminal::run(command, (40, 120))
}

#[test]
fn its_pages_lead_to_a_confirmation_that_shows_all_that_it_allows() {
    let dir = tempfile::tempdir().unwrap();
    let cluster = format!("own-{:08x}", fastrand::u32(..));
    let inventory = format!(
        "{{ format: 1, cluster: {{ name: {cluster} }}, services: {{ web: {{ start: [echo, up], stop: [echo, down], status: [test, -e, own.yaml] }} }}, \
         groups: {{ servers: {{ hosts: [{{ name: a, reach: local }}, {{ name: b, reach: local }}] }} }} }}"
    );
    fs::write(dir.path().join("own.yaml"), RUNBOOK).unwrap();
    fs::write(dir.path().join("cluster.yaml"), inventory).unwrap();
    let mut terminal = start(dir.path(), "ada");
    terminal.wait("Which ticket?");
    let locks = ["a", "b"].map(|host| format!("/var/tmp/firstlight-{cluster}@{host}.session"));
    assert!(locks.iter().all(|lock| Path::new(lock).is_dir()));
    let mut second = start(dir.path(), "ben");
    second.wait("ANOTHER SESSION");
    assert_eq!(second.code(), 8);

    terminal.press("\t\r");
    terminal.confirm("4711");
    terminal.press("\x1b[A");
    terminal.wait("Enter starts the session");
    terminal.press("\r");
    terminal.wait("r runs it");
    terminal.press("r");
    terminal.wait("[Enter] run it");
    terminal.press("\r");
    terminal.wait("Enter shows what will run");
    terminal.press("r");
    let page = flowed(&terminal.wait("[Enter] run it"));
    for text in [
        "sunday night",
        "Then, without another question: Restart it",
        "echo down && echo up",
    ] {
        assert!(page.contains(text), "{text}: {page}");
    }
    terminal.press("\x1b");
    terminal.until("the table of hosts", |page| {
        page.matches(" runs").count() >= 2 && !page.contains("unknown")
    });
    terminal.press("A");
    terminal.wait("Abort the session?");
    terminal.press("\r");
    terminal.wait("The session is over");
    terminal.press("q");
    terminal.code();
    assert!(!locks.iter().any(|lock| Path::new(lock).exists()));
}
