//! Tests what keys do, and above all that they have no unintended effects.

use std::time::Duration;

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};

use super::{fixture::Fixture, screens::blocked};
use crate::{
    content::messages,
    dialog::{DialogKind, ReasonFor},
    flows::exclusion,
    keys::{
        handlers::{self, UiRequest},
        keymap::{self, KeyContext},
    },
};
use session::{Command, Event, Outcome, Report, SessionLifecycle, StepStatus, UndoStatus};

fn ready(step: &str) -> Fixture {
    let mut fixture = Fixture::recovery();
    fixture.run_to(step);
    fixture
}

fn press(code: KeyCode) -> KeyEvent {
    KeyEvent::new(code, KeyModifiers::NONE)
}

#[test]
fn a_session_can_be_completed_with_the_keyboard() {
    let mut fixture = Fixture::recovery();
    // The selection moves to the next consequence automatically.
    fixture.char(' ');
    fixture.char(' ');
    fixture.char('r');
    fixture.enter();
    assert_eq!(fixture.state.lifecycle, SessionLifecycle::Running);
    fixture.settle();
    // decide: two ticks, two lists, then run.
    fixture.char(' ');
    fixture.char(' ');
    fixture.key(KeyCode::Down);
    fixture.enter();
    fixture.key(KeyCode::Down);
    fixture.enter();
    fixture.key(KeyCode::Down);
    fixture.enter();
    fixture.enter();
    fixture.char('r');
    // Default answers are shown before they are accepted.
    fixture.assert_shows("Which way? restore");
    fixture.enter();
    fixture.settle();
    assert!(
        matches!(fixture.status("decide"), StepStatus::Closed(_)),
        "{}",
        fixture.screen()
    );
    fixture.char('r');
    fixture.enter();
    fixture.settle();
    fixture.char('r');
    fixture.type_text("initialize west");
    fixture.enter();
    fixture.settle();
    fixture.char('r');
    fixture.enter();
    fixture.settle();
    assert!(fixture.state.is_over(), "{}", fixture.screen());
    // The last page comes after the last step.
    fixture.key(KeyCode::Left);
    fixture.assert_shows("Put back what was changed");
    fixture.key(KeyCode::Right);
    fixture.assert_shows("The session is over");
    fixture.char('q');
    assert_eq!(fixture.executed.last(), Some(&UiRequest::Exit));
    let undone = |entry: &session::UndoEntry| matches!(entry.status, UndoStatus::Undone { .. });
    assert!(fixture.state.undo.iter().all(undone));
}

#[test]
fn the_shown_text_is_recorded() {
    let mut fixture = ready("stop");
    fixture.char('r');
    fixture.enter();
    let shown = fixture.executed.iter().rev().find_map(|done| match done {
        UiRequest::Send(_, Command::Run { shown, .. }) => Some(shown.clone()),
        _ => None,
    });
    let shown = shown.unwrap();
    assert!(
        shown.contains("systemctl stop aurora-scheduler") && shown.contains("s1, s2, s3"),
        "{shown}"
    );
}

#[test]
fn keys_read_before_the_dialog_was_drawn_do_not_confirm() {
    let mut fixture = ready("stop");
    fixture.frame();
    let read_at = fixture.clock;
    fixture.raw_key(press(KeyCode::Char('r')), read_at, false);
    fixture.raw_key(press(KeyCode::Enter), read_at, false);
    fixture.frame();
    // The dialog is drawn now, but the key was read earlier.
    fixture.raw_key(press(KeyCode::Enter), read_at, false);
    assert_eq!(fixture.status("stop"), StepStatus::Ready);
    fixture.assert_shows(messages::NOT_DRAWN);
    fixture.enter();
    assert_eq!(fixture.status("stop"), StepStatus::Active);
}

#[test]
fn a_key_that_is_held_down_does_not_confirm() {
    let mut fixture = ready("stop");
    fixture.char('r');
    fixture.frame();
    let read_at = fixture.clock + Duration::from_secs(1);
    fixture.raw_key(press(KeyCode::Enter), read_at, true);
    assert_eq!(fixture.status("stop"), StepStatus::Ready);
}

#[test]
fn the_host_that_the_page_names_is_excluded() {
    // There is no selection, and only s3 does not answer.
    let mut fixture = blocked();
    let meant = |fixture: &Fixture| exclusion::host_action(fixture.situation(), &fixture.ui);
    assert_eq!(meant(&fixture), Some(ReasonFor::ExcludeHost("s3".into())));
    fixture.key(KeyCode::Tab);
    assert_eq!(
        meant(&fixture),
        Some(ReasonFor::ExcludeHost("s3".into())),
        "{}",
        fixture.screen()
    );
}

#[test]
fn a_phrase_is_typed_not_pasted() {
    let mut fixture = ready("initialize");
    fixture.char('r');
    fixture.frame();
    fixture.paste("initialize west\n");
    fixture.assert_shows(messages::NO_PASTE);
    fixture.enter();
    assert_eq!(fixture.status("initialize"), StepStatus::Ready);
    fixture.assert_shows("is not the phrase");
    // A terminal without bracketed paste gives a paste as keys, all read before the next frame.
    fixture.char('x');
    fixture.key(KeyCode::Backspace);
    fixture.frame();
    let read_at = fixture.clock + Duration::from_secs(1);
    for char in "initialize west".chars() {
        fixture.raw_key(press(KeyCode::Char(char)), read_at, false);
    }
    fixture.raw_key(press(KeyCode::Enter), read_at, false);
    assert_eq!(fixture.status("initialize"), StepStatus::Ready);
}

#[test]
fn a_quickly_typed_phrase_still_confirms() {
    let mut fixture = ready("initialize");
    fixture.char('r');
    fixture.frame();
    fixture.type_text("initialize we");
    fixture.frame();
    let read_at = fixture.clock + Duration::from_secs(1);
    for key in [KeyCode::Char('s'), KeyCode::Char('t'), KeyCode::Enter] {
        fixture.raw_key(press(key), read_at, false);
    }
    assert_eq!(fixture.status("initialize"), StepStatus::Active);
}

#[test]
fn a_pasted_line_end_does_not_submit() {
    let mut fixture = ready("stop");
    fixture.char('n');
    fixture.frame();
    fixture.paste("first\nsecond\n");
    assert!(fixture.state.notes.is_empty());
    fixture.enter();
    assert_eq!(fixture.state.notes[0].text, "first second");
}

#[test]
fn nothing_is_confirmed_on_a_screen_too_small_to_read() {
    let mut fixture = ready("stop");
    fixture.size = (10, 3);
    fixture.char('r');
    fixture.enter();
    assert_eq!(fixture.status("stop"), StepStatus::Ready);
    fixture.size = (80, 24);
    fixture.enter();
    assert_eq!(fixture.status("stop"), StepStatus::Active);
}

#[test]
fn ctrl_c_asks_first_then_pauses_and_leaves_after_the_action() {
    let mut fixture = ready("stop");
    fixture.run(&"stop".into());
    fixture.ctrl('c');
    assert!(matches!(
        fixture.ui.dialog.as_ref().unwrap().kind,
        DialogKind::Leave(_)
    ));
    fixture.assert_shows("systemctl stop");
    fixture.ctrl('c');
    assert!(fixture.state.is_paused && fixture.ui.is_leaving);
    let screen = fixture.screen();
    assert!(
        screen.contains("waits for \u{201c}Stop every scheduler\u{201d} on s1 for"),
        "{screen}"
    );
    assert!(
        !fixture
            .executed
            .iter()
            .any(|done| matches!(done, UiRequest::Send(handlers::LEAVE_REQUEST_ID, _)))
    );
    fixture.finish_attempts(|_| Outcome::Done(Report::passes("exit 0")));
    fixture.key(KeyCode::Null);
    assert!(fixture.executed.iter().any(|done| matches!(
        done,
        UiRequest::Send(handlers::LEAVE_REQUEST_ID, Command::Leave { .. })
    )));
}

#[test]
fn suspending_waits_for_the_action() {
    let mut fixture = ready("stop");
    fixture.ctrl('z');
    assert_eq!(fixture.executed.last(), Some(&UiRequest::Suspend));
    fixture.executed.clear();
    fixture.run(&"stop".into());
    fixture.ctrl('z');
    assert!(fixture.executed.is_empty());
    fixture.assert_shows("suspending");
}

#[test]
fn override_skip_doubt_undo_and_abandon_ask_for_a_reason() {
    let mut fixture = ready("decide");
    fixture.char('s');
    fixture.enter();
    fixture.assert_shows("say why");
    fixture.type_text("asked before");
    fixture.enter();
    fixture.run(&"stop".into());
    fixture.finish_attempts(|order| match order.host.as_str() {
        "s1" => Outcome::InDoubt {
            why: "no result".to_owned(),
        },
        _ => Outcome::Done(Report::passes("exit 0")),
    });
    fixture.char('d');
    fixture.key(KeyCode::Down);
    fixture.enter();
    fixture.type_text("the unit is stopped");
    fixture.enter();
    assert!(fixture.state.attempts.is_empty(), "{}", fixture.screen());
    fixture.finish_checks(|_| Report::unknown("no answer"));
    fixture.char('o');
    fixture.enter();
    fixture.type_text("seen on the console");
    fixture.enter();
    assert!(fixture.state.overrides.is_empty(), "{}", fixture.screen());
    fixture.type_text("continue unchecked on west");
    fixture.enter();
    assert_eq!(fixture.state.overrides.len(), 1, "{}", fixture.screen());
    fixture.char('A');
    fixture.type_text("abort");
    fixture.enter();
    fixture.type_text("enough for today");
    fixture.enter();
    assert!(
        matches!(fixture.state.lifecycle, SessionLifecycle::Ending { .. }),
        "{}",
        fixture.screen()
    );
}

#[test]
fn continuing_without_an_unknown_check_needs_a_reason_and_the_phrase() {
    let mut fixture = ready("stop");
    fixture.run(&"stop".into());
    fixture.finish_attempts(|order| {
        Outcome::from_guard(order, &order.kind, &Report::unknown("no answer")).unwrap()
    });
    fixture.assert_shows("o continues without");
    fixture.char('o');
    fixture.assert_shows("s1, s2");
    fixture.enter();
    fixture.enter();
    fixture.assert_shows("say why");
    fixture.type_text("seen on the console");
    fixture.enter();
    fixture.type_text("continue unchecked on");
    fixture.enter();
    assert!(fixture.state.overrides.is_empty(), "{}", fixture.screen());
    fixture.type_text(" west");
    fixture.enter();
    assert_eq!(fixture.state.attempts.len(), 3, "{}", fixture.screen());
}

#[test]
fn the_next_page_says_that_an_action_with_a_lost_result_has_happened() {
    let mut fixture = ready("stop");
    fixture.run(&"stop".into());
    fixture.finish_attempts(|order| match order.host.as_str() {
        "s1" => Outcome::InDoubt {
            why: "the process that ran it has ended without a result".to_owned(),
        },
        _ => Outcome::Done(Report::passes("exit 0")),
    });
    let attempt = *fixture.state.attempts.keys().next().unwrap();
    let how = "the unit is stopped".to_owned();
    let settled = Event::DoubtSettled {
        by_person: false,
        attempt,
        happened: true,
        how,
        outputs: serde_json::Value::Null,
    };
    let mut undisturbed = fixture.state.clone();
    undisturbed.apply(fixture.now, &settled).unwrap();
    assert_eq!(undisturbed.describe_recovered_results(), [""; 0]);
    let unknown = Event::AttemptDoubted {
        attempt,
        why: "checked, but could not tell".to_owned(),
        asked: false,
        silent: false,
    };
    fixture.state.apply(fixture.now, &unknown).unwrap();
    fixture.state.apply(fixture.now, &settled).unwrap();
    let said = fixture.state.describe_recovered_results();
    let screen = fixture.screen();
    let shown = |words: &str| screen.contains(words);
    assert_eq!(said.len(), 1, "{screen}");
    assert!(
        shown("has happened on s1") && shown("the unit is stopped"),
        "{said:?} is not on\n{screen}"
    );
}

#[test]
fn by_hand_shows_the_manual_commands_first() {
    let mut fixture = ready("initialize");
    fixture.char('h');
    let screen = fixture.screen();
    assert_eq!(
        screen
            .matches("sudo -u aurora mesos-log initialize --path=/var/lib/aurora/db")
            .count(),
        1,
        "{screen}"
    );
    assert!(screen.contains("on s1, s2, s3"), "{screen}");
    fixture.char('y');
    assert!(
        matches!(fixture.executed.last(), Some(UiRequest::Copy(text)) if text.contains("mesos-log initialize"))
    );
    fixture.char('h');
    fixture.type_text("did it on each host");
    fixture.enter();
    assert!(
        fixture
            .state
            .step(&"initialize".into())
            .unwrap()
            .rows
            .iter()
            .all(|row| row.by_hand.is_some())
    );
}

#[test]
fn the_palette_finds_commands_by_name() {
    let mut fixture = ready("stop");
    fixture.char(':');
    fixture.type_text("nte");
    fixture.enter();
    assert!(matches!(
        fixture.ui.dialog.as_ref().unwrap().kind,
        DialogKind::TypeReason(_)
    ));
}

#[test]
fn output_is_searched_and_followed() {
    let mut fixture = ready("stop");
    for number in 0..1_000 {
        fixture.push_output("s1", &format!("entry {number}"));
    }
    fixture.char('/');
    fixture.type_text("entry 50");
    fixture.enter();
    fixture.assert_shows("entry 509");
    fixture.char('N');
    fixture.assert_shows("entry 508");
    fixture.char('n');
    assert_eq!(fixture.ui.output.as_ref().unwrap().matched_line, Some(509));
    fixture.char('f');
    fixture.assert_shows("entry 999");
    // Scrolling right reaches the end of a long line and stops there.
    assert!(!fixture.screen().contains("[Right] scroll"));
    fixture.push_output("s1", &format!("begin {} end", "\u{6f22}".repeat(200)));
    assert!(fixture.screen().contains("begin") && fixture.screen().contains("[Right] scroll"));
    for _ in 0..100 {
        fixture.key(KeyCode::Right);
        fixture.screen();
    }
    let screen = fixture.screen();
    assert!(
        screen.contains(" end") && !screen.contains("begin"),
        "{screen}"
    );
    for _ in 0..100 {
        fixture.key(KeyCode::Left);
    }
    fixture.assert_shows("begin");
    fixture.key(KeyCode::Esc);
    assert!(fixture.ui.output.is_none());
}

#[test]
fn no_key_means_two_things() {
    let contexts = [
        KeyContext::Plan,
        KeyContext::Running,
        KeyContext::Over,
        KeyContext::Output,
        KeyContext::Table,
        KeyContext::Row,
        KeyContext::Filter,
        KeyContext::Read,
        KeyContext::Choose,
        KeyContext::Type,
        KeyContext::Confirm,
    ];
    for context in contexts {
        let mut seen = Vec::new();
        for binding in keymap::BINDINGS
            .iter()
            .filter(|binding| binding.contexts.contains(&context))
        {
            for key in binding.keys {
                assert!(
                    !seen.contains(key),
                    "{key:?} means two things in {context:?}"
                );
                seen.push(*key);
            }
        }
    }
}

#[test]
fn help_lists_the_keys_of_the_page_and_names_the_list_of_commands() {
    let mut fixture = ready("stop");
    fixture.char('?');
    fixture.size = (160, 200);
    let screen = fixture.screen();
    assert!(
        screen.contains("Abort the session") && screen.contains("Find any other command"),
        "{screen}"
    );
    assert!(
        !screen.contains("In a table") && !screen.contains("Scroll"),
        "{screen}"
    );
}

#[test]
fn a_step_opens_at_its_first_line_and_nothing_unseen_is_ticked() {
    let mut fixture = Fixture::recovery();
    fixture.begin();
    fixture.size = (80, 12);
    // The selection on this step does not matter for the next one.
    fixture.key(KeyCode::Down);
    fixture.settle();
    assert_eq!(
        fixture.state.current_step().map(|step| step.id.as_str()),
        Some("decide")
    );
    fixture.assert_shows("Only a person knows.");
    let ticked = |fixture: &Fixture| fixture.state.step(&"decide".into()).unwrap().ticked.len();
    fixture.size = (80, 8);
    fixture.frame();
    fixture.char(' ');
    assert_eq!(ticked(&fixture), 0, "{}", fixture.screen());
    fixture.char(' ');
    assert_eq!(ticked(&fixture), 1, "{}", fixture.screen());
}

#[test]
fn scrolling_with_arrow_keys_skips_no_text() {
    for step in ["decide", "initialize"] {
        let mut fixture = ready(step);
        fixture.size = (60, 14);
        let all_lines: Vec<String> = {
            let (buffer, _) = fixture.frame_at((60, 90));
            super::fixture::text_of(&buffer)
                .lines()
                .skip(4)
                .map(|line| line.trim().to_owned())
                .collect()
        };
        let mut seen = String::new();
        for _ in 0..all_lines.len() + 20 {
            seen += &fixture.screen();
            fixture.key(KeyCode::Down);
        }
        let said = |line: &&String| line.chars().filter(|char| char.is_alphabetic()).count() > 8;
        let body = all_lines.iter().filter(said).filter(|line| {
            !line.starts_with(['│', '╭'])
                && !line.contains("[?] help")
                && !line.contains("output: ")
        });
        for line in body {
            let words = line.trim_start_matches(['>', '\u{25b8}', ' ']);
            assert!(
                seen.contains(words),
                "{words} was passed over on the way through {step}"
            );
        }
    }
}
