//! The model's answers for writing a whole log, and single incidents on the direct route.

use serde_json::json;

use super::{
    cluster::{Cluster, TASKS, TASKS_IN_BACKUP},
    log::{
        Log,
        ModelContent::{self, Backup, Blank, Damaged, Original},
    },
    looks::{HOSTS, included, log_of, silence},
    mischief::{boot, replace},
    plans::outputs_of,
    stories::{SURVIVOR, answers, power_off, story},
    walk::Simulation,
};
use crate::typed::{Typed, typed};
use aurora_kinds::{NewLog, Plans, plans::RouteFacts};
use driver::exit::Exit;
use practice::Scenario;
use ratatui::crossterm::event::KeyCode;
use runbook::kind::Kind;
use session::{Command, EarlierOutputs, GivenAnswer, Outcome, Report};

/// The log that an earlier step has built, moved to its first position.
fn built(kind: &NewLog, known: &EarlierOutputs) -> Option<Log> {
    kind.place().from.iter().find_map(|register| {
        let built = outputs_of(known, Some(register));
        let log = log_of(&built["log"])?;
        Some(
            built["begin"]
                .as_str()?
                .parse()
                .map_or(log, |begin: u32| Log {
                    begin,
                    end: begin + log.end,
                    ..log
                }),
        )
    })
}

fn is_same(there: Option<Log>, new: Log) -> bool {
    there.is_some_and(|log| (log.holds, log.begin, log.end) == (new.holds, new.begin, new.end))
}

/// A leader may have added to the log of a backup.
fn comes_from(there: Option<Log>, new: Log) -> bool {
    is_same(there, new)
        || there.is_some_and(|log| (log.holds, new.holds, log.begin) == (Backup, Backup, new.begin))
}

fn has_state(log: Log) -> bool {
    log.is_good() || log.holds == Damaged
}

fn silent_host(cluster: &Cluster, known: &EarlierOutputs) -> Option<Report> {
    included(known)
        .find(|at| {
            !(cluster.is_unlisted(*at) || cluster.machines[*at].on && cluster.machines[*at].answers)
        })
        .map(|at| silence(HOSTS[at]))
}

pub fn act(cluster: &mut Cluster, at: usize, kind: &NewLog, known: &EarlierOutputs) -> Outcome {
    let done = Outcome::Done(Report::passes("done"));
    if let NewLog::Discard(_) = kind {
        cluster.machines[at].staged = None;
        return done;
    }
    let Some(new) = built(kind, known) else {
        return Outcome::refused("no log was built");
    };
    if let NewLog::Stage(_) = kind {
        cluster.machines[at].staged = Some(new);
        return done;
    }
    if let Some(silent) = silent_host(cluster, known) {
        return Outcome::refused(silent.seen).with_cause(silent.cause);
    }
    let is_own = if matches!(kind, NewLog::Install(_)) {
        comes_from
    } else {
        is_same
    };
    let has_other = included(known)
        .filter(|at| !cluster.is_unlisted(*at))
        .map(|at| cluster.machines[at].log)
        .any(|log| log.is_some_and(has_state) && !is_own(log, new));
    let version = cluster.version();
    let machine = &mut cluster.machines[at];
    match kind {
        NewLog::Install(_) if has_other => return Outcome::refused("another log is in place"),
        NewLog::Install(_) => {
            if !comes_from(machine.log, new) {
                (machine.log, machine.installed) = (Some(Log { version, ..new }), Some(version));
            }
            (machine.staged, cluster.recovered) = (None, Some(new.holds));
        }
        _ if has_other => return Outcome::Done(Report::fails("it stays as it is")),
        _ => (machine.log, cluster.recovered) = (None, None),
    }
    done
}

pub fn check(cluster: &Cluster, kind: &Kind, at: Option<usize>, known: &EarlierOutputs) -> Report {
    let found = |outputs| Report::passes("seen").with_outputs(outputs);
    let problem = |register| {
        outputs_of(known, Some(register))["problem"]
            .as_str()
            .map(str::to_owned)
    };
    match typed(kind) {
        Typed::Plans(Plans::Offer(offer)) => RouteFacts {
            official_fails: problem("official_steps"),
            no_login: problem("login"),
            unreadable: problem("access"),
            is_managed: cluster.has_puppet,
            release: Some("0.23.0".to_owned()),
            ..RouteFacts::default()
        }
        .report(&offer.situation(|register| known.get(&register.into())?.values().next().cloned())),
        Typed::BackupLog(kind) => found(
            json!({ "log": { "holds": "backup", "end": 1, "path": "/sessions/backup-log.bin" }, "begin": kind.begin }),
        ),
        Typed::NewLog(kind) => {
            let (Some(new), Some(at)) = (built(kind, known), at) else {
                return Report::unknown("no log was built");
            };
            let passes = match kind {
                NewLog::Staged(_) => is_same(cluster.machines[at].staged, new),
                NewLog::Installed(_) => comes_from(cluster.machines[at].log, new),
                _ if let Some(silent) = silent_host(cluster, known) => return silent,
                _ => included(known).all(|at| comes_from(cluster.machines[at].log, new)),
            };
            let copied_to = Vec::from_iter(matches!(kind, NewLog::Installed(_)).then(|| HOSTS[at]));
            actions::prelude::passes_if(passes, "whether it is the new log")
                .with_outputs(serde_json::json!({ "copied_to": copied_to }))
        }
        Typed::LogsUnchanged(kind) => {
            let has_changed = |index: usize| {
                let (machine, read) = (
                    &cluster.machines[index],
                    known
                        .get(&kind.since.as_str().into())
                        .and_then(|all| all.get(&HOSTS[index].into())),
                );
                machine.aside.is_empty()
                    && machine
                        .log
                        .zip(read)
                        .is_some_and(|(log, read)| read["version"] != log.version)
            };
            actions::prelude::passes_if(
                !included(known)
                    .filter(|index| kind.among.is_some() || at == Some(*index))
                    .any(has_changed),
                "whether a log has changed",
            )
        }
        Typed::FirstStart(kind) if kind.since.is_none() => found(json!({ "at_ms": cluster.now })),
        Typed::FirstStart(kind) => {
            let since = outputs_of(known, kind.since.as_deref())["at_ms"].as_u64();
            let has_registered = cluster.serves() || cluster.last_registered > since;
            let failed = cluster
                .machines
                .iter()
                .filter(|one| one.process.is_some_and(|process| process.port_closed))
                .count();
            if !(has_registered
                || kind.stopped
                || failed > 1
                || cluster.now > since.unwrap_or(0) + 180_000)
            {
                return Report::fails("nobody has registered yet");
            }
            let yes_no = actions::wording::yes_no;
            found(
                json!({ "registered": yes_no(has_registered), "never": yes_no(!has_registered && silent_host(cluster, known).is_none()), "error": "s1: a bad quota" }),
            )
        }
        _ => found(json!({})),
    }
}

impl Simulation<'_> {
    pub fn take_direct_route(&mut self) {
        assert!(self.send_command(&Command::Answer {
            input: "route".into(),
            given: GivenAnswer::Text("direct".into())
        }));
    }

    /// True if a host that takes part has the log that the session has written, and another one a log that it has not.
    pub fn has_mixed_logs(&self) -> bool {
        let world = &self.sim.world;
        let hosts = || {
            (0..3)
                .filter(|at| {
                    !world.is_unlisted(*at)
                        && self.sim.state.exclusion(&HOSTS[*at].into()).is_none()
                })
                .map(|at| &world.machines[at])
        };
        let new = hosts().find_map(|one| one.log.filter(|log| Some(log.version) == one.installed));
        new.is_some_and(|new| {
            hosts()
                .filter_map(|one| one.log)
                .any(|log| has_state(log) && (log.holds, log.begin) != (new.holds, new.begin))
        })
    }
}

pub const LOST: [Option<ModelContent>; 3] = [Some(Damaged); 3];

pub fn direct(scenario: Scenario) -> String {
    answers(scenario).replace("inputs:\n", "inputs:\n  route: direct\n")
}

#[test]
fn the_direct_route_stops_and_starts_once_and_needs_no_flags_and_no_login() {
    story(LOST, |walk| {
        walk.sim.world.refuses_login = true;
        let closing = walk.end_with(&direct(Scenario::CorruptLog), Exit::Done);
        walk.assert_serves(0, TASKS_IN_BACKUP);
        let changes = walk.sim.state.service_changes.iter();
        let starts: Vec<_> = changes.map(|change| change.is_start).collect();
        assert_eq!(starts, [false, false, false, true, true, true]);
        assert!(
            !walk.has_started("set-flags")
                && closing.contains("restored directly")
                && closing.contains("write a new backup"),
            "{closing}"
        );
    });
}

#[test]
fn a_log_that_is_in_place_on_every_host_is_no_longer_the_only_copy() {
    let survivor = [Some(Original), Some(Damaged), Some(Damaged)];
    for (step, is_only_copy) in [("stage-log", true), ("stop-for-cleanup", false)] {
        story(survivor, |walk| {
            let text = answers(Scenario::LostQuorum);
            walk.reach(&text, step);
            super::stories::power_off(&mut walk.sim.world, 0);
            let problem = |walk: &Simulation| walk.sim.state.problem(walk.sim.now);
            assert_eq!(
                walk.follow_file(&text, &|walk| problem(walk).is_some()),
                None
            );
            let remedies = format!("{:?}", problem(walk).unwrap().remedies);
            assert_eq!(remedies.contains("only it has"), is_only_copy, "{remedies}");
        });
    }
}

#[test]
fn a_file_takes_the_recommended_route_unless_it_names_one() {
    story(LOST, |walk| {
        walk.sim.world.refuses_login = true;
        walk.end_with(
            &super::stories::with_input(&answers(Scenario::CorruptLog), "route: official"),
            Exit::Blocked,
        );
        assert!(!walk.sim.state.has_changed_anything());
    });
    story(LOST, |walk| {
        walk.sim.world.refuses_login = true;
        walk.end_with(&answers(Scenario::CorruptLog), Exit::Done);
        assert!(walk.has_started("allow-start"));
    });
}

/// Kills the process, and lets the next one find out what has happened.
fn interrupt(walk: &mut Simulation) {
    walk.kill_and_resume();
    for _ in 0..1_000 {
        if walk
            .sim
            .state
            .attempts
            .values()
            .all(|open| open.doubt.is_none())
        {
            return;
        }
        walk.run_next();
    }
    panic!("a result stays unknown: {}", walk.ending());
}

/// The process dies after each action. The next one goes on, or aborts and dies after each action of the undo, too.
/// `follow_file` checks after every action that old and new logs are not in place together.
#[test]
fn the_installation_and_its_undo_can_be_interrupted_after_each_action() {
    let survivor = [Some(Original), Some(Damaged), Some(Damaged)];
    for (logs, text, exit, tasks) in [
        (
            LOST,
            direct(Scenario::CorruptLog),
            Exit::Done,
            TASKS_IN_BACKUP,
        ),
        (
            survivor,
            answers(Scenario::LostQuorum),
            Exit::EndedEarly,
            TASKS,
        ),
    ] {
        // Each of three hosts gets a copy, and two renames.
        for (actions, aborts) in (1..=9).flat_map(|actions| [(actions, false), (actions, true)]) {
            story(logs, |walk| {
                let after = |walk: &mut Simulation, actions| {
                    let until = walk.sim.world.acted.len() + actions;
                    walk.follow_file(&text, &|walk| walk.sim.world.acted.len() >= until)
                };
                walk.reach(&text, "stage-log");
                let old = walk.sim.world.logs();
                assert_eq!(after(walk, actions), None);
                interrupt(walk);
                if !aborts {
                    walk.end_with(&text, exit);
                    return walk.assert_serves(0, tasks);
                }
                walk.send_command(&Command::Pause);
                assert!((0..1_000).any(|_| walk.send_command(&Command::Abandon {
                    reason: "not today".into()
                }) || !walk.run_next()));
                walk.reach(&text, "put-back");
                for _ in 0..12 {
                    if walk.sim.current().as_deref() != Some("put-back") {
                        break;
                    }
                    let open = walk.sim.state.open_change_count();
                    after(walk, 1);
                    interrupt(walk);
                    walk.follow_file(&text, &|walk| walk.sim.state.open_change_count() < open);
                }
                walk.end_with(&text, Exit::NotServing);
                assert!(walk.sim.state.is_over(), "{actions}: {}", walk.ending());
                assert_eq!(walk.sim.world.logs(), old, "{actions}");
                assert!(
                    walk.sim
                        .world
                        .machines
                        .iter()
                        .all(|one| one.staged.is_none())
                );
            });
        }
    }
}

#[test]
fn a_log_that_someone_initializes_in_between_is_replaced() {
    for step in ["copy-log", "allow-start"] {
        story(LOST, |walk| {
            let text = direct(Scenario::CorruptLog);
            walk.reach(&text, step);
            (1..3).for_each(|at| replace(&mut walk.sim.world, at, Some((Blank, 0))));
            walk.end_with(&text, Exit::Done);
            walk.assert_serves(0, TASKS_IN_BACKUP);
        });
    }
}

#[test]
fn an_excluded_host_that_returns_is_stopped_and_cannot_undo_the_restore() {
    story([None, None, Some(Original)], |walk| {
        let text = direct(Scenario::DeadHost);
        power_off(&mut walk.sim.world, 2);
        walk.reach(&text, "copy-log");
        boot(&mut walk.sim.world, 2);
        walk.wait_for_the_watch();
        assert_eq!(walk.sim.world.machines[2].process, None);
        walk.end_with(&text, Exit::Done);
        let world = &mut walk.sim.world;
        world.start(2);
        world.stop(world.leader.unwrap());
        world.advance_to(world.now + 10_000);
        assert_eq!(world.machines[2].log.unwrap().holds, Backup);
    });
}

#[test]
fn the_watch_stops_a_scheduler_during_the_recovery_of_a_log() {
    story(SURVIVOR, |walk| {
        let text = answers(Scenario::LostQuorum);
        walk.reach(&text, "copy-log");
        walk.sim.world.start(2);
        walk.wait_for_the_watch();
        walk.end_with(&text, Exit::EndedEarly);
        walk.assert_serves(0, TASKS);
    });
}

#[test]
fn the_old_logs_come_back_only_if_nobody_can_have_registered() {
    for has_registered in [false, true] {
        story(LOST, |walk| {
            let (text, old) = (direct(Scenario::CorruptLog), walk.sim.world.logs());
            walk.sim.world.rejects_backup = true;
            walk.reach(&text, "stop-unregistered");
            walk.sim.world.last_registered = has_registered.then_some(walk.sim.world.now);
            let closing = walk.end_with(&text, Exit::NotServing);
            let (state, world) = (&walk.sim.state, &walk.sim.world);
            assert!(
                closing.contains("a bad quota")
                    && world.machines.iter().all(|one| one.process.is_none()),
                "{closing}"
            );
            assert_eq!(
                [
                    world.logs() != old,
                    state.passed_point_of_no_return().is_some(),
                    closing.contains("predicted")
                ],
                [has_registered; 3],
                "{closing}"
            );
            assert_eq!(state.next_runbook(), Some("aurora-restore-from-backup"));
        });
    }
}

#[test]
fn a_file_is_checked_for_its_own_route_before_the_session() {
    story(LOST, |walk| {
        let problems = |text: &str| {
            driver::headless::validate_answers(
                &walk.sim.state,
                &driver::headless::load_answers("a", text.as_bytes()).unwrap(),
            )
            .certain
            .join("; ")
        };
        let (official, direct) = (answers(Scenario::CorruptLog), direct(Scenario::CorruptLog));
        for text in [&official, &direct] {
            assert!(problems(&text.replace("  kills_at_most:", "#")).contains("`kills_at_most`"));
            assert!(problems(&text.replace("  start-normal:", "#")).contains("`start-normal`"));
        }
        assert!(problems(&official.replace("  move-aside:", "#")).contains("`move-aside`"));
        assert_eq!(problems(&direct.replace("  move-aside:", "#")), "");
        assert!(
            problems(&direct.replace("inputs:", "inputs:\n  delete_tasks: role=www"))
                .contains("no effect")
        );
    });
}

#[test]
fn the_wizard_switches_on_the_page_of_the_plans_and_asks_for_the_start_once() {
    for is_recommended in [false, true] {
        story(LOST, |walk| {
            let (text, mut wizard) = (answers(Scenario::CorruptLog), ui::ScriptedWizard::default());
            walk.sim.world.refuses_login = is_recommended;
            walk.reach(&text, "decide");
            if !is_recommended {
                let page = walk.wait_for(&mut wizard, " how to restore: switch to direct");
                let number = page
                    .split(" how to restore: ")
                    .next()
                    .unwrap()
                    .chars()
                    .last()
                    .unwrap();
                wizard.press(walk, &[KeyCode::Char(number), KeyCode::Enter]);
            }
            let page = walk.wait_for(&mut wizard, "Currently direct");
            assert_eq!(page.contains("(recommended)"), is_recommended, "{page}");
            wizard.press(walk, &[KeyCode::Enter]);
            walk.wait_for(&mut wizard, "stop west");
            walk.reach(&text, "allow-start");
            walk.wait_for(&mut wizard, "start west");
            wizard.press(
                walk,
                &"start west"
                    .chars()
                    .map(KeyCode::Char)
                    .chain([KeyCode::Enter])
                    .collect::<Vec<_>>(),
            );
            walk.wait_for(&mut wizard, "Delete the old logs");
            walk.assert_serves(0, TASKS_IN_BACKUP);
        });
    }
}

#[test]
fn a_log_that_changes_before_the_phrase_is_checked_again_before_any_rename() {
    story(LOST, |walk| {
        let text = direct(Scenario::CorruptLog);
        walk.reach(&text, "set-old-aside");
        replace(&mut walk.sim.world, 0, Some((Damaged, 21)));
        walk.end_with(&text, Exit::Failed);
        let is_back = |walk: &Simulation| walk.sim.current().as_deref() == Some("replicas-stopped");
        assert!(
            (0..1_000).any(|_| walk.run_next() && is_back(walk)),
            "{}",
            walk.ending()
        );
        assert_eq!(walk.sim.world.moved, []);
        walk.end_with(&text, Exit::Done);
        walk.assert_serves(0, TASKS_IN_BACKUP);
    });
}

#[test]
fn a_start_by_someone_else_makes_the_restore_count() {
    for exit in [Exit::Done, Exit::Abandoned] {
        story(LOST, |walk| {
            let text = direct(Scenario::CorruptLog);
            walk.reach(&text, "allow-start");
            let world = &mut walk.sim.world;
            (0..3).for_each(|at| world.start(at));
            world.advance_to(world.now + 1_000);
            assert!(world.serves());
            walk.wait_for_the_watch();
            walk.wait_for(
                &mut ui::ScriptedWizard::default(),
                "has stopped the scheduler on",
            );
            if exit == Exit::Abandoned {
                walk.abandon();
            }
            walk.end_with(&text, exit);

            let brief = ui::report::brief(&walk.sim.state, walk.sim.now, false);
            assert!(
                walk.sim
                    .world
                    .machines
                    .iter()
                    .all(|one| one.log.is_some_and(|log| log.holds == Backup))
            );
            assert!(
                walk.sim.world.serves()
                    && walk.sim.state.passed_point_of_no_return().is_some()
                    && !brief.contains("not be killed"),
                "{brief}"
            );
        });
    }
}
