//! An action with `everywhere_first` keeps every host from the rest of its step.

use super::sim::{Sim, World};
use runbook::Mode;
use session::{ActionRequest, CheckRequest, Command, Outcome, Report};

const RUNBOOK: &str = r"
format: 1
id: small
title: Stop
needs: { groups: { schedulers: { remain: '2' } } }
phases:
  - title: One
    steps:
      - id: stop
        title: Stop
        on: schedulers
        danger: changes
        confirm: key
        idempotent: true
        undo: { unneeded: it is a test }
        do:
          - command: { argv: [prepare] }
            everywhere_first: { timeout: 1h }
          - command: { argv: [stop] }
";

/// The first preparation on s2 fails.
#[derive(Default)]
struct Hosts {
    /// The time limit of each attempt.
    limits: Vec<u64>,
    has_failed: bool,
}

impl World for Hosts {
    fn attempt(&mut self, request: &ActionRequest) -> Outcome {
        self.limits.push(request.timeout_ms);
        if request.host.as_str() == "s2" && !std::mem::replace(&mut self.has_failed, true) {
            return Outcome::refused("no room".to_owned());
        }
        Outcome::Done(Report::passes("done"))
    }

    fn check(&mut self, _: &CheckRequest) -> Report {
        Report::passes("fine")
    }
}

#[test]
fn the_others_wait_until_a_failed_host_has_succeeded_or_is_excluded() {
    let (step, host, reason) = ("stop".into(), "s2".into(), "it is full".to_owned());
    let retry = Command::Retry { step, host };
    let host = "s2".into();
    for (way_on, [prepared, stopped]) in [
        (retry, [4, 3]),
        (Command::ExcludeHost { host, reason }, [3, 2]),
    ] {
        let mut sim = Sim::new(RUNBOOK, Mode::Recovery, Hosts::default());
        sim.begin();
        sim.run().unwrap();
        for _ in 0..20 {
            sim.run_one_effect();
        }
        assert_eq!(sim.world.limits, [3_600_000; 3]);
        sim.send(&way_on).unwrap();
        sim.settle(20);
        let expected = [vec![3_600_000; prepared], vec![60_000; stopped]].concat();
        assert_eq!(sim.world.limits, expected);
        assert!(sim.state.is_over());
    }
}
