//! The book of the pages off the usual path, at 80x24: resumes, aborts, a failed action, a simulation, a brief and the
//! closing lines. Read it from top to bottom after you have changed one. The findings come from the model cluster.

use std::{cell::RefCell, collections::BTreeSet, fmt::Write as _};

use ratatui::crossterm::event::KeyCode;

use super::{
    cluster::TASKS_IN_BACKUP,
    log::ModelContent::Damaged,
    puppet::converge,
    stories::{HEALTHY, answers, story, story_in},
    walk::Simulation,
};
use crate::screen::flowed;
use driver::exit::Exit;
use practice::Scenario;
use session::{Command, Event, Outcome, RemedyAction};
use ui::ScriptedWizard;

const NO_START: &str = "`/usr/local/bin/manager start aurora-scheduler --config /etc/aurora/manager.conf` ended with exit code 1: the unit has failed";

#[derive(Default)]
struct Book(RefCell<String>);

impl Book {
    fn add(&self, title: &str, page: &str) {
        let words = flowed(page)
            .split(' ')
            .filter(|word| word.contains(char::is_alphanumeric))
            .count();
        let heading = format!("═ {title}, {words} words ");
        writeln!(self.0.borrow_mut(), "{heading:═<80}\n{}", page.trim_end()).unwrap();
    }

    /// Adds the wizard's page that has this text, without its clocks and its keys.
    fn add_screen(&self, title: &str, walk: &mut Simulation<'_>, text: &str) {
        let screen = walk.wait_for(&mut ScriptedWizard::default(), text);
        let lines: Vec<_> = screen.lines().skip(1).collect();
        self.add(title, &lines[..lines.len() - 1].join("\n"));
    }
}

fn corrupt(test: impl Fn(&mut Simulation<'_>, &str)) {
    story([Some(Damaged); 3], |walk| {
        test(walk, &answers(Scenario::CorruptLog));
    });
}

/// Lets the start of the scheduler on s3 fail, and waits until the others can go on without it.
fn fail_to_start(walk: &mut Simulation<'_>, text: &str) {
    walk.reach(text, "start-initialized");
    walk.sim.world.machines[2].cannot_start = Some(NO_START);
    walk.follow_file(text, &|walk| {
        walk.sim
            .state
            .can_leave_behind(&"start-initialized".into(), &"s3".into())
    });
}

/// Puppet reverts the flags while nobody drives the session, and the schedulers end.
fn revert_while_away(walk: &mut Simulation<'_>, text: &str) {
    walk.reach(text, "commit");
    walk.drop_effects();
    for at in 0..3 {
        converge(&mut walk.sim.world, at);
        walk.sim.world.stop(at);
    }
    walk.resume();
}

#[test]
fn the_pages_off_the_usual_path() {
    let book = Book::default();
    for (step, awaited) in [
        ("hold", "Go on with"),
        ("prove-isolation", "Go on with"),
        ("commit", "type to confirm"),
        ("put-back", "Go on with"),
    ] {
        corrupt(|walk, text| {
            walk.reach(text, step);
            walk.resume();
            for _ in 0..100 {
                walk.run_next();
            }
            book.add_screen(&format!("a resume before {step}"), walk, awaited);
        });
    }
    corrupt(|walk, text| {
        walk.reach(text, "commit");
        let why = "the connection broke".to_owned();
        walk.sim.world.lost_answer = Some(Outcome::InDoubt { why });
        walk.follow_file(text, &|walk| {
            walk.sim
                .state
                .attempts
                .values()
                .any(|open| open.doubt.is_some())
        });
        walk.drop_effects();
        walk.resume();
        book.add_screen(
            "a resume after a crash during the commit",
            walk,
            "Go on with",
        );
    });
    corrupt(|walk, text| {
        revert_while_away(walk, text);
        book.add_screen("a resume after changes", walk, "What do you want to do?");
    });
    for (step, title) in [("move-aside", "before"), ("stage", "after")] {
        corrupt(|walk, text| {
            walk.reach(text, step);
            let reason = "the wrong backup".to_owned();
            walk.try_command(&Command::Abandon { reason }).unwrap();
            walk.follow_file(text, &|walk| walk.sim.state.is_over());
            book.add_screen(
                &format!("an abort {title} the rename"),
                walk,
                "The session is over",
            );
        });
    }
    corrupt(|walk, text| {
        fail_to_start(walk, text);
        book.add_screen("a failed action", walk, "Continue without s3");
    });
    story_in(runbook::Mode::Training, HEALTHY, |walk| {
        let text = answers(Scenario::Healthy)
            .replace("course: backup", "course: simulate\n  backup: first");
        walk.reach(&text, "simulated-commit");
        book.add_screen("a simulation", walk, "SIMULATION");
    });
    corrupt(|walk, text| {
        walk.reach(text, "reconciled");
        let brief = ui::report::brief(&walk.sim.state, walk.sim.now, true);
        assert!(
            brief.contains("west is UP since") && !brief.contains("has run"),
            "{brief}"
        );
        book.add("a brief during the wait", &brief);
        walk.end_with(text, Exit::Done);
        book.add(
            "the closing lines",
            &ui::closing_text(
                &ui::report::StatusReport::new(&walk.sim.state, walk.sim.now),
                78,
            ),
        );
    });
    insta::assert_snapshot!("book", book.0.into_inner());
}

#[test]
fn the_others_go_on_without_a_host_that_does_not_start() {
    corrupt(|walk, text| {
        fail_to_start(walk, text);
        walk.wait_for(&mut ScriptedWizard::default(), "Continue without s3");
        let problem = walk.sim.state.problem(walk.sim.now).unwrap();
        assert_eq!(problem.headline, "The scheduler on s3 does not start");
        assert_eq!(problem.gist().unwrap(), "the unit has failed");
        let [.., exclude, abort] = &problem.remedies[..] else {
            panic!("{problem:#?}");
        };
        assert_eq!(exclude.action, RemedyAction::Exclude("s3".into()));
        assert_eq!(abort.action, RemedyAction::Abort);
        assert!(!exclude.is_recommended);
        walk.try_command(&exclude.action.commands(&problem.step, "it is broken", "")[0])
            .unwrap();
        walk.follow_file(text, &|walk| walk.sim.state.is_over());
        walk.assert_serves(1, TASKS_IN_BACKUP);
        let report = walk.report_text();
        assert!(report.contains("When the fault on s3 is fixed"), "{report}");
    });
}

#[test]
fn a_failed_host_whose_scheduler_runs_is_not_left_behind() {
    corrupt(|walk, text| {
        fail_to_start(walk, text);
        walk.sim.world.machines[2].cannot_start = None;
        walk.sim.world.start(2);
        for _ in 0..300 {
            walk.run_next();
        }
        assert!(
            !walk
                .sim
                .state
                .can_leave_behind(&"start-initialized".into(), &"s3".into())
        );
    });
}

#[test]
fn the_exit_of_a_decision_has_a_letter() {
    corrupt(|walk, text| {
        walk.reach(text, "decide");
        let mut wizard = ScriptedWizard::default();
        walk.wait_for(&mut wizard, "end without changes [E]");
        wizard.press(walk, &[KeyCode::Char('E')]);
        assert!(walk.sim.state.end_reason().is_none());
        wizard.press(walk, &[KeyCode::Enter]);
        walk.wait_for(&mut wizard, "stopped by you");
        assert!(!walk.sim.state.has_changed_anything());
    });
}

#[test]
fn a_question_mark_opens_the_help_only_in_an_empty_phrase_field() {
    corrupt(|walk, text| {
        walk.reach(text, "stop-schedulers");
        let mut wizard = ScriptedWizard::default();
        walk.wait_for(&mut wizard, "[Esc] other keys  [?] help");
        wizard.press(walk, &[KeyCode::Char('?')]);
        insta::assert_snapshot!("help", wizard.screen(walk));
        wizard.press(
            walk,
            &[KeyCode::Esc, KeyCode::Char('s'), KeyCode::Char('?')],
        );
        let page = wizard.screen(walk);
        assert!(page.contains("> s?") && !page.contains("[?]"), "{page}");
    });
}

/// Returns whether the loss of the staged backup has needed a page of its own.
fn repeat_outdated_steps(walk: &mut Simulation<'_>) -> bool {
    let since = walk.sim.events.len();
    let mut wizard = ScriptedWizard::default();
    walk.wait_for(&mut wizard, " steps, from “Isolate the schedulers");
    wizard.press(walk, &[KeyCode::Enter]);
    let mut asks_again = false;
    for _ in 0..300 {
        let screen = crate::screen::flowed(&wizard.screen(walk));
        if !asks_again && screen.contains("has changed: none staged") {
            wizard.press(walk, &[KeyCode::Enter]);
            asks_again = true;
        }
        walk.run_next();
    }
    walk.wait_for(&mut wizard, "type to confirm: overwrite");
    let confirmed = walk.sim.events[since..]
        .iter()
        .filter_map(|(_, event)| match event {
            Event::Confirmed { step, .. } => Some(step.as_str()),
            _ => None,
        });
    let confirmed: Vec<_> = confirmed.collect();
    assert!(
        confirmed.starts_with(&["set-flags", "start-initialized"])
            && confirmed.ends_with(&["stage", "modify"]),
        "{confirmed:?}"
    );
    asks_again
}

/// The same host leads again, so only its answer can show that the staged backup is gone. That answer comes before or
/// after the last of the other steps.
#[test]
fn one_page_repeats_all_outdated_steps_in_their_order() {
    let mut orders = BTreeSet::new();
    let has_both = (0..30).any(|seed| {
        story([Some(Damaged); 3], |walk| {
            walk.sim.world.favourite = Some(0);
            revert_while_away(walk, &answers(Scenario::CorruptLog));
            walk.rng.seed(seed);
            orders.insert(repeat_outdated_steps(walk));
        });
        orders.len() == 2
    });
    assert!(has_both, "{orders:?}");
}

#[test]
fn a_step_that_has_begun_ends_the_statement_of_the_one_before() {
    corrupt(|walk, text| {
        walk.reach(text, "commit");
        let done = |walk: &Simulation<'_>| walk.sim.state.describe_progress().unwrap();
        assert!(done(walk).contains("not committed"));
        walk.follow_file(text, &|walk| {
            let mut attempts = walk.sim.state.attempts.values();
            attempts.any(|open| open.step.as_str() == "commit" && !open.kind.is_read_only())
        });
        assert_eq!(done(walk), "“Commit the backup” may have happened on s2.");
    });
}
