//! The running copy of a practice system.
//!
//! The scripts run in the copy, so that the user's files never change. It survives the end of this process, so that a
//! session can be resumed. The script `down` stops it.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};

use super::{
    definition::{DAMAGE, DOWN, HEALTHY, INVENTORY, PracticeSystem, STATE, UP},
    scripts::{MARKER_VAR, SystemScript, stop_leftovers},
};
use crate::practice_clusters::{PracticeCluster, SurpriseKind};
use driver::exit::bad_input;
use engine::system_clock;

/// The file that identifies a running copy.
const FILE: &str = "practice-system.json";

/// A copy of a practice system, which may be stopped.
pub struct RunningSystem {
    dir: PathBuf,
    manifest: SystemManifest,
}

#[derive(Serialize, Deserialize)]
struct SystemManifest {
    #[serde(default)]
    created_ms: i64,
    ports: BTreeMap<String, u16>,
}

impl RunningSystem {
    /// Opens the copy in a directory, if there is one.
    pub fn open(dir: &Path) -> Option<Self> {
        let dir = dir.canonicalize().ok()?;
        let manifest = serde_json::from_slice(&fs::read(dir.join(FILE)).ok()?).ok()?;
        Some(Self { dir, manifest })
    }

    /// Copies a system, starts it and damages it. Replaces an old copy in the same directory.
    pub fn create(system: &PracticeSystem, dir: &Path, damage: &str) -> Result<Self> {
        practice::check_dir(dir)?;
        // The path becomes part of YAML strings.
        if dir.to_string_lossy().contains(['"', '\\']) {
            return Err(bad_input(format!(
                "the path of this practice cluster cannot have `\"` or `\\`, but it is {}: choose another --dir",
                dir.display()
            )));
        }
        // Only a cluster of scripts is replaced.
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

    /// Damages it, and returns the last line that the script printed.
    fn damage(&self, words: &[&str]) -> Result<String> {
        let printed = self.run_script(DAMAGE, words)?;
        let last = printed.lines().rfind(|line| !line.trim().is_empty());
        Ok(last.unwrap_or_default().to_owned())
    }

    /// The lines that its script `state` prints; `None` without that script.
    pub fn state(&self) -> Result<Option<Vec<String>>> {
        if !self.dir.join(STATE).is_file() {
            return Ok(None);
        }
        let printed = self.run_script(STATE, &[])?;
        // A line that is printed twice counts twice.
        let (mut lines, mut known) = (Vec::new(), BTreeSet::new());
        for line in printed
            .lines()
            .map(|line| text::clean::line(line).to_string())
            .filter(|line| !line.trim().is_empty())
        {
            let mut names = [line.clone()]
                .into_iter()
                .chain((2..).map(|count| format!("{line} (number {count})")));
            lines.extend(names.find(|name| known.insert(name.clone())));
        }
        Ok(Some(lines))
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

impl PracticeCluster for RunningSystem {
    fn dir(&self) -> &Path {
        &self.dir
    }

    fn inventory_path(&self) -> PathBuf {
        self.dir.join(INVENTORY)
    }

    fn created_ms(&self) -> i64 {
        self.manifest.created_ms
    }

    /// Starts it, or continues where it was stopped.
    fn start(&self) -> Result<()> {
        // `down` also finds programs that a session of this process leaves running.
        hosts::mark_programs(MARKER_VAR, &self.dir.display().to_string());
        self.run_script(UP, &[]).map(drop)
    }

    /// Stops it, and everything that its script leaves running.
    fn stop(&self) -> Result<()> {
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

    fn free_disk(&self, host: &str) -> bool {
        fs::remove_file(self.dir.join(host).join("disk.full")).is_ok()
    }

    fn trigger(&self, what: SurpriseKind, target: &str) -> Result<Option<String>> {
        match what {
            SurpriseKind::SessionKilled => Ok(None),
            SurpriseKind::Damage => self.damage(&[target]).map(|_| None),
            what => {
                let printed = self.damage(&[&what.name(), target])?;
                Ok((what == SurpriseKind::NewestBackupDamaged).then_some(printed))
            }
        }
    }
}
