//! Tests that a typed secret goes only into its question, even if its letters are commands elsewhere.

use crossterm::event::KeyCode;

use super::fixture::{Fixture, opened};
use crate::{content::messages, keys::handlers::UiRequest};
use runbook::{Mode, model::InputId};
use session::{Command, Outcome, State};

const RUNBOOK: &str = "
format: 1
id: export
title: Export the orders
summary: Logs in at the database, and exports.
inputs: [ { id: password, title: The password of the database, type: secret } ]
phases:
  - id: work
    title: Work
    steps:
      - id: login
        title: Log in
        why: w
        expect: e
        by_hand: b
        danger: reads
        confirm: key
        do: [ { command: { argv: [login], env: { PASSWORD: '{{ inputs.password }}' }, reads: true } } ]
";

fn plan() -> Fixture {
    let mut fixture = Fixture::recovery();
    let opened = session::SessionStart {
        runbook: RUNBOOK.to_owned(),
        ..opened(Mode::Recovery, false)
    };
    fixture.state = State::open(opened, fixture.now).unwrap_or_else(|error| panic!("{error}"));
    fixture
}

fn given(fixture: &Fixture) -> Vec<&str> {
    let mut given = Vec::new();
    for request in &fixture.executed {
        if let UiRequest::StoreSecret(input, typed) = request {
            assert_eq!(*input, InputId::from("password"));
            given.push(typed.as_str());
        }
    }
    given
}

#[test]
fn no_letter_of_a_secret_is_a_command() {
    for first in ' '..='~' {
        let mut fixture = plan();
        let secret = format!("{first}n open-sesame q:r");
        fixture.type_text(&secret);
        assert!(!fixture.screen().contains("sesame"), "{}", fixture.screen());
        fixture.enter();
        assert_eq!(given(&fixture), [secret.as_str()]);
        assert!(fixture.state.notes.is_empty());
        // From here on keys are commands.
        fixture.char('r');
        fixture.enter();
        assert_eq!(fixture.state.lifecycle, session::SessionLifecycle::Running);
    }
}

#[test]
fn a_secret_can_be_pasted_into_its_prompt() {
    let mut fixture = plan();
    fixture.paste("n open-sesame\n");
    fixture.enter();
    assert_eq!(given(&fixture), ["n open-sesame"]);
}

/// An engineer who leaves the question can use commands again. A note stays impossible, because the secret might be
/// typed into it.
#[test]
fn a_secret_can_be_left_for_later() {
    let mut fixture = plan();
    fixture.type_text("abc");
    fixture.key(KeyCode::Esc);
    fixture.assert_shows("Tab returns to the question");
    fixture.type_text("nopen");
    assert!(fixture.state.notes.is_empty());
    fixture.char('n');
    assert_eq!(fixture.ui.message.as_deref(), Some(messages::NO_NOTES_YET));
    fixture.char('?');
    assert!(fixture.ui.dialog.is_some());
    fixture.key(KeyCode::Esc);
    fixture.key(KeyCode::Tab);
    fixture.type_text("note");
    fixture.enter();
    assert_eq!(given(&fixture), ["note"]);
}

#[test]
fn a_mistyped_secret_is_entered_again_before_a_retry() {
    let mut fixture = plan();
    fixture.type_text("wrong");
    fixture.enter();
    fixture.begin();
    fixture.settle();
    fixture.char('r');
    fixture.finish_attempts(|_| Outcome::failed("access denied".to_owned()));
    fixture.assert_shows("R asks for its password");
    fixture.char('R');
    assert!(
        fixture.actions.is_empty() && fixture.screen().contains("Enter alone keeps"),
        "{}",
        fixture.screen()
    );
    fixture.type_text("right");
    fixture.enter();
    assert_eq!(given(&fixture), ["wrong", "right"]);
    assert_eq!(fixture.actions.len(), 1);
    fixture.finish_attempts(|_| Outcome::failed("the network is down".to_owned()));
    // With an empty answer, the same secret is used again.
    fixture.char('R');
    fixture.enter();
    assert_eq!(given(&fixture), ["wrong", "right"]);
    assert_eq!(fixture.actions.len(), 1);
    let asked = |request: &&UiRequest| matches!(request, UiRequest::Send(_, Command::Retry { .. }));
    assert_eq!(fixture.executed.iter().filter(asked).count(), 2);
}
