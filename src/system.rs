//! What a system adds to the general commands. Each method returns `None` for a cluster of another system.

use std::{
    fs::File,
    path::Path,
    pin::Pin,
    sync::{Arc, OnceLock},
};

use tokio::{runtime::Runtime, task::JoinHandle};

use crate::{
    backup_args::BackupCommand,
    discover::DiscoverArgs,
    doctor::{
        Doctor, ReturnedHostProblems,
        check_up::{CheckRow, CheckUp, UsableBackup},
    },
    drills::rules::DrillRules,
    practice_clusters::PracticeCluster,
};
use anyhow::Context as _;
use driver::{Hooks, exit::Exit, run::RunningSession};
use runbook::{inventory::Inventory, model::HostName};

/// The systems of this program, and what they add to a session.
pub struct Systems {
    /// The first one that knows a cluster is asked.
    pub all: &'static [&'static dyn System],
    pub hooks: &'static Hooks,
}

static HANDED_DOWN: OnceLock<&Systems> = OnceLock::new();

/// `cli` calls this first. An argument would not do, because the parsers of options and of drill records look up a
/// system by its name.
pub fn hand_down(systems: &'static Systems) {
    HANDED_DOWN.get_or_init(|| systems);
}

fn handed_down() -> Option<&'static Systems> {
    #[cfg(test)]
    hand_down(&crate::systems::ALL);
    HANDED_DOWN.get().copied()
}

pub fn all() -> &'static [&'static dyn System] {
    handed_down().map_or(&[], |systems| systems.all)
}

pub fn named(name: &str) -> Option<&'static dyn System> {
    all().iter().copied().find(|system| system.name() == name)
}

pub fn hooks() -> anyhow::Result<&'static Hooks> {
    let systems = handed_down().context("a defect of firstlight: it knows no system")?;
    Ok(systems.hooks)
}

/// A text in the binary that a command prints by its name: a page of the manual, or a schema.
pub struct Document {
    pub name: &'static str,
    /// One line for the help.
    pub about: &'static str,
    pub text: &'static str,
}

/// Lists files of `assets` as [`Document`]s. The first two texts go before and after each name.
macro_rules! documents {
    ($folder:literal, $ending:literal; $($name:literal: $about:literal,)*) => {
        &[$($crate::system::Document {
            name: $name,
            about: $about,
            text: include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/assets/", $folder, $name, $ending)),
        }),*]
    };
}
pub(crate) use documents;

pub type HelperAnswer<'a> = Pin<Box<dyn Future<Output = Option<Vec<u8>>> + 'a>>;

/// Its package of kinds registers its runbooks (`runbook::ship!`), and describes its losses for the report.
pub trait System: Sync {
    /// Its word on the command line, and in the records of drills.
    fn name(&self) -> &'static str;

    /// Runs a command of `backup`, if it is about this system's files.
    fn backup(&self, _: &BackupCommand) -> Option<anyhow::Result<Exit>> {
        None
    }

    /// Opens the practice cluster in a directory, if it is none that `RunningSystem::open` knows.
    fn practice_cluster(&self, _: &Path) -> Option<Box<dyn PracticeCluster>> {
        None
    }

    fn drills(&self) -> Option<&'static dyn DrillRules> {
        None
    }

    fn manual_pages(&self) -> &'static [Document] {
        &[]
    }

    fn schemas(&self) -> &'static [Document] {
        &[]
    }

    /// Answers a question as the helper on a host. Its progress goes to the file.
    fn answer_on_host<'a>(&self, _: &'a [u8], _: &'a File) -> HelperAnswer<'a> {
        Box::pin(async { None })
    }

    /// Finds the cluster's hosts, and writes its inventory.
    fn discover(&self, _: &DiscoverArgs) -> Option<anyhow::Result<Exit>> {
        None
    }

    fn cold_start(&self) -> Option<&'static dyn crate::discover::cold_start::ColdStart> {
        None
    }

    /// Says why a file on this machine cannot be restored on this cluster.
    fn why_unusable(&self, _: &Inventory, _backup: &str) -> Option<String> {
        None
    }

    /// Runs all checks of `doctor`, and adds them to these rows. Without this, the runbooks' own checks are run.
    fn check_up(&self, _: &Runtime, _: &Arc<Doctor>, _: &[CheckRow]) -> Option<CheckUp> {
        None
    }

    /// For a system without `check_up`: the row of `doctor` about its backups, and the newest usable one.
    fn check_backups(&self, _: &Runtime, _: &Doctor) -> Option<(CheckRow, Option<UsableBackup>)> {
        None
    }

    /// Returns another inventory for the session that follows this one. It may ask the person.
    fn next_inventory(&self, _: &session::State) -> Option<anyhow::Result<Inventory>> {
        None
    }

    /// A check of each host that blocks no runbook. `doctor` reports it if it fails.
    fn side_check(&self, _: &Inventory) -> Option<runbook::kind::Kind> {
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
