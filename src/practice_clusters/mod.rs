//! Practice clusters: they are created with a damage, get a session, and are stopped afterwards.

pub mod isolation;
pub mod life_cycle;
pub mod scripted;
mod surprise;

use std::path::{Path, PathBuf};

use anyhow::Result;

use driver::Hooks;
use scripted::RunningSystem;
use session::SessionStart;

pub use surprise::SurpriseKind;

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

    /// Lets a surprise happen. `target` is its host, or the name of its damage. Returns the name of a damaged file.
    fn trigger(&self, what: SurpriseKind, target: &str) -> Result<Option<String>>;

    /// Returns whether the host's disk was full.
    fn free_disk(&self, _host: &str) -> bool {
        false
    }
}

/// A system with practice clusters that `RunningSystem::open` does not know.
pub trait PracticeOpener: Sync {
    fn practice_cluster(&self, dir: &Path) -> Option<Box<dyn PracticeCluster>>;
}

/// The systems with practice clusters, and what the program adds to their sessions.
pub struct PracticeSetup {
    pub systems: &'static [&'static dyn PracticeOpener],
    pub hooks: &'static Hooks,
}

impl PracticeSetup {
    pub fn open(&self, dir: &Path) -> Option<Box<dyn PracticeCluster>> {
        match RunningSystem::open(dir) {
            Some(scripted) => Some(Box::new(scripted)),
            None => self
                .systems
                .iter()
                .find_map(|system| system.practice_cluster(dir)),
        }
    }

    /// Returns `None` for a session on any other cluster.
    pub fn cluster_of(&self, opened: &SessionStart) -> Option<Box<dyn PracticeCluster>> {
        let named = opened.inventory.practice_directory().map(Path::new);
        let dirs = named
            .into_iter()
            .chain(Path::new(&opened.inventory_name).parent());
        dirs.filter(|_| opened.inventory.practice)
            .find_map(|dir| self.open(dir))
            .or_else(|| {
                Some(Box::new(RunningSystem::of_inventory(
                    &opened.inventory_name,
                    &opened.inventory,
                )?))
            })
    }
}
