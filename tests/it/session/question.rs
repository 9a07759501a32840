//! What a person has to answer next.

use super::sim::{Healthy, Sim};
use runbook::Mode;
use session::{Command, GivenAnswer, Question};

const RUNBOOK: &str = "
format: 1
id: asks
title: Asks
consequences: [{ id: outage, text: An outage. }]
phases:
  - title: Only
    steps:
      - title: Ask
        confirm: key
        checklist: [{ id: told, text: Told. }]
        inputs:
          - { id: needed, title: Needed, type: text }
          - { id: preset, title: Preset, type: text, default: x }
";

#[test]
fn the_question_has_only_what_is_still_open() {
    let open = |sim: &Sim<Healthy>| {
        let Some(Question::Step(question)) = sim.state.question() else {
            panic!("no step asks")
        };
        let required: Vec<_> = question
            .inputs
            .iter()
            .map(|open| open.is_required)
            .collect();
        (question.unticked.len(), required)
    };
    let mut sim = Sim::new(RUNBOOK, Mode::Recovery, Healthy);
    assert!(
        matches!(sim.state.question(), Some(Question::Begin { consequences, .. }) if consequences.len() == 1)
    );
    sim.begin();
    assert_eq!(open(&sim), (1, vec![true, false]));
    sim.send(&Command::Tick {
        step: "ask".into(),
        item: "told".into(),
        on: true,
    })
    .unwrap();
    sim.send(&Command::Answer {
        input: "needed".into(),
        given: GivenAnswer::Text("y".to_owned()),
    })
    .unwrap();
    assert_eq!(open(&sim), (0, vec![false]));
    sim.run().unwrap();
    sim.settle(1_000);
    assert!(sim.state.question().is_none());
}
