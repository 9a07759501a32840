//! Checks the environment of a replica's directory: lock, owner, permissions and free space.
//!
//! If a process holds the lock, a replica is running. If the scheduler's user cannot use the files, the replica
//! will not start. Callers collect the facts.

use schemars::JsonSchema;
use serde::Serialize;

use super::finding::{FindingSeverity, LogFinding};

/// Type of a directory entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DirEntryKind {
    /// A regular file.
    File,
    /// A directory.
    Directory,
    /// A symbolic link.
    Link,
    /// A named pipe.
    Pipe,
    /// A socket.
    Socket,
    /// A device.
    Device,
}

/// Facts about one directory entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct DirEntryInfo {
    /// Its name; `.` is the directory itself.
    pub name: String,
    /// Its type.
    pub sort: DirEntryKind,
    /// Target type of a link; the other facts are then those of the target. Absent for other types, and for a
    /// link without a target.
    pub leads_to: Option<DirEntryKind>,
    /// Length in bytes.
    pub len: u64,
    /// Bytes on disk; less than `len` for a sparse file.
    pub disk_bytes: u64,
    /// User id of the owner.
    pub uid: u32,
    /// Group id.
    pub gid: u32,
    /// Name of the owner, or the id if the name is unknown.
    pub owner: String,
    /// Permission bits.
    pub mode: u32,
    /// Last modification, in milliseconds since the epoch.
    pub modified_ms: i64,
}

impl DirEntryInfo {
    /// Returns whether a replica reads it as a file. Links count.
    fn is_file(&self) -> bool {
        self.leads_to.unwrap_or(self.sort) == DirEntryKind::File
    }
}

/// A user account.
pub struct Account {
    /// User id.
    pub uid: u32,
    /// Group ids.
    pub groups: Vec<u32>,
}

impl Account {
    /// Returns whether the user has all of these permission bits. The system uses only the first matching class:
    /// owner, group or others.
    fn has_permission(&self, bits: u32, file: &DirEntryInfo) -> bool {
        let allowed = if file.uid == self.uid {
            file.mode >> 6
        } else if self.groups.contains(&file.gid) {
            file.mode >> 3
        } else {
            file.mode
        };
        self.uid == 0 || allowed & bits == bits
    }
}

/// Whether a replica has the directory open.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case", tag = "state")]
pub enum LockStatus {
    /// A process holds the lock: a replica is using this directory.
    Held {
        /// Its process id, if visible.
        pid: Option<i32>,
        /// Name of its program.
        program: Option<String>,
    },
    /// The lock file exists, but nobody holds it.
    Free,
    /// There is no lock file.
    NoFile,
    /// Not checked.
    #[default]
    NotLooked,
    /// It is unknown.
    Unknown {
        /// The reason.
        why: String,
    },
}

/// Surroundings of one directory.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct DirectoryInfo {
    /// The directory.
    pub path: String,
    /// Why it could not be read.
    pub problem: Option<String>,
    /// Facts about the directory itself; absent if it does not exist.
    pub directory: Option<DirEntryInfo>,
    /// Facts about its entries, by name.
    pub files: Vec<DirEntryInfo>,
    /// The owner of the lock.
    pub lock: LockStatus,
    /// The user that the scheduler runs as, if given.
    pub expected_user: Option<String>,
    /// Bytes in all files.
    pub size_bytes: u64,
    /// Free bytes for a user without privileges.
    pub free_bytes: Option<u64>,
    /// Whether the file system is read-only.
    pub read_only_fs: bool,
    /// The file that was written last, and when, in milliseconds since the epoch.
    pub newest_write: Option<(String, i64)>,
    /// Notable facts.
    pub findings: Vec<LogFinding>,
}

/// Below this, a replica will soon fail to write: space for a few tables and write-ahead logs.
const FREE_BYTES_MIN: u64 = 64 << 20;

/// Above this size, a file is sparse or damaged: a replica's files have a few megabytes.
const FILE_BYTES_MAX: u64 = 1 << 30;

impl DirectoryInfo {
    /// Calculates totals and findings. `account` is the expected user, if it exists on the machine.
    pub fn check(&mut self, account: Option<&Account>) {
        self.size_bytes = self
            .files
            .iter()
            .fold(0, |sum: u64, file| sum.saturating_add(file.len));
        let newest = self
            .files
            .iter()
            .filter(|file| file.is_file() && file.name != "LOCK")
            .max_by_key(|file| file.modified_ms);
        self.newest_write = newest.map(|file| (file.name.clone(), file.modified_ms));
        if let Some(problem) = &self.problem {
            let text = format!("{}: {problem}", self.path);
            self.findings
                .push(LogFinding::warning("directory-problem", text));
        }
        self.check_lock();
        self.check_disk();
        self.check_owners(account);
        for file in &self.files {
            if !file.is_file() {
                let target = match (file.sort, file.leads_to) {
                    (DirEntryKind::Link, Some(sort)) => format!(" to a {}", sort.name()),
                    (DirEntryKind::Link, None) => " that points nowhere".to_owned(),
                    _ => String::new(),
                };
                let sort = file.sort.name();
                let text = format!(
                    "{} is not a regular file but a {sort}{target}; it was not read",
                    file.name
                );
                self.findings
                    .push(LogFinding::warning("file-sort", text).in_file(&file.name));
                continue;
            }
            if file.sort == DirEntryKind::Link {
                let text = format!(
                    "{} is a symbolic link; its target is read, as a replica does",
                    file.name
                );
                self.findings
                    .push(LogFinding::info("file-link", text).in_file(&file.name));
            }
            if file.len > FILE_BYTES_MAX {
                let text = format!(
                    "{} has {} bytes and takes {} on disk: a replica never writes such a long file",
                    file.name, file.len, file.disk_bytes
                );
                self.findings
                    .push(LogFinding::warning("file-strange-length", text).in_file(&file.name));
            }
        }
    }

    fn check_lock(&mut self) {
        let finding = match &self.lock {
            LockStatus::Held { pid, program } => {
                let holder = match (pid, program) {
                    (Some(pid), Some(program)) => format!("process {pid} ({program})"),
                    (Some(pid), None) => format!("process {pid}"),
                    _ => "a process that is not visible from here".to_owned(),
                };
                let text = format!(
                    "{holder} holds the lock: a replica is using this directory, and its files may change while you \
                     read this"
                );
                LogFinding::info("lock-held", text)
            }
            LockStatus::Unknown { why } => LogFinding::info(
                "lock-unknown",
                format!("it is unknown whether the lock is held: {why}"),
            ),
            _ => return,
        };
        self.findings.push(finding.in_file("LOCK"));
    }

    fn check_disk(&mut self) {
        if self.read_only_fs {
            let text = format!(
                "the file system is read-only: a replica fails with `IO error: {}/LOCK: Read-only file system`",
                self.path
            );
            self.findings.push(LogFinding::damage("read-only-fs", text));
        }
        if let Some(free) = self.free_bytes.filter(|free| *free < FREE_BYTES_MIN) {
            let text = format!(
                "only {free} bytes are free on this file system: writes fail with `No space left on device`"
            );
            self.findings.push(LogFinding::damage("disk-full", text));
        }
    }

    /// Checks permissions: unless it runs as root, a replica must be able to write and enter the directory, and
    /// to read and write every file.
    fn check_owners(&mut self, expected: Option<&Account>) {
        let Some(user) = &self.expected_user else {
            return;
        };
        let Some(account) = expected else {
            let text = format!("the user {user} does not exist on this machine");
            self.findings
                .push(LogFinding::warning("user-unknown", text));
            return;
        };
        if let Some(directory) = &self.directory
            && !account.has_permission(0o3, directory)
        {
            let text = format!(
                "the directory belongs to {} with mode {:o}: {user} may fail with `IO error: {}/LOCK: Permission denied`",
                directory.owner, directory.mode, self.path
            );
            self.findings
                .push(LogFinding::damage("owner-directory", text));
        }
        let (usable, unusable): (Vec<&DirEntryInfo>, Vec<&DirEntryInfo>) = self
            .files
            .iter()
            .filter(|file| file.is_file() && !is_text_log(&file.name))
            .partition(|file| account.has_permission(0o6, file));
        let foreign: Vec<&DirEntryInfo> = usable
            .into_iter()
            .filter(|file| file.uid != account.uid)
            .collect();
        let cannot = "cannot be read and written by";
        let belong = "belong to another user than";
        for (files, code, severity, what) in [
            (unusable, "owner-files", FindingSeverity::Damage, cannot),
            (foreign, "owner-other", FindingSeverity::Warning, belong),
        ] {
            let Some(first) = files.first() else { continue };
            let text = format!(
                "{} files {what} {user}, for example {} of {} with mode {:o}",
                files.len(),
                first.name,
                first.owner,
                first.mode
            );
            self.findings
                .push(LogFinding::new(code, severity, text).in_file(&first.name));
        }
    }
}

/// Returns whether this is LevelDB's text log, which a replica does not need.
fn is_text_log(name: &str) -> bool {
    matches!(name, "LOG" | "LOG.old")
}

impl DirEntryKind {
    fn name(self) -> &'static str {
        match self {
            Self::File => "file",
            Self::Directory => "directory",
            Self::Link => "symbolic link",
            Self::Pipe => "named pipe",
            Self::Socket => "socket",
            Self::Device => "device",
        }
    }
}
