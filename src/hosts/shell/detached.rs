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
    detached_output::{ChunkParser, OutputChunk},
    detached_scripts::DetachedScripts,
    exec::{self, EXIT_REPORT_TIMEOUT, TERMINATE_TIMEOUT},
    runner::{Operation, ScriptInput, last_line, run_script},
    syntax::{ALREADY_STARTED, EARLIER_ATTEMPT_RUNNING, encode_for_printf},
};
use crate::{
    DetachedId, HostError, OutputSink, ProgramEnd, Result, Run, RunResult, StopSignal,
    bytes::random_key,
    capture::{OutputCapture, PIPE_CLOSE_TIMEOUT, Pipe, decode_exit_code},
    transport::{RunningScript, ScriptEnd},
};

/// Time between a lost connection and the next one.
const RECONNECT_DELAY: Duration = Duration::from_secs(1);
/// Longest silence of a working connection: the host sends a sign of life every few seconds.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(40);
/// Longest wait for a host that is asked about the program of an earlier process, so that the engineer does not
/// wait for a host that may be gone.
const FIND_TIMEOUT: Duration = Duration::from_mins(1);
/// Maximum size of a script's error messages.
const STDERR_BYTES_MAX: usize = 16 * 1024;

pub(super) async fn run(
    host: &ShellHost,
    run: &Run,
    detached: &DetachedId,
    output: &dyn OutputSink,
    stop: &StopSignal,
) -> Result<RunResult> {
    let follower = DetachedFollower {
        host,
        run,
        detached,
        capture: OutputCapture::new(run, output),
        offsets: [0; 2],
        pid: None,
        final_status: None,
        is_confirmed: false,
        is_reconnecting: false,
    };
    follower.wait(stop).await
}

/// Whether the next connection starts the program or searches for it.
#[derive(Clone, Copy, PartialEq)]
enum AttachMode {
    Start,
    Find,
}

/// The result of a connection.
enum AttachResult {
    /// The host reported how the program ended.
    Finished,
    /// The connection was lost.
    Disconnected(String),
    /// The program must be ended first.
    MustTerminate(ProgramEnd),
}

/// Follows a program on its host.
struct DetachedFollower<'a> {
    host: &'a ShellHost,
    run: &'a Run,
    detached: &'a DetachedId,
    capture: OutputCapture<'a>,
    /// Number of received bytes of both outputs.
    offsets: [u64; 2],
    pid: Option<i32>,
    /// The host's report of how the program ended.
    final_status: Option<String>,
    /// Whether the host has confirmed that the program exists.
    is_confirmed: bool,
    /// Whether the connection was lost, and the host has not answered since.
    is_reconnecting: bool,
}

impl DetachedFollower<'_> {
    async fn wait(mut self, stop: &StopSignal) -> Result<RunResult> {
        let started_at = Instant::now();
        let deadline = started_at + self.run.timeout;
        let mut mode = if self.detached.may_have_started {
            AttachMode::Find
        } else {
            AttachMode::Start
        };
        let mut termination = None;
        let mut give_up_at = deadline;
        loop {
            let round = tokio::select! {
                round = self.attach(mode) => round?,
                () = sleep_until(deadline), if termination.is_none() => AttachResult::MustTerminate(ProgramEnd::TimedOut),
                () = stop.stopped(), if termination.is_none() => AttachResult::MustTerminate(ProgramEnd::Stopped),
                () = sleep_until(give_up_at), if termination.is_some() => {
                    return Err(self.run.lost_error("it was told to stop, and did not answer"));
                }
            };
            mode = AttachMode::Find;
            match round {
                AttachResult::Finished => return self.result(termination),
                AttachResult::Disconnected(why)
                    if self.detached.may_have_started
                        && !self.is_confirmed
                        && started_at.elapsed() > FIND_TIMEOUT =>
                {
                    return Err(self.run.lost_error(why));
                }
                AttachResult::Disconnected(why) => self.note_disconnect(&why),
                AttachResult::MustTerminate(why) => {
                    self.terminate().await?;
                    termination = Some(why);
                    give_up_at = Instant::now() + EXIT_REPORT_TIMEOUT;
                }
            }
        }
    }

    /// Starts or finds the program, and follows it until it ends or the connection is lost.
    async fn attach(&mut self, mode: AttachMode) -> Result<AttachResult> {
        if self.is_reconnecting {
            sleep(RECONNECT_DELAY).await;
        }
        let key = random_key();
        let scripts = self.scripts(&key);
        let (script, input) = match mode {
            AttachMode::Start => (
                self.host.change_script(&scripts.start(self.run)?).await,
                self.input(),
            ),
            AttachMode::Find => (
                self.host.script_with_machine_check(&scripts.find()?).await,
                String::new(),
            ),
        };
        let opened = match script {
            Ok(script) if input.is_empty() => {
                self.host.transport.start_without_input(&script).await
            }
            Ok(script) => self.host.transport.start(&script).await,
            Err(error) => Err(error),
        };
        match (opened, mode) {
            (Ok(running), _) => {
                self.follow(running, input.as_bytes(), ChunkParser::new(&key), mode)
                    .await
            }
            (Err(error), AttachMode::Start) => Err(error),
            (Err(error), AttachMode::Find) => Ok(AttachResult::Disconnected(error.to_string())),
        }
    }

    fn scripts<'k>(&'k self, key: &'k str) -> DetachedScripts<'k> {
        DetachedScripts {
            host: &self.host.name.0,
            detached: self.detached,
            key,
            offsets: self.offsets,
        }
    }

    /// The input is sent as one line, so that a lost connection never leaves the program with half of it.
    fn input(&self) -> String {
        let stdin = self
            .run
            .stdin
            .as_ref()
            .map(|bytes| format!("{}\n", encode_for_printf(bytes)));
        exec::environment_input(self.run) + &stdin.unwrap_or_default()
    }

    async fn follow(
        &mut self,
        running: RunningScript,
        input: &[u8],
        mut parser: ChunkParser,
        mode: AttachMode,
    ) -> Result<AttachResult> {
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
        let mut silence_deadline = Instant::now() + SILENCE_TIMEOUT;
        while script_end.is_none() || stdout.is_open() || stderr.is_open() {
            tokio::select! {
                end = &mut ended, if script_end.is_none() => {
                    script_end = Some(end);
                    silence_deadline = Instant::now() + PIPE_CLOSE_TIMEOUT;
                }
                bytes = stdout.read(), if stdout.is_open() => {
                    parser.push(bytes).into_iter().for_each(|chunk| self.handle_chunk(chunk));
                    if self.final_status.is_some() {
                        // After the result, only the end of the connection follows.
                        if script_end.is_none() {
                            let _ = timeout(PIPE_CLOSE_TIMEOUT, ended).await;
                        }
                        return Ok(AttachResult::Finished);
                    }
                    if !bytes.is_empty() {
                        silence_deadline = Instant::now() + if script_end.is_none() { SILENCE_TIMEOUT } else { PIPE_CLOSE_TIMEOUT };
                    }
                }
                bytes = stderr.read(), if stderr.is_open() => {
                    errors.extend(bytes.iter().take(STDERR_BYTES_MAX.saturating_sub(errors.len())));
                }
                () = &mut writing, if !input_sent => input_sent = true,
                () = sleep_until(silence_deadline) => break,
            }
        }
        self.disconnect_reason(script_end, &errors, mode)
            .map(AttachResult::Disconnected)
    }

    /// Returns why a connection ended before the host reported how the program ended, or an error if another connection
    /// would not help.
    fn disconnect_reason(
        &self,
        script_end: Option<ScriptEnd>,
        stderr: &[u8],
        mode: AttachMode,
    ) -> Result<String> {
        let operation = Operation::short("run", self.run.program());
        match script_end {
            None => Ok(format!("no data for {}", text::words::std_duration(SILENCE_TIMEOUT))),
            Some(ScriptEnd::NotStarted { why }) if mode == AttachMode::Start => Err(HostError::Unreachable { why }),
            Some(ScriptEnd::NotStarted { why } | ScriptEnd::Lost { why }) => Ok(why),
            Some(ScriptEnd::Signalled(signal)) => Ok(format!("its shell was killed by signal {signal}")),
            Some(ScriptEnd::Exited(code)) => Err(match code {
                0 => return Ok("the host's answer is incomplete".to_owned()),
                ALREADY_STARTED => operation.lost_error(format!(
                    "attempt {} was already started on this host by another process, and is not started twice",
                    self.detached.attempt
                )),
                EARLIER_ATTEMPT_RUNNING => operation.io_error(format!("{}; nothing else was started", last_line(stderr))),
                _ if mode == AttachMode::Start => operation.exit_error(code, stderr),
                _ => operation.lost_error(format!("its result cannot be looked up: {}", operation.exit_error(code, stderr))),
            }),
        }
    }

    fn handle_chunk(&mut self, chunk: OutputChunk) {
        self.is_confirmed = true;
        if std::mem::take(&mut self.is_reconnecting) {
            self.capture.note("the host answers again");
        }
        match chunk {
            OutputChunk::Running(pid) => {
                self.pid = Some(pid);
                self.host.running_sessions().insert(pid);
            }
            OutputChunk::Printed(stream, bytes) => {
                let [out, err] = &mut self.offsets;
                if stream == Stream::Err {
                    *err += bytes.len() as u64;
                    self.capture.push_stderr(&bytes);
                } else {
                    *out += bytes.len() as u64;
                    self.capture.push_stdout(&bytes);
                }
            }
            OutputChunk::Ended(result) => self.final_status = Some(result),
        }
    }

    fn note_disconnect(&mut self, why: &str) {
        if !std::mem::replace(&mut self.is_reconnecting, true) {
            self.capture.note(&format!(
                "{why}; the program continues there, and Firstlight tries to find it until its time is over"
            ));
        }
    }

    fn result(mut self, termination: Option<ProgramEnd>) -> Result<RunResult> {
        let last = self.final_status.take().unwrap_or_default();
        let mut words = last.split_ascii_whitespace();
        let first = words.next().unwrap_or_default();
        let truncated: Vec<&str> = words.collect();
        if !truncated.is_empty() {
            self.capture.stdout_truncated |= truncated.contains(&"out");
            self.capture
                .note("the host could not keep the complete output; the rest is lost");
        }
        let (code, output_left_open) = first
            .strip_suffix("-held")
            .map_or((first, false), |code| (code, true));
        if let Ok(code) = code.parse() {
            return Ok(self.capture.finish(
                termination.unwrap_or_else(|| decode_exit_code(code)),
                output_left_open,
            ));
        }
        if let Some(why) = termination.filter(|_| code == "gone") {
            return Ok(self.capture.finish(why, output_left_open));
        }
        let DetachedId {
            may_have_started,
            number,
            ..
        } = *self.detached;
        Err(self.run.lost_error(match code {
            "never" if self.pid.is_some() || self.offsets != [0; 2] => {
                "the host no longer knows this program: the host was restarted, or the program's files were removed"
            }
            // The traces of an attempt's first program may have been deleted. For later ones, a missing trace
            // proves that they never started.
            "never" if may_have_started && number == 1 => {
                "the host does not know this program: it never started there, or its files were removed"
            }
            "never" => {
                return Err(HostError::unreachable(if may_have_started {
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
    async fn terminate(&self) -> Result<()> {
        let script = self.scripts("").terminate()?;
        let terminate = async {
            let script = self.host.script_with_machine_check(&script).await?;
            run_script(
                &*self.host.transport,
                &script,
                exec::terminate_operation(),
                ScriptInput::Empty,
            )
            .await?
            .into_stdout()
        };
        match timeout(TERMINATE_TIMEOUT, terminate).await {
            Ok(Ok(stdout)) if stdout.starts_with(b"never") => {
                Err(HostError::unreachable("it was stopped before it started"))
            }
            Ok(Ok(_)) => Ok(()),
            Ok(Err(error)) => Err(self.run.lost_error(format!(
                "it could not be stopped, and may still be running there: {error}"
            ))),
            Err(_) => Err(self
                .run
                .lost_error("it could not be stopped, and may still be running there")),
        }
    }
}

impl Drop for DetachedFollower<'_> {
    fn drop(&mut self) {
        if let Some(pid) = self.pid {
            self.host.running_sessions().remove(&pid);
        }
    }
}
