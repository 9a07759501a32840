//! Streams files to and from a machine, and calls the scripts that write and move them.

use std::{
    io,
    path::Path,
    pin::Pin,
    task::{Context, Poll},
};

use async_compression::tokio::bufread::GzipDecoder;
use text::digest::sha256_hex;
use tokio::io::{AsyncRead, AsyncReadExt as _, BufReader, ReadBuf};

use super::{
    ShellHost,
    mount_point::is_direct_child,
    runner::{Operation, ScriptInput},
    scripts::{EMPTY_WORD, call},
    syntax::{ALREADY_EXISTS, DIGEST_MISMATCH, OTHER_FILE_SYSTEM, quote_path, read_only_script},
};
use crate::{
    AsidePlan, Attributes, HostError, Replacement, Result, WrittenFile, disk,
    transport::{RunningScript, ScriptEnd, ScriptEndFuture, ScriptReader, Transport},
};

/// Without a known digest, up to this many bytes are read before they are sent, to calculate it: an interrupted
/// stream must not count as a complete file. The manifest of a large backup directory can be large.
const BUFFERED_BYTES_MAX: u64 = 64 * 1024 * 1024;
/// Files of at least this size are compressed for the transfer, if the host can do that.
const COMPRESS_BYTES_MIN: usize = 256 * 1024;
/// First line of a stream that is compressed.
const GZIP_HEADER: &str = "gz";
/// Printed if something was at the destination and was kept.
const KEPT_ASIDE: &str = "stays";
/// Maximum size of an error message.
const STDERR_BYTES_MAX: u64 = 64 * 1024;

/// Returns three arguments of a script: user, group and mode.
pub(super) fn attribute_words(attributes: &Attributes) -> String {
    let Attributes { uid, gid, mode } = attributes;
    format!("{uid} {gid} {mode:04o}")
}

/// The first argument of `set-aside.sh` and `put-back.sh`.
fn aside_place(aside: &str, path: &str) -> &'static str {
    if is_direct_child(aside, path) {
        "inside"
    } else {
        "next-to"
    }
}

/// Runs a script that renames something to `to`, and returns its output.
pub(super) async fn run_rename(
    host: &ShellHost,
    script: &str,
    operation: Operation<'_>,
    input: ScriptInput<'_>,
    to: &str,
) -> Result<Vec<u8>> {
    let output = host.change_with_input(script, operation, input).await?;
    let to = to.to_owned();
    match output.code {
        ALREADY_EXISTS => Err(HostError::AlreadyExists(to)),
        OTHER_FILE_SYSTEM => Err(HostError::OtherFileSystem {
            from: output.operation.path.to_owned(),
            to,
        }),
        _ => output.into_stdout(),
    }
}

/// Writes a manifest and renames the path in one script.
pub(super) async fn set_aside(host: &ShellHost, path: &str, aside: &AsidePlan<'_>) -> Result<()> {
    let (path, to) = (
        disk::check_movable(path)?,
        disk::check_movable(aside.destination)?,
    );
    let operation = Operation::short("rename", path).with_long_timeout();
    let script = call(
        include_str!("scripts/set-aside.sh"),
        &[
            aside_place(to, path),
            &quote_path(path)?,
            &quote_path(to)?,
            &quote_path(aside.manifest_path)?,
            &sha256_hex(aside.manifest_text),
            &attribute_words(aside.attributes),
        ],
    );
    let input = ScriptInput::Bytes(aside.manifest_text.as_bytes());
    run_rename(host, &script, operation, input, to)
        .await
        .map(drop)
}

/// Restores something that was moved aside, in one script. An empty directory at the destination is removed last.
pub(super) async fn restore_aside(
    host: &ShellHost,
    from: &str,
    to: &str,
    aside: &str,
    manifest: &str,
) -> Result<bool> {
    let (from, to) = (disk::check_movable(from)?, disk::check_movable(to)?);
    disk::check_movable(aside)?;
    disk::check_movable(manifest)?;
    let operation = Operation::short("rename", from).with_long_timeout();
    let script = call(
        include_str!("scripts/put-back.sh"),
        &[
            aside_place(from, to),
            &quote_path(from)?,
            &quote_path(to)?,
            &quote_path(aside)?,
            &quote_path(manifest)?,
        ],
    );
    let stdout = run_rename(host, &script, operation, ScriptInput::Empty, to).await?;
    Ok(stdout.starts_with(KEPT_ASIDE.as_bytes()))
}

/// Writes a file atomically. The host compares the digest before the file gets its name, so a lost connection
/// only leaves a temporary file, which the script removes.
pub(super) async fn write_atomic(
    host: &ShellHost,
    path: &str,
    source: &mut (dyn AsyncRead + Send + Unpin),
    attributes: &Attributes,
    sha256: Option<&str>,
) -> Result<WrittenFile> {
    let operation = Operation::short("write", path).with_long_timeout();
    let (buffered, sha256) = match sha256 {
        Some(sha256) => (None, sha256.to_ascii_lowercase()),
        None => {
            let bytes = read_into_memory(source, path).await?;
            let digest = sha256_hex(&bytes);
            (Some(bytes), digest)
        }
    };
    let script = call(
        include_str!("scripts/write.sh"),
        &[
            &quote_path(path)?,
            &quote_path(&sha256)?,
            &attribute_words(attributes),
        ],
    );
    let input = match &buffered {
        Some(bytes) => ScriptInput::Bytes(bytes),
        None => ScriptInput::Stream(source),
    };
    let output = host.change_with_input(&script, operation, input).await?;
    if output.code == DIGEST_MISMATCH {
        let actual = String::from_utf8_lossy(&output.stdout).trim().to_owned();
        return Err(HostError::DigestMismatch {
            path: path.to_owned(),
            expected: sha256,
            actual,
        });
    }
    let len = output.bytes_sent;
    output.into_stdout()?;
    Ok(WrittenFile { len, sha256 })
}

/// Replaces a file in one script, if it is still as it was read.
pub(super) async fn replace(
    host: &ShellHost,
    path: &str,
    replacement: &Replacement<'_>,
) -> Result<()> {
    let operation = Operation::short("write", path).with_long_timeout();
    let old_digest = replacement.old_content.map(sha256_hex);
    let backup = replacement.backup_path.map(quote_path).transpose()?;
    let script = call(
        include_str!("scripts/replace.sh"),
        &[
            &quote_path(path)?,
            old_digest.as_deref().unwrap_or(EMPTY_WORD),
            backup.as_deref().unwrap_or(EMPTY_WORD),
            &sha256_hex(replacement.new_content),
            &attribute_words(replacement.attributes),
        ],
    );
    host.change_with_input(
        &script,
        operation,
        ScriptInput::Bytes(replacement.new_content),
    )
    .await?
    .into_stdout()
    .map(drop)
}

async fn read_into_memory(
    source: &mut (dyn AsyncRead + Send + Unpin),
    path: &str,
) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let read = source
        .take(BUFFERED_BYTES_MAX + 1)
        .read_to_end(&mut bytes)
        .await;
    let len = read.map_err(disk::io_error("read the source of", Path::new(path)))? as u64;
    if len > BUFFERED_BYTES_MAX {
        return Err(HostError::TooLarge {
            path: path.to_owned(),
            len,
            limit: BUFFERED_BYTES_MAX,
        });
    }
    Ok(bytes)
}

/// Returns a script that prints the size of a file and its content, up to `limit`.
pub(super) fn content_script(path: &str, limit: u64) -> String {
    let most = limit.saturating_add(1);
    format!(
        "regular {path}; s=$(size {path}) || exit 1; printf '%s\\n' \"$s\"; head -c {most} < {path}"
    )
}

/// Returns a script that streams a file. Its first line confirms that the file is open, and is empty or
/// [`GZIP_HEADER`]. Large files often shrink to a tenth, which saves most of the time on a slow connection.
fn stream_script(path: &str) -> String {
    format!(
        "regular {path}; exec 3< {path} || exit 1\n\
         if [ \"$(size {path})\" -ge {COMPRESS_BYTES_MIN} ] && command -v gzip > /dev/null 2>&1; then echo {GZIP_HEADER}; gzip -1 <&3\n\
         else echo; cat <&3; fi"
    )
}

/// Returns a file as a stream that ends with an error if it is incomplete.
pub(super) async fn reader(transport: &dyn Transport, path: &str) -> Result<ScriptReader> {
    script_reader(transport, &stream_script(&quote_path(path)?), path).await
}

/// Returns the output of a script that begins with a line like that of [`stream_script`].
pub(super) async fn script_reader(
    transport: &dyn Transport,
    body: &str,
    path: &str,
) -> Result<ScriptReader> {
    let script = read_only_script(body);
    let RunningScript {
        stdin,
        mut stdout,
        mut stderr,
        ended,
    } = transport.start(&script).await?;
    drop(stdin);
    if let Some(encoding) = first_line(&mut stdout).await {
        // Unread messages of the script must not block it.
        tokio::spawn(async move { tokio::io::copy(&mut stderr, &mut tokio::io::sink()).await });
        let stream = ScriptStream {
            stdout,
            ended: Some(ended),
            path: path.to_owned(),
        };
        if encoding.is_empty() {
            return Ok(Box::new(stream));
        }
        let mut unpacked = GzipDecoder::new(BufReader::new(stream));
        // Otherwise the decoder stops early and does not see whether the file was complete.
        unpacked.multiple_members(true);
        return Ok(Box::new(unpacked));
    }
    let mut err = Vec::new();
    let mut messages = stderr.take(STDERR_BYTES_MAX);
    let (_, ended) = tokio::join!(messages.read_to_end(&mut err), ended);
    Err(match ended {
        ScriptEnd::Exited(code) => Operation::short("read", path).exit_error(code, &err),
        ScriptEnd::NotStarted { why } => HostError::Unreachable { why },
        ScriptEnd::Signalled(_) | ScriptEnd::Lost { .. } => {
            HostError::connection_lost("read", path, describe_end(&ended))
        }
    })
}

/// Reads the first line of [`stream_script`] byte by byte, so that nothing after it is consumed.
async fn first_line(stdout: &mut ScriptReader) -> Option<Vec<u8>> {
    let mut line = Vec::new();
    while line.len() <= GZIP_HEADER.len() {
        match stdout.read_u8().await.ok()? {
            b'\n' => return Some(line),
            byte => line.push(byte),
        }
    }
    None
}

fn describe_end(ended: &ScriptEnd) -> String {
    match ended {
        ScriptEnd::Exited(code) => format!("the command exited with {code}"),
        ScriptEnd::Signalled(signal) => format!("the command was killed by signal {signal}"),
        ScriptEnd::NotStarted { why } | ScriptEnd::Lost { why } => why.clone(),
    }
}

/// A stream that only ends successfully if its script did, because half a file would otherwise look complete.
struct ScriptStream {
    stdout: ScriptReader,
    ended: Option<ScriptEndFuture>,
    path: String,
}

impl AsyncRead for ScriptStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        // The end must also be polled while the output is read, because the connection may need attention.
        let end = match &mut self.ended {
            Some(ended) => ended.as_mut().poll(context),
            None => Poll::Pending,
        };
        if let Poll::Ready(ended) = end {
            self.ended = None;
            if ended != ScriptEnd::Exited(0) {
                return Poll::Ready(Err(io::Error::other(format!(
                    "{}: {}",
                    self.path,
                    describe_end(&ended)
                ))));
            }
        }
        match Pin::new(&mut self.stdout).poll_read(context, buffer) {
            Poll::Ready(Ok(())) if buffer.filled().len() == before && self.ended.is_some() => {
                Poll::Pending
            }
            other => other,
        }
    }
}
