//! Runs a program that continues on its host if the connection or this process is lost, and that can be found
//! again by its id.
//!
//! One script both starts and follows the program. If the connection is lost, the next one continues at the
//! same byte, until the time limit of the program. Another process that knows the id can follow the same
//! program or read its result. A reboot ends the program, and so does a login manager that kills a user's
//! processes at logout (`KillUserProcesses`); both are reported, and the result is unknown. A program is never
//! started a second time: if it did not start immediately, it never will, because the checks before it are only
//! valid for that moment.

use std::time::Duration;

use session::Stream;
use tokio::{
    io::AsyncWriteExt as _,
    time::{Instant, sleep, sleep_until, timeout},
};

use super::{
    ShellHost,
    detached_output::{Piece, Pieces},
    detached_scripts::{KeptProgram, SECOND, STILL},
    exec::{self, ENDING_MAX, HEARD_MAX},
    runner::{Feed, Operation, ask, last_line},
    syntax::one_line,
};
use crate::{
    DetachedId, End, HostError, Output, Ran, Result, Run, Stop,
    bytes::random_key,
    capture::{Capture, LEAK, Pipe, end_of},
    transport::{RunningScript, ScriptEnd},
};

/// Time between a lost connection and the next one.
const AGAIN_AFTER: Duration = Duration::from_secs(1);
/// Longest silence of a working connection: the host sends a sign of life every few seconds.
const SILENT_MAX: Duration = Duration::from_secs(40);
/// Longest wait for a host that is asked about the program of an earlier process, so that the engineer does not
/// wait for a host that may be gone.
const FOUND_MAX: Duration = Duration::from_mins(1);
/// Maximum size of a script's error messages.
const WORDS_BYTES: usize = 16 * 1024;

pub(super) async fn run(
    host: &ShellHost,
    run: &Run,
    detached: &DetachedId,
    output: &dyn Output,
    stop: &Stop,
) -> Result<Ran> {
    let follower = Follow {
        host,
        run,
        detached,
        heard: Capture::new(run, output),
        known: [0; 2],
        pid: None,
        last: None,
        met: false,
        broken: false,
    };
    follower.until_end(stop).await
}

/// Whether the next connection starts the program or searches for it.
#[derive(Clone, Copy, PartialEq)]
enum NextLine {
    Begin,
    Find,
}

/// The result of a connection.
enum Round {
    /// The host reported how the program ended.
    Told,
    /// The connection was lost.
    Broke(String),
    /// The program must be ended first.
    End(End),
}

/// Follows a program on its host.
struct Follow<'a> {
    host: &'a ShellHost,
    run: &'a Run,
    detached: &'a DetachedId,
    heard: Capture<'a>,
    /// Number of received bytes of both outputs.
    known: [u64; 2],
    pid: Option<i32>,
    /// The host's report of how the program ended.
    last: Option<String>,
    /// Whether the host has confirmed that the program exists.
    met: bool,
    /// Whether the connection was lost, and the host has not answered since.
    broken: bool,
}

impl Follow<'_> {
    async fn until_end(mut self, stop: &Stop) -> Result<Ran> {
        let started_at = Instant::now();
        let deadline = started_at + self.run.timeout;
        let mut mode = if self.detached.begun {
            NextLine::Find
        } else {
            NextLine::Begin
        };
        let mut termination = None;
        let mut give_up_at = deadline;
        loop {
            let round = tokio::select! {
                round = self.over_one_line(mode) => round?,
                () = sleep_until(deadline), if termination.is_none() => Round::End(End::TimedOut),
                () = stop.stopped(), if termination.is_none() => Round::End(End::Stopped),
                () = sleep_until(give_up_at), if termination.is_some() => {
                    return Err(self.run.lost("it was told to stop, and did not answer"));
                }
            };
            mode = NextLine::Find;
            match round {
                Round::Told => return self.result(termination),
                Round::Broke(why)
                    if self.detached.begun && !self.met && started_at.elapsed() > FOUND_MAX =>
                {
                    return Err(self.run.lost(why));
                }
                Round::Broke(why) => self.broke(&why),
                Round::End(why) => {
                    self.end().await?;
                    termination = Some(why);
                    give_up_at = Instant::now() + HEARD_MAX;
                }
            }
        }
    }

    /// Starts or finds the program, and follows it until it ends or the connection is lost.
    async fn over_one_line(&mut self, mode: NextLine) -> Result<Round> {
        if self.broken {
            sleep(AGAIN_AFTER).await;
        }
        let key = random_key();
        let scripts = self.kept(&key);
        let (script, input) = match mode {
            NextLine::Begin => (
                self.host.change_script(&scripts.begin(self.run)?).await,
                self.input(),
            ),
            NextLine::Find => (
                self.host.checked_script(&scripts.find()?).await,
                String::new(),
            ),
        };
        let opened = match script {
            Ok(script) if input.is_empty() => self.host.line.open_plain(&script).await,
            Ok(script) => self.host.line.open(&script).await,
            Err(error) => Err(error),
        };
        match (opened, mode) {
            (Ok(running), _) => {
                self.follow(running, input.as_bytes(), Pieces::new(&key), mode)
                    .await
            }
            (Err(error), NextLine::Begin) => Err(error),
            (Err(error), NextLine::Find) => Ok(Round::Broke(error.to_string())),
        }
    }

    fn kept<'k>(&'k self, key: &'k str) -> KeptProgram<'k> {
        KeptProgram {
            host: &self.host.name.0,
            detached: self.detached,
            key,
            known: self.known,
        }
    }

    /// The input is sent as one line, so that a lost connection never leaves the program with half of it.
    fn input(&self) -> String {
        let stdin = self
            .run
            .stdin
            .as_ref()
            .map(|bytes| format!("{}\n", one_line(bytes)));
        exec::variables(self.run) + &stdin.unwrap_or_default()
    }

    async fn follow(
        &mut self,
        running: RunningScript,
        input: &[u8],
        mut parser: Pieces,
        mode: NextLine,
    ) -> Result<Round> {
        let RunningScript {
            mut stdin,
            stdout,
            stderr,
            mut ended,
        } = running;
        let (mut stdout, mut stderr) = (Pipe::new(Some(stdout)), Pipe::new(Some(stderr)));
        let mut writing = Box::pin(async move {
            let _ = stdin.write_all(input).await;
            let _ = stdin.shutdown().await;
        });
        let (mut input_sent, mut errors, mut script_end) = (false, Vec::new(), None);
        let mut silence_deadline = Instant::now() + SILENT_MAX;
        while script_end.is_none() || stdout.is_open() || stderr.is_open() {
            tokio::select! {
                end = &mut ended, if script_end.is_none() => {
                    script_end = Some(end);
                    silence_deadline = Instant::now() + LEAK;
                }
                bytes = stdout.read(), if stdout.is_open() => {
                    parser.take(bytes).into_iter().for_each(|chunk| self.take(chunk));
                    if self.last.is_some() {
                        // After the result, only the end of the connection follows.
                        if script_end.is_none() {
                            let _ = timeout(LEAK, ended).await;
                        }
                        return Ok(Round::Told);
                    }
                    if !bytes.is_empty() {
                        silence_deadline = Instant::now() + if script_end.is_none() { SILENT_MAX } else { LEAK };
                    }
                }
                bytes = stderr.read(), if stderr.is_open() => {
                    errors.extend(bytes.iter().take(WORDS_BYTES.saturating_sub(errors.len())));
                }
                () = &mut writing, if !input_sent => input_sent = true,
                () = sleep_until(silence_deadline) => break,
            }
        }
        self.why_broken(script_end, &errors, mode).map(Round::Broke)
    }

    /// Returns why a connection ended before the host reported how the program ended, or an error if another connection
    /// would not help.
    fn why_broken(
        &self,
        script_end: Option<ScriptEnd>,
        stderr: &[u8],
        mode: NextLine,
    ) -> Result<String> {
        let operation = Operation::moment("run", self.run.program());
        match script_end {
            None => Ok(format!("no data for {}", text::words::span(SILENT_MAX))),
            Some(ScriptEnd::NotStarted { why }) if mode == NextLine::Begin => Err(HostError::NotReached { why }),
            Some(ScriptEnd::NotStarted { why } | ScriptEnd::Lost { why }) => Ok(why),
            Some(ScriptEnd::Signalled(signal)) => Ok(format!("its shell was killed by signal {signal}")),
            Some(ScriptEnd::Exited(code)) => Err(match code {
                0 => return Ok("the host's answer is incomplete".to_owned()),
                SECOND => operation.lost(format!(
                    "attempt {} was already started on this host by another process, and is not started twice",
                    self.detached.attempt
                )),
                STILL => operation.io(format!("{}; nothing else was started", last_line(stderr))),
                _ if mode == NextLine::Begin => operation.failure(code, stderr),
                _ => operation.lost(format!("its result cannot be looked up: {}", operation.failure(code, stderr))),
            }),
        }
    }

    fn take(&mut self, chunk: Piece) {
        self.met = true;
        if std::mem::take(&mut self.broken) {
            self.heard.note("the host answers again");
        }
        match chunk {
            Piece::Runs(pid) => {
                self.pid = Some(pid);
                self.host.running().insert(pid);
            }
            Piece::Printed(stream, bytes) => {
                let [out, err] = &mut self.known;
                if stream == Stream::Err {
                    *err += bytes.len() as u64;
                    self.heard.err(&bytes);
                } else {
                    *out += bytes.len() as u64;
                    self.heard.out(&bytes);
                }
            }
            Piece::Ended(result) => self.last = Some(result),
        }
    }

    fn broke(&mut self, why: &str) {
        if !std::mem::replace(&mut self.broken, true) {
            self.heard.note(&format!(
                "{why}; the program continues there, and Firstlight tries to find it until its time is over"
            ));
        }
    }

    fn result(mut self, termination: Option<End>) -> Result<Ran> {
        let last = self.last.take().unwrap_or_default();
        let mut words = last.split_ascii_whitespace();
        let first = words.next().unwrap_or_default();
        let truncated: Vec<&str> = words.collect();
        if !truncated.is_empty() {
            self.heard.stdout_cut |= truncated.contains(&"out");
            self.heard
                .note("the host could not keep the complete output; the rest is lost");
        }
        let (code, output_left_open) = first
            .strip_suffix("-held")
            .map_or((first, false), |code| (code, true));
        if let Ok(code) = code.parse() {
            return Ok(self.heard.ran(
                termination.unwrap_or_else(|| end_of(code)),
                output_left_open,
            ));
        }
        if let Some(why) = termination.filter(|_| code == "gone") {
            return Ok(self.heard.ran(why, output_left_open));
        }
        let DetachedId {
            begun: may_have_started,
            number,
            ..
        } = *self.detached;
        Err(self.run.lost(match code {
            "never" if self.pid.is_some() || self.known != [0; 2] => {
                "the host no longer knows this program: the host was restarted, or the program's files were removed"
            }
            // The traces of an attempt's first program may have been deleted. For later ones, a missing trace
            // proves that they never started.
            "never" if may_have_started && number == 1 => {
                "the host does not know this program: it never started there, or its files were removed"
            }
            "never" => {
                return Err(HostError::not_reached(if may_have_started {
                    "the process that ran it had ended before this program started"
                } else {
                    "the connection broke before the program started, and it will not start"
                }));
            }
            "restarted" => "the host was restarted while it ran",
            "unbegun" => "the host was about to start it, but did not",
            _ => "it is gone and left no exit code: someone killed it",
        }))
    }

    /// Ends the whole process group on the host, or prevents the program from starting.
    async fn end(&self) -> Result<()> {
        let script = self.kept("").end()?;
        let terminate = async {
            let script = self.host.checked_script(&script).await?;
            ask(&*self.host.line, &script, exec::ending(), Feed::Nothing)
                .await?
                .success()
        };
        match timeout(ENDING_MAX, terminate).await {
            Ok(Ok(stdout)) if stdout.starts_with(b"never") => {
                Err(HostError::not_reached("it was stopped before it started"))
            }
            Ok(Ok(_)) => Ok(()),
            Ok(Err(error)) => Err(self.run.lost(format!(
                "it could not be stopped, and may still be running there: {error}"
            ))),
            Err(_) => Err(self
                .run
                .lost("it could not be stopped, and may still be running there")),
        }
    }
}

impl Drop for Follow<'_> {
    fn drop(&mut self) {
        if let Some(pid) = self.pid {
            self.host.running().remove(&pid);
        }
    }
}
