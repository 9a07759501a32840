//! Creates, starts, checks and stops a practice cluster.
//!
//! Its processes survive the program that started them, until `down`. The cluster's own record identifies them by
//! process id and start time, never by name.

use std::{
    fs,
    net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream},
    os::unix::process::CommandExt as _,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    thread,
    time::{Duration, Instant},
};

use rustix::process::Signal;

use super::{
    control::{ControlReply, ControlRequest, ControlVerb, PracticeService, send_request},
    error::{IoContext as _, PracticeError, Result},
    files,
    layout::{Layout, default_dir},
    options::{Options, Scenario},
    plan::{
        ClusterPlan, LOOPBACK, OUTSIDE, Pids, PlannedScheduler, StartedProcess, create_dir, now_ms,
        write_file, write_json,
    },
    writer, zookeeper,
};

/// The version of `cluster.json`.
const FORMAT: u32 = 1;
/// A JVM on a loaded machine takes a while.
const START_TIMEOUT: Duration = Duration::from_mins(1);
/// The supervisor ends its children in order, each with its own limit.
const STOP_TIMEOUT: Duration = Duration::from_secs(20);
/// Time between two checks while waiting.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The port that Aurora's documentation uses for a master that does not exist.
const DEAD_PORT: u16 = 1111;
/// The packages' ports for HTTP and libprocess.
const USUAL_PORTS: (u16, u16) = (8081, 8083);
/// The schedulers' addresses begin at 127.0.0.10.
const FIRST_ADDRESS: usize = 10;
/// Attempts to find a port that is free on both addresses.
const PORT_TRIES: usize = 100;

/// A practice cluster on disk.
#[derive(Debug, Clone)]
pub struct Cluster {
    layout: Layout,
    plan: ClusterPlan,
}

/// The running parts of a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PracticeStatus {
    /// Whether the supervisor answers.
    pub supervised: bool,
    /// Processes that are alive, by name.
    pub processes: Vec<(String, i32)>,
    /// Each scheduler's service, in order.
    pub schedulers: Vec<(String, ControlReply)>,
}

impl Cluster {
    /// Creates a cluster without starting it. It replaces a stopped one in the same directory.
    pub fn create(options: &Options) -> Result<Self> {
        options.check()?;
        let dir = match &options.dir {
            Some(dir) => std::path::absolute(dir).context("finding", dir)?,
            None => default_dir(options.scenario.name())?,
        };
        files::check_dir(&dir)?;
        remove_stopped_cluster(&Layout::new(&dir))?;
        create_dir(&dir)?;
        // Paths are compared later, and a symbolic link would make them differ.
        let layout = Layout::new(dir.canonicalize().context("finding", &dir)?);
        let plan = make_plan(options)?;
        write_json(&layout.plan(), &plan)?;
        if let Some(port) = plan.zookeeper_port {
            zookeeper::prepare(&layout, plan.address(), port)?;
        }
        files::write(&layout, &plan)?;
        writer::write(&layout, &plan, options.scenario)?;
        if options.scenario == Scenario::DeadHost
            && let Some(dead) = plan.schedulers.last()
        {
            write_file(&layout.home(&dead.name).off_file(), "")?;
        }
        Ok(Self { layout, plan })
    }

    /// Opens a cluster that exists.
    pub fn open(dir: &Path) -> Result<Self> {
        let dir = dir
            .canonicalize()
            .map_err(|_| PracticeError::NoCluster(dir.to_owned()))?;
        let layout = Layout::new(dir);
        let plan = ClusterPlan::read(&layout)?;
        Ok(Self { layout, plan })
    }

    pub fn dir(&self) -> &Path {
        self.layout.dir()
    }

    pub fn layout(&self) -> &Layout {
        &self.layout
    }

    pub fn plan(&self) -> &ClusterPlan {
        &self.plan
    }

    pub fn inventory_path(&self) -> PathBuf {
        self.layout.inventory()
    }

    /// Starts everything, and returns when every service has started. It first ends processes that a killed run left
    /// behind. The schedulers may still be electing a leader.
    pub fn start(&self) -> Result<()> {
        if send_request(&self.layout, &ControlRequest::Ready).is_ok() {
            return Ok(());
        }
        self.down()?;
        let log = self.dir().join("supervisor.log");
        let file = fs::File::create(&log).context("creating", &log)?;
        let stderr = file.try_clone().context("creating", &log)?;
        let mut child = Command::new(&self.plan.program)
            .args(["practice", "__supervise", "--dir"])
            .arg(self.layout.dir())
            .stdin(Stdio::null())
            .stdout(file)
            .stderr(stderr)
            // Ctrl-C in the terminal must not end it.
            .process_group(0)
            .spawn()
            .context("starting", &self.plan.program)?;
        let deadline = Instant::now() + START_TIMEOUT;
        while send_request(&self.layout, &ControlRequest::Ready).is_err() {
            let ended = matches!(child.try_wait(), Ok(Some(_)));
            if ended || Instant::now() > deadline {
                self.down()?;
                return Err(PracticeError::StartFailed {
                    what: "the practice cluster".to_owned(),
                    seconds: START_TIMEOUT.as_secs(),
                    log,
                });
            }
            thread::sleep(POLL_INTERVAL);
        }
        // Reap it here. Otherwise it stays a zombie after `down`.
        thread::spawn(move || child.wait());
        Ok(())
    }

    /// Returns whether its supervisor is alive.
    pub fn is_supervised(&self) -> bool {
        Pids::read(&self.layout).is_supervised()
    }

    /// Returns whether the program that started it still runs, and will stop it.
    pub fn has_live_starter(&self) -> bool {
        let pids = Pids::read(&self.layout);
        pids.is_supervised() && pids.starter.is_some_and(StartedProcess::is_alive)
    }

    /// Returns the running processes, and the status of each scheduler.
    pub fn status(&self) -> PracticeStatus {
        let pids = Pids::read(&self.layout);
        let supervised = pids.is_supervised();
        let processes = pids.live_processes();
        let mut schedulers = Vec::new();
        if supervised {
            for PlannedScheduler { name, .. } in &self.plan.schedulers {
                let reply = self.service(name, PracticeService::Scheduler, ControlVerb::Status);
                schedulers.push((name.clone(), reply.unwrap_or_else(ControlReply::refused)));
            }
        }
        PracticeStatus {
            supervised,
            processes,
            schedulers,
        }
    }

    /// Starts, stops or checks a service of a scheduler's host.
    pub fn service(
        &self,
        host: &str,
        service: PracticeService,
        verb: ControlVerb,
    ) -> Result<ControlReply> {
        send_request(
            &self.layout,
            &ControlRequest::Service {
                host: host.to_owned(),
                service,
                verb,
            },
        )
    }

    /// Chooses the next leader. Schedulers that start from now on enter the election only after it has won.
    pub fn choose_leader(&self, host: &str) -> Result<()> {
        write_file(&self.layout.chosen_leader(), host)
    }

    /// Makes the disk of a scheduler's host count as full, until someone deletes the file.
    pub fn fill_disk(&self, host: &str) -> Result<()> {
        let text = format!("This file fills the disk of {host}. Delete it to free space.\n");
        write_file(&self.layout.home(host).full_file(), &text)
    }

    /// Stops everything, even if the supervisor was killed. It can safely run twice.
    pub fn down(&self) -> Result<()> {
        stop_all(&self.layout)
    }
}

fn stop_all(layout: &Layout) -> Result<()> {
    let pids = Pids::read(layout);
    if let Some(supervisor) = pids.supervisor {
        supervisor.signal(Signal::TERM);
        wait_for_exit(&[supervisor], STOP_TIMEOUT);
        supervisor.signal(Signal::KILL);
    }
    // Its children end with it. Kill those in the record that remain.
    let mut processes: Vec<_> = pids.children.into_values().collect();
    wait_for_exit(&processes, POLL_INTERVAL * 5);
    for child in &processes {
        child.signal(Signal::KILL);
    }
    processes.extend(pids.supervisor);
    if !wait_for_exit(&processes, STOP_TIMEOUT) {
        return Err(PracticeError::Control("a process does not end".to_owned()));
    }
    for path in [layout.pids(), layout.socket()] {
        if path.exists() {
            fs::remove_file(&path).context("removing", &path)?;
        }
    }
    Ok(())
}

fn wait_for_exit(processes: &[StartedProcess], limit: Duration) -> bool {
    let deadline = Instant::now() + limit;
    while processes.iter().any(|process| process.is_alive()) {
        if Instant::now() > deadline {
            return false;
        }
        thread::sleep(POLL_INTERVAL);
    }
    true
}

/// Removes a stopped cluster. Refuses a running one, and any directory that is not a cluster.
fn remove_stopped_cluster(layout: &Layout) -> Result<()> {
    let dir = layout.dir();
    if !dir.exists() {
        return Ok(());
    }
    if layout.plan().exists() {
        if Pids::read(layout).is_supervised() {
            return Err(PracticeError::StillRunning(dir.to_owned()));
        }
        stop_all(layout)?;
        return fs::remove_dir_all(dir).context("removing", dir);
    }
    let mut entries = fs::read_dir(dir).context("listing", dir)?;
    if entries.next().is_some() {
        Err(PracticeError::NotACluster(dir.to_owned()))
    } else {
        Ok(())
    }
}

fn make_plan(options: &Options) -> Result<ClusterPlan> {
    let mut ports = Ports::default();
    let mut schedulers = Vec::new();
    let machines = options.machines.as_ref();
    for index in 1..=options.schedulers {
        let (address, (http_port, libprocess_port)) =
            match machines.and_then(|machines| machines.schedulers.get(index - 1)) {
                Some(address) => (address.clone(), USUAL_PORTS),
                None => {
                    let address = scheduler_address(index);
                    let free = (
                        ports.reserve_with_outside(&address)?,
                        ports.reserve(&address)?,
                    );
                    (address, free)
                }
            };
        schedulers.push(PlannedScheduler {
            name: format!("s{index}"),
            address,
            http_port,
            libprocess_port,
        });
    }
    let is_external = machines.is_some_and(|machines| machines.zookeeper.is_some());
    let zookeeper = options.zookeeper && !is_external && zookeeper::installed();
    let program = std::path::absolute(&options.program).context("finding", &options.program)?;
    Ok(ClusterPlan {
        format: FORMAT,
        cluster: "practice".to_owned(),
        scenario: (!options.hide_scenario).then_some(options.scenario),
        release: options.release,
        seed: options.seed,
        tasks: options.tasks,
        busy: options.busy,
        blocks_starts: options.blocks_starts && options.machines.is_none(),
        slow_snapshots: options.slow_snapshots || options.scenario == Scenario::KilledJobs,
        speed: options.speed,
        program,
        created_ms: now_ms(),
        user: current_user(),
        quorum: options.schedulers / 2 + 1,
        master_port: ports.reserve(LOOPBACK)?,
        dead_port: dead_port(&mut ports)?,
        zookeeper_port: zookeeper.then(|| ports.reserve(LOOPBACK)).transpose()?,
        schedulers,
        machines: options.machines.clone(),
    })
}

/// Returns the current user's name for `sudo -u`, or the user id if there is no name.
fn current_user() -> String {
    let uid = rustix::process::getuid().as_raw();
    hosts::user_name(uid).unwrap_or_else(|| uid.to_string())
}

/// Returns the address of a scheduler. On Linux all of 127/8 is this machine, so each scheduler gets its own. On other
/// systems they share one.
fn scheduler_address(index: usize) -> String {
    let address = format!("127.0.0.{}", FIRST_ADDRESS + index);
    if TcpListener::bind((address.as_str(), 0)).is_ok() {
        address
    } else {
        LOOPBACK.to_owned()
    }
}

/// Free ports, kept open until the plan is complete.
#[derive(Default)]
struct Ports {
    listeners: Vec<TcpListener>,
}

impl Ports {
    fn reserve(&mut self, address: &str) -> Result<u16> {
        let bound = crate::listen_on_free_port(address)
            .and_then(|listener| Ok((listener.local_addr()?.port(), listener)));
        let (port, listener) = bound.context("finding a port on", address)?;
        self.listeners.push(listener);
        Ok(port)
    }

    /// Finds a port that is free on the inside and the outside address.
    fn reserve_with_outside(&mut self, address: &str) -> Result<u16> {
        for _ in 0..PORT_TRIES {
            let port = self.reserve(address)?;
            match TcpListener::bind((OUTSIDE, port)) {
                Ok(listener) => {
                    self.listeners.push(listener);
                    return Ok(port);
                }
                // If the second address does not exist, there is no outside.
                Err(error) if error.kind() == std::io::ErrorKind::AddrNotAvailable => {
                    return Ok(port);
                }
                Err(_) => {}
            }
        }
        self.reserve(address)
    }
}

/// Finds a port that nobody listens on, preferably [`DEAD_PORT`].
fn dead_port(ports: &mut Ports) -> Result<u16> {
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, DEAD_PORT));
    match TcpStream::connect_timeout(&address, Duration::from_millis(200)) {
        Ok(_) => ports.reserve(LOOPBACK),
        Err(_) => Ok(DEAD_PORT),
    }
}
