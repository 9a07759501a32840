//! Hosts and tools that act while the session waits, or is dead.

use super::{
    cluster::TASKS_IN_BACKUP,
    log::ModelContent::Damaged,
    stories::{answers, power_off, story},
    walk::Simulation,
};
use driver::exit::Exit;
use practice::Scenario;
use session::ProblemKind;

#[test]
fn a_host_that_dies_during_a_check_gets_its_page_at_once() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        let is_checked = |walk: &Simulation| {
            let row = walk.sim.state.row(&"stop-schedulers".into(), &"s3".into());
            row.is_some_and(|row| row.status.is_verifying())
        };
        assert_eq!(walk.follow_file(&text, &is_checked), None);
        power_off(&mut walk.sim.world, 2);
        let died = walk.sim.now;
        while walk.sim.state.problem(walk.sim.now).is_none() && walk.run_next() {}
        let problem = walk.sim.state.problem(walk.sim.now).unwrap();
        assert_eq!(problem.kind, ProblemKind::SilentHost("s3".into()));
        assert!(walk.sim.now.since(died) < 10_000);
        let mut commands = problem
            .remedies
            .iter()
            .flat_map(|one| one.action.commands(&problem.step, "", ""));
        assert!(
            commands.any(|one| matches!(one, session::Command::ExcludeHost { .. })),
            "{problem:?}"
        );
        // An answers file still waits for a host that reboots.
        assert_eq!(
            walk.follow_file(&text, &|walk| walk.sim.now.since(died) > 15_000),
            None
        );
        walk.sim.world.machines[2].on = true;
        walk.end_with(&text, Exit::Done);
        walk.assert_serves(1, TASKS_IN_BACKUP);
    });
}

#[test]
fn a_person_has_to_tick_the_orphans_of_a_commit_but_an_answers_file_does_not() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "stage");
        walk.sim.world.orphaned = true;
        walk.reach(&text, "commit");
        let reasons = session::block_reasons(&walk.sim.state, &"commit".into(), walk.sim.now);
        assert_eq!(reasons, [(None, "tick 2 boxes".to_owned())]);
        walk.reach(&text, "restart-committed");
    });
}
