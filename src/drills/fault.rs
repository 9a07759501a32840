//! The hidden fault of a drill: which one a seed means, and what is known about the best recovery from it.

use std::path::PathBuf;

use anyhow::{Context as _, anyhow};

use super::rules::DrillRules;
use crate::practice_clusters::{
    PracticeSetup,
    scripted::{HEALTHY, PracticeSystem, system_dir},
};

/// The system of a drill, or of a file with surprises, that names none.
pub const DEFAULT_SYSTEM: &str = "aurora";

/// The systems that have drills.
pub struct DrillSetup {
    /// Each has its word on the command line, and in the records of drills.
    pub systems: &'static [(&'static str, &'static dyn DrillRules)],
    pub practice: &'static PracticeSetup,
}

/// The kind of cluster that a drill breaks.
pub enum DrillSystem {
    Shipped(&'static str, &'static dyn DrillRules),
    Own(PracticeSystem),
}

/// The damage of a practice cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DrillFault {
    pub name: String,
    pub description: String,
    /// Empty if nobody described one.
    pub best_recovery: String,
    /// What the best recovery loses.
    pub least_loss: LeastLoss,
    /// True if the diagnosis leads into another runbook.
    pub needs_other_runbook: bool,
    /// True if nothing else is left to restore.
    pub needs_newest_backup: bool,
    /// With a seed of its own, it is never drawn by chance.
    pub own_seed: Option<u64>,
    pub has_dead_host: bool,
    /// What users report, if the cluster itself looks healthy.
    pub complaint: &'static str,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum LeastLoss {
    Nothing,
    /// The session's own checks show it.
    #[default]
    Found,
    /// Numbers do not show which recovery is the best.
    Uncountable,
}

/// Seeds have four digits, so that people can say them on the phone.
const SEEDS: std::ops::Range<u64> = 1000..10_000;

impl DrillSetup {
    /// Returns the system of a record. Any unknown name is a directory, which may be gone.
    pub fn system(&self, name: &str) -> DrillSystem {
        match self.systems.iter().find(|(known, _)| *known == name) {
            Some(&(name, rules)) => DrillSystem::Shipped(name, rules),
            None => DrillSystem::Own(PracticeSystem::Own(PathBuf::from(name))),
        }
    }

    /// Returns the system that a person has named. A directory must exist.
    pub fn find_system(&self, word: &str) -> anyhow::Result<DrillSystem> {
        match self.system(word) {
            DrillSystem::Own(PracticeSystem::Own(dir)) if dir.is_dir() => {
                Ok(DrillSystem::Own(PracticeSystem::Own(system_dir(&dir)?)))
            }
            DrillSystem::Own(_) => {
                let names: Vec<_> = self.systems.iter().map(|(name, _)| *name).collect();
                Err(anyhow!(
                    "there is no system {word}: use {}, or the directory of your own practice system",
                    names.join(", ")
                ))
            }
            shipped @ DrillSystem::Shipped(..) => Ok(shipped),
        }
    }
}

impl std::fmt::Debug for DrillSystem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.name())
    }
}

impl DrillSystem {
    /// The word for the command line: for the user's own system, its directory.
    pub fn name(&self) -> String {
        match self {
            Self::Shipped(name, _) => (*name).to_owned(),
            Self::Own(system) => system.argument(),
        }
    }

    pub fn rules(&self) -> &dyn DrillRules {
        match self {
            Self::Shipped(_, rules) => *rules,
            Self::Own(system) => system,
        }
    }

    pub fn loss_unit(&self) -> Option<&'static str> {
        self.rules().loss_unit()
    }
}

impl DrillFault {
    /// The fault that a seed means. It is the same on every machine.
    pub fn from_seed(system: &DrillSystem, seed: u64) -> anyhow::Result<Self> {
        let mut faults = system.rules().faults()?;
        if let Some(fault) = faults.iter().find(|fault| fault.own_seed == Some(seed)) {
            return Ok(fault.clone());
        }
        faults.retain(|fault| fault.own_seed.is_none());
        // The same system can be in different directories.
        let path = PathBuf::from(system.name());
        let name = path.file_name().unwrap_or_default().display();
        let hash = text::digest::sha256_hex(format!("{name} {seed}").as_bytes());
        let number = usize::from_str_radix(&format!("{hash:.8}"), 16)?;
        let fault = faults.get(number % faults.len().max(1)).cloned();
        fault.with_context(|| format!("{} has no damage", system.name()))
    }

    /// The fault with this name.
    pub fn from_name(system: &DrillSystem, name: &str) -> anyhow::Result<Self> {
        let faults = system.rules().faults()?;
        let names: Vec<String> = faults.iter().map(|fault| fault.name.clone()).collect();
        let matching = faults.into_iter().find(|fault| fault.name == name);
        matching.with_context(|| {
            format!(
                "a drill with {} has no scenario {name:?}. There are {}",
                system.name(),
                names.join(", ")
            )
        })
    }

    /// True if nothing is broken.
    pub fn is_false_alarm(&self) -> bool {
        self.name == HEALTHY
    }
}

/// Chooses a seed that means this fault.
pub fn choose_seed(system: &DrillSystem, wanted: &DrillFault) -> anyhow::Result<u64> {
    if let Some(seed) = wanted.own_seed {
        return Ok(seed);
    }
    loop {
        let seed = fastrand::u64(SEEDS);
        if DrillFault::from_seed(system, seed)? == *wanted {
            return Ok(seed);
        }
    }
}

/// Leaves the fault to chance, but avoids that of the last drill if there is another one.
pub fn draw_seed(
    system: &DrillSystem,
    last: Option<&DrillFault>,
    has_surprises: bool,
) -> anyhow::Result<u64> {
    let mut faults = system.rules().faults()?;
    // Surprises wait for the steps of a restore.
    faults.retain(|fault| {
        !(fault.own_seed.is_some()
            || fault.is_false_alarm()
            || has_surprises && fault.needs_other_runbook)
    });
    fastrand::shuffle(&mut faults);
    let fault = faults.iter().min_by_key(|fault| Some(*fault) == last);
    choose_seed(
        system,
        fault.with_context(|| format!("{} has no damage", system.name()))?,
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::systems::DRILLS;

    #[test]
    fn a_seed_always_means_the_same_fault() {
        let names = |system: &DrillSystem| {
            [1000, 1001, 1002, 4711].map(|seed| DrillFault::from_seed(system, seed).unwrap().name)
        };
        assert_eq!(
            names(&DRILLS.system("aurora")),
            ["stale-backup", "stale-backup", "flapping", "flapping"]
        );
        assert_eq!(
            names(&DRILLS.system("etcd")),
            ["all-lost", "lost-quorum", "healthy", "lost-member"]
        );
    }

    #[test]
    fn every_fault_has_a_seed_and_a_name() {
        for system in [DRILLS.system("aurora"), DRILLS.system("etcd")] {
            for fault in system.rules().faults().unwrap() {
                assert_eq!(DrillFault::from_name(&system, &fault.name).unwrap(), fault);
                let seed = choose_seed(&system, &fault).unwrap();
                assert_eq!(DrillFault::from_seed(&system, seed).unwrap(), fault);
                let seed = draw_seed(&system, Some(&fault), true).unwrap();
                let next = DrillFault::from_seed(&system, seed).unwrap();
                assert!(next != fault && !next.is_false_alarm() && !next.needs_other_runbook);
            }
            assert!(DrillFault::from_name(&system, "quake").is_err());
        }
    }
}
