//! The pane of details, the status line, and what a watcher and a hasty engineer get.

use std::time::Duration;

use crossterm::event::KeyCode;

use super::decisions::{choice, working};
use crate::keys::handlers::UiRequest;
use engine::{LeaderDisplay, LeaderPhase, WriteAccess};
use session::StepStatus;

#[test]
fn each_key_opens_its_tab_and_the_selection_stays() {
    let mut fixture = choice();
    fixture.char('1');
    for (key, tab) in [
        ('e', "[Checks]"),
        ('t', "[Affected]"),
        ('h', "[Commands]"),
        ('l', "[Output]"),
        ('m', "[Why]"),
    ] {
        fixture.char(key);
        fixture.assert_shows(tab);
    }
    fixture.key(KeyCode::BackTab);
    fixture.assert_shows("[Output]");
    fixture.key(KeyCode::Esc);
    fixture.assert_shows("▸ 1");
}

#[test]
fn the_pane_changes_its_tab_below_a_phrase_that_is_being_typed() {
    let mut fixture = choice();
    fixture.size = (120, 40);
    fixture.enter();
    fixture.type_text("stop");
    fixture.key(KeyCode::Tab);
    fixture.assert_shows("[Checks]");
    fixture.click("Commands");
    fixture.assert_shows("[Commands]");
    fixture.assert_shows("> stop");
}

#[test]
fn the_pane_shows_an_empty_tab_only_to_someone_who_has_chosen_it() {
    let mut fixture = choice();
    fixture.size = (120, 40);
    fixture.enter();
    fixture.assert_shows("[Why]");
    fixture.key(KeyCode::Tab);
    fixture.assert_shows("This step has nothing to show here.");
}

#[test]
fn enter_answers_no_question_in_its_first_moments() {
    for (after_ms, is_open) in [(690, true), (700, false)] {
        let mut fixture = choice();
        fixture.frame();
        let shown_at = fixture.ui.visible_question.unwrap().1;
        fixture.raw_key(
            KeyCode::Enter.into(),
            shown_at + Duration::from_millis(after_ms),
            false,
        );
        assert_eq!(fixture.status("way") == StepStatus::Ready, is_open);
    }
}

#[test]
fn only_a_change_makes_a_reason_necessary() {
    let mut fixture = choice();
    fixture.enter();
    fixture.key(KeyCode::Esc);
    fixture.char('b');
    assert_eq!(fixture.status("way"), StepStatus::Ready);
    for (mut fixture, is_aborted) in [(fixture, true), (working(), false)] {
        fixture.char('A');
        fixture.enter();
        assert_eq!(fixture.state.end_reason().is_some(), is_aborted);
    }
}

#[test]
fn a_watcher_can_take_over_only_from_nobody() {
    for (access, is_offered) in [
        (WriteAccess::ReadOnly("in use".to_owned()), false),
        (WriteAccess::Vacant, true),
    ] {
        let mut fixture = choice();
        fixture.health = access;
        let screen = fixture.screen();
        assert!(
            screen.contains("[T] take over") == is_offered && !screen.contains("[A]"),
            "{screen}"
        );
        fixture.char('T');
        assert_eq!(fixture.executed.contains(&UiRequest::TakeOver), is_offered);
    }
}

#[test]
fn an_old_finding_says_neither_up_nor_down() {
    let mut fixture = choice();
    fixture.leader = Some(LeaderDisplay {
        last_checked: fixture.now,
        ..LeaderDisplay::without_leader("s1 elected".to_owned(), LeaderPhase::Elected)
    });
    let down = session::Sighting::Cluster { is_up: Some(false) };
    fixture.state.glimpse(&down, fixture.now);
    fixture.wait(5_000);
    fixture.assert_shows("DOWN for over 5s │ nothing changed │ s1 elected");
    fixture.wait(15_000);
    fixture.assert_shows("up or down: unknown");
}
