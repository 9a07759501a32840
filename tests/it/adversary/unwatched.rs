//! Hosts and tools that act while the session waits, or is dead.

use super::{
    cluster::TASKS_IN_BACKUP,
    log::ModelContent::Damaged,
    looks::HOSTS,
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
        // No page appears while another host's stop still runs, and a simulated one can take a minute.
        let checked_host = |walk: &Simulation| {
            let state = &walk.sim.state;
            HOSTS.iter().position(|host| {
                let row = state.row(&"stop-schedulers".into(), &(*host).into());
                row.is_some_and(|row| row.status.is_verifying()) && !state.is_busy()
            })
        };
        let is_checked = |walk: &Simulation| checked_host(walk).is_some();
        assert_eq!(walk.follow_file(&text, &is_checked), None);
        let dead = checked_host(walk).unwrap();
        power_off(&mut walk.sim.world, dead);
        let died = walk.sim.now;
        while walk.sim.state.problem(walk.sim.now).is_none() && walk.run_next() {}
        let problem = walk.sim.state.problem(walk.sim.now).unwrap();
        assert_eq!(problem.kind, ProblemKind::SilentHost(HOSTS[dead].into()));
        assert!(walk.sim.now.since(died) < 10_000);
        let mut commands = problem
            .remedies
            .iter()
            .flat_map(|one| one.action.commands(&problem.step, "", ""));
        assert!(
            commands.any(|one| matches!(one, session::Command::ExcludeHost { .. })),
            "{problem:?}"
        );
        let mut wizard = ui::ScriptedWizard::default();
        wizard.press(walk, &[]);
        let page = wizard.screen(walk);
        assert!(
            page.contains(&format!("Continue without {}", HOSTS[dead])),
            "{page}"
        );
        // An answers file still waits for a host that reboots.
        assert_eq!(
            walk.follow_file(&text, &|walk| walk.sim.now.since(died) > 15_000),
            None
        );
        walk.sim.world.machines[dead].on = true;
        walk.end_with(&text, Exit::Done);
        walk.assert_serves(1, TASKS_IN_BACKUP);
    });
}

#[test]
fn a_host_that_dies_while_the_commit_waits_gets_its_page_before_the_commit() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "commit");
        let dead = (walk.sim.world.leader.unwrap() + 1) % 3;
        power_off(&mut walk.sim.world, dead);
        let has_problem = |walk: &Simulation| walk.sim.state.problem(walk.sim.now).is_some();
        assert_eq!(walk.follow_file(&text, &has_problem), None);
        let mut wizard = ui::ScriptedWizard::default();
        let page = walk.wait_for(&mut wizard, &format!("Continue without s{}", dead + 1));
        assert!(!walk.sim.world.was_committed, "{page}");
    });
}

#[test]
fn the_start_restarts_only_a_scheduler_that_does_not_serve() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "start-normal");
        let world = &mut walk.sim.world;
        (0..3).for_each(|at| world.start(at));
        let started = world.now;
        world.machines[2].process.as_mut().unwrap().port_closed = true;
        walk.wait_for_the_watch();
        walk.end_with(&text, Exit::Done);
        let machines = walk.sim.world.machines.each_ref();
        let stayed = machines.map(|one| one.process.unwrap().since == started);
        assert_eq!(stayed, [true, true, false]);
        assert_eq!(walk.sim.state.describe_left_stopped(), None);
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

#[test]
fn the_first_page_after_a_resume_names_a_new_framework_and_a_new_puppet() {
    story([Some(Damaged); 3], |walk| {
        walk.reach(&answers(Scenario::CorruptLog), "commit");
        let world = &mut walk.sim.world;
        world.has_puppet = true;
        (0..3).for_each(|at| super::puppet::converge(world, at));
        world.advance_to(world.now + 1_000);
        assert!(world.orphaned);
        walk.kill_and_resume();
        while walk.sim.state.is_rechecking() && walk.run_next() {}
        let mut wizard = ui::ScriptedWizard::default();
        wizard.press(walk, &[]);
        let page = wizard.screen(walk);
        assert!(
            page.contains("new framework") && page.contains("Puppet"),
            "{page}"
        );
        walk.sim.world.has_puppet = false;
        (0..10).for_each(|_| walk.wait_for_the_watch());
        assert_eq!(walk.sim.state.watch_warnings().len(), 1);
        walk.end_with(&answers(Scenario::CorruptLog), Exit::Done);
        let report = walk.report_text();
        assert!(
            report.contains("new framework") && report.contains("switch on Puppet"),
            "{report}"
        );
    });
}
