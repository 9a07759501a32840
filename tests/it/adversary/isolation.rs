//! Schedulers that do not read the edited flags file, and former leaders that do not exit.

use super::{
    cluster::{Flags, TASKS, TASKS_IN_BACKUP},
    log::ModelContent::Damaged,
    stories::{answers, story},
    walk::Simulation,
};
use driver::exit::Exit;
use practice::Scenario;
use session::{Command, Refusal};

/// The simulation checks less often while nothing changes.
const WATCH_MS: u64 = 15_000;

impl Simulation<'_> {
    fn override_proof(&mut self, host: &str) -> Result<(), Refusal> {
        let (step, host) = ("prove-isolation".into(), host.into());
        self.try_command(&Command::Override {
            typed: self.sim.state.override_phrase(&step, &host, 0),
            step,
            host,
            gate: 0,
            reason: "I have read them".to_owned(),
        })
    }

    pub(super) fn wait_for_the_watch(&mut self) {
        let end = self.sim.now.mono_ms + WATCH_MS;
        while self.sim.now.mono_ms < end && self.run_next() {}
    }
}

#[test]
fn no_log_is_initialized_if_a_scheduler_ignores_the_flags_file() {
    story([Some(Damaged); 3], |walk| {
        walk.sim.world.machines[1].ignores_flags_file = true;
        let text = answers(Scenario::CorruptLog) + "override: { prove-isolation: it is fine }\n";
        walk.end_with(&text, Exit::Blocked);
        assert!(walk.override_proof("s2").is_err());
        let cluster = &walk.sim.world;
        let mut machines = cluster.machines.iter();
        assert!(machines.all(|machine| machine.log.is_none() && machine.process.is_none()));
        assert!(!cluster.orphaned && cluster.tasks == TASKS);
    });
}

#[test]
fn after_an_unknown_isolation_a_scheduler_is_stopped_as_soon_as_it_shows_the_real_master() {
    story([Some(Damaged); 3], |walk| {
        let machine = &mut walk.sim.world.machines[1];
        (machine.ignores_flags_file, machine.hides_flags) = (true, true);
        let text = answers(Scenario::CorruptLog);
        walk.end_with(&text, Exit::Blocked);
        walk.override_proof("s2").unwrap();
        let runs = |walk: &Simulation| walk.sim.world.machines[1].process.is_some();
        assert_eq!(walk.follow_file(&text, &runs), None);
        walk.sim.world.machines[1].hides_flags = false;
        walk.wait_for_the_watch();
        assert!(!runs(walk), "{}", walk.ending());
    });
}

#[test]
fn schedulers_that_are_not_isolated_are_stopped_while_a_page_waits_also_after_a_resume() {
    story([Some(Damaged); 3], |walk| {
        walk.reach(&answers(Scenario::CorruptLog), "commit");
        walk.kill_and_resume();
        walk.try_command(&Command::Pause).unwrap();
        walk.wait_for_the_watch();
        for at in [0, 2] {
            walk.sim.world.machines[at].process.as_mut().unwrap().flags = Flags::Own;
        }
        walk.wait_for_the_watch();
        let machines = walk.sim.world.machines.each_ref();
        assert_eq!(
            machines.map(|one| one.process.is_some()),
            [false, true, false]
        );
        let notes = &walk.sim.state.notes;
        assert!(
            notes.len() == 2
                && notes[0]
                    .text
                    .starts_with("Firstlight began to stop the scheduler on"),
            "{notes:?}"
        );
        let report = walk.report_text();
        assert_eq!(report.matches(" Firstlight **").count(), 4, "{report}");
    });
}

#[test]
fn a_former_leader_with_a_closed_port_does_not_hold_up_the_restore() {
    story([Some(Damaged); 3], |walk| {
        let text = answers(Scenario::CorruptLog);
        walk.reach(&text, "commit");
        let other = (walk.sim.world.leader.unwrap() + 1) % 3;
        let process = walk.sim.world.machines[other].process.as_mut();
        process.unwrap().port_closed = true;
        walk.end_with(&text, Exit::Done);
        walk.assert_serves(1, TASKS_IN_BACKUP);
    });
}
