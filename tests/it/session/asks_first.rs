//! After a resume that asks first, no change begins before a person has decided something.

use super::sim::{Healthy, Sim};
use runbook::Mode;
use session::{Cause, Command, Event, Outcome, ProblemKind, RowStatus, State};

const RUNBOOK: &str = r#"
format: 1
id: a
title: A
phases:
  - title: A
    steps:
      - id: stop
        title: Stop
        on: schedulers
        order: one_at_a_time
        danger: changes
        confirm: { type: stop west }
        idempotent: true
        undo: { unneeded: a test }
        do: [{ service: { stop: scheduler } }]
      - id: block
        title: Block
        on: schedulers
        danger: changes
        confirm: key
        with: stop
        idempotent: true
        undo: inverse
        do: [{ service: { hold: { service: scheduler, beside: /data, because: a test } } }]
      - id: read
        title: Read
        danger: reads
        confirm: none
        do: [{ command: { argv: ["true"], reads: true } }]
      - id: write
        title: Write
        danger: changes
        confirm: none
        idempotent: true
        undo: { unneeded: a test }
        do: [{ command: { argv: [touch, /x] } }]
"#;

/// A session that was killed after this many hosts had stopped.
fn killed(stopped: usize) -> Sim<Healthy> {
    let mut sim = Sim::new(RUNBOOK, Mode::Recovery, Healthy);
    sim.begin();
    sim.send(&Command::Run {
        step: "stop".into(),
        typed: Some("stop west".into()),
        shown: String::new(),
        seen_seq: sim.state.seq,
        unattended: false,
    })
    .unwrap();
    for _ in 0..stopped {
        sim.run_one_effect();
    }
    sim.pending.clear();
    sim.done.clear();
    sim
}

fn resumed(stopped: usize, asks_first: bool) -> Sim<Healthy> {
    let mut sim = killed(stopped);
    sim.resume(asks_first);
    work(&mut sim);
    sim
}

fn work(sim: &mut Sim<Healthy>) {
    while sim.run_one_effect() {}
}

fn held(state: &State) -> Option<&str> {
    state.held_change().map(|(step, _)| step.id.as_str())
}

#[test]
fn a_stop_that_had_begun_waits_for_a_key() {
    let mut sim = resumed(0, true);
    assert_eq!(held(&sim.state), Some("stop"));
    let text = "only a note".to_owned();
    sim.send(&Command::Note { text }).unwrap();
    work(&mut sim);
    assert_eq!(sim.done, []);
    sim.send(&Command::Continue).unwrap();
    work(&mut sim);
    assert_eq!(sim.current().unwrap(), "block");
    assert_eq!(sim.state.since_interruption(), None);
}

#[test]
fn a_resume_that_does_not_ask_goes_on_as_its_record_always_said() {
    let sim = resumed(0, false);
    assert_eq!(sim.current().unwrap(), "block");
    let mut events = sim.events.iter().map(|(_, event)| event);
    let resume = events.find(|event| matches!(event, Event::Resumed { .. }));
    assert!(!serde_json::to_string(&resume).unwrap().contains("asks"));
}

#[test]
fn the_block_after_a_completed_stop_and_reads_need_no_key() {
    let sim = resumed(3, true);
    assert_eq!(held(&sim.state), Some("write"));
    let blocks = sim.done.iter().filter(|(.., kind)| kind.blocks_start());
    assert_eq!((blocks.count(), sim.done.len()), (3, 4));
    assert!(sim.state.since_interruption().is_some());
}

#[test]
fn a_phrase_that_expires_while_the_question_waits_starts_nothing() {
    let mut sim = resumed(0, true);
    sim.now.utc_ms += 3_600_000;
    sim.now.mono_ms += 3_600_000;
    sim.send(&Command::Continue).unwrap();
    work(&mut sim);
    assert_eq!(sim.done, []);
    let step = sim.state.current_step().unwrap();
    assert!(step.needs_phrase_again());
    assert!(step.rows.iter().all(|row| row.status != RowStatus::Waiting));
}

#[test]
fn the_interruption_has_the_time_of_the_last_driver() {
    let mut sim = resumed(0, true);
    let last = sim.events.last().unwrap().0;
    sim.now.utc_ms += 3_600_000;
    let why = "no host answers".to_owned();
    sim.send(&Command::NoteMissingLock { why }).unwrap();
    assert_eq!(sim.state.last_driven_at(), last);
}

#[test]
fn a_host_that_answers_again_waits_for_a_key_and_is_not_called_silent() {
    let mut sim = killed(0);
    let cause = Cause::HostUnreachable { host: "s1".into() };
    sim.send(&Command::Finished {
        attempt: *sim.state.attempts.keys().next().unwrap(),
        outcome: Outcome::refused("no route".to_owned()).with_cause(Some(cause)),
    })
    .unwrap();
    sim.pending.clear();
    sim.resume(true);
    sim.run_one_effect();
    assert!(!sim.state.is_busy());
    let problem = sim.state.problem(sim.now).unwrap();
    assert_eq!(problem.kind, ProblemKind::Stopped("s1".into(), None));
}
