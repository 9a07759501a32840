//! Keeps one ssh connection per host open, which all commands share.
//!
//! A separate ssh process (`ssh -M -N -f`) holds the connection. It is opened before the screen is drawn, so
//! that the user can enter a password, and closed with `-O exit`. If this process is killed, it ends after some
//! time without use. A dead or hanging connection is replaced without asking. Each connection has a new socket,
//! so that an old one never interferes.

use std::{
    fmt::Display,
    os::fd::OwnedFd,
    path::PathBuf,
    process::Stdio,
    sync::{
        Arc, Weak,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use rustix::process::{Pid, Signal, kill_process};
use tokio::{
    net::UnixStream,
    process::Command,
    runtime::Id,
    sync::{Mutex, OnceCell, OwnedSemaphorePermit, Semaphore},
    time::{sleep, timeout},
};

use super::{
    control::{self, ControlDir},
    diagnostics::{self, NO_MASTER, SshErrorKind},
    mux_client::{self, SessionEnd},
    pool::MasterPool,
    route::{self, Destination, Route},
    session::SshSession,
};
use crate::{
    DiscardOutput, HostError, ProgramEnd, Result, Run, RunResult, StopSignal, child, lock,
};

/// Longest time to connect without a user.
pub(super) const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);
/// Longest time for a user who enters a password or compares a fingerprint.
const INTERACTIVE_TIMEOUT: Duration = Duration::from_mins(5);
/// Longest time for a request to ssh's own process on this machine.
const CONTROL_TIMEOUT: Duration = Duration::from_secs(5);
/// Longest time for an empty command over a working connection.
const PROBE_TIMEOUT: Duration = Duration::from_secs(8);
/// Waiting times before a login is repeated that the server did not even begin, in milliseconds, because others may
/// use up its limit of simultaneous logins (`MaxStartups`).
const LOGIN_RETRY_DELAYS_MS: [u64; 3] = [500, 1500, 3000];
/// Maximum number of parallel commands on one host. Servers allow ten per connection (`MaxSessions`), and the
/// connection test needs one.
const SESSIONS_MAX: usize = 8;
/// Maximum number of additional connections to one host.
const EXTRA_LINKS_MAX: usize = SESSIONS_MAX - 1;
/// Waiting times before a refused command is sent again, in milliseconds, because the server may notice the end
/// of earlier commands late.
const SESSION_RETRY_DELAYS_MS: [u64; 6] = [50, 200, 500, 1000, 2000, 4000];
/// Options for every call of ssh. It uses the engineer's keys, agents, jump hosts and known hosts, never accepts an
/// unknown key, and runs only commands.
const COMMON_OPTIONS: &[&str] = &[
    "-oClearAllForwardings=yes",
    "-oForwardAgent=no",
    "-oForwardX11=no",
    "-oPermitLocalCommand=no",
    "-oConnectTimeout=10",
    "-oServerAliveInterval=5",
    "-oServerAliveCountMax=3",
    "-oTCPKeepAlive=yes",
];
/// Disables a remote command from the engineer's configuration. Clients before 7.6 do not know this option and
/// refuse it.
const NO_REMOTE_COMMAND: &str = "-oRemoteCommand=none";
/// Disables all questions.
const BATCH: &str = "-oBatchMode=yes";
/// Options if there is no user.
const BATCH_OPTIONS: &[&str] = &[BATCH, "-oStrictHostKeyChecking=yes", "-oLogLevel=ERROR"];
/// Options that make ssh hold a connection. It ends after this time without a command, so that it does not
/// outlive this process for long.
const MASTER_OPTIONS: &[&str] = &["-M", "-N", "-f", "-oControlPersist=15m"];

/// Options for a person's terminal. It uses a second connection, which waits two minutes for a lost network. Later
/// terminals on that host use it again.
const TERMINAL_OPTIONS: &[&str] = &[
    "-t",
    "-oServerAliveInterval=10",
    "-oServerAliveCountMax=12",
    "-oControlMaster=auto",
    "-oControlPersist=15m",
    "-oStrictHostKeyChecking=ask",
    "-oLogLevel=ERROR",
];

/// Settings and state that all connections share.
#[derive(Debug)]
pub struct SshContext {
    /// The exec stub for child processes.
    pub stub: PathBuf,
    /// A configuration file to use instead of the engineer's own.
    pub config: Option<String>,
    /// The directory for sockets.
    pub control: ControlDir,
    /// Limits how many scripts can start at the same time on all hosts together, because each needs a login.
    pub start_permits: Arc<Semaphore>,
    /// Whether this machine's ssh supports [`NO_REMOTE_COMMAND`]; tested before the first connection.
    pub supports_remote_command: OnceCell<bool>,
    /// The connections to all hosts and jump hosts.
    pub pool: MasterPool,
}

impl SshContext {
    /// Runs ssh on this machine, without a terminal.
    async fn ssh(&self, argv: &[&str], time_limit: Duration) -> Result<RunResult> {
        child::run(
            &self.stub,
            &Run::from_args(argv, time_limit),
            &DiscardOutput,
            &StopSignal::never(),
        )
        .await
    }

    /// Detects which options ssh supports. With `-V`, it reports an unknown option before it prints its version.
    async fn detect_client_features(&self) {
        self.supports_remote_command
            .get_or_init(async || {
                let result = self
                    .ssh(&["ssh", NO_REMOTE_COMMAND, "-V"], CONTROL_TIMEOUT)
                    .await;
                !result.is_ok_and(|result| {
                    String::from_utf8_lossy(&result.stderr)
                        .to_ascii_lowercase()
                        .contains("remotecommand")
                })
            })
            .await;
    }
}

/// Whether a user can be asked while a connection is opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LoginMode {
    /// A user is at this process's terminal.
    Interactive,
    /// There is no user.
    Batch,
}

/// Why a connection could not be opened.
#[derive(Debug, Clone)]
pub struct SshConnectError {
    pub kind: SshErrorKind,
    /// A sentence with the reason and what to do.
    pub why: String,
    /// The jump host that is the reason, if it is not the host itself.
    pub jump_host: Option<Arc<SshMaster>>,
}

impl SshConnectError {
    fn new(trouble: SshErrorKind, why: impl Display) -> Self {
        Self {
            kind: trouble,
            why: why.to_string(),
            jump_host: None,
        }
    }
}

/// The connection to one destination.
#[derive(Debug)]
pub struct SshMaster {
    shared: Arc<SshContext>,
    pub(super) destination: Destination,
    /// Distinguishes the sockets of the hosts.
    number: usize,
    /// How ssh reaches the destination; determined before the first connection.
    route: OnceCell<Route>,
    /// The jump host on this route.
    jump_host: OnceCell<Option<Arc<Self>>>,
    state: Mutex<LinkState>,
    is_silent: AtomicBool,
    pub(super) session_permits: Arc<Semaphore>,
    /// Shells that have run a script and can run another one. They do not count as running commands.
    idle_shells: std::sync::Mutex<Vec<IdleShell>>,
}

/// A shell that waits for a script.
#[derive(Debug)]
pub(super) struct IdleShell {
    /// Its user, if it is not the login user.
    pub sudo: Option<String>,
    /// The runtime that drives the session; other runtimes cannot use it.
    pub runtime: Id,
    pub session: SshSession,
}

#[derive(Debug, Default)]
struct LinkState {
    primary: Option<SshLink>,
    /// Additional connections, if the server allows fewer parallel commands per connection (`MaxSessions`) than
    /// needed.
    extra: Vec<SshLink>,
    /// Another connection is not possible. It is not tried repeatedly, because servers could mistake that for an
    /// attack.
    extra_refused: bool,
    sockets_created: u32,
    terminal_socket: Option<PathBuf>,
    last_failure: Option<(Instant, SshConnectError)>,
    /// Keeps the connection to a jump host open while no other connection uses it, because only the user may be
    /// able to log in again.
    keep_alive: Option<std::os::unix::net::UnixStream>,
}

impl LinkState {
    /// Removes and returns all connections.
    fn take_all(&mut self) -> Vec<SshLink> {
        self.primary
            .take()
            .into_iter()
            .chain(self.extra.drain(..))
            .collect()
    }
}

/// A connection that worked when it was last tested.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SshLink {
    socket: PathBuf,
    pid: i32,
}

impl SshLink {
    /// Returns whether the process that holds the connection still runs.
    fn is_alive(&self) -> bool {
        // Its title contains the socket. A zombie has no title.
        let title = std::fs::read(format!("/proc/{}/cmdline", self.pid)).unwrap_or_default();
        let socket = self.socket.as_os_str().as_encoded_bytes();
        memchr::memmem::find(&title, socket).is_some() && self.socket.exists()
    }

    fn kill(&self) {
        if self.is_alive()
            && let Some(pid) = Pid::from_raw(self.pid)
        {
            // A hanging process ignores other signals.
            let _ = kill_process(pid, Signal::KILL);
        }
        let _ = std::fs::remove_file(&self.socket);
    }
}

impl SshMaster {
    /// Creates the connection to a destination; it is opened when it is first needed.
    pub(super) fn new(shared: Arc<SshContext>, destination: Destination, number: usize) -> Self {
        Self {
            shared,
            destination,
            number,
            route: OnceCell::new(),
            jump_host: OnceCell::new(),
            state: Mutex::default(),
            is_silent: AtomicBool::new(false),
            session_permits: Arc::new(Semaphore::new(SESSIONS_MAX)),
            idle_shells: std::sync::Mutex::default(),
        }
    }

    /// Returns the destination for ssh.
    pub fn to(&self) -> &str {
        &self.destination.to
    }

    /// Returns the user who logs in, if it is known.
    pub fn user(&self) -> Option<&str> {
        self.route
            .get()
            .map(|route| route.user.as_str())
            .filter(|user| !user.is_empty())
    }

    /// Waits until another script may start.
    pub(super) async fn acquire_start_permit(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.shared.start_permits)
            .acquire_owned()
            .await
            .ok()
    }

    /// Returns a working connection, and opens one without asking the user if necessary.
    pub async fn link(&self) -> Result<SshLink> {
        let link = self.open(LoginMode::Batch).await;
        self.is_silent.store(link.is_err(), Ordering::Relaxed);
        link.map_err(|error| HostError::Unreachable { why: error.why })
    }

    /// True if the last attempt to get a connection has failed.
    pub fn is_silent(&self) -> bool {
        self.is_silent.load(Ordering::Relaxed)
    }

    /// Returns a working connection, and a stream to its control socket.
    pub(super) async fn connect_socket(&self) -> Result<(SshLink, UnixStream)> {
        let link = self.link().await?;
        if let Ok(master) = UnixStream::connect(&link.socket).await {
            return Ok((link, master));
        }
        // The connection has just ended, and nothing was requested over it.
        self.discard_link(&link).await;
        let link = self.link().await?;
        let master = UnixStream::connect(&link.socket).await.map_err(|error| {
            HostError::unreachable(format!(
                "the connection to {} accepts no commands: {error}",
                self.to()
            ))
        })?;
        Ok((link, master))
    }

    /// Opens a connection from the host to an address, as `ssh -W` does.
    pub(crate) async fn forward(
        &self,
        to: &text::units::host::HostPort,
    ) -> std::io::Result<UnixStream> {
        let (_, master) = self.connect_socket().await.map_err(std::io::Error::other)?;
        mux_client::forward(master, &to.host, to.port).await
    }

    /// Runs a command over the connection `link`, or over another one if the server refuses it there.
    pub(super) async fn run_command(
        master: Weak<Self>,
        link: &std::sync::Mutex<SshLink>,
        mut stream: UnixStream,
        command: &str,
        pipes: [OwnedFd; 3],
    ) -> SessionEnd {
        let mut pipes = Some(pipes);
        let mut delays = SESSION_RETRY_DELAYS_MS.into_iter();
        loop {
            let session_end = mux_client::run(stream, command, &mut pipes).await;
            let Some(master) = master
                .upgrade()
                .filter(|_| matches!(session_end, SessionEnd::Refused(_)) && pipes.is_some())
            else {
                return session_end;
            };
            // Idle shells may occupy the last sessions.
            let freed = !std::mem::take(&mut *master.idle_shells()).is_empty();
            let may_open = !freed && delays.len() < SESSION_RETRY_DELAYS_MS.len();
            let current = lock(link).clone();
            let next = match master.next_link(&current, may_open).await {
                Some(next) => next,
                None => {
                    let Some(wait) = delays.next() else {
                        return session_end;
                    };
                    sleep(Duration::from_millis(wait)).await;
                    let Ok(first) = master.link().await else {
                        return session_end;
                    };
                    first
                }
            };
            let Ok(socket) = UnixStream::connect(&next.socket).await else {
                return session_end;
            };
            *lock(link) = next;
            stream = socket;
        }
    }

    pub(super) fn idle_shells(&self) -> std::sync::MutexGuard<'_, Vec<IdleShell>> {
        lock(&self.idle_shells)
    }

    /// Returns the connection after this one, and may open another one after the last.
    async fn next_link(&self, link: &SshLink, may_open: bool) -> Option<SshLink> {
        let mut state = self.state.lock().await;
        state
            .extra
            .extract_if(.., |link| !link.is_alive())
            .for_each(|link| link.kill());
        let index = state
            .extra
            .iter()
            .position(|other| other == link)
            .map_or(0, |index| index + 1);
        if let Some(next) = state.extra.get(index) {
            return Some(next.clone());
        }
        if !may_open || state.extra.len() >= EXTRA_LINKS_MAX || state.extra_refused {
            return None;
        }
        let socket = self.next_socket(&mut state).ok()?;
        let opened = self.open_at(socket, LoginMode::Batch).await;
        state.extra_refused = opened.is_err();
        state.extra.extend(opened.clone().ok());
        opened.ok()
    }

    /// Ends a useless connection with all its commands; the next command opens another one.
    async fn discard_link(&self, link: &SshLink) {
        let mut state = self.state.lock().await;
        state.primary.take_if(|up| up == link);
        state.extra.retain(|other| other != link);
        link.kill();
    }

    /// Returns whether the connection is open.
    pub async fn is_open(&self) -> bool {
        self.state
            .lock()
            .await
            .primary
            .as_ref()
            .is_some_and(SshLink::is_alive)
    }

    /// Opens the connection, unless it is already open.
    pub async fn open(&self, interaction: LoginMode) -> Result<SshLink, SshConnectError> {
        let mut state = self.state.lock().await;
        if let Some(link) = state.primary.take_if(|link| !link.is_alive()) {
            link.kill();
        }
        if let Some(link) = &state.primary {
            return Ok(link.clone());
        }
        if interaction == LoginMode::Batch
            && let Some((failed_at, error)) = &state.last_failure
            && failed_at.elapsed() < error.kind.retry_delay()
        {
            return Err(error.clone());
        }
        let opened = match self.next_socket(&mut state) {
            Ok(socket) => self.open_at(socket, interaction).await,
            Err(error) => Err(SshConnectError::new(SshErrorKind::Other, error)),
        };
        match &opened {
            Ok(link) => {
                (state.primary, state.last_failure, state.keep_alive) =
                    (Some(link.clone()), None, None);
            }
            // The jump host remembers its own errors.
            Err(error) if error.jump_host.is_some() => {}
            Err(error) => state.last_failure = Some((Instant::now(), error.clone())),
        }
        opened
    }

    fn next_socket(&self, state: &mut LinkState) -> Result<PathBuf> {
        state.sockets_created += 1;
        self.shared
            .control
            .socket(&format!("{}-{}", self.number, state.sockets_created))
    }

    async fn open_at(
        &self,
        socket: PathBuf,
        interaction: LoginMode,
    ) -> Result<SshLink, SshConnectError> {
        let started = Instant::now();
        let opened = self.log_in(socket, interaction).await;
        let error = opened.as_ref().err().map(|error| &error.kind);
        tracing::debug!(to = self.to(), ?error, took = ?started.elapsed(), "ssh connection");
        opened
    }

    async fn log_in(
        &self,
        socket: PathBuf,
        interaction: LoginMode,
    ) -> Result<SshLink, SshConnectError> {
        self.shared.detect_client_features().await;
        let (route, jump_host) = (self.route().await, self.jump_host().await);
        let through = match &jump_host {
            Some(jump_host) => {
                let proxy_option = Box::pin(jump_host.proxy_option(route.relay.as_deref())).await;
                proxy_option.map_err(|error| jump_host.as_cause_of(error))?
            }
            None => None,
        };
        let through: Vec<_> = through.as_deref().into_iter().collect();
        let _permit = self.shared.pool.acquire_login_permit(&route.server).await;
        let path = socket.display().to_string();
        match interaction {
            LoginMode::Batch => {
                let options = [&through, MASTER_OPTIONS, BATCH_OPTIONS, &["-S", &path]].concat();
                let mut delays = LOGIN_RETRY_DELAYS_MS.into_iter();
                loop {
                    let result = self.ssh(&options, CONNECT_TIMEOUT).await;
                    let result =
                        result.map_err(|error| SshConnectError::new(SshErrorKind::Other, error))?;
                    if result.end == ProgramEnd::Exited(0) {
                        break;
                    }
                    let jump_host = jump_host.as_deref().map(Self::to);
                    let (trouble, why) = diagnostics::explain(
                        &result,
                        self.to(),
                        &self.manual_command(),
                        &route,
                        jump_host,
                    );
                    let error = SshConnectError::new(trouble, why);
                    // Another program on the way may have logged in somewhere, and been refused.
                    let wait = delays.next().filter(|_| {
                        error.kind == SshErrorKind::ClosedEarly && !route.uses_proxy_command
                    });
                    sleep(Duration::from_millis(wait.ok_or(error)?)).await;
                }
            }
            LoginMode::Interactive => self
                .open_interactively(&through, &path)
                .await
                .map_err(|why| SshConnectError::new(SshErrorKind::LoginRefused, why))?,
        }
        let pid = self.master_pid(&path).await.ok_or_else(|| {
            let why = format!(
                "ssh to {} logged in, but does not keep the connection open",
                self.to()
            );
            SshConnectError::new(SshErrorKind::Other, why)
        })?;
        Ok(SshLink { socket, pid })
    }

    /// Finds out how ssh reaches the destination. An old client cannot tell, and has no jump hosts either.
    async fn route(&self) -> Route {
        let query = async || match self.ssh(&["-G"], CONTROL_TIMEOUT).await {
            Ok(result) if result.end == ProgramEnd::Exited(0) => Ok(route::parse_route(
                &String::from_utf8_lossy(&result.stdout),
                &self.destination,
            )),
            _ => Err(()),
        };
        self.route
            .get_or_try_init(query)
            .await
            .cloned()
            .unwrap_or_else(|()| Route {
                server: self.to().to_owned(),
                ..Route::default()
            })
    }

    /// Returns the jump host on the way to the destination, unless it is reached through the destination itself.
    async fn jump_host(&self) -> Option<Arc<Self>> {
        let cell = self.jump_host.get_or_init(async || {
            let jump_host = self.route().await.jump?;
            let jump_host = self.shared.pool.get(&self.shared, &jump_host);
            let next = |master: &Arc<Self>| master.jump_host.get().cloned().flatten();
            let mut chain = std::iter::successors(Some(Arc::clone(&jump_host)), next);
            let is_loop = chain.any(|master| master.destination == self.destination);
            (!is_loop).then_some(jump_host)
        });
        cell.await.clone()
    }

    /// Opens the connection to this jump host if necessary, and returns ssh's options to go through it. No options
    /// are necessary if ssh can use a connection that the user has already opened.
    async fn proxy_option(&self, relay: Option<&str>) -> Result<Option<String>, SshConnectError> {
        if !self.is_open().await && self.route().await.has_control_path {
            let result = self.ssh(&["-Ocheck", BATCH], CONTROL_TIMEOUT).await;
            if result.is_ok_and(|result| result.end == ProgramEnd::Exited(0)) {
                return Ok(None);
            }
        }
        let link = self.open(LoginMode::Batch).await?;
        let mut state = self.state.lock().await;
        if state.keep_alive.is_none() {
            state.keep_alive = std::os::unix::net::UnixStream::connect(&link.socket).ok();
        }
        // This command only uses the open connection, so that each host needs one login.
        let socket = link.socket.display();
        let ssh = format!(
            "ssh -F /dev/null {BATCH} -oControlMaster=no -oProxyCommand=false -S '{socket}'"
        );
        let forward = format!("{ssh} -W '[%h]:%p' jump");
        Ok(Some(match relay {
            // The jump host may not allow forwarding. Servers limit the number of commands, but not of forwardings.
            Some(relay) => format!("-oProxyCommand=sh -c \"{forward} || {ssh} jump {relay}\""),
            None => format!("-oProxyCommand={forward}"),
        }))
    }

    /// Names this jump host as the reason why a host behind it cannot be reached.
    fn as_cause_of(self: &Arc<Self>, error: SshConnectError) -> SshConnectError {
        let why = format!(
            "the way there is the jump host {}: {}",
            self.to(),
            error.why
        );
        let jump_host = error.jump_host.unwrap_or_else(|| Arc::clone(self));
        SshConnectError {
            kind: error.kind,
            why,
            jump_host: Some(jump_host),
        }
    }

    /// Lets ssh ask the user directly on the terminal for a password, a second factor, or an unknown key.
    async fn open_interactively(&self, through: &[&str], socket: &str) -> Result<(), String> {
        let options = [
            through,
            MASTER_OPTIONS,
            &["-oStrictHostKeyChecking=ask", "-S", socket],
        ];
        let mut child = Command::new("ssh")
            .args(self.argv(&options.concat()).into_iter().skip(1))
            .stdout(Stdio::null())
            .kill_on_drop(true)
            .spawn()
            .map_err(|error| format!("ssh cannot be run: {error}"))?;
        let to = self.to();
        Err(match timeout(INTERACTIVE_TIMEOUT, child.wait()).await {
            Ok(Ok(status)) if status.success() => return Ok(()),
            Ok(Ok(_)) => format!("ssh to {to} could not log in; its messages are above"),
            Ok(Err(error)) => format!("ssh to {to}: {error}"),
            Err(_) => format!("ssh to {to} did not log in within {INTERACTIVE_TIMEOUT:?}"),
        })
    }

    /// Returns the equivalent command for a user.
    fn manual_command(&self) -> String {
        let Destination {
            config,
            options,
            to,
        } = &self.destination;
        let config = config
            .as_ref()
            .map_or_else(String::new, |file| format!("-F {file} "));
        let options: String = options.iter().map(|option| format!("{option} ")).collect();
        format!("ssh {config}{options}{to}")
    }

    async fn master_pid(&self, socket: &str) -> Option<i32> {
        let result = self
            .ssh(&["-Ocheck", BATCH, "-S", socket], CONTROL_TIMEOUT)
            .await
            .ok()?;
        let stderr = String::from_utf8_lossy(&result.stderr);
        let after = stderr.split_once("pid=")?.1;
        after
            .split(|char: char| !char.is_ascii_digit())
            .next()?
            .parse()
            .ok()
    }

    /// Tests whether the connection still carries commands. If not, it is ended with all its commands, and the
    /// next command opens another one.
    pub(super) async fn probe(&self, link: &SshLink) -> Result<(), String> {
        let path = link.socket.display().to_string();
        // Without a proxy command that fails, ssh would open its own connection if the shared one is gone.
        let failing_proxy = format!("-oProxyCommand=echo {NO_MASTER} >&2; exit 1");
        let mut argv = self.argv(&[BATCH_OPTIONS, &[&failing_proxy, "-S", &path]].concat());
        argv.push("exit 0");
        let result = self.shared.ssh(&argv, PROBE_TIMEOUT).await;
        // If the server refuses another command, it still answered, which is all that matters.
        if matches!(&result, Ok(result) if result.end != ProgramEnd::TimedOut) && link.is_alive() {
            return Ok(());
        }
        self.discard_link(link).await;
        Err(format!(
            "the connection to {} did not answer within {PROBE_TIMEOUT:?}, and was closed",
            self.to()
        ))
    }

    /// Closes the connection normally, or kills it.
    pub async fn close(&self) {
        self.idle_shells().clear();
        let terminal = self.state.lock().await.terminal_socket.take();
        if let Some(path) = terminal.map(|socket| socket.display().to_string()) {
            let _ = self
                .ssh(&["-Oexit", BATCH, "-S", &path], CONTROL_TIMEOUT)
                .await;
        }
        let links = self.state.lock().await.take_all();
        for link in links {
            let path = link.socket.display().to_string();
            let _ = self
                .ssh(&["-Oexit", BATCH, "-S", &path], CONTROL_TIMEOUT)
                .await;
            link.kill();
        }
    }

    /// Runs ssh for this destination.
    async fn ssh(&self, options: &[&str], time_limit: Duration) -> Result<RunResult> {
        self.shared.ssh(&self.argv(options), time_limit).await
    }

    /// Returns a call of ssh that gives its command a terminal.
    pub(super) async fn terminal_argv(&self) -> Result<Vec<String>> {
        // This explains why a host cannot be reached.
        self.link().await?;
        let socket = self.shared.control.socket(&format!("{}-t", self.number))?;
        let path = socket.display().to_string();
        self.state.lock().await.terminal_socket = Some(socket);
        let argv = self.argv(&[TERMINAL_OPTIONS, &["-S", &path]].concat());
        Ok(argv.into_iter().map(str::to_owned).collect())
    }

    /// Returns a call of ssh. The first value of an option counts, so the destination's own options come last.
    fn argv<'a>(&'a self, options: &[&'a str]) -> Vec<&'a str> {
        let mut argv = vec!["ssh"];
        if let Some(config) = &self.destination.config {
            argv.extend(["-F", config]);
        }
        argv.extend(options);
        // Before 5.9, this one wins even over an earlier `-t`.
        if !options.contains(&"-t") {
            argv.push("-T");
        }
        argv.extend(COMMON_OPTIONS);
        if self.shared.supports_remote_command.get() != Some(&false) {
            argv.push(NO_REMOTE_COMMAND);
        }
        if !options.contains(&"-M") {
            argv.push("-oControlMaster=no");
        }
        argv.extend(self.destination.options.iter().map(String::as_str));
        argv.extend(["--", self.to()]);
        argv
    }
}

impl Drop for SshMaster {
    /// Kills the connections, because a destructor cannot wait for a normal end.
    fn drop(&mut self) {
        self.state
            .get_mut()
            .take_all()
            .iter()
            .for_each(SshLink::kill);
    }
}

/// Closes the connections of this user's killed processes.
pub async fn close_stale_connections(shared: &SshContext) {
    let (sockets, dirs) = control::stale_sockets_and_dirs();
    for socket in sockets {
        let path = socket.display().to_string();
        let argv = ["ssh", BATCH, "-Oexit", "-S", &path, "left-behind"];
        let _ = shared.ssh(&argv, CONTROL_TIMEOUT).await;
    }
    for dir in dirs {
        let _ = std::fs::remove_dir_all(dir);
    }
}
