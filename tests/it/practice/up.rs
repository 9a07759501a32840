//! `firstlight practice up`, which keeps a cluster running for commands in another terminal.

use rustix::process::Signal;
use testing::needs;

use crate::e2e::rig::{Rig, SHORT, wait_for};

#[test]
fn the_commands_that_it_prints_begin_a_recovery() {
    if !needs::zookeeper() {
        return;
    }
    let rig = Rig::bare();
    let dir = rig.path("cluster").display().to_string();
    let mut up = rig.start(&["practice", "up", "--dir", &dir]);
    let printed = wait_for("the cluster's description", SHORT, || {
        let out = up.read().out;
        (out.contains("Ctrl-C stops") || up.ended()).then_some(out)
    });
    assert!(!up.ended(), "{}", up.read().tail());

    let mut results = Vec::new();
    for line in printed.lines() {
        if let Some(command) = line.strip_prefix("  firstlight ") {
            let mut args: Vec<&str> = command.split(' ').collect();
            if args[0] == "start" {
                // The test has no terminal.
                args.push("--plain");
            }
            results.push(rig.run(&args));
        }
    }
    up.signal(Signal::INT);
    up.wait(SHORT).expect(0);

    // The rig sets this variable, too.
    let export = format!("export AURORA_CONFIG_ROOT={dir}\n");
    assert!(printed.contains(&export), "{printed}");
    let [discover, start] = results.try_into().unwrap();
    discover.expect(0);
    assert_eq!(rig.sessions().len(), 1, "{}", start.tail());
}

#[test]
fn closing_its_terminal_stops_the_cluster() {
    let rig = Rig::bare();
    let dir = rig.path("cluster").display().to_string();
    let mut up = rig.start(&["practice", "up", "--no-zookeeper", "--dir", &dir]);
    wait_for("the cluster's description", SHORT, || {
        (up.read().out.contains("Ctrl-C stops") || up.ended()).then_some(())
    });
    up.signal(Signal::HUP);
    up.wait(SHORT).expect(0);
    let cluster = practice::Cluster::open(&rig.path("cluster")).unwrap();
    assert!(!cluster.is_supervised());
}
