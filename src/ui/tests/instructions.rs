//! Imported pages in the wizard.

use crossterm::event::KeyCode;
use proptest::{prelude::*, sample::select};

use super::fixture::{Fixture, opened};
use crate::keys::handlers::UiRequest;
use runbook::{Mode, markdown::runbook_from_page};
use session::{Command, SessionStart, State};

fn with_runbook(runbook: &str) -> Fixture {
    let mut fixture = Fixture::recovery();
    let start = SessionStart {
        runbook: runbook.to_owned(),
        ..opened(Mode::Recovery, false)
    };
    fixture.state = State::open(start, fixture.now).unwrap();
    fixture.enter();
    fixture
}

fn with_page(page: &str) -> Fixture {
    with_runbook(&runbook_from_page("own", page, None).unwrap().yaml)
}

fn with_steps(steps: &str) -> Fixture {
    with_runbook(&format!(
        "{{ format: 1, id: own, title: Own, phases: [{{ title: Work, steps: [{steps}] }}] }}"
    ))
}

fn copied(fixture: &mut Fixture) -> Option<String> {
    fixture.char('y');
    match fixture.executed.pop() {
        Some(UiRequest::Copy(text)) => Some(text),
        _ => None,
    }
}

/// The text in the colour of code, with the lines joined that end with the mark of a break.
fn code_on_screen(fixture: &mut Fixture) -> Vec<String> {
    use ratatui::style::Color::{Cyan, Yellow};
    let (frame, mut code) = (fixture.frame(), String::new());
    for row in frame.content.chunks(frame.area.width.into()).skip(1) {
        code.extend(
            row.iter()
                .filter(|cell| cell.fg == Cyan)
                .map(ratatui::buffer::Cell::symbol),
        );
        if !row
            .iter()
            .any(|cell| cell.fg == Yellow && cell.symbol() == "\\")
        {
            code.push('\n');
        }
    }
    code.lines()
        .filter(|line| !line.is_empty())
        .map(str::to_owned)
        .collect()
}

fn indented(prefix: &str, text: &str) -> String {
    text.lines()
        .map(|line| format!("{prefix}{line}\n"))
        .collect()
}

/// Lines that look like markup, like placeholders or like a shell's own breaks.
fn any_code() -> impl Strategy<Value = String> {
    let line = r#"(|  |\t)(rm|# x|!!! note|:::|1\.|>|-)( |  |--dry-run|/a/long/path|\{\{ host\.x \}\}|\\|'|"|\*|`|&lt;|<b>|é){0,30}[z\\]"#;
    prop::collection::vec(line, 1..4).prop_map(|lines| format!("run\n{}", lines.join("\n")))
}

/// The text before some lines, the prefix of each, and the text after them.
const FORMS: [(&str, &str, &str); 3] = [
    ("```sh\n", "", "```\n"),
    ("~~~\n", "", "~~~\n"),
    ("", "    ", ""),
];
const PLACES: [(&str, &str, &str); 5] = [
    ("", "", ""),
    ("- item\n\n", "  ", ""),
    ("> [!WARNING]\n", "> ", ""),
    ("!!! note \"Title\"\n\n", "    ", ""),
    (":::danger\n", "", "\n:::\n"),
];

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

    #[test]
    fn code_reaches_the_screen_and_the_clipboard_unchanged_and_with_its_text(
        steps in prop::collection::vec(prop::collection::vec((any_code(), select(&FORMS[..]), select(&PLACES[..])), 1..3), 1..4),
        is_list: bool,
        width in 30_u16..=200,
    ) {
        let put = |(before, prefix, after): (&str, &str, &str), text: &str| format!("{before}{}{after}\n", indented(prefix, text));
        let texts = (1..).zip(&steps).map(|(step, blocks)| {
            let text: String = blocks.iter().enumerate().map(|(at, (code, form, place))| put(*place, &format!("Before{step}{at}:\n\n{}After{step}{at}.", put(*form, code)))).collect();
            if is_list { format!("{step}. Item\n\n{}", indented("   ", &text)) } else { format!("## Part {step}\n\n{text}") }
        });
        let page = format!("# Page\n\n{}{}", if is_list { "Condition:\n\n" } else { "" }, texts.collect::<String>());
        let mut fixture = with_page(&page);
        fixture.size = (width, 130);
        for (step, blocks) in (1..).zip(&steps) {
            let lines: Vec<_> = blocks.iter().flat_map(|(code, ..)| text::clean::lines(code, usize::MAX)).map(|line| line.to_string()).collect();
            let screen = fixture.screen();
            prop_assert_eq!(code_on_screen(&mut fixture), lines, "{}", page);
            prop_assert_eq!(screen.contains("Condition:"), is_list);
            let line_mode = crate::question_text(&fixture.state, &fixture.state.current_step().unwrap().id, width);
            for (at, (code, ..)) in blocks.iter().enumerate() {
                let places = [format!("Before{step}{at}:"), format!("code {}", at + 1), format!("After{step}{at}.")].map(|text| screen.find(&text));
                prop_assert!(places[0].is_some() && places.is_sorted(), "{}", screen);
                prop_assert!(line_mode.contains(code), "{}", line_mode);
                prop_assert_eq!(copied(&mut fixture), Some(code.clone()));
                fixture.key(KeyCode::Tab);
            }
            fixture.enter();
            fixture.enter();
        }
        prop_assert!(fixture.state.is_over());
    }
}

#[test]
fn each_kind_of_block_has_its_own_marks() {
    let mut fixture = with_page(
        "# Sync\nSee **first** what changes:\n```\nrsync --archive --delete --verbose /srv/backup/uploads/latest/ /srv/uploads/ --dry-run\n```\n!!! warning\n    Stop `cron`.\n\n- one\n  - two\n\n| host | role |\n|-|-|\n| db1 | primary |",
    );
    insta::assert_snapshot!("markdown", fixture.screen());
}

#[test]
fn a_step_is_confirmed_only_after_its_end_was_on_the_screen() {
    let mut fixture = with_page(&format!(
        "```\npromote\n```\n{}> [!CAUTION]\n> Split brain!",
        "Text.\n\n".repeat(12)
    ));
    fixture.assert_shows("[Enter] read on");
    fixture.assert_shows("A WARNING follows");
    copied(&mut fixture).unwrap();
    fixture.assert_shows("read on before you run it");
    fixture.enter();
    fixture.assert_shows("Split brain!");
    assert_eq!(copied(&mut fixture), None);
    fixture.enter();
    fixture.assert_shows("Have you done this step?");
}

#[test]
fn a_section_is_skipped_with_its_subsections() {
    let mut fixture =
        with_page("## Cleanup\n### Keys\n1. a\n2. b\n### Hosts\nc\n## Cleanup again\nd");
    fixture.assert_shows("[S] does not apply");
    fixture.char('S');
    fixture.assert_shows("Cleanup › Keys: skips 2 steps");
    fixture.key(KeyCode::Down);
    fixture.enter();
    assert!(fixture.state.is_current(&"cleanup-again".into()));
    fixture.enter();
    fixture.enter();
    fixture.assert_shows("steps 1.1 to 2.1: the section “Cleanup” does not apply");

    let mut fixture = with_steps("{ title: A, may_skip: true }, { title: B }");
    assert!(
        fixture
            .send(&Command::SkipSection {
                step: "a".into(),
                outwards: 0
            })
            .is_err()
    );
}

#[test]
fn the_rest_of_a_section_is_skipped_after_its_required_step() {
    let mut fixture =
        with_steps("{ title: A }, { title: B, may_skip: true }, { title: C, may_skip: true }");
    assert!(fixture.state.skippable_sections().is_empty());
    fixture.enter();
    fixture.enter();
    fixture.char('S');
    fixture.assert_shows("skips 2 steps");
    fixture.enter();
    assert!(fixture.state.is_over());
}

#[test]
fn the_check_of_an_earlier_step_does_not_look_like_this_step_s() {
    let mut fixture = with_steps(
        "{ title: Copy, confirm: key, gates: [{ files: { exists: { path: /a } } }] }, { title: Call }",
    );
    fixture.run(&"copy".into());
    fixture.finish_checks(|_| session::Report::passes("/a exists"));
    assert!(fixture.state.is_current(&"call".into()));
    let screen = fixture.screen();
    let places = ["Checks before this step", "✓ /a exists"].map(|text| screen.find(text));
    assert!(places[0].is_some() && places.is_sorted(), "{screen}");
}

#[test]
fn by_hand_is_no_markdown() {
    let shell = format!(
        "# *all* of them\n    rm `ls` {}--dry-run",
        "/a/_b_/* ".repeat(12)
    );
    let mut fixture = with_steps(&format!("{{ title: A, by_hand: {shell:?} }}"));
    assert_eq!(code_on_screen(&mut fixture).join("\n"), shell);
    assert_eq!(copied(&mut fixture), Some(shell));
}

#[test]
fn the_first_change_waits_for_the_forecast_and_shows_it() {
    let mut fixture = with_steps("{ title: Stop }");
    fixture.send(&Command::ExpectForecast).unwrap();
    fixture.enter();
    assert!(fixture.ui.dialog.is_none());
    fixture
        .send(&Command::Forecast {
            warnings: vec!["“Copy” may fail".to_owned()],
        })
        .unwrap();
    fixture.enter();
    fixture.assert_shows("Have you done this step?");
    fixture.assert_shows("“Copy” may fail");
}

#[test]
fn a_rejected_answer_can_be_given_again() {
    let mut fixture = with_steps(
        "{ title: Ask, confirm: key, inputs: [{ id: p, title: Path, type: path, default: /a }], gates: [{ files: { exists: { path: '{{ inputs.p }}' } }, within: 1s }] }",
    );
    fixture.run(&"ask".into());
    fixture.wait(2_000);
    fixture.finish_checks(|_| session::Report::fails("it does not exist"));
    let problem = fixture.state.problem(fixture.now).unwrap();
    assert_eq!(
        problem.remedies[0].action,
        session::RemedyAction::AnswerAgain("p".into())
    );
}

#[test]
fn captions_footnotes_and_long_commands_in_a_sentence_reach_the_engineer() {
    let command = format!("rm{}", " /a/b".repeat(20));
    let mut fixture = with_page(&format!(
        "# A\nRun[^1] `{command}`.\n```sh title=\"on db1 only\"\nx\n```\n# B\n[^1]: Never twice"
    ));
    fixture.assert_shows("on db1 only");
    fixture.assert_shows("Never twice");
    assert_eq!(copied(&mut fixture), Some(command));
}

const CHANGE: &str = "{ id: a, title: A, danger: changes, confirm: key, may_skip: true, do: [files: { move_aside: { path: /a/b } }] }";

#[test]
fn skipping_the_last_section_announces_no_undo() {
    let mut fixture = with_steps(CHANGE);
    fixture.char('S');
    fixture.assert_shows("the session ends");
}

#[test]
fn an_abort_during_the_first_change_does_not_deny_it() {
    let mut fixture = with_steps(CHANGE);
    fixture.enter();
    fixture.enter();
    assert!(!fixture.state.attempts.is_empty());
    fixture.char('A');
    fixture.assert_shows("A change is still running");
}

#[test]
fn the_rest_of_a_comment_does_not_become_a_command() {
    for (open, close, is_comment) in [("", "", true), ("'", "'", false)] {
        let line = format!("echo {open}a # {}reboot{close}", "never ".repeat(15));
        let mut fixture = with_page(&format!("## Work\n\n```\n{line}\n```\n"));
        let frame = fixture.frame();
        let last = frame
            .content
            .chunks(frame.area.width.into())
            .map(|row| {
                row.iter()
                    .map(ratatui::buffer::Cell::symbol)
                    .collect::<String>()
            })
            .find(|row| row.contains("reboot"))
            .unwrap();
        assert_eq!(last.contains("# "), is_comment, "{last}");
    }
}

#[test]
fn a_prediction_does_not_look_like_the_next_step() {
    let mut fixture = with_steps(
        "{ title: Decide, danger: reads, confirm: key, decision: { headline: Go } }, { title: Copy }",
    );
    fixture.send(&Command::ExpectForecast).unwrap();
    fixture.run(&"decide".into());
    fixture.assert_shows("Predicting what the steps would do");
    fixture.assert_shows("“Copy” has not begun.");
}
