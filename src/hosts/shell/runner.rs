//! Runs one script, reads its complete output, and interprets its errors.

use std::{fmt::Display, path::Path, pin::pin, time::Duration};

use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _},
    time::timeout,
};

use super::syntax;
use crate::{
    HostError, Result,
    bytes::{keep_last, parse_number, random_key, split_line, split_once},
    capture::{PIPE_CLOSE_TIMEOUT, Pipe},
    clean, disk,
    host::{NOT_A_FILE, PROCESSES_HIDDEN},
    transport::{ScriptEnd, ScriptReader, ScriptWriter, Transport},
};

/// Longest time for a short operation.
const SHORT_TIMEOUT: Duration = Duration::from_mins(1);
/// Longest time for operations that depend on the amount of data. The caller has its own time limit.
const LONG_TIMEOUT: Duration = Duration::from_hours(6);
/// Number of bytes of standard error to keep.
const STDERR_BYTES_MAX: usize = 16 * 1024;
/// Up to this size, input is embedded in the script, which saves a login. It can then be five times as large,
/// and a system accepts 128 KiB as one argument.
const INLINE_INPUT_BYTES_MAX: usize = 16 * 1024;
/// Size of one read.
const READ_BYTES: usize = 64 * 1024;

/// The purpose of a script, for error messages, and its limits.
#[derive(Clone, Copy)]
pub(super) struct Operation<'a> {
    pub verb: &'static str,
    pub path: &'a str,
    /// Maximum length of standard output in bytes.
    pub output_limit: usize,
    pub time_limit: Duration,
}

impl<'a> Operation<'a> {
    /// Creates a short operation with little output.
    pub fn short(verb: &'static str, path: &'a str) -> Self {
        Self {
            verb,
            path,
            output_limit: READ_BYTES,
            time_limit: SHORT_TIMEOUT,
        }
    }

    pub fn with_long_timeout(self) -> Self {
        self.with_timeout(LONG_TIMEOUT)
    }

    pub fn with_timeout(self, time_limit: Duration) -> Self {
        Self { time_limit, ..self }
    }

    pub fn with_output_limit(self, limit: usize) -> Self {
        Self {
            output_limit: limit,
            ..self
        }
    }

    pub fn lost_error(&self, why: impl Display) -> HostError {
        HostError::connection_lost(self.verb, self.path, why)
    }

    fn timeout_error(&self) -> HostError {
        self.lost_error(format!(
            "no answer within {}",
            text::words::std_duration(self.time_limit)
        ))
    }

    pub fn io_error(&self, why: impl Display) -> HostError {
        HostError::io(self.verb, self.path, why)
    }

    /// Interprets the exit code and the messages of a failed script.
    pub fn exit_error(&self, code: i32, stderr: &[u8]) -> HostError {
        let (path, message) = (self.path.to_owned(), last_line(stderr));
        match code {
            syntax::OTHER_FILE_SYSTEM => HostError::OtherFileSystem {
                from: path,
                to: message,
            },
            syntax::ALREADY_EXISTS => HostError::AlreadyExists(path),
            syntax::IN_USE => {
                HostError::refused(&path, "it is in use: a process has locked its file LOCK")
            }
            syntax::PRECONDITION_FAILED => HostError::PreconditionFailed(message),
            syntax::CHANGED => HostError::Changed(path),
            syntax::OVERWRITTEN => self.lost_error(
                "it does not contain what was just written: someone else is writing to it",
            ),
            syntax::NOT_A_FILE => self.io_error(NOT_A_FILE),
            syntax::OTHER_MACHINE => {
                HostError::refused(&path, "this is not the machine that answered at first")
            }
            syntax::PROCESSES_HIDDEN => self.io_error(PROCESSES_HIDDEN),
            _ if message.contains("No such file") => HostError::NotFound(path),
            _ if message.contains("Permission denied")
                || message.contains("Operation not permitted") =>
            {
                HostError::Denied {
                    operation: self.verb,
                    path,
                    why: message,
                }
            }
            _ if message.contains("File exists") => HostError::AlreadyExists(path),
            _ if message.is_empty() => self.io_error(format!("the command exited with {code}")),
            _ => self.io_error(message),
        }
    }
}

/// The input of a script.
pub(super) enum ScriptInput<'a> {
    Empty,
    Bytes(&'a [u8]),
    Stream(&'a mut (dyn AsyncRead + Send + Unpin)),
}

impl ScriptInput<'_> {
    /// Sends the input and returns its size. It is no error if the script does not read everything, because its
    /// exit code shows why.
    async fn send(self, stdin: &mut ScriptWriter, path: &str) -> Result<u64> {
        let reader = match self {
            Self::Empty => return Ok(0),
            Self::Bytes(bytes) => {
                let _ = stdin.write_all(bytes).await;
                return Ok(bytes.len() as u64);
            }
            Self::Stream(reader) => reader,
        };
        let mut sent = 0;
        let mut bytes = vec![0; READ_BYTES];
        loop {
            let count = reader.read(&mut bytes).await;
            let count = count.map_err(disk::io_error("read the source of", Path::new(path)))?;
            let chunk = bytes.get(..count).unwrap_or_default();
            if chunk.is_empty() || stdin.write_all(chunk).await.is_err() {
                return Ok(sent);
            }
            sent += chunk.len() as u64;
        }
    }
}

/// The result of a script.
pub(super) struct ScriptOutput<'a> {
    pub operation: Operation<'a>,
    pub code: i32,
    pub stdout: Vec<u8>,
    pub stderr: Vec<u8>,
    /// Number of input bytes that were sent.
    pub bytes_sent: u64,
}

impl ScriptOutput<'_> {
    /// Returns the output of a successful script, or its error.
    pub fn into_stdout(self) -> Result<Vec<u8>> {
        if self.code == 0 {
            Ok(self.stdout)
        } else {
            Err(self.error())
        }
    }

    pub fn error(&self) -> HostError {
        self.operation.exit_error(self.code, &self.stderr)
    }
}

/// Returns the last line that is not blank.
pub(super) fn last_line(stderr: &[u8]) -> String {
    let lines = clean::lines(stderr, usize::MAX);
    let last = lines.iter().rfind(|line| !line.is_blank());
    last.map_or_default(|line| line.trimmed().to_string())
}

/// Runs a script that only reads, or that needs no check of the machine.
pub(super) async fn run_read_only<'a>(
    transport: &dyn Transport,
    body: &str,
    operation: Operation<'a>,
) -> Result<ScriptOutput<'a>> {
    run_script(
        transport,
        &syntax::read_only_script(body),
        operation,
        ScriptInput::Empty,
    )
    .await
}

/// Runs several read-only scripts in one round trip, and returns the output of each.
pub(super) async fn run_read_only_batch<'a>(
    transport: &dyn Transport,
    scripts: &[String],
    operation: Operation<'a>,
) -> Result<Vec<ScriptOutput<'a>>> {
    let key = random_key();
    let all: String = scripts
        .iter()
        .map(|look| {
            format!("(\n{look}\n); printf '\\n{key}%s\\n' \"$?\"; printf '\\n{key}0\\n' >&2\n")
        })
        .collect();
    let output = run_read_only(transport, &all, operation).await?;
    let (outs, errs) = (
        split_at_markers(&output.stdout, &key),
        split_at_markers(&output.stderr, &key),
    );
    if outs.len() != scripts.len() {
        return Err(output.error());
    }
    let mut outputs: Vec<_> = outs
        .into_iter()
        .map(|(out, code)| ScriptOutput {
            operation,
            code,
            stdout: out,
            stderr: Vec::new(),
            bytes_sent: 0,
        })
        .collect();
    // If there are too many error messages, the first ones are missing.
    for (part, (err, _)) in outputs.iter_mut().rev().zip(errs.into_iter().rev()) {
        part.stderr = err;
    }
    Ok(outputs)
}

/// Splits the text at the markers, and returns each part with the number in its marker.
fn split_at_markers(mut output: &[u8], key: &str) -> Vec<(Vec<u8>, i32)> {
    let mut parts = Vec::new();
    while let Some((part, rest)) = split_once(output, format!("\n{key}")) {
        let (code, rest) = split_line(rest);
        parts.push((part.to_vec(), parse_number(code).unwrap_or(1)));
        output = rest;
    }
    parts
}

/// Runs a script, and sends its input while its output is read.
pub(super) async fn run_script<'a>(
    transport: &dyn Transport,
    script: &str,
    operation: Operation<'a>,
    input: ScriptInput<'_>,
) -> Result<ScriptOutput<'a>> {
    let started = std::time::Instant::now();
    let result = timeout(
        operation.time_limit,
        exchange(transport, script, operation, input),
    )
    .await;
    // The script and its input can contain secrets.
    let is_answered = matches!(result, Ok(Ok(_)));
    tracing::debug!(verb = operation.verb, path = operation.path, is_answered, took = ?started.elapsed(), "script");
    result.map_err(|_| operation.timeout_error())?
}

async fn exchange<'a>(
    transport: &dyn Transport,
    script: &str,
    operation: Operation<'a>,
    input: ScriptInput<'_>,
) -> Result<ScriptOutput<'a>> {
    let mut running = match input {
        ScriptInput::Empty => transport.start_without_input(script).await,
        ScriptInput::Bytes(bytes) if bytes.len() <= INLINE_INPUT_BYTES_MAX => {
            transport
                .start_without_input(&syntax::with_input(script, bytes))
                .await
        }
        _ => transport.start(script).await,
    }?;
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let writing = async {
        let mut stdin = running.stdin;
        let sent = input.send(&mut stdin, operation.path).await;
        let _ = stdin.shutdown().await;
        Ok(sent)
    };
    let reading = async {
        // If the output is too long, nobody reads the rest, so the script would never end.
        let mut both = pin!(async {
            tokio::try_join!(
                read_stdout(&mut running.stdout, &mut out, operation),
                read_stderr(&mut running.stderr, &mut err)
            )
        });
        tokio::select! {
            ended = &mut running.ended => match timeout(PIPE_CLOSE_TIMEOUT, both).await {
                Ok(Err(error)) => Err(error),
                _ => Ok(Some(ended)),
            },
            read = &mut both => read.map(|_| None),
        }
    };
    let (sent, ended) = tokio::try_join!(writing, reading)?;
    let ended = match ended {
        Some(ended) => ended,
        None => running.ended.await,
    };
    match ended {
        ScriptEnd::Exited(code) => Ok(ScriptOutput {
            operation,
            code,
            stdout: out,
            stderr: err,
            bytes_sent: sent?,
        }),
        ScriptEnd::Signalled(signal) => {
            Err(operation.lost_error(format!("it was killed by signal {signal}")))
        }
        ScriptEnd::NotStarted { why } => Err(HostError::Unreachable { why }),
        ScriptEnd::Lost { why } => Err(operation.lost_error(why)),
    }
}

/// Reads to the end, within the operation's limit. A read error counts as the end, because the exit code is more
/// important.
async fn read_stdout(
    stdout: &mut ScriptReader,
    buffer: &mut Vec<u8>,
    operation: Operation<'_>,
) -> Result<()> {
    let limit = operation.output_limit;
    let mut bytes = vec![0; READ_BYTES];
    while let Ok(count @ 1..) = stdout.read(&mut bytes).await {
        buffer.extend_from_slice(bytes.get(..count).unwrap_or_default());
        if buffer.len() > limit {
            return Err(operation.io_error(format!("its answer has more than {limit} bytes")));
        }
    }
    Ok(())
}

/// Reads to the end, and keeps the last messages.
async fn read_stderr(stderr: &mut ScriptReader, buffer: &mut Vec<u8>) -> Result<()> {
    let mut pipe = Pipe::new(Some(stderr));
    while pipe.is_open() {
        keep_last(buffer, pipe.read().await, STDERR_BYTES_MAX);
    }
    Ok(())
}
