//! The private directory for the sockets of this process's ssh connections.
//!
//! The path of a socket can only have about a hundred bytes, and any user who can open it can control the host.
//! The sockets of killed processes are found and closed by the next process.

use std::{
    fs,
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
    path: Mutex<Option<PathBuf>>,
}

impl ControlDir {
    /// Returns the path of a socket with this short name.
    pub fn socket(&self, name: &str) -> Result<PathBuf> {
        let mut path = lock(&self.path);
        let dir = match &*path {
            Some(dir) => dir,
            None => path.insert(create_private_dir(name.len())?),
        };
        Ok(dir.join(name))
    }

    /// Deletes the directory with its contents.
    pub fn remove(&self) {
        if let Some(dir) = lock(&self.path).take() {
            // The sockets are usually gone already, and a remaining directory does no harm.
            let _ = fs::remove_dir_all(dir);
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

fn create_private_dir(name_bytes: usize) -> Result<PathBuf> {
    let name = format!("{PREFIX}{}-{:08x}", std::process::id(), fastrand::u32(..));
    let mut why = "there is no short enough path for its sockets".to_owned();
    for base in base_dirs() {
        let dir = base.join(&name);
        if dir.as_os_str().len() + 1 + name_bytes > PATH_BYTES_MAX {
            continue;
        }
        match fs::DirBuilder::new().mode(0o700).create(&dir) {
            Ok(()) => return Ok(dir),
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
    })
}

/// Returns the process id in the name of a directory for sockets.
fn creator_pid(dir: &Path) -> Option<u32> {
    let name = dir.file_name()?.to_string_lossy();
    name.strip_prefix(PREFIX)?.split_once('-')?.0.parse().ok()
}
