//! Runs one child process without a terminal, and ends it with its whole process group.

use std::{
    collections::{BTreeMap, BTreeSet},
    os::unix::process::ExitStatusExt as _,
    path::Path,
    process::Stdio,
    sync::{Mutex, OnceLock},
    time::Duration,
};

use rustix::process::{Pid, Signal, kill_process, kill_process_group, test_kill_process_group};
use session::Stream;
use tokio::{
    io::AsyncWriteExt as _,
    process::{Child, Command},
    time::{Instant, sleep, sleep_until},
};

use crate::{
    EXEC_STUB, HostError, Result, Stop,
    capture::{Capture, LEAK, Pipe},
    lock,
};

/// Time between the request to end and the kill, so that programs can clean up.
const GRACE: Duration = Duration::from_secs(3);
/// Time between checks whether a group has ended.
const GONE_EVERY: Duration = Duration::from_millis(20);
/// Number of bytes of standard error to keep for an error message.
pub const STDERR_KEPT_BYTES: usize = 16 * 1024;

/// Receives output while a program runs.
pub trait Output: Send + Sync {
    /// Receives some bytes, not always complete lines.
    fn take(&self, stream: Stream, bytes: &[u8]);
}

/// Drops all output.
#[derive(Debug, Clone, Copy)]
pub struct Quiet;

impl Output for Quiet {
    fn take(&self, _stream: Stream, _bytes: &[u8]) {}
}

/// Identifies one program of one attempt on any host, which continues there if the connection is lost. The host
/// refuses to start it twice.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DetachedId {
    pub session: String,
    pub attempt: String,
    /// Number of the program within the attempt, from 1.
    pub number: u32,
    /// Whether an earlier process may have started it. Then it is only searched for, never started.
    pub begun: bool,
}

/// A program to run.
#[derive(Clone, PartialEq, Eq)]
pub struct Run {
    /// Program and arguments; never empty.
    pub argv: Vec<String>,
    /// Additional environment variables. They may contain secrets, so they are never shown.
    pub env: BTreeMap<String, String>,
    pub cwd: Option<String>,
    /// Standard input; empty if missing.
    pub stdin: Option<Vec<u8>>,
    /// The program is terminated after this time.
    pub timeout: Duration,
    /// Number of bytes of standard output to keep for the caller.
    pub keep_bytes: usize,
    /// Id under which another machine keeps the program, so that it survives a lost connection. On this
    /// machine, the program ends with this process.
    pub detached: Option<DetachedId>,
}

impl std::fmt::Debug for Run {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let env: Vec<&String> = self.env.keys().collect();
        f.debug_struct("Run")
            .field("argv", &self.argv)
            .field("env", &env)
            .finish_non_exhaustive()
    }
}

impl Run {
    /// Creates a program with arguments and a time limit.
    pub fn new(argv: Vec<String>, timeout: Duration) -> Self {
        Self {
            argv,
            env: BTreeMap::new(),
            cwd: None,
            stdin: None,
            timeout,
            keep_bytes: 64 * 1024,
            detached: None,
        }
    }

    pub(crate) fn of(argv: &[&str], timeout: Duration) -> Self {
        Self::new(argv.iter().map(|&word| word.to_owned()).collect(), timeout)
    }

    /// Returns the name of the program, for error messages.
    pub(crate) fn program(&self) -> &str {
        self.argv.first().map_or("", String::as_str)
    }

    pub(crate) fn check_program(&self) -> Result<()> {
        if self.argv.is_empty() {
            return Err(HostError::refused("", "there is no program to run"));
        }
        Ok(())
    }

    /// Returns the error for a program whose result is unknown.
    pub(crate) fn lost(&self, why: impl std::fmt::Display) -> HostError {
        HostError::lost("run", self.program(), why)
    }
}

/// How a program ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum End {
    /// With this exit code.
    Exited(i32),
    /// By this signal, which we did not send.
    Signalled(i32),
    /// It took too long and was killed.
    TimedOut,
    /// It was ended after a stop request.
    Stopped,
}

/// A program that has run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ran {
    pub end: End,
    /// The beginning of its standard output, up to the requested size.
    pub stdout: Vec<u8>,
    /// Whether standard output was longer than that.
    pub stdout_cut: bool,
    /// The end of its standard error.
    pub stderr: Vec<u8>,
    /// Whether another process still had its output open when it ended.
    pub held: bool,
}

/// Sessions of running children, so that they are not mistaken for a service. One list for all hosts, because
/// several host names can be this machine.
static SESSIONS: Mutex<BTreeSet<i32>> = Mutex::new(BTreeSet::new());

/// An environment variable of all programs that this process starts on this machine.
static PROGRAM_MARK: OnceLock<(String, String)> = OnceLock::new();

/// Gives an environment variable to all programs that this process starts on this machine from now on. Programs that
/// they leave running can be found by it. Only the first call has an effect.
pub fn mark_programs(name: &str, value: &str) {
    PROGRAM_MARK.get_or_init(|| (name.to_owned(), value.to_owned()));
}

/// Returns the sessions of running children.
pub(super) fn sessions() -> BTreeSet<i32> {
    lock(&SESSIONS).clone()
}

/// Runs a program through the exec stub.
pub(super) async fn run(stub: &Path, run: &Run, output: &dyn Output, stop: &Stop) -> Result<Ran> {
    let stdin = if run.stdin.is_some() {
        Stdio::piped()
    } else {
        Stdio::null()
    };
    let mut child = spawn(stub, run, stdin)?;
    let tracked = Listed::of(&child);
    let stdin_writer = child
        .stdin
        .take()
        .zip(run.stdin.clone())
        .map(|(mut pipe, bytes)| {
            tokio::spawn(async move {
                // It is no error if the program does not read all of its input.
                let _ = pipe.write_all(&bytes).await;
            })
        });
    let monitor = Watch {
        run,
        pid: tracked.as_ref().map(|tracked| tracked.pid),
        output: Capture::new(run, output),
        ending: None,
        killed: false,
    };
    let result = monitor.until_end(&mut child, stop).await;
    if let Some(stdin_writer) = stdin_writer {
        stdin_writer.abort();
    }
    if let Some(tracked) = tracked {
        tracked.ended();
    }
    result
}

/// Starts a program through the exec stub, with pipes for its output.
pub(super) fn spawn(stub: &Path, run: &Run, stdin: Stdio) -> Result<Child> {
    run.check_program()?;
    let mut command = Command::new(stub);
    command
        .arg(EXEC_STUB)
        .arg(std::process::id().to_string())
        .arg("--")
        .args(&run.argv);
    // English messages, no colours, no pager and no questions.
    command
        .env("LC_ALL", "C")
        .env("TERM", "dumb")
        .env("PAGER", "cat")
        .env("SYSTEMD_PAGER", "cat")
        .env("SYSTEMD_COLORS", "0")
        .env("DEBIAN_FRONTEND", "noninteractive");
    for name in [
        "DISPLAY",
        "WAYLAND_DISPLAY",
        "SSH_ASKPASS",
        "SUDO_ASKPASS",
        "SSH_TTY",
    ] {
        command.env_remove(name);
    }
    command.envs(PROGRAM_MARK.get().map(|(name, value)| (name, value)));
    command.envs(&run.env);
    if let Some(cwd) = &run.cwd {
        command.current_dir(cwd);
    }
    command
        .stdin(stdin)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true);
    command
        .spawn()
        .map_err(|error| HostError::io("run", run.program(), error))
}

/// Keeps a session in the list while its child runs. If it is dropped before that, it kills the whole group,
/// because the runtime only kills the child itself.
pub(super) struct Listed {
    pid: Pid,
    ended: bool,
}

impl Listed {
    /// Adds a child that was just started.
    pub(super) fn of(child: &Child) -> Option<Self> {
        let pid = child
            .id()
            .and_then(|pid| i32::try_from(pid).ok())
            .and_then(Pid::from_raw)?;
        lock(&SESSIONS).insert(pid.as_raw_nonzero().get());
        Some(Self { pid, ended: false })
    }

    /// Removes a child that has ended, without killing its group.
    pub(super) fn ended(mut self) {
        self.ended = true;
    }
}

impl Drop for Listed {
    fn drop(&mut self) {
        if !self.ended {
            let _ = kill_process_group(self.pid, Signal::KILL);
        }
        lock(&SESSIONS).remove(&self.pid.as_raw_nonzero().get());
    }
}

/// The state of a running child.
struct Watch<'a> {
    run: &'a Run,
    pid: Option<Pid>,
    output: Capture<'a>,
    /// Why it is being ended, and when it will be killed.
    ending: Option<(End, Instant)>,
    killed: bool,
}

impl Watch<'_> {
    async fn until_end(mut self, child: &mut Child, stop: &Stop) -> Result<Ran> {
        let deadline = Instant::now() + self.run.timeout;
        let (mut stdout, mut stderr) = (
            Pipe::new(child.stdout.take()),
            Pipe::new(child.stderr.take()),
        );
        let mut status = None;
        let mut output_left_open = false;
        let mut pipe_deadline = deadline;
        while status.is_none() || stdout.is_open() || stderr.is_open() {
            let kill_at = self.ending.map_or(deadline, |(_, at)| at);
            tokio::select! {
                exit = child.wait(), if status.is_none() => {
                    status = Some(exit.map_err(|error| HostError::io("wait for", self.run.program(), error))?);
                    pipe_deadline = Instant::now() + LEAK;
                }
                bytes = stdout.read(), if stdout.is_open() => self.output.out(bytes),
                bytes = stderr.read(), if stderr.is_open() => self.output.err(bytes),
                () = sleep_until(pipe_deadline), if status.is_some() => {
                    output_left_open = true;
                    break;
                }
                () = sleep_until(deadline), if self.ending.is_none() && status.is_none() => self.end(End::TimedOut),
                () = stop.stopped(), if self.ending.is_none() && status.is_none() => self.end(End::Stopped),
                () = sleep_until(kill_at), if self.ending.is_some() && !self.killed => self.kill(),
            }
        }
        self.end_group().await;
        let end = match (self.ending, status) {
            (Some((why, _)), _) => why,
            (None, Some(status)) => status
                .code()
                .map_or_else(|| End::Signalled(status.signal().unwrap_or(0)), End::Exited),
            (None, None) => End::Stopped,
        };
        Ok(self.output.ran(end, output_left_open))
    }

    fn end(&mut self, why: End) {
        self.ending = Some((why, Instant::now() + GRACE));
        self.signal(Signal::TERM);
    }

    fn kill(&mut self) {
        self.killed = true;
        self.signal(Signal::KILL);
    }

    /// Signals the group, or only the exec stub if there is no group yet. A `Pid` is never 0 or negative,
    /// so this cannot hit our own process.
    fn signal(&self, signal: Signal) {
        let Some(pid) = self.pid else { return };
        if kill_process_group(pid, signal).is_err() {
            let _ = kill_process(pid, signal);
        }
    }

    /// Kills the rest of the group if we ended the program. If it ended without our signal, it may have started a
    /// service on purpose.
    async fn end_group(&mut self) {
        let (Some(pid), Some((_, kill_at))) = (self.pid, self.ending) else {
            return;
        };
        let deadline = kill_at + GRACE;
        while test_kill_process_group(pid).is_ok() && Instant::now() < deadline {
            if Instant::now() >= kill_at && !self.killed {
                self.killed = true;
                let _ = kill_process_group(pid, Signal::KILL);
            }
            sleep(GONE_EVERY).await;
        }
    }
}
