//! `cluster.json`, the settings of a cluster, and `pids.json`, its running processes.
//!
//! The first is written once, before anything starts. The supervisor writes the second again whenever it starts a
//! process. It identifies a process by its id and start time, because the system uses ids again.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::Write as _,
    path::{Path, PathBuf},
    time::Duration,
};

use rustix::process::{Pid, Signal, kill_process};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{
    Release,
    error::{IoContext as _, PracticeError, Result},
    layout::{Layout, SchedulerHome},
    options::{Machines, Scenario},
};

/// The address of everything that runs on this machine.
pub const LOOPBACK: &str = "127.0.0.1";
/// The address that represents the outside network.
pub const OUTSIDE: &str = "127.0.0.2";

/// The settings of a cluster.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClusterPlan {
    /// The version of the file format.
    pub format: u32,
    /// The cluster's name.
    pub cluster: String,
    /// Its damage; `None` if it is secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scenario: Option<Scenario>,
    #[serde(default)]
    pub release: Release,
    /// The seed of its content.
    pub seed: u64,
    /// The number of tasks of a large cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tasks: Option<usize>,
    /// Whether cron, an update and a crashing job keep changing tasks.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub busy: bool,
    /// Whether its inventory has commands that block a start.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub blocks_starts: bool,
    /// Whether periodic snapshots and backups come in real time. A snapshot truncates the log.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub slow_snapshots: bool,
    /// The factor by which waits are shortened.
    pub speed: f64,
    /// The binary that runs it.
    pub program: PathBuf,
    /// When its history ends, milliseconds since the epoch.
    pub created_ms: i64,
    /// The user who owns the cluster's files.
    pub user: String,
    /// Votes needed in the log.
    pub quorum: usize,
    /// The Mesos master's port.
    pub master_port: u16,
    /// A port that nobody listens on, for the master address of isolated schedulers.
    pub dead_port: u16,
    /// The client port of this cluster's own ZooKeeper, if it has one.
    pub zookeeper_port: Option<u16>,
    /// The schedulers' machines, if they do not run on this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub machines: Option<Machines>,
    /// The schedulers, in order.
    pub schedulers: Vec<PlannedScheduler>,
}

/// A scheduler's name, address and ports.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PlannedScheduler {
    /// `s1`, `s2`, …
    pub name: String,
    #[serde(default = "loopback")]
    pub address: String,
    /// Its HTTP port; on this machine also on [`OUTSIDE`].
    pub http_port: u16,
    /// Its libprocess port, on which the replicas talk.
    pub libprocess_port: u16,
}

impl PlannedScheduler {
    /// Its HTTP port with its address.
    pub fn http_address(&self) -> String {
        format!("{}:{}", self.address, self.http_port)
    }

    /// Its libprocess port with its address.
    pub fn libprocess_address(&self) -> String {
        format!("{}:{}", self.address, self.libprocess_port)
    }
}

fn loopback() -> String {
    LOOPBACK.to_owned()
}

/// A process that was started.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct StartedProcess {
    pub pid: i32,
    /// Its start time in clock ticks since boot, as in field 22 of `/proc/PID/stat`.
    pub start: u64,
}

/// The processes of a cluster.
#[derive(Default, Serialize, Deserialize)]
pub struct Pids {
    pub supervisor: Option<StartedProcess>,
    /// The program that started the cluster, and will stop it.
    #[serde(default)]
    pub starter: Option<StartedProcess>,
    /// The supervisor's children by name.
    pub children: BTreeMap<String, StartedProcess>,
}

impl ClusterPlan {
    /// The keys of an inventory's service that block a start.
    pub fn block_keys(&self, layout: &Layout) -> Vec<(&'static str, serde_json::Value)> {
        if !self.blocks_starts {
            return Vec::new();
        }
        let file = layout
            .home("{{ host.name }}")
            .no_start_file()
            .display()
            .to_string();
        vec![
            ("hold", serde_json::json!(["touch", file])),
            ("release", serde_json::json!(["rm", "-f", file])),
            ("hold_keeps_running", true.into()),
        ]
    }

    /// Reads the plan of a cluster.
    pub fn read(layout: &Layout) -> Result<Self> {
        let path = layout.plan();
        if !path.exists() {
            return Err(PracticeError::NoCluster(layout.dir().to_owned()));
        }
        read_json(&path)
    }

    /// The size of the log's frames. Every snapshot needs several, as on a real site.
    pub fn frame_bytes(&self) -> usize {
        (self.tasks.unwrap_or(0) / 1000).clamp(1, 256) * 2048
    }

    /// Lengthens a time for the work on a large state.
    pub fn for_size(&self, time: Duration) -> Duration {
        time * (1 + self.tasks.unwrap_or(0) as u32 / 5_000)
    }

    /// The scheduler with this name.
    pub fn scheduler(&self, name: &str) -> Option<&PlannedScheduler> {
        self.schedulers
            .iter()
            .find(|scheduler| scheduler.name == name)
    }

    /// The plan and the scheduler that a home belongs to.
    pub fn for_home(home: &SchedulerHome) -> Result<(Layout, Self, PlannedScheduler)> {
        let none = || PracticeError::NoCluster(home.dir().to_owned());
        let layout = Layout::new(home.dir().parent().ok_or_else(none)?);
        let name = home
            .dir()
            .file_name()
            .and_then(|name| name.to_str())
            .ok_or_else(none)?;
        let plan = Self::read(&layout)?;
        let scheduler = plan.scheduler(name).cloned().ok_or_else(none)?;
        Ok((layout, plan, scheduler))
    }

    /// Shortens a wait of a real cluster by this cluster's speed. A limit that declares a failure keeps its length,
    /// because the processor is no faster.
    pub fn compress_time(&self, real: Duration) -> Duration {
        real.div_f64(self.speed)
    }

    /// Returns the address of the Mesos master.
    pub fn address(&self) -> &str {
        self.machines
            .as_ref()
            .map_or(LOOPBACK, |machines| &machines.here)
    }

    /// The servers of ZooKeeper, if there are any.
    pub fn zookeeper(&self) -> Option<String> {
        let external = self
            .machines
            .as_ref()
            .and_then(|machines| machines.zookeeper.clone());
        external.or_else(|| {
            self.zookeeper_port
                .map(|port| format!("{}:{port}", self.address()))
        })
    }

    /// The normal value of `MESOS_MASTER`.
    pub fn mesos_master(&self) -> String {
        match self.zookeeper() {
            Some(servers) => format!("zk://{servers}/mesos"),
            None => format!("{}:{}", self.address(), self.master_port),
        }
    }
}

impl StartedProcess {
    /// Finds the process with this id. A zombie does not count.
    pub fn from_pid(pid: i32) -> Option<Self> {
        let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        // The name in parentheses may contain anything, even spaces and parentheses.
        let (_, rest) = stat.rsplit_once(')')?;
        let mut fields = rest.split_whitespace();
        let state = fields.next()?;
        let start = fields.nth(18)?.parse().ok()?;
        (state != "Z" && state != "X").then_some(Self { pid, start })
    }

    /// Returns whether this process is alive, and not another one with its id.
    pub fn is_alive(self) -> bool {
        Self::from_pid(self.pid) == Some(self)
    }

    /// Sends a signal, to this process only.
    pub fn signal(self, signal: Signal) {
        if let Some(pid) = Pid::from_raw(self.pid).filter(|_| self.is_alive()) {
            // It may have ended in the meantime.
            let _ = kill_process(pid, signal);
        }
    }
}

impl Pids {
    /// Reads the record. It is empty if there is none.
    pub fn read(layout: &Layout) -> Self {
        read_json(&layout.pids()).unwrap_or_default()
    }

    /// Returns whether the supervisor is alive.
    pub fn is_supervised(&self) -> bool {
        self.supervisor.is_some_and(StartedProcess::is_alive)
    }

    /// Returns the ids of the processes that are still alive, by name, the supervisor first.
    pub fn live_processes(self) -> Vec<(String, i32)> {
        let supervisor = self
            .supervisor
            .map(|process| ("supervisor".to_owned(), process));
        supervisor
            .into_iter()
            .chain(self.children)
            .filter(|(_, process)| process.is_alive())
            .map(|(name, process)| (name, process.pid))
            .collect()
    }
}

/// Reads a JSON file.
pub fn read_json<T: DeserializeOwned>(path: &Path) -> Result<T> {
    let bytes = fs::read(path).context("reading", path)?;
    serde_json::from_slice(&bytes).map_err(|error| PracticeError::UnreadableRecord {
        path: path.to_owned(),
        why: error.to_string(),
    })
}

/// Writes a JSON file atomically: a reader sees the old one or the new one.
pub fn write_json(path: &Path, value: &impl Serialize) -> Result<()> {
    let text = serde_json::to_string_pretty(value).map_err(|error| PracticeError::Encode {
        what: "a record",
        why: error.to_string(),
    })?;
    let new = path.with_added_extension("new");
    let mut file = File::create(&new).context("creating", &new)?;
    file.write_all((text + "\n").as_bytes())
        .context("writing", &new)?;
    fs::rename(&new, path).context("renaming to", path)
}

pub fn write_file(path: &Path, text: &str) -> Result<()> {
    fs::write(path, text).context("writing", path)
}

/// Creates a directory with its parents.
pub fn create_dir(path: &Path) -> Result<()> {
    fs::create_dir_all(path).context("creating", path)
}

/// Returns the milliseconds since the epoch.
pub fn now_ms() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}
