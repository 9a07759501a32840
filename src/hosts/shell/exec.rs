//! Runs a program on a host in its own session, so that a second script can end its whole group.
//!
//! Its process id is reported before it starts. Its output is between markers, with the exit code in the last
//! one. The host also limits its time, so that it ends soon after a lost connection. The environment may
//! contain secrets, so it is sent as input, never as arguments. A program with an id for later is kept by the
//! host instead, see `detached`.

use std::time::Duration;

use tokio::{
    io::AsyncWriteExt as _,
    time::{Instant, sleep_until, timeout},
};

use super::{
    ShellHost, detached,
    runner::Operation,
    scripts::{EMPTY_WORD, call},
    syntax::{encode_for_printf, quote_argument, quote_path},
};
use crate::{
    HostError, OutputSink, ProgramEnd, Result, Run, RunResult, StopSignal,
    bytes::{parse_number, split_once},
    capture::{OutputCapture, PIPE_CLOSE_TIMEOUT, Pipe, decode_exit_code},
    frame::{FrameParser, Markers},
    transport::{ScriptEnd, ScriptEndFuture, ScriptReader},
};

/// After our time limit, the host waits this long before it ends the program itself, in case nobody else does.
const HOST_TIMEOUT_MARGIN: Duration = Duration::from_mins(1);
/// Time for the script that ends a group: it waits three seconds before it kills.
pub(super) const TERMINATE_TIMEOUT: Duration = Duration::from_secs(20);
/// Time after that for the host to report the end.
pub(super) const EXIT_REPORT_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) async fn run(
    host: &ShellHost,
    run: &Run,
    output: &dyn OutputSink,
    stop: &StopSignal,
) -> Result<RunResult> {
    if let Some(detached) = &run.detached {
        return detached::run(host, run, detached, output, stop).await;
    }
    let markers = Markers::new(fastrand::u128(..));
    let script = host
        .script_with_machine_check(&program_script(run, &markers)?)
        .await?;
    let running = host.transport.start(&script).await?;
    // The environment comes first, one line per variable, then the program's own input.
    let input = [
        environment_input(run).as_bytes(),
        run.stdin.as_deref().unwrap_or_default(),
    ]
    .concat();
    let mut stdin = running.stdin;
    let stdin_writer = tokio::spawn(async move {
        // It is no error if the program does not read all of its input.
        let _ = stdin.write_all(&input).await;
        let _ = stdin.shutdown().await;
    });
    let monitor = RemoteMonitor {
        host,
        run,
        frame: FrameParser::new(&markers),
        header: Some(Vec::new()),
        process: None,
        capture: OutputCapture::new(run, output),
        termination: None,
    };
    let pipes = [running.stdout, running.stderr].map(|from| Pipe::new(Some(from)));
    let result = monitor.wait(pipes, running.ended, stop).await;
    stdin_writer.abort();
    result
}

/// Returns the values of the variables, one per line.
pub(super) fn environment_input(run: &Run) -> String {
    run.env
        .values()
        .map(|value| format!("{}\n", encode_for_printf(value.as_bytes())))
        .collect()
}

/// Returns the operation that ends a program.
pub(super) fn terminate_operation() -> Operation<'static> {
    Operation::short("end", "a program").with_timeout(TERMINATE_TIMEOUT)
}

/// Returns the arguments `SECONDS DIRECTORY NAMES PROGRAM…` of the scripts that start a program.
pub(super) fn program_words(run: &Run) -> Result<String> {
    run.check_program()?;
    if let Some(name) = run.env.keys().find(|name| !is_variable_name(name)) {
        return Err(HostError::refused(name, "it is not a valid variable name"));
    }
    let names: Vec<&str> = run.env.keys().map(String::as_str).collect();
    let host_limit = run.timeout.saturating_add(HOST_TIMEOUT_MARGIN);
    let mut words = vec![
        host_limit.as_secs().min(u64::from(u32::MAX)).to_string(),
        match &run.cwd {
            Some(cwd) => quote_path(cwd)?,
            None => EMPTY_WORD.to_owned(),
        },
        quote_argument(&names.join(" "))?,
    ];
    for argument in &run.argv {
        words.push(quote_argument(argument)?);
    }
    Ok(words.join(" "))
}

fn is_variable_name(name: &str) -> bool {
    name.starts_with(|first: char| !first.is_ascii_digit())
        && name
            .chars()
            .all(|char| char.is_ascii_alphanumeric() || char == '_')
}

fn program_script(run: &Run, markers: &Markers) -> Result<String> {
    Ok(call(
        include_str!("scripts/run.sh"),
        &[
            &quote_argument(&markers.begin_for_printf())?,
            &quote_argument(&markers.end_for_printf())?,
            &program_words(run)?,
        ],
    ))
}

/// The process on the host.
#[derive(Clone, Copy)]
struct RemoteProcess {
    pid: i32,
    /// Start time in ticks since boot, to detect that the id was reused.
    start_ticks: u64,
}

/// The state of a running program.
struct RemoteMonitor<'a> {
    host: &'a ShellHost,
    run: &'a Run,
    frame: FrameParser,
    /// The process id, which comes before the program's own output.
    header: Option<Vec<u8>>,
    process: Option<RemoteProcess>,
    capture: OutputCapture<'a>,
    termination: Option<ProgramEnd>,
}

impl RemoteMonitor<'_> {
    async fn wait(
        mut self,
        [mut out, mut err]: [Pipe<ScriptReader>; 2],
        mut script_end: ScriptEndFuture,
        stop: &StopSignal,
    ) -> Result<RunResult> {
        let deadline = Instant::now() + self.run.timeout;
        let mut give_up_at = deadline;
        let mut ended = None;
        let mut output_left_open = false;
        let mut pipe_deadline = deadline;
        while ended.is_none() || out.is_open() || err.is_open() {
            tokio::select! {
                end = &mut script_end, if ended.is_none() => {
                    ended = Some(end);
                    pipe_deadline = Instant::now() + PIPE_CLOSE_TIMEOUT;
                }
                bytes = out.read(), if out.is_open() => self.push_stdout(bytes),
                bytes = err.read(), if err.is_open() => self.capture.push_stderr(bytes),
                () = sleep_until(pipe_deadline), if ended.is_some() => {
                    output_left_open = true;
                    break;
                }
                () = sleep_until(deadline), if self.termination.is_none() && ended.is_none() => {
                    give_up_at = self.terminate(ProgramEnd::TimedOut).await?;
                }
                () = stop.stopped(), if self.termination.is_none() && ended.is_none() => {
                    give_up_at = self.terminate(ProgramEnd::Stopped).await?;
                }
                () = sleep_until(give_up_at), if self.termination.is_some() && ended.is_none() => {
                    return Err(self.run.lost_error("it was told to stop, and did not answer"));
                }
            }
        }
        if self.header.is_none() {
            self.capture.push_stdout(&self.frame.flush());
        }
        self.result(ended, output_left_open)
    }

    fn result(mut self, ended: Option<ScriptEnd>, output_left_open: bool) -> Result<RunResult> {
        let why = match ended {
            Some(ScriptEnd::Exited(code)) => {
                match self
                    .termination
                    .or(self.frame.exit_code().map(decode_exit_code))
                {
                    Some(end) => return Ok(self.capture.finish(end, output_left_open)),
                    // The program was not started, and the script printed why.
                    None if self.process.is_none() => {
                        let operation = Operation::short("run", self.run.program());
                        return Err(operation.exit_error(code, &self.capture.take_stderr()));
                    }
                    None => "its exit code is missing".to_owned(),
                }
            }
            Some(ScriptEnd::NotStarted { why }) => return Err(HostError::Unreachable { why }),
            Some(ScriptEnd::Lost { why }) => why,
            Some(ScriptEnd::Signalled(signal)) => {
                format!("its shell was killed by signal {signal}")
            }
            None => "it did not end".to_owned(),
        };
        Err(self.run.lost_error(why))
    }

    fn push_stdout(&mut self, bytes: &[u8]) {
        let output = self.frame.push(bytes);
        let Some(header) = &mut self.header else {
            return self.capture.push_stdout(&output);
        };
        header.extend(output);
        let Some((line, rest)) = split_once(header, "\n") else {
            return;
        };
        self.process = split_once(line, " ").and_then(|(pid, start_ticks)| {
            Some(RemoteProcess {
                pid: parse_number(pid)?,
                start_ticks: parse_number(start_ticks)?,
            })
        });
        if let Some(started) = self.process {
            self.host.running_sessions().insert(started.pid);
        }
        self.capture.push_stdout(rest);
        self.header = None;
    }

    /// Ends the whole group on the host. Returns the time after which the result counts as unknown.
    async fn terminate(&mut self, why: ProgramEnd) -> Result<Instant> {
        self.termination = Some(why);
        let Some(RemoteProcess {
            pid,
            start_ticks: at,
        }) = self.process
        else {
            return Err(self
                .run
                .lost_error("it was stopped before it reported that it runs"));
        };
        let script = call(
            include_str!("scripts/end-group.sh"),
            &[&pid.to_string(), &at.to_string()],
        );
        match timeout(
            TERMINATE_TIMEOUT,
            self.host.inspect(&script, terminate_operation()),
        )
        .await
        {
            Ok(Ok(_)) => Ok(Instant::now() + EXIT_REPORT_TIMEOUT),
            Ok(Err(error)) => Err(self
                .run
                .lost_error(format!("it could not be stopped: {error}"))),
            Err(_) => Err(self.run.lost_error("it could not be stopped")),
        }
    }
}

impl Drop for RemoteMonitor<'_> {
    fn drop(&mut self) {
        if let Some(started) = self.process {
            self.host.running_sessions().remove(&started.pid);
        }
    }
}
