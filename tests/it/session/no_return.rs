//! An abort after a point of no return of a team's own runbook.

use super::sim::{Sim, World, report};
use runbook::{Mode, plan::describe};
use session::{ActionRequest, CheckRequest, Command, Outcome, Report};

const RUNBOOK: &str = r#"
format: 1
id: switch
title: Switch
phases:
  - title: Change
    steps:
      - { id: sign, title: Put up a sign, danger: changes, confirm: key, do: [edit: { write: { file: /sign, text: x } }],
          gates: [files: { exists: { path: /sign } }] }
      - id: switch
        title: Switch the data
        danger: point_of_no_return
        confirm: { type: "switch {{ cluster.name }}" }
        idempotent: true
        guard: [files: { exists: { path: /data } }]
        do: [edit: { write: { file: /data/a, text: x } }, edit: { write: { file: /data/b, text: x } }]
        gates: [files: { exists: { path: /data/b } }]
        # KEYS
      - { id: last, title: Look, danger: reads, confirm: key }
"#;

/// Every action works, except one on this file.
struct FailsOn(&'static str);

impl World for FailsOn {
    fn attempt(&mut self, order: &ActionRequest) -> Outcome {
        if describe(&order.kind).starts_with(&format!("write {} ", self.0)) {
            return Outcome::refused("the disk is full");
        }
        Outcome::Done(report(&order.kind, order.host.as_str()))
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        report(&check.kind, check.host.as_str())
    }
}

/// Aborts after the point of no return. Returns the files that were put back, and what Firstlight has said.
fn abort(runbook: &str, world: FailsOn) -> (Vec<String>, String) {
    let mut sim = Sim::new(runbook, Mode::Recovery, world);
    sim.begin();
    while sim.current().as_deref() != Some("last") && sim.run().is_ok() {
        sim.settle(100);
    }
    let mut said = ui::abandon_text(&sim.state, 300) + &ui::checklist_text(&sim.state, sim.now);
    let reason = "not today".to_owned();
    sim.send(&Command::Abandon { reason }).unwrap();
    sim.run().unwrap();
    sim.settle(100);
    said += &ui::last_page_text(&sim.replay(), sim.now, 300);
    let actions = sim.done.iter().map(|(_, _, kind)| describe(kind));
    let files = actions.filter_map(|text| {
        let rest = text.strip_prefix("restore ")?;
        Some(rest.split(' ').next()?.to_owned())
    });
    (files.collect(), said)
}

#[test]
fn without_an_undo_key_it_stays_and_earlier_changes_are_undone() {
    let (restored, said) = abort(RUNBOOK, FailsOn("nothing"));
    assert_eq!(restored, ["/sign"]);
    assert!(
        said.contains("Stays   “Switch the data”: it is a point of no return"),
        "{said}"
    );
    let settling = RUNBOOK.replace("# KEYS", "settles: [sign]");
    assert_eq!(abort(&settling, FailsOn("nothing")).0, [""; 0]);
}

#[test]
fn after_a_failure_halfway_the_abort_names_the_old_data() {
    let (restored, said) = abort(RUNBOOK, FailsOn("/data/b"));
    assert_eq!(restored, ["/sign"]);
    assert!(!said.contains("nothing was done"), "{said}");
    assert!(said.contains("Undone   “Put up a sign”"), "{said}");
    assert_eq!(
        said.matches("The old data is in /data/.a.before-").count(),
        2,
        "{said}"
    );
    assert!(
        said.contains("“Switch the data”, in part")
            && !said.contains("may have")
            && !said.contains("/data/.b."),
        "{said}"
    );
}

#[test]
fn a_written_undo_or_a_later_step_reverses_it_and_no_page_denies_that() {
    let takes_back = "      - { title: Go back, danger: reads, confirm: key, takes_back: [switch] }\n      - { id: last";
    for runbook in [
        RUNBOOK.replace("# KEYS", "undo: inverse"),
        RUNBOOK.replace("      - { id: last", takes_back),
    ] {
        let (restored, said) = abort(&runbook, FailsOn("nothing"));
        assert_eq!(restored, ["/data/b", "/data/a", "/sign"]);
        for words in ["no undo", "cannot be undone", "point of no return"] {
            assert!(!said.contains(words), "{said}");
        }
    }
}

#[test]
fn going_back_does_not_forget_the_work_of_a_person() {
    let runbook = "
format: 1
id: cable
title: Cable
phases:
  - title: Change
    steps:
      - { id: pull, title: Pull the cable, danger: changes, confirm: key, undo: { none: plug it in again },
          gates: [files: { exists: { path: /pulled } }] }
      - { id: last, title: Look, danger: reads, confirm: key }
";
    let mut sim = Sim::new(runbook, Mode::Recovery, FailsOn("nothing"));
    sim.begin();
    sim.run().unwrap();
    sim.settle(100);
    let (step, reason) = ("pull".into(), "the wrong cable".to_owned());
    sim.send(&Command::GoBack { step, reason }).unwrap();
    assert_eq!(sim.current().as_deref(), Some("pull"));
    let dialog = ui::abandon_text(&sim.replay(), 300);
    assert!(
        dialog.contains("“Pull the cable”: plug it in again")
            && !dialog.contains("Nothing was changed"),
        "{dialog}"
    );
}
