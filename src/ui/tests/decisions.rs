//! Tests which steps ask for a decision, and which steps run automatically after it.

use std::time::Duration;

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};

use super::fixture::{Fixture, opened};
use crate::{content::messages, correctable_step_of_input, corrections, keys::handlers::UiRequest};
use engine::WriteAccess;
use runbook::Mode;
use session::{Outcome, RecordedAnswer, Report, SessionLifecycle, State, StepStatus};

/// Before the first step.
pub fn plan() -> Fixture {
    let mut opened = opened(Mode::Recovery, false);
    opened.runbook = include_str!("decisions.yaml").to_owned();
    let mut fixture = Fixture::recovery();
    fixture.state =
        State::open(opened, fixture.now).unwrap_or_else(|problems| panic!("{problems}"));
    fixture
}

/// At the step that asks how to recover.
pub fn choice() -> Fixture {
    let mut fixture = plan();
    fixture.enter();
    assert_eq!(fixture.state.lifecycle, SessionLifecycle::Running);
    fixture.settle();
    assert_eq!(current(&fixture), "way", "{}", fixture.screen());
    fixture
}

/// The moment before the schedulers are stopped.
fn stop() -> Fixture {
    let mut fixture = choice();
    fixture.enter();
    assert_eq!(current(&fixture), "stop", "{}", fixture.screen());
    // Close the phrase prompt.
    fixture.key(KeyCode::Esc);
    fixture
}

#[test]
fn an_answer_opens_the_phrase_prompt_at_once() {
    let mut fixture = choice();
    fixture.enter();
    fixture.assert_shows("type to confirm: stop west");
    // The page asks again if the question is closed.
    fixture.key(KeyCode::Esc);
    let screen = fixture.screen();
    assert!(
        !screen.contains("type to confirm") && screen.contains("Enter, then type  stop west"),
        "{screen}"
    );
    // If something has run since the answer, the next page is read first.
    let mut fixture = working();
    fixture.settle();
    assert_eq!(current(&fixture), "start");
    assert!(
        !fixture.screen().contains("type to confirm"),
        "{}",
        fixture.screen()
    );
}

#[test]
fn the_phrase_field_does_not_open_while_a_pause_is_on_its_way() {
    let mut fixture = stop();
    // The page has just appeared, and the engine has not answered yet.
    fixture.ui.closed_phrase = None;
    fixture.ui.send(session::Command::Pause);
    let screen = fixture.screen();
    assert!(!screen.contains("type to confirm"), "{screen}");
    fixture.changed();
    assert!(fixture.state.is_paused);
    fixture.char('A');
    assert!(matches!(
        fixture.ui.dialog_kind(),
        Some(crate::dialog::DialogKind::Abandon(_))
    ));
}

/// While the schedulers are being stopped.
pub fn working() -> Fixture {
    let mut fixture = stop();
    fixture.enter();
    fixture.type_text("stop west");
    fixture.enter();
    fixture.wait(12_000);
    fixture
}

fn current(fixture: &Fixture) -> String {
    fixture
        .state
        .current_step()
        .map_or_default(|step| step.id.to_string())
}

#[test]
fn enter_chooses_the_recommended_answer() {
    let mut fixture = choice();
    let screen = fixture.screen();
    for expected in [
        "Two of three copies are lost",
        "Log  s1, s2, s3: done as asked",
        "2 copy",
    ] {
        assert!(screen.contains(expected), "{expected}: {screen}");
    }
    assert!(!screen.contains("drill"), "{screen}");
    fixture.enter();
    assert_eq!(
        fixture.state.answers.get(&"way".into()),
        Some(&RecordedAnswer::Text("copy".to_owned()))
    );
    assert_eq!(current(&fixture), "stop");
    // A number selects another answer, but only an answer that is offered.
    let mut fixture = choice();
    fixture.type_text("31");
    fixture.enter();
    assert_eq!(
        fixture.state.answers.get(&"way".into()),
        Some(&RecordedAnswer::Text("restore".to_owned()))
    );
}

#[test]
fn old_findings_show_their_age() {
    let mut fixture = choice();
    assert!(
        !fixture.screen().contains("all ages and numbers"),
        "{}",
        fixture.screen()
    );
    fixture.wait(190_000);
    fixture.assert_shows("All ages and numbers are from 3m ago");
}

#[test]
fn a_paused_session_does_not_ask_for_the_phrase() {
    let mut fixture = stop();
    fixture.char('p');
    fixture.enter();
    assert!(
        fixture.ui.dialog.is_none() && fixture.screen().contains("p continues"),
        "{}",
        fixture.screen()
    );
    fixture.char('p');
    fixture.enter();
    fixture.assert_shows("type to confirm");
}

#[test]
fn steps_that_were_confirmed_together_run_automatically() {
    let mut fixture = working();
    fixture.assert_shows("Stop the schedulers");
    fixture.settle();
    assert_eq!(current(&fixture), "start", "{}", fixture.screen());
    fixture.enter();
    fixture.settle();
    assert!(fixture.state.is_over());
}

#[test]
fn only_a_dialog_with_a_question_delays_confirmed_steps() {
    let mut fixture = working();
    fixture.char('B');
    fixture.settle();
    assert_eq!(current(&fixture), "start", "{}", fixture.screen());
    let mut fixture = working();
    fixture.char('A');
    fixture.settle();
    assert_eq!(
        (current(&fixture).as_str(), fixture.status("copy")),
        ("copy", StepStatus::Ready)
    );
    fixture.key(KeyCode::Esc);
    assert_eq!(
        (current(&fixture).as_str(), fixture.status("copy")),
        ("copy", StepStatus::Active)
    );
}

#[test]
fn a_finding_can_be_corrected_at_the_decision() {
    let mut fixture = choice();
    fixture.char('3');
    fixture.enter();
    fixture.assert_shows("Is it lost?  found: yes");
    fixture.enter();
    fixture.key(KeyCode::Down);
    fixture.enter();
    // The log was judged again, and the question is the same.
    fixture.settle();
    assert_eq!(
        (current(&fixture).as_str(), fixture.status("way")),
        ("way", StepStatus::Ready)
    );
    assert_eq!(
        fixture.state.answers.get(&"lost".into()),
        Some(&RecordedAnswer::Text("no".to_owned()))
    );
    fixture.char('3');
    fixture.enter();
    fixture.assert_shows("found: yes, your answer: no");
    // Going back leads to the same list, not to a page without the findings.
    fixture.key(KeyCode::Esc);
    fixture.char('b');
    let screen = fixture.screen();
    assert!(
        screen.contains("▸ Is it lost?  found: yes, your answer: no"),
        "{screen}"
    );
}

#[test]
fn a_resume_resets_the_waiting_time() {
    let mut fixture = working();
    let waited = |fixture: &Fixture| {
        let step = fixture.state.current_step().unwrap();
        let since = crate::content::model::waiting_since(&fixture.state, step).unwrap();
        fixture.now.since(since)
    };
    assert!(waited(&fixture) >= 12_000);
    let resume = session::Command::Resume {
        operator: "ada".to_owned(),
        machine: "bastion".to_owned(),
        version: "0".to_owned(),
        pid: 1,
        asks_first: false,
    };
    fixture.send(&resume).unwrap();
    fixture.wait(2_000);
    assert!(waited(&fixture) < 12_000, "{}", fixture.screen());
}

#[test]
fn an_abort_that_undoes_nothing_says_so() {
    let mut fixture = choice();
    fixture.char('A');
    let screen = fixture.screen();
    assert!(
        screen.contains("There is nothing to undo") && !screen.contains("undoes its changes"),
        "{screen}"
    );
}

#[test]
fn a_wrong_correction_can_be_reverted() {
    let mut fixture = choice();
    let corrected = |fixture: &mut Fixture, value: &str| {
        let step = correctable_step_of_input(&fixture.state, &"lost".into())
            .unwrap()
            .clone();
        for command in corrections(&fixture.state, &step, &"lost".into(), value) {
            fixture.send(&command).unwrap();
        }
    };
    corrected(&mut fixture, "no");
    fixture.run(&"judge".into());
    fixture.settle();
    // The engineer can go back to the step that asked, although it was confirmed at the start of the session.
    assert_eq!(
        session::last_answered_step(&fixture.state, &"way".into()),
        Some("judge".into())
    );
    corrected(&mut fixture, "yes");
    assert_eq!(
        fixture.state.answers.get(&"lost".into()),
        Some(&RecordedAnswer::Text("yes".to_owned()))
    );
}

#[test]
fn the_step_page_recommends_the_same_answer_as_the_decision() {
    let mut fixture = choice();
    fixture.type_text("mm");
    fixture.assert_shows("What now? copy  (recommended)");
    fixture.char('r');
    fixture.enter();
    assert_eq!(
        fixture.state.answers.get(&"way".into()),
        Some(&RecordedAnswer::Text("copy".to_owned()))
    );
    assert_eq!(current(&fixture), "stop", "{}", fixture.screen());
}

#[test]
fn an_abort_needs_only_one_confirmation() {
    let mut fixture = working();
    fixture.settle();
    assert_eq!(current(&fixture), "start");
    fixture.char('A');
    let screen = fixture.screen();
    for expected in ["undo ", "west stays down.", "Type \u{201c}abort\u{201d}"] {
        assert!(screen.contains(expected), "{expected}: {screen}");
    }
    fixture.type_text("abort");
    fixture.enter();
    fixture.type_text("the wrong cluster");
    fixture.enter();
    fixture.settle();
    assert!(fixture.state.is_over(), "{}", fixture.screen());
}

#[test]
fn a_failure_stops_the_automatic_steps() {
    let mut fixture = working();
    fixture.finish_attempts(|_| Outcome::Done(Report::passes("exit 0")));
    fixture.finish_checks(|_| Report::passes("none"));
    fixture.frame();
    fixture.key(KeyCode::Null);
    assert_eq!(current(&fixture), "copy");
    fixture.finish_attempts(|order| match order.host.as_str() {
        "s2" => Outcome::failed("no space left".to_owned()),
        _ => Outcome::Done(Report::passes("exit 0")),
    });
    let screen = fixture.screen();
    assert!(
        screen.contains("2.2 Copy the log") && screen.contains("no space left"),
        "{screen}"
    );
}

#[test]
fn going_back_or_taking_over_requires_a_new_confirmation() {
    let mut fixture = working();
    // Another process does not know the confirmations of this one.
    fixture.ui = crate::ui_state::UiState::default();
    fixture.settle();
    assert_eq!(
        (current(&fixture).as_str(), fixture.status("copy")),
        ("copy", StepStatus::Ready)
    );
    fixture.assert_shows("Continue with “Copy the log”");
    let mut fixture = stop();
    fixture.char('b');
    fixture.type_text("copy it after all");
    fixture.enter();
    assert_eq!(
        (current(&fixture).as_str(), fixture.status("way")),
        ("way", StepStatus::Ready)
    );
}

#[test]
fn enter_is_ignored_if_early_held_down_or_text_is_unread() {
    let press = KeyEvent::new(KeyCode::Enter, KeyModifiers::NONE);
    let mut fixture = choice();
    let before = fixture.clock;
    fixture.frame();
    fixture.raw_key(press, before, false);
    fixture.assert_shows(messages::NOT_DRAWN);
    fixture.raw_key(press, fixture.clock + Duration::from_secs(1), true);
    fixture.assert_shows(messages::KEY_HELD);
    let mut small = choice();
    small.size = (80, 8);
    small.ui.visible_question = None;
    small.enter();
    small.assert_shows(messages::MORE_BELOW);
    for fixture in [&fixture, &small] {
        assert_eq!(
            (current(fixture).as_str(), fixture.state.answers.len()),
            ("way", 0)
        );
    }
    // Enter counts after the page was scrolled to its end.
    for _ in 0..9 {
        small.key(KeyCode::PageDown);
    }
    small.enter();
    assert_eq!(current(&small), "stop", "{}", small.screen());
}

#[test]
fn the_brief_shows_the_status_and_can_be_copied() {
    let mut fixture = stop();
    fixture.char('B');
    let screen = fixture.screen();
    for expected in [
        "Nothing was changed yet",
        "to decide: Stop every scheduler",
        "To take over",
    ] {
        assert!(screen.contains(expected), "{expected}: {screen}");
    }
    fixture.char('y');
    assert!(
        matches!(fixture.executed.last(), Some(UiRequest::Copy(text)) if text.contains("to decide"))
    );
}

#[test]
fn no_step_starts_automatically_in_a_read_only_session() {
    let mut fixture = working();
    fixture.health = WriteAccess::ReadOnly("ada drives it on ops1 (process 71)".to_owned());
    fixture.settle();
    assert_eq!(fixture.status("copy"), StepStatus::Ready);
}

#[test]
fn a_slow_check_shows_how_far_it_is() {
    let mut fixture = plan();
    fixture.enter();
    for number in [16, 17] {
        fixture.output.push(session::OutputLine {
            attempt: fixture.actions[0].attempt,
            host: "s1".into(),
            stream: session::Stream::Note,
            text: format!("reading backup {number} of 48"),
        });
    }
    fixture.wait(5_000);
    fixture.assert_shows("s1: reading backup 17 of 48");
}

#[test]
fn a_look_at_the_details_keeps_the_selected_answer() {
    for digit in ['1', '2'] {
        let mut fixture = choice();
        for key in [digit, 'm', 'm', 'm'] {
            fixture.char(key);
        }
        fixture.assert_shows(&format!("▸ {digit}"));
    }
}

#[test]
fn an_early_end_puts_no_condition_on_a_step_that_always_runs() {
    let mut opened = opened(Mode::Recovery, false);
    opened.runbook = include_str!("decisions.yaml")
        .replace(
            "      - id: copy\n",
            "        ends: { when: { mode: training }, outcome: enough }\n      - id: copy\n",
        )
        .replace(
            "      - id: start\n",
            "  - id: tidy\n    title: Tidy\n    always: true\n    steps:\n      - id: start\n",
        )
        .replace("decision: { headline: Start them again }", "with: stop");
    let state = State::open(opened, Fixture::recovery().now)
        .unwrap_or_else(|problems| panic!("{problems}"));
    assert_eq!(
        crate::content::pending_decision::covered_step_titles(&state, &"stop".into()),
        [
            "Copy the log (only if the plan needs it)",
            "Start the schedulers"
        ]
    );
}
