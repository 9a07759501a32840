//! Writes the output of an attempt to its own file in full, and to the screen in clean lines. The screen may
//! miss lines, the file never does.

use std::{
    fs::File,
    io::Write as _,
    sync::{Arc, Mutex},
};

use super::Secrets;
use hosts::{OutputSink, clean, lock};
use runbook::model::HostName;
use session::{AttemptId, OutputLine, OutputStore, Stream};

/// Maximum size of an output file: enough for a program with much output, without filling the disk.
const FILE_BYTES_MAX: u64 = 64 * 1024 * 1024;
/// Maximum length of a line; longer ones are split.
const LINE_BYTES_MAX: usize = 64 * 1024;

/// Receives the output of one attempt. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Sink {
    inner: Option<Arc<SharedSink>>,
}

#[derive(Debug)]
struct SharedSink {
    attempt: AttemptId,
    host: HostName,
    store: OutputStore,
    secrets: Secrets,
    pending: Mutex<Pending>,
}

#[derive(Debug, Default)]
struct Pending {
    file: Option<File>,
    written: u64,
    out: Unwritten,
    err: Unwritten,
}

/// Output that is not written yet.
#[derive(Debug, Default)]
struct Unwritten {
    /// An incomplete line without secrets.
    line: Vec<u8>,
    /// A possible beginning of a secret.
    held_back: Vec<u8>,
}

impl Sink {
    /// Creates the sink of one attempt on one host. The full output goes to `file`.
    pub fn new(
        attempt: AttemptId,
        host: HostName,
        store: OutputStore,
        secrets: Secrets,
        file: Option<File>,
    ) -> Self {
        let pending = Mutex::new(Pending {
            file,
            ..Pending::default()
        });
        Self {
            inner: Some(Arc::new(SharedSink {
                attempt,
                host,
                store,
                secrets,
                pending,
            })),
        }
    }

    /// Creates a sink that drops everything, for checks.
    pub fn none() -> Self {
        Self::default()
    }

    /// Adds a message of Firstlight itself.
    pub fn note(&self, text: &str) {
        self.receive(Stream::Note, text.as_bytes());
    }

    /// Writes incomplete lines. Called when the attempt ends.
    pub fn flush(&self) {
        let Some(inner) = &self.inner else { return };
        let mut pending = lock(&inner.pending);
        for stream in [Stream::Out, Stream::Err] {
            let Unwritten {
                mut line,
                held_back,
            } = std::mem::take(pending.unwritten(stream));
            line.extend(inner.secrets.redact_owned(held_back));
            inner.write_lines(&mut pending, stream, &line);
        }
    }
}

impl OutputSink for Sink {
    fn receive(&self, stream: Stream, bytes: &[u8]) {
        let Some(inner) = &self.inner else { return };
        let mut pending = lock(&inner.pending);
        if stream == Stream::Note {
            // Notes are always complete lines, and separate from the output of a program.
            let redacted = inner.secrets.redact_owned(bytes.to_vec());
            inner.write_lines(&mut pending, stream, &redacted);
            return;
        }
        let Unwritten {
            mut line,
            mut held_back,
        } = std::mem::take(pending.unwritten(stream));
        held_back.extend_from_slice(bytes);
        let part = inner.secrets.redact_part(&held_back, !line.is_empty());
        line.extend_from_slice(&part.text);
        let mut held_back = held_back
            .get(part.pending_from..)
            .unwrap_or_default()
            .to_vec();
        if held_back.len() > LINE_BYTES_MAX {
            // No secret is this long.
            line.extend(inner.secrets.redact_owned(held_back));
            held_back = Vec::new();
        }
        let complete_len = memchr::memrchr(b'\n', &line).map_or(0, |end| end + 1);
        let mut rest = line.split_off(complete_len);
        inner.write_lines(&mut pending, stream, &line);
        if rest.len() > LINE_BYTES_MAX {
            inner.write_lines(&mut pending, stream, &std::mem::take(&mut rest));
        }
        *pending.unwritten(stream) = Unwritten {
            line: rest,
            held_back,
        };
    }
}

impl Pending {
    fn unwritten(&mut self, stream: Stream) -> &mut Unwritten {
        match stream {
            Stream::Out | Stream::Note => &mut self.out,
            Stream::Err => &mut self.err,
        }
    }

    /// Writes to the file up to its maximum size. Returns the first error and closes the file then.
    fn write(&mut self, bytes: &[u8]) -> Option<String> {
        let file = self.file.as_mut()?;
        self.written += bytes.len() as u64;
        if self.written > FILE_BYTES_MAX {
            let why = format!(
                "the output file has reached its limit of {FILE_BYTES_MAX} bytes; the rest is not saved"
            );
            let _ = writeln!(file, "# {why}");
            self.file = None;
            return Some(why);
        }
        let error = file.write_all(bytes).err()?;
        self.file = None;
        Some(format!(
            "cannot write the output file: {error}; the rest is not saved"
        ))
    }
}

impl SharedSink {
    /// Writes and shows each line of a text.
    fn write_lines(&self, pending: &mut Pending, stream: Stream, text: &[u8]) {
        let prefix: &[u8] = if stream == Stream::Note { b"# " } else { b"" };
        for line in text.split_inclusive(|byte| *byte == b'\n') {
            let file_line = [prefix, line.strip_suffix(b"\n").unwrap_or(line), b"\n"].concat();
            let error = pending.write(&file_line);
            self.show(stream, clean::line(line).to_string());
            if let Some(error) = error {
                self.show(Stream::Note, error);
            }
        }
    }

    fn show(&self, stream: Stream, text: String) {
        self.store.push(OutputLine {
            attempt: self.attempt,
            host: self.host.clone(),
            stream,
            text,
        });
    }
}
