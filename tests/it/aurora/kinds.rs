//! Aurora's action kinds, against a scripted scheduler and master, and recorded backups, logs and
//! replicas.

use std::{
    collections::BTreeMap,
    fs,
    io::{Read as _, Write as _},
    net::{TcpListener, TcpStream},
    path::Path,
    sync::{Arc, Mutex},
};

use serde_json::{Value, json};

use crate::actions::predict;
use crate::aurora::zk;
use actions::{Environment, Secrets, Sink, StopSignal, attempt, check};
use aurora::{
    api::ApiMethod,
    tjson,
    types::{AssignedTask, Response, ResponseCode, ResultMember, ScheduledTask},
    value::{Seq, TType, Value as Wire},
};
use runbook::{
    inventory::Inventory,
    kind::Kind,
    model::{HostName, LOCAL, Register, StepId},
};
use session::{
    ActionRequest, AttemptId, CheckPurpose, CheckRequest, EarlierOutputs, Finding, Outcome, Report,
};
use testing::needs;

/// The state of the scripted scheduler, and the calls that it has received.
#[derive(Default)]
pub struct SchedulerState {
    pub cluster: String,
    pub states_read: usize,
    pub ready: bool,
    pub staged: Option<Vec<String>>,
    pub stored: Vec<String>,
    pub vars: String,
    pub state: String,
    /// Replaces `state` once that has been read.
    pub next_state: Option<String>,
    pub counters: String,
    calls: Vec<String>,
    /// Drop the connection instead of answering a commit.
    drops_commit: bool,
}

pub type Shared = Arc<Mutex<SchedulerState>>;

pub fn server(held: &Shared) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let at = listener.local_addr().unwrap();
    let held = held.clone();
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            answer(stream, &held);
        }
    });
    format!("http://{at}")
}

fn answer(mut stream: TcpStream, held: &Shared) {
    let mut request = Vec::new();
    let mut piece = [0; 4096];
    let body = loop {
        let count = stream.read(&mut piece).unwrap_or(0);
        request.extend_from_slice(&piece[..count]);
        let text = String::from_utf8_lossy(&request).into_owned();
        let Some((head, body)) = text.split_once("\r\n\r\n") else {
            // A port check connects and sends nothing.
            if count == 0 {
                return;
            }
            continue;
        };
        let length = head
            .to_ascii_lowercase()
            .lines()
            .find_map(|line| line.strip_prefix("content-length:")?.trim().parse().ok());
        if count == 0 || body.len() >= length.unwrap_or(0_usize) {
            break body.to_owned();
        }
    };
    let mut held = held.lock().unwrap();
    let line = String::from_utf8_lossy(&request)
        .lines()
        .next()
        .unwrap_or_default()
        .to_owned();
    let (status, text) = match line.split(' ').nth(1).unwrap_or_default() {
        "/vars" if !held.vars.is_empty() => ("200 OK", held.vars.clone()),
        "/state" if !held.state.is_empty() => {
            held.states_read += 1;
            let state = held.state.clone();
            if let Some(next) = held.next_state.take() {
                held.state = next;
            }
            ("200 OK", state)
        }
        "/metrics/snapshot" if !held.counters.is_empty() => ("200 OK", held.counters.clone()),
        "/api" => match call(&mut held, &body) {
            Some(text) => ("200 OK", text),
            None => return,
        },
        _ => ("404 Not Found", String::new()),
    };
    let _ = write!(
        stream,
        "HTTP/1.1 {status}\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{text}",
        text.len()
    );
}

fn task(id: &str) -> ScheduledTask {
    ScheduledTask {
        assigned_task: AssignedTask {
            task_id: id.to_owned(),
            ..AssignedTask::default()
        },
        ..ScheduledTask::default()
    }
}

fn call(held: &mut SchedulerState, body: &str) -> Option<String> {
    let message = tjson::decode_message(body.as_bytes()).unwrap();
    let method = ApiMethod::from_name(&message.name).unwrap();
    held.calls.push(message.name.clone());
    let response = |code, text: &str| Response::new(code, &held.cluster).with_detail(text);
    let ok = || Response::new(ResponseCode::Ok, &held.cluster);
    let none = || response(ResponseCode::Error, "No backup loaded.");
    let tasks = |member, ids: &[String]| {
        let items = ids.iter().map(|id| task(id).to_struct().into()).collect();
        let list = Seq {
            elem: TType::Struct,
            items,
        };
        // A list and a set differ only in their type.
        ok().with_result(
            member,
            if member == ResultMember::ScheduleStatus {
                Wire::List(list)
            } else {
                Wire::Set(list)
            },
        )
    };
    let wanted = || {
        aurora::api::query_from_args(&message.body)
            .task_ids
            .map(|ids| ids.0)
    };
    let response = match method {
        ApiMethod::GetRoleSummary | ApiMethod::GetTasksWithoutConfigs if !held.ready => {
            response(ResponseCode::ErrorTransient, "Storage is not READY")
        }
        ApiMethod::GetRoleSummary => tasks(ResultMember::RoleSummary, &[]),
        ApiMethod::GetTasksWithoutConfigs => tasks(ResultMember::ScheduleStatus, &held.stored),
        ApiMethod::QueryRecovery => match (&held.staged, wanted()) {
            (None, _) => none(),
            (Some(staged), Some(ids)) => {
                let found: Vec<String> = staged
                    .iter()
                    .filter(|id| ids.contains(id))
                    .cloned()
                    .collect();
                tasks(ResultMember::QueryRecovery, &found)
            }
            (Some(staged), None) => tasks(ResultMember::QueryRecovery, staged),
        },
        ApiMethod::StageRecovery if held.staged.is_some() => {
            response(ResponseCode::Error, "Another backup is already loaded.")
        }
        ApiMethod::StageRecovery => {
            let answer = ok();
            held.staged = Some(held.stored.clone());
            answer
        }
        ApiMethod::DeleteRecoveryTasks => {
            let answer = ok();
            let gone = wanted().unwrap();
            held.staged
                .as_mut()
                .unwrap()
                .retain(|id| !gone.contains(id));
            answer
        }
        ApiMethod::CommitRecovery if held.drops_commit => return None,
        ApiMethod::CommitRecovery if held.staged.is_none() => none(),
        ApiMethod::CommitRecovery | ApiMethod::UnloadRecovery => {
            let answer = ok();
            held.staged = None;
            answer
        }
        _ => ok(),
    };
    Some(String::from_utf8(tjson::encode_message(&method.reply(1, &response)).unwrap()).unwrap())
}

pub fn world(hosts: &Value) -> Environment {
    let inventory: Inventory = serde_json::from_value(json!({
        "cluster": "west", "groups": { "schedulers": { "hosts": hosts } },
    }))
    .unwrap();
    Environment::with_stub(
        Arc::new(inventory),
        Secrets::default(),
        Some(Path::new(crate::binary())),
    )
}

pub fn single_host_world() -> Environment {
    world(&json!([{ "name": "s1", "reach": "local" }]))
}

fn kind(value: Value) -> Kind {
    serde_json::from_value(value).unwrap()
}

pub async fn run_check(world: &Environment, value: Value, known: &EarlierOutputs) -> Report {
    let purpose = CheckPurpose::Happened {
        attempt: AttemptId(1),
    };
    let order = CheckRequest {
        purpose,
        host: HostName::from("s1"),
        kind: kind(value),
        earlier_outputs: known.clone(),
        delay_ms: 0,
        timeout_ms: 10_000,
    };
    check(world, &order).await
}

async fn run(world: &Environment, value: Value) -> Outcome {
    run_knowing(world, value, EarlierOutputs::new()).await
}

pub async fn run_knowing(
    world: &Environment,
    value: Value,
    earlier_outputs: EarlierOutputs,
) -> Outcome {
    let order = ActionRequest {
        attempt: AttemptId(1),
        step: StepId::from("s"),
        host: HostName::from(LOCAL),
        kind: kind(value),
        guards: Vec::new(),
        waived_guards: Vec::new(),
        awaited: Vec::new(),
        earlier_outputs,
        timeout_ms: 10_000,
    };
    attempt(world, &order, &Sink::none(), &StopSignal::never()).await
}

pub fn scheduler_state(staged: Option<&[&str]>) -> Shared {
    let ids = |ids: &[&str]| ids.iter().map(|id| (*id).to_owned()).collect::<Vec<_>>();
    let held = SchedulerState {
        cluster: "west".to_owned(),
        ready: true,
        staged: staged.map(ids),
        stored: ids(&["a", "b", "c"]),
        ..SchedulerState::default()
    };
    Arc::new(Mutex::new(held))
}

fn calls(held: &Shared) -> Vec<String> {
    held.lock().unwrap().calls.clone()
}

#[tokio::test]
async fn backup_is_staged_trimmed_and_committed_once() {
    let (world, held) = (single_host_world(), scheduler_state(None));
    let url = server(&held);
    let at = |rest: Value| {
        let mut members = json!({ "url": url, "cluster": "west" });
        members
            .as_object_mut()
            .unwrap()
            .extend(rest.as_object().unwrap().clone());
        members
    };
    let staged = |tasks: &str| json!({ "aurora": { "staged": at(json!({ "tasks": tasks })) } });
    assert_eq!(
        run_check(&world, staged("none"), &EarlierOutputs::new())
            .await
            .finding,
        Finding::Holds
    );
    let stage = json!({ "aurora": { "stage": at(json!({ "backup": "scheduler-backup-2026-11-22-16-03" })) } });
    assert!(matches!(run(&world, stage.clone()).await, Outcome::Done(_)));
    // A scheduler refuses to stage a second backup while one is staged.
    assert!(matches!(run(&world, stage).await, Outcome::Done(_)));
    assert_eq!(
        calls(&held)
            .iter()
            .filter(|call| *call == "unloadRecovery")
            .count(),
        1
    );
    let seen = run_check(&world, staged("3"), &EarlierOutputs::new()).await;
    assert_eq!(
        (seen.finding, &seen.outputs["tasks"]),
        (Finding::Holds, &json!(3)),
        "{seen:?}"
    );
    assert_eq!(
        run_check(&world, staged("none"), &EarlierOutputs::new())
            .await
            .finding,
        Finding::Fails
    );
    let delete = |ids: &str| json!({ "aurora": { "delete_staged": at(json!({ "tasks": ids })) } });
    assert!(matches!(
        run(&world, delete(" ,\n")).await,
        Outcome::Failed { .. }
    ));
    assert!(
        matches!(run(&world, delete("a, nobody")).await, Outcome::Failed { why, .. } if why.contains("nobody"))
    );
    assert!(matches!(run(&world, delete("a")).await, Outcome::Done(_)));
    let commit = |tasks: &str| json!({ "aurora": { "commit": at(json!({ "tasks": tasks })) } });
    assert!(
        matches!(run(&world, commit("3")).await, Outcome::Refused { why, .. } if why.contains("2 tasks are staged"))
    );
    assert!(!calls(&held).contains(&"commitRecovery".to_owned()));
    assert!(matches!(run(&world, commit("2")).await, Outcome::Done(_)));
    assert!(matches!(
        run(&world, commit("2")).await,
        Outcome::Refused { .. }
    ));
    assert_eq!(
        calls(&held)
            .iter()
            .filter(|call| *call == "commitRecovery")
            .count(),
        1
    );
    let unload = json!({ "aurora": { "unload": at(json!({})) } });
    assert!(
        matches!(run(&world, unload).await, Outcome::Done(report) if report.seen.contains("nothing to unload"))
    );
}

#[tokio::test]
async fn a_lost_commit_is_in_doubt_and_not_repeated() {
    let (world, held) = (single_host_world(), scheduler_state(Some(&["a"])));
    held.lock().unwrap().drops_commit = true;
    let commit = json!({ "aurora": { "commit": { "url": server(&held), "cluster": "west", "tasks": "1" } } });
    assert!(matches!(run(&world, commit).await, Outcome::InDoubt { .. }));
    assert_eq!(calls(&held), ["queryRecovery", "commitRecovery"]);
}

#[tokio::test]
async fn actions_refuse_another_cluster_and_storage_that_is_not_ready() {
    let (world, held) = (single_host_world(), scheduler_state(Some(&["a"])));
    let url = server(&held);
    let nowhere =
        json!({ "aurora": { "unload": { "url": "http://127.0.0.1:1", "cluster": "west" } } });
    assert!(
        matches!(run(&world, nowhere).await, Outcome::Done(_)),
        "what was staged went with its process"
    );
    for (members, what) in [
        (json!({ "tasks": "1" }), "commit"),
        (json!({}), "unload"),
        (json!({ "tasks": "a" }), "delete_staged"),
    ] {
        let mut members = members;
        members["url"] = json!(url);
        members["cluster"] = json!("east");
        let outcome = run(&world, json!({ "aurora": { what: members } })).await;
        assert!(
            matches!(&outcome, Outcome::Refused { why, .. } if why.contains("west")),
            "{what}: {outcome:?}"
        );
    }
    let ready = json!({ "aurora": { "ready": { "url": url, "cluster": "west" } } });
    assert_eq!(
        run_check(&world, ready.clone(), &EarlierOutputs::new())
            .await
            .finding,
        Finding::Holds
    );
    held.lock().unwrap().ready = false;
    assert_eq!(
        run_check(&world, ready, &EarlierOutputs::new())
            .await
            .finding,
        Finding::Fails
    );
    let backup = json!({ "aurora": { "backup": { "url": url, "cluster": "west" } } });
    assert!(matches!(run(&world, backup).await, Outcome::Refused { .. }));
    assert!(!calls(&held).iter().any(|call| matches!(
        call.as_str(),
        "performBackup" | "commitRecovery" | "unloadRecovery"
    )));
}

#[tokio::test]
async fn leader_and_vars_checks_read_the_gauges() {
    let (one, other) = (scheduler_state(None), scheduler_state(None));
    let urls = [server(&one), server(&other)];
    one.lock().unwrap().vars =
        "scheduler_lifecycle_LEADER_AWAITING_REGISTRATION 1\nframework_registered 0\n".to_owned();
    other.lock().unwrap().vars =
        "scheduler_lifecycle_STORAGE_PREPARED 1\nframework_registered 0\n".to_owned();
    let world = world(&json!([
        { "name": "s1", "reach": "local", "vars": { "api_url": urls[0] } },
        { "name": "s2", "reach": "local", "vars": { "api_url": urls[1] } },
    ]));
    let leader = json!({ "leader": { "among": "schedulers", "url_var": "api_url", "connect": "none", "prepared": true } });
    let seen = run_check(&world, leader.clone(), &EarlierOutputs::new()).await;
    assert_eq!(seen.finding, Finding::Holds, "{seen:?}");
    assert_eq!(seen.outputs["name"], "s1");
    assert!(seen.seen.contains("only /vars says so"), "{}", seen.seen);
    let mut wrong = leader.clone();
    wrong["leader"]["is"] = json!("s2");
    assert_eq!(
        run_check(&world, wrong, &EarlierOutputs::new())
            .await
            .finding,
        Finding::Fails
    );
    one.lock().unwrap().ready = false;
    assert!(
        run_check(&world, leader.clone(), &EarlierOutputs::new())
            .await
            .seen
            .contains("not ready")
    );
    other.lock().unwrap().vars = "scheduler_lifecycle_ACTIVE 1\n".to_owned();
    let both = run_check(&world, leader, &EarlierOutputs::new()).await;
    assert!(
        both.finding == Finding::Fails
            && both
                .seen
                .contains("more than one scheduler says that it leads"),
        "{both:?}"
    );
    let vars =
        |has: Value, any: Value| json!({ "vars": { "url": urls[0], "has": has, "any": any } });
    let cases = [
        (
            json!({ "framework_registered": "0" }),
            json!({}),
            Finding::Holds,
        ),
        (
            json!({ "framework_registered": "1|2" }),
            json!({}),
            Finding::Fails,
        ),
        (json!({ "no_such_gauge": "0" }), json!({}), Finding::Unknown),
        (
            json!({}),
            json!({ "framework_registered": "0", "no_such_gauge": "1" }),
            Finding::Holds,
        ),
        (json!({}), json!({ "no_such_gauge": "1" }), Finding::Unknown),
    ];
    for (has, any, wanted) in cases {
        assert_eq!(
            run_check(
                &world,
                vars(has.clone(), any.clone()),
                &EarlierOutputs::new()
            )
            .await
            .finding,
            wanted,
            "{has} {any}"
        );
    }
    // `at_least` passes after ten runs as well as after the first.
    one.lock().unwrap().vars = "runs 12\n".to_owned();
    for (name, count, wanted) in [
        ("runs", 1, Finding::Holds),
        ("runs", 12, Finding::Holds),
        ("runs", 13, Finding::Fails),
        ("x", 1, Finding::Unknown),
    ] {
        let asked = json!({ "vars": { "url": urls[0], "at_least": { name: count } } });
        assert_eq!(
            run_check(&world, asked, &EarlierOutputs::new())
                .await
                .finding,
            wanted,
            "{name} {count}"
        );
    }
}

#[tokio::test]
async fn master_check_reports_running_and_lost_tasks() {
    let (world, held) = (single_host_world(), scheduler_state(None));
    let url = server(&held);
    let state = |active: bool, ids: &[&str]| {
        let tasks: Vec<Value> = ids
            .iter()
            .map(|id| json!({ "id": id, "name": "www/prod/web", "state": "TASK_RUNNING" }))
            .collect();
        let framework = json!({ "id": "f1", "name": "Aurora", "active": active, "tasks": tasks });
        json!({ "version": "1.4.1", "frameworks": [framework] }).to_string()
    };
    let master = |rest: Value| {
        let mut members = json!({ "url": url });
        members
            .as_object_mut()
            .unwrap()
            .extend(rest.as_object().unwrap().clone());
        json!({ "master": members })
    };
    assert_eq!(
        run_check(&world, master(json!({})), &EarlierOutputs::new())
            .await
            .finding,
        Finding::Unknown
    );
    held.lock().unwrap().state = state(false, &["a", "b"]);
    let before = run_check(
        &world,
        master(json!({ "registered": false })),
        &EarlierOutputs::new(),
    )
    .await;
    assert_eq!(
        (before.finding, &before.outputs["by_job"]),
        (Finding::Holds, &json!({ "www/prod/web": 2 }))
    );
    let known = EarlierOutputs::from([(
        Register::from("before"),
        BTreeMap::from([(HostName::from(LOCAL), before.outputs)]),
    )]);
    held.lock().unwrap().state = state(true, &["b", "c"]);
    assert_eq!(
        run_check(&world, master(json!({ "registered": false })), &known)
            .await
            .finding,
        Finding::Fails
    );
}

/// Aurora's framework can have any name, and a master can be configured to hide it from some users.
#[tokio::test]
async fn master_check_does_not_miss_a_renamed_or_hidden_framework() {
    let (world, held) = (single_host_world(), scheduler_state(None));
    let url = server(&held);
    let aurora =
        json!([{ "id": "www-prod-web-0-0b0f", "name": "www/prod/web", "state": "TASK_RUNNING" }]);
    let other = json!([{ "id": "web.0b0f", "name": "web", "state": "TASK_RUNNING" }]);
    let framework = |name: &str, active: bool, tasks: &Value| json!([{ "id": "f1", "name": name, "active": active, "tasks": tasks }]);
    let counters = |frameworks: u32| json!({ "master/frameworks_active": frameworks, "master/frameworks_inactive": 1, "master/tasks_running": 0 });
    let (none, nothing) = (json!([]), json!({}));
    for (frameworks, counters, wanted, said) in [
        (
            framework("AuroraWest", true, &aurora),
            &nothing,
            Finding::Fails,
            "1 tasks run",
        ),
        (
            framework("West", true, &none),
            &nothing,
            Finding::Unknown,
            "\"West\", which may be Aurora",
        ),
        (
            framework("West", false, &aurora),
            &nothing,
            Finding::Holds,
            "no scheduler is registered",
        ),
        (
            framework("West", true, &other),
            &counters(1),
            Finding::Holds,
            "no Aurora scheduler",
        ),
        (
            framework("West", true, &other),
            &counters(2),
            Finding::Unknown,
            "3 frameworks, but shows only 1",
        ),
        (
            framework("marathon-2", true, &none),
            &counters(1),
            Finding::Holds,
            "no Aurora scheduler",
        ),
        (
            none.clone(),
            &counters(1),
            Finding::Unknown,
            "shows only 0 to this user",
        ),
        (
            none.clone(),
            &counters(0),
            Finding::Holds,
            "no Aurora scheduler",
        ),
        (
            none.clone(),
            &nothing,
            Finding::Unknown,
            "does not say how many frameworks it has",
        ),
    ] {
        {
            let mut held = held.lock().unwrap();
            let at = "master@10.0.0.1:5050";
            held.state =
                json!({ "version": "1.4.1", "pid": at, "leader": at, "frameworks": frameworks })
                    .to_string();
            held.counters = counters.to_string();
        }
        let seen = run_check(
            &world,
            json!({ "master": { "url": url, "registered": false } }),
            &EarlierOutputs::new(),
        )
        .await;
        assert_eq!(seen.finding, wanted, "{frameworks}: {seen:?}");
        assert!(seen.seen.contains(said), "{frameworks}: {seen:?}");
    }
}

#[tokio::test]
async fn backups_are_decoded_and_ordered() {
    let world = single_host_world();
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/aurora/backups");
    let seen = run_check(
        &world,
        json!({ "backups": { "dir": dir } }),
        &EarlierOutputs::new(),
    )
    .await;
    assert_eq!(seen.finding, Finding::Holds, "{seen:?}");
    let backups = seen.outputs["backups"].as_array().unwrap();
    assert!(
        backups.iter().any(|entry| entry["fit"] == "yes")
            && backups.iter().any(|entry| entry["fit"] == "no")
    );
    let ranks: Vec<i64> = backups
        .iter()
        .filter(|entry| entry["fit"] == "yes")
        .map(|entry| entry["rank"].as_i64().unwrap())
        .collect();
    assert!(ranks.is_sorted(), "{ranks:?}");
    let fit = backups.iter().find(|entry| entry["fit"] == "yes").unwrap();
    let one = |sha256: &Value, age: &str| json!({ "backup": { "path": fit["path"], "sha256": sha256, "max_age": age } });
    let found = run_check(&world, one(&fit["sha256"], "2h"), &EarlierOutputs::new()).await;
    assert_eq!(
        (found.finding, &found.outputs["tasks"]),
        (Finding::Holds, &fit["tasks"]),
        "{found:?}"
    );
    assert_eq!(
        run_check(&world, one(&json!("00"), "2h"), &EarlierOutputs::new())
            .await
            .finding,
        Finding::Fails
    );
    let bad = backups.iter().find(|entry| entry["fit"] == "no").unwrap();
    assert_eq!(
        run_check(
            &world,
            json!({ "backup": { "path": bad["path"] } }),
            &EarlierOutputs::new()
        )
        .await
        .finding,
        Finding::Fails
    );
    let gone = run_check(
        &world,
        json!({ "backups": { "dir": "/no/such/dir" } }),
        &EarlierOutputs::new(),
    )
    .await;
    assert_eq!(gone.outputs["backups"], json!([]));
}

/// One backup that cannot be read does not hide the others.
#[tokio::test]
async fn backup_with_a_non_utf8_name_is_skipped() {
    use std::{ffi::OsStr, os::unix::ffi::OsStrExt as _};
    let dir = tempfile::TempDir::new().unwrap();
    fs::write(dir.path().join("scheduler-backup-2026-01-01-00-00"), [0]).unwrap();
    fs::write(
        dir.path()
            .join(OsStr::from_bytes(b"scheduler-backup-\xe4lt\x1b]0;x\x07")),
        [0],
    )
    .unwrap();
    let seen = run_check(
        &single_host_world(),
        json!({ "backups": { "dir": dir.path() } }),
        &EarlierOutputs::new(),
    )
    .await;
    assert_eq!(
        (
            seen.finding,
            seen.outputs["backups"].as_array().unwrap().len()
        ),
        (Finding::Holds, 1),
        "{seen:?}"
    );
    let said = seen.details.join("\n");
    assert!(
        said.contains("not read") && said.contains("\\xe4lt") && !said.contains('\u{1b}'),
        "{said}"
    );
}

/// Anything that would prevent the initialization is found before a log is moved.
#[tokio::test]
async fn prediction_finds_why_initialize_log_would_fail() {
    let dir = tempfile::TempDir::new().unwrap();
    let path = dir.path().join("db");
    fs::create_dir(&path).unwrap();
    fs::write(path.join("CURRENT"), "MANIFEST-000001\n").unwrap();
    let own = std::os::unix::fs::MetadataExt::uid(&fs::metadata(&path).unwrap());
    let user = hosts::user_name(own).unwrap();
    let asked = |with: &str, user: &str| -> Kind {
        serde_json::from_value(
            json!({ "initialize_log": { "path": path, "with": with, "user": user } }),
        )
        .unwrap()
    };
    let aside: Kind =
        serde_json::from_value(json!({ "files": { "move_aside": { "path": path } } })).unwrap();
    let aside = (HostName::from(LOCAL), aside);
    let (unlinked, mut program) = (dir.path().join("mesos-log"), fs::read("/bin/true").unwrap());
    let library = program
        .windows(7)
        .position(|name| name == b"libc.so")
        .unwrap();
    program[library + 3] = b'X';
    fs::copy("/bin/true", &unlinked).unwrap();
    fs::write(&unlinked, program).unwrap();
    for (asked, before, refused) in [
        (
            asked(unlinked.to_str().unwrap(), &user),
            std::slice::from_ref(&aside),
            Some("lacks the library libX.so"),
        ),
        (asked("none", &user), &[][..], Some("not empty")),
        (asked("none", &user), std::slice::from_ref(&aside), None),
        (
            asked("none", "nobody-like-this"),
            std::slice::from_ref(&aside),
            Some("nobody-like-this"),
        ),
        (
            asked("/no/such/mesos-log", &user),
            std::slice::from_ref(&aside),
            Some("no program /no/such/mesos-log"),
        ),
    ] {
        let found = predict(
            &single_host_world(),
            &HostName::from(LOCAL),
            &asked,
            &EarlierOutputs::new(),
            before,
        )
        .await;
        let expected = if refused.is_some() {
            Finding::Fails
        } else {
            Finding::Holds
        };
        assert!(
            found.possible == expected && found.summary.contains(refused.unwrap_or("would write")),
            "{found:?}"
        );
    }
}

#[tokio::test]
async fn replicas_are_read_and_get_a_verdict() {
    let world = world(
        &json!([{ "name": "s1", "reach": "local" }, { "name": "s2", "reach": "local" }, { "name": "s3", "reach": "local" }]),
    );
    let dir = tempfile::TempDir::new().unwrap();
    let path = dir.path().join("db");
    fs::create_dir(&path).unwrap();
    let replica = |rest: Value| {
        let mut members = json!({ "path": path });
        members
            .as_object_mut()
            .unwrap()
            .extend(rest.as_object().unwrap().clone());
        json!({ "replica": members })
    };
    let seen = run_check(
        &world,
        replica(json!({ "status": "EMPTY", "blank": true, "unlocked": true })),
        &EarlierOutputs::new(),
    )
    .await;
    assert_eq!(seen.finding, Finding::Holds, "{seen:?}");
    assert_eq!(
        run_check(
            &world,
            replica(json!({ "status": "VOTING" })),
            &EarlierOutputs::new()
        )
        .await
        .finding,
        Finding::Fails
    );
    assert_eq!(
        run_check(
            &world,
            replica(json!({ "snapshot": "1" })),
            &EarlierOutputs::new()
        )
        .await
        .finding,
        Finding::Fails
    );
    assert_eq!(
        run_check(
            &world,
            replica(json!({ "owner": "nobody-like-this" })),
            &EarlierOutputs::new()
        )
        .await
        .finding,
        Finding::Fails
    );
    let own: Vec<(HostName, Value)> = ["s1", "s2"]
        .iter()
        .map(|host| (HostName::from(*host), seen.outputs.clone()))
        .collect();
    let known = EarlierOutputs::from([(Register::from("replicas"), own.into_iter().collect())]);
    // Actions must apply to the same log that was judged, and that log must not have been in use.
    let state = seen.outputs["state"].clone();
    assert_eq!(
        run_check(
            &world,
            replica(json!({ "unchanged": state })),
            &EarlierOutputs::new()
        )
        .await
        .finding,
        Finding::Holds
    );
    fs::write(path.join("LOG"), "looked at by another program").unwrap();
    assert_eq!(
        run_check(
            &world,
            replica(json!({ "unchanged": state })),
            &EarlierOutputs::new()
        )
        .await
        .finding,
        Finding::Holds
    );
    fs::write(path.join("000099.log"), "").unwrap();
    let changed = run_check(
        &world,
        replica(json!({ "unchanged": state })),
        &EarlierOutputs::new(),
    )
    .await;
    assert!(
        changed.finding == Finding::Fails && changed.seen.contains("check them again"),
        "{changed:?}"
    );
    fs::remove_file(path.join("000099.log")).unwrap();
    let at_rest = json!({ "verdict": { "replicas": "replicas", "quorum": "2", "flapping": "unsure", "messages": "unsure", "damaged": "unsure", "stopped": true } });
    for (holder, wanted) in [(Value::Null, Finding::Holds), (json!(4711), Finding::Fails)] {
        let mut outputs = seen.outputs.clone();
        outputs["lock_holder"] = holder;
        let known = EarlierOutputs::from([(
            Register::from("replicas"),
            [(HostName::from("s1"), outputs)].into(),
        )]);
        let judged = run_check(&world, at_rest.clone(), &known).await;
        assert_eq!(judged.finding, wanted, "{judged:?}");
    }
    let verdict = json!({ "verdict": { "replicas": "replicas", "quorum": "2", "flapping": "unsure", "messages": "unsure", "damaged": "yes" } });
    let judged = run_check(&world, verdict, &known).await;
    assert_eq!(judged.finding, Finding::Holds, "{judged:?}");
    assert!(
        judged.outputs["decision"].is_string() && judged.outputs["reason"].is_string(),
        "{judged:?}"
    );
    // Two replicas have no position, and the third was not read.
    let ends = ["last_position", "all_read", "unread", "new_begin"]
        .map(|name| judged.outputs[name].clone());
    assert_eq!(
        ends,
        [json!(0), json!("no"), json!(["s3"]), json!(1_000_001)]
    );
}

#[tokio::test]
#[ignore = "long"]
async fn new_log_begins_after_every_old_log_that_may_remain() {
    let host = |n: u8| json!({ "name": format!("s{n}"), "reach": "local", "vars": { "api_url": format!("http://127.0.0.{n}:1/api") } });
    let world = world(&json!([host(1), host(2), host(3)]));
    let found = |hosts: &[&str], outputs: &Value| {
        hosts
            .iter()
            .map(|host| (HostName::from(*host), outputs.clone()))
            .collect::<BTreeMap<_, _>>()
    };
    let (two, all) = (["s1", "s2"], ["s1", "s2", "s3"]);
    let wrote = json!({ "samples": { "coordinator-write": ["x] Coordinator attempting to write APPEND action at position 4711"] } });
    let registered = |address: &str| {
        (
            json!({ "count": 2, "registered": ["127.0.0.1:8083", address] }),
            "2",
        )
    };
    let reached = json!({ "samples": {
        "coordinator-write": ["x] Coordinator attempting to write APPEND action at position 4711"],
        "write-request": ["x] Replica received write request for position 6000 from __req_res__(9)@127.0.0.3:8083"],
    } });
    // Hosts whose old log was moved aside, the scheduler logs, the registered replicas and the quorum; the
    // expected first position, and whether it is certain.
    for (aside, logs, (group, quorum), at, sure) in [
        (
            &all[..],
            json!({}),
            registered("127.0.0.3:8083"),
            "none",
            "yes",
        ),
        (
            &two[..],
            json!({}),
            registered("127.0.0.2:8083"),
            "1000001",
            "no",
        ),
        (
            &two[..],
            wrote.clone(),
            registered("127.0.0.2:8083"),
            "1004712",
            "yes",
        ),
        (
            &all[..],
            wrote.clone(),
            registered("127.0.0.9:8083"),
            "1004712",
            "yes",
        ),
        (
            &all[..],
            wrote.clone(),
            (json!({ "problem": "no answer", "no_result": "yes" }), "2"),
            "1004712",
            "yes",
        ),
        (&all[..], wrote.clone(), (Value::Null, "2"), "none", "yes"),
        // The hosts that are not excluded have seen every write, so the gap that the old replica
        // fills on its return stays small.
        (
            &["s1", "s2", "out"],
            reached.clone(),
            registered("127.0.0.2:8083"),
            "7001",
            "yes",
        ),
        (
            &["s1", "s2", "out"],
            reached,
            registered("127.0.0.9:8083"),
            "1006001",
            "yes",
        ),
        (
            &["s1", "s2", "out"],
            json!({}),
            registered("127.0.0.2:8083"),
            "1000001",
            "no",
        ),
        // A quorum of three implies five replicas. Two are unknown, and a write may have reached
        // them and one of ours.
        (
            &all[..],
            wrote.clone(),
            (registered("127.0.0.2:8083").0, "3"),
            "1004712",
            "yes",
        ),
        (
            &all[..],
            json!({}),
            (registered("127.0.0.2:8083").0, "3"),
            "1000001",
            "no",
        ),
        (
            &all[..],
            json!({}),
            registered("127.0.0.2:8083"),
            "none",
            "yes",
        ),
    ] {
        let out: &[&str] = if aside.contains(&"out") { &["s3"] } else { &[] };
        let mut known = EarlierOutputs::from([
            (
                Register::from("stopped"),
                found(
                    &two,
                    &aurora_kinds::outputs::ReplicaOutputs::default().into(),
                ),
            ),
            (
                Register::from("aside"),
                found(aside, &json!({ "to": "/aside" })),
            ),
            (
                Register::from("logs"),
                found(
                    &two,
                    &completed::<aurora_kinds::outputs::LogLinesOutputs>(&logs),
                ),
            ),
        ]);
        known.excluded_hosts.extend(
            out.iter()
                .map(|host| ((*host).into(), "its disk died".to_owned())),
        );
        if !group.is_null() {
            known
                .registers
                .insert(Register::from("group"), found(&[LOCAL], &group));
        }
        let asked = json!({ "log_begin": { "replicas": "stopped", "aside": "aside", "logs": "logs", "quorum": quorum, "registered": "group" } });
        let seen = run_check(&world, asked, &known).await;
        assert_eq!(
            (&seen.outputs["at"], &seen.outputs["sure"]),
            (&json!(at), &json!(sure)),
            "{seen:?}"
        );
        assert_eq!(seen.seen.contains("DANGER"), sure == "no", "{seen:?}");
    }
}

#[tokio::test]
async fn newest_backup_is_compared_with_the_age_limit() {
    let world =
        world(&json!([{ "name": "s1", "reach": "local" }, { "name": "s2", "reach": "local" }]));
    let now = jiff::Timestamp::now().as_millisecond();
    let backup = |hours: i64, fit: &str| json!({ "name": "b", "host": "s1", "fit": fit, "rank": hours, "timestamp_ms": now - hours * 3_600_000 });
    // The backups of each host; whether one is usable, whether it is stale, and the warning.
    for (first, second, usable, stale, warning) in [
        (
            vec![backup(9, "yes")],
            vec![backup(12, "yes")],
            "yes",
            "yes",
            "9h",
        ),
        (
            vec![backup(9, "yes")],
            vec![backup(1, "yes")],
            "yes",
            "no",
            "",
        ),
        (
            vec![backup(9, "yes")],
            vec![backup(1, "no")],
            "yes",
            "yes",
            "past your limit of 2h",
        ),
        (
            vec![backup(1, "no")],
            vec![],
            "no",
            "no",
            "No scheduler host has a usable backup",
        ),
    ] {
        let found = [("s1", first), ("s2", second)].map(|(host, list)| {
            (
                HostName::from(host),
                completed::<aurora_kinds::outputs::BackupList>(&json!({ "backups": list })),
            )
        });
        let known = EarlierOutputs::from([(Register::from("early"), BTreeMap::from(found))]);
        let seen = run_check(
            &world,
            json!({ "newest_backup": { "backups": "early", "max_age": "2h" } }),
            &known,
        )
        .await;
        assert_eq!(
            (&seen.outputs["usable"], &seen.outputs["stale"]),
            (&json!(usable), &json!(stale)),
            "{seen:?}"
        );
        let said = seen.outputs["warning"].as_str().unwrap_or_default();
        assert!(
            said.contains(warning) && said.is_empty() == warning.is_empty(),
            "{seen:?}"
        );
    }
}

#[tokio::test]
async fn log_lines_of_an_altered_log_are_unknown() {
    let log = tempfile::NamedTempFile::new().unwrap();
    fs::write(
        &log,
        "I1122 16:03:37.694 [main, L] Elected as lead=\ning scheduler!\n",
    )
    .unwrap();
    let check = json!({ "log_lines": { "file": log.path(), "at_most": 0 } });
    let seen = run_check(&single_host_world(), check, &EarlierOutputs::new()).await;
    assert_eq!(seen.finding, Finding::Unknown, "{seen:?}");
    assert!(seen.seen.contains("quoted-printable"), "{seen:?}");
}

#[tokio::test]
async fn log_lines_includes_rotated_files() {
    let world = single_host_world();
    let dir = tempfile::TempDir::new().unwrap();
    let log = dir.path().join("scheduler.log");
    let elected = "I1122 16:03:37.694 [main, SchedulerLifecycle] Elected as leading scheduler!\n";
    fs::write(dir.path().join("scheduler.log.1"), elected).unwrap();
    let packed = |text: &str| {
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
        std::io::Write::write_all(&mut encoder, text.as_bytes()).unwrap();
        encoder.finish().unwrap()
    };
    fs::write(dir.path().join("scheduler.log.2.gz"), packed(elected)).unwrap();
    // A file of another log, and a directory: both are ignored.
    fs::write(dir.path().join("other.log"), elected).unwrap();
    fs::create_dir(dir.path().join("scheduler.log.7")).unwrap();
    fs::write(
        &log,
        format!("nothing\n{elected}half a line, Elected as leading"),
    )
    .unwrap();
    let seen = run_check(
        &world,
        json!({ "log_lines": { "file": log } }),
        &EarlierOutputs::new(),
    )
    .await;
    assert_eq!(seen.finding, Finding::Holds, "{seen:?}");
    assert_eq!(seen.outputs["counts"]["elected"], 3, "{seen:?}");
    // A directory stands for all files in it. A file that is damaged or is not a log is read as far
    // as possible, and reported.
    fs::write(
        dir.path().join("scheduler.log.3.gz"),
        &packed(&elected.repeat(1000))[..40],
    )
    .unwrap();
    let seen = run_check(
        &world,
        json!({ "log_lines": { "file": dir.path() } }),
        &EarlierOutputs::new(),
    )
    .await;
    assert_eq!(seen.outputs["counts"]["elected"], 4, "{seen:?}");
    assert!(
        seen.seen
            .contains("scheduler.log.3.gz: the compressed file is damaged"),
        "{}",
        seen.seen
    );
    fs::remove_file(dir.path().join("scheduler.log.3.gz")).unwrap();
    let lines = |rest: Value| {
        let mut members = json!({ "file": log, "contains": "Elected as leading" });
        members
            .as_object_mut()
            .unwrap()
            .extend(rest.as_object().unwrap().clone());
        json!({ "log_lines": members })
    };
    let cases = [
        (json!({}), Finding::Holds),
        (json!({ "at_least": 4 }), Finding::Holds),
        (json!({ "at_least": 5 }), Finding::Fails),
        (json!({ "at_most": 3 }), Finding::Fails),
        (
            json!({ "since": "2000-01-01T00:00:00Z", "at_least": 2 }),
            Finding::Holds,
        ),
        (
            json!({ "since": "2999-01-01T00:00:00Z", "at_most": 0 }),
            Finding::Holds,
        ),
        (json!({ "since": "yesterday" }), Finding::Unknown),
    ];
    for (rest, wanted) in cases {
        assert_eq!(
            run_check(&world, lines(rest.clone()), &EarlierOutputs::new())
                .await
                .finding,
            wanted,
            "{rest}"
        );
    }
    let pipe = dir.path().join("pipe");
    assert!(
        std::process::Command::new("mkfifo")
            .arg(&pipe)
            .status()
            .unwrap()
            .success()
    );
    let (pipe, missing) = (
        pipe.display().to_string(),
        dir.path().join("missing").display().to_string(),
    );
    for nowhere in ["/no/such/log", "relative", &pipe, &missing] {
        let nowhere = json!({ "log_lines": { "file": nowhere } });
        assert_eq!(
            run_check(&world, nowhere.clone(), &EarlierOutputs::new())
                .await
                .finding,
            Finding::Unknown,
            "{nowhere}"
        );
    }
}

#[tokio::test]
async fn xz_log_is_decompressed_on_its_host() {
    let dir = tempfile::TempDir::new().unwrap();
    let log = dir.path().join("scheduler.log");
    fs::write(
        &log,
        "I1122 16:03:37.694 [main, SchedulerLifecycle] Elected as leading scheduler!\n",
    )
    .unwrap();
    if !needs::programs(&["xz"]) {
        return;
    }
    let packed = std::process::Command::new("xz")
        .arg("-c")
        .arg(&log)
        .output()
        .unwrap();
    fs::write(dir.path().join("scheduler.log.1.xz"), &packed.stdout).unwrap();
    fs::write(
        dir.path().join("scheduler.log.2.xz"),
        &packed.stdout[..packed.stdout.len() - 20],
    )
    .unwrap();
    let seen = run_check(
        &single_host_world(),
        json!({ "log_lines": { "file": log } }),
        &EarlierOutputs::new(),
    )
    .await;
    assert!(
        seen.outputs["counts"]["elected"].as_u64().unwrap() >= 2,
        "{seen:?}"
    );
    assert!(
        seen.seen
            .contains("scheduler.log.2.xz: not read to its end"),
        "{}",
        seen.seen
    );
}

#[tokio::test]
async fn times_without_a_zone_use_the_time_zone_of_the_host() {
    let dir = tempfile::TempDir::new().unwrap();
    let log = dir.path().join("scheduler.log");
    fs::write(
        &log,
        "I1122 16:03:37.694 [main, SchedulerLifecycle] Elected as leading scheduler!\n",
    )
    .unwrap();
    let mut started = Vec::new();
    for zone in ["UTC", "+02:00", "+05:30"] {
        let world =
            world(&json!([{ "name": "s1", "reach": "local", "vars": { "timezone": zone } }]));
        let seen = run_check(
            &world,
            json!({ "log_lines": { "file": log } }),
            &EarlierOutputs::new(),
        )
        .await;
        started.push(seen.outputs["elections"][0]["started_ms"].as_i64().unwrap());
    }
    assert_eq!(
        (started[0] - started[1], started[0] - started[2]),
        (7_200_000, 19_800_000)
    );
    let world =
        world(&json!([{ "name": "s1", "reach": "local", "vars": { "timezone": "Middle/Earth" } }]));
    let seen = run_check(
        &world,
        json!({ "log_lines": { "file": log } }),
        &EarlierOutputs::new(),
    )
    .await;
    assert!(
        seen.finding == Finding::Unknown && seen.seen.contains("Middle/Earth"),
        "{seen:?}"
    );
}

const ASKED: &str = "FIRSTLIGHT_TEST_LOG_LINES";

/// Not a real test: the next test runs it as a child process, with a fake `journalctl` on the path.
#[tokio::test]
async fn asks_the_journal() {
    if let Some(asked) = std::env::var_os(ASKED) {
        let asked: Value = serde_json::from_str(asked.to_str().unwrap()).unwrap();
        println!(
            "{}",
            serde_json::to_string(
                &run_check(&single_host_world(), asked, &EarlierOutputs::new()).await
            )
            .unwrap()
        );
    }
}

#[test]
fn log_lines_reads_a_unit_from_the_systemd_journal() {
    let dir = tempfile::TempDir::new().unwrap();
    let entry = |at: u64, text: &str| {
        json!({ "__REALTIME_TIMESTAMP": at.to_string(), "_HOSTNAME": "h7", "MESSAGE": text })
            .to_string()
    };
    let at = 1_795_361_734_175_000;
    let entries = [
        entry(
            at,
            "I1122 15:35:34.175 [main, SchedulerLifecycle] Elected as leading scheduler!",
        ),
        entry(
            at + 1_000_000,
            "I1122 15:35:35.175 [main, L] Applying snapshot taken on Sun Nov 22 16:04:53 UTC 2026",
        ),
    ];
    let asked = |body: &str, asked: Value| -> Report {
        let program = dir.path().join("journalctl");
        fs::write(&program, format!("#!/bin/sh\n{body}\n")).unwrap();
        fs::set_permissions(
            &program,
            std::os::unix::fs::PermissionsExt::from_mode(0o755),
        )
        .unwrap();
        let output = std::process::Command::new("/proc/self/exe")
            .args(["--exact", "aurora::kinds::asks_the_journal", "--nocapture"])
            .env(ASKED, json!({ "log_lines": asked }).to_string())
            .env("PATH", format!("{}:/usr/bin:/bin", dir.path().display()))
            .output()
            .unwrap();
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        let json = text
            .find('{')
            .map_or_else(|| panic!("{output:?}"), |from| &text[from..]);
        serde_json::Deserializer::from_str(json)
            .into_iter()
            .next()
            .unwrap()
            .unwrap()
    };
    let told = dir.path().join("told");
    let print = format!(
        "echo \"$@\" > {}\ncat <<'X'\n{}\nX",
        told.display(),
        entries.join("\n")
    );
    let file = json!({ "file": "journal:aurora-scheduler" });
    let seen = asked(&print, file.clone());
    assert_eq!(
        (seen.finding, &seen.outputs["counts"]["elected"]),
        (Finding::Holds, &json!(1)),
        "{seen:?}"
    );
    assert_eq!(seen.outputs["elections"][0]["started_ms"], json!(at / 1000));
    let arguments = fs::read_to_string(&told).unwrap();
    assert!(
        arguments.contains("--unit aurora-scheduler") && arguments.contains("--lines="),
        "{arguments}"
    );
    let contains = json!({ "file": "journal:a", "contains": "Elected as", "at_least": 1, "since": "2026-11-22T15:00:00Z" });
    assert_eq!(asked(&print, contains).finding, Finding::Holds);
    assert!(
        fs::read_to_string(&told).unwrap().contains("--since=@"),
        "the journal is not read whole"
    );
    let snapshot = json!({ "file": "journal:a", "snapshot": "1795363493636" });
    let seen = asked(&print, snapshot);
    assert_eq!(seen.finding, Finding::Holds, "{seen:?}");
    // A user who may not see all messages must not mistake that for an empty log.
    let seen = asked(
        "echo 'Hint: You are currently not seeing messages from other users' >&2",
        file.clone(),
    );
    assert!(
        seen.finding == Finding::Holds && seen.seen.contains("not seeing messages"),
        "{seen:?}"
    );
    assert_eq!(
        asked("echo '-- No entries --'", file.clone()).outputs["lines"],
        json!(0)
    );
    let seen = asked("echo no journal here >&2; exit 1", file);
    assert!(
        seen.finding == Finding::Unknown && seen.seen.contains("no journal here"),
        "{seen:?}"
    );
}

#[tokio::test]
async fn zookeeper_checks_are_unknown_without_an_ensemble() {
    let world = single_host_world();
    for connect in ["none", "127.0.0.1:1"] {
        let serverset =
            json!({ "serverset": { "connect": connect, "path": "/aurora", "is": "absent" } });
        assert_eq!(
            run_check(&world, serverset, &EarlierOutputs::new())
                .await
                .finding,
            Finding::Unknown
        );
        let node = json!({ "zookeeper": { "connect": connect, "path": "/aurora" } });
        assert_eq!(
            run_check(&world, node, &EarlierOutputs::new())
                .await
                .finding,
            Finding::Unknown
        );
    }
}

/// The group in ZooKeeper has no replicas, some, all, and then an unknown one.
#[test]
fn the_group_of_replicas_is_counted() {
    let Some(ensemble) = zk::ensemble::shared() else {
        return;
    };
    let _guard = ensemble.lock_shared();
    zk::run(count_the_group(&ensemble.connect(), ensemble));
}

async fn count_the_group(connect: &str, ensemble: &zk::ensemble::Ensemble) {
    let world = single_host_world();
    let client = ensemble.writer().await;
    let group = |most: &str| json!({ "log_group": { "connect": connect, "path": "/counted/replicated-log", "at_most": most } });
    let lasting =
        zookeeper_client::CreateMode::Persistent.with_acls(zookeeper_client::Acls::anyone_all());
    assert_eq!(
        run_check(&world, group("0"), &EarlierOutputs::new())
            .await
            .finding,
        Finding::Holds,
        "there is no such path yet"
    );
    client
        .mkdir("/counted/replicated-log", &lasting)
        .await
        .unwrap();
    // The second replica was killed and restarted, so both its old and its new session exist.
    for (n, (port, count)) in [(1, 1), (2, 2), (2, 2), (3, 3), (9, 4)]
        .into_iter()
        .enumerate()
    {
        let path = format!("/counted/replicated-log/{n:010}");
        client
            .create(
                &path,
                format!("log-replica(1)@10.0.0.{port}:8083").as_bytes(),
                &lasting,
            )
            .await
            .unwrap();
        let seen = run_check(&world, group("9"), &EarlierOutputs::new()).await;
        assert_eq!(seen.outputs["count"], count, "{seen:?}");
    }
    let seen = run_check(&world, group("0"), &EarlierOutputs::new()).await;
    assert!(
        seen.finding == Finding::Fails && seen.seen.contains("10.0.0.1:8083"),
        "{seen:?}"
    );
    assert_eq!(
        run_check(&world, group("4"), &EarlierOutputs::new())
            .await
            .finding,
        Finding::Holds
    );
    let ours = json!({ "log_group": { "connect": connect, "path": "/counted/replicated-log", "among": "schedulers" } });
    let seen = run_check(&world, ours, &EarlierOutputs::new()).await;
    assert!(
        seen.finding == Finding::Fails && seen.seen.contains("another scheduler is running"),
        "{seen:?}"
    );
    // Without an ensemble the result is unknown, not a failure.
    let nowhere =
        json!({ "log_group": { "connect": "127.0.0.1:1", "path": "/x", "at_most": "0" } });
    assert_eq!(
        run_check(&world, nowhere, &EarlierOutputs::new())
            .await
            .finding,
        Finding::Unknown
    );
}

/// Adds the members of an output that do not matter to a test.
pub fn completed<T: runbook::output::Output + Default>(partial: &Value) -> Value {
    T::read(partial).to_json()
}
