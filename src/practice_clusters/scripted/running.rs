//! The running copy of a practice system.
//!
//! The scripts run in the copy, so that the user's files never change. It survives the end of this process, so that a
//! session can be resumed. The script `down` stops it.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};

use super::{
    definition::{DAMAGE, DOWN, HEALTHY, INVENTORY, PracticeSystem, UP},
    scripts::{MARKER_VAR, SystemScript, stop_leftovers},
};
use driver::exit::bad_input;
use engine::system_clock;
use session::SessionStart;
use text::units::Stamp;

/// The file that identifies a running copy.
const FILE: &str = "practice-system.json";
/// The file that identified it in version 0.1.0, which had only etcd.
const LEGACY_ETCD_FILE: &str = "etcd-practice";

/// A copy of a practice system, which may be stopped.
pub struct RunningSystem {
    dir: PathBuf,
    manifest: SystemManifest,
}

#[derive(Serialize, Deserialize)]
struct SystemManifest {
    system: PracticeSystem,
    #[serde(default)]
    created_ms: i64,
    ports: BTreeMap<String, u16>,
}

impl RunningSystem {
    /// Opens the copy in a directory, if there is one.
    pub fn open(dir: &Path) -> Option<Self> {
        let dir = dir.canonicalize().ok()?;
        let manifest = match fs::read(dir.join(FILE)) {
            Ok(bytes) => serde_json::from_slice(&bytes).ok()?,
            Err(_) if dir.join(LEGACY_ETCD_FILE).is_file() => {
                // Its members keep running with the new scripts.
                let inventory = fs::read(dir.join(INVENTORY)).ok()?;
                PracticeSystem::Etcd.copy_to(&dir).ok()?;
                fs::write(dir.join(INVENTORY), inventory).ok()?;
                SystemManifest {
                    system: PracticeSystem::Etcd,
                    created_ms: 0,
                    ports: BTreeMap::new(),
                }
            }
            Err(_) => return None,
        };
        Some(Self { dir, manifest })
    }

    /// Opens the copy on which a session works.
    pub fn for_session(opened: &SessionStart) -> Option<Self> {
        let inventory = Path::new(&opened.inventory_name);
        Self::open(inventory.parent().filter(|_| opened.inventory.practice)?)
    }

    /// Refuses a session that is older than this copy: it was on another one in the same directory.
    pub fn ensure_not_replaced(&self, session_began: Stamp) -> Result<()> {
        if session_began.utc_ms >= self.manifest.created_ms {
            return Ok(());
        }
        Err(bad_input(
            "a new practice cluster has replaced that of this session. Start over with `firstlight practice`",
        ))
    }

    /// Copies a system, starts it and damages it. Replaces an old copy in the same directory.
    pub fn create(system: &PracticeSystem, dir: &Path, damage: &str) -> Result<Self> {
        match Self::open(dir) {
            Some(old) => {
                // The script may have been corrected since it was copied.
                if let Err(error) = old.stop() {
                    tell!("firstlight: stopping the old practice cluster: {error:#}");
                }
                fs::remove_dir_all(dir).with_context(|| format!("removing {}", dir.display()))?;
            }
            None if fs::read_dir(dir).is_ok_and(|mut entries| entries.next().is_some()) => {
                return Err(bad_input(format!(
                    "{} is not empty, and has no practice cluster; choose another directory",
                    dir.display()
                )));
            }
            None => {}
        }
        system.copy_to(dir)?;
        let dir = dir
            .canonicalize()
            .with_context(|| format!("finding {}", dir.display()))?;
        let mut manifest = SystemManifest {
            system: system.clone(),
            created_ms: system_clock().utc_ms,
            ports: BTreeMap::new(),
        };
        let (_, inventory) = system.inventory(&dir, &mut manifest.ports)?;
        fs::write(dir.join(INVENTORY), inventory).context("writing the inventory")?;
        fs::write(dir.join(FILE), serde_json::to_string(&manifest)?)
            .context("writing its ports")?;
        let copy = Self { dir, manifest };
        let started = copy.start().and_then(|()| match damage {
            HEALTHY => Ok(()),
            damage => copy.damage(&[damage]).map(drop),
        });
        if started.is_err() {
            // The first error is the one that matters.
            drop(copy.stop());
        }
        started.map(|()| copy)
    }

    /// When it was created, in milliseconds UTC.
    pub fn created_ms(&self) -> i64 {
        self.manifest.created_ms
    }

    pub fn dir(&self) -> &Path {
        &self.dir
    }

    pub fn inventory_path(&self) -> PathBuf {
        self.dir.join(INVENTORY)
    }

    /// Starts it, or continues where it was stopped.
    pub fn start(&self) -> Result<()> {
        // `down` also finds programs that a session of this process leaves running.
        hosts::mark_programs(MARKER_VAR, &self.dir.display().to_string());
        self.run_script(UP, &[]).map(drop)
    }

    /// Damages it, and returns the last line that the script printed.
    pub fn damage(&self, words: &[&str]) -> Result<String> {
        self.run_script(DAMAGE, words)
    }

    /// Stops it, and everything that its script leaves running.
    pub fn stop(&self) -> Result<()> {
        let result = self.run_script(DOWN, &[]);
        let leftovers = stop_leftovers(&self.dir);
        if !leftovers.is_empty() {
            tell!(
                "firstlight: `down` left processes running, and Firstlight stopped them: {}",
                leftovers.join(", ")
            );
        }
        result.map(drop)
    }

    fn run_script(&self, name: &str, args: &[&str]) -> Result<String> {
        SystemScript {
            name,
            args,
            dir: &self.dir,
            ports: &self.manifest.ports,
        }
        .run()
    }
}
