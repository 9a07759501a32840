//! A lock directory with a single owner, and with a file to which the owner appends.
//!
//! It is prepared under another name, including the owner's subdirectory, and then renamed. No kernel renames a
//! directory over one that is not empty, even over NFS, so only one of several attempts succeeds, independent
//! of clocks, processes and reboots. A takeover renames the owner's subdirectory. That also succeeds only once,
//! and the previous owner can no longer write there. Other code decides who may take it over.

use super::{
    ShellHost,
    runner::{Operation, ScriptInput},
    scripts::call,
    syntax::{encode_for_printf, quote_path},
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

/// The first three arguments of the lock's scripts.
fn lock_words(lock_dir: &LockDir) -> Result<String> {
    Ok(format!(
        "{} {} {}",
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
    let mut words = vec![lock_words(lock_dir)?];
    for (name, text) in files {
        words.push(quote_path(name)?);
        words.push(format!("'{}'", encode_for_printf(text.as_bytes())));
    }
    let script = call(include_str!("scripts/acquire-lock.sh"), &[&words.join(" ")]);
    host.change(&script, Operation::short("take", &lock_dir.path))
        .await
        .map(drop)
}

pub(super) async fn release(host: &ShellHost, lock_dir: &LockDir) -> Result<bool> {
    let script = call(
        include_str!("scripts/release-lock.sh"),
        &[&lock_words(lock_dir)?],
    );
    let operation = Operation::short("release", &lock_dir.path);
    let stdout = host.change(&script, operation).await?;
    Ok(stdout.starts_with(b"removed"))
}

pub(super) async fn append(host: &ShellHost, path: &str, at: u64, bytes: &[u8]) -> Result<()> {
    let script = call(
        include_str!("scripts/append.sh"),
        &[
            &quote_path(path)?,
            &at.to_string(),
            &bytes.len().to_string(),
        ],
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
