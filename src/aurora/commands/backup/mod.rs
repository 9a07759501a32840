//! `backup`: reads backups: contents, safety, differences, and the effect of a restore. One file for each command.
//!
//! These commands change no file. [`aurora::snapshot`] and [`backups`] understand the files; this module has the
//! options and the output.

mod diff;
mod impact;
mod inspect;
mod layout;
mod list;
mod open;
mod replay;
mod to_log;
mod verdict;
mod verify;

use crate::backup_args::BackupCommand;
use driver::exit::Exit;
pub(super) use open::read_until_fault;

/// The subcommands of `backup` that only Aurora has.
#[derive(clap::Subcommand)]
pub enum AuroraBackupCommand {
    /// Show which running tasks a restore would kill, and whose they are.
    Impact(impact::ImpactArgs),
    /// Add the log's later changes to a backup, to kill fewer tasks.
    Replay(replay::ReplayArgs),
    /// Write a backup as a replicated log that a scheduler can start with.
    ToLog(to_log::ToLogArgs),
}

impl AuroraBackupCommand {
    pub fn run(&self) -> anyhow::Result<Exit> {
        match self {
            Self::Impact(args) => impact::impact(args),
            Self::Replay(args) => replay::replay(args),
            Self::ToLog(args) => to_log::run(args),
        }
    }
}

pub fn run(command: &BackupCommand) -> anyhow::Result<Exit> {
    match command {
        BackupCommand::List {
            places,
            cluster,
            json,
            interval,
        } => list::list(places, cluster.as_deref(), *interval, *json),
        BackupCommand::Inspect { file, json, all } => inspect::inspect(file, *json, *all),
        BackupCommand::Diff {
            before,
            after,
            json,
            all,
        } => diff::compare(before, after, *json, *all),
        BackupCommand::Verify { file, release } => verify::verify(file, release.as_deref()),
    }
}
