//! Writes the state of a Mesos master, in the format of each release.

use serde_json::{Value, json};

/// The framework of the recorded backups.
pub const FRAMEWORK: &str = "5a4ba2f2-9c1e-4b0e-8f65-d5c41c23bd4e-0000";

/// A task at the master: id, name, state, agent.
pub type Row<'a> = (&'a str, &'a str, &'a str, &'a str);

pub fn task_json(release: &str, (id, name, state, agent): Row<'_>) -> Value {
    let mut task = json!({
        "executor_id": format!("thermos-{id}"), "framework_id": FRAMEWORK, "id": id, "name": name,
        "resources": { "cpus": 0.5, "disk": 64, "mem": 128.0, "ports": "[31000-31000]" },
        "slave_id": agent, "state": state,
    });
    if release != "0.18.0" {
        task["statuses"] = json!([
            { "state": "TASK_STARTING", "timestamp": 1_795_363_400.25 },
            { "state": state, "timestamp": 1_795_363_410.5, "container_status": { "network_infos": [] } },
        ]);
        task["labels"] = json!([{ "key": "org.apache.aurora.tier", "value": "preferred" }]);
    }
    task
}

/// The framework's JSON in the format of this Mesos release.
pub fn framework_json(
    release: &str,
    id: &str,
    name: &str,
    active: bool,
    tasks: &[Row<'_>],
) -> Value {
    let (unreachable, listed): (Vec<Row<'_>>, Vec<Row<'_>>) = tasks
        .iter()
        .partition(|(_, _, state, _)| *state == "TASK_UNREACHABLE");
    let all = |rows: &[Row<'_>]| {
        rows.iter()
            .map(|row| task_json(release, *row))
            .collect::<Vec<_>>()
    };
    let mut framework = json!({
        "active": active, "checkpoint": true, "completed_tasks": [task_json(release, ("old", "a/b/c", "TASK_KILLED", "s"))],
        "failover_timeout": 1_814_400.0, "hostname": "aurora-1.example.com", "id": id, "name": name,
        "offers": [], "registered_time": 1_795_000_000.123_4, "resources": { "cpus": 3, "ports": "[31000-31000]" },
        "tasks": all(&listed), "unregistered_time": 0.0,
        "user": "aurora", "webui_url": "http://aurora-1.example.com:8081",
    });
    let minor = |n: usize| release.split('.').nth(n).unwrap().parse::<u32>().unwrap();
    if minor(0) >= 1 {
        framework["connected"] = json!(active);
        framework["capabilities"] = json!(["PARTITION_AWARE"]);
    }
    if (minor(0), minor(1)) >= (1, 2) {
        framework["recovered"] = json!(false);
        framework["unreachable_tasks"] = json!(all(&unreachable));
    }
    framework
}

/// The state that a leading master of this release returns.
pub fn state_json(release: &str, frameworks: Vec<Value>) -> Value {
    let at = "master@10.0.0.1:5050";
    let mut state = json!({
        "activated_slaves": 2, "build_date": "2016-01-01", "cluster": "west", "completed_frameworks": [],
        "deactivated_slaves": 0, "elected_time": 1_795_000_000.5, "flags": { "quorum": "2" }, "frameworks": frameworks,
        "hostname": "m1", "id": "20160101-000000-16777343-5050-1", "leader": at, "pid": at,
        "slaves": [
            { "id": "agent-0", "hostname": "host-0.example.com", "resources": { "cpus": 8 }, "attributes": {} },
            { "id": "agent-1", "hostname": "host-1.example.com", "resources": { "cpus": 8 }, "attributes": {} },
        ],
        "start_time": 1_795_000_000.0, "version": release,
    });
    if release.starts_with("0.2") || release.starts_with("1.") {
        state["orphan_tasks"] = json!([]);
        state["unregistered_frameworks"] = json!([]);
    }
    if release.starts_with("1.") {
        state["recovered_slaves"] = json!([]);
        state["leader_info"] = json!({ "hostname": "m1", "id": "x", "pid": at, "port": 5050 });
    }
    state
}
