//! Tests the mouse, and that it never confirms anything without a key.

use crossterm::event::MouseEventKind;

use super::{
    decisions::{choice, plan},
    fixture::Fixture,
};
use crate::{dialog::DialogKind, window_title::title};
use session::{RecordedAnswer, SessionLifecycle};

#[test]
fn a_click_selects_an_answer_and_the_hint_of_a_key_takes_it() {
    let mut fixture = choice();
    fixture.click("restore");
    assert!(fixture.state.answers.is_empty(), "a click answers nothing");
    fixture.click("Enter choose");
    assert_eq!(
        fixture.state.answers.get(&"way".into()),
        Some(&RecordedAnswer::Text("restore".to_owned()))
    );
}

#[test]
fn a_click_ticks_and_opens_and_what_is_below_a_dialog_is_out_of_reach() {
    let mut fixture = Fixture::recovery();
    fixture.click("[ ]");
    assert_eq!(fixture.state.acknowledged.len(), 1);
    fixture.click("? help");
    assert!(matches!(
        fixture.ui.dialog_kind(),
        Some(DialogKind::Help(_))
    ));
    fixture.mouse(MouseEventKind::ScrollDown, (5, 5));
    assert_eq!(
        fixture.ui.dialog.as_ref().map(|dialog| dialog.scroll),
        Some(1)
    );
    fixture.click("Esc close");
    assert!(fixture.ui.dialog.is_none());
    fixture.click("q leave");
    fixture.mouse(
        MouseEventKind::Down(crossterm::event::MouseButton::Left),
        (10, 6),
    );
    assert_eq!(
        (
            fixture.state.acknowledged.len(),
            fixture.state.lifecycle.clone()
        ),
        (1, SessionLifecycle::Opening)
    );
}

#[test]
fn the_wheel_turns_the_page() {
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
fn the_title_of_the_window_says_whether_somebody_is_wanted() {
    let mut fixture = plan();
    fixture.frame();
    assert!(title(fixture.situation(), &fixture.ui).starts_with("west RECOVERY"));
    let fixture = choice();
    assert!(title(fixture.situation(), &fixture.ui).starts_with("west RECOVERY: ? "));
}
