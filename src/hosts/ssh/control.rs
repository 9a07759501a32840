//! The private directory for the sockets of this process's ssh connections.
//!
//! The path of a socket can only have about a hundred bytes, and any user who can open it can control the host.
//! The sockets of killed processes are found and closed by the next process.
//!
//! A process id means nothing in another PID namespace that shares `/tmp`. The owner therefore also locks the directory,
//! and the kernel ends that lock with the process.

use std::{
    fs::{self, File, TryLockError},
    io,
    os::unix::fs::{DirBuilderExt as _, MetadataExt as _},
    path::{Path, PathBuf},
    sync::Mutex,
};

use crate::{HostError, Result, lock};

/// Start of the directory's name; the process id follows.
const PREFIX: &str = "firstlight-";
/// Maximum length of a socket's path: the system allows 108 bytes, and ssh temporarily adds 17.
const PATH_BYTES_MAX: usize = 88;
/// Maximum number of examined directories; a machine usually has one or two.
const STALE_DIRS_MAX: usize = 256;

/// The directory, created when it is first needed.
#[derive(Debug, Default)]
pub struct ControlDir {
    dir: Mutex<Option<LockedDir>>,
}

/// A directory that other processes can see is in use.
#[derive(Debug)]
struct LockedDir {
    path: PathBuf,
    _lock: File,
}

impl LockedDir {
    /// Creates it under a name that nobody searches for, so that it is never seen without its lock.
    fn create(base: &Path, name: &str) -> io::Result<Self> {
        let (hidden, path) = (base.join(format!(".{name}")), base.join(name));
        fs::DirBuilder::new().mode(0o700).create(&hidden)?;
        let locked = File::open(&hidden).and_then(|file| {
            // On a file system without locks, the process id has to be enough.
            let _ = file.try_lock();
            fs::rename(&hidden, &path)?;
            Ok(Self { path, _lock: file })
        });
        locked.inspect_err(|_| drop(fs::remove_dir(&hidden)))
    }
}

impl ControlDir {
    /// Returns the path of a socket with this short name.
    pub fn socket(&self, name: &str) -> Result<PathBuf> {
        let mut created = lock(&self.dir);
        let dir = match &*created {
            Some(dir) => dir,
            None => created.insert(create_private_dir(name.len())?),
        };
        Ok(dir.path.join(name))
    }

    /// Deletes the directory with its contents.
    pub fn remove(&self) {
        if let Some(dir) = lock(&self.dir).take() {
            // The sockets are usually gone already, and a remaining directory does no harm.
            let _ = fs::remove_dir_all(&dir.path);
        }
    }
}

impl Drop for ControlDir {
    fn drop(&mut self) {
        self.remove();
    }
}

fn base_dirs() -> Vec<PathBuf> {
    let runtime = std::env::var_os("XDG_RUNTIME_DIR")
        .map(PathBuf::from)
        .filter(|path| path.is_absolute());
    runtime.into_iter().chain([PathBuf::from("/tmp")]).collect()
}

fn create_private_dir(name_bytes: usize) -> Result<LockedDir> {
    let name = format!("{PREFIX}{}-{:08x}", std::process::id(), fastrand::u32(..));
    let mut why = "there is no short enough path for its sockets".to_owned();
    for base in base_dirs() {
        let dir = base.join(&name);
        if dir.as_os_str().len() + 1 + name_bytes > PATH_BYTES_MAX {
            continue;
        }
        match LockedDir::create(&base, &name) {
            Ok(dir) => return Ok(dir),
            Err(error) => why = format!("{}: {error}", dir.display()),
        }
    }
    Err(HostError::unreachable(format!(
        "cannot create a private directory for ssh: {why}"
    )))
}

/// Returns the sockets and the directories of this user's processes that have ended.
pub fn stale_sockets_and_dirs() -> (Vec<PathBuf>, Vec<PathBuf>) {
    let dirs: Vec<_> = entries(&base_dirs())
        .filter(|path| is_stale(path))
        .take(STALE_DIRS_MAX)
        .collect();
    (entries(&dirs).collect(), dirs)
}

fn entries(dirs: &[PathBuf]) -> impl Iterator<Item = PathBuf> {
    dirs.iter()
        .flat_map(fs::read_dir)
        .flatten()
        .flatten()
        .map(|name| name.path())
}

fn is_stale(dir: &Path) -> bool {
    let uid = rustix::process::getuid().as_raw();
    creator_pid(dir).is_some_and(|pid| {
        fs::symlink_metadata(dir).is_ok_and(|metadata| metadata.is_dir() && metadata.uid() == uid)
            && !Path::new(&format!("/proc/{pid}")).exists()
            && !is_locked(dir)
    })
}

fn is_locked(dir: &Path) -> bool {
    File::open(dir)
        .is_ok_and(|file| matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock)))
}

/// Returns the process id in the name of a directory for sockets.
fn creator_pid(dir: &Path) -> Option<u32> {
    let name = dir.file_name()?.to_string_lossy();
    name.strip_prefix(PREFIX)?.split_once('-')?.0.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_of_another_pid_namespace_is_not_stale() {
        let base = tempfile::tempdir().unwrap();
        // No process here can have this id.
        let dir = LockedDir::create(base.path(), "firstlight-4194305-0").unwrap();
        assert!(!is_stale(&dir.path));
        let left = base.path().join("firstlight-4194305-1");
        fs::create_dir(&left).unwrap();
        assert!(is_stale(&left));
    }
}
