//! Single incidents on the model cluster, driven by the answers files of the practice cluster.

use super::{
    cluster::{Cluster, Flags, TASKS, TASKS_IN_BACKUP},
    log::ModelContent::{self, Blank, Damaged, Original},
    mischief::{boot, replace},
    walk::Simulation,
};
use crate::session::{
    aurora_runbook,
    sim::{Healthy, Sim},
};
use driver::{
    exit::Exit,
    headless::{AnswersDriver, DriverMove, load_answers},
    plain::{ParsedInput, current_question, parse_line},
};
use practice::Scenario;
use ratatui::crossterm::event::KeyCode;
use runbook::Mode;
use session::{Command, Event};
use ui::ScriptedWizard;

pub const HEALTHY: [Option<ModelContent>; 3] = [Some(Original); 3];
pub const SURVIVOR: [Option<ModelContent>; 3] = [Some(Original), None, None];
const MOVES_MAX: usize = 40_000;

/// The answers of a scenario, for the model's cluster.
pub fn answers(scenario: Scenario) -> String {
    let text = crate::e2e::rig::answers_text(scenario).replace(" practice", " west");
    text.replace("plan: west", "plan: practice")
}

pub fn story(logs: [Option<ModelContent>; 3], tell: impl FnOnce(&mut Simulation)) {
    story_in(Mode::Recovery, logs, tell);
}

pub fn story_in(mode: Mode, logs: [Option<ModelContent>; 3], tell: impl FnOnce(&mut Simulation)) {
    let start = Sim::new(aurora_runbook(), mode, Healthy);
    let mut walk = Simulation::over(logs, &start, fastrand::Rng::with_seed(1), true);
    walk.steady = true;
    tell(&mut walk);
}

impl Simulation<'_> {
    /// Follows an answers file until it ends. Returns `None` if `stop` becomes true first.
    pub fn follow_file(
        &mut self,
        text: &str,
        stop: &dyn Fn(&Self) -> bool,
    ) -> Option<(Exit, String)> {
        let answers = load_answers("answers.yaml", text.as_bytes()).unwrap();
        let mut driver = AnswersDriver::new(&answers, &self.sim.state);
        for _ in 0..MOVES_MAX {
            self.check().unwrap();
            if stop(self) {
                return None;
            }
            match driver.next_move(&self.sim.state, self.sim.now) {
                DriverMove::Send(command) => {
                    if let Err(refusal) = self.try_command(&command) {
                        return Some((Exit::MissingAnswer, refusal.to_string()));
                    }
                }
                DriverMove::SendAfter(_, command) => drop(self.try_command(&command)),
                DriverMove::Wait => assert!(self.run_next(), "nothing happens: {}", self.ending()),
                DriverMove::End(exit, why) => return Some((exit, why)),
            }
        }
        panic!("it does not end: {}", self.ending());
    }

    #[track_caller]
    pub fn reach(&mut self, text: &str, step: &str) {
        assert_eq!(
            self.follow_file(text, &|walk| walk.sim.current().as_deref() == Some(step)),
            None,
            "{}",
            self.ending()
        );
    }

    #[track_caller]
    pub fn end_with(&mut self, text: &str, wanted: Exit) -> String {
        let (exit, why) = self.follow_file(text, &|_| false).unwrap();
        assert_eq!(exit, wanted, "{why}\n{}", self.ending());
        why
    }

    pub fn ending(&self) -> String {
        let lines = self.trace_lines();
        lines[lines.len().saturating_sub(5)..].join("\n")
    }

    pub fn abandon(&mut self) {
        let reason = "not today".to_owned();
        self.try_command(&Command::Abandon { reason }).unwrap();
    }

    pub fn has_started(&self, wanted: &str) -> bool {
        let mut events = self.sim.events.iter();
        events.any(|(_, event)| matches!(event, Event::AttemptStarted { step, .. } if step.as_str() == wanted))
    }

    /// Asserts that the cluster serves, after this many commits, with this many tasks.
    #[track_caller]
    pub fn assert_serves(&self, commits: usize, tasks: u32) {
        let cluster = &self.sim.world;
        assert!(cluster.serves() && !cluster.orphaned, "{}", self.ending());
        assert_eq!((cluster.commits.len(), cluster.tasks), (commits, tasks));
    }
}

pub fn power_off(cluster: &mut Cluster, at: usize) {
    cluster.machines[at].on = false;
    cluster.stop(at);
}

#[test]
fn the_shipped_answers_recover_each_scenario() {
    for scenario in Scenario::ALL {
        let logs = match scenario {
            Scenario::Healthy => HEALTHY,
            // The logs of the model have no single changes, and no framework ids.
            Scenario::KilledJobs | Scenario::NewFramework => continue,
            Scenario::LostQuorum => SURVIVOR,
            Scenario::WipedLog => [None; 3],
            Scenario::DeadHost => [None, None, Some(Original)],
            _ => [Some(Damaged); 3],
        };
        story(logs, |walk| {
            let text = answers(scenario);
            if scenario == Scenario::DeadHost {
                power_off(&mut walk.sim.world, 2);
            }
            if scenario == Scenario::LostQuorum {
                walk.reach(&text, "start-normal");
                let brief = ui::report::brief(&walk.sim.state, walk.sim.now, true);
                assert!(
                    brief.contains("last steps are not finished") && !brief.contains("undoing"),
                    "{brief}"
                );
                walk.end_with(&text, Exit::EndedEarly);
                walk.assert_serves(0, TASKS);
            } else {
                walk.end_with(&text, Exit::Done);
                walk.assert_serves(1, TASKS_IN_BACKUP);
            }
        });
    }
}

#[test]
fn a_resume_before_the_stop_needs_a_master_that_can_count() {
    story([None; 3], |walk| {
        let text = answers(Scenario::WipedLog);
        walk.reach(&text, "stop-schedulers");
        walk.sim.world.master = false;
        for _ in 0..2 {
            walk.kill_and_resume();
            let why = walk.end_with(&text, Exit::MissingAnswer);
            assert!(why.contains("`kills_at_most: any`"), "{why}");
            assert!(
                !walk.has_started("stop-schedulers"),
                "{}",
                walk.trace_lines().join("\n")
            );
        }
        walk.sim.world.master = true;
        walk.kill_and_resume();
        walk.end_with(&text, Exit::Done);
    });
}

#[test]
fn the_last_guard_of_each_route_compares_the_limit_again() {
    for (route, step) in [
        ("official", "“Commit the backup”"),
        ("direct", "“Replace the logs with the backup”"),
    ] {
        story([None; 3], |walk| {
            let text = with_input(&answers(Scenario::WipedLog), &format!("route: {route}"));
            let low = text.replace("kills_at_most: 7", "kills_at_most: 2");
            walk.end_with(&low, Exit::MissingAnswer);
            assert!(!walk.has_started("stop-schedulers"));
            walk.kill_and_resume();
            walk.reach(&text, "choose-backup");
            let why = walk.end_with(&low, Exit::MissingAnswer);
            assert!(
                why.starts_with(step) && why.contains("the limit is 2"),
                "{why}"
            );
            assert_eq!(walk.sim.world.commits, []);
            walk.kill_and_resume();
            walk.end_with(&text, Exit::Done);
        });
    }
}

#[test]
fn a_person_can_commit_after_the_limit_has_ended_a_run() {
    story([None; 3], |walk| {
        let text = answers(Scenario::WipedLog);
        walk.reach(&text, "choose-backup");
        let low = text.replace("kills_at_most: 7", "kills_at_most: 2");
        walk.end_with(&low, Exit::MissingAnswer);
        walk.kill_and_resume();
        walk.wait_for_the_watch();
        let boxes = "The phrase also confirms: The owners have been told.";
        let mut wizard = ScriptedWizard::default();
        wizard.press(walk, &[KeyCode::Enter]);
        assert!(
            wizard.screen(walk).contains(boxes),
            "{}",
            wizard.screen(walk)
        );
        let line = |walk: &Simulation<'_>, line| {
            let (state, now) = (&walk.sim.state, walk.sim.now);
            parse_line(state, current_question(state, now).as_ref(), line, now)
        };
        assert!(matches!(line(walk, "1"), ParsedInput::Prompt(text) if text.contains(boxes)));
        let ParsedInput::Send(commands) = line(walk, "1 overwrite west and kill 4 tasks") else {
            panic!("line mode takes no phrase");
        };
        for command in &commands {
            walk.try_command(command).unwrap();
        }
        let commit = walk.sim.state.step(&"commit".into()).unwrap();
        assert!(commit.ticked.contains(&"list-sent".into()));
        walk.end_with(&text, Exit::Done);
        assert_eq!(walk.sim.world.commits.len(), 1);
    });
}

#[test]
fn a_file_without_a_course_changes_nothing_on_a_healthy_cluster() {
    story(HEALTHY, |walk| {
        let text = answers(Scenario::WipedLog);
        let why = walk.end_with(&text.replace("  course: backup\n", ""), Exit::MissingAnswer);
        assert!(
            why.contains("“end without changes”") && why.contains("\n    course: restore"),
            "{why}"
        );
        assert!(!walk.sim.state.has_changed_anything());
        walk.reach(
            &text.replace("course: backup", "course: restore"),
            "replicas-stopped",
        );
    });
}

pub fn with_input(answers: &str, line: &str) -> String {
    answers.replace("inputs:\n", &format!("inputs:\n  {line}\n"))
}

/// Stops at the question about the surviving log, replaces the other logs, and answers that it was copied.
fn copy_by_hand(walk: &mut Simulation, others: [Option<ModelContent>; 2]) -> [String; 2] {
    let text = answers(Scenario::LostQuorum);
    walk.reach(&text, "bring-back");
    for (at, log) in (1..).zip(others) {
        replace(
            &mut walk.sim.world,
            at,
            log.map(|log| (log, if log == Blank { 0 } else { 20 })),
        );
    }
    let ticked = with_input(&text, "plan_at_rest: copied");
    [
        ticked.replace("tick: { all: true }", "tick: { only: [] }"),
        ticked,
    ]
}

#[test]
fn a_log_that_was_copied_by_hand_is_recovered() {
    story(SURVIVOR, |walk| {
        let [unticked, _] = copy_by_hand(walk, [Some(Original); 2]);
        walk.end_with(&unticked, Exit::EndedEarly);
        walk.assert_serves(0, TASKS);
    });
}

#[test]
fn a_copy_to_only_a_quorum_needs_a_tick() {
    story(SURVIVOR, |walk| {
        let [unticked, ticked] = copy_by_hand(walk, [Some(Original), None]);
        walk.end_with(&unticked, Exit::MissingAnswer);
        walk.end_with(&ticked, Exit::EndedEarly);
        walk.assert_serves(0, TASKS);
    });
}

/// Blank replicas vote like copies, and would outvote the surviving log.
#[test]
fn blank_replicas_are_not_taken_for_copies_of_the_survivor() {
    story(SURVIVOR, |walk| {
        let [unticked, ticked] = copy_by_hand(walk, [Some(Blank); 2]);
        walk.end_with(&unticked, Exit::MissingAnswer);
        assert!(!walk.has_started("start-normal"));
        let why = walk.end_with(&ticked, Exit::MissingAnswer);
        let line = why.lines().last().unwrap().trim();
        assert!(line.starts_with("backup: "), "{why}");
        walk.end_with(&with_input(&ticked, line), Exit::Done);
        walk.assert_serves(1, TASKS_IN_BACKUP);
    });
}

/// Reaches the commit on a healthy cluster, lets somebody act, and aborts.
fn abort_after(walk: &mut Simulation, somebody: impl FnOnce(&mut Simulation), exit: Exit) {
    let text = answers(Scenario::Healthy).replace("keep_log: \"yes\"", "keep_log: \"no\"");
    walk.reach(&text, "commit");
    somebody(walk);
    walk.abandon();
    walk.end_with(&text, exit);
}

/// A scheduler with a blank log would register as a new framework, and orphan the running tasks.
#[test]
fn an_abort_starts_nothing_if_the_old_logs_were_removed() {
    story(HEALTHY, |walk| {
        let remove = |walk: &mut Simulation| {
            walk.sim
                .world
                .machines
                .iter_mut()
                .for_each(|host| host.aside.clear());
        };
        abort_after(walk, remove, Exit::NotServing);
        for host in &walk.sim.world.machines {
            assert_eq!((host.process, host.flags), (None, Flags::Own));
        }
    });
}

#[test]
fn an_abort_starts_the_cluster_if_a_quorum_was_restored_by_hand() {
    story(HEALTHY, |walk| {
        let restore = |walk: &mut Simulation| {
            (0..3).for_each(|at| walk.sim.world.stop(at));
            (0..2).for_each(|at| replace(&mut walk.sim.world, at, Some((Original, 20))));
        };
        abort_after(walk, restore, Exit::Abandoned);
        walk.assert_serves(0, TASKS);
    });
}

#[test]
fn an_abort_with_a_dead_host_restarts_the_others() {
    story(HEALTHY, |walk| {
        let dies = |walk: &mut Simulation| {
            power_off(&mut walk.sim.world, 2);
            let (host, reason) = ("s3".into(), "its disk died".to_owned());
            walk.try_command(&Command::ExcludeHost { host, reason })
                .unwrap();
        };
        abort_after(walk, dies, Exit::Abandoned);
        walk.assert_serves(0, TASKS);
    });
}

/// The host returns with its normal flags while the others are still isolated.
#[test]
fn a_host_that_returns_early_blocks_the_normal_start() {
    story([None, None, Some(Original)], |walk| {
        let text = answers(Scenario::DeadHost);
        power_off(&mut walk.sim.world, 2);
        walk.reach(&text, "put-back");
        boot(&mut walk.sim.world, 2);
        let (exit, why) = walk.follow_file(&text, &|_| false).unwrap();
        // Either the periodic check of s3 or the safety check of the start notices it first.
        assert!(
            exit != Exit::Done && (why.contains("s3") || why.contains("an excluded host")),
            "{why}"
        );
        assert!(
            walk.sim.world.machines[..2]
                .iter()
                .all(|host| host.process.is_none())
        );
        walk.sim.world.stop(2);
        walk.end_with(&text, Exit::Done);
        walk.assert_serves(1, TASKS_IN_BACKUP);
    });
}

#[test]
fn the_backup_is_staged_again_if_the_leader_dies_before_the_commit() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "commit");
        let leader = walk.sim.world.leader.unwrap();
        walk.sim.world.stop(leader);
        walk.sim.world.start(leader);
        walk.end_with(&text, Exit::Done);
        walk.assert_serves(1, TASKS_IN_BACKUP);
        let staged = |(_, event): &&(_, Event)| matches!(event, Event::StepDone { step } if step.as_str() == "stage");
        assert_eq!(walk.sim.events.iter().filter(staged).count(), 2);
    });
}

#[test]
fn the_restored_state_has_a_backup_during_the_wait_and_an_abort_ends_that_wait() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "leader-ready");
        let leader = walk.sim.world.leader.unwrap();
        for (at, machine) in walk.sim.world.machines.iter_mut().enumerate() {
            machine.has_backup = at != leader;
        }
        walk.reach(&text, "reconciled");
        assert!(walk.has_started("fresh-backup"));
        assert!(walk.sim.world.machines[leader].has_backup, "the copy stays");
        walk.abandon();
        assert_eq!(walk.sim.current().as_deref(), Some("all-run"));
        walk.end_with(&text, Exit::Abandoned);
    });
}
