//! A practice scheduler must survive its start behind a block, because nothing restarts it there.

use std::{fs, thread};

use practice::{ControlVerb, Scenario};

/// Firstlight lifts the block for its own start, and the scheduler can lead before the block is back.
#[test]
fn a_leader_keeps_waiting_for_its_quorum_if_the_block_returns_late() {
    let up = super::up(Scenario::Healthy, 3, false);
    up.all(ControlVerb::Stop);
    let alone = &up.schedulers()[0];
    let extra = "EXTRA_SCHEDULER_ARGS=\"";
    let one_try =
        format!("{extra}-native_log_election_retries=1 -native_log_election_timeout=20mins ");
    up.set_flags(alone, &[(extra, &one_try)]);
    let home = up.cluster.layout().home(&alone.name);
    fs::write(home.log_file(), "").unwrap();
    let wait_for_try = |number: usize| {
        up.wait("a try to start the writer", || {
            let log = fs::read_to_string(home.log_file()).unwrap();
            assert!(!log.contains("Retry limit"), "it has given up:\n{log}");
            (log.matches("Attempting to start the writer").count() >= number).then_some(())
        });
    };

    up.serve(alone, ControlVerb::Start);
    wait_for_try(1);
    fs::write(home.no_start_file(), "").unwrap();
    wait_for_try(2);
}

/// Otherwise it could elect a scheduler that has just restarted, and be gone before that one's first write.
#[test]
fn the_replica_of_a_stopping_scheduler_does_not_answer() {
    let up = super::up(Scenario::Healthy, 3, false);
    let leader = up.leader();
    let log = up.cluster.layout().home(&leader.name).log_file();
    fs::write(&log, "").unwrap();
    let ask_replica = || super::status(&leader.libprocess_address(), "/log-replica(1)/recover");
    assert_eq!(ask_replica(), Some(200));

    thread::scope(|scope| {
        scope.spawn(|| up.serve(&leader, ControlVerb::Stop));
        up.wait("the beginning of the stop", || {
            let text = fs::read_to_string(&log).unwrap();
            text.contains("Stopping scheduler services").then_some(())
        });
        assert_eq!(ask_replica(), None);
    });
}
