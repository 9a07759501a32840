//! A colleague acts while a page of the wizard waits.

use super::{
    cluster::Flags,
    log::ModelContent::Damaged,
    stories::{HEALTHY, answers, power_off, story},
    walk::Simulation,
};
use practice::Scenario;
use ratatui::crossterm::event::KeyCode;
use session::{Command, Event};
use ui::{ScriptedWizard, report};

fn at_page(step: &str, tell: impl FnOnce(&mut Simulation)) {
    story([Some(Damaged); 3], |walk| {
        walk.reach(&answers(Scenario::CorruptLog), step);
        walk.look();
        tell(walk);
    });
}

fn wait(walk: &mut Simulation, ms: u32) {
    walk.sim.now.mono_ms += u64::from(ms);
    walk.sim.now.utc_ms += i64::from(ms);
    walk.sim.world.advance_to(walk.sim.now.mono_ms);
}

fn page(walk: &mut Simulation) -> String {
    crate::screen::flowed(&ScriptedWizard::default().screen(walk))
}

#[test]
fn the_start_names_the_scheduler_that_it_would_restart() {
    at_page("start-normal", |walk| {
        assert!(page(walk).contains("west stays down until you confirm"));
        assert!(!page(walk).contains("RESTARTED"));
        let start = |walk: &mut Simulation| {
            (0..3).for_each(|at| walk.sim.world.start(at));
            walk.sim.world.machines[1].process.as_mut().unwrap().flags = Flags::Prepared;
            wait(walk, 2_000);
        };
        walk.compare_views_after(start).unwrap();
        let said = page(walk);
        assert!(
            said.contains("s2: it runs, and has to be RESTARTED"),
            "{said}"
        );
        assert!(said.contains("s1, s3: it has the right flags"), "{said}");
        walk.compare_views_after(|walk| walk.sim.world.stop(1))
            .unwrap();
        assert!(!page(walk).contains("RESTARTED"));
    });
}

#[test]
fn the_brief_of_another_process_has_a_cluster_that_a_colleague_has_started() {
    at_page("start-normal", |walk| {
        (0..3).for_each(|at| walk.sim.world.start(at));
        wait(walk, 10_000);
        walk.look();
        let brief = report::brief(&walk.sim.replay(), walk.sim.now, true);
        assert!(brief.contains("west is UP"), "{brief}");
        assert!(brief.contains("This session has not started it"), "{brief}");
        assert!(!brief.contains("are stopped"), "{brief}");
        let said = page(walk);
        assert!(
            said.contains("may have happened") && !said.contains("stays down"),
            "{said}"
        );
    });
}

#[test]
fn the_outage_ends_when_the_cluster_serves_and_not_when_the_session_goes_on() {
    at_page("start-normal", |walk| {
        (0..3).for_each(|at| walk.sim.world.start(at));
        wait(walk, 10_000);
        walk.look();
        let came_up = walk.sim.now;
        wait(walk, 600_000);
        walk.end_with(&answers(Scenario::CorruptLog), driver::exit::Exit::Done);
        let state = walk.sim.replay();
        let (_, _, served) = state.outage().unwrap();
        assert!(served.unwrap().utc_ms <= came_up.utc_ms);
    });
}

#[test]
fn the_banner_of_an_outdated_page_names_the_host_that_has_changed() {
    at_page("start-normal", |walk| {
        let mut wizard = ScriptedWizard::default();
        let typed = [KeyCode::Char('s'), KeyCode::Char('t')];
        wizard.press(walk, &typed);
        wizard.screen(walk);
        walk.sim.world.start(1);
        walk.look();
        let said = crate::screen::flowed(&wizard.screen(walk));
        assert!(said.contains("seen on s2: the scheduler runs"), "{said}");
        walk.sim.world.start(0);
        wait(walk, 10_000);
        walk.look();
        let said = crate::screen::flowed(&wizard.screen(walk));
        assert!(said.contains("CHANGED west is seen up"), "{said}");
    });
}

#[test]
fn a_dead_standby_is_named_in_the_banner_and_once_among_the_unknowns() {
    at_page("commit", |walk| {
        let mut wizard = ScriptedWizard::default();
        wizard.press(walk, &[KeyCode::Char('o'), KeyCode::Char('v')]);
        wizard.screen(walk);
        let standby = (walk.sim.world.leader.unwrap() + 1) % 3;
        let host = super::looks::HOSTS[standby];
        power_off(&mut walk.sim.world, standby);
        walk.look();
        wizard.screen(walk);
        walk.catch_up().unwrap();
        let said = crate::screen::flowed(&wizard.screen(walk));
        assert!(
            said.contains(&format!("CHANGED {host} does not answer")),
            "{said}"
        );
        let brief = report::brief(&walk.sim.state, walk.sim.now, true);
        let unknown = brief.lines().find(|line| line.starts_with("unknown"));
        assert!(
            unknown.unwrap().contains(&format!("results on {host}: ")),
            "{brief}"
        );
    });
}

#[test]
fn a_dead_host_is_asked_about_before_the_phrase() {
    for (step, phrase) in [("stop-schedulers", "stop"), ("commit", "overwrite")] {
        at_page(step, |walk| {
            let standby = walk.sim.world.leader.map_or(2, |leader| (leader + 1) % 3);
            let host = super::looks::HOSTS[standby];
            let field = format!("type to confirm: {phrase}");
            let dies = |walk: &mut Simulation| power_off(&mut walk.sim.world, standby);
            walk.compare_views_after(dies).unwrap();
            let said = page(walk);
            assert!(said.contains(&format!("Continue without {host}")), "{said}");
            assert!(!said.contains(&field), "{said}");
            let (host, reason) = (host.into(), "it is off".to_owned());
            walk.try_command(&Command::ExcludeHost { host, reason })
                .unwrap();
            walk.reach(&answers(Scenario::CorruptLog), step);
            let said = page(walk);
            assert!(said.contains(&field), "{said}");
        });
    }
}

#[test]
fn the_question_about_a_silent_host_goes_when_it_answers() {
    at_page("stop-schedulers", |walk| {
        walk.compare_views_after(|walk| walk.sim.world.machines[2].answers = false)
            .unwrap();
        assert!(page(walk).contains("s3 does not answer"));
        walk.compare_views_after(|walk| walk.sim.world.machines[2].answers = true)
            .unwrap();
        let said = page(walk);
        assert!(said.contains("type to confirm: stop"), "{said}");
        assert!(
            said.contains("(s3): true earlier, but the host has changed"),
            "{said}"
        );
    });
}

#[test]
fn hosts_that_cannot_be_excluded_keep_their_columns_and_lose_their_ticks() {
    at_page("stop-schedulers", |walk| {
        power_off(&mut walk.sim.world, 2);
        let (host, reason) = ("s3".into(), "it is off".to_owned());
        walk.try_command(&Command::ExcludeHost { host, reason })
            .unwrap();
        walk.reach(&answers(Scenario::CorruptLog), "stop-schedulers");
        walk.compare_views_after(|walk| power_off(&mut walk.sim.world, 1))
            .unwrap();
        let page = ui::question_text(&walk.sim.state, &"stop-schedulers".into(), 400);
        assert!(page.contains("Ready for the later steps (s2)"), "{page}");
        assert!(
            page.contains("(s2): the host does not answer now"),
            "{page}"
        );
    });
}

#[test]
fn a_scheduler_that_keeps_crashing_does_not_outdate_the_page_of_its_stop() {
    at_page("stop-schedulers", |walk| {
        let mut wizard = ScriptedWizard::default();
        wizard.press(walk, &[KeyCode::Char('s'), KeyCode::Char('t')]);
        wizard.screen(walk);
        for runs in [false, true, false] {
            if runs {
                walk.sim.world.start(1);
            } else {
                walk.sim.world.stop(1);
            }
            wait(walk, 4_000);
            walk.look();
            assert!(!walk.sim.state.is_rechecking());
            let said = wizard.screen(walk);
            assert!(
                said.contains("> st") && !said.contains("outdated"),
                "{said}"
            );
        }
    });
}

#[test]
fn a_look_without_a_result_is_no_change_and_hides_none() {
    at_page("move-aside", |walk| {
        let fail_to_look = |walk: &mut Simulation| {
            wait(walk, 4_000);
            let sighting = session::Sighting::Host {
                host: "s2".into(),
                facts: session::HostFacts::default(),
            };
            let asked_at = walk.sim.now;
            walk.send_result(&Command::Saw { sighting, asked_at });
            assert!(!walk.sim.state.is_rechecking());
        };
        fail_to_look(walk);
        walk.look();
        assert!(!walk.sim.state.is_rechecking());
        fail_to_look(walk);
        walk.sim.world.start(1);
        walk.look();
        assert!(walk.sim.state.is_rechecking());
    });
}

#[test]
fn a_tick_goes_when_its_scheduler_is_started() {
    at_page("move-aside", |walk| {
        walk.compare_views_after(|walk| walk.sim.world.start(1))
            .unwrap();
        assert_eq!(walk.sim.current().as_deref(), Some("stop-schedulers"));
    });
}

#[test]
fn a_host_that_dies_is_noticed_before_the_phrase_of_the_commit() {
    at_page("commit", |walk| {
        let leader = walk.sim.world.leader.unwrap();
        let dies = |walk: &mut Simulation| power_off(&mut walk.sim.world, leader);
        walk.compare_views_after(dies).unwrap();
        let said = page(walk);
        assert!(!said.contains("type to confirm: overwrite"), "{said}");
        let brief = report::brief(&walk.sim.replay(), walk.sim.now, true);
        let silent = format!("NO ANSWER from s{}", leader + 1);
        assert!(brief.contains(&silent), "{brief}");
    });
}

#[test]
fn the_stop_by_a_watch_is_not_told_as_a_rename_that_stays() {
    at_page("commit", |walk| {
        walk.sim.world.stop(2);
        walk.sim.world.machines[2].flags = Flags::Own;
        walk.sim.world.start(2);
        while walk.sim.state.watch_stop_notice().is_none() {
            assert!(walk.run_next());
        }
        assert!(!page(walk).contains("can undo in part"));
        walk.abandon();
        walk.follow_file(&answers(Scenario::CorruptLog), &|walk| {
            walk.sim.state.is_over()
        });
        let brief = report::brief(&walk.sim.state, walk.sim.now, false);
        let mut stays = brief.lines().filter(|line| line.starts_with("stays"));
        assert!(!stays.any(|line| line.contains("Rename")), "{brief}");
        assert!(brief.contains("the old data is back"), "{brief}");
    });
}

#[test]
fn a_look_that_finds_nothing_new_writes_nothing() {
    at_page("commit", |walk| {
        let written = walk.sim.events.len();
        walk.look();
        assert_eq!(walk.sim.events.len(), written);
    });
    at_page("decide", |walk| {
        let mut events = walk.sim.events.iter();
        assert!(!events.any(|(_, event)| matches!(event, Event::Seen { .. })));
    });
}

#[test]
fn a_look_that_began_before_a_stop_does_not_count_after_it() {
    at_page("stop-schedulers", |walk| {
        let host = runbook::model::HostName::from("s1");
        let before = walk.sim.state.picture.host(&host).unwrap().clone();
        walk.reach(&answers(Scenario::CorruptLog), "replicas-stopped");
        let sighting = session::Sighting::Host {
            host: host.clone(),
            facts: before.facts,
        };
        let asked_at = before.at;
        walk.send_result(&Command::Saw { sighting, asked_at });
        assert!(walk.sim.state.picture.host(&host).unwrap().is_outdated);
    });
}

#[test]
fn a_cluster_that_still_serves_after_a_stop_by_hand_is_not_called_down() {
    story(HEALTHY, |walk| {
        walk.reach(&answers(Scenario::Healthy), "stop-schedulers");
        walk.look();
        wait(walk, 4_000);
        let by_hand = Command::ByHand {
            step: "stop-schedulers".into(),
            host: None,
            reason: "a colleague says that they are stopped".to_owned(),
        };
        walk.try_command(&by_hand).unwrap();
        wait(walk, 4_000);
        walk.look();
        let brief = report::brief(&walk.sim.state, walk.sim.now, true);
        assert!(brief.contains("west is UP"), "{brief}");
    });
}

#[test]
fn going_back_behind_the_start_does_not_make_the_schedulers_stopped() {
    at_page("start-normal", |walk| {
        walk.reach(&answers(Scenario::CorruptLog), "sweep-time");
        walk.sim.world.master = false;
        walk.run_until_user_needed().unwrap();
        let (step, reason) = ("logs-at-rest".into(), "to look again".to_owned());
        walk.try_command(&Command::GoBack { step, reason }).unwrap();
        let brief = report::brief(&walk.sim.state, walk.sim.now, true);
        assert!(brief.contains("The backup is committed"), "{brief}");
        assert!(!brief.contains("are stopped"), "{brief}");
    });
}

#[test]
fn the_last_page_dates_its_result_when_the_cluster_goes_down_again() {
    at_page("start-normal", |walk| {
        walk.end_with(&answers(Scenario::CorruptLog), driver::exit::Exit::Done);
        let glimpse = |walk: &mut Simulation, is_up| {
            wait(walk, 2_000);
            let sighting = session::Sighting::Cluster { is_up: Some(is_up) };
            walk.sim.state.glimpse(&sighting, walk.sim.now);
            page(walk)
        };
        let said = glimpse(walk, true);
        assert!(said.contains("west is UP"), "{said}");
        let said = glimpse(walk, false);
        assert!(said.contains("UTC, west was UP"), "{said}");
    });
}

#[test]
fn the_brief_says_when_the_cluster_was_found_down() {
    at_page("stop-schedulers", |walk| {
        let brief = report::brief(&walk.sim.state, walk.sim.now, true);
        let found = "found DOWN at the start of this session, 2026-03-01 04:05:06 UTC";
        assert!(brief.contains(found), "{brief}");
    });
}

#[test]
fn the_cause_is_history_once_the_cluster_is_up_again() {
    story(HEALTHY, |walk| {
        let is_history = |walk: &Simulation| {
            let brief = report::brief(&walk.sim.state, walk.sim.now, true);
            brief.contains("before the changes: west is still up")
        };
        walk.reach(&answers(Scenario::Healthy), "still-serves");
        assert!(!is_history(walk));
        walk.reach(&answers(Scenario::Healthy), "sweep-time");
        walk.look();
        assert!(is_history(walk));
    });
}
