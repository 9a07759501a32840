//! What an interrupted change leaves on the list of changes, when another step then changes the same place.

use super::sim::{Healthy, Sim, World};
use crate::typed::{Typed, typed};
use actions::kinds::Files;
use runbook::Mode;
use session::{ActionRequest, CheckRequest, Command, Outcome, Report};

const RUNBOOK: &str = r"
format: 1
id: renames
title: Renames
summary: Two ways to rename a directory.
needs: { groups: { schedulers: { vars: [http_at] } } }
phases:
  - id: one
    title: One
    steps:
      - id: first
        title: Rename it one way
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: changes
        confirm: key
        may_skip: true
        undo: inverse
        do: [{ files: { move_aside: { path: /srv/log } } }]
        gates: [{ files: { exists: { path: /srv } } }]
      - id: second
        title: Rename it another way
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: changes
        confirm: key
        undo: inverse
        do: [{ files: { move_aside: { path: PLACE } } }]
        gates: [{ files: { exists: { path: /srv } } }]
      - { id: keep, title: Keep it, why: w, expect: e, by_hand: b, danger: reads, confirm: key, settles: [second] }
      - { id: last, title: Last, why: w, expect: e, by_hand: b, danger: reads, confirm: key }
";

/// The answer to the first rename gets lost, and a check finds that it is not complete.
struct LostAnswer;

impl World for LostAnswer {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        if order.step.as_str() == "first" {
            let why = "the connection was lost".to_owned();
            return Outcome::InDoubt { why };
        }
        Healthy.attempt(order)
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        match typed(&check.kind) {
            Typed::Files(Files::MovedAside { .. }) => Report::fails("it is still there"),
            _ => Healthy.check(check),
        }
    }
}

/// The number of changes that an abort would undo, before and after the second rename has become final.
fn open_changes(second_place: &str) -> (usize, usize) {
    let runbook = RUNBOOK.replace("PLACE", second_place);
    let mut sim = Sim::new(&runbook, Mode::Recovery, LostAnswer);
    sim.begin();
    sim.run().unwrap();
    while sim.run_one_effect() {}
    let (step, reason) = ("first".into(), "the other way is better".to_owned());
    sim.send(&Command::Skip { step, reason }).unwrap();
    sim.run().unwrap();
    sim.settle(100);
    let before = sim.state.open_changes().count();
    sim.run().unwrap();
    sim.settle(100);
    assert_eq!(sim.current().as_deref(), Some("last"));
    (before, sim.state.open_changes().count())
}

#[test]
fn its_undo_never_replaces_what_a_later_step_has_made_final() {
    assert_eq!(open_changes("/srv/log"), (6, 0));
}

#[test]
fn it_stays_on_the_list_if_the_later_step_has_changed_another_place() {
    assert_eq!(open_changes("/srv/other"), (6, 3));
}
