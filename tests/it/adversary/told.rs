//! What Firstlight says about Aurora's restore after an unknown result, and after an abort.

use super::{
    log::ModelContent::Damaged,
    stories::{HEALTHY, answers, story, story_in},
    walk::Simulation,
};
use driver::exit::Exit;
use practice::Scenario;
use ratatui::crossterm::event::KeyCode;
use runbook::Mode;
use session::{Command, Outcome};
use ui::{ScriptedWizard, report};

/// Loses the commit before it reaches the leader, and answers that it has not happened.
fn deny_commit(walk: &mut Simulation, text: &str) {
    walk.reach(text, "commit");
    let why = "the line broke".to_owned();
    walk.sim.world.next_outcome = Some(Outcome::InDoubt { why });
    let doubt = |walk: &Simulation| {
        let mut attempts = walk.sim.state.attempts.iter();
        attempts.find_map(|(id, open)| open.doubt.is_some().then_some(*id))
    };
    walk.follow_file(text, &|walk| doubt(walk).is_some());
    let answer = Command::ResolveDoubt {
        attempt: doubt(walk).unwrap(),
        happened: false,
        reason: "the log has no snapshot".to_owned(),
    };
    walk.drop_effects();
    walk.try_command(&answer).unwrap();
}

#[test]
fn a_commit_that_a_person_denies_may_have_happened() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        deny_commit(walk, &text);
        assert!(walk.sim.state.passed_point_of_no_return().is_some());
        let during = report::brief(&walk.sim.state, walk.sim.now, true);
        assert!(
            during.contains("You said that it did not happen"),
            "{during}"
        );
        walk.abandon();
        walk.follow_file(&text, &|walk| walk.sim.state.is_over());
        let (state, now) = (&walk.sim.state, walk.sim.now);
        let records = crate::ui::report::records_of(&walk.sim);
        let page = report::markdown(&report::build_report(&records, state));
        for said in [
            during,
            ui::last_page_text(state, now, 200),
            report::brief(state, now, false),
            report::outcome(state),
            page.split("## Decisions").next().unwrap().to_owned(),
        ] {
            assert!(said.contains("may have happened"), "{said}");
            for claim in ["is committed", "not committed", "estored from", "Restored"] {
                assert!(!said.contains(claim), "{claim}: {said}");
            }
        }
    });
}

#[test]
fn an_abort_before_the_commit_ticks_no_restore() {
    for step in ["choose-backup", "commit"] {
        story([Some(Damaged); 3], |walk| {
            let text = answers(Scenario::CorruptLog);
            walk.reach(&text, step);
            walk.abandon();
            walk.follow_file(&text, &|walk| walk.sim.state.is_over());
            let checklist = ui::checklist_text(&walk.sim.state, walk.sim.now);
            for mark in [
                "Stop the schedulers: done",
                "Rename the old logs: undone",
                "Elect a leader: undone",
            ] {
                assert!(checklist.contains(mark), "{checklist}");
            }
            let mut wizard = ScriptedWizard::default();
            wizard.size = Some((72, 24));
            let page = wizard.screen(walk);
            assert!(page.contains("✓ Clean up"), "{page}");
            assert!(
                page.contains(" Restore") && !page.contains("✓ Restore"),
                "{page}"
            );
        });
    }
}

#[test]
fn an_abort_after_the_commit_marks_no_phase_as_undone() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "start-normal");
        walk.abandon();
        walk.follow_file(&text, &|walk| walk.sim.state.is_over());
        let mut wizard = ScriptedWizard::default();
        wizard.size = Some((72, 24));
        let page = wizard.screen(walk);
        assert!(page.contains("✓ Restore") && !page.contains('↶'), "{page}");
    });
}

#[test]
fn the_abort_of_a_training_names_the_phrase_of_the_start() {
    story_in(Mode::Training, HEALTHY, |walk| {
        walk.reach(&answers(Scenario::Healthy), "replicas-stopped");
        let mut wizard = ScriptedWizard::default();
        wizard.size = Some((200, 40));
        let keys = [KeyCode::Esc, KeyCode::Char('A')];
        wizard.press(walk, &keys);
        let page = wizard.screen(walk);
        assert!(
            page.contains("starts nothing unless you type “start west”"),
            "{page}"
        );
    });
}

#[test]
fn a_refused_commit_that_moves_to_another_leader_is_not_called_committed() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "commit");
        walk.drop_effects();
        let (step, hosts) = ("commit".into(), Vec::new());
        let why = "another scheduler leads".to_owned();
        let reopened = session::Event::StepReopened { step, why, hosts };
        walk.sim.state.apply(walk.sim.now, &reopened).unwrap();
        let done = walk.sim.state.describe_progress().unwrap();
        assert!(done.contains("not committed"), "{done}");
    });
}

#[test]
fn an_abort_does_not_call_a_rename_by_hand_undone() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "move-aside");
        let step = walk.sim.state.current_step().unwrap().clone();
        assert!(walk.by_hand(&step, true));
        walk.reach(&text, "choose-backup");
        walk.abandon();
        walk.follow_file(&text, &|walk| walk.sim.state.is_over());
        let checklist = ui::checklist_text(&walk.sim.state, walk.sim.now);
        assert!(
            checklist.contains("Rename the old logs: done"),
            "{checklist}"
        );
        let page = ui::last_page_text(&walk.sim.state, walk.sim.now, 300);
        assert!(page.contains("so undo it by hand"), "{page}");
    });
}

#[test]
fn a_stop_that_has_to_run_again_still_counts_as_a_change() {
    for step in ["hold", "move-aside"] {
        story([Some(Damaged); 3], |walk| {
            let text = answers(Scenario::CorruptLog);
            walk.reach(&text, step);
            (0..3).for_each(|at| walk.sim.world.start(at));
            walk.kill_and_resume();
            walk.reach(&text, "stop-schedulers");
            let (state, now) = (&walk.sim.state, walk.sim.now);
            let said = report::brief(state, now, false) + &ui::abandon_text(state, 200);
            assert!(said.contains("MAY RUN"), "{step}: {said}");
            for claim in [
                "no changes yet",
                "Nothing was changed",
                "are stopped",
                "stays stopped",
            ] {
                assert!(!said.contains(claim), "{step}: {said}");
            }
            let back = Command::GoBack {
                step: "logs".into(),
                reason: "to read them again".to_owned(),
            };
            let refusal = walk.try_command(&back).unwrap_err().to_string();
            assert!(refusal.contains("may have changed something"), "{refusal}");
            walk.end_with(&text, Exit::Done);
        });
    }
}
