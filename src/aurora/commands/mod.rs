//! Aurora's commands, and its parts of `discover` and `doctor`.

pub mod backup;
pub mod cluster;
mod discover;
mod doctor;
mod known_cluster;
pub mod log;
mod log_directories;
pub(crate) mod practice;
mod suggested_command;
pub mod survey;
mod watch;

use std::sync::Arc;

use tokio::{runtime::Runtime, task::JoinHandle};

use crate::{
    discover::DiscoverArgs,
    doctor::{
        Doctor, ReturnedHostProblems,
        check_up::{CheckRow, CheckUp},
    },
    system::System,
};
use driver::{exit::Exit, run::RunningSession};
use runbook::{inventory::Inventory, model::HostName};

pub struct Aurora;

fn is_aurora(inventory: &Inventory) -> bool {
    inventory.groups.contains_key(&survey::GROUP.into())
}

impl System for Aurora {
    /// It needs no option, so it stands last in the list of systems.
    fn discover(&self, args: &DiscoverArgs) -> Option<anyhow::Result<Exit>> {
        Some(discover::discover(args))
    }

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

    fn watch(&self, running: &RunningSession) -> Option<JoinHandle<()>> {
        is_aurora(running.state().inventory()).then(|| watch::watch_leader(running))
    }

    fn outage_note(&self, inventory: &Inventory) -> Option<String> {
        Some(doctor::readiness::restores_of(&inventory.cluster).describe())
    }
}
