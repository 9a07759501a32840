//! The scheduler's connection to Mesos: it finds the master, registers, and registers again after a lost connection.
//!
//! Here a scheduler with an empty log that is not isolated from Mesos registers as a new framework. If the master has
//! removed its framework, the scheduler ends here at each start.

use std::{rc::Rc, time::Duration};

use aurora::value::{Struct, Value};
use serde::Serialize;
use tokio::{
    net::TcpStream,
    sync::mpsc,
    time::{sleep, timeout},
};

use super::{
    core::{Core, DriverRequest, ExitReason, SchedulerLifecycle},
    flags::check_master_address,
    leader::RegisteredLeader,
    log_output::{log_error, log_info, log_warn, mesos_error, mesos_info},
    state::{job_path, task_config, task_id, task_job},
    thrift::{field, struct_of, structs, text},
};
use crate::{
    error::Result,
    master::{MasterTask, RegisterRequest, RegisterResponse},
    web, zookeeper,
};
use hosts::http::HttpSettings;

/// The pause between attempts to find a master.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// The time limit for a connection to a port on this machine.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// The time limit for a call to the master.
const CALL_TIMEOUT: Duration = Duration::from_mins(1);

const SERVICE: &str = "SchedulerDriverService";
const THREAD: &str = "SchedulerDriverService STARTING";
const HANDLER: &str = "MesosCallbackHandler$MesosCallbackHandlerImpl";

/// The driver of one leader.
pub struct Driver {
    core: Rc<Core>,
    client: reqwest::Client,
}

impl Driver {
    /// Creates a driver without starting it.
    pub fn new(core: Rc<Core>) -> Result<Self> {
        let client = web::client(HttpSettings {
            connect_timeout: Some(CONNECT_TIMEOUT),
            ..HttpSettings::default()
        })?;
        Ok(Self { core, client })
    }

    /// Logs the start. An address that libmesos does not accept ends the scheduler.
    pub fn start(&self) -> bool {
        let address = self.core.flags.text("mesos_master_address");
        log_info(
            THREAD,
            SERVICE,
            &format!("Connecting to mesos master: {address}"),
        );
        log_warn(
            THREAD,
            SERVICE,
            "Connecting to master without authentication!",
        );
        match &self.core.state.borrow().framework_id {
            Some(id) => log_info(
                THREAD,
                SERVICE,
                &format!("Found persisted framework ID: Optional[{id}]"),
            ),
            None => {
                log_warn(
                    THREAD,
                    SERVICE,
                    "Did not find a persisted framework ID, connecting as a new framework.",
                );
            }
        }
        if let Err(why) = check_master_address(address) {
            mesos_error(
                "sched.cpp:1959",
                &format!("Error creating master detector: {why}"),
            );
            let text = format!(
                "Received error message: Failed to create a master detector for '{address}': {why}"
            );
            log_error("Thread-driver", HANDLER, &text);
            log_info(THREAD, SERVICE, "Driver started with code DRIVER_ABORTED");
            return false;
        }
        log_info(THREAD, SERVICE, "Driver started with code DRIVER_RUNNING");
        true
    }

    /// Registers and reconciles until it is dropped.
    pub async fn run(&self, mut requests: mpsc::Receiver<DriverRequest>) {
        let mut active = false;
        loop {
            let master = self.find_master().await;
            let Some(registered) = self.register(&master).await else {
                sleep(RETRY_INTERVAL).await;
                continue;
            };
            if !active {
                active = self.activate(&registered).await;
                if !active {
                    return;
                }
            }
            let leader = RegisteredLeader {
                core: &self.core,
                driver: self,
                master: &master,
                framework_id: &registered.framework_id,
            };
            tokio::select! {
                () = self.hold_connection(&master, &registered.framework_id) => {}
                _ = leader.serve(&mut requests) => {}
            }
            self.core.registered.set(false);
            self.core.count("scheduler_framework_disconnects", 1);
            log_warn("Thread-driver", HANDLER, "Framework disconnected.");
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Returns the master's `host:port`, once there is one.
    async fn find_master(&self) -> String {
        let address = self.core.flags.text("mesos_master_address");
        let Some(rest) = address.strip_prefix("zk://") else {
            return address.to_owned();
        };
        let (endpoints, path) = rest.split_once('/').unwrap_or((rest, ""));
        let members = endpoints.rsplit('@').next().unwrap_or(endpoints);
        loop {
            // The machine of each of them may be dead.
            for member in members.split(',') {
                // An isolated scheduler looks for a master where nobody listens. Asking the port first keeps that
                // cheap.
                let listens = timeout(CONNECT_TIMEOUT / 4, TcpStream::connect(member)).await;
                if matches!(listens, Ok(Ok(_)))
                    && let Some(master) = detect_master(member, &format!("/{path}")).await
                {
                    mesos_info(
                        "sched.cpp:336",
                        &format!("New master detected at master@{master}"),
                    );
                    return master;
                }
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    async fn register(&self, master: &str) -> Option<RegisterResponse> {
        let (flags, release) = (&self.core.flags, self.core.plan.release);
        let request = RegisterRequest {
            framework_id: self.core.state.borrow().framework_id.clone(),
            name: if release.is_old() {
                release.framework_name()
            } else {
                flags.text("framework_name")
            }
            .to_owned(),
            hostname: self.core.own.address.clone(),
            webui_url: format!("http://{}", self.core.own.http_address()),
            failover_timeout: flags.time("framework_failover_timeout").as_secs_f64(),
        };
        let response = self.post(master, "register", &request).await?;
        if !response.status().is_success() {
            let why = response.text().await.unwrap_or_default();
            log_error(
                "Thread-driver",
                HANDLER,
                &format!("Received error message: {why}"),
            );
            log_exit();
            return self.core.fail().await;
        }
        web::decode(response).await
    }

    /// The first registration makes the leader active.
    async fn activate(&self, registered: &RegisterResponse) -> bool {
        let id = &registered.framework_id;
        if self.core.lifecycle.get() != SchedulerLifecycle::LeaderAwaitingRegistration {
            return false;
        }
        self.core.registered.set(true);
        let master = &registered.master;
        let text = if registered.again {
            format!("Framework re-registered with master {master}")
        } else {
            format!("Registered with ID value: \"{id}\"\n, master: {master}")
        };
        log_info("Thread-driver", HANDLER, &text);
        if self.core.state.borrow().framework_id.as_deref() != Some(id) {
            let op = field(1, field(1, id.as_str()));
            if self.core.transact(vec![op]).await.is_err() {
                return false;
            }
        }
        self.core
            .set_lifecycle("RegisteredEventSink", SchedulerLifecycle::Active);
        if let Some(election) = self.core.election.get()
            && election.advertise().await.is_err()
        {
            log_error(
                "main",
                "SchedulerLifecycle",
                "Failed to advertise leader, shutting down.",
            );
            self.core.request_exit(ExitReason::Failed);
            return false;
        }
        true
    }

    /// Keeps the connection by which the master knows that this scheduler is alive.
    async fn hold_connection(&self, master: &str, id: &str) {
        let url = format!("http://{master}/practice/link");
        if let Ok(body) = serde_json::to_vec(id) {
            // It ends only when the connection does.
            let _ = self.client.post(url).body(body).send().await;
        }
    }

    /// Sends a request to the practice master.
    pub async fn post(
        &self,
        master: &str,
        endpoint: &str,
        request: &impl Serialize,
    ) -> Option<reqwest::Response> {
        let url = format!("http://{master}/practice/{endpoint}");
        let body = serde_json::to_vec(request).ok()?;
        self.client
            .post(url)
            .timeout(CALL_TIMEOUT)
            .body(body)
            .send()
            .await
            .ok()
    }
}

/// Converts a scheduler's task to the master's format.
pub fn master_task(task: &Struct, framework_id: &str, since_ms: i64) -> MasterTask {
    let assigned = struct_of(task, 1);
    let mut result = MasterTask {
        id: task_id(task),
        name: job_path(&task_job(task)),
        framework_id: framework_id.to_owned(),
        slave_id: text(&assigned, 2),
        hostname: text(&assigned, 3),
        state: "TASK_RUNNING".to_owned(),
        since: since_ms as f64 / 1000.0,
        ..MasterTask::default()
    };
    for resource in task_config(task)
        .into_iter()
        .flat_map(|config| structs(config, 32))
    {
        match resource.fields.first() {
            Some((1, Value::Double(cpus))) => result.cpus = *cpus,
            Some((2, Value::I64(ram))) => result.mem = *ram as f64,
            Some((3, Value::I64(disk))) => result.disk = *disk as f64,
            _ => {}
        }
    }
    result
}

/// Logs that the driver has ended.
pub fn log_exit() {
    log_info(
        "BlockingDriverJoin",
        "SchedulerLifecycle",
        "Driver exited, terminating lifecycle.",
    );
}

/// Asks one server of ZooKeeper for the master's `host:port`.
async fn detect_master(endpoint: &str, path: &str) -> Option<String> {
    let client = zookeeper_client::Client::connector()
        .with_session_timeout(zookeeper::SESSION_TIMEOUT)
        .with_connection_timeout(CONNECT_TIMEOUT)
        .with_fail_eagerly()
        .connect(endpoint)
        .await
        .ok()?;
    let names = client.list_children(path).await.ok()?;
    let first = names
        .iter()
        .filter(|name| name.starts_with("json.info_"))
        .min()?;
    let (data, _) = client.get_data(&format!("{path}/{first}")).await.ok()?;
    zookeeper::address_in(&data, "/address", "ip")
}
