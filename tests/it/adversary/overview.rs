//! The checklist, the table of hosts, the phrase field and the long wait, on the model cluster.

use ratatui::crossterm::event::KeyCode;

use super::{
    log::ModelContent::Damaged,
    stories::{SURVIVOR, answers, story},
    walk::Simulation,
};
use crate::session::sim::{Healthy, Sim};
use driver::exit::Exit;
use practice::Scenario;
use session::{Command, Event, Outcome};
use ui::{ScriptedWizard, checklist_text};

impl Simulation<'_> {
    fn checklist(&self) -> String {
        checklist_text(&self.sim.state, self.sim.now)
    }

    fn type_keys(&mut self, wizard: &mut ScriptedWizard, keys: &str) -> String {
        let keys = keys.chars().map(|key| match key {
            '\n' => KeyCode::Enter,
            '\t' => KeyCode::Tab,
            '\u{1b}' => KeyCode::Esc,
            key => KeyCode::Char(key),
        });
        wizard.press(self, &keys.collect::<Vec<_>>());
        wizard.screen(self)
    }
}

#[test]
fn the_checklist_has_only_the_items_of_the_chosen_path() {
    story(SURVIVOR, |walk| {
        let text = answers(Scenario::LostQuorum);
        assert!(walk.checklist().contains("Commit it: later, no undo"));
        walk.reach(&text, "decide");
        let ahead = walk.checklist();
        walk.end_with(&text, Exit::EndedEarly);
        insta::assert_snapshot!("recovered_log", format!("{ahead}\n\n{}", walk.checklist()));
    });
    story(SURVIVOR, |walk| {
        walk.reach(
            &super::stories::with_input(&answers(Scenario::LostQuorum), "plan_at_rest: restore"),
            "official-is-open",
        );
        let list = walk.checklist();
        assert!(
            list.contains("Commit it") && !list.contains("Write the new log"),
            "{list}"
        );
    });
}

#[test]
fn checking_a_copy_does_not_count_as_writing_the_log() {
    story(SURVIVOR, |walk| {
        let text =
            super::stories::with_input(&answers(Scenario::LostQuorum), "plan_at_rest: copied");
        walk.reach(&text, "copies-fail");
        let list = walk.checklist();
        assert!(
            list.contains("Give up the log") && !list.contains("Write the new log"),
            "{list}"
        );
    });
}

#[test]
fn after_an_abort_nothing_counts_as_done_that_was_not() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "initialize");
        walk.try_command(&Command::Abandon {
            reason: "not today".to_owned(),
        })
        .unwrap();
        walk.end_with(&text, Exit::NotServing);
        insta::assert_snapshot!("aborted", walk.checklist());
    });
}

#[test]
fn one_skipped_check_leaves_its_item_done_in_part() {
    let runbook = r#"
format: 1
id: look
title: Look
outline:
  - title: Prepare
    items: [{ title: Look, from: first }]
phases:
  - title: Prepare
    steps:
      - { id: first, title: First, danger: reads, confirm: key, do: [{ command: { argv: ["true"], reads: true } }] }
      - { id: second, title: Second, danger: reads, confirm: key, may_skip: true, do: [{ command: { argv: ["true"], reads: true } }] }
"#;
    let mut sim = Sim::new(runbook, runbook::Mode::Recovery, Healthy);
    sim.begin();
    sim.run().unwrap();
    sim.settle(10);
    let (step, reason) = ("second".into(), "too slow".to_owned());
    sim.send(&Command::Skip { step, reason }).unwrap();
    let list = checklist_text(&sim.state, sim.now);
    assert!(list.contains("Look: done in part"), "{list}");
}

#[test]
fn a_commit_that_was_refused_was_not_under_way() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "commit");
        walk.sim.world.next_outcome = Some(Outcome::refused("a test".to_owned()));
        walk.follow_file(&text, &|walk| {
            walk.sim.state.problem(walk.sim.now).is_some()
        });
        walk.kill_and_resume();
        let interruption = walk.sim.state.interruption().unwrap();
        assert_eq!(interruption.step.as_str(), "commit");
        assert!(!interruption.had_begun);
    });
}

#[test]
fn the_phrase_field_is_ready_and_asks_for_the_total() {
    story([Some(Damaged); 3], |walk| {
        walk.reach(&answers(Scenario::CorruptLog), "commit");
        let mut wizard = ScriptedWizard::default();
        assert!(
            walk.type_keys(&mut wizard, "\t")
                .contains("Three tasks of yours")
        );
        wizard.size = Some((120, 30));
        // The first Enter only ticks the box, and keeps the phrase.
        insta::assert_snapshot!(
            "commit",
            walk.type_keys(&mut wizard, "\u{1b}overwrite west and kill 4 tasks\n")
        );
        assert!(!walk.has_started("commit"));
        let screen = walk.type_keys(&mut wizard, "\n");
        assert!(walk.has_started("commit"), "{screen}");
    });
}

#[test]
fn the_long_wait_offers_once_to_pause_the_resumed_updates() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        let offer = Command::TakeOffer {
            step: "reconciled".into(),
        };
        walk.reach(&text, "start-normal");
        assert!(walk.try_command(&offer).is_err());
        walk.reach(&text, "reconciled");
        let mut wizard = ScriptedWizard::default();
        insta::assert_snapshot!("wait", wizard.screen(walk));
        walk.type_keys(&mut wizard, "P\n");
        assert!(walk.try_command(&offer).is_err());
        let closing = walk.end_with(&text, Exit::Done);
        assert!(closing.ends_with("; Paused: www/prod/web"), "{closing}");
        assert!(wizard.screen(walk).contains("  Paused: www/prod/web"));
        let mut events = walk.sim.events.iter();
        assert!(events.any(|(_, event)| matches!(
            event,
            Event::SideActionFinished {
                succeeded: true,
                ..
            }
        )));
        assert_eq!(walk.sim.replay().side_actions, walk.sim.state.side_actions);
    });
}

#[test]
fn the_stop_does_not_promise_a_step_that_a_recovered_log_leaves_out() {
    story(SURVIVOR, |walk| {
        walk.reach(&answers(Scenario::LostQuorum), "stop-schedulers");
        let screen = ui::question_text(&walk.sim.state, &"stop-schedulers".into(), 120);
        assert!(
            screen.contains("from Mesos (only if the plan needs it)"),
            "{screen}"
        );
    });
}

#[test]
fn a_dangerous_page_shows_what_was_proved_and_what_is_checked_again() {
    story([Some(Damaged); 3], |walk| {
        walk.reach(&answers(Scenario::CorruptLog), "move-aside");
        insta::assert_snapshot!("proof", ScriptedWizard::default().screen(walk));
    });
}

#[test]
fn a_page_stays_while_it_is_read_and_confirms_nothing_once_it_is_outdated() {
    story([Some(Damaged); 3], |walk| {
        walk.reach(&answers(Scenario::CorruptLog), "commit");
        let mut wizard = ScriptedWizard::default();
        walk.type_keys(&mut wizard, "\noverwrite west");
        let (step, reason) = ("choose-backup".into(), "as a watch does".to_owned());
        walk.try_command(&Command::GoBack { step, reason }).unwrap();
        let seq = walk.sim.state.seq;
        let old = walk.type_keys(&mut wizard, " and kill 4 tasks");
        assert!(
            old.contains("Overwrite the log") && old.contains("CHANGED"),
            "{old}"
        );
        let new = walk.type_keys(&mut wizard, "\n");
        assert!(
            new.contains("Which backup?") && new.contains("confirmed nothing"),
            "{new}"
        );
        assert_eq!(walk.sim.state.seq, seq);
    });
}

#[test]
fn a_host_that_died_keeps_its_start_block_until_its_log_is_renamed() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "move-aside");
        walk.sim.world.machines[2].on = false;
        walk.try_command(&Command::ExcludeHost {
            host: "s3".into(),
            reason: "off".to_owned(),
        })
        .unwrap();
        walk.reach(&text, "reconciled");
        let tasks = walk.sim.state.follow_ups().remove(0).tasks;
        let [rename, unblock] = ["old log", "Forbid starts"]
            .map(|words| tasks.iter().position(|task| task.contains(words)).unwrap());
        assert!(rename < unblock && unblock + 2 == tasks.len(), "{tasks:#?}");
    });
}

#[test]
fn a_commit_that_meets_a_new_leader_needs_one_question_and_its_phrase() {
    story([Some(Damaged); 3], |walk| {
        walk.reach(&answers(Scenario::CorruptLog), "commit");
        let leader = walk.sim.world.leader.unwrap();
        walk.sim.world.stop(leader);
        walk.sim.world.start(leader);
        let mut wizard = ScriptedWizard::default();
        walk.type_keys(&mut wizard, "\noverwrite west and kill 4 tasks\n");
        walk.wait_for(&mut wizard, "What do you want to do?");
        walk.type_keys(&mut wizard, "\n");
        let page = walk.wait_for(&mut wizard, "type to confirm: overwrite");
        assert!(
            crate::screen::flowed(&page).contains("changed nothing"),
            "{page}"
        );
    });
}

#[test]
fn a_tick_does_not_outlast_a_later_start_or_stop() {
    story([Some(Damaged); 3], |walk| {
        walk.reach(&answers(Scenario::CorruptLog), "leader");
        let proofs = walk.sim.state.proofs_before(&"leader".into());
        let has = |say| proofs.iter().any(|proof| proof.say == say);
        assert!(
            has("the scheduler runs") && !has("the scheduler's process is gone"),
            "{proofs:#?}"
        );
    });
}

#[test]
fn the_ticks_of_a_leader_are_in_doubt_once_another_host_is_elected() {
    story([Some(Damaged); 3], |walk| {
        walk.reach(&answers(Scenario::CorruptLog), "commit");
        for (index, host) in ["s1", "s2", "s3"].into_iter().enumerate() {
            let mut seen =
                engine::LeaderDisplay::without_leader(String::new(), engine::LeaderPhase::Elected);
            seen.host = Some(host.to_owned());
            seen.since.utc_ms = walk.sim.now.utc_ms + 1;
            let mut wizard = ScriptedWizard::default();
            wizard.leader = Some(seen);
            let page = crate::screen::flowed(&wizard.screen(walk));
            assert_eq!(
                page.contains("another host has been elected"),
                walk.sim.world.leader != Some(index),
                "{page}"
            );
        }
    });
}

#[test]
fn the_status_line_does_not_lag_behind_the_check_that_saw_the_cluster_serve() {
    story([Some(Damaged); 3], |walk| {
        walk.reach(&answers(Scenario::CorruptLog), "reconciled");
        walk.sim.now = walk.sim.state.gate_saw_serving_at.unwrap();
        let mut wizard = ScriptedWizard::default();
        wizard.leader = Some(engine::LeaderDisplay::without_leader(
            String::new(),
            engine::LeaderPhase::Leading,
        ));
        let page = wizard.screen(walk);
        assert!(
            page.contains(" UP for") && page.contains("is up again"),
            "{page}"
        );
        walk.sim.now.utc_ms += 60_000;
        let page = wizard.screen(walk);
        assert!(
            page.contains("up or down: unknown") && !page.contains("is up again"),
            "{page}"
        );
    });
}

#[test]
fn waiting_for_a_dead_host_comes_first_and_records_no_answer() {
    story([Some(Damaged); 3], |walk| {
        super::stories::power_off(&mut walk.sim.world, 2);
        walk.reach(&answers(Scenario::DeadHost), "decide");
        let mut wizard = ScriptedWizard::default();
        walk.wait_for(&mut wizard, "1 wait for s3");
        let seq = walk.sim.state.seq;
        let page = walk.type_keys(&mut wizard, "1\n");
        assert!(
            page.contains("waiting") && walk.sim.state.seq == seq,
            "{page}"
        );
    });
}
