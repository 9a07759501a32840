//! A start that has failed needs an answer at once, and a slow one needs none but to wait.

use super::sim::{Sim, World};
use runbook::Mode;
use session::{ActionRequest, Cause, CheckRequest, Outcome, Problem, RemedyAction, Report};

const RUNBOOK: &str = r"
format: 1
id: small
title: Start
phases:
  - title: One
    steps:
      - id: start
        title: Start
        danger: changes
        confirm: key
        idempotent: true
        undo: { unneeded: it should run }
        do:
          - command: { argv: [start] }
        gates:
          - command: { argv: [is-up], reads: true }
            within: 30s
        explain: { command: { argv: [why], reads: true } }
";

/// The gate never passes. It gets the cause if the request has the step's `explain`.
struct Down(Report, Cause);

impl World for Down {
    fn attempt(&mut self, _: &ActionRequest) -> Outcome {
        Outcome::Done(Report::passes("done"))
    }

    fn check(&mut self, request: &CheckRequest) -> Report {
        match request.earlier_outputs.explain {
            Some(_) => self.0.clone().with_cause(self.1.clone()),
            None => self.0.clone(),
        }
    }
}

fn problem_after(seconds: u64, world: Down) -> Option<Problem> {
    let mut sim = Sim::new(RUNBOOK, Mode::Recovery, world);
    sim.begin();
    sim.run().unwrap();
    let end = sim.now.mono_ms + seconds * 1_000;
    for _ in 0..seconds {
        if sim.now.mono_ms < end {
            sim.settle(1);
        }
    }
    sim.state.problem(sim.now)
}

/// The number of the recommended answer, and what it does.
fn recommended(problem: &Problem) -> (usize, &RemedyAction) {
    let mut answers = (1..).zip(&problem.remedies);
    let (number, remedy) = answers.find(|(_, one)| one.is_recommended).unwrap();
    (number, &remedy.action)
}

#[test]
fn a_failed_start_does_not_wait_for_the_time_limit() {
    for (report, number) in [
        (Report::fails("bad flag"), 1),
        (Report::unknown("bad flag"), 4),
    ] {
        let cause = Cause::StartFailed { is_final: false };
        let problem = problem_after(6, Down(report, cause)).unwrap();
        assert_eq!(problem.headline, "The service does not start");
        assert_eq!(problem.detail, "bad flag");
        let again = RemedyAction::Retry(vec!["local".into()]);
        assert_eq!(recommended(&problem), (number, &again));
        assert!(
            problem
                .remedies
                .iter()
                .all(|one| one.label != "Wait longer")
        );
    }
}

#[test]
fn waiting_for_a_slow_start_stays_recommended_and_keeps_its_number() {
    let slow = |report| Down(report, Cause::StillStarting);
    assert_eq!(problem_after(6, slow(Report::fails("closed"))), None);
    for (report, number) in [(Report::fails("closed"), 2), (Report::unknown("closed"), 1)] {
        let problem = problem_after(300, slow(report)).unwrap();
        assert_eq!(problem.headline, "The service is still starting");
        assert_eq!(recommended(&problem), (number, &RemedyAction::Wait));
    }
}

#[test]
fn a_start_that_fails_in_the_last_checks_is_the_next_thing_to_repair() {
    const LAST_CHECKS: &str = r"
format: 1
id: small
title: Start
phases:
  - title: One
    steps:
      - { id: look, title: Look, danger: reads, confirm: key, by_hand: look }
  - title: End
    serves: true
    steps:
      - id: up
        title: Up
        danger: reads
        may_skip: true
        gates: [{ command: { argv: [is-up], reads: true }, within: 3s }]
        explain: { command: { argv: [why], reads: true } }
";
    for (cause, advice) in [
        (Cause::StartFailed { is_final: true }, "fix the error"),
        (Cause::NoResult, "start another session"),
    ] {
        let world = Down(Report::fails("bad flag"), cause);
        let mut sim = Sim::new(LAST_CHECKS, Mode::Recovery, world);
        sim.begin();
        sim.run().unwrap();
        sim.settle(20);
        let next = ui::report::StatusReport::new(&sim.state, sim.now)
            .summary
            .next;
        assert!(next.unwrap().advice.starts_with(advice));
    }
}

/// The process is there at once, and the port opens at its 40th check.
#[derive(Default)]
struct Slow {
    port_checks: usize,
    /// For each check of the process: its delay, and how often the port was checked before.
    process_checks: Vec<(u64, usize)>,
}

impl World for Slow {
    fn attempt(&mut self, _: &ActionRequest) -> Outcome {
        Outcome::Done(Report::passes("done"))
    }

    fn check(&mut self, request: &CheckRequest) -> Report {
        if request.kind.name() == "port" {
            self.port_checks += 1;
            return actions::prelude::passes_if(self.port_checks >= 40, "the port");
        }
        self.process_checks
            .push((request.delay_ms, self.port_checks));
        Report::passes("it runs")
    }
}

#[test]
fn a_gate_that_has_passed_rests_during_a_start_and_is_checked_again_at_its_end() {
    let runbook = RUNBOOK
        .replace("command: { argv: [start] }", "service: { start: scheduler }")
        .replace("within: 30s", "within: 1h\n          - port: { open: \"127.0.0.1:1\" }\n            within: 1h\n            every: 3s")
        .replace("        danger:", "        on: { host: s1 }\n        danger:")
        .replace("phases:", "needs: { services: [scheduler] }\nphases:");
    let mut sim = Sim::new(&runbook, Mode::Recovery, Slow::default());
    sim.begin();
    sim.run().unwrap();
    for _ in 0..200 {
        sim.run_one_effect();
    }
    assert!(sim.state.is_over());
    let checks = &sim.world.process_checks;
    let mut meanwhile = checks.iter().filter(|(_, port)| (2..40).contains(port));
    assert!(
        meanwhile.all(|(delay_ms, _)| *delay_ms == 10_000),
        "{checks:?}"
    );
    assert!(
        checks.contains(&(0, 40)) || checks.contains(&(0, 41)),
        "{checks:?}"
    );
}
