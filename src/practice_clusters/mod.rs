//! Practice clusters: they are created with a damage, get a session, and are stopped afterwards.

pub mod life_cycle;
pub mod scripted;

use std::path::{Path, PathBuf};

use anyhow::Result;

use crate::{drills::surprise::Surprise, system};
use scripted::RunningSystem;
use session::SessionStart;

/// A practice cluster in its directory. It may be stopped.
pub trait PracticeCluster: Send {
    fn dir(&self) -> &Path;

    fn inventory_path(&self) -> PathBuf;

    /// In milliseconds UTC. Older sessions were on another cluster in the same directory.
    fn created_ms(&self) -> i64;

    /// Starts it, unless it runs.
    fn start(&self) -> Result<()>;

    fn stop(&self) -> Result<()>;

    /// True if a running process has started it, and will stop it.
    fn is_kept_running(&self) -> bool {
        false
    }

    /// Lets a surprise of a drill happen. Returns the name of a damaged file.
    fn trigger(&self, surprise: &Surprise) -> Result<Option<String>>;

    /// Returns whether the host's disk was full.
    fn free_disk(&self, _host: &str) -> bool {
        false
    }
}

pub fn open(dir: &Path) -> Option<Box<dyn PracticeCluster>> {
    match RunningSystem::open(dir) {
        Some(scripted) => Some(Box::new(scripted)),
        None => system::all()
            .iter()
            .find_map(|system| system.practice_cluster(dir)),
    }
}

/// Returns `None` for a session on any other cluster.
pub fn of_session(opened: &SessionStart) -> Option<Box<dyn PracticeCluster>> {
    let named = opened.inventory.practice_directory().map(Path::new);
    let dirs = named
        .into_iter()
        .chain(Path::new(&opened.inventory_name).parent());
    dirs.filter(|_| opened.inventory.practice).find_map(open)
}
