//! Captures the output of a program: passes it on, keeps the requested part, and interprets how the program
//! ended.

use std::time::Duration;

use session::Stream;
use tokio::io::{AsyncRead, AsyncReadExt as _};

use crate::{OutputSink, ProgramEnd, Run, RunResult, STDERR_KEPT_BYTES, bytes::keep_last};

/// Added to the exit code if the machine had to end the program itself.
pub const TIMED_OUT_OFFSET: i32 = 1000;
/// Shells add this to the number of a signal.
const SIGNAL_OFFSET: i32 = 128;

/// Size of one read from a pipe.
const READ_BYTES: usize = 16 * 1024;
/// Time that the pipes may stay open after a program has ended. After that, one of its children keeps them open.
pub const PIPE_CLOSE_TIMEOUT: Duration = Duration::from_millis(500);

/// One output of a running program.
pub struct Pipe<R> {
    reader: Option<R>,
    buffer: Vec<u8>,
}

impl<R: AsyncRead + Unpin> Pipe<R> {
    pub fn new(reader: Option<R>) -> Self {
        Self {
            reader,
            buffer: vec![0; READ_BYTES],
        }
    }

    pub fn is_open(&self) -> bool {
        self.reader.is_some()
    }

    /// Reads some bytes; none at the end. A read error counts as the end, because the exit code is more important.
    pub async fn read(&mut self) -> &[u8] {
        let count = match &mut self.reader {
            Some(reader) => reader.read(&mut self.buffer).await.unwrap_or(0),
            None => 0,
        };
        if count == 0 {
            self.reader = None;
        }
        self.buffer.get(..count).unwrap_or_default()
    }
}

/// The output of one program.
pub struct OutputCapture<'a> {
    output: &'a dyn OutputSink,
    stdout_limit: usize,
    stdout: Vec<u8>,
    /// Whether standard output was longer than the limit.
    pub stdout_truncated: bool,
    stderr: Vec<u8>,
}

impl<'a> OutputCapture<'a> {
    pub fn new(run: &Run, output: &'a dyn OutputSink) -> Self {
        Self {
            output,
            stdout_limit: run.stdout_limit,
            stdout: Vec::new(),
            stdout_truncated: false,
            stderr: Vec::new(),
        }
    }

    pub fn push_stdout(&mut self, bytes: &[u8]) {
        if bytes.is_empty() {
            return;
        }
        self.output.receive(Stream::Out, bytes);
        let space = self.stdout_limit.saturating_sub(self.stdout.len());
        self.stdout.extend(bytes.iter().take(space));
        self.stdout_truncated |= bytes.len() > space;
    }

    pub fn push_stderr(&mut self, bytes: &[u8]) {
        if !bytes.is_empty() {
            self.output.receive(Stream::Err, bytes);
            keep_last(&mut self.stderr, bytes, STDERR_KEPT_BYTES);
        }
    }

    /// Adds a message of Firstlight itself.
    pub fn note(&self, text: &str) {
        self.output
            .receive(Stream::Note, format!("{text}\n").as_bytes());
    }

    /// Removes and returns standard error, for example if a script wrote it and not the program.
    pub fn take_stderr(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.stderr)
    }

    /// Returns how the program ended, with the captured output.
    pub fn finish(&mut self, end: ProgramEnd, output_left_open: bool) -> RunResult {
        RunResult {
            end,
            stdout: std::mem::take(&mut self.stdout),
            stdout_truncated: self.stdout_truncated,
            stderr: self.take_stderr(),
            output_left_open,
        }
    }
}

/// Interprets a shell's exit code for a program.
pub fn decode_exit_code(code: i32) -> ProgramEnd {
    match code {
        code if code >= TIMED_OUT_OFFSET => ProgramEnd::TimedOut,
        code if code > SIGNAL_OFFSET && code < SIGNAL_OFFSET + 65 => {
            ProgramEnd::Signalled(code - SIGNAL_OFFSET)
        }
        code => ProgramEnd::Exited(code),
    }
}
