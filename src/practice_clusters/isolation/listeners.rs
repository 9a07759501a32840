//! Finds the sockets and named pipes of real programs. A read-only mount does not keep anybody from writing to those.

use std::{
    collections::BTreeSet,
    ffi::OsStr,
    fs,
    os::unix::{ffi::OsStrExt as _, fs::FileTypeExt as _},
    path::{Path, PathBuf},
};

use anyhow::{Context as _, Result};

use super::shown::entries;

/// Some of the paths can be other files.
pub fn all() -> Result<BTreeSet<PathBuf>> {
    let table = fs::read("/proc/net/unix").context("listing the sockets")?;
    let sockets = table.split(|byte| *byte == b'\n').filter_map(|line| {
        let at = line.windows(2).position(|pair| pair == b" /")?;
        Some(PathBuf::from(OsStr::from_bytes(line.get(at + 1..)?)))
    });
    let open = entries(Path::new("/proc")).flat_map(|process| entries(&process.path().join("fd")));
    let files = open.filter_map(|file| fs::read_link(file.path()).ok());
    // Such as Docker's socket in a container, which another network has created.
    let mounted = super::mounts::mount_points()?;
    Ok(sockets
        .chain(files)
        .chain(mounted)
        .filter(|path| path.is_absolute())
        .collect())
}

pub fn is_one(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|data| data.file_type().is_socket() || data.file_type().is_fifo())
}
