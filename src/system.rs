//! What a system adds to `cli`. Each method returns `None` for a cluster of another system.
//!
//! `doctor`, `discover`, `drills` and `practice_clusters` each declare their own trait, and do not use this file.

use std::{fs::File, pin::Pin};

use tokio::task::JoinHandle;

use crate::backup_args::BackupCommand;
use driver::{exit::Exit, run::RunningSession};
use runbook::inventory::Inventory;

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
    /// Runs a command of `backup`, if it is about this system's files.
    fn backup(&self, _: &BackupCommand) -> Option<anyhow::Result<Exit>> {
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

    /// Says why a file on this machine cannot be restored on this cluster.
    fn why_unusable(&self, _: &Inventory, _backup: &str) -> Option<String> {
        None
    }

    /// Returns another inventory for the session that follows this one. It may ask the person.
    fn next_inventory(&self, _: &session::State) -> Option<anyhow::Result<Inventory>> {
        None
    }

    /// Keeps the state of the cluster on the screen up to date, until the task is aborted.
    fn watch(&self, _: &RunningSession) -> Option<JoinHandle<()>> {
        None
    }

    /// The kind that reads a host of this cluster for the picture, with placeholders.
    fn examine(&self, _: &Inventory) -> Option<runbook::kind::Kind> {
        None
    }

    /// Says how long earlier restores of this cluster took.
    fn outage_note(&self, _: &Inventory) -> Option<String> {
        None
    }
}
