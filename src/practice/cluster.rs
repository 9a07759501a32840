//! Creates, starts, checks and stops a practice cluster.
//!
//! Its processes survive the program that started them, until `down`. The cluster's own record identifies them by
//! process id and start time, never by name.

use std::{
    net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream},
    os::unix::process::CommandExt as _,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use rustix::process::Signal;

use super::{
    control::{Ask, Reply, Service, Verb, ask},
    error::PracticeError,
    files,
    layout::{Layout, default_dir},
    options::{Options, Scenario},
    plan::{LOOPBACK, OUTSIDE, Pids, Plan, PlannedScheduler, StartedProcess},
    seed, writer, zookeeper,
};

/// The version of `cluster.json`.
const FORMAT: u32 = 1;
/// A JVM on a loaded machine takes a while.
const START_WAIT: Duration = Duration::from_mins(1);
/// The supervisor ends its children in order, each with its own limit.
const DOWN_WAIT: Duration = Duration::from_secs(20);
/// Time between two checks while waiting.
const LOOK_EVERY: Duration = Duration::from_millis(20);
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
    plan: Plan,
}

/// The running parts of a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Status {
    /// Whether the supervisor answers.
    pub supervised: bool,
    /// Processes that are alive, by name.
    pub processes: Vec<(String, i32)>,
    /// Each scheduler's service, in order.
    pub schedulers: Vec<(String, Reply)>,
}

impl Cluster {
    /// Creates a cluster without starting it. It replaces a stopped one in the same directory.
    pub fn create(options: &Options) -> Result<Self, PracticeError> {
        options.check()?;
        let dir = match &options.dir {
            Some(dir) => std::path::absolute(dir).map_err(PracticeError::io("finding", dir))?,
            None => default_dir(options.scenario.name())?,
        };
        let layout = Layout::new(&dir);
        clear(&layout)?;
        std::fs::create_dir_all(&dir).map_err(PracticeError::io("creating", &dir))?;
        // Paths are compared later, and a symbolic link would make them differ.
        let dir = dir
            .canonicalize()
            .map_err(PracticeError::io("finding", &dir))?;
        let layout = Layout::new(dir);
        let plan = plan(options)?;
        plan.write(&layout)?;
        if let Some(port) = plan.zookeeper_port {
            zookeeper::prepare(&layout, plan.address(), port)?;
        }
        files::write(&layout, &plan)?;
        let history = seed::history(
            options.scenario,
            plan.seed,
            plan.speed,
            plan.schedulers.len(),
            plan.created_ms,
        );
        writer::write(&layout, &plan, options.scenario, &history)?;
        if let Some(dead) = plan
            .schedulers
            .last()
            .filter(|_| options.scenario == Scenario::DeadHost)
        {
            let off = layout.home(&dead.name).off_file();
            std::fs::write(&off, "").map_err(PracticeError::io("writing", &off))?;
        }
        Ok(Self { layout, plan })
    }

    /// Opens a cluster that exists.
    pub fn open(dir: &Path) -> Result<Self, PracticeError> {
        let dir = dir
            .canonicalize()
            .map_err(|_| PracticeError::None(dir.to_owned()))?;
        let layout = Layout::new(dir);
        let plan = Plan::read(&layout)?;
        Ok(Self { layout, plan })
    }

    /// Returns its directory.
    pub fn dir(&self) -> &Path {
        self.layout.dir()
    }

    /// Its files.
    pub fn layout(&self) -> &Layout {
        &self.layout
    }

    /// Its settings.
    pub fn plan(&self) -> &Plan {
        &self.plan
    }

    pub fn inventory_path(&self) -> PathBuf {
        self.layout.inventory()
    }

    /// Starts everything, and returns when every service has started. It first ends processes that a killed run left
    /// behind. The schedulers may still be electing a leader.
    pub fn start(&self) -> Result<(), PracticeError> {
        if ask(&self.layout, &Ask::Ready).is_ok() {
            return Ok(());
        }
        self.down()?;
        let log = self.layout.supervisor_log();
        let file = std::fs::File::create(&log).map_err(PracticeError::io("creating", &log))?;
        let second = file
            .try_clone()
            .map_err(PracticeError::io("creating", &log))?;
        let mut child = Command::new(&self.plan.program)
            .args(["practice", "__supervise", "--dir"])
            .arg(self.layout.dir())
            .stdin(Stdio::null())
            .stdout(file)
            .stderr(second)
            // Ctrl-C in the terminal must not end it.
            .process_group(0)
            .spawn()
            .map_err(PracticeError::io("starting", &self.plan.program))?;
        let until = Instant::now() + START_WAIT;
        while ask(&self.layout, &Ask::Ready).is_err() {
            let ended = matches!(child.try_wait(), Ok(Some(_)));
            if ended || Instant::now() > until {
                self.down()?;
                let seconds = START_WAIT.as_secs();
                return Err(PracticeError::Start {
                    what: "the practice cluster".to_owned(),
                    seconds,
                    log,
                });
            }
            std::thread::sleep(LOOK_EVERY);
        }
        // Reap it here. Otherwise it stays a zombie after `down`.
        std::thread::spawn(move || child.wait());
        Ok(())
    }

    /// Whether its supervisor lives.
    pub fn is_supervised(&self) -> bool {
        Pids::read(&self.layout)
            .alive()
            .iter()
            .any(|(name, _)| name == "supervisor")
    }

    /// Returns whether the program that started it still runs, and will stop it.
    pub fn is_looked_after(&self) -> bool {
        self.is_supervised()
            && Pids::read(&self.layout)
                .starter
                .is_some_and(StartedProcess::alive)
    }

    fn service_status(&self, name: &str) -> (String, Reply) {
        let question = Ask::Service {
            host: name.to_owned(),
            service: Service::Scheduler,
            verb: Verb::Status,
        };
        let reply = ask(&self.layout, &question);
        let reply = reply.unwrap_or_else(|error| Reply::Refused {
            why: error.to_string(),
        });
        (name.to_owned(), reply)
    }

    /// What runs.
    pub fn status(&self) -> Status {
        let alive = Pids::read(&self.layout).alive();
        let supervised = alive.iter().any(|(name, _)| name == "supervisor");
        let schedulers = if supervised {
            self.plan
                .schedulers
                .iter()
                .map(|scheduler| self.service_status(&scheduler.name))
                .collect()
        } else {
            Vec::new()
        };
        Status {
            supervised,
            processes: alive
                .into_iter()
                .map(|(name, started)| (name, started.pid))
                .collect(),
            schedulers,
        }
    }

    /// Starts, stops or checks a service of a scheduler's host.
    pub fn service(
        &self,
        host: &str,
        service: Service,
        verb: Verb,
    ) -> Result<Reply, PracticeError> {
        ask(
            &self.layout,
            &Ask::Service {
                host: host.to_owned(),
                service,
                verb,
            },
        )
    }

    /// Makes the disk of a scheduler's host count as full, until someone deletes the file.
    pub fn fill_disk(&self, host: &str) -> Result<(), PracticeError> {
        let path = self.layout.home(host).full_file();
        let text = format!("This file fills the disk of {host}. Delete it to free space.\n");
        std::fs::write(&path, text).map_err(PracticeError::io("writing", &path))
    }

    /// Stops everything, even if the supervisor was killed. It can safely run twice.
    pub fn down(&self) -> Result<(), PracticeError> {
        stop_all(&self.layout)
    }
}

fn stop_all(layout: &Layout) -> Result<(), PracticeError> {
    let pids = Pids::read(layout);
    if let Some(supervisor) = pids.supervisor {
        supervisor.signal(Signal::TERM);
        wait_for(&[supervisor], DOWN_WAIT);
        supervisor.signal(Signal::KILL);
    }
    // Its children end with it. Make sure of all that are in the record.
    let children: Vec<StartedProcess> = pids.children.values().copied().collect();
    wait_for(&children, LOOK_EVERY * 5);
    for child in &children {
        child.signal(Signal::KILL);
    }
    let all: Vec<StartedProcess> = children.into_iter().chain(pids.supervisor).collect();
    if !wait_for(&all, DOWN_WAIT) {
        return Err(PracticeError::Control("a process does not end".to_owned()));
    }
    for path in [layout.pids(), layout.socket()] {
        if path.exists() {
            std::fs::remove_file(&path).map_err(PracticeError::io("removing", &path))?;
        }
    }
    Ok(())
}

fn wait_for(processes: &[StartedProcess], limit: Duration) -> bool {
    let until = Instant::now() + limit;
    loop {
        if !processes.iter().any(|process| process.alive()) {
            return true;
        }
        if Instant::now() > until {
            return false;
        }
        std::thread::sleep(LOOK_EVERY);
    }
}

/// Removes a stopped cluster. Refuses a running one, and any directory that is not a cluster.
fn clear(layout: &Layout) -> Result<(), PracticeError> {
    let dir = layout.dir();
    if !dir.exists() {
        return Ok(());
    }
    if layout.plan().exists() {
        if Pids::read(layout)
            .supervisor
            .is_some_and(StartedProcess::alive)
        {
            return Err(PracticeError::Running(dir.to_owned()));
        }
        stop_all(layout)?;
        return std::fs::remove_dir_all(dir).map_err(PracticeError::io("removing", dir));
    }
    let mut entries = std::fs::read_dir(dir).map_err(PracticeError::io("listing", dir))?;
    if entries.next().is_some() {
        Err(PracticeError::NotOurs(dir.to_owned()))
    } else {
        Ok(())
    }
}

fn plan(options: &Options) -> Result<Plan, PracticeError> {
    let mut ports = Ports::default();
    let mut schedulers = Vec::new();
    for index in 1..=options.schedulers {
        let name = format!("s{index}");
        schedulers.push(
            match options
                .machines
                .as_ref()
                .and_then(|machines| machines.schedulers.get(index - 1))
            {
                Some(address) => {
                    let (http_port, libprocess_port) = USUAL_PORTS;
                    PlannedScheduler {
                        name,
                        address: address.clone(),
                        http_port,
                        libprocess_port,
                    }
                }
                None => {
                    let address = own_address(index);
                    let (http_port, libprocess_port) =
                        (ports.both(&address)?, ports.one(&address)?);
                    PlannedScheduler {
                        name,
                        address,
                        http_port,
                        libprocess_port,
                    }
                }
            },
        );
    }
    let elsewhere = options
        .machines
        .as_ref()
        .is_some_and(|machines| machines.zookeeper.is_some());
    let zookeeper = options.zookeeper && !elsewhere && zookeeper::installed();
    let program = std::path::absolute(&options.program)
        .map_err(PracticeError::io("finding", &options.program))?;
    Ok(Plan {
        format: FORMAT,
        cluster: "practice".to_owned(),
        scenario: Some(options.scenario).filter(|_| !options.secret),
        seed: options.seed,
        speed: options.speed,
        program,
        created_ms: jiff::Timestamp::now().as_millisecond(),
        user: user(),
        quorum: options.schedulers / 2 + 1,
        master_port: ports.one(LOOPBACK)?,
        dead_port: dead_port(&mut ports)?,
        zookeeper_port: if zookeeper {
            Some(ports.one(LOOPBACK)?)
        } else {
            None
        },
        schedulers,
        machines: options.machines.clone(),
    })
}

/// Returns the current user's name for `sudo -u`, or the user id if there is no name.
fn user() -> String {
    let own = rustix::process::getuid().as_raw().to_string();
    let text = std::fs::read_to_string("/etc/passwd").unwrap_or_default();
    let named = text.lines().find_map(|line| {
        let mut fields = line.split(':');
        let name = fields.next()?;
        (fields.nth(1)? == own).then(|| name.to_owned())
    });
    named.unwrap_or(own)
}

/// Returns the address of a scheduler. On Linux all of 127/8 is this machine, so each scheduler gets its own. On other
/// systems they share one.
fn own_address(index: usize) -> String {
    let own = format!("127.0.0.{}", FIRST_ADDRESS + index);
    if TcpListener::bind((own.as_str(), 0)).is_ok() {
        own
    } else {
        LOOPBACK.to_owned()
    }
}

/// Free ports, kept open until the plan is complete.
#[derive(Default)]
struct Ports {
    held: Vec<TcpListener>,
}

impl Ports {
    fn one(&mut self, address: &str) -> Result<u16, PracticeError> {
        let bound = TcpListener::bind((address, 0))
            .and_then(|listener| Ok((listener.local_addr()?.port(), listener)));
        let (port, listener) = bound.map_err(PracticeError::io("finding a port on", address))?;
        self.held.push(listener);
        Ok(port)
    }

    /// Finds a port that is free on the inside and the outside address.
    fn both(&mut self, address: &str) -> Result<u16, PracticeError> {
        for _ in 0..PORT_TRIES {
            let port = self.one(address)?;
            match TcpListener::bind((OUTSIDE, port)) {
                Ok(listener) => {
                    self.held.push(listener);
                    return Ok(port);
                }
                // If the second address does not exist, there is no outside.
                Err(error) if error.kind() == std::io::ErrorKind::AddrNotAvailable => {
                    return Ok(port);
                }
                Err(_) => {}
            }
        }
        self.one(address)
    }
}

/// Finds a port that nobody listens on, preferably [`DEAD_PORT`].
fn dead_port(ports: &mut Ports) -> Result<u16, PracticeError> {
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, DEAD_PORT));
    match TcpStream::connect_timeout(&address, Duration::from_millis(200)) {
        Ok(_) => ports.one(LOOPBACK),
        Err(_) => Ok(DEAD_PORT),
    }
}
