//! A lock directory with a single owner, and with a file to which the owner appends.
//!
//! It is prepared under another name, including the owner's subdirectory, and then renamed. No kernel renames a
//! directory over one that is not empty, even over NFS, so only one of several attempts succeeds, independent
//! of clocks, processes and reboots. A takeover renames the owner's subdirectory. That also succeeds only once,
//! and the previous owner can no longer write there. Other code decides who may take it over.

use std::fmt::Write as _;

use super::{
    ShellHost,
    files::SYNC,
    runner::{Operation, ScriptInput},
    syntax::{ALREADY_EXISTS, CHANGED, encode_for_printf, quote_path},
};
use crate::{HostError, Result, parent_dir};

/// Reason why a directory cannot be used.
pub const PARENT_WORLD_WRITABLE: &str =
    "everybody can write to its parent directory, and could replace it";

/// A lock directory and its owner.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LockDir {
    /// Path of the directory.
    pub path: String,
    /// Name of the owner's subdirectory.
    pub owner: String,
}

impl LockDir {
    /// Returns the path of one of the owner's files.
    pub fn file(&self, name: &str) -> String {
        format!("{}/{}/{name}", self.path, self.owner)
    }

    /// Returns the temporary path for creating and removing it.
    fn temp_path(&self) -> Result<String> {
        let name = self.path.rsplit('/').next().unwrap_or_default();
        let why = if !self.path.starts_with('/') || name.is_empty() {
            "it is not the absolute path of a directory"
        } else if self.owner.is_empty() || self.owner.starts_with('.') || self.owner.contains('/') {
            "the owner's name cannot be the name of a directory"
        } else {
            return Ok(format!(
                "{}/.{name}.{}.firstlight-tmp",
                parent_dir(&self.path).trim_end_matches('/'),
                self.owner
            ));
        };
        Err(HostError::refused(&self.path, why))
    }
}

/// Creates the lock directory at `$w` with the attributes of the parent directory, and renames it to `$t`. `mv -T` only
/// renames within one directory. If mv does not support it, the lock is not acquired. In a directory such as `/var/tmp`,
/// where only its owner can replace an entry, the lock belongs to this user alone.
const ACQUIRE: &str = r#"tool stat; u=${t%/*}; u=${u:-/}
held() { rm -rf -- "$w"; if [ -e "$t" ] || [ -L "$t" ]; then exit ALREADY_THERE; fi; [ -z "$1" ] || printf '%s\n' "$1" >&2; exit 1; }
o=$(stat -L -c '%u %g %a' -- "$u" 2>&1) || held "$o"
set -- $o; m=0700; f=0600
case $3 in [1357]??[2367]) set -- "$(id -u)" "$(id -g)";; *[2367]) held 'OPEN_TO_ALL';; *[2367]?) m=2770; f=0660;; esac
rm -rf -- "$w"; o=$(umask 077; { mkdir -- "$w" && mkdir -- "$w/$c" && fill; } 2>&1) || held "$o"
if [ "$(stat -c %u:%g -- "$w")" != "$1:$2" ]; then chown -R -- "$1:$2" "$w" 2> /dev/null || chgrp -R -- "$2" "$w" 2> /dev/null; fi
o=$( { chmod -- "$f" "$w/$c"/* && chmod -- "$m" "$w/$c" "$w"; } 2>&1) || held "$o"
for x in "$w/$c"/* "$w/$c"; do sync_file "$x" || held; done
o=$(mv -f -T -- "$w" "$t" 2>&1); [ ! -d "$w" ] || held "$o"
sync_dir_of "$t"
"#;

/// Sets the paths of a lock directory: `$t` for itself, `$c` for its owner, `$w` for the temporary path.
fn path_variables(lock_dir: &LockDir) -> Result<String> {
    Ok(format!(
        "t={}; c={}; w={}\n{SYNC}",
        quote_path(&lock_dir.path)?,
        quote_path(&lock_dir.owner)?,
        quote_path(&lock_dir.temp_path()?)?
    ))
}

pub(super) async fn acquire(
    host: &ShellHost,
    lock_dir: &LockDir,
    files: &[(String, String)],
) -> Result<()> {
    let mut fill = ":".to_owned();
    for (name, text) in files {
        let _ = write!(
            fill,
            " && printf %b '{}' > \"$w/$c/\"{}",
            encode_for_printf(text.as_bytes()),
            quote_path(name)?
        );
    }
    let take = ACQUIRE
        .replace("ALREADY_THERE", &ALREADY_EXISTS.to_string())
        .replace("OPEN_TO_ALL", PARENT_WORLD_WRITABLE);
    let script = format!("{}fill() {{ {fill}; }}\n{take}", path_variables(lock_dir)?);
    host.change(&script, Operation::short("take", &lock_dir.path))
        .await
        .map(drop)
}

pub(super) async fn release(host: &ShellHost, lock_dir: &LockDir) -> Result<bool> {
    let script = format!(
        "{}rm -rf -- \"$w\"; [ -d \"$t/$c\" ] || {{ echo absent; exit 0; }}\n\
         mv -f -T -- \"$t/$c\" \"$w\" || exit 1\n\
         rmdir -- \"$t\" 2> /dev/null; rm -rf -- \"$w\" || exit 1\nsync_dir_of \"$t\" && echo removed",
        path_variables(lock_dir)?
    );
    let operation = Operation::short("release", &lock_dir.path);
    let stdout = host.change(&script, operation).await?;
    Ok(stdout.starts_with(b"removed"))
}

pub(super) async fn append(host: &ShellHost, path: &str, at: u64, bytes: &[u8]) -> Result<()> {
    // If the directory was renamed in the meantime, the file counts as missing. The shell's message does not matter.
    let script = format!(
        "{SYNC}p={}\ntool stat; regular \"$p\"; i=$(stat -c '%d %i' -- \"$p\") || exit 1\n\
         [ \"$(size \"$p\")\" = {at} ] || exit {CHANGED}\n\
         o=$( (cat >> \"$p\") 2>&1) || {{ regular \"$p\"; printf '%s\\n' \"$o\" >&2; exit 1; }}\n\
         touch -c -- \"$p\" && sync_file \"$p\" || exit 1\n\
         [ \"$(stat -c '%d %i' -- \"$p\" 2> /dev/null)\" = \"$i\" ] || {{ echo 'No such file' >&2; exit 1; }}",
        quote_path(path)?
    );
    let operation = Operation::short("write", path);
    host.change_with_input(&script, operation, ScriptInput::Bytes(bytes))
        .await?
        .into_stdout()
        .map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_temporary_path_is_next_to_the_lock_directory() {
        let lock_dir = |path: &str, owner: &str| LockDir {
            path: path.to_owned(),
            owner: owner.to_owned(),
        };
        assert_eq!(
            lock_dir("/a/db.session", "x").temp_path().unwrap(),
            "/a/.db.session.x.firstlight-tmp"
        );
        assert_eq!(
            lock_dir("/db", "x").temp_path().unwrap(),
            "/.db.x.firstlight-tmp"
        );
        assert_eq!(lock_dir("/a/b", "x").file("f"), "/a/b/x/f");
        for (path, owner) in [
            ("a/b", "x"),
            ("/a/", "x"),
            ("/a", ""),
            ("/a", ".."),
            ("/a", "b/c"),
        ] {
            assert!(lock_dir(path, owner).temp_path().is_err(), "{path} {owner}");
        }
    }
}
