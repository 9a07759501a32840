//! Reads files of this machine, and appends to them. All functions block, so they run outside the runtime's threads.

use std::{
    fs::{self, File, Metadata, OpenOptions},
    io::{self, Read as _, Seek as _, SeekFrom, Write as _},
    os::unix::fs::{MetadataExt as _, OpenOptionsExt as _},
    path::{Path, PathBuf},
    time::UNIX_EPOCH,
};

use text::digest::Sha256;

use super::HostError;

/// Size of one read.
const READ_BYTES: usize = 256 * 1024;
/// Maximum depth of a directory tree; a log directory has one level.
const DEPTH_MAX: usize = 64;

/// Type of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FileKind {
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
    /// Type.
    pub kind: FileKind,
    /// Size in bytes.
    pub len: u64,
    /// Owner, group and mode.
    pub attributes: Attributes,
    /// Name of the owner, or the user id if the machine has no name for it.
    pub owner: String,
    /// Last change of the content, in milliseconds since the epoch.
    pub modified_ms: i64,
    /// Device number of the file system.
    pub device: u64,
    /// Inode number.
    pub inode: u64,
}

/// A file with its content.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileContent {
    /// Metadata of the file itself, after following links.
    pub stat: Stat,
    /// The content.
    pub bytes: Vec<u8>,
}

/// Owner, group and mode.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Attributes {
    /// User id.
    pub uid: u32,
    /// Group id.
    pub gid: u32,
    /// Permission bits, including set-id and sticky bits.
    pub mode: u32,
}

/// One entry of a directory tree.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// Path relative to the listed directory. Bytes that are not UTF-8 are shown like `\xff`.
    pub name: String,
    /// Its metadata.
    pub stat: Stat,
    /// SHA-256 (hex) of a regular file, if requested.
    pub sha256: Option<String>,
}

/// A file that was written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Written {
    /// Size in bytes.
    pub len: u64,
    /// SHA-256 in hex.
    pub sha256: String,
}

/// Converts a system error.
pub(super) fn io_error(doing: &'static str, path: &Path) -> impl Fn(io::Error) -> HostError {
    move |error| {
        let shown = path.display().to_string();
        match error.kind() {
            io::ErrorKind::NotFound => HostError::NotFound(shown),
            io::ErrorKind::PermissionDenied => HostError::Denied { doing, path: shown },
            io::ErrorKind::AlreadyExists => HostError::AlreadyThere(shown),
            _ => HostError::Io {
                doing,
                path: shown,
                why: error.to_string(),
            },
        }
    }
}

pub(super) fn stat(path: &Path) -> Result<Option<Stat>, HostError> {
    stat_of(path, fs::symlink_metadata(path))
}

fn stat_of(path: &Path, found: io::Result<Metadata>) -> Result<Option<Stat>, HostError> {
    match found {
        Ok(found) => Ok(Some(facts(&found))),
        Err(error)
            if matches!(
                error.kind(),
                io::ErrorKind::NotFound | io::ErrorKind::NotADirectory
            ) =>
        {
            Ok(None)
        }
        Err(error) => Err(io_error("look at", path)(error)),
    }
}

fn facts(found: &Metadata) -> Stat {
    let kind = if found.is_file() {
        FileKind::File
    } else if found.is_dir() {
        FileKind::Directory
    } else if found.is_symlink() {
        FileKind::Link
    } else {
        FileKind::Other
    };
    let modified = found
        .modified()
        .ok()
        .and_then(|at| at.duration_since(UNIX_EPOCH).ok());
    Stat {
        kind,
        len: found.len(),
        attributes: Attributes {
            uid: found.uid(),
            gid: found.gid(),
            mode: found.mode() & 0o7777,
        },
        owner: user_name(found.uid()).unwrap_or_else(|| found.uid().to_string()),
        modified_ms: modified
            .and_then(|at| i64::try_from(at.as_millis()).ok())
            .unwrap_or(0),
        device: found.dev(),
        inode: found.ino(),
    }
}

/// Returns the name of a user id from `/etc/passwd`.
pub fn user_name(uid: u32) -> Option<String> {
    let list = fs::read_to_string("/etc/passwd").ok()?;
    list.lines().find_map(|line| {
        let mut fields = line.split(':');
        let name = fields.next()?;
        (fields.nth(1)?.parse::<u32>().ok()? == uid).then(|| name.to_owned())
    })
}

pub(super) fn read_file(path: &Path, limit: u64) -> Result<Vec<u8>, HostError> {
    let file = open(path)?;
    let mut bytes = Vec::new();
    file.take(limit.saturating_add(1))
        .read_to_end(&mut bytes)
        .map_err(io_error("read", path))?;
    let len = bytes.len() as u64;
    if len > limit {
        let len = fs::metadata(path).map_or(len, |found| found.len());
        return Err(HostError::TooLarge {
            path: path.display().to_string(),
            len,
            limit,
        });
    }
    Ok(bytes)
}

/// Reads a file with the metadata of the file itself, after following links; `None` if it does not exist.
pub(super) fn read_with_stat(path: &Path, limit: u64) -> Result<Option<FileContent>, HostError> {
    match stat_of(path, fs::metadata(path))? {
        Some(stat) => Ok(Some(FileContent {
            stat,
            bytes: read_file(path, limit)?,
        })),
        None => Ok(None),
    }
}

pub(super) fn read_end(path: &Path, limit: u64) -> Result<Vec<u8>, HostError> {
    end_of(open(path)?, limit).map_err(io_error("read", path))
}

fn end_of(mut file: File, limit: u64) -> io::Result<Vec<u8>> {
    let from = file.metadata()?.len().saturating_sub(limit);
    file.seek(SeekFrom::Start(from))?;
    let mut bytes = Vec::new();
    file.take(limit).read_to_end(&mut bytes)?;
    if from > 0 {
        remove_first_line(&mut bytes);
    }
    Ok(bytes)
}

/// Removes the first line of the end of a file, because it is probably incomplete.
pub(super) fn remove_first_line(bytes: &mut Vec<u8>) {
    let line_end = bytes
        .iter()
        .position(|byte| *byte == b'\n')
        .map_or(bytes.len(), |at| at + 1);
    bytes.drain(..line_end);
}

/// Opens a regular file for reading. Pipes would block, and devices can have side effects.
pub(super) fn open(path: &Path) -> Result<File, HostError> {
    let flags = i32::try_from(rustix::fs::OFlags::NONBLOCK.bits()).unwrap_or(0);
    let opened = OpenOptions::new().read(true).custom_flags(flags).open(path);
    let file = opened.map_err(io_error("read", path))?;
    let found = file.metadata().map_err(io_error("read", path))?;
    if found.is_file() {
        return Ok(file);
    }
    Err(HostError::Io {
        doing: "read",
        path: path.display().to_string(),
        why: "not a regular file".to_owned(),
    })
}

pub(super) fn sha256(path: &Path) -> Result<String, HostError> {
    let mut file = open(path)?;
    let mut digest = Sha256::new();
    let mut bytes = vec![0; READ_BYTES];
    loop {
        let count = file.read(&mut bytes).map_err(io_error("read", path))?;
        if count == 0 {
            return Ok(digest.hex());
        }
        digest.update(bytes.get(..count).unwrap_or_default());
    }
}

/// Converts a name to text, so that different names have different texts.
pub(super) fn name_text(name: &[u8]) -> String {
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

pub(super) fn list(path: &Path, limit: usize) -> Result<Vec<Entry>, HostError> {
    let mut found: Vec<Entry> = listed(path, limit)?
        .into_iter()
        .map(|(_, entry)| entry)
        .collect();
    found.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(found)
}

/// Lists a directory, each entry with its real path, because the text of a name is not always a valid path.
fn listed(path: &Path, limit: usize) -> Result<Vec<(PathBuf, Entry)>, HostError> {
    let mut found = Vec::new();
    let names = fs::read_dir(path).map_err(io_error("list", path))?;
    for name in names {
        let name = name.map_err(io_error("list", path))?;
        if found.len() >= limit {
            return Err(too_many(path, limit));
        }
        // A name that disappeared in between is skipped.
        if let Some(stat) = stat(&name.path())? {
            let text = name_text(name.file_name().as_encoded_bytes());
            found.push((
                name.path(),
                Entry {
                    name: text,
                    stat,
                    sha256: None,
                },
            ));
        }
    }
    Ok(found)
}

fn too_many(path: &Path, limit: usize) -> HostError {
    let why = format!("more than {limit} names");
    HostError::Io {
        doing: "list",
        path: path.display().to_string(),
        why,
    }
}

pub(super) fn tree(top: &Path, limit: usize, digested: u64) -> Result<Vec<Entry>, HostError> {
    let Some(own) = stat(top)? else {
        return Err(HostError::NotFound(top.display().to_string()));
    };
    let mut found: Vec<(PathBuf, Entry)> = Vec::new();
    if own.kind == FileKind::Directory {
        let mut open = vec![(top.to_path_buf(), String::new(), 0)];
        while let Some((directory, prefix, depth)) = open.pop() {
            for (path, mut entry) in listed(&directory, limit)? {
                // Usually only root can read `lost+found`.
                let follow = entry.name != super::shell::LOST_AND_FOUND && depth < DEPTH_MAX;
                entry.name = format!("{prefix}{}", entry.name);
                if entry.stat.kind == FileKind::Directory && follow {
                    open.push((path.clone(), format!("{}/", entry.name), depth + 1));
                }
                if found.len() >= limit {
                    return Err(too_many(top, limit));
                }
                found.push((path, entry));
            }
        }
    } else {
        found.push((
            top.to_path_buf(),
            Entry {
                name: String::new(),
                stat: own,
                sha256: None,
            },
        ));
    }
    let mut files: Vec<_> = found
        .iter_mut()
        .filter(|(_, entry)| entry.stat.kind == FileKind::File)
        .collect();
    let bytes: u64 = files.iter().map(|(_, entry)| entry.stat.len).sum();
    if digested > 0 && bytes <= digested {
        for (path, entry) in &mut files {
            entry.sha256 = Some(sha256(path)?);
        }
    }
    let mut found: Vec<Entry> = found.into_iter().map(|(_, entry)| entry).collect();
    found.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(found)
}

/// Returns the total size of all files.
pub fn bytes_of(entries: &[Entry]) -> u64 {
    entries
        .iter()
        .filter(|entry| entry.stat.kind == FileKind::File)
        .map(|entry| entry.stat.len)
        .sum()
}

/// Refuses paths that must never be moved or removed: relative paths, the root, directories directly below it,
/// and paths with `..`.
pub(super) fn guard(path: &Path) -> Result<(), HostError> {
    use std::path::Component;
    let why = if path.as_os_str().is_empty() {
        "the path is empty"
    } else if !path.is_absolute() {
        "the path is not absolute"
    } else if path.components().any(|part| part == Component::ParentDir) {
        "the path contains `..`"
    } else {
        match path.components().count() {
            0 | 1 => "it is the root directory",
            2 => "it is directly below the root directory",
            _ => return Ok(()),
        }
    };
    Err(HostError::Refused {
        path: path.display().to_string(),
        why,
    })
}

/// Appends to a file, as described for [`super::Host::append`]. A session does that before every change.
pub(super) fn append(path: &Path, at: u64, bytes: &[u8]) -> Result<(), HostError> {
    let failed = io_error("write", path);
    let mut file = OpenOptions::new()
        .append(true)
        .open(path)
        .map_err(&failed)?;
    let found = file.metadata().map_err(&failed)?;
    if found.len() != at {
        return Err(HostError::Changed(path.display().to_string()));
    }
    file.write_all(bytes).map_err(&failed)?;
    rustix::fs::futimens(&file, &NOW).map_err(|errno| failed(errno.into()))?;
    file.sync_all().map_err(&failed)?;
    match stat(path)? {
        Some(still) if (still.device, still.inode) == (found.dev(), found.ino()) => Ok(()),
        Some(_) | None => Err(HostError::NotFound(path.display().to_string())),
    }
}

const NOW: rustix::fs::Timestamps = {
    let now = rustix::fs::Timespec {
        tv_sec: 0,
        tv_nsec: rustix::fs::UTIME_NOW,
    };
    rustix::fs::Timestamps {
        last_access: now,
        last_modification: now,
    }
};
