//! What a system adds to the general commands. Each method returns `None` for a cluster of another system.

use std::sync::Arc;

use tokio::{runtime::Runtime, task::JoinHandle};

use crate::{
    discover::DiscoverArgs,
    doctor::{
        Doctor, ReturnedHostProblems,
        check_up::{CheckRow, CheckUp},
    },
};
use driver::{exit::Exit, run::RunningSession};
use runbook::{inventory::Inventory, model::HostName};

pub trait System: Sync {
    /// Finds the cluster's hosts, and writes its inventory.
    fn discover(&self, _: &DiscoverArgs) -> Option<anyhow::Result<Exit>> {
        None
    }

    /// Runs all checks of `doctor`, and adds them to these rows. Without this, the runbooks' own checks are run.
    fn check_up(&self, _: &Runtime, _: &Arc<Doctor>, _: &[CheckRow]) -> Option<CheckUp> {
        None
    }

    /// Checks a host that a session had excluded.
    fn returned_host(
        &self,
        _: &Runtime,
        _: &Arc<Doctor>,
        _: &HostName,
    ) -> Option<ReturnedHostProblems> {
        None
    }

    /// Keeps the state of the cluster on the screen up to date, until the task is aborted.
    fn watch(&self, _: &RunningSession) -> Option<JoinHandle<()>> {
        None
    }

    /// Says how long earlier restores of this cluster took.
    fn outage_note(&self, _: &Inventory) -> Option<String> {
        None
    }
}
