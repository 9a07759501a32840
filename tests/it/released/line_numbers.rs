//! Scripts type the numbers of line mode's answers, so a released number keeps its meaning. A new answer comes last.
//!
//! The books and the tests of the problems bring their pages here. If one fails, fix the code, not the file.

use driver::plain::{ParsedInput, current_question, parse_line};
use runbook::{load_runbook, released::Release, shipped::RUNBOOKS};
use session::{Command, GivenAnswer, RemedyAction, Stamp, State};

/// Each line has a situation, a step and its answers from 1 on, with tabs between them.
const RELEASED: &str = include_str!("../../data/released/line-numbers.tsv");

/// Returns the step that asks now, and then the meaning of each number.
pub fn numbered_answers(state: &State, now: Stamp) -> Option<Vec<String>> {
    let question = current_question(state, now)?;
    let mut row = vec![question.step.as_ref()?.to_string()];
    if let Some(problem) = state.problem(now) {
        for remedy in problem.remedies {
            row.push(match remedy.action {
                RemedyAction::Resolve(_, happened) => format!("Resolve({happened})"),
                other => format!("{other:?}").split('(').next()?.to_owned(),
            });
        }
        return Some(row);
    }
    row.extend((1..100).map_while(|number| {
        let typed = number.to_string();
        let command = match parse_line(state, Some(&question), &typed, now) {
            ParsedInput::Send(mut commands) => commands.pop()?,
            ParsedInput::Switch(command) => command,
            ParsedInput::Print(_) => return Some("correction".to_owned()),
            _ => return None,
        };
        let Command::Answer { input, given } = command else {
            return None;
        };
        match given {
            GivenAnswer::Text(value) if value != typed => Some(format!("{input}: {value}")),
            // The names of files change with each recording.
            GivenAnswer::Pick(value) if value != typed => Some(format!("{input}: a file")),
            _ => None,
        }
    }));
    Some(row)
}

/// Asserts that the pages of a situation still have all released numbers.
pub fn assert_numbers_kept(situation: &str, pages: &[Vec<String>]) {
    for line in RELEASED.lines() {
        let released: Vec<String> = line.split('\t').map(str::to_owned).collect();
        if released[0] == situation {
            let is_kept = pages.iter().any(|page| page.starts_with(&released[1..]));
            assert!(is_kept, "{released:?} became {pages:#?}");
        }
    }
}

/// This also covers the questions that no practice reaches.
#[test]
fn the_choices_of_the_shipped_runbooks_keep_their_order() {
    for shipped in RUNBOOKS.iter() {
        let source = Release::Eighth.shipped_runbook(shipped.name).unwrap();
        let released = load_runbook(shipped.file, &source).unwrap();
        let today = load_runbook(shipped.file, shipped.yaml().as_bytes()).unwrap();
        for (_, old) in released.all_inputs() {
            let (_, new) = today.input(&old.id).unwrap();
            let values = new.kind.choice_values();
            assert!(
                values.starts_with(&old.kind.choice_values()),
                "{}: {values:?}",
                old.id
            );
        }
    }
}
