//! A colleague lifts the block of the inventory's own `hold` command, and leaves Firstlight's note.

use super::{
    absence::{OWN_HOLD, SYSTEMD, at_step},
    cluster::TASKS_IN_BACKUP,
    walk::Simulation,
};
use driver::exit::Exit;
use session::Outcome;

impl Simulation<'_> {
    fn lift_block(&mut self) {
        self.sim.world.machines[0].has_only_note = true;
    }

    fn is_lifted(&self) -> bool {
        self.sim.world.machines[0].has_only_note
    }
}

#[test]
fn a_resume_sets_it_again_but_not_that_of_a_service_manager() {
    for (service, stays_lifted) in [(OWN_HOLD, false), (SYSTEMD, true)] {
        at_step(service, "move-aside", |walk, _| {
            let changes = walk.sim.state.open_change_count();
            walk.lift_block();
            walk.resume();
            walk.wait_for_the_watch();
            assert_eq!(walk.is_lifted(), stays_lifted, "{service}");
            assert_eq!(walk.sim.state.open_change_count(), changes);
        });
    }
}

#[test]
fn it_waits_for_the_repeated_stop_of_a_scheduler_that_runs() {
    at_step(OWN_HOLD, "move-aside", |walk, text| {
        walk.lift_block();
        walk.sim.world.start(0);
        walk.resume();
        walk.wait_for_the_watch();
        assert!(walk.is_lifted());
        walk.reach(text, "move-aside");
        assert!(!walk.is_lifted());
    });
}

#[test]
fn it_is_not_set_while_the_schedulers_have_to_run() {
    at_step(OWN_HOLD, "commit", |walk, _| {
        walk.resume();
        walk.wait_for_the_watch();
        let machines = &walk.sim.world.machines;
        assert!(machines.iter().all(|one| one.start_blocked_by.is_none()));
    });
}

#[test]
fn no_log_is_renamed_before_it_is_set_again() {
    for fails_once in [false, true] {
        at_step(OWN_HOLD, "move-aside", |walk, text| {
            walk.lift_block();
            walk.sim.world.machines[0].hold_outcome = fails_once.then(|| Outcome::failed("no"));
            let is_renamed = |walk: &Simulation| !walk.sim.world.machines[0].aside.is_empty();
            assert_eq!(walk.follow_file(text, &is_renamed), None);
            assert!(!walk.is_lifted());
            walk.end_with(text, Exit::Done);
            walk.assert_serves(1, TASKS_IN_BACKUP);
        });
    }
}

#[test]
fn leaving_empty_logs_sets_it_again_and_stops_the_schedulers_only_if_that_fails() {
    let service = format!("{OWN_HOLD}, hold_keeps_running: true");
    for fails in [false, true] {
        at_step(&service, "commit", |walk, _| {
            walk.lift_block();
            walk.sim.world.machines[0].hold_outcome = fails.then(|| Outcome::failed("no"));
            assert!(walk.sim.state.renews_before_leaving());
            walk.secure();
            assert_eq!(walk.is_lifted(), fails);
            assert_eq!(walk.sim.state.securing().is_some(), fails);
            assert!(
                walk.sim
                    .world
                    .machines
                    .iter()
                    .all(|one| one.process.is_some())
            );
        });
    }
}
