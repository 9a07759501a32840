//! A watch is an ordinary part of the session.

use super::sim::{Sim, World};
use runbook::Mode;
use session::{ActionRequest, CheckPurpose, CheckRequest, Command, Outcome, Report};

const RUNBOOK: &str = "
format: 1
id: own
title: Own
phases:
  - title: P
    steps:
      - { title: Stop, on: schedulers, danger: changes, confirm: key, do: [service: { stop: scheduler }] }
      - title: Start
        on: schedulers
        danger: changes
        confirm: key
        do: [service: { start: scheduler }]
        watch:
          files: { absent: { path: /bad } }
          stops: scheduler
          when: { all: [{ text: '{{ inputs.armed }}', is: 'yes' }, { text: '{{ host.name }}', is: s2 }] }
          until: ask
      - { title: Ask, danger: reads, confirm: key, inputs: [{ id: armed, title: A, type: text }], settles: [stop, start] }
";

/// Only watches fail.
struct Harmful;

impl World for Harmful {
    fn attempt(&mut self, _: &ActionRequest) -> Outcome {
        Outcome::Done(Report::passes("done"))
    }

    fn check(&mut self, check: &CheckRequest) -> Report {
        match check.purpose {
            CheckPurpose::Watch { .. } => Report::fails("bad"),
            _ => Report::passes("good"),
        }
    }
}

fn work(sim: &mut Sim<Harmful>) {
    (0..30).for_each(|_| _ = sim.run_one_effect());
}

fn stopped_on_s2() -> Sim<Harmful> {
    let mut sim = Sim::new(RUNBOOK, Mode::Recovery, Harmful);
    sim.begin();
    for _ in 0..2 {
        sim.run().unwrap();
        work(&mut sim);
    }
    assert!(sim.pending.is_empty());
    sim.done.clear();
    sim.answer_input("armed", "yes").unwrap();
    assert_eq!(sim.pending.len(), 1);
    work(&mut sim);
    sim
}

#[test]
fn a_watch_begins_late_and_every_summary_names_its_stop_once() {
    let mut sim = stopped_on_s2();
    sim.run().unwrap();
    work(&mut sim);
    let state = sim.replay();
    assert!(state.is_over() && state.notes.len() == 1);
    let [stop] = &state.irreversible_changes()[..] else {
        panic!("{:?}", state.irreversible_changes())
    };
    assert_eq!(stop.hosts, ["s2".into()]);
    assert_eq!(state.served_again_at(), None);
    let report = ui::report::build_report(&crate::ui::report::records_of(&sim), &state);
    assert_eq!(
        ui::report::markdown(&report)
            .matches("Ran an action on s2")
            .count(),
        1
    );
    for text in [
        ui::report::outcome(&state),
        ui::report::brief(&state, sim.now, false),
        ui::last_page_text(&state, sim.now, 200),
        ui::report::markdown(&ui::report::build_report(&[], &state)),
    ] {
        assert_eq!(text.matches(&stop.advice).count(), 1, "{text}");
    }
}

#[test]
fn no_undo_starts_what_a_watch_has_stopped() {
    let mut sim = stopped_on_s2();
    sim.send(&Command::Abandon {
        reason: "it is bad".into(),
    })
    .unwrap();
    work(&mut sim);
    sim.run().unwrap();
    work(&mut sim);
    let starts = sim.done.iter().filter(|(.., kind)| kind.starts_service());
    assert_eq!(
        starts.map(|(_, host, _)| host.as_str()).collect::<Vec<_>>(),
        ["s3", "s1"]
    );
    assert!(sim.state.is_over());
}
