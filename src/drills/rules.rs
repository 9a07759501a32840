//! A system's rules for drills: its faults, its cluster, and how to count a loss.

use std::path::{Path, PathBuf};

use anyhow::Result;

use crate::practice_clusters::{
    PracticeCluster,
    scripted::{PracticeSystem, RunningSystem},
};
use driver::{headless::AnswersFile, locate::RunbookSource};
use session::{LossExtent, State};

pub use super::{
    debrief::DrillLoss,
    fault::{DrillFault, LeastLoss},
};

pub trait DrillRules: Sync {
    /// The order of those without a seed of their own decides which fault a seed means, so it never changes.
    fn faults(&self) -> Result<Vec<DrillFault>>;

    fn runbook(&self) -> Result<RunbookSource>;

    /// It is the same for every fault, so that it reveals nothing.
    fn cluster_dir(&self) -> Result<PathBuf>;

    fn start_cluster(
        &self,
        dir: &Path,
        fault: &DrillFault,
        seed: u64,
    ) -> Result<Box<dyn PracticeCluster>>;

    /// The answers for a drill without a person.
    fn answers(&self, fault: &DrillFault) -> Result<AnswersFile>;

    /// `None` if its only surprises are its own damages.
    fn surprise_names(&self) -> Option<SurpriseNames> {
        None
    }

    /// The things that a bad recovery loses. `None` if Firstlight cannot count them.
    fn loss_unit(&self) -> Option<&'static str> {
        None
    }

    /// Whether the cluster was up when the drill began.
    fn was_up(&self, _: &State) -> Option<bool> {
        None
    }

    /// The loss of a session that has changed something.
    fn loss(&self, state: &State) -> DrillLoss {
        match state.loss_extent() {
            LossExtent::Counted { all, .. } => DrillLoss::Counted(all),
            LossExtent::Predicted(all) => DrillLoss::Predicted(all),
            LossExtent::Unknown => DrillLoss::Unknown,
        }
    }

    /// False if the restored state still has the mistake that users have reported.
    fn answers_complaint(&self, _: &State) -> bool {
        true
    }

    /// The loss of an offered recovery that guesses, and so is never recommended.
    fn loss_by_guessing(&self, _: &State) -> Option<u64> {
        None
    }

    /// The smallest loss among everything that the session found. The function takes the name or the path of a file.
    fn smallest_loss(&self, _: &State, _is_damaged: &dyn Fn(&str) -> bool) -> Option<u64> {
        None
    }
}

/// A system's names for what the included surprises refer to.
#[derive(Clone, Copy, PartialEq)]
pub struct SurpriseNames {
    pub hosts: [&'static str; 3],
    /// The steps that stop the service, that prepare its hosts, that choose a backup, and the last question before its copy.
    pub steps: [&'static str; 4],
}

impl DrillRules for PracticeSystem {
    fn faults(&self) -> Result<Vec<DrillFault>> {
        let faults = self.damages()?.into_iter().map(|damage| DrillFault {
            name: damage.name,
            description: damage.fault,
            best_recovery: damage.best,
            ..DrillFault::default()
        });
        Ok(faults.collect())
    }

    fn runbook(&self) -> Result<RunbookSource> {
        self.runbook()
    }

    fn cluster_dir(&self) -> Result<PathBuf> {
        self.run_dir("drill-")
    }

    fn start_cluster(
        &self,
        dir: &Path,
        fault: &DrillFault,
        _: u64,
    ) -> Result<Box<dyn PracticeCluster>> {
        self.check(&self.runbook()?)?;
        Ok(Box::new(RunningSystem::create(self, dir, &fault.name)?))
    }

    fn answers(&self, fault: &DrillFault) -> Result<AnswersFile> {
        self.answers(&fault.name)
    }
}
