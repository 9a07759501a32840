//! A start behind the block, with systemd and with the inventory's own commands.

use std::fs;

use serde_json::json;
use tempfile::TempDir;

use super::{Bench, OTHERS, OURS, SHORT, kind, script, systemd, told};
use crate::e2e::rig::wait_for;
use runbook::{inventory::load_inventory, kind::Kind};
use session::Finding;

impl Bench {
    fn start_held(&self, by: &str) -> Kind {
        kind(
            json!({ "start_held": { "service": "scheduler", "beside": self.path("db"), "by": by } }),
        )
    }

    async fn is_held(&self) -> bool {
        self.check(self.held("scheduler")).await.finding == Finding::Holds
    }
}

#[tokio::test]
async fn only_the_session_gets_past_the_block_of_systemd() {
    let bench = systemd();
    bench.done(bench.hold("scheduler", OURS)).await;
    bench.not_done(bench.start_held(OTHERS)).await;
    // Puppet has deleted the drop-in.
    fs::remove_dir_all(bench.path("units/aurora-scheduler.service.d")).unwrap();
    bench.done(bench.start_held(OURS)).await;
    assert!(bench.holds("running", "scheduler").await && bench.is_held().await);
    bench.done(told("stop_unwatched", "scheduler")).await;
    assert!(
        bench
            .not_done(told("start", "scheduler"))
            .await
            .contains("Assertion failed")
    );
}

#[tokio::test]
async fn a_block_that_a_dying_host_left_lifted_is_noticed_and_removed() {
    let bench = systemd();
    bench.done(bench.hold("scheduler", OURS)).await;
    fs::rename(bench.path("db.held"), bench.path("db.held.lifted")).unwrap();
    assert!(!bench.is_held().await);
    bench.done(bench.release("scheduler", OURS)).await;
    assert_eq!(
        bench.check(bench.free("scheduler")).await.finding,
        Finding::Holds
    );
}

#[tokio::test]
async fn the_block_returns_however_the_start_ends() {
    // The leader of the process group is what dies together with Firstlight.
    for ending in [
        "exit 0",
        "exit 1",
        "kill -HUP 0",
        "kill -TERM 0",
        "kill -KILL $(cut -d ' ' -f 5 /proc/$$/stat)",
    ] {
        let dir = TempDir::new().unwrap();
        let text =
            format!("#!/bin/sh\ncd \"${{0%/*}}\"\n[ -e blocked ] || touch started\n{ending}\n");
        script(&dir.path().join("start"), &text);
        let bench = Bench::new(
            dir,
            "  scheduler: { start: [DIR/start], stop: [x], status: [sh, -c, exit 3], matches: x, \
             hold: [touch, DIR/blocked], release: [rm, DIR/blocked], hold_keeps_running: true }",
        );
        bench.attempt_with(bench.start_held(OURS), Vec::new()).await;
        assert!(bench.path("started").exists(), "{ending}");
        wait_for(ending, SHORT, || {
            bench.path("blocked").exists().then_some(())
        });
    }
}

#[test]
fn the_block_of_runit_cannot_be_declared_harmless() {
    let text = "format: 1\ncluster: { name: west }\ngroups: { all: { hosts: [{ name: a, reach: local }] } }\n\
                services: { s: { manager: runit, unit: s, matches: s, hold_keeps_running: true } }";
    let problems = load_inventory("west.yaml", text.as_bytes()).unwrap_err();
    assert!(
        problems.to_string().contains("remove this key"),
        "{problems}"
    );
}

#[test]
fn unblocking_by_hand_also_removes_the_drop_in() {
    let bench = systemd();
    let line = runbook::plan::describe_on(
        &bench.release("scheduler", OURS),
        &bench.world.inventory,
        &"s1".into(),
    );
    assert!(
        ["zz-firstlight-hold.conf", "daemon-reload", "db.held"]
            .iter()
            .all(|part| line.contains(part)),
        "{line}"
    );
}
