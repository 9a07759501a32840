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
    mount_point::{is_direct_child, restore_script, set_aside_script},
    runner::{Operation, ScriptInput},
    syntax::{
        ALREADY_EXISTS, CHANGED, DIGEST_MISMATCH, OTHER_FILE_SYSTEM, OVERWRITTEN, quote_path,
        read_only_script,
    },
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
const COPY_ATTRIBUTES: &str = "\
if [ -e \"$t\" ]; then o=$(LC_ALL=C cp --attributes-only --preserve=all --no-preserve=timestamps -- \"$t\" \"$p\" 2>&1)
case $o in '' | *option* | *sage:*) ;; *) printf '%s\\n' \"$o\" >&2; exit 1;; esac; chmod -- 0600 \"$p\" || exit 1; fi
";

/// Says when a path may stay with the account that creates it, if that account cannot give it away.
#[derive(Clone, Copy)]
pub(super) enum OwnerRule {
    /// Never: it stands for something that exists, and whose owner relies on it.
    Required,
    /// If it does not replace the file `$t`.
    RequiredIfReplacing,
    /// If it is meant for root, who can use it anyway.
    RequiredUnlessRoot,
}

/// Sets owner, group and mode of `$p`.
pub(super) fn attributes_script(attributes: &Attributes, owner: OwnerRule) -> String {
    let Attributes { uid, gid, mode } = attributes;
    set_attributes_script(
        [&uid.to_string(), &gid.to_string(), &format!("{mode:04o}")],
        owner,
    )
}

/// As [`attributes_script`], with words of a script. An account other than root can only give a file to its own groups.
/// Like `cp -p`, the script then leaves the group as it is, and sets no bits that would lend the account's rights.
pub(super) fn set_attributes_script([uid, gid, mode]: [&str; 3], owner: OwnerRule) -> String {
    let may_keep = match owner {
        OwnerRule::Required => String::new(),
        OwnerRule::RequiredIfReplacing => " || [ ! -e \"$t\" ]".to_owned(),
        OwnerRule::RequiredUnlessRoot => format!(" || [ {uid} = 0 ]"),
    };
    format!(
        "if [ \"$(stat -c %u:%g -- \"$p\")\" = {uid}:{gid} ] || o=$(chown -- {uid}:{gid} \"$p\" 2>&1); then chmod -- {mode} \"$p\" || exit 1\n\
         elif u=$(id -u) && [ \"$u\" != 0 ] && {{ [ \"$u\" = {uid} ]{may_keep}; }}; then chown -- :{gid} \"$p\" 2> /dev/null\n\
         chmod -- {mode} \"$p\" && {{ [ -d \"$p\" ] || chmod -- ug-s \"$p\"; }} || exit 1\n\
         else printf '%s\\n' \"$o\" >&2; exit 1; fi"
    )
}

/// On overlayfs, what comes from a lower layer is copied. So it needs space, and gets another inode.
const OVERLAY: &str = r#"layered=; if [ "$(stat -f -c %t -- "${f%/*}/")" = 794c7630 ]; then layered=yes
[ "$(du -sk -- "$f" | cut -f 1)" -lt $(($(stat -f -c '%a * %S / 1024' -- "${f%/*}/"))) ] || { echo 'No space left on device for the copy that overlayfs may need' >&2; exit 1; }; fi
"#;

/// Returns a script that only renames: mv would copy to another file system and move into an existing
/// directory.
///
/// `before` and `after` are additional commands right before and after the rename.
pub(super) fn rename_script(from: &str, to: &str, [before, after]: [&str; 2]) -> String {
    format!(
        "f={from}; t={to}\ntool stat\n[ -e \"$f\" ] || [ -L \"$f\" ] || {{ ls -d -- \"$f\" > /dev/null; exit 1; }}\n\
         if [ -e \"$t\" ] || [ -L \"$t\" ]; then exit 94; fi\n\
         i=$(stat -c '%d %i' -- \"$f\") && a=$(stat -c '%d %m' -- \"${{f%/*}}/\") && b=$(stat -c '%d %m' -- \"${{t%/*}}/\") || exit 1\n\
         if [ \"$a\" != \"$b\" ] || {{ [ -d \"$f\" ] && [ ! -L \"$f\" ] && [ \"${{i% *}}\" != \"${{a%% *}}\" ]; }}; then exit 93; fi\n{OVERLAY}{before}\
         if ! o=$(mv -n -T -- \"$f\" \"$t\" 2>&1); then case $o in *option*|*sage:*) mv -n -- \"$f\" \"$t\" || exit 1;; \
         *) printf '%s\\n' \"$o\" >&2; exit 1;; esac; fi\n\
         if [ -e \"$f\" ] || [ -L \"$f\" ]; then exit 94; fi\n\
         [ -n \"$layered\" ] || [ \"$(stat -c '%d %i' -- \"$t\")\" = \"$i\" ] || {{ echo 'it did not arrive as it was' >&2; exit 1; }}\n{after}\
         {SYNC}sync_dir_of \"$t\" && sync_dir_of \"$f\""
    )
}

/// Exits if a process has locked the file `LOCK` in the directory `$f`. The kernel lists files as
/// `major:minor:inode`. The device is that of the file, or that of the mount point if each subvolume has its
/// own.
pub(super) const EXIT_IF_LOCKED: &str = "\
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
    let (t, manifest) = (quote_path(to)?, quote_path(aside.manifest_path)?);
    let digest = sha256_hex(aside.manifest_text);
    let private = Attributes {
        mode: 0o600,
        ..*aside.attributes
    };
    let rename = if is_direct_child(to, path) {
        set_aside_script(&quote_path(path)?, &t)
    } else {
        rename_script(
            &quote_path(path)?,
            &t,
            [EXIT_IF_LOCKED, &recreate_dir_script(aside.attributes)],
        )
    };
    let script = format!(
        "if [ -e {t} ] || [ -L {t} ]; then exit {ALREADY_EXISTS}; fi\n( {write} ) || exit 1\n( {rename} )\n\
         c=$?; [ \"$c\" = 0 ] || [ -e {t} ] || [ -L {t} ] || rm -f -- {manifest}; exit \"$c\"",
        write = write_script(&manifest, &private, OwnerRule::Required, &digest, ""),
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
    let (f, t) = (quote_path(from)?, quote_path(to)?);
    let (w, m) = (quote_path(aside)?, quote_path(manifest)?);
    if is_direct_child(from, to) {
        let back = restore_script(&f, &t, &w);
        let script = format!("( {back} ) || exit\nrm -f -- {m}\n[ ! -e {w} ] || echo {KEPT_ASIDE}");
        let stdout = host.change(&script, operation).await?;
        return Ok(stdout.starts_with(KEPT_ASIDE.as_bytes()));
    }
    let script = format!(
        "s=; if [ -e {t} ] || [ -L {t} ]; then s=1; ( {clear} ) || exit; fi\n( {rename} )\n\
         c=$?; if [ \"$c\" != 0 ] && [ -n \"$s\" ] && ! [ -e {t} ]; then mv -n -- {w} {t} || echo 'what was there is at '{w} >&2; fi\n\
         [ \"$c\" = 0 ] || exit \"$c\"\nrm -f -- {m}\n[ -z \"$s\" ] || rmdir -- {w} 2> /dev/null || echo {KEPT_ASIDE}",
        clear = rename_script(&t, &w, [EXIT_IF_LOCKED, ""]),
        rename = rename_script(&f, &t, [""; 2]),
    );
    let stdout = run_rename(host, &script, operation, ScriptInput::Empty, to).await?;
    Ok(stdout.starts_with(KEPT_ASIDE.as_bytes()))
}

/// For [`rename_script`]: creates an empty directory in place of a renamed one, or undoes the rename.
fn recreate_dir_script(attributes: &Attributes) -> String {
    format!(
        "p=$f\n[ ! -d \"$t\" ] || [ -L \"$t\" ] || ( ( umask 077; mkdir -- \"$p\" ) || exit 1\n{} ) || {{ rmdir -- \"$f\" 2> /dev/null\n\
         [ -e \"$f\" ] || mv -n -- \"$t\" \"$f\"; [ ! -e \"$t\" ] || echo \"what was there is at $t\" >&2; exit 1; }}\n",
        attributes_script(attributes, OwnerRule::Required)
    )
}

/// Returns the script that removes a path and the temporary file of an interrupted write.
pub(super) fn remove_script(path: &str) -> String {
    format!(
        "p={path}\nd=${{p%/*}}; w=$d/.${{p##*/}}.firstlight-tmp\n[ -d \"$w\" ] || rm -f -- \"$w\"\n\
         if ! [ -e \"$p\" ] && ! [ -L \"$p\" ]; then [ -x \"$d\" ] || {{ ls -d -- \"$p\" > /dev/null 2> /dev/null; }}; echo absent; exit 0; fi\n\
         if [ -d \"$p\" ] && ! [ -L \"$p\" ]; then f=$p\n{EXIT_IF_LOCKED}rm -rf -- \"$p\" || exit 1; else rm -f -- \"$p\" || exit 1; fi\n\
         {SYNC}sync_dir_of \"$p\" && echo removed"
    )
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
    let script = write_script(
        &quote_path(path)?,
        attributes,
        OwnerRule::RequiredIfReplacing,
        &quote_path(&sha256)?,
        "",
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
    let (operation, q) = (
        Operation::short("write", path).with_long_timeout(),
        quote_path(path)?,
    );
    let (seen, wanted) = (
        replacement.old_content.map(sha256_hex),
        sha256_hex(replacement.new_content),
    );
    let mut script = String::new();
    if let (Some(keep), Some(seen)) = (replacement.backup_path, &seen) {
        // The old content is copied on the host. If its digest differs, the file has changed since it was read.
        let write = write_script(
            &quote_path(keep)?,
            replacement.attributes,
            OwnerRule::Required,
            seen,
            "",
        );
        script = format!(
            "[ -e {q} ] || exit {CHANGED}\n( {write} ) < {q} > /dev/null\n\
             case $? in 0) ;; {DIGEST_MISMATCH}) exit {CHANGED};; *) exit 1;; esac\n"
        );
    }
    let still = match &seen {
        Some(seen) => {
            format!("h=$(sha256sum < \"$t\") && [ \"${{h%% *}}\" = {seen} ] || exit {CHANGED}\n")
        }
        None => format!("[ ! -e \"$t\" ] || exit {CHANGED}\n"),
    };
    script.push_str(&write_script(
        &q,
        replacement.attributes,
        OwnerRule::RequiredIfReplacing,
        &wanted,
        &still,
    ));
    let back = format!(
        " || exit 1\nh=$(sha256sum < \"$t\") && [ \"${{h%% *}}\" = {wanted} ] || exit {OVERWRITTEN}"
    );
    script.push_str(&back);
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

/// Returns the script that writes a file. `before` contains commands right before the file gets its name `$t`.
fn write_script(
    path: &str,
    attributes: &Attributes,
    owner: OwnerRule,
    wanted: &str,
    before: &str,
) -> String {
    format!(
        "q={path}\ntool sha256sum; tool stat\n\
         if [ -L \"$q\" ]; then [ -e \"$q\" ] || {{ cat -- \"$q\" > /dev/null; exit 1; }}\n\
         t=$(readlink -f -- \"$q\" && printf x) || exit 1; t=${{t%?x}}; else t=$q; fi\n\
         if [ -d \"$t\" ]; then echo 'Is a directory' >&2; exit 1; fi\n\
         case $t in */*) ;; *) t=./$t;; esac\n\
         d=${{t%/*}}; p=$d/.${{t##*/}}.firstlight-tmp\nrm -f -- \"$p\" || exit 1\n\
         trap 'rm -f -- \"$p\"' EXIT; trap 'exit 1' HUP INT TERM PIPE\n\
         ( umask 077; set -C; printf '' > \"$p\" ) || exit 1\n{COPY_ATTRIBUTES}\
         ( cat > \"$p\" ) || exit 1\n\
         h=$(sha256sum < \"$p\") || exit 1; h=${{h%% *}}\n[ \"$h\" = {wanted} ] || {{ printf '%s\\n' \"$h\"; exit 95; }}\n\
         {give}\n{SYNC}sync_file \"$p\" || exit 1\n{before}mv -f -- \"$p\" \"$t\" || exit 1\ntrap - EXIT\nsync_dir_of \"$t\"",
        give = attributes_script(attributes, owner),
    )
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
