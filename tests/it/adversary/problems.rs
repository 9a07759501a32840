//! The page of each kind of problem, and where its recommended answer leads.

use ratatui::crossterm::event::KeyCode;

use super::{
    cluster::{TASKS, TASKS_IN_BACKUP},
    log::ModelContent::{Damaged, Original},
    looks::HOSTS,
    mischief::boot,
    stories::{HEALTHY, SURVIVOR, answers, power_off, story},
    walk::Simulation,
};
use driver::{exit::Exit, plain::current_question};
use practice::Scenario;
use session::{Cause, Command, Event, Outcome, Problem, ProblemKind, RemedyAction};
use ui::ScriptedWizard;

impl Simulation<'_> {
    fn problem(&self) -> Option<Problem> {
        self.sim.state.problem(self.sim.now)
    }

    /// Follows the answers file until there is a problem; `None` at the end of the session.
    fn next_problem(&mut self, text: &str) -> Option<Problem> {
        let ended = self.follow_file(text, &|walk| walk.problem().is_some());
        assert!(
            ended.is_none() || self.sim.state.is_over(),
            "{ended:?}\n{}",
            self.ending()
        );
        self.problem()
    }

    fn take(&mut self, problem: &Problem, action: &RemedyAction) {
        for command in action.commands(&problem.step, "it was recommended", "") {
            if self.sim.state.is_current(&problem.step) {
                drop(self.try_command(&command));
            }
        }
        self.run_next();
    }

    /// Compares the page in both sizes, and the question of line mode, with the recorded ones.
    fn assert_pages(&mut self, name: &str) {
        let mut pages = Vec::new();
        for size in [(80, 24), (120, 30)] {
            let mut wizard = ScriptedWizard::default();
            wizard.size = Some(size);
            pages.push(wizard.screen(self));
            assert!(
                pages.last().unwrap().contains("What do you want to do?"),
                "{name}: {pages:#?}"
            );
        }
        pages.push(
            current_question(&self.sim.state, self.sim.now)
                .unwrap()
                .text,
        );
        insta::assert_snapshot!(name, pages.join("\n"));
    }
}

fn recommended(problem: &Problem) -> RemedyAction {
    let found = problem.remedies.iter().find(|remedy| remedy.is_recommended);
    found
        .unwrap_or_else(|| panic!("{problem:#?}"))
        .action
        .clone()
}

#[test]
fn a_silent_host_is_named_once_and_the_others_continue_when_it_answers() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "move-aside");
        walk.sim.world.machines[1].answers = false;
        let problem = walk.next_problem(&text).unwrap();
        assert_eq!(problem.kind, ProblemKind::SilentHost("s2".into()));
        walk.assert_pages("silent_host");
        let mut wizard = ScriptedWizard::default();
        wizard.screen(walk);
        wizard.press(walk, &[KeyCode::Enter]);
        assert!(wizard.screen(walk).contains("Exclude this host"));
        walk.sim.world.machines[1].answers = true;
        for _ in 0..2_000 {
            walk.run_next();
        }
        assert!(!wizard.screen(walk).contains("Exclude this host"));
        assert!(
            walk.has_started("move-aside") && walk.sim.world.moved.len() == 3,
            "{}",
            walk.ending()
        );
    });
}

#[test]
fn a_host_that_dies_during_an_action_is_not_checked_for_ever() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "hold");
        walk.sim.world.next_outcome = Some(Outcome::InDoubt {
            why: "the connection was lost".to_owned(),
        });
        walk.follow_file(&text, &|walk| walk.sim.state.is_busy());
        let host = &loop {
            if let Some(attempt) = walk
                .sim
                .state
                .attempts
                .values()
                .find(|attempt| attempt.doubt.is_some())
            {
                break attempt.host.clone();
            }
            assert!(walk.run_next());
        };
        power_off(
            &mut walk.sim.world,
            HOSTS
                .iter()
                .position(|name| *name == host.as_str())
                .unwrap(),
        );
        while walk.problem().is_none() && walk.run_next() {}
        for _ in 0..3 {
            let problem = walk.next_problem(&text).unwrap();
            if matches!(problem.kind, ProblemKind::InDoubt(..))
                && recommended(&problem) == RemedyAction::Exclude(host.clone())
            {
                return;
            }
            walk.take(&problem, &recommended(&problem));
            for _ in 0..50 {
                walk.run_next();
            }
        }
        panic!("{}", walk.ending());
    });
}

#[test]
fn a_returned_host_is_stopped_by_the_recommended_answer() {
    story([None, None, Some(Original)], |walk| {
        let text = answers(Scenario::DeadHost);
        power_off(&mut walk.sim.world, 2);
        walk.reach(&text, "put-back");
        boot(&mut walk.sim.world, 2);
        // Otherwise the safety check of the start could notice it first.
        assert!((0..1_000).any(|_| {
            walk.run_next();
            walk.sim.state.excluded_hosts[0].has_returned()
        }));
        let problem = walk.next_problem(&text).unwrap();
        walk.assert_pages("returned_host");
        walk.take(&problem, &recommended(&problem));
        let back = "s3 is back, and its service is stopped";
        walk.wait_for(&mut ScriptedWizard::default(), back);
        let without_service = walk.sim.state.excluded_hosts[0].describe_return(None);
        assert_eq!(without_service.unwrap(), "s3 is back");
        walk.end_with(&text, Exit::Done);
        let brief = ui::report::brief(&walk.sim.state, walk.sim.now, true);
        assert!(
            brief.contains(back) && !brief.contains("s3 is excluded"),
            "{brief}"
        );
        assert_eq!(walk.sim.world.machines[2].process, None);
        walk.assert_serves(1, TASKS_IN_BACKUP);
    });
}

#[test]
fn each_cause_of_a_failed_action_has_its_page() {
    let failed = |why: &str, cause| Outcome::failed(why).with_cause(cause);
    for (name, step, outcome) in [
        (
            "ignores_stop",
            "stop-schedulers",
            failed("process 7 still runs", Some(Cause::IgnoresStop)),
        ),
        (
            "disk_full",
            "initialize",
            failed(
                "cannot write /var/lib/aurora: No space left on device",
                Some(Cause::DiskFull),
            ),
        ),
        (
            "permission_denied",
            "set-flags",
            failed(
                "cannot write /etc/default: Permission denied",
                Some(Cause::PermissionDenied),
            ),
        ),
        (
            "login_refused",
            "stage",
            failed("HTTP 401", Some(Cause::LoginRefused)),
        ),
        (
            "unusable_file",
            "stage",
            failed("the backup is cut off", Some(Cause::UnusableFile)),
        ),
        (
            "time_limit",
            "stage",
            failed(
                "no answer within 5min",
                Some(Cause::TimeLimit { ms: 300_000 }),
            ),
        ),
        ("other_failure", "hold", failed("sv exited with 111", None)),
    ] {
        story([Some(Damaged); 3], |walk| {
            let text = answers(Scenario::CorruptLog);
            walk.reach(&text, step);
            walk.sim.world.next_outcome = Some(outcome);
            let problem = walk.next_problem(&text).unwrap();
            walk.assert_pages(name);
            walk.take(&problem, &recommended(&problem));
            // The model has only one backup, and a file that has failed has to be named.
            let named =
                super::stories::with_input(&text, &format!("backup: {}", super::looks::BACKUP));
            walk.end_with(
                if name == "unusable_file" {
                    &named
                } else {
                    &text
                },
                Exit::Done,
            );
            let is_doubled = |(_, event): &(_, Event)| matches!(event, Event::AttemptStarted { step: id, timeout_ms: 600_000, .. } if id.as_str() == step);
            assert_eq!(walk.sim.events.iter().any(is_doubled), name == "time_limit");
        });
    }
}

#[test]
fn unknown_results_and_failed_checks_have_their_pages() {
    let text = super::stories::with_input(&answers(Scenario::CorruptLog), "route: official");
    story([Some(Damaged); 3], |walk| {
        walk.reach(&text, "move-aside");
        walk.sim.world.hides_zookeeper = true;
        walk.next_problem(&text).unwrap();
        walk.assert_pages("unknown_check");
    });
    story([Some(Damaged); 3], |walk| {
        walk.sim.world.refuses_login = true;
        walk.next_problem(&text).unwrap();
        walk.assert_pages("failed_check");
    });
    story([Some(Damaged); 3], |walk| {
        walk.reach(&text, "commit");
        walk.sim.world.next_outcome = Some(Outcome::InDoubt {
            why: "the connection broke".to_owned(),
        });
        let problem = walk.next_problem(&text).unwrap();
        assert!(
            matches!(problem.kind, ProblemKind::InDoubt(..)),
            "{problem:?}"
        );
        walk.sim
            .world
            .machines
            .iter_mut()
            .for_each(|machine| machine.answers = false);
        while walk.sim.state.is_checking_doubt() && walk.run_next() {}
        walk.assert_pages("in_doubt");
    });
}

/// The steps that an undisturbed session starts.
fn path(logs: [Option<super::log::ModelContent>; 3], text: &str) -> Vec<String> {
    let mut steps = Vec::new();
    story(logs, |walk| {
        walk.follow_file(text, &|_| false);
        steps.extend(walk.sim.events.iter().filter_map(|(_, event)| match event {
            Event::StepStarted { step, hosts } if hosts.len() > 1 => Some(step.to_string()),
            _ => None,
        }));
    });
    // With a right inventory it has no check, so it is over as soon as it starts.
    steps.retain(|step| step != "inventory-fits");
    steps
}

/// Each host dies before each step on all hosts. It returns only if the recommended answer is to wait for it.
#[test]
fn the_recommended_answers_exclude_only_a_dead_host_and_keep_the_only_good_log() {
    for (logs, scenario) in [
        (HEALTHY, Scenario::Healthy),
        (SURVIVOR, Scenario::LostQuorum),
    ] {
        let text = answers(scenario);
        for (step, dead) in crate::sample(
            path(logs, &text)
                .iter()
                .flat_map(|step| [(step, 0), (step, 1)]),
        ) {
            story(logs, |walk| {
                walk.sim.world.machines[2].has_backup = true;
                walk.reach(&text, step);
                let is_known = walk
                    .sim
                    .state
                    .step(&"judge".into())
                    .is_some_and(session::StepState::is_done);
                if logs == SURVIVOR && dead == 0 && !is_known {
                    // Nobody can know what a log has that was never read.
                    return;
                }
                power_off(&mut walk.sim.world, dead);
                for _ in 0..500 {
                    let Some(problem) = walk.next_problem(&text) else {
                        break;
                    };
                    let action = recommended(&problem);
                    match &action {
                        RemedyAction::Exclude(host) => {
                            assert_eq!(host.as_str(), HOSTS[dead], "{step}");
                        }
                        RemedyAction::Wait
                            if matches!(problem.kind, ProblemKind::SilentHost(_)) =>
                        {
                            boot(&mut walk.sim.world, dead);
                        }
                        _ => {}
                    }
                    walk.take(&problem, &action);
                }
                assert!(
                    walk.sim.state.is_over() && walk.sim.world.serves(),
                    "{step}, {dead}: {:?}\n{}",
                    walk.problem(),
                    walk.ending()
                );
                if logs == SURVIVOR {
                    assert_eq!(walk.sim.world.tasks, TASKS, "{step}, {dead}");
                }
            });
        }
    }
}

#[test]
fn a_service_is_not_stopped_unless_it_blocks_the_step() {
    story(HEALTHY, |walk| {
        walk.reach(&answers(Scenario::Healthy), "decide");
        let (host, service) = ("s1".into(), "scheduler".to_owned());
        assert!(
            walk.try_command(&Command::StopService { host, service })
                .is_err()
        );
    });
}

#[test]
fn a_scheduler_that_somebody_started_is_stopped_again() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "hold");
        walk.sim.world.start(1);
        assert_eq!(
            walk.follow_file(&text, &|walk| walk
                .sim
                .state
                .rerun_problem(walk.sim.now)
                .is_some()),
            None
        );
        walk.assert_pages("started_service");
        let mut wizard = ScriptedWizard::default();
        wizard.press(walk, &[KeyCode::Enter]);
        assert!(wizard.screen(walk).contains("type to confirm: stop west"));
    });
}

#[test]
fn after_an_answer_has_failed_twice_enter_alone_does_not_repeat_it() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "stage");
        let failed = || Some(Outcome::failed("the scheduler is out of memory".to_owned()));
        walk.sim.world.next_outcome = failed();
        for _ in 0..2 {
            let problem = walk.next_problem(&text).unwrap();
            walk.sim.world.next_outcome = failed();
            walk.take(&problem, &recommended(&problem));
        }
        walk.next_problem(&text).unwrap();
        walk.assert_pages("failed_twice");
        let mut wizard = ScriptedWizard::default();
        wizard.screen(walk);
        wizard.press(walk, &[KeyCode::Enter]);
        assert!(
            wizard
                .screen(walk)
                .contains("no answer is recommended here")
        );
        wizard.press(walk, &[KeyCode::Char('1')]);
        wizard.screen(walk);
        wizard.press(walk, &[KeyCode::Enter]);
        assert!(walk.sim.state.is_busy(), "{}", wizard.screen(walk));
    });
}

#[test]
fn a_file_that_has_failed_is_no_longer_usable() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "stage");
        walk.sim.world.next_outcome =
            Some(session::Outcome::failed("it is cut off").with_cause(Some(Cause::UnusableFile)));
        walk.next_problem(&text).unwrap();
        let state = &walk.sim.state;
        let (_, input) = state.runbook().input(&"backup".into()).unwrap();
        assert_eq!(
            session::RenderContext::local(state).pick_entries(input)[0]["fit"],
            "no"
        );
        assert!(state.agreed_command(input).is_none());
    });
}

#[test]
fn a_rename_that_a_started_scheduler_prevented_goes_on_after_the_new_stop() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "move-aside");
        walk.sim.world.next_outcome = Some(
            Outcome::refused("it is in use".to_owned())
                .with_cause(Some(session::Cause::ChangedSinceGuard)),
        );
        walk.follow_file(&text, &|walk| walk.sim.world.next_outcome.is_none());
        walk.sim.world.start(1);
        for _ in 0..500 {
            walk.run_next();
        }
        assert!(walk.sim.state.rerun_problem(walk.sim.now).is_some());
        let problem = walk.next_problem(&text);
        assert!(problem.is_none(), "{problem:?}");
        assert!(!walk.sim.events.iter().any(|(_, event)| matches!(
            event,
            session::Event::WentBack {
                automatic: false,
                ..
            }
        )));
    });
}

#[test]
fn the_records_of_an_aborted_session_name_the_problem_that_was_open() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "move-aside");
        walk.sim.world.machines[1].answers = false;
        let problem = walk.next_problem(&text).unwrap();
        walk.take(&problem, &RemedyAction::Abort);
        walk.sim.world.machines[1].answers = true;
        walk.follow_file(&text, &|_| false);
        assert!(walk.sim.state.is_over(), "{}", walk.ending());
        for page in [
            ScriptedWizard::default().screen(walk),
            ui::report::brief(&walk.sim.state, walk.sim.now, true),
            walk.report_text().replace("**", ""),
        ] {
            assert!(
                page.contains("before the abort: s2 does not answer"),
                "{page}"
            );
        }
    });
}
