//! An answer that has failed twice in the same way is no longer recommended.

use super::sim::{Sim, World};
use runbook::Mode;
use session::{ActionRequest, CheckRequest, Outcome, Problem, RemedyAction, Report};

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
            say: it is up
            within: 2s
";

/// The action fails with each of these messages in turn, and then succeeds. The gate never passes.
struct Fails(Vec<&'static str>);

impl World for Fails {
    fn attempt(&mut self, _: &ActionRequest) -> Outcome {
        match self.0.pop() {
            Some(why) => Outcome::failed(why.to_owned()),
            None => Outcome::Done(Report::passes("done")),
        }
    }

    fn check(&mut self, _: &CheckRequest) -> Report {
        Report::fails("its port is closed")
    }
}

/// Neither the action nor a check has a result.
struct Unclear;

impl World for Unclear {
    fn attempt(&mut self, _: &ActionRequest) -> Outcome {
        let why = "its answer was lost".to_owned();
        Outcome::InDoubt { why }
    }

    fn check(&mut self, _: &CheckRequest) -> Report {
        Report::unknown("no answer")
    }
}

#[test]
fn an_unknown_result_names_the_command_that_shows_it() {
    let rule = "in_doubt: { happened: { command: { argv: [has-started, '{{ cluster.name }}'], reads: true } } }";
    let runbook = RUNBOOK.replace("idempotent: true", rule);
    let mut sim = Sim::new(&runbook, Mode::Recovery, Unclear);
    sim.begin();
    sim.run().unwrap();
    for _ in 0..3 {
        sim.settle(10);
        let attempt = *sim.state.attempts.keys().next().unwrap();
        sim.send(&session::Command::CheckAgain { attempt }).unwrap();
    }
    sim.settle(10);
    let problem = sim.state.problem(sim.now).unwrap();
    assert_advises(&problem, "whether it has happened. Check: has-started west");
}

impl Sim<Fails> {
    fn started(runbook: &str, messages: &[&'static str]) -> Self {
        let world = Fails(messages.iter().rev().copied().collect());
        let mut sim = Self::new(runbook, Mode::Recovery, world);
        sim.begin();
        let run = session::Command::Run {
            step: "start".into(),
            typed: None,
            shown: String::new(),
            seen_seq: sim.state.seq,
            unattended: false,
        };
        sim.send(&run).unwrap();
        sim
    }

    /// Takes the recommended answer while it is to try again. Returns how often, and the last problem.
    fn follow_advice(&mut self) -> (usize, Problem) {
        for taken in 0..10 {
            self.settle(10);
            let problem = self.state.problem(self.now).unwrap();
            let advised = problem.remedies.iter().find(|one| one.is_recommended);
            let Some(action @ RemedyAction::Retry(_)) = advised.map(|one| &one.action) else {
                return (taken, problem);
            };
            for command in action.commands(&problem.step, "", "") {
                self.send(&command).unwrap();
            }
        }
        panic!("it is recommended for ever");
    }
}

#[track_caller]
fn assert_advises(problem: &Problem, words: &str) {
    let advice = problem.advice.as_deref().unwrap_or_default();
    assert!(advice.contains(words), "{problem:#?}");
    assert!(problem.remedies.iter().all(|one| !one.is_recommended));
}

#[test]
fn running_a_step_again_is_recommended_twice_and_stays_possible() {
    let (taken, problem) = Sim::started(RUNBOOK, &[]).follow_advice();
    assert_eq!(taken, 2);
    assert_advises(&problem, "Find out why the check does not pass");
    assert_eq!(problem.remedies[0].label, "Run the step again");
}

#[test]
fn other_numbers_are_the_same_failure_and_other_words_are_not() {
    let messages = [
        "process 17 has the port",
        "no such user",
        "process 18 has the port",
        "process 190 has the port",
    ];
    let (taken, problem) = Sim::started(RUNBOOK, &messages).follow_advice();
    assert_eq!(taken, 3);
    assert_advises(&problem, "has failed twice in the same way");
}

#[test]
fn waiting_for_a_gate_is_not_recommended_for_ever() {
    let mut sim = Sim::started(&RUNBOOK.replace("idempotent: true", ""), &[]);
    let (_, problem) = sim.follow_advice();
    assert!(problem.remedies[0].is_recommended && problem.remedies[0].action == RemedyAction::Wait);
    sim.settle(70);
    assert_advises(&sim.follow_advice().1, "Waiting has not helped");
}
