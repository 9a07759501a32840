//! etcd's practice cluster, whose scripts are in `assets/practice/etcd`, and the drills on it.

use std::path::{Path, PathBuf};

use anyhow::Result;

use super::{Etcd, NAME};
use crate::{
    drills::rules::{DrillFault, DrillLoss, DrillRules, LeastLoss, SurpriseNames},
    practice_clusters::{
        PracticeCluster,
        scripted::{PracticeSystem, ShippedScripts, files},
    },
};
use driver::{headless::AnswersFile, locate::RunbookSource};
use etcd_kinds::{Account, DiagnosisOutputs, SourcesOutputs, restored_entry};
use session::State;

const ALL_LOST: &str = "all-lost";
const DELETED_NAMESPACE: &str = "deleted-namespace";
const POWER_CUT: &str = "power-cut";
const LOST_MEMBER: &str = "lost-member";

pub const PRACTICE: PracticeSystem = PracticeSystem::Shipped(&ShippedScripts {
    name: NAME,
    files: files![
        "etcd",
        "practice.yaml",
        "up",
        "damage",
        "down",
        "member",
        "objects",
        "deleted-namespace.answers.yaml",
        "lost-quorum.answers.yaml",
        "lost-member.answers.yaml",
        "all-lost.answers.yaml",
        "power-cut.answers.yaml",
        "healthy.answers.yaml"
    ],
    runbook: |damage| match damage {
        Some(LOST_MEMBER) => "etcd-replace-member",
        _ => "etcd-restore",
    },
});

impl DrillRules for Etcd {
    fn faults(&self) -> Result<Vec<DrillFault>> {
        let mut faults = PRACTICE.faults()?;
        for fault in &mut faults {
            fault.least_loss =
                if [ALL_LOST, DELETED_NAMESPACE, POWER_CUT].contains(&fault.name.as_str()) {
                    LeastLoss::Uncountable
                } else {
                    LeastLoss::Nothing
                };
            if fault.name == DELETED_NAMESPACE {
                fault.own_seed = Some(5_281_937_460);
                fault.complaint = "The billing team reports that its namespace is gone.";
            }
            if fault.name == POWER_CUT {
                fault.own_seed = Some(7_304_618_259);
            }
            fault.needs_newest_backup = fault.name == ALL_LOST;
            fault.needs_other_runbook = fault.name == LOST_MEMBER;
        }
        Ok(faults)
    }

    fn runbook(&self) -> Result<RunbookSource> {
        PRACTICE.runbook()
    }

    fn cluster_dir(&self) -> Result<PathBuf> {
        PRACTICE.cluster_dir()
    }

    fn start_cluster(
        &self,
        dir: &Path,
        fault: &DrillFault,
        seed: u64,
    ) -> Result<Box<dyn PracticeCluster>> {
        PRACTICE.start_cluster(dir, fault, seed)
    }

    fn answers(&self, fault: &DrillFault) -> Result<AnswersFile> {
        if !(fault.is_false_alarm() || fault.name == LOST_MEMBER) {
            return PRACTICE.answers(&fault.name);
        }
        // Their own files are for practice with a known damage, and have another runbook or mode.
        let mut answers = PRACTICE.answers("lost-quorum")?;
        answers.inputs.insert(
            "course".into(),
            if fault.is_false_alarm() {
                "leave it"
            } else {
                "replace"
            }
            .to_owned(),
        );
        Ok(answers)
    }

    fn surprise_names(&self) -> Option<SurpriseNames> {
        Some(SurpriseNames {
            hosts: ["m1", "m2", "m3"],
            steps: ["stop", "hold", "choose", "stop"],
        })
    }

    fn loss_unit(&self) -> Option<&'static str> {
        Some("revision")
    }

    fn was_up(&self, state: &State) -> Option<bool> {
        let members: DiagnosisOutputs = state.results("seen").next()?;
        // Members without data can elect a leader, and then serve an empty cluster.
        let has_data = members
            .with_their_data
            .is_none_or(|count| count >= members.majority);
        Some(has_data && members.with_a_leader >= members.majority)
    }

    fn loss(&self, state: &State) -> DrillLoss {
        let counted = state.results::<Account>("account").next();
        (counted.map_or_else(|| restored_entry(state)?.lacks, |account| account.lacks))
            .map_or(DrillLoss::Unknown, |lacks| DrillLoss::Counted(lacks.0))
    }

    fn answers_complaint(&self, state: &State) -> bool {
        restored_entry(state)
            .and_then(|entry| entry.brings_back)
            .is_some_and(|names| names.contains("billing"))
    }

    fn smallest_loss(&self, state: &State, is_damaged: &dyn Fn(&str) -> bool) -> Option<u64> {
        state
            .results::<SourcesOutputs>("found")
            .flat_map(|found| found.files)
            .filter(|file| !is_damaged(&file.path))
            .filter_map(|file| Some(file.lacks?.0))
            .min()
    }
}
