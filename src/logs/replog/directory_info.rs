//! Checks the environment of a replica's directory: lock, owner, permissions and free space.
//!
//! If a process holds the lock, a replica is running. If the scheduler's user cannot use the files, the replica
//! will not start. Callers collect the facts.

use schemars::JsonSchema;
use serde::Serialize;

use super::finding::{Finding, Severity};

/// Type of a directory entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum FileSort {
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
pub struct FileFacts {
    /// Its name; `.` is the directory itself.
    pub name: String,
    /// Its type.
    pub sort: FileSort,
    /// Target type of a link; the other facts are then those of the target. Absent for other types, and for a
    /// link without a target.
    pub leads_to: Option<FileSort>,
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

impl FileFacts {
    /// Returns whether a replica reads it as a file. Links count.
    fn readable(&self) -> bool {
        self.leads_to.unwrap_or(self.sort) == FileSort::File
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
    fn has(&self, bits: u32, file: &FileFacts) -> bool {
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
pub enum Lock {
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
pub struct Surroundings {
    /// The directory.
    pub path: String,
    /// Why it could not be read.
    pub problem: Option<String>,
    /// Facts about the directory itself; absent if it does not exist.
    pub directory: Option<FileFacts>,
    /// Facts about its entries, by name.
    pub files: Vec<FileFacts>,
    /// The owner of the lock.
    pub lock: Lock,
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
    pub findings: Vec<Finding>,
}

/// Below this, a replica will soon fail to write: space for a few tables and write-ahead logs.
const ROOM_BYTES: u64 = 64 << 20;

/// Above this size, a file is sparse or damaged: a replica's files have a few megabytes.
const STRANGE_BYTES: u64 = 1 << 30;

impl Surroundings {
    /// Calculates totals and findings. `account` is the expected user, if it exists on the machine.
    pub fn judge(&mut self, account: Option<&Account>) {
        self.size_bytes = self
            .files
            .iter()
            .fold(0, |sum: u64, file| sum.saturating_add(file.len));
        let newest = self
            .files
            .iter()
            .filter(|file| file.readable() && file.name != "LOCK")
            .max_by_key(|file| file.modified_ms);
        self.newest_write = newest.map(|file| (file.name.clone(), file.modified_ms));
        if let Some(problem) = &self.problem {
            let text = format!("{}: {problem}", self.path);
            self.findings
                .push(Finding::warning("directory-problem", text));
        }
        self.judge_lock();
        self.judge_room();
        self.judge_owners(account);
        for file in &self.files {
            if !file.readable() {
                let target = match (file.sort, file.leads_to) {
                    (FileSort::Link, Some(sort)) => format!(" to a {}", sort.word()),
                    (FileSort::Link, None) => " that points nowhere".to_owned(),
                    _ => String::new(),
                };
                let sort = file.sort.word();
                let text = format!(
                    "{} is not a regular file but a {sort}{target}; it was not read",
                    file.name
                );
                self.findings
                    .push(Finding::warning("file-sort", text).in_file(&file.name));
                continue;
            }
            if file.sort == FileSort::Link {
                let text = format!(
                    "{} is a symbolic link; its target is read, as a replica does",
                    file.name
                );
                self.findings
                    .push(Finding::info("file-link", text).in_file(&file.name));
            }
            if file.len > STRANGE_BYTES {
                let text = format!(
                    "{} has {} bytes and takes {} on disk: a replica never writes such a long file",
                    file.name, file.len, file.disk_bytes
                );
                self.findings
                    .push(Finding::warning("file-strange-length", text).in_file(&file.name));
            }
        }
    }

    fn judge_lock(&mut self) {
        let finding = match &self.lock {
            Lock::Held { pid, program } => {
                let holder = match (pid, program) {
                    (Some(pid), Some(program)) => format!("process {pid} ({program})"),
                    (Some(pid), None) => format!("process {pid}"),
                    _ => "a process that is not visible from here".to_owned(),
                };
                let text = format!(
                    "{holder} holds the lock: a replica is using this directory, and its files may change while you \
                     read this"
                );
                Finding::info("lock-held", text)
            }
            Lock::Unknown { why } => Finding::info(
                "lock-unknown",
                format!("it is unknown whether the lock is held: {why}"),
            ),
            _ => return,
        };
        self.findings.push(finding.in_file("LOCK"));
    }

    fn judge_room(&mut self) {
        if self.read_only_fs {
            let text = format!(
                "the file system is read-only: a replica fails with `IO error: {}/LOCK: Read-only file system`",
                self.path
            );
            self.findings.push(Finding::damage("read-only-fs", text));
        }
        if let Some(free) = self.free_bytes.filter(|free| *free < ROOM_BYTES) {
            let text = format!(
                "only {free} bytes are free on this file system: writes fail with `No space left on device`"
            );
            self.findings.push(Finding::damage("disk-full", text));
        }
    }

    /// Checks permissions: unless it runs as root, a replica must be able to write and enter the directory, and
    /// to read and write every file.
    fn judge_owners(&mut self, expected: Option<&Account>) {
        let Some(user) = &self.expected_user else {
            return;
        };
        let Some(account) = expected else {
            let text = format!("the user {user} does not exist on this machine");
            self.findings.push(Finding::warning("user-unknown", text));
            return;
        };
        if let Some(directory) = &self.directory
            && !account.has(0o3, directory)
        {
            let text = format!(
                "the directory belongs to {} with mode {:o}: {user} may fail with `IO error: {}/LOCK: Permission denied`",
                directory.owner, directory.mode, self.path
            );
            self.findings.push(Finding::damage("owner-directory", text));
        }
        let (usable, unusable): (Vec<&FileFacts>, Vec<&FileFacts>) = self
            .files
            .iter()
            .filter(|file| file.readable() && !is_text(&file.name))
            .partition(|file| account.has(0o6, file));
        let foreign: Vec<&FileFacts> = usable
            .into_iter()
            .filter(|file| file.uid != account.uid)
            .collect();
        let cannot = "cannot be read and written by";
        let belong = "belong to another user than";
        for (files, code, severity, what) in [
            (unusable, "owner-files", Severity::Damage, cannot),
            (foreign, "owner-other", Severity::Warning, belong),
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
                .push(Finding::new(code, severity, text).in_file(&first.name));
        }
    }
}

/// Returns whether this is LevelDB's text log, which a replica does not need.
fn is_text(name: &str) -> bool {
    matches!(name, "LOG" | "LOG.old")
}

impl FileSort {
    fn word(self) -> &'static str {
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
