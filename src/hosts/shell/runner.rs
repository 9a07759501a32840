//! Runs one script, reads its complete output, and interprets its errors.

use std::{fmt::Display, path::Path, pin::pin, time::Duration};

use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _},
    time::timeout,
};

use super::syntax;
use crate::{
    HostError, Result,
    bytes::{keep_last, number, random_key, split_line, split_once},
    capture::{LEAK, Pipe},
    clean, disk,
    host::{HIDDEN, NOT_A_FILE},
    transport::{Input, Line, Out, ScriptEnd},
};

/// Longest time for a short operation.
const MOMENT_MAX: Duration = Duration::from_mins(1);
/// Longest time for operations that depend on the amount of data. The caller has its own time limit.
const LONG_MAX: Duration = Duration::from_hours(6);
/// Number of bytes of standard error to keep.
const STDERR_BYTES: usize = 16 * 1024;
/// Up to this size, input is embedded in the script, which saves a login. It can then be five times as large,
/// and a system accepts 128 KiB as one argument.
const WITH_SCRIPT_BYTES: usize = 16 * 1024;
/// Size of one read.
const READ_BYTES: usize = 64 * 1024;

/// The purpose of a script, for error messages, and its limits.
#[derive(Clone, Copy)]
pub(super) struct Operation<'a> {
    pub doing: &'static str,
    pub path: &'a str,
    /// Maximum length of standard output in bytes.
    pub limit: usize,
    pub within: Duration,
}

impl<'a> Operation<'a> {
    /// Creates a short operation with little output.
    pub fn moment(verb: &'static str, path: &'a str) -> Self {
        Self {
            doing: verb,
            path,
            limit: READ_BYTES,
            within: MOMENT_MAX,
        }
    }

    pub fn long(self) -> Self {
        self.within(LONG_MAX)
    }

    pub fn within(self, time_limit: Duration) -> Self {
        Self {
            within: time_limit,
            ..self
        }
    }

    pub fn at_most(self, limit: usize) -> Self {
        Self { limit, ..self }
    }

    pub fn lost(&self, why: impl Display) -> HostError {
        HostError::lost(self.doing, self.path, why)
    }

    fn late(&self) -> HostError {
        self.lost(format!(
            "no answer within {}",
            text::words::span(self.within)
        ))
    }

    pub fn io(&self, why: impl Display) -> HostError {
        HostError::io(self.doing, self.path, why)
    }

    /// Interprets the exit code and the messages of a failed script.
    pub fn failure(&self, code: i32, stderr: &[u8]) -> HostError {
        let (path, message) = (self.path.to_owned(), last_line(stderr));
        match code {
            syntax::OTHER_FILE_SYSTEM => HostError::OtherFileSystem {
                from: path,
                to: message,
            },
            syntax::ALREADY_THERE => HostError::AlreadyThere(path),
            syntax::IN_USE => {
                HostError::refused(&path, "it is in use: a process has locked its file LOCK")
            }
            syntax::NO_LONGER => HostError::NoLonger(message),
            syntax::CHANGED => HostError::Changed(path),
            syntax::OVERWRITTEN => self
                .lost("it does not contain what was just written: someone else is writing to it"),
            syntax::NOT_A_FILE => self.io(NOT_A_FILE),
            syntax::OTHER_MACHINE => {
                HostError::refused(&path, "this is not the machine that answered at first")
            }
            syntax::HIDDEN => self.io(HIDDEN),
            _ if message.contains("No such file") => HostError::NotFound(path),
            _ if message.contains("Permission denied")
                || message.contains("Operation not permitted") =>
            {
                HostError::Denied {
                    doing: self.doing,
                    path,
                }
            }
            _ if message.contains("File exists") => HostError::AlreadyThere(path),
            _ if message.is_empty() => self.io(format!("the command exited with {code}")),
            _ => self.io(message),
        }
    }
}

/// The input of a script.
pub(super) enum Feed<'a> {
    Nothing,
    Bytes(&'a [u8]),
    Stream(&'a mut (dyn AsyncRead + Send + Unpin)),
}

impl Feed<'_> {
    /// Sends the input and returns its size. It is no error if the script does not read everything, because its
    /// exit code shows why.
    async fn give(self, stdin: &mut Input, path: &str) -> Result<u64> {
        let reader = match self {
            Self::Nothing => return Ok(0),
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
    pub out: Vec<u8>,
    pub err: Vec<u8>,
    /// Number of input bytes that were sent.
    pub sent: u64,
}

impl ScriptOutput<'_> {
    /// Returns the output of a successful script, or its error.
    pub fn success(self) -> Result<Vec<u8>> {
        if self.code == 0 {
            Ok(self.out)
        } else {
            Err(self.failure())
        }
    }

    pub fn failure(&self) -> HostError {
        self.operation.failure(self.code, &self.err)
    }
}

/// Returns the last line that is not blank.
pub(super) fn last_line(stderr: &[u8]) -> String {
    let lines = clean::lines(stderr, usize::MAX);
    let last = lines
        .iter()
        .map(|line| line.trim())
        .rfind(|line| !line.is_empty());
    last.unwrap_or_default().to_owned()
}

/// Runs a script that only reads, or that needs no check of the machine.
pub(super) async fn look<'a>(
    transport: &dyn Line,
    body: &str,
    operation: Operation<'a>,
) -> Result<ScriptOutput<'a>> {
    ask(
        transport,
        &syntax::reading_script(body),
        operation,
        Feed::Nothing,
    )
    .await
}

/// Runs several read-only scripts in one round trip, and returns the output of each.
pub(super) async fn look_together<'a>(
    transport: &dyn Line,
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
    let output = look(transport, &all, operation).await?;
    let (outs, errs) = (parts(&output.out, &key), parts(&output.err, &key));
    if outs.len() != scripts.len() {
        return Err(output.failure());
    }
    let mut outputs: Vec<_> = outs
        .into_iter()
        .map(|(out, code)| ScriptOutput {
            operation,
            code,
            out,
            err: Vec::new(),
            sent: 0,
        })
        .collect();
    // If there are too many error messages, the first ones are missing.
    for (part, (err, _)) in outputs.iter_mut().rev().zip(errs.into_iter().rev()) {
        part.err = err;
    }
    Ok(outputs)
}

/// Splits the text at the markers, and returns each part with the number in its marker.
fn parts(mut output: &[u8], key: &str) -> Vec<(Vec<u8>, i32)> {
    let mut parts = Vec::new();
    while let Some((part, rest)) = split_once(output, format!("\n{key}")) {
        let (code, rest) = split_line(rest);
        parts.push((part.to_vec(), number(code).unwrap_or(1)));
        output = rest;
    }
    parts
}

/// Runs a script, and sends its input while its output is read.
pub(super) async fn ask<'a>(
    transport: &dyn Line,
    script: &str,
    operation: Operation<'a>,
    input: Feed<'_>,
) -> Result<ScriptOutput<'a>> {
    let result = timeout(
        operation.within,
        exchange(transport, script, operation, input),
    )
    .await;
    result.map_err(|_| operation.late())?
}

async fn exchange<'a>(
    transport: &dyn Line,
    script: &str,
    operation: Operation<'a>,
    input: Feed<'_>,
) -> Result<ScriptOutput<'a>> {
    let mut running = match input {
        Feed::Nothing => transport.open_plain(script).await,
        Feed::Bytes(bytes) if bytes.len() <= WITH_SCRIPT_BYTES => {
            transport
                .open_plain(&syntax::with_input(script, bytes))
                .await
        }
        _ => transport.open(script).await,
    }?;
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let writing = async {
        let mut stdin = running.stdin;
        let sent = input.give(&mut stdin, operation.path).await;
        let _ = stdin.shutdown().await;
        Ok(sent)
    };
    let reading = async {
        // If the output is too long, nobody reads the rest, so the script would never end.
        let mut both = pin!(async {
            tokio::try_join!(
                read_answer(&mut running.stdout, &mut out, operation),
                read_errors(&mut running.stderr, &mut err)
            )
        });
        tokio::select! {
            ended = &mut running.ended => match timeout(LEAK, both).await {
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
            out,
            err,
            sent: sent?,
        }),
        ScriptEnd::Signalled(signal) => {
            Err(operation.lost(format!("it was killed by signal {signal}")))
        }
        ScriptEnd::NotStarted { why } => Err(HostError::NotReached { why }),
        ScriptEnd::Lost { why } => Err(operation.lost(why)),
    }
}

/// Reads to the end, within the operation's limit. A read error counts as the end, because the exit code is more
/// important.
async fn read_answer(
    stdout: &mut Out,
    buffer: &mut Vec<u8>,
    operation: Operation<'_>,
) -> Result<()> {
    let limit = operation.limit;
    let mut bytes = vec![0; READ_BYTES];
    while let Ok(count @ 1..) = stdout.read(&mut bytes).await {
        buffer.extend_from_slice(bytes.get(..count).unwrap_or_default());
        if buffer.len() > limit {
            return Err(operation.io(format!("its answer has more than {limit} bytes")));
        }
    }
    Ok(())
}

/// Reads to the end, and keeps the last messages.
async fn read_errors(stderr: &mut Out, buffer: &mut Vec<u8>) -> Result<()> {
    let mut pipe = Pipe::new(Some(stderr));
    while pipe.is_open() {
        keep_last(buffer, pipe.read().await, STDERR_BYTES);
    }
    Ok(())
}
