//! Aurora's commands, and its parts of `discover` and `doctor`.

pub mod backup;
pub mod cluster;
mod discover;
mod doctor;
mod drills;
mod known_cluster;
pub mod log;
mod log_directories;
pub(crate) mod practice;
mod practice_cluster;
pub mod survey;
mod watch;

use std::{fs::File, path::Path, sync::Arc};

use tokio::{runtime::Runtime, task::JoinHandle};

use crate::{
    backup_args::BackupCommand,
    discover::{DiscoverArgs, Discovery},
    doctor::{
        Doctor, DoctorRules, ReturnedHostProblems,
        check_up::{CheckRow, CheckUp},
    },
    practice_clusters::{PracticeCluster, PracticeOpener},
    system::{Document, HelperAnswer, System, documents},
};
use driver::{exit::Exit, run::RunningSession};
use runbook::{inventory::Inventory, model::HostName};

pub(crate) struct Aurora;

fn is_aurora(inventory: &Inventory) -> bool {
    inventory.groups.contains_key(&survey::GROUP.into())
}

impl System for Aurora {
    fn backup(&self, command: &BackupCommand) -> Option<anyhow::Result<Exit>> {
        Some(backup::run(command))
    }

    fn why_unusable(&self, inventory: &Inventory, backup: &str) -> Option<String> {
        let report = is_aurora(inventory)
            .then(|| backup::read_until_fault(backup))?
            .for_staging();
        let report = report.for_release(aurora_kinds::site_release(inventory).as_deref());
        report
            .problems
            .first()
            .filter(|_| !report.fit)
            .map(|problem| text::clean::line(&problem.message).to_string())
    }

    fn manual_pages(&self) -> &'static [Document] {
        documents! {
            "manual/", ".md";
            "plans": "What a restore of Aurora loses, and which plan to choose",
        }
    }

    fn schemas(&self) -> &'static [Document] {
        documents! {
            "", ".schema.json";
            "impact": "The output of `backup impact --json`",
            "backup": "The output of `backup inspect --json`",
            "backup-list": "The output of `backup list --json`",
            "backup-diff": "The output of `backup diff --json`",
            "log": "The output of `log inspect --json`",
            "log-scan": "The output of `log scan --json`",
        }
    }

    fn answer_on_host<'a>(&self, question: &'a [u8], notes: &'a File) -> HelperAnswer<'a> {
        Box::pin(async {
            Some(aurora_kinds::serve_helper_request(question, notes.try_clone().ok()).await)
        })
    }

    fn watch(&self, running: &RunningSession) -> Option<JoinHandle<()>> {
        is_aurora(running.state().inventory()).then(|| watch::watch_leader(running))
    }

    fn examine(&self, inventory: &Inventory) -> Option<runbook::kind::Kind> {
        is_aurora(inventory).then(|| aurora_kinds::Examine::by_inventory().into())
    }

    fn outage_note(&self, inventory: &Inventory) -> Option<String> {
        Some(doctor::readiness::restores_of(&inventory.cluster).describe())
    }
}

impl Discovery for Aurora {
    /// It needs no option, so it stands last in the list of systems.
    fn discover(&self, args: &DiscoverArgs) -> Option<anyhow::Result<Exit>> {
        Some(discover::discover(args))
    }
}

impl DoctorRules for Aurora {
    fn check_up(
        &self,
        runtime: &Runtime,
        doctor: &Arc<Doctor>,
        rows: &[CheckRow],
    ) -> Option<CheckUp> {
        is_aurora(doctor.inventory())
            .then(|| runtime.block_on(doctor::check_aurora(doctor, rows.to_vec())))
    }

    fn returned_host(
        &self,
        runtime: &Runtime,
        doctor: &Arc<Doctor>,
        host: &HostName,
    ) -> Option<ReturnedHostProblems> {
        Some(doctor::scheduler_problems(
            &self.check_up(runtime, doctor, &[])?,
            host,
        ))
    }
}

impl PracticeOpener for Aurora {
    fn practice_cluster(&self, dir: &Path) -> Option<Box<dyn PracticeCluster>> {
        Some(Box::new(::practice::Cluster::open(dir).ok()?))
    }
}
