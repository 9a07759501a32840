//! Streams files to and from a machine, and contains the scripts that move and remove files.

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
    mount_point::{is_within, put_back_script, set_aside_script},
    runner::{Feed, Operation},
    syntax::{
        ALREADY_THERE, CHANGED, OTHER_DIGEST, OTHER_FILE_SYSTEM, OVERWRITTEN, reading_script, word,
    },
};
use crate::{
    Aside, Attributes, HostError, Replacement, Result, Written, disk,
    transport::{Line, Out, RunningScript, ScriptEnd, ScriptEnding},
};

/// Without a known digest, up to this many bytes are read before they are sent, to calculate it: an interrupted
/// stream must not count as a complete file. The manifest of a large backup directory can be large.
const HELD_BYTES_MAX: u64 = 64 * 1024 * 1024;
/// Files of at least this size are compressed for the transfer, if the host can do that.
const PACKED_FROM: usize = 256 * 1024;
/// First line of a stream that is compressed.
const PACKED: &str = "gz";
/// Printed if something was at the destination and was kept.
const STAYS: &str = "stays";
/// Maximum size of an error message.
const WORDS_BYTES_MAX: u64 = 64 * 1024;

/// `sync_file` and `sync_dir_of` write to the disk. Old versions of sync accept no names, report that, and sync
/// everything.
pub(super) const SYNC: &str = "\
sync_file() { sync \"$1\" 2> /dev/null || sync \"$1\"; }
sync_dir_of() { d=${1%/*}; sync_file \"${d:-/}\"; }
";

/// Copies the security context, access list and other attributes of `$t` to the empty file `$p`, because a
/// confined service cannot read a file without its context. Only GNU cp can copy just these; otherwise owner
/// and mode must be enough. Before coreutils 8.17, it also empties the file. Other users cannot read `$p` until
/// it is complete.
const LIKE_BEFORE: &str = "\
if [ -e \"$t\" ]; then o=$(LC_ALL=C cp --attributes-only --preserve=all --no-preserve=timestamps -- \"$t\" \"$p\" 2>&1)
case $o in '' | *option* | *sage:*) ;; *) printf '%s\\n' \"$o\" >&2; exit 1;; esac; chmod -- 0600 \"$p\" || exit 1; fi
";

/// Sets owner and mode of `$p`.
pub(super) fn give(attributes: &Attributes) -> String {
    let Attributes { uid, gid, mode } = attributes;
    format!(
        "[ \"$(stat -c %u:%g -- \"$p\")\" = {uid}:{gid} ] || chown -- {uid}:{gid} \"$p\" || exit 1\n\
         chmod -- {mode:04o} \"$p\" || exit 1"
    )
}

/// Returns a script that only renames: mv would copy to another file system and move into an existing
/// directory.
///
/// `before` and `after` are additional commands right before and after the rename.
pub(super) fn rename_script(from: &str, to: &str, [before, after]: [&str; 2]) -> String {
    format!(
        "f={from}; t={to}\ntool stat\n[ -e \"$f\" ] || [ -L \"$f\" ] || {{ ls -d -- \"$f\" > /dev/null; exit 1; }}\n\
         if [ -e \"$t\" ] || [ -L \"$t\" ]; then exit 94; fi\n\
         i=$(stat -c '%d %i' -- \"$f\") && a=$(stat -c '%d %m' -- \"${{f%/*}}/\") && b=$(stat -c '%d %m' -- \"${{t%/*}}/\") || exit 1\n\
         if [ \"$a\" != \"$b\" ] || [ \"${{i% *}}\" != \"${{a%% *}}\" ]; then exit 93; fi\n{before}\
         if ! o=$(mv -n -T -- \"$f\" \"$t\" 2>&1); then case $o in *option*|*sage:*) mv -n -- \"$f\" \"$t\" || exit 1;; \
         *) printf '%s\\n' \"$o\" >&2; exit 1;; esac; fi\n\
         if [ -e \"$f\" ] || [ -L \"$f\" ]; then exit 94; fi\n\
         [ \"$(stat -c '%d %i' -- \"$t\")\" = \"$i\" ] || {{ echo 'it did not arrive as it was' >&2; exit 1; }}\n{after}\
         {SYNC}sync_dir_of \"$t\" && sync_dir_of \"$f\""
    )
}

/// Exits if a process has locked the file `LOCK` in the directory `$f`. The kernel lists files as
/// `major:minor:inode`. The device is that of the file, or that of the mount point if each subvolume has its
/// own.
pub(super) const UNLOCKED: &str = "\
if [ -e \"$f/LOCK\" ]; then l=$(stat -L -c '%d %i' -- \"$f/LOCK\") || exit 1; d=${l% *}; l=${l#* }
k=$(printf '%02x:%02x' $(( (d >> 8) & 4095 )) $(( (d & 255) | ((d >> 12) & 1048320) )))
r=$(readlink -f -- \"$f/LOCK\"); v=; n=0
while read -r u u x u y u; do y=${y%/}/; case $r in \"$y\"*) [ ${#y} -lt $n ] || { n=${#y}; v=$x; };; esac; done < /proc/self/mountinfo
v=$(printf '%02x:%02x' \"${v%:*}\" \"${v#*:}\")
x=$(cat /proc/locks) || exit 1; case $x in *\" $k:$l \"* | *\" $v:$l \"*) exit 89;; esac; fi
";

/// Runs a script that renames something to `to`, and returns its output.
pub(super) async fn run_rename(
    host: &ShellHost,
    script: &str,
    operation: Operation<'_>,
    input: Feed<'_>,
    to: &str,
) -> Result<Vec<u8>> {
    let output = host.change_with(script, operation, input).await?;
    let to = to.to_owned();
    match output.code {
        ALREADY_THERE => Err(HostError::AlreadyThere(to)),
        OTHER_FILE_SYSTEM => Err(HostError::OtherFileSystem {
            from: output.operation.path.to_owned(),
            to,
        }),
        _ => output.success(),
    }
}

/// Writes a manifest and renames the path in one script.
pub(super) async fn set_aside(host: &ShellHost, path: &str, aside: &Aside<'_>) -> Result<()> {
    let (path, to) = (disk::guard(path)?, disk::guard(aside.to)?);
    let operation = Operation::moment("rename", path).long();
    let (t, manifest) = (word(to)?, word(aside.manifest)?);
    let digest = sha256_hex(aside.text);
    let private = Attributes {
        mode: 0o600,
        ..*aside.like
    };
    let rename = if is_within(to, path) {
        set_aside_script(&word(path)?, &t)
    } else {
        rename_script(&word(path)?, &t, [UNLOCKED, &empty_place(aside.like)])
    };
    let script = format!(
        "if [ -e {t} ] || [ -L {t} ]; then exit {ALREADY_THERE}; fi\n( {write} ) || exit 1\n( {rename} )\n\
         c=$?; [ \"$c\" = 0 ] || [ -e {t} ] || [ -L {t} ] || rm -f -- {manifest}; exit \"$c\"",
        write = write_script(&manifest, &private, &digest, ""),
    );
    let input = Feed::Bytes(aside.text.as_bytes());
    run_rename(host, &script, operation, input, to)
        .await
        .map(drop)
}

/// Restores something that was moved aside, in one script. An empty directory at the destination is removed last.
pub(super) async fn put_back(
    host: &ShellHost,
    from: &str,
    to: &str,
    aside: &str,
    manifest: &str,
) -> Result<bool> {
    let (from, to) = (disk::guard(from)?, disk::guard(to)?);
    disk::guard(aside)?;
    disk::guard(manifest)?;
    let operation = Operation::moment("rename", from).long();
    let (f, t) = (word(from)?, word(to)?);
    let (w, m) = (word(aside)?, word(manifest)?);
    if is_within(from, to) {
        let back = put_back_script(&f, &t, &w);
        let script = format!("( {back} ) || exit\nrm -f -- {m}\n[ ! -e {w} ] || echo {STAYS}");
        let stdout = host.change(&script, operation).await?;
        return Ok(stdout.starts_with(STAYS.as_bytes()));
    }
    let script = format!(
        "s=; if [ -e {t} ] || [ -L {t} ]; then s=1; ( {clear} ) || exit; fi\n( {rename} )\n\
         c=$?; if [ \"$c\" != 0 ] && [ -n \"$s\" ] && ! [ -e {t} ]; then mv -n -- {w} {t} || echo 'what was there is at '{w} >&2; fi\n\
         [ \"$c\" = 0 ] || exit \"$c\"\nrm -f -- {m}\n[ -z \"$s\" ] || rmdir -- {w} 2> /dev/null || echo {STAYS}",
        clear = rename_script(&t, &w, [UNLOCKED, ""]),
        rename = rename_script(&f, &t, [""; 2]),
    );
    let stdout = run_rename(host, &script, operation, Feed::Nothing, to).await?;
    Ok(stdout.starts_with(STAYS.as_bytes()))
}

/// For [`rename_script`]: creates an empty directory in place of a renamed one, or undoes the rename.
fn empty_place(attributes: &Attributes) -> String {
    format!(
        "p=$f\n[ ! -d \"$t\" ] || [ -L \"$t\" ] || ( ( umask 077; mkdir -- \"$p\" ) || exit 1\n{} ) || {{ rmdir -- \"$f\" 2> /dev/null\n\
         [ -e \"$f\" ] || mv -n -- \"$t\" \"$f\"; [ ! -e \"$t\" ] || echo \"what was there is at $t\" >&2; exit 1; }}\n",
        give(attributes)
    )
}

/// Returns the script that removes a path and the temporary file of an interrupted write.
pub(super) fn remove_script(path: &str) -> String {
    format!(
        "p={path}\nd=${{p%/*}}; w=$d/.${{p##*/}}.firstlight-tmp\n[ -d \"$w\" ] || rm -f -- \"$w\"\n\
         if ! [ -e \"$p\" ] && ! [ -L \"$p\" ]; then [ -x \"$d\" ] || {{ ls -d -- \"$p\" > /dev/null 2> /dev/null; }}; echo absent; exit 0; fi\n\
         if [ -d \"$p\" ] && ! [ -L \"$p\" ]; then f=$p\n{UNLOCKED}rm -rf -- \"$p\" || exit 1; else rm -f -- \"$p\" || exit 1; fi\n\
         {SYNC}sync_dir_of \"$p\" && echo removed"
    )
}

/// Writes a file atomically. The host compares the digest before the file gets its name, so a lost connection
/// only leaves a temporary file, which the script removes.
pub(super) async fn atomic(
    host: &ShellHost,
    path: &str,
    source: &mut (dyn AsyncRead + Send + Unpin),
    attributes: &Attributes,
    sha256: Option<&str>,
) -> Result<Written> {
    let operation = Operation::moment("write", path).long();
    let (buffered, sha256) = match sha256 {
        Some(sha256) => (None, sha256.to_ascii_lowercase()),
        None => {
            let bytes = hold(source, path).await?;
            let digest = sha256_hex(&bytes);
            (Some(bytes), digest)
        }
    };
    let script = write_script(&word(path)?, attributes, &word(&sha256)?, "");
    let input = match &buffered {
        Some(bytes) => Feed::Bytes(bytes),
        None => Feed::Stream(source),
    };
    let output = host.change_with(&script, operation, input).await?;
    if output.code == OTHER_DIGEST {
        let actual = String::from_utf8_lossy(&output.out).trim().to_owned();
        return Err(HostError::Digest {
            path: path.to_owned(),
            wanted: sha256,
            found: actual,
        });
    }
    let len = output.sent;
    output.success()?;
    Ok(Written { len, sha256 })
}

/// Replaces a file in one script, if it is still as it was read.
pub(super) async fn replace(
    host: &ShellHost,
    path: &str,
    replacement: &Replacement<'_>,
) -> Result<()> {
    let (operation, q) = (Operation::moment("write", path).long(), word(path)?);
    let (seen, wanted) = (
        replacement.seen.map(sha256_hex),
        sha256_hex(replacement.with),
    );
    let mut script = String::new();
    if let (Some(keep), Some(seen)) = (replacement.keep, &seen) {
        // The old content is copied on the host. If its digest differs, the file has changed since it was read.
        let write = write_script(&word(keep)?, replacement.like, seen, "");
        script = format!(
            "[ -e {q} ] || exit {CHANGED}\n( {write} ) < {q} > /dev/null\n\
             case $? in 0) ;; {OTHER_DIGEST}) exit {CHANGED};; *) exit 1;; esac\n"
        );
    }
    let still = match &seen {
        Some(seen) => {
            format!("h=$(sha256sum < \"$t\") && [ \"${{h%% *}}\" = {seen} ] || exit {CHANGED}\n")
        }
        None => format!("[ ! -e \"$t\" ] || exit {CHANGED}\n"),
    };
    script.push_str(&write_script(&q, replacement.like, &wanted, &still));
    let back = format!(
        " || exit 1\nh=$(sha256sum < \"$t\") && [ \"${{h%% *}}\" = {wanted} ] || exit {OVERWRITTEN}"
    );
    script.push_str(&back);
    host.change_with(&script, operation, Feed::Bytes(replacement.with))
        .await?
        .success()
        .map(drop)
}

async fn hold(source: &mut (dyn AsyncRead + Send + Unpin), path: &str) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let read = source
        .take(HELD_BYTES_MAX + 1)
        .read_to_end(&mut bytes)
        .await;
    let len = read.map_err(disk::io_error("read the source of", Path::new(path)))? as u64;
    if len > HELD_BYTES_MAX {
        return Err(HostError::TooLarge {
            path: path.to_owned(),
            len,
            limit: HELD_BYTES_MAX,
        });
    }
    Ok(bytes)
}

/// Returns the script that writes a file. `before` contains commands right before the file gets its name `$t`.
fn write_script(path: &str, attributes: &Attributes, wanted: &str, before: &str) -> String {
    format!(
        "q={path}\ntool sha256sum; tool stat\n\
         if [ -L \"$q\" ]; then [ -e \"$q\" ] || {{ cat -- \"$q\" > /dev/null; exit 1; }}\n\
         t=$(readlink -f -- \"$q\" && printf x) || exit 1; t=${{t%?x}}; else t=$q; fi\n\
         if [ -d \"$t\" ]; then echo 'Is a directory' >&2; exit 1; fi\n\
         case $t in */*) ;; *) t=./$t;; esac\n\
         d=${{t%/*}}; p=$d/.${{t##*/}}.firstlight-tmp\nrm -f -- \"$p\" || exit 1\n\
         trap 'rm -f -- \"$p\"' EXIT; trap 'exit 1' HUP INT TERM PIPE\n\
         ( umask 077; set -C; printf '' > \"$p\" ) || exit 1\n{LIKE_BEFORE}\
         ( cat > \"$p\" ) || exit 1\n\
         h=$(sha256sum < \"$p\") || exit 1; h=${{h%% *}}\n[ \"$h\" = {wanted} ] || {{ printf '%s\\n' \"$h\"; exit 95; }}\n\
         {give}\n{SYNC}sync_file \"$p\" || exit 1\n{before}mv -f -- \"$p\" \"$t\" || exit 1\ntrap - EXIT\nsync_dir_of \"$t\"",
        give = give(attributes),
    )
}

/// Returns a script that prints the size of a file and its content, up to `limit`.
pub(super) fn whole_script(path: &str, limit: u64) -> String {
    let most = limit.saturating_add(1);
    format!(
        "regular {path}; s=$(size {path}) || exit 1; printf '%s\\n' \"$s\"; head -c {most} < {path}"
    )
}

/// Returns a script that streams a file. Its first line confirms that the file is open, and is empty or
/// [`GZIP_HEADER`]. Large files often shrink to a tenth, which saves most of the time on a slow connection.
fn read_script(path: &str) -> String {
    format!(
        "regular {path}; exec 3< {path} || exit 1\n\
         if [ \"$(size {path})\" -ge {PACKED_FROM} ] && command -v gzip > /dev/null 2>&1; then echo {PACKED}; gzip -1 <&3\n\
         else echo; cat <&3; fi"
    )
}

/// Returns a file as a stream that ends with an error if it is incomplete.
pub(super) async fn reader(transport: &dyn Line, path: &str) -> Result<Out> {
    let script = reading_script(&read_script(&word(path)?));
    let RunningScript {
        stdin,
        mut stdout,
        mut stderr,
        ended,
    } = transport.open(&script).await?;
    drop(stdin);
    if let Some(encoding) = first_line(&mut stdout).await {
        // Unread messages of the script must not block it.
        tokio::spawn(async move { tokio::io::copy(&mut stderr, &mut tokio::io::sink()).await });
        let stream = ScriptStream {
            out: stdout,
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
    let mut messages = stderr.take(WORDS_BYTES_MAX);
    let (_, ended) = tokio::join!(messages.read_to_end(&mut err), ended);
    Err(match ended {
        ScriptEnd::Exited(code) => Operation::moment("read", path).failure(code, &err),
        ScriptEnd::NotStarted { why } => HostError::NotReached { why },
        ScriptEnd::Signalled(_) | ScriptEnd::Lost { .. } => {
            HostError::lost("read", path, ending_text(&ended))
        }
    })
}

/// Reads the first line of [`stream_script`] byte by byte, so that nothing after it is consumed.
async fn first_line(stdout: &mut Out) -> Option<Vec<u8>> {
    let mut line = Vec::new();
    while line.len() <= PACKED.len() {
        match stdout.read_u8().await.ok()? {
            b'\n' => return Some(line),
            byte => line.push(byte),
        }
    }
    None
}

fn ending_text(ended: &ScriptEnd) -> String {
    match ended {
        ScriptEnd::Exited(code) => format!("the command exited with {code}"),
        ScriptEnd::Signalled(signal) => format!("the command was killed by signal {signal}"),
        ScriptEnd::NotStarted { why } | ScriptEnd::Lost { why } => why.clone(),
    }
}

/// A stream that only ends successfully if its script did, because half a file would otherwise look complete.
struct ScriptStream {
    out: Out,
    ended: Option<ScriptEnding>,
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
                    ending_text(&ended)
                ))));
            }
        }
        match Pin::new(&mut self.out).poll_read(context, buffer) {
            Poll::Ready(Ok(())) if buffer.filled().len() == before && self.ended.is_some() => {
                Poll::Pending
            }
            other => other,
        }
    }
}
