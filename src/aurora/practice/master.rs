//! The Mesos master of a practice cluster. It knows which tasks run.
//!
//! Its `/state` has the shape of a real master's. Schedulers talk to it through plain JSON endpoints under
//! `/practice/`, since their libprocess is not real. It saves its state before it answers, so tasks survive its
//! restart. Like a real master, it then knows only what the agents report, and accepts any framework id again.
//!
//! It does not make offers and has no agents that could refuse anything.

use std::{
    cell::RefCell,
    collections::BTreeMap,
    fmt::Display,
    io::Write as _,
    path::Path,
    rc::Rc,
    time::{Duration, Instant},
};

use hyper::{Method, StatusCode};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::{net::TcpListener, sync::Notify, task::LocalSet};

use super::{
    error::{IoContext as _, Result},
    layout::Layout,
    plan::{ClusterPlan, LOOPBACK, now_ms, read_json, write_json},
    scheduler::uuid_from,
    web::{self, HttpRequest, HttpResponse},
    zookeeper,
};

/// How long the master lists a run of the GC executor after a scheduler of 0.8 has registered.
const GC_RUN_SECONDS: f64 = 15.0;
/// Ended tasks that are remembered, as the real master's default for one framework.
const COMPLETED_MAX: usize = 1000;
/// Time between attempts to reach a `ZooKeeper` that is down.
const ANNOUNCE_INTERVAL: Duration = Duration::from_secs(1);
/// The time that real agents need to reconnect to a restarted master.
const AGENTS_RECONNECT: Duration = Duration::from_secs(10);

/// The master's state.
#[derive(Default, Serialize, Deserialize)]
pub struct PracticeMasterState {
    /// Its own id, the prefix of the frameworks' ids.
    pub id: String,
    /// Frameworks by id.
    pub frameworks: BTreeMap<String, PracticeFramework>,
    /// Frameworks that were removed permanently.
    pub removed: BTreeMap<String, PracticeFramework>,
    /// Agents: host names by id.
    #[serde(default)]
    pub agents: BTreeMap<String, String>,
    /// Running tasks by id.
    pub tasks: BTreeMap<String, MasterTask>,
    /// Ended tasks, oldest first.
    pub ended: Vec<MasterTask>,
    /// Whether a process has served this state. The next one is then a restarted master.
    #[serde(default)]
    pub was_served: bool,
}

impl PracticeMasterState {
    /// Forgets what a real master keeps only in memory. The agents report the running tasks and their frameworks.
    pub fn restart(&mut self, random: &mut fastrand::Rng) {
        self.id = uuid_from(random);
        self.removed.clear();
        self.ended.clear();
        let tasks = &self.tasks;
        self.frameworks
            .retain(|id, _| tasks.values().any(|task| task.framework_id == *id));
        for framework in self.frameworks.values_mut() {
            *framework = PracticeFramework {
                name: std::mem::take(&mut framework.name),
                webui_url: std::mem::take(&mut framework.webui_url),
                failover_timeout: framework.failover_timeout,
                ..PracticeFramework::default()
            };
        }
    }

    /// Returns the running tasks of a framework.
    fn tasks_of(&self, framework_id: &str) -> impl Iterator<Item = &MasterTask> {
        self.tasks
            .values()
            .filter(move |task| task.framework_id == framework_id)
    }
}

/// A framework.
#[derive(Default, Serialize, Deserialize)]
pub struct PracticeFramework {
    /// Its name, `Aurora`.
    pub name: String,
    /// Its scheduler's host name.
    pub hostname: String,
    /// Its scheduler's web page.
    pub webui_url: String,
    /// When it first registered with this master, seconds since the epoch; 0 if only agents have reported it.
    pub registered_time: f64,
    /// When it last registered again.
    pub reregistered_time: f64,
    /// When it was removed; 0 until then, even if its scheduler is disconnected.
    pub unregistered_time: f64,
    /// How many seconds it may stay disconnected.
    pub failover_timeout: f64,
}

/// A task as the master sees it.
#[derive(Default, Serialize, Deserialize)]
pub struct MasterTask {
    pub id: String,
    /// Its name: `role/environment/job`.
    pub name: String,
    pub framework_id: String,
    /// The agent on which it runs.
    pub slave_id: String,
    /// The name of that host.
    pub hostname: String,
    /// `TASK_RUNNING`, `TASK_KILLED`, …
    pub state: String,
    /// When it began to run, seconds since the epoch.
    pub since: f64,
    /// When it ended.
    pub until: Option<f64>,
    /// Why it ended.
    pub reason: Option<String>,
    pub cpus: f64,
    /// Memory in MiB.
    pub mem: f64,
    /// Disk in MiB.
    pub disk: f64,
}

/// Registers a scheduler, with its earlier framework id if it has one.
#[derive(Serialize, Deserialize)]
pub struct RegisterRequest {
    /// The id from its storage, if there was one.
    pub framework_id: Option<String>,
    /// Its framework's name.
    pub name: String,
    /// The machine on which it runs.
    pub hostname: String,
    /// Its web page.
    pub webui_url: String,
    /// How many seconds it may stay disconnected.
    pub failover_timeout: f64,
}

/// The answer to a registration.
#[derive(Serialize, Deserialize)]
pub struct RegisterResponse {
    pub framework_id: String,
    /// Whether it was known before.
    pub again: bool,
    /// The master, as it is printed.
    pub master: String,
}

/// Asks for the state of these tasks, or of all that run if there are none.
#[derive(Serialize, Deserialize)]
pub struct ReconcileRequest {
    pub framework_id: String,
    /// The tasks; `None` is the implicit form.
    pub task_ids: Option<Vec<String>>,
}

/// A task and its state.
#[derive(Serialize, Deserialize)]
pub struct TaskStatus {
    pub task_id: String,
    /// `TASK_RUNNING`, `TASK_LOST`, …
    pub state: String,
}

impl TaskStatus {
    fn new(task_id: &str, state: &str) -> Self {
        Self {
            task_id: task_id.to_owned(),
            state: state.to_owned(),
        }
    }
}

/// Ends a task.
#[derive(Serialize, Deserialize)]
pub struct KillRequest {
    framework_id: String,
    task_id: String,
    reason: String,
}

impl KillRequest {
    pub fn new(framework_id: &str, task_id: &str, reason: &str) -> Self {
        Self {
            framework_id: framework_id.to_owned(),
            task_id: task_id.to_owned(),
            reason: reason.to_owned(),
        }
    }
}

/// Starts tasks.
#[derive(Serialize, Deserialize)]
pub struct LaunchRequest {
    pub tasks: Vec<MasterTask>,
}

/// Runs the master until it is killed.
pub fn run(dir: &Path) -> Result<()> {
    let layout = Layout::new(dir);
    let plan = ClusterPlan::read(&layout)?;
    let runtime = web::runtime(dir)?;
    LocalSet::new().block_on(&runtime, serve(layout, plan))
}

async fn serve(layout: Layout, plan: ClusterPlan) -> Result<()> {
    let mut state: PracticeMasterState = read_json(&layout.master_state())?;
    let mut agents_away = Duration::ZERO;
    if std::mem::replace(&mut state.was_served, true) {
        state.restart(&mut fastrand::Rng::new());
        agents_away = plan.compress_time(AGENTS_RECONNECT);
    }
    write_json(&layout.master_state(), &state)?;
    // The supervisor waits for this port, so it is opened last.
    if let Some(session) = announce(&plan).await? {
        tokio::task::spawn_local(keep_announced(plan.clone(), session));
    }
    let listener = TcpListener::bind((plan.address(), plan.master_port))
        .await
        .context("listening for", layout.master())?;
    let master = Rc::new(PracticeMaster {
        started: now_seconds(),
        agents_back_at: Instant::now() + agents_away,
        layout,
        plan,
        state: RefCell::new(state),
        connections: RefCell::default(),
        torn_down: Notify::new(),
        task_lists: RefCell::default(),
    });
    let _server = web::serve(
        listener,
        Rc::new(move |request| {
            let master = Rc::clone(&master);
            Box::pin(async move { Some(master.handle(request).await) })
        }),
    );
    std::future::pending().await
}

/// Writes the master's address into ZooKeeper, where schedulers and agents look for it.
async fn announce(plan: &ClusterPlan) -> Result<Option<zookeeper_client::Client>> {
    let Some(client) = zookeeper::connect(plan).await? else {
        return Ok(None);
    };
    zookeeper::make_path(&client, "/mesos").await?;
    let info = json!({
        "address": { "hostname": "localhost", "ip": plan.address(), "port": plan.master_port },
        "hostname": "localhost",
        "id": format!("{}-master", plan.cluster),
        "ip": 16_777_343,
        "pid": format!("master@{}:{}", plan.address(), plan.master_port),
        "port": plan.master_port,
        "version": plan.release.mesos_version(),
    });
    zookeeper::announce(&client, "/mesos/json.info_", info.to_string().as_bytes()).await?;
    Ok(Some(client))
}

/// Announces the master again whenever its ZooKeeper session has ended. Otherwise no scheduler could find it or
/// register.
async fn keep_announced(plan: ClusterPlan, mut session: zookeeper_client::Client) {
    loop {
        let mut states = session.state_watcher();
        while !session.state().is_terminated() {
            states.changed().await;
        }
        session = loop {
            match announce(&plan).await {
                Ok(Some(client)) => break client,
                Ok(None) | Err(_) => tokio::time::sleep(ANNOUNCE_INTERVAL).await,
            }
        };
    }
}

fn tasks_placeholder(framework_id: &str) -> Value {
    format!("the tasks of {framework_id}").into()
}

/// The status and text of a refused request.
type ErrorResponse = (StatusCode, String);

struct PracticeMaster {
    layout: Layout,
    plan: ClusterPlan,
    started: f64,
    /// When the agents have reconnected after a restart.
    agents_back_at: Instant,
    state: RefCell<PracticeMasterState>,
    /// How many connections each framework's scheduler has open.
    connections: RefCell<BTreeMap<String, u32>>,
    /// Signals that a framework was removed.
    torn_down: Notify,
    /// The running tasks of each framework in JSON, until they change.
    task_lists: RefCell<BTreeMap<String, String>>,
}

impl PracticeMaster {
    async fn handle(self: Rc<Self>, request: HttpRequest) -> HttpResponse {
        let path = request
            .path
            .strip_prefix("/master")
            .unwrap_or(&request.path)
            .trim_end_matches('/');
        if request.method == Method::GET {
            return match path {
                "/state" | "/version" if self.plan.release.is_old() => {
                    web::empty(StatusCode::NOT_FOUND)
                }
                "/state" | "/state.json" => {
                    web::plain(StatusCode::OK, "application/json", self.state_page())
                }
                "/health" => web::empty(StatusCode::OK),
                "/redirect" => web::redirect(&format!("//localhost:{}", self.plan.master_port)),
                "/metrics/snapshot" => web::json(&self.metrics_json()),
                "/version" => web::json(&json!({ "version": self.plan.release.mesos_version() })),
                _ => web::empty(StatusCode::NOT_FOUND),
            };
        }
        self.post(path, &request)
            .await
            .unwrap_or_else(|(status, why)| web::plain(status, "text/plain", why))
    }

    async fn post(
        self: &Rc<Self>,
        path: &str,
        request: &HttpRequest,
    ) -> Result<HttpResponse, ErrorResponse> {
        match path {
            "/practice/register" => self.register(parse(request)?),
            "/practice/reconcile" => Ok(web::json(&self.reconcile(&parse(request)?))),
            "/practice/kill" => self.kill(&parse(request)?),
            "/practice/launch" => self.launch(parse(request)?),
            "/practice/link" => self.hold_connection(parse(request)?).await,
            "/teardown" => self.tear_down(&request.body),
            _ => Err((StatusCode::NOT_FOUND, String::new())),
        }
    }

    fn are_agents_back(&self) -> bool {
        Instant::now() >= self.agents_back_at
    }

    fn metrics_json(&self) -> Value {
        let (state, active) = (self.state.borrow(), self.active_frameworks());
        let (frameworks, tasks) = if self.are_agents_back() {
            (state.frameworks.len(), state.tasks.len())
        } else {
            (active, 0)
        };
        json!({
            "master/elected": 1.0,
            "master/uptime_secs": now_seconds() - self.started,
            "master/frameworks_active": active,
            "master/frameworks_inactive": frameworks - active,
            "master/tasks_running": tasks as f64,
        })
    }

    /// Counts the frameworks whose scheduler is connected.
    fn active_frameworks(&self) -> usize {
        self.state
            .borrow()
            .frameworks
            .keys()
            .filter(|id| self.is_connected(id))
            .count()
    }

    fn is_connected(&self, id: &str) -> bool {
        self.connections.borrow().get(id).copied().unwrap_or(0) > 0
    }

    fn save(&self) -> Result<(), ErrorResponse> {
        write_json(&self.layout.master_state(), &*self.state.borrow()).map_err(conflict)
    }

    fn register(&self, request: RegisterRequest) -> Result<HttpResponse, ErrorResponse> {
        let mut state = self.state.borrow_mut();
        let id = request.framework_id.unwrap_or_else(|| {
            let next = state.frameworks.len() + state.removed.len();
            format!("{}-{next:04}", state.id)
        });
        if state.removed.contains_key(&id) {
            return Err(conflict("Framework has been removed"));
        }
        let is_known = state.frameworks.contains_key(&id);
        let framework = state.frameworks.entry(id.clone()).or_default();
        if framework.registered_time == 0.0 {
            framework.registered_time = now_seconds();
        }
        framework.reregistered_time = now_seconds();
        framework.name = request.name;
        framework.hostname = request.hostname;
        framework.webui_url = request.webui_url;
        framework.failover_timeout = request.failover_timeout;
        drop(state);
        self.save()?;
        let master = format!(
            "id: \"{}\" ip: 16777343 port: {}",
            self.state.borrow().id,
            self.plan.master_port
        );
        Ok(web::json(&RegisterResponse {
            framework_id: id,
            again: is_known,
            master,
        }))
    }

    /// Counts a scheduler as connected while this request is open. Responds only if its framework is removed.
    async fn hold_connection(self: &Rc<Self>, id: String) -> Result<HttpResponse, ErrorResponse> {
        *self.connections.borrow_mut().entry(id.clone()).or_default() += 1;
        let link = ConnectionGuard {
            master: Rc::clone(self),
            id,
        };
        while !self.state.borrow().removed.contains_key(&link.id) {
            self.torn_down.notified().await;
        }
        Err(conflict("Framework has been removed"))
    }

    /// Removes a framework, as an operator does by hand with `frameworkId=ID`. Its tasks are killed, and the id can
    /// never register again.
    fn tear_down(&self, body: &[u8]) -> Result<HttpResponse, ErrorResponse> {
        let text = std::str::from_utf8(body).unwrap_or_default().trim();
        let id = text
            .strip_prefix("frameworkId=")
            .ok_or_else(|| bad_request("Missing 'frameworkId' query parameter"))?;
        let mut state = self.state.borrow_mut();
        let mut framework = state
            .frameworks
            .remove(id)
            .ok_or_else(|| bad_request("No framework found with specified ID"))?;
        framework.unregistered_time = now_seconds();
        state.removed.insert(id.to_owned(), framework);
        let tasks: Vec<_> = state.tasks_of(id).map(|task| task.id.clone()).collect();
        drop(state);
        for task in tasks {
            self.kill(&KillRequest::new(id, &task, "its framework was torn down"))?;
        }
        self.save()?;
        self.torn_down.notify_waiters();
        Ok(web::empty(StatusCode::OK))
    }

    fn reconcile(&self, request: &ReconcileRequest) -> Vec<TaskStatus> {
        let state = self.state.borrow();
        match &request.task_ids {
            None => state
                .tasks_of(&request.framework_id)
                .map(|task| TaskStatus::new(&task.id, &task.state))
                .collect(),
            Some(ids) => ids
                .iter()
                .map(|id| {
                    TaskStatus::new(
                        id,
                        state.tasks.get(id).map_or("TASK_LOST", |task| &task.state),
                    )
                })
                .collect(),
        }
    }

    fn kill(&self, request: &KillRequest) -> Result<HttpResponse, ErrorResponse> {
        let Some(mut task) = self.state.borrow_mut().tasks.remove(&request.task_id) else {
            return Ok(web::empty(StatusCode::OK));
        };
        task.state = "TASK_KILLED".to_owned();
        task.until = Some(now_seconds());
        task.reason = Some(request.reason.clone());
        let line = json!({
            "time": jiff::Timestamp::now().to_string(),
            "task_id": task.id,
            "name": task.name,
            "framework_id": request.framework_id,
            "reason": request.reason,
        });
        {
            let mut state = self.state.borrow_mut();
            state.ended.push(task);
            let excess = state.ended.len().saturating_sub(COMPLETED_MAX);
            state.ended.drain(..excess);
        }
        self.task_lists.take();
        // Thousands of kills cannot each write a large state. The next start of a task saves them.
        if self.plan.tasks.is_none() {
            self.save()?;
        }
        std::fs::OpenOptions::new()
            .create(true)
            .append(true)
            .open(self.layout.master_kills())
            .and_then(|mut file| file.write_all(format!("{line}\n").as_bytes()))
            .map_err(conflict)?;
        Ok(web::empty(StatusCode::OK))
    }

    /// Starts tasks; the answer names those that are refused.
    fn launch(&self, request: LaunchRequest) -> Result<HttpResponse, ErrorResponse> {
        let mut refused = Vec::new();
        let mut state = self.state.borrow_mut();
        for mut task in request.tasks {
            if state.tasks.contains_key(&task.id) {
                refused.push(TaskStatus::new(&task.id, "TASK_ERROR"));
                continue;
            }
            task.state = "TASK_RUNNING".to_owned();
            task.since = now_seconds();
            state.tasks.insert(task.id.clone(), task);
        }
        drop(state);
        self.task_lists.take();
        self.save()?;
        Ok(web::json(&refused))
    }

    /// The running tasks are added as text, because a tree of them needs ten times the memory.
    fn state_page(&self) -> String {
        let (state, mut lists) = (self.state.borrow(), self.task_lists.borrow_mut());
        state.frameworks.keys().chain(state.removed.keys()).fold(
            self.state_json().to_string(),
            |page, id| {
                let list = lists.entry(id.clone()).or_insert_with(|| {
                    state
                        .tasks_of(id)
                        .map(|task| task_json(task).to_string())
                        .collect::<Vec<_>>()
                        .join(",")
                });
                page.replacen(&tasks_placeholder(id).to_string(), list, 1)
            },
        )
    }

    fn state_json(&self) -> Value {
        let state = self.state.borrow();
        let are_agents_back = self.are_agents_back();
        let [frameworks, completed] =
            [&state.frameworks, &state.removed].map(|frameworks_by_id| -> Vec<Value> {
                frameworks_by_id
                    .iter()
                    .filter(|(_, framework)| are_agents_back || framework.registered_time > 0.0)
                    .map(|(id, framework)| {
                        self.framework_json(&state, id, framework, are_agents_back)
                    })
                    .collect()
            });
        let mut on_agent = BTreeMap::<_, Vec<_>>::new();
        for task in state.tasks.values() {
            on_agent.entry(&task.slave_id).or_default().push(task);
        }
        let (mut slaves, mut recovered) = (Vec::new(), Vec::new());
        for (id, host) in &state.agents {
            if are_agents_back {
                slaves.push(self.agent_json(on_agent.get(id).map_or(&[], Vec::as_slice), id, host));
            } else {
                recovered.push(json!({ "id": id, "hostname": host, "port": 5051 }));
            }
        }
        let pid = format!("master@{}:{}", self.plan.address(), self.plan.master_port);
        self.in_own_release(json!({
            "version": self.plan.release.mesos_version(),
            "start_time": self.started,
            "elected_time": self.started,
            "id": state.id,
            "pid": pid,
            "hostname": "localhost",
            "cluster": self.plan.cluster,
            "leader": pid,
            "leader_info": { "id": state.id, "hostname": "localhost", "port": self.plan.master_port, "pid": pid },
            "activated_slaves": slaves.len(),
            "deactivated_slaves": 0,
            "unreachable_slaves": 0,
            "flags": { "cluster": self.plan.cluster, "port": self.plan.master_port.to_string() },
            "slaves": slaves,
            "frameworks": frameworks,
            "completed_frameworks": completed,
            "recovered_slaves": recovered,
            "orphan_tasks": [],
            "unregistered_frameworks": [],
        }))
    }

    /// Removes the members that an old master does not have.
    fn in_own_release(&self, mut object: Value) -> Value {
        const LATER: [&str; 7] = [
            "leader_info",
            "unreachable_slaves",
            "recovered_slaves",
            "connected",
            "recovered",
            "capabilities",
            "unreachable_tasks",
        ];
        if let Some(members) = object
            .as_object_mut()
            .filter(|_| self.plan.release.is_old())
        {
            members.retain(|name, _| !LATER.contains(&name.as_str()));
        }
        object
    }

    fn agent_json(&self, tasks: &[&MasterTask], id: &str, host: &str) -> Value {
        let (cpus, mem, disk) = tasks
            .iter()
            .fold((0.0, 0.0, 0.0), |(cpus, mem, disk), task| {
                (cpus + task.cpus, mem + task.mem, disk + task.disk)
            });
        json!({
            "id": id,
            "hostname": host,
            "pid": format!("slave(1)@{LOOPBACK}:5051"),
            "port": 5051,
            "registered_time": self.started,
            "resources": { "cpus": 64.0, "mem": 262_144.0, "disk": 1_048_576.0, "gpus": 0.0 },
            "used_resources": { "cpus": cpus, "mem": mem, "disk": disk, "gpus": 0.0 },
            "attributes": { "host": host },
            "active": true,
            "version": self.plan.release.mesos_version(),
            "capabilities": [],
        })
    }

    fn framework_json(
        &self,
        state: &PracticeMasterState,
        id: &str,
        framework: &PracticeFramework,
        are_agents_back: bool,
    ) -> Value {
        let linked = self.is_connected(id);
        let mut tasks = Vec::from_iter(are_agents_back.then(|| tasks_placeholder(id)));
        let is_collecting = self.plan.release.is_old()
            && linked
            && now_seconds() < framework.reregistered_time + GC_RUN_SECONDS;
        if let Some(task) = state.tasks_of(id).next().filter(|_| is_collecting) {
            tasks.push(json!({
                "id": format!("system-gc-{}", state.id),
                "name": "system-gc",
                "framework_id": id,
                "executor_id": "aurora.gc",
                "slave_id": task.slave_id,
                "state": "TASK_RUNNING",
            }));
        }
        let ended: Vec<Value> = state
            .ended
            .iter()
            .filter(|task| task.framework_id == id)
            .map(task_json)
            .collect();
        self.in_own_release(json!({
            "id": id,
            "name": framework.name,
            "hostname": framework.hostname,
            "webui_url": framework.webui_url,
            "pid": format!("scheduler-{id}@{LOOPBACK}"),
            "user": "aurora",
            "role": "*",
            "checkpoint": true,
            "active": linked,
            "connected": linked,
            "recovered": framework.registered_time == 0.0,
            "capabilities": [],
            "failover_timeout": framework.failover_timeout,
            "registered_time": framework.registered_time,
            "reregistered_time": framework.reregistered_time,
            "unregistered_time": framework.unregistered_time,
            "offers": [],
            "executors": [],
            "tasks": tasks,
            "completed_tasks": ended,
            "unreachable_tasks": [],
        }))
    }
}

struct ConnectionGuard {
    master: Rc<PracticeMaster>,
    id: String,
}

impl Drop for ConnectionGuard {
    fn drop(&mut self) {
        if let Some(count) = self.master.connections.borrow_mut().get_mut(&self.id) {
            *count = count.saturating_sub(1);
        }
    }
}

fn task_json(task: &MasterTask) -> Value {
    let mut statuses = vec![json!({ "state": "TASK_RUNNING", "timestamp": task.since })];
    statuses.extend(
        task.until
            .map(|until| json!({ "state": task.state, "timestamp": until })),
    );
    json!({
        "id": task.id,
        "name": task.name,
        "framework_id": task.framework_id,
        "executor_id": format!("thermos-{}", task.id),
        "slave_id": task.slave_id,
        "state": task.state,
        "resources": { "cpus": task.cpus, "mem": task.mem, "disk": task.disk, "gpus": 0 },
        "role": "*",
        "statuses": statuses,
        "labels": [{ "key": "org.apache.aurora.metadata.practice", "value": "true" }],
        "discovery": { "visibility": "CLUSTER", "name": task.name.replace('/', ".") },
    })
}

fn parse<T: serde::de::DeserializeOwned>(request: &HttpRequest) -> Result<T, ErrorResponse> {
    request.json().map_err(bad_request)
}

fn bad_request(why: impl Display) -> ErrorResponse {
    (StatusCode::BAD_REQUEST, why.to_string())
}

fn conflict(why: impl Display) -> ErrorResponse {
    (StatusCode::CONFLICT, why.to_string())
}

fn now_seconds() -> f64 {
    now_ms() as f64 / 1000.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restarted_master_knows_only_the_frameworks_of_running_tasks() {
        let framework = |id: &str| {
            let framework = PracticeFramework {
                name: "Aurora".to_owned(),
                registered_time: 1.0,
                ..PracticeFramework::default()
            };
            (id.to_owned(), framework)
        };
        let task = MasterTask {
            framework_id: "busy".to_owned(),
            ..MasterTask::default()
        };
        let mut state = PracticeMasterState {
            id: "first".to_owned(),
            frameworks: [framework("busy"), framework("idle")].into(),
            removed: [framework("removed")].into(),
            tasks: [("task".to_owned(), task)].into(),
            ..PracticeMasterState::default()
        };
        state.restart(&mut fastrand::Rng::with_seed(1));
        let known = state.frameworks.iter();
        let known: Vec<_> = known
            .map(|(id, framework)| (id.as_str(), framework.registered_time > 0.0))
            .collect();
        assert_eq!(known, [("busy", false)]);
        assert!(state.removed.is_empty() && state.id != "first");
    }
}
