//! The pages after a resume or a retry, on the model cluster.

use ratatui::crossterm::event::KeyCode;

use super::{
    log::ModelContent::Damaged,
    stories::{answers, story},
    walk::Simulation,
};
use crate::session::sim::Healthy;
use driver::exit::Exit;
use practice::Scenario;
use session::{Cause, Command, Outcome};
use ui::ScriptedWizard;

impl Simulation<'_> {
    pub(super) fn resume(&mut self) {
        self.try_command(&Command::Resume {
            operator: "bob".into(),
            machine: "m".into(),
            version: "9.0.0".into(),
            pid: 1,
            asks_first: true,
        })
        .unwrap();
    }

    pub(super) fn report_text(&self) -> String {
        let records = crate::ui::report::records_of(&self.sim);
        ui::report::markdown(&ui::report::build_report(&records, &self.sim.state))
    }

    /// Lets the wizard and the session work until the screen has this text.
    pub fn wait_for(&mut self, wizard: &mut ScriptedWizard, text: &str) -> String {
        for _ in 0..500 {
            let screen = wizard.screen(self);
            assert!(!screen.contains("Run this step?"), "{screen}");
            if screen.contains(text) || crate::screen::flowed(&screen).contains(text) {
                return screen;
            }
            self.run_next();
        }
        panic!("{text} is not on\n{}", wizard.screen(self));
    }
}

#[test]
fn every_prefix_of_a_recovery_resumes_on_a_page_of_the_wizard() {
    story([Some(Damaged); 3], |walk| {
        let opened = walk.sim.state.clone();
        walk.end_with(&answers(Scenario::CorruptLog), Exit::Done);
        for cut in crate::sample(1..=walk.sim.events.len()) {
            let mut sim = walk.sim.crashed_after(&opened, cut, Healthy);
            sim.resume(true);
            let mut wizard = ScriptedWizard::default();
            wizard.size = Some((120, 30));
            // Before and after the checks of the resume have answered.
            for _ in 0..3 {
                let screen = wizard.screen(&mut sim);
                let border = screen.lines().find(|line| line.starts_with('╭'));
                assert!(
                    screen.contains("Checking the cluster")
                        || ["Before you start", "Now", "Decision", "Problem", "Result"]
                            .iter()
                            .any(|page| border.unwrap().contains(page)),
                    "after {cut} records:\n{screen}"
                );
                for _ in 0..sim.pending.len() {
                    sim.run_one_effect();
                }
            }
            // No key was pressed.
            for (.., kind) in &sim.done {
                assert!(
                    kind.is_read_only() || kind.blocks_start(),
                    "after {cut} records: {kind:?}"
                );
            }
        }
    });
}

#[test]
fn one_enter_continues_a_resumed_series_of_steps() {
    story([Some(Damaged); 3], |walk| {
        walk.reach(&answers(Scenario::CorruptLog), "hold");
        walk.resume();
        let mut wizard = ScriptedWizard::default();
        insta::assert_snapshot!("continue", walk.wait_for(&mut wizard, "Go on with"));
        assert!(walk.sim.state.step(&"hold".into()).unwrap().is_done());
        wizard.press(walk, &[KeyCode::Enter]);
        walk.wait_for(&mut wizard, "type to confirm: move the log");
        let report = walk.report_text();
        assert_eq!(report.matches("**Continued with").count(), 1, "{report}");
    });
}

#[test]
fn a_crash_behind_the_stop_phrase_stops_nothing_before_a_key() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "stop-schedulers");
        walk.follow_file(&text, &|walk| walk.sim.state.is_busy());
        walk.drop_effects();
        walk.sim.world.start(0);
        walk.resume();
        let mut wizard = ScriptedWizard::default();
        insta::assert_snapshot!("go_on", walk.wait_for(&mut wizard, "Go on with"));
        for _ in 0..100 {
            walk.run_next();
        }
        assert!(!walk.sim.state.is_busy() && walk.sim.state.awaits_key());
        wizard.press(walk, &[KeyCode::Enter]);
        let page = walk.wait_for(&mut wizard, "type to confirm: move the log");
        assert!(!page.contains("Resumed"), "{page}");
    });
}

#[test]
fn a_resume_shows_no_question_until_its_checks_have_ended() {
    story([Some(Damaged); 3], |walk| {
        walk.reach(&answers(Scenario::CorruptLog), "commit");
        walk.drop_effects();
        walk.sim.now.utc_ms += 2 * 24 * 3_600_000;
        walk.resume();
        let mut wizard = ScriptedWizard::default();
        insta::assert_snapshot!("checking", wizard.screen(walk));
        let seq = walk.sim.state.seq;
        wizard.press(
            walk,
            &[KeyCode::Enter, KeyCode::Char(' '), KeyCode::Char('p')],
        );
        assert_eq!(walk.sim.state.seq, seq);
        wizard.press(walk, &[KeyCode::Char('q')]);
        assert!(wizard.screen(walk).contains("Leave?"));
        wizard.press(walk, &[KeyCode::Esc]);
        while walk.sim.state.is_rechecking() {
            let page = wizard.screen(walk);
            assert!(page.contains("Checking the cluster"), "{page}");
            walk.run_next();
        }
        let page = walk.wait_for(&mut wizard, "type to confirm: overwrite");
        assert!(page.contains("Resumed. Interrupted at"), "{page}");
    });
}

#[test]
fn line_mode_says_what_a_resume_continues() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "stop-schedulers");
        assert_eq!(ui::resume_text(&walk.sim.state, 200), None);
        walk.follow_file(&text, &|walk| walk.sim.state.is_busy());
        walk.drop_effects();
        walk.reopen();
        let said = ui::resume_text(&walk.sim.state, 200).unwrap();
        assert!(
            said.starts_with("Resumed. Interrupted at ")
                && said.contains("Firstlight continues “Stop every scheduler”."),
            "{said}"
        );
    });
}

#[test]
fn an_interrupted_action_is_checked_before_its_page_appears() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "move-aside");
        walk.sim.world.next_outcome = Some(Outcome::InDoubt {
            why: "the connection broke".to_owned(),
        });
        walk.follow_file(&text, &|walk| walk.sim.state.is_busy());
        insta::assert_snapshot!(
            "interrupted",
            walk.wait_for(&mut ScriptedWizard::default(), "What do you want to do?")
        );
    });
}

#[test]
fn choosing_another_file_leads_straight_to_the_list() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "copy-backup");
        walk.sim.world.next_outcome = Some(
            Outcome::refused("it is cut off".to_owned()).with_cause(Some(Cause::UnusableFile)),
        );
        walk.follow_file(&text, &|walk| walk.sim.state.is_busy());
        let mut wizard = ScriptedWizard::default();
        walk.wait_for(&mut wizard, "Choose another one");
        wizard.press(
            walk,
            &[KeyCode::Char('m'), KeyCode::Char('m'), KeyCode::Enter],
        );
        walk.wait_for(&mut wizard, "Which backup?");
    });
}

#[test]
fn a_scheduler_that_was_stopped_again_is_no_problem_any_more() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "hold");
        walk.sim.world.start(1);
        walk.follow_file(&text, &|walk| {
            walk.sim.state.rerun_problem(walk.sim.now).is_some()
        });
        let brief = ui::report::brief(&walk.sim.state, walk.sim.now, true);
        assert!(brief.contains("has to be stopped again on s2"), "{brief}");
        walk.follow_file(&text, &|walk| walk.sim.state.is_current(&"hold".into()));
        walk.run_until_user_needed().unwrap();
        assert_eq!(walk.sim.state.problem(walk.sim.now), None);
        let records = crate::ui::report::records_of(&walk.sim);
        let decisions = ui::report::build_report(&records, &walk.sim.state).decisions;
        let stops = decisions
            .iter()
            .filter(|one| one.what.starts_with("Stop every"));
        let has_reason: Vec<_> = stops.map(|stop| stop.because.is_some()).collect();
        assert_eq!(has_reason, [false, true]);
    });
}

#[test]
fn a_refusal_from_before_the_resume_is_checked_again() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "move-aside");
        let cause = Cause::ServiceRuns {
            host: "s1".into(),
            service: "scheduler".into(),
        };
        walk.sim.world.next_outcome =
            Some(Outcome::refused("it runs".to_owned()).with_cause(Some(cause)));
        walk.follow_file(&text, &|walk| {
            walk.sim.state.problem(walk.sim.now).is_some()
        });
        let detail = walk.sim.state.problem(walk.sim.now).unwrap().detail;
        assert!(detail.contains("cannot be blocked on s3"), "{detail}");
        walk.resume();
        let page = walk.wait_for(&mut ScriptedWizard::default(), "pass now");
        assert!(
            page.contains("1 Try again") && !page.contains("Stop the scheduler on s1"),
            "{page}"
        );
        assert!(walk.sim.state.is_current(&"move-aside".into()));
    });
}

#[test]
fn a_start_that_cannot_be_blocked_is_named_at_the_next_decision() {
    story([Some(Damaged); 3], |walk| {
        walk.reach(&answers(Scenario::CorruptLog), "move-aside");
        walk.wait_for(
            &mut ScriptedWizard::default(),
            "Starts cannot be blocked on s3",
        );
        let brief = ui::report::brief(&walk.sim.state, walk.sim.now, true);
        assert!(brief.contains("cannot be blocked on s3"), "{brief}");
        walk.follow_file(&answers(Scenario::CorruptLog), &|walk| {
            walk.sim.state.is_busy()
        });
        let progress = ScriptedWizard::default().screen(walk);
        assert!(
            progress.contains("! Only a note forbids starts on s3"),
            "{progress}"
        );
        walk.reach(&answers(Scenario::CorruptLog), "choose-backup");
        let brief = ui::report::brief(&walk.sim.state, walk.sim.now, true);
        assert!(!brief.contains("cannot be blocked"), "{brief}");
    });
}

#[test]
fn the_reasons_for_unneeded_steps_name_only_what_happened() {
    story([Some(Damaged); 3], |walk| {
        walk.follow_file(&answers(Scenario::CorruptLog), &|walk| {
            walk.sim.state.is_over()
        });
        let reasons = format!(
            "{:?}",
            walk.sim
                .state
                .steps
                .iter()
                .map(|step| &step.status)
                .collect::<Vec<_>>()
        );
        assert!(
            reasons.contains("with the schedulers?” was not asked")
                && reasons.contains("” did not run")
        );
        assert!(
            !reasons.contains("is leave them stopped")
                && !reasons.contains("is restore, not simulate")
        );
    });
}

#[test]
fn a_block_whose_result_was_lost_is_not_taken_for_enforced() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "hold");
        walk.follow_file(&text, &|walk| {
            walk.sim
                .state
                .attempts
                .values()
                .any(|open| open.host.as_str() == "s3")
        });
        walk.sim.world.machines[2].start_blocked_by =
            Some(walk.sim.state.session.opened.session.clone());
        walk.drop_effects();
        walk.resume();
        for _ in 0..100 {
            walk.run_next();
        }
        assert!(walk.sim.events.iter().any(|(_, event)| matches!(
            event,
            session::Event::DoubtSettled { happened: true, .. }
        )));
        assert_eq!(walk.sim.state.unblockable_hosts(|_, _| true).unwrap(), "s3");
    });
}

#[test]
fn one_question_repeats_the_staging_for_a_new_leader() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "commit");
        let leader = walk.sim.world.leader.unwrap();
        walk.sim.world.stop(leader);
        walk.sim.world.start(leader);
        walk.resume();
        let mut wizard = ScriptedWizard::default();
        let page = walk.wait_for(&mut wizard, "What do you want to do?");
        assert!(page.contains("Also to repeat"), "{page}");
        wizard.press(walk, &[KeyCode::Enter]);
        walk.wait_for(&mut wizard, "type to confirm: overwrite");
        let report = walk.report_text();
        assert!(
            report.contains("it was outdated, as was “Stage the backup"),
            "{report}"
        );
        // The time between its two runs was no wait for a decision.
        let records = crate::ui::report::records_of(&walk.sim);
        let steps = ui::report::build_report(&records, &walk.sim.state).steps;
        let stage = steps
            .iter()
            .find(|step| step.step.starts_with("Stage the backup"))
            .unwrap();
        let since_resume = walk.sim.now.since(walk.sim.state.resumed_at.unwrap());
        assert!(stage.own_wait_ms.unwrap() <= since_resume, "{stage:?}");
    });
}

#[test]
fn a_killed_driver_did_not_drive_to_the_end() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "hold");
        walk.resume();
        walk.end_with(&text, Exit::Done);
        let report = walk.report_text();
        let ends = ["; interrupted |", "; to the end |"].map(|end| report.matches(end).count());
        assert_eq!(ends, [1, 1], "{report}");
    });
}

#[test]
fn a_question_that_only_the_resume_repeats_says_so() {
    story([Some(Damaged); 3], |walk| {
        walk.reach(&answers(Scenario::CorruptLog), "choose-backup");
        walk.resume();
        walk.wait_for(
            &mut ScriptedWizard::default(),
            "The earlier choice still holds",
        );
    });
}

#[test]
fn a_question_that_new_facts_have_reopened_says_why() {
    story([Some(Damaged); 3], |walk| {
        walk.reach(&answers(Scenario::CorruptLog), "commit");
        let event = session::Event::WentBack {
            step: "list-backups".into(),
            reason: "s3 is back".to_owned(),
            automatic: true,
        };
        let mut state = walk.sim.state.clone();
        state.apply(walk.sim.now, &event).unwrap();
        let why = |id: &str| state.why_revisited(state.runbook_step(&id.into()).unwrap());
        assert_eq!(why("choose-backup").unwrap(), "s3 is back");
        assert_eq!(why("commit"), None);
    });
}
