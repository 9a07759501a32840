//! The walk over the later steps, and what the gate `possible` learns from it.

use super::{cases::Scripted, sim::Sim};
use crate::typed::{Typed, typed};
use runbook::{
    Mode,
    kind::{LaterAction, PlannedAction},
    model::HostName,
};
use session::{CheckRequest, Finding, Later, Need, Report, Walk};

const RUNBOOK: &str = r#"
format: 1
id: ahead
title: Ahead
summary: One step looks at what the others will do.
needs:
  groups: { schedulers: { vars: [log_dir, backup_dir] } }
phases:
  - id: one
    title: One
    steps:
      - id: ahead
        title: Look ahead
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: reads
        gates:
          - possible: { steps: [copy, aside, never, perhaps] }
      - id: find
        title: Find the leader
        why: w
        expect: e
        by_hand: b
        danger: reads
        do:
          - command: { reads: true, argv: [who] }
            register: leader
        inputs:
          - { id: how, title: How, type: choice, choices: [well, badly], default: badly }
      - id: aside
        title: Move it aside
        why: w
        expect: e
        by_hand: b
        on: schedulers
        danger: destroys
        confirm: { type: "move it aside" }
        guard:
          - files: { exists: { path: "{{ host.log_dir }}" } }
        undo: { none: "only this test would know" }
        do:
          - files: { move_aside: { path: "{{ host.log_dir }}" } }
            register: aside
          - files: { remove: { path: "{{ outputs.aside.to }}" } }
        gates:
          - files: { exists: { path: "{{ outputs.aside.to }}" } }
      - id: never
        title: Not in a recovery
        why: w
        expect: e
        by_hand: b
        on: schedulers
        when: { mode: training }
        danger: reads
        do:
          - wait: { for: 1s }
      - id: perhaps
        title: If all is well
        why: w
        expect: e
        by_hand: b
        on: schedulers
        when: { text: "{{ inputs.how }}", is: [well] }
        danger: reads
        do:
          - wait: { for: 1s }
      - id: copy
        title: Copy to the leader
        why: w
        expect: e
        by_hand: b
        on: { host: "{{ outputs.leader.name }}" }
        danger: changes
        confirm: key
        undo: inverse
        do:
          - files: { copy: { from: /backup, to: "{{ host.backup_dir }}/{{ host.name }}" } }
        gates:
          - files: { exists: { path: /backup } }
"#;

fn ahead(sim: &Sim<Scripted>, host: &str) -> Vec<LaterAction> {
    let row = sim
        .state
        .current_step()
        .unwrap()
        .row(&HostName::from(host))
        .unwrap()
        .clone();
    let Typed::Possible(possible) = typed(&row.gates[0].rendered.kind) else {
        panic!("{row:?}")
    };
    possible.actions.clone()
}

#[test]
fn the_possible_gate_gets_the_later_actions_of_its_host() {
    // The gate never passes, so that the step stays current.
    let check = |check: &CheckRequest| {
        matches!(typed(&check.kind), Typed::Possible(_))
            .then(|| Report::new(Finding::Fails, "in the way"))
    };
    let world = Scripted {
        check: Some(check),
        ..Scripted::default()
    };
    let mut sim = Sim::new(RUNBOOK, Mode::Recovery, world);
    sim.begin();
    sim.settle(10);
    let found: Vec<String> = ahead(&sim, "s2")
        .into_iter()
        .map(|action| {
            let known = match action.known {
                PlannedAction::Whole(kind) => runbook::plan::describe(&kind),
                PlannedAction::NotYet(why) => format!("later: {why}"),
                PlannedAction::Never(why) => format!("never: {why}"),
            };
            format!(
                "{}{}: {known}",
                action.step,
                if action.perhaps { " (perhaps)" } else { "" }
            )
        })
        .collect();
    assert_eq!(
        found,
        [
            "Move it aside: rename /var/lib/aurora/scheduler/db to \
             /var/lib/aurora/scheduler/db.aside-20260301-040506-west-abcd-a0, and keep it",
            "Move it aside: later: `outputs.aside.to` has no value yet",
            "If all is well (perhaps): wait 1s",
            "Copy to the leader (perhaps): copy /backup to /var/lib/aurora/scheduler/backups/s2",
        ]
    );
    // Replaying the journal gives the same state.
    sim.events = serde_json::from_str(&serde_json::to_string(&sim.events).unwrap()).unwrap();
    let again = sim.replay();
    assert_eq!(
        again.steps[0].rows[1].gates[0].rendered,
        sim.state.steps[0].rows[1].gates[0].rendered
    );
}

#[test]
fn a_plan_has_the_changes_that_its_answers_choose() {
    for (plan, expected) in [("{}", 2), ("{ how: well }", 3)] {
        let runbook = RUNBOOK
            .replace("{ steps: [copy, aside, never, perhaps] }", &format!("{{ plan: {plan} }}"))
            .replace(
                "is: [well] }\n        danger: reads\n        do:\n          - wait: { for: 1s }",
                "is: [well] }\n        danger: changes\n        confirm: key\n        undo: inverse\n        do:\n          - files: { copy: { from: /a, to: /b } }",
            );
        let check = |_: &CheckRequest| Some(Report::fails("in the way"));
        let world = Scripted {
            check: Some(check),
            ..Scripted::default()
        };
        let mut sim = Sim::new(&runbook, Mode::Recovery, world);
        sim.begin();
        sim.settle(10);
        let steps: Vec<String> = ahead(&sim, "s2")
            .into_iter()
            .map(|action| action.step)
            .collect();
        assert_eq!(
            steps,
            ["Move it aside", "Move it aside", "If all is well"][..expected]
        );
    }
}

#[test]
fn the_walk_says_which_steps_the_answers_reach() {
    let runbook = RUNBOOK
        .replace(
            "default: badly }",
            "default: badly }\n          - { id: go_on, title: Go on, type: choice, choices: [\"yes\", \"no\"], default: \"yes\" }\n        \
             ends: { when: { text: \"{{ inputs.go_on }}\", is: [\"no\"] }, outcome: ended }",
        )
        .replace(
            "        on: { host:",
            "        when: { text: \"{{ session.changed }}\", is: [\"yes\"] }\n        on: { host:",
        );
    let state = Sim::new(&runbook, Mode::Recovery, Scripted::default()).state;
    // The steps `aside`, `never`, `perhaps` and `copy`.
    for (inputs, expected) in [
        (None, "yes no perhaps yes"),
        (Some("{}"), "yes no no yes"),
        (Some("{ how: well }"), "yes no yes yes"),
        (Some("{ how: well, go_on: \"no\" }"), "no no no no"),
    ] {
        let file = inputs.map(|inputs| {
            let text = format!(
                "format: 1\nrunbook: ahead\nmode: recovery\nplan: practice\ninputs: {inputs}"
            );
            driver::headless::load_answers("answers.yaml", text.as_bytes()).unwrap()
        });
        let later = file
            .as_ref()
            .map_or(Later::Unknown, |file| Later::File(file));
        let needs = Walk::new(&state, later)
            .skip(2)
            .take(4)
            .map(|turn| match turn.need {
                Need::Yes => "yes",
                Need::No(_) => "no",
                Need::Perhaps(_) => "perhaps",
                Need::Expected(_) | Need::Undecidable(_) => "other",
            });
        assert_eq!(needs.collect::<Vec<_>>().join(" "), expected, "{inputs:?}");
    }
}
