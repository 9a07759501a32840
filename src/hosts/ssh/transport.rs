//! Runs one script over an ssh connection.
//!
//! Scripts without input reuse a shell of an earlier script if possible, because a login is more expensive for
//! the host than most scripts, and needs two more round trips.
//!
//! Markers separate the script's output from the text of a login shell, a banner or a wrapper. Only the exit
//! code in the last marker counts. If the connection is lost before that, the result is unknown, and ssh's exit
//! code does not count.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use async_trait::async_trait;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex, sink},
    net::unix::pipe,
    runtime::Handle,
    sync::{OwnedSemaphorePermit, oneshot},
    task::{JoinHandle, JoinSet},
    time::timeout,
};

use super::{
    diagnostics,
    master::{IdleShell, SshLink, SshMaster},
    mux_client::SessionEnd,
    remote_command,
    session::SshSession,
};
use crate::{
    HostError, Result,
    frame::{FrameParser, Markers},
    lock,
    transport::{RunningScript, ScriptEnd, ScriptWriter, Transport},
};

/// A healthy host sends the script's first marker within this time. After that, the connection is tested.
const START_TIMEOUT: Duration = Duration::from_secs(10);
/// Time that a session may stay open after a script, if another process still uses its output.
const SESSION_CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// After a script has ended, both outputs are complete within this time, unless the reader is slow.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(200);
/// Checks and the copy of the journal run side by side.
const IDLE_SHELLS_MAX: usize = 4;
/// Buffer size between the connection and the reader.
const PIPE_BYTES: usize = 64 * 1024;

/// Runs scripts on one host as one user.
#[derive(Debug, Clone)]
pub struct SshTransport {
    master: Arc<SshMaster>,
    sudo: Option<String>,
}

impl SshTransport {
    /// Creates the transport for a connection; `sudo` is the user who runs the scripts.
    pub fn new(master: Arc<SshMaster>, sudo: Option<String>) -> Self {
        Self { master, sudo }
    }

    fn command(&self, script: &str) -> Result<String> {
        remote_command::command(script, self.sudo.as_deref()).ok_or_else(too_long)
    }

    /// Waits until another script may run on the host.
    async fn acquire_session_permit(&self) -> Result<OwnedSemaphorePermit> {
        let permit = Arc::clone(&self.master.session_permits)
            .acquire_owned()
            .await;
        permit.map_err(|_| {
            HostError::unreachable(format!("the connection to {} was closed", self.master.to()))
        })
    }

    /// Removes and returns an idle shell that is usable.
    fn take_idle_shell(&self) -> Option<SshSession> {
        let mut shells = self.master.idle_shells();
        shells.retain(|shell| shell.runtime == Handle::current().id() && shell.session.is_idle());
        let at = shells.iter().rposition(|shell| shell.sudo == self.sudo)?;
        Some(shells.remove(at).session)
    }

    /// Follows a script in a session. `to_send` is the script, if the session's shell reads one after the other.
    fn follow(
        &self,
        session: SshSession,
        markers: &Markers,
        to_send: Option<String>,
        permit: OwnedSemaphorePermit,
        start_permit: Option<OwnedSemaphorePermit>,
    ) -> RunningScript {
        let until = if to_send.is_some() {
            ReadUntil::EndMarker
        } else {
            ReadUntil::Closed
        };
        let [out, err] =
            [session.stdout, session.stderr].map(|from| Pump::new(from, markers, until));
        let mut pipe = session.stdin;
        let (stdin, stdin_writer): (ScriptWriter, _) = match to_send {
            None => (Box::new(pipe), None),
            Some(script) => {
                let stdin_writer = tokio::spawn(async move {
                    let text = format!("{}\n{script}", script.len());
                    pipe.write_all(text.as_bytes()).await.ok().map(|()| pipe)
                });
                (Box::new(sink()), Some(stdin_writer))
            }
        };
        let script = SshScript {
            transport: self.clone(),
            link: session.link,
            session_end: session.task,
            stdin_writer,
            permit,
            start_permit,
            out: out.task,
            err: err.task,
        };
        RunningScript {
            stdin,
            stdout: Box::new(out.output),
            stderr: Box::new(err.output),
            ended: Box::pin(script.wait(out.started, out.code)),
        }
    }
}

#[async_trait]
impl Transport for SshTransport {
    fn is_silent(&self) -> bool {
        self.master.is_silent()
    }

    async fn start(&self, script: &str) -> Result<RunningScript> {
        let markers = Markers::new(fastrand::u128(..));
        let command = self.command(&markers.wrap_script(script))?;
        let permit = self.acquire_session_permit().await?;
        let start_permit = self.master.acquire_start_permit().await;
        let session = SshSession::open(&self.master, command).await?;
        Ok(self.follow(session, &markers, None, permit, start_permit))
    }

    async fn terminal_program(&self, script: &str) -> Result<Vec<String>> {
        let mut argv = self.master.terminal_argv().await?;
        let command = remote_command::command_for_person(script, self.sudo.as_deref());
        argv.push(command.ok_or_else(too_long)?);
        Ok(argv)
    }

    async fn start_without_input(&self, script: &str) -> Result<RunningScript> {
        let markers = Markers::new(fastrand::u128(..));
        let permit = self.acquire_session_permit().await?;
        let (session, start_permit) = match self.take_idle_shell() {
            Some(session) => (session, None),
            None => {
                let command = self.command(remote_command::SCRIPT_LOOP)?;
                let start_permit = self.master.acquire_start_permit().await;
                (SshSession::open(&self.master, command).await?, start_permit)
            }
        };
        Ok(self.follow(
            session,
            &markers,
            Some(markers.wrap_script(script)),
            permit,
            start_permit,
        ))
    }
}

fn too_long() -> HostError {
    HostError::refused("", "the script is too long for one command")
}

/// How long an output is read.
#[derive(Clone, Copy, PartialEq)]
enum ReadUntil {
    /// Until it is closed, so that leftover processes do not block the connection.
    Closed,
    /// Until the script's last marker, because the next script uses the same output.
    EndMarker,
}

type PumpTask = JoinHandle<(FrameParser, pipe::Receiver)>;

/// Passes on a script's output, even if nobody reads it.
struct Pump {
    output: DuplexStream,
    started: oneshot::Receiver<()>,
    code: oneshot::Receiver<i32>,
    task: PumpTask,
}

impl Pump {
    fn new(from: pipe::Receiver, markers: &Markers, until: ReadUntil) -> Self {
        let (to, output) = duplex(PIPE_BYTES);
        let (started_sender, started) = oneshot::channel();
        let (code_sender, code) = oneshot::channel();
        let task = tokio::spawn(pump(
            from,
            until,
            FrameParser::new(markers),
            to,
            started_sender,
            code_sender,
        ));
        Self {
            output,
            started,
            code,
            task,
        }
    }
}

async fn pump(
    mut from: pipe::Receiver,
    until: ReadUntil,
    mut frame: FrameParser,
    mut to: DuplexStream,
    started: oneshot::Sender<()>,
    code: oneshot::Sender<i32>,
) -> (FrameParser, pipe::Receiver) {
    let (mut started, mut code) = (Some(started), Some(code));
    let mut bytes = vec![0; PIPE_BYTES];
    while !(until == ReadUntil::EndMarker && frame.has_ended())
        && let Ok(count @ 1..) = from.read(&mut bytes).await
    {
        let output = frame.push(bytes.get(..count).unwrap_or_default());
        if frame.has_started()
            && let Some(started) = started.take()
        {
            let _ = started.send(());
        }
        let _ = to.write_all(&output).await;
        if let Some(exit_code) = frame.exit_code()
            && let Some(code) = code.take()
        {
            let _ = code.send(exit_code);
        }
    }
    let _ = to.write_all(&frame.flush()).await;
    (frame, from)
}

/// A script that runs in an ssh session.
struct SshScript {
    transport: SshTransport,
    link: Arc<Mutex<SshLink>>,
    /// Ends with the session.
    session_end: JoinSet<SessionEnd>,
    /// Returns the input of a shell that can run another script.
    stdin_writer: Option<JoinHandle<Option<pipe::Sender>>>,
    permit: OwnedSemaphorePermit,
    /// Held until the first output.
    start_permit: Option<OwnedSemaphorePermit>,
    out: PumpTask,
    err: PumpTask,
}

impl SshScript {
    async fn wait(
        mut self,
        started: oneshot::Receiver<()>,
        code: oneshot::Receiver<i32>,
    ) -> ScriptEnd {
        let code = tokio::select! {
            code = code => code,
            why = self.until_unreachable(started) => return self.end_unreachable(why).await,
        };
        let Ok(code) = code else {
            return self.end_without_exit_code().await;
        };
        match self.stdin_writer.take() {
            Some(stdin_writer) => self.keep_shell_for_reuse(stdin_writer).await,
            // The caller may still be reading. The session ends when no process has the output open any more.
            None => drop(tokio::spawn(self.close_session())),
        }
        ScriptEnd::Exited(code)
    }

    /// Returns the reason if the script does not start and the connection does not answer. Otherwise, it never
    /// returns.
    async fn until_unreachable(&mut self, started: oneshot::Receiver<()>) -> String {
        if timeout(START_TIMEOUT, started).await.is_err() {
            let link = lock(&self.link).clone();
            if let Err(why) = self.transport.master.probe(&link).await {
                return why;
            }
        }
        self.start_permit = None;
        std::future::pending().await
    }

    /// Handles a connection that does not answer. An account that runs no commands may have printed the reason.
    async fn end_unreachable(mut self, why: String) -> ScriptEnd {
        let (out, err) = self.abort().await;
        let noise = describe_noise(&out, &err);
        if noise.is_empty() {
            return ScriptEnd::Lost { why };
        }
        let to = self.transport.master.to();
        ScriptEnd::Lost {
            why: format!("{to} does not run commands for this login. It says: {noise} ({why})"),
        }
    }

    /// Keeps the shell for the next script, if this one left it usable.
    async fn keep_shell_for_reuse(mut self, stdin_writer: JoinHandle<Option<pipe::Sender>>) {
        let settled = timeout(DRAIN_TIMEOUT, async {
            tokio::join!(stdin_writer, &mut self.out, &mut self.err)
        })
        .await;
        let Ok((Ok(Some(stdin)), Ok((out, stdout)), Ok((err, stderr)))) = settled else {
            drop(tokio::spawn(self.close_session()));
            return;
        };
        if out.has_ended_cleanly() && err.has_ended_cleanly() {
            let SshTransport { master, sudo } = self.transport;
            let session = SshSession {
                link: self.link,
                task: self.session_end,
                stdin,
                stdout,
                stderr,
            };
            let mut shells = master.idle_shells();
            if shells.len() >= IDLE_SHELLS_MAX {
                shells.remove(0);
            }
            shells.push(IdleShell {
                sudo,
                runtime: Handle::current().id(),
                session,
            });
        }
    }

    /// Handles the end of the streams without an exit code.
    async fn end_without_exit_code(mut self) -> ScriptEnd {
        let session_end = timeout(SESSION_CLOSE_TIMEOUT, self.session_end.join_next())
            .await
            .ok()
            .flatten()
            .and_then(Result::ok);
        let (out, err) = self.abort().await;
        let started = out.has_started() || err.has_started();
        let noise = diagnostics::in_brackets(&describe_noise(&out, &err));
        let to = self.transport.master.to();
        if !started
            && let Some(user) = &self.transport.sudo
            && matches!(session_end, Some(SessionEnd::Exited(_)))
            && let Some(why) = diagnostics::sudo_refusal(err.noise(), user, login_user(to))
        {
            return ScriptEnd::NotStarted {
                why: format!("{to}: {why}"),
            };
        }
        match session_end {
            // The remote shell ended normally, so all its output has arrived, and the script did not run.
            Some(SessionEnd::Exited(code)) if !started => ScriptEnd::NotStarted {
                why: format!(
                    "the login shell on {to} exited with {code} before it ran anything{noise}"
                ),
            },
            Some(SessionEnd::Refused(why)) if !started => ScriptEnd::NotStarted {
                why: format!("the connection to {to} accepts no more commands ({why})"),
            },
            _ => ScriptEnd::Lost {
                why: format!("the connection to {to} broke{noise}"),
            },
        }
    }

    async fn close_session(mut self) {
        let _ = timeout(SESSION_CLOSE_TIMEOUT, self.session_end.join_next()).await;
        self.session_end.shutdown().await;
        drop(self.permit);
    }

    /// Ends the session and returns the text of both streams.
    async fn abort(&mut self) -> (FrameParser, FrameParser) {
        self.session_end.shutdown().await;
        (
            last_frame(&mut self.out).await,
            last_frame(&mut self.err).await,
        )
    }
}

/// Returns the parser of a stream that has ended; an empty one if the stream stays open.
async fn last_frame(task: &mut PumpTask) -> FrameParser {
    match timeout(SESSION_CLOSE_TIMEOUT, task).await {
        Ok(Ok((frame, _))) => frame,
        _ => FrameParser::default(),
    }
}

/// Returns the text that came instead of the script's output, in one line: from the login shell, or from a
/// forced command of the account.
fn describe_noise(out: &FrameParser, err: &FrameParser) -> String {
    let (out, err) = (out.noise(), err.noise());
    diagnostics::last_messages(if err.is_empty() { out } else { err })
}

/// Returns the login user, if the destination contains one.
fn login_user(to: &str) -> &str {
    to.rsplit_once('@').map_or("LOGIN_USER", |(user, _)| user)
}
