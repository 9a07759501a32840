//! Supervises a practice cluster: starts `ZooKeeper`, the master and the schedulers, restarts them when they end, and
//! serves `firstlight practice service`.
//!
//! It is detached from the terminal, and survives the process that started it. Its children end with it, even after
//! `kill -9`, because each asks the kernel for that first. If the disk is full it ends, because it starts no child
//! without a record.

use std::{
    collections::BTreeMap,
    ffi::OsString,
    fs::{self, File},
    path::Path,
    process::Stdio,
    sync::{Arc, Mutex},
    time::Duration,
};

use hosts::lock;
use rustix::process::Signal;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader},
    net::{TcpStream, UnixListener, UnixStream},
    process::{Child, Command},
    signal::unix::{SignalKind, signal},
    sync::{mpsc, oneshot},
    time::{Instant, sleep, sleep_until, timeout},
};

use super::{
    control::{ControlReply, ControlRequest, ControlVerb, PracticeService, short_path},
    error::{IoContext as _, PracticeError, Result},
    layout::{Layout, SchedulerHome},
    plan::{ClusterPlan, OUTSIDE, Pids, StartedProcess, write_file, write_json},
    web, zookeeper,
};

/// `RestartSec` of the packages' unit, before compression.
const RESTART_SEC: Duration = Duration::from_secs(20);
/// An orderly end takes milliseconds; a process that needs longer is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);
/// A JVM on a busy machine needs a few seconds.
const START_TIMEOUT: Duration = Duration::from_secs(40);
/// Time between two checks while waiting.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Time between two checks that the directory still belongs to this cluster.
const DIRECTORY_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// A request of the control protocol is far shorter.
const REQUEST_BYTES_MAX: u64 = 4096;
/// Requests that may wait for a unit.
const INBOX_SIZE: usize = 16;

/// A request to a unit, with the channel for its reply.
type UnitRequest = (PracticeService, ControlVerb, oneshot::Sender<ControlReply>);

/// Runs until SIGTERM or SIGINT.
pub fn run(dir: &Path) -> Result<()> {
    let layout = Layout::new(dir);
    let plan = ClusterPlan::read(&layout)?;
    if Pids::read(&layout).is_supervised() {
        return Err(PracticeError::StillRunning(dir.to_owned()));
    }
    // It is a session leader already if it was started from its own shell's job control.
    let _ = rustix::process::setsid();
    let pids = Mutex::new(Pids {
        supervisor: StartedProcess::from_pid(own_pid()),
        starter: parent_pid().and_then(StartedProcess::from_pid),
        ..Pids::default()
    });
    web::runtime(dir)?.block_on(Arc::new(Supervisor { layout, plan, pids }).run())
}

struct Supervisor {
    layout: Layout,
    plan: ClusterPlan,
    /// The record of running processes.
    pids: Mutex<Pids>,
}

impl Supervisor {
    async fn run(self: Arc<Self>) -> Result<()> {
        write_json(&self.layout.pids(), &*lock(&self.pids))?;
        let mut term = signal(SignalKind::terminate()).context("watching signals in", "/")?;
        let mut interrupt = signal(SignalKind::interrupt()).context("watching signals in", "/")?;
        let listener = self.listen()?;
        let mut infrastructure = Vec::new();
        let serving = async {
            self.start_infrastructure(&mut infrastructure).await?;
            self.serve(listener).await
        };
        let result = tokio::select! {
            result = serving => result,
            _ = term.recv() => Ok(()),
            _ = interrupt.recv() => Ok(()),
            () = self.until_replaced() => Ok(()),
        };
        self.stop_children().await;
        for mut child in infrastructure {
            let _ = timeout(STOP_TIMEOUT, child.wait()).await;
        }
        if self.owns_directory() {
            let _ = fs::remove_file(self.layout.socket());
            let _ = fs::remove_file(self.layout.pids());
        }
        result
    }

    /// Returns whether the directory still belongs to this cluster. Someone may have replaced it.
    fn owns_directory(&self) -> bool {
        ClusterPlan::read(&self.layout).is_ok_and(|plan| plan.created_ms == self.plan.created_ms)
    }

    /// Waits until the directory belongs to another cluster. Schedulers that still run would write into its logs.
    async fn until_replaced(&self) {
        while self.owns_directory() {
            sleep(DIRECTORY_CHECK_INTERVAL).await;
        }
    }

    fn listen(&self) -> Result<UnixListener> {
        let dir = File::open(self.layout.dir()).context("opening", self.layout.dir())?;
        // Left over from a supervisor that was killed.
        let _ = fs::remove_file(self.layout.socket());
        UnixListener::bind(short_path(&dir)).context("listening on", self.layout.socket())
    }

    async fn start_infrastructure(&self, children: &mut Vec<Child>) -> Result<()> {
        if let Some(port) = self.plan.zookeeper_port {
            let log = self.layout.zookeeper().join("zookeeper.log");
            children.push(self.spawn("zookeeper", &zookeeper::argv(&self.layout), &log)?);
            self.await_port("ZooKeeper", port, &log).await?;
        }
        let argv = [
            self.plan.program.clone().into(),
            "practice".into(),
            "__master".into(),
            "--dir".into(),
            self.layout.dir().into(),
        ];
        let log = self.layout.master().join("mesos-master.log");
        children.push(self.spawn("mesos-master", &argv, &log)?);
        self.await_port("the Mesos master", self.plan.master_port, &log)
            .await
    }

    /// Starts a process that ends together with this one, and records it.
    fn spawn(&self, name: &str, argv: &[OsString], log: &Path) -> Result<Child> {
        let file = File::options()
            .create(true)
            .append(true)
            .open(log)
            .context("opening", log)?;
        let child = Command::new(&self.plan.program)
            .args([
                "practice",
                "__exec",
                "--parent",
                &own_pid().to_string(),
                "--",
            ])
            .args(argv)
            .stdin(Stdio::null())
            .stdout(file.try_clone().context("opening", log)?)
            .stderr(file)
            .spawn()
            .context("starting", &self.plan.program)?;
        let mut pids = lock(&self.pids);
        match pid_of(&child).and_then(StartedProcess::from_pid) {
            Some(process) => pids.children.insert(name.to_owned(), process),
            None => pids.children.remove(name),
        };
        write_json(&self.layout.pids(), &*pids)?;
        Ok(child)
    }

    /// Sends a signal to the child with this name. Returns false if it is not in the record.
    fn signal(&self, name: &str, signal: Signal) -> bool {
        lock(&self.pids)
            .children
            .get(name)
            .inspect(|process| process.signal(signal))
            .is_some()
    }

    async fn await_port(&self, what: &str, port: u16, log: &Path) -> Result<()> {
        let up = async {
            while !is_responding(what, self.plan.address(), port).await {
                sleep(POLL_INTERVAL).await;
            }
        };
        timeout(START_TIMEOUT, up)
            .await
            .map_err(|_| PracticeError::StartFailed {
                what: what.to_owned(),
                seconds: START_TIMEOUT.as_secs(),
                log: log.to_owned(),
            })
    }

    /// Starts the schedulers and answers until it is dropped.
    async fn serve(self: &Arc<Self>, listener: UnixListener) -> Result<()> {
        let mut units = BTreeMap::new();
        if self.plan.machines.is_none() {
            for scheduler in &self.plan.schedulers {
                let (sender, inbox) = mpsc::channel(INBOX_SIZE);
                let home = self.layout.home(&scheduler.name);
                let unit = SchedulerUnit {
                    name: scheduler.name.clone(),
                    http_port: scheduler.http_port,
                    should_run: !home.stopped_file().exists(),
                    home,
                    supervisor: Arc::clone(self),
                    child: None,
                    restart_at: Instant::now(),
                };
                tokio::spawn(unit.run(inbox));
                units.insert(scheduler.name.clone(), sender);
            }
        }
        loop {
            let (stream, _) = listener
                .accept()
                .await
                .context("accepting on", self.layout.socket())?;
            tokio::spawn(Arc::clone(self).handle_connection(stream, units.clone()));
        }
    }

    /// Answers one request.
    async fn handle_connection(
        self: Arc<Self>,
        mut stream: UnixStream,
        units: BTreeMap<String, mpsc::Sender<UnitRequest>>,
    ) {
        let mut line = String::new();
        let mut reader = BufReader::new((&mut stream).take(REQUEST_BYTES_MAX));
        if reader.read_line(&mut line).await.is_err() {
            return;
        }
        let reply = match serde_json::from_str(&line) {
            Err(error) => ControlReply::refused(error),
            Ok(ControlRequest::Ready) => ControlReply::Running {
                pid: Some(own_pid()),
            },
            Ok(ControlRequest::Service {
                host,
                service,
                verb,
            }) => {
                let reply = if service == PracticeService::OutsideTraffic {
                    self.outside_traffic(&host, verb).await
                } else {
                    send_to_unit(units.get(&host), service, verb).await
                };
                reply.unwrap_or_else(|| {
                    ControlReply::refused(format!("there is no scheduler {host:?}"))
                })
            }
        };
        if let Ok(text) = serde_json::to_string(&reply) {
            // The client may have gone.
            let _ = stream.write_all((text + "\n").as_bytes()).await;
        }
    }

    /// Blocks or unblocks the traffic from outside to a scheduler's port; `None` if there is no such scheduler.
    async fn outside_traffic(&self, host: &str, verb: ControlVerb) -> Option<ControlReply> {
        let port = self.plan.scheduler(host)?.http_port;
        let block = self.layout.home(host).block_file();
        if let Err(refusal) = mark_stopped(&block, verb) {
            return Some(refusal);
        }
        if verb != ControlVerb::Status {
            // A process that does not expect this signal ignores it, unlike SIGUSR1.
            self.signal(host, Signal::WINCH);
        }
        let closed = async {
            while TcpStream::connect((OUTSIDE, port)).await.is_ok() {
                sleep(POLL_INTERVAL).await;
            }
        };
        Some(
            if verb == ControlVerb::Stop && timeout(STOP_TIMEOUT, closed).await.is_err() {
                ControlReply::refused(format!("{OUTSIDE}:{port} still answers"))
            } else if block.exists() {
                ControlReply::stopped("traffic from outside is blocked")
            } else {
                ControlReply::Running { pid: None }
            },
        )
    }

    async fn stop_children(&self) {
        // The schedulers end first, because they deregister from ZooKeeper and the master.
        let children = lock(&self.pids).children.clone();
        let (first, last): (Vec<_>, _) = children
            .into_iter()
            .partition(|(name, _)| self.plan.scheduler(name).is_some());
        for group in [first, last] {
            for (_, process) in &group {
                process.signal(Signal::TERM);
            }
            let gone = async {
                while group.iter().any(|(_, process)| process.is_alive()) {
                    sleep(POLL_INTERVAL).await;
                }
            };
            if timeout(STOP_TIMEOUT, gone).await.is_err() {
                for (_, process) in &group {
                    process.signal(Signal::KILL);
                }
            }
        }
    }
}

/// One scheduler under `Restart=always`.
struct SchedulerUnit {
    name: String,
    http_port: u16,
    home: SchedulerHome,
    supervisor: Arc<Supervisor>,
    child: Option<Child>,
    should_run: bool,
    restart_at: Instant,
}

impl SchedulerUnit {
    async fn run(mut self, mut inbox: mpsc::Receiver<UnitRequest>) {
        loop {
            let waits_to_restart = self.should_run && self.child.is_none() && !self.is_off();
            if waits_to_restart && Instant::now() >= self.restart_at {
                self.start();
            }
            let waits_to_restart = waits_to_restart && self.should_run && self.child.is_none();
            tokio::select! {
                message = inbox.recv() => match message {
                    Some((service, verb, reply)) => {
                        let response = match service {
                            PracticeService::Machine => self.control_machine(verb).await,
                            PracticeService::Scheduler | PracticeService::OutsideTraffic => self.control_scheduler(verb).await,
                        };
                        // The client may have gone.
                        let _ = reply.send(response);
                    }
                    None => return,
                },
                () = wait_for_exit(&mut self.child) => self.restart_later(),
                () = sleep_until(self.restart_at), if waits_to_restart => {}
            }
        }
    }

    fn restart_later(&mut self) {
        self.child = None;
        let _ = fs::remove_file(self.home.pid_file());
        self.restart_at = Instant::now() + self.supervisor.plan.compress_time(RESTART_SEC);
    }

    fn start(&mut self) {
        // Like systemd, it does not try again when the block ends.
        if self.home.no_start_file().exists() {
            self.should_run = false;
            let _ = fs::write(self.home.stopped_file(), "");
            return;
        }
        let _ = fs::remove_file(self.home.deadlock_file());
        match self.spawn() {
            Ok(child) => self.child = Some(child),
            Err(error) => {
                log_line(&format!("{}: {error}", self.name));
                self.restart_later();
            }
        }
    }

    fn spawn(&self) -> Result<Child> {
        let child = self.supervisor.spawn(
            &self.name,
            &[self.home.startup().into()],
            &self.home.log_file(),
        )?;
        write_file(
            &self.home.pid_file(),
            &format!("{}\n", child.id().unwrap_or_default()),
        )?;
        Ok(child)
    }

    fn is_off(&self) -> bool {
        self.home.off_file().exists()
    }

    /// Switches the machine off, with its scheduler, or on again. Its scheduler then always starts.
    async fn control_machine(&mut self, verb: ControlVerb) -> ControlReply {
        if let Err(refusal) = mark_stopped(&self.home.off_file(), verb) {
            return refusal;
        }
        if verb == ControlVerb::Start {
            self.control_scheduler(verb).await;
        } else if verb == ControlVerb::Stop && self.supervisor.signal(&self.name, Signal::KILL) {
            self.stop().await;
        }
        if self.is_off() {
            ControlReply::stopped("switched off")
        } else {
            ControlReply::Running { pid: None }
        }
    }

    async fn control_scheduler(&mut self, verb: ControlVerb) -> ControlReply {
        if self.is_off() {
            return ControlReply::refused(format!(
                "{} does not answer: it is switched off",
                self.name
            ));
        }
        match verb {
            ControlVerb::Start => {
                self.should_run = true;
                let _ = fs::remove_file(self.home.stopped_file());
                if self.child.is_none() {
                    self.start();
                }
                self.status()
            }
            ControlVerb::Stop => {
                self.should_run = false;
                let _ = fs::write(self.home.stopped_file(), "");
                self.stop().await;
                match self.status() {
                    ControlReply::Running { .. } => {
                        ControlReply::refused("the process does not stop")
                    }
                    other => other,
                }
            }
            ControlVerb::Status => self.status(),
        }
    }

    async fn stop(&mut self) {
        let Some(child) = &mut self.child else {
            return;
        };
        if self.home.deadlock_file().exists() {
            // Otherwise it would still notice that it lost its quorum, and end.
            self.supervisor.signal(&self.name, Signal::STOP);
            let _ = timeout(STOP_TIMEOUT, child.wait()).await;
        } else if self.supervisor.signal(&self.name, Signal::TERM)
            && timeout(STOP_TIMEOUT, child.wait()).await.is_err()
        {
            log_line(&format!("{}: does not end, killed", self.name));
            self.supervisor.signal(&self.name, Signal::KILL);
            let _ = timeout(STOP_TIMEOUT, child.wait()).await;
        }
        if matches!(child.try_wait(), Ok(Some(_))) {
            self.child = None;
            let _ = fs::remove_file(self.home.pid_file());
        }
    }

    fn status(&self) -> ControlReply {
        match &self.child {
            Some(child) => ControlReply::Running { pid: pid_of(child) },
            None if self.home.no_start_file().exists() => {
                ControlReply::stopped("its start is blocked")
            }
            None if self.should_run => ControlReply::stopped("it ended, and will be restarted"),
            None => ControlReply::stopped(&format!("stopped; port {} is closed", self.http_port)),
        }
    }
}

/// Creates or removes the file that marks something as stopped.
fn mark_stopped(file: &Path, verb: ControlVerb) -> Result<(), ControlReply> {
    let changed = match verb {
        ControlVerb::Stop => fs::write(file, ""),
        ControlVerb::Start if file.exists() => fs::remove_file(file),
        _ => Ok(()),
    };
    changed.map_err(|error| ControlReply::refused(format!("{}: {error}", file.display())))
}

/// Passes a request to a unit and waits for its reply; `None` if there is no such unit.
async fn send_to_unit(
    unit: Option<&mpsc::Sender<UnitRequest>>,
    service: PracticeService,
    verb: ControlVerb,
) -> Option<ControlReply> {
    let (sender, reply) = oneshot::channel();
    unit?.send((service, verb, sender)).await.ok()?;
    Some(
        reply
            .await
            .unwrap_or_else(|_| ControlReply::refused("the supervisor is ending")),
    )
}

async fn wait_for_exit(child: &mut Option<Child>) {
    match child {
        Some(child) => {
            let _ = child.wait().await;
        }
        None => std::future::pending().await,
    }
}

/// Whether a service of the cluster answers on its port.
async fn is_responding(what: &str, address: &str, port: u16) -> bool {
    let Ok(mut stream) = TcpStream::connect((address, port)).await else {
        return false;
    };
    if what != "ZooKeeper" {
        return true;
    }
    let mut reply = [0_u8; 4];
    stream.write_all(b"ruok").await.is_ok()
        && stream.read_exact(&mut reply).await.is_ok()
        && reply == *b"imok"
}

/// Executes another program, which the kernel ends when `parent` ends.
pub fn exec_bound(parent: i32, argv: &[String]) -> Result<std::convert::Infallible> {
    use std::os::unix::process::CommandExt as _;
    let (program, rest) = argv
        .split_first()
        .ok_or_else(|| PracticeError::Control("nothing to run".to_owned()))?;
    rustix::process::set_parent_process_death_signal(Some(Signal::KILL))
        .map_err(std::io::Error::from)
        .context("binding", program)?;
    // The parent may have ended before that.
    if parent_pid() != Some(parent) {
        return Err(PracticeError::Control("the supervisor has gone".to_owned()));
    }
    let error = std::process::Command::new(program).args(rest).exec();
    Err(error).context("starting", program)
}

fn own_pid() -> i32 {
    std::process::id().cast_signed()
}

fn parent_pid() -> Option<i32> {
    Some(rustix::process::getppid()?.as_raw_nonzero().get())
}

fn pid_of(child: &Child) -> Option<i32> {
    child.id().map(u32::cast_signed)
}

fn log_line(text: &str) {
    use std::io::Write as _;
    let now = jiff::Timestamp::now();
    // Standard error is its log. If that fails, there is nowhere to report it.
    let _ = writeln!(std::io::stderr(), "{now} {text}");
}
