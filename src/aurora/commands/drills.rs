//! Drills with Aurora: the faults, and how many tasks a recovery has lost.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};

use super::{
    Aurora,
    practice_cluster::{scenario_answers, start_new},
};
use crate::{
    drills::rules::{DrillFault, DrillRules, LeastLoss, SurpriseNames},
    practice_clusters::PracticeCluster,
};
use aurora_kinds::outputs::{BackupList, MasterOutputs, PlansOutputs, RebuiltOutputs};
use driver::{
    headless::AnswersFile,
    locate::{self, RunbookSource},
};
use practice::{Cluster, Options, Scenario, default_dir};
use runbook::shipped::DEFAULT_RUNBOOK;
use session::State;

/// The order decides which fault a seed means, so new ones would change old seeds. `healthy` is a false alarm, which
/// only `--scenario healthy` chooses.
const DRAWN: [Scenario; 7] = [
    Scenario::CorruptLog,
    Scenario::LostQuorum,
    Scenario::Flapping,
    Scenario::WipedLog,
    Scenario::StaleBackup,
    Scenario::DeadHost,
    Scenario::Healthy,
];

/// These faults have seeds of their own, far from those that are drawn by chance. Only `--scenario` chooses them.
const BY_NAME: [(u64, Scenario); 4] = [
    (4_718_305_926, Scenario::BrokenSnapshot),
    (6_092_481_753, Scenario::PowerCut),
    (7_350_864_219, Scenario::KilledJobs),
    (8_164_902_537, Scenario::NewFramework),
];

impl From<Scenario> for DrillFault {
    fn from(scenario: Scenario) -> Self {
        let lesson = scenario.lesson();
        Self {
            name: scenario.name().to_owned(),
            description: lesson.fault.to_owned(),
            best_recovery: lesson.best_recovery.to_owned(),
            least_loss: if lesson.loses_nothing {
                LeastLoss::Nothing
            } else {
                LeastLoss::Found
            },
            needs_other_runbook: false,
            needs_newest_backup: false,
            complaint: if matches!(scenario, Scenario::KilledJobs | Scenario::NewFramework) {
                "Several teams report that their jobs are gone."
            } else {
                ""
            },
            own_seed: BY_NAME
                .iter()
                .find_map(|(seed, named)| (*named == scenario).then_some(*seed)),
            has_dead_host: scenario == Scenario::DeadHost,
        }
    }
}

impl DrillRules for Aurora {
    fn faults(&self) -> Result<Vec<DrillFault>> {
        let all = DRAWN
            .into_iter()
            .chain(BY_NAME.map(|(_, scenario)| scenario));
        Ok(all.map(DrillFault::from).collect())
    }

    fn runbook(&self) -> Result<RunbookSource> {
        locate::runbook(DEFAULT_RUNBOOK)
    }

    fn cluster_dir(&self) -> Result<PathBuf> {
        Ok(default_dir("drill")?)
    }

    fn start_cluster(
        &self,
        dir: &Path,
        fault: &DrillFault,
        seed: u64,
    ) -> Result<Box<dyn PracticeCluster>> {
        // A drill that was killed leaves its cluster running.
        if let Ok(old) = Cluster::open(dir)
            && !old.has_live_starter()
        {
            old.down()?;
        }
        let options = Options {
            dir: Some(dir.to_owned()),
            scenario: Scenario::parse(&fault.name)?,
            seed,
            hide_scenario: true,
            ..Options::new(std::env::current_exe().context("finding this program")?)
        };
        Ok(Box::new(start_new(&options)?))
    }

    fn answers(&self, fault: &DrillFault) -> Result<AnswersFile> {
        if !fault.is_false_alarm() {
            return scenario_answers(Scenario::parse(&fault.name)?);
        }
        let mut answers = scenario_answers(Scenario::CorruptLog)?;
        answers
            .inputs
            .insert("course".into(), "do not restore".to_owned());
        Ok(answers)
    }

    fn loss_by_guessing(&self, state: &State) -> Option<u64> {
        state
            .results::<PlansOutputs>("plans")
            .next()?
            .adopt?
            .facts?
            .kills
    }

    fn surprise_names(&self) -> Option<SurpriseNames> {
        Some(SurpriseNames {
            hosts: ["s1", "s2", "s3"],
            steps: [
                "stop-schedulers",
                "set-flags",
                "choose-backup",
                "move-aside",
            ],
        })
    }

    fn loss_unit(&self) -> Option<&'static str> {
        Some("task")
    }

    fn was_up(&self, state: &State) -> Option<bool> {
        Some(state.results::<MasterOutputs>("before").next()?.registered)
    }

    fn smallest_loss(&self, state: &State, is_damaged: &dyn Fn(&str) -> bool) -> Option<u64> {
        // The last comparison knew the most. Without one, the logs and the backups that were read count.
        let mut comparisons = ["replayed", "repaired", "plans"]
            .into_iter()
            .flat_map(|register| state.results::<PlansOutputs>(register));
        if let Some(first) = comparisons.find_map(|plans| plans.first.facts) {
            return first.kills;
        }
        let rebuilt = state
            .results::<RebuiltOutputs>("rebuilt")
            .filter(|log| log.fit)
            .filter_map(|log| log.start.killed.in_all());
        let backups = ["early", "found", "replayed"]
            .into_iter()
            .flat_map(|register| state.results::<BackupList>(register))
            .flat_map(|list| list.backups)
            .filter(|backup| backup.fit && !is_damaged(&backup.path))
            .filter_map(|backup| backup.kills);
        rebuilt.chain(backups).min()
    }
}
