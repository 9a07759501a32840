//! Whose each framework is, on the state of a real master after a start with empty logs.

use serde_json::{Value, json};

use aurora::{
    leader::{Roster, RosterEntry},
    mesos::state::{ClusterIdentity, MasterState},
};
use aurora_kinds::frameworks::{OrphanShare, Orphans};
use testing::aurora::recorded_state;

const NEW: &str = "0c0ddf89-83b9-4a1c-9231-d6d694871c35-0000";
const OLD: &str = "06f0ba88-0254-4821-8285-386102377381-0000";

/// `changes` replace fields of the old framework.
fn orphans(changes: &Value, backups: &[&str], lost_ms: Option<i64>) -> Option<Orphans> {
    let mut state = recorded_state("site/new-framework");
    for (key, value) in changes.as_object().unwrap() {
        state["frameworks"][1][key] = value.clone();
    }
    let mut state = MasterState::from_slice(state.to_string().as_bytes()).unwrap();
    let identity = ClusterIdentity {
        in_logs: vec![NEW.to_owned(); 3],
        in_backups: backups.iter().map(|id| (*id).to_owned()).collect(),
    };
    let hosts = (1..=3).map(|number| RosterEntry {
        host: format!("aurora{number}"),
        aliases: vec![format!("aurora{number}.west.example")],
        http_port: Some(8081),
    });
    state.assign_frameworks(&identity, &Roster(hosts.collect()));
    Orphans::find(&state, &identity, |_| lost_ms)
}

#[test]
fn an_id_or_a_host_makes_a_framework_ours_and_a_name_does_not() {
    let from = |host: &str, port: u16, active: bool| json!({ "hostname": host, "pid": "s@10.9.0.1:8083", "webui_url": format!("http://{host}:{port}"), "active": active, "connected": active });
    for (changes, backups, is_orphaned) in [
        (json!({}), &[][..], true),
        (json!({ "name": "prod-west" }), &[], true),
        (from("former.west.example", 8081, false), &[OLD], true),
        (from("aurora2.east.example", 8081, false), &[], false),
        (from("aurora2.west.example", 9081, true), &[], false),
        // A copy of another cluster's backup.
        (from("aurora2.east.example", 8081, true), &[OLD], false),
        // A second cluster of 0.17 on the same hosts.
        (
            json!({ "webui_url": "", "active": true, "connected": true }),
            &[],
            false,
        ),
        (json!({ "active": true, "connected": true }), &[OLD], false),
        (json!({ "tasks": [] }), &[OLD], false),
    ] {
        assert_eq!(
            orphans(&changes, backups, None).map(|found| found.share),
            is_orphaned.then_some(OrphanShare::Most),
            "{changes}"
        );
    }
}

#[test]
fn a_deadline_needs_the_time_of_the_disconnection() {
    let said = |lost_ms| orphans(&json!({}), &[], lost_ms).unwrap().describe();
    let (without, with) = (said(None), said(Some(1_798_686_800_000)));
    assert!(
        without.starts_with("12 tasks are orphaned") && without.contains(OLD),
        "{without}"
    );
    assert!(
        without.contains("timeout of 21") && !without.contains("2027"),
        "{without}"
    );
    assert!(with.contains("2027-01-21 03:13"), "{with}");
}

#[test]
fn mesos_kills_no_orphans_after_its_own_failover() {
    let fate = orphans(&json!({ "recovered": true }), &[], None)
        .unwrap()
        .fate();
    assert!(
        fate.contains("until someone ends them") && !fate.contains("kills"),
        "{fate}"
    );
}
