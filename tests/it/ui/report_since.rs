//! The brief and the report must not show facts that later steps have outdated.

use crate::{
    session::sim::{Sim, World, report},
    typed::{Typed, typed},
};
use actions::kinds::Files;
use runbook::{Mode, model::HostName};
use session::{ActionRequest, CheckRequest, Command, Outcome, Report, remaining_aside_paths};
use ui::report::{brief, build_report, markdown};

const RUNBOOK: &str = r#"
format: 1
id: small
title: Stop and look
summary: Two steps that look at the same.
consequences:
  - { id: down, text: "Nothing answers while it runs." }
needs:
  groups: { schedulers: { vars: [http_at, log_dir] } }
  services: [scheduler]
phases:
  - id: one
    title: One
    steps:
      - id: stop
        title: Stop
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: changes
        confirm: key
        undo: inverse
        do:
          - files: { move_aside: { path: "{{ host.log_dir }}" } }
            register: aside
        gates:
          - port: { closed: "{{ host.http_at }}" }
            say: nothing listens
            within: 10s
          - files: { exists: { path: "{{ outputs.aside.to }}" } }
            say: the old log is kept
      - id: again
        title: Look again
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: changes
        confirm: key
        undo: { none: "there is none" }
        settles: [stop]
        do:
          - service: { restart: scheduler }
        gates:
          - port: { closed: "{{ host.http_at }}" }
            say: nothing listens
      - id: purge
        title: Remove the old logs
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: destroys
        confirm: key
        undo: { none: "there is none" }
        do:
          - files: { remove: { path: "{{ outputs.aside.to }}" } }
"#;

/// On the third host something listens until the second step, and nothing can be removed on the second one.
#[derive(Default)]
struct Late {
    is_closed: bool,
}

impl World for Late {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        match (typed(&order.kind), order.host.as_str()) {
            (Typed::Files(Files::Remove { .. }), "s2") => {
                Outcome::failed("permission denied".to_owned())
            }
            (_, host) => Outcome::Done(report(&order.kind, host)),
        }
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        match (typed(&check.kind), check.host.as_str()) {
            (Typed::Port(_), "s3") if !self.is_closed => Report::unknown("no answer"),
            (_, host) => report(&check.kind, host),
        }
    }
}

fn brief_of(sim: &Sim<Late>) -> String {
    brief(&sim.state, sim.now, true)
}

#[test]
fn brief_and_report_reflect_later_checks_and_removals() {
    let mut sim = Sim::new(RUNBOOK, Mode::Recovery, Late::default());
    sim.begin();
    sim.run().unwrap();
    sim.settle(30);
    let (host, reason) = (HostName::from("s3"), "unplugged".to_owned());
    sim.send(&Command::Override {
        typed: sim.state.override_phrase(&"stop".into(), &host, 0),
        step: "stop".into(),
        host,
        gate: 0,
        reason,
    })
    .unwrap();
    sim.settle(30);
    assert!(
        brief_of(&sim).contains("unknown    nothing listens (s3, overridden: unplugged)"),
        "{}",
        brief_of(&sim)
    );
    sim.world.is_closed = true;
    sim.run().unwrap();
    sim.settle(30);
    assert_eq!(sim.current().as_deref(), Some("purge"));
    assert!(!brief_of(&sim).contains("unknown"), "{}", brief_of(&sim));

    // A successful removal counts, even if it failed on other hosts.
    assert_eq!(remaining_aside_paths(&sim.state).len(), 3);
    sim.run().unwrap();
    while sim.run_one_effect() {}
    let kept: Vec<String> = remaining_aside_paths(&sim.state)
        .into_iter()
        .map(|(host, _)| host.0)
        .collect();
    assert_eq!(kept, ["s2"]);
    let records = crate::ui::report::records_of(&sim);
    let text = markdown(&build_report(&records, &sim.replay()));
    assert!(
        text.contains("on s1, s3, and gone since: removed by \u{201c}Remove the old logs\u{201d}"),
        "{text}"
    );
}

/// The first rename on each host has an unknown result, and did not happen.
#[derive(Default)]
struct Interrupted {
    tried: Vec<HostName>,
}

impl World for Interrupted {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        if matches!(typed(&order.kind), Typed::Files(Files::MoveAside { .. }))
            && !self.tried.contains(&order.host)
        {
            self.tried.push(order.host.clone());
            return Outcome::InDoubt {
                why: "the process that ran it has ended without a result".to_owned(),
            };
        }
        Outcome::Done(report(&order.kind, order.host.as_str()))
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        match typed(&check.kind) {
            Typed::Files(Files::MovedAside { .. }) => Report::fails("it does not exist"),
            _ => report(&check.kind, check.host.as_str()),
        }
    }
}

#[test]
fn an_interrupted_and_repeated_rename_is_listed_once() {
    let runbook = RUNBOOK.replace("undo: inverse", "undo: inverse\n        idempotent: true");
    let mut sim = Sim::new(&runbook, Mode::Recovery, Interrupted::default());
    sim.begin();
    for _ in 0..2 {
        sim.run().unwrap();
        sim.settle(60);
    }
    assert_eq!(
        (sim.current().as_deref(), sim.world.tried.len()),
        (Some("purge"), 3)
    );
    let kept: Vec<String> = remaining_aside_paths(&sim.state)
        .into_iter()
        .map(|(host, _)| host.0)
        .collect();
    assert_eq!(kept, ["s1", "s2", "s3"]);
}

#[test]
fn a_question_that_a_resume_asks_again_is_a_decision() {
    let runbook = RUNBOOK.replace(
        "        settles: [stop]\n",
        "        with: stop\n        decision: { headline: Once more? }\n",
    );
    for is_resumed in [false, true] {
        let world = || Late { is_closed: true };
        let mut sim = Sim::new(&runbook, Mode::Recovery, world());
        let opened = sim.state.clone();
        sim.begin();
        sim.run().unwrap();
        sim.settle(30);
        if is_resumed {
            sim = sim.resumed_after_crash(&opened, sim.events.len(), world());
            sim.settle(30);
        }
        sim.run().unwrap();
        let report = build_report(&crate::ui::report::records_of(&sim), &sim.replay());
        assert_eq!(
            report
                .decisions
                .iter()
                .any(|decision| decision.what == "Look again"),
            is_resumed
        );
    }
}

#[test]
fn a_command_for_an_excluded_host_has_its_own_line() {
    let runbook = RUNBOOK.replace("log_dir] }", "log_dir], remain: \"2\" }");
    let mut sim = Sim::new(&runbook, Mode::Recovery, Late::default());
    sim.begin();
    sim.run().unwrap();
    sim.settle(30);
    sim.send(&Command::ExcludeHost {
        host: "s3".into(),
        reason: "dead".to_owned(),
    })
    .unwrap();
    let task = &sim.state.follow_ups()[0].tasks[0];
    assert!(
        task.starts_with("undo “") && task.contains("”:\nsudo mv "),
        "{task}"
    );
    let line = sim.state.follow_ups()[0].describe();
    assert!(line.contains("”: `sudo mv "), "{line}");
}
