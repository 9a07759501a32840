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
    master::{Link, Master, Waiting},
    mux_client::SessionEnd,
    remote_command,
    session::Session,
};
use crate::{
    HostError, Result,
    frame::{Frame, Marks},
    lock,
    transport::{Input, Line, RunningScript, ScriptEnd},
};

/// A healthy host sends the script's first marker within this time. After that, the connection is tested.
const BEGIN_MAX: Duration = Duration::from_secs(10);
/// Time that a session may stay open after a script, if another process still uses its output.
const HELD_MAX: Duration = Duration::from_secs(2);
/// After a script has ended, both outputs are complete within this time, unless the reader is slow.
const SETTLED_MAX: Duration = Duration::from_millis(200);
/// Buffer size between the connection and the reader.
const PIPE_BYTES: usize = 64 * 1024;

/// Runs scripts on one host as one user.
#[derive(Debug, Clone)]
pub struct SshLine {
    master: Arc<Master>,
    sudo: Option<String>,
}

impl SshLine {
    /// Creates the transport for a connection; `sudo` is the user who runs the scripts.
    pub fn new(master: Arc<Master>, sudo: Option<String>) -> Self {
        Self { master, sudo }
    }

    fn command(&self, script: &str) -> Result<String> {
        remote_command::command(script, self.sudo.as_deref())
            .ok_or_else(|| HostError::refused("", "the script is too long for one command"))
    }

    /// Waits until another script may run on the host.
    async fn turn(&self) -> Result<OwnedSemaphorePermit> {
        let permit = Arc::clone(&self.master.sessions).acquire_owned().await;
        permit.map_err(|_| {
            HostError::not_reached(format!("the connection to {} was closed", self.master.to()))
        })
    }

    /// Removes and returns the idle shell, if it is usable.
    fn waiting(&self) -> Option<Session> {
        let waiting = self
            .master
            .waiting()
            .take_if(|waiting| waiting.sudo == self.sudo)?;
        let is_same_runtime = waiting.runtime == Handle::current().id();
        Some(waiting.session).filter(|session| is_same_runtime && session.rests())
    }

    /// Follows a script in a session. `to_send` is the script, if the session's shell reads one after the other.
    fn follow(
        &self,
        session: Session,
        markers: &Marks,
        to_send: Option<String>,
        permit: OwnedSemaphorePermit,
        start_permit: Option<OwnedSemaphorePermit>,
    ) -> RunningScript {
        let until = if to_send.is_some() {
            Until::Mark
        } else {
            Until::End
        };
        let [out, err] =
            [session.stdout, session.stderr].map(|from| Pump::new(from, markers, until));
        let mut pipe = session.stdin;
        let (stdin, stdin_writer): (Input, _) = match to_send {
            None => (Box::new(pipe), None),
            Some(script) => {
                let stdin_writer = tokio::spawn(async move {
                    let text = format!("{}\n{script}", script.len());
                    pipe.write_all(text.as_bytes()).await.ok().map(|()| pipe)
                });
                (Box::new(sink()), Some(stdin_writer))
            }
        };
        let script = Script {
            line: self.clone(),
            link: session.link,
            over: session.over,
            given: stdin_writer,
            turn: permit,
            beginning: start_permit,
            out: out.task,
            err: err.task,
        };
        RunningScript {
            stdin,
            stdout: Box::new(out.own),
            stderr: Box::new(err.own),
            ended: Box::pin(script.until_end(out.begun, out.code)),
        }
    }
}

#[async_trait]
impl Line for SshLine {
    async fn open(&self, script: &str) -> Result<RunningScript> {
        let markers = Marks::new(fastrand::u128(..));
        let command = self.command(&markers.around(script))?;
        let permit = self.turn().await?;
        let start_permit = self.master.beginning().await;
        let session = Session::open(&self.master, command).await?;
        Ok(self.follow(session, &markers, None, permit, start_permit))
    }

    async fn open_plain(&self, script: &str) -> Result<RunningScript> {
        let markers = Marks::new(fastrand::u128(..));
        let permit = self.turn().await?;
        let (session, start_permit) = match self.waiting() {
            Some(session) => (session, None),
            None => {
                let command = self.command(remote_command::ONE_AFTER_THE_OTHER)?;
                let start_permit = self.master.beginning().await;
                (Session::open(&self.master, command).await?, start_permit)
            }
        };
        Ok(self.follow(
            session,
            &markers,
            Some(markers.around(script)),
            permit,
            start_permit,
        ))
    }
}

/// How long an output is read.
#[derive(Clone, Copy, PartialEq)]
enum Until {
    /// Until it is closed, so that leftover processes do not block the connection.
    End,
    /// Until the script's last marker, because the next script uses the same output.
    Mark,
}

type Pumped = JoinHandle<(Frame, pipe::Receiver)>;

/// Passes on a script's output, even if nobody reads it.
struct Pump {
    own: DuplexStream,
    begun: oneshot::Receiver<()>,
    code: oneshot::Receiver<i32>,
    task: Pumped,
}

impl Pump {
    fn new(from: pipe::Receiver, markers: &Marks, until: Until) -> Self {
        let (to, output) = duplex(PIPE_BYTES);
        let (started_sender, started) = oneshot::channel();
        let (code_sender, code) = oneshot::channel();
        let task = tokio::spawn(pump(
            from,
            until,
            Frame::new(markers),
            to,
            started_sender,
            code_sender,
        ));
        Self {
            own: output,
            begun: started,
            code,
            task,
        }
    }
}

async fn pump(
    mut from: pipe::Receiver,
    until: Until,
    mut frame: Frame,
    mut to: DuplexStream,
    started: oneshot::Sender<()>,
    code: oneshot::Sender<i32>,
) -> (Frame, pipe::Receiver) {
    let (mut started, mut code) = (Some(started), Some(code));
    let mut bytes = vec![0; PIPE_BYTES];
    while !(until == Until::Mark && frame.over())
        && let Ok(count @ 1..) = from.read(&mut bytes).await
    {
        let output = frame.take(bytes.get(..count).unwrap_or_default());
        if frame.begun()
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
    let _ = to.write_all(&frame.rest()).await;
    (frame, from)
}

/// A script that runs in an ssh session.
struct Script {
    line: SshLine,
    link: Arc<Mutex<Link>>,
    /// Ends with the session.
    over: JoinSet<SessionEnd>,
    /// Returns the input of a shell that can run another script.
    given: Option<JoinHandle<Option<pipe::Sender>>>,
    turn: OwnedSemaphorePermit,
    /// Held until the first output.
    beginning: Option<OwnedSemaphorePermit>,
    out: Pumped,
    err: Pumped,
}

impl Script {
    async fn until_end(
        mut self,
        started: oneshot::Receiver<()>,
        code: oneshot::Receiver<i32>,
    ) -> ScriptEnd {
        let code = tokio::select! {
            code = code => code,
            why = self.until_unreachable(started) => return self.without_a_start(why).await,
        };
        let Ok(code) = code else {
            return self.without_a_code().await;
        };
        match self.given.take() {
            Some(stdin_writer) => self.wait_for_another(stdin_writer).await,
            // The caller may still be reading. The session ends when no process has the output open any more.
            None => drop(tokio::spawn(self.see_out())),
        }
        ScriptEnd::Exited(code)
    }

    /// Returns the reason if the script does not start and the connection does not answer. Otherwise, it never
    /// returns.
    async fn until_unreachable(&mut self, started: oneshot::Receiver<()>) -> String {
        if timeout(BEGIN_MAX, started).await.is_err() {
            let link = lock(&self.link).clone();
            if let Err(why) = self.line.master.probe(&link).await {
                return why;
            }
        }
        self.beginning = None;
        std::future::pending().await
    }

    /// Handles a connection that does not answer. An account that runs no commands may have printed the reason.
    async fn without_a_start(mut self, why: String) -> ScriptEnd {
        let (out, err) = self.give_up().await;
        let noise = said_instead(&out, &err);
        if noise.is_empty() {
            return ScriptEnd::Lost { why };
        }
        let to = self.line.master.to();
        ScriptEnd::Lost {
            why: format!("{to} does not run commands for this login. It says: {noise} ({why})"),
        }
    }

    /// Keeps the shell for the next script, if this one left it usable.
    async fn wait_for_another(mut self, stdin_writer: JoinHandle<Option<pipe::Sender>>) {
        let settled = timeout(SETTLED_MAX, async {
            tokio::join!(stdin_writer, &mut self.out, &mut self.err)
        })
        .await;
        let Ok((Ok(Some(stdin)), Ok((out, stdout)), Ok((err, stderr)))) = settled else {
            drop(tokio::spawn(self.see_out()));
            return;
        };
        if out.is_last() && err.is_last() {
            let SshLine { master, sudo } = self.line;
            let session = Session {
                link: self.link,
                over: self.over,
                stdin,
                stdout,
                stderr,
            };
            *master.waiting() = Some(Waiting {
                sudo,
                runtime: Handle::current().id(),
                session,
            });
        }
    }

    /// Handles the end of the streams without an exit code.
    async fn without_a_code(mut self) -> ScriptEnd {
        let session_end = timeout(HELD_MAX, self.over.join_next())
            .await
            .ok()
            .flatten()
            .and_then(Result::ok);
        let (out, err) = self.give_up().await;
        let started = out.begun() || err.begun();
        let noise = diagnostics::in_brackets(&said_instead(&out, &err));
        let to = self.line.master.to();
        if !started
            && let Some(user) = &self.line.sudo
            && matches!(session_end, Some(SessionEnd::Exited(_)))
            && let Some(why) = diagnostics::sudo_refusal(err.noise(), user, login(to))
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

    async fn see_out(mut self) {
        let _ = timeout(HELD_MAX, self.over.join_next()).await;
        self.over.shutdown().await;
        drop(self.turn);
    }

    /// Ends the session and returns the text of both streams.
    async fn give_up(&mut self) -> (Frame, Frame) {
        self.over.shutdown().await;
        (
            last_frame(&mut self.out).await,
            last_frame(&mut self.err).await,
        )
    }
}

/// Returns the parser of a stream that has ended; an empty one if the stream stays open.
async fn last_frame(task: &mut Pumped) -> Frame {
    match timeout(HELD_MAX, task).await {
        Ok(Ok((frame, _))) => frame,
        _ => Frame::default(),
    }
}

/// Returns the text that came instead of the script's output, in one line: from the login shell, or from a
/// forced command of the account.
fn said_instead(out: &Frame, err: &Frame) -> String {
    let (out, err) = (out.noise(), err.noise());
    diagnostics::words(if err.is_empty() { out } else { err })
}

/// Returns the login user, if the destination contains one.
fn login(to: &str) -> &str {
    to.rsplit_once('@').map_or("LOGIN_USER", |(user, _)| user)
}
