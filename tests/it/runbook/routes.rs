//! Whether a step runs: its route, its `when` and its `unless`.

use std::fmt::Write as _;

use serde_json::Value;

use runbook::{
    Mode,
    lint::lint_source,
    load_runbook,
    model::{Condition, Runbook},
    need::{Knowledge, Need},
    routes::TakenRoute,
    shipped::RUNBOOKS,
    template::{self, Lookup, LookupError, RenderError},
};

/// The values at a step's turn. All others belong to steps that were left out.
struct Values<'a>(&'a [(&'a str, Result<&'a str, LookupError>)]);

impl Lookup for Values<'_> {
    fn get(&self, path: &[&str]) -> Result<Value, LookupError> {
        let found = self.0.iter().find(|(name, _)| *name == path.join("."));
        found.ok_or(LookupError::NotYet)?.1.map(Value::from)
    }
}

impl Knowledge for Values<'_> {
    fn evaluate(&self, condition: &Condition) -> Result<bool, RenderError> {
        template::evaluate(condition, Mode::Recovery, self)
    }

    fn may_come(&self, missing: &RenderError) -> bool {
        missing.is_unforeseen()
    }
}

const TWO_ROUTES: &str = r#"
format: 1
id: two
title: Two routes
conditions:
  broken: { text: "{{ outputs.look.broken }}", is: "yes" }
routes:
  - { id: spare, when: broken }
  - { id: usual }
phases:
  - title: All
    steps:
      - { title: Look, do: [{ command: { argv: [look], reads: true, capture: json }, register: look }] }
      - { title: Spare, route: spare }
      - { title: Usual, route: usual }
      - { title: Both, route: [spare, usual] }
      - { title: When, when: broken }
      - { title: Unless, unless: broken }
"#;

fn aurora() -> Runbook {
    load_runbook("", RUNBOOKS[0].yaml().as_bytes()).unwrap()
}

#[test]
fn only_unless_runs_a_step_on_a_value_that_was_not_printed() {
    let runbook = load_runbook("", TWO_ROUTES.as_bytes()).unwrap();
    for (broken, expected) in [
        (Ok("yes"), "yes no yes yes no"),
        (Ok("no"), "no yes yes no yes"),
        (Err(LookupError::NotYet), "no yes yes no yes"),
        (
            Err(LookupError::Unforeseen),
            "perhaps expected yes perhaps expected",
        ),
        (Err(LookupError::NotPrinted), "stop stop stop stop yes"),
    ] {
        let needs = runbook.all_steps().skip(1).map(|step| {
            match runbook.need(step, &Values(&[("outputs.look.broken", broken)])) {
                Need::Yes => "yes",
                Need::Expected(_) => "expected",
                Need::Perhaps(_) => "perhaps",
                Need::Undecidable(_) => "stop",
                Need::No(_) => "no",
            }
        });
        assert_eq!(needs.collect::<Vec<_>>().join(" "), expected, "{broken:?}");
    }
}

#[test]
fn a_session_takes_no_route_on_a_value_that_was_not_printed() {
    use crate::session::sim::{Healthy, Sim};
    let mut sim = Sim::new(TWO_ROUTES, Mode::Recovery, Healthy);
    sim.begin();
    sim.settle(10);
    let refusal = sim.run().unwrap_err().to_string();
    assert!(
        refusal.contains("unknown whether this step is needed"),
        "{refusal}"
    );
}

#[test]
fn wrong_routes_are_refused() {
    for (right, wrong, message) in [
        ("route: spare", "route: spar", "did you mean `spare`"),
        ("route: spare", "route: []", "is empty"),
        ("id: usual", "id: usual, when: broken", "the last route"),
        ("id: spare, when: broken", "id: spare", "never taken"),
        (
            "title: Look,",
            "title: Look, route: usual,",
            "written later",
        ),
    ] {
        let problems = load_runbook("", TWO_ROUTES.replace(right, wrong).as_bytes()).unwrap_err();
        assert!(problems.to_string().contains(message), "{problems}");
    }
}

#[test]
fn lint_refuses_unless_only_before_a_change_and_on_a_doubtful_value() {
    let refuses = |yaml: &str| lint_source("", yaml.as_bytes()).has_errors();
    let message = lint_source("", TWO_ROUTES.as_bytes()).to_string();
    let lines = message
        .split('`')
        .filter(|part| part.starts_with("when: ") || part.starts_with("unless: "));
    let corrected: Vec<_> = lines
        .map(|line| refuses(&TWO_ROUTES.replace("unless: broken", line)))
        .collect();
    assert_eq!(corrected, [false, false], "{message}");
    assert!(refuses(TWO_ROUTES));
    assert!(!refuses(
        &TWO_ROUTES.replace("Unless,", "Unless, danger: reads,")
    ));
    let checked = TWO_ROUTES.replace("json", "json, prints: [broken]");
    assert!(!refuses(&checked));
    assert!(refuses(&checked.replace("is: \"yes\"", "at_least: 1")));
}

#[test]
fn two_answers_decide_the_route_of_aurora() {
    let runbook = aurora();
    for (route, survivor, copies, expected) in [
        ("official", Err(LookupError::NotYet), "", Some("official")),
        ("direct", Err(LookupError::NotYet), "", Some("direct")),
        ("official", Ok("repair"), "", Some("official")),
        ("direct", Ok("copy"), "", Some("recovered-log")),
        ("official", Ok("copied"), "healthy", Some("recovered-log")),
        ("official", Ok("copied"), "survivor", Some("official")),
        ("direct", Err(LookupError::Unforeseen), "", None),
    ] {
        let values = [
            ("inputs.route", Ok(route)),
            ("inputs.plan_at_rest", survivor),
            ("outputs.by_hand.decision", Ok(copies)),
        ];
        let taken = match runbook.route(&Values(&values)).unwrap() {
            TakenRoute::Known(id) => Some(id.as_str()),
            _ => None,
        };
        assert_eq!(taken, expected, "{values:?}");
    }
}

/// Brackets mark a step with a condition.
#[test]
fn each_route_of_aurora_keeps_its_steps() {
    let runbook = aurora();
    let mut table = String::new();
    for route in &runbook.routes {
        writeln!(table, "{}", route.id).unwrap();
        for step in runbook
            .all_steps()
            .filter(|step| step.route.contains(&route.id))
        {
            if step.when.is_some() || step.unless.is_some() {
                writeln!(table, "  ({})", step.id).unwrap();
            } else {
                writeln!(table, "  {}", step.id).unwrap();
            }
        }
    }
    insta::assert_snapshot!("aurora", table);
}

#[test]
fn the_table_beside_auroras_page_names_steps_of_the_official_route() {
    let runbook = aurora();
    let page = include_str!("../../../assets/manual/procedure.md");
    let cells = page
        .lines()
        .filter_map(|line| match line.split(" | ").collect::<Vec<_>>()[..] {
            [_, steps, _] => Some(steps),
            _ => None,
        });
    let named: Vec<_> = cells
        .flat_map(|cell| cell.split('`').skip(1).step_by(2))
        .collect();
    assert!(named.contains(&"commit"));
    for id in named {
        let step = runbook.step(&id.into()).expect(id);
        assert!(
            step.route.is_empty() || step.route.contains(&"official".into()),
            "{id}"
        );
    }
}
