//! The running copy of a practice system.
//!
//! The scripts run in the copy, so that the user's files never change. It survives the end of this process, so that a
//! session can be resumed. The script `down` stops it.

use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};

use super::{
    definition::{DAMAGE, DOWN, HEALTHY, INVENTORY, PracticeSystem, STATE, UP},
    scripts::{MARKER_VAR, SystemScript, stop_leftovers},
};
use crate::practice_clusters::{
    PracticeCluster, SurpriseKind,
    isolation::{Isolation, same_arguments},
    life_cycle::close_replaced,
};
use driver::exit::bad_input;
use engine::system_clock;
use runbook::inventory::Inventory;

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
    /// `None` if it runs on the machine itself.
    isolation: Option<Isolation>,
}

impl RunningSystem {
    /// Opens the copy in a directory, if there is one.
    pub fn open(dir: &Path) -> Option<Self> {
        let dir = dir.canonicalize().ok()?;
        let manifest = serde_json::from_slice(&fs::read(dir.join(FILE)).ok()?).ok()?;
        Some(Self { dir, manifest })
    }

    /// Starts this command again inside a new isolation, if the system is a team's. Removes an old copy first.
    pub fn isolate(system: &PracticeSystem, dir: &Path) -> Result<()> {
        let (PracticeSystem::Own(source), None) = (system, Isolation::current()?) else {
            return Ok(());
        };
        system.check(&system.runbook()?)?;
        system.ensure_outside(dir)?;
        Self::clear(dir)?;
        fs::create_dir_all(dir).with_context(|| format!("creating {}", dir.display()))?;
        let isolation = Isolation::new(source, dir)?;
        close_replaced(
            &driver::locate::sessions()?,
            &dir.canonicalize()?.join(INVENTORY),
        )?;
        isolation.remove()?;
        isolation.enter(same_arguments(), &[])
    }

    /// If the directory has an isolated copy, starts Firstlight again inside it, as [`Isolation::enter`] does.
    pub fn enter(dir: &Path, arguments: Vec<OsString>, own_sessions: &[PathBuf]) -> Result<()> {
        let Some(Self {
            dir,
            manifest:
                SystemManifest {
                    isolation: Some(isolation),
                    ..
                },
        }) = Self::open(dir)
        else {
            return Ok(());
        };
        let (sessions, mut own) = (driver::locate::sessions()?, own_sessions.to_vec());
        for other in sessions.unfinished(driver::sessions::RECENT_SESSIONS_MAX)? {
            let copy = Self::of_inventory(&other.opened.inventory_name, &other.opened.inventory);
            if copy.is_some_and(|copy| copy.dir == dir) {
                own.push(sessions.dir(&other.id)?.path().to_owned());
            }
        }
        isolation.enter(arguments, &own)
    }

    /// The same for a command on the cluster of this inventory.
    pub fn enter_for(name: &str, inventory: &Inventory) -> Result<()> {
        Self::of_inventory(name, inventory)
            .map_or(Ok(()), |copy| Self::enter(&copy.dir, same_arguments(), &[]))
    }

    /// The copy that has this inventory, or into which its paths lead: a person may have saved it elsewhere.
    pub fn of_inventory(name: &str, inventory: &Inventory) -> Option<Self> {
        if !inventory.practice {
            return None;
        }
        let file = Path::new(name)
            .canonicalize()
            .unwrap_or_else(|_| name.into());
        let text = serde_json::json!(inventory).to_string();
        let paths = text.split(['"', '\'']).filter(|word| word.starts_with('/'));
        let mut dirs = file
            .parent()
            .into_iter()
            .chain(paths.flat_map(|path| Path::new(path).ancestors()));
        dirs.find_map(Self::open)
    }

    /// Stops and removes an old copy. The directory stays, because it is a mount within an isolation.
    fn clear(dir: &Path) -> Result<()> {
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
                match &old.manifest.isolation {
                    Some(isolation) if Isolation::current()?.is_none() => isolation.remove()?,
                    // The script may have been corrected since it was copied.
                    _ if let Err(error) = old.stop() => {
                        tell!("firstlight: stopping the old practice cluster: {error:#}");
                    }
                    _ => {}
                }
                for entry in fs::read_dir(dir)? {
                    let path = entry?.path();
                    let removed = if path.is_dir() {
                        fs::remove_dir_all(&path)
                    } else {
                        fs::remove_file(&path)
                    };
                    removed.with_context(|| format!("removing {}", path.display()))?;
                }
            }
            None if fs::read_dir(dir).is_ok_and(|mut entries| entries.next().is_some()) => {
                return Err(bad_input(format!(
                    "{} is not empty, and has no practice cluster; choose another directory",
                    dir.display()
                )));
            }
            None => {}
        }
        Ok(())
    }

    /// Copies a system, starts it and damages it. Replaces an old copy in the same directory.
    pub fn create(system: &PracticeSystem, dir: &Path, damage: &str) -> Result<Self> {
        Self::clear(dir)?;
        system.copy_to(dir)?;
        let dir = dir
            .canonicalize()
            .with_context(|| format!("finding {}", dir.display()))?;
        let mut manifest = SystemManifest {
            created_ms: system_clock().utc_ms,
            ports: BTreeMap::new(),
            isolation: Isolation::current()?,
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
        // Elsewhere, the numbers in its pid files are those of other processes.
        anyhow::ensure!(
            self.manifest.isolation == Isolation::current()?,
            "{} is the copy of an isolated practice: name the directory of its practice system",
            self.dir.display()
        );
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
