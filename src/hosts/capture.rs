//! Captures the output of a program: passes it on, keeps the requested part, and interprets how the program
//! ended.

use std::time::Duration;

use session::Stream;
use tokio::io::{AsyncRead, AsyncReadExt as _};

use crate::{End, Output, Ran, Run, STDERR_KEPT_BYTES, bytes::keep_last};

/// Added to the exit code if the machine had to end the program itself.
pub const LATE: i32 = 1000;
/// Shells add this to the number of a signal.
const SIGNALLED: i32 = 128;

/// Size of one read from a pipe.
const READ_BYTES: usize = 16 * 1024;
/// Time that the pipes may stay open after a program has ended. After that, one of its children keeps them open.
pub const LEAK: Duration = Duration::from_millis(500);

/// One output of a running program.
pub struct Pipe<R> {
    from: Option<R>,
    buffer: Vec<u8>,
}

impl<R: AsyncRead + Unpin> Pipe<R> {
    pub fn new(reader: Option<R>) -> Self {
        Self {
            from: reader,
            buffer: vec![0; READ_BYTES],
        }
    }

    pub fn is_open(&self) -> bool {
        self.from.is_some()
    }

    /// Reads some bytes; none at the end. A read error counts as the end, because the exit code is more important.
    pub async fn read(&mut self) -> &[u8] {
        let count = match &mut self.from {
            Some(reader) => reader.read(&mut self.buffer).await.unwrap_or(0),
            None => 0,
        };
        if count == 0 {
            self.from = None;
        }
        self.buffer.get(..count).unwrap_or_default()
    }
}

/// The output of one program.
pub struct Capture<'a> {
    output: &'a dyn Output,
    keep_bytes: usize,
    stdout: Vec<u8>,
    /// Whether standard output was longer than the limit.
    pub stdout_cut: bool,
    stderr: Vec<u8>,
}

impl<'a> Capture<'a> {
    pub fn new(run: &Run, output: &'a dyn Output) -> Self {
        Self {
            output,
            keep_bytes: run.keep_bytes,
            stdout: Vec::new(),
            stdout_cut: false,
            stderr: Vec::new(),
        }
    }

    pub fn out(&mut self, bytes: &[u8]) {
        if bytes.is_empty() {
            return;
        }
        self.output.take(Stream::Out, bytes);
        let space = self.keep_bytes.saturating_sub(self.stdout.len());
        self.stdout.extend(bytes.iter().take(space));
        self.stdout_cut |= bytes.len() > space;
    }

    pub fn err(&mut self, bytes: &[u8]) {
        if !bytes.is_empty() {
            self.output.take(Stream::Err, bytes);
            keep_last(&mut self.stderr, bytes, STDERR_KEPT_BYTES);
        }
    }

    /// Adds a message of Firstlight itself.
    pub fn note(&self, text: &str) {
        self.output
            .take(Stream::Note, format!("{text}\n").as_bytes());
    }

    /// Removes and returns standard error, for example if a script wrote it and not the program.
    pub fn take_err(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.stderr)
    }

    /// Returns how the program ended, with the captured output.
    pub fn ran(&mut self, end: End, output_left_open: bool) -> Ran {
        Ran {
            end,
            stdout: std::mem::take(&mut self.stdout),
            stdout_cut: self.stdout_cut,
            stderr: self.take_err(),
            held: output_left_open,
        }
    }
}

/// Interprets a shell's exit code for a program.
pub fn end_of(code: i32) -> End {
    match code {
        code if code >= LATE => End::TimedOut,
        code if code > SIGNALLED && code < SIGNALLED + 65 => End::Signalled(code - SIGNALLED),
        code => End::Exited(code),
    }
}
