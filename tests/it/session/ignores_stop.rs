//! A service ignores its stop command. The user can end it with SIGKILL, or abandon the session, even while the stop is
//! pending.

use super::sim::{Sim, World, report};
use crate::typed::{Typed, typed};
use actions::kinds::Service;
use runbook::{Mode, model::HostName};
use session::{ActionRequest, CheckRequest, Command, Effect, Outcome, Report};

const RUNBOOK: &str = r#"
format: 1
id: small
title: Small
summary: One step.
needs:
  groups: { schedulers: { vars: [http_at] } }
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
        idempotent: true
        undo: UNDO
        do:
          - service: { VERB: scheduler }
  - id: cleanup
    title: Clean up
    always: true
    steps:
      - id: put-back
        title: Put back
        why: w
        expect: e
        by_hand: b
        danger: changes
        confirm: none
        idempotent: true
        undo: { none: "it is the undoing" }
        do:
          - undo: everything
"#;

/// On s2 the service ignores every stop command.
struct Deadlocked;

impl World for Deadlocked {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        let stops = matches!(
            typed(&order.kind),
            Typed::Service(Service::Stop(_) | Service::StopUnwatched(_) | Service::Restart(_))
        );
        if stops && order.host.as_str() == "s2" {
            return Outcome::failed("process 7 still runs")
                .with_cause(Some(session::Cause::IgnoresStop));
        }
        Outcome::Done(report(&order.kind, order.host.as_str()))
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        report(&check.kind, check.host.as_str())
    }
}

fn begun(verb: &str) -> Sim<Deadlocked> {
    let undo = if verb == "stop" {
        "inverse"
    } else {
        "{ none: \"it runs again\" }"
    };
    let mut sim = Sim::new(
        &RUNBOOK.replace("VERB", verb).replace("UNDO", undo),
        Mode::Recovery,
        Deadlocked,
    );
    sim.begin();
    sim.run().unwrap();
    sim
}

#[test]
fn sigkill_ends_a_stuck_service_and_the_step_continues() {
    for (verb, start) in [("stop", false), ("restart", true)] {
        let mut sim = begun(verb);
        while sim.run_one_effect() {}
        let kill = |host: &str, reason: &str| Command::Kill {
            step: "stop".into(),
            host: HostName::from(host),
            reason: reason.to_owned(),
        };
        assert!(
            sim.state
                .force_stop_action(&"stop".into(), &HostName::from("s2"))
                .is_some()
        );
        sim.send(&kill("s1", "it is well")).unwrap_err();
        sim.send(&kill("s2", "")).unwrap_err();
        sim.send(&kill("s2", "it deadlocked")).unwrap();
        while sim.run_one_effect() {}
        let killed = sim
            .done
            .iter()
            .filter_map(|(_, host, kind)| match typed(kind) {
                Typed::Service(Service::Kill { start, .. }) => Some((host.as_str(), *start)),
                _ => None,
            });
        assert_eq!(killed.collect::<Vec<_>>(), [("s2", start)]);
        assert!(sim.state.is_over(), "{:?}", sim.current());
        assert_eq!(sim.replay().seq, sim.state.seq);
    }
}

#[test]
fn a_session_can_be_abandoned_while_it_waits_for_a_stop() {
    let mut sim = begun("stop");
    // s1 has stopped. s2 and s3 have not answered yet.
    assert!(sim.run_one_effect());
    assert!(matches!(sim.pending.front(), Some(Effect::Attempt(_))));
    sim.send(&Command::Abandon {
        reason: "we restore tomorrow".to_owned(),
    })
    .unwrap();
    while sim.run_one_effect() {}
    assert!(sim.state.is_over(), "{:?}", sim.current());
    let started = sim
        .done
        .iter()
        .filter(|(_, _, kind)| matches!(typed(kind), Typed::Service(Service::Start(_))))
        .count();
    assert!(
        started >= 2,
        "what was stopped is started again: {:?}",
        sim.done
    );
}
