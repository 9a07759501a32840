//! The hidden fault of a drill: which one a seed means, and what is known about the best recovery from it.

use std::path::PathBuf;

use anyhow::{Context as _, anyhow};
use serde::{Deserialize, Serialize};

use crate::practice_clusters::scripted::{self, HEALTHY, SystemDamage};
use driver::locate::{self, RunbookSource};
use practice::Scenario;
use runbook::shipped::DEFAULT_RUNBOOK;

/// The kind of cluster that a drill breaks.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub enum DrillSystem {
    /// Apache Aurora schedulers.
    #[default]
    Aurora,
    /// An etcd cluster.
    Etcd,
    /// The practice system in this directory.
    Own(PathBuf),
}

/// The damage of a practice cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DrillFault {
    Aurora(Scenario),
    Etcd(SystemDamage),
    Own(SystemDamage),
}

/// Seeds have four digits, so that people can say them on the phone.
const SEEDS: std::ops::Range<u64> = 1000..10_000;

/// The order decides which fault a seed means, so new ones would change old seeds. `healthy` is a false alarm, which
/// only `--scenario healthy` chooses. The script `damage` has the order for other systems.
const AURORA: [Scenario; 7] = [
    Scenario::CorruptLog,
    Scenario::LostQuorum,
    Scenario::Flapping,
    Scenario::WipedLog,
    Scenario::StaleBackup,
    Scenario::DeadHost,
    Scenario::Healthy,
];

/// These faults have seeds of their own, far from those that are drawn by chance. Only `--scenario` chooses them.
const AURORA_BY_NAME: [(u64, Scenario); 2] = [
    (4_718_305_926, Scenario::BrokenSnapshot),
    (6_092_481_753, Scenario::PowerCut),
];

impl From<String> for DrillSystem {
    fn from(name: String) -> Self {
        match name.as_str() {
            "aurora" => Self::Aurora,
            "etcd" => Self::Etcd,
            _ => Self::Own(PathBuf::from(name)),
        }
    }
}

impl From<DrillSystem> for String {
    fn from(system: DrillSystem) -> Self {
        system.name()
    }
}

impl DrillSystem {
    /// Parses an argument of the command line.
    pub fn parse(word: &str) -> anyhow::Result<Self> {
        match Self::from(word.to_owned()) {
            Self::Own(dir) if !dir.is_dir() => Err(anyhow!(
                "use aurora, etcd, or the directory of your own practice system"
            )),
            Self::Own(dir) => scripted::system_dir(&dir).map(Self::Own),
            builtin => Ok(builtin),
        }
    }

    /// The word for the command line: for the user's own system, its directory.
    pub fn name(&self) -> String {
        match self {
            Self::Aurora => "aurora".to_owned(),
            Self::Etcd => "etcd".to_owned(),
            Self::Own(dir) => dir.display().to_string(),
        }
    }

    /// The scripts that start and damage it. Aurora's practice cluster has none.
    pub fn scripts(&self) -> Option<scripted::PracticeSystem> {
        match self {
            Self::Aurora => None,
            Self::Etcd => Some(scripted::PracticeSystem::Etcd),
            Self::Own(dir) => Some(scripted::PracticeSystem::Own(dir.clone())),
        }
    }

    /// Like [`Self::scripts`], for a system that is known to have them.
    pub fn require_scripts(&self) -> anyhow::Result<scripted::PracticeSystem> {
        self.scripts().context("it has no scripts")
    }

    pub fn runbook(&self) -> anyhow::Result<RunbookSource> {
        match self.scripts() {
            Some(system) => system.runbook(),
            None => locate::runbook(DEFAULT_RUNBOOK),
        }
    }

    /// The things that a bad recovery loses. `None` if Firstlight cannot count them.
    pub fn loss_unit(&self) -> Option<&'static str> {
        match self {
            Self::Aurora => Some("task"),
            Self::Etcd => Some("revision"),
            Self::Own(_) => None,
        }
    }

    pub fn faults(&self) -> anyhow::Result<Vec<DrillFault>> {
        let mut faults = self.drawn_faults()?;
        faults.extend(self.fixed_seeds().map(|(_, fault)| fault));
        Ok(faults)
    }

    fn fixed_seeds(&self) -> impl Iterator<Item = (u64, DrillFault)> {
        AURORA_BY_NAME
            .into_iter()
            .filter(move |_| matches!(self, Self::Aurora))
            .map(|(seed, scenario)| (seed, DrillFault::Aurora(scenario)))
    }

    fn drawn_faults(&self) -> anyhow::Result<Vec<DrillFault>> {
        let fault = match self {
            Self::Aurora => return Ok(AURORA.map(DrillFault::Aurora).to_vec()),
            Self::Etcd => DrillFault::Etcd,
            Self::Own(_) => DrillFault::Own,
        };
        Ok(self
            .require_scripts()?
            .damages()?
            .into_iter()
            // A drill says nothing about its fault, and this one shows only in a complaint.
            .filter(|damage| *self != Self::Etcd || damage.name != "deleted-namespace")
            .map(fault)
            .collect())
    }
}

impl DrillFault {
    /// The fault that a seed means. It is the same on every machine.
    pub fn from_seed(system: &DrillSystem, seed: u64) -> anyhow::Result<Self> {
        if let Some((_, fault)) = system.fixed_seeds().find(|(fixed, _)| *fixed == seed) {
            return Ok(fault);
        }
        // The same system can be in different directories.
        let name = match system {
            DrillSystem::Own(dir) => dir
                .file_name()
                .and_then(|name| name.to_str())
                .unwrap_or_default()
                .to_owned(),
            builtin => builtin.name(),
        };
        let hash = text::digest::sha256_hex(format!("{name} {seed}").as_bytes());
        let number = usize::from_str_radix(&format!("{hash:.8}"), 16)?;
        let faults = system.drawn_faults()?;
        let fault = faults.get(number % faults.len().max(1)).cloned();
        fault.with_context(|| format!("{} has no damage", system.name()))
    }

    /// The fault with this name.
    pub fn from_name(system: &DrillSystem, name: &str) -> anyhow::Result<Self> {
        let faults = system.faults()?;
        let names: Vec<String> = faults.iter().map(Self::name).collect();
        let matching = faults.into_iter().find(|fault| fault.name() == name);
        matching.with_context(|| {
            format!(
                "a drill with {} has no scenario {name:?}. There are {}",
                system.name(),
                names.join(", ")
            )
        })
    }

    pub fn name(&self) -> String {
        match self {
            Self::Aurora(scenario) => scenario.name().to_owned(),
            Self::Etcd(damage) | Self::Own(damage) => damage.name.clone(),
        }
    }

    /// True if nothing is broken.
    pub fn is_false_alarm(&self) -> bool {
        self.name() == HEALTHY
    }

    /// A sentence about the work that remains after the best recovery, if any.
    pub fn follow_up(&self) -> &'static str {
        match self {
            Self::Etcd(damage) if damage.name == "lost-member" => {
                " The lost member still has to be replaced: firstlight start etcd-replace-member."
            }
            _ => "",
        }
    }

    /// True if there is a recovery that loses nothing.
    pub fn loses_nothing(&self) -> bool {
        match self {
            Self::Aurora(scenario) => scenario.lesson().loses_nothing,
            Self::Etcd(damage) => damage.name != "all-lost",
            Self::Own(_) => false,
        }
    }

    /// Returns a description of the damage, and the best known recovery. The latter is empty if nobody described one.
    pub fn lesson(&self) -> (&str, &str) {
        match self {
            Self::Aurora(scenario) => (scenario.lesson().fault, scenario.lesson().best_recovery),
            Self::Etcd(damage) | Self::Own(damage) => (&damage.fault, &damage.best),
        }
    }
}

/// Chooses a seed: any with a fault, or any with the wanted one.
pub fn choose_seed(system: &DrillSystem, wanted: Option<&DrillFault>) -> anyhow::Result<u64> {
    if let Some((seed, _)) = system
        .fixed_seeds()
        .find(|(_, fixed)| Some(fixed) == wanted)
    {
        return Ok(seed);
    }
    loop {
        let seed = fastrand::u64(SEEDS);
        let fault = DrillFault::from_seed(system, seed)?;
        if wanted.map_or(!fault.is_false_alarm(), |wanted| *wanted == fault) {
            return Ok(seed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_always_means_the_same_fault() {
        let names = |system: &DrillSystem| {
            [1000, 1001, 1002, 4711].map(|seed| DrillFault::from_seed(system, seed).unwrap().name())
        };
        assert_eq!(
            names(&DrillSystem::Aurora),
            ["stale-backup", "stale-backup", "flapping", "flapping"]
        );
        assert_eq!(
            names(&DrillSystem::Etcd),
            ["all-lost", "lost-quorum", "healthy", "lost-member"]
        );
    }

    #[test]
    fn every_fault_has_a_seed_and_a_name() {
        for system in [DrillSystem::Aurora, DrillSystem::Etcd] {
            for fault in system.faults().unwrap() {
                assert_eq!(
                    DrillFault::from_name(&system, &fault.name()).unwrap(),
                    fault
                );
                let seed = choose_seed(&system, Some(&fault)).unwrap();
                assert_eq!(DrillFault::from_seed(&system, seed).unwrap(), fault);
                let seed = choose_seed(&system, None).unwrap();
                assert!(
                    !DrillFault::from_seed(&system, seed)
                        .unwrap()
                        .is_false_alarm()
                );
            }
            assert!(DrillFault::from_name(&system, "quake").is_err());
        }
    }
}
