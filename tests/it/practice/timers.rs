//! The speed of the machine must not decide what a practice cluster does.

use std::{fs, thread};

use rustix::process::{Pid, Signal, kill_process};

use super::{TestCluster, create, create_with, vars};
use crate::e2e::rig::{add_flags, quiet_options};
use practice::{ControlVerb, Options, PlannedScheduler, Scenario};
use testing::needs;

impl TestCluster {
    fn log(&self, host: &str) -> String {
        fs::read_to_string(self.cluster.layout().home(host).log_file()).unwrap()
    }

    fn wait_for_lines(&self, host: &str, words: &str, count: usize) {
        self.wait(words, || {
            (self.log(host).matches(words).count() >= count).then_some(())
        });
    }

    /// Returns the cluster's leader, after it has reconciled once an hour for so long.
    fn leader_after_hours(&self, hours: usize) -> PlannedScheduler {
        let leader = self.leader();
        self.wait_for_lines(
            &leader.name,
            "Performing explicit reconciliation",
            hours + 1,
        );
        leader
    }
}

/// A cluster in which only `s1` will start.
fn without_quorum() -> TestCluster {
    let up = create(Scenario::Healthy, 3, false);
    for host in ["s2", "s3"] {
        fs::write(up.cluster.layout().home(host).stopped_file(), "").unwrap();
    }
    up
}

/// One scheduler, for which an hour takes a third of a second.
fn fastest(slow_snapshots: bool) -> TestCluster {
    create_with(Options {
        scenario: Scenario::Healthy,
        schedulers: 1,
        zookeeper: false,
        speed: 10_000.0,
        slow_snapshots,
        ..quiet_options()
    })
}

#[test]
fn a_leader_outlasts_its_twenty_shortened_tries_to_find_a_quorum() {
    let up = without_quorum();
    up.cluster.start().unwrap();
    up.wait_for_lines("s1", "Attempting to start the writer", 25);
    assert_eq!(up.log("s1").matches("Persisted promised").count(), 1);
    up.all(ControlVerb::Start);
    assert_eq!(up.leader().name, "s1");
    assert!(!up.log("s1").contains("Retry limit"));
}

#[test]
fn a_leader_gives_up_at_the_limits_in_its_flags() {
    let alone = without_quorum();
    add_flags(&alone.cluster, "-native_log_election_timeout=10ms");
    alone.cluster.start().unwrap();
    alone.wait_for_lines("s1", "Retry limit has been reached", 1);

    let isolated = create(Scenario::Healthy, 1, false);
    isolated.isolate_from_mesos();
    isolated.set_flags(&isolated.schedulers()[0], &[("360mins", "100ms")]);
    isolated.cluster.start().unwrap();
    isolated.wait_for_lines("s1", "not been registered within the tolerated delay", 1);
}

#[test]
#[ignore = "long"]
fn a_leader_survives_a_stall_of_the_master_and_of_zookeeper() {
    let up = super::up(Scenario::Healthy, 1, needs::zookeeper());
    let leader = up.leader();
    let signal = |process: &str, signal| {
        for (name, pid) in up.cluster.status().processes {
            if name == process {
                kill_process(Pid::from_raw(pid).unwrap(), signal).unwrap();
            }
        }
    };
    up.serve(&leader, ControlVerb::Stop);
    signal("mesos-master", Signal::STOP);
    up.serve(&leader, ControlVerb::Start);
    up.wait_for_lines("s1", "Giving up on registration in", 2);
    signal("zookeeper", Signal::STOP);
    thread::sleep(std::time::Duration::from_secs(6));
    signal("zookeeper", Signal::CONT);
    signal("mesos-master", Signal::CONT);
    up.leader();
    assert_eq!(up.log("s1").matches("Elected as leading").count(), 2);
}

#[test]
fn a_quiet_cluster_saves_only_on_request() {
    let up = fastest(true);
    up.cluster.start().unwrap();
    let at = up.leader_after_hours(5).http_address();
    super::call(&at, "snapshot", super::Struct::new()).unwrap();
    assert_eq!(vars(&at)["scheduler_log_snapshots"], 1);
    assert!(!up.log("s1").contains("Saving backup"));
}

#[test]
fn shortened_backups_pause_during_a_session() {
    let up = fastest(false);
    let lock = up.cluster.layout().home("s1").session_lock();
    fs::create_dir(&lock).unwrap();
    up.cluster.start().unwrap();
    up.leader_after_hours(5);
    assert!(!up.log("s1").contains("Creating snapshot"));
    fs::remove_dir(lock).unwrap();
    up.wait_for_lines("s1", "Saving backup", 1);
}

#[test]
fn timers_that_are_due_together_act_in_their_real_order() {
    let up = fastest(true);
    add_flags(&up.cluster, "-reconciliation_schedule_spread=0mins");
    up.cluster.start().unwrap();
    // Without the rule, chance decides the order at each start.
    for _ in 0..5 {
        up.wait_for_lines("s1", "Performing implicit", 1);
        let log = up.log("s1");
        let (before, _) = log.split_once("Performing implicit").unwrap();
        assert!(before.contains("Performing explicit"), "{log}");
        up.all(ControlVerb::Stop);
        fs::write(up.cluster.layout().home("s1").log_file(), "").unwrap();
        up.all(ControlVerb::Start);
    }
}

#[test]
fn the_chosen_scheduler_leads_although_it_starts_last() {
    let up = without_quorum();
    up.cluster.choose_leader("s3").unwrap();
    up.cluster.start().unwrap();
    up.wait_for_lines("s1", "Awaiting shutdown", 1);
    up.all(ControlVerb::Start);
    let leader = up.leader();
    assert_eq!(leader.name, "s3");
    // The choice counts for one election.
    up.serve(&leader, ControlVerb::Stop);
    assert_ne!(up.leader().name, "s3");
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
