//! What keeps a large recovery short, and the proofs that must stay fresh.

use std::fs;

use serde_json::json;

use super::kinds::{Shared, run_check, server, single_host_world};
use crate::session::sim::{Healthy, Sim};
use aurora::{api::ApiMethod, types::TaskQuery};
use aurora_kinds::client::{AdminAccess, AdminTool, ClientOptions, SchedulerClient};
use session::{
    EarlierOutputs,
    Finding::{Fails, Holds},
};

fn staging(tasks: usize) -> (Shared, String) {
    let held = Shared::default();
    held.lock().unwrap().cluster = "west".to_owned();
    held.lock().unwrap().staged = Some((0..tasks).map(|id| format!("task-{id}")).collect());
    let url = server(&held);
    (held, url)
}

#[tokio::test]
async fn a_list_of_tasks_may_be_longer_than_any_other_answer() {
    let options = ClientOptions {
        body_bytes_max: 1000,
        ..ClientOptions::default()
    };
    let (client, mut tasks) = (SchedulerClient::new(&staging(500).1, options).unwrap(), 0);
    assert!(client.query_recovery(&TaskQuery::default()).await.is_err());
    client
        .each_task(ApiMethod::QueryRecovery, |_| tasks += 1)
        .await
        .unwrap();
    assert_eq!(tasks, 500);
}

#[tokio::test]
async fn one_other_task_in_a_long_list_is_noticed() {
    let ((held, url), world, known) = (staging(1500), single_host_world(), EarlierOutputs::new());
    let mut check =
        json!({ "aurora": { "staged": { "url": url, "cluster": "west", "tasks": "1500" } } });
    check["aurora"]["staged"]["digest"] =
        run_check(&world, check.clone(), &known).await.outputs["digest"].clone();
    assert_eq!(
        run_check(&world, check.clone(), &known).await.finding,
        Holds
    );
    held.lock().unwrap().staged.as_mut().unwrap()[1400] = "task-9999".to_owned();
    assert_eq!(run_check(&world, check, &known).await.finding, Fails);
}

#[tokio::test]
async fn a_second_list_decodes_only_changed_files_but_the_chosen_one_is_verified() {
    let (dir, world, known) = (
        tempfile::tempdir().unwrap(),
        single_host_world(),
        EarlierOutputs::new(),
    );
    let (path, bytes) = (
        dir.path().join("scheduler-backup-1"),
        testing::roll_forward::file("backup"),
    );
    let write = |bytes: &[u8]| {
        fs::write(&path, bytes).unwrap();
        fs::File::open(&path)
            .unwrap()
            .set_modified(std::time::UNIX_EPOCH)
            .unwrap();
    };
    let listed = async || {
        run_check(&world, json!({ "backups": { "dir": dir.path() } }), &known)
            .await
            .outputs["backups"][0]["fit"]
            .clone()
    };
    write(&bytes[..100]);
    assert_eq!(listed().await, "no");
    write(&bytes);
    assert_eq!(listed().await, "yes");
    write(&vec![0; bytes.len()]);
    assert_eq!(listed().await, "yes", "its size and its time are the same");
    assert_eq!(
        run_check(&world, json!({ "backup": { "path": path } }), &known)
            .await
            .finding,
        Fails
    );
}

#[tokio::test]
async fn checks_share_only_a_reading_of_the_master_that_is_under_way() {
    let ((held, url), world, known) = (staging(0), single_host_world(), EarlierOutputs::new());
    held.lock().unwrap().state =
        r#"{"version":"1.6.1","frameworks":[{"id":"f","name":"Aurora","active":true}]}"#.to_owned();
    let check = async |brief: bool| {
        run_check(
            &world,
            json!({ "master": { "url": url, "registered": false, "brief": brief } }),
            &known,
        )
        .await
        .finding
    };
    assert_eq!(tokio::join!(check(false), check(false)), (Fails, Fails));
    for (elected, active, finding, states_read) in
        [(1, 0, Holds, 1), (1, 1, Fails, 2), (0, 0, Fails, 3)]
    {
        held.lock().unwrap().counters =
            json!({ "master/elected": elected, "master/frameworks_active": active }).to_string();
        assert_eq!(check(true).await, finding);
        assert_eq!(held.lock().unwrap().states_read, states_read);
    }
}

#[test]
fn time_limits_grow_once_and_results_age_as_before() {
    let runbook = crate::session::aurora_runbook().replace("{{ outputs.newest.size_factor }}", "3");
    let mut sim = Sim::new(&runbook, runbook::Mode::Recovery, Healthy);
    let limits = |sim: &Sim<Healthy>| {
        let step = sim.state.runbook_step(&"commit".into()).unwrap();
        (
            step.timeout_ms,
            step.gates[0].within_ms,
            step.gates[0].valid_for_ms,
        )
    };
    let (timeout, within, valid_for) = limits(&sim);
    sim.begin();
    sim.settle(5);
    assert_eq!(limits(&sim), (3 * timeout, 3 * within, valid_for));
}

#[test]
fn a_backup_beyond_a_limit_has_a_warning() {
    let warning = |bytes, tasks| aurora_kinds::plans::size_warning(Some(bytes), Some(tasks));
    assert!(
        warning(512 << 20, 500_000).is_none()
            && warning(1, 500_001).is_some()
            && warning(513 << 20, 1).is_some()
    );
}

#[tokio::test]
#[ignore = "long"]
async fn aurora_admin_is_not_left_waiting_at_a_closed_port() {
    let closed = practice::listen_on_free_port("127.0.0.1")
        .unwrap()
        .local_addr()
        .unwrap();
    let client = |script: &str| {
        let admin_tool = Some(AdminTool {
            program: ["sh", "-c", script].map(str::to_owned).into(),
            auth_mechanism: None,
            host: std::sync::Arc::new(hosts::LocalHost::new(
                "local".into(),
                Some(crate::binary().as_ref()),
            )),
        });
        SchedulerClient::new(
            &format!("http://{closed}"),
            ClientOptions {
                admin_tool,
                ..ClientOptions::default()
            },
        )
        .unwrap()
    };
    let waiting = client("sleep 20; exit 127");
    assert!(
        waiting
            .each_task(ApiMethod::QueryRecovery, |_| {})
            .await
            .unwrap_err()
            .is_refused()
    );
    assert!(matches!(
        waiting.check_admin_access().await,
        AdminAccess::NotAsked(_)
    ));
    assert!(matches!(
        client("exit 127").check_admin_access().await,
        AdminAccess::ToolMissing(_)
    ));
}
