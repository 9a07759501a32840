//! Configuration management on the model cluster: it puts the flags back, and starts the schedulers.

use super::{
    cluster::{Cluster, Flags, TASKS_IN_BACKUP},
    log::ModelContent::Damaged,
    looks::HOSTS,
    mischief::supervised,
    stories::{answers, story},
};
use actions::kinds::{ConfigManagement, config_management::HostTools};
use driver::exit::Exit;
use practice::Scenario;
use session::Report;

/// One run on one host.
pub fn converge(cluster: &mut Cluster, at: usize) {
    let machine = &mut cluster.machines[at];
    if machine.on && std::mem::replace(&mut machine.flags, Flags::Own) != Flags::Own {
        cluster.stop(at);
    }
    supervised(cluster, at);
}

pub fn search(cluster: &Cluster) -> Report {
    let printed = if cluster.has_puppet {
        "process puppet agent"
    } else {
        ""
    };
    ConfigManagement::report(&HOSTS.map(|host| (host, Some(HostTools::parse(printed)))))
}

#[test]
fn a_reverted_change_names_its_cause_and_is_not_recommended_twice() {
    story([Some(Damaged); 3], |walk| {
        walk.sim.world.has_puppet = true;
        let text = answers(Scenario::CorruptLog);
        for is_first in [true, false] {
            walk.reach(&text, "commit");
            let follower = (walk.sim.world.leader.unwrap() + 1) % 3;
            converge(&mut walk.sim.world, follower);
            // Now and then, the model's stop takes almost its whole time limit.
            let problem = (0..20).find_map(|_| {
                walk.wait_for_the_watch();
                walk.sim.state.rerun_problem(walk.sim.now)
            });
            let problem = problem.unwrap_or_else(|| panic!("{}", walk.ending()));
            assert!(
                problem
                    .detail
                    .contains("Pause Puppet on s1, s2, s3 (sudo puppet agent --disable"),
                "{problem:?}"
            );
            assert_eq!(problem.remedies[0].is_recommended, is_first, "{problem:?}");
            walk.reach(&text, "stop-schedulers");
            let why = walk
                .sim
                .state
                .current_step()
                .unwrap()
                .reopen_reason
                .clone()
                .unwrap();
            assert!(
                why.starts_with("this session has started the service"),
                "{why}"
            );
        }
        let closing = walk.end_with(&text, Exit::Done);
        walk.assert_serves(1, TASKS_IN_BACKUP);
        for said in [closing, walk.report_text()] {
            assert!(said.contains("switch on Puppet on s1, s2, s3"), "{said}");
        }
    });
}

#[test]
fn the_command_that_pauses_puppet_has_a_line_of_its_own() {
    story([Some(Damaged); 3], |walk| {
        walk.sim.world.has_puppet = true;
        walk.reach(&answers(Scenario::CorruptLog), "pause-management");
        let page = ui::question_text(&walk.sim.state, &"pause-management".into(), 78);
        assert!(
            page.lines()
                .any(|line| line.trim() == "sudo puppet agent --disable Firstlight"),
            "{page}"
        );
    });
}
