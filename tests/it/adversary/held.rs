//! Starts stay blocked while the schedulers run with an empty log.

use super::{
    absence::{OWN_HOLD, SYSTEMD, at_the_commit, session_with},
    cluster::TASKS_IN_BACKUP,
    log::ModelContent::{Damaged, Original},
    mischief::supervised,
    number,
    walk::Simulation,
};
use driver::exit::Exit;
use session::Command;

const WALKS: u64 = 500;
const MOVES_MAX: usize = 40_000;

#[test]
fn leaving_is_safe_and_the_end_leaves_no_block() {
    at_the_commit(SYSTEMD, |walk, text| {
        assert_eq!(walk.sim.state.securing(), None);
        assert!(
            walk.sim
                .state
                .describe_absence()
                .unwrap()
                .starts_with("Starts are blocked")
        );
        walk.end_with(text, Exit::Done);
        walk.assert_serves(1, TASKS_IN_BACKUP);
        assert!(
            walk.sim
                .world
                .machines
                .iter()
                .all(|one| one.start_blocked_by.is_none())
        );
    });
}

#[test]
fn an_ended_scheduler_is_noticed_and_waits_for_a_confirmation() {
    at_the_commit(SYSTEMD, |walk, text| {
        walk.sim.world.stop(1);
        supervised(&mut walk.sim.world, 1);
        walk.wait_for_the_watch();
        let problem = walk.sim.state.rerun_problem(walk.sim.now).unwrap();
        assert_eq!(problem.step.as_str(), "start-initialized");
        assert!(walk.sim.world.machines[1].process.is_none());
        walk.end_with(text, Exit::Done);
        walk.assert_serves(1, TASKS_IN_BACKUP);
    });
}

#[test]
fn a_standby_that_takes_over_after_the_commit_is_not_restarted() {
    at_the_commit(SYSTEMD, |walk, text| {
        let starts = |walk: &Simulation| {
            let machines = walk.sim.world.machines.each_ref();
            machines.map(|one| one.process.map(|process| process.since))
        };
        let before = starts(walk);
        walk.reach(text, "stop-for-cleanup");
        assert_eq!(starts(walk), before);
    });
}

#[test]
fn an_answers_file_survives_a_scheduler_that_crashes_at_its_start() {
    at_the_commit(SYSTEMD, |walk, text| {
        let has_started = |walk: &Simulation| {
            let row = walk
                .sim
                .state
                .row(&"restart-committed".into(), &"s1".into());
            row.is_some_and(|row| row.status.is_verifying())
        };
        // No standby takes over.
        walk.sim.world.favourite = walk.sim.world.leader;
        assert_eq!(walk.follow_file(text, &has_started), None);
        walk.sim.world.favourite = None;
        walk.sim.world.stop(0);
        walk.end_with(text, Exit::Done);
    });
}

#[test]
fn an_answers_file_restarts_leaders_that_exit_after_the_commit_but_not_for_ever() {
    for (exits, exit) in [(2, Exit::Done), (u32::MAX, Exit::Blocked)] {
        at_the_commit(SYSTEMD, |walk, text| {
            walk.reach(text, "new-leader");
            let world = &mut walk.sim.world;
            (world.leader, world.leader_exits) = (None, exits);
            walk.end_with(text, exit);
        });
    }
}

impl Simulation<'_> {
    /// The session dies, and Puppet has the hosts to itself for a minute.
    fn die_and_return(&mut self) {
        if self.rng.u8(..4) == 0 {
            self.secure();
        }
        self.kill();
        self.run_puppet();
        self.sim.now.mono_ms += 60_000;
        self.sim.now.utc_ms += 60_000;
        self.sim.world.advance_to(self.sim.now.mono_ms);
        self.reopen();
    }

    /// Interferes up to four times, each after a random number of changes, and some moves later.
    fn run_unwatched(&mut self) -> Result<(), String> {
        self.begin();
        if self.rng.u8(..5) == 0 {
            self.take_direct_route();
        }
        let mut moments: Vec<_> = (0..self.rng.usize(1..5))
            .map(|_| self.rng.usize(..75))
            .collect();
        moments.sort_by(|one, other| other.cmp(one));
        for _ in 0..MOVES_MAX {
            let changes = self.sim.world.acted.len();
            if self.rng.u8(..8) == 0 && moments.pop_if(|at| *at <= changes).is_some() {
                match self.rng.u8(..10) {
                    0 => {
                        _ = self.send_command(&Command::Abandon {
                            reason: "enough".to_owned(),
                        });
                    }
                    1..4 => self.run_puppet(),
                    _ => self.die_and_return(),
                }
            }
            if self.sim.world.orphaned {
                return Err("a scheduler has registered with an empty log".to_owned());
            }
            if self.sim.state.is_over() {
                return super::invariants::at_the_end(self);
            }
            if self.waits() {
                self.make_progress();
            }
            self.run_next();
            self.check()?;
        }
        Err("it does not end".to_owned())
    }
}

#[test]
fn no_scheduler_registers_with_an_empty_log_whenever_the_session_dies() {
    let start = session_with(SYSTEMD);
    let first = number("FIRSTLIGHT_FIRST").unwrap_or(0);
    for seed in first..first + number("FIRSTLIGHT_WALKS").unwrap_or(WALKS) {
        let logs = [
            [Some(Damaged); 3],
            [None; 3],
            [Some(Original), None, None],
            [Some(Original); 3],
        ][seed as usize % 4];
        let run = |traced| {
            let mut walk = Simulation::over(logs, &start, fastrand::Rng::with_seed(seed), traced);
            walk.sim.world.has_puppet = true;
            walk.run_unwatched()
                .map_err(|why| format!("{}\n{why}", walk.trace_lines().join("\n")))
        };
        assert!(
            run(false).is_ok(),
            "{}\nFIRSTLIGHT_FIRST={seed}",
            run(true).unwrap_err()
        );
    }
}

#[test]
fn the_same_interference_orphans_the_tasks_if_the_block_is_lifted() {
    let start = session_with(OWN_HOLD);
    assert!((0..50).any(|seed| {
        let mut walk = Simulation::over([None; 3], &start, fastrand::Rng::with_seed(seed), false);
        walk.run_unwatched().is_err() && walk.sim.world.orphaned
    }));
}
