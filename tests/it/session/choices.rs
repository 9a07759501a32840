//! A choice whose answers come from the list of an earlier step.

use std::{collections::BTreeMap, sync::Arc};

use serde_json::{Value, json};

use super::sim::{Healthy, Sim};
use runbook::Mode;
use session::RenderContext;

const RUNBOOK: &str = "format: 1
id: own
title: Own
phases:
  - title: P
    steps:
      - { title: Compare, do: [{ command: { argv: [ls], reads: true, capture: json }, register: all }] }
      - title: Choose
        danger: reads
        confirm: key
        inputs:
          - id: way
            title: Which way?
            type: choice
            from: all
            list: ways
            choices: [{ choice: repair, means: keeps the data }, restore, replace, leave, { choice: drill, when: { mode: training } }]
";

fn after_listing(outputs: Value) -> Sim<Healthy> {
    let mut sim = Sim::new(RUNBOOK, Mode::Recovery, Healthy);
    sim.begin();
    sim.settle(100);
    let outputs = BTreeMap::from([("local".into(), outputs)]);
    Arc::make_mut(&mut sim.state.outputs).insert("all".into(), outputs.into());
    sim
}

fn offers(sim: &Sim<Healthy>) -> Vec<String> {
    let (_, input) = sim.state.runbook().input(&"way".into()).unwrap();
    let context = RenderContext::local(&sim.state);
    let lines = context.offered_choices(input).into_iter().map(|choice| {
        let means = context.choice_words(choice).means.unwrap_or_default();
        let mark = text::compose::only_if(context.recommended_choice(input) == Some(choice), "*");
        format!("{mark}{}: {means}", context.choice_label(choice))
    });
    lines.collect()
}

#[test]
fn the_list_decides_what_is_offered_and_its_words_stay_text() {
    let mut sim = after_listing(json!({ "ways": [
        { "choice": "restore", "shown": "restore {{ session.id }}", "means": "kills 3", "advised": true },
        { "choice": "repair" },
        { "choice": "replace", "unlisted": true },
        { "choice": "drill" },
        { "choice": "invented" },
    ] }));
    assert_eq!(
        offers(&sim),
        [
            "repair: keeps the data",
            "*restore {{ session.id }}: kills 3"
        ]
    );
    let refusal = sim.answer_input("way", "leave").unwrap_err().to_string();
    assert!(refusal.contains("“Compare” did not find it"), "{refusal}");
    assert!(sim.answer_input("way", "invented").is_err());
    sim.answer_input("way", "replace").unwrap();
}

#[test]
fn without_a_list_every_answer_is_offered_and_none_is_recommended() {
    assert_eq!(
        offers(&after_listing(json!({}))),
        [
            "repair: keeps the data",
            "restore: ",
            "replace: ",
            "leave: "
        ]
    );
}

#[test]
fn a_list_needs_its_register() {
    let without = RUNBOOK.replace("            from: all\n", "");
    let refusal = runbook::load_runbook("own", without.as_bytes()).unwrap_err();
    assert!(
        refusal.to_string().contains("`from` is missing"),
        "{refusal}"
    );
}
