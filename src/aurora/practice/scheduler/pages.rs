//! Small versions of the real scheduler's pages, for tools and browsers.

use std::collections::BTreeMap;

use aurora::value::{Struct, Value};
use hyper::{StatusCode, header::HeaderValue};
use serde_json::{Value as Json, json};

use super::{
    core::{Core, SchedulerLifecycle, StorageState},
    state::{SchedulerStore, job_path, mode, status, task_id, task_job},
    thrift::{i32_of, structs, text},
    vars,
};
use crate::web::{self, HttpResponse};

const HTML: &str = "text/html;charset=utf-8";
pub const TEXT: &str = "text/plain;charset=utf-8";
/// Services of a leader that is active.
const LEADER_SERVICES: [&str; 12] = [
    "SnapshotService",
    "JobUpdateHistoryPruner",
    "TaskTimeout",
    "TaskGroupBatchWorker",
    "TaskReconciler",
    "TaskEventBatchWorker",
    "TaskStatusHandlerImpl",
    "SlaManager",
    "MaintenanceController",
    "CronBatchWorker",
    "CronLifecycle",
    "JobUpdateEventSubscriber",
];
/// Services of every scheduler.
const SERVICES: [&str; 4] = [
    "TearDownShutdownRegistry",
    "RedirectMonitor",
    "TimeSeriesRepositoryImpl",
    "HttpServerLauncher",
];

/// Returns Jetty's page for an uncaught exception.
pub fn server_error(message: &str) -> HttpResponse {
    let escaped = message
        .replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('\'', "&apos;");
    let body = format!(
        "<html>\n<head>\n<meta http-equiv=\"Content-Type\" content=\"text/html;charset=ISO-8859-1\"/>\n\
         <title>Error 500 {escaped}</title>\n</head>\n<body><h2>HTTP ERROR 500 {escaped}</h2>\n<table>\n\
         <tr><th>STATUS:</th><td>500</td></tr>\n<tr><th>MESSAGE:</th><td>{escaped}</td></tr>\n</table>\n</body>\n</html>\n"
    );
    let response = web::plain(
        StatusCode::INTERNAL_SERVER_ERROR,
        "text/html;charset=iso-8859-1",
        body,
    );
    web::with_header(
        response,
        "cache-control",
        "must-revalidate,no-cache,no-store",
    )
}

/// Pages of every scheduler.
pub fn common(core: &Core, segment: &str) -> HttpResponse {
    match segment {
        "services" => {
            let active = core.lifecycle.get() == SchedulerLifecycle::Active;
            let leader_services = LEADER_SERVICES.iter().filter(|_| active);
            let all = leader_services
                .chain(&SERVICES)
                .map(|name| json!({ "name": name, "state": "RUNNING" }));
            web::json(&all.collect::<Vec<Json>>())
        }
        "graphdata" => web::json(&vars::collect(core).into_keys().collect::<Vec<_>>()),
        "threads" => web::plain(
            StatusCode::OK,
            TEXT,
            "Name: main\nState: WAITING\nDaemon: false\nID: 1\n",
        ),
        "contention" => web::plain(StatusCode::OK, TEXT, "Locked threads:\n"),
        "structdump" if core.storage.get() != StorageState::Ready => server_error(
            "org.jboss.resteasy.spi.UnhandledException: \
             org.apache.aurora.scheduler.storage.Storage$TransientStorageException: Storage is not READY",
        ),
        "" => html("text/html"),
        _ => html(HTML),
    }
}

/// Pages of the leader.
pub fn leader_only(core: &Core, segment: &str, path: &str) -> HttpResponse {
    let state = core.state.borrow();
    match segment {
        "cron" => {
            let all: Json = state
                .crons
                .iter()
                .map(|(key, job)| (job_path(key), text(job, 4)))
                .collect();
            web::json(&json!({ "scheduled": all }))
        }
        "quotas" => {
            let all: Json = state
                .quotas
                .iter()
                .map(|(role, quota)| (role, amounts(quota)))
                .collect();
            web::json(&all)
        }
        "maintenance" => web::json(&maintenance(&state)),
        "offers" => web::json(&json!([])),
        "pendingtasks" => web::json(&pending(&state)),
        "state" => web::json(&json!({ "taskConfigs": {} })),
        "tiers" => web::json(&json!({
            "default": "preemptible",
            "tiers": {
                "preferred": { "preemptible": false, "revocable": false },
                "preemptible": { "preemptible": true, "revocable": false },
                "revocable": { "preemptible": true, "revocable": true },
            },
        })),
        "mname" => redirect_to_instance(&state, path),
        "agents" | "slaves" | "utilization" => html(HTML),
        _ => html("text/html"),
    }
}

fn html(content_type: &str) -> HttpResponse {
    web::plain(
        StatusCode::OK,
        content_type,
        "<!doctype html>\n<title>Aurora</title>\n",
    )
}

fn amounts(quota: &Struct) -> Json {
    structs(quota, 4)
        .filter_map(|resource| match resource.fields.first()? {
            (1, Value::Double(cpus)) => Some(("cpu_cores", json!(cpus))),
            (2, Value::I64(ram)) => Some(("ram_mb", json!(ram))),
            (3, Value::I64(disk)) => Some(("disk_mb", json!(disk))),
            _ => None,
        })
        .collect()
}

/// Lists hosts by maintenance mode, and the remaining tasks of those that are draining.
fn maintenance(state: &SchedulerStore) -> Json {
    let [scheduled, draining, drained] =
        [mode::SCHEDULED, mode::DRAINING, mode::DRAINED].map(|mode| {
            state
                .hosts_in(mode)
                .map(|host| text(host, 1))
                .collect::<Vec<_>>()
        });
    let draining: Json = draining
        .iter()
        .map(|host| (host, state.tasks_on(host).map(task_id).collect::<Json>()))
        .collect();
    json!({ "SCHEDULED": scheduled, "DRAINING": draining, "DRAINED": drained })
}

fn pending(state: &SchedulerStore) -> Json {
    let mut jobs: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for task in state.tasks_in(status::PENDING) {
        jobs.entry(job_path(&task_job(task)))
            .or_default()
            .push(task_id(task));
    }
    jobs.into_iter()
        .map(|(name, ids)| json!({ "penaltyMs": 0, "name": name, "taskIds": ids, "reason": "[]" }))
        .collect()
}

/// Redirects to the port of a task's instance.
fn redirect_to_instance(state: &SchedulerStore, path: &str) -> HttpResponse {
    let parts: Vec<&str> = path
        .split('/')
        .filter(|part| !part.is_empty())
        .skip(1)
        .collect();
    let &[role, environment, job, instance] = parts.as_slice() else {
        let usage = "<html>Sends on to the present HTTP endpoint of a task.<p>\
                     Usage: /mname/{role}/{env}/{job}/{instance}</html>";
        return web::plain(StatusCode::BAD_REQUEST, "application/octet-stream", usage);
    };
    let key = (role.to_owned(), environment.to_owned(), job.to_owned());
    let location = state.tasks_in(status::RUNNING).find_map(|task| {
        let assigned = task.get_struct(1)?;
        let is_match = task_job(task) == key && i32_of(assigned, 6) == instance.parse().ok();
        let Some(Value::Map(ports)) = assigned.get(5).filter(|_| is_match) else {
            return None;
        };
        let port = ports
            .entries
            .iter()
            .find(|(name, _)| name.as_str() == Some("http"))?
            .1
            .as_i32()?;
        Some(format!("http://{}:{port}/", text(assigned, 3)))
    });
    match location.filter(|location| HeaderValue::from_str(location).is_ok()) {
        Some(location) => web::redirect(&location),
        None => web::plain(StatusCode::NOT_FOUND, TEXT, "No such live instance found."),
    }
}
