//! Reads files of this machine, and appends to them. All functions block, so they run outside the runtime's threads.

use std::{
    fs::{self, File, Metadata, OpenOptions},
    io::{self, ErrorKind, Read as _, Seek as _, SeekFrom, Write as _},
    os::unix::fs::{MetadataExt as _, OpenOptionsExt as _},
    path::{Component, Path, PathBuf},
};

use rustix::fs::{Timespec, Timestamps, UTIME_NOW, futimens};

use crate::{
    HostError, Result, bytes::split_line, host::NOT_A_FILE, known_digests::sha256_of_file,
};

/// Maximum depth of a directory tree; the data of a service usually has few levels.
const DEPTH_MAX: usize = 64;

/// Type of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PathKind {
    /// A regular file.
    File,
    Directory,
    /// A symbolic link.
    Link,
    /// A device, a pipe or a socket.
    Other,
}

/// Metadata of a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stat {
    pub kind: PathKind,
    /// Size in bytes.
    pub len: u64,
    pub attributes: Attributes,
    /// Name of the owner, or the user id if the machine has no name for it.
    pub owner: String,
    /// Last change of the content, in milliseconds since the epoch.
    pub modified_ms: i64,
    /// Device number of the file system.
    pub device: u64,
    pub inode: u64,
}

/// A file with its content.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileContent {
    /// Metadata of the file itself, after following links.
    pub stat: Stat,
    pub bytes: Vec<u8>,
}

/// Owner, group and mode.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Attributes {
    pub uid: u32,
    pub gid: u32,
    /// Permission bits, including set-id and sticky bits.
    pub mode: u32,
}

/// One entry of a directory tree.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TreeEntry {
    /// Path relative to the listed directory. Bytes that are not UTF-8 are shown like `\xff`.
    pub name: String,
    pub stat: Stat,
    /// SHA-256 (hex) of a regular file, if requested.
    pub sha256: Option<String>,
}

impl TreeEntry {
    pub(crate) fn new(name: String, stat: Stat) -> Self {
        Self {
            name,
            stat,
            sha256: None,
        }
    }

    pub(crate) fn is_file(&self) -> bool {
        self.stat.kind == PathKind::File
    }
}

/// A file that was written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WrittenFile {
    /// Size in bytes.
    pub len: u64,
    /// SHA-256 in hex.
    pub sha256: String,
}

/// Converts a system error.
pub(super) fn io_error(operation: &'static str, path: &Path) -> impl Fn(io::Error) -> HostError {
    move |error| {
        let path = path.display().to_string();
        match error.kind() {
            ErrorKind::NotFound => HostError::NotFound(path),
            ErrorKind::PermissionDenied => HostError::Denied {
                operation,
                path,
                why: error.to_string(),
            },
            ErrorKind::AlreadyExists => HostError::AlreadyExists(path),
            _ => HostError::io(operation, path, error),
        }
    }
}

pub(super) fn stat(path: &Path) -> Result<Option<Stat>> {
    optional_stat(path, fs::symlink_metadata(path))
}

pub(super) fn optional_stat(path: &Path, metadata: io::Result<Metadata>) -> Result<Option<Stat>> {
    match metadata {
        Ok(metadata) => Ok(Some(stat_from_metadata(&metadata))),
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(None)
        }
        Err(error) => Err(io_error("look at", path)(error)),
    }
}

fn stat_from_metadata(metadata: &Metadata) -> Stat {
    let kind = if metadata.is_file() {
        PathKind::File
    } else if metadata.is_dir() {
        PathKind::Directory
    } else if metadata.is_symlink() {
        PathKind::Link
    } else {
        PathKind::Other
    };

    Stat {
        kind,
        len: metadata.len(),
        attributes: Attributes {
            uid: metadata.uid(),
            gid: metadata.gid(),
            mode: metadata.mode() & 0o7777,
        },
        owner: user_name(metadata.uid()).unwrap_or_else(|| metadata.uid().to_string()),
        modified_ms: metadata
            .mtime()
            .saturating_mul(1000)
            .saturating_add(metadata.mtime_nsec() / 1_000_000)
            .max(0),
        device: metadata.dev(),
        inode: metadata.ino(),
    }
}

/// Returns the name of a user id from `/etc/passwd`.
pub fn user_name(uid: u32) -> Option<String> {
    let passwd = fs::read_to_string("/etc/passwd").ok()?;
    passwd.lines().find_map(|line| {
        let mut fields = line.split(':');
        let name = fields.next()?;
        (fields.nth(1)?.parse::<u32>().ok()? == uid).then(|| name.to_owned())
    })
}

pub(super) fn read_file(path: &Path, limit: u64) -> Result<Vec<u8>> {
    let file = open(path)?;
    let mut bytes = Vec::new();
    file.take(limit.saturating_add(1))
        .read_to_end(&mut bytes)
        .map_err(io_error("read", path))?;
    let len = bytes.len() as u64;
    if len > limit {
        let len = fs::metadata(path).map_or(len, |metadata| metadata.len());
        return Err(HostError::TooLarge {
            path: path.display().to_string(),
            len,
            limit,
        });
    }
    Ok(bytes)
}

/// Reads a file with the metadata of the file itself, after following links; `None` if it does not exist.
pub(super) fn read_with_stat(path: &Path, limit: u64) -> Result<Option<FileContent>> {
    let Some(stat) = optional_stat(path, fs::metadata(path))? else {
        return Ok(None);
    };
    let bytes = read_file(path, limit)?;
    Ok(Some(FileContent { stat, bytes }))
}

pub(super) fn read_tail(path: &Path, limit: u64) -> Result<Vec<u8>> {
    tail(open(path)?, limit).map_err(io_error("read", path))
}

fn tail(mut file: File, limit: u64) -> io::Result<Vec<u8>> {
    let start = file.metadata()?.len().saturating_sub(limit);
    file.seek(SeekFrom::Start(start))?;
    let mut bytes = Vec::new();
    file.take(limit).read_to_end(&mut bytes)?;
    if start > 0 {
        // The first line is probably incomplete.
        return Ok(split_line(&bytes).1.to_vec());
    }
    Ok(bytes)
}

/// Opens a regular file for reading. Pipes would block, and devices can have side effects.
pub(super) fn open(path: &Path) -> Result<File> {
    let flags = rustix::fs::OFlags::NONBLOCK.bits().cast_signed();
    let opened = OpenOptions::new().read(true).custom_flags(flags).open(path);
    let file = opened.map_err(io_error("read", path))?;
    if file.metadata().map_err(io_error("read", path))?.is_file() {
        return Ok(file);
    }
    Err(HostError::io("read", path.display(), NOT_A_FILE))
}

pub(super) fn sha256(path: &Path) -> Result<String> {
    let mut file = open(path)?;
    let len = file.metadata().map_err(io_error("read", path))?.len();
    sha256_of_file(&mut file, len).map_err(io_error("read", path))
}

/// Converts a name to text, so that different names have different texts.
pub(super) fn escape_name(name: &[u8]) -> String {
    use std::fmt::Write as _;
    let mut text = String::with_capacity(name.len());
    for chunk in name.utf8_chunks() {
        text.push_str(chunk.valid());
        for byte in chunk.invalid() {
            let _ = write!(text, "\\x{byte:02x}");
        }
    }
    text
}

pub(super) fn list(path: &Path, limit: usize) -> Result<Vec<TreeEntry>> {
    list_with_paths(path, limit).map(sorted_entries)
}

/// Lists a directory, each entry with its real path, because the text of a name is not always a valid path.
fn list_with_paths(path: &Path, limit: usize) -> Result<Vec<(PathBuf, TreeEntry)>> {
    let mut entries = Vec::new();
    for entry in fs::read_dir(path).map_err(io_error("list", path))? {
        let entry = entry.map_err(io_error("list", path))?;
        if entries.len() >= limit {
            return Err(HostError::too_many_entries(path.display(), limit));
        }
        // A name that disappeared in between is skipped.
        if let Some(stat) = stat(&entry.path())? {
            let name = escape_name(entry.file_name().as_encoded_bytes());
            entries.push((entry.path(), TreeEntry::new(name, stat)));
        }
    }
    Ok(entries)
}

fn sorted_entries(listing: Vec<(PathBuf, TreeEntry)>) -> Vec<TreeEntry> {
    let mut entries: Vec<_> = listing.into_iter().map(|(_, entry)| entry).collect();
    sort_by_name(&mut entries);
    entries
}

pub(super) fn sort_by_name(entries: &mut [TreeEntry]) {
    entries.sort_by(|a, b| a.name.cmp(&b.name));
}

pub(super) fn tree(root: &Path, limit: usize, digest_limit: u64) -> Result<Vec<TreeEntry>> {
    let Some(root_stat) = stat(root)? else {
        return Err(HostError::NotFound(root.display().to_string()));
    };
    let mut entries: Vec<(PathBuf, TreeEntry)> = Vec::new();
    if root_stat.kind == PathKind::Directory {
        let mut pending = vec![(root.to_path_buf(), String::new(), 0)];
        while let Some((directory, prefix, depth)) = pending.pop() {
            for (path, mut entry) in list_with_paths(&directory, limit)? {
                // Usually only root can read `lost+found`.
                let follow = entry.name != super::shell::LOST_AND_FOUND && depth < DEPTH_MAX;
                entry.name = format!("{prefix}{}", entry.name);
                if entry.stat.kind == PathKind::Directory && follow {
                    pending.push((path.clone(), format!("{}/", entry.name), depth + 1));
                }
                if entries.len() >= limit {
                    return Err(HostError::too_many_entries(root.display(), limit));
                }
                entries.push((path, entry));
            }
        }
    } else {
        entries.push((root.to_path_buf(), TreeEntry::new(String::new(), root_stat)));
    }
    let mut files: Vec<_> = entries
        .iter_mut()
        .filter(|(_, entry)| entry.is_file())
        .collect();
    let bytes: u64 = files.iter().map(|(_, entry)| entry.stat.len).sum();
    if digest_limit > 0 && bytes <= digest_limit {
        for (path, entry) in &mut files {
            entry.sha256 = Some(sha256(path)?);
        }
    }
    Ok(sorted_entries(entries))
}

/// Returns the total size of all files.
pub fn total_file_size(entries: &[TreeEntry]) -> u64 {
    entries
        .iter()
        .filter(|entry| entry.is_file())
        .map(|entry| entry.stat.len)
        .sum()
}

/// Refuses paths that must never be moved or removed: relative paths, the root, directories directly below it,
/// and paths with `..`. Returns the path without slashes at its end.
pub(super) fn check_movable(text: &str) -> Result<&str> {
    let path = Path::new(text);
    let why = match path.components().count() {
        0 => "the path is empty",
        _ if !path.is_absolute() => "the path is not absolute",
        _ if path.components().any(|part| part == Component::ParentDir) => "the path contains `..`",
        1 => "it is the root directory",
        2 => "it is directly below the root directory",
        _ => return Ok(text.trim_end_matches('/')),
    };
    Err(HostError::refused(text, why))
}

/// Appends to a file, as described for [`super::Host::append`]. A session does that before every change.
pub(super) fn append(path: &Path, expected_len: u64, bytes: &[u8]) -> Result<()> {
    let write_error = io_error("write", path);
    let mut file = OpenOptions::new()
        .append(true)
        .open(path)
        .map_err(&write_error)?;
    let metadata = file.metadata().map_err(&write_error)?;
    if metadata.len() != expected_len {
        return Err(HostError::Changed(path.display().to_string()));
    }
    file.write_all(bytes).map_err(&write_error)?;
    let now = Timespec {
        tv_sec: 0,
        tv_nsec: UTIME_NOW,
    };
    let times = Timestamps {
        last_access: now,
        last_modification: now,
    };
    futimens(&file, &times).map_err(|errno| write_error(errno.into()))?;
    file.sync_all().map_err(&write_error)?;
    match stat(path)? {
        Some(current) if (current.device, current.inode) == (metadata.dev(), metadata.ino()) => {
            Ok(())
        }
        Some(_) | None => Err(HostError::NotFound(path.display().to_string())),
    }
}
