//! A saved table in the real program in a real terminal. The user opens it, filters it, and marks rows as the answer. A
//! table that was changed on disk is refused.

use std::path::Path;

use crate::screen::{Terminal, program};
use engine::{journal::SessionStore, system_clock};
use runbook::{Mode, inventory::load_inventory, kind::Kind};
use session::{
    AttemptId, Event, GateEvidence, Outcome, RecordedAnswer, Report, SessionStart, State,
};
use text::table::{self, Column, Table};

const SESSION: &str = "2026-03-01-west-1";

const INVENTORY: &str = "
format: 1
cluster: { name: west }
groups: { web: { vars: { log_dir: none }, hosts: [{ name: w1, reach: local }] } }
";

const RUNBOOK: &str = "
format: 1
id: tables
title: Tables
summary: One table.
needs: { groups: { web: {} } }
phases:
  - id: only
    title: Only
    steps:
      - id: look
        title: Look
        why: It has to be seen.
        expect: A table.
        by_hand: look
        danger: reads
        confirm: key
        do:
          - command: { argv: [seq, '0'], reads: true, capture: json }
            register: staged
      - id: choose
        title: Choose
        why: Only a person knows.
        expect: An answer.
        by_hand: choose
        danger: reads
        confirm: key
        inputs:
          - id: doomed
            title: Which are left out?
            help: What is left out is not restored; the running process will be KILLED.
            type: rows
            from: staged
            table: table
            optional: true
        gates:
          - files: { exists: { path: /bin/sh } }
            say: the shell is there
";

fn staged() -> Vec<u8> {
    let mut table = Table::new(
        "staged tasks",
        vec![
            Column::groupable("role", "role"),
            Column::groupable("job", "job"),
        ],
    )
    .unwrap();
    for number in 0..5_000 {
        let role = ["www", "ads"][number % 2];
        table
            .push(
                &format!("task-{number}"),
                [role, &format!("job{}", number % 10)],
                ["one line"],
            )
            .unwrap();
    }
    let mut bytes = Vec::new();
    table::write(&table, &mut bytes).unwrap();
    bytes
}

/// Creates a session at its second step. The first step has saved the table.
fn session(place: &Path) {
    let sessions = SessionStore::new(place.join("firstlight/sessions"));
    let opened = SessionStart {
        session: SESSION.to_owned(),
        mode: Mode::Recovery,
        operator: "ada".to_owned(),
        machine: "desk".to_owned(),
        version: "0".to_owned(),
        runbook_name: "tables".to_owned(),
        runbook: RUNBOOK.to_owned(),
        runbook_sha256: "0".repeat(64),
        revision: 1,
        inventory_name: "west".to_owned(),
        inventory: load_inventory("west", INVENTORY.as_bytes()).unwrap(),
    };
    let now = system_clock();
    let mut journal = sessions.create(&opened, now).unwrap();
    let (dir, bytes) = (sessions.dir(SESSION).unwrap(), staged());
    std::fs::create_dir(dir.path().join("evidence")).unwrap();
    std::fs::write(dir.path().join("evidence/a1-staged.table.jsonl"), &bytes).unwrap();
    let sha256 = text::digest::sha256_hex(&bytes);
    let kept = serde_json::json!({ "file": "evidence/a1-staged.table.jsonl", "sha256": sha256, "bytes": bytes.len() });
    let (step, host) = (|| "look".into(), || "local".into());
    let kind: Kind =
        serde_json::from_str(r#"{"command":{"argv":["seq","0"],"reads":true,"capture":"json"}}"#)
            .unwrap();
    let report = Report::passes("exit code 0").with_outputs(serde_json::json!({ "table": kept }));
    let seen = vec![GateEvidence {
        seen: "exit code 0".to_owned(),
        at_utc_ms: now.utc_ms,
    }];
    let list = [
        Event::Began,
        Event::StepReady { step: step() },
        Event::StepStarted {
            step: step(),
            hosts: vec![host()],
        },
        Event::AttemptStarted {
            attempt: AttemptId(1),
            step: step(),
            host: host(),
            action: 0,
            undoes: None,
            kind,
            guards: Vec::new(),
            inverse: None,
            register: Some("staged".into()),
            timeout_ms: 60_000,
        },
        Event::AttemptFinished {
            attempt: AttemptId(1),
            outcome: Outcome::Done(report),
            took_ms: 230,
        },
        Event::RowVerifying {
            step: step(),
            host: host(),
            gates: Vec::new(),
            undo: Vec::new(),
        },
        Event::RowDone {
            step: step(),
            host: host(),
            evidence: seen,
        },
        Event::StepDone { step: step() },
        Event::StepReady {
            step: "choose".into(),
        },
    ];
    journal.append(now, &list).unwrap();
}

/// Resumes the session in a terminal.
fn resume(place: &Path) -> Terminal {
    Terminal::run(program(&["resume", SESSION], place), (24, 80))
}

/// The question is optional, so the cursor starts below it.
fn open_question(terminal: &mut Terminal) {
    terminal.press("\x1b[A");
    terminal.press("\r");
}

fn answer(place: &Path) -> Option<RecordedAnswer> {
    let (records, _) = SessionStore::new(place.join("firstlight/sessions"))
        .open_read_only(SESSION)
        .unwrap();
    let state =
        State::from_events(records.into_iter().map(|record| (record.at, record.event))).unwrap();
    state.answers.get(&"doomed".into()).cloned()
}

#[test]
fn marked_rows_of_a_saved_table_become_the_answer() {
    let place = tempfile::tempdir().unwrap();
    session(place.path());
    let mut terminal = resume(place.path());
    terminal.wait("Which are left out? (none)");
    open_question(&mut terminal);
    terminal.wait("staged tasks: 5,000");
    terminal.press("/");
    terminal.wait("filter >");
    terminal.press("role=ads job3");
    terminal.wait("500 of 5,000 rows");
    terminal.press("\r");
    terminal.press("a");
    terminal.wait("500 MARKED");
    terminal.press("t");
    terminal.wait("process will be KILLED");
    // Cancel, go back to the rows, and try again.
    terminal.press("\x1b");
    terminal.wait("[space] mark");
    assert_eq!(answer(place.path()), None);
    terminal.press("t");
    terminal.wait("Answer with these rows?");
    terminal.press("\r");
    terminal.wait("Which are left out? job=job3");
    assert_eq!(
        answer(place.path()),
        Some(RecordedAnswer::Text("job=job3".to_owned()))
    );
}

#[test]
fn a_table_that_was_changed_on_the_disk_is_refused() {
    let place = tempfile::tempdir().unwrap();
    session(place.path());
    let file = place.path().join(format!(
        "firstlight/sessions/{SESSION}/evidence/a1-staged.table.jsonl"
    ));
    let changed = String::from_utf8(std::fs::read(&file).unwrap())
        .unwrap()
        .replace("task-7\"", "task-8\"");
    std::fs::write(&file, changed).unwrap();
    let mut terminal = resume(place.path());
    terminal.wait("Which are left out? (none)");
    open_question(&mut terminal);
    terminal.wait("has changed since");
    terminal.press("q");
    terminal.wait("Which are left out? (none)");
}
