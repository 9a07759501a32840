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
    EXEC_STUB, HostError, Result, StopSignal,
    capture::{OutputCapture, PIPE_CLOSE_TIMEOUT, Pipe},
    lock,
};

/// Time between the request to end and the kill, so that programs can clean up.
const KILL_GRACE: Duration = Duration::from_secs(3);
/// Time between checks whether a group has ended.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Number of bytes of standard error to keep for an error message.
pub const STDERR_KEPT_BYTES: usize = 16 * 1024;

/// Receives output while a program runs.
pub trait OutputSink: Send + Sync {
    /// Receives some bytes, not always complete lines.
    fn receive(&self, stream: Stream, bytes: &[u8]);
}

/// Drops all output.
#[derive(Debug, Clone, Copy)]
pub struct DiscardOutput;

impl OutputSink for DiscardOutput {
    fn receive(&self, _stream: Stream, _bytes: &[u8]) {}
}

/// Identifies one program of one attempt on any host, which continues there if the connection is lost. The host
/// refuses to start it twice.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct DetachedId {
    pub session: String,
    pub attempt: String,
    /// Number of the program within the attempt, from 1.
    pub number: u32,
    /// Whether an earlier process may have started it. Then it is only searched for, never started.
    pub may_have_started: bool,
}

/// A program to run.
#[derive(Clone, PartialEq, Eq, Hash)]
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
    pub stdout_limit: usize,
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
            stdout_limit: 64 * 1024,
            detached: None,
        }
    }

    pub(crate) fn from_args(argv: &[&str], timeout: Duration) -> Self {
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
    pub(crate) fn lost_error(&self, why: impl std::fmt::Display) -> HostError {
        HostError::connection_lost("run", self.program(), why)
    }
}

/// How a program ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProgramEnd {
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
pub struct RunResult {
    pub end: ProgramEnd,
    /// The beginning of its standard output, up to the requested size.
    pub stdout: Vec<u8>,
    /// Whether standard output was longer than that.
    pub stdout_truncated: bool,
    /// The end of its standard error.
    pub stderr: Vec<u8>,
    /// Whether another process still had its output open when it ended.
    pub output_left_open: bool,
}

/// Sessions of running children, so that they are not mistaken for a service. One list for all hosts, because
/// several host names can be this machine.
static CHILD_SESSIONS: Mutex<BTreeSet<i32>> = Mutex::new(BTreeSet::new());

/// An environment variable of all programs that this process starts on this machine.
static MARKER_VARIABLE: OnceLock<(String, String)> = OnceLock::new();

/// Gives an environment variable to all programs that this process starts on this machine from now on. Programs that
/// they leave running can be found by it. Only the first call has an effect.
pub fn mark_programs(name: &str, value: &str) {
    MARKER_VARIABLE.get_or_init(|| (name.to_owned(), value.to_owned()));
}

/// Returns the sessions of running children.
pub(super) fn child_sessions() -> BTreeSet<i32> {
    lock(&CHILD_SESSIONS).clone()
}

/// Runs a program through the exec stub.
pub(super) async fn run(
    stub: &Path,
    run: &Run,
    output: &dyn OutputSink,
    stop: &StopSignal,
) -> Result<RunResult> {
    let stdin = if run.stdin.is_some() {
        Stdio::piped()
    } else {
        Stdio::null()
    };
    let mut child = spawn(stub, run, stdin)?;
    let tracked = TrackedChild::new(&child);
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
    let monitor = ChildMonitor {
        run,
        pid: tracked.as_ref().map(|tracked| tracked.pid),
        capture: OutputCapture::new(run, output),
        termination: None,
        killed: false,
    };
    let result = monitor.wait(&mut child, stop).await;
    if let Some(stdin_writer) = stdin_writer {
        stdin_writer.abort();
    }
    if let Some(tracked) = tracked {
        tracked.mark_ended();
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
    command.envs(MARKER_VARIABLE.get().map(|(name, value)| (name, value)));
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
pub(super) struct TrackedChild {
    pid: Pid,
    has_ended: bool,
}

impl TrackedChild {
    /// Adds a child that was just started.
    pub(super) fn new(child: &Child) -> Option<Self> {
        let pid = child
            .id()
            .and_then(|pid| i32::try_from(pid).ok())
            .and_then(Pid::from_raw)?;
        lock(&CHILD_SESSIONS).insert(pid.as_raw_nonzero().get());
        Some(Self {
            pid,
            has_ended: false,
        })
    }

    /// Removes a child that has ended, without killing its group.
    pub(super) fn mark_ended(mut self) {
        self.has_ended = true;
    }
}

impl Drop for TrackedChild {
    fn drop(&mut self) {
        if !self.has_ended {
            let _ = kill_process_group(self.pid, Signal::KILL);
        }
        lock(&CHILD_SESSIONS).remove(&self.pid.as_raw_nonzero().get());
    }
}

/// The state of a running child.
struct ChildMonitor<'a> {
    run: &'a Run,
    pid: Option<Pid>,
    capture: OutputCapture<'a>,
    /// Why it is being ended, and when it will be killed.
    termination: Option<(ProgramEnd, Instant)>,
    killed: bool,
}

impl ChildMonitor<'_> {
    async fn wait(mut self, child: &mut Child, stop: &StopSignal) -> Result<RunResult> {
        let deadline = Instant::now() + self.run.timeout;
        let (mut stdout, mut stderr) = (
            Pipe::new(child.stdout.take()),
            Pipe::new(child.stderr.take()),
        );
        let mut status = None;
        let mut output_left_open = false;
        let mut pipe_deadline = deadline;
        while status.is_none() || stdout.is_open() || stderr.is_open() {
            let kill_at = self.termination.map_or(deadline, |(_, at)| at);
            tokio::select! {
                exit = child.wait(), if status.is_none() => {
                    status = Some(exit.map_err(|error| HostError::io("wait for", self.run.program(), error))?);
                    pipe_deadline = Instant::now() + PIPE_CLOSE_TIMEOUT;
                }
                bytes = stdout.read(), if stdout.is_open() => self.capture.push_stdout(bytes),
                bytes = stderr.read(), if stderr.is_open() => self.capture.push_stderr(bytes),
                () = sleep_until(pipe_deadline), if status.is_some() => {
                    output_left_open = true;
                    break;
                }
                () = sleep_until(deadline), if self.termination.is_none() && status.is_none() => self.terminate(ProgramEnd::TimedOut),
                () = stop.stopped(), if self.termination.is_none() && status.is_none() => self.terminate(ProgramEnd::Stopped),
                () = sleep_until(kill_at), if self.termination.is_some() && !self.killed => self.kill(),
            }
        }
        self.kill_rest_of_group().await;
        let end = match (self.termination, status) {
            (Some((why, _)), _) => why,
            (None, Some(status)) => status.code().map_or_else(
                || ProgramEnd::Signalled(status.signal().unwrap_or(0)),
                ProgramEnd::Exited,
            ),
            (None, None) => ProgramEnd::Stopped,
        };
        Ok(self.capture.finish(end, output_left_open))
    }

    fn terminate(&mut self, why: ProgramEnd) {
        self.termination = Some((why, Instant::now() + KILL_GRACE));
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
    async fn kill_rest_of_group(&mut self) {
        let (Some(pid), Some((_, kill_at))) = (self.pid, self.termination) else {
            return;
        };
        let deadline = kill_at + KILL_GRACE;
        while test_kill_process_group(pid).is_ok() && Instant::now() < deadline {
            if Instant::now() >= kill_at && !self.killed {
                self.killed = true;
                let _ = kill_process_group(pid, Signal::KILL);
            }
            sleep(POLL_INTERVAL).await;
        }
    }
}
