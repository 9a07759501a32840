//! A backup that someone commits by hand, beside the session.

use super::{
    cluster::TASKS_IN_BACKUP,
    log::ModelContent::Damaged,
    stories::{answers, story},
    walk::Simulation,
};
use driver::exit::Exit;
use practice::Scenario;
use ui::ScriptedWizard;

impl Simulation<'_> {
    /// Stages a backup, commits it, and restarts the scheduler that has committed.
    fn commit_by_hand(&mut self) {
        let cluster = &mut self.sim.world;
        let leader = cluster.leader.unwrap();
        cluster.machines[leader].process.as_mut().unwrap().staged = Some(TASKS_IN_BACKUP);
        cluster.commit(leader).unwrap();
        cluster.stop(leader);
        cluster.start(leader);
    }
}

#[test]
fn it_is_noticed_at_any_page_and_never_overwritten_unasked() {
    for (step, resumes) in [
        ("choose-backup", false),
        ("choose-backup", true),
        ("commit", false),
        ("commit", true),
    ] {
        story([Some(Damaged); 3], |walk| {
            let text = answers(Scenario::CorruptLog);
            walk.reach(&text, step);
            walk.commit_by_hand();
            if resumes {
                walk.kill_and_resume();
            }
            walk.reach(&text, "keep-other");
            walk.end_with(&text, Exit::EndedEarly);
            assert_eq!(walk.sim.world.commits, []);
        });
    }
}

#[test]
fn the_session_continues_with_the_cleanup_or_overwrites_it() {
    for (answer, exit, commits) in [
        ("keep it", Exit::EndedEarly, 0),
        ("overwrite it", Exit::Done, 1),
    ] {
        story([Some(Damaged); 3], |walk| {
            let text = super::stories::with_input(
                &answers(Scenario::CorruptLog),
                &format!("other_restore: {answer}"),
            );
            walk.reach(&text, "commit");
            walk.commit_by_hand();
            walk.kill_and_resume();
            walk.reach(&text, "keep-other");
            let abort = ui::abandon_text(&walk.sim.state, 200);
            assert!(abort.contains("The log keeps scheduler-backup-"), "{abort}");
            assert!(!abort.contains("Rename the log"), "{abort}");
            let page = ScriptedWizard::default().screen(walk);
            assert!(page.contains("Someone else has restored"), "{page}");
            walk.end_with(&text, exit);
            assert!(walk.sim.world.serves(), "{}", walk.ending());
            assert_eq!(walk.sim.world.commits.len(), commits);
        });
    }
}
