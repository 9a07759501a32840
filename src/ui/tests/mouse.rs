//! Tests the mouse, and that it never confirms anything without a key.

use crossterm::event::MouseEventKind;

use super::{
    decisions::{choice, plan},
    fixture::Fixture,
};
use crate::{dialog::DialogKind, runtime::window_title::title};
use session::{RecordedAnswer, SessionLifecycle};

#[test]
fn a_click_selects_an_answer_and_a_click_on_the_hint_chooses_it() {
    let mut fixture = choice();
    fixture.click("restore");
    assert!(fixture.state.answers.is_empty(), "a click answers nothing");
    fixture.click("[Enter] choose");
    assert_eq!(
        fixture.state.answers.get(&"way".into()),
        Some(&RecordedAnswer::Text("restore".to_owned()))
    );
}

#[test]
fn clicks_tick_and_open_but_do_not_reach_behind_a_dialog() {
    let mut fixture = Fixture::recovery();
    fixture.click("I have read");
    assert_eq!(fixture.state.acknowledged.len(), 2);
    fixture.click("[?] help");
    assert!(matches!(
        fixture.ui.dialog_kind(),
        Some(DialogKind::Help(_))
    ));
    fixture.mouse(MouseEventKind::ScrollDown, (5, 5));
    assert_eq!(
        fixture.ui.dialog.as_ref().map(|dialog| dialog.scroll),
        Some(1)
    );
    fixture.click("[Esc] close");
    assert!(fixture.ui.dialog.is_none());
    fixture.click("[q] leave");
    fixture.mouse(
        MouseEventKind::Down(crossterm::event::MouseButton::Left),
        (10, 6),
    );
    assert_eq!(
        (
            fixture.state.acknowledged.len(),
            fixture.state.lifecycle.clone()
        ),
        (2, SessionLifecycle::Opening)
    );
}

#[test]
fn the_wheel_scrolls_the_page() {
    let mut fixture = Fixture::recovery();
    fixture.size = (60, 12);
    // A session is read from its first line.
    fixture.mouse(MouseEventKind::ScrollUp, (5, 5));
    fixture.mouse(MouseEventKind::ScrollDown, (5, 5));
    fixture.frame();
    assert_eq!(fixture.ui.scroll, 3);
    fixture.mouse(MouseEventKind::ScrollUp, (5, 5));
    assert_eq!(fixture.ui.scroll, 0);
}

#[test]
fn the_window_title_shows_that_an_answer_is_needed() {
    let mut fixture = plan();
    fixture.frame();
    assert!(title(fixture.situation(), &fixture.ui).starts_with("west RECOVERY"));
    let fixture = choice();
    assert!(title(fixture.situation(), &fixture.ui).starts_with("west RECOVERY: ? "));
}
