//! A list whose default belongs to an excluded host.

use crossterm::event::KeyCode;
use serde_json::json;

use super::fixture::{Fixture, opened};
use runbook::Mode;
use session::{Command, Outcome, RecordedAnswer, Report, State, StepStatus};

fn at_the_pick(step_keys: &str, input_keys: &str) -> Fixture {
    let mut opened = opened(Mode::Recovery, false);
    opened.runbook = format!(
        "format: 1
id: own
title: Own
needs: {{ groups: {{ schedulers: {{ remain: '1' }} }} }}
phases:
  - title: Switch
    steps:
      - {{ title: List, do: [{{ command: {{ argv: [ls], reads: true, capture: json }}, register: all }}] }}
      - id: pick
        title: Choose
        confirm: key
        {step_keys}
        inputs: [{{ id: to, title: To, type: pick, from: all, list: hosts, value: host, show: [host], default: first, {input_keys} }}]
"
    );
    let mut fixture = Fixture::recovery();
    fixture.state =
        State::open(opened, fixture.now).unwrap_or_else(|problems| panic!("{problems}"));
    let (host, reason) = ("s1".into(), "it has burnt down".into());
    fixture
        .send(&Command::ExcludeHost { host, reason })
        .unwrap();
    for _ in 0..2 {
        if fixture.actions.is_empty() {
            fixture.enter();
        }
    }
    let listed = json!({ "hosts": [{ "host": "s1" }, { "host": "s2" }] });
    fixture.finish_attempts(|_| Outcome::Done(Report::passes("two").with_outputs(listed.clone())));
    fixture.settle();
    fixture
}

#[test]
fn the_entry_is_marked_and_enter_alone_never_takes_it() {
    for keys in [
        ("", ""),
        ("", "optional: true"),
        ("with: begin", ""),
        ("decision: { headline: Which one? }", ""),
    ] {
        let mut fixture = at_the_pick(keys.0, keys.1);
        for _ in 0..3 {
            fixture.enter();
        }
        fixture.assert_shows("s1  (host EXCLUDED)");
        assert_eq!(fixture.status("pick"), StepStatus::Ready, "{keys:?}");
        assert!(fixture.state.answers.is_empty(), "{keys:?}");
        // A person may still choose it.
        fixture.key(KeyCode::Down);
        assert!(!fixture.screen().contains("nothing is selected"));
        fixture.enter();
        let answer = fixture.state.answers.values().next();
        assert!(
            matches!(answer, Some(RecordedAnswer::Picked { value, .. }) if value == "s1"),
            "{keys:?}: {answer:?}"
        );
    }
}

#[test]
fn running_the_step_opens_the_list() {
    let mut fixture = at_the_pick("", "");
    fixture.char('r');
    fixture.assert_shows("s1  (host EXCLUDED)");
    assert_eq!(fixture.status("pick"), StepStatus::Ready);
}
