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
    sync::{Arc, Weak},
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
    diagnostics::{self, NO_MASTER, Trouble},
    mux_client::{self, SessionEnd},
    pool::JumpHosts,
    route::{self, Destination, Route},
    session::Session,
};
use crate::{End, HostError, Quiet, Ran, Result, Run, Stop, child, lock};

/// Longest time to connect without a user.
pub(super) const OPEN_MAX: Duration = Duration::from_secs(30);
/// Longest time for a user who enters a password or compares a fingerprint.
const PERSON_MAX: Duration = Duration::from_mins(5);
/// Longest time for a request to ssh's own process on this machine.
const CONTROL_MAX: Duration = Duration::from_secs(5);
/// Longest time for an empty command over a working connection.
const PROBE_MAX: Duration = Duration::from_secs(8);
/// Waiting times before a login is repeated that the server did not even begin, in milliseconds, because others may
/// use up its limit of simultaneous logins (`MaxStartups`).
const TOO_MANY_AGAIN_AFTER_MS: [u64; 3] = [500, 1500, 3000];
/// Maximum number of parallel commands on one host. Servers allow ten per connection (`MaxSessions`), and the
/// connection test needs one.
const SESSIONS_MAX: usize = 8;
/// Maximum number of additional connections to one host.
const MORE_MAX: usize = SESSIONS_MAX - 1;
/// Waiting times before a refused command is sent again, in milliseconds, because the server may notice the end
/// of earlier commands late.
const AGAIN_AFTER_MS: [u64; 6] = [50, 200, 500, 1000, 2000, 4000];
/// Options for every call of ssh. It uses the engineer's keys, agents, jump hosts and known hosts, never accepts an
/// unknown key, and runs only commands.
const ALWAYS: &[&str] = &[
    "-T",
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
const NO_COMMAND: &str = "-oRemoteCommand=none";
/// Disables all questions.
const BATCH: &str = "-oBatchMode=yes";
/// Options if there is no user.
const QUIETLY: &[&str] = &[BATCH, "-oStrictHostKeyChecking=yes", "-oLogLevel=ERROR"];
/// Options that make ssh hold a connection. It ends after this time without a command, so that it does not
/// outlive this process for long.
const AS_MASTER: &[&str] = &["-M", "-N", "-f", "-oControlPersist=15m"];

/// Settings and state that all connections share.
#[derive(Debug)]
pub struct Shared {
    /// The exec stub for child processes.
    pub stub: PathBuf,
    /// A configuration file to use instead of the engineer's own.
    pub config: Option<String>,
    /// The directory for sockets.
    pub control: ControlDir,
    /// Limits how many scripts can start at the same time on all hosts together, because each needs a login.
    pub beginnings: Arc<Semaphore>,
    /// Whether this machine's ssh supports [`NO_REMOTE_COMMAND`]; tested before the first connection.
    pub knows_no_command: OnceCell<bool>,
    /// The connections to all hosts and jump hosts.
    pub jump_hosts: JumpHosts,
}

impl Shared {
    /// Runs ssh on this machine, without a terminal.
    async fn ssh(&self, argv: &[&str], time_limit: Duration) -> Result<Ran> {
        child::run(
            &self.stub,
            &Run::of(argv, time_limit),
            &Quiet,
            &Stop::never(),
        )
        .await
    }

    /// Detects which options ssh supports. With `-V`, it reports an unknown option before it prints its version.
    async fn ask_client(&self) {
        self.knows_no_command
            .get_or_init(async || {
                let result = self.ssh(&["ssh", NO_COMMAND, "-V"], CONTROL_MAX).await;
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
pub enum Person {
    /// A user is at this process's terminal.
    AtTheTerminal,
    /// There is no user.
    Away,
}

/// Why a connection could not be opened.
#[derive(Debug, Clone)]
pub struct NotOpened {
    pub trouble: Trouble,
    /// A sentence with the reason and what to do.
    pub why: String,
    /// The jump host that is the reason, if it is not the host itself.
    pub jump_host: Option<Arc<Master>>,
}

impl NotOpened {
    fn new(trouble: Trouble, why: impl Display) -> Self {
        Self {
            trouble,
            why: why.to_string(),
            jump_host: None,
        }
    }
}

/// The connection to one destination.
#[derive(Debug)]
pub struct Master {
    shared: Arc<Shared>,
    pub(super) destination: Destination,
    /// Distinguishes the sockets of the hosts.
    number: usize,
    /// How ssh reaches the destination; determined before the first connection.
    route: OnceCell<Route>,
    /// The jump host on this route.
    jump_host: OnceCell<Option<Arc<Self>>>,
    state: Mutex<State>,
    pub(super) sessions: Arc<Semaphore>,
    /// A shell that has run a script and can run another one. It does not count as a running command.
    waiting: std::sync::Mutex<Option<Waiting>>,
}

/// A shell that waits for a script.
#[derive(Debug)]
pub(super) struct Waiting {
    /// Its user, if it is not the login user.
    pub sudo: Option<String>,
    /// The runtime that drives the session; other runtimes cannot use it.
    pub runtime: Id,
    pub session: Session,
}

#[derive(Debug, Default)]
struct State {
    up: Option<Link>,
    /// Additional connections, if the server allows fewer parallel commands per connection (`MaxSessions`) than
    /// needed.
    more: Vec<Link>,
    /// Another connection is not possible. It is not tried repeatedly, because servers could mistake that for an
    /// attack.
    no_more: bool,
    opened: u32,
    failed: Option<(Instant, NotOpened)>,
    /// Keeps the connection to a jump host open while no other connection uses it, because only the user may be
    /// able to log in again.
    kept_open: Option<std::os::unix::net::UnixStream>,
}

impl State {
    /// Removes and returns all connections.
    fn all(&mut self) -> Vec<Link> {
        self.up
            .take()
            .into_iter()
            .chain(self.more.drain(..))
            .collect()
    }
}

/// A connection that worked when it was last tested.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Link {
    socket: PathBuf,
    pid: i32,
}

impl Link {
    /// Returns whether the process that holds the connection still runs.
    fn lives(&self) -> bool {
        // Its title contains the socket. A zombie has no title.
        let title = std::fs::read(format!("/proc/{}/cmdline", self.pid)).unwrap_or_default();
        let socket = self.socket.as_os_str().as_encoded_bytes();
        memchr::memmem::find(&title, socket).is_some() && self.socket.exists()
    }

    fn end(&self) {
        if self.lives()
            && let Some(pid) = Pid::from_raw(self.pid)
        {
            // A hanging process ignores other signals.
            let _ = kill_process(pid, Signal::KILL);
        }
        let _ = std::fs::remove_file(&self.socket);
    }
}

impl Master {
    /// Creates the connection to a destination; it is opened when it is first needed.
    pub(super) fn new(shared: Arc<Shared>, destination: Destination, number: usize) -> Self {
        Self {
            shared,
            destination,
            number,
            route: OnceCell::new(),
            jump_host: OnceCell::new(),
            state: Mutex::default(),
            sessions: Arc::new(Semaphore::new(SESSIONS_MAX)),
            waiting: std::sync::Mutex::default(),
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
    pub(super) async fn beginning(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.shared.beginnings)
            .acquire_owned()
            .await
            .ok()
    }

    /// Returns a working connection, and opens one without asking the user if necessary.
    pub async fn link(&self) -> Result<Link> {
        self.open(Person::Away)
            .await
            .map_err(|error| HostError::NotReached { why: error.why })
    }

    /// Returns a working connection, and a stream to its control socket.
    pub(super) async fn asked(&self) -> Result<(Link, UnixStream)> {
        let link = self.link().await?;
        if let Ok(master) = UnixStream::connect(&link.socket).await {
            return Ok((link, master));
        }
        // The connection has just ended, and nothing was requested over it.
        self.give_up(&link).await;
        let link = self.link().await?;
        let master = UnixStream::connect(&link.socket).await.map_err(|error| {
            HostError::not_reached(format!(
                "the connection to {} accepts no commands: {error}",
                self.to()
            ))
        })?;
        Ok((link, master))
    }

    /// Runs a command over the connection `link`, or over another one if the server refuses it there.
    pub(super) async fn carry(
        master: Weak<Self>,
        link: &std::sync::Mutex<Link>,
        mut stream: UnixStream,
        command: &str,
        pipes: [OwnedFd; 3],
    ) -> SessionEnd {
        let mut pipes = Some(pipes);
        let mut delays = AGAIN_AFTER_MS.into_iter();
        loop {
            let session_end = mux_client::run(stream, command, &mut pipes).await;
            let Some(master) = master
                .upgrade()
                .filter(|_| matches!(session_end, SessionEnd::Refused(_)) && pipes.is_some())
            else {
                return session_end;
            };
            // The idle shell may occupy the last session.
            let freed = master.waiting().take().is_some();
            let may_open = !freed && delays.len() < AGAIN_AFTER_MS.len();
            let current = lock(link).clone();
            let next = match master.further(&current, may_open).await {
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

    /// Returns the slot of the idle shell.
    pub(super) fn waiting(&self) -> std::sync::MutexGuard<'_, Option<Waiting>> {
        lock(&self.waiting)
    }

    /// Returns the connection after this one, and may open another one after the last.
    async fn further(&self, link: &Link, may_open: bool) -> Option<Link> {
        let mut state = self.state.lock().await;
        state
            .more
            .extract_if(.., |link| !link.lives())
            .for_each(|link| link.end());
        let index = state
            .more
            .iter()
            .position(|other| other == link)
            .map_or(0, |index| index + 1);
        if let Some(next) = state.more.get(index) {
            return Some(next.clone());
        }
        if !may_open || state.more.len() >= MORE_MAX || state.no_more {
            return None;
        }
        let socket = self.next_socket(&mut state).ok()?;
        let opened = self.open_at(socket, Person::Away).await;
        state.no_more = opened.is_err();
        state.more.extend(opened.clone().ok());
        opened.ok()
    }

    /// Ends a useless connection with all its commands; the next command opens another one.
    async fn give_up(&self, link: &Link) {
        let mut state = self.state.lock().await;
        state.up.take_if(|up| up == link);
        state.more.retain(|other| other != link);
        link.end();
    }

    /// Returns whether the connection is open.
    pub async fn is_open(&self) -> bool {
        self.state.lock().await.up.as_ref().is_some_and(Link::lives)
    }

    /// Opens the connection, unless it is already open.
    pub async fn open(&self, interaction: Person) -> Result<Link, NotOpened> {
        let mut state = self.state.lock().await;
        if let Some(link) = state.up.take_if(|link| !link.lives()) {
            link.end();
        }
        if let Some(link) = &state.up {
            return Ok(link.clone());
        }
        if interaction == Person::Away
            && let Some((failed_at, error)) = &state.failed
            && failed_at.elapsed() < error.trouble.again_after()
        {
            return Err(error.clone());
        }
        let opened = match self.next_socket(&mut state) {
            Ok(socket) => self.open_at(socket, interaction).await,
            Err(error) => Err(NotOpened::new(Trouble::Other, error)),
        };
        match &opened {
            Ok(link) => {
                (state.up, state.failed, state.kept_open) = (Some(link.clone()), None, None);
            }
            // The jump host remembers its own errors.
            Err(error) if error.jump_host.is_some() => {}
            Err(error) => state.failed = Some((Instant::now(), error.clone())),
        }
        opened
    }

    fn next_socket(&self, state: &mut State) -> Result<PathBuf> {
        state.opened += 1;
        self.shared
            .control
            .socket(&format!("{}-{}", self.number, state.opened))
    }

    async fn open_at(&self, socket: PathBuf, interaction: Person) -> Result<Link, NotOpened> {
        self.shared.ask_client().await;
        let (route, jump_host) = (self.route().await, self.jump_host().await);
        let through = match &jump_host {
            Some(jump_host) => {
                let proxy_option = Box::pin(jump_host.passage(route.relay.as_deref())).await;
                proxy_option.map_err(|error| jump_host.is_why(error))?
            }
            None => None,
        };
        let through: Vec<_> = through.as_deref().into_iter().collect();
        let _permit = self.shared.jump_hosts.turn(&route.server).await;
        let path = socket.display().to_string();
        match interaction {
            Person::Away => {
                let options = [&through, AS_MASTER, QUIETLY, &["-S", &path]].concat();
                let mut delays = TOO_MANY_AGAIN_AFTER_MS.into_iter();
                loop {
                    let result = self.ssh(&options, OPEN_MAX).await;
                    let result = result.map_err(|error| NotOpened::new(Trouble::Other, error))?;
                    if result.end == End::Exited(0) {
                        break;
                    }
                    let jump_host = jump_host.as_deref().map(Self::to);
                    let (trouble, why) = diagnostics::explain(
                        &result,
                        self.to(),
                        &self.by_hand(),
                        &route,
                        jump_host,
                    );
                    let error = NotOpened::new(trouble, why);
                    // Another program on the way may have logged in somewhere, and been refused.
                    let wait = delays
                        .next()
                        .filter(|_| error.trouble == Trouble::Way && !route.program);
                    sleep(Duration::from_millis(wait.ok_or(error)?)).await;
                }
            }
            Person::AtTheTerminal => self
                .open_with_a_person(&through, &path)
                .await
                .map_err(|why| NotOpened::new(Trouble::Login, why))?,
        }
        let pid = self.pid_of(&path).await.ok_or_else(|| {
            let why = format!(
                "ssh to {} logged in, but does not keep the connection open",
                self.to()
            );
            NotOpened::new(Trouble::Other, why)
        })?;
        Ok(Link { socket, pid })
    }

    /// Finds out how ssh reaches the destination. An old client cannot tell, and has no jump hosts either.
    async fn route(&self) -> Route {
        let query = async || match self.ssh(&["-G"], CONTROL_MAX).await {
            Ok(result) if result.end == End::Exited(0) => Ok(route::route(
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
            let jump_host = self.shared.jump_hosts.get(&self.shared, &jump_host);
            let next = |master: &Arc<Self>| master.jump_host.get().cloned().flatten();
            let mut chain = std::iter::successors(Some(Arc::clone(&jump_host)), next);
            let is_loop = chain.any(|master| master.destination == self.destination);
            (!is_loop).then_some(jump_host)
        });
        cell.await.clone()
    }

    /// Opens the connection to this jump host if necessary, and returns ssh's options to go through it. No options
    /// are necessary if ssh can use a connection that the user has already opened.
    async fn passage(&self, relay: Option<&str>) -> Result<Option<String>, NotOpened> {
        if !self.is_open().await && self.route().await.shared {
            let result = self.ssh(&["-Ocheck", BATCH], CONTROL_MAX).await;
            if result.is_ok_and(|result| result.end == End::Exited(0)) {
                return Ok(None);
            }
        }
        let link = self.open(Person::Away).await?;
        let mut state = self.state.lock().await;
        if state.kept_open.is_none() {
            state.kept_open = std::os::unix::net::UnixStream::connect(&link.socket).ok();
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
    fn is_why(self: &Arc<Self>, error: NotOpened) -> NotOpened {
        let why = format!(
            "the way there is the jump host {}: {}",
            self.to(),
            error.why
        );
        let jump_host = error.jump_host.unwrap_or_else(|| Arc::clone(self));
        NotOpened {
            trouble: error.trouble,
            why,
            jump_host: Some(jump_host),
        }
    }

    /// Lets ssh ask the user directly on the terminal for a password, a second factor, or an unknown key.
    async fn open_with_a_person(&self, through: &[&str], socket: &str) -> Result<(), String> {
        let options = [
            through,
            AS_MASTER,
            &["-oStrictHostKeyChecking=ask", "-S", socket],
        ];
        let mut child = Command::new("ssh")
            .args(self.argv(&options.concat()).into_iter().skip(1))
            .stdout(Stdio::null())
            .kill_on_drop(true)
            .spawn()
            .map_err(|error| format!("ssh cannot be run: {error}"))?;
        let to = self.to();
        Err(match timeout(PERSON_MAX, child.wait()).await {
            Ok(Ok(status)) if status.success() => return Ok(()),
            Ok(Ok(_)) => format!("ssh to {to} could not log in; its messages are above"),
            Ok(Err(error)) => format!("ssh to {to}: {error}"),
            Err(_) => format!("ssh to {to} did not log in within {PERSON_MAX:?}"),
        })
    }

    /// Returns the equivalent command for a user.
    fn by_hand(&self) -> String {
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

    async fn pid_of(&self, socket: &str) -> Option<i32> {
        let result = self
            .ssh(&["-Ocheck", BATCH, "-S", socket], CONTROL_MAX)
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
    pub(super) async fn probe(&self, link: &Link) -> Result<(), String> {
        let path = link.socket.display().to_string();
        // Without a proxy command that fails, ssh would open its own connection if the shared one is gone.
        let failing_proxy = format!("-oProxyCommand=echo {NO_MASTER} >&2; exit 1");
        let mut argv = self.argv(&[QUIETLY, &[&failing_proxy, "-S", &path]].concat());
        argv.push("exit 0");
        let result = self.shared.ssh(&argv, PROBE_MAX).await;
        // If the server refuses another command, it still answered, which is all that matters.
        if matches!(&result, Ok(result) if result.end != End::TimedOut) && link.lives() {
            return Ok(());
        }
        self.give_up(link).await;
        Err(format!(
            "the connection to {} did not answer within {PROBE_MAX:?}, and was closed",
            self.to()
        ))
    }

    /// Closes the connection normally, or kills it.
    pub async fn close(&self) {
        self.waiting().take();
        let links = self.state.lock().await.all();
        for link in links {
            let path = link.socket.display().to_string();
            let _ = self.ssh(&["-Oexit", BATCH, "-S", &path], CONTROL_MAX).await;
            link.end();
        }
    }

    /// Runs ssh for this destination.
    async fn ssh(&self, options: &[&str], time_limit: Duration) -> Result<Ran> {
        self.shared.ssh(&self.argv(options), time_limit).await
    }

    /// Returns a call of ssh. The first value of an option counts, so the destination's own options come last.
    fn argv<'a>(&'a self, options: &[&'a str]) -> Vec<&'a str> {
        let mut argv = vec!["ssh"];
        if let Some(config) = &self.destination.config {
            argv.extend(["-F", config]);
        }
        argv.extend(ALWAYS);
        if self.shared.knows_no_command.get() != Some(&false) {
            argv.push(NO_COMMAND);
        }
        argv.extend(options);
        if !options.contains(&"-M") {
            argv.push("-oControlMaster=no");
        }
        argv.extend(self.destination.options.iter().map(String::as_str));
        argv.extend(["--", self.to()]);
        argv
    }
}

impl Drop for Master {
    /// Kills the connections, because a destructor cannot wait for a normal end.
    fn drop(&mut self) {
        self.state.get_mut().all().iter().for_each(Link::end);
    }
}

/// Closes the connections of this user's killed processes.
pub async fn sweep(shared: &Shared) {
    let (sockets, dirs) = control::left_behind();
    for socket in sockets {
        let path = socket.display().to_string();
        let argv = ["ssh", BATCH, "-Oexit", "-S", &path, "left-behind"];
        let _ = shared.ssh(&argv, CONTROL_MAX).await;
    }
    for dir in dirs {
        let _ = std::fs::remove_dir_all(dir);
    }
}
