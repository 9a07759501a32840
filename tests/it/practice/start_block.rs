//! A practice scheduler that runs while its start is blocked.

use std::fs;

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
