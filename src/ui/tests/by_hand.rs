//! Tests the pages of a step that a person does.

use super::fixture::{Fixture, opened};
use runbook::Mode;
use session::{SessionStart, State, StepStatus};

const RUNBOOK: &str = "
format: 1
id: list
title: A checklist
phases:
  - title: Work
    steps:
      - { title: Stop, why: Not during a backup, by_hand: systemctl stop shop, gates: [files: { exists: { path: /off } }] }
      - { title: Find, by_hand: cat leader, danger: reads, inputs: [{ id: leader, title: Leader, type: text }] }
";

#[test]
fn a_person_sees_the_instructions_and_says_when_the_work_is_done() {
    let mut fixture = Fixture::recovery();
    let start = SessionStart {
        runbook: RUNBOOK.to_owned(),
        ..opened(Mode::Recovery, false)
    };
    fixture.state = State::open(start, fixture.now).unwrap();
    fixture.begin();
    let line_mode = crate::question_text(&fixture.state, &"stop".into(), 80);
    for page in [fixture.screen(), line_mode] {
        assert!(
            page.contains("systemctl stop shop") && page.contains("Not during a backup"),
            "{page}"
        );
        assert!(
            !page.contains("expect") && !page.contains("changes nothing"),
            "{page}"
        );
    }
    fixture.assert_shows("[Enter] done");
    fixture.enter();
    fixture.assert_shows("Have you done this step?");
    fixture.enter();
    fixture.assert_shows("is your work complete?");
    fixture.settle();
    assert_eq!(fixture.status("find"), StepStatus::Ready);
    fixture.assert_shows("cat leader");
    let abort = crate::abandon_text(&fixture.state, 200);
    assert!(
        abort.contains("undo it by hand (what was done: systemctl stop shop)")
            && !abort.contains("no change is left"),
        "{abort}"
    );
}
